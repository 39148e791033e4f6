//! Helpers for tests of complete runs: load small scenarios from text, run them and inspect the
//! results.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use winstorm_base::SimTime;
use winstorm_explore::{RunOptions, TraceLine};
use winstorm_scenario::metrics::definition::MetricDefinition;
use winstorm_scenario::metrics::{Amount, HarmKind, RunResult, Verdict};
use winstorm_scenario::{Plan, Plugins, load};

/// A shipped scenario that must be rejected; `scenario_files.rs` checks the diagnostics.
pub const REFUSED: &str = "scenarios/cluster/nt40-refuses-wins.toml";

/// The directory of shrunk counterexamples, some of which must fail;
/// `tests/suite/repository/regressions.rs` runs them.
pub const REGRESSIONS: &str = "scenarios/regressions";
/// The folder of the scenarios that need external programs, and have no pinned digests.
pub const PROGRAMS: &str = "scenarios/programs";

/// A scenario too large for an unoptimized build even to load. `tests/suite/simulation/scale.rs`
/// runs it scaled down, and CI at full size.
pub const MILLION: &str = "scenarios/storms/million.toml";

/// Returns the shipped scenarios, sorted, except the regressions and `MILLION`. The paths are
/// relative to the workspace root.
pub fn shipped_scenarios() -> Vec<PathBuf> {
    let mut found = crate::files::files_in(&["scenarios"], &[".toml"]);
    found.retain(|path| {
        !path.starts_with(REGRESSIONS) && !path.starts_with(PROGRAMS) && path != Path::new(MILLION)
    });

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
pub const SITES: &str = include_str!("data/lab_sites.toml");

/// A scenario with one server on one subnet, and a host that soon disappears.
pub const ONE_SERVER: &str = r#"
title = "one server"
duration = "3h"
subnet.office = "10.1.0.0/24"
host.wins = { on = "office", wins = { renewal_interval = "2h" } }
host.client = { on = "office", boot = "1min", nbt = { servers = ["wins"] } }
host.ghost = { on = "office", boot = "1min", nbt = { servers = ["wins"] } }
"#;

/// The LMHOSTS file available to every test scenario.
pub const LMHOSTS: &str = "10.1.0.77 PRINTER\n10.1.0.78 SCANNER\n";

/// Returns the plan for a scenario text. Panics if the text has errors.
pub fn plan(plugins: &Plugins, text: &str) -> Arc<Plan> {
    let read = |file: &str| match file {
        "lmhosts" => Ok(LMHOSTS.to_string()),
        other => Err(format!("no file {other} in the laboratory")),
    };
    let plan = load(plugins, "laboratory", text, &[], &read);
    Arc::new(plan.unwrap_or_else(|errors| panic!("\n{text}\n{errors}\n")))
}

/// Returns the plan for a scenario file, relative to the workspace root. Panics if it has errors.
pub fn file_plan(plugins: &Plugins, path: impl AsRef<Path>, overrides: &[String]) -> Plan {
    let plan = winstorm_scenario::load_file(plugins, &crate::root().join(path), overrides);
    plan.unwrap_or_else(|errors| panic!("\n{errors}\n"))
}

/// Runs a scenario text with seed 1.
pub fn run(plugins: &Plugins, text: &str) -> RunResult {
    run_seed(plugins, text, 1)
}

/// Runs a scenario text with the given seed.
pub fn run_seed(plugins: &Plugins, text: &str, seed: u64) -> RunResult {
    let options = RunOptions { seed: Some(seed), ..RunOptions::default() };
    winstorm_explore::run("laboratory", &plan(plugins, text), options).expect("a valid plan runs")
}

/// Loads a scenario that names no other files. Returns the rendered diagnostics if it is invalid.
pub fn try_load(plugins: &Plugins, text: &str, overrides: &[&str]) -> Result<Arc<Plan>, String> {
    let no_files = |_: &str| Err("no such file".to_string());
    load(plugins, "case.toml", text, &owned(overrides), &no_files)
        .map(Arc::new)
        .map_err(|errors| errors.to_string())
}

/// Returns the rendered diagnostics of a scenario that must be rejected.
#[track_caller]
pub fn errors_of(plugins: &Plugins, text: &str) -> String {
    try_load(plugins, text, &[]).expect_err(text)
}

/// Returns the loader's rendered warnings for a valid scenario.
pub fn warnings_of(plugins: &Plugins, text: &str) -> String {
    plan(plugins, text).notes.iter().map(|note| note.rendered.as_str()).collect()
}

/// Loads a valid scenario file.
pub fn plan_of(plugins: &Plugins, path: impl AsRef<Path>, overrides: &[&str]) -> Arc<Plan> {
    Arc::new(file_plan(plugins, path, &owned(overrides)))
}

/// Runs a plan with the given options.
pub fn run_plan(plan: &Arc<Plan>, options: RunOptions<'_>) -> RunResult {
    winstorm_explore::run("case.toml", plan, options).expect("a valid plan runs")
}

/// Runs a plan to its end with its own seed.
pub fn run_default(plan: &Arc<Plan>) -> RunResult {
    run_plan(plan, RunOptions::default())
}

/// Returns options that replace the seed of a run.
pub fn with_seed<'a>(seed: u64) -> RunOptions<'a> {
    RunOptions { seed: Some(seed), ..RunOptions::default() }
}

/// Returns options that stop a run at `time`.
pub fn stop_at<'a>(time: SimTime) -> RunOptions<'a> {
    RunOptions { until: Some(time), ..RunOptions::default() }
}

/// Parses a time such as `02:00` or `5min`.
pub fn time_at(text: &str) -> SimTime {
    winstorm_scenario::parse_moment(text).expect("a valid time")
}

fn owned(overrides: &[&str]) -> Vec<String> {
    overrides.iter().map(ToString::to_string).collect()
}

/// A description of a dispatched event.
#[derive(Clone, PartialEq, Debug)]
pub struct ObservedEvent {
    /// Seconds since the start.
    pub at: f64,
    /// The name of the event's target.
    pub on: String,
    /// The name of the event's kind.
    pub kind: &'static str,
}

/// Runs a scenario text and returns its events of the given kinds.
pub fn events(plugins: &Plugins, text: &str, seed: u64, kinds: &[&str]) -> Vec<ObservedEvent> {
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
    winstorm_explore::run("laboratory", &plan(plugins, text), options).expect("a valid plan runs");
    seen
}

/// Returns the largest value of a metric, which must have been recorded. A counter that appears
/// only when its event occurs defaults to 0.
pub fn figure(plugins: &Plugins, result: &RunResult, name: &str) -> f64 {
    match result.metrics.iter().find(|m| m.name == name) {
        Some(metric) => metric.max,
        None if definition(plugins, name).is_counted_when_seen() => 0.0,
        None => panic!("nothing was measured as `{name}`"),
    }
}

/// Runs `plan`, and works out the blame for its incidents as `winstorm run` does.
pub fn with_blame(plan: &Arc<Plan>) -> RunResult {
    let mut result = run_default(plan);
    winstorm_explore::assign_blame(plan, &mut result, &Default::default(), None)
        .expect("a valid plan runs");
    result
}

/// Like [`run`], with the blame for the incidents.
pub fn blamed(plugins: &Plugins, text: &str) -> RunResult {
    with_blame(&plan(plugins, text))
}

/// Returns the harm of one `kind` that goes without `fault`, if it is charged, in seconds or as a count.
pub fn charge(result: &RunResult, fault: &str, kind: HarmKind) -> f64 {
    let own = result.account.charged_to(fault).filter(|incident| incident.kind == kind);
    let size = |amount| match amount {
        Amount::Time(time) => time.as_secs_f64(),
        other => other.value() as f64,
    };
    own.fold(0.0, |sum, incident| {
        let set = incident.sets_with(fault).next().expect("the fault is charged");
        sum + size(incident.amount) - size(set.rest)
    })
}

/// Returns the number of samples of a metric, or 0 if none was recorded.
pub fn count(plugins: &Plugins, result: &RunResult, name: &str) -> u64 {
    let _ = definition(plugins, name);
    result.metrics.iter().find(|m| m.name == name).map_or(0, |m| m.n)
}

/// Returns the definition of a metric. Panics if `name` is not a metric.
fn definition(plugins: &Plugins, name: &str) -> &'static MetricDefinition {
    plugins.catalogue().find(name).unwrap_or_else(|| panic!("`{name}` is not a metric"))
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
        Verdict::Inconclusive => panic!("`{name}` is inconclusive: {}", expectation.detail),
    }
}

