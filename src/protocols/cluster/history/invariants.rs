//! Checks the cluster invariants, which are listed in [`invariant`], during a run. A violation fails the
//! run unless the scenario expects it by naming the documented fault that explains it.
//!
//! A node that is paused, or whose service is hung, does not count as up. After it resumes, it
//! counts as up only once it has had time to learn whether the others continued without it.
//!
//! A node that the others have removed from the membership cannot know this until its own regroup
//! and arbitration have ended. Until then, only disk reservations keep it from using what it owned,
//! which `one-writer` checks. Anything it still runs after that time is a violation.
//!
//! A check that must allow that time takes two steps. [`Invariants::on_event`] records the
//! suspicion with a deadline from [`allow_time_to_halt`]. [`Invariants::on_deadline`] then judges
//! the suspicion, or sets a new deadline if the node is not up. When a node's service ends, the
//! suspicions against the node must be dropped.
//!
//! An excuse covers only the nodes, changes or files that its cause has touched, and ends when the
//! cluster has recovered. Otherwise, one harmless event would hide every later bug.

mod checkpoints;
mod epochs;
mod updates;

use super::catalogue::VIOLATIONS;
use super::checkpoints::listed::CheckpointId;
use super::describe::{QUORUM, describe_overwrite};
use super::inspector::{CheckContext, Checks, Quirk, removal_detection_time};
use crate::host::events::ClusterProtocolEvent;
use crate::host::events::ExitReason;
use crate::keys::invariant;
use crate::keys::plan::{ClusterPlanExt, ClusterRef};
use crate::machines::config::{QuorumKind, QuorumStore};
use crate::machines::io::{ClusterObservation, HaltReason, ResourceState};
use crate::machines::profile::{BadLogPolicy, ClusterProfile};
use crate::machines::quorum::LOG;
use crate::machines::wire::{DiskId, GroupId, NodeId, NodeSet, ResourceId};
use checkpoints::{CheckpointChecker, unlisted_files};
use winstorm_base::{SimTime, SortedMap, SortedSet};
use winstorm_scenario::metrics::{Excuse, Violation};
use winstorm_scenario::{Checking, InvariantSet, View};
use winstorm_sim::shared::{BusViolation, Initiator, Signature};
use winstorm_sim::{DiskRestored, HostEventKind};

/// The events that report a damaged quorum log, or a missing or damaged checkpoint of the database.
const DAMAGED_LOG: [u16; 3] = [1015, 1016, 1019];
/// The article on the arbitration that lets two nodes win.
const UNSAFE_ARBITRATION: &str = "Q289863";

/// The invariants as the plugin registers them.
pub(crate) const SET: InvariantSet = InvariantSet {
    invariants: invariant::ALL,
    checking: Checking::Always { title: "cluster invariants hold", violations: &VIOLATIONS },
    apply_to: |plan| !plan.clusters().is_empty(),
    ledger: None,
};

/// Returns the violations of the invariants of `cluster` so far, including the expected ones.
pub(crate) fn violations_in<'a>(
    cluster: ClusterRef,
    view: &View<'a>,
) -> impl Iterator<Item = &'a Violation> + use<'a> {
    let name = &view.plan.cluster(cluster).name;
    view.invariants.violations().iter().filter(move |violation| {
        violation.scope.as_ref() == Some(name)
            && invariant::ALL.iter().any(|&own| violation.is_of(own))
    })
}

/// A confirmed change to the cluster database.
#[derive(Copy, Clone, Debug)]
struct Commit {
    digest: u64,
    at: SimTime,
    /// The defect because of which the quorum log may lack the change.
    quirk: Quirk,
}

/// A global update as one node has applied it.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
struct AppliedUpdate {
    sequence: u64,
    digest: u64,
}

/// The part of the quorum log that a node has replayed.
#[derive(Clone, Debug)]
struct Replay {
    /// The sequence number of the database on which the replay began.
    base: u64,
    /// The digests of the replayed changes, by sequence number.
    changes: SortedMap<u64, u64>,
}

/// The origin of a bus reset.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum ResetOrigin {
    /// The reset was no attempt to take the quorum disk: a fault caused it, or it was meant for
    /// another disk.
    Unrelated,
    Node(NodeId),
}

/// The latest occasion on which the files of the quorum may have been lost with their disks.
/// Only a majority node set has one, and only until every replica has been rewritten.
#[derive(Clone, Debug)]
struct LostStore {
    at: SimTime,
    excuse: Excuse,
}

