//! Event storage: chunks of sixteen events, linked into bags and reused in last-in, first-out
//! order.
//!
//! A bag is an unordered collection, represented by a `u32` cursor: the index of its next free
//! slot, or zero if it is empty. Its chunks are linked backward; order does not matter, because a
//! bag is sorted when its time comes. Storage grows by an eighth to keep spare capacity small, and
//! never shrinks.

use std::ops::Range;
use winstorm_base::{ActorId, Event, EventId, SimTime, prefetch, reserve_in_large_pages};

/// The number of events in a chunk. Sixteen 24-byte events fill exactly six cache lines.
const CHUNK: usize = 16;
const LOW: u32 = CHUNK as u32 - 1;
const BITS: u32 = CHUNK.trailing_zeros();
/// The null link, meaning no chunk or timer.
pub(super) const NONE: u32 = u32::MAX;
/// The exclusive upper bound on the index of an event slot.
///
/// Indices must leave bit 31 clear, because the sorted list of due entries uses that bit to tell
/// timers from events.
pub(super) const SLOTS_MAX: usize = 1 << 31;

/// The placeholder stored in unused slots.
pub(super) const EMPTY: Event =
    Event { time: SimTime::ZERO, id: EventId(0), target: ActorId(0), payload: 0 };

/// The storage of an event queue: a pool of reusable chunks, each with room for sixteen events.
#[derive(Clone, Debug)]
pub(crate) struct Chunks {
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
    /// Returns the event in slot `place`.
    #[inline(always)]
    pub(super) fn get(&self, place: u32) -> &Event {
        &self.chunks.as_flattened()[place as usize]
    }

    /// Adds `event` to a bag, which is an unordered collection of events stored in linked chunks.
    ///
    /// `bag` holds the index of the bag's next free slot, or zero if the bag is empty, and is
    /// updated.
    #[inline(always)]
    pub(super) fn push(&mut self, bag: &mut u32, event: Event) {
        let mut place = *bag;
        if place & LOW == 0 {
            let chunk = self.take();
            self.links[chunk as usize] = (place >> BITS).wrapping_sub(1);
            place = chunk << BITS;
        }
        self.put(place, event);
        *bag = place + 1;
    }

    /// Prefetches a whole chunk.
    #[inline(always)]
    fn prefetch(&self, chunk: u32) {
        let events = &self.chunks[chunk as usize];
        for at in (0..CHUNK).step_by(2) {
            prefetch(&events[at]);
        }
    }

    /// Locates the events of `bag`, an unordered collection stored in linked chunks. Appends one
    /// range of slots to `parts` for each chunk.
    ///
    /// Each chunk is also prefetched. Following the links is quick, because they are kept in a
    /// small separate array, so the chunks load from memory in parallel.
    pub(super) fn gather(&self, bag: u32, parts: &mut Vec<Range<u32>>) {
        let mut end = bag;
        while end != 0 {
            let chunk = (end - 1) >> BITS;
            self.prefetch(chunk);
            parts.push(chunk << BITS..end);
            end = self.links[chunk as usize].wrapping_add(1) << BITS;
        }
    }

    /// Returns the events in a range produced by [`Chunks::gather`].
    #[inline(always)]
    pub(super) fn part(&self, places: &Range<u32>) -> &[Event] {
        &self.chunks.as_flattened()[places.start as usize..places.end as usize]
    }

    /// Puts the chunk that contains `places` on the free list.
    #[inline(always)]
    pub(super) fn release_part(&mut self, places: &Range<u32>) {
        let chunk = places.start >> BITS;
        self.links[chunk as usize] = self.free;
        self.free = chunk;
    }

    /// Stores `event` in slot `place`.
    ///
    /// The fields are copied one at a time for speed. Copying the whole struct would write it to
    /// the stack as words and read it back as vectors, which stalls the processor.
    #[inline(always)]
    fn put(&mut self, place: u32, event: Event) {
        let room = &mut self.chunks.as_flattened_mut()[place as usize];
        room.time = event.time;
        room.id = event.id;
        room.target = event.target;
        room.payload = event.payload;
    }

    /// Returns the bytes allocated.
    pub(super) fn bytes(&self) -> usize {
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
        assert!(count < SLOTS_MAX / CHUNK, "2^31 events are pending");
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
