//! Copies of a run in progress, from which a similar run can continue instead of starting at zero.

use super::execution::observers::Recorded;
use super::schedule::{Course, Schedule};
use crate::pool::threads;
use crate::run::execution::simulation::{Provisions, Simulation};
use std::sync::{Arc, Mutex, PoisonError};
use winstorm_base::{SimTime, SortedMap, SortedSet};
use winstorm_scenario::Plan;

/// The largest number of snapshots of one run. More would save less than they cost.
const COUNT_MAX: u64 = 64;
/// The most memory, in bytes, that any command spends on the snapshots of a run.
const BUDGET_MAX: u64 = 1 << 30;
/// The memory for the snapshots of a search or diagnosis, as a multiple of that of one run.
const BUDGET_OF_TRIALS: u64 = 3;

/// The snapshots of one run.
///
/// A run fills them if they are its [`snapshots`](crate::RunOptions::snapshots), and a later run
/// uses them if it [`resumes_from`](crate::RunOptions::resumes_from) them. They never change a
/// result. A time at which the world cannot be cloned gets no snapshot.
#[derive(Default)]
pub struct Snapshots {
    times: SortedSet<SimTime>,
    spare_faults: u32,
    spare_steps: u32,
    /// The plan of the run that has filled the snapshots.
    plan: Option<Arc<Plan>>,
    /// A world has caches that reading fills, so only one thread at a time may clone it.
    taken: SortedMap<SimTime, Arc<Mutex<Simulation>>>,
}

impl Snapshots {
    /// Asks for a snapshot just before the events of each of `times`. A run that resumes from one
    /// can have up to `spare_faults` more faults.
    pub fn at(times: impl IntoIterator<Item = SimTime>, spare_faults: u32) -> Snapshots {
        let times = times.into_iter().filter(|&time| time > SimTime::ZERO).collect();
        Snapshots { times, spare_faults, ..Snapshots::default() }
    }

    /// Lets a run that resumes from a snapshot have up to `spare_steps` more steps too. The events that steps
    /// cause then have other IDs, so the digests are not those of a run without snapshots. All else is.
    #[must_use]
    pub fn with_spare_steps(self, spare_steps: u32) -> Snapshots {
        Snapshots { spare_steps, ..self }
    }

    /// Returns how many snapshots of `plan` may be kept, by its [estimate](Plan::memory).
    /// `available` is the machine's free memory in bytes, if that is known.
    pub fn count_max(plan: &Plan, available: Option<u64>) -> usize {
        if plan.has_programs() {
            return 0;
        }
        let memory = plan.memory();
        let of_runs = memory.bytes.saturating_mul(threads() as u64);
        // The estimate can be off by a factor of two, and two sets of snapshots can exist at once.
        let budget = available.unwrap_or(u64::MAX).saturating_sub(of_runs) / 4;
        (budget.min(BUDGET_MAX) / memory.bytes_per_snapshot()).min(COUNT_MAX) as usize
    }

    /// Like [`Snapshots::count_max`], within the smaller budget of a search or diagnosis.
    pub(crate) fn count_for_trials(plan: &Plan, available: Option<u64>) -> usize {
        let memory = plan.memory();
        let count = memory.bytes.saturating_mul(BUDGET_OF_TRIALS) / memory.bytes_per_snapshot();
        Snapshots::count_max(plan, available).min(count as usize)
    }

    /// Returns the start of each fault of `plan` with `seed`, except those that wait for a trigger.
    /// The faults that the scenario lists last come first.
    pub fn fault_times(plan: &Plan, seed: u64) -> Vec<SimTime> {
        let course = Course { seed, ..Course::default() };
        let mut all = Schedule::new(plan, &course, &SortedMap::new()).occurrences;
        winstorm_base::sort_by_key(&mut all, |occurrence| std::cmp::Reverse(occurrence.fault));
        all.iter().map(|occurrence| occurrence.from).collect()
    }

    /// Returns the times of the snapshots that have been taken, in order.
    pub fn times(&self) -> impl Iterator<Item = SimTime> {
        self.taken.keys().copied()
    }

    /// Returns what a simulation needs in order to fill the snapshots, if any are wanted.
    pub(crate) fn provisions(&self) -> Option<Provisions> {
        Some(Provisions {
            first_snapshot: *self.times.first()?,
            spare_faults: self.spare_faults,
            spare_steps: self.spare_steps,
        })
    }

    /// Returns the first time after `time` at which a snapshot is wanted, or `SimTime::MAX`.
    pub(crate) fn next_after(&self, time: SimTime) -> SimTime {
        self.times.iter().copied().find(|&next| next > time).unwrap_or(SimTime::MAX)
    }

    /// Clones the paused `simulation` if a snapshot of its time is wanted.
    pub(crate) fn offer(&mut self, simulation: &Simulation) {
        let driver = &simulation.state.driver;
        self.plan.get_or_insert_with(|| driver.plan.clone());
        let time = simulation.paused_at;
        if self.times.contains(&time)
            && !self.taken.contains_key(&time)
            && let Some(copy) =
                simulation.try_clone(&driver.course, simulation.state.observers.recorded)
        {
            self.taken.insert(time, Arc::new(Mutex::new(copy)));
        }
    }

    /// Shares the wanted snapshots of `parent` up to the time at which a run has `resumed` from it.
    pub(crate) fn inherit(&mut self, parent: &Snapshots, resumed: SimTime) {
        for (&time, snapshot) in parent.taken.range(..=resumed) {
            if self.times.contains(&time) {
                self.taken.insert(time, snapshot.clone());
            }
        }
    }

    /// Branches from the latest snapshot that a run of `plan` until `end` would pass through.
    pub(crate) fn branch(
        &self,
        plan: &Arc<Plan>,
        course: &Course,
        recorded: Recorded,
        end: SimTime,
    ) -> Option<Simulation> {
        if !self.plan.as_ref()?.is_continued_by(plan) {
            return None;
        }
        self.taken.range(..=end).rev().find_map(|(_, snapshot)| {
            // A snapshot is only read, so a panic cannot have left it half changed.
            snapshot.lock().unwrap_or_else(PoisonError::into_inner).branch(plan, course, recorded)
        })
    }
}
