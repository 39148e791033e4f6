//! The WINS servers of clusters: how they are set up, and how a file names them.

use super::refs::group_key;
use crate::cluster::ResourceKind;
use crate::cluster::world::plan::ClusterPlan;
use crate::scenario::document::Table;
use crate::scenario::{Build, HostRef, WorldPlan};
use std::net::Ipv4Addr;

impl<'a> Build<'a> {
    /// Partners, parameters and mappings of each cluster's WINS server.
    pub(crate) fn clustered_servers(&mut self) {
        for (place, table) in self.wins_tables() {
            let cluster = &self.plan.clusters()[place];
            let nodes = cluster.hosts.clone();
            let own = nodes.iter().find(|h| self.plan.own_wins(**h).is_some());
            if let Some((host, node)) = own.copied().zip(table.get("type")) {
                let name = self.plan.name_of(host);
                let message = format!("node `{name}` runs a WINS server of its own");
                let hint = "a machine runs one: that of the cluster, or its own";
                self.out.refuse(node.span, message, hint);
                continue;
            }
            let (Some(fresh), Some(&first)) = (cluster.wins.clone(), nodes.first()) else {
                continue;
            };
            // Without a table the registries may say something all the same.
            let mut at_nodes = Vec::new();
            for node in nodes {
                let mut wins = fresh.clone();
                self.server([first, node], &mut wins, table.inner("server"));
                at_nodes.push(wins);
            }
            let cluster = &mut self.plan.parts.of_mut::<ClusterPlan>()[place];
            // Who set the server up did it where its group is to be.
            let group =
                cluster.wins_resource().map(|id| cluster.config.resources[usize::from(id.0)].group);
            let group = group.map(|group| &cluster.config.groups[usize::from(group.0)]);
            let node = group.and_then(|group| group.preferred_owners.first());
            cluster.wins = at_nodes.get(node.map_or(0, |node| usize::from(node.0) - 1)).cloned();
            cluster.wins_at_nodes = at_nodes;
        }
    }

    /// What these servers are told without effect.
    pub(crate) fn idle_at_clusters(&mut self) {
        for (place, table) in self.wins_tables() {
            let cluster = &self.plan.clusters()[place];
            let stays = !self.changes(&format!("cluster.{}", cluster.name));
            if let Some(&host) = cluster.hosts.first().filter(|_| stays) {
                self.idle_at_server(host, table.inner("server"));
            }
        }
    }

    /// The tables of WINS resources, each with the place of its cluster.
    pub(crate) fn wins_tables(&self) -> Vec<(usize, &'a Table)> {
        let clusters = self.named("cluster").iter().filter_map(|entry| entry.node.table());
        let mut found = Vec::new();
        for (place, cluster) in clusters.enumerate() {
            let wins =
                super::resource_tables(cluster).filter(|table| table.text("type") == Some("wins"));
            found.extend(wins.map(|table| (place, table)));
        }
        // A second one in a cluster has been reported, and a refused one is no server.
        found.dedup_by_key(|(place, _)| *place);
        found.retain(|(place, _)| {
            self.plan.clusters().get(*place).is_some_and(|c| c.wins.is_some())
        });
        found
    }
}

impl WorldPlan {
    /// The clustered WINS server that a text names: by its address, a network name of its group, its group
    /// or its resource, the latter two with the cluster in front if need be.
    pub(crate) fn clustered_server(&self, text: &str) -> Option<HostRef> {
        let text = text.trim();
        let address = text.parse::<Ipv4Addr>().ok();
        let all = self.clusters().iter().filter(|cluster| cluster.wins.is_some());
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
        // A word that two clusters use names neither: it needs the cluster in front.
        fitting.next().is_none().then_some(found).flatten()
    }
}
