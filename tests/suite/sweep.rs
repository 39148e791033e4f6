//! End-to-end tests of sweeps: identical bytes for any threads and parts, reproducible failures,
//! correct tables and charts, and precise error messages.

pub(crate) use crate::cli::{expect_code, stderr, stdout, text, winstorm};
use serde_json::Value;
use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Output, Stdio};
use winstorm_report::{Style, SummaryExtras, read_sweep, sweep_text};

/// A scenario in which a client looks up a file server while its WINS server is temporarily down.
/// For some seeds, fewer lookups succeed than expected.
const OUTAGE: &str = r#"# A small network whose WINS server crashes for a while.
title = "a small outage"
duration = "10min"
subnet.office = "10.0.0.0/24"
link = {}
host.wins = { on = "office", wins = true }
host.files = { on = "office", nbt = { servers = ["wins"] } }
host.desk = { on = "office", nbt = { servers = ["wins"] } }
workload.work.lookups = { hosts = "desk", names = ["files"], every = "20s", from = "2min" }
[[fault]]
label = "outage"
between = "3min..5min"
lasts = "10s..1min"
crash = "wins"
[[expect]]
always = "the desk finds the file server at once"
lookup_time = { at_most = "1s" }
[[expect]]
always = "the server comes back"
measure = { name = "lookup.count", at_least = 1 }
[vary.design]
one = {}
two.remove = "fault.outage"
two."host.desk.nbt.node_type" = "H"
two."host.wins2" = { on = "office", wins = true }
"#;

/// Creates a temporary directory that contains the scenario.
pub(crate) fn folder() -> (tempfile::TempDir, PathBuf) {
    let folder = tempfile::tempdir().expect("a temporary folder");
    let path = folder.path().join("outage.toml");
    fs::write(&path, OUTAGE).expect("a new file");
    (folder, path)
}

/// Returns the name and contents of every file under `folder`, sorted.
pub(crate) fn contents(folder: &Path) -> Vec<(String, Vec<u8>)> {
    fn walk(root: &Path, folder: &Path, found: &mut Vec<(String, Vec<u8>)>) {
        for entry in fs::read_dir(folder).expect("a folder") {
            let path = entry.expect("an entry").path();
            if path.is_dir() {
                walk(root, &path, found);
            } else {
                let name = path.strip_prefix(root).expect("below it").display().to_string();
                found.push((name.replace('\\', "/"), fs::read(&path).expect("a file")));
            }
        }
    }
    let mut found = Vec::new();
    walk(folder, folder, &mut found);
    found.sort();
    found
}

