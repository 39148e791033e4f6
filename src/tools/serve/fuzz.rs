//! Entry points for the coverage-guided fuzz targets in `fuzz/`, which run scripts against the
//! served host without any I/O.
//!
//! Every byte string is a script. Its first byte selects the server's options. Each following step
//! consists of an operation, an argument byte, a two-byte length and a payload of that length. The
//! driver fills in the values that a fuzzer could not guess: the transaction IDs of challenges and
//! the handles of associations.

mod seeds;

pub use seeds::{name_service_seeds, replication_seeds};

use super::options::LiveOptions;
use clap::{Args, FromArgMatches};
use std::net::{Ipv4Addr, SocketAddrV4};
use std::sync::LazyLock;
use winstorm_base::{Now, SimDuration, SimTime, WallTime};
use winstorm_netbios::nameserver::{Effects, NameHost, Scratch};
use winstorm_netbios::wins::{LoadedStore, StreamEnd, StreamId};
use winstorm_netbios::wire::replication::{HEADER_RESERVED, Message, ReplicationBody};
use winstorm_wins_common::input::{HostInput, feed, served_host};
use winstorm_wins_common::settings::Settings;
use winstorm_wire::name_service::PORT;

const SERVER: Ipv4Addr = Ipv4Addr::new(10, 0, 0, 1);
const PARTNER: u8 = 2;
const NON_PARTNER: u8 = 9;
const COMMON_OPTIONS: &str =
    "wins --store unused --name SERVER --seed 1 --listen 10.0.0.1 --partner 10.0.0.2";
/// The options that the first byte of a script selects.
const OPTIONS: [&str; 4] = [
    "",
    "--any-partner --push-after 1 --burst-queue 50",
    "--commit lazy --migrate-on --renewal 40min",
    "--profile nt40-sp4 --partner 10.0.0.3",
];
const STATIC_MAPPINGS: &[u8] = b"10.0.0.7 STATIC\n10.0.0.8 CONTROLLER #PRE #DOM:CORP\n";
/// Maximum number of steps per script. The remaining bytes are ignored.
const STEPS_MAX: usize = 256;

static SETTINGS: LazyLock<[Settings; OPTIONS.len()]> = LazyLock::new(|| {
    OPTIONS.map(|options| {
        let words = COMMON_OPTIONS.split(' ').chain(options.split_whitespace());
        let given = LiveOptions::augment_args(clap::Command::new("wins")).get_matches_from(words);
        let settings = Settings::from_arg_matches(&given).expect("the options are valid");
        Settings { backup_every_ns: None, ..settings }
    })
});

/// Runs a script of datagrams, deadlines and commits.
pub fn name_service(script: &[u8]) {
    run(script, &OPERATIONS[..Operation::Accept as usize]);
}

/// Runs a script that also has replication streams, of partners and of other peers.
pub fn replication(script: &[u8]) {
    run(script, &OPERATIONS);
}

/// The operation of a step. The argument selects the sender's address or an open stream.
#[derive(Copy, Clone, Debug)]
enum Operation {
    /// Delivers the payload as a datagram.
    Datagram,
    /// Delivers the payload as the response to the server's latest request.
    Response,
    /// Advances the time by 2^argument milliseconds.
    Wait,
    /// Sets the system clock to the argument, in years since 1970.
    SetClock,
    /// Finishes the commit in progress, or else begins one.
    Commit,
    Accept,
    /// Completes an outgoing connection.
    Connect,
    /// Refuses an outgoing connection, or closes an established one.
    Close,
    /// Delivers the payload on a stream unchanged.
    Bytes,
    /// Delivers the payload, a message type and a body, on a stream with a valid header.
    Message,
}

const OPERATIONS: [Operation; 10] = {
    use Operation::*;
    [Datagram, Response, Wait, SetClock, Commit, Accept, Connect, Close, Bytes, Message]
};

fn run(script: &[u8], operations: &[Operation]) -> Option<Driver> {
    let (&options, mut rest) = script.split_first()?;
    let mut driver = Driver::start(&SETTINGS[usize::from(options) % OPTIONS.len()]);
    for _ in 0..STEPS_MAX {
        let Some((&[code, argument, high, low], tail)) = rest.split_first_chunk() else { break };
        let payload;
        (payload, rest) = tail.split_at(tail.len().min(u16::from_be_bytes([high, low]).into()));
        driver.step(operations[usize::from(code) % operations.len()], argument, payload);
    }
    driver.input(HostInput::Stop);
    driver.commit_all();
    Some(driver)
}

/// Returns the address of the peer with this number. Peer 1 is the server itself.
fn peer(number: u8) -> Ipv4Addr {
    Ipv4Addr::new(10, 0, 0, number)
}

struct Driver {
    host: NameHost,
    network: Network,
    now: Now,
    accepted: u32,
}

impl Driver {
    fn start(settings: &Settings) -> Driver {
        let config = settings.config().expect("the settings are valid");
        let host = served_host(settings, config, LoadedStore::default()).expect("valid names");
        let now = Now { time: SimTime(1), wall: year(50) };
        let mut driver = Driver { host, network: Network::default(), now, accepted: 0 };
        for input in
            [HostInput::Start, HostInput::Boot, HostInput::Statics { text: STATIC_MAPPINGS }]
        {
            driver.input(input);
            driver.commit_all();
        }
        driver
    }

