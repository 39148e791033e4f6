//! Timers, stored as slots that are linked into the rings' buckets and unlinked when cancelled.
//!
//! A timer takes one 32-byte slot. An armed timer is in a bucket's list, in the run (the sorted
//! keys of the bucket being dispatched), or, if its deadline falls in a bucket that is already
//! open, in the indexed heap of late timers.

use super::chunks::NONE;
use super::ring::{BUCKETS, BucketPosition, Rings, STRANDS, Strands};
use winstorm_base::{ActorId, Event, EventId, SimTime, TimerId, prefetch, reserve_in_large_pages};

const IDLE: u32 = u32::MAX;
const IN_RUN: u32 = u32::MAX - 1;
const LATE: u32 = u32::MAX - 2;
/// The bit that is set in a timer's `previous` link if the timer is the first in its list. The
/// remaining bits then identify the list's bucket instead of a preceding timer.
const FIRST: u32 = 1 << 31;
/// The exclusive upper bound on timer numbers.
///
/// Timer numbers must leave bit 31 clear, because list links and the queue's sort keys use that bit
/// as a tag.
const TIMERS_MAX: usize = FIRST as usize;

/// All timers of an event queue.
#[derive(Clone, Default, Debug)]
pub(crate) struct TimerWheel {
    slots: Vec<WheelSlot>,
    armed: usize,
    late: Vec<LateTimer>,
}

#[derive(Clone, Debug)]
struct WheelSlot {
    time: u64,
    id: u64,
    target: ActorId,
    payload: u32,
    previous: u32,
    /// The next timer in the same bucket list.
    ///
    /// A timer that was armed for an already open bucket is in the `late` heap instead of a list.
    /// This field then holds the timer's position in the heap.
    next: u32,
}

#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
struct LateTimer {
    time: u64,
    id: u64,
    timer: u32,
}

fn encode(place: BucketPosition) -> u32 {
    FIRST | (place.level as u32 * BUCKETS as u32 + place.index as u32)
}

fn decode(previous: u32) -> BucketPosition {
    let code = (previous & !FIRST) as usize;
    BucketPosition { level: code / BUCKETS as usize, index: code % BUCKETS as usize }
}

impl TimerWheel {
    /// Creates an unarmed timer.
    pub(super) fn add(&mut self, target: ActorId, payload: u32) -> TimerId {
        let count = self.slots.len();
        assert!(count < TIMERS_MAX, "2^31 timers");
        if count == self.slots.capacity() {
            reserve_in_large_pages(&mut self.slots, 64 + count / 8);
        }
        self.slots.push(WheelSlot { time: 0, id: 0, target, payload, previous: IDLE, next: NONE });
        TimerId(count as u32)
    }

    /// Arms a timer that is not currently armed.
    ///
    /// Returns `true` if `time` falls in a bucket that is already open. The timer is then kept in
    /// the `late` heap instead of a bucket.
    #[inline(always)]
    pub(super) fn arm(&mut self, timer: u32, time: u64, id: u64, rings: &mut Rings) -> bool {
        let slot = &mut self.slots[timer as usize];
        assert_eq!(slot.previous, IDLE);
        (slot.time, slot.id) = (time, id);
        self.armed += 1;
        if rings.is_open(time) {
            slot.previous = LATE;
            self.late.push(LateTimer { time, id, timer });
            self.sift_up(self.late.len() - 1);
            return true;
        }
        self.link(timer, time, rings);
        false
    }

    /// Reinserts an armed timer that has been taken out of its list.
    ///
    /// The timer goes into the bucket for its deadline, or into the `late` heap if that bucket is
    /// already open.
    pub(super) fn relink(&mut self, timer: u32, rings: &mut Rings) {
        let slot = &mut self.slots[timer as usize];
        let time = slot.time;
        if rings.is_open(time) {
            slot.previous = LATE;
            let late = LateTimer { time, id: slot.id, timer };
            self.late.push(late);
            self.sift_up(self.late.len() - 1);
        } else {
            self.link(timer, time, rings);
        }
    }

