//! Explains why a node of a failover cluster has left or cannot join. The votes are in [`super::quorum`].

use super::case::{Case, Reported};
use crate::history::{NodeEvent, NodeEventKind, Outage, describe_halt};
use crate::host::admin::ClusteredHost;
use crate::host::current::{member_service, service};
use crate::host::events::ClusterProtocolEvent::{HangTimedOut, Up};
use crate::keys::grammar::ClusterKeys;
use crate::machines::events::ClusterEvent;
use crate::machines::io::{ClusterObservation, HaltReason};
use crate::machines::membership::{HeartbeatTiming, RouteScope};
use crate::machines::node::PORT;
use crate::machines::profile::ClusterProfile;
use crate::machines::wire::{NetworkId, NodeId, NodeSet};
use winstorm_base::SimTime;
use winstorm_scenario::metrics::CauseKind::{Setting, Timer};
use winstorm_scenario::{Port, Unreachable};

impl Case<'_, '_> {
    /// Explains the halt `end` in a failover cluster. `halted` is a sentence without a period.
    pub(super) fn member_halted(
        &mut self,
        end: NodeEvent,
        why: HaltReason,
        halted: &str,
    ) -> Option<Reported> {
        use HaltReason::{LostMajority, WitnessOutdated, WitnessUnavailable};
        if matches!(why, LostMajority | WitnessOutdated | WitnessUnavailable)
            && self.lost_quorum(end, why, halted).is_some()
        {
            return Some(Reported);
        }
        let (code, reason) = match why {
            HaltReason::Pruned => (
                "cluster.pruned",
                "every member must reach every other, and the cluster kept a set of nodes that do",
            ),
            HaltReason::NewerCluster | HaltReason::NewerDatabase => {
                ("cluster.superseded", describe_halt(why))
            }
            _ => ("cluster.service-halted", describe_halt(why)),
        };
        self.event(end.node, code, format!("{halted}: {reason}."));
        let has_other_cause = matches!(
            why,
            HaltReason::Evicted
                | HaltReason::CannotStart
                | HaltReason::DatabaseNotWritten
                | HaltReason::DatabaseStalled
        );
        if !has_other_cause {
            self.lost_routes(end.node, self.plan.config.node_ids().collect(), end.at);
        }
        Some(Reported)
    }

