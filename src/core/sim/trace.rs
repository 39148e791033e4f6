//! Observing a run: the record of each dispatched event, and the comparison of two runs.
//!
//! Causes need no bookkeeping during a run. An event's ID is `(lane, sequence)`, and each dispatch
//! on an actor allocates a contiguous range of that actor's sequence numbers. The cause of an event
//! is therefore the dispatch on the lane's actor whose range contains the sequence number. IDs
//! outside every range were scheduled from outside the loop.

use winstorm_base::{Event, EventId};

/// The record of a dispatched event, passed to an observer after the dispatch.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct Dispatched {
    /// The number of events dispatched before this one.
    pub ordinal: u64,
    /// The event that was dispatched.
    pub event: Event,
    /// The receiving actor's event counter just before this dispatch. If the dispatch caused any
    /// events, the first of them has this sequence number.
    pub first_sequence: u64,
    /// The value of the receiving actor's event sequence counter just after this dispatch.
    ///
    /// The events that this dispatch caused have the sequence numbers
    /// `first_sequence..next_sequence`.
    pub next_sequence: u64,
    /// The run's digest (its running hash) after the dispatch. This includes any values that the
    /// event handler passed to `Scheduler::fold`.
    pub digest: u64,
}

/// A read-only observer of dispatched events.
pub trait Observer {
    /// Whether the observer is called. If `false`, the call is compiled out of the loop.
    const ACTIVE: bool = true;
    /// Called after each dispatch.
    fn dispatched(&mut self, dispatched: &Dispatched);
}

/// The no-op observer.
impl Observer for () {
    const ACTIVE: bool = false;
    fn dispatched(&mut self, _dispatched: &Dispatched) {}
}

impl Dispatched {
    /// Returns `true` if this dispatch caused the event `id`.
    pub fn caused(&self, id: EventId) -> bool {
        id.lane() == self.event.target
            && (self.first_sequence..self.next_sequence).contains(&id.sequence())
    }
}

/// A recording of a run's events, for comparison with another run of the same scenario.
///
/// Each stored event takes 48 bytes. Once a limit is reached, further events are only counted.
/// Comparing the digests of the runs still detects a difference beyond the limit, but cannot locate
/// it.
#[derive(Clone, Debug, Default)]
pub struct RunTrace {
    dispatched: Vec<Dispatched>,
    seen: u64,
    digest: u64,
}

/// The first point at which two runs diverge.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Difference {
    /// The number of leading events that the runs have in common.
    pub ordinal: u64,
    /// The event of the first run at which the runs diverge, or `None` if the first run's recording
    /// has already ended.
    pub first: Option<TracedEvent>,
    /// The event of the second run at which the runs diverge, or `None` if the second run's
    /// recording has already ended.
    pub second: Option<TracedEvent>,
}

/// An event with its cause.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct TracedEvent {
    /// The record of the event itself.
    pub dispatched: Dispatched,
    /// The earlier event whose handler scheduled this one, or `None` if this event was scheduled
    /// from outside the event loop.
    pub cause: Option<Dispatched>,
}

/// The number of events that a [`RunTrace`] stores. 8 million events take less than 500 MB.
const EVENTS_MAX: usize = 8_000_000;

impl Observer for RunTrace {
    fn dispatched(&mut self, dispatched: &Dispatched) {
        self.seen += 1;
        self.digest = dispatched.digest;
        if self.dispatched.len() < EVENTS_MAX {
            self.dispatched.push(*dispatched);
        }
    }
}

impl RunTrace {
    /// Returns the stored events in dispatch order.
    pub fn events(&self) -> &[Dispatched] {
        &self.dispatched
    }

    /// Returns the first difference between two runs, or `None` if they are identical.
    pub fn difference(&self, other: &RunTrace) -> Option<Difference> {
        let pairs = self.dispatched.iter().zip(&other.dispatched);
        let common = pairs.take_while(|(a, b)| a == b).count();
        let is_same = self.seen == other.seen
            && self.digest == other.digest
            && common == self.dispatched.len();
        let (first, second) = (self.traced_event(common), other.traced_event(common));
        (!is_same).then_some(Difference { ordinal: common as u64, first, second })
    }

    fn traced_event(&self, ordinal: usize) -> Option<TracedEvent> {
        let dispatched = *self.dispatched.get(ordinal)?;
        let cause =
            self.dispatched[..ordinal].iter().rfind(|earlier| earlier.caused(dispatched.event.id));
        Some(TracedEvent { dispatched, cause: cause.copied() })
    }
}
