//! Tests each invariant with a history that violates it and one that nearly does.

use super::*;
use crate::history::inspector::{ClusterInspector, Findings, SeenCheckpoint};
use crate::host::events::{ClusterProtocolEvent, KeyEvent, entry};
use crate::keys::plan::{ClusterPlan, ClusterPlanExt};
use crate::{DiskId, ResourceState, SaveCause};
use winstorm_base::{SimDuration, SortedSet};
use winstorm_scenario::{Invariant, Plan, Plugins, load};
use winstorm_sim::shared::{BusViolation, Initiator, Signature};

const A: NodeId = NodeId(1);
const B: NodeId = NodeId(2);
const C: NodeId = NodeId(3);
const RESET: HostEventKind = HostEventKind::BusReset { dropped: 1, is_fault: false };
const FILE: &str = "MSCS\\{1}\\00000001.CPT";
const KEY: u64 = 7;

const SCENARIO: &str = r#"
title = "two nodes"
duration = "1h"
subnet.office = "10.1.0.0/24"
host."node-{1..3}" = { on = "office", profile = "w2k", service.Stock = {} }
[cluster.mars]
nodes = ["node-1", "node-2", "node-3"]
networks = { office = "all" }
quorum = "quorum"
disk.quorum = { letter = "Q" }
group.stock.resource.stock = { type = "generic-service", service = "Stock" }
"#;

#[derive(Default)]
struct Fake {
    quorum_owner: Option<NodeId>,
    paused: Vec<NodeId>,
    running: Vec<(NodeId, ResourceId)>,
    sequence: u64,
    resources: Vec<ResourceId>,
    listed: Vec<SeenCheckpoint>,
    files: Vec<String>,
    has_torn_files: bool,
}

impl ClusterInspector for Fake {
    fn is_hung(&self, _: NodeId) -> bool {
        false
    }

    fn is_up(&self, node: NodeId, _: SimTime) -> bool {
        !self.paused.contains(&node)
    }
    fn running(&self, _: NodeId, _: ResourceId) -> Option<(GroupId, String)> {
        Some((GroupId(1), "stock".into()))
    }
    fn running_resource_of(&self, node: NodeId, _: GroupId) -> Option<ResourceId> {
        self.running.iter().find(|(on, _)| *on == node).map(|(_, resource)| *resource)
    }
    fn sequence(&self, _: NodeId) -> Option<u64> {
        Some(self.sequence)
    }
    fn local_sequence(&self, _: NodeId) -> Option<u64> {
        Some(self.sequence)
    }
    fn holds_quorum(&self, node: NodeId) -> bool {
        node == A
    }
    fn resources(&self, _: NodeId) -> Vec<ResourceId> {
        self.resources.clone()
    }
    fn listed(&self, _: NodeId) -> Vec<SeenCheckpoint> {
        self.listed.clone()
    }
    fn listed_for(&self, _: NodeId, resource: ResourceId) -> Vec<SeenCheckpoint> {
        self.listed.iter().filter(|checkpoint| checkpoint.resource == resource).cloned().collect()
    }
    fn checkpoint(&self, node: NodeId, of: ResourceId, number: u32) -> Option<SeenCheckpoint> {
        self.listed_for(node, of).into_iter().find(|checkpoint| checkpoint.number == number)
    }
    fn is_shared(&self, _: NodeId, key: u64) -> bool {
        self.listed.iter().filter(|checkpoint| checkpoint.key == key).count() > 1
    }
    fn has_file(&self, _: NodeId, file: &str) -> Option<bool> {
        Some(self.files.iter().any(|name| name == file))
    }
    fn node(&self, node: NodeId) -> &str {
        ["node 1", "node 2", "node 3"][usize::from(node.0) - 1]
    }
    fn resource(&self, _: NodeId, resource: ResourceId) -> String {
        format!("resource {}", resource.0)
    }
    fn key(&self, _: NodeId, key: u64) -> String {
        format!("key {key:016x}")
    }
    fn files(&self, _: NodeId) -> Vec<String> {
        self.files.iter().filter(|name| *name != LOG).cloned().collect()
    }
    fn is_intact(&self, _: &str) -> bool {
        !self.has_torn_files
    }
    fn witness_restored_at(&self) -> Option<SimTime> {
        None
    }

