//! Tests the command line as a user or script sees it: exit codes, output, and which files are and
//! are not written.

use crate::support::assert_contains;
use crate::support::files::{
    arg, assert_same_files, contents, files_in, read_file, relative, temp_dir, temp_file,
};
use crate::support::program::{
    CommandExt, Finished, PROGRAM, expect_code, send_signal, wait_for, winstorm,
};
use serde_json::Value;
use std::collections::BTreeSet;
use std::fs;
use std::path::PathBuf;
use std::process::{Command, Stdio};
use winstorm_test_size::{is_full_size, sample, sized};

const TWO_HOSTS: &str = "scenarios/basics/two-hosts.toml";

/// Runs the program with `--format json` and parses its output.
fn json(arguments: &[&str]) -> Value {
    winstorm(arguments).args(["--format", "json"]).finish().json()
}

fn digest(arguments: &[&str]) -> String {
    json(arguments)["digest"].as_str().expect("a digest").to_string()
}

/// Returns the keys of a JSON object, sorted.
fn keys(value: &Value) -> BTreeSet<&str> {
    value.as_object().expect("an object").keys().map(String::as_str).collect()
}

/// Writes a modified copy of the smallest scenario to a temporary directory.
fn scenario(change: impl Fn(String) -> String) -> (tempfile::TempDir, PathBuf) {
    temp_file("changed.toml", &change(read_file(TWO_HOSTS)))
}

/// Returns the shipped scenarios that can run; a sample of the smaller ones in a small test.
fn shipped() -> Vec<String> {
    let all = files_in(&["scenarios"], &[".toml"]).into_iter().map(|path| relative(&path, ""));
    let all =
        all.filter(|name| name != crate::lab::REFUSED && !name.starts_with(crate::lab::PROGRAMS));
    sample(all.filter(|name| is_full_size() || name != crate::lab::MILLION))
}

// Exit codes.

#[test]
fn success_is_0_and_a_failed_expectation_is_1() {
    let output = expect_code(0, &["run", TWO_HOSTS]);
    let printed = &output.stdout;
    assert!(printed.contains("PASS") || printed.contains("pass"), "{printed}");
    let (_folder, path) = scenario(|text| {
        text + "\n[[expect]]\nalways = \"no lookups are made\"\n\
                metric = { name = \"lookup.count\", at_most = 0 }\n"
    });
    let output = expect_code(1, &["run", arg(&path)]);
    let printed = &output.stdout;
    assert_contains(printed, &["no lookups are made"]);
    assert_eq!(json(&["run", arg(&path)])["verdict"], "fail");
}

#[test]
fn inconclusive_is_5_unless_something_failed() {
    let open =
        "\n[[expect]]\nalways = \"it\"\nuntil = \"1s\"\nlookup_success = { at_least = \"1%\" }\n";
    let failing =
        "\n[[expect]]\nalways = \"nothing\"\nmetric = { name = \"net.packets\", at_most = 0 }\n";
    let (folder, path) = scenario(|text| text + open);
    let output = expect_code(5, &["run", arg(&path)]);
    assert!(output.stdout.starts_with("INCONCLUSIVE"), "{}", output.stdout);
    assert_eq!(json(&["run", arg(&path)])["verdict"], "inconclusive");
    // A sweep in which no run evaluated the expectation also exits with 5, and so does charting
    // that sweep later.
    let (swept, drawn) = (folder.path().join("swept"), folder.path().join("drawn"));
    let sweep = ["sweep", arg(&path), "--seeds", "1..2", "--out", arg(&swept)];
    let named = "  inconclusive  it\n                no lookup finished in that period\n";
    let printed = expect_code(5, &sweep).stdout;
    assert!(printed.starts_with("INCONCLUSIVE") && printed.contains(named), "{printed}");
    let chart = ["compare", arg(&swept), "--out", arg(&drawn)];
    let printed = expect_code(5, &chart).stdout;
    assert!(printed.starts_with("INCONCLUSIVE") && printed.contains(named), "{printed}");
    let (_folder, path) = scenario(|text| text + open + failing);
    expect_code(1, &["run", arg(&path)]);
    let sweep = ["sweep", arg(&path), "--seeds", "1..2", "--out", arg(&swept)];
    expect_code(1, &sweep);
    expect_code(1, &chart);
}

