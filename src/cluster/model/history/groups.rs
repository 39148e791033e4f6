//! The history of a group: its states over time, and its outages.
//!
//! An outage is a period in which clients could not use the group, as [`group_state`] defines it.
//! The first start of a group is no outage, unless faults prevent it.

use super::inspector::ClusterStateView;
use crate::model::ClusterProtocolEvent::{Down, Observed, ResourceError};
use crate::model::ClusterSite;
use crate::model::current::{
    GroupState, crashed_resource, group_online, group_state, member_service,
};
use crate::model::resources::codes::LEASE_EXPIRED;
use crate::{
    ClusterObservation, GiveUpReason, GroupId, NodeId, NodeSet, ResourceId, ResourceState,
};
use winstorm_base::{SimDuration, SimTime};
use winstorm_scenario::metrics::ServiceOutage;
use winstorm_scenario::metrics::distribution::Period;
use winstorm_scenario::observation::serving::{BootAborted, is_silent_change};
use winstorm_sim::{HostEventKind, HostState, StopKind, World};

/// The shortest time of service that ends an outage. A paused owner that resumes, for example, serves
/// only for the moment until it learns that it was removed, which is of no use to a client.
const SERVICE_MIN: SimDuration = SimDuration::from_secs(1);

/// The history of one group.
#[derive(Clone, Debug)]
pub(in crate::model) struct GroupHistory {
    pub id: GroupId,
    /// The changes of state in order, beginning with the state at the start of the run.
    pub changes: Vec<StateChange>,
    /// The outages in order. Only the last one may be open.
    pub outages: Vec<Outage>,
    /// The time at which the group first served.
    pub first_served: Option<SimTime>,
    /// The periods from when a node took the group, which should be online, until the group served.
    /// Only the last one may be open.
    pub starts: Vec<Period>,
}

#[derive(Copy, Clone, Debug)]
pub(in crate::model) struct StateChange {
    pub at: SimTime,
    pub state: GroupState,
}

/// A period in which clients could not use a group.
#[derive(Copy, Clone, Debug)]
pub(in crate::model) struct Outage {
    pub group: GroupId,
    pub from: SimTime,
    /// The time at which the cluster first reacted, with a regroup or a change to the group.
    pub detected: Option<SimTime>,
    /// The last time at which a node took the group, or `None` if none has.
    pub taken: Option<SimTime>,
    /// The end of the outage, or `None` if it continues.
    pub until: Option<SimTime>,
    /// The event that began the outage.
    pub cause: OutageCause,
    /// The node on which that event occurred.
    pub node: NodeId,
    /// The node on which the group served until the outage, or `None` if it had never served.
    pub served_before: Option<NodeId>,
    /// The node on which the group served after the outage.
    pub served_after: Option<NodeId>,
    /// The latest decision during the outage to leave a resource of the group failed.
    pub gave_up: Option<GaveUp>,
}

/// The event on a node that began an outage.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(in crate::model) enum OutageCause {
    /// The run began. See [`GroupHistory::first_start`].
    RunBegan,
    HostStopped(StopKind),
    HostPaused,
    BootAborted,
    /// Faults cut the node, or the adapter with the group's address, off from the clients.
    CutOff,
    /// The group came online on a node that was already cut off.
    AlreadyCutOff,
    /// Another node took the group's address.
    AddressTaken,
    ClusterServiceStopped,
    /// The service that the resource runs has exited.
    ServiceExited(ResourceId),
    /// The lease of this availability group has expired.
    LeaseExpired(ResourceId),
    ResourceFailed(ResourceId),
    ResourceOffline(ResourceId),
    HandedOver,
    ResourcesChanged,
}

/// A node's decision to stop restarting a resource.
#[derive(Copy, Clone, Debug)]
pub(in crate::model) struct GaveUp {
    pub at: SimTime,
    pub node: NodeId,
    pub resource: ResourceId,
    pub why: GiveUpReason,
}

