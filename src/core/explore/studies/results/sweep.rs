//! The result of a sweep: one row per run, small enough that ten thousand fit in memory.
//!
//! A row holds verdicts, metrics and failures. Time series are kept only as [`SampledSeries`]
//! values, and only for the first [`LINES_SEEDS_MAX`] seeds. Rows are sorted by combination and
//! seed regardless of which worker ran them, so merging the shards of a sweep reproduces the whole.
//!
//! A sweep is built in two phases. While runs are added, rows and metrics are in order of arrival.
//! [`Sweep::finish`] then sorts both and renumbers the metrics, so a metric index from before that
//! call is invalid afterwards. Add metrics only through [`Sweep::metric_id`], which keeps the list
//! and its index by name in step.

use super::assumptions::RowAssumptions;
use super::failures::RowFailure;
use super::sampled::SampledSeries;
use std::ops::RangeInclusive;
use winstorm_base::{Build, SimDuration, SimTime, SortedMap, SortedSet, sort_by_key};
use winstorm_scenario::metrics::RunResult;
use winstorm_scenario::metrics::Violation;
use winstorm_scenario::metrics::catalogue::{Catalogue, InvariantGroup};
use winstorm_scenario::metrics::definition::MetricDefinition;
use winstorm_scenario::metrics::impact::Impact;
use winstorm_scenario::metrics::{Dispersion, Metric};
use winstorm_scenario::metrics::{ExpectationKind, FaultSpan, Verdict};

/// The number of seeds whose time series are kept; enough for a stable median.
pub const LINES_SEEDS_MAX: u64 = 100;
/// The expectation name under which a failed assertion in winstorm itself is reported.
pub const INTERNAL_EXPECTATION: &str = "winstorm has no internal error";

/// The results of running a scenario with many seeds and settings.
#[derive(Clone, PartialEq, Debug)]
pub struct Sweep {
    /// The definitions by which reports name and rank the metrics of this sweep.
    pub catalogue: Catalogue,
    /// The scenario's title.
    pub title: String,
    /// The inclusive range of seeds.
    pub seeds: RangeInclusive<u64>,
    /// The shard as `(number, count)`, numbered from 1, or `None` for a whole sweep.
    pub shard: Option<(u32, u32)>,
    /// The `--set` and `--vary` options of the command that produced the sweep, with their values.
    pub options: Vec<String>,
    /// The names of the settings that vary.
    pub axes: Vec<String>,
    /// The combinations of settings, in order.
    pub combinations: Vec<Combination>,
    /// The titles of the expectations of all combinations, in file order.
    pub expectations: Vec<String>,
    /// The names of the metrics that the expectations test.
    pub expected_metrics: Vec<String>,
    /// The `(name, unit)` of every metric, sorted by name after [`Sweep::finish`].
    pub metrics: Vec<(String, String)>,
    /// The result of each run.
    pub rows: Vec<Row>,
    /// The total number of runs, if this value combines separate sweeps for comparison; otherwise
    /// `None`.
    ///
    /// The total is stored because such sweeps need not share a seed range. In a comparison, the
    /// first axis identifies the sweep that each combination came from.
    pub compared: Option<u64>,
    /// Whether a time budget or a failure shortened [`Sweep::seeds`]. Set only if an
    /// expectation has `in = "some-run"`, because no other verdict depends on the seeds left out.
    pub ended_early: bool,
    /// The index in `metrics` of each metric, by name.
    ids: SortedMap<String, u32>,
}

/// A combination of settings in a sweep.
#[derive(Clone, PartialEq, Debug)]
pub struct Combination {
    /// The scenario file's path as it was given. The same file may have a different path on another
    /// computer.
    pub scenario: String,
    /// The digest of the expanded plan, which covers everything simulated. `None` for a single run.
    pub plan: Option<u64>,
    /// The build of winstorm that ran the combination.
    pub build: Build,
    /// The external programs that take part.
    pub programs: Vec<winstorm_scenario::metrics::ProgramIdentity>,
    /// The value on each axis.
    pub values: Vec<String>,
    /// All overrides, as `path=value`.
    pub overrides: Vec<String>,
    /// Descriptions of the scenario settings that are set or removed by the named alternatives
    /// chosen for this combination.
    pub changes: Vec<String>,
    /// The simulated duration of each run.
    pub duration: SimDuration,
    /// The faults and their times, if they were the same in all runs.
    pub faults: CommonFaults,
}

