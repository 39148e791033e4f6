//! The long-format tables of `docs/tables.md`, for DuckDB, polars and similar tools.
//!
//! The columns are fixed, and each table is written even if it is empty, so the files of any runs,
//! sweeps and shards can be read together. Every row identifies its run, so shards have no row in
//! common. Counts are signed, because users subtract them; only a seed needs all 64 bits.

use super::tables::{describe_failures, verdict_of};
use crate::files::parquet::ParquetTable;
use crate::style::verdict_name;
use winstorm_base::SortedMap;
use winstorm_base::columnar::Cell::{
    self, Bins, Boolean, Double, Doubles, Floats, Integer, Null, Text,
};
use winstorm_language::values::quantity;
use winstorm_scenario::metrics::Verdict;
use winstorm_scenario::metrics::distribution::edges;
use winstorm_scenario::metrics::studies::sweep::{Row, Sweep};

/// The columns that every table begins with.
const RUN: &str = "
    required binary scenario (STRING);
    required int64 combination;
    required binary setting (STRING);
    optional binary plan (STRING);
    required int64 seed (INTEGER(64, false));";

/// A table to which the rows of one run are being appended.
struct RunRows<'a> {
    table: &'a mut ParquetTable,
    /// The cells of the columns in [`RUN`].
    run: [Cell<'a>; 5],
}

impl RunRows<'_> {
    /// Appends `count` rows. `cells` excludes the leading columns that all tables share.
    fn add(&mut self, count: usize, cells: &[Cell<'_>]) {
        self.table.rows(count, &[&self.run, cells].concat());
    }
}

/// The definition of one long-format table.
struct LongTable {
    file: &'static str,
    /// The schema of the columns specific to this table. They follow the common columns in [`RUN`].
    columns: &'static str,
    /// Adds the rows of a run.
    rows: fn(&Sweep, &Row, &mut RunRows<'_>),
}

const TABLES: [LongTable; 5] = [
    LongTable {
        file: "metrics.parquet",
        columns: "
            required binary metric (STRING);
            required binary unit (STRING);
            required int64 n;
            optional double mean;
            optional double deviation;
            optional double min;
            optional double p50;
            optional double p90;
            optional double p99;
            optional double max;
            required boolean is_lower_bound;
            optional binary caveat (STRING);
            optional group histogram (LIST) {
                repeated group list {
                    required group element {
                        required double low;
                        required double high;
                        required int64 count;
                    }
                }
            }",
        rows: metrics,
    },
    LongTable {
        file: "runs.parquet",
        columns: "
            required binary verdict (STRING);
            optional binary failed (STRING);
            optional binary digest (STRING);
            optional int64 events;
            required double duration;
            required binary version (STRING);",
        rows: runs,
    },
    LongTable {
        file: "expectations.parquet",
        columns: "
            required binary expectation (STRING);
            required binary verdict (STRING);
            optional binary detail (STRING);
            optional binary caveat (STRING);",
        rows: expectations,
    },
    LongTable {
        file: "varied.parquet",
        columns: "
            required binary axis (STRING);
            required binary value (STRING);
            optional double number;
            optional double number_max;
            optional binary unit (STRING);",
        rows: varied,
    },
    LongTable {
        file: "series.parquet",
        columns: "
            required binary chart (STRING);
            required binary line (STRING);
            required binary unit (STRING);
            required binary span (STRING);
            required double time;
            optional float value;",
        rows: series,
    },
];

/// Renders all long-format tables as (file name, contents).
pub(crate) fn long_tables(sweep: &Sweep) -> Vec<(String, Vec<u8>)> {
    let write = |long: &LongTable| {
        let mut table = ParquetTable::new(&[RUN, long.columns].concat());
        for row in &sweep.rows {
            let combination = &sweep.combinations[row.combination as usize];
            let setting = combination.overrides.join("; ");
            let plan = combination.plan.map(|plan| format!("{plan:016x}")).unwrap_or_default();
            let scenario = Text(&combination.scenario);
            let number = Integer((row.combination + 1).into());
            let run = [scenario, number, Text(&setting), text_or_null(&plan), Integer(row.seed)];
            (long.rows)(sweep, row, &mut RunRows { table: &mut table, run });
        }
        (long.file.to_string(), table.finish())
    };
    TABLES.iter().map(write).collect()
}

fn metrics(sweep: &Sweep, row: &Row, rows: &mut RunRows<'_>) {
    for (id, values) in &row.figures {
        let (name, unit) = &sweep.metrics[*id as usize];
        let (mean, deviation) = match &values.dispersion {
            Some(dispersion) => (Double(dispersion.mean), Double(dispersion.deviation)),
            None if values.is_single() => (Double(values.max), Double(0.0)),
            None => (Null, Null),
        };
        let bin = |&(bin, count): &(u16, u64)| {
            let (low, high) = edges(bin);
            (low, high, count)
        };
        let bins = Vec::from_iter(
            values.dispersion.iter().flat_map(|dispersion| &dispersion.bins).map(bin),
        );
        let [min, p50, p90, p99, max] =
            [values.min, values.p50, values.p90, values.p99, values.max].map(Double);
        let (name, unit, n) = (Text(name), Text(unit), Integer(values.n));
        let bound = Boolean(values.is_lower_bound);
        let caveat = values.caveat.as_deref().map_or(Null, Text);
        rows.add(
            1,
            &[name, unit, n, mean, deviation, min, p50, p90, p99, max, bound, caveat, Bins(&bins)],
        );
    }
}

fn runs(sweep: &Sweep, row: &Row, rows: &mut RunRows<'_>) {
    let combination = &sweep.combinations[row.combination as usize];
    let failed = describe_failures(sweep, row);
    let digest = format!("{:016x}", row.digest);
    let digest = if row.panicked() { Null } else { Text(&digest) };
    let events = if row.panicked() { Null } else { Integer(row.events) };
    let duration = Double(combination.duration.as_secs_f64());
    let version = &combination.version;
    rows.add(
        1,
        &[Text(verdict_of(row)), text_or_null(&failed), digest, events, duration, Text(version)],
    );
}

fn expectations(sweep: &Sweep, row: &Row, rows: &mut RunRows<'_>) {
    /// The texts about one expectation.
    #[derive(Default)]
    struct Texts<'a> {
        details: Vec<&'a str>,
        caveats: Vec<&'a str>,
    }

