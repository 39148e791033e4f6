//! End-to-end tests of sweeps: identical bytes for any threads and parts, reproducible failures,
//! correct tables and charts, and precise error messages.

use crate::support::assert_contains;
use crate::support::files::{arg, assert_same_files, contents, read_file, temp_file};
use crate::support::program::{CommandExt, Finished, expect_code, send_signal, wait_for, winstorm};
use serde_json::Value;
use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use winstorm_report::{Style, SummaryExtras, sweep_text};
use winstorm_results::saved::read_sweep;
use winstorm_test_size::sized;

/// A scenario in which a client looks up a file server while its WINS server is temporarily down.
/// For some seeds, fewer lookups succeed than expected.
const OUTAGE: &str = r#"# A small network whose WINS server crashes for a while.
title = "a small outage"
duration = "10min"
subnet.office = "10.0.0.0/24"
link = {}
host.wins = { on = "office", wins = true }
host.files = { on = "office", nbt = { servers = ["wins"] } }
host.client = { on = "office", nbt = { servers = ["wins"] } }
workload.work.lookups = { hosts = "client", names = ["files"], every = "20s", from = "2min" }
[[fault]]
label = "outage"
between = "3min..5min"
lasts = "1min..2min"
crash = "wins"
[[expect]]
always = "the client finds the file server at once"
lookup_time = { at_most = "1s" }
[[expect]]
always = "the server comes back"
metric = { name = "lookup.count", at_least = 1 }
[vary.design]
one = {}
two.remove = "fault.outage"
two."host.client.nbt.node_type" = "H"
two."host.wins2" = { on = "office", wins = true }
"#;

/// Limits the charts, because drawing them takes longer than all the runs.
pub(crate) const FEW_CHARTS: [&str; 2] = ["--metric", "lookup.count"];

/// Creates a temporary directory that contains the scenario.
pub(crate) fn folder() -> (tempfile::TempDir, PathBuf) {
    temp_file("outage.toml", OUTAGE)
}

/// Returns one column of a CSV file. The column must not contain quotes.
fn column(csv: &str, name: &str) -> Vec<String> {
    let mut lines = csv.lines();
    let head: Vec<&str> = lines.next().expect("a head").split(',').collect();
    let at =
        head.iter().position(|h| *h == name).unwrap_or_else(|| panic!("no {name} in {head:?}"));
    lines.map(|line| line.split(',').nth(at).expect("a cell").to_string()).collect()
}

#[test]
fn threads_and_parts_make_no_difference_to_any_byte() {
    let (folder, path) = folder();
    let out = |name: &str| folder.path().join(name);
    let charts = sized(&[][..], &FEW_CHARTS);
    let sweep = |name: &str, more: &[&str]| {
        // A part leaves the verdict to `compare`.
        let code = if more[0] == "--shard" { 0 } else { 1 };
        let dir = out(name);
        let mut all = vec!["sweep", arg(&path), "--seeds", "1..9", "--out", arg(&dir)];
        all.extend(more.iter().chain(charts));
        expect_code(code, &all);
        dir
    };
    let one = sweep("one", &["--jobs", "1"]);
    assert_same_files(&contents(&one), &contents(&sweep("two", &["--jobs", "2"])));
    assert_same_files(&contents(&one), &contents(&sweep("five", &["--jobs", "5"])));
    let parts: Vec<PathBuf> = ["2/3", "1/3", "3/3"]
        .iter()
        .map(|p| sweep(&p.replace('/', "-"), &["--shard", p]))
        .collect();
    let runs: usize = parts.iter().map(|p| read_file(p.join("runs.csv")).lines().count() - 1).sum();
    assert_eq!(runs, 18, "each run is in one part");
    let merged = out("merged");
    let mut all = vec!["compare", "--out", arg(&merged)];
    all.extend(parts.iter().map(|p| arg(p)).chain(charts.iter().copied()));
    expect_code(1, &all);
    assert_same_files(&contents(&one), &contents(&merged));
    // A duplicated part counts once, and the missing runs are reported with the commands that
    // produce them.
    let merge = ["compare", arg(&parts[0]), arg(&parts[0]), "--out", arg(&merged)];
    let output = expect_code(5, &[&merge, charts].concat());
    assert!(output.stdout.contains("incomplete: 12 of 18 runs are missing"), "{output:?}");
    for part in ["1/3", "3/3"] {
        let next = sized("--out ", "--"); // A small test may repeat `--metric` first.
        let command = format!("winstorm sweep {} --seeds 1..9 --shard {part} {next}", arg(&path));
        assert!(output.stdout.contains(&command), "{output:?}");
    }
}

