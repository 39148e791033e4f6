//! The nodes, disks and groups of clusters for network diagrams, with the steps and faults that a
//! user can apply to them.

use crate::keys::describe::{display_name, lane_name};
use crate::keys::facts::checkpointed_keys;
use crate::keys::faults::{AffectedDisk, PullsDiskCable};
use crate::keys::plan::{ClusterPlan, ClusterPlanExt, ClusterRef, group_key};
use crate::machines::config::{ResourceKind, WitnessKind};
use crate::machines::wire::{DiskId, GroupId};
use winstorm_base::ActorId;
use winstorm_language::document::quoted;
use winstorm_scenario::Plan;
use winstorm_scenario::metrics::{
    CompositePart, EntryKind, Equipment, EquipmentPlace, HostComposite, OfferedAction, Topology,
};
use winstorm_sim::HostId;

/// The factor by which the offered fault slows down a disk.
const SLOW_FACTOR: u32 = 100;

/// Returns the clusters of `plan` and the role of each node.
pub(crate) fn topology(plan: &Plan) -> Topology {
    let mut topology = Topology::default();
    for (id, cluster) in (0..).map(ClusterRef).zip(plan.clusters()) {
        let nodes = Vec::from_iter(cluster.hosts.iter().map(|host| ActorId(host.0)));
        let role = format!("node of cluster {}", cluster.name);
        topology.roles.extend(nodes.iter().map(|&node| (node, role.clone())));
        if let Some(host) = cluster.witness {
            topology.roles.push((ActorId(host.0), format!("witness of {}", cluster.name)));
        }
        let disks =
            (0..cluster.config.disks.len() as u16).map(|index| disk(plan, id, DiskId(index)));
        let groups = (0..cluster.config.groups.len() as u16)
            .map(|index| group(plan, cluster, GroupId(index)));
        let cables = cabled_nodes(cluster).iter().map(|&host| cable(plan, host));
        topology.equipment.extend(equipment(plan, cluster));
        topology.composites.push(HostComposite {
            kind: "cluster",
            name: cluster.name.clone(),
            nodes,
            parts: disks.chain(groups).chain(cables).collect(),
            registry_keys: checkpointed_keys(plan, id)
                .iter()
                .map(|key| key.as_str().into())
                .collect(),
        });
    }
    topology
}

/// Returns the shared disks of `cluster`, its networks, and the nodes' cables to both.
fn equipment(plan: &Plan, cluster: &ClusterPlan) -> Vec<Equipment> {
    let mut all = Vec::new();
    let mut add = |kind, name: &str, fault, place| {
        all.push(Equipment { kind, name: display_name(plan, cluster, name.into()), fault, place })
    };
    for (index, disk) in cluster.config.disks.iter().enumerate() {
        let place = match cluster.site_of_disk(index, plan) {
            Some(site) => EquipmentPlace::Site(site.clone()),
            None => {
                EquipmentPlace::Unknown(format!("cluster.{}.disk.{}.site", cluster.name, disk.name))
            }
        };
        let fault = format!("disk_failed = {}", reference(plan, cluster, &disk.name));
        add("shared disk", &disk.name, fault, place);
    }
    for &host in cabled_nodes(cluster) {
        add("disk cable", plan.name_of(host), pull_cable(plan, host), EquipmentPlace::Host(host));
    }
    for (network, &subnet) in cluster.config.networks.iter().zip(&cluster.subnets) {
        let mut hosts = cluster.hosts.clone();
        hosts.retain(|host| plan.hosts[host.index()].address_on(subnet).is_some());
        let value = reference(plan, cluster, &network.name);
        let place = EquipmentPlace::Network(hosts.clone(), subnet);
        add("cluster network", &network.name, format!("cut_network = {value}"), place);
        // The loss of the only cable is the loss of the network.
        if hosts.len() == 1 {
            continue;
        }
        for host in hosts {
            let node = plan.name_of(host);
            let fault = format!("cut_network = {{ network = {value}, nodes = {} }}", quoted(node));
            let name = format!("{node} to {}", network.name);
            add("network cable", &name, fault, EquipmentPlace::Cable(host));
        }
    }
    all
}

