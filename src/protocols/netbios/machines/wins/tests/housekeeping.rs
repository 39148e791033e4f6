//! Tests of a running service's housekeeping: counters, backups, pausing and owner cleanup.

use super::*;
use crate::machines::wins::replication::Replication;

fn backed_up(every: SimDuration, at_stop: bool) -> WinsProfile {
    WinsProfile { backup: Some(BackupSettings { every, at_stop }), ..nt40() }
}

/// Returns the hour and reason of each backup requested so far.
fn backups(bench: &Bench) -> Vec<(u64, BackupReason)> {
    bench.backups.iter().map(|(at, reason)| (at.0 / HOUR.0, *reason)).collect()
}

// rule: counter/registrations, counter/refreshes, counter/conflicts, counter/queries
// rule: counter/releases, counter/initialisation-time
#[test]
fn requests_are_counted_by_kind_and_outcome() {
    let mut bench = Bench::new(nt40());
    bench.register(1, "A", Unique);
    bench.register(1, "M", Multihomed);
    bench.register(1, "G", Group);
    bench.register(1, "D#1C", InternetGroup);
    bench.refresh(1, "A", Unique);
    bench.refresh(1, "G", Group);
    bench.register(2, "A", Unique); // challenged
    bench.register(2, "G", Unique); // refused
    bench.register(2, "A", Group); // challenged
    bench.query("A");
    bench.query("B");
    bench.query("C");
    bench.release(1, "M", false);
    bench.seed("S", (Group, Active, Static), OWN, &[host(1)]);
    bench.release(1, "S", true);
    let counters = *bench.server.counters();
    assert_eq!(counters.registrations, KindCounts { unique: 2, group: 2 });
    assert_eq!(counters.refreshes, KindCounts { unique: 1, group: 1 });
    assert_eq!(counters.conflicts, KindCounts { unique: 2, group: 1 });
    assert_eq!(counters.queries, OutcomeCounts { ok: 1, failed: 2 });
    assert_eq!(counters.releases, OutcomeCounts { ok: 1, failed: 1 });
    assert_eq!(counters.last.initialisation, Some(WallTime(1_000_000_000_000_000)));
    // A restart resets the counters.
    bench.give(WinsInput::Stop);
    bench.wait(HOUR);
    bench.give(WinsInput::Start);
    let last = LastTimes { initialisation: Some(bench.now.wall), ..LastTimes::default() };
    assert_eq!(*bench.server.counters(), Counters { last, ..Counters::default() });
}

// rule: counter/scavenging-times
#[test]
fn the_last_scavenging_of_each_kind_is_dated() {
    let mut bench = Bench::new(nt40());
    let last = |bench: &Bench| bench.server.counters().last;
    assert_eq!(last(&bench).scavenging_periodic, None);
    bench.wait(HOUR * 72);
    let periodic = Some(bench.now.wall);
    assert_eq!(last(&bench).scavenging_periodic, periodic);
    assert_eq!((last(&bench).scavenging_admin, last(&bench).scavenging_verify), (None, None));
    bench.seed("R", (Unique, Active, Dynamic), OTHER, &[host(1)]);
    bench.wait(HOUR * 20);
    let manual = Some(bench.now.wall);
    bench.operate(OperatorAction::VerifyNow);
    assert_eq!(last(&bench).scavenging_verify, manual);
    assert_eq!(last(&bench).scavenging_tombstones, periodic, "a verification touches none");
    bench.operate(OperatorAction::Scavenge { force: false });
    assert_eq!(last(&bench).scavenging_tombstones, manual);
    assert_eq!(last(&bench).scavenging_periodic, periodic);
    assert_eq!(last(&bench).scavenging_admin, manual);
}

