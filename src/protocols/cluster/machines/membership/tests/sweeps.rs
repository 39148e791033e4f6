//! Randomized tests over thousands of seeds: after any faults, the survivors agree, can reach each
//! other and form one cluster.

use super::harness::*;
use crate::{ClusterProfile, NodeId, NodeSet, QuorumKind};
use winstorm_base::SimDuration;
use winstorm_test_size::seeds;

fn profile(nodes: u8) -> ClusterProfile {
    if nodes > 4 { ClusterProfile::w2k3(1) } else { ClusterProfile::w2k(3) }
}

fn assembled(seed: u64, nodes_max: u64) -> MembershipLab {
    let mut shape = winstorm_base::RngFactory::new(seed).stream("shape");
    let nodes = shape.between(2, nodes_max) as u8;
    let networks = shape.between(1, 2) as u8;
    let mut lab = MembershipLab::new(nodes, networks, profile(nodes), seed);
    lab.snapshot = 3000;
    let mut lab = lab.assembled();
    lab.loss = [0, 0, 10, 50, 100][shape.below(5) as usize];
    lab.duplicates = lab.loss;
    lab.run(SimDuration(shape.below(5_000_000_000)));
    lab
}

/// Returns a random pair of distinct nodes.
fn pair(lab: &mut MembershipLab) -> (u8, u8) {
    let nodes = lab.nodes.len() as u64;
    let a = lab.chance.between(1, nodes) as u8;
    let b = lab.chance.between(1, nodes - 1) as u8;
    (a, if b >= a { b + 1 } else { b })
}

/// Partitions the nodes into two random sides.
fn split_at_random(lab: &mut MembershipLab) {
    let (side, other): (Vec<u8>, Vec<u8>) =
        (1..=lab.nodes.len() as u8).partition(|_| lab.chance.below(2) == 0);
    lab.split(&side, &other);
}

/// Injects one random fault.
fn fault(lab: &mut MembershipLab) {
    let (a, b) = pair(lab);
    let up = lab.node(a).up;
    match lab.chance.below(9) {
        0 if up => lab.crash(a),
        1 | 2 if !up => lab.start(a),
        1 if lab.node(a).paused => lab.pause(a, false),
        1 if up => lab.pause(a, true),
        2 | 3 => {
            for network in 0..lab.config.networks.len() as u8 {
                lab.cut(network, a, b);
            }
        }
        4 => {
            let network = lab.chance.below(lab.config.networks.len() as u64) as u8;
            lab.cut(network, a, b);
            lab.cut(network, b, a);
        }
        5 => split_at_random(lab),
        6 => lab.cuts.clear(),
        7 if up && !lab.node(a).paused => {
            lab.act(NodeId(a), |membership, cx| membership.leave(cx));
            lab.on_service_ended(NodeId(a));
        }
        _ => {}
    }
}

/// Returns `true` if every live node sees exactly the live nodes as the members.
fn agree(lab: &MembershipLab) -> bool {
    let alive = lab.alive();
    alive.iter().all(|node| lab.members(node.0) == alive)
}

#[test]
fn after_any_faults_all_come_together_again() {
    for seed in seeds(600) {
        let mut lab = assembled(seed, 5);
        lab.restart = Some(secs(3));
        for _ in 0..lab.chance.between(1, 8) {
            fault(&mut lab);
            let span = lab.chance.duration(millis(1), secs(12));
            lab.run(span);
        }
        lab.cuts.clear();
        lab.loss = lab.loss.min(50);
        for n in 1..=lab.nodes.len() as u8 {
            if !lab.node(n).up {
                lab.start(n);
            } else if lab.node(n).paused {
                lab.pause(n, false);
            }
        }
        let all: NodeSet = lab.config.node_ids().collect();
        let together = |lab: &MembershipLab| lab.alive() == all && agree(lab);
        let came = lab.run_until(secs(300), together);
        let seen: Vec<_> = lab.nodes.iter().map(|n| (n.membership.members(), n.halted)).collect();
        assert!(came, "seed {seed}: {seen:?}");
        lab.loss = 0;
        lab.run(secs(30));
        assert!(together(&lab), "seed {seed}: apart again");
    }
}

// cluster rule: member/pruning
#[test]
fn survivors_of_permanent_faults_are_one_clique() {
    let mut ends = [0; 6];
    for seed in seeds(600) {
        let mut lab = assembled(seed, 5);
        lab.loss = lab.loss.min(10);
        for _ in 0..lab.chance.between(1, 3) {
            let (a, _) = pair(&mut lab);
            if lab.chance.below(4) == 0 {
                lab.crash(a);
            } else if lab.chance.below(5) > 0 {
                let (a, b) = pair(&mut lab);
                let both = lab.chance.below(2) == 0;
                for network in 0..lab.config.networks.len() as u8 {
                    lab.cut(network, a, b);
                    if both {
                        lab.cut(network, b, a);
                    }
                }
            } else {
                split_at_random(&mut lab);
            }
            let span = lab.chance.duration(millis(1), secs(9));
            lab.run(span);
        }
        lab.run(secs(120));
        let alive = lab.alive();
        assert!(agree(&lab), "seed {seed}: {alive:?}");
        for (a, b) in alive.iter().flat_map(|a| alive.iter().map(move |b| (a, b))) {
            assert!(a == b || lab.can_talk(a, b), "seed {seed}: {a:?} and {b:?} cannot talk");
        }
        let up: NodeSet =
            lab.config.node_ids().filter(|n| lab.nodes[n.0 as usize - 1].up).collect();
        assert!(up.is_empty() || !alive.is_empty(), "seed {seed}: no node survives of {up:?}");
        ends[alive.len()] += 1;
    }
    let least = seeds(600).end / 12;
    assert!(ends[1..5].iter().all(|&n| n >= least), "clusters of all sizes survive: {ends:?}");
}

// cluster rule: quorum/majority
#[test]
fn a_majority_node_set_survives_exactly_if_a_majority_can_talk() {
    for seed in seeds(3000) {
        let count = 3 + (seed % 3) as u8;
        let lab = MembershipLab::new(count, 1, ClusterProfile::w2k3(1), seed);
        let mut lab = lab.setup(|config| config.quorum = QuorumKind::MajorityNodeSet);
        lab.snapshot = 3000;
        let mut lab = lab.assembled();
        lab.run(secs(5));
        for _ in 0..lab.chance.between(1, 2 * u64::from(count)) {
            let (from, to) = pair(&mut lab);
            lab.cut(0, from, to);
        }
        lab.run(secs(120));

        let all_talk = |nodes: NodeSet| {
            nodes.iter().all(|one| nodes.iter().all(|other| lab.can_talk(one, other)))
        };
        let mut subsets = (0..1 << count).map(NodeSet::from_bits);
        let can_survive =
            subsets.any(|nodes| 2 * nodes.len() > usize::from(count) && all_talk(nodes));
        assert_eq!(!lab.alive().is_empty(), can_survive, "seed {seed}: {:?}", lab.cuts);
        assert!(agree(&lab) && all_talk(lab.alive()), "seed {seed}");
    }
}
