//! Tests of responses that are long or slow, and of the reasons for which a pull fails.

use super::scripted_partners::*;
use super::*;
use crate::machines::wins::replication::{FailedPulls, PullError, SPLITS_MAX};
use crate::machines::wire::replication::{
    OwnerRecord, PACKET_LEN_MAX, ReplicaRecord, ReplicationBody, StopReason, VERSION_MINOR_NT4,
    VERSION_MINOR_W2K,
};

const SECOND: SimDuration = SimDuration::from_secs(1);

fn samba() -> WinsProfile {
    profile(WinsVersion::SambaAd, 0)
}

fn records(versions: std::ops::RangeInclusive<u64>) -> Vec<ReplicaRecord> {
    versions.map(|version| unique(&format!("N{version}#20"), version, 1)).collect()
}

/// Returns a server with the limits of a real one.
fn real(profile: WinsProfile) -> Bench {
    let mut bench = simulated(profile);
    bench.server.set_policy(Policy::default());
    bench
}

fn simulated(profile: WinsProfile) -> Bench {
    Bench::with_partners(profile, vec![unscheduled_partner(A), unscheduled_partner(B)])
}

impl Bench {
    /// Starts a pull from `A`, which announces the version `top`. Returns once the server has asked
    /// for the records.
    fn await_records(&mut self, top: u64) -> Conn {
        self.operate(OperatorAction::PullNow { partner: Some(A) });
        let conn = self.take_connect(A, VERSION_MINOR_NT4);
        assert_eq!(self.receive(conn), ReplicationBody::MapRequest);
        self.send_map(conn, vec![up_to(A, top)]);
        assert_eq!(self.receive_request(conn).version_max, top);
        conn
    }

    /// Sends 100 records in pieces of 100 bytes, one every 10 s, and returns after `pieces` of them.
    fn trickle(&mut self, conn: Conn, pieces: usize) {
        let response = Message::records_response(conn.handle, records(1..=100));
        for bytes in encoded(|buf| response.encode(buf)).chunks(100).take(pieces) {
            self.wait(SECOND * 10);
            self.give(WinsInput::StreamData { stream: conn.stream, bytes });
        }
    }

    fn pull_errors(&self) -> Vec<PullError> {
        let errors = self.seen.iter().filter_map(|seen| match seen {
            Observation::PullFailed { error, .. } => Some(*error),
            _ => None,
        });
        errors.collect()
    }
}

#[test]
fn a_response_holds_the_whole_range() {
    let mut bench = real(w2k3());
    bench.feed(A, A, &records(1..=30_500));
    let conn = bench.associate(B, VERSION_MINOR_W2K);
    assert_eq!(bench.request_records(conn, OwnerRecord::new(A, 1, 30_500)).len(), 30_500);
}

#[test]
#[ignore = "stores 350,000 records"]
fn a_real_server_refuses_a_range_that_does_not_fit_and_a_simulated_one_sends_it() {
    let all = records(1..=350_000);
    let mut bench = simulated(w2k3());
    bench.feed(A, A, &all);
    let conn = bench.associate(B, VERSION_MINOR_W2K);
    assert_eq!(bench.request_records(conn, OwnerRecord::new(A, 1, 350_000)).len(), 350_000);

    bench.server.set_policy(Policy::default());
    assert_eq!(bench.request_records(conn, OwnerRecord::new(A, 1, 349_000)).len(), 349_000);
    let whole = Message::records_request(conn.handle, OwnerRecord::new(A, 1, 350_000));
    bench.send_message(conn.stream, &whole);
    assert_eq!(bench.receive(conn), ReplicationBody::Stop(StopReason::Error));
    assert!(bench.seen.contains(&Observation::ResponseTooLong { peer: B, owner: Owner(A) }));
}

#[test]
fn a_real_server_pulls_a_range_in_halves_if_the_whole_is_refused_or_too_long() {
    let too_long = (PACKET_LEN_MAX + 1).to_be_bytes().to_vec();
    for is_refused in [true, false] {
        let mut bench = real(w2k3());
        let conn = bench.await_records(400_000);
        if is_refused {
            bench.send_message(conn.stream, &Message::stop(conn.handle, StopReason::Error));
        } else {
            bench.give(WinsInput::StreamData { stream: conn.stream, bytes: &too_long });
        }
        let asked = bench.pulled(A, &[], &records(199_999..=200_002));
        let ranges =
            Vec::from_iter(asked.iter().map(|range| range.version_min..=range.version_max));
        assert_eq!(ranges, [1..=200_000, 200_001..=400_000]);
        assert_eq!((bench.names().len(), bench.maximum(A)), (4, 400_000));
        assert_eq!(bench.pull_errors(), []);
    }
}

#[test]
fn a_partner_whose_responses_never_fit_is_given_up_and_no_version_is_skipped() {
    let mut bench = real(w2k3());
    let mut conn = bench.await_records(1 << 60);
    let mut connections = 0;
    loop {
        bench.give(WinsInput::StreamData { stream: conn.stream, bytes: &[0xFF; 4] });
        if bench.connects.is_empty() {
            break;
        }
        conn = bench.take_connect(A, VERSION_MINOR_NT4);
        connections += 1;
    }
    assert!(connections <= SPLITS_MAX);
    assert_eq!(bench.pull_errors(), [PullError::TooLong { bytes: u32::MAX }]);
    assert_eq!(bench.maximum(A), 0);
}

