//! Works out what a lookup would return, without sending anything.
//!
//! Every server that can be reached is taken to answer at once. An external program cannot be inspected,
//! and is taken not to answer.

use super::operations::{NetbiosHostExt, could_answer, gets_requests};
use crate::machines::nbt::NbtClient;
use std::net::Ipv4Addr;
use winstorm_base::{SimDuration, SimTime};
use winstorm_scenario::host_at;
use winstorm_sim::{HostId, World};
use winstorm_wire::name_calls::{LookupOutcome, LookupSources};
use winstorm_wire::name_service::{NodeType, PORT};
use winstorm_wire::{NetbiosName, ScopeId};

/// The addresses that a lookup would find, and their source.
pub type Found = (Vec<Ipv4Addr>, LookupOutcome);

/// A lookup that is only worked out, and what its result depends on.
pub struct DryRun<'a> {
    pub world: &'a World,
    pub now: SimTime,
    /// The host that looks up the name.
    pub client: HostId,
    /// The only host that may answer a query on the client's subnet.
    pub owner: Option<HostId>,
    /// The time at which the first of the timers expires that have decided the result.
    pub(crate) expires: SimTime,
    /// The names whose records or owners were consulted.
    pub(crate) consulted: Vec<NetbiosName>,
}

impl<'a> DryRun<'a> {
    pub(crate) fn new(
        client: HostId,
        owner: Option<HostId>,
        now: SimTime,
        world: &'a World,
    ) -> DryRun<'a> {
        DryRun { world, now, client, owner, expires: SimTime::MAX, consulted: Vec::new() }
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

    /// Returns the owner if a query to `port` on the client's subnet would reach it.
    pub fn owner_on_link(&self, port: u16) -> Option<HostId> {
        let owner = self.world.host(self.owner?);
        let is_reached = owner.subnet() == self.world.host(self.client).subnet()
            && gets_requests(owner.address(), port, self.client, self.now, self.world);
        self.owner.filter(|_| is_reached)
    }

    /// Returns what the client's NetBT would find for `name` in its cache or in `sources`.
    pub fn ask_netbt(&mut self, name: NetbiosName, sources: LookupSources) -> Option<Found> {
        let nbt = self.world.host(self.client).nbt()?;
        let time = self.time_of(self.client);
        let mut cached = nbt.cached().filter(|&(_, _, expires)| time < expires);
        if let Some((_, address, expires)) = cached.find(|&(cached, ..)| cached == name) {
            self.depend_on_timer(self.client, expires);
            return Some((vec![address], LookupOutcome::Cache));
        }

        self.depend_on_name(name);
        match nbt.procedure_for(&name, sources) {
            NodeType::B => self.broadcast(nbt, name),
            NodeType::P => self.ask_own_servers(nbt, name),
            NodeType::M => self.broadcast(nbt, name).or_else(|| self.ask_own_servers(nbt, name)),
            NodeType::H => self.ask_own_servers(nbt, name).or_else(|| self.broadcast(nbt, name)),
        }
    }

    /// Returns the addresses that `asker` would get for `name` from the first of `servers` to respond.
    pub fn ask_wins(
        &mut self,
        asker: HostId,
        servers: impl IntoIterator<Item = Ipv4Addr>,
        name: NetbiosName,
        scope: &ScopeId,
    ) -> Option<Vec<Ipv4Addr>> {
        self.depend_on_name(name);
        let DryRun { world, now, .. } = *self;
        let server = servers.into_iter().find(|&server| could_answer(server, asker, now, world))?;
        let record = world.host(host_at(server, world)?).wins()?.core().names.get(&name, scope)?;
        record.is_active().then(|| record.addresses().collect())
    }

    fn ask_own_servers(&mut self, nbt: &NbtClient, name: NetbiosName) -> Option<Found> {
        if self.time_of(self.client) < nbt.servers_suspended_until() {
            self.depend_on_timer(self.client, nbt.servers_suspended_until());
            return None;
        }
        let servers = nbt.current_server().into_iter().chain(nbt.server_list().iter().copied());
        Some((self.ask_wins(self.client, servers, name, &nbt.config().scope)?, LookupOutcome::Wins))
    }

    fn broadcast(&self, nbt: &NbtClient, name: NetbiosName) -> Option<Found> {
        let owner = self.world.host(self.owner_on_link(PORT)?);
        let owner_nbt = owner.nbt()?;
        let is_answered = owner_nbt.node_type() != NodeType::P
            && owner_nbt.config().scope == nbt.config().scope
            && owner_nbt.holds_on(&name, None);
        is_answered.then(|| (vec![owner.address()], LookupOutcome::Broadcast))
    }
}
