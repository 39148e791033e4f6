//! The state machine of a client program.
//!
//! The program makes a connect call, and then sends one request at a time. After any error it drops the
//! connection, pauses, and makes another call. It never gives up.
//!
//! | state | leaves it on | for |
//! | --- | --- | --- |
//! | `Waiting` | its time | `Connecting` |
//! | `Connecting` | an attempt that succeeds | `Requesting` |
//! | | the last round's failure, or the timeout | `Waiting` |
//! | `Requesting` | the answer | `Idle`, or `Waiting` if each request has its own connection |
//! | | an error, or the timeout | `Waiting` |
//! | `Idle` | its time | `Requesting`, or `Waiting` if the connection has broken meanwhile |

use super::behavior::{AddressOrder, Behavior, Retries, Usage};
use std::collections::VecDeque;
use std::net::Ipv4Addr;
use winstorm_base::{Machine, Now, Outbox, SimDuration, SimTime, earliest};

/// The port to which simulated programs connect. Their requests are those of the echo protocol (RFC 862).
pub const PORT: u16 = 7;

/// The first and the longest pause between two rounds of Microsoft's drivers.
const ROUND_PAUSE_MIN: SimDuration = SimDuration::from_millis(100);
const ROUND_PAUSE_MAX: SimDuration = SimDuration::from_secs(1);
/// The share of the call's timeout that the first round gets, if rounds have lengths of their own.
const FIRST_ROUND_PERCENT: u64 = 8;
/// The timeout from which the lengths of rounds are derived if the call has none.
const NOMINAL_TIMEOUT: SimDuration = SimDuration::from_secs(15);
/// The first and the longest time for which a pool refuses calls.
const POOL_BLOCKS_MIN: SimDuration = SimDuration::from_secs(5);
const POOL_BLOCKS_MAX: SimDuration = SimDuration::from_secs(60);
/// The longest time for which a driver with a cache keeps a failed lookup. This is Java's default
/// of `networkaddress.cache.negative.ttl`.
const NEGATIVE_CACHE_LIFE_MAX: SimDuration = SimDuration::from_secs(10);

/// The number of a lookup or a socket of one [`Client`]. Numbers are not reused.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct OperationId(u64);

/// An input to a [`Client`]. One about an operation that the client has given up is ignored.
#[derive(Copy, Clone, Debug)]
pub enum ClientInput<'a> {
    /// The program starts, and makes its first connect call at this time.
    Start(SimTime),
    /// A lookup has ended with these addresses, or with none.
    Resolved(OperationId, &'a [Ipv4Addr]),
    /// A socket has connected.
    Connected(OperationId),
    /// The answer to the request has arrived on a socket.
    Answered(OperationId),
    /// A socket has failed, and no longer exists.
    Failed(OperationId, Failure),
}

/// An output of a [`Client`].
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum ClientOutput {
    /// Look up the server's name.
    Resolve(OperationId),
    /// Open a socket to this address.
    Connect(OperationId, Ipv4Addr),
    /// Send a request on a socket.
    Send(OperationId),
    /// Discard a socket.
    Close(OperationId),
    /// Something has happened that the history needs to know.
    Report(ClientEvent),
}

/// An event in the life of a client.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum ClientEvent {
    /// The application needs the server: it makes a connect call, or uses its connection.
    NeedsServer,
    /// The driver has these addresses, which may be none, after a lookup that took the given time.
    Resolved(Vec<Ipv4Addr>, SimDuration),
    /// A connect call has succeeded at this address after the given time.
    Connected(Ipv4Addr, SimDuration),
    /// A connect call has failed. The value is the reason why its last attempt did.
    CallFailed(Failure),
    /// The application has learned that its connection is dead.
    ConnectionLost(Failure),
    /// A request has been answered.
    Answered,
}

/// The reason why a connect call or a connection has failed.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Failure {
    /// The name has no address.
    NotResolved,
    /// The peer has refused the connection.
    Refused,
    /// A router or the host has reported the address as unreachable.
    Unreachable,
    /// The peer has reset or closed the connection.
    Reset,
    /// The driver or TCP has given up waiting.
    TimedOut,
}

