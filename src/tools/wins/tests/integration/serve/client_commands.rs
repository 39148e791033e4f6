//! Tests the commands that query a real server, against scripted peers that respond, refuse, send
//! WACKs, stay silent or misbehave. Checks both the output and the exit code.

#![allow(clippy::disallowed_methods)] // the peer runs beside the program

use crate::support::files::{arg, read_file, temp_dir};
use crate::support::program::{
    CommandExt, Finished, expect_code, send_signal, wait_for, winstorm_wins,
};
use crate::support::{assert_contains, bytes_from};
use serde_json::Value;
use std::io::{Read, Write};
use std::net::{Ipv4Addr, TcpListener, TcpStream, UdpSocket};
use std::process::Command;
use std::thread;
use std::thread::JoinHandle;
use std::time::Duration;
use winstorm_netbios::wins::{NameKind, Origin, Owner, RecordState, VersionId, WinsStore};
use winstorm_netbios::wire::replication::{
    FrameReader, Message, OwnerRecord, ReplicaAddresses, ReplicaMember, ReplicaRecord,
    ReplicaState, ReplicationBody, StopReason,
};
use winstorm_wire::name_service::{
    Flags, NameFlags, NamePacket, NbEntry, NbFlags, NodeStatistics, NodeStatusName, NodeType,
    Opcode, Rcode, TYPE_NBSTAT, compose,
};
use winstorm_wire::{NetbiosName, ScopeId};

/// Time for which a peer waits for the program before the test fails.
const PEER_TIMEOUT: Duration = Duration::from_secs(60);

fn name(text: &str) -> NetbiosName {
    text.parse().expect(text)
}

fn entry(address: &str, is_group: bool) -> NbEntry {
    let flags = NbFlags::new(is_group, NodeType::H);
    NbEntry { flags, address: address.parse().expect("an address") }
}

/// A scripted name server that answers each datagram with the responses that its script produces.
struct Peer {
    port: String,
    thread: JoinHandle<Vec<Vec<u8>>>,
}

