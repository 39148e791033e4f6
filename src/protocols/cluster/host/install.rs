//! Installs a cluster in a world: the shared bus, and the service and database on each node.

use super::events::{ClusterProtocolEvent, KeyEvent};
use super::registry::CALLER;
use super::service::{CLUSTER_KEY, Card, ClusterHost};
use super::shares::ShareServer;
use super::site::{ClusterSite, ClusterSpec, Clusters, GroupChanges};
use super::sql_server::SqlHost;
use super::storage::own_path;
use crate::host::access::Access;
use crate::machines::config::QuorumStore;
use crate::machines::database::{Database, RegistryCheckpoint};
use crate::machines::io::CLUSDB;
use crate::machines::wire::{NodeId, NodeSet, Wire, WitnessRecord};
use crate::machines::witness;
use std::io;
use std::sync::Arc;
use winstorm_base::{ActorId, SortedMap, SortedSet};
use winstorm_sim::disk::Disk;
use winstorm_sim::kernel::Kernel;
use winstorm_sim::net::TcpConfig;
use winstorm_sim::{BusSpec, HostId, World};

/// Creates a cluster from powered-off hosts and returns its index. Events of the cluster's shared
/// SCSI bus are delivered to `actor`.
pub(super) fn set_up(
    world: &mut World,
    spec: ClusterSpec,
    actor: ActorId,
    sched: &mut Kernel,
) -> usize {
    let letters = spec.config.disks.iter().map(|disk| disk.letter);
    let bus = BusSpec {
        params: spec.bus.clone(),
        disks: letters.zip(spec.disks.iter().copied()).collect(),
        hosts: spec.hosts.clone(),
        path: format!("cluster/{}/disks", spec.config.name),
    };
    let bus = world.add_bus(bus, actor, sched);
    let (database, first) = initial_database(world, &spec);
    install_witness(world, &spec, bus, sched);
    let clusdb = Arc::new(database.snapshot());
    let cards: Arc<[_]> = (0..spec.hosts.len()).map(|place| cards(world, &spec, place)).collect();
    let spec = Arc::new(spec);
    let site = world.shared_mut::<Clusters>().0.len();
    for ((&host, &tcp), node) in spec.hosts.iter().zip(&spec.tcp).zip(1..) {
        if spec.config.store() == QuorumStore::Replicas {
            add_share_server(world, host, tcp);
        } else if !spec.witnesses.is_empty() {
            world.add_streams(host, tcp);
        }
        // Services stop in reverse order, so SQL Server runs until the node has handed over its groups.
        if spec.config.has_availability_group() {
            world.add_streams(host, tcp);
            world.add_service(host, Box::new(SqlHost::new(site, NodeId(node), spec.clone())));
        }
        let service = ClusterHost::new(site, NodeId(node), spec.clone(), cards.clone());
        world.add_service(host, Box::new(service));
        world
            .with(host, sched, |_: &mut ClusterHost, cx| cx.take_over_hive(CLUSTER_KEY))
            .expect("a node has the cluster service");
        install_file(world, host, |disk| disk.replace_content(&own_path(CLUSDB), clusdb.clone()));
    }
    let placement = format!("cluster/{}/placement", spec.config.name);
    let placement_seed = world.rng_factory().stream(&placement).next_u64();
    world.shared_mut::<Clusters>().0.push(ClusterSite {
        placement_seed,
        is_new: true,
        bus,
        account: 0,
        owners: vec![None; spec.config.groups.len()],
        claimants: vec![NodeSet::EMPTY; spec.config.groups.len()],
        contested: SortedSet::new(),
        changes: GroupChanges::default(),
        bypassed_replicas: SortedMap::new(),
        latest_primaries: SortedMap::new(),
        access: Access::default(),
        spec: spec.clone(),
    });
    for FirstCheckpoint { host, file, bytes, event } in first {
        if let Some(signature) = spec.quorum_signature() {
            world.with_bus(bus, |bus, _| bus.tamper(signature, &file, |_| Some(bytes)), sched);
        }
        world
            .with(host, sched, |_: &mut ClusterHost, cx| cx.emit_event(event))
            .expect("a node has the cluster service");
    }
    site
}

