//! The invariants that apply to every run with browsers, and the oracle that checks them.

mod ageing;
mod elections;
mod master_name;
mod one_master;
mod violation;

pub(super) use one_master::SeveralMasters;
pub(super) use violation::NAMES;

use super::descriptions::{describe_browse_outcome, describe_role};
use super::events::{
    AdapterEvent, BrowseRequestEvent, BrowserId, EventKind, InvariantViolated, event_of,
};
use super::frames::SentFrames;
use super::service::browser_status;
use crate::ListKind;
use crate::model::plan::BrowserPlanExt;
use std::sync::Arc;
use violation::{Invariant, Violation};
use winstorm_base::{SimTime, SortedMap, sort_by_key};
use winstorm_scenario::metrics::ExpectationResult;
use winstorm_scenario::{Oracle, OracleSink, Plan};
use winstorm_sim::{HostEvent, HostEventKind, HostId, World};

pub(super) const TITLE: &str = "browser invariants hold";

pub(super) fn oracle(plan: &Arc<Plan>) -> Option<Box<dyn Oracle>> {
    plan.browsers().next()?;
    let (sent, plan) = (SentFrames::new(plan), plan.clone());
    Some(Box::new(BrowserOracle { plan, sent, ..BrowserOracle::default() }))
}

#[derive(Default)]
pub(super) struct BrowserOracle {
    pub sent: SentFrames,
    plan: Arc<Plan>,
    masters: one_master::RivalMasters,
    elections: elections::OpenElections,
    winners: master_name::PastWinners,
    ages: ageing::ListAges,
    /// Violations that have not been reported yet.
    found: Vec<Violation>,
    /// The first violation of each invariant that the scenario does not expect.
    broken: SortedMap<Invariant, ExpectationResult>,
}

impl Oracle for BrowserOracle {
    fn on_event(&mut self, host_event: &HostEvent<'_>, world: &World, out: &mut dyn OracleSink) {
        let &HostEvent { at, host, kind: what } = host_event;
        self.evaluate(at, world);
        if let Some(AdapterEvent(adapter, event)) = what.protocol_event() {
            self.on_browser_event(at, (host, *adapter), event, world);
        } else if let HostEventKind::Paused(true) = what {
            self.masters.paused(host);
            self.ages.forget(host);
        } else if let Some(BrowseRequestEvent::Finished(request, outcome)) = what.protocol_event() {
            let who = self.plan.name_of(host);
            out.request_completed(*request, &|| {
                Some(format!("{who} {}", describe_browse_outcome(outcome)))
            });
        }
        if !self.found.is_empty() {
            self.report_violations(out);
        }
    }

    fn end(
        &mut self,
        at: SimTime,
        world: &World,
        out: &mut dyn OracleSink,
    ) -> Vec<ExpectationResult> {
        self.evaluate(at, world);
        self.report_violations(out);
        std::mem::take(&mut self.broken).into_values().collect()
    }

    fn cause(&self, host_event: &HostEvent<'_>, host: &str) -> Option<String> {
        if let Some(BrowseRequestEvent::Finished(..)) = host_event.kind.protocol_event() {
            return Some(format!("{host} completes a browse request"));
        }
        match event_of(&host_event.kind)? {
            EventKind::Status(Some(status)) => Some(format!("{host} is {}", describe_role(status))),
            EventKind::Status(None) => Some(format!("{host} leaves the network")),
            EventKind::Listed(..) => Some(format!("the browse list of {host} changes")),
            _ => None,
        }
    }
}

impl BrowserOracle {
    fn on_browser_event(&mut self, at: SimTime, id: BrowserId, event: &EventKind, world: &World) {
        let (host, plan) = (HostId(id.0.0), &*self.plan);
        self.masters.on_browser_event(at, id, event, plan, world);
        match *event {
            EventKind::Sent(kind, _) => self.sent.add(host, kind, at),
            EventKind::Status(ref status) => {
                self.winners.on_status(at, id, status.as_ref());
                self.ages.forget(id.0);
            }
            EventKind::Contest(_, step) => {
                self.found.extend(self.winners.on_election_step(at, id, step, plan, world));
                if let Some(status) = browser_status(id, world) {
                    let electorate = &status.electorate;
                    self.found
                        .extend(self.elections.on_election_step(at, host, electorate, step, plan));
                }
            }
            EventKind::Announced(name, period) => self.ages.announced(at, id, name, period),
            EventKind::Listed(ListKind::Servers, ref changes) => {
                let gone = changes.iter().filter(|(_, is_new)| !is_new);
                self.found.extend(gone.filter_map(|it| self.ages.dropped(at, id, it.0, world)));
            }
            _ => {}
        }
    }

    /// Checks the invariants that can be violated by the passage of time alone.
    fn evaluate(&mut self, now: SimTime, world: &World) {
        self.masters.evaluate(now, &self.plan, &mut self.found);
        self.ages.evaluate(now, world, &mut self.found);
    }

    fn report_violations(&mut self, out: &mut dyn OracleSink) {
        sort_by_key(&mut self.found, |violation| violation.at);
        for Violation { rule, at, host, description, is_expected } in self.found.drain(..) {
            if !is_expected {
                let (name, title) = rule.name_and_title();
                let detail = format!("{} {description}", self.plan.name_of(host));
                let result = ExpectationResult::violated(title, name, at, detail);
                self.broken.entry(rule).or_insert(result);
            }
            out.emit(host, HostEventKind::from_protocol_event(&InvariantViolated));
            out.note(host, description);
        }
    }
}
