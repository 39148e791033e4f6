//! Channels: constant-delay FIFO queues, merged by their heads.
//!
//! Events leave a link in the order they entered it, so they need no sorting. Only the head of each
//! channel takes part in the merge, a tournament tree in which one path is replayed when a head
//! changes. Ties are the exception: events added in the same nanosecond are ordered by ID. Such an
//! event may overtake a few others at the tail of its channel; if it would have to move further, it
//! is rejected.

use super::fifo::EventFifo;
use winstorm_base::{ChannelId, Event, SimDuration, prefetch};

/// The number of events by which prefetching runs ahead of the front of a channel. The distance is
/// large enough to hide the latency of main memory.
const AHEAD: usize = 16;

/// The prefetch distance, in events, that a channel uses when few events are pending.
///
/// Their data is then already in the L2 cache. A short distance keeps prefetched data from being
/// evicted from the small L1 cache before it is used.
const AHEAD_CACHED: usize = 2;

/// The maximum number of queued events that a new event may be inserted ahead of in its channel.
const OVERTAKEN_MAX: usize = 16;

/// The largest number of pending events whose data is assumed to fit in the L2 cache.
const CACHED: usize = 2048;

/// The sort key of an event: its time in nanoseconds, then its ID.
type OrderKey = (u64, u64);

/// The key of an empty channel. No event has this key, because IDs never reach `u64::MAX`.
const EMPTY_KEY: OrderKey = (u64::MAX, u64::MAX);

/// All channels of an event queue.
#[derive(Clone, Default, Debug)]
pub(crate) struct Channels {
    channels: Vec<QueueChannel>,
    /// A tournament tree that finds the channel with the earliest event. Each node holds the sort
    /// key of a channel's first event and the index of that channel.
    ///
    /// The second half of the vector holds one leaf per channel. Node `n` holds the smaller of
    /// nodes `2n` and `2n + 1`, so node 1 holds the overall minimum.
    heads: Vec<(OrderKey, u32)>,
    events: usize,
}

/// Where [`Channels::push`] or [`Channels::overtake`] put an event.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(super) enum PushOutcome {
    /// The event became the head of its channel.
    First,
    /// The event was queued after others.
    Behind,
    /// The event was not added, because its sorted position is too far from the end of the channel.
    OutOfOrder,
}

#[derive(Clone, Debug)]
struct QueueChannel {
    delay: SimDuration,
    events: EventFifo,
}

impl Channels {
    /// Creates an empty channel with the given delay.
    pub(super) fn add(&mut self, delay: SimDuration) -> ChannelId {
        self.channels.push(QueueChannel { delay, events: EventFifo::default() });
        let leaves = self.channels.len().next_power_of_two();
        if self.heads.len() < 2 * leaves {
            let old = self.heads.len() / 2;
            let heads = std::mem::replace(&mut self.heads, vec![(EMPTY_KEY, 0); 2 * leaves]);
            for (channel, &(key, _)) in heads[old..].iter().enumerate() {
                self.set_head(channel as u32, key);
            }
        }
        ChannelId(self.channels.len() as u32 - 1)
    }

    /// Returns the delay of `channel`.
    #[inline(always)]
    pub(super) fn delay(&self, channel: ChannelId) -> SimDuration {
        self.channels[channel.0 as usize].delay
    }

    /// Appends an event to a channel, unless it sorts before the channel's last event.
    #[inline(always)]
    pub(super) fn push(&mut self, channel: ChannelId, event: Event) -> PushOutcome {
        let queue = &mut self.channels[channel.0 as usize].events;
        let before = queue.len();
        if before > 0 && pack_key(key_of(queue.at(before - 1))) > pack_key(key_of(&event)) {
            return PushOutcome::OutOfOrder;
        }
        queue.push(event);
        self.events += 1;
        if before > CACHED {
            // A long ring buffer has left the cache by the time it wraps around.
            prefetch(queue.at(before + AHEAD));
        }
        if before > 0 {
            return PushOutcome::Behind;
        }
        self.set_head(channel.0, key_of(&event));
        PushOutcome::First
    }

    /// Inserts an event at its sorted position in a channel, ahead of any queued events that sort
    /// after it.
    ///
    /// Returns `PushOutcome::OutOfOrder` without inserting if there are more than `OVERTAKEN_MAX`
    /// such events.
    pub(super) fn overtake(&mut self, channel: ChannelId, event: Event) -> PushOutcome {
        let queue = &mut self.channels[channel.0 as usize].events;
        let near = (0..queue.len()).rev().take(OVERTAKEN_MAX + 1);
        let overtaken = near.take_while(|&at| key_of(queue.at(at)) > key_of(&event)).count();
        if overtaken > OVERTAKEN_MAX {
            return PushOutcome::OutOfOrder;
        }
        let place = queue.len() - overtaken;
        queue.insert(place, event);
        self.events += 1;
        if place > 0 {
            return PushOutcome::Behind;
        }
        self.set_head(channel.0, key_of(&event));
        PushOutcome::First
    }

    /// Returns the time and ID of the earliest event in any channel. Both are [`u64::MAX`] if all
    /// channels are empty.
    #[inline(always)]
    pub(super) fn first(&self) -> (u64, u64) {
        self.heads.get(1).map_or(EMPTY_KEY, |&(key, _)| key)
    }

    /// Removes and returns the earliest event. At least one channel must be non-empty.
    ///
    /// `touch` may be called with a later event of the same channel, so that the caller can
    /// prefetch its data.
    #[inline(always)]
    pub(super) fn pop(&mut self, mut touch: impl FnMut(&Event)) -> Event {
        let channel = self.heads[1].1;
        let queue = &mut self.channels[channel as usize].events;
        let event = queue.pop();
        self.events -= 1;
        // The hardware prefetcher does not keep up with a ring buffer that has left the cache.
        prefetch(queue.at(2 * AHEAD));
        let ahead = if self.events > CACHED { AHEAD } else { AHEAD_CACHED };
        if queue.len() > ahead {
            touch(queue.at(ahead));
        }
        let key = if queue.len() > 0 { key_of(queue.at(0)) } else { EMPTY_KEY };
        self.set_head(channel, key);
        event
    }

    /// Records `key` as the sort key of the first event in `channel`, and updates the tree that
    /// finds the channel with the earliest event.
    #[inline(always)]
    fn set_head(&mut self, channel: u32, key: OrderKey) {
        let heads = &mut self.heads[..];
        let mut at = heads.len() / 2 + channel as usize;
        let mut best = (key, channel);
        heads[at] = best;
        while at > 1 {
            let other = heads[at ^ 1];
            let is_less = pack_key(other.0) < pack_key(best.0);
            best = std::hint::select_unpredictable(is_less, other, best);
            at /= 2;
            heads[at] = best;
        }
    }

    /// Returns the total number of events in all channels.
    pub(super) fn events(&self) -> usize {
        self.events
    }

    /// Returns the bytes allocated for events.
    pub(super) fn event_bytes(&self) -> usize {
        self.channels.iter().map(|channel| channel.events.bytes()).sum()
    }
}

#[inline(always)]
fn key_of(event: &Event) -> OrderKey {
    (event.time.0, event.id.0)
}

/// Packs a key into one integer so that it can be compared without a branch, which would be
/// mispredicted half of the time.
#[inline(always)]
fn pack_key((time, id): OrderKey) -> u128 {
    u128::from(time) << 64 | u128::from(id)
}
