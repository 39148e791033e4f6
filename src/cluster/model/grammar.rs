//! The scenario keys for clusters: nodes, networks, disks, groups, resources and version-specific
//! behaviour.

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
        keys: &[key(
            "cluster",
            Named("cluster", &Table(&CLUSTER)),
            "The server clusters in the scenario, by name. Default: none.",
        )],
    },
    ContributedKeys {
        to: "a service",
        after: "",
        keys: &[key("cluster_aware", Switch, AWARE_DOC)],
    },
];
const AWARE_DOC: &str =
    "Whether the service stores its registry keys in the cluster registry. Default: `false`.";

static CLUSTER: Spec = Spec {
    more: <crate::ClusterProfile as winstorm_language::Profile>::KEYS,
    ..spec(
        "a cluster",
        &[
            required_key(
                "nodes",
                Hosts,
                "The hosts that are the cluster's nodes, in order; the first is node 1.",
            ),
            required_key(
                "networks",
                Named("network", &NetworkRole::KIND),
                "The subnets that the cluster uses, each with the kind of traffic that it may \
                 carry.",
            ),
            required_key(
                "quorum",
                Text,
                "The quorum resource, which decides which nodes form the cluster: the name of a \
                 shared disk, \"local\" or \"majority-node-set\".",
            ),
            key(
                "profile",
                Keyword(CLUSTER_PROFILES),
                "The version of the cluster service to emulate. Default: the version of the hosts \
                 (on NT 4.0 with their service pack, otherwise with the last service pack).",
            ),
            key(
                "computer",
                Text,
                "The network name of the cluster. Default: the cluster's name in uppercase.",
            ),
            key("address", Address, "The IP address of the Cluster Group. Default: none."),
            key(
                "disk",
                Named("disk", &Table(&DISK)),
                "The disks on the shared bus that connects the nodes, by name. Default: none.",
            ),
            key(
                "group",
                Named("group", &Table(&GROUP)),
                "The resource groups, by name; `cluster-group` refers to the Cluster Group. \
                 Default: only the Cluster Group.",
            ),
            key(
                "starts_after",
                Range,
                "The delay between a node's boot and the start of its cluster service. Default: \
                 `5s`.",
            ),
            key(
                "switches",
                List(&Keyword(&SWITCHES)),
                "The command-line switches with which the cluster service starts (KB 258078). \
                 Default: none.",
            ),
            key(
                "force_quorum",
                Hosts,
                "The nodes on which a majority node set quorum is forced. Default: none.",
            ),
            key(
                "study",
                Switch,
                "Whether the cluster may have more nodes than its Windows version supports. \
                 Default: `false`.",
            ),
        ],
    )
};

static DISK: Spec = Spec {
    more: DISK_PARAMETERS.keys,
    ..spec(
        "a shared disk",
        &[
            required_key("letter", Text, "The drive letter of the disk's volume."),
            key(
                "signature",
                Text,
                "The disk signature, as eight hexadecimal digits. Default: a generated signature.",
            ),
            key(
                "chkdsk",
                Duration,
                "How long chkdsk takes on this disk. Default: calculated from the disk's size.",
            ),
            key(
                "dirty",
                Switch,
                "Whether the volume is dirty at the start of the run. Default: `false`.",
            ),
        ],
    )
};

static GROUP: Spec = spec(
    "a cluster group",
    &[
        key(
            "preferred",
            Hosts,
            "The preferred owners of the group, most preferred first. Default: none.",
        ),
        key(
            "failback",
            Text,
            "When the group fails back to its preferred owner: \"never\", \"immediate\" or a \
             window such as \"22:00-06:00\". Default: `never`.",
        ),
        key(
            "failover_threshold",
            Number(0, 1_000_000),
            "The maximum number of failovers within `failover_period`. Default: `10`.",
        ),
        key(
            "failover_period",
            Interval,
            "The period over which failovers are counted. Default: `6h`.",
        ),
        key(
            "online_at_start",
            Switch,
            "Whether the group is brought online when the cluster forms. Default: `true`.",
        ),
        key(
            "resource",
            Named("resource", &Table(&RESOURCE)),
            "The resources in the group, by name. Default: none.",
        ),
    ],
);

