//! The last hop of a packet on a subnet whose addresses may move or be offline: ARP caches,
//! announcements, and the responses for offline addresses.
//!
//! Only a subnet that has a virtual address, or a setting that needs ARP, takes this path.

use super::{LOOPBACK, NETWORK_EVENT, Network};
use crate::net::arp::{ArpAging, ArpCaches, ArpConfig, ArpUse, NextHop, OfflineAddresses};
use crate::net::capture::Station;
use crate::net::counters::DropCause;
use crate::net::outage::Carrier;
use crate::net::packet::{HopTarget, PacketHeader, TcpSegment, Transport};
use crate::net::rules::PacketAttributes;
use crate::net::stream::reset_for_unknown_stream;
use crate::net::topology::{ArpTracking, Interface, InterfaceId, RouterId, SubnetId};
use std::net::Ipv4Addr;
use winstorm_base::{ActorId, Scheduler, SimDuration, SimTime, SortedMap, SortedSet};

/// The time after which Linux gives up resolving an address: three requests, one second apart (arp(7)).
const RESOLUTION_TAKES: SimDuration = SimDuration::from_secs(3);

/// The number of requests with which a host probes for an address (RFC 5227 section 1.1, `PROBE_NUM`).
const PROBES: usize = 3;

/// The number of echo requests that make one test of a router. No source gives it.
const PINGS: usize = 3;

/// The ARP state of a network.
#[derive(Clone, Default)]
pub(super) struct Neighbors {
    caches: ArpCaches,
    /// The addresses that hosts have announced.
    virtual_addresses: SortedSet<Ipv4Addr>,
    /// The interface through which each host has an entry for a virtual address on a subnet.
    senders: SortedMap<(ActorId, SubnetId), InterfaceId>,
    /// Whether each host ages its entries as Windows NT does. A host beyond the end probes them.
    ages_like_nt: Vec<bool>,
    /// The hosts that tell their TCP when their own ARP requests go unanswered.
    reporting_hosts: SortedSet<ActorId>,
}

impl Network {
    /// Sets how `subnet` treats addresses that move or are offline.
    pub fn set_arp_config(&mut self, subnet: SubnetId, config: ArpConfig) {
        let subnet = &mut self.subnets[subnet.index()];
        subnet.arp = config;
        if config.offline_addresses != OfflineAddresses::Silent {
            subnet.tracking = ArpTracking::AllAddresses;
        }
    }

    /// Gives `host` the ARP cache of Windows before Vista, instead of [`ArpAging::Probing`].
    pub fn use_nt_arp_aging(&mut self, host: ActorId) {
        let flags = &mut self.neighbors.ages_like_nt;
        flags.resize(flags.len().max(host.0 as usize + 1), false);
        flags[host.0 as usize] = true;
    }

    /// Makes a TCP segment from `interface` to an offline address on its own subnet fail as unreachable,
    /// as it does on Linux.
    pub(crate) fn report_arp_failures(&mut self, interface: InterfaceId) {
        let (subnet, _, host) = self.interface(interface);
        self.neighbors.reporting_hosts.insert(host);
        let tracking = &mut self.subnets[subnet.index()].tracking;
        *tracking = ArpTracking::Selected.max(*tracking);
    }

    /// Announces with a gratuitous ARP request that `holder` has taken its address.
    pub(crate) fn announce(&mut self, holder: InterfaceId, now: SimTime) {
        let (subnet, address, host) = self.interface(holder);
        self.neighbors.virtual_addresses.insert(address);
        let tracking = &mut self.subnets[subnet.index()].tracking;
        *tracking = ArpTracking::Selected.max(*tracking);
        for station in self.neighbors.caches.stations_with(address) {
            if self.hears_announcement(station, holder, now) {
                self.neighbors.caches.hear_move(address, station, host, now);
            } else {
                self.neighbors.caches.miss_move(address, station);
            }
        }
    }

    /// Does what `host` does when its link returns: it starts with an empty ARP cache, and announces its
    /// virtual addresses again (RFC 5227 sections 2.1 and 2.3).
    pub fn restart_arp(&mut self, host: ActorId, now: SimTime) {
        self.flush_arp_cache(Station::Host(host));
        for address in Vec::from_iter(self.neighbors.virtual_addresses.iter().copied()) {
            let Some(holder) = self.interface_at(address) else { continue };
            if self.interfaces[holder.0 as usize].host == host {
                self.announce(holder, now);
            }
        }
    }