impl Peer {
    /// Starts a peer that handles `requests` datagrams.
    fn new(
        requests: usize,
        mut script: impl FnMut(&NamePacket<'_>, &mut Vec<Vec<u8>>) + Send + 'static,
    ) -> Peer {
        let socket = UdpSocket::bind((Ipv4Addr::LOCALHOST, 0)).expect("a port");
        socket.set_read_timeout(Some(PEER_TIMEOUT)).expect("a timeout");
        let port = socket.local_addr().expect("an address").port().to_string();
        let thread = thread::spawn(move || {
            let mut seen = Vec::new();
            let mut buffer = [0; 2048];
            for _ in 0..requests {
                let (len, from) = socket.recv_from(&mut buffer).expect("a request");
                let mut answers = Vec::new();
                script(&NamePacket::decode(&buffer[..len]).expect("a message"), &mut answers);
                seen.push(buffer[..len].to_vec());
                for answer in answers {
                    socket.send_to(&answer, from).expect("sent");
                }
            }
            seen
        });
        Peer { port, thread }
    }

    fn seen(self) -> Vec<Vec<u8>> {
        self.thread.join().expect("the peer ends")
    }
}

/// Returns the name and scope in the packet's question.
fn asked(packet: &NamePacket<'_>) -> (NetbiosName, ScopeId) {
    let question = packet.question.as_ref().expect("a question");
    (question.name, question.scope.clone())
}

fn positive(packet: &NamePacket<'_>, entries: &[NbEntry]) -> Vec<u8> {
    let (mut out, (name, scope)) = (Vec::new(), asked(packet));
    let server = compose::Responder::Server;
    compose::positive_query_response(packet.id, server, &name, &scope, 0, entries, &mut out);
    out
}

fn registered(packet: &NamePacket<'_>, rcode: Rcode, ttl: u32) -> Vec<u8> {
    let (mut out, (name, scope)) = (Vec::new(), asked(packet));
    compose::registration_response(packet.id, rcode, &name, &scope, ttl, claim(packet), &mut out);
    out
}

fn unknown(packet: &NamePacket<'_>) -> Vec<u8> {
    let (mut out, (name, scope)) = (Vec::new(), asked(packet));
    let (server, flags) = (compose::Responder::Server, packet.flags);
    let rcode = Rcode::NameError;
    compose::negative_query_response(packet.id, server, rcode, &name, &scope, flags, &mut out);
    out
}

fn released(packet: &NamePacket<'_>) -> Vec<u8> {
    let (mut out, (name, scope)) = (Vec::new(), asked(packet));
    let claimed = claim(packet);
    compose::release_response(packet.id, Rcode::Ok, &name, &scope, claimed, &mut out);
    out
}

fn claim(packet: &NamePacket<'_>) -> NbEntry {
    packet.additional.as_ref().expect("a claim").entries().next().expect("an entry")
}

/// Starts a server that holds `held` and acknowledges every registration and release, but applies
/// them only if `honest` is set.
fn keeper(requests: usize, mut held: Vec<NbEntry>, honest: bool) -> Peer {
    Peer::new(requests, move |packet, answers| {
        answers.push(match packet.opcode() {
            Opcode::Query if held.is_empty() => unknown(packet),
            Opcode::Query => positive(packet, &held),
            Opcode::Release => {
                held.retain(|entry| !honest || entry.address != claim(packet).address);
                released(packet)
            }
            _ => {
                held.extend(honest.then(|| claim(packet)));
                registered(packet, Rcode::Ok, 518_400)
            }
        });
    })
}

fn wack(packet: &NamePacket<'_>, seconds: u32) -> Vec<u8> {
    let (mut out, (name, scope)) = (Vec::new(), asked(packet));
    compose::wack(packet.id, &name, &scope, seconds, packet.flags, &mut out);
    out
}

/// Runs the program with `arguments` and `--server 127.0.0.1 --port PORT`.
fn ask(code: i32, peer: &Peer, arguments: &[&str]) -> Finished {
    let ends = ["--server", "127.0.0.1", "--port", &peer.port];
    expect_code(code, &[arguments, &ends].concat())
}

#[test]
fn a_query_prints_every_address() {
    let peer = Peer::new(1, |packet, answers| {
        answers.push(positive(packet, &[entry("10.0.0.1", true), entry("10.0.0.2", true)]));
    });
    let out = ask(0, &peer, &["query", "corp#1C"]).stdout;
    assert_eq!(
        out,
        "CORP<1C>  10.0.0.1         group, H node\nCORP<1C>  10.0.0.2         group, H node\n"
    );
    let seen = peer.seen();
    let request = NamePacket::decode(&seen[0]).expect("a request");
    assert_eq!(request.flags, Flags(0x0100));
    assert_eq!(asked(&request), (name("CORP#1C"), ScopeId::none()));
}

#[test]
fn unrelated_responses_are_ignored() {
    let peer = Peer::new(1, |packet, answers| {
        let good = positive(packet, &[entry("10.0.0.1", false)]);
        let mut other_id = good.clone();
        other_id[0] ^= 1;
        let mut other_name = good.clone();
        other_name[13] ^= 1;
        let empty = positive(packet, &[]);
        let mut request = good.clone();
        request[2] &= 0x7F;
        let ((name, scope), claimed) = (asked(packet), entry("10.9.9.9", false));
        let registration = bytes_from(|out| {
            compose::registration_response(packet.id, Rcode::Ok, &name, &scope, 1, claimed, out)
        });
        answers.extend([other_id, other_name, empty, request, registration]);
        answers.extend([good[..30].to_vec(), vec![], good]);
    });
    let out = ask(0, &peer, &["query", "FILES1"]).stdout;
    assert_eq!(out, "FILES1<20>  10.0.0.1         unique, H node\n");
}

#[test]
fn every_response_code_is_described() {
    let codes = [
        (1, "FMT_ERR (1): the server reports that the request is malformed"),
        (2, "SRV_ERR (2): the server has a problem and cannot process the name"),
        (3, "NAM_ERR (3): the name does not exist on the server"),
        (4, "IMP_ERR (4): the server does not support this request"),
        (5, "RFS_ERR (5): the server refused the request for policy reasons"),
        (6, "ACT_ERR (6): another node owns the name"),
        (7, "CFT_ERR (7): the name is in conflict because more than one node owns it"),
        (9, "unknown (9): the response code is not documented"),
    ];
    for (code, words) in codes {
        let peer = Peer::new(1, move |packet, answers| {
            answers.push(registered(packet, Rcode::from_code(code), 0));
        });
        let out = ask(1, &peer, &["register", "FILES1", "10.0.0.1"]).stdout;
        assert_eq!(out, format!("FILES1<20>  10.0.0.1         {words}\n"));
    }
    let peer = Peer::new(1, |packet, answers| answers.push(unknown(packet)));
    let out = ask(1, &peer, &["query", "ABSENT"]).stdout;
    assert_eq!(out, "ABSENT<20>  NAM_ERR (3): the name does not exist on the server\n");
}

#[test]
fn requests_are_retried_until_the_limit() {
    let mut lost = 2;
    let peer = Peer::new(3, move |packet, answers| {
        if lost == 0 {
            answers.push(positive(packet, &[entry("10.0.0.1", false)]));
        }
        lost -= 1;
    });
    let quick = ["--timeout", "100ms", "--format", "json"];
    let object = ask(0, &peer, &[&["query", "FILES1"], &quick[..]].concat()).json();
    assert_eq!((&object["tries"], &object["rcode"]), (&Value::from(3), &Value::from(0)));
    assert_eq!(object["addresses"][0]["address"], "10.0.0.1");
    let seen = peer.seen();
    assert!(seen.iter().all(|request| *request == seen[0]), "the same bytes each time");

    let silent = Peer::new(2, |_, _| ());
    let Finished { stdout: out, stderr: err, .. } =
        ask(4, &silent, &["query", "FILES1", "--timeout", "50ms", "--tries", "2"]);
    assert_eq!(out, "");
    assert_contains(&err, &["no response from 127.0.0.1:", "2 requests", "--timeout"]);
    silent.seen();
}

#[test]
fn a_wack_stretches_the_wait() {
    let answered = UdpSocket::bind((Ipv4Addr::LOCALHOST, 0)).expect("a port");
    answered.set_read_timeout(Some(PEER_TIMEOUT)).expect("a timeout");
    let port = answered.local_addr().expect("an address").port().to_string();
    let thread = thread::spawn(move || {
        let mut buffer = [0; 2048];
        let (len, from) = answered.recv_from(&mut buffer).expect("a request");
        let packet = NamePacket::decode(&buffer[..len]).expect("a message");
        answered.send_to(&wack(&packet, 50), from).expect("sent");
        // Sleep far longer than one timeout, so that any retransmission would arrive first.
        thread::sleep(Duration::from_millis(400));
        answered.set_nonblocking(true).expect("set");
        assert!(answered.recv_from(&mut [0; 2048]).is_err(), "repeated in spite of the WACK");
        answered.send_to(&registered(&packet, Rcode::Active, 0), from).expect("sent");
    });
    let ends = ["--server", "127.0.0.1", "--port", &port, "--timeout", "100ms"];
    let out = expect_code(1, &[&["register", "FILES1", "10.0.0.7"], &ends[..]].concat()).stdout;
    let words = "ACT_ERR (6): another node owns the name, after the server asked the client to wait (WACK, 50 s)";
    assert_eq!(out, format!("FILES1<20>  10.0.0.7         {words}\n"));
    thread.join().expect("the peer ends");

    let silent = Peer::new(2, |packet, answers| answers.push(wack(packet, 0)));
    let err = ask(4, &silent, &["query", "FILES1", "--timeout", "50ms", "--tries", "2"]).stderr;
    assert_contains(&err, &["(WACK) but no final response"]);
}

#[test]
fn a_registration_has_the_requested_flags() {
    let cases: [(&[&str], u16, u16); 8] = [
        (&["register", "FILES1", "10.0.0.7"], 0x2900, 0x6000),
        (&["register", "FILES1", "10.0.0.7", "--multihomed", "--node", "p"], 0x7900, 0x2000),
        (&["register", "FILES1", "10.0.0.7", "--refresh"], 0x4100, 0x6000),
        (&["register", "CORP#00", "10.0.0.7", "--group"], 0x2900, 0xE000),
        // The suffixes `<1C>` and `<1E>` imply a group.
        (&["register", "CORP#1C", "10.0.0.7"], 0x2900, 0xE000),
        (&["register", "CORP#1E", "10.0.0.7"], 0x2900, 0xE000),
        (&["release", "FILES1", "--address", "10.0.0.7"], 0x3000, 0x6000),
        // The server's response shows that the name is a group.
        (&["release", "CORP#00", "--address", "10.0.0.7"], 0x3000, 0xE000),
    ];
    for (arguments, flags, nb_flags) in cases {
        // The program queries the name before and after a release, and after a registration.
        let releases = flags == 0x3000;
        let held = releases.then(|| entry("10.0.0.7", nb_flags & 0x8000 != 0));
        let (requests, at) = if releases { (3, 1) } else { (2, 0) };
        let peer = keeper(requests, held.into_iter().collect(), true);
        let out = ask(0, &peer, arguments).stdout;
        let done =
            if flags == 0x4100 { "refreshed, TTL 518400 s" } else { "registered, TTL 518400 s" };
        let done = if flags == 0x3000 { "released for 10.0.0.7" } else { done };
        assert!(out.contains(done), "{arguments:?}: {out}");
        let seen = peer.seen();
        let request = NamePacket::decode(&seen[at]).expect("a request");
        assert_eq!(request.flags, Flags(flags), "{arguments:?}");
        let claim = request.additional.expect("a claim");
        let entries: Vec<NbEntry> = claim.entries().collect();
        let address = Ipv4Addr::new(10, 0, 0, 7);
        assert_eq!(entries, [NbEntry { flags: NbFlags(nb_flags), address }], "{arguments:?}");
    }
}

#[test]
fn several_addresses_are_claimed_one_by_one() {
    let mut first = true;
    let peer = Peer::new(3, move |packet, answers| {
        if packet.opcode() == Opcode::Query {
            return answers.push(positive(packet, &[entry("10.0.0.1", false)]));
        }
        let rcode = if std::mem::take(&mut first) { Rcode::Ok } else { Rcode::Refused };
        answers.push(registered(packet, rcode, 300));
    });
    let out = ask(1, &peer, &["register", "FILES1", "10.0.0.1", "10.0.0.2"]).stdout;
    assert_contains(&out, &["10.0.0.1         registered, TTL 300 s\n"]);
    assert_contains(&out, &["10.0.0.2         RFS_ERR (5)"]);
    for request in &peer.seen()[..2] {
        assert_eq!(NamePacket::decode(request).expect("a request").flags, Flags(0x7900));
    }
}

#[test]
fn an_address_that_the_server_dropped_is_not_registered() {
    // Mimic a server whose challenge of the first address went unanswered.
    let peer = Peer::new(3, |packet, answers| match packet.opcode() {
        Opcode::Query => answers.push(positive(packet, &[entry("10.0.0.2", false)])),
        _ => answers.push(registered(packet, Rcode::Ok, 300)),
    });
    let out = ask(1, &peer, &["register", "FILES1", "10.0.0.1", "10.0.0.2"]).stdout;
    assert_contains(&out, &["10.0.0.1         not registered: the server sent a positive"]);
    assert_contains(&out, &["must respond to the server on UDP port 137"]);
    assert_contains(&out, &["10.0.0.2         registered, TTL 300 s\n"]);
    peer.seen();

    let peer = keeper(2, Vec::new(), false);
    let object = ask(1, &peer, &["register", "CORP#1D", "10.0.0.1", "--format", "json"]).json();
    assert_eq!(object["claims"][0]["registered"], false);
    peer.seen();
    let peer = keeper(2, Vec::new(), false);
    let out = ask(1, &peer, &["register", "CORP#1D", "10.0.0.1"]).stdout;
    assert_contains(&out, &["WINS acknowledges <1D> names but does not store them"]);
    peer.seen();
}

/// A terminal that uses the code page itself passes such bytes.
#[cfg(unix)]
#[test]
fn a_byte_that_is_not_utf_8_is_read_in_the_code_page() {
    use std::os::unix::ffi::OsStrExt;
    let peer = Peer::new(1, |packet, answers| {
        answers.push(positive(packet, &[entry("10.0.0.1", false)]));
    });
    let name = std::ffi::OsStr::from_bytes(b"m\x9aller");
    let output =
        winstorm_wins(&["query", "--server", "127.0.0.1", "--port", &peer.port]).arg(name).finish();
    assert!(output.stdout.starts_with("MÜLLER<20>  10.0.0.1"), "{output:?}");
    peer.seen();
}

#[test]
fn a_release_succeeds_only_if_the_name_is_gone() {
    let held = || vec![entry("10.0.0.7", false)];
    let peer = keeper(3, held(), false);
    let out = ask(1, &peer, &["release", "DESK7"]).stdout;
    let description = "DESK7<20>  not released, still registered to 10.0.0.7: only the name owner can \
                       release the name, and this request came from 127.0.0.1";
    assert!(out.starts_with(description), "{out}");
    peer.seen();
    // Passing the holder's address does not help either.
    let peer = keeper(3, held(), false);
    let json = ["release", "DESK7", "--address", "10.0.0.7", "--format", "json"];
    let object = ask(1, &peer, &json).json();
    assert_eq!((&object["released"], &object["left"][0]), (&false.into(), &"10.0.0.7".into()));
    peer.seen();
    // A server that keeps the sender's own record, as for a static mapping.
    let peer = keeper(3, vec![entry("127.0.0.1", false)], false);
    assert!(
        ask(1, &peer, &["release", "DESK7"]).stdout.contains("does not release static mappings")
    );
    peer.seen();
    let peer = keeper(1, Vec::new(), true);
    let out = ask(1, &peer, &["release", "ABSENT"]).stdout;
    assert_eq!(
        out,
        "ABSENT<20>  nothing released: NAM_ERR (3): the name does not exist on the server\n"
    );
    peer.seen();
    // A normal group still resolves after a release, whether or not the sender was a member.
    let group = keeper(3, vec![entry("255.255.255.255", true)], false);
    let out = ask(1, &group, &["release", "CORP#00"]).stdout;
    assert_contains(&out, &["the release cannot be verified"]);
    group.seen();
}

#[test]
fn every_spelling_of_a_name_can_be_queried() {
    let cases: [(&[&str], &[u8; 16]); 9] = [
        (&["FILES<20>"], b"FILES           "),
        (&["müller"], b"M\x9aLLER          "),
        (&["M\\x9aLLER"], b"M\x9aLLER          "),
        (&["MÜLLER#20", "--code-page", "1252"], b"M\xdcLLER          "),
        (&["ŁÓDŹ", "--code-page", "CP852"], b"\x9d\xe0D\x8d            "),
        (&["*"], b"*\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0"),
        (&["\"App\"<14>"], b"App            \x14"),
        (&["\"C#DEV\"#00"], b"C#DEV          \0"),
        (&["\\x01\\x02__MSBROWSE__\\x02<01>"], b"\x01\x02__MSBROWSE__\x02\x01"),
    ];
    for (arguments, bytes) in cases {
        let peer = keeper(1, vec![entry("10.0.0.1", false)], true);
        let out = ask(0, &peer, &[&["query"], arguments].concat()).stdout;
        let seen = peer.seen();
        let request = NamePacket::decode(&seen[0]).expect("a request");
        assert_eq!(asked(&request).0.as_bytes(), bytes, "{arguments:?}");
        // The printed name shows letters and can be entered again.
        let shown = out.split("  ").next().expect("a name");
        let peer = keeper(1, vec![entry("10.0.0.1", false)], true);
        ask(0, &peer, &[&["query", shown], &arguments[1..]].concat());
        let seen = peer.seen();
        assert_eq!(asked(&NamePacket::decode(&seen[0]).expect("a request")).0.as_bytes(), bytes);
        assert!(!out.contains("M\\x9a"), "{out}");
    }
}

#[test]
fn an_unreported_node_type_is_not_shown() {
    let silent = || vec![NbEntry { flags: NbFlags::default(), ..entry("10.0.0.1", false) }];
    let peer = keeper(1, silent(), true);
    let out = ask(0, &peer, &["query", "FILES1"]).stdout;
    assert_eq!(out, "FILES1<20>  10.0.0.1         unique\n");
    let peer = keeper(1, silent(), true);
    let out = ask(0, &peer, &["query", "FILES1", "--format", "json"]).stdout;
    assert!(!out.contains("node_type"), "{out}");
}

#[test]
fn a_refusal_counts_with_and_without_its_record_and_only_for_its_name() {
    let peer = Peer::new(1, |packet, answers| {
        let mut uncounted = unknown(packet);
        uncounted[7] = 0;
        let mut other = uncounted.clone();
        other[13] ^= 1;
        // Send refusals for another name, with and without an answer count, and a truncated one.
        let mut counted = other.clone();
        counted[7] = 1;
        answers.extend([
            other,
            counted,
            uncounted[..30].to_vec(),
            positive(packet, &[entry("10.0.0.1", false)]),
        ]);
    });
    assert!(ask(0, &peer, &["query", "FILES1"]).stdout.contains("10.0.0.1"));
    for end in [12, usize::MAX] {
        let peer = Peer::new(1, move |packet, answers| {
            let mut uncounted = unknown(packet);
            uncounted[7] = 0;
            uncounted.truncate(end);
            answers.push(uncounted);
        });
        assert!(ask(1, &peer, &["query", "FILES1"]).stdout.contains("NAM_ERR (3)"));
    }
}

#[test]
#[cfg_attr(target_os = "macos", ignore = "needs a second loopback address")]
fn a_release_gives_the_address_it_is_sent_from() {
    let peer = keeper(3, vec![entry("127.0.0.9", false)], true);
    let out = ask(0, &peer, &["release", "FILES1", "--from", "127.0.0.9", "--scope", "a.b"]).stdout;
    assert_eq!(out, "FILES1<20>  released for 127.0.0.9\n");
    let seen = peer.seen();
    let request = NamePacket::decode(&seen[1]).expect("a request");
    // Servers compare scopes bytewise, and Samba sends uppercase.
    assert_eq!(asked(&request).1, ScopeId::new(b"A.B").expect("a scope"));
    let claim = request.additional.expect("a claim");
    assert_eq!(claim.entries().next().expect("an entry").address, Ipv4Addr::new(127, 0, 0, 9));
}

#[test]
fn a_status_shows_names_flags_and_mac() {
    let script = |packet: &NamePacket<'_>, answers: &mut Vec<Vec<u8>>| {
        let (asked_name, scope) = asked(packet);
        assert_eq!(packet.question.as_ref().expect("a question").rr_type, TYPE_NBSTAT);
        let active = NameFlags::active(false, NodeType::H);
        let names = [
            NodeStatusName { name: name("FILES1#00"), flags: NameFlags(active.0 | 0x0200) }, // PRM
            NodeStatusName { name: name("CORP#00"), flags: NameFlags::active(true, NodeType::H) },
            NodeStatusName { name: name("FILES1#20"), flags: active.with_conflict(true) },
        ];
        let statistics = NodeStatistics::new([0, 0xA0, 0xC9, 0x12, 0x34, 0x56]);
        answers.push(bytes_from(|out| {
            compose::node_status_response(packet.id, &asked_name, &scope, &names, &statistics, out)
        }));
    };
    let peer = Peer::new(1, script);
    let out = expect_code(0, &["status", "127.0.0.1", "--port", &peer.port]).stdout;
    let expected = "names of 127.0.0.1\n  \
                    FILES1          <00>  unique  H node  registered, permanent\n  \
                    CORP            <00>  group   H node  registered\n  \
                    FILES1          <20>  unique  H node  conflict\n\
                    MAC address 00-A0-C9-12-34-56\n";
    assert_eq!(out, expected);
    let seen = peer.seen();
    assert_eq!(asked(&NamePacket::decode(&seen[0]).expect("a request")).0, NetbiosName::ANY);

