//! Checks the cluster invariants, which are listed in [`rule`], during a run. A violation fails the
//! run unless the scenario expects it by naming the documented fault that explains it.
//!
//! A node that is paused, or whose service is hung, does not count as up. After it resumes, it
//! counts as up only once it has had time to learn whether the others continued without it.
//!
//! A node that the others have removed from the membership cannot know this until its own regroup
//! and arbitration have ended. Until then, only disk reservations keep it from using what it owned,
//! which `one-writer` checks. Anything it still runs after that time is a violation.

use super::checkpoint_invariants::CheckpointChecker;
use super::describe::describe_overwrite;
use super::inspector::{CheckContext, ClusterInspector, ClusterViolation, removal_detection_time};
use crate::model::events::ClusterProtocolEvent;
use crate::model::metrics::rule;
use crate::model::plan::ClusterPlan;
use crate::{ClusterObservation, ClusterProfile, GroupId, HaltReason, NodeId, NodeSet, ResourceId};
use std::collections::BTreeMap;
use winstorm_base::SimTime;
use winstorm_sim::HostEventKind;
use winstorm_sim::shared::BusViolation;

/// The maximum number of violations kept. Further ones add no information.
const VIOLATIONS_MAX: usize = 1000;
/// The maximum number of global updates whose digests are kept, far more than are ever in flight at
/// once.
const UPDATES_MAX: usize = 4096;

/// The invariant checker for one cluster.
#[derive(Debug, Default)]
pub(super) struct Invariants {
    pub violations: Vec<ClusterViolation>,
    updates: BTreeMap<u64, u64>,
    last_applied: BTreeMap<NodeId, u64>,
    /// The digests of the confirmed changes that must be in the quorum log, by sequence number.
    ///
    /// Only changes that were confirmed while a node was down are included, because nothing is
    /// logged while all nodes are up. In every version, unlogged changes can be lost if all nodes
    /// lose power at once (Q216064, Q217147).
    committed: BTreeMap<u64, u64>,
    /// The quorum log that each node replayed when it formed the cluster.
    ///
    /// Each value holds the sequence number at which the replay began, and the digests of the
    /// replayed changes by sequence number.
    replayed: BTreeMap<NodeId, (u64, BTreeMap<u64, u64>)>,
    members: BTreeMap<NodeId, NodeSet>,
    /// For each update, by sequence number, whether at least one node was down when the update was
    /// first applied. Only such updates are checked for loss.
    logged: BTreeMap<u64, bool>,
    /// The deadlines by which nodes that were removed from the cluster must stop running a group.
    /// Each entry is `(deadline, group, new owner, former owner)`.
    release_deadlines: Vec<(SimTime, GroupId, NodeId, NodeId)>,
    /// The nodes that believe they hold the quorum disk.
    ///
    /// Data disks are not tracked, because the winner of an arbitration may take a data disk from a
    /// node that is still arbitrating. The winner's reservation then blocks the other node's
    /// writes, which the `one-writer` invariant checks.
    holders: NodeSet,
    /// For each node that is challenging for the quorum disk, the number of bus resets since its
    /// challenge began, including its own reset.
    ///
    /// After more than one reset, a running holder may have lost its reservation without noticing.
    resets: BTreeMap<NodeId, u32>,
    /// The time until which the holder of the quorum disk may not know that a bus reset broke its
    /// reservation. Each entry is keyed by the node that reset the bus, or by `None` for a reset
    /// caused by a fault.
    ///
    /// The holder notices the reset when it next renews the reservation. Until then, a node that is
    /// chosen as the new owner can take the disk without a challenge.
    unaware_until: BTreeMap<Option<NodeId>, SimTime>,
    /// The pending checks on nodes that reused the sequence number of a confirmed update for a new
    /// update. The check is delayed because such a node may not yet know that it has been removed
    /// from the cluster.
    ///
    /// Each entry is `(time of the check, node, sequence number)`.
    reused: Vec<(SimTime, NodeId, u64)>,
    /// The nodes that have formed or joined since their service started.
    in_cluster: NodeSet,
    /// Whether any node has challenged for or defended the quorum since all nodes last agreed on
    /// the membership. A violation is attributed to unsafe arbitration only while this is `true`.
    disputed: bool,
    watchers: BTreeMap<(ResourceId, u32), NodeSet>,
    oracles: CheckpointChecker,
}

