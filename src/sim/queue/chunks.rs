//! Room for events: chunks of sixteen, linked into bags, reused last-in first-out.
//!
//! A bag is a cursor (`u32`): the index of the next free place, zero when empty. Its chunks are linked
//! backwards: order is of no matter, a bag is sorted when its time has come. Growing by an eighth keeps the
//! free room small; nothing is given back before the end.

use std::ops::Range;
use winstorm_base::{ActorId, Event, EventId, SimTime, prefetch, reserve_in_large_pages};

/// Events in a chunk. Sixteen of 24 bytes are exactly six cache lines.
const CHUNK: usize = 16;
const LOW: u32 = CHUNK as u32 - 1;
const BITS: u32 = CHUNK.trailing_zeros();
/// No chunk.
pub const NONE: u32 = u32::MAX;
/// Places are numbered below this; the bit above tells timers from events in a run.
pub const PLACES_MAX: usize = 1 << 31;

/// What stands in a place that was never used.
pub const EMPTY: Event =
    Event { time: SimTime::ZERO, id: EventId(0), target: ActorId(0), payload: 0 };

/// All chunks of a store.
#[derive(Debug)]
pub struct Chunks {
    chunks: Vec<[Event; CHUNK]>,
    links: Vec<u32>,
    free: u32,
}

impl Default for Chunks {
    fn default() -> Self {
        Chunks { chunks: Vec::new(), links: Vec::new(), free: NONE }
    }
}

impl Chunks {
    /// The event at a place.
    #[inline(always)]
    pub fn get(&self, place: u32) -> &Event {
        &self.chunks.as_flattened()[place as usize]
    }

    /// Adds an event to a bag. Whether the bag was empty before can be seen from `*bag == 0`.
    #[inline(always)]
    pub fn push(&mut self, bag: &mut u32, event: Event) {
        let mut place = *bag;
        if place & LOW == 0 {
            let chunk = self.take();
            self.links[chunk as usize] = (place >> BITS).wrapping_sub(1);
            place = chunk << BITS;
        }
        self.put(place, event);
        *bag = place + 1;
    }

    /// Asks for all of a chunk.
    #[inline(always)]
    fn prefetch(&self, chunk: u32) {
        let events = &self.chunks[chunk as usize];
        for at in (0..CHUNK).step_by(2) {
            prefetch(&events[at]);
        }
    }

    /// Lists the chunks of a bag, each with the places in use, and asks for them: a walk over the small links
    /// is soon done, and the events come from memory side by side.
    pub fn gather(&self, bag: u32, parts: &mut Vec<Range<u32>>) {
        let mut end = bag;
        while end != 0 {
            let chunk = (end - 1) >> BITS;
            self.prefetch(chunk);
            parts.push(chunk << BITS..end);
            end = self.links[chunk as usize].wrapping_add(1) << BITS;
        }
    }

    /// The events of one part of a bag.
    #[inline(always)]
    pub fn part(&self, places: &Range<u32>) -> &[Event] {
        &self.chunks.as_flattened()[places.start as usize..places.end as usize]
    }

    /// Gives back the chunk of one part of a bag.
    #[inline(always)]
    pub fn release_part(&mut self, places: &Range<u32>) {
        let chunk = places.start >> BITS;
        self.links[chunk as usize] = self.free;
        self.free = chunk;
    }

    /// Writes an event field by field: as a whole it would go through the stack, written in words and
    /// read back in vectors, which stalls.
    #[inline(always)]
    fn put(&mut self, place: u32, event: Event) {
        let room = &mut self.chunks.as_flattened_mut()[place as usize];
        room.time = event.time;
        room.id = event.id;
        room.target = event.target;
        room.payload = event.payload;
    }

    /// Bytes held.
    pub fn bytes(&self) -> usize {
        self.chunks.capacity() * size_of::<[Event; CHUNK]>() + self.links.capacity() * 4
    }

    #[inline(always)]
    fn take(&mut self) -> u32 {
        let chunk = self.free;
        if chunk == NONE {
            return self.grow();
        }
        self.free = self.links[chunk as usize];
        chunk
    }

    #[cold]
    #[inline(never)]
    fn grow(&mut self) -> u32 {
        let count = self.chunks.len();
        assert!(count < PLACES_MAX / CHUNK, "2^31 events are pending");
        if count == self.chunks.capacity() {
            let more = 64 + count / 8;
            reserve_in_large_pages(&mut self.chunks, more);
            self.links.reserve_exact(more);
        }
        self.chunks.push([EMPTY; CHUNK]);
        self.links.push(NONE);
        count as u32
    }
}
