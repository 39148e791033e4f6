//! Tests that the periodic timers of a server have a random phase exactly if the scenario does not
//! fix the server's start. `closed_form.rs` tests the resulting distributions.

use crate::lab::{self, run_plan, try_load, warnings_of, with_seed};
use crate::support::assert_contains;
use crate::support::files::{arg, read_file, temp_dir};
use crate::support::program::{expect_code, output_of};
use std::collections::BTreeSet;

const PARTNERS: &str = r#"
title = "a WAN outage between two partners"
duration = "6h"
subnet = { a = "10.1.0.0/24", b = "10.2.0.0/24" }
link.wan = { joins = ["a", "b"], delay = "20ms" }
host.w1 = { on = "a", wins.partners = ["w2"] }
host.w2 = { on = "b", wins.partners = ["w1"] }
host.new = { on = "a", boot = "150min", nbt.servers = ["w1"] }
fault = [{ label = "wan", at = "2h", lasts = "2h", link_down = "wan" }]
"#;
const CONVERGENCE: &str = "fault.wan.convergence_time";
const SEEDS: u64 = 10;

/// Returns the values of `metric` over the seeds, in ascending order.
fn values(text: &str, overrides: &[&str], metric: &str) -> Vec<f64> {
    let plan = try_load(text, overrides).unwrap_or_else(|errors| panic!("{errors}"));
    let value = |seed| lab::figure(&run_plan(&plan, with_seed(seed)), metric);
    let mut values = Vec::from_iter((1..=SEEDS).map(value));
    values.sort_by(f64::total_cmp);
    values
}

fn spread(values: &[f64]) -> f64 {
    values[values.len() - 1] - values[0]
}

/// Returns the number of different schedules that the timers of a lone host have over the seeds,
/// from 00:30 on. `keys` are added to the host, and `rest` to the scenario.
fn schedules(keys: &str, rest: &str) -> usize {
    let text = format!(
        "title = 'one server'\nduration = '5h'\nsubnet.lan = '10.1.0.0/24'\n\
         host.server = {{ on = 'lan', {keys} }}\n{rest}"
    );
    let schedule = |seed| {
        let events = lab::events(&text, seed, &["timer"]);
        Vec::from_iter(
            events.iter().filter(|event| event.at > 1800.0).map(|event| event.at.to_bits()),
        )
    };
    BTreeSet::from_iter((1..=SEEDS).map(schedule)).len()
}

#[test]
fn short_pull_intervals_converge_sooner_and_seeds_differ() {
    let [short, long] = ["5min", "60min"].map(|every| {
        values(PARTNERS, &[&format!("host.w2.wins.pull_interval={every}")], CONVERGENCE)
    });
    assert!(spread(&short) > 100.0 && spread(&long) > 1200.0, "{short:?} {long:?}");
    assert!(short[5] * 3.0 < long[5], "{short:?} {long:?}");
}

#[test]
fn pulls_follow_an_explicit_boot_or_a_start_time_of_day() {
    let hourly = "host.w2.wins.pull_interval=60min";
    let booted = values(PARTNERS, &[hourly, "host.w2.boot=00:00"], CONVERGENCE);
    assert!(booted.iter().all(|time| (30.0..31.0).contains(time)), "{booted:?}");
    let at = "host.w2.wins={ pull_from = [{ host = 'w1', interval = '60min', at = '00:10' }] }";
    let scheduled = values(PARTNERS, &[at], CONVERGENCE);
    assert!(scheduled.iter().all(|time| (600.0..601.0).contains(time)), "{scheduled:?}");
}