#[test]
fn parts_are_identified_by_what_they_simulated_not_by_file_name() {
    let (folder, path) = folder();
    let elsewhere = folder.path().join("elsewhere");
    fs::create_dir(&elsewhere).expect("a folder");
    let copy = elsewhere.join("copied.toml");
    fs::copy(&path, &copy).expect("copied");
    let out = |name: &str| folder.path().join(name);
    let part = |file: &Path, shard: &str, name: &str| {
        let dir = out(name);
        let part = ["sweep", arg(file), "--seeds", "1..4", "--shard", shard, "--out", arg(&dir)];
        winstorm(&part).args(FEW_CHARTS).finish();
        dir
    };
    let (one, two) = (part(&path, "1/2", "one"), part(&copy, "2/2", "two"));
    let whole = out("whole");
    let merge = |b: &Path| {
        winstorm(&["compare", arg(&one), arg(b), "--out", arg(&whole)]).args(FEW_CHARTS).finish()
    };
    let merged = merge(&two);
    assert!(merged.stdout.contains("8 runs"), "{merged:?}");
    let edited = read_file(&copy).replace("\"20s\"", "\"21s\"");
    fs::write(&copy, edited).expect("written");
    let refused = merge(&part(&copy, "2/2", "three")).expect_code(2);
    assert!(refused.stderr.contains("different scenarios or settings"), "{refused:?}");
}

#[test]
fn a_foreign_folder_is_rejected_before_anything_runs() {
    let (folder, path) = folder();
    let out = folder.path().join("out");
    fs::create_dir(&out).expect("a folder");
    fs::write(out.join("thesis.txt"), "mine").expect("written");
    let error = |command: &[&str]| {
        let output = expect_code(2, &[command, &["--out", arg(&out)]].concat()).stderr;
        assert_contains(&output, &["`thesis.txt`, which winstorm did not write"]);
    };
    error(&["run", arg(&path)]);
    error(&["sweep", arg(&path), "--seeds", "1"]);
    assert_eq!(contents(&out).len(), 1, "nothing was written");
}

#[test]
fn a_failing_seed_is_named_and_can_be_repeated() {
    let (folder, path) = folder();
    let out = folder.path().join("out");
    let arguments =
        ["sweep", arg(&path), "--seeds", "1..12", "--out", arg(&out), "--format", "json"];
    let json = expect_code(1, &arguments).json();
    assert_eq!(json["verdict"], "fail");
    assert_eq!(json["runs"], 24);
    let failure = &json["failures"][0];
    assert_eq!(failure["expectation"], "the client finds the file server at once");
    assert_eq!(failure["combination"], "one");
    let again = failure["rerun"].as_str().expect("a command");
    let seed = failure["first_seed"].as_u64().expect("a seed");
    assert!(again.ends_with(&format!("--seed {seed} --set vary.design=one")), "{again}");
    let words: Vec<&str> = again.split(' ').skip(1).chain(["--format", "json"]).collect();
    let run = expect_code(1, &words).json();
    let runs = read_file(out.join("runs.csv"));
    let (seeds, digests) = (column(&runs, "seed"), column(&runs, "digest"));
    let row = seeds.iter().position(|s| *s == seed.to_string()).expect("its row");
    assert_eq!(run["digest"], digests[row].as_str(), "the rerun has the same digest");
    // The table of failures contains exactly the failed runs.
    let verdicts = column(&runs, "verdict");
    let failed: BTreeSet<&String> =
        seeds.iter().zip(&verdicts).filter(|(_, v)| *v == "fail").map(|(s, _)| s).collect();
    let failures = read_file(out.join("failures.csv"));
    let named = column(&failures, "seed");
    assert_eq!(named.iter().collect::<BTreeSet<_>>(), failed);
    assert_eq!(failure["count"].as_u64(), Some(failed.len() as u64));
    let page = read_file(out.join("report.html"));
    assert!(page.contains(again) && page.contains("the client finds the file server at once"));
    // In the second design there is no outage, so nothing fails.
    assert_eq!(json["results"][1]["passed"], 12);
}

