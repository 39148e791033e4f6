//! Tests of access lists, record limits and the log of changes.

use super::address;
use super::streams::{associate, encoded};
use crate::support::bytes_from;
use crate::support::files::arg;
use crate::support::loopback::{Client, Folder, Server};
use crate::support::program::{output_of, wait_for};
use std::io::Write;
use std::net::Ipv4Addr;
use winstorm_netbios::wire::replication::Message;
use winstorm_wire::name_service::compose::{self, Claim};
use winstorm_wire::name_service::{NbEntry, NbFlags, NodeType, Rcode};
use winstorm_wire::{NetbiosName, ScopeId, Suffix};

fn name(base: &str, suffix: u8) -> NetbiosName {
    NetbiosName::new(base, Suffix(suffix)).expect("a valid name")
}

/// Returns a claim of `name` for `address`. Only a `<1C>` name is claimed as a group.
fn claim<'a>(name: &'a NetbiosName, scope: &'a ScopeId, address: Ipv4Addr) -> Claim<'a> {
    let nb_flags = NbFlags::new(name.suffix() == Suffix::DOMAIN_CONTROLLERS, NodeType::H);
    Claim { id: 0, name, scope, nb_flags, address, ttl: 300_000, broadcast: false }
}

fn registration(name: NetbiosName, scope: &ScopeId, address: Ipv4Addr) -> Vec<u8> {
    bytes_from(|out| compose::registration(&claim(&name, scope, address), out))
}

#[test]
fn access_lists_refuse_other_senders_but_not_the_server_itself() {
    let (folder, [reader, writer]) = (Folder::new(), [141, 142].map(address));
    let lists = [
        &format!("--allow-query={reader}/32,192.0.2.0/24"),
        &format!("--allow-register={writer}"),
        "--allow-domain-register=none",
        "--own-address-only",
        "--name=GUARDED",
    ];
    let mut server = Server::start(address(140), &folder, &lists);
    let [reader, writer] = [reader, writer].map(|at| Client::new(at, &server));
    wait_for("the server's own name", || reader.query("GUARDED", 0x20).is_some());
    assert_eq!(reader.register("FILES", 0x20), Rcode::Refused);
    assert_eq!(writer.register("FILES", 0x20), Rcode::Ok);
    assert_eq!(writer.register("CORP", 0x1B), Rcode::Refused);
    assert_eq!(writer.query("FILES", 0x20), None);
    assert_eq!(reader.query("FILES", 0x20), Some(vec![writer.address()]));
    for option in ["(--allow-query)", "(--allow-register)", "(--allow-domain-register)"] {
        server.wait_for_log(option);
    }
    assert_eq!(server.counters()["refused"], 3);
}

#[test]
fn an_invalid_access_list_is_rejected_with_a_reason() {
    let folder = Folder::new();
    let store = folder.store();
    for (list, why) in [
        ("10.1.2.3/8", "use 10.0.0.0/8 for the network"),
        ("10.0.0.0/33", "expected an IPv4 address"),
        ("", "expected an IPv4 address"),
        ("none,10.0.0.1", "cannot be combined"),
    ] {
        let output =
            output_of(2, &Server::arguments(address(143), &store, &["--allow-query", list]));
        assert!(output.contains(why), "{output}");
    }
}

#[test]
fn limits_refuse_new_names_also_after_a_restart_and_keep_old_ones() {
    let folder = Folder::new();
    let limits = ["--max-records=20", "--max-records-per-client=10"];
    let server = Server::start(address(144), &folder, &limits);
    Client::new(address(145), &server).register_many("A", 10);
    assert_eq!(server.stop("TERM"), Some(0));
    let mut server = Server::start(address(144), &folder, &limits);
    let [first, second] = [145, 146].map(|n| Client::new(address(n), &server));
    assert_eq!(first.register("MORE", 0x20), Rcode::Refused);
    server.wait_for_log("(--max-records-per-client)");
    (0..10).for_each(|n| _ = second.register(&format!("B-{n}"), 0x20));
    server.wait_for_log("(--max-records)");
    assert_eq!(server.counters()["records"], 20);
    assert_eq!((first.refresh("A-0", 0x20), first.count_known("A", 10)), (Rcode::Ok, 10));
}

#[test]
fn a_non_partner_writes_only_with_any_partner_writes() {
    for (option, writes) in [("--any-partner", false), ("--any-partner-writes", true)] {
        let folders = [Folder::new(), Folder::new()];
        let mut server = Server::start(address(147), &folders[0], &[option]);
        let client = Client::new(address(149), &server);
        client.register_many("READ", 1);
        let partner = format!("--partner={}", server.address);
        let peer = Server::start(address(148), &folders[1], &[&partner, "--push-after=20"]);
        let at_peer = Client::new(address(149), &peer);
        wait_for("the peer's pull", || at_peer.count_known("READ", 1) == 1);
        at_peer.register_many("WRITE", 50);
        if writes {
            server.wait_for_log("--any-partner-writes lets");
            wait_for("the peer's records", || client.count_known("WRITE", 1) == 1);
        } else {
            server.wait_for_log("read-only access");
            assert_eq!(client.count_known("WRITE", 50), 0);
            assert_eq!(server.counters()["streams_opened"], 0);
        }
    }
}

#[test]
fn the_log_shows_who_took_a_name() {
    let (folder, [old, new]) = (Folder::new(), [151, 152].map(address));
    let mut server = Server::start(address(150), &folder, &["--verbose"]);
    let holder = Client::at_name_port(old, &server);
    assert_eq!(holder.register("FILES", 0x20), Rcode::Ok);
    assert_eq!(
        Client::new(new, &server).register_against("FILES", 0x20, &holder, false),
        Rcode::Ok
    );
    server.wait_for_log(&format!(
        "record added by a client name=FILES<20> address={old} sender={old}"
    ));
    server.wait_for_log(&format!(
        "INFO holder changed by a client name=FILES<20> old_address={old} new_address={new} \
         sender={new}"
    ));
}

