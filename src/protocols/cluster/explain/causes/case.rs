//! The context of one question about one cluster, with the names and settings that answers quote.

use crate::history::{Downtime, NodeEvents, ObservedCluster, Outage, Readiness};
use crate::host::admin::ClusterWorld;
use crate::host::current::{name_of, resource, service, state_of};
use crate::host::resources::program_of;
use crate::host::site::ClusterSite;
use crate::keys::describe::{describe_profile, group_phrase};
use crate::keys::faults::AffectedDisk;
use crate::keys::plan::{ClusterPlan, ClusterPlanExt, ClusterRef, group_key};
use crate::machines::config::{GroupConfig, ResourceConfig};
use crate::machines::io::ResourceState;
use crate::machines::wire::{GroupId, NodeId, NodeSet, ResourceId};
use std::fmt::Display;
use std::ops::Range;
use winstorm_base::{SimDuration, SimTime, SortedSet};
use winstorm_language::document::{quoted_key, quoted_list};
use winstorm_scenario::metrics::{CauseKind, Origin};
use winstorm_scenario::{Inquiry, Suspect, View};
use winstorm_sim::{HostId, ProgramSpec, World, same_program};

/// Marks that a cause has been added to the inquiry.
pub(super) struct Reported;

/// An inquiry into one cluster.
///
/// A method that returns `Option<Reported>` tries one explanation. The method either reports a
/// cause, or returns `None` so that its caller can try the next explanation. Reporting is a side
/// effect: `a().or_else(b)` stops at the first cause, but `a().or(b())` reports both.
pub(super) struct Case<'a, 'i> {
    pub cluster: ClusterRef,
    pub plan: &'a ClusterPlan,
    pub site: &'a ClusterSite,
    pub world: &'a World,
    pub observed: &'i ObservedCluster,
    /// The events of the nodes until `now`.
    pub history: NodeEvents<'i>,
    /// The time in question, which is that of the inquiry unless [`Case::at`] has set it back.
    pub now: SimTime,
    pub inquiry: &'i mut Inquiry<'a>,
}

impl<'a, 'i> Case<'a, 'i> {
    pub(super) fn new(
        cluster: ClusterRef,
        observed: &'i ObservedCluster,
        inquiry: &'i mut Inquiry<'a>,
    ) -> Self {
        let View { plan, world, .. } = inquiry.view;
        Case {
            cluster,
            plan: plan.cluster(cluster),
            site: &world.clusters()[cluster.index()],
            world,
            observed,
            history: observed.events(),
            now: inquiry.at,
            inquiry,
        }
    }

    /// Calls `explain` as if the inquiry were made at the earlier time `at`. The events and the stages of the
    /// nodes are those of that time, but the world and the configuration remain the present ones.
    pub(super) fn at<T>(&mut self, at: SimTime, explain: impl FnOnce(&mut Self) -> T) -> T {
        let present = (self.now, self.history);
        (self.now, self.history) = (at, self.observed.events().until(at));
        let result = explain(self);
        (self.now, self.history) = present;
        result
    }

    /// Removes each cause from the index `first` on that has the code, host and fault of an earlier one
    /// there.
    pub(super) fn drop_repeated_causes(&mut self, first: usize) {
        let causes = self.inquiry.causes_mut();
        let mut seen = SortedSet::new();
        for cause in causes.split_off(first) {
            if seen.insert((cause.code, cause.host.clone(), cause.fault.clone())) {
                causes.push(cause);
            }
        }
    }

    /// Returns the periods in which a group did not serve, beginning with its first start.
    pub(super) fn outages(&self, group: GroupId) -> Vec<Outage> {
        let Some(history) = self.observed.groups.get(usize::from(group.0)) else {
            return Vec::new();
        };
        let later = history.outages.iter().filter(|outage| outage.served_before.is_some());
        [history.first_start()].into_iter().chain(later.copied()).collect()
    }

