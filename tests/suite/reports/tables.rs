//! Reads back the long-format tables of runs and sweeps.
//!
//! `tests/scripts/tables/read.py` tests them with DuckDB and polars. `sweep.rs` checks that threads, parts
//! and interruptions do not change their bytes.

use winstorm_base::{SimDuration, SortedMap};
use winstorm_explore::studies::results::sampled::sample;
use winstorm_explore::studies::results::sweep::{
    Combination, CommonFaults, FinishedRun, INTERNAL_EXPECTATION, Sweep,
};
use winstorm_report::{LONG_TABLES, render_all, sweep_files};
use winstorm_results::saved::{RowWriter, is_journal_of, read_sweep, resume_rows};
use winstorm_scenario::metrics::distribution::Distribution;
use winstorm_scenario::metrics::lookups::TIME;
use winstorm_scenario::metrics::{
    ChartData, ExpectationKind, ExpectationResult, RunResult, Series, Verdict,
};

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
        charts: ChartData {
            series: vec![Series { chart, line, unit, steps: true, points: vec![(2.0, 99.5)] }],
            ..ChartData::default()
        },
        ..RunResult::default()
    }
}

fn finished(result: RunResult) -> FinishedRun {
    let lines = sample(&result.charts.series, &[], DURATION);
    FinishedRun::Result(Box::new(result), lines)
}

