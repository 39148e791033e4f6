//! The first step of the commands that investigate a failure: runs the scenario and selects one of
//! its failures.

use crate::cli::shared::exit::{Exit, progress_bar, report_fatal};
use crate::cli::shared::memory::available;
use crate::cli::shared::run_selection::RunSelection;
use crate::cli::shared::signals::Signals;
use crate::cli::shared::trials::{JobsOption, with_runner};
use clap::Args;
use std::sync::Arc;
use winstorm_base::SimTime;
use winstorm_explore::{Diagnosis, RunOptions, Snapshots, TrialError, run};
use winstorm_results::command::{search_command, seed_sweep_command};
use winstorm_scenario::metrics::{ExpectationResult, RunResult, Verdict};
use winstorm_scenario::{Plan, Plugins};

/// Help text for the exit codes of the commands that investigate a failure.
pub(crate) const CODES: &str = "Exit codes: 0 success; 1 the run does not fail, or nothing was \
                                found; 2 usage or scenario error; 4 internal or system error; \
                                130 or 143 interrupted.";

#[derive(Args, Debug)]
pub(crate) struct FailureSelection {
    #[command(flatten)]
    pub run: RunSelection,
    /// Investigate the failure whose name contains this text, or the violation of this invariant
    /// [default: the earliest failure].
    #[arg(long, value_name = "TEXT")]
    failure: Option<String>,
    #[command(flatten)]
    pub jobs: JobsOption,
}

/// A failed run, with the failure selected for investigation.
pub(crate) struct FailedRun {
    pub plan: Arc<Plan>,
    pub result: RunResult,
    pub failure: ExpectationResult,
    pub signals: Signals,
    pub snapshots: Snapshots,
    pub jobs: JobsOption,
}

impl FailureSelection {
    /// Runs the scenario and selects the failure. If the run does not fail, prints a message and
    /// returns the exit code as an error.
    pub(crate) fn find(&self, plugins: &Plugins) -> Result<FailedRun, Exit> {
        let chosen = self.run.resolve(plugins)?;
        let signals = Signals::listen();
        let plan = chosen.load(plugins)?;
        chosen.note_unused_options();
        let mut snapshots =
            Diagnosis::snapshots_for(&plan, chosen.seed.unwrap_or(plan.seed), available()?);
        let result = run_to_end(&chosen, &plan, &signals, Some(&mut snapshots))?;
        chosen.check_digest(&plan, Some(&result))?;
        let Some(first) = result.first_failure() else {
            if result.verdict() == Verdict::Inconclusive {
                noteln!(
                    "seed {} is inconclusive, so it has no failure to investigate",
                    result.seed
                );
                for one in result.expectations.iter().filter(|one| one.verdict != Verdict::Pass) {
                    noteln!("  `{}` is inconclusive: {}", one.title(), one.describe());
                }
                for metric in result.measured.unfulfilled.keys() {
                    noteln!("to explain a lower bound, add:  --metric {metric}");
                }
            } else {
                noteln!("seed {} does not fail", result.seed);
                if let Some(headline) = result.account.headlines.first() {
                    noteln!("to explain a figure, add:    --metric {}", headline.metric);
                }
                noteln!("to look for a failing seed:  {}", seed_sweep_command(&result));
                noteln!("to try single faults:        {}", search_command(&result));
            }
            for warning in &result.warnings {
                noteln!("warning: {warning}");
            }
            return Err(Exit::Failed);
        };
        let failure = self.select(&result, first)?.clone();
        Ok(FailedRun { failure, plan, result, signals, snapshots, jobs: self.jobs })
    }

    /// Returns the failure of `result` that `--failure` names, or else the `earliest`.
    fn select<'r>(
        &self,
        result: &'r RunResult,
        earliest: &'r ExpectationResult,
    ) -> Result<&'r ExpectationResult, Exit> {
        let failed = || result.expectations.iter().filter(|one| one.verdict == Verdict::Fail);
        let Some(words) = &self.failure else {
            let count = failed().count();
            if count > 1 {
                noteln!(
                    "note: this is the earliest of {count} failures; select another with --failure TEXT"
                );
            }
            return Ok(earliest);
        };
        let matching = failed().filter(|one| {
            let invariant = one.violation.as_ref().and_then(|violation| violation.invariant);
            one.title().contains(words) || invariant == Some(words)
        });
        matching.min_by_key(|one| one.title() != *words).ok_or_else(|| {
            let names = Vec::from_iter(failed().map(|one| format!("`{}`", one.title())));
            usage_error!(
                "--failure {words}: no failure matches; the failures are {}",
                names.join(", ")
            )
        })
    }
}

/// Runs `plan` with the seed of `chosen`, while showing a progress bar.
pub(crate) fn run_to_end(
    chosen: &RunSelection,
    plan: &Arc<Plan>,
    signals: &Signals,
    snapshots: Option<&mut Snapshots>,
) -> Result<RunResult, Exit> {
    let bar = progress_bar(plan.duration.secs(), "{wide_bar} {percent} % of simulated time");
    let mut progress = |at: SimTime| {
        bar.set_position(at.since(SimTime::ZERO).secs());
        signals.received().is_none()
    };
    let seed = chosen.seed;
    let progress = Some(&mut progress as _);
    let options = RunOptions { seed, progress, snapshots, ..RunOptions::default() };
    let result = signals.interruptible(|| run(&chosen.name(), plan, options));
    bar.finish_and_clear();
    let result = RunResult { overrides: chosen.overrides(), ..result.map_err(report_fatal)? };
    signals.received().map_or(Ok(()), Err)?;
    Ok(result)
}

impl FailedRun {
    /// Creates a `Diagnosis` of the failure, calls `question` with it, and returns the result. An
    /// error is converted to an exit code.
    pub(crate) fn diagnose<T>(
        &self,
        question: impl FnOnce(&Diagnosis<'_>) -> Result<T, TrialError>,
    ) -> Result<T, Exit> {
        if self.failure.violation.is_none() {
            return Err(Exit::Failed);
        }
        with_runner(&self.signals, &self.plan, self.jobs, |runner| {
            let diagnosis = Diagnosis::new(&self.plan, &self.result, &self.failure, runner);
            question(
                &diagnosis.expect("the failure has a violation").resuming_from(&self.snapshots),
            )
        })
    }
}
