//! Explains why one browser has not fetched the current list of another.
//!
//! A backup simply fetches from its master. An exchange with the domain master (the `hub`) is
//! always begun by the local master: it looks up the domain's `<1B>` name, learns the hub's name by
//! a node status query, and sends a master announcement. Each side then fetches the other's list.
//!
//! The interval between fetches is blamed last, and only if no step is known to have failed.

use super::case::{ATTEMPT, Browser, Case, Entry, Reported, before};
use crate::keys::plan::BrowserPlanExt;
use crate::machines::fetch::{FetchFailure, SESSION_PORT};
use crate::machines::profile::{BrowserProfile, DomainRole};
use crate::machines::wire::datagram::PORT;
use crate::machines::wire::smb::rap::{NO_BROWSERS, NOT_ACCEPTED};
use winstorm_base::SimTime;
use winstorm_netbios::history::nbt::questions::UnresolvedName;
use winstorm_netbios::keys::nbt::plan::NbtPlanExt;
use winstorm_scenario::metrics::CauseKind::{Event, Setting, Timer};
use winstorm_scenario::{Port, Suspect, Unreachable};
use winstorm_sim::HostId;
use winstorm_wire::{NetbiosName, Suffix, name_service};

/// The length of the longest NetBIOS name, without its suffix.
const NAME_LEN_MAX: u8 = 15;

