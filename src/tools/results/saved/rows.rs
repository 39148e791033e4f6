//! Reads and writes the rows of a sweep, one line of JSON per run.
//!
//! Rows are written as runs finish, so completed work survives however the program ends. At the end
//! all rows are written to `rows.jsonl`, which `winstorm compare` reads.
//!
//! The first line identifies the sweep, so rows of another sweep are never accepted by accident.
//! Metrics are numbered in the order in which the lines first name them.
//!
//! [`RowJson`] is the file format. Its tuples are JSON arrays, so the order of their items is part
//! of the format, and any change but a new field with a default needs a new version of [`Format::Rows`].
//! A file may be damaged, and the reports use a row's indexes without checking them, so [`read_row`]
//! must check every index that a row holds.

use super::format::{Format, ReadError};
use super::migration::migrate_row;
use super::sweep_header::{StoredFault, SweepHeader};
use crate::json::compact;
use serde::{Deserialize, Serialize};
use std::fmt::{Display, Write};
use winstorm_explore::studies::results::assumptions::RowAssumptions;
use winstorm_explore::studies::results::failures::RowFailure;
use winstorm_explore::studies::results::sampled::{CELLS, SampledSeries};
use winstorm_explore::studies::results::sweep::{MetricValues, Row, Sweep};
use winstorm_scenario::metrics::distribution::BIN_MAX;
use winstorm_scenario::metrics::impact::Impact;
use winstorm_scenario::metrics::{Catalogue, Dispersion, FaultSpan, Verdict};

/// A stored distribution: metric index, sample count, `[min, median, p90, p99, max]` and
/// dispersion.
type StoredDistribution = (u32, u64, [f64; 5], Option<Box<Dispersion>>);

/// A stored time series: chart name, line name, unit, start and end time in seconds, and the values
/// as encoded by [`pack_values`].
type StoredSeries = (String, String, String, f64, f64, String);

/// The stored form of a [`Row`], which documents the fields that both have.
#[derive(Serialize, Deserialize)]
struct RowJson {
    combination: u32,
    seed: u64,
    verdict: RunVerdict,
    digest: String,
    events: u64,
    /// The name and unit of each metric that appears in this row but in no earlier row.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    metrics: Vec<(String, String)>,
    verdicts: Vec<(u32, Verdict)>,
    failures: Vec<RowFailure>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    inconclusive: Vec<(u32, String)>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    caveats: Vec<(u32, String)>,
    #[serde(default, skip_serializing_if = "RowAssumptions::is_empty")]
    assumptions: RowAssumptions,
    /// Scalar metrics as `(metric index, value)`.
    numbers: Vec<(u32, f64)>,
    distributions: Vec<StoredDistribution>,
    /// The indexes of the metrics whose values are lower bounds.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    lower_bounds: Vec<u32>,
    /// The caveats of metrics, as `(metric index, caveat)`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    metric_caveats: Vec<(u32, Box<str>)>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    faults: Vec<StoredFault>,
    series: Vec<StoredSeries>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    impact: Option<Impact>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    for_some_run: Vec<u32>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    headlines: Vec<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    first_disturbance_ns: Option<u64>,
}

/// Serializes the rows of one sweep incrementally.
#[derive(Default)]
pub struct RowWriter {
    /// The number of metrics whose names earlier lines already contain. Each metric's name is
    /// written only once.
    metrics_written: usize,
}

impl RowWriter {
    /// Returns the line that describes `sweep` at the start of its file of results.
    pub fn header(sweep: &Sweep) -> String {
        Format::Rows.line(&SweepHeader::of(sweep))
    }

    /// Returns the line for the latest run of a sweep in progress. `faults` are the faults of that
    /// run.
    ///
    /// # Panics
    ///
    /// Panics if the sweep has no run yet.
    pub fn row(&mut self, sweep: &Sweep, faults: &[FaultSpan]) -> String {
        let row = sweep.rows.last().expect("a row is written after its run was added");
        let metrics = sweep.metrics[self.metrics_written..].to_vec();
        self.metrics_written = sweep.metrics.len();
        encode_row(row, metrics, faults)
    }
}