    fn members(&self, node: NodeId) -> NodeSet {
        NodeSet::only(node)
    }

    fn lost_disks_at(&self, _: NodeId) -> Option<SimTime> {
        None
    }
    fn nodes(&self, _: NodeId) -> NodeSet {
        [A, B, C].into_iter().collect()
    }
    fn switches(&self, _: NodeId) -> crate::StartSwitches {
        crate::StartSwitches::default()
    }

    fn lacks_quorum(&self, node: NodeId, holds_disk: bool) -> bool {
        self.quorum_owner == Some(node) && !holds_disk
    }
    fn is_majority(&self, _: NodeId, nodes: NodeSet) -> bool {
        nodes.len() > 1
    }
}

#[derive(Default)]
struct Found {
    violations: Vec<Violation>,
    deadlines: SortedSet<SimTime>,
}

impl Findings for Found {
    fn checked(&mut self, _: Invariant) {}
    fn violated(&mut self, violation: Violation) {
        self.violations.push(violation);
    }
    fn set_deadline(&mut self, at: SimTime) {
        self.deadlines.insert(at);
    }
}

struct History {
    plan: Plan,
    invariants: Invariants,
    cluster: Fake,
    found: Found,
    at: SimTime,
    /// The group's resource.
    stock: ResourceId,
}

impl History {
    /// Creates the history of a three-node cluster with the given profile. The cluster's `stock`
    /// resource has one registry checkpoint, whose file already exists.
    fn new(profile: ClusterProfile) -> History {
        let none = |_: &str| Err(String::new());
        let plugins = Plugins::new(&[
            winstorm_netbios::wins_plugin(),
            winstorm_netbios::nbt_plugin(),
            winstorm_netbios::names_plugin(),
            winstorm_scenario::actions::common_plugin(),
            winstorm_scenario::actions::registries_plugin(),
            crate::plugin::plugin(),
        ])
        .unwrap();
        let mut plan = load(&plugins, "story.toml", SCENARIO, &[], &none).expect("a scenario");
        plan.parts.of_mut::<ClusterPlan>()[0].config.profile = profile;
        let resources = &plan.clusters()[0].config.resources;
        let stock = resources.iter().position(|r| r.name == "stock").expect("it is there");
        let stock = ResourceId(stock as u16);
        let file = FILE.to_string();
        let listed = vec![SeenCheckpoint { resource: stock, number: 1, key: KEY, file, digest: 5 }];
        let cluster = Fake {
            resources: vec![stock],
            listed,
            files: vec![FILE.into(), LOG.into()],
            ..Fake::default()
        };
        let at = SimTime::ZERO;
        let mut history = History {
            plan,
            invariants: Invariants::default(),
            cluster,
            found: Found::default(),
            at,
            stock,
        };
        for node in [A, B, C] {
            history.members(node, [A, B, C]);
        }
        history
    }

    fn w2k() -> History {
        History::new(ClusterProfile::w2k(4))
    }

    fn emit(&mut self, node: NodeId, what: HostEventKind) {
        self.at += SimDuration::from_millis(10);
        let History { plan, invariants, cluster, found, at: now, .. } = self;
        let plan = &plan.clusters()[0];
        while let Some(at) = found.deadlines.first().copied().filter(|at| at < now) {
            found.deadlines.remove(&at);
            invariants.on_deadline(&mut Checks { at, plan, cluster, out: found });
        }
        invariants.on_event(what, &mut Checks { at: *now, plan, cluster, out: found }.of(node));
    }

    fn report(&mut self, node: NodeId, event: ClusterProtocolEvent) {
        self.emit(node, HostEventKind::Protocol(std::any::Any::type_id(&event), &event));
    }

    fn seen(&mut self, node: NodeId, observation: ClusterObservation) {
        self.report(node, ClusterProtocolEvent::Observed(observation));
    }

    /// Ends the cluster service on each of `nodes`.
    fn down(&mut self, nodes: &[NodeId]) {
        nodes
            .iter()
            .for_each(|&node| self.report(node, ClusterProtocolEvent::Down(ExitReason::Stopped)));
    }

    fn holds_quorum(&mut self, node: NodeId, held: bool) {
        self.seen(node, ClusterObservation::DiskHeld { disk: DiskId(0), held });
    }

