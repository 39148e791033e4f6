//! Channels: queues of constant delay, merged by their heads.
//!
//! What goes through a link comes out in the order it went in, so it needs no sorting: only the first
//! event of each channel takes part in the merge, a tournament of which one path is played again when a
//! head changes. The one exception are ties: events put in at the same nanosecond are ordered by id.
//! One that has to overtake a few others moves up among the last of its channel; if it would have to go
//! further it is refused.

use super::fifo::EventFifo;
use winstorm_base::{ChannelId, Event, SimDuration, prefetch};

/// How far behind the head of a channel events are announced as upcoming: long enough for memory.
const AHEAD: usize = 16;

/// The same while few are under way. What they need is in the second cache, and must stay in the small first.
const AHEAD_CACHED: usize = 2;

/// How many events one may overtake.
const OVERTAKEN_MAX: usize = 16;

/// What so few events need stays in the second cache.
const CACHED: usize = 2048;

/// Time and id: what orders events.
type OrderKey = (u64, u64);

/// The key of a channel without events. No event has it: ids end before.
const NOTHING: OrderKey = (u64::MAX, u64::MAX);

/// All channels of a store.
#[derive(Default, Debug)]
pub struct Channels {
    channels: Vec<QueueChannel>,
    /// The tournament: the least of all at 1, the lesser of `2 n` and `2 n + 1` at n, the channels
    /// themselves in the upper half.
    heads: Vec<(OrderKey, u32)>,
    events: usize,
}

/// Where [`Channels::push`] or [`Channels::overtake`] put an event.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Pushed {
    /// It is the head of its channel.
    First,
    /// It is behind others.
    Behind,
    /// Nowhere: it would have to overtake others, or too many.
    OutOfOrder,
}

#[derive(Debug)]
struct QueueChannel {
    delay: SimDuration,
    events: EventFifo,
}

impl Channels {
    /// Makes a channel.
    pub fn add(&mut self, delay: SimDuration) -> ChannelId {
        self.channels.push(QueueChannel { delay, events: EventFifo::default() });
        let leaves = self.channels.len().next_power_of_two();
        if self.heads.len() < 2 * leaves {
            let old = self.heads.len() / 2;
            let heads = std::mem::replace(&mut self.heads, vec![(NOTHING, 0); 2 * leaves]);
            for (channel, &(key, _)) in heads[old..].iter().enumerate() {
                self.set_head(channel as u32, key);
            }
        }
        ChannelId(self.channels.len() as u32 - 1)
    }

    /// The delay of a channel.
    #[inline(always)]
    pub fn delay(&self, channel: ChannelId) -> SimDuration {
        self.channels[channel.0 as usize].delay
    }

    /// Adds an event at the end of a channel, if that is its place.
    #[inline(always)]
    pub fn push(&mut self, channel: ChannelId, event: Event) -> Pushed {
        let queue = &mut self.channels[channel.0 as usize].events;
        let before = queue.len();
        if before > 0 && whole(key_of(queue.at(before - 1))) > whole(key_of(&event)) {
            return Pushed::OutOfOrder;
        }
        queue.push(event);
        self.events += 1;
        if before > CACHED {
            // A long circle has left the cache when it comes round.
            prefetch(queue.at(before + AHEAD));
        }
        if before > 0 {
            return Pushed::Behind;
        }
        self.set_head(channel.0, key_of(&event));
        Pushed::First
    }

    /// Puts an event before the last of its channel, if its place is near the end.
    pub fn overtake(&mut self, channel: ChannelId, event: Event) -> Pushed {
        let queue = &mut self.channels[channel.0 as usize].events;
        let near = (0..queue.len()).rev().take(OVERTAKEN_MAX + 1);
        let overtaken = near.take_while(|&at| key_of(queue.at(at)) > key_of(&event)).count();
        if overtaken > OVERTAKEN_MAX {
            return Pushed::OutOfOrder;
        }
        let place = queue.len() - overtaken;
        queue.insert(place, event);
        self.events += 1;
        if place > 0 {
            return Pushed::Behind;
        }
        self.set_head(channel.0, key_of(&event));
        Pushed::First
    }

    /// Time and id of the earliest head; [`u64::MAX`] both if there is none.
    #[inline(always)]
    pub fn first(&self) -> (u64, u64) {
        self.heads.get(1).map_or(NOTHING, |&(key, _)| key)
    }

    /// Takes the earliest event out; there must be one.
    #[inline(always)]
    pub fn pop(&mut self, mut touch: impl FnMut(&Event)) -> Event {
        let channel = self.heads[1].1;
        let queue = &mut self.channels[channel as usize].events;
        let event = queue.pop();
        self.events -= 1;
        // The processor's own reading ahead does not keep up with a circle that has left the cache.
        prefetch(queue.at(2 * AHEAD));
        let ahead = if self.events > CACHED { AHEAD } else { AHEAD_CACHED };
        if queue.len() > ahead {
            touch(queue.at(ahead));
        }
        let key = if queue.len() > 0 { key_of(queue.at(0)) } else { NOTHING };
        self.set_head(channel, key);
        event
    }

    /// Plays the tournament again where this channel takes part.
    #[inline(always)]
    fn set_head(&mut self, channel: u32, key: OrderKey) {
        let heads = &mut self.heads[..];
        let mut at = heads.len() / 2 + channel as usize;
        let mut best = (key, channel);
        heads[at] = best;
        while at > 1 {
            let other = heads[at ^ 1];
            let is_less = whole(other.0) < whole(best.0);
            best = std::hint::select_unpredictable(is_less, other, best);
            at /= 2;
            heads[at] = best;
        }
    }

    /// How many channels there are.
    pub fn count(&self) -> usize {
        self.channels.len()
    }

    /// How many events are in them.
    pub fn events(&self) -> usize {
        self.events
    }

    /// Bytes held for the events.
    pub fn event_bytes(&self) -> usize {
        self.channels.iter().map(|channel| channel.events.bytes()).sum()
    }

    /// Bytes held, without the events.
    pub fn bytes(&self) -> usize {
        self.channels.capacity() * size_of::<QueueChannel>()
            + self.heads.capacity() * size_of::<(OrderKey, u32)>()
    }
}

#[inline(always)]
fn key_of(event: &Event) -> OrderKey {
    (event.time.0, event.id.0)
}

/// A key as one number: compared without a branch, which would be mispredicted half of the time.
#[inline(always)]
fn whole((time, id): OrderKey) -> u128 {
    u128::from(time) << 64 | u128::from(id)
}
