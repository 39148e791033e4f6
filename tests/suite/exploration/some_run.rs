//! `reach` expectations that only some run of a sweep has to meet.

use crate::lab::{errors_of, plan_of, run_plan, try_load, with_seed};
use crate::support::assert_contains;
use crate::support::files::{arg, temp_file};
use crate::support::program::output_of;
use std::path::Path;
use winstorm_scenario::metrics::Verdict;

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
