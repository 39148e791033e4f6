//! The history of a group: its states over time, and its outages.
//!
//! A group has one history as a whole, which follows [`group_state`], and one for each cohort of its
//! clients, which follows [`client_state`]. An outage is a period in which the group did not serve.
//! The first start of a group is no outage, unless faults prevent it.

use super::inspector::ClusterStateView;
use super::membership::{Membership, Split};
use crate::host::access::Cohort;
use crate::host::current::{
    GroupState, client_state, crashed_resource, group_online, group_state, has_quorum,
    is_path_impaired, member_service, rightful_owner, runs_for_clients,
};
use crate::host::events::ClusterProtocolEvent::{Down, Observed, ResourceError};
use crate::host::events::ExitReason;
use crate::host::resources::codes::{LEASE_EXPIRED, PROCESS_ABORTED, SERVICE_NOT_ACTIVE};
use crate::host::site::ClusterSite;
use crate::machines::io::{ClusterObservation, GiveUpReason, HaltReason, ResourceState};
use crate::machines::wire::{GroupId, NodeId, NodeSet, ResourceId};
use winstorm_base::{SimDuration, SimTime};
use winstorm_scenario::metrics::distribution::Period;
use winstorm_scenario::observation::serving::{BootAborted, is_silent_change};
use winstorm_sim::{HostEventKind, HostState, StopKind, World};

/// The shortest time of service that ends an outage. A paused owner that resumes, for example, serves
/// only for the moment until it learns that it was removed, which is of no use to a client.
const SERVICE_MIN: SimDuration = SimDuration::from_secs(1);

/// The history of one group, as a whole or for one cohort.
#[derive(Clone, Debug)]
pub(crate) struct GroupHistory {
    pub id: GroupId,
    /// The index of the cohort, or `None` for the group as a whole.
    pub cohort: Option<usize>,
    /// The changes of state in order, beginning with the state at the start of the run.
    pub changes: Vec<StateChange>,
    /// The outages in order. Only the last one may be open.
    pub outages: Vec<Outage>,
    /// The time at which the group first served.
    pub first_served: Option<SimTime>,
    /// The periods from when a node took the group, which should be online, until the group served.
    /// Only the last one may be open.
    pub starts: Vec<Period>,
    /// The lengths of the starts that ended because the group was no longer meant to be online.
    pub called_off: Vec<SimDuration>,
    /// The periods in which the group served the cohort over an impaired path. Only the last one may be open.
    pub impaired: Vec<ImpairedService>,
    /// The periods in which the group ran, and only the network kept the clients out. Only the last one may
    /// be open.
    out_of_reach: Vec<Period>,
    /// The nodes that have taken the group, in order. Only the history of the group as a whole has them.
    pub owners: Vec<Ownership>,
    /// The times from which the group was [crashed](GroupState::Crashed), each with the resource at fault.
    pub exits: Vec<(SimTime, ResourceId)>,
    /// The halts of nodes that the clients could not have reached, had those nodes taken the group.
    pub unreached_halts: Vec<(SimTime, NodeId)>,
}

/// A node's taking of a group.
#[derive(Copy, Clone, Debug)]
pub(crate) struct Ownership {
    pub since: SimTime,
    pub node: NodeId,
    /// Whether the node claimed a group that had no owner, rather than being handed it.
    pub is_claim: bool,
}

#[derive(Copy, Clone, Debug)]
pub(crate) struct ImpairedService {
    pub node: NodeId,
    pub from: SimTime,
    pub until: Option<SimTime>,
}

#[derive(Copy, Clone, Debug)]
pub(crate) struct StateChange {
    pub at: SimTime,
    pub state: GroupState,
}

/// A period in which clients could not use a group.
#[derive(Copy, Clone, Debug)]
pub(crate) struct Outage {
    pub group: GroupId,
    /// See [`GroupHistory::cohort`].
    pub cohort: Option<usize>,
    pub from: SimTime,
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
    pub blame: Blame,
}

/// Whether the loss of its clients' site explains an outage. The value only rises during the outage.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Blame {
    /// All clients have been out.
    Undecided,
    /// Other clients have been served, but only while the site was lost or cut off.
    LostSite,
    /// The clients have been out at a time at which the loss of their site was no reason.
    Other,
}

