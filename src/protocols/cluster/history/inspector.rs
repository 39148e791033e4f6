//! The queries that the cluster invariants make of the world in addition to the events they
//! receive. The interface is small, so that tests can implement it without a world.

use crate::host::admin::ClusteredHost;
use crate::host::current::{name_of, nodes_whose_disk, votes};
use crate::host::site::ClusterSite;
use crate::host::storage::own_path;
use crate::keys::plan::ClusterPlan;
use crate::machines::config::Witness;
use crate::machines::database::Database;
use crate::machines::node::ClusterNode;
use crate::machines::profile::{ClusterProfile, ClusterVersion};
use crate::machines::quorum::share::FOLDER;
use crate::machines::votes::{Verdict, Votes};
use crate::machines::wire::{GroupId, NodeId, NodeSet, ResourceId};
use winstorm_base::{SimDuration, SimTime, SortedSet};
use winstorm_registry::{KeyPath, Registry};
use winstorm_scenario::metrics::{Excuse, Violation};
use winstorm_scenario::{HostHistory, Invariant, Plan};
use winstorm_sim::{Host, HostState, World};

/// A registry checkpoint as listed in a node's cluster database.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct SeenCheckpoint {
    pub resource: ResourceId,
    /// The checkpoint's number within the resource's list.
    pub number: u32,
    /// The key's identifier, from [`KeyPath::digest`](winstorm_registry::KeyPath::digest).
    pub key: u64,
    /// The path of the checkpoint file, relative to the root of the quorum disk.
    pub file: String,
    /// The digest of the key's subtree in the node's registry.
    pub digest: u64,
}

/// Read access to the state of a cluster from outside.
pub(crate) trait ClusterInspector {
    /// Returns `true` if a node's cluster service is running and is neither paused nor hung. A
    /// service that has resumed counts only once it has had time to learn whether it is still a
    /// member.
    fn is_up(&self, node: NodeId, at: SimTime) -> bool;
    /// Returns `true` if the node's service is hung, so that only its drivers run.
    fn is_hung(&self, node: NodeId) -> bool;
    /// Returns the group and name of `resource`, or `None` if its code is not running on `node`.
    fn running(&self, node: NodeId, resource: ResourceId) -> Option<(GroupId, String)>;
    /// Returns a resource of `group` whose code runs on `node`.
    fn running_resource_of(&self, node: NodeId, group: GroupId) -> Option<ResourceId>;
    /// Returns the sequence number of a node's database, or `None` if the node does not consider
    /// itself a member.
    fn sequence(&self, node: NodeId) -> Option<u64>;
    /// Returns the sequence number of a node's database, even if the node is not a member yet.
    fn local_sequence(&self, node: NodeId) -> Option<u64>;
    /// Returns `true` if a node considers itself a member and the quorum owner.
    fn holds_quorum(&self, node: NodeId) -> bool;
    /// Returns the nodes that have not been evicted, according to a node's database.
    fn nodes(&self, node: NodeId) -> NodeSet;
    /// Returns the nodes in a node's view, even if that is not a cluster yet.
    fn members(&self, node: NodeId) -> NodeSet;
    /// Returns the resources in a node's database.
    fn resources(&self, node: NodeId) -> Vec<ResourceId>;
    /// Returns the checkpoints in a node's database, including those of deleted resources.
    fn listed(&self, node: NodeId) -> Vec<SeenCheckpoint>;
    /// Returns the checkpoints of `resource` in a node's database.
    fn listed_for(&self, node: NodeId, resource: ResourceId) -> Vec<SeenCheckpoint>;
    /// Returns one checkpoint in a node's database.
    fn checkpoint(&self, node: NodeId, resource: ResourceId, number: u32)
    -> Option<SeenCheckpoint>;
    /// Returns `true` if a node's database lists several checkpoints of the key with this identifier.
    fn is_shared(&self, node: NodeId, key: u64) -> bool;
    /// Returns whether `node` would find a file on the quorum resource, or `None` if that depends on
    /// which replicas of a majority node set answer first.
    fn has_file(&self, node: NodeId, file: &str) -> Option<bool>;
    /// Returns `true` if the quorum disk has a checkpoint file of this name with a valid checksum.
    fn is_intact(&self, file: &str) -> bool;
    /// Returns the checkpoint files that `node` would certainly find on the quorum resource.
    fn files(&self, node: NodeId) -> Vec<String>;
    /// Returns the time at which a node's local disks were last wiped or restored from an image.
    fn lost_disks_at(&self, node: NodeId) -> Option<SimTime>;
    /// Returns when the server of a file share or cloud witness was last restored from an image.
    fn witness_restored_at(&self) -> Option<SimTime>;
    /// Returns `true` if a node is a member of a cluster whose members are no majority of the voters, or
    /// if it is the quorum owner and `holds_disk` is not set. The switch `fixquorum` exempts the node.
    fn lacks_quorum(&self, node: NodeId, holds_disk: bool) -> bool;
    /// Returns `true` if `nodes` are a majority of the voters that `node` knows.
    fn is_majority(&self, node: NodeId, nodes: NodeSet) -> bool;
    /// Returns the switches with which a node's service runs.
    fn switches(&self, node: NodeId) -> crate::machines::io::StartSwitches;
    /// Returns a node's display name.
    fn node(&self, node: NodeId) -> &str;
    /// Returns a resource's display name according to a node's database.
    fn resource(&self, node: NodeId, resource: ResourceId) -> String;
    /// Returns the path of the checkpointed key with this identifier.
    fn key(&self, node: NodeId, key: u64) -> String;
}