    #[inline(always)]
    fn link(&mut self, timer: u32, time: u64, rings: &mut Rings) {
        let place = rings.place(time);
        let first = rings.replace_first(place, timer);
        if first != NONE {
            self.slots[first as usize].previous = timer;
        }
        let slot = &mut self.slots[timer as usize];
        (slot.previous, slot.next) = (encode(place), first);
    }

    /// Disarms a timer and returns its previous state.
    #[inline(always)]
    pub(super) fn cancel(&mut self, timer: u32, rings: &mut Rings) -> PreviousTimerState {
        let slot = &mut self.slots[timer as usize];
        let (previous, next) = (slot.previous, slot.next);
        if previous == IDLE {
            return PreviousTimerState::Idle;
        }
        slot.previous = IDLE;
        self.armed -= 1;
        match previous {
            IN_RUN => return PreviousTimerState::InRun,
            LATE => {
                self.remove_late(next as usize);
                return PreviousTimerState::Late;
            }
            _ => {}
        }
        if next != NONE {
            self.slots[next as usize].previous = previous;
        }
        if previous & FIRST == 0 {
            self.slots[previous as usize].next = next;
        } else {
            rings.set_first(decode(previous), timer, next);
        }
        PreviousTimerState::Linked
    }

    /// Returns the deadline of a timer, or `None` if it is not armed.
    pub(super) fn deadline(&self, timer: u32) -> Option<SimTime> {
        let slot = &self.slots[timer as usize];
        (slot.previous != IDLE).then_some(SimTime(slot.time))
    }

    /// Marks every timer in `strands` as being dispatched, and calls `each` with the timer's number
    /// and deadline. `strands` holds the timer lists of the current bucket.
    #[inline(always)]
    pub(super) fn enter_run(&mut self, strands: Strands, mut each: impl FnMut(u32, u64)) {
        self.walk(strands, |wheel, timer| {
            let slot = &mut wheel.slots[timer as usize];
            slot.previous = IN_RUN;
            each(timer, slot.time);
        });
    }

    /// Reinserts the timers that were taken out of a bucket, placing each in the bucket for its
    /// deadline. `strands` holds the heads of their linked lists.
    pub(super) fn redistribute(&mut self, strands: Strands, rings: &mut Rings) {
        self.walk(strands, |wheel, timer| wheel.relink(timer, rings));
    }

    /// Calls `visit` for every timer in the linked lists that start at `strands`.
    ///
    /// The lists are traversed in turn, one timer at a time, to hide memory latency.
    #[inline(always)]
    fn walk(&mut self, strands: Strands, mut visit: impl FnMut(&mut Self, u32)) {
        let (mut heads, mut count) = ([NONE; STRANDS], 0);
        for first in strands {
            heads[count] = first;
            count += usize::from(first != NONE);
        }
        while count > 0 {
            for at in 0..std::mem::take(&mut count) {
                let timer = heads[at];
                let next = self.slots[timer as usize].next;
                // Avoid a branch, because the end of a list is unpredictable.
                prefetch(&self.slots[if next == NONE { timer } else { next } as usize]);
                heads[count] = next;
                count += usize::from(next != NONE);
                visit(self, timer);
            }
        }
    }

    /// Empties the heap of timers that were armed for an already open bucket, and appends their
    /// numbers to `into`. The caller must reinsert these timers with `relink`.
    pub(super) fn take_late(&mut self, into: &mut Vec<u32>) {
        into.extend(self.late.drain(..).map(|late| late.timer));
    }

    /// Returns `true` if `timer` is still waiting to fire in the bucket that is being dispatched.
    /// Returns `false` once the timer has been cancelled.
    #[inline(always)]
    pub(super) fn is_in_run(&self, timer: u32) -> bool {
        self.slots[timer as usize].previous == IN_RUN
    }