/// Whether all runs of one combination of sweep settings had the same faults, and if so, which.
#[derive(Clone, PartialEq, Debug)]
pub enum CommonFaults {
    /// No run has been added yet.
    Unknown,
    /// Every run had these faults at the same times.
    Same(Vec<FaultSpan>),
    /// The faults differed between runs.
    Different,
}

/// The result of one run in a sweep.
#[derive(Clone, PartialEq, Debug)]
pub struct Row {
    /// The index of the run's combination.
    pub combination: u32,
    /// The seed of the run.
    pub seed: u64,
    /// The overall verdict of the run.
    pub verdict: Verdict,
    /// The digest over every event.
    pub digest: u64,
    /// The number of events dispatched.
    pub events: u64,
    /// The verdicts, each with the index of its expectation.
    pub verdicts: Vec<(u32, Verdict)>,
    /// The failures.
    pub failures: Vec<RowFailure>,
    /// The inconclusive expectations, as `(index, reason)`.
    pub inconclusive: Vec<(u32, String)>,
    /// The caveats of the verdicts, as `(expectation index, caveat)`.
    pub caveats: Vec<(u32, String)>,
    /// The assumptions of the run, and what their alternatives change.
    pub assumptions: RowAssumptions,
    /// The metric values, each with its index in [`Sweep::metrics`].
    pub figures: Vec<(u32, MetricValues)>,
    /// The names of the metrics that are headlines in [`RunResult::account`].
    pub headlines: Vec<String>,
    /// Whether the run had no expectations and violated no invariant, so that reports state no verdict.
    pub is_done: bool,
    /// See [`RunResult::first_disturbance`].
    pub first_disturbance: Option<SimTime>,
    /// The sampled time series of the run. Only the runs with the first seeds of a sweep keep their
    /// series.
    pub lines: Vec<SampledSeries>,
    /// The impact of a change, if the scenario requests it.
    pub impact: Option<Impact>,
    /// The indices of the expectations that only some run has to reach. They do not count towards
    /// [`Row::verdict`].
    pub for_some_run: Vec<u32>,
}

impl Row {
    /// See [`RunResult::stated_verdict`].
    pub fn stated_verdict(&self) -> Option<Verdict> {
        (!self.is_done).then_some(self.verdict)
    }

    /// Returns the row of a run that has recorded nothing, and so counts as failed.
    fn empty(combination: usize, seed: u64) -> Row {
        Row {
            combination: combination as u32,
            seed,
            verdict: Verdict::Fail,
            digest: 0,
            events: 0,
            verdicts: Vec::new(),
            failures: Vec::new(),
            inconclusive: Vec::new(),
            caveats: Vec::new(),
            assumptions: RowAssumptions::default(),
            figures: Vec::new(),
            headlines: Vec::new(),
            is_done: false,
            first_disturbance: None,
            lines: Vec::new(),
            impact: None,
            for_some_run: Vec::new(),
        }
    }

    /// Returns `true` if winstorm panicked during the run, in which case the row has no other
    /// results.
    pub fn panicked(&self) -> bool {
        self.failures.iter().any(|failure| failure.expectation.is_none())
    }
}