// rule: backup/period
#[test]
fn a_backup_comes_a_day_after_the_end_of_the_last_one() {
    let mut bench = Bench::new(backed_up(BackupSettings::default().every, false));
    bench.wait(HOUR * 23);
    assert_eq!(backups(&bench), []);
    bench.wait(HOUR);
    assert_eq!(backups(&bench), [(24, BackupReason::Periodic)]);
    // The backup takes 90 minutes. The next one is delayed by as much, and none starts in the
    // meantime.
    bench.wait(HOUR + HOUR / 2);
    bench.operate(OperatorAction::Backup);
    bench.give(WinsInput::BackupDone { ok: true });
    bench.wait(HOUR * 24);
    bench.give(WinsInput::BackupDone { ok: true });
    assert_eq!(bench.backups.len(), 2);
    assert_eq!(bench.backups[1].0, SimTime::ZERO + HOUR * 49 + HOUR / 2);
    assert!(!bench.saw(WinsEvent::BackupFailed));
}

// rule: backup/needs, backup/refused
#[test]
fn a_backup_needs_a_path_and_logging() {
    let mut bench = Bench::new(nt40());
    bench.operate(OperatorAction::Backup);
    assert!(bench.saw(WinsEvent::BackupFailed) && bench.backups.is_empty());
    let mut bench = Bench::new(WinsProfile { logging: false, ..backed_up(HOUR * 24, true) });
    bench.wait(HOUR * 24);
    assert!(bench.saw(WinsEvent::BackupFailed) && bench.backups.is_empty());
    assert_eq!(WinsEvent::BackupFailed.number(WinsVersion::Nt35), Some(4281));
    assert_eq!(WinsEvent::BackupFailed.number(WinsVersion::Nt40), Some(4288));
    // With both settings the backup is made. A failed backup is retried a day later.
    let mut bench = Bench::new(backed_up(HOUR * 24, false));
    bench.operate(OperatorAction::Backup);
    assert_eq!(backups(&bench), [(0, BackupReason::Operator)]);
    bench.give(WinsInput::BackupDone { ok: false });
    assert!(bench.saw(WinsEvent::BackupFailed));
    bench.wait(HOUR * 24);
    assert_eq!(bench.backups.len(), 2);
}

// rule: backup/at-stop
#[test]
fn a_backup_at_stop_is_for_the_service_and_not_for_the_system() {
    for (input, at_stop, expected) in
        [(WinsInput::Stop, true, 1), (WinsInput::Stop, false, 0), (WinsInput::ShutDown, true, 0)]
    {
        let mut bench = Bench::new(backed_up(HOUR * 24, at_stop));
        bench.give(input);
        assert_eq!(bench.backups.len(), expected);
        assert!(bench.backups.iter().all(|(_, reason)| *reason == BackupReason::AtStop));
        assert!(!bench.server.is_running());
    }
}

// rule: version/owner-cleaning
#[test]
fn owners_without_records_are_forgotten_at_the_verification_interval() {
    let mut bench = Bench::new(nt40());
    let gone = Owner(Ipv4Addr::new(10, 9, 9, 8));
    bench.server.core.note_maximum(gone, VersionId(5), &mut bench.out);
    bench.seed("R", (Unique, Active, Dynamic), OTHER, &[host(1)]);
    bench.wait(HOUR * 575);
    assert_eq!(bench.names().maximum(gone), VersionId(5));
    bench.wait(HOUR);
    assert!(bench.saw(WinsEvent::OwnerRemoved));
    assert!(bench.stored.contains(&StoreOp::ForgetOwner { owner: gone }));
    let owners: Vec<Owner> = bench.server.core().owner_versions().map(|(owner, _)| owner).collect();
    assert_eq!(owners, [Owner(OWN), Owner(OTHER)]);
}

// rule: query/domain-masters
#[test]
fn the_list_of_domain_masters_is_up_to_three_minutes_old() {
    let mut bench = Bench::new(nt40());
    bench.register(1, "NORTH#1B", Unique);
    bench.register(9, "PC", Unique);
    let list =
        |bench: &mut Bench| bench.server.domain_masters(&Default::default(), bench.now).to_vec();
    assert_eq!(list(&mut bench), [(name("NORTH#1B"), host(1))]);
    bench.register(2, "SOUTH#1B", Unique);
    bench.release(1, "NORTH#1B", false);
    bench.wait(SimDuration::from_secs(179));
    assert_eq!(list(&mut bench), [(name("NORTH#1B"), host(1))]);
    bench.wait(SimDuration::from_secs(1));
    assert_eq!(list(&mut bench), [(name("SOUTH#1B"), host(2))]);
    let all = NetbiosName::ALL_DOMAIN_MASTERS.to_string();
    assert_eq!(bench.query(&all), Some((false, vec![host(2)])));
}

