//! The owners that a scenario leaves open: those at the start, and those that are chosen at random.

use super::inspector::ClusterStateView;
use crate::host::events::ClusterProtocolEvent::{Down, Observed};
use crate::keys::grammar::{ClusterKeys, GroupKeys};
use crate::keys::plan::{ClusterPlan, ClusterPlanExt};
use crate::machines::config::{
    ClusterConfig, FIRST_OWNER_WAIT, Failback, GroupConfig, ResourceConfig,
};
use crate::machines::io::ClusterObservation;
use crate::machines::wire::{GroupId, NodeId, NodeSet, ResourceId};
use winstorm_base::figures::abbreviate_list;
use winstorm_base::{SimTime, SortedMap};
use winstorm_language::document::quoted;
use winstorm_scenario::{Alternative, Assumption, AssumptionKind, Edit, Plan, Variation, View};
use winstorm_sim::HostEventKind;

/// The owners that a run has had, and those that it could have had.
#[derive(Clone, Default, Debug)]
pub(crate) struct Owners {
    first: SortedMap<GroupId, NodeId>,
    formed_at: Option<SimTime>,
    /// The nodes that joined early enough for `starts_on` to take effect.
    early_members: NodeSet,
    /// Whether one of those nodes has been stopped, paused or drained.
    is_disturbed: bool,
    /// The nodes that have lost a random choice.
    passed_over: NodeSet,
}

/// A group that has resources, and no `starts_on`.
struct OpenGroup<'a> {
    config: &'a GroupConfig,
    resources: Vec<ResourceId>,
    first_owner: NodeId,
}

impl Owners {
    pub(super) fn record(&mut self, event: HostEventKind, node: NodeId, now: &ClusterStateView) {
        use ClusterObservation::{Applied, Formed, GroupTaken, Joined, RandomOwner};
        match (event, event.protocol_event()) {
            (HostEventKind::Down(_) | HostEventKind::Paused(true), _) | (_, Some(Down(_))) => {
                self.is_disturbed |= self.early_members.contains(node);
            }
            (_, Some(Observed(Applied { .. }))) if !self.is_disturbed => {
                self.is_disturbed = !now.plan.config.paused.contains(node)
                    && now.service(node).is_some_and(|service| service.is_paused(node));
            }
            (_, Some(Observed(Formed | Joined))) => {
                let formed_at = *self.formed_at.get_or_insert(now.at);
                if now.at.since(formed_at) < FIRST_OWNER_WAIT {
                    self.early_members.insert(node);
                }
            }
            (_, Some(&Observed(GroupTaken(group)))) => _ = self.first.entry(group).or_insert(node),
            (_, Some(&Observed(RandomOwner { others }))) => {
                self.passed_over = self.passed_over.union(others);
            }
            _ => {}
        }
    }

    /// Returns the assumptions about owners that have had a say so far.
    pub(crate) fn assumptions(&self, cluster: &ClusterPlan, view: &View<'_>) -> Vec<Assumption> {
        let plan = view.plan;
        let mut all = Vec::new();
        if self.is_disturbed || view.hosts.has_had_fault {
            let mut groups = self.open_groups(&cluster.config);
            let core = Vec::from_iter(groups.remove(&GroupId(0)));
            let applications = Vec::from_iter(groups.into_values());
            all.push(self.first_owner(&applications, None, cluster, plan));
            all.push(self.first_owner(&core, Some(core_title(&cluster.config)), cluster, plan));
        }
        if cluster.config.random_owner.is_none() {
            all.push(self.next_owner(cluster, plan));
        }
        all.retain(|assumption| !assumption.alternatives.is_empty());
        if plan.clusters().len() > 1 {
            for assumption in &mut all {
                assumption.subject += &format!(" in {}", cluster.name);
            }
        }
        all
    }

