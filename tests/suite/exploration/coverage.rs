//! State coverage, and `reach` expectations that only some run of a sweep has to meet.

use crate::lab::{errors_of, plan_of, run_plan, try_load, with_seed};
use crate::support::files::{arg, read_file, temp_dir, temp_file};
use crate::support::program::{expect_code, output_of};
use crate::support::{assert_contains, assert_no_problems};
use std::path::Path;
use winstorm_base::{CoverageRecorder, Outbox, state_machine};
use winstorm_explore::{RunOptions, SweepOptions, begin_sweep, sweep};
use winstorm_report::{Style, SummaryExtras, coverage_summary, coverage_violations};
use winstorm_scenario::metrics::studies::sweep::FinishedRun;
use winstorm_scenario::metrics::{Coverage, RunResult, Verdict};
use winstorm_scenario::{Instrumentation, Plugin, load_sweep};
use winstorm_test_size::sized;

const TWO_HOSTS: &str = "scenarios/basics/two-hosts.toml";

fn recording<'a>(seed: u64) -> RunOptions<'a> {
    RunOptions { coverage: true, ..with_seed(seed) }
}

#[test]
fn the_swarms_feed_every_state_machine_and_reach_no_impossible_cell() {
    let mut sum = Coverage::default();
    let swarms = ["addresses", "browsers", "cluster", "names"].map(|name| format!("swarms/{name}"));
    for file in swarms.iter().map(String::as_str).chain(["retire/global-names"]) {
        let plan = plan_of(format!("scenarios/{file}.toml"), &[]);
        for seed in 1..=sized(50, 2) {
            let result = run_plan(&plan, recording(seed));
            if seed == 1 {
                let plain = run_plan(&plan, with_seed(seed));
                assert_eq!(plain.digest, result.digest, "recording changes {file}");
                assert!(plain.coverage.is_empty());
            }
            sum.merge(&result.coverage);
        }
    }
    let plugins = winstorm::plugins();
    let catalogue = plugins.catalogue();
    assert_no_problems(&coverage_violations(&sum, catalogue));
    let fed = Vec::from_iter(sum.matrices(catalogue).iter().map(|matrix| matrix.machine.name));
    assert_eq!(fed, Vec::from_iter(catalogue.state_machines().iter().map(|machine| machine.name)));
}

#[test]
fn a_cell_has_the_state_before_its_input_and_unused_machines_are_left_out() {
    let result = run_plan(&plan_of(TWO_HOSTS, &[]), recording(1));
    let matrices = result.coverage.matrices(&result.catalogue);
    let names = Vec::from_iter(matrices.iter().map(|matrix| matrix.machine.name));
    assert_eq!(names, ["WINS server", "NetBT name", "NetBT lookup"]);
    let count = |machine: usize, state, input| {
        let mut cells = matrices[machine].cells();
        cells
            .find(|cell| (cell.state, cell.input) == (state, input))
            .expect("a declared cell")
            .count
    };
    assert!(count(1, "registering", "positive response") > 0);
    assert_eq!(count(1, "registered", "positive response"), 0);
    assert!(count(0, "absent", "registration") > 0 && count(0, "active", "query") > 0);
}

state_machine! {
    static DOOR = "door";
    enum State { Open = "open", Shut = "shut" }
    enum Input { Push = "push", Timer = "timer" }
    impossible { (Shut, Timer) => "Only an open door has a timer." }
}

static DOORS: Plugin = Plugin {
    instrumentation: Instrumentation { state_machines: &[&DOOR], ..Instrumentation::EMPTY },
    ..Plugin::named("doors")
};

fn coverage_of(cells: &[(State, Input)]) -> Coverage {
    let recorder = CoverageRecorder::enabled();
    let mut out = Outbox::<()>::new(recorder.clone());
    for &(state, input) in cells {
        out.nested(|inner: &mut Outbox<()>| inner.cover(|cells| cells.record(state, input)));
    }
    Coverage::take_from(&recorder)
}

