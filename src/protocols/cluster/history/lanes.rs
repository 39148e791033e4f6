//! The votes and the witness of a failover cluster in the state tables and the lanes.

use super::inspector::{ClusterInspector, ClusterStateView};
use crate::host::current::{
    has_quorum, is_quarantined, member_service, owner_host_of, service, state_of, stored_database,
    votes,
};
use crate::host::events::ClusterProtocolEvent;
use crate::host::events::ClusterProtocolEvent::{Down, Observed, Up};
use crate::host::site::ClusterSite;
use crate::keys::describe::witness_noun;
use crate::machines::config::Witness;
use crate::{ClusterNode, ClusterObservation, NodeId, NodeSet, ResourceState};
use winstorm_base::keyword_of;
use winstorm_scenario::metrics::{LaneTone, StateTableHeader, StateTables};
use winstorm_scenario::{HostView, Recording};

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
    let weight = u8::from(!config.unweighted_nodes().contains(node));
    let tag = record.map_or("-".into(), |record| record.tag.to_string());
    out.row(NODES, &[&state, &members, &place, &weight, &u8::from(voters.contains(node)), &tag]);
}

/// Adds the row of the witness, if the host is its server or a node, and the row is not there yet.
pub(crate) fn witness_row(view: &HostView<'_>, site: &ClusterSite, out: &mut StateTables) {
    let spec = site.spec();
    let config = &spec.config;
    let Some((id, kind)) = config.witness_resource().zip(config.witness_kind()) else { return };
    let server = spec.witness.as_ref().map(|server| server.host);
    let mut rows =
        out.tables.iter().filter(|table| table.head == WITNESS).flat_map(|table| &table.rows);
    if server != Some(view.me) && !spec.hosts.contains(&view.me)
        || rows.any(|row| row[1] == config.name)
    {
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

/// Updates the lanes after an event on `node`. One node decides for its whole view, so an event may change
/// the lanes of other nodes.
pub(super) fn mark_lanes(
    event: ClusterProtocolEvent,
    node: NodeId,
    now: &ClusterStateView,
    run: &mut Recording<'_>,
) {
    use ClusterObservation::{
        ArbitrationBegan, FormingFailed, Quarantined, QuorumAchieved, RegroupBegan, Reloaded,
        VotesAssigned, VotesCounted,
    };
    mark_witness(event, node, now, run);
    let mut mark = |nodes: NodeSet, tone, label: &str| {
        for node in nodes.iter() {
            run.set_lane_state(now.plan.host(node), "cluster", Some((tone, label.into())));
        }
    };
    let me = NodeSet::only(node);
    let is_member = || now.service(node).is_some_and(ClusterNode::is_member);
    match event {
        Up if is_quarantined(node, now.at, now.site, now.world) => {
            mark(me, LaneTone::Troubled, "quarantined")
        }
        Up => mark(me, LaneTone::On, "joining"),
        Down(_) => mark(me, LaneTone::Troubled, "cluster service stopped"),
        Observed(Quarantined(other)) => {
            mark(NodeSet::only(other), LaneTone::Troubled, "quarantined")
        }
        Observed(RegroupBegan) if is_member() => mark(me, LaneTone::Troubled, "regrouping"),
        Observed(ArbitrationBegan { .. }) => {
            mark(now.members(node), LaneTone::Troubled, "competing for the witness")
        }
        Observed(FormingFailed(_) | VotesCounted { .. }) if now.members(node).is_empty() => {
            mark(me, LaneTone::Troubled, "waiting for quorum")
        }
        Observed(QuorumAchieved { .. }) if is_member() => {
            mark_members(now.members(node), node, now, run)
        }
        // A pause changes the database.
        Observed(VotesAssigned { .. } | Reloaded(None)) if is_member() => {
            mark_members(me, node, now, run)
        }
        _ => {}
    }
}

/// Shows in the lanes of `members` whether they have a vote and are paused, as far as `node` knows.
fn mark_members(members: NodeSet, node: NodeId, now: &ClusterStateView, run: &mut Recording<'_>) {
    let Some(service) = now.service(node) else { return };
    for member in members.iter() {
        let vote = if service.votes().voters.contains(member) { "with" } else { "without" };
        let state = if service.is_paused(member) {
            (LaneTone::On, format!("paused member {vote} a vote"))
        } else {
            (LaneTone::Serving, format!("member {vote} a vote"))
        };
        run.set_lane_state(now.plan.host(member), "cluster", Some(state));
    }
}

/// Updates the lane of the server of a file share or cloud witness after an event on `node`.
fn mark_witness(
    event: ClusterProtocolEvent,
    node: NodeId,
    now: &ClusterStateView,
    run: &mut Recording<'_>,
) {
    let Some(host) = now.plan.witness else { return };
    // A node on the losing side of a partition cannot reach a witness that serves the winner well.
    if !has_quorum(node, now.site, now.world)
        && now.plan.config.node_ids().any(|other| has_quorum(other, now.site, now.world))
    {
        return;
    }
    let is_failed = match event {
        Observed(ClusterObservation::VotesAssigned { .. }) => {
            now.database(node).is_some_and(|database| database.quorum.votes.is_witness_failed)
        }
        Observed(ClusterObservation::Resource {
            resource,
            state: state @ (ResourceState::Online | ResourceState::Failed),
        }) if now.plan.config.witness_resource() == Some(resource) => {
            state == ResourceState::Failed
        }
        _ => return,
    };
    let (tone, label) = if is_failed {
        (LaneTone::Troubled, "failed witness")
    } else if now.votes(node).witness == Witness::Voter {
        (LaneTone::Serving, "witness with a vote")
    } else {
        (LaneTone::Serving, "witness without a vote")
    };
    run.set_lane_state(host, "witness", Some((tone, label.into())));
}
