//! Tests of the merged queue against the reference queue, and on workloads that defeat self-tuning
//! queues.

use super::{Merged, Queue, Reference};
use crate::kernel::{Actors, Engine};
use crate::trace::{Dispatched, Observer};
use proptest::prelude::*;
use proptest::test_runner::FileFailurePersistence;
use winstorm_base::{ActorId, ChannelId, Event, Scheduler, SimDuration, SimTime, TimerId};

/// A test world that reacts to each event with random scheduler calls. The calls schedule events,
/// arm and cancel timers, and add values to the run's digest.
struct Chaos {
    state: u64,
    actors: u32,
    timers: Vec<TimerId>,
    channels: Vec<ChannelId>,
    /// Logarithms of the delays that occur.
    scales: Vec<u32>,
    left: u32,
    clump: bool,
}

#[derive(Default)]
struct Log(Vec<Dispatched>);

impl Observer for Log {
    fn dispatched(&mut self, dispatched: &Dispatched) {
        self.0.push(*dispatched);
    }
}

impl Chaos {
    fn new(seed: u64, scales: &[u32], clump: bool, left: u32) -> Chaos {
        let (timers, channels) = (Vec::new(), Vec::new());
        Chaos { state: seed, actors: 7, timers, channels, scales: scales.to_vec(), left, clump }
    }

    fn set_up(&mut self, kernel: &mut impl Scheduler) {
        for i in 0..40 {
            self.timers.push(kernel.new_timer(ActorId(i % self.actors), 1000 + i));
        }
        for i in 0..5 {
            let scale = self.scales[i % self.scales.len()];
            self.channels.push(kernel.new_channel(SimDuration((1 << scale) * (i as u64 % 3))));
        }
    }

    fn draw(&mut self, bound: u64) -> u64 {
        self.state = self.state.wrapping_add(0x9E37_79B9_7F4A_7C15);
        let mut z = self.state;
        z = (z ^ (z >> 30)).wrapping_mul(0xBF58_476D_1CE4_E5B9);
        z = (z ^ (z >> 27)).wrapping_mul(0x94D0_49BB_1331_11EB);
        (z ^ (z >> 31)) % bound
    }

    fn pick<T: Copy>(&mut self, list: fn(&Chaos) -> &[T]) -> T {
        let at = self.draw(list(self).len() as u64);
        list(self)[at as usize]
    }

    fn when(&mut self, now: SimTime) -> SimTime {
        let scale = self.pick(|world| &world.scales);
        let delay = self.draw(1 << scale);
        let delay = if self.clump { delay >> (scale / 2) << (scale / 2) } else { delay };
        match self.draw(40) {
            0 => now,
            1 => SimTime(now.0.saturating_sub(delay)),
            2 => SimTime((now.0 | 0xFFF) + 1),
            _ => now + SimDuration(delay),
        }
    }

    fn act(&mut self, kernel: &mut impl Scheduler) {
        let actor = ActorId(self.draw(u64::from(self.actors)) as u32);
        let now = kernel.now();
        match self.draw(12) {
            0..=3 => _ = kernel.schedule(self.when(now), actor, 1),
            4..=5 => _ = kernel.schedule_on(self.pick(|world| &world.channels), actor, 2),
            6..=8 => kernel.arm(self.pick(|world| &world.timers), self.when(now)),
            9..=10 => kernel.cancel(self.pick(|world| &world.timers)),
            _ => kernel.fold(self.state),
        }
    }
}

impl<K: Scheduler> Actors<K> for Chaos {
    fn dispatch(&mut self, _event: Event, kernel: &mut K) {
        let acts = if self.left == 0 { 0 } else { self.draw(5) };
        self.left = self.left.saturating_sub(acts as u32);
        for _ in 0..acts {
            self.act(kernel);
        }
    }
}

