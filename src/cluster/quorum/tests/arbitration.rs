//! Tests of challenge and defence with random timing, pauses and resets.

use super::harness::*;
use crate::step::Notice;
use crate::{ClusterProfile, HaltReason, NetworkId, NodeId, NodeSet, StartSwitches};
use winstorm_base::{RngFactory, SimDuration, SimTime, seeds};

/// The outcome of one contest between a defender (node 1) and its challengers.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
struct ContestOutcome {
    /// The nodes that reported a win, and when.
    winners: Vec<(usize, SimTime)>,
    /// The nodes that had to halt because they lost the quorum, and when.
    halted: Vec<(usize, SimTime)>,
    reserved: Option<usize>,
}

/// Runs a contest between a defender that has the quorum mounted and challengers that start at
/// random times.
///
/// `pause` is how long the defender is paused, starting shortly before the first challenge.
fn play(
    seed: u64,
    profile: ClusterProfile,
    challengers: usize,
    pause: SimDuration,
) -> ContestOutcome {
    let mut rng = RngFactory::new(seed).stream("arbitration");
    let phases: Vec<SimDuration> =
        (0..8).map(|_| rng.duration(SimDuration::ZERO, SimDuration::from_secs(8))).collect();
    let mut lab = QuorumLab::new(config(4, profile), rng);
    assert_eq!(lab.form(0, StartSwitches::default()), Ok(()));
    (1..=challengers).for_each(|node| lab.boot(node, StartSwitches::default()));
    for node in 0..=challengers {
        let all: NodeSet = (1..=challengers as u8 + 1).map(NodeId).collect();
        lab.act(node, |it, step| it.quorum.members_changed((all, 1), &it.database, step));
    }
    lab.run(SimDuration::from_secs(10) + SimDuration(phases[7].0 % 3_000_000_000));
    lab.nodes.iter_mut().for_each(|node| node.notices.clear());
    if !pause.is_zero() {
        lab.pause(0, pause);
        // A renewal that was in flight when the owner paused must arrive before the first reset.
        lab.run(SimDuration::from_millis(10));
    }
    let start = lab.now;
    // The first challenger starts immediately. The others and the defender follow when they notice.
    let mut begins: Vec<(SimTime, usize)> = vec![(start + phases[0], 0), (start, 1)];
    begins.extend((2..=challengers).map(|node| (start + phases[node], node)));
    begins.sort();
    for (at, node) in begins {
        lab.run(at.since(lab.now));
        let members = NodeSet::only(NodeId(node as u8 + 1));
        if !lab.is_paused(node) {
            lab.act(node, |it, step| it.quorum.arbitrate((members, 0), &mut it.disks, step));
        }
    }
    lab.run(SimDuration::from_secs(90));
    let mut ended = ContestOutcome {
        reserved: lab.storage.reserved.get(&0).copied(),
        ..ContestOutcome::default()
    };
    for (number, node) in lab.nodes.iter().enumerate() {
        for (at, notice) in &node.notices {
            match notice {
                Notice::Arbitrated { won: true } => ended.winners.push((number, *at)),
                Notice::Halt(HaltReason::LostQuorum) => ended.halted.push((number, *at)),
                _ => {}
            }
        }
    }
    ended
}

// cluster rule: quorum/defence
#[test]
fn a_live_owner_is_always_the_only_winner() {
    for seed in seeds(500) {
        for (profile, challengers) in [
            (ClusterProfile::w2k(1), 1),
            (ClusterProfile::w2k(1), 2),
            (ClusterProfile::w2k3(1), 3),
            (ClusterProfile::nt40(6), 1),
        ] {
            let version = profile.version;
            let ended = play(seed, profile, challengers, SimDuration::ZERO);
            let winners: Vec<usize> = ended.winners.iter().map(|w| w.0).collect();
            assert_eq!(winners, [0], "seed {seed}, {version:?}, {challengers}: {ended:?}");
            assert_eq!(ended.halted, [], "seed {seed}, {version:?}");
            assert_eq!(ended.reserved, Some(0), "seed {seed}, {version:?}");
        }
    }
}

