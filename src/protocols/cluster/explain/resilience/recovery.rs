//! What an operator does about groups that stay down, short of repairing anything: start a cluster on a
//! node that clients can reach, and bring the groups online there. Only a run tells whether that works.

use crate::explain::topology::reference;
use crate::host::admin::ClusterWorld;
use crate::host::current::{client_state, service};
use crate::host::site::ClusterSite;
use crate::host::sql_server::sql_server;
use crate::keys::plan::{ClusterPlan, ClusterPlanExt, group_key};
use crate::machines::config::{QuorumKind, ResourceConfig};
use crate::machines::wire::{GroupId, NodeId, ResourceId};
use std::cmp::Reverse;
use winstorm_base::{SimDuration, SortedSet, sort_by_key};
use winstorm_language::document::quoted;
use winstorm_scenario::metrics::ClusteredService;
use winstorm_scenario::{Plan, Procedure, TimedStep};
use winstorm_sim::World;

/// The time that the operator gives an action before the next one.
const PAUSE: SimDuration = SimDuration::from_secs(45);

/// See [`winstorm_scenario::FindRecoveries`].
pub(super) fn recoveries(
    plan: &Plan,
    world: &World,
    services: &[ClusteredService],
) -> Vec<Procedure> {
    let mut by_cluster = Vec::new();
    for (cluster, site) in plan.clusters().iter().zip(world.clusters()) {
        let mut down = Vec::new();
        for (id, group) in (0..).map(GroupId).zip(&cluster.config.groups) {
            let is_judged = services.iter().any(|service| {
                service.cluster == cluster.name && service.name == group_key(&group.name)
            });
            let is_out = |cohort| client_state(id, cohort, site, world).server().is_none();
            // While others are served, no operator can help the clients in a lost site.
            let cohorts = site.access.cohorts(id);
            let is_down = cohorts.iter().all(is_out)
                || cohorts.iter().any(|cohort| !cohort.position.is_site_lost && is_out(cohort));
            if is_judged && is_down {
                down.push(id);
            }
        }
        if !down.is_empty() {
            by_cluster.push(Situation { plan, cluster, site, world, down }.procedures());
        }
    }
    by_cluster.retain(|procedures| !procedures.is_empty());

    // Clusters recover independently, so attempt `n` combines the `n`th procedure of each.
    let attempts = by_cluster.iter().map(Vec::len).max().unwrap_or(0);
    let mut combined = vec![Procedure::default(); attempts];
    for (attempt, all) in combined.iter_mut().enumerate() {
        for procedures in &by_cluster {
            let Procedure { actions, steps } = &procedures[attempt.min(procedures.len() - 1)];
            all.actions.extend(actions);
            all.steps.extend_from_slice(steps);
        }
    }
    combined
}

/// One cluster in which groups are down.
struct Situation<'a> {
    plan: &'a Plan,
    cluster: &'a ClusterPlan,
    site: &'a ClusterSite,
    world: &'a World,
    down: Vec<GroupId>,
}

/// A procedure that is being written.
#[derive(Default)]
struct Script {
    procedure: Procedure,
    now: SimDuration,
}

impl Script {
    fn act(&mut self, action: &'static str, keys: String) {
        self.procedure.actions.push(action);
        self.step(keys);
    }

    fn step(&mut self, keys: String) {
        self.procedure.steps.push(TimedStep { after: self.now, keys });
    }

    fn wait(&mut self, time: SimDuration) {
        self.now += time;
    }
}

