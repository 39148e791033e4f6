//! Explains why a browse list lacks or keeps an entry, and why a host has or lacks a role.
//!
//! An entry travels from its server's announcement to the master browser of the subnet, from there
//! through the domain master to the other masters, and on to their backups ([`lists`],
//! [`transfers`]) and [`clients`]. Each hop needs a browser in the right role ([`roles`]).

mod case;
mod clients;
mod delays;
mod lists;
pub(crate) mod mailslots;
mod roles;
mod transfers;
mod vacancies;

use crate::history::catalogue;
use crate::history::metrics::requests;
use crate::history::propagation::ChangeKind;
use crate::history::questions::BrowserCheck;
use crate::history::recorder::BrowserHistory;
use crate::host::service::browser_statuses;
use crate::keys::plan::{BrowserPlanExt, ElectorateFilter};
use crate::machines::io::{BrowserRole, ListKind};
use case::{Case, Entry, Reported};
use std::any::Any;
use winstorm_scenario::metrics::definition::MetricDefinition;
use winstorm_scenario::{FailedMetric, HostTarget, Inquiry, MissingName, UnexpectedEvent, View};
use winstorm_sim::HostId;
use winstorm_sim::net::SubnetId;
use winstorm_wire::{NetbiosName, Suffix};

pub(crate) fn answer(question: &dyn Any, inquiry: &mut Inquiry<'_>) {
    let Some(history) = inquiry.view.history::<BrowserHistory>() else { return };
    let View { plan, world, .. } = inquiry.view;
    Case { plan, world, now: inquiry.at, history, inquiry }.answer(question);
}

impl Case<'_, '_> {
    fn answer(&mut self, question: &dyn Any) -> Option<Reported> {
        if let Some(check) = question.downcast_ref() {
            self.check(check)
        } else if let Some(&MissingName(name)) = question.downcast_ref() {
            self.missing_master_name(name)
        } else if let Some(UnexpectedEvent(_, hosts)) = question.downcast_ref() {
            self.fetch_just_failed(hosts)
        } else if let Some(FailedMetric(name)) = question.downcast_ref()
            && self.inquiry.is_wanted
        {
            self.metric(name)
        } else {
            None
        }
    }

    /// Explains why no host holds `name`, if it is the `<1D>` name of a domain without a master.
    fn missing_master_name(&mut self, name: NetbiosName) -> Option<Reported> {
        let filter =
            ElectorateFilter { group: Some(name.with_suffix(Suffix::WORKSTATION)), subnet: None };
        let mut members =
            self.browsers().filter(|browser| filter.matches(&browser.status.electorate));
        if name.suffix() != Suffix::LOCAL_MASTER || members.any(|member| member.status.is_master())
        {
            return None;
        }
        self.masters(filter, 1)
    }

    /// Explains a fetch by one of `hosts` that has failed at this very moment, if there is one.
    fn fetch_just_failed(&mut self, hosts: &[HostId]) -> Option<Reported> {
        let fetches = &self.history.fetches;
        for (host, from) in fetches.pairs() {
            if hosts.contains(&host)
                && fetches.latest(host, from).is_some_and(|fetch| fetch.at == self.now)
                && self.failed_fetch(host, from).is_some()
            {
                return Some(Reported);
            }
        }
        None
    }

    fn check(&mut self, check: &BrowserCheck) -> Option<Reported> {
        let is_wanted = self.inquiry.is_wanted;
        match check {
            BrowserCheck::Listed { entries, at, is_in } => {
                self.listed(entries, at.as_ref(), *is_in == is_wanted)
            }
            BrowserCheck::Browsed { hosts, shows, succeeds } => {
                hosts.iter().find_map(|&host| self.browsed(host, shows, *succeeds == is_wanted))
            }
            &BrowserCheck::Complete(filter) if is_wanted => self.incomplete(filter),
            BrowserCheck::Complete(_) => None,
            &BrowserCheck::Masters(filter, count) => {
                self.masters(filter, if is_wanted { count } else { 1 })
            }
            BrowserCheck::Role(hosts, role) => hosts.iter().find_map(|&host| {
                let mut statuses = browser_statuses(host, self.world);
                let has = statuses
                    .any(|status| role.map_or(status.is_domain_master, |role| status.role == role));
                match (has, is_wanted) {
                    (false, true) => self.lacks_role(host, *role),
                    (true, false) if *role == Some(BrowserRole::Master) => {
                        self.unwanted_master(host)
                    }
                    _ => None,
                }
            }),
        }
    }

