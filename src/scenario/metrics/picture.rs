//! What the page of a run draws beyond charts, as plain data: lanes over time, and excerpts of what was said.

use super::incident::Incident;
use winstorm_base::{ActorId, SimTime};
use winstorm_sim::net::DropCause;

/// How a host or a thing is doing, for the colour of its lane. Of several the last one shows.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum LaneTone {
    /// It runs.
    On,
    /// It serves others.
    Serving,
    /// It is not with its first server or owner.
    FailedOver,
    /// It runs, and cannot do its work.
    Troubled,
    /// It starts or stops.
    Booting,
    /// It is off, or nobody's.
    Off,
}

/// A host, or something that moves between hosts, over time.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct TimeLane {
    /// What it is called.
    pub name: String,
    /// The host, if it is one.
    pub host: Option<ActorId>,
    /// From when on it was how, with that in words.
    pub spans: Vec<(SimTime, LaneTone, String)>,
}

impl TimeLane {
    /// It is so from now on.
    pub fn set(&mut self, at: SimTime, tone: LaneTone, says: &str) {
        self.spans.pop_if(|last| last.0 == at);
        if self.spans.last().is_none_or(|last| (last.1, &*last.2) != (tone, says)) {
            self.spans.push((at, tone, says.into()));
        }
    }
}

/// What a protocol says to those who draw lanes.
pub trait LaneMarker {
    /// In this respect the host is so until it goes down; with `None` there is nothing to say of it.
    fn host_is(&mut self, respect: &'static str, state: Option<(LaneTone, String)>);

    /// A thing with a lane of its own is so. One that serves in other words than at first has failed over.
    fn thing_is(&mut self, name: &str, tone: LaneTone, says: &str);
}

/// What became of a message.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Letter {
    /// Its number in its trace.
    pub number: u64,
    /// As in [`PacketWords`](super::PacketWords).
    pub label: String,
    /// Likewise.
    pub transaction: Option<u64>,
    /// Whom it was for; `None` for a broadcast, and for an address that nobody has.
    pub to: Option<ActorId>,
    /// Who acted on it, and when.
    pub taken: Vec<(ActorId, SimTime)>,
    /// Why it was lost; with the host, if it is a broadcast that only some have missed.
    pub lost: Vec<(DropCause, Option<ActorId>)>,
}

/// All that happened in a stretch of a run.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Excerpt {
    /// Its first moment.
    pub from: SimTime,
    /// Its last.
    pub until: SimTime,
    /// Incidents and the sending of messages, in order.
    pub rows: Vec<(Incident, Option<Letter>)>,
}
