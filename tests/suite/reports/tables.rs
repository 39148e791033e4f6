//! Reads back the long-format tables of runs and sweeps.
//!
//! `tests/scripts/tables/read.py` tests them with DuckDB and polars. `sweep.rs` checks that threads, parts
//! and interruptions do not change their bytes.

use parquet::file::reader::{FileReader, SerializedFileReader};
use parquet::record::{Field, Row, RowAccessor};
use std::io::Write;
use winstorm_base::{SimDuration, SortedMap};
use winstorm_report::{RowWriter, read_sweep, render_all, resume_rows, sweep_files};
use winstorm_scenario::metrics::distribution::Distribution;
use winstorm_scenario::metrics::lookups::TIME;
use winstorm_scenario::metrics::studies::sampled::sample;
use winstorm_scenario::metrics::studies::sweep::{
    Combination, CommonFaults, FinishedRun, INTERNAL_EXPECTATION, Sweep,
};
use winstorm_scenario::metrics::{ExpectationKind, ExpectationResult, RunResult, Series, Verdict};

const DURATION: SimDuration = SimDuration::from_secs(240);

pub(crate) type Files = Vec<(String, Vec<u8>)>;

/// Returns a run whose lookups took `times` milliseconds. The run fails if it has only one lookup.
fn result(seed: u64, times: &[u64]) -> RunResult {
    let times = Distribution::from_iter(times.iter().map(|&ms| SimDuration::from_millis(ms)));
    let time = TIME.summarize(&[], &times).expect("values");
    let verdict = if time.n == 1 { Verdict::Fail } else { Verdict::Pass };
    let (name, kind, detail) = ("it holds".into(), ExpectationKind::Always, "one only".into());
    let (chart, line, unit) = ("c".into(), "l".into(), "%".into());
    RunResult {
        scenario: "a.toml".into(),
        seed,
        events: 7,
        sim_time: DURATION,
        overrides: vec!["x=1s".into()],
        expectations: vec![ExpectationResult {
            name,
            kind,
            verdict,
            detail,
            caveats: Vec::new(),
            violation: None,
        }],
        metrics: vec![winstorm_scenario::metrics::lookups::COUNT.count(&[], time.n as f64), time],
        series: vec![Series { chart, line, unit, steps: true, points: vec![(2.0, 99.5)] }],
        ..RunResult::default()
    }
}

fn finished(result: RunResult) -> FinishedRun {
    let lines = sample(&result.series, &[], DURATION);
    FinishedRun::Result(Box::new(result), lines)
}

/// Returns an empty sweep over the given values of `x`.
pub(crate) fn over(values: &[&str]) -> Sweep {
    let combination = |value: &&str| Combination {
        programs: Vec::new(),
        scenario: "a.toml".into(),
        plan: Some(1),
        version: env!("CARGO_PKG_VERSION").into(),
        values: vec![value.to_string()],
        overrides: vec![format!("x={value}")],
        changes: Vec::new(),
        duration: DURATION,
        faults: CommonFaults::Unknown,
    };
    let combinations = values.iter().map(combination).collect();
    Sweep::new(
        winstorm::plugins().catalogue().clone(),
        "t".into(),
        1..=3,
        vec!["x".into()],
        combinations,
        vec!["it holds".into()],
    )
}

/// Returns a sweep with a passing, a failing and a panicking run, and the rows written as they
/// finished.
fn three_runs() -> (Sweep, String) {
    let (mut sweep, mut writer) = (over(&["1s"]), RowWriter::default());
    let mut rows = RowWriter::header(&sweep);
    let runs = [result(1, &[1000, 1000, 4000, 4000]), result(2, &[1010])].map(finished);
    for (seed, run) in (1..).zip(runs.into_iter().chain([FinishedRun::Aborted("a bug".into())])) {
        sweep.add(0, seed, run);
        rows += &writer.row(&sweep, &[]);
    }
    sweep.finish();
    (sweep, rows)
}