impl Invariants {
    /// Processes one event from a node of this cluster.
    pub(super) fn on_event(
        &mut self,
        at: SimTime,
        what: HostEventKind,
        node: NodeId,
        plan: &ClusterPlan,
        look: &dyn ClusterInspector,
    ) {
        let scene = &mut CheckContext { at, node, plan, look, found: Vec::new() };
        let profile = scene.profile();
        if !self.release_deadlines.is_empty() {
            self.check_release_deadlines(scene);
        }
        self.oracles.overdue(scene);
        match (what, what.protocol_event()) {
            (_, Some(&ClusterProtocolEvent::ResourceRuns { resource, runs: true })) => {
                self.one_owner(scene, resource);
                self.oracles.runs(scene, resource);
            }
            (HostEventKind::Violated(BusViolation::TwoWriters { disk, nodes }), _) => {
                // Two nodes that have mounted the same disk keep writing even after they share a
                // membership again.
                let quirk = profile.arbitration_min.is_zero().then_some("Q289863");
                let [last, writer] = nodes.map(|node| look.node(NodeId(node.0 + 1)));
                scene.violation(
                    rule::ONE_WRITER,
                    quirk,
                    format!("{writer} {}", describe_overwrite(disk, last)),
                );
            }
            (_, Some(&ClusterProtocolEvent::Down(why))) => self.down(scene, why),
            (HostEventKind::BusReset { is_fault, .. }, _) => {
                let by = (!is_fault).then_some(node);
                self.unaware_until.insert(by, at + profile.reservation_renewal);
                self.resets.values_mut().for_each(|resets| *resets += 1);
            }
            (HostEventKind::Logged(entry), _) => self.oracles.logged(at, node, entry.id, profile),
            (_, Some(&ClusterProtocolEvent::Key { key, event, digest })) => {
                self.oracles.key(scene, key, event, digest);
            }
            (_, Some(&ClusterProtocolEvent::Observed(observation))) => {
                self.observed(scene, observation);
                self.oracles.observed(scene, observation);
            }
            _ => {}
        }
        if !self.reused.is_empty() {
            self.check_reused_sequences(scene);
        }
        self.violations.append(&mut scene.found);
        self.violations.truncate(VIOLATIONS_MAX);
    }

