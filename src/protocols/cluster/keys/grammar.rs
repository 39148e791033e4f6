//! The scenario keys for clusters: nodes, networks, disks, groups, resources and version-specific
//! behaviour.

use crate::machines::config::{NetworkRole, RestartAction};
use crate::machines::profile::ClusterProfile;
use crate::machines::resource_type::ResourceType;
use std::net::Ipv4Addr;
use winstorm_base::{DurationRange, SimDuration};
use winstorm_language::document::{Item, Table};
use winstorm_language::grammar::ContributedKeys;
use winstorm_language::parameters::{EnumKind, keyword_enum};
use winstorm_language::tables::{DiskKeys, ScenarioKeys};
use winstorm_language::{Keys, Overrides, Spanned};
use winstorm_netbios::keys::wins::keywords::ServerKeys;

/// The names of the Windows versions that a cluster can emulate.
pub(crate) const CLUSTER_PROFILES: &[&str] = &[
    "nt40", "nt40-sp3", "nt40-sp4", "nt40-sp5", "nt40-sp6", "w2k", "w2k-sp0", "w2k-sp1", "w2k-sp2",
    "w2k-sp3", "w2k-sp4", "w2k3", "w2k3-sp0", "w2k3-sp1", "w2k3-sp2", "w2008r2", "w2012",
    "w2012r2", "w2016", "w2019", "w2022", "w2025",
];

/// The keys that clusters contribute to the scenario language.
pub(crate) const KEYS: &[ContributedKeys] = &[
    ContributedKeys {
        to: "a scenario",
        after: ScenarioKeys::ROUTER,
        keys: ClusterScenarioKeys::KEYS,
    },
    ContributedKeys { to: "a service", after: "", keys: ClusterServiceKeys::KEYS },
];

/// The keys that clusters add to a scenario.
#[derive(Keys)]
pub(crate) struct ClusterScenarioKeys<'a> {
    /// The server clusters in the scenario, by name. Default: none.
    #[key(setting, kind = Named("cluster", &Table(ClusterKeys::SPEC)))]
    #[expect(dead_code, reason = "`PlanBuilder::named` returns the entries")]
    cluster: &'a Table,
}

/// The keys that clusters add to a host's service.
#[derive(Keys)]
pub(crate) struct ClusterServiceKeys {
    /// Whether the service stores its registry keys in the cluster registry.
    #[key(default = false)]
    pub cluster_aware: bool,
}

