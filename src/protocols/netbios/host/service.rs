//! The service that passes a host's datagrams, timers and notices to its NetBT clients and WINS server.
//!
//! A change must keep these invariants:
//!
//! - Inputs reach a `NameHost` through `act`, which also does the work that follows from them,
//!   such as scheduling a commit or completing a shutdown.
//! - An `AddressSlot` is an index, and is valid only until an address is removed. Across events, an
//!   additional address is identified by its number or its interface.
//! - Broadcasts are subscribed to by subnet and name. Code that discards a NetBT client, or moves
//!   it to another subnet, must cancel the client's subscriptions.
//! - A setting of the host takes precedence over the same option of its DHCP lease.

use super::effects::SimulatedEffects;
use super::nbt_events::NbtProtocolEvent;
use super::table_store::TableStore;
use super::wins::{WinsFailure, WinsPart};
use super::{SimulatedStore, ports, switching};
use crate::machines::nameserver::netbt_keys::NetBtKeys;
use crate::machines::nameserver::{NameHost, NbtInstall};
use crate::machines::nbt::{CarriedState, NbtClient, NbtConfig, NbtInput, OwnSubnet};
use crate::machines::wins::{StreamEnd, WinsInput, WinsServer};
use crate::machines::wire::discovery::PORT as DISCOVERY_PORT;
use std::any::Any;
use std::net::Ipv4Addr;
use std::sync::Arc;
use winstorm_base::{SimTime, earliest, try_map};
use winstorm_registry::services::wins::SERVICE as WINS;
use winstorm_sim::cpu::{CpuWork, NAME_CHANGES};
use winstorm_sim::net::{InterfaceId, StreamEvent, SubnetId, TcpStreamId};
use winstorm_sim::{
    Cloner, Handle, Host, HostContext, HostNotice, HostState, Received, Service, ServiceProcess,
    StopKind,
};
use winstorm_wire::ScopeId;
use winstorm_wire::name_notices::{NetworkSettings, VirtualNameRequest};
use winstorm_wire::name_service::{NamePacket, NodeType, Opcode, PORT, peek_name};

/// The factor by which a host's ID enters its first transaction ID.
const HOST_ID_FACTOR: u16 = 0x9E37;
/// The factor by which the number of a boot or of an address enters the first transaction ID.
const INSTANCE_FACTOR: u16 = 0x3D4D;

/// The service that runs NetBT, and WINS if it is installed, on a simulated host.
#[derive(Debug, Default)]
pub(crate) struct NetbiosNameService {
    /// `None` if the host has no NetBT.
    pub(super) install: Option<Box<NbtInstall>>,
    /// NetBT's registry values at the time the host was set up.
    pub(super) keys: Option<Box<NetBtKeys>>,
    pub(crate) lease: Option<Box<LeaseOptions>>,
    /// The state to continue with, while the host runs without an address or without NetBIOS.
    pub(super) carried: Option<Box<CarriedState>>,
    pub(crate) switch: switching::NetbiosSwitch,
    /// The instance for the host's own addresses.
    pub(super) own: NameHost,
    pub(super) extra_addresses: Vec<ExtraAddress>,
    /// The installed WINS server, whether or not it is running.
    pub(super) wins: Option<Box<WinsPart>>,
}

/// The NetBIOS options of a host's DHCP lease. Each applies only if the host has no such setting of
/// its own.
#[derive(Clone, Debug)]
pub(crate) struct LeaseOptions {
    pub(crate) name_servers: Arc<[Ipv4Addr]>,
    pub(crate) node_type: Option<NodeType>,
    scope: ScopeId,
}

/// A cache that lets hosts with the same DHCP options share one NetBT configuration.
#[derive(Clone, Default)]
struct LeaseConfigCache {
    entries: Vec<LeaseConfig>,
}

/// An installed configuration, and the result of applying a lease's options to it.
#[derive(Clone)]
struct LeaseConfig {
    installed: Arc<NbtConfig>,
    derived: Arc<NbtConfig>,
}

/// A marker that the world shares from the moment that any host has a NetBIOS scope.
#[derive(Clone, Default)]
pub(crate) struct ScopesInUse;

/// An additional address of the host, with its own NetBT.
#[derive(Clone, Debug)]
pub(super) struct ExtraAddress {
    number: u16,
    pub(super) interface: InterfaceId,
    pub(super) host: NameHost,
}

