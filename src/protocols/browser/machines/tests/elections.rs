//! Tests of election results and of what triggers an election.

use super::bench::*;
use proptest::prelude::*;

// browser rule: election/order, election/95-beats-wfw, election/no-master
#[test]
fn the_best_system_wins_and_uptime_breaks_ties() {
    let kinds_and_gaps = prop::collection::vec((0..6usize, 0..2u64), 1..9);
    proptest!(|(hosts in kinds_and_gaps, seed: u64)| check_winner(hosts, seed));
}

fn check_winner(hosts: Vec<(usize, u64)>, seed: u64) {
    // Each kind of host, with its rank.
    let kinds = [
        (Wfw, Workstation, 0),
        (W95, Workstation, 1),
        (Nt351, Workstation, 2),
        (Xp, Workstation, 2),
        (Nt40, Server, 3),
        (W2k3, Server, 3),
    ];
    let mut bench = Bench::default();
    bench.seed = seed;
    for &(kind, gap) in &hosts {
        bench.add_with(kinds[kind].0, kinds[kind].1, |profile| {
            profile.search_wait = SimDuration::from_secs(5);
            // With the real delay of up to three seconds, an equal host can win before the
            // better one has responded.
            profile.potential_delay.high = SimDuration::from_secs(2);
        });
        bench.wait(gap);
    }
    let best = (0..hosts.len()).rev().max_by_key(|&n| kinds[hosts[n].0].2);
    assert_eq!(bench.wait(60).with_role(Master), Vec::from_iter(best));
}

// browser rule: election/criteria
#[test]
fn criteria_match_logs_and_captures() {
    let real: [(_, &[u32]); 5] = [
        ((Nt40, PrimaryController), &[0x2001_0FA8, 0, 0x2001_0FAE]),
        ((Nt40, BackupController), &[0x2001_0F23, 0, 0x2001_0F26]),
        ((Xp, Workstation), &[0x1001_0F20, 0, 0x1001_0F24]),
        ((W98, Workstation), &[0, 0x0104_1500, 0, 0x0104_1504]),
        ((Wfw, Workstation), &[0x0104_0B00, 0, 0x0104_0B04]),
    ];
    for (host, criteria) in real {
        let mut bench = Bench::of(&[host]);
        bench.input(0, BrowserInput::ForceElection).wait(20);
        assert_eq!(bench.criteria(0), criteria, "{host:?}");
    }
}

// browser rule: election/version
#[test]
fn the_version_counts_before_the_criteria() {
    for (version, criteria, masters) in [(0, u32::MAX, 1), (2, 0, 0)] {
        let rival = ElectionRequest { version, criteria: Criteria(criteria), ..Default::default() };
        let mut bench = Bench::of(&[(Nt40, Server)]);
        assert_eq!(bench.tell_browsers(RequestElection(rival)).with_role(Master).len(), masters);
    }
}

// browser rule: election/newcomer, election/preferred, role/loser, event/8015
#[test]
fn only_a_preferred_newcomer_takes_over() {
    let mut bench = Bench::of(&[(W95, Workstation), (Nt40, Server)]);
    assert_eq!(bench.with_role(Master), [0]);
    bench.add(Nt40, BackupController).wait(60);
    assert_eq!((bench.with_role(Master), bench.with_role(Potential)), (vec![2], vec![0, 1]));
    bench.add_with(Nt40, Server, |profile| profile.preferred_master = Some(true)).wait(60);
    assert_eq!((bench.with_role(Master), bench.with_role(Backup)), (vec![3], vec![2]));
    assert_eq!(bench.events(3), [8015]);
}

// browser rule: election/master-leaves, role/stopped, role/non-browser
#[test]
fn a_master_that_stops_has_a_successor() {
    for (input, list) in
        [(BrowserInput::ShutDown, "H1 H2"), (BrowserInput::Runs(false), "H0 H1 H2")]
    {
        let mut bench = Bench::of(&[(Nt40, Server), (Nt40, Workstation)]);
        bench.add_member(Nt40, Server).wait(10);
        assert_eq!(bench.input(0, input).wait(50).with_role(Master), [1]);
        assert_eq!(bench.list(1, ListKind::Servers), list);
    }
}

// browser rule: election/client, client/6118
#[test]
fn a_dead_master_goes_unnoticed_until_a_client_browses() {
    let mut bench = Bench::of(&[(Nt40, Server), (Nt40, Workstation)]);
    assert!(bench.kill(0).wait(7200).with_role(Master).is_empty());
    assert_eq!(bench.browse(1), Err(BrowseFailure::NoMaster));
    assert_eq!(bench.frames(1, FrameKind::GetBackupListRequest).len(), 3);
    assert_eq!(bench.with_role(Master), [1]);
}

#[test]
fn repeated_forced_elections_do_not_postpone_the_result() {
    let mut bench = Bench::default();
    bench.add(Nt40, Workstation);
    for _ in 0..20 {
        bench.tell_browsers(RequestElection(Default::default())).wait(1);
    }
    assert_eq!(bench.with_role(Master), [0]);
}

// browser rule: election/gives-up
#[test]
fn a_candidate_gives_up_against_one_that_never_stops() {
    let mut bench = Bench::of(&[(Nt40, Server)]);
    let frame = RequestElection(ElectionRequest { version: 1, ..Default::default() });
    let has_given_up = |_| bench.tell_browsers(frame).wait(1).with_role(Master).is_empty();
    assert_eq!((0..99).position(has_given_up), Some(30));
}

