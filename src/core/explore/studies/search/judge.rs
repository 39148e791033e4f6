//! Compares a trial with its baseline, and finds the assumptions on which a verdict depends.

use super::baseline::SearchError;
use super::jobs::{BaselineRun, Search, outcome_of};
use super::trial::{Finding, Trial, failures, first_of, reached};
use super::verdict::{has_changed_course, is_bug};
use crate::run::RunOptions;
use crate::studies::results::search::{Reproduction, SearchResults};
use crate::studies::runner::TrialRunner;
use crate::studies::weighing::weigh;
use std::sync::Arc;
use winstorm_base::{SimTime, SortedSet};
use winstorm_scenario::Plan;
use winstorm_scenario::metrics::RunResult;
use winstorm_scenario::metrics::signature::signature_of_abort;

/// A failure of a trial that its baseline does not have.
struct NewFailure {
    /// The index in [`RunResult::expectations`].
    index: usize,
    is_bug: bool,
}

impl Search {
    /// Like [`Search::judge`], but reports a finding only if a complete run from time zero has it.
    pub(super) fn judge_and_confirm(
        &self,
        job: u64,
        baseline: usize,
        mut trial: Trial,
        runner: &TrialRunner<'_>,
    ) -> Result<SearchResults, SearchError> {
        let has_ended = trial.outcome.as_ref().is_ok_and(|result| !result.ends_early);
        if !has_ended && !self.survives(baseline, &trial) {
            trial.outcome = outcome_of(&trial.plan, RunOptions::default(), runner)?;
        }
        let results = self.judge(job, baseline, &trial, runner)?;

        let has_resumed =
            trial.outcome.as_ref().is_ok_and(|result| result.work.inherited_events > 0);
        if has_resumed && !results.findings.is_empty() {
            trial.outcome = outcome_of(&trial.plan, RunOptions::default(), runner)?;
            // The runs can differ if a plugin's clones share state.
            let is_same_run =
                trial.outcome.as_ref().is_ok_and(|result| result.digest == results.digest);
            if !is_same_run || self.survives(baseline, &trial) {
                return self.judge(job, baseline, &trial, runner);
            }
        }
        Ok(results)
    }

    /// Returns whether `trial` has finished without a new failure that is a bug.
    pub(super) fn survives(&self, baseline: usize, trial: &Trial) -> bool {
        let Ok(result) = &trial.outcome else { return false };
        !self.new_failures(baseline, trial, result).iter().any(|failure| failure.is_bug)
    }

    /// Enters in the outline the assumptions without which the first baseline fails.
    pub(super) fn weigh_baseline(&mut self, runner: &TrialRunner<'_>) -> Result<(), SearchError> {
        let BaselineRun { plan, result, .. } = &self.baselines[0];
        let known = failed_titles(result);
        let fails =
            |other: &RunResult| failed_titles(other).iter().any(|title| !known.contains(title));
        let change = "the scenario fails without an added fault";
        self.outline.caveats = self.caveats(plan, result, change, &fails, runner)?;
        if !self.guesses.is_empty() || !result.doubts.assumptions.is_empty() {
            let note = "Guesses and other assumptions are varied only in the run without an added \
                        fault, and in the findings.";
            self.outline.notes.push(note.into());
        }
        Ok(())
    }

    /// Returns the caveats of the failure at `index` of `result`, which is a run of `plan`.
    pub(super) fn weigh_failure(
        &self,
        plan: &Plan,
        result: &RunResult,
        index: usize,
        runner: &TrialRunner<'_>,
    ) -> Result<Vec<String>, SearchError> {
        let title = result.expectations[index].title();
        let is_absent = |other: &RunResult| !failed_titles(other).contains(&title);
        self.caveats(plan, result, "does not occur", &is_absent, runner)
    }