fn assert_same_files(a: &Path, b: &Path) {
    let (a, b) = (contents(a), contents(b));
    let names = |files: &[(String, Vec<u8>)]| files.iter().map(|f| f.0.clone()).collect::<Vec<_>>();
    assert_eq!(names(&a), names(&b));
    for ((name, one), (_, other)) in a.iter().zip(&b) {
        assert!(one == other, "{name} differs");
    }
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
#[cfg_attr(debug_assertions, ignore = "slow without optimization; run with --release")]
fn threads_and_parts_make_no_difference_to_any_byte() {
    let (folder, path) = folder();
    let out = |name: &str| folder.path().join(name);
    let sweep = |name: &str, more: &[&str]| {
        // The failing seed is in only one of the parts.
        let code = if name == "2-3" || name == "1-3" { 0 } else { 1 };
        let dir = out(name);
        let mut all = vec!["sweep", text(&path), "--seeds", "1..9", "--out", text(&dir)];
        all.extend(more);
        expect_code(code, &all);
        dir
    };
    let one = sweep("one", &["--jobs", "1"]);
    assert_same_files(&one, &sweep("two", &["--jobs", "2"]));
    assert_same_files(&one, &sweep("five", &["--jobs", "5"]));
    let parts: Vec<PathBuf> = ["2/3", "1/3", "3/3"]
        .iter()
        .map(|p| sweep(&p.replace('/', "-"), &["--shard", p]))
        .collect();
    let runs: usize = parts
        .iter()
        .map(|p| fs::read_to_string(p.join("runs.csv")).expect("a table").lines().count() - 1)
        .sum();
    assert_eq!(runs, 18, "each run is in one part");
    let merged = out("merged");
    let mut all = vec!["chart", "--out", text(&merged)];
    all.extend(parts.iter().map(|p| text(p)));
    expect_code(1, &all);
    assert_same_files(&one, &merged);
    // A duplicated part counts once, and the missing runs are reported with the commands that
    // produce them.
    let merge = ["chart", text(&parts[0]), text(&parts[0]), "--out", text(&merged)];
    let output = expect_code(5, &merge);
    assert!(stdout(&output).contains("not complete: 12 of 18 runs are missing"), "{output:?}");
    for part in ["1/3", "3/3"] {
        let command = format!("winstorm sweep {} --seeds 1..9 --shard {part} --out ", text(&path));
        assert!(stdout(&output).contains(&command), "{output:?}");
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
        let part = ["sweep", text(file), "--seeds", "1..4", "--shard", shard, "--out", text(&dir)];
        winstorm(&part).args(["--exit-zero"]).output().expect("it starts");
        dir
    };
    let (one, two) = (part(&path, "1/2", "one"), part(&copy, "2/2", "two"));
    let whole = out("whole");
    let merge =
        |b: &Path| winstorm(&["chart", text(&one), text(b), "--out", text(&whole)]).output();
    let merged = merge(&two).expect("it starts");
    assert!(stdout(&merged).contains("8 runs"), "{merged:?}");
    let edited = fs::read_to_string(&copy).expect("text").replace("\"20s\"", "\"21s\"");
    fs::write(&copy, edited).expect("written");
    let refused = merge(&part(&copy, "2/2", "three")).expect("it starts");
    assert_eq!(refused.status.code(), Some(2));
    assert!(stderr(&refused).contains("what they simulated is not the same"), "{refused:?}");
}

#[test]
fn a_foreign_folder_is_rejected_before_anything_runs() {
    let (folder, path) = folder();
    let out = folder.path().join("out");
    fs::create_dir(&out).expect("a folder");
    fs::write(out.join("thesis.txt"), "mine").expect("written");
    let error = |command: &[&str]| {
        let said = stderr(&expect_code(2, &[command, &["--out", text(&out)]].concat()));
        assert!(said.contains("`thesis.txt`, which winstorm did not write"), "{said}");
    };
    error(&["run", text(&path)]);
    error(&["sweep", text(&path), "--seeds", "1"]);
    assert_eq!(contents(&out).len(), 1, "nothing came into it");
}

#[test]
fn a_failing_seed_is_named_and_can_be_repeated() {
    let (folder, path) = folder();
    let out = folder.path().join("out");
    let arguments =
        ["sweep", text(&path), "--seeds", "1..12", "--out", text(&out), "--format", "json"];
    let json: Value = serde_json::from_slice(&expect_code(1, &arguments).stdout).expect("JSON");
    assert_eq!(json["verdict"], "fail");
    assert_eq!(json["runs"], 24);
    let failure = &json["failures"][0];
    assert_eq!(failure["expectation"], "the desk finds the file server at once");
    assert_eq!(failure["combination"], "one");
    let again = failure["again"].as_str().expect("a command");
    let seed = failure["first_seed"].as_u64().expect("a seed");
    assert!(again.ends_with(&format!("--seed {seed} --set vary.design=one")), "{again}");
    let words: Vec<&str> = again.split(' ').skip(1).chain(["--format", "json"]).collect();
    let run: Value = serde_json::from_slice(&expect_code(1, &words).stdout).expect("JSON");
    let runs = fs::read_to_string(out.join("runs.csv")).expect("a table");
    let (seeds, digests) = (column(&runs, "seed"), column(&runs, "digest"));
    let row = seeds.iter().position(|s| *s == seed.to_string()).expect("its row");
    assert_eq!(run["digest"], digests[row].as_str(), "the very same history");
    // The table of failures contains exactly the failed runs.
    let verdicts = column(&runs, "verdict");
    let failed: BTreeSet<&String> =
        seeds.iter().zip(&verdicts).filter(|(_, v)| *v == "fail").map(|(s, _)| s).collect();
    let failures = fs::read_to_string(out.join("failures.csv")).expect("a table");
    let named = column(&failures, "seed");
    assert_eq!(named.iter().collect::<BTreeSet<_>>(), failed);
    assert_eq!(failure["count"].as_u64(), Some(failed.len() as u64));
    let page = fs::read_to_string(out.join("report.html")).expect("a page");
    assert!(page.contains(again) && page.contains("the desk finds the file server at once"));
    // In the second design there is no outage, so nothing fails.
    assert_eq!(json["results"][1]["passed"], 12);
}

#[test]
fn the_folder_holds_tables_a_page_and_charts() {
    let (folder, path) = folder();
    let out = folder.path().join("out");
    let arguments = ["sweep", text(&path), "--seeds", "3..8", "--out", text(&out), "--jobs", "2"];
    let said = stdout(&expect_code(1, &arguments));
    assert!(said.starts_with("FAIL  a small outage\n"), "{said}");
    for word in ["one", "two", "winstorm run", "report.html"] {
        assert!(said.contains(word), "{word} is missing:\n{said}");
    }
    assert!(said.lines().all(|line| line.chars().count() <= 110), "{said}");
    let files = contents(&out);
    let names: BTreeSet<&str> = files.iter().map(|(name, _)| name.as_str()).collect();
    for name in [
        "summary.json",
        "report.html",
        "runs.csv",
        "runs.parquet",
        "failures.csv",
        "series.parquet",
        "charts/resolution-all-sites-prompt.svg",
        "charts/resolution-all-sites-prompt.png",
        "charts/lookup-count.svg",
        "charts/lookup-time-worst-of-a-run.png",
    ] {
        assert!(names.contains(name), "no {name} in {names:?}");
    }
    for (name, bytes) in &files {
        match name.rsplit('.').next().expect("an ending") {
            "png" => assert!(bytes.starts_with(b"\x89PNG") && bytes.len() > 1000, "{name}"),
            "svg" => {
                let svg = std::str::from_utf8(bytes).expect("text");
                assert!(svg.starts_with("<svg ") && svg.trim_end().ends_with("</svg>"), "{name}");
                // A setting without values, or a server it does not have, is not drawn.
                let drawn = ["\none\n", "\ntwo\n"].iter().filter(|name| svg.contains(**name));
                assert!(drawn.count() > 0, "{name}: whose values are these?");
            }
            "html" => {
                let page = std::str::from_utf8(bytes).expect("text");
                assert!(!page.contains("<script") && !page.contains("<link"), "it opens offline");
                for word in ["Settings", "Failures", "Compared on the same seeds", "Failed runs"] {
                    assert!(page.contains(word), "{word}");
                }
            }
            "json" => drop(serde_json::from_slice::<Value>(bytes).expect("JSON")),
            _ => {}
        }
        assert!(!name.contains(".part"), "{name} is half-written");
    }
    let runs = fs::read_to_string(out.join("runs.csv")).expect("a table");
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
    let sweep = |measure: &str| {
        let seeds = ["sweep", text(&path), "--seeds", "1..3", "--vary", "design=one"];
        let output = winstorm(&seeds).args(["--out", text(&out), "--measure", measure]).output();
        let output = output.expect("it starts");
        assert!(matches!(output.status.code(), Some(0 | 1)), "{output:?}");
        assert!(!stderr(&output).contains("warning"), "{output:?}");
        let charts = contents(&out.join("charts")).into_iter().map(|(name, _)| name);
        charts.filter(|name| name.starts_with("the-machine") && name.ends_with(".svg")).count()
    };
    let all = sweep("fault.*");
    assert!(all > 2, "{all}");
    assert_eq!(sweep(&format!("{long}: messages spent")), 1);
    assert_eq!(sweep("loss unresolved time"), 0);
    assert!(out.join("charts/loss-unresolved-time.png").exists());
}

#[test]
fn what_is_set_is_named_and_does_not_vary() {
    let (folder, path) = folder();
    let out = folder.path().join("out");
    let scenario = OUTAGE.split("[vary.design]").next().expect("a scenario");
    fs::write(&path, format!("{scenario}[vary]\nduration = [\"6min\", \"8min\"]\n"))
        .expect("written");
    let all = ["sweep", text(&path), "--seeds", "1", "--set", "duration=7min", "--out", text(&out)];
    let said = stdout(&winstorm(&all).output().expect("it starts"));
    assert!(said.contains("\n  duration=7min  "), "{said}");
    assert!(said.contains("seed 1 · 1 run of 7 min"), "{said}");
}

#[test]
fn metrics_can_be_chosen() {
    let (folder, path) = folder();
    let out = folder.path().join("out");
    let arguments =
        ["sweep", text(&path), "--seeds", "6..7", "--out", text(&out), "--measure", "net.*"];
    expect_code(1, &arguments);
    let charts = contents(&out.join("charts"));
    assert!(charts.iter().any(|(name, _)| name == "net-packets.png"));
    assert!(!charts.iter().any(|(name, _)| name.starts_with("lookup-")));
}

#[test]
fn folders_of_sweeps_and_runs_are_compared() {
    let (folder, path) = folder();
    let out = |name: &str| folder.path().join(name);
    let (slow, fast, run, both) = (out("slow"), out("fast"), out("run"), out("both"));
    let sweep = |dir: &Path, set: &str| {
        let pick = "design=two";
        let arguments = ["sweep", text(&path), "--seeds", "1..4", "--vary", pick, "--set", set];
        expect_code(0, &[&arguments[..], &["--out", text(dir)]].concat());
    };
    sweep(&slow, "subnet.office={ network = \"10.0.0.0/24\", delay = \"50ms\" }");
    sweep(&fast, "duration=10min");
    let pick = "vary.design=two";
    expect_code(0, &["run", text(&path), "--set", pick, "--out", text(&run), "--seed", "2"]);
    let said = stdout(&expect_code(
        0,
        &["chart", text(&slow), text(&fast), text(&run), "--out", text(&both)],
    ));
    for name in ["slow, two", "fast, two", "run"] {
        assert!(said.contains(name), "{name} is missing:\n{said}");
    }
    let svg = fs::read_to_string(both.join("charts/lookup-time-median-of-a-run.svg"))
        .or_else(|_| fs::read_to_string(both.join("charts/lookup-time-worst-of-a-run.svg")))
        .expect("a chart of what differs");
    assert!(svg.contains("\nslow, two\n") && svg.contains("\nrun\n"), "{svg}");
    let summary: Value =
        serde_json::from_slice(&fs::read(both.join("summary.json")).expect("it is there"))
            .expect("JSON");
    assert_eq!(summary["results"][2]["runs"], 1);
    // The output of a comparison is itself valid input.
    expect_code(0, &["chart", text(&both), "--out", text(&out("again"))]);
    assert_same_files(&both, &out("again"));
    let said = stderr(&expect_code(2, &["chart", text(folder.path()), "--out", text(&both)]));
    assert!(said.contains("is no folder of a sweep or run: rows.jsonl"), "{said}");
}

#[test]
fn usage_errors_are_reported_and_nothing_runs() {
    let (folder, path) = folder();
    let out = folder.path().join("out");
    let file = text(&path);
    for (arguments, said) in [
        (&["--seeds", "9..1"][..], "the range runs backwards; did you mean 1..9?"),
        (&["--seeds", "one"], "`one` is no seed"),
        (&["--seeds", "1..18446744073709551615"], "more than 10000000 runs"),
        (&["--seeds", "1..2", "--shard", "3/2"], "the parts are 1/2 to 2/2"),
        (&["--seeds", "1..2", "--shard", "half"], "write 2/5 for the second of five parts"),
        (&["--seeds", "1..2", "--jobs", "0"], "invalid value '0' for '--jobs"),
        (&["--seeds", "1..2", "--vary", "host.desc.on=office"], "did you mean `desk`?"),
        (&["--seeds", "1..2", "--vary", "host.desk.on=office,offize"], "--vary:1:21"),
        (&["--seeds", "1..2", "--vary", "host.desk.on"], "write path=value,value"),
        (&["--seeds", "1..2", "--vary", "duration=5min,,6min"], "an empty value"),
        (&["--seeds", "1..2", "--vary", "duration=5min,5min"], "is to be `5min` twice"),
        (&["--seeds", "1..2", "--vary", "design=one,one"], "is to be `one` twice"),
        (
            &["--seeds", "1..2", "--vary", "duration=5min", "--vary", "duration=6min"],
            "write --vary duration=5min,6min",
        ),
        (
            &["--seeds", "1..2", "--set", "duration=5min", "--vary", "duration=6min"],
            "`duration` is set, and varied as well",
        ),
        (
            &["--seeds", "1..2", "--set", "duration=5min", "--set", "duration=6min"],
            "`duration` is set twice",
        ),
        (
            &[
                "--seeds",
                "1..2",
                "--set",
                "host.desk.on=office",
                "--vary",
                "host.desk={ on = \"office\" }",
            ],
            "every value of `host.desk` replaces `host.desk.on`, which is set",
        ),
        (&["--seeds", "1..2", "--set", "seed=3"], "the seeds of a sweep are those of --seeds"),
        (&["--seeds", "1..2", "--vary", "seed=3,4"], "every setting is run with the same seeds"),
        (&["--seeds", "1..2", "--vary", "design=one,too"], "did you mean `two`?"),
        (&["--seeds", "1..2", "--set", "vary.design=tow"], "did you mean `two`?"),
        (&["--seeds", "1..2", "--set", "host.desk.on=offize"], "--set:1"),
    ] {
        let all = [&["sweep", file, "--out", text(&out)], arguments].concat();
        let output = expect_code(2, &all);
        assert!(stderr(&output).contains(said), "{arguments:?}:\n{}", stderr(&output));
        assert!(!out.exists(), "{arguments:?}: something was run");
    }
    expect_code(2, &["sweep", file, "--seeds", "1..2", "--shard", "1/2"]);
    expect_code(2, &["sweep", file, "--out", text(&out)]);
    expect_code(2, &["sweep", "Cargo.toml", "--seeds", "1", "--out", text(&out)]);
    // A file that blocks the output directory is also detected before the runs.
    let taken = folder.path().join("outage.toml/out");
    expect_code(2, &["sweep", file, "--seeds", "1", "--out", text(&taken)]);
}

#[test]
fn equivalent_settings_are_reported_and_printed_metrics_can_be_requested() {
    let (folder, path) = folder();
    let out = folder.path().join("out");
    let vary = "host.wins.wins.renewal_interval=1h,60min";
    let sweep = ["sweep", text(&path), "--seeds", "1..2", "--vary", vary, "--vary", "design=one"];
    let again = "fault.outage={ label = \"outage\", at = \"3min\", every = \"2min\", lasts = \
                 \"30s\", crash = \"wins\" }";
    let wanted = "outage: messages spent, median of a run";
    let more = ["--set", again, "--measure", wanted, "--out", text(&out)];
    let output = winstorm(&[&sweep[..], &more].concat()).output().expect("the program starts");
    let said = stderr(&output);
    assert!(said.contains("60min` made no difference to `"), "{said}");
    assert!(!said.contains("warning"), "it is measured, and drawn: {said}");
    let drawn = fs::read_dir(out.join("charts")).expect("charts").filter(|chart| {
        let name = chart.as_ref().expect("a chart").file_name();
        name.to_string_lossy().starts_with("outage-messages-spent")
    });
    assert!(drawn.count() >= 2);
    // An unknown metric is rejected wherever it can be requested.
    for name in ["lookup.tiem", "lookup.tiem*"] {
        let said = stderr(&expect_code(2, &["chart", text(&out), "--measure", name]));
        assert!(said.contains("nothing is measured under that name"), "{name}: {said}");
    }
    let read = |file: &'static str| fs::read_to_string(out.join(file)).map_err(|e| e.to_string());
    let swept = read_sweep(winstorm::plugins().catalogue(), &read).expect("the sweep");
    let files = ["report.html", "summary.json", "runs.csv", "failures.csv", "rows.jsonl"];
    let extras =
        SummaryExtras { files: files.map(PathBuf::from).to_vec(), ..SummaryExtras::default() };
    for width in [60, 80, 100] {
        let said = sweep_text(&swept, &extras, Style { colour: false, width });
        // Commands are not wrapped, so that they can be pasted.
        let mut lines = said.lines().filter(|line| !line.contains("  winstorm "));
        let long = lines.find(|line| line.chars().count() > width);
        assert_eq!(long, None, "wider than {width}:\n{said}");
    }
}

#[test]
fn values_that_are_equal_in_all_runs_are_reported_too() {
    let (folder, path) = folder();
    let out = folder.path().join("out");
    let one = ["sweep", text(&path), "--seeds", "1", "--vary", "design=two", "--out", text(&out)];
    let said = stdout(&expect_code(0, &one));
    assert!(said.contains("over the seeds") && said.contains("lookup count"), "{said}");
}

#[cfg(unix)]
#[test]
fn ctrl_c_keeps_the_runs_that_are_done() {
    let (folder, path) = folder();
    let out = folder.path().join("out");
    let child = winstorm(&["sweep", text(&path), "--seeds", "1..1000000", "--out", text(&out)])
        .args(["--format", "json", "--jobs", "2"])
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .expect("the program starts");
    let wait = || assert!(Command::new("sleep").arg("0.2").status().expect("sleep").success());
    let begun = (0..300).any(|_| {
        wait();
        out.exists()
    });
    assert!(begun, "no folder after a minute");
    (0..5).for_each(|_| wait());
    let id = child.id().to_string();
    assert!(Command::new("kill").args(["-INT", &id]).status().expect("kill").success());
    let output = child.wait_with_output().expect("it ends");
    assert_eq!(output.status.code(), Some(130), "{}", stderr(&output));
    let json: Value = serde_json::from_slice(&output.stdout).expect("JSON");
    let runs = json["runs"].as_u64().expect("a number");
    assert!(runs > 0 && runs < 2_000_000, "{runs}");
    let table = fs::read_to_string(out.join("runs.csv")).expect("a table");
    assert_eq!(table.lines().count() as u64, runs + 1, "what is done is on the disk");
    let page = fs::read_to_string(out.join("report.html")).expect("a page");
    assert!(page.contains("runs are missing"), "and the page says that it is not all");
}

/// Runs a sweep and sends it `signal` once it has written some rows to the file `rows`.
#[cfg(unix)]
fn killed(path: &Path, out: &Path, signal: &str, rows: &str) -> Output {
    let child = winstorm(&["sweep", text(path), "--seeds", "1..200", "--out", text(out)])
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .expect("the program starts");
    let rows = || fs::read_to_string(out.join(rows)).unwrap_or_default();
    let begun = (0..6000).any(|_| {
        std::thread::sleep(std::time::Duration::from_millis(10));
        rows().lines().count() > 3
    });
    assert!(begun, "no row after a minute");
    let id = child.id().to_string();
    assert!(Command::new("kill").args([signal, &id]).status().expect("kill").success());
    child.wait_with_output().expect("it ends")
}

#[cfg(unix)]
#[test]
#[cfg_attr(debug_assertions, ignore = "slow without optimization; run with --release")]
fn the_same_command_goes_on_where_a_killed_sweep_was() {
    let (folder, path) = folder();
    let out = |name: &str| folder.path().join(name);
    let (cut, whole) = (out("cut"), out("whole"));
    killed(&path, &cut, "-KILL", "unfinished-1.jsonl");
    // A power cut may truncate the last row.
    assert!(
        stderr(&expect_code(2, &["chart", text(&cut)])).contains("finish it with `winstorm sweep")
    );
    let rows = cut.join("unfinished-1.jsonl");
    let text_of = fs::read_to_string(&rows).expect("rows");
    fs::write(&rows, &text_of[..text_of.trim_end().len() - 40]).expect("written");
    let other = ["sweep", text(&path), "--seeds", "1..2", "--out", text(&cut)];
    let said = stderr(&expect_code(2, &other));
    assert!(
        said.contains("a sweep that is not finished") && said.contains("--seeds 1..200"),
        "{said}"
    );
    expect_code(2, &["run", text(&path), "--out", text(&cut)]);
    let stopped = killed(&path, &cut, "-TERM", "unfinished-2.jsonl");
    assert_eq!(stopped.status.code(), Some(143), "{}", stderr(&stopped));
    assert!(stderr(&stopped).contains("goes on after"), "{}", stderr(&stopped));
    let all = |out: &Path| {
        expect_code(1, &["sweep", text(&path), "--seeds", "1..200", "--out", text(out)])
    };
    assert!(stderr(&all(&cut)).contains("goes on after"));
    all(&whole);
    assert_same_files(&whole, &cut);
}