/// Runs `world` in short time slices, and performs random actions on the kernel between the slices.
/// Returns the dispatched events and the kernel state observed between the slices.
fn chaos_on<Q: Queue>(mut world: Chaos, peek: bool) -> (Vec<Dispatched>, Vec<u64>) {
    let mut kernel = Engine::<Q>::new();
    for _ in 0..world.actors {
        kernel.add_actor();
    }
    world.set_up(&mut kernel);
    let (mut log, mut seen) = (Log::default(), Vec::new());
    for slice in 0..60 {
        kernel.set_lane(ActorId(slice % world.actors));
        for _ in 0..10 {
            world.act(&mut kernel);
        }
        if peek {
            seen.push(kernel.next_time().map_or(1, |time| time.0));
        }
        let scale = world.pick(|world| &world.scales);
        let end = kernel.now() + SimDuration(world.draw(1 << scale));
        kernel.run_observed(end, u64::MAX, &mut world, &mut log);
        seen.push(kernel.pending() as u64);
        let deadlines = world.timers.iter().map(|&t| kernel.deadline(t).map_or(0, |d| d.0));
        seen.extend(deadlines);
    }
    kernel.run_observed(SimTime::MAX, u64::MAX, &mut world, &mut log);
    seen.push(kernel.digest());
    seen.extend((0..world.actors).map(|actor| kernel.actor_digest(ActorId(actor))));
    (log.0, seen)
}

#[test]
fn a_cancelled_timer_in_the_run_does_not_hide_later_entries() {
    // A cancelled timer's key stays in the run while its ID changes. Comparing the new ID would let
    // a late event jump ahead.
    let chaos = || Chaos::new(14_785_628_368_615_278_292, &[2, 29], false, 48);
    assert_eq!(chaos_on::<Merged>(chaos(), false), chaos_on::<Reference>(chaos(), false));
}

proptest! {
    #![proptest_config(ProptestConfig {
        failure_persistence: Some(Box::new(FileFailurePersistence::Direct("queue/regressions.txt"))),
        ..ProptestConfig::with_cases(winstorm_test_size::cases(300))
    })]

    #[test]
    fn any_interleaving_gives_the_order_of_the_reference(
        seed: u64,
        scales in prop::collection::vec(0u32..50, 1..4),
        clump: bool,
        peek: bool,
        left in 0u32..6000,
    ) {
        let chaos = || Chaos::new(seed, &scales, clump, left);
        let fast = chaos_on::<Merged>(chaos(), peek);
        let slow = chaos_on::<Reference>(chaos(), peek);
        prop_assert_eq!(fast.0.len(), slow.0.len());
        for (a, b) in fast.0.iter().zip(&slow.0) {
            prop_assert_eq!(a, b);
        }
        prop_assert_eq!(fast.1, slow.1);
    }
}

/// A load test's world, in which a closure reschedules each event after a delay.
struct LoadModel<F>(F);

impl<K: Scheduler, F: FnMut(&Event, &mut K)> Actors<K> for LoadModel<F> {
    fn dispatch(&mut self, event: Event, kernel: &mut K) {
        (self.0)(&event, kernel);
    }
}

fn mix(n: u64) -> u64 {
    let n = (n ^ (n >> 31)).wrapping_mul(0x9E37_79B9_7F4A_7C15);
    (n ^ (n >> 29)).wrapping_mul(0xBF58_476D_1CE4_E5B9) >> 16
}

/// Runs `events` events on a queue of type `Q` that starts with `far` timers, which are at least an
/// hour away, and with `near` events, which are due at once. `react` handles each event.
fn run_load_model<Q: Queue, F: FnMut(&Event, &mut Engine<Q>)>(
    far: u32,
    near: u32,
    events: u64,
    react: F,
) -> Engine<Q> {
    let mut kernel = Engine::<Q>::new();
    let actor = kernel.add_actor();
    for i in 0..far {
        let timer = kernel.new_timer(actor, 1_000_000 + i);
        kernel.arm(timer, SimTime(3_600_000_000_000 + mix(u64::from(i)) % 3_600_000_000_000));
    }
    for i in 0..near {
        kernel.schedule(SimTime(u64::from(i)), actor, i);
    }
    kernel.run_some(SimTime::MAX, events, &mut LoadModel(react));
    kernel
}

