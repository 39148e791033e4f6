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
use winstorm_base::{SimTime, SortedMap};
use winstorm_sim::shared::BusViolation;
use winstorm_sim::{DiskRestored, HostEventKind};

/// The maximum number of violations kept. Further ones add no information.
const VIOLATIONS_MAX: usize = 1000;
/// The maximum number of global updates whose digests are kept, far more than are ever in flight at
/// once.
const UPDATES_MAX: usize = 4096;

/// The time by which a node that was removed from the cluster must have stopped running a group.
#[derive(Copy, Clone, Debug)]
struct ReleaseDeadline {
    until: SimTime,
    group: GroupId,
    /// The node that now owns the group.
    owner: NodeId,
    /// The node that was removed.
    removed: NodeId,
}

/// A node's reuse of the sequence number of a confirmed update for a new update.
#[derive(Debug)]
struct SequenceReuse {
    /// The time at which the node knows whether it has been removed from the cluster.
    check_at: SimTime,
    node: NodeId,
    sequence: u64,
}

/// The invariant checker for one cluster.
#[derive(Debug, Default)]
pub(super) struct Invariants {
    pub violations: Vec<ClusterViolation>,
    /// The digest of each recent update, by sequence number.
    updates: SortedMap<u64, u64>,
    last_applied: SortedMap<NodeId, u64>,
    /// The digests of the confirmed changes that must be in the quorum log, by sequence number.
    ///
    /// Only changes that were confirmed while a node was down are included, because nothing is
    /// logged while all nodes are up. In every version, unlogged changes can be lost if all nodes
    /// lose power at once (Q216064, Q217147).
    committed: SortedMap<u64, u64>,
    /// The quorum log that each node replayed when it formed the cluster.
    ///
    /// Each value holds the sequence number at which the replay began, and the digests of the
    /// replayed changes by sequence number.
    replayed: SortedMap<NodeId, (u64, SortedMap<u64, u64>)>,
    members: SortedMap<NodeId, NodeSet>,
    /// For each update, by sequence number, whether at least one node was down when the update was
    /// first applied. Only such updates are checked for loss.
    logged: SortedMap<u64, bool>,
    /// The pending deadlines, earliest first.
    release_deadlines: Vec<ReleaseDeadline>,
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
    resets: SortedMap<NodeId, u32>,
    /// The time until which the holder of the quorum disk may not know that a bus reset broke its
    /// reservation. Each entry is keyed by the node that reset the bus, or by `None` for a reset
    /// caused by a fault.
    ///
    /// The holder notices the reset when it next renews the reservation. Until then, a node that is
    /// chosen as the new owner can take the disk without a challenge.
    unaware_until: SortedMap<Option<NodeId>, SimTime>,
    /// The reuses that have not been judged yet. A reuse is a violation only if its node keeps
    /// running as a member.
    reused: Vec<SequenceReuse>,
    /// The nodes that have formed or joined since their service started.
    in_cluster: NodeSet,
    /// The nodes that were restored from an image, and have not formed or joined since.
    restored: NodeSet,
    /// The sequence number of the database of each restored node that is forming the cluster.
    forming_restored: SortedMap<NodeId, u64>,
    /// The sequence number of the database of a restored node that stopped while it was forming the
    /// cluster without a log to replay. The node may have started a new log from that database.
    outdated_log: Option<u64>,
    /// Whether any node has challenged for or defended the quorum since all nodes last agreed on
    /// the membership. A violation is attributed to unsafe arbitration only while this is `true`.
    disputed: bool,
    watchers: SortedMap<(ResourceId, u32), NodeSet>,
    checkpoints: CheckpointChecker,
}

