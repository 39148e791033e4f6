//! Measures a WINS server's CPU time per request and memory per record.
//!
//! - `storm` registers names through the whole simulation. A request is encoded by a client;
//!   carried over a subnet, two routers and a link; queued for the server's CPU; decoded, decided,
//!   entered in the table and batched for the store; and the response is carried back. Commits
//!   (redb on the simulated disk) are measured and reported separately.
//! - `machine` feeds datagrams to the sans-IO server and takes the responses from its outbox. This
//!   is the cost of `winstorm-wins serve` without its sockets.
//! - `bare` is the lower bound for a registration: a `BTreeMap` from names to addresses, and a copy
//!   of the two datagrams.
//!
//! The three alternate within one run. Every figure is the median of the rounds, in CPU
//! nanoseconds; the ratios are more reliable than the absolute values.
//!
//! `cargo bench -p winstorm-benches --bench wins` measures 1,000, 100,000 and 1,000,000 records;
//! `-- --records N` selects one size. `cargo test -p winstorm-benches --bench wins` runs everything
//! at a small size.

#![allow(clippy::disallowed_types, reason = "a benchmark measures time")]

use std::collections::BTreeMap;
use std::hint::black_box;
use std::net::{Ipv4Addr, SocketAddrV4};
use winstorm_base::{Machine, Now, Outbox, RngFactory, SimTime, WallTime};
use winstorm_benches::counting;
use winstorm_benches::storm::{Storm, StormRequest, compose_request, name_of};
use winstorm_kernel_benches::{cpu_seconds, has_flag, option};
use winstorm_netbios::wins::{
    CommitMode, OperatorAction, WinsConfig, WinsInput, WinsOutput, WinsProfile, WinsServer,
    WinsVersion,
};
use winstorm_wire::ScopeId;

#[global_allocator]
static ALLOCATOR: counting::Counting = counting::Counting;

/// Number of rounds per contender.
const ROUNDS: usize = 5;
/// Number of requests per round.
const REQUESTS_PER_ROUND: u32 = 6_000;
/// The client address in both `storm` and `machine`.
const CLIENT: SocketAddrV4 = SocketAddrV4::new(Ipv4Addr::new(10, 2, 0, 5), 137);

/// Nanoseconds of processor time per request, and allocations per request.
#[derive(Copy, Clone, Default)]
struct Cost {
    nanos: f64,
    allocations: f64,
}

fn cost_of(requests: u32, work: impl FnOnce()) -> Cost {
    let mut allocations = 0;
    let seconds = cpu_seconds(|| {
        let before = counting::allocations();
        work();
        allocations = counting::allocations() - before;
    });
    let requests = f64::from(requests);
    Cost { nanos: seconds * 1e9 / requests, allocations: allocations as f64 / requests }
}

/// The WINS state machine without a simulated world. Every store operation is durable immediately.
struct StandaloneServer {
    server: WinsServer,
    out: Outbox<WinsOutput>,
    now: Now,
    stored: u64,
    request: Vec<u8>,
    answers: Vec<u8>,
}

impl StandaloneServer {
    fn new() -> StandaloneServer {
        let mut profile = WinsProfile::new(WinsVersion::W2k3, 0);
        profile.commit = CommitMode::Lazy;
        let address = Ipv4Addr::new(10, 1, 0, 5);
        let config = WinsConfig { address, profile, partners: Vec::new() };
        let server = WinsServer::new(config, RngFactory::new(1).stream("wins"));
        let now = Now { time: SimTime(1), wall: WallTime(1_000_000) };
        let (request, answers) = (Vec::new(), Vec::new());
        let mut machine =
            StandaloneServer { server, out: Outbox::default(), now, stored: 0, request, answers };
        machine.server.handle(WinsInput::Start, now, &mut machine.out);
        machine.settle();
        machine
    }

    /// Consumes the server's outputs, as a world would.
    fn settle(&mut self) {
        let before = self.stored;
        for item in &self.out.items {
            match item {
                WinsOutput::Send { bytes, .. } => {
                    self.answers.clear();
                    self.answers.extend_from_slice(self.out.bytes(*bytes));
                }
                WinsOutput::Store(_) => self.stored += 1,
                _ => {}
            }
        }
        self.out.clear();
        if self.stored > before {
            let ticket = self.stored;
            self.server.handle(WinsInput::Durable { ticket }, self.now, &mut self.out);
            self.settle();
        }
    }

