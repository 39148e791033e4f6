//! The results of recent trials, with which a [`TrialRunner`](crate::TrialRunner) skips repetitions.

use crate::run::execution::early_end::EarlyEnd;
use crate::run::{InternalOptions, RunOptions};
use crate::studies::plan_digest::plan_digest;
use std::collections::VecDeque;
use std::sync::Arc;
use winstorm_base::{Fork, SimTime};
use winstorm_scenario::metrics::{Note, RunResult};
use winstorm_scenario::{DrawnActions, EntryRef, Plan, WorkloadRef};

/// The limit on the estimated memory of the kept results. Beyond it, the oldest are dropped.
const CACHED_BYTES_MAX: usize = 64 << 20;
/// The estimated memory of one metric, host, event or other item of a result, with its strings.
const ITEM_BYTES: usize = 256;
/// The estimated number of recorded actions of a workload that had too many to record them all.
const WORKLOAD_ACTIONS: usize = 2000;

/// Everything that determines the result of a trial.
#[derive(PartialEq)]
pub(crate) struct TrialKey {
    plan: u64,
    seed: u64,
    until: SimTime,
    without: Vec<EntryRef>,
    imposed_ends: Vec<(String, SimTime)>,
    skipped: Vec<usize>,
    fork: Fork,
    early_end: EarlyEnd,
    charts: bool,
    records_drawn: bool,
    skips_evaluation: bool,
    // These two do not affect the run, but its result repeats them.
    name: String,
    notes: Vec<Note>,
}

impl TrialKey {
    /// Returns `None` if the trial must be executed: because something observes the run, its result
    /// is bulky, or its plan cannot be identified.
    pub(crate) fn of(name: &str, plan: &Plan, options: &RunOptions<'_>) -> Option<TrialKey> {
        // This pattern names every option, so that a new one cannot be left out of the key.
        let RunOptions {
            seed,
            until,
            ref without,
            ref skipped,
            fork,
            early_end,
            charts,
            ref drawn,
            skips_evaluation,
            ref tracers,
            lanes: false,
            details: false,
            long_timeline: false,
            capture: None,
            progress: None,
            name_history: None,
            at_end: None,
            investigation: None,
            snapshots: None,
            // These save time, and do not change the result.
            resumes_from: _,
            internal:
                InternalOptions { counted: _, has_traced_past: _, ref imposed_ends, monitor: None },
        } = *options
        else {
            return None;
        };
        if !tracers.is_empty() {
            return None;
        }
        let end = SimTime::ZERO + plan.duration;
        Some(TrialKey {
            plan: plan_digest(plan)?,
            seed: seed.unwrap_or(plan.seed),
            until: until.unwrap_or(end).min(end),
            without: without.clone(),
            imposed_ends: imposed_ends.clone(),
            skipped: skipped.clone(),
            fork,
            early_end,
            charts,
            records_drawn: drawn.is_some(),
            skips_evaluation,
            name: name.to_string(),
            notes: plan.notes.clone(),
        })
    }
}

/// A finished trial.
pub(crate) struct CachedTrial {
    pub key: TrialKey,
    pub result: Arc<RunResult>,
    /// Empty unless the trial recorded [`RunOptions::drawn`].
    pub drawn: DrawnActions,
}

/// The most recent trials, oldest first. At most a few thousand fit, so a scan is fast enough.
#[derive(Default)]
pub(crate) struct TrialCache {
    trials: VecDeque<SizedTrial>,
    bytes: usize,
}

struct SizedTrial {
    trial: CachedTrial,
    bytes: usize,
}

impl TrialCache {
    pub(crate) fn get(&self, key: &TrialKey) -> Option<&CachedTrial> {
        self.trials.iter().map(|sized| &sized.trial).rfind(|trial| trial.key == *key)
    }

    /// Keeps a `trial` of `plan`, as far as [`CACHED_BYTES_MAX`] allows.
    pub(crate) fn insert(&mut self, plan: &Plan, trial: CachedTrial) {
        let bytes = estimated_bytes(plan, &trial);
        self.bytes += bytes;
        self.trials.push_back(SizedTrial { trial, bytes });
        while self.bytes > CACHED_BYTES_MAX
            && let Some(oldest) = self.trials.pop_front()
        {
            self.bytes -= oldest.bytes;
        }
    }
}

/// Estimates the memory of a trial from the parts that grow with the scenario.
fn estimated_bytes(plan: &Plan, CachedTrial { result, drawn, .. }: &CachedTrial) -> usize {
    let mut items =
        result.metrics.len() + result.work.host_digests.len() + result.expectations.len();
    items += result.faults.len() + result.timeline.notable.len();
    items += result.impact.as_ref().map_or(0, |impact| impact.pairs.len() + impact.needs.len());
    for workload in (0..plan.workloads.len() as u32).map(WorkloadRef) {
        items += drawn.actions_of(workload).map_or(WORKLOAD_ACTIONS, <[_]>::len);
    }

    let mut bytes = size_of::<RunResult>() + size_of_val(&*result.work.events_by_time);
    for series in &result.charts.series {
        bytes += size_of_val(&*series.points);
    }
    for histogram in &result.charts.histograms {
        bytes += size_of_val(&*histogram.values);
    }
    bytes + items * ITEM_BYTES
}
