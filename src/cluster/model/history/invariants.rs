//! Checks the cluster invariants, which are listed in [`invariant`], during a run. A violation fails the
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
use super::inspector::{CheckContext, Checks, Quirk, removal_detection_time};
use super::trace::QUORUM;
use crate::config::QuorumStore;
use crate::model::events::ClusterProtocolEvent;
use crate::model::invariant;
use crate::model::plan::ClusterPlan;
use crate::quorum::LOG;
use crate::{
    BadLogPolicy, ClusterObservation, ClusterProfile, GroupId, HaltReason, NodeId, NodeSet,
    QuorumKind, ResourceId, ResourceState,
};
use winstorm_base::{SimTime, SortedMap};
use winstorm_scenario::metrics::{Excuse, Violation};
use winstorm_sim::shared::BusViolation;
use winstorm_sim::{DiskRestored, HostEventKind};

/// The maximum number of global updates whose digests are kept, far more than are ever in flight at
/// once.
const UPDATES_MAX: usize = 4096;
/// The events that report a damaged quorum log, or a missing or damaged checkpoint of the database.
const DAMAGED_LOG: [u16; 3] = [1015, 1016, 1019];

/// A confirmed change to the cluster database.
#[derive(Copy, Clone, Debug)]
struct Commit {
    digest: u64,
    at: SimTime,
}

/// A global update as one node has applied it.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
struct AppliedUpdate {
    sequence: u64,
    digest: u64,
}

/// The latest occasion on which the files of the quorum may have been lost with their disks.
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
    /// The time by which the node has learned of its mistake, from the other nodes or from the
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
    last_applied: SortedMap<NodeId, AppliedUpdate>,
    /// The confirmed changes that must be in the quorum log, by sequence number.
    ///
    /// Only changes that were confirmed while a node was down are included, because nothing is
    /// logged while all nodes are up. In every version, unlogged changes can be lost if all nodes
    /// lose power at once (Q216064, Q217147).
    committed: SortedMap<u64, Commit>,
    /// The quorum log that each node replayed when it formed the cluster.
    ///
    /// Each value holds the sequence number at which the replay began, and the digests of the
    /// replayed changes by sequence number.
    replayed: SortedMap<NodeId, (u64, SortedMap<u64, u64>)>,
    members: SortedMap<NodeId, NodeSet>,
    /// For each update, by sequence number, whether at least one node was down when the update was
    /// sent and first applied. Only such updates are checked for loss.
    logged: SortedMap<u64, bool>,
    /// The number of the latest update, if all nodes were up when it was sent.
    sent_unlogged: Option<u64>,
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
    /// that is known not to be an attempt to take the quorum disk, such as one caused by a fault.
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
    /// Whether a node has found the quorum log missing or damaged since the cluster was last formed.
    was_log_unusable: bool,
    /// Whether any node has challenged for or defended the quorum since all nodes last agreed on
    /// the membership. A violation is attributed to unsafe arbitration only while this is `true`.
    disputed: bool,
    /// Whether a second cluster has formed because the quorum owner was hung when it lost the disk. Its
    /// drivers keep sending heartbeats, so the other members carry on (Q257901).
    is_split_by_hang: bool,
    /// The article that explains why two nodes have written to the same disk, if they have.
    two_writers: Quirk,
    /// The nodes that run without quorum, each with the time by which it must have halted.
    without_quorum: SortedMap<NodeId, SimTime>,
    /// The time at which each node's quorum share last received all files.
    installed: SortedMap<NodeId, SimTime>,
    lost_store: Option<LostStore>,
    /// Whether the replicas were last read under forced quorum.
    was_forced: bool,
    /// The article on the switches that turn the log off, once a member has run with one.
    unlogged: Quirk,
    watchers: SortedMap<(ResourceId, u32), NodeSet>,
    checkpoints: CheckpointChecker,
}

