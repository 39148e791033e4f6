//! Tests of whole clusters on the harness: join, form, move, failover and the invariants.

pub(crate) mod devices;
pub(crate) mod lab;
mod whole;

use crate::{ClusterProfile, Control, GroupId, NetworkId, NodeId, NodeSet, ResourceId};
use lab::{millis, secs};
use whole::{WholeLab, config, key_of};
use winstorm_test_size::seeds;

fn running(nodes: usize, groups: usize, profile: ClusterProfile, seed: u64) -> WholeLab {
    let mut lab = WholeLab::new(config(nodes, groups, profile), seed);
    (0..nodes).for_each(|node| lab.boot(node));
    lab.run(secs(120));
    lab
}

#[test]
fn a_cluster_forms_and_the_others_join() {
    for nodes in 1..=4 {
        let lab = running(nodes, 2, ClusterProfile::w2k(4), nodes as u64);
        assert_eq!(lab.check_converged(), Ok(()), "{nodes} nodes");
    }
}

// cluster rule: Q174070/on-the-quorum
#[test]
fn a_key_follows_its_resource_in_a_move_and_in_a_crash() {
    let mut lab = running(2, 1, ClusterProfile::w2k(4), 1);
    lab.writes = false;
    let owner = lab.online_at(3)[0];
    lab.set(owner, &key_of(1), 777);
    let before = lab.storage.files.clone();
    lab.run(secs(2));
    // The paths of files on a node's local disk are prefixed with the node's number.
    let written = lab.storage.files.iter().filter(|(path, now)| before.get(*path) != Some(now));
    let paths: Vec<_> = written.map(|(path, _)| path).collect();
    assert!(
        matches!(paths[..], [one] if one.starts_with(r"mscs\") && one.ends_with(".cpt")),
        "{paths:?}"
    );
    assert_ne!(
        lab.get(1 - owner, &key_of(1)),
        Some(777),
        "the change is not replicated to the other node"
    );
    lab.control(owner, Control::MoveGroup { group: GroupId(1), to: None });
    lab.run(secs(30));
    assert_eq!((lab.online_at(3), lab.get(1 - owner, &key_of(1))), (vec![1 - owner], Some(777)));
    lab.set(1 - owner, &key_of(1), 888);
    lab.run(secs(2));
    lab.crash(1 - owner);
    lab.run(secs(60));
    assert_eq!((lab.online_at(3), lab.get(owner, &key_of(1))), (vec![owner], Some(888)));
}

#[test]
fn two_keys_added_at_once_get_different_numbers() {
    let mut lab = running(2, 1, ClusterProfile::w2k(4), 1);
    // A database change takes time only if another node owns the quorum.
    lab.control(0, Control::MoveGroup { group: GroupId(1), to: None });
    lab.run(secs(30));
    let (owner, resource) = (lab.online_at(3)[0], ResourceId(3));
    for key in ["Software\\A", "Software\\B"] {
        lab.set(owner, key, 1);
        lab.control(owner, Control::AddCheckpoint { resource, key: devices::path(key) });
    }
    lab.run(secs(5));
    assert_eq!(lab.hosts[owner].node.database().checkpoints(resource).len(), 3);
}

// cluster rule: join/database, group/node-dies
#[test]
fn a_crash_moves_every_group_to_a_survivor() {
    for nodes in 2..=4 {
        for victim in 0..nodes {
            let mut lab = running(nodes, 2, ClusterProfile::w2k(4), victim as u64);
            lab.crash(victim);
            lab.run(secs(60));
            assert_eq!(lab.check_converged(), Ok(()), "node {victim} of {nodes}");
            lab.boot(victim);
            lab.run(secs(60));
            assert_eq!(lab.check_converged(), Ok(()), "node {victim} of {nodes} is back");
            assert_eq!(lab.violations, Vec::<String>::new());
        }
    }
}

#[test]
fn an_orderly_stop_moves_every_group_to_a_survivor() {
    for nodes in 2..=4 {
        for victim in 0..nodes {
            let mut lab = running(nodes, 2, ClusterProfile::w2k(4), victim as u64);
            lab.stop_service(victim, false);
            lab.run(secs(60));
            assert!(!lab.hosts[victim].node.is_running(), "node {victim} of {nodes}");
            lab.start_service(victim);
            lab.run(secs(60));
            assert_eq!(lab.check_converged(), Ok(()), "node {victim} of {nodes} is back");
            assert_eq!(lab.violations, Vec::<String>::new());
        }
    }
}

// cluster rule: quorum/announced
#[test]
fn the_owner_of_the_quorum_does_not_wait_for_a_node_that_announced_its_shutdown() {
    let alone_after = |profile: ClusterProfile| {
        let mut lab = running(2, 1, profile, 1);
        let quorum_owner = lab.hosts[0].node.quorum_owner().expect("all are up");
        let owner = usize::from(quorum_owner.0) - 1;
        let to = Some(NodeId(2 - owner as u8));
        lab.control(owner, Control::MoveGroup { group: GroupId(1), to });
        lab.run(secs(30));
        // The node loses power during its shutdown, before it can send its leave message.
        lab.stop_service(1 - owner, true);
        lab.run(millis(20));
        lab.crash(1 - owner);
        let alone = |lab: &WholeLab| lab.hosts[owner].node.members() == NodeSet::only(quorum_owner);
        (0..60).find(|_| {
            lab.run(secs(1));
            alone(&lab)
        })
    };
    let trusts = ClusterProfile::w2k3(1);
    let waits = ClusterProfile { trusts_announced_shutdown: false, ..trusts.clone() };
    let (soon, late) = (alone_after(trusts), alone_after(waits));
    assert!(soon.is_some_and(|soon| late.is_some_and(|late| soon + 4 < late)), "{soon:?} {late:?}");
}

/// Injects random faults and lets the cluster settle. Every resource must end up online exactly
/// once, and never have been online twice.
fn storm(nodes: usize, seed: u64, profile: ClusterProfile) -> Result<(), String> {
    let mut lab = WholeLab::new(config(nodes, 2, profile), seed);
    (0..nodes).for_each(|node| lab.boot(node));
    for _ in 0..12 {
        let wait = lab.chance.between(1, 60_000);
        lab.run(millis(wait));
        let node = lab.chance.below(nodes as u64) as usize;
        match lab.chance.below(9) {
            0 | 1 => lab.crash(node),
            2 => lab.boot(node),
            3 => {
                lab.pause(node);
                let wait = lab.chance.between(1, 30_000);
                lab.run(millis(wait));
                lab.resume(node);
            }
            4 => {
                let other = lab.chance.below(nodes as u64) as usize;
                let network = NetworkId(lab.chance.below(2) as u8);
                lab.cut.insert((network, node, other));
            }
            5 => lab.cut.clear(),
            6 => lab.bus_reset(),
            7 => {
                let group = GroupId(lab.chance.below(3) as u16);
                if lab.hosts[node].node.is_member() && !lab.hosts[node].paused {
                    lab.control(node, Control::MoveGroup { group, to: None });
                }
            }
            _ => {
                if lab.hosts[node].up && !lab.hosts[node].paused {
                    lab.stop_service(node, false);
                    let wait = lab.chance.between(1, 30_000);
                    lab.run(millis(wait));
                    lab.start_service(node);
                }
            }
        }
    }
    lab.cut.clear();
    (0..nodes).for_each(|node| lab.resume(node));
    (0..nodes).for_each(|node| lab.boot(node));
    lab.run(secs(60));
    // A service that was still stopping has ignored its start.
    (0..nodes).for_each(|node| lab.start_service(node));
    lab.run(secs(540));
    if let Some(violation) = lab.violations.first() {
        return Err(violation.clone());
    }
    lab.check_converged()
}

#[test]
fn the_cluster_converges_after_random_faults() {
    let mut failed = Vec::new();
    for seed in seeds(60) {
        let nodes = 2 + (seed % 3) as usize;
        if let Err(error) = storm(nodes, seed, ClusterProfile::w2k(4)) {
            failed.push((seed, error));
        }
    }
    assert_eq!(failed, Vec::new());
}
