//! The event loop: indexed actors, a total order of events and a running digest.
//!
//! Events are dispatched in order of `(time, lane, sequence)`. The lane is the actor that caused
//! the event, and the sequence is that lane's own counter. Both are part of the [`EventId`], so the
//! order depends on no global counter. Every dispatched event is folded into the digests of the run
//! and of the target actor, as is any value passed to [`Scheduler::fold`].
//! [`Engine::shuffle_simultaneous_events`] replaces the order of the lanes with a seeded one.
//!
//! An event scheduled in the past is dispatched at the current time. An actor is only an index; its
//! state is stored in the world. A lane has 2^40 sequence numbers (35 years at a thousand events
//! per second from one actor). Exhausting them panics, because a wrapped sequence would silently
//! reorder a run. Idle simulated time costs nothing. Observing a run with [`Engine::run_observed`]
//! does not affect it.

use super::queue::{Merged, Queue, QueueMemory};
use super::shuffle::Shuffle;
use super::spare_actors::{Digests, SpareActors};
use super::trace::{Dispatched, Observer};
use std::ops::Range;
use winstorm_base::{
    ActorId, ChannelId, Digest, Event, EventId, Scheduler, SimDuration, SimTime, TimerId, prefetch,
    reserve_in_large_pages, sort_by_key,
};

/// The event loop of a run.
pub type Kernel = Engine<Merged>;

/// The state that the event loop drives: all actors and anything they share.
pub trait Actors<K = Kernel> {
    /// Handles an event. `kernel.now()` is the event's time.
    fn dispatch(&mut self, event: Event, kernel: &mut K);

    /// Hints that an event will probably be dispatched soon.
    ///
    /// Implementations can prefetch the target's state with [`winstorm_base::prefetch`] so that
    /// cache misses overlap. This method must have no observable effect, and is not called for
    /// every event.
    fn prefetch(&self, _upcoming: &Event) {}
}

/// An event loop that keeps its pending events in a queue of type `Q`.
///
/// `DIGEST` controls whether dispatched events are hashed into the run's digest. Only the benchmark
/// that measures the cost of this hashing sets it to `false`.
#[derive(Clone, Debug, Default)]
pub struct Engine<Q, const DIGEST: bool = true> {
    queue: Q,
    now: SimTime,
    /// The actor that causes the events which are scheduled now.
    lane: u32,
    /// The value of `lane` while no event is being dispatched.
    outside: u32,
    events: u64,
    digest: Digest,
    lanes: Vec<Lane>,
    shuffle: Option<Shuffle>,
    /// `None` if all actors are in use.
    spare: Option<Box<SpareActors>>,
}

/// The memory usage of an [`Engine`].
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
pub struct EngineMemory {
    /// The number of actors.
    pub actors: usize,
    /// Bytes allocated for actors, including spare capacity.
    pub actor_bytes: usize,
    /// The memory usage of the event queue.
    pub queue: QueueMemory,
}

/// Per-actor state: the next event ID and the actor's digest.
#[derive(Copy, Clone, Debug)]
struct Lane {
    next: EventId,
    digest: Digest,
}

impl<Q: Queue, const DIGEST: bool> Engine<Q, DIGEST> {
    /// Creates an event loop at time zero with no actors.
    pub fn new() -> Self {
        Self::default()
    }

    /// Creates an event loop at time zero with no actors, which uses the empty `queue`.
    pub fn with_queue(queue: Q) -> Self {
        let (now, lane, outside, events, digest, lanes) = Default::default();
        Engine { queue, now, lane, outside, events, digest, lanes, shuffle: None, spare: None }
    }

    /// Dispatches simultaneous events in an order that depends on `seed` and on their time. Events
    /// that one actor causes keep their order, and no event precedes its cause.
    ///
    /// # Panics
    ///
    /// Panics if an event is pending.
    pub fn shuffle_simultaneous_events(&mut self, seed: u64) {
        assert_eq!(self.pending(), 0, "the order must be chosen before events are scheduled");
        self.shuffle = Some(Shuffle(seed));
    }

