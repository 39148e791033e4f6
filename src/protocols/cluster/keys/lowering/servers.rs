//! Clustered WINS servers: their configuration, and how a scenario refers to them.

use crate::keys::grammar::{ClusterKeys, ClusterScenarioKeys, ResourceKeys};
use crate::keys::plan::{ClusterPlan, ClusterPlanExt, group_key};
use crate::machines::config::ResourceKind;
use crate::machines::resource_type::ResourceType;
use winstorm_language::Keys;
use winstorm_netbios::keys::servers::{ClusteredWins, WinsPlanExt};
use winstorm_netbios::keys::wins::plan::{WINS_SERVICE, use_published_rates};
use winstorm_netbios::keys::wins::server_config::read_wins_server;
use winstorm_netbios::keys::wins::warnings::warn_unused_partner_settings;
use winstorm_scenario::{NameServer, PlanBuilder, WorldPlan};

/// Reads the partners, parameters and mappings of each cluster's WINS server.
pub(crate) fn clustered_servers(builder: &mut PlanBuilder<'_>) {
    for WinsResource { place, keys } in wins_resources(builder) {
        let cluster = &builder.plan.clusters()[place];
        let nodes = cluster.hosts.clone();
        let own = nodes.iter().find(|host| builder.plan.own_wins(**host).is_some());
        if let Some((host, node)) = own.copied().zip(keys.r#type.item()) {
            let name = builder.plan.name_of(host);
            let message = format!("node `{name}` already runs its own WINS server");
            let hint = "a host can run only one WINS server: the clustered one or its own";
            builder.out.refuse(node.span, message, hint);
            continue;
        }
        // A cluster without nodes has been reported.
        let (Some(index), Some(&first)) = (cluster.wins, nodes.first()) else { continue };
        // Even without a `server` table, the nodes' registries may hold settings.
        let fresh = builder.plan.parts.of::<ClusteredWins>()[index].settings.clone();
        let mut at_nodes = Vec::new();
        for node in nodes {
            let mut wins = fresh.clone();
            read_wins_server(builder, [first, node], &mut wins, keys.properties.server);
            at_nodes.push(wins);
        }
        let cluster = &mut builder.plan.parts.of_mut::<ClusterPlan>()[place];
        // Assume that the administrator configured the server on the group's preferred node.
        let group = cluster.wins_resource().map(|id| cluster.resource(id).group);
        let group = group.map(|group| &cluster.config.groups[usize::from(group.0)]);
        let node = group.and_then(|group| group.preferred_owners.first());
        let settings = at_nodes.get(node.map_or(0, |node| usize::from(node.0) - 1)).cloned();
        cluster.wins_at_nodes = at_nodes;
        if let Some(settings) = settings {
            builder.plan.parts.of_mut::<ClusteredWins>()[index].settings = settings;
        }
    }
}

/// Reports settings of clustered WINS servers that have no effect.
pub(crate) fn check_ineffective_cluster_settings(builder: &mut PlanBuilder<'_>) {
    for WinsResource { place, keys } in wins_resources(builder) {
        let cluster = &builder.plan.clusters()[place];
        let is_fixed = !builder.is_varied(&format!("cluster.{}", cluster.name));
        if let Some(&host) = cluster.hosts.first()
            && is_fixed
        {
            warn_unused_partner_settings(builder, host, keys.properties.server);
        }
    }
}

/// A resource of the type `wins`.
struct WinsResource<'a> {
    /// The index of the resource's cluster.
    place: usize,
    keys: ResourceKeys<'a>,
}

/// Returns the resource of each clustered WINS server.
fn wins_resources<'a>(builder: &PlanBuilder<'a>) -> Vec<WinsResource<'a>> {
    let tables =
        builder.named(ClusterScenarioKeys::CLUSTER).iter().filter_map(|entry| entry.node.table());
    let mut found = Vec::new();
    for (place, table) in tables.enumerate() {
        // A rejected resource has no server.
        if builder.plan.clusters().get(place).is_none_or(|cluster| cluster.wins.is_none()) {
            continue;
        }
        // A second WINS resource in a cluster has already been reported.
        let is_wins = |keys: &ResourceKeys<'_>| keys.r#type.value == Some(ResourceType::Wins);
        if let Some(keys) = super::resources_in(&ClusterKeys::read(table)).find(is_wins) {
            found.push(WinsResource { place, keys });
        }
    }
    found
}

/// Describes the WINS server of `cluster`, if it has one.
///
/// A scenario may refer to the server by its address, a network name in its group, the group's name
/// or the resource's name. A group or resource name may be prefixed with the cluster's name.
pub(super) fn describe_clustered_server(plan: &mut WorldPlan, cluster: &ClusterPlan) {
    let Some(id) = cluster.wins.and(cluster.wins_resource()) else { return };
    // A cluster without nodes has been reported.
    let Some(&host) = cluster.hosts.first() else { return };
    for &node in &cluster.hosts {
        plan.add_service_to_host(node, WINS_SERVICE);
    }
    use_published_rates(plan, host);

    let own = cluster.resource(id);
    let mut network_names = Vec::new();
    for resource in &cluster.config.resources {
        if resource.group == own.group
            && let ResourceKind::NetworkName { name, .. } = &resource.kind
        {
            network_names.push(name.to_string());
        }
    }
    let group = group_key(&cluster.config.groups[usize::from(own.group.0)].name);
    let key = own.name.rsplit('/').next().unwrap_or_default();
    let mut aliases = Vec::from_iter(cluster.wins_address().map(|address| address.to_string()));
    for alias in [group.to_string(), key.to_string(), format!("{group}/{key}")] {
        aliases.push(format!("{}/{alias}", cluster.name));
        aliases.push(alias);
    }
    let name = plan.server_name(host);
    let address = plan.server_address(host);
    plan.name_servers.push(NameServer { host, name, address, network_names, aliases });
}