/// Defines the module `lab`: the items of [`lab`](mod@crate::lab), with the given [`Plugins`] bound
/// to the functions that take them.
#[macro_export]
macro_rules! lab {
    ($plugins:expr) => {
        #[allow(dead_code, unused_imports, reason = "each test program uses a part")]
        mod lab {
            use std::path::Path;
            use std::sync::Arc;
            use std::sync::LazyLock;
            use winstorm_scenario::metrics::RunResult;
            use winstorm_scenario::Plan;
            use winstorm_scenario::Plugins;
            pub(crate) use $crate::lab::*;

            pub(crate) fn plugins() -> Plugins {
                static PLUGINS: LazyLock<Plugins> = LazyLock::new(|| $plugins);
                PLUGINS.clone()
            }
            $crate::lab! { @bind
                plan(text: &str) -> Arc<Plan>;
                file_plan(path: impl AsRef<Path>, overrides: &[String]) -> Plan;
                try_load(text: &str, overrides: &[&str]) -> Result<Arc<Plan>, String>;
                errors_of(text: &str) -> String;
                warnings_of(text: &str) -> String;
                plan_of(path: impl AsRef<Path>, overrides: &[&str]) -> Arc<Plan>;
                run(text: &str) -> RunResult;
                blamed(text: &str) -> RunResult;
                run_seed(text: &str, seed: u64) -> RunResult;
                events(text: &str, seed: u64, kinds: &[&str]) -> Vec<ObservedEvent>;
                figure(result: &RunResult, name: &str) -> f64;
                count(result: &RunResult, name: &str) -> u64;
            }
        }
    };
    (@bind $($name:ident($($argument:ident: $type:ty),*) -> $output:ty;)*) => {
        $(#[track_caller] pub(crate) fn $name($($argument: $type),*) -> $output {
            $crate::lab::$name(&plugins(), $($argument),*)
        })*
    };
}