#[derive(Keys)]
#[keys(table = "a cluster")]
pub(crate) struct ClusterKeys<'a> {
    /// The hosts that are the cluster's nodes, in order; the first is node 1.
    #[key(setting, required, kind = Hosts)]
    pub nodes: Spanned<'a, Option<&'a Item>>,
    /// The subnets that the cluster uses, each with the kind of traffic that it may carry.
    #[key(setting, required, kind = Named("network", &NetworkRole::KIND))]
    pub networks: Option<&'a Item>,
    /// The quorum resource, which decides which nodes form the cluster: the name of a shared disk,
    /// "local" or "majority-node-set". Required up to Server 2003. Default: "node-majority", with the
    /// witness if there is one.
    #[key(setting)]
    pub quorum: Spanned<'a, Option<&'a str>>,
    #[key(flatten)]
    pub voting: VotingKeys<'a>,
    /// The version of the cluster service to emulate. Default: the version of the hosts (on NT 4.0
    /// with their service pack, otherwise with the last service pack).
    #[key(setting, kind = Keyword(CLUSTER_PROFILES))]
    pub profile: Spanned<'a, Option<&'a str>>,
    /// The network name of the cluster. Default: the cluster's name in uppercase.
    #[key(setting)]
    pub computer: Spanned<'a, Option<&'a str>>,
    /// The IP address of the Cluster Group or, from Server 2008 R2, one address for each subnet. Default:
    /// none.
    #[key(setting, kind = Either(&[Address, List(&Address)]))]
    pub address: &'a [Item],
    /// The disks on the shared bus that connects the nodes, by name. Default: none.
    #[key(kind = Named("disk", &Table(SharedDiskKeys::SPEC)))]
    pub disk: &'a Table,
    /// The resource groups, by name; `cluster-group` refers to the Cluster Group. Default: only the
    /// Cluster Group.
    #[key(setting, kind = Named("group", &Table(GroupKeys::SPEC)))]
    pub group: &'a Table,
    /// What all groups of the real cluster depend on, but the scenario lacks, such as "Storage Spaces
    /// Direct". The downtimes of the groups then carry a caveat. Default: nothing.
    #[key(kind = List(&Text))]
    pub not_simulated: &'a [Item],
    /// The delay between a node's boot and the start of its cluster service.
    #[key(default = "5s")]
    pub starts_after: DurationRange,
    /// The command-line switches with which the cluster service starts (KB 258078). Default: none.
    #[key(setting)]
    pub switches: Spanned<'a, Vec<StartSwitch>>,
    /// The nodes on which quorum is forced. Default: none.
    #[key(setting, kind = Hosts)]
    pub force_quorum: Option<&'a Item>,
    /// The nodes that are paused at the start (Server 2008 R2 and later). Default: none.
    #[key(setting, kind = Hosts)]
    pub paused: Option<&'a Item>,
    /// The node that gets a group whenever the cluster chooses at random among nodes that include it.
    /// Default: the seed decides.
    #[key(kind = Ref("host"))]
    pub random_owner: Spanned<'a, Option<&'a Item>>,
    /// Whether the cluster may have more nodes than its Windows version supports.
    #[key(default = false)]
    pub study: bool,
    #[key(flatten)]
    pub parameters: Overrides<'a, ClusterProfile>,
}

/// The keys for the votes of a failover cluster.
#[derive(Keys)]
pub(crate) struct VotingKeys<'a> {
    /// The shared disk that is the witness (Server 2008 R2 and later). Default: none.
    #[key(setting, kind = Ref("disk"))]
    pub disk_witness: Option<&'a Item>,
    /// The host whose file share is the witness (Server 2008 R2 and later). Default: none.
    #[key(setting, kind = Ref("host"))]
    pub file_share_witness: Option<&'a Item>,
    /// The host that stands for the storage account of a cloud witness (Server 2016 and later). Default:
    /// none.
    #[key(setting, kind = Ref("host"))]
    pub cloud_witness: Option<&'a Item>,
    /// The weight of each node, such as `{ dr = 0 }`. A node with the weight 0 never has a vote. Default: 1
    /// for every node.
    #[key(setting, kind = Named("host", &Number(0, 1)))]
    pub node_weight: Option<&'a Item>,
    /// The nodes in each site, such as `{ east = ["a", "b"], west = "c" }` (Server 2016 and later).
    /// Default: none.
    #[key(kind = Named("site", &Hosts))]
    pub sites: Option<&'a Item>,
    /// The site whose nodes keep their votes if one vote has to go, and in which groups without preferred
    /// owners start. Default: none.
    #[key(setting, kind = Text)]
    pub preferred_site: Option<&'a Item>,
}

/// A switch of the cluster service that takes no argument (KB 258078).
#[derive(Copy, Clone, PartialEq)]
pub(crate) enum StartSwitch {
    FixQuorum,
    NoQuorumLogging,
    ResetQuorumLog,
    PreventQuorum,
    ClearQuarantine,
}

keyword_enum! { StartSwitch {
    "fixquorum" => FixQuorum,
    "noquorumlogging" => NoQuorumLogging,
    "resetquorumlog" => ResetQuorumLog,
    "preventquorum" => PreventQuorum,
    "clearquarantine" => ClearQuarantine,
} }

