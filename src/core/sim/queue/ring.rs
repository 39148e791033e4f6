//! A hierarchical timing wheel: rings of 512 buckets, each ring 64 times coarser than the one
//! below.
//!
//! A bucket holds a bag of events and several lists of timers, all unordered. The finest ring
//! extends at least 448 buckets beyond the last one opened. Later entries wait in a coarser ring
//! and move down when the end of the finer ring passes them. Bitmaps locate the next non-empty
//! bucket, so idle time costs nothing. Coarse rings are allocated on first use, so a queue with few
//! events stays small.

use super::chunks::NONE;

/// The number of buckets in each ring of the timing wheel.
pub(crate) const BUCKETS: u64 = 1 << 9;
/// The base-2 logarithm of the ratio between the bucket widths of adjacent rings.
const COARSER: u32 = 6;
/// The number of 64-bit words in the bitmap of a ring.
const WORDS: usize = BUCKETS as usize / 64;
const MASK: usize = BUCKETS as usize - 1;
/// The maximum number of rings in the timing wheel. Ten rings are enough to span 2^64 ns, even
/// with the narrowest buckets (4 ns).
const LEVELS_MAX: usize = 10;
/// The base-2 logarithm of the minimum bucket width, 4 ns.
pub(crate) const SHIFT_MIN: u32 = 2;
/// The base-2 logarithm of the maximum bucket width in nanoseconds, which is about 4.3 s.
///
/// The limit ensures that a time offset within a bucket fits in 32 bits.
pub(super) const SHIFT_MAX: u32 = 32;

/// The number of linked lists across which the timers of a bucket are spread.
///
/// Walking one linked list waits for each memory load in turn. With several lists, the loads
/// overlap.
pub(crate) const STRANDS: usize = 8;

/// The heads of a bucket's timer lists. Each element is the index of the first timer in a list, or
/// `NONE` if the list is empty.
pub(super) type Strands = [u32; STRANDS];

/// The timer list heads of a bucket that has no timers: every list is empty.
pub(crate) const NO_STRANDS: Strands = [NONE; STRANDS];

/// A ring of buckets of equal width, with a bitmap of the non-empty ones.
#[derive(Clone, Debug)]
pub(crate) struct RingLevel {
    bags: Box<[u32; BUCKETS as usize]>,
    lists: Box<[Strands; BUCKETS as usize]>,
    words: [u64; WORDS],
    summary: u64,
    /// The exclusive end of the range of buckets that this ring currently covers. Buckets are
    /// numbered consecutively from time zero.
    end: u64,
}

/// A hierarchical timing wheel: rings of increasingly wide buckets that hold pending events and
/// timers by time.
///
/// The wheel also tracks the time up to which buckets have been opened for dispatch.
#[derive(Clone, Debug)]
pub(super) struct Rings {
    /// The base-2 logarithm of the finest bucket width in nanoseconds.
    shift: u32,
    /// The number of the next bucket to be opened for dispatch, counted in the ring with the
    /// narrowest buckets.
    next: u64,
    levels: Vec<RingLevel>,
}

/// The position of a bucket: its ring and its index in that ring.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(super) struct BucketPosition {
    pub level: usize,
    pub index: usize,
}

/// The events and timers in one bucket of the queue. The first element is a handle to the events,
/// which are stored in `Chunks`, or zero if there are no events. The second element holds the first
/// entry of each timer list.
pub(super) type BucketContents = (u32, Strands);

impl RingLevel {
    fn new(end: u64) -> RingLevel {
        RingLevel {
            bags: Box::new([0; BUCKETS as usize]),
            // `Box::new` would fill the array on the stack and then copy it.
            lists: vec![NO_STRANDS; BUCKETS as usize].try_into().expect("the lengths are equal"),
            words: [0; WORDS],
            summary: 0,
            end,
        }
    }

    #[inline(always)]
    fn mark(&mut self, index: usize) {
        self.words[(index >> 6) & (WORDS - 1)] |= 1 << (index & 63);
        self.summary |= 1 << (index >> 6);
    }

    fn unmark(&mut self, index: usize) {
        let word = &mut self.words[(index >> 6) & (WORDS - 1)];
        *word &= !(1 << (index & 63));
        if *word == 0 {
            self.summary &= !(1 << (index >> 6));
        }
    }

