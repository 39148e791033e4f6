//! Tries to refute the estimate of minutes a year: one random history at inflated rates is simulated in full,
//! and also fed to the Markov chain. Both see the same failures, so the comparison has no sampling noise.

use super::network::Network;
use super::{SECOND_NS, load};
use crate::lab::{plugins, run_default};
use crate::support::campaign::for_each_scenario;
use crate::support::files::temp_file;
use winstorm_base::{RngFactory, RngStream, SimDuration, SimTime};
use winstorm_explore::studies::comparison::Outage;
use winstorm_explore::{Downtime, SurvivalOptions, SurvivalStudy, TrialRunner, predict_outages};
use winstorm_scenario::load_sweep;
use winstorm_test_size::sized;

/// The mean time to repair, as a multiple of the slowest reaction.
const REPAIR_FACTOR: u64 = 40;
/// The length of a history, as a multiple of the mean time to repair. About as many parts fail in it.
const HISTORY_FACTOR: u64 = 40;
/// The least time that the cluster takes to react: its heartbeats, or the boot of a node.
const REACTION_MIN_NS: u64 = 120 * SECOND_NS;

/// Returns the generated network with this `number` among those that have a cluster in several sites.
fn with_sites(number: u64) -> Network {
    let mut all = (number * 100..).map(Network::generate);
    let skipped = number as usize % 7;
    all.by_ref()
        .filter(|own| own.sites > 1 && own.text().contains("cluster.prod"))
        .nth(skipped)
        .unwrap()
}

fn exponential(mean: SimDuration, random: &mut RngStream) -> SimDuration {
    let uniform = (random.below(1 << 32) + 1) as f64 / (1_u64 << 32) as f64;
    SimDuration::from_secs(1 + (-uniform.ln() * mean.as_secs_f64()) as u64)
}

/// Returns the seconds of outage in the plain run and by the chain, and a description of the trial.
fn compare(number: u64) -> (f64, f64, String) {
    let network = with_sites(number);
    let mut text = network.text();
    if network.is_failover_cluster {
        // This only shortens the slowest reaction, and with it the history.
        text = text.replace("name = 'SALES',", "name = 'SALES', host_record_ttl = '3min',");
    }
    let (_dir, path) = temp_file("network.toml", &text);
    let loaded = load_sweep(&plugins(), &path, &[], &[]).expect("the network is valid");
    let runner = TrialRunner::default();
    let options = SurvivalOptions { kinds: Vec::new(), ..SurvivalOptions::default() };
    let table =
        SurvivalStudy::run(&loaded, &options, Vec::new(), &|_| {}, &runner).expect("a table").table;
    let outages = table.cases().flat_map(|(_, case)| &case.outcome.outages);
    let slowest = outages.filter_map(|outage| match *outage {
        Outage::Ended { duration_ns } => Some(duration_ns),
        _ => None,
    });
    let mttr = SimDuration(slowest.fold(REACTION_MIN_NS, u64::max) * REPAIR_FACTOR);

    // These are the kinds of part that have default rates. One of them is down on average.
    let mut parts = network.parts(&loaded.plan);
    parts.retain(|part| part.fault.starts_with("power_cut") || part.fault.starts_with("link_down"));
    let mttf = mttr * parts.len() as u64;
    let start = SimTime::ZERO + SimDuration::from_hours(1);
    let (mut history, mut faults) = (Vec::new(), Vec::new());
    for part in &parts {
        let random = &mut RngFactory::new(number).stream(&part.title);
        let mut from = start + exponential(mttf, random);
        while from < start + mttr * HISTORY_FACTOR {
            let lasts = exponential(mttr, random);
            let [at, length] = [from.since(SimTime::ZERO), lasts].map(SimDuration::to_exact_string);
            faults.push(format!("{{ at = '{at}', lasts = '{length}', {} }}", part.fault));
            history.push(Downtime { part: part.title.clone(), from, until: from + lasts });
            from = from + lasts + exponential(mttf, random);
        }
    }

    let end = history.iter().map(|downtime| downtime.until).max().expect("something fails") + mttr;
    let duration = format!("duration={}", end.since(SimTime::ZERO).to_exact_string());
    let plain = run_default(&load(&text, &[duration, format!("fault=[{}]", faults.join(","))]));
    let (clients, metric) = match network.has_programs {
        true => ("work", "connections.work.total_outage"),
        false => ("sales", "cluster.sales.total_downtime"),
    };
    let predicted =
        predict_outages(&loaded, &history, &runner).expect("the chain follows the history");
    let description = format!(
        "network {}, {}, {} failures of {mttr}",
        network.seed,
        table.designs[0],
        faults.len()
    );
    (plain.metric(metric).expect(metric).max, predicted[clients], description)
}

#[test]
#[ignore = "simulates days"]
fn the_chain_of_an_estimate_agrees_with_a_plain_run_of_the_same_history() {
    let mut problems = Vec::new();
    for (number, (plain, predicted, description)) in
        for_each_scenario(sized(2, 1), compare, &mut problems)
    {
        let error = predicted / plain - 1.0;
        let line = format!(
            "{description}: {predicted:.0} s against {plain:.0} s ({:+.1} %)",
            100.0 * error
        );
        println!("{number}: {line}");
        if error.abs() > 0.05 {
            problems.push((number, line));
        }
    }
    assert!(problems.is_empty(), "{problems:#?}");
}
