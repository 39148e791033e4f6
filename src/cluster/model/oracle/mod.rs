//! The oracle for clusters. It tracks group ownership, the causes of outages, checkpoint losses and
//! invariant violations. The metrics derived from these are in [`super::metrics`].

mod checkpoint_invariants;
mod describe;
mod exports;
mod formatter;
mod inspector;
mod invariants;
mod key_history;
mod key_parts;
mod keys;
mod listed_keys;
mod state;

use super::conditions::ExpectedQuirks;
use crate::model::events::ClusterProtocolEvent;
use crate::model::plan::{ClusterPlan, ClusterPlanExt};
use describe::describe_overwrite;
use inspector::{ClusterInspector, ClusterStateView, ClusterViolation};
use invariants::Invariants;
use keys::KeyTracker;

pub(super) use describe::{describe_give_up, describe_halt, describe_inaction};
pub(super) use exports::exports;
pub(super) use formatter::formatter;
pub(super) use key_history::name_reader;
pub use keys::KeyLoss;
pub(super) use state::{lane, state};

use crate::model::ClusterWorld;
use crate::model::current::{
    crashed_resource, group_online, group_serves, is_service_exit, is_wanted, name_of, resource,
};
use crate::model::metrics::{ClusterFinding, nodes_of};
use crate::{ClusterError, ClusterObservation, GroupId, NodeId, ResourceId, ResourceState};
use std::sync::Arc;
use winstorm_base::{SimDuration, SimTime, SortedSet};
use winstorm_scenario::metrics::ExpectationResult;
use winstorm_scenario::serving::{BootAborted, is_silent_change};
use winstorm_scenario::{Oracle, OracleSink, Plan};
use winstorm_sim::shared::BusViolation;
use winstorm_sim::{HostEvent, HostEventKind, HostId, HostState, World};

/// The maximum number of outages recorded per group.
const OUTAGES_MAX: usize = 65_536;

/// The observed state of a group.
#[derive(Clone, Default, Debug)]
struct ObservedGroup {
    name: String,
    online: bool,
    /// The time at which the group first came online.
    first_online: Option<SimTime>,
    /// The current outage. `None` if the group is online or still starting.
    down: Option<GroupOutage>,
    outages: Vec<GroupOutage>,
}

/// A period during which a group was not online, other than its normal first start.
#[derive(Clone, Debug)]
pub(crate) struct GroupOutage {
    pub from: SimTime,
    until: SimTime,
    /// The event that started the outage.
    pub why: String,
    /// A description of the resource that a node stopped restarting during the outage, with the
    /// reason. `None` if no node did so.
    pub gave_up: Option<String>,
}

impl GroupOutage {
    /// Returns the length of the overlap between the outage and an interval.
    fn within(&self, (from, until): (SimTime, SimTime)) -> SimDuration {
        let (from, until) = (self.from.max(from), self.until.min(until));
        if until > from { until.since(from) } else { SimDuration::ZERO }
    }
}

/// The observed state of one cluster.
#[derive(Debug, Default)]
pub struct ObservedCluster {
    /// Whether any node has ever formed the cluster.
    pub(crate) was_formed: bool,
    /// Whether the scenario has faults. If not, a group that fails to start has no downtime.
    has_faults: bool,
    /// The nodes that have stopped or been paused, and have not resumed or rejoined since.
    stopped: SortedSet<NodeId>,
    groups: Vec<ObservedGroup>,
    /// The number of changes to groups that `groups` was last brought up to date with.
    changes_seen: u64,
    keys: KeyTracker,
    /// Timeline lines that have not been emitted yet.
    notes: Vec<String>,
    pending_findings: Vec<ClusterFinding>,
    invariants: Invariants,
}

/// The oracle that observes all clusters of a run.
#[derive(Debug)]
pub(crate) struct ClusterOracle {
    plan: Arc<Plan>,
    /// The cluster index and node ID of each host that is a node, indexed by host.
    nodes: Vec<Option<(usize, NodeId)>>,
    /// The clusters of `plan`, which are too slow to look up there for every event.
    clusters: Vec<ClusterPlan>,
    /// The node names of each cluster.
    names: Vec<Vec<String>>,
    pub sites: Vec<ObservedCluster>,
}