/// Selects the host's own address, or an additional address by its index.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(super) enum AddressSlot {
    Own,
    Extra(usize),
}

impl NetbiosNameService {
    /// Returns the host's own NetBT client while the host is running.
    pub(crate) fn netbt(&self) -> Option<&NbtClient> {
        self.own.netbt()
    }

    /// Returns the WINS server if it is running.
    #[inline]
    pub(crate) fn wins(&self) -> Option<&WinsServer> {
        self.wins_name_host().wins()
    }

    /// Returns whether the WINS server belongs to a cluster.
    pub(crate) fn is_clustered(&self) -> bool {
        self.wins.as_ref().is_some_and(|part| part.install.clustered)
    }

    /// Returns the `NameHost` in which the WINS server runs.
    #[inline]
    pub(super) fn wins_name_host(&self) -> &NameHost {
        match self.wins_slot() {
            AddressSlot::Own => &self.own,
            AddressSlot::Extra(place) => &self.extra_addresses[place].host,
        }
    }

    pub(super) fn wins_name_host_mut(&mut self) -> &mut NameHost {
        match self.wins_slot() {
            AddressSlot::Own => &mut self.own,
            AddressSlot::Extra(place) => &mut self.extra_addresses[place].host,
        }
    }

    /// Returns the address at which the WINS server runs.
    #[inline]
    pub(super) fn wins_slot(&self) -> AddressSlot {
        match self.wins.as_ref().and_then(|part| part.place.as_ref()) {
            Some(place) => self.slot_where(|extra| extra.interface == place.interface),
            None => AddressSlot::Own,
        }
    }

    /// Returns the first additional address that `matches`, or else the host's own address.
    #[inline]
    fn slot_where(&self, matches: impl Fn(&ExtraAddress) -> bool) -> AddressSlot {
        self.extra_addresses.iter().position(matches).map_or(AddressSlot::Own, AddressSlot::Extra)
    }

    /// Runs the closure `input` on the NetBT client and WINS server of the address `at`, and then
    /// performs any resulting work. Such work includes passing results back to the server,
    /// scheduling a commit, and handling a shutdown.
    pub(super) fn act(
        &mut self,
        at: AddressSlot,
        cx: &mut HostContext<'_>,
        input: impl FnOnce(&mut NameHost, winstorm_base::Now, &mut SimulatedEffects<'_, '_>),
    ) {
        let now = cx.now();
        let has_wins = self.wins.is_some() && at == self.wins_slot();
        let (host, extra_address) = match at {
            AddressSlot::Own => (&mut self.own, None),
            AddressSlot::Extra(index) => {
                let extra = &mut self.extra_addresses[index];
                (&mut extra.host, Some((extra.number, extra.interface)))
            }
        };
        let wins = if has_wins { self.wins.as_deref_mut() } else { None };
        let mut fx = SimulatedEffects { cx, extra_address, wins, stopped: false };
        input(host, now, &mut fx);
        let stopped = fx.stopped;
        if has_wins {
            self.after_wins(cx);
        }
        if stopped && cx.host_state() == HostState::ShuttingDown {
            self.stop_wins(cx);
            cx.stopped();
        } else if stopped {
            self.on_netbt_stopped(cx);
        }
    }

    pub(super) fn handle_netbt(
        &mut self,
        at: AddressSlot,
        input: NbtInput<'_>,
        cx: &mut HostContext<'_>,
    ) {
        let sets_scope = matches!(input, NbtInput::Boot | NbtInput::Configure { .. });
        self.act(at, cx, |host, now, fx| host.handle_netbt(input, now, fx));
        if sets_scope
            && self.netbt().is_some_and(|netbt| netbt.config().scope != ScopeId::default())
        {
            // The first access creates the marker.
            cx.shared::<ScopesInUse>();
        }
    }

    pub(super) fn handle_wins(&mut self, input: WinsInput<'_>, cx: &mut HostContext<'_>) {
        self.act(self.wins_slot(), cx, |host, now, fx| host.handle_wins(input, now, fx));
    }

