//! The network as the world sees it: building the topology, sending packets, handling events and
//! receiving deliveries.
//!
//! A packet stays in one slot of the packet store, which this file calls `index`, and travels in
//! hops. Each hop crosses a *medium*: a subnet, one direction of a link, or the loopback.
//! `transmit` writes the hop's target into the slot and schedules one event. `on_event` then
//! forwards the packet or returns a [`Delivery`]. The meaning of the slot's `target` depends on its
//! `target_kind`:
//!
//! | `HopTarget` | `target` is the index of |
//! | --- | --- |
//! | `Interface` | an interface |
//! | `Router`, `Relay` | a router |
//! | `Subnet`, `SubnetRelayed` | a subnet |
//! | `Listener` | a host |
//!
//! A change must keep these rules:
//!
//! - Each slot is freed exactly once: by `drop_packet`, by [`Network::release`] after a delivery,
//!   or at the end of a `Relay` hop. A duplicate or a relayed broadcast has a slot of its own.
//! - The fast path in `transmit` must count and schedule exactly as `transmit_slow_path` does, so
//!   that a capture does not change the run.
//! - The *holder* of an address is the index of an interface, or that of a router with `ROUTER_BIT`
//!   set. Test the bit before indexing `interfaces`.
//! - Sending and receiving are the simulator's hottest code, and inlining depends on module
//!   boundaries. Measure before moving or splitting those functions.

pub(super) mod bulk;
mod neighbors;
mod quality;
mod routing;
mod unrouted;
mod watches;

pub use watches::MessageWatch;

use super::address::PrefixTable;
use super::arp::ArpConfig;
use super::capture::{Capture, CaptureSlot, Frame, FrameLocation, Identifications, Station};
use super::counters::{DropCause, MediumCounters};
use super::medium::{Arrival, Medium, PacketFate};
use super::outage::{Carrier, Outages};
use super::packet::{
    HopTarget, PAYLOAD_MAX, PacketHandle, PacketHeader, PacketView, Packets, PrefetchHistory,
};
use super::packet_event::{PacketEvent, PacketEventLog};
use super::routes::{Hop, Routes};
use super::rules::{PacketAttributes, Rule, RuleCounters, RuleId, Rules};
use super::topology::{
    ArpTracking, Interface, InterfaceId, Link, LinkId, MediumConfig, ROUTER_BIT, Router,
    RouterConfig, RouterId, Subnet, SubnetId, TopologyError,
};
use crate::cloning::{Cloner, Handle};
use neighbors::Neighbors;
use std::net::Ipv4Addr;
use thiserror::Error;
use watches::{Departure, Watches};
use winstorm_base::{
    ActorId, ChannelId, Event, Prefix, RngFactory, Scheduler, SimDuration, SimTime, SortedMap,
    SortedSet, prefetch,
};

/// The payload bit that marks events scheduled by the network. All other events must leave it
/// clear.
pub const NETWORK_EVENT: u32 = 1 << 31;

/// The index of the medium that carries packets from a host to itself.
const LOOPBACK: u32 = 0;

/// The largest number of interfaces for which the interface and address tables are assumed to stay
/// in the CPU cache.
///
/// Up to this number, the tables are not prefetched, because prefetching would cost more than it
/// saves.
const INTERFACES_CACHED: usize = 8192;

/// A packet that has arrived. The world reads it with [`Network::packet`] and must free it with
/// [`Network::release`].
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Delivery {
    /// A packet for a single host.
    Unicast {
        /// The receiving host.
        host: ActorId,
        /// The interface on which the packet arrived.
        interface: InterfaceId,
        /// The handle with which to read and release the packet.
        packet: PacketHandle,
    },
    /// A packet for every host on a subnet except the sender. The world selects the interested
    /// hosts and calls [`Network::receives_broadcast`] for each.
    Broadcast {
        /// The subnet on which the broadcast is delivered.
        subnet: SubnetId,
        /// The sending interface, which may be on another subnet if a router forwards broadcasts.
        from: InterfaceId,
        /// The handle with which to read and release the packet.
        packet: PacketHandle,
        /// The only host that receives this copy, if a fault on that host has delayed or duplicated
        /// the broadcast; see [`Network::impair_broadcast`].
        only: Option<ActorId>,
    },
}

/// An error that prevents a packet from being sent.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Error)]
pub enum SendError {
    /// The payload, whose length in bytes is given, exceeds [`PAYLOAD_MAX`].
    #[error("a payload of {0} bytes exceeds the limit of {PAYLOAD_MAX} bytes")]
    TooLong(usize),
}

/// Whether a packet on a medium is the original, or a duplicate that arose on this hop.
#[derive(Copy, Clone, PartialEq)]
enum Transmission {
    /// A duplicate is not duplicated again on this hop, and message rules do not apply to it.
    Duplicate,
    Original,
}

/// A simulated network of subnets, routers, links and interfaces, and the packets in flight on it.
#[derive(Clone)]
pub struct Network {
    rng_factory: RngFactory,
    packets: Packets,
    media: Vec<Medium>,
    interfaces: Vec<Interface>,
    subnets: Vec<Subnet>,
    prefixes: PrefixTable,
    /// The interface that has each address outside the range of its subnet.
    unrouted: SortedMap<u32, u32>,
    routers: Vec<Router>,
    links: Vec<Link>,
    routes: Routes,
    rules: Rules,
    outages: Outages,
    neighbors: Neighbors,
    /// The event channel for each distinct fixed delay.
    channels: SortedMap<SimDuration, ChannelId>,
    capture: CaptureSlot,
    watches: Watches,
    identifications: Identifications,
    packet_events: PacketEventLog,
    /// The number of packets dropped for each host because its interface was down.
    missed: SortedMap<ActorId, u64>,
    /// The sum of the `sent` counters of all media.
    sent: u64,
    /// The number of packets lost in transit; see [`Network::disturbance_count`].
    lost: u64,
    /// The number of drops that no medium counts; see [`Network::packets_dropped`].
    dropped_off_media: u64,
    /// The lowest host that might have more than one interface. Every lower host has at most one.
    first_multihomed: ActorId,
    started: bool,
    prefetch_history: PrefetchHistory,
}

impl Handle for Network {
    fn rebind(&mut self, cloner: &mut Cloner) {
        self.rng_factory.rebind(cloner);
        self.rules.rebind(cloner);
        for medium in &mut self.media {
            medium.rebind(cloner);
        }
    }
}