    /// Shuffles the actors that the current event reaches, if simultaneous events are shuffled.
    #[inline]
    pub(crate) fn order_recipients(&self, actors: &mut [u32]) {
        if let Some(shuffle) = self.shuffle {
            sort_by_key(actors, |&actor| shuffle.rank(actor, self.now));
        }
    }

    /// Returns the ID under which the event `id`, which is due at `time`, is queued.
    #[inline(always)]
    fn queued_id(&self, id: EventId, time: SimTime) -> EventId {
        self.shuffle.map_or(id, |shuffle| shuffle.encode(id, time))
    }

    /// Adds an actor and returns its ID. Actors are numbered from zero.
    ///
    /// # Panics
    ///
    /// Panics if there are already [`EventId::LANE_MAX`] actors, the most that an event ID can
    /// represent.
    pub fn add_actor(&mut self) -> ActorId {
        let index = self.lanes.len() as u32;
        assert!(index < EventId::LANE_MAX, "at most {} actors", EventId::LANE_MAX);
        if self.lanes.len() == self.lanes.capacity() {
            reserve_in_large_pages(&mut self.lanes, 64 + index as usize / 2);
        }
        self.lanes.push(Lane { next: EventId::new(ActorId(index), 0), digest: Digest::default() });
        ActorId(index)
    }

    /// Adds `count` actors for [`Engine::take_spare_actor`]. The digests are always those of a run
    /// that lacks the spare actors which have not been taken.
    ///
    /// # Panics
    ///
    /// Panics if there are spare actors already, or if the run has begun.
    pub fn add_spare_actors(&mut self, count: u32) {
        assert!(
            self.spare.is_none() && self.events == 0,
            "spare actors are added once, at the start"
        );
        let first = self.lanes.len() as u32;
        for _ in 0..count {
            self.add_actor();
        }
        if count > 0 {
            let of_actors = self.lanes.iter().map(|lane| lane.digest).collect();
            let digests = Digests { of_run: self.digest, of_actors };
            self.spare = Some(Box::new(SpareActors::new(first..first + count, digests)));
        }
    }

    /// Returns the numbers of the spare actors that have not been taken.
    pub fn spare_actors(&self) -> Range<u32> {
        self.spare.as_ref().map_or(0..0, |spare| spare.unused.clone())
    }

    /// Takes the first spare actor into use, or returns `None` if none is left.
    pub fn take_spare_actor(&mut self) -> Option<ActorId> {
        let actor = self.spare.as_mut()?.take();
        self.spare.take_if(|spare| spare.unused.is_empty());
        Some(actor)
    }

    /// Sets `count` consecutive IDs aside for [`Engine::schedule_reserved`], starting with `first`.
    /// This replaces an earlier reservation. No event may have had `first` or a later ID of its lane.
    pub fn reserve_ids(&mut self, first: EventId, count: u64) {
        let lane = first.lane();
        self.lanes[lane.0 as usize].next = EventId::new(lane, first.sequence() + count);
    }

    /// Schedules an event whose ID has been reserved. The run is the same as if the event had been
    /// scheduled at the time of the reservation.
    ///
    /// # Panics
    ///
    /// Panics if the time of the event has passed.
    pub fn schedule_reserved(&mut self, event: Event) {
        assert!(event.time >= self.now, "a reserved event is scheduled too late");
        self.queue.push(Event { id: self.queued_id(event.id, event.time), ..event });
    }

    /// Dispatches an event whose ID has been reserved, ahead of the other events of this instant.
    ///
    /// # Panics
    ///
    /// Panics unless the event is due now.
    pub fn dispatch_reserved<W: Actors<Self>>(&mut self, event: Event, world: &mut W) {
        assert_eq!(event.time, self.now, "only an event of this instant can jump the queue");
        self.dispatch(event, world, &mut ());
        self.lane = self.outside;
    }

    /// Returns the number of actors.
    pub fn actors(&self) -> usize {
        self.lanes.len()
    }

    /// Sets the actor that counts as the cause of events that are scheduled while no event is being
    /// dispatched. The default is actor 0.
    ///
    /// # Panics
    ///
    /// Panics if `actor` does not exist.
    pub fn set_lane(&mut self, actor: ActorId) {
        assert!((actor.0 as usize) < self.lanes.len(), "no such actor: {}", actor.0);
        self.outside = actor.0;
        self.lane = actor.0;
    }

