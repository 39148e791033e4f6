//! The context of one question about browsers, with the history and settings that answers quote.

use crate::history::details::HostDetails;
use crate::history::recorder::BrowserHistory;
use crate::host::events::{BrowserStatus, Electorate};
use crate::host::service::{SERVICE, browser_status, browser_statuses, machine_of};
use crate::keys::plan::BrowserPlanExt;
use crate::machines::io::ListKind;
use crate::machines::list::BrowseEntry;
use crate::machines::profile::{BrowserProfile, MaintainServerList};
use std::fmt::Display;
use std::net::Ipv4Addr;
use winstorm_base::{SimDuration, SimTime, keyword_of};
use winstorm_netbios::keys::nbt::steps::netbios_unavailable;
use winstorm_scenario::metrics::{CauseKind, Origin};
use winstorm_scenario::{
    CrashedService, HostUnavailable, Inquiry, MissingAddress, Plan, Port, Suspect, Unreachable,
    known_key,
};
use winstorm_sim::{HostId, World};
use winstorm_wire::NetbiosName;

/// The time within which a request or a fetch succeeds or fails with the default timers.
pub(super) const ATTEMPT: SimDuration = SimDuration::from_mins(2);

/// The browser of one adapter.
#[derive(Copy, Clone)]
pub(super) struct Browser<'a> {
    pub host: HostId,
    pub adapter: u8,
    pub status: &'a BrowserStatus,
}

/// A name in one of the two lists.
#[derive(Copy, Clone)]
pub(super) struct Entry {
    pub kind: ListKind,
    pub name: NetbiosName,
}

/// The sign that a cause has been added to the inquiry.
pub(super) struct Reported;

/// An inquiry into browsers.
///
/// The methods that explain something return `Option<Reported>`. `None` means that the method has
/// found no cause, so that the caller can try the next explanation. Each call may report, so the
/// order of the calls is the precedence of the causes.
pub(super) struct Case<'a, 'i> {
    pub plan: &'a Plan,
    pub world: &'a World,
    pub now: SimTime,
    pub history: &'i BrowserHistory,
    pub inquiry: &'i mut Inquiry<'a>,
}

impl<'a, 'i> Case<'a, 'i> {
    /// Reports a cause for which settings may be to blame.
    #[expect(clippy::unnecessary_wraps, reason = "callers return the result as their own")]
    pub(super) fn report(
        &mut self,
        host: HostId,
        kind: CauseKind,
        code: &'static str,
        summary: String,
        suspects: impl IntoIterator<Item = Suspect>,
    ) -> Option<Reported> {
        self.inquiry.conclude(host, kind, code, summary, suspects);
        Some(Reported)
    }