/// A program that keeps using one server.
#[derive(Clone, Debug)]
pub struct Client {
    behavior: Behavior,
    usage: Usage,
    state: State,
    cache: Option<CachedAnswer>,
    /// The time for which the pool has refused calls after the last failed one. Zero after a success.
    pool_blocked_for: SimDuration,
    operations: u64,
}

#[derive(Clone, Debug)]
enum State {
    NotStarted,
    Waiting {
        until: SimTime,
    },
    Connecting(Call),
    Requesting {
        socket: OperationId,
        deadline: Option<SimTime>,
    },
    /// An application learns of a broken connection only when it next uses it.
    Idle {
        socket: Result<OperationId, Failure>,
        until: SimTime,
    },
}

/// A connect call in progress.
#[derive(Clone, Debug)]
struct Call {
    started: SimTime,
    addresses: Vec<Ipv4Addr>,
    /// The number of the current round, from 1.
    round: u32,
    round_started: SimTime,
    /// The limit of each attempt of the current round.
    attempt_timeout: Option<SimDuration>,
    last_failure: Failure,
    step: Step,
}

#[derive(Clone, Debug)]
enum Step {
    Resolving(OperationId),
    Trying { open: Vec<Attempt>, untried: VecDeque<Ipv4Addr>, deadline: Option<SimTime> },
    Pausing { until: SimTime },
}

#[derive(Copy, Clone, Debug)]
struct Attempt {
    socket: OperationId,
    address: Ipv4Addr,
}

#[derive(Clone, Debug)]
struct CachedAnswer {
    addresses: Vec<Ipv4Addr>,
    expires: SimTime,
}

type Out = Outbox<ClientOutput>;

impl Client {
    /// Creates a program that has not started.
    pub fn new(behavior: Behavior, usage: Usage) -> Client {
        Client {
            behavior,
            usage,
            state: State::NotStarted,
            cache: None,
            pool_blocked_for: SimDuration::ZERO,
            operations: 0,
        }
    }
}

impl Machine for Client {
    type Input<'a> = ClientInput<'a>;
    type Output = ClientOutput;

    fn handle(&mut self, input: ClientInput<'_>, now: Now, out: &mut Out) {
        let now = now.time;
        self.state = match (std::mem::replace(&mut self.state, State::NotStarted), input) {
            (State::NotStarted, ClientInput::Start(at)) => State::Waiting { until: at },
            (State::Connecting(call), input) => self.continue_call(call, input, now, out),
            (State::Requesting { socket, .. }, ClientInput::Answered(id)) if id == socket => {
                out.push(ClientOutput::Report(ClientEvent::Answered));
                let until = now + self.usage.every;
                if self.usage.keeps_connection {
                    State::Idle { socket: Ok(socket), until }
                } else {
                    out.push(ClientOutput::Close(socket));
                    State::Waiting { until }
                }
            }
            (State::Requesting { socket, .. }, ClientInput::Failed(id, why)) if id == socket => {
                self.lose_connection(why, now, out)
            }
            (State::Idle { socket, until }, ClientInput::Failed(id, why)) if socket == Ok(id) => {
                State::Idle { socket: Err(why), until }
            }
            (state, _) => state,
        };
    }

    fn on_deadline(&mut self, now: Now, out: &mut Out) {
        let now = now.time;
        while self.next_deadline().is_some_and(|deadline| deadline <= now) {
            self.state = match std::mem::replace(&mut self.state, State::NotStarted) {
                State::NotStarted => unreachable!("a program that has not started has no deadline"),
                State::Waiting { .. } => self.begin_call(now, out),
                State::Connecting(call) => self.on_call_deadline(call, now, out),
                State::Requesting { socket, .. } => {
                    out.push(ClientOutput::Close(socket));
                    self.lose_connection(Failure::TimedOut, now, out)
                }
                State::Idle { socket, .. } => {
                    out.push(ClientOutput::Report(ClientEvent::NeedsServer));
                    match socket {
                        Ok(socket) => self.send_request(socket, now, out),
                        Err(why) => self.lose_connection(why, now, out),
                    }
                }
            };
        }
    }

    fn next_deadline(&self) -> Option<SimTime> {
        match &self.state {
            State::NotStarted => None,
            State::Waiting { until } | State::Idle { until, .. } => Some(*until),
            State::Requesting { deadline, .. } => *deadline,
            State::Connecting(call) => {
                let step = match call.step {
                    Step::Resolving(_) => None,
                    Step::Trying { deadline, .. } => deadline,
                    Step::Pausing { until } => Some(until),
                };
                earliest(&[step, self.call_deadline(call)])
            }
        }
    }
}

