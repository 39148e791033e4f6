//! Works out what a lookup would return, without sending anything.
//!
//! A host is taken to answer if its response can arrive before the asker gives up. If that is a matter of
//! chance, the result is *in doubt*. An external program cannot be inspected, and is taken not to answer.

use super::operations::{NetbiosHostExt, connects};
use crate::machines::nbt::{NbtClient, RetryPolicy};
use std::net::{Ipv4Addr, SocketAddrV4};
use winstorm_base::{ActorId, SimDuration, SimTime};
use winstorm_scenario::host_at;
use winstorm_sim::net::{PacketHeader, PacketView, RoundTrip, SubnetId};
use winstorm_sim::{HostId, World};
use winstorm_wire::name_calls::{LookupOutcome, LookupSources};
use winstorm_wire::name_service::compose::{self, Responder};
use winstorm_wire::name_service::{NamePacket, NodeType, PORT, Rcode};
use winstorm_wire::{NetbiosName, ScopeId};

/// The share of round trips, in parts per million, with which even a single try is counted on.
const RELIABLE_PPM: u32 = 900_000;
/// The share of round trips with which even ten tries fail nine times in ten.
const HOPELESS_PPM: u32 = 10_000;
/// The most by which the time of a round trip may vary, to be taken as constant.
const VARIATION_MAX: SimDuration = SimDuration::from_secs(1);

/// The shortest interval at which a server's queue is looked at again.
const QUEUE_INTERVAL_MIN: SimDuration = SimDuration::from_secs(1);

/// The addresses that a lookup would find, and their source.
pub type Found = (Vec<Ipv4Addr>, LookupOutcome);

/// The sender of a query, and the port on which it expects the response.
pub type Asker = (HostId, u16);

/// The route of a query to a running host, and of the response.
pub struct Route {
    /// The host that gets the query.
    pub responder: HostId,
    asker: HostId,
    /// The header of the query, as if it were a unicast.
    header: PacketHeader,
    is_broadcast: bool,
    trip: RoundTrip,
}

/// The response of a WINS server.
pub struct WinsResponse {
    /// The addresses of the name, of which a negative response has none.
    pub addresses: Vec<Ipv4Addr>,
    /// The time from the query until the response arrives.
    pub takes: SimDuration,
}

/// A lookup that is only worked out, and what its result depends on.
pub struct DryRun<'a> {
    pub world: &'a World,
    pub now: SimTime,
    /// The host that looks up the name.
    pub client: HostId,
    /// The hosts that may hold the name.
    pub owners: &'a [HostId],
    /// The hosts that are WINS proxy agents.
    proxies: &'a [HostId],
    /// The time at which the first of the timers expires that have decided the result.
    pub(crate) expires: SimTime,
    /// The names whose records or owners were consulted.
    pub(crate) consulted: Vec<NetbiosName>,
    /// Whether the result rests on a response that may well be lost or late.
    pub(crate) is_in_doubt: bool,
}