/// Building the topology.
impl Network {
    /// Creates an empty network that takes its random streams from `streams`.
    pub fn new(streams: RngFactory) -> Network {
        // The loopback's location is never read, because captures see only subnets and links.
        let nowhere = FrameLocation::Subnet(SubnetId(u32::MAX));
        let instant = MediumConfig::fixed(SimDuration::ZERO);
        Network {
            media: vec![Medium::new(instant, nowhere, &streams, "loopback")],
            rng_factory: streams,
            packets: Packets::default(),
            interfaces: Vec::new(),
            subnets: Vec::new(),
            prefixes: PrefixTable::default(),
            unrouted: SortedMap::new(),
            routers: Vec::new(),
            links: Vec::new(),
            routes: Routes::default(),
            rules: Rules::default(),
            outages: Outages::default(),
            neighbors: Neighbors::default(),
            channels: SortedMap::new(),
            capture: CaptureSlot(None),
            watches: Watches::default(),
            identifications: Identifications::default(),
            packet_events: PacketEventLog::default(),
            missed: SortedMap::new(),
            sent: 0,
            lost: 0,
            dropped_off_media: 0,
            first_multihomed: ActorId(u32::MAX),
            started: false,
            prefetch_history: PrefetchHistory::default(),
        }
    }

    /// Adds a subnet whose broadcast events go to `actor`. Its random streams have paths such as
    /// `subnet/NAME/loss`.
    ///
    /// # Errors
    ///
    /// Fails if `config` is invalid or `prefix` overlaps an existing subnet.
    pub fn add_subnet(
        &mut self,
        name: &str,
        actor: ActorId,
        prefix: Prefix,
        config: MediumConfig,
    ) -> Result<SubnetId, TopologyError> {
        config.check(name)?;
        if self.prefixes.overlaps(prefix)
            && let Some(other) = self.subnets.iter().find(|s| s.prefix.overlaps(prefix))
        {
            return Err(TopologyError::Overlap(prefix, other.prefix));
        }
        let id = SubnetId(self.subnets.len() as u32);
        let medium = self.add_medium(config, FrameLocation::Subnet(id), &format!("subnet/{name}"));
        self.prefixes.insert(prefix, id);
        self.subnets.push(Subnet {
            prefix,
            actor,
            medium,
            routers: Vec::new(),
            relayed: false,
            arp: ArpConfig::default(),
            tracking: ArpTracking::Nothing,
            full_below: 0,
            addresses: Default::default(),
        });
        self.reroute();
        Ok(id)
    }

    /// Adds a router with one address on each subnet in `attached`. Its forwarding events go to
    /// `actor`.
    ///
    /// # Errors
    ///
    /// Fails if an address is taken or invalid for its subnet, or a subnet is listed twice.
    ///
    /// # Panics
    ///
    /// Panics if a subnet does not belong to this network.
    pub fn add_router(
        &mut self,
        name: &str,
        actor: ActorId,
        attached: &[(SubnetId, Ipv4Addr)],
        config: RouterConfig,
    ) -> Result<RouterId, TopologyError> {
        let id = RouterId(self.routers.len() as u32);
        let mut seen = SortedSet::new();
        for &(subnet, address) in attached {
            let on = &self.subnets[subnet.0 as usize];
            on.check_free(address)?;
            if !seen.insert(subnet) {
                let router = name.to_owned();
                return Err(TopologyError::AttachedTwice { router, subnet: on.prefix });
            }
        }
        for &(subnet, address) in attached {
            let on = &mut self.subnets[subnet.0 as usize];
            on.set_holder(address, Some(ROUTER_BIT | id.0));
            on.routers.push(id);
            on.relayed |= config.forward_broadcasts;
        }
        let attached = attached.to_vec();
        self.routers.push(Router { actor, up: true, config, attached, links: Vec::new() });
        self.reroute();
        Ok(id)
    }

    /// Adds a link between two routers.
    ///
    /// Each direction has its own queue and random streams (`link/NAME/forward/loss`,
    /// `link/NAME/back/loss`).
    ///
    /// # Errors
    ///
    /// Fails if `config` is invalid or both ends are the same router.
    ///
    /// # Panics
    ///
    /// Panics if a router does not belong to this network.
    pub fn add_link(
        &mut self,
        name: &str,
        from: RouterId,
        to: RouterId,
        config: MediumConfig,
    ) -> Result<LinkId, TopologyError> {
        config.check(name)?;
        if from == to {
            return Err(TopologyError::LinkToItself(name.to_owned()));
        }
        let id = LinkId(self.links.len() as u32);
        let media = [(true, "forward"), (false, "back")].map(|(forward, way)| {
            let path = format!("link/{name}/{way}");
            self.add_medium(config, FrameLocation::Link { link: id, forward }, &path)
        });
        self.links.push(Link { ends: [from, to], media });
        self.routers[from.0 as usize].links.push(id);
        self.routers[to.0 as usize].links.push(id);
        self.reroute();
        Ok(id)
    }

    /// Adds an interface for `host` on `subnet`. A host may have several interfaces.
    ///
    /// If a router has `address`, the host shares that address and receives the packets sent to it.
    /// This lets a router, which cannot run services itself, offer services through the host. Pass
    /// 0.0.0.0 for an interface that has no address yet.
    ///
    /// # Errors
    ///
    /// Fails if another host has `address` or it is invalid for the subnet.
    ///
    /// # Panics
    ///
    /// Panics if `subnet` does not belong to this network, or beyond 2^30 interfaces.
    pub fn attach_host(
        &mut self,
        subnet: SubnetId,
        address: Ipv4Addr,
        host: ActorId,
    ) -> Result<InterfaceId, TopologyError> {
        let id = InterfaceId(self.interfaces.len() as u32);
        assert!(id.0 < ROUTER_BIT, "more than 2^30 interfaces");
        let on = &mut self.subnets[subnet.0 as usize];
        match on.holder(u32::from(address)) {
            Some(holder) if holder & ROUTER_BIT != 0 => on.set_holder(address, Some(id.0)),
            _ => on.assign(address, id.0)?,
        }
        let address = u32::from(address);
        // While hosts are attached in ascending order, none can have a second interface.
        if self.interfaces.last().is_some_and(|last| host <= last.host) {
            self.first_multihomed = self.first_multihomed.min(host);
        }
        self.interfaces.push(Interface {
            subnet,
            address,
            host,
            up: true,
            is_unplugged: false,
            unrouted_bits: None,
            attached: true,
        });
        Ok(id)
    }