    /// Notifies NetBT if the host's address has changed. A paused host is notified when it resumes.
    fn learn_address(&mut self, cx: &mut HostContext<'_>) {
        let (_, _, address) = cx.adapter();
        let has_changed = self.own.netbt().is_some_and(|netbt| netbt.address() != address);
        if has_changed && let Some(install) = &self.install {
            let servers = self.servers(&install.servers);
            let input = NbtInput::AddressChanged { address, servers: &servers };
            self.handle_netbt(AddressSlot::Own, input, cx);
        }
    }

    /// Returns `true` if the host is an nmbd that serves WINS and registers only with itself.
    fn is_own_nmbd_client(&self) -> bool {
        let (Some(netbt), Some(wins)) = (&self.install, &self.wins) else { return false };
        let config = &wins.install.config;
        config.profile.version == crate::machines::wins::WinsVersion::Nmbd
            && *netbt.servers == [config.address]
    }

    /// Returns the manually `configured` name servers or, if there are none, those of the lease.
    fn servers(&self, configured: &Arc<[Ipv4Addr]>) -> Arc<[Ipv4Addr]> {
        let declines =
            self.install.as_ref().is_some_and(|install| install.config.declines_leased_servers);
        match &self.lease {
            Some(lease) if configured.is_empty() && !declines => lease.name_servers.clone(),
            _ => configured.clone(),
        }
    }

    /// Returns the NetBT configuration that results from applying the DHCP lease's node type and
    /// scope to `configured`. A node type or scope that is set on the host takes precedence.
    fn config(&self, configured: Arc<NbtConfig>, cx: &mut HostContext<'_>) -> Arc<NbtConfig> {
        let Some(LeaseOptions { node_type, scope, .. }) = self.lease.as_deref() else {
            return configured;
        };
        let node_type = if configured.keeps_node_type { configured.node_type } else { *node_type };
        let scope = if configured.keeps_scope { &configured.scope } else { scope };
        if (node_type, scope) == (configured.node_type, &configured.scope) {
            return configured;
        }

        let cache = &mut cx.shared::<LeaseConfigCache>().entries;
        for LeaseConfig { installed, derived } in cache.iter() {
            if Arc::ptr_eq(installed, &configured)
                && derived.node_type == node_type
                && derived.scope == *scope
            {
                return derived.clone();
            }
        }
        let derived = Arc::new(NbtConfig {
            node_type,
            scope: scope.clone(),
            ..NbtConfig::clone(&configured)
        });
        cache.push(LeaseConfig { installed: configured, derived: derived.clone() });
        derived
    }

    /// Passes the currently effective servers, node type and scope to NetBT.
    pub(super) fn apply_settings(&mut self, cx: &mut HostContext<'_>) {
        if self.switch.is_stopping {
            return;
        }
        let (Some(install), Some(netbt)) = (&self.install, self.netbt()) else { return };
        let servers = self.servers(&install.servers);
        let from = netbt.current_server();
        let config = self.config(netbt.config().clone(), cx);
        if !Arc::ptr_eq(&config, netbt.config()) {
            self.handle_netbt(AddressSlot::Own, NbtInput::Configure { config }, cx);
        }
        self.handle_netbt(AddressSlot::Own, NbtInput::SetServers { servers: &servers }, cx);
        let to = self.netbt().and_then(NbtClient::current_server);
        if from == to {
            return;
        }
        if let (Some(from), Some(to)) = (from, to) {
            cx.emit_event(NbtProtocolEvent::ServerSwitched { from, to });
        } else {
            cx.emit_event(NbtProtocolEvent::HasServer(to.is_some()));
        }
    }

    /// Applies the NetBIOS options of a DHCP lease, unless the client ignores them.
    fn apply_lease(&mut self, settings: &NetworkSettings, cx: &mut HostContext<'_>) {
        if self.install.as_ref().is_some_and(|install| !install.config.profile.follows_dhcp) {
            return;
        }
        let NetworkSettings { name_servers, node_type, scope, .. } = settings.clone();
        self.lease = Some(Box::new(LeaseOptions { name_servers, node_type, scope }));
        self.switch.by_lease = settings.netbios_off;
        // The lease may replace a self-assigned address, which must not reach the new servers.
        let (_, _, address) = cx.adapter();
        if !address.is_unspecified() {
            self.learn_address(cx);
        }
        self.follow_switch(cx);
        self.apply_settings(cx);
    }

    /// Saves the state of NetBT before the client is discarded on a host that keeps running.
    pub(super) fn save_netbt(&mut self) {
        if !self.switch.is_stopping
            && let Some(netbt) = self.own.netbt()
        {
            self.carried = Some(Box::new(netbt.carried_state()));
        }
    }

