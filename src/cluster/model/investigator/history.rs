//! The record of what the nodes of one cluster did, and of when each group was not online.

use crate::model::current::{group_online, member, resource};
use crate::model::plan::ClusterPlan;
use crate::model::{ClusterProtocolEvent, ClusterSite, KeyEvent};
use crate::{
    ClusterObservation, GroupId, Inaction, NodeId, ResourceId, ResourceKind, ResourceState,
};
use winstorm_base::{SimDuration, SimTime};
use winstorm_registry::KeyPath;
use winstorm_sim::shared::{DiskDefect, Initiator};
use winstorm_sim::{HostEvent, HostEventKind, StopKind, World};

/// The longest time from an administrator's request to its first effect on the group's owner.
pub(super) const REQUEST_TIME: SimDuration = SimDuration::from_secs(1);

pub(super) struct History {
    events: Vec<NodeEvent>,
    /// The outages of each group in order, beginning with the time before it first came online.
    outages: Vec<Vec<Outage>>,
}

/// An event on a node.
#[derive(Copy, Clone)]
pub(super) struct NodeEvent {
    /// The position of the event in the history.
    pub index: usize,
    pub at: SimTime,
    pub node: NodeId,
    pub kind: NodeEventKind,
    /// The group that the event concerns, if it concerns only one.
    pub group: Option<GroupId>,
    /// Whether the cluster had a running member after the event.
    pub has_member: bool,
    /// The defect at this time of the disk that the event concerns, or else of the quorum disk.
    pub defect: Option<DiskDefect>,
    /// Whether the volume of that disk needed a check.
    pub needs_check: bool,
}

#[derive(Copy, Clone, PartialEq)]
pub(super) enum NodeEventKind {
    Booted,
    Stopped(StopKind),
    Paused,
    Resumed,
    /// The node logged the event with this ID.
    Logged(u16),
    Service(ClusterProtocolEvent),
}

/// A period in which a group was not online.
#[derive(Copy, Clone)]
pub(super) struct Outage {
    pub group: GroupId,
    /// The event that began the outage, or `None` if the group had not been online before.
    pub start: Option<NodeEvent>,
    /// The event that ended the outage.
    pub end: Option<NodeEvent>,
}

impl History {
    pub(super) fn new(plan: &ClusterPlan) -> History {
        let groups = (0..plan.config.groups.len() as u16).map(GroupId);
        let outages = groups.map(|group| vec![Outage { group, start: None, end: None }]);
        History { events: Vec::new(), outages: outages.collect() }
    }

    pub(super) fn record(
        &mut self,
        event: &HostEvent<'_>,
        node: NodeId,
        site: &ClusterSite,
        world: &World,
    ) {
        use ClusterObservation::{Declined, GaveUp, GroupGiven, GroupTaken, Resource};
        let kind = match (event.kind, event.kind.protocol_event()) {
            (HostEventKind::Up, _) => NodeEventKind::Booted,
            (HostEventKind::Down(how), _) => NodeEventKind::Stopped(how),
            (HostEventKind::Paused(true), _) => NodeEventKind::Paused,
            (HostEventKind::Paused(false), _) => NodeEventKind::Resumed,
            (HostEventKind::Logged(entry), _) => NodeEventKind::Logged(entry.id),
            (_, Some(&event)) => NodeEventKind::Service(event),
            _ => return,
        };
        let (mut group, mut disk) = (None, site.spec().config.quorum_disk());
        match kind.observed() {
            Some(GroupTaken(id) | GroupGiven(id) | Declined { group: id, .. }) => group = Some(id),
            Some(Resource { resource: id, .. } | GaveUp { resource: id, .. }) => {
                let config = resource(id, site, world);
                group = config.map(|config| config.group);
                if let Some(&ResourceKind::PhysicalDisk { disk: own, .. }) =
                    config.map(|it| &it.kind)
                {
                    disk = Some(own);
                }
            }
            _ => {}
        }
        let signature = disk.and_then(|disk| site.spec().signature(disk));
        let defect = signature.and_then(|disk| site.bus(world).defect(Initiator(node.0 - 1), disk));
        let needs_check = signature.is_some_and(|disk| site.bus(world).needs_check(disk, event.at));
        let (index, has_member) = (self.events.len(), member(site, world).is_some());
        let event =
            NodeEvent { index, at: event.at, node, kind, group, has_member, defect, needs_check };
        self.events.push(event);

        // The world is ahead of the events of an instant, so only the events that can change a
        // group's state are taken for the start or end of an outage.
        let concerns_all = event.is_departure() || kind == NodeEventKind::Resumed;
        for outages in &mut self.outages {
            let last = outages.last_mut().expect("a group starts with an outage");
            let id = last.group;
            if !concerns_all && group != Some(id) {
                continue;
            }
            match (group_online(id, site, world), last.end) {
                (true, None) => last.end = Some(event),
                (false, Some(_)) => {
                    outages.push(Outage { group: id, start: Some(event), end: None })
                }
                _ => {}
            }
        }
    }

