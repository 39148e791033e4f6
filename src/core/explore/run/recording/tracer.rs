//! Traces a run: each event with its messages and consequences, as text. Tracing never affects the
//! run.

use winstorm_base::{ActorId, SimTime};
use winstorm_scenario::Occurrence;
use winstorm_scenario::metrics::Incident;
use winstorm_sim::net::PacketEvent;
use winstorm_sim::trace::Dispatched;

/// Receives the events of a run.
pub trait Tracer {
    /// Called before the run with the names of all actors, hosts first.
    fn begin(&mut self, _actors: &[String]) {}

    /// Called before the run, and again whenever a trigger has fired.
    fn scheduled(&mut self, _timetable: &Timetable<'_>) {}

    /// Returns `true` if the tracer wants the events at the given time. Event descriptions are
    /// generated only while at least one tracer wants them.
    fn wants(&mut self, _now: SimTime) -> bool {
        true
    }

    /// Called after an event has been dispatched.
    fn line(&mut self, line: &TraceLine<'_>);
}

impl<F: FnMut(&TraceLine<'_>)> Tracer for F {
    fn line(&mut self, line: &TraceLine<'_>) {
        self(line);
    }
}

/// The times of the faults and steps of a run, as far as they are known.
pub struct Timetable<'a> {
    /// The past and future occurrences of faults, in order of start time.
    pub faults: &'a [Occurrence],
    /// The time of each step, unless its trigger has not fired.
    pub steps: &'a [Option<SimTime>],
    /// The earliest time from which a trigger that has not fired waits, if there is one.
    pub waits_from: Option<SimTime>,
}

/// A dispatched event, with its actors resolved to names.
pub struct TraceLine<'a> {
    /// The event and the events that it scheduled.
    pub dispatched: &'a Dispatched,
    /// The name of the actor that received the event.
    pub target: &'a str,
    /// The name of the actor that caused the event.
    pub cause: &'a str,
    /// The packet activity that occurred while this event was handled. Packet receptions are listed
    /// first.
    pub packet_events: &'a [PacketEvent],
    /// Descriptions of everything other than packet activity that occurred while this event was
    /// handled, including new timeline entries.
    pub incidents: &'a [Incident],
}

impl TraceLine<'_> {
    /// Returns the number that identifies the message which `host` receives in this event, if any.
    pub fn received_by(&self, host: ActorId) -> Option<u64> {
        self.packet_events.iter().find_map(|mark| match *mark {
            PacketEvent::Taken { message, by } if by == host => Some(message),
            _ => None,
        })
    }
}