    /// Moves an attached or detached interface to an address on the same or another subnet
    /// (roaming).
    ///
    /// The address 0.0.0.0 leaves the interface without an address. Packets in flight to the old
    /// address are lost.
    ///
    /// # Errors
    ///
    /// Fails if `address` is taken or invalid for the subnet.
    pub fn move_interface(
        &mut self,
        interface: InterfaceId,
        subnet: SubnetId,
        address: Ipv4Addr,
    ) -> Result<(), TopologyError> {
        let old = self.interfaces[interface.0 as usize];
        if old.attached && old.subnet == subnet && old.address == u32::from(address) {
            return Ok(());
        }
        // Take the new address first, so that a failure leaves the interface as it was.
        self.subnets[subnet.0 as usize].assign(address, interface.0)?;
        self.detach(interface);
        let moved = &mut self.interfaces[interface.0 as usize];
        (moved.subnet, moved.address, moved.attached) = (subnet, u32::from(address), true);
        Ok(())
    }

    /// Detaches an interface from its subnet. [`Network::move_interface`] attaches it again.
    pub fn detach(&mut self, interface: InterfaceId) {
        let old = &mut self.interfaces[interface.0 as usize];
        let address = std::mem::take(&mut old.address);
        let was_attached = std::mem::take(&mut old.attached);
        old.unrouted_bits = None;
        if !was_attached || address == 0 {
            return;
        }
        // An address is listed either in `unrouted` or in its subnet.
        if self.unrouted.remove(&address).is_none() {
            self.subnets[old.subnet.0 as usize].set_holder(Ipv4Addr::from(address), None);
        }
    }

    /// Removes an interface's address but leaves it attached.
    ///
    /// The interface can still send and receive broadcasts until [`Network::move_interface`]
    /// assigns a new address.
    pub fn drop_address(&mut self, interface: InterfaceId) {
        let was_attached = self.interfaces[interface.0 as usize].attached;
        self.detach(interface);
        self.interfaces[interface.0 as usize].attached = was_attached;
    }

    /// Prepares the network for use: sets up routing and creates an event channel for each
    /// fixed delay.
    ///
    /// Call this once, after building the network. Subnets and links that are added later still
    /// work, but their packets go through the slower general event queue.
    pub fn start<S: Scheduler>(&mut self, sched: &mut S) {
        self.started = true;
        // Skip the rarely used loopback, because each extra channel slows down the selection of the
        // next event.
        let media = self.media.iter_mut().skip(LOOPBACK as usize + 1);
        for medium in media.filter(|medium| medium.has_fixed_delay()) {
            let delay = medium.config.delay.0;
            let channel = self.channels.entry(delay).or_insert_with(|| sched.new_channel(delay));
            medium.channel = Some(*channel);
        }
        self.reroute();
    }

    fn add_medium(&mut self, config: MediumConfig, place: FrameLocation, path: &str) -> u32 {
        self.media.push(Medium::new(config, place, &self.rng_factory, path));
        self.media.len() as u32 - 1
    }
}

/// Sending and receiving.
impl Network {
    /// Sends a packet from an interface. Drops are counted but, as on a real network, not reported
    /// to the sender.
    ///
    /// # Errors
    ///
    /// Fails if the payload is longer than [`PAYLOAD_MAX`].
    #[inline(always)]
    pub fn send<S: Scheduler>(
        &mut self,
        from: InterfaceId,
        header: &PacketHeader,
        payload: &[u8],
        sched: &mut S,
    ) -> Result<(), SendError> {
        if payload.len() > PAYLOAD_MAX {
            return Err(SendError::TooLong(payload.len()));
        }
        let interface = self.interfaces[from.0 as usize];
        let source_subnet = interface.subnet.0;
        let subnet = &self.subnets[source_subnet as usize];
        let medium = subnet.medium;
        let mut message = None;
        if self.packet_events.is_on {
            let to = self.interface_at(*header.destination.ip()).map(|to| self.interface(to).2);
            message = Some(self.packet_events.sent(interface.host, to, *header, payload));
        }
        if !interface.is_live() {
            let cause = DropCause::InterfaceDown;
            let lost = |message| PacketEvent::Lost { message, cause, missed_by: None };
            self.packet_events.list.extend(message.map(lost));
            self.media[medium as usize].counters.drop_one(cause);
            self.count_missed(interface.host);
            return Ok(());
        }
        let index = self.packets.insert(header, payload, from);
        if let Some(message) = message {
            self.packet_events.put(index, message);
        }
        let slot = self.packets.slot_mut(index);
        slot.medium = medium;
        // Any kind but `Router` tells `transmit` that this is the first hop.
        slot.target_kind = HopTarget::Interface;
        let destination = slot.destination;
        let prefix = subnet.prefix;
        if let Some(network) = interface.unrouted_network() {
            self.send_unrouted(index, source_subnet, network, sched);
        } else if destination == u32::MAX || destination == u32::from(prefix.broadcast()) {
            self.broadcast(index, source_subnet, HopTarget::Subnet, sched);
        } else if prefix.contains(Ipv4Addr::from(destination)) {
            self.packets.slot_mut(index).subnet = source_subnet;
            self.deliver_on(index, source_subnet, sched);
        } else if interface.host < self.first_multihomed
            || !self.is_own(interface.host, destination)
        {
            self.send_to_router(index, source_subnet, destination, sched);
        } else {
            // The destination is another interface of the sending host.
            self.packets.slot_mut(index).subnet = source_subnet;
            let holder = self.holder_anywhere(destination).unwrap_or(from.0);
            self.transmit(LOOPBACK, index, HopTarget::Interface, holder, interface.host, sched);
        }
        Ok(())
    }

