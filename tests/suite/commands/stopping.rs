//! Tests that a run ends when it makes no progress or when the user interrupts it, and
//! that it does not start if it is too large for the memory.

use crate::lab::run_plan;
use crate::support::assert_contains;
use crate::support::files::{arg, temp_file};
use crate::support::program::{CommandExt, winstorm};
use std::sync::Arc;
use winstorm::language::{Keyword, Kind, key, keyword};
use winstorm::machine::{SimDuration, SimTime};
use winstorm::plugin::{InstalledService, Keywords, Plugin};
use winstorm::sim::{HostContext, Service, StopKind};
use winstorm_explore::{RunError, RunOptions, SweepOptions, begin_sweep, run, sweep};
use winstorm_scenario::load_sweep;
use winstorm_test_support::lab;
use winstorm_test_support::scaled::each;

/// A service whose timer fires every nanosecond.
#[derive(Debug)]
struct Spinner(Option<SimTime>);

impl Service for Spinner {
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
        world.add_service(host, Box::new(Spinner(None)));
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
#[ignore = "needs five million events"]
fn a_run_without_progress_stops_and_names_the_busiest_host() {
    let error = run("spinning", &spinning_plan(), RunOptions::default()).unwrap_err().to_string();
    assert_contains(&error, &["no progress at 00:00:30.0", "the busiest host is restless"]);
}

#[test]
#[ignore = "needs ten million events"]
fn a_sweep_records_a_run_without_progress_and_continues() {
    let (_folder, path) = temp_file("spinning.toml", SPINNING);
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
    let swept =
        sweep(&plan, &options, begin_sweep(&plan, &options, &mut |_| ()).unwrap(), |_, _| ())
            .unwrap();
    let [group] = &swept.failure_groups()[..] else { panic!("{:?}", swept.failure_groups()) };
    assert!(group.count == 2 && group.detail.contains("restless"), "{group:?}");
}

#[test]
fn a_run_can_be_stopped_within_a_busy_moment() {
    let mut progress = |at| at < SimTime::ZERO + SimDuration::from_secs(30);
    let options = RunOptions { progress: Some(&mut progress), ..RunOptions::default() };
    let result = run_plan(&spinning_plan(), options);
    assert!(result.ends_early && result.events < 2_000, "{} events", result.events);
}

#[test]
#[ignore = "needs a million packets"]
fn packets_that_multiply_in_a_loop_stop_the_run_early() {
    let subnet = |i| {
        format!("subnet.s{i} = {{ network = '10.{i}.0.0/16', delay = '0s', duplicate = '100%' }}\n")
    };
    let text = format!(
        "title = 'loop'\nduration = '10min'\nhost.pc = {{ on = 's0', dhcp = true }}\n{}{}",
        each(3, subnet),
        each(3, |i| format!(
            "[router.r{i}]\non = ['s0', 's1', 's2']\nforward_broadcasts = true
            dhcp_relay = ['10.0.255.255', '10.1.255.255']\n"
        )),
    );
    let outcome = run("loop", &crate::lab::plan(&text), RunOptions::default());
    assert!(matches!(outcome, Err(RunError::Stalled(stall)) if stall.events < 1_000_000));
}

#[test]
fn a_faulty_alternative_is_reported_even_if_it_is_selected() {
    let (_folder, path) = temp_file("faulty.toml", &format!("{GROWING}small2.host.x.on = 'lan'\n"));
    let refused = winstorm(&["run", "--set=vary.size=small2"]).arg(&path).finish().expect_code(2);
    assert_contains(&refused.stderr, &["this would replace everything below `host`"]);
}

/// A scenario that needs about 14 MB, or 4 GB with `vary.size=large`. Its expectation fails.
const GROWING: &str = r#"
title = "many replicas"
duration = "1min"
subnet.lan = "10.0.0.0/16"
expect = [{ always = "the hub has no records", record_count = { server = "hub", at_most = 0 } }]
host.hub = { on = "lan", wins = true }
host."pc-{1..20000}" = { on = "lan", nbt.servers = ["hub"], count = 2 }
[vary.size]
small = {}
large.remove = ['host."pc-{1..20000}".count']
large.'host."spoke-{1..800}"' = { on = "lan", wins.pull_from = ["hub"] }
"#;

#[test]
#[ignore = "slow"]
fn a_scenario_that_is_too_large_for_the_memory_does_not_start() {
    let (folder, path) = temp_file("growing.toml", GROWING);
    let out = folder.path().join("out");
    let with_memory = |memory: &str, command: &[&str]| {
        winstorm(command).arg(&path).env("WINSTORM_MEMORY", memory).finish()
    };
    let sweep = ["sweep", "--seeds=1..3", "--out", arg(&out)];
    for command in [
        &["run", "--set=vary.size=large"][..],
        &["why", "--set=vary.size=large"],
        &["why", "--diff", "--with-set=vary.size=large"],
        &sweep,
    ] {
        let refused = with_memory("1GB", command).expect_code(4);
        let estimate = ["needs about 4.0 GB", "allows 1.0 GB", "WINS records on all servers"];
        assert_contains(&refused.stderr, &estimate);
        assert!(!out.exists());
    }
    assert_contains(&with_memory("1MB", &["check"]).expect_code(0).stderr, &["warning: a run of"]);
    assert_contains(
        &with_memory("lots", &["run"]).expect_code(2).stderr,
        &["WINSTORM_MEMORY=lots"],
    );

    let small = [&sweep[..], &["--vary=size=small"]].concat();
    let refused = with_memory("20MB", &[&small[..], &["--jobs=2"]].concat()).expect_code(4);
    assert_contains(&refused.stderr, &["--jobs 2: each run needs about 14 MB", "use --jobs 1"]);
    let reduced = with_memory("20MB", &small).expect_code(1);
    assert_eq!(reduced.stderr.contains("running 1 at a time"), winstorm_explore::threads() > 1);
}
