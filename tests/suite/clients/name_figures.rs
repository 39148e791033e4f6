//! Computes the figures of the name service from what the probes saw.

use super::estimate::{Bounds, Estimate};
use super::faults::Fault;
use super::generator::{BOOT_TIME, DURATION_S, Scenario};
use super::observations::{
    Acknowledgment, Exchange, Observations, Query, Round, Start, TICK, TICKS_PER_ROUND, TIMEOUT,
};
use super::packets::{Name, Operation};
use std::collections::{BTreeMap, BTreeSet};
use std::net::Ipv4Addr;

const END: f64 = DURATION_S as f64;
/// The time for which an agreement must last to be convergence, in seconds.
const LASTING: f64 = 60.0;
/// The time after a fault in which delayed packets and queues may still be there, in seconds.
const AFTEREFFECT: f64 = 10.0;
/// The longest time for which a client waits after the last try of a query, in seconds.
const QUERY_TIMEOUT_MAX: f64 = 1.5;

/// Returns `true` if a server that works may have been slow or silent between `from` and `until`.
fn is_noisy(scenario: &Scenario, from: f64, until: f64) -> bool {
    let overlaps =
        |start: u64, end: u64| start as f64 - TIMEOUT <= until && from <= end as f64 + AFTEREFFECT;
    let mut noisy_faults = scenario.faults.iter().filter(|fault| fault.noise.on_names);
    // The hosts of a storm take 30 s to boot, and then fill the server's queue.
    noisy_faults.any(|fault| overlaps(fault.at, fault.until))
        || scenario.storm_at.is_some_and(|at| overlaps(at + 30, at + 50))
}

/// Returns the time from each start of a client of WINS until a probe was given its address.
pub(crate) fn time_until_found(scenario: &Scenario, seen: &Observations) -> Estimate {
    let starts = seen.starts.iter().filter(|start| !scenario.hosts[start.host].servers.is_empty());
    // The probes cannot see more sharply than an overloaded server answers.
    let delays = seen.queries.iter().filter_map(Query::delay).filter(|&delay| delay < AFTEREFFECT);
    Estimate {
        values: starts.map(|start| search(scenario, seen, start)).collect(),
        missed_up_to: None,
        resolution: TICK + delays.fold(TIMEOUT, f64::max),
    }
}

pub(crate) fn search(scenario: &Scenario, seen: &Observations, start: &Start) -> Bounds {
    let end = start.found.or(start.stopped).unwrap_or(END);
    let mut last_missing = start.at;
    let queries: Vec<_> = start.queries.iter().map(|&index| &seen.queries[index]).collect();
    // A server that has acknowledged the name may have stored it just before it fell silent.
    let name = Name::new(&scenario.hosts[start.host].name, 0x20);
    let mut later = seen.acknowledgments.iter().filter(|packet| packet.at >= start.at);
    let acknowledged =
        later.find(|packet| packet.header.name == name).map_or(END, |packet| packet.at);
    // A record that was stored while the probes got no answers leaves no trace if the server then loses it.
    let erasures =
        scenario.faults.iter().filter(|fault| fault.erases_disk()).map(|fault| fault.at as f64);
    let erased =
        erasures.filter(|&at| at > start.at && is_noisy(scenario, at, at)).fold(END, f64::min);
    for tick in queries.chunk_by(|a, b| a.at == b.at) {
        // An overloaded server may have had the record for as long as a query was in its queue.
        let mut answers = tick.iter().flat_map(|query| &query.answer);
        if scenario.storm_at.is_some()
            && answers.any(|answer| answer.addresses.contains(&start.address))
        {
            break;
        }
        let is_missing = tick.iter().all(|query| match &query.answer {
            Some(answer) if !answer.addresses.contains(&start.address) => true,
            _ => {
                query.prompt_answer().is_none()
                    && query.at < acknowledged
                    && !is_noisy(scenario, query.at, query.at)
            }
        });
        if is_missing && tick[0].at < end.min(erased) {
            last_missing = tick[0].at;
        }
    }
    Bounds {
        // A host that stops before it is found has no time until it is found.
        is_certain: start.found.is_some() || start.stopped.is_none(),
        is_open: last_missing > END - TICK,
        ..Bounds::new(start.at, last_missing - start.at, end - start.at)
    }
}