/// The time by which a node that was removed from the cluster must have stopped running a group.
#[derive(Copy, Clone, Debug)]
struct ReleaseDeadline {
    /// The time since which both nodes have been running the group.
    since: SimTime,
    until: SimTime,
    group: GroupId,
    /// The node that now owns the group.
    owner: NodeId,
    /// The node that was removed.
    removed: NodeId,
}

/// A node's reuse of the sequence number of a confirmed update for a new update.
#[derive(Copy, Clone, Debug)]
struct SequenceReuse {
    /// The time at which the node applied the new update.
    since: SimTime,
    /// The time by which the node has learned of the reuse, from the other nodes or from the
    /// quorum log, and must have halted.
    check_at: SimTime,
    node: NodeId,
    sequence: u64,
    /// The defect that applied at `since`. The nodes may have been reunited by `check_at`.
    quirk: Quirk,
}

/// The invariant checker for one cluster.
#[derive(Clone, Debug, Default)]
pub(super) struct Invariants {
    /// The digest of each recent update, by sequence number.
    updates: SortedMap<u64, u64>,
    /// The latest update that each running service has applied.
    last_applied: SortedMap<NodeId, AppliedUpdate>,
    /// The confirmed changes that must be in the quorum log, by sequence number.
    ///
    /// Only changes that were confirmed while a node was down are included, because nothing is
    /// logged while all nodes are up. In every version, unlogged changes can be lost if all nodes
    /// lose power at once (Q216064, Q217147).
    committed: SortedMap<u64, Commit>,
    /// The quorum log that each node replayed when it formed the cluster.
    replayed: SortedMap<NodeId, Replay>,
    /// The membership that each node last reported. It is kept after the node's service ends.
    members: SortedMap<NodeId, NodeSet>,
    /// For each update, by sequence number and digest, whether at least one node was down when the
    /// update was sent and first applied. Only such updates are checked for loss.
    logged: SortedMap<(u64, u64), bool>,
    /// The number of the latest update, if all nodes were up when it was sent.
    sent_unlogged: Option<u64>,
    /// The pending deadlines, earliest first. Appending keeps that order, because every deadline
    /// is set the same time ahead.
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
    /// reservation, by the origin of the reset.
    ///
    /// The holder notices the reset when it next renews the reservation. Until then, a node that is
    /// chosen as the new owner can take the disk without a challenge.
    unaware_until: SortedMap<ResetOrigin, SimTime>,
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
    /// Whether a node has found the quorum log missing or damaged since the cluster was last formed.
    was_log_unusable: bool,
    /// Whether any node has challenged for or defended the quorum since all nodes last agreed on
    /// the membership. A violation is attributed to unsafe arbitration only while this is `true`.
    disputed: bool,
    /// Whether a second cluster has formed because the quorum owner was hung when it lost the disk. Its
    /// drivers keep sending heartbeats, so the other members carry on (Q257901).
    is_split_by_hang: bool,
    /// The article that explains why two nodes have written to the quorum disk during this dispute.
    two_writers: Quirk,
    /// The nodes that believe they hold each shared disk.
    mounted: SortedMap<DiskId, NodeSet>,
    /// For each disk, the nodes from which another node may have taken it during a dispute. Such a node
    /// damages the volume until it gives the disk up, even after the other has left.
    stale_mounts: SortedMap<DiskId, NodeSet>,
    /// The checkpoint files without a checkpoint that the two writers of earlier disputes have left.
    left_by_two_writers: SortedSet<String>,
    /// The nodes that run without quorum, each with the time by which it must have halted.
    without_quorum: SortedMap<NodeId, SimTime>,
    /// The time at which each node's quorum share last received all files.
    installed: SortedMap<NodeId, SimTime>,
    lost_store: Option<LostStore>,
    /// Whether the replicas were last read under forced quorum.
    was_forced: bool,
    /// The update that a full quorum log last dropped, since the cluster was formed.
    dropped_update: Option<u64>,
    /// The nodes that watch the key of each checkpoint.
    watchers: SortedMap<CheckpointId, NodeSet>,
    checkpoints: CheckpointChecker,
    epochs: epochs::Epochs,
}

