//! No notification is lost, and none makes the server's queues grow without a bound.

use super::scripted_partners::*;
use super::*;
use crate::machines::wins::replication::{JOBS, OWNERS};
use crate::machines::wire::replication::{
    Notification, StopReason, VERSION_MINOR_NT4, VERSION_MINOR_W2K,
};

// rule: assoc/notified-on-own
#[test]
fn a_notification_on_the_servers_own_association_starts_a_pull() {
    for propagate in [false, true] {
        let mut bench = Bench::with_partners(w2k3(), vec![partner(A)]);
        bench.operate(OperatorAction::PullNow { partner: Some(A) });
        let conn = bench.take_connect(A, VERSION_MINOR_W2K);
        bench.pulled_on(conn, &[up_to(A, 0)], &[]);

        bench.send_message(conn.stream, &notification(conn, true, propagate, &[up_to(A, 3)]));
        let wanted = bench.receive_request(conn);
        assert_eq!((wanted.owner, wanted.version_min, wanted.version_max), (A, 1, 3));
    }
}

#[test]
fn a_partner_that_notifies_without_end_leaves_bounded_queues() {
    let mut bench = Bench::with_partners(w2k3(), vec![partner(A), partner(B)]);
    bench.server.set_policy(Policy::default());
    let conn = bench.associate(A, VERSION_MINOR_W2K);
    let mut notify = |numbers: std::ops::Range<u32>| {
        for number in numbers {
            let initiator = Ipv4Addr::from_bits(0x0B00_0000 + number);
            let owners = vec![up_to(initiator, 1)];
            let propagate = number % 3 != 0;
            let notification = Notification { propagate, persistent: true, owners, initiator };
            bench.send_message(conn.stream, &Message::notification(conn.handle, notification));
        }
        // The debug form shows all that replication keeps.
        format!("{:?}", bench.server.replication).len()
    };
    let full = notify(0..2 * JOBS.max as u32);
    assert!(notify(1000..20_000) <= full + full / 10);
}

#[test]
fn a_partner_that_announces_ever_new_owners_leaves_a_bounded_map() {
    let mut bench = Bench::with_partners(w2k3(), vec![partner(A)]);
    bench.server.set_policy(Policy::default());
    bench.operate(OperatorAction::PullNow { partner: Some(A) });
    let conn = bench.take_connect(A, VERSION_MINOR_W2K);
    bench.pulled_on(conn, &[], &[]);
    let mut announce = |owner, records: &[_]| {
        bench.send_message(conn.stream, &notification(conn, true, false, &[up_to(owner, 1)]));
        assert_eq!(bench.pulled_on(conn, &[], records).len(), 1);
    };
    for number in 0..2 * OWNERS.max as u32 {
        announce(Ipv4Addr::from_bits(0x0B00_0000 + number), &[]);
    }
    announce(B, &[unique("REAL#20", 1, 1)]);
    assert_eq!(bench.maximum(B), 1);
    assert_eq!(bench.server.core().owner_versions().count(), OWNERS.max + 1);
}

#[test]
fn notifications_for_a_slow_partner_wait_once_for_each_initiator() {
    let mut bench = Bench::with_partners(nt40(), vec![partner(A), partner(B)]);
    for version in 1..=50 {
        let initiator = [A, STRANGER][version as usize % 2];
        let owners = vec![up_to(initiator, version)];
        let conn = bench.associate(A, VERSION_MINOR_NT4);
        let notification = Notification { propagate: true, persistent: false, owners, initiator };
        bench.send_message(conn.stream, &Message::notification(conn.handle, notification));
        bench.pulled_on(conn, &[], &[unique(&format!("N{version}#20"), version, 1)]);
    }

    let mut initiators = Vec::new();
    while !bench.connects.is_empty() {
        let conn = bench.take_connect(B, VERSION_MINOR_NT4);
        initiators.push(bench.receive_notification(conn).initiator);
        bench.send_message(conn.stream, &Message::stop(conn.handle, StopReason::Normal));
    }
    assert_eq!(initiators, [STRANGER, A]);
}