    let peer = Peer::new(1, script);
    let object =
        expect_code(0, &["status", "127.0.0.1", "--port", &peer.port, "--format", "json"]).json();
    assert_eq!(object["names"].as_array().expect("a list").len(), 3);
    assert_eq!(object["names"][2]["conflict"], true);
    assert_eq!(object["mac"], "00-A0-C9-12-34-56");
}

#[test]
fn errors_explain_how_to_proceed() {
    let usage: [(&[&str], &str); 7] = [
        (&["query", "A23456789012345678", "--server", "127.0.0.1"], "at most 15"),
        (&["query", "FILES1#2", "--server", "127.0.0.1"], "two hexadecimal digits"),
        (&["query", "FILES1", "--server", "files1"], "invalid IPv4 address"),
        (&["query", "FILES1"], "--server"),
        (&["query", "A", "--server", "127.0.0.1", "--timeout", "0s"], "greater than zero"),
        (&["query", "A", "--server", "127.0.0.1", "--tries", "0"], "0 is not in 1..=100"),
        (&["query", "A", "--server", "127.0.0.1", "--from", "192.0.2.1"], "of this computer"),
    ];
    for (arguments, description) in usage {
        let Finished { stdout: out, stderr: err, .. } = expect_code(2, arguments);
        assert!(err.contains(description), "{arguments:?}: {err}");
        assert_eq!(out, "");
    }
    // A port that was free a moment ago.
    let port = UdpSocket::bind((Ipv4Addr::LOCALHOST, 0)).expect("a port").local_addr();
    let port = port.expect("an address").port().to_string();
    let err = expect_code(4, &["query", "FILES1", "--server", "127.0.0.1", "--port", &port]).stderr;
    assert_contains(&err, &["nothing is listening on UDP port"]);
}

