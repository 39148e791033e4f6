//! Traffic counters for subnets and links, and the causes of packet drops.

use std::fmt;

/// The reason why a packet was dropped.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
#[repr(u8)]
pub enum DropCause {
    /// Random loss configured for the subnet or link.
    Loss,
    /// A loss rule dropped the packet.
    RuleLoss,
    /// A corruption rule damaged the packet, so the receiver's checksum fails.
    Corrupted,
    /// A partition rule separates the sender from the receiver.
    Partition,
    /// A packet filter blocks the destination port, or broadcasts.
    Filtered,
    /// The queue of a bandwidth-limited link was full.
    QueueFull,
    /// The link is down, or went down while the packet was on it.
    MediumDown,
    /// The router is down.
    RouterDown,
    /// The sending or receiving host is not running, or its interface is down or detached.
    InterfaceDown,
    /// The packet was waiting in the queue of a service that stopped.
    ServiceStopped,
    /// There is no route to the destination.
    NoRoute,
    /// No host has the destination address.
    NoHost,
    /// The ARP cache of the last sender still names the host that had the address before.
    OutdatedArpEntry,
    /// The packet's time to live expired.
    TtlExpired,
    /// The router does not forward directed broadcasts to another subnet.
    // This variant must stay last, because it determines the length of `MediumCounters::drops`.
    BroadcastRefused,
}

/// Traffic counters for one subnet or one direction of a link.
#[derive(Copy, Clone, PartialEq, Eq, Default, Debug)]
#[repr(C)]
pub struct MediumCounters {
    /// Packets put on the medium.
    pub sent: u64,
    /// Packets that reached the host or router at the other end.
    pub delivered: u64,
    /// Bytes put on the medium, including IPv4 and UDP or TCP headers.
    pub bytes: u64,
    /// Bytes that have reached the far end of the medium.
    pub bytes_carried: u64,
    /// Packets that were sent twice.
    pub duplicated: u64,
    /// Packets sent out of order.
    pub reordered: u64,
    /// The peak queue length in bytes.
    pub queue_bytes_peak: u64,
    /// The number of dropped packets, indexed by [`DropCause`].
    drops: [u64; DropCause::BroadcastRefused as usize + 1],
}

impl fmt::Display for DropCause {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            DropCause::Loss => "lost",
            DropCause::RuleLoss => "dropped by a fault",
            DropCause::Corrupted => "corrupted",
            DropCause::Partition => "partition",
            DropCause::Filtered => "packet filter",
            DropCause::QueueFull => "queue full",
            DropCause::MediumDown => "link down",
            DropCause::RouterDown => "router down",
            DropCause::InterfaceDown => "host down or disconnected",
            DropCause::ServiceStopped => "service stopped",
            DropCause::NoRoute => "no route",
            DropCause::NoHost => "no such host",
            DropCause::OutdatedArpEntry => "outdated ARP entry",
            DropCause::TtlExpired => "time to live expired",
            DropCause::BroadcastRefused => "broadcast not forwarded",
        })
    }
}

impl MediumCounters {
    /// Returns the number of packets dropped for `cause`.
    pub fn dropped(&self, cause: DropCause) -> u64 {
        self.drops[cause as usize]
    }

    /// Returns the number of packets dropped for any cause.
    pub fn dropped_total(&self) -> u64 {
        self.drops.iter().sum()
    }

    /// Adds the counts of `other` to these counters, and keeps the higher queue peak.
    pub fn add(&mut self, other: &MediumCounters) {
        self.sent += other.sent;
        self.delivered += other.delivered;
        self.bytes += other.bytes;
        self.bytes_carried += other.bytes_carried;
        self.duplicated += other.duplicated;
        self.reordered += other.reordered;
        self.queue_bytes_peak = self.queue_bytes_peak.max(other.queue_bytes_peak);
        for (mine, theirs) in self.drops.iter_mut().zip(other.drops) {
            *mine += theirs;
        }
    }

    pub(super) fn drop_one(&mut self, cause: DropCause) {
        self.drops[cause as usize] += 1;
    }
}
