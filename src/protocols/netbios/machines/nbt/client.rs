//! The NetBT client's state and input handling.
//!
//! The client has no timer queue. Each local name, query and pending request has its own timer, in
//! which [`SimTime::MAX`] means "not set". An input often only sets a timer to the current time,
//! and leaves the sending to `run_due_timers`.
//!
//! [`Machine::handle`] ends every input with `run_due_timers`, which also caches the next deadline.
//!
//! Names and servers are addressed by index. `for_each_name` keeps the indices of names valid while
//! names are removed, and `start_over` drops the indices of servers when the settings change.

use super::cache::Cache;
use super::identity::{Identity, StartupName};
use super::name_table::{ALL_ADAPTERS, AfterRelease, LocalName, NamePhase};
use super::pending::PendingWork;
use super::query::{Query, QueryOwner};
use super::retry::{RetryPolicy, RetryTimer};
use super::servers::{ServerChoice, nonzero_wait};
use super::types::{
    AnswerSource, ClientWait, NameState, NameUse, NbtConfig, NbtInput, NbtOut, NbtOutput,
    OwnedName, Resolution,
};
use std::net::{Ipv4Addr, SocketAddrV4};
use std::sync::Arc;
use winstorm_base::{Limit, Machine, Now, SimTime, prefetch_all};
use winstorm_wire::name_service::{NamePacket, NodeType, PORT};
use winstorm_wire::{NetbiosName, Suffix};

/// The number of names, and of cache entries, that [`NbtClient::prefetch`] covers.
const PREFETCHED_MAX: usize = 8;

/// The limit on a host's name table. NetBIOS numbers names in one byte, excluding 0 and 255.
const NAMES_LIMIT: Limit = Limit {
    max: 254,
    unit: "NetBIOS names on one host",
    effect: "further names are not registered",
    source: Some("the one-byte name number of NetBIOS"),
};

/// A NetBT client state machine. To simulate a power loss, drop it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct NbtClient {
    pub(super) config: Arc<NbtConfig>,
    servers: Arc<[Ipv4Addr]>,
    pub(super) names: Vec<LocalName>,
    pub(super) queries: Vec<Query>,
    pub(super) cache: Cache,
    /// Rarely needed state, boxed because most hosts have none.
    pub(super) pending: Option<Box<PendingWork>>,
    /// The addresses of a multihomed host, excluding its first address.
    pub(super) more_addresses: Box<[Ipv4Addr]>,
    pub(super) choice: ServerChoice,
    /// Number of responses that matched no outstanding request.
    pub(super) stray_responses: u32,
    /// `nbtstat -RR` is refused before this time.
    release_refresh_at: SimTime,
    /// The time at which the next timer expires, as last computed by [`NbtClient::run_due_timers`].
    pub(super) next_due: SimTime,
    pub(super) address: Ipv4Addr,
    next_id: u16,
    pub(super) lifecycle: NbtLifecycle,
    /// Whether a name server has accepted a registration, and so assigned a time to live, since the
    /// client started.
    pub(super) granted: bool,
    /// Whether the `<20>` name of the Server service can no longer be registered. This models the
    /// bug of Q139932, in which the name is not registered again once the service has stopped.
    pub(super) server_name_lost: bool,
    /// Whether the client registers only its first address with name servers. This models the bug
    /// of Q304559, which `nbtstat -RR` triggers.
    pub(super) adapters_forgotten: bool,
    /// Whether the adapter's hardware address is unknown.
    pub(super) adapter_unknown: bool,
}

#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(super) enum NbtLifecycle {
    /// The client has not booted yet. Names can be added, but no timer runs.
    Off,
    Running,
    /// The client is releasing its names, and stops when the name table is empty.
    Stopping,
    /// The client has emitted [`NbtOutput::Stopped`], and cannot boot again.
    Stopped,
}

/// How the names are claimed again after a change of settings.
#[derive(Copy, Clone)]
enum Reclaim {
    /// Every name is claimed anew, even one in conflict (MS-NBTE 3.1.7).
    All,
    /// The names are registered with the new servers. Names in conflict are left alone.
    WithNewServers,
}

