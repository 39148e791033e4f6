//! A single name lookup and its progress through the stages of the resolution order.

use super::io::{PreferredServer, QueryStep, ResolverOutbox, ResolverOutput};
use super::profile::{NameSource, ResolverProfile, StagedSource};
use super::shared_state::{ResolverState, send_to};
use crate::machines::cache::SmbCacheEntry;
use crate::machines::message::{DnsAnswer, DnsBody, DnsMessage};
use crate::machines::name::{CONTROLLERS, DnsName};
use crate::machines::ports::{LLMNR_PORT, MDNS_PORT, PORT};
use std::borrow::Cow;
use std::collections::VecDeque;
use std::mem::take;
use std::net::{Ipv4Addr, SocketAddrV4};
use winstorm_base::{SimDuration, SimTime, SortedSet};
use winstorm_wire::name_calls::LookupOutcome::*;
use winstorm_wire::name_calls::{CallerKind, LookupOutcome, LookupSources};
use winstorm_wire::{NetbiosName, Suffix};

/// The resolver state, time and outbox that a lookup uses while one input is handled.
pub(super) struct SearchContext<'a> {
    pub state: &'a mut ResolverState,
    pub now: SimTime,
    pub out: &'a mut ResolverOutbox,
}

/// An unanswered DNS, LLMNR or mDNS query.
#[derive(Clone, Debug)]
pub(super) struct OpenQuery {
    pub port: u16,
    pub id: u16,
    name: DnsName,
    pub sent: usize,
    pub due: SimTime,
    /// Servers that have answered with an error.
    failed: SortedSet<Ipv4Addr>,
    /// The DNS server that was preferred when the query began. Its retries keep to that order.
    preferred: Option<PreferredServer>,
}

impl OpenQuery {
    /// Sends the next try and returns the time to wait for an answer, or `None` if no try is left.
    fn transmit(&self, cx: &mut SearchContext<'_>) -> Option<SimDuration> {
        let profile = &cx.state.config.profile;
        let message = DnsMessage { id: self.id, name: self.name.clone(), body: DnsBody::Query };
        if self.port == PORT {
            let servers = self.server_order(cx.state.servers());
            let (indexes, wait) = profile.retries.next(self.sent, servers.len())?;
            send_to(&servers[indexes], &message, cx.out);
            Some(wait)
        } else if self.sent < profile.multicast_tries.into() {
            let bytes = cx.out.write(|buffer| message.encode_into(true, buffer));
            cx.out.push(ResolverOutput::Multicast { port: self.port, bytes });
            Some(profile.multicast_timeout)
        } else {
            None
        }
    }

    /// Returns the `configured` DNS servers in the order in which this query tries them.
    fn server_order<'a>(&self, configured: &'a [Ipv4Addr]) -> Cow<'a, [Ipv4Addr]> {
        let mut servers = Cow::Borrowed(configured);
        if let Some(preferred) = self.preferred
            && let Some(index) = configured.iter().position(|&server| server == preferred.address)
        {
            servers.to_mut()[..=index].rotate_right(1);
        }
        servers
    }
}

/// A name lookup in progress.
#[derive(Clone, Debug)]
pub(super) struct NameSearch {
    pub request: u32,
    started: SimTime,
    netbios_name: NetbiosName,
    /// The name in DNS form, or `None` if only NetBIOS can resolve it.
    name: Option<DnsName>,
    /// The sources that remain to be tried.
    sources: VecDeque<StagedSource>,
    /// The time at which the next stage starts even if the DNS stage has not finished.
    pub next_stage_at: SimTime,
    /// The fully qualified names that remain to be queried in DNS.
    pub candidates: VecDeque<DnsName>,
    pub open: Vec<OpenQuery>,
    /// The number of outstanding NetBT lookups.
    pub pending_netbios: usize,
    found: Vec<Ipv4Addr>,
    way: LookupOutcome,
    /// Whether the result belongs in Samba's name cache.
    fills_smb_cache: bool,
}