pub(super) fn oracle(plan: &Arc<Plan>) -> Option<Box<dyn Oracle>> {
    let (nodes, clusters) = (nodes_of(plan)?, plan.clusters().to_vec());
    let sites =
        clusters.iter().map(|it| ObservedCluster::new(it, !plan.faults.is_empty())).collect();
    let names = inspector::names_of_nodes(plan);
    Some(Box::new(ClusterOracle { plan: plan.clone(), nodes, clusters, names, sites }))
}

impl Oracle for ClusterOracle {
    fn on_event(&mut self, event: &HostEvent<'_>, world: &World, out: &mut dyn OracleSink) {
        let host = event.host;
        let Some((site, node)) = self.nodes[host.index()] else { return };
        if let Some(&ClusterProtocolEvent::Answer { request, error }) = event.kind.protocol_event()
        {
            let refusal = || Some(format!("refused: {}", ClusterError(error?)));
            return out.request_completed(request, &refusal);
        }
        let (observed, now) = self.site(site, event.at, world);
        observed.invariants.on_event(now.at, event.kind, node, now.plan, &now);
        observed.on_event(event.kind, node, &now);
        observed.keys.on_event(node, event.kind, &now);
        for notes in [&mut observed.notes, &mut observed.keys.notes] {
            if !notes.is_empty() {
                notes.drain(..).for_each(|text| out.note(host, text));
            }
        }
        observed.emit_findings(host, out);
    }

    fn settled(&mut self, at: SimTime, _: Option<HostId>, world: &World, _: &mut dyn OracleSink) {
        for site in 0..self.sites.len() {
            if self.sites[site].keys.has_changes() {
                let (observed, now) = self.site(site, at, world);
                observed.keys.record_changes(&now);
            }
        }
    }

    fn end(
        &mut self,
        at: SimTime,
        world: &World,
        out: &mut dyn OracleSink,
    ) -> Vec<ExpectationResult> {
        for site in 0..self.sites.len() {
            let (observed, now) = self.site(site, at, world);
            observed.invariants.end(at, now.plan, &now);
            observed.keys.end(&now);
            let groups = (0..observed.groups.len() as u16).map(GroupId);
            let wanted = groups.filter(|&group| is_wanted(group, now.site, world));
            observed.pending_findings.extend(wanted.map(ClusterFinding::StillWanted));
            let violations = observed.invariants.violations.iter();
            let violations = violations.map(|it| ClusterFinding::Violation(it.name, it.quirk));
            observed.pending_findings.extend(violations);
            observed.emit_findings(now.plan.hosts[0], out);
        }
        self.unexpected_violations()
    }

    fn cause(&self, event: &HostEvent<'_>, host: &str) -> Option<String> {
        let (site, _) = self.nodes[event.host.0 as usize]?;
        let config = &self.clusters[site].config;
        Some(describe::cause(event.kind.protocol_event()?, host, config))
    }
}

impl ClusterOracle {
    fn site<'a>(
        &'a mut self,
        n: usize,
        at: SimTime,
        world: &'a World,
    ) -> (&'a mut ObservedCluster, ClusterStateView<'a>) {
        let (plan, site) = (&self.clusters[n], &world.clusters()[n]);
        (&mut self.sites[n], ClusterStateView { at, plan, names: &self.names[n], site, world })
    }

    /// Returns the violations that the scenario does not expect, as failed expectations.
    fn unexpected_violations(&self) -> Vec<ExpectationResult> {
        let mut results: Vec<ExpectationResult> = Vec::new();
        for (index, observed) in self.sites.iter().enumerate() {
            for violation in &observed.invariants.violations {
                if violation.quirk.is_some_and(|quirk| self.is_expected(index, quirk)) {
                    continue;
                }
                let name = format!("{}: {}", self.clusters[index].name, violation.name);
                if results.iter().any(|result| result.name == name) {
                    continue;
                }
                let quirk = violation.quirk.map_or(String::new(), |quirk| format!(" ({quirk})"));
                let text = format!("{}{quirk}", violation.detail);
                results.push(ExpectationResult::violated(name, violation.name, violation.at, text));
            }
        }
        results
    }

    fn is_expected(&self, site: usize, quirk: &str) -> bool {
        let mut all = self.plan.expects.iter().flat_map(|expect| expect.condition.facts.of());
        all.any(|ExpectedQuirks(cluster, quirks)| {
            cluster.index() == site && quirks.iter().any(|known| known == quirk)
        })
    }
}