/// The scripted peer's end of a connection.
struct PeerConnection {
    stream: TcpStream,
    frames: FrameReader,
    /// The association handle that the client expects.
    handle: u32,
}

impl PeerConnection {
    /// Returns the next message, or `None` at the end of the stream.
    fn receive(&mut self) -> Option<Message> {
        loop {
            if let Some(frame) = self.frames.next_frame().expect("frames") {
                return Some(Message::decode(frame).expect("a message"));
            }
            let mut piece = [0; 4096];
            match self.stream.read(&mut piece) {
                Ok(0) | Err(_) => return None,
                Ok(len) => self.frames.feed(&piece[..len]),
            }
        }
    }

    fn send(&mut self, message: &Message) {
        let mut bytes = Vec::new();
        message.encode(&mut bytes);
        // The client may have disconnected already.
        let _ = self.stream.write_all(&bytes);
    }

    /// Answers the association start and the map request that follows.
    fn open(&mut self, owners: &[OwnerRecord]) {
        self.accept();
        let request = self.receive().expect("a map request");
        assert_eq!((&request.body, request.handle), (&ReplicationBody::MapRequest, 77));
        self.send(&Message::map_response(self.handle, owners.to_vec()));
    }

    fn accept(&mut self) {
        let ReplicationBody::StartRequest(start) = self.receive().expect("a start").body else {
            panic!("no start request")
        };
        self.handle = start.sender_handle;
        self.send(&Message::start_response(self.handle, 77, 5));
    }

