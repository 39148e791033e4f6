//! The state tables of a failover cluster: the votes of its nodes and of its witness.

use crate::host::current::{
    is_quarantined, member_service, owner_host_of, quorum_settings, service, state_of,
    stored_database, votes,
};
use crate::host::site::ClusterSite;
use crate::keys::describe::witness_noun;
use crate::machines::config::{Witness, WitnessKind};
use winstorm_base::keyword_of;
use winstorm_scenario::HostView;
use winstorm_scenario::metrics::{StateTableHeader, StateTables};

const NODES: StateTableHeader = (
    "failover cluster nodes",
    &["service", "members", "site", "node weight", "current vote", "paxos tag"],
);

const WITNESS: StateTableHeader =
    ("cluster witness", &["cluster", "kind", "state", "owner", "current vote"]);

/// Adds the row of a node.
pub(crate) fn node_row(view: &HostView<'_>, site: &ClusterSite, out: &mut StateTables) {
    let config = &site.spec().config;
    let node = config
        .node_ids()
        .find(|&node| site.host(node) == Some(view.me))
        .expect("the host is a node");
    let service = service(view.me, view.world);
    let mut members = "-".to_string();
    let state = match service {
        Some(service) if service.is_member() => {
            let hosts = service.members().iter().filter_map(|member| site.host(member));
            members = Vec::from_iter(hosts.map(|host| view.plan.name_of(host))).join(" ");
            if service.switches().force_quorum.is_some() {
                "member under forced quorum"
            } else if service.is_paused(node) {
                "paused member"
            } else {
                "member"
            }
        }
        _ if is_quarantined(node, view.at, site, view.world) => "quarantined",
        Some(_) if member_service(site, view.world).is_none() => "waiting for quorum",
        Some(_) => "not a member",
        None => "stopped",
    };
    let record = match service {
        Some(service) => Some(service.database().quorum),
        None => stored_database(view.me, view.world).map(|database| database.quorum),
    };
    // A node that is down still has its old vote on its disk, but the cluster may have taken it away.
    let voters = match service.filter(|service| service.is_member()) {
        Some(member) => member.votes().voters,
        None => votes(site, view.world).voters,
    };
    let place = config.node(node).and_then(|node| node.site.as_deref()).unwrap_or("-");
    let weight = u8::from(!quorum_settings(site, view.world).unweighted.contains(node));
    let tag = record.map_or("-".into(), |record| record.tag.to_string());
    out.row(NODES, &[&state, &members, &place, &weight, &u8::from(voters.contains(node)), &tag]);
}

/// Adds the row of the witness, if the host is one of its servers or a node, and the row is not there yet.
pub(crate) fn witness_row(view: &HostView<'_>, site: &ClusterSite, out: &mut StateTables) {
    let spec = site.spec();
    let config = &spec.config;
    let Some(id) = config.witness_resource() else { return };
    if !spec.hosts.contains(&view.me) && spec.witnesses.iter().all(|server| server.host != view.me)
    {
        return;
    }
    let (server, kind) =
        match (spec.server_of(quorum_settings(site, view.world).witness), config.witness_disk()) {
            (Some(server), _) => (Some(server.host), server.kind),
            (None, Some(disk)) => (None, WitnessKind::Disk(disk)),
            (None, None) => return,
        };
    let mut rows =
        out.tables.iter().filter(|table| table.head == WITNESS).flat_map(|table| &table.rows);
    if rows.any(|row| row[1] == config.name) {
        return;
    }
    let state = keyword_of(state_of(id, site, view.world).unwrap_or_default());
    let owner = owner_host_of(id, site, view.world).map_or("none", |host| view.plan.name_of(host));
    let vote = u8::from(votes(site, view.world).witness == Witness::Voter);
    let place = server.map_or("shared disk", |host| view.plan.name_of(host));
    let host = std::mem::replace(&mut out.host, place.into());
    out.row(WITNESS, &[&config.name, &witness_noun(kind), &state, &owner, &vote]);
    out.host = host;
}
