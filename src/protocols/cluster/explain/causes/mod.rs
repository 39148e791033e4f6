//! Explains why a cluster lacks a member, why a group is not online where it should be, and why a
//! registry change did not follow its resource.
//!
//! The state machines report the reason for each decision, and the explanations follow those reasons in the
//! recorded [`history`](crate::history). An outage ([`groups`]) is divided into [`waits`], for the nodes
//! ([`nodes`]), the choice of an owner ([`owners`]) and the resources ([`resources`], [`failures`]). The
//! path of a registry change is in [`checkpoints`]. What only failover clusters have is in [`membership`]
//! and [`quorum`]. [`adapters`] says why a group stays where its clients cannot reach it.

mod adapters;
mod case;
mod checkpoints;
mod failures;
mod groups;
mod membership;
mod names;
mod nodes;
mod owners;
mod quorum;
mod replicas;
mod replication;
mod resources;
mod waits;

use crate::history::questions::{ClusterCheck, Subject};
use crate::history::recorder::ClusterHistory;
use crate::history::{NodeEvent, NodeEventKind, Outage, catalogue};
use crate::host::current::{at_owner, name_of, resource};
use crate::host::resources::program_of;
use crate::keys::facts::OwnerlessGroup;
use crate::keys::invariant;
use crate::keys::plan::{ClusterPlanExt, ClusterRef, group_key};
use crate::machines::io::{ClusterObservation, ResourceState};
use crate::machines::wire::{GroupId, NodeId, ResourceId};
use case::{Case, Reported};
use groups::Asked;
use std::any::Any;
use winstorm_base::{SimDuration, SimTime};
use winstorm_netbios::history::nbt::questions::AddressWithoutNetbios;
use winstorm_scenario::actions::{UnreplicatedValue, UnstartedService};
use winstorm_scenario::metrics::definition::{MetricDefinition, slug};
use winstorm_scenario::{
    Bounds, ConditionEvaluation, FailedInvariant, FailedMetric, Inquiry, MissingName,
    ServiceSelector, UnavailableService, UnexpectedEvent,
};
use winstorm_sim::same_program;

/// The node to which a cause is attributed if it concerns no node in particular.
const WHOLE_CLUSTER: NodeId = NodeId(1);

/// Answers `question` for each cluster that it concerns.
pub(crate) fn answer(question: &dyn Any, inquiry: &mut Inquiry<'_>) {
    let Some(history) = inquiry.view.history::<ClusterHistory>() else { return };
    for (cluster, observed) in (0..).map(ClusterRef).zip(&history.clusters) {
        Case::new(cluster, observed, inquiry).answer(question);
    }
}

impl Case<'_, '_> {
    fn answer(&mut self, question: &dyn Any) -> Option<Reported> {
        let config = &self.plan.config;
        if let Some(ClusterCheck(cluster, subject)) = question.downcast_ref() {
            if *cluster == self.cluster { self.check(subject) } else { None }
        } else if let Some(MissingName(name)) = question.downcast_ref() {
            let (_, id, _) =
                self.plan.network_names().find(|(own, ..)| own.base() == name.base())?;
            self.resource_offline(id)
        } else if let Some(unavailable) = question.downcast_ref() {
            self.service_outage(unavailable)
        } else if let Some(cached) = question.downcast_ref() {
            self.cached_address(cached)
        } else if let Some(&AddressWithoutNetbios(address)) = question.downcast_ref() {
            self.netbios_disabled(address)
        } else if let Some(value) = question.downcast_ref::<UnreplicatedValue>() {
            self.unreplicated(value)
        } else if let Some(UnstartedService { host, service }) = question.downcast_ref() {
            let runs_service =
                |kind| program_of(kind).is_some_and(|own| same_program(&own, service));
            let group =
                config.resources.iter().find(|resource| runs_service(&resource.kind))?.group;
            self.group_online(group, Some(self.node_of(*host)?))
        } else if let Some(&OwnerlessGroup { cluster, group }) = question.downcast_ref() {
            if cluster == self.cluster { self.group_offline(group, None) } else { None }
        } else if let Some(&UnexpectedEvent(id, ref hosts)) = question.downcast_ref() {
            hosts.iter().find_map(|&host| self.logged(self.node_of(host)?, id.try_into().ok()?))
        } else if let Some(FailedInvariant(name)) = question.downcast_ref() {
            let splits = [invariant::ONE_OWNER, invariant::ONE_HOLDER, invariant::ONE_WRITER];
            let scope = self.inquiry.violation.as_ref().and_then(|failed| failed.scope.as_ref());
            let is_own = scope.is_none_or(|scope| *scope == self.plan.name);
            let is_split = splits.iter().any(|split| split.name == *name);
            if is_own && *name == invariant::NEWEST_IS_RESTORED.name && config.is_failover_cluster()
            {
                return self.lost_changes(None, self.now);
            }
            let excuse = self.inquiry.violation.as_ref().and_then(|failed| failed.excuse.as_ref());
            if is_own && excuse == Some(&invariant::FORCED_QUORUM) {
                return self.quorum_forced();
            }
            if is_own && *name == invariant::NO_CONFIRMED_COMMIT_LOST.name {
                return self
                    .largest_loss(self.observed.replicas.iter().flatten(), |own| !own.is_forced);
            }
            if is_own && is_split { self.split_brain() } else { None }
        } else {
            self.metric(&question.downcast_ref::<FailedMetric>()?.0)
        }
    }