#[test]
fn an_impossible_cell_is_reported_with_the_first_run_that_had_it() {
    let plugins = winstorm::plugins().with(&DOORS).unwrap();
    let plan = load_sweep(&plugins, Path::new(TWO_HOSTS), &[], &[]).unwrap();
    let options = SweepOptions {
        scenario: "doors.toml",
        overrides: &[],
        varied: &[],
        seeds: 1..=3,
        shard: None,
        enough: None,
        coverage: true,
        threads: 1,
        stopped: &|| false,
    };
    let mut swept = begin_sweep(&plan, &options, &mut |_| ()).unwrap();
    for (seed, state) in [(1, State::Open), (2, State::Shut), (3, State::Shut)] {
        let coverage = coverage_of(&[(State::Open, Input::Push), (state, Input::Timer)]);
        let result = Box::new(RunResult { coverage, ..RunResult::default() });
        swept.add(0, seed, FinishedRun::Result(result, Vec::new()));
    }
    swept.finish();
    let summary = coverage_summary(&swept.coverage(), &swept.catalogue);
    assert_eq!(summary, ["door: 2 of 3 possible cells; BUG: 1 impossible cell occurred"]);
    let extras = SummaryExtras { verbose: true, ..SummaryExtras::default() };
    let text = winstorm_report::sweep_text(&swept, &extras, Style { colour: false, width: 200 });
    let bug = "BUG    door: \"timer\" occurred 2 times in the state \"shut\"";
    let matrix = "         open  shut\n  push      3     .\n  timer     1    !2\n";
    assert_contains(&text, &[matrix, bug, "rerun  winstorm run doors.toml --seed 2\n"]);
    let files =
        winstorm_report::sweep_files(&swept, &Default::default(), winstorm_report::FileSet::All);
    let file = |name| str::from_utf8(&files.iter().find(|file| file.0 == name).unwrap().1).unwrap();
    assert_contains(file("coverage.csv"), &["door,shut,push,0,missed,", "shut,timer,2,violated,"]);
    assert_contains(file("coverage.html"), &["<td class=\"n fail\">!2</td>"]);
    assert_contains(file("report.html"), &["declared impossible", "href=\"coverage.html\""]);
}

#[test]
fn counts_of_another_layout_are_not_read() {
    let plugins = winstorm::plugins().with(&DOORS).unwrap();
    let mut json = serde_json::to_value(coverage_of(&[(State::Shut, Input::Push)])).unwrap();
    let read = |json: &serde_json::Value| {
        coverage_summary(&serde_json::from_value(json.clone()).unwrap(), plugins.catalogue())
    };
    assert_eq!(read(&json), ["door: 1 of 3 possible cells"]);
    json[0][1] = 7.into();
    assert_eq!(read(&json), [""; 0]);
}

#[test]
fn coverage_survives_shards_and_resuming() {
    let dir = temp_dir();
    let [whole, one, two, merged, resumed, plain] =
        ["whole", "one", "two", "merged", "resumed", "plain"].map(|name| dir.path().join(name));
    let run = |code, rest: &[&str]| {
        expect_code(code, &[&["sweep", TWO_HOSTS, "--seeds", "1..4"], rest].concat())
    };
    let json = run(0, &["--coverage", "--out", arg(&whole), "--format", "json"]).json();
    assert_eq!(json["state_coverage"][0]["machine"], "WINS server");
    run(0, &["--coverage", "--shard", "1/2", "--out", arg(&one)]);
    run(0, &["--coverage", "--shard", "2/2", "--out", arg(&two)]);
    let text = output_of(0, &["compare", arg(&one), arg(&two), "--out", arg(&merged)]);
    assert_contains(&text, &["state coverage of 4 runs\n  WINS server: "]);

    let plan = load_sweep(&winstorm::plugins(), Path::new(TWO_HOSTS), &[], &[]).unwrap();
    let options = SweepOptions {
        scenario: TWO_HOSTS,
        overrides: &[],
        varied: &[],
        seeds: 1..=4,
        shard: None,
        enough: None,
        coverage: true,
        threads: 1,
        stopped: &|| false,
    };
    let begun = begin_sweep(&plan, &options, &mut |_| ()).unwrap();
    let mut lines = vec![winstorm_report::RowWriter::header(&begun)];
    let mut writer = winstorm_report::RowWriter::default();
    sweep(&plan, &options, begun, |sweep, faults| lines.push(writer.row(sweep, faults))).unwrap();
    std::fs::create_dir(&resumed).unwrap();
    std::fs::write(resumed.join("unfinished-1.jsonl"), lines[..3].concat()).unwrap();
    assert_contains(&run(2, &["--out", arg(&resumed)]).stderr, &["--seeds 1..4 --coverage"]);
    let messages = run(0, &["--coverage", "--out", arg(&resumed)]).stderr;
    insta::assert_snapshot!(messages, @"resuming after 2 of 4 runs");

    for folder in [merged, resumed] {
        let [own, expected] =
            [&folder, &whole].map(|folder| read_file(folder.join("coverage.csv")));
        assert_eq!(own, expected, "{}", folder.display());
    }
    assert!(!run(0, &["--out", arg(&plain)]).stdout.contains("state coverage"));
    assert!(!read_file(plain.join("rows.jsonl")).contains("coverage"));
    assert!(!plain.join("coverage.csv").exists());
}

