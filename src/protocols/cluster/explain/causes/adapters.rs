//! Explains why a group stays on a node whose adapter for clients has failed.

use super::case::{Case, Reported};
use super::owners::INTERFACE_FAILED;
use crate::history::NodeEventKind;
use crate::machines::profile::ClusterProfile;
use crate::machines::wire::{GroupId, NodeId};
use std::ops::Range;
use winstorm_base::SimTime;
use winstorm_scenario::metrics::CauseKind::Setting;

const CODE: &str = "cluster.cut-unnoticed";

impl Case<'_, '_> {
    /// Returns `true` if some, but not all, routes from `node` to another node were cut just before `at`.
    pub(super) fn misses_peer_on_one_network(&mut self, node: NodeId, at: SimTime) -> bool {
        for peer in self.plan.config.node_ids().filter(|&peer| peer != node) {
            let routes = self.heartbeats_to(node, peer, at);
            let cut = routes.iter().filter(|route| self.inquiry.has_cause(*route)).count();
            if 0 < cut && cut < routes.len() {
                return true;
            }
        }
        false
    }

    /// Reports why the cluster has left a group on `owner`, out of its clients' reach, throughout `period`.
    pub(super) fn left_behind_adapter(
        &mut self,
        group: GroupId,
        owner: NodeId,
        period: &Range<SimTime>,
    ) -> Option<Reported> {
        let during = self.history.until(period.end).since(period.start);
        let mut events = during.filter(|event| event.node == owner);
        let has_reacted =
            events.clone().any(|own| own.group == Some(group) && own.failed().is_some());
        if has_reacted || !self.misses_peer_on_one_network(owner, period.end) {
            return None;
        }
        let leaves =
            format!("The cluster leaves {} on {}", self.group_name(group), self.name(owner));
        if events.any(|event| event.kind == NodeEventKind::Logged(INTERFACE_FAILED)) {
            let summary = format!(
                "{leaves}: the node's interface counts as failed, but no IP address of the group has failed \
                 with it."
            );
            return self.event(owner, CODE, summary);
        }
        // An earlier failure of the interface may still last.
        let mut earlier = self.history.until(period.start).on(owner);
        if earlier.any(|event| event.kind == NodeEventKind::Logged(INTERFACE_FAILED)) {
            return None;
        }

        let unnoticed = format!("{leaves}: it has not found that the node's interface has failed");
        if self.plan.config.profile.pings_gateway {
            let plan = self.inquiry.view.plan;
            let mut subnets = self.site.spec().subnets.iter();
            let has_gateway = subnets.any(|&subnet| plan.routers_on(subnet).next().is_some());
            let reason = if has_gateway { "" } else { ", and its nodes have no gateway to ping" };
            return self.event(owner, CODE, format!("{unnoticed}{reason}."));
        }
        let summary =
            format!("{unnoticed}, and its nodes ping no gateway (`pings_gateway` is false).");
        let pings = [self.parameter(ClusterProfile::PINGS_GATEWAY, false, "true")];
        self.report(owner, Setting, CODE, summary, pings)
    }
}