#[test]
fn the_folder_holds_tables_a_page_and_charts() {
    let (folder, path) = folder();
    let out = folder.path().join("out");
    let arguments =
        ["sweep", arg(&path), "--all-files", "--seeds", "3..8", "--out", arg(&out), "--jobs", "2"];
    let output = expect_code(1, &arguments).stdout;
    assert!(output.starts_with("FAIL  a small outage\n"), "{output}");
    assert_contains(&output, &["one", "two", "winstorm run", "report.html"]);
    assert!(output.lines().all(|line| line.chars().count() <= 110), "{output}");
    let files = contents(&out);

    for name in [
        "summary.json",
        "report.html",
        "runs.csv",
        "tables/runs.csv",
        "failures.csv",
        "tables/series.csv",
        "charts/resolution-all-sites-within-1-s.svg",
        "charts/resolution-all-sites-within-1-s.png",
        "charts/lookups.svg",
        "charts/lookup-time-worst-per-run.png",
    ] {
        assert!(files.contains_key(name), "no {name} in {:?}", Vec::from_iter(files.keys()));
    }
    for (name, bytes) in &files {
        match name.rsplit('.').next().expect("an ending") {
            "png" => assert!(bytes.starts_with(b"\x89PNG") && bytes.len() > 1000, "{name}"),
            "svg" => {
                let svg = std::str::from_utf8(bytes).expect("text");
                assert!(svg.starts_with("<svg ") && svg.trim_end().ends_with("</svg>"), "{name}");
                // A setting without values, or a server it does not have, is not drawn.
                let drawn = ["\none\n", "\ntwo\n", "\nevery setting\n"];
                let drawn = drawn.iter().filter(|name| svg.contains(**name));
                assert!(drawn.count() > 0, "{name}: no setting is named");
            }
            "html" => {
                let page = std::str::from_utf8(bytes).expect("text");
                assert!(!page.contains("<script") && !page.contains("<link"), "it opens offline");
                assert_contains(
                    page,
                    &["by setting", "Failures", "on the same seeds", "Failed runs"],
                );
            }
            "json" => drop(serde_json::from_slice::<Value>(bytes).expect("JSON")),
            _ => {}
        }
        assert!(!name.contains(".part"), "{name} is half-written");
    }
    let runs = read_file(out.join("runs.csv"));
    let expected: Vec<String> = (3..=8).chain(3..=8).map(|seed: u64| seed.to_string()).collect();
    assert_eq!(column(&runs, "seed"), expected, "combination by combination, seed by seed");
    assert_eq!(column(&runs, "vary.design")[5..7], ["one", "two"]);
}

#[test]
fn a_label_of_any_length_has_its_charts_and_its_metrics_are_found_as_they_are_printed() {
    let (folder, path) = folder();
    let long =
        "the machine room in the cellar of the old building, which is under water twice a year";
    let scenario =
        OUTAGE.replace("\"outage\"", &format!("\"{long}\"")).replace("fault.outage", "fault.1");
    fs::write(&path, scenario).expect("written");
    let out = folder.path().join("out");
    let sweep = |metric: &str| {
        let seeds = ["sweep", arg(&path), "--all-files", "--seeds", "1..3", "--vary", "design=one"];
        let output = winstorm(&seeds).args(["--out", arg(&out), "--metric", metric]).finish();
        assert!(matches!(output.code, Some(0 | 1)), "{output:?}");
        assert!(!output.stderr.contains("warning"), "{output:?}");
        let charts = contents(&out.join("charts")).into_keys();
        charts.filter(|name| name.contains("-the-machine") && name.ends_with(".svg")).count()
    };
    // The detection time and the packets.
    assert_eq!(sweep("fault.*"), 2);
    assert_eq!(sweep(&format!("Packets sent ({long})")), 1);
    assert_eq!(sweep("total slow or failed lookup time"), 0);
    assert!(out.join("charts/total-slow-or-failed-lookup-time.png").exists());
}