/// The connect call. Each method returns the program's next state.
impl Client {
    fn begin_call(&mut self, now: SimTime, out: &mut Out) -> State {
        out.push(ClientOutput::Report(ClientEvent::NeedsServer));
        let call = Call {
            started: now,
            addresses: Vec::new(),
            round: 0,
            round_started: now,
            attempt_timeout: None,
            last_failure: Failure::NotResolved,
            step: Step::Pausing { until: now },
        };
        self.begin_round(call, now, out)
    }

    fn begin_round(&mut self, mut call: Call, now: SimTime, out: &mut Out) -> State {
        call.attempt_timeout = self.timeout_in_next_round(&call);
        if call.attempt_timeout == Some(SimDuration::ZERO) {
            return self.fail_call(call, now, out);
        }
        call.round += 1;
        call.round_started = now;
        if !call.addresses.is_empty() && !self.behavior.resolves_again {
            return self.begin_attempts(call, now, out);
        }
        if let Some(cached) = self.cache.as_ref().filter(|cached| now < cached.expires) {
            let addresses = cached.addresses.clone();
            return self.use_addresses(call, addresses, now, out);
        }
        let lookup = self.new_operation();
        out.push(ClientOutput::Resolve(lookup));
        State::Connecting(Call { step: Step::Resolving(lookup), ..call })
    }

    /// Returns the limit of each attempt in the round after the current one. Zero ends the call.
    fn timeout_in_next_round(&self, call: &Call) -> Option<SimDuration> {
        let Behavior { order, retries, address_timeout, connect_timeout, .. } = self.behavior;
        let total = connect_timeout.unwrap_or(NOMINAL_TIMEOUT);
        let first = total * FIRST_ROUND_PERCENT / 100;
        match (retries, call.attempt_timeout) {
            (Retries::GrowingRounds, _) => Some(first * u64::from(call.round + 1)),
            (Retries::DoublingRounds, None) => Some(first),
            (Retries::DoublingRounds, Some(previous)) => {
                let counted = (call.round_started + previous).since(call.started);
                Some(total.saturating_sub(counted).min(previous * 2))
            }
            _ if order == AddressOrder::FirstThenParallel && call.round > 0 => None,
            _ => address_timeout,
        }
    }

    fn use_addresses(
        &mut self,
        mut call: Call,
        addresses: Vec<Ipv4Addr>,
        now: SimTime,
        out: &mut Out,
    ) -> State {
        let took = now.since(call.round_started);
        out.push(ClientOutput::Report(ClientEvent::Resolved(addresses.clone(), took)));
        if addresses.is_empty() {
            call.last_failure = Failure::NotResolved;
        }
        self.begin_attempts(Call { addresses, ..call }, now, out)
    }

    fn begin_attempts(&mut self, call: Call, now: SimTime, out: &mut Out) -> State {
        let all = call.addresses.iter().copied();
        let untried = match self.order_in(&call) {
            AddressOrder::First => all.take(1).collect(),
            AddressOrder::Last => all.rev().take(1).collect(),
            AddressOrder::ParallelShrinking => {
                all.skip((call.round as usize - 1) % call.addresses.len().max(1)).collect()
            }
            _ => all.collect(),
        };
        self.try_next(call, untried, now, out)
    }

    fn order_in(&self, call: &Call) -> AddressOrder {
        match self.behavior.order {
            AddressOrder::FirstThenParallel if call.round == 1 => AddressOrder::First,
            AddressOrder::FirstThenParallel => AddressOrder::Parallel,
            order => order,
        }
    }

    /// Tries the next of the addresses that remain in this round, or all of them at once.
    fn try_next(
        &mut self,
        call: Call,
        mut untried: VecDeque<Ipv4Addr>,
        now: SimTime,
        out: &mut Out,
    ) -> State {
        if untried.is_empty() {
            return self.end_round(call, now, out);
        }
        let count = if self.order_in(&call) == AddressOrder::InTurn { 1 } else { untried.len() };
        let mut open = Vec::new();
        for address in untried.drain(..count) {
            let socket = self.new_operation();
            out.push(ClientOutput::Connect(socket, address));
            open.push(Attempt { socket, address });
        }
        let deadline = call.attempt_timeout.map(|timeout| now + timeout);
        State::Connecting(Call { step: Step::Trying { open, untried, deadline }, ..call })
    }