#[test]
fn a_scenario_can_specify_the_phase_of_a_server() {
    let set = ["host.w2.wins.pull_interval=60min", "host.w2.timer_phase=20min"];
    let times = values(PARTNERS, &set, CONVERGENCE);
    assert!(times.iter().all(|time| (2430.0..2431.0).contains(time)), "{times:?}");
    for (keys, why) in [("", "neither a server"), (", wins = true, boot = 'off'", "a step boots")] {
        let text = format!("{PARTNERS}host.x = {{ on = 'a', timer_phase = '1min'{keys} }}");
        assert_contains(&warnings_of(&text), &["`timer_phase` has no effect", why]);
    }
}

#[test]
fn scavenging_and_lease_cleanup_have_a_random_phase_only_at_an_unspecified_start() {
    let wins = "wins.renewal_interval = '2h'";
    let dhcp = "dhcp_server.scopes = [{ subnet = 'lan', range = '10.1.0.100..10.1.0.150' }]";
    for server in [wins, dhcp] {
        assert_eq!(schedules(server, ""), SEEDS as usize, "{server}");
        assert_eq!(schedules(&format!("{server}, boot = '00:00'"), ""), 1, "{server}");
        let step = "step = [{ at = '5min', boot = 'server' }]";
        assert_eq!(schedules(&format!("{server}, boot = 'off'"), step), 1, "{server}");
        for at in ["10s", "5min"] {
            let crash = format!("fault = [{{ at = '{at}', lasts = '1min', crash = 'server' }}]");
            assert_eq!(schedules(server, &crash), 1, "{server}, crash at {at}");
        }
    }
    let restart =
        "step = [{ at = '5min', stop_wins = 'server' }, { at = '6min', start_wins = 'server' }]";
    assert_eq!(schedules(wins, restart), 1);
}

#[test]
fn the_partners_of_one_server_are_pulled_together() {
    let text = r#"
        title = "two sources"
        duration = "2h"
        subnet.lan = "10.1.0.0/24"
        host.hub = { on = "lan", wins.pull_from = ["a", "b"] }
        host.a = { on = "lan", wins.push_to = ["hub"] }
        host.b = { on = "lan", wins.push_to = ["hub"] }
    "#;
    for seed in 1..=SEEDS {
        let options = winstorm_explore::RunOptions { lanes: true, ..lab::with_seed(seed) };
        let result = lab::run_plan(&lab::plan(text), options);
        // The sources never get the records of the others.
        let to_hub = result.charts.histograms.iter().filter(|lags| lags.line.ends_with(" to hub"));
        let longest = Vec::from_iter(to_hub.filter_map(|lags| lags.values.last().copied()));
        let [of_a, of_b] = longest[..] else { panic!("seed {seed}: {longest:?}") };
        assert!((of_a - of_b).abs() < 10.0, "seed {seed}: {longest:?}");
    }
}

#[test]
fn a_clustered_server_pulls_at_a_random_phase_until_it_fails_over() {
    let text = r#"
        title = "a clustered WINS server"
        duration = "50min"
        subnet = { a = "10.1.0.0/24", b = "10.2.0.0/24" }
        link.wan = { joins = ["a", "b"], delay = "20ms" }
        host.far = { on = "b", wins = { partners = ["NAMES"], pull_interval = "1min" } }
        host.new = { on = "b", boot = "31min", nbt.servers = ["far"] }
        host."node-{1..2}" = { on = "a", profile = "w2k" }
        fault = [{ label = "wan", at = "31min", lasts = "1min", link_down = "wan" }]

        [cluster.mars]
        nodes = ["node-1", "node-2"]
        networks = { a = "all" }
        quorum = "quorum"
        heartbeat = "10s"
        disk = { quorum = { letter = "Q" }, names = { letter = "W" } }

        [cluster.mars.group.names.resource]
        disk = { type = "physical-disk", disk = "names" }
        ip = { type = "ip-address", address = "10.1.0.50" }
        name = { type = "network-name", name = "NAMES", depends_on = ["ip"] }

        [cluster.mars.group.names.resource.wins]
        type = "wins"
        depends_on = ["disk", "ip", "name"]
        database_path = 'W:\wins\'
        server = { partners = ["far"], pull_interval = "15min" }
    "#;
    let first = values(text, &[], CONVERGENCE);
    assert!(spread(&first) > 300.0, "{first:?}");
    let moved =
        values(text, &["step.move={ at = '20min', move_group.group = 'names' }"], CONVERGENCE);
    assert!(spread(&moved) < 5.0, "{moved:?}");
}

