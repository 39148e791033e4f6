//! Explains why a group is on one node rather than another.
//!
//! [`Case::wrong_owner`] says why the group left the wanted node, if it has been there. It then reports the
//! first of these causes that applies: the wanted node cannot take the group, the group is not online
//! anywhere, a move was refused, the cluster does not notice that the clients are cut off, a failure did not
//! move the group, a failback was declined, and the preferred owners.
//! The last of these fits any group, so it must stay last. A method that returns [`Reported`] has
//! added a cause to the inquiry.

use super::case::{Case, Reported};
use crate::history::{NodeEvent, describe_inaction, describe_move};
use crate::host::current::{GroupState, at_owner, group_online, group_state, resource, service};
use crate::keys::grammar::{GroupKeys, ResourceKeys};
use crate::machines::config::{Failback, ResourceConfig, RestartAction};
use crate::machines::io::{ClusterObservation, Inaction, MoveReason};
use crate::machines::membership::HeartbeatTiming;
use crate::machines::wire::{GroupId, NodeId, ResourceId};
use winstorm_scenario::metrics::CauseKind::{Event, Setting, Timer};

/// The event that reports the failure of a network interface.
const INTERFACE_FAILED: u16 = 1127;

impl Case<'_, '_> {
    /// Explains why a group is not online, on the node `on` if one is given.
    pub(super) fn group_online(&mut self, group: GroupId, on: Option<NodeId>) -> Option<Reported> {
        if let Some(node) = on
            && self.site.owner(group) != Some(node)
        {
            return self.wrong_owner(group, node);
        }
        match group_state(group, self.site, self.world) {
            GroupState::Crashed(_) if self.expired_lease(group).is_some() => Some(Reported),
            GroupState::Serving(_) | GroupState::Crashed(_) => self.unnoticed_crash(group),
            _ => self.group_offline(group, None),
        }
    }

    /// Explains why `wanted` does not own a group.
    pub(super) fn wrong_owner(&mut self, group: GroupId, wanted: NodeId) -> Option<Reported> {
        let owners = &self.observed.group(group).owners;
        if let Some(last) = owners.iter().rposition(|owner| owner.node == wanted)
            && last + 1 < owners.len()
            // A group starts on the node that forms the cluster, and has not left a node that never ran it.
            && self.observed.group(group).has_served(owners[last + 1].since)
        {
            self.arrival_of(group, last + 1);
        }
        if self.cannot_take(group, wanted).is_some() {
            return Some(Reported);
        }
        let name = self.name(wanted);
        let group_name = self.group_name(group);
        self.passed(
            wanted,
            "cluster.possible-owner",
            format!("{name} is a member and a possible owner of {group_name}"),
        );
        let owner = match self.site.owner(group) {
            Some(owner) if group_online(group, self.site, self.world) => owner,
            _ => return self.group_offline(group, None),
        };

        let history = self.history;
        let taken =
            history.on(owner).rfind(|event| event.is(ClusterObservation::GroupTaken(group)))?;
        let mut since_taken = history
            .on(owner)
            .filter(|event| event.index > taken.index && event.group == Some(group));
        for event in since_taken.clone().rev() {
            if let Some(ClusterObservation::MoveRefused { error, .. }) = event.kind.observed() {
                let summary =
                    format!("The request to move {group_name} at {} failed: {error}.", event.at);
                return self.event(owner, "cluster.move-refused", summary);
            }
        }
        if group_state(group, self.site, self.world) == GroupState::Unreachable(owner)
            && (self.site.access.is_reached(group, wanted, self.world)
                || self.failed_adapter(group, owner, &(self.now..self.now)).is_some())
        {
            // The fault is at the owner's end. The outage says what it is, and why the group stays.
            return self.group_offline(group, None);
        }
        let declined_failback = since_taken.rfind(|event| match event.declined() {
            Some(Inaction::FailbackPrevented(to) | Inaction::FailbackWaits(to, _)) => to == wanted,
            _ => false,
        });
        // A fault was probably meant to move the group, so its placement settings are no cause.
        if self.awaits_fault() {
            return self.still_online(group);
        }
        self.still_online(group)
            .or_else(|| self.inaction(declined_failback?))
            .or_else(|| self.not_preferred(group, taken, wanted))
    }

