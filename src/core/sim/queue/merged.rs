//! The production event queue: rings of unsorted buckets, channels, and timers linked into the same
//! rings.
//!
//! A bucket is sorted only when it is next. It then becomes the *run*: one 64-bit key per event
//! (time within the bucket, slot), sorted by counting sort, with ties ordered by ID. Events and
//! timers scheduled into a bucket that is already open are *late* and go to small heaps. The next
//! event is the minimum of the heads of the run, the late events, the late timers and the channels.
//! The minimum of the last three, the *side* queues, is cached, so the common case is a single
//! comparison.
//!
//! The bucket width adapts to the events executed. The number of pending events only determines,
//! within bounds, how many a bucket should hold, so a million distant timers and one near event do
//! not widen the buckets indefinitely. The width changes only after as many events have been
//! executed (or arrived late) as are pending, so the amortized cost of moving everything is
//! constant.
//!
//! A change must keep these rules:
//!
//! - Events are popped in the order of (time, ID), whatever the bucket width.
//! - `side` is always exact: call `offer` when a side queue may have a new head, and
//!   `refresh_side_head` after removing an entry from one.
//! - `horizon` may be too early, which costs a call of `open_next`, but never too late.
//! - A cancelled timer keeps its key in the run, so a reader of the run must expect stale keys.

use super::channels::{Channels, PushOutcome};
use super::chunks::Chunks;
use super::fifo::EventFifo;
use super::ring::{BUCKETS, BucketContents, OpenOutcome, Rings, SHIFT_MAX, SHIFT_MIN};
use super::sort::KeySorter;
use super::wheel::{PreviousTimerState, TimerWheel};
use super::{Queue, QueueMemory};
use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::ops::Range;
use winstorm_base::{ActorId, ChannelId, Event, EventId, SimDuration, SimTime, TimerId};

/// The lowest number of events per bucket that the queue aims for when it tunes the bucket width.
/// This many events are enough to sort in bulk and to prefetch ahead.
const WANTED_MIN: u64 = 64;
/// The highest number of events per bucket that the queue aims for when it tunes the bucket width.
/// This many events still fit in the L2 cache.
const WANTED_MAX: u64 = 4096;
/// The factor by which the average number of events per bucket may differ from the target before
/// the queue changes its bucket width.
const TOLERANCE: u64 = 4;
/// The number of entries at which a bucket counts as crowded. Before sorting a crowded bucket, the
/// queue considers switching to narrower buckets.
const CROWDED_LEN: usize = 1024;
/// The minimum number of events that must be executed between two changes of the bucket width,
/// whatever causes the change.
const REVIEW_MIN: u64 = 1024;
/// The base-2 logarithm of the initial bucket width: 2^20 ns, about a millisecond.
const SHIFT_FIRST: u32 = 20;
/// The number of events by which prefetching runs ahead of dispatch in the current bucket.
///
/// The distance is large enough to hide memory latency, but does not exceed the number of loads
/// that a processor can have outstanding.
const AHEAD: usize = 16;
/// The number of new events that are batched before being put into their buckets.
const FRESH_MAX: usize = 64;
/// The bit that is set in a sort key of the current bucket if the key refers to a timer rather than
/// an event.
const TIMER: u32 = 1 << 31;
/// The number of low bits of a sort key that identify the event or timer. The time is above them.
const ENTRY_BITS: u32 = u32::BITS;