/// The event on a node that began an outage.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(crate) enum OutageCause {
    /// The run began. See [`GroupHistory::first_start`].
    RunBegan,
    HostStopped(StopKind),
    HostPaused,
    BootAborted,
    /// Faults cut the node, or the adapter with the group's address, off from the clients.
    CutOff,
    /// The group came online on a node that was already cut off.
    AlreadyCutOff,
    /// Lost or late packets kept a program from getting an answer.
    PathImpaired,
    /// Another node took the group's address.
    AddressTaken,
    ClusterServiceStopped,
    /// The service that the resource runs has exited.
    ServiceExited(ResourceId),
    /// The lease of this availability group has expired.
    LeaseExpired(ResourceId),
    /// The commits of an availability group began to wait.
    CommitsStalled,
    ResourceFailed(ResourceId),
    ResourceOffline(ResourceId),
    HandedOver,
    /// The node took the group from a former owner that clients were still using.
    TakenOver,
    Unknown,
}

/// A node's decision to stop restarting a resource.
#[derive(Copy, Clone, Debug)]
pub(crate) struct GaveUp {
    pub at: SimTime,
    pub node: NodeId,
    pub resource: ResourceId,
    pub why: GiveUpReason,
}

impl Outage {
    pub(crate) fn period(&self) -> Period {
        (self.from, self.until)
    }

    /// Returns the end of the outage, or [`SimTime::MAX`] if it continues.
    pub(crate) fn end(&self) -> SimTime {
        self.until.unwrap_or(SimTime::MAX)
    }

    /// Returns the last instant of the outage, or its start if it has no length.
    pub(super) fn last_moment(&self) -> SimTime {
        self.end().saturating_sub(SimDuration(1)).max(self.from)
    }

    /// Returns `true` if the outage has ended on another node than the one that served before it.
    pub(crate) fn has_moved(&self) -> bool {
        self.served_after.is_some() && self.served_after != self.served_before
    }

    /// See [`ServiceOutage::is_apart`](winstorm_scenario::metrics::ServiceOutage::is_apart).
    pub(crate) fn is_apart(&self) -> bool {
        self.blame == Blame::LostSite
    }

    /// Returns the length of the overlap between the outage and an interval.
    pub(crate) fn within(&self, (from, until): (SimTime, SimTime)) -> SimDuration {
        let (from, until) = (self.from.max(from), self.until.map_or(until, |own| own.min(until)));
        if until > from { until.since(from) } else { SimDuration::ZERO }
    }

    /// Returns the length of the outage. An outage that has not ended counts until `now`.
    pub(crate) fn length(&self, now: SimTime) -> SimDuration {
        self.until.unwrap_or(now).since(self.from)
    }
}

impl OutageCause {
    /// Returns `true` if the whole node failed, rather than something in the group.
    pub(crate) fn is_node_failure(self) -> bool {
        use OutageCause::{ClusterServiceStopped, CutOff, HostPaused, HostStopped};
        matches!(self, HostStopped(_) | HostPaused | CutOff | ClusterServiceStopped)
    }
}

impl GroupHistory {
    pub(super) fn new(id: GroupId, cohort: Option<usize>) -> GroupHistory {
        let changes = vec![StateChange { at: SimTime::ZERO, state: GroupState::Unowned }];
        GroupHistory {
            id,
            cohort,
            changes,
            outages: Vec::new(),
            first_served: None,
            starts: Vec::new(),
            called_off: Vec::new(),
            impaired: Vec::new(),
            out_of_reach: Vec::new(),
            owners: Vec::new(),
            exits: Vec::new(),
            unreached_halts: Vec::new(),
        }
    }

    /// Returns the history of a cohort that has just split off from this one.
    pub(super) fn copy_for(&self, cohort: usize) -> GroupHistory {
        let mut copy = GroupHistory { cohort: Some(cohort), ..self.clone() };
        for outage in &mut copy.outages {
            outage.cohort = copy.cohort;
        }
        copy
    }

    /// Returns the current state.
    pub(crate) fn state(&self) -> GroupState {
        self.changes.last().expect("a group has an initial state").state
    }

    /// Returns the state after all events at the time `at`.
    pub(super) fn state_at(&self, at: SimTime) -> GroupState {
        self.changes[self.changes.partition_point(|change| change.at <= at) - 1].state
    }

