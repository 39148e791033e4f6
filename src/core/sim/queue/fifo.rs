//! A FIFO of events in one contiguous ring buffer, so that upcoming events can be located by
//! addition.
//!
//! `VecDeque` is equivalent, but copies events through the stack, written as words and read back as
//! vectors, which stalls the processor.

use super::chunks::EMPTY;
use winstorm_base::{Event, reserve_in_large_pages};

/// A first-in, first-out queue of events. The capacity never shrinks.
#[derive(Clone, Debug)]
pub(crate) struct EventFifo {
    /// The ring buffer, whose length is a power of two.
    buffer: Vec<Event>,
    /// The position of the first event. The value only counts upward, and must be reduced modulo
    /// the buffer length to give an index.
    first: usize,
    len: usize,
}

impl Default for EventFifo {
    fn default() -> Self {
        EventFifo { buffer: vec![EMPTY; 4], first: 0, len: 0 }
    }
}

impl EventFifo {
    /// Returns the number of queued events.
    #[inline(always)]
    pub(super) fn len(&self) -> usize {
        self.len
    }

    /// Returns the event at index `behind`, where index 0 is the front of the queue.
    ///
    /// An index past the last event yields a meaningless slot, which is still safe to prefetch.
    #[inline(always)]
    pub(super) fn at(&self, behind: usize) -> &Event {
        &self.buffer[self.slot_index(behind)]
    }

    /// Adds an event at the end.
    #[inline(always)]
    pub(super) fn push(&mut self, event: Event) {
        if self.len == self.buffer.len() {
            self.grow();
        }
        let place = self.slot_index(self.len);
        let room = &mut self.buffer[place];
        (room.time, room.id) = (event.time, event.id);
        (room.target, room.payload) = (event.target, event.payload);
        self.len += 1;
    }

    /// Inserts `event` at index `behind`, where index 0 is the front of the queue. Later events
    /// move back by one position.
    pub(super) fn insert(&mut self, behind: usize, event: Event) {
        self.push(event);
        for at in (behind + 1..self.len).rev() {
            let (a, b) = (self.slot_index(at - 1), self.slot_index(at));
            self.buffer.swap(a, b);
        }
    }

    /// Removes and returns the first event. The queue must not be empty.
    #[inline(always)]
    pub(super) fn pop(&mut self) -> Event {
        // Copying field by field keeps the event in registers.
        let &Event { time, id, target, payload } = self.at(0);
        self.first = self.first.wrapping_add(1);
        self.len -= 1;
        Event { time, id, target, payload }
    }

    /// Returns the bytes allocated.
    pub(super) fn bytes(&self) -> usize {
        self.buffer.capacity() * size_of::<Event>()
    }

    #[inline(always)]
    fn slot_index(&self, behind: usize) -> usize {
        self.first.wrapping_add(behind) & (self.buffer.len() - 1)
    }

    /// Doubles the capacity of the ring buffer.
    ///
    /// The new half is filled with a copy of the old half. Every event is then at the right index
    /// for the new length, whichever half its position maps to.
    #[cold]
    #[inline(never)]
    fn grow(&mut self) {
        reserve_in_large_pages(&mut self.buffer, self.len);
        self.buffer.extend_from_within(..);
    }
}
