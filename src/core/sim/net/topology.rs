//! The components of a network: identifiers, configuration and topology errors.

use super::address::AddressTable;
use super::arp::{ArpAging, ArpConfig};
use std::net::Ipv4Addr;
use thiserror::Error;
use winstorm_base::{ActorId, Odds, Prefix, SimDuration, index_type};

index_type!(
    /// The identifier of a subnet: a broadcast domain with its own address range.
    SubnetId
);

index_type!(
    /// The identifier of a router, which forwards packets between subnets and links.
    RouterId
);

index_type!(
    /// The identifier of a point-to-point link between two routers.
    LinkId
);

/// The identifier of a host's network interface. It stays the same when the interface moves.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub struct InterfaceId(pub u32);

/// The transmission characteristics of a subnet, or of each direction of a link.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct MediumConfig {
    /// The bounds between which each packet's delay is drawn. If they differ, packets may be
    /// reordered.
    pub delay: (SimDuration, SimDuration),
    /// The maximum additional random delay. Jitter never reorders packets; it stands in for queues
    /// that are not modelled.
    pub jitter: SimDuration,
    /// The probability that a packet is lost.
    pub loss: Odds,
    /// The probability that a packet arrives twice.
    pub duplicate: Odds,
    /// The probability that a packet is delayed by `reorder_extra`.
    pub reorder: Odds,
    /// The additional delay of a reordered packet.
    pub reorder_extra: SimDuration,
    /// The bandwidth in bits per second; `None` means that transmission takes no time.
    pub bandwidth_bits_per_s: Option<u64>,
    /// The queue capacity in bytes of a bandwidth-limited medium, including the packet being sent.
    /// Packets that do not fit are dropped.
    pub queue_bytes_max: u64,
}

/// A router's treatment of broadcasts and of ARP.
#[derive(Copy, Clone, PartialEq, Eq, Default, Debug)]
pub struct RouterConfig {
    /// Whether UDP broadcasts are relayed to the router's other subnets, and to those of
    /// neighbouring routers that also forward.
    ///
    /// A broadcast is forwarded only once, to prevent loops.
    pub forward_broadcasts: bool,
    /// Whether packets sent to another subnet's broadcast address are broadcast on that subnet.
    pub directed_broadcasts: bool,
    /// Whether the router keeps its ARP entry when a host announces that it has taken an address.
    pub ignores_announcements: bool,
    /// How the router gives up an ARP entry that has become wrong.
    pub arp_aging: ArpAging,
}

/// An error in the description of a network.
#[derive(Clone, PartialEq, Eq, Debug, Error)]
pub enum TopologyError {
    /// The address ranges of two subnets overlap.
    #[error("subnet {0} overlaps {1}")]
    Overlap(Prefix, Prefix),
    /// An address is not a valid host address in its subnet.
    #[error("address {address} is not a valid host address in {subnet}")]
    OutsideSubnet {
        /// The rejected address.
        address: Ipv4Addr,
        /// The subnet in which the address was requested.
        subnet: Prefix,
    },
    /// A host or router already has the address.
    #[error("address {0} is already in use")]
    AddressTaken(Ipv4Addr),
    /// The named link connects a router to itself.
    #[error("link {0} connects a router to itself")]
    LinkToItself(String),
    /// A router is attached to the same subnet twice.
    #[error("router {router} is attached twice to {subnet}")]
    AttachedTwice {
        /// The name of the router.
        router: String,
        /// The subnet that is listed twice.
        subnet: Prefix,
    },
    /// The lower bound of a delay is greater than its upper bound.
    #[error("{name}: the minimum delay {low} is greater than the maximum delay {high}")]
    DelayRange {
        /// The name of the subnet or link.
        name: String,
        /// The lower bound of the delay.
        low: SimDuration,
        /// The upper bound of the delay.
        high: SimDuration,
    },
    /// The named subnet or link has a bandwidth of zero.
    #[error(
        "{0}: the bandwidth must be greater than 0 bit/s; to block traffic, take the link down"
    )]
    NoBandwidth(String),
}

/// The default queue capacity in bytes of a bandwidth-limited link. The queue holds 40 full-sized
/// packets, like the routers of the simulated era.
const QUEUE_BYTES_DEFAULT: u64 = 60_000;

impl Default for MediumConfig {
    /// Returns an ideal local network: 200 us of delay, no loss and unlimited bandwidth.
    fn default() -> Self {
        MediumConfig::fixed(SimDuration::from_micros(200))
    }
}

impl MediumConfig {
    /// Creates a configuration with a fixed delay, no random effects and unlimited bandwidth.
    pub const fn fixed(delay: SimDuration) -> MediumConfig {
        MediumConfig {
            delay: (delay, delay),
            jitter: SimDuration::ZERO,
            loss: Odds::NEVER,
            duplicate: Odds::NEVER,
            reorder: Odds::NEVER,
            reorder_extra: SimDuration::ZERO,
            bandwidth_bits_per_s: None,
            queue_bytes_max: QUEUE_BYTES_DEFAULT,
        }
    }