    /// Returns the next requested range, or `None` for a stop message or the end of the stream.
    fn wanted(&mut self) -> Option<OwnerRecord> {
        match self.receive()?.body {
            ReplicationBody::RecordsRequest(wanted) => Some(wanted),
            _ => None,
        }
    }
}

/// Starts a peer that accepts one connection, and returns its port and thread.
fn partner(script: impl FnOnce(&mut PeerConnection) + Send + 'static) -> (String, JoinHandle<()>) {
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).expect("a port");
    let address = listener.local_addr().expect("an address");
    let thread = thread::spawn(move || {
        let (stream, _) = listener.accept().expect("a connection");
        stream.set_read_timeout(Some(PEER_TIMEOUT)).expect("a timeout");
        script(&mut PeerConnection { stream, frames: FrameReader::default(), handle: 0 });
    });
    (address.port().to_string(), thread)
}

fn pull(code: i32, port: &str, arguments: &[&str]) -> Finished {
    expect_code(code, &[&["pull", "--server", "127.0.0.1", "--port", port], arguments].concat())
}

const A: Ipv4Addr = Ipv4Addr::new(10, 0, 0, 1);
const B: Ipv4Addr = Ipv4Addr::new(10, 0, 0, 2);

fn unique(text: &str, version: u64, last: u8) -> ReplicaRecord {
    let address = ReplicaAddresses::Unique(Ipv4Addr::new(10, 1, 0, last));
    ReplicaRecord::new(name(text), ScopeId::none(), version, address)
}

/// Serves four records of two owners, sending the second owner's in two parts.
fn honest(line: &mut PeerConnection) {
    line.open(&[OwnerRecord::new(A, 0, 5), OwnerRecord::new(B, 0, 9)]);
    let members = vec![ReplicaMember { owner: A, address: Ipv4Addr::new(10, 1, 0, 9) }];
    let group = ReplicaAddresses::SpecialGroup(members);
    let mut tombstone = unique("GONE", 8, 3);
    tombstone.state = ReplicaState::Tombstone;
    let mut fixed = unique("FIXED", 9, 4);
    fixed.is_static = true;
    let parts = [
        (OwnerRecord::new(A, 1, 5), vec![unique("FILES1", 5, 1)]),
        (
            OwnerRecord::new(B, 1, 9),
            vec![ReplicaRecord::new(name("CORP#1C"), ScopeId::none(), 7, group)],
        ),
        (OwnerRecord::new(B, 8, 9), vec![tombstone, fixed]),
    ];
    for (wanted, records) in parts {
        assert_eq!(line.wanted(), Some(wanted));
        line.send(&Message::records_response(line.handle, records));
    }
    assert_eq!(line.receive().expect("a stop").body, ReplicationBody::Stop(StopReason::Normal));
}

