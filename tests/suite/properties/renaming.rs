//! Renaming a cluster, a group or a host, or adding an unrelated group, changes no distribution.
//!
//! Random streams are named after their users, so a new name does change the run of each seed.

use super::sites::{Clients, DURATION_S, SETTLED_S, Sites};
use crate::lab;
use std::collections::BTreeMap;
use winstorm_explore::RunOptions;
use winstorm_scenario::metrics::Verdict;
use winstorm_test_size::sized;
use winstorm_test_support::digests::on_two_threads;

/// The probability that chance alone fails one comparison. The full test makes some hundreds.
const SIGNIFICANCE: f64 = 1e-5;
/// Figures that differ by less count as equal. A longer name or another group takes some
/// milliseconds to send and to store.
const RESOLUTION: f64 = 0.5;

/// The values of each figure, one for each seed.
type Samples = BTreeMap<String, Vec<f64>>;

#[test]
fn names_and_unrelated_groups_change_no_distribution() {
    let seeds = sized(200, 16);
    let mut scenarios = Vec::from_iter((0..20).map(Sites::generate));
    // The choice of the next owner is widest with many nodes in one site.
    scenarios.sort_by_key(|one| (!one.text().contains("node-3"), one.text().contains("site2")));
    scenarios.truncate(sized(20, 1));

    let differences = on_two_threads(&scenarios, |scenario| {
        let mut scenario = scenario.clone();
        // Programs have the most figures, but make a run slow.
        scenario.clients = sized(Clients::Programs, Clients::Assumed);
        let failover =
            format!("{{ at = '{SETTLED_S}s', lasts = '2min', power_cut = 'owner-of sales' }}");
        scenario.faults.push(failover);
        let text = scenario.text();
        let original = samples(&text, "sales", seeds);

        let unrelated = "cluster.prod.group.other.resource.tool = \
                         { type = 'generic-application', command = 'tool.exe' }";
        let mut differences = Vec::new();
        for (change, group, changed) in [
            ("cluster renamed", "sales", text.replace("cluster.prod", "cluster.sql")),
            ("group renamed", "billing", text.replace("sales", "billing")),
            ("hosts renamed", "sales", text.replace("node-", "box-").replace("pc-", "ws-")),
            ("group added", "sales", format!("{unrelated}\n{text}")),
        ] {
            for (figure, values) in samples(&changed, group, seeds) {
                let distance = distance(&original[&figure], &values);
                if distance > ((2.0 / SIGNIFICANCE).ln() / seeds as f64).sqrt() {
                    let number = scenario.number;
                    differences
                        .push(format!("scenario {number}, {change}: {figure}, D = {distance}"));
                }
            }
        }
        differences
    });
    assert!(differences.iter().all(Vec::is_empty), "{:#?}", differences.concat());
}

fn samples(text: &str, group: &str, seeds: u64) -> Samples {
    let plan = lab::plan(text);
    let end = lab::time_at(&format!("{}s", sized(DURATION_S, SETTLED_S + 40)));
    let mut samples = Samples::new();
    for seed in 1..=seeds {
        let result = lab::run_plan(&plan, RunOptions { seed: Some(seed), ..lab::stop_at(end) });
        let mut add = |figure: &str, value| samples.entry(figure.into()).or_default().push(value);
        let longest = |name: String| result.metric(&name).map_or(0.0, |metric| metric.max);
        let service =
            result.measured.services.iter().find(|service| service.name == group).unwrap();
        add("last owner", service.served_by.map_or(-1.0, |host| host.index() as f64));
        add("downtime", longest(format!("cluster.{group}.downtime")));
        add("verdict", f64::from(result.verdict() == Verdict::Pass));
        for client in &result.measured.clients {
            add(&client.workload, longest(format!("connections.{}.outage", client.workload)));
        }
    }
    samples
}

/// Returns the Kolmogorov-Smirnov statistic D of two samples, ignoring shifts within [`RESOLUTION`].
fn distance(first: &[f64], second: &[f64]) -> f64 {
    let share_up_to = |sample: &[f64], level: f64| {
        sample.iter().filter(|&&value| value <= level).count() as f64 / sample.len() as f64
    };
    let mut largest = 0.0_f64;
    for (lower, higher) in [(first, second), (second, first)] {
        for &level in lower {
            largest =
                largest.max(share_up_to(lower, level) - share_up_to(higher, level + RESOLUTION));
        }
    }
    largest
}

#[test]
fn the_seed_chooses_among_all_possible_owners() {
    for event in [
        "fault = [{ at = '90s', power_cut = 'n1' }]",
        "step = [{ at = '90s', move_group = { group = 'g' } }]",
    ] {
        let plan = lab::plan(&format!(
            "title = 't'\nduration = '2min'\nsubnet.lan = '10.1.0.0/24'\n{event}\n\
             host.'n{{1..4}}' = {{ on = 'lan', profile = 'w2012r2' }}\n\
             [cluster.c]\nnodes = 'n*'\nnetworks.lan = 'all'\ngroup.g.starts_on = 'n1'\n\
             group.g.resource.app = {{ type = 'generic-application', command = 'app.exe' }}"
        ));
        let mut counts = BTreeMap::new();
        for seed in 1..=45 {
            let result = lab::run_plan(&plan, lab::with_seed(seed));
            let group =
                result.measured.services.iter().find(|service| service.name == "g").unwrap();
            *counts.entry(plan.name_of(group.served_by.unwrap())).or_insert(0) += 1;
        }
        assert!(counts.keys().eq(&["n2", "n3", "n4"]), "{event}: {counts:?}");
        assert!(counts.values().all(|count| (6..=24).contains(count)), "{event}: {counts:?}");
    }
}