impl Situation<'_> {
    /// Returns a procedure for the most promising node of each subnet. A member on which a group has failed
    /// may do no better the next time, so it does not stand for its neighbors.
    fn procedures(&self) -> Vec<Procedure> {
        let mut usable = Vec::from_iter(self.cluster.config.node_ids());
        usable.retain(|&node| {
            let is_reached =
                |&group: &GroupId| self.site.access.is_reached(group, node, self.world);
            self.world.host(self.cluster.host(node)).is_running()
                && self.down.iter().any(is_reached)
        });
        let has_failed = |node| self.down.iter().any(|&group| self.site.owner(group) == Some(node));
        sort_by_key(&mut usable, |&node| {
            let loses_data = self.down.iter().any(|&group| self.loses_data(group, node));
            let log = loses_data.then(|| Reverse(self.log_length(node)));
            (!self.is_member(node), self.refuses_groups(node), loses_data, log, has_failed(node))
        });

        let mut procedures = Vec::new();
        let mut subnets = SortedSet::new();
        for &node in &usable {
            let subnet = self.world.host(self.cluster.host(node)).subnet();
            if subnets.insert((subnet, has_failed(node) && self.is_member(node))) {
                procedures.extend(self.procedure_on(node, &usable));
            }
        }
        procedures
    }

    /// Returns the procedure that brings the groups to `node`. A group that may not run there goes to the
    /// first of the `usable` nodes on which it may. Returns `None` if no group has such a node.
    fn procedure_on(&self, node: NodeId, usable: &[NodeId]) -> Option<Procedure> {
        let mut script = Script::default();
        let is_forced = !self.is_member(node);
        if is_forced {
            self.start_cluster(node, &mut script);
            script.wait(PAUSE);
        }

        let mut to_start = Vec::new();
        let mut helps = false;
        for &group in &self.down {
            let may_run = |&other: &NodeId| {
                self.resources(group).all(|(_, resource)| resource.listed_owners().contains(other))
            };
            let Some(target) = [node].iter().chain(usable).copied().find(may_run) else { continue };
            helps = true;
            let name = &self.cluster.config.groups[usize::from(group.0)].name;
            let name = reference(self.plan, self.cluster, group_key(name));
            let keys = format!(
                "group = {name}, to = {}, through = {}",
                self.name(target),
                self.name(node)
            );
            if self.replicas(group).is_some() {
                // After forced quorum, no replica counts as synchronized.
                if is_forced || self.loses_data(group, target) {
                    let step = format!("move_group = {{ {keys}, allow_data_loss = true }}");
                    script.act("force a failover, which may lose data", step);
                } else {
                    script.act("fail over by hand", format!("move_group = {{ {keys} }}"));
                }
            } else if !is_forced {
                if self.site.owner(group) != Some(target) {
                    script.act("move the group", format!("move_group = {{ {keys} }}"));
                }
                to_start.push(name);
            } else if self.cluster.config.quorum_disk().is_some() {
                // A service that was started with `fixquorum` leaves the groups offline (KB 258078).
                to_start.push(name);
            }
        }
        script.wait(PAUSE);
        for name in to_start {
            script.act("bring the group online", format!("online_group = {name}"));
        }
        helps.then_some(script.procedure)
    }

    /// Adds the steps that make `node` form a cluster by itself.
    fn start_cluster(&self, node: NodeId, script: &mut Script) {
        let name = self.name(node);
        if !self.cluster.config.is_failover_cluster() {
            // Only a failover cluster restarts a waiting service with the new switch.
            script.step(format!("kill_cluster_service = {name}"));
            script.wait(SimDuration::from_secs(1));
        }
        let (action, option) = match self.cluster.config.quorum {
            QuorumKind::Majority(_) => ("force quorum", r#"switches = ["fixquorum"]"#.into()),
            QuorumKind::MajorityNodeSet => ("force quorum", format!("force_quorum = {name}")),
            QuorumKind::Disk(_) | QuorumKind::Local => {
                ("start the cluster service with `fixquorum`", r#"switches = ["fixquorum"]"#.into())
            }
        };
        script.act(action, format!("start_cluster_service = {{ on = {name}, {option} }}"));
    }

    /// Returns whether `group` has replicas, and `node` does not know its own to be synchronized.
    fn loses_data(&self, group: GroupId, node: NodeId) -> bool {
        let Some(id) = self.replicas(group) else { return false };
        let own = service(self.cluster.host(node), self.world);
        let replicas = own.and_then(|service| service.resource(id)?.availability_group());
        !replicas.is_some_and(|replicas| replicas.record.synchronized.contains(node))
    }

    /// Returns the length of the logs that the replicas on `node` have of the groups that are down.
    fn log_length(&self, node: NodeId) -> SimDuration {
        let server = sql_server(self.world.host(self.cluster.host(node)));
        let logs = self.down.iter().filter_map(|&group| server?.log(self.replicas(group)?));
        SimDuration(logs.map(|log| log.end.nanos()).sum())
    }

    /// Returns the availability group in `group`, if it has one.
    fn replicas(&self, group: GroupId) -> Option<ResourceId> {
        let (id, _) =
            self.resources(group).find(|(_, config)| config.availability_group().is_some())?;
        Some(id)
    }

    fn resources(&self, group: GroupId) -> impl Iterator<Item = (ResourceId, &ResourceConfig)> {
        let all = (0..).map(ResourceId).zip(&self.cluster.config.resources);
        all.filter(move |(_, resource)| resource.group == group)
    }

    /// Returns whether `node` is paused, or is known not to start a replica of a group that is down.
    fn refuses_groups(&self, node: NodeId) -> bool {
        let mut replicas = self
            .down
            .iter()
            .filter_map(|&group| self.cluster.resource(self.replicas(group)?).availability_group());
        self.cluster.config.paused.contains(node) || replicas.any(|own| own.failing.contains(node))
    }

    fn is_member(&self, node: NodeId) -> bool {
        service(self.cluster.host(node), self.world).is_some_and(|service| service.is_member())
    }

    /// Returns the name of `node` as a TOML string.
    fn name(&self, node: NodeId) -> String {
        quoted(self.plan.name_of(self.cluster.host(node)))
    }
}