impl Invariants {
    /// Processes one event from a node of this cluster.
    pub(super) fn on_event(&mut self, event: HostEventKind, cx: &mut CheckContext) {
        let CheckContext { at, node, plan, .. } = *cx;
        match (event, event.protocol_event()) {
            (_, Some(&ClusterProtocolEvent::ResourceRuns { resource, runs: true })) => {
                self.check_one_owner(cx, resource);
                self.checkpoints.runs(cx, resource);
            }
            (HostEventKind::Violated(BusViolation::TwoWriters { disk, nodes }), _) => {
                self.report_two_writers(cx, disk, nodes);
            }
            (_, Some(&ClusterProtocolEvent::Down(why))) => self.on_down(cx, why),
            (HostEventKind::BusReset { is_fault, .. }, _) => {
                let origin =
                    if is_fault { ResetOrigin::Unrelated } else { ResetOrigin::Node(node) };
                self.unaware_until.insert(origin, at + cx.profile().reservation_renewal);
                for resets in self.resets.values_mut() {
                    *resets += 1;
                }
            }
            (HostEventKind::Logged(entry), _) => {
                self.was_log_unusable |= DAMAGED_LOG.contains(&entry.id);
                self.checkpoints.logged(cx, entry.id);
            }
            (_, Some(&ClusterProtocolEvent::Key { key, event, digest })) => {
                self.checkpoints.key(cx, key, event, digest);
            }
            (_, Some(&ClusterProtocolEvent::Observed(observation))) => {
                self.on_observation(cx, observation);
                self.checkpoints.observed(cx, observation);
                // These come last, because they renew the excuses that a save or restore has ended.
                if plan.config.is_failover_cluster() {
                    self.check_epochs(cx, observation);
                } else if let Some(article) = self.two_writers {
                    self.checkpoints.excuse_files(Excuse::Defect(article));
                }
            }
            _ if event.protocol_event::<DiskRestored>().is_some() => {
                self.restored.insert(node);
                self.epochs.leave_history(node);
                // With a local quorum, the log and the checkpoints are on the restored disk.
                if plan.config.store() == QuorumStore::OwnDisk {
                    self.committed.clear();
                    self.checkpoints.forget_files();
                }
            }
            _ => {}
        }
        // This comes last, because it reads `holders`, which the event may have changed.
        if let Some(ClusterProtocolEvent::Observed(
            ClusterObservation::Members(_)
            | ClusterObservation::DiskHeld { .. }
            | ClusterObservation::GroupTaken(_),
        )) = event.protocol_event()
        {
            self.watch_quorum(cx);
        }
    }

    /// Returns the reason why one of `nodes` may have another history of the cluster database, if any.
    pub(super) fn other_history(&self, nodes: NodeSet) -> Option<Excuse> {
        self.epochs.excuse(nodes)
    }

    /// Reports that the second of `nodes` has written to `disk` over the writes of the first.
    fn report_two_writers(
        &mut self,
        cx: &mut CheckContext,
        disk: Signature,
        nodes: [Initiator; 2],
    ) {
        let CheckContext { plan, cluster, .. } = *cx;
        // The bus numbers the nodes from 0, and the cluster from 1.
        let [last, writer] = nodes.map(|node| NodeId(node.0 + 1));
        let action = describe_overwrite(disk, cluster.node(last));
        let detail = format!("{} {action}", cluster.node(writer));
        let config = plan.config.disks.iter().find(|shared| shared.signature == disk.0);
        let is_written = |id: DiskId| {
            plan.config.disks.get(usize::from(id.0)).is_some_and(|own| own.signature == disk.0)
        };
        let is_stale =
            self.stale_mounts.iter().any(|(&id, nodes)| is_written(id) && nodes.contains(writer));
        let is_unsafe = (self.disputed || is_stale) && cx.profile().arbitration_min.is_zero();
        let quirk = is_unsafe.then_some(UNSAFE_ARBITRATION);
        if is_unsafe && plan.config.quorum_disk().is_some_and(is_written) {
            self.two_writers = quirk;
            // Either writer may have overwritten any part of the other's log.
            for commit in self.committed.values_mut() {
                commit.quirk = commit.quirk.or(quirk);
            }
        }
        let violation = Violation {
            hosts: vec![plan.host(writer), plan.host(last)],
            objects: Vec::from_iter(config.map(|disk| disk.name.clone())),
            ..cx.violation(invariant::ONE_WRITER, detail)
        };
        cx.report(violation, quirk);
    }

    /// Starts or ends the time that a node has to regain quorum or halt.
    fn watch_quorum(&mut self, cx: &mut CheckContext) {
        // A local quorum cannot be lost.
        if cx.plan.config.store() != QuorumStore::OwnDisk {
            cx.out.checked(invariant::QUORUM_HELD);
        }
        if cx.cluster.lacks_quorum(cx.node, self.holders.contains(cx.node)) {
            self.without_quorum.entry(cx.node).or_insert_with(|| allow_time_to_halt(cx));
        } else {
            self.without_quorum.remove(&cx.node);
        }
    }

