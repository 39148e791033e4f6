//! The initial configuration of a cluster: what Setup and the administrator wrote to the cluster
//! database before the scenario starts.
//!
//! The running cluster reads the database instead; see [`super::database`].

use super::availability::ReplicaRefusal;
use super::profile::{ClusterProfile, ClusterVersion};
use super::wire::{DiskId, GroupId, NetworkId, NodeId, NodeSet, ResourceId, WitnessChoice};
use std::net::Ipv4Addr;
use winstorm_base::{SimDuration, SortedSet};

/// The initial configuration of a cluster.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ClusterConfig {
    /// The cluster name, 1 to 15 characters.
    pub name: String,
    /// The version-specific behaviour.
    pub profile: ClusterProfile,
    /// The nodes. A node's ID is its index plus one.
    pub nodes: Vec<NodeConfig>,
    /// The networks, indexed by network ID.
    pub networks: Vec<NetworkConfig>,
    /// The disks on the shared bus, indexed by disk ID.
    pub disks: Vec<DiskConfig>,
    /// The quorum model.
    pub quorum: QuorumKind,
    /// The groups, indexed by group ID. The first is the Cluster Group.
    pub groups: Vec<GroupConfig>,
    /// The resources, indexed by resource ID.
    pub resources: Vec<ResourceConfig>,
    /// The nodes of a failover cluster that are paused at the start.
    pub paused: NodeSet,
    /// The node that wins every random choice of an owner in which it is a candidate.
    pub random_owner: Option<NodeId>,
}

/// The configuration of a cluster node.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct NodeConfig {
    /// The node's computer name.
    pub name: String,
    /// The node's address on each cluster network, in network order, or `None` where it has no
    /// adapter.
    pub addresses: Vec<Option<Ipv4Addr>>,
    /// The site (fault domain) that the node is in, from Server 2016 on.
    pub site: Option<String>,
}

/// The traffic that a network may carry. The discriminant is the `Role` value in the database.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum NetworkRole {
    /// The cluster does not use the network.
    None = 0,
    /// Traffic between nodes.
    Internal = 1,
    /// Client traffic only. The network never carries heartbeats, even if it is the last one
    /// working (Q176320).
    Client = 2,
    /// Both internal and client traffic.
    All = 3,
}

/// The configuration of a cluster network.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct NetworkConfig {
    pub name: String,
    /// The traffic that the network may carry.
    pub role: NetworkRole,
}

/// The configuration of a disk on the shared bus.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct DiskConfig {
    pub name: String,
    /// The disk signature. Disks are identified by signature, never by position on the bus
    /// (Q243195).
    pub signature: u32,
    /// The drive letter of the disk's volume, in upper case.
    pub letter: char,
}

/// The quorum model: a choice of witness, and of a store for the quorum's files.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum QuorumKind {
    /// The node that holds this physical disk resource has quorum.
    Disk(ResourceId),
    /// A single node has quorum on its own. Intended for development (Q245626).
    Local,
    /// A majority of the nodes has quorum (Windows Server 2003).
    MajorityNodeSet,
    /// A majority of the votes of the nodes and the witness has quorum (Server 2008 R2 and later).
    Majority(Voting),
}

/// The administrator's choices about the votes of a failover cluster.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct Voting {
    /// The nodes whose `NodeWeight` is 1.
    pub weighted: NodeSet,
    /// The nodes in the `PreferredSite`. Empty if there is none.
    pub preferred: NodeSet,
    /// The witness resource, which is in the Cluster Group. If only a step adds a witness, this is the first
    /// ID after those of [`ClusterConfig::resources`], which is reserved for it.
    pub witness: Option<ResourceId>,
}

/// The name of the witness resource.
pub(crate) const WITNESS: &str = "witness";

/// The choices about the votes that an administrator can change while the cluster runs.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct QuorumSettings {
    /// The nodes whose `NodeWeight` is 0.
    pub unweighted: NodeSet,
    /// The witness, whether or not it has a vote.
    pub witness: WitnessChoice,
}

/// The kind of witness of a failover cluster.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum WitnessKind {
    /// A shared disk, which holds a copy of the database.
    Disk(DiskId),
    /// A file on an SMB share, which holds a paxos tag.
    FileShare,
    /// A blob in a storage account, which holds a paxos tag (Server 2016 and later).
    Cloud,
}