impl Outage {
    pub(in crate::model) fn period(&self) -> Period {
        (self.from, self.until)
    }

    /// Returns the length of the overlap between the outage and an interval.
    pub(in crate::model) fn within(&self, (from, until): (SimTime, SimTime)) -> SimDuration {
        let (from, until) = (self.from.max(from), self.until.map_or(until, |own| own.min(until)));
        if until > from { until.since(from) } else { SimDuration::ZERO }
    }

    /// Returns the length of the outage. An outage that has not ended counts until `now`.
    pub(in crate::model) fn length(&self, now: SimTime) -> SimDuration {
        self.until.unwrap_or(now).since(self.from)
    }

    /// Returns `true` if `at` lies in the outage, including its first and last instant.
    pub(in crate::model) fn contains(&self, at: SimTime) -> bool {
        self.from <= at && self.until.is_none_or(|until| at <= until)
    }
}

impl OutageCause {
    /// Returns `true` if the outage began with something that the cluster itself did or saw.
    fn is_known_at_once(self) -> bool {
        use OutageCause::{HandedOver, ResourceFailed, ResourceOffline, ResourcesChanged};
        matches!(self, ResourceFailed(_) | ResourceOffline(_) | HandedOver | ResourcesChanged)
    }

    /// Returns `true` if the whole node failed, rather than something in the group.
    pub(in crate::model) fn is_node_failure(self) -> bool {
        use OutageCause::{ClusterServiceStopped, CutOff, HostPaused, HostStopped};
        matches!(self, HostStopped(_) | HostPaused | CutOff | ClusterServiceStopped)
    }
}

impl GroupHistory {
    pub(super) fn new(id: GroupId) -> GroupHistory {
        let changes = vec![StateChange { at: SimTime::ZERO, state: GroupState::Unowned }];
        GroupHistory { id, changes, outages: Vec::new(), first_served: None, starts: Vec::new() }
    }

    /// Returns the current state.
    pub(in crate::model) fn state(&self) -> GroupState {
        self.changes.last().expect("a group has an initial state").state
    }

    /// Returns the current outage, or `None` if the group serves or is making its first start.
    pub(in crate::model) fn open_outage(&self) -> Option<&Outage> {
        self.outages.last().filter(|outage| outage.until.is_none())
    }

    /// Returns `true` if the group served at any time up to `until`.
    pub(in crate::model) fn has_served(&self, until: SimTime) -> bool {
        self.first_served.is_some_and(|first| first <= until)
    }

    /// Returns `true` if the group has resources, and all of them are meant to be online.
    pub(in crate::model) fn is_wanted(&self, site: &ClusterSite, world: &World) -> bool {
        if let Some(service) = member_service(site, world) {
            return service.is_wanted(self.id);
        }
        // No database can be read, which leaves the group's past and its initial configuration.
        let was_started = !self.starts.is_empty() || self.first_served.is_some();
        let config = &site.spec().config;
        was_started
            || config.groups[usize::from(self.id.0)].online_at_start
                && config.resources.iter().any(|resource| resource.group == self.id)
    }

    /// Returns the outage that overlaps `interval` for the longest time.
    pub(in crate::model) fn longest_outage(&self, interval: (SimTime, SimTime)) -> Option<&Outage> {
        let longest = self.outages.iter().max_by_key(|outage| outage.within(interval));
        longest.filter(|outage| !outage.within(interval).is_zero())
    }

    /// Returns the outages that ended on another node, and the one that still waits for another node.
    pub(in crate::model) fn failovers(&self, site: &ClusterSite, world: &World) -> Vec<Outage> {
        let mut failovers = self.outages.clone();
        failovers.retain(|outage| match (outage.served_before, outage.served_after) {
            (None, _) => false,
            (Some(before), Some(after)) => after != before,
            (Some(before), None) => {
                let needs_another_node =
                    outage.cause.is_node_failure() || self.state().owner() != Some(before);
                needs_another_node && site.spec().hosts.len() > 1 && self.is_wanted(site, world)
            }
        });
        failovers
    }

