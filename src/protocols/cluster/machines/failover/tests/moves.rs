//! Tests of groups that come online, move, fail, fail over and fail back.

use super::setup::*;

// cluster rule: checkpoint/before-start
#[test]
fn everything_goes_online_in_order_with_keys_restored_first() {
    let lab = cluster(2);
    assert!(lab.all_online());
    assert_eq!((lab.owner(GroupId(0)), lab.owner(G)), (Some(A), Some(A)));
    let calls: Vec<_> =
        lab.calls.iter().filter(|c| c.resource >= DISK).map(|c| (c.resource, c.call)).collect();
    assert_eq!(calls, [(MIDDLE, ResourceCall::Online), (TOP, ResourceCall::Online)]);
    let of = |id| lab.notes.iter().filter(move |n| n.1.ends_with(id)).map(|n| n.1.as_str());
    assert!(of(" 3").eq(["restore 3", "watch 3"]));
    // The quorum's own keys are not checkpointed.
    assert_eq!(of(" 0").count(), 0);
}

// cluster rule: resource/order, group/move
#[test]
fn a_move_takes_all_offline_then_owns_then_brings_all_online() {
    let mut lab = cluster(2);
    lab.notes.clear();
    lab.calls.clear();
    lab.perform(B, move_to(B));
    assert_eq!(lab.owner(G), Some(B));
    assert!(lab.all_online());
    let calls: Vec<_> = lab.calls.iter().map(|c| (c.node, c.resource, c.call)).collect();
    let (on, off) = (ResourceCall::Online, ResourceCall::Offline);
    assert_eq!(calls, [(A, TOP, off), (A, MIDDLE, off), (B, MIDDLE, on), (B, TOP, on)]);
    let notes: Vec<&str> = lab.notes.iter().filter(|n| n.0 == A).map(|n| n.1.as_str()).collect();
    assert_eq!(notes, ["save 4", "save 3", "save 2", "give 1 true"]);
}

#[test]
fn the_quorum_leaves_last_and_starts_first_in_its_group() {
    let mut lab = cluster(2);
    lab.notes.clear();
    lab.perform(A, Control::MoveGroup { group: GroupId(0), to: Some(B) });
    assert!(lab.all_online());
    let notes: Vec<&str> = lab.notes.iter().map(|n| n.1.as_str()).collect();
    assert_eq!(notes, ["save 1", "give 0 true", "restore 1", "watch 1"]);
}

// cluster rule: group/node-dies
#[test]
fn groups_of_a_dead_node_are_claimed_once() {
    for nodes in 2..=4 {
        let mut lab = FailoverLab::new(config(nodes, ClusterProfile::w2k(2)));
        lab.crash(A);
        let updates = lab.updates;
        lab.run(secs(8));
        assert!(lab.all_online(), "{nodes} nodes");
        assert_eq!(lab.owner(G), Some(B));
        assert_eq!(lab.updates - updates, 2, "one claim for each group");
    }
}

// cluster rule: resource/dependents
#[test]
fn a_restarted_resource_takes_its_dependents_along() {
    let mut lab = cluster(2);
    lab.calls.clear();
    lab.event(A, MIDDLE, ResourceEvent::Failed);
    assert_eq!(lab.state(MIDDLE), ResourceState::Failed);
    lab.run(secs(1));
    assert!(lab.all_online());
    let calls: Vec<_> = lab.calls.iter().map(|c| (c.resource, c.call)).collect();
    let (on, off, end) = (ResourceCall::Online, ResourceCall::Offline, ResourceCall::Terminate);
    assert_eq!(calls, [(MIDDLE, end), (TOP, off), (MIDDLE, on), (TOP, on)]);
    assert_eq!((lab.events(1069), lab.events(1042)), (1, 1));
    let drops = lab.notes.iter().filter(|n| n.1 == "drop 3").count();
    assert_eq!(drops, 1, "keys of a resource that failed are not saved");
}

/// Fails the resource `count` times and returns the node that it was on at each failure.
fn failures(lab: &mut FailoverLab, count: usize) -> Vec<NodeId> {
    (0..count)
        .map(|_| {
            let owner = lab.owner(G).unwrap();
            lab.event(owner, TOP, ResourceEvent::Failed);
            lab.run(secs(1));
            owner
        })
        .collect()
}

// cluster rule: resource/threshold
#[test]
fn the_fourth_failure_in_a_period_moves_the_group_and_the_third_by_the_other_reading() {
    let mut lab = cluster(2);
    assert_eq!(failures(&mut lab, 5), [A, A, A, A, B]);
    let mut profile = ClusterProfile::w2k(2);
    profile.threshold_counts_failures = true;
    let mut lab = FailoverLab::new(config(2, profile));
    assert_eq!(failures(&mut lab, 4), [A, A, A, B]);
    // Failures further apart than the period only ever cause restarts.
    let mut lab = cluster(2);
    for _ in 0..10 {
        assert_eq!(failures(&mut lab, 1), [A]);
        lab.run(secs(300));
    }
    assert!(lab.all_online());
}

// cluster rule: group/failback
#[test]
fn failback_waits_for_its_window_and_for_the_group_to_be_quiet() {
    let mut config = config(2, ClusterProfile::w2k(2));
    config.groups[1] = GroupConfig::new("Files");
    config.groups[1].preferred_owners = vec![A, B];
    config.groups[1].failback = Failback::Window { start: 2, end: 4 };
    let mut lab = FailoverLab::new(config.clone());
    lab.crash(A);
    lab.run(secs(10));
    lab.start(A);
    lab.run(SimDuration::from_mins(100));
    assert_eq!(lab.owner(G), Some(B), "it is half past one");
    lab.run(SimDuration::from_mins(20));
    assert_eq!(lab.owner(G), Some(A), "it is past two");
    assert!(lab.all_online());
    // Without a window, failback is immediate.
    config.groups[1].failback = Failback::Immediate;
    let mut lab = FailoverLab::new(config);
    lab.crash(A);
    lab.run(secs(10));
    assert_eq!(lab.owner(G), Some(B));
    lab.start(A);
    lab.run(secs(1));
    assert_eq!(lab.owner(G), Some(A));
    // A requested move is not a failover, so the group stays where it was put.
    assert_eq!(lab.ask(A, move_to(B)), Ok(()));
    lab.run(SimDuration::from_hours(1));
    assert_eq!(lab.owner(G), Some(B));
}

// cluster rule: group/next-owner
#[test]
fn the_next_owner_follows_the_current_one_in_the_list() {
    let mut config = config(4, ClusterProfile::w2k(2));
    config.groups[1].preferred_owners = vec![C, A];
    let mut lab = FailoverLab::new(config);
    lab.perform(A, move_to(C));
    let mut seen = Vec::new();
    for _ in 0..4 {
        let owner = lab.owner(G).unwrap();
        failures(&mut lab, 4);
        seen.push(owner);
    }
    assert_eq!(seen, [C, A, B, NodeId(4)]);
    assert_eq!(lab.owner(G), Some(C), "once around");
}
