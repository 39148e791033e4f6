//! Queues of pending events. All implementations yield events in `(time, id)` order and differ only
//! in speed.
//!
//! Runs use [`Merged`]. [`Reference`] is a simple `BTreeMap` implementation for tests.

mod channels;
mod chunks;
mod fifo;
mod merged;
mod reference;
mod ring;
mod sort;
#[cfg(test)]
mod tests;
mod wheel;

pub use merged::{Merged, Tuning};
pub use reference::Reference;

use winstorm_base::{ActorId, ChannelId, Event, EventId, SimDuration, SimTime, TimerId};

/// The memory usage of an event queue. See [`crate::kernel::Engine::memory`].
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
pub struct QueueMemory {
    /// The number of pending events other than timers, whether scheduled directly or through a
    /// channel.
    pub events: usize,
    /// Bytes allocated for pending events, including spare capacity.
    pub event_bytes: usize,
    /// The number of timers created.
    pub timers: usize,
    /// The number of timers currently armed.
    pub timers_armed: usize,
    /// Bytes allocated for timers, armed or not.
    pub timer_bytes: usize,
    /// Bytes of fixed overhead: rings, bitmaps and scratch buffers.
    pub fixed_bytes: usize,
}

/// A priority queue of events from three sources: events scheduled directly, events on channels,
/// and timers.
///
/// Implementations can rely on three guarantees from the event loop. No new event is earlier than
/// the last one popped. Times never decrease within a channel. Event IDs are unique.
pub trait Queue: Default {
    /// Adds an event that belongs to no channel or timer.
    fn push(&mut self, event: Event);
    /// Creates a channel with a constant delay.
    fn new_channel(&mut self, delay: SimDuration) -> ChannelId;
    /// Returns the delay that `channel` was created with.
    fn delay(&self, channel: ChannelId) -> SimDuration;
    /// Appends an event to `channel`.
    fn push_on(&mut self, channel: ChannelId, event: Event);
    /// Creates an unarmed timer that delivers `payload` to `target`.
    fn new_timer(&mut self, target: ActorId, payload: u32) -> TimerId;
    /// Arms a timer, or moves its deadline.
    fn arm(&mut self, timer: TimerId, at: SimTime, id: EventId);
    /// Disarms `timer`. Returns `true` if it was armed.
    fn cancel(&mut self, timer: TimerId) -> bool;
    /// Returns the deadline of `timer`, or `None` if it is not armed.
    fn deadline(&self, timer: TimerId) -> Option<SimTime>;
    /// Removes and returns the earliest event, unless that event is later than `end`.
    ///
    /// The queue may call `touch` with events that will be popped soon, so that the caller can
    /// prefetch their data. Each event is passed at most once, in no particular order.
    fn pop(&mut self, end: SimTime, touch: impl FnMut(&Event)) -> Option<Event>;
    /// Returns the time of the earliest event, or `None` if the queue is empty.
    fn next_time(&mut self) -> Option<SimTime>;
    /// Returns the queue's current memory usage.
    fn memory(&self) -> QueueMemory;
}
