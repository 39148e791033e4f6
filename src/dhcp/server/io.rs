//! What goes into the DHCP server and what comes out of it.

use super::config::ScopeSubnet;
use crate::message::DamagedMessage;
use crate::{Destination, HardwareAddress};
use std::net::Ipv4Addr;
use winstorm_base::ByteRange;

/// What can happen to the server.
#[derive(Clone, Debug)]
pub enum ServerInput<'a> {
    /// Something arrived on UDP port 67.
    Datagram {
        /// The server's own address on the subnet where it came in.
        interface: Ipv4Addr,
        /// Whether it came by broadcast.
        broadcast: bool,
        /// The payload.
        bytes: &'a [u8],
    },
    /// Somebody answered a ping of [`ServerOutput::Probe`]. Silence is told by the deadline.
    ProbeAnswered {
        /// The address.
        address: Ipv4Addr,
    },
    /// This write and all before it are on the disk.
    Durable {
        /// As it was given.
        ticket: u64,
    },
    /// A write failed. Every write after it must fail too until the next [`ServerOutput::Replace`]: nothing
    /// may stand behind a damaged record.
    WriteFailed {
        /// As it was given.
        ticket: u64,
    },
    /// An administrator deletes a lease, or says that a bad address is good again.
    DeleteLease {
        /// The address.
        address: Ipv4Addr,
    },
}

/// What the server asks of the world, or tells it.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum ServerOutput {
    /// Send a datagram from UDP port 67.
    Send {
        /// The server's own address on the subnet it leaves by.
        interface: Ipv4Addr,
        /// Where to.
        to: Destination,
        /// The payload.
        bytes: ByteRange,
    },
    /// Ping an address that is about to be offered.
    Probe {
        /// The address.
        address: Ipv4Addr,
        /// How often, before it counts as silent.
        attempts: u8,
    },
    /// Append to the lease file, and say when it is on the disk.
    Write {
        /// What.
        bytes: ByteRange,
        /// Comes back in [`ServerInput::Durable`].
        ticket: u64,
    },
    /// Replace the lease file as a whole: after a power cut it is the old one or the new one.
    Replace {
        /// The new file.
        bytes: ByteRange,
        /// Comes back in [`ServerInput::Durable`].
        ticket: u64,
    },
    /// Tell whoever watches.
    Observe(ServerEvent),
}

/// Why a client is refused (NAK).
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Refusal {
    /// The address is none of the client's subnet: the machine has moved.
    WrongSubnet,
    /// Somebody else has it, or it is reserved, or the client has a reservation for another one.
    Taken,
    /// The address is not given out here.
    NotGivenOut,
}

/// Something that happened.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum ServerEvent {
    /// A client was offered an address.
    Offered {
        /// Which.
        address: Ipv4Addr,
        /// To whom.
        client: HardwareAddress,
    },
    /// A client has a lease, from the moment on in which it is on the disk.
    Leased {
        /// Of which address.
        address: Ipv4Addr,
        /// Who.
        client: HardwareAddress,
        /// Whether it had it before.
        renewed: bool,
    },
    /// A client was refused; 1011 in the event log (Q163055).
    Refused {
        /// The address it asked for.
        address: Ipv4Addr,
        /// Who.
        client: HardwareAddress,
        /// Why.
        why: Refusal,
    },
    /// A client that asked for an address the server knows nothing of got no answer.
    NotKnown {
        /// The address.
        address: Ipv4Addr,
        /// Who.
        client: HardwareAddress,
    },
    /// A client took another server's offer.
    ChoseOther {
        /// Who.
        client: HardwareAddress,
        /// The other server.
        server: Ipv4Addr,
    },
    /// A client gave its address back.
    Released {
        /// The address.
        address: Ipv4Addr,
    },
    /// Somebody uses an address without a lease: a ping was answered, or a client said so.
    InUse {
        /// The address.
        address: Ipv4Addr,
        /// Whether a client said so (DHCPDECLINE).
        declined: bool,
    },
    /// A lease is over, and anybody may have its address.
    Freed {
        /// The address.
        address: Ipv4Addr,
    },
    /// A client got no offer because no address is left.
    Exhausted {
        /// The scope.
        scope: ScopeSubnet,
    },
    /// A scope is four fifths full; 1020 in the event log (Q165006).
    NearlyFull {
        /// The scope.
        scope: ScopeSubnet,
        /// Addresses in use.
        used: u32,
        /// Addresses in all.
        size: u32,
    },
    /// A message of a subnet for which there is no scope.
    NoScope {
        /// Our address there, or the relay's.
        at: Ipv4Addr,
    },
    /// Bytes that are no DHCP message.
    Damaged(DamagedMessage),
    /// The end of the lease file was torn off, as a power cut does.
    TornFile {
        /// Bytes that are no whole record.
        bytes: u32,
    },
    /// The lease file could not be written: clients get no answer.
    WriteFailed,
}
