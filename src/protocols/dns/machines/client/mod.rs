//! The name resolver of a host.

mod io;
mod profile;
mod search;
mod shared_state;
mod update;

pub use io::{PreferredServer, QueryStep, ResolverConfig, ResolverInput, ResolverOutput};
pub use profile::{NameSource, ResolverProfile, RetrySchedule, Servers, SourceOrder};
pub use winstorm_wire::name_calls::CallerKind;

pub(crate) use shared_state::ResolverState;

use super::cache::{AnswerCache, SmbCache};
use super::message::{DnsAnswer, DnsBody, DnsMessage};
use super::name::DnsName;
use super::ports::{CLIENT_PORT, LLMNR_PORT, MDNS_PORT};
use io::ResolverOutbox;
use search::{NameSearch, SearchContext};
use std::net::{Ipv4Addr, SocketAddrV4};
use std::sync::Arc;
use update::{DynamicUpdate, HostRecord, TTL, VirtualName};
use winstorm_base::{Machine, Now, RngStream, SimTime, earliest};
use winstorm_wire::name_notices::HostRecordRequest;

/// The TTL, in seconds, of responses to link-local queries (RFC 4795 2.8).
const ON_LINK_TTL: u32 = 30;

/// A resolver, which looks up names for a host's programs, answers link-local queries, and
/// registers the host in DNS.
#[derive(Clone, Debug)]
pub struct Resolver {
    pub(crate) state: ResolverState,
    searches: Vec<NameSearch>,
    update: DynamicUpdate,
    virtual_names: Vec<VirtualName>,
}

impl Resolver {
    /// Creates the resolver of the host named `computer`, without any addresses. Transaction ids
    /// start after `last_id`.
    ///
    /// # Panics
    ///
    /// Panics if `rng` is `None` although the profile [needs one](ResolverProfile::needs_rng).
    pub fn new(
        config: Arc<ResolverConfig>,
        computer: &str,
        last_id: u16,
        rng: Option<Box<RngStream>>,
    ) -> Resolver {
        assert!(rng.is_some() || !config.profile.needs_rng(), "the profile needs a random stream");
        let mut state = ResolverState::new(config, computer.parse().ok(), last_id);
        state.rng = rng;
        let (searches, update, virtual_names) = Default::default();
        Resolver { state, searches, update, virtual_names }
    }

    /// Returns the ports on which the resolver answers link-local queries, each with the host's
    /// name for that protocol.
    pub(crate) fn names_on_link(&self) -> impl Iterator<Item = (u16, DnsName)> + use<> {
        let profile = &self.state.config.profile;
        let name = self.state.name.as_ref();
        let llmnr = if profile.llmnr { name.cloned() } else { None };
        let mdns = if profile.mdns { name.and_then(DnsName::in_mdns) } else { None };
        let llmnr = llmnr.map(|name| (LLMNR_PORT, name));
        let mdns = mdns.map(|name| (MDNS_PORT, name));
        llmnr.into_iter().chain(mdns)
    }

    /// Returns a copy whose only work is a lookup of `name` by `caller`, which is due at once, and the time
    /// at which the first of the cached answers expires that concern the lookup.
    #[cfg(feature = "simulator")]
    pub(crate) fn copy_for_lookup(
        &self,
        name: winstorm_wire::NetbiosName,
        caller: CallerKind,
        now: SimTime,
    ) -> (Resolver, SimTime) {
        let search = NameSearch::new(0, name, caller, &self.state, now);
        let mut state = self.state.for_running_search();
        let in_smb_cache = self.state.smb_cache.get(&name, now);
        let mut first_expiry = in_smb_cache.map_or(SimTime::MAX, |entry| entry.expires);
        for candidate in &search.candidates {
            if let Some((expires, answer)) = self.state.cache.entry(candidate, now) {
                state.cache.insert(candidate.clone(), *expires, answer.clone());
                first_expiry = first_expiry.min(*expires);
            }
        }
        let (update, virtual_names) = Default::default();
        (Resolver { state, searches: vec![search], update, virtual_names }, first_expiry)
    }

    /// Handles the response to a query as if it had arrived in a datagram.
    #[cfg(feature = "simulator")]
    pub(crate) fn on_response(
        &mut self,
        from: SocketAddrV4,
        response: DnsMessage,
        now: SimTime,
        out: &mut ResolverOutbox,
    ) {
        self.on_message(from, CLIENT_PORT, response, now, out);
        self.advance(now, out);
    }

    /// Prefetches the state that a lookup needs. Affects only performance.
    #[cfg(feature = "simulator")]
    pub(crate) fn prefetch(&self) {
        use winstorm_base::{prefetch, prefetch_all};
        let state = &self.state;
        prefetch_all(state.suffixes());
        prefetch_all(&state.leased_servers[..]);
        prefetch(&state.config.profile);
        state.cache.prefetch();
    }

    /// Sends the updates and queries that are due, and finishes the lookups that have a result.
    fn advance(&mut self, now: SimTime, out: &mut ResolverOutbox) {
        self.update.advance(None, &mut self.state, now, out);
        for VirtualName { record, update } in &mut self.virtual_names {
            update.advance(Some(record), &mut self.state, now, out);
        }
        let cx = &mut SearchContext { state: &mut self.state, now, out };
        self.searches.retain_mut(|search| search.advance(cx));
    }

