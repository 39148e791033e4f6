//! A simulated WINS server under a storm of registrations, used by `benches/wins.rs` and the memory
//! tests.
//!
//! One host, two routers away, sends the requests of many clients. No histories are attached.

use std::net::{Ipv4Addr, SocketAddrV4};
use winstorm_base::{Event, Prefix, RngFactory, Scheduler, SimDuration, SimTime};
use winstorm_netbios::host::install_names;
use winstorm_netbios::host::operations::{NetbiosHostExt, NetbiosWorldExt};
use winstorm_netbios::host::wins_events::WinsProtocolEvent;
use winstorm_netbios::nameserver::WinsInstall;
use winstorm_netbios::wins::{
    CommitMode, Observation, OperatorAction, WinsConfig, WinsProfile, WinsServer, WinsVersion,
};
use winstorm_sim::cpu::CpuConfig;
use winstorm_sim::disk::DiskParams;
use winstorm_sim::kernel::Kernel;
use winstorm_sim::net::{
    InterfaceId, MediumConfig, Network, PacketHeader, RouterConfig, TcpConfig,
};
use winstorm_sim::{HardwareSpec, HostId, HostSpec, World, kernel, kind};
use winstorm_wire::name_service::compose::Claim;
use winstorm_wire::name_service::{NbFlags, NodeType, PORT, compose};
use winstorm_wire::{NetbiosName, ScopeId};

const SERVER: HostId = HostId(0);
const CLIENTS: HostId = HostId(1);
const SERVER_ADDRESS: Ipv4Addr = Ipv4Addr::new(10, 1, 0, 5);
const CLIENT_ADDRESS: Ipv4Addr = Ipv4Addr::new(10, 2, 0, 5);
/// Number of requests per volley; volleys are `PAUSE` apart. The rate is below the server's CPU
/// capacity, so that its queue stays short, and uses fewer version IDs between two commits than the
/// server has reserved.
const VOLLEY: u32 = 16;
const PAUSE: SimDuration = SimDuration::from_micros(1000);
/// Simulated CPU time per request, which allows 100,000 requests per second.
const SERVICE_TIME: SimDuration = SimDuration::from_micros(10);

/// A disk fast enough that the server never runs out of version ids while it waits for a commit.
const DISK: DiskParams = DiskParams {
    write: SimDuration(1_000),
    read: SimDuration(1_000),
    per_page: SimDuration(1_000),
    sync: SimDuration(10_000),
    capacity: 8 << 30,
};

/// A simulated server together with the kernel that drives it.
pub struct Storm {
    pub kernel: Kernel,
    pub rig: Rig,
}

/// The event loop's model: the world and the requests still to be sent.
pub struct Rig {
    pub world: World,
    interface: InterfaceId,
    /// The number of the next request to send. Requests of kind `what` are sent up to `end`.
    next: u32,
    end: u32,
    what: StormRequest,
    /// The number of requests answered, as counted by the server.
    pub answered: u64,
    pub positive: u64,
    pub commits: u64,
    bytes: Vec<u8>,
    id: u16,
}

/// The kind of request that the clients send.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum StormRequest {
    /// Registers name `n` as a unique name.
    Register,
    /// Refreshes name `n`.
    Refresh,
    /// Releases name `n`. The server checks the source address, which is the sender's; see
    /// `claimant`.
    Release,
    /// Queries name `n`.
    Query,
    /// Registers `n` as one of the 25 members of domain controller group `n / 25`.
    Member,
}

/// Returns name `n`. The numbers are scrambled so that names do not arrive in sorted order.
pub fn name_of(n: u32) -> NetbiosName {
    let spread = n.wrapping_mul(0x9E37_79B1);
    let mut name = *b"HOST00000000   \x20";
    for (i, byte) in name[4..12].iter_mut().enumerate() {
        *byte = b"0123456789ABCDEF"[(spread >> (28 - 4 * i)) as usize & 15];
    }
    NetbiosName::from_bytes(name)
}

