//! Judges new results against a baseline. A verdict here is about the change and not the run, so a
//! failure that the base has too is a pass.

use super::intervals::Bounds;
use super::metrics::ComparedMetric;
use super::threshold::{Exceedance, Threshold};
use std::cmp::Reverse;
use winstorm_base::figures::{grouped, number, pluralize};
use winstorm_explore::studies::results::survival::{SurvivalTable, TableChanges};
use winstorm_explore::studies::results::sweep::{Row as Run, Sweep};
use winstorm_scenario::metrics::Verdict;

/// An expectation whose verdict has changed under one setting, or that still fails.
pub struct ChangedExpectation {
    /// The verdict on the change.
    pub verdict: Verdict,
    /// A clause that names the expectation and counts its failures.
    pub statement: String,
    /// The seed of the worst run that has become worse, if any has.
    pub regressed_seed: Option<u64>,
}

/// Compares the runs `base` and `new` of one setting. Both are rows of `sweep`, sorted by seed.
pub fn changed_expectations(sweep: &Sweep, base: &[Run], new: &[Run]) -> Vec<ChangedExpectation> {
    let mut changed = Vec::new();
    for expectation in (0..sweep.expectations.len() as u32).map(Some).chain([None]) {
        let runs = JudgedRuns { expectation, base, new };
        let regression = runs.worst_regression();
        if let Some(change) = runs.change(regression) {
            changed.push(ChangedExpectation {
                verdict: change.verdict(),
                statement: runs.describe(&change, sweep),
                regressed_seed: regression.map(|run| run.seed),
            });
        }
    }
    changed
}

/// Judges the `changes` from the survival table `base` to `new`.
///
/// The verdict is a failure if some case is worse, or more is out without a failure. It is inconclusive
/// if a case may be worse, or if the newer table has fewer figures or more warnings.
pub fn judge_tables(base: &SurvivalTable, new: &SurvivalTable, changes: &TableChanges) -> Verdict {
    let has_worse_case = changes.effects.iter().any(|effect| effect.change.is_harm());
    if has_worse_case || !changes.newly_out.is_empty() {
        return Verdict::Fail;
    }
    let is_incomplete = changes.compared == 0 || !changes.missing_figures.is_empty();
    let has_new_doubts =
        new.warnings.len() > base.warnings.len() || !changes.doubtful_cases.is_empty();
    if is_incomplete || has_new_doubts { Verdict::Inconclusive } else { Verdict::Pass }
}

/// Looks for harm that has become more frequent, which the medians need not show. Returns a verdict
/// and the text that follows the metric's name. `sides` are the settings of the base and of the new side,
/// and both must have values of `metric`.
pub fn judge_frequency(
    sweep: &Sweep,
    sides: [usize; 2],
    threshold: &Threshold,
    metric: &ComparedMetric,
) -> Option<(Verdict, String)> {
    let values = sides.map(|side| metric.values(side));
    let [base_runs, new_runs] = sides.map(|side| sweep.rows_of(side).len());
    let in_runs = |[before, after]: [usize; 2]| {
        format!("in {}; before, in {}", of_runs(after, new_runs), of_runs(before, base_runs))
    };

    let ends = |end: fn(&Bounds) -> f64| values.map(|side| side.iter().map(end).collect());
    for (verb, ends) in [("is", ends(|value| value.low)), ("may be", ends(|value| value.high))] {
        if let Some(Exceedance { level, runs }) = threshold.exceedance(ends) {
            // If the mean is within the limit, other runs make up for the worse ones.
            let [base, new] = values.map(Bounds::mean);
            let verdict = threshold.judge(base, new).max(Verdict::Inconclusive);
            let beyond = if threshold.is_upper { "above" } else { "below" };
            let level = metric.describe(Bounds::exact(level));
            return Some((verdict, format!("{verb} {beyond} {level} {}", in_runs(runs))));
        }
    }

    let [before, after] = values.map(<[Bounds]>::len);
    if before * new_runs != after * base_runs {
        return Some((Verdict::Inconclusive, format!("has a value {}", in_runs([before, after]))));
    }

    let [[before, old_total], [after, new_total]] = sides.map(|side| metric.incidents(sweep, side));
    let totals = [old_total, new_total];
    // The limit applies to each of the base's incidents.
    let [old_share, new_share] = totals.map(|total| Bounds::exact(total / before));
    let (what, [from, to]) = if !threshold.allows_incidents(before, after) {
        ("the incidents per run", [before, after].map(number))
    } else if new_total > old_total && threshold.judge(old_share, new_share) == Verdict::Fail {
        ("the total per run", totals.map(|total| metric.describe(Bounds::exact(total))))
    } else {
        return None;
    };
    Some((
        Verdict::Inconclusive,
        format!("is within the limit, but {what} went from {from} to {to}"),
    ))
}

