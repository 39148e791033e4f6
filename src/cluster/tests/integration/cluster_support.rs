//! A small hand-built cluster in its own world: two or more nodes, two networks and two disks.

use std::net::Ipv4Addr;
use std::sync::Arc;
use winstorm_base::{ActorId, Event, Prefix, RngFactory, SimDuration, SimTime};
use winstorm_cluster::model::{ClusterSpec, ClusterWorld, ClusteredHost};
use winstorm_cluster::{
    ClusterConfig, ClusterProfile, Control, DiskConfig, DiskId, GroupConfig, GroupId,
    NetworkConfig, NetworkId, NetworkRole, NodeConfig, NodeId, QuorumKind, ResourceConfig,
    ResourceId, ResourceKind, ResourceState, StartSwitches,
};
use winstorm_netbios::nameserver::model::{install_clustered_wins, install_names, open_ports};
use winstorm_netbios::nameserver::{NbtInstall, WinsInstall};
use winstorm_netbios::nbt::{Identity, NbtConfig, NbtProfile, Role};
use winstorm_registry::{KeyPath, Registry, Value};
use winstorm_sim::disk::DiskParams;
use winstorm_sim::kernel::Kernel;
use winstorm_sim::net::{MediumConfig, Network};
use winstorm_sim::shared::{BusParams, SharedDiskSpec, Signature};
use winstorm_sim::{
    AdapterSpec, HardwareSpec, HostEvent, HostId, HostSpec, ProgramSpec, ProgramWrite, SystemSpec,
    World, kernel,
};
use winstorm_wire::name_service::NodeType;
use winstorm_wire::{CodePage, NameError};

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
pub(crate) struct HandmadeWorld {
    pub kernel: Kernel,
    pub inner: Inner,
}

/// The event loop's view of the world.
pub(crate) struct Inner {
    pub world: World,
}

impl kernel::Actors for Inner {
    fn dispatch(&mut self, event: Event, kernel: &mut Kernel) {
        let left = self.world.on_event(event, kernel);
        assert!(left.is_none(), "nobody directs this world: {left:?}");
    }
}

fn resource(
    name: &str,
    group: GroupId,
    kind: ResourceKind,
    below: &[ResourceId],
) -> ResourceConfig {
    ResourceConfig::new(name, kind, group, below.to_vec())
}

