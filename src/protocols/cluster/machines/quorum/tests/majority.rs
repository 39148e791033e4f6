//! Tests of the store of a majority node set: fencing, and recovery from any majority of the replicas.

use super::harness::*;
use super::power::Cluster;
use crate::machines::context::Notice;
use crate::{ClusterProfile, HaltReason, NodeId, NodeSet, QuorumKind, StartSwitches};

fn cluster(nodes: u8, seed: u64) -> Cluster {
    let mut profile = ClusterProfile::w2k3(1);
    profile.quorum_log_max = 800;
    let mut cluster = Cluster::new(nodes, profile, stream(seed, "majority"));
    cluster.lab.configure().quorum = QuorumKind::MajorityNodeSet;
    cluster
}

// cluster rule: quorum/majority, quorum/force
#[test]
fn half_of_the_nodes_form_nothing_unless_they_are_forced_to() {
    let mut four = cluster(4, 1);
    four.lab.storage.unreachable = vec![2, 3];
    assert_eq!(four.form(0, SWITCHES), Err(1), "two of four are no majority");
    four.lab.blackout();
    let force_quorum = Some([NodeId(1), NodeId(2)].into_iter().collect());
    assert_eq!(four.form(0, StartSwitches { force_quorum, ..SWITCHES }), Ok(()));
    four.lab.blackout();
    four.lab.storage.unreachable = vec![3];
    assert_eq!(four.form(0, SWITCHES), Ok(()), "three are");
}

fn has_halted(cluster: &Cluster, node: usize) -> bool {
    let lost = Notice::Halt(HaltReason::LostReplicas);
    cluster.lab.nodes[node].notices.iter().any(|(_, notice)| *notice == lost)
}

#[test]
fn an_owner_that_reaches_too_few_shares_confirms_nothing_and_halts() {
    let mut three = cluster(3, 1);
    three.lab.storage.unreachable = vec![1];
    assert_eq!(three.form(0, SWITCHES), Ok(()));
    three.lab.run(secs(90));
    assert!(three.commit(20).is_ok() && !has_halted(&three, 0), "two of three are enough");
    three.lab.storage.unreachable = vec![1, 2];
    assert!(three.commit(20).is_err());
    three.lab.run(secs(30));
    assert!(has_halted(&three, 0));
}

#[test]
fn a_former_owner_cannot_write_after_its_successor() {
    let mut three = cluster(3, 1);
    assert_eq!(three.form(0, SWITCHES), Ok(()));
    three.lab.storage.unreachable = vec![0];
    assert_eq!(three.lab.form(1, SWITCHES), Ok(()));
    assert!(three.commit(20).is_err());
    assert!(has_halted(&three, 0) && !has_halted(&three, 1));
}

/// Cuts the power to all three nodes at each write in turn, including writes to replicas. Checks
/// that any two of the nodes are enough to recover.
// cluster rule: quorum/replicas
#[test]
fn any_majority_of_replicas_holds_everything_that_was_logged() {
    let story = |cluster: &mut Cluster| {
        cluster.form(0, SWITCHES).ok()?;
        cluster.commit_many(3, 20).ok()?;
        cluster.join(1).then_some(())?;
        cluster.commit_many(8, 100).ok()?;
        cluster.lose(1).then_some(())?;
        cluster.commit(20).ok()
    };
    let mut whole = cluster(3, 1);
    assert_eq!(story(&mut whole), Some(()));
    let writes = whole.lab.storage.writes;
    assert!(writes > 50, "{writes}");
    for write in 1..=writes {
        for (tear, away) in [(Tear::Nothing, 0), (Tear::Whole, 1), (Tear::Whole, 2)] {
            let mut cut = cluster(3, 1);
            cut.lab.storage.cut = Some((write, tear));
            let _ = story(&mut cut);
            cut.lab.blackout();
            let must = cut.must_survive;
            for (former, away) in [((away + 1) % 3, away), (away, (away + 2) % 3)] {
                cut.lab.storage.unreachable = vec![away];
                let when = format!("write {write}, {tear:?}, {former} without {away}");
                assert_eq!(cut.form(former, SWITCHES), Ok(()), "{when}");
                let state = cut.state(former);
                assert!(state.is_some_and(|state| state >= must), "{state:?} of {must}: {when}");
                cut.lab.blackout();
            }
        }
    }
}

/// When the coordinator dies, its successor continues with the replicas.
#[test]
fn a_new_coordinator_continues_with_the_replicas() {
    let mut three = cluster(3, 1);
    assert_eq!(three.form(0, SWITCHES), Ok(()));
    assert!(three.join(1) && three.join(2));
    three.commit(20).expect("it is not logged");
    three.lab.crash(0);
    let left: NodeSet = [NodeId(2), NodeId(3)].into_iter().collect();
    for node in 1..3 {
        three.lab.act(node, |machine, cx| {
            machine.quorum.set_owner(Some(NodeId(2)), cx);
            machine.quorum.members_changed(left, 1, &machine.database, cx);
        });
    }
    three.lab.run(secs(1));
    three.lab.blackout();
    assert_eq!(three.form(0, SWITCHES), Ok(()));
    assert_eq!(three.state(0), Some(1), "the checkpoint of the new coordinator");
}

/// Checks that the cluster always reads the newest replica held by a majority of the hosts, even if
/// other replicas are out of date. A different host is down in each round of the test.
// cluster rule: quorum/replicas
#[test]
fn hosts_come_and_go_and_the_newest_replica_is_read() {
    let mut three = cluster(3, 1);
    for round in 0..9 {
        let (former, away) = ([0, 1, 2][round % 3], [2, 0, 1][round % 3]);
        three.lab.storage.unreachable = vec![away];
        assert_eq!(three.form(former, SWITCHES), Ok(()), "round {round}");
        assert_eq!(three.state(former), Some(three.must_survive), "round {round}");
        // The first coordinator writes far more than those after it.
        three.commit_many(if round == 0 { 30 } else { 2 }, 20).expect("two of three are there");
        three.lab.blackout();
    }
}
