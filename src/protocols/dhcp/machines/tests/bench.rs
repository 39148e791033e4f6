//! A test bench with a server, a relay agent and clients on two subnets, stepped manually.
//!
//! The server is 10.0.0.1 on the first subnet. The relay agent connects the second subnet, where it
//! is 10.0.1.1. Messages arrive instantly, and the disk is a byte array.

use crate::*;
use std::collections::VecDeque;
use std::net::{Ipv4Addr, SocketAddrV4};
use std::sync::Arc;
use winstorm_base::{
    Machine, Now, Outbox, RngFactory, SimDuration, SimTime, SortedSet, SuspendedRngStream, WallTime,
};

pub(super) const SERVER: Ipv4Addr = Ipv4Addr::new(10, 0, 0, 1);
pub(super) const RELAY: Ipv4Addr = Ipv4Addr::new(10, 0, 1, 1);
const BEGIN: u64 = 1_000_000_000;

/// Returns an address on the server's subnet.
pub(super) fn near(last: u8) -> Ipv4Addr {
    Ipv4Addr::new(10, 0, 0, last)
}

/// Returns an address on the subnet behind the relay agent.
pub(super) fn far(last: u8) -> Ipv4Addr {
    Ipv4Addr::new(10, 0, 1, last)
}

pub(super) fn hardware(n: u8) -> HardwareAddress {
    HardwareAddress::ethernet(mac(n))
}

/// Encodes `message` with the room for options that a client has.
pub(super) fn encoded(message: &DhcpMessage) -> Vec<u8> {
    let mut bytes = Vec::new();
    message.encode(308, &mut bytes);
    bytes
}

fn mac(n: u8) -> [u8; 6] {
    [2, 0, 0, 0, 0, n]
}

/// Returns a configuration that leases addresses 100 to 109 on both subnets, with server-wide WINS
/// servers and node type.
pub(super) fn config(profile: DhcpProfile) -> DhcpConfig {
    let scope = |address: fn(u8) -> Ipv4Addr| {
        let range = AddressRange::new(address(100), address(109));
        let mut scope = ScopeConfig::new(ScopeSubnet::new(address(0), 24), range, &profile);
        scope.lease = Some(SimDuration::from_hours(8));
        scope.options.set_address(OptionCode::Router, address(1));
        scope
    };
    let mut options = Options::default();
    options.set_addresses(OptionCode::NetBiosNameServers, &[near(5), near(6)]);
    options.set(OptionCode::NetBiosNodeType, &[8]);
    let scopes = vec![scope(near), scope(far)];
    DhcpConfig { profile, options, scopes }
}

pub(super) struct Host {
    pub client: DhcpClient,
    /// Whether the host is on the subnet behind the relay agent.
    pub is_far: bool,
    pub disk: Option<Lease>,
    pub outputs: Vec<ClientOutput>,
}

/// A datagram in flight, by recipient.
enum Frame {
    Server { broadcast: bool, bytes: Vec<u8> },
    Relay(Ipv4Addr, Vec<u8>),
    Clients { are_far: bool, bytes: Vec<u8> },
}

pub(super) struct Bench {
    pub now: Now,
    pub server: Option<DhcpServer>,
    pub relay: RelayAgent,
    pub hosts: Vec<Host>,
    pub disk: Vec<u8>,
    /// Whether writes are held back until the test releases them.
    pub disk_hangs: bool,
    /// The tickets of the writes that are being held back.
    pub waiting: Vec<u64>,
    pub events: Vec<ServerEvent>,
    /// Every message sent by any host, with its time.
    pub messages: Vec<(SimTime, DhcpMessage)>,
    /// Addresses that are in use without a lease.
    pub squatters: SortedSet<Ipv4Addr>,
    pub router_answers: bool,
    frames: VecDeque<Frame>,
}

impl Bench {
    /// Creates a bench with a Windows 2000 server and the default configuration.
    pub(super) fn w2k() -> Bench {
        Bench::new(config(DhcpProfile::w2k()))
    }