    /// Returns the outages of the clients of a group that the scenario declares.
    pub(super) fn downtime(&self, group: GroupId) -> Downtime<'i> {
        self.observed.downtime(group, self.now, self.site, &self.inquiry.view)
    }

    /// Reports a cause for which settings may be to blame.
    #[expect(clippy::unnecessary_wraps, reason = "callers return the result as their own")]
    pub(super) fn report(
        &mut self,
        node: NodeId,
        kind: CauseKind,
        code: &'static str,
        summary: String,
        suspects: impl IntoIterator<Item = Suspect>,
    ) -> Option<Reported> {
        self.inquiry.conclude(self.plan.host(node), kind, code, summary, suspects);
        Some(Reported)
    }

    /// Reports an event as the cause.
    pub(super) fn event(
        &mut self,
        node: NodeId,
        code: &'static str,
        summary: String,
    ) -> Option<Reported> {
        self.report(node, CauseKind::Event, code, summary, [])
    }

    /// Reports that `effect`, a sentence without a period, is due to each fault that has slowed or filled the
    /// quorum or witness disk, or the own disks of `nodes`, in the middle of `period`.
    pub(super) fn slow_disks(
        &mut self,
        node: NodeId,
        period: &Range<SimTime>,
        nodes: NodeSet,
        effect: &str,
    ) -> Option<Reported> {
        let at = period.start + period.end.since(period.start) / 2;
        let shared = self.plan.config.quorum_disk().or(self.plan.config.witness_disk());
        let host = self.plan.host(node);
        let mut reported = None;
        for fault in self.inquiry.faults().filter(|fault| fault.overlaps(at, at)) {
            let facts = &self.inquiry.view.plan.faults[fault.fault.index()].what.facts;
            let is_shared = |own: &AffectedDisk| own.0 == self.cluster && Some(own.1) == shared;
            let hits = facts.of().any(is_shared)
                || nodes.iter().any(|own| fault.hosts.contains(&self.plan.host(own)));
            if hits && fault.has_impaired_disk() {
                self.inquiry.stopped_by(fault, host, "cluster.slow-storage", effect);
                reported = Some(Reported);
            }
        }
        reported
    }

    pub(super) fn passed(&mut self, node: NodeId, code: &'static str, description: String) {
        self.inquiry.passed(self.plan.host(node), code, description);
    }

    pub(super) fn name(&self, node: NodeId) -> &'a str {
        self.inquiry.name(self.plan.host(node))
    }

    pub(super) fn group_name(&self, group: GroupId) -> String {
        group_phrase(&self.plan.config.groups[usize::from(group.0)].name)
    }

    pub(super) fn resource_name(&self, id: ResourceId) -> String {
        name_of(id, self.site, self.world)
    }

    pub(super) fn node_of(&self, host: HostId) -> Option<NodeId> {
        self.plan.config.node_ids().find(|&node| self.plan.host(node) == host)
    }

    /// Returns `true` if the scenario has faults and none has struck. A group that stayed where it
    /// was is then no cause, because a fault was probably meant to move it.
    pub(super) fn awaits_fault(&self) -> bool {
        !self.inquiry.view.plan.faults.is_empty() && self.inquiry.faults().next().is_none()
    }

    pub(super) fn stage(&self, node: NodeId) -> Readiness {
        self.observed.stages.at(node, self.now).stage()
    }

    /// Returns `true` if the node's host is running.
    pub(super) fn is_on(&self, node: NodeId) -> bool {
        self.stage(node) > Readiness::Paused
    }

    pub(super) fn is_member(&self, node: NodeId) -> bool {
        self.stage(node).sends_heartbeats()
    }

    /// Returns `true` if the cluster has a member.
    pub(super) fn has_member(&self) -> bool {
        self.plan.config.node_ids().any(|node| self.is_member(node))
    }

    pub(super) fn state(&self, id: ResourceId) -> ResourceState {
        state_of(id, self.site, self.world).unwrap_or_default()
    }

    /// Returns the current configuration of a group.
    pub(super) fn group(&self, group: GroupId) -> GroupConfig {
        let mut services = self.plan.hosts.iter().filter_map(|&host| service(host, self.world));
        if let Some(member) = services.find(|service| service.is_member()) {
            for (id, config) in member.database().groups() {
                if id == group {
                    return config;
                }
            }
        }
        self.plan.config.groups[usize::from(group.0)].clone()
    }

    /// Returns the resources that the scenario declares and that still exist, with their current
    /// configuration.
    pub(super) fn resources(
        &self,
    ) -> impl Iterator<Item = (ResourceId, &'a ResourceConfig)> + use<'a> {
        let site = self.site;
        let world = self.world;
        let ids = (0..self.plan.config.resources.len() as u16).map(ResourceId);
        ids.filter_map(move |id| Some((id, resource(id, site, world)?)))
    }

    /// Returns the program that a resource runs on a node, if the scenario defines it.
    pub(super) fn program(&self, id: ResourceId, node: NodeId) -> Option<&'a ProgramSpec> {
        let name = program_of(&resource(id, self.site, self.world)?.kind)?;
        let programs = &self.inquiry.view.plan.group_of(self.plan.host(node)).programs;
        programs.iter().find(|program| same_program(&program.name, &name))
    }

    /// Formats nodes as a scenario value.
    pub(super) fn list(&self, nodes: impl IntoIterator<Item = NodeId>) -> String {
        quoted_list(nodes.into_iter().map(|node| self.name(node)))
    }

    /// Returns `true` if the scenario sets the key of `suspect`.
    pub(super) fn is_set(&self, suspect: &Suspect) -> bool {
        self.inquiry.view.plan.source.get(&suspect.path).is_some()
    }

    /// Returns a suspect for a key of the cluster.
    pub(super) fn key(&self, key: &str, value: impl Display, remedy: impl Display) -> Suspect {
        Suspect::new(self.plan.path_of(key), value, remedy)
    }

    /// Returns a suspect for a parameter of the cluster's profile.
    pub(super) fn parameter(&self, key: &str, value: impl Display, remedy: &str) -> Suspect {
        let otherwise = Origin::Profile { profile: describe_profile(&self.plan.config.profile) };
        Suspect { otherwise, ..self.key(key, value, remedy) }
    }

    /// Returns a suspect for a duration in the cluster's profile.
    pub(super) fn timer(&self, key: &str, value: SimDuration, remedy: &str) -> Suspect {
        self.parameter(key, value.to_exact_string(), remedy)
    }

    pub(super) fn group_key(
        &self,
        group: GroupId,
        key: &str,
        value: impl Display,
        remedy: impl Display,
    ) -> Suspect {
        let group = quoted_key(group_key(&self.plan.config.groups[usize::from(group.0)].name));
        self.key(&format!("group.{group}.{key}"), value, remedy)
    }

    /// Returns a suspect for a key of a resource, or `None` if the scenario does not declare the
    /// resource.
    pub(super) fn resource_key(
        &self,
        id: ResourceId,
        key: &str,
        value: impl Display,
        remedy: impl Display,
    ) -> Option<Suspect> {
        Some(Suspect::new(format!("{}.{key}", self.plan.path_of_resource(id)?), value, remedy))
    }

    /// Returns a suspect for a key that a resource inherits from its cluster unless it sets it.
    pub(super) fn policy(
        &self,
        id: ResourceId,
        key: &str,
        value: impl Display,
        remedy: &str,
    ) -> Suspect {
        let own = self.resource_key(id, key, &value, remedy).filter(|own| self.is_set(own));
        own.unwrap_or_else(|| self.parameter(key, value, remedy))
    }

    /// Returns a suspect for a key of a program on a node.
    pub(super) fn program_key(
        &self,
        node: NodeId,
        program: &ProgramSpec,
        key: &str,
        value: impl Display,
        remedy: &str,
    ) -> Suspect {
        let key = format!("service.{}.{key}", quoted_key(&program.name));
        Suspect::new(self.inquiry.key_of(self.plan.host(node), &key), value, remedy)
    }
}