#[test]
fn what_is_set_is_named_and_does_not_vary() {
    let (folder, path) = folder();
    let out = folder.path().join("out");
    let scenario = OUTAGE.split("[vary.design]").next().expect("a scenario");
    fs::write(&path, format!("{scenario}[vary]\nduration = [\"6min\", \"8min\"]\n"))
        .expect("written");
    let all = ["sweep", arg(&path), "--seeds", "1", "--set", "duration=7min", "--out", arg(&out)];
    let output = winstorm(&all).finish().stdout;
    assert_contains(&output, &[" with duration=7min\n", "seed 1 · 1 run of 7 min"]);
}

#[test]
fn metrics_can_be_chosen() {
    let (folder, path) = folder();
    let out = folder.path().join("out");
    let arguments =
        ["sweep", arg(&path), "--seeds", "2..3", "--out", arg(&out), "--metric", "net.*"];
    expect_code(1, &arguments);
    let charts = contents(&out.join("charts"));
    assert!(charts.contains_key("packets-sent.svg"));
    assert!(!charts.keys().any(|name| name.starts_with("lookup-")));
}

#[test]
fn folders_of_sweeps_and_runs_are_compared() {
    let (folder, path) = folder();
    let out = |name: &str| folder.path().join(name);
    let (slow, fast, run, both) = (out("slow"), out("fast"), out("run"), out("both"));
    let sweep = |dir: &Path, set: &str| {
        let pick = "design=two";
        let arguments = ["sweep", arg(&path), "--seeds", "1..4", "--vary", pick, "--set", set];
        expect_code(0, &[&arguments[..], &["--out", arg(dir)]].concat());
    };
    sweep(&slow, "subnet.office={ network = \"10.0.0.0/24\", delay = \"50ms\" }");
    sweep(&fast, "duration=10min");
    let pick = "vary.design=two";
    expect_code(0, &["run", arg(&path), "--set", pick, "--out", arg(&run), "--seed", "2"]);
    let output =
        expect_code(0, &["compare", arg(&slow), arg(&fast), arg(&run), "--out", arg(&both)]).stdout;
    assert_contains(&output, &["slow, two", "fast, two", "run"]);
    let svg = fs::read_to_string(both.join("charts/lookup-time-median-per-run.svg"))
        .or_else(|_| fs::read_to_string(both.join("charts/lookup-time-worst-per-run.svg")))
        .expect("a chart of what differs");
    assert_contains(&svg, &["\nslow, two\n", "\nrun\n"]);
    let summary: Value = serde_json::from_str(&read_file(both.join("summary.json"))).expect("JSON");
    assert_eq!(summary["results"][2]["runs"], 1);
    // The output of a comparison is itself valid input.
    expect_code(0, &["compare", arg(&both), "--out", arg(&out("again"))]);
    assert_same_files(&contents(&both), &contents(&out("again")));
    let output = expect_code(2, &["compare", arg(folder.path()), "--out", arg(&both)]).stderr;
    assert_contains(&output, &["is not the output folder of a sweep or run: rows.jsonl"]);
}

