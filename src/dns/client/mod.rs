//! The name resolver of a host.

mod io;
mod profile;
mod search;
mod shared_state;
mod update;

pub use io::{ResolverConfig, ResolverInput, ResolverOutput};
pub use profile::{NameSource, ResolverProfile, RetrySchedule, SourceOrder};
pub use winstorm_wire::name_calls::CallerKind;

use super::cache::AnswerCache;
use super::{CLIENT_PORT, DnsAnswer, DnsBody, DnsMessage, DnsName, LLMNR_PORT, MDNS_PORT};
use search::{NameSearch, SearchContext, mdns_name};
use shared_state::ResolverState;
use std::net::{Ipv4Addr, SocketAddrV4};
use std::sync::Arc;
use update::DynamicUpdate;
use winstorm_base::{Machine, Now, Outbox, SimTime, earliest};

/// The maximum number of lookups in progress. Further lookups fail immediately.
const SEARCHES_MAX: usize = 256;
/// The TTL, in seconds, of responses to link-local queries (RFC 4795 2.8).
const ON_LINK_TTL: u32 = 30;

/// A resolver, which looks up names for a host's programs, answers link-local queries, and
/// registers the host in DNS.
#[derive(Debug)]
pub struct Resolver {
    station: ResolverState,
    searches: Vec<NameSearch>,
    update: DynamicUpdate,
}

impl Resolver {
    /// Creates the resolver of the host named `computer`, without any addresses. Transaction ids
    /// start after `last_id`.
    pub fn new(config: Arc<ResolverConfig>, computer: &str, last_id: u16) -> Resolver {
        let station = ResolverState {
            config,
            name: computer.parse().ok(),
            addresses: Vec::new(),
            leased_servers: Vec::new(),
            leased_domain: None,
            cache: AnswerCache::default(),
            last_id,
        };
        Resolver { station, searches: Vec::new(), update: DynamicUpdate::default() }
    }

    /// Returns the DNS servers and the search suffixes currently in use.
    pub fn settings(&self) -> (&[Ipv4Addr], Vec<DnsName>) {
        (self.station.servers(), self.station.suffixes())
    }

    /// Returns the primary DNS suffix, or else the domain from the DHCP lease.
    pub fn domain(&self) -> Option<&DnsName> {
        self.station.domain()
    }

    /// Returns the cached names with their expiry times and answers, like `ipconfig /displaydns`.
    pub fn cached(&self, now: SimTime) -> impl Iterator<Item = (&DnsName, &(SimTime, DnsAnswer))> {
        self.station.cache.iter(now)
    }

    /// Returns the ports on which the resolver answers link-local queries, each with the host's
    /// name for that protocol.
    pub(crate) fn names_on_link(&self) -> impl Iterator<Item = (u16, DnsName)> + use<> {
        let (profile, name) = (&self.station.config.profile, self.station.name.as_ref());
        let llmnr = name.filter(|_| profile.llmnr).map(|name| (LLMNR_PORT, name.clone()));
        llmnr
            .into_iter()
            .chain(name.filter(|_| profile.mdns).and_then(mdns_name).map(|name| (MDNS_PORT, name)))
    }

    fn on_message(
        &mut self,
        from: SocketAddrV4,
        port: u16,
        message: DnsMessage,
        now: SimTime,
        out: &mut Outbox<ResolverOutput>,
    ) {
        let DnsMessage { id, name, body } = message;
        match (port, body) {
            (CLIENT_PORT, DnsBody::Answer(answer)) => {
                let turn = &mut SearchContext { station: &mut self.station, now, out };
                self.searches
                    .iter_mut()
                    .for_each(|search| search.on_answer(from, (id, &name), &answer, turn));
            }
            (CLIENT_PORT, DnsBody::Updated(status)) => self.update.on_answer(id, status, now),
            (_, DnsBody::Query)
                if self.names_on_link().any(|own| own.0 == port && own.1 == name) =>
            {
                let body =
                    DnsBody::Answer(DnsAnswer::of(self.station.addresses.clone(), ON_LINK_TTL));
                let bytes =
                    out.write(|buffer| buffer.extend(DnsMessage { id, name, body }.encode(true)));
                out.push(ResolverOutput::Send(port, from, bytes));
            }
            _ => {}
        }
    }
}

impl Machine for Resolver {
    type Input<'a> = ResolverInput<'a>;
    type Output = ResolverOutput;

    fn handle(&mut self, input: ResolverInput<'_>, now: Now, out: &mut Outbox<ResolverOutput>) {
        let station = &mut self.station;
        match input {
            ResolverInput::Addresses(addresses) => {
                (station.addresses, self.update) = (addresses, DynamicUpdate::at(now.time));
            }
            ResolverInput::Lease(servers, domain) => {
                (station.leased_servers, station.leased_domain) = (servers.to_vec(), domain);
                if !station.addresses.is_empty() {
                    self.update = DynamicUpdate::at(now.time);
                }
            }
            ResolverInput::Resolve(request, name, by) => {
                let mut search = NameSearch::new(
                    request,
                    name,
                    by,
                    &SearchContext { station, now: now.time, out },
                );
                match self.searches.len() < SEARCHES_MAX {
                    true => self.searches.push(search),
                    false => out.push(search.finish()),
                }
            }
            ResolverInput::Netbios(request, addresses, way) => {
                let waiting = self.searches.iter_mut().filter(|search| search.request == request);
                waiting.for_each(|search| search.on_netbios_result(addresses, way));
            }
            ResolverInput::Datagram(from, port, bytes) => {
                if let Some(message) = DnsMessage::decode(bytes) {
                    self.on_message(from, port, message, now.time, out);
                }
            }
            ResolverInput::Flush => station.cache = AnswerCache::default(),
        }
        self.on_deadline(now, out);
    }

    fn on_deadline(&mut self, now: Now, out: &mut Outbox<ResolverOutput>) {
        self.update.advance(&mut self.station, now.time, out);
        let turn = &mut SearchContext { station: &mut self.station, now: now.time, out };
        self.searches.retain_mut(|search| search.advance(turn));
    }

    fn next_deadline(&self) -> Option<SimTime> {
        earliest(&[self.update.due, self.searches.iter().map(NameSearch::next_deadline).min()])
    }
}