    /// Returns the time before the group first served. It counts as no downtime, but a slow first
    /// start is explained in the same way as an outage.
    pub(in crate::model) fn first_start(&self) -> Outage {
        Outage {
            group: self.id,
            from: SimTime::ZERO,
            detected: None,
            taken: None,
            until: self.first_served,
            cause: OutageCause::RunBegan,
            node: NodeId(1),
            served_before: None,
            served_after: self.changes.iter().find_map(|change| change.state.server()),
            gave_up: None,
        }
    }

    /// Returns the outages with the milestones of their recovery.
    pub(in crate::model) fn service_outages(&self) -> Vec<ServiceOutage> {
        let mut outages = Vec::new();
        for &Outage { from, detected, taken, until, .. } in &self.outages {
            // An outage that ends unnoticed, such as a short pause, lies wholly before its detection.
            let detected = detected.or(until);
            // A group that restarts in place needs no new owner.
            let keeps_owner = until.is_some() || self.state().owner().is_some();
            let placed = if keeps_owner { taken.or(detected) } else { None };
            outages.push(ServiceOutage { from, detected, placed, until });
        }
        outages
    }

    /// Records that the cluster has noticed a failure, which may be the cause of the current outage.
    pub(super) fn noticed_failure(&mut self, at: SimTime) {
        if let Some(outage) = self.open_outage_mut() {
            outage.detected.get_or_insert(at);
        }
    }

    /// Records that a node has taken ownership of the group.
    pub(super) fn taken(&mut self, now: &ClusterStateView) {
        if let Some(outage) = self.open_outage_mut() {
            outage.detected.get_or_insert(now.at);
            outage.taken = Some(now.at);
        }
        let is_awaited = self.state().server().is_none() && self.is_wanted(now.site, now.world);
        // A group that moves between nodes without coming online keeps its original start time.
        let open = self.starts.pop_if(|(_, until)| until.is_none());
        if is_awaited {
            self.starts.push(open.unwrap_or((now.at, None)));
        }
    }

    pub(super) fn gave_up(&mut self, decision: GaveUp) {
        if let Some(outage) = self.open_outage_mut() {
            outage.gave_up = Some(decision);
        }
    }

    /// Records that the host of `node` has stopped. Its cluster service reported its own end just
    /// before, and an outage that began then has the host as its real cause.
    pub(super) fn host_stopped(&mut self, node: NodeId, how: StopKind, at: SimTime) {
        if let Some(outage) = self.open_outage_mut()
            && outage.from == at
            && outage.served_before.is_none_or(|server| server == node)
        {
            (outage.cause, outage.node) = (OutageCause::HostStopped(how), node);
        }
    }

    /// Reads the state of the group after `event` on `node`, and begins or ends an outage. `stopped`
    /// holds the nodes that have ceased to work for the cluster.
    pub(super) fn update(
        &mut self,
        event: HostEventKind,
        node: NodeId,
        stopped: NodeSet,
        now: &ClusterStateView,
    ) {
        let before = self.state();
        let state = group_state(self.id, now.site, now.world);
        if state != before {
            self.changes.push(StateChange { at: now.at, state });
        }
        if let Some(server) = state.server() {
            self.first_served.get_or_insert(now.at);
            if let Some(outage) = self.open_outage_mut() {
                (outage.until, outage.served_after) = (Some(now.at), Some(server));
            }
            if let Some((_, until)) = self.starts.last_mut() {
                until.get_or_insert(now.at);
            }
            return;
        }
        // An administrator who takes the group offline begins an outage of another kind.
        let served_since = self.outages.last().and_then(|previous| previous.until);
        if served_since.is_some_and(|since| now.at < since + SERVICE_MIN)
            && self.is_wanted(now.site, now.world)
            && let Some(previous) = self.outages.last_mut()
        {
            (previous.until, previous.served_after) = (None, None);
            return;
        }
        let is_starting = self.first_served.is_none() && self.outages.is_empty();
        if before.server().is_some() || is_starting && self.is_start_prevented(event, stopped, now)
        {
            let (cause, node) = self.cause(event, node, now);
            self.outages.push(Outage {
                group: self.id,
                from: now.at,
                detected: cause.is_known_at_once().then_some(now.at),
                taken: None,
                until: None,
                cause,
                node,
                served_before: before.server(),
                served_after: None,
                gave_up: None,
            });
        }
    }

