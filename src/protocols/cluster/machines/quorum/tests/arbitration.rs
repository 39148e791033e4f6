//! Tests of challenge and defence with random timing, pauses and resets.

use super::harness::*;
use crate::machines::context::Notice;
use crate::{ClusterConfig, ClusterProfile, HaltReason, NetworkId, NodeId, NodeSet};
use winstorm_base::{RngStream, SimDuration, SimTime};
use winstorm_test_size::seeds;

/// The outcome of one contest between a defender (node 1) and its challengers.
#[derive(Debug)]
struct ContestOutcome {
    /// The nodes that reported a win.
    winners: Vec<usize>,
    /// The nodes that had to halt because they lost the quorum.
    halted: Vec<usize>,
    reserved: Option<usize>,
}

/// Returns a lab in which node 0 has formed the cluster and `joiners` further nodes are members.
fn formed(config: ClusterConfig, rng: RngStream, joiners: usize) -> QuorumLab {
    let mut lab = QuorumLab::new(config, rng);
    assert_eq!(lab.form(0, SWITCHES), Ok(()));
    if joiners > 0 {
        (1..=joiners).for_each(|node| lab.boot(node, SWITCHES));
        let all: NodeSet = (0..=joiners).map(id).collect();
        for node in 0..=joiners {
            lab.act(node, |machine, cx| {
                machine.quorum.members_changed(all, 1, &machine.database, cx)
            });
        }
    }
    lab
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
    let mut rng = stream(seed, "arbitration");
    let phases: Vec<SimDuration> =
        (0..8).map(|_| rng.duration(SimDuration::ZERO, secs(8))).collect();
    let mut lab = formed(config(4, profile), rng, challengers);
    lab.run(secs(10) + SimDuration(phases[7].0 % 3_000_000_000));
    lab.nodes.iter_mut().for_each(|node| node.notices.clear());
    if !pause.is_zero() {
        lab.pause(0, pause);
        // A renewal that was in flight when the owner paused must arrive before the first reset.
        lab.run(millis(10));
    }
    let start = lab.now;
    // The first challenger starts immediately. The others and the defender follow when they notice.
    let mut begins: Vec<(SimTime, usize)> = vec![(start + phases[0], 0), (start, 1)];
    begins.extend((2..=challengers).map(|node| (start + phases[node], node)));
    begins.sort();
    for (at, node) in begins {
        lab.run(at.since(lab.now));
        if !lab.is_paused(node) {
            lab.arbitrate(node);
        }
    }
    lab.run(secs(90));
    let raised = |notice| -> Vec<usize> {
        let times =
            |node: usize| lab.nodes[node].notices.iter().filter(|(_, n)| *n == notice).count();
        (0..lab.nodes.len()).flat_map(|node| vec![node; times(node)]).collect()
    };
    ContestOutcome {
        winners: raised(Notice::Arbitrated { won: true }),
        halted: raised(Notice::Halt(HaltReason::LostQuorum)),
        reserved: lab.storage.reserved.get(&0).copied(),
    }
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

            assert_eq!(ended.winners, [0], "seed {seed}, {version:?}, {challengers}: {ended:?}");
            assert_eq!(ended.halted, [0; 0], "seed {seed}, {version:?}");
            assert_eq!(ended.reserved, Some(0), "seed {seed}, {version:?}");
        }
    }
}

