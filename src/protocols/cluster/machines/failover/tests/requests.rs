//! Tests of administrator requests and of database changes at run time.

use super::setup::*;

const CLUSTER_GROUP: GroupId = GroupId(0);

#[test]
fn refusals_have_their_windows_numbers() {
    let mut lab = cluster(3);
    assert_eq!(lab.ask(A, Control::PauseNode(B)), Ok(()));
    lab.crash(C);
    lab.run(secs(10));
    let (nothing, no_group) = (ResourceId(99), GroupId(99));
    let quorum = ResourceId(0);
    let asked = [
        (Control::OnlineResource(nothing), 5007),
        (Control::OnlineGroup(no_group), 5013),
        (Control::OfflineResource(quorum), 5068),
        (Control::OfflineGroup(CLUSTER_GROUP), 5068),
        (Control::FailResource(quorum), 5068),
        (move_to(NodeId(9)), 5042),
        (move_to(C), 5050),
        (move_to(B), 5070),
        (Control::MoveGroup { group: G, to: None }, 5071),
        (Control::PauseNode(C), 5050),
        (Control::ResumeNode(NodeId(9)), 5042),
    ];
    for (control, error) in asked {
        // The answer is the same on every node.
        for node in [A, B] {
            assert_eq!(lab.ask(node, control.clone()), Err(error), "{control:?} at {node:?}");
        }
    }
    assert_eq!(lab.ask(A, Control::PauseNode(B)), Ok(()), "it is paused already");
    lab.perform(B, Control::OfflineResource(TOP));
    assert_eq!(lab.ask(B, Control::FailResource(TOP)), Err(5004));
    assert!(lab.nodes.values().all(|node| node.failover.forwarded.is_empty()));
}

// cluster rule: group/moving
#[test]
fn while_a_group_moves_it_is_not_available() {
    for (profile, error) in [(ClusterProfile::w2k(2), 5012), (ClusterProfile::w2k3(0), 5908)] {
        let mut lab = FailoverLab::new(config(2, profile));
        lab.offline_takes.insert(TOP, secs(30));
        let owner = lab.owner(G).unwrap();
        let other = if owner == A { B } else { A };
        assert_eq!(lab.ask(A, move_to(other)), Ok(()));
        assert_eq!(lab.ask(A, Control::OfflineGroup(G)), Err(error));
        assert_eq!(lab.ask(B, move_to(other)), Err(error));
        lab.run(secs(40));
        assert_eq!(lab.owner(G), Some(other));
        // A move is also refused while a resource is pending.
        lab.silent.push(TOP);
        lab.event(other, TOP, ResourceEvent::Failed);
        lab.run(secs(1));
        assert_eq!(lab.ask(A, move_to(owner)), Err(5023));
    }
}

// cluster rule: resource/persistent-state
#[test]
fn persistent_state_covers_dependencies_and_dependents_and_outlives_the_node() {
    let mut lab = cluster(2);
    lab.perform(B, Control::OfflineResource(MIDDLE));
    let states = |lab: &FailoverLab| [DISK, MIDDLE, TOP].map(|id| lab.state(id));
    let (on, off) = (ResourceState::Online, ResourceState::Offline);
    assert_eq!(states(&lab), [on, off, off]);
    lab.crash(A);
    lab.run(secs(10));
    assert_eq!((lab.owner(G), states(&lab)), (Some(B), [on, off, off]));
    lab.perform(B, Control::OfflineGroup(G));
    assert_eq!(states(&lab), [off, off, off]);
    // Bringing one resource online also starts its dependencies, but not its dependents.
    lab.perform(B, Control::OnlineResource(MIDDLE));
    assert_eq!(states(&lab), [on, on, off]);
    let updates = lab.updates;
    assert_eq!(lab.ask(B, Control::OnlineResource(MIDDLE)), Ok(()));
    assert_eq!(lab.updates, updates, "an unchanged state causes no update");
    lab.perform(B, Control::OnlineGroup(G));
    assert_eq!(states(&lab), [on, on, on]);
}

#[test]
fn an_administrator_fails_a_resource_and_brings_a_failed_one_back() {
    let mut lab = cluster(1);
    lab.fail_online.insert(TOP, 2);
    assert_eq!(lab.ask(A, Control::FailResource(TOP)), Ok(()));
    lab.run(secs(5));
    assert_eq!(lab.state(TOP), ResourceState::Online, "the third restart");
    assert_eq!(lab.ask(A, Control::FailResource(TOP)), Ok(()));
    lab.run(secs(5));
    assert_eq!(lab.state(TOP), ResourceState::Failed, "nowhere to go");
    lab.perform(A, Control::OnlineResource(TOP));
    assert_eq!(lab.state(TOP), ResourceState::Online);
}