    pub(super) fn events(&self) -> impl DoubleEndedIterator<Item = NodeEvent> + Clone {
        self.events.iter().copied()
    }

    /// Returns the events of one node.
    pub(super) fn on(&self, node: NodeId) -> impl DoubleEndedIterator<Item = NodeEvent> + Clone {
        self.events().filter(move |it| it.node == node)
    }

    /// Returns `true` if the node of `event` logged one of `ids` at the time of `event`.
    pub(super) fn logged_with(&self, event: NodeEvent, ids: &[u16]) -> bool {
        let mut same = self.on(event.node).filter(|it| it.at == event.at);
        same.any(|it| matches!(it.kind, NodeEventKind::Logged(id) if ids.contains(&id)))
    }

    pub(super) fn outages(&self, group: GroupId) -> impl DoubleEndedIterator<Item = Outage> {
        self.outages[usize::from(group.0)].iter().copied()
    }
}

impl NodeEventKind {
    pub(super) fn observed(self) -> Option<ClusterObservation> {
        match self {
            NodeEventKind::Service(ClusterProtocolEvent::Observed(it)) => Some(it),
            _ => None,
        }
    }
}

impl NodeEvent {
    /// Returns the resource and its new state, if the event is a change of state.
    pub(super) fn state(self) -> Option<(ResourceId, ResourceState)> {
        match self.kind.observed()? {
            ClusterObservation::Resource { resource, state } => Some((resource, state)),
            _ => None,
        }
    }

    /// Returns the resource whose failure this event reports.
    pub(super) fn failed(self) -> Option<ResourceId> {
        self.state().filter(|it| it.1 == ResourceState::Failed).map(|it| it.0)
    }

    /// Returns the decision not to act that this event reports.
    pub(super) fn declined(self) -> Option<Inaction> {
        match self.kind.observed()? {
            ClusterObservation::Declined { why, .. } => Some(why),
            _ => None,
        }
    }

    /// Returns what happened to `key`, if the event concerns that key.
    pub(super) fn key_event(self, key: &KeyPath) -> Option<KeyEvent> {
        match self.kind {
            NodeEventKind::Service(ClusterProtocolEvent::Key { key: number, event, .. }) => {
                (number == key.digest()).then_some(event)
            }
            _ => None,
        }
    }

    /// Returns `true` if the node read `key` in order to save it.
    pub(super) fn read(self, key: &KeyPath) -> bool {
        self.key_event(key) == Some(KeyEvent::Saved)
    }

    pub(super) fn ends_service(self) -> bool {
        matches!(self.kind, NodeEventKind::Service(ClusterProtocolEvent::Down(_)))
    }

    pub(super) fn is(self, observation: ClusterObservation) -> bool {
        self.kind.observed() == Some(observation)
    }

    /// Returns `true` if the node ceased to work for the cluster.
    pub(super) fn is_departure(self) -> bool {
        self.ends_service()
            || matches!(self.kind, NodeEventKind::Stopped(_) | NodeEventKind::Paused)
    }

    pub(super) fn is_failed_restore(self) -> bool {
        let observed = self.kind.observed();
        matches!(observed, Some(ClusterObservation::CheckpointRestored { digest: None, .. }))
    }
}

impl Outage {
    pub(super) fn from(self) -> SimTime {
        self.start.map_or(SimTime::ZERO, |start| start.at)
    }

    /// Returns the length of the outage. An outage that has not ended counts until `now`.
    pub(super) fn length(self, now: SimTime) -> SimDuration {
        self.end.map_or(now, |end| end.at).since(self.from())
    }

    /// Returns `true` if `event` happened during the outage.
    pub(super) fn contains(self, event: NodeEvent) -> bool {
        event.at >= self.from() && self.end.is_none_or(|end| event.index <= end.index)
    }
}