#[test]
fn a_pull_prints_map_and_records() {
    let (port, peer) = partner(honest);
    let out = pull(0, &port, &[]).stdout;
    let owners = "  10.0.0.1         highest version 5\n  10.0.0.2         highest version 9\n";
    assert!(
        out.starts_with(&format!("owners at 127.0.0.1:{port}: 2\n{owners}records: 4\n")),
        "{out}"
    );
    let lines: Vec<Vec<&str>> =
        out.lines().skip(4).map(|line| line.split_whitespace().collect()).collect();
    assert_eq!(
        lines[0],
        ["FILES1<20>", "unique", "active", "dynamic", "10.0.0.1", "5", "10.1.0.1"]
    );
    let group = ["CORP<1C>", "internet", "group", "active", "dynamic", "10.0.0.2", "7", "10.1.0.9"];
    assert_eq!(lines[1], [&group[..], &["(by", "10.0.0.1)"]].concat());
    assert_eq!(lines[2][..4], ["GONE<20>", "unique", "tombstone", "dynamic"]);
    assert_eq!(lines[3][..4], ["FIXED<20>", "unique", "active", "static"]);
    peer.join().expect("the peer ends");

    let (port, peer) = partner(honest);
    let object = pull(0, &port, &["--format", "json"]).json();
    assert_eq!(object["owners"][1]["version_max"], 9);
    assert_eq!(object["records"][1]["addresses"][0]["owner"], "10.0.0.1");
    peer.join().expect("the peer ends");
}

#[test]
fn a_pull_keeps_records_in_a_database() {
    let folder = temp_dir();
    let path = folder.path().join("pulled.redb");
    let file = arg(&path);
    let (port, peer) = partner(honest);
    let out = pull(0, &port, &["--store", file]).stdout;
    assert_eq!(out, format!("saved 4 records of 2 owners to {file}\n"));
    peer.join().expect("the peer ends");

    let stored = std::fs::OpenOptions::new().read(true).write(true).open(&path).expect("a file");
    let backend = redb::backends::FileBackend::new(stored);
    let loaded = WinsStore::open(backend).expect("a database").load().expect("records");
    // The server is listed even though it owns nothing, because `--take-over` identifies its copy
    // that way.
    let maxima = [(A, 5), (B, 9), (Ipv4Addr::LOCALHOST, 0)];
    assert_eq!(loaded.maxima, maxima.map(|(owner, version)| (Owner(owner), VersionId(version))));
    let mut records = loaded.records;
    records.sort_by_key(|record| record.version);
    let short: Vec<_> = records.iter().map(|r| (r.owner, r.version.0, r.kind, r.state)).collect();
    let expected = [
        (Owner(A), 5, NameKind::Unique, RecordState::Active),
        (Owner(B), 7, NameKind::InternetGroup, RecordState::Active),
        (Owner(B), 8, NameKind::Unique, RecordState::Tombstone),
        (Owner(B), 9, NameKind::Unique, RecordState::Active),
    ];
    assert_eq!(short, expected);
    assert_eq!(records[3].origin, Origin::Static);
    assert_eq!(records[1].members.as_slice()[0].owner, Owner(A));

    let err = pull(2, "1", &["--store", file]).stderr;
    assert_contains(&err, &["already exists"]);
}

#[test]
fn a_pull_can_be_limited_to_one_owner() {
    let (port, peer) = partner(|line| {
        line.open(&[OwnerRecord::new(A, 0, 5), OwnerRecord::new(B, 0, 9)]);
        assert_eq!(line.wanted(), Some(OwnerRecord::new(B, 1, 9)));
        line.send(&Message::records_response(line.handle, vec![unique("LAST", 9, 1)]));
        assert_eq!(line.receive().expect("a stop").body, ReplicationBody::Stop(StopReason::Normal));
    });
    let out = pull(0, &port, &["--owner", "10.0.0.2"]).stdout;
    assert_contains(&out, &["records: 1\n"]);
    peer.join().expect("the peer ends");

    let (port, peer) = partner(|line| {
        line.open(&[OwnerRecord::new(A, 0, 5)]);
        assert_eq!(line.receive().expect("a stop").body, ReplicationBody::Stop(StopReason::Normal));
    });
    let err = pull(1, &port, &["--owner", "10.0.0.2"]).stderr;
    assert_contains(&err, &["no records of owner 10.0.0.2"]);
    peer.join().expect("the peer ends");
}

/// Pulls with `arguments` from a peer that follows `script`, and checks that the pull fails with
/// the message `description`.
fn assert_pull_fails(
    description: &str,
    arguments: &[&str],
    script: impl FnOnce(&mut PeerConnection) + Send + 'static,
) {
    let folder = temp_dir();
    let path = folder.path().join("pulled.redb");
    let (port, peer) = partner(script);
    let store = ["--store", arg(&path)];
    let Finished { stdout: out, stderr: err, .. } = pull(4, &port, &[arguments, &store].concat());
    assert!(err.contains(description), "{err}");
    assert_eq!(out, "");
    assert!(!path.exists(), "a partial database was left behind");
    peer.join().expect("the peer ends");
}

#[test]
fn a_rejection_by_the_peer_is_explained() {
    for message in ["configured partners", "reason 4: error"] {
        assert_pull_fails(message, &[], |line| {
            line.accept();
            line.receive();
            line.send(&Message::stop(line.handle, StopReason::Error));
        });
    }
    assert_pull_fails("closed the connection without responding", &[], |line| {
        line.receive();
    });
}

