//! Executes *trials*: the runs with which a command answers a question about a scenario.
//!
//! Every command that runs a scenario repeatedly does so through a [`TrialRunner`], which gives it
//! threads, interruption, progress and the reuse of results. None of these changes an answer.

use crate::pool::{self, catch_panic};
use crate::run::execution::world_builder::RunError;
use crate::run::snapshots::Snapshots;
use crate::run::{RunOptions, run};
use crate::studies::trial_cache::{CachedTrial, TrialCache, TrialKey};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use winstorm_scenario::Plan;
use winstorm_scenario::metrics::RunResult;

/// The approximate costs, in ordinary events, of starting external programs and of one event in their run.
const PROGRAM_START_EVENTS: u64 = 100_000;
const PROGRAM_EVENT_COST: u64 = 100;

/// Executes the trials of one command. Several threads can share a runner.
pub struct TrialRunner<'a> {
    threads: usize,
    /// The machine's free memory in bytes, if that is known.
    pub(crate) memory: Option<u64>,
    stopped: &'a (dyn Fn() -> bool + Sync),
    progress: &'a (dyn Fn(TrialCounts) + Sync),
    counts: Mutex<TrialCounts>,
    cache: Mutex<TrialCache>,
    /// Locked while the threads are in use.
    pool: Mutex<()>,
}

/// The work that a [`TrialRunner`] has done.
///
/// The counts depend on the number of threads, because threads also start trials that turn out to
/// be unnecessary. No answer or budget may depend on them.
#[derive(Copy, Clone, PartialEq, Eq, Default, Debug)]
pub struct TrialCounts {
    /// The number of trials that were executed.
    pub runs: u64,
    /// The number of those that began at time zero, rather than at a snapshot.
    pub runs_from_zero: u64,
    /// The number of trials that were answered with an earlier result.
    pub skipped: u64,
    /// The number of events in the executed trials, without those that a snapshot has saved.
    pub events: u64,
}

/// The reason why a trial has no result.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum TrialError {
    /// The user interrupted the command, or its time ran out.
    #[error("interrupted")]
    Stopped,
    /// The run could not be built or finished.
    #[error(transparent)]
    Run(#[from] RunError),
    /// A variation does not fit the scenario.
    #[error(transparent)]
    Invalid(#[from] winstorm_scenario::InvalidEdit),
    /// The run panicked with this message.
    #[error("{0}")]
    Panicked(String),
}

/// The default runner has one thread, and is never stopped.
impl Default for TrialRunner<'_> {
    fn default() -> Self {
        TrialRunner::new(1, &|| false)
    }
}

