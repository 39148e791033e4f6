//! The long-format tables of `docs/reference/tables.md`, for DuckDB, polars and similar tools.
//!
//! The columns are fixed, and each table is written even if it is empty, so the files of any runs,
//! sweeps and shards can be read together. Every row identifies its run, so shards have no row in
//! common.
//!
//! Readers guess a column's type from its first rows, and take an empty column for text. Numbers
//! that need not be whole are therefore written as [`Decimal`], and an unknown number has no row
//! wherever the row would say nothing else.

use super::tables::{describe_failures, verdict_of};
use crate::files::csv::Cell::{self, Decimal, Empty, Plain, ShortDecimal, Text};
use crate::files::csv::CsvTable;
use crate::files::set::FileSet;
use crate::style::verdict_name;
use std::io::{self, Write};
use winstorm_base::SortedMap;
use winstorm_explore::studies::results::sweep::{Row, Sweep};
use winstorm_language::values::quantity;
use winstorm_results::saved::{Folder, OutputError, PendingFile};
use winstorm_scenario::metrics::Verdict;
use winstorm_scenario::metrics::distribution::edges;

/// The columns that every table begins with.
const RUN_COLUMNS: [&str; 5] = ["scenario", "combination", "setting", "plan", "seed"];

/// All long-format tables.
pub const LONG_TABLES: [LongTable; 6] = [
    LongTable {
        file: "tables/metrics.csv",
        columns: &[
            "metric",
            "unit",
            "n",
            "mean",
            "deviation",
            "min",
            "p50",
            "p90",
            "p99",
            "max",
            "is_lower_bound",
            "caveat",
        ],
        rows: metrics,
    },
    LongTable {
        file: "tables/histograms.csv",
        columns: &["metric", "low", "high", "count"],
        rows: histograms,
    },
    LongTable {
        file: "tables/runs.csv",
        columns: &["verdict", "failed", "digest", "events", "duration", "version", "build"],
        rows: runs,
    },
    LongTable {
        file: "tables/expectations.csv",
        columns: &["expectation", "verdict", "detail", "caveat"],
        rows: expectations,
    },
    LongTable {
        file: "tables/varied.csv",
        columns: &["axis", "value", "number", "number_max", "unit"],
        rows: varied,
    },
    LongTable {
        file: "tables/series.csv",
        columns: &["chart", "line", "unit", "span", "time", "value"],
        rows: series,
    },
];

/// The definition of one long-format table.
pub struct LongTable {
    /// The name of the table's file, relative to the output folder.
    pub file: &'static str,
    /// The columns that follow [`RUN_COLUMNS`].
    columns: &'static [&'static str],
    /// Adds the rows of a run.
    rows: fn(&Sweep, &Row, &mut RunRows<'_, '_>) -> io::Result<()>,
}

/// Writes the long-format tables of `sweep` to temporary files in `folder`, if `set` has them. Pass
/// the files to [`Folder::replace`].
///
/// # Errors
///
/// Returns an error if a file cannot be written. The temporary files are then removed.
pub fn write_long_tables(
    sweep: &Sweep,
    set: FileSet,
    folder: &Folder,
) -> Result<Vec<PendingFile>, OutputError> {
    let mut files = Vec::new();
    if set == FileSet::All {
        for table in &LONG_TABLES {
            let mut file = folder.create(table.file)?;
            table.write(sweep, &mut file).map_err(|reason| file.error(reason))?;
            files.push(file);
        }
    }
    Ok(files)
}

impl LongTable {
    /// Returns the contents of this table's file for `sweep`.
    pub fn render(&self, sweep: &Sweep) -> Vec<u8> {
        let mut bytes = Vec::new();
        self.write(sweep, &mut bytes).expect("writing to memory cannot fail");
        bytes
    }

    fn write(&self, sweep: &Sweep, out: &mut dyn Write) -> io::Result<()> {
        let mut table = CsvTable::with_quoted_header(out, &[&RUN_COLUMNS, self.columns].concat())?;
        for row in &sweep.rows {
            let combination = &sweep.combinations[row.combination as usize];
            let number = row.combination + 1;
            let overrides = combination.overrides.join("; ");
            // An empty cell is null, so a join on this column would lose the run.
            let setting = if overrides.is_empty() { "none" } else { &overrides };
            let plan = combination.plan.map(|plan| format!("{plan:016x}")).unwrap_or_default();
            let run = [
                Text(&combination.scenario),
                Plain(&number),
                Text(setting),
                Text(&plan),
                Plain(&row.seed),
            ];
            (self.rows)(sweep, row, &mut RunRows { table: &mut table, run })?;
        }
        table.finish()
    }
}