    fn end_round(&mut self, call: Call, now: SimTime, out: &mut Out) -> State {
        let addresses = call.addresses.len() as u32;
        let pause = (ROUND_PAUSE_MIN * (1 << (call.round - 1).min(4))).min(ROUND_PAUSE_MAX);
        let until = match self.behavior.retries {
            Retries::OncePerAddress if call.round < addresses => now,
            Retries::TwicePerAddress if call.round < 2 * addresses => now,
            Retries::None | Retries::OncePerAddress | Retries::TwicePerAddress => {
                return self.fail_call(call, now, out);
            }
            // The fallback to parallel attempts begins as soon as the first one has timed out.
            Retries::UntilTimeout if call.last_failure == Failure::TimedOut => now,
            Retries::UntilTimeout | Retries::GrowingRounds => now + pause,
            // Such a round lasts for its whole time even if its attempts fail sooner.
            Retries::DoublingRounds => {
                now.max(call.round_started + call.attempt_timeout.unwrap_or_default())
            }
        };
        State::Connecting(Call { step: Step::Pausing { until }, ..call })
    }

    fn continue_call(
        &mut self,
        mut call: Call,
        input: ClientInput<'_>,
        now: SimTime,
        out: &mut Out,
    ) -> State {
        match (&mut call.step, input) {
            (Step::Resolving(lookup), ClientInput::Resolved(id, addresses)) if *lookup == id => {
                let mut life = self.behavior.cache_life;
                if addresses.is_empty() {
                    life = life.min(NEGATIVE_CACHE_LIFE_MAX);
                }
                self.cache =
                    Some(CachedAnswer { addresses: addresses.to_vec(), expires: now + life });
                return self.use_addresses(call, addresses.to_vec(), now, out);
            }
            (Step::Trying { open, .. }, ClientInput::Connected(socket)) => {
                if let Some(index) = open.iter().position(|attempt| attempt.socket == socket) {
                    // No driver goes on to another address once TCP is established.
                    let address = open.remove(index).address;
                    close_all(open, out);
                    let took = now.since(call.started);
                    out.push(ClientOutput::Report(ClientEvent::Connected(address, took)));
                    self.pool_blocked_for = SimDuration::ZERO;
                    return self.send_request(socket, now, out);
                }
            }
            (Step::Trying { open, untried, .. }, ClientInput::Failed(socket, why)) => {
                if let Some(index) = open.iter().position(|attempt| attempt.socket == socket) {
                    open.remove(index);
                    call.last_failure = why;
                    if open.is_empty() {
                        let untried = std::mem::take(untried);
                        return self.try_next(call, untried, now, out);
                    }
                }
            }
            _ => {}
        }
        State::Connecting(call)
    }

    fn on_call_deadline(&mut self, mut call: Call, now: SimTime, out: &mut Out) -> State {
        let is_over = self.call_deadline(&call).is_some_and(|deadline| deadline <= now);
        if let Step::Trying { open, untried, .. } = &mut call.step {
            close_all(open, out);
            call.last_failure = Failure::TimedOut;
            if !is_over {
                let untried = std::mem::take(untried);
                return self.try_next(call, untried, now, out);
            }
        }
        if is_over { self.fail_call(call, now, out) } else { self.begin_round(call, now, out) }
    }

    /// Returns the time at which `call` is interrupted, whatever it is doing.
    fn call_deadline(&self, call: &Call) -> Option<SimTime> {
        let timeout = self.behavior.connect_timeout?;
        (self.behavior.retries != Retries::DoublingRounds).then_some(call.started + timeout)
    }

    fn fail_call(&mut self, call: Call, now: SimTime, out: &mut Out) -> State {
        let mut why = call.last_failure;
        if let Step::Resolving(_) = call.step {
            why = Failure::NotResolved;
            let took = now.since(call.round_started);
            out.push(ClientOutput::Report(ClientEvent::Resolved(Vec::new(), took)));
        }
        out.push(ClientOutput::Report(ClientEvent::CallFailed(why)));
        if self.behavior.pool_blocks {
            self.pool_blocked_for =
                (self.pool_blocked_for * 2).clamp(POOL_BLOCKS_MIN, POOL_BLOCKS_MAX);
        }
        State::Waiting { until: now + self.usage.retry_after.max(self.pool_blocked_for) }
    }
}