impl ObservedCluster {
    fn new(plan: &ClusterPlan, has_faults: bool) -> ObservedCluster {
        let group = |name: &str| ObservedGroup { name: name.into(), ..ObservedGroup::default() };
        let groups = plan.config.groups.iter().map(|config| group(&config.name)).collect();
        let keys = KeyTracker::new(&plan.config);
        ObservedCluster { has_faults, groups, keys, ..ObservedCluster::default() }
    }

    /// Returns the outage of a group that overlaps `interval` for the longest time,
    /// together with the length of that overlap.
    pub(crate) fn longest_outage(
        &self,
        group: GroupId,
        interval: (SimTime, SimTime),
    ) -> Option<(SimDuration, &GroupOutage)> {
        let group = self.groups.get(usize::from(group.0))?;
        let all = group.outages.iter().chain(&group.down);
        let lengths = all.map(|outage| (outage.within(interval), outage));
        lengths.filter(|(length, _)| !length.is_zero()).max_by_key(|(length, _)| *length)
    }

    /// Returns `true` if the group was online at any time up to `until`.
    pub(crate) fn was_online(&self, group: GroupId, until: SimTime) -> bool {
        let observed = self.groups.get(usize::from(group.0));
        observed.and_then(|group| group.first_online).is_some_and(|first| first <= until)
    }

    /// Returns `true` if the group is in an outage.
    pub(crate) fn is_down(&self, group: GroupId) -> bool {
        self.groups.get(usize::from(group.0)).is_some_and(|group| group.down.is_some())
    }

    /// Returns the invariant violations within an interval.
    pub fn violations(
        &self,
        (from, until): (SimTime, SimTime),
    ) -> impl Iterator<Item = &ClusterViolation> {
        let all = self.invariants.violations.iter();
        all.filter(move |violation| violation.at >= from && violation.at <= until)
    }

    /// Returns the resources that had a checkpointed key at some time in the run. If `of` is given,
    /// only that resource is considered.
    pub fn checkpointed(&self, of: Option<ResourceId>) -> impl Iterator<Item = ResourceId> {
        self.keys.checkpointed.iter().copied().filter(move |&it| of.is_none_or(|of| it == of))
    }

    /// Returns the records of checkpointed registry changes that were lost within a time interval.
    /// If `of` is given, only the losses of that resource are returned.
    pub fn lost(
        &self,
        of: Option<ResourceId>,
        (from, until): (SimTime, SimTime),
    ) -> impl Iterator<Item = &KeyLoss> {
        let within = move |loss: &&KeyLoss| {
            loss.at >= from && loss.at <= until && of.is_none_or(|of| loss.resource == of)
        };
        self.keys.losses.iter().filter(within)
    }