#[test]
fn one_near_driver_and_many_far_timers_do_not_widen_for_ever() {
    // The driver fires every microsecond; all other timers are an hour away and are only rearmed.
    const FAR: u32 = 50_000;
    fn react<Q: Queue>() -> impl FnMut(&Event, &mut Engine<Q>) {
        let mut n = 0u64;
        move |event: &Event, kernel: &mut Engine<Q>| {
            n += 1;
            kernel.schedule(event.time + SimDuration(1000), event.target, 0);
            let timer = TimerId((mix(n) % u64::from(FAR)) as u32);
            kernel.cancel(timer);
            kernel.arm(timer, event.time + SimDuration(3_600_000_000_000 + mix(n) % (1 << 40)));
        }
    }
    let fast = run_load_model::<Merged, _>(FAR, 1, 300_000, react());
    let slow = run_load_model::<Reference, _>(FAR, 1, 300_000, react());
    assert_eq!(fast.digest(), slow.digest());
    let tuning = fast.queue().tuning();
    assert!(tuning.width_ns <= 1 << 20, "buckets as wide as {} ns", tuning.width_ns);
    assert!(tuning.rebuilds <= 8, "rebuilt {} times", tuning.rebuilds);
    assert!(tuning.late_most <= 4, "{} events were late together", tuning.late_most);
}

#[test]
fn a_crowd_at_one_instant_and_late_arrivals_stay_cheap() {
    // 100,000 hosts act at once. Each responds within a microsecond and repeats a second later.
    fn react<Q: Queue>(event: &Event, kernel: &mut Engine<Q>) {
        let payload = u64::from(event.payload);
        let delay = if payload.is_multiple_of(2) { 1_000_000_000 } else { payload % 1000 };
        kernel.schedule(event.time + SimDuration(delay), event.target, event.payload ^ 1);
    }
    let fast = run_load_model::<Merged, _>(0, 100_000, 600_000, react);
    let slow = run_load_model::<Reference, _>(0, 100_000, 600_000, react);
    assert_eq!(fast.digest(), slow.digest());
    let tuning = fast.queue().tuning();
    // Rebuilding must remain a constant share of the work.
    assert!(tuning.moved <= 6 * 600_000, "{} events were moved by rebuilding", tuning.moved);
}

#[test]
fn short_delays_among_many_far_timers_do_not_make_the_width_swing() {
    // The many pending timers call for wide buckets, in which all 300 near events would be late.
    fn react<Q: Queue>(event: &Event, kernel: &mut Engine<Q>) {
        let delay = 1 + mix(event.id.0) % 1_000_000;
        kernel.schedule(event.time + SimDuration(delay), event.target, 0);
    }
    let fast = run_load_model::<Merged, _>(150_000, 300, 1_500_000, react);
    let tuning = fast.queue().tuning();
    assert!(tuning.rebuilds <= 4, "rebuilt {} times", tuning.rebuilds);
}

#[test]
fn a_long_channel_keeps_the_order_of_ties() {
    // Lanes send in arbitrary order at the same instants. Some events overtake a few in the
    // channel, and some would overtake too many.
    fn digest<Q: Queue>() -> u64 {
        let mut kernel = Engine::<Q>::new();
        let channel = kernel.new_channel(SimDuration(1000));
        for i in 0..5000 {
            let actor = kernel.add_actor();
            kernel.set_lane(actor);
            kernel.schedule(SimTime(mix(i) % 200), actor, 0);
        }
        let mut react = LoadModel(|event: &Event, kernel: &mut Engine<Q>| {
            kernel.schedule_on(channel, ActorId((mix(event.id.0) % 5000) as u32), 0);
        });
        kernel.run_some(SimTime::MAX, 50_000, &mut react);
        kernel.digest()
    }
    assert_eq!(digest::<Merged>(), digest::<Reference>());
}