impl<'a> Case<'a, '_> {
    /// Explains why `fetcher`, which is either the host of `master` or that of the domain master
    /// `hub`, has not fetched the other's change to the entry `name`.
    pub(super) fn exchange(
        &mut self,
        master: Browser<'a>,
        hub: Browser<'a>,
        fetcher: HostId,
        name: &str,
    ) -> Option<Reported> {
        let host = master.host;
        let details = self.details(host);
        let profile = self.profile(host);
        let local = self.inquiry.name(host);
        let every = profile.master_periodicity;

        if self
            .absent(host)
            .or_else(|| self.other_scope(host, &master.status.electorate.scope, hub))
            .is_some()
        {
            return Some(Reported);
        }
        if !profile.knows_domain_master {
            let summary = format!(
                "The master browser {local} never contacts the domain master browser: \
                 `knows_domain_master` is false, as on Windows for Workgroups (Q117633)."
            );
            let suspect = self.key(host, BrowserProfile::KNOWS_DOMAIN_MASTER, false, true);
            return self.report(host, Setting, "browser.ignores-domain-master", summary, [suspect]);
        }

        // An attempt from before the master's current term says nothing about this one.
        let contact = details.contact.filter(|contact| contact.at >= details.role_since);
        let last_try = contact.map_or(details.role_since, |contact| contact.at);
        if contact.is_some_and(|contact| !contact.found) {
            return self
                .hub_not_found(master, hub, last_try)
                .or_else(|| self.exchange_not_due(host, hub, fetcher, last_try, name));
        }
        let source = self.plan.listed_as(if fetcher == host { hub.host } else { host });
        if self.failed_fetch(fetcher, source).is_some() {
            return Some(Reported);
        }

        let elapsed = self.now.since(last_try);
        if contact.is_none() || elapsed > every + ATTEMPT {
            let reported = self.hub_silent(host, hub, last_try);
            // The interval does not explain an exchange that is overdue.
            if reported.is_some() || elapsed > every {
                return reported;
            }
        } else if fetcher == hub.host && self.has_missed_fetch(hub, source, last_try) {
            return self.master_announcement_unheard(host, hub, last_try);
        }
        self.exchange_not_due(host, hub, fetcher, last_try, name)
    }

    /// Returns `true` if `hub` already had its current role at the time `at`.
    fn was_in_office(&self, hub: Browser<'_>, at: SimTime) -> bool {
        self.details(hub.host).role_since <= at
    }

    /// Returns `true` if `hub` should have fetched the list of `master` in response to a master
    /// announcement at `announced`, but has not tried.
    fn has_missed_fetch(&self, hub: Browser<'_>, master: NetbiosName, announced: SimTime) -> bool {
        let is_due = self.was_in_office(hub, announced) && self.now.since(announced) > ATTEMPT;
        let latest = self.history.fetches.latest(hub.host, master);
        let has_tried = latest.is_some_and(|fetch| fetch.at >= announced);
        is_due && !has_tried && !self.profile(hub.host).nmbd
    }

    /// Explains why the lookup of `hub` by `master` failed at `at`. Returns `None` if the lookup
    /// merely came before the hub took office.
    fn hub_not_found(
        &mut self,
        master: Browser<'_>,
        hub: Browser<'_>,
        at: SimTime,
    ) -> Option<Reported> {
        let host = master.host;
        let name = master.status.electorate.group.with_suffix(Suffix::DOMAIN_MASTER);
        let [local, central] = [host, hub.host].map(|host| self.inquiry.name(host));
        let lost = format!("{local} cannot find the domain master browser {central}");
        let was_in_office = self.was_in_office(hub, at);
        // Samba does not even try without WINS.
        let has_tried = self.plan.uses_wins(host) || !self.profile(host).nmbd;
        if has_tried
            && was_in_office
            && let Some(cause) = self.inquiry.ask(&UnresolvedName { client: host, name })
        {
            cause.summary = format!("{lost}. {}", cause.summary);
            return Some(Reported);
        }
        for host in [host, hub.host] {
            if !self.plan.uses_wins(host) {
                return self.no_wins(host, name, &lost);
            }
        }
        if !was_in_office {
            return None;
        }
        let summary = format!("{lost}: its lookup of {name} failed at {at}.");
        let reported = self.report(host, Event, "browser.domain-master-not-found", summary, []);
        // The WINS server may be back by now.
        if let Some(&to) = self.plan.nbt_of(host).and_then(|nbt| nbt.server_addresses.first()) {
            let (port, (since, until)) = (Port::Udp(name_service::PORT), before(at, ATTEMPT));
            self.inquiry.ask(&Unreachable { from: host, to, port, since, until });
        }
        reported
    }

    /// Asks the network why `hub` has not answered the node status query of `master`.
    fn hub_silent(&mut self, master: HostId, hub: Browser<'_>, since: SimTime) -> Option<Reported> {
        let [local, central] = [master, hub.host].map(|host| self.inquiry.name(host));
        let silent =
            format!("{local} receives no answer from the domain master browser {central}.");
        self.unreachable(master, hub, Port::Udp(name_service::PORT), (since, self.now), &silent)
    }

    /// Blames the interval at which the master `host` exchanges lists with `hub`.
    fn exchange_not_due(
        &mut self,
        host: HostId,
        hub: Browser<'_>,
        fetcher: HostId,
        last_try: SimTime,
        name: &str,
    ) -> Option<Reported> {
        let [local, central] = [host, hub.host].map(|host| self.inquiry.name(host));
        let every = self.profile(host).master_periodicity;
        let summary = format!(
            "{local} exchanges lists with {central} only every {every} (`master_periodicity`). It \
             last tried at {last_try}, so the list of {} is out of date about {name}.",
            self.inquiry.name(fetcher)
        );
        let suspect = self.interval(host, BrowserProfile::MASTER_PERIODICITY, every);
        self.report(host, Timer, "browser.exchange-not-due", summary, [suspect])
    }

    /// Reports that the domain master's `name` cannot be resolved because `host` has no WINS
    /// server. `lost` states the consequence.
    fn no_wins(&mut self, host: HostId, name: NetbiosName, lost: &str) -> Option<Reported> {
        let summary = format!(
            "{lost}: {} has no WINS server, and a broadcast for {name} does not leave the subnet.",
            self.inquiry.name(host)
        );
        let plan = self.plan;
        let server =
            plan.host_refs().find_map(|other| plan.nbt_of(other)?.server_addresses.first());
        let path = self.inquiry.key_of(host, "nbt.servers");
        let suspect = server.map(|server| Suspect::new(path, "[]", format!("[\"{server}\"]")));
        self.report(host, Setting, "browser.no-wins", summary, suspect)
    }

    /// Explains why the domain master `hub` fetched no list after the master announcement that
    /// `master` sent at `sent`.
    fn master_announcement_unheard(
        &mut self,
        master: HostId,
        hub: Browser<'_>,
        sent: SimTime,
    ) -> Option<Reported> {
        let central = self.inquiry.name(hub.host);
        if self.profile(hub.host).deaf_after_promotion && !self.was_primary_at_start(hub.host) {
            let summary = format!(
                "{central} has ignored master browsers since its promotion to PDC, and does so \
                 until it restarts (`deaf_after_promotion`, Q130401)."
            );
            let suspect = self.key(hub.host, BrowserProfile::DEAF_AFTER_PROMOTION, true, false);
            let code = "browser.deaf-after-promotion";
            return self.report(hub.host, Setting, code, summary, [suspect]);
        }

        let local = self.inquiry.name(master);
        let unheard = format!("The master announcement of {local} did not reach {central}.");
        self.unreachable(master, hub, Port::Udp(PORT), (sent, sent + ATTEMPT), &unheard)
    }

    fn was_primary_at_start(&self, host: HostId) -> bool {
        self.plan
            .browser_of(host)
            .is_some_and(|browser| browser.role == DomainRole::PrimaryController)
    }

    /// Explains why the list of `backup` differs from that of its master. `differs` is a predicate
    /// that states the difference.
    pub(super) fn backup_behind(
        &mut self,
        backup: Browser<'_>,
        master: Browser<'_>,
        differs: &str,
    ) -> Option<Reported> {
        let host = backup.host;
        let from = self.plan.listed_as(master.host);
        if self.failed_fetch(host, from).is_some() {
            return Some(Reported);
        }
        let every = self.profile(host).backup_periodicity;
        let last = self.history.fetches.latest(host, from);
        let last = last
            .map_or("has not done so yet".into(), |fetch| format!("last did so at {}", fetch.at));
        let summary = format!(
            "The backup browser {} {differs}: it fetches the list of {} only every {every} \
             (`backup_periodicity`), and {last}.",
            self.inquiry.name(host),
            self.inquiry.name(master.host)
        );
        let suspect = self.interval(host, BrowserProfile::BACKUP_PERIODICITY, every);
        self.report(host, Timer, "browser.fetch-not-due", summary, [suspect])
    }

    /// Reports that the last list that `fetcher` got from `source` ended before `entry`, if that is
    /// so.
    pub(super) fn fetch_truncated(
        &mut self,
        fetcher: HostId,
        source: HostId,
        entry: Entry,
    ) -> Option<Reported> {
        let fetch = self.history.fetches.latest(fetcher, self.plan.listed_as(source))?;
        // Lists are sorted, so an earlier name is missing for another reason.
        let last = fetch.truncated_after[entry.kind as usize].filter(|&last| last < entry.name)?;
        let ends = format!(
            "The browse list that {} fetches from {} ends after {}",
            self.inquiry.name(fetcher),
            self.inquiry.name(source),
            last.text()
        );
        self.list_truncated([source, fetcher], &ends)
    }

    /// Blames the first of `hosts` that cannot transfer a long list. `ends` states the consequence.
    pub(super) fn list_truncated(
        &mut self,
        hosts: impl IntoIterator<Item = HostId>,
        ends: &str,
    ) -> Option<Reported> {
        let host = hosts.into_iter().find(|&host| !self.profile(host).long_lists)?;
        let summary = format!(
            "{ends}, because {} cannot transfer more than 64 KB (`long_lists` is false, Q152076).",
            self.inquiry.name(host)
        );
        let suspect = self.key(host, BrowserProfile::LONG_LISTS, false, true);
        self.report(host, Setting, "browser.list-truncated", summary, [suspect])
    }

    /// Explains why the last fetch of `host` from the browser `from` failed, if it did.
    pub(super) fn failed_fetch(&mut self, host: HostId, from: NetbiosName) -> Option<Reported> {
        let fetch = self.history.fetches.latest(host, from)?;
        self.fetch_failure(host, self.plan.host_listed_as(from)?, fetch.at, fetch.outcome.err()?)
    }

    /// Explains why a fetch of `host` from `server` failed at `at`.
    pub(super) fn fetch_failure(
        &mut self,
        host: HostId,
        server: HostId,
        at: SimTime,
        why: FetchFailure,
    ) -> Option<Reported> {
        let other = self.inquiry.name(server);
        let failed = format!("{} cannot fetch the browse list of {other}", self.inquiry.name(host));
        let (code, reason, suspect) = match (why, self.profile(server).listed_name_max) {
            (FetchFailure::AccessDenied, _) => {
                let reason =
                    format!("{other} refuses anonymous sessions (`restrict_anonymous` is true)");
                let suspect = self.key(server, BrowserProfile::RESTRICT_ANONYMOUS, true, false);
                ("browser.anonymous-refused", reason, suspect)
            }
            (FetchFailure::RefusesSmb1, _) => {
                let reason = format!(
                    "{other} does not serve SMB1 (`smb1` is false), which browsing requires"
                );
                let suspect = self.key(server, BrowserProfile::SMB1, false, true);
                ("browser.smb1-refused", reason, suspect)
            }
            // The two excepted codes mean that the server has no list for the request at all.
            (FetchFailure::Code(code), Some(limit))
                if code != NOT_ACCEPTED && code != NO_BROWSERS =>
            {
                let reason = format!(
                    "the list contains a name of more than {limit} characters (`listed_name_max`, \
                     Q123771)"
                );
                let suspect =
                    self.key(server, BrowserProfile::LISTED_NAME_MAX, limit, NAME_LEN_MAX);
                ("browser.name-too-long", reason, suspect)
            }
            _ => {
                let reported = self.no_session(host, server, at, why, &failed);
                let summary = format!("{failed} at {at}: {why}.");
                return reported
                    .or_else(|| self.report(server, Event, "browser.fetch-failed", summary, []));
            }
        };
        self.report(server, Setting, code, format!("{failed}: {reason}."), [suspect])
    }

    /// Reports what kept `host` from reaching the browser on `server`, if anything did. `failed`
    /// states the consequence.
    fn no_session(
        &mut self,
        host: HostId,
        server: HostId,
        at: SimTime,
        why: FetchFailure,
        failed: &str,
    ) -> Option<Reported> {
        let Some(browser) = self.browsers().find(|browser| browser.host == server) else {
            return self.absent(server);
        };
        match why {
            // An error code is a response, so the session worked.
            FetchFailure::Code(_) => None,
            FetchFailure::NameNotFound => {
                let name = self.plan.listed_as(server).with_suffix(Suffix::SERVER);
                let cause = self.inquiry.ask(&UnresolvedName { client: host, name })?;
                cause.summary = format!("{failed}. {}", cause.summary);
                Some(Reported)
            }
            _ => {
                let port = Port::Tcp(SESSION_PORT);
                self.unreachable(host, browser, port, before(at, ATTEMPT), &format!("{failed}."))
            }
        }
    }
}
