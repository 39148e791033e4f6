//! Helpers for tests of complete runs: load small scenarios from text, run them and inspect the
//! results.

#![allow(dead_code, reason = "each test program uses its part")]

pub mod digests;

use std::path::{Path, PathBuf};
use std::sync::Arc;
use winstorm_explore::{RunOptions, TraceLine};
use winstorm_scenario::metrics::definition::MetricDefinition;
use winstorm_scenario::metrics::{RunResult, Verdict};
use winstorm_scenario::{Plan, load};

/// A shipped scenario that must be rejected; `scenario_files.rs` checks the diagnostics.
pub const REFUSED: &str = "scenarios/cluster/nt40-refuses-wins.toml";

/// The directory of shrunk counterexamples, some of which must fail; `tests/suite/regressions.rs`
/// runs them.
pub const REGRESSIONS: &str = "scenarios/regressions";

/// A scenario too large for an unoptimized build even to load. `tests/suite/scale.rs` runs it
/// scaled down, and `.ci/run` at full size.
pub const MILLION: &str = "scenarios/storms/million.toml";

/// Returns the shipped scenarios, sorted, except the regressions and `MILLION`.
pub fn shipped_scenarios() -> Vec<PathBuf> {
    fn walk(folder: &Path, found: &mut Vec<PathBuf>) {
        for entry in std::fs::read_dir(folder).expect("scenarios/ is there") {
            let path = entry.expect("an entry").path();
            if path.is_dir() {
                walk(&path, found);
            } else if path.extension().is_some_and(|e| e == "toml") {
                found.push(path);
            }
        }
    }
    let mut found = Vec::new();
    walk(Path::new("scenarios"), &mut found);
    found.retain(|path| !path.starts_with(REGRESSIONS) && path != Path::new(MILLION));
    found.sort();
    found
}

/// Returns the shipped scenarios that can run, which excludes `REFUSED`.
pub fn running_scenarios() -> Vec<PathBuf> {
    let mut found = shipped_scenarios();
    found.retain(|path| path != Path::new(REFUSED));
    found
}

/// A scenario with two sites, each with a router and a WINS server; the servers are partners. Six
/// clients and a file server use wins-a as primary and wins-b as secondary. The clients look up the
/// file server every minute, bypassing their caches.
pub const SITES: &str = r#"
title = "two sites"
duration = "3h"
[subnet]
north = "10.1.0.0/24"
south = "10.2.0.0/24"
[router]
gate-n = { on = "north" }
gate-s = { on = "south" }
[link.wan]
joins = ["gate-n", "gate-s"]
delay = "10ms"
[host.wins-a]
on = "north"
wins = { partners = ["wins-b"], pull_interval = "10min" }
[host.wins-b]
on = "south"
wins = { partners = ["wins-a"], pull_interval = "10min" }
[host.files]
on = "north"
address = "10.1.0.50"
boot = "1min"
nbt = { servers = ["wins-a", "wins-b"] }
[host."desk-n{1..3}"]
on = "north"
boot = "1min"
nbt = { servers = ["wins-a", "wins-b"] }
[host."desk-s{1..3}"]
on = "south"
boot = "1min"
nbt = { servers = ["wins-a", "wins-b"] }
[workload.day.lookups]
hosts = "desk-*"
names = ["files"]
every = "1min"
law = "fixed"
from = "10min"
cache = false
"#;

/// A scenario with one server on one subnet, and a host that soon disappears.
pub const ONE_SERVER: &str = r#"
title = "one server"
duration = "3h"
subnet.office = "10.1.0.0/24"
host.wins = { on = "office", wins = { renewal_interval = "2h" } }
host.desk = { on = "office", boot = "1min", nbt = { servers = ["wins"] } }
host.ghost = { on = "office", boot = "1min", nbt = { servers = ["wins"] } }
"#;

/// The LMHOSTS file available to every test scenario.
pub const LMHOSTS: &str = "10.1.0.77 PRINTER\n10.1.0.78 SCANNER\n";

/// Returns the plan for a scenario text. Panics if the text has errors.
pub fn plan(text: &str) -> Arc<Plan> {
    let read = |file: &str| match file {
        "lmhosts" => Ok(LMHOSTS.to_string()),
        other => Err(format!("no file {other} in the laboratory")),
    };
    let plan = load(&winstorm::plugins(), "laboratory", text, &[], &read);
    Arc::new(plan.unwrap_or_else(|errors| panic!("\n{text}\n{errors}\n")))
}

/// Runs a scenario text with seed 1.
pub fn run(text: &str) -> RunResult {
    run_seed(text, 1)
}

/// Runs a scenario text with the given seed.
pub fn run_seed(text: &str, seed: u64) -> RunResult {
    let options = RunOptions { seed: Some(seed), ..RunOptions::default() };
    winstorm_explore::run("laboratory", &plan(text), options).expect("a world")
}

/// A description of a dispatched event.
#[derive(Clone, PartialEq, Debug)]
pub struct ObservedEvent {
    /// Seconds since the start.
    pub at: f64,
    /// The name of the event's target.
    pub on: String,
    pub kind: &'static str,
}

/// Runs a scenario text and returns its events of the given kinds.
pub fn events(text: &str, seed: u64, kinds: &[&str]) -> Vec<ObservedEvent> {
    let mut seen = Vec::new();
    let mut keep = |line: &TraceLine<'_>| {
        let event = line.dispatched.event;
        let (kind, _) = winstorm_sim::kind::kind_of(event.payload);
        if kinds.contains(&kind) {
            seen.push(ObservedEvent {
                at: event.time.as_secs_f64(),
                on: line.target.to_string(),
                kind,
            });
        }
    };
    let options =
        RunOptions { seed: Some(seed), tracers: vec![&mut keep], ..RunOptions::default() };
    winstorm_explore::run("laboratory", &plan(text), options).expect("a world");
    seen
}

/// Returns the largest value of a metric, which must have been recorded. A counter that appears
/// only when its event occurs defaults to 0.
pub fn figure(result: &RunResult, name: &str) -> f64 {
    match result.metrics.iter().find(|m| m.name == name) {
        Some(measure) => measure.max,
        None if definition(name).is_counted_when_seen() => 0.0,
        None => panic!("nothing was measured as `{name}`"),
    }
}

/// Returns the number of samples of a metric, or 0 if none was recorded.
pub fn count(result: &RunResult, name: &str) -> u64 {
    let _ = definition(name);
    result.metrics.iter().find(|m| m.name == name).map_or(0, |m| m.n)
}

/// Returns the definition of a metric. Panics if `name` is not a metric.
fn definition(name: &str) -> &'static MetricDefinition {
    winstorm::plugins().catalogue().find(name).unwrap_or_else(|| panic!("`{name}` is no measure"))
}

/// Returns the verdict of the named expectation.
pub fn verdict(result: &RunResult, name: &str) -> Verdict {
    let found = result.expectations.iter().find(|e| e.name == name);
    found.unwrap_or_else(|| panic!("no expectation `{name}`")).verdict
}

/// Returns `true` if the named expectation passed. Panics if it was not evaluated.
pub fn holds(result: &RunResult, name: &str) -> bool {
    let expectation = result.expectations.iter().find(|e| e.name == name);
    let expectation = expectation.unwrap_or_else(|| panic!("no expectation `{name}`"));
    match expectation.verdict {
        Verdict::Pass => true,
        Verdict::Fail => false,
        Verdict::Inconclusive => panic!("`{name}` was not judged: {}", expectation.detail),
    }
}