    /// Returns the ID of an armed timer's event.
    #[inline(always)]
    pub(super) fn id(&self, timer: u32) -> u64 {
        self.slots[timer as usize].id
    }

    /// Returns the event of an armed timer.
    #[inline(always)]
    pub(super) fn event(&self, timer: u32) -> Event {
        let slot = &self.slots[timer as usize];
        let (time, id) = (SimTime(slot.time), EventId(slot.id));
        Event { time, id, target: slot.target, payload: slot.payload }
    }

    /// Fires a timer from the bucket that is being dispatched, and returns its event. Returns
    /// `None` if the timer has been cancelled since the bucket was opened.
    #[inline(always)]
    pub(super) fn fire(&mut self, timer: u32) -> Option<Event> {
        let slot = &mut self.slots[timer as usize];
        if slot.previous != IN_RUN {
            return None;
        }
        slot.previous = IDLE;
        self.armed -= 1;
        let (time, id) = (SimTime(slot.time), EventId(slot.id));
        Some(Event { time, id, target: slot.target, payload: slot.payload })
    }

    /// Returns the deadline and event ID of the earliest late timer, if any. A timer is late if
    /// dispatch of its bucket had already begun when the timer was armed.
    #[inline(always)]
    pub(super) fn first_late(&self) -> Option<(u64, u64)> {
        self.late.first().map(|late| (late.time, late.id))
    }

    /// Returns the number of pending late timers. A timer is late if it was armed after dispatch of
    /// its time bucket had begun.
    pub(super) fn late(&self) -> usize {
        self.late.len()
    }

    /// Fires the earliest late timer and returns its event. A timer is late if its bucket was
    /// already open when the timer was armed.
    ///
    /// # Panics
    ///
    /// Panics if there is no late timer.
    pub(super) fn pop_late(&mut self) -> Event {
        let timer = self.late[0].timer;
        self.remove_late(0);
        self.armed -= 1;
        self.slots[timer as usize].previous = IDLE;
        self.event(timer)
    }

    fn remove_late(&mut self, at: usize) {
        let last = self.late.pop().expect("a late timer is in the heap");
        if at < self.late.len() {
            self.late[at] = last;
            self.sift_up(at);
            self.sift_down(self.slots[last.timer as usize].next as usize);
        }
    }

    fn sift_up(&mut self, mut at: usize) {
        let late = self.late[at];
        while at > 0 {
            let parent = (at - 1) / 2;
            if self.late[parent] < late {
                break;
            }
            self.put_late(at, self.late[parent]);
            at = parent;
        }
        self.put_late(at, late);
    }

    fn sift_down(&mut self, mut at: usize) {
        let late = self.late[at];
        loop {
            let mut child = 2 * at + 1;
            if child >= self.late.len() {
                break;
            }
            if child + 1 < self.late.len() && self.late[child + 1] < self.late[child] {
                child += 1;
            }
            if late < self.late[child] {
                break;
            }
            self.put_late(at, self.late[child]);
            at = child;
        }
        self.put_late(at, late);
    }

    fn put_late(&mut self, at: usize, late: LateTimer) {
        self.late[at] = late;
        self.slots[late.timer as usize].next = at as u32;
    }

    /// Returns the total number of timers, followed by the number of timers that are armed.
    pub(super) fn counts(&self) -> (usize, usize) {
        (self.slots.len(), self.armed)
    }

    /// Returns the bytes allocated.
    pub(super) fn bytes(&self) -> usize {
        self.slots.capacity() * size_of::<WheelSlot>()
            + self.late.capacity() * size_of::<LateTimer>()
    }
}

/// The state that a timer was in when it was cancelled.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(super) enum PreviousTimerState {
    /// Not armed.
    Idle,
    /// In the list of a bucket.
    Linked,
    /// The timer was in the bucket whose events are currently being dispatched. Its entry remains
    /// in that bucket, but will be skipped.
    InRun,
    /// The timer was in the heap of late timers, because it was armed after dispatch of its bucket
    /// had begun.
    Late,
}