impl<'a> TrialRunner<'a> {
    /// Creates a runner that executes at most `threads` trials at once. With one thread, all work
    /// is done on the calling thread. `stopped` is polled to decide whether to give up.
    pub fn new(threads: usize, stopped: &'a (dyn Fn() -> bool + Sync)) -> TrialRunner<'a> {
        TrialRunner {
            threads: threads.max(1),
            memory: None,
            stopped,
            progress: &|_| {},
            counts: Mutex::default(),
            cache: Mutex::default(),
            pool: Mutex::default(),
        }
    }

    /// Makes the runner call `progress` after each trial, on the thread of that trial.
    #[must_use]
    pub fn with_progress(self, progress: &'a (dyn Fn(TrialCounts) + Sync)) -> TrialRunner<'a> {
        TrialRunner { progress, ..self }
    }

    /// Tells the runner the machine's free memory in bytes, which limits the snapshots of trials.
    #[must_use]
    pub fn with_memory(self, memory: Option<u64>) -> TrialRunner<'a> {
        TrialRunner { memory, ..self }
    }

    /// Returns how many snapshots the trials of `plan` may use.
    pub(crate) fn snapshots_max(&self, plan: &Plan) -> usize {
        Snapshots::count_for_trials(plan, self.memory)
    }

    /// Returns the maximum number of trials that are executed at once.
    pub fn threads(&self) -> usize {
        self.threads
    }

    /// Returns whether further trials would fail with [`TrialError::Stopped`].
    pub fn is_stopped(&self) -> bool {
        (self.stopped)()
    }

    /// Returns the work done so far.
    pub fn counts(&self) -> TrialCounts {
        *lock(&self.counts)
    }

    /// Executes a trial on the calling thread. A run that [`RunOptions::progress`] ends early is
    /// not an error.
    ///
    /// # Errors
    ///
    /// Fails if the runner is stopped before or during the run, or if [`run`] fails or panics.
    pub fn run(
        &self,
        name: &str,
        plan: &Arc<Plan>,
        mut options: RunOptions<'_>,
    ) -> Result<RunResult, TrialError> {
        if self.is_stopped() {
            return Err(TrialError::Stopped);
        }
        let mut is_stopped = false;
        let mut own_progress = options.progress.take();
        let mut progress = |at| {
            is_stopped |= self.is_stopped();
            !is_stopped && own_progress.as_mut().is_none_or(|progress| progress(at))
        };
        let options = RunOptions { progress: Some(&mut progress), ..options.shortened() };
        let result = catch_panic(|| run(name, plan, options)).map_err(TrialError::Panicked)??;
        self.count(|counts| {
            counts.runs += 1;
            counts.runs_from_zero += u64::from(result.work.inherited_events == 0);
            counts.events += result.events - result.work.inherited_events;
        });
        if is_stopped { Err(TrialError::Stopped) } else { Ok(result) }
    }

    /// Like [`TrialRunner::run`], but returns the result of a recent call with an equal plan and
    /// equal options, if there was one.
    ///
    /// A trial with an observer, such as a tracer or an investigation, is always executed. A caller
    /// that replaces an action of a loaded plan must give the action another description.
    ///
    /// # Errors
    ///
    /// Fails under the same conditions as [`TrialRunner::run`]. Errors are not remembered.
    pub fn run_once(
        &self,
        name: &str,
        plan: &Arc<Plan>,
        mut options: RunOptions<'_>,
    ) -> Result<Arc<RunResult>, TrialError> {
        if self.is_stopped() {
            return Err(TrialError::Stopped);
        }
        let Some(key) = TrialKey::of(name, plan, &options) else {
            return self.run(name, plan, options).map(Arc::new);
        };
        let mut drawn = options.drawn.take();
        let known = lock(&self.cache).get(&key).map(|trial| {
            if let Some(drawn) = &mut drawn {
                **drawn = trial.drawn.clone();
            }
            trial.result.clone()
        });
        if let Some(result) = known {
            self.count(|counts| counts.skipped += 1);
            return Ok(result);
        }

        let options = RunOptions { drawn: drawn.as_deref_mut(), ..options.shortened() };
        let result = Arc::new(self.run(name, plan, options)?);
        let drawn = drawn.cloned().unwrap_or_default();
        lock(&self.cache).insert(plan, CachedTrial { key, result: result.clone(), drawn });
        Ok(result)
    }

    /// Calls `work` for the jobs `0..count` in parallel, and passes their outcomes to `take` in job
    /// order, on the calling thread. A panic becomes [`TrialError::Panicked`].
    ///
    /// No further job starts once the runner is stopped or `work` has returned `None`. Jobs that
    /// were already running are still delivered, so the sequence may have gaps.
    ///
    /// A job may call this method too. If the threads are in use, its jobs run on its own thread.
    pub fn in_order<T: Send>(
        &self,
        count: u64,
        work: impl Fn(u64) -> Option<T> + Sync,
        mut take: impl FnMut(u64, Result<T, TrialError>),
    ) {
        let wanted = count.min(self.threads as u64) as usize;
        let reservation = if wanted > 1 { self.pool.try_lock().ok() } else { None };
        let threads = if reservation.is_some() { wanted } else { 1 };
        let work = |job| if self.is_stopped() { None } else { work(job) };
        pool::in_order(threads, count, work, |job, outcome| {
            take(job, outcome.map_err(TrialError::Panicked));
        });
    }

    /// Returns the answer of the lowest of the jobs `0..count` that has one, as a loop would. Once
    /// a job has answered or failed, no later job starts.
    ///
    /// # Errors
    ///
    /// Fails if a job before the answer fails or panics, or is left out because the runner is stopped.
    pub fn first<T: Send>(
        &self,
        count: u64,
        work: impl Fn(u64) -> Result<Option<T>, TrialError> + Sync,
    ) -> Result<Option<T>, TrialError> {
        let mut answer = None;
        self.take_until(count, work, Option::is_some, |_, outcome| answer = outcome)?;
        Ok(answer)
    }

    /// Like [`TrialRunner::in_order`], for jobs that are all needed.
    ///
    /// # Errors
    ///
    /// Returns the error of the first job that fails, panics or is left out because the runner is
    /// stopped. `take` has then received exactly the jobs before that one.
    pub fn try_each<T: Send>(
        &self,
        count: u64,
        work: impl Fn(u64) -> Result<T, TrialError> + Sync,
        take: impl FnMut(u64, T),
    ) -> Result<(), TrialError> {
        self.take_until(count, work, |_| false, take)
    }

    /// Like [`TrialRunner::try_each`], with a job for each of `items`. Returns the results in order.
    pub(crate) fn map<Item: Sync, T: Send>(
        &self,
        items: &[Item],
        work: impl Fn(&Item) -> Result<T, TrialError> + Sync,
    ) -> Result<Vec<T>, TrialError> {
        let mut results = Vec::new();
        self.try_each(
            items.len() as u64,
            |job| work(&items[job as usize]),
            |_, result| results.push(result),
        )?;
        Ok(results)
    }

    /// Like [`TrialRunner::try_each`], but ends after the first outcome for which `is_last` holds.
    pub(crate) fn take_until<T: Send>(
        &self,
        count: u64,
        work: impl Fn(u64) -> Result<T, TrialError> + Sync,
        is_last: fn(&T) -> bool,
        mut take: impl FnMut(u64, T),
    ) -> Result<(), TrialError> {
        // The number of jobs that a loop would do, as far as is known.
        let needed = AtomicU64::new(count);
        let work = |job| {
            if job >= needed.load(Ordering::Relaxed) {
                return None;
            }
            let outcome = catch_panic(|| work(job))
                .unwrap_or_else(|message| Err(TrialError::Panicked(message)));
            if outcome.as_ref().map_or(true, is_last) {
                needed.fetch_min(job + 1, Ordering::Relaxed);
            }
            Some(outcome)
        };

        let mut taken = 0;
        // Unless a job fails, only a stop can leave a needed job undone.
        let mut first_error = TrialError::Stopped;
        self.in_order(count, work, |job, outcome| {
            if job != taken || job >= needed.load(Ordering::Relaxed) {
                return;
            }
            match outcome {
                Ok(Ok(value)) => {
                    take(job, value);
                    taken += 1;
                }
                Ok(Err(error)) | Err(error) => first_error = error,
            }
        });
        if taken == needed.into_inner() { Ok(()) } else { Err(first_error) }
    }

    fn count(&self, update: impl FnOnce(&mut TrialCounts)) {
        update(&mut lock(&self.counts));
        (self.progress)(self.counts());
    }
}

/// Returns how many runs like `result`, a run of `plan`, fit in a budget of `events` simulation events.
///
/// The budget is not an amount of real time, so that a study gives the same result on every computer.
pub(crate) fn runs_within(events: u64, plan: &Plan, result: &RunResult) -> usize {
    let cost = if plan.has_programs() {
        PROGRAM_START_EVENTS + result.events * PROGRAM_EVENT_COST
    } else {
        result.events.max(1)
    };
    usize::try_from(events / cost).unwrap_or(usize::MAX)
}

pub(crate) fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    // No run takes place under these locks, so a run that panics leaves no partial update.
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
