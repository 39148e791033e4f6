//! The differences between versions of the cluster service, expressed as values: timers, limits,
//! switches, and documented defects ("quirks") with their article numbers.
//!
//! A profile starts with the defaults of a version and service pack, and each field can then be
//! overridden. Where sources disagree or a value is not published, the field's comment states the
//! choice made.

use super::wire::{NodeId, NodeSet, errors};
use winstorm_base::{SimDuration, profile};
use winstorm_language::Profile;
use winstorm_registry::STORAGE_LOST_MAX;

/// A release of the cluster service.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum ClusterVersion {
    /// MSCS 1.0 on Windows NT 4.0 Enterprise Edition.
    Nt40,
    /// Windows 2000 Advanced and Datacenter Server.
    W2k,
    /// Windows Server 2003.
    W2k3,
    W2008R2,
    W2012,
    W2012R2,
    W2016,
    W2019,
    W2022,
    W2025,
}

/// The node that is chosen among several if nothing but their IDs can decide.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum IdOrder {
    LowestId,
    HighestId,
}

impl IdOrder {
    pub(crate) fn choose(self, among: NodeSet) -> Option<NodeId> {
        match self {
            IdOrder::LowestId => among.lowest(),
            IdOrder::HighestId => among.iter().last(),
        }
    }
}

/// The measure by which a failover cluster chooses among fully connected sets of nodes.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum PruningRule {
    MostVotes,
    MostNodes,
}

/// The behaviour at startup when the quorum log is missing or damaged.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(crate) enum BadLogPolicy {
    /// The log is silently rebuilt from the node's own copy of the database (NT 4.0).
    Rebuild,
    /// The service does not start: events 1019 and 1148 (Windows 2000, KB 257905).
    Refuse,
}

/// The rule that decides which partition survives when members are lost, in clusters with a quorum
/// resource.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub(crate) enum SurvivalRule {
    /// The partition whose node wins the quorum survives (KB 309186). The shipped product works
    /// this way.
    #[default]
    QuorumOwner,
    /// The partition that contains a majority of the previous members survives (FTCS-28 1998). It
    /// must also hold or win the quorum resource, which decides between two nodes. This rule is
    /// intended for studies of larger clusters.
    PreviousMajority,
}

