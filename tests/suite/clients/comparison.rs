//! Compares winstorm's headline figures for one scenario with those of the probes.

use super::estimate::Estimate;
use super::faults::Fault;
use super::generator::{DURATION_S, GROUPS, Host, STORM_GOAL, STORM_GOAL_S, Scenario};
use super::observations::{TICK, TIMEOUT};
use super::probes::{Run, run_with_probes, run_without_probes};
use super::{group_figures, name_figures};
use winstorm::metrics::Metric;
use winstorm::{RunResult, Verdict};

#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Figure {
    FailoverTime,
    Downtime,
    /// The longest downtime of the client on one subnet.
    DowntimeOfSubnet,
    /// The downtime of the same scenario without probes, for the clients that are then assumed.
    DowntimeWithoutProbes,
    TimeUntilFound,
    LostChanges,
    /// The verdict on the goal that all hosts of a storm are registered.
    StormVerdict,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Outcome {
    /// The figure agrees, and is well above the probes' resolution.
    Confirmed,
    /// The figure agrees, but is close to zero.
    ConfirmedSmall,
    /// The figure agrees with the probes' reading, but they could not have refuted every other one.
    MatchesReading,
    /// The figure contradicts nothing, but the probes cannot confirm it, for this reason.
    LeftOut(&'static str),
    Disagrees(String),
}

#[derive(Clone, Debug)]
pub(crate) struct Comparison {
    pub figure: Figure,
    pub outcome: Outcome,
}

/// Runs the scenario, and compares each headline figure that applies to it.
pub(crate) fn compare(scenario: &Scenario) -> Vec<Comparison> {
    let run = run_with_probes(scenario);
    let mut comparisons = Vec::new();
    let mut add = |figure, outcome| comparisons.push(Comparison { figure, outcome });

    add(Figure::FailoverTime, failover_time(scenario, &run));
    let found = name_figures::time_until_found(scenario, &run.seen);
    let reason = "partial loss or delay hid the moment, or the host stopped first";
    add(Figure::TimeUntilFound, judge(&found, &run.result, "client.time_until_found", reason));
    if let Some(storm_at) = scenario.storm_at {
        add(Figure::StormVerdict, storm_verdict(scenario, &run, storm_at));
    }
    if scenario.shape.quorum.is_some() {
        // The probes are clients, so they could hide a bug that needs a scenario without any.
        let alone = run_without_probes(scenario, "");
        for (group, contacts) in GROUPS.iter().zip(&run.seen.contacts) {
            let name = format!("cluster.{}.downtime", group.name);
            let downtime = group_figures::downtime(scenario, &Vec::from_iter(contacts.values()));
            let reason = "partial loss or delay on the probes' path";
            add(Figure::Downtime, judge(&downtime, &run.result, &name, reason));
            for (subnet, own) in contacts {
                let downtime = group_figures::downtime(scenario, &[own]);
                add(
                    Figure::DowntimeOfSubnet,
                    downtime_of_subnet(&downtime, &run.result, &name, *subnet),
                );
            }

            // No probe stands for such a client. The tests of `properties` cover it.
            let Some(assumed) = group_figures::subnets_of_assumed_clients(scenario) else {
                continue;
            };
            let outcome = if did_program_run_alike(&run, &alone) {
                let probes = Vec::from_iter(assumed.iter().map(|subnet| &contacts[subnet]));
                judge(&group_figures::downtime(scenario, &probes), &alone.result, &name, reason)
            } else {
                Outcome::LeftOut("the probes' packets changed the course of the run")
            };
            add(Figure::DowntimeWithoutProbes, outcome);
        }

        let is_open =
            metric(&run.result, "cluster.lost_changes").is_some_and(|own| own.is_lower_bound);
        let lost = group_figures::lost_changes(&run.seen, is_open);
        let reason = "the program never ran again to read the value";
        add(Figure::LostChanges, judge(&lost, &run.result, "cluster.lost_changes", reason));
    }
    comparisons
}

fn metric<'a>(result: &'a RunResult, name: &str) -> Option<&'a Metric> {
    result.metrics.iter().find(|metric| metric.name == name)
}

