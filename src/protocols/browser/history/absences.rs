//! The periods in which running servers were missing from a browse list, and the recovery of the lists from
//! a fault.

use super::catalogue::LIST_RECOVERY_TIME;
use super::census::BrowserCensus;
use super::propagation::IndexSet;
use std::ops::Range;
use winstorm_base::{SimDuration, SimTime, SortedSet};
use winstorm_scenario::View;
use winstorm_scenario::metrics::distribution::WaitEnd;
use winstorm_scenario::metrics::{Disturbance, Recovery};
use winstorm_sim::HostId;

/// The time that a host needs after its boot to announce itself, or to offer an empty list as a browser.
const START_DELAY_MAX: SimDuration = SimDuration::from_mins(1);

/// A period in which some list lacked `server`. One that is still open ends at [`SimTime::MAX`].
#[derive(Clone, Debug)]
pub(crate) struct Absence {
    pub server: usize,
    pub period: Range<SimTime>,
    /// The absence is cut short if it is open, or if the server or the last list that lacked it went down.
    end: WaitEnd,
    /// The time since which the server had been announcing itself.
    started: SimTime,
}

impl Absence {
    fn is_fulfilled(&self) -> bool {
        self.end == WaitEnd::Fulfilled
    }
}

/// The absences of all servers. Servers and electorates are indices into the census.
#[derive(Clone, Debug, Default)]
pub(super) struct Absences {
    all: Vec<Absence>,
    /// The electorates whose lists lack each server, and the index in `all` of its latest absence.
    lacking: Vec<(IndexSet, usize)>,
}

impl Absences {
    /// Records that the lists of `electorate` lack `server`, which has run since `started`.
    pub(super) fn begin(
        &mut self,
        (electorate, server): (usize, usize),
        started: SimTime,
        now: SimTime,
    ) {
        if self.lacking.len() <= server {
            self.lacking.resize(server + 1, Default::default());
        }
        let (electorates, latest) = &mut self.lacking[server];
        if electorates.set(electorate, true) && electorates.len() == 1 {
            *latest = self.all.len();
            let period = now..SimTime::MAX;
            self.all.push(Absence { server, period, end: WaitEnd::CutShort, started });
        }
    }

    /// Records that the lists of `electorate` do not lack `server`. `how` says why, in case they did.
    pub(super) fn end(&mut self, (electorate, server): (usize, usize), how: WaitEnd, now: SimTime) {
        let Some((electorates, latest)) = self.lacking.get_mut(server) else { return };
        if electorates.set(electorate, false) && electorates.len() == 0 {
            self.all[*latest].period.end = now;
            self.all[*latest].end = how;
        }
    }

    /// Returns the recovery of the lists from `fault` in a run that ended at `end`, and the absence that
    /// ended last. Returns `None` unless the fault stops a server or acts on the network. A fault that
    /// outlasts the run must be permanent, and must have taken a server from a list.
    pub(super) fn after(
        &self,
        fault: &Disturbance<'_>,
        census: &BrowserCensus,
        (end, draws_charts): (SimTime, bool),
        view: &View<'_>,
    ) -> Option<(Recovery, Option<Absence>)> {
        let last = fault.occurrences.last();
        let has_part = |&host: &HostId| {
            census.server_of(host).is_some() || view.plan.hosts[host.index()].has_server
        };
        let stopped = last.filter(|last| last.stops_hosts).map_or(&[][..], |last| &last.hosts);
        let acts_on_network = last.is_some_and(|last| last.acts_on_network());
        if !(fault.is_imposed || acts_on_network || stopped.iter().any(has_part)) {
            return None;
        }
        let last_end = fault.end.unwrap_or(end);
        let last_start = last.map_or(last_end, |last| last.from);
        // The return of a host belongs to the fault, and so do the gaps in the list that it then offers.
        let mut returning = SortedSet::new();
        let (mut all_up, mut booted) = (last_end, last_end);
        for &host in stopped {
            let outage = view.hosts.outage_within(host, (last_start, last_end));
            if let Some((server, up)) = census.server_of(host).zip(outage.and_then(|own| own.until))
            {
                returning.insert(server);
                all_up = all_up.max(up);
                // Another fault may have kept the host off for longer.
                booted = booted.max(up.min(last_end + view.plan.group_of(host).boot_takes.high));
            }
        }
        let latest = if returning.is_empty() { last_end } else { all_up + START_DELAY_MAX };
        let known_since = if fault.end.is_some() { last_end } else { last_start };
        let counted = self.all.iter().filter(|absence| {
            absence.period.start <= latest
                && (absence.started <= known_since || returning.contains(&absence.server))
        });

        let since_start = counted.clone().filter(|absence| absence.period.end > last_start);
        let (slowest, period) = if fault.end.is_some() {
            let latest =
                since_start.max_by_key(|absence| (absence.period.end, absence.is_fulfilled()));
            // Lists that were switched off during the fault have not been seen to recover.
            let slowest =
                latest.filter(|absence| absence.period.end > last_end || !absence.is_fulfilled());
            (
                slowest,
                last_end..slowest.map_or(last_end, |absence| absence.period.end.max(last_end)),
            )
        } else if last.is_some_and(|last| last.until.is_none()) {
            let part = |absence: &Absence| {
                absence.period.start.max(last_start)..absence.period.end.min(end)
            };
            let length = |absence: &&Absence| part(absence).end.since(part(absence).start);
            // An absence that has ended well was not held up by this fault, however long it lasted.
            let slowest =
                since_start.filter(|absence| !absence.is_fulfilled()).max_by_key(length)?;
            (Some(slowest), part(slowest))
        } else {
            // The recovery has not begun, and may take less time than the fault has lasted.
            return None;
        };

        let late = counted.clone().filter(|absence| absence.period.end > last_end);
        let missing_since = late.map(|absence| absence.period.start).min().unwrap_or(period.start);
        let how = slowest.map_or(WaitEnd::Fulfilled, |absence| absence.end);
        let mut recovery = Recovery::new(&LIST_RECOVERY_TIME, fault, period, how, booted, end);
        recovery.missing_since = missing_since.max(fault.start());
        recovery.backlog_title = match fault.end {
            Some(_) => "Running servers that a browse list lacks",
            None => "Servers from before the fault that a browse list lacks",
        };
        if draws_charts {
            recovery.add_backlog("", counted.map(|absence| absence.period.clone()), fault, end);
        }
        Some((recovery, slowest.cloned()))
    }
}
