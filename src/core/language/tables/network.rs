//! The keys of subnets, routers and links.

use crate::document::{Item, Table};
use crate::keys::Spanned;
use crate::parameters::keyword_enum;
use winstorm_base::{DurationRange, Odds, SimDuration};
use winstorm_derive::Keys;

/// The keys of a `[subnet.NAME]` entry. A plain string in its place stands for `network`.
#[derive(Keys)]
#[keys(table = "a subnet")]
pub struct SubnetKeys<'a> {
    /// The network address with its prefix length or mask, such as `10.1.0.0/24`.
    #[key(required, kind = Cidr)]
    pub network: Option<&'a Item>,
    /// The site in which the subnet and its hosts are, or all the sites over which it is stretched.
    /// Default: the sites of its hosts.
    #[key(kind = Either(&[Text, List(&Text)]))]
    pub site: &'a [Item],
    /// Whether a cluster group that names no clients is assumed to have some on this subnet.
    #[key(default = true)]
    pub assumed_clients: bool,
    /// The response to a connection request for an address that no running host has: none (`silent`),
    /// the router's ICMP error after 3 s (`unreachable`), or a firewall's reset (`refusing`).
    #[key(default = "silent")]
    pub offline_addresses: OfflineResponse,
    /// Whether hosts and routers hear a cluster node announce that it has taken over an address.
    #[key(default = true)]
    pub gratuitous_arp: bool,
    #[key(flatten)]
    pub medium: MediumKeys<'a>,
}

/// A value of [`SubnetKeys::offline_addresses`].
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum OfflineResponse {
    /// No response.
    Silent,
    /// An ICMP error.
    Unreachable,
    /// A TCP reset.
    Refusing,
}

keyword_enum! { OfflineResponse {
    "silent" => Silent,
    "unreachable" => Unreachable,
    "refusing" => Refusing,
} }

/// The keys of a `[router.NAME]` entry.
#[derive(Keys)]
#[keys(table = "a router", services = RouterService)]
pub struct RouterKeys<'a> {
    /// The subnets to which the router is attached.
    #[key(required, kind = Refs("subnet"))]
    pub on: &'a [Item],
    /// The site in which the router is. Default: the site of its subnets, if they are all in the same one.
    pub site: Option<&'a str>,
    /// The router's IP address on each subnet. Default: the lowest free address.
    #[key(setting, kind = Named("subnet", &Address))]
    pub addresses: &'a Table,
    /// Whether the router forwards broadcasts to its other subnets.
    #[key(setting, default = false)]
    pub forward_broadcasts: bool,
    /// Whether the router forwards broadcasts that are addressed to another subnet.
    #[key(setting, default = false)]
    pub directed_broadcasts: bool,
    /// Whether the router updates its ARP cache when a cluster node announces that it has taken over an
    /// address.
    #[key(setting, default = true)]
    pub gratuitous_arp: bool,
    /// The fixed life of the router's ARP entries, such as the `4h` of Cisco IOS. Default: none; the
    /// router tests its entries as Linux does, and drops a wrong one within a minute.
    #[key(setting, kind = Interval)]
    pub arp_timeout: Option<SimDuration>,
}

/// The keys of a `[link.NAME]` entry.
#[derive(Keys)]
#[keys(table = "a link")]
pub struct LinkKeys<'a> {
    /// The two routers or subnets that the link connects. A router is created for a subnet that
    /// does not have one.
    #[key(required, kind = List(&Ref("subnet or router")))]
    pub joins: Option<&'a Item>,
    /// The site of each end of the link, under the name that the end has in `joins`. Default: the site of
    /// the router at that end.
    #[key(kind = Named("subnet or router", &Text))]
    pub site: &'a Table,
    #[key(flatten)]
    pub medium: MediumKeys<'a>,
}

/// The keys that subnets and links share. `bandwidth` is in bits per second, and `queue` in bytes.
#[derive(Keys)]
pub struct MediumKeys<'a> {
    /// The one-way delay of each datagram, or a range to draw it from. Default: `100us` in a subnet
    /// and `5ms` on a link.
    pub delay: Option<DurationRange>,
    /// The maximum random delay that is added to `delay`.
    #[key(default = "0s")]
    pub jitter: SimDuration,
    /// The probability that a datagram is lost.
    #[key(default = "0%")]
    pub loss: Odds,
    /// The probability that a datagram arrives twice.
    #[key(default = "0%")]
    pub duplicate: Odds,
    /// The probability that a datagram is held back so that later ones overtake it.
    #[key(default = "0%")]
    pub reorder: Spanned<'a, Odds>,
    /// How long a reordered datagram is held back.
    #[key(default = "10ms")]
    pub reorder_by: Spanned<'a, SimDuration>,
    /// The data rate, such as `64kbit/s` or `100Mbps`. Default: no limit.
    #[key(kind = Bandwidth)]
    pub bandwidth: Spanned<'a, Option<u64>>,
    /// The size of the queue in which packets wait if `bandwidth` is limited. It must hold at least one
    /// full packet of 1,500 bytes.
    #[key(kind = Size, default = "64KB")]
    pub queue: Spanned<'a, u64>,
}
