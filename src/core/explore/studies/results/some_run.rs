//! The verdicts of the `reach` expectations that only some run of a sweep has to meet.

use super::sweep::Sweep;
use winstorm_base::SortedMap;
use winstorm_scenario::metrics::Verdict;

/// The result of an expectation with `in = "some-run"` under one combination of settings.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct SomeRunResult {
    /// The index of the combination.
    pub combination: usize,
    /// The index in [`Sweep::expectations`].
    pub expectation: usize,
    /// The number of runs that evaluated the expectation.
    pub runs: u64,
    /// The number of runs that reached the condition.
    pub reached: u64,
    /// The lowest seed that reached the condition.
    pub first_seed: Option<u64>,
    /// A pass if any run reached the condition. Otherwise a failure, unless runs are missing.
    pub verdict: Verdict,
}

impl Sweep {
    /// Returns the result of each expectation with `in = "some-run"`, for each combination that has
    /// runs.
    pub fn some_run_results(&self) -> Vec<SomeRunResult> {
        let is_whole =
            self.shard.is_none() && self.missing() == 0 && !self.ended_early && !self.panicked();
        let verdict = if is_whole { Verdict::Fail } else { Verdict::Inconclusive };
        let mut results = SortedMap::new();
        for row in &self.rows {
            for &id in &row.for_some_run {
                let result = results.entry((id, row.combination)).or_insert(SomeRunResult {
                    combination: row.combination as usize,
                    expectation: id as usize,
                    runs: 0,
                    reached: 0,
                    first_seed: None,
                    verdict,
                });
                result.runs += 1;
                if row.verdicts.contains(&(id, Verdict::Pass)) {
                    result.reached += 1;
                    result.first_seed = Some(result.first_seed.unwrap_or(u64::MAX).min(row.seed));
                    result.verdict = Verdict::Pass;
                }
            }
        }
        results.into_values().collect()
    }
}
