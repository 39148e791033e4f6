//! A closed-loop load generator for the name service. A fixed number of requests is outstanding,
//! and each response triggers the next request.
//!
//! The generator uses one thread and one socket. Like a real client, it retransmits an unanswered
//! request after `RETRY` and gives up after `TRIES` attempts. Each name has at most one outstanding
//! request, so every response can be checked against the server's earlier responses: a wrong one is
//! the server's fault, not the benchmark's.

use hdrhistogram::Histogram;
use socket2::{Domain, Protocol, SockAddr, Socket, Type};
use std::io::{self, ErrorKind};
use std::net::{Ipv4Addr, SocketAddrV4, UdpSocket};
use std::time::{Duration, Instant};
use winstorm_base::{RngFactory, RngStream};
use winstorm_wire::name_service::compose::Claim;
use winstorm_wire::name_service::{NbFlags, NodeType, Opcode, Rcode, compose, peek};
use winstorm_wire::{NetbiosName, ScopeId};

/// Timeout after which a request is retransmitted.
const RETRY: Duration = Duration::from_millis(1500);
/// Maximum number of transmissions of one request.
const TRIES: u8 = 3;
/// Number of slots that a transaction ID can address. The ID's remaining bits distinguish
/// successive uses of a slot.
const SLOTS_MAX: usize = 1 << SLOT_BITS;
const SLOT_BITS: u32 = 12;
/// Number of responses between checks for overdue requests.
const CHECK_EVERY: u32 = 1024;
/// Threshold for detecting burst responses, in seconds. The renewal interval is days, so a lower
/// time to live means that the name was acknowledged but not stored.
const BURST_TTL_S: u32 = 2400;
/// Time limit for registering the name set. A slow server is tested with the names registered by
/// then.
const FILL_MAX: Duration = Duration::from_secs(5);
/// Receive buffer size, enough for the responses to all outstanding requests.
const BUFFER_BYTES: usize = 8 << 20;
/// Offset of the encoded name in a request without a scope, so that requests can be built by
/// patching bytes.
const LETTERS_AT: usize = 13;
const BASE_LETTERS: usize = 16;

/// The kinds of requests to send.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(crate) enum Mix {
    /// Registrations, refreshes, releases and queries of a set of names.
    Mixed,
    /// Queries for registered names.
    Queries,
    /// Registrations, each of a new name.
    Registrations,
}

impl Mix {
    /// Parses the name of a mix.
    pub(crate) fn named(text: &str) -> Option<Mix> {
        match text {
            "mixed" => Some(Mix::Mixed),
            "queries" => Some(Mix::Queries),
            "registrations" => Some(Mix::Registrations),
            _ => None,
        }
    }
}

/// The parameters of one measurement.
#[derive(Copy, Clone, Debug)]
pub(crate) struct Plan {
    /// The server under test.
    pub server: SocketAddrV4,
    /// The address for which names are registered and from which they are released.
    pub from: Ipv4Addr,
    /// The number of concurrently outstanding requests.
    pub outstanding: usize,
    pub mix: Mix,
    /// The size of the name set, for mixes that use one.
    pub names: usize,
    /// The number of the first name, so that successive runs use different names.
    pub first: u64,
    /// The duration of the measurement, excluding registration of the name set.
    pub duration: Duration,
    /// The number of operations after which the run ends early; used by tests.
    pub operations_max: u64,
}

/// The result of one measurement.
#[derive(Debug)]
pub(crate) struct Outcome {
    /// The number of answered requests.
    pub operations: u64,
    /// The elapsed time.
    pub elapsed: Duration,
    /// The time from first transmission to response, in nanoseconds.
    pub latency: Histogram<u64>,
    /// The number of retransmissions.
    pub retries: u64,
    /// The number of requests that timed out.
    pub failures: u64,
    /// The number of responses that contradict earlier ones or reject a request that must succeed.
    pub wrong: u64,
    /// The number of registrations acknowledged with a short time to live by burst handling.
    pub bursts: u64,
}

/// An outstanding request.
#[derive(Copy, Clone, Debug)]
struct Request {
    name: u64,
    kind: RequestKind,
    sent: Instant,
    /// The time of the next retransmission.
    due: Instant,
    tries: u8,
}

