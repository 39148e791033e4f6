//! Computes the figures of the cluster's groups from what the probes saw.

use super::estimate::{Bounds, Estimate};
use super::faults::Fault;
use super::generator::{BOOT_TIME, DURATION_S, Scenario};
use super::observations::{Contact, Observations, TICK, TIMEOUT, Write};

/// The time after a fault in which its delayed packets may still be on their way, in seconds.
const AFTEREFFECT: f64 = 4.0;

/// A series of contacts that no probe got an answer to.
struct Outage {
    length: Bounds,
    /// Whether another node answered afterward than before.
    has_moved: bool,
    /// Whether a fault may have dropped the probes' packets although the group was usable.
    is_noisy: bool,
    /// The number of single answers within the series, each of which may divide the outage.
    lone_answers: usize,
}

/// Returns the periods in which no probe could use the group, once it had started.
pub(crate) fn downtime(scenario: &Scenario, contacts: &[Contact]) -> Estimate {
    Estimate {
        values: outages(scenario, contacts).iter().map(|outage| outage.length).collect(),
        missed_up_to: Some(TICK),
        resolution: 2.0 * TICK + TIMEOUT,
    }
}

/// Returns the downtime for the scenario's own clients, each of which fares like the probe on its
/// subnet.
pub(crate) fn downtime_for_other_clients(
    scenario: &Scenario,
    seen: &Observations,
    contacts: &[Contact],
) -> Estimate {
    let mut contacts = contacts.to_vec();
    for contact in &mut contacts {
        let ClientSubnets { certain, possible } = client_subnets(scenario, seen, contact.at);
        contact.answered &= possible;
        if contact.answered & certain == 0 {
            contact.node = None;
        }
    }
    downtime(scenario, &contacts)
}

/// The subnets that have clients, with the bits of [`Contact::answered`].
#[derive(Default)]
struct ClientSubnets {
    certain: u8,
    possible: u8,
}

/// Returns the subnets that have clients at the time `at`, as "Serving" in `docs/results.md` defines
/// them.
fn client_subnets(scenario: &Scenario, seen: &Observations, at: f64) -> ClientSubnets {
    if !scenario.shape.has_clients {
        let is_empty = |subnet: &u64| scenario.hosts.iter().all(|host| host.subnet != *subnet);
        let empty: u8 =
            (1..=scenario.shape.subnets).filter(is_empty).map(|subnet| 1 << subnet).sum();
        let assumed = if empty == 0 { 1 << 1 } else { empty };
        return ClientSubnets { certain: assumed, possible: assumed };
    }
    let singles_out_pc_1 = scenario.faults.iter().any(Fault::singles_out_pc_1);
    let mut subnets = ClientSubnets::default();
    for start in seen.starts.iter().filter(|start| start.at - BOOT_TIME <= at + TICK) {
        let host = &scenario.hosts[start.host];
        let is_server = host.name.starts_with("wins") || host.name.starts_with("node");
        if is_server || host.servers.is_empty() && !host.name.starts_with("pc") {
            continue;
        }
        subnets.possible |= 1 << host.subnet;
        if start.at - BOOT_TIME <= at && !(singles_out_pc_1 && host.name == "pc-1") {
            subnets.certain |= 1 << host.subnet;
        }
    }
    subnets
}

/// Returns the outages that ended with the group on another node.
pub(crate) fn failovers(scenario: &Scenario, contacts: &[Contact]) -> Vec<Bounds> {
    let mut failovers = Vec::new();
    for outage in outages(scenario, contacts) {
        let is_last = outage.length.since + outage.length.high >= DURATION_S as f64;
        if outage.has_moved && !outage.is_noisy {
            failovers.push(outage.length);
        } else if outage.is_noisy || is_last {
            // The group may have moved unseen, or be about to serve on another node.
            let reading = if outage.has_moved { outage.length.reading } else { 0.0 };
            failovers.push(Bounds { reading, is_certain: false, ..outage.length });
            let part = Bounds::unseen(outage.length.since, outage.length.high);
            failovers.extend(vec![part; outage.lone_answers]);
        }
    }
    failovers
}

/// Returns the number of writes that the value read last does not descend from.
pub(crate) fn lost_changes(seen: &Observations) -> Estimate {
    let writes = &seen.writes[..];
    let lost = count_not_inherited(writes);
    let is_read_back = writes.last().is_some_and(|last| last.at > DURATION_S as f64 - 2.0);
    let bounds = match writes.split_last() {
        // The program does not run at the end, so the latest writes were not read back. The last one
        // may even come from a former owner that resumed, and halted before it could save anything.
        Some((_, earlier)) if !is_read_back => {
            Bounds::new(0.0, lost.min(count_not_inherited(earlier)), writes.len() as f64)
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
    let mut last_answered: Option<usize> = None;
    for (index, contact) in contacts.iter().enumerate() {
        // One answer between two silences does not show that the service lasted for a second.
        let is_silent = |index: usize| contacts.get(index).is_some_and(|own| own.node.is_none());
        if contact.node.is_none() || is_silent(index.wrapping_sub(1)) && is_silent(index + 1) {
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

fn outage(scenario: &Scenario, unanswered: &[Contact]) -> Outage {
    let is_noisy = |contact: &Contact| {
        contact.answered != 0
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
    let reading = if is_only_slow { 0.0 } else { high };
    Outage {
        length: Bounds { reading, is_certain: proven > 0, ..length },
        has_moved: false,
        lone_answers: unanswered.iter().filter(|contact| contact.node.is_some()).count(),
        is_noisy: proven < unanswered.len(),
    }
}