#[test]
fn usage_errors_are_reported_and_nothing_runs() {
    let (folder, path) = folder();
    let out = folder.path().join("out");
    let file = arg(&path);
    // Each case begins with the value of `--seeds`.
    for (arguments, expected) in [
        ("9..1", "the range ends before it starts; did you mean 1..9?"),
        ("one", "`one` is not a seed"),
        ("1..18446744073709551615", "more than 10000000 runs"),
        ("1..2 --shard 3/2", "must be from 1/2 to 2/2"),
        ("1..2 --shard half", "such as 2/5 for the second of five parts"),
        ("1..2 --jobs 0", "invalid value '0' for '--jobs"),
        ("1..2 --vary host.clent.on=office", "did you mean `client`?"),
        ("1..2 --vary host.client.on=office,offize", "--vary:1:23"),
        ("1..2 --vary host.client.on", "write path=value,value"),
        ("1..2 --vary duration=5min,,6min", "this value is empty"),
        ("1..2 --vary duration=5min,5min", "has the value `5min` twice"),
        ("1..2 --vary design=one,one", "has the value `one` twice"),
        ("1..2 --vary duration=5min --vary duration=6min", "write --vary duration=5min,6min"),
        ("1..2 --set duration=5min --vary duration=6min", "`duration` is both set and varied"),
        ("1..2 --set duration=5min --set duration=6min", "`duration` is set twice"),
        (
            "1..2 --set host.client.on=office --vary host.client={on='office'}",
            "every value of `host.client` overwrites `host.client.on`, which --set changes",
        ),
        ("1..2 --set seed=3", "use --seeds to choose the seeds"),
        ("1..2 --vary seed=3,4", "every setting runs with the same seeds"),
        ("1..2 --vary design=one,too", "did you mean `two`?"),
        ("1..2 --set vary.design=tow", "did you mean `two`?"),
        ("1..2 --set host.client.on=offize", "--set:1"),
    ] {
        let mut sweep = winstorm(&["sweep", file, "--out", arg(&out), "--seeds"]);
        let output = sweep.args(arguments.split(' ')).finish().expect_code(2);
        assert!(output.stderr.contains(expected), "{arguments:?}:\n{}", output.stderr);
        assert!(!out.exists(), "{arguments:?}: something was run");
    }
    expect_code(2, &["sweep", file, "--seeds", "1..2", "--shard", "1/2"]);

    expect_code(2, &["sweep", "Cargo.toml", "--seeds", "1", "--out", arg(&out)]);
    // A file that blocks the output directory is also detected before the runs.
    let taken = folder.path().join("outage.toml/out");
    expect_code(2, &["sweep", file, "--seeds", "1", "--out", arg(&taken)]);
}

#[test]
fn equivalent_settings_are_reported_and_printed_metrics_can_be_requested() {
    let (folder, path) = folder();
    let out = folder.path().join("out");
    let vary = "host.wins.wins.renewal_interval=1h,60min";
    let sweep = ["sweep", arg(&path), "--seeds", "1..2", "--vary", vary, "--vary", "design=one"];
    let again = "fault.outage={ label = \"outage\", at = \"3min\", every = \"2min\", \
                 lasts = \"30s\", crash = \"wins\" }";
    let wanted = "Packets sent (outage), median per run";
    let more = ["--all-files", "--set", again, "--metric", wanted, "--out", arg(&out)];
    let output = winstorm(&[&sweep[..], &more].concat()).finish();
    let printed = &output.stderr;
    insta::assert_snapshot!(
        printed,
        @"note: the settings `one, renewal_interval = 60min` and `one, renewal_interval = 1h` produced the same events"
    );
    assert!(!printed.contains("warning"), "it is measured, and drawn: {printed}");
    let drawn = contents(&out.join("charts"))
        .into_keys()
        .filter(|name| name.starts_with("packets-sent-outage"));
    assert!(drawn.count() >= 2);
    // An unknown metric is rejected wherever it can be requested.
    for name in ["lookup.tiem", "lookup.tiem*"] {
        let printed = expect_code(2, &["compare", arg(&out), "--metric", name]).stderr;
        assert!(printed.contains("unknown metric"), "{name}: {printed}");
    }
    let rows = read_file(out.join("rows.jsonl"));
    let swept = read_sweep(winstorm::plugins().catalogue(), &rows).expect("the sweep");
    let files = ["report.html", "summary.json", "runs.csv", "failures.csv", "rows.jsonl"];
    for (width, verbose) in
        [60, 80, 100].into_iter().flat_map(|width| [(width, false), (width, true)])
    {
        let files = files.map(PathBuf::from).to_vec();
        let extras = SummaryExtras { files, verbose, ..SummaryExtras::default() };
        let printed = sweep_text(&swept, &extras, Style { colour: false, width });
        // Commands are not wrapped, so that they can be pasted.
        let mut lines = printed.lines().filter(|line| !line.contains("  winstorm "));
        let long = lines.find(|line| line.chars().count() > width);
        assert_eq!(long, None, "wider than {width}:\n{printed}");
    }
}

