//! Explains the result of a client's browse request.

use super::case::{ATTEMPT, Browser, Case, Entry, Reported, before};
use crate::history::requests::BrowseResult;
use crate::host::events::Electorate;
use crate::keys::plan::BrowserPlanExt;
use crate::machines::io::{BrowseFailure, ListKind};
use crate::machines::profile::BrowserProfile;
use crate::machines::wire::datagram::PORT;
use winstorm_base::{SimDuration, SimTime};
use winstorm_netbios::history::nbt::questions::UnresolvedName;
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
    ) -> Option<Reported> {
        let BrowseResult { at, shown: outcome, .. } = self.history.requests.latest.get(&host)?;
        let Some(own) = self.browsers().find(|browser| browser.host == host) else {
            return if outcome.is_err() && succeeds { self.absent(host) } else { None };
        };
        if succeeds && self.self_assigned(host).is_some() {
            return Some(Reported);
        }

        let group = self.details(host).foreign_domain.unwrap_or(own.status.electorate.group);
        let electorate = &Electorate { group, ..own.status.electorate.clone() };
        let hub = self.domain_master(electorate);
        let serving = self
            .master_of(electorate)
            .or(hub)
            .map_or(electorate, |browser| &browser.status.electorate);
        let keepers =
            Vec::from_iter(self.members_of(serving).filter(|member| member.status.keeps_list()));

        match (outcome, succeeds) {
            (Ok(shown), true) => {
                let name = *shows.iter().find(|name| !shown.contains(name))?;
                let entry = Entry { kind: ListKind::Servers, name };
                let is_late = keepers.iter().any(|keeper| {
                    let gained = self.details(keeper.host).gained.get(&name);
                    gained.is_some_and(|&gained| gained >= at.saturating_sub(RESPONSE_TIME))
                });
                match keepers.iter().find(|&&keeper| self.entry(keeper, entry).is_none()) {
                    Some(&browser) => self.missing(browser, entry),
                    None if keepers.is_empty() => self.no_master(electorate),
                    None if !is_late => self.truncated(host, &keepers),
                    None => {
                        let event = format!("{} reached the browsers that it asks", name.text());
                        self.too_early(host, *at, &event)
                    }
                }
            }
            (Ok(shown), false) => {
                if !shows.iter().all(|name| shown.contains(name)) {
                    return None;
                }
                let entry = Entry { kind: ListKind::Servers, name: *shows.first()? };
                let browser =
                    keepers.into_iter().find(|&keeper| self.entry(keeper, entry).is_some())?;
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
                self.too_early(host, *at, "its own browser service had started")
            }
            (Err(BrowseFailure::NoMaster), true) => self.unanswered(own, electorate, *at),
        }
    }

    /// Reports that `host` last browsed at `at`, before `event`.
    fn too_early(&mut self, host: HostId, at: SimTime, event: &str) -> Option<Reported> {
        let summary = format!("{} last browsed at {at}, before {event}.", self.inquiry.name(host));
        self.report(host, Timer, "browser.browsed-too-early", summary, [])
    }

    /// Reports that the last list that `client` got from one of `keepers` ended at 64 KB, if that
    /// is so.
    fn truncated(&mut self, client: HostId, keepers: &[Browser<'_>]) -> Option<Reported> {
        let count = self.history.requests.latest[&client].length;
        if count < FULL_RESPONSE {
            return None;
        }
        let hosts = [client].into_iter().chain(keepers.iter().map(|keeper| keeper.host));
        let name = self.inquiry.name(client);
        self.list_truncated(hosts, &format!("The browse list of {name} ends after {count} servers"))
    }

    /// Explains why no master of `electorate` answered the request of `client` that failed at `at`.
    fn unanswered(
        &mut self,
        client: Browser<'a>,
        electorate: &Electorate,
        at: SimTime,
    ) -> Option<Reported> {
        let host = client.host;
        let name = self.inquiry.name(client.host);
        let Some(master) = self.master_of(electorate) else {
            return self.no_master_to_ask(client, electorate);
        };

        let other = self.inquiry.name(master.host);
        let since = self.details(master.host).role_since;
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
        if since >= at.saturating_sub(self.profile(host).backup_list_wait) {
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

    /// Explains why `client` found no browser to ask, given that `electorate` has no master.
    fn no_master_to_ask(
        &mut self,
        client: Browser<'_>,
        electorate: &Electorate,
    ) -> Option<Reported> {
        let Electorate { subnet, group, .. } = *electorate;
        let nearby_master = self.browsers().find(|browser| {
            let theirs = &browser.status.electorate;
            browser.status.is_master() && theirs.subnet == subnet && theirs.group == group
        });
        if let Some(master) = nearby_master {
            return self.other_scope(client.host, &electorate.scope, master);
        }
        if group == client.status.electorate.group {
            return self.no_master(electorate);
        }

        // A foreign domain can also be browsed through its domain master.
        if self.domain_master(electorate).is_some() {
            let name = group.with_suffix(Suffix::DOMAIN_MASTER);
            return self
                .inquiry
                .ask(&UnresolvedName { client: client.host, name })
                .map(|_| Reported);
        }
        let member = self.plan.browsers().find(|&host| self.plan.workgroup_of(host) == group)?;
        self.no_master(electorate).or_else(|| self.no_domain_master(member, group))
    }
}
