//! The scenario keys for clusters: nodes, networks, disks, groups, resources and version-specific
//! behaviour.

use super::keywords::PARAMETERS;
use crate::{NetworkRole, RestartAction};
use winstorm_netbios::wins::model::keywords::SERVER;
use winstorm_scenario::grammar::Kind::*;
use winstorm_scenario::grammar::{ContributedKeys, Key, Spec, key, required_key, spec};
use winstorm_scenario::language::DISK_PARAMETERS;
use winstorm_scenario::parameters::EnumKind;

/// The names of the Windows versions that a cluster can emulate.
pub(crate) const CLUSTER_PROFILES: &[&str] = &[
    "nt40", "nt40-sp3", "nt40-sp4", "nt40-sp5", "nt40-sp6", "w2k", "w2k-sp0", "w2k-sp1", "w2k-sp2",
    "w2k-sp3", "w2k-sp4", "w2k3", "w2k3-sp0", "w2k3-sp1", "w2k3-sp2",
];
/// The cluster service's start switches that take no argument (KB 258078).
pub(crate) const SWITCHES: [&str; 3] = ["fixquorum", "noquorumlogging", "resetquorumlog"];
/// The resource types. `dns` is listed only so that it can be rejected with an explanation.
const TYPES: &[&str] = &[
    "physical-disk",
    "ip-address",
    "network-name",
    "generic-service",
    "generic-application",
    "file-share",
    "time-service",
    "wins",
    "dhcp",
    "dns",
];

/// The keys that clusters contribute to the scenario language.
pub(super) static KEYS: &[ContributedKeys] = &[
    ContributedKeys {
        to: "a scenario",
        after: "router",
        keys: &[key("cluster", Named("cluster", &Table(&CLUSTER)), "Clusters.")],
    },
    ContributedKeys {
        to: "a service",
        after: "",
        keys: &[key("cluster_aware", Switch, AWARE_DOC)],
    },
];
const AWARE_DOC: &str = "Whether its keys are in the cluster registry. Default false.";

static CLUSTER: Spec = Spec {
    more: PARAMETERS.keys,
    ..spec(
        "a cluster",
        &[
            required_key(
                "nodes",
                Hosts,
                "The hosts that are its nodes, in order: the first is node 1.",
            ),
            required_key(
                "networks",
                Named("network", &NetworkRole::KIND),
                "Subnets, and what each may carry.",
            ),
            required_key(
                "quorum",
                Text,
                "What decides who is the cluster: a disk, \"local\" or \"majority-node-set\".",
            ),
            key(
                "profile",
                Keyword(CLUSTER_PROFILES),
                "The version it behaves like. Default: that of its hosts, with the last service \
                 pack.",
            ),
            key("computer", Text, "Its network name. Default: its name in capitals."),
            key("address", Address, "The address of the Cluster Group. Default: none."),
            key("disk", Named("disk", &Table(&DISK)), "Disks on the bus that joins its nodes."),
            key(
                "group",
                Named("group", &Table(&GROUP)),
                "Groups; cluster-group is the Cluster Group.",
            ),
            key("starts_after", Range, "From boot to the start of the service. Default 5s."),
            key(
                "switches",
                List(&Keyword(&SWITCHES)),
                "What the service is started with. Default none.",
            ),
            key("force_quorum", Hosts, "Nodes of a forced majority node set. Default none."),
            key("study", Switch, "Whether it may have more nodes than its version. Default false."),
        ],
    )
};

static DISK: Spec = Spec {
    more: DISK_PARAMETERS.keys,
    ..spec(
        "a shared disk",
        &[
            required_key("letter", Text, "The drive letter of its volume."),
            key(
                "signature",
                Text,
                "Its signature, eight hexadecimal digits. Default: one is made.",
            ),
            key("chkdsk", Duration, "How long a check takes. Default: by its size."),
            key("dirty", Switch, "Whether its volume is dirty at the start. Default false."),
        ],
    )
};

static GROUP: Spec = spec(
    "a cluster group",
    &[
        key("preferred", Hosts, "Nodes it prefers, the best first. Default none."),
        key(
            "failback",
            Text,
            "When it goes back: \"never\", \"immediate\" or hours such as \"22:00-06:00\". \
             Default never.",
        ),
        key("failover_threshold", Number(0, 1_000_000), "Failovers in a period. Default 10."),
        key("failover_period", Interval, "That period. Default 6h."),
        key("online_at_start", Switch, "Whether it goes online at once. Default true."),
        key("resource", Named("resource", &Table(&RESOURCE)), "Its resources."),
    ],
);

/// The keys that every resource accepts.
pub(crate) const RESOURCE_KEYS: &[Key] = &[
    required_key("type", Keyword(TYPES), "What it is."),
    key("depends_on", List(&Ref("resource")), "Resources of its group that come before it."),
    key("possible_owners", Hosts, "Nodes that can run it. Default: all."),
    key("looks_alive", Interval, "Between two cheap polls. Default: the cluster's."),
    key("is_alive", Interval, "Between two thorough polls. Default: the cluster's."),
    key("pending_timeout", Interval, "Longest silence on its way. Default: the cluster's."),
    key("restart", RestartAction::KIND, "What follows when it fails. Default affect-group."),
    key("restart_threshold", Number(0, 1_000_000), "Restarts in a period. Default: the cluster's."),
    key("restart_period", Duration, "That period. Default: the cluster's."),
    key("separate_monitor", Switch, "Whether it has a resource monitor of its own. Default false."),
    key("checkpoints", List(&Text), "Registry keys that follow it, relative to HKLM (Q174070)."),
];

/// The keys that only some resource types accept.
pub(crate) const RESOURCE_PROPERTIES: &[Key] = &[
    key("disk", Ref("disk"), "The disk of a physical-disk."),
    key("skip_chkdsk", Switch, "Whether a dirty volume is not checked. Default false."),
    key("conditional_mount", Switch, "Whether only a clean volume is mounted. Default false."),
    key("address", Address, "The address of an ip-address."),
    key("network", Ref("network"), "The network of an ip-address. Default: the one it fits."),
    key("netbios", Switch, "Whether NetBT uses an ip-address (EnableNetBIOS). Default true."),
    key("name", BareName, "The name of a network-name."),
    key("service", Text, "The service of a generic-service, as its hosts name it."),
    key("command", Text, "What a generic-application starts."),
    key("use_network_name", Switch, "Whether a program sees the virtual name. Default false."),
    key("share", Text, "The name of a file-share."),
    key("path", Text, "The folder of a file-share."),
    key("database_path", Text, "Where wins or dhcp keep their database, such as F:\\wins\\."),
    key("backup_path", Text, "Where their backups go, such as F:\\wins\\backup\\."),
    key("server", Table(&SERVER), "How the server of a wins resource is set up."),
];

pub(super) static RESOURCE: Spec =
    Spec { more: RESOURCE_PROPERTIES, ..spec("a resource", RESOURCE_KEYS) };

/// The optional `cluster` key, with which a step, fault or condition names the cluster that it
/// applies to.
pub(super) const CLUSTER_SELECTOR: Key =
    key("cluster", Ref("cluster"), "Which cluster. Default: the only one.");
