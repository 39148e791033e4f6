//! Computes the figures of the name service from what the probes saw.

use super::estimate::{Bounds, Estimate};
use super::generator::{BOOT_TIME, DURATION_S, Scenario};
use super::observations::{Exchange, Observations, Query, Start, TICK, TIMEOUT};
use super::packets::{Name, Operation};

const END: f64 = DURATION_S as f64;
/// The time after a fault in which delayed packets and queues may still be there, in seconds.
const AFTEREFFECT: f64 = 10.0;
/// The time for which a server asks a client to wait while it challenges the holder of a name, in seconds.
const CHALLENGE_WAIT: f64 = 9.0;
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
    // A server that resumes has the record of an earlier start until it reads the release in its queue.
    let has_restarted =
        seen.starts.iter().any(|other| other.host == start.host && other.at < start.at);
    let pauses = scenario.faults.iter().filter(|fault| fault.action.starts_with("pause = 'wins"));
    let resumed =
        pauses.map(|fault| fault.until as f64).filter(|&at| has_restarted && at > start.at);
    let last_certain = resumed.fold(end.min(erased), f64::min);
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
        if is_missing && tick[0].at < last_certain {
            last_missing = tick[0].at;
        }
    }
    Bounds {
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
        let own = Vec::from_iter(own.filter(|exchange| period.contains(&exchange.at)).copied());
        // A laptop that moves starts afresh.
        let roams = scenario.hosts[start.host].roams;
        let mut stays = own.chunk_by(|a, b| !roams || a.address == b.address).peekable();
        while let Some(stay) = stays.next() {
            let stopped = stays.peek().map(|next| next[0].at).or(start.stopped);
            failovers.extend(failovers_of_client(scenario, stay, stopped));
        }
    }
    failovers
}

/// Returns the failovers in the `exchanges` of one client, which ran until it `stopped` or the run ended.
fn failovers_of_client(
    scenario: &Scenario,
    exchanges: &[Exchange],
    stopped: Option<f64>,
) -> Vec<Bounds> {
    let mut failovers = Vec::new();
    let mut client = Client::default();
    for exchange in exchanges {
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
            // The wait for the outcome of a challenge may or may not count.
            if client.responses.iter().any(|own| own.header.id == request.header.id) {
                times[0].high += CHALLENGE_WAIT;
            }
            // A client that stays with its server has perhaps only tried another one as well.
            times[0].is_certain &= previous != Some(exchange.server);
            failovers.extend(times);
            continue;
        }
        if let Some(since) = client.first_try_elsewhere(exchange)
            && (is_noisy(scenario, since, exchange.at)
                || repairs(scenario, since.min(silent_since), exchange.at).next().is_some())
        {
            // The first server answered some requests, or a repair has ended an earlier wait.
            let time = Bounds::new(since, 0.0, exchange.at - since);
            failovers.push(Bounds { is_certain: false, ..time });
        }
        // The same server answers in the end. The wait counts until it or another one came back.
        let returns = repairs(scenario, silent_since, exchange.at);
        failovers.extend(returns.map(|at| Bounds {
            low: at - silent_since,
            ..Bounds::unseen(silent_since, at - silent_since)
        }));
    }
    // The packets do not show whether a client that has stopped asking still needs an answer.
    if let Some(request) = client.unanswered.iter().find(|request| client.was_in_use(request)) {
        let times = waits(scenario, request.at, stopped.unwrap_or(END));
        // Most likely, the first repair has brought a server back.
        let reading = times.get(1).map_or(times[0].reading, |until_repair| until_repair.high);
        failovers.extend(times.iter().map(|time| Bounds { reading, is_certain: false, ..*time }));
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
        waits[0] =
            Bounds { reading: time, ..Bounds::unseen(since, time + AFTEREFFECT + CHALLENGE_WAIT) };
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
    /// The responses that the client has awaited.
    responses: Vec<Exchange>,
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
        self.responses.push(*response);
        let request = first.filter(|request| request.server != response.server)?;
        // An overloaded server may have answered another request between two tries of this one.
        let is_same = |other: &Exchange| {
            is_same_question(other, &request)
                && (other.header.id, other.server) == (request.header.id, request.server)
        };
        // A request to wait is an answer too.
        let answered = self.responses.iter().rfind(|own| is_same(own)).map_or(0.0, |own| own.at);
        self.requests.iter().copied().find(|earlier| is_same(earlier) && earlier.at >= answered)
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