    /// Handles an event whose payload has [`NETWORK_EVENT`] set. Returns a delivery for the world
    /// to process if the packet has arrived.
    #[inline]
    pub fn on_event<S: Scheduler>(&mut self, event: &Event, sched: &mut S) -> Option<Delivery> {
        assert!(event.payload & NETWORK_EVENT != 0);
        let index = event.payload & !NETWORK_EVENT;
        let slot = self.packets.slot(index);
        let (kind, target) = (slot.target_kind, slot.target);
        let medium = &mut self.media[slot.medium as usize];
        // The medium has gone down since the packet was put on it, even if it is up again.
        if medium.epoch != slot.epoch {
            self.drop_packet(index, DropCause::MediumDown);
            return None;
        }
        medium.counters.bytes_carried += u64::from(slot.wire_bytes());
        // The outcome is unpredictable either way, and two comparisons resolve sooner than a jump
        // table.
        if kind == HopTarget::Router {
            medium.counters.delivered += 1;
            self.forward(index, target, sched);
            return None;
        }
        if kind == HopTarget::Interface {
            let interface = &self.interfaces[target as usize];
            if interface.address != slot.destination || !interface.is_live() {
                if !interface.is_live() {
                    self.count_missed(interface.host);
                }
                self.drop_packet(index, DropCause::InterfaceDown);
                return None;
            }
            medium.counters.delivered += 1;
            let host = interface.host;
            sched.fold(self.packets.content_hash(index));
            let interface = InterfaceId(target);
            let packet = PacketHandle(index);
            return Some(Delivery::Unicast { host, interface, packet });
        }
        // The original of a copy for one listener has already been counted.
        medium.counters.delivered += u64::from(kind != HopTarget::Listener);
        self.on_broadcast(index, sched)
    }

    /// Handles the arrival of the broadcast in packet slot `index` at a subnet or at a router that
    /// forwards broadcasts.
    ///
    /// For a subnet, returns the delivery. For a router, forwards the broadcast and returns `None`.
    #[inline(never)]
    fn on_broadcast<S: Scheduler>(&mut self, index: u32, sched: &mut S) -> Option<Delivery> {
        let slot = self.packets.slot(index);
        let (kind, target, from) = (slot.target_kind, slot.target, slot.from);
        match kind {
            HopTarget::Subnet | HopTarget::SubnetRelayed => {
                if kind == HopTarget::Subnet && self.subnets[target as usize].relayed {
                    self.relay_from(index, target, sched);
                }
                sched.fold(self.packets.content_hash(index));
                let subnet = SubnetId(target);
                let packet = PacketHandle(index);
                Some(Delivery::Broadcast { subnet, from, packet, only: None })
            }
            HopTarget::Listener => {
                let subnet = SubnetId(slot.subnet);
                let packet = PacketHandle(index);
                Some(Delivery::Broadcast { subnet, from, packet, only: Some(ActorId(target)) })
            }
            HopTarget::Relay => {
                self.relay_onto(index, target, None, sched);
                self.packets.remove(index);
                None
            }
            HopTarget::Nowhere | HopTarget::Router | HopTarget::Interface => {
                unreachable!("packet {index} is no broadcast")
            }
        }
    }

    /// Prefetches the packet of an upcoming event into the CPU cache. Affects only performance.
    #[inline(always)]
    pub fn prefetch(&self, payload: u32) {
        assert!(payload & NETWORK_EVENT != 0);
        let index = payload & !NETWORK_EVENT;
        self.packets.prefetch(index);
        if self.interfaces.len() > INTERFACES_CACHED {
            self.prefetch_addressees(index);
        }
    }

    /// Prefetches the state that sending from `interface` will need.
    pub(crate) fn prefetch_interface(&self, interface: InterfaceId) {
        prefetch(&self.interfaces[interface.0 as usize]);
    }

    /// Prefetches the data that will be needed to deliver upcoming packets. Call this after
    /// prefetching the packet in slot `index`.
    ///
    /// Delivery reads the packet, then its entry in the address table, then the interface, and each
    /// read depends on the previous one. The last two are therefore prefetched for packets that
    /// were passed to earlier calls. Prefetching for a packet that has since been freed is
    /// harmless.
    #[inline(never)]
    fn prefetch_addressees(&self, index: u32) {
        let [for_entry, for_interface] = self.prefetch_history.shift(index).map(|index| {
            let slot = self.packets.slot(index);
            self.subnets.get(slot.subnet as usize).map(|subnet| (subnet, slot.destination))
        });
        if let Some((subnet, address)) = for_entry {
            subnet.addresses.prefetch(address & !subnet.prefix.mask());
        }
        let holder = for_interface.and_then(|(subnet, address)| subnet.holder(address));
        if let Some(interface) = holder.and_then(|holder| self.interfaces.get(holder as usize)) {
            prefetch(interface);
        }
    }