/// The device that decides between partitions, apart from the nodes' votes.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
pub(crate) enum Witness {
    #[default]
    None,
    /// The partition that can reserve this disk is the cluster.
    Disk(DiskId),
    /// The witness has one vote, which goes to the partition that wins it.
    Voter,
}

/// The place of the quorum log, the hive checkpoints and the registry checkpoints.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(crate) enum QuorumStore {
    SharedDisk(DiskId),
    /// The local disk of the only node.
    OwnDisk,
    /// A share on every node.
    Replicas,
    /// There are no such files. Each member stores every change in its own copy of the database, which
    /// includes the registry checkpoints.
    Database,
}

/// The configuration of a resource group.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct GroupConfig {
    pub name: String,
    /// The preferred owner nodes, most preferred first.
    pub preferred_owners: Vec<NodeId>,
    /// The node that takes the group when the cluster forms, if it joins in time.
    pub starts_on: Option<NodeId>,
    /// The number of failovers allowed within `failover_period` before the group stays where it is,
    /// or `None` for no limit.
    pub failover_threshold: Option<u32>,
    /// The period over which failovers are counted.
    pub failover_period: SimDuration,
    /// Whether and when the group fails back to its preferred owner.
    pub failback: Failback,
    /// Whether the group goes online when the cluster forms.
    pub online_at_start: bool,
}

/// Whether and when a group fails back to its preferred owner.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Failback {
    /// The group never fails back.
    Prevent,
    /// The group fails back as soon as the preferred owner is up.
    Immediate,
    /// The group fails back within a daily window in the cluster's local time.
    Window {
        /// The hour at which the window opens, 0 to 23.
        start: u8,
        /// The hour at which the window closes, 0 to 23.
        end: u8,
    },
}

/// The type of a resource, with its type-specific properties.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum ResourceKind {
    /// A disk on the shared bus.
    PhysicalDisk {
        disk: DiskId,
        /// Whether a dirty volume is mounted without a check.
        skip_chkdsk: bool,
        /// Whether the volume is mounted only if the check finds it clean.
        conditional_mount: bool,
    },
    /// An IP address that moves with its group.
    IpAddress {
        address: Ipv4Addr,
        /// The network that the address belongs to.
        network: NetworkId,
        /// Whether NetBT uses the address (EnableNetBIOS).
        netbios: bool,
    },
    /// A name that moves with its group, registered through the node's NetBT.
    NetworkName {
        /// The name, 1 to 15 characters.
        name: String,
        /// The name's own registration in DNS. `None` in a server cluster, where DNS follows NetBT.
        dns: Option<HostRecord>,
    },
    /// A service run by the service control manager.
    GenericService {
        /// The service name.
        service: String,
        /// Whether the service is given the virtual server's name as its computer name.
        use_network_name: bool,
    },
    /// An ordinary program.
    GenericApplication {
        /// The command line that starts the program.
        command_line: String,
        /// Whether the program is given the virtual server's name as its computer name.
        use_network_name: bool,
    },
    /// A file share.
    FileShare {
        /// The share name.
        share: String,
        /// The path of the shared folder.
        path: String,
    },
    /// The service that synchronizes the clocks of the nodes (NT 4.0).
    TimeService,
    /// The witness of a failover cluster.
    Witness(WitnessKind),
    /// A SQL Server availability group (Server 2008 R2 and later).
    AvailabilityGroup(Box<super::availability::AvailabilityGroup>),
    /// The WINS service (Windows 2000 and later).
    Wins {
        /// The path of the WINS database, including the drive letter.
        database_path: String,
        /// The path for database backups.
        backup_path: String,
    },
    /// The DHCP service (Windows 2000 and later).
    Dhcp {
        /// The path of the DHCP database, including the drive letter.
        database_path: String,
        /// The path for database backups.
        backup_path: String,
    },
}

/// The DNS settings of a network name in a failover cluster.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct HostRecord {
    /// Whether the addresses that are offline are registered too (RegisterAllProvidersIP).
    pub registers_all: bool,
    /// The time to live of the records, in seconds (HostRecordTTL).
    pub ttl: u32,
}

impl HostRecord {
    /// The defaults according to the SDK.
    pub const DEFAULT: HostRecord = HostRecord { registers_all: false, ttl: 1200 };
}

/// The action taken when a resource fails. The discriminant is the `RestartAction` value in the
/// database.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum RestartAction {
    /// The resource stays failed.
    None = 0,
    /// The resource is restarted but never causes its group to fail over.
    Restart = 1,
    /// The resource is restarted up to its threshold, and then its group fails over.
    AffectGroup = 2,
}

