//! Clusters of a plan: how they are set up, what breaks in them, what administrators do, what must hold.
//!
//! A cluster is lowered to what its nodes are started with ([`ClusterConfig`]); numbers of nodes, networks,
//! disks, groups and resources are those of that configuration. What is said in words about whoever holds
//! something at that moment (the owner of the quorum, of a group) is left to the run: see
//! [`Choose`](winstorm_scenario::Choose).

use crate::{ClusterConfig, ResourceConfig, ResourceId, ResourceKind, StartSwitches};
use std::net::Ipv4Addr;
use winstorm_base::{SimDuration, index_type};
use winstorm_netbios::wins::model::plan::WinsPlan;
use winstorm_scenario::{Changed, DurationRange, HostRef, WorldPlan};
use winstorm_sim::disk::DiskParams;
use winstorm_sim::net::SubnetId;
use winstorm_wire::{NetbiosName, Suffix};

index_type!(
    /// An index into [`WorldPlan::clusters`].
    ClusterRef
);

/// A cluster.
#[derive(Clone, PartialEq, Debug)]
pub struct ClusterPlan {
    /// What the file calls it.
    pub name: String,
    /// Its nodes, networks, disks, groups, resources, and what its version does.
    pub config: ClusterConfig,
    /// The hosts that are its nodes, by number less one.
    pub hosts: Vec<HostRef>,
    /// The subnets that are its networks, by number.
    pub subnets: Vec<SubnetId>,
    /// Its disks, by number: what the configuration does not say of them.
    pub disks: Vec<SharedDiskPlan>,
    /// From the end of a node's boot to the start of its cluster service.
    pub starts_after: DurationRange,
    /// What the service is started with at every boot.
    pub switches: StartSwitches,
    /// The index of its WINS server among the plan's `ClusteredWins` parts, if it has a WINS resource.
    pub wins: Option<usize>,
    /// The same as it is installed at each node, whose registry may say something of its own. That of the
    /// node its group prefers, else of the first, is checkpointed and goes with the server.
    pub wins_at_nodes: Vec<WinsPlan>,
    /// Parameters of the profile that the file changes, in the order of the file.
    pub changed: Vec<Changed>,
}

/// Extends [`WorldPlan`] with the accessors of this protocol.
pub trait ClusterPlanExt {
    /// Clusters.
    fn clusters(&self) -> &[ClusterPlan];

    /// One of them.
    fn cluster(&self, cluster: ClusterRef) -> &ClusterPlan;

    /// The cluster that a host is a node of.
    fn cluster_of(&self, host: HostRef) -> Option<&ClusterPlan>;
}

impl ClusterPlanExt for WorldPlan {
    fn clusters(&self) -> &[ClusterPlan] {
        self.parts.of()
    }

    fn cluster(&self, cluster: ClusterRef) -> &ClusterPlan {
        &self.clusters()[cluster.index()]
    }

    fn cluster_of(&self, host: HostRef) -> Option<&ClusterPlan> {
        self.clusters().iter().find(|cluster| cluster.hosts.contains(&host))
    }
}

impl ClusterPlan {
    /// The WINS resource, if there is one; a cluster has one at most.
    pub fn wins_resource(&self) -> Option<ResourceId> {
        let is_wins = |r: &ResourceConfig| matches!(r.kind, ResourceKind::Wins { .. });
        let place = self.config.resources.iter().position(is_wins);
        place.map(|place| ResourceId(place as u16))
    }

    /// A resource and all it depends on, in the order of the configuration.
    pub fn below(&self, resource: ResourceId) -> Vec<ResourceId> {
        let (mut below, mut next) = (Vec::new(), vec![resource]);
        while let Some(id) = next.pop() {
            let Some(config) = self.config.resources.get(usize::from(id.0)) else { continue };
            if !below.contains(&id) {
                below.push(id);
                next.extend(&config.depends_on);
            }
        }
        below.sort_unstable();
        below
    }

    /// Where its WINS server answers: the first IP Address that the resource depends on.
    pub fn wins_address(&self) -> Option<Ipv4Addr> {
        self.address_below(self.wins_resource()?)
    }

    /// The first IP Address that a resource depends on.
    pub fn address_below(&self, resource: ResourceId) -> Option<Ipv4Addr> {
        self.below(resource).into_iter().find_map(|id| match self.kind(id) {
            ResourceKind::IpAddress { address, .. } => Some(*address),
            _ => None,
        })
    }

    /// What its WINS server is called: by the network name it depends on, else as the resource.
    pub fn wins_name(&self) -> String {
        let Some(resource) = self.wins_resource() else { return self.name.clone() };
        let name = self.name_below(resource).map(str::to_lowercase);
        name.unwrap_or_else(|| self.config.resources[usize::from(resource.0)].name.clone())
    }

    /// The first Network Name that a resource depends on.
    pub fn name_below(&self, resource: ResourceId) -> Option<&str> {
        self.below(resource).into_iter().find_map(|id| match self.kind(id) {
            ResourceKind::NetworkName { name } => Some(name.as_str()),
            _ => None,
        })
    }

    /// Its network names: each with its resource and the address that goes with it.
    pub fn network_names(&self) -> impl Iterator<Item = (NetbiosName, ResourceId, Ipv4Addr)> + '_ {
        let numbered = (0u16..).map(ResourceId).zip(&self.config.resources);
        numbered.filter_map(|(id, config)| {
            let ResourceKind::NetworkName { name } = &config.kind else { return None };
            let name = NetbiosName::new(name, Suffix::SERVER).ok()?;
            Some((name, id, self.address_below(id)?))
        })
    }

    /// What a resource of the configuration is.
    pub fn kind(&self, resource: ResourceId) -> &ResourceKind {
        &self.config.resources[usize::from(resource.0)].kind
    }
}

/// A disk of a shared bus, beyond its name, signature and letter.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
pub struct SharedDiskPlan {
    /// What it costs and holds.
    pub platter: DiskParams,
    /// How long a check of its volume takes; `None` for a time that follows from its size.
    pub chkdsk: Option<SimDuration>,
    /// Whether its volume is dirty when the run begins.
    pub dirty: bool,
}