/// Compares the metric `name` with `estimate`. `reason` says why the estimate may not be sharp.
fn judge(estimate: &Estimate, result: &RunResult, name: &str, reason: &'static str) -> Outcome {
    let metric = metric(result, name);
    match estimate.check(metric) {
        Ok(()) => agreement(estimate, metric.map_or(0.0, |metric| metric.max), reason),
        Err(problem) => Outcome::Disagrees(format!("{name}: {problem}")),
    }
}

/// Compares what the downtime metric `name` says about the client on `subnet` with `estimate`.
fn downtime_of_subnet(estimate: &Estimate, result: &RunResult, name: &str, subnet: u64) -> Outcome {
    let service = result.measured.services.iter().find(|service| service.downtime_metric == name);
    let mut rows = service.expect("the cluster has the group").by_client.iter();
    let own = rows.find(|row| row.clients.contains(&format!("s{subnet}")));
    let longest = own.expect("each client has a figure").longest_ns as f64 / 1e9;
    if estimate.allows(longest) {
        agreement(estimate, longest, "partial loss or delay on the probe's path")
    } else {
        Outcome::Disagrees(format!("{name} is {longest} for s{subnet}; {}", estimate.describe()))
    }
}

/// Says how well `estimate` supports `maximum`, which it does not contradict.
fn agreement(estimate: &Estimate, maximum: f64, reason: &'static str) -> Outcome {
    if !estimate.confirms(maximum) && estimate.reads(maximum) {
        Outcome::MatchesReading
    } else if !estimate.confirms(maximum) {
        Outcome::LeftOut(reason)
    } else if maximum > 2.0 * estimate.resolution {
        Outcome::Confirmed
    } else {
        Outcome::ConfirmedSmall
    }
}

fn failover_time(scenario: &Scenario, run: &Run) -> Outcome {
    let mut values = name_figures::failovers(scenario, &run.seen);
    if scenario.shape.quorum.is_some() {
        for contacts in &run.seen.contacts {
            let all = Vec::from_iter(contacts.values().map(Vec::as_slice));
            let by_probe = all.iter().map(|own| group_figures::failovers(scenario, own, &all));
            values.extend(group_figures::worst_of(by_probe.collect()));
        }
    }
    // A request for which there is no route never appears on the wire.
    let has_remote_server = |host: &Host| {
        let mut servers = host.servers.iter().map(|&server| scenario.servers[server]);
        host.servers.len() > 1 && servers.any(|server| host.roams || server.subnet != host.subnet)
    };
    // Nor do the registrations of a node that starts without its cable.
    let starts_unplugged = run.seen.starts.iter().any(|start| {
        scenario.hosts[start.host].name.starts_with("node")
            && scenario.faults.iter().any(|fault| fault.unplugs_a_node_at(start.at))
    });
    let may_miss = starts_unplugged
        || scenario.faults.iter().any(Fault::cuts_routes)
            && scenario.hosts.iter().any(has_remote_server);
    let missed_up_to = may_miss.then_some(DURATION_S as f64);
    let estimate = Estimate { values, missed_up_to, resolution: 2.0 * TICK + TIMEOUT };

    let reason = "partial loss or delay, a lost route, or a client that stopped asking";
    judge(&estimate, &run.result, "failover.time", reason)
}

/// Checks that the goal has passed only if the probes could find every host of the storm in time.
fn storm_verdict(scenario: &Scenario, run: &Run, storm_at: u64) -> Outcome {
    let goal = run.result.expectations.iter().find(|goal| goal.name == STORM_GOAL);
    let has_passed = goal.expect("a storm has a goal").verdict == Verdict::Pass;
    let deadline = (storm_at + STORM_GOAL_S) as f64;
    let mut missing = 0;
    for start in &run.seen.starts {
        let is_in_storm = scenario.hosts[start.host].name.starts_with("storm");
        if is_in_storm && start.at + name_figures::search(scenario, &run.seen, start).low > deadline
        {
            missing += 1;
        }
    }
    match (has_passed, missing) {
        (true, 0) => Outcome::ConfirmedSmall,
        (true, _) => Outcome::Disagrees(format!(
            "`{STORM_GOAL}` passes, but {missing} hosts could not be found in time"
        )),
        (false, 0) => Outcome::LeftOut("the goal needs more than the names that the probes seek"),
        (false, _) => Outcome::Confirmed,
    }
}

/// Returns `true` if the group's program ran on the same nodes at the same times in both runs.
fn did_program_run_alike(first: &Run, second: &Run) -> bool {
    first.seen.writes == second.seen.writes
}