/// Receives what the checks of one cluster find. See [`winstorm_scenario::Recording`].
pub(crate) trait Findings {
    fn checked(&mut self, invariant: Invariant);
    fn violated(&mut self, violation: Violation);
    fn set_deadline(&mut self, at: SimTime);
}

/// The number of the Knowledge Base article that documents a violation as a known Windows bug, or
/// `None` if no article explains the violation.
pub(super) type Quirk = Option<&'static str>;

/// The context of the checks at one instant: the cluster's state, and the receiver of the findings.
pub(crate) struct Checks<'a> {
    pub at: SimTime,
    pub plan: &'a ClusterPlan,
    pub cluster: &'a dyn ClusterInspector,
    pub out: &'a mut dyn Findings,
}

impl Checks<'_> {
    /// Returns the context for checking what `node` does.
    pub(super) fn of(&mut self, node: NodeId) -> CheckContext<'_> {
        CheckContext { at: self.at, node, plan: self.plan, cluster: self.cluster, out: self.out }
    }
}

/// The context in which one node is checked.
pub(super) struct CheckContext<'a> {
    pub at: SimTime,
    pub node: NodeId,
    pub plan: &'a ClusterPlan,
    pub cluster: &'a dyn ClusterInspector,
    pub out: &'a mut dyn Findings,
}

impl<'a> CheckContext<'a> {
    pub(super) fn profile(&self) -> &'a ClusterProfile {
        &self.plan.config.profile
    }

    /// Creates a violation of `invariant` by the node at the current time.
    pub(super) fn violation(&self, invariant: Invariant, description: String) -> Violation {
        let violation = Violation::of(invariant, self.at, description);
        let scope = Some(self.plan.name.clone());
        Violation { scope, ..violation }.with_hosts([self.plan.host(self.node)])
    }

    /// Like [`CheckContext::violation`]. The description is the node's name followed by `action`.
    pub(super) fn blame(&self, invariant: Invariant, action: &str) -> Violation {
        self.violation(invariant, format!("{} {action}", self.cluster.node(self.node)))
    }

    /// Reports a violation. Unless it has an excuse already, it gets `quirk` as one.
    pub(super) fn report(&mut self, mut violation: Violation, quirk: Quirk) {
        violation.excuse = violation.excuse.or(quirk.map(Excuse::Defect));
        self.out.violated(violation);
    }
}

/// A view of a cluster's current state in the world.
pub(crate) struct ClusterStateView<'a> {
    pub at: SimTime,
    pub scenario: &'a Plan,
    pub plan: &'a ClusterPlan,
    pub site: &'a ClusterSite,
    pub world: &'a World,
    pub hosts: &'a HostHistory,
}

