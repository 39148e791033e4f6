//! The inputs and outputs of the DHCP client.

use super::lease::Lease;
use std::net::Ipv4Addr;
use winstorm_base::ByteRange;

/// An input to the DHCP client.
#[derive(Clone, Debug)]
pub enum ClientInput<'a> {
    /// The host starts.
    Start {
        /// The previous lease, as stored on the host's disk.
        remembered: Option<Lease>,
    },
    /// The host shuts down gracefully.
    ShutDown,
    /// A datagram arrived on UDP port 68.
    Datagram {
        /// The UDP payload.
        bytes: &'a [u8],
    },
    /// Another host answered the ARP probe that [`ClientOutput::ProbeAddress`] requested, so the
    /// address is taken. There is no input for a free address; the client concludes that when its
    /// wait times out.
    AddressInUse {
        /// The address that was probed.
        address: Ipv4Addr,
    },
    /// The router of [`ClientOutput::PingRouter`] answered.
    RouterAnswered,
    /// The cable was plugged in, perhaps into another subnet.
    LinkUp,
    /// The user ran `ipconfig /renew`. The client renews its lease, or looks for a server if it has
    /// none.
    Renew,
    /// `ipconfig /release`. The host has no address until [`ClientInput::Renew`] or the next start.
    Release,
}

/// The way in which a lease was obtained.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum LeaseOrigin {
    /// The lease is new: the client either had no lease before, or had one for a different address.
    New,
    /// A server extended the existing lease, possibly with different options.
    Renewed,
    /// The client continues with its lease from before the restart, without confirmation from a
    /// server.
    Kept,
}

/// The reason why a client lost its address.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum LossReason {
    /// The lease expired without being renewed.
    Expired,
    /// A server refused the address with a DHCPNAK (event 1006, Q163055).
    Refused,
    /// Another host uses the address (event 1008, Q162396).
    InUse,
    /// The client released the address.
    Released,
    /// The host seems to have moved to another subnet, because neither a DHCP server nor the router
    /// of its previous lease responds.
    Moved,
}

/// An output of the DHCP client: an action for the host, or a change of configuration.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum ClientOutput {
    /// Send a datagram from UDP port 68 to port 67.
    Send {
        /// The client's address, or 0.0.0.0 while it has none.
        from: Ipv4Addr,
        /// A server, or 255.255.255.255.
        to: Ipv4Addr,
        /// The UDP payload.
        bytes: ByteRange,
    },
    /// Configure the host with this lease in place of any previous one, and store the lease on
    /// disk.
    Configured {
        /// The address and settings.
        lease: Lease,
        /// The way in which the lease was obtained.
        origin: LeaseOrigin,
    },
    /// Configure the host with an automatic private address, without a router or name servers.
    Private {
        /// An address in 169.254/16.
        address: Ipv4Addr,
    },
    /// Remove the host's address.
    Lost {
        /// The address that the host had, or was about to use.
        address: Ipv4Addr,
        /// The reason for the loss.
        reason: LossReason,
    },
    /// Use ARP to check whether another host has this address.
    ProbeAddress { address: Ipv4Addr },
    /// Ping the router of the previous lease.
    PingRouter { router: Ipv4Addr },
    /// No server responded (event 1003, Q244978).
    NoServer,
}