    /// Schedules the registration of a virtual name at `address`, unless it is known there.
    fn add_virtual_name(&mut self, name: DnsName, address: Ipv4Addr, now: SimTime) {
        let update = DynamicUpdate::at(now);
        match self.virtual_names.iter_mut().find(|known| known.record.name == name) {
            Some(known)
                if known.record.requested_as.is_some()
                    || known.record.addresses.contains(&address) => {}
            Some(known) => {
                known.record.addresses.push(address);
                known.update = update;
            }
            None => {
                let record =
                    HostRecord { name, addresses: vec![address], ttl: TTL, requested_as: None };
                self.virtual_names.push(VirtualName { record, update });
            }
        }
    }

    /// Schedules the registration that a cluster requests, unless it repeats the previous request.
    fn set_host_record(&mut self, request: &HostRecordRequest, now: SimTime) {
        // A name that is not valid in DNS cannot be registered.
        let Ok(name) = request.name.text_in(self.state.config.code_page).parse() else { return };
        let addresses = request.addresses.clone();
        let record =
            HostRecord { name, addresses, ttl: request.ttl, requested_as: Some(request.name) };
        if self.virtual_names.iter().any(|known| known.record == record) {
            return;
        }
        let update = if record.addresses.is_empty() {
            DynamicUpdate::default()
        } else {
            DynamicUpdate::at(now)
        };
        self.virtual_names.retain(|known| known.record.name != record.name);
        self.virtual_names.push(VirtualName { record, update });
    }

    fn on_message(
        &mut self,
        from: SocketAddrV4,
        port: u16,
        DnsMessage { id, name, body }: DnsMessage,
        now: SimTime,
        out: &mut ResolverOutbox,
    ) {
        match (port, body) {
            (CLIENT_PORT, DnsBody::Answer(answer)) => {
                let cx = &mut SearchContext { state: &mut self.state, now, out };
                for search in &mut self.searches {
                    search.on_answer(from, id, &name, &answer, cx);
                }
            }
            (CLIENT_PORT, DnsBody::Updated(status)) => {
                self.update.on_answer(id, status, now);
                for known in &mut self.virtual_names {
                    known.on_answer(id, status, now, out);
                }
            }
            (_, DnsBody::Query)
                if self.names_on_link().any(|(own_port, own)| own_port == port && own == name) =>
            {
                let answer = DnsAnswer::of(self.state.addresses.clone(), ON_LINK_TTL);
                let message = DnsMessage { id, name, body: DnsBody::Answer(answer) };
                let bytes = out.write(|buffer| message.encode_into(true, buffer));
                out.push(ResolverOutput::Send { port, to: from, bytes });
            }
            // Queries for other hosts, and messages that do not belong on this port.
            _ => {}
        }
    }
}

impl Machine for Resolver {
    type Input<'a> = ResolverInput<'a>;
    type Output = ResolverOutput;

    fn handle(&mut self, input: ResolverInput<'_>, now: Now, out: &mut ResolverOutbox) {
        let state = &mut self.state;
        match input {
            ResolverInput::Addresses(addresses) => {
                state.addresses = addresses;
                self.update = DynamicUpdate::at(now.time);
            }
            ResolverInput::Lease { servers, domain } => {
                state.set_lease(servers, domain);
                if !state.addresses.is_empty() {
                    self.update = DynamicUpdate::at(now.time);
                }
            }
            ResolverInput::VirtualNameOnline { name, address } => {
                // A name that is not valid in DNS cannot be registered.
                if let Ok(name) = name.text_in(state.config.code_page).parse() {
                    self.add_virtual_name(name, address, now.time);
                }
            }
            // The record stays in DNS, as does that of a host that shuts down.
            ResolverInput::VirtualNameOffline { name, address } => {
                let name = name.map(|name| name.text_in(state.config.code_page).to_lowercase());
                self.virtual_names.retain_mut(|VirtualName { record, .. }| {
                    if record.requested_as.is_some() {
                        return true;
                    }
                    if name.as_ref().is_none_or(|name| name == record.name.as_str()) {
                        record.addresses.retain(|&own| own != address);
                    }
                    !record.addresses.is_empty()
                });
            }
            ResolverInput::HostRecord(request) => self.set_host_record(request, now.time),
            ResolverInput::Resolve { request, name, caller } => {
                self.searches.push(NameSearch::new(request, name, caller, state, now.time));
            }
            ResolverInput::Netbios { request, addresses, outcome } => {
                let waiting = self.searches.iter_mut().filter(|search| search.request == request);
                for search in waiting {
                    search.on_netbios_result(addresses, outcome);
                }
            }
            ResolverInput::Datagram { from, port, bytes } => {
                if let Some(message) = DnsMessage::decode(bytes) {
                    self.on_message(from, port, message, now.time, out);
                }
            }
            ResolverInput::Flush => {
                state.cache = AnswerCache::default();
                state.smb_cache = SmbCache::default();
            }
        }
        self.advance(now.time, out);
    }

    fn on_deadline(&mut self, now: Now, out: &mut ResolverOutbox) {
        self.advance(now.time, out);
    }

    fn next_deadline(&self) -> Option<SimTime> {
        let searches = self.searches.iter().map(NameSearch::next_deadline).min();
        let virtual_names = self.virtual_names.iter().filter_map(|known| known.update.due).min();
        earliest(&[self.update.due, searches, virtual_names])
    }
}
