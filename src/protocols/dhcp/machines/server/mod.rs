//! The DHCP server state machine.
//!
//! An offer holds its address for a limited time and is not written to disk. A lease is written
//! before it is acknowledged: [`ServerOutput::Write`], then [`ServerInput::Durable`], then the
//! DHCPACK. The server's deadlines are the next database cleanup, and the end of the pings for each
//! address about to be offered.

mod answers;
mod config;
mod io;
mod lease_file;
mod pool;
mod pools;
mod profile;
mod requests;

pub use config::{
    AddressRange, ConfigError, DhcpConfig, OptionLevel, Reservation, ScopeConfig, ScopeSubnet,
};
pub use io::{Refusal, ServerEvent, ServerInput, ServerOutput};
pub use lease_file::{Holder, LeaseFile, StoredLease};
pub use profile::DhcpProfile;

use super::client_id::ClientId;
use super::message::DhcpMessage;
use super::options::Options;
use answers::ServerOut;
use dhcproto::v4::MessageType;
use pool::Pool;
use pools::Pools;
use std::collections::VecDeque;
use std::net::Ipv4Addr;
use winstorm_base::{Machine, Now, SimDuration, SimTime, SortedSet, TimerPhase};

/// The threshold for compacting the lease file, which gains a record with every change. The file is
/// rewritten when it holds this many records per lease, provided that it holds at least
/// [`RECORDS_MIN`] records.
const RECORDS_PER_LEASE: usize = 4;

/// The number of records below which the lease file is not worth rewriting.
const RECORDS_MIN: usize = 1_000;

/// A DHCP server. A power cut is modeled by dropping it and reading the lease file again.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct DhcpServer {
    config: DhcpConfig,
    pools: Pools,
    /// The pending offers, oldest first. All take equally long, so they also end in this order.
    probing: VecDeque<PendingProbe>,
    /// The clients in `probing`.
    probing_clients: SortedSet<ClientId>,
    held: VecDeque<HeldReply>,
    /// The number of records in the lease file, or `None` if the file must be rewritten before
    /// anything is appended.
    records: Option<usize>,
    last_ticket: u64,
    cleanup_at: SimTime,
    /// The phase of the periodic cleanups. It applies once, after the cleanup at start-up.
    timer_phase: TimerPhase,
    /// The length of an incomplete record that was found at the end of the lease file at start-up,
    /// in bytes. Reset to zero once the server has reported it.
    torn: u32,
}

/// A pending offer whose address is being pinged.
#[derive(Clone, PartialEq, Eq, Debug)]
struct PendingProbe {
    address: Ipv4Addr,
    client: ClientId,
    until: SimTime,
    interface: Ipv4Addr,
    /// The client's DHCPDISCOVER.
    request: DhcpMessage,
}

/// A reply that the server holds back until the lease that it grants has been written to disk.
#[derive(Clone, PartialEq, Eq, Debug)]
struct HeldReply {
    ticket: u64,
    interface: Ipv4Addr,
    reply: DhcpMessage,
    event: ServerEvent,
}

/// A request being handled, with the context derived from it.
#[derive(Copy, Clone)]
struct Request<'a> {
    client: &'a ClientId,
    /// The index of the scope for the client's subnet.
    scope: usize,
    interface: Ipv4Addr,
    message: &'a DhcpMessage,
}

impl DhcpServer {
    /// Creates a server with the leases in `file`.
    ///
    /// # Errors
    ///
    /// Returns every error found in `config`.
    pub fn new(
        config: DhcpConfig,
        file: LeaseFile,
        now: Now,
    ) -> Result<DhcpServer, Vec<ConfigError>> {
        let errors = config.check();
        if !errors.is_empty() {
            return Err(errors);
        }
        let whole = file.torn == 0 && file.records > 0;
        let mut server = DhcpServer {
            pools: Pools::default(),
            probing: VecDeque::new(),
            probing_clients: SortedSet::new(),
            held: VecDeque::new(),
            records: whole.then_some(file.records),
            last_ticket: 0,
            cleanup_at: now.time,
            timer_phase: TimerPhase::ZERO,
            torn: u32::try_from(file.torn).unwrap_or(u32::MAX),
            config,
        };
        server.fill_pools(file.leases);
        Ok(server)
    }

    /// Sets the phase of the periodic cleanups of a new server. By default, the first one follows
    /// the cleanup at start-up by a full period.
    pub fn set_timer_phase(&mut self, phase: TimerPhase) {
        self.timer_phase = phase;
    }