    /// Returns a view of a packet that has been delivered and not yet released.
    #[inline(always)]
    pub fn packet(&self, handle: PacketHandle) -> PacketView<'_> {
        PacketView {
            header: self.packets.header(handle.0),
            payload: self.packets.payload(handle.0),
        }
    }

    /// Copies the payload of a delivered packet to `buffer`, and returns the copy.
    #[inline]
    pub(crate) fn copy_payload<'a>(
        &self,
        handle: PacketHandle,
        buffer: &'a mut [u8; PAYLOAD_MAX],
    ) -> &'a [u8] {
        self.packets.copy_payload(handle.0, buffer)
    }

    /// Frees a delivered packet. The handle must not be used afterwards.
    #[inline]
    pub fn release(&mut self, handle: PacketHandle) {
        self.packets.remove(handle.0);
    }

    /// Returns `true` if `interface` receives the broadcast `handle`.
    ///
    /// The interface must be up and on the broadcast's subnet. The sender does not receive its own
    /// broadcast, and neither does an interface that a partition separates from the sender. Only a
    /// broadcast to 255.255.255.255 passes between different IP networks on one subnet.
    pub fn receives_broadcast(
        &mut self,
        handle: PacketHandle,
        interface: InterfaceId,
        now: SimTime,
    ) -> bool {
        let slot = self.packets.slot(handle.0);
        let listener = self.interfaces[interface.0 as usize];
        if !listener.is_live() || listener.subnet.0 != slot.subnet || interface == slot.from {
            return false;
        }
        if !self.accepts_broadcast(listener, Ipv4Addr::from_bits(slot.destination)) {
            return false;
        }
        if self.rules.any_active(now) {
            let port = Some((self.packets.header(handle.0).destination.port(), true));
            let between =
                PacketAttributes::between(self.interfaces[slot.from.0 as usize], listener);
            if let Some(cause) = self.rules.block(&PacketAttributes { port, ..between }, now) {
                self.miss_broadcast(handle, listener.host, cause);
                return false;
            }
        }
        self.mark_taken(handle, listener.host);
        true
    }

    /// Returns `true` if a fault on some host may affect the broadcasts that the host receives. If
    /// so, call [`Network::impair_broadcast`] for each recipient of a broadcast.
    #[inline]
    pub fn impairs_receivers(&mut self, now: SimTime) -> bool {
        self.rules.impairs_receivers(now)
    }

    /// Applies the packet faults on `host` to the broadcast `handle`, which has just arrived. Call
    /// this at most once for each host.
    ///
    /// Returns `true` if the host receives the broadcast now. A delayed or duplicated broadcast
    /// arrives later, as a [`Delivery::Broadcast`] for that host only.
    pub fn impair_broadcast<S: Scheduler>(
        &mut self,
        handle: PacketHandle,
        host: ActorId,
        sched: &mut S,
    ) -> bool {
        let slot = self.packets.slot(handle.0);
        let now = sched.now();
        if self.interfaces[slot.from.0 as usize].host == host {
            return true;
        }
        let actor = self.subnets[slot.subnet as usize].actor;
        let fate = self.rules.receiver_fate(host, SubnetId(slot.subnet), now);
        if let Some(cause) = fate.dropped {
            self.miss_broadcast(handle, host, cause);
            return false;
        }
        let is_delayed = !fate.extra_delay.is_zero();
        for _ in 0..u8::from(is_delayed) + u8::from(fate.duplicate) {
            let copy = self.duplicate(handle.0);
            let slot = self.packets.slot_mut(copy);
            (slot.target_kind, slot.target) = (HopTarget::Listener, host.0);
            sched.schedule(now + fate.extra_delay, actor, NETWORK_EVENT | copy);
        }
        !is_delayed
    }

    /// Sends a packet from the subnet `from` to the first router on the way to `address`.
    #[inline(always)]
    fn send_to_router<S: Scheduler>(&mut self, index: u32, from: u32, address: u32, sched: &mut S) {
        let Some(to) = self.prefixes.find(address) else {
            return self.drop_packet(index, DropCause::NoRoute);
        };
        let Hop::Router { medium, router, actor } = self.next_hop(from as usize, to) else {
            return self.drop_stranded(index, from as usize, to);
        };
        self.packets.slot_mut(index).subnet = to.0;
        self.transmit(medium, index, HopTarget::Router, router.0, actor, sched);
    }

    /// Forwards a packet that has arrived at `router`.
    #[inline]
    fn forward<S: Scheduler>(&mut self, index: u32, router: u32, sched: &mut S) {
        let slot = self.packets.slot_mut(index);
        if slot.ttl <= 1 {
            return self.drop_at_router(index, RouterId(router), None);
        }
        slot.ttl -= 1;
        let (subnet, destination) = (slot.subnet, slot.destination);
        let node = self.routes.node_of(RouterId(router));
        match self.next_hop(node, SubnetId(subnet)) {
            // A router that is down has no routes.
            Hop::Unreachable => {
                self.drop_at_router(index, RouterId(router), Some(SubnetId(subnet)))
            }
            Hop::Deliver => {
                let prefix = self.subnets[subnet as usize].prefix;
                if destination != u32::from(prefix.broadcast()) {
                    self.deliver_on(index, subnet, sched);
                } else if self.routers[router as usize].config.directed_broadcasts {
                    self.broadcast(index, subnet, HopTarget::SubnetRelayed, sched);
                } else {
                    self.drop_packet(index, DropCause::BroadcastRefused);
                }
            }
            Hop::Router { medium, router, actor } => {
                self.transmit(medium, index, HopTarget::Router, router.0, actor, sched);
            }
        }
    }

    /// Drops a packet that `router` cannot forward. `unreachable` is the subnet to which the router
    /// has no route, or `None` if the packet's time to live has expired.
    #[cold]
    fn drop_at_router(&mut self, index: u32, router: RouterId, unreachable: Option<SubnetId>) {
        if !self.routers[router.index()].up {
            self.outages.count(Carrier::Router(router));
            return self.drop_packet(index, DropCause::RouterDown);
        }
        match unreachable {
            Some(subnet) => self.drop_stranded(index, self.routes.node_of(router), subnet),
            None => self.drop_packet(index, DropCause::TtlExpired),
        }
    }

    /// Puts a packet on its destination subnet.
    #[inline(always)]
    fn deliver_on<S: Scheduler>(&mut self, index: u32, subnet_index: u32, sched: &mut S) {
        if self.subnets[subnet_index as usize].tracking != ArpTracking::Nothing
            && self.is_lost_to_arp(index, SubnetId(subnet_index), sched)
        {
            return;
        }
        let slot = self.packets.slot(index);
        let from = slot.from;
        let subnet = &self.subnets[subnet_index as usize];
        let Some(holder) = subnet.holder(slot.destination).filter(|h| h & ROUTER_BIT == 0) else {
            // The address is unassigned or belongs to a router, which runs no services.
            self.packets.slot_mut(index).medium = subnet.medium;
            return self.drop_packet(index, DropCause::NoHost);
        };
        // A router's response for an offline address also goes to the interface in `from`.
        let is_to_itself = holder == from.0 && slot.target_kind != HopTarget::Router;
        let medium = if is_to_itself { LOOPBACK } else { subnet.medium };
        let actor = self.interfaces[holder as usize].host;
        self.transmit(medium, index, HopTarget::Interface, holder, actor, sched);
    }

    fn broadcast<S: Scheduler>(
        &mut self,
        index: u32,
        subnet_index: u32,
        kind: HopTarget,
        sched: &mut S,
    ) {
        let subnet = &self.subnets[subnet_index as usize];
        let (medium, actor) = (subnet.medium, subnet.actor);
        self.packets.slot_mut(index).subnet = subnet_index;
        self.transmit(medium, index, kind, subnet_index, actor, sched);
    }

    /// Relays a broadcast through every router on `subnet` that forwards broadcasts.
    fn relay_from<S: Scheduler>(&mut self, index: u32, subnet: u32, sched: &mut S) {
        for i in 0..self.subnets[subnet as usize].routers.len() {
            let router = self.subnets[subnet as usize].routers[i];
            let relay = &self.routers[router.0 as usize];
            if !relay.up || !relay.config.forward_broadcasts || self.packets.slot(index).ttl <= 1 {
                continue;
            }
            self.relay_onto(index, router.0, Some(subnet), sched);
            for link_index in 0..self.routers[router.0 as usize].links.len() {
                let link =
                    &self.links[self.routers[router.0 as usize].links[link_index].0 as usize];
                let (medium, other) = link.leaving(router);
                let copy = self.relayed_copy(index, router.0);
                let actor = self.routers[other.0 as usize].actor;
                self.transmit(medium, copy, HopTarget::Relay, other.0, actor, sched);
            }
        }
    }

    /// Puts a copy of a broadcast on each of a router's subnets other than `except`.
    fn relay_onto<S: Scheduler>(
        &mut self,
        index: u32,
        router: u32,
        except: Option<u32>,
        sched: &mut S,
    ) {
        let relay = &self.routers[router as usize];
        if !relay.up || !relay.config.forward_broadcasts || self.packets.slot(index).ttl <= 1 {
            return;
        }
        for i in 0..relay.attached.len() {
            let subnet = self.routers[router as usize].attached[i].0.0;
            if Some(subnet) != except {
                let copy = self.relayed_copy(index, router);
                self.broadcast(copy, subnet, HopTarget::SubnetRelayed, sched);
            }
        }
    }

    /// Returns the slot of the copy of a broadcast that `router` relays.
    fn relayed_copy(&mut self, index: u32, router: u32) -> u32 {
        let copy = self.duplicate(index);
        let slot = self.packets.slot_mut(copy);
        // `transmit` takes the target of the previous hop for the forwarding router.
        (slot.ttl, slot.target_kind, slot.target) = (slot.ttl - 1, HopTarget::Router, router);
        copy
    }

    /// Puts a packet on a medium, toward `target`. The event of its arrival goes to `actor`.
    #[inline(always)]
    fn transmit<S: Scheduler>(
        &mut self,
        medium_index: u32,
        index: u32,
        kind: HopTarget,
        target: u32,
        actor: ActorId,
        sched: &mut S,
    ) {
        let slot = self.packets.slot_mut(index);
        let medium = &mut self.media[medium_index as usize];
        // A packet whose previous hop ended at a router is being forwarded by that router.
        let forwarder = (slot.target_kind == HopTarget::Router).then_some(RouterId(slot.target));
        (slot.medium, slot.epoch, slot.target_kind, slot.target) =
            (medium_index, medium.epoch, kind, target);
        let now = sched.now();
        let is_observed = self.capture.0.is_some() || !self.watches.is_empty();
        if medium.plain && medium.up && !self.rules.any_active(now) && !is_observed {
            self.sent += 1;
            medium.counters.sent += 1;
            medium.counters.bytes += u64::from(slot.wire_bytes());
            let payload = NETWORK_EVENT | index;
            match medium.channel {
                Some(channel) => sched.schedule_on(channel, actor, payload),
                None => sched.schedule(now + medium.config.delay.0, actor, payload),
            };
            return;
        }
        if forwarder.is_none() && self.capture.0.is_some() {
            self.identifications.assign(index);
        }
        if !self.watches.is_empty()
            && forwarder.is_none()
            && medium_index != LOOPBACK
            && self.count_or_hold(Departure { medium: medium_index, packet: index, actor })
        {
            return;
        }
        self.transmit_slow_path(
            medium_index,
            index,
            actor,
            forwarder,
            Transmission::Original,
            sched,
        );
    }

    /// Puts a packet on a medium in the general case.
    ///
    /// This path is needed when the medium is down or has random effects or a queue, when a fault
    /// rule is active, or when frames are being captured.
    #[inline(never)]
    fn transmit_slow_path<S: Scheduler>(
        &mut self,
        medium_index: u32,
        index: u32,
        actor: ActorId,
        forwarder: Option<RouterId>,
        transmission: Transmission,
        sched: &mut S,
    ) {
        let now = sched.now();
        let mut fate = self.packet_fate(medium_index, index, now);
        let is_original = transmission == Transmission::Original;
        let is_first_hop = forwarder.is_none() && is_original && medium_index != LOOPBACK;
        if is_first_hop && self.rules.may_select_messages() {
            self.apply_message_rules(index, now, &mut fate);
        }
        let bytes = self.packets.slot(index).wire_bytes();
        let medium = &mut self.media[medium_index as usize];
        self.sent += 1;
        medium.counters.sent += 1;
        medium.counters.bytes += u64::from(bytes);
        let mut arrival = Arrival::Fixed;
        if fate.dropped.is_none() {
            arrival = medium.arrival(now, bytes, fate.extra_delay);
            if arrival == Arrival::QueueFull {
                fate.dropped = Some(DropCause::QueueFull);
            }
        }
        if let Some(capture) = self.capture.0.as_mut().filter(|_| medium_index != LOOPBACK) {
            let slot = self.packets.slot(index);
            let host = |interface: u32| Station::Host(self.interfaces[interface as usize].host);
            capture.frame(&Frame {
                sender: forwarder.map_or_else(|| host(slot.from.0), Station::Router),
                receiver: match slot.target_kind {
                    HopTarget::Interface => Some(host(slot.target)),
                    HopTarget::Router => Some(Station::Router(RouterId(slot.target))),
                    _ => None,
                },
                identification: self.identifications.get(index),
                time: now,
                place: medium.place,
                header: self.packets.header(index),
                payload: self.packets.payload(index),
                dropped: fate.dropped,
            });
        }
        if let Some(cause) = fate.dropped {
            return self.drop_packet(index, cause);
        }
        let payload = NETWORK_EVENT | index;
        match (arrival, medium.channel) {
            (Arrival::At(at), _) => sched.schedule(at, actor, payload),
            (_, Some(channel)) => sched.schedule_on(channel, actor, payload),
            (_, None) => sched.schedule(now + medium.config.delay.0, actor, payload),
        };
        if fate.duplicate && is_original {
            medium.counters.duplicated += 1;
            let copy = self.duplicate(index);
            self.transmit_slow_path(
                medium_index,
                copy,
                actor,
                forwarder,
                Transmission::Duplicate,
                sched,
            );
        }
    }

    /// Determines the effect of the medium and the active rules on a packet.
    fn packet_fate(&mut self, medium_index: u32, index: u32, now: SimTime) -> PacketFate {
        if medium_index == LOOPBACK {
            return PacketFate::PASS;
        }
        let medium = &mut self.media[medium_index as usize];
        if !medium.up {
            return PacketFate { dropped: Some(DropCause::MediumDown), ..PacketFate::PASS };
        }
        let place = medium.place;
        let mut fate = medium.draw_fate();
        if fate.dropped.is_none() && self.rules.any_active(now) {
            let slot = self.packets.slot(index);
            let sender = &self.interfaces[slot.from.0 as usize];
            let is_broadcast = matches!(
                slot.target_kind,
                HopTarget::Subnet | HopTarget::SubnetRelayed | HopTarget::Relay
            );
            let subnet = Some(SubnetId(slot.subnet));
            let holder = self.holder_anywhere(slot.destination).filter(|_| !is_broadcast);
            let host = holder.map(|holder| self.interfaces[holder as usize].host);
            // A broadcast within a subnet is checked for each listener, in `receives_broadcast`.
            let is_local_broadcast = is_broadcast && sender.subnet.0 == slot.subnet;
            let packet = PacketAttributes {
                place,
                source: (sender.subnet, sender.host),
                destination: (subnet.filter(|_| !is_local_broadcast), host),
                port: Some((self.packets.header(index).destination.port(), is_broadcast)),
            };
            self.rules.apply(&packet, now, &mut fate);
        }
        fate
    }

    /// Applies the rules that select single messages, and flips the payload bits that they corrupt.
    #[cold]
    fn apply_message_rules(&mut self, index: u32, now: SimTime, fate: &mut PacketFate) {
        let ends = self.ends_of(index);
        let (header, payload) = (self.packets.header(index), self.packets.payload(index));
        let message = PacketView { header, payload };
        for bit in self.rules.apply_to_message(ends, message, now, fate) {
            self.packets.payload_mut(index)[bit / 8] ^= 1 << (bit % 8);
        }
    }

    /// Returns the sender of a packet, and the host that has its destination address.
    fn ends_of(&self, index: u32) -> (ActorId, Option<ActorId>) {
        let slot = self.packets.slot(index);
        let host = |interface: u32| self.interfaces[interface as usize].host;
        (host(slot.from.0), self.holder_anywhere(slot.destination).map(host))
    }

    /// Copies a packet and returns the slot of the copy, which is tracked as the same message.
    fn duplicate(&mut self, index: u32) -> u32 {
        let copy = self.packets.duplicate(index);
        self.packet_events.copied(index, copy);
        if self.capture.0.is_some() {
            self.identifications.set(copy, self.identifications.get(index));
        }
        copy
    }

    /// Counts a packet dropped because an interface of `host` is down.
    #[cold]
    fn count_missed(&mut self, host: ActorId) {
        *self.missed.entry(host).or_default() += 1;
    }

    /// Records that a fault keeps the broadcast `handle` from `host`. Other hosts may still receive it.
    fn miss_broadcast(&mut self, handle: PacketHandle, host: ActorId, cause: DropCause) {
        self.packet_events.lost(handle.0, cause, Some(host));
        self.dropped_off_media += 1;
    }

    /// Frees a packet, and counts the drop for the medium that its slot names.
    fn drop_packet(&mut self, index: u32, cause: DropCause) {
        self.mark_lost(PacketHandle(index), cause);
        let medium = &mut self.media[self.packets.slot(index).medium as usize];
        medium.counters.drop_one(cause);
        let no_receiver =
            [DropCause::NoHost, DropCause::InterfaceDown, DropCause::BroadcastRefused];
        self.lost += u64::from(!no_receiver.contains(&cause));
        if let (DropCause::MediumDown, FrameLocation::Link { link, .. }) = (cause, medium.place) {
            self.outages.count(Carrier::Link(link));
        }
        self.packets.remove(index);
    }

    fn is_own(&self, host: ActorId, address: u32) -> bool {
        self.holder_anywhere(address).is_some_and(|h| self.interfaces[h as usize].host == host)
    }

    /// Returns the index of the host interface that has `address`, on any subnet. Never returns a
    /// router.
    fn holder_anywhere(&self, address: u32) -> Option<u32> {
        if let Some(&holder) = self.unrouted.get(&address) {
            return Some(holder);
        }
        let subnet = self.prefixes.find(address)?;
        self.subnets[subnet.0 as usize].holder(address).filter(|h| h & ROUTER_BIT == 0)
    }
}