fn with_partner(profile: WinsProfile, interval: SimDuration) -> Bench {
    let mut bench = Bench::stopped(profile);
    bench.server.replication = Replication::new(vec![Partner::both_ways(OTHER, interval)]);
    bench
}

// rule: start/pause, start/no-pause, start/admin-while-paused
#[test]
fn a_paused_server_answers_nothing_before_its_first_replication() {
    let paused = WinsProfile { pause_until_replicated: true, ..nt40() };
    let mut bench = with_partner(paused, HOUR);
    bench.server.load(LoadedStore::default());
    bench.give(WinsInput::Start);
    bench.seed("A", (Unique, Active, Dynamic), OWN, &[host(1)]);
    assert_eq!(bench.register(1, "B", Unique), Reply::Silence);
    assert_eq!(bench.release(1, "A", false), Reply::Silence);
    let bytes = query_packet(&name("A"), &ScopeId::none());
    assert_eq!(bench.request(host(3), &bytes), Reply::Silence);
    // Administrator commands still work while the server is paused.
    let mapping = StaticMapping::new(name("S"), StaticType::Unique, vec![host(4)]);
    bench.operate(OperatorAction::AddStatic(mapping));
    assert!(bench.get("S").is_some());
    // Without the switch, the server answers from the old database immediately.
    let mut bench = with_partner(nt40(), HOUR);
    bench.give(WinsInput::Start);
    assert_eq!(bench.register(1, "B", Unique), Reply::Positive);
    assert_eq!(bench.query("B"), Some((false, vec![host(1)])));
}

// rule: timer/adjusted
#[test]
fn intervals_are_fitted_to_the_longest_pull_and_this_is_logged() {
    let mut bench = with_partner(nt40(), HOUR * 24);
    bench.give(WinsInput::Start);
    assert_eq!(bench.server.core().profile, nt40(), "nothing to be fitted");
    assert!(!bench.saw(WinsEvent::ExtinctionIntervalAdjusted));
    let mut bench = with_partner(nt40(), HOUR * 200);
    bench.give(WinsInput::Start);
    let profile = &bench.server.core().profile;
    assert_eq!((profile.extinction_interval, profile.extinction_timeout), (HOUR * 200, HOUR * 200));
    assert!(bench.saw(WinsEvent::ExtinctionIntervalAdjusted));
    assert!(bench.saw(WinsEvent::ExtinctionTimeoutAdjusted));
}

// rule: start/wrong-owner
#[test]
fn an_unreachable_address_is_logged_at_start() {
    let config =
        WinsConfig { address: Ipv4Addr::UNSPECIFIED, profile: nt40(), partners: Vec::new() };
    let mut bench = Bench::stopped(nt40());
    bench.server = WinsServer::new(config, RngFactory::new(1).stream("host/wins/wins"));
    bench.give(WinsInput::Start);
    assert!(bench.saw(WinsEvent::WrongOwnAddress));
    assert!(!Bench::new(nt40()).saw(WinsEvent::WrongOwnAddress));
}

// rule: start/stop
#[test]
fn a_stop_is_logged_under_its_number() {
    let mut bench = Bench::new(nt40());
    bench.give(WinsInput::Stop);
    assert!(bench.saw(WinsEvent::ShuttingDown));
    assert_eq!(WinsEvent::ShuttingDown.number(WinsVersion::Nt35), Some(4145));
    assert_eq!(WinsEvent::ShuttingDown.number(WinsVersion::Nt40), Some(4165));
}

/// Delivers a request to the server as if `queued` other requests were waiting ahead of it, and
/// returns the reply.
fn overflow(bench: &mut Bench, from: u8, bytes: &[u8]) -> Reply {
    let before = bench.sent.len();
    let source = SocketAddrV4::new(host(from), PORT);
    bench.give(WinsInput::Overflow { from: source, bytes, ttl: Some(300) });
    bench.reply_since(before, host(from))
}