#[test]
fn memory_stays_within_its_bounds() {
    let mut kernel = Engine::<Merged>::new();
    const COUNT: u32 = 200_000;
    for i in 0..COUNT {
        let actor = kernel.add_actor();
        let timer = kernel.new_timer(actor, i);
        kernel.arm(timer, SimTime(mix(u64::from(i)) % 4_000_000_000));
        kernel.schedule(SimTime(mix(u64::from(!i)) % 1_000_000_000), actor, 1);
    }
    let mut n = 0u64;
    let mut react = LoadModel(|event: &Event, kernel: &mut Engine<Merged>| {
        n += 1;
        let at = event.time + SimDuration(100_000_000 + mix(n) % 2_000_000_000);
        if event.payload == 1 {
            kernel.schedule(at, ActorId((mix(!n) % u64::from(COUNT)) as u32), 1);
        } else {
            kernel.arm(TimerId(event.payload), at);
        }
        let other = TimerId((mix(n ^ 77) % u64::from(COUNT)) as u32);
        kernel.cancel(other);
        kernel.arm(other, at);
    });
    // Timer 1 also has payload 1; the only effect is that this timer stays idle.
    kernel.run_some(SimTime::MAX, 2_000_000, &mut react);
    let memory = kernel.memory();
    let events = memory.queue.event_bytes / memory.queue.events;
    let timers = memory.queue.timer_bytes / memory.queue.timers_armed;
    assert!(events <= 40, "{events} bytes a pending event");
    assert!(timers <= 40, "{timers} bytes a pending timer");
    assert!(memory.actor_bytes / memory.actors <= 64, "{} bytes of actors", memory.actor_bytes);
    assert!(memory.queue.fixed_bytes <= 256 << 10, "{} bytes at rest", memory.queue.fixed_bytes);
    let before = memory;
    kernel.run_some(SimTime::MAX, 500_000, &mut react);
    let grown = kernel.memory().queue.event_bytes as f64 / before.queue.event_bytes as f64;
    assert!(grown < 1.2, "the room for a steady number of events grew {grown} times");
}

#[test]
fn a_cancelled_timer_leaves_nothing_behind() {
    let mut kernel = Engine::<Merged>::new();
    let actor = kernel.add_actor();
    let timers: Vec<TimerId> = (0..1000).map(|i| kernel.new_timer(actor, i)).collect();
    let empty = kernel.memory();
    for round in 0..1000u64 {
        for &timer in &timers {
            kernel.arm(timer, SimTime(mix(round * 1000 + u64::from(timer.0)) % (1 << 45)));
        }
    }
    assert_eq!(kernel.pending(), 1000);
    timers.iter().for_each(|&timer| kernel.cancel(timer));
    assert_eq!((kernel.pending(), kernel.next_time()), (0, None));
    assert_eq!(kernel.memory().queue.timer_bytes, empty.queue.timer_bytes);
}

#[test]
fn idle_time_costs_nothing() {
    // A century between events, even at the ends of the time range, takes a bounded number of
    // bucket moves.
    let mut kernel = Engine::<Merged>::new();
    let actor = kernel.add_actor();
    for at in [0, 1, 1 << 20, 1 << 45, 3_000_000_000_000_000_000, u64::MAX - 1, u64::MAX] {
        kernel.schedule(SimTime(at), actor, 0);
    }
    let mut times = Vec::new();
    let mut react = LoadModel(|event: &Event, _: &mut Engine<Merged>| times.push(event.time.0));
    kernel.run_until(SimTime::MAX, &mut react);
    assert!(times.is_sorted() && times.len() == 7);
}

#[test]
fn a_cause_can_be_named_and_a_difference_found() {
    let record = |change: u64| {
        let mut kernel = Engine::<Merged>::new();
        let actors = [kernel.add_actor(), kernel.add_actor()];
        kernel.set_lane(actors[0]);
        kernel.schedule(SimTime(5), actors[1], 0);
        let mut recording = crate::trace::RunTrace::default();
        let mut react = LoadModel(|event: &Event, kernel: &mut Engine<Merged>| {
            let delay = if event.time.0 == 305 { change } else { 100 };
            kernel.schedule(event.time + SimDuration(delay), actors[0], event.payload + 1);
        });
        kernel.run_observed(SimTime(2000), u64::MAX, &mut react, &mut recording);
        recording
    };
    assert_eq!(record(100).difference(&record(100)), None);
    let difference = record(100).difference(&record(101)).expect("they differ");
    let first = difference.first.expect("an event");
    assert_eq!((difference.ordinal, first.dispatched.event.time), (4, SimTime(405)));
    assert_eq!(first.cause.expect("a cause").event.time, SimTime(305));
    assert_eq!(difference.second.expect("an event").dispatched.event.time, SimTime(406));
}

#[test]
#[should_panic(expected = "no sequence left")]
fn a_full_lane_stops_the_program() {
    let mut kernel = Engine::<Merged>::new();
    let actor = kernel.add_actor();
    kernel.exhaust_lane(actor);
    kernel.schedule(SimTime(1), actor, 0);
    kernel.schedule(SimTime(1), actor, 0);
}
