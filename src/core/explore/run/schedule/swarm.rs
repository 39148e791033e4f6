//! Applies a swarm to a run: which faults the seed enables, whether each stays within the budgets,
//! and how that affects the verdicts.

use super::PlannedOccurrence;
use winstorm_base::{RngFactory, SimTime, SortedSet};
use winstorm_scenario::metrics::{
    ExpectationKind, ExpectationResult, Metric, SwarmResult, Verdict, faults,
};
use winstorm_scenario::{FaultBudget, Occurrence, Plan};
use winstorm_sim::HostId;

/// Applies the scenario's swarm settings to the fault occurrences in `all`.
///
/// Removes occurrences whose family this seed does not enable, and occurrences that would begin at
/// or after `heal_at`. The remaining occurrences are shortened so that they end by `heal_at`.
/// Manual faults are left unchanged.
pub(crate) fn thin_out(all: &mut Vec<PlannedOccurrence>, plan: &Plan, streams: &RngFactory) {
    let Some(swarm) = &plan.swarm else { return };
    let on = swarm.families_of(streams);
    all.retain_mut(|occurrence| {
        let fault = &plan.faults[occurrence.fault.index()];
        if fault.is_manual() {
            return true;
        }
        if occurrence.until.is_some() || !fault.what.is_instantaneous {
            occurrence.until = Some(occurrence.until.unwrap_or(SimTime::MAX).min(swarm.heal_at));
        }
        occurrence.from < swarm.heal_at && fault.is_enabled_by(&on)
    });
}

/// Enforces a swarm's fault budgets, which limit the number and duration of faults.
///
/// Each fault is checked just before it begins, because targets such as `owner-of GROUP` are not
/// known earlier.
#[derive(Clone, Default)]
pub(crate) struct Budgets {
    /// The fault families that this seed enables.
    families: Vec<String>,
    active: Vec<ActiveFault>,
    withheld: u64,
    /// The time at which a budget was first exceeded, and that budget's description.
    first_exceeded: Option<(SimTime, String)>,
}

/// A fault occurrence that has begun.
#[derive(Clone)]
struct ActiveFault {
    /// The start of the occurrence, or of the earlier outage of the same hosts that it extends.
    since: SimTime,
    until: SimTime,
    hosts: Vec<HostId>,
}

impl Budgets {
    pub(crate) fn new(plan: &Plan, streams: &RngFactory) -> Budgets {
        let families = plan.swarm.iter().flat_map(|swarm| swarm.families_of(streams));
        Budgets { families: families.map(String::from).collect(), ..Budgets::default() }
    }

    /// Returns `true` if the fault budgets allow the fault occurrence `next` to begin. Otherwise,
    /// ends `next` immediately and records in it why it was not allowed.
    pub(crate) fn admits(
        &mut self,
        next: &mut Occurrence,
        plan: &Plan,
        victims: Vec<HostId>,
    ) -> bool {
        let Some(swarm) = plan.swarm.as_ref().filter(|swarm| !swarm.budgets.is_empty()) else {
            return true;
        };
        if plan.faults[next.fault.index()].is_manual() {
            return true;
        }

        let until = next.until.unwrap_or(next.from);
        let shares_host =
            |fault: &ActiveFault| fault.hosts.iter().any(|host| victims.contains(host));
        let prolonged =
            self.active.iter().filter(|fault| fault.until >= next.from && shares_host(fault));
        let since = prolonged.map(|fault| fault.since).min().unwrap_or(next.from);
        self.active.retain(|fault| fault.until > next.from);

        let is_exceeded = |budget: &&FaultBudget| {
            let count = match &budget.hosts {
                None => self.active.len() + 1,
                Some(hosts) if victims.iter().all(|victim| !hosts.contains(victim)) => {
                    return false;
                }
                Some(hosts) => {
                    let all = self.active.iter().flat_map(|fault| &fault.hosts).chain(&victims);
                    all.filter(|hit| hosts.contains(hit)).collect::<SortedSet<_>>().len()
                }
            };
            budget.at_once.is_some_and(|most| count as u64 > most)
                || budget.lasts.is_some_and(|most| until.since(since) > most)
        };
        match swarm.budgets.iter().find(is_exceeded) {
            Some(_) if swarm.withholds => {
                self.withheld += 1;
                next.hosts = victims;
                next.until = Some(next.from);
                next.no_effect_reason = Some("skipped to stay within the fault budget");
                return false;
            }
            Some(budget) => {
                _ = self.first_exceeded.get_or_insert((next.from, budget.description.clone()))
            }
            None => {}
        }
        self.active.push(ActiveFault { since, until, hosts: victims });
        true
    }

    /// Returns metrics about the faults that a swarm scenario injected. The metrics count the
    /// faults in each family, and show whether the fault budgets withheld any faults or were
    /// exceeded.
    pub(crate) fn metrics(&self, plan: &Plan, occurrences: &[Occurrence]) -> Vec<Metric> {
        let Some(swarm) = &plan.swarm else { return Vec::new() };
        let mut metrics = Vec::new();
        for family in &swarm.families {
            let count = occurrences
                .iter()
                .filter(|occurrence| occurrence.took_effect())
                .map(|occurrence| &plan.faults[occurrence.fault.index()])
                .filter(|fault| fault.family.as_ref() == Some(&family.name))
                .count();
            metrics.push(faults::FAMILY.count(&[&family.name], count as f64));
        }
        if !swarm.budgets.is_empty() {
            metrics.push(if swarm.withholds {
                faults::WITHHELD.count(&[], self.withheld as f64)
            } else {
                faults::BEYOND.count(&[], f64::from(self.first_exceeded.is_some()))
            });
        }
        metrics
    }

    /// Changes each failure that occurred after a fault budget was exceeded to an inconclusive
    /// result.
    ///
    /// Failed invariants and failed `never` expectations remain failures. They express safety
    /// properties, which must hold even when the faults exceed the budget.
    pub(crate) fn excuse(&self, expectations: &mut [ExpectationResult]) {
        let Some((since, _)) = self.first_exceeded else { return };
        for result in expectations.iter_mut().filter(|result| result.kind != ExpectationKind::Never)
        {
            if result
                .violation
                .take_if(|violation| violation.invariant.is_none() && violation.at >= since)
                .is_some()
            {
                result.verdict = Verdict::Inconclusive;
                result.detail =
                    format!("the fault budget was exceeded at {since:#}; {}", result.detail);
            }
        }
    }

    pub(crate) fn result(&self, plan: &Plan) -> Option<SwarmResult> {
        let swarm = plan.swarm.as_ref()?;
        let names = swarm.families.iter().map(|family| family.name.clone());
        let (on, off) = names.partition(|name| self.families.contains(name));
        let beyond = self.first_exceeded.as_ref().map(|(at, budget)| format!("at {at} ({budget})"));
        Some(SwarmResult { on, off, withheld: self.withheld, beyond })
    }
}