/// Returns the database of a new cluster, with what its nodes' registries add, and its first checkpoints.
fn initial_database(world: &World, spec: &ClusterSpec) -> (Database, Vec<FirstCheckpoint>) {
    let mut database = Database::initial(&spec.config);
    for &host in &spec.hosts {
        let system = world.host(host).system().expect("a cluster node has a system");
        database.import(system.registry());
    }
    let first = first_checkpoints(world, spec, &database);
    if spec.config.store() == QuorumStore::Database {
        for FirstCheckpoint { file, bytes, .. } in &first {
            // An imported hive may have removed the checkpoint from its list.
            let changes = database.save_checkpoint(file, bytes.clone()).unwrap_or_default();
            database.apply(&changes).expect("the changes have been checked");
        }
    }
    (database, first)
}

/// Writes the initial record to the witness share or disk, if the cluster has one.
fn install_witness(world: &mut World, spec: &ClusterSpec, bus: usize, sched: &mut Kernel) {
    let witness_record = WitnessRecord::default().to_bytes();
    // A future witness is like one that has not been needed yet.
    for server in &spec.witnesses {
        add_share_server(world, server.host, server.tcp);
        let path = own_path(&witness::share_file(&spec.config.name));
        install_file(world, server.host, |disk| disk.replace_file(&path, &witness_record));
    }
    if let Some(disk) = spec.config.witness_disk() {
        let signature = spec.disks[usize::from(disk.0)].signature;
        let write = |_| Some(witness_record);
        world.with_bus(bus, |bus, _| bus.tamper(signature, witness::DISK_FILE, write), sched);
    }
}

/// Lets `write` put a file on the disk of `host`, where it is durable before the run begins.
fn install_file(world: &World, host: HostId, write: impl FnOnce(&Disk) -> io::Result<()>) {
    let disk = world.host(host).disk().expect("nodes and the servers of witnesses have a disk");
    disk.install(write).expect("a new disk has not failed");
}

/// Makes `host` serve quorum shares and witnesses. Several clusters may use the same host.
fn add_share_server(world: &mut World, host: HostId, tcp: TcpConfig) {
    if world.host(host).service::<ShareServer>().is_none() {
        world.add_streams(host, tcp);
        world.add_service(host, Box::<ShareServer>::default());
    }
}

/// Returns the adapter on each cluster network of the node at index `place`. An entry is `None`
/// unless the cluster's configuration gives the node an address on that network and the host really
/// has that address.
fn cards(world: &World, spec: &ClusterSpec, place: usize) -> Vec<Card> {
    let addresses = spec.config.nodes.get(place).map_or(&[][..], |node| &node.addresses);
    let all = addresses.iter().zip(&spec.subnets);
    all.map(|(address, &subnet)| {
        let card = world.net.interface_at((*address)?)?;
        let (on, address, owner) = world.net.interface(card);
        (owner.0 == spec.hosts[place].0 && on == subnet).then_some((card, address))
    })
    .collect()
}

/// A registry key as it was saved before the run.
struct FirstCheckpoint {
    host: HostId,
    file: String,
    bytes: Vec<u8>,
    event: ClusterProtocolEvent,
}

/// Returns the contents of the registry keys that are already configured as checkpoints
/// when the run starts.
///
/// In a real cluster, a key is saved as soon as it is added, from the registry of the node on which
/// the administrator added it (Q174070). The model assumes that this node is the group's first
/// preferred owner, or else the first node.
fn first_checkpoints(
    world: &World,
    spec: &ClusterSpec,
    database: &Database,
) -> Vec<FirstCheckpoint> {
    let config = &spec.config;
    let mut all = Vec::new();
    // These stores do not exist until the cluster has formed.
    if matches!(config.store(), QuorumStore::OwnDisk | QuorumStore::Replicas) {
        return all;
    }
    for RegistryCheckpoint { resource, number, key } in Database::initial_checkpoints(config) {
        let group = config.resources[usize::from(resource.0)].group;
        let preferred = config.groups[usize::from(group.0)].preferred_owners.first();
        let host = spec.hosts[preferred.map_or(0, |node| usize::from(node.0) - 1)];
        let registry = world.host(host).system().expect("a cluster node has a system").registry();
        let saved = registry.save(&key, CALLER);
        let digest = registry.digest(&key);
        // A key that is missing or inaccessible to the service could not have been added.
        let Ok(bytes) = saved else { continue };
        let file = database.checkpoint_file(resource, number);
        all.push(FirstCheckpoint { host, file, bytes, event: KeyEvent::Saved.on(&key, digest) });
    }
    all
}
