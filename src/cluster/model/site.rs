//! A cluster as it is set up, and what its nodes share besides their bus.

use crate::{ClusterConfig, DiskId, GroupId, NodeId, StartSwitches};
use std::collections::BTreeMap;
use std::sync::Arc;
use winstorm_base::SimDuration;
use winstorm_sim::net::SubnetId;
use winstorm_sim::shared::{BusParams, SharedBus, SharedDiskSpec, Signature};
use winstorm_sim::{HostId, World};

/// A cluster as it is set up.
#[derive(Clone, Debug)]
pub struct ClusterSpec {
    /// What the setup program and the administrator have written.
    pub config: Arc<ClusterConfig>,
    /// Its nodes, by number less one. Each has a [`SystemSpec`](winstorm_sim::SystemSpec) with its further
    /// adapters.
    pub hosts: Vec<HostId>,
    /// Where its networks are.
    pub subnets: Vec<SubnetId>,
    /// The bus.
    pub bus: BusParams,
    /// Its disks, by number.
    pub disks: Vec<SharedDiskSpec>,
    /// What the service is started with at every boot.
    pub switches: StartSwitches,
    /// From the end of a node's boot to the start of its cluster service: the shortest and the longest.
    pub starts_after: (SimDuration, SimDuration),
    /// When the service control manager starts a service again that ended by itself; `None` for never.
    pub restarts_after: Option<SimDuration>,
}

/// A cluster, for its nodes and for those who watch.
#[derive(Debug)]
pub struct ClusterSite {
    pub(super) spec: Arc<ClusterSpec>,
    pub(super) bus: usize,
    /// Files of nodes' hosts that one node has opened for itself alone: whose file, its path, by whom.
    pub(super) locks: BTreeMap<(NodeId, String), NodeId>,
    /// Counts passwords of the account of its services: a service has the token of its start.
    pub(super) account: u32,
    /// Who says that it owns a group, by group: the last that took it.
    pub(super) owners: Vec<Option<NodeId>>,
}

/// The clusters of a world, in order.
#[derive(Debug, Default)]
pub(super) struct Clusters(pub(super) Vec<ClusterSite>);

impl ClusterSite {
    /// The cluster as it was set up.
    pub fn spec(&self) -> &ClusterSpec {
        &self.spec
    }

    /// The bus as it is now.
    pub fn bus<'a>(&self, world: &'a World) -> &'a SharedBus {
        world.bus(self.bus)
    }

    /// The node that took a group last and has not given it up.
    pub fn owner(&self, group: GroupId) -> Option<NodeId> {
        self.owners.get(usize::from(group.0)).copied().flatten()
    }

    /// A node's host.
    pub fn host(&self, node: NodeId) -> Option<HostId> {
        self.spec.hosts.get(usize::from(node.0).checked_sub(1)?).copied()
    }

    /// The signature of a disk, as the configuration has it.
    pub fn signature(&self, disk: DiskId) -> Option<Signature> {
        self.spec.signature(disk)
    }
}

impl ClusterSpec {
    /// The signature of a disk, as the configuration has it.
    pub(super) fn signature(&self, disk: DiskId) -> Option<Signature> {
        self.disks.get(usize::from(disk.0)).map(|disk| disk.signature)
    }
}