#[test]
fn a_takeover_without_static_mappings_warns() {
    let folders = [Folder::new(), Folder::new()];
    let lmhosts = folders[0].path().join("lmhosts");
    std::fs::write(&lmhosts, "10.0.0.20 PRINTER\n").expect("written");
    let old =
        Server::start(address(153), &folders[0], &["--any-partner", "--static", arg(&lmhosts)]);
    let new = Server::start(address(154), &folders[1], &["--take-over", &old.address.to_string()]);
    let advice = format!("make this computer a partner of {}", old.address);
    assert!(new.log().iter().any(|line| line.contains("WARN") && line.contains(&advice)));
}

#[test]
fn the_flood_limit_does_not_drop_responses_to_challenges() {
    let folder = Folder::new();
    let server = Server::start(address(200), &folder, &["--flood-limit=1"]);
    let holder = Client::at_name_port(address(201), &server);
    assert_eq!(holder.register("FILES", 0x20), Rcode::Ok);
    for n in 202..210 {
        let rival = Client::new(address(n), &server);
        assert_eq!(rival.register_against("FILES", 0x20, &holder, true), Rcode::Active);
    }
}

#[test]
fn demands_do_not_make_the_server_give_up_its_name() {
    let folder = Folder::new();
    let server = Server::start(address(210), &folder, &["--name=GUARDED"]);
    let client = Client::new(address(211), &server);
    wait_for("the server's own name", || client.query("GUARDED", 0x20).is_some());
    let (own, scope) = (name("GUARDED", 0x20), ScopeId::none());
    let entry = NbEntry { flags: NbFlags::new(false, NodeType::H), address: server.address };
    for sender in [&client, &Client::new(server.address, &server)] {
        sender.send(&bytes_from(|out| {
            compose::registration_response(0, Rcode::Conflict, &own, &scope, 0, entry, out);
        }));
    }
    client.send(&bytes_from(|out| compose::release(&claim(&own, &scope, server.address), out)));
    assert_eq!(client.register("GUARDED", 0x20), Rcode::Active);
    assert_eq!(client.query("GUARDED", 0x20), Some(vec![server.address]));
}

#[test]
fn a_scoped_name_is_logged_with_its_scope_and_skips_the_hook() {
    let folder = Folder::new();
    let calls = folder.path().join("calls");
    let script = folder.script(&format!("echo $2 >> {}", arg(&calls)));
    let mut server = Server::start(address(212), &folder, &["--on-change", &script]);
    let client = Client::new(address(213), &server);
    let scope = ScopeId::new(b"LAB").expect("a valid scope");
    client.send(&registration(name("SCOPED", 0x1B), &scope, client.address()));
    assert_eq!(client.register("PLAIN", 0x1B), Rcode::Ok);
    server.wait_for_log("name=SCOPED<1B> scope=LAB old_address=none");
    server.wait_for_log("name=PLAIN<1B> old_address=none");
    let called = |name| std::fs::read_to_string(&calls).is_ok_and(|text| text.contains(name));
    wait_for("the hook", || called("PLAIN"));
    assert!(!called("SCOPED"));
}

#[test]
fn group_members_do_not_suppress_the_line_for_a_taken_name() {
    let folder = Folder::new();
    let mut server = Server::start(address(214), &folder, &["--commit=lazy"]);
    let [holder, rival] = [215, 216].map(|n| Client::new(address(n), &server));
    for n in 0..10 {
        let base = format!("FILES-{n}");
        assert_eq!([holder.register(&base, 0x20), holder.release(&base, 0x20)], [Rcode::Ok; 2]);
    }
    let scope = ScopeId::none();
    for batch in 0..200 {
        for n in 0..100 {
            rival.send(&registration(name("CORP", 0x1C), &scope, Ipv4Addr::new(10, 0, batch, n)));
        }
        if let Some(n) = batch.checked_sub(190) {
            rival.send(&registration(name(&format!("FILES-{n}"), 0x20), &scope, rival.address()));
        }
        rival.query("CORP", 0x1C);
    }
    (0..10).for_each(|n| server.wait_for_log(&format!("name=FILES-{n}<20> old_address=")));
}

#[test]
fn a_peer_that_may_not_replicate_cannot_keep_sending() {
    for options in [&[][..], &["--any-partner", "--allow-query=192.0.2.1"]] {
        let folder = Folder::new();
        let mut server = Server::start(address(217), &folder, options);
        let (mut stream, handle) = associate(address(218), &server);
        stream.write_all(&encoded(&Message::map_request(handle + 1)).repeat(100)).expect("sent");
        server.wait_for_log("too many messages from a peer that may not replicate");
    }
}

#[test]
fn the_server_does_not_defend_a_name_registered_for_its_second_address() {
    let (folder, [first, second]) = (Folder::new(), [219, 220].map(address));
    let options = ["--listen", &first.to_string(), "--listen", &second.to_string()];
    let server = Server::start(first, &folder, &options);
    let client = Client::new(address(221), &server);
    for (base, address) in [("FIRST", first), ("SECOND", second)] {
        client.send(&registration(name(base, 0x20), &ScopeId::none(), address));
        wait_for("the name", || client.query(base, 0x20) == Some(vec![address]));
        assert_eq!(client.register(base, 0x20), Rcode::Ok);
    }
}
