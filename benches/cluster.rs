//! Benchmarks a simulated day of a cluster, and the share of the cost that is due to idle
//! resources.
//!
//! - `quiet day` is `scenarios/cluster/quiet-day.toml`: four nodes, a hundred resources and no
//!   activity.
//! - `bare day` is the same cluster with only its Cluster Group, which leaves the heartbeats and
//!   quorum that both days have. Polls and renewals whose result cannot have changed cost nothing,
//!   so the ratio between the two days must be near one.
//! - `heap` pops and pushes one timer on a binary heap for each event of the quiet day, which is
//!   the minimum cost of any event loop.
//! - `swarm run` is one run of `swarm-two-nodes.toml`, the unit of a sweep.
//!
//! The contenders alternate within one run. Every figure is the median of the rounds, in CPU
//! seconds.
//!
//! `cargo bench -p winstorm-benches --bench cluster` measures. `cargo test -p winstorm-benches
//! --bench cluster` runs twenty minutes of each twice and compares the digests.

#![allow(clippy::disallowed_types, reason = "a benchmark measures time")]

use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::hint::black_box;
use std::sync::Arc;
use winstorm_explore::{RunOptions, run};
use winstorm_kernel_benches::{cpu_seconds, has_flag, median};
use winstorm_scenario::metrics::RunResult;
use winstorm_scenario::{Plan, parse_moment};
use winstorm_test_support::lab;

/// Number of rounds per contender.
const ROUNDS: usize = 5;
/// Number of pending timers in the heap, about the same as in the cluster.
const PENDING: u64 = 64;
/// Number of swarm seeds per round.
const SEEDS: u64 = 20;

const BARE: &str = r#"
title = "a cluster with nothing on it"
duration = "24h"
subnet.office = "10.1.0.0/24"
subnet.heart = "10.9.0.0/24"
[host."node-{1..4}"]
on = "office"
also_on = { heart = "10.9.0.1" }
profile = "w2k"
boot = "00:00..00:00:30"
[cluster.mars]
nodes = ["node-1", "node-2", "node-3", "node-4"]
networks = { office = "all", heart = "internal" }
quorum = "quorum"
address = "10.1.0.40"
disk.quorum = { letter = "Q" }
"#;

fn shipped(name: &str) -> Arc<Plan> {
    Arc::new(lab::file_plan(&winstorm::plugins(), format!("scenarios/cluster/{name}.toml"), &[]))
}

fn day(plan: &Arc<Plan>, seed: u64, until: Option<&str>) -> RunResult {
    let until = until.map(|text| parse_moment(text).expect("a time of day"));
    let options = RunOptions { seed: Some(seed), until, ..RunOptions::default() };
    run("day", plan, options).expect("a world")
}

/// Runs `events` events through a bare binary heap.
fn heap(events: u64) {
    let mut heap: BinaryHeap<_> = (0..PENDING).map(|n| Reverse((n, n))).collect();
    let mut rng = 1u64;
    for n in 0..events {
        let Reverse((time, _)) = heap.pop().expect("each pop is followed by a push");
        rng = rng.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
        heap.push(Reverse((time + 1 + (rng >> 44), n)));
    }
    black_box(heap.len());
}

fn main() {
    let (quiet, swarm) = (shipped("quiet-day"), shipped("swarm-two-nodes"));
    let bare = lab::plan(&winstorm::plugins(), BARE);
    if !has_flag("--bench") {
        for plan in [&quiet, &bare, &swarm] {
            let first = day(plan, 1, Some("00:20"));
            let second = day(plan, 1, Some("00:20"));
            assert_eq!(first.digest, second.digest, "two runs, one digest");
            println!("cluster: {} events, digest {:016x}", first.events, first.digest);
        }
        return;
    }
    let events = day(&quiet, 1, None).events;
    let mut rounds: [Vec<f64>; 4] = Default::default();
    for _ in 0..ROUNDS {
        rounds[0].push(cpu_seconds(|| drop(day(&quiet, 1, None))));
        rounds[1].push(cpu_seconds(|| drop(day(&bare, 1, None))));
        rounds[2].push(cpu_seconds(|| heap(events)));
        rounds[3].push(cpu_seconds(|| (1..=SEEDS).for_each(|seed| drop(day(&swarm, seed, None)))));
    }
    let [quiet, bare, heap, swarm] = rounds.map(|rounds| median(rounds.into_iter()));
    let nanos = quiet * 1e9 / events as f64;
    println!("quiet day  {quiet:6.3} s  {events} events, {nanos:.0} ns an event");
    println!("bare day   {bare:6.3} s  quiet day / bare day {:.2}", quiet / bare);
    println!("heap       {heap:6.3} s  quiet day / heap {:.1}", quiet / heap);
    println!("swarm run  {:6.3} s  a run of forty minutes", swarm / SEEDS as f64);
}
