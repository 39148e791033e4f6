//! The convergence time of the last fault of a run, on networks with a working day.
//!
//! That time lasts from the fault's last end until every server runs, and has each change that was made
//! before that end, or a later version of it. The [`reader`] computes it from a capture.

mod reader;
mod streams;

use crate::clients::generator::BOOT_TIME;
use crate::lab::{run_plan, try_load};
use crate::simulation::random_scenarios::generator::{DURATION_S, Generator, Outage, Server};
use crate::support::campaign::for_each_scenario;
use reader::Reader;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use winstorm_explore::RunOptions;
use winstorm_scenario::metrics::Metric;
use winstorm_sim::net::{Capture, Frame};

/// The number of networks, unless the environment sets another.
const NETWORKS: u64 = 48;
const RUN_END: f64 = DURATION_S as f64;
/// The longest duration of a pull, in seconds: a dozen round trips and 3 KB on the slowest line.
const TRANSFER: f64 = 3.0;
/// The error of a time that is due to rounding and the delay of a subnet, in seconds.
const PRECISION: f64 = 0.001;
/// The least convergence time that shows more than a boot, in seconds.
const SUBSTANTIAL: f64 = BOOT_TIME + TRANSFER;

#[test]
fn what_first_happens_after_a_fault_does_not_lengthen_its_convergence_time() {
    check_networks(40, |case| {
        let lively = case.run(&[]);
        if lively.reader.has_contested_names() {
            return Outcome::LeftOut("a name has two owners");
        }
        let overrides = case.generator.quiet_from(case.end as u64);
        let quiet = case.run(&overrides);
        let (with, without) = (lively.figure().max, quiet.figure().max);
        // The last pull also carries the later changes.
        if with <= without + TRANSFER {
            return Outcome::holds(with > SUBSTANTIAL);
        }
        let converged = lively.reader.convergence(case.end).latest;
        if case.end + with <= converged + PRECISION
            && lively.reader.has_near_miss(case.end..case.end + with, TRANSFER)
        {
            return Outcome::LeftOut("a pull just missed a record");
        }
        Outcome::Fails(format!("{with:.3} s, but {without:.3} s with {overrides:?}"))
    });
}

#[test]
fn the_convergence_time_is_what_the_capture_shows() {
    check_networks(40, |case| {
        let run = case.run(&[]);
        let figure = run.figure();
        let seen = run.reader.convergence(case.end);
        let earliest = seen.earliest.max(case.all_running);
        let latest = seen.latest.max(case.all_running);

        let (low, high) = (earliest.min(RUN_END) - case.end, latest.min(RUN_END) - case.end);
        let is_marked_right =
            if figure.is_lower_bound { latest >= RUN_END } else { earliest <= RUN_END };
        if !(low - PRECISION..=high + PRECISION).contains(&figure.max) || !is_marked_right {
            let mark = if figure.is_lower_bound { " or more" } else { "" };
            return Outcome::Fails(format!(
                "{:.3} s{mark}, but the capture shows {low:.3} to {high:.3} s, for {}",
                figure.max, seen.last_lack
            ));
        }
        Outcome::holds(run.reader.is_complete() && low > SUBSTANTIAL && high - low < 1.0)
    });
}

#[test]
fn the_convergence_time_stays_within_the_pull_intervals_of_the_slowest_path() {
    check_networks(30, |case| {
        let run = case.run(&[]);
        if run.reader.has_contested_names() {
            return Outcome::LeftOut("a name has two owners");
        }
        // The servers form a chain, so the slowest path leads from one of its ends to the other.
        let servers = &case.generator.servers;
        let hop = |puller: &Server| puller.pull_interval_s as f64 + 2.0 * TRANSFER;
        let upward: f64 = servers[1..].iter().map(hop).sum();
        let downward: f64 = servers[..servers.len() - 1].iter().map(hop).sum();
        let deadline = case.all_running + upward.max(downward);
        if deadline > RUN_END {
            return Outcome::LeftOut("the run ends first");
        }
        let period = case.all_running..deadline;
        for pair in servers.windows(2) {
            for (puller, partner) in [(pair[0], pair[1]), (pair[1], pair[0])] {
                let pause =
                    run.reader.longest_pause(puller.address, partner.address, period.clone());
                if pause > puller.pull_interval_s as f64 + TRANSFER {
                    return Outcome::LeftOut("a pull failed or was skipped");
                }
            }
        }
        let (time, bound) = (run.figure().max, deadline - case.end);
        if time <= bound {
            return Outcome::holds(time > SUBSTANTIAL);
        }
        let converged = run.reader.convergence(case.end).latest;
        if case.end + time <= converged + PRECISION && run.reader.has_near_miss(period, TRANSFER) {
            return Outcome::LeftOut("a pull just missed a record");
        }
        Outcome::Fails(format!("{time:.3} s, but the slowest path takes {bound:.3} s"))
    });
}

