//! What the invariants of clusters ask the world for, apart from what they are told: few questions, so that a
//! test can answer them without a world.

use crate::model::news::key_number;
use crate::model::now::name_of;
use crate::model::plan::{ClusterPlan, ClusterPlanExt};
use crate::model::{ClusterSite, ClusteredHost};
use crate::{ClusterNode, ClusterProfile, GroupId, NodeId, ResourceId};
use winstorm_base::{SimDuration, SimTime};
use winstorm_registry::{KeyPath, Registry};
use winstorm_scenario::Plan;
use winstorm_sim::{Host, Life, World};

/// A registry checkpoint as the cluster database of a node lists it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct SeenCheckpoint {
    /// The resource.
    pub resource: ResourceId,
    /// The number in the resource's list.
    pub number: u32,
    /// The key: [`key_number`].
    pub key: u64,
    /// The file, relative to the root of the quorum disk.
    pub file: String,
    /// Of the key's subtree in the node's registry.
    pub digest: u64,
}

/// The state of a cluster from outside.
pub(super) trait ClusterLook {
    /// Whether a node's service is awake, and has been for so long that it knows who the members are.
    fn is_up(&self, node: NodeId, at: SimTime) -> bool;
    /// The group and the name of a resource whose code runs on a node.
    fn running(&self, node: NodeId, resource: ResourceId) -> Option<(GroupId, String)>;
    /// A resource of a group whose code runs on a node.
    fn runs_of(&self, node: NodeId, group: GroupId) -> Option<ResourceId>;
    /// The number of the last update in the database of a node that is a member, as it sees it itself.
    fn sequence(&self, node: NodeId) -> Option<u64>;
    /// Whether a node is a member, as it sees it itself, and holds the quorum.
    fn holds_quorum(&self, node: NodeId) -> bool;
    /// The resources in a node's database.
    fn resources(&self, node: NodeId) -> Vec<ResourceId>;
    /// The checkpoints in a node's database, those of resources that are gone included.
    fn listed(&self, node: NodeId) -> Vec<SeenCheckpoint>;
    /// The checkpoint files on the quorum disk; `None` if the quorum is no disk.
    fn files(&self) -> Option<Vec<String>>;
    /// What people call a node.
    fn node(&self, node: NodeId) -> &str;
    /// What people call a resource, as a node's database has it.
    fn resource(&self, node: NodeId, resource: ResourceId) -> String;
    /// The path of a checkpointed key.
    fn key(&self, node: NodeId, key: u64) -> String;
}

/// An invariant was broken.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct BrokenRule {
    /// When.
    pub at: SimTime,
    /// Its name.
    pub name: &'static str,
    /// The article that documents it for this version.
    pub quirk: Option<&'static str>,
    /// Who, and what.
    pub detail: String,
}

impl BrokenRule {
    /// What was broken when, and by whom.
    pub fn text(&self) -> String {
        format!("rule {} broken at {}: {}", self.name, self.at, self.detail)
    }
}

/// Where and when something is told, what it can be held against, and what it has broken.
pub(super) struct Scene<'a> {
    pub at: SimTime,
    pub node: NodeId,
    pub plan: &'a ClusterPlan,
    pub look: &'a dyn ClusterLook,
    pub found: Vec<BrokenRule>,
}

impl<'a> Scene<'a> {
    pub fn profile(&self) -> &'a ClusterProfile {
        &self.plan.config.profile
    }

    /// A rule is broken now; `quirk` is the article that explains it.
    pub fn broken(&mut self, name: &'static str, quirk: Option<&'static str>, detail: String) {
        self.found.push(BrokenRule { at: self.at, name, quirk, detail });
    }

    /// The node breaks it by this deed.
    pub fn blame(&mut self, name: &'static str, quirk: Option<&'static str>, deed: &str) {
        self.broken(name, quirk, format!("{} {deed}", self.look.node(self.node)));
    }
}

/// A cluster in the world as it is now.
pub(super) struct Outside<'a> {
    pub at: SimTime,
    pub plan: &'a ClusterPlan,
    /// The names of its nodes, by number less one.
    pub names: &'a [String],
    pub site: &'a ClusterSite,
    pub world: &'a World,
}

