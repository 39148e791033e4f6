//! The clusters of a plan.
//!
//! A cluster is lowered to the configuration that its nodes start with ([`ClusterConfig`]). Node,
//! network, disk, group and resource numbers refer to that configuration. Dynamic targets, such as
//! the owner of the quorum or of a group, are resolved during the run; see
//! [`Selection`](winstorm_scenario::Selection).

use super::grammar::GroupKeys;
use crate::machines::config::{
    ClusterConfig, GroupConfig, ResourceConfig, ResourceKind, WitnessKind, dependency_closure,
};
use crate::machines::io::StartSwitches;
use crate::machines::wire::{NodeId, ResourceId};
use std::net::Ipv4Addr;
use winstorm_base::{SimDuration, SimTime, index_type};
use winstorm_language::document::{quoted, quoted_key};
use winstorm_netbios::keys::servers::WinsPlan;
use winstorm_scenario::{Boot, DurationRange, Edit, ParameterOverride, Plan, WorldPlan};
use winstorm_sim::HostId;
use winstorm_sim::disk::DiskParams;
use winstorm_sim::net::SubnetId;
use winstorm_wire::{CodePage, NetbiosName, Suffix};

index_type!(
    /// An index into [`ClusterPlanExt::clusters`].
    ClusterRef
);

/// A cluster as described by a scenario.
#[derive(Clone, PartialEq, Debug)]
pub struct ClusterPlan {
    /// The code page in which the nodes encode network names.
    pub code_page: CodePage,
    /// The cluster's name in the scenario file.
    pub name: String,
    /// The nodes, networks, disks, groups, resources and version profile.
    pub config: ClusterConfig,
    /// The host of each node, indexed by node number minus one.
    pub hosts: Vec<HostId>,
    /// The host of the file share or cloud witness at the start.
    pub witness: Option<HostId>,
    /// That host, followed by the hosts to which steps move the witness.
    pub witness_servers: Vec<(HostId, WitnessKind)>,
    /// The subnet of each network, indexed by network number.
    pub subnets: Vec<SubnetId>,
    /// The disk properties that `config` does not hold, indexed by disk number.
    pub disks: Vec<SharedDiskPlan>,
    /// The hosts in each group's key `clients`, indexed by group number.
    pub listed_clients: Vec<Vec<HostId>>,
    /// What each group depends on, but the scenario lacks, indexed by group number. Each list includes
    /// what the cluster as a whole depends on.
    pub not_simulated: Vec<Vec<String>>,
    /// The delay between the end of a node's boot and the start of its cluster service.
    pub starts_after: DurationRange,
    /// The switches with which the service starts at every boot.
    pub switches: StartSwitches,
    /// The index of the cluster's WINS server among the plan's `ClusteredWins` parts, or `None` if
    /// the cluster has no WINS resource.
    pub wins: Option<usize>,
    /// The WINS server's settings on each node. They can differ, because each node's registry may
    /// override them.
    ///
    /// One node's settings are checkpointed and move with the server on failover. That node is the
    /// group's preferred node or, if there is none, the first node.
    pub wins_at_nodes: Vec<WinsPlan>,
    /// The profile parameters that the scenario overrides, in file order.
    pub changed: Vec<ParameterOverride>,
}

/// Looks up the clusters of a [`WorldPlan`] and their nodes.
pub trait ClusterPlanExt {
    /// Returns all clusters of the plan.
    fn clusters(&self) -> &[ClusterPlan];

    /// Returns the cluster that `cluster` refers to.
    ///
    /// # Panics
    ///
    /// Panics if `cluster` is out of range for this plan.
    fn cluster(&self, cluster: ClusterRef) -> &ClusterPlan;

    /// Returns the cluster that has `host` as a node.
    fn cluster_of(&self, host: HostId) -> Option<&ClusterPlan>;
}

impl ClusterPlanExt for WorldPlan {
    fn clusters(&self) -> &[ClusterPlan] {
        self.parts.of()
    }