impl Invariants {
    /// Processes one event from a node of this cluster.
    pub(super) fn on_event(
        &mut self,
        at: SimTime,
        event: HostEventKind,
        node: NodeId,
        plan: &ClusterPlan,
        cluster: &dyn ClusterInspector,
    ) {
        let cx = &mut CheckContext { at, node, plan, cluster, found: Vec::new() };
        let profile = cx.profile();
        if !self.release_deadlines.is_empty() {
            self.check_release_deadlines(cx);
        }
        self.checkpoints.overdue(cx);
        match (event, event.protocol_event()) {
            (_, Some(&ClusterProtocolEvent::ResourceRuns { resource, runs: true })) => {
                self.one_owner(cx, resource);
                self.checkpoints.runs(cx, resource);
            }
            (HostEventKind::Violated(BusViolation::TwoWriters { disk, nodes }), _) => {
                // Two nodes that have mounted the same disk keep writing even after they share a
                // membership again.
                let quirk = profile.arbitration_min.is_zero().then_some("Q289863");
                let [last, writer] = nodes.map(|node| cluster.node(NodeId(node.0 + 1)));
                let detail = format!("{writer} {}", describe_overwrite(disk, last));
                cx.report(rule::ONE_WRITER, quirk, detail);
            }
            (_, Some(&ClusterProtocolEvent::Down(why))) => self.down(cx, why),
            (HostEventKind::BusReset { is_fault, .. }, _) => {
                let by = (!is_fault).then_some(node);
                self.unaware_until.insert(by, at + profile.reservation_renewal);
                self.resets.values_mut().for_each(|resets| *resets += 1);
            }
            (HostEventKind::Logged(entry), _) => {
                self.checkpoints.logged(at, node, entry.id, profile)
            }
            (_, Some(&ClusterProtocolEvent::Key { key, event, digest })) => {
                self.checkpoints.key(cx, key, event, digest);
            }
            (_, Some(&ClusterProtocolEvent::Observed(observation))) => {
                self.observed(cx, observation);
                self.checkpoints.observed(cx, observation);
            }
            _ if event.protocol_event::<DiskRestored>().is_some() => {
                self.restored.insert(node);
                // Without a quorum disk, the log and the checkpoints are on the nodes' own disks.
                if plan.config.quorum_disk().is_none() {
                    self.committed.clear();
                    self.checkpoints.forget_files();
                }
            }
            _ => {}
        }
        if !self.reused.is_empty() {
            self.check_reused_sequences(cx);
        }
        if !cx.found.is_empty() {
            self.violations.append(&mut cx.found);
            self.violations.truncate(VIOLATIONS_MAX);
        }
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

    fn down(&mut self, cx: &mut CheckContext, why: Option<HaltReason>) {
        let node = cx.node;
        if why == Some(HaltReason::UpdateFailed) {
            cx.blame(
                rule::UPDATE_ORDER,
                None,
                "cannot apply an update that other nodes have applied",
            );
        }
        self.last_applied.remove(&node);
        let has_replayed = self.replayed.remove(&node).is_some();
        if let Some(sequence) = self.forming_restored.remove(&node).filter(|_| !has_replayed) {
            self.outdated_log = Some(sequence);
        }
        self.holders.remove(node);
        self.in_cluster.remove(node);
        self.resets.remove(&node);
        self.reused.retain(|reuse| reuse.node != node);
        self.watchers.values_mut().for_each(|nodes| nodes.remove(node));
        self.checkpoints.down(node);
    }

    fn one_owner(&mut self, cx: &mut CheckContext, resource: ResourceId) {
        let CheckContext { at, node, plan, cluster, .. } = *cx;
        let Some((group, mine)) = cluster.running(node, resource) else { return };
        if !cluster.is_up(node, at) {
            return;
        }
        for other in plan.config.node_ids().filter(|&other| other != node) {
            let Some(r) = cluster.running_resource_of(other, group) else { continue };
            // Determine which node was removed: the other one, or this one, which is restarting
            // what it still owns. A node that is paused or hung counts as removed.
            let knows = |a, b| self.members.get(&a).is_some_and(|members| members.contains(b));
            let other_is_removed = !cluster.is_up(other, at) || !knows(node, other);
            if other_is_removed || !knows(other, node) {
                let (owner, removed) = if other_is_removed { (node, other) } else { (other, node) };
                let until = at + removal_detection_time(&plan.config.profile);
                self.release_deadlines.push(ReleaseDeadline { until, group, owner, removed });
                continue;
            }
            let its = cluster.running(other, r).map_or(String::new(), |(_, name)| name);
            let action = format!("starts {mine} while {} runs {its}", cluster.node(other));
            return cx.blame(rule::ONE_OWNER, self.dispute(&plan.config.profile), &action);
        }
    }

    fn one_watcher(&mut self, cx: &mut CheckContext, of: (ResourceId, u32), watched: bool) {
        let CheckContext { at, node, cluster, .. } = *cx;
        let nodes = self.watchers.entry(of).or_default();
        nodes.remove(node);
        if !watched {
            return;
        }
        let members = self.members.get(&node).copied().unwrap_or_default();
        let other = nodes.iter().find(|&other| members.contains(other) && cluster.is_up(other, at));
        nodes.insert(node);
        if let Some(other) = other.filter(|_| cluster.is_up(node, at)) {
            let (a, b, resource) =
                (cluster.node(other), cluster.node(node), cluster.resource(node, of.0));
            let detail = format!("{a} and {b} both watch checkpoint {} of {resource}", of.1);
            cx.report(rule::ONE_WATCHER, self.dispute(cx.profile()), detail);
        }
    }

    /// Checks the nodes whose deadline for releasing a group has passed.
    fn check_release_deadlines(&mut self, cx: &mut CheckContext) {
        let CheckContext { at, plan, cluster, .. } = *cx;
        let due = self.release_deadlines.partition_point(|deadline| deadline.until < at);
        for deadline in self.release_deadlines.drain(..due).collect::<Vec<_>>() {
            let ReleaseDeadline { until, group, owner, removed } = deadline;
            let runs = |node| cluster.running_resource_of(node, group);
            let (Some(_), Some(r)) = (runs(owner), runs(removed)) else { continue };
            if !cluster.is_up(owner, at) || !cluster.is_up(removed, at) {
                // One of the nodes is paused, or has not run long enough to know its status.
                let until = at + removal_detection_time(&plan.config.profile);
                self.release_deadlines.push(ReleaseDeadline { until, ..deadline });
                continue;
            }
            let name = cluster.running(removed, r).map_or(String::new(), |(_, name)| name);
            let [removed, owner] = [removed, owner].map(|node| cluster.node(node));
            let detail = format!("{removed} still runs {name}, which {owner} owns");
            let quirk = self.dispute(&plan.config.profile);
            cx.found.push(ClusterViolation { at: until, name: rule::ONE_OWNER, quirk, detail });
        }
    }

    /// Reports each node that reused the sequence number of a confirmed update. A node is reported
    /// only if it is still up after it has had time to learn of its removal from the cluster.
    fn check_reused_sequences(&mut self, cx: &mut CheckContext) {
        let CheckContext { at, plan, cluster, .. } = *cx;
        let due: Vec<_> = self.reused.extract_if(.., |reuse| reuse.check_at <= at).collect();
        for SequenceReuse { node, sequence, .. } in due {
            if !cluster.is_up(node, at) {
                let check_at = at + removal_detection_time(&plan.config.profile);
                self.reused.push(SequenceReuse { check_at, node, sequence });
                continue;
            }
            let who = cluster.node(node);
            let text = format!("{who} continues without committed update {sequence}");
            let unlogged = plan.switches.no_quorum_logging.then_some("Q258078");
            let quirk = unlogged.or(self.dispute(&plan.config.profile));
            cx.report(rule::NOTHING_COMMITTED_LOST, quirk, text);
        }
    }

    fn observed(&mut self, cx: &mut CheckContext, observation: ClusterObservation) {
        let CheckContext { node, plan, .. } = *cx;
        match observation {
            ClusterObservation::Applied { sequence, digest, .. } => {
                self.applied(cx, sequence, digest)
            }
            ClusterObservation::CheckpointWatched { resource, number, watched } => {
                self.one_watcher(cx, (resource, number), watched);
            }
            ClusterObservation::Members(members) => {
                self.members.insert(node, members);
                self.settle(plan);
            }
            ClusterObservation::Committed { sequence, digest, .. }
                if self.logged.get(&sequence).is_some_and(|logged| *logged) =>
            {
                self.committed.insert(sequence, digest);
                while self.committed.len() > UPDATES_MAX {
                    self.committed.pop_first();
                }
            }
            ClusterObservation::ReplayBegan { sequence } => {
                self.replayed.insert(node, (sequence, SortedMap::new()));
            }
            ClusterObservation::Replayed { sequence, digest } => {
                if let Some((_, changes)) = self.replayed.get_mut(&node) {
                    changes.insert(sequence, digest);
                }
            }
            ClusterObservation::Formed => {
                self.in_cluster.insert(node);
                self.formed(cx);
                self.outdated_log = None;
                self.forming_restored.remove(&node);
                self.restored.remove(node);
                self.settle(plan);
            }
            ClusterObservation::Joined => {
                self.restored.remove(node);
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
            ClusterObservation::ArbitrationEnded { won: true } if self.restored.contains(node) => {
                if let Some(sequence) = cx.cluster.local_sequence(node) {
                    self.forming_restored.insert(node, sequence);
                }
            }
            ClusterObservation::DiskHeld { disk, held }
                if plan.config.quorum_disk() == Some(disk) =>
            {
                self.holders.remove(node);
                if held {
                    self.one_holder(cx);
                }
            }
            _ => {}
        }
    }

    /// Checks that no other node holds the quorum disk, which the current node has just reserved.
    fn one_holder(&mut self, cx: &mut CheckContext) {
        let CheckContext { at, node, cluster, .. } = *cx;
        let mut others = self.unaware_until.iter().filter(|(by, _)| **by != Some(node));
        let disturbed = match self.resets.remove(&node) {
            Some(resets) => resets > 1,
            None => others.any(|(_, until)| at < *until),
        };
        let other = self.holders.iter().find(|&other| !disturbed && cluster.is_up(other, at));
        self.holders.insert(node);
        let Some(other) = other else { return };
        let action = format!("takes the quorum disk while {} holds it", cluster.node(other));
        // A starting NT 4.0 node does not wait for a defender.
        let boots = !self.in_cluster.contains(node) && cx.profile().booting_node_takes_quorum;
        let quirk = boots.then_some("Q248663").or(self.dispute(cx.profile()));
        cx.blame(rule::ONE_HOLDER, quirk, &action);
    }

    fn applied(&mut self, cx: &mut CheckContext, sequence: u64, digest: u64) {
        let CheckContext { at, node, plan, cluster, .. } = *cx;
        let last = self.last_applied.insert(node, sequence);
        if let Some(last) = last.filter(|last| sequence != last + 1) {
            let action = format!("applied update {sequence} after update {last}");
            cx.blame(rule::UPDATE_ORDER, None, &action);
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
                let known = cluster.is_up(node, at);
                let wait = removal_detection_time(&plan.config.profile) * u64::from(!known);
                self.reused.push(SequenceReuse { check_at: at + wait, node, sequence });
            }
            self.updates.insert(sequence, digest);
            self.logged.insert(sequence, members.len() < plan.config.nodes.len());
        }
        let first = if is_new { digest } else { *self.updates.entry(sequence).or_insert(digest) };
        if first != digest && cluster.is_up(node, at) {
            let action =
                format!("applied a different change as update {sequence} than the other nodes did");
            cx.blame(rule::UPDATE_ORDER, self.dispute(&plan.config.profile), &action);
        }
        while self.updates.len() > UPDATES_MAX {
            self.updates.pop_first();
            self.logged.pop_first();
        }
    }

    /// Checks that a node that has formed a cluster starts with every confirmed change.
    fn formed(&mut self, cx: &mut CheckContext) {
        let CheckContext { node, plan, cluster, .. } = *cx;
        let profile = &plan.config.profile;
        // With this switch, no log was written.
        let unlogged = plan.switches.no_quorum_logging.then_some("Q258078");
        // A node that was paused in the meantime may stop at this same instant.
        let Some(has) = cluster.sequence(node) else { return };
        let newest = self.committed.last_key_value().map_or(0, |(newest, _)| *newest);
        // A restored node that finds no quorum log to replay cannot know what it has lost, and
        // neither can a node that replays the log that such a node started.
        let is_excused = self.restored.contains(node) && !self.replayed.contains_key(&node)
            || self.outdated_log == Some(has);
        if newest > has && !is_excused {
            let action = format!(
                "forms the cluster with its database as of update {has}, but update {newest} was \
                 committed"
            );
            let rebuilt = profile.bad_log == crate::BadLogPolicy::Rebuild;
            let quirk = unlogged.or(rebuilt.then_some("Q217147"));
            cx.blame(rule::NOTHING_COMMITTED_LOST, quirk, &action);
        } else if let Some((from, changes)) = self.replayed.remove(&node) {
            let is_lost = |(sequence, digest): &(&u64, &u64)| changes.get(sequence) != Some(digest);
            let lost = self.committed.range(from + 1..).find(is_lost).filter(|_| !is_excused);
            if let Some((&sequence, _)) = lost {
                let instead = match changes.contains_key(&sequence) {
                    true => ": its log has a different change with that sequence number",
                    false => "",
                };
                let action =
                    format!("forms the cluster without committed update {sequence}{instead}");
                // A change that does not fit into a full log is dropped (Q225081).
                let dropped = profile.full_log_drops_change.then_some("Q225081");
                cx.blame(rule::NOTHING_COMMITTED_LOST, unlogged.or(dropped), &action);
            }
        }
        // The forming node continues numbering from its own database.
        self.updates.retain(|&sequence, _| sequence <= has);
        self.committed.retain(|&sequence, _| sequence <= has);
    }

    /// Runs the final checks at the end of the run.
    pub(super) fn end(&mut self, at: SimTime, plan: &ClusterPlan, cluster: &dyn ClusterInspector) {
        let holder = plan.config.node_ids().find(|&node| cluster.holds_quorum(node));
        if let Some(holder) = holder.filter(|&node| cluster.is_up(node, at)) {
            CheckpointChecker::end(at, holder, cluster, &mut self.violations);
        }
    }
}

#[cfg(test)]
#[path = "invariants_tests.rs"]
mod tests;