    fn members(&mut self, node: NodeId, members: impl IntoIterator<Item = NodeId>) {
        self.seen(node, ClusterObservation::Members(members.into_iter().collect()));
    }

    fn runs(&mut self, node: NodeId, runs: bool) {
        let resource = self.stock;
        self.cluster.running.retain(|(on, _)| *on != node);
        self.report(node, ClusterProtocolEvent::ResourceRuns { resource, runs });
        if runs {
            self.cluster.running.push((node, resource));
        }
    }

    fn state(&mut self, node: NodeId, state: ResourceState) {
        let resource = self.stock;
        self.seen(node, ClusterObservation::Resource { resource, state });
    }

    fn key(&mut self, node: NodeId, event: KeyEvent, digest: u64) {
        self.report(node, ClusterProtocolEvent::Key { key: KEY, event, digest });
    }

    fn saving(&mut self, node: NodeId, digest: u64) {
        let (resource, cause) = (self.stock, SaveCause::Changed);
        let saving = ClusterObservation::CheckpointSaving { resource, number: 1, cause, digest };
        self.seen(node, saving);
    }

    fn saved(&mut self, node: NodeId, digest: u64) {
        let resource = self.stock;
        self.seen(node, ClusterObservation::CheckpointSaved { resource, number: 1, digest });
    }

    fn restored(&mut self, node: NodeId, digest: Option<u64>) {
        let resource = self.stock;
        self.seen(node, ClusterObservation::CheckpointRestored { resource, number: 1, digest });
    }

    fn watched(&mut self, node: NodeId, watched: bool) {
        let resource = self.stock;
        self.seen(node, ClusterObservation::CheckpointWatched { resource, number: 1, watched });
    }

    /// Makes `nodes` apply an update, which the first of them then confirms.
    fn update(&mut self, nodes: &[NodeId], sequence: u64, digest: u64) {
        for &node in nodes {
            self.seen(node, ClusterObservation::Applied { sequence, digest, is_routine: false });
        }
        self.seen(nodes[0], ClusterObservation::Committed { sequence, digest, is_routine: false });
    }

    fn violated(&self) -> Vec<&'static str> {
        self.found.violations.iter().filter_map(|violation| violation.invariant).collect()
    }

    fn quirks(&self) -> Vec<Option<&'static str>> {
        let quirk = |violation: &Violation| match violation.excuse {
            Some(Excuse::Defect(article)) => Some(article),
            _ => None,
        };
        self.found.violations.iter().map(quirk).collect()
    }
}

#[test]
fn a_group_on_two_nodes_breaks_one_owner() {
    let mut history = History::w2k();
    history.runs(A, true);
    history.runs(A, false);
    history.runs(B, true);
    assert_eq!(history.violated(), [""; 0]);
    history.runs(A, true);
    assert_eq!(history.violated(), ["one-owner"]);
}

/// Checks that node B violates an invariant if it keeps its group after losing membership, and does
/// not if it releases the group in time. `start` sets up the situation.
fn has_to_give_up_in_time(start: impl Fn(&mut History)) {
    for gives_up in [true, false] {
        let mut history = History::w2k();
        start(&mut history);
        assert_eq!(history.violated(), [""; 0]);
        if gives_up {
            history.runs(B, false);
        }
        history.at += removal_detection_time(&ClusterProfile::w2k(4));
        history.members(A, [A]);
        assert_eq!(history.violated().len(), usize::from(!gives_up), "{:?}", history.violated());
    }
}

#[test]
fn a_removed_node_has_to_give_its_groups_up_in_time() {
    has_to_give_up_in_time(|history| {
        history.runs(B, true);
        history.members(A, [A]);
        history.runs(A, true);
    });
}

#[test]
fn a_removed_node_may_restart_what_it_still_owns() {
    has_to_give_up_in_time(|history| {
        history.members(A, [A]);
        history.runs(A, true);
        history.runs(B, true);
    });
}