/// Returns the name of group `n`.
pub fn group_of(n: u32) -> NetbiosName {
    name_of(n).with_suffix(winstorm_wire::Suffix::DOMAIN_CONTROLLERS)
}

/// Appends request `n` to `bytes`.
pub fn compose_request(
    what: StormRequest,
    n: u32,
    id: u16,
    claimant: Ipv4Addr,
    bytes: &mut Vec<u8>,
) {
    let name = if what == StormRequest::Member { group_of(n / 25) } else { name_of(n) };
    let group = what == StormRequest::Member;
    let claim = Claim {
        id,
        name: &name,
        scope: &ScopeId::none(),
        nb_flags: NbFlags::new(group, NodeType::H),
        address: claimant,
        ttl: 0,
        broadcast: false,
    };
    match what {
        StormRequest::Register | StormRequest::Member => compose::registration(&claim, bytes),
        StormRequest::Refresh => compose::refresh(&claim, bytes),
        StormRequest::Release => compose::release(&claim, bytes),
        StormRequest::Query => compose::query(id, &name, &ScopeId::none(), false, bytes),
    }
}

/// Returns the address that request `n` registers. Unique names use the sender's address, which
/// releases require.
pub fn claimant(what: StormRequest, n: u32, source: Ipv4Addr) -> Ipv4Addr {
    if what == StormRequest::Member { Ipv4Addr::from_bits(0x0A80_0000 + n) } else { source }
}

impl kernel::Actors for Rig {
    fn dispatch(&mut self, event: Event, kernel: &mut Kernel) {
        if self.world.on_event(event, kernel).is_some() {
            self.volley(kernel);
        }
        for host_event in self.world.events.iter() {
            match host_event.kind.protocol_event() {
                Some(&WinsProtocolEvent::Observed(Observation::Answered { positive, .. })) => {
                    self.answered += 1;
                    self.positive += u64::from(positive);
                }
                Some(WinsProtocolEvent::Committed) => self.commits += 1,
                _ => {}
            }
        }
        self.world.events.clear();
    }
}

impl Rig {
    fn volley(&mut self, kernel: &mut Kernel) {
        for _ in 0..VOLLEY {
            if self.next >= self.end {
                return;
            }
            self.bytes.clear();
            self.id = self.id.wrapping_add(1);
            let claimant = claimant(self.what, self.next, CLIENT_ADDRESS);
            compose_request(self.what, self.next, self.id, claimant, &mut self.bytes);
            let to = SocketAddrV4::new(SERVER_ADDRESS, PORT);
            let header = PacketHeader::udp(SocketAddrV4::new(CLIENT_ADDRESS, PORT), to);
            let sent = self.world.net.send(self.interface, &header, &self.bytes, kernel);
            sent.expect("a short request");
            self.next += 1;
        }
        let at = kernel.now() + PAUSE;
        kernel.schedule(at, winstorm_base::ActorId(CLIENTS.0), kind::BOOT);
    }

    pub fn wins(&self) -> &WinsServer {
        self.world.host(SERVER).wins().expect("the service runs")
    }

    /// Returns the bytes used by the server's simulated disk.
    pub fn disk_bytes(&self) -> usize {
        self.world.host(SERVER).disk().expect("a server").memory()
    }
}

impl Default for Storm {
    fn default() -> Storm {
        Storm::new()
    }
}

