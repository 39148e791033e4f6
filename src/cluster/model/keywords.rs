//! The scenario keywords and profile parameters of the cluster service.

use crate::{
    BadLogPolicy, ClusterInjectedBugs, ClusterProfile, NetworkRole, ResourceState, RestartAction,
    SurvivalRule,
};
use winstorm_scenario::defaults::ToScenarioValue;
use winstorm_scenario::document::Item;
use winstorm_scenario::grammar::Kind;
use winstorm_scenario::grammar::Kind::*;
use winstorm_scenario::parameters::{Parameters, Setting, ValueSyntax, keyword_enum, parameters};

keyword_enum! { NetworkRole { "internal" => Internal, "client" => Client, "all" => All, "none" => None } }
keyword_enum! { RestartAction { "never" => None, "alone" => Restart, "affect-group" => AffectGroup } }
keyword_enum! { ResourceState {
    "online" => Online,
    "offline" => Offline,
    "failed" => Failed,
    "online-pending" => OnlinePending,
    "offline-pending" => OfflinePending,
} }
keyword_enum! { BadLogPolicy { "rebuild" => Rebuild, "refuse" => Refuse } }
keyword_enum! { SurvivalRule {
    "quorum-owner" => QuorumOwner,
    "previous-majority" => PreviousMajority,
} }

/// The names of the bugs that can be injected.
const INJECTED_BUGS: [&str; 5] = [
    "late-rearm",
    "restore-after-online",
    "keeps-earlier-record",
    "hasty-challenger",
    "no-locker-succession",
];

impl Setting for ClusterInjectedBugs {
    const WRITTEN: ValueSyntax = ValueSyntax::Only(List(&Keyword(&INJECTED_BUGS)));
    fn read(node: &Item) -> Option<ClusterInjectedBugs> {
        let on =
            INJECTED_BUGS.map(|word| node.items().iter().any(|item| item.text() == Some(word)));
        Some(ClusterInjectedBugs {
            late_rearm: on[0],
            restore_after_online: on[1],
            keeps_earlier_record: on[2],
            hasty_challenger: on[3],
            no_locker_succession: on[4],
        })
    }
}

impl ToScenarioValue for ClusterInjectedBugs {
    fn to_scenario_value(&self, kind: &Kind) -> Option<String> {
        let on = [
            self.late_rearm,
            self.restore_after_online,
            self.keeps_earlier_record,
            self.hasty_challenger,
            self.no_locker_succession,
        ];
        let names = INJECTED_BUGS.iter().zip(on).filter(|(_, on)| *on);
        Vec::from_iter(names.map(|(name, _)| name.to_string())).to_scenario_value(kind)
    }
}

/// Returns the profiles whose values the reference shows as defaults.
fn default_profiles() -> Vec<(&'static str, ClusterProfile)> {
    winstorm_scenario::HostProfile::map_all(|_, host| super::lowering::profile::of_host(host).ok())
}

