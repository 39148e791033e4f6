//! Finds the clients of each group in the plan.

use crate::host::access::{Client, ClientSet, Site};
use crate::keys::plan::ClusterPlan;
use crate::machines::config::{ResourceKind, WitnessKind};
use crate::machines::wire::NetworkId;
use winstorm_base::{SortedMap, SortedSet};
use winstorm_scenario::{ConnectsTo, HostPlan, NamesWanted, Plan};
use winstorm_sim::net::SubnetId;
use winstorm_sim::{HostId, World};

/// Everything that the clients of a group follow from. A cluster may have thousands of groups, most of
/// which agree in this.
#[derive(Clone, Default, PartialEq, Eq, PartialOrd, Ord)]
struct Sources {
    listed: Vec<HostId>,
    workloads: Vec<usize>,
    /// The networks of the group's addresses.
    networks: Vec<NetworkId>,
}

/// Returns the distinct client sets of `cluster`, and for each group the index of its client set.
pub(crate) fn client_sets(
    cluster: &ClusterPlan,
    plan: &Plan,
    world: &World,
) -> (Vec<ClientSet>, Vec<usize>) {
    let mut client_sets = Vec::new();
    let mut known = SortedMap::new();
    let mut indices = Vec::new();
    for sources in sources_by_group(cluster, plan) {
        let index = *known.entry(sources.clone()).or_insert(client_sets.len());
        if index == client_sets.len() {
            let mut clients = named_clients(&sources, cluster, plan);
            if clients.is_empty() {
                clients = assumed_clients(&sources, cluster, plan, world);
            }
            let sites = sites(&clients, cluster, plan);
            client_sets.push(ClientSet { clients, workloads: sources.workloads, sites });
        }
        indices.push(index);
    }
    (client_sets, indices)
}

/// Returns `true` if the scenario names no client for some group of `cluster`.
pub(crate) fn assumes_clients(cluster: &ClusterPlan, plan: &Plan) -> bool {
    let all = sources_by_group(cluster, plan);
    all.iter().any(|sources| named_clients(sources, cluster, plan).is_empty())
}

fn sources_by_group(cluster: &ClusterPlan, plan: &Plan) -> Vec<Sources> {
    let mut all = Vec::new();
    for listed in &cluster.listed_clients {
        all.push(Sources { listed: listed.clone(), ..Sources::default() });
    }
    for resource in &cluster.config.resources {
        if let ResourceKind::IpAddress { network, .. } = resource.kind {
            all[usize::from(resource.group.0)].networks.push(network);
        }
    }

    let mut groups_by_name = SortedMap::new();
    for (name, resource, _) in cluster.network_names() {
        groups_by_name
            .insert(name.base().to_vec(), usize::from(cluster.resource(resource).group.0));
    }
    for (index, entry) in plan.workloads.iter().enumerate() {
        let facts = &entry.workload.facts;
        let looked_up = facts.of().flat_map(|NamesWanted(names)| names);
        let connected =
            facts.of().map(|to: &ConnectsTo| &plan.virtual_servers()[to.server.index()].name);
        for name in looked_up.chain(connected) {
            if let Some(&group) = groups_by_name.get(&name.base().to_vec()) {
                all[group].workloads.push(index);
            }
        }
    }

    // The administrators, who use the Cluster Group, are assumed to be where the other clients are.
    let (own, others) = all.split_first_mut().expect("the Cluster Group comes first");
    if own.listed.is_empty() && own.workloads.is_empty() {
        let mut hosts = SortedSet::new();
        for other in others {
            hosts.extend(ports_by_host(other, cluster, plan).into_keys());
        }
        own.listed = hosts.into_iter().collect();
    }
    all
}

fn named_clients(sources: &Sources, cluster: &ClusterPlan, plan: &Plan) -> Vec<Client> {
    let ports = ports_by_host(sources, cluster, plan);
    ports.into_iter().map(|(host, port)| Client::Named { host, port }).collect()
}

/// Returns the hosts that `sources` name, each with the port to which it connects, if it does.
fn ports_by_host(
    sources: &Sources,
    cluster: &ClusterPlan,
    plan: &Plan,
) -> SortedMap<HostId, Option<u16>> {
    let mut ports = SortedMap::from_iter(sources.listed.iter().map(|&host| (host, None)));
    for &index in &sources.workloads {
        let workload = &plan.workloads[index].workload;
        let port = workload.facts.of().next().map(|to: &ConnectsTo| to.port);
        for &host in &workload.hosts {
            // Lookups are often given to all hosts, which does not make a node a user of its own groups.
            if port.is_some() || !cluster.hosts.contains(&host) {
                let known = ports.entry(host).or_default();
                *known = port.or(*known);
            }
        }
    }
    ports
}

fn assumed_clients(
    sources: &Sources,
    cluster: &ClusterPlan,
    plan: &Plan,
    world: &World,
) -> Vec<Client> {
    let clouds = cluster.witness_servers.iter().filter(|(_, kind)| *kind == WitnessKind::Cloud);
    let mut excluded = SortedSet::new();
    for host in cluster.hosts.iter().copied().chain(clouds.map(|&(host, _)| host)) {
        excluded.extend(subnets_of(&plan.hosts[host.index()]));
    }
    let mut networks = sources.networks.clone();
    if networks.is_empty() {
        networks = cluster.config.client_networks();
    }

    let mut clients = Vec::new();
    for subnet in (0..plan.subnets.len() as u32).map(SubnetId) {
        let has_route = |network: &NetworkId| {
            world.net.is_reachable_without_faults(subnet, cluster.subnets[usize::from(network.0)])
        };
        let is_wanted = plan.subnets[subnet.index()].assumed_clients && !excluded.contains(&subnet);
        if is_wanted && networks.iter().any(has_route) {
            clients.push(Client::Assumed(subnet));
        }
    }
    // The loss of a site that is known only for its witness must not count as the loss of all clients.
    let in_sites: usize =
        sites(&clients, cluster, plan).iter().map(|site| site.clients.len()).sum();
    if in_sites == clients.len() {
        clients.push(Client::BesideOwner);
    }
    clients
}

/// Groups `clients` by site. A client without a site of its own is in the site of the nodes and the witness
/// on its subnet, if they agree. The site of any other host is ignored, because that host may be a bystander.
fn sites(clients: &[Client], cluster: &ClusterPlan, plan: &Plan) -> Vec<Site> {
    let site_of = |host| plan.failure_domains.site_of(host);
    let mut site_of_subnet = SortedMap::new();
    for host in cluster.hosts.iter().copied().chain(cluster.witness) {
        let Some(site) = site_of(host) else { continue };
        for subnet in subnets_of(&plan.hosts[host.index()]) {
            let known = site_of_subnet.entry(subnet).or_insert(Some(site));
            known.take_if(|known| *known != site);
        }
    }

    let mut by_name = SortedMap::<&str, Vec<usize>>::new();
    for (index, &client) in clients.iter().enumerate() {
        let own = client.host().and_then(site_of);
        if let Some(site) = own.or_else(|| *site_of_subnet.get(&client.subnet(plan)?)?) {
            by_name.entry(site).or_default().push(index);
        }
    }
    let mut sites = Vec::new();
    for (name, clients) in by_name {
        let nodes =
            cluster.config.node_ids().filter(|&node| site_of(cluster.host(node)) == Some(name));
        sites.push(Site { clients, nodes: nodes.collect() });
    }
    sites
}

fn subnets_of(host: &HostPlan) -> impl Iterator<Item = SubnetId> {
    host.interfaces.iter().map(|adapter| adapter.subnet).chain([host.subnet])
}