#[test]
fn a_paused_node_that_resumes_has_to_give_its_groups_up_in_time() {
    let knows = removal_detection_time(&ClusterProfile::w2k(4));
    for gives_up in [true, false] {
        let mut history = History::w2k();
        history.runs(A, true);
        history.cluster.paused.push(A);
        history.runs(B, true);
        history.at += knows;
        history.members(B, [B]);
        history.cluster.paused.clear();
        if gives_up {
            history.runs(A, false);
        }
        assert_eq!(history.violated(), [""; 0]);
        history.at += knows;
        history.members(B, [B]);
        assert_eq!(history.violated().len(), usize::from(!gives_up), "{:?}", history.violated());
    }
}

#[test]
fn a_paused_node_that_still_runs_a_group_breaks_nothing() {
    let mut history = History::w2k();
    history.runs(A, true);
    history.cluster.paused.push(A);
    history.runs(B, true);
    assert_eq!(history.violated(), [""; 0]);
}

#[test]
fn a_write_onto_anothers_volume_violates_one_writer_as_documented() {
    let nodes = [Initiator(0), Initiator(1)];
    let violation = BusViolation::TwoWriters { disk: Signature(1), nodes };
    for (profile, is_mounted_twice, quirk) in [
        (ClusterProfile::w2k(4), true, None),
        (ClusterProfile::nt40(6), true, Some("Q289863")),
        (ClusterProfile::nt40(6), false, None),
    ] {
        let mut history = History::new(profile);
        for node in [A, B, C] {
            history.seen(node, ClusterObservation::Joined);
        }
        history.seen(B, ClusterObservation::ArbitrationBegan { challenge: true });
        for node in [A, B] {
            history.seen(
                node,
                ClusterObservation::DiskHeld { disk: DiskId(1), held: is_mounted_twice },
            );
        }
        // All nodes share one membership again.
        history.members(A, [A, B, C]);
        history.emit(B, HostEventKind::Violated(violation));
        assert_eq!((history.violated(), history.quirks()), (vec!["one-writer"], vec![quirk]));
    }
}

#[test]
fn a_quorum_held_twice_breaks_one_holder() {
    let mut history = History::w2k();
    history.holds_quorum(A, true);
    history.holds_quorum(A, false);
    history.holds_quorum(B, true);
    history.down(&[B]);
    history.holds_quorum(A, true);
    assert_eq!(history.violated(), [""; 0]);
    history.holds_quorum(B, true);
    assert_eq!(history.violated(), ["one-holder"]);
}

#[test]
fn a_quorum_taken_by_a_node_that_boots_is_as_its_article_says() {
    for (is_member, challenges, quirk) in
        [(false, true, Some("Q248663")), (true, true, Some("Q289863")), (true, false, None)]
    {
        let mut history = History::new(ClusterProfile::nt40(6));
        history.holds_quorum(A, true);
        if is_member {
            history.seen(B, ClusterObservation::Joined);
        }
        if challenges {
            history.seen(B, ClusterObservation::ArbitrationBegan { challenge: true });
        }
        history.holds_quorum(B, true);
        assert_eq!(history.quirks(), [quirk]);
    }
}

#[test]
fn a_bus_reset_in_the_middle_of_a_challenge_may_cost_a_live_holder_the_quorum() {
    for (resets, expected) in [(1, vec!["one-holder"]), (2, vec![])] {
        let mut history = History::w2k();
        history.holds_quorum(A, true);
        history.seen(B, ClusterObservation::ArbitrationBegan { challenge: true });
        (0..resets).for_each(|_| history.emit(B, RESET));
        history.holds_quorum(B, true);
        assert_eq!(history.violated(), expected);
    }
}

#[test]
fn designated_holder_gets_the_disk_before_the_last_one_notices_a_bus_reset() {
    let wait = ClusterProfile::w2k(4).reservation_renewal;
    for (reset, waits, expected) in [
        (true, SimDuration::ZERO, vec![]),
        (true, wait, vec!["one-holder"]),
        (false, SimDuration::ZERO, vec!["one-holder"]),
    ] {
        let mut history = History::w2k();
        history.holds_quorum(A, true);
        // A lost challenge has no bearing on the next one.
        history.seen(B, ClusterObservation::ArbitrationBegan { challenge: true });
        (0..2).for_each(|_| history.emit(B, RESET));
        history.seen(B, ClusterObservation::ArbitrationEnded { won: false });
        history.at += wait;
        if reset {
            history.emit(B, HostEventKind::BusReset { dropped: 1, is_fault: true });
        }
        history.at += waits;
        history.holds_quorum(B, true);
        assert_eq!(history.violated(), expected);
    }
}