impl ClusterStateView<'_> {
    fn host(&self, node: NodeId) -> Option<&Host> {
        self.site.host(node).map(|host| self.world.host(host))
    }

    pub(super) fn service(&self, node: NodeId) -> Option<&ClusterNode> {
        self.host(node)?.cluster()?.service()
    }

    pub(crate) fn database(&self, node: NodeId) -> Option<&Database> {
        self.service(node).map(ClusterNode::database)
    }

    fn seen(
        &self,
        node: NodeId,
        resource: ResourceId,
        number: u32,
        key: &KeyPath,
    ) -> Option<SeenCheckpoint> {
        Some(SeenCheckpoint {
            resource,
            number,
            key: key.digest(),
            file: self.database(node)?.checkpoint_file(resource, number),
            digest: self.registry(node).map_or(0, |registry| registry.digest(key)),
        })
    }

    pub(super) fn votes(&self, node: NodeId) -> Votes {
        self.service(node).map_or_else(|| votes(self.site, self.world), ClusterNode::votes)
    }

    pub(crate) fn registry(&self, node: NodeId) -> Option<&Registry> {
        Some(self.host(node)?.system()?.registry())
    }
}

impl ClusterInspector for ClusterStateView<'_> {
    fn is_up(&self, node: NodeId, at: SimTime) -> bool {
        let knows = |since: SimTime| at > since + removal_detection_time(&self.plan.config.profile);
        let is_on = |host: &&Host| matches!(host.state(), HostState::On | HostState::ShuttingDown);
        let service = self.host(node).filter(is_on).and_then(|host| host.cluster());
        service.is_some_and(|service| service.is_awake() && service.resumed_at().is_none_or(knows))
    }

    fn is_hung(&self, node: NodeId) -> bool {
        self.host(node).and_then(|host| host.cluster()).is_some_and(|service| service.hung)
    }

    fn running(&self, node: NodeId, resource: ResourceId) -> Option<(GroupId, String)> {
        let config = self.host(node)?.cluster()?.config_at_start(resource)?;
        Some((config.group, config.name.clone()))
    }

    fn running_resource_of(&self, node: NodeId, group: GroupId) -> Option<ResourceId> {
        self.host(node)?.cluster()?.running_resource_of(group)
    }

    fn sequence(&self, node: NodeId) -> Option<u64> {
        let service = self.service(node);
        service.filter(|service| service.is_member()).map(|service| service.database().sequence)
    }

    fn local_sequence(&self, node: NodeId) -> Option<u64> {
        self.database(node).map(|database| database.sequence)
    }

    fn holds_quorum(&self, node: NodeId) -> bool {
        let service = self.service(node);
        service.is_some_and(|service| service.is_member() && service.quorum_owner() == Some(node))
    }

    fn nodes(&self, node: NodeId) -> NodeSet {
        // The service may have halted at this same instant.
        let Some(service) = self.service(node) else { return self.votes(node).voters };
        self.plan.config.node_ids().collect::<NodeSet>().without(service.evicted())
    }

    fn members(&self, node: NodeId) -> NodeSet {
        self.service(node).map(ClusterNode::members).unwrap_or_default()
    }

    fn resources(&self, node: NodeId) -> Vec<ResourceId> {
        let service = self.service(node);
        let known = service.map(|service| service.database().resources(service.config()));
        known.into_iter().flatten().map(|(id, _)| id).collect()
    }

    fn listed(&self, node: NodeId) -> Vec<SeenCheckpoint> {
        let all = self.database(node).map(Database::all_checkpoints).unwrap_or_default();
        all.iter()
            .filter_map(|listed| self.seen(node, listed.resource, listed.number, &listed.key))
            .collect()
    }

    fn listed_for(&self, node: NodeId, resource: ResourceId) -> Vec<SeenCheckpoint> {
        let all =
            self.database(node).map(|database| database.checkpoints(resource)).unwrap_or_default();
        all.iter().filter_map(|(number, key)| self.seen(node, resource, *number, key)).collect()
    }

    fn checkpoint(
        &self,
        node: NodeId,
        resource: ResourceId,
        number: u32,
    ) -> Option<SeenCheckpoint> {
        self.seen(node, resource, number, self.database(node)?.checkpoint_key(resource, number)?)
    }

    fn is_shared(&self, node: NodeId, key: u64) -> bool {
        self.database(node).is_some_and(|database| database.checkpoints_of_key(key).len() > 1)
    }

    fn has_file(&self, node: NodeId, file: &str) -> Option<bool> {
        if self.plan.config.is_failover_cluster() {
            return Some(self.database(node)?.saved_checkpoint(file).is_some());
        }
        if let Some(disk) = self.site.spec().quorum_signature() {
            let names = self.site.bus(self.world).file_names(disk, file);
            return Some(names.iter().any(|name| name == file));
        }
        let copies = nodes_whose_disk(self.site, self.world, |disk| disk.exists(&own_path(file)));
        let votes = self.votes(node);
        match copies.intersection(votes.voters) {
            NodeSet::EMPTY => Some(false),
            copies => votes.is_majority(copies).then_some(true),
        }
    }

    fn is_intact(&self, file: &str) -> bool {
        let Some(disk) = self.site.spec().quorum_signature() else { return false };
        let bytes = self.site.bus(self.world).file_bytes(disk, file);
        let mut registry = Registry::with_hives();
        let hive = registry.mounted().next().expect("the registry has hives");
        registry.load(hive, &bytes, winstorm_registry::Checks::All).is_ok()
    }

    fn files(&self, node: NodeId) -> Vec<String> {
        let mut names = match self.site.spec().quorum_signature() {
            Some(disk) => self.site.bus(self.world).file_names(disk, FOLDER),
            None if self.plan.config.is_failover_cluster() => {
                self.database(node).map(Database::saved_checkpoints).unwrap_or_default()
            }
            None => {
                let root = own_path("");
                let disks = self.plan.hosts.iter().filter_map(|&host| self.world.host(host).disk());
                let paths = disks.flat_map(|disk| disk.names(&own_path(FOLDER)));
                let names: SortedSet<String> =
                    paths.map(|path| path[root.len()..].into()).collect();
                names.into_iter().filter(|name| self.has_file(node, name) == Some(true)).collect()
            }
        };
        names.retain(|name| name.to_uppercase().ends_with(".CPT"));
        names
    }

    fn lost_disks_at(&self, node: NodeId) -> Option<SimTime> {
        self.hosts.latest_disk_loss(self.site.host(node)?)
    }

    fn witness_restored_at(&self) -> Option<SimTime> {
        // A node with an old database may still turn to a former witness.
        self.plan
            .witness_servers
            .iter()
            .filter_map(|&(host, _)| self.hosts.latest_restore(host))
            .max()
    }

    fn switches(&self, node: NodeId) -> crate::machines::io::StartSwitches {
        self.service(node).map(|service| service.switches()).unwrap_or_default()
    }

    fn lacks_quorum(&self, node: NodeId, holds_disk: bool) -> bool {
        let Some(service) = self.service(node) else { return false };
        if !service.is_member() || service.switches().fix_quorum {
            return false;
        }
        if self.plan.config.is_failover_cluster() {
            return service.verdict() == Verdict::Stops;
        }
        match service.votes().witness {
            Witness::Disk(_) => self.holds_quorum(node) && !holds_disk,
            Witness::None | Witness::Voter => {
                // The nodes that have elected this one may still be joining.
                let all = self.plan.config.node_ids();
                let starting =
                    all.filter(|&other| self.service(other).is_some_and(|own| !own.is_member()));
                !self.is_majority(node, service.members().union(starting.collect()))
            }
        }
    }

    fn is_majority(&self, node: NodeId, nodes: NodeSet) -> bool {
        self.votes(node).is_majority(nodes)
    }

    fn node(&self, node: NodeId) -> &str {
        self.site.host(node).map_or("?", |host| self.scenario.name_of(host))
    }

    fn resource(&self, node: NodeId, resource: ResourceId) -> String {
        let service = self.service(node);
        let config = service
            .and_then(|service| service.database().resource_config(resource, service.config()));
        config.map_or_else(
            || name_of(resource, self.site, self.world),
            |config| config.name.to_string(),
        )
    }

    fn key(&self, node: NodeId, key: u64) -> String {
        let found =
            self.database(node).and_then(|database| database.checkpoints_of_key(key).first());
        found.map_or_else(|| "a key".to_string(), |checkpoint| checkpoint.key.to_string())
    }
}

/// Returns the longest time that a node needs to learn that it has been removed from the cluster.
///
/// This is the sum of the heartbeat timeout and the limits of a regroup and its arbitration.
pub(super) fn removal_detection_time(profile: &ClusterProfile) -> SimDuration {
    if profile.version < ClusterVersion::W2008R2 {
        return profile.heartbeat * u64::from(profile.node_lost_after + 2) + profile.regroup_max();
    }
    let delay =
        profile.same_subnet_delay.max(profile.cross_subnet_delay).max(profile.cross_site_delay);
    let threshold = profile
        .same_subnet_threshold
        .max(profile.cross_subnet_threshold)
        .max(profile.cross_site_threshold);
    delay * u64::from(threshold + 2) + profile.regroup_max() + profile.quorum_arbitration_time_max
}
