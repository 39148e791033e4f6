//! Tests the statistics of sweeps: confidence intervals, values that are only lower bounds, and the
//! notes on seeds or settings that made no difference.

use crate::reports::tables::{Files, bytes, long_tables, over, shown};
use crate::support::assert_contains;
use crate::support::files::{arg, read_file, temp_file};
use crate::support::program::output_of;
use serde_json::{Value, json};
use winstorm_explore::studies::results::sweep::{FinishedRun, Sweep};
use winstorm_report::{Style, SummaryExtras, sweep_files, sweep_json, sweep_text};
use winstorm_results::saved::read_sweep;
use winstorm_results::statistics::compare_sweeps;
use winstorm_scenario::metrics::{
    ExpectationKind, ExpectationResult, Metric, RunResult, Verdict, faults, lookups,
};

const METRIC: &str = "fault.cut.convergence_time";
const CHART: &str = "charts/convergence-time-cut.svg";
const NEVER: &str = "not within the run (over 1 h)";

/// Returns a run that converged after `seconds`, or that had not converged by then.
fn run(seed: u64, seconds: u64, is_lower_bound: bool) -> RunResult {
    let time = faults::CONVERGENCE_TIME.count(&["cut"], seconds as f64);
    let (name, kind, detail) = ("it holds".into(), ExpectationKind::Always, String::new());
    let holds = ExpectationResult {
        name,
        kind,
        verdict: Verdict::Pass,
        detail,
        caveats: Vec::new(),
        violation: None,
    };
    let metrics = vec![Metric { is_lower_bound, ..time }];
    RunResult { seed, digest: seed, metrics, expectations: vec![holds], ..RunResult::default() }
}

/// Returns a sweep of `settings` settings, whose runs `result` creates from the setting and seed.
fn sweep(settings: usize, seeds: u64, result: impl Fn(usize, u64) -> RunResult) -> Sweep {
    let mut sweep = over(&["1s", "2s", "3s"][..settings]);
    sweep.seeds = 1..=seeds;
    for (c, seed) in (0..settings).flat_map(|c| (1..=seeds).map(move |seed| (c, seed))) {
        sweep.add(c, seed, FinishedRun::Result(Box::new(result(c, seed)), Vec::new()));
    }
    sweep.finish();
    sweep
}

/// Returns the terminal summary, with single spaces between its words.
fn text(sweep: &Sweep, verbose: bool) -> String {
    let extras = SummaryExtras { verbose, ..SummaryExtras::default() };
    Vec::from_iter(sweep_text(sweep, &extras, Style::PLAIN).split_whitespace()).join(" ")
}

fn summary(sweep: &Sweep) -> Value {
    serde_json::from_str(&sweep_json(sweep, None)).expect("JSON")
}

fn file(files: &Files, name: &str) -> String {
    String::from_utf8(bytes(files, name).to_vec()).expect("text")
}

#[test]
fn medians_and_differences_have_intervals_everywhere() {
    let mut sweep = sweep(2, 20, |c, seed| run(seed, seed * (c as u64 + 1), false));
    // Settings that are not numbers are charted as strips, which have room for the intervals.
    sweep.combinations[0].values[0] = "first".into();
    let intervals = ["6 s to 15 s", "12 s to 30 s", "+6 s to +15 s"];
    let files = sweep_files(&sweep, &Default::default(), winstorm_report::FileSet::All);
    for report in [text(&sweep, false), text(&sweep, true), file(&files, "report.html")] {
        assert_contains(&report, &intervals);
        assert_contains(&report, &["0 to 17 %"]);
    }
    assert_contains(&file(&files, CHART), &intervals[..2]);
    assert_contains(&file(&files, "charts/difference-convergence-time-cut.svg"), &intervals[2..]);
    let second = &summary(&sweep)["metrics"][METRIC]["combinations"][1];
    assert_eq!(second["ci95"], json!({ "low": 12.0, "high": 30.0 }));
    assert_eq!(second["difference"]["ci95"], json!({ "low": 6.0, "high": 15.0 }));
}

#[test]
fn no_failure_in_a_thousand_runs_has_an_upper_bound() {
    let sweep = sweep(1, 1000, |_, seed| run(seed, seed, false));
    assert_contains(&text(&sweep, false), &["1,000 runs passed, 0 failed", "0 to 0.39 %"]);
    let high = summary(&sweep)["results"][0]["failure_rate"]["ci95"]["high"].as_f64();
    assert!(high.is_some_and(|high| (0.38..0.39).contains(&high)), "{high:?}");
}

#[test]
fn inconclusive_runs_do_not_narrow_the_failure_rate() {
    let sweep = sweep(1, 1000, |_, seed| {
        let mut result = run(seed, seed, false);
        if seed > 20 {
            result.expectations[0].verdict = Verdict::Inconclusive;
        }
        result
    });
    assert_contains(&text(&sweep, false), &["0 to 17 %"]);
}

