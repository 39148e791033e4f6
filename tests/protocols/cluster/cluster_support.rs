//! A small cluster, built directly in its own world: two or more nodes, two networks and two disks.

use std::net::Ipv4Addr;
use std::sync::Arc;
use winstorm_base::{ActorId, Event, Prefix, RngFactory, Scheduler, SimDuration};
use winstorm_cluster::host::admin::ClusterWorld;
use winstorm_cluster::host::current;
use winstorm_cluster::host::events::ClusterProtocolEvent;
use winstorm_cluster::host::site::ClusterSpec;
use winstorm_cluster::{
    ClusterConfig, ClusterNode, ClusterProfile, Control, DiskConfig, DiskId, GroupConfig, GroupId,
    NetworkConfig, NetworkId, NetworkRole, NodeConfig, NodeId, QuorumKind, ResourceConfig,
    ResourceId, ResourceKind, ResourceState, StartSwitches,
};
use winstorm_netbios::host::{install_clustered_wins, install_names, open_ports};
use winstorm_netbios::nameserver::{NbtInstall, WinsInstall};
use winstorm_netbios::nbt::{Identity, NbtConfig, NbtProfile, Role};
use winstorm_netbios::wins::{WinsConfig, WinsProfile, WinsVersion};
use winstorm_registry::{KeyPath, Registry, Value};
use winstorm_sim::cpu::CpuConfig;
use winstorm_sim::disk::DiskParams;
use winstorm_sim::kernel::Kernel;
use winstorm_sim::net::{MediumConfig, Network, TcpConfig};
use winstorm_sim::shared::{BusParams, SharedDiskSpec, Signature};
use winstorm_sim::{
    AdapterSpec, HardwareSpec, HostEvent, HostEventKind, HostId, HostSpec, ProgramSpec,
    ProgramWrite, StopKind, SystemSpec, World, kernel,
};
use winstorm_wire::CodePage;
use winstorm_wire::name_service::NodeType;

/// The Cluster Group.
pub(crate) const CLUSTER_GROUP: GroupId = GroupId(0);
/// The group that contains the application.
pub(crate) const APP_GROUP: GroupId = GroupId(1);
/// The resource ID of the quorum disk.
pub(crate) const QUORUM_DISK: ResourceId = ResourceId(0);
pub(crate) const CLUSTER_ADDRESS: ResourceId = ResourceId(1);
pub(crate) const APP_DISK: ResourceId = ResourceId(3);
pub(crate) const APP_ADDRESS: ResourceId = ResourceId(4);
pub(crate) const APP_NAME: ResourceId = ResourceId(5);
pub(crate) const APP: ResourceId = ResourceId(6);

/// The checkpointed key.
pub(crate) const KEY: &str = r"Software\Lab\App";

/// A world with one cluster, and its event history.
pub(crate) struct Lab {
    pub kernel: Kernel,
    pub world: World,
}

/// Passes the kernel's events to a world.
struct Actors<'a>(&'a mut World);

impl kernel::Actors for Actors<'_> {
    fn dispatch(&mut self, event: Event, kernel: &mut Kernel) {
        let left = self.0.on_event(event, kernel);
        assert!(left.is_none(), "this world has no scenario driver: {left:?}");
    }
}

/// Returns an IP Address resource for 10.0.0.`last`.
fn address(last: u8) -> ResourceKind {
    let address = Ipv4Addr::new(10, 0, 0, last);
    ResourceKind::IpAddress { address, network: NetworkId(0), netbios: true }
}

