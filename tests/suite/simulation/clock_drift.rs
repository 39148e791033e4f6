//! Tests that the timers of services follow a drifting clock, and that observers do not mistake a
//! host's time for simulation time.

use crate::lab::{self, SITES, figure, holds};
use crate::support::files::read_file;

/// A client that refreshes its names.
const CLIENT: &str = r#"
title = "a drifting client"
duration = "3h"
subnet.office = "10.1.0.0/24"
host.wins = { on = "office", boot = "00:00", wins = { renewal_interval = "2h" } }
host.client = { on = "office", boot = "1min", nbt = { servers = ["wins"] } }
"#;

/// Returns the seconds between the last two timer events of the client, which are refreshes.
fn refresh_interval(text: &str) -> f64 {
    let events = lab::events(text, 1, &["timer"]);
    let mut times = events.iter().rev().filter(|event| event.on == "client").map(|event| event.at);
    let last = times.next().expect("the client has timers");
    last - times.find(|at| last - at > 60.0).expect("the client refreshes twice")
}

#[test]
fn refreshes_follow_a_drift_but_not_a_jump() {
    let exact = refresh_interval(CLIENT);
    let slow = CLIENT.replace("\"1min\",", "\"1min\", clock.drift = '-100000ppm',");
    assert!((refresh_interval(&slow) * 0.9 - exact).abs() < 1.0);
    let jump = "fault = [{ every = '25min', clock_jump = { on = 'client', by = '+7min' } }]";
    assert_eq!(refresh_interval(&format!("{CLIENT}{jump}")), exact);
}

#[test]
fn a_fault_moves_the_timers_that_are_already_running() {
    let last_timer = |faults: &str| {
        let events = lab::events(&format!("{CLIENT}{faults}"), 1, &["timer"]);
        let of_client = events.iter().filter(|event| event.on == "client");
        of_client.map(|event| event.at).find(|&at| at > 6000.0).expect("the client refreshes")
    };
    let fault = "fault = [{ at = '90min', lasts = '500s', \
                 clock_drift = { on = 'client', by = '+100000ppm' } }]";
    assert!((last_timer("") - last_timer(fault) - 50.0).abs() < 0.01);
}

#[test]
fn lookup_times_are_measured_in_simulation_time() {
    let longest = |drift: &str| {
        let text =
            SITES.replace("boot = \"1min\"", &format!("boot = '1min'\nclock.drift = '{drift}'"));
        figure(&lab::run(&text), "lookup.time")
    };
    for drift in ["-1000ppm", "+1000ppm"] {
        assert!((longest(drift) - longest("0ppm")).abs() < 0.002, "{drift}");
    }
}

#[test]
fn disk_writes_take_the_same_time_on_a_drifting_server() {
    let strict = CLIENT.replace("renewal_interval", "commit = 'strict', renewal_interval");
    let late = strict.replace("\"1min\"", "'2h'");
    // The two samples are those of the client and of the server, whose own timers drift.
    let registration_times = |drift: &str| {
        // With a fast processor, the time is that of the disk.
        let keys = format!("'00:00', cpu.registration = '1ms', clock.drift = '{drift}',");
        let text = late.replace("\"00:00\",", &keys);
        let mut metrics = lab::run(&text).metrics.into_iter();
        let metric =
            metrics.find(|metric| metric.name == "client.register_time").expect("it is measured");
        (metric.min, metric.max)
    };
    let exact = registration_times("0ppm").1;
    assert!((registration_times("-1000ppm").0 - exact).abs() < 1e-4);
    assert!((registration_times("+1000ppm").1 - exact).abs() < 1e-4);
}

#[test]
fn a_cluster_keeps_its_guarantees_under_drift() {
    let scenario = read_file("scenarios/cluster/restored-node.toml");
    let drifting = scenario
        .replace("boot = \"00:00\"", "boot = '00:00', clock.drift = '+500ppm'")
        .replace("boot = \"00:01\"", "boot = '00:01', clock.drift = '-500ppm'");
    let result = lab::run(&drifting);
    assert!(holds(&result, "both nodes are up again"));
    assert!(holds(&result, "the nodes keep their guarantees"));
}