    /// Dispatches every event up to and including `end`, and returns their number. The clock then
    /// advances to `end`, unless `end` is [`SimTime::MAX`].
    pub fn run_until<W: Actors<Self>>(&mut self, end: SimTime, world: &mut W) -> u64 {
        self.run_some(end, u64::MAX, world)
    }

    /// Dispatches at most `count` events up to and including `end`, and returns their number. If
    /// `count` is reached, the clock stays at the time of the last event.
    pub fn run_some<W: Actors<Self>>(&mut self, end: SimTime, count: u64, world: &mut W) -> u64 {
        self.run_observed(end, count, world, &mut ())
    }

    /// Runs like [`Engine::run_some`], and passes every dispatched event to `observer`.
    pub fn run_observed<W: Actors<Self>, O: Observer>(
        &mut self,
        end: SimTime,
        count: u64,
        world: &mut W,
        observer: &mut O,
    ) -> u64 {
        let mut left = count;
        while left > 0 {
            let (lanes, shown) = (&self.lanes, &*world);
            let popped = self.queue.pop(
                end,
                #[inline(always)]
                |upcoming| {
                    if let Some(lane) = lanes.get(upcoming.target.0 as usize) {
                        prefetch(lane);
                    }
                    shown.prefetch(upcoming);
                },
            );
            let Some(mut event) = popped else { break };
            if let Some(shuffle) = self.shuffle {
                event.id = shuffle.decode(event.id, event.time);
            }
            self.dispatch(event, world, observer);
            left -= 1;
        }
        if left > 0 && end != SimTime::MAX {
            self.now = self.now.max(end);
        }
        self.lane = self.outside;
        count - left
    }

    #[inline(always)]
    fn dispatch<W: Actors<Self>, O: Observer>(
        &mut self,
        event: Event,
        world: &mut W,
        observer: &mut O,
    ) {
        self.now = event.time;
        self.lane = event.target.0;
        self.events += 1;
        let lane = &mut self.lanes[event.target.0 as usize];
        let first = lane.next;
        if DIGEST {
            let word = event_word(&event);
            lane.digest.fold(word);
            self.digest.fold(word);
            if let Some(spare) = &mut self.spare {
                spare.fold_event(&event, word);
            }
        }
        world.dispatch(event, self);
        if O::ACTIVE {
            let next = self.lanes[event.target.0 as usize].next;
            let ordinal = self.events - 1;
            observer.dispatched(&Dispatched {
                ordinal,
                event,
                first_sequence: first.sequence(),
                next_sequence: next.sequence(),
                digest: self.digest(),
            });
        }
    }

    /// Returns the event queue, for tests of its internals.
    #[cfg(test)]
    pub fn queue(&self) -> &Q {
        &self.queue
    }

    /// Advances the sequence counter of `actor` so that the actor can cause only one more event.
    /// Tests use this to check what happens when the counter runs out.
    #[cfg(test)]
    pub fn exhaust_lane(&mut self, actor: ActorId) {
        self.lanes[actor.0 as usize].next = EventId::new(actor, (1 << 40) - 2);
    }

    #[inline(always)]
    fn next_id(&mut self) -> EventId {
        let lane = &mut self.lanes[self.lane as usize];
        let id = lane.next;
        lane.next = EventId(id.0 + 1);
        if lane.next.0 >> 40 != id.0 >> 40 {
            lane_is_full(self.lane);
        }
        id
    }

    /// Returns the sequence number of the next event that `actor` causes.
    ///
    /// # Panics
    ///
    /// Panics if `actor` does not exist.
    pub fn next_sequence(&self, actor: ActorId) -> u64 {
        self.lanes[actor.0 as usize].next.sequence()
    }

    /// Returns the number of events dispatched so far.
    pub fn events_dispatched(&self) -> u64 {
        self.events
    }

    /// Returns the run's digest: a hash of all events dispatched so far and all values passed to
    /// `Scheduler::fold`.
    pub fn digest(&self) -> u64 {
        self.spare.as_ref().map_or(self.digest, |spare| spare.digest()).value()
    }