    /// Returns the changes of state from `first` to `last`, inclusive.
    pub(super) fn changes_within(&self, first: SimTime, last: SimTime) -> &[StateChange] {
        let later = &self.changes[self.changes.partition_point(|change| change.at < first)..];
        &later[..later.partition_point(|change| change.at <= last)]
    }

    pub(super) fn is_out_of_reach_at(&self, at: SimTime) -> bool {
        let begun =
            &self.out_of_reach[..self.out_of_reach.partition_point(|&(from, _)| from <= at)];
        begun.last().is_some_and(|&(_, until)| until.is_none_or(|until| at < until))
    }

    pub(super) fn is_impaired_at(&self, at: SimTime) -> bool {
        let begun = &self.impaired[..self.impaired.partition_point(|period| period.from <= at)];
        begun.last().is_some_and(|period| period.until.is_none_or(|until| at < until))
    }

    /// Returns the times after `from` and before `until` at which one of the three answers above changes.
    pub(super) fn turns(&self, from: SimTime, until: SimTime) -> Vec<SimTime> {
        let later = &self.changes[self.changes.partition_point(|change| change.at <= from)..];
        let mut times = Vec::from_iter(later.iter().map(|own| own.at).take_while(|&at| at < until));
        let impaired = self.impaired.iter().map(|period| (period.from, period.until));
        for (start, end) in impaired.chain(self.out_of_reach.iter().copied()) {
            times.extend([start].into_iter().chain(end).filter(|&at| from < at && at < until));
        }
        times
    }

    /// Returns the current outage, or `None` if the group serves or is making its first start.
    pub(crate) fn open_outage(&self) -> Option<&Outage> {
        self.outages.last().filter(|outage| outage.until.is_none())
    }

    /// Returns `true` if the group served at any time up to `until`.
    pub(crate) fn has_served(&self, until: SimTime) -> bool {
        self.first_served.is_some_and(|first| first <= until)
    }