pub(crate) fn bytes<'a>(files: &'a Files, name: &str) -> &'a [u8] {
    &files.iter().find(|(own, _)| own == name).expect(name).1
}

pub(crate) fn table(files: &Files, name: &str) -> Vec<Row> {
    let mut file = tempfile::tempfile().expect("a file");
    file.write_all(bytes(files, name)).expect("written");
    let reader = SerializedFileReader::new(file).expect("a Parquet file");
    reader.get_row_iter(None).expect("rows").map(|row| row.expect("a row")).collect()
}

fn cell<'a>(row: &'a Row, column: &str) -> &'a Field {
    row.get_column_iter().find(|(name, _)| *name == column).expect(column).1
}

/// Formats the given columns of each row as text.
pub(crate) fn shown(rows: &[Row], columns: &[&str]) -> Vec<String> {
    let text = |field: &Field| match field {
        Field::Str(text) => text.clone(),
        Field::Double(number) => format!("{number:?}"),
        other => other.to_string(),
    };
    let one = |row| Vec::from_iter(columns.iter().map(|name| text(cell(row, name)))).join(" ");
    rows.iter().map(one).collect()
}

#[test]
fn a_run_has_the_tables_that_a_sweep_of_its_seed_has() {
    let run = result(u64::MAX, &[3, 5]);
    let mut sweep = over(&["1s"]);
    sweep.combinations[0].plan = None; // a single run does not know it
    sweep.add(0, run.seed, finished(run.clone()));
    sweep.finish();
    let (alone, swept) = (
        render_all(&run, None, None, winstorm_report::FileSet::All),
        sweep_files(&sweep, &Default::default(), winstorm_report::FileSet::All),
    );
    for name in ["metrics.parquet", "runs.parquet", "expectations.parquet", "series.parquet"] {
        assert!(bytes(&alone, name) == bytes(&swept, name), "{name} differs");
    }
    assert!(table(&alone, "varied.parquet").is_empty());
    let runs = table(&alone, "runs.parquet");
    assert_eq!(shown(&runs, &["scenario", "combination", "setting"]), ["a.toml 1 x=1s"]);
    assert_eq!(cell(&runs[0], "plan"), &Field::Null);
    assert_eq!(cell(&runs[0], "seed"), &Field::ULong(u64::MAX));
    assert_eq!(cell(&runs[0], "events"), &Field::Long(7), "signed");
}

#[test]
fn every_table_names_the_plan() {
    let files = sweep_files(&three_runs().0, &Default::default(), winstorm_report::FileSet::All);
    for name in ["metrics", "runs", "expectations", "varied", "series"] {
        let rows = table(&files, &format!("{name}.parquet"));
        assert_eq!(shown(&rows[..1], &["plan"]), ["0000000000000001"], "{name}");
    }
}

#[test]
fn histograms_of_runs_add_up_and_a_plain_number_has_none() {
    let rows = table(
        &sweep_files(&three_runs().0, &Default::default(), winstorm_report::FileSet::All),
        "metrics.parquet",
    );
    assert_eq!(
        shown(&rows[..3], &["seed", "metric", "n", "mean", "deviation", "max"]),
        [
            "1 lookup.count 1 4.0 0.0 4.0",
            "1 lookup.time 4 2.5 1.5 4.0",
            "2 lookup.count 1 1.0 0.0 1.0"
        ]
    );
    assert_eq!(cell(&rows[0], "histogram"), &Field::Null);
    let mut pooled = SortedMap::new();
    for row in [&rows[1], &rows[3]] {
        let Field::ListInternal(bins) = cell(row, "histogram") else { panic!("{row}") };
        for bin in bins.elements() {
            let Field::Group(bin) = bin else { panic!("{row}") };
            let edges = [0, 1].map(|i| (bin.get_double(i).expect("an edge") * 1e6).round() as u64);
            *pooled.entry(edges).or_insert(0) += bin.get_long(2).expect("a count");
        }
    }
    assert_eq!(Vec::from_iter(pooled), [([983_040, 1_015_808], 3), ([3_932_160, 4_063_232], 2)]);
}