/// Fault injection.
impl Network {
    /// Brings a link up or down.
    ///
    /// Packets in flight are lost when it goes down. Routes are updated immediately, as if the
    /// routing protocol had converged.
    pub fn set_link_up(&mut self, link: LinkId, up: bool, now: SimTime) {
        for medium in self.links[link.0 as usize].media {
            self.media[medium as usize].set_up(up, now);
        }
        self.outages.set(Carrier::Link(link), up);
        self.update_routes(Carrier::Link(link));
    }

    /// Brings a router up or down. Packets that reach it while it is down are lost.
    pub fn set_router_up(&mut self, router: RouterId, up: bool) {
        self.routers[router.0 as usize].up = up;
        if !up {
            self.flush_arp_cache(Station::Router(router));
        }
        self.outages.set(Carrier::Router(router), up);
        self.update_routes(Carrier::Router(router));
    }

    /// Allows or forbids the routes over the connection of `router` to `subnet`.
    pub fn set_attachment_up(&mut self, router: RouterId, subnet: SubnetId, up: bool) {
        self.outages.set(Carrier::Attachment(router, subnet), up);
        self.update_routes(Carrier::Attachment(router, subnet));
    }

    /// Brings an interface up or down. While down, it neither sends nor receives.
    pub fn set_interface_up(&mut self, interface: InterfaceId, up: bool) {
        self.interfaces[interface.0 as usize].up = up;
        if !up {
            self.flush_arp_cache(Station::Host(self.interfaces[interface.0 as usize].host));
        }
    }