/// The event queue that simulation runs use.
///
/// Events and timers are grouped into buckets by time, and a bucket is sorted only when its turn
/// comes. Events on channels are kept separately. The queue merges all sources into one order.
#[derive(Clone, Debug)]
pub struct Merged {
    /// The sorted keys of the events and timers in the bucket that is being dispatched.
    ///
    /// The upper 32 bits of a key hold the time in nanoseconds since `run_begin`. The lower 32 bits
    /// hold the index of the event's slot or of the timer.
    run: Vec<u64>,
    /// The index in `run` of the next entry to dispatch.
    run_at: usize,
    /// The index in `run` up to which events have been prefetched.
    prefetched: usize,
    /// The time at which the current bucket begins, in nanoseconds.
    run_begin: u64,
    /// A lower bound, in nanoseconds, on the due time of every entry in the buckets that have not
    /// been opened yet.
    horizon: u64,
    /// The earliest entry that is stored outside the buckets, cached for quick access.
    ///
    /// An entry is stored outside the buckets if it is an event on a channel, or if its bucket was
    /// already open when the entry was scheduled.
    side: SideHead,
    rings: Rings,
    chunks: Chunks,
    timers: TimerWheel,
    channels: Channels,
    /// The events that were scheduled into an open bucket, as (time, ID, target, payload).
    late: BinaryHeap<Reverse<(u64, u64, u32, u32)>>,
    /// Newly scheduled events that have not yet been put into their buckets.
    ///
    /// Collecting events here and moving them in batches was measured to be faster than writing
    /// each to its bucket at once.
    fresh: EventFifo,
    /// The number of pending events that are stored in buckets or are waiting to be put into one.
    /// This includes the undispatched events of the current bucket.
    stored: usize,
    /// The ranges of event slots that the current bucket occupies. The slots are freed once the
    /// whole bucket has been dispatched.
    run_chunks: Vec<Range<u32>>,
    /// See [`Merged::place_spill`].
    spill: Vec<BucketContents>,
    sorter: KeySorter,
    /// The time of the most recently popped event, in nanoseconds.
    last: u64,
    stats: ExecutionStats,
    /// The upper bound on the number of events per bucket that the queue aims for when it tunes the
    /// bucket width. The bound only decreases, so that the width does not oscillate.
    wanted_max: u64,
    tuning: Tuning,
}

/// Statistics on how a [`Merged`] queue has adjusted the width of its buckets.
#[derive(Copy, Clone, Default, Debug)]
pub struct Tuning {
    /// The width of the finest buckets, in nanoseconds.
    pub width_ns: u64,
    /// The number of times that the queue was rebuilt by redistributing all entries into new
    /// buckets.
    pub rebuilds: u64,
    /// The total number of events and timers moved by rebuilds.
    pub moved: u64,
    /// The highest number of late entries that were pending at one time. An event or timer is late
    /// if it was scheduled into a bucket that had already been opened.
    pub late_most: usize,
}

/// The time, ID and source of the earliest event or timer that is stored outside the buckets.
///
/// An entry is stored outside the buckets if it is on a channel, or if its bucket had already been
/// opened when it was scheduled.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
struct SideHead {
    time: u64,
    id: u64,
    source: EventSource,
}

#[derive(Copy, Clone, PartialEq, Eq, Debug)]
enum EventSource {
    LateEvent,
    LateTimer,
    Channel,
    Nowhere,
}

const NO_SIDE: SideHead = SideHead { time: u64::MAX, id: u64::MAX, source: EventSource::Nowhere };

/// Statistics about the events executed since the queue last considered changing its bucket width.
#[derive(Copy, Clone, Default, Debug)]
struct ExecutionStats {
    buckets: u64,
    /// The number of events executed, not counting events on channels.
    executed: u64,
    /// The number of distinct times among the executed events.
    times: u64,
    /// The number of executed events that were late. An event is late if it was scheduled into a
    /// bucket after dispatch of that bucket had begun.
    late: u64,
    /// The sum, over the late events executed, of the late entries that were pending at the time.
    late_together: u64,
    /// The number of events and timers that were scheduled into a bucket that had already been
    /// opened.
    arrived_late: u64,
}

impl Default for Merged {
    fn default() -> Self {
        Merged::with_shift(SHIFT_FIRST)
    }
}

impl Merged {
    /// Creates an empty queue whose finest buckets are 2^`shift` nanoseconds wide.
    fn with_shift(shift: u32) -> Merged {
        Merged {
            run: Vec::new(),
            run_at: 0,
            prefetched: 0,
            run_begin: 0,
            horizon: 0,
            side: NO_SIDE,
            rings: Rings::new(shift, 0),
            chunks: Chunks::default(),
            timers: TimerWheel::default(),
            channels: Channels::default(),
            late: BinaryHeap::new(),
            fresh: EventFifo::default(),
            stored: 0,
            run_chunks: Vec::new(),
            spill: Vec::new(),
            sorter: KeySorter::default(),
            last: 0,
            stats: ExecutionStats::default(),
            wanted_max: WANTED_MAX,
            tuning: Tuning::default(),
        }
    }
}