/// Returns the configuration of a Windows 2000 SP2 cluster.
fn config(nodes: u8) -> ClusterConfig {
    let disk = |disk| ResourceKind::PhysicalDisk {
        disk: DiskId(disk),
        skip_chkdsk: false,
        conditional_mount: true,
    };

    let resource = ResourceConfig::new;
    let name = |name: &str| ResourceKind::NetworkName { name: name.into(), dns: None };
    let service = ResourceKind::GenericService { service: "App".into(), use_network_name: true };
    let mut app = resource("App", service, APP_GROUP, vec![APP_DISK, APP_NAME]);
    app.checkpoints = vec![KEY.into()];
    ClusterConfig {
        name: "LAB".into(),
        paused: Default::default(),
        random_owner: None,
        profile: ClusterProfile::w2k(2),
        nodes: (1..=nodes)
            .map(|n| NodeConfig {
                site: None,
                name: format!("NODE-{n}"),
                addresses: vec![Some(Ipv4Addr::new(10, 0, 0, n)), Some(Ipv4Addr::new(10, 0, 1, n))],
            })
            .collect(),
        networks: vec![
            NetworkConfig { name: "public".into(), role: NetworkRole::All },
            NetworkConfig { name: "interconnect".into(), role: NetworkRole::Internal },
        ],
        disks: vec![
            DiskConfig { name: "quorum".into(), signature: 0xA0, letter: 'Q' },
            DiskConfig { name: "data".into(), signature: 0xB0, letter: 'S' },
        ],
        quorum: QuorumKind::Disk(QUORUM_DISK),
        groups: vec![GroupConfig::new("Cluster Group"), GroupConfig::new("App Group")],
        resources: vec![
            resource("Disk Q:", disk(0), CLUSTER_GROUP, vec![]),
            resource("Cluster IP", address(100), CLUSTER_GROUP, vec![]),
            resource("Cluster Name", name("LAB"), CLUSTER_GROUP, vec![CLUSTER_ADDRESS]),
            resource("Disk S:", disk(1), APP_GROUP, vec![]),
            resource("App IP", address(101), APP_GROUP, vec![]),
            resource("App Name", name("VIRTUAL"), APP_GROUP, vec![APP_ADDRESS]),
            app,
        ],
    }
}

/// Returns the two-node configuration with WINS instead of the application.
pub(crate) fn config_with_wins() -> ClusterConfig {
    let mut config = config(2);
    let app = &mut config.resources[APP.0 as usize];
    app.kind = ResourceKind::Wins {
        database_path: r"S:\wins\".into(),
        backup_path: r"S:\wins\backup\".into(),
    };
    app.depends_on = vec![APP_DISK, APP_ADDRESS];
    app.checkpoints = winstorm_registry::services::wins::CHECKPOINT_KEYS.map(Into::into).to_vec();
    config
}

/// Returns a Windows 2000 NetBT client.
fn nbt(name: &str, role: Role, kind: Option<NodeType>, servers: &[Ipv4Addr]) -> NbtInstall {
    let identity = Identity::new(name, "LAB-DOM", role, CodePage::DEFAULT).expect("valid names");
    let config = NbtConfig::new(NbtProfile::w2k(), kind);
    let (config, servers): (Arc<_>, Arc<[_]>) = (config.into(), servers.into());
    let (plain_config, plain_servers) = (config.clone(), servers.clone());
    NbtInstall { config, identity, servers, plain_config, plain_servers }
}

/// Returns the hardware on which a node serves requests.
fn hardware() -> HardwareSpec {
    let cpu = CpuConfig { name_changes_max: 1000, queries_max: 1000, ..Default::default() };
    HardwareSpec { cpu, disk: DiskParams::default(), tcp: TcpConfig::W2K }
}

/// Returns the WINS server that runs as a cluster resource.
pub(crate) fn wins() -> WinsInstall {
    let profile = WinsProfile::new(WinsVersion::W2k, 2);
    let address = Ipv4Addr::new(10, 0, 0, 101);
    WinsInstall {
        code_page: Default::default(),
        plain_profile: profile.clone(),
        config: WinsConfig { address, profile, partners: Vec::new() },
        first_start: Vec::new(),
        starts_after: SimDuration::ZERO,
        clustered: true,
        has_file: false,
        setup: Default::default(),
    }
}

/// Returns a configuration with four nodes and `groups` groups of four resources, plus the Cluster
/// Group.
pub(crate) fn large(groups: u16) -> ClusterConfig {
    let mut config = config(4);
    config.groups.truncate(1);
    config.resources.truncate(3);
    config.disks.truncate(1);
    for g in 1..=groups {
        let id = GroupId(g);
        config.groups.push(GroupConfig {
            preferred_owners: vec![NodeId((g % 4) as u8 + 1)],
            ..GroupConfig::new(format!("Group {g}"))
        });
        let first = config.resources.len() as u16;

        let name = ResourceKind::NetworkName { name: format!("VIRTUAL-{g}"), dns: None };
        let share = ResourceKind::FileShare { share: "data".into(), path: r"C:\data".into() };
        let program = ResourceKind::GenericApplication {
            command_line: format!("app-{g}.exe"),
            use_network_name: false,
        };
        let kinds = [address(100 + g as u8), name, share, program];
        for (kind, place) in kinds.into_iter().zip(first..) {
            let below: Vec<ResourceId> = (first..place).map(ResourceId).collect();
            config.resources.push(ResourceConfig::new(
                format!("Resource {place}"),
                kind,
                id,
                below,
            ));
        }
    }
    config
}

