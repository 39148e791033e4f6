//! Finds the events on which the successful outcomes of a run depend.
//!
//! After a first fault, a system that survives relies on another path: a retransmission, a second
//! server, a surviving node. A second fault can do more harm only on that path (Alvaro, Rosen and
//! Hellerstein, "Lineage-driven Fault Injection", SIGMOD 2015). Here, the *lineage* of an outcome is
//! the chain of events that scheduled one another: each send, delivery, and expiry of a timer.

use winstorm_base::{EventId, SortedMap};
use winstorm_sim::trace::Dispatched;

/// The maximum number of events that are traced. Later events belong to no lineage.
const EVENTS_MAX: usize = 4_000_000;

/// The causes of the events of a run, from some event on. Events are numbered from 0.
#[derive(Default)]
pub(super) struct Lineage {
    causes: Vec<Option<u32>>,
    is_needed: Vec<bool>,
    /// For each actor, the events that have scheduled others, each with the first ID that it used.
    by_actor: SortedMap<u32, Vec<(u64, u32)>>,
}

impl Lineage {
    /// Adds the next event and returns its number, or `None` if the limit has been reached.
    pub(super) fn add(&mut self, dispatched: &Dispatched) -> Option<u32> {
        let number = (self.causes.len() < EVENTS_MAX).then_some(self.causes.len() as u32)?;
        self.causes.push(self.cause_of(dispatched.event.id));
        self.is_needed.push(false);
        if dispatched.first_sequence < dispatched.next_sequence {
            let own = self.by_actor.entry(dispatched.event.target.0).or_default();
            own.push((dispatched.first_sequence, number));
        }
        Some(number)
    }

    /// Records that the event `number` has produced a successful outcome.
    pub(super) fn mark_outcome(&mut self, number: u32) {
        let mut next = Some(number);
        while let Some(event) = next.filter(|&event| !self.is_needed[event as usize]) {
            self.is_needed[event as usize] = true;
            next = self.causes[event as usize];
        }
    }

    /// Returns `true` if the event `number` is in the lineage of an outcome.
    pub(super) fn is_needed(&self, number: u32) -> bool {
        self.is_needed[number as usize]
    }

    fn cause_of(&self, id: EventId) -> Option<u32> {
        let own = self.by_actor.get(&id.lane().0)?;
        let begun = own.partition_point(|&(first, _)| first <= id.sequence());
        own[..begun].last().map(|&(_, number)| number)
    }
}