// cluster rule: quorum/paused-owner
#[test]
fn an_owner_paused_longer_than_the_window_loses_to_one_winner() {
    for seed in seeds(400) {
        for challengers in 1..=3 {
            let pause = SimDuration::from_secs(40);
            let ended = play(seed, ClusterProfile::w2k(1), challengers, pause);
            let winners: Vec<usize> = ended.winners.iter().map(|w| w.0).collect();
            assert_eq!(winners.len(), 1, "seed {seed}: {ended:?}");
            assert_ne!(winners, [0], "seed {seed}: {ended:?}");
            let halted: Vec<usize> = ended.halted.iter().map(|h| h.0).collect();
            assert_eq!(halted, [0], "seed {seed}: the owner learns it when it wakes");
        }
    }
}

/// Two nodes never hold the quorum disk at the same time, however long a node is paused during
/// arbitration.
#[test]
fn two_never_hold_the_quorum_whatever_the_pause() {
    for seed in seeds(400) {
        // Covers everything from no pause to one longer than a challenger waits, for any number of
        // seeds.
        let pause = SimDuration::from_millis(seed * 12_000 / seeds(400).end);
        for challengers in 1..=2 {
            let ended = play(seed, ClusterProfile::w2k(4), challengers, pause);
            let held: Vec<usize> = ended
                .winners
                .iter()
                .map(|w| w.0)
                .filter(|w| ended.halted.iter().all(|h| h.0 != *w))
                .collect();
            assert!(held.len() <= 1, "seed {seed}: {ended:?}");
        }
    }
}

// cluster rule: quorum/defence
#[test]
fn a_hasty_challenger_is_caught() {
    let mut profile = ClusterProfile::w2k(1);
    profile.planted.hasty_challenger = true;
    let two = seeds(200).filter(|seed| {
        let ended = play(*seed, profile.clone(), 1, SimDuration::ZERO);
        ended.halted.iter().any(|h| h.0 == 0)
    });
    let all = seeds(200).count();
    assert!(two.count() > all / 4, "a live owner loses its quorum");
}

/// If two challengers ignore each other's bus resets, the second reset can be timed so that a
/// running owner loses the quorum disk.
#[test]
fn two_challengers_need_to_mind_each_others_resets() {
    let mut profile = ClusterProfile::w2k(1);
    profile.challenger_minds_resets = false;
    let is_robbed =
        |seed| play(seed, profile.clone(), 2, SimDuration::ZERO).halted.iter().any(|h| h.0 == 0);
    assert!((0..500).any(is_robbed));
}

// cluster rule: quorum/least-time
#[test]
fn the_owner_decides_at_once_on_nt40_and_after_the_shortest_time_on_w2k() {
    let decides = |profile: ClusterProfile| {
        let mut lab = QuorumLab::new(config(2, profile), RngFactory::new(1).stream("decides"));
        assert_eq!(lab.form(0, StartSwitches::default()), Ok(()));
        lab.run(SimDuration::from_secs(20));
        let start = lab.now;
        let members = NodeSet::only(NodeId(1));
        lab.act(0, |it, step| it.quorum.arbitrate((members, 0), &mut it.disks, step));
        let won =
            lab.wait(0, SimDuration::from_secs(30), |n| matches!(n, Notice::Arbitrated { .. }));
        assert_eq!(won, Some(Notice::Arbitrated { won: true }));
        lab.now.since(start)
    };
    assert!(decides(ClusterProfile::nt40(6)) < SimDuration::from_millis(20));
    assert!(decides(ClusterProfile::w2k(0)) < SimDuration::from_millis(20));
    let w2k = decides(ClusterProfile::w2k(1));
    assert!(w2k >= SimDuration::from_secs(7) && w2k < SimDuration::from_secs(8), "{w2k}");
}