/// A place for one outstanding request.
#[derive(Copy, Clone, Default, Debug)]
struct Slot {
    request: Option<Request>,
    /// Identifies late responses to an earlier use of the slot.
    generation: u8,
}

#[derive(Copy, Clone, PartialEq, Eq, Debug)]
enum RequestKind {
    Register,
    Refresh,
    Release,
    Query,
}

/// The state of a name in the set.
#[derive(Copy, Clone, Default, Debug)]
struct Name {
    held: bool,
    busy: bool,
    /// Whether the name's state is unknown, because a request timed out or was acknowledged without
    /// being stored.
    unsure: bool,
}

/// The load generator.
pub(crate) struct Load {
    plan: Plan,
    socket: UdpSocket,
    /// A template for each kind of request, patched before sending.
    templates: [Vec<u8>; 4],
    slots: Vec<Slot>,
    names: Vec<Name>,
    rng: RngStream,
    next_fresh: u64,
    /// The number of names in the set that are registered when the measurement begins.
    filled: usize,
    outcome: Outcome,
}

impl Load {
    /// Creates a generator and opens its socket.
    ///
    /// # Errors
    ///
    /// Returns an error if the socket cannot be opened.
    ///
    /// # Panics
    ///
    /// Panics unless `plan.outstanding` is between 1 and `SLOTS_MAX` and less than `plan.names`.
    pub(crate) fn new(plan: Plan) -> io::Result<Load> {
        assert!((1..=SLOTS_MAX).contains(&plan.outstanding), "1 to {SLOTS_MAX} outstanding");
        assert!(plan.names > plan.outstanding, "more names than requests under way");
        let socket = Socket::new(Domain::IPV4, Type::DGRAM, Some(Protocol::UDP))?;
        // The operating system may refuse buffers of this size; the defaults then apply.
        let _ = socket.set_recv_buffer_size(BUFFER_BYTES);
        let _ = socket.set_send_buffer_size(BUFFER_BYTES);
        socket.bind(&SockAddr::from(SocketAddrV4::new(plan.from, 0)))?;
        socket.connect(&SockAddr::from(plan.server))?;
        let socket: UdpSocket = socket.into();
        // The timeout is long enough not to affect the measurement, and short enough to retransmit
        // on time.
        socket.set_read_timeout(Some(Duration::from_millis(20)))?;
        Ok(Load {
            plan,
            socket,
            templates: templates(plan.from),
            slots: vec![Slot::default(); plan.outstanding],
            names: vec![Name::default(); plan.names],
            rng: RngFactory::new(1).stream("load"),
            next_fresh: plan.first + plan.names as u64,
            filled: 0,
            outcome: Outcome::new(),
        })
    }

    /// Registers the name set, then runs the measurement.
    ///
    /// # Errors
    ///
    /// Returns an error if sending or receiving fails, usually because no server is listening.
    pub(crate) fn run(mut self) -> io::Result<Outcome> {
        if self.plan.mix != Mix::Registrations {
            self.fill()?;
            self.filled = self.names.iter().filter(|name| name.held).count();
        }
        self.outcome = Outcome::new();
        let start = Instant::now();
        let end = start + self.plan.duration;
        for slot in 0..self.plan.outstanding {
            self.start(slot)?;
        }
        let mut countdown = CHECK_EVERY;
        while self.outcome.operations + self.outcome.failures < self.plan.operations_max {
            let answered = self.receive()?;
            if let Some(slot) = answered {
                self.start(slot)?;
            }
            countdown -= 1;
            if answered.is_none() || countdown == 0 {
                countdown = CHECK_EVERY;
                let now = Instant::now();
                if now >= end {
                    break;
                }
                for slot in self.retransmit(now)? {
                    self.start(slot)?;
                }
            }
        }
        self.outcome.elapsed = start.elapsed();
        Ok(self.outcome)
    }