    fn on_event(&mut self, event: HostEventKind, node: NodeId, now: &ClusterStateView) {
        match (event, event.protocol_event()) {
            (HostEventKind::Paused(is_paused), _) => {
                _ = if is_paused { self.stopped.insert(node) } else { self.stopped.remove(&node) };
                self.update_groups(event, node, now);
            }
            (_, Some(&ClusterProtocolEvent::Down(why))) => {
                self.stopped.insert(node);
                self.notes.extend(
                    why.map(|why| format!("cluster service halts: {}", describe_halt(why))),
                );
                self.update_groups(event, node, now);
            }
            (HostEventKind::Down(how), _) => {
                self.stopped.insert(node);
                self.update_groups(event, node, now);
                // The host's service ended just before this event, so record the host going down as
                // the real cause.
                for outage in self.groups.iter_mut().filter_map(|group| group.down.as_mut()) {
                    if outage.from == now.at {
                        outage.why = format!("{} {}", now.node(node), how.description());
                    }
                }
            }
            (HostEventKind::VolumeChecked { status }, _) => {
                self.notes.push(format!("checks a volume: chkdsk exits with status {status}"));
            }
            (HostEventKind::ReservationLost, _) => {
                self.notes.push("loses a disk reservation".into())
            }
            (HostEventKind::Violated(BusViolation::TwoWriters { disk, nodes: [last, _] }), _) => {
                self.notes.push(describe_overwrite(disk, now.node(NodeId(last.0 + 1))));
            }
            (_, Some(&ClusterProtocolEvent::Observed(observation))) => {
                self.observed(event, node, observation, now)
            }
            _ if event.protocol_event::<BootAborted>().is_some() => {
                self.stopped.insert(node);
                self.update_groups(event, node, now);
            }
            _ if is_silent_change(&event) => self.update_groups(event, node, now),
            _ if is_service_exit(&event) => {
                let seen = std::mem::replace(&mut self.changes_seen, now.site.changes.count());
                for group in now.site.changes.since(seen) {
                    self.update_group(event, node, group, now);
                }
            }
            _ => {}
        }
    }

    fn emit_findings(&mut self, host: HostId, out: &mut dyn OracleSink) {
        for findings in [&mut self.pending_findings, &mut self.keys.pending_findings] {
            for found in findings.iter() {
                out.emit(host, HostEventKind::from_protocol_event(found));
            }
            findings.clear();
        }
    }

    fn observed(
        &mut self,
        event: HostEventKind,
        node: NodeId,
        observation: ClusterObservation,
        now: &ClusterStateView,
    ) {
        let &ClusterStateView { at, site, world, .. } = now;
        match observation {
            ClusterObservation::Formed => {
                self.was_formed = true;
                self.stopped.remove(&node);
                self.notes.push("forms the cluster".into());
            }
            ClusterObservation::Joined => {
                self.stopped.remove(&node);
                self.notes.push("joins the cluster".into());
            }
            ClusterObservation::ArbitrationEnded { won } => {
                let how = if won { "wins" } else { "loses" };
                self.notes.push(format!("{how} the quorum arbitration"));
            }
            ClusterObservation::GroupTaken(group) => {
                let Some(observed) = self.groups.get_mut(usize::from(group.0)) else { return };
                let awaited = !observed.online && is_wanted(group, site, world);
                self.pending_findings.push(ClusterFinding::Taken { group, awaited });
                self.notes.push(format!("owns {}", observed.name));
                self.update_group(event, node, group, now);
            }
            ClusterObservation::GroupGiven(group) | ClusterObservation::Reloaded(Some(group)) => {
                self.update_group(event, node, group, now)
            }
            // The groups' resources may have been deleted, created or moved between groups.
            ClusterObservation::Reloaded(None) => self.update_groups(event, node, now),
            ClusterObservation::Resource { resource: id, state } => {
                if state == ResourceState::Failed {
                    self.notes.push(format!("{} has failed", name_of(id, site, world)));
                }
                if let Some(config) = resource(id, site, world) {
                    self.update_group(event, node, config.group, now);
                }
            }
            ClusterObservation::GaveUp { resource: id, why } => {
                let text = format!("{}: {}", name_of(id, site, world), describe_give_up(why));
                let group = resource(id, site, world).map(|config| usize::from(config.group.0));
                let group = group.and_then(|group| self.groups.get_mut(group));
                if let Some(outage) = group.and_then(|group| group.down.as_mut()) {
                    let node = now.node(node);
                    outage.gave_up = Some(format!("at {at}, {node} stopped restarting {text}"));
                }
                self.notes.push(format!("stops restarting {text}"));
            }
            _ => {}
        }
    }