/// The configuration of a resource.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ResourceConfig {
    pub name: String,
    /// The resource type and its properties.
    pub kind: ResourceKind,
    /// The group that contains the resource.
    pub group: GroupId,
    /// The resources in the same group that must be online before this one.
    pub depends_on: Vec<ResourceId>,
    /// Disjoint subsets of `depends_on` of which only one member has to be online. The members of such
    /// an "or" group are called *alternatives*.
    pub or_groups: Vec<Vec<ResourceId>>,
    /// The nodes that can run the resource. Empty means all nodes.
    pub possible_owners: Vec<NodeId>,
    /// The interval of the LooksAlive poll, or `None` for the profile's default.
    pub looks_alive: Option<SimDuration>,
    /// The interval of the IsAlive poll, or `None` for the profile's default.
    pub is_alive: Option<SimDuration>,
    /// The longest time without a status report while going online or offline, or `None` for the
    /// profile's default.
    pub pending_timeout: Option<SimDuration>,
    /// The action taken when the resource fails.
    pub restart_action: RestartAction,
    /// The number of restarts allowed within `restart_period`, or `None` for the profile's default.
    pub restart_threshold: Option<u32>,
    /// The period over which restarts are counted, or `None` for the profile's default.
    pub restart_period: Option<SimDuration>,
    /// Whether the resource runs in its own resource monitor.
    pub separate_monitor: bool,
    /// The registry keys that are checkpointed for the resource, relative to HKLM.
    pub checkpoints: Vec<String>,
}

/// The default number of failovers allowed per failover period. Cluster Administrator proposed this
/// value from NT 4.0 to Server 2003. No default is published for the cluster service itself.
const FAILOVER_THRESHOLD: u32 = 10;
/// The default period over which failovers are counted (SDK, FailoverPeriod).
pub(crate) const FAILOVER_PERIOD: SimDuration = SimDuration::from_hours(6);
/// How long a group of a new cluster stays offline to wait for the node in [`GroupConfig::starts_on`].
pub(crate) const FIRST_OWNER_WAIT: SimDuration = SimDuration::from_mins(2);

impl QuorumStore {
    /// Returns `true` if a cluster of `nodes` logs its changes while it has these `members`.
    ///
    /// A quorum disk logs only while a node is down (Q217147). Replicas always do, because the
    /// nodes that are left after a failure may be too few to write to them.
    pub(crate) fn logs_changes(self, members: NodeSet, nodes: NodeSet) -> bool {
        match self {
            QuorumStore::Replicas => true,
            QuorumStore::SharedDisk(_) | QuorumStore::OwnDisk => !members.is_superset(nodes),
            QuorumStore::Database => false,
        }
    }
}

impl NetworkConfig {
    /// Returns `true` if the network carries traffic between nodes.
    #[inline]
    pub(crate) fn is_internal(&self) -> bool {
        matches!(self.role, NetworkRole::Internal | NetworkRole::All)
    }
}

impl GroupConfig {
    /// Creates a group with Cluster Administrator's defaults: no preferred owners, no failback, and
    /// online at startup.
    pub fn new(name: impl Into<String>) -> GroupConfig {
        GroupConfig {
            name: name.into(),
            preferred_owners: Vec::new(),
            starts_on: None,
            failover_threshold: Some(FAILOVER_THRESHOLD),
            failover_period: FAILOVER_PERIOD,
            failback: Failback::Prevent,
            online_at_start: true,
        }
    }
}

impl ResourceConfig {
    /// Creates a resource with Cluster Administrator's defaults: every node can run it, its failure
    /// affects the group, timers and thresholds come from the profile, and there are no
    /// checkpoints.
    pub fn new(
        name: impl Into<String>,
        kind: ResourceKind,
        group: GroupId,
        depends_on: Vec<ResourceId>,
    ) -> ResourceConfig {
        ResourceConfig {
            name: name.into(),
            kind,
            group,
            depends_on,
            or_groups: Vec::new(),
            possible_owners: Vec::new(),
            looks_alive: None,
            is_alive: None,
            pending_timeout: None,
            restart_action: RestartAction::AffectGroup,
            restart_threshold: None,
            restart_period: None,
            separate_monitor: false,
            checkpoints: Vec::new(),
        }
    }

