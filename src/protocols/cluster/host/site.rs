//! A cluster's specification, and the state that its nodes share apart from the bus.

use crate::host::access::Access;
use crate::machines::config::{ClusterConfig, WitnessKind};
use crate::machines::database::Database;
use crate::machines::io::StartSwitches;
use crate::machines::wire::{DiskId, GroupId, NodeId, NodeSet, ResourceId, WitnessChoice};
use std::net::SocketAddrV4;
use std::sync::Arc;
use winstorm_base::{SimDuration, SortedMap, SortedSet};
use winstorm_sim::net::{SubnetId, TcpConfig};
use winstorm_sim::shared::{BusParams, SharedBus, SharedDiskSpec, Signature};
use winstorm_sim::{HostId, World};
use winstorm_wire::CodePage;

/// The specification from which a cluster is installed.
#[derive(Clone, Debug)]
pub struct ClusterSpec {
    /// The code page in which the nodes encode network names.
    pub code_page: CodePage,
    /// The configuration written by the setup program and the administrator.
    pub config: Arc<ClusterConfig>,
    /// The host of each node, indexed by node number minus one. Each host has a
    /// [`SystemSpec`](winstorm_sim::SystemSpec) with its additional adapters.
    pub hosts: Vec<HostId>,
    /// The TCP parameters of each node, in the order of `hosts`.
    pub tcp: Vec<TcpConfig>,
    /// The servers that have the witness at some time, by their number in a [`WitnessChoice`].
    pub witnesses: Vec<WitnessServer>,
    /// The resources that clients do not need.
    pub auxiliary: SortedSet<ResourceId>,
    /// The nodes for which the scenario defines an automatic service with the name of SQL Server's.
    pub with_sql_program: NodeSet,
    /// The subnet of each network.
    pub subnets: Vec<SubnetId>,
    /// The parameters of the shared bus.
    pub bus: BusParams,
    /// The shared disks, indexed by disk number.
    pub disks: Vec<SharedDiskSpec>,
    /// The switches with which the service starts at every boot.
    pub switches: StartSwitches,
    /// The minimum and maximum delay between the end of a node's boot and the start of its cluster
    /// service.
    pub starts_after: (SimDuration, SimDuration),
    /// The delay before the service control manager restarts a failed service. `None` disables
    /// restarts.
    pub restarts_after: Option<SimDuration>,
}

/// The server of a file share or cloud witness. The nodes reach it by its address, without resolving a name.
#[derive(Copy, Clone, Debug)]
pub struct WitnessServer {
    pub host: HostId,
    pub kind: WitnessKind,
    pub address: SocketAddrV4,
    pub tcp: TcpConfig,
}

/// The run-time state of a cluster, shared by its nodes and visible to observers.
#[derive(Clone, Debug)]
pub struct ClusterSite {
    pub(crate) spec: Arc<ClusterSpec>,
    pub(crate) bus: usize,
    /// A counter that increases whenever the service account's password changes. Each cluster
    /// service uses the value from the time it started as its security token.
    pub(crate) account: u32,
    /// See [`crate::ClusterNode::set_placement_seed`].
    pub(crate) placement_seed: u64,
    /// Whether no node has taken a group yet.
    pub(crate) is_new: bool,
    /// The owner of each group, indexed by group. See [`ClusterSite::owner`].
    pub(crate) owners: Vec<Option<NodeId>>,
    /// The nodes whose service claims to own each group, indexed by group.
    pub(crate) claimants: Vec<NodeSet>,
    /// The groups that have several claimants.
    pub(crate) contested: SortedSet<GroupId>,
    pub(crate) changes: GroupChanges,
    /// The secondaries for which the primary has stopped waiting before the cluster database could record
    /// that. See [`ClusterProfile::commits_await_removal`](crate::ClusterProfile::commits_await_removal).
    pub(crate) bypassed_replicas: SortedMap<ResourceId, NodeSet>,
    /// The node that has last begun to promote its replica. No earlier primary may bypass a secondary.
    pub(crate) latest_primaries: SortedMap<ResourceId, NodeId>,
    /// Only observers and SQL Server read this.
    pub(crate) access: Access,
}

/// The order in which the groups last changed their owner or the state of a resource. It lets an
/// observer find the groups that have changed without examining all of them.
#[derive(Clone, Debug, Default)]
pub(crate) struct GroupChanges {
    /// The number of changes so far.
    count: u64,
    /// The number of each group's latest change, indexed by group.
    latest: Vec<Option<u64>>,
    /// The inverse of `latest`.
    groups: SortedMap<u64, GroupId>,
}