/// Returns the contents of `rows.jsonl`. The header line lists all metrics and faults.
pub fn all_rows(sweep: &Sweep) -> String {
    let lines = sweep.rows.iter().map(|row| encode_row(row, Vec::new(), &[]));
    lines.fold(RowWriter::header(sweep), |all, line| all + &line)
}

/// Reads a sweep, or a single run, from the `text` of its rows.
///
/// # Errors
///
/// Returns an error if the text is malformed or has a later format.
pub fn read_sweep(catalogue: &Catalogue, text: &str) -> Result<Sweep, ReadError> {
    let mut lines = text.lines();
    let ReadHeader { mut sweep, metrics, version } =
        read_header(catalogue, lines.next().unwrap_or_default())?;

    let mut rows = Vec::new();
    for (number, line) in (2_u64..).zip(lines) {
        match read_row(line, version, &sweep, metrics.len()) {
            // The header of a finished sweep has declared all metrics.
            Some(read) if read.new_metrics.is_empty() => rows.push(read.row),
            _ => {
                let why =
                    format!("the file is damaged or cut short: line {number} is not a valid run");
                return Err(Format::Rows.error(why));
            }
        }
    }
    sweep.append(metrics, rows, 0);
    sweep.finish();
    Ok(sweep)
}

/// Reads the runs in the `journals` of an unfinished sweep, or part of one. Returns `None` if they are not
/// the journals of one sweep. A run that two journals have appears twice.
pub fn read_unfinished(catalogue: &Catalogue, journals: &[String]) -> Option<Sweep> {
    let head = journals.first()?.lines().next()?;
    let mut sweep = read_header(catalogue, head).ok()?.sweep;
    for journal in journals {
        if !is_journal_of(head, journal) {
            return None;
        }
        resume_rows(&mut sweep, journal);
    }
    sweep.finish();
    Some(sweep)
}

/// Returns whether `journal` has runs of the sweep whose header line is `head`.
pub fn is_journal_of(head: &str, journal: &str) -> bool {
    let identity = |line: &str| {
        let (header, _) = Format::Rows.parse::<SweepHeader>(line).ok()?;
        Some(compact(&header.without_paths()))
    };
    journal.lines().next().and_then(identity).is_some_and(|old| Some(old) == identity(head))
}

/// Adds the rows in `journal` to `sweep`.
///
/// # Panics
///
/// Panics if the first line of `journal` is no header. [`is_journal_of`] checks that.
pub fn resume_rows(sweep: &mut Sweep, journal: &str) {
    let mut lines = journal.lines();
    let header = Format::Rows.parse::<SweepHeader>(lines.next().unwrap_or_default());
    let (_, version) = header.expect("the journal belongs to the sweep");
    let mut metrics = Vec::new();
    let mut rows = Vec::new();
    for line in lines {
        // The runs from a damaged line onwards are executed again.
        let Some(read) = read_row(line, version, sweep, metrics.len()) else { break };
        metrics.extend(read.new_metrics);
        sweep.combinations[read.row.combination as usize].faults.add(&read.faults);
        rows.push(read.row);
    }
    sweep.append(metrics, rows, 0);
}

/// A parsed first line of a rows file.
struct ReadHeader {
    /// The sweep, without runs.
    sweep: Sweep,
    /// The name and unit of each metric that the line declares.
    metrics: Vec<(String, String)>,
    /// The version of the format, which the further lines have too.
    version: u64,
}

fn read_header(catalogue: &Catalogue, line: &str) -> Result<ReadHeader, ReadError> {
    let (header, version) = Format::Rows.parse::<SweepHeader>(line)?;
    let metrics = header.units.clone();
    let sweep = header.sweep(catalogue.clone());
    if sweep.combinations.iter().any(|setting| setting.values.len() != sweep.axes.len()) {
        return Err(Format::Rows.error("a setting does not have one value for each varied key"));
    }
    if sweep.shard.is_some_and(|(number, count)| !(1..=count).contains(&number)) {
        return Err(Format::Rows.error("the number of the part is out of range"));
    }
    Ok(ReadHeader { sweep, metrics, version })
}

