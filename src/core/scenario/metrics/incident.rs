//! Textual descriptions of a run's events and packets, for traces, message diagrams and the `why`
//! command.

use serde::Serialize;
use winstorm_base::{ActorId, SimTime};

/// A human-readable record of an event in a run.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Incident {
    /// The simulation time of the event.
    pub at: SimTime,
    /// The actor responsible: a host, a fault or the operator.
    pub actor: ActorId,
    /// The category of the event.
    pub kind: IncidentKind,
    /// A description of the event. If the actor is a host, this is a verb phrase to print after the
    /// host's name, such as `turns to the server wins-b`. For other actors, it is a full sentence.
    pub description: String,
    /// The display names of the objects involved (names, addresses, keys, groups), or of the
    /// targets of a fault.
    pub about: Vec<String>,
    /// The subject of the incident, if an expectation can test it directly.
    pub topic: Option<Topic>,
}

/// Something that an [`Incident`] reports and that an expectation can test directly.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Topic {
    /// A lookup has ended with at least one address.
    Resolved,
    /// A lookup has ended without an address.
    NotResolved,
    /// The host has logged the event with this ID.
    Logged(u32),
}

impl Incident {
    /// Returns `true` if the incident is the end of a lookup.
    pub fn is_lookup_result(&self) -> bool {
        matches!(self.topic, Some(Topic::Resolved | Topic::NotResolved))
    }
}

/// The category of an [`Incident`].
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, ts_rs::TS)]
#[serde(rename_all = "kebab-case")]
pub enum IncidentKind {
    /// Routine protocol activity.
    Routine,
    /// A host or a service starts or ends.
    #[serde(rename = "life")]
    Lifecycle,
    /// A state machine changes its role or the data it holds.
    Change,
    /// An event that is shown in the timeline.
    Notable,
    /// A state machine takes a decision, such as resolving a conflict or giving up, or it loses
    /// something.
    Decision,
    /// An operator's step, or its result.
    Step,
    /// A fault begins.
    Fault,
    /// A fault ends.
    Heal,
}

/// A human-readable description of a packet.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct PacketDescription {
    /// A label of up to four words, for an arrow in a message diagram.
    pub label: String,
    /// A noun phrase with the values that matter: `a query for FILES<20>`.
    pub description: String,
    /// The display names of the objects involved, as in an [`Incident`].
    pub about: Vec<String>,
    /// An ID shared by a request, its retransmissions and its response, if the protocol has one.
    pub transaction: Option<u64>,
    /// Whether the packet is only a keep-alive, such as a heartbeat or a bare acknowledgement.
    pub is_routine: bool,
    /// The name of the plugin that recognizes the packet or declares its TCP port, such as `nbt`,
    /// or `other` if there is none. The simulator sets this field; plugins leave it empty.
    pub protocol: &'static str,
}

impl PacketDescription {
    /// Creates the description of a packet that involves no particular object.
    pub fn new(label: impl Into<String>, description: impl Into<String>) -> PacketDescription {
        let (label, description) = (label.into(), description.into());
        PacketDescription { label, description, ..PacketDescription::default() }
    }

    /// Creates the description of a keep-alive packet.
    pub fn routine(label: &str, description: &str) -> PacketDescription {
        PacketDescription { is_routine: true, ..PacketDescription::new(label, description) }
    }
}

/// An event shown in the timeline.
#[derive(Clone, PartialEq, Debug)]
pub struct NotableEvent {
    /// The simulation time of the event.
    pub at: SimTime,
    /// The name of the host, link or fault concerned.
    pub who: String,
    /// A short description of the event.
    pub what: String,
    /// The display names of the objects that the event concerns, such as a registry key.
    pub about: Vec<String>,
    /// Whether a host or a scenario step caused the event.
    pub by: EventOrigin,
    /// Whether the event is the loss of edits to stored data, such as a registry key.
    pub is_lost_edit: bool,
}

/// The origin of a notable event.
#[derive(Copy, Clone, PartialEq, Eq, Default, Debug, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum EventOrigin {
    /// The host acted by itself.
    #[default]
    Host,
    /// An operator or user acted, in a step of the scenario. Charts mark these events.
    Step,
}