    /// Explains why a condition about `subject` did not have the wanted outcome.
    fn check(&mut self, subject: &Subject) -> Option<Reported> {
        match (subject, self.inquiry.is_wanted) {
            (Subject::Online(groups, on), true) => {
                groups.iter().find_map(|&group| self.group_online(group, *on))
            }
            (&Subject::Owner(group, node), true) => self.wrong_owner(group, node),
            (Subject::Online(groups, Some(node)), false) => self.arrival(*groups.first()?, *node),
            (&Subject::Owner(group, node), false) => self.arrival(group, node),
            (&Subject::State(id, state), is_wanted) => {
                if (state == ResourceState::Online) == is_wanted {
                    self.resource_offline(id)
                } else {
                    self.still_online(resource(id, self.site, self.world)?.group)
                }
            }
            (Subject::Members(nodes, range), true) => {
                let members =
                    self.plan.config.node_ids().filter(|&node| self.is_member(node)).count();
                if range.at_most.is_some_and(|most| members as u64 > most) {
                    return None;
                }
                self.missing_members(nodes)
            }
            (&Subject::Resources(group, range), true) => {
                let online = at_owner(group, self.site, self.world)
                    .map_or(0, |owner| owner.online_in(group));
                let are_too_few = range.at_least.is_some_and(|least| (online as u64) < least);
                if are_too_few { self.group_online(group, None) } else { None }
            }
            (Subject::Votes, _) => self.current_votes(),
            (&Subject::Replica(id, node), _) => self.lagging_replica(id, node),
            (Subject::OneOwner, true) => self.quorum_forced().or_else(|| self.split_brain()),
            (&Subject::Checkpoint(id), true) => self.stale_checkpoint(id),
            (&Subject::LostChanges(id, range), is_wanted) => {
                let since =
                    self.inquiry.violation.as_ref().map_or(SimTime::ZERO, |failed| failed.since);
                if range.at_most.is_some() == is_wanted {
                    self.lost_changes(id, since)
                } else {
                    None
                }
            }
            (&Subject::Downtime(group, range), _) => {
                self.worst_and_others(self.too_long(group, range)?)
            }
            (Subject::Online(_, None) | Subject::Members(..) | Subject::Resources(..), false)
            | (Subject::OneOwner | Subject::Checkpoint(_), false) => None,
        }
    }

    fn service_outage(&mut self, question: &UnavailableService) -> Option<Reported> {
        let UnavailableService { service, period, client } = question;
        let group = self.selected_group(service)?;
        let downtime = self.downtime(group);
        if let Some(client) = *client {
            let mut outages = downtime.of_program_on(client)?.to_vec();
            outages.retain(|outage| !outage.within((period.start, period.end)).is_zero());
            return self.explain(&outages, Asked::Length);
        }
        match downtime.open_outage().filter(|_| period.end >= self.now) {
            Some(outage) => self.explain(&[outage], Asked::State(None)),
            None if period.end >= self.now && downtime.server().is_none() => {
                self.group_online(group, None)
            }
            None => self.explain(&[downtime.longest((period.start, period.end))?], Asked::Length),
        }
    }

    /// Returns the group that `service` names, if it belongs to this cluster.
    fn selected_group(&self, service: &ServiceSelector) -> Option<GroupId> {
        match service {
            ServiceSelector::Named { cluster, .. } if *cluster != self.plan.name => None,
            ServiceSelector::Named { name, .. } => {
                let mut groups = (0..).map(GroupId).zip(&self.plan.config.groups);
                let (group, _) = groups.find(|(_, config)| group_key(&config.name) == *name)?;
                Some(group)
            }
            ServiceSelector::Behind(server) => {
                let name = self.inquiry.view.plan.virtual_servers()[server.index()].name;
                let (_, resource, _) = self.plan.network_names().find(|(own, ..)| *own == name)?;
                Some(self.plan.resource(resource).group)
            }
        }
    }

    /// Returns the outages that make a `downtime` condition fail.
    fn too_long(&self, group: GroupId, range: Bounds<SimDuration>) -> Option<Vec<Outage>> {
        let mut outages = self.downtime(group).outages();
        if self.inquiry.is_wanted {
            let (most, since) = (range.at_most?, self.inquiry.violation.as_ref()?.since);
            outages.retain(|outage| since <= outage.from && outage.length(self.now) > most);
        } else {
            let least = range.at_least?;
            outages.retain(|outage| outage.length(self.now) >= least);
        }
        Some(outages)
    }