    /// Returns the number of the first non-empty bucket in `from..to`. The range must lie within
    /// the ring.
    fn next_used(&self, from: u64, to: u64) -> Option<u64> {
        let start = from as usize & MASK;
        let word = start >> 6;
        let first = self.words[word] & (!0 << (start & 63));
        let found = if first != 0 {
            (word << 6) + first.trailing_zeros() as usize
        } else {
            // The starting word is searched last, because its low bits are almost a full revolution
            // ahead.
            let above = self.summary & (!1 << word);
            let words = if above != 0 { above } else { self.summary };
            if words == 0 {
                return None;
            }
            let word = words.trailing_zeros() as usize;
            (word << 6) + self.words[word].trailing_zeros() as usize
        };
        let number = from + (found.wrapping_sub(start) & MASK) as u64;
        (number < to).then_some(number)
    }

    fn take(&mut self, index: usize) -> BucketContents {
        self.unmark(index);
        (
            std::mem::take(&mut self.bags[index]),
            std::mem::replace(&mut self.lists[index], NO_STRANDS),
        )
    }
}

/// Returns which of a bucket's timer lists `timer` belongs to.
///
/// The timer number is hashed because timers of one kind are numbered at a fixed stride. A plain
/// remainder could put them all in the same list.
#[inline(always)]
fn strand_of(timer: u32) -> usize {
    (timer.wrapping_mul(0x9E37_79B9) >> (32 - STRANDS.ilog2())) as usize
}

fn end_above(next: u64) -> u64 {
    (next >> COARSER << COARSER) + BUCKETS
}

impl Rings {
    /// Creates empty rings whose narrowest buckets are 2^`shift` nanoseconds wide. The first bucket
    /// to be opened is the one that contains `time`.
    pub(super) fn new(shift: u32, time: u64) -> Rings {
        let next = time >> shift;
        Rings { shift, next, levels: vec![RingLevel::new(end_above(next))] }
    }

    /// Returns the base-2 logarithm of the finest bucket width in nanoseconds.
    pub(super) fn shift(&self) -> u32 {
        self.shift
    }

    /// Returns the number of the next bucket to be opened, in the ring with the narrowest buckets.
    pub(super) fn next(&self) -> u64 {
        self.next
    }

    /// Returns the start time of the first unopened bucket, in nanoseconds.
    pub(super) fn opened_up_to(&self) -> u64 {
        self.next << self.shift
    }

    /// Returns `true` if `time` lies in a bucket that has been opened.
    #[inline(always)]
    pub(super) fn is_open(&self, time: u64) -> bool {
        time >> self.shift < self.next
    }

    /// Returns the position of the bucket for `time`, which must not lie in an opened bucket.
    #[inline(always)]
    pub(super) fn place(&mut self, time: u64) -> BucketPosition {
        let number = time >> self.shift;
        if number < self.levels[0].end {
            return BucketPosition { level: 0, index: number as usize & MASK };
        }
        self.place_far(number)
    }

    fn place_far(&mut self, mut number: u64) -> BucketPosition {
        let mut level = 0;
        loop {
            if level == self.levels.len() {
                let below = self.levels[level - 1].end;
                assert!(level < LEVELS_MAX, "rings span all of time");
                self.levels.push(RingLevel::new(end_above(below >> COARSER)));
            }
            if number < self.levels[level].end {
                return BucketPosition { level, index: number as usize & MASK };
            }
            number >>= COARSER;
            level += 1;
        }
    }

    /// Marks the bucket at `place` as non-empty and returns the handle of its events. The caller
    /// passes the handle to `Chunks::push` to add an event.
    #[inline(always)]
    pub(super) fn bag(&mut self, place: BucketPosition) -> &mut u32 {
        let level = &mut self.levels[place.level];
        let index = place.index & MASK;
        if level.bags[index] == 0 {
            level.mark(index);
        }
        &mut level.bags[index]
    }

    /// Puts `timer` at the head of the appropriate timer list in the bucket at `place`. Returns the
    /// timer that was previously at the head.
    #[inline(always)]
    pub(super) fn replace_first(&mut self, place: BucketPosition, timer: u32) -> u32 {
        let level = &mut self.levels[place.level];
        level.mark(place.index);
        std::mem::replace(&mut level.lists[place.index & MASK][strand_of(timer)], timer)
    }

