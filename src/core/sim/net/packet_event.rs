//! End-to-end tracking of messages: their sender, their receivers and where they were lost.
//!
//! A capture sees one frame per hop, whereas these events describe the exchange between hosts.
//! Tracking does not affect the run, and costs one branch when disabled.

use super::counters::DropCause;
use super::packet::PacketHeader;
use winstorm_base::ActorId;

/// An event in the life of a tracked message.
///
/// Tracked messages are numbered from 1 in sending order. A copy made by the network has the number
/// of its original.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum PacketEvent {
    /// A host sent the message.
    Sent {
        /// The number assigned to the message.
        message: u64,
        /// The sending host.
        by: ActorId,
        /// The host that currently has the destination address; `None` for a broadcast or an
        /// unassigned address.
        to: Option<ActorId>,
        /// The IPv4 and transport header fields.
        header: PacketHeader,
        /// The UDP or TCP payload.
        payload: Vec<u8>,
    },
    /// The message reached a host, where it waits for the CPU or for the end of a pause.
    Queued {
        /// The number assigned when the message was sent.
        message: u64,
        /// The receiving host.
        by: ActorId,
    },
    /// A host processed the message, after any wait for its CPU. A broadcast yields one event for
    /// each interested host.
    Taken {
        /// The number assigned when the message was sent.
        message: u64,
        /// The receiving host.
        by: ActorId,
    },
    /// The message was dropped.
    Lost {
        /// The number assigned when the message was sent.
        message: u64,
        /// The reason for the drop.
        cause: DropCause,
        /// The host that missed a broadcast which other hosts may still have received. `None` if
        /// the message was lost for all receivers.
        missed_by: Option<ActorId>,
    },
}

/// The packet events recorded since they were last fetched.
#[derive(Clone, Default, Debug)]
pub(super) struct PacketEventLog {
    pub is_on: bool,
    pub list: Vec<PacketEvent>,
    /// The message number for each packet slot; 0 if the packet was sent while tracking was off.
    messages: Vec<u64>,
    sent: u64,
}

impl PacketEventLog {
    pub(super) fn set_enabled(&mut self, on: bool) {
        self.is_on = on;
        self.messages.clear();
    }

    /// Records a sent message and returns its number.
    #[cold]
    pub(super) fn sent(
        &mut self,
        by: ActorId,
        to: Option<ActorId>,
        header: PacketHeader,
        payload: &[u8],
    ) -> u64 {
        self.sent += 1;
        let (message, payload) = (self.sent, payload.to_vec());
        self.list.push(PacketEvent::Sent { message, by, to, header, payload });
        message
    }

    pub(super) fn put(&mut self, slot: u32, message: u64) {
        self.messages.resize(self.messages.len().max(slot as usize + 1), 0);
        self.messages[slot as usize] = message;
    }

    /// Records that the packet in `slot` is no message of a host.
    pub(super) fn untrack(&mut self, slot: u32) {
        if self.is_on {
            self.put(slot, 0);
        }
    }

    pub(super) fn copied(&mut self, slot: u32, copy: u32) {
        if self.is_on {
            self.put(copy, self.messages.get(slot as usize).copied().unwrap_or(0));
        }
    }

    /// Records that the message in packet slot `slot` was dropped; see [`PacketEvent::Lost`].
    pub(super) fn lost(&mut self, slot: u32, cause: DropCause, missed_by: Option<ActorId>) {
        self.mark(slot, |message| PacketEvent::Lost { message, cause, missed_by });
    }

    /// Records the event that `mark` creates for the message in packet slot `slot`. Does nothing if
    /// the message is not being tracked.
    ///
    /// The event is omitted if an identical one was recorded recently, because several services on
    /// a host may process the same message.
    #[inline]
    pub(super) fn mark(&mut self, slot: u32, mark: impl FnOnce(u64) -> PacketEvent) {
        if let Some(&message @ 1..) = self.messages.get(slot as usize) {
            let mark = mark(message);
            if !self.list.iter().rev().take(8).any(|known| *known == mark) {
                self.list.push(mark);
            }
        }
    }
}