/// The parameters of the cluster profile that a scenario can override individually.
pub const PARAMETERS: Parameters<ClusterProfile> = parameters! {
    profiles: default_profiles();
    ClusterProfile {
        injected_bugs, "The bugs to inject, to test that the invariants detect them (see \
             docs/injected-bugs.md).";
        nodes_max: Number(1, 64), "The maximum number of nodes that the version supports.";
        heartbeat: Interval, "The interval between heartbeats on each network interface (KB 892422).";
        interface_lost_after: Number(1, 1000), "The number of missed heartbeats after which an interface is reported as lost (event \
             1123).";
        node_lost_after: Number(1, 1000), "The number of heartbeats that a node must miss on every interface before it is \
             considered dead.";
        regroup_tick: Interval, "The interval of the timer that drives a regroup, the protocol by which nodes agree \
             on a new membership.";
        regroup_stage_timeout: Interval, "The maximum duration of the opening stages of a regroup.";
        reservation_renewal: Interval, "The interval at which a disk's owner renews its reservation (KB 309186).";
        challenge_wait: Interval, "How long a challenger waits between its bus reset and its attempt to reserve the \
             disk.";
        arbitration_min: Duration, "The minimum duration of a quorum arbitration; `0s` gives the unsafe behavior of NT \
             4.0 (Q289863).";
        arbitration_max: Interval, "The maximum duration of a quorum arbitration.";
        quorum_log_max: Size, "The size at which the quorum log is reset (Q225081).";
        hive_checkpoint_interval: Duration, "The interval between checkpoints of the cluster hive; `0s` disables them.";
        checkpoint_checksum: Switch, "Whether the quorum log stores and verifies a checksum of the hive checkpoint.";
        bad_log, "Whether the service rebuilds a missing or damaged quorum log or refuses to start.";
        looks_alive: Interval, "The interval between quick LooksAlive polls of a resource.";
        is_alive: Interval, "The interval between thorough IsAlive polls of a resource.";
        pending_timeout: Interval, "How long a resource may go without reporting its status while it is online pending \
             or offline pending.";
        restart_threshold: Number(0, 1_000_000), "The number of restarts of a resource that are allowed within `restart_period`.";
        restart_period: Duration, "The period over which the restarts of a resource are counted.";
        restart_delay: Duration, "The delay before a failed resource is restarted.";
        retry_period: Duration, "The delay before a resource that was left in the failed state is tried again; `0s` \
             means never.";
        shutdown_budget: Duration, "The total time that resources are given to go offline at shutdown (Q252974).";
        resources_max: Number(1, 65_535), "The maximum number of resources that a node can monitor (Q185212).";
        checkpoint_save_delay: Duration, "The delay between a change to a checkpointed key and the start of its save.";
        checkpoint_atomic: Switch, "Whether a registry checkpoint file is replaced atomically instead of being \
             overwritten in place.";
        checkpoint_save_on_failure: Switch, "Whether a resource's checkpointed keys are also saved when the resource fails.";
        clusters_wins_and_dhcp: Switch, "Whether WINS and DHCP are available as resource types (Q174956).";
        detects_link_failure: Switch, "Whether a link failure causes the adapter's IP Address resources to fail (Q257925).";
        regroup_silence: Interval, "How long a node may be silent during a regroup before the regroup restarts.";
        survival, "Which partition survives a split: the one that wins the quorum, or the one with a \
             majority of the previous members.";
        start_tries: Number(1, 1000), "The number of attempts to join or form a cluster before the service stops with event \
             1009.";
        join_probe: Interval, "The interval at which a joining node probes the other nodes for a cluster.";
        join_wait: Interval, "How long a joining node waits for a response before it concludes that no cluster \
             exists.";
        join_timeout: Interval, "How long a joining node waits for each step of the join.";
        join_tries: Number(1, 1000), "The number of join attempts before the service gives up.";
        sponsor_keeps_token: Switch, "Whether a join fails if the service account's password has changed since the sponsor \
             started (Q317232).";
        stale_sponsor: Switch, "Whether a member that once failed to admit a node keeps refusing that node until the \
             member's service restarts (Q238009).";
        rpc_retransmit: Interval, "The initial retransmission timeout of messages between nodes.";
        rpc_retransmit_max: Interval, "The maximum retransmission timeout of messages between nodes.";
        rpc_ack_delay: Duration, "How long an acknowledgment waits for a message to piggyback on.";
        challenger_minds_resets: Switch, "Whether a challenger restarts its wait when another challenger resets the bus.";
        data_disk_wait: Duration, "How long a node waits between breaking the previous owner's reservation of a data \
             disk and reserving the disk itself.";
        loser_breaks_reservation: Switch, "Whether a node breaks another node's reservation of a data disk that it has lost, \
             and keeps using the disk (Q289863).";
        booting_node_takes_quorum: Switch, "Whether a node that forms a cluster takes the quorum disk without giving the current \
             owner time to defend it (Q248663).";
        late_renewal_is_loss: Switch, "Whether an owner gives up a disk if it has not renewed the reservation for \
             `challenge_wait` or longer.";
        reset_for_each_disk: Switch, "Whether a node that takes over several disks resets the bus once for each disk \
             (Q234544).";
        trusts_announced_shutdown: Switch, "Whether the quorum owner skips waiting for a challenge from a node that announced \
             its shutdown (KB 309186).";
        isolated_owner_yields: Switch, "Whether a quorum owner without a working client network lets another node take the \
             quorum disk (KB 286342).";
        bad_checkpoint, "Whether the service rebuilds a missing or damaged hive checkpoint or refuses to \
             start.";
        empty_quorum_is_new: Switch, "Whether a quorum disk without cluster files is treated as new, so that the node uses \
             its own copy of the database (Q217147).";
        log_always_wins: Switch, "Whether a node that forms the cluster uses the database from the quorum even if its \
             own CLUSDB is newer (Q216064).";
        quorum_files_atomic: Switch, "Whether the quorum log and the hive checkpoint are replaced atomically.";
        checkpoint_at_every_node_down: Switch, "Whether the cluster hive is checkpointed every time a node goes down.";
        checkpoint_at_shutdown: Switch, "Whether the cluster hive is checkpointed when the service stops on the quorum owner \
             (Q238173).";
        shutdown_checkpoint_unchecked: Switch, "Whether the checkpoint at shutdown ignores registry errors and can leave a damaged \
             file (Q238173).";
        full_log_drops_change: Switch, "Whether a database change is lost when it does not fit in the quorum log and the log \
             is reset (Q225081, Q257897).";
        false_checkpoint_report: Switch, "Whether every periodic hive checkpoint falsely logs event 1015, which reports a \
             missing checkpoint (Q233349).";
        database_flush: Duration, "The delay before a database change is written to CLUSDB, the node's own copy of the \
             database.";
        database_atomic: Switch, "Whether CLUSDB is replaced atomically, so that a power cut cannot leave it partly \
             written (Q216064).";
        service_kill: Duration, "The time after which a generic service that has not stopped during shutdown is \
             killed; `0s` means never.";
        resources_max_enforced: Switch, "Whether resources beyond `resources_max` are refused with error 5076 (Q277550).";
        threshold_counts_failures: Switch, "Whether a restart threshold of N causes a failover at the Nth failure instead of \
             after N restarts (Q260527).";
        failover_threshold_takes_group_offline: Switch, "Whether the whole group goes offline once it exceeds its failover threshold.";
        preferred_list_wraps: Switch, "Whether the search for a group's next owner wraps around from the last node to the \
             first (KB 299631).";
        random_owner_on_node_failure: Switch, "Whether a group without preferred owners moves to a random node when its owner fails \
             (KB 299631).";
        moving_error: Number(1, 65_535), "The Windows error code that is returned for requests on a group that is moving.";
        monitor_death_silent: Switch, "Whether a resource monitor crash leaves no entry in the event log (Q242386).";
        checkpoint_checked: Switch, "Whether a registry checkpoint file with a wrong checksum is rejected.";
    }
    without {
        version service_pack: "the cluster's `profile`, or that of its hosts";
    }
};

impl winstorm_language::Profile for ClusterProfile {
    const PARAMETERS: Parameters<Self> = PARAMETERS;
}

/// The values with which a scenario can select a cluster: the cluster's name, or `true` if the
/// scenario has only one cluster.
pub(super) const ANY_CLUSTER: &[Kind] = &[Kind::Switch, Kind::Ref("cluster")];
