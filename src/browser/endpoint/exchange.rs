//! Browse list exchange: from the master to its backups, between local masters and the domain
//! master, and from WINS to the domain master (MS-BRWS 3.3.6, 3.4; Q120151, Q188001).
//!
//! On Windows a fetch replaces the entries of the previous fetch, so a dead host lingers for one
//! period at each hop: 51 minutes on a subnet and 72 in a domain. nmbd only adds entries.

use super::context::BrowserContext;
use super::master::PERIODS_KEPT;
use super::state::{BrowserTimer, FetchPurpose, PendingRequest};
use crate::datagram::DatagramRoute;
use crate::fetch::{FetchFailure, FetchRequest, FetchedList, ListQuestion, ServerEntry};
use crate::io::{BrowserEvent, BrowserObservation, BrowserRole, ElectionCause, ListKind};
use crate::list::{BrowseEntry, EntrySource};
use crate::profile::MaintainServerList;
use crate::wire::browse::{BrowseFrame, ServerType};
use crate::wire::datagram::PORT;
use std::net::{Ipv4Addr, SocketAddrV4};
use winstorm_base::SimDuration;
use winstorm_wire::name_calls::{FoundDomainMaster, NameCall};
use winstorm_wire::{NetbiosName, Suffix};

/// The delay before a backup browser tries again when it fails to fetch the list or knows no
/// master. The value is this model's choice.
const RETRY: SimDuration = SimDuration::from_secs(30);
/// The number of consecutive failed list fetches after which a backup browser calls an election.
///
/// After `FAILURES_TO_LOG` failures the browser logs event 8021, and after `FAILURES_TO_STOP`
/// failures it stops. The counts come from MS-BRWS 3.3.6 and the event texts.
const FAILURES_TO_ELECT: u8 = 2;
const FAILURES_TO_LOG: u8 = 4;
const FAILURES_TO_STOP: u8 = 5;
/// The delay before a backup browser resumes after too many failed fetches made it stop. Only a
/// host that is configured to always maintain a list resumes. According to Q135404, the resulting
/// events recur about every two hours.
const RECOVERY: SimDuration = SimDuration::from_hours(2);
/// How long a local master waits between contacting the domain master and fetching its lists. The
/// delay lets the domain master fetch the local list first. Otherwise the local master would
/// receive entries that it has already removed. The value is an assumption.
const HEAD_START: SimDuration = SimDuration::from_secs(2);
/// The delay between a local master's announcement to an nmbd domain master and nmbd's fetch of
/// that master's lists. The measured delay is 70 to 90 s, which includes the latency of nmbd's main
/// loop.
const NMBD_CALLS_BACK: SimDuration = SimDuration::from_secs(61);
/// The maximum number of local masters waiting to be fetched by the domain master. Chosen to bound
/// floods.
const SCHEDULED_FETCHES_MAX: usize = 1024;