    pub(super) fn new(config: DhcpConfig) -> Bench {
        let now = Now { time: SimTime::ZERO, wall: WallTime(BEGIN * 1_000_000_000) };
        let server =
            DhcpServer::new(config, LeaseFile::default(), now).expect("the configuration is valid");
        Bench {
            now,
            server: Some(server),
            relay: RelayAgent::new(RelayConfig::new(vec![SERVER]), vec![near(2), RELAY]),
            hosts: Vec::new(),
            disk: Vec::new(),
            disk_hangs: false,
            waiting: Vec::new(),
            events: Vec::new(),
            messages: Vec::new(),
            squatters: SortedSet::new(),
            router_answers: true,
            frames: VecDeque::new(),
        }
    }

    /// Adds and starts a client with `profile`. Returns its index.
    pub(super) fn boot(&mut self, profile: ClientProfile, is_far: bool) -> usize {
        let n = self.hosts.len();
        let rng = SuspendedRngStream::new(&format!("host/{n}/dhcp"));
        let name = format!("CLIENT-{n}");
        let (adapter, streams) = (mac(n as u8), RngFactory::new(1));
        let client = DhcpClient::new(Arc::new(profile), adapter, name.as_bytes(), streams, rng);
        self.hosts.push(Host { client, is_far, disk: None, outputs: Vec::new() });
        self.restart(n);
        n
    }

    /// Restarts host `n` with the lease stored on its disk.
    pub(super) fn restart(&mut self, n: usize) {
        let remembered = self.hosts[n].disk.clone();
        self.client_input(n, ClientInput::Start { remembered });
    }

    pub(crate) fn client_input(&mut self, n: usize, input: ClientInput<'_>) {
        self.deliver_to_client(n, input);
        self.settle();
    }

    fn deliver_to_client(&mut self, n: usize, input: ClientInput<'_>) {
        let mut out = Outbox::default();
        self.hosts[n].client.handle(input, self.now, &mut out);
        self.handle_client_outputs(n, out);
    }

    pub(crate) fn server_input(&mut self, input: ServerInput<'_>) {
        self.with_server(|server, now, out| server.handle(input, now, out));
        self.settle();
    }

    /// Calls the server, if it is running, and carries out its outputs.
    fn with_server(&mut self, call: impl FnOnce(&mut DhcpServer, Now, &mut Outbox<ServerOutput>)) {
        let Some(server) = &mut self.server else { return };
        let mut out = Outbox::default();
        call(server, self.now, &mut out);
        self.handle_server_outputs(out);
    }

    /// Cuts the server's power and restarts it from the lease file on disk.
    pub(crate) fn restart_server(&mut self, config: DhcpConfig) {
        let file = LeaseFile::open(&self.disk);
        self.server =
            Some(DhcpServer::new(config, file, self.now).expect("the configuration is valid"));
    }

    pub(super) fn address(&self, n: usize) -> Option<Ipv4Addr> {
        self.hosts[n].client.address()
    }

    /// Returns the last message of type `kind`.
    pub(super) fn last(&self, kind: MessageType) -> &DhcpMessage {
        let found = self.messages.iter().rev().find(|(_, message)| message.kind == kind);
        &found.unwrap_or_else(|| panic!("no {kind:?}")).1
    }

    /// Returns the times at which messages of type `kind` were sent, in whole seconds.
    pub(super) fn times(&self, kind: MessageType) -> Vec<u64> {
        let sent = self.messages.iter().filter(|(_, message)| message.kind == kind);
        sent.map(|(time, _)| time.since(SimTime::ZERO).secs()).collect()
    }

    pub(super) fn run(&mut self, duration: SimDuration) {
        let end = self.now.time + duration;
        loop {
            let clients = self.hosts.iter().filter_map(|host| host.client.next_deadline());
            let server = self.server.as_ref().and_then(|server| server.next_deadline());
            let next = clients.chain(server).min().filter(|&next| next <= end);
            self.go_to(next.unwrap_or(end));
            if next.is_none() {
                return;
            }
            self.with_server(DhcpServer::on_deadline);
            for n in 0..self.hosts.len() {
                let mut out = Outbox::default();
                self.hosts[n].client.on_deadline(self.now, &mut out);
                self.handle_client_outputs(n, out);
            }
            self.settle();
        }
    }

    fn go_to(&mut self, time: SimTime) {
        self.now.wall = self.now.wall + time.since(self.now.time);
        self.now.time = self.now.time.max(time);
    }

