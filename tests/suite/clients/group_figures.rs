//! Computes the figures of the cluster's groups from what the probes saw.

use super::estimate::{Bounds, Estimate};
use super::faults::Fault;
use super::generator::{DURATION_S, Scenario};
use super::observations::{Contact, Observations, TICK, TIMEOUT, Write};
use std::ops::Range;

/// The time after which a cluster service that has halted starts again, in seconds.
const RESTART_DELAY: f64 = 60.0;
/// The time after a fault in which its delayed packets may still be on their way, in seconds.
const AFTEREFFECT: f64 = 4.0;

/// A series of contacts that a probe got no answer to.
struct Outage {
    length: Bounds,
    /// Whether another node answered afterward than before.
    has_moved: bool,
    /// Whether a fault may have dropped the probes' packets although the group was usable.
    is_noisy: bool,
    /// The number of runs of lone or late answers within the series, each of which may divide the outage.
    breaks: usize,
}

/// Returns the periods in which one of `probes` could not use the group, once it had started.
pub(crate) fn downtime(scenario: &Scenario, probes: &[&Vec<Contact>]) -> Estimate {
    let lengths = |contacts: &&Vec<Contact>| {
        outages(scenario, contacts).iter().map(|outage| outage.length).collect()
    };
    Estimate {
        values: worst_of(probes.iter().map(lengths).collect()),
        missed_up_to: Some(TICK),
        resolution: 2.0 * TICK + TIMEOUT,
    }
}

/// Returns the subnets on which a client is assumed if the probes are absent. Returns `None` if a partition
/// of single hosts puts such a client on another side than the probe of its subnet.
pub(crate) fn subnets_of_assumed_clients(scenario: &Scenario) -> Option<Vec<u64>> {
    let count = scenario.shape.subnets;
    let subnets = Vec::from_iter(count.min(2)..=count);
    let has_host =
        |subnet: &u64| scenario.hosts.iter().any(|host| !host.roams && host.subnet == *subnet);
    for fault in &scenario.faults {
        let names_all_hosts = fault.action.contains("'probe-*'");
        let differs = if !fault.action.starts_with("partition") {
            false
        } else if fault.action.contains("from = 'wins-") {
            // The assumed client stands with the server that is cut off.
            names_all_hosts && scenario.servers.iter().any(|server| server.subnet > 1)
        } else if fault.singles_out_pc_1() {
            scenario.hosts.iter().any(|host| host.name == "pc-1" && host.subnet > 1)
        } else {
            count == 1 || names_all_hosts && !subnets.iter().all(has_host)
        };
        if differs {
            return None;
        }
    }
    Some(subnets)
}

/// Combines the periods of several probes. One that overlaps a longer one of another probe may lie within
/// it, and then does not count.
pub(crate) fn worst_of(by_probe: Vec<Vec<Bounds>>) -> Vec<Bounds> {
    let mut all = Vec::new();
    for (probe, periods) in by_probe.into_iter().enumerate() {
        all.extend(periods.into_iter().map(|period| (probe, period)));
    }
    all.sort_by(|(_, one), (_, other)| {
        other.low.total_cmp(&one.low).then(other.is_certain.cmp(&one.is_certain))
    });
    let mut kept: Vec<(usize, Bounds)> = Vec::new();
    for (probe, mut period) in all.iter().copied() {
        let mut is_repeated = false;
        for (_, other) in kept.iter().filter(|(other_probe, _)| *other_probe != probe) {
            is_repeated |= (other.since, other.high) == (period.since, period.high);
            period.is_certain &=
                other.since + other.high < period.since || period.since + period.high < other.since;
        }
        if !is_repeated {
            kept.push((probe, period));
        }
    }
    kept.into_iter().map(|(_, period)| period).collect()
}

/// Returns the outages in the `contacts` of one probe in which it may have waited for another node. `all`
/// has the contacts of every probe with the same group.
pub(crate) fn failovers(
    scenario: &Scenario,
    contacts: &[Contact],
    all: &[&[Contact]],
) -> Vec<Bounds> {
    let mut failovers = Vec::new();
    for outage in outages(scenario, contacts) {
        let Bounds { since, high, .. } = outage.length;
        if outage.has_moved && !outage.is_noisy {
            failovers.push(outage.length);
            continue;
        }
        // The group may have moved unseen. If it has not, the wait counts if its node failed for everybody.
        let last_silent = since + high - TIMEOUT - TICK;
        let is_served = |contact: &Contact| {
            (contact.at - last_silent).abs() < TICK / 2.0 && contact.node.is_some()
        };
        let is_cause = |fault: &Fault| {
            fault.may_fail_a_node()
                && (fault.at as f64 - TIMEOUT - TICK..=fault.until as f64).contains(&since)
        };
        let has_node_failed = scenario.shape.nodes() > 1
            && scenario.faults.iter().any(is_cause)
            && !all.iter().copied().flatten().any(is_served);
        let reading = if outage.has_moved || has_node_failed { outage.length.reading } else { 0.0 };
        failovers.push(Bounds { reading, is_certain: false, ..outage.length });
        // A cluster that keeps halting may serve for less than a tick after each restart.
        let restarts =
            if outage.is_noisy || has_node_failed { (high / RESTART_DELAY) as usize } else { 0 };
        failovers.extend(vec![Bounds::unseen(since, high); outage.breaks.max(restarts)]);
    }
    failovers
}