impl Invariants {
    /// Processes one event from a node of this cluster.
    pub(super) fn on_event(&mut self, event: HostEventKind, cx: &mut CheckContext) {
        let CheckContext { at, node, plan, cluster, .. } = *cx;
        let profile = cx.profile();
        match (event, event.protocol_event()) {
            (_, Some(&ClusterProtocolEvent::ResourceRuns { resource, runs: true })) => {
                self.one_owner(cx, resource);
                self.checkpoints.runs(cx, resource);
            }
            (HostEventKind::Violated(BusViolation::TwoWriters { disk, nodes }), _) => {
                // Two nodes that have mounted the same disk keep writing even after they share a
                // membership again.
                let quirk = profile.arbitration_min.is_zero().then_some("Q289863");
                self.two_writers = quirk;
                let [last, writer] = nodes.map(|node| NodeId(node.0 + 1));
                let action = describe_overwrite(disk, cluster.node(last));
                let detail = format!("{} {action}", cluster.node(writer));
                let name = plan.config.disks.iter().find(|own| own.signature == disk.0);
                let violation = Violation {
                    hosts: vec![plan.host(writer), plan.host(last)],
                    objects: Vec::from_iter(name.map(|disk| disk.name.clone())),
                    ..cx.violation(invariant::ONE_WRITER, detail)
                };
                cx.report(violation, quirk);
            }
            (_, Some(&ClusterProtocolEvent::Down(why))) => self.down(cx, why),
            (HostEventKind::BusReset { is_fault, .. }, _) => {
                let by = (!is_fault).then_some(node);
                self.unaware_until.insert(by, at + profile.reservation_renewal);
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
                self.observed(cx, observation);
                self.checkpoints.observed(cx, observation);
            }
            _ if event.protocol_event::<DiskRestored>().is_some() => {
                self.restored.insert(node);
                // With a local quorum, the log and the checkpoints are on the restored disk.
                if plan.config.store() == QuorumStore::OwnDisk {
                    self.committed.clear();
                    self.checkpoints.forget_files();
                }
            }
            _ => {}
        }
        if let Some(ClusterProtocolEvent::Observed(
            ClusterObservation::Members(_)
            | ClusterObservation::DiskHeld { .. }
            | ClusterObservation::GroupTaken(_),
        )) = event.protocol_event()
        {
            self.watch_quorum(cx);
        }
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
        if std::mem::replace(&mut self.was_forced, is_forced) || is_forced {
            return self.lose_store(cx.at, "quorum was forced (KB 258078)".into());
        }
        // A cluster that starts from old files may use lower epochs than a replica that it has not
        // reached yet. That replica then counts as the newest.
        if let Some(lost) = &mut self.lost_store
            && nodes.iter().any(|node| self.installed.get(&node).is_some_and(|at| *at < lost.at))
        {
            lost.at = cx.at;
            self.checkpoints.excuse_files(lost.excuse.clone());
        }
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
            self.lose_store(cx.at, event);
        }
    }

    /// Records that `event` may have lost any of the files of the quorum.
    fn lose_store(&mut self, at: SimTime, event: String) {
        let excuse = Excuse::NothingPromised(event);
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
    fn dispute(&self, profile: &ClusterProfile) -> Option<&'static str> {
        let is_unsafe = self.disputed && profile.arbitration_min.is_zero();
        if is_unsafe {
            Some("Q289863")
        } else if self.is_split_by_hang {
            Some("Q257901")
        } else {
            None
        }
    }

    /// Marks the dispute over the quorum as over, if every node is in the cluster and sees all
    /// nodes as members.
    fn settle(&mut self, plan: &ClusterPlan) {
        let all: NodeSet = plan.config.node_ids().collect();
        if self.in_cluster == all && all.iter().all(|node| self.members.get(&node) == Some(&all)) {
            self.disputed = false;
            self.is_split_by_hang = false;
        }
    }

    fn down(&mut self, cx: &mut CheckContext, why: Option<HaltReason>) {
        let node = cx.node;
        if why == Some(HaltReason::UpdateFailed) {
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
        // If the node is removed again, it gets a new time to find out.
        self.release_deadlines.retain(|deadline| deadline.removed != node);
        for nodes in self.watchers.values_mut() {
            nodes.remove(node);
        }
        self.checkpoints.down(node);
    }

    /// Returns `true` if the latest membership of `node` includes `member`.
    fn has_member(&self, node: NodeId, member: NodeId) -> bool {
        self.members.get(&node).is_some_and(|members| members.contains(member))
    }

    fn one_owner(&mut self, cx: &mut CheckContext, resource: ResourceId) {
        let CheckContext { at, node, plan, cluster, .. } = *cx;
        let Some((group, mine)) = cluster.running(node, resource) else { return };
        if !cluster.is_up(node, at) {
            return;
        }
        for other in plan.config.node_ids().filter(|&other| other != node) {
            cx.out.checked(invariant::ONE_OWNER);
            let Some(r) = cluster.running_resource_of(other, group) else { continue };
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
            let its = cluster.running(other, r).map_or(String::new(), |(_, name)| name);
            let action = format!("starts {mine} while {} runs {its}", cluster.node(other));
            let violation = cx.blame(invariant::ONE_OWNER, &action).with_hosts([plan.host(other)]);
            return cx.report(violation.with_object(mine), self.dispute(cx.profile()));
        }
    }

    fn one_watcher(&mut self, cx: &mut CheckContext, of: (ResourceId, u32), watched: bool) {
        let CheckContext { at, node, plan, cluster, .. } = *cx;
        let nodes = self.watchers.entry(of).or_default();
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
            let (resource, number) = of;
            let first = cluster.node(other);
            let second = cluster.node(node);
            let resource = cluster.resource(node, resource);
            let detail =
                format!("{first} and {second} both watch checkpoint {number} of {resource}");
            let violation = cx.violation(invariant::ONE_WATCHER, detail).with_object(resource);
            cx.report(violation.with_hosts([plan.host(other)]), self.dispute(cx.profile()));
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
        if voters(owner) != voters(removed) {
            violation.excuse = self.lost_store.as_ref().map(|lost| lost.excuse.clone());
        }
        cx.report(violation.with_object(name).since(since), self.dispute(cx.profile()));
    }

    /// Checks a node that reused the sequence number of a confirmed update, and has not halted.
    fn check_reuse(&mut self, cx: &mut CheckContext, reuse: SequenceReuse) {
        if !cx.cluster.is_up(reuse.node, cx.at) {
            let check_at = allow_time_to_halt(cx);
            return self.reused.push(SequenceReuse { check_at, ..reuse });
        }
        let update = update_name(reuse.sequence);
        let action = format!("continues without committed {update}");
        let violation = cx.blame(invariant::NOTHING_COMMITTED_LOST, &action);

        let quirk = self.unlogged.or(reuse.quirk).or(self.dispute(cx.profile()));
        cx.report(violation.with_object(update).since(reuse.since), quirk);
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
                self.record_commit(cx, sequence, digest);
            }
            ClusterObservation::UpdateSent { sequence } => {
                let members = self.members.get(&node).copied().unwrap_or_default();
                let logs = plan.config.store().logs_changes(members, cx.cluster.nodes(node));
                self.sent_unlogged = (!logs).then_some(sequence);
            }
            ClusterObservation::ReplicasRead(nodes) => self.replicas_read(cx, nodes),
            ClusterObservation::ReplicaInstalled(share) => _ = self.installed.insert(share, cx.at),
            ClusterObservation::ReplayBegan { sequence } => {
                self.replayed.insert(node, (sequence, SortedMap::new()));
            }
            ClusterObservation::Replayed { sequence, digest } => {
                if let Some((_, changes)) = self.replayed.get_mut(&node) {
                    changes.insert(sequence, digest);
                }
            }
            ClusterObservation::Formed => {
                self.is_split_by_hang |= plan.config.quorum_disk().is_some()
                    && self.without_quorum.keys().any(|&owner| cx.cluster.is_hung(owner));
                self.in_cluster.insert(node);
                self.formed(cx);
                self.outdated_log = None;
                self.was_log_unusable = false;
                self.forming_restored.remove(&node);
                self.restored.remove(node);
                self.settle(plan);
            }
            ClusterObservation::Joined => {
                self.restored.remove(node);
                self.in_cluster.insert(node);
                self.settle(plan);
            }
            ClusterObservation::Resource { resource, state: ResourceState::OnlinePending }
                if cx.plan.config.quorum == QuorumKind::Disk(resource) =>
            {
                // A reset that precedes the start of the quorum resource was meant for another disk.
                if let Some(until) = self.unaware_until.remove(&Some(node)) {
                    let unrelated = self.unaware_until.entry(None).or_insert(until);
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
                if plan.config.quorum_disk() == Some(disk) {
                    self.holders.remove(node);
                    if held {
                        self.one_holder(cx);
                    }
                }
            }
            _ => {}
        }
    }

    /// Remembers a committed update that the quorum log should hold.
    fn record_commit(&mut self, cx: &CheckContext, sequence: u64, digest: u64) {
        let mut switches = cx.plan.config.node_ids().map(|node| cx.cluster.switches(node));
        if switches.any(|own| own.no_quorum_logging || own.fix_quorum) {
            self.unlogged = Some("Q258078");
        }
        self.committed.insert(sequence, Commit { digest, at: cx.at });
        while self.committed.len() > UPDATES_MAX {
            self.committed.pop_first();
        }
    }

    /// Checks that no other node holds the quorum disk, which the current node has just reserved.
    fn one_holder(&mut self, cx: &mut CheckContext) {
        let CheckContext { at, node, plan, cluster, .. } = *cx;
        cx.out.checked(invariant::ONE_HOLDER);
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
        let quirk = if boots { Some("Q248663") } else { self.dispute(cx.profile()) };
        let violation = cx.blame(invariant::ONE_HOLDER, &action).with_hosts([plan.host(other)]);
        cx.report(violation.with_object(QUORUM), quirk);
    }

    fn applied(&mut self, cx: &mut CheckContext, sequence: u64, digest: u64) {
        let CheckContext { at, node, plan, cluster, .. } = *cx;
        cx.out.checked(invariant::UPDATE_ORDER);
        let update = AppliedUpdate { sequence, digest };
        let last = self.last_applied.insert(node, update).map(|last| last.sequence);
        if let Some(last) = last.filter(|last| sequence != last + 1) {
            let action = format!("applied update {sequence} after update {last}");
            let violation = cx.blame(invariant::UPDATE_ORDER, &action);
            cx.report(violation.with_object(update_name(sequence)), None);
        }
        // A sequence number that no remaining member has applied is reused. Also, no other node
        // will apply what a removed node applies before it learns of its removal.
        let members = self.members.get(&node).copied().unwrap_or_default();
        let has = |(other, last): (&NodeId, &AppliedUpdate)| {
            *other != node && members.contains(*other) && last.sequence >= sequence
        };
        let is_new = !self.last_applied.iter().any(has);
        if is_new {
            if !self.committed.is_empty() {
                cx.out.checked(invariant::NOTHING_COMMITTED_LOST);
            }
            if self.committed.get(&sequence).is_some_and(|commit| commit.digest != digest) {
                let check_at = allow_time_to_halt(cx);
                let quirk = self.dispute(cx.profile());
                self.reused.push(SequenceReuse { since: at, check_at, node, sequence, quirk });
            }
            self.updates.insert(sequence, digest);
            let logs = plan.config.store().logs_changes(members, cluster.nodes(node));
            self.logged.insert(sequence, logs && self.sent_unlogged != Some(sequence));
        }
        let first = if is_new { digest } else { *self.updates.entry(sequence).or_insert(digest) };
        let counts_node =
            |other| self.members.get(other).is_none_or(|theirs| theirs.contains(node));
        // The number may since have been used again by the cluster that is replacing these members.
        let is_contradicted = || {
            self.last_applied
                .iter()
                .any(|(other, last)| has((other, last)) && counts_node(other) && *last != update)
        };
        if first != digest && cluster.is_up(node, at) && is_contradicted() {
            let action =
                format!("applied a different change as update {sequence} than the other nodes did");
            let violation = cx.blame(invariant::UPDATE_ORDER, &action);
            let violation = violation.with_hosts(members.iter().map(|member| plan.host(member)));
            cx.report(violation.with_object(update_name(sequence)), self.dispute(cx.profile()));
        }
        while self.updates.len() > UPDATES_MAX {
            self.updates.pop_first();
            self.logged.pop_first();
        }
    }

    /// Checks that a node that has formed a cluster starts with every confirmed change.
    fn formed(&mut self, cx: &mut CheckContext) {
        let CheckContext { node, cluster, .. } = *cx;
        // A node that was paused in the meantime may stop at this same instant.
        let Some(has) = cluster.sequence(node) else { return };
        if !self.committed.is_empty() {
            cx.out.checked(invariant::NOTHING_COMMITTED_LOST);
        }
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
            self.report_loss(cx, newest, &action, self.quirk_of_old_database(cx));
        } else if let Some((from, changes)) = self.replayed.remove(&node) {
            let is_lost = |(sequence, commit): &(&u64, &Commit)| {
                changes.get(sequence) != Some(&commit.digest)
            };
            let lost = self.committed.range(from + 1..).find(is_lost);
            if let Some((&sequence, _)) = lost
                && !is_excused
            {
                let instead = if changes.contains_key(&sequence) {
                    ": its log has a different change with that sequence number"
                } else {
                    ""
                };
                let action =
                    format!("forms the cluster without committed update {sequence}{instead}");
                self.report_loss(cx, sequence, &action, full_log_quirk(cx.profile()));
            }
        }
        // The forming node continues numbering from its own database.
        self.updates.retain(|&sequence, _| sequence <= has);
        self.committed.retain(|&sequence, _| sequence <= has);
    }

    /// Returns the documented defect that made the node form the cluster from an old database.
    fn quirk_of_old_database(&self, cx: &CheckContext) -> Quirk {
        // The articles are about the files on a quorum disk.
        cx.plan.config.quorum_disk()?;
        let profile = cx.profile();
        // A version without the checksum also trusts a damaged checkpoint without noticing.
        let trusts_bad_files = self.was_log_unusable || !profile.checkpoint_checksum;
        if profile.bad_log == BadLogPolicy::Rebuild && trusts_bad_files {
            return Some("Q217147");
        }
        full_log_quirk(profile)
    }

    /// Reports that the node forms the cluster without the confirmed update `sequence`.
    fn report_loss(&self, cx: &mut CheckContext, sequence: u64, action: &str, quirk: Quirk) {
        let commit = self.committed[&sequence];
        let violation = cx.blame(invariant::NOTHING_COMMITTED_LOST, action);
        let mut violation = violation.with_object(update_name(sequence)).since(commit.at);
        violation.excuse = self.excuse_for(commit);
        cx.report(violation, self.unlogged.or(quirk));
    }

    fn excuse_for(&self, commit: Commit) -> Option<Excuse> {
        self.lost_store.as_ref().filter(|lost| lost.at >= commit.at).map(|lost| lost.excuse.clone())
    }

    /// Runs the final checks at the end of the run.
    pub(super) fn end(&mut self, checks: &mut Checks) {
        let Checks { at, plan, cluster, .. } = *checks;
        let holder = plan.config.node_ids().find(|&node| cluster.holds_quorum(node));
        if let Some(holder) = holder.filter(|&node| cluster.is_up(node, at)) {
            CheckpointChecker::end(&mut checks.of(holder), self.two_writers);
        }
    }
}

/// Sets and returns the deadline by which a node that should not be running has found out.
fn allow_time_to_halt(cx: &mut CheckContext) -> SimTime {
    let deadline = cx.at + removal_detection_time(cx.profile());
    cx.out.set_deadline(deadline);
    deadline
}

/// Returns `"Q225081"` if this Windows version drops a change that does not fit into a full log.
fn full_log_quirk(profile: &ClusterProfile) -> Quirk {
    profile.full_log_drops_change.then_some("Q225081")
}

/// Returns the name of a global update in traces.
fn update_name(sequence: u64) -> String {
    format!("update {sequence}")
}

#[cfg(test)]
mod tests;