impl NbtClient {
    /// Creates a client that has not started yet.
    ///
    /// `addresses` are the host's addresses, with the primary address first. `servers` are the
    /// configured name servers in order. `first_id` is the first transaction ID, which should
    /// differ between hosts.
    pub fn new(
        config: Arc<NbtConfig>,
        identity: &Identity,
        addresses: &[Ipv4Addr],
        servers: Arc<[Ipv4Addr]>,
        first_id: u16,
    ) -> NbtClient {
        let startup = identity.startup_names();
        let mut names = Vec::with_capacity(startup.len());
        names.extend(startup.into_iter().map(LocalName::new));
        NbtClient { names, ..NbtClient::without_names(config, addresses, servers, first_id) }
    }

    /// Creates a client for an additional address of the host, such as one that moves with a
    /// cluster group. The new client shares this client's current configuration and claims no names
    /// at startup.
    pub(crate) fn for_address(&self, address: Ipv4Addr, first_id: u16) -> NbtClient {
        let config = Arc::clone(&self.config);
        let servers = Arc::clone(&self.servers);
        NbtClient::without_names(config, &[address], servers, first_id)
    }

    fn without_names(
        config: Arc<NbtConfig>,
        addresses: &[Ipv4Addr],
        servers: Arc<[Ipv4Addr]>,
        first_id: u16,
    ) -> NbtClient {
        let (&address, more) = addresses.split_first().unwrap_or((&Ipv4Addr::UNSPECIFIED, &[]));
        NbtClient {
            config,
            servers,
            names: Vec::new(),
            queries: Vec::new(),
            cache: Cache::default(),
            pending: None,
            more_addresses: more.into(),
            choice: ServerChoice::new(),
            stray_responses: 0,
            release_refresh_at: SimTime::ZERO,
            next_due: SimTime::MAX,
            address,
            next_id: first_id,
            lifecycle: NbtLifecycle::Off,
            granted: false,
            server_name_lost: false,
            adapters_forgotten: false,
            adapter_unknown: false,
        }
    }

    /// Makes the client report an all-zero hardware address in node status responses, as Samba
    /// does. Used when the client runs on a real host rather than in a simulation.
    pub fn with_unknown_adapter(self) -> NbtClient {
        NbtClient { adapter_unknown: true, ..self }
    }