#[test]
fn the_next_pull_continues_after_the_announced_version() {
    let mut bench = simulated(samba());
    let conn = bench.await_records(30_505);
    bench.send_records(conn, records(1..=30_000));
    assert_eq!(bench.receive(conn), ReplicationBody::Stop(StopReason::Normal));
    bench.operate(OperatorAction::PullNow { partner: Some(A) });
    assert_eq!(bench.pulled(A, &[up_to(A, 30_506)], &[]), [OwnerRecord::new(A, 30_506, 30_506)]);
}

// rule: assoc/timeout
#[test]
fn a_response_that_keeps_arriving_is_awaited_except_by_a_simulated_samba() {
    for mut bench in [simulated(nt40()), real(w2k3()), real(samba())] {
        let conn = bench.await_records(100);
        bench.trickle(conn, usize::MAX);
        assert_eq!((bench.names().len(), bench.pull_errors()), (100, vec![]));
    }
    let mut bench = simulated(samba());
    let conn = bench.await_records(100);
    bench.trickle(conn, 6);
    assert_eq!(bench.pull_errors(), [PullError::Unfinished { received: 500, length: 4824 }]);
}

#[test]
fn a_response_that_stops_is_given_up_after_a_minute_of_silence() {
    let mut bench = real(w2k3());
    let conn = bench.await_records(100);
    bench.trickle(conn, 20);
    bench.wait(SECOND * 59);
    assert_eq!(bench.pull_errors(), []);
    bench.wait(SECOND);
    assert_eq!(bench.pull_errors(), [PullError::Silent { received: 2000, seconds: 60 }]);
}

#[test]
fn other_messages_do_not_keep_a_pull_waiting() {
    let mut bench = real(w2k3());
    let conn = bench.await_records(100);
    for _ in 0..3 {
        bench.wait(SECOND * 50);
        bench.send_message(conn.stream, &Message::map_request(conn.handle + 1));
    }
    assert_eq!(bench.pull_errors(), [PullError::Unanswered]);
}

#[test]
fn a_notifier_waits_until_its_response_has_had_time_to_cross_a_slow_line() {
    let mut bench = Bench::with_partners(nt40(), vec![unscheduled_partner(A)]);
    bench.feed(A, B, &records(1..=5000));
    bench.operate(OperatorAction::PushNow { partner: Some(A), propagate: false });
    let conn = bench.take_connect(A, VERSION_MINOR_NT4);
    bench.receive_notification(conn);
    bench.request_records(conn, OwnerRecord::new(B, 1, 5000));
    // The 240 KB take 13 minutes at 2,400 bit/s.
    bench.wait(SimDuration::from_mins(20));
    assert!(!bench.closed.contains(&conn.stream));
    bench.wait(SimDuration::from_mins(30));
    assert!(bench.closed.contains(&conn.stream));
}

#[test]
fn a_failed_pull_has_its_reason_and_a_success_ends_the_series() {
    let mut bench = simulated(nt40());
    let pull = |bench: &mut Bench| bench.operate(OperatorAction::PullNow { partner: Some(A) });
    for reason in [StreamEnd::TimedOut, StreamEnd::Refused] {
        pull(&mut bench);
        let (_, stream, _) = bench.connects.remove(0);
        bench.give(WinsInput::StreamClosed { stream, reason });
    }
    pull(&mut bench);
    let conn = bench.take_connect(A, VERSION_MINOR_NT4);
    bench.send_message(conn.stream, &Message::stop(conn.handle, StopReason::Error));
    // A pull that follows a notification fails like any other.
    let conn = bench.associate(A, VERSION_MINOR_NT4);
    bench.send_message(conn.stream, &notification(conn, false, false, &[up_to(A, 100)]));
    bench.trickle(conn, 3);
    bench.give(WinsInput::StreamClosed { stream: conn.stream, reason: StreamEnd::ByPeer });
    let (rejected, closed) =
        (PullError::Rejected { is_admitted: false }, PullError::Closed { received: 300 });
    assert_eq!(
        bench.pull_errors(),
        [PullError::NoConnection, PullError::Refused, rejected, closed]
    );

    let failed = |bench: &Bench| bench.server.replication().partner_statuses().next()?.failed_pulls;
    assert_eq!(failed(&bench), Some(FailedPulls { count: 4, error: closed }));
    bench.streamed.clear();
    bench.feed(A, A, &records(1..=1));
    assert_eq!(failed(&bench), None);
}

#[test]
fn samba_fails_at_a_connection_that_its_partner_has_lost_since_the_last_pull() {
    let mut bench = simulated(WinsProfile { persistent_associations: true, ..samba() });
    bench.feed(A, A, &records(1..=1));
    bench.operate(OperatorAction::PullNow { partner: Some(A) });
    let stream = bench.opened[0].stream;
    bench.give(WinsInput::StreamClosed { stream, reason: StreamEnd::ByPeer });
    assert_eq!(bench.pull_errors(), [PullError::Stale]);
}

#[test]
fn only_a_real_server_limits_its_associations() {
    for (mut bench, expected) in [(simulated(w2k3()), 300), (real(w2k3()), 256)] {
        (0..300).for_each(|_| _ = bench.connect_from(A));
        assert_eq!(bench.server.replication().associations(), expected);
        let is_reported =
            bench.seen.iter().any(|seen| matches!(seen, Observation::LimitReached(_)));
        assert_eq!(is_reported, expected < 300);
    }
}
