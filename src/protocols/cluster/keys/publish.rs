//! Records in the plan what other plugins need to know about a cluster.

use super::plan::{ClusterPlan, ClusterPlanExt};
use crate::host::admin::ClusterWorld;
use crate::host::current::{address_of, delays_requests_at, serves_at, state_of};
use crate::host::sql_server::SQL_SERVICE;
use crate::machines::config::{ResourceKind, WitnessKind};
use crate::machines::io::ResourceState;
use crate::machines::wire::ResourceId;
use winstorm_netbios::keys::servers::{ClusteredWins, WinsPlan};
use winstorm_registry::services::dhcp;
use winstorm_scenario::{
    CloudService, FailoverSet, NodesAndWitness, ServiceDescription, VirtualServer,
    VirtualServerState, WorldPlan,
};
use winstorm_sim::World;

/// Records a cluster's nodes, network names and WINS server in `plan`, where other plugins can find
/// them. Must be called just before `cluster` itself is added to `plan`.
pub(super) fn publish(plan: &mut WorldPlan, cluster: &mut ClusterPlan, wins: Option<WinsPlan>) {
    let mut addresses = Vec::new();
    let mut services = Vec::new();
    for resource in &cluster.config.resources {
        match resource.kind {
            ResourceKind::IpAddress { address, .. } => addresses.push(address),
            ResourceKind::Dhcp { .. } => services.push(dhcp::SERVICE),
            _ => {}
        }
    }
    if cluster.config.has_availability_group() {
        for &host in &cluster.hosts {
            let process_name = Some(SQL_SERVICE);
            plan.add_service_to_host(
                host,
                ServiceDescription { process_name, ..ServiceDescription::default() },
            );
        }
    }
    let name = cluster.name.clone();
    let hosts = cluster.hosts.clone();
    plan.parts.of_mut().push(FailoverSet { name, hosts, addresses, services });

    if let Some(witness) = cluster.witness {
        plan.parts.of_mut().push(NodesAndWitness([&cluster.hosts[..], &[witness]].concat()));
        if cluster.config.witness_kind() == Some(WitnessKind::Cloud) {
            plan.parts.of_mut().push(CloudService(witness));
        }
    }

    let index = plan.clusters().len() as u32;
    for (name, resource, address) in cluster.network_names() {
        let id = index << 16 | u32::from(resource.0);
        let alternatives = cluster.alternative_addresses(resource);
        let lacks_netbios = cluster.config.is_failover_cluster()
            && cluster.resource_with_address(address).is_some_and(|id| {
                matches!(cluster.kind(id), ResourceKind::IpAddress { netbios: false, .. })
            });
        let needs_dns_on = if lacks_netbios { cluster.hosts.clone() } else { Vec::new() };
        plan.parts.of_mut().push(VirtualServer {
            name,
            address,
            alternatives,
            needs_dns_on,
            nodes: cluster.hosts.clone(),
            id,
            state_now,
            serves_at,
            delays_requests_at,
        });
    }

    if let Some(settings) = wins {
        let servers = plan.parts.of_mut();
        cluster.wins = Some(servers.len());
        servers.push(ClusteredWins {
            name: cluster.wins_name(),
            path: cluster.wins_path(),
            address: cluster.wins_address(),
            hosts: cluster.hosts.clone(),
            subnets: cluster.subnets.clone(),
            settings,
        });
    }
}

/// Returns the current state of a Network Name resource. The low 16 bits of `id` are the resource
/// ID, and the high bits are the cluster's index.
fn state_now(id: u32, world: &World) -> VirtualServerState {
    let site = &world.clusters()[(id >> 16) as usize];
    let resource = ResourceId(id as u16);
    VirtualServerState {
        is_online: state_of(resource, site, world) == Some(ResourceState::Online)
            && crate::host::current::owner_host_of(resource, site, world)
                .is_some_and(|host| world.host(host).is_running()),
        address: address_of(resource, site, world),
    }
}
