//! Declares the plugins for clusters and for their repair.

use crate::explain::{causes, exports, key_history, packets, resilience, state, topology, trace};
use crate::history::{catalogue, conditions, invariants, metrics, recorder};
use crate::host::events;
use crate::keys::steps::{self, repairs};
use crate::keys::{faults, setup};
use winstorm_scenario::metrics::{Caption, Heading, Rank, ValueAxis};
use winstorm_scenario::{
    Instrumentation, Investigator, Keywords, Plugin, Port, Reporting, Tracing,
};

/// Returns the plugin that registers clusters with the simulator.
#[inline(never)]
pub fn plugin() -> &'static Plugin {
    &CLUSTER
}

const CLUSTER: Plugin = Plugin {
    ports: &[
        Port::Udp(crate::machines::node::PORT),
        Port::Tcp(crate::machines::wire::ENDPOINT_PORT),
    ],
    keywords: Keywords {
        faults: faults::FAULTS,
        steps: steps::STEPS,
        conditions: conditions::CONDITIONS,
        aliases: &[
            (&["owner"], &["group_owner"]),
            (&["online", "bring_online"], &["online_group", "group_online", "online_at_start"]),
            (&["offline", "take_offline"], &["offline_group"]),
            (&["members", "owners", "owner"], &["nodes", "preferred", "possible_owners"]),
            (&["witness", "share_witness", "fsw"], &["file_share_witness"]),
            (&["quorum_disk"], &["quorum"]),
            (&["dependencies", "requires", "needs", "after"], &["depends_on"]),
            // Microsoft's names for the properties whose keys are shorter.
            (&["dependency_expression"], &["depends_on"]),
            (&["retry_period_on_failure"], &["retry_period"]),
            (&["looks_alive_poll_interval"], &["looks_alive"]),
            (&["is_alive_poll_interval"], &["is_alive"]),
            (&["restart_action"], &["restart"]),
            (&["preferred_owners", "owner_nodes"], &["preferred", "possible_owners"]),
            (
                &["auto_failback_type", "failback_window_start", "failback_window_end"],
                &["failback"],
            ),
            (&["persistent_state"], &["online_at_start"]),
            (&["dns_name"], &["name"]),
            (&["command_line"], &["command"]),
            (&["drain", "drain_node", "suspend_node"], &["pause_node"]),
            (&["kind"], &["type"]),
            (&["type"], &["kind", "node_type"]),
            (&["node", "nodetype", "mode"], &["node_type"]),
            (&["disks", "storage", "volumes", "volume"], &["disk"]),
            (&["failover", "move"], &["move_group", "roam", "roaming"]),
        ],
        ..Keywords::EMPTY
    },
    setup: Some(&setup::ClusterSetup),
    instrumentation: Instrumentation {
        history: recorder::history,
        metrics: &[(Heading::FAILOVER, catalogue::METRICS)],
        measure: metrics::measure,
        invariant_sets: &[invariants::SET],
        ..Instrumentation::EMPTY
    },
    tracing: Tracing {
        events: events::events,
        packets: packets::FORMAT,
        write_kinds: &[
            winstorm_scenario::WriteKind {
                name: "quorum log",
                has_file: |path| path.ends_with(crate::machines::quorum::LOG),
            },
            winstorm_scenario::WriteKind {
                name: "registry checkpoint",
                has_file: |path| path.ends_with(".CPT"),
            },
            winstorm_scenario::WriteKind {
                name: "cluster database",
                has_file: |path| path.ends_with(crate::machines::io::CLUSDB),
            },
            winstorm_scenario::WriteKind {
                name: "other quorum file",
                has_file: |path| path.contains("MSCS"),
            },
        ],
        describe: trace::describe,
        cause: trace::cause,
    },
    investigator: Investigator {
        answer: causes::answer,
        documented_causes: &[
            "cluster.behind-witness",
            "cluster.commits-wait",
            "cluster.failover-threshold",
            "cluster.fixed-votes",
            "cluster.group-not-affected",
            "cluster.host-record-ttl",
            "cluster.interface-failed",
            "cluster.join-incomplete",
            "cluster.left-failed",
            "cluster.manual-failover",
            "cluster.netbios-disabled",
            "cluster.never-restarted",
            "cluster.no-adapter",
            "cluster.no-database",
            "cluster.no-other-node",
            "cluster.not-restarted",
            "cluster.odd-vote",
            "cluster.pruned",
            "cluster.quarantined",
            "cluster.quorum-prevented",
            "cluster.replica-not-synchronized",
            "cluster.too-few-votes",
            "cluster.torn-database",
            "cluster.waiting-for-voters",
            "cluster.witness-empty",
            "cluster.witness-taken",
        ],
        fault_effects: &[
            "cluster.adapter-down",
            "cluster.application-failed",
            "cluster.chkdsk",
            "cluster.disk-failed",
            "cluster.failed-back",
            "cluster.forced-failure",
            "cluster.health-check-timeout",
            "cluster.heartbeats-lost",
            "cluster.hung-service",
            "cluster.lease-expired",
            "cluster.monitor-died",
            "cluster.moved",
            "cluster.node-down",
            "cluster.node-evicted",
            "cluster.node-paused",
            "cluster.quorum-disk",
            "cluster.resource-deadlock",
            "cluster.service-hung",
            "cluster.service-stopped",
            "cluster.slow-storage",
            "cluster.sql-server-down",
            "cluster.witness-failed",
            "cluster.witness-unreachable",
        ],
        ..Investigator::EMPTY
    },
    reporting: Reporting {
        ranks: &[("cluster.", Rank::First(30))],
        charts: &[
            Caption {
                id: "owners-",
                title: "Group owners in cluster ",
                axis: ValueAxis::Role { kind: "group", role: "owner" },
            },
            Caption {
                id: "replica-lag-",
                title: "Lag of the replicas in cluster ",
                axis: ValueAxis::Quantity("writes not yet received"),
            },
            Caption {
                id: "lost-data-",
                title: "Data lost in the failovers of cluster ",
                axis: ValueAxis::Quantity("confirmed writes lost"),
            },
        ],
        state: state::state,
        name_reader: key_history::name_reader,
        lane: state::lane,
        topology: topology::topology,
        approximations: metrics::approximations,
        resilience: resilience::resilience,
        exports: exports::exports,
        ..Reporting::EMPTY
    },
    sources: winstorm_base::source_checksum!(),
    ..Plugin::named("cluster")
};

/// Returns the plugin that registers the repair steps, which act on a cluster from outside.
#[inline(never)]
pub fn repairs_plugin() -> &'static Plugin {
    &REPAIRS
}

const REPAIRS: Plugin = Plugin {
    keywords: Keywords { steps: repairs::STEPS, ..Keywords::EMPTY },
    ..Plugin::named("cluster-repairs")
};