    /// Unplugs the cable of an interface, or plugs it in again. An unplugged interface stays down,
    /// whatever [`Network::set_interface_up`] says.
    pub fn set_unplugged(&mut self, interface: InterfaceId, is_unplugged: bool) {
        self.interfaces[interface.0 as usize].is_unplugged = is_unplugged;
        if is_unplugged {
            self.flush_arp_cache(Station::Host(self.interfaces[interface.0 as usize].host));
        }
    }

    /// Returns `true` if an interface is up and plugged in, as it is initially.
    pub fn is_interface_up(&self, interface: InterfaceId) -> bool {
        self.interfaces[interface.0 as usize].has_link()
    }

    /// Returns `true` if a packet from `from` can currently reach `to`: both interfaces and the
    /// path between them are up, and no partition separates them.
    ///
    /// Does not update any counters.
    pub fn can_deliver(&self, from: InterfaceId, to: InterfaceId, now: SimTime) -> bool {
        let [a, b] = [from, to].map(|i| self.interfaces[i.0 as usize]);
        let share_network = match (a.unrouted_network(), b.unrouted_network()) {
            (None, None) => true,
            (one, other) => one == other && a.subnet == b.subnet,
        };
        a.is_live()
            && b.is_live()
            && share_network
            && self.is_reachable(a.subnet, b.subnet)
            && self.rules.blocking_rule(&PacketAttributes::between(a, b), now).is_none()
    }

