//! Explains how long the start or the stop of a server took to reach every browse list.
//!
//! A delay that has ended is followed backward through the recorded [`ListChange`]s: from the last
//! list that changed to the list from which it was fetched, and so on. A wait that is longer than
//! its timer allows has another reason, such as a fault, and is left without one.

use super::case::{ATTEMPT, Case, Entry, Reported};
use super::lists::copy_lifetime;
use crate::history::details::{ListChange, Means};
use crate::history::propagation::ChangeKind;
use crate::keys::plan::BrowserPlanExt;
use crate::keys::plan::ElectorateFilter;
use crate::machines::io::ListKind;
use crate::machines::profile::{BrowserProfile, PERIODS_KEPT};
use std::ops::Range;
use winstorm_base::{SimDuration, SimTime};
use winstorm_scenario::HostStopped;
use winstorm_scenario::amounts::clock;
use winstorm_scenario::metrics::{CauseKind, CauseRole, CriticalPath, Wait};
use winstorm_sim::HostId;
use winstorm_wire::NetbiosName;

/// The shortest wait that is a cause. A shorter one is the time that packets take.
const CAUSE_MIN: SimDuration = SimDuration::from_secs(1);

/// The start or the stop of a server.
#[derive(Copy, Clone)]
struct ServerChange {
    name: NetbiosName,
    kind: ChangeKind,
    at: SimTime,
}

/// The timer for which a list waits.
struct Timer {
    code: &'static str,
    /// A clause that says what the browser waits for.
    description: String,
    /// The host that has the setting `key`.
    host: HostId,
    key: &'static str,
    interval: SimDuration,
    /// The number of intervals that the wait lasts at most.
    intervals_max: u64,
}

