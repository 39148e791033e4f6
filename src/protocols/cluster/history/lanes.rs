//! Marks the lanes of the nodes and the witness of a failover cluster with their states and votes.

use super::inspector::{ClusterInspector, ClusterStateView};
use crate::host::current::{has_quorum, is_quarantined};
use crate::host::events::ClusterProtocolEvent;
use crate::host::events::ClusterProtocolEvent::{Down, Observed, Up};
use crate::machines::config::Witness;
use crate::machines::io::{ClusterObservation, ResourceState};
use crate::machines::node::ClusterNode;
use crate::machines::wire::{NodeId, NodeSet};
use winstorm_scenario::Recording;
use winstorm_scenario::metrics::LaneTone;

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
    let spec = now.site.spec();
    if spec.witnesses.is_empty() {
        return;
    }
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
        Observed(ClusterObservation::QuorumConfigured(settings))
            if has_quorum(node, now.site, now.world) =>
        {
            let current = spec.server_of(settings.witness).map(|server| server.host);
            for former in spec.witnesses.iter().filter(|server| Some(server.host) != current) {
                run.set_lane_state(former.host, "witness", None);
            }
            return;
        }
        _ => return,
    };
    let Some(server) = now.database(node).and_then(|database| spec.witness_in(database)) else {
        return;
    };
    let (tone, label) = if is_failed {
        (LaneTone::Troubled, "failed witness")
    } else if now.votes(node).witness == Witness::Voter {
        (LaneTone::Serving, "witness with a vote")
    } else {
        (LaneTone::Serving, "witness without a vote")
    };
    run.set_lane_state(server.host, "witness", Some((tone, label.into())));
}