/// Returns the program of the resource [`APP`], which increments a counter in the registry.
pub(crate) fn program() -> ProgramSpec {
    let seconds = |s| (SimDuration::from_secs(s), SimDuration::from_secs(s));
    ProgramSpec {
        name: "App".into(),
        automatic: false,
        starts_in: seconds(2),
        stops_in: seconds(1),
        start_fails: winstorm_base::Odds::NEVER,
        crashes_every: None,
        needs: Vec::new(),
        writes: vec![ProgramWrite {
            key: key(),
            value: "Count".into(),
            data: None,
            every: seconds(10),
        }],
        files: Vec::new(),
        keeps_open: Vec::new(),
        leaks_handles: false,
        hive: None,
    }
}

/// Returns the path of the checkpointed key.
pub(crate) fn key() -> KeyPath {
    KeyPath::parse(KEY).expect("a path")
}

impl Lab {
    /// Creates a cluster and runs it until all of its hosts are up. Host 0 is node 1.
    ///
    /// If `wins` is given, the nodes get that server for their WINS resource, and a client that
    /// uses only that server is added.
    pub(crate) fn new(config: ClusterConfig, seed: u64, wins: Option<WinsInstall>) -> Lab {
        let streams = RngFactory::new(seed);
        let mut kernel = Kernel::new();
        let nodes = config.nodes.len();
        let hosts = nodes as u32 + u32::from(wins.is_some());
        (0..hosts).for_each(|_| _ = kernel.add_actor());
        let mut net = Network::new(streams.clone());
        let prefix = |third| Prefix::new(Ipv4Addr::new(10, 0, third, 0), 24).expect("a prefix");
        let subnets = [("public", 0), ("interconnect", 1)].map(|(name, third)| {
            let actor = kernel.add_actor();
            net.add_subnet(name, actor, prefix(third), MediumConfig::default()).expect("a subnet")
        });
        let bus = kernel.add_actor();
        net.start(&mut kernel);
        let mut world = World::new(net, streams);
        open_ports(&mut world);
        let host = |last| HostSpec {
            subnet: subnets[0],
            address: Ipv4Addr::new(10, 0, 0, last),
            clock: (0, 0),
        };
        for n in 1..=nodes as u8 {
            let name = format!("node-{n}");
            let id = world.add_host(host(n), &mut kernel).expect("a host");
            let netbt = nbt(&name.to_uppercase(), Role::Server, None, &[]);
            let path = format!("host/{name}");
            install_names(&mut world, id, &path, Some(netbt), None, &mut kernel);
            let mut registry = Registry::with_hives();
            registry.set(&key(), "Node", Value::Dword(n.into())).expect("a value");
            let address = Ipv4Addr::new(10, 0, 1, n);
            let system = SystemSpec {
                interfaces: vec![AdapterSpec { subnet: subnets[1], address, bound: false }],
                registry,
                programs: vec![program()],
                disk: DiskParams::default(),
            };
            world.install(id, system, &name, &mut kernel).expect("a system");
        }
        if wins.is_some() {
            let id = world.add_host(host(50), &mut kernel).expect("a host");
            let servers = [Ipv4Addr::new(10, 0, 0, 101)];
            let netbt = nbt("CLIENT", Role::Workstation, Some(NodeType::P), &servers);
            install_names(&mut world, id, "host/client", Some(netbt), None, &mut kernel);
        }
        let disks = config.disks.iter().map(|d| SharedDiskSpec::new(Signature(d.signature)));
        let spec = ClusterSpec {
            with_sql_program: Default::default(),
            witnesses: Vec::new(),
            auxiliary: Default::default(),
            code_page: Default::default(),
            disks: disks.collect(),
            config: Arc::new(config),
            hosts: (0..nodes as u32).map(HostId).collect(),
            tcp: (0..nodes).map(|_| TcpConfig::W2K).collect(),
            subnets: subnets.to_vec(),
            bus: BusParams { recovers_by_log: true, ..BusParams::default() },
            switches: StartSwitches::default(),
            starts_after: (SimDuration::from_secs(1), SimDuration::from_secs(1)),
            restarts_after: Some(SimDuration::from_secs(60)),
        };
        for node in wins.iter().flat_map(|_| 0..nodes) {
            let path = format!("cluster/lab/wins/{node}");
            let wins = (wins.clone().expect("one of these"), hardware());
            install_clustered_wins(&mut world, HostId(node as u32), &path, wins, &mut kernel);
        }
        world.add_cluster(spec, bus, &mut kernel);
        let mut lab = Lab { kernel, world };
        for host in 0..hosts {
            lab.boot(host, SimDuration::from_secs(30 + 60 * u64::from(host)));
        }
        lab.run_for(120 + 60 * u64::from(hosts));
        lab
    }