    /// Explains why a group stays online on its owner although one of its resources has failed.
    pub(super) fn still_online(&mut self, group: GroupId) -> Option<Reported> {
        let owner = self.site.owner(group)?;
        if self.unavailable(owner).or_else(|| self.unnoticed_crash(group)).is_some() {
            return Some(Reported);
        }
        let events = self.history.on(owner).rev().filter(|event| event.group == Some(group));
        let mut events =
            events.take_while(|event| !event.is(ClusterObservation::GroupTaken(group)));
        let (at, id) = events.find_map(|event| Some((event.at, event.failed()?)))?;
        let config = resource(id, self.site, self.world)?;
        let profile = &self.plan.config.profile;
        let allowed = config.restart_threshold.unwrap_or(profile.restart_threshold);
        let period = config.restart_period.unwrap_or(profile.restart_period);
        let restarted =
            format!("{} restarted {} after its failure at {at}", self.name(owner), config.name);
        let threshold = self.policy(id, ResourceKeys::RESTART_THRESHOLD, allowed, "0");
        let (reason, restart) = match config.restart_action {
            RestartAction::Restart => {
                let restart = self.resource_key(id, ResourceKeys::RESTART, "alone", "affect-group");
                ("its failures never move the group (`restart` is alone)".into(), restart)
            }
            _ => (
                format!(
                    "the group moves only after {allowed} restarts within {period} \
                     (`restart_threshold`)"
                ),
                None,
            ),
        };
        let summary = format!("{restarted}: {reason}.");
        let suspects = restart.into_iter().chain([threshold]);
        self.report(owner, Setting, "cluster.restarted-in-place", summary, suspects)
    }

    /// Reports a resource that counts as online although its service has ended.
    fn unnoticed_crash(&mut self, group: GroupId) -> Option<Reported> {
        let owner = self.site.owner(group)?;
        let id = at_owner(group, self.site, self.world)?.crashed_in(group)?;
        let poll = self.poll(id, owner)?;
        self.report(owner, Timer, poll.code, poll.clause + ".", poll.suspects)
    }

    /// Reports what prevents `node` from taking a group.
    pub(super) fn cannot_take(&mut self, group: GroupId, node: NodeId) -> Option<Reported> {
        let mut resources = self.resources().filter(|(_, config)| config.group == group);
        if let Some((id, _)) = resources.find(|(_, config)| !config.listed_owners().contains(node))
        {
            return self.not_possible_owner(id, node);
        }
        // The replica of a node that is no member falls behind, but that is only a consequence.
        if !self.is_member(node) {
            return self.unavailable(node);
        }
        for (id, config) in self.resources().filter(|(_, config)| config.group == group) {
            if let Some(refusal) = config.replica_refusal(node) {
                return self.refused_replica(group, id, node, refusal);
            }
        }
        if !service(self.plan.host(node), self.world)?.is_paused(node) {
            return None;
        }
        let name = self.name(node);
        let group_name = self.group_name(group);
        let cause = if self.plan.config.paused.contains(node) {
            "`paused` lists"
        } else {
            "a step has paused"
        };
        let summary = format!("{name} does not accept {group_name}: {cause} the node.");
        self.event(node, "cluster.node-paused", summary)
    }

    /// Reports a member that could run `group` if it were not paused.
    fn paused_owner(&mut self, group: GroupId) -> Option<Reported> {
        let is_excluded = |node| {
            self.resources().any(|(_, config)| config.group == group && excludes(config, node))
        };
        let mut nodes = self.plan.config.node_ids();
        let node = nodes.find(|&node| self.is_member(node) && !is_excluded(node))?;
        self.cannot_take(group, node)
    }

    /// Reports that `node` is not a possible owner of the resource `id`.
    fn not_possible_owner(&mut self, id: ResourceId, node: NodeId) -> Option<Reported> {
        let config = resource(id, self.site, self.world)?;
        // Every resource of the group must allow the node.
        let mut suspects = Vec::new();
        for (id, other) in self.resources() {
            if other.group == config.group && !other.listed_owners().contains(node) {
                let owners = other.possible_owners.iter().copied();
                let value = self.list(owners.clone());
                let remedy = self.list(owners.chain([node]));
                suspects.extend(self.resource_key(
                    id,
                    ResourceKeys::POSSIBLE_OWNERS,
                    value,
                    remedy,
                ));
            }
        }
        let summary = format!(
            "{} does not bring {} online: it is not a possible owner (`possible_owners` is {}).",
            self.name(node),
            config.name,
            self.list(config.possible_owners.clone())
        );
        self.report(node, Setting, "cluster.not-possible-owner", summary, suspects)
    }

