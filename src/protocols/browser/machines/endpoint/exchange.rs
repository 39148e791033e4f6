//! Browse list exchange: from the master to its backups, between local masters and the domain
//! master, and from WINS to the domain master (MS-BRWS 3.3.6, 3.4; Q120151, Q188001).
//!
//! On Windows a fetch replaces the entries of the previous fetch, so a dead host lingers for one
//! period at each hop: 51 minutes on a subnet and 72 in a domain. nmbd only adds entries.

use super::announce::ANNOUNCEMENT_REQUEST_DELAY;
use super::context::BrowserContext;
use super::state::{Fetch, FetchPurpose, Pending, ScheduledFetch, Timer};
use crate::machines::datagram::DatagramRoute;
use crate::machines::fetch::{FetchRequest, FetchResult, FetchedList, ListQuestion};
use crate::machines::io::{BrowserEvent, BrowserObservation, BrowserRole, ElectionCause, ListKind};
use crate::machines::list::{EntrySource, Unlisted};
use crate::machines::profile::{MaintainServerList, PERIODS_KEPT};
use crate::machines::wire::browse::{BrowseFrame, PaddedName, ServerType};
use crate::machines::wire::datagram::PORT;
use crate::machines::wire::smb::rap::ServerEntry;
use std::net::{Ipv4Addr, SocketAddrV4};
use winstorm_base::SimDuration;
use winstorm_wire::name_calls::{FoundDomainMaster, NameCall};
use winstorm_wire::{NetbiosName, Suffix};