/// Returns the line for `row`. `metrics` has the name and unit of each metric that the line
/// declares.
fn encode_row(row: &Row, metrics: Vec<(String, String)>, faults: &[FaultSpan]) -> String {
    let mut numbers = Vec::new();
    let mut distributions = Vec::new();
    let mut lower_bounds = Vec::new();
    let mut metric_caveats = Vec::new();
    for (id, values) in &row.figures {
        if values.is_single() && values.dispersion.is_none() {
            numbers.push((*id, values.max));
        } else {
            let figures = [values.min, values.p50, values.p90, values.p99, values.max];
            distributions.push((*id, values.n, figures, values.dispersion.clone()));
        }
        if values.is_lower_bound {
            lower_bounds.push(*id);
        }
        if let Some(caveat) = &values.caveat {
            metric_caveats.push((*id, caveat.clone()));
        }
    }

    let line = RowJson {
        combination: row.combination,
        seed: row.seed,
        verdict: row.stated_verdict().map_or(RunVerdict::Done, RunVerdict::Stated),
        digest: format!("{:016x}", row.digest),
        events: row.events,
        metrics,
        verdicts: row.verdicts.clone(),
        failures: row.failures.clone(),
        inconclusive: row.inconclusive.clone(),
        caveats: row.caveats.clone(),
        assumptions: row.assumptions.clone(),
        impact: row.impact.clone(),
        for_some_run: row.for_some_run.clone(),
        headlines: row.headlines.clone(),
        first_disturbance_ns: row.first_disturbance.map(|at| at.0),
        numbers,
        distributions,
        lower_bounds,
        metric_caveats,
        faults: faults.iter().map(StoredFault::of).collect(),
        series: row.lines.iter().map(encode_series).collect(),
    };
    compact(&line) + "\n"
}

/// The serialized form of [`Row::stated_verdict`].
#[derive(Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
enum RunVerdict {
    Done,
    #[serde(untagged)]
    Stated(Verdict),
}

/// A parsed line of a rows file.
struct ReadRow {
    row: Row,
    /// The name and unit of each metric that no earlier line has declared.
    new_metrics: Vec<(String, String)>,
    faults: Vec<FaultSpan>,
}

/// Parses one row in `version` of the format, or returns `None` if the line is malformed. `named` is the
/// number of metric names that earlier lines have declared.
fn read_row(line: &str, version: u64, sweep: &Sweep, named: usize) -> Option<ReadRow> {
    let mut line: RowJson = if version == Format::Rows.version() {
        serde_json::from_str(line).ok()?
    } else {
        let mut value = serde_json::from_str(line).ok()?;
        migrate_row(&mut value, &sweep.expectations);
        RowJson::deserialize(value).ok()?
    };
    if !line.belongs_to(sweep) {
        return None;
    }
    let figures = line.take_figures(named + line.metrics.len())?;
    let row = Row {
        combination: line.combination,
        seed: line.seed,
        verdict: match line.verdict {
            RunVerdict::Done => Verdict::Pass,
            RunVerdict::Stated(verdict) => verdict,
        },
        digest: u64::from_str_radix(&line.digest, 16).ok()?,
        events: line.events,
        verdicts: line.verdicts,
        failures: line.failures,
        inconclusive: line.inconclusive,
        caveats: line.caveats,
        assumptions: line.assumptions,
        impact: line.impact,
        for_some_run: line.for_some_run,
        headlines: line.headlines,
        is_done: matches!(line.verdict, RunVerdict::Done),
        first_disturbance: line.first_disturbance_ns.map(winstorm_base::SimTime),
        figures,
        lines: line.series.into_iter().map(decode_series).collect::<Option<_>>()?,
    };
    let faults = line.faults.into_iter().map(StoredFault::span).collect();
    Some(ReadRow { row, new_metrics: line.metrics, faults })
}

impl RowJson {
    /// Returns whether `sweep` has the combination and all expectations to which the row refers.
    fn belongs_to(&self, sweep: &Sweep) -> bool {
        let is_known = |expectation: u32| (expectation as usize) < sweep.expectations.len();
        (self.combination as usize) < sweep.combinations.len()
            && self.verdicts.iter().all(|&(id, _)| is_known(id))
            && self.failures.iter().all(|failure| failure.expectation.is_none_or(is_known))
            && self.inconclusive.iter().chain(&self.caveats).all(|&(id, _)| is_known(id))
            && self.for_some_run.iter().all(|&id| is_known(id))
    }