    /// Returns the local names with their states.
    pub fn owned_names(&self) -> impl Iterator<Item = OwnedName> + '_ {
        self.names.iter().map(|held| OwnedName {
            name: held.name,
            kind: held.kind,
            state: held.state,
        })
    }

    /// Returns whether the client holds `name` on `adapter`, or on any adapter if `adapter` is
    /// `None`.
    pub(crate) fn holds_on(&self, name: &NetbiosName, adapter: Option<u8>) -> bool {
        let adapter = adapter.unwrap_or(ALL_ADAPTERS);
        self.names.iter().any(|held| held.name == *name && held.is_on(adapter) && held.is_held())
    }

    /// Returns whether a broadcast about `name` can affect this client. If not, handling the
    /// broadcast is guaranteed to change nothing and produce no output.
    pub(crate) fn wants_broadcast_for(&self, name: &NetbiosName) -> bool {
        self.is_up() && self.node_type() != NodeType::P && self.find(name).is_some()
    }

    /// Returns the server in use, or `None` if none is configured.
    pub fn current_server(&self) -> Option<Ipv4Addr> {
        self.server_list().get(usize::from(self.choice.current)).copied()
    }

    /// Returns the address of the configured server with this index.
    #[inline]
    pub(super) fn server_address(&self, server: u8) -> Ipv4Addr {
        self.server_list()[usize::from(server)]
    }

    /// Prefetches the client's names and name cache. Affects only performance.
    pub fn prefetch(&self) {
        prefetch_all(&self.names[..self.names.len().min(PREFETCHED_MAX)]);
        self.cache.prefetch(PREFETCHED_MAX);
    }

    /// Returns the client's first address.
    pub fn address(&self) -> Ipv4Addr {
        self.address
    }

    pub fn config(&self) -> &Arc<NbtConfig> {
        &self.config
    }

    /// Returns the effective node type: the configured one, or else H-node if there is a server and
    /// B-node if there is none (MS-NBTE 3.1.3).
    pub fn node_type(&self) -> NodeType {
        let default = if self.servers.is_empty() { NodeType::B } else { NodeType::H };
        self.config.node_type.unwrap_or(default)
    }

    /// Returns `(name, first address, expiry time)` for each cached remote name, including expired
    /// ones.
    pub fn cached(&self) -> impl ExactSizeIterator<Item = (NetbiosName, Ipv4Addr, SimTime)> + '_ {
        self.cache.entries().iter().map(|entry| (entry.name, entry.first, entry.expires))
    }

    /// Returns the memory used in bytes, including the heap but excluding data shared with other
    /// hosts.
    #[cfg(test)]
    pub(crate) fn memory_bytes(&self) -> usize {
        size_of::<NbtClient>()
            + self.names.capacity() * size_of::<LocalName>()
            + self.queries.capacity() * size_of::<Query>()
            + size_of_val(&*self.more_addresses)
            + self.cache.heap_bytes()
            + self.pending.as_ref().map_or(0, |pending| pending.memory_bytes())
    }

    /// Returns whether the client is running or is still releasing its names.
    pub(super) fn is_up(&self) -> bool {
        matches!(self.lifecycle, NbtLifecycle::Running | NbtLifecycle::Stopping)
    }

    pub(super) fn is_running(&self) -> bool {
        self.lifecycle == NbtLifecycle::Running
    }

    /// Returns the configured servers, truncated to the number that this version supports.
    pub(crate) fn server_list(&self) -> &[Ipv4Addr] {
        &self.servers[..self.server_count().into()]
    }

    /// Returns the configured servers beyond the number that this version supports.
    #[cfg(feature = "simulator")]
    pub(crate) fn ignored_servers(&self) -> &[Ipv4Addr] {
        &self.servers[self.server_count().into()..]
    }

    pub(super) fn server_count(&self) -> u8 {
        self.servers.len().min(self.config.profile.servers_max.into()) as u8
    }

    /// Returns whether the node uses name servers and may contact them now.
    pub(super) fn can_use_servers_now(&self, now: SimTime) -> bool {
        self.uses_servers() && (self.config.profile.daemon.is_some() || !self.choice.is_paused(now))
    }

    /// Returns whether the node uses name servers at all. A temporary pause after the servers
    /// failed to respond does not affect the result.
    pub(crate) fn uses_servers(&self) -> bool {
        self.node_type() != NodeType::B && self.server_count() > 0 && !self.choice.given_up
    }

    /// Returns the time before which the client asks no server, which is [`SimTime::MAX`] if it has
    /// stopped using servers for good.
    pub(crate) fn servers_suspended_until(&self) -> SimTime {
        if self.choice.given_up { SimTime::MAX } else { self.choice.down_until }
    }

    /// Returns when a server last granted the local `name`, and when its timer expires next.
    pub(crate) fn timers_of(&self, name: &NetbiosName) -> (SimTime, SimTime) {
        let held = self.find(name).map(|index| &self.names[index]);
        held.map_or((SimTime::ZERO, SimTime::MAX), |held| (held.granted_at, held.timer))
    }

    /// Returns the index of the first entry for `name` in the name table, on any adapter.
    pub(super) fn find(&self, name: &NetbiosName) -> Option<usize> {
        self.names.iter().position(|held| held.name == *name)
    }

    /// Returns the index of `name` on `adapter` in the name table.
    pub(super) fn find_on(&self, name: &NetbiosName, adapter: u8) -> Option<usize> {
        self.names.iter().position(|held| held.name == *name && held.is_on(adapter))
    }

    /// Returns the adapter on a neighbour's subnet, which is the one whose address shares the
    /// longest prefix with `neighbour`.
    pub(super) fn adapter_near(&self, neighbour: Ipv4Addr) -> u8 {
        let apart = |&position: &usize| self.address_at(position).to_bits() ^ neighbour.to_bits();
        (0..=self.more_addresses.len()).min_by_key(apart).expect("a host has an adapter") as u8
    }

    /// Returns how far `address` is from the nearest of the host's own addresses. The distance is
    /// 32 minus the length in bits of their common prefix.
    pub(super) fn bits_apart(&self, address: Ipv4Addr) -> u32 {
        let own = self.address_at(self.adapter_near(address).into());
        Ipv4Addr::BITS - (own.to_bits() ^ address.to_bits()).leading_zeros()
    }

    /// Returns the node type whose procedure is used to look up `name`.
    pub(crate) fn resolves_as(&self, name: &NetbiosName) -> NodeType {
        let stays_local = self.config.profile.master_names_by_broadcast
            && (name.suffix() == Suffix::LOCAL_MASTER || *name == NetbiosName::MSBROWSE);
        match self.node_type() {
            NodeType::M | NodeType::H if stays_local => NodeType::B,
            usual => usual,
        }
    }

    /// Returns the node type whose procedure is used to claim and release the name at `index`. This
    /// can differ from the configured node type.
    ///
    /// For example, an H-node claims a `<1D>` name by broadcast first, like an M-node. WINS accepts
    /// every `<1D>` name (Q140064), so only a host on the subnet can refuse one.
    pub(super) fn claims_as(&self, index: usize) -> NodeType {
        let name = &self.names[index].name;
        let asks_subnet = match name.suffix() {
            Suffix::LOCAL_MASTER => true,
            // Only the server knows whether a domain has a master.
            Suffix::DOMAIN_MASTER => false,
            _ => self.config.profile.claims_on_subnet_too,
        };
        match self.resolves_as(name) {
            NodeType::H if asks_subnet => NodeType::M,
            usual => usual,
        }
    }

    /// Returns the addresses registered for the local name at `index`, split into the first address
    /// and any further addresses.
    pub(super) fn addresses_of(&self, index: usize) -> (Ipv4Addr, &[Ipv4Addr]) {
        match self.names[index].only_adapter() {
            Some(adapter) => (self.address_at(adapter.into()), &[]),
            None if self.names[index].is_group() => (self.address, &[]),
            None => (self.address, &self.more_addresses),
        }
    }

    pub(crate) fn has_address(&self, address: Ipv4Addr) -> bool {
        self.address == address
            || !self.more_addresses.is_empty() && self.more_addresses.contains(&address)
    }

    pub(super) fn new_id(&mut self) -> u16 {
        let id = self.next_id;
        self.next_id = id.wrapping_add(1);
        id
    }

    #[inline]
    pub(super) fn send(&self, to: Ipv4Addr, out: &mut NbtOut, write: impl FnOnce(&mut Vec<u8>)) {
        self.reply(SocketAddrV4::new(to, PORT), out, write);
    }

    /// Sends a datagram to a specific port. Replies go to the requester's source port, because
    /// programs other than NetBT use ports of their own.
    #[inline]
    pub(super) fn reply(
        &self,
        to: SocketAddrV4,
        out: &mut NbtOut,
        write: impl FnOnce(&mut Vec<u8>),
    ) {
        let bytes = out.write(write);
        out.push(NbtOutput::Send { to, bytes });
    }

    /// Broadcasts a datagram on `adapter`, or on every adapter for `ALL_ADAPTERS`. `write` composes
    /// the datagram for the address of each adapter.
    pub(super) fn broadcast(
        &self,
        adapter: u8,
        out: &mut NbtOut,
        write: impl Fn(Ipv4Addr, &mut Vec<u8>),
    ) {
        // Each adapter broadcasts on its own subnet, with its own address.
        let is_selected =
            |&position: &usize| adapter == ALL_ADAPTERS || position == usize::from(adapter);
        for position in (0..=self.more_addresses.len()).filter(is_selected) {
            let from = self.address_at(position);
            let bytes = out.write(|buffer| write(from, buffer));
            out.push(NbtOutput::Broadcast { from, bytes });
        }
    }

    /// Returns the address of the adapter at `position`, counted from 0.
    pub(super) fn address_at(&self, position: usize) -> Ipv4Addr {
        let more = position.checked_sub(1).and_then(|i| self.more_addresses.get(i));
        more.copied().unwrap_or(self.address)
    }

    pub(super) fn set_state(&mut self, index: usize, state: NameState, out: &mut NbtOut) {
        let held = &mut self.names[index];
        if held.state != state {
            held.state = state;
            out.push(held.state_output());
            self.report_if_held(index, out);
        }
    }

    /// Switches to `server`, unless it is already in use.
    pub(super) fn use_server(&mut self, server: u8, now: SimTime, out: &mut NbtOut) {
        self.choice.down_until = SimTime::ZERO;
        let from = self.choice.current;
        if from == server {
            return;
        }
        self.choice.switch_to(server, self.config.profile.return_rule, now);
        let from = self.server_address(from);
        let to = self.server_address(server);
        out.push(NbtOutput::ServerSwitched { from, to });
    }

    /// Reports that `server` has answered no try of a request with this retry policy.
    pub(super) fn report_silence(&mut self, server: u8, policy: RetryPolicy, out: &mut NbtOut) {
        // A client that has failed over keeps trying its former server, but does not wait for it.
        if server == self.choice.current && self.server_count() > 1 {
            out.push(NbtOutput::ServerSilent {
                server: self.server_address(server),
                request: policy,
                is_repeated: std::mem::replace(&mut self.choice.has_reported_silence, true),
            });
        }
    }

    /// Reports a wait that begins, if no server has responded since a reported silence.
    #[inline]
    pub(super) fn report_wait(&self, wait: ClientWait, until: SimTime, out: &mut NbtOut) {
        if self.choice.has_reported_silence {
            out.push(NbtOutput::Waiting { wait, until });
        }
    }

    /// Asks no server for a while, because none has responded.
    pub(super) fn suspend_servers(&mut self, now: SimTime, out: &mut NbtOut) {
        self.choice.mark_all_down(now, self.config.profile.wins_down);
        // A daemon goes on asking; only its programs pause.
        if !self.can_use_servers_now(now) {
            self.report_wait(ClientWait::Suspension, self.choice.down_until, out);
        }
    }

    /// Reports a response from the server at `from`, if it ends a reported silence.
    #[inline]
    pub(super) fn report_response(&mut self, from: Ipv4Addr, out: &mut NbtOut) {
        if std::mem::take(&mut self.choice.has_reported_silence) {
            out.push(NbtOutput::ServerResponded(from));
        }
    }

    fn boot(&mut self, now: SimTime, out: &mut NbtOut) {
        if self.lifecycle != NbtLifecycle::Off {
            return;
        }
        self.lifecycle = NbtLifecycle::Running;
        if self.names.len() > NAMES_LIMIT.max {
            self.names.truncate(NAMES_LIMIT.max);
            out.push(NbtOutput::LimitReached(&NAMES_LIMIT));
        }
        if !self.config.profile.preloads_before_network {
            self.preload(self.included_files_read(), now);
        }
        for held in &mut self.names {
            held.timer = now + self.config.profile.service_spacing * u64::from(held.service);
            out.push(held.state_output());
        }
    }

    fn shut_down(&mut self, now: SimTime, out: &mut NbtOut) {
        match self.lifecycle {
            NbtLifecycle::Running => {}
            NbtLifecycle::Off => {
                // No name has been claimed, so none needs to be released.
                self.lifecycle = NbtLifecycle::Stopping;
                self.names.clear();
                return;
            }
            NbtLifecycle::Stopping | NbtLifecycle::Stopped => return,
        }
        self.lifecycle = NbtLifecycle::Stopping;
        self.choice.probe_at = SimTime::MAX;
        for query in std::mem::take(&mut self.queries) {
            self.answer(&query, Resolution::NotFound, AnswerSource::NotAsked, now, out);
        }
        self.give_up_statuses(now, out);
        if !self.config.profile.releases_all_at_shutdown {
            // These names leave the table without a release, and so stay registered with WINS.
            let stays = |suffix| {
                matches!(
                    suffix,
                    Suffix::WORKSTATION | Suffix::MESSENGER | Suffix::DOMAIN_CONTROLLERS
                )
            };
            self.names.retain(|held| held.is_being_released() || !stays(held.name.suffix()));
        }
        self.release_where(now, out, |_| true);
    }

    /// Begins releasing every name for which `applies` returns `true`.
    fn release_where(
        &mut self,
        now: SimTime,
        out: &mut NbtOut,
        applies: impl Fn(&LocalName) -> bool,
    ) {
        self.for_each_name(|client, index| {
            if applies(&client.names[index]) {
                client.begin_release(index, AfterRelease::Remove, now, out);
            }
        });
    }

    /// Calls `visit` with the index of each name, from last to first, so that `visit` may remove its
    /// name. A release that has nothing to send does so at once.
    fn for_each_name(&mut self, mut visit: impl FnMut(&mut NbtClient, usize)) {
        for index in (0..self.names.len()).rev() {
            visit(self, index);
        }
    }

    /// Adds a user of a name, and starts claiming the name if it is new. Does nothing while the
    /// client shuts down, or if the name table is full.
    pub(super) fn add_name(
        &mut self,
        startup: StartupName,
        adapter: u8,
        now: SimTime,
        out: &mut NbtOut,
    ) {
        let is_stopping = matches!(self.lifecycle, NbtLifecycle::Stopping | NbtLifecycle::Stopped);
        if is_stopping || self.server_name_lost && startup.name.suffix() == Suffix::SERVER {
            return;
        }
        if let Some(index) = self.find_on(&startup.name, adapter) {
            let held = &mut self.names[index];
            held.users = held.users.saturating_add(1);
            if held.is_being_released() {
                held.after_release = AfterRelease::ClaimAgain;
                held.users = 1;
            } else if held.state == NameState::Conflict {
                // MS-NBTE 3.1.4.1: fails at once.
                out.push(held.state_output());
            }
            return;
        }
        if self.names.len() >= NAMES_LIMIT.max {
            return out.push(NbtOutput::LimitReached(&NAMES_LIMIT));
        }
        let mut held = LocalName { adapter, ..LocalName::new(startup) };
        held.service = self.names.last().map_or(0, |last| last.service.saturating_add(1));
        if self.is_running() {
            held.timer = now;
            out.push(held.state_output());
        }
        self.names.push(held);
    }

    /// Removes a user of a name, and releases the name if that was its last user.
    pub(super) fn remove_name(
        &mut self,
        name: &NetbiosName,
        adapter: u8,
        now: SimTime,
        out: &mut NbtOut,
    ) {
        let Some(index) = self.find_on(name, adapter) else { return };
        let held = &mut self.names[index];
        held.users = held.users.saturating_sub(1);
        if held.users == 0 {
            let server_stops = held.name.suffix() == Suffix::SERVER;
            self.server_name_lost |= server_stops && self.config.profile.forgets_server_name;
            self.begin_release(index, AfterRelease::Remove, now, out);
        }
    }

    /// Returns to the first server and restarts the claims, releases and queries, whose server indices
    /// may refer to a former [`Self::server_list`].
    fn start_over(&mut self, reclaim: Reclaim, now: SimTime, out: &mut NbtOut) {
        self.choice = ServerChoice::new();
        if !self.is_up() {
            return;
        }
        self.report_settings(out);
        self.for_each_name(|client, index| {
            let held = &client.names[index];
            if held.is_being_released() {
                return client.restart_release(index, now, out);
            }
            match reclaim {
                Reclaim::All => client.claim_anew(index, now, out),
                Reclaim::WithNewServers => {
                    if held.state != NameState::Conflict && !held.is_claim_scheduled() {
                        client.schedule_claim(index, now);
                    }
                }
            }
        });
        self.restart_queries(now, out);
    }

    /// Moves the client to a new first `address`, at which it uses `servers`.
    fn change_address(
        &mut self,
        address: Ipv4Addr,
        servers: &[Ipv4Addr],
        now: SimTime,
        out: &mut NbtOut,
    ) {
        // The release must come first, while the client still has the old address (MS-NBTE 3.1.7).
        if self.is_up() {
            self.release_old_address(out);
        }
        self.address = address;
        self.replace_servers(servers, Reclaim::All, now, out);
    }

    /// Replaces the configuration, and claims all names again.
    fn configure(&mut self, config: Arc<NbtConfig>, now: SimTime, out: &mut NbtOut) {
        if config.scope != self.config.scope {
            self.cache.purge();
        }
        if let Some(pending) = &mut self.pending {
            pending.tag_requests.clear();
        }
        self.config = config;
        self.start_over(Reclaim::All, now, out);
    }

    /// Registers the names with `servers`, if that list is new.
    fn set_servers(&mut self, servers: &[Ipv4Addr], now: SimTime, out: &mut NbtOut) {
        if *self.servers != *servers {
            self.replace_servers(servers, Reclaim::WithNewServers, now, out);
        }
    }

    /// Stores `servers`, and starts over with the first of them.
    fn replace_servers(
        &mut self,
        servers: &[Ipv4Addr],
        reclaim: Reclaim,
        now: SimTime,
        out: &mut NbtOut,
    ) {
        if *self.servers != *servers {
            self.servers = servers.into();
            if let Some(pending) = &mut self.pending {
                pending.tag_requests.clear();
            }
        }
        self.start_over(reclaim, now, out);
    }

    /// Releases all names and claims them again, as `nbtstat -RR` does.
    fn release_refresh(&mut self, now: SimTime, out: &mut NbtOut) {
        // Versions before NT 4.0 SP4 have no `nbtstat -RR`.
        let Some(pause) = self.config.profile.release_refresh else { return };
        if !self.is_running() || now < self.release_refresh_at {
            return;
        }
        self.release_refresh_at = now + pause;
        if self.server_count() > 0 {
            self.use_server(0, now, out);
        }
        self.choice = ServerChoice::new();
        self.granted = false;
        self.adapters_forgotten = self.config.profile.reregisters_first_adapter;
        self.for_each_name(|client, index| {
            if client.names[index].state == NameState::Conflict {
                client.claim_anew(index, now, out);
            } else if !client.names[index].is_being_released() {
                client.begin_release(index, AfterRelease::ClaimAgain, now, out);
            }
        });
    }

    /// Schedules a retry for a name that no server has accepted.
    pub(super) fn retry_later(&mut self, index: usize, now: SimTime, out: &mut NbtOut) {
        let timer = RetryTimer::of_registration(self.granted);
        let due = now + nonzero_wait(timer.length(&self.config.profile));
        let asks = self.uses_servers() && self.claims_as(index) != NodeType::B;
        let held = &mut self.names[index];
        held.phase = NamePhase::Idle;
        held.timer = if asks { due } else { SimTime::MAX };
        if asks {
            self.report_wait(ClientWait::Retry(timer), due, out);
        }
    }
}