/// Returns the times from a client's first unanswered request until another server answered it.
pub(crate) fn failovers(scenario: &Scenario, seen: &Observations) -> Vec<Bounds> {
    let mut failovers = Vec::new();
    for start in seen.starts.iter().filter(|start| scenario.hosts[start.host].servers.len() > 1) {
        let period = start.at..=start.stopped.unwrap_or(END);
        let own = seen.exchanges.iter().filter(|exchange| exchange.host == start.host);
        let mut client = Client::default();
        for exchange in own.filter(|exchange| period.contains(&exchange.at)) {
            if !exchange.header.is_response {
                client.unanswered.push(*exchange);
                client.requests.push(*exchange);
                continue;
            }
            if !client.awaits(exchange) {
                continue;
            }
            let previous = client.server;
            let silent_since = client.unanswered.first().map_or(exchange.at, |request| request.at);
            if let Some(request) = client.on_response(exchange) {
                let mut times = waits(scenario, request.at, exchange.at);
                // A client that stays with its server has perhaps only tried another one as well.
                times[0].is_certain &= previous != Some(exchange.server);
                failovers.extend(times);
            } else if let Some(since) = client.first_try_elsewhere(exchange)
                && (is_noisy(scenario, since, exchange.at)
                    || repairs(scenario, since.min(silent_since), exchange.at).next().is_some())
            {
                // The first server answered some requests, or a repair has ended an earlier wait.
                let time = Bounds::new(since, 0.0, exchange.at - since);
                failovers.push(Bounds { is_certain: false, ..time });
            } else {
                // The same server answers in the end, but another one may have come back before it.
                let returns = repairs(scenario, silent_since, exchange.at);
                failovers.extend(returns.map(|at| Bounds {
                    low: at - silent_since,
                    ..Bounds::unseen(silent_since, at - silent_since)
                }));
            }
        }
        // The packets do not show whether a client that has stopped asking still needs an answer.
        if let Some(request) = client.unanswered.iter().find(|request| client.was_in_use(request)) {
            let times = waits(scenario, request.at, start.stopped.unwrap_or(END));
            // Most likely, a repair has brought the client's own server back.
            let reading =
                if times.len() == 1 && start.stopped.is_none() { times[0].reading } else { 0.0 };
            failovers.extend(times.iter().map(|time| Bounds {
                reading,
                is_certain: false,
                ..*time
            }));
        }
    }
    failovers
}

/// Returns the length of a client's wait from its first unanswered request until `until`, followed by
/// the further parts into which repairs may have divided it.
fn waits(scenario: &Scenario, since: f64, until: f64) -> Vec<Bounds> {
    let time = until - since;
    let mut waits = vec![Bounds::new(since, time, time)];
    if is_noisy(scenario, since, until) {
        // The first server may have lost a few packets without having failed.
        waits[0] = Bounds { reading: time, ..Bounds::unseen(since, time + AFTEREFFECT) };
    }
    // A wait ends when a server is back, although the client may notice that only later.
    for at in repairs(scenario, since, until) {
        waits[0].is_certain = false;
        waits.push(Bounds { low: at - since, ..Bounds::unseen(since, at - since) });
        waits.push(Bounds::unseen(at, time));
    }
    waits
}

/// Returns the times from `since` to `until` at which a server may have come back.
fn repairs(scenario: &Scenario, since: f64, until: f64) -> impl Iterator<Item = f64> {
    let ends = scenario.faults.iter().map(|fault| fault.until as f64);
    ends.flat_map(|end| [end, end + BOOT_TIME]).filter(move |at| (since..until).contains(at))
}

/// A client of WINS, as its packets show it.
#[derive(Default)]
struct Client {
    /// The server that answered last.
    server: Option<usize>,
    /// The requests that the client has sent since the last answer.
    unanswered: Vec<Exchange>,
    /// All requests of the client.
    requests: Vec<Exchange>,
}

impl Client {
    /// Returns the request that began the failover that `response` ends, if it ends one.
    fn on_response(&mut self, response: &Exchange) -> Option<Exchange> {
        let first = self.unanswered.iter().copied().find(|request| {
            // The answer to a younger request may still be on its way.
            let is_overdue = response.at - request.at > TIMEOUT;
            // A client that has left a server keeps testing it, without waiting for the result.
            let was_awaited =
                is_same_question(request, response) && request.server != response.server;
            is_overdue && (self.was_in_use(request) || was_awaited)
        });
        self.server = Some(response.server);
        self.unanswered.clear();
        first.filter(|request| request.server != response.server)
    }

    /// Returns `true` if `response` answers a request that the client has not given up.
    fn awaits(&self, response: &Exchange) -> bool {
        let latest = self.requests.iter().rfind(|request| is_same_question(request, response));
        latest.is_some_and(|request| {
            let is_in_time = request.header.operation != Operation::Query
                || response.at - request.at <= QUERY_TIMEOUT_MAX;
            request.server == response.server
                && request.header.id == response.header.id
                && is_in_time
        })
    }