/// A table to which the rows of one run are being appended.
struct RunRows<'a, 'out> {
    table: &'a mut CsvTable<'out>,
    /// The cells of [`RUN_COLUMNS`].
    run: [Cell<'a>; 5],
}

impl RunRows<'_, '_> {
    /// Appends a row. `cells` excludes the leading columns that all tables share.
    fn add(&mut self, cells: &[Cell<'_>]) -> io::Result<()> {
        self.table.cells(&self.run)?;
        self.table.cells(cells)?;
        self.table.end_row()
    }
}

fn metrics(sweep: &Sweep, row: &Row, rows: &mut RunRows<'_, '_>) -> io::Result<()> {
    for (id, values) in &row.figures {
        let (name, unit) = &sweep.metrics[*id as usize];
        let (mean, deviation) = match &values.dispersion {
            Some(dispersion) => (Decimal(dispersion.mean), Decimal(dispersion.deviation)),
            None if values.is_single() => (Decimal(values.max), Decimal(0.0)),
            None => (Empty, Empty),
        };
        let [min, p50, p90, p99, max] =
            [values.min, values.p50, values.p90, values.p99, values.max].map(Decimal);
        let (name, unit, n) = (Text(name), unit_cell(unit), Plain(&values.n));
        let bound = Plain(&values.is_lower_bound);
        let caveat = values.caveat.as_deref().map_or(Empty, Text);
        rows.add(&[name, unit, n, mean, deviation, min, p50, p90, p99, max, bound, caveat])?;
    }
    Ok(())
}

fn histograms(sweep: &Sweep, row: &Row, rows: &mut RunRows<'_, '_>) -> io::Result<()> {
    for (id, values) in &row.figures {
        let Some(dispersion) = &values.dispersion else { continue };
        let (name, _) = &sweep.metrics[*id as usize];
        for (bin, count) in &dispersion.bins {
            let (low, high) = edges(*bin);
            rows.add(&[Text(name), Decimal(low), Decimal(high), Plain(count)])?;
        }
    }
    Ok(())
}

fn runs(sweep: &Sweep, row: &Row, rows: &mut RunRows<'_, '_>) -> io::Result<()> {
    let combination = &sweep.combinations[row.combination as usize];
    let failed = describe_failures(row);
    let digest = format!("{:016x}", row.digest);
    let digest = if row.panicked() { Empty } else { Text(&digest) };
    let events = if row.panicked() { Empty } else { Plain(&row.events) };
    let duration = Decimal(combination.duration.as_secs_f64());
    let version = Text(&combination.build.version);
    let build = combination.build.id.as_deref().map_or(Empty, Text);
    rows.add(&[Text(verdict_of(row)), Text(&failed), digest, events, duration, version, build])
}

fn expectations(sweep: &Sweep, row: &Row, rows: &mut RunRows<'_, '_>) -> io::Result<()> {
    /// The texts about one expectation.
    #[derive(Default)]
    struct Texts<'a> {
        details: Vec<String>,
        caveats: Vec<&'a str>,
    }

    let mut texts: SortedMap<Option<u32>, Texts<'_>> = SortedMap::new();
    for failure in &row.failures {
        // The invariants of a group share a row.
        let is_named = sweep.expectation_name(failure.expectation) == failure.name;
        let label = if is_named { String::new() } else { format!("{}: ", failure.name) };
        texts.entry(failure.expectation).or_default().details.push(label + &failure.detail);
    }
    for (id, reason) in &row.inconclusive {
        texts.entry(Some(*id)).or_default().details.push(reason.clone());
    }
    for (id, caveat) in &row.caveats {
        texts.entry(Some(*id)).or_default().caveats.push(caveat);
    }

    let evaluated = row.verdicts.iter().map(|&(id, verdict)| (Some(id), verdict));
    for (id, verdict) in evaluated.chain(row.panicked().then_some((None, Verdict::Fail))) {
        let Texts { details, caveats } = texts.remove(&id).unwrap_or_default();
        rows.add(&[
            Text(sweep.expectation_name(id)),
            Text(verdict_name(verdict)),
            Text(&details.join("; ")),
            Text(&caveats.join("; ")),
        ])?;
    }
    Ok(())
}

fn varied(sweep: &Sweep, row: &Row, rows: &mut RunRows<'_, '_>) -> io::Result<()> {
    let values = sweep.axes.iter().zip(&sweep.combinations[row.combination as usize].values);
    // In a comparison each sweep has the axes of the others too, without a value.
    for (axis, value) in values.filter(|(_, value)| !value.is_empty()) {
        let [low, high, unit] = quantity(value)
            .map_or([Empty; 3], |(low, high, unit)| [Decimal(low), Decimal(high), unit_cell(unit)]);
        rows.add(&[Text(axis), Text(value), low, high, unit])?;
    }
    Ok(())
}

fn series(sweep: &Sweep, row: &Row, rows: &mut RunRows<'_, '_>) -> io::Result<()> {
    let end = sweep.combinations[row.combination as usize].duration.as_secs_f64();
    for series in &row.lines {
        let span = Text(if series.has_span((0.0, end)) { "run" } else { "fault" });
        let (chart, line, unit) =
            (Text(&series.chart), Text(&series.line), unit_cell(&series.unit));
        for (cell, &value) in series.values.iter().enumerate() {
            if value.is_finite() {
                rows.add(&[
                    chart,
                    line,
                    unit,
                    span,
                    Decimal(series.at(cell)),
                    ShortDecimal(value),
                ])?;
            }
        }
    }
    Ok(())
}

/// Returns the cell for `unit`. That of a plain number is empty, because readers would take a
/// column that begins with the unit `1` for numbers.
fn unit_cell(unit: &str) -> Cell<'_> {
    if unit == "1" { Empty } else { Text(unit) }
}