    /// Checks a node whose time to regain quorum has passed.
    fn check_quorum(&mut self, cx: &mut CheckContext) {
        if !cx.cluster.is_up(cx.node, cx.at) {
            return self.watch_quorum(cx);
        }
        if cx.cluster.lacks_quorum(cx.node, self.holders.contains(cx.node)) {
            let violation =
                cx.blame(invariant::QUORUM_HELD, "keeps running the cluster without quorum");
            cx.report(violation.with_object(QUORUM), None);
        }
    }

    /// Handles a new quorum owner that has read the replicas of `nodes`. If they are a majority only with
    /// replicas that were wiped or restored, and have not been filled since, it may have missed anything.
    fn replicas_read(&mut self, cx: &CheckContext, nodes: NodeSet) {
        // A forced cluster confirms writes that an ordinary majority may lack.
        let is_forced = cx.cluster.switches(cx.node).force_quorum.is_some();
        let was_forced = std::mem::replace(&mut self.was_forced, is_forced);
        if was_forced || is_forced {
            return self.lose_store(
                cx.at,
                Excuse::NothingPromised("quorum was forced (KB 258078)".into()),
            );
        }
        // A cluster that starts from old files may use lower epochs than a replica that it has not
        // reached yet. That replica then counts as the newest.
        if let Some(lost) = &mut self.lost_store
            && nodes.iter().any(|node| self.installed.get(&node).is_some_and(|at| *at < lost.at))
        {
            lost.at = cx.at;
            self.checkpoints.excuse_files(lost.excuse.clone());
        }
        // `None` orders first, so a node that never lost its disks is intact.
        let is_intact =
            |node: &NodeId| cx.cluster.lost_disks_at(*node) <= self.installed.get(node).copied();
        let intact: NodeSet = nodes.iter().filter(is_intact).collect();
        if !cx.cluster.is_majority(cx.node, intact) {
            // An administrator who restores an image accepts the loss of the later changes.
            if self.restored.is_superset(nodes.without(intact)) {
                self.committed.clear();
                self.checkpoints.forget_files();
            }

            let names =
                Vec::from_iter(nodes.without(intact).iter().map(|node| cx.cluster.node(node)));
            let event = format!(
                "the quorum was read from nodes that had been wiped or restored: {}",
                names.join(", ")
            );
            self.lose_store(cx.at, Excuse::NothingPromised(event));
        }
    }

    /// Records that any of the files of the quorum may have been lost.
    fn lose_store(&mut self, at: SimTime, excuse: Excuse) {
        self.checkpoints.excuse_files(excuse.clone());
        self.lost_store = Some(LostStore { at, excuse });
    }

    /// Checks everything that was due by now.
    pub(super) fn on_deadline(&mut self, checks: &mut Checks) {
        let at = checks.at;
        let due = self.release_deadlines.partition_point(|deadline| deadline.until <= at);
        for deadline in Vec::from_iter(self.release_deadlines.drain(..due)) {
            self.check_release(&mut checks.of(deadline.removed), deadline);
        }
        for (node, _) in Vec::from_iter(self.without_quorum.extract_if(.., |_, due| *due <= at)) {
            self.check_quorum(&mut checks.of(node));
        }
        self.checkpoints.overdue(checks);
        for reuse in Vec::from_iter(self.reused.extract_if(.., |reuse| reuse.check_at <= at)) {
            self.check_reuse(&mut checks.of(reuse.node), reuse);
        }
    }

    /// Returns the Knowledge Base article that explains why there may be two clusters now: `"Q289863"`
    /// after an arbitration in a Windows version that arbitrates unsafely, or `"Q257901"` after a hang.
    fn split_quirk(&self, profile: &ClusterProfile) -> Quirk {
        let is_unsafe = self.disputed && profile.arbitration_min.is_zero();
        if is_unsafe {
            Some(UNSAFE_ARBITRATION)
        } else if self.is_split_by_hang {
            Some("Q257901")
        } else {
            None
        }
    }

    /// Ends the excuses for two clusters or two histories, once the nodes agree on the membership.
    /// Except after a hang, no node may be missing.
    fn settle_dispute(&mut self, cx: &CheckContext) {
        let members = self.in_cluster;
        if members.is_empty() || members.iter().any(|node| self.members_of(node) != members) {
            return;
        }
        self.is_split_by_hang = false;
        // Two nodes that have mounted the same disk keep writing even after they share a
        // membership again.
        if !members.is_superset(cx.cluster.nodes(cx.node))
            || self.mounted.values().any(|nodes| nodes.len() > 1)
        {
            return;
        }
        self.disputed = false;
        if self.two_writers.take().is_some() {
            self.left_by_two_writers.extend(unlisted_files(cx));
        }
        if !self.was_forced {
            let oldest = members.iter().map(|node| self.installed.get(&node)).min().flatten();
            self.lost_store.take_if(|lost| oldest >= Some(&lost.at));
        }
    }

