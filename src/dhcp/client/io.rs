//! What goes into the DHCP client and what comes out of it.

use super::lease::Lease;
use std::net::Ipv4Addr;
use winstorm_base::ByteRange;

/// What can happen to the client.
#[derive(Clone, Debug)]
pub enum ClientInput<'a> {
    /// The host starts.
    Start {
        /// The last lease, as the host's disk has it.
        remembered: Option<Lease>,
    },
    /// The host shuts down in order.
    ShutDown,
    /// Something arrived on UDP port 68.
    Datagram {
        /// The payload.
        bytes: &'a [u8],
    },
    /// Somebody has the address of [`ClientOutput::ProbeAddress`]. Silence is told by the deadline.
    AddressInUse {
        /// The address.
        address: Ipv4Addr,
    },
    /// The router of [`ClientOutput::PingRouter`] answered.
    RouterAnswered,
    /// The cable was plugged in, perhaps into another subnet.
    LinkUp,
    /// `ipconfig /renew`.
    Renew,
    /// `ipconfig /release`: no address until [`ClientInput::Renew`] or the next start.
    Release,
}

/// How a lease came about.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Obtained {
    /// The client had none, or has another address now.
    New,
    /// Its server or another one went on with it, perhaps with other options.
    Renewed,
    /// The client goes on with the lease of before its start; no server has said so.
    Kept,
}

/// Why an address is lost.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Lost {
    /// The lease ended, and no server had renewed it.
    Expired,
    /// A server refused it (DHCPNAK); 1006 in the event log (Q163055).
    Refused,
    /// Somebody else uses it; 1008 in the event log (Q162396).
    InUse,
    /// It was given back.
    Released,
    /// The machine has moved, and no server and no router answers.
    Moved,
}

/// What the client asks of the world, or tells it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum ClientOutput {
    /// Send a datagram from UDP port 68 to port 67.
    Send {
        /// The client's address; 0.0.0.0 while it has none.
        from: Ipv4Addr,
        /// A server, or 255.255.255.255.
        to: Ipv4Addr,
        /// The payload.
        bytes: ByteRange,
    },
    /// The host has this address and these settings from now on, instead of any before. Its disk remembers
    /// them.
    Configured {
        /// All of it.
        lease: Lease,
        /// How it came about.
        how: Obtained,
    },
    /// The host has this address of 169.254/16 from now on, and neither router nor name servers.
    Private {
        /// The address.
        address: Ipv4Addr,
    },
    /// The host has no address from now on.
    Lost {
        /// The address it had, or nearly had.
        address: Ipv4Addr,
        /// Why.
        why: Lost,
    },
    /// Ask by ARP whether somebody has this address.
    ProbeAddress {
        /// The address.
        address: Ipv4Addr,
    },
    /// Ping the router of the last lease.
    PingRouter {
        /// The router.
        router: Ipv4Addr,
    },
    /// No server answered; 1003 in the event log (Q244978).
    NoServer,
}
