//! Explains why a group stays on a node whose adapter for clients has failed.

use super::case::{Case, Reported};
use crate::history::NodeEvent;
use crate::host::access::Path;
use crate::keys::grammar::ClusterKeys;
use crate::machines::config::{NetworkRole, ResourceKind};
use crate::machines::events::ClusterEvent;
use crate::machines::profile::ClusterProfile;
use crate::machines::wire::{GroupId, NetworkId, NodeId};
use std::ops::Range;
use winstorm_base::SimTime;
use winstorm_language::document::quoted_key;
use winstorm_scenario::metrics::CauseKind::Setting;

const CODE: &str = "cluster.cut-unnoticed";

impl Case<'_, '_> {
    /// Returns a network of the clients of `group` on which a fault has cut the adapter of `node` throughout
    /// `period`, if the heartbeats of another node still passed at its end.
    pub(super) fn failed_adapter(
        &mut self,
        group: GroupId,
        node: NodeId,
        period: &Range<SimTime>,
    ) -> Option<NetworkId> {
        let host = self.plan.host(node);
        let mut cut = Vec::new();
        for fault in self.inquiry.faults() {
            if fault.from <= period.start && fault.until.is_none_or(|end| period.end <= end) {
                cut.extend(fault.cut_adapter(host, self.world));
            }
        }
        let subnets = &self.site.spec().subnets;
        let mut networks = self.networks_of_clients(group, node).into_iter();
        let network = networks.find(|network| cut.contains(&subnets[usize::from(network.0)]))?;
        for peer in self.plan.config.node_ids().filter(|&peer| peer != node) {
            let routes = self.heartbeats_to(node, peer, period.end);
            if routes.iter().any(|route| !self.inquiry.has_cause(route)) {
                return Some(network);
            }
        }
        None
    }

    /// Returns the networks through which clients use `group` on `node`.
    fn networks_of_clients(&self, group: GroupId, node: NodeId) -> Vec<NetworkId> {
        let mut networks = Vec::new();
        for (_, config) in self.resources().filter(|(_, config)| config.group == group) {
            if let ResourceKind::IpAddress { network, .. } = config.kind {
                networks.push(network);
            }
        }
        if networks.is_empty() {
            networks = self.plan.config.client_networks();
        }
        let access = &self.site.access;
        networks.retain(|network| {
            let subnet = Some(self.site.spec().subnets[usize::from(network.0)]);
            let mut cohorts = access.cohorts(group).iter();
            cohorts.any(|cohort| access.path(cohort, node, subnet, self.world) != Path::NoRoute)
        });
        networks
    }

    /// Reports why the cluster has left a group on `owner`, out of its clients' reach, throughout `period`.
    pub(super) fn no_failover(
        &mut self,
        group: GroupId,
        owner: NodeId,
        period: &Range<SimTime>,
    ) -> Option<Reported> {
        let events = self.history.until(period.end).on(owner);
        let mut during = events.clone().filter(|event| event.at >= period.start);
        if during.any(|event| event.group == Some(group) && event.failed().is_some()) {
            return None;
        }
        let network = self.failed_adapter(group, owner, period)?;
        let leaves =
            format!("The cluster leaves {} on {}", self.group_name(group), self.name(owner));
        let is_failure =
            |event: &NodeEvent| event.is_logged(&ClusterEvent::InterfaceFailed { network });
        match events.clone().rfind(is_failure) {
            Some(failure) if failure.at >= period.start => {
                let summary = format!(
                    "{leaves}: the node's interface counts as failed, but no IP address of the group has \
                     failed with it."
                );
                self.event(owner, CODE, summary)
            }
            // An earlier failure of the interface may still last.
            Some(_) => None,
            None => self.undetected_failure(owner, network, &leaves),
        }
    }

    /// Reports why `node` has not found that its interface on `network` has failed.
    fn undetected_failure(
        &mut self,
        node: NodeId,
        network: NetworkId,
        effect: &str,
    ) -> Option<Reported> {
        let config = &self.plan.config;
        let own = &config.networks[usize::from(network.0)];
        let mut reasons = Vec::new();
        let mut suspects = Vec::new();
        if own.role == NetworkRole::Client {
            reasons
                .push(format!("send no heartbeats on network {} (its role is client)", own.name));
            let key = format!("{}.{}", ClusterKeys::NETWORKS, quoted_key(&own.name));
            suspects.push(self.key(&key, "client", "all"));
        }
        let subnet = self.site.spec().subnets[usize::from(network.0)];
        if !config.profile.pings_gateway {
            reasons.push("ping no gateway (`pings_gateway` is false)".into());
            suspects.push(self.parameter(ClusterProfile::PINGS_GATEWAY, false, "true"));
        } else if self.inquiry.view.plan.routers_on(subnet).next().is_none() {
            reasons.push("have no gateway to ping".into());
        }

        let mut summary =
            format!("{effect}: it has not found that the node's interface has failed");
        if !reasons.is_empty() {
            summary += &format!(", and its nodes {}", reasons.join(" and "));
        }
        summary.push('.');
        if suspects.is_empty() {
            return self.event(node, CODE, summary);
        }
        self.report(node, Setting, CODE, summary, suspects)
    }
}
