//! Tests of nmbd's measured responses to single frames.

use super::bench::*;

fn two_idle_hosts() -> Bench {
    let mut bench = Bench::of(&[(Samba, Server); 2]);
    bench.wait(3600).sent.clear();
    bench
}

// browser rule: samba/twice, samba/no-backups
#[test]
fn a_broadcast_is_answered_at_once_and_twice() {
    let mut bench = two_idle_hosts();
    bench.inject(name("LAB", 0x1D), GetBackupListRequest { count: 4, token: 7 });
    bench.tell_browsers(AnnouncementRequest { unused: 0, name: b"X", nul_first: false });
    bench.tell_browsers(BecomeBackup { name: b"H1" });
    let mut buffer = Vec::new();
    let names = BackupNames::new([&b"H0"[..]], &mut buffer);
    let answer = GetBackupListResponse { token: 7, names };
    assert_eq!(bench.frames(0, FrameKind::GetBackupListResponse), [answer; 2]);
    let body = bench.frames(1, FrameKind::HostAnnouncement);
    let [_, HostAnnouncement(second)] = body[..] else { panic!("{body:?}") };
    assert_eq!(second.period_ms, 240_000);
    assert!(bench.with_role(Backup).is_empty());
}

// browser rule: samba/period-zero
#[test]
fn an_entry_with_a_period_below_one_second_never_expires() {
    let mut bench = two_idle_hosts();
    bench.announce(server("A", 0)).announce(server("C", 1));
    bench.announce(ServerAnnouncement { period_ms: 720, ..server("B", 0) });
    assert_eq!(bench.wait(86_400).list(0, ListKind::Servers), "A B H0 H1");
}

// browser rule: samba/criteria, samba/rival
#[test]
fn a_former_master_keeps_the_backup_bit_in_its_criteria() {
    let mut bench = Bench::of(&[(Samba, Server)]);
    bench.tell_browsers(RequestElection(Default::default())).wait(30);
    let body =
        ServerAnnouncement { server_type: ServerType::MASTER_BROWSER, ..server("RIVAL", 60) };
    assert!(bench.tell_browsers(LocalMasterAnnouncement(body)).with_role(Master).is_empty());
    assert_eq!(bench.wait(30).criteria(0), [0x1401_0F02, 0x1401_0F07, 0x1401_0F03]);
    assert_eq!(bench.frames(0, FrameKind::ResetState), [ResetState { options: 2 }]);
    assert_eq!(Bench::of(&[(Samba, PrimaryController)]).criteria(0), [0x1401_0F8A]);
}

// browser rule: samba/member-forces
#[test]
fn a_member_that_finds_no_master_forces_an_election_without_a_name() {
    let mut bench = Bench::default();
    bench.add_member(Samba, Server).wait(700);
    let forced = RequestElection(Default::default());
    assert_eq!(bench.frames(0, FrameKind::RequestElection), [forced; 3]);
}

// browser rule: samba/nine-days
#[test]
fn fetched_entries_stay_for_nine_days() {
    let mut bench = Bench::of(&[(Samba, PrimaryController)]);
    bench.announce(server("A", 60)).subnet = 1;
    bench.add(Samba, Server).wait(9 * 86_400);
    assert_eq!([0, 1].map(|n| bench.list(n, ListKind::Servers)), ["H0 H1", "A H0 H1"]);
    assert_eq!(bench.wait(100).list(1, ListKind::Servers), "H0 H1");
}

// browser rule: samba/stuck
#[test]
fn a_refused_nmbd_may_never_register_again() {
    for is_stuck in [false, true] {
        let mut bench = Bench::of(&[(Samba, Server)]);
        bench.deaf = Some(0);
        bench.add_with(Samba, PrimaryController, |profile| profile.stuck_after_refusal = is_stuck);
        assert_eq!(bench.wait(60).kill(0).wait(700).with_role(Master).is_empty(), is_stuck);
    }
}

#[test]
fn server_types_match_the_measurements() {
    for (role, real) in
        [(Server, [0x0081_9A03, 0x0084_9A03]), (PrimaryController, [0x0089_9A03, 0x008C_9A03])]
    {
        let bench = Bench::of(&[(Samba, role)]);
        let server_type = |kind| match bench.frames(0, kind)[0] {
            HostAnnouncement(body) | LocalMasterAnnouncement(body) => body.server_type.0,
            _ => 0,
        };
        let kinds = [FrameKind::HostAnnouncement, FrameKind::LocalMasterAnnouncement];
        assert_eq!(kinds.map(server_type), real);
    }
}
