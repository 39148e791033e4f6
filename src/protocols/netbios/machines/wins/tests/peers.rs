//! Byte-level tests of the replication port: what a peer is sent, and what it is refused.

use super::scripted_partners::*;
use super::*;
use crate::machines::wire::replication::{
    OwnerRecord, ReplicaState, ReplicationBody, Start, StopReason,
};

/// Creates a server with the given partners and records in every state.
fn populated(profile: WinsProfile, partners: Vec<Partner>) -> Bench {
    let mut bench = Bench::with_partners(profile, partners);
    bench.seed("A", (Unique, Active, Dynamic), OWN, &[host(1)]);
    bench.seed("R", (Unique, Released, Dynamic), OWN, &[host(2)]);
    bench.seed("T", (Unique, Tombstone, Dynamic), OWN, &[host(3)]);
    bench.seed("S", (Unique, Active, Static), OWN, &[host(4)]);
    bench
}

/// Sends `message` and returns the responses on `stream`.
fn exchange(bench: &mut Bench, stream: StreamId, message: &Message) -> Vec<Message> {
    bench.send_message(stream, message);
    bench.take_messages(stream)
}

fn everything(owner: Ipv4Addr) -> OwnerRecord {
    OwnerRecord::new(owner, 1, 0)
}

/// Requests all of the server's own records as `A`, and returns the names in the response.
fn pulled(bench: &mut Bench) -> Vec<String> {
    let conn = bench.associate(A, 5);
    bench
        .request_records(conn, everything(OWN))
        .iter()
        .map(|record| record.name.to_string())
        .collect()
}

/// Connects as `A` with the given minor version, and announces version 7 of `A`'s records.
fn notify(bench: &mut Bench, minor: u16, persistent: bool) -> Conn {
    let conn = bench.associate(A, minor);
    bench.send_message(conn.stream, &notification(conn, persistent, false, &[up_to(A, 7)]));
    conn
}

// rule: assoc/max-zero, pull/states-sent, repl-wire/l-flag, pull/range, assoc/responder
// rule: assoc/one-outstanding
#[test]
fn a_partner_gets_active_records_and_tombstones_in_the_range_it_asks_for() {
    let mut bench = populated(nt40(), vec![partner(A)]);
    let conn = bench.associate(A, 1);
    let owners = bench.request_map(conn);
    assert_eq!((owners[0].owner, owners[0].version_max), (OWN, 4));
    let records = bench.request_records(conn, everything(OWN));
    let found: Vec<(String, ReplicaState, u64, bool)> =
        records.iter().map(|r| (r.name.to_string(), r.state, r.version, r.replica)).collect();
    let row = |name: &str, state, version| (name.to_string(), state, version, false);
    let (active, tombstone) = (ReplicaState::Active, ReplicaState::Tombstone);
    assert_eq!(
        found,
        [row("A<20>", active, 1), row("T<20>", tombstone, 3), row("S<20>", active, 4)]
    );
    // Request a range, and then a replica, which must carry the replica flag.
    let records = bench.request_records(conn, OwnerRecord::new(OWN, 2, 3));
    assert_eq!(records.iter().map(|r| r.version).collect::<Vec<_>>(), [3]);
    bench.seed("X", (Unique, Active, Dynamic), B, &[host(9)]);
    let records = bench.request_records(conn, everything(B));
    assert!(records.len() == 1 && records[0].replica);
}

// rule: assoc/major, assoc/minor, assoc/handle, assoc/wrong-handle, peer/start
#[test]
fn handles_and_versions_of_an_association() {
    let mut bench = populated(nt40(), Vec::new());
    let stream = bench.connect_from(A);
    let mut send = |message: Message| exchange(&mut bench, stream, &message);
    let body = ReplicationBody::StartRequest(Start { sender_handle: 99, major: 3, minor: 5 });
    assert_eq!(
        send(Message { body, ..Message::start_request(99, 5) }),
        [],
        "another major version"
    );
    let [first, second] = [3, 1].map(|minor| match &send(Message::start_request(99, minor))[..] {
        [Message { handle: 99, body: ReplicationBody::StartResponse(response), .. }] => {
            response.sender_handle
        }
        answers => panic!("{answers:?}"),
    });
    assert_eq!(second, first, "a second start brings the same handle");
    assert_eq!(send(Message::map_request(first + 1)), [], "a wrong handle");
    assert_eq!(send(Message::stop(first + 1, StopReason::Normal)), []);
    assert!(!bench.closed.contains(&stream));
    assert_eq!(exchange(&mut bench, stream, &Message::stop(first, StopReason::Normal)), []);
    assert!(bench.closed.contains(&stream));
}