    /// Returns `true` if a link or router is down, or a fault rule is active at `now`.
    pub fn has_faults(&self, now: SimTime) -> bool {
        self.outages.any() || self.rules.effects(now).next().is_some()
    }

    /// Adds a fault rule, which takes effect automatically during its time window.
    pub fn add_rule(&mut self, rule: Rule) -> RuleId {
        self.rules.add(rule, &self.rng_factory)
    }

    /// Ends a rule early, at `now`.
    pub fn end_rule(&mut self, rule: RuleId, now: SimTime) {
        self.rules.end(rule, now);
    }

    /// Returns a rule and the counters of its effects so far.
    pub fn rule(&self, rule: RuleId) -> (&Rule, RuleCounters) {
        self.rules.get(rule)
    }
}

/// Observation and statistics.
impl Network {
    /// Installs or removes the frame capture, and returns the previous one.
    pub fn set_capture(&mut self, capture: Option<Box<dyn Capture>>) -> Option<Box<dyn Capture>> {
        std::mem::replace(&mut self.capture.0, capture)
    }

    /// Enables or disables the recording of a `PacketEvent` whenever a message is sent, processed
    /// or lost.
    pub fn set_packet_tracking(&mut self, on: bool) {
        self.packet_events.set_enabled(on);
    }

    /// Returns the packet events recorded since the caller last cleared the list.
    pub fn packet_events(&mut self) -> &mut Vec<PacketEvent> {
        &mut self.packet_events.list
    }

    /// Records that host `by` put a delivered packet into a queue.
    #[inline]
    pub(crate) fn mark_queued(&mut self, packet: PacketHandle, by: ActorId) {
        self.packet_events.mark(packet.0, |message| PacketEvent::Queued { message, by });
    }

    /// Records that host `by` processed a delivered packet.
    #[inline]
    pub fn mark_taken(&mut self, packet: PacketHandle, by: ActorId) {
        self.packet_events.mark(packet.0, |message| PacketEvent::Taken { message, by });
    }

    /// Records that no host will process the packet, for the given cause.
    pub fn mark_lost(&mut self, packet: PacketHandle, cause: DropCause) {
        self.packet_events.lost(packet.0, cause, None);
    }

    /// Returns a link's counters for the forward and the reverse direction.
    pub fn link_counters(&self, link: LinkId) -> [MediumCounters; 2] {
        self.links[link.0 as usize].media.map(|m| self.media[m as usize].counters)
    }

    /// Returns the number of packets that were dropped because the link or router `carrier` was
    /// down.
    ///
    /// If several links or routers are down, each dropped packet counts for only one of them.
    pub fn stopped_by(&self, carrier: Carrier) -> u64 {
        self.outages.stopped_by(carrier)
    }

    /// Returns the number of packets to or from `host` that were dropped because its interface was
    /// down.
    pub fn missed(&self, host: ActorId) -> u64 {
        self.missed.get(&host).copied().unwrap_or(0)
    }

    /// Returns the sum of the counters of all subnets and links. Packets are counted per hop, not
    /// end to end.
    pub fn totals(&self) -> MediumCounters {
        let mut sum = MediumCounters::default();
        self.media.iter().for_each(|m| sum.add(&m.counters));
        sum
    }

    /// Returns the `sent` counter of [`Network::totals`] in constant time.
    pub fn packets_sent(&self) -> u64 {
        self.sent
    }

    /// Returns the number of all drops. Beyond those of [`Network::totals`], these are the pings and ARP
    /// packets that faults have dropped, and a broadcast for each host that a fault has kept it from.
    pub fn packets_dropped(&self) -> u64 {
        self.totals().dropped_total() + self.dropped_off_media
    }

    /// Compares the running totals with the counters that they sum up.
    pub(crate) fn assert_consistent(&self) {
        assert_eq!(self.sent, self.totals().sent);
        self.rules.assert_consistent();
    }

    /// Returns a counter that increases whenever a packet is lost in transit or affected by a
    /// fault.
    ///
    /// A packet does not count if it was dropped only because no host was there to receive it.
    pub fn disturbance_count(&self) -> u64 {
        self.lost + self.rules.acted()
    }

    /// Returns the address range of a subnet.
    pub fn prefix(&self, subnet: SubnetId) -> Prefix {
        self.subnets[subnet.0 as usize].prefix
    }

    /// Returns the number of interfaces. Their ids are consecutive from zero.
    pub fn interface_count(&self) -> usize {
        self.interfaces.len()
    }

    /// Returns an interface's subnet, address and host.
    #[inline]
    pub fn interface(&self, interface: InterfaceId) -> (SubnetId, Ipv4Addr, ActorId) {
        let i = &self.interfaces[interface.0 as usize];
        (i.subnet, Ipv4Addr::from(i.address), i.host)
    }

    /// Returns the interface that currently has `address`, if any.
    pub fn interface_at(&self, address: Ipv4Addr) -> Option<InterfaceId> {
        self.holder_anywhere(u32::from(address)).map(InterfaceId)
    }

    /// Returns `true` if a host could take `address`: it belongs to a subnet and no host or router
    /// has it.
    pub fn is_free(&self, address: Ipv4Addr) -> bool {
        let subnet = self.subnet_of(address).map(|id| &self.subnets[id.0 as usize]);
        subnet.is_some_and(|subnet| subnet.check_free(address).is_ok())
    }

    /// Returns the first unassigned host address in `subnet`, or `None` if the subnet is full.
    pub fn first_free(&mut self, subnet: SubnetId) -> Option<Ipv4Addr> {
        self.subnets[subnet.0 as usize].first_free()
    }

    /// Returns the subnet that contains `address`, if any.
    pub fn subnet_of(&self, address: Ipv4Addr) -> Option<SubnetId> {
        self.prefixes.find(u32::from(address))
    }

    /// Returns the number of packets that are in flight, or delivered and not yet released.
    pub fn packets_live(&self) -> usize {
        self.packets.live()
    }

    /// Returns the memory that the network uses in bytes.
    pub fn memory_bytes(&self) -> usize {
        let tables: usize = self.subnets.iter().map(|s| s.addresses.memory_bytes()).sum();
        tables
            + self.packets.memory_bytes()
            + self.routes.memory_bytes()
            + self.interfaces.capacity() * size_of::<Interface>()
            + self.media.capacity() * size_of::<Medium>()
    }
}