/// The delay before a backup browser tries again when it fails to fetch the list or knows no
/// master. The value is this model's choice.
const RETRY: SimDuration = SimDuration::from_secs(30);
/// The number of consecutive failed fetches after which a backup browser calls an election (MS-BRWS
/// 3.3.6).
const FAILURES_TO_ELECT: u8 = 2;
/// The number of consecutive failed fetches after which a backup browser logs event 8021.
const FAILURES_TO_LOG: u8 = 4;
/// The number of consecutive failed fetches after which a backup browser stops (event 8032).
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
const NMBD_FETCH_DELAY: SimDuration = SimDuration::from_secs(61);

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
        self.set(Timer::Exchange, self.profile.master_periodicity);
        if self.host.leads_domain() {
            let request = self.begin_request(Pending::Domains);
            self.call(NameCall::DomainMasters { request });
        } else if self.profile.knows_domain_master && (self.host.has_wins || !self.profile.nmbd) {
            self.resolve(self.group(Suffix::DOMAIN_MASTER), Pending::DomainMaster);
        } else {
            self.observe(BrowserObservation::NoDomainMaster);
        }
    }

    fn ask_master(&mut self) {
        // Forget a master that has stopped announcing. If it moved to another subnet, it would keep
        // answering from there.
        self.own.master.take_if(|_| self.own.master_until < self.clock);
        if let Some(server) = self.own.master {
            self.set(Timer::Exchange, self.profile.backup_periodicity);
            return self.fetch_by_name(Fetch { purpose: FetchPurpose::Backup, server });
        }
        self.set(Timer::Exchange, RETRY);
        if !self.is_set(Timer::Search) && !self.is_electing() {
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
            let has_list = !self.servers().is_empty();
            let wait = if has_list { ANNOUNCEMENT_REQUEST_DELAY.high } else { SimDuration::ZERO };
            self.set(Timer::Exchange, wait);
        }
    }

    /// Handles the result of a lookup of the domain's `<1B>` or `<1C>` name.
    pub(crate) fn found_controllers(&mut self, name: NetbiosName, addresses: &[Ipv4Addr]) {
        if let Some((master, at)) = self.own.domain_master.take()
            && addresses == [at]
        {
            return self.found_domain_master(master, at);
        }
        let can_fall_back = name.suffix() == Suffix::DOMAIN_MASTER && self.profile.asks_controllers;
        if addresses.is_empty() && can_fall_back {
            self.resolve(self.group(Suffix::DOMAIN_CONTROLLERS), Pending::DomainMaster);
        } else if addresses.is_empty() {
            self.observe(BrowserObservation::NoDomainMaster);
        }
        for &address in addresses.iter().filter(|address| !address.is_broadcast()) {
            let request = self.begin_request(Pending::DomainMaster);
            self.call(NameCall::NodeStatus { request, name, address });
        }
    }

    /// Announces this local master to the domain master, and schedules a fetch of its lists.
    pub(crate) fn found_domain_master(&mut self, master: NetbiosName, at: Ipv4Addr) {
        let own = self.host.name;
        let route = DatagramRoute::Direct(SocketAddrV4::new(at, PORT));
        self.own.domain_master = Some((master, at));
        self.send(master, route, BrowseFrame::MasterAnnouncement { name: own.base() });
        let after = if self.profile.nmbd { SimDuration::ZERO } else { HEAD_START };
        self.schedule_fetch(after, Fetch { purpose: FetchPurpose::Master, server: master }, at);
    }

    /// Handles the announcement that a local master sends to the domain master.
    pub(crate) fn on_local_master_contact(&mut self, master: NetbiosName, at: Ipv4Addr) {
        let ignores_masters = self.host.was_promoted && self.profile.deaf_after_promotion;
        if self.host.leads_domain() && (self.is_master() || self.profile.nmbd) && !ignores_masters {
            let after = if self.profile.nmbd { NMBD_FETCH_DELAY } else { SimDuration::ZERO };
            let purpose = FetchPurpose::DomainMaster(at);
            self.schedule_fetch(after, Fetch { purpose, server: master }, at);
        }
    }

    fn schedule_fetch(&mut self, after: SimDuration, fetch: Fetch, address: Ipv4Addr) {
        let scheduled = &mut self.own.scheduled_fetches;
        if scheduled.iter().all(|other| other.fetch.purpose != fetch.purpose) {
            let due = if after.is_zero() { self.clock } else { self.now.time + after };
            scheduled.push(ScheduledFetch { due, fetch, address });
            self.run_due_fetches();
        }
    }

    pub(crate) fn run_due_fetches(&mut self) {
        let due =
            self.own.scheduled_fetches.extract_if(.., |scheduled| scheduled.due <= self.clock);
        for ScheduledFetch { fetch, address, .. } in Vec::from_iter(due) {
            if self.profile.nmbd && fetch.purpose != FetchPurpose::Master {
                // After the first fetch, nmbd repeats it on its own period (measured) until one
                // fails.
                let due = self.clock + self.profile.master_periodicity;
                self.own.scheduled_fetches.push(ScheduledFetch { due, fetch, address });
            }
            self.start_fetch(fetch, address);
        }
        self.own.timers[Timer::ScheduledFetch as usize] =
            self.own.scheduled_fetches.iter().map(|scheduled| scheduled.due).min();
    }

    /// Returns the order in which this browser requests the two lists in one session.
    fn fetch_order(&self) -> [ListKind; 2] {
        use ListKind::*;
        if self.profile.nmbd { [Domains, Servers] } else { [Servers, Domains] }
    }

    fn questions(&self, Fetch { purpose, server }: Fetch) -> Vec<ListQuestion> {
        if let FetchPurpose::User { domain, .. } = purpose {
            return vec![ListQuestion { types: ServerType::ALL, domain: Some(domain) }];
        }
        let question = |kind| {
            let types = match (kind, purpose) {
                (ListKind::Servers, FetchPurpose::DomainMaster(_)) => ServerType::LOCAL_LIST_ONLY,
                (ListKind::Domains, FetchPurpose::DomainMaster(_)) => {
                    ServerType::DOMAIN_ENUM | ServerType::LOCAL_LIST_ONLY
                }
                (ListKind::Servers, _) => ServerType::ALL,
                (ListKind::Domains, _) => ServerType::DOMAIN_ENUM,
            };
            // nmbd puts the server name in the domain field (measured).
            let names_server = self.profile.nmbd && kind == ListKind::Domains;
            ListQuestion {
                types,
                domain: Some(if names_server { server } else { self.host.domain }),
            }
        };
        self.fetch_order().map(question).into()
    }

    pub(crate) fn fetch_by_name(&mut self, fetch: Fetch) {
        self.resolve(fetch.server.with_suffix(Suffix::SERVER), Pending::Address(fetch));
    }

    /// Starts `fetch`, unless it is still in progress from an earlier period.
    pub(crate) fn start_fetch(&mut self, fetch: Fetch, address: Ipv4Addr) {
        // On a slow line, a list can take longer than the period. Overlapping fetches would then
        // pile up and slow each other down without end.
        if self.own.pending.iter().any(|(_, pending)| *pending == Pending::Lists(fetch)) {
            return;
        }
        let request = self.begin_request(Pending::Lists(fetch));
        let adapter = self.own.adapter;
        let server = fetch.server;
        let questions = self.questions(fetch);
        self.host.queued_fetches.push(FetchRequest {
            request,
            adapter,
            server,
            address,
            questions,
        });
    }

    pub(crate) fn on_fetch_done(&mut self, Fetch { purpose, server }: Fetch, lists: FetchResult) {
        let from = match purpose {
            FetchPurpose::User { request, .. } => {
                return self.on_user_fetch_done(request, server, lists);
            }
            // The backup has learned of another master since the fetch began.
            FetchPurpose::Backup if self.own.master != Some(server) => return,
            FetchPurpose::Backup | FetchPurpose::Master => EntrySource::Upstream,
            FetchPurpose::DomainMaster(at) => EntrySource::LocalMaster(at),
        };
        let outcome = lists.as_ref().map(drop).map_err(|why| *why);
        self.observe(BrowserObservation::Fetched(server, outcome));
        match lists {
            Ok(lists) => {
                self.own.failures = 0;
                for (kind, list) in self.fetch_order().into_iter().zip(&lists) {
                    if list.is_truncated
                        && let Some(last) = list.iter().next_back()
                    {
                        let last = last.name.name(Suffix::WORKSTATION);
                        self.observe(BrowserObservation::Truncated { from: server, kind, last });
                    }
                }
                match &mut self.own.nmbd {
                    Some(nmbd) => nmbd.fetched.push((from, lists)),
                    None => self.merge_fetched_lists(from, &lists),
                }
            }
            Err(_) if purpose == FetchPurpose::Backup => self.backup_failed(server),
            Err(_) if purpose == FetchPurpose::Master => {
                self.own.domain_master = None;
                self.log(BrowserEvent::FetchFailed, Some(server));
            }
            Err(_) => {
                self.own.scheduled_fetches.retain(|scheduled| scheduled.fetch.purpose != purpose)
            }
        }
    }

    pub(crate) fn merge_fetched_lists(&mut self, from: EntrySource, lists: &[FetchedList]) {
        for (kind, list) in self.fetch_order().into_iter().zip(lists) {
            self.merge(kind, list, from);
        }
    }

    fn backup_failed(&mut self, master: NetbiosName) {
        self.own.failures += 1;
        self.set(Timer::Exchange, RETRY);
        match self.own.failures {
            FAILURES_TO_ELECT => self.call_election(ElectionCause::FetchFailed),
            FAILURES_TO_LOG => self.log(BrowserEvent::FetchFailed, Some(master)),
            FAILURES_TO_STOP => {
                self.log(BrowserEvent::BackupStops, None);
                self.take_role(BrowserRole::Potential);
                self.announce();
                if self.profile.maintain_server_list == MaintainServerList::Yes {
                    self.set(Timer::Exchange, RECOVERY);
                }
            }
            _ => {}
        }
    }

    /// Merges the domains that the domain master has learned from WINS (Q140064).
    pub(crate) fn found_domains(&mut self, masters: &[FoundDomainMaster]) {
        let entries = masters.iter().map(|found| ServerEntry {
            name: PaddedName::of(found.domain),
            os_version: [0; 2],
            server_type: ServerType::DOMAIN_ENUM,
            comment: found.computer.base(),
        });
        // WINS knows at least this domain, so an empty result means that it did not answer. Earlier
        // entries then age out.
        if !masters.is_empty() {
            self.merge(ListKind::Domains, &entries.collect(), EntrySource::Wins);
        }
    }

    fn merge(&mut self, kind: ListKind, fetched: &FetchedList, from: EntrySource) {
        let profile = self.profile;
        let expires =
            self.now.time + profile.max_ttl.unwrap_or(profile.backup_periodicity) * PERIODS_KEPT;
        let unlisted = if profile.nmbd { Unlisted::Keep } else { Unlisted::Remove };
        self.modify_list(kind, |list| list.merge(fetched, from, expires, unlisted));
    }
}