    fn settle(&mut self) {
        while let Some(frame) = self.frames.pop_front() {
            match frame {
                Frame::Server { broadcast, bytes } => {
                    let input =
                        ServerInput::Datagram { interface: SERVER, broadcast, bytes: &bytes };
                    self.with_server(|server, now, out| server.handle(input, now, out));
                }
                Frame::Relay(interface, bytes) => {
                    let mut out = Outbox::default();
                    self.relay.handle(RelayInput { interface, bytes: &bytes }, self.now, &mut out);
                    for RelayOutput::Send { interface, to, bytes } in out.items.clone() {
                        let bytes = out.bytes(bytes).to_vec();
                        let frame = match to {
                            Destination::Host(_) => Frame::Server { broadcast: false, bytes },
                            _ => Frame::Clients { are_far: interface == RELAY, bytes },
                        };
                        self.frames.push_back(frame);
                    }
                }
                Frame::Clients { are_far, bytes } => {
                    for n in 0..self.hosts.len() {
                        if self.hosts[n].is_far == are_far {
                            self.deliver_to_client(n, ClientInput::Datagram { bytes: &bytes });
                        }
                    }
                }
            }
        }
    }

    fn note(&mut self, bytes: &[u8]) {
        let message = DhcpMessage::decode(bytes).expect("machines send what can be read");
        self.messages.push((self.now.time, message));
    }

    fn handle_client_outputs(&mut self, n: usize, out: Outbox<ClientOutput>) {
        for output in &out.items {
            match output {
                ClientOutput::Send { to, bytes, .. } => {
                    let bytes = out.bytes(*bytes).to_vec();
                    self.note(&bytes);
                    let broadcast = to.is_broadcast();
                    self.frames.push_back(match self.hosts[n].is_far && broadcast {
                        true => Frame::Relay(RELAY, bytes),
                        false => Frame::Server { broadcast, bytes },
                    });
                }
                ClientOutput::Configured { lease, .. } => self.hosts[n].disk = Some(lease.clone()),
                ClientOutput::Lost { .. } => self.hosts[n].disk = None,
                ClientOutput::ProbeAddress { address } => {
                    let others = self.hosts.iter().enumerate().filter(|&(other, _)| other != n);
                    let mut used = others.map(|(_, host)| host.client.address());
                    if self.squatters.contains(address) || used.any(|other| other == Some(*address))
                    {
                        self.client_input(n, ClientInput::AddressInUse { address: *address });
                    }
                }
                ClientOutput::PingRouter { .. } if self.router_answers => {
                    self.client_input(n, ClientInput::RouterAnswered);
                }
                _ => {}
            }
            self.hosts[n].outputs.push(output.clone());
        }
    }

    fn handle_server_outputs(&mut self, out: Outbox<ServerOutput>) {
        for output in out.items.iter().copied() {
            match output {
                ServerOutput::Send { to, bytes, .. } => {
                    let bytes = out.bytes(bytes).to_vec();
                    self.note(&bytes);
                    let at = |address: Ipv4Addr| address.octets()[2] == 1;
                    self.frames.push_back(match to {
                        Destination::Host(to) if to == SocketAddrV4::new(RELAY, SERVER_PORT) => {
                            Frame::Relay(near(2), bytes)
                        }
                        Destination::Host(to) => Frame::Clients { are_far: at(*to.ip()), bytes },
                        _ => Frame::Clients { are_far: false, bytes },
                    });
                }
                ServerOutput::Probe { address, .. } => {
                    if self.squatters.contains(&address) {
                        self.server_input(ServerInput::ProbeAnswered { address });
                    }
                }
                ServerOutput::Write { bytes, ticket } => {
                    self.disk.extend_from_slice(out.bytes(bytes));
                    self.written(ticket);
                }
                ServerOutput::Replace { bytes, ticket } => {
                    self.disk = out.bytes(bytes).to_vec();
                    self.written(ticket);
                }
                ServerOutput::Observe(event) => self.events.push(event),
            }
        }
    }

    fn written(&mut self, ticket: u64) {
        match self.disk_hangs {
            true => self.waiting.push(ticket),
            false => self.server_input(ServerInput::Durable { ticket }),
        }
    }
}