    /// Returns the results of the single run `trial`. The first of these that the run has
    /// decides how it counts: an internal error or undocumented bug, a documented failure, or a
    /// failure that is only the impact of the added faults.
    fn judge(
        &self,
        job: u64,
        baseline: usize,
        trial: &Trial,
        runner: &TrialRunner<'_>,
    ) -> Result<SearchResults, SearchError> {
        let mut results = SearchResults { runs: 1, ..SearchResults::default() };
        let result = match &trial.outcome {
            Ok(result) => result,
            Err(message) => {
                let reproduction = Reproduction {
                    is_internal: true,
                    ..trial.reproduction(job, baseline, "internal error".into(), message)
                };
                results.failed_runs = 1;
                results.findings.insert(signature_of_abort(message), reproduction);
                return Ok(results);
            }
        };
        results.digest = result.digest;
        results.ended_early = result.ends_early.into();
        let reached =
            reached(&trial.plan, result).filter(|title| self.outline.unreached.contains(title));
        results.reached.extend(reached.map(|title| (title, 1)));
        let failures = self.new_failures(baseline, trial, result);
        let bugs = failures.iter().filter(|failure| failure.is_bug);
        let mut suspects = Vec::from_iter(bugs.map(|failure| failure.index));
        // A documented failure must not hide a bug in the same run.
        while let Some(first) = first_of(suspects.iter().copied(), result) {
            let Finding { signature, mut reproduction, is_documented } =
                trial.finding(job, baseline, first, runner)?;
            if !is_documented {
                reproduction.caveats = self.weigh_failure(&trial.plan, result, first, runner)?;
                results.failed_runs = 1;
                results.findings.insert(signature, reproduction);
                return Ok(results);
            }
            results.documented.entry(signature).or_insert(reproduction);
            suspects.retain(|&other| other != first);
        }
        if !results.documented.is_empty() {
            return Ok(results);
        }
        results.impact_runs = u64::from(!failures.is_empty());
        for NewFailure { index, .. } in failures {
            let failure = &result.expectations[index];
            let mut detail = failure.describe();
            if result.ends_early {
                let end = SimTime::ZERO + result.sim_time;
                detail += &format!("; as of {end:#}, when the run was ended early");
            }
            let reproduction = trial.reproduction(job, baseline, failure.title(), &detail);
            results.impact.insert(
                failure.title(),
                Reproduction { excused: trial.other_failures(index), ..reproduction },
            );
        }
        Ok(results)
    }

    /// Returns the failures of `result` that the baseline does not have. Failures are matched by
    /// title, because the index of a violated invariant differs from run to run.
    fn new_failures(&self, baseline: usize, trial: &Trial, result: &RunResult) -> Vec<NewFailure> {
        let before = &self.baselines[baseline].result;
        let known = failed_titles(before);
        let healed = if has_changed_course(before, result, &trial.plan) {
            SimTime::MAX
        } else {
            trial.healed
        };
        let mut new = Vec::new();
        for index in failures(result) {
            if !known.contains(&result.expectations[index].title()) {
                let expect = trial.plan.expects.get(index).map(|expect| &**expect);
                let is_bug = is_bug(&result.expectations[index], expect, healed, &trial.plan);
                new.push(NewFailure { index, is_bug });
            }
        }
        new
    }

    /// Varies the assumptions of `result`, which is a run of `plan`. Returns a clause that begins with
    /// `change` for each alternative whose run `has_changed`, then clauses on those that were not tried.
    fn caveats(
        &self,
        plan: &Plan,
        result: &RunResult,
        change: &str,
        has_changed: &(dyn Fn(&RunResult) -> bool + Sync),
        runner: &TrialRunner<'_>,
    ) -> Result<Vec<String>, SearchError> {
        let assumptions = [&result.doubts.assumptions[..], &self.guesses].concat();
        let weighing = weigh(&assumptions, runner, |variation| {
            let varied = Arc::new(plan.varied(&variation.edits)?);
            Ok(has_changed(&runner.run("", &varied, RunOptions::default())?))
        })?;
        let decisive = weighing.tried.iter().filter(|tried| tried.outcome);
        let left_out = weighing.left_out.iter().map(ToString::to_string);
        Ok(decisive.map(|tried| tried.caveat(change)).chain(left_out).collect())
    }
}

fn failed_titles(result: &RunResult) -> SortedSet<String> {
    failures(result).map(|index| result.expectations[index].title()).collect()
}
