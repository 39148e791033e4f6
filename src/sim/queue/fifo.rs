//! Events in a row, as in a channel: a circle in one piece of memory, so that what lies ahead is found by
//! adding.
//!
//! A `VecDeque` does the same, but takes its events through the stack, written in words and read back in
//! vectors, which stalls.

use super::chunks::EMPTY;
use winstorm_base::{Event, reserve_in_large_pages};

/// Events, first in, first out. Room is never given back.
#[derive(Debug)]
pub struct EventFifo {
    /// A power of two of places.
    room: Vec<Event>,
    /// The place of the first event, before it is wrapped.
    first: usize,
    len: usize,
}

impl Default for EventFifo {
    fn default() -> Self {
        EventFifo { room: vec![EMPTY; 4], first: 0, len: 0 }
    }
}

impl EventFifo {
    /// How many events it holds.
    #[inline(always)]
    pub fn len(&self) -> usize {
        self.len
    }

    /// The event so far behind the first. Beyond the last it is a place without meaning.
    #[inline(always)]
    pub fn at(&self, behind: usize) -> &Event {
        &self.room[self.place(behind)]
    }

    /// Adds an event at the end.
    #[inline(always)]
    pub fn push(&mut self, event: Event) {
        if self.len == self.room.len() {
            self.grow();
        }
        let place = self.place(self.len);
        let room = &mut self.room[place];
        (room.time, room.id) = (event.time, event.id);
        (room.target, room.payload) = (event.target, event.payload);
        self.len += 1;
    }

    /// Adds an event so far behind the first; those from there on move back.
    pub fn insert(&mut self, behind: usize, event: Event) {
        self.push(event);
        for at in (behind + 1..self.len).rev() {
            let (a, b) = (self.place(at - 1), self.place(at));
            self.room.swap(a, b);
        }
    }

    /// Takes the first event out; there must be one.
    #[inline(always)]
    pub fn pop(&mut self) -> Event {
        // Field by field, which keeps it in registers.
        let &Event { time, id, target, payload } = self.at(0);
        self.first = self.first.wrapping_add(1);
        self.len -= 1;
        Event { time, id, target, payload }
    }

    /// Bytes held.
    pub fn bytes(&self) -> usize {
        self.room.capacity() * size_of::<Event>()
    }

    #[inline(always)]
    fn place(&self, behind: usize) -> usize {
        self.first.wrapping_add(behind) & (self.room.len() - 1)
    }

    /// Twice the room, with the same in both halves: every event is at its place under the wider mask too.
    #[cold]
    #[inline(never)]
    fn grow(&mut self) {
        reserve_in_large_pages(&mut self.room, self.len);
        self.room.extend_from_within(..);
    }
}