    fn ask(&mut self, what: StormRequest, from: u32, to: u32) {
        for n in from..to {
            self.request.clear();
            compose_request(what, n, n as u16, *CLIENT.ip(), &mut self.request);
            self.now.time = SimTime(self.now.time.0 + 5_000);
            self.now.wall = WallTime(self.now.wall.0 + 5_000);
            let input = WinsInput::Datagram { from: CLIENT, bytes: &self.request };
            self.server.handle(input, self.now, &mut self.out);
            self.answers.clear();
            self.settle();
            assert!(self.answers.len() > 50 && self.answers[3] & 0x0F == 0, "{what:?} {n}");
        }
    }

    fn delete(&mut self, from: u32, to: u32) {
        for n in from..to {
            let (name, scope) = (name_of(n), ScopeId::none());
            let action = OperatorAction::DeleteRecord { name, scope };
            self.server.handle(WinsInput::Operator(action), self.now, &mut self.out);
            self.settle();
        }
    }
}

/// The baseline: a map, and a copy of two datagrams.
#[derive(Default)]
struct Bare {
    names: BTreeMap<[u8; 16], [u8; 24]>,
    wire: Vec<u8>,
    answer: Vec<u8>,
}

impl Bare {
    fn register(&mut self, from: u32, to: u32) {
        for n in from..to {
            let request = [n as u8; 68];
            self.wire.clear();
            self.wire.extend_from_slice(black_box(&request));
            self.names.insert(*name_of(n).as_bytes(), black_box([7; 24]));
            self.answer.clear();
            self.answer.extend_from_slice(black_box(&self.wire[..62]));
        }
    }

    fn delete(&mut self, from: u32, to: u32) {
        for n in from..to {
            self.names.remove(name_of(n).as_bytes());
        }
    }
}

fn median(mut costs: Vec<Cost>) -> Cost {
    costs.sort_by(|a, b| a.nanos.total_cmp(&b.nanos));
    costs[costs.len() / 2]
}

/// Measures all contenders with `records` records in the table, and optionally prints the results.
fn measure(records: u32, prints: bool) {
    let count = REQUESTS_PER_ROUND.min(records);
    let live = counting::live();
    let mut storm = Storm::new();
    storm.send(StormRequest::Register, 0, records);
    storm.rest();
    let names = storm.rig.wins().core().names.len();
    assert_eq!((names, storm.rig.positive), (records as usize, u64::from(records)));
    let bytes = (counting::live() - live) as f64 / f64::from(records);
    let disk = storm.rig.disk_bytes() as f64 / f64::from(records);
    let mut machine = StandaloneServer::new();
    machine.ask(StormRequest::Register, 0, records);
    let mut bare = Bare::default();
    bare.register(0, records);
    let mut rows: BTreeMap<&str, Vec<Cost>> = BTreeMap::new();
    let mut note = |row, cost| rows.entry(row).or_default().push(cost);
    let (from, to) = (records, records + count);
    for _ in 0..ROUNDS {
        note("bare registration", cost_of(count, || bare.register(from, to)));
        bare.delete(from, to);
        note(
            "machine registration",
            cost_of(count, || machine.ask(StormRequest::Register, from, to)),
        );
        note("machine refresh", cost_of(count, || machine.ask(StormRequest::Refresh, 0, count)));
        note("machine query", cost_of(count, || machine.ask(StormRequest::Query, 0, count)));
        note("machine release", cost_of(count, || machine.ask(StormRequest::Release, from, to)));
        machine.delete(from, to);
        // A round's first commit occurs half a simulated second later, after all requests have been
        // sent.
        note("storm registration", cost_of(count, || storm.send(StormRequest::Register, from, to)));
        note("storm commit", cost_of(count, || storm.rest()));
        note("storm query", cost_of(count, || storm.send(StormRequest::Query, 0, count)));
        storm.delete(from, to);
        storm.rest();
    }
    let rows: BTreeMap<&str, Cost> = rows.into_iter().map(|(r, c)| (r, median(c))).collect();
    if !prints {
        return;
    }
    let base = rows["bare registration"].nanos;
    println!(
        "{records} records: {bytes:.0} bytes a record all in, of which {disk:.0} on the simulated \
         disk"
    );
    for (row, Cost { nanos, allocations }) in rows {
        let ratio = nanos / base;
        println!("  {row:22} {nanos:8.0} ns  {ratio:6.2} x bare  {allocations:6.2} allocations");
    }
}

fn main() {
    if !has_flag("--bench") {
        measure(500, false);
        println!("wins: 500 records, every request answered");
        return;
    }
    for records in option("--records").map_or(vec![1_000, 100_000, 1_000_000], |one| vec![one]) {
        measure(records, true);
    }
}