#[test]
fn values_that_are_equal_in_all_runs_are_reported_too() {
    let (folder, path) = folder();
    let out = folder.path().join("out");
    let one = ["sweep", arg(&path), "--seeds", "1", "--vary", "design=two", "--out", arg(&out)];
    let output = expect_code(0, &one).stdout;
    assert_contains(&output, &["\nmetrics ", "Lookups"]);
}

#[cfg(unix)]
#[test]
fn ctrl_c_keeps_the_runs_that_are_done() {
    let (folder, path) = folder();
    let out = folder.path().join("out");
    let mut sweep = winstorm(&["sweep", arg(&path), "--seeds", "1..1000000", "--out", arg(&out)]);
    sweep.args(["--format", "json", "--jobs", "2"]).args(FEW_CHARTS);
    let json =
        interrupt(&mut sweep, "INT", &out.join("unfinished-1.jsonl")).expect_code(130).json();
    let runs = json["runs"].as_u64().expect("a number");
    assert!(runs > 0 && runs < 2_000_000, "{runs}");
    let table = read_file(out.join("runs.csv"));
    assert_eq!(table.lines().count() as u64, runs + 1, "what is done is on the disk");
    let page = read_file(out.join("report.html"));
    assert!(page.contains("runs are missing"), "and the page says that it is not all");
}

/// Starts a sweep and sends it `signal` once it has written some rows to the file `rows`.
#[cfg(unix)]
fn interrupt(sweep: &mut Command, signal: &str, rows: &Path) -> Finished {
    let child = sweep.start();
    wait_for("some rows", || fs::read_to_string(rows).is_ok_and(|rows| rows.lines().count() > 3));
    send_signal(&child, signal);
    Finished::wait(child)
}

#[cfg(unix)]
#[test]
#[ignore = "needs hundreds of runs"]
fn the_same_command_resumes_a_killed_sweep() {
    let (folder, path) = folder();
    let out = |name: &str| folder.path().join(name);
    let (cut, whole) = (out("cut"), out("whole"));
    let sweep =
        |out: &Path| winstorm(&["sweep", arg(&path), "--seeds", "1..200", "--out", arg(out)]);
    let rows = cut.join("unfinished-1.jsonl");
    interrupt(&mut sweep(&cut), "KILL", &rows);
    // A power cut may truncate the last row.
    assert!(
        expect_code(2, &["compare", arg(&cut)]).stderr.contains("finish it with `winstorm sweep")
    );
    let text_of = read_file(&rows);
    fs::write(&rows, &text_of[..text_of.trim_end().len() - 40]).expect("written");
    let other = ["sweep", arg(&path), "--seeds", "1..2", "--out", arg(&cut)];
    let output = expect_code(2, &other).stderr;
    assert_contains(&output, &["an unfinished sweep", "--seeds 1..200"]);
    expect_code(2, &["run", arg(&path), "--out", arg(&cut)]);
    let stopped = interrupt(&mut sweep(&cut), "TERM", &cut.join("unfinished-2.jsonl"));
    assert_contains(&stopped.expect_code(143).stderr, &["resuming after"]);
    assert_contains(&sweep(&cut).finish().expect_code(1).stderr, &["resuming after"]);
    sweep(&whole).finish().expect_code(1);
    assert_same_files(&contents(&whole), &contents(&cut));
}