// browser rule: election/backup, role/no-roll-call, role/bdc-stays
#[test]
fn a_backup_replaces_a_dead_master_and_keeps_its_list() {
    let mut bench = Bench::of(&[(Nt40, PrimaryController), (Nt40, BackupController)]);
    bench.sent.clear();
    assert_eq!(bench.kill(0).wait(720).with_role(Master), [1]);
    assert!(bench.has_called(1, ElectionCause::FetchFailed));
    assert_eq!(bench.frames(1, FrameKind::AnnouncementRequest), []);
    assert_eq!(bench.list(1, ListKind::Servers), "H0 H1");
    assert!(!bench.hosts[1].1.as_ref().unwrap().is_domain_master());
}

// browser rule: backup/inherited
#[test]
fn a_new_master_names_the_backups_that_it_knows() {
    let mut bench = Bench::of(&[(Nt40, PrimaryController)]);
    for _ in 0..3 {
        bench.add(Nt40, BackupController).wait(60);
    }
    bench.wait(3600).input(0, BrowserInput::Runs(false)).wait(30);
    let [master] = bench.with_role(Master)[..] else { panic!("{:?}", bench.with_role(Master)) };

    bench.sent.clear();
    bench.inject(name("LAB", 0x1D), GetBackupListRequest { count: 4, token: 7 });
    let responses = bench.frames(master, FrameKind::GetBackupListResponse);
    let [GetBackupListResponse { names, .. }] = responses[..] else { panic!("{responses:?}") };
    assert_eq!(names.iter().count(), 3);
}

// browser rule: election/two-masters, election/yields-to-controller, election/pdc-stays, event/8003
#[test]
fn a_master_reacts_to_a_rival_according_to_their_domain_roles() {
    let cases = [
        (Server, ServerType::NT, false, true),
        (Server, ServerType::BDC, false, false),
        (PrimaryController, ServerType::BDC, true, true),
    ];
    for (role, rival, stays, elects) in cases {
        let mut bench = Bench::of(&[(Nt40, role)]);
        let server_type = rival | ServerType::MASTER_BROWSER;
        let body = ServerAnnouncement { server_type, ..server("RIVAL", 60) };
        bench.tell_browsers(LocalMasterAnnouncement(body));
        assert_eq!(bench.with_role(Master) == [0], stays);
        assert_eq!(bench.has_called(0, ElectionCause::TwoMasters), elects);
        assert_eq!(bench.events(0).last(), Some(&8003));
    }
}

// browser rule: election/refused, event/8009
#[test]
fn a_deaf_host_wins_and_is_refused_every_310_seconds() {
    let mut bench = Bench::of(&[(Xp, Workstation)]);
    bench.deaf = Some(1);
    bench.add(Xp, Workstation).wait(40 * 310);
    assert_eq!(bench.with_role(Master), [0]);
    assert_eq!(bench.frames(1, FrameKind::RequestElection).len(), 40 * 4);
    assert_eq!(bench.events(1), [8009, 8009, 8009, 8009, 8009, 8019]);
}

// browser rule: election/promotion
#[test]
fn the_mastership_goes_with_the_primary_controller() {
    let mut bench = Bench::of(&[(Nt40, PrimaryController), (Nt40, BackupController)]);
    bench.input(0, BrowserInput::PrimaryController(false));
    bench.input(1, BrowserInput::PrimaryController(true)).wait(20);
    assert_eq!((bench.with_role(Master), bench.with_role(Backup)), (vec![1], vec![0]));
}

// browser rule: role/reset
#[test]
fn a_reset_ends_a_mastership_unless_it_is_refused() {
    for (bits, refuses, stays) in [
        (RESET_STOP_MASTER, false, false),
        (RESET_CLEAR_ALL, false, false),
        (RESET_STOP, false, true),
        (3, true, true),
    ] {
        let mut bench = Bench::default();
        bench.add_with(W2k, Server, |profile| profile.refuse_reset = refuses);
        bench.add(W2k, Workstation).wait(60);
        bench.input(1, BrowserInput::Reset(Some(name("H0", 0)), bits));
        assert_eq!(bench.with_role(Master) == [0], stays);
    }
}

// browser rule: event/8004, event/8006
#[test]
fn invalid_frames_are_logged() {
    let mut bench = Bench::of(&[(Nt40, Server)]);
    bench.tell_browsers(BecomeBackup { name: b"H0" });
    bench.inject_bytes(name("LAB", 0x1E), &[8, 1]);
    assert_eq!((bench.events(0), bench.with_role(Master)), (vec![8004, 8006], vec![0]));
}

#[test]
fn a_backup_replaces_a_master_that_has_moved_to_another_subnet() {
    let mut bench = Bench::of(&[(Nt40, BackupController); 2]);
    bench.hosts[0].0 = 1;
    assert_eq!(bench.wait(3000).with_role(Master), [0, 1]);
}

#[test]
fn a_client_that_only_the_domain_master_answers_forces_an_election_too() {
    for version in [Nt40, W2k] {
        let mut bench = Bench::of(&[(Nt40, PrimaryController)]);
        bench.subnet = 1;
        bench.add(Nt40, Server).add(version, Workstation).wait(60);
        assert!(bench.browse(2).is_ok() && !bench.has_called(2, ElectionCause::ClientUnanswered));
        assert!(bench.kill(1).browse(2).is_ok());
        assert_eq!(bench.with_role(Master), [0, 2]);
    }
}