    /// Registers every name of the set once, or as many as `FILL_MAX` allows.
    fn fill(&mut self) -> io::Result<()> {
        let end = Instant::now() + FILL_MAX;
        let mut todo = 0..self.plan.names;
        let mut outstanding = 0;
        let mut free: Vec<usize> = (0..self.plan.outstanding).collect();
        loop {
            while let Some(slot) = free.pop() {
                let Some(index) = todo.next() else { break };
                self.send_new(slot, self.plan.first + index as u64, RequestKind::Register)?;
                outstanding += 1;
            }
            if outstanding == 0 {
                return Ok(());
            }
            let mut done: Vec<usize> = self.receive()?.into_iter().collect();
            if done.is_empty() {
                done = self.retransmit(Instant::now())?;
            }
            outstanding -= done.len();
            free.extend(done);
            if Instant::now() >= end {
                todo = 0..0;
            }
        }
    }

    /// Sends the next request in `slot`.
    fn start(&mut self, slot: usize) -> io::Result<()> {
        if self.plan.mix == Mix::Registrations {
            let name = self.next_fresh;
            self.next_fresh += 1;
            return self.send_new(slot, name, RequestKind::Register);
        }
        // There are more names than outstanding requests, so an idle name is found quickly.
        let wanted = |name: &Name| match self.plan.mix {
            // Queries change nothing, so several may be outstanding for one name.
            Mix::Queries => name.held || self.filled == 0,
            _ => !name.busy,
        };
        let index = loop {
            let index = self.rng.below(self.names.len() as u64) as usize;
            if wanted(&self.names[index]) {
                break index;
            }
        };
        let kind = match self.plan.mix {
            Mix::Queries => RequestKind::Query,
            _ if !self.names[index].held => RequestKind::Register,
            _ => match self.rng.below(5) {
                0 => RequestKind::Release,
                1 | 2 => RequestKind::Refresh,
                _ => RequestKind::Query,
            },
        };
        self.send_new(slot, self.plan.first + index as u64, kind)
    }

    fn send_new(&mut self, slot: usize, name: u64, kind: RequestKind) -> io::Result<()> {
        if let Some(known) = self.name_mut(name) {
            known.busy = true;
        }
        let sent = Instant::now();
        let request = Request { name, kind, sent, due: sent + RETRY, tries: 1 };
        let generation = self.slots[slot].generation.wrapping_add(1);
        self.slots[slot] = Slot { request: Some(request), generation };
        self.send(slot, request)
    }

    fn send(&mut self, slot: usize, request: Request) -> io::Result<()> {
        let template = &mut self.templates[request.kind as usize];
        let id = transaction(slot, self.slots[slot].generation);
        template[..2].copy_from_slice(&id.to_be_bytes());
        write_name(request.name, &mut template[LETTERS_AT..LETTERS_AT + BASE_LETTERS]);
        match self.socket.send(template) {
            // Treat a full send buffer as ordinary packet loss.
            Err(error) if error.kind() != ErrorKind::WouldBlock => Err(error),
            _ => Ok(()),
        }
    }

    fn name_mut(&mut self, name: u64) -> Option<&mut Name> {
        let index = name.checked_sub(self.plan.first)?;
        self.names.get_mut(index as usize)
    }

    /// Receives a response and returns the slot that it frees, or `None` on timeout.
    fn receive(&mut self) -> io::Result<Option<usize>> {
        let mut buffer = [0; 1024];
        loop {
            let len = match self.socket.recv(&mut buffer) {
                Ok(len) => len,
                Err(error) => match error.kind() {
                    ErrorKind::WouldBlock | ErrorKind::TimedOut => return Ok(None),
                    ErrorKind::Interrupted => continue,
                    _ => return Err(error),
                },
            };
            if let Some(slot) = self.answered(&buffer[..len]) {
                return Ok(Some(slot));
            }
        }
    }

