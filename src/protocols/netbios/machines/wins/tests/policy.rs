//! Tests of a server with a security policy: access lists, record limits and reports of changes.

use super::scripted_partners::*;
use super::*;

const REFUSED: Reply = Reply::Negative(Rcode::Refused);

/// Creates a server with the partner `A` that enforces `policy`.
fn guarded(policy: Policy) -> Bench {
    let mut bench = Bench::with_partners(w2k3(), vec![unscheduled_partner(A)]);
    bench.server.set_policy(policy);
    bench
}

fn hosts(first: u8, last: u8) -> AccessList {
    let range = host(first)..=host(last);
    AccessList::Only(vec![range])
}

/// Sends a registration of `text` from host `from` while the server is in burst mode.
fn register_in_burst(bench: &mut Bench, from: u8, text: &str) -> Reply {
    let (bytes, before) = (bench.claim(from, &name(text), Unique, false), bench.sent.len());
    let from = SocketAddrV4::new(host(from), PORT);
    bench.give(WinsInput::Overflow { from, bytes: &bytes, ttl: Some(300) });
    bench.reply_since(before, *from.ip())
}

/// Sends a registration from host `from` for the address of host `address`.
fn register_for(bench: &mut Bench, from: u8, address: u8, text: &str, kind: NameKind) -> Reply {
    let bytes = bench.claim(address, &name(text), kind, false);
    bench.request(host(from), &bytes)
}

fn delete(bench: &mut Bench, text: &str) {
    bench.operate(OperatorAction::DeleteRecord { name: name(text), scope: ScopeId::none() });
}

/// Removes and returns the changes of holder, with the last octet of each address.
fn holder_changes(bench: &mut Bench) -> Vec<(Option<u8>, Option<u8>, ChangeSource)> {
    let octet = |address: Option<Ipv4Addr>| address.map(|address| address.octets()[3]);
    let changes = bench.seen.drain(..).filter_map(|seen| match seen {
        Observation::HolderChanged { old, new, source, .. } => {
            Some((octet(old), octet(new), source))
        }
        _ => None,
    });
    changes.collect()
}

#[test]
fn the_register_list_covers_every_request_that_changes_a_name() {
    let mut bench = guarded(Policy::default());
    bench.register(9, "OLD", Unique);
    bench.server.set_policy(Policy { register: hosts(1, 2), ..Policy::default() });
    for kind in [Unique, Multihomed, Group] {
        assert_eq!(bench.register(9, "NEW", kind), REFUSED);
    }
    assert_eq!(bench.refresh(9, "OLD", Unique), REFUSED);
    assert_eq!(bench.release(9, "OLD", false), REFUSED);
    assert_eq!(register_in_burst(&mut bench, 9, "NEW"), REFUSED);
    assert_eq!(bench.query("OLD"), Some((false, vec![host(9)])));
    assert_eq!(bench.register(2, "NEW", Unique), Reply::Positive);
}

#[test]
fn domain_controllers_cannot_be_pushed_out_of_their_list() {
    let by_list = Policy { domain_register: hosts(1, 2), ..Policy::default() };
    for policy in [by_list, Policy { own_address_only: true, ..Policy::default() }] {
        let mut bench = guarded(policy);
        bench.register(1, "CORP#1C", InternetGroup);
        bench.register(2, "CORP#1C", InternetGroup);
        for address in 100..125 {
            assert_eq!(register_for(&mut bench, 66, address, "CORP#1C", InternetGroup), REFUSED);
        }
        assert_eq!(register_for(&mut bench, 66, 100, "CORP#1B", Unique), REFUSED);
        assert_eq!(bench.members("CORP#1C"), [1, 2]);
        assert_eq!(bench.register(66, "FILES", Unique), Reply::Positive);
    }
}

#[test]
fn records_count_against_their_sender_until_they_are_deleted() {
    let policy = Policy { max_records_per_client: Some(2), ..Policy::default() };
    let mut bench = guarded(policy.clone());
    assert_eq!(register_for(&mut bench, 66, 1, "A", Unique), Reply::Positive);
    assert_eq!(bench.register(66, "B", Unique), Reply::Positive);
    bench.release(66, "B", false);
    bench.server.set_policy(policy);
    assert_eq!(register_for(&mut bench, 66, 2, "C", Group), REFUSED);
    assert_eq!(bench.refresh(66, "C", Unique), REFUSED);
    assert_eq!(register_in_burst(&mut bench, 66, "C"), REFUSED);
    assert_eq!(bench.register(66, "B", Unique), Reply::Positive);
    assert_eq!(bench.register(1, "D", Unique), Reply::Positive);
    assert_eq!(bench.register(1, "E", Unique), Reply::Positive);
    delete(&mut bench, "A");
    assert_eq!(bench.register(66, "C", Unique), Reply::Positive);
    assert_eq!(bench.register(66, "F", Unique), REFUSED);
}

