//! Explains why one browser has not fetched the current list of another.

use super::case::{ATTEMPT, Browser, Case, before};
use crate::BrowserProfile;
use crate::DomainRole;
use crate::fetch::{FetchFailure, SESSION_PORT};
use crate::model::plan::BrowserPlanExt;
use crate::wire::datagram::PORT;
use crate::wire::smb::rap::{NO_BROWSERS, NOT_ACCEPTED};
use winstorm_base::SimTime;
use winstorm_netbios::nbt::model::plan::NbtPlanExt;
use winstorm_netbios::nbt::model::questions::UnresolvedName;
use winstorm_scenario::metrics::CauseKind::{Event, Setting, Timer};
use winstorm_scenario::{Port, Suspect};
use winstorm_sim::HostId;
use winstorm_wire::{NetbiosName, Suffix, name_service};

impl<'a> Case<'a, '_> {
    /// Explains why `fetcher`, which is either the host of `master` or that of the domain master
    /// `hub`, has not fetched the other's change to the entry `name`.
    pub(super) fn exchange(
        &mut self,
        master: Browser<'a>,
        hub: Browser<'a>,
        fetcher: HostId,
        name: &str,
    ) -> Option<()> {
        let host = master.host;
        let details = self.details(host);
        let profile = self.profile(host);
        let local = self.inquiry.name(host);
        let central = self.inquiry.name(hub.host);
        let every = profile.master_periodicity;
        let source = if fetcher == host { hub.host } else { host };

        if self
            .absent(host)
            .or_else(|| self.other_scope(host, &master.status.electorate.scope, hub))
            .is_some()
        {
            return Some(());
        }
        if !profile.knows_domain_master {
            let summary = format!(
                "The master browser {local} never contacts the domain master browser: \
                 `knows_domain_master` is false, as on Windows for Workgroups (Q117633)."
            );
            let suspect = self.key(host, BrowserProfile::KNOWS_DOMAIN_MASTER, false, true);
            return self.report(host, Setting, "browser.ignores-domain-master", summary, [suspect]);
        }

        let contact = details.contact.filter(|contact| contact.at >= details.role_since);
        let last = contact.map_or(details.role_since, |contact| contact.at);
        let was_hub_absent = last < self.details(hub.host).role_since;
        if contact.is_some_and(|contact| !contact.found) {
            let name = master.status.electorate.group.with_suffix(Suffix::DOMAIN_MASTER);
            let lost = format!("{local} cannot find the domain master browser {central}");
            // Samba does not even try without WINS.
            let has_tried = self.plan.uses_wins(host) || !profile.nmbd;
            if has_tried
                && !was_hub_absent
                && let Some(cause) = self.inquiry.ask(&UnresolvedName { client: host, name })
            {
                cause.summary = format!("{lost}. {}", cause.summary);
                return Some(());
            }
            for host in [host, hub.host] {
                if !self.plan.uses_wins(host) {
                    return self.no_wins(host, name, &lost);
                }
            }
            if !was_hub_absent {
                let summary = format!("{lost}: its lookup of {name} failed at {last}.");
                return self.report(host, Event, "browser.domain-master-not-found", summary, []);
            }
        } else if self.failed_fetch(fetcher, self.plan.listed_as(source)).is_some() {
            return Some(());
        } else if contact.is_none() || self.now.since(last) > every + ATTEMPT {
            // The node status query that follows the lookup was not answered.
            let silent =
                format!("{local} receives no answer from the domain master browser {central}.");
            let period = (last, self.now);
            if self.unreachable(host, hub, Port::Udp(name_service::PORT), period, &silent).is_some()
            {
                return Some(());
            }
            if self.now.since(last) > every {
                return None;
            }
        } else if fetcher == hub.host && !was_hub_absent && self.now.since(last) > ATTEMPT {
            let fetched = self.history.fetches.latest(fetcher, self.plan.listed_as(source));
            if fetched.is_none_or(|fetch| fetch.at < last) && !self.profile(fetcher).nmbd {
                return self.master_announcement_unheard(host, hub, last);
            }
        }

        let summary = format!(
            "{local} exchanges lists with {central} only every {every} (`master_periodicity`). It \
             last tried at {last}, so the list of {} is out of date about {name}.",
            self.inquiry.name(fetcher)
        );
        let suspect = self.interval(host, BrowserProfile::MASTER_PERIODICITY, every);
        self.report(host, Timer, "browser.exchange-not-due", summary, [suspect])
    }

    /// Reports that the domain master's `name` cannot be resolved because `host` has no WINS
    /// server. `lost` states the consequence.
    fn no_wins(&mut self, host: HostId, name: NetbiosName, lost: &str) -> Option<()> {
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
    ) -> Option<()> {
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
    ) -> Option<()> {
        let host = backup.host;
        let from = self.plan.listed_as(master.host);
        if self.failed_fetch(host, from).is_some() {
            return Some(());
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

    /// Explains why the last fetch of `host` from the browser `from` failed, if it did.
    pub(super) fn failed_fetch(&mut self, host: HostId, from: NetbiosName) -> Option<()> {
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
    ) -> Option<()> {
        let other = self.inquiry.name(server);
        let failed = format!("{} cannot fetch the browse list of {other}", self.inquiry.name(host));
        let (code, reason, suspect) = match (why, self.profile(server).listed_name_max) {
            (FetchFailure::AccessDenied, _) => {
                let reason =
                    format!("{other} refuses anonymous sessions (`restrict_anonymous` is true)");
                (
                    "browser.anonymous-refused",
                    reason,
                    self.key(server, BrowserProfile::RESTRICT_ANONYMOUS, true, false),
                )
            }
            (FetchFailure::RefusesSmb1, _) => {
                let reason = format!(
                    "{other} does not serve SMB1 (`smb1` is false), which browsing requires"
                );
                (
                    "browser.smb1-refused",
                    reason,
                    self.key(server, BrowserProfile::SMB1, false, true),
                )
            }
            (FetchFailure::Code(code), Some(most))
                if code != NOT_ACCEPTED && code != NO_BROWSERS =>
            {
                let reason = format!(
                    "the list contains a name of more than {most} characters (`listed_name_max`, \
                     Q123771)"
                );
                (
                    "browser.name-too-long",
                    reason,
                    self.key(server, BrowserProfile::LISTED_NAME_MAX, most, 15),
                )
            }
            _ => {
                let found = self.no_session(host, server, at, why, &failed);
                let summary = format!("{failed} at {at}: {why}.");
                return found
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
    ) -> Option<()> {
        let Some(browser) = self.browsers().find(|browser| browser.host == server) else {
            return self.absent(server);
        };
        match why {
            FetchFailure::Code(_) => None,
            FetchFailure::NameNotFound => {
                let name = self.plan.listed_as(server).with_suffix(Suffix::SERVER);
                let cause = self.inquiry.ask(&UnresolvedName { client: host, name })?;
                cause.summary = format!("{failed}. {}", cause.summary);
                Some(())
            }
            _ => {
                let port = Port::Tcp(SESSION_PORT);
                self.unreachable(host, browser, port, before(at, ATTEMPT), &format!("{failed}."))
            }
        }
    }
}