#[test]
fn a_partial_sweep_is_not_charted_as_complete() {
    let (folder, path) = scenario(|text| text);
    let [part, drawn] = ["part", "drawn"].map(|name| folder.path().join(name));
    let sweep = ["sweep", arg(&path), "--seeds", "1..2", "--shard", "1/2", "--out", arg(&part)];
    expect_code(0, &sweep);
    let output = expect_code(5, &["compare", arg(&part), "--out", arg(&drawn)]);
    let printed = &output.stdout;
    assert_contains(printed, &["incomplete: 1 of 2 runs is missing", "--seeds 1..2 --shard 2/2"]);
    // A partial sweep also counts as incomplete when charted with other results.
    let run = folder.path().join("run");
    expect_code(0, &["run", arg(&path), "--out", arg(&run)]);
    let output =
        expect_code(5, &["compare", "--merge", arg(&part), arg(&run), "--out", arg(&drawn)]);
    let printed = &output.stdout;
    assert_contains(printed, &["incomplete: 1 of 3 runs is missing", "--seeds 1..2 --out"]);
}

#[test]
fn a_scenario_that_expects_nothing_is_0() {
    let (folder, path) = scenario(|text| {
        let end = text.find("[[expect]]").expect("an expectation");
        text[..end].to_string()
    });
    assert!(expect_code(0, &["run", arg(&path)]).stdout.starts_with("DONE"));
    let out = folder.path().join("out");
    expect_code(0, &["sweep", arg(&path), "--seeds", "1..2", "--out", arg(&out)]);
}