// rule: peer/stranger-pull, partner/only-configured, partner/source-address
#[test]
fn a_stranger_may_start_but_not_pull() {
    for pulls in [true, false] {
        let mut bench = populated(nt40(), Vec::new());
        let conn = bench.associate(A, 5);
        let request = match pulls {
            true => Message::records_request(conn.handle, everything(OWN)),
            false => Message::map_request(conn.handle),
        };
        bench.send_message(conn.stream, &request);
        assert_eq!(bench.receive(conn), ReplicationBody::Stop(StopReason::Error));
        assert!(bench.closed.contains(&conn.stream) && bench.saw(WinsEvent::PullRefused));
    }
    assert_eq!(WinsEvent::PullRefused.number(WinsVersion::Nt35), Some(4121));
    assert_eq!(WinsEvent::PullRefused.number(WinsVersion::Nt40), Some(4126));
}

// rule: peer/stranger-notification
#[test]
fn a_strangers_notification_is_dropped() {
    let mut bench = populated(nt40(), Vec::new());
    let conn = notify(&mut bench, 5, false);
    assert_eq!(bench.receive(conn), ReplicationBody::Stop(StopReason::Error), "no request");
    assert!(bench.saw(WinsEvent::NotificationRefused));
    assert!(!bench.saw(WinsEvent::NotificationAccepted));
}

// rule: peer/open-house, peer/stranger-statics, static/strangers
#[test]
fn an_open_server_serves_non_partners_and_withholds_statics_from_2003_on() {
    for (version, statics) in
        [(WinsVersion::Nt40, true), (WinsVersion::W2k, true), (WinsVersion::W2k3, false)]
    {
        let row = WinsProfile::new(version, 6);
        let open = WinsProfile { only_configured_partners: false, detailed_events: true, ..row };
        let mut bench = populated(open, Vec::new());
        let names = pulled(&mut bench);
        assert_eq!(names.contains(&"S<20>".to_string()), statics, "{version:?}");
        assert!(names.contains(&"A<20>".to_string()));
        // Withholding static records is reported.
        let kept = |seen: &Observation| matches!(seen, Observation::StaticsKept { .. });
        assert_eq!(bench.seen.iter().any(kept), !statics, "{version:?}");
        notify(&mut bench, 5, false);
        assert!(bench.saw(WinsEvent::NotificationAccepted));
    }
}

// rule: static/only-dynamic, partner/only-dynamic
#[test]
fn a_partner_with_only_dynamic_set_gets_no_static_records() {
    for (only_dynamic, expected) in
        [(false, vec!["A<20>", "T<20>", "S<20>"]), (true, vec!["A<20>", "T<20>"])]
    {
        let mut peer = partner(A);
        peer.push.as_mut().unwrap().only_dynamic = only_dynamic;
        let mut bench = populated(w2k3(), vec![peer]);
        assert_eq!(pulled(&mut bench), expected);
    }
}

// rule: partner/replication-type
#[test]
fn a_partner_of_domain_names_gets_1b_names_and_special_groups_only() {
    let mut peer = partner(A);
    peer.replicates = ReplicationScope::DomainNames;
    let mut bench = populated(nt40(), vec![peer]);
    assert!(bench.saw(WinsEvent::PartialReplication));
    bench.seed("D#1B", (Unique, Active, Dynamic), OWN, &[host(1)]);
    bench.seed("D#1C", (InternetGroup, Active, Dynamic), OWN, &[host(1)]);
    assert_eq!(pulled(&mut bench), ["D<1B>", "D<1C>"]);
}

// rule: assoc/turned, pull/notified, pull/up-to-date
#[test]
fn after_a_plain_notification_the_server_pulls_on_the_same_connection() {
    let mut bench = populated(nt40(), vec![partner(A)]);
    let conn = notify(&mut bench, 1, false);
    let request = bench.take_one_message(conn.stream);
    let ReplicationBody::RecordsRequest(wanted) = request.body else { panic!("{request:?}") };
    assert_eq!(request.handle, PEER_HANDLE);
    assert_eq!((wanted.owner, wanted.version_min, wanted.version_max), (A, 1, 7));
    assert_eq!(bench.connects, [], "no connection of its own");
    bench.send_records(conn, Vec::new());
    assert_eq!(bench.receive(conn), ReplicationBody::Stop(StopReason::Normal));
    assert!(bench.closed.contains(&conn.stream) && bench.saw(WinsEvent::NoRecordsInRange));
    // Repeating the notification causes no further request.
    let conn = notify(&mut bench, 1, false);
    assert_eq!(bench.receive(conn), ReplicationBody::Stop(StopReason::Normal));
}