    /// Starts or stops receiving all broadcasts on a subnet, if the host is a proxy agent.
    pub(super) fn sniff(&self, on: SubnetId, wants: bool, cx: &mut HostContext<'_>) {
        if self.netbt().is_some_and(|netbt| netbt.config().profile.proxy) {
            cx.sniff(on, PORT, wants);
        }
    }

    /// Passes a broadcast to the NetBT client of each address that it reaches.
    fn on_broadcast(&mut self, received: &Received<'_>, cx: &mut HostContext<'_>) {
        let &Received { from, bytes, .. } = received;
        let input = || NbtInput::Datagram { from, broadcast: true, bytes };
        if cx.reaches_host(received) {
            self.handle_netbt(AddressSlot::Own, input(), cx);
        }
        for place in 0..self.extra_addresses.len() {
            if cx.reaches(received, self.extra_addresses[place].interface) {
                self.handle_netbt(AddressSlot::Extra(place), input(), cx);
            }
        }
    }

    /// Passes a datagram to the instance at its destination address. Returns the work that the
    /// processor must do before the WINS server handles the datagram, if any.
    fn on_unicast(&mut self, received: &Received<'_>, cx: &mut HostContext<'_>) -> Option<CpuWork> {
        let &Received { from, bytes, .. } = received;
        let to = *received.to.ip();
        let at = self.slot_where(|extra| {
            let (_, _, address) = cx.adapter_of(extra.interface);
            address == to
        });
        let (_, _, first_address) = cx.adapter();
        let runs_wins = at == self.wins_slot() && self.wins().is_some();
        let part = match &mut self.wins {
            Some(part) if runs_wins && part.listens_at(to, first_address) => part,
            _ => {
                let is_ignored = at == AddressSlot::Own && self.is_for_stopped_server(bytes);
                if !is_ignored {
                    self.handle_netbt(at, NbtInput::Datagram { from, broadcast: false, bytes }, cx);
                }
                return None;
            }
        };

        if part.place.as_ref().is_some_and(|place| !place.receives_netbios) {
            return None;
        }
        part.note_asked_adapter(from, to, first_address);
        let waiting = match cx.hardware().map(|hardware| hardware.cpu()) {
            // Burst handling must not acknowledge a request that the processor would then drop.
            Some(cpu) if cpu.is_full_of_name_changes() => u32::MAX,
            Some(cpu) => cpu.waiting(NAME_CHANGES) as u32,
            None => 0,
        };
        let mut work = None;
        self.act(at, cx, |host, now, fx| {
            work = host.on_datagram(from, bytes, waiting, now, fx);
        });
        if work == Some(CpuWork::Registration)
            && let (Some(wins), Some(name)) = (self.wins(), peek_name(bytes))
        {
            if wins.core().is_plain_refresh(from, bytes, cx.now().wall) {
                return Some(CpuWork::Refresh);
            }
            // In a large table the lookup is a cache miss, which can overlap with other events.
            wins.core().names.prefetch(&name, &ScopeId::none());
        }
        work
    }

    /// Returns whether `bytes` is a query meant for the host's WINS server while that server is
    /// stopped. Queries for the host's own names do not count.
    ///
    /// Such a query gets no response at all, so the client waits for its full timeout.
    fn is_for_stopped_server(&self, bytes: &[u8]) -> bool {
        let is_stopped = self.wins.is_some() && !self.is_clustered() && self.wins().is_none();
        let is_own = |name| self.netbt().is_some_and(|netbt| netbt.holds_on(&name, None));
        is_stopped
            && NamePacket::decode(bytes).is_ok_and(|packet| {
                let is_query = packet.opcode() == Opcode::Query && packet.flags.recursion_desired();
                is_query && packet.question.is_some_and(|question| !is_own(question.name))
            })
    }