#[derive(Keys)]
#[keys(table = "a shared disk")]
pub(crate) struct SharedDiskKeys<'a> {
    /// The drive letter of the disk's volume.
    #[key(required, kind = Text)]
    pub letter: Option<&'a Item>,
    /// The disk signature, as eight hexadecimal digits. Default: a generated signature.
    #[key(kind = Text)]
    pub signature: Option<&'a Item>,
    /// The site in which the disk is. Default: the site of the nodes, if they are all in the same one.
    /// Otherwise none, and the disk outlasts the loss of any site, as mirrored storage would.
    pub site: Option<&'a str>,
    /// How long chkdsk takes on this disk. Default: calculated from the disk's size.
    pub chkdsk: Option<SimDuration>,
    /// Whether the volume is dirty at the start of the run.
    #[key(default = false)]
    pub dirty: bool,
    #[key(flatten)]
    pub platter: DiskKeys,
}

#[derive(Keys)]
#[keys(table = "a cluster group")]
pub(crate) struct GroupKeys<'a> {
    /// The preferred owners of the group, most preferred first. Default: none.
    #[key(setting, kind = Hosts)]
    pub preferred: Option<&'a Item>,
    /// The node that takes the group when the cluster forms, if it joins within 2 minutes. Unlike
    /// `preferred`, it has no say in failovers. Default: the first preferred owner, or else the first node;
    /// up to Server 2003, the node that forms the cluster.
    #[key(kind = Ref("host"))]
    pub starts_on: Option<&'a Item>,
    /// When the group fails back to its preferred owner: "never", "immediate" or a window such as
    /// "22:00-06:00".
    #[key(setting, default = "never")]
    pub failback: Spanned<'a, String>,
    /// The maximum number of failovers within `failover_period`. Default: 10, or from Server 2008 R2 one less
    /// than the number of nodes.
    #[key(setting, range = 0..=1_000_000)]
    pub failover_threshold: Option<u32>,
    /// The period over which failovers are counted.
    #[key(setting, kind = Interval, default = "6h")]
    pub failover_period: SimDuration,
    /// Whether the group is brought online when the cluster forms.
    #[key(setting, default = true)]
    pub online_at_start: bool,
    /// The hosts that use the group, besides those whose workloads connect to its names or look them up.
    /// Downtime is measured for these clients. Default: without such workloads, an assumed client on each
    /// subnet that has a route to the group, and has no node or cloud witness.
    #[key(kind = Hosts)]
    pub clients: Option<&'a Item>,
    /// What the real group depends on, but the scenario lacks, such as "Cluster Shared Volumes". The
    /// downtime of the group then carries a caveat. Default: nothing.
    #[key(kind = List(&Text))]
    pub not_simulated: &'a [Item],
    /// The resources in the group, by name. Default: none.
    #[key(setting, kind = Named("resource", &Table(ResourceKeys::SPEC)))]
    pub resource: &'a Table,
}

#[derive(Keys)]
#[keys(table = "a resource")]
pub(crate) struct ResourceKeys<'a> {
    /// The type of the resource.
    #[key(setting, required)]
    pub r#type: Spanned<'a, Option<ResourceType>>,
    /// The resources in the same group that must be online before this resource. From Server 2008 R2,
    /// an item such as "ip-east or ip-west" needs only one of its resources. Default: none.
    #[key(setting, kind = List(&Ref("resource")))]
    pub depends_on: &'a [Item],
    /// The nodes that can run the resource. Default: all nodes.
    #[key(setting, kind = Hosts)]
    pub possible_owners: Option<&'a Item>,
    /// The interval between quick LooksAlive polls. Default: the cluster's `looks_alive`.
    #[key(setting, kind = Interval)]
    pub looks_alive: Option<SimDuration>,
    /// The interval between thorough IsAlive polls. Default: the cluster's `is_alive`.
    #[key(setting, kind = Interval)]
    pub is_alive: Option<SimDuration>,
    /// How long the resource may go without reporting its status while it is online pending or
    /// offline pending. Default: the cluster's `pending_timeout`.
    #[key(setting, kind = Interval)]
    pub pending_timeout: Option<SimDuration>,
    /// What happens when the resource fails: it stays failed (`never`), is restarted on the same
    /// node (`alone`), or is restarted and eventually fails its group over (`affect-group`).
    #[key(setting, default = "affect-group")]
    pub restart: RestartAction,
    /// The number of restarts allowed within `restart_period`. Default: the cluster's
    /// `restart_threshold`.
    #[key(setting, range = 0..=1_000_000)]
    pub restart_threshold: Option<u32>,
    /// The period over which restarts are counted. Default: the cluster's `restart_period`.
    #[key(setting)]
    pub restart_period: Option<SimDuration>,
    /// Whether the resource runs in a separate resource monitor.
    #[key(setting, default = false)]
    pub separate_monitor: bool,
    /// The registry keys, relative to HKLM, that are saved to the quorum and restored on the
    /// resource's next owner (Q174070). Default: none.
    #[key(setting, kind = List(&Text))]
    pub checkpoints: &'a [Item],
    #[key(flatten)]
    pub properties: PropertyKeys<'a>,
}