profile! {
    /// The behaviour of one version of the cluster service.
    #[derive(Profile)]
    #[profile(feature = "simulator")]
    struct ClusterProfile;

    /// Returns the default profile of a release and service pack.
    fn new(version: ClusterVersion, service_pack: u8) {
        use ClusterVersion::*;
        let from = |first: ClusterVersion, pack: u8| (version, service_pack) >= (first, pack);
    }

    /// The release that the defaults were taken from.
    #[key(skip = "set by the cluster's `profile`, or that of its hosts")]
    version: ClusterVersion = version;

    /// The service pack that the defaults were taken from.
    #[key(skip = "set by the cluster's `profile`, or that of its hosts")]
    service_pack: u8 = service_pack;

    /// The bugs to inject, to test that the invariants detect them (see docs/development/injected-bugs.md).
    injected_bugs: ClusterInjectedBugs = ClusterInjectedBugs::default();

    /// The maximum number of nodes that the version supports.
    ///
    /// Larger clusters can still be simulated as experiments.
    #[key(advanced, range = 1..=64)]
    nodes_max: u8 = match version { Nt40 => 2, W2k => 4, W2k3 => 8, W2008R2 => 16, _ => 64 };

    /// The interval between heartbeats on each network interface (KB 892422).
    #[key(kind = Interval)]
    heartbeat: SimDuration = SimDuration::from_millis(1200);

    /// The number of missed heartbeats after which an interface is reported as lost (event 1123).
    #[key(advanced, range = 1..=1000)]
    interface_lost_after: u32 = 2;

    /// The number of heartbeats that a node must miss on every interface before it is considered
    /// dead.
    ///
    /// NT 4.0 declares a node dead after 2.4 s without a heartbeat, so detection takes 2.4 to 3.6
    /// s. The NT 4.0 figure is from recollection and is not published.
    #[key(advanced, range = 1..=1000)]
    node_lost_after: u32 = if version == Nt40 { 2 } else { 6 };

    /// The interval of the timer that drives a regroup, the protocol by which nodes agree on a new
    /// membership.
    ///
    /// The 300 ms default comes from the FTCS-28 paper (1998); no value is published for these
    /// versions.
    #[key(advanced, kind = Interval)]
    regroup_tick: SimDuration = SimDuration::from_millis(300);

    /// The maximum duration of the opening stages of a regroup.
    ///
    /// The value published for Server 2008 is 5 s.
    #[key(advanced, kind = Interval)]
    regroup_stage_timeout: SimDuration = SimDuration::from_secs(5);

    /// The interval at which a disk's owner renews its reservation (KB 309186).
    #[key(advanced, kind = Interval)]
    reservation_renewal: SimDuration = SimDuration::from_secs(3);

    /// How long a challenger waits between its bus reset and its attempt to reserve the disk.
    ///
    /// Source: KB 309186.
    #[key(advanced, kind = Interval)]
    challenge_wait: SimDuration = SimDuration::from_secs(7);

    /// The minimum duration of a quorum arbitration; `0s` gives the unsafe behavior of NT 4.0
    /// (Q289863).
    ///
    /// Even the owner of the quorum waits this long, so that all nodes know the outcome before any
    /// node takes over data disks.
    #[key(advanced)]
    arbitration_min: SimDuration = SimDuration::from_secs(if from(W2k, 1) { 7 } else { 0 });

    /// The maximum duration of a quorum arbitration.
    #[key(advanced, kind = Interval)]
    arbitration_max: SimDuration = SimDuration::from_secs(20);

    /// The size at which the quorum log is reset (Q225081).
    ///
    /// The unit is bytes.
    #[key(setting, kind = Size)]
    quorum_log_max: u32 = 64 * 1024;

    /// The interval between checkpoints of the cluster hive; `0s` disables them.
    #[key(advanced)]
    hive_checkpoint_interval: SimDuration =
        SimDuration::from_hours(if from(Nt40, 5) { 4 } else { 0 });

    /// Whether the quorum log stores and verifies a checksum of the hive checkpoint.
    #[key(advanced)]
    checkpoint_checksum: bool = from(Nt40, 5);

    /// Whether the service rebuilds a missing or damaged quorum log or refuses to start.
    ///
    /// Versions after Windows 2000 create a new log automatically. Before Server 2003 SP1, they do
    /// so only if the hive checkpoint still exists (KB 258078).
    bad_log: BadLogPolicy =
        if version == W2k { BadLogPolicy::Refuse } else { BadLogPolicy::Rebuild };

    /// The interval between quick LooksAlive polls of a resource.
    ///
    /// A resource can have its own value.
    #[key(setting, kind = Interval)]
    looks_alive: SimDuration = SimDuration::from_secs(5);

    /// The interval between thorough IsAlive polls of a resource.
    ///
    /// A resource can have its own value.
    #[key(setting, kind = Interval)]
    is_alive: SimDuration = SimDuration::from_secs(60);

    /// How long a resource may go without reporting its status while it is online pending or
    /// offline pending.
    ///
    /// A resource can have its own value.
    #[key(setting, kind = Interval)]
    pending_timeout: SimDuration = SimDuration::from_secs(180);

    /// The number of restarts of a resource that are allowed within `restart_period`.
    ///
    /// The next failure affects the group.
    #[key(setting, range = 0..=1_000_000)]
    restart_threshold: u32 = if version >= W2008R2 { 1 } else { 3 };

    /// The period over which the restarts of a resource are counted.
    #[key(setting)]
    restart_period: SimDuration = SimDuration::from_secs(if version >= W2025 { 600 } else { 900 });

    /// The delay before a failed resource is restarted.
    #[key(setting)]
    restart_delay: SimDuration = SimDuration::from_millis(500);

    /// The delay before a resource that was left in the failed state is tried again; `0s` means
    /// never.
    #[key(setting)]
    retry_period: SimDuration = SimDuration::from_hours(1);

    /// The total time that resources are given to go offline at shutdown (Q252974).
    ///
    /// The value for Server 2008 R2 and later is a guess.
    shutdown_budget: SimDuration =
        SimDuration::from_secs(if version >= W2008R2 { 120 } else if from(W2k, 2) { 15 } else { 9 });

    /// The maximum number of resources that a node can monitor (Q185212).
    #[key(range = 1..=65_535)]
    resources_max: u32 = if from(Nt40, 4) { 1674 } else { 930 };

    /// The delay between a change to a checkpointed key and the start of its save.
    ///
    /// The real value is not published.
    checkpoint_save_delay: SimDuration = SimDuration::from_millis(500);

    /// Whether a registry checkpoint file is replaced atomically instead of being overwritten in
    /// place.
    ///
    /// A power cut can leave an overwritten file partly written. The behaviour of NT 4.0 is not
    /// published. Q216064 describes such damage to the files of the cluster hive.
    #[key(advanced)]
    checkpoint_atomic: bool = from(W2k, 0);

    /// Whether deleting a checkpointed key ends its saving until the resource next comes online, even if
    /// the key is created again.
    ///
    /// This was seen on Server 2025. It is unknown for earlier failover clusters, and assumed.
    #[key(advanced)]
    deleted_key_ends_saving: bool = from(W2008R2, 0);

    /// How long a health check may hang before the resource's host process is ended.
    #[key(setting, kind = Interval)]
    deadlock_timeout: SimDuration = SimDuration::from_mins(5);

    /// Whether a renewal of an availability group's lease lasts half of its `lease_timeout`, or all of it.
    ///
    /// Microsoft's documents conflict.
    #[key(advanced)]
    lease_lasts_half: bool = true;

    /// Whether the commits of an availability group wait until the cluster has removed the node of a lost
    /// synchronous secondary, even if that takes longer than `session_timeout`.
    ///
    /// The default is a guess: Microsoft documents only the session timeout.
    #[key(advanced)]
    commits_await_removal: bool = false;

    /// Whether a planned failover of an availability group resets the clients' connections before the
    /// listener's address goes offline.
    ///
    /// The default is a guess: users report connections that stay open (microsoft/mssql-jdbc, issue 1461).
    #[key(advanced)]
    planned_failover_resets: bool = true;

    /// Whether WINS and DHCP are available as resource types (Q174956).
    #[key(advanced)]
    clusters_wins_and_dhcp: bool = from(W2k, 0);

    /// Whether a link failure causes the adapter's IP Address resources to fail (Q257925).
    detects_link_failure: bool = from(W2k, 0);

    /// Whether nodes that miss each other's heartbeats on a network for clients ping its gateway, to find
    /// out whose adapter has failed (KB 242600).
    ///
    /// The IP Address resources then fail on a node that gets no reply while another gets one. For
    /// failover clusters, from Server 2008 R2 on, this is a guess.
    pings_gateway: bool = from(W2k, 0);

    /// Which partition survives a split: the one that wins the quorum, or the one with a majority
    /// of the previous members.
    survival: SurvivalRule = SurvivalRule::QuorumOwner;

    /// How long a joining node waits for a response before it concludes that no cluster exists.
    ///
    /// The real value is not published.
    #[key(advanced, kind = Interval)]
    join_wait: SimDuration = SimDuration::from_secs(6);

    /// Whether a join fails if the service account's password has changed since the sponsor started
    /// (Q317232).
    ///
    /// The sponsor, which is the member that admits a joining node, checks the joiner's token
    /// against the token that the sponsor obtained at its own startup.
    #[key(advanced)]
    sponsor_keeps_token: bool = !from(W2k3, 0);

    /// Whether a member that once failed to admit a node keeps refusing that node until the
    /// member's service restarts (Q238009).
    #[key(advanced)]
    stale_sponsor: bool = !from(Nt40, 6);

    /// Whether a challenger restarts its wait when another challenger resets the bus.
    ///
    /// A reset may have cleared the reservation of an owner that is still alive. It also decides
    /// which of two nodes that start together forms the cluster. The real behaviour is not published.
    #[key(advanced)]
    challenger_minds_resets: bool = from(W2k, 0);

    /// How long a node waits between breaking the previous owner's reservation of a data disk and
    /// reserving the disk itself.
    ///
    /// If the wait exceeds the renewal interval, an owner that is still alive keeps the disk. NT
    /// 4.0 does not wait; the value for later versions is not published.
    #[key(advanced)]
    data_disk_wait: SimDuration =
        SimDuration::from_secs(if version >= W2008R2 { 6 } else if from(W2k, 0) { 4 } else { 0 });

    /// Whether a node breaks another node's reservation of a data disk that it has lost, and keeps
    /// using the disk (Q289863).
    #[key(advanced)]
    loser_breaks_reservation: bool = version == Nt40;

    /// Whether a node that forms a cluster takes the quorum disk without giving the current owner
    /// time to defend it (Q248663).
    ///
    /// If the network between the nodes has failed, the node then takes the quorum from a running
    /// cluster. This was fixed after service pack 6.
    booting_node_takes_quorum: bool = version == Nt40;

    /// Whether an owner gives up a disk if it has not renewed the reservation for `challenge_wait`
    /// or longer.
    ///
    /// It does so even if the disk is free, because another node may have used the disk in the
    /// meantime.
    ///
    /// The Windows 2000 event help states that an owner paused for that long loses the disk. How
    /// the owner detects this is not published.
    #[key(advanced)]
    late_renewal_is_loss: bool = matches!(version, W2k | W2k3);

    /// Whether a node that takes over several disks resets the bus once for each disk (Q234544).
    ///
    /// Otherwise the node resets the bus once in total.
    #[key(advanced)]
    reset_for_each_disk: bool = !from(Nt40, 5);

    /// Whether the quorum owner skips waiting for a challenge from a node that announced its
    /// shutdown (KB 309186).
    #[key(advanced)]
    trusts_announced_shutdown: bool = version == W2k3;

    /// Whether a quorum owner without a working client network lets another node take the quorum
    /// disk (KB 286342). From Server 2008 R2, a node without any network halts instead of claiming the
    /// witness, of whatever kind (event 1554).
    ///
    /// The details are not published. In this model, the owner releases its reservation for the
    /// maximum arbitration time, and reserves the disk again if no node has taken it.
    ///
    /// The owner notices a takeover only when its next renewal is due. Until then, both nodes may
    /// run resources that need no disk. The overlap lasts at most one renewal interval minus the
    /// duration of the winner's regroup.
    #[key(advanced)]
    isolated_owner_yields: bool = from(W2k3, 0);

    /// Whether the service rebuilds a missing or damaged hive checkpoint or refuses to start.
    ///
    /// This applies to the versions that verify the checkpoint.
    #[key(advanced)]
    bad_checkpoint: BadLogPolicy =
        if from(W2k, 0) && !from(W2k3, 1) { BadLogPolicy::Refuse }
        else { BadLogPolicy::Rebuild };

    /// Whether a node that forms the cluster uses the database from the quorum even if its own
    /// CLUSDB is newer (Q216064).
    ///
    /// If `false`, the newer of the two is used, which no real version did.
    #[key(advanced)]
    log_always_wins: bool = true;

    /// Whether the quorum log and the hive checkpoint are replaced atomically.
    ///
    /// Otherwise they are overwritten in place, and a power cut can tear them.
    #[key(advanced)]
    quorum_files_atomic: bool = from(W2k, 0);

    /// Whether the checkpoint at shutdown ignores registry errors and can leave a damaged file
    /// (Q238173).
    #[key(advanced)]
    shutdown_checkpoint_unchecked: bool = !from(Nt40, 6);

    /// Whether a database change is lost when it does not fit in the quorum log and the log is
    /// reset (Q225081, Q257897).
    ///
    /// The articles do not say what is lost, so this behaviour is an interpretation. It is on by
    /// default only for NT 4.0, although the articles also name Windows 2000.
    #[key(advanced)]
    full_log_drops_change: bool = version == Nt40;

    /// Whether every periodic hive checkpoint falsely logs event 1015, which reports a missing
    /// checkpoint (Q233349).
    #[key(advanced)]
    false_checkpoint_report: bool = version == Nt40 && service_pack == 5;

    /// Whether CLUSDB is replaced atomically, so that a power cut cannot leave it partly written
    /// (Q216064).
    #[key(advanced)]
    database_atomic: bool = from(W2k, 0);

    /// The time after which a generic service that has not stopped during shutdown is killed; `0s`
    /// means never.
    ///
    /// Source: the fix in Q252974.
    service_kill: SimDuration = SimDuration::from_secs(if from(W2k, 2) { 3 } else { 0 });

    /// Whether resources beyond `resources_max` are refused with error 5076 (Q277550).
    ///
    /// If `false`, such resources go online and fail repeatedly.
    #[key(advanced)]
    resources_max_enforced: bool = from(W2k, 0);

    /// Whether a restart threshold of N causes a failover at the Nth failure instead of after N
    /// restarts (Q260527).
    ///
    /// The SDK states that N restarts are allowed.
    #[key(advanced)]
    threshold_counts_failures: bool = false;

    /// Whether the whole group goes offline once it exceeds its failover threshold.
    ///
    /// If `false`, only the failed resource stays down. This applies only to Server 2003 and is
    /// based on an excerpt of its documentation.
    #[key(advanced)]
    failover_threshold_takes_group_offline: bool = version == W2k3;

    /// Whether a group without preferred owners moves to a random node when its owner fails, or when
    /// it is moved to the best possible node (KB 299631).
    ///
    /// Server 2003 does this unless DisableGroupPreferredOwnerRandomization is set.
    #[key(setting, advanced)]
    random_owner_on_node_failure: bool = from(W2k3, 0);

    /// The Windows error code that is returned for requests on a group that is moving.
    #[key(advanced, range = 1..=65_535)]
    moving_error: u32 =
        if from(W2k3, 0) { errors::GROUP_MOVING.0 } else { errors::GROUP_NOT_AVAILABLE.0 };

    /// Whether a resource monitor crash leaves no entry in the event log (Q242386).
    #[key(advanced)]
    monitor_death_silent: bool = !from(Nt40, 6);

    /// Whether a registry checkpoint file with a wrong checksum is rejected.
    ///
    /// NT 4.0 loads whatever it can read.
    checkpoint_checked: bool = from(W2k, 0);

    // The rest applies only to failover clusters. docs/protocols/failover-clusters.md has the sources.
    /// The interval between heartbeats on a route within one subnet, from 250ms to 2s.
    #[key(setting, kind = Interval)]
    same_subnet_delay: SimDuration = SimDuration::from_secs(1);
    /// The number of unanswered heartbeats after which a route within one subnet is down.
    ///
    /// The default of Server 2019 was seen, and is assumed for later versions.
    #[key(setting, range = 3..=120)]
    same_subnet_threshold: u32 = if version >= W2019 { 20 } else if version == W2016 { 10 } else { 5 };
    /// The interval between heartbeats on a route between subnets, from 250ms to 4s.
    #[key(setting, kind = Interval)]
    cross_subnet_delay: SimDuration = SimDuration::from_secs(1);
    /// The number of unanswered heartbeats after which a route between subnets is down.
    #[key(setting, range = 3..=120)]
    cross_subnet_threshold: u32 = if version >= W2016 { 20 } else { 5 };
    /// The interval between heartbeats on a route between sites, from 250ms to 4s.
    ///
    /// Within one subnet, the values for sites apply only if one of them was changed (from a
    /// language model's memory, unchecked).
    #[key(setting, kind = Interval)]
    cross_site_delay: SimDuration = SimDuration::from_secs(1);
    /// The number of unanswered heartbeats after which a route between sites is down.
    #[key(setting, range = 3..=120)]
    cross_site_threshold: u32 = 20;
    /// Whether every pair of interfaces in different subnets gets a route.
    ///
    /// Otherwise only subnets that the two nodes do not share are joined, which is a guess.
    #[key(setting)]
    plumb_all_cross_subnet_routes: bool = false;
    /// Which nodes stay if not all can reach each other; the real order is unknown.
    #[key(advanced)]
    pruning_keeps: PruningRule = PruningRule::MostVotes;
    /// The node that stays if `pruning_keeps` leaves a choice; the real rule is from a language
    /// model's memory, unchecked.
    #[key(advanced)]
    pruning_prefers: IdOrder = IdOrder::LowestId;
    /// The delay after which Windows restarts a cluster service that has halted or crashed.
    #[key(setting, advanced, kind = Interval)]
    service_restart_delay: SimDuration = SimDuration::from_secs(if version >= W2025 { 15 } else { 60 });
    /// The time after which a hung cluster service is ended or, up to Server 2012 R2, stops its host. The
    /// value from Server 2016 on is from a language model's memory, unchecked.
    #[key(setting, kind = Interval)]
    clus_svc_hang_timeout: SimDuration = SimDuration::from_secs(if version >= W2016 { 135 } else { 60 });
    /// The time for which a member whose disk has stalled may hold up an update before it leaves the cluster.
    /// The value is documented, but its effect is inferred.
    #[key(setting, kind = Interval)]
    request_reply_timeout: SimDuration = SimDuration::from_secs(60);
    /// The number of unannounced exits within an hour after which a node may not join; 0 means never.
    #[key(setting, range = 0..=1000)]
    quarantine_threshold: u32 = if version >= W2016 { 3 } else { 0 };
    /// How long a quarantined node may not join.
    #[key(setting, kind = Interval)]
    quarantine_duration: SimDuration = SimDuration::from_secs(7200);
    /// Whether a node hands its groups over when its host shuts down.
    ///
    /// Otherwise they go offline, and other nodes take them once the node has left.
    #[key(setting)]
    drain_on_shutdown: bool = version >= W2012R2;
    /// Whether the groups of a lost, stopping or drained node stay in its site if they can (from a
    /// language model's memory, unchecked).
    #[key(advanced)]
    prefers_same_site: bool = true;
    /// Whether the cluster takes the votes of lost nodes away, so that it can survive further failures.
    #[key(setting)]
    dynamic_quorum: bool = version >= W2012;
    /// The ID of the node that loses its vote to make the total odd; 0 means none.
    #[key(setting, range = 0..=64)]
    lower_quorum_priority_node_id: u8 = 0;
    /// The node that loses its vote to make the total odd, if no setting decides.
    ///
    /// Of two nodes, the lower ID was seen to lose it, but Microsoft calls it an even chance. For more
    /// nodes, the choice is unknown.
    odd_vote_loser: IdOrder = IdOrder::LowestId;
    /// The delay from a change of the members to the change of the votes; the real value is unknown.
    ///
    /// A second failure within this time is judged by the old votes.
    #[key(advanced)]
    vote_adjustment_delay: SimDuration = SimDuration::from_secs(1);
    /// Whether the last node still needs a failed witness after the other has stopped cleanly; the real
    /// behaviour is unknown.
    #[key(advanced)]
    last_node_needs_witness: bool = true;
    /// How long a partition tries to win the witness before it stops.
    ///
    /// A file share or cloud witness raises the default to 90s.
    #[key(setting, kind = Interval)]
    quorum_arbitration_time_max: SimDuration = SimDuration::from_secs(20);
    /// How long a partition without the owner of a file share or cloud witness leaves it to that owner,
    /// up to 60s.
    ///
    /// The value for a cloud witness is unknown.
    #[key(setting)]
    arbitration_delay: SimDuration = SimDuration::from_secs(6);
    /// Whether a failed witness is tried at once when its vote is needed (from a language model's
    /// memory, unchecked).
    #[key(advanced)]
    tries_failed_witness: bool = true;
    /// The delay before a witness that was left failed is tried again.
    ///
    /// It is unknown which versions use `retry_period` instead.
    #[key(setting, kind = Interval)]
    witness_restart_interval: SimDuration = SimDuration::from_mins(15);
}