impl NameSearch {
    pub(super) fn new(
        request: u32,
        asked: NetbiosName,
        caller: CallerKind,
        state: &ResolverState,
        now: SimTime,
    ) -> NameSearch {
        use CallerKind::*;
        let profile = &state.config.profile;
        let text = asked.text_in(state.config.code_page);
        let name: Option<DnsName> = text.parse().ok();
        let (sources, candidates) = match caller {
            Sockets | Smb => {
                (profile.sources(caller == Smb), name.as_ref().map(|name| state.candidates(name)))
            }
            Locator if profile.locates_by_dns => {
                let service = state
                    .domain()
                    .and_then(|domain| format!("{CONTROLLERS}.{domain}").parse().ok());
                let sources = vec![
                    StagedSource { stage: 0, source: NameSource::Dns },
                    StagedSource { stage: 1, source: NameSource::Netbios },
                ];
                (sources, service.map(|name| vec![name]))
            }
            Locator | Netbios => {
                (vec![StagedSource { stage: 0, source: NameSource::Netbios }], None)
            }
        };

        // NetBT caches the other suffixes.
        let is_computer = matches!(asked.suffix(), Suffix::WORKSTATION | Suffix::SERVER);
        let uses_smb_cache = caller == Smb && is_computer && !profile.smb_cache_life.is_zero();
        let cached = if uses_smb_cache { state.smb_cache.get(&asked, now) } else { None };
        let (found, way) = match (caller, text.parse::<u32>()) {
            (Sockets, Ok(number)) => (vec![number.into()], Number),
            (Sockets | Smb, _) if name.is_some() && name == state.name => {
                (state.addresses.clone(), Own)
            }
            _ => cached.map_or((Vec::new(), DnsNotAsked), |entry| (entry.addresses.clone(), Cache)),
        };

        let suffix = if caller == Sockets { profile.sockets_suffix } else { asked.suffix() };
        NameSearch {
            request,
            started: now,
            netbios_name: asked.with_suffix(suffix),
            name: if caller == Netbios { None } else { name },
            sources: sources.into(),
            next_stage_at: SimTime::MAX,
            candidates: candidates.unwrap_or_default().into(),
            open: Vec::new(),
            pending_netbios: 0,
            found,
            way,
            fills_smb_cache: uses_smb_cache && cached.is_none(),
        }
    }

    pub(super) fn next_deadline(&self) -> SimTime {
        self.open.iter().map(|query| query.due).fold(self.next_stage_at, SimTime::min)
    }

    /// Retransmits the queries that are due and starts the next stages.
    ///
    /// Returns `false` once the lookup has finished and its result has been emitted.
    pub(super) fn advance(&mut self, cx: &mut SearchContext<'_>) -> bool {
        while self.found.is_empty() {
            let is_idle = self.open.is_empty() && self.pending_netbios == 0;
            if let Some(index) = self.open.iter().position(|query| query.due <= cx.now) {
                self.send(index, cx);
            } else if is_idle && self.sources.is_empty() {
                break;
            } else if is_idle || self.next_stage_at <= cx.now {
                self.begin_next_stage(cx);
            } else {
                return true;
            }
        }

        // Local answers do not change, and reports should keep naming their source.
        let is_remote = !self.found.is_empty() && !matches!(self.way, Own | HostsFile | Lmhosts);
        if self.fills_smb_cache && is_remote {
            let expires = cx.now + cx.state.config.profile.smb_cache_life;
            let entry = SmbCacheEntry { addresses: self.found.clone(), source: self.way, expires };
            cx.state.smb_cache.0.insert(self.netbios_name, entry);
        }
        cx.out.push(self.finish());
        false
    }

    /// Takes the addresses found so far and returns them as the result of the lookup.
    fn finish(&mut self) -> ResolverOutput {
        let NameSearch { request, started, way, .. } = *self;
        ResolverOutput::Resolved { request, started, addresses: take(&mut self.found), way }
    }

    fn begin_next_stage(&mut self, cx: &mut SearchContext<'_>) {
        self.next_stage_at = SimTime::MAX;
        // The head start of DNS may end although no stage follows.
        let Some(&StagedSource { stage, .. }) = self.sources.front() else { return };
        while let Some(next) = self.sources.pop_front_if(|next| next.stage == stage) {
            self.begin(next.source, cx);
        }
    }

    fn begin(&mut self, source: NameSource, cx: &mut SearchContext<'_>) {
        let config = &cx.state.config;
        let short = self.name.as_ref().filter(|name| name.is_short());
        match source {
            _ if !self.found.is_empty() => {}
            NameSource::HostsFile => {
                let line = self.name.as_ref().and_then(|name| config.hosts_file.get(name)).copied();
                self.accept_addresses(line.as_slice(), HostsFile);
            }
            NameSource::Lmhosts => {
                let line = config.lmhosts.get(&self.netbios_name).copied();
                self.accept_addresses(line.as_slice(), Lmhosts);
            }
            NameSource::Dns if cx.state.servers().is_empty() => self.way = NoDnsServer,
            NameSource::Dns => {
                self.way = if self.name.is_some() { NoDnsSuffix } else { NoDnsName };
                self.next_stage_at =
                    config.profile.head_start.map_or(SimTime::MAX, |time| cx.now + time);
                self.next_candidate(cx);
            }
            NameSource::Llmnr => self.ask(LLMNR_PORT, short.cloned(), cx),
            NameSource::Mdns => self.ask(MDNS_PORT, short.and_then(DnsName::in_mdns), cx),
            NameSource::Netbios
                if self.name.as_ref() != short && !config.profile.netbios_for_dotted => {}
            NameSource::Netbios => self.ask_netbios(LookupSources::All, cx),
            NameSource::Wins => self.ask_netbios(LookupSources::Servers, cx),
            NameSource::Broadcast => self.ask_netbios(LookupSources::Broadcast, cx),
            NameSource::Sockets => unreachable!("the profile expands `Sockets` into its stages"),
        }
    }