/// The values of one metric in one run.
#[derive(Clone, PartialEq, Default, Debug)]
pub struct MetricValues {
    /// The number of recorded values.
    pub n: u64,
    /// Smallest value.
    pub min: f64,
    /// Median.
    pub p50: f64,
    /// 90th percentile.
    pub p90: f64,
    /// 99th percentile.
    pub p99: f64,
    /// Largest value.
    pub max: f64,
    /// The mean, deviation and bins of a distribution; `None` for a single number.
    pub dispersion: Option<Box<Dispersion>>,
    /// See [`Metric::is_lower_bound`].
    pub is_lower_bound: bool,
    /// See `metric_caveats` in [`RunResult::doubts`].
    pub caveat: Option<Box<str>>,
}

impl MetricValues {
    /// Creates the values of a metric that is a single number.
    pub fn single(value: f64) -> MetricValues {
        let [min, p50, p90, p99, max] = [value; 5];
        MetricValues { n: 1, min, p50, p90, p99, max, ..MetricValues::default() }
    }

    /// Returns `true` if the metric has exactly one value.
    pub fn is_single(&self) -> bool {
        self.n == 1 && self.min == self.max
    }
}

/// The outcome of a run, as returned by a worker.
pub enum FinishedRun {
    /// The run completed, with this result and these sampled series. Host digests and histograms
    /// may be omitted.
    Result(Box<RunResult>, Vec<SampledSeries>),
    /// The run panicked or made no progress in simulated time. The string is the message.
    Aborted(String),
}

/// A group of built-in invariants that a run checked.
struct CheckedGroup<'a> {
    /// The index of the group's title in [`Sweep::expectations`].
    id: u32,
    invariants: &'a InvariantGroup,
}

/// The verdicts of one expectation over the runs of one combination.
#[derive(Copy, Clone)]
enum Evidence<'a> {
    /// Every run was inconclusive.
    Inconclusive { first_reason: &'a str },
    /// At least one run passed or failed.
    Conclusive,
}

impl Sweep {
    /// Creates a sweep with no runs.
    pub fn new(
        catalogue: Catalogue,
        title: String,
        seeds: RangeInclusive<u64>,
        axes: Vec<String>,
        combinations: Vec<Combination>,
        expectations: Vec<String>,
    ) -> Sweep {
        Sweep {
            catalogue,
            title,
            seeds,
            shard: None,
            options: Vec::new(),
            axes,
            combinations,
            expectations,
            expected_metrics: Vec::new(),
            metrics: Vec::new(),
            rows: Vec::new(),
            compared: None,
            ended_early: false,
            ids: SortedMap::new(),
        }
    }

    /// Returns the number of runs planned for the sweep, or for this shard of it.
    pub fn planned(&self) -> u64 {
        if let Some(total) = self.compared {
            return total;
        }
        let seeds = (self.seeds.end() - self.seeds.start()).saturating_add(1);
        let total = seeds.saturating_mul(self.combinations.len() as u64);
        match self.shard {
            None => total,
            // The first `total % count` shards have one run more than the others.
            Some((number, count)) => {
                (total + u64::from(count) - u64::from(number)) / u64::from(count)
            }
        }
    }

    /// Adds a finished run as a new row.
    pub fn add(&mut self, combination: usize, seed: u64, finished: FinishedRun) {
        match finished {
            FinishedRun::Result(result, lines) => {
                self.add_result(combination, seed, &result, lines)
            }
            FinishedRun::Aborted(message) => {
                let failures = vec![RowFailure::aborted(message)];
                self.rows.push(Row { failures, ..Row::empty(combination, seed) });
            }
        }
    }

    /// Adds a run that has a `result` as a new row. `lines` are its time series.
    pub fn add_result(
        &mut self,
        combination: usize,
        seed: u64,
        result: &RunResult,
        lines: Vec<SampledSeries>,
    ) {
        let mut row = Row {
            digest: result.digest,
            events: result.events,
            figures: Vec::with_capacity(result.metrics.len() + result.zeros.len()),
            headlines: result
                .account
                .headlines
                .iter()
                .map(|headline| headline.metric.clone())
                .collect(),
            is_done: result.stated_verdict().is_none(),
            first_disturbance: result.first_disturbance(),
            lines,
            impact: result.impact.clone(),
            assumptions: RowAssumptions::of(result),
            ..Row::empty(combination, seed)
        };
        self.combinations[combination].faults.add(&result.faults);
        self.record_verdicts(result, &mut row);
        self.record_metrics(result, &mut row);
        self.rows.push(row);
    }