    /// Handles the end of a node's service. `why` is the reason if the service halted.
    fn on_down(&mut self, cx: &mut CheckContext, why: ExitReason) {
        let node = cx.node;
        // The node takes the newer database at its next start, even without quorum.
        if why == ExitReason::Halted(HaltReason::NewerDatabase) {
            self.epochs.leave_history(node);
        }
        if why == ExitReason::Halted(HaltReason::UpdateFailed) {
            let action = "cannot apply an update that other nodes have applied";
            let mut violation = cx.blame(invariant::UPDATE_ORDER, action);
            if let Some(last) = self.last_applied.get(&node) {
                violation = violation.with_object(update_name(last.sequence + 1));
            }
            cx.report(violation, None);
        }
        self.last_applied.remove(&node);
        let has_replayed = self.replayed.remove(&node).is_some();
        if let Some(sequence) = self.forming_restored.remove(&node)
            && !has_replayed
        {
            self.outdated_log = Some(sequence);
        }
        self.holders.remove(node);
        self.in_cluster.remove(node);
        self.without_quorum.remove(&node);
        self.resets.remove(&node);
        self.reused.retain(|reuse| reuse.node != node);
        // If the node is removed again, or takes the group again, there is a new time to find out.
        self.release_deadlines
            .retain(|deadline| deadline.removed != node && deadline.owner != node);
        let mounts = self.mounted.values_mut().chain(self.stale_mounts.values_mut());
        for nodes in self.watchers.values_mut().chain(mounts) {
            nodes.remove(node);
        }
        self.checkpoints.down(node);
    }

    /// Returns the latest membership of `node`, which is empty if the node has reported none.
    fn members_of(&self, node: NodeId) -> NodeSet {
        self.members.get(&node).copied().unwrap_or_default()
    }

    /// Returns `true` if the latest membership of `node` includes `member`.
    fn has_member(&self, node: NodeId, member: NodeId) -> bool {
        self.members.get(&node).is_some_and(|members| members.contains(member))
    }

    /// Checks that no other node runs the group of `resource`, whose code the node has started.
    fn check_one_owner(&mut self, cx: &mut CheckContext, resource: ResourceId) {
        let CheckContext { at, node, plan, cluster, .. } = *cx;
        let Some((group, name)) = cluster.running(node, resource) else { return };
        if !cluster.is_up(node, at) {
            return;
        }
        for other in plan.config.node_ids().filter(|&other| other != node) {
            cx.out.checked(invariant::ONE_OWNER);
            let Some(other_resource) = cluster.running_resource_of(other, group) else { continue };
            // Determine which node was removed: the other one, or this one, which is restarting
            // what it still owns. A node that is paused or hung counts as removed.
            let other_is_removed = !cluster.is_up(other, at) || !self.has_member(node, other);
            if other_is_removed || !self.has_member(other, node) {
                let (owner, removed) = if other_is_removed { (node, other) } else { (other, node) };
                let until = allow_time_to_halt(cx);
                self.release_deadlines.push(ReleaseDeadline {
                    since: at,
                    until,
                    group,
                    owner,
                    removed,
                });
                continue;
            }
            let other_name =
                cluster.running(other, other_resource).map_or(String::new(), |(_, name)| name);
            let action = format!("starts {name} while {} runs {other_name}", cluster.node(other));
            let violation = cx.blame(invariant::ONE_OWNER, &action).with_hosts([plan.host(other)]);
            return cx.report(violation.with_object(name), self.split_quirk(cx.profile()));
        }
    }

