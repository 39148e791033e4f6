//! The NetBIOS datagram service of one adapter (RFC 1001 section 17, RFC 1002 section 5.3):
//! mailslot messages addressed by name.
//!
//! | destination name | delivery |
//! | --- | --- |
//! | unique | to the first address that NetBT finds |
//! | a normal group | by broadcast, so members on other subnets never receive it (Q140064, Q130232) |
//! | `<1C>`, or another group whose members WINS lists | by broadcast, even from a P node, then to each member in order (Q140473, Q192064) |
//! | `*` | by broadcast, to all hosts |
//!
//! Datagrams are queued while their destination resolves, and are sent in order. A datagram that
//! would exceed a 576-byte IP packet is fragmented. Datagrams for other scopes are ignored.
//!
//! Guarantees: no input causes a panic, the send queue is bounded, and fragments expire.
//!
//! Not modelled: datagram distribution servers with their queries and errors, because WINS is not
//! one.

mod fragments;
mod io;
mod receiving;
mod sending;

pub use io::{
    DatagramDiscarded, DatagramInput, DatagramNotSent, DatagramOutput, DatagramProfile,
    DatagramRoute, FRAGMENT_TIMEOUT, MailslotMessage, NameHolders,
};

use super::wire::datagram::DatagramFlags;
use fragments::Reassembly;
use std::net::Ipv4Addr;
use winstorm_base::{Machine, Now, Outbox, SimTime};
use winstorm_wire::{NetbiosName, ScopeId};

/// The state machine for UDP port 138 of one adapter.
#[derive(Clone, Debug)]
pub struct DatagramService {
    profile: DatagramProfile,
    address: Ipv4Addr,
    scope: ScopeId,
    next_id: u16,
    /// Destination names that are being resolved, each with the data section of a datagram that
    /// waits for the result, oldest first.
    waiting: Vec<(NetbiosName, Vec<u8>)>,
    fragments: Reassembly,
}

impl Default for DatagramService {
    /// Creates a service that has no address or scope yet.
    fn default() -> DatagramService {
        DatagramService::new(DatagramProfile::default(), Ipv4Addr::UNSPECIFIED, ScopeId::none(), 1)
    }
}

impl DatagramService {
    /// Creates a service whose datagram IDs count up from `next_id`.
    pub fn new(profile: DatagramProfile, address: Ipv4Addr, scope: ScopeId, next_id: u16) -> Self {
        let (waiting, fragments) = Default::default();
        DatagramService { profile, address, scope, next_id, waiting, fragments }
    }

    /// Sets the header flags and the scope of future datagrams.
    pub(crate) fn set_sender(&mut self, flags: DatagramFlags, scope: ScopeId) {
        self.profile.flags = flags;
        self.scope = scope;
    }

    /// Sets the adapter's address. Queued datagrams are sent from the new address.
    pub fn set_address(&mut self, address: Ipv4Addr) {
        self.address = address;
    }
}

impl Machine for DatagramService {
    type Input<'a> = DatagramInput<'a>;
    type Output = DatagramOutput;

    fn handle(&mut self, input: DatagramInput<'_>, now: Now, out: &mut Outbox<DatagramOutput>) {
        match input {
            DatagramInput::Send { from, to, route, write } => {
                if let Err(why) = self.send(from, to, route, &write, out) {
                    out.push(DatagramOutput::NotSent { to, why });
                }
            }
            DatagramInput::Resolved { name, holders } => self.resolved(name, holders, out),
            DatagramInput::Packet { bytes, holds } => {
                if let Err(why) = self.receive(bytes, holds, now.time, out) {
                    out.push(DatagramOutput::Discarded(why));
                }
            }
        }
    }

    fn on_deadline(&mut self, now: Now, out: &mut Outbox<DatagramOutput>) {
        for _ in 0..self.fragments.expire(now.time) {
            out.push(DatagramOutput::Discarded(DatagramDiscarded::Incomplete));
        }
    }

    fn next_deadline(&self) -> Option<SimTime> {
        self.fragments.next_deadline()
    }
}

#[cfg(test)]
mod tests;