/// Switches that enable artificial bugs, which no real Windows version had. A scenario enables them
/// to test that the invariants detect each bug, and to measure how quickly.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct ClusterInjectedBugs {
    /// The registry watch is re-armed only after the save completes, so changes in between are
    /// missed.
    pub late_rearm: bool,
    /// Keys are restored after the resource has been started.
    pub restore_after_online: bool,
    /// Replay keeps the earlier of two log records that have the same sequence number.
    pub keeps_earlier_record: bool,
    /// A challenger waits for less than the defender's renewal interval.
    pub hasty_challenger: bool,
    /// If the locker (the node that orders global updates) dies during an update, its successor
    /// does not complete the update.
    pub no_locker_succession: bool,
    /// A partition takes the witness without comparing paxos tags.
    pub ignores_witness_tag: bool,
    /// A partition takes the votes of the lost nodes away before it counts its own.
    pub adjusts_votes_first: bool,
    /// A member of a failover cluster acknowledges a change before the change is on its disk.
    pub lazy_database_write: bool,
    /// A partition counts the vote of the witness without competing for it.
    pub assumes_witness_vote: bool,
    /// Starting nodes that lack one vote form a failover cluster without asking the witness.
    pub forms_without_majority: bool,
    /// A primary stops waiting for a secondary that the cluster database still lists as synchronized.
    pub commits_before_record: bool,
}