    /// Replaces the head of a timer list in the bucket at `place`.
    ///
    /// `left` is the timer that was just removed from the front of the list. `timer` is the new
    /// head, or `NONE` if the list is now empty.
    #[inline(always)]
    pub(super) fn set_first(&mut self, place: BucketPosition, left: u32, timer: u32) {
        let level = &mut self.levels[place.level];
        let index = place.index & MASK;
        level.lists[index][strand_of(left)] = timer;
        if timer == NONE && level.bags[index] == 0 && level.lists[index] == NO_STRANDS {
            level.unmark(index);
        }
    }

    /// Opens the next non-empty bucket for dispatch, if that bucket begins at or before `end`.
    ///
    /// Events far in the future are kept in wide buckets, which must be split into narrower ones as
    /// their time approaches. The contents of such buckets are appended to `spill`, and the caller
    /// must reinsert them.
    pub(super) fn open_next(&mut self, end: u64, spill: &mut Vec<BucketContents>) -> OpenOutcome {
        let levels = &mut self.levels;
        if let Some(number) = levels[0].next_used(self.next, levels[0].end) {
            if number << self.shift > end {
                return OpenOutcome::Nothing(number << self.shift);
            }
            let contents = levels[0].take(number as usize & MASK);
            self.advance(number + 1, spill);
            return OpenOutcome::Bucket { begin: number << self.shift, contents };
        }
        for level in 1..levels.len() {
            let from = levels[level - 1].end >> COARSER;
            let Some(number) = levels[level].next_used(from, levels[level].end) else { continue };
            let number = number << (COARSER * level as u32);
            if number << self.shift > end {
                return OpenOutcome::Nothing(number << self.shift);
            }
            self.advance(number, spill);
            return OpenOutcome::Moved;
        }
        OpenOutcome::Nothing(u64::MAX)
    }

    /// Moves the contents of every bucket to `spill`.
    pub(super) fn take_all(&mut self, spill: &mut Vec<BucketContents>) {
        for level in &mut self.levels {
            while level.summary != 0 {
                let word = level.summary.trailing_zeros() as usize;
                let index = (word << 6) + level.words[word].trailing_zeros() as usize;
                spill.push(level.take(index));
            }
        }
    }

    /// Changes the bucket width and repositions the rings at `time`. Every bucket must be empty.
    pub(super) fn restart(&mut self, shift: u32, time: u64) {
        assert!(self.levels.iter().all(|level| level.summary == 0));
        self.shift = shift;
        self.next = time >> shift;
        let mut end = end_above(self.next);
        for level in &mut self.levels {
            level.end = end;
            end = end_above(end >> COARSER);
        }
    }

    #[inline(always)]
    fn advance(&mut self, next: u64, spill: &mut Vec<BucketContents>) {
        let same_end = next >> COARSER == self.next >> COARSER;
        self.next = next;
        if !same_end {
            self.move_ends(spill);
        }
    }

    fn move_ends(&mut self, spill: &mut Vec<BucketContents>) {
        let mut end = end_above(self.next);
        // The range of a ring that the next finer ring has taken over; empty for the finest ring.
        let (mut from, mut to) = (0, 0);
        for level in &mut self.levels {
            let old_end = std::mem::replace(&mut level.end, end);
            to = old_end.min(to);
            while from < to {
                let Some(number) = level.next_used(from, to) else { break };
                spill.push(level.take(number as usize & MASK));
                from = number + 1;
            }
            (from, to) = (old_end >> COARSER, end >> COARSER);
            end = end_above(to);
        }
    }

    /// Returns the bytes allocated.
    pub(super) fn bytes(&self) -> usize {
        self.levels.capacity() * size_of::<RingLevel>()
            + self.levels.len() * BUCKETS as usize * size_of::<BucketContents>()
    }
}

/// The result of [`Rings::open_next`].
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(super) enum OpenOutcome {
    /// No bucket was opened, because none is due yet. The field is a lower bound on the start time
    /// of the next bucket.
    Nothing(u64),
    /// No bucket was opened yet, because the entries of some wide buckets must be redistributed
    /// first. The entries have been moved to `spill`. The caller must reinsert them into the rings
    /// and call `open_next` again.
    Moved,
    /// A bucket was opened.
    Bucket {
        /// The start time of the bucket, in nanoseconds.
        begin: u64,
        /// The events and timers of the bucket.
        contents: BucketContents,
    },
}