#[test]
fn updates_that_differ_come_late_or_are_left_out_break_their_order() {
    let mut history = History::w2k();
    history.update(&[A, B, C], 1, 10);
    history.update(&[B, A, C], 2, 20);
    assert_eq!(history.violated(), [""; 0]);
    history.seen(A, ClusterObservation::Applied { sequence: 3, digest: 30, is_routine: false });
    history.seen(B, ClusterObservation::Applied { sequence: 3, digest: 31, is_routine: false });
    assert_eq!(history.violated(), ["update-order"]);
    history.seen(A, ClusterObservation::Applied { sequence: 2, digest: 20, is_routine: false });
    assert_eq!(history.violated().len(), 2, "backwards");
    history.seen(C, ClusterObservation::Applied { sequence: 4, digest: 40, is_routine: false });
    assert_eq!(history.violated().len(), 3, "one left out");
    history.report(B, ClusterProtocolEvent::Down(ExitReason::Halted(HaltReason::UpdateFailed)));
    assert_eq!(history.violated(), ["update-order"; 4]);
}

#[test]
fn a_number_that_only_the_dead_have_used_is_given_out_again() {
    let mut history = History::w2k();
    history.update(&[A, B], 1, 10);
    history.seen(A, ClusterObservation::Applied { sequence: 2, digest: 20, is_routine: false });
    history.down(&[A]);
    history.members(B, [B]);
    history.update(&[B], 2, 21);
    assert_eq!(history.violated(), [""; 0]);
}

/// Checks that a node must stop in time if it reuses the sequence number of a confirmed update.
///
/// A node that was paused may reuse a number before it learns that it was removed from the cluster.
/// If that node keeps running as a member, the confirmed update is lost.
#[test]
fn a_paused_node_that_reuses_a_confirmed_number_has_to_stop_in_time() {
    for stops in [true, false] {
        let mut history = History::w2k();
        history.members(B, [B, C]);
        history.update(&[B, C], 1, 10);
        history.down(&[B, C]);
        history.members(A, [A]);
        history.cluster.paused.push(A);
        history.seen(A, ClusterObservation::Applied { sequence: 1, digest: 11, is_routine: false });
        history.cluster.paused.clear();
        if stops {
            history.down(&[A]);
        }
        history.at += removal_detection_time(&ClusterProfile::w2k(4));
        history.members(A, [A]);
        assert_eq!(history.violated().len(), usize::from(!stops), "{:?}", history.violated());
    }
}

#[test]
fn a_number_that_was_confirmed_is_not_given_to_another_change() {
    for (confirmed, expected) in [(true, vec!["nothing-committed-lost"]), (false, vec![])] {
        let mut history = History::w2k();
        history.members(B, [B, C]);
        for node in [B, C] {
            history.seen(
                node,
                ClusterObservation::Applied { sequence: 1, digest: 10, is_routine: false },
            );
        }
        if confirmed {
            history.seen(
                B,
                ClusterObservation::Committed { sequence: 1, digest: 10, is_routine: false },
            );
        }
        history.down(&[B, C]);
        history.members(A, [A]);
        history.seen(A, ClusterObservation::Applied { sequence: 1, digest: 11, is_routine: false });
        assert_eq!(history.violated(), [""; 0], "the node may still read the log and halt");
        history.at += removal_detection_time(&ClusterProfile::w2k(4));
        history.members(A, [A]);
        assert_eq!(history.violated(), expected);
    }
}

#[test]
fn a_change_lost_in_a_split_cluster_is_as_documented_after_the_reunion_too() {
    let mut history = History::new(ClusterProfile::nt40(6));
    history.seen(A, ClusterObservation::ArbitrationBegan { challenge: true });
    for (node, digest) in [(B, 10), (A, 11)] {
        history.members(node, [node]);
        history.update(&[node], 1, digest);
    }
    for node in [A, B, C] {
        history.members(node, [A, B, C]);
        history.seen(node, ClusterObservation::Joined);
    }
    history.at += removal_detection_time(&ClusterProfile::nt40(6));
    history.members(A, [A, B, C]);
    assert_eq!(history.violated(), ["nothing-committed-lost"]);
    assert_eq!(history.quirks(), [Some("Q289863")]);
}