    /// Explains a decision of a group's owner not to act.
    pub(super) fn inaction(&mut self, event: NodeEvent) -> Option<Reported> {
        let node = event.node;
        let group = event.group?;
        let why = event.declined()?;
        let name = self.name(node);
        let group_name = self.group_name(group);
        let declines = describe_inaction(why, &group_name, &|id| self.resource_name(id), &|node| {
            self.name(node).into()
        });
        let policy = describe_failback(self.group(group).failback);
        let failback = [self.group_key(group, GroupKeys::FAILBACK, &policy, "immediate")];
        let waits = format!("{name} {declines} (`failback` is {policy}).");
        match why {
            Inaction::NotPossibleOwner(id) => {
                let reported = self.not_possible_owner(id, node);
                self.paused_owner(group).or(reported)
            }
            Inaction::Replica(id, refusal) => {
                let reported =
                    self.at(event.at, |case| case.refused_replica(group, id, node, refusal));
                self.paused_owner(group).or(reported)
            }
            Inaction::SetOffline(id) => self.set_offline(group, id, event),
            Inaction::FailbackWaits(..) => {
                self.report(node, Timer, "cluster.failback-window", waits, failback)
            }
            Inaction::FailbackPrevented(_) => {
                self.report(node, Setting, "cluster.no-failback", waits, failback)
            }
        }
    }

    /// Explains the `decision` to keep the resource `id` of `group` offline.
    fn set_offline(
        &mut self,
        group: GroupId,
        id: ResourceId,
        decision: NodeEvent,
    ) -> Option<Reported> {
        let node = decision.node;
        let group_name = self.group_name(group);
        for event in
            self.history.up_to(decision).events().rev().filter(|own| own.group == Some(group))
        {
            let Some(ClusterObservation::TakenOffline { resource, named, .. }) =
                event.kind.observed()
            else {
                continue;
            };
            let what = match (resource, named) {
                (Some(resource), _) if resource != id => continue,
                (_, None) => group_name,
                (_, Some(named)) if named == id => {
                    format!("{} of {group_name}", self.resource_name(id))
                }
                (_, Some(named)) => {
                    format!(
                        "{} and its dependent {}",
                        self.resource_name(named),
                        self.resource_name(id)
                    )
                }
            };
            let summary = format!(
                "A step took {what} offline at {}, and the cluster keeps {} offline until an administrator \
                 brings it online.",
                event.at,
                self.resource_name(id)
            );
            return self.event(node, "cluster.taken-offline", summary);
        }
        if self.plan.config.groups[usize::from(group.0)].online_at_start {
            return None;
        }
        let summary = format!(
            "{} does not bring {group_name} online: `online_at_start` is false.",
            self.name(node)
        );
        let suspect = self.group_key(group, GroupKeys::ONLINE_AT_START, false, true);
        self.report(node, Setting, "cluster.offline-at-start", summary, [suspect])
    }

    /// Explains why a group came to `node`, which should not own it.
    pub(super) fn arrival(&mut self, group: GroupId, node: NodeId) -> Option<Reported> {
        let history = self.observed.group(group);
        let index = history.owners.iter().rposition(|owner| owner.node == node)?;
        if history.has_served(history.owners[index].since)
            && self.arrival_of(group, index).is_some()
        {
            return Some(Reported);
        }
        let taken =
            self.history.on(node).rfind(|event| event.is(ClusterObservation::GroupTaken(group)))?;
        let other = self.plan.config.node_ids().find(|&other| other != node)?;
        self.not_preferred(group, taken, other)
    }