#[test]
fn malformed_messages_from_a_peer_end_the_pull() {
    assert_pull_fails("a length of 4294967295 bytes", &[], |line| {
        line.receive();
        let _ = line.stream.write_all(&[0xFF; 64]);
        line.receive();
    });
    assert_pull_fails("its header alone needs 12", &[], |line| {
        line.receive();
        let _ = line.stream.write_all(&[0, 0, 0, 1, 0]);
        line.receive();
    });
    assert_pull_fails("closed the connection 5 bytes into a message", &[], |line| {
        line.accept();
        line.receive();
        let _ = line.stream.write_all(&[0, 0, 0, 40, 0]);
    });
    assert_pull_fails(
        "was silent for 300 ms after 5 bytes of a message",
        &["--timeout", "300ms"],
        |line| {
            line.accept();
            line.receive();
            let _ = line.stream.write_all(&[0, 0, 0, 40, 0]);
            line.receive();
        },
    );
    assert_pull_fails("expected protocol version 2, but received 3.0", &[], |line| {
        let ReplicationBody::StartRequest(start) = line.receive().expect("a start").body else {
            return;
        };
        let mut answer = Message::start_response(start.sender_handle, 1, 0);
        if let ReplicationBody::StartResponse(start) = &mut answer.body {
            start.major = 3;
        }
        line.send(&answer);
        line.receive();
    });
    assert_pull_fails("malformed message", &[], |line| {
        line.accept();
        line.receive();
        // Send a map that declares more owners than the message has bytes.
        let mut bytes = Vec::new();
        Message::map_response(line.handle, vec![OwnerRecord::new(A, 0, 5)]).encode(&mut bytes);
        bytes[20..24].copy_from_slice(&[0xFF; 4]);
        let _ = line.stream.write_all(&bytes);
        line.receive();
    });
}

/// The minimum rate takes two minutes to test; see `tests/scripts/faults/long_pulls.py`.
#[test]
fn a_message_may_take_longer_than_the_timeout() {
    let (port, peer) = partner(|line| {
        line.accept();
        line.receive();
        let mut bytes = Vec::new();
        Message::map_response(line.handle, Vec::new()).encode(&mut bytes);
        for byte in bytes {
            thread::sleep(Duration::from_millis(100));
            line.stream.write_all(&[byte]).expect("sent");
        }
        line.receive();
    });
    assert_contains(&pull(0, &port, &["--timeout", "2s"]).stdout, &["records: 0\n"]);
    peer.join().expect("the peer ends");
}

#[test]
fn a_peer_that_has_sent_its_map_is_not_taken_for_a_stranger() {
    let asked = |line: &mut PeerConnection| {
        line.open(&[OwnerRecord::new(A, 0, 5)]);
        line.wanted();
    };
    assert_pull_fails("closed the connection instead of sending records", &[], asked);
    assert_pull_fails("refused the request for records (reason 4: error)", &[], move |line| {
        asked(line);
        line.send(&Message::stop(line.handle, StopReason::Error));
    });
    assert_pull_fails("4,294,967,295 bytes exceeds the limit of 16 MiB", &[], move |line| {
        asked(line);
        let _ = line.stream.write_all(&[0xFF; 64]);
        line.receive();
    });
}

#[test]
fn records_outside_the_requested_range_are_rejected() {
    assert_pull_fails("outside the requested versions 1 to 5 (1 in total)", &[], |line| {
        line.open(&[OwnerRecord::new(A, 0, 5)]);
        line.wanted();
        line.send(&Message::records_response(line.handle, vec![unique("FILES1", 6, 1)]));
        line.receive();
    });
    assert_pull_fails("unexpected response to a name records request", &[], |line| {
        line.open(&[OwnerRecord::new(A, 0, 5)]);
        line.wanted();
        line.send(&Message::map_response(line.handle, Vec::new()));
        line.receive();
    });
}

#[test]
fn records_and_messages_are_limited() {
    assert_pull_fails("more than 1000 records", &["--limit", "1000"], |line| {
        line.open(&[OwnerRecord::new(A, 0, u64::MAX)]);
        while let Some(wanted) = line.wanted() {
            let more = (0..100).map(|n| unique("FILES1", wanted.version_min + n, 1)).collect();
            line.send(&Message::records_response(line.handle, more));
        }
    });
    assert_pull_fails("more than 64 unsolicited messages", &[], |line| {
        line.accept();
        line.receive();
        for _ in 0..100 {
            // Use another connection's handle.
            line.send(&Message::map_response(line.handle + 1, Vec::new()));
        }
        line.receive();
    });
    assert_pull_fails("more than 4096 owners", &[], |line| {
        let owners = (0..5000).map(|n| OwnerRecord::new(Ipv4Addr::from_bits(n), 0, 1));
        line.open(&owners.collect::<Vec<_>>());
        line.receive();
    });
}