/// On NT 4.0, two nodes can fight over a data disk (Q289863). The quorum owner takes the disk while
/// the other node still believes that it owns the disk. The other node then takes the disk back by
/// force.
// cluster rule: quorum/two-writers
#[test]
fn the_window_of_nt40_is_open_and_that_of_w2k_is_closed() {
    let fight = |profile: ClusterProfile| {
        let mut lab = QuorumLab::new(config(2, profile), RngFactory::new(5).stream("fight"));
        assert_eq!(lab.form(0, StartSwitches::default()), Ok(()));
        lab.boot(1, StartSwitches::default());
        let both: NodeSet = [NodeId(1), NodeId(2)].into_iter().collect();
        for node in 0..2 {
            lab.act(node, |it, step| it.quorum.members_changed((both, 1), &it.database, step));
        }
        lab.act(1, |it, step| it.disks.take(DATA_DISK, false, true, step));
        lab.run(SimDuration::from_secs(20));
        assert!(lab.nodes[1].disks.is_mounted(DATA_DISK));
        // The nodes can no longer reach each other, so both arbitrate.
        for node in 0..2 {
            let members = NodeSet::only(NodeId(node as u8 + 1));
            lab.act(node, |it, step| it.quorum.arbitrate((members, 0), &mut it.disks, step));
        }
        let decided = |n: &Notice| matches!(n, Notice::Arbitrated { won: true });
        assert!(lab.wait(0, SimDuration::from_secs(30), decided).is_some());
        lab.act(0, |it, step| it.disks.take(DATA_DISK, false, true, step));
        // The loser keeps running until it learns that it has lost.
        let mut both_think = SimDuration::ZERO;
        for _ in 0..400 {
            let (before, lost) = (lab.now, |n: &Notice| matches!(n, Notice::Arbitrated { .. }));
            if lab.nodes[1].notices.iter().any(|(_, n)| lost(n)) && lab.nodes[1].up {
                lab.act(1, |_, step| step.notice(Notice::Halt(HaltReason::LostArbitration)));
            }
            lab.run(SimDuration::from_millis(50));
            if (0..2).all(|node| lab.nodes[node].disks.is_mounted(DATA_DISK)) {
                both_think += lab.now.since(before);
            }
        }
        (both_think, lab.nodes[0].disks.is_mounted(DATA_DISK))
    };
    let (nt40, _) = fight(ClusterProfile::nt40(6));
    assert!(nt40 > SimDuration::from_secs(1), "the unsafe window: {nt40}");
    assert_eq!(fight(ClusterProfile::w2k(1)), (SimDuration::ZERO, true));
}

/// On NT 4.0, a node that boots while the network between the nodes is down takes the quorum from
/// the running node (Q248663).
// cluster rule: quorum/booting-node
#[test]
fn a_booting_node_takes_the_quorum_on_nt40_only() {
    let boot = |profile: ClusterProfile| {
        let mut lab = QuorumLab::new(config(2, profile), RngFactory::new(3).stream("boot"));
        assert_eq!(lab.form(0, StartSwitches::default()), Ok(()));
        lab.run(SimDuration::from_secs(30));
        let formed = lab.form(1, StartSwitches::default()).is_ok();
        lab.run(SimDuration::from_secs(5));
        (formed, lab.nodes[0].up)
    };
    assert_eq!(boot(ClusterProfile::nt40(6)), (true, false));
    assert_eq!(boot(ClusterProfile::w2k(0)), (false, true));
}

// cluster rule: quorum/isolated-owner
#[test]
fn an_isolated_owner_of_w2k3_yields_and_one_of_w2k_does_not() {
    let isolated = |profile: ClusterProfile, challenged: bool| {
        let mut setup = config(2, profile);
        setup.networks =
            vec![crate::NetworkConfig { name: "Public".into(), role: crate::NetworkRole::All }];
        let address = Some(std::net::Ipv4Addr::new(10, 0, 0, 1));
        setup.nodes.iter_mut().for_each(|node| node.addresses = vec![address]);
        let mut lab = QuorumLab::new(setup, RngFactory::new(9).stream("isolated"));
        assert_eq!(lab.form(0, StartSwitches::default()), Ok(()));
        lab.boot(1, StartSwitches::default());
        let both: NodeSet = [NodeId(1), NodeId(2)].into_iter().collect();
        for node in 0..2 {
            lab.act(node, |it, step| it.quorum.members_changed((both, 1), &it.database, step));
        }
        lab.nodes[0].quorum.interface(NetworkId(0), false);
        for node in 0..1 + usize::from(challenged) {
            let members = NodeSet::only(NodeId(node as u8 + 1));
            lab.act(node, |it, step| it.quorum.arbitrate((members, 0), &mut it.disks, step));
        }
        lab.run(SimDuration::from_secs(60));
        lab.storage.reserved.get(&0).copied()
    };
    assert_eq!(isolated(ClusterProfile::w2k(4), true), Some(0));
    assert_eq!(isolated(ClusterProfile::w2k3(1), true), Some(1));
    assert_eq!(isolated(ClusterProfile::w2k3(1), false), Some(0), "nobody wanted it");
}

