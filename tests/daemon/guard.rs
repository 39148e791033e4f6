//! Tests of access lists, record limits and the log of changes.

use crate::loopback_support::{Client, Folder, Server, address};
use crate::support::files::arg;
use crate::support::program::{output_of, wait_for};
use winstorm_wire::name_service::Rcode;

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