    /// Returns the "or" group that contains the dependency `id`.
    pub(crate) fn or_group_of(&self, id: ResourceId) -> Option<&[ResourceId]> {
        self.or_groups.iter().map(Vec::as_slice).find(|group| group.contains(&id))
    }

    /// Returns `true` if the dependency `id` has an alternative that passes `test`.
    pub(crate) fn has_alternative(
        &self,
        id: ResourceId,
        test: impl Fn(ResourceId) -> bool,
    ) -> bool {
        self.or_group_of(id).unwrap_or_default().iter().any(|&other| other != id && test(other))
    }

    /// Returns `true` if `id` has `dependents`, and each of them has an alternative that passes `test`.
    pub(crate) fn is_replaceable<'a>(
        id: ResourceId,
        dependents: impl Iterator<Item = &'a ResourceConfig>,
        test: impl Fn(ResourceId) -> bool,
    ) -> bool {
        let mut dependents = dependents.peekable();
        dependents.peek().is_some()
            && dependents.all(|dependent| dependent.has_alternative(id, &test))
    }

    /// Returns the nodes that `possible_owners` allows.
    pub(crate) fn listed_owners(&self) -> NodeSet {
        match &self.possible_owners[..] {
            [] => NodeSet::from_bits(u64::MAX),
            owners => owners.iter().copied().collect(),
        }
    }

    /// Returns the nodes that may run the resource now.
    pub(crate) fn eligible_owners(&self) -> NodeSet {
        let listed = self.listed_owners();
        self.availability_group().map_or(listed, |group| group.eligible(listed))
    }

    /// Returns the reason that `node`, although it has a replica, may not run this availability group now.
    pub(crate) fn replica_refusal(&self, node: NodeId) -> Option<ReplicaRefusal> {
        self.availability_group().filter(|_| self.listed_owners().contains(node))?.refusal(node)
    }

    pub(crate) fn availability_group(&self) -> Option<&super::availability::AvailabilityGroup> {
        let ResourceKind::AvailabilityGroup(group) = &self.kind else { return None };
        Some(group)
    }
}

impl ClusterConfig {
    /// Returns `true` if the cluster has an availability group, and so runs SQL Server on its nodes.
    pub(crate) fn has_availability_group(&self) -> bool {
        self.resources.iter().any(|resource| resource.availability_group().is_some())
    }

    /// Returns the networks that carry client traffic, or all networks if none has that role.
    pub fn client_networks(&self) -> Vec<NetworkId> {
        let is_public = |network: &NetworkConfig| {
            matches!(network.role, NetworkRole::Client | NetworkRole::All)
        };
        let has_public = self.networks.iter().any(is_public);
        let all = (0..).map(NetworkId).zip(&self.networks);
        all.filter(|(_, network)| is_public(network) || !has_public).map(|(id, _)| id).collect()
    }

    /// Returns `true` for a *failover cluster* (Server 2008 R2 and later), and `false` for a *server
    /// cluster* (up to Server 2003). These are Microsoft's names for the two generations.
    #[inline]
    pub fn is_failover_cluster(&self) -> bool {
        self.profile.version >= ClusterVersion::W2008R2
    }

    /// Returns the number of failovers that a group is allowed by default (SDK, FailoverThreshold).
    pub(crate) fn default_failover_threshold(&self) -> u32 {
        if self.is_failover_cluster() {
            self.nodes.len().saturating_sub(1) as u32
        } else {
            FAILOVER_THRESHOLD
        }
    }

    /// Returns the settings of the votes, or `None` for a server cluster.
    pub fn voting(&self) -> Option<Voting> {
        let QuorumKind::Majority(voting) = self.quorum else { return None };
        Some(voting)
    }

    /// Returns the nodes whose `NodeWeight` is 0.
    pub fn unweighted_nodes(&self) -> NodeSet {
        let Some(voting) = self.voting() else { return NodeSet::EMPTY };
        self.node_ids().collect::<NodeSet>().without(voting.weighted)
    }

    /// Returns the node weights and the witness at the start.
    pub(crate) fn quorum_settings(&self) -> QuorumSettings {
        let witness = match self.witness_kind() {
            None => WitnessChoice::None,
            Some(WitnessKind::Disk(_)) => WitnessChoice::Disk,
            Some(WitnessKind::FileShare) => WitnessChoice::FileShare(0),
            Some(WitnessKind::Cloud) => WitnessChoice::Cloud(0),
        };
        QuorumSettings { unweighted: self.unweighted_nodes(), witness }
    }

