//! Explains the result of a client's browse request.

use super::case::{ATTEMPT, Browser, Case, before};
use crate::BrowserProfile;
use crate::model::events::Electorate;
use crate::model::history::requests::BrowseResult;
use crate::model::plan::BrowserPlanExt;
use crate::wire::datagram::PORT;
use crate::{BrowseFailure, ListKind};
use winstorm_base::{SimDuration, SimTime};
use winstorm_netbios::nbt::model::questions::UnresolvedName;
use winstorm_scenario::Port;
use winstorm_scenario::metrics::CauseKind::{Setting, Timer};
use winstorm_sim::HostId;
use winstorm_wire::{NetbiosName, Suffix};

/// The time that a browser's response may take to reach the client.
const RESPONSE_TIME: SimDuration = SimDuration::from_secs(2);
/// The number of entries that fill 64 KB if each has 26 bytes and a comment of 48 characters.
const FULL_RESPONSE: usize = 65_535 / (26 + 49);

impl<'a> Case<'a, '_> {
    /// Explains why the last browse request of `host` did not return a list with the servers
    /// `shows` or, unless `succeeds`, why it did.
    pub(super) fn browsed(
        &mut self,
        host: HostId,
        shows: &[NetbiosName],
        succeeds: bool,
    ) -> Option<()> {
        let BrowseResult { at, shown: outcome, .. } = self.history.requests.latest.get(&host)?;
        let client = self.inquiry.name(host);
        let Some(own) = self.browsers().find(|it| it.host == host) else {
            return (outcome.is_err() && succeeds).then(|| self.absent(host))?;
        };
        if succeeds && self.self_assigned(host).is_some() {
            return Some(());
        }
        let group = self.details(host).foreign_domain.unwrap_or(own.status.electorate.group);
        let electorate = &Electorate { group, ..own.status.electorate.clone() };
        let hub = self.domain_master(electorate);
        let serving =
            self.master_of(electorate).or(hub).map_or(electorate, |it| &it.status.electorate);
        let keepers = Vec::from_iter(
            self.browsers().filter(|it| it.status.keeps_list() && it.status.electorate == *serving),
        );
        let too_early = |case: &mut Self, event: String| {
            let summary = format!("{client} last browsed at {at}, before {event}.");
            case.report(host, Timer, "browser.browsed-too-early", summary, [])
        };
        match (outcome, succeeds) {
            (Ok(shown), true) => {
                let entry = (ListKind::Servers, *shows.iter().find(|name| !shown.contains(name))?);
                let is_late = keepers.iter().any(|it| {
                    let gained = self.details(it.host).gained.get(&entry.1);
                    gained.is_some_and(|&gained| gained >= before(*at, RESPONSE_TIME).0)
                });
                match keepers.iter().find(|&&it| self.entry(it, entry).is_none()) {
                    Some(&browser) => self.missing(browser, entry),
                    None if keepers.is_empty() => self.no_master(electorate),
                    None if !is_late => self.truncated(host, &keepers),
                    None => too_early(
                        self,
                        format!("{} reached the browsers that it asks", entry.1.text()),
                    ),
                }
            }
            (Ok(shown), false) => {
                let entry = (
                    ListKind::Servers,
                    *shown.first().filter(|_| shows.iter().all(|it| shown.contains(it)))?,
                );
                let browser = keepers.into_iter().find(|&it| self.entry(it, entry).is_some())?;
                self.stale(browser, entry)
            }
            (Err(_), false) => None,
            (&Err(BrowseFailure::Browser(server, why)), true) => {
                // A Samba client does not learn the name of the master that it asks.
                let server = self
                    .plan
                    .host_listed_as(server)
                    .or_else(|| Some(self.master_of(serving)?.host))?;
                self.fetch_failure(host, server, *at, why)
            }
            (Err(BrowseFailure::NotReady), true) => {
                too_early(self, "its own browser service had started".into())
            }
            (Err(BrowseFailure::NoMaster), true) => self.unanswered(own, electorate, *at),
        }
    }

    /// Reports that the last list that `client` got from one of `keepers` ended at 64 KB, if that
    /// is so.
    fn truncated(&mut self, client: HostId, keepers: &[Browser<'_>]) -> Option<()> {
        let count = self.history.requests.latest[&client].length;
        if count < FULL_RESPONSE {
            return None;
        }
        let mut hosts = [client].into_iter().chain(keepers.iter().map(|it| it.host));
        let host = hosts.find(|&it| !self.profile(it).long_lists)?;
        let summary = format!(
            "The browse list of {} ends after {count} servers, because {} cannot transfer more \
             than 64 KB (`long_lists` is false, Q152076).",
            self.inquiry.name(client),
            self.inquiry.name(host)
        );
        let suspect = self.key(host, BrowserProfile::LONG_LISTS, false, true);
        self.report(host, Setting, "browser.list-truncated", summary, [suspect])
    }

    /// Explains why no master of `electorate` answered the request of `client` that failed at `at`.
    fn unanswered(
        &mut self,
        client: Browser<'a>,
        electorate: &Electorate,
        at: SimTime,
    ) -> Option<()> {
        let (host, name) = (client.host, self.inquiry.name(client.host));
        let Some(master) = self.master_of(electorate) else {
            let mut near = self.browsers().filter(|it| {
                it.status.is_master() && it.status.electorate.subnet == electorate.subnet
            });
            let scoped = near.find(|it| it.status.electorate.group == electorate.group);
            if let Some(other) = scoped {
                return self.other_scope(host, &electorate.scope, other);
            }
            let name = electorate.group.with_suffix(Suffix::DOMAIN_MASTER);
            let is_foreign = electorate.group != client.status.electorate.group;
            return match self.domain_master(electorate) {
                Some(_) if is_foreign => {
                    self.inquiry.ask(&UnresolvedName { client: host, name }).map(drop)
                }
                None if is_foreign => {
                    let member = self
                        .plan
                        .browsers()
                        .find(|&it| self.plan.workgroup_of(it) == electorate.group)?;
                    self.no_master(electorate)
                        .or_else(|| self.no_domain_master(member, electorate.group))
                }
                _ => self.no_master(electorate),
            };
        };
        let (other, since) = (self.inquiry.name(master.host), self.details(master.host).role_since);
        if self.profile(master.host).drops_backup_list_requests {
            let summary = format!(
                "The adapter driver of the master browser {other} drops the requests of clients \
                 (`drops_backup_list_requests`, Q141119)."
            );
            let suspect =
                self.key(master.host, BrowserProfile::DROPS_BACKUP_LIST_REQUESTS, true, false);
            return self.report(
                master.host,
                Setting,
                "browser.requests-dropped",
                summary,
                [suspect],
            );
        }
        if since >= before(at, self.profile(host).backup_list_wait).0 {
            let summary = format!(
                "{name} browsed at {at}, when its subnet had no master browser; {other} took \
                 that role at {since}."
            );
            return self.report(host, Timer, "browser.browsed-too-early", summary, []);
        }
        let silent = format!("The master browser {other} did not answer {name}.");
        self.absent(master.host).or_else(|| {
            self.unreachable(host, master, Port::Udp(PORT), before(at, ATTEMPT), &silent)
        })
    }
}