// cluster rule: quorum/announced
#[test]
fn owner_does_not_wait_for_a_node_that_announced_its_shutdown() {
    let mut lab =
        QuorumLab::new(config(2, ClusterProfile::w2k3(1)), RngFactory::new(4).stream("announced"));
    assert_eq!(lab.form(0, StartSwitches::default()), Ok(()));
    let both: NodeSet = [NodeId(1), NodeId(2)].into_iter().collect();
    lab.act(0, |it, step| it.quorum.members_changed((both, 1), &it.database, step));
    lab.nodes[0].quorum.announced_shutdown(NodeId(2));
    let start = lab.now;
    let alone = NodeSet::only(NodeId(1));
    lab.act(0, |it, step| it.quorum.arbitrate((alone, 0), &mut it.disks, step));
    let won = lab.wait(0, SimDuration::from_secs(30), |n| matches!(n, Notice::Arbitrated { .. }));
    assert_eq!(won, Some(Notice::Arbitrated { won: true }));
    assert!(lab.now.since(start) < SimDuration::from_millis(20));
}

// cluster rule: disk/resets
#[test]
fn a_survivor_takes_the_data_disks_of_a_dead_node_with_one_reset() {
    let resets = |profile: ClusterProfile| {
        let mut lab = QuorumLab::new(config(2, profile), RngFactory::new(2).stream("survivor"));
        lab.boot(0, StartSwitches::default());
        lab.boot(1, StartSwitches::default());
        for disk in [QUORUM_DISK, DATA_DISK] {
            lab.act(0, |it, step| it.disks.take(disk, false, true, step));
        }
        lab.run(SimDuration::from_secs(10));
        lab.crash(0);
        for disk in [QUORUM_DISK, DATA_DISK] {
            lab.act(1, |it, step| it.disks.take(disk, false, true, step));
        }
        lab.run(SimDuration::from_secs(15));
        assert!(lab.nodes[1].disks.is_mounted(QUORUM_DISK));
        assert!(lab.nodes[1].disks.is_mounted(DATA_DISK));
        lab.resets()
    };
    assert_eq!(resets(ClusterProfile::w2k(4)), 1);
    assert_eq!(resets(ClusterProfile::nt40(4)), 2, "Q234544");
}

// cluster rule: disk/one-owner
#[test]
fn a_disk_of_a_live_owner_cannot_be_taken() {
    let mut lab =
        QuorumLab::new(config(2, ClusterProfile::w2k(4)), RngFactory::new(2).stream("live"));
    for node in 0..2 {
        lab.boot(node, StartSwitches::default());
        lab.act(node, |it, step| it.disks.take(DATA_DISK, false, true, step));
        lab.run(SimDuration::from_secs(30));
    }
    assert!(lab.nodes[0].disks.is_mounted(DATA_DISK));
    let refused = Notice::DiskOnline { disk: DATA_DISK, ok: false };
    assert!(lab.nodes[1].notices.iter().any(|(_, n)| *n == refused));
    // After a graceful release, the disk can be taken.
    lab.act(0, |_, step| step.notice(Notice::GiveDisk { disk: DATA_DISK, orderly: true }));
    lab.run(SimDuration::from_secs(1));
    lab.act(1, |it, step| it.disks.take(DATA_DISK, false, true, step));
    lab.run(SimDuration::from_secs(1));
    assert!(lab.nodes[1].disks.is_mounted(DATA_DISK) && !lab.nodes[0].disks.is_held(DATA_DISK));
}

// cluster rule: quorum/renewal-fails
#[test]
fn a_bus_that_fails_ends_the_service_of_the_owner() {
    let mut lab =
        QuorumLab::new(config(2, ClusterProfile::w2k(4)), RngFactory::new(2).stream("bus"));
    assert_eq!(lab.form(0, StartSwitches::default()), Ok(()));
    lab.run(SimDuration::from_secs(10));
    lab.storage.broken = true;
    lab.run(SimDuration::from_secs(4));
    assert!(!lab.nodes[0].up);
    assert!(lab.events(0).contains(&1036));
}