    let mut texts: SortedMap<Option<u32>, Texts<'_>> = SortedMap::new();
    for failure in &row.failures {
        texts.entry(failure.expectation).or_default().details.push(&failure.detail);
    }
    for (id, reason) in &row.inconclusive {
        texts.entry(Some(*id)).or_default().details.push(reason);
    }
    for (id, caveat) in &row.caveats {
        texts.entry(Some(*id)).or_default().caveats.push(caveat);
    }

    let evaluated = row.verdicts.iter().map(|&(id, verdict)| (Some(id), verdict));
    for (id, verdict) in evaluated.chain(row.panicked().then_some((None, Verdict::Fail))) {
        let Texts { details, caveats } = texts.remove(&id).unwrap_or_default();
        rows.add(
            1,
            &[
                Text(sweep.expectation_name(id)),
                Text(verdict_name(verdict)),
                text_or_null(&details.join("; ")),
                text_or_null(&caveats.join("; ")),
            ],
        );
    }
}

fn varied(sweep: &Sweep, row: &Row, rows: &mut RunRows<'_>) {
    let values = sweep.axes.iter().zip(&sweep.combinations[row.combination as usize].values);
    // In a comparison each sweep has the axes of the others too, without a value.
    for (axis, value) in values.filter(|(_, value)| !value.is_empty()) {
        let [low, high, unit] = quantity(value)
            .map_or([Null; 3], |(low, high, unit)| [Double(low), Double(high), Text(unit)]);
        rows.add(1, &[Text(axis), Text(value), low, high, unit]);
    }
}

fn series(sweep: &Sweep, row: &Row, rows: &mut RunRows<'_>) {
    let end = sweep.combinations[row.combination as usize].duration.as_secs_f64();
    // Consecutive series with the same span share their times.
    let mut times = Vec::new();
    let mut times_span = None;
    for series in &row.lines {
        let span = Text(if series.has_span((0.0, end)) { "run" } else { "fault" });
        let [chart, line, unit] =
            [&series.chart, &series.line, &series.unit].map(|text| Text(text));
        if times_span != Some((series.from, series.until)) {
            times = series.times();
            times_span = Some((series.from, series.until));
        }
        rows.add(times.len(), &[chart, line, unit, span, Doubles(&times), Floats(&series.values)]);
    }
}

fn text_or_null(text: &str) -> Cell<'_> {
    if text.is_empty() { Null } else { Text(text) }
}
