//! Explains why a group is on one node rather than another.
//!
//! [`Case::wrong_owner`] reports the first of these causes that applies: the wanted node cannot
//! take the group, the group is not online anywhere, a move was refused, a failure did not move the
//! group, a failback was declined, and the preferred owners. The last of these fits any group, so
//! it must stay last. A method that returns [`Reported`] has added a cause to the inquiry.

use super::REQUEST_TIME;
use super::case::{Case, Reported};
use crate::history::{NodeEvent, NodeEventKind, Outage, describe_inaction};
use crate::host::current::{GroupState, at_owner, group_online, group_state, resource, service};
use crate::host::events::ClusterProtocolEvent::Answer;
use crate::keys::facts::MovesGroup;
use crate::keys::grammar::{GroupKeys, ResourceKeys};
use crate::machines::config::{Failback, ResourceConfig, RestartAction};
use crate::machines::io::{ClusterObservation, Inaction, ResourceState};
use crate::machines::wire::{ClusterError, GroupId, NodeId, ResourceId};
use winstorm_base::SimTime;
use winstorm_scenario::StepPlan;
use winstorm_scenario::metrics::CauseKind::{Setting, Timer};

impl<'a> Case<'a, '_> {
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
        if let Some(step) = self.last_move(group, self.now)
            && step.at >= taken.at
            && let Some(error) = self.refusal_of(step)
        {
            let summary =
                format!("The request to move {group_name} at {} failed: {error}.", step.at);
            return self.event(owner, "cluster.move-refused", summary);
        }

        let mut since_taken = history
            .on(owner)
            .filter(|event| event.index > taken.index && event.group == Some(group));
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

    /// Returns the error in the cluster's first answer since `step`, if there is one.
    fn refusal_of(&self, step: &StepPlan) -> Option<ClusterError> {
        for event in self.history.events().filter(|event| event.at >= step.at) {
            if let NodeEventKind::Service(Answer { error, .. }) = event.kind {
                return error.map(ClusterError);
            }
        }
        None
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
        let resource = self.resource_name(id);
        let name = self.name(owner);
        let effect = format!("The service of {resource} has crashed, but {name} has not noticed");
        self.slow_poll(id, owner, &effect)
    }

    /// Blames the polling interval of a resource. `effect` is a sentence without a period that says
    /// what `owner` has missed.
    pub(super) fn slow_poll(
        &mut self,
        id: ResourceId,
        owner: NodeId,
        effect: &str,
    ) -> Option<Reported> {
        let config = resource(id, self.site, self.world)?;
        let profile = &self.plan.config.profile;
        let (key, every) = std::cmp::min_by_key(
            (ResourceKeys::LOOKS_ALIVE, config.looks_alive.unwrap_or(profile.looks_alive)),
            (ResourceKeys::IS_ALIVE, config.is_alive.unwrap_or(profile.is_alive)),
            |&(_, interval)| interval,
        );
        let summary = format!("{effect}: it polls the resource only every {every} (`{key}`).");
        let poll = self.policy(id, key, every.to_exact_string(), "1s");
        self.report(owner, Timer, "cluster.poll-not-due", summary, [poll])
    }

    /// Reports what prevents `node` from taking a group.
    pub(super) fn cannot_take(&mut self, group: GroupId, node: NodeId) -> Option<Reported> {
        let mut resources = self.resources();
        if let Some((id, _)) =
            resources.find(|(_, config)| config.group == group && excludes(config, node))
        {
            return self.not_possible_owner(id, node);
        }
        if !self.is_member(node) {
            return self.unavailable(node);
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
        if self.ineligible_replica(id, node).is_some() {
            return Some(Reported);
        }
        let config = resource(id, self.site, self.world)?;
        // Every resource of the group must allow the node.
        let mut suspects = Vec::new();
        for (id, other) in self.resources() {
            if other.group == config.group && excludes(other, node) {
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
        let failback =
            |value: &str| [self.group_key(group, GroupKeys::FAILBACK, value, "immediate")];
        match (why, self.group(group).failback) {
            (Inaction::NotPossibleOwner(id), _) => {
                let reported = self.not_possible_owner(id, node);
                self.paused_owner(group).or(reported)
            }
            (Inaction::SetOffline(_), _) if !self.was_wanted(group) => {
                let summary = format!(
                    "{name} does not bring {group_name} online: `online_at_start` is false."
                );
                let suspect = self.group_key(group, GroupKeys::ONLINE_AT_START, false, true);
                self.report(node, Setting, "cluster.offline-at-start", summary, [suspect])
            }
            (Inaction::SetOffline(id), _) => {
                let at = self.set_offline_since(id, event);
                let summary = format!(
                    "A step took {} of {group_name} offline at {at}, and the cluster keeps it \
                     offline until an administrator brings it online.",
                    self.resource_name(id)
                );
                self.event(node, "cluster.taken-offline", summary)
            }
            (Inaction::FailbackWaits(..), Failback::Window { start, end }) => {
                let window = format!("{start:02}:00-{end:02}:00");
                let summary = format!("{name} {declines} (`failback` is {window}).");
                self.report(node, Timer, "cluster.failback-window", summary, failback(&window))
            }
            (Inaction::FailbackPrevented(_) | Inaction::FailbackWaits(..), _) => {
                let summary = format!("{name} {declines} (`failback` is never).");
                self.report(node, Setting, "cluster.no-failback", summary, failback("never"))
            }
        }
    }

    /// Returns the time of the first decision to keep the resource `id` offline since it was last
    /// online. The search goes back from `decision`, which is such a decision itself.
    fn set_offline_since(&self, id: ResourceId, decision: NodeEvent) -> SimTime {
        let mut since = decision.at;
        for event in self.history.events().filter(|event| event.index <= decision.index).rev() {
            if event.state() == Some((id, ResourceState::Online)) {
                break;
            }
            if event.declined() == Some(Inaction::SetOffline(id)) {
                since = event.at;
            }
        }
        since
    }

    /// Returns `true` if a group was configured to start online or has been online.
    fn was_wanted(&self, group: GroupId) -> bool {
        self.plan.config.groups[usize::from(group.0)].online_at_start
            || self.observed.group(group).has_served(self.now)
    }

    /// Explains why a group came to `node`, which should not own it.
    pub(super) fn arrival(&mut self, group: GroupId, node: NodeId) -> Option<Reported> {
        let taken =
            self.history.on(node).rfind(|event| event.is(ClusterObservation::GroupTaken(group)))?;
        let outage = self.outages(group).into_iter().rfind(|outage| outage.contains(taken.at));
        if let Some(outage) = outage.filter(|outage| outage.served_before.is_some()) {
            return self.trigger(outage);
        }
        let other = self.plan.config.node_ids().find(|&other| other != node)?;
        self.not_preferred(group, taken, other)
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
        let outage = self.outages(group).into_iter().rfind(|outage| outage.contains(taken.at));
        if let Some(step) = outage.and_then(|outage| self.move_that_began(outage)) {
            let summary = format!("A step moved {group_name} to {name} at {}.", step.at);
            return self.event(node, "cluster.moved", summary);
        }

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

    /// Returns the last step up to the time `until` that moves a group.
    fn last_move(&self, group: GroupId, until: SimTime) -> Option<&'a StepPlan> {
        let moves = |&MovesGroup(cluster, moved)| cluster == self.cluster && moved == group;
        let steps = self.inquiry.view.plan.steps.iter().filter(|step| step.at <= until);
        steps.filter(|step| step.action.clues.of().any(moves)).max_by_key(|step| step.at)
    }

    /// Returns the step that began an outage by moving the group.
    pub(super) fn move_that_began(&self, outage: Outage) -> Option<&'a StepPlan> {
        outage.served_before?;
        let step = self.last_move(outage.group, outage.from)?;
        (outage.from.since(step.at) <= REQUEST_TIME).then_some(step)
    }
}

/// Returns `true` if `node` is not a possible owner of a resource. An empty list allows every node.
fn excludes(config: &ResourceConfig, node: NodeId) -> bool {
    !config.eligible_owners().contains(node)
}