#[test]
fn a_sweep_without_an_interval_says_why() {
    let identical = sweep(1, 20, |_, seed| RunResult { digest: 7, ..run(seed, 30, false) });
    for (sweep, reason, note) in [
        (sweep(1, 1, |_, seed| run(seed, seed, false)), "too_few_runs", "One run per setting"),
        (sweep(1, 5, |_, seed| run(seed, seed, false)), "too_few_runs", "at least 6 seeds"),
        (sweep(1, 20, |_, seed| run(seed, 30, false)), "no_spread", "made no difference to"),
        (identical.clone(), "identical_runs", "Every seed gave the same run"),
    ] {
        let (json, page) = (
            summary(&sweep),
            file(
                &sweep_files(&sweep, &Default::default(), winstorm_report::FileSet::All),
                "report.html",
            ),
        );
        for report in [text(&sweep, false), text(&sweep, true), page, json["notes"].to_string()] {
            assert_contains(&report, &[note]);
        }
        let spread = &json["metrics"][METRIC]["combinations"][0];
        assert_eq!((&spread["ci95"], &spread["no_interval"]), (&Value::Null, &json!(reason)));
    }
    assert_contains(&text(&identical, false), &["`boot`", "`between`"]);
    assert!(summary(&identical)["results"][0]["failure_rate"]["ci95"].is_null());
    let one_of_two = sweep(2, 9, |c, seed| run(seed * c as u64, 1 + seed * c as u64, false));
    assert_contains(&text(&one_of_two, false), &["With `x = 1s`, every seed gave the same run"]);
}

#[test]
fn equal_settings_are_reported_once() {
    let sweep = sweep(3, 9, |_, seed| run(seed, seed, false));
    let short = text(&sweep, false);
    assert_contains(&short, &["The settings do not differ", "with each setting"]);
    let files = sweep_files(&sweep, &Default::default(), winstorm_report::FileSet::All);
    for report in [short, file(&files, CHART)] {
        assert!(!report.contains("x = 2s"), "{report}");
    }
    assert_contains(&file(&files, "report.html"), &["do not differ", "<td>every setting</td>"]);
}

#[test]
fn a_setting_that_never_converges_is_shown_as_such_everywhere() {
    let whole = sweep(2, 3, |c, seed| run(seed, [30, 3600][c], c == 1));
    let files = sweep_files(&whole, &Default::default(), winstorm_report::FileSet::All);
    let json = &summary(&whole)["metrics"][METRIC]["combinations"][1];
    let (page, chart) = (file(&files, "report.html"), file(&files, CHART));
    for report in [text(&whole, false), text(&whole, true), page, chart, json.to_string()] {
        assert_contains(&report, &[NEVER]);
    }
    assert_eq!(json["lower_bounds"], json!(["median", "p10", "p90", "worst"]));
    assert_eq!(json["difference"]["median"], json!({ "low": 3570.0, "high": null }));
    let heading = format!("{METRIC},{METRIC}.is_lower_bound");
    assert_contains(&file(&files, "runs.csv"), &[&heading, ",30,false", ",3600,true"]);
    let rows = shown(&long_tables(&whole), "metrics", &["max", "is_lower_bound"]);
    assert_eq!(rows[2..4], ["30.0 false", "3600.0 true"]);
    // Shards that were saved, read back and merged give the same files.
    let shard = |number: u32| {
        let mut part = whole.clone();
        part.rows.retain(|row| row.seed % 2 == u64::from(number % 2));
        part.shard = Some((number, 2));
        let saved = sweep_files(&part, &Default::default(), winstorm_report::FileSet::All);
        let read = read_sweep(&whole.catalogue, &file(&saved, "rows.jsonl"));
        (number.to_string(), read.expect("its own files"))
    };
    let merged = compare_sweeps(vec![shard(2), shard(1)]).expect("parts of one sweep");
    assert!(sweep_files(&merged, &Default::default(), winstorm_report::FileSet::All) == files);
    assert!(long_tables(&merged) == long_tables(&whole));
}

#[test]
fn a_median_over_unfinished_runs_claims_only_what_is_known() {
    // The runs with the `unfinished` highest seeds end after `end` seconds without converging.
    let described = |unfinished: u64, end| {
        let result = |_, seed| match seed > 9 - unfinished {
            true => run(seed, end, true),
            false => run(seed, seed * 10, false),
        };
        text(&sweep(1, 9, result), false)
    };
    assert_contains(&described(2, 3600), &["unfinished in 2 of 9 runs", " 50 s at least 20 s "]);
    assert_contains(&described(2, 1), &["unfinished in 2 of 9 runs", " 30 s to 50 s "]);
    assert_contains(&described(5, 3600), &["unfinished in 5 of 9 runs", NEVER]);
}