    /// Creates the host's own NetBT client from `install`, the registry and the DHCP lease.
    fn new_client(&self, install: &NbtInstall, cx: &mut HostContext<'_>) -> NbtClient {
        let addresses: Vec<Ipv4Addr> = cx.adapters().map(|(.., address)| address).collect();
        // Vary the first transaction ID so that two boots of a host do not repeat each other's IDs.
        let first_id = (cx.host().0 as u16)
            .wrapping_mul(HOST_ID_FACTOR)
            .wrapping_add((cx.boots() as u16).wrapping_mul(INSTANCE_FACTOR));

        let (config, servers) = match (&self.keys, cx.registry()) {
            (Some(keys), Some(registry)) => {
                keys.startup_config(&NetBtKeys::read(registry), install)
            }
            _ => (install.config.clone(), install.servers.clone()),
        };
        let config = self.config(config, cx);
        let servers = if self.is_own_nmbd_client() {
            // nmbd reaches its own server at whatever address the host has now.
            let (_, _, address) = cx.adapter();
            Arc::from([address])
        } else {
            self.servers(&servers)
        };
        NbtClient::new(config, &install.identity, &addresses, servers, first_id)
    }

    /// Adds an additional address, which gets a NetBT client of its own if it `has_names`.
    fn add_address(
        &mut self,
        number: u16,
        interface: InterfaceId,
        has_names: bool,
        cx: &mut HostContext<'_>,
    ) {
        let mut netbt = None;
        if has_names && let Some(own) = self.own.netbt() {
            // Give each client of a host a different first transaction ID.
            let by_host = (cx.host().0 as u16).wrapping_mul(HOST_ID_FACTOR);
            let by_address = number.wrapping_mul(INSTANCE_FACTOR) | 1;
            let first_id = (by_host ^ by_address).wrapping_add((cx.time().0 >> 20) as u16);
            let (_, _, address) = cx.adapter_of(interface);
            netbt = Some(own.for_address(address, first_id));
        }
        let slot = AddressSlot::Extra(self.extra_addresses.len());
        self.extra_addresses.push(ExtraAddress { number, interface, host: NameHost::new(netbt) });
        self.handle_netbt(slot, NbtInput::Boot, cx);
    }

    /// Removes an additional address. Its remaining names are dropped without being released.
    fn remove_address(&mut self, number: u16, cx: &mut HostContext<'_>) {
        let Some(place) = self.extra_address_index(number) else { return };
        self.extra_addresses.remove(place).discard(cx);
    }

    /// Returns the index of the additional address with this number.
    fn extra_address_index(&self, number: u16) -> Option<usize> {
        self.extra_addresses.iter().position(|extra| extra.number == number)
    }
}

impl ExtraAddress {
    /// Drops the instance, and cancels its subscriptions to broadcasts.
    fn discard(self, cx: &mut HostContext<'_>) {
        let (_, subnet, _) = cx.adapter_of(self.interface);
        listen(&self.host, subnet, false, cx);
    }
}

/// Subscribes to, or unsubscribes from, the broadcasts on the subnet `on` about each name in the
/// NetBT name table of `host`.
pub(super) fn listen(host: &NameHost, on: SubnetId, listens: bool, cx: &mut HostContext<'_>) {
    for own in host.netbt().into_iter().flat_map(NbtClient::owned_names) {
        ports::listen(cx, on, &own.name, own.kind, listens);
    }
}

impl Service for NetbiosNameService {
    fn try_clone(&self, cloner: &mut Cloner) -> Option<Box<dyn Service>> {
        let wins = try_map(self.wins.as_ref(), |wins| wins.try_clone(cloner))?;
        let mut copy = Box::new(NetbiosNameService {
            install: self.install.clone(),
            keys: self.keys.clone(),
            lease: self.lease.clone(),
            carried: self.carried.clone(),
            switch: self.switch,
            own: self.own.clone(),
            extra_addresses: self.extra_addresses.clone(),
            wins,
        });
        if let Some(server) = copy.own.wins_mut() {
            server.rng_mut().rebind(cloner);
        }
        Some(copy)
    }

    fn prefetch(&self) {
        if let Some(netbt) = self.own.netbt() {
            netbt.prefetch();
        }
    }

    fn listens_on(&self, port: u16) -> bool {
        port == PORT || port == DISCOVERY_PORT && self.wins.is_some()
    }

    fn has_service_name(&self, name: &str) -> bool {
        name == WINS && self.is_clustered()
    }

    fn process(&self) -> Option<ServiceProcess> {
        self.wins.as_ref().map(|_| ServiceProcess { name: WINS, runs: self.wins().is_some() })
    }

    fn crash(&mut self, cx: &mut HostContext<'_>) {
        self.crash_wins(cx);
    }

