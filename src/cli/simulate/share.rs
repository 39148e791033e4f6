//! `winstorm sweep --share`: one of any number of processes that cooperate on a sweep through a
//! shared folder. `winstorm search` uses the same loop over blocks.

use super::stored::input_files;
use super::sweep::{
    RUNS_MAX, abandon_runs, print_identical_settings, sweep_failure, write_and_show,
};
use crate::cli::exit::{Exit, not_deterministic, output_failure, progress_bar, report_fatal};
use crate::cli::output::{ReportFormat, ReportOptions};
use crate::cli::signals::Signals;
use std::path::{Path, PathBuf};
use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use winstorm_base::figures::pluralize;
use winstorm_explore::{SweepOptions, on_threads, sweep_block};
use winstorm_report::{
    BlockClaim, RowWriter, ShareError, SharedSweep, SummaryExtras, command_line, path_argument,
    remove, share_command,
};
use winstorm_scenario::SweepPlan;
use winstorm_scenario::metrics::studies::sweep::Sweep;

/// The maximum number of attempts to complete a sweep or search. An attempt is repeated if block files
/// turn out to be damaged. After this many attempts, the process treats the disk as faulty and
/// exits.
pub(crate) const ROUNDS_MAX: usize = 3;

/// The parameters with which this process takes part in a shared sweep.
pub(crate) struct SharedSweepWorker<'a> {
    pub dir: &'a Path,
    pub plan: &'a SweepPlan,
    pub options: &'a SweepOptions<'a>,
    /// The sweep before any run has been added.
    pub empty_sweep: &'a Sweep,
    pub signals: &'a Signals,
    pub metrics: &'a [String],
    pub report: ReportOptions,
}

impl SharedSweepWorker<'_> {
    /// Runs blocks until none is left, then ensures that the results are written.
    pub(crate) fn main(&self) -> Result<Exit, Exit> {
        let share = SharedSweep::join(self.dir, self.empty_sweep).map_err(share_failure)?;
        let all = share.store.list().map_err(report_fatal)?.seeds_with(&self.options.seeds);
        let seeds = (all.end() - all.start()).saturating_add(1);
        if seeds.saturating_mul(self.empty_sweep.combinations.len() as u64) > RUNS_MAX {
            let dir = self.dir.display();
            let from = all.start();
            let until = all.end();
            return Err(usage_error!(
                "--seeds: together with the seeds already in {dir}, the range is {from}..{until}, \
                 which exceeds the limit of {RUNS_MAX} runs"
            ));
        }
        share.store.request_seeds(&self.options.seeds).map_err(report_fatal)?;
        for _ in 0..ROUNDS_MAX {
            self.work(&share)?;
            if self.merge(&share)? {
                return Ok(Exit::Success);
            }
        }
        Err(faulty_disk(self.dir))
    }

    /// Claims and runs blocks, one per thread at a time.
    fn work(&self, share: &SharedSweep) -> Result<(), Exit> {
        let made = AtomicU64::new(0);
        let planned = self.empty_sweep.planned();
        let bar = progress_bar(planned, "{wide_bar} {pos} of {len} runs, {eta} remaining");
        let next = |stopped: &(dyn Fn() -> bool + Sync)| {
            let claim = share.store.claim(&self.options.seeds).map_err(report_fatal)?;
            let Some((claim, left)) = claim else { return Ok(false) };
            bar.set_position(planned - left);
            made.fetch_add(self.run(claim, stopped)?, Ordering::Relaxed);
            Ok(true)
        };
        let failed = run_blocks(self.options.threads, self.signals, &next).err();
        bar.finish_and_clear();
        noteln!("this process completed {} of {}", made.into_inner(), pluralize(planned, "run"));
        let Some(exit) = failed.or(self.signals.received()) else { return Ok(()) };
        noteln!("completed runs are saved; run the same command again to resume");
        Err(exit)
    }

    /// Executes the runs of the claimed block, stores their results, and returns the number of runs
    /// completed.
    fn run(&self, claim: BlockClaim<'_>, stopped: &(dyn Fn() -> bool + Sync)) -> Result<u64, Exit> {
        let block = claim.block;
        let superseded = AtomicBool::new(false);
        let stopped = || stopped() || superseded.load(Ordering::Relaxed);
        let options =
            SweepOptions { stopped: &stopped, seeds: self.options.seeds.clone(), ..*self.options };
        let mut writer = RowWriter::default();
        let mut rows = Vec::new();
        let runs = (block.combination, block.from..=block.until);
        sweep_block(self.plan, &options, self.empty_sweep.clone(), runs, |sweep, faults| {
            rows.push(writer.row(sweep, faults));
            superseded.fetch_or(claim.is_superseded(), Ordering::Relaxed);
        })
        .map_err(sweep_failure)?;
        // Store the rows even if another process finished first: it is cheap, and it exposes
        // machines that disagree.
        claim.finish(&rows).map_err(report_fatal)?;
        Ok(rows.len() as u64)
    }

    /// Merges the finished blocks and writes the sweep's result files, unless these are already up
    /// to date. Returns `false` if some runs are missing or damaged and must be executed first.
    fn merge(&self, share: &SharedSweep) -> Result<bool, Exit> {
        let guard = self.signals.interruptible_with(|| share.store.lock_for_merge(), abandon_runs);
        let guard = guard.map_err(report_fatal)?;
        let list = share.store.list().map_err(report_fatal)?;
        if !list.open(self.empty_sweep.combinations.len(), &self.options.seeds).is_empty() {
            return Ok(false);
        }
        // Avoid having many processes that finish together each read every row, unless they must
        // print it all.
        let stamp = share.stamp(&list, self.metrics, self.report.file_set());
        if self.report.format == ReportFormat::Text && share.store.is_merged(&stamp) {
            let chart = command_line("compare", &[path_argument(self.dir)]);
            noteln!(
                "all runs are complete and the results are written; to view them, run `{chart}`"
            );
            return Ok(true);
        }
        let gathered = self.signals.interruptible_with(|| share.gather(&list), abandon_runs);
        let (sweep, damaged) = gathered.map_err(share_failure)?;
        remove_damaged(&damaged)?;
        if !damaged.is_empty() {
            return Ok(false);
        }
        print_identical_settings(&sweep);
        let again = || share_command(&sweep, self.metrics, self.dir);
        let resume_commands = (sweep.missing() > 0).then(again).into_iter().collect();
        let extras = SummaryExtras {
            resume_commands,
            metrics: self.metrics.to_vec(),
            ..self.report.extras()
        };
        let inputs =
            input_files(&self.plan.plan, self.options.overrides, self.options.varied, None);
        let folder = guard.folder().map_err(output_failure)?;
        self.signals.finishing(|| write_and_show(&sweep, inputs, &folder, self.report, extras))?;
        drop(folder);
        guard.mark_merged(&stamp).map_err(report_fatal)?;
        Ok(true)
    }
}