/// Returns the configuration of the test cluster.
pub(crate) fn config(profile: ClusterProfile, nodes: u8) -> ClusterConfig {
    let disk = |disk| ResourceKind::PhysicalDisk {
        disk: DiskId(disk),
        skip_chkdsk: false,
        conditional_mount: true,
    };
    let address = |last| ResourceKind::IpAddress {
        address: Ipv4Addr::new(10, 0, 0, last),
        network: NetworkId(0),
        netbios: true,
    };
    let name = |name: &str| ResourceKind::NetworkName { name: name.into() };
    let service = ResourceKind::GenericService { service: "App".into(), use_network_name: true };
    let mut app = resource("App", APP_GROUP, service, &[APP_DISK, APP_NAME]);
    app.checkpoints = vec![KEY.into()];
    ClusterConfig {
        name: "LAB".into(),
        profile,
        nodes: (1..=nodes)
            .map(|n| NodeConfig {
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
            resource("Disk Q:", CLUSTER_GROUP, disk(0), &[]),
            resource("Cluster IP", CLUSTER_GROUP, address(100), &[]),
            resource("Cluster Name", CLUSTER_GROUP, name("LAB"), &[CLUSTER_ADDRESS]),
            resource("Disk S:", APP_GROUP, disk(1), &[]),
            resource("App IP", APP_GROUP, address(101), &[]),
            resource("App Name", APP_GROUP, name("VIRTUAL"), &[APP_ADDRESS]),
            app,
        ],
    }
}

/// Returns the two-node configuration with WINS instead of the application.
pub(crate) fn config_with_wins(profile: ClusterProfile) -> ClusterConfig {
    let mut config = config(profile, 2);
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
fn net_bt(
    kind: Option<NodeType>,
    who: Result<Identity, NameError>,
    servers: &[Ipv4Addr],
) -> NbtInstall {
    let config = NbtConfig::new(NbtProfile::w2k(), kind);
    let (config, servers): (Arc<_>, Arc<[_]>) = (config.into(), servers.into());
    let (plain_config, plain_servers) = (config.clone(), servers.clone());
    NbtInstall { config, identity: who.expect("names"), servers, plain_config, plain_servers }
}

/// Returns the hardware on which a node serves requests.
fn hardware() -> HardwareSpec {
    let cpu = winstorm_sim::cpu::CpuConfig {
        name_changes_max: 1000,
        queries_max: 1000,
        ..Default::default()
    };
    HardwareSpec { cpu, disk: DiskParams::default(), tcp: winstorm_sim::net::TcpConfig::W2K }
}

/// Returns the WINS server that runs as a cluster resource.
pub(crate) fn wins() -> WinsInstall {
    let profile =
        winstorm_netbios::wins::WinsProfile::new(winstorm_netbios::wins::WinsVersion::W2k, 2);
    WinsInstall {
        code_page: Default::default(),
        plain_profile: profile.clone(),
        config: winstorm_netbios::wins::WinsConfig {
            address: Ipv4Addr::new(10, 0, 0, 101),
            profile,
            partners: Vec::new(),
        },
        first_start: Vec::new(),
        starts_after: SimDuration::ZERO,
        clustered: true,
        has_file: false,
    }
}

/// Returns a configuration with four nodes and `groups` groups of four resources, plus the Cluster
/// Group.
pub(crate) fn large(groups: u16) -> ClusterConfig {
    let mut config = config(ClusterProfile::w2k(2), 4);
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
        let address = ResourceKind::IpAddress {
            address: Ipv4Addr::new(10, 0, 0, 100 + g as u8),
            network: NetworkId(0),
            netbios: true,
        };
        let name = ResourceKind::NetworkName { name: format!("VIRTUAL-{g}") };
        let share = ResourceKind::FileShare { share: "data".into(), path: r"C:\data".into() };
        let program = ResourceKind::GenericApplication {
            command_line: format!("app-{g}.exe"),
            use_network_name: false,
        };
        let kinds = [address, name, share, program];
        for (kind, place) in kinds.into_iter().zip(first..) {
            let below: Vec<ResourceId> = (first..place).map(ResourceId).collect();
            config.resources.push(resource(&format!("Resource {place}"), id, kind, &below));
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

impl HandmadeWorld {
    /// Creates a cluster with all nodes powered off. Host 0 is node 1.
    pub(crate) fn new(config: ClusterConfig, seed: u64) -> HandmadeWorld {
        HandmadeWorld::with_wins(config, seed, None)
    }

    /// Creates a powered-off cluster with a WINS server for its WINS resource, and a client that
    /// uses only that server.
    pub(crate) fn with_wins(
        config: ClusterConfig,
        seed: u64,
        wins: Option<WinsInstall>,
    ) -> HandmadeWorld {
        let streams = RngFactory::new(seed);
        let mut kernel = Kernel::new();
        let nodes = config.nodes.len();
        let hosts: Vec<ActorId> = (0..nodes).map(|_| kernel.add_actor()).collect();
        let client = wins.is_some().then(|| kernel.add_actor());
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
        for (index, _) in hosts.iter().enumerate() {
            let n = index as u8 + 1;
            let name = format!("node-{n}");
            let spec =
                HostSpec { subnet: subnets[0], address: Ipv4Addr::new(10, 0, 0, n), clock: (0, 0) };
            let id = world.add_host(spec, &mut kernel).expect("a host");
            let who =
                Identity::new(&name.to_uppercase(), "LAB-DOM", Role::Server, CodePage::DEFAULT);
            let netbt = net_bt(None, who, &[]);
            let path = format!("host/{name}");
            install_names(&mut world, id, &path, Some(netbt), None, &mut kernel);
            let mut registry = Registry::with_hives();
            registry.set(&key(), "Node", Value::Dword(n.into())).expect("a value");
            let system = SystemSpec {
                interfaces: vec![AdapterSpec {
                    subnet: subnets[1],
                    address: Ipv4Addr::new(10, 0, 1, n),
                    bound: false,
                }],
                registry,
                programs: vec![program()],
                disk: DiskParams::default(),
            };
            world.install(id, system, &name, &mut kernel).expect("a system");
        }
        if client.is_some() {
            let spec = HostSpec {
                subnet: subnets[0],
                address: Ipv4Addr::new(10, 0, 0, 50),
                clock: (0, 0),
            };
            let id = world.add_host(spec, &mut kernel).expect("a host");
            let who = Identity::new("CLIENT", "LAB-DOM", Role::Workstation, CodePage::DEFAULT);
            let netbt = net_bt(Some(NodeType::P), who, &[Ipv4Addr::new(10, 0, 0, 101)]);
            install_names(&mut world, id, "host/client", Some(netbt), None, &mut kernel);
        }
        let disks = config.disks.iter().map(|d| SharedDiskSpec::new(Signature(d.signature)));
        let spec = ClusterSpec {
            code_page: Default::default(),
            disks: disks.collect(),
            config: Arc::new(config),
            hosts: (0..nodes as u32).map(HostId).collect(),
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
        HandmadeWorld { kernel, inner: Inner { world } }
    }

    /// Creates a cluster, boots the nodes one after another, and runs until they are up.
    pub(crate) fn up(config: ClusterConfig, seed: u64) -> HandmadeWorld {
        HandmadeWorld::new(config, seed).started()
    }

    /// Boots every host.
    pub(crate) fn started(self) -> HandmadeWorld {
        let mut lab = self;
        for host in 0..lab.inner.world.hosts().len() as u32 {
            lab.boot(host, SimDuration::from_secs(30 + 60 * u64::from(host)));
        }
        lab.run_for(180 + 60 * (lab.inner.world.hosts().len() as u64 - 1));
        lab
    }

    /// Boots a host, which needs `takes` to come up.
    pub(crate) fn boot(&mut self, host: u32, takes: SimDuration) {
        self.kernel.set_lane(ActorId(host));
        self.inner.world.boot(HostId(host), takes, &mut self.kernel);
    }

    /// Advances the simulation by `seconds`.
    pub(crate) fn run_for(&mut self, seconds: u64) {
        let end = self.now() + SimDuration::from_secs(seconds);
        self.kernel.run_until(end, &mut self.inner);
    }

    pub(crate) fn now(&self) -> SimTime {
        use winstorm_base::Scheduler;
        self.kernel.now()
    }

    /// Runs `act` on the world as if it were an event of `host`.
    pub(crate) fn act(&mut self, host: u32, act: impl FnOnce(&mut World, &mut Kernel)) {
        self.kernel.set_lane(ActorId(host));
        act(&mut self.inner.world, &mut self.kernel);
    }

    /// Sends a control request to the cluster service on `host`.
    pub(crate) fn ask(&mut self, host: u32, control: Control) {
        self.act(host, |world, kernel| {
            assert!(
                world.send_cluster_control(HostId(host), 1, &control, kernel),
                "a service to ask"
            );
        });
    }

    pub(crate) fn world(&self) -> &World {
        &self.inner.world
    }

    /// Returns the actual owner of a group.
    pub(crate) fn owner(&self, group: GroupId) -> Option<NodeId> {
        self.world().clusters()[0].owner(group)
    }

    /// Returns the state of a resource on its owner.
    pub(crate) fn state(&self, resource: ResourceId) -> ResourceState {
        let group = self.world().clusters()[0].spec().config.resources[resource.0 as usize].group;
        let host = self.owner(group).and_then(|node| self.world().clusters()[0].host(node));
        let part = host.and_then(|host| self.world().host(host).cluster());
        part.map_or(ResourceState::Offline, |part| part.state(resource))
    }

    /// Returns `true` if every resource is online.
    pub(crate) fn all_online(&self) -> bool {
        let count = self.world().clusters()[0].spec().config.resources.len() as u16;
        (0..count).all(|r| self.state(ResourceId(r)) == ResourceState::Online)
    }

    /// Returns the `Count` value that the test program keeps in the registry of `host`.
    pub(crate) fn count(&self, host: u32) -> Option<u32> {
        let registry = self.world().host(HostId(host)).system().expect("a system").registry();
        registry.get(&key(), "Count").and_then(Value::as_dword)
    }

    /// Returns the cluster's events, one per line.
    pub(crate) fn history(&self) -> String {
        use winstorm_sim::HostEventKind;
        let mut lines = String::new();
        for HostEvent { at, host, kind: what } in self.inner.world.events.iter() {
            let told = match what {
                HostEventKind::Protocol(_, event) => format!("{event:?}"),
                what => format!("{what:?}"),
            };
            lines += &format!("{at} node {} {told}\n", host.0 + 1);
        }
        lines
    }
}