    fn open_groups<'a>(&self, cluster: &'a ClusterConfig) -> SortedMap<GroupId, OpenGroup<'a>> {
        let mut groups = SortedMap::new();
        for (id, resource) in (0..).map(ResourceId).zip(&cluster.resources) {
            let config = &cluster.groups[usize::from(resource.group.0)];
            if config.starts_on.is_none()
                && let Some(&first_owner) = self.first.get(&resource.group)
            {
                let new = OpenGroup { config, resources: Vec::new(), first_owner };
                groups.entry(resource.group).or_insert(new).resources.push(id);
            }
        }
        groups
    }

    /// Returns the assumption about where `groups` start. A `title` replaces their names.
    fn first_owner(
        &self,
        groups: &[OpenGroup<'_>],
        title: Option<&str>,
        cluster: &ClusterPlan,
        plan: &Plan,
    ) -> Assumption {
        let mut alternatives = Vec::new();
        for node in self.early_members.iter() {
            let can_move = |group: &&OpenGroup<'_>| {
                group.first_owner != node && group.can_run_on(node, cluster)
            };
            let moved = Vec::from_iter(groups.iter().filter(can_move));
            if moved.is_empty() {
                continue;
            }
            let host = cluster.host(node);
            let names = moved.iter().map(|group| &group.config.name);
            let label = match title {
                Some(title) => format!("{} owns {title}", plan.name_of(host)),
                None => format!("{} runs {}", plan.name_of(host), abbreviate_list(names)),
            };
            let edits = moved.iter().map(|group| cluster.start_on(group.config, node, plan));
            alternatives.push(Alternative {
                variation: Variation::new(label, edits),
                host: Some(host),
                is_routine: !moved.iter().any(|group| group.avoids(node, cluster)),
            });
        }
        alternatives.sort_by_key(|alternative| !alternative.is_routine);
        let names = abbreviate_list(groups.iter().map(|group| &group.config.name));
        Assumption {
            kind: AssumptionKind::Owner,
            subject: format!("the owner of {}", title.unwrap_or(&names)),
            settled_by: Some(format!("`{}`", GroupKeys::STARTS_ON)),
            alternatives,
        }
    }

    fn next_owner(&self, cluster: &ClusterPlan, plan: &Plan) -> Assumption {
        let mut alternatives = Vec::new();
        for host in self.passed_over.iter().map(|node| cluster.host(node)) {
            let name = plan.name_of(host);
            let edit = Edit::set(cluster.path_of(ClusterKeys::RANDOM_OWNER), quoted(name));
            let variation = Variation::new(format!("{name} takes over"), [edit]);
            alternatives.push(Alternative { variation, host: Some(host), is_routine: true });
        }
        Assumption {
            kind: AssumptionKind::Chance,
            subject: "the next owner".into(),
            settled_by: Some(format!("`{}`", GroupKeys::PREFERRED)),
            alternatives,
        }
    }
}

impl OpenGroup<'_> {
    /// Returns `true` if `node` is a possible owner, is on the subnets that the group needs, and can get the
    /// group without a forced failover.
    fn can_run_on(&self, node: NodeId, cluster: &ClusterPlan) -> bool {
        let is_usable = |id| !cluster.config.is_foreign_address(cluster.kind(id), node);
        self.resources.iter().all(|&id| {
            let all = self.resources.iter().map(|&other| cluster.resource(other));
            let dependents = all.filter(|other| other.depends_on.contains(&id));
            let replicas = cluster.resource(id).availability_group();
            cluster.resource(id).listed_owners().contains(node)
                && replicas.is_none_or(|own| own.is_synchronous_pair(self.first_owner, node))
                && (is_usable(id) || ResourceConfig::is_replaceable(id, dependents, is_usable))
        })
    }

    /// Returns `true` if the configuration keeps the group away from `node` in normal operation.
    fn avoids(&self, node: NodeId, cluster: &ClusterPlan) -> bool {
        let site = cluster.config.voting().map_or(NodeSet::EMPTY, |voting| voting.preferred);
        let is_preferred = match &self.config.preferred_owners[..] {
            [] => site.is_empty() || site.contains(node),
            owners if self.config.failback == Failback::Prevent => owners.contains(&node),
            [first, ..] => *first == node,
        };
        let mut replicated =
            self.resources.iter().filter_map(|&id| cluster.resource(id).availability_group());
        !is_preferred
            || cluster.config.paused.contains(node)
            || replicated.any(|group| !group.automatic.contains(node))
    }
}

/// Names the Cluster Group by what matters most in it.
fn core_title(config: &ClusterConfig) -> &'static str {
    if config.witness_kind().is_some() {
        "the witness"
    } else if config.quorum_resource().is_some_and(|disk| disk.group == GroupId(0)) {
        "the quorum disk"
    } else {
        "the Cluster Group"
    }
}