/// What one network says about a property.
#[derive(PartialEq, Eq, PartialOrd, Ord, Debug)]
enum Outcome {
    /// The property holds for a convergence time that pulls decided.
    Confirmed,
    /// The property holds, but could hardly have failed.
    HoldsTrivially,
    /// The premise of the property does not hold, for this reason.
    LeftOut(&'static str),
    Fails(String),
}

impl Outcome {
    fn holds(is_exercised: bool) -> Outcome {
        if is_exercised { Outcome::Confirmed } else { Outcome::HoldsTrivially }
    }
}

/// Asserts that `property` fails on no network, and is confirmed on at least `least_percent` of them.
fn check_networks(least_percent: usize, property: fn(&Case) -> Outcome) {
    let mut problems = Vec::new();
    let outcomes =
        for_each_scenario(NETWORKS, |number| property(&Case::new(number)), &mut problems);
    let networks = outcomes.len() + problems.len();
    let mut counts: BTreeMap<Outcome, usize> = BTreeMap::new();
    for (number, outcome) in outcomes {
        match outcome {
            Outcome::Fails(problem) => problems.push((number, problem)),
            _ => *counts.entry(outcome).or_default() += 1,
        }
    }
    println!("{counts:?}");
    for (number, problem) in &problems {
        println!("network {number}: {problem}");
    }
    if let Some(&(number, _)) = problems.first() {
        let Case { text, metric, .. } = Case::new(number);
        panic!(
            "{} of {networks} networks fail. Repeat the first with WINSTORM_RANDOM_SCENARIO={number}, or \
             see `{metric}` of:\n\n{text}",
            problems.len()
        );
    }
    // Shares mean nothing when a few networks are repeated.
    if networks >= NETWORKS as usize {
        let confirmed = counts.get(&Outcome::Confirmed).copied().unwrap_or(0);
        assert!(100 * confirmed >= least_percent * networks, "too few are confirmed: {counts:?}");
    }
}

/// A generated network with its faults.
struct Case {
    generator: Generator,
    text: String,
    /// The name of the convergence time of the fault that ends last.
    metric: String,
    /// The last end of that fault, in seconds.
    end: f64,
    /// The first time from `end` on at which all servers run, in seconds.
    all_running: f64,
}

impl Case {
    fn new(number: u64) -> Case {
        let mut generator = Generator::pulling(number);
        let outages = generator.replication_outages();
        let last = outages.iter().max_by_key(|outage| outage.end).expect("there is an outage");
        let (metric, end) = (format!("fault.{}.convergence_time", last.label), last.end as f64);
        let (mut text, mut all_running) = (generator.network.clone(), end);
        for Outage { text: entry, end, ends_with_boot, .. } in &outages {
            text += entry;
            if *ends_with_boot {
                all_running = all_running.max(*end as f64 + BOOT_TIME);
            }
        }
        Case { generator, text, metric, end, all_running }
    }

    fn run(&self, overrides: &[String]) -> Run {
        let overrides = Vec::from_iter(overrides.iter().map(String::as_str));
        let plan = try_load(&self.text, &overrides).unwrap_or_else(|errors| panic!("{errors}"));
        let servers = self.generator.servers.iter().map(|server| server.address).collect();
        let reader = Arc::new(Mutex::new(Reader::new(servers)));
        let capture: Box<dyn Capture> = Box::new(Tap(reader.clone()));
        let result =
            run_plan(&plan, RunOptions { capture: Some(capture), ..RunOptions::default() });
        let figure = result.metrics.into_iter().find(|metric| metric.name == self.metric);
        let mut reader = std::mem::take(&mut *reader.lock().expect("the reader has not panicked"));
        for fault in result.faults.iter().filter(|fault| !fault.acts_on_network) {
            reader.doubt_changes_before(fault.from.as_secs_f64());
        }
        Run { figure, reader }
    }
}

struct Run {
    figure: Option<Metric>,
    reader: Reader,
}

impl Run {
    fn figure(&self) -> &Metric {
        self.figure
            .as_ref()
            .expect("a fault that stops or separates servers has a convergence time")
    }
}

/// Passes the frames of a run to a reader that outlives the run.
struct Tap(Arc<Mutex<Reader>>);

impl Capture for Tap {
    fn frame(&mut self, frame: &Frame<'_>) {
        self.0.lock().expect("the reader has not panicked").read(frame);
    }
}