    /// Returns the digest of one actor: a hash of the events dispatched to `actor` and the values
    /// that it passed to `Scheduler::fold`.
    ///
    /// # Panics
    ///
    /// Panics if `actor` does not exist.
    pub fn actor_digest(&self, actor: ActorId) -> u64 {
        let own = self.lanes[actor.0 as usize].digest;
        self.spare.as_ref().map_or(own, |spare| spare.actor_digest(actor)).value()
    }

    /// Returns the time of the next event, if any is pending.
    #[cfg(test)]
    pub(crate) fn next_time(&mut self) -> Option<SimTime> {
        self.queue.next_time()
    }

    /// Returns the deadline of `timer`, or `None` if it is not armed.
    #[cfg(test)]
    pub(crate) fn deadline(&self, timer: TimerId) -> Option<SimTime> {
        self.queue.deadline(timer)
    }

    /// Returns the number of pending events and armed timers.
    pub fn pending(&self) -> usize {
        let memory = self.queue.memory();
        memory.events + memory.timers_armed
    }

    /// Returns the current memory usage of the actors and the event queue.
    pub fn memory(&self) -> EngineMemory {
        EngineMemory {
            actors: self.lanes.len(),
            actor_bytes: self.lanes.capacity() * size_of::<Lane>(),
            queue: self.queue.memory(),
        }
    }
}

impl<Q: Queue, const DIGEST: bool> Scheduler for Engine<Q, DIGEST> {
    #[inline(always)]
    fn now(&self) -> SimTime {
        self.now
    }

    #[inline(always)]
    fn schedule(&mut self, at: SimTime, target: ActorId, payload: u32) -> EventId {
        assert!((target.0 as usize) < self.lanes.len(), "no such actor: {}", target.0);
        let id = self.next_id();
        let time = at.max(self.now);
        self.queue.push(Event { time, id: self.queued_id(id, time), target, payload });
        id
    }

    #[inline(always)]
    fn schedule_on(&mut self, channel: ChannelId, target: ActorId, payload: u32) -> EventId {
        assert!((target.0 as usize) < self.lanes.len(), "no such actor: {}", target.0);
        let id = self.next_id();
        let time = self.now + self.queue.delay(channel);
        self.queue.push_on(channel, Event { time, id: self.queued_id(id, time), target, payload });
        id
    }

    fn new_channel(&mut self, delay: SimDuration) -> ChannelId {
        self.queue.new_channel(delay)
    }

    fn new_timer(&mut self, target: ActorId, payload: u32) -> TimerId {
        assert!((target.0 as usize) < self.lanes.len(), "no such actor: {}", target.0);
        self.queue.new_timer(target, payload)
    }

    #[inline(always)]
    fn arm(&mut self, timer: TimerId, at: SimTime) {
        let id = self.next_id();
        let time = at.max(self.now);
        self.queue.arm(timer, time, self.queued_id(id, time));
    }

    #[inline(always)]
    fn cancel(&mut self, timer: TimerId) {
        self.queue.cancel(timer);
    }

    #[inline(always)]
    fn fold(&mut self, word: u64) {
        if DIGEST {
            self.digest.fold(word);
            self.lanes[self.lane as usize].digest.fold(word);
            if let Some(spare) = &mut self.spare {
                spare.fold(ActorId(self.lane), word);
            }
        }
    }
}

/// Hashes an event into a single word, so that updating a digest takes one fold per event instead
/// of three.
///
/// This is faster because the hash does not depend on the previous digest value, so the processor
/// need not wait for that value.
#[inline(always)]
pub(crate) fn event_word(event: &Event) -> u64 {
    let product = u128::from(event.time.0 ^ 0xA076_1D64_78BD_642F)
        * u128::from(event.id.0 ^ 0xE703_7ED1_A0B4_28DB);
    let what = u64::from(event.target.0) << 32 | u64::from(event.payload);
    (product as u64) ^ ((product >> 64) as u64) ^ what.wrapping_mul(0x9E37_79B9_7F4A_7C15)
}

#[cold]
#[inline(never)]
fn lane_is_full(lane: u32) -> ! {
    panic!("actor {lane} caused 2^40 events: its lane has no sequence left, split the actor")
}