    /// Replaces the configuration, keeping the existing leases.
    ///
    /// # Errors
    ///
    /// Returns every error found in `config`. The previous configuration then stays in force.
    pub fn configure(&mut self, config: DhcpConfig) -> Result<(), Vec<ConfigError>> {
        let errors = config.check();
        if !errors.is_empty() {
            return Err(errors);
        }
        let leases: Vec<_> = self.leases().map(|(a, lease)| (a, lease.clone())).collect();
        self.config = config;
        self.probing.clear();
        self.probing_clients.clear();
        self.fill_pools(leases);
        Ok(())
    }

    /// Applies [`DhcpConfig::change_options`], for which `options` must be valid. The effect is that
    /// of [`DhcpServer::configure`], without the cost of rebuilding the pools.
    pub(crate) fn change_options(&mut self, options: &Options, subnet: Option<ScopeSubnet>) {
        self.config.change_options(options, subnet);
        assert_eq!(self.config.check_options_of(subnet), []);
        self.probing.clear();
        self.probing_clients.clear();
        for scope in 0..self.pools.len() {
            self.pools.update(scope, |pool| pool.withdraw_offers(SimTime::MAX));
        }
    }

    /// Returns the configuration in effect.
    pub fn config(&self) -> &DhcpConfig {
        &self.config
    }

    /// Returns all leases in scope order, including expired ones and bad addresses.
    pub fn leases(&self) -> impl Iterator<Item = (Ipv4Addr, &StoredLease)> {
        self.pools.iter().flat_map(Pool::leases)
    }

    /// Returns the number of addresses that the scope of `address` holds for unaccepted offers.
    pub(crate) fn offered_in(&self, address: Ipv4Addr) -> usize {
        self.scope_of(address).map_or(0, |scope| self.pools[scope].offered())
    }

    /// Returns the lease for `address`, even if it has expired.
    pub(crate) fn lease_at(&self, address: Ipv4Addr) -> Option<&StoredLease> {
        self.pools[self.scope_of(address)?].lease(address)
    }

    /// Rebuilds the pools from `leases`, discarding leases whose subnet has no scope.
    fn fill_pools(&mut self, leases: impl IntoIterator<Item = (Ipv4Addr, StoredLease)>) {
        self.pools = Pools::new(&self.config.scopes);
        for (address, lease) in leases {
            let grace = self.grace(&lease);
            if let Some(scope) = self.scope_of(address) {
                self.pools.update(scope, |pool| pool.store(address, lease, grace));
            }
        }
    }

    /// Returns how long `lease` stays reserved for its client after it expires.
    fn grace(&self, lease: &StoredLease) -> SimDuration {
        if lease.holder.is_some() { self.config.profile.grace } else { SimDuration::ZERO }
    }

    /// Returns the index of the scope whose subnet contains `address`.
    fn scope_of(&self, address: Ipv4Addr) -> Option<usize> {
        self.pools.scope_of(address).filter(|&scope| self.subnet(scope).contains(address))
    }

    /// Returns the index `scope`, followed by the indexes of the other active scopes in the same
    /// superscope. A superscope groups the scopes that share one physical network segment.
    fn scopes_on_segment(&self, scope: usize) -> impl Iterator<Item = usize> + use<> {
        let scopes = &self.config.scopes;
        let superscope = scopes[scope].superscope;
        let is_sibling =
            |&n: &usize| n != scope && scopes[n].superscope == superscope && scopes[n].is_active;
        let siblings: Vec<usize> = match superscope {
            Some(_) => (0..scopes.len()).filter(is_sibling).collect(),
            None => Vec::new(),
        };
        std::iter::once(scope).chain(siblings)
    }

    fn on_datagram(
        &mut self,
        interface: Ipv4Addr,
        broadcast: bool,
        bytes: &[u8],
        now: Now,
        out: &mut ServerOut,
    ) {
        let request = match DhcpMessage::decode(bytes) {
            Ok(request) if request.is_request => request,
            // Ignore broadcast replies from other servers.
            Ok(_) => return,
            Err(error) => return out.push(ServerOutput::Observe(ServerEvent::Damaged(error))),
        };
        let Some(client) = ClientId::of(&request) else { return };
        let relayed = !request.relay.is_unspecified();
        // A renewing client may be on any subnet. Any other client is on the subnet that the
        // message came from.
        let at = match (relayed, broadcast || request.client.is_unspecified()) {
            (true, _) => request.relay,
            (false, true) => interface,
            (false, false) => request.client,
        };
        let Some(scope) = self.pools.scope_of(at) else {
            return out.push(ServerOutput::Observe(ServerEvent::NoScope { at }));
        };
        let req = Request { client: &client, scope, interface, message: &request };
        if !self.config.scopes[scope].is_active {
            return self.on_inactive_scope(req, out);
        }
        match request.kind {
            MessageType::Discover => self.discover(req, now, out),
            MessageType::Request => self.request(req, now, out),
            MessageType::Decline => self.decline(req, now, out),
            MessageType::Release => self.release(req, out),
            MessageType::Inform => self.inform(req, out),
            _ => {}
        }
    }