    /// Returns the time at which the client first put the question of `response` to another server,
    /// if it then turned straight to the one that has responded.
    fn first_try_elsewhere(&self, response: &Exchange) -> Option<f64> {
        let mut same = self.requests.iter().filter(|request| is_same_question(request, response));
        let other = same.clone().rfind(|request| request.header.id != response.header.id)?;
        let first = same.find(|request| request.header.id == other.header.id)?;
        let is_retry = other.server != response.server && response.at - other.at < AFTEREFFECT;
        (is_retry && first.at < other.at).then_some(first.at)
    }

    fn was_in_use(&self, request: &Exchange) -> bool {
        self.server.is_none_or(|server| server == request.server)
    }
}

fn is_same_question(a: &Exchange, b: &Exchange) -> bool {
    a.header.name == b.header.name && a.header.operation == b.header.operation
}

/// The state of the servers that a round shows.
#[derive(PartialEq, Debug)]
enum Finding<'a> {
    /// All servers gave these answers.
    Equal(Vec<&'a [Ipv4Addr]>),
    /// The servers gave different answers, or a server gave none.
    Different,
    /// The answers that arrived are equal, and noise may have taken the others.
    Unknown,
}

/// Returns the time from the end of `fault` until the servers gave lastingly equal answers.
pub(crate) fn convergence(scenario: &Scenario, seen: &Observations, fault: &Fault) -> Estimate {
    let fault_end = fault.until as f64;
    let findings: Vec<_> = seen.rounds.iter().map(|round| judge(scenario, seen, round)).collect();

    // At best, the servers differed only at the moments at which the probes saw it.
    let mut earliest = fault_end;
    for (round, finding) in seen.rounds.iter().zip(&findings) {
        if *finding == Finding::Different && (earliest..earliest + LASTING).contains(&round.at) {
            earliest = round.at;
        }
    }

    // At worst, they agreed only between rounds that had the same equal answers.
    let mut latest = END;
    let mut first = 0;
    for same in findings.chunk_by(|a, b| a == b) {
        let from = (seen.rounds[first].at + TIMEOUT).max(fault_end);
        first += same.len();
        let lasts = first == findings.len() || seen.rounds[first - 1].at - from >= LASTING;
        if matches!(same[0], Finding::Equal(_)) && lasts {
            latest = from;
            break;
        }
    }

    let bounds = Bounds::new(fault_end, earliest - fault_end, latest - fault_end);
    Estimate {
        values: vec![Bounds { reading: bounds.low, is_open: earliest > END - TICK, ..bounds }],
        missed_up_to: None,
        resolution: TICKS_PER_ROUND as f64 * TICK + TIMEOUT,
    }
}

fn judge<'a>(scenario: &Scenario, seen: &'a Observations, round: &Round) -> Finding<'a> {
    let released = released_names(seen, round.at);
    let mut common = Vec::new();
    let mut is_complete = true;
    for position in 0..round.queries[0].len() {
        let name = seen.queries[round.queries[0].start + position].name;
        let mut answers = Vec::new();
        for range in &round.queries {
            let query = &seen.queries[range.start + position];
            // A busy server answers late, whereas a stopped one never does.
            let is_silent = query.delay().is_none_or(|delay| delay > AFTEREFFECT);
            if is_silent && !is_noisy(scenario, round.at, round.at) {
                return Finding::Different;
            }
            answers.extend(query.prompt_answer());
        }
        if answers.len() < round.queries.len() {
            is_complete = false;
        } else if released.contains(&name) {
            common.push(&[][..]);
        } else if answers.iter().all(|answer| *answer == answers[0]) {
            common.push(answers[0]);
        } else if is_denied_by_own_host(name, &answers) {
            is_complete = false;
        } else {
            return Finding::Different;
        }
    }
    if is_complete { Finding::Equal(common) } else { Finding::Unknown }
}

/// Returns `true` if `name` belongs to a WINS server whose own answer is negative. That server may
/// have released the name, which it does without a packet on the wire.
fn is_denied_by_own_host(name: Name, answers: &[&[Ipv4Addr]]) -> bool {
    (1..).zip(answers).any(|(number, answer)| {
        let own = [0x00, 0x03, 0x20].map(|suffix| Name::new(&format!("wins-{number}"), suffix));
        answer.is_empty() && own.contains(&name)
    })
}

/// Returns the names that their holders had released at the time `at`, and not registered again.
///
/// Only a release at the server that registered the name counts. Any other server makes a tombstone,
/// which replicates like a registration.
fn released_names(seen: &Observations, at: f64) -> BTreeSet<Name> {
    let mut registrars = BTreeMap::new();
    let mut released = BTreeSet::new();
    for &Acknowledgment { header, server, .. } in
        seen.acknowledgments.iter().take_while(|packet| packet.at <= at)
    {
        if header.operation == Operation::Registration {
            registrars.insert(header.name, server);
            released.remove(&header.name);
        } else if registrars.get(&header.name) == Some(&server) {
            released.insert(header.name);
        }
    }
    released
}