#[test]
fn replicas_refused_at_the_limit_are_pulled_again_when_there_is_room() {
    let mut bench = guarded(Policy { max_records: Some(2), ..Policy::default() });
    bench.register(1, "OWN", Unique);
    let records = [unique("B", 2, 2), unique("C", 3, 3), unique("A", 4, 4)];
    bench.feed(A, A, &[unique("A", 1, 1)]);
    bench.feed(A, A, &records);
    assert_eq!((bench.names().len(), bench.members("A")), (2, vec![4]));
    // Neither a restart nor a partner may skip the refused versions.
    assert_eq!(bench.stored_maximum(A), 1);
    assert!(bench.server.core().owner_versions().any(|known| known == (Owner(A), VersionId(1))));
    assert_eq!(bench.register(1, "NEW", Unique), REFUSED);
    assert_eq!(bench.refresh(1, "OWN", Unique), Reply::Positive);
    delete(&mut bench, "OWN");
    bench.feed(A, A, &records);
    assert_eq!((bench.members("B"), bench.stored_maximum(A)), (vec![2], 2));
    bench.server.set_policy(Policy::default());
    bench.feed(A, A, &records);
    assert_eq!((bench.members("C"), bench.stored_maximum(A)), (vec![3], 4));
}

#[test]
fn a_read_only_peer_causes_neither_a_write_nor_a_pull() {
    for persistent in [false, true] {
        let mut bench = guarded(Policy { non_partners: PeerAccess::Read, ..Policy::default() });
        let (conn, writes) = (bench.associate(STRANGER, 5), bench.stored.len());
        assert!(!bench.request_map(conn).is_empty());
        let offer = [up_to(STRANGER, 7), up_to(OWN, 1 << 40)];
        bench.send_message(conn.stream, &notification(conn, persistent, true, &offer));
        bench.send_map(conn, offer.to_vec());
        bench.send_records(conn, vec![unique("X", 7, 66)]);
        assert_eq!(bench.closed.contains(&conn.stream), !persistent);
        assert_eq!((bench.stored.len(), bench.server.replication().pulls_waiting()), (writes, 0));
        assert!(bench.connects.is_empty());
    }
}

#[test]
fn every_kind_of_change_of_holder_is_reported_once() {
    let client = |n| ChangeSource::Client(host(n));
    let mut bench = guarded(Policy::default());
    bench.register(1, "A", Unique);
    bench.refresh(1, "A", Unique);
    bench.release(1, "A", false);
    bench.register(1, "A", Unique);
    assert_eq!(holder_changes(&mut bench), []);
    register_for(&mut bench, 66, 2, "A", Unique);
    bench.wait(SimDuration::from_mins(1));
    assert_eq!(holder_changes(&mut bench), [(Some(1), Some(2), client(66))]);
    bench.release(2, "A", false);
    bench.register(3, "A", Unique);
    assert_eq!(holder_changes(&mut bench), [(Some(2), Some(3), client(3))]);
    bench.operate(OperatorAction::ImportLmhosts { text: b"10.0.0.4 A\n".to_vec() });
    assert_eq!(holder_changes(&mut bench), [(Some(3), Some(4), ChangeSource::Administrator)]);
    bench.feed(A, B, &[unique("R", 1, 5)]);
    bench.feed(A, B, &[unique("R", 2, 6)]);
    assert_eq!(holder_changes(&mut bench), [(Some(5), Some(6), ChangeSource::Peer(A))]);
    bench.register(7, "CORP#1C", InternetGroup);
    bench.release(7, "CORP#1C", true);
    let membership = [(None, Some(7), client(7)), (Some(7), None, client(7))];
    assert_eq!(holder_changes(&mut bench), membership);
}

#[test]
fn a_name_that_becomes_static_only_is_purged_before_the_next_query() {
    let mut bench = guarded(Policy::default());
    bench.register(66, "PROXY", Unique);
    bench.server.set_policy(Policy { static_only: vec!["PROXY".into()], ..Policy::default() });
    assert_eq!(bench.query("PROXY"), None);
}