    /// Explains the first of `entries` that a list lacks if `is_in`, or else still has.
    fn listed(
        &mut self,
        entries: &[(ListKind, NetbiosName)],
        at: Option<&HostTarget>,
        is_in: bool,
    ) -> Option<Reported> {
        let hosts = at.map(|at| at.resolve(&at.hosts, self.world));
        let is_selected = |host| hosts.as_ref().is_none_or(|hosts| hosts.contains(&host));
        let keepers = Vec::from_iter(
            self.browsers()
                .filter(|browser| browser.status.keeps_list() && is_selected(browser.host)),
        );
        if keepers.is_empty() && is_in {
            return match hosts.iter().flatten().next() {
                Some(&host) => self.lacks_role(host, Some(BrowserRole::Backup)),
                None => self.masters(ElectorateFilter::ALL, 1),
            };
        }

        for keeper in keepers {
            for &(kind, name) in entries {
                let entry = Entry { kind, name };
                match self.entry(keeper, entry) {
                    None if is_in => return self.missing(keeper, entry),
                    Some(_) if !is_in => return self.stale(keeper, entry),
                    _ => {}
                }
            }
        }
        None
    }

    /// Explains the first gap in the lists of the selected electorates.
    fn incomplete(&mut self, filter: ElectorateFilter) -> Option<Reported> {
        let census = &self.history.census;
        for state in &census.electorates {
            if !filter.matches(&state.electorate) || state.mastership.members == 0 {
                continue;
            }
            let Some((server, keeper)) = state.lists.first_missing() else { continue };
            let Some(id) = keeper else { return self.no_master(&state.electorate) };
            let browser = self.browsers().find(|browser| (browser.host, browser.adapter) == id)?;
            let entry = Entry { kind: ListKind::Servers, name: census.names[server] };
            return self.missing(browser, entry);
        }
        None
    }

    /// Explains a metric by the state at the end of the run, or by the latest failure.
    fn metric(&mut self, name: &str) -> Option<Reported> {
        // If `name` is an instance of `metric`, `on` and `all` return the electorates it covers.
        let on = |metric: &MetricDefinition| {
            let subnet = *metric.parts(name)?.first()?;
            let index = self.plan.subnets.iter().position(|planned| planned.name == subnet)?;
            Some(ElectorateFilter { group: None, subnet: Some(SubnetId(index as _)) })
        };
        let all = |metric: &MetricDefinition| metric.parts(name).map(|_| ElectorateFilter::ALL);

        if let Some(filter) = all(&catalogue::COMPLETENESS).or(on(&catalogue::COMPLETENESS_ON)) {
            self.incomplete(filter)
        } else if let Some(filter) = all(&catalogue::VACANT).or(on(&catalogue::VACANT_ON)) {
            self.longest_vacancy(filter)
        } else if let Some(filter) = all(&catalogue::CONTESTED) {
            self.masters(filter, 1)
        } else if all(&catalogue::LISTING_TIME).is_some() {
            self.longest_delay(ChangeKind::Start)
        } else if let Some(parts) = catalogue::LIST_RECOVERY_TIME.parts(name) {
            self.slow_recovery(parts[0])
        } else if all(&catalogue::STALE_TIME).is_some() {
            self.longest_delay(ChangeKind::Stop)
        } else if all(&catalogue::STALENESS).is_some() {
            let gone = self
                .plan
                .browsers()
                .filter(|&host| browser_statuses(host, self.world).next().is_none());
            let gone =
                Vec::from_iter(gone.map(|host| (ListKind::Servers, self.plan.listed_as(host))));
            self.listed(&gone, None, false).or_else(|| self.longest_delay(ChangeKind::Stop))
        } else if all(&catalogue::FAILED_FETCHES).is_some() {
            let mut fetches = self.history.fetches.pairs();
            fetches.find_map(|(host, from)| self.failed_fetch(host, from))
        } else {
            all(&requests::SUCCESS)?;
            self.plan.browsers().find_map(|host| self.browsed(host, &[], true))
        }
    }
}