    /// Returns `"Q289863"` if an arbitration has taken place and this Windows version arbitrates
    /// unsafely. The string identifies the Knowledge Base article that documents the bug.
    fn dispute(&self, profile: &ClusterProfile) -> Option<&'static str> {
        let is_unsafe = self.disputed && profile.arbitration_min.is_zero();
        is_unsafe.then_some("Q289863")
    }

    /// Marks the dispute over the quorum as over, if every node is in the cluster and sees all
    /// nodes as members.
    fn settle(&mut self, plan: &ClusterPlan) {
        let all: NodeSet = plan.config.node_ids().collect();
        self.disputed &=
            self.in_cluster != all || !all.iter().all(|node| self.members.get(&node) == Some(&all));
    }

    fn down(&mut self, scene: &mut CheckContext, why: Option<HaltReason>) {
        let node = scene.node;
        if why == Some(HaltReason::UpdateFailed) {
            scene.blame(rule::UPDATE_ORDER, None, "cannot apply an update that others have");
        }
        self.last_applied.remove(&node);
        self.replayed.remove(&node);
        self.holders.remove(node);
        self.in_cluster.remove(node);
        self.resets.remove(&node);
        self.reused.retain(|(_, of, _)| *of != node);
        self.watchers.values_mut().for_each(|nodes| nodes.remove(node));
        self.oracles.down(node);
    }

    fn one_owner(&mut self, scene: &mut CheckContext, resource: ResourceId) {
        let CheckContext { at, node, plan, look, .. } = *scene;
        let Some((group, mine)) = look.running(node, resource) else { return };
        if !look.is_up(node, at) {
            return;
        }
        for other in plan.config.node_ids().filter(|&other| other != node) {
            let Some(r) = look.running_resource_of(other, group) else { continue };
            if !look.is_up(other, at) {
                self.release_deadlines.push((
                    at + removal_detection_time(&plan.config.profile),
                    group,
                    node,
                    other,
                ));
                continue;
            }
            // Determine which of the two was removed: the other node, or this one, which is
            // restarting what it still owns.
            let knows = |a, b| self.members.get(&a).is_some_and(|members| members.contains(b));
            let expelled = match (knows(node, other), knows(other, node)) {
                (false, _) => Some((node, other)),
                (true, false) => Some((other, node)),
                (true, true) => None,
            };
            if let Some((owner, expelled)) = expelled {
                self.release_deadlines.push((
                    at + removal_detection_time(&plan.config.profile),
                    group,
                    owner,
                    expelled,
                ));
                continue;
            }
            let its = look.running(other, r).map_or(String::new(), |(_, name)| name);
            let action = format!("starts {mine} while {} runs {its}", look.node(other));
            return scene.blame(rule::ONE_OWNER, self.dispute(&plan.config.profile), &action);
        }
    }

    fn one_watcher(&mut self, scene: &mut CheckContext, of: (ResourceId, u32), watched: bool) {
        let CheckContext { at, node, look, .. } = *scene;
        let nodes = self.watchers.entry(of).or_default();
        nodes.remove(node);
        if !watched {
            return;
        }
        let members = self.members.get(&node).copied().unwrap_or_default();
        let other = nodes.iter().find(|&other| members.contains(other) && look.is_up(other, at));
        nodes.insert(node);
        if let Some(other) = other.filter(|_| look.is_up(node, at)) {
            let (a, b, resource) = (look.node(other), look.node(node), look.resource(node, of.0));
            let detail = format!("{a} and {b} both watch checkpoint {} of {resource}", of.1);
            scene.violation(rule::ONE_WATCHER, self.dispute(scene.profile()), detail);
        }
    }

    /// Checks the nodes whose deadline for releasing a group has passed.
    fn check_release_deadlines(&mut self, scene: &mut CheckContext) {
        let CheckContext { at, plan, look, .. } = *scene;
        let due = self.release_deadlines.partition_point(|(until, ..)| *until < at);
        for (until, group, owner, other) in self.release_deadlines.drain(..due).collect::<Vec<_>>()
        {
            let runs = |node| look.running_resource_of(node, group);
            let (Some(_), Some(r)) = (runs(owner), runs(other)) else { continue };
            if !look.is_up(owner, at) || !look.is_up(other, at) {
                // Either node is paused, or has not been running long enough to know.
                self.release_deadlines.push((
                    at + removal_detection_time(&plan.config.profile),
                    group,
                    owner,
                    other,
                ));
            } else {
                let name = look.running(other, r).map_or(String::new(), |(_, name)| name);
                let [other, owner] = [other, owner].map(|node| look.node(node));
                let detail = format!("{other} still runs {name}, which {owner} owns");
                let quirk = self.dispute(&plan.config.profile);
                scene.found.push(ClusterViolation {
                    at: until,
                    name: rule::ONE_OWNER,
                    quirk,
                    detail,
                });
            }
        }
    }

    /// Reports each node that reused the sequence number of a confirmed update. A node is reported
    /// only if it is still up after it has had time to learn of its removal from the cluster.
    fn check_reused_sequences(&mut self, scene: &mut CheckContext) {
        let CheckContext { at, plan, look, .. } = *scene;
        let due: Vec<_> = self.reused.extract_if(.., |(from, ..)| *from <= at).collect();
        for (_, node, sequence) in due {
            if !look.is_up(node, at) {
                self.reused.push((
                    at + removal_detection_time(&plan.config.profile),
                    node,
                    sequence,
                ));
                continue;
            }
            let who = look.node(node);
            let text = format!("{who} goes on without update {sequence}, which was confirmed");
            let unlogged = plan.switches.no_quorum_logging.then_some("Q258078");
            let quirk = unlogged.or(self.dispute(&plan.config.profile));
            scene.violation(rule::NOTHING_COMMITTED_LOST, quirk, text);
        }
    }

    fn observed(&mut self, scene: &mut CheckContext, observation: ClusterObservation) {
        let CheckContext { at, node, plan, look, .. } = *scene;
        let profile = &plan.config.profile;
        match observation {
            ClusterObservation::Applied { sequence, digest } => {
                self.applied(scene, sequence, digest)
            }
            ClusterObservation::CheckpointWatched { resource, number, watched } => {
                self.one_watcher(scene, (resource, number), watched);
            }
            ClusterObservation::Members(members) => {
                self.members.insert(node, members);
                self.settle(plan);
            }
            ClusterObservation::Committed { sequence, digest }
                if self.logged.get(&sequence).is_some_and(|logged| *logged) =>
            {
                self.committed.insert(sequence, digest);
                while self.committed.len() > UPDATES_MAX {
                    self.committed.pop_first();
                }
            }
            ClusterObservation::ReplayBegan { sequence } => {
                self.replayed.insert(node, (sequence, BTreeMap::new()));
            }
            ClusterObservation::Replayed { sequence, digest } => {
                if let Some((_, changes)) = self.replayed.get_mut(&node) {
                    changes.insert(sequence, digest);
                }
            }
            ClusterObservation::Formed => {
                self.in_cluster.insert(node);
                self.formed(scene);
                self.settle(plan);
            }
            ClusterObservation::Joined => {
                self.in_cluster.insert(node);
                self.settle(plan);
            }
            ClusterObservation::ArbitrationBegan { challenge } => {
                self.disputed = true;
                if challenge {
                    self.resets.insert(node, 0);
                }
            }
            ClusterObservation::ArbitrationEnded { won: false } => {
                self.resets.remove(&node);
            }
            ClusterObservation::DiskHeld { disk, held }
                if plan.config.quorum_disk() == Some(disk) =>
            {
                self.holders.remove(node);
                if held {
                    let disturbed = match self.resets.remove(&node) {
                        Some(resets) => resets > 1,
                        None => {
                            let mut others =
                                self.unaware_until.iter().filter(|(by, _)| **by != Some(node));
                            others.any(|(_, until)| at < *until)
                        }
                    };
                    let mut others = self.holders.iter().filter(|_| !disturbed);
                    let other = others.find(|&other| look.is_up(other, at));
                    self.holders.insert(node);
                    if let Some(other) = other {
                        let action =
                            format!("takes the quorum disk while {} holds it", look.node(other));
                        // A node of NT 4.0 that starts does not wait for a defender.
                        let boots =
                            !self.in_cluster.contains(node) && profile.booting_node_takes_quorum;
                        let quirk = boots.then_some("Q248663").or(self.dispute(profile));
                        scene.blame(rule::ONE_HOLDER, quirk, &action);
                    }
                }
            }
            _ => {}
        }
    }

    fn applied(&mut self, scene: &mut CheckContext, sequence: u64, digest: u64) {
        let CheckContext { at, node, plan, look, .. } = *scene;
        let last = self.last_applied.insert(node, sequence);
        if let Some(last) = last.filter(|last| sequence != last + 1) {
            let action = format!("applied update {sequence} after update {last}");
            scene.blame(rule::UPDATE_ORDER, None, &action);
        }
        // A sequence number that no remaining member has applied is reused. Also, no other node
        // will apply what a removed node applies before it learns of its removal.
        let members = self.members.get(&node).copied().unwrap_or_default();
        let has = |(other, last): (&NodeId, &u64)| {
            *other != node && members.contains(*other) && *last >= sequence
        };
        let is_new = !self.last_applied.iter().any(has);
        if is_new {
            if self.committed.get(&sequence).is_some_and(|other| *other != digest) {
                let known = look.is_up(node, at);
                let wait = removal_detection_time(&plan.config.profile) * u64::from(!known);
                self.reused.push((at + wait, node, sequence));
            }
            self.updates.insert(sequence, digest);
            self.logged.insert(sequence, members.len() < plan.config.nodes.len());
        }
        let first = *self.updates.entry(sequence).or_insert(digest);
        if first != digest && look.is_up(node, at) {
            let action = format!("applied another change as update {sequence} than the others");
            scene.blame(rule::UPDATE_ORDER, self.dispute(&plan.config.profile), &action);
        }
        while self.updates.len() > UPDATES_MAX {
            self.updates.pop_first();
            self.logged.pop_first();
        }
    }

    /// Checks that a node that has formed a cluster starts with every confirmed change.
    fn formed(&mut self, scene: &mut CheckContext) {
        let CheckContext { node, plan, look, .. } = *scene;
        let profile = &plan.config.profile;
        // With this switch, no log was written.
        let unlogged = plan.switches.no_quorum_logging.then_some("Q258078");
        // A node that was paused in the meantime may stop at this same instant.
        let Some(has) = look.sequence(node) else { return };
        let newest = self.committed.last_key_value().map_or(0, |(newest, _)| *newest);
        if newest > has {
            let action = format!(
                "forms the cluster with its database as of update {has}, but update {newest} was \
                 confirmed"
            );
            let rebuilt = profile.bad_log == crate::BadLogPolicy::Rebuild;
            let quirk = unlogged.or(rebuilt.then_some("Q217147"));
            scene.blame(rule::NOTHING_COMMITTED_LOST, quirk, &action);
        } else if let Some((from, changes)) = self.replayed.remove(&node) {
            let is_lost = |(sequence, digest): &(&u64, &u64)| changes.get(sequence) != Some(digest);
            let lost = self.committed.range(from + 1..).find(is_lost);
            if let Some((&sequence, _)) = lost {
                let instead = match changes.contains_key(&sequence) {
                    true => ": its log has another change under that number",
                    false => "",
                };
                let action = format!(
                    "forms the cluster without update {sequence}, which was confirmed{instead}"
                );
                // A change that does not fit into a full log is dropped (Q225081).
                let dropped = profile.full_log_drops_change.then_some("Q225081");
                scene.blame(rule::NOTHING_COMMITTED_LOST, unlogged.or(dropped), &action);
            }
        }
        // The forming node continues numbering from its own database.
        self.updates.retain(|&sequence, _| sequence <= has);
        self.committed.retain(|&sequence, _| sequence <= has);
    }

    /// Runs the final checks at the end of the run.
    pub(super) fn end(&mut self, at: SimTime, plan: &ClusterPlan, look: &dyn ClusterInspector) {
        let holder = plan.config.node_ids().find(|&node| look.holds_quorum(node));
        if let Some(holder) = holder.filter(|&node| look.is_up(node, at)) {
            CheckpointChecker::end(at, holder, look, &mut self.violations);
        }
    }
}

#[cfg(test)]
#[path = "invariants_tests.rs"]
mod tests;
