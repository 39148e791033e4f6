//! Groups the failures of a sweep. Runs that fail the same expectation for the same cause count as
//! one finding. If the cause is unknown, the code, roles and objects of the violations are compared.

use super::sweep::{INTERNAL_EXPECTATION, Sweep};
use serde::{Deserialize, Serialize};
use winstorm_base::{SortedMap, sort_by_key};
use winstorm_scenario::metrics::signature::signature_of_abort;

/// A failure in one run of a sweep.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct RowFailure {
    /// The index of the expectation or group of invariants, or `None` for a panic in winstorm.
    pub expectation: Option<u32>,
    /// The [title](winstorm_scenario::metrics::ExpectationResult::title) that the failure has in its
    /// run, or [`INTERNAL_EXPECTATION`] for a panic.
    pub name: String,
    /// The description of the failure.
    pub detail: String,
    /// The key that the failure shares with others of its kind: the signature of its cause, or else
    /// [that of its violation](winstorm_scenario::metrics::Violation::signature).
    pub signature: String,
    /// The summary of the cause, if it is known.
    pub cause: Option<String>,
}

impl RowFailure {
    /// Creates the failure of a run that panicked or stalled. Its message is all that is known.
    pub(crate) fn aborted(detail: String) -> RowFailure {
        let (name, signature) = (INTERNAL_EXPECTATION.into(), signature_of_abort(&detail));
        RowFailure { expectation: None, name, detail, signature, cause: None }
    }
}

/// A group of runs in a sweep that used the same combination of settings and failed in the same
/// way.
#[derive(Clone, PartialEq, Debug)]
pub struct FailureGroup {
    /// The index of the sweep's combination of settings that these runs used.
    pub combination: u32,
    /// The [name](RowFailure::name) of the failures.
    pub expectation: String,
    /// The [signature](RowFailure::signature) that the failures share.
    pub signature: String,
    /// The cause of the first occurrence, if it is known.
    pub cause: Option<String>,
    /// The full message of the first occurrence.
    pub detail: String,
    /// The number of runs that failed in this way.
    pub count: u64,
    /// The total number of runs of the combination.
    pub runs: u64,
    /// The seed of the first run that failed in this way.
    pub first_seed: u64,
}

impl FailureGroup {
    /// Returns the percentage of runs that failed in this way.
    pub fn share(&self) -> f64 {
        self.count as f64 * 100.0 / self.runs as f64
    }
}

impl Sweep {
    /// Returns the name of the expectation `id`, or [`INTERNAL_EXPECTATION`] for `None`.
    ///
    /// # Panics
    ///
    /// Panics if `id` is out of range.
    pub fn expectation_name(&self, id: Option<u32>) -> &str {
        id.map_or(INTERNAL_EXPECTATION, |id| self.expectations[id as usize].as_str())
    }

    /// Groups the failures by combination, name and signature. Within a combination, the
    /// most frequent group comes first.
    pub fn failure_groups(&self) -> Vec<FailureGroup> {
        let mut groups = Vec::new();
        for combination in 0..self.combinations.len() {
            let rows = self.rows_of(combination);
            let mut found = SortedMap::new();
            for row in rows {
                for RowFailure { expectation, name, detail, signature, cause } in &row.failures {
                    let key = (expectation, name, signature);
                    let group = found.entry(key).or_insert_with(|| FailureGroup {
                        combination: combination as u32,
                        expectation: name.clone(),
                        signature: signature.clone(),
                        cause: cause.clone(),
                        detail: detail.clone(),
                        count: 0,
                        runs: rows.len() as u64,
                        first_seed: row.seed,
                    });
                    group.count += 1;
                }
            }
            let first = groups.len();
            groups.extend(found.into_values());
            sort_by_key(&mut groups[first..], |group| std::cmp::Reverse(group.count));
        }
        groups
    }
}

#[cfg(test)]
mod tests {
    use super::super::sweep::FinishedRun;
    use super::super::sweep::tests::{empty, result};
    use super::*;
    use winstorm_scenario::metrics::Verdict;

    #[test]
    fn failures_are_grouped_whatever_their_messages() {
        let mut sweep = empty();
        for seed in 1..=10 {
            sweep.add(0, seed, result(seed, [3, 4, 9].contains(&seed), "x"));
        }
        sweep.add(1, 1, FinishedRun::Aborted("index 7 of 3".into()));
        sweep.finish();
        let groups = sweep.failure_groups();
        assert_eq!(groups.len(), 2, "{groups:?}");
        assert_eq!((groups[0].count, groups[0].runs, groups[0].first_seed), (3, 10, 3));
        assert_eq!(groups[0].share(), 30.0);
        assert_eq!(groups[1].signature, "index # of #");
        assert_eq!(groups[1].expectation, INTERNAL_EXPECTATION);
        assert!(sweep.panicked() && sweep.verdict() == Verdict::Fail);
    }
}