impl Machine for NbtClient {
    type Input<'a> = NbtInput<'a>;
    type Output = NbtOutput;

    fn handle(&mut self, input: NbtInput<'_>, now: Now, out: &mut NbtOut) {
        let now = now.time;
        match input {
            NbtInput::Boot => self.boot(now, out),
            NbtInput::ShutDown => self.shut_down(now, out),
            NbtInput::Datagram { from, broadcast, bytes } => {
                if let Ok(packet) = &NamePacket::decode(bytes) {
                    self.receive(from, broadcast, packet, now, out);
                }
            }
            NbtInput::Sniffed { from, subnet, bytes } => {
                if let Ok(packet) = &NamePacket::decode(bytes) {
                    self.sniff(from, subnet, packet, now, out);
                }
            }
            NbtInput::Decoded { from, packet } => self.receive(from, false, packet, now, out),
            NbtInput::Resolve { request, name } => {
                self.resolve(Query::new(QueryOwner::Program(request), name, now), now, out);
            }
            NbtInput::Call(call) => self.call(call, now, out),
            NbtInput::AddName { name, kind } => {
                self.add_name(StartupName::after_startup(name, kind), ALL_ADAPTERS, now, out);
            }
            NbtInput::RemoveName { name } => self.remove_name(&name, ALL_ADAPTERS, now, out),
            NbtInput::LogOn { user } => {
                let name = user.with_suffix(Suffix::MESSENGER);
                let name =
                    StartupName { user: true, ..StartupName::after_startup(name, NameUse::Unique) };
                self.add_name(name, ALL_ADAPTERS, now, out);
            }
            NbtInput::LogOff => self.release_where(now, out, |held| held.is_user_name),
            NbtInput::AddressChanged { address, servers } => {
                self.change_address(address, servers, now, out);
            }
            NbtInput::SetServers { servers } => self.set_servers(servers, now, out),
            NbtInput::Configure { config } => self.configure(config, now, out),
            NbtInput::Purge => self.cache.purge(),
            NbtInput::Reload => {
                self.cache.purge();
                self.preload(Vec::new(), now);
            }
            NbtInput::ReleaseRefresh => self.release_refresh(now, out),
        }
        self.run_due_timers(now, out);
    }

    fn on_deadline(&mut self, now: Now, out: &mut NbtOut) {
        self.run_due_timers(now.time, out);
    }

    #[inline]
    fn next_deadline(&self) -> Option<SimTime> {
        (self.next_due != SimTime::MAX).then_some(self.next_due)
    }
}