/// Runs the session in `docs/guide/tools.md`, changing only the port.
#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "`serve` needs Linux")]
fn the_session_in_the_book_prints_what_it_shows() {
    let text = read_file("docs/guide/tools.md");
    let (_, text) = text.split_once("```console\n$ winstorm-wins ").expect("a session");
    let (session, _) = text.split_once("```").expect("the end of the block");
    let server = Server::start();
    for step in session.split("$ winstorm-wins ") {
        let (command, shown) = step.split_once('\n').expect("a command and its output");
        let command = command.replace("10137", &server.port);
        assert_eq!(expect_code(0, &Vec::from_iter(command.split(' '))).stdout, shown);
    }
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "`serve` needs Linux")]
fn static_mappings_are_read_with_a_warning_for_every_skipped_line() {
    let folder = temp_dir();
    let file = folder.path().join("lmhosts");
    let store = folder.path().join("wins.redb");
    let members: String = (1..=27).map(|n| format!("10.0.0.{n} DC{n}#PRE #DOM:CORP\r\n")).collect();
    let good = format!("{members}10.0.1.1 MÜLLER\r\n10.0.1.2 APP#14\r\n");
    let wide = |text: &str| -> Vec<u8> {
        format!("\u{feff}{text}").encode_utf16().flat_map(u16::to_le_bytes).collect()
    };
    let start = |bytes: &[u8]| {
        std::fs::write(&file, bytes).expect("written");
        let log = folder.path().join("log");
        let out = std::fs::File::create(&log).expect("a log");
        let server = Server::start_with(Some(store.clone()), |command| {
            command.arg("--static").arg(&file).stderr(out);
        });
        (server, log)
    };
    let (server, log) = start(&wide(&good));
    assert!(server.ask(0, &["query", "müller"]).contains("10.0.1.1"));
    assert!(server.ask(0, &["query", "APP<14>"]).contains("10.0.1.2"));
    // The two oldest members were evicted (Q140064).
    let list = server.ask(0, &["query", "CORP#1C"]);
    assert_eq!(list.lines().count(), 25, "{list}");
    assert!(!list.contains("10.0.0.2 ") && list.contains("10.0.0.27 "), "{list}");
    server.stop();
    let output = read_file(&log);
    // Only the new database is logged too, not even the counters, which were not requested.
    let full = "the member list of a group is full name=CORP<1C>";
    assert!(output.contains(full) && output.lines().count() == 2, "{output}");

    // Restart with bad lines added: nothing is new, and the lines are reported.
    let (server, log) = start(&wide(&format!("{good}10.0.1.300 BAD\r\n10.0.1.3 ŁÓDŹ\r\n")));
    assert!(server.ask(0, &["query", "müller"]).contains("10.0.1.1"));
    server.stop();
    let output = read_file(&log);
    let path = file.display();
    assert_contains(
        &output,
        &[&format!("--static {path}: line 30: `10.0.1.300` is not a valid IP address")],
    );
    assert_contains(&output, &["line 31: `ŁÓDŹ`: code page 850 does not contain `Ł`"]);
    assert_contains(&output, &["no mapping was removed"]);
    // The full list would be reported again if it had been re-imported with new versions.
    assert_eq!(output.lines().count(), 3, "{output}");
}

/// A `winstorm-wins serve` process on private ports, which is stopped on drop.
struct Server {
    child: std::process::Child,
    port: String,
    replication: String,
    _folder: tempfile::TempDir,
}

impl Server {
    fn start() -> Server {
        Server::start_with(None, |_| ())
    }

    /// Starts a server with an optional database that outlives it, and additional arguments.
    fn start_with(store: Option<std::path::PathBuf>, more: impl FnOnce(&mut Command)) -> Server {
        let folder = temp_dir();
        let names = UdpSocket::bind((Ipv4Addr::LOCALHOST, 0)).expect("a port");
        let streams = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).expect("a port");
        let port = names.local_addr().expect("an address").port().to_string();
        let replication = streams.local_addr().expect("an address").port().to_string();
        drop((names, streams));
        let mut command =
            winstorm_wins(&["serve", "--listen", "127.0.0.1", "--name", "ASKED", "--any-partner"]);
        command
            .args(["--name-port", &port, "--replication-port", &replication, "--quiet", "--store"])
            .arg(store.unwrap_or_else(|| folder.path().join("wins.redb")));
        more(&mut command);
        let child = command.spawn().expect("the program starts");
        let server = Server { child, port, replication, _folder: folder };
        // The server is ready once its own names resolve.
        let query = ["query", "ASKED", "--server", "127.0.0.1", "--port", &server.port];
        wait_for("the server", || {
            winstorm_wins(&query).args(["--timeout", "100ms"]).finish().code == Some(0)
        });
        server
    }

    /// Stops the server with SIGTERM, so that all changes are durable.
    fn stop(mut self) {
        send_signal(&self.child, "TERM");
        assert!(self.child.wait().expect("it ends").success());
    }

    fn ask(&self, code: i32, arguments: &[&str]) -> String {
        let ends = ["--server", "127.0.0.1", "--port", &self.port];
        expect_code(code, &[arguments, &ends].concat()).stdout
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "`serve` needs Linux")]
fn a_name_is_registered_refreshed_and_released_at_a_real_server() {
    let server = Server::start();
    let own = ["--from", "127.0.0.1"];
    let out = server.ask(0, &[&["register", "FILES1", "127.0.0.1"], &own[..]].concat());
    assert_eq!(out, "FILES1<20>  127.0.0.1        registered, TTL 518400 s\n");
    assert!(server.ask(0, &["query", "FILES1"]).contains("127.0.0.1        unique"));
    // Only the holder can release the name.
    let stranger = server.ask(1, &["release", "FILES1", "--from", "127.0.0.9"]);
    assert_contains(&stranger, &["still registered to 127.0.0.1"]);
    let refresh = ["register", "FILES1", "127.0.0.1", "--refresh"];
    assert!(server.ask(0, &[&refresh[..], &own[..]].concat()).contains("refreshed"));
    assert!(server.ask(0, &[&["release", "FILES1"], &own[..]].concat()).contains("released for"));
    assert!(server.ask(1, &["query", "FILES1"]).contains("NAM_ERR (3)"));

    let group = ["register", "CORP#1C", "10.0.0.1", "10.0.0.2"];
    assert_eq!(server.ask(0, &group).lines().count(), 2);
    let members = server.ask(0, &["query", "CORP#1C"]);
    assert!(
        members.contains("10.0.0.1         group") && members.contains("10.0.0.2         group")
    );
    // The server's own name is defended.
    assert!(server.ask(1, &["register", "ASKED", "10.0.0.9"]).contains("ACT_ERR (6)"));

    let table = expect_code(0, &["status", "127.0.0.1", "--port", &server.port]).stdout;
    assert_contains(&table, &["ASKED           <20>  unique"]);

    let object = pull(0, &server.replication, &["--format", "json"]).json();
    assert_eq!(object["owners"][0]["owner"], "127.0.0.1");
    let records = object["records"].as_array().expect("a list");
    let corp = records.iter().find(|record| record["name"] == "CORP<1C>").expect("the group");
    assert_eq!((&corp["kind"], &corp["state"]), (&"internet group".into(), &"active".into()));
    assert_eq!(corp["addresses"].as_array().expect("a list").len(), 2);
}
