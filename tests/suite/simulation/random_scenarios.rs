//! Runs random scenarios. None may panic or be nondeterministic, and their metrics must follow the
//! rules in `docs/guide/results.md`.
//!
//! `WINSTORM_RANDOM_SCENARIOS=500` sets the number of scenarios for each test. A failure prints the
//! scenario, which `winstorm run --seed 1` repeats.

mod blame;
pub(crate) mod generator;

use crate::lab::{blamed, run};
use crate::support::campaign::scenario_numbers;
use generator::{DURATION_S, Generator, SETTLED_S, fault};
use winstorm_base::SortedMap;
use winstorm_scenario::metrics::{Metric, RunResult};

const DOWNTIME: &str = "cluster.app.downtime";
const LAG: &str = "replication.lag";
const CONVERGENCE: &str = "fault.out.convergence_time";
const SUCCESS: &str = "lookup.success";

/// Returns the generators for one test: `default` of them, unless the environment asks for more.
fn generators(default: u64) -> impl Iterator<Item = Generator> {
    scenario_numbers(default).map(Generator::new)
}

fn find<'a>(result: &'a RunResult, name: &str) -> Option<&'a Metric> {
    result.metrics.iter().find(|metric| metric.name == name)
}

/// Returns the harm that a metric measures, which is 0 if the metric is absent.
fn harm(result: &RunResult, name: &str) -> f64 {
    find(result, name)
        .map_or(0.0, |metric| if name == SUCCESS { 100.0 - metric.max } else { metric.max })
}