impl Storm {
    /// Creates a started server with an empty database.
    pub fn new() -> Storm {
        let mut kernel = Kernel::new();
        let actors: Vec<_> = (0..6).map(|_| kernel.add_actor()).collect();
        let mut net = Network::new(RngFactory::new(1));
        let lan = MediumConfig::fixed(SimDuration::from_micros(200));
        let mut subnet = |i: u8, actor| {
            let prefix = Prefix::new(Ipv4Addr::new(10, i, 0, 0), 16).expect("a /16");
            net.add_subnet(&format!("subnet-{i}"), actor, prefix, lan).expect("no overlap")
        };
        let subnets = [subnet(1, actors[2]), subnet(2, actors[3])];
        let mut router = |i: u8, actor| {
            let at = [(subnets[usize::from(i) - 1], Ipv4Addr::new(10, i, 0, 1))];
            let config = RouterConfig::default();
            net.add_router(&format!("router-{i}"), actor, &at, config).expect("a free address")
        };
        let routers = [router(1, actors[4]), router(2, actors[5])];
        let wan = MediumConfig::fixed(SimDuration::from_millis(5));
        net.add_link("wan", routers[0], routers[1], wan).expect("two routers");
        net.start(&mut kernel);
        let mut world = World::new(net, RngFactory::new(1));
        for (subnet, address) in [(subnets[0], SERVER_ADDRESS), (subnets[1], CLIENT_ADDRESS)] {
            let spec = HostSpec { subnet, address, clock: (0, 0) };
            world.add_host(spec, &mut kernel).expect("a free address");
        }
        let wins = Some((install(), hardware()));
        install_names(&mut world, SERVER, "host/wins", None, wins, &mut kernel);
        world.boot(SERVER, SimDuration::from_secs(1), &mut kernel);
        world.boot(CLIENTS, SimDuration::from_secs(1), &mut kernel);
        let interface = world.net.interface_at(CLIENT_ADDRESS).expect("attached");
        let rig = Rig {
            world,
            interface,
            next: 0,
            end: 0,
            what: StormRequest::Query,
            answered: 0,
            positive: 0,
            commits: 0,
            bytes: Vec::new(),
            id: 0,
        };
        let mut storm = Storm { kernel, rig };
        storm.rest();
        storm
    }

    /// Sends requests `from..to` and runs until they have been answered, without waiting for
    /// commits.
    pub fn send(&mut self, what: StormRequest, from: u32, to: u32) {
        (self.rig.what, self.rig.next, self.rig.end) = (what, from, to);
        let answered = self.rig.answered + u64::from(to - from);
        let now = self.now();
        self.kernel.schedule(now, winstorm_base::ActorId(CLIENTS.0), kind::BOOT);
        let deadline = now + SimDuration::from_hours(1);
        while self.rig.answered < answered {
            let now = self.now();
            assert!(now < deadline, "{} of {answered} answered", self.rig.answered);
            self.kernel.run_until(now + SimDuration::from_millis(20), &mut self.rig);
        }
        // Let the last response arrive.
        let now = self.now();
        self.kernel.run_until(now + SimDuration::from_millis(20), &mut self.rig);
    }

    /// Runs twenty idle seconds, so that pending commits become durable.
    pub fn rest(&mut self) {
        let end = self.now() + SimDuration::from_secs(20);
        self.kernel.run_until(end, &mut self.rig);
    }

    /// Deletes names `from..to`, as an administrator would.
    pub fn delete(&mut self, from: u32, to: u32) {
        for n in from..to {
            let (name, scope) = (name_of(n), ScopeId::none());
            let action = OperatorAction::DeleteRecord { name, scope };
            self.rig.world.operate(SERVER, action, &mut self.kernel);
            self.rig.world.events.clear();
        }
    }

    fn now(&self) -> SimTime {
        self.kernel.now()
    }
}

fn install() -> WinsInstall {
    let mut profile = WinsProfile::new(WinsVersion::W2k3, 0);
    profile.commit = CommitMode::Lazy;
    WinsInstall {
        code_page: Default::default(),
        plain_profile: profile.clone(),
        config: WinsConfig { address: SERVER_ADDRESS, profile, partners: Vec::new() },
        first_start: Vec::new(),
        starts_after: SimDuration::ZERO,
        clustered: false,
        has_file: true,
        setup: Default::default(),
    }
}

fn hardware() -> HardwareSpec {
    let cpu = CpuConfig {
        registration: SERVICE_TIME,
        refresh: SERVICE_TIME,
        release: SERVICE_TIME,
        query: SERVICE_TIME,
        replication: SERVICE_TIME,
        other: SERVICE_TIME,
        name_changes_max: 25_000,
        queries_max: 25_000,
    };
    HardwareSpec { cpu, disk: DISK, tcp: TcpConfig::W2K }
}