    /// Records whether the node watches a checkpoint, and checks that no other member does too.
    fn check_one_watcher(&mut self, cx: &mut CheckContext, id: CheckpointId, watched: bool) {
        let CheckContext { at, node, plan, cluster, .. } = *cx;
        let nodes = self.watchers.entry(id).or_default();
        nodes.remove(node);
        if !watched {
            return;
        }
        cx.out.checked(invariant::ONE_WATCHER);
        let others = *nodes;
        nodes.insert(node);
        // If either node has removed the other, `one-owner` limits the time for which both may go on.
        let other = others.iter().find(|&other| {
            self.has_member(node, other) && self.has_member(other, node) && cluster.is_up(other, at)
        });
        if let Some(other) = other
            && cluster.is_up(node, at)
        {
            let (resource, number) = id;
            let first = cluster.node(other);
            let second = cluster.node(node);
            let resource = cluster.resource(node, resource);
            let detail =
                format!("{first} and {second} both watch checkpoint {number} of {resource}");
            let violation = cx.violation(invariant::ONE_WATCHER, detail).with_object(resource);
            cx.report(violation.with_hosts([plan.host(other)]), self.split_quirk(cx.profile()));
        }
    }

    /// Checks a node whose deadline for releasing a group has passed.
    fn check_release(&mut self, cx: &mut CheckContext, deadline: ReleaseDeadline) {
        let CheckContext { at, plan, cluster, .. } = *cx;
        let ReleaseDeadline { since, group, owner, removed, .. } = deadline;
        let runs = |node| cluster.running_resource_of(node, group);
        let (Some(_), Some(resource)) = (runs(owner), runs(removed)) else { return };
        if !cluster.is_up(owner, at) || !cluster.is_up(removed, at) {
            // One of the nodes is paused, or has not run long enough to know its status.
            let until = allow_time_to_halt(cx);
            return self.release_deadlines.push(ReleaseDeadline { until, ..deadline });
        }
        let name = cluster.running(removed, resource).map_or(String::new(), |(_, name)| name);
        let action = format!("still runs {name}, which {} owns", cluster.node(owner));
        let mut violation = cx.blame(invariant::ONE_OWNER, &action).with_hosts([plan.host(owner)]);
        // Forcing quorum, or losing the record of evictions, lets two nodes count different voters.
        let voters = |node| cluster.switches(node).force_quorum.unwrap_or(cluster.nodes(node));
        if plan.config.is_failover_cluster() {
            violation.excuse = self.epochs.excuse(NodeSet::from_iter([owner, removed]));
        } else if voters(owner) != voters(removed) {
            violation.excuse = self.lost_store.as_ref().map(|lost| lost.excuse.clone());
        }
        cx.report(violation.with_object(name).since(since), self.split_quirk(cx.profile()));
    }