#[test]
fn every_metric_is_explained_and_an_unknown_one_is_2() {
    let all = expect_code(0, &["help", "metrics"]).stdout;
    assert_contains(
        &all,
        &["lookup.time · seconds (distribution)", "lower is better", "fault.LABEL.detection_time"],
    );
    let one = expect_code(0, &["help", "metrics", "fault.power-cut.detection_time"]).stdout;
    assert!(one.starts_with("Detection time (LABEL)") && one.lines().count() < 7, "{one}");
    let listed = expect_code(0, &["help", "metrics", "lookup", "--format", "json"]).json();
    let success = &listed.as_array().expect("a list")[0];
    assert_eq!((&success["name"], &success["unit"]), (&"lookup.success".into(), &"%".into()));
    assert_eq!(success["better"], "more");
    let output = expect_code(2, &["help", "metrics", "lookup.tiem"]).stderr;
    insta::assert_snapshot!(output, @r"
    error: unknown metric `lookup.tiem`; did you mean `lookup.time`?
    `winstorm help metrics` lists all metrics
    ");
}

#[test]
fn usage_errors_are_2() {
    for arguments in [
        &[][..],
        &["run"],
        &["walk", TWO_HOSTS],
        &["run", TWO_HOSTS, "--sed", "1"],
        &["run", TWO_HOSTS, "--seed", "one"],
        &["run", TWO_HOSTS, "--seed", "-1"],
        &["run", TWO_HOSTS, "--format", "xml"],
        &["run", TWO_HOSTS, "--trace"],
        &["run", TWO_HOSTS, "--pcap"],
        &["run", TWO_HOSTS, "--until", "noon"],
        &["run", TWO_HOSTS, "--until", "00:00"],
        &["run", TWO_HOSTS, "--until", "2h"],
        &["run", TWO_HOSTS, "--seed", "1", "--set", "seed=2"],
        &["run", TWO_HOSTS, "--set", "title"],
        &["run", TWO_HOSTS, "--set", "host.client.on=offize"],
        &["run", TWO_HOSTS, "--set", "duration=ten"],
        &["run", "scenarios/no-such-file.toml"],
        &["run", "docs/images"],
        &["run", "Cargo.toml"],
        &["check"],
        &["check", TWO_HOSTS, "Cargo.toml"],
    ] {
        let output = expect_code(2, arguments);
        assert!(!output.stderr.is_empty(), "{arguments:?}: no error message");
    }
}

#[test]
fn help_and_version_are_not_errors() {
    for arguments in [&["--help"][..], &["--version"], &["run", "--help"], &["check", "--help"]] {
        let output = expect_code(0, arguments);
        assert!(!output.stdout.is_empty(), "{arguments:?}");
    }
    let help = expect_code(0, &["--help"]).stdout;
    assert_contains(&help, &["run", "check", "why", "compare", "Exit codes"]);
}

#[test]
fn all_errors_in_a_file_are_reported_at_once_and_nothing_is_written() {
    let (folder, path) = scenario(|text| {
        text.replace("every = \"1min\"", "every = \"1 minit\"")
            .replace("host.client = { on = \"office\"", "host.client = { on = \"offize\"")
            .replace("duration = \"10min\"", "duration = \"10min\"\ncolour = \"blue\"")
    });
    let out = folder.path().join("out");
    let output = expect_code(2, &["run", arg(&path), "--out", arg(&out), "--trace", "--pcap"]);
    let printed = &output.stderr;
    assert_contains(printed, &["1 minit", "offize", "did you mean `office`", "colour", "3 errors"]);
    for line in ["changed.toml:9:", "changed.toml:13:", "changed.toml:14:"] {
        let lines: Vec<&str> = printed.lines().filter(|l| l.contains("changed.toml:")).collect();
        assert!(printed.contains(line), "`{line}` is missing in {lines:?}");
    }
    assert!(!out.exists(), "a rejected run creates no directory");
    assert!(output.stdout.is_empty());
    let checked = expect_code(2, &["check", arg(&path)]).stderr;
    assert_contains(&checked, &["3 errors in 1 file"]);
}

#[test]
fn check_accepts_every_shipped_scenario() {
    let files = shipped();
    let arguments: Vec<&str> =
        ["check"].into_iter().chain(files.iter().map(String::as_str)).collect();
    let output = expect_code(0, &arguments).stdout;
    for file in &files {
        assert!(
            output.lines().any(|line| line.starts_with("ok") && line.contains(file)),
            "{output}"
        );
    }
}

// Output failures.

#[test]
fn an_invalid_output_folder_is_an_error_and_nothing_is_written() {
    let folder = temp_dir();
    let taken = folder.path().join("taken");
    fs::write(&taken, "mine").expect("a file");
    let below = taken.join("below");
    // An existing file at the path is a usage error; a refusal by the OS is a system error.
    let mut cases = vec![(2, arg(&taken)), (2, arg(&below))];
    if cfg!(target_os = "linux") {
        cases.extend([(2, "/dev/null/out"), (4, "/proc/out")]);
    }
    for (code, out) in cases {
        let output = expect_code(code, &["run", TWO_HOSTS, "--out", out, "--trace", "--pcap"]);
        assert!(output.stderr.starts_with("error: "), "{}", output.stderr);
    }
    assert_eq!(read_file(&taken), "mine");
    assert_eq!(files_in(&[folder.path()], &[""]), [taken]);
}

#[cfg(target_os = "linux")]
#[test]
fn a_full_disk_is_4_and_leaves_no_damaged_file() {
    let folder = temp_dir();
    let out = folder.path().join("out");
    expect_code(0, &["run", TWO_HOSTS, "--out", arg(&out), "--trace", "--pcap"]);
    let before = contents(&out);
    // Limit files to 8 KB, so that writing fails midway, as on a full disk.

    for more in ["", "--trace", "--pcap", "--trace --pcap"] {
        let script = format!(
            "trap '' XFSZ; ulimit -f 8; exec '{PROGRAM}' run {TWO_HOSTS} --seed 2 --out '{}' \
             {more}",
            arg(&out)
        );
        let output = Command::new("sh").args(["-c", &script]).finish().expect_code(4);
        assert_contains(&output.stderr, &["cannot write"]);
        assert_same_files(&before, &contents(&out));
    }
}

#[cfg(target_os = "linux")]
#[test]
fn a_standard_output_that_is_full_is_4() {
    for arguments in [
        &["run", TWO_HOSTS][..],
        &["check", TWO_HOSTS],
        &["check", "--expand", TWO_HOSTS],
        &["schema"],
    ] {
        let full = fs::OpenOptions::new().write(true).open("/dev/full").expect("/dev/full");
        let status = winstorm(arguments).stdout(full).stderr(Stdio::null()).status();
        assert_eq!(status.expect("the program starts").code(), Some(4), "{arguments:?}");
    }
}

#[test]
fn a_closed_pipe_is_not_an_error() {
    let all = sample(shipped());
    let check: Vec<&str> = ["check"].into_iter().chain(all.iter().map(String::as_str)).collect();
    for arguments in [
        &["run", TWO_HOSTS][..],
        &check,
        &["check", "--expand", TWO_HOSTS],
        &["schema"],
        &["--help"],
    ] {
        let mut child = winstorm(arguments).start();
        // Close the read end before anything is written, like `| head -0`.
        drop(child.stdout.take());
        Finished::wait(child).expect_code(0);
    }
}

// Printed output and written files.

#[test]
fn json_has_exactly_its_keys() {
    let result = json(&["run", TWO_HOSTS, "--seed", "5"]);
    let wanted = "build digest events expectations headline metrics scenario seed sim_time_ns verdict \
                  version wall_s";
    assert_eq!(keys(&result), wanted.split(' ').collect());
    assert_eq!(result["scenario"], TWO_HOSTS);
    assert_eq!(result["seed"], 5);
    assert_eq!(result["verdict"], "pass");
    assert_eq!(result["sim_time_ns"], 600_000_000_000u64);
    assert!(result["wall_s"].is_f64() && result["events"].as_u64() > Some(10));
    let digest = result["digest"].as_str().expect("text");
    assert!(digest.len() == 16 && u64::from_str_radix(digest, 16).is_ok(), "{digest}");
    for expectation in result["expectations"].as_array().expect("a list") {
        assert_eq!(keys(expectation), ["detail", "kind", "name", "verdict"].into());
    }
    let metrics = result["metrics"].as_object().expect("an object");
    assert!(metrics.contains_key("lookup.time"));
    for (name, metric) in metrics {
        assert_eq!(keys(metric), ["max", "min", "n", "p50", "p90", "p99", "unit"].into(), "{name}");
    }
}

#[test]
fn the_output_folder_gets_well_formed_files() {
    let folder = temp_dir();
    let out = folder.path().join("deep/er/out");
    let arguments = [
        "run",
        TWO_HOSTS,
        "--out",
        arg(&out),
        "--all-files",
        "--trace",
        "--pcap",
        "--format",
        "json",
    ];
    let printed = expect_code(0, &arguments).json();
    let files = contents(&out);

    for name in [
        "summary.json",
        "report.html",
        "tables/metrics.csv",
        "events.jsonl",
        "packets.pcapng",
        "charts/resolution.svg",
        "charts/resolution.png",
    ] {
        assert!(files.contains_key(name), "no {name} in {:?}", Vec::from_iter(files.keys()));
    }
    for (name, bytes) in &files {
        let as_text = || std::str::from_utf8(bytes).unwrap_or_else(|e| panic!("{name}: {e}"));
        match name.rsplit('.').next().expect("an ending") {
            "jsonl" if name == "rows.jsonl" => {
                let head = as_text().lines().next().expect("what was run");
                let about: Value = serde_json::from_str(head).expect("JSON");
                assert_eq!(about["scenario"], printed["scenario"]);
            }
            "json" if name != "summary.json" => {
                assert!(serde_json::from_slice::<Value>(bytes).is_ok())
            }
            "json" => {
                let summary: Value = serde_json::from_slice(bytes).expect("JSON");
                assert_eq!(summary["digest"], printed["digest"]);
                assert_eq!(summary["metrics"], printed["metrics"]);
            }
            "jsonl" => {
                let lines: Vec<Value> = as_text()
                    .lines()
                    .map(|line| serde_json::from_str(line).expect("JSON"))
                    .collect();
                assert_eq!(lines.len() as u64, printed["events"].as_u64().expect("a number"));
                for (n, line) in lines.iter().enumerate() {
                    assert_eq!(line["n"], n as u64);
                }
                let times = lines.iter().map(|line| line["time_ns"].as_u64().expect("a time"));
                assert!(times.is_sorted(), "events are sorted by time");
            }
            "html" => {
                let page = as_text().to_lowercase();
                assert!(
                    page.starts_with("<!doctype html>") && page.trim_end().ends_with("</html>")
                );
                assert!(!page.contains("src=\"http") && !page.contains("href=\"http"), "offline");
            }
            "svg" => {
                assert!(as_text().contains("<svg") && as_text().trim_end().ends_with("</svg>"))
            }
            "png" => {
                assert!(
                    bytes.starts_with(b"\x89PNG\r\n\x1a\n") && bytes.ends_with(b"IEND\xaeB`\x82")
                );
            }
            "csv" => assert!(csv::Reader::from_reader(&bytes[..]).records().all(|row| row.is_ok())),
            "pcapng" => assert!(bytes.starts_with(b"\x0a\x0d\x0d\x0a") && bytes.len() > 1000),
            "reg" => assert!(bytes.starts_with(b"\xff\xfe"), "{name}: as Windows exports it"),
            // A run in which nothing remarkable happens has an empty timeline.
            "txt" => assert!(as_text().is_empty() || as_text().ends_with('\n'), "{name}"),
            "toml" => assert_eq!(as_text(), read_file(TWO_HOSTS)),
            other => panic!("{name}: unexpected extension .{other}"),
        }
    }
}

#[test]
fn observing_changes_nothing() {
    let folder = temp_dir();
    let out = arg(folder.path());
    let plain = digest(&["run", TWO_HOSTS]);
    let cases = [
        &["--out", out, "--trace", "--pcap"][..],
        &["--twice"],
        &["--out", out],
        &["--out", out, "--trace"],
        &["--out", out, "--pcap"],
    ];
    for &more in &cases[..sized(5, 2)] {
        let arguments = [&["run", TWO_HOSTS], more].concat();
        assert_eq!(digest(&arguments), plain, "{more:?}");
    }
}

#[test]
fn twice_compares_two_runs() {
    let output = expect_code(0, &["run", TWO_HOSTS, "--twice"]);
    assert_contains(&output.stderr, &["deterministic: both runs"]);
    assert!(!expect_code(0, &["run", TWO_HOSTS]).stderr.contains("deterministic"));
}

#[test]
fn seed_until_and_set_change_the_run_as_they_say() {
    let plain = json(&["run", TWO_HOSTS]);
    assert_eq!(plain["seed"], 1, "the default");
    assert_eq!(json(&["run", TWO_HOSTS, "--seed", "1"])["digest"], plain["digest"]);
    let other = json(&["run", TWO_HOSTS, "--seed", "18446744073709551615"]);
    assert_eq!(other["seed"], u64::MAX);
    assert_ne!(other["digest"], plain["digest"]);

    for until in ["5min", "00:05"] {
        let short = json(&["run", TWO_HOSTS, "--until", until]);
        assert_eq!(short["sim_time_ns"], 300_000_000_000u64);
        assert!(short["events"].as_u64() < plain["events"].as_u64());
    }
    let whole = json(&["run", TWO_HOSTS, "--until", "10min"]);
    assert_eq!(whole["digest"], plain["digest"], "until its end is the whole run");

    // The file has `wins = true`, and the override must still apply to it.
    json(&["run", TWO_HOSTS, "--set", "host.wins.wins.renewal_interval=1h"]);
    let output = expect_code(2, &["run", TWO_HOSTS, "--set", "host.wins.wins.renewal=1h"]);
    assert_contains(&output.stderr, &["did you mean `renewal_interval`?"]);

    let often = json(&["run", TWO_HOSTS, "--set", "workload.work.lookups.every=10s"]);
    let asked =
        |result: &Value| result["metrics"]["lookup.count"]["max"].as_f64().expect("a number");
    assert!(asked(&often) > 3.0 * asked(&plain), "{} and {}", asked(&often), asked(&plain));
    let output = expect_code(2, &["run", TWO_HOSTS, "--set", "workload.work.lookups.every=10x"]);
    insta::assert_snapshot!(output.stderr, @r#"
    error: invalid value `10x` for `every`
     --> --set:1:29
      |
    1 | workload.work.lookups.every=10x
      |                             ^^^ unknown unit of time `x`
      |
      = help: write a duration such as "30min", "1h 5min" or "500ms" (units: y, d, h, min, s, ms, us, ns)

    1 error in 1 file
    "#);
}

#[test]
fn explain_and_schema_print_what_they_promise() {
    let explained = expect_code(0, &["check", "--expand", TWO_HOSTS]).stdout;
    assert_contains(&explained, &["wins", "files", "client", "10.0.0.0/24"]);
    expect_code(2, &["check", "--expand", "Cargo.toml"]);
    let schema = expect_code(0, &["schema"]).json();
    assert!(schema["properties"]["expect"].is_object(), "the schema knows the top-level tables");
    let kept: Value = serde_json::from_str(&read_file("scenarios/schema.json")).expect("JSON");
    assert!(kept == schema, "`schema` does not print scenarios/schema.json");
}

#[cfg(unix)]
#[test]
fn ctrl_c_keeps_the_partial_results() {
    let (folder, finished) = crate::support::program::until_run_is_kept(|| {
        let folder = temp_dir();
        let out = folder.path().join("out");
        let long = ["run", "scenarios/wins/primary-failover.toml", "--set", "duration=40d"];
        let child = winstorm(&long).args(["--out", arg(&out), "--format", "json"]).start();
        // The run has started once its output directory exists.
        wait_for("the output directory", || out.exists());
        std::thread::sleep(std::time::Duration::from_millis(200));
        send_signal(&child, "INT");
        (folder, Finished::wait(child).expect_code(130))
    });
    let (out, result) = (folder.path().join("out"), finished.json());
    let (done, missing) = (result["sim_time_ns"].as_u64(), result["missing_ns"].as_u64());
    let planned = 40 * 86_400 * 1_000_000_000;
    assert_eq!(done.expect("a time") + missing.expect("what is missing"), planned);
    let page = read_file(out.join("report.html"));
    assert!(page.contains("the results do not cover"), "the page says that it is incomplete");
    assert!(out.join("summary.json").is_file());
    assert!(contents(&out).keys().all(|name| !name.contains(".part")), "nothing half-written");
}

#[test]
fn names_of_a_scenario_go_through_its_code_page() {
    let folder = temp_dir();
    let file = folder.path().join("names.toml");
    let scenario = |computer: &str, more: &str| {
        let text = format!(
            r#"title = "names with letters beyond ASCII"
            duration = "5min"
            {more}
            subnet.office = "10.0.0.0/24"
            host.wins = {{ on = "office", wins = true }}
            host.files = {{ on = "office", computer = "{computer}", nbt = {{ servers = ["wins"] }} }}
            host.client = {{ on = "office", nbt = {{ servers = ["wins"] }} }}
            workload.work.lookups = {{ hosts = "client", names = ["{computer}#20"], distribution = "fixed", every = "1min", from = "2min" }}
            [[step]]
            at = "1min"
            register = {{ on = "files", name = "{computer}#14" }}
            [[expect]]
            always = "the client finds the file server"
            lookup_success = {{ at_least = "100%" }}"#
        );
        fs::write(&file, text).expect("written");
    };
    scenario("müller", "");
    expect_code(0, &["run", arg(&file)]);
    let explained = expect_code(0, &["check", "--expand", arg(&file)]).stdout;
    assert_contains(&explained, &["files registers MÜLLER<14>", "\nnames in code page 850\n"]);
    scenario("łódź", "");
    let output = expect_code(2, &["check", arg(&file)]).stderr;
    assert_contains(&output, &["`łódź`: code page 850 does not contain `ł`"]);
    expect_code(0, &["run", arg(&file), "--set", "code_page=852"]);
    scenario("łódź", "code_page = 852");
    let explained = expect_code(0, &["check", "--expand", arg(&file)]).stdout;
    assert_contains(&explained, &["files registers ŁÓDŹ<14>", "\nnames in code page 852\n"]);
    scenario("files", "");
    let explained = expect_code(0, &["check", "--expand", arg(&file)]).stdout;
    assert!(!explained.contains("code page"), "it does not matter there: {explained}");
    scenario("files", "code_page = 932");
    assert!(
        expect_code(2, &["check", arg(&file)])
            .stderr
            .contains("`932` is not a supported code page")
    );
    scenario("files", "");
    expect_code(0, &["sweep", arg(&file), "--seeds", "1..2", "--vary", "code_page=850,866"]);
    scenario("müller", "");
    expect_code(0, &["sweep", arg(&file), "--seeds", "1..2", "--vary", "code_page=850,1252"]);
    let refused =
        expect_code(2, &["sweep", arg(&file), "--seeds", "1..2", "--vary", "code_page=850,866"]);
    assert!(refused.stderr.contains("code page 866 does not contain `ü`"));
}

/// Uses `script` to emulate a terminal.
#[test]
#[ignore = "needs `script` from util-linux"]
fn colors_respect_term_and_no_color() {
    let shown = |set: &str| {
        let command = format!("env -u NO_COLOR TERM=xterm {set} {PROGRAM} run {TWO_HOSTS}");
        let output = Command::new("script").args(["-qec", &command, "/dev/null"]).finish();
        output.stdout.contains("\u{1b}[1;")
    };
    assert_eq!(["", "NO_COLOR=1", "TERM=dumb"].map(shown), [true, false, false]);
    assert!(shown("NO_COLOR="), "an empty value counts as unset");
}

#[test]
fn the_trace_does_not_judge_a_disk_fault_before_it_ends() {
    let folder = temp_dir();
    let fault = "fault=[{ at = '5min', lasts = '1s', full_disk = 'client' }]";
    expect_code(0, &["run", TWO_HOSTS, "--set", fault, "--trace", "--out", arg(folder.path())]);
    let trace = read_file(folder.path().join("events.jsonl"));
    let at_start = trace.lines().filter(|line| line.contains(r#""time_ns":300000000000,"#));
    let at_start = String::from_iter(at_start);
    assert!(at_start.contains("full") && !at_start.contains("no read or write"), "{at_start}");
}
