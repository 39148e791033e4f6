//! Tracing a run: each event with its messages and with what came of it, in words. Nothing flows back.

use winstorm_base::{ActorId, SimTime};
use winstorm_scenario::metrics::Incident;
use winstorm_sim::net::Postmark;
use winstorm_sim::trace::Dispatched;

/// Who is shown the events of a run.
pub trait Tracer {
    /// Before the run: the names of all actors, hosts first, and when each occurrence of a fault will begin
    /// and end.
    fn begin(&mut self, _actors: &[String], _faults: &[(SimTime, Option<SimTime>)]) {}

    /// Whether it wants the events of this moment. While nobody does, nothing is put into words.
    fn wants(&mut self, _now: SimTime) -> bool {
        true
    }

    /// An event was dispatched.
    fn line(&mut self, line: &TraceLine<'_>);
}

impl<F: FnMut(&TraceLine<'_>)> Tracer for F {
    fn line(&mut self, line: &TraceLine<'_>) {
        self(line);
    }
}

/// A dispatched event with names instead of numbers.
pub struct TraceLine<'a> {
    /// The event and what it caused.
    pub dispatched: &'a Dispatched,
    /// Whose event it is.
    pub target: &'a str,
    /// Who caused it.
    pub cause: &'a str,
    /// What happened to messages: first those that were taken.
    pub postmarks: &'a [Postmark],
    /// What else happened, the lines of the timeline among it.
    pub incidents: &'a [Incident],
}

impl TraceLine<'_> {
    /// The message that a host acts on in this event.
    pub fn taken_by(&self, host: ActorId) -> Option<u64> {
        self.postmarks.iter().find_map(|mark| match *mark {
            Postmark::Taken { message, by } if by == host => Some(message),
            _ => None,
        })
    }
}