    /// Returns the witness resource of a failover cluster.
    pub(crate) fn witness_resource(&self) -> Option<ResourceId> {
        self.voting()?.witness
    }

    /// Returns the time after which a resource that was left failed is tried again, or zero if it never is.
    pub(crate) fn retry_period_of(&self, id: ResourceId) -> SimDuration {
        let is_witness = self.witness_resource() == Some(id);
        if is_witness { self.profile.witness_restart_interval } else { self.profile.retry_period }
    }

    /// Returns the kind of witness that a failover cluster has at the start.
    pub fn witness_kind(&self) -> Option<WitnessKind> {
        let resource = self.resources.get(usize::from(self.witness_resource()?.0))?;
        let ResourceKind::Witness(kind) = resource.kind else { return None };
        Some(kind)
    }

    /// Returns the disk witness of a failover cluster.
    pub(crate) fn witness_disk(&self) -> Option<DiskId> {
        let WitnessKind::Disk(disk) = self.witness_kind()? else { return None };
        Some(disk)
    }

    /// Returns `true` if `resource` is the quorum disk or the witness, which cannot be deleted.
    pub(crate) fn is_quorum_resource(&self, resource: ResourceId) -> bool {
        self.quorum == QuorumKind::Disk(resource) || self.witness_resource() == Some(resource)
    }

    pub(crate) fn witness(&self) -> Witness {
        self.quorum_disk().map_or(Witness::None, Witness::Disk)
    }

    pub(crate) fn store(&self) -> QuorumStore {
        match self.quorum_disk() {
            Some(disk) => QuorumStore::SharedDisk(disk),
            None if self.quorum == QuorumKind::MajorityNodeSet => QuorumStore::Replicas,
            None if self.is_failover_cluster() => QuorumStore::Database,
            None => QuorumStore::OwnDisk,
        }
    }

    /// Returns the quorum's disk resource, or `None` if the quorum is not on a disk.
    #[inline]
    pub(crate) fn quorum_resource(&self) -> Option<&ResourceConfig> {
        let QuorumKind::Disk(resource) = self.quorum else { return None };
        self.resources.get(usize::from(resource.0))
    }

    /// Returns the quorum disk, or `None` if the quorum is not on a disk.
    #[inline]
    pub(crate) fn quorum_disk(&self) -> Option<DiskId> {
        match self.quorum_resource()?.kind {
            ResourceKind::PhysicalDisk { disk, .. } => Some(disk),
            _ => None,
        }
    }

    /// Returns the node with the given ID.
    #[inline]
    pub fn node(&self, id: NodeId) -> Option<&NodeConfig> {
        self.nodes.get((id.0 as usize).checked_sub(1)?)
    }

    /// Returns `true` if `kind` is an IP address in a subnet that `node` is not on.
    pub(crate) fn is_foreign_address(&self, kind: &ResourceKind, node: NodeId) -> bool {
        let ResourceKind::IpAddress { network, .. } = kind else { return false };
        self.node(node).and_then(|node| *node.addresses.get(usize::from(network.0))?).is_none()
    }

    /// Returns the IDs of all nodes.
    pub(crate) fn node_ids(&self) -> impl Iterator<Item = NodeId> + use<> {
        (1..=self.nodes.len() as u8).map(NodeId)
    }

    /// Returns the networks that carry traffic between nodes, highest priority first.
    #[inline]
    pub(crate) fn internal_networks(&self) -> impl Iterator<Item = NetworkId> + '_ {
        let mut next = 0;
        // Adapters such as `zip` would not be inlined, and this runs for every heartbeat.
        std::iter::from_fn(move || {
            loop {
                let network = self.networks.get(next)?;
                next += 1;
                if network.is_internal() {
                    return Some(NetworkId((next - 1) as u8));
                }
            }
        })
    }
}

/// Returns `resource` and all of its transitive dependencies, in depth-first order. `all` is
/// indexed by resource ID, and IDs beyond its end are skipped.
pub(crate) fn dependency_closure<T>(
    resource: ResourceId,
    all: &[T],
    config: fn(&T) -> &ResourceConfig,
) -> Vec<ResourceId> {
    let mut seen = SortedSet::new();
    let mut found = Vec::new();
    let mut next = vec![resource];
    while let Some(id) = next.pop() {
        let index = usize::from(id.0);
        if index < all.len() && seen.insert(id) {
            found.push(id);
            next.extend(&config(&all[index]).depends_on);
        }
    }
    found
}
