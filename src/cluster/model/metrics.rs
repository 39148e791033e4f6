//! Cluster metrics, and the names of the cluster invariants.
//!
//! In metric names, CLUSTER is omitted if there is only one cluster. GROUP is the group's name in
//! lower case with dashes.

use super::ClusterProtocolEvent;
use super::plan::{ClusterPlan, ClusterPlanExt};
use crate::{ClusterObservation, GroupId, NodeId, NodeSet, ResourceState};
use std::sync::Arc;
use winstorm_base::{SimDuration, SimTime, SortedMap};
use winstorm_scenario::Plan;
use winstorm_scenario::metrics::catalogue::{NONE_SERIES_SUFFIX, YES_OR_NO};
use winstorm_scenario::metrics::cost::Period;
use winstorm_scenario::metrics::definition::{metrics, slug};
use winstorm_scenario::metrics::distribution::Distribution;
use winstorm_scenario::metrics::{Collector, Counts, Heading, Readings};
use winstorm_sim::{HostEvent, HostEventKind, ProtocolEvent};

macro_rules! rules {
    ($($(#[$holds:meta])* $rule:ident = $name:literal,)*) => {
        /// The names of the cluster invariants. Each name replaces the placeholder `RULE` in the
        /// names of that invariant's metrics.
        pub mod rule {
            $($(#[$holds])* pub const $rule: &str = $name;)*
        }

        /// The names of all cluster invariants.
        pub(crate) const RULES: &[&str] = &[$(rule::$rule),*];
    };
}

rules! {
    /// A group's code never runs on two live nodes.
    ONE_OWNER = "one-owner",
    /// The quorum disk is never held by two live nodes.
    ONE_HOLDER = "one-holder",
    /// A node never writes to a disk after another node has taken over and mounted that disk.
    ONE_WRITER = "one-writer",
    /// Every node applies the same global update for a given sequence number, and none is skipped.
    UPDATE_ORDER = "update-order",
    /// No confirmed database change is lost.
    ///
    /// The rule covers changes that were confirmed while at least one node was down. A node that
    /// later forms the cluster must have all of them, and their sequence numbers must never be
    /// reused.
    NOTHING_COMMITTED_LOST = "nothing-committed-lost",
    /// If a resource went offline gracefully, its checkpointed registry key is later restored
    /// exactly as it was last saved.
    SAVED_IS_RESTORED = "saved-is-restored",
    /// A restored key equals one saved version, never a mixture of versions.
    RESTORED_WAS_SAVED = "restored-was-saved",
    /// A registry key is restored from its newest checkpoint. This is either the last one that was
    /// written completely or one whose write was still in progress.
    NEWEST_IS_RESTORED = "newest-is-restored",
    /// A resource's code starts only after its checkpointed registry keys have been restored. The
    /// code therefore never sees edits that were made on the node while the resource was offline.
    RESTORED_BEFORE_START = "restored-before-start",
    /// A failed restore leaves the key unchanged.
    FAILED_RESTORE_CHANGES_NOTHING = "failed-restore-changes-nothing",
    /// Deleting a resource or one of its checkpoints removes both the checkpoint's database entry
    /// and its file.
    NOTHING_LEFT_BEHIND = "nothing-left-behind",
    /// At most one node watches a checkpointed key.
    ONE_WATCHER = "one-watcher",
    /// If the checkpoint file of a registry key is lost, the node's local copy of the key stays
    /// unchanged.
    NOTHING_COMES_FROM_NOTHING = "nothing-comes-from-nothing",
    /// Every change to a watched registry key is saved once the save delay has passed, even if
    /// other saves happen in the meantime.
    ///
    /// Deleting the key itself is an exception. Its old checkpoint remains and later restores the
    /// key.
    CHANGES_ARE_SAVED = "changes-are-saved",
}

metrics! {
    GROUP_DOWNTIME = each "cluster.CLUSTER?.GROUP.downtime", "Downtime of group \"{GROUP}\"",
        "s", Less, always, Cost,
        "The length of each outage of the group, from when it ceased to be online until it was \
         online again or the run ended. A group whose owner is paused or unreachable, or whose \
         service has crashed, is not online. Before the group is first online, an outage begins \
         in a run with faults when one of its resources fails or every node has stopped.";
    DOWNTIME = each "cluster.CLUSTER?.downtime", "Downtime of any group", "s", Less, always,
        "The length of each outage of any group of the cluster, from when the group ceased to be \
         online until it was online again or the run ended.";
    DETECT = each "cluster.CLUSTER?.detection_time", "Time to detect a node failure",
        "s", Less, always, Cost,
        "The time from when a cluster member stopped or was paused until the next regroup, or \
         until the run ended.";
    ARBITRATE = each "cluster.CLUSTER?.arbitration_time", "Quorum arbitration time",
        "s", Less, always,
        "The duration of each successful arbitration for the quorum resource.";
    ONLINE = each "cluster.CLUSTER?.online_time", "Time to bring a group online", "s", Less, always,
        "The time from when a node took ownership of a group that should be online until all \
         resources of the group were online on any node, or until the run ended.";
    RECOVERY_POINT = each "cluster.CLUSTER?.recovery_point", "Span of lost registry changes",
        "s", Less, always, Cost,
        "The time span of the registry changes that were missing from a restored checkpoint (the \
         recovery point).";
    LOST_CHANGES = "cluster.CLUSTER?.lost_changes", "Lost registry changes",
        "changes", Less, always, Cost,
        "The number of changes to checkpointed registry keys that no longer exist on any node.";
    ARBITRATIONS_LOST = "cluster.CLUSTER?.arbitrations_lost", "Quorum arbitrations lost",
        "1", Neither, always,
        "The number of arbitrations for the quorum resource that a node lost.";
    ARBITRATIONS_WON = "cluster.CLUSTER?.arbitrations_won", "Quorum arbitrations won",
        "1", Neither, always,
        "The number of arbitrations for the quorum resource that a node won.";
    BUS_RESETS = "cluster.CLUSTER?.bus_resets", "Shared bus resets", "1", Neither, always,
        "The number of resets of the shared bus, whether caused by nodes or by faults.";
    CHALLENGES = "cluster.CLUSTER?.challenges", "Quorum disk challenges", "1", Neither, always,
        "The number of arbitrations that challenged another node's reservation of the quorum \
         disk.";
    CHECKPOINT_FAILURES = "cluster.CLUSTER?.checkpoint_failures", "Failed checkpoint restores",
        "1", Less, always, Cost,
        "The number of registry checkpoints that could not be restored (event 1024).";
    CHECKPOINT_RESTORES = "cluster.CLUSTER?.checkpoint_restores", "Checkpoint restores",
        "1", Neither, always,
        "The number of registry checkpoints that a new owner restored or tried to restore.";
    CHECKPOINT_SAVES = "cluster.CLUSTER?.checkpoint_saves", "Checkpoints saved",
        "1", Neither, always,
        "The number of registry checkpoints that were written to the quorum resource.";
    FORMED = "cluster.CLUSTER?.formed", "Times the cluster was formed", "1", Neither, always,
        "The number of times that a node formed the cluster instead of joining it.";
    JOINED = "cluster.CLUSTER?.joined", "Cluster joins", "1", Neither, always,
        "The number of times that a node joined the cluster.";
    LOG_REPLAYS = "cluster.CLUSTER?.log_replays", "Quorum log replays", "1", Neither, always,
        "The number of times that a node replayed the quorum log while forming the cluster.";
    REGROUPS = "cluster.CLUSTER?.regroups", "Cluster regroups", "1", Neither, always,
        "The number of regroups that nodes started.";
    REPLAYED_CHANGES = "cluster.CLUSTER?.replayed_changes", "Changes replayed from the quorum log",
        "1", Neither, always,
        "The number of changes to the cluster database that were recovered from the quorum log.";
    RESOURCE_FAILURES = "cluster.CLUSTER?.resource_failures", "Resource failures",
        "1", Less, always, Cost,
        "The number of times that a cluster resource failed.";
    VIOLATIONS = "cluster.CLUSTER?.violations", "Cluster invariant violations",
        "1", Less, always, Cost,
        "The number of times that a cluster invariant was violated. Only the first 1,000 \
         violations of a run are counted.";
    BROKEN = "cluster.CLUSTER?.violated.INVARIANT", "Violations of invariant {INVARIANT}",
        "1", Less, always, Cost,
        "The number of times that this invariant was violated, including violations that a \
         documented defect explains.";
    QUIRK = "cluster.CLUSTER?.quirk.ARTICLE", "Violations explained by {ARTICLE}",
        "1", Less, always, Cost,
        "The number of invariant violations that the defect documented in this article explains.";
}

/// A fact that the cluster oracle derives from a node's events and passes to the metrics collector.
#[derive(Copy, Clone, Debug)]
pub(super) enum ClusterFinding {
    /// The node has taken ownership of a group. `awaited` is `true` if the group should be online
    /// but is not.
    Taken { group: GroupId, awaited: bool },
    /// The group has a new owner, or none.
    Owner(GroupId, Option<NodeId>),
    /// The group has come online (`true`) or is no longer online (`false`).
    Online(GroupId, bool),
    /// Changes to a checkpointed registry key were lost, because a node continues with an older
    /// version of the key. `changes` is their number, and `span` is the period over which they were
    /// made.
    Lost { changes: u64, span: SimDuration },
    /// An invariant was violated. The fields are the invariant's name and, if a documented defect
    /// may explain the violation, the number of its Knowledge Base article.
    Violation(&'static str, Option<&'static str>),
    /// The group was still supposed to be online when the run ended.
    StillWanted(GroupId),
}

impl ProtocolEvent for ClusterFinding {}

#[derive(Clone, Default)]
struct GroupMetrics {
    /// The time at which the group went down. `None` if it is online or still starting.
    down: Option<SimTime>,
    /// Whether the group has been online at any time.
    was_online: bool,
    /// Whether the group should have been online at the end of the run, but was not.
    is_missing: bool,
    outages: Vec<Period>,
    /// The time at which a node took ownership of the group. Reset to `None` once the group is
    /// online.
    taken: Option<SimTime>,
    /// The ownership history: time in seconds and node number, with 0 for no owner.
    owners: Vec<(f64, u8)>,
}

#[derive(Default)]
struct ClusterMetrics {
    groups: Vec<GroupMetrics>,
    detect: Distribution,
    arbitrate: Distribution,
    online: Distribution,
    recovery_point: Distribution,
    /// A member that has stopped responding, and since when. Cleared when a regroup starts.
    silent: Option<(NodeId, SimTime)>,
    /// Each node's view of the membership.
    members: SortedMap<NodeId, NodeSet>,
    arbitrating: SortedMap<NodeId, SimTime>,
    counts: Counts,
    /// The number of violations of each invariant, keyed by the invariant's name. Invariants that
    /// were never violated have no entry.
    rules: SortedMap<&'static str, u64>,
    quirks: SortedMap<&'static str, u64>,
}

struct ClusterCollector {
    plan: Arc<Plan>,
    nodes: Vec<Option<(usize, NodeId)>>,
    clusters: Vec<ClusterMetrics>,
}

/// Returns the cluster index and node ID of each host that is a node, indexed by host. Returns
/// `None` if the plan has no clusters.
pub(super) fn nodes_of(plan: &Plan) -> Option<Vec<Option<(usize, NodeId)>>> {
    plan.clusters().first()?;
    let mut nodes = vec![None; plan.hosts.len()];
    for (site, cluster) in plan.clusters().iter().enumerate() {
        for (number, host) in (1u8..).zip(&cluster.hosts) {
            nodes[host.index()] = Some((site, NodeId(number)));
        }
    }
    Some(nodes)
}

pub(super) fn collector(plan: &Arc<Plan>) -> Option<Box<dyn Collector>> {
    let group = GroupMetrics { owners: vec![(0.0, 0)], ..GroupMetrics::default() };
    let cluster = |plan: &ClusterPlan| ClusterMetrics {
        groups: vec![group.clone(); plan.config.groups.len()],
        counts: Counts::of(METRICS, |metric| !metric.each && !metric.is_counted_when_seen()),
        ..ClusterMetrics::default()
    };
    let clusters = plan.clusters().iter().map(cluster).collect();
    Some(Box::new(ClusterCollector { plan: plan.clone(), nodes: nodes_of(plan)?, clusters }))
}

impl Collector for ClusterCollector {
    fn on_event(
        &mut self,
        &HostEvent { at, host, kind: ref what }: &HostEvent<'_>,
    ) -> Option<String> {
        let (site, node) = self.nodes[host.0 as usize]?;
        let cluster = &mut self.clusters[site];
        match (what, what.protocol_event()) {
            (_, Some(&ClusterProtocolEvent::Observed(seen))) => cluster.observed(at, node, seen),
            (_, Some(ClusterProtocolEvent::Down(_))) => {
                cluster.arbitrating.remove(&node);
                cluster.members.remove(&node);
                cluster.fell_silent(node, at);
            }
            (HostEventKind::Paused(true), _) => cluster.fell_silent(node, at),
            (HostEventKind::Paused(false), _) => _ = cluster.silent.take_if(|it| it.0 == node),
            (HostEventKind::BusReset { .. }, _) => cluster.counts.add(&BUS_RESETS, 1),
            _ => cluster.on_finding(at, node, *what.protocol_event()?),
        }
        None
    }

    fn end(&mut self, end: SimTime, out: &mut Readings) {
        for (plan, cluster) in self.plan.clusters().iter().zip(&mut self.clusters) {
            let name = if self.plan.clusters().len() > 1 { &plan.name[..] } else { "" };
            out.warnings.extend(cluster.missing_groups(plan));
            if let Some((_, since)) = cluster.silent.filter(|it| cluster.is_missed(it.0)) {
                cluster.detect.record_open(end.since(since));
            }
            for (config, group) in plan.config.groups.iter().zip(&mut cluster.groups) {
                group.outages.extend(group.down.take().map(|since| (since, None)));
                let of = if name.is_empty() { String::new() } else { format!(" of {name}") };
                let key = super::lowering::refs::group_key(&config.name);
                let nodes = plan.hosts.clone();
                let outages = group.outages.iter().map(|&period| (period, nodes.clone()));
                out.interrupted(format!("Group \"{key}\"{of} offline"), outages.collect());
                let downtime = GROUP_DOWNTIME.summarize(
                    &[name, &slug(&config.name)],
                    &Distribution::of_periods(&group.outages, end),
                );
                let title = GROUP_DOWNTIME.title_for(&[name, key]);
                out.labels.extend(downtime.as_ref().map(|it| (it.name.clone(), title)));
                out.under(Heading::FAILOVER).extend(downtime);
                let chart = format!("owners-{}", plan.name);
                let nodes = (1..).zip(plan.hosts.iter().map(|&host| self.plan.name_of(host)));
                for (number, owner) in nodes.chain([(0, NONE_SERIES_SUFFIX)]) {
                    let owns = Vec::from_iter(
                        group.owners.iter().map(|&(at, node)| (at, f64::from(node == number))),
                    );
                    if owns.iter().any(|point| point.1 > 0.0) {
                        out.steps(
                            &chart,
                            &format!("{}: {owner}", super::lowering::refs::group_key(&config.name)),
                            YES_OR_NO,
                            owns,
                        );
                    }
                }
            }
            let out = out.under(Heading::FAILOVER);
            let outages = cluster.groups.iter().flat_map(|group| &group.outages);
            out.extend(DOWNTIME.summarize(&[name], &Distribution::of_periods(outages, end)));
            out.extend(DETECT.summarize(&[name], &cluster.detect));
            out.extend(ARBITRATE.summarize(&[name], &cluster.arbitrate));
            out.extend(ONLINE.summarize(&[name], &cluster.online));
            out.extend(RECOVERY_POINT.summarize(&[name], &cluster.recovery_point));
            out.extend(cluster.counts.metrics(&[name]));
            for (metric, counts) in [(&BROKEN, &cluster.rules), (&QUIRK, &cluster.quirks)] {
                out.extend(counts.iter().map(|(of, n)| metric.count(&[name, of], *n as f64)));
            }
        }
    }
}

impl ClusterMetrics {
    /// Returns `true` if another node counts `node` as a member. Otherwise, there is no failure of
    /// `node` to detect.
    fn is_missed(&self, node: NodeId) -> bool {
        self.members.iter().any(|(&other, members)| other != node && members.contains(node))
    }

    fn fell_silent(&mut self, node: NodeId, at: SimTime) {
        if self.is_missed(node) {
            self.silent.get_or_insert((node, at));
        }
    }

    /// Returns a warning that names the groups that should have been online at the end of the run.
    fn missing_groups(&self, plan: &ClusterPlan) -> Option<String> {
        let clause = |(was_online, state): (bool, &str)| {
            let groups = plan.config.groups.iter().zip(&self.groups);
            let groups = groups.filter(|(_, it)| it.is_missing && it.was_online == was_online);
            let keys = groups.map(|(config, _)| super::lowering::refs::group_key(&config.name));
            let names = Vec::from_iter(keys.map(|key| format!("\"{key}\"")));
            let noun = if names.len() == 1 { "group" } else { "groups" };
            (!names.is_empty()).then(|| format!("{noun} {} {state}", names.join(", ")))
        };
        let states = [(false, "never came online"), (true, "ended the run offline")];
        let clauses = Vec::from_iter(states.into_iter().filter_map(clause));
        (!clauses.is_empty()).then(|| format!("cluster {}: {}", plan.name, clauses.join("; ")))
    }

    fn on_finding(&mut self, at: SimTime, node: NodeId, found: ClusterFinding) {
        match found {
            ClusterFinding::Taken { group, awaited } => {
                let group = &mut self.groups[usize::from(group.0)];
                // A group that moves between nodes without coming online keeps its original start
                // time.
                group.taken = group.taken.or(Some(at)).filter(|_| awaited);
                group.owners.push((at.as_secs_f64(), node.0));
            }
            ClusterFinding::Owner(group, owner) => {
                let owners = &mut self.groups[usize::from(group.0)].owners;
                let number = owner.map_or(0, |owner| owner.0);
                if owners.last().is_none_or(|&(_, last)| last != number) {
                    owners.push((at.as_secs_f64(), number));
                }
            }
            ClusterFinding::Online(group, false) => {
                self.groups[usize::from(group.0)].down = Some(at)
            }
            ClusterFinding::Online(group, true) | ClusterFinding::StillWanted(group) => {
                let group = &mut self.groups[usize::from(group.0)];
                let is_back = matches!(found, ClusterFinding::Online(..));
                group.was_online |= is_back;
                group.is_missing = !is_back && (group.down.is_some() || !group.was_online);
                let until = is_back.then_some(at);
                group.outages.extend(group.down.take().map(|since| (since, until)));
                if let Some(taken) = group.taken.take() {
                    self.online.record_period((taken, until), at);
                }
            }
            ClusterFinding::Lost { changes, span } => {
                self.counts.add(&LOST_CHANGES, changes);
                self.recovery_point.record_duration(span);
            }
            ClusterFinding::Violation(rule, quirk) => {
                self.counts.add(&VIOLATIONS, 1);
                *self.rules.entry(rule).or_default() += 1;
                quirk.into_iter().for_each(|quirk| *self.quirks.entry(quirk).or_default() += 1);
            }
        }
    }

    fn observed(&mut self, at: SimTime, node: NodeId, seen: ClusterObservation) {
        let counted = match seen {
            ClusterObservation::Members(members) => {
                self.members.insert(node, members);
                return;
            }
            ClusterObservation::Formed => {
                self.silent = None;
                &FORMED
            }
            ClusterObservation::RegroupBegan => {
                self.detect.record_since(self.silent.take().map(|it| it.1), at);
                &REGROUPS
            }
            ClusterObservation::ArbitrationBegan { challenge } => {
                self.arbitrating.insert(node, at);
                if challenge { &CHALLENGES } else { return }
            }
            ClusterObservation::ArbitrationEnded { won } => {
                self.arbitrate.record_since(self.arbitrating.remove(&node).filter(|_| won), at);
                if won { &ARBITRATIONS_WON } else { &ARBITRATIONS_LOST }
            }
            ClusterObservation::CheckpointRestored { digest, .. } => {
                self.counts.add(&CHECKPOINT_FAILURES, u64::from(digest.is_none()));
                &CHECKPOINT_RESTORES
            }
            ClusterObservation::Joined => &JOINED,
            ClusterObservation::Resource { state: ResourceState::Failed, .. } => &RESOURCE_FAILURES,
            ClusterObservation::ReplayBegan { .. } => &LOG_REPLAYS,
            ClusterObservation::Replayed { .. } => &REPLAYED_CHANGES,
            ClusterObservation::CheckpointSaved { .. } => &CHECKPOINT_SAVES,
            _ => return,
        };
        self.counts.add(counted, 1);
    }
}