    /// Returns `true` if the group is meant to be online, but is in an outage.
    pub(super) fn is_recovering(&self, site: &ClusterSite, world: &World) -> bool {
        self.outages.last().is_some_and(|outage| outage.until.is_none())
            && self.is_wanted(site, world)
    }

    fn open_outage_mut(&mut self) -> Option<&mut Outage> {
        self.outages.last_mut().filter(|outage| outage.until.is_none())
    }

    /// Returns `true` if the group, which has never served, is now kept from serving after a
    /// fault: `event` is the failure of one of its resources, its owner is unreachable, or every
    /// node is `stopped` or off.
    fn is_start_prevented(
        &self,
        event: HostEventKind,
        stopped: NodeSet,
        &ClusterStateView { hosts, site, world, .. }: &ClusterStateView,
    ) -> bool {
        if !hosts.has_had_fault {
            return false;
        }
        let has_failed = matches!(
            event.protocol_event(),
            Some(Observed(ClusterObservation::Resource { state: ResourceState::Failed, .. }))
        );
        let mut nodes = (1..).map(NodeId).zip(&site.spec().hosts);
        let has_no_node = !stopped.is_empty()
            && nodes.all(|(node, &host)| {
                stopped.contains(node) || world.host(host).state() == HostState::Off
            });
        (has_failed || has_no_node || group_online(self.id, site, world))
            && self.is_wanted(site, world)
    }

    /// Returns the cause of an outage that begins with `event` on `node`, and the node of the cause.
    fn cause(
        &self,
        event: HostEventKind,
        node: NodeId,
        &ClusterStateView { site, world, .. }: &ClusterStateView,
    ) -> (OutageCause, NodeId) {
        if let Some(&ResourceError { resource, error: LEASE_EXPIRED }) = event.protocol_event() {
            return (OutageCause::LeaseExpired(resource), node);
        }
        // One fault can hit several nodes, and the world already shows its whole effect when the
        // first of them reports it. The state therefore says more than the event.
        let state = self.state();
        if let Some((owner, id)) = state.owner().zip(crashed_resource(self.id, site, world)) {
            return (OutageCause::ServiceExited(id), owner);
        }
        match state {
            GroupState::Paused(owner) => return (OutageCause::HostPaused, owner),
            GroupState::AddressTaken(owner) => return (OutageCause::AddressTaken, owner),
            GroupState::Unreachable(owner) if is_silent_change(&event) => {
                return (OutageCause::CutOff, owner);
            }
            GroupState::Unreachable(owner) if group_online(self.id, site, world) => {
                return (OutageCause::AlreadyCutOff, owner);
            }
            _ => {}
        }
        let cause = match (event, event.protocol_event()) {
            (HostEventKind::Down(how), _) => OutageCause::HostStopped(how),
            (HostEventKind::Paused(_), _) => OutageCause::HostPaused,
            _ if event.protocol_event::<BootAborted>().is_some() => OutageCause::BootAborted,
            _ if is_silent_change(&event) => OutageCause::CutOff,
            (_, Some(Down(_))) => OutageCause::ClusterServiceStopped,
            (_, Some(&Observed(ClusterObservation::Resource { resource, state }))) => {
                if state == ResourceState::Failed {
                    OutageCause::ResourceFailed(resource)
                } else {
                    OutageCause::ResourceOffline(resource)
                }
            }
            (_, Some(Observed(ClusterObservation::GroupGiven(_)))) => OutageCause::HandedOver,
            _ => OutageCause::ResourcesChanged,
        };
        (cause, node)
    }
}