#[test]
fn what_is_not_known_is_null() {
    let files = sweep_files(&three_runs().0, &Default::default(), winstorm_report::FileSet::All);
    let runs = table(&files, "runs.parquet");
    assert_eq!(shown(&runs, &["verdict", "events"]), ["pass 7", "fail 7", "panic null"]);
    assert_eq!([cell(&runs[0], "failed"), cell(&runs[2], "digest")], [&Field::Null; 2]);
    assert_eq!(
        shown(&table(&files, "expectations.parquet"), &["expectation", "verdict", "detail"]),
        [
            "it holds pass null",
            "it holds fail one only",
            &format!("{INTERNAL_EXPECTATION} fail a bug")
        ]
    );
    let series = table(&files, "series.parquet");
    assert_eq!(series.len(), 2 * 241);
    assert_eq!(shown(&series[1..3], &["span", "time", "value"]), ["run 1.0 null", "run 2.0 99.5"]);
}

#[test]
fn varied_values_are_numbers_with_units_where_they_can_be() {
    let known = [
        ("500ms", "0.5 0.5 s"),
        ("1h 5min", "3900.0 3900.0 s"),
        ("-2s..+2s", "-2.0 2.0 s"),
        ("09:00", "32400.0 32400.0 s"),
        ("1/200", "0.5 0.5 %"),
        ("12", "12.0 12.0 1"),
        ("64kbit/s", "64000.0 64000.0 bit/s"),
        ("2KB", "2048.0 2048.0 bytes"),
        ("+50ppm", "50.0 50.0 ppm"),
        ("infinity", "null null null"),
        ("10.0.0.0/24", "null null null"),
    ];
    let mut sweep = over(&known.map(|(value, _)| value));
    (0..known.len()).for_each(|c| sweep.add(c, 1, FinishedRun::Result(Box::default(), Vec::new())));
    sweep.finish();
    let rows = table(
        &sweep_files(&sweep, &Default::default(), winstorm_report::FileSet::All),
        "varied.parquet",
    );
    assert_eq!(
        shown(&rows, &["value", "number", "number_max", "unit"]),
        known.map(|(value, numbers)| format!("{value} {numbers}"))
    );
}

#[test]
fn a_table_of_several_row_groups_has_every_row() {
    let mut sweep = over(&["1s"]);
    (1..=300).for_each(|seed| sweep.add(0, seed, finished(result(seed, &[1, 2]))));
    sweep.finish();
    let series = table(
        &sweep_files(&sweep, &Default::default(), winstorm_report::FileSet::All),
        "series.parquet",
    );
    assert_eq!(series.len(), 300 * 241);
    assert_eq!(shown(&series[series.len() - 1..], &["seed", "time"]), ["300 240.0"]);
}

#[test]
fn rows_keep_everything_and_damaged_ones_are_refused() {
    let (sweep, rows) = three_runs();
    let mut resumed = over(&["1s"]);
    let head = RowWriter::header(&resumed);
    assert!(resume_rows(&mut resumed, &head, &rows));
    resumed.finish();
    assert_eq!(resumed, sweep);
    let files = sweep_files(&sweep, &Default::default(), winstorm_report::FileSet::All);
    let text = std::str::from_utf8(bytes(&files, "rows.jsonl")).expect("text");
    let read = |text: &str| {
        read_sweep(winstorm::plugins().catalogue(), &|_| Ok(text.to_string()))
            .map_err(|e| e.to_string())
    };
    assert_eq!(read(text), Ok(sweep));
    assert_eq!(read(&text[..text.len() - 9]), Err("rows.jsonl: line 4 is not a valid run".into()));
    for list in ["\"bins\":[", "\"numbers\":["] {
        let unknown = text.replace(list, &format!("{list}[9999,1],"));
        assert_eq!(read(&unknown), Err("rows.jsonl: line 2 is not a valid run".into()), "{list}");
    }
}