// cluster rule: quorum/paused-owner
#[test]
fn an_owner_paused_longer_than_the_window_loses_to_one_winner() {
    for seed in seeds(400) {
        for challengers in 1..=3 {
            let pause = secs(40);
            let ended = play(seed, ClusterProfile::w2k(1), challengers, pause);

            assert_eq!(ended.winners.len(), 1, "seed {seed}: {ended:?}");
            assert_ne!(ended.winners, [0], "seed {seed}: {ended:?}");
            assert_eq!(ended.halted, [0], "seed {seed}: the owner learns it when it wakes");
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
        let pause = millis(seed * 12_000 / seeds(400).end);
        for challengers in 1..=2 {
            let ended = play(seed, ClusterProfile::w2k(4), challengers, pause);
            let held = ended.winners.iter().filter(|winner| !ended.halted.contains(winner));
            assert!(held.count() <= 1, "seed {seed}: {ended:?}");
        }
    }
}

// cluster rule: quorum/defence
#[test]
fn a_hasty_challenger_is_caught() {
    let mut profile = ClusterProfile::w2k(1);
    profile.injected_bugs.hasty_challenger = true;
    let lost = |seed: &u64| play(*seed, profile.clone(), 1, SimDuration::ZERO).halted.contains(&0);
    let all = seeds(200).count();
    assert!(seeds(200).filter(lost).count() > all / 4, "a live owner loses its quorum");
}

/// If two challengers ignore each other's bus resets, the second reset can be timed so that a
/// running owner loses the quorum disk.
#[test]
fn two_challengers_must_heed_each_others_resets() {
    let mut profile = ClusterProfile::w2k(1);
    profile.challenger_minds_resets = false;
    let is_robbed = |seed| play(seed, profile.clone(), 2, SimDuration::ZERO).halted.contains(&0);
    assert!((0..500).any(is_robbed));
}

// cluster rule: quorum/least-time
#[test]
fn the_owner_decides_at_once_on_nt40_and_after_the_shortest_time_on_w2k() {
    let decides = |profile: ClusterProfile| {
        let mut lab = formed(config(2, profile), stream(1, "decides"), 0);
        lab.run(secs(20));
        let start = lab.now;
        lab.arbitrate(0);
        assert!(lab.wins(0, secs(30)));
        lab.now.since(start)
    };
    assert!(decides(ClusterProfile::nt40(6)) < millis(20));
    assert!(decides(ClusterProfile::w2k(0)) < millis(20));
    let w2k = decides(ClusterProfile::w2k(1));
    assert!(w2k >= secs(7) && w2k < secs(8), "{w2k}");
}

/// On NT 4.0, two nodes can fight over a data disk (Q289863). The quorum owner takes the disk while
/// the other node still believes that it owns the disk. The other node then takes the disk back by
/// force.
// cluster rule: quorum/two-writers
#[test]
fn the_window_of_nt40_is_open_and_that_of_w2k_is_closed() {
    let fight = |profile: ClusterProfile| {
        let mut lab = formed(config(2, profile), stream(5, "fight"), 1);
        lab.take(1, DATA_DISK);
        lab.run(secs(20));
        assert!(lab.nodes[1].disks.is_mounted(DATA_DISK));
        // The nodes can no longer reach each other, so both arbitrate.
        for node in 0..2 {
            lab.arbitrate(node);
        }
        assert!(lab.wins(0, secs(30)));
        lab.take(0, DATA_DISK);
        // The loser keeps running until it learns that it has lost.
        let mut both_think = SimDuration::ZERO;
        for _ in 0..400 {
            let (before, lost) = (lab.now, |n: &Notice| matches!(n, Notice::Arbitrated { .. }));
            if lab.nodes[1].notices.iter().any(|(_, n)| lost(n)) && lab.nodes[1].up {
                lab.act(1, |_, cx| cx.notice(Notice::Halt(HaltReason::LostArbitration)));
            }
            lab.run(millis(50));
            if (0..2).all(|node| lab.nodes[node].disks.is_mounted(DATA_DISK)) {
                both_think += lab.now.since(before);
            }
        }
        (both_think, lab.nodes[0].disks.is_mounted(DATA_DISK))
    };
    let (nt40, _) = fight(ClusterProfile::nt40(6));
    assert!(nt40 > secs(1), "the unsafe window: {nt40}");
    assert_eq!(fight(ClusterProfile::w2k(1)), (SimDuration::ZERO, true));
}

/// On NT 4.0, a node that boots while the network between the nodes is down takes the quorum from
/// the running node (Q248663).
// cluster rule: quorum/booting-node
#[test]
fn a_booting_node_takes_the_quorum_on_nt40_only() {
    let boot = |profile: ClusterProfile| {
        let mut lab = formed(config(2, profile), stream(3, "boot"), 0);
        lab.run(secs(30));
        let formed = lab.form(1, SWITCHES).is_ok();
        lab.run(secs(5));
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
        let mut lab = formed(setup, stream(9, "isolated"), 1);
        lab.nodes[0].quorum.interface(NetworkId(0), false);
        for node in 0..1 + usize::from(challenged) {
            lab.arbitrate(node);
        }
        lab.run(secs(60));
        lab.storage.reserved.get(&0).copied()
    };
    assert_eq!(isolated(ClusterProfile::w2k(4), true), Some(0));
    assert_eq!(isolated(ClusterProfile::w2k3(1), true), Some(1));
    assert_eq!(
        isolated(ClusterProfile::w2k3(1), false),
        Some(0),
        "no node challenged for the disk"
    );
}

// cluster rule: quorum/announced
#[test]
fn owner_does_not_wait_for_a_node_that_announced_its_shutdown() {
    let mut lab = formed(config(2, ClusterProfile::w2k3(1)), stream(4, "announced"), 1);
    lab.nodes[0].quorum.announced_shutdown(NodeId(2));
    let start = lab.now;
    lab.arbitrate(0);
    assert!(lab.wins(0, secs(30)));
    assert!(lab.now.since(start) < millis(20));
}

// cluster rule: disk/resets
#[test]
fn a_survivor_takes_the_data_disks_of_a_dead_node_with_one_reset() {
    let resets = |profile: ClusterProfile| {
        let mut lab = QuorumLab::new(config(2, profile), stream(2, "survivor"));
        lab.boot(0, SWITCHES);
        lab.boot(1, SWITCHES);
        for disk in [QUORUM_DISK, DATA_DISK] {
            lab.take(0, disk);
        }
        lab.run(secs(10));
        lab.crash(0);
        for disk in [QUORUM_DISK, DATA_DISK] {
            lab.take(1, disk);
        }
        lab.run(secs(15));
        assert!(lab.nodes[1].disks.is_mounted(QUORUM_DISK));
        assert!(lab.nodes[1].disks.is_mounted(DATA_DISK));
        lab.storage.reset_log.len()
    };
    assert_eq!(resets(ClusterProfile::w2k(4)), 1);
    assert_eq!(resets(ClusterProfile::nt40(4)), 2, "Q234544");
}

// cluster rule: disk/one-owner
#[test]
fn a_disk_of_a_live_owner_cannot_be_taken() {
    let mut lab = QuorumLab::new(config(2, ClusterProfile::w2k(4)), stream(2, "live"));
    for node in 0..2 {
        lab.boot(node, SWITCHES);
        lab.take(node, DATA_DISK);
        lab.run(secs(30));
    }
    assert!(lab.nodes[0].disks.is_mounted(DATA_DISK));
    let refused = Notice::DiskOnline { disk: DATA_DISK, ok: false };
    assert!(lab.nodes[1].notices.iter().any(|(_, n)| *n == refused));
    // After a graceful release, the disk can be taken.
    lab.give(0, DATA_DISK);
    lab.run(secs(1));
    lab.take(1, DATA_DISK);
    lab.run(secs(1));
    assert!(lab.nodes[1].disks.is_mounted(DATA_DISK) && !lab.nodes[0].disks.is_held(DATA_DISK));
}

// cluster rule: quorum/renewal-fails
#[test]
fn a_bus_that_fails_ends_the_service_of_the_owner() {
    let mut lab = formed(config(2, ClusterProfile::w2k(4)), stream(2, "bus"), 0);
    lab.run(secs(10));
    lab.storage.broken = true;
    lab.run(secs(4));
    assert!(!lab.nodes[0].up);
    assert!(lab.events(0).contains(&1036));
}
