//! Following messages from end to end: who sent one, who took it, where it was lost. A capture sees frames,
//! one a hop; this sees what hosts say to each other. It changes nothing; off, it costs one branch.

use super::counters::DropCause;
use super::packet::PacketHeader;
use winstorm_base::ActorId;

/// What happened to a message. Messages are numbered in the order in which they were sent, from 1, as far as
/// somebody followed; a copy that the network makes has the number of its original.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Postmark {
    /// A host has sent it.
    Sent {
        /// Its number.
        message: u64,
        /// The host.
        by: ActorId,
        /// The host that has its destination address now; `None` for a broadcast, or if nobody has.
        to: Option<ActorId>,
        /// Its headers.
        header: PacketHeader,
        /// Its bytes above UDP or TCP.
        payload: Vec<u8>,
    },
    /// A host acts on it, after any wait for its processor. Of a broadcast: each host that it concerns.
    Taken {
        /// Its number.
        message: u64,
        /// The host.
        by: ActorId,
    },
    /// It went no further.
    Lost {
        /// Its number.
        message: u64,
        /// Why.
        cause: DropCause,
        /// The one host that misses a broadcast; `None` if the message is gone for all.
        missed_by: Option<ActorId>,
    },
}

/// The postmarks since they were last fetched.
#[derive(Default, Debug)]
pub(super) struct Postmarks {
    pub is_on: bool,
    pub list: Vec<Postmark>,
    /// By slot: the message in it; 0 for one that was sent while nobody followed.
    messages: Vec<u64>,
    sent: u64,
}

impl Postmarks {
    pub fn turn(&mut self, on: bool) {
        self.is_on = on;
        self.messages.clear();
    }

    /// Notes a message, and returns its number.
    #[cold]
    pub fn sent(
        &mut self,
        by: ActorId,
        to: Option<ActorId>,
        header: PacketHeader,
        payload: &[u8],
    ) -> u64 {
        self.sent += 1;
        self.list.push(Postmark::Sent {
            message: self.sent,
            by,
            to,
            header,
            payload: payload.to_vec(),
        });
        self.sent
    }

    pub fn put(&mut self, slot: u32, message: u64) {
        self.messages.resize(self.messages.len().max(slot as usize + 1), 0);
        self.messages[slot as usize] = message;
    }

    pub fn copied(&mut self, slot: u32, copy: u32) {
        if self.is_on {
            self.put(copy, self.messages.get(slot as usize).copied().unwrap_or(0));
        }
    }

    /// Notes something of the message in a slot, if it is followed. Several services of a host may take one.
    #[inline]
    pub fn mark(&mut self, slot: u32, mark: impl FnOnce(u64) -> Postmark) {
        if let Some(&message @ 1..) = self.messages.get(slot as usize) {
            let mark = mark(message);
            if !self.list.iter().rev().take(8).any(|known| *known == mark) {
                self.list.push(mark);
            }
        }
    }
}