/// Calls `next` repeatedly on each of `threads` threads, until it returns `false`, a call fails or a
/// signal arrives. `next` claims and runs one block, and receives a function that tells it to stop.
pub(crate) fn run_blocks(
    threads: usize,
    signals: &Signals,
    next: &(dyn Fn(&(dyn Fn() -> bool + Sync)) -> Result<bool, Exit> + Sync),
) -> Result<(), Exit> {
    let failed = OnceLock::new();
    let stopped = || signals.received().is_some() || failed.get().is_some();
    let worker = || {
        while !stopped() {
            match next(&stopped) {
                Ok(true) => {}
                Ok(false) => break,
                Err(exit) => _ = failed.get_or_init(|| exit),
            }
        }
    };
    signals.interruptible_with(|| on_threads(threads, worker), abandon_runs);
    failed.into_inner().map_or(Ok(()), Err)
}

/// Deletes the files of damaged blocks, so that these blocks are run again.
pub(crate) fn remove_damaged(damaged: &[PathBuf]) -> Result<(), Exit> {
    for path in damaged {
        noteln!("warning: deleting `{}`, which is damaged", path.display());
        remove(path).map_err(report_fatal)?;
    }
    Ok(())
}

/// Reports that the blocks in `dir` were damaged in each of [`ROUNDS_MAX`] attempts.
pub(crate) fn faulty_disk(dir: &Path) -> Exit {
    let dir = dir.display();
    report_fatal(format_args!(
        "result files in `{dir}` were damaged repeatedly after being written; check the disk"
    ))
}

/// Prints why a shared folder cannot be used and returns the exit code.
pub(crate) fn share_failure(error: ShareError) -> Exit {
    match error {
        ShareError::Output(error) => output_failure(error),
        ShareError::Other { .. } => usage_error!("{error}"),
        ShareError::Differs { .. } => not_deterministic(&error),
    }
}
