//! Upper limits of the convergence time of the last fault of a run, on networks with a working day.

use super::oracle::{Convergence, Oracle};
use super::outcomes::{Outcome, check_networks};
use crate::clients::generator::BOOT_TIME;
use crate::lab::{run_default, try_load};
use crate::simulation::random_scenarios::generator::{DURATION_S, Generator, Outage, Server};
use std::net::Ipv4Addr;
use std::ops::Range;
use winstorm_scenario::metrics::RunResult;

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
    check_cases(40, |case| {
        let lively = Oracle::run(&case.text, None);
        if lively.has_contested_names() {
            return Outcome::LeftOut("a name has two owners");
        }
        let overrides = case.generator.quiet_from(case.end as u64);
        let quiet = try_load(&case.text, &Vec::from_iter(overrides.iter().map(String::as_str)));
        let quiet = run_default(&quiet.unwrap_or_else(|errors| panic!("{errors}")));
        let (with, without) = (case.figure(&lively.result), case.figure(&quiet));
        // The last pull also carries the later changes.
        if with <= without + TRANSFER {
            return Outcome::holds(with > SUBSTANTIAL);
        }
        if case.is_confirmed(with, &lively) && has_near_miss(&lively, case.end..case.end + with) {
            return Outcome::LeftOut("a pull just missed a record");
        }
        Outcome::Fails(format!("{with:.3} s, but {without:.3} s with {overrides:?}"))
    });
}

#[test]
fn the_convergence_time_stays_within_the_pull_intervals_of_the_slowest_path() {
    check_cases(30, |case| {
        let run = Oracle::run(&case.text, None);
        if run.has_contested_names() {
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
                let pause = longest_pause(&run, puller.address, partner.address, period.clone());
                if pause > puller.pull_interval_s as f64 + TRANSFER {
                    return Outcome::LeftOut("a pull failed or was skipped");
                }
            }
        }
        let (time, bound) = (case.figure(&run.result), deadline - case.end);
        if time <= bound {
            return Outcome::holds(time > SUBSTANTIAL);
        }
        if case.is_confirmed(time, &run) && has_near_miss(&run, period) {
            return Outcome::LeftOut("a pull just missed a record");
        }
        Outcome::Fails(format!("{time:.3} s, but the slowest path takes {bound:.3} s"))
    });
}

/// Names change within seconds of each pull and stop here, which they seldom do in a week.
#[test]
fn both_figures_equal_the_independent_calculation_on_busy_networks() {
    check_cases(90, |case| super::laws::compare_with_oracle(&case.text, None));
}

fn check_cases(least_percent: usize, property: fn(&Case) -> Outcome) {
    let check = |number| property(&Case::new(number));
    check_networks(NETWORKS, least_percent, check, |number| Case::new(number).text);
}

/// Returns the longest part of `period` in which no pull of `puller` from `partner` began.
fn longest_pause(run: &Oracle, puller: Ipv4Addr, partner: Ipv4Addr, period: Range<f64>) -> f64 {
    let mut previous = period.start;
    let mut longest = 0.0_f64;
    for pull in &run.log.pulls {
        let at = pull.at.as_secs_f64();
        if (pull.puller, pull.partner) == (puller, partner) && period.contains(&at) {
            longest = longest.max(at - previous);
            previous = at;
        }
    }
    longest.max(period.end - previous)
}

/// Returns `true` if, in `period`, a server received or replaced a record after it sent its map, and at
/// most [`TRANSFER`] after the request for the records. The puller then gets it a whole interval later.
fn has_near_miss(run: &Oracle, period: Range<f64>) -> bool {
    run.log.pulls.iter().any(|pull| {
        let requested_at = pull.requested_at.as_secs_f64();
        let just_after = pull.at.as_secs_f64()..requested_at + TRANSFER;
        period.contains(&requested_at)
            && run.updates(pull.partner).iter().any(|at| just_after.contains(&at.as_secs_f64()))
    })
}

/// A generated network with its faults.
struct Case {
    generator: Generator,
    text: String,
    /// The label of the fault that ends last.
    label: String,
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
        let (label, end) = (last.label.clone(), last.end as f64);
        let (mut text, mut all_running) = (generator.network.clone(), end);
        for Outage { text: entry, end, ends_with_boot, .. } in &outages {
            text += entry;
            if *ends_with_boot {
                all_running = all_running.max(*end as f64 + BOOT_TIME);
            }
        }
        Case { generator, text, label, end, all_running }
    }

    fn figure(&self, result: &RunResult) -> f64 {
        let metric = result.metric(&format!("fault.{}.convergence_time", self.label));
        metric.expect("a fault that stops or separates servers has a convergence time").max
    }

    /// Returns `true` if the servers really took `time` to converge.
    fn is_confirmed(&self, time: f64, run: &Oracle) -> bool {
        let found = run.convergence(&self.label);
        matches!(found, Convergence::Measured(wait) if time <= wait.seconds() + PRECISION)
    }
}