#[test]
fn cluster_heartbeats_follow_a_boot_range_and_health_polls_have_a_random_phase() {
    let text = read_file("scenarios/closed-form/failover.toml");
    let detection = values(&text, &["host.node-{1..2}.boot=0s..10s"], "cluster.detection_time");
    assert!(spread(&detection) > 0.6, "{detection:?}");
    let crash = "service_crash = { on = 'owner-of files', service = 'Inventory' }";
    let text = text.replace(r#"power_cut = "owner-of files""#, crash);
    let outage = |seed| lab::run_seed(&text, seed).expectations.remove(0).detail;
    assert_eq!(BTreeSet::from_iter((1..=SEEDS).map(outage)).len(), SEEDS as usize);
}

/// Saves a scenario that fails for some phases. Returns its path and a failing seed.
fn failing_for_some_phases(folder: &std::path::Path) -> (String, String) {
    let text = format!(
        "{}expect = [{{ goal = 'agreement', databases_agree = true, after = 'heal of wan', \
         within = '10min' }}]",
        PARTNERS.replace(r#"lasts = "2h""#, r#"lasts = "1h""#)
    );
    let fails = |&seed: &u64| lab::run_seed(&text, seed).first_failure().is_some();
    let seed = (1..=SEEDS).find(fails).expect("a seed fails");
    let file = folder.join("phases.toml");
    std::fs::write(&file, &text).expect("a new file");
    (arg(&file).to_string(), seed.to_string())
}

#[test]
fn explain_says_that_the_phase_is_random() {
    let folder = temp_dir();
    let (file, _) = failing_for_some_phases(folder.path());
    let text = output_of(0, &["check", "--expand", &file, "--set", "host.w1.boot=00:00"]);
    assert_eq!(text.matches("timers start at a random phase").count(), 1, "{text}");
}

#[test]
fn when_traces_a_failure_to_the_start_at_which_the_phase_is_drawn() {
    let folder = temp_dir();
    let (file, seed) = failing_for_some_phases(folder.path());
    let command = ["why", "--onset", &file, "--seed", &seed, "--moments", "3", "--format", "json"];
    let curve = expect_code(0, &command).json();
    assert!(curve["born_ns"][1].as_u64().expect("a time") < 60_000_000_000, "{curve}");
}

#[test]
#[ignore = "needs hundreds of runs"]
fn shrink_writes_out_a_phase_on_which_the_failure_depends() {
    let folder = temp_dir();
    let (file, seed) = failing_for_some_phases(folder.path());
    let small = output_of(0, &["shrink", &file, "--seed", &seed]);
    assert_contains(&small, &["timer_phase", "50 of 50"]);
}

#[test]
fn an_isolated_quorum_owner_yields_whichever_node_detects_the_failure_first() {
    let text = r#"
        title = "an isolated owner"
        duration = "4min"
        subnet.office = "10.1.0.0/24"
        host.node-1 = { on = "office", profile = "w2k3" }
        host.node-2 = { on = "office", profile = "w2k3", boot = "30s..40s" }

        [cluster.mars]
        nodes = ["node-1", "node-2"]
        networks = { office = "all" }
        quorum = "quorum"
        disk.quorum = { letter = "Q" }

        [[fault]]
        between = "2min..3min"
        cut_network = { network = "office", nodes = ["node-1"] }
    "#;
    for seed in 1..=40 {
        let lost = lab::figure(&lab::run_seed(text, seed), "cluster.cluster-group.downtime");
        assert!(lost < 40.0, "seed {seed}: {lost}");
    }
}