impl<'a> DryRun<'a> {
    pub(crate) fn new(
        client: HostId,
        owners: &'a [HostId],
        proxies: &'a [HostId],
        now: SimTime,
        world: &'a World,
    ) -> DryRun<'a> {
        let (consulted, is_in_doubt) = Default::default();
        DryRun {
            world,
            now,
            client,
            owners,
            proxies,
            expires: SimTime::MAX,
            consulted,
            is_in_doubt,
        }
    }

    /// Returns the reading of the monotonic clock of `host`, in which it keeps its timers.
    pub fn time_of(&self, host: HostId) -> SimTime {
        self.world.host(host).clock().monotonic(self.now)
    }

    /// Records that the result may change when the clock of `host` shows `reading`.
    pub fn depend_on_timer(&mut self, host: HostId, reading: SimTime) {
        // A clock that drifts rounds, which must not make the timer expire twice in one instant.
        let at = self.world.host(host).clock().sim_time(reading).max(self.now + SimDuration(1));
        self.expires = self.expires.min(at);
    }

    /// Records that the result may change with the records or the owner of `name`.
    pub fn depend_on_name(&mut self, name: NetbiosName) {
        if !self.consulted.contains(&name) {
            self.consulted.push(name);
        }
    }

    /// Returns the route from `asker` to a running host at `to`, unless its packets are all but lost.
    pub fn route(&self, (asker, own_port): Asker, to: SocketAddrV4) -> Option<Route> {
        let DryRun { world, now, .. } = *self;
        let responder = host_at(*to.ip(), world).filter(|&host| world.host(host).is_running())?;
        if !connects(asker, *to.ip(), now, world) {
            return None;
        }
        let (subnet, ..) = world.net.interface(world.net.interface_at(*to.ip())?);
        let (own_subnet, own_address) = self.adapter_toward(asker, subnet)?;
        let here = ((own_subnet, ActorId(asker.0)), Some(own_port));
        let there = ((subnet, ActorId(responder.0)), Some(to.port()));
        let trip = world.net.round_trip(here, there, now);
        let header = PacketHeader::udp(SocketAddrV4::new(own_address, own_port), to);
        let route = Route { responder, asker, header, is_broadcast: false, trip };
        (trip.delivered_ppm > HOPELESS_PPM).then_some(route)
    }

    /// Returns the route to `host` of a broadcast that the client sends from `own_port` to `port`.
    pub fn route_on_link(&self, host: HostId, own_port: u16, port: u16) -> Option<Route> {
        for (_, subnet, address) in self.world.adapters(host) {
            let [here, there] = [self.client, host].map(|end| (subnet, ActorId(end.0)));
            let to = SocketAddrV4::new(address, port);
            if self.adapter_toward(self.client, subnet)?.0 == subnet
                && !self.world.net.blocks_broadcast(here, there, port, self.now)
                && let Some(route) = self.route((self.client, own_port), to)
            {
                return Some(Route { is_broadcast: true, ..route });
            }
        }
        None
    }

    /// Returns the time that a query and its response take on `route`, or `None` if a fault destroys one of
    /// them. `compose` returns the two, and is called only if some fault selects messages.
    pub fn exchange(
        &mut self,
        route: &Route,
        compose: impl FnOnce() -> [Vec<u8>; 2],
    ) -> Option<SimDuration> {
        let Route { responder, asker, header, is_broadcast, mut trip } = *route;
        let net = &self.world.net;
        if asker != responder && net.may_select_messages() {
            let [asker, responder] = [asker, responder].map(|host| ActorId(host.0));
            let [query, response] = compose();
            let query = PacketView { header, payload: &query };
            let ends = (asker, (!is_broadcast).then_some(responder));
            net.degrade_by_message(&mut trip, ends, query, self.now);
            let header = PacketHeader::udp(header.destination, header.source);
            let response = PacketView { header, payload: &response };
            net.degrade_by_message(&mut trip, (responder, Some(asker)), response, self.now);
        }
        if trip.delivered_ppm <= HOPELESS_PPM {
            return None;
        }
        let varies = trip.most_time - trip.least_time > VARIATION_MAX;
        self.is_in_doubt |= varies || trip.is_congested || trip.delivered_ppm < RELIABLE_PPM;
        Some(if varies { trip.least_time } else { trip.most_time })
    }

    /// Returns what the client's NetBT would find for `name` in its cache or in `sources`.
    pub fn ask_netbt(&mut self, name: NetbiosName, sources: LookupSources) -> Option<Found> {
        let client = self.client;
        let nbt = self.world.host(client).nbt()?;
        if let Some(cached) = self.ask_cache(client, nbt, name) {
            return Some(cached);
        }
        self.depend_on_name(name);
        match nbt.procedure_for(&name, sources) {
            NodeType::B => self.broadcast(nbt, name),
            NodeType::P => self.ask_servers(client, nbt, name),
            NodeType::M => {
                self.broadcast(nbt, name).or_else(|| self.ask_servers(client, nbt, name))
            }
            NodeType::H => {
                self.ask_servers(client, nbt, name).or_else(|| self.broadcast(nbt, name))
            }
        }
    }

    /// Returns the response of the WINS server at `address` to a query for `name`, if it would reach `asker`
    /// within `timeout`.
    pub fn ask_wins(
        &mut self,
        asker: Asker,
        address: Ipv4Addr,
        (name, scope): (NetbiosName, &ScopeId),
        timeout: SimDuration,
    ) -> Option<WinsResponse> {
        self.depend_on_name(name);
        let host = self.world.host(host_at(address, self.world)?);
        let record =
            host.wins()?.core().names.get(&name, scope).filter(|record| record.is_active());
        let route = self.route(asker, SocketAddrV4::new(address, PORT))?;
        let mut takes = self.exchange(&route, || query_and_response(name, record.is_some()))?;
        if takes > timeout {
            return None;
        }
        if let Some(hardware) = host.hardware() {
            takes += hardware.query_time(self.now);
            // The end of a fault is reported, but that of a queue is not.
            let backlog = hardware.query_backlog();
            if takes > timeout && !backlog.is_zero() {
                self.expires = self.expires.min(self.now + backlog.max(QUEUE_INTERVAL_MIN));
            }
        }
        let addresses = record.map_or(Vec::new(), |record| record.addresses().collect());
        (takes <= timeout).then_some(WinsResponse { addresses, takes })
    }

    fn ask_cache(&mut self, host: HostId, nbt: &NbtClient, name: NetbiosName) -> Option<Found> {
        let time = self.time_of(host);
        let (_, address, expires) =
            nbt.cached().find(|&(cached, _, expires)| cached == name && time < expires)?;
        self.depend_on_timer(host, expires);
        Some((vec![address], LookupOutcome::Cache))
    }

    /// Returns what `host`, whose client is `nbt`, would get from its WINS servers.
    fn ask_servers(&mut self, host: HostId, nbt: &NbtClient, name: NetbiosName) -> Option<Found> {
        let found = self.ask_servers_at_once(host, nbt, name)?;
        let resumes = nbt.queries_suspended_until();
        if self.time_of(host) < resumes {
            self.depend_on_timer(host, resumes);
            return None;
        }
        Some(found)
    }

    /// Like [`DryRun::ask_servers`], but as if the client had not suspended its queries.
    fn ask_servers_at_once(
        &mut self,
        host: HostId,
        nbt: &NbtClient,
        name: NetbiosName,
    ) -> Option<Found> {
        let config = nbt.config();
        let timeout = RetryPolicy::ProgramQuery.total_wait(&config.profile);
        for sequence in nbt.query_sequences() {
            for server in sequence {
                let response = self.ask_wins((host, PORT), server, (name, &config.scope), timeout);
                match response.map(|response| response.addresses) {
                    Some(found) if !found.is_empty() => return Some((found, LookupOutcome::Wins)),
                    Some(_) if nbt.stops_at_negative_response() => break,
                    _ => {}
                }
            }
        }
        None
    }

    fn broadcast(&mut self, nbt: &NbtClient, name: NetbiosName) -> Option<Found> {
        let DryRun { world, owners, proxies, .. } = *self;
        let scope = &nbt.config().scope;
        for &owner in owners {
            if let Some(other) = world.host(owner).nbt()
                && other.config().scope == *scope
                && other.node_type() != NodeType::P
                && other.holds_on(&name, None)
                && let Some(address) = self.broadcast_to(owner, nbt, name)
            {
                return Some((vec![address], LookupOutcome::Broadcast));
            }
        }
        for &proxy in proxies {
            // A proxy leaves it to its neighbors to answer for themselves.
            let is_far = |&address: &Ipv4Addr| {
                let subnet = world.net.prefix(world.host(proxy).subnet());
                !address.is_broadcast() && !subnet.contains(address)
            };
            if let Some(other) = world.host(proxy).nbt().filter(|_| proxy != self.client)
                && other.is_proxy_for(&name, scope)
                && self.broadcast_to(proxy, nbt, name).is_some()
                && let Some((found, _)) = self
                    .ask_cache(proxy, other, name)
                    .or_else(|| self.ask_servers(proxy, other, name))
                && found.iter().all(is_far)
            {
                return Some((found, LookupOutcome::Broadcast));
            }
        }
        None
    }

    /// Returns the address at which `host` would get the broadcast query of the client `nbt` for `name`, if a
    /// response would arrive in time.
    fn broadcast_to(
        &mut self,
        host: HostId,
        nbt: &NbtClient,
        name: NetbiosName,
    ) -> Option<Ipv4Addr> {
        let route = self.route_on_link(host, PORT, PORT)?;
        let takes = self.exchange(&route, || query_and_response(name, true))?;
        let timeout = RetryPolicy::ProgramBroadcast.total_wait(&nbt.config().profile);
        (takes <= timeout).then_some(*route.header.destination.ip())
    }

    /// Returns the subnet and the address from which `host` sends a packet for the subnet `to`.
    fn adapter_toward(&self, host: HostId, to: SubnetId) -> Option<(SubnetId, Ipv4Addr)> {
        let adapters = || self.world.adapters(host).map(|(_, subnet, address)| (subnet, address));
        adapters().find(|&(subnet, _)| subnet == to).or_else(|| adapters().next())
    }
}

/// Returns a query for `name` and a response, which are of the same kinds as the real ones.
fn query_and_response(name: NetbiosName, is_found: bool) -> [Vec<u8>; 2] {
    let [mut query, mut response] = [Vec::new(), Vec::new()];
    let scope = &ScopeId::none();
    compose::query(0, &name, scope, false, &mut query);
    let NamePacket { flags, question, .. } = NamePacket::decode(&query).expect("a valid query");
    let (server, out) = (Responder::Server, &mut response);
    match question.filter(|_| is_found) {
        Some(question) => compose::query_answer(&question, (0, flags), server, 0, &[], out),
        None => {
            compose::negative_query_response(0, server, Rcode::NameError, &name, scope, flags, out)
        }
    }
    [query, response]
}