/// The use of the connection.
impl Client {
    fn send_request(&self, socket: OperationId, now: SimTime, out: &mut Out) -> State {
        out.push(ClientOutput::Send(socket));
        let deadline = self.behavior.request_timeout.map(|timeout| now + timeout);
        State::Requesting { socket, deadline }
    }

    fn lose_connection(&self, why: Failure, now: SimTime, out: &mut Out) -> State {
        out.push(ClientOutput::Report(ClientEvent::ConnectionLost(why)));
        State::Waiting { until: now + self.usage.retry_after }
    }

    fn new_operation(&mut self) -> OperationId {
        self.operations += 1;
        OperationId(self.operations)
    }
}

fn close_all(attempts: &mut Vec<Attempt>, out: &mut Out) {
    for attempt in attempts.drain(..) {
        out.push(ClientOutput::Close(attempt.socket));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Driver;
    use winstorm_base::WallTime;

    /// The lookups and attempts of a connect call, with their times in milliseconds.
    #[derive(Default)]
    struct Operations {
        lookups: Vec<u64>,
        attempts: Vec<(u64, Ipv4Addr)>,
    }

    fn lookup_times(behavior: Behavior, refuses: bool) -> Vec<u64> {
        first_call(behavior, &[Ipv4Addr::LOCALHOST], refuses).lookups
    }

    /// Makes a connect call to a name whose `addresses` refuse connections, or else are silent.
    fn first_call(behavior: Behavior, addresses: &[Ipv4Addr], refuses: bool) -> Operations {
        let hour = SimDuration::from_hours(1);
        let usage =
            Usage { every: hour, retry_after: hour, request_takes: hour, keeps_connection: true };
        let mut client = Client::new(behavior, usage);
        let at = |time| Now { time, wall: WallTime(0) };
        let mut out = Outbox::default();
        client.handle(ClientInput::Start(SimTime::ZERO), at(SimTime::ZERO), &mut out);
        let mut operations = Operations::default();
        while let Some(now) = client.next_deadline().filter(|&now| now < SimTime::ZERO + hour) {
            client.on_deadline(at(now), &mut out);
            let millis = now.nanos() / 1_000_000;
            while !out.items.is_empty() {
                let input = match out.items.remove(0) {
                    ClientOutput::Resolve(lookup) => {
                        operations.lookups.push(millis);
                        ClientInput::Resolved(lookup, addresses)
                    }
                    ClientOutput::Connect(socket, address) => {
                        operations.attempts.push((millis, address));
                        if !refuses {
                            continue;
                        }
                        ClientInput::Failed(socket, Failure::Refused)
                    }
                    _ => continue,
                };
                client.handle(input, at(now), &mut out);
            }
        }
        operations
    }

    #[test]
    fn pymssql_leaves_the_first_address_out_of_its_second_round() {
        let [first, second] = [1, 2].map(|host| Ipv4Addr::new(10, 0, 0, host));
        let operations = first_call(Driver::Pymssql.preset().behavior, &[first, second], false);
        assert_eq!(operations.attempts, [(0, first), (0, second), (60_000, second)]);
    }

    #[test]
    fn drivers_resolve_again_within_a_call_as_measured() {
        let sqlclient = Driver::SqlClient.preset();
        assert_eq!(lookup_times(sqlclient.behavior, false), [0]);
        let parallel = sqlclient.multi_subnet_failover.unwrap();
        assert_eq!(lookup_times(parallel, false), [0, 1300, 3900, 7900, 13_500]);
        for behavior in [sqlclient.behavior, parallel] {
            assert_eq!(lookup_times(behavior, true)[..7], [0, 100, 300, 700, 1500, 2500, 3500]);
        }
        for refuses in [false, true] {
            assert_eq!(
                lookup_times(Driver::PythonTds.preset().behavior, refuses),
                [0, 1200, 3600, 8400]
            );
            assert_eq!(lookup_times(Driver::Pymssql.preset().behavior, refuses), [0]);
        }
    }
}