impl<'i> Case<'_, 'i> {
    /// Explains the slowest start or stop of a server.
    pub(super) fn longest_delay(&mut self, kind: ChangeKind) -> Option<Reported> {
        let census = &self.history.census;
        let delay = census.delays(self.now)[kind as usize].longest.take()?;
        let name = census.names[delay.server];
        self.inquiry.concerns_object(name.text());
        if let (at, Some(until)) = delay.period {
            return self.ended_delay(ServerChange { name, kind, at }, until);
        }

        let &(index, _) = delay.electorates.last()?;
        let state = &census.electorates[index];
        let Some(id) = state.lists.browser_where(delay.server, kind == ChangeKind::Stop) else {
            return self.no_master(&state.electorate);
        };
        let browser = self.browsers().find(|browser| (browser.host, browser.adapter) == id)?;
        let entry = Entry { kind: ListKind::Servers, name };
        match kind {
            ChangeKind::Start => self.missing(browser, entry),
            ChangeKind::Stop => self.stale(browser, entry),
        }
    }

    /// Explains the server that returned last to the lists after the fault with the metric label `label`.
    pub(super) fn slow_recovery(&mut self, label: &str) -> Option<Reported> {
        let census = &self.history.census;
        let fault = self.inquiry.fault_labeled(label)?;
        let (recovery, slowest) =
            census.recoveries(&[fault], self.now, false, &self.inquiry.view).pop()?;
        let name = census.names[slowest?.server];
        self.inquiry.concerns_object(name.text());
        match recovery.period {
            (at, Some(until)) => {
                self.ended_delay(ServerChange { name, kind: ChangeKind::Start, at }, until)
            }
            (_, None) => self.incomplete(ElectorateFilter::ALL),
        }
    }

    /// Reports the waits of `subject` up to `until` as the critical path, and a cause for each.
    fn ended_delay(&mut self, subject: ServerChange, until: SimTime) -> Option<Reported> {
        let arrivals = self.plan.browsers().filter_map(|host| self.arrival(subject, host, until));
        let mut arrival = arrivals.max_by_key(|(_, change)| change.at);
        let mut waits = Vec::new();
        while let Some((host, change)) = arrival {
            let mut since = subject.at;
            arrival = None;
            if let Means::Fetch(source) = change.means
                && let Some(source) = self.plan.host_listed_as(source)
            {
                // A source that has never had a dead server's entry could not be asked before it took office.
                let mut changes = self.details(source).list_changes.iter();
                let latest = changes.rfind(|earlier| earlier.at < change.at);
                since = since.max(latest.map_or(since, |latest| latest.role_since));
                arrival = latest.and_then(|latest| self.arrival(subject, source, latest.at));
            }
            since = since.max(arrival.map_or(since, |(_, earlier)| earlier.at));
            // A copy also ages while its browser has another role.
            if (change.means, subject.kind) != (Means::Own, ChangeKind::Stop) {
                since = since.max(change.role_since);
            }
            if let Some(timer) = self.timer_behind(subject, host, change) {
                waits.extend(self.report_wait(since..change.at, timer));
            }
        }
        let is_explained = !waits.is_empty();

        let name = subject.name.text();
        let title = match subject.kind {
            ChangeKind::Start => format!("the time until every browse list had {name}"),
            ChangeKind::Stop => format!("the time for which {name} stayed in a browse list"),
        };
        let mut path = CriticalPath::new(title, false);
        path.add_period(subject.at..until, waits.into_iter().rev());
        self.inquiry.set_critical_path(path);

        if is_explained
            && let Some(server) = self.plan.host_listed_as(subject.name)
            && let Some(outage) =
                self.inquiry.view.hosts.outages_of(server).find(|own| own.from == subject.at)
        {
            self.inquiry.role = Some(CauseRole::Trigger);
            self.inquiry.ask(&HostStopped(server, outage));
        }
        is_explained.then_some(Reported)
    }

    /// Reports that `timer` took `period`, and returns that wait. Returns `None` if the period is empty, or
    /// too long for the timer.
    fn report_wait(&mut self, period: Range<SimTime>, timer: Timer) -> Option<Wait> {
        let Timer { code, description, host, key, interval, intervals_max } = timer;
        let length = period.end.since(period.start);
        if length.is_zero() || length > interval * intervals_max + ATTEMPT {
            return None;
        }
        if length >= CAUSE_MIN {
            let [from, until] = [period.start, period.end].map(clock);
            let owner = self.inquiry.name(host);
            let summary =
                format!("From {from} to {until}, {description}: `{key}` of {owner} is {interval}.");
            let suspect = self.interval(host, key, interval);
            let cause = self.inquiry.conclude(host, CauseKind::Timer, code, summary, [suspect]);
            cause.role = Some(CauseRole::Delay(length));
        }
        Some(self.inquiry.wait(period, code, description, [self.interval(host, key, interval)]))
    }

    /// Returns `host` with the change since which its list has reflected `subject` at `until`, if it has.
    fn arrival(
        &self,
        subject: ServerChange,
        host: HostId,
        until: SimTime,
    ) -> Option<(HostId, &'i ListChange)> {
        let is_start = subject.kind == ChangeKind::Start;
        let mut arrival = None;
        for change in &self.history.details.get(&host)?.list_changes {
            if !(subject.at..=until).contains(&change.at) {
                continue;
            }
            // A change may be reported again, and a fetch of an outdated list may undo it.
            if change.names.contains(&(subject.name, is_start)) {
                arrival.get_or_insert((host, change));
            } else if change.names.contains(&(subject.name, !is_start)) {
                arrival = None;
            }
        }
        arrival
    }

    /// Returns the timer for which the list of `host` had to wait before `change`, if it is known.
    fn timer_behind(
        &self,
        subject: ServerChange,
        host: HostId,
        change: &ListChange,
    ) -> Option<Timer> {
        let browser = self.inquiry.name(host);
        let name = subject.name.text();
        Some(match (change.means, subject.kind) {
            (Means::Fetch(source), _) if !change.is_master => Timer {
                code: "browser.fetch-not-due",
                description: format!(
                    "the backup browser {browser} waits for its next fetch from {}",
                    self.inquiry.name(self.plan.host_listed_as(source)?)
                ),
                host,
                key: BrowserProfile::BACKUP_PERIODICITY,
                interval: self.profile(host).backup_periodicity,
                intervals_max: 1,
            },
            (Means::Fetch(source), _) => {
                let source = self.plan.host_listed_as(source)?;
                let other = self.inquiry.name(source);
                // The local master begins every exchange with the domain master.
                let local = if change.is_domain_master { source } else { host };
                Timer {
                    code: "browser.exchange-not-due",
                    description: format!(
                        "{browser} waits for its next exchange of lists with {other}"
                    ),
                    host: local,
                    key: BrowserProfile::MASTER_PERIODICITY,
                    interval: self.profile(local).master_periodicity,
                    intervals_max: 1,
                }
            }
            _ if self.profile(host).nmbd => return None,
            (Means::Own, ChangeKind::Start) => {
                let server = self.plan.host_listed_as(subject.name)?;
                Timer {
                    code: "browser.announcement-not-due",
                    description: format!("{browser} waits for an announcement of {name}"),
                    host: server,
                    key: BrowserProfile::ANNOUNCE,
                    interval: self.profile(server).announce,
                    intervals_max: 1,
                }
            }
            (Means::Own, ChangeKind::Stop) if change.heard.contains(&subject.name) => {
                let server = self.plan.host_listed_as(subject.name)?;
                Timer {
                    code: "browser.entry-not-expired",
                    description: format!(
                        "{browser} keeps {name} until it has missed three announcements"
                    ),
                    host: server,
                    key: BrowserProfile::ANNOUNCE,
                    interval: self.profile(server).announce,
                    intervals_max: PERIODS_KEPT,
                }
            }
            (Means::Own, ChangeKind::Stop) => {
                let (key, interval) = copy_lifetime(self.profile(host));
                Timer {
                    code: "browser.copy-not-expired",
                    description: format!(
                        "{browser} keeps its copy of {name}, which no fetch removes, for three periods"
                    ),
                    host,
                    key,
                    interval,
                    intervals_max: PERIODS_KEPT,
                }
            }
            _ => return None,
        })
    }
}
