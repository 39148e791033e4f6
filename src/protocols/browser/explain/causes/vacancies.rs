//! Explains the longest time for which a subnet had no master browser: the wait until some host called an
//! election, and that election.

use super::case::{ATTEMPT, Case, Reported};
use crate::history::describe::describe_electorate;
use crate::history::details::ElectionCall;
use crate::host::events::Electorate;
use crate::host::service::SERVICE;
use crate::keys::plan::ElectorateFilter;
use crate::machines::describe::describe_election_cause;
use crate::machines::io::ElectionCause;
use crate::machines::profile::BrowserProfile;
use std::ops::Range;
use winstorm_base::{SimTime, sort_by_key};
use winstorm_scenario::amounts::clock;
use winstorm_scenario::metrics::{CauseKind, CauseRole, CriticalPath, Wait};
use winstorm_scenario::{CrashedService, HostStopped, Suspect};
use winstorm_sim::{HostId, StopKind};

const ABSENT: &str = "browser.host-absent";

impl Case<'_, '_> {
    /// Explains the longest period in which a selected electorate had no master.
    pub(super) fn longest_vacancy(&mut self, filter: ElectorateFilter) -> Option<Reported> {
        let mut vacancies = Vec::new();
        for state in &self.history.census.electorates {
            if filter.matches(&state.electorate) {
                vacancies.extend(state.mastership.vacant.0.iter().map(|&period| (state, period)));
            }
        }
        let longest = vacancies
            .into_iter()
            .max_by_key(|&(_, (from, until))| until.unwrap_or(self.now).since(from));
        let (state, (from, until)) = longest?;
        let Some(until) = until else { return self.no_master(&state.electorate) };
        let mut terms = state.mastership.terms.iter();
        let former = terms.find(|(_, terms)| terms.0.iter().any(|&(_, end)| end == Some(from)));
        let former = former.map(|&(host, _)| host);

        let place = describe_electorate(self.plan, &state.electorate);
        let mut path =
            CriticalPath::new(format!("the time without a master browser of {place}"), false);
        let cut = self.inquiry.faults().rfind(|fault| {
            fault.from == from && former.is_some_and(|host| fault.cut_off.contains(&host))
        });
        // No election has made a difference to a vacancy that lasts exactly as long as a fault.
        if let Some(former) = former
            && cut.is_some_and(|fault| fault.until == Some(until))
        {
            self.inquiry.role = Some(CauseRole::Delay(until.since(from)));
            self.inquiry.cut_off(former, from, ABSENT, "No other host has taken its place.");
            let clause = format!("{} is cut off", self.inquiry.name(former));
            path.add_period(from..until, [self.inquiry.wait(from..until, ABSENT, clause, [])]);
            self.inquiry.set_critical_path(path);
            return Some(Reported);
        }

        let calls = self.calls_within(&state.electorate, from..until);
        let mut waits = Vec::new();
        match (calls.first(), former) {
            // The wait for an election without a winner has cost no time.
            (Some(&(_, call)), _) if call.at + ATTEMPT < until => {}
            (Some(&(host, call)), _) => {
                let code = if former.is_some() {
                    "browser.master-not-missed"
                } else {
                    "browser.election-pending"
                };
                let clause = format!(
                    "no host calls an election, until {} does because {}",
                    self.inquiry.name(host),
                    describe_election_cause(call.cause)
                );
                let timer = self.timer_of_call(host, call.cause);
                waits.extend(self.vacancy_wait(host, from..call.at, code, clause, timer));
            }
            (None, Some(former)) => {
                let clause = "no host calls an election".into();
                waits.extend(self.vacancy_wait(
                    former,
                    from..until,
                    "browser.master-not-missed",
                    clause,
                    None,
                ));
            }
            (None, None) => return None,
        }
        // Why earlier elections had no winner is not known.
        if let Some(&(host, call)) = calls.iter().find(|(_, call)| until <= call.at + ATTEMPT) {
            let clause = "the browsers hold an election, and its winner registers its names".into();
            waits.extend(self.vacancy_wait(
                host,
                call.at..until,
                "browser.election-pending",
                clause,
                None,
            ));
        }
        path.add_period(from..until, waits);
        self.inquiry.set_critical_path(path);

        if let Some(former) = former {
            self.inquiry.role = Some(CauseRole::Trigger);
            // A host that shuts down resigns first.
            let outage = self.inquiry.view.hosts.outages_of(former).find(|own| {
                own.from == from
                    || own.stop == Some(StopKind::ShutDown)
                        && (from..from + ATTEMPT).contains(&own.from)
            });
            match (outage, cut) {
                (Some(outage), _) => _ = self.inquiry.ask(&HostStopped(former, outage)),
                (None, Some(_)) => self.inquiry.cut_off(former, from, ABSENT, ""),
                (None, None) => {
                    _ = self.inquiry.ask(&CrashedService::new(former, SERVICE, (from, from)))
                }
            }
        }
        Some(Reported)
    }

    /// Returns the calls for an election in `electorate` during `period`, in order, each with its host.
    fn calls_within(
        &self,
        electorate: &Electorate,
        period: Range<SimTime>,
    ) -> Vec<(HostId, ElectionCall)> {
        let mut calls = Vec::new();
        for (&host, details) in &self.history.details {
            let is_there = self.plan.hosts[host.index()].address_on(electorate.subnet).is_some();
            for &call in &details.calls {
                if is_there && call.group == electorate.group && period.contains(&call.at) {
                    calls.push((host, call));
                }
            }
        }
        sort_by_key(&mut calls, |(_, call)| call.at);
        calls
    }

    /// Returns the timer that decides when `host` calls an election for `cause`, if one does.
    fn timer_of_call(&self, host: HostId, cause: ElectionCause) -> Option<Suspect> {
        let profile = self.profile(host);
        let (key, interval) = match cause {
            ElectionCause::FetchFailed => {
                (BrowserProfile::BACKUP_PERIODICITY, profile.backup_periodicity)
            }
            ElectionCause::NoMaster if profile.nmbd => {
                (BrowserProfile::MASTER_CHECK, profile.master_check)
            }
            _ => return None,
        };
        Some(self.interval(host, key, interval))
    }

    /// Reports a wait as a cause and returns it, unless `period` is empty.
    fn vacancy_wait(
        &mut self,
        host: HostId,
        period: Range<SimTime>,
        code: &'static str,
        clause: String,
        timer: Option<Suspect>,
    ) -> Option<Wait> {
        if period.is_empty() {
            return None;
        }
        let summary = format!("From {} to {}, {clause}.", clock(period.start), clock(period.end));
        self.inquiry.role = Some(CauseRole::Delay(period.end.since(period.start)));
        self.report(host, CauseKind::Timer, code, summary, timer.clone());
        Some(self.inquiry.wait(period, code, clause, timer))
    }
}