    /// Returns the station whose outdated ARP entry has sent packets from `host` to `address` the wrong
    /// way at or after `since`: `host` itself, or a router on the subnet of `address`.
    pub fn outdated_arp_entry(
        &self,
        host: ActorId,
        address: Ipv4Addr,
        since: SimTime,
    ) -> Option<Station> {
        let subnet = self.subnet_of(address)?;
        let stations = if self.neighbors.senders.contains_key(&(host, subnet)) {
            vec![Station::Host(host)]
        } else {
            self.subnets[subnet.index()].routers.iter().copied().map(Station::Router).collect()
        };
        let caches = &self.neighbors.caches;
        stations
            .into_iter()
            .find(|&station| caches.last_misdirected(address, station) >= Some(since))
    }

    /// Returns the number of ARP entries that the network keeps.
    pub fn arp_entry_count(&self) -> usize {
        self.neighbors.caches.len()
    }

    /// Empties the ARP cache of a station that has lost its link or its power.
    pub(super) fn flush_arp_cache(&mut self, station: Station) {
        // No other entry can be outdated.
        for &address in &self.neighbors.virtual_addresses {
            self.neighbors.caches.forget(address, station);
        }
    }

    /// Consults the ARP cache of the station that puts the packet `index` on `subnet`. Returns `true` if
    /// the packet has been dropped, and `false` if it is to be sent as usual.
    #[inline(never)]
    pub(super) fn is_lost_to_arp<S: Scheduler>(
        &mut self,
        index: u32,
        subnet: SubnetId,
        sched: &mut S,
    ) -> bool {
        let header = self.packets.header(index);
        let address = *header.destination.ip();
        let slot = self.packets.slot(index);
        let from = slot.from;
        let router = (slot.target_kind == HopTarget::Router).then_some(RouterId(slot.target));
        let (.., sender) = self.interface(from);
        let is_own_segment = router.is_none() && header.transport != Transport::Udp;
        let is_tracked = self.subnets[subnet.index()].tracking == ArpTracking::AllAddresses
            || self.neighbors.virtual_addresses.contains(&address)
            || is_own_segment && self.neighbors.reporting_hosts.contains(&sender);
        if !is_tracked {
            return false;
        }
        let holder = self.interface_at(address).map(|holder| self.interfaces[holder.0 as usize]);
        let holder = holder.filter(|holder| holder.is_live()).map(|holder| holder.host);
        if holder == Some(sender) {
            return false;
        }

        let (station, aging) = match router {
            Some(router) => {
                (Station::Router(router), self.routers[router.index()].config.arp_aging)
            }
            None => {
                self.neighbors.senders.insert((sender, subnet), from);
                let is_nt = self.neighbors.ages_like_nt.get(sender.0 as usize) == Some(&true);
                (Station::Host(sender), if is_nt { ArpAging::NT } else { ArpAging::Probing })
            }
        };
        let packet = ArpUse { station, aging, address, holder, confirms: is_own_segment };
        match self.neighbors.caches.resolve(packet, sched.now(), &self.rng_factory) {
            NextHop::FormerHolder if holder.is_some() => {
                self.packets.slot_mut(index).medium = self.subnets[subnet.index()].medium;
                self.drop_packet(index, DropCause::OutdatedArpEntry);
                true
            }
            NextHop::Holder | NextHop::FormerHolder => false,
            NextHop::Unresolved => {
                self.respond_for_offline_address(header, from, router, subnet, sched);
                false
            }
        }
    }

    /// Returns `true` if one of the ARP probes of `prober` arrives at `holder`, and the reply arrives too.
    /// The state of the interfaces themselves is ignored.
    pub(crate) fn completes_arp_probe(
        &mut self,
        prober: InterfaceId,
        holder: InterfaceId,
        now: SimTime,
    ) -> bool {
        (0..PROBES).any(|_| {
            self.delivers_arp(prober, holder, true, now)
                && self.delivers_arp(holder, prober, false, now)
        })
    }

    /// Returns whether a router on the subnet of `interface` replies to one of three pings from there, or
    /// `None` if the subnet has no router. The pings take no time, and appear in no capture.
    pub(crate) fn pings_router(&mut self, interface: InterfaceId, now: SimTime) -> Option<bool> {
        let own = self.interfaces[interface.0 as usize];
        let routers = &self.subnets[own.subnet.index()].routers;
        if routers.is_empty() {
            return None;
        }
        if !own.is_live() {
            return Some(false);
        }
        let failure_of = |router: RouterId| {
            let carriers = [Carrier::Router(router), Carrier::Attachment(router, own.subnet)];
            carriers.into_iter().find(|&carrier| self.outages.severity(carrier) != 0)
        };
        let Some(router) = routers.iter().copied().find(|&router| failure_of(router).is_none())
        else {
            for failure in Vec::from_iter(routers.iter().copied().filter_map(failure_of)) {
                self.outages.count(failure);
                self.dropped_off_media += 1;
            }
            return Some(false);
        };
        let gateway = Interface { host: self.routers[router.index()].actor, ..own };
        let is_answered =
            |_| self.delivers(own, gateway, false, now) && self.delivers(gateway, own, false, now);
        Some((0..PINGS).any(is_answered))
    }