    /// Frees expired leases and reports scopes that are nearly full.
    fn clean_up(&mut self, now: Now, out: &mut ServerOut) {
        for scope in 0..self.pools.len() {
            self.reclaim(scope, now, out);
            let (used, size) = (self.pools[scope].used(), self.pools[scope].size());
            if u64::from(used) * 100 >= u64::from(size) * NEARLY_FULL_PERCENT && size > 0 {
                let event = ServerEvent::NearlyFull { scope: self.subnet(scope), used, size };
                out.push(ServerOutput::Observe(event));
            }
        }
        if self.torn > 0 {
            let bytes = std::mem::take(&mut self.torn);
            out.push(ServerOutput::Observe(ServerEvent::TornFile { bytes }));
        }
        let phase = std::mem::take(&mut self.timer_phase);
        self.cleanup_at = now.time + phase.first_wait(self.config.profile.cleanup);
    }

    fn reclaim(&mut self, scope: usize, now: Now, out: &mut ServerOut) {
        for address in self.pools.update(scope, |pool| pool.reclaim(now)) {
            out.push(ServerOutput::Observe(ServerEvent::Freed { address }));
            self.write(address, None, out);
        }
    }

    /// Writes the new state of `address` to the lease file and returns the write's ticket.
    fn write(
        &mut self,
        address: Ipv4Addr,
        lease: Option<&StoredLease>,
        out: &mut ServerOut,
    ) -> u64 {
        self.last_ticket += 1;
        let ticket = self.last_ticket;
        let leases = self.pools.used();
        match &mut self.records {
            Some(records) if *records < RECORDS_MIN.max(leases * RECORDS_PER_LEASE) => {
                *records += 1;
                let bytes = out.write(|bytes| lease_file::append(address, lease, bytes));
                out.push(ServerOutput::Write { bytes, ticket });
            }
            records => {
                let leases = self.pools.iter().flat_map(Pool::leases);
                let bytes = out.write(|bytes| *records = Some(LeaseFile::write(leases, bytes)));
                out.push(ServerOutput::Replace { bytes, ticket });
            }
        }
        ticket
    }

    fn durable(&mut self, ticket: u64, out: &mut ServerOut) {
        while let Some(held) = self.held.pop_front_if(|held| held.ticket <= ticket) {
            self.send(held.interface, held.reply, out);
            out.push(ServerOutput::Observe(held.event));
        }
    }
}

/// The percentage of addresses in use at which a scope is reported as nearly full (Q165006).
const NEARLY_FULL_PERCENT: u64 = 80;

impl Machine for DhcpServer {
    type Input<'a> = ServerInput<'a>;
    type Output = ServerOutput;

    fn handle(&mut self, input: ServerInput<'_>, now: Now, out: &mut ServerOut) {
        match input {
            ServerInput::Datagram { interface, broadcast, bytes } => {
                self.on_datagram(interface, broadcast, bytes, now, out);
            }
            ServerInput::ProbeAnswered { address } => self.probe_answered(address, now, out),
            ServerInput::Durable { ticket } => self.durable(ticket, out),
            ServerInput::WriteFailed { ticket } => {
                self.held.retain(|held| held.ticket != ticket);
                self.records = None;
                out.push(ServerOutput::Observe(ServerEvent::WriteFailed));
            }
            ServerInput::DeleteLease { address } => {
                if let Some(scope) = self.scope_of(address) {
                    self.pools.update(scope, |pool| pool.free(address));
                    self.write(address, None, out);
                }
            }
        }
    }

    fn on_deadline(&mut self, now: Now, out: &mut ServerOut) {
        self.finish_expired_probes(now, out);
        if self.cleanup_at <= now.time {
            self.clean_up(now, out);
        }
    }

    fn next_deadline(&self) -> Option<SimTime> {
        let probes = self.probing.front().map(|probing| probing.until);
        Some(probes.map_or(self.cleanup_at, |probes| probes.min(self.cleanup_at)))
    }
}