    fn step(&mut self, operation: Operation, argument: u8, payload: &[u8]) {
        match operation {
            Operation::Datagram => {
                let from = SocketAddrV4::new(peer(argument), PORT);
                self.input(HostInput::Datagram { from, bytes: payload });
            }
            Operation::Response => {
                if let Some((from, id)) = self.network.latest_request {
                    let bytes = &[&id, payload.get(2..).unwrap_or_default()].concat();
                    self.input(HostInput::Datagram { from, bytes });
                }
            }
            Operation::Wait => {
                let duration = SimDuration::from_millis(1 << (argument % 32));
                self.now.time += duration;
                self.now.wall.0 += duration.0;
                self.input(HostInput::Deadline);
            }
            Operation::SetClock => self.now.wall = year(argument),
            Operation::Commit if self.host.is_committing() => {
                let next = argument % 2 == 1 && self.host.is_dirty();
                self.input(HostInput::Durable { checkpoint: false, next });
            }
            Operation::Commit if self.host.is_dirty() => self.input(HostInput::Commit),
            Operation::Commit => {}
            Operation::Accept => {
                let stream = StreamId(self.accepted);
                self.accepted += 1;
                self.network.streams.push(Stream { id: stream, connected: true, handle: 0 });
                self.input(HostInput::StreamOpened { stream, peer: peer(argument) });
            }
            _ => self.step_on_stream(operation, argument, payload),
        }
    }

    /// Performs an operation on an open stream; argument 0 selects the newest. Skips operations
    /// that a socket in the stream's state could not cause.
    fn step_on_stream(&mut self, operation: Operation, argument: u8, payload: &[u8]) {
        let streams = &mut self.network.streams;
        let Some(age) = usize::from(argument).checked_rem(streams.len()) else { return };
        let index = streams.len() - 1 - age;
        let Stream { id: stream, connected, handle } = streams[index];
        match (operation, connected) {
            (Operation::Connect, false) => {
                streams[index].connected = true;
                self.input(HostInput::StreamConnected { stream });
            }
            (Operation::Close, false) => {
                streams.remove(index);
                self.input(HostInput::StreamClosed { stream, reason: StreamEnd::Refused });
            }
            (Operation::Close, true) => {
                streams.remove(index);
                self.input(HostInput::StreamClosed { stream, reason: StreamEnd::ByPeer });
            }
            (Operation::Bytes, true) => {
                self.input(HostInput::StreamData { stream, bytes: payload })
            }
            (Operation::Message, true) => {
                let header = [payload.len() as u32 + 8, HEADER_RESERVED, handle];
                let bytes = &[header.map(u32::to_be_bytes).as_flattened(), payload].concat();
                self.input(HostInput::StreamData { stream, bytes });
            }
            _ => {}
        }
    }

    fn commit_all(&mut self) {
        while self.host.is_dirty() || self.host.is_committing() {
            self.step(Operation::Commit, 0, &[]);
        }
    }

    fn input(&mut self, input: HostInput<'_>) {
        feed(&mut self.host, input, self.now, &mut self.network);
    }
}

fn year(since_1970: u8) -> WallTime {
    WallTime(SimDuration::from_secs(u64::from(since_1970) * 365 * 86_400).0)
}

/// The state that the server's peers would keep.
#[derive(Default)]
struct Network {
    scratch: Scratch,
    /// The destination and the transaction ID of the server's latest request.
    latest_request: Option<(SocketAddrV4, [u8; 2])>,
    streams: Vec<Stream>,
}

#[derive(Copy, Clone)]
struct Stream {
    id: StreamId,
    connected: bool,
    /// The server's association handle, or 0 until the server has sent it.
    handle: u32,
}

impl Effects for Network {
    fn scratch(&mut self) -> &mut Scratch {
        &mut self.scratch
    }

    fn send(&mut self, to: SocketAddrV4, bytes: &[u8]) {
        // The high bit of the third byte marks a response (RFC 1002 section 4.2.1.1).
        if let [high, low, ..0x80, ..] = *bytes {
            self.latest_request = Some((to, [high, low]));
        }
    }

    fn connect(&mut self, id: StreamId, _to: SocketAddrV4) {
        self.streams.push(Stream { id, connected: false, handle: 0 });
    }

    fn stream_send(&mut self, id: StreamId, bytes: &[u8]) {
        if let Ok(Message { body, .. }) = Message::decode(bytes)
            && let ReplicationBody::StartRequest(start) | ReplicationBody::StartResponse(start) =
                body
            && let Some(stream) = self.streams.iter_mut().find(|stream| stream.id == id)
        {
            stream.handle = start.sender_handle;
        }
    }

    fn stream_close(&mut self, id: StreamId) {
        self.streams.retain(|stream| stream.id != id);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns whether any of the scripts leaves a record with this name.
    fn stores(scripts: &[Vec<u8>], base: &str) -> bool {
        let drivers: Vec<_> =
            scripts.iter().filter_map(|script| run(script, &OPERATIONS)).collect();
        drivers.iter().any(|driver| {
            let names = &driver.host.wins().expect("the server is installed").core().names;
            names.iter().any(|record| record.name.to_string().starts_with(base))
        })
    }

    #[test]
    fn the_seeds_reach_the_database() {
        assert!(stores(&name_service_seeds(), "HOST"));
        assert!(stores(&replication_seeds(), "REPLICA"));
    }
}