    fn restart(&mut self, cx: &mut HostContext<'_>) {
        if !self.is_clustered() && self.has_wins_failure(WinsFailure::Crash) {
            self.start_wins(cx);
        }
    }

    fn on_datagram(
        &mut self,
        received: &Received<'_>,
        cx: &mut HostContext<'_>,
    ) -> Option<CpuWork> {
        let &Received { from, bytes, .. } = received;
        if received.to.port() == DISCOVERY_PORT {
            if !received.broadcast || cx.reaches_host(received) {
                self.handle_wins(WinsInput::Discovery { from, bytes }, cx);
            }
            return None;
        }
        if received.broadcast {
            self.on_broadcast(received, cx);
            return None;
        }
        self.on_unicast(received, cx)
    }

    fn on_sniffed(&mut self, received: &Received<'_>, cx: &mut HostContext<'_>) {
        let Some((_, on, address)) = cx.receiving_adapter(received) else { return };
        let mask = cx.netmask_of(on);
        let subnet = OwnSubnet { network: address & mask, mask };
        let input = NbtInput::Sniffed { from: received.from, subnet, bytes: received.bytes };
        self.handle_netbt(AddressSlot::Own, input, cx);
    }

    fn on_served(&mut self, received: &Received<'_>, cx: &mut HostContext<'_>) {
        self.act(self.wins_slot(), cx, |host, now, fx| {
            host.serve(received.from, received.bytes, now, fx)
        });
    }

    fn on_records_processed(&mut self, cx: &mut HostContext<'_>) {
        self.handle_wins(WinsInput::RecordsProcessed, cx);
    }

    fn refuses_connection(&self, port: u16, at: Ipv4Addr, host: &Host) -> bool {
        let Some(part) = &self.wins else { return false };
        port == DISCOVERY_PORT && self.wins().is_some() && !part.listens_at(at, host.address())
    }

    fn on_stream_event(
        &mut self,
        stream: TcpStreamId,
        event: &StreamEvent,
        cx: &mut HostContext<'_>,
    ) {
        use StreamEvent::*;
        let Some(part) = &mut self.wins else { return };
        let stream = part.stream_id(stream, event.is_last());
        let input = match event {
            Connected => WinsInput::StreamConnected { stream },
            Opened(peer, _) => WinsInput::StreamOpened { stream, peer: *peer.ip() },
            Data(bytes) => WinsInput::StreamData { stream, bytes },
            Refused => WinsInput::StreamClosed { stream, reason: StreamEnd::Refused },
            Closed | Reset => WinsInput::StreamClosed { stream, reason: StreamEnd::ByPeer },
            TimedOut | Unreachable => {
                WinsInput::StreamClosed { stream, reason: StreamEnd::TimedOut }
            }
        };
        self.handle_wins(input, cx);
    }

    fn next_deadline(&self) -> Option<SimTime> {
        let wins = self.wins.as_ref().map(|part| part.next_deadline());
        let mut next = earliest(&[self.own.next_deadline(), wins]);
        for extra in &self.extra_addresses {
            next = earliest(&[next, extra.host.next_deadline()]);
        }
        next
    }

    fn on_deadline(&mut self, cx: &mut HostContext<'_>) {
        self.wins_deadlines(cx);
        self.act(AddressSlot::Own, cx, |host, now, fx| host.on_deadline(now, fx));
        for place in 0..self.extra_addresses.len() {
            self.act(AddressSlot::Extra(place), cx, |host, now, fx| host.on_deadline(now, fx));
        }
    }

    fn set_up(&mut self, cx: &mut HostContext<'_>) {
        self.keys = cx.registry().map(|registry| Box::new(NetBtKeys::read(registry)));
        if let Some(part) = &self.wins {
            cx.set_up_registry(|registry| {
                part.install.setup.set_up(registry, &part.install.config)
            });
        }
    }

    fn boot(&mut self, cx: &mut HostContext<'_>) {
        self.switch.is_stopped = self.is_switched_off();
        if !self.switch.is_stopped
            && let Some(install) = &self.install
        {
            let mut netbt = self.new_client(install, cx);
            if let Some(state) = self.carried.take() {
                netbt.restore(*state);
            }
            self.own = NameHost::new(Some(netbt));
            for (_, on, _) in Vec::from_iter(cx.adapters()) {
                self.sniff(on, true, cx);
            }
        }
        self.schedule_wins_start(cx);
        self.handle_netbt(AddressSlot::Own, NbtInput::Boot, cx);
    }

