//! The cost of each fault in a run, and the ranking of faults that summaries and charts share.
//!
//! Damage that several faults may have caused is charged to each of them, and marked as shared.

use super::attribution::is_idle;
pub use super::attribution::{Interruptions, charge_interruptions};
use super::definition::MetricDefinition;
pub use super::distribution::Period;
use super::fault_span::FaultSpan;
use super::faults::STALE_ANSWERS;
use super::result::RunResult;
use super::values::Metric;
use std::cmp::Reverse;
use winstorm_base::{SimDuration, SimTime, SortedMap};

/// The cost of a fault. Costs are compared by their fields, in order.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Default, Debug)]
pub struct FaultCost {
    harmed_lookups: u64,
    /// The total length of the [`Interruptions`], in nanoseconds.
    interrupted: u128,
    /// The number of stale answers, including those for hosts that were down.
    stale_answers: u64,
    /// The total length of the [`Recoveries`](super::Recovery).
    recovery: SimDuration,
}

impl RunResult {
    /// Returns the metrics of each fault in [`RunResult::faults`]. All occurrences of a fault have the
    /// same.
    pub fn fault_metrics(&self) -> Vec<Vec<&Metric>> {
        let mut by_label: SortedMap<&str, Vec<&Metric>> = SortedMap::new();
        for metric in &self.metrics {
            if let Some((label, _)) =
                metric.name.strip_prefix("fault.").and_then(|rest| rest.rsplit_once('.'))
            {
                by_label.entry(label).or_default().push(metric);
            }
        }
        let of = |fault: &FaultSpan| by_label.get(&*fault.slug()).cloned().unwrap_or_default();
        self.faults.iter().map(of).collect()
    }

    /// Returns the indexes in [`RunResult::faults`] of the occurrences of each fault, in order of the
    /// first.
    pub fn occurrences_by_fault(&self) -> Vec<Vec<usize>> {
        let mut by_name: SortedMap<&str, Vec<usize>> = SortedMap::new();
        for (index, fault) in self.faults.iter().enumerate() {
            by_name.entry(&fault.name).or_default().push(index);
        }
        winstorm_base::sorted_by_key(by_name.into_values(), |occurrences| occurrences[0])
    }

    /// Returns the length of `period`, counting an unfinished period up to the end of the run.
    pub fn length_of(&self, &(from, until): &Period) -> SimDuration {
        until.unwrap_or(SimTime::ZERO + self.sim_time).since(from)
    }

    /// Returns the index and cost of each fault, costliest first. Among faults of equal cost, those
    /// that affected more packets come first, and then the earlier ones.
    pub fn faults_by_cost(&self) -> Vec<(usize, FaultCost)> {
        winstorm_base::sorted_by_key(self.costs().into_iter().enumerate(), |&(index, cost)| {
            let fault = &self.faults[index];
            (Reverse(cost), is_idle(fault), Reverse(fault.packets.map(|hit| hit.count)))
        })
    }

    /// Returns the index of the fault that charts focus on, or 0 if there are no faults.
    ///
    /// This is the costliest fault, unless another fault that began during it accounts for most of
    /// its interruptions. A long, mild fault thus does not hide a short, severe one.
    pub fn main_fault(&self) -> usize {
        let ranking = self.faults_by_cost();
        let Some(&(first, most)) = ranking.first() else { return 0 };
        if most == FaultCost::default() {
            return self.faults.iter().position(|fault| !is_idle(fault)).unwrap_or(0);
        }
        let FaultSpan { from, until, .. } = self.faults[first];
        let explains = |(index, cost): &&(usize, FaultCost)| {
            let start = self.faults[*index].from;
            let is_shared = most.harmed_lookups == 0 && cost.interrupted > most.interrupted / 2;
            is_shared && from < start && start <= until
        };
        ranking.iter().find(explains).map_or(first, |&(index, _)| index)
    }

    /// Returns the cost of each fault in [`RunResult::faults`].
    fn costs(&self) -> Vec<FaultCost> {
        let mut costs = Vec::new();
        for (fault, metrics) in self.faults.iter().zip(self.fault_metrics()) {
            costs.push(FaultCost {
                harmed_lookups: fault.harmed_lookups,
                interrupted: 0,
                stale_answers: value_of(&STALE_ANSWERS, &metrics) as u64,
                recovery: SimDuration::ZERO,
            });
        }
        for recovery in &self.recoveries {
            costs[recovery.fault].recovery += self.length_of(&recovery.period);
        }
        for service in &self.interruptions {
            for (&fault, periods) in service.charges.iter() {
                for (_, period) in periods {
                    costs[fault].interrupted += u128::from(self.length_of(period).0);
                }
            }
        }
        costs
    }
}

/// Returns the value of `definition` among the metrics of one fault, or 0 if it is not among them.
fn value_of(definition: &MetricDefinition, metrics: &[&Metric]) -> f64 {
    let found = metrics.iter().find(|metric| definition.parts(&metric.name).is_some());
    found.map_or(0.0, |metric| metric.max)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns a run with the given faults and downtimes, each as (start, end) in seconds.
    fn run(faults: &[(f64, f64)], downtimes: &[(u64, u64)]) -> RunResult {
        let at = |secs| SimTime::ZERO + SimDuration::from_secs(secs);
        let period = |&(from, until): &_| ((at(from), Some(at(until))), Vec::new());
        let mut interruptions =
            vec![Interruptions::new(String::new(), downtimes.iter().map(period).collect())];
        let fault = |&(from, until): &_| FaultSpan { from, until, ..FaultSpan::default() };
        let mut faults = Vec::from_iter(faults.iter().map(fault));
        charge_interruptions(&mut interruptions, &mut faults, &[], at(1000), |_, _| true);
        RunResult { faults, interruptions, ..RunResult::default() }
    }

    #[test]
    fn a_harmful_fault_ranks_before_an_earlier_harmless_one() {
        let result = run(&[(10.0, 20.0), (30.0, 40.0), (50.0, 60.0)], &[(30, 33), (55, 90)]);
        assert_eq!(Vec::from_iter(result.faults_by_cost().iter().map(|entry| entry.0)), [2, 1, 0]);
        assert_eq!(result.main_fault(), 2);
    }

    #[test]
    fn a_long_fault_does_not_hide_the_short_fault_that_did_the_damage() {
        let faults = [(0.0, 900.0), (500.0, 510.0)];
        assert_eq!(run(&faults, &[(5, 6), (500, 560)]).main_fault(), 1);
        assert_eq!(run(&faults, &[(5, 65), (500, 501)]).main_fault(), 0);
    }
}
