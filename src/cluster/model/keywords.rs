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
        injected_bugs, "Mistakes to plant, for the rules to catch: see docs/injected-bugs.md.";
        nodes_max: Number(1, 64), "Nodes it supports.";
        heartbeat: Interval, "Between two heartbeats of an interface (KB 892422).";
        interface_lost_after: Number(1, 1000), "Heartbeats missed until event 1123.";
        node_lost_after: Number(1, 1000), "Heartbeats missed until a node counts as dead.";
        regroup_tick: Interval, "The clock tick of the regroup.";
        regroup_stage_timeout: Interval, "Longest stay in its opening stages.";
        reservation_renewal: Interval, "Between two renewals of a reservation (KB 309186).";
        challenge_wait: Interval, "From a challenger's bus reset to its reservation.";
        arbitration_min: Duration, "Shortest arbitration; 0s is that of NT 4.0 (Q289863).";
        arbitration_max: Interval, "Longest arbitration.";
        quorum_log_max: Size, "Size from which the quorum log is reset (Q225081).";
        hive_checkpoint_interval: Duration, "Between two hive checkpoints; 0s for none.";
        checkpoint_checksum: Switch, "Whether the log has a checksum of its checkpoint.";
        bad_log, "What a damaged quorum log leads to.";
        looks_alive: Interval, "Between two cheap polls of a resource.";
        is_alive: Interval, "Between two thorough polls.";
        pending_timeout: Interval, "Longest silence on the way online or offline.";
        restart_threshold: Number(0, 1_000_000), "Restarts tolerated within the period.";
        restart_period: Duration, "That period.";
        restart_delay: Duration, "Pause before a restart.";
        retry_period: Duration, "After which a failed resource is tried again; 0s for never.";
        shutdown_budget: Duration, "What all resources get at a shutdown (Q252974).";
        resources_max: Number(1, 65_535), "Resources a node can monitor (Q185212).";
        checkpoint_save_delay: Duration, "From a change of a key to the begin of its save.";
        checkpoint_atomic: Switch, "Whether a checkpoint file is replaced as a whole.";
        checkpoint_save_on_failure: Switch, "Whether keys of what failed are saved too.";
        clusters_wins_and_dhcp: Switch, "Whether WINS and DHCP are resource types (Q174956).";
        detects_link_failure: Switch, "Whether a dead link fails IP Addresses (Q257925).";
        regroup_silence: Interval, "Silence in a regroup that begins it again.";
        survival, "Which part of a split survives. Default quorum-owner.";
        start_tries: Number(1, 1000), "Attempts to join or form until event 1009.";
        join_probe: Interval, "Between two calls of a joiner.";
        join_wait: Interval, "Silence after which there is no cluster to join.";
        join_timeout: Interval, "Longest stay in one step of a join.";
        join_tries: Number(1, 1000), "Attempts to join.";
        sponsor_keeps_token: Switch, "Q317232.";
        stale_sponsor: Switch, "Q238009.";
        rpc_retransmit: Interval, "Until a message between nodes is sent again.";
        rpc_retransmit_max: Interval, "The longest such time.";
        rpc_ack_delay: Duration, "How long an acknowledgement waits to be carried.";
        challenger_minds_resets: Switch, "Whether another's bus reset begins a challenge anew.";
        data_disk_wait: Duration, "From a dead owner's reservation to the own one.";
        loser_breaks_reservation: Switch, "Q289863.";
        booting_node_takes_quorum: Switch, "Q248663.";
        late_renewal_is_loss: Switch, "Whether a late renewal gives up the disk.";
        reset_for_each_disk: Switch, "Q234544.";
        trusts_announced_shutdown: Switch, "No challenge is awaited from who leaves (KB 309186).";
        isolated_owner_yields: Switch, "KB 286342.";
        bad_checkpoint, "What a damaged hive checkpoint leads to.";
        empty_quorum_is_new: Switch, "Q217147: an empty quorum disk is a new one.";
        log_always_wins: Switch, "Q216064: an older log replaces a newer CLUSDB.";
        quorum_files_atomic: Switch, "Whether log and hive checkpoint are replaced as a whole.";
        checkpoint_at_every_node_down: Switch, "Whether each node that goes down makes one.";
        checkpoint_at_shutdown: Switch, "Whether a stop of the service makes one (Q238173).";
        shutdown_checkpoint_unchecked: Switch, "Q238173.";
        full_log_drops_change: Switch, "Q225081, Q257897.";
        false_checkpoint_report: Switch, "Q233349.";
        database_flush: Duration, "From a change to its writing into CLUSDB.";
        database_atomic: Switch, "Whether CLUSDB is replaced as a whole (Q216064).";
        service_kill: Duration, "After which a slow service is killed at shutdown; 0s for never.";
        resources_max_enforced: Switch, "Whether more are refused (error 5076, Q277550).";
        threshold_counts_failures: Switch, "Q260527.";
        failover_threshold_takes_group_offline: Switch, "Whether all of a group then goes offline.";
        preferred_list_wraps: Switch, "Whether the last node is followed by the first (KB 299631).";
        random_owner_on_node_failure: Switch, "KB 299631.";
        moving_error: Number(1, 65_535), "The error for requests about a moving group.";
        monitor_death_silent: Switch, "Q242386.";
        checkpoint_checked: Switch, "Whether a damaged checkpoint file is refused.";
    }
    without {
        version service_pack: "the cluster's `profile`, or that of its hosts";
    }
};

/// The values with which a scenario can select a cluster: the cluster's name, or `true` if the
/// scenario has only one cluster.
pub(super) const ANY_CLUSTER: &[Kind] = &[Kind::Switch, Kind::Ref("cluster")];