/// Builds a history in which updates 1 to 3 are logged while node 3 is down, all nodes lose power,
/// and node 2 forms a new cluster.
///
/// `replayed` lists the sequence number and digest of each update that node 2 replays. `has` is the
/// sequence number that its database ends up with.
fn form(profile: ClusterProfile, has: u64, replayed: &[(u64, u64)]) -> History {
    let mut history = History::new(profile);
    for node in [A, B] {
        history.members(node, [A, B]);
    }
    (1..=3).for_each(|n| history.update(&[A, B], n, n * 10));
    history.down(&[A, B]);
    history.cluster.sequence = has;
    history.seen(B, ClusterObservation::ReplayBegan { sequence: 1 });
    for &(sequence, digest) in replayed {
        history.seen(B, ClusterObservation::Replayed { sequence, digest });
    }
    history.seen(B, ClusterObservation::Formed);
    history
}

#[test]
fn a_confirmed_change_that_is_not_replayed_is_lost() {
    let w2k = || ClusterProfile::w2k(4);
    let lost = ["nothing-committed-lost"];
    assert_eq!(form(w2k(), 3, &[(2, 20), (3, 30)]).violated(), [""; 0]);
    assert_eq!(form(w2k(), 4, &[(2, 20), (3, 30), (4, 40)]).violated(), [""; 0], "never told");
    assert_eq!(form(w2k(), 2, &[(2, 20)]).violated(), lost, "the end is cut off");
    assert_eq!(form(w2k(), 3, &[(3, 30)]).violated(), lost, "one is left out");
    assert_eq!(form(w2k(), 3, &[(2, 21), (3, 30)]).violated(), lost, "another with its number");
    let history = form(ClusterProfile::nt40(6), 3, &[(3, 30)]);
    assert_eq!(history.quirks(), [None], "the log was never full");
    let history = form(ClusterProfile::nt40(4), 2, &[(2, 20)]);
    assert_eq!(history.quirks(), [None], "the checkpoint was loaded");
}

#[test]
fn an_old_database_is_as_documented_only_if_the_log_was_unusable() {
    for (has_log, quirk) in [(true, None), (false, Some("Q217147"))] {
        let mut history = History::new(ClusterProfile::w2k3(2));
        history.members(A, [A]);
        history.update(&[A], 1, 10);
        history.down(&[A]);
        history.cluster.files.retain(|name| has_log || name != LOG);
        history.seen(B, ClusterObservation::ArbitrationEnded { won: true });
        history.seen(B, ClusterObservation::Formed);
        assert_eq!(history.quirks(), [quirk]);
    }
}

#[test]
fn what_was_changed_while_all_were_up_need_not_be_in_the_log() {
    let mut history = History::w2k();
    history.update(&[A, B, C], 1, 10);
    history.down(&[A, B, C]);
    history.seen(B, ClusterObservation::Formed);
    assert_eq!(history.violated(), [""; 0]);
}

/// A resource that is taken offline while it starts is terminated, so it owes no final save.
#[test]
fn a_final_save_is_owed_only_after_the_resource_is_online() {
    for (is_online, expected) in [(false, vec![]), (true, vec!["saved-is-restored"])] {
        let mut history = History::w2k();
        history.state(A, ResourceState::OnlinePending);
        history.key(A, KeyEvent::Changed, 1);
        history.key(A, KeyEvent::Changed, 2);
        if is_online {
            history.state(A, ResourceState::Online);
        }
        history.state(A, ResourceState::OfflinePending);
        history.key(A, KeyEvent::Unwatched, 2);
        history.state(A, ResourceState::Offline);
        assert_eq!(history.violated(), expected);
    }
}

#[test]
fn a_planned_move_brings_what_was_saved_last() {
    for (found, expected) in [(11, vec![]), (10, vec!["saved-is-restored"])] {
        let mut history = History::w2k();
        history.saving(A, 10);
        history.saved(A, 10);
        history.watched(A, false);
        history.saving(A, 11);
        history.saved(A, 11);
        history.restored(B, Some(found));
        assert_eq!(history.violated(), expected);
    }
}

