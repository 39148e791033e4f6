//! Plain data for the diagrams on a run's report page: timeline lanes and message excerpts.

use super::incident::Incident;
use winstorm_base::{ActorId, SimTime};
use winstorm_sim::net::DropCause;

/// The state of a host or resource, which determines the colour of its lane in the timeline. If
/// several states apply at once, the one declared last in this enum is shown.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum LaneTone {
    /// Running normally.
    On,
    /// Providing a service to other hosts.
    Serving,
    /// Moved from its original server or owner to a different one.
    FailedOver,
    /// Running, but unable to do its work.
    Troubled,
    /// Starting or stopping.
    Booting,
    /// Powered off, or without an owner.
    Off,
}

/// The state over time of a host, or of a resource that moves between hosts.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct TimeLane {
    /// The lane's display name.
    pub name: String,
    /// The host's actor, or `None` if the lane shows a resource.
    pub host: Option<ActorId>,
    /// The state changes, as `(start time, tone, description)`.
    pub spans: Vec<(SimTime, LaneTone, String)>,
}

impl TimeLane {
    /// Sets the state from `at` on. This replaces a change made at the same instant, and adds no
    /// span if the state is unchanged.
    pub fn set(&mut self, at: SimTime, tone: LaneTone, description: &str) {
        self.spans.pop_if(|last| last.0 == at);
        if self.spans.last().is_none_or(|last| (last.1, &*last.2) != (tone, description)) {
            self.spans.push((at, tone, description.into()));
        }
    }
}

/// The interface through which a protocol reports states for the timeline lanes.
pub trait LaneMarker {
    /// Sets one aspect of the host's state in the timeline, or clears it if `state` is `None`.
    /// The state lasts until the host goes down.
    fn set_host_state(&mut self, aspect: &'static str, state: Option<(LaneTone, String)>);

    /// Sets the state of the resource `name`, which has its own lane in the timeline.
    ///
    /// If `tone` is `Serving` and `description` differs from the resource's first description, the
    /// resource is shown as failed over.
    fn set_resource_state(&mut self, name: &str, tone: LaneTone, description: &str);
}

/// The delivery record of a message.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct MessageDelivery {
    /// The message's sequence number in the trace.
    pub number: u64,
    /// The short label from [`PacketDescription`](super::PacketDescription).
    pub label: String,
    /// The ID shared by a request, its retransmissions and its response, if any.
    pub transaction: Option<u64>,
    /// The destination host; `None` for a broadcast or an unassigned address.
    pub to: Option<ActorId>,
    /// The hosts that processed the message, each with the time.
    pub taken: Vec<(ActorId, SimTime)>,
    /// The reasons why the message was dropped. If a broadcast was lost only for some hosts, each
    /// reason is paired with the host that missed the message.
    pub lost: Vec<(DropCause, Option<ActorId>)>,
}

/// All incidents and messages within an interval of a run.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Excerpt {
    /// The start of the interval.
    pub from: SimTime,
    /// The end of the interval, inclusive.
    pub until: SimTime,
    /// The incidents in order. An incident that reports the sending of a message is paired with the
    /// message's delivery record.
    pub rows: Vec<(Incident, Option<MessageDelivery>)>,
}
