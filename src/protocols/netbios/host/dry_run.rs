//! Works out what a lookup would return, without sending anything.
//!
//! A host is taken to answer only if it does so promptly and reliably. An external program cannot be
//! inspected, and is taken not to answer.

use super::operations::{NetbiosHostExt, connects};
use crate::machines::nbt::NbtClient;
use std::net::Ipv4Addr;
use winstorm_base::{ActorId, SimDuration, SimTime};
use winstorm_scenario::host_at;
use winstorm_scenario::metrics::lookups::NOTICEABLE;
use winstorm_sim::net::{Endpoint, SubnetId};
use winstorm_sim::{HostId, World};
use winstorm_wire::name_calls::{LookupOutcome, LookupSources};
use winstorm_wire::name_service::{NodeType, PORT};
use winstorm_wire::{NetbiosName, ScopeId, Suffix};

/// The share of round trips, in parts per million, with which one of three tries succeeds in 98 % of cases.
const RELIABLE_PPM: u32 = 750_000;

/// The addresses that a lookup would find, and their source.
pub type Found = (Vec<Ipv4Addr>, LookupOutcome);

/// The sender of a query, and the port on which it expects the response.
pub type Asker = (HostId, u16);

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
}

impl<'a> DryRun<'a> {
    pub(crate) fn new(
        client: HostId,
        owners: &'a [HostId],
        proxies: &'a [HostId],
        now: SimTime,
        world: &'a World,
    ) -> DryRun<'a> {
        DryRun { world, now, client, owners, proxies, expires: SimTime::MAX, consulted: Vec::new() }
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

    /// Returns the running host at `address`, if the network carries a query to its `port`, and the response.
    pub fn reached_at(&self, asker: Asker, address: Ipv4Addr, port: u16) -> Option<HostId> {
        let DryRun { world, now, .. } = *self;
        let host = host_at(address, world).filter(|&host| world.host(host).is_running())?;
        let (subnet, ..) = world.net.interface(world.net.interface_at(address)?);
        let (sender, own_port) = asker;
        let here = (self.subnet_toward(sender, subnet), ActorId(sender.0));
        let there = (subnet, ActorId(host.0));
        let is_reached = connects(sender, address, now, world)
            && self.is_reliable(here, there, port)
            && self.is_reliable(there, here, own_port);
        is_reached.then_some(host)
    }

    /// Returns the address at which `host` would get a broadcast that the client sends from `own_port` to
    /// `port`, if it would.
    pub fn address_on_link(&self, host: HostId, own_port: u16, port: u16) -> Option<Ipv4Addr> {
        for (_, subnet, address) in self.world.adapters(host) {
            let [here, there] = [self.client, host].map(|end| (subnet, ActorId(end.0)));
            if self.subnet_toward(self.client, subnet) == subnet
                && !self.world.net.blocks_broadcast(here, there, port, self.now)
                && self.reached_at((self.client, own_port), address, port).is_some()
            {
                return Some(address);
            }
        }
        None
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

    /// Returns the addresses that the WINS server at `address` would give `asker` for `name`. Returns none
    /// for a negative response, and `None` if the server would not respond.
    pub fn ask_wins(
        &mut self,
        asker: Asker,
        address: Ipv4Addr,
        name: NetbiosName,
        scope: &ScopeId,
    ) -> Option<Vec<Ipv4Addr>> {
        self.depend_on_name(name);
        let host = self.world.host(self.reached_at(asker, address, PORT)?);
        let wins = host.wins()?;
        if let Some(hardware) = host.hardware()
            && hardware.query_time(self.now) > NOTICEABLE
        {
            // The end of a fault is reported, but that of a queue is not.
            let backlog = hardware.query_backlog();
            if !backlog.is_zero() {
                self.expires = self.expires.min(self.now + backlog.max(NOTICEABLE));
            }
            return None;
        }
        let record = wins.core().names.get(&name, scope).filter(|record| record.is_active());
        Some(record.map_or(Vec::new(), |record| record.addresses().collect()))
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
        let resumes = nbt.queries_suspended_until();
        if self.time_of(host) < resumes {
            self.depend_on_timer(host, resumes);
            return None;
        }
        let config = nbt.config();
        for sequence in nbt.query_sequences() {
            for server in sequence {
                match self.ask_wins((host, PORT), server, name, &config.scope) {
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
        let in_scope = |other: &&NbtClient| other.config().scope == nbt.config().scope;
        for &owner in owners {
            if let Some(address) = self.address_on_link(owner, PORT, PORT)
                && let Some(other) = world.host(owner).nbt().filter(in_scope)
                && other.node_type() != NodeType::P
                && other.holds_on(&name, None)
            {
                return Some((vec![address], LookupOutcome::Broadcast));
            }
        }
        for &proxy in proxies.iter().filter(|_| name.suffix() != Suffix::LOCAL_MASTER) {
            // A proxy leaves it to its neighbors to answer for themselves.
            let is_far = |&address: &Ipv4Addr| {
                let subnet = world.net.prefix(world.host(proxy).subnet());
                !address.is_broadcast() && !subnet.contains(address)
            };
            if proxy != self.client
                && self.address_on_link(proxy, PORT, PORT).is_some()
                && let Some(other) = world.host(proxy).nbt().filter(in_scope)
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

    /// Returns the subnet on which `host` sends a packet for the subnet `to`.
    fn subnet_toward(&self, host: HostId, to: SubnetId) -> SubnetId {
        let is_attached = self.world.adapters(host).any(|(_, subnet, _)| subnet == to);
        if is_attached { to } else { self.world.host(host).subnet() }
    }

    fn is_reliable(&self, from: Endpoint, to: Endpoint, port: u16) -> bool {
        let net = &self.world.net;
        let trip = net.round_trip(from, to, Some(port), self.now);
        trip.delivered_ppm >= RELIABLE_PPM
            && trip.added_delay <= NOTICEABLE
            && !net.may_spoil_messages(from.1, to.1, self.now)
    }
}
