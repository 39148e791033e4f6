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

use std::sync::Arc;
use winstorm_explore::{RunOptions, run};
use winstorm_kernel_benches::{cpu_seconds, has_flag, median};
use winstorm_scenario::Plan;
use winstorm_sim::World;
use winstorm_test_support::lab::file_plan;

const ROUNDS: usize = 3;
const IDLE_DAY: &str = "scenarios/browser/idle-day.toml";
const MONDAY: &str = "scenarios/storms/monday-morning.toml";

fn idle(hosts: u64, duration: &str) -> Arc<Plan> {
    let count = format!(r#"host."client-{{1..1000}}".count={hosts}"#);
    Arc::new(file_plan(&winstorm::plugins(), IDLE_DAY, &[count, format!("duration={duration}")]))
}

#[derive(Default)]
struct Measurement {
    events: u64,
    digest: u64,
    /// The number of times that a broadcast woke a host.
    wake_ups: u64,
    seconds: f64,
}

fn measure(plan: &Arc<Plan>) -> Measurement {
    let mut measured = Measurement::default();
    measured.seconds = cpu_seconds(|| {
        let mut count = |world: &World| measured.wake_ups = world.wake_ups();
        let options = RunOptions { at_end: Some(&mut count), ..RunOptions::default() };
        let result = run("bench", plan, options).expect("a world");
        (measured.events, measured.digest) = (result.events, result.digest);
    });
    measured
}

fn main() {
    if !has_flag("--bench") {
        let [first, second] = [0; 2].map(|_| measure(&idle(20, "1h")));
        assert_eq!(first.digest, second.digest, "two runs, one digest");
        return println!("browser: {} events, digest {:016x}", first.events, first.digest);
    }
    for hosts in [250, 500, 1000] {
        let rounds = [&idle(hosts, "24h"); ROUNDS].map(measure);
        let time = median(rounds.iter().map(|round| round.seconds));
        let (events, wake_ups) = (rounds[0].events / hosts, rounds[0].wake_ups / hosts);
        println!(
            "idle day of {hosts:4}  {time:6.3} s  a host: {events} events, {wake_ups} wake-ups"
        );
    }
    let monday = Arc::new(file_plan(&winstorm::plugins(), MONDAY, &[]));
    let Measurement { events, wake_ups, seconds, .. } = measure(&monday);
    println!("Monday morning    {seconds:6.3} s  {events} events, {wake_ups} wake-ups");
}
