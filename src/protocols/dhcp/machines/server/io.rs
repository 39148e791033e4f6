//! The inputs, outputs and events of the DHCP server.

use super::config::ScopeSubnet;
use crate::machines::destination::Destination;
use crate::machines::message::{HardwareAddress, MessageError};
use std::net::Ipv4Addr;
use winstorm_base::ByteRange;

/// An input to the DHCP server.
#[derive(Clone, Debug)]
pub enum ServerInput<'a> {
    /// A datagram arrived on UDP port 67.
    Datagram {
        /// The server's address on the subnet where the datagram arrived.
        interface: Ipv4Addr,
        /// Whether the datagram was broadcast.
        broadcast: bool,
        /// The UDP payload.
        bytes: &'a [u8],
    },
    /// A host answered the ping that [`ServerOutput::Probe`] requested, so the address is taken.
    /// There is no input for a free address; the server concludes that when its wait times out.
    ProbeAnswered {
        /// The address that was pinged.
        address: Ipv4Addr,
    },
    /// A write and all earlier writes have reached the disk.
    Durable {
        /// The ticket of the write.
        ticket: u64,
    },
    /// A write to the lease file failed.
    ///
    /// The host must report every later append as failed too, until the server requests a
    /// [`ServerOutput::Replace`]. A record appended after a damaged one could never be read back.
    WriteFailed {
        /// The ticket of the write.
        ticket: u64,
    },
    /// An administrator deletes a lease or clears a bad address.
    DeleteLease {
        /// The address to free.
        address: Ipv4Addr,
    },
}

/// An output of the DHCP server: an action for the host, or an event.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum ServerOutput {
    /// Send a datagram from UDP port 67.
    Send {
        /// The server's address on the outgoing subnet.
        interface: Ipv4Addr,
        to: Destination,
        /// The UDP payload.
        bytes: ByteRange,
    },
    /// Ping an address that is about to be offered.
    Probe {
        address: Ipv4Addr,
        /// The number of unanswered pings after which the address counts as free.
        attempts: u8,
    },
    /// Append to the lease file, and report when the data is durable.
    Write {
        /// The bytes to append.
        bytes: ByteRange,
        /// The value to return in [`ServerInput::Durable`].
        ticket: u64,
    },
    /// Replace the lease file atomically: a power cut leaves either the old or the new file.
    Replace {
        /// The contents of the new file.
        bytes: ByteRange,
        /// The value to return in [`ServerInput::Durable`].
        ticket: u64,
    },
    /// Report an event to observers.
    Observe(ServerEvent),
}

/// The reason for a DHCPNAK.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Refusal {
    /// The address is not on the client's subnet, so the host has moved.
    WrongSubnet,
    /// The address is leased to or reserved for another client. This reason is also used if the
    /// requesting client has a reservation for a different address.
    Taken,
    /// This server does not lease the address.
    NotGivenOut,
}

/// An event reported by the DHCP server.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum ServerEvent {
    /// A client was offered an address.
    Offered { address: Ipv4Addr, client: HardwareAddress },
    /// A lease was granted. Reported once the lease is on disk.
    Leased {
        address: Ipv4Addr,
        client: HardwareAddress,
        /// Whether the client already held the lease.
        renewed: bool,
    },
    /// A client was sent a DHCPNAK (event 1011, Q163055).
    Refused {
        /// The requested address.
        address: Ipv4Addr,
        client: HardwareAddress,
        reason: Refusal,
    },
    /// A request for an address that the server has no record of was left unanswered.
    NotKnown {
        /// The requested address.
        address: Ipv4Addr,
        client: HardwareAddress,
    },
    /// A client accepted another server's offer.
    ChoseOther {
        client: HardwareAddress,
        /// The server that the client chose.
        server: Ipv4Addr,
    },
    /// A client released its address.
    Released { address: Ipv4Addr },
    /// An address is in use without a lease: a ping was answered, or a client declined the address.
    InUse {
        address: Ipv4Addr,
        /// `true` if a client sent a DHCPDECLINE, `false` if a ping was answered.
        declined: bool,
    },
    /// A lease has ended, and its address is available again.
    Freed { address: Ipv4Addr },
    /// A client got no offer because no address is left.
    Exhausted { scope: ScopeSubnet },
    /// At least 80% of a scope is in use (event 1020, Q165006).
    NearlyFull {
        scope: ScopeSubnet,
        /// The number of addresses in use.
        used: u32,
        /// The total number of addresses.
        size: u32,
    },
    /// A message came from a subnet that has no scope.
    NoScope {
        /// The address that identified the subnet, such as the server's or the relay agent's.
        at: Ipv4Addr,
    },
    /// A datagram was not a valid DHCP message.
    Damaged(MessageError),
    /// The lease file ended with an incomplete record, which a power cut during a write can cause.
    TornFile {
        /// The number of trailing bytes that do not form a complete record.
        bytes: u32,
    },
    /// The lease file could not be written, so clients get no reply.
    WriteFailed,
}