// cluster rule: resource/threshold-zero
#[test]
fn a_threshold_of_zero_and_initiate_failure_move_a_group_at_once() {
    let mut config = config(2, ClusterProfile::w2k(2));
    config.resources[4].restart_threshold = Some(0);
    let mut lab = FailoverLab::new(config);
    lab.perform(A, Control::FailResource(TOP));
    assert_eq!(lab.owner(G), Some(B));
}

// cluster rule: group/possible-owners
#[test]
fn one_resource_pins_its_group() {
    let mut config = config(2, ClusterProfile::w2k(2));
    config.resources[4].possible_owners = vec![A];
    let mut lab = FailoverLab::new(config);
    assert_eq!(lab.ask(A, move_to(B)), Err(5071));
    lab.crash(A);
    lab.run(secs(10));
    // Some node must own the group, even though none can run it (KB 313882).
    assert_eq!((lab.owner(G), lab.state(DISK)), (Some(B), ResourceState::Offline));
    assert_eq!(lab.ask(B, Control::OnlineGroup(G)), Err(5071));
    assert_eq!(lab.ask(B, Control::OnlineResource(TOP)), Err(5015));
    assert_eq!(lab.ask(B, Control::OnlineResource(MIDDLE)), Err(5071));
    lab.start(A);
    lab.run(secs(3));
    assert_eq!(lab.owner(G), Some(A));
    assert!(lab.all_online());
    // A node added to the possible owners can run the group.
    let owners = DbData::Texts(vec!["1".into(), "2".into()]);
    let change = lab.nodes[&A].database.set_resource(TOP, "PossibleOwners", owners);
    lab.propose(A, Update::Database([change].into()));
    lab.run(secs(1));
    lab.perform(A, move_to(B));
    assert_eq!(lab.owner(G), Some(B));
}

// cluster rule: group/paused-node
#[test]
fn a_paused_node_takes_no_groups_and_keeps_its_own() {
    let mut lab = cluster(3);
    assert_eq!(lab.ask(C, Control::PauseNode(B)), Ok(()));
    lab.perform(C, Control::PauseNode(A));
    assert_eq!(lab.owner(G), Some(A));
    lab.crash(A);
    lab.run(secs(10));
    assert_eq!(lab.owner(G), Some(C));
    lab.crash(C);
    lab.run(secs(10));
    assert_eq!(lab.owner(G), Some(B), "no other node is up");
    assert!(lab.all_online());
    // The pause ends when the node's service ends.
    lab.start(A);
    lab.run(secs(1));
    lab.perform(B, move_to(A));
    assert_eq!(lab.owner(G), Some(A));
    assert_eq!(lab.ask(A, move_to(B)), Err(5070));
    assert_eq!(lab.ask(A, Control::ResumeNode(B)), Ok(()));
    assert_eq!(lab.ask(A, move_to(B)), Ok(()));
}

#[test]
fn new_resources_appear_offline_and_deleted_ones_vanish() {
    let mut lab = cluster(2);
    let new = resource("new", 1, &[2]);
    let (id, changes) = lab.nodes[&A].database.create_resource(&new, &lab.config).unwrap();
    lab.propose(B, Update::Database(changes.into()));
    lab.run(secs(1));
    lab.configure().resources.push(new);
    assert_eq!(lab.state(id), ResourceState::Offline);
    lab.perform(B, Control::OnlineResource(id));
    assert_eq!(lab.state(id), ResourceState::Online);
    // Dependencies that are set later apply from then on.
    lab.calls.clear();
    let changes = lab.nodes[&A].database.delete_resource(id).unwrap();
    lab.propose(B, Update::Database(changes.into()));
    lab.run(secs(1));
    lab.configure().resources.pop();
    let calls: Vec<_> = lab.calls.iter().map(|c| (c.resource, c.call)).collect();
    assert_eq!(calls, [(id, ResourceCall::Terminate)]);
    assert_eq!(lab.ask(B, Control::OnlineResource(id)), Err(5007));
    assert!(lab.all_online());
}

#[test]
fn a_new_group_is_claimed_by_one_node() {
    let mut lab = cluster(3);
    let mut new = GroupConfig::new("new");
    new.preferred_owners = vec![C];
    let (id, changes) = lab.nodes[&A].database.create_group(&new);
    lab.configure().groups.push(new);
    let before = lab.updates;
    lab.propose(A, Update::Database(changes.into()));
    lab.run(SimDuration::from_mins(1));
    assert_eq!((lab.owner(id), lab.updates - before), (Some(C), 2));
}

#[test]
fn a_request_sent_to_a_node_that_dies_is_answered() {
    let mut lab = cluster(2);
    let request = lab.control(B, Control::OfflineGroup(G));
    lab.crash(A);
    lab.run(secs(10));
    assert_eq!(lab.answers[&request].map_err(|error| error.0), Err(5050));
    let request = lab.control(B, Control::OfflineGroup(G));
    lab.halt(B);
    assert_eq!(lab.answers[&request].map_err(|error| error.0), Err(1722));
}
