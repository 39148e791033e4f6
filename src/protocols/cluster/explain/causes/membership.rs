//! Explains why a node of a failover cluster has left or cannot join. The votes are in [`super::quorum`].

use super::case::{Case, Reported};
use crate::history::{NodeEvent, NodeEventKind, describe_halt};
use crate::host::events::ClusterProtocolEvent::Up;
use crate::keys::grammar::ClusterKeys;
use crate::machines::events::ClusterEvent;
use crate::machines::io::{ClusterObservation, HaltReason};
use crate::machines::membership::HeartbeatTiming;
use crate::machines::node::PORT;
use crate::machines::profile::ClusterProfile;
use crate::machines::wire::{NetworkId, NodeId, NodeSet};
use winstorm_base::SimTime;
use winstorm_scenario::metrics::CauseKind::{Event, Setting};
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
        match why {
            HaltReason::Evicted | HaltReason::CannotStart => {}
            HaltReason::DatabaseNotWritten | HaltReason::DatabaseStalled => {
                let effect = format!("{} cannot write to a disk in time", self.name(end.node));
                self.slow_disks(end.node, &(end.at..end.at), NodeSet::only(end.node), &effect);
            }
            _ => _ = self.lost_routes(end.node, self.plan.config.node_ids().collect(), end.at),
        }
        Some(Reported)
    }

    /// Explains why the cluster service of `node` runs and is no member, if something keeps it out.
    pub(super) fn kept_out(&mut self, node: NodeId) -> Option<Reported> {
        let history = self.history;
        let name = self.name(node);
        let start = history.on(node).rfind(|event| event.kind == NodeEventKind::Service(Up))?;
        let mut since_start = history.on(node).rev().take_while(|event| event.index >= start.index);
        if since_start.clone().any(|event| event.ends_service()) {
            return None;
        }
        let is_prevented =
            since_start.clone().any(|own| own.is(ClusterObservation::QuorumPrevented));
        if is_prevented && !self.has_member() {
            let summary = format!(
                "{name} was started with `preventquorum`, so it may only join a cluster, and none is running."
            );
            let suspect = self.key(ClusterKeys::SWITCHES, r#"["preventquorum"]"#, "[]");
            let suspect = self.plan.switches.prevent_quorum.then_some(suspect);
            return self.report(node, Setting, "cluster.quorum-prevented", summary, suspect);
        }
        // Whatever kept such a node from joining earlier, it now lacks a cluster to join.
        if !self.has_member() && self.starts_without_database(start) {
            return self.not_formed(start);
        }
        let reported = since_start.find_map(|event| self.obstacle(event))?;
        // An obstacle is logged when it arises, and another fault may have taken the place of its cause
        // since.
        if !self.has_member() {
            self.lost_routes(node, self.plan.config.node_ids().collect(), self.now);
        }
        Some(reported)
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

    /// Explains why `node` did not hear `peer` at the time `at`.
    pub(super) fn silence(&mut self, node: NodeId, peer: NodeId, at: SimTime) -> Option<Reported> {
        // An earlier departure, such as a pause, may have gone unnoticed.
        if self.observed.stages.at(peer, at).stage().sends_heartbeats() {
            return self.at(at, |case| case.lost_routes(node, NodeSet::only(peer), at));
        }
        self.departure(
            self.observed.events().until(at).on(peer).rfind(|event| event.is_departure())?,
        )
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
                .is_some_and(|event| !event.is_departure() || event.is_halt())
                && self.stop_request(peer, until).is_none();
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
        let name = &self.plan.config.networks[usize::from(network.0)].name;
        let config = &self.plan.config;
        let is_neighbor = |peer: NodeId| {
            let addresses = config.node(peer).map_or(&[][..], |peer| &peer.addresses);
            addresses.get(usize::from(network.0)).is_some_and(Option::is_some)
        };
        let has_pinged = |own: NodeEvent| own.is(ClusterObservation::GatewayUnanswered(network));
        let is_alone = !config.node_ids().any(|peer| peer != node && is_neighbor(peer));
        let reason = if is_alone {
            format!("the node is alone on network {name} and reaches no other node from there")
        } else if self.history.up_to(event).on(node).any(has_pinged) {
            format!(
                "the gateway of network {name} answers the pings of another node but not its own"
            )
        } else {
            format!("the node reaches no other node from network {name}")
        };
        let summary = format!(
            "{failed}: {reason}, so the cluster counts its interface as failed (event 1127)."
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

    /// Returns the last event until the time `at` by which `node` began or ceased to work for the cluster.
    pub(super) fn last_start_or_stop(&self, node: NodeId, at: SimTime) -> Option<NodeEvent> {
        let mut earlier = self.history.on(node).filter(|event| event.at <= at);
        earlier.rfind(|event| {
            event.is_departure()
                || matches!(event.kind, NodeEventKind::Service(Up) | NodeEventKind::Resumed)
        })
    }

    /// Returns `true` if `node` has not been a member since a quarantine that has yet to expire.
    pub(super) fn is_quarantined(&self, node: NodeId) -> bool {
        let duration = self.plan.config.profile.quarantine_duration;
        let recent = self.history.since(SimTime(self.now.0.saturating_sub(duration.0))).rev();
        let has_joined =
            |event: &NodeEvent| event.node == node && event.is(ClusterObservation::Joined);
        let mut since_join = recent.take_while(|event| !has_joined(event));
        since_join.any(|event| event.is(ClusterObservation::Quarantined(node)))
    }

    /// Explains the latest quarantine of `node`, and the exits that led to it.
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
        self.report(node, Event, "cluster.quarantined", summary, suspects);

        let first = self.inquiry.causes_mut().len();
        let exits = self.history.on(node).filter(|event| event.ends_service());
        for exit in exits.rev().take(threshold as usize) {
            self.departure(exit);
        }
        self.drop_repeated_causes(first);
        Some(Reported)
    }

    /// Returns a question about the heartbeats from `node` to each address of `peer` just before `until`.
    pub(super) fn heartbeats_to(
        &self,
        node: NodeId,
        peer: NodeId,
        until: SimTime,
    ) -> Vec<Unreachable> {
        let config = &self.plan.config;
        let before = |at: SimTime| {
            SimTime(at.0.saturating_sub(HeartbeatTiming::removal_time(config, node).0))
        };
        // A cut may have ended before the node drew the consequences.
        let cut = self
            .observed
            .stages
            .last_unheard(node, peer, until)
            .filter(|&cut| before(before(until)) <= cut);
        let until = cut.unwrap_or(until);
        let since = before(until);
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
}
