//! Benchmarks the browser service: an idle day on a subnet with increasing numbers of hosts, and
//! the Monday morning scenario.
//!
//! On an idle day, each host announces itself every twelve minutes and the backup browsers fetch
//! the list, so time and wake-ups per host must stay about constant. Figures are CPU seconds; for
//! the idle days, the median of the rounds.
//!
//! `cargo bench -p winstorm-benches --bench browser` measures. `cargo test -p winstorm-benches
//! --bench browser` runs an hour of a small subnet twice and compares the digests.

#![allow(clippy::disallowed_types, reason = "a benchmark measures time")]

mod clock;

use clock::{median, seconds};
use std::sync::Arc;
use winstorm_explore::{RunOptions, run};
use winstorm_scenario::metrics::RunResult;
use winstorm_scenario::{Plan, load_file};
use winstorm_sim::World;
use winstorm_test_support::root;

const TURNS: usize = 3;
const IDLE_DAY: &str = "scenarios/browser/idle-day.toml";
const MONDAY: &str = "scenarios/storms/monday-morning.toml";

fn plan(path: &str, overrides: &[String]) -> Arc<Plan> {
    Arc::new(
        load_file(&winstorm::plugins(), &root().join(path), overrides)
            .unwrap_or_else(|errors| panic!("\n{errors}\n")),
    )
}

fn idle(hosts: u64, duration: &str) -> Arc<Plan> {
    plan(
        IDLE_DAY,
        &[format!(r#"host."desk-{{1..1000}}".count={hosts}"#), format!("duration={duration}")],
    )
}

/// Runs `plan` and returns the result, the number of times a broadcast woke a host, and the CPU
/// seconds.
fn timed(plan: &Arc<Plan>) -> (RunResult, u64, f64) {
    let (begin, mut wake_ups) = (seconds(), 0);
    let mut count = |world: &World| wake_ups = world.wake_ups();
    let result =
        run("bench", plan, RunOptions { at_end: Some(&mut count), ..RunOptions::default() });
    (result.expect("a world"), wake_ups, seconds() - begin)
}

fn main() {
    if !std::env::args().any(|arg| arg == "--bench") {
        let [first, second] = [0; 2].map(|_| timed(&idle(20, "1h")).0);
        assert_eq!(first.digest, second.digest, "two runs, one digest");
        return println!("browser: {} events, digest {:016x}", first.events, first.digest);
    }
    for hosts in [250, 500, 1000] {
        let turns = [&idle(hosts, "24h"); TURNS].map(timed);
        let time = median(turns.iter().map(|turn| turn.2));
        let (events, wake_ups) = (turns[0].0.events / hosts, turns[0].1 / hosts);
        println!(
            "idle day of {hosts:4}  {time:6.3} s  a host: {events} events, {wake_ups} wake-ups"
        );
    }
    let (result, wake_ups, time) = timed(&plan(MONDAY, &[]));
    println!("Monday morning    {time:6.3} s  {} events, {wake_ups} wake-ups", result.events);
}