    /// Explains the event `id` by the failure that accompanies it, if `node` has just logged it.
    fn logged(&mut self, node: NodeId, id: u16) -> Option<Reported> {
        let history = self.history;
        let now = self.now;
        let mut instant = history.on(node).filter(|event| event.at == now);
        if !instant.clone().any(|event| event.kind == NodeEventKind::Logged(id)) {
            return None;
        }
        instant.find_map(|event| {
            if event.is_failed_restore() {
                self.failed_restore(event)
            } else if event.ends_service() {
                self.departure(event)
            } else {
                self.failure(event).or_else(|| self.obstacle(event))
            }
        })
    }

    fn resource_offline(&mut self, id: ResourceId) -> Option<Reported> {
        let Some(config) = resource(id, self.site, self.world) else {
            let summary = format!("A step has deleted {}.", name_of(id, self.site, self.world));
            return self.event(WHOLE_CLUSTER, "cluster.resource-deleted", summary);
        };
        if self.state(id) == ResourceState::Online {
            return None;
        }
        self.group_offline(config.group, Some(id))
    }

    /// Returns the failover behind the worst value of `metric`, if that is a failover time.
    fn worst_failover(&self, metric: &str) -> Option<Outage> {
        let all = self
            .observed
            .groups
            .iter()
            .flat_map(|group| self.downtime(group.id).failovers(self.site, &self.inquiry.view));
        let worst = all.filter(|outage| {
            self.inquiry.is_worst_failover(metric, outage.from, outage.until.unwrap_or(self.now))
        });
        worst.max_by_key(|outage| outage.length(self.now))
    }

    /// Explains a metric that exceeds its upper limit by the worst or latest occurrence.
    fn metric(&mut self, name: &str) -> Option<Reported> {
        let mut expects = self.inquiry.view.plan.expects.iter();
        let is_wanted = self.inquiry.is_wanted;
        let has_upper_limit = expects.any(|expect| match &expect.condition.evaluation {
            ConditionEvaluation::Metric(metric) => {
                metric.name == name && metric.limit.at_most.is_some() == is_wanted
            }
            _ => false,
        });
        if !has_upper_limit {
            return None;
        }

        let own = if self.inquiry.view.plan.clusters().len() > 1 { &self.plan.name } else { "" };
        let is = |metric: &MetricDefinition| metric.named(&[own]) == name;
        if is(&catalogue::LOST_CHANGES) || is(&catalogue::RECOVERY_POINT) {
            self.lost_changes(None, SimTime::ZERO)
        } else if is(&catalogue::CHECKPOINT_FAILURES) {
            self.failed_restore(self.history.events().rfind(|event| event.is_failed_restore())?)
        } else if is(&catalogue::RESOURCE_FAILURES) {
            self.failure(self.history.events().rfind(|event| event.failed().is_some())?)
        } else if is(&catalogue::DETECT) {
            let is_silent = |event: NodeEvent| match event.kind.observed()? {
                ClusterObservation::Silent(lost) => Some((event.node, lost.lowest()?)),
                _ => None,
            };
            let (by, of) = self.history.events().rev().find_map(is_silent)?;
            self.report_wait(self.detection(by, of)?, "each failure of a node")
        } else if is(&catalogue::ARBITRATE) {
            let won = ClusterObservation::ArbitrationEnded { won: true };
            let NodeEvent { node, at, .. } = self.history.events().rfind(|event| event.is(won))?;
            self.report_wait(self.arbitration(node, &(at..at)), "each arbitration")
        } else if is(&catalogue::ONLINE) {
            self.slowest_start()
        } else if let Some(failover) = self.worst_failover(name) {
            self.explain(&[failover], Asked::Length)
        } else {
            let mut outages = Vec::new();
            for (group, config) in (0..).map(GroupId).zip(&self.plan.config.groups) {
                let is_of_group =
                    |metric: &MetricDefinition| metric.named(&[own, &slug(&config.name)]) == name;
                let replicas = &self.observed.replicas[usize::from(group.0)];
                if is_of_group(&catalogue::CATCH_UP_TIME) {
                    return self.slowest_catch_up(replicas);
                }
                if is_of_group(&catalogue::LOST_DATA) {
                    return self.largest_loss(replicas, |_| true);
                }
                if is_of_group(&catalogue::TOTAL_DOWNTIME)
                    || is_of_group(&catalogue::DOWNTIME_SHARE)
                {
                    return self.explain(&self.downtime(group).of_worst_client(), Asked::Length);
                }
                if is(&catalogue::DOWNTIME) || is_of_group(&catalogue::GROUP_DOWNTIME) {
                    outages.extend(self.downtime(group).outages());
                }
            }
            self.worst_and_others(outages)
        }
    }

    /// Explains the longest time from when a node took a group until the group served.
    fn slowest_start(&mut self) -> Option<Reported> {
        let mut starts = Vec::new();
        for group in &self.observed.groups {
            let first = group.first_start();
            starts.extend(group.starts.iter().map(|&(from, until)| Outage {
                from,
                until,
                ..first
            }));
        }
        let slowest = starts.into_iter().max_by_key(|start| start.length(self.now))?;
        self.explain(&[slowest], Asked::Length)
    }
}