/// A planned move must save pending registry changes even if the save delay has not elapsed. A
/// resource that has failed is exempt.
#[test]
fn a_change_that_is_given_up_is_saved_unless_its_resource_had_failed() {
    for (saves, fails, expected) in
        [(true, false, vec![]), (false, true, vec![]), (false, false, vec!["saved-is-restored"])]
    {
        let mut history = History::w2k();
        history.key(A, KeyEvent::Changed, 1);
        history.key(A, KeyEvent::Changed, 2);
        if fails {
            history.state(A, ResourceState::Failed);
        }
        history.state(A, ResourceState::OfflinePending);
        history.key(A, KeyEvent::Unwatched, 2);
        if saves {
            history.key(A, KeyEvent::Saved, 2);
        }
        history.state(A, ResourceState::Offline);
        assert_eq!(history.violated(), expected);
    }
}

/// If a node dies during the final save of a key, the next owner may restore either that save or
/// the one before it. Restoring any other state violates `saved-is-restored`.
#[test]
fn node_that_dies_during_release_leaves_its_last_save_or_the_one_before() {
    for (found, expected) in [(10, vec![]), (11, vec![]), (12, vec!["saved-is-restored"])] {
        let mut history = History::w2k();
        history.saving(C, 12);
        history.saving(A, 10);
        history.watched(A, false);
        history.saved(A, 10);
        history.saving(A, 11);
        history.down(&[A]);
        history.restored(B, Some(found));
        assert_eq!(history.violated(), expected, "{found}");
    }
}

/// After a crash, the restored checkpoint must match either the last completed save or a save that
/// was in progress.
#[test]
fn a_crash_leaves_a_state_that_was_saved() {
    for (found, expected) in [
        (11, vec![]),
        (12, vec![]),
        (10, vec!["newest-is-restored"]),
        (99, vec!["newest-is-restored"]),
    ] {
        let mut history = History::w2k();
        for digest in [10, 11] {
            history.saving(A, digest);
            history.saved(A, digest);
        }
        history.saving(A, 12);
        history.down(&[A]);
        history.restored(B, Some(found));
        assert_eq!(history.violated(), expected, "{found}");
    }
}

/// Restoring a key to contents that were never saved violates the `restored-was-saved` invariant.
/// On NT 4.0, the known defect Q216064 explains that only if the file is damaged.
#[test]
fn a_mixture_is_not_a_saved_state() {
    for (profile, is_torn, quirk) in [
        (ClusterProfile::w2k(4), true, None),
        (ClusterProfile::nt40(6), true, Some("Q216064")),
        (ClusterProfile::nt40(6), false, None),
    ] {
        let mut history = History::new(profile);
        history.cluster.has_torn_files = is_torn;
        history.key(A, KeyEvent::Saved, 10);
        history.key(A, KeyEvent::Saved, 11);
        history.key(B, KeyEvent::Restored, 10);
        assert_eq!(history.violated(), [""; 0]);
        history.key(B, KeyEvent::Restored, 12);
        assert_eq!(
            (history.violated(), history.quirks()),
            (vec!["restored-was-saved"], vec![quirk])
        );
    }
}

#[test]
fn code_starts_after_its_keys_are_restored() {
    for (how, expected) in
        [(Some(Some(10)), vec![]), (Some(None), vec![]), (None, vec!["restored-before-start"])]
    {
        let mut history = History::w2k();
        history.state(B, ResourceState::OnlinePending);
        if let Some(digest) = how {
            history.restored(B, digest);
        }
        history.runs(B, true);
        assert_eq!(history.violated(), expected, "{how:?}");
    }
}

#[test]
fn a_failed_restore_changes_nothing() {
    let mut history = History::w2k();
    history.key(B, KeyEvent::NotRestored, 5);
    assert_eq!(history.violated(), [""; 0]);
    history.key(B, KeyEvent::Spoilt, 6);
    assert_eq!(history.violated(), ["failed-restore-changes-nothing"]);
}