impl Queue for Merged {
    #[inline(always)]
    fn push(&mut self, event: Event) {
        if self.rings.is_open(event.time.0) {
            self.push_late(event);
        } else {
            self.stored += 1;
            self.horizon = self.horizon.min(event.time.0);
            if self.fresh.len() == FRESH_MAX {
                self.place_fresh();
            }
            self.fresh.push(event);
        }
    }

    fn new_channel(&mut self, delay: SimDuration) -> ChannelId {
        self.channels.add(delay)
    }

    #[inline(always)]
    fn delay(&self, channel: ChannelId) -> SimDuration {
        self.channels.delay(channel)
    }

    #[inline(always)]
    fn push_on(&mut self, channel: ChannelId, event: Event) {
        match self.channels.push(channel, event) {
            PushOutcome::First => self.offer(event.time.0, event.id.0, EventSource::Channel),
            PushOutcome::Behind => {}
            PushOutcome::OutOfOrder => {
                self.push_out_of_order(channel, event.time, event.id, event.target, event.payload)
            }
        }
    }

    fn new_timer(&mut self, target: ActorId, payload: u32) -> TimerId {
        self.timers.add(target, payload)
    }

    #[inline(always)]
    fn arm(&mut self, timer: TimerId, at: SimTime, id: EventId) {
        self.cancel(timer);
        if self.timers.arm(timer.0, at.0, id.0, &mut self.rings) {
            self.offer(at.0, id.0, EventSource::LateTimer);
            self.record_late_arrival();
        } else {
            self.horizon = self.horizon.min(at.0);
        }
    }

    #[inline(always)]
    fn cancel(&mut self, timer: TimerId) -> bool {
        match self.timers.cancel(timer.0, &mut self.rings) {
            PreviousTimerState::Idle => false,
            PreviousTimerState::Linked | PreviousTimerState::InRun => true,
            PreviousTimerState::Late => {
                self.refresh_side_head();
                true
            }
        }
    }

    fn deadline(&self, timer: TimerId) -> Option<SimTime> {
        self.timers.deadline(timer.0)
    }

    #[inline(always)]
    fn pop(&mut self, end: SimTime, mut touch: impl FnMut(&Event)) -> Option<Event> {
        loop {
            let Some(&key) = self.run.get(self.run_at) else {
                // The run is exhausted, but late or channel events may still precede the next
                // bucket.
                if self.side.time < self.horizon {
                    return self.pop_side(end, touch);
                }
                if self.open_next(end) {
                    continue;
                }
                return self.pop_side(end, touch);
            };
            let time = self.run_begin + (key >> ENTRY_BITS);
            if time >= self.side.time {
                if self.is_stale(key as u32) {
                    // The timer was cancelled, so its ID may have changed and must not be compared.
                    self.run_at += 1;
                    continue;
                }
                if time > self.side.time || self.run_id(key as u32) > self.side.id {
                    return self.pop_side(end, touch);
                }
            }
            if time > end.0 {
                return None;
            }
            self.prefetch_run(&mut touch);
            self.run_at += 1;
            let entry = key as u32;
            let event = if entry & TIMER == 0 {
                self.stored -= 1;
                let &Event { time, id, target, payload } = self.chunks.get(entry);
                Event { time, id, target, payload }
            } else {
                match self.timers.fire(entry & !TIMER) {
                    Some(event) => event,
                    None => continue,
                }
            };
            self.executed(time);
            return Some(event);
        }
    }

    fn next_time(&mut self) -> Option<SimTime> {
        loop {
            let Some(&key) = self.run.get(self.run_at) else {
                let has_side = self.side.source != EventSource::Nowhere;
                if self.side.time < self.horizon {
                    return Some(SimTime(self.side.time));
                }
                let until = if has_side { self.side.time } else { u64::MAX };
                if self.open_next(SimTime(until)) {
                    continue;
                }
                return has_side.then_some(SimTime(self.side.time));
            };
            if self.is_stale(key as u32) {
                self.run_at += 1;
                continue;
            }
            return Some(SimTime((self.run_begin + (key >> ENTRY_BITS)).min(self.side.time)));
        }
    }

