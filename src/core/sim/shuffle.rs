//! A seeded order for simultaneous events.
//!
//! The queue orders simultaneous events by their IDs, whose upper bits are the lane. While an event
//! is in the queue, its lane is replaced by a rank: a permutation of the lanes that differs for each
//! instant. The events of one lane therefore keep their order. An event cannot precede its cause
//! either, because it enters the queue only when its cause has been dispatched.

use winstorm_base::{ActorId, EventId, SimTime};

const LANE_MASK: u32 = EventId::LANE_MAX - 1;

/// The seed of the permutations.
#[derive(Copy, Clone, Debug)]
pub(crate) struct Shuffle(pub(super) u64);

impl Shuffle {
    /// Returns the position of `lane` among the lanes at `time`.
    pub(super) fn rank(self, lane: u32, time: SimTime) -> u32 {
        let (flip, factor) = self.keys(time);
        (lane ^ flip).wrapping_mul(factor) & LANE_MASK
    }

    /// Returns the ID under which the event `id`, which is due at `time`, is queued.
    #[cold]
    pub(super) fn encode(self, id: EventId, time: SimTime) -> EventId {
        EventId::new(ActorId(self.rank(id.lane().0, time)), id.sequence())
    }

    /// Reverses [`Shuffle::encode`].
    #[cold]
    pub(super) fn decode(self, id: EventId, time: SimTime) -> EventId {
        let (flip, factor) = self.keys(time);
        // An odd number is its own inverse modulo 2^3, and each of Newton's steps doubles the 3.
        let step = |x: u32, _| x.wrapping_mul(2u32.wrapping_sub(factor.wrapping_mul(x)));
        let lane = id.lane().0.wrapping_mul((0..3).fold(factor, step)) ^ flip;
        EventId::new(ActorId(lane & LANE_MASK), id.sequence())
    }

    /// Returns the bits to flip and the odd factor that make up the permutation at `time`.
    fn keys(self, time: SimTime) -> (u32, u32) {
        let mix = |word: u64| (word ^ word >> 32).wrapping_mul(0x9E37_79B9_7F4A_7C15);
        let word = mix(mix(mix(self.0 ^ time.0)));
        ((word >> 16) as u32, (word >> 40) as u32 | 1)
    }
}

#[cfg(test)]
mod tests {
    use crate::kernel::{Actors, Kernel};
    use winstorm_base::{ActorId, Event, EventId, Scheduler, SimDuration, SimTime, SortedSet};

    struct Log(Vec<EventId>);

    impl Actors for Log {
        fn dispatch(&mut self, event: Event, _: &mut Kernel) {
            self.0.push(event.id);
        }
    }

    /// Returns the order of nine simultaneous events: one of each source from each of three actors.
    fn order(seed: u64) -> Vec<EventId> {
        let (mut kernel, mut log) = (Kernel::new(), Log(Vec::new()));
        kernel.shuffle_simultaneous_events(seed);
        let channel = kernel.new_channel(SimDuration(5));
        for _ in 0..3 {
            let actor = kernel.add_actor();
            kernel.set_lane(actor);
            let timer = kernel.new_timer(actor, 0);
            kernel.schedule_on(channel, actor, 0);
            kernel.arm(timer, SimTime(5));
            kernel.schedule(SimTime(5), actor, 0);
        }
        kernel.run_until(SimTime(5), &mut log);
        log.0
    }

    #[test]
    fn lanes_come_in_every_order_and_each_keeps_its_own() {
        let orders = SortedSet::from_iter((0..100).map(order));
        assert_eq!(orders.len(), 6);
        for order in orders.iter() {
            for lane in (0..3).map(ActorId) {
                let own = order.iter().filter(|id| id.lane() == lane).map(|id| id.sequence());
                assert_eq!(Vec::from_iter(own), [0, 1, 2]);
            }
        }
    }
}