    /// Checks a response against its request and returns the slot. Returns `None` for a late
    /// response or a WACK.
    fn answered(&mut self, bytes: &[u8]) -> Option<usize> {
        let (id, flags) = peek(bytes)?;
        let index = usize::from(id) & (SLOTS_MAX - 1);
        let Slot { request, generation } = *self.slots.get(index)?;
        let is_answer = transaction(index, generation) == id && flags.opcode() != Opcode::Wack;
        let request = request.filter(|_| is_answer)?;
        let now = Instant::now();
        let positive = flags.rcode() == Rcode::Ok;
        let ttl_at = bytes.len().checked_sub(12)?;
        let burst = matches!(request.kind, RequestKind::Register | RequestKind::Refresh)
            && positive
            && u32::from_be_bytes(*bytes[ttl_at..].first_chunk()?) < BURST_TTL_S;
        let mut is_correct = positive;
        if let Some(name) = self.name_mut(request.name) {
            match request.kind {
                RequestKind::Query => is_correct = positive == name.held,
                RequestKind::Release => name.held = false,
                RequestKind::Register | RequestKind::Refresh => name.held = positive,
            }
            is_correct |= name.unsure;
            name.unsure = burst || (name.unsure && request.kind == RequestKind::Query);
            name.busy = false;
        }
        self.slots[index].request = None;
        let outcome = &mut self.outcome;
        outcome.operations += 1;
        outcome.bursts += u64::from(burst);
        outcome.wrong += u64::from(!is_correct);
        outcome.latency.saturating_record(now.duration_since(request.sent).as_nanos() as u64);
        Some(index)
    }

    /// Retransmits overdue requests and abandons those that have used all attempts. Returns the
    /// freed slots.
    fn retransmit(&mut self, now: Instant) -> io::Result<Vec<usize>> {
        let mut free = Vec::new();
        for index in 0..self.slots.len() {
            let Some(mut request) = self.slots[index].request.take_if(|request| request.due <= now)
            else {
                continue;
            };
            if request.tries < TRIES {
                (request.tries, request.due) = (request.tries + 1, now + RETRY);
                self.slots[index].request = Some(request);
                self.outcome.retries += 1;
                self.send(index, request)?;
                continue;
            }
            self.outcome.failures += 1;
            if let Some(name) = self.name_mut(request.name) {
                (name.busy, name.unsure) = (false, true);
            }
            free.push(index);
        }
        Ok(free)
    }
}

impl Outcome {
    fn new() -> Outcome {
        let latency = Histogram::new_with_bounds(100, 60_000_000_000, 3).expect("good bounds");
        let (operations, elapsed, retries, failures, wrong, bursts) = Default::default();
        Outcome { operations, elapsed, latency, retries, failures, wrong, bursts }
    }

    /// Returns the answered requests per second.
    pub(crate) fn rate(&self) -> f64 {
        self.operations as f64 / self.elapsed.as_secs_f64().max(1e-9)
    }

    /// Returns the latency at `quantile`, in microseconds.
    pub(crate) fn micros(&self, quantile: f64) -> f64 {
        self.latency.value_at_quantile(quantile) as f64 / 1e3
    }
}

/// Returns the transaction ID for this use of a slot.
fn transaction(slot: usize, generation: u8) -> u16 {
    slot as u16 | u16::from(generation) << SLOT_BITS
}

/// Returns a template for each kind of request, in the order of [`RequestKind`].
fn templates(from: Ipv4Addr) -> [Vec<u8>; 4] {
    let name = NetbiosName::from_bytes(*b"LOAD           \x20");
    let scope = ScopeId::none();
    let claim = Claim {
        id: 0,
        name: &name,
        scope: &scope,
        nb_flags: NbFlags::new(false, NodeType::H),
        address: from,
        ttl: 300_000,
        broadcast: false,
    };
    let mut out: [Vec<u8>; 4] = Default::default();
    compose::registration(&claim, &mut out[RequestKind::Register as usize]);
    compose::refresh(&claim, &mut out[RequestKind::Refresh as usize]);
    compose::release(&Claim { ttl: 0, ..claim }, &mut out[RequestKind::Release as usize]);
    compose::query(0, &name, &scope, false, &mut out[RequestKind::Query as usize]);
    out
}

/// Writes the first eight bytes of a name in encoded form, as sixteen letters.
///
/// The bytes are the hexadecimal digits of `number`, written as the letters A to P. Each encodes as
/// an E or F followed by another letter (RFC 1001 14.1).
fn write_name(mut number: u64, letters: &mut [u8]) {
    for pair in letters.as_chunks_mut::<2>().0.iter_mut().rev() {
        let byte = b'A' + (number & 15) as u8;
        number >>= 4;
        *pair = [b'A' + (byte >> 4), b'A' + (byte & 15)];
    }
}