/// Returns the number of writes that the value read last does not descend from. If the program does not run
/// at the end, a figure that `is_lower_bound` may be less.
pub(crate) fn lost_changes(seen: &Observations, is_lower_bound: bool) -> Estimate {
    let writes = &seen.writes[..];
    let lost = count_not_inherited(writes);
    let is_read_back = writes.last().is_some_and(|last| last.at > DURATION_S as f64 - 2.0);
    let bounds = match writes.split_last() {
        // The program does not run at the end, so the latest writes were not read back. The last one
        // may even come from a former owner that resumed, and halted before it could save anything.
        Some((_, earlier)) if !is_read_back => {
            let least = if is_lower_bound { 0.0 } else { lost.min(count_not_inherited(earlier)) };
            Bounds::new(0.0, least, writes.len() as f64)
        }
        _ => Bounds::new(0.0, lost, lost),
    };
    Estimate { values: vec![Bounds { reading: lost, ..bounds }], ..Estimate::default() }
}

/// Returns the number of `writes` that the last of them does not descend from.
fn count_not_inherited(writes: &[Write]) -> f64 {
    let mut kept = 0;
    let mut ancestor = writes.len().checked_sub(1);
    while let Some(index) = ancestor {
        kept += 1;
        ancestor = writes[index].replaced;
    }
    (writes.len() - kept) as f64
}

fn outages(scenario: &Scenario, contacts: &[Contact]) -> Vec<Outage> {
    let mut outages = Vec::new();
    let swamped = swamped_periods(scenario, contacts);
    let mut last_answered: Option<usize> = None;
    for (index, contact) in contacts.iter().enumerate() {
        // One answer between two silences does not show that the service lasted for a second.
        let is_silent = |index: usize| contacts.get(index).is_some_and(|own| own.node.is_none());
        let is_lone = is_silent(index.wrapping_sub(1)) && is_silent(index + 1);
        if contact.node.is_none() || is_lone || swamped.iter().any(|own| own.contains(&contact.at))
        {
            continue;
        }
        if let Some(before) = last_answered.filter(|before| before + 1 < index) {
            let mut outage = outage(scenario, &contacts[before + 1..index]);
            outage.has_moved = contact.node != contacts[before].node;
            outages.push(outage);
        }
        last_answered = Some(index);
    }
    let rest = &contacts[last_answered.expect("the group starts before the faults") + 1..];
    if !rest.is_empty() {
        let mut outage = outage(scenario, rest);
        outage.length.is_open = !outage.is_noisy;
        outages.push(outage);
    }
    outages
}

/// Returns the periods of heavy loss in which most of `contacts` went unanswered.
fn swamped_periods(scenario: &Scenario, contacts: &[Contact]) -> Vec<Range<f64>> {
    let mut periods = Vec::new();
    for fault in scenario.faults.iter().filter(|own| own.noise.on_group && own.noise.is_heavy) {
        let period = fault.at as f64..fault.until as f64;
        let during = contacts.iter().filter(|contact| period.contains(&contact.at));
        let (answered, silent): (Vec<&Contact>, Vec<_>) =
            during.partition(|own| own.node.is_some());
        if silent.len() > answered.len() {
            periods.push(period);
        }
    }
    periods
}

fn outage(scenario: &Scenario, unanswered: &[Contact]) -> Outage {
    let is_noisy = |contact: &Contact| {
        contact.node.is_some()
            || scenario.faults.iter().any(|fault| {
                let period = fault.at as f64 - TIMEOUT..fault.until as f64 + AFTEREFFECT;
                fault.noise.on_group && period.contains(&contact.at)
            })
    };
    let proven = unanswered.split(is_noisy).map(<[Contact]>::len).max().unwrap_or(0);
    // A paused node answers a waiting request when it resumes, up to `TIMEOUT` after the tick.
    let high = (unanswered.len() + 1) as f64 * TICK + TIMEOUT;
    let length = Bounds::new(unanswered[0].at - TICK, (proven as f64 - 1.0) * TICK, high);
    // A late answer is an answer all the same.
    let is_only_slow = proven == 0 && unanswered.iter().all(|contact| contact.is_answered_late);
    let has_answer = |contact: &Contact| contact.node.is_some() || contact.is_answered_late;
    let runs = unanswered.chunk_by(|a, b| a.is_answered_late && b.is_answered_late);
    let reading = if is_only_slow { 0.0 } else { high };
    Outage {
        length: Bounds { reading, is_certain: proven > 0, ..length },
        has_moved: false,
        breaks: runs.filter(|run| has_answer(&run[0])).count(),
        is_noisy: proven < unanswered.len(),
    }
}
