//! Explains why a cluster lacks a member, why a group is not online where it should be, and why a
//! registry change did not follow its resource.
//!
//! The path of a group leads through membership ([`nodes`]), the choice of an owner ([`owners`])
//! and the start of each resource ([`groups`], [`failures`]). The path of a registry change is in
//! [`checkpoints`]. A group may be online again by the time that an expectation fails, so most
//! answers come from the recorded [`history`].

mod case;
mod checkpoints;
mod failures;
mod groups;
mod history;
mod nodes;
mod owners;

use super::ClusterWorld;
use super::current::{at_owner, name_of, resource};
use super::metrics::{self, nodes_of, rule};
use super::plan::{ClusterPlanExt, ClusterRef};
use super::questions::{ClusterCheck, Subject};
use super::resources::program_of;
use crate::{GroupId, NodeId, ResourceId, ResourceState};
use case::Case;
use history::{History, NodeEventKind};
use std::any::Any;
use std::sync::Arc;
use winstorm_scenario::actions::{UnreplicatedValue, UnstartedService, VacantRole};
use winstorm_scenario::metrics::definition::{MetricDefinition, slug};
use winstorm_scenario::{
    ConditionEvaluation, FailedInvariant, FailedMetric, Inquiry, Investigator, MissingName, Plan,
    UnexpectedEvent, View,
};
use winstorm_sim::{HostEvent, same_program};

struct ClusterInvestigator {
    /// The cluster index and node ID of each host that is a node, indexed by host.
    nodes: Vec<Option<(usize, NodeId)>>,
    histories: Vec<History>,
}

pub(super) fn investigator(plan: &Arc<Plan>) -> Option<Box<dyn Investigator>> {
    let histories = plan.clusters().iter().map(History::new).collect();
    Some(Box::new(ClusterInvestigator { nodes: nodes_of(plan)?, histories }))
}

impl Investigator for ClusterInvestigator {
    fn on_event(&mut self, event: &HostEvent<'_>, view: &View<'_>) {
        if let Some((index, node)) = self.nodes[event.host.0 as usize] {
            self.histories[index].record(event, node, &view.world.clusters()[index], view.world);
        }
    }

    fn answer(&self, question: &dyn Any, inquiry: &mut Inquiry<'_>) {
        for (index, history) in self.histories.iter().enumerate() {
            Case::new(ClusterRef(index as u32), history, inquiry).answer(question);
        }
    }
}

impl Case<'_, '_> {
    fn answer(&mut self, question: &dyn Any) -> Option<()> {
        let (config, mut groups) =
            (&self.plan.config, (0..).map(GroupId).zip(&self.plan.config.groups));
        if let Some(ClusterCheck(cluster, subject)) = question.downcast_ref() {
            (*cluster == self.cluster).then(|| self.check(subject))?
        } else if let Some(MissingName(name)) = question.downcast_ref() {
            let (_, id, _) = self.plan.network_names().find(|it| it.0.base() == name.base())?;
            self.resource_offline(id)
        } else if let Some(value) = question.downcast_ref::<UnreplicatedValue>() {
            self.unreplicated(value)
        } else if let Some(UnstartedService { host, service }) = question.downcast_ref() {
            let runs_it = |kind| program_of(kind).is_some_and(|own| same_program(&own, service));
            let group = config.resources.iter().find(|it| runs_it(&it.kind))?.group;
            self.group_online(group, Some(self.node_of(*host)?))
        } else if let Some(VacantRole(role)) = question.downcast_ref() {
            let (group, _) = groups.find(|(id, _)| role.ends_with(&self.group_name(*id)))?;
            self.group_offline(group, None)
        } else if let Some(&UnexpectedEvent(id, ref hosts)) = question.downcast_ref() {
            hosts.iter().find_map(|&host| self.logged(self.node_of(host)?, id.try_into().ok()?))
        } else if let Some(FailedInvariant(name)) = question.downcast_ref() {
            let rules = [rule::ONE_OWNER, rule::ONE_HOLDER, rule::ONE_WRITER];
            rules.contains(name).then(|| self.split_brain())?
        } else {
            self.metric(&question.downcast_ref::<FailedMetric>()?.0)
        }
    }

