//! Provides the [`TrialRunner`] of a command that runs a scenario repeatedly.

use super::exit::{Exit, progress_bar, report_fatal};
use super::memory::{available, jobs};
use super::signals::Signals;
use clap::{Args, value_parser};
use indicatif::ProgressBar;
use std::fmt::Display;
use winstorm_explore::{TrialCounts, TrialRunner};
use winstorm_scenario::Plan;

// The `--jobs` option. A doc comment would replace the description of the command.
#[derive(Args, Copy, Clone, Default, Debug)]
pub(crate) struct JobsOption {
    /// The number of runs to execute in parallel [default: the number of processors, or fewer if
    /// the memory is too small for that many runs].
    #[arg(long, value_name = "N", value_parser = value_parser!(u16).range(1..=1024))]
    jobs: Option<u16>,
}

impl JobsOption {
    /// The value for one run at a time.
    pub(crate) const ONE: JobsOption = JobsOption { jobs: Some(1) };

    /// Returns the number of threads for runs of `plan`. Prints an error and fails if the runs
    /// would not fit in memory.
    pub(crate) fn threads(self, plan: &Plan) -> Result<usize, Exit> {
        jobs(plan.memory(), self.jobs.map(usize::from), u64::MAX)
    }
}

/// Calls `work` with a runner for trials of about the size of `plan`. The runner stops at a signal,
/// and shows its progress on a terminal.
///
/// Fails if the runs do not fit in memory or if `work` fails. The reason is printed.
/// Results must be written outside of `work`; see [`Signals::interruptible`].
pub(crate) fn with_runner<T, E: Display>(
    signals: &Signals,
    plan: &Plan,
    jobs: JobsOption,
    work: impl FnOnce(&TrialRunner<'_>) -> Result<T, E>,
) -> Result<T, Exit> {
    with_runner_and_bar(signals, plan, jobs, |runner, _| work(runner))
}

/// Like [`with_runner`], for `work` that must suspend the progress bar to print.
pub(crate) fn with_runner_and_bar<T, E: Display>(
    signals: &Signals,
    plan: &Plan,
    jobs: JobsOption,
    work: impl FnOnce(&TrialRunner<'_>, &ProgressBar) -> Result<T, E>,
) -> Result<T, Exit> {
    let threads = jobs.threads(plan)?;
    let stopped = || signals.received().is_some();
    let bar = progress_bar(u64::MAX, "{spinner} {elapsed}, runs so far: {human_pos}");
    let progress = |counts: TrialCounts| bar.set_position(counts.runs);
    let runner =
        TrialRunner::new(threads, &stopped).with_progress(&progress).with_memory(available()?);
    let outcome = signals.interruptible(|| work(&runner, &bar));
    bar.finish_and_clear();
    outcome.map_err(|error| match signals.received() {
        Some(exit) => {
            noteln!("interrupted before the answer was complete");
            exit
        }
        None => report_fatal(error),
    })
}
