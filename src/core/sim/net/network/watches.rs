//! Counts selected messages, and holds one back so that a fault can begin just ahead of it.
//!
//! A watch sees the same packets as a [`MessageRule`](crate::net::MessageRule).

use super::{Network, Transmission};
use crate::net::messages::{ContentTest, MessageEnds};
use winstorm_base::{ActorId, Scheduler, SortedMap};

/// A request to count the messages that hosts send.
#[derive(Clone)]
pub struct MessageWatch {
    /// The sender and receiver that a message must have.
    pub ends: MessageEnds,
    /// The test that a message must pass; `None` matches any content.
    pub content: Option<ContentTest>,
    /// The number of matching messages so far.
    pub count: u64,
    /// The message that raises `count` to this value waits for [`Network::release_held_messages`].
    pub holds_at: Option<u64>,
}

#[derive(Clone, Default)]
pub(super) struct Watches {
    by_id: SortedMap<usize, MessageWatch>,
    /// A message that a watch holds, and the later ones, which must not overtake it. Only the
    /// first has been counted.
    held: Vec<Departure>,
}

/// A packet that its sender is about to put on a subnet.
#[derive(Copy, Clone)]
pub(super) struct Departure {
    pub medium: u32,
    pub packet: u32,
    /// The actor that receives the event of the arrival.
    pub actor: ActorId,
}

impl Watches {
    #[inline(always)]
    pub(super) fn is_empty(&self) -> bool {
        self.by_id.is_empty()
    }
}

/// Watching messages.
impl Network {
    /// Starts `watch` under an `id` of the caller's choice. Counting does not affect the run.
    pub fn watch_messages(&mut self, id: usize, watch: MessageWatch) {
        self.watches.by_id.insert(id, watch);
    }

    /// Returns the [count](MessageWatch::count) of the watch `id`.
    ///
    /// # Panics
    ///
    /// Panics if there is no such watch.
    pub fn watched_messages(&self, id: usize) -> u64 {
        self.watches.by_id[&id].count
    }

    /// Ends the watch `id`, if it exists.
    pub fn end_watch(&mut self, id: usize) {
        self.watches.by_id.remove(&id);
    }

    /// Returns `true` if a watch holds a message. It must be released before any host runs again.
    pub fn holds_messages(&self) -> bool {
        !self.watches.held.is_empty()
    }

    /// Sends the held message and those behind it, of which another watch may hold one in turn.
    pub fn release_held_messages<S: Scheduler>(&mut self, sched: &mut S) {
        for (position, departure) in std::mem::take(&mut self.watches.held).into_iter().enumerate()
        {
            if position == 0 || !self.count_or_hold(departure) {
                let Departure { medium, packet, actor } = departure;
                self.transmit_slow_path(medium, packet, actor, None, Transmission::Original, sched);
            }
        }
    }

    /// Shows a message to the watches. Returns `true` if the message is held.
    #[cold]
    pub(super) fn count_or_hold(&mut self, departure: Departure) -> bool {
        let mut is_held = self.holds_messages();
        if !is_held {
            let (sender, receiver) = self.ends_of(departure.packet);
            let header = self.packets.header(departure.packet);
            let payload = self.packets.payload(departure.packet);
            for watch in self.watches.by_id.values_mut() {
                if watch.ends.matches(sender, receiver)
                    && watch.content.as_ref().is_none_or(|test| test(&header, payload))
                {
                    watch.count += 1;
                    is_held |= watch.holds_at == Some(watch.count);
                }
            }
        }
        if is_held {
            self.watches.held.push(departure);
        }
        is_held
    }
}
