//! Computes the figures of the name service from what the probes saw.

use crate::estimate::{Bounds, Estimate};
use crate::faults::Fault;
use crate::generator::{DURATION_S, Scenario};
use crate::observations::{Exchange, Observations, Round, Start, TICK, TICKS_PER_ROUND, TIMEOUT};
use crate::packets::{Name, Operation};
use std::collections::{BTreeMap, BTreeSet};
use std::net::Ipv4Addr;

const END: f64 = DURATION_S as f64;
/// The time for which an agreement must last to be convergence, in seconds.
const LASTING: f64 = 60.0;
/// The time after a fault in which delayed packets and queues may still be there, in seconds.
const AFTEREFFECT: f64 = 10.0;

/// Returns `true` if a server that works may have been slow or silent between `from` and `until`.
fn is_noisy(scenario: &Scenario, from: f64, until: f64) -> bool {
    let overlaps =
        |start: u64, end: u64| start as f64 - TIMEOUT <= until && from <= end as f64 + AFTEREFFECT;
    let mut noisy_faults = scenario.faults.iter().filter(|fault| fault.noise.on_names);
    // The hosts of a storm take 30 s to boot, and then fill the server's queue.
    noisy_faults.any(|fault| overlaps(fault.at, fault.until))
        || scenario.storm_at.is_some_and(|at| overlaps(at + 30, at + 50))
}

/// Returns the time from each start of a host until a probe was given its address.
pub(crate) fn time_until_found(scenario: &Scenario, seen: &Observations) -> Estimate {
    Estimate {
        values: seen.starts.iter().map(|start| search(scenario, seen, start)).collect(),
        missed_up_to: None,
        resolution: TICK + TIMEOUT,
    }
}

pub(crate) fn search(scenario: &Scenario, seen: &Observations, start: &Start) -> Bounds {
    let end = start.found.or(start.stopped).unwrap_or(END);
    let mut last_missing = start.at;
    let queries: Vec<_> = start.queries.iter().map(|&index| &seen.queries[index]).collect();
    for tick in queries.chunk_by(|a, b| a.at == b.at) {
        let is_missing = tick.iter().all(|query| match &query.answer {
            Some(answer) if !answer.addresses.contains(&start.address) => true,
            // The hosts of a storm overload the server again each time they retry.
            Some(_) if scenario.storm_at.is_some() => false,
            _ => query.prompt_answer().is_none() && !is_noisy(scenario, query.at, query.at),
        });
        if is_missing && tick[0].at < end {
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
    for start in &seen.starts {
        let period = start.at..=start.stopped.unwrap_or(END);
        let own = seen.exchanges.iter().filter(|exchange| exchange.host == start.host);
        let mut client = Client::default();
        for exchange in own.filter(|exchange| period.contains(&exchange.at)) {
            if !exchange.header.is_response {
                client.unanswered.push(*exchange);
                client.requests.push(*exchange);
                continue;
            }
            // A WINS server also answers broadcasts for its own name, but not as a server.
            if !client.has_asked(exchange) {
                continue;
            }
            let previous = client.server;
            if let Some(request) = client.on_response(exchange) {
                let mut time = wait(scenario, request.at, exchange.at);
                // A client that stays with its server has perhaps only tried another one as well.
                time.is_certain &= previous != Some(exchange.server);
                failovers.push(time);
            }
        }
        // The packets do not show whether a client that has stopped asking still needs an answer.
        let mut in_use = client.unanswered.iter().filter(|request| client.was_in_use(request));
        if let Some(request) = in_use.next().filter(|_| start.stopped.is_none()) {
            failovers.push(Bounds { is_certain: false, ..wait(scenario, request.at, END) });
        }
    }
    failovers
}

/// Returns the length of a client's wait from its first unanswered request until `until`.
fn wait(scenario: &Scenario, since: f64, until: f64) -> Bounds {
    let time = until - since;
    if is_noisy(scenario, since, until) {
        // The first server may have lost a few packets without having failed.
        return Bounds { is_certain: false, ..Bounds::new(since, 0.0, time + AFTEREFFECT) };
    }
    // The server may have come back and failed again while the client asked nothing.
    let has_passed = |time: u64| (since..until).contains(&(time as f64));
    let has_ended = scenario.faults.iter().any(|fault| has_passed(fault.until));
    let has_begun = scenario.faults.iter().any(|fault| has_passed(fault.at));
    Bounds::new(since, if has_ended && has_begun { 0.0 } else { time }, time)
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
            let was_awaited = request.header.name == response.header.name
                && request.header.operation == response.header.operation;
            is_overdue && (self.was_in_use(request) || was_awaited)
        });
        self.server = Some(response.server);
        self.unanswered.clear();
        first.filter(|request| request.server != response.server)
    }

    fn has_asked(&self, response: &Exchange) -> bool {
        self.requests.iter().any(|request| {
            request.server == response.server && request.header.id == response.header.id
        })
    }

    fn was_in_use(&self, request: &Exchange) -> bool {
        self.server.is_none_or(|server| server == request.server)
    }
}

/// What a round shows about the servers.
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
        values: vec![Bounds { is_open: earliest > END - TICK, ..bounds }],
        missed_up_to: None,
        resolution: TICKS_PER_ROUND as f64 * TICK + TIMEOUT,
    }
}

fn judge<'a>(scenario: &Scenario, seen: &'a Observations, round: &Round) -> Finding<'a> {
    let released = released_names(seen, round.at);
    let mut common = Vec::new();
    let mut is_complete = true;
    for position in 0..round.queries[0].len() {
        let mut answers = Vec::new();
        for range in &round.queries {
            answers.extend(seen.queries[range.start + position].prompt_answer());
        }
        if answers.len() < round.queries.len() {
            is_complete = false;
        } else if released.contains(&seen.queries[round.queries[0].start + position].name) {
            common.push(&[][..]);
        } else if answers.iter().all(|answer| *answer == answers[0]) {
            common.push(answers[0]);
        } else {
            return Finding::Different;
        }
    }
    if is_complete {
        Finding::Equal(common)
    } else if is_noisy(scenario, round.at, round.at) {
        Finding::Unknown
    } else {
        Finding::Different
    }
}

/// Returns the names that their holders had released at the time `at`, and not registered again.
fn released_names(seen: &Observations, at: f64) -> BTreeSet<Name> {
    let mut holders = BTreeMap::new();
    let mut released = BTreeSet::new();
    for &Exchange { header, host, .. } in seen.exchanges.iter().take_while(|packet| packet.at <= at)
    {
        if !header.is_response || header.is_error {
            continue;
        }
        if header.operation == Operation::Registration {
            holders.insert(header.name, host);
            released.remove(&header.name);
        } else if header.operation == Operation::Release && holders.get(&header.name) == Some(&host)
        {
            released.insert(header.name);
        }
    }
    released
}