// rule: assoc/persistent, assoc/no-answer-8-9
#[test]
fn a_notification_to_be_kept_open_is_not_answered_and_pulled_for_elsewhere() {
    let mut bench = populated(w2k3(), vec![partner(A)]);
    assert_eq!(bench.connects.len(), 0);
    let conn = notify(&mut bench, 5, true);
    assert_eq!(bench.take_messages(conn.stream), []);
    assert_eq!(bench.connects.iter().map(|c| c.2).collect::<Vec<_>>(), [A]);
    assert!(!bench.closed.contains(&conn.stream));
}

// rule: assoc/timeout, assoc/initiator, pull/maps
// rule: partner/pull-at-start
#[test]
fn a_peer_that_does_not_answer_is_given_up() {
    let mut bench = populated(nt40(), vec![Partner::both_ways(A, HOUR)]);
    let &(_, stream, _) = bench.connects.last().expect("the pull at start");
    bench.give(WinsInput::StreamConnected { stream });
    bench.wait(SimDuration::from_secs(59));
    assert!(!bench.closed.contains(&stream));
    bench.wait(SimDuration::from_secs(1));
    assert!(bench.closed.contains(&stream));
}

/// Creates a server whose replicas of `A` are due for verification: A, B, C and D, with
/// versions 1 to 4.
fn due(profile: WinsProfile, partners: Vec<Partner>) -> Bench {
    let mut bench = Bench::with_partners(profile, partners);
    for (n, text) in (1..).zip(["A", "B", "C", "D"]) {
        bench.seed(text, (Unique, Active, Dynamic), A, &[host(n)]);
        let mut record = bench.get(text).unwrap().clone();
        record.version = VersionId(u64::from(n));
        bench.server.core.put(record, &mut bench.out);
        bench.collect();
    }
    bench.wait(SimDuration::from_hours(11));
    bench.connects.clear();
    bench.operate(OperatorAction::VerifyNow);
    bench
}

// rule: verify/range, verify/identical, verify/newer, verify/other-name, verify/gone
// rule: verify/not-kept-open, verify/owner-partner, trigger/verify, pull/verification
#[test]
fn replicas_are_compared_with_what_their_owner_holds() {
    let mut bench = due(w2k3(), vec![unscheduled_partner(A)]);
    assert_eq!(bench.connects[0].2, A, "the owner is a partner and is asked itself");
    let conn = bench.take_connect(A, 5);
    let wanted = bench.receive_request(conn);
    assert_eq!((wanted.owner, wanted.version_min, wanted.version_max), (A, 1, 4));
    // A is unchanged, B has changed, another name has C's version, and D is gone.
    let held = vec![unique("A", 1, 1), unique("B", 9, 20), unique("E", 3, 30)];
    bench.send_records(conn, held);
    let verify = bench.now.wall + bench.server.core().profile.verification_interval;
    let seen = |text: &str| {
        bench.get(text).map(|r| (r.version.0, r.addresses().next().unwrap(), r.stamp == verify))
    };
    assert_eq!(seen("A"), Some((1, host(1), true)));
    assert_eq!(seen("B"), Some((9, host(20), true)));
    assert_eq!((seen("C"), seen("D")), (None, None));
    assert_eq!(seen("E"), Some((3, host(30), true)));
    assert!(bench.saw(WinsEvent::SameVersionOtherName));
    assert!(bench.closed.contains(&conn.stream), "not kept open");
}

// rule: verify/random-partner
#[test]
fn with_use_rpl_pnrs_a_pull_partner_is_asked_instead_of_the_owner() {
    for (switch, expected) in [(false, A), (true, B)] {
        let profile = WinsProfile { verify_with_partners: switch, ..nt40() };
        let bench = due(profile, vec![unscheduled_partner(B)]);
        assert_eq!(bench.connects[0].2, expected);
    }
}
