//! The events of the nodes of one cluster, which traces and explanations consult.

use crate::host::admin::ClusteredHost;
use crate::host::current::resource;
use crate::host::events::{ClusterProtocolEvent, ExitReason, KeyEvent};
use crate::host::site::ClusterSite;
use crate::machines::config::ResourceKind;
use crate::machines::events::ClusterEvent;
use crate::machines::io::{ClusterObservation, Inaction, ResourceState};
use crate::machines::wire::{GroupId, NodeId, ResourceId};
use winstorm_base::SimTime;
use winstorm_registry::KeyPath;
use winstorm_sim::shared::{DiskDefect, Initiator};
use winstorm_sim::{HostEvent, HostEventKind, StopKind, World};

/// The events of all nodes from the start of the run, in order.
#[derive(Copy, Clone, Debug)]
pub(crate) struct NodeEvents<'a>(pub(super) &'a [NodeEvent]);

/// An event on a node.
#[derive(Copy, Clone, Debug)]
pub(crate) struct NodeEvent {
    /// The position of the event in the history.
    pub index: usize,
    pub at: SimTime,
    pub node: NodeId,
    pub kind: NodeEventKind,
    /// The group that the event concerns, if it concerns only one.
    pub group: Option<GroupId>,
    /// The present defect of the disk that the event concerns, or else of the quorum or witness disk.
    pub defect: Option<DiskDefect>,
    /// Whether the volume of that disk needed a check.
    pub needs_check: bool,
    /// Whether the event concerns an IP Address on an interface that the cluster counts as failed.
    pub is_interface_failed: bool,
}

#[derive(Copy, Clone, PartialEq, Debug)]
pub(crate) enum NodeEventKind {
    Booted,
    Stopped(StopKind),
    Paused,
    Resumed,
    /// The node logged the event with this ID.
    Logged(u16),
    Service(ClusterProtocolEvent),
}

impl NodeEvent {
    /// Returns `event` on `node` as the entry at `index`, or `None` if it is of no interest.
    pub(super) fn new(
        index: usize,
        event: &HostEvent<'_>,
        node: NodeId,
        site: &ClusterSite,
        world: &World,
    ) -> Option<NodeEvent> {
        use ClusterObservation as O;
        let kind = match (event.kind, event.kind.protocol_event()) {
            (HostEventKind::Up, _) => NodeEventKind::Booted,
            (HostEventKind::Down(how), _) => NodeEventKind::Stopped(how),
            (HostEventKind::Paused(true), _) => NodeEventKind::Paused,
            (HostEventKind::Paused(false), _) => NodeEventKind::Resumed,
            (HostEventKind::Logged(entry), _) => NodeEventKind::Logged(entry.id),
            (_, Some(&event)) => NodeEventKind::Service(event),
            _ => return None,
        };
        let mut group = match kind {
            NodeEventKind::Service(ClusterProtocolEvent::Replica { resource: id, .. }) => {
                resource(id, site, world).map(|config| config.group)
            }
            _ => None,
        };
        let mut disk = site.spec().config.quorum_disk().or(site.spec().config.witness_disk());
        let mut is_interface_failed = false;
        match kind.observed() {
            Some(
                O::GroupTaken(id)
                | O::GroupGiven(id)
                | O::GroupClaimed(id)
                | O::GroupLeaving { group: id, .. }
                | O::MoveRefused { group: id, .. }
                | O::TakenOffline { group: id, .. }
                | O::Declined { group: id, .. },
            ) => group = Some(id),
            Some(
                O::Resource { resource: id, .. }
                | O::ResourceFailed { resource: id, .. }
                | O::GaveUp { resource: id, .. },
            ) => {
                let config = resource(id, site, world);
                group = config.map(|config| config.group);
                if let Some(&ResourceKind::PhysicalDisk { disk: own, .. }) =
                    config.map(|config| &config.kind)
                {
                    disk = Some(own);
                }
                if let Some(ResourceKind::IpAddress { network, .. }) =
                    config.map(|config| &config.kind)
                {
                    let host = world.host(event.host).cluster();
                    is_interface_failed =
                        host.is_some_and(|host| host.failed_interfaces.contains(network));
                }
            }
            _ => {}
        }
        let signature = disk.and_then(|disk| site.spec().signature(disk));
        let defect = signature.and_then(|disk| site.bus(world).defect(Initiator(node.0 - 1), disk));
        let needs_check = signature.is_some_and(|disk| site.bus(world).needs_check(disk, event.at));
        let at = event.at;
        Some(NodeEvent { index, at, node, kind, group, defect, needs_check, is_interface_failed })
    }
}