    /// Explains why the cluster service of `node` runs and is no member, if something keeps it out.
    pub(super) fn kept_out(&mut self, node: NodeId) -> Option<Reported> {
        let history = self.history;
        let name = self.name(node);
        let own = service(self.plan.host(node), self.world)?;
        let member = member_service(self.site, self.world);
        if own.switches().prevent_quorum && member.is_none() {
            let summary = format!(
                "{name} was started with `preventquorum`, so it may only join a cluster, and none is running."
            );
            let suspect = self.key(ClusterKeys::SWITCHES, r#"["preventquorum"]"#, "[]");
            let suspect = self.plan.switches.prevent_quorum.then_some(suspect);
            return self.report(node, Setting, "cluster.quorum-prevented", summary, suspect);
        }
        let start = history.on(node).rfind(|event| event.kind == NodeEventKind::Service(Up))?;
        // Whatever kept such a node from joining earlier, it now lacks a cluster to join.
        if member.is_none() && self.starts_without_database(start) {
            return self.not_formed(start);
        }
        let mut since_start = history.on(node).rev().take_while(|event| event.index >= start.index);
        since_start.find_map(|event| self.obstacle(event))
    }

    /// Explains what keeps a starting node out of the cluster, if `event` reports that.
    pub(super) fn obstacle(&mut self, event: NodeEvent) -> Option<Reported> {
        let node = event.node;
        if let Some(ClusterObservation::Quarantined(other)) = event.kind.observed() {
            return self.quarantined(other);
        }
        if !event.is_logged(&ClusterEvent::JoinNoHeartbeats) {
            return self.not_formed(event);
        }
        let summary = format!(
            "{} cannot join, because it reaches only some of the members (event 1572).",
            self.name(node)
        );
        self.event(node, "cluster.join-incomplete", summary);
        self.lost_routes(node, self.plan.config.node_ids().collect(), event.at);
        Some(Reported)
    }

    /// Reports what separated `node` from a running one of `peers` just before `until`, if anything did.
    pub(super) fn lost_routes(
        &mut self,
        node: NodeId,
        peers: NodeSet,
        until: SimTime,
    ) -> Option<Reported> {
        for peer in peers.except(node).iter() {
            // A peer that has halted may have done so because of the same fault.
            let is_running = self
                .last_start_or_stop(peer, until)
                .is_some_and(|event| !event.is_departure() || event.is_halt());
            let questions = self.heartbeats_to(node, peer, until);
            // One working route is enough for heartbeats.
            if is_running && questions.iter().all(|question| self.inquiry.has_cause(question)) {
                return self.inquiry.ask(questions.first()?).map(|_| Reported);
            }
        }
        None
    }

    /// Reports that an IP Address on `network` failed in `event` because the cluster has declared the
    /// interface failed. `failed` is a sentence without a period.
    pub(super) fn interface_failed(
        &mut self,
        event: NodeEvent,
        network: NetworkId,
        failed: &str,
    ) -> Option<Reported> {
        let node = event.node;
        let summary = format!(
            "{failed}: the node is alone on network {} and reaches no other node from there, so the cluster \
             counts its interface as failed (event 1127).",
            self.plan.config.networks[usize::from(network.0)].name
        );
        self.event(node, "cluster.interface-failed", summary);
        for peer in self.plan.config.node_ids().filter(|&peer| peer != node) {
            let questions = self.heartbeats_to(node, peer, event.at);
            if questions.iter().any(|question| self.inquiry.ask(question).is_some()) {
                break;
            }
        }
        Some(Reported)
    }

    /// Blames the timers of the slowest route of `node`. `effect` is a sentence without a period that states
    /// the delay.
    pub(super) fn slow_route(&mut self, node: NodeId, effect: &str) -> Option<Reported> {
        use ClusterProfile as P;
        let HeartbeatTiming { delay, threshold, scope } =
            HeartbeatTiming::slowest(&self.plan.config, node)?;
        let (delay_key, threshold_key) = match scope {
            RouteScope::SameSubnet => (P::SAME_SUBNET_DELAY, P::SAME_SUBNET_THRESHOLD),
            RouteScope::CrossSubnet => (P::CROSS_SUBNET_DELAY, P::CROSS_SUBNET_THRESHOLD),
            RouteScope::CrossSite => (P::CROSS_SITE_DELAY, P::CROSS_SITE_THRESHOLD),
        };
        let summary = format!(
            "{effect}: a node counts as down only after {threshold} missed heartbeats (`{threshold_key}`), \
             which are sent every {delay} (`{delay_key}`)."
        );
        let fewer = if threshold > 5 { "5" } else { "3" };
        let suspects = [
            self.parameter(threshold_key, threshold, fewer),
            self.timer(delay_key, delay, "500ms"),
        ];
        self.report(node, Timer, "cluster.slow-detection", summary, suspects)
    }

    /// Returns the last event until the time `at` by which `node` began or ceased to work for the cluster.
    pub(super) fn last_start_or_stop(&self, node: NodeId, at: SimTime) -> Option<NodeEvent> {
        let mut earlier = self.history.on(node).filter(|event| event.at <= at);
        earlier.rfind(|event| {
            event.is_departure()
                || matches!(event.kind, NodeEventKind::Service(Up) | NodeEventKind::Resumed)
        })
    }

    /// Explains the latest quarantine of `node`.
    pub(super) fn quarantined(&mut self, node: NodeId) -> Option<Reported> {
        let event =
            self.history.events().rfind(|event| event.is(ClusterObservation::Quarantined(node)))?;
        let threshold = self.plan.config.profile.quarantine_threshold;
        let duration = self.plan.config.profile.quarantine_duration;
        let summary = format!(
            "{} was quarantined at {}, because its exits within an hour reached {threshold} \
             (`quarantine_threshold`). It may not join for {duration} (`quarantine_duration`), unless it is \
             started with `clearquarantine`.",
            self.name(node),
            event.at
        );
        let suspects = [
            self.parameter(ClusterProfile::QUARANTINE_THRESHOLD, threshold, "0"),
            self.timer(ClusterProfile::QUARANTINE_DURATION, duration, "1min"),
        ];
        self.report(node, Setting, "cluster.quarantined", summary, suspects)
    }

    /// Returns a question about the heartbeats from `node` to each address of `peer` just before `until`.
    fn heartbeats_to(&self, node: NodeId, peer: NodeId, until: SimTime) -> Vec<Unreachable> {
        let config = &self.plan.config;
        let since = SimTime(until.0.saturating_sub(HeartbeatTiming::removal_time(config, node).0));
        let address = |network: NetworkId| config.node(peer)?.addresses[usize::from(network.0)];
        let question = |to| Unreachable {
            from: self.plan.host(node),
            to,
            port: Port::Udp(PORT),
            since,
            until,
        };
        config.internal_networks().filter_map(address).map(question).collect()
    }

    /// Explains an outage that lasted because the cluster service of the group's owner hung.
    pub(super) fn hung_owner(&mut self, outage: Outage) -> Option<Reported> {
        let node = outage.node;
        let is_hung =
            outage.until.is_none() && self.world.host(self.plan.host(node)).cluster()?.hung;
        let during =
            self.history.on(node).filter(|own| own.at > outage.from && outage.contains(own.at));
        let mut as_owner =
            during.take_while(|own| !own.is(ClusterObservation::GroupGiven(outage.group)));
        let was_ended =
            as_owner.any(|own| matches!(own.kind, NodeEventKind::Service(HangTimedOut)));
        if !self.plan.config.is_failover_cluster() || !is_hung && !was_ended {
            return None;
        }
        let timeout = self.plan.config.profile.clus_svc_hang_timeout;
        let summary = format!(
            "The cluster service on {} hung, and keeps its groups until it is ended after {timeout}.",
            self.name(node)
        );
        let suspect = self.timer(ClusterProfile::CLUS_SVC_HANG_TIMEOUT, timeout, "30s");
        self.report(node, Timer, "cluster.hung-service", summary, [suspect])
    }
}