/// The change in the verdict of one expectation under one setting.
enum VerdictChange {
    NewFailure,
    BecameInconclusive,
    NoLongerChecked,
    Cured,
    KnownFailure,
}

impl VerdictChange {
    fn verdict(&self) -> Verdict {
        match self {
            Self::NewFailure => Verdict::Fail,
            Self::BecameInconclusive | Self::NoLongerChecked => Verdict::Inconclusive,
            Self::Cured | Self::KnownFailure => Verdict::Pass,
        }
    }
}

/// The runs of both sides under one setting, as judged by one expectation.
struct JudgedRuns<'a> {
    /// `None` stands for the expectation that winstorm has no internal error.
    expectation: Option<u32>,
    /// The runs of the base, sorted by seed.
    base: &'a [Run],
    new: &'a [Run],
}

impl<'a> JudgedRuns<'a> {
    /// Returns the verdict of the expectation in `run`, or `None` if the run does not decide it.
    fn verdict(&self, run: &Run) -> Option<Verdict> {
        let Some(id) = self.expectation else {
            return Some(if run.panicked() { Verdict::Fail } else { Verdict::Pass });
        };
        // `compare_some_run` judges what only some run has to reach.
        if run.for_some_run.contains(&id) {
            return None;
        }
        let (_, verdict) = run.verdicts.iter().find(|&&(judged, _)| judged == id)?;
        Some(*verdict)
    }

    fn worst_verdict(&self, runs: &[Run]) -> Option<Verdict> {
        runs.iter().filter_map(|run| self.verdict(run)).max()
    }

    /// Returns the worst of the new runs that are worse than in the base. The lowest seed wins a
    /// tie.
    fn worst_regression(&self) -> Option<&'a Run> {
        let worst_of_base = self.worst_verdict(self.base);
        let regressions = self.new.iter().filter(|run| {
            let before = match self.base.binary_search_by_key(&run.seed, |old| old.seed) {
                Ok(index) => self.verdict(&self.base[index]),
                // A seed that the base has not run is held against the base's worst run.
                Err(_) => worst_of_base,
            };
            self.verdict(run).is_some_and(|after| after > before.unwrap_or(Verdict::Pass))
        });
        regressions.min_by_key(|run| Reverse(self.verdict(run)))
    }

    /// Classifies the change, or returns `None` if there is nothing to report. A `regression` in
    /// one run takes precedence over any improvement in the others.
    fn change(&self, regression: Option<&Run>) -> Option<VerdictChange> {
        if let Some(run) = regression {
            return Some(match self.verdict(run) {
                Some(Verdict::Fail) => VerdictChange::NewFailure,
                _ => VerdictChange::BecameInconclusive,
            });
        }
        Some(match (self.worst_verdict(self.base), self.worst_verdict(self.new)) {
            (Some(Verdict::Fail), Some(Verdict::Inconclusive)) => VerdictChange::BecameInconclusive,
            (Some(Verdict::Fail), Some(Verdict::Pass)) => VerdictChange::Cured,
            (Some(_), None) => VerdictChange::NoLongerChecked,
            (_, Some(Verdict::Fail)) => VerdictChange::KnownFailure,
            _ => return None,
        })
    }

    fn describe(&self, change: &VerdictChange, sweep: &Sweep) -> String {
        let name = sweep.expectation_name(self.expectation);
        let before = self.describe_failures(self.base);
        let after = self.describe_failures(self.new);
        let counts = format!("\"{name}\" fails in {after}; before, in {before}");
        match change {
            VerdictChange::NewFailure => format!("new failure: {counts}"),
            VerdictChange::BecameInconclusive => format!("\"{name}\" has become inconclusive"),
            VerdictChange::NoLongerChecked => format!("\"{name}\" is no longer checked"),
            VerdictChange::Cured => format!("cured: {counts}"),
            VerdictChange::KnownFailure => format!("known failure: {counts}"),
        }
    }

    fn describe_failures(&self, runs: &[Run]) -> String {
        let failed = runs.iter().filter(|run| self.verdict(run) == Some(Verdict::Fail)).count();
        of_runs(failed, runs.len())
    }
}

/// Returns text such as `3 of 20 runs`.
fn of_runs(count: usize, runs: usize) -> String {
    format!("{} of {}", grouped(count as u64), pluralize(runs as u64, "run"))
}