    /// Exposes one ARP packet to the faults, and returns `true` if it arrives.
    fn delivers_arp(
        &mut self,
        from: InterfaceId,
        to: InterfaceId,
        is_broadcast: bool,
        now: SimTime,
    ) -> bool {
        let [from, to] = [from, to].map(|id| self.interfaces[id.0 as usize]);
        self.delivers(from, to, is_broadcast, now)
    }

    /// Exposes one packet without a port to the faults, and returns `true` if it arrives.
    fn delivers(
        &mut self,
        from: Interface,
        to: Interface,
        is_broadcast: bool,
        now: SimTime,
    ) -> bool {
        // A filter of all broadcasts stops a request, but one of certain ports does not.
        let packet = PacketAttributes {
            port: Some((0, is_broadcast)),
            ..PacketAttributes::between(from, to)
        };
        if from.subnet != to.subnet {
            return false;
        }
        let is_lost = self.rules.loses(&packet, now);
        self.dropped_off_media += u64::from(is_lost);
        !is_lost
    }

    fn hears_announcement(&mut self, station: Station, holder: InterfaceId, now: SimTime) -> bool {
        let announcer = self.interfaces[holder.0 as usize];
        if !announcer.is_live() || self.subnets[announcer.subnet.index()].arp.drops_announcements {
            return false;
        }
        match station {
            Station::Router(router) => !self.routers[router.index()].config.ignores_announcements,
            Station::Host(host) => {
                let listener = self.neighbors.senders[&(host, announcer.subnet)];
                self.delivers_arp(holder, listener, true, now)
            }
        }
    }

    /// Answers a TCP segment for an address on `subnet` that no running host has, if the subnet or
    /// the sender `from` would. `router` is the last router on the request's way.
    fn respond_for_offline_address<S: Scheduler>(
        &mut self,
        request: PacketHeader,
        from: InterfaceId,
        router: Option<RouterId>,
        subnet: SubnetId,
        sched: &mut S,
    ) {
        let Transport::Tcp(segment) = request.transport else { return };
        if segment.has(TcpSegment::RST) {
            return;
        }
        let (sender_subnet, sender_address, sender) = self.interface(from);
        let reporter = match router {
            Some(router) => self.routers[router.index()].address_on(subnet),
            None => sender_address,
        };
        let unreachable = PacketHeader {
            transport: Transport::HostUnreachable { reporter, sequence: segment.sequence },
            ..PacketHeader::udp(request.destination, request.source)
        };
        let is_reporting_itself =
            router.is_none() && self.neighbors.reporting_hosts.contains(&sender);
        let (response, delay) = match self.subnets[subnet.index()].arp.offline_addresses {
            OfflineAddresses::Refusing if segment.flags == TcpSegment::SYN => {
                (reset_for_unknown_stream(&request, 0).expect("a SYN is reset"), SimDuration::ZERO)
            }
            OfflineAddresses::Unreachable if router.is_some() => (unreachable, RESOLUTION_TAKES),
            _ if is_reporting_itself => (unreachable, RESOLUTION_TAKES),
            _ => return,
        };

        // Routers have no interfaces, so the response counts as a packet from the sender to itself. It
        // waits on the loopback, and then takes the usual way from the router.
        let index = self.packets.insert(&response, &[], from);
        self.packet_events.untrack(index);
        let loopback = &mut self.media[LOOPBACK as usize];
        loopback.counters.sent += 1;
        self.sent += 1;
        let slot = self.packets.slot_mut(index);
        (slot.medium, slot.epoch, slot.subnet) = (LOOPBACK, loopback.epoch, sender_subnet.0);
        let actor;
        (slot.target_kind, slot.target, actor) = match router {
            Some(router) => (HopTarget::Router, router.0, self.routers[router.index()].actor),
            None => (HopTarget::Interface, from.0, sender),
        };
        sched.schedule(sched.now() + delay, actor, NETWORK_EVENT | index);
    }
}