#[test]
fn a_value_that_one_setting_lacks_is_a_difference() {
    let sweep = sweep(2, 3, |c, seed| {
        let mut result = run(seed, 30, false);
        result.metrics.truncate(1 - c);
        result
    });
    let files = sweep_files(&sweep, &Default::default(), winstorm_report::FileSet::All);
    let page = file(&files, "report.html");
    assert!(!page.contains("Identical in all runs") && !page.contains("do not differ"));
    for report in [text(&sweep, false), text(&sweep, true), page] {
        assert_contains(&report, &["30 s", "not measured"]);
    }
    assert_contains(&file(&files, CHART), &["not measured"]);
    insta::assert_snapshot!(file(&files, "charts/convergence-time-cut.csv"), @r#"
    X (s),Convergence time (s),"Convergence time, p10 (s)","Convergence time, p90 (s)",lower_bounds,unfinished_runs
    1.0,30.0,30.0,30.0,,0
    2.0,,,,,
    "#);
}

#[test]
fn the_share_of_converged_runs_is_a_lower_bound_once_a_run_has_ended() {
    let sweep = sweep(1, 5, |_, seed| match seed {
        2 => run(seed, 20, true),
        5 => RunResult::default(),
        _ => run(seed, seed * 10, false),
    });
    let files = sweep_files(&sweep, &Default::default(), winstorm_report::FileSet::Main);
    insta::assert_snapshot!(file(&files, "charts/convergence-time-cut-share.csv"), @r"
    X,Time since the repair (s),Runs that have converged (%),lower_bounds,unfinished_runs
    1s,0.0,0.0,,0
    1s,10.0,25.0,,0
    1s,20.0,25.0,share,1
    1s,30.0,50.0,share,1
    1s,40.0,75.0,share,1
    ");
    assert_contains(&file(&files, "charts/convergence-time-cut-share.svg"), &["1 of 5 runs"]);
}

#[test]
fn labels_name_the_entry_of_a_time_and_tell_equal_keys_apart() {
    let label = |axes: [&str; 2]| {
        let mut combination = over(&["1s"]).combinations.remove(0);
        combination.values = vec!["06:00".into(), "5min".into()];
        combination.label(&axes.map(String::from))
    };
    assert_eq!(label(["fault.cut.at", "fault.cut.lasts"]), "fault.cut.at = 06:00, lasts = 5min");
    assert_eq!(label(["host.a.boot", "host.b.boot"]), "a.boot = 06:00, b.boot = 5min");
}

#[test]
fn a_pull_interval_longer_than_the_run_never_converges() {
    let scenario = "title = 'a case'
duration = '2h'
subnet.a = '10.1.0.0/24'
host.wa = { on = 'a', boot = '00:00', wins = { partners = ['wb'], pull_interval = '10min' } }
host.wb = { on = 'a', boot = '00:00', wins = { partners = ['wa'], pull_interval = '10min' } }
host.client = { on = 'a', boot = '40min', nbt.servers = ['wa', 'wb'] }
fault = [{ label = 'cut', at = '30min', lasts = '30min', partition = ['wa', 'wb'] }]
vary.'host.wb.wins.pull_interval' = ['10min', '20min', '5h']";
    let (folder, path) = temp_file("never.toml", scenario);
    let [out, again] = ["out", "again"].map(|name| folder.path().join(name));
    let swept = output_of(0, &["sweep", arg(&path), "--seeds", "1..3", "--out", arg(&out)]);
    let charted = output_of(0, &["compare", arg(&out), "--out", arg(&again)]);
    for text in [swept, charted] {
        for (setting, time) in [("10min", " 30 s"), ("20min", " 30 s"), ("5h", NEVER)] {
            let start = format!("  pull_interval = {setting} ");
            let has_time = |line: &str| line.starts_with(&start) && line.contains(time);
            assert!(text.lines().any(has_time), "{setting}: {text}");
        }
    }
    for name in ["report.html", "summary.json", CHART] {
        assert_contains(&read_file(again.join(name)), &[NEVER]);
    }
}

#[test]
fn a_convergence_time_that_differs_comes_before_the_metrics_of_the_whole_run() {
    let result = |c: usize, seed| {
        let mut result = run(seed, 60 * (c as u64 + 1), false);
        let time = faults::CONVERGENCE_TIME.count(&["cut"], 0.001 * (c + 1) as f64);
        result.metrics.push(Metric { name: lookups::TIME.name.into(), ..time });
        result
    };
    assert_contains(
        &text(&sweep(2, 8, result), false),
        &["failure rate Convergence time (cut) Lookup time"],
    );
}