impl Outside<'_> {
    fn host(&self, node: NodeId) -> Option<&Host> {
        self.site.host(node).map(|host| self.world.host(host))
    }

    pub fn service(&self, node: NodeId) -> Option<&ClusterNode> {
        self.host(node)?.cluster()?.service()
    }

    pub fn registry(&self, node: NodeId) -> Option<&Registry> {
        Some(self.host(node)?.system()?.registry())
    }
}

impl ClusterLook for Outside<'_> {
    fn is_up(&self, node: NodeId, at: SimTime) -> bool {
        let knows = |since: SimTime| at > since + learns(&self.plan.config.profile);
        self.host(node).is_some_and(|host| {
            matches!(host.life(), Life::On | Life::ShuttingDown)
                && host
                    .cluster()
                    .is_some_and(|part| part.is_awake() && part.went_on().is_none_or(knows))
        })
    }

    fn running(&self, node: NodeId, resource: ResourceId) -> Option<(GroupId, String)> {
        let config = self.host(node)?.cluster()?.started(resource)?;
        Some((config.group, config.name.clone()))
    }

    fn runs_of(&self, node: NodeId, group: GroupId) -> Option<ResourceId> {
        self.host(node)?.cluster()?.runs_of(group)
    }

    fn sequence(&self, node: NodeId) -> Option<u64> {
        let service = self.service(node);
        service.filter(|service| service.is_member()).map(|service| service.database().sequence)
    }

    fn holds_quorum(&self, node: NodeId) -> bool {
        let service = self.service(node);
        service.is_some_and(|service| service.is_member() && service.quorum_owner() == Some(node))
    }

    fn resources(&self, node: NodeId) -> Vec<ResourceId> {
        let service = self.service(node);
        let known = service.map(|service| service.database().resources(service.config()));
        known.into_iter().flatten().map(|(id, _)| id).collect()
    }

    fn listed(&self, node: NodeId) -> Vec<SeenCheckpoint> {
        let Some(service) = self.service(node) else { return Vec::new() };
        let digest = |key: &KeyPath| self.registry(node).map_or(0, |all| all.digest(key));
        let database = service.database();
        let all = database.all_checkpoints().into_iter();
        all.map(|(resource, number, key)| SeenCheckpoint {
            resource,
            number,
            key: key_number(&key),
            file: database.checkpoint_file(resource, number),
            digest: digest(&key),
        })
        .collect()
    }

    fn files(&self) -> Option<Vec<String>> {
        let disk = self.plan.config.quorum_disk()?;
        let names = self.site.bus(self.world).file_names(self.site.signature(disk)?, "MSCS\\");
        Some(names.into_iter().filter(|name| name.to_uppercase().ends_with(".CPT")).collect())
    }

    fn node(&self, node: NodeId) -> &str {
        self.names.get(usize::from(node.0).wrapping_sub(1)).map_or("?", String::as_str)
    }

    fn resource(&self, node: NodeId, resource: ResourceId) -> String {
        let service = self.service(node);
        let config = service
            .and_then(|service| service.database().resource_config(resource, service.config()));
        config.map_or_else(|| name_of(resource, self.site, self.world), |c| c.name.to_string())
    }

    fn key(&self, node: NodeId, key: u64) -> String {
        let service = self.service(node);
        let all = service.map(|service| service.database().all_checkpoints()).unwrap_or_default();
        let found = all.into_iter().find(|(_, _, path)| key_number(path) == key);
        found.map_or_else(|| "a key".to_string(), |(_, _, path)| path.to_string())
    }
}

/// How long a node takes at most to find out that the others go on without it: the longest silence, the
/// stages of two regroups, and an arbitration.
pub(super) fn learns(profile: &ClusterProfile) -> SimDuration {
    profile.heartbeat * u64::from(profile.node_lost_after + 2)
        + profile.regroup_stage_timeout * 4
        + profile.arbitration_max
}

/// By cluster: the names of its nodes.
pub(super) fn names_of_nodes(plan: &Plan) -> Vec<Vec<String>> {
    let names = |cluster: &ClusterPlan| {
        cluster.hosts.iter().map(|&host| plan.name_of(host).into()).collect()
    };
    plan.clusters().iter().map(names).collect()
}