    /// Copies the zeros of `result` into `row`, and its metrics unless they are empty or not finite.
    fn record_metrics(&mut self, result: &RunResult, row: &mut Row) {
        let mut next_id = 0;
        let measured =
            result.metrics.iter().filter(|metric| metric.n > 0 && metric.max.is_finite());
        for metric in measured.chain(&result.zeros) {
            let Metric { ref name, n, min, p50, p90, p99, max, is_lower_bound, .. } = *metric;
            let caveat =
                result.doubts.metric_caveats.get(name).map(|caveat| caveat.as_str().into());
            let dispersion = metric.dispersion.clone();
            let figures =
                MetricValues { n, min, p50, p90, p99, max, dispersion, is_lower_bound, caveat };
            // Runs list their metrics in nearly the same order, which saves most lookups by name.
            let id = match self.metrics.get(next_id as usize) {
                Some((next_name, _)) if next_name == name => next_id,
                _ => self.metric_id(name, &metric.unit),
            };
            row.figures.push((id, figures));
            next_id = id + 1;
        }
    }

    /// Returns the groups of invariants whose violations `result` counts, if they are among the
    /// expectations. `ids` holds the index of each expectation by title.
    fn checked_groups(
        &self,
        result: &RunResult,
        ids: &SortedMap<&str, u32>,
    ) -> Vec<CheckedGroup<'_>> {
        let mut groups = Vec::new();
        for invariants in self.catalogue.invariants() {
            let counter = invariants.violations;
            let is_counted =
                result.metrics.iter().any(|metric| counter.parts(&metric.name).is_some());
            if is_counted && let Some(&id) = ids.get(invariants.title) {
                groups.push(CheckedGroup { id, invariants });
            }
        }
        groups
    }

    /// Copies the verdicts of `result` into `row`. The built-in invariants of a protocol share one
    /// verdict, under the title of their group.
    fn record_verdicts(&self, result: &RunResult, row: &mut Row) {
        // The tables of `winstorm run` are a sweep of one run, which must keep that run's verdict.
        let is_sweep = self.combinations[row.combination as usize].plan.is_some();
        row.verdict = if is_sweep { result.verdict_in_sweep() } else { result.verdict() };

        let ids = SortedMap::from_iter(self.expectations.iter().map(String::as_str).zip(0..));
        let groups = self.checked_groups(result, &ids);
        // The position of each expectation in `row.verdicts`.
        let mut places = vec![None; self.expectations.len()];
        // A group passes unless one of the outcomes below violates one of its invariants.
        row.verdicts.extend(groups.iter().map(|group| (group.id, Verdict::Pass)));
        for (place, group) in groups.iter().enumerate() {
            places[group.id as usize] = Some(place);
        }

        for (index, outcome) in (0..).zip(&result.expectations) {
            let name = outcome.title();
            let rule = outcome.violation.as_ref().and_then(|violation| violation.invariant);
            let group =
                rule.and_then(|rule| groups.iter().find(|group| group.invariants.contains(rule)));
            let id = match (ids.get(name.as_str()), group) {
                (Some(&id), _) => id,
                (None, Some(group)) => group.id,
                // A history may report a violation that belongs to no group of invariants.
                (None, None) => continue,
            };
            let place = *places[id as usize].get_or_insert_with(|| {
                row.verdicts.push((id, outcome.verdict));
                row.verdicts.len() - 1
            });
            let (_, worst) = &mut row.verdicts[place];
            *worst = outcome.verdict.max(*worst);

            row.caveats.extend(outcome.caveats.iter().map(|caveat| (id, caveat.clone())));
            match outcome.verdict {
                _ if is_sweep && outcome.kind == ExpectationKind::ReachInSomeRun => {
                    row.for_some_run.push(id)
                }
                Verdict::Fail => {
                    let cause = result.causes.iter().find(|cause| cause.expectation == index);
                    let signature = cause.map(|cause| cause.signature.clone());
                    let own = || outcome.violation.as_ref().map(Violation::signature);
                    row.failures.push(RowFailure {
                        expectation: Some(id),
                        name,
                        detail: outcome.describe(),
                        signature: signature.or_else(own).unwrap_or_default(),
                        cause: cause.map(|cause| cause.summary.clone()),
                    });
                }
                Verdict::Inconclusive => row.inconclusive.push((id, outcome.describe())),
                Verdict::Pass => {}
            }
        }
    }

    /// Returns the index of the metric `name`, adding the metric if it is new.
    pub fn metric_id(&mut self, name: &str, unit: &str) -> u32 {
        if let Some(&id) = self.ids.get(name) {
            return id;
        }
        let id = self.metrics.len() as u32;
        self.metrics.push((name.to_string(), unit.to_string()));
        self.ids.insert(name.to_string(), id);
        id
    }

    /// Adds explicit zeros for counters that a run reports only when they are non-zero, such as
    /// `events.ID`. A zero is added only to runs in which the counter could have been recorded.
    fn fill_unseen_counts(&mut self) {
        let counter =
            |name: &str| self.catalogue.find(name).filter(|metric| metric.is_counted_when_seen());
        let counters = Vec::from_iter(self.metrics.iter().map(|(name, _)| counter(name)));
        // A history that can record such a counter always records others with the same stem:
        // `cluster.violations` accompanies `cluster.violated.INVARIANT`, and any metric at all
        // accompanies `events.ID`.
        let mut by_stem: SortedMap<&str, Vec<u32>> = SortedMap::new();
        for ((id, (name, _)), definition) in (0..).zip(&self.metrics).zip(&counters) {
            let Some(definition) = definition else { continue };
            by_stem.entry(counter_stem(name, definition)).or_default().push(id);
        }

        // The index of the latest row that has each metric.
        let mut seen_in = vec![usize::MAX; self.metrics.len()];
        for (index, row) in self.rows.iter_mut().enumerate() {
            for &(id, _) in &row.figures {
                seen_in[id as usize] = index;
            }
            for (stem, ids) in &by_stem {
                let is_companion = |&(id, _): &(u32, _)| {
                    let (name, _) = &self.metrics[id as usize];
                    counters[id as usize].is_none() && name.starts_with(stem)
                };
                if row.figures.iter().any(is_companion) {
                    let unseen = ids.iter().filter(|&&id| seen_in[id as usize] != index);
                    let zeros = Vec::from_iter(unseen.map(|&id| (id, MetricValues::single(0.0))));
                    row.figures.reserve_exact(zeros.len());
                    row.figures.extend(zeros);
                }
            }
        }
    }

    /// Returns the number of distinct seeds run, and whether every combination was run with all of
    /// them. Call [`Sweep::finish`] first.
    pub fn seeds_run(&self) -> (u64, bool) {
        let seeds = |combination: usize| self.rows_of(combination).iter().map(|row| row.seed);
        if (1..self.combinations.len()).all(|combination| seeds(combination).eq(seeds(0))) {
            return (self.rows_of(0).len() as u64, true);
        }
        let distinct_seeds: SortedSet<u64> = self.rows.iter().map(|row| row.seed).collect();
        (distinct_seeds.len() as u64, false)
    }

    /// Sorts the rows and metrics into an order that does not depend on which worker ran what, or
    /// when.
    pub fn finish(&mut self) {
        self.fill_unseen_counts();
        self.metrics.sort();
        let mut new_ids = vec![0; self.metrics.len()];
        // `ids` iterates by name, which is now also the order of `metrics`.
        for (new_id, id) in (0..).zip(self.ids.values_mut()) {
            new_ids[*id as usize] = new_id;
            *id = new_id;
        }
        for row in &mut self.rows {
            for (id, _) in &mut row.figures {
                *id = new_ids[*id as usize];
            }
            sort_by_key(&mut row.figures, |(id, _)| *id);
            sort_by_key(&mut row.verdicts, |(id, _)| *id);
        }
        sort_by_key(&mut self.rows, |row| (row.combination, row.seed));
    }

    /// Returns the rows of a combination. Call [`Sweep::finish`] first.
    pub fn rows_of(&self, combination: usize) -> &[Row] {
        let from = self.rows.partition_point(|row| (row.combination as usize) < combination);
        let until = self.rows.partition_point(|row| row.combination as usize <= combination);
        &self.rows[from..until]
    }

    /// Returns the values of each of [`Sweep::metrics`], in the order of their rows and with the
    /// indices of those rows.
    pub fn columns(&self) -> Vec<Vec<(usize, &MetricValues)>> {
        let mut columns = vec![Vec::new(); self.metrics.len()];
        for (index, row) in self.rows.iter().enumerate() {
            for (id, values) in &row.figures {
                columns[*id as usize].push((index, values));
            }
        }
        columns
    }

    /// Returns the label and the worst-case impact of each combination that requests an impact
    /// analysis.
    pub fn impacts(&self) -> Vec<(String, Impact)> {
        let mut impacts = Vec::new();
        for (index, combination) in self.combinations.iter().enumerate() {
            let of_runs = self.rows_of(index).iter().filter_map(|row| row.impact.as_ref());
            if let Some(worst) = Impact::worst_of(of_runs) {
                impacts.push((combination.label(&self.axes), worst));
            }
        }
        impacts
    }

    /// Returns the [outcome](Sweep::outcome) that reports state. A complete sweep without expectations has
    /// none: it is merely done.
    pub fn stated_verdict(&self) -> Option<Verdict> {
        let outcome = self.outcome();
        (outcome != Verdict::Pass || self.rows.iter().any(|row| !row.is_done)).then_some(outcome)
    }

    /// Returns `true` if the sweep has an impact analysis but no expectations.
    pub fn is_impact_only(&self) -> bool {
        self.stated_verdict().is_none() && self.rows.iter().any(|row| row.impact.is_some())
    }

    /// Returns the overall verdict of the runs that the sweep contains.
    ///
    /// The verdict is a failure if any run failed. Otherwise, it is inconclusive if there are no
    /// runs or if some expectation was inconclusive in every run of one setting. In all other cases,
    /// the sweep passes. The result table reports the number of inconclusive runs separately.
    /// The verdict is never better than any of [`Sweep::some_run_results`].
    pub fn verdict(&self) -> Verdict {
        if self.rows.iter().any(|row| row.verdict == Verdict::Fail) {
            return Verdict::Fail;
        }
        let of_runs = if self.rows.is_empty() || !self.always_inconclusive().is_empty() {
            Verdict::Inconclusive
        } else {
            Verdict::Pass
        };
        self.some_run_results().iter().map(|result| result.verdict).fold(of_runs, Verdict::max)
    }

    /// Returns the expectations that were inconclusive in every run of a setting, as
    /// `(index, setting, first reason)`. An expectation that no setting could evaluate is listed
    /// once, without a setting.
    pub fn always_inconclusive(&self) -> Vec<(u32, Option<String>, &str)> {
        let mut verdicts = self.rows.iter().flat_map(|row| &row.verdicts);
        if verdicts.all(|&(_, verdict)| verdict != Verdict::Inconclusive) {
            return Vec::new();
        }

        let mut inconclusive = Vec::new();
        for (&id, by_combination) in self.evidence().iter() {
            let is_ever_conclusive =
                by_combination.values().any(|evidence| matches!(evidence, Evidence::Conclusive));
            for (&combination, &evidence) in by_combination.iter() {
                let Evidence::Inconclusive { first_reason } = evidence else { continue };
                if !is_ever_conclusive {
                    inconclusive.push((id, None, first_reason));
                    break;
                }
                let setting = self.combinations[combination as usize].label(&self.axes);
                inconclusive.push((id, Some(setting), first_reason));
            }
        }
        inconclusive
    }

    /// Returns the evidence by expectation index, and then by combination index. Expectations that
    /// only some run has to reach are left out.
    fn evidence(&self) -> SortedMap<u32, SortedMap<u32, Evidence<'_>>> {
        let mut by_expectation: SortedMap<u32, SortedMap<u32, Evidence<'_>>> = SortedMap::new();
        for row in &self.rows {
            // In reverse, so that the first reason of each expectation is kept.
            let reasons = SortedMap::from_iter(
                row.inconclusive.iter().rev().map(|(id, why)| (*id, why.as_str())),
            );
            for &(id, verdict) in &row.verdicts {
                if row.for_some_run.contains(&id) {
                    continue;
                }
                let first_reason = reasons.get(&id).copied().unwrap_or_default();
                let by_combination = by_expectation.entry(id).or_default();
                let evidence = by_combination
                    .entry(row.combination)
                    .or_insert(Evidence::Inconclusive { first_reason });
                if verdict != Verdict::Inconclusive {
                    *evidence = Evidence::Conclusive;
                }
            }
        }
        by_expectation
    }

    /// Returns the builds that made the runs. Only a comparison can have several.
    pub fn builds(&self) -> SortedSet<&Build> {
        self.combinations.iter().map(|combination| &combination.build).collect()
    }

    /// Returns `true` if winstorm panicked in any run.
    pub fn panicked(&self) -> bool {
        self.rows.iter().any(Row::panicked)
    }

    /// Returns the number of planned runs that have no row.
    pub fn missing(&self) -> u64 {
        self.planned().saturating_sub(self.rows.len() as u64)
    }

    /// Returns the verdict, downgrading a pass to inconclusive if runs are missing.
    pub fn outcome(&self) -> Verdict {
        match self.verdict() {
            Verdict::Pass if self.missing() > 0 => Verdict::Inconclusive,
            verdict => verdict,
        }
    }
}