    /// Creates a running two-node cluster with the application.
    pub(crate) fn two_nodes(seed: u64) -> Lab {
        Lab::new(config(2), seed, None)
    }

    /// Boots a host, which needs `takes` to come up.
    pub(crate) fn boot(&mut self, host: u32, takes: SimDuration) {
        self.kernel.set_lane(ActorId(host));
        self.world.boot(HostId(host), takes, &mut self.kernel);
    }

    /// Advances the simulation by `seconds`.
    pub(crate) fn run_for(&mut self, seconds: u64) {
        let end = self.kernel.now() + SimDuration::from_secs(seconds);
        self.kernel.run_until(end, &mut Actors(&mut self.world));
    }

    /// Runs `act` on the world as if it were an event of `host`.
    pub(crate) fn act(&mut self, host: u32, act: impl FnOnce(&mut World, &mut Kernel)) {
        self.kernel.set_lane(ActorId(host));
        act(&mut self.world, &mut self.kernel);
    }

    /// Sends a control request to the cluster service on `host`.
    pub(crate) fn ask(&mut self, host: u32, control: Control) {
        self.act(host, |world, kernel| {
            let is_delivered = world.send_cluster_control(HostId(host), 1, &control, kernel);
            assert!(is_delivered, "no cluster service runs on host {host}");
        });
    }

    /// Stops `host` abruptly.
    pub(crate) fn kill(&mut self, host: u32, how: StopKind) {
        self.act(host, |world, kernel| world.kill(HostId(host), how, kernel));
    }

    /// Returns the cluster service of `host`, which must be running.
    pub(crate) fn service(&self, host: u32) -> &ClusterNode {
        current::service(HostId(host), &self.world).expect("the cluster service runs")
    }

    /// Returns the events of the cluster services, starting at event index `from`.
    pub(crate) fn events(&self, from: usize) -> impl Iterator<Item = &ClusterProtocolEvent> {
        self.world.events.iter().skip(from).filter_map(|event| event.kind.protocol_event())
    }

    /// Returns the actual owner of a group.
    pub(crate) fn owner(&self, group: GroupId) -> Option<NodeId> {
        self.world.clusters()[0].owner(group)
    }

    /// Returns the state of a resource on its owner.
    pub(crate) fn state(&self, resource: ResourceId) -> ResourceState {
        let site = &self.world.clusters()[0];
        let group = site.spec().config.resources[usize::from(resource.0)].group;
        let owner = current::at_owner(group, site, &self.world);
        owner.map_or(ResourceState::Offline, |owner| owner.state(resource))
    }

    /// Returns `true` if every resource is online.
    pub(crate) fn all_online(&self) -> bool {
        let count = self.world.clusters()[0].spec().config.resources.len() as u16;
        (0..count).all(|r| self.state(ResourceId(r)) == ResourceState::Online)
    }

    /// Returns the `Count` value that the test program keeps in the registry of `host`.
    pub(crate) fn count(&self, host: u32) -> Option<u32> {
        let registry = self.world.host(HostId(host)).system().expect("a system").registry();
        registry.get(&key(), "Count").and_then(Value::as_dword)
    }

    /// Returns the cluster's events, one per line.
    pub(crate) fn history(&self) -> String {
        let mut lines = String::new();
        for HostEvent { at, host, kind: what } in self.world.events.iter() {
            let told = match what {
                HostEventKind::Protocol(_, event) => format!("{event:?}"),
                what => format!("{what:?}"),
            };
            lines += &format!("{at} node {} {told}\n", host.0 + 1);
        }
        lines
    }
}
