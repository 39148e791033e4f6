//! Tests that a run ends when it makes no progress, or when the user interrupts it at any size.

use crate::support::assert_contains;
use crate::support::runs::run_plan;
use std::sync::Arc;
use winstorm::language::{Keyword, Kind, key, keyword};
use winstorm::machine::{SimDuration, SimTime};
use winstorm::plugin::{InstalledService, Keywords, Plugin};
use winstorm::sim::{CpuWork, HostContext, Received, Service, StopKind};
use winstorm_explore::{RunOptions, SweepOptions, begin_sweep, run, sweep};
use winstorm_scenario::load_sweep;
use winstorm_test_support::lab;

/// A service whose timer fires every nanosecond.
#[derive(Debug)]
struct Spinner(Option<SimTime>);

impl Service for Spinner {
    fn listens_on(&self, _: u16) -> bool {
        false
    }

    fn on_datagram(&mut self, _: &Received<'_>, _: &mut HostContext<'_>) -> Option<CpuWork> {
        None
    }

    fn boot(&mut self, cx: &mut HostContext<'_>) {
        self.on_deadline(cx);
    }

    fn next_deadline(&self) -> Option<SimTime> {
        self.0
    }

    fn on_deadline(&mut self, cx: &mut HostContext<'_>) {
        self.0 = Some(cx.time() + SimDuration(1));
    }

    fn on_host_down(&mut self, _: StopKind, _: &mut HostContext<'_>) {
        self.0 = None;
    }
}

const SPINS: Keyword<InstalledService> = keyword(key("spins", Kind::Switch, ""), "", |_, _| {
    Some(InstalledService::new("spins".into(), |_, host, world, _| {
        world.add_service(host.id(), Box::new(Spinner(None)));
    }))
});

static SPINNER: Plugin = Plugin {
    keywords: Keywords { hosts: &[SPINS], ..Keywords::EMPTY },
    ..Plugin::named("spinner")
};

const SPINNING: &str = r#"
title = "a timer that fires too often"
duration = "1h"
plugins = ["spinner"]
subnet.lan = "10.0.0.0/24"
host.calm = { on = "lan" }
host.restless = { on = "lan", spins = true }
"#;

fn spinning_plan() -> Arc<winstorm_scenario::Plan> {
    lab::plan(&winstorm::plugins().with(&SPINNER).unwrap(), SPINNING)
}

#[test]
#[cfg_attr(debug_assertions, ignore = "needs five million events; use --release")]
fn a_run_without_progress_stops_and_names_the_busiest_host() {
    let error = run("spinning", &spinning_plan(), RunOptions::default()).unwrap_err().to_string();
    assert_contains(&error, &["no progress at 00:00:30.0", "the busiest host is restless"]);
}

#[test]
#[cfg_attr(debug_assertions, ignore = "needs ten million events; use --release")]
fn a_sweep_records_a_run_without_progress_and_continues() {
    let (_folder, path) = crate::support::files::temp_file("spinning.toml", SPINNING);
    let plan = load_sweep(&winstorm::plugins().with(&SPINNER).unwrap(), &path, &[], &[]).unwrap();
    let options = SweepOptions {
        scenario: "spinning",
        overrides: &[],
        varied: &[],
        seeds: 1..=2,
        shard: None,
        enough: None,
        threads: 1,
        stopped: &|| false,
    };
    let swept = sweep(&plan, &options, begin_sweep(&plan, &options).unwrap(), |_, _| ()).unwrap();
    let [group] = &swept.failure_groups()[..] else { panic!("{:?}", swept.failure_groups()) };
    assert!(group.count == 2 && group.detail.contains("restless"), "{group:?}");
}

#[test]
fn a_run_can_be_stopped_within_a_busy_moment() {
    let mut progress = |at| at < SimTime::ZERO + SimDuration::from_secs(30);
    let options = RunOptions { progress: Some(&mut progress), ..RunOptions::default() };
    let result = run_plan(&spinning_plan(), options);
    assert!(result.ends_early && result.events < 20_000, "{} events", result.events);
}

/// Building a million hosts takes many times longer than the program may wait after a signal.
#[cfg(unix)]
#[test]
#[cfg_attr(debug_assertions, ignore = "needs a million hosts; use --release")]
fn ctrl_c_does_not_wait_for_a_large_world() {
    use crate::support::files::{arg, temp_dir};
    use crate::support::program::{CommandExt, Finished, send_signal, wait_for, winstorm};

    let folder = temp_dir();
    let out = folder.path().join("out");
    let child = winstorm(&["sweep", crate::lab::MILLION, "--seeds", "1", "--out", arg(&out)])
        .args(["--vary", "servers=of-today"])
        .start();
    wait_for("the start of the run", || out.join("unfinished-1.jsonl").exists());
    std::thread::sleep(std::time::Duration::from_secs(1));
    send_signal(&child, "INT");
    let stopped = Finished::wait(child).expect_code(130);
    assert_contains(&stopped.stderr, &["interrupted; the finished runs are saved"]);
}
