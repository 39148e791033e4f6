//! What the import of a cluster may have to guess, and how the user can settle each guess.

/// A kind of guess.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Guess {
    /// The unknown fact, in a few words.
    pub what: &'static str,
    /// The command whose output would settle the guess, or `None` if no export shows it.
    pub command: Option<&'static str>,
    /// The fact in the singular, which a caveat follows with "is a guess".
    pub subject: &'static str,
    /// The command, or another way to find out.
    pub settled_by: &'static str,
}

const fn never_exported(what: &'static str) -> Guess {
    Guess { what, command: None, subject: what, settled_by: "your own records" }
}

const fn shown_by(what: &'static str, command: &'static str) -> Guess {
    Guess { what, command: Some(command), subject: what, settled_by: command }
}

pub(super) const WITNESS_PLACE: Guess =
    Guess { subject: "the site of the witness", ..never_exported("where the witness is") };
pub(super) const START_TIME: Guess = Guess {
    subject: "the start time",
    settled_by: "timing a planned failover",
    ..never_exported("how long the applications take to start")
};
pub(super) const CLIENTS: Guess = Guess {
    subject: "the kind of client",
    settled_by: "the connection strings",
    ..never_exported("which clients there are")
};
pub(super) const DNS_SERVERS: Guess = never_exported("the DNS servers");
pub(super) const ROUTERS: Guess = never_exported("the routers");
pub(super) const OTHER_SUBNETS: Guess = never_exported("the subnets outside the cluster");
pub(super) const SITES: Guess = never_exported("that each subnet is a site");

const CLUSTER: &str = "Get-Cluster | Format-List *";
const NODES: &str = "Get-ClusterNode | Format-List *";
const GROUPS: &str = "Get-ClusterGroup | Format-List *";
const RESOURCES: &str = "Get-ClusterResource | Format-List *";
const PARAMETERS: &str = "Get-ClusterResource | Get-ClusterParameter";
const REPLICA_QUERY: &str = "SELECT name, replica_server_name, availability_mode_desc, failover_mode_desc, \
    session_timeout FROM sys.availability_replicas r JOIN sys.availability_groups g \
    ON g.group_id = r.group_id";

pub(super) const DOMAIN: Guess = shown_by("the DNS domain", CLUSTER);
pub(super) const HEARTBEATS: Guess =
    Guess { subject: "the heartbeat threshold", ..shown_by("the heartbeat thresholds", CLUSTER) };
pub(super) const VERSION: Guess = shown_by("the Windows version", NODES);
pub(super) const NODE_LIST: Guess = shown_by("the nodes and their IDs", NODES);
pub(super) const VOTES: Guess = shown_by("the votes", NODES);
pub(super) const WITNESS: Guess =
    shown_by("the kind of witness", "Get-ClusterQuorum | Format-List *");
pub(super) const GROUP_LIST: Guess = shown_by("the groups and their owners", GROUPS);
pub(super) const FAILOVER_POLICY: Guess = shown_by("the failover policies", GROUPS);
pub(super) const RESTART_POLICY: Guess = shown_by("the restart policies", RESOURCES);
pub(super) const PREFERRED_OWNERS: Guess =
    shown_by("the preferred owners", "Get-ClusterGroup | Get-ClusterOwnerNode | Format-List *");
pub(super) const RESOURCE_LIST: Guess = shown_by("the resources", RESOURCES);
pub(super) const ADDRESSES: Guess = shown_by("the groups' addresses", PARAMETERS);
pub(super) const NETWORK_NAMES: Guess = Guess {
    subject: "the DNS registration",
    ..shown_by("the network names and their DNS settings", PARAMETERS)
};
pub(super) const DEPENDENCIES: Guess = shown_by(
    "the dependencies",
    "Get-ClusterResource | Get-ClusterResourceDependency | Format-List *",
);
pub(super) const OWNERS: Guess =
    shown_by("the possible owners", "Get-ClusterResource | Get-ClusterOwnerNode | Format-List *");
pub(super) const REPLICAS: Guess = Guess {
    subject: "the mode of the replicas",
    settled_by: "SELECT * FROM sys.availability_replicas",
    ..shown_by("the replicas and their modes", REPLICA_QUERY)
};
pub(super) const SUBNETS: Guess = shown_by("the subnets", "Get-ClusterNetwork | Format-List *");
pub(super) const ADAPTERS: Guess =
    shown_by("the nodes' subnets and addresses", "Get-ClusterNetworkInterface | Format-List *");