impl GroupChanges {
    pub(crate) fn record(&mut self, group: GroupId) {
        let index = usize::from(group.0);
        if index >= self.latest.len() {
            self.latest.resize(index + 1, None);
        }
        if let Some(earlier) = self.latest[index].replace(self.count) {
            self.groups.remove(&earlier);
        }
        self.groups.insert(self.count, group);
        self.count += 1;
    }

    /// Returns the number of changes so far.
    pub(crate) fn count(&self) -> u64 {
        self.count
    }

    /// Returns the group that changed most recently.
    pub(crate) fn last(&self) -> Option<GroupId> {
        self.groups.last_key_value().map(|(_, &group)| group)
    }

    /// Returns the groups that have changed since there were `count` changes, in ID order.
    pub(crate) fn since(&self, count: u64) -> SortedSet<GroupId> {
        self.groups.range(count..).map(|(_, &group)| group).collect()
    }
}

/// The clusters of a world, in index order.
#[derive(Clone, Debug, Default)]
pub(crate) struct Clusters(pub(crate) Vec<ClusterSite>);

impl ClusterSite {
    /// Returns the specification that the cluster was installed from.
    pub fn spec(&self) -> &ClusterSpec {
        &self.spec
    }

    /// Returns the shared bus in its current state.
    pub fn bus<'a>(&self, world: &'a World) -> &'a SharedBus {
        world.bus(self.bus)
    }

    /// Returns the node that owns `group`. If several nodes claim to, the owner is the one that took
    /// the group last, for as long as it keeps its claim.
    #[inline]
    pub fn owner(&self, group: GroupId) -> Option<NodeId> {
        self.owners.get(usize::from(group.0)).copied().flatten()
    }

    /// Returns the nodes whose service claims to own `group`.
    pub(crate) fn claimants(&self, group: GroupId) -> NodeSet {
        self.claimants.get(usize::from(group.0)).copied().unwrap_or_default()
    }

    /// Returns the host of `node`.
    #[inline]
    pub fn host(&self, node: NodeId) -> Option<HostId> {
        self.spec.hosts.get(usize::from(node.0).checked_sub(1)?).copied()
    }

    /// Returns the host of the node that owns `group`.
    #[inline]
    pub fn owner_host(&self, group: GroupId) -> Option<HostId> {
        self.host(self.owner(group)?)
    }

    /// Records that `node` has taken or released `group`. Groups created during the run are ignored.
    pub(super) fn set_claim(&mut self, group: GroupId, node: NodeId, claims: bool) {
        let index = usize::from(group.0);
        let Some(claimants) = self.claimants.get_mut(index) else { return };
        if claims {
            self.is_new = false;
            claimants.insert(node);
            self.owners[index] = Some(node);
        } else {
            claimants.remove(node);
            if self.owners[index] == Some(node) {
                // A node that had the group before this one took it may still run it.
                self.owners[index] = claimants.lowest();
            }
        }
        if claimants.len() > 1 {
            self.contested.insert(group);
        } else {
            self.contested.remove(&group);
        }
        self.changes.record(group);
    }

    pub(super) fn record_change_of_all_groups(&mut self) {
        for group in 0..self.owners.len() as u16 {
            self.changes.record(GroupId(group));
        }
    }
}

impl ClusterSpec {
    /// Returns the server of `witness`, if that is a file share or cloud witness.
    pub(crate) fn server_of(&self, witness: WitnessChoice) -> Option<WitnessServer> {
        let (WitnessChoice::FileShare(index) | WitnessChoice::Cloud(index)) = witness else {
            return None;
        };
        self.witnesses.get(usize::from(index)).copied()
    }

    /// Returns the server of the witness that `database` names.
    pub(crate) fn witness_in(&self, database: &Database) -> Option<WitnessServer> {
        self.server_of(database.quorum_settings(&self.config).witness)
    }

    /// Returns a disk's configured signature.
    #[inline]
    pub(crate) fn signature(&self, disk: DiskId) -> Option<Signature> {
        self.disks.get(usize::from(disk.0)).map(|disk| disk.signature)
    }

    /// Returns the configured signature of the quorum disk, or `None` if the quorum is not a disk.
    pub(crate) fn quorum_signature(&self) -> Option<Signature> {
        self.signature(self.config.quorum_disk()?)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_group_is_listed_once_and_only_if_it_changed_later() {
        let mut changes = GroupChanges::default();
        [5, 2, 7, 5, 5, 1].into_iter().for_each(|group| changes.record(GroupId(group)));
        let since = |count| Vec::from_iter(changes.since(count).iter().map(|group| group.0));
        assert_eq!((since(0), since(3), since(6)), (vec![1, 2, 5, 7], vec![1, 5], vec![]));
        assert_eq!((changes.count(), changes.groups.len()), (6, 4));
        assert_eq!(changes.last(), Some(GroupId(1)));
    }
}
