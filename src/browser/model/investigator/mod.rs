//! Explains why a browse list lacks or keeps an entry, and why a host has or lacks a role.
//!
//! An entry travels from its server's announcement to the master browser of the subnet, from there
//! through the domain master to the other masters, and on to their backups ([`lists`],
//! [`transfers`]) and [`clients`]. Each hop needs a browser in the right role ([`roles`]).

mod case;
mod clients;
mod lists;
mod roles;
mod transfers;

use super::history::BrowserHistory;
use super::metrics::{self, requests};
use super::plan::{BrowserPlanExt, ElectorateFilter};
use super::questions::BrowserCheck;
use super::service::browser_statuses;
use crate::{BrowserRole, ListKind};
use case::Case;
use std::any::Any;
use winstorm_scenario::metrics::definition::MetricDefinition;
use winstorm_scenario::{FailedMetric, HostTarget, Inquiry, MissingName, UnexpectedEvent, View};
use winstorm_sim::net::SubnetId;
use winstorm_wire::{NetbiosName, Suffix};

pub(super) fn answer(history: &BrowserHistory, question: &dyn Any, inquiry: &mut Inquiry<'_>) {
    let View { plan, world, .. } = inquiry.view;
    Case { plan, world, now: inquiry.at, history, inquiry }.answer(question);
}

impl Case<'_, '_> {
    fn answer(&mut self, question: &dyn Any) -> Option<()> {
        if let Some(check) = question.downcast_ref() {
            self.check(check)
        } else if let Some(&MissingName(name)) = question.downcast_ref() {
            let filter = ElectorateFilter {
                group: Some(name.with_suffix(Suffix::WORKSTATION)),
                subnet: None,
            };
            let mut browsers = self.browsers().filter(|it| filter.matches(&it.status.electorate));
            let is_vacant =
                name.suffix() == Suffix::LOCAL_MASTER && !browsers.any(|it| it.status.is_master());
            is_vacant.then(|| self.masters(filter, 1))?
        } else if let Some(UnexpectedEvent(_, hosts)) = question.downcast_ref() {
            let (fetches, now) = (&self.history.fetches, self.now);
            let mut just_finished = fetches.pairs().filter(|&(host, from)| {
                hosts.contains(&host)
                    && fetches.latest(host, from).is_some_and(|fetch| fetch.at == now)
            });
            just_finished.find_map(|(host, from)| self.failed_fetch(host, from))
        } else {
            let FailedMetric(name) = question.downcast_ref()?;
            self.inquiry.is_wanted.then(|| self.metric(name))?
        }
    }

    fn check(&mut self, check: &BrowserCheck) -> Option<()> {
        let is_wanted = self.inquiry.is_wanted;
        match check {
            BrowserCheck::Listed { entries, at, is_in } => {
                self.listed(entries, at.as_ref(), *is_in == is_wanted)
            }
            BrowserCheck::Browsed { hosts, shows, succeeds } => {
                hosts.iter().find_map(|&host| self.browsed(host, shows, *succeeds == is_wanted))
            }
            &BrowserCheck::Complete(filter) => is_wanted.then(|| self.incomplete(filter))?,
            &BrowserCheck::Masters(filter, count) => {
                self.masters(filter, if is_wanted { count } else { 1 })
            }
            BrowserCheck::Role(hosts, role) => hosts.iter().find_map(|&host| {
                let mut statuses = browser_statuses(host, self.world);
                let has =
                    statuses.any(|it| role.map_or(it.is_domain_master, |role| it.role == role));
                match (has, is_wanted) {
                    (false, true) => self.lacks_role(host, *role),
                    (true, false) if *role == Some(BrowserRole::Master) => self.is_master(host),
                    _ => None,
                }
            }),
        }
    }

    fn listed(
        &mut self,
        entries: &[(ListKind, NetbiosName)],
        at: Option<&HostTarget>,
        is_in: bool,
    ) -> Option<()> {
        let hosts = at.map(|at| at.resolve(&at.hosts, self.world));
        let is_selected = |host| hosts.as_ref().is_none_or(|hosts| hosts.contains(&host));
        let keepers = Vec::from_iter(
            self.browsers().filter(|it| it.status.keeps_list() && is_selected(it.host)),
        );
        if keepers.is_empty() && is_in {
            return match hosts.iter().flatten().next() {
                Some(&host) => self.lacks_role(host, Some(BrowserRole::Backup)),
                None => self.masters(ElectorateFilter::ALL, 1),
            };
        }
        let mut pairs =
            keepers.iter().flat_map(|&it| entries.iter().map(move |&entry| (it, entry)));
        let (browser, entry) =
            pairs.find(|&(it, entry)| self.entry(it, entry).is_some() != is_in)?;
        if is_in { self.missing(browser, entry) } else { self.stale(browser, entry) }
    }

    /// Explains the first gap in the lists of the selected electorates.
    fn incomplete(&mut self, filter: ElectorateFilter) -> Option<()> {
        let census = &self.history.census;
        let mut selected = census.electorates.iter().filter(|it| filter.matches(&it.electorate));
        let gap = selected.find_map(|it| {
            Some((it, it.lists.first_missing().filter(|_| it.mastership.members > 0)?))
        });
        match gap? {
            (it, (_, None)) => self.no_master(&it.electorate),
            (_, (server, Some(id))) => {
                let browser = self.browsers().find(|it| (it.host, it.adapter) == id)?;
                self.missing(browser, (ListKind::Servers, census.names[server]))
            }
        }
    }

    /// Explains a metric by the state at the end of the run, or by the latest failure.
    fn metric(&mut self, name: &str) -> Option<()> {
        let on = |metric: &MetricDefinition| {
            let subnet = *metric.parts(name)?.first()?;
            let index = self.plan.subnets.iter().position(|it| it.name == subnet)?;
            Some(ElectorateFilter { group: None, subnet: Some(SubnetId(index as _)) })
        };
        let all = |metric: &MetricDefinition| metric.parts(name).map(|_| ElectorateFilter::ALL);
        if let Some(filter) = all(&metrics::COMPLETENESS).or(on(&metrics::COMPLETENESS_ON)) {
            self.incomplete(filter)
        } else if let Some(filter) =
            all(&metrics::VACANT).or(all(&metrics::CONTESTED)).or(on(&metrics::VACANT_ON))
        {
            self.masters(filter, 1)
        } else if all(&metrics::STALE_TIME).or(all(&metrics::STALENESS)).is_some() {
            let gone = self
                .plan
                .browsers()
                .filter(|&host| browser_statuses(host, self.world).next().is_none());
            let gone =
                Vec::from_iter(gone.map(|host| (ListKind::Servers, self.plan.listed_as(host))));
            self.listed(&gone, None, false)
        } else if all(&metrics::FAILED_FETCHES).is_some() {
            let mut fetches = self.history.fetches.pairs();
            fetches.find_map(|(host, from)| self.failed_fetch(host, from))
        } else {
            all(&requests::SUCCESS)?;
            self.plan.browsers().find_map(|host| self.browsed(host, &[], true))
        }
    }
}