    fn check(&mut self, subject: &Subject) -> Option<()> {
        match (subject, self.inquiry.is_wanted) {
            (Subject::Online(groups, on), true) => {
                groups.iter().find_map(|&group| self.group_online(group, *on))
            }
            (&Subject::Owner(group, node), true) => self.wrong_owner(group, node),
            (Subject::Online(groups, Some(node)), false) => self.arrival(*groups.first()?, *node),
            (&Subject::Owner(group, node), false) => self.arrival(group, node),
            (&Subject::State(id, state), is_wanted) => {
                match (state == ResourceState::Online) == is_wanted {
                    true => self.resource_offline(id),
                    false => self.still_online(resource(id, self.site, self.world)?.group),
                }
            }
            (Subject::Members(nodes, range), true) => {
                let members =
                    self.plan.config.node_ids().filter(|&node| self.is_member(node)).count();
                range
                    .at_most
                    .is_none_or(|most| members as u64 <= most)
                    .then(|| self.missing_members(nodes))?
            }
            (&Subject::Resources(group, range), true) => {
                let online =
                    at_owner(group, self.site, self.world).map_or(0, |it| it.online_in(group));
                (range.at_least > Some(online as u64)).then(|| self.group_online(group, None))?
            }
            (Subject::OneOwner, true) => self.split_brain(),
            (&Subject::Checkpoint(id), true) => self.stale_checkpoint(id),
            (&Subject::LostChanges(id, range), is_wanted) => {
                (range.at_most.is_some() == is_wanted).then(|| self.lost_change(id))?
            }
            (&Subject::Downtime(group, range), is_wanted) => {
                let limit = if is_wanted { range.at_most } else { range.at_least }?;
                // The failure is dated at the moment when an outage exceeds the limit. An open
                // outage may have begun before the cluster noticed it.
                let outage = self.history.outages(group).rfind(|it| {
                    it.end.is_none() || it.start.is_some() && it.length(self.now) >= limit
                })?;
                self.outage(outage, None)
            }
            (Subject::Online(_, None) | Subject::Members(..) | Subject::Resources(..), false)
            | (Subject::OneOwner | Subject::Checkpoint(_), false) => None,
        }
    }

    /// Explains the event `id` by the failure that accompanies it, if `node` has just logged it.
    fn logged(&mut self, node: NodeId, id: u16) -> Option<()> {
        let (history, now) = (self.history, self.now);
        let mut instant = history.on(node).filter(|it| it.at == now);
        instant.clone().find(|it| it.kind == NodeEventKind::Logged(id))?;
        instant.find_map(|it| match it {
            _ if it.is_failed_restore() => self.failed_restore(it),
            _ if it.ends_service() => self.departure(it),
            _ => self.failure(it),
        })
    }

    fn resource_offline(&mut self, id: ResourceId) -> Option<()> {
        let Some(config) = resource(id, self.site, self.world) else {
            let summary = format!("A step has deleted {}.", name_of(id, self.site, self.world));
            return self.event(NodeId(1), "cluster.resource-deleted", summary);
        };
        (self.state(id) != ResourceState::Online)
            .then(|| self.group_offline(config.group, Some(id)))?
    }

    /// Explains a metric that exceeds its upper limit by the worst or latest occurrence.
    fn metric(&mut self, name: &str) -> Option<()> {
        let mut expects = self.inquiry.view.plan.expects.iter();
        let is_wanted = self.inquiry.is_wanted;
        expects.find(|expect| {
            matches!(&expect.condition.evaluation, ConditionEvaluation::Metric(it)
                if it.name == name && it.limit.at_most.is_some() == is_wanted)
        })?;
        let own = if self.inquiry.view.plan.clusters().len() > 1 { &self.plan.name } else { "" };
        let is = |metric: &MetricDefinition| metric.named(&[own]) == name;
        if is(&metrics::LOST_CHANGES) || is(&metrics::RECOVERY_POINT) {
            self.lost_change(None)
        } else if is(&metrics::CHECKPOINT_FAILURES) {
            self.failed_restore(self.history.events().rfind(|it| it.is_failed_restore())?)
        } else if is(&metrics::RESOURCE_FAILURES) {
            self.failure(self.history.events().rfind(|it| it.failed().is_some())?)
        } else if is(&metrics::DETECT) {
            self.slow_detection(NodeId(1), "The cluster is slow to detect a node failure")
        } else if is(&metrics::ARBITRATE) {
            self.slow_arbitration(NodeId(1), "The quorum arbitration is slow")
        } else {
            let groups = (0..).map(GroupId).zip(&self.plan.config.groups).filter(|(_, group)| {
                is(&metrics::DOWNTIME)
                    || is(&metrics::ONLINE)
                    || metrics::GROUP_DOWNTIME.named(&[own, &slug(&group.name)]) == name
            });
            let outages = groups.flat_map(|(group, _)| self.history.outages(group));
            let outages = outages.filter(|it| it.start.is_some() || is(&metrics::ONLINE));
            self.outage(outages.max_by_key(|it| it.length(self.now))?, None)
        }
    }
}
