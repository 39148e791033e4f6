//! Finds the faults that an incident needed, by repeating its run without them.
//!
//! This is the only place that charges a fault with harm. A fault is *needed* if the harm
//! [falls](winstorm_scenario::metrics::Amount::falls_to) without it, on the same seed. If none is, each of
//! several faults may suffice, and the smallest sets whose removal does that are charged. A fault that
//! repeats is left out as a whole.

use super::runner::{TrialError, TrialRunner, runs_within};
use crate::run::snapshots::Snapshots;
use crate::run::{InternalOptions, RunOptions};
use std::sync::Arc;
use winstorm_base::{SimTime, SortedMap};
use winstorm_scenario::metrics::account::Incident;
use winstorm_scenario::metrics::{Account, Blame, Relief, RunResult};
use winstorm_scenario::{EntryRef, FaultRef, Plan};

/// The number of simulation events that the reruns of one run may have together, which takes about two
/// seconds.
const EVENTS_MAX: u64 = 5_000_000;
/// The number of reruns of one run. A rerun has a cost even if it has few events.
const RERUNS_MAX: usize = 64;
/// The number of faults up to which every set is tried.
const EXHAUSTIVE_FAULTS_MAX: usize = 4;

/// Works out the blame for the incidents of `result`, a run of `plan`, and decides its account anew.
///
/// An incident stays without blame if its reruns would take long. So do all of an impact analysis. The
/// reruns resume from `snapshots` where they can.
///
/// # Errors
///
/// Fails under the same conditions as [`TrialRunner::run`]. `result` is then unchanged.
pub fn assign_blame(
    plan: &Arc<Plan>,
    result: &mut RunResult,
    runner: &TrialRunner<'_>,
    snapshots: Option<&Snapshots>,
) -> Result<(), TrialError> {
    if result.impact.is_none() && !result.faults.is_empty() {
        let mut reruns = Reruns::new(plan, result, runner, snapshots);
        result.account = Account::of(result, |incident| reruns.blame(incident))?;
    }
    Ok(())
}

/// The runs of one seed without some of its entries.
pub(super) struct Reruns<'a> {
    plan: &'a Arc<Plan>,
    result: &'a RunResult,
    runner: &'a TrialRunner<'a>,
    snapshots: Option<&'a Snapshots>,
    /// The faults that have occurred, each with its first start, in that order.
    faults: Vec<(EntryRef, SimTime)>,
    /// The reruns so far, by the entries that they lack.
    done: SortedMap<Vec<EntryRef>, RunResult>,
    /// The number of reruns that may be made in all.
    budget: usize,
}

