//! Clustered WINS servers: their configuration, and how a scenario refers to them.

use super::refs::group_key;
use crate::ResourceKind;
use crate::model::plan::{ClusterPlan, ClusterPlanExt};
use std::net::Ipv4Addr;
use winstorm_netbios::wins::model::plan::{ClusteredWins, WinsPlanExt};
use winstorm_netbios::wins::model::server_config::read_wins_server;
use winstorm_netbios::wins::model::warnings::warn_unused_partner_settings;
use winstorm_scenario::document::Table;
use winstorm_scenario::{PlanBuilder, WorldPlan};
use winstorm_sim::HostId;

/// Reads the partners, parameters and mappings of each cluster's WINS server.
pub(crate) fn clustered_servers(builder: &mut PlanBuilder<'_>) {
    for (place, table) in wins_tables(builder) {
        let cluster = &builder.plan.clusters()[place];
        let nodes = cluster.hosts.clone();
        let own = nodes.iter().find(|h| builder.plan.own_wins(**h).is_some());
        if let Some((host, node)) = own.copied().zip(table.get("type")) {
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
            read_wins_server(builder, [first, node], &mut wins, table.inner("server"));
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
    for (place, table) in wins_tables(builder) {
        let cluster = &builder.plan.clusters()[place];
        let is_fixed = !builder.is_varied(&format!("cluster.{}", cluster.name));
        if let Some(&host) = cluster.hosts.first().filter(|_| is_fixed) {
            warn_unused_partner_settings(builder, host, table.inner("server"));
        }
    }
}

/// Returns the tables of the WINS resources, each with the index of its cluster.
pub(crate) fn wins_tables<'a>(builder: &PlanBuilder<'a>) -> Vec<(usize, &'a Table)> {
    let clusters = builder.named("cluster").iter().filter_map(|entry| entry.node.table());
    let mut found = Vec::new();
    for (place, cluster) in clusters.enumerate() {
        let wins =
            super::resource_tables(cluster).filter(|table| table.text("type") == Some("wins"));
        found.extend(wins.map(|table| (place, table)));
    }
    // A second WINS resource in a cluster has already been reported, and a rejected one has no
    // server.
    found.dedup_by_key(|(place, _)| *place);
    found
        .retain(|(place, _)| builder.plan.clusters().get(*place).is_some_and(|c| c.wins.is_some()));
    found
}

/// Finds the clustered WINS server that `text` refers to, and returns the first node of its
/// cluster.
///
/// `text` may be the server's address, a network name in its group, the group's name or the
/// resource's name. A group or resource name may be prefixed with the cluster's name.
pub(crate) fn clustered_server(plan: &WorldPlan, text: &str) -> Option<HostId> {
    let text = text.trim();
    let address = text.parse::<Ipv4Addr>().ok();
    let all = plan.clusters().iter().filter(|cluster| cluster.wins.is_some());
    let mut fitting = all.filter(|cluster| {
        let Some(id) = cluster.wins_resource() else { return false };
        let resources = &cluster.config.resources;
        let own = &resources[usize::from(id.0)];
        if address.is_some() {
            return address == cluster.wins_address();
        }
        let is_name = resources.iter().filter(|r| r.group == own.group).any(|r| {
            matches!(&r.kind, ResourceKind::NetworkName { name } if name.eq_ignore_ascii_case(text))
        });
        let group = group_key(&cluster.config.groups[usize::from(own.group.0)].name);
        let key = own.name.rsplit('/').next().unwrap_or_default();
        let rest = text.strip_prefix(&cluster.name).and_then(|rest| rest.strip_prefix('/'));
        let rest = rest.unwrap_or(text);
        is_name || rest == group || rest == key || rest == format!("{group}/{key}")
    });
    let found = fitting.next()?.hosts.first().copied();
    // A name that two clusters use is ambiguous and needs the cluster prefix.
    fitting.next().is_none().then_some(found).flatten()
}