    /// Moves the values of the metrics out of the row, sorted by metric index. Returns `None` if an
    /// index or a histogram bin is invalid.
    fn take_figures(&mut self, metric_count: usize) -> Option<Vec<(u32, MetricValues)>> {
        let mut figures = Vec::with_capacity(self.numbers.len() + self.distributions.len());
        for (id, value) in self.numbers.drain(..) {
            figures.push((id, MetricValues::single(value)));
        }
        for (id, n, [min, p50, p90, p99, max], dispersion) in self.distributions.drain(..) {
            let values =
                MetricValues { n, min, p50, p90, p99, max, dispersion, ..MetricValues::default() };
            figures.push((id, values));
        }
        winstorm_base::sort_by_key(&mut figures, |&(id, _)| id);

        for id in self.lower_bounds.drain(..) {
            values_of(&mut figures, id)?.is_lower_bound = true;
        }
        for (id, caveat) in self.metric_caveats.drain(..) {
            values_of(&mut figures, id)?.caveat = Some(caveat);
        }

        let is_sound = figures.iter().all(|(id, values)| {
            let mut bins = values.dispersion.iter().flat_map(|dispersion| &dispersion.bins);
            (*id as usize) < metric_count && bins.all(|(bin, _)| *bin <= BIN_MAX)
        });
        is_sound.then_some(figures)
    }
}

/// Finds the values of `metric` in `figures`, which is sorted by metric index.
fn values_of(figures: &mut [(u32, MetricValues)], metric: u32) -> Option<&mut MetricValues> {
    let place = figures.binary_search_by_key(&metric, |&(id, _)| id).ok()?;
    let (_, values) = &mut figures[place];
    Some(values)
}

fn encode_series(series: &SampledSeries) -> StoredSeries {
    let SampledSeries { chart, line, unit, from, until, values } = series;
    (chart.clone(), line.clone(), unit.clone(), *from, *until, pack_values(values))
}

fn decode_series((chart, line, unit, from, until, values): StoredSeries) -> Option<SampledSeries> {
    Some(SampledSeries { chart, line, unit, from, until, values: unpack_values(&values)? })
}

/// Run-length encodes `values`, separated by spaces: `v*n` stands for `n` repetitions of `v`, and
/// `-` for a missing value.
fn pack_values(values: &[f32]) -> String {
    let mut text = String::new();
    for same in values.chunk_by(|a, b| a.to_bits() == b.to_bits()) {
        let (value, count) = (same[0], same.len());
        let space = if text.is_empty() { "" } else { " " };
        let whole = value as i32;
        let value: &dyn Display = if !value.is_finite() {
            &"-"
        } else if (1..1_000_000).contains(&whole) && whole as f32 == value {
            // Most values are counts, which are much faster to format as integers.
            &whole
        } else {
            &value
        };
        let written = match count {
            1 => write!(text, "{space}{value}"),
            _ => write!(text, "{space}{value}*{count}"),
        };
        written.expect("writing to memory cannot fail");
    }
    text
}

/// Reverses [`pack_values`]. Returns `None` unless `text` holds exactly the values of one series.
fn unpack_values(text: &str) -> Option<Vec<f32>> {
    let mut values = Vec::new();
    for part in text.split(' ') {
        let (value, times) = part.split_once('*').unwrap_or((part, "1"));
        let value = if value == "-" { f32::NAN } else { value.parse().ok()? };
        let times: usize = times.parse().ok()?;
        // Refuse a damaged count before memory is allocated for it.
        if times > CELLS + 1 {
            return None;
        }
        values.extend(std::iter::repeat_n(value, times));
    }
    (values.len() == CELLS + 1).then_some(values)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_are_packed_without_loss() {
        let mut values = vec![f32::NAN; 5];
        values.resize(CELLS, 99.7);
        values.push(0.1);
        assert_eq!(pack_values(&values), "-*5 99.7*235 0.1");
        let back = unpack_values(&pack_values(&values)).unwrap();
        assert!(back.iter().zip(&values).all(|(a, b)| a.to_bits() == b.to_bits()));
        assert!(unpack_values("1*99999999999").is_none() && unpack_values("").is_none());
    }
}