    /// Returns the latest events on `host`, which must have a browser.
    pub(super) fn details(&self, host: HostId) -> &'i HostDetails {
        &self.history.details[&host]
    }

    /// Returns the running browsers of all hosts.
    pub(super) fn browsers(&self) -> impl Iterator<Item = Browser<'a>> + use<'a> {
        let world = self.world;
        self.plan.browsers().flat_map(move |host| {
            let status = move |adapter| {
                Some(Browser { host, adapter, status: browser_status((host, adapter), world)? })
            };
            (0..=u8::MAX).map_while(status)
        })
    }

    /// Returns the running browsers of an electorate.
    pub(super) fn members_of(&self, electorate: &Electorate) -> impl Iterator<Item = Browser<'a>> {
        self.browsers().filter(move |browser| browser.status.electorate == *electorate)
    }

    pub(super) fn master_of(&self, electorate: &Electorate) -> Option<Browser<'a>> {
        self.members_of(electorate).find(|member| member.status.is_master())
    }

    pub(super) fn entry(&self, browser: Browser<'_>, entry: Entry) -> Option<&'a BrowseEntry> {
        machine_of(browser.host, self.world)?.list(browser.adapter, entry.kind)?.get(entry.name)
    }

    pub(super) fn address_of(&self, browser: Browser<'_>) -> Ipv4Addr {
        let (_, address, _) = self.world.net.interface(browser.status.interface);
        address
    }

    /// Returns the settings with which a host's browser runs, or else those of the plan.
    pub(super) fn profile(&self, host: HostId) -> &'a BrowserProfile {
        let planned = || &self.plan.browser_of(host).expect("the host has a browser").config;
        &machine_of(host, self.world).map_or_else(planned, |machine| machine.config()).profile
    }

    /// Returns a suspect for a key of a host's `browser` table.
    pub(super) fn key(
        &self,
        host: HostId,
        key: &str,
        value: impl Display,
        remedy: impl Display,
    ) -> Suspect {
        let mut otherwise = Origin::Default;
        // nmbd does not read the registry.
        if let Some(stored) =
            BrowserProfile::REGISTRY_VALUES.iter().find(|stored| stored.key == key)
            && !self.profile(host).nmbd
            && let Some(system) = self.world.host(host).system()
            && system.registry().get(&known_key(stored.path), stored.name).is_some()
        {
            otherwise = Origin::Registry { value: format!("{}\\{}", stored.path, stored.name) };
        }
        let path = self.inquiry.key_of(host, &format!("browser.{key}"));
        Suspect { otherwise, ..Suspect::new(path, value, remedy) }
    }

    /// Returns a suspect for an interval that is too long.
    pub(super) fn interval(&self, host: HostId, key: &str, value: SimDuration) -> Suspect {
        self.key(host, key, value.to_exact_string(), "1min")
    }

    pub(super) fn maintain_server_list(&self, host: HostId, remedy: MaintainServerList) -> Suspect {
        let value = self.profile(host).maintain_server_list;
        self.key(host, BrowserProfile::MAINTAIN_SERVER_LIST, keyword_of(value), keyword_of(remedy))
    }

    /// Reports that a host takes no part in browsing now, if that is so.
    pub(super) fn absent(&mut self, host: HostId) -> Option<Reported> {
        let name = self.inquiry.name(host);
        let reason = netbios_unavailable(host, self.world);
        if reason.is_none() && browser_statuses(host, self.world).next().is_some() {
            return self.self_assigned(host);
        }
        if self.inquiry.ask(&HostUnavailable(host)).is_some() {
            return Some(Reported);
        }
        match reason {
            Some(is) => {
                let summary = format!("{name} {is}, so it takes no part in browsing.");
                self.report(host, CauseKind::Event, "browser.host-absent", summary, [])
            }
            None => {
                let delay = self.profile(host).start_delay;
                let summary =
                    format!("The browser on {name} has not started: `start_delay` is {delay}.");
                let suspect =
                    self.key(host, BrowserProfile::START_DELAY, delay.to_exact_string(), "0s");
                self.report(host, CauseKind::Timer, "browser.not-started", summary, [suspect])
            }
        }
    }

    /// Reports why `host` has a self-assigned or foreign address, if that separates it from other
    /// browsers.
    pub(super) fn self_assigned(&mut self, host: HostId) -> Option<Reported> {
        let is_unrouted = |browser: Browser<'_>| browser.status.electorate.unrouted.is_some();
        let is_host_unrouted =
            self.browsers().any(|browser| browser.host == host && is_unrouted(browser));
        if !is_host_unrouted || self.browsers().all(is_unrouted) {
            return None;
        }

        let cause = self.inquiry.ask(&MissingAddress(host))?;
        let name = self.plan.name_of(host);
        if self.world.host(host).address().is_link_local() {
            cause.summary = format!("{name} has only a self-assigned address. {}", cause.summary);
        }
        Some(Reported)
    }

    /// Reports that a fault has crashed the browser service of `host`, if that is so.
    pub(super) fn crashed(&mut self, host: HostId, context: &str) -> Option<Reported> {
        let cause = self.inquiry.ask(&CrashedService::new(host, SERVICE, (self.now, self.now)))?;
        cause.summary.insert_str(0, context);
        Some(Reported)
    }

    /// Asks why packets from `from` did not reach the browser `to` in a period. `context` is a
    /// sentence that is put before the answer.
    pub(super) fn unreachable(
        &mut self,
        from: HostId,
        to: Browser<'_>,
        port: Port,
        (since, until): (SimTime, SimTime),
        context: &str,
    ) -> Option<Reported> {
        let to = self.address_of(to);
        let cause =
            self.inquiry.ask(&Unreachable { from, to, port, since, until: until.min(self.now) })?;
        cause.summary = format!("{context} {}", cause.summary);
        Some(Reported)
    }
}

/// Returns the period of the given length that ends at `until`.
pub(super) fn before(until: SimTime, length: SimDuration) -> (SimTime, SimTime) {
    (until.saturating_sub(length), until)
}