    fn on_observation(&mut self, cx: &mut CheckContext, observation: ClusterObservation) {
        let CheckContext { node, plan, .. } = *cx;
        match observation {
            ClusterObservation::Applied { sequence, digest, .. } => {
                self.on_applied(cx, sequence, digest)
            }
            ClusterObservation::CheckpointWatched { resource, number, watched } => {
                self.check_one_watcher(cx, (resource, number), watched);
            }
            ClusterObservation::Members(members) => {
                self.members.insert(node, members);
                self.settle_dispute(cx);
            }
            ClusterObservation::Committed { sequence, digest, .. }
                if self.logged.get(&(sequence, digest)).is_some_and(|logged| *logged) =>
            {
                self.record_commit(cx, sequence, digest);
            }
            ClusterObservation::UpdateSent { sequence } => {
                self.sent_unlogged = (!self.logs_changes(cx)).then_some(sequence);
            }
            ClusterObservation::ReplicasRead(nodes) => self.replicas_read(cx, nodes),
            ClusterObservation::ReplicaInstalled(share) => {
                self.installed.insert(share, cx.at);
                self.settle_dispute(cx);
            }
            ClusterObservation::NotLogged { sequence } => self.dropped_update = Some(sequence),
            ClusterObservation::ReplayBegan { sequence } => {
                self.replayed.insert(node, Replay { base: sequence, changes: SortedMap::new() });
            }
            ClusterObservation::Replayed { sequence, digest } => {
                if let Some(replay) = self.replayed.get_mut(&node) {
                    replay.changes.insert(sequence, digest);
                }
            }
            ClusterObservation::Formed => self.on_formed(cx),
            ClusterObservation::Joined => {
                self.restored.remove(node);
                self.in_cluster.insert(node);
                self.settle_dispute(cx);
            }
            ClusterObservation::Resource { resource, state: ResourceState::OnlinePending }
                if cx.plan.config.quorum == QuorumKind::Disk(resource) =>
            {
                // A reset that precedes the start of the quorum resource was meant for another disk.
                if let Some(until) = self.unaware_until.remove(&ResetOrigin::Node(node)) {
                    let unrelated =
                        self.unaware_until.entry(ResetOrigin::Unrelated).or_insert(until);
                    *unrelated = until.max(*unrelated);
                }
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
            ClusterObservation::ArbitrationEnded { won: true } => {
                self.was_log_unusable |= cx.cluster.has_file(node, LOG) == Some(false);
                if self.restored.contains(node)
                    && let Some(sequence) = cx.cluster.local_sequence(node)
                {
                    self.forming_restored.insert(node, sequence);
                }
            }
            ClusterObservation::DiskHeld { disk, held } => {
                // The bus examines every write to a disk that a node has taken.
                cx.out.checked(invariant::ONE_WRITER);
                self.track_mount(node, disk, held);
                if plan.config.quorum_disk() == Some(disk) {
                    self.holders.remove(node);
                    if held {
                        self.check_one_holder(cx);
                    }
                }
            }
            _ => {}
        }
    }

    /// Records that `node` has taken or given up `disk`.
    fn track_mount(&mut self, node: NodeId, disk: DiskId, is_held: bool) {
        let holders = self.mounted.entry(disk).or_default();
        holders.remove(node);
        if is_held {
            holders.insert(node);
        }
        // A member that yields the disk to a challenger no longer holds it, but keeps it mounted.
        let contenders = self.in_cluster.union(*holders);
        let stale = self.stale_mounts.entry(disk).or_default();
        if !self.disputed {
            stale.remove(node);
        } else if is_held && contenders.len() > 1 {
            *stale = stale.union(contenders);
        }
    }

    /// Handles a node that has formed the cluster.
    fn on_formed(&mut self, cx: &mut CheckContext) {
        let CheckContext { node, plan, .. } = *cx;
        self.is_split_by_hang |= plan.config.quorum_disk().is_some()
            && self.without_quorum.keys().any(|&owner| cx.cluster.is_hung(owner));
        self.in_cluster.insert(node);
        // The check looks for excuses in the state that is reset below.
        self.check_nothing_lost(cx);
        self.outdated_log = None;
        self.dropped_update = None;
        // The node has started a new log from all the changes that are left.
        let quirk = self.logging_quirk(cx);
        for commit in self.committed.values_mut() {
            commit.quirk = quirk;
        }
        self.was_log_unusable = false;
        self.forming_restored.remove(&node);
        self.restored.remove(node);
        self.settle_dispute(cx);
    }

    /// Remembers a committed update that the quorum log should hold.
    fn record_commit(&mut self, cx: &CheckContext, sequence: u64, digest: u64) {
        let dropped = (self.dropped_update == Some(sequence)).then_some("Q225081");
        let quirk = self.logging_quirk(cx).or(dropped);
        self.committed.insert(sequence, Commit { digest, at: cx.at, quirk });
    }

    /// Returns the article that explains why the quorum log cannot be relied on now: a switch has
    /// turned it off, or two clusters share it.
    fn logging_quirk(&self, cx: &CheckContext) -> Quirk {
        let mut node_switches = cx.plan.config.node_ids().map(|node| cx.cluster.switches(node));
        if node_switches.any(|switches| switches.no_quorum_logging || switches.fix_quorum) {
            Some("Q258078")
        } else if self.holders.len() > 1 {
            self.split_quirk(cx.profile())
        } else {
            self.two_writers
        }
    }

    /// Checks that no other node holds the quorum disk, which the current node has just reserved.
    fn check_one_holder(&mut self, cx: &mut CheckContext) {
        let CheckContext { at, node, plan, cluster, .. } = *cx;
        cx.out.checked(invariant::ONE_HOLDER);
        // After a reset that was not part of this attempt, a holder may not know of its loss.
        let may_be_unaware = match self.resets.remove(&node) {
            Some(resets) => resets > 1,
            None => self
                .unaware_until
                .iter()
                .any(|(&origin, &until)| origin != ResetOrigin::Node(node) && at < until),
        };
        let other = self.holders.iter().find(|&other| !may_be_unaware && cluster.is_up(other, at));
        self.holders.insert(node);
        let Some(other) = other else { return };
        let action = format!("takes the quorum disk while {} holds it", cluster.node(other));
        // A starting NT 4.0 node does not wait for a defender.
        let boots = !self.in_cluster.contains(node) && cx.profile().booting_node_takes_quorum;
        let quirk = if boots { Some("Q248663") } else { self.split_quirk(cx.profile()) };
        let violation = cx.blame(invariant::ONE_HOLDER, &action).with_hosts([plan.host(other)]);
        cx.report(violation.with_object(QUORUM), quirk);
    }

    /// Returns `true` if changes go to the quorum log under the node's latest membership.
    fn logs_changes(&self, cx: &CheckContext) -> bool {
        cx.plan.config.store().logs_changes(self.members_of(cx.node), cx.cluster.nodes(cx.node))
    }

    /// Checks that a node that has formed a cluster starts with every confirmed change.
    fn check_nothing_lost(&mut self, cx: &mut CheckContext) {
        let CheckContext { node, cluster, .. } = *cx;
        // A node that was paused in the meantime may stop at this same instant.
        let Some(loaded) = cluster.sequence(node) else { return };
        if !self.committed.is_empty() {
            cx.out.checked(invariant::NOTHING_COMMITTED_LOST);
        }
        let newest = self.committed.last_key_value().map_or(0, |(newest, _)| *newest);
        // A restored node that finds no quorum log to replay cannot know what it has lost, and
        // neither can a node that replays the log that such a node started.
        let is_restored_without_log =
            self.restored.contains(node) && !self.replayed.contains_key(&node);
        let is_excused = is_restored_without_log || self.outdated_log == Some(loaded);
        if newest > loaded && !is_excused {
            let action = format!(
                "forms the cluster with its database as of update {loaded}, but update {newest} \
                 was committed"
            );
            self.report_loss(cx, newest, &action, self.quirk_of_old_database(cx));
        } else if let Some(replay) = self.replayed.remove(&node)
            && !is_excused
        {
            self.check_replay(cx, &replay);
        }
        // The forming node continues numbering from its own database.
        self.updates.retain(|&sequence, _| sequence <= loaded);
        self.committed.retain(|&sequence, _| sequence <= loaded);
    }

    /// Reports the first confirmed change after the base of `replay` that was not replayed.
    fn check_replay(&self, cx: &mut CheckContext, replay: &Replay) {
        for (&sequence, commit) in self.committed.range(replay.base + 1..) {
            let instead = match replay.changes.get(&sequence) {
                Some(&digest) if digest == commit.digest => continue,
                Some(_) => ": its log has a different change with that sequence number",
                None => "",
            };
            let action = format!("forms the cluster without committed update {sequence}{instead}");
            return self.report_loss(cx, sequence, &action, None);
        }
    }

    /// Returns the documented defect that made the node form the cluster from an old database.
    fn quirk_of_old_database(&self, cx: &CheckContext) -> Quirk {
        // The articles are about the files on a quorum disk.
        cx.plan.config.quorum_disk()?;
        let profile = cx.profile();
        // A version without the checksum skips the log of a missing checkpoint without an event.
        let trusts_bad_files = self.was_log_unusable
            || !profile.checkpoint_checksum && !self.replayed.contains_key(&cx.node);
        (profile.bad_log == BadLogPolicy::Rebuild && trusts_bad_files).then_some("Q217147")
    }

    /// Reports that the node forms the cluster without the confirmed update `sequence`.
    fn report_loss(&self, cx: &mut CheckContext, sequence: u64, action: &str, quirk: Quirk) {
        let commit = self.committed[&sequence];
        let violation = cx.blame(invariant::NOTHING_COMMITTED_LOST, action);
        let mut violation = violation.with_object(update_name(sequence)).since(commit.at);
        violation.excuse = self.excuse_for(commit);
        cx.report(violation, commit.quirk.or(quirk).or(self.logging_quirk(cx)));
    }

    /// Returns the excuse for losing `commit`, if the quorum's files may have been lost since.
    fn excuse_for(&self, commit: Commit) -> Option<Excuse> {
        self.lost_store.as_ref().filter(|lost| lost.at >= commit.at).map(|lost| lost.excuse.clone())
    }

    /// Runs the final checks at the end of the run.
    pub(super) fn end(&mut self, checks: &mut Checks) {
        let Checks { at, plan, cluster, .. } = *checks;
        let holder = plan.config.node_ids().find(|&node| cluster.holds_quorum(node));
        if let Some(holder) = holder.filter(|&node| cluster.is_up(node, at)) {
            CheckpointChecker::end(&mut checks.of(holder), |file| {
                let was_left = self.left_by_two_writers.contains(file);
                self.two_writers.or(was_left.then_some(UNSAFE_ARBITRATION))
            });
        }
    }
}

/// Sets and returns the deadline by which a node that should not be running has found out.
fn allow_time_to_halt(cx: &mut CheckContext) -> SimTime {
    let deadline = cx.at + removal_detection_time(cx.profile());
    cx.out.set_deadline(deadline);
    deadline
}

/// Returns the name of a global update in traces.
fn update_name(sequence: u64) -> String {
    format!("update {sequence}")
}

#[cfg(test)]
mod tests;