    pub(super) fn check(&self, name: &str) -> Result<(), TopologyError> {
        let (low, high) = self.delay;
        if low > high {
            return Err(TopologyError::DelayRange { name: name.to_owned(), low, high });
        }
        if self.bandwidth_bits_per_s == Some(0) {
            return Err(TopologyError::NoBandwidth(name.to_owned()));
        }
        Ok(())
    }
}

#[derive(Clone, Debug)]
pub(super) struct Subnet {
    pub(super) prefix: Prefix,
    pub(super) actor: ActorId,
    pub(super) medium: u32,
    /// The attached routers, in order of attachment.
    pub(super) routers: Vec<RouterId>,
    /// Whether any attached router forwards broadcasts.
    pub(super) relayed: bool,
    pub(super) arp: ArpConfig,
    pub(super) tracking: ArpTracking,
    /// The owner of each address: an interface index, or a router index with [`ROUTER_BIT`] set.
    pub(super) addresses: AddressTable,
    /// An address, as a number, below which every address of the subnet is known to be taken. The
    /// search for a free address starts here.
    pub(super) full_below: u32,
}

/// The addresses of a subnet for which the network keeps ARP entries.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum ArpTracking {
    Nothing,
    /// Virtual addresses, and those to which a host that reports ARP failures sends TCP segments.
    Selected,
    /// An offline address gets a response only once the entry for it has aged out.
    AllAddresses,
}

/// The bit that marks a router's entry in a subnet's address table.
pub(super) const ROUTER_BIT: u32 = 1 << 30;

#[derive(Clone, Debug)]
pub(super) struct Router {
    pub(super) actor: ActorId,
    pub(super) up: bool,
    pub(super) config: RouterConfig,
    pub(super) attached: Vec<(SubnetId, Ipv4Addr)>,
    pub(super) links: Vec<LinkId>,
}

/// A link, which consists of one medium for each direction.
#[derive(Clone, Debug)]
pub(super) struct Link {
    pub(super) ends: [RouterId; 2],
    /// The media that carry packets from `ends[0]` and from `ends[1]`, respectively.
    pub(super) media: [u32; 2],
}

#[derive(Copy, Clone, Debug)]
pub(super) struct Interface {
    pub(super) subnet: SubnetId,
    pub(super) address: u32,
    pub(super) host: ActorId,
    pub(super) up: bool,
    /// Whether the cable is unplugged. Unlike `up`, this outlasts a restart of the host.
    pub(super) is_unplugged: bool,
    /// The prefix length of `address` if that is outside the range of the subnet.
    pub(super) unrouted_bits: Option<std::num::NonZeroU8>,
    pub(super) attached: bool,
}

impl Router {
    /// Returns the router's address on `subnet`, to which it must be attached.
    pub(super) fn address_on(&self, subnet: SubnetId) -> Ipv4Addr {
        let found = self.attached.iter().find(|&&(own, _)| own == subnet);
        found.expect("the router is attached to the subnet").1
    }
}

impl Link {
    /// Returns the medium that leads away from `end`, and the router at the other end.
    pub(super) fn leaving(&self, end: RouterId) -> (u32, RouterId) {
        let side = usize::from(self.ends[0] != end);
        (self.media[side], self.ends[1 - side])
    }
}

impl Interface {
    pub(super) fn has_link(&self) -> bool {
        self.up && !self.is_unplugged
    }

    pub(super) fn is_live(&self) -> bool {
        self.has_link() && self.attached
    }
}

impl Subnet {
    /// Returns the owner of `address`: an interface index, or a router index with [`ROUTER_BIT`]
    /// set.
    #[inline]
    pub(super) fn holder(&self, address: u32) -> Option<u32> {
        self.addresses.get(address & !self.prefix.mask())
    }

    pub(super) fn set_holder(&mut self, address: Ipv4Addr, holder: Option<u32>) {
        if holder.is_none() {
            self.full_below = self.full_below.min(u32::from(address));
        }
        self.addresses.set(u32::from(address) & !self.prefix.mask(), holder);
    }

    /// Returns the first unassigned host address.
    pub(super) fn first_free(&mut self) -> Option<Ipv4Addr> {
        let first = self.full_below.max(u32::from(self.prefix.network()) + 1);
        let free = (first..u32::from(self.prefix.broadcast())).find(|&a| self.holder(a).is_none());
        self.full_below = free.unwrap_or(u32::MAX);
        free.map(Ipv4Addr::from)
    }

    /// Assigns a free address to `holder`. Does nothing for 0.0.0.0, which means no address.
    pub(super) fn assign(&mut self, address: Ipv4Addr, holder: u32) -> Result<(), TopologyError> {
        if !address.is_unspecified() {
            self.check_free(address)?;
            self.set_holder(address, Some(holder));
        }
        Ok(())
    }

    pub(super) fn check_free(&self, address: Ipv4Addr) -> Result<(), TopologyError> {
        if !self.prefix.has_host(address) {
            return Err(TopologyError::OutsideSubnet { address, subnet: self.prefix });
        }
        if self.holder(u32::from(address)).is_some() {
            return Err(TopologyError::AddressTaken(address));
        }
        Ok(())
    }
}
