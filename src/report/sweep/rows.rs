//! The rows of a sweep as they come, a line of JSON each, so that whatever ends the program leaves what is
//! done.
//!
//! The first line says what the sweep is; rows of another one are never taken for its own. Measures are
//! numbered in the order in which the lines first name them.

use super::json::{KeptFault, SweepHeader};
use super::tables::{packed, unpacked};
use crate::measure::impact::Impact;
use crate::measure::sampled::Sampled;
use crate::measure::sweep::{Figures, Row, Sweep};
use crate::measure::{FaultSpan, Verdict};
use crate::report::command::sweep_command;
use crate::report::json::compact;
use serde::{Deserialize, Serialize};
use std::path::Path;

#[derive(Serialize, Deserialize)]
struct RowJson {
    combination: u32,
    seed: u64,
    verdict: Verdict,
    digest: String,
    events: u64,
    /// Measures named here for the first time, with their units.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    measures: Vec<(String, String)>,
    judged: Vec<(u32, Verdict)>,
    failures: Vec<(Option<u32>, String)>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    open: Vec<(u32, String)>,
    /// Number of the measure; values; smallest, median, 90th and 99th percentile, largest.
    figures: Vec<(u32, u64, [f64; 5])>,
    faults: Vec<KeptFault>,
    /// Chart, line, unit, from when until when in seconds, and values.
    series: Vec<(String, String, String, f64, f64, String)>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    impact: Option<Impact>,
}

/// Writes down the rows of one sweep.
#[derive(Default)]
pub struct RowWriter {
    measures: usize,
}

impl RowWriter {
    /// The first line, for a sweep without runs.
    pub fn head(sweep: &Sweep) -> String {
        compact(&SweepHeader::of(sweep)) + "\n"
    }

    /// The line of the latest run of a sweep that goes on; `faults` are those of the run.
    pub fn row(&mut self, sweep: &Sweep, faults: &[FaultSpan]) -> String {
        let Some(row) = sweep.rows.last() else { return String::new() };
        let measures = sweep.measures[self.measures..].to_vec();
        self.measures = sweep.measures.len();
        let figures = |(id, f): &(u32, Figures)| (*id, f.n, [f.min, f.p50, f.p90, f.p99, f.max]);
        let series = |s: &Sampled| {
            let named = (s.chart.clone(), s.line.clone(), s.unit.clone());
            (named.0, named.1, named.2, s.from, s.until, packed(&s.values))
        };
        let line = RowJson {
            combination: row.combination,
            seed: row.seed,
            verdict: row.verdict,
            digest: format!("{:016x}", row.digest),
            events: row.events,
            measures,
            judged: row.judged.clone(),
            failures: row.failures.clone(),
            open: row.open.clone(),
            impact: row.impact.clone(),
            figures: row.figures.iter().map(figures).collect(),
            faults: faults.iter().map(KeptFault::of).collect(),
            series: row.lines.iter().map(series).collect(),
        };
        compact(&line) + "\n"
    }
}

/// Takes the rows of an unfinished sweep into one that begins as `head` says. A last line that was cut off is
/// no row.
///
/// # Errors
/// They are another sweep's: what to do about it. `folder` is where they are.
pub fn take_rows(sweep: &mut Sweep, head: &str, text: &str, folder: &Path) -> Result<(), String> {
    let Some((first, lines)) = text.split_once('\n') else {
        return Ok(()); // it was killed before it had written anything
    };
    if first != head.trim_end() {
        return Err(unfinished(first, folder));
    }
    let (mut measures, mut rows) = (Vec::new(), Vec::new());
    for line in lines.split_inclusive('\n').filter(|line| line.ends_with('\n')) {
        let Some((row, named, faults)) = read(line, sweep) else { break };
        measures.extend(named);
        if row.figures.iter().any(|(id, _)| *id as usize >= measures.len()) {
            break;
        }
        sweep.combinations[row.combination as usize].faults.add(&faults);
        rows.push(row);
    }
    sweep.append(measures, rows, 0);
    Ok(())
}

/// Why a folder with these rows is not taken, and how their sweep goes on: from their first line.
pub fn unfinished(first: &str, folder: &Path) -> String {
    let how = match serde_json::from_str::<SweepHeader>(first) {
        Ok(header) => {
            let (shard, sweep) = (header.shard, header.sweep());
            format!("finish it with `{}`", sweep_command(&sweep, shard, &[], folder))
        }
        Err(_) => "another version of winstorm began it".to_string(),
    };
    format!("it holds a sweep that is not finished; {how}, or remove the folder")
}

type ReadRow = (Row, Vec<(String, String)>, Vec<FaultSpan>);

fn read(line: &str, sweep: &Sweep) -> Option<ReadRow> {
    let line: RowJson = serde_json::from_str(line).ok()?;
    let expected = |id: u32| (id as usize) < sweep.expectations.len();
    let open = line.open.iter().map(|(id, _)| *id);
    let all = line.judged.iter().map(|(id, _)| *id).chain(line.failures.iter().filter_map(|f| f.0));
    let known = (line.combination as usize) < sweep.combinations.len();
    if !known || !all.chain(open).all(expected) {
        return None;
    }
    let figures = line
        .figures
        .into_iter()
        .map(|(id, n, [min, p50, p90, p99, max])| (id, Figures { n, min, p50, p90, p99, max }));
    let series = line.series.into_iter().map(|(chart, line, unit, from, until, values)| {
        Some(Sampled { chart, line, unit, from, until, values: unpacked(&values)? })
    });
    let row = Row {
        combination: line.combination,
        seed: line.seed,
        verdict: line.verdict,
        digest: u64::from_str_radix(&line.digest, 16).ok()?,
        events: line.events,
        judged: line.judged,
        failures: line.failures,
        open: line.open,
        impact: line.impact,
        figures: figures.collect(),
        lines: series.collect::<Option<_>>()?,
    };
    Some((row, line.measures, line.faults.into_iter().map(KeptFault::span).collect()))
}
