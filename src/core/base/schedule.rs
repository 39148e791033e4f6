//! Events and scheduling: the interface between the event loop and the actors that it runs.
//!
//! Events are ordered by `(time, lane, sequence)`. The lane is the actor that caused the event, and
//! the sequence is that lane's own counter. No global counter is involved, so a run split across
//! threads could keep the same order. An event's id also identifies its cause: the dispatch on
//! actor `lane` during which `sequence` was assigned.

use super::time::{SimDuration, SimTime};
use std::fmt;

/// The index of an actor, which is a sender and receiver of events. The simulated world that uses
/// the event loop decides what each index represents.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Default, Debug)]
pub struct ActorId(pub u32);

/// An event identifier that is unique within a run.
///
/// The upper 24 bits hold the lane, which is the actor that caused the event. The lower 40 bits
/// hold that actor's sequence number. Identifiers therefore compare by lane first, then by sequence
/// number.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct EventId(pub u64);

/// An event scheduled for delivery to an actor. The sender and the actor agree on the meaning of
/// the payload.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct Event {
    /// The time at which the event is due.
    pub time: SimTime,
    /// The identifier, which orders simultaneous events and identifies the event's cause.
    pub id: EventId,
    /// The actor that receives the event.
    pub target: ActorId,
    /// The content of the event: an event kind and an index, packed into one number. The simulated
    /// world defines the encoding.
    pub payload: u32,
}

/// A timer with at most one pending deadline. Arming the timer again moves the deadline.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct TimerId(pub u32);

/// The identifier of a channel, which is a first-in, first-out event queue with a constant delay,
/// such as that of a link or subnet.
///
/// Events in a channel become due in the order in which they were scheduled, so they need no
/// sorting.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct ChannelId(pub u32);

/// The operations that the event loop offers to the currently running actor.
pub trait Scheduler {
    /// Returns the time of the event being dispatched.
    fn now(&self) -> SimTime;
    /// Schedules an event caused by the running actor. If `at` is in the past, the event is due
    /// now.
    fn schedule(&mut self, at: SimTime, target: ActorId, payload: u32) -> EventId;
    /// Schedules an event on `channel`, due after the delay with which the channel was created.
    fn schedule_on(&mut self, channel: ChannelId, target: ActorId, payload: u32) -> EventId;
    /// Creates a channel with a constant `delay`.
    fn new_channel(&mut self, delay: SimDuration) -> ChannelId;
    /// Creates a timer that delivers `payload` to `target` when it fires.
    fn new_timer(&mut self, target: ActorId, payload: u32) -> TimerId;
    /// Sets the timer's deadline, replacing any previous one.
    fn arm(&mut self, timer: TimerId, at: SimTime);
    /// Cancels the timer's deadline, if it has one.
    fn cancel(&mut self, timer: TimerId);
    /// Adds `word` to the digest of the current actor and to the digest of the whole run. A digest
    /// is a running hash that shows whether two runs were identical.
    fn fold(&mut self, word: u64);
}

impl EventId {
    /// The exclusive upper bound on actor numbers.
    pub const LANE_MAX: u32 = 1 << 24;

    /// Creates an id from the actor that caused the event (`lane`) and that actor's sequence
    /// number. The sequence number is truncated to 40 bits.
    pub const fn new(lane: ActorId, sequence: u64) -> EventId {
        EventId(((lane.0 as u64) << 40) | (sequence & ((1 << 40) - 1)))
    }
    /// Returns the actor that caused the event.
    pub const fn lane(self) -> ActorId {
        ActorId((self.0 >> 40) as u32)
    }
    /// Returns the event's sequence number among the events caused by the same actor.
    pub const fn sequence(self) -> u64 {
        self.0 & ((1 << 40) - 1)
    }
}

impl fmt::Display for EventId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "#{}.{}", self.lane().0, self.sequence())
    }
}
crate::debug_as_display!(EventId);