/// Counts how often a property was checked on a run in which it could have failed.
#[derive(Default, Debug)]
struct Coverage(SortedMap<&'static str, u64>);

impl Coverage {
    fn count(&mut self, what: &'static str, is_exercised: bool) {
        *self.0.entry(what).or_default() += u64::from(is_exercised);
    }

    fn assert_at_least(&self, least: u64) {
        println!("{self:?}");
        assert!(!self.0.is_empty() && self.0.values().all(|&n| n >= least), "{self:?}");
    }
}

#[test]
fn every_scenario_loads_and_runs_the_same_way_twice() {
    let mut coverage = Coverage::default();
    for mut random in generators(16) {
        let text = random.network.clone() + &random.steps() + &random.faults();
        // The output is shown if the run panics.
        println!("{text}");
        let (first, second) = (run(&text), run(&text));
        assert_eq!((first.digest, &first.metrics), (second.digest, &second.metrics));
        assert_eq!(first.first_failure(), None, "an invariant is violated");
        for name in [LAG, "dhcp.leases", "dns.updates", "browser.elections", "cluster.formed"] {
            coverage.count(name, harm(&first, name) > 0.0);
        }
    }
    coverage.assert_at_least(3);
}

#[test]
fn an_outage_that_never_ends_is_no_better_than_one_that_ends_in_the_last_minute() {
    let mut coverage = Coverage::default();
    for mut random in generators(24) {
        let (at, action) = (random.between(SETTLED_S, 600), random.outage());
        let text = |lasts| random.network.clone() + &fault("out", at, lasts, &action);
        let (endless, ending) = (run(&text(None)), run(&text(Some(DURATION_S - at - 60))));
        // Lookups in the last minute can fail while the server starts, and differ in number.
        let few_lookups = 400.0 / harm(&ending, "lookup.count");
        for (name, slack) in
            [(DOWNTIME, 0.0), (LAG, 1.0), (CONVERGENCE, 1.0), (SUCCESS, few_lookups)]
        {
            let (bad, reference) = (harm(&endless, name), harm(&ending, name));
            assert!(bad >= reference - slack, "{name}: {bad} < {reference} in\n{}", text(None));
            let is_open = find(&endless, name).is_some_and(|metric| metric.is_lower_bound);
            assert!(
                is_open || name != CONVERGENCE || bad == 0.0,
                "{name} is exact in\n{}",
                text(None)
            );
            coverage.count(name, reference > 0.0 && (name != LAG || is_open));
        }
    }
    coverage.assert_at_least(2);
}

#[test]
fn a_longer_outage_of_the_owner_of_a_name_does_not_improve_lookup_success() {
    let mut coverage = Coverage::default();
    for mut random in generators(16) {
        let (at, outage) = (random.between(SETTLED_S, 600), random.outage());
        let owner = format!("{} = 'files'", random.pick(&["crash", "pause", "power_cut"]));
        let text = |lasts| {
            random.network.clone()
                + &fault("owner", at - 30, lasts, &owner)
                + &fault("out", at + 60, Some(400), &outage)
        };
        let results = [Some(20), Some(600), None].map(|lasts| run(&text(lasts)));
        let harms = results.each_ref().map(|result| harm(result, SUCCESS));
        // The runs differ in the timing of single lookups.
        let slack = 200.0 / harm(&results[0], "lookup.count");
        assert!(harms.is_sorted_by(|a, b| a - slack <= *b), "{harms:?} in\n{}", text(None));
        coverage.count("failures of the short outage", harms[0] > slack);
    }
    coverage.assert_at_least(4);
}

#[test]
fn a_longer_outage_of_clients_improves_neither_lookup_success_nor_downtime() {
    let mut coverage = Coverage::default();
    for mut random in generators(16) {
        let (at, outage) = (random.between(SETTLED_S, 600), random.outage());
        let how = random.pick(&["crash", "pause", "power_cut"]);
        let clients = format!("{how} = '{}'", random.pick(&["pc-1", "pc-*"]));
        let text = |lasts| {
            random.network.clone()
                + &fault("clients", at - 30, lasts, &clients)
                + &fault("out", at + 60, Some(400), &outage)
        };
        let results = [Some(20), Some(600), None].map(|lasts| run(&text(lasts)));
        // The runs differ in the timing of single lookups and packets.
        let few_lookups = 200.0 / harm(&results[0], "lookup.count");
        for (name, slack) in [(SUCCESS, few_lookups), (DOWNTIME, 5.0)] {
            let harms = results.each_ref().map(|result| harm(result, name));
            // Samba avoids a silent server for ten minutes. A client that was off meanwhile is
            // spared that, so it can really do better. Only its endless outage is always the worst.
            let is_sorted = match random.network.contains("'samba'") {
                true => harms.iter().all(|harm| harm - slack <= harms[2]),
                false => harms.is_sorted_by(|a, b| a - slack <= *b),
            };
            assert!(is_sorted, "{name}: {harms:?} in\n{}", text(None));
            coverage.count(name, harms[0] > slack);
        }
    }
    coverage.assert_at_least(2);
}

#[test]
fn a_paused_server_counts_as_down() {
    let mut coverage = Coverage::default();
    for mut random in generators(24) {
        let (at, host) = (random.between(SETTLED_S, 600), random.server());
        let text =
            |how| random.network.clone() + &fault("out", at, None, &format!("{how} = '{host}'"));
        let (paused, crashed) = (run(&text("pause")), run(&text("crash")));
        for name in [DOWNTIME, LAG, CONVERGENCE, SUCCESS] {
            // The histories differ, for example because a paused node keeps its disks reserved.
            let (bad, reference) = (harm(&paused, name), harm(&crashed, name));
            let slack = if name == SUCCESS { 5.0 } else { reference / 3.0 };
            assert!(bad >= reference - slack, "{name}: {bad} < {reference} in\n{}", text("pause"));
            coverage.count(name, reference > slack);
        }
    }
    coverage.assert_at_least(2);
}

#[test]
fn a_fault_without_effect_costs_nothing() {
    let mut coverage = Coverage::default();
    for mut random in generators(24) {
        let (at, outage) = (random.between(SETTLED_S, 600), random.outage());
        let harmless =
            random.pick(&["crash = 'spare'", "crash = 'idle'", "partition = ['late-1', 'spare']"]);
        let text = random.network.clone()
            + &fault("harmless", at - 60, Some(400), &harmless)
            + &fault("out", at, Some(300), &outage);
        let result = blamed(&text);
        // Browse lists have a recovery time after every partition. It is a measurement and no charge.
        let is_measured = |name: &str| {
            name.ends_with("packets_sent")
                || name.ends_with("list_recovery_time") && result.faults[0].acts_on_network
        };
        let is_cost = |metric: &&&Metric| metric.max > 0.0 && !is_measured(&metric.name);
        assert_eq!(result.fault_metrics()[0].iter().find(is_cost), None, "{text}");
        assert_eq!(result.account.charged_to("harmless").next(), None, "{text}");
        for name in [DOWNTIME, CONVERGENCE, "lookup.failed"] {
            coverage.count(name, harm(&result, name) > 0.0);
        }
    }
    coverage.assert_at_least(2);
}

#[test]
fn a_crash_of_a_server_that_is_already_off_costs_nothing() {
    let mut coverage = Coverage::default();
    for mut random in generators(12) {
        let at = random.between(SETTLED_S, 600);
        let text = random.network.clone()
            + &fault("out", at, Some(600), "power_cut = 'wins-*'")
            + &fault("harmless", at + 60, Some(400), "crash = 'wins-*'");
        let result = run(&text);
        let is_cost =
            |metric: &&&Metric| metric.max > 0.0 && !metric.name.ends_with("packets_sent");
        assert_eq!(result.fault_metrics()[1].iter().find(is_cost), None, "{text}");
        let dropped =
            |index: usize| result.faults[index].packets.map_or(0, |packets| packets.count);
        assert_eq!(dropped(1), 0, "{text}");
        coverage.count("packets", dropped(0) > 0);
    }
    coverage.assert_at_least(4);
}

#[test]
fn a_harmless_fault_is_not_charged_with_the_interruptions_of_other_faults_or_steps() {
    let mut coverage = Coverage::default();
    for mut random in generators(24) {
        let (at, outage) = (random.between(SETTLED_S, 600), random.service_outage());
        // Unlike a fault without effect, these hit a running host or affect packets.
        let harmless = random.pick(&[
            "delay = { on = 's1', by = '1ms' }",
            "duplicate = { on = 's1', odds = '50%' }",
            "pause = 'idle'",
            "loss = { on = 'idle', odds = '100%' }",
        ]);
        // The harmless fault begins before, with or during the outage.
        let start = at + 10 * random.between(0, 2) - 10;
        let text = random.network.clone()
            + &random.steps()
            + &fault("harmless", start, None, &harmless)
            + &fault("out", at, Some(800), &outage);
        for incident in &blamed(&text).account.incidents {
            for kind in ["Group", "No master", "Host without"] {
                let is_of_kind = incident.title.starts_with(kind);
                assert!(!is_of_kind || !incident.charges("harmless"), "{incident:?} in\n{text}");
                coverage.count(kind, is_of_kind && incident.charges("out"));
            }
        }
    }
    coverage.assert_at_least(1);
}