    fn memory(&self) -> QueueMemory {
        let (timers, timers_armed) = self.timers.counts();
        QueueMemory {
            events: self.stored + self.late.len() + self.channels.events(),
            event_bytes: self.chunks.bytes()
                + self.channels.event_bytes()
                + self.late.capacity() * 24,
            timers,
            timers_armed,
            timer_bytes: self.timers.bytes(),
            fixed_bytes: size_of::<Merged>()
                + self.rings.bytes()
                + self.run.capacity() * 8
                + self.sorter.bytes()
                + self.fresh.bytes()
                + self.run_chunks.capacity() * size_of::<Range<u32>>()
                + self.spill.capacity() * size_of::<BucketContents>(),
        }
    }
}

impl Merged {
    /// Creates a queue that starts with the widest buckets, which suit a few pending events that
    /// are seconds or minutes apart. A short run would end before the queue had tuned itself.
    pub fn sparse() -> Merged {
        Merged::with_shift(SHIFT_MAX)
    }

    #[cold]
    #[inline(never)]
    fn push_late(&mut self, event: Event) {
        self.late.push(Reverse((event.time.0, event.id.0, event.target.0, event.payload)));
        self.offer(event.time.0, event.id.0, EventSource::LateEvent);
        self.record_late_arrival();
    }

    /// Inserts an event that sorts before the last event in its channel.
    ///
    /// The event's fields are passed separately for speed. Passing a whole `Event` would make every
    /// push assemble it on the stack, and reading it back in wider pieces stalls the processor.
    #[cold]
    #[inline(never)]
    fn push_out_of_order(
        &mut self,
        channel: ChannelId,
        time: SimTime,
        id: EventId,
        target: ActorId,
        payload: u32,
    ) {
        let event = Event { time, id, target, payload };
        match self.channels.overtake(channel, event) {
            PushOutcome::First => self.offer(time.0, id.0, EventSource::Channel),
            PushOutcome::Behind => {}
            PushOutcome::OutOfOrder => self.push(event),
        }
    }

    /// Returns the self-tuning statistics so far.
    #[cfg(test)]
    pub(crate) fn tuning(&self) -> Tuning {
        Tuning { width_ns: 1 << self.rings.shift(), ..self.tuning }
    }

    /// Records the entry with the given `time` and `id` as the earliest entry outside the buckets,
    /// if it precedes the one currently cached in `side`.
    #[inline(always)]
    fn offer(&mut self, time: u64, id: u64, source: EventSource) {
        if (time, id) < (self.side.time, self.side.id) {
            self.side = SideHead { time, id, source };
        }
    }

    /// Recomputes `side`, which caches the earliest pending event that is not stored in a bucket.
    ///
    /// Such an event is either on a channel, or is an event or timer that was scheduled after its
    /// bucket had been opened.
    #[inline(always)]
    fn refresh_side_head(&mut self) {
        let (time, id) = self.channels.first();
        let source = if time == u64::MAX && id == u64::MAX {
            EventSource::Nowhere
        } else {
            EventSource::Channel
        };
        self.side = SideHead { time, id, source };
        if let Some(&Reverse((time, id, _, _))) = self.late.peek() {
            self.offer(time, id, EventSource::LateEvent);
        }
        if let Some((time, id)) = self.timers.first_late() {
            self.offer(time, id, EventSource::LateTimer);
        }
    }

    /// Removes and returns the entry that `side` describes, unless it is due after `end`.
    #[inline(always)]
    fn pop_side(&mut self, end: SimTime, touch: impl FnMut(&Event)) -> Option<Event> {
        if self.side.time > end.0 {
            return None;
        }
        if self.side.source == EventSource::Channel {
            self.last = self.side.time;
            let event = self.channels.pop(touch);
            self.refresh_side_head();
            return Some(event);
        }
        // Destructure the event; otherwise every event in `pop` would pass through this call's
        // return slot in memory.
        let Event { time, id, target, payload } = self.pop_late()?;
        Some(Event { time, id, target, payload })
    }