    fn update_groups(&mut self, event: HostEventKind, node: NodeId, now: &ClusterStateView) {
        for group in 0..self.groups.len() as u16 {
            self.update_group(event, node, GroupId(group), now);
        }
    }

    /// Updates a group's online state, and records the start or end of an outage.
    fn update_group(
        &mut self,
        event: HostEventKind,
        node: NodeId,
        group: GroupId,
        now: &ClusterStateView,
    ) {
        let &ClusterStateView { at, site, world, .. } = now;
        let online = group_serves(group, site, world);
        let owner = site.owner(group);
        let Some(observed) = self.groups.get_mut(usize::from(group.0)) else { return };
        self.pending_findings.push(ClusterFinding::Owner(group, owner));
        let is_starting = observed.first_online.is_none() && observed.down.is_none();
        let fails_to_start = self.has_faults
            && is_starting
            && !online
            && is_start_prevented(event, group, &self.stopped, now);
        if online == observed.online && !fails_to_start {
            return;
        }
        observed.online = online;
        self.pending_findings.push(ClusterFinding::Online(group, online));
        if !online {
            let why = outage_cause(event, now.node(node), group, now);
            self.notes
                .extend((!is_starting).then(|| format!("{} is no longer online", observed.name)));
            observed.down = Some(GroupOutage { from: at, until: SimTime::MAX, why, gave_up: None });
            return;
        }
        observed.first_online.get_or_insert(at);
        self.notes.push(format!("{} is online", observed.name));
        let over = observed.down.take().filter(|_| observed.outages.len() < OUTAGES_MAX);
        observed.outages.extend(over.map(|outage| GroupOutage { until: at, ..outage }));
    }
}

/// Returns `true` if `group`, which has never served, is now kept from serving: `event` is the
/// failure of one of its resources, its owner is unreachable, or every node is `stopped` or off.
fn is_start_prevented(
    event: HostEventKind,
    group: GroupId,
    stopped: &SortedSet<NodeId>,
    &ClusterStateView { site, world, .. }: &ClusterStateView,
) -> bool {
    let has_failed = matches!(
        event.protocol_event(),
        Some(ClusterProtocolEvent::Observed(ClusterObservation::Resource {
            state: ResourceState::Failed,
            ..
        }))
    );
    let mut nodes = (1..).map(NodeId).zip(&site.spec().hosts);
    let has_no_node = !stopped.is_empty()
        && nodes.all(|(node, &host)| {
            stopped.contains(&node) || world.host(host).state() == HostState::Off
        });
    (has_failed || has_no_node || group_online(group, site, world)) && is_wanted(group, site, world)
}

/// Describes `event`, which occurred on the node named `node`, as the cause of a group's outage.
fn outage_cause(
    event: HostEventKind,
    node: &str,
    group: GroupId,
    now: &ClusterStateView,
) -> String {
    use ClusterProtocolEvent::{Down, Observed};
    let owner = now.site.owner(group).map_or(node, |owner| now.node(owner));
    if let Some(id) = crashed_resource(group, now.site, now.world) {
        return format!("the service of {} exits on {owner}", name_of(id, now.site, now.world));
    }
    match (event, event.protocol_event()) {
        (HostEventKind::Down(how), _) => format!("{node} {}", how.description()),
        (HostEventKind::Paused(_), _) => format!("{node} is paused"),
        _ if event.protocol_event::<BootAborted>().is_some() => {
            format!("{node} goes down while booting")
        }
        _ if is_silent_change(&event) => format!("{owner} becomes unreachable"),
        _ if group_online(group, now.site, now.world) => format!("{owner} is unreachable"),
        (_, Some(Down(_))) => format!("the cluster service stops on {node}"),
        (_, Some(&Observed(ClusterObservation::Resource { resource, state }))) => {
            let does = if state == ResourceState::Failed { "fails" } else { "goes offline" };
            format!("{} {does} on {node}", name_of(resource, now.site, now.world))
        }
        (_, Some(Observed(ClusterObservation::GroupGiven(_)))) => {
            format!("{node} hands over the group")
        }
        _ => "the group's set of resources changes".into(),
    }
}