/// The keys that only some resource types accept.
#[derive(Keys)]
pub(crate) struct PropertyKeys<'a> {
    /// The shared disk that a `physical-disk` resource manages. Default: the disk with the same
    /// name as the resource.
    #[key(setting, kind = Ref("disk"))]
    pub disk: Option<&'a Item>,
    /// Whether a `physical-disk` resource skips chkdsk on a dirty volume.
    #[key(setting, default = false)]
    pub skip_chkdsk: bool,
    /// Whether a `physical-disk` resource mounts its volume only if the volume is clean.
    #[key(setting, default = false)]
    pub conditional_mount: bool,
    /// The address of an `ip-address` resource. Required for that type. Default: none.
    #[key(setting)]
    pub address: Spanned<'a, Option<Ipv4Addr>>,
    /// The cluster network of an `ip-address` resource. Default: the network that contains the
    /// address.
    #[key(setting, kind = Ref("network"))]
    pub network: Option<&'a Item>,
    /// Whether NetBT uses the address of an `ip-address` resource (EnableNetBIOS). Default: true before
    /// Server 2016, and false from then on.
    #[key(setting)]
    pub enable_netbios: Option<bool>,
    /// The NetBIOS name of a `network-name` resource. Required for that type. Default: none.
    #[key(setting, kind = BareName)]
    pub name: Option<&'a str>,
    /// Whether a `network-name` resource also registers its offline addresses in DNS (Server 2008 R2 and
    /// later). Default: true in a group with an `availability-group`, whose listener it is; otherwise false.
    #[key(setting)]
    pub register_all_providers_ip: Spanned<'a, Option<bool>>,
    /// The time to live of the DNS records of a `network-name` resource (Server 2008 R2 and later).
    /// Default: 20min.
    #[key(setting)]
    pub host_record_ttl: Spanned<'a, Option<SimDuration>>,
    /// The service that a `generic-service` resource runs, as named on its hosts. Required for that
    /// type. Default: none.
    #[key(setting)]
    pub service: Option<&'a str>,
    /// The command line that a `generic-application` resource runs. Required for that type.
    /// Default: none.
    #[key(setting)]
    pub command: Option<&'a str>,
    /// Whether a generic service or application sees its network name as the computer name.
    #[key(setting, default = false)]
    pub use_network_name: bool,
    /// The share name of a `file-share` resource. Required for that type. Default: none.
    #[key(setting)]
    pub share: Option<&'a str>,
    /// The folder that a `file-share` resource shares. Required for that type. Default: none.
    #[key(setting)]
    pub path: Option<&'a str>,
    /// The database folder of a `wins` or `dhcp` resource, such as `F:\wins\`. Required for those
    /// types. Default: none.
    #[key(setting)]
    pub database_path: Spanned<'a, Option<&'a str>>,
    /// The backup folder of a `wins` or `dhcp` resource, such as `F:\wins\backup\`. Default: the
    /// `backup` folder in `database_path`.
    #[key(setting)]
    pub backup_path: Spanned<'a, Option<&'a str>>,
    /// The server settings of a `wins` resource. Default: the default settings of a WINS server.
    #[key(setting, kind = Table(ServerKeys::SPEC))]
    pub server: &'a Table,
    #[key(flatten)]
    pub availability: AvailabilityKeys<'a>,
}