    /// Removes and returns the earliest event or timer among those that were scheduled into an
    /// already open bucket.
    #[inline(never)]
    fn pop_late(&mut self) -> Option<Event> {
        let together = self.late.len() + self.timers.late();
        let event = match self.side.source {
            EventSource::Nowhere | EventSource::Channel => return None,
            EventSource::LateTimer => self.timers.pop_late(),
            EventSource::LateEvent => {
                let Reverse((time, id, target, payload)) = self.late.pop()?;
                let (time, id) = (SimTime(time), EventId(id));
                Event { time, id, target: ActorId(target), payload }
            }
        };
        self.refresh_side_head();
        self.stats.late += 1;
        self.stats.late_together += together as u64;
        self.executed(event.time.0);
        Some(event)
    }

    #[inline(always)]
    fn executed(&mut self, time: u64) {
        self.stats.executed += 1;
        self.stats.times += u64::from(time != self.last);
        self.last = time;
    }

    /// Returns `true` if an entry of the current bucket is a timer that was cancelled after the
    /// bucket was sorted. `entry` is the lower 32 bits of the sort key.
    #[inline(always)]
    fn is_stale(&self, entry: u32) -> bool {
        entry & TIMER != 0 && !self.timers.is_in_run(entry & !TIMER)
    }

    /// Returns the event ID of an entry of the run, which must not be stale.
    #[inline(always)]
    fn run_id(&self, entry: u32) -> u64 {
        if entry & TIMER == 0 {
            self.chunks.get(entry).id.0
        } else {
            self.timers.id(entry & !TIMER)
        }
    }

    /// Calls `touch` with the next few events of the current bucket, so that the caller can
    /// prefetch their data. Each event is passed only once.
    #[inline(always)]
    fn prefetch_run(&mut self, touch: &mut impl FnMut(&Event)) {
        let upto = (self.run_at + AHEAD).min(self.run.len());
        while self.prefetched < upto {
            let entry = self.run[self.prefetched] as u32;
            self.prefetched += 1;
            if entry & TIMER == 0 {
                touch(self.chunks.get(entry));
            } else {
                touch(&self.timers.event(entry & !TIMER));
            }
        }
    }

    /// Opens the next non-empty bucket: sorts its events and timers into `run`, from which they are
    /// dispatched.
    ///
    /// Returns `false` if no bucket was opened. This happens if the next bucket begins after `end`
    /// or after the earliest entry outside the buckets.
    #[inline(never)]
    fn open_next(&mut self, end: SimTime) -> bool {
        self.close_run();
        self.place_fresh();
        if self.stats.executed >= REVIEW_MIN {
            self.review_width();
        }
        loop {
            match self.rings.open_next(end.0.min(self.side.time), &mut self.spill) {
                OpenOutcome::Nothing(horizon) => {
                    self.horizon = horizon;
                    return false;
                }
                OpenOutcome::Moved => self.place_spill(),
                OpenOutcome::Bucket { begin, contents } => {
                    self.place_spill();
                    self.load(begin, contents);
                    if self.run.len() >= CROWDED_LEN && self.split_crowded_run() {
                        continue;
                    }
                    self.horizon = self.rings.opened_up_to();
                    self.sort_run();
                    self.stats.buckets += 1;
                    return true;
                }
            }
        }
    }

    /// Moves the newly scheduled events from the `fresh` batch into their buckets.
    ///
    /// None of these buckets can be open, because the batch is always emptied before a bucket is
    /// opened.
    #[inline(never)]
    fn place_fresh(&mut self) {
        while self.fresh.len() > 0 {
            let event = self.fresh.pop();
            let place = self.rings.place(event.time.0);
            self.chunks.push(self.rings.bag(place), event);
        }
    }

    /// Empties the run and frees the slots of its events.
    fn close_run(&mut self) {
        for part in self.run_chunks.drain(..) {
            self.chunks.release_part(&part);
        }
        self.run.clear();
        self.run_at = 0;
        self.prefetched = 0;
    }