/// Returns an empty sweep over the given values of `x`.
pub(crate) fn over(values: &[&str]) -> Sweep {
    let combination = |value: &&str| Combination {
        programs: Vec::new(),
        scenario: "a.toml".into(),
        plan: Some(1),
        build: Default::default(),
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

/// Returns the long-format tables of `sweep`.
pub(crate) fn long_tables(sweep: &Sweep) -> Files {
    LONG_TABLES.iter().map(|table| (table.file.to_string(), table.render(sweep))).collect()
}

/// Returns the given columns of each row of the table `name`, with `null` for an empty cell.
pub(crate) fn shown(files: &Files, name: &str, columns: &[&str]) -> Vec<String> {
    let mut reader = csv::Reader::from_reader(bytes(files, &format!("tables/{name}.csv")));
    let header = reader.headers().expect("a header").clone();
    let mut rows = Vec::new();
    for record in reader.records() {
        let record = record.expect("a row");
        let cell = |column: &&str| {
            let cell = &record[header.iter().position(|name| name == *column).expect(column)];
            if cell.is_empty() { "null" } else { cell }
        };
        rows.push(Vec::from_iter(columns.iter().map(cell)).join(" "));
    }
    rows
}

#[test]
fn a_run_has_the_tables_that_a_sweep_of_its_seed_has() {
    let run = result(u64::MAX, &[3, 5]);
    let mut sweep = over(&["1s"]);
    sweep.combinations[0].plan = None; // a single run does not know it
    sweep.add(0, run.seed, finished(run.clone()));
    sweep.finish();
    let alone = render_all(&run, None, None, winstorm_report::FileSet::All);
    for (name, swept) in long_tables(&sweep) {
        assert_eq!(bytes(&alone, &name) == swept, name != "tables/varied.csv", "{name}");
    }
    assert!(shown(&alone, "varied", &["axis"]).is_empty());
    assert_eq!(
        shown(&alone, "runs", &["scenario", "combination", "setting", "plan", "seed", "events"]),
        ["a.toml 1 x=1s null 18446744073709551615 7"]
    );
}

#[test]
fn every_table_names_the_plan_and_quotes_its_header() {
    let files = long_tables(&three_runs().0);
    for name in ["metrics", "histograms", "runs", "expectations", "varied", "series"] {
        assert_eq!(shown(&files, name, &["plan"])[0], "0000000000000001", "{name}");
    }
    assert!(files.iter().all(|(_, bytes)| bytes.starts_with(b"\"scenario\",")));
}

#[test]
fn histograms_of_runs_add_up_and_a_plain_number_has_none() {
    let files = long_tables(&three_runs().0);
    assert_eq!(
        shown(&files, "metrics", &["seed", "metric", "n", "mean", "deviation", "max"])[..3],
        [
            "1 lookup.count 1 4.0 0.0 4.0",
            "1 lookup.time 4 2.5 1.5 4.0",
            "2 lookup.count 1 1.0 0.0 1.0"
        ]
    );
    assert_eq!(shown(&files, "histograms", &["metric"]), ["lookup.time"; 3]);
    let mut pooled = SortedMap::new();
    for bin in shown(&files, "histograms", &["low", "high", "count"]) {
        let numbers = Vec::from_iter(bin.split(' ').map(|cell| cell.parse::<f64>().expect(cell)));
        let edges = [0, 1].map(|i| (numbers[i] * 1e6).round() as u64);
        *pooled.entry(edges).or_insert(0) += numbers[2] as u64;
    }
    assert_eq!(Vec::from_iter(pooled), [([983_040, 1_015_808], 3), ([3_932_160, 4_063_232], 2)]);
}

#[test]
fn what_is_not_known_is_null_or_has_no_row() {
    let files = long_tables(&three_runs().0);
    assert_eq!(shown(&files, "runs", &["verdict", "events"]), ["pass 7", "fail 7", "panic null"]);
    assert_eq!(shown(&files, "runs", &["failed"])[0], "null");
    assert_eq!(shown(&files, "runs", &["digest"])[2], "null");
    assert_eq!(
        shown(&files, "expectations", &["expectation", "verdict", "detail"]),
        [
            "it holds pass null",
            "it holds fail one only",
            &format!("{INTERNAL_EXPECTATION} fail a bug")
        ]
    );
    // The line has no value in its first two seconds.
    let series = shown(&files, "series", &["span", "time", "value"]);
    assert_eq!(series.len(), 2 * 239);
    assert_eq!([&series[0], &series[238]], ["run 2.0 99.5", "run 240.0 99.5"]);
}

#[test]
fn varied_values_are_numbers_with_units_where_they_can_be() {
    let known = [
        ("500ms", "0.5 0.5 s"),
        ("1h 5min", "3900.0 3900.0 s"),
        ("-2s..+2s", "-2.0 2.0 s"),
        ("09:00", "32400.0 32400.0 s"),
        ("1/200", "0.5 0.5 %"),
        ("12", "12.0 12.0 null"),
        ("64kbit/s", "64000.0 64000.0 bit/s"),
        ("2KB", "2048.0 2048.0 bytes"),
        ("+50ppm", "50.0 50.0 ppm"),
        ("infinity", "null null null"),
        ("10.0.0.0/24", "null null null"),
    ];
    let mut sweep = over(&known.map(|(value, _)| value));
    (0..known.len()).for_each(|c| sweep.add(c, 1, FinishedRun::Result(Box::default(), Vec::new())));
    sweep.finish();
    let files = long_tables(&sweep);
    assert_eq!(
        shown(&files, "varied", &["number", "number_max", "unit"]),
        known.map(|(_, numbers)| numbers)
    );
    assert_eq!(shown(&files, "varied", &["value"])[..3], ["500ms", "1h 5min", "'-2s..+2s"]);
}

#[test]
fn rows_keep_everything_and_damaged_ones_are_refused() {
    let (sweep, rows) = three_runs();
    let mut resumed = over(&["1s"]);
    let head = RowWriter::header(&resumed);
    assert!(is_journal_of(&head, &rows));
    resume_rows(&mut resumed, &rows);
    resumed.finish();
    assert_eq!(resumed, sweep);
    let files = sweep_files(&sweep, &Default::default(), winstorm_report::FileSet::All);
    let text = std::str::from_utf8(bytes(&files, "rows.jsonl")).expect("text");
    let read =
        |text: &str| read_sweep(winstorm::plugins().catalogue(), text).map_err(|e| e.to_string());
    assert_eq!(read(text), Ok(sweep));
    assert_eq!(
        read(&text[..text.len() - 9]),
        Err("rows.jsonl: the file is damaged or cut short: line 4 is not a valid run".into())
    );
    for list in ["\"bins\":[", "\"numbers\":["] {
        let unknown = text.replace(list, &format!("{list}[9999,1],"));
        assert_eq!(
            read(&unknown),
            Err("rows.jsonl: the file is damaged or cut short: line 2 is not a valid run".into()),
            "{list}"
        );
    }
}