    fn accept_addresses(&mut self, addresses: &[Ipv4Addr], way: LookupOutcome) {
        if !addresses.is_empty() {
            self.found = addresses.to_vec();
            self.way = way;
        }
    }

    fn ask_netbios(&mut self, sources: LookupSources, cx: &mut SearchContext<'_>) {
        self.pending_netbios += 1;
        let request = self.request;
        let name = self.netbios_name;
        cx.out.push(ResolverOutput::AskNetbios { request, name, sources });
    }

    pub(crate) fn on_netbios_result(&mut self, addresses: &[Ipv4Addr], way: LookupOutcome) {
        self.pending_netbios = self.pending_netbios.saturating_sub(1);
        self.accept_addresses(addresses, way);
    }

    /// Looks up the remaining candidates in the cache, and queries the first that is not cached.
    fn next_candidate(&mut self, cx: &mut SearchContext<'_>) {
        while let Some(name) = self.candidates.pop_front()
            && self.found.is_empty()
        {
            let Some((_, cached)) = cx.state.cache.entry(&name, cx.now) else {
                self.report(&name, QueryStep::Sent, cx);
                return self.ask(PORT, Some(name), cx);
            };
            self.way = NotInDns;
            self.accept_addresses(&cached.addresses, Cache);
            if let Some(rng) = &mut cx.state.rng
                && cx.state.config.profile.shuffles_cached
            {
                rng.shuffle(&mut self.found);
            }
            self.report(&name, QueryStep::Cached, cx);
        }
    }

    fn report(&self, name: &DnsName, step: QueryStep, cx: &mut SearchContext<'_>) {
        cx.out.push(ResolverOutput::Progress { request: self.request, name: name.clone(), step });
    }

    /// Opens a query, which `advance` then sends. `name` is `None` if the name being looked up has
    /// no form that this protocol accepts.
    fn ask(&mut self, port: u16, name: Option<DnsName>, cx: &mut SearchContext<'_>) {
        let Some(name) = name else { return };
        let id = cx.state.new_id();
        let mut due = cx.now;
        if let Some(rng) = &mut cx.state.rng
            && port != PORT
        {
            let jitter = &cx.state.config.profile.multicast_jitter;
            due += rng.duration(*jitter.start(), *jitter.end());
        }
        let preferred = if port == PORT { cx.state.preferred_server(cx.now) } else { None };
        if let Some(preferred) = preferred {
            self.report(&name, QueryStep::Diverted(preferred), cx);
        }
        self.open.push(OpenQuery {
            port,
            id,
            name,
            sent: 0,
            due,
            failed: SortedSet::new(),
            preferred,
        });
    }

    /// Sends the open query at `index`, or abandons it if no retries are left.
    fn send(&mut self, index: usize, cx: &mut SearchContext<'_>) {
        let query = &mut self.open[index];
        if let Some(wait) = query.transmit(cx) {
            query.sent += 1;
            query.due = cx.now + wait;
        } else if self.open.remove(index).port == PORT {
            // No resolver tries further suffixes when the servers do not respond, but glibc still
            // tries the bare name.
            self.way = DnsSilent;
            self.candidates.retain(DnsName::is_short);
            self.next_candidate(cx);
        }
    }

    /// Handles a response. Ignores it unless it matches an open query of this lookup.
    pub(crate) fn on_answer(
        &mut self,
        from: SocketAddrV4,
        id: u16,
        name: &DnsName,
        answer: &DnsAnswer,
        cx: &mut SearchContext<'_>,
    ) {
        let is_answered =
            |query: &OpenQuery| (query.port, query.id, &query.name) == (from.port(), id, name);
        let Some(index) = self.open.iter().position(is_answered) else { return };
        let servers = cx.state.servers();
        match from.port() {
            LLMNR_PORT => return self.accept_addresses(&answer.addresses, Llmnr),
            MDNS_PORT => return self.accept_addresses(&answer.addresses, Mdns),
            _ if !servers.contains(from.ip()) => return,
            _ if answer.is_final() => {
                if self.open[index].server_order(servers)[0] != *from.ip() {
                    cx.state.preferred =
                        Some(PreferredServer { address: *from.ip(), since: cx.now });
                }
                let ResolverProfile { cache_life, negative_cache_life, .. } =
                    cx.state.config.profile;
                let max =
                    if answer.addresses.is_empty() { negative_cache_life } else { cache_life };
                cx.state.cache.put(name, answer, max, cx.now);
                self.way = NotInDns;
                self.accept_addresses(&answer.addresses, Dns);
            }
            _ => {
                let query = &mut self.open[index];
                if query.failed.insert(*from.ip()) {
                    query.due = cx.now;
                }
                if query.failed.len() < servers.len() {
                    return;
                }
                self.way = DnsSilent;
            }
        }
        self.report(name, QueryStep::Answered(*from.ip(), answer.status), cx);
        self.open.remove(index);
        self.next_candidate(cx);
    }
}
