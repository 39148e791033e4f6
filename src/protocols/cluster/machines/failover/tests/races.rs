//! Tests of group ownership under concurrent events.

use super::setup::*;

fn owner_update(lab: &FailoverLab, node: u8, back: u32) -> Update {
    let generation = lab.nodes[&B].failover.groups[&G].generation - back;
    let node = NodeId(node);
    Update::GroupOwner { group: G, node, generation, reason: OwnerChange::Claimed }
}

#[test]
fn of_two_claims_the_first_counts() {
    let mut lab = cluster(3);
    lab.crash(A);
    lab.run(millis(5001));
    // B's claim is still in flight when C's is applied.
    let claim = owner_update(&lab, 3, 0);
    lab.propose(C, claim);
    lab.run(secs(10));
    assert_eq!(lab.owner(G), Some(C));
    assert!(lab.all_online());
    // A stale claim has no effect.
    let old = owner_update(&lab, 2, 1);
    lab.propose(B, old);
    lab.run(secs(1));
    assert_eq!(lab.owner(G), Some(C));
}

#[test]
fn an_owner_that_comes_back_before_anyone_claimed_owns_nothing() {
    let mut lab = cluster(3);
    lab.refuse = 6;
    lab.crash(A);
    lab.run(millis(5100));
    assert_eq!(lab.owner(G), None);
    lab.start(A);
    lab.run(millis(5));
    assert!(lab.nodes[&A].failover.groups[&G].vacant);
    assert_eq!(lab.owner(G), None, "the table still names it, but it takes nothing by itself");
    lab.run(secs(10));
    assert_eq!(lab.owner(G), Some(B));
    assert!(lab.all_online());
    let tables: Vec<Vec<u8>> = lab.nodes.values().map(|n| n.failover.snapshot()).collect();
    assert!(tables.windows(2).all(|pair| pair[0] == pair[1]));
}

#[test]
fn a_target_that_dies_in_the_middle_of_a_move_is_replaced() {
    // If the target dies before all resources are offline, the group stays.
    let mut lab = cluster(3);
    lab.offline_takes.insert(TOP, secs(20));
    assert_eq!(lab.ask(A, move_to(B)), Ok(()));
    lab.crash(B);
    lab.run(secs(30));
    assert_eq!(lab.owner(G), Some(A));
    assert!(lab.all_online());
    // If the target dies while the update is in flight, the update is applied and the group becomes
    // vacant.
    let mut lab = cluster(3);
    lab.control(A, move_to(B));
    while lab.owner(G).is_some() {
        lab.run(millis(1));
    }
    lab.crash(B);
    lab.run(secs(15));
    assert_eq!(lab.owner(G), Some(C), "the next after B");
    assert!(lab.all_online());
}

#[test]
fn an_owner_that_dies_after_its_last_update_has_given_the_group_away() {
    let mut lab = cluster(3);
    lab.control(A, move_to(C));
    while lab.owner(G).is_some() {
        lab.run(millis(1));
    }
    lab.run(millis(1));
    lab.crash(A);
    lab.run(secs(15));
    assert_eq!(lab.owner(G), Some(C));
    assert!(lab.all_online());
}

#[test]
fn a_move_that_is_refused_brings_the_group_back_online_where_it_was() {
    let mut lab = cluster(2);
    lab.refuse = 1;
    lab.perform(A, move_to(B));
    assert_eq!(lab.owner(G), Some(A));
    assert!(lab.all_online());
    // A stopping node retries the handover.
    lab.refuse = 3;
    lab.stop(A, false);
    lab.run(secs(10));
    assert!(lab.nodes[&A].stopped);
    assert_eq!(lab.owner(G), Some(B));
}

#[test]
fn when_the_first_candidate_cannot_claim_the_second_does() {
    let mut lab = cluster(3);
    lab.crash(A);
    // B is not notified, so it claims nothing.
    let members: NodeSet = [B, C].into_iter().collect();
    lab.act(C, |failover, _, cx| {
        failover.members_changed(members, NodeSet::only(A), Some(C), cx);
    });
    lab.run(millis(4900));
    assert_eq!(lab.owner(G), None);
    lab.run(secs(10));
    assert!(lab.owner(G).is_some());
    assert!(lab.all_online());
}

// cluster rule: quorum/cluster-group
#[test]
fn the_cluster_group_follows_the_quorum() {
    let mut lab = cluster(3);
    lab.crash(A);
    lab.quorum_owner = Some(C);
    lab.run(secs(10));
    let cluster_group = GroupId(0);
    assert_eq!((lab.owner(cluster_group), lab.owner(G)), (Some(C), Some(B)));
    assert!(lab.all_online());
}

// cluster rule: group/random-owner
#[test]
fn in_2003_groups_without_preferred_owners_are_scattered_but_alike_everywhere() {
    let mut profile = ClusterProfile::w2k3(0);
    let mut seen = winstorm_base::SortedSet::new();
    for random in [true, false] {
        profile.random_owner_on_node_failure = random;
        for seed in 1..=6 {
            let config = config(4, profile.clone());
            let mut lab = FailoverLab::with_delays(config.clone(), 0, seed);
            let updates = lab.updates;
            lab.crash(A);
            lab.run(secs(20));
            assert_eq!(lab.updates - updates, 2, "every node has named the same heir");
            let owner = lab.owner(G).unwrap();
            seen.insert((random, owner));
            let mut again = FailoverLab::with_delays(config, 0, seed);
            again.crash(A);
            again.run(secs(20));
            assert_eq!(again.owner(G), Some(owner));
        }
    }
    let of = |random| seen.iter().filter(move |(r, _)| *r == random).count();
    assert!(of(true) > 1 && of(false) == 1, "{seen:?}");
}

#[test]
fn a_damaged_snapshot_or_message_causes_no_panic() {
    let mut lab = cluster(2);
    let snapshot = lab.nodes[&A].failover.snapshot();
    for cut in 0..snapshot.len() {
        let mut other = cluster(1);
        other.act(A, |failover, _, cx| failover.joined(&snapshot[..cut], cx));
    }
    for body in [&[][..], &[9], &[1, 1], &[1, 1, 0, 0, 0, 77, 0, 0, 0], &[2, 0, 0], &[3, 3]] {
        lab.act(A, |failover, _, cx| failover.rpc(B, body, cx));
    }
    assert!(lab.all_online() && lab.state(DISK) == ResourceState::Online);
}

#[test]
fn a_resource_that_is_stopped_before_it_is_online_stops_watching_its_keys() {
    for delay in 0..60 {
        let mut lab = cluster(2);
        lab.perform(A, Control::OfflineGroup(G));
        lab.notes.clear();
        lab.delay_ms = 10;
        lab.control(A, Control::OnlineGroup(G));
        lab.run(millis(2 * delay));
        lab.stop(A, false);
        lab.run(secs(10));
        lab.notes.retain(|(node, _)| *node == A);
        for id in lab.notes.iter().filter_map(|(_, note)| note.strip_prefix("restore ")) {
            let has = |verb| lab.notes.contains(&(A, format!("{verb} {id}")));
            assert!(has("save") || has("drop"), "{:?}", lab.notes);
        }
    }
}