/// The client boots after 1 to 9 minutes, so it has registered after 4 minutes only with some seeds.
const RARE: &str = r#"
title = "an early riser"
duration = "10min"
subnet.office = "10.0.0.0/24"
host.wins = { on = "office", wins = true }
host.pc = { on = "office", boot = "1min..9min", nbt = { servers = ["wins"] } }
[[expect]]
reach = "the client registers early"
in = "some-run"
server_knows = { server = "wins", name = "pc" }
until = "4min"
"#;

#[test]
fn a_sweep_fails_only_if_no_run_of_a_setting_reaches_the_condition() {
    let (dir, file) = temp_file("rare.toml", RARE);
    let plan = plan_of(&file, &[]);
    assert!(plan.expects[0].is_for_some_run());
    let is_early = |seed: &u64| run_plan(&plan, with_seed(*seed)).verdict() == Verdict::Pass;
    let (early, late): (Vec<u64>, Vec<u64>) = (1..=12).partition(is_early);
    assert!(early.len() > 1 && !late.is_empty(), "{early:?}");

    let [out, one, two, merged] = ["out", "one", "two", "merged"].map(|name| dir.path().join(name));
    let sweep = |code, out: &Path, rest: &[&str]| {
        output_of(
            code,
            &[&["sweep", arg(&file), "--seeds", "1..12", "--out", arg(out)], rest].concat(),
        )
    };
    let reached = format!("reached in {} of 12 runs, first with seed {}", early.len(), early[0]);
    assert_contains(&sweep(0, &out, &["--until-failure"]), &["12 runs passed", &reached]);
    let missed = "reached in 0 of 12 runs, but at least one run must reach it";
    let both = sweep(1, &out, &["--vary", "host.pc.boot=2min,5min"]);
    assert_contains(&both, &["5min: the client registers early", missed, "reached in 12 of 12"]);

    // Neither a shard nor a sweep that ended early knows about the other seeds.
    let never = "--set=host.pc.boot=5min";
    assert_contains(&sweep(0, &one, &[never, "--shard", "1/2"]), &["a run that is missing"]);
    sweep(0, &two, &[never, "--shard", "2/2"]);
    output_of(5, &["compare", arg(&one), "--out", arg(&merged)]);
    assert_contains(
        &output_of(1, &["compare", arg(&one), arg(&two), "--out", arg(&merged)]),
        &[missed],
    );
    sweep(5, &out, &[never, "--budget", "1ms"]);
    output_of(5, &["compare", arg(&out), "--out", arg(&merged)]);
}

#[test]
fn a_single_run_that_misses_the_condition_is_inconclusive() {
    let (dir, file) = temp_file("rare.toml", RARE);
    let [out, chart] = ["out", "chart"].map(|name| dir.path().join(name));
    let (file, never) = (arg(&file), "--set=host.pc.boot=5min");
    output_of(0, &["run", file, "--set=host.pc.boot=2min"]);
    output_of(1, &["run", file, never, "--set=expect.1.in=every-run"]);
    assert_contains(&output_of(5, &["run", file, never, "--out", arg(&out)]), &["another seed"]);
    output_of(5, &["compare", arg(&out), "--out", arg(&chart)]);
    for command in ["why", "shrink"] {
        assert_contains(&output_of(1, &[command, file, never]), &["no failure to investigate"]);
    }
}

#[test]
fn only_reach_takes_the_key_in() {
    assert!(!try_load(RARE, &["expect.1.in=every-run"]).unwrap().expects[0].is_for_some_run());
    for kind in ["never", "always", "goal"] {
        let errors = errors_of(&RARE.replace("reach =", &format!("{kind} =")));
        assert_contains(&errors, &["`in` is not allowed here", "only to a `reach` expectation"]);
    }
}