    /// Fills the empty run with the unsorted keys of the bucket that starts at `begin`.
    fn load(&mut self, begin: u64, (bag, strands): BucketContents) {
        self.run_begin = begin;
        self.chunks.gather(bag, &mut self.run_chunks);
        for part in &self.run_chunks {
            let events = self.chunks.part(part).iter().zip(part.clone());
            let key = |(event, place): (&Event, u32)| {
                (event.time.0 - begin) << ENTRY_BITS | u64::from(place)
            };
            self.run.extend(events.map(key));
        }
        let run = &mut self.run;
        self.timers.enter_run(strands, |timer, time| {
            run.push((time - begin) << ENTRY_BITS | u64::from(timer | TIMER));
        });
    }

    /// Sorts the run by time, and then each group of simultaneous entries by ID, which the keys do
    /// not contain.
    fn sort_run(&mut self) {
        self.sorter.sort(&mut self.run, ENTRY_BITS + self.rings.shift());
        let mut at = 1;
        while at < self.run.len() {
            if self.run[at] >> ENTRY_BITS != self.run[at - 1] >> ENTRY_BITS {
                at += 1;
                continue;
            }
            let time = self.run[at] >> ENTRY_BITS;
            let tied =
                self.run[at..].iter().take_while(|&&key| key >> ENTRY_BITS == time).count() + 1;
            let (chunks, timers) = (&self.chunks, &self.timers);
            self.run[at - 1..at - 1 + tied].sort_unstable_by_key(|&key| {
                let entry = key as u32;
                if entry & TIMER == 0 { chunks.get(entry).id.0 } else { timers.id(entry & !TIMER) }
            });
            at += tied;
        }
    }

    /// Moves the events and timers in `spill` into the buckets where they now belong.
    ///
    /// `spill` holds the contents of wide buckets whose time has come close enough for a ring of
    /// narrower buckets.
    fn place_spill(&mut self) {
        // There is no run at this point, so its chunk list can be used as scratch space.
        assert!(self.run_chunks.is_empty());
        let mut parts = std::mem::take(&mut self.run_chunks);
        while let Some((bag, strands)) = self.spill.pop() {
            self.chunks.gather(bag, &mut parts);
            for part in parts.drain(..) {
                for place in part.clone() {
                    self.place_again(*self.chunks.get(place));
                }
                self.chunks.release_part(&part);
            }
            self.timers.redistribute(strands, &mut self.rings);
        }
        self.run_chunks = parts;
    }

    /// Puts an event that `stored` already counts into its bucket, or among the late events if that
    /// bucket is open. Does not update `side`.
    #[inline(always)]
    fn place_again(&mut self, event: Event) {
        if self.rings.is_open(event.time.0) {
            self.stored -= 1;
            self.late.push(Reverse((event.time.0, event.id.0, event.target.0, event.payload)));
        } else {
            let place = self.rings.place(event.time.0);
            self.chunks.push(self.rings.bag(place), event);
        }
    }

    fn pending_in_rings(&self) -> u64 {
        let (_, armed_timers) = self.timers.counts();
        (self.stored + armed_timers + self.late.len()) as u64
    }

    /// Returns the number of events per bucket that the queue aims for.
    ///
    /// The number is chosen so that most pending entries fit in the ring with the narrowest
    /// buckets. Entries in any other ring have to be moved again later.
    fn target_bucket_len(&self) -> u64 {
        (self.pending_in_rings() / (BUCKETS / 2)).clamp(WANTED_MIN, self.wanted_max)
    }

    /// Changes the bucket width if the average number of events in recent buckets was far from the
    /// target.
    fn review_width(&mut self) {
        let ExecutionStats { buckets, executed, times, late, late_together, .. } = self.stats;
        if executed < self.pending_in_rings() {
            return;
        }
        self.stats = ExecutionStats::default();
        let shift = self.rings.shift();
        let buckets = buckets.max(1);
        let mean_len = executed / buckets;
        let mean_times = times / buckets;
        let many_are_late = late > executed / 4;
        let late_heaps_crowded = many_are_late && late_together / late.max(1) > 2 * WANTED_MIN;
        if many_are_late {
            // Short delays: a wider bucket would only send more of them through the late heaps.
            self.wanted_max = (mean_len / TOLERANCE).clamp(WANTED_MIN, self.wanted_max);
        }
        let target_len = self.target_bucket_len();
        let new_shift = if mean_len < target_len / TOLERANCE {
            shift + (target_len / mean_len.max(1)).ilog2()
        } else if mean_len > target_len * TOLERANCE && mean_times >= 2 {
            // No width separates simultaneous events, so the distinct times limit the gain.
            shift.saturating_sub((mean_len / target_len).min(mean_times).ilog2())
        } else if late_heaps_crowded && mean_times > 4 {
            shift.saturating_sub(2)
        } else {
            shift
        };
        let new_shift = new_shift.clamp(SHIFT_MIN, SHIFT_MAX);
        if new_shift != shift {
            self.rebuild(new_shift);
        }
    }

