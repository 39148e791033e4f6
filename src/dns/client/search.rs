//! A single name lookup and its progress through the stages of the resolution order.

use super::io::ResolverOutput;
use super::profile::NameSource;
use super::shared_state::{ResolverState, send_to};
use crate::name::CONTROLLERS;
use crate::{DnsAnswer, DnsBody, DnsMessage, DnsName, LLMNR_PORT, MDNS_PORT, PORT};
use std::collections::{BTreeSet, VecDeque};
use std::net::{Ipv4Addr, SocketAddrV4};
use winstorm_base::{Outbox, SimTime};
use winstorm_wire::NetbiosName;
use winstorm_wire::name_calls::{CallerKind, LookupOutcome, LookupSources};

/// The resolver state, time and outbox that a lookup uses while one input is handled.
pub(super) struct SearchContext<'a> {
    pub station: &'a mut ResolverState,
    pub now: SimTime,
    pub out: &'a mut Outbox<ResolverOutput>,
}

/// An unanswered DNS, LLMNR or mDNS query.
#[derive(Debug)]
struct OpenQuery {
    port: u16,
    id: u16,
    name: DnsName,
    sent: usize,
    due: SimTime,
    /// Servers that have answered with an error.
    failed: BTreeSet<Ipv4Addr>,
}

/// A name lookup in progress.
#[derive(Debug)]
pub(super) struct NameSearch {
    pub request: u32,
    started: SimTime,
    netbios_name: NetbiosName,
    /// The name in DNS form, or `None` if only NetBIOS can resolve it.
    name: Option<DnsName>,
    stages: VecDeque<Vec<NameSource>>,
    /// The time at which the next stage starts even if the DNS stage has not finished.
    next_stage_at: SimTime,
    candidates: VecDeque<DnsName>,
    open: Vec<OpenQuery>,
    /// The number of outstanding NetBT lookups.
    pending_netbios: usize,
    found: Vec<Ipv4Addr>,
    way: LookupOutcome,
}

impl NameSearch {
    pub(super) fn new(
        request: u32,
        asked: NetbiosName,
        by: CallerKind,
        turn: &SearchContext<'_>,
    ) -> NameSearch {
        let (station, profile, text) = (
            &*turn.station,
            &turn.station.config.profile,
            asked.text_in(turn.station.config.code_page),
        );
        let name: Option<DnsName> = text.parse().ok();
        let (stages, candidates) = match by {
            CallerKind::Sockets | CallerKind::Smb => (
                profile.stages(by == CallerKind::Smb),
                name.as_ref().map(|name| station.candidates(name)),
            ),
            CallerKind::Locator if profile.locates_by_dns => {
                let listed = station
                    .domain()
                    .and_then(|domain| format!("{CONTROLLERS}.{domain}").parse().ok());
                (
                    vec![vec![NameSource::Dns], vec![NameSource::Netbios]],
                    listed.map(|name| vec![name]),
                )
            }
            CallerKind::Locator | CallerKind::Netbios => (vec![vec![NameSource::Netbios]], None),
        };
        let (found, way) = match (by, text.parse::<u32>()) {
            (CallerKind::Sockets, Ok(number)) => (vec![number.into()], LookupOutcome::Number),
            (CallerKind::Sockets | CallerKind::Smb, _)
                if name.is_some() && name == station.name =>
            {
                (station.addresses.clone(), LookupOutcome::Own)
            }
            _ => (Vec::new(), LookupOutcome::DnsNotAsked),
        };
        NameSearch {
            request,
            started: turn.now,
            netbios_name: if by == CallerKind::Sockets {
                asked.with_suffix(profile.sockets_suffix)
            } else {
                asked
            },
            name: name.filter(|_| by != CallerKind::Netbios),
            stages: stages.into(),
            next_stage_at: SimTime::MAX,
            candidates: candidates.unwrap_or_default().into(),
            open: Vec::new(),
            pending_netbios: 0,
            found,
            way,
        }
    }

    pub(super) fn next_deadline(&self) -> SimTime {
        self.open.iter().map(|query| query.due).fold(self.next_stage_at, SimTime::min)
    }

    /// Retransmits the queries that are due and starts the next stages.
    ///
    /// Returns `false` once the lookup has finished and its result has been emitted.
    pub(super) fn advance(&mut self, turn: &mut SearchContext<'_>) -> bool {
        while self.found.is_empty() {
            let is_idle = self.open.is_empty() && self.pending_netbios == 0;
            if let Some(place) = self.open.iter().position(|query| query.due <= turn.now) {
                self.send(place, turn);
            } else if is_idle && self.stages.is_empty() {
                break;
            } else if is_idle || self.next_stage_at <= turn.now {
                self.next_stage_at = SimTime::MAX;
                for source in self.stages.pop_front().unwrap_or_default() {
                    self.begin(source, turn);
                }
            } else {
                return true;
            }
        }
        turn.out.push(self.finish());
        false
    }

    /// Takes the addresses found so far and returns them as the result of the lookup.
    pub(super) fn finish(&mut self) -> ResolverOutput {
        let addresses = std::mem::take(&mut self.found);
        ResolverOutput::Resolved {
            request: self.request,
            started: self.started,
            addresses,
            way: self.way,
        }
    }