#[test]
fn what_is_deleted_leaves_neither_an_entry_nor_a_file() {
    let at = SimTime::ZERO;
    let end = |change: &dyn Fn(&mut Fake)| {
        let mut history = History::w2k();
        change(&mut history.cluster);
        let (plan, cluster) = (&history.plan.clusters()[0], &history.cluster);
        Invariants::default().end(&mut Checks { at, plan, cluster, out: &mut history.found });
        history.violated().len()
    };
    assert_eq!(end(&|_| ()), 0);
    assert_eq!(end(&|cluster| cluster.resources.clear()), 1, "the entry");
    assert_eq!(end(&|cluster| cluster.listed.clear()), 1, "the file");
    assert_eq!(end(&|cluster| (cluster.listed.clear(), cluster.files.clear()).0), 0);
}

#[test]
fn two_nodes_that_watch_one_key_break_one_watcher() {
    let mut history = History::w2k();
    history.watched(A, true);
    history.watched(A, false);
    history.watched(B, true);
    history.cluster.paused.push(B);
    history.watched(A, true);
    history.down(&[A]);
    history.cluster.paused.clear();
    assert_eq!(history.violated(), [""; 0]);
    history.watched(A, true);
    assert_eq!(history.violated(), ["one-watcher"]);
}

#[test]
fn a_key_whose_file_is_lost_is_as_the_node_has_it() {
    for (digest, is_notified, expected) in
        [(5, false, vec![]), (6, true, vec![]), (6, false, vec!["nothing-comes-from-nothing"])]
    {
        let mut history = History::w2k();
        history.cluster.files.clear();
        history.state(B, ResourceState::OnlinePending);
        history.key(B, KeyEvent::Watched, 5);
        if is_notified {
            history.key(B, KeyEvent::Changed, 6);
        }
        history.cluster.listed[0].digest = digest;
        history.runs(B, true);
        assert_eq!(history.violated(), expected);
    }
    let mut history = History::w2k();
    history.cluster.files.clear();
    history.restored(B, Some(10));
    assert_eq!(history.violated(), ["nothing-comes-from-nothing"], "from a disk that was wiped");
}

#[test]
fn a_change_during_a_save_is_saved_after_it() {
    for is_saved in [true, false] {
        let mut history = History::w2k();
        history.key(A, KeyEvent::Watched, 1);
        history.key(A, KeyEvent::Changed, 2);
        history.key(A, KeyEvent::Saved, 2);
        history.saving(A, 20);
        history.key(A, KeyEvent::Changed, 3);
        // The change must be saved no matter how long the disk takes.
        history.at += SimDuration::from_mins(2);
        history.members(A, [A]);
        history.saved(A, 20);
        history.at += ClusterProfile::w2k(4).checkpoint_save_delay;
        if is_saved {
            history.key(A, KeyEvent::Saved, 3);
        }
        history.at += SimDuration::from_secs(1);
        history.members(A, [A]);
        assert_eq!(history.violated().len(), usize::from(!is_saved), "{:?}", history.violated());
    }
}

#[test]
fn a_disk_that_is_full_may_be_tried_again_later() {
    let mut history = History::w2k();
    history.key(A, KeyEvent::Watched, 1);
    history.key(A, KeyEvent::Changed, 2);
    history.key(A, KeyEvent::Saved, 2);
    history.saving(A, 20);
    history.key(A, KeyEvent::Changed, 3);
    history.emit(A, HostEventKind::Logged(entry(1080)));
    history.key(A, KeyEvent::Changed, 4);
    history.at += SimDuration::from_secs(59);
    history.members(A, [A]);
    assert_eq!(history.violated(), [""; 0]);
    history.at += SimDuration::from_secs(3);
    history.members(A, [A]);
    assert_eq!(history.violated(), ["changes-are-saved"]);
}

#[test]
fn a_quorum_owner_without_the_disk_must_regain_it_or_halt() {
    let held = |held| ClusterObservation::DiskHeld { disk: crate::DiskId(0), held };
    for (regains, halts, violations) in [(false, false, 1), (true, false, 0), (false, true, 0)] {
        let mut history = History::w2k();
        history.cluster.quorum_owner = Some(A);
        history.seen(A, held(false));
        if regains {
            history.seen(A, held(true));
        }
        if halts {
            history.down(&[A]);
        }
        history.at += SimDuration::from_mins(2);
        history.members(B, [A, B, C]);
        let found =
            history.found.violations.iter().filter(|found| found.is_of(invariant::QUORUM_HELD));
        assert_eq!(found.count(), violations);
    }
}