    /// Rebuilds the queue with narrower buckets if the bucket that was just opened holds too many
    /// entries, and narrower buckets would spread them out.
    ///
    /// Returns `true` if the queue was rebuilt. The caller must then open a bucket again.
    #[cold]
    fn split_crowded_run(&mut self) -> bool {
        let count = self.run.len() as u64;
        let shift = self.rings.shift();
        if count < self.pending_in_rings() / 16 || shift == SHIFT_MIN {
            return false;
        }
        let offsets = || self.run.iter().map(|key| key >> ENTRY_BITS);
        let spread = offsets().max().unwrap_or(0) - offsets().min().unwrap_or(0);
        let new_shift =
            (spread.saturating_mul(self.target_bucket_len()) / count).max(1).ilog2().max(SHIFT_MIN);
        if spread == 0 || new_shift >= shift {
            return false;
        }
        self.rebuild(new_shift);
        true
    }

    /// Counts an event or timer that was scheduled into a bucket that had already been opened.
    ///
    /// If many such entries are pending, the queue is rebuilt starting from the current time. The
    /// rebuild uses narrower buckets if the entries all crowd into the current bucket.
    #[inline(always)]
    fn record_late_arrival(&mut self) {
        self.stats.arrived_late += 1;
        let together = self.late.len() + self.timers.late();
        self.tuning.late_most = self.tuning.late_most.max(together);
        if together >= CROWDED_LEN {
            self.handle_crowded_late_heaps();
        }
    }

    #[cold]
    #[inline(never)]
    fn handle_crowded_late_heaps(&mut self) {
        let shift = self.rings.shift();
        if self.stats.arrived_late < self.pending_in_rings().max(REVIEW_MIN) {
            return;
        }
        self.stats = ExecutionStats::default();
        // If buckets beyond the current time have been opened, a restart of the rings closes them
        // again, and the width can stay.
        let far_ahead = self.rings.next() > (self.last >> shift) + 1;
        let new_shift = if far_ahead { shift } else { shift.saturating_sub(6).max(SHIFT_MIN) };
        if far_ahead || new_shift != shift {
            self.rebuild(new_shift);
        }
    }

    /// Redistributes all entries into buckets of 2^`shift` nanoseconds, starting at the current
    /// time.
    #[cold]
    #[inline(never)]
    fn rebuild(&mut self, shift: u32) {
        self.tuning.rebuilds += 1;
        self.tuning.moved += self.pending_in_rings();
        // Copy the rest of the run before `close_run` frees its slots.
        let mut run_timers = Vec::new();
        let mut run_events = Vec::new();
        for &key in &self.run[self.run_at..] {
            let entry = key as u32;
            if entry & TIMER == 0 {
                run_events.push(*self.chunks.get(entry));
            } else if self.timers.is_in_run(entry & !TIMER) {
                run_timers.push(entry & !TIMER);
            }
        }
        self.close_run();
        self.place_fresh();
        let late = std::mem::take(&mut self.late);
        self.timers.take_late(&mut run_timers);
        self.rings.take_all(&mut self.spill);
        self.rings.restart(shift, self.last);
        self.place_spill();
        for event in run_events {
            self.place_again(event);
        }
        for Reverse((time, id, target, payload)) in late {
            self.stored += 1;
            let (time, id) = (SimTime(time), EventId(id));
            self.place_again(Event { time, id, target: ActorId(target), payload });
        }
        for timer in run_timers {
            self.timers.relink(timer, &mut self.rings);
        }
        self.horizon = self.rings.opened_up_to();
        self.refresh_side_head();
    }
}