fn disk(plan: &Plan, of: ClusterRef, id: DiskId) -> CompositePart {
    let cluster = plan.cluster(of);
    let config = &cluster.config;
    let disk = &cluster.config.disks[usize::from(id.0)];
    let name = reference(plan, cluster, &disk.name);
    let fault =
        |label: &str, keys| OfferedAction { label: label.into(), kind: EntryKind::Fault, keys };
    let actions = vec![
        fault("Fail", format!("disk_failed = {name}")),
        fault("Fill up", format!("full_disk = {{ disk = {name} }}")),
        fault("Slow down", format!("slow_disk = {{ disk = {name}, factor = {SLOW_FACTOR} }}")),
    ];
    let resource = config.resources.iter().find(|resource| match resource.kind {
        ResourceKind::PhysicalDisk { disk, .. }
        | ResourceKind::Witness(WitnessKind::Disk(disk)) => disk == id,
        _ => false,
    });
    let group = resource.map(|resource| &config.groups[usize::from(resource.group.0)]);
    let affects = |&index: &usize| {
        plan.faults[index]
            .what
            .facts
            .of::<AffectedDisk>()
            .any(|affected| *affected == AffectedDisk(of, id))
    };
    let quorum = if config.quorum_disk() == Some(id) {
        ", quorum"
    } else if config.witness_disk() == Some(id) {
        ", witness"
    } else {
        ""
    };
    CompositePart {
        kind: "disk",
        name: disk.name.clone(),
        detail: format!("{}:{quorum}", disk.letter),
        lane: group.map(|group| lane_name(plan, cluster, &group.name)),
        site: cluster.site_of_disk(usize::from(id.0), plan).cloned(),
        host: None,
        faults: (0..plan.faults.len()).filter(affects).collect(),
        actions,
    }
}

fn group(plan: &Plan, cluster: &ClusterPlan, id: GroupId) -> CompositePart {
    let group = group_key(&cluster.config.groups[usize::from(id.0)].name);
    let name = reference(plan, cluster, group);
    let step =
        |label: &str, keys| OfferedAction { label: label.into(), kind: EntryKind::Step, keys };
    let mut actions = vec![
        step("Take offline", format!("offline_group = {name}")),
        step("Bring online", format!("online_group = {name}")),
    ];
    for node in cluster.hosts.iter().map(|&host| plan.name_of(host)) {
        let keys = format!("move_group = {{ group = {name}, to = {} }}", quoted(node));
        actions.push(step(&format!("Move to {node}"), keys));
    }
    let resources = cluster.config.resources.iter().filter(|resource| resource.group == id);
    CompositePart {
        kind: "group",
        name: group.into(),
        detail: Vec::from_iter(resources.map(|resource| resource.name.as_str())).join(", "),
        lane: Some(lane_name(plan, cluster, group)),
        site: None,
        host: None,
        faults: Vec::new(),
        actions,
    }
}

/// Returns the nodes that have a cable to shared disks.
fn cabled_nodes(cluster: &ClusterPlan) -> &[HostId] {
    if cluster.config.disks.is_empty() { &[] } else { &cluster.hosts }
}

fn cable(plan: &Plan, host: HostId) -> CompositePart {
    let pulls_cables = |&index: &usize| plan.faults[index].what.facts.has::<PullsDiskCable>();
    CompositePart {
        kind: "cable",
        name: plan.name_of(host).into(),
        detail: "to the shared disks".into(),
        lane: None,
        site: None,
        host: Some(host),
        faults: (0..plan.faults.len()).filter(pulls_cables).collect(),
        actions: vec![OfferedAction {
            label: "Pull the cable".into(),
            kind: EntryKind::Fault,
            keys: pull_cable(plan, host),
        }],
    }
}

/// Returns the key and value of the fault that pulls the disk cable of `host`.
fn pull_cable(plan: &Plan, host: HostId) -> String {
    format!("cable_pulled = {}", quoted(plan.name_of(host)))
}

/// Returns the TOML string by which a scenario refers to the disk or group `name` of `cluster`.
pub(super) fn reference(plan: &Plan, cluster: &ClusterPlan, name: &str) -> String {
    match plan.clusters().len() {
        1 => quoted(name),
        _ => quoted(&format!("{}/{name}", cluster.name)),
    }
}