    /// Explains why `group` passed to the owner at `index` in its history from the one before.
    pub(super) fn arrival_of(&mut self, group: GroupId, index: usize) -> Option<Reported> {
        let owners = &self.observed.group(group).owners;
        let (former, new) = (owners[index.checked_sub(1)?], owners[index]);
        let mut tenure = self.observed.events().until(new.since).since(former.since);
        if !new.is_claim {
            let is_move = |event: &NodeEvent| {
                matches!(event.kind.observed(), Some(ClusterObservation::GroupLeaving { .. }))
            };
            return self
                .leaving(tenure.rfind(|event| event.group == Some(group) && is_move(event))?);
        }

        let name = self.name(former.node);
        let took = format!(
            "{} took {} over at {}",
            self.name(new.node),
            self.group_name(group),
            new.since
        );
        let is_missed = |event: &NodeEvent| match event.kind.observed() {
            Some(ClusterObservation::Silent(lost)) => lost.contains(former.node),
            _ => false,
        };
        let missed = tenure.rfind(is_missed);
        // A node whose own adapter is disconnected waits for no heartbeats.
        let has_waited =
            missed.is_some_and(|own| !self.history.logged_with(own, &[INTERFACE_FAILED]));
        let timing = HeartbeatTiming::slowest(&self.plan.config, former.node);
        match timing.filter(|_| has_waited) {
            Some(HeartbeatTiming { delay, threshold, scope }) => {
                let (_, key) = self.heartbeat_keys(scope);
                let summary = format!(
                    "{took}, because {name} had been silent for longer than {threshold} heartbeats of {delay} \
                     (`{key}`)."
                );
                let patience = self.parameter(key, threshold, &(threshold * 3).to_string());
                self.report(new.node, Event, "cluster.taken-over", summary, [patience])
            }
            None => {
                let why =
                    if missed.is_some() { "was out of its reach" } else { "had left the cluster" };
                self.event(new.node, "cluster.taken-over", format!("{took}, because {name} {why}."))
            }
        };
        self.outvoted(new.node, former.node, new.since);
        self.silence(new.node, former.node, missed.map_or(new.since, |event| event.at));
        Some(Reported)
    }

    /// Explains the decision to hand a group over that `event` reports.
    pub(super) fn leaving(&mut self, event: NodeEvent) -> Option<Reported> {
        let ClusterObservation::GroupLeaving { group, to, why } = event.kind.observed()? else {
            return None;
        };
        let node = event.node;
        let moves = format!(
            "At {}, {} began to move {} to {}",
            event.at,
            self.name(node),
            self.group_name(group),
            self.name(to)
        );
        let summary = format!("{moves}: {}", describe_move(why, &|id| self.resource_name(id)));
        if why == MoveReason::Failback {
            let policy = describe_failback(self.group(group).failback);
            let summary = format!("{summary} (`failback` is {policy}).");
            let suspect = self.group_key(group, GroupKeys::FAILBACK, policy, "never");
            return self.report(node, Setting, "cluster.failed-back", summary, [suspect]);
        }
        self.event(node, "cluster.moved", summary + ".");
        let mut earlier = self.observed.events().up_to(event).on(node);
        match why {
            MoveReason::ResourceFailed(id) => {
                self.failure(earlier.rfind(|own| own.failed() == Some(id))?)
            }
            MoveReason::NodeStopping => {
                self.graceful_stop(earlier.rfind(|own| own.is(ClusterObservation::StopBegan))?)
            }
            _ => None,
        };
        Some(Reported)
    }

    /// Reports that nothing moves a group from the node that took it to `wanted`.
    fn not_preferred(
        &mut self,
        group: GroupId,
        taken: NodeEvent,
        wanted: NodeId,
    ) -> Option<Reported> {
        let config = self.group(group);
        let NodeEvent { node, at, .. } = taken;
        let name = self.name(node);
        let wanted_name = self.name(wanted);
        let group_name = self.group_name(group);
        let preferred = &config.preferred_owners;
        let first = preferred.iter().find(|&&owner| owner == node || owner == wanted);
        let list = self.list(preferred.clone());
        let reason = match first {
            None if preferred.is_empty() => "the group has no preferred owners".to_string(),
            Some(&first) if first == wanted => {
                format!("{wanted_name} did not join the cluster after that")
            }
            _ => format!("`preferred` is {list}"),
        };
        let summary = format!(
            "{name} took {group_name} at {at}, and nothing moves it to {wanted_name}: {reason}."
        );

        let rest = preferred.iter().copied().filter(|&owner| owner != wanted);
        let wanted_first = self.list([wanted].into_iter().chain(rest));
        let mut suspects = vec![self.group_key(group, GroupKeys::PREFERRED, list, wanted_first)];
        if config.failback == Failback::Prevent {
            suspects.push(self.group_key(group, GroupKeys::FAILBACK, "never", "immediate"));
        }
        self.report(node, Setting, "cluster.not-preferred", summary, suspects)
    }
}

/// Formats a failback policy as a scenario value.
fn describe_failback(policy: Failback) -> String {
    match policy {
        Failback::Prevent => "never".into(),
        Failback::Immediate => "immediate".into(),
        Failback::Window { start, end } => format!("{start:02}:00-{end:02}:00"),
    }
}

/// Returns `true` if `node` is not a possible owner of a resource. An empty list allows every node.
fn excludes(config: &ResourceConfig, node: NodeId) -> bool {
    !config.eligible_owners().contains(node)
}