// rule: burst/queries-unaffected, burst/no-conflict-check, burst/client-returns
#[test]
fn an_early_answer_stores_nothing_and_sends_no_challenge() {
    let mut bench = Bench::new(nt40());
    bench.register(1, "A", Unique);
    let duplicate = bench.claim(2, &name("A"), Unique, false);
    assert_eq!(overflow(&mut bench, 2, &duplicate), Reply::Positive, "a duplicate succeeds");
    assert_eq!(bench.query("A"), Some((false, vec![host(1)])));
    let fresh = bench.claim(3, &name("B"), Unique, false);
    assert_eq!(overflow(&mut bench, 3, &fresh), Reply::Positive);
    assert_eq!(bench.query("B"), None, "not stored yet");
    assert_eq!(bench.server.counters().burst_answers, 2);
    // When the clients retry, the new name is stored and the duplicate is detected.
    bench.wait(SimDuration::from_secs(300));
    assert_eq!(bench.refresh(3, "B", Unique), Reply::Positive);
    assert_eq!(bench.query("B"), Some((false, vec![host(3)])));
    assert_eq!(bench.refresh(2, "A", Unique), Reply::Wack);
}

// rule: burst/stored-later
#[test]
fn an_acknowledged_request_is_processed_without_another_response() {
    let mut bench = Bench::new(nt40());
    bench.register(1, "A", Unique);
    let from = SocketAddrV4::new(host(2), PORT);
    let before = bench.sent.len();
    for text in ["A", "B"] {
        let bytes = bench.claim(2, &name(text), Unique, false);
        bench.give(WinsInput::Acknowledged { from, bytes: &bytes });
    }
    assert_eq!(bench.get("B").unwrap().members[0].address, host(2));
    // The holder of A is challenged, and stays silent.
    assert_eq!(bench.get("A").unwrap().members[0].address, host(1));
    bench.wait(SimDuration::from_secs(10));
    assert_eq!(bench.get("A").unwrap().members[0].address, host(2));
    assert!(bench.sent[before..].iter().all(|sent| sent.to != from), "no response and no WACK");
}

// rule: burst/releases
#[test]
fn releases_and_queries_are_never_answered_early() {
    let mut bench = Bench::new(nt40());
    bench.register(1, "A", Unique);
    let (name, scope) = (name("A"), ScopeId::none());
    assert_eq!(overflow(&mut bench, 1, &query_packet(&name, &scope)), Reply::Positive);
    let bytes = encoded(|buf| compose::release(&claim(1, &name, &scope), buf));
    assert_eq!(overflow(&mut bench, 1, &bytes), Reply::Positive);
    assert_eq!(bench.get("A").unwrap().state, Released);
}

// rule: counter/replication-times, partner/pull-interval
#[test]
fn the_last_replication_of_each_kind_is_dated() {
    let mut bench = with_partner(nt40(), HOUR);
    bench.give(WinsInput::Start);
    let last = |bench: &Bench| bench.server.counters().last;
    let times = |bench: &Bench| (last(bench).replication_periodic, last(bench).replication_admin);
    assert_eq!(times(&bench), (None, None));
    bench.wait(HOUR);
    let periodic = Some(bench.now.wall);
    assert_eq!(times(&bench), (periodic, None));
    bench.wait(HOUR / 2);
    bench.operate(OperatorAction::PullNow { partner: None });
    let admin = Some(bench.now.wall);
    assert_eq!(times(&bench), (periodic, admin));
    assert_eq!(last(&bench).replication_network, None);
}

/// Creates a server that runs a daily consistency check and holds one replica of each owner.
fn checked(profile: WinsProfile, owners: &[Ipv4Addr]) -> Bench {
    let mut bench = Bench::new(WinsProfile { consistency_check: Some(HOUR * 24), ..profile });
    for (n, &owner) in (1..).zip(owners) {
        bench.seed(&format!("R{n}"), (Unique, Active, Dynamic), owner, &[host(n)]);
    }
    bench
}

