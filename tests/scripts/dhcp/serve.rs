//! Runs the DHCP server of `winstorm_dhcp` on a real socket and a real disk, for
//! `tests/scripts/dhcp/clients.sh`.
//!
//! ```text
//! dhcp-server INTERFACE ADDRESS LEASE-FILE LEASE-SECONDS PINGS
//! ```
//!
//! `ADDRESS` is the interface's own address in a /24 subnet. The server leases .100 to .110, with
//! options 3, 6, 15, 44, 46 and 47, and prints one line per event to standard output. Do not run it
//! on a production network.

#![allow(clippy::disallowed_types, reason = "this is where real time comes in")]

use socket2::{Domain, Protocol, Socket, Type};
use std::collections::VecDeque;
use std::error::Error;
use std::fs;
use std::fs::{File, OpenOptions};
use std::io::Write;
use std::net::{Ipv4Addr, SocketAddrV4, UdpSocket};
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant, SystemTime};
use winstorm_base::{Machine, Now, Outbox, SimDuration, SimTime, WallTime};
use winstorm_dhcp::{
    AddressRange, CLIENT_PORT, Destination, DhcpConfig, DhcpProfile, DhcpServer, LeaseFile,
    OptionCode, Options, SERVER_PORT, ScopeConfig, ScopeSubnet, ServerInput, ServerOutput,
};

/// Maximum delay of a response. The delay also keeps the server from responding before udhcpc has
/// opened its port.
const TICK: Duration = Duration::from_millis(5);

type Result<T> = std::result::Result<T, Box<dyn Error>>;

fn main() -> Result<()> {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let [interface, address, file, lease, pings] = &arguments[..] else {
        return Err("usage: dhcp-server INTERFACE ADDRESS LEASE-FILE LEASE-SECONDS PINGS".into());
    };
    let address: Ipv4Addr = address.parse()?;
    let config = config(address, SimDuration::from_secs(lease.parse()?), pings.parse()?);
    // Each socket receives only datagrams sent to its address, which shows whether a datagram was
    // broadcast.
    let unicast = socket(interface, address)?;
    let broadcast = socket(interface, Ipv4Addr::BROADCAST)?;
    unicast.set_read_timeout(Some(TICK))?;
    broadcast.set_nonblocking(true)?;

    let began = Instant::now();
    let now = || {
        let wall = SystemTime::now().duration_since(SystemTime::UNIX_EPOCH).unwrap_or_default();
        let time = SimTime(began.elapsed().as_nanos() as u64);
        Now { time, wall: WallTime(wall.as_nanos() as u64) }
    };
    let disk = Path::new(file);
    let leases = LeaseFile::open(&fs::read(disk).unwrap_or_default());
    println!("Leases {}", leases.leases.len());
    let server = DhcpServer::new(config, leases, now()).map_err(|errors| format!("{errors:?}"))?;
    let mut host = Host { server, disk, unicast: &unicast, pings: Vec::new() };
    let mut buffer = [0; 2048];
    loop {
        for (socket, broadcast) in [(&broadcast, true), (&unicast, false)] {
            if let Ok((length, _)) = socket.recv_from(&mut buffer) {
                let bytes = &buffer[..length];
                let input = ServerInput::Datagram { interface: address, broadcast, bytes };
                host.deliver(input, now())?;
            }
        }
        host.poll_pings(now())?;
        if host.server.next_deadline().is_some_and(|at| at <= now().time) {
            let mut out = Outbox::default();
            host.server.on_deadline(now(), &mut out);
            host.act(&out, now())?;
        }
    }
}