    fn cluster(&self, cluster: ClusterRef) -> &ClusterPlan {
        &self.clusters()[cluster.index()]
    }

    fn cluster_of(&self, host: HostId) -> Option<&ClusterPlan> {
        self.clusters().iter().find(|cluster| cluster.hosts.contains(&host))
    }
}

impl ClusterPlan {
    /// Returns the site of the disk at `index`: its own, or else the one that has all the nodes.
    pub(crate) fn site_of_disk<'a>(
        &'a self,
        index: usize,
        plan: &'a WorldPlan,
    ) -> Option<&'a String> {
        let of_nodes =
            plan.sites.iter().find(|site| self.hosts.iter().all(|&host| site.has_host(host)));
        self.disks[index].site.as_ref().or(of_nodes.map(|site| &site.name))
    }

    /// Returns the earliest time at which a node can boot, unless only steps and workloads boot them.
    pub(crate) fn first_boot(&self, plan: &WorldPlan) -> Option<SimTime> {
        let earliest = |host: &HostId| match plan.hosts[host.index()].boot {
            Boot::Unspecified => Some(SimTime::ZERO),
            Boot::Between { low, .. } => Some(low),
            Boot::ByWorkload(_) | Boot::Off => None,
        };
        self.hosts.iter().filter_map(earliest).min()
    }

    /// Returns the path of one of the cluster's keys in the scenario.
    pub(crate) fn path_of(&self, key: &str) -> String {
        format!("cluster.{}.{key}", quoted_key(&self.name))
    }

    /// Returns the edit that makes `group` start on `node`.
    pub(crate) fn start_on(&self, group: &GroupConfig, node: NodeId, plan: &Plan) -> Edit {
        let key = format!("group.{}.{}", quoted_key(group_key(&group.name)), GroupKeys::STARTS_ON);
        Edit::set(self.path_of(&key), quoted(plan.name_of(self.host(node))))
    }

    /// Returns the path of the table of a resource, or `None` if a step creates the resource.
    pub(crate) fn path_of_resource(&self, id: ResourceId) -> Option<String> {
        let resource = self.config.resources.get(usize::from(id.0))?;
        let group = quoted_key(group_key(&self.config.groups[usize::from(resource.group.0)].name));
        let name = quoted_key(resource.name.rsplit('/').next()?);
        Some(self.path_of(&format!("group.{group}.resource.{name}")))
    }

    /// Returns the WINS resource, if any. A cluster has at most one.
    pub(crate) fn wins_resource(&self) -> Option<ResourceId> {
        let is_wins = |r: &ResourceConfig| matches!(r.kind, ResourceKind::Wins { .. });
        let place = self.config.resources.iter().position(is_wins);
        place.map(|place| ResourceId(place as u16))
    }

    /// Returns `resource` and all of its transitive dependencies, in configuration order.
    pub(crate) fn dependency_closure(&self, resource: ResourceId) -> Vec<ResourceId> {
        let mut below = dependency_closure(resource, &self.config.resources, |config| config);
        below.sort_unstable();
        below
    }

    /// Returns the address of the WINS server: the first IP Address that its resource depends on.
    pub(crate) fn wins_address(&self) -> Option<Ipv4Addr> {
        self.address_below(self.wins_resource()?)
    }

    /// Returns the first IP Address that `resource` depends on.
    pub(crate) fn address_below(&self, resource: ResourceId) -> Option<Ipv4Addr> {
        self.dependency_closure(resource).into_iter().find_map(|id| match self.kind(id) {
            ResourceKind::IpAddress { address, .. } => Some(*address),
            _ => None,
        })
    }

    /// Returns the IP Address resource that has `address` at the start of the run.
    pub(crate) fn resource_with_address(&self, address: Ipv4Addr) -> Option<ResourceId> {
        let has_address = |resource: &ResourceConfig| match resource.kind {
            ResourceKind::IpAddress { address: own, .. } => own == address,
            _ => false,
        };
        self.config.resources.iter().position(has_address).map(|index| ResourceId(index as u16))
    }

    /// Returns the addresses that `resource` depends on through "or" dependencies.
    pub(crate) fn alternative_addresses(&self, resource: ResourceId) -> Vec<Ipv4Addr> {
        let mut addresses = Vec::new();
        for id in self.dependency_closure(resource) {
            for &alternative in self.resource(id).or_groups.iter().flatten() {
                addresses.extend(self.address_below(alternative));
            }
        }
        addresses
    }

    /// Returns the name of the WINS server: the network name it depends on, or else the name of its
    /// resource.
    pub(crate) fn wins_name(&self) -> String {
        let Some(resource) = self.wins_resource() else { return self.name.clone() };
        let name = self.name_below(resource).map(str::to_lowercase);
        name.unwrap_or_else(|| self.resource(resource).name.clone())
    }

    /// Returns the path of the table that configures the WINS server, or an empty string if the
    /// cluster has no WINS resource.
    pub(crate) fn wins_path(&self) -> String {
        let Some(resource) = self.wins_resource().map(|id| self.resource(id)) else {
            return String::new();
        };
        let group = &self.config.groups[usize::from(resource.group.0)];
        let [cluster, group, resource] = [&self.name, &group.name, &resource.name]
            .map(|name| winstorm_language::document::quoted_key(name));
        format!("cluster.{cluster}.group.{group}.resource.{resource}.server")
    }

    /// Returns the first Network Name that `resource` depends on.
    pub(crate) fn name_below(&self, resource: ResourceId) -> Option<&str> {
        self.dependency_closure(resource).into_iter().find_map(|id| match self.kind(id) {
            ResourceKind::NetworkName { name, .. } => Some(name.as_str()),
            _ => None,
        })
    }

    /// Returns each network name with its resource and address.
    pub(crate) fn network_names(
        &self,
    ) -> impl Iterator<Item = (NetbiosName, ResourceId, Ipv4Addr)> {
        let numbered = (0u16..).map(ResourceId).zip(&self.config.resources);
        numbered.filter_map(|(id, config)| {
            let ResourceKind::NetworkName { name, .. } = &config.kind else { return None };
            let name = NetbiosName::new_in(name, Suffix::SERVER, self.code_page).ok()?;
            Some((name, id, self.address_below(id)?))
        })
    }

    /// Returns the type of a configured resource.
    ///
    /// # Panics
    ///
    /// Panics if `resource` is not in the initial configuration.
    pub fn kind(&self, resource: ResourceId) -> &ResourceKind {
        &self.resource(resource).kind
    }

    /// Returns the initial configuration of a resource.
    pub(crate) fn resource(&self, id: ResourceId) -> &ResourceConfig {
        &self.config.resources[usize::from(id.0)]
    }

    /// Returns the host that is `node`.
    pub(crate) fn host(&self, node: NodeId) -> HostId {
        self.hosts[usize::from(node.0) - 1]
    }
}

/// The properties of a shared disk other than its name, signature and drive letter.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct SharedDiskPlan {
    /// The site that the scenario gives the disk.
    pub site: Option<String>,
    /// The disk's timing and capacity.
    pub platter: DiskParams,
    /// The duration of a volume check. `None` derives it from the disk's size.
    pub chkdsk: Option<SimDuration>,
    /// Whether the volume is dirty at the start of the run.
    pub dirty: bool,
}

/// The scenario key of the group that every cluster has.
pub(super) const CLUSTER_GROUP_KEY: &str = "cluster-group";

/// The display name of the group that every cluster has.
pub(crate) const CLUSTER_GROUP_NAME: &str = "Cluster Group";

/// Returns the scenario key of the group with this display name.
pub(crate) fn group_key(name: &str) -> &str {
    if name == CLUSTER_GROUP_NAME { CLUSTER_GROUP_KEY } else { name }
}