impl<'a> NodeEvents<'a> {
    pub(crate) fn events(self) -> impl DoubleEndedIterator<Item = NodeEvent> + Clone + use<'a> {
        self.0.iter().copied()
    }

    /// Returns the history as it was after all events at the time `at`.
    pub(crate) fn until(self, at: SimTime) -> NodeEvents<'a> {
        NodeEvents(&self.0[..self.0.partition_point(|event| event.at <= at)])
    }

    /// Returns the history as it was just after `event`.
    pub(crate) fn up_to(self, event: NodeEvent) -> NodeEvents<'a> {
        NodeEvents(&self.0[..=event.index])
    }

    /// Returns the events at or after the time `at`.
    pub(crate) fn since(
        self,
        at: SimTime,
    ) -> impl DoubleEndedIterator<Item = NodeEvent> + Clone + use<'a> {
        self.0[self.0.partition_point(|event| event.at < at)..].iter().copied()
    }

    /// Returns the events of one node.
    pub(crate) fn on(
        self,
        node: NodeId,
    ) -> impl DoubleEndedIterator<Item = NodeEvent> + Clone + use<'a> {
        self.events().filter(move |event| event.node == node)
    }

    /// Returns `true` if the node of `event` logged one of `ids` at the time of `event`.
    pub(crate) fn logged_with(self, event: NodeEvent, ids: &[u16]) -> bool {
        self.simultaneous(event)
            .any(|other| matches!(other.kind, NodeEventKind::Logged(id) if ids.contains(&id)))
    }

    /// Returns the events with the node and the time of `event`.
    pub(crate) fn simultaneous(
        self,
        event: NodeEvent,
    ) -> impl Iterator<Item = NodeEvent> + use<'a> {
        self.until(event.at).since(event.at).filter(move |other| other.node == event.node)
    }
}

impl NodeEventKind {
    pub(crate) fn observed(self) -> Option<ClusterObservation> {
        match self {
            NodeEventKind::Service(ClusterProtocolEvent::Observed(observation)) => {
                Some(observation)
            }
            _ => None,
        }
    }
}

impl NodeEvent {
    /// Returns the resource and its new state, if the event is a change of state.
    pub(crate) fn state(self) -> Option<(ResourceId, ResourceState)> {
        match self.kind.observed()? {
            ClusterObservation::Resource { resource, state } => Some((resource, state)),
            _ => None,
        }
    }

    /// Returns `true` if the code of the resource `id` started or stopped to run.
    pub(crate) fn is_run_of(self, id: ResourceId) -> bool {
        use ClusterProtocolEvent::ResourceRuns;
        matches!(self.kind, NodeEventKind::Service(ResourceRuns { resource, .. }) if resource == id)
    }

    /// Returns the resource whose failure this event reports.
    pub(crate) fn failed(self) -> Option<ResourceId> {
        match self.kind.observed()? {
            ClusterObservation::ResourceFailed { resource, .. } => Some(resource),
            _ => None,
        }
    }

    /// Returns `true` if a resource has failed to come online.
    pub(crate) fn is_failed_start(self) -> bool {
        matches!(
            self.kind.observed(),
            Some(ClusterObservation::ResourceFailed { was_starting: true, .. })
        )
    }

    /// Returns the decision not to act that this event reports.
    pub(crate) fn declined(self) -> Option<Inaction> {
        match self.kind.observed()? {
            ClusterObservation::Declined { why, .. } => Some(why),
            _ => None,
        }
    }

    /// Returns what happened to `key`, if the event concerns that key.
    pub(crate) fn key_event(self, key: &KeyPath) -> Option<KeyEvent> {
        match self.kind {
            NodeEventKind::Service(ClusterProtocolEvent::Key { key: number, event, .. }) => {
                (number == key.digest()).then_some(event)
            }
            _ => None,
        }
    }

    /// Returns `true` if the node read `key` in order to save it.
    pub(crate) fn read(self, key: &KeyPath) -> bool {
        self.key_event(key) == Some(KeyEvent::Saved)
    }

    pub(crate) fn is_logged(self, entry: &ClusterEvent) -> bool {
        self.kind == NodeEventKind::Logged(entry.id())
    }

    /// Returns `true` if the cluster service has ended by its own decision.
    pub(crate) fn is_halt(self) -> bool {
        matches!(self.exit(), Some(ExitReason::Halted(_)))
    }

    /// Returns the reason that the cluster service has ended, if the event reports that.
    pub(crate) fn exit(self) -> Option<ExitReason> {
        let NodeEventKind::Service(ClusterProtocolEvent::Down(why)) = self.kind else {
            return None;
        };
        Some(why)
    }

    pub(crate) fn ends_service(self) -> bool {
        self.exit().is_some()
    }

    pub(crate) fn is(self, observation: ClusterObservation) -> bool {
        self.kind.observed() == Some(observation)
    }

    /// Returns `true` if the node ceased to work for the cluster.
    pub(crate) fn is_departure(self) -> bool {
        self.ends_service()
            || matches!(self.kind, NodeEventKind::Stopped(_) | NodeEventKind::Paused)
    }

    pub(crate) fn is_failed_restore(self) -> bool {
        let observed = self.kind.observed();
        matches!(observed, Some(ClusterObservation::CheckpointRestored { digest: None, .. }))
    }
}