    /// Returns `true` if the group has resources, and all of them are meant to be online.
    pub(crate) fn is_wanted(&self, site: &ClusterSite, world: &World) -> bool {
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

    /// Returns the time before the group first served. It counts as no downtime, but a slow first
    /// start is explained in the same way as an outage.
    pub(crate) fn first_start(&self) -> Outage {
        Outage {
            until: self.first_served,
            served_after: self.changes.iter().find_map(|change| change.state.server()),
            ..self.outage(SimTime::ZERO, OutageCause::RunBegan, NodeId(1), None)
        }
    }

    /// Returns an outage that has just begun.
    pub(super) fn outage(
        &self,
        from: SimTime,
        cause: OutageCause,
        node: NodeId,
        served_before: Option<NodeId>,
    ) -> Outage {
        Outage {
            group: self.id,
            cohort: self.cohort,
            from,
            until: None,
            cause,
            node,
            served_before,
            served_after: None,
            gave_up: None,
            blame: Blame::Undecided,
        }
    }

    /// Records that a node has taken ownership of the group.
    pub(super) fn taken(&mut self, now: &ClusterStateView) {
        self.call_off_start(now);
        let is_awaited = self.state().server().is_none() && self.is_wanted(now.site, now.world);
        // A group that moves between nodes without coming online keeps its original start time.
        let open = self.starts.pop_if(|(_, until)| until.is_none());
        if is_awaited {
            self.starts.push(open.unwrap_or((now.at, None)));
        }
    }

    /// Cuts the start that is under way short, if the group is no longer meant to be online.
    fn call_off_start(&mut self, now: &ClusterStateView) {
        if let Some(&(since, None)) = self.starts.last()
            && !self.is_wanted(now.site, now.world)
        {
            self.starts.pop();
            self.called_off.push(now.at.since(since));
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

    /// Moves the start of a stall that has been noticed `now` back to the time `since`.
    pub(super) fn stalled_since(&mut self, since: SimTime, now: SimTime) {
        if let [.., previous, last] = &mut self.changes[..]
            && last.at == now
            && matches!(
                (previous.state, last.state),
                (GroupState::Serving(_), GroupState::Stalled(_))
            )
        {
            last.at = since.max(previous.at);
            let from = last.at;
            // The service between two stalls may now be too short to count.
            if let [.., earlier, _] = &mut self.outages[..]
                && from < earlier.end() + SERVICE_MIN
            {
                (earlier.until, earlier.served_after) = (None, None);
                self.outages.pop();
            } else if let Some(outage) = self.open_outage_mut() {
                outage.from = outage.from.min(from);
            }
        }
    }

    /// Reads the state of the group after `event` on `node`, and begins or ends an outage.
    pub(super) fn update(
        &mut self,
        event: HostEventKind,
        node: NodeId,
        membership: &Membership,
        now: &ClusterStateView,
    ) {
        let before = self.state();
        let state = match self.own_cohort(now.site) {
            Some(cohort) => client_state(self.id, cohort, now.site, now.world),
            None => group_state(self.id, now.site, now.world),
        };
        self.update_impairment(state, now);
        if let Some(&Down(ExitReason::Halted(why))) = event.protocol_event() {
            // A client that goes with the quorum may lose a node only because the node has lost the vote.
            let could_reach = |cohort: &Cohort| {
                cohort.position.follows_quorum && why != HaltReason::Pruned
                    || now.site.access.reaches(cohort, node, now.world)
            };
            if !self.cohorts(now.site).iter().any(could_reach) {
                self.unreached_halts.push((now.at, node));
            }
        }
        if state != before
            && let Some(server) = before.server()
            && let Some(split) = self.lost_split(server, membership, now)
        {
            self.begin_at_split(server, split, now);
        }
        let before = self.state();
        if state != before {
            self.changes.push(StateChange { at: now.at, state });
            if let GroupState::Crashed(_) = state {
                self.exits
                    .extend(crashed_resource(self.id, now.site, now.world).map(|id| (now.at, id)));
            }
        }
        self.update_reach(now);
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
        self.call_off_start(now);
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
        if before.server().is_some()
            || is_starting && self.is_start_prevented(event, membership.stopped, now)
        {
            let (cause, node) = self.cause(event, node, before.server(), now);
            self.outages.push(self.outage(now.at, cause, node, before.server()));
        }
    }

    /// Records whether only the network now keeps the clients out.
    fn update_reach(&mut self, now: &ClusterStateView) {
        let is_out_of_reach = matches!(self.state(), GroupState::Unreachable(_))
            && runs_for_clients(self.id, now.site, now.world);
        match self.out_of_reach.last_mut() {
            Some((_, until @ None)) if !is_out_of_reach => *until = Some(now.at),
            Some((_, None)) => {}
            _ => self.out_of_reach.extend(is_out_of_reach.then_some((now.at, None))),
        }
    }

    /// Decides whether the loss of the cohort's site explains its current outage. Call this after all
    /// cohorts have been updated.
    pub(super) fn assign_blame(&mut self, is_any_served: bool, now: &ClusterStateView) {
        let cohort = self.own_cohort(now.site).expect("only clients have a site");
        let Some(outage) = self.outages.last_mut().filter(|outage| outage.end() >= now.at) else {
            return;
        };
        let is_open = outage.until.is_none();
        let reaches_quorum = || {
            now.plan.config.node_ids().any(|node| {
                has_quorum(node, now.site, now.world)
                    && now.site.access.reaches(cohort, node, now.world)
            })
        };
        let blame = match (cohort.position.is_site_lost, is_any_served) {
            // Of two sites, each is cut off from the other. The one that keeps the cluster is not lost.
            (true, _) if !is_open => Blame::Other,
            (true, false) if reaches_quorum() => Blame::Other,
            (true, true) => Blame::LostSite,
            (false, true) if is_open => Blame::Other,
            _ => Blame::Undecided,
        };
        outage.blame = outage.blame.max(blame);
    }

    /// Returns the cohorts whose experience this history follows.
    fn cohorts<'a>(&self, site: &'a ClusterSite) -> &'a [Cohort] {
        self.own_cohort(site).map_or(site.access.cohorts(self.id), std::slice::from_ref)
    }

    fn own_cohort<'a>(&self, site: &'a ClusterSite) -> Option<&'a Cohort> {
        Some(&site.access.cohorts(self.id)[self.cohort?])
    }

    fn update_impairment(&mut self, state: GroupState, now: &ClusterStateView) {
        let Some(cohort) = self.own_cohort(now.site) else { return };
        let node = state
            .server()
            .filter(|&node| is_path_impaired(self.id, node, cohort, now.site, now.world));
        match self.impaired.last_mut().filter(|last| last.until.is_none()) {
            Some(open) if Some(open.node) == node => return,
            Some(open) => open.until = Some(now.at),
            None => {}
        }
        self.impaired.extend(node.map(|node| ImpairedService { node, from: now.at, until: None }));
    }

    /// Returns the partition that `server` has just turned out to have lost, if the clients join the side
    /// that keeps quorum. Where a witness decides, that side is known only afterward.
    fn lost_split(
        &self,
        server: NodeId,
        membership: &Membership,
        now: &ClusterStateView,
    ) -> Option<Split> {
        let ClusterStateView { site, world, .. } = *now;
        let opposite = site.access.sides.opposite_of(server);
        let split = membership.decisive_split(server, opposite, now)?;
        let cohorts = self.cohorts(site);
        let is_replaced =
            rightful_owner(self.id, site, world).is_some_and(|owner| opposite.contains(owner));
        let has_lost_quorum =
            world.host(now.plan.host(server)).is_running() && !has_quorum(server, site, world);
        let follows = |cohort: &Cohort| cohort.position.follows_quorum;
        let stays = |cohort| !follows(cohort) && site.access.reaches(cohort, server, world);
        let follows_quorum = cohorts.iter().any(follows) && !cohorts.iter().any(stays);
        (follows_quorum && (is_replaced || has_lost_quorum)).then_some(split)
    }

    /// Begins an outage in the past, when `split` cut `server` off.
    fn begin_at_split(&mut self, server: NodeId, split: Split, now: &ClusterStateView) {
        let serves_since = self.changes.last().expect("the group serves").at;
        let from = split.since.max(serves_since);
        self.changes.push(StateChange { at: from, state: GroupState::Unreachable(server) });
        // If the group came online during the partition, its clients never got it back.
        let previous = self.outages.pop_if(|previous| from < previous.end() + SERVICE_MIN);
        let mut outage =
            previous.unwrap_or(self.outage(from, OutageCause::CutOff, server, Some(server)));
        (outage.until, outage.served_after) = (None, None);
        self.out_of_reach.push((from, None));
        self.outages.push(outage);
        if now.site.owner(self.id).is_some_and(|owner| owner != server) {
            self.taken(now);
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
        // This needs no fault, because a client may have no route at all.
        if matches!(self.state(), GroupState::Unreachable(_)) && group_online(self.id, site, world)
        {
            return true;
        }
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
    /// The group has served on `server` until now.
    fn cause(
        &self,
        event: HostEventKind,
        node: NodeId,
        server: Option<NodeId>,
        &ClusterStateView { site, world, .. }: &ClusterStateView,
    ) -> (OutageCause, NodeId) {
        if let Some(&ResourceError { resource, error: LEASE_EXPIRED }) = event.protocol_event() {
            return (OutageCause::LeaseExpired(resource), node);
        }
        if let Some(&ResourceError { resource, error: PROCESS_ABORTED }) = event.protocol_event() {
            return (OutageCause::ServiceExited(resource), node);
        }
        if let Some(&ResourceError { resource, error: SERVICE_NOT_ACTIVE }) = event.protocol_event()
        {
            return (OutageCause::ResourceFailed(resource), node);
        }
        // One fault can hit several nodes, and the world already shows its whole effect when the
        // first of them reports it. The state therefore says more than the event.
        let state = self.state();
        if let Some((owner, id)) = state.owner().zip(crashed_resource(self.id, site, world)) {
            return (OutageCause::ServiceExited(id), owner);
        }
        match state {
            GroupState::Paused(owner) => return (OutageCause::HostPaused, owner),
            GroupState::Stalled(owner) => return (OutageCause::CommitsStalled, owner),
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
            (_, Some(Observed(ClusterObservation::GroupTaken(_)))) => OutageCause::TakenOver,
            // A node that forms a cluster has taken its groups before it reports the first of them, and a
            // former owner may serve for a while after another node has taken the group.
            _ => match state.owner().filter(|&owner| server.is_some_and(|own| own != owner)) {
                Some(owner) => return (OutageCause::TakenOver, owner),
                None => OutageCause::Unknown,
            },
        };
        (cause, node)
    }
}