    fn begin(&mut self, source: NameSource, turn: &mut SearchContext<'_>) {
        let config = &turn.station.config;
        let short = self.name.clone().filter(DnsName::is_short);
        match source {
            _ if !self.found.is_empty() => {}
            NameSource::HostsFile => {
                let line = self.name.as_ref().and_then(|name| config.hosts_file.get(name)).copied();
                self.accept_addresses(line.as_slice(), LookupOutcome::HostsFile);
            }
            NameSource::Dns if turn.station.servers().is_empty() => {
                self.way = LookupOutcome::NoDnsServer
            }
            NameSource::Dns => {
                self.way = if self.name.is_some() {
                    LookupOutcome::NoDnsSuffix
                } else {
                    LookupOutcome::NoDnsName
                };
                self.next_stage_at =
                    config.profile.head_start.map_or(SimTime::MAX, |time| turn.now + time);
                self.next_candidate(turn);
            }
            NameSource::Llmnr => self.ask(LLMNR_PORT, short, turn),
            NameSource::Mdns => self.ask(MDNS_PORT, short.as_ref().and_then(mdns_name), turn),
            NameSource::Netbios if self.name != short && !config.profile.netbios_for_dotted => {}
            NameSource::Netbios => self.ask_netbios(LookupSources::All, turn),
            NameSource::Wins => self.ask_netbios(LookupSources::Servers, turn),
            NameSource::Broadcast => self.ask_netbios(LookupSources::Broadcast, turn),
            // The profile has already expanded `Sockets` into its stages.
            NameSource::Sockets => {}
        }
    }

    fn accept_addresses(&mut self, addresses: &[Ipv4Addr], way: LookupOutcome) {
        if !addresses.is_empty() {
            (self.found, self.way) = (addresses.to_vec(), way);
        }
    }

    fn ask_netbios(&mut self, part: LookupSources, turn: &mut SearchContext<'_>) {
        self.pending_netbios += 1;
        turn.out.push(ResolverOutput::AskNetbios(self.request, self.netbios_name, part));
    }

    pub(crate) fn on_netbios_result(&mut self, addresses: &[Ipv4Addr], way: LookupOutcome) {
        self.pending_netbios = self.pending_netbios.saturating_sub(1);
        self.accept_addresses(addresses, way);
    }

    fn next_candidate(&mut self, turn: &mut SearchContext<'_>) {
        while let Some(name) = self.candidates.pop_front().filter(|_| self.found.is_empty()) {
            let Some(kept) = turn.station.cache.get(&name, turn.now) else {
                return self.ask(PORT, Some(name), turn);
            };
            self.way = LookupOutcome::NotInDns;
            self.accept_addresses(&kept.addresses, LookupOutcome::Cache);
        }
    }

    fn ask(&mut self, port: u16, name: Option<DnsName>, turn: &mut SearchContext<'_>) {
        let Some(name) = name else { return };
        let id = turn.station.new_id();
        self.open.push(OpenQuery {
            port,
            id,
            name,
            sent: 0,
            due: turn.now,
            failed: BTreeSet::new(),
        });
    }

    /// Sends the open query at index `place`, or abandons it if no retries are left.
    fn send(&mut self, place: usize, turn: &mut SearchContext<'_>) {
        let (query, profile, servers) =
            (&mut self.open[place], &turn.station.config.profile, turn.station.servers());
        let message = DnsMessage { id: query.id, name: query.name.clone(), body: DnsBody::Query };
        let wait = if query.port == PORT {
            let next = profile.retries.next(query.sent, servers.len());
            next.inspect(|(whom, _)| send_to(&servers[whom.clone()], &message, turn.out))
                .map(|(_, wait)| wait)
        } else {
            (query.sent < profile.multicast_tries.into()).then(|| {
                let bytes = turn.out.write(|buffer| buffer.extend(message.encode(true)));
                turn.out.push(ResolverOutput::Multicast(query.port, bytes));
                profile.multicast_timeout
            })
        };
        if let Some(wait) = wait {
            (query.sent, query.due) = (query.sent + 1, turn.now + wait);
        } else if self.open.remove(place).port == PORT {
            // No resolver tries further suffixes when the servers do not respond, but glibc still
            // tries the bare name.
            self.way = LookupOutcome::DnsSilent;
            self.candidates.retain(DnsName::is_short);
            self.next_candidate(turn);
        }
    }

    /// Handles a response. Ignores it unless it matches an open query of this lookup.
    pub(crate) fn on_answer(
        &mut self,
        from: SocketAddrV4,
        (id, name): (u16, &DnsName),
        answer: &DnsAnswer,
        turn: &mut SearchContext<'_>,
    ) {
        let is_it =
            |query: &OpenQuery| (query.port, query.id, &query.name) == (from.port(), id, name);
        let Some(place) = self.open.iter().position(is_it) else { return };
        let servers = turn.station.servers();
        match from.port() {
            LLMNR_PORT => return self.accept_addresses(&answer.addresses, LookupOutcome::Llmnr),
            MDNS_PORT => return self.accept_addresses(&answer.addresses, LookupOutcome::Mdns),
            _ if !servers.contains(from.ip()) => return,
            _ if answer.is_final() => {
                let profile = &turn.station.config.profile;
                let longest = if answer.addresses.is_empty() {
                    profile.negative_cache_life
                } else {
                    profile.cache_life
                };
                turn.station.cache.put(name, answer, longest, turn.now);
                self.way = LookupOutcome::NotInDns;
                self.accept_addresses(&answer.addresses, LookupOutcome::Dns);
            }
            _ => {
                let query = &mut self.open[place];
                if query.failed.insert(*from.ip()) {
                    query.due = turn.now;
                }
                if query.failed.len() < servers.len() {
                    return;
                }
                self.way = LookupOutcome::DnsSilent;
            }
        }
        self.open.remove(place);
        self.next_candidate(turn);
    }
}

/// Returns the mDNS form of a single-label name, `name.local` (RFC 6762 section 3).
pub(super) fn mdns_name(name: &DnsName) -> Option<DnsName> {
    format!("{name}.local").parse().ok()
}