/// The key with which a step or a condition names the cluster that it applies to.
#[derive(Keys)]
pub(crate) struct SelectorKeys<'a> {
    /// The name of the cluster to which this entry applies. Default: the scenario's only cluster.
    #[key(kind = Ref("cluster"))]
    pub cluster: Option<&'a Item>,
}

/// The keys of an `availability-group` resource.
#[derive(Keys, Copy, Clone)]
pub(crate) struct AvailabilityKeys<'a> {
    /// The timeout of the lease between the primary of an `availability-group` and its cluster service. See
    /// also the cluster's `lease_lasts_half`.
    #[key(setting, default = "20s")]
    pub lease_timeout: Spanned<'a, SimDuration>,
    /// The time without a health report after which an `availability-group` fails.
    #[key(setting, default = "30s")]
    pub health_check_timeout: Spanned<'a, SimDuration>,
    /// The silence after which the primary of an `availability-group` disconnects a secondary.
    #[key(setting, default = "10s")]
    pub session_timeout: Spanned<'a, SimDuration>,
    /// The time that an `availability-group` takes to come online. It depends on the installation.
    #[key(default = "5s")]
    pub starts_in: Spanned<'a, SimDuration>,
    /// The time from the start or the rejoining of a secondary of an `availability-group` until it begins to
    /// catch up. It depends on the installation.
    #[key(default = "10s")]
    pub synchronizes_in: Spanned<'a, SimDuration>,
    /// The rate at which the log of an `availability-group` grows, such as `8Mbit/s` for a megabyte per
    /// second. Default: too low to fill any link.
    #[key(kind = Bandwidth)]
    pub write_rate: Spanned<'a, Option<u64>>,
    /// The modes of the replicas of an `availability-group`, by node. Every possible owner has a replica.
    /// Default: synchronous commit and automatic failover.
    #[key(setting, kind = Named("host", &Table(ReplicaKeys::SPEC)))]
    pub replica: &'a Table,
}

#[derive(Keys)]
#[keys(table = "an availability replica")]
pub(crate) struct ReplicaKeys<'a> {
    /// Whether the primary waits for this replica. Only a replica with synchronous commit is ever
    /// synchronized.
    #[key(setting, default = "synchronous-commit")]
    pub availability_mode: AvailabilityMode,
    /// Whether the cluster may fail over to and from this replica by itself. Default: "automatic" with
    /// synchronous commit, otherwise "manual".
    #[key(setting)]
    pub failover_mode: Spanned<'a, Option<FailoverMode>>,
    /// Whether the group fails to come online on this replica, as it does if the cluster cannot log in to its
    /// SQL Server. The replica still works as a secondary.
    #[key(default = false)]
    pub start_fails: bool,
}

#[derive(Copy, Clone, PartialEq)]
pub(crate) enum AvailabilityMode {
    Synchronous,
    Asynchronous,
}

#[derive(Copy, Clone, PartialEq)]
pub(crate) enum FailoverMode {
    Automatic,
    Manual,
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::GroupConfig;
    use winstorm_base::SortedSet;

    #[test]
    fn the_table_of_resource_types_has_exactly_the_property_keys() {
        let mut listed = SortedSet::new();
        for resource_type in ResourceType::ALL {
            let info = resource_type.info();
            listed.extend(info.required.iter().chain(info.optional).copied());
        }
        assert_eq!(listed, SortedSet::from_iter(PropertyKeys::KEYS.iter().map(|key| key.name)));
    }

    #[test]
    fn groups_have_the_defaults_of_cluster_administrator() {
        let keys = GroupKeys::read(Default::default());
        let config = GroupConfig::new("files");
        assert_eq!(keys.failover_period, config.failover_period);
        assert_eq!(keys.online_at_start, config.online_at_start);
    }
}

keyword_enum! { AvailabilityMode {
    "synchronous-commit" => Synchronous,
    "asynchronous-commit" => Asynchronous,
} }

keyword_enum! { FailoverMode { "automatic" => Automatic, "manual" => Manual } }