impl<'a> Reruns<'a> {
    pub(super) fn new(
        plan: &'a Arc<Plan>,
        result: &'a RunResult,
        runner: &'a TrialRunner<'a>,
        snapshots: Option<&'a Snapshots>,
    ) -> Reruns<'a> {
        let labels = plan.faults.iter().map(|fault| &fault.label);
        let by_label = SortedMap::from_iter(labels.zip((0..).map(FaultRef).map(EntryRef::Fault)));
        let firsts = result.occurrences_by_fault().into_iter().map(|own| &result.faults[own[0]]);
        let faults = firsts.map(|first| (by_label[&&first.name], first.from)).collect();
        let budget = runs_within(EVENTS_MAX, plan, result).min(RERUNS_MAX);
        Reruns { plan, result, runner, snapshots, faults, done: SortedMap::new(), budget }
    }

    /// Raises the budget, so that the blame among up to four faults is worked out however large the run is.
    pub(super) fn thorough(self) -> Reruns<'a> {
        Reruns { budget: self.budget.max((1 << EXHAUSTIVE_FAULTS_MAX) - 1), ..self }
    }

    /// Returns the faults that had begun at `time`.
    pub(super) fn begun_by(&self, time: SimTime) -> Vec<EntryRef> {
        let count = self.faults.partition_point(|&(_, start)| start <= time);
        // More could not be tried anyway.
        self.faults[..count.min(RERUNS_MAX + 1)].iter().map(|&(fault, _)| fault).collect()
    }

    /// Returns the blame for `incident`, or `None` if the budget does not suffice to find it.
    pub(super) fn blame(&mut self, incident: &Incident) -> Result<Option<Blame>, TrialError> {
        let mut suspects = self.begun_by(incident.horizon());
        let mut blame = Blame::default();
        let singles = subsets(&suspects, 1);
        if !self.run_without(&singles)? {
            return Ok(None);
        }
        suspects.retain(|&fault| {
            let rerun = &self.done[&vec![fault]];
            // A failure that goes without the fault was not helped by it.
            let is_helpful = self.result.is_better_than(rerun, incident)
                && incident
                    .expectation
                    .is_none_or(|index| !self.result.is_failure_gone(index, rerun));
            blame.helpful.extend(is_helpful.then(|| self.plan.label_of(fault).to_string()));
            !is_helpful
        });

        // Whether the harm falls without all faults tells whether a long search is worthwhile.
        let all = [suspects.clone()];
        for size in 1..=suspects.len() {
            if size == 2 && !self.run_without(&all)? {
                return Ok(None);
            }
            let may_stop = size > 1 && self.reliefs(incident, &all).is_empty();
            if may_stop && suspects.len() > EXHAUSTIVE_FAULTS_MAX {
                break;
            }
            let sets = subsets(&suspects, size);
            if !self.run_without(&sets)? {
                return Ok(may_stop.then_some(blame));
            }
            blame.needed = self.reliefs(incident, &sets);
            if !blame.needed.is_empty() {
                break;
            }
        }
        Ok(Some(blame))
    }

    /// Returns for each of `entries` the outcome without it, if the harm of `incident` falls. These reruns do
    /// not count against the budget.
    pub(super) fn relief_without_each(
        &mut self,
        entries: &[EntryRef],
        incident: &Incident,
    ) -> Result<Vec<Option<Relief>>, TrialError> {
        let singles = subsets(entries, 1);
        self.budget += singles.len();
        assert!(self.run_without(&singles)?, "the budget has been raised");
        Ok(singles.iter().map(|set| self.relief(incident, set)).collect())
    }

    /// Returns those of `sets` without which the harm of `incident` falls. Their reruns must have been made.
    fn reliefs(&self, incident: &Incident, sets: &[Vec<EntryRef>]) -> Vec<Relief> {
        sets.iter().filter_map(|set| self.relief(incident, set)).collect()
    }

    fn relief(&self, incident: &Incident, set: &Vec<EntryRef>) -> Option<Relief> {
        let rerun = &self.done[set];
        let rest = self.result.relief_in(rerun, incident)?;
        let without = set.iter().map(|&entry| self.plan.label_of(entry).into()).collect();
        let violation = incident.expectation.and_then(|own| self.result.violation_in(own, rerun));
        Some(Relief { without, rest, still_fails: violation.is_some() })
    }

    /// Makes the reruns without each of `sets`. Makes none and returns `false` if they exceed the budget.
    fn run_without(&mut self, sets: &[Vec<EntryRef>]) -> Result<bool, TrialError> {
        let missing = Vec::from_iter(sets.iter().filter(|set| !self.done.contains_key(*set)));
        if missing.is_empty() || self.done.len() + missing.len() > self.budget {
            return Ok(missing.is_empty());
        }
        let Reruns { plan, result, runner, snapshots, .. } = *self;
        let ends = result
            .measured
            .recoveries
            .iter()
            .filter_map(|own| Some((own.fault.clone(), own.fault_end?)));
        let imposed_ends = winstorm_base::unique_in_order(ends);
        let reruns = runner.map(&missing, |&without| {
            let internal = InternalOptions {
                imposed_ends: imposed_ends.clone(),
                ..InternalOptions::default()
            };
            let options = RunOptions {
                seed: Some(result.seed),
                until: Some(result.end()),
                without: without.clone(),
                resumes_from: snapshots,
                internal,
                ..RunOptions::default()
            };
            runner.run(&result.scenario, plan, options)
        })?;
        self.done.extend(missing.into_iter().cloned().zip(reruns));
        Ok(true)
    }
}

/// Returns the subsets of `entries` that have `size` members, or else more than can be tried.
fn subsets(entries: &[EntryRef], size: usize) -> Vec<Vec<EntryRef>> {
    let Some(smaller) = size.checked_sub(1) else { return vec![Vec::new()] };
    let mut all = Vec::new();
    for (index, &last) in entries.iter().enumerate() {
        for mut set in subsets(&entries[..index], smaller) {
            set.push(last);
            all.push(set);
        }
        if all.len() > RERUNS_MAX {
            break;
        }
    }
    all
}