impl CommonFaults {
    /// Merges in the faults of one more run, keeping only the details that all runs share. Packet
    /// counts are cleared, as are the affected hosts if they differ.
    pub fn add(&mut self, spans: &[FaultSpan]) {
        let is_same = |known: &[FaultSpan]| {
            known.len() == spans.len() && known.iter().zip(spans).all(|(a, b)| a.is_like(b))
        };
        match self {
            CommonFaults::Unknown => *self = CommonFaults::Same(spans.to_vec()),
            CommonFaults::Same(known) if is_same(known) => {
                for (known, span) in known.iter_mut().zip(spans) {
                    if known.hit != span.hit {
                        known.hit.clear();
                    }
                    known.packets = None;
                }
            }
            _ => *self = CommonFaults::Different,
        }
    }
}

/// Returns the part of the counter `name` before the last two components of its definition:
/// `cluster.` for `cluster.violated.INVARIANT`, and nothing for `events.ID`.
fn counter_stem<'a>(name: &'a str, definition: &MetricDefinition) -> &'a str {
    let second_last = definition.name.rsplit('.').nth(1).unwrap_or_default();
    name.find(&format!("{second_last}.")).map_or("", |end| &name[..end])
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;
    use winstorm_scenario::metrics::{ExpectationResult, Heading};
    use winstorm_scenario::{Instrumentation, Plugin, Plugins};

    fn combination(value: &str) -> Combination {
        Combination {
            scenario: "a.toml".into(),
            plan: Some(7),
            build: Build { version: "1".into(), id: None },
            programs: Vec::new(),
            values: vec![value.into()],
            overrides: vec![format!("vary.design={value}")],
            changes: vec!["without host.a".into()],
            duration: SimDuration::from_secs(240),
            faults: CommonFaults::Unknown,
        }
    }

    pub(in crate::studies::results) fn empty() -> Sweep {
        let combinations = vec![combination("one"), combination("two")];
        let (axes, expectations) = (vec!["design".into()], vec!["it holds".into()]);
        Sweep::new(Default::default(), "t".into(), 1..=10, axes, combinations, expectations)
    }

    pub(in crate::studies::results) fn result(seed: u64, fails: bool, extra: &str) -> FinishedRun {
        let verdict = if fails { Verdict::Fail } else { Verdict::Pass };
        let detail = format!("{seed} of 812 at 09:0{seed}:00.100");
        let metric = |name: &str, value| Metric { name: name.into(), ..BROKEN.count(&[], value) };
        let expectations = vec![outcome("it holds", verdict, detail)];
        let metrics = vec![metric("time", seed as f64), metric(extra, 1.0)];
        let result = RunResult { seed, expectations, metrics, ..RunResult::default() };
        FinishedRun::Result(Box::new(result), Vec::new())
    }

    fn outcome(name: &str, verdict: Verdict, detail: String) -> ExpectationResult {
        let (name, kind) = (name.into(), ExpectationKind::Always);
        ExpectationResult { name, kind, verdict, detail, caveats: Vec::new(), violation: None }
    }

    #[test]
    fn a_sweep_is_conclusive_if_each_expectation_was_evaluated_at_least_once() {
        let run = |verdict| {
            let one = |name, verdict| outcome(name, verdict, String::new());
            let expectations = vec![one("it holds", verdict), one("so does that", Verdict::Pass)];
            let result = RunResult { expectations, ..RunResult::default() };
            FinishedRun::Result(Box::new(result), Vec::new())
        };
        let mut sweep = empty();
        sweep.expectations.push("so does that".into());
        assert_eq!(sweep.verdict(), Verdict::Inconclusive, "nothing has run");
        sweep.add(0, 1, run(Verdict::Inconclusive));
        assert_eq!(sweep.verdict(), Verdict::Inconclusive, "one of two is not enough");
        sweep.add(0, 2, run(Verdict::Pass));
        assert_eq!(sweep.verdict(), Verdict::Pass);
        sweep.add(0, 3, run(Verdict::Fail));
        assert_eq!(sweep.verdict(), Verdict::Fail);
        let mut silent = empty();
        silent.expectations.clear();
        silent.add(0, 1, FinishedRun::Result(Box::default(), Vec::new()));
        assert_eq!(silent.verdict(), Verdict::Pass, "a sweep without expectations passes");
    }

    winstorm_scenario::metrics::definition::metrics! {
        BROKEN = "cluster.violated.INVARIANT", "Violations", "1", Less, always, "Violations of one invariant.";
    }

    #[test]
    fn events_that_a_run_did_not_see_count_0_there() {
        static PLUGIN: Plugin = Plugin {
            instrumentation: Instrumentation {
                metrics: &[(Heading::FAILOVER, METRICS)],
                ..Instrumentation::EMPTY
            },
            ..Plugin::named("cluster")
        };
        let plugins = Plugins::default().with(&PLUGIN).unwrap();
        let mut sweep = Sweep { catalogue: plugins.catalogue().clone(), ..empty() };
        sweep.add(0, 1, result(1, false, "events.4319"));
        sweep.add(0, 2, result(2, false, "cluster.violated.one-owner"));
        sweep.add(0, 3, result(3, false, "cluster.violations"));
        sweep.finish();
        let figure = |row: usize, name: &str| {
            let id = sweep.metrics.iter().position(|(own, _)| own == name).unwrap() as u32;
            let row = &sweep.rows[row].figures;
            row.iter().find(|(own, _)| *own == id).map(|(_, f)| f.max)
        };
        let events = [0, 1, 2].map(|row| figure(row, "events.4319"));
        assert_eq!(events, [Some(1.0), Some(0.0), Some(0.0)]);
        let broken = [0, 1, 2].map(|row| figure(row, "cluster.violated.one-owner"));
        assert_eq!(broken, [None, Some(1.0), Some(0.0)], "the first run has no cluster");
    }
}