    fn stop(&mut self, cx: &mut HostContext<'_>) -> bool {
        // An nmbd that is its own server releases nothing. Client and server are one process, which
        // exits with its own names in the database (measured).
        if self.own.netbt().is_some() && !self.is_own_nmbd_client() {
            // `act` stops WINS and completes the shutdown once NetBT has released its names.
            self.handle_netbt(AddressSlot::Own, NbtInput::ShutDown, cx);
            return false;
        }
        self.stop_wins(cx);
        true
    }

    fn on_host_down(&mut self, how: StopKind, cx: &mut HostContext<'_>) {
        match cx.host_state() {
            HostState::Off => self.carried = None,
            _ => self.save_netbt(),
        }
        self.cancel_subscriptions(cx);
        self.switch.is_stopping = false;
        self.switch.is_stopped = false;

        if let Some(place) = self.wins.as_ref().and_then(|part| part.place.as_ref()) {
            // Closing the database would write to it, which a dead host cannot do.
            place.lease.release();
        }
        self.discard_wins(cx);
        if let Some(part) = &mut self.wins {
            part.place = None;
            part.failure = None;
            if how == StopKind::Wipe {
                part.on_wipe();
            }
        }
        for extra in std::mem::take(&mut self.extra_addresses) {
            extra.discard(cx);
        }
        self.own = NameHost::default();
    }

    fn save_image(&self) -> Option<Box<dyn Any + Send + Sync>> {
        // The other kind of store keeps everything in its file.
        let SimulatedStore::Table(store) = &self.wins.as_ref()?.store else { return None };
        Some(Box::new(store.closed_copy(self.wins().map(|wins| &wins.core().names))))
    }

    fn restore_image(&mut self, image: &dyn Any) {
        let store: &TableStore = image.downcast_ref().expect("the image is that of this service");
        let part = self.wins.as_mut().expect("only a server saves an image");
        part.store = SimulatedStore::Table(Box::new(store.clone()));
    }

    fn resumed(&mut self, cx: &mut HostContext<'_>) {
        self.learn_address(cx);
    }

    fn disk_has_room(&mut self, cx: &mut HostContext<'_>) {
        if self.has_wins_failure(WinsFailure::Database) {
            self.start_wins(cx);
        }
    }

    fn moved(&mut self, from: SubnetId, cx: &mut HostContext<'_>) {
        let runs_wins = self.wins().is_some();
        let (_, to, _) = cx.adapter();
        for (on, listens) in [(from, false), (to, true)] {
            listen(&self.own, on, listens, cx);
            self.sniff(on, listens, cx);
            ports::listen_for_servers(cx, on, listens && runs_wins);
        }
        if matches!(cx.host_state(), HostState::On | HostState::ShuttingDown) {
            self.learn_address(cx);
        }
    }

    fn notice(&mut self, notice: &dyn Any, cx: &mut HostContext<'_>) {
        if let Some(&call) = notice.downcast_ref() {
            self.handle_call(call, cx);
        } else if let Some(&VirtualNameRequest { number, name, wanted }) = notice.downcast_ref() {
            let Some(place) = self.extra_address_index(number) else { return };
            let input = if wanted {
                NbtInput::AddName { name, kind: crate::machines::nbt::NameUse::Unique }
            } else {
                NbtInput::RemoveName { name }
            };
            self.handle_netbt(AddressSlot::Extra(place), input, cx);
        } else if let Some(settings) = notice.downcast_ref::<NetworkSettings>() {
            self.apply_lease(settings, cx);
        }
        let Some(notice) = notice.downcast_ref::<HostNotice>() else { return };
        match *notice {
            HostNotice::AddressUp { number, interface, has_names } => {
                self.add_address(number, interface, has_names, cx);
            }
            HostNotice::AddressDown { number, .. } => self.remove_address(number, cx),
            HostNotice::Run(ref name, Some(ref place)) if self.has_service_name(name) => {
                self.run_wins(place.clone(), cx);
            }
            HostNotice::Halt(ref name, how) if self.has_service_name(name) => {
                self.halt_wins(how, cx)
            }
            _ => {}
        }
    }
}