/// The keys that every resource accepts.
pub(crate) const RESOURCE_KEYS: &[Key] = &[
    required_key("type", Keyword(TYPES), "The type of the resource."),
    key(
        "depends_on",
        List(&Ref("resource")),
        "The resources in the same group that must be online before this resource. Default: none.",
    ),
    key("possible_owners", Hosts, "The nodes that can run the resource. Default: all nodes."),
    key(
        "looks_alive",
        Interval,
        "The interval between quick LooksAlive polls. Default: the cluster's `looks_alive`.",
    ),
    key(
        "is_alive",
        Interval,
        "The interval between thorough IsAlive polls. Default: the cluster's `is_alive`.",
    ),
    key(
        "pending_timeout",
        Interval,
        "How long the resource may go without reporting its status while it is online pending or \
         offline pending. Default: the cluster's `pending_timeout`.",
    ),
    key(
        "restart",
        RestartAction::KIND,
        "What happens when the resource fails: it stays failed (`never`), is restarted on the \
         same node (`alone`), or is restarted and eventually fails its group over \
         (`affect-group`). Default: `affect-group`.",
    ),
    key(
        "restart_threshold",
        Number(0, 1_000_000),
        "The number of restarts allowed within `restart_period`. Default: the cluster's \
         `restart_threshold`.",
    ),
    key(
        "restart_period",
        Duration,
        "The period over which restarts are counted. Default: the cluster's `restart_period`.",
    ),
    key(
        "separate_monitor",
        Switch,
        "Whether the resource runs in a separate resource monitor. Default: `false`.",
    ),
    key(
        "checkpoints",
        List(&Text),
        "The registry keys, relative to HKLM, that are saved to the quorum and restored on the \
         resource's next owner (Q174070). Default: none.",
    ),
];

/// The keys that only some resource types accept.
pub(crate) const RESOURCE_PROPERTIES: &[Key] = &[
    key(
        "disk",
        Ref("disk"),
        "The shared disk that a `physical-disk` resource manages. Default: the disk with the same \
         name as the resource.",
    ),
    key(
        "skip_chkdsk",
        Switch,
        "Whether a `physical-disk` resource skips chkdsk on a dirty volume. Default: `false`.",
    ),
    key(
        "conditional_mount",
        Switch,
        "Whether a `physical-disk` resource mounts its volume only if the volume is clean. \
         Default: `false`.",
    ),
    key(
        "address",
        Address,
        "The address of an `ip-address` resource. Required for that type. Default: none.",
    ),
    key(
        "network",
        Ref("network"),
        "The cluster network of an `ip-address` resource. Default: the network that contains the \
         address.",
    ),
    key(
        "netbios",
        Switch,
        "Whether NetBT uses the address of an `ip-address` resource (EnableNetBIOS). Default: \
         `true`.",
    ),
    key(
        "name",
        BareName,
        "The NetBIOS name of a `network-name` resource. Required for that type. Default: none.",
    ),
    key(
        "service",
        Text,
        "The service that a `generic-service` resource runs, as named on its hosts. Required for \
         that type. Default: none.",
    ),
    key(
        "command",
        Text,
        "The command line that a `generic-application` resource runs. Required for that type. \
         Default: none.",
    ),
    key(
        "use_network_name",
        Switch,
        "Whether a generic service or application sees its network name as the computer name. \
         Default: `false`.",
    ),
    key(
        "share",
        Text,
        "The share name of a `file-share` resource. Required for that type. Default: none.",
    ),
    key(
        "path",
        Text,
        "The folder that a `file-share` resource shares. Required for that type. Default: none.",
    ),
    key(
        "database_path",
        Text,
        "The database folder of a `wins` or `dhcp` resource, such as `F:\\wins\\`. Required for \
         those types. Default: none.",
    ),
    key(
        "backup_path",
        Text,
        "The backup folder of a `wins` or `dhcp` resource, such as `F:\\wins\\backup\\`. Default: \
         the `backup` folder in `database_path`.",
    ),
    key(
        "server",
        Table(&SERVER),
        "The server settings of a `wins` resource. Default: the default settings of a WINS server.",
    ),
];

pub(super) static RESOURCE: Spec =
    Spec { more: RESOURCE_PROPERTIES, ..spec("a resource", RESOURCE_KEYS) };

/// The optional `cluster` key, with which a step, fault or condition names the cluster that it
/// applies to.
pub(super) const CLUSTER_SELECTOR: Key = key(
    "cluster",
    Ref("cluster"),
    "The name of the cluster to which this entry applies. Default: the scenario's only \
         cluster.",
);