/// Refuses the connection that the server opened last.
fn refuse(bench: &mut Bench) {
    let &(_, stream, _) = bench.connects.last().expect("a connection is being opened");
    bench.give(WinsInput::StreamClosed { stream, reason: StreamEnd::Refused });
}

// rule: check/interval, check/start-time, check/off, check/use-partners, timer/check/defaults
// rule: replica/dead-owner, verify/owner-direct
#[test]
fn the_consistency_check_comes_at_two_o_clock_each_day_and_asks_the_owner() {
    // The clock of the bench starts at 13:46:40.
    let until_two = SimDuration::from_secs(44_000);
    let mut bench = checked(nt40(), &[OTHER]);
    bench.wait(until_two - SimDuration::from_secs(1));
    assert_eq!(bench.connects.len(), 0);
    bench.wait(SimDuration::from_secs(1));
    assert_eq!(bench.connects[0].2, OTHER, "no partner, and asked all the same");
    refuse(&mut bench);
    assert!(bench.saw(WinsEvent::NotVerified) && bench.saw(WinsEvent::ConsistencyChecked));
    assert_eq!(bench.query("R1"), Some((false, vec![host(1)])), "not deleted");
    bench.wait(HOUR * 24);
    let times: Vec<u64> = bench.connects.iter().map(|(at, _, _)| at.0 / 1_000_000_000).collect();
    assert_eq!(times, [44_000, 44_000 + 86_400]);
    // The check is disabled by default.
    let mut bench = Bench::new(nt40());
    assert_eq!(bench.server.core().profile.consistency_check_at, HOUR * 2);
    bench.seed("R", (Unique, Active, Dynamic), OTHER, &[host(1)]);
    bench.wait(HOUR * 71);
    assert_eq!(bench.connects.len(), 0);
}

// rule: check/owner-by-owner
#[test]
fn owners_are_checked_one_after_another() {
    let third = Ipv4Addr::new(10, 9, 9, 3);
    let mut bench = checked(nt40(), &[OTHER, third]);
    bench.wait(SimDuration::from_secs(44_000));
    let asked = |bench: &Bench| bench.connects.iter().map(|c| c.2).collect::<Vec<_>>();
    assert_eq!(asked(&bench), [OTHER]);
    refuse(&mut bench);
    assert_eq!(asked(&bench), [OTHER, third]);
    assert!(!bench.saw(WinsEvent::ConsistencyChecked));
    refuse(&mut bench);
    assert!(bench.saw(WinsEvent::ConsistencyChecked));
}

// rule: check/drift
#[test]
fn before_sp4_the_next_check_counts_from_the_end_of_the_last() {
    for (pack, drift) in [(3, 50), (4, 0)] {
        let mut bench = checked(WinsProfile::new(WinsVersion::Nt40, pack), &[OTHER]);
        bench.wait(SimDuration::from_secs(44_000 + 50));
        refuse(&mut bench);
        bench.wait(HOUR * 25);
        let second = bench.connects[1].0.0 / 1_000_000_000;
        assert_eq!(second, 44_000 + drift + 86_400, "SP{pack}");
    }
}

#[test]
fn the_list_of_domain_masters_is_of_one_scope_and_reports_truncation() {
    let mut bench = Bench::new(nt40());
    let sales = ScopeId::new(b"SALES").expect("a scope");
    bench.register(100, "NORTH#1B", Unique);
    for n in 1..=90 {
        let name = name(&format!("D{n}#1B"));
        let bytes = encoded(|buf| compose::registration(&claim(n, &name, &sales), buf));
        bench.request(host(n), &bytes);
    }
    for (scope, count, is_cut) in [(ScopeId::none(), 1, false), (sales, 81, true)] {
        bench.request(host(200), &query_packet(&NetbiosName::ALL_DOMAIN_MASTERS, &scope));
        let bytes = &bench.sent.last().expect("an answer").bytes;
        let record = NamePacket::decode(bytes).expect("a packet").answer.expect("a record");
        assert_eq!((record.entries().len(), bytes[2] & 2 != 0), (count, is_cut));
        assert!(bytes.len() <= 576 - 28);
    }
    assert_eq!(bench.limits_reached(), [82]);
}