fn config(address: Ipv4Addr, lease: SimDuration, probes: u8) -> DhcpConfig {
    let host = |last| {
        let [a, b, c, _] = address.octets();
        Ipv4Addr::new(a, b, c, last)
    };
    let profile = DhcpProfile { probes, ..DhcpProfile::w2k3() };
    let range = AddressRange::new(host(100), host(110));
    let mut scope = ScopeConfig::new(ScopeSubnet::new(address, 24), range, &profile);
    scope.lease = Some(lease);
    scope.options.set_address(OptionCode::Router, address);
    let mut options = Options::default();
    options
        .set_address(OptionCode::DomainNameServer, host(53))
        .set(OptionCode::DomainName, b"lab.example")
        .set_addresses(OptionCode::NetBiosNameServers, &[host(44), host(45)])
        .set(OptionCode::NetBiosNodeType, &[8])
        .set(OptionCode::NetBiosScope, b"lab");
    DhcpConfig { profile, options, scopes: vec![scope] }
}

fn socket(interface: &str, address: Ipv4Addr) -> Result<UdpSocket> {
    let socket = Socket::new(Domain::IPV4, Type::DGRAM, Some(Protocol::UDP))?;
    socket.bind_device(Some(interface.as_bytes()))?;
    socket.set_broadcast(true)?;
    socket.bind(&SocketAddrV4::new(address, SERVER_PORT).into())?;
    Ok(socket.into())
}

/// Performs the I/O for the DHCP state machine.
struct Host<'a> {
    server: DhcpServer,
    disk: &'a Path,
    unicast: &'a UdpSocket,
    pings: Vec<(Ipv4Addr, Child)>,
}

impl Host<'_> {
    fn deliver(&mut self, input: ServerInput<'_>, now: Now) -> Result<()> {
        let mut out = Outbox::default();
        self.server.handle(input, now, &mut out);
        self.act(&out, now)
    }

    fn act(&mut self, out: &Outbox<ServerOutput>, now: Now) -> Result<()> {
        let mut durable = VecDeque::new();
        for &output in &out.items {
            match output {
                ServerOutput::Send { to, bytes, .. } => {
                    let to = match to {
                        Destination::Host(to) => to,
                        // Without a raw socket, an address that is not yet configured cannot be
                        // reached by unicast.
                        _ => SocketAddrV4::new(Ipv4Addr::BROADCAST, CLIENT_PORT),
                    };
                    if let Err(error) = self.unicast.send_to(out.bytes(bytes), to) {
                        println!("NotSent {to}: {error}");
                    }
                }
                ServerOutput::Probe { address, attempts } => {
                    let arguments = ["-c", &attempts.to_string(), "-W", "1", &address.to_string()];
                    let ping =
                        Command::new("ping").args(arguments).stdout(Stdio::null()).spawn()?;
                    self.pings.push((address, ping));
                }
                ServerOutput::Write { bytes, ticket } => {
                    let mut file = OpenOptions::new().append(true).open(self.disk)?;
                    file.write_all(out.bytes(bytes))?;
                    file.sync_data()?;
                    durable.push_back(ticket);
                }
                ServerOutput::Replace { bytes, ticket } => {
                    let new = self.disk.with_extension("new");
                    let mut file = File::create(&new)?;
                    file.write_all(out.bytes(bytes))?;
                    file.sync_all()?;
                    fs::rename(&new, self.disk)?;
                    // The file's name is durable only once its directory is synced.
                    File::open(self.disk.parent().ok_or("a file in no folder")?)?.sync_all()?;
                    durable.push_back(ticket);
                }
                ServerOutput::Observe(event) => println!("{event:?}"),
            }
        }
        durable
            .into_iter()
            .try_for_each(|ticket| self.deliver(ServerInput::Durable { ticket }, now))
    }

    fn poll_pings(&mut self, now: Now) -> Result<()> {
        let mut answered = Vec::new();
        self.pings.retain_mut(|(address, ping)| match ping.try_wait() {
            Ok(None) => true,
            Ok(Some(status)) if status.success() => {
                answered.push(*address);
                false
            }
            _ => false,
        });
        let mut answered = answered.into_iter();
        answered.try_for_each(|address| self.deliver(ServerInput::ProbeAnswered { address }, now))
    }
}