impl BrowserContext<'_> {
    /// Performs the periodic list exchange for the current role.
    pub(crate) fn exchange(&mut self) {
        match self.own.role {
            BrowserRole::Master => self.exchange_as_master(),
            BrowserRole::Backup => self.ask_master(),
            BrowserRole::Potential => self.on_become_backup(self.host.name),
            BrowserRole::NonBrowser => {}
        }
    }

    fn exchange_as_master(&mut self) {
        self.set(BrowserTimer::Exchange, self.profile.master_periodicity);
        if self.is_primary() {
            let request = self.begin_request(PendingRequest::Domains);
            self.call(NameCall::DomainMasters { request });
        } else if self.profile.knows_domain_master && (self.host.has_wins || !self.profile.nmbd) {
            self.resolve(self.group(Suffix::DOMAIN_MASTER), PendingRequest::DomainMaster);
        } else {
            self.observe(BrowserObservation::NoDomainMaster);
        }
    }

    fn ask_master(&mut self) {
        // Forget a master that has stopped announcing. If it moved to another subnet, it would keep
        // answering from there.
        self.own.master.take_if(|_| self.own.master_until < self.clock);
        if let Some(master) = self.own.master {
            self.set(BrowserTimer::Exchange, self.profile.backup_periodicity);
            return self.fetch_by_name(
                FetchPurpose::Backup,
                master,
                self.questions(FetchPurpose::Backup, master),
            );
        }
        self.set(BrowserTimer::Exchange, RETRY);
        if !self.is_set(BrowserTimer::Search) && !self.is_electing() {
            self.search();
        }
    }

    /// Handles a local master announcement, from which a backup learns its master.
    pub(crate) fn on_master_announcement(&mut self, master: NetbiosName, period_ms: u32) {
        let kept = SimDuration::from_millis(period_ms.into()) * PERIODS_KEPT;
        self.own.master_until = self.clock + kept.max(self.profile.backup_periodicity);
        if self.own.role == BrowserRole::Backup && self.own.master.replace(master) != Some(master) {
            self.own.failures = 0;
            // A new master may have requested announcements, so wait until all hosts have answered.
            let has_list = !self.servers().entries().is_empty();
            let wait = if has_list { self.profile.roll_call_delay.high } else { SimDuration::ZERO };
            self.set(BrowserTimer::Exchange, wait);
        }
    }

    /// Handles the result of a lookup of the domain's `<1B>` or `<1C>` name.
    pub(crate) fn found_controllers(&mut self, name: NetbiosName, addresses: &[Ipv4Addr]) {
        if let Some((master, at)) =
            self.own.domain_master.take().filter(|known| addresses == [known.1])
        {
            return self.found_domain_master(master, at);
        }
        if addresses.is_empty()
            && name.suffix() == Suffix::DOMAIN_MASTER
            && self.profile.asks_controllers
        {
            self.resolve(self.group(Suffix::DOMAIN_CONTROLLERS), PendingRequest::DomainMaster);
        } else if addresses.is_empty() {
            self.observe(BrowserObservation::NoDomainMaster);
        }
        for &address in addresses.iter().filter(|address| !address.is_broadcast()) {
            let request = self.begin_request(PendingRequest::DomainMaster);
            self.call(NameCall::NodeStatus { request, name, address });
        }
    }

    pub(crate) fn found_domain_master(&mut self, master: NetbiosName, at: Ipv4Addr) {
        let (own, route) = (self.host.name, DatagramRoute::Direct(SocketAddrV4::new(at, PORT)));
        self.own.domain_master = Some((master, at));
        self.send(master, route, BrowseFrame::MasterAnnouncement { name: own.base() });
        let after = if self.profile.nmbd { SimDuration::ZERO } else { HEAD_START };
        self.schedule_fetch(after, FetchPurpose::Master, master, at);
    }

    /// Handles the announcement that a local master sends to the domain master.
    pub(crate) fn on_local_master_contact(&mut self, master: NetbiosName, at: Ipv4Addr) {
        let is_deaf = self.host.was_promoted && self.profile.deaf_after_promotion;
        if self.is_primary() && (self.is_master() || self.profile.nmbd) && !is_deaf {
            let after = if self.profile.nmbd { NMBD_CALLS_BACK } else { SimDuration::ZERO };
            self.schedule_fetch(after, FetchPurpose::DomainMaster(at), master, at);
        }
    }

    fn schedule_fetch(
        &mut self,
        after: SimDuration,
        why: FetchPurpose,
        server: NetbiosName,
        at: Ipv4Addr,
    ) {
        let visits = &mut self.own.scheduled_fetches;
        if visits.len() + self.own.pending.len() < SCHEDULED_FETCHES_MAX
            && visits.iter().all(|visit| visit.1 != why)
        {
            visits.push((
                if after.is_zero() { self.clock } else { self.now.time + after },
                why,
                server,
                at,
            ));
            self.run_due_fetches();
        }
    }

    pub(crate) fn run_due_fetches(&mut self) {
        let due = Vec::from_iter(
            self.own.scheduled_fetches.extract_if(.., |visit| visit.0 <= self.clock),
        );
        for (_, why, server, at) in due {
            if self.profile.nmbd && why != FetchPurpose::Master {
                // After the first fetch, nmbd repeats it on its own period (measured) until one
                // fails.
                self.own.scheduled_fetches.push((
                    self.clock + self.profile.master_periodicity,
                    why,
                    server,
                    at,
                ));
            }
            self.fetch(why, server, at, self.questions(why, server));
        }
        self.own.timers[BrowserTimer::ScheduledFetch as usize] =
            self.own.scheduled_fetches.iter().map(|visit| visit.0).min();
    }

    fn fetch_order(&self) -> [ListKind; 2] {
        use ListKind::*;
        if self.profile.nmbd { [Domains, Servers] } else { [Servers, Domains] }
    }

    fn questions(&self, why: FetchPurpose, server: NetbiosName) -> Vec<ListQuestion> {
        let question = |kind| {
            let types = match (kind, why) {
                (ListKind::Servers, FetchPurpose::DomainMaster(_)) => ServerType::LOCAL_LIST_ONLY,
                (ListKind::Domains, FetchPurpose::DomainMaster(_)) => {
                    ServerType::DOMAIN_ENUM | ServerType::LOCAL_LIST_ONLY
                }
                (ListKind::Servers, _) => ServerType::ALL,
                (ListKind::Domains, _) => ServerType::DOMAIN_ENUM,
            };
            // nmbd puts the server name in the domain field (measured).
            let domain = if self.profile.nmbd && kind == ListKind::Domains {
                server
            } else {
                self.host.domain
            };
            ListQuestion { types, domain: Some(domain) }
        };
        self.fetch_order().map(question).into()
    }

    pub(crate) fn fetch_by_name(
        &mut self,
        why: FetchPurpose,
        server: NetbiosName,
        questions: Vec<ListQuestion>,
    ) {
        self.resolve(
            server.with_suffix(Suffix::SERVER),
            PendingRequest::Address(why, server, questions),
        );
    }

    pub(crate) fn fetch(
        &mut self,
        why: FetchPurpose,
        server: NetbiosName,
        address: Ipv4Addr,
        questions: Vec<ListQuestion>,
    ) {
        let request = self.begin_request(PendingRequest::Lists(why, server));
        self.host.orders.push(FetchRequest {
            request,
            adapter: self.own.adapter,
            server,
            address,
            questions,
        });
    }

    pub(crate) fn on_fetch_done(
        &mut self,
        why: FetchPurpose,
        server: NetbiosName,
        lists: Result<Vec<FetchedList>, FetchFailure>,
    ) {
        let from = match why {
            FetchPurpose::User(request) => return self.on_user_fetch_done(request, server, lists),
            FetchPurpose::Backup if self.own.master != Some(server) => return,
            FetchPurpose::Backup | FetchPurpose::Master => EntrySource::Above,
            FetchPurpose::DomainMaster(at) => EntrySource::LocalMaster(at),
        };
        self.observe(BrowserObservation::Fetched(
            server,
            lists.as_ref().map(drop).map_err(|why| *why),
        ));
        match lists {
            Ok(lists) => {
                self.own.failures = 0;
                match &mut self.own.nmbd {
                    Some(nmbd) => nmbd.fetched.push((from, lists)),
                    None => self.merge_fetched_lists(from, &lists),
                }
            }
            Err(_) if why == FetchPurpose::Backup => self.backup_failed(server),
            Err(_) if why == FetchPurpose::Master => {
                self.own.domain_master = None;
                self.log(BrowserEvent::FetchFailed, Some(server));
            }
            Err(_) => self.own.scheduled_fetches.retain(|visit| visit.1 != why),
        }
    }

    pub(crate) fn merge_fetched_lists(&mut self, from: EntrySource, lists: &[FetchedList]) {
        for (kind, list) in self.fetch_order().into_iter().zip(lists) {
            self.merge(kind, list.iter(), from);
        }
    }

    fn backup_failed(&mut self, master: NetbiosName) {
        self.own.failures += 1;
        self.set(BrowserTimer::Exchange, RETRY);
        match self.own.failures {
            FAILURES_TO_ELECT => self.call_election(ElectionCause::FetchFailed),
            FAILURES_TO_LOG => self.log(BrowserEvent::FetchFailed, Some(master)),
            FAILURES_TO_STOP => {
                self.log(BrowserEvent::BackupStops, None);
                self.take_role(BrowserRole::Potential);
                self.announce();
                if self.profile.maintain_server_list == MaintainServerList::Yes {
                    self.set(BrowserTimer::Exchange, RECOVERY);
                }
            }
            _ => {}
        }
    }

    /// Merges the domains that the domain master has learned from WINS (Q140064).
    pub(crate) fn found_domains(&mut self, masters: &[FoundDomainMaster]) {
        let entries = masters.iter().map(|found| ServerEntry {
            name: found.domain.base(),
            os_version: [0; 2],
            server_type: ServerType::DOMAIN_ENUM,
            comment: found.computer.base(),
        });
        // WINS knows at least this domain, so an empty result means that it did not answer. Earlier
        // entries then age out.
        if !masters.is_empty() {
            self.merge(ListKind::Domains, entries, EntrySource::Wins);
        }
    }

    fn merge<'e>(
        &mut self,
        kind: ListKind,
        text: impl Iterator<Item = ServerEntry<'e>>,
        from: EntrySource,
    ) {
        let profile = self.profile;
        let expires =
            self.now.time + profile.max_ttl.unwrap_or(profile.backup_periodicity) * PERIODS_KEPT;
        let entries = text.map(|text| BrowseEntry::new(text, from, expires)).collect();
        self.modify_list(kind, |list| {
            list.merge(entries, (!profile.nmbd).then_some(from), profile.entries_max)
        });
    }
}
