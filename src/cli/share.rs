//! `winstorm sweep --share`: one of any number of processes that cooperate on a sweep through a
//! shared folder.

use super::exit::{Exit, fault, not_deterministic, progress_bar, unwritten};
use super::run::SummaryFormat;
use super::signals::Signals;
use super::sweep::{RUNS_MAX, broken, tell_of_twins, write_and_show};
use std::path::Path;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use winstorm_base::figures::so_many;
use winstorm_explore::{SweepOptions, on_threads, sweep_block};
use winstorm_report::{
    BlockClaim, Extras, RowWriter, Share, ShareError, path_word, remove, share_command, shell_line,
};
use winstorm_scenario::SweepPlan;
use winstorm_scenario::metrics::sweep::Sweep;

/// Number of times that damaged blocks are produced before the process gives up on the disk.
const ROUNDS_MAX: usize = 3;

/// The parameters with which this process takes part in a shared sweep.
pub(super) struct Sharer<'a> {
    pub dir: &'a Path,
    pub plan: &'a SweepPlan,
    pub options: &'a SweepOptions<'a>,
    /// The sweep before any run has been added.
    pub begun: &'a Sweep,
    pub signals: &'a Signals,
    pub measures: &'a [String],
    pub format: SummaryFormat,
}

impl Sharer<'_> {
    /// Runs blocks until none is left, then ensures that the results are written.
    pub(super) fn main(&self) -> Result<Exit, Exit> {
        let share = Share::join(self.dir, self.begun).map_err(unshared)?;
        let all = share.list().map_err(|e| fault(&e))?.seeds_with(&self.options.seeds);
        let seeds = (all.end() - all.start()).saturating_add(1);
        if seeds.saturating_mul(self.begun.combinations.len() as u64) > RUNS_MAX {
            let (dir, from, until) = (self.dir.display(), all.start(), all.end());
            return Err(mistake!(
                "--seeds: with those in {dir} they are {from}..{until}, more than {RUNS_MAX} runs"
            ));
        }
        share.want(&self.options.seeds).map_err(|e| fault(&e))?;
        for _ in 0..ROUNDS_MAX {
            self.work(&share)?;
            if self.merge(&share)? {
                return Ok(Exit::Success);
            }
        }
        Err(fault(&format_args!(
            "blocks in `{}` do not stay as they were written",
            self.dir.display()
        )))
    }

    /// Claims and runs blocks, one per thread at a time.
    fn work(&self, share: &Share) -> Result<(), Exit> {
        let (made, failed, planned) = (AtomicU64::new(0), OnceLock::new(), self.begun.planned());
        let bar = progress_bar(planned, "{wide_bar} {pos} of {len} runs, {eta} to go");
        let stopped = || self.signals.received().is_some() || failed.get().is_some();
        let blocks = || {
            while !stopped() {
                let claim = share.claim(&self.options.seeds).map_err(|e| fault(&e))?;
                let Some((claim, left)) = claim else { break };
                bar.set_position(planned - left);
                made.fetch_add(self.run(claim, &stopped)?, Ordering::Relaxed);
            }
            Ok(())
        };
        on_threads(self.options.threads, || {
            if let Err(exit) = blocks() {
                failed.get_or_init(|| exit);
            }
        });
        bar.finish_and_clear();
        eprintln!("this process made {} of {}", made.into_inner(), so_many(planned, "run"));
        let Some(exit) = failed.into_inner().or(self.signals.received()) else { return Ok(()) };
        eprintln!("what was written is kept: the same command goes on with it");
        Err(exit)
    }

    /// Runs a block, stores its completed runs and returns their number.
    fn run(&self, claim: BlockClaim<'_>, stopped: &(dyn Fn() -> bool + Sync)) -> Result<u64, Exit> {
        let (block, outdone) = (claim.block, AtomicBool::new(false));
        let stopped = || stopped() || outdone.load(Ordering::Relaxed);
        let options =
            SweepOptions { stopped: &stopped, seeds: self.options.seeds.clone(), ..*self.options };
        let (mut writer, mut rows) = (RowWriter::default(), Vec::new());
        let runs = (block.combination, block.from..=block.until);
        sweep_block(self.plan, &options, self.begun.clone(), runs, |sweep, faults| {
            rows.push(writer.row(sweep, faults));
            outdone.fetch_or(claim.is_outdone(), Ordering::Relaxed);
        })
        .map_err(broken)?;
        // Store the rows even if another process finished first: it is cheap, and it exposes
        // machines that disagree.
        claim.finish(&rows).map_err(|e| fault(&e))?;
        Ok(rows.len() as u64)
    }

    /// Writes the results unless they already exist. Returns `false` if some runs must be repeated
    /// first.
    fn merge(&self, share: &Share) -> Result<bool, Exit> {
        let turn = share.take_turn().map_err(|e| fault(&e))?;
        let list = share.list().map_err(|e| fault(&e))?;
        if !list.open(self.begun.combinations.len(), &self.options.seeds).is_empty() {
            return Ok(false);
        }
        // Avoid having many processes that finish together each read every row, unless they must
        // print it all.
        if self.format == SummaryFormat::Text && turn.is_merged(&list, self.measures) {
            let chart = shell_line(&["winstorm".into(), "chart".into(), path_word(self.dir)]);
            eprintln!("no block is left, and the results are written; `{chart}` shows them");
            return Ok(true);
        }
        let (sweep, damaged) = share.gather(&list).map_err(unshared)?;
        for path in &damaged {
            eprintln!("warning: `{}` is damaged, and is removed", path.display());
            remove(path).map_err(|e| fault(&e))?;
        }
        if !damaged.is_empty() {
            return Ok(false);
        }
        tell_of_twins(&sweep);
        let again = || share_command(&sweep, self.measures, self.dir);
        let completing = (sweep.missing() > 0).then(again).into_iter().collect();
        let extras = Extras { completing, ..Extras::default() };
        let folder = turn.folder().map_err(|e| unwritten(&e))?;
        write_and_show(&sweep, self.measures, &folder, self.format, extras)?;
        drop(folder);
        turn.merged(&list, self.measures).map_err(|e| fault(&e))?;
        Ok(true)
    }
}

/// Prints why a shared folder cannot be used and returns the exit code.
pub(super) fn unshared(error: ShareError) -> Exit {
    match error {
        ShareError::Output(error) => unwritten(&error),
        ShareError::Other { .. } => mistake!("{error}"),
        ShareError::Differs { .. } => not_deterministic(&error),
    }
}