impl ClusterProfile {
    /// Returns `true` if the default `HangRecoveryAction` stops the host with bug check 0x9E (SDK).
    pub(crate) fn hang_stops_host(&self) -> bool {
        (ClusterVersion::W2008R2..=ClusterVersion::W2012R2).contains(&self.version)
    }

    /// Returns how long a node regroups before it gives up: the stages of two regroups, and one
    /// arbitration. No real limit is published.
    pub(crate) fn regroup_max(&self) -> SimDuration {
        self.regroup_stage_timeout * 4 + self.arbitration_max
    }

    /// Returns the delay after which Windows restarts a cluster service that halted, or `None` if
    /// it does not.
    ///
    /// From Windows 2000 on, Setup configures the service control manager to restart it after one
    /// minute.
    pub(crate) fn service_restarts_after(&self) -> Option<SimDuration> {
        (self.version > ClusterVersion::Nt40).then_some(self.service_restart_delay)
    }

    /// Returns the maximum amount of storage that a registry hive can leak when checkpoints are
    /// restored over key names of a different length (Q189061). Returns `None` from NT 4.0 SP4 on,
    /// which fixed the leak.
    pub fn storage_lost_max(&self) -> Option<u64> {
        ((self.version, self.service_pack) < (ClusterVersion::Nt40, 4)).then_some(STORAGE_LOST_MAX)
    }

    /// Returns the profile of a version that has no service packs.
    pub(crate) fn of(version: ClusterVersion) -> ClusterProfile {
        ClusterProfile::new(version, 0)
    }

    /// Returns the profile of Windows NT 4.0 Enterprise Edition with the given service pack, 3 to
    /// 6.
    pub fn nt40(service_pack: u8) -> ClusterProfile {
        ClusterProfile::new(ClusterVersion::Nt40, service_pack)
    }

    /// Returns the profile of Windows 2000 Advanced and Datacenter Server with the given service
    /// pack.
    pub fn w2k(service_pack: u8) -> ClusterProfile {
        ClusterProfile::new(ClusterVersion::W2k, service_pack)
    }

    /// Returns the profile of Windows Server 2003 with the given service pack.
    pub fn w2k3(service_pack: u8) -> ClusterProfile {
        ClusterProfile::new(ClusterVersion::W2k3, service_pack)
    }
}
