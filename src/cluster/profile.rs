//! The differences between versions of the cluster service, expressed as values: timers, limits,
//! switches, and documented defects ("quirks") with their article numbers.
//!
//! A profile starts with the defaults of a version and service pack, and each field can then be
//! overridden. Where sources disagree or a value is not published, the field's comment states the
//! choice made.

use crate::wire::errors;
use winstorm_base::{SimDuration, profile};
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
    struct ClusterProfile;

    /// Returns the default profile of a release and service pack.
    fn new(version: ClusterVersion, service_pack: u8) {
        use ClusterVersion::*;
        let from = |first: ClusterVersion, pack: u8| (version, service_pack) >= (first, pack);
    }

    /// The release that the defaults were taken from.
    version: ClusterVersion = version;
    /// The service pack that the defaults were taken from.
    service_pack: u8 = service_pack;
    /// The maximum number of nodes that this Windows version supports. Larger clusters can still be
    /// simulated as experiments.
    nodes_max: u8 = match version { Nt40 => 2, W2k => 4, W2k3 => 8 };

    /// The interval between heartbeats on an interface (KB 892422).
    heartbeat: SimDuration = SimDuration::from_millis(1200);
    /// The number of missed heartbeats after which an interface is suspect (event 1123).
    interface_lost_after: u32 = 2;
    /// The number of heartbeats that a node must miss on every interface before it is considered
    /// dead.
    ///
    /// NT 4.0 declares a node dead after 2.4 s without a heartbeat, so detection takes 2.4 to 3.6
    /// s. The NT 4.0 figure is from recollection and is not published.
    node_lost_after: u32 = if version == Nt40 { 2 } else { 6 };
    /// The interval of the timer that drives a regroup, the protocol by which nodes agree on a new
    /// membership. The 300 ms default comes from the FTCS-28 paper (1998); no value is published
    /// for these versions.
    regroup_tick: SimDuration = SimDuration::from_millis(300);
    /// The maximum duration of the opening stages of a regroup. The value published for Server 2008
    /// is 5 s.
    regroup_stage_timeout: SimDuration = SimDuration::from_secs(5);

    /// How long a node may be silent during a regroup before the regroup restarts. The real value
    /// is not published.
    regroup_silence: SimDuration = SimDuration::from_secs(3);
    /// The rule that decides which partition survives.
    survival: SurvivalRule = SurvivalRule::QuorumOwner;

    /// The interval at which a joining node probes all nodes for a cluster. Not published.
    join_probe: SimDuration = SimDuration::from_secs(1);
    /// How long a joining node waits for an answer before it concludes that there is no cluster.
    /// Not published.
    join_wait: SimDuration = SimDuration::from_secs(6);
    /// How long a joining node waits for each step of the join to complete, or for a busy cluster
    /// to admit it. The real value is not published.
    join_timeout: SimDuration = SimDuration::from_secs(30);
    /// The number of join attempts before the service gives up. Not published.
    join_tries: u32 = 5;
    /// Whether the member that admits a joining node (the sponsor) checks the joiner's service
    /// account token against the token that the sponsor obtained at its own startup. The tokens
    /// differ if the password has changed in between (Q317232).
    sponsor_keeps_token: bool = !from(W2k3, 0);
    /// Whether a member that once failed to admit a joining node keeps refusing that node until the
    /// member's cluster service is restarted (Q238009).
    stale_sponsor: bool = !from(Nt40, 6);

    /// The initial retransmission timeout of reliable messages between nodes. It doubles on each
    /// attempt. Not published.
    rpc_retransmit: SimDuration = SimDuration::from_millis(250);
    /// The maximum retransmission timeout of reliable messages.
    rpc_retransmit_max: SimDuration = SimDuration::from_secs(2);
    /// How long an acknowledgement waits for a message to piggyback on.
    rpc_ack_delay: SimDuration = SimDuration::from_millis(20);

    /// The number of startup attempts before the service gives up with event 1009. In each attempt,
    /// the node first tries to join a cluster and then to form one.
    ///
    /// A starting node that loses the arbitration for the quorum tries to join the winner. The real
    /// behaviour in this case is not published.
    start_tries: u32 = 3;

    /// The interval at which a disk's owner renews its reservation (KB 309186).
    reservation_renewal: SimDuration = SimDuration::from_secs(3);
    /// How long a challenger waits between its bus reset and its reservation (KB 309186).
    challenge_wait: SimDuration = SimDuration::from_secs(7);
    /// The minimum time that a node spends arbitrating for the quorum, even if it already owns the
    /// quorum.
    ///
    /// The wait ensures that all nodes know the outcome before any node takes over data disks. Zero
    /// gives the unsafe behaviour of NT 4.0 (Q289863).
    arbitration_min: SimDuration = SimDuration::from_secs(if from(W2k, 1) { 7 } else { 0 });
    /// The maximum duration of an arbitration.
    arbitration_max: SimDuration = SimDuration::from_secs(20);
    /// Whether a node that is challenging for the quorum disk restarts its wait when another
    /// challenger resets the bus. That reset may have cleared the reservation of an owner that is
    /// still alive. The situation requires more than two nodes, and the real behaviour is not
    /// published.
    challenger_minds_resets: bool = from(W2k, 0);
    /// How long a node waits between breaking the previous owner's reservation on a data disk and
    /// reserving the disk itself. If the wait exceeds the renewal interval, an owner that is still
    /// alive keeps the disk. NT 4.0 does not wait; the value for later versions is not published.
    data_disk_wait: SimDuration = SimDuration::from_secs(if from(W2k, 0) { 4 } else { 0 });
    /// Whether a node takes a data disk back by force when it finds that another node has reserved
    /// it. The node then breaks the other reservation and keeps using the disk (Q289863).
    loser_breaks_reservation: bool = version == Nt40;
    /// Whether a node that is forming a cluster takes the quorum disk without giving the current
    /// owner time to defend it. If the network between the nodes has failed, the node then takes
    /// the quorum from a running cluster (Q248663, fixed after service pack 6).
    booting_node_takes_quorum: bool = version == Nt40;
    /// Whether an owner gives up a disk if it has not renewed the reservation for `challenge_wait`
    /// or longer. It does so even if the disk is free, because another node may have used the disk
    /// in the meantime.
    ///
    /// The Windows 2000 event help states that an owner paused for that long loses the disk. How
    /// the owner detects this is not published.
    late_renewal_is_loss: bool = from(W2k, 0);
    /// Whether a node that takes over several disks resets the bus once for each disk, instead of
    /// once in total (Q234544, before SP5).
    reset_for_each_disk: bool = !from(Nt40, 5);
    /// Whether the quorum owner assumes that a node that announced its shutdown will not contest
    /// the quorum disk. The owner then does not wait for that node's challenge (KB 309186).
    trusts_announced_shutdown: bool = from(W2k3, 0);
    /// Whether a quorum owner with no working client network lets another node take the quorum disk
    /// (KB 286342).
    ///
    /// The details are not published. In this model, the owner releases its reservation for the
    /// maximum arbitration time, and reserves the disk again if no node has taken it.
    ///
    /// The owner notices a takeover only when its next renewal is due. Until then, both nodes may
    /// run resources that need no disk. The overlap lasts at most one renewal interval minus the
    /// duration of the winner's regroup.
    isolated_owner_yields: bool = from(W2k3, 0);

    /// The size in bytes at which the quorum log is reset (Q225081).
    quorum_log_max: u32 = 64 * 1024;
    /// The interval between checkpoints of the cluster hive. Zero disables them (NT 4.0 before
    /// SP5).
    hive_checkpoint_interval: SimDuration =
        SimDuration::from_hours(if from(Nt40, 5) { 4 } else { 0 });
    /// Whether the log stores and verifies a checksum of its checkpoint.
    checkpoint_checksum: bool = from(Nt40, 5);
    /// What the service does at startup if the quorum log is missing or damaged.
    ///
    /// Versions after Windows 2000 create a new log automatically. Before Server 2003 SP1, they do
    /// so only if the hive checkpoint still exists (KB 258078).
    bad_log: BadLogPolicy =
        if version == W2k { BadLogPolicy::Refuse } else { BadLogPolicy::Rebuild };
    /// The response to a missing or damaged hive checkpoint, in versions that verify it.
    bad_checkpoint: BadLogPolicy =
        if from(W2k, 0) && !from(W2k3, 1) { BadLogPolicy::Refuse }
        else { BadLogPolicy::Rebuild };
    /// Whether a quorum resource that holds no cluster files is treated as new (Q217147, Q243195).
    /// If `true`, the node uses its own copy of the database. If `false`, the quorum log is treated
    /// as missing.
    empty_quorum_is_new: bool = true;
    /// Whether a forming node always uses the database from the quorum's checkpoint and log, even
    /// if the node's own copy is newer (Q216064). If `false`, the newer of the two is used, which
    /// no real version did.
    log_always_wins: bool = true;
    /// Whether the log and checkpoint are replaced atomically. Otherwise they are overwritten in
    /// place, and a power cut can tear them.
    quorum_files_atomic: bool = from(W2k, 0);
    /// Whether the cluster hive is checkpointed every time a node goes down. Doing so prevents the
    /// duplicate sequence numbers described in patent US6449734.
    ///
    /// If `false`, the loss of a node causes a checkpoint only if it also turns quorum logging on.
    checkpoint_at_every_node_down: bool = false;
    /// Whether a checkpoint is taken when the service stops on the quorum owner (Q238173; not
    /// published for versions after NT 4.0).
    checkpoint_at_shutdown: bool = true;
    /// Whether the shutdown checkpoint ignores registry errors and leaves a damaged file (Q238173,
    /// before SP6).
    shutdown_checkpoint_unchecked: bool = !from(Nt40, 6);
    /// Whether a database change is lost when it does not fit in the quorum log and the log is
    /// replaced with a new one (Q225081, Q257897).
    ///
    /// The articles do not say what is lost, so this behaviour is an interpretation. It is on by
    /// default only for NT 4.0, although the articles also name Windows 2000.
    full_log_drops_change: bool = version == Nt40;
    /// Whether every periodic checkpoint falsely reports a missing checkpoint with event 1015
    /// (Q233349, SP5).
    false_checkpoint_report: bool = version == Nt40 && service_pack == 5;

    /// The delay before a background thread writes a database change to CLUSDB, the node's own copy
    /// of the database. Q262832 shows that the thread exists, but its interval is not published.
    database_flush: SimDuration = SimDuration::from_secs(5);
    /// Whether the node's cluster database file (CLUSDB) is replaced atomically. If not, a power
    /// cut can leave the file partly written (Q216064).
    database_atomic: bool = from(W2k, 0);

    /// The default interval of a resource's quick LooksAlive poll.
    looks_alive: SimDuration = SimDuration::from_secs(5);
    /// The default interval of a resource's thorough IsAlive poll.
    is_alive: SimDuration = SimDuration::from_secs(60);
    /// The default limit on the time without a status report while a resource goes online or
    /// offline.
    pending_timeout: SimDuration = SimDuration::from_secs(180);
    /// The number of restarts allowed within `restart_period`. The next failure affects the group.
    restart_threshold: u32 = 3;
    /// The period over which restarts are counted.
    restart_period: SimDuration = SimDuration::from_secs(900);
    /// The delay before a failed resource is restarted.
    restart_delay: SimDuration = SimDuration::from_millis(500);
    /// The delay before a resource that was left failed is tried again. Zero means never.
    retry_period: SimDuration = SimDuration::from_hours(1);
    /// The total time that resources get to go offline at a graceful shutdown (Q252974).
    shutdown_budget: SimDuration = SimDuration::from_secs(if from(W2k, 2) { 15 } else { 9 });
    /// The time after which a generic service that has not stopped during system shutdown is
    /// killed. Zero means never (Q252974, fixed builds).
    service_kill: SimDuration = SimDuration::from_secs(if from(W2k, 2) { 3 } else { 0 });
    /// The maximum number of resources that a node can monitor.
    resources_max: u32 = if from(Nt40, 4) { 1674 } else { 930 };
    /// Whether resources beyond `resources_max` are refused with error 5076. If `false`, such
    /// resources go online and fail repeatedly (Q277550).
    resources_max_enforced: bool = from(W2k, 0);
    /// Selects how a resource's restart threshold N is interpreted. If `true`, the Nth failure
    /// causes a failover (Q260527). If `false`, N restarts are allowed and the next failure causes
    /// the failover, as the SDK states.
    threshold_counts_failures: bool = false;
    /// Whether the whole group goes offline once it has failed over too often. If `false`, only the
    /// failed resource stays down. This applies only to Server 2003 and is based on an excerpt of
    /// its documentation.
    failover_threshold_takes_group_offline: bool = from(W2k3, 0);
    /// Whether the search for a new owner of a failed resource's group continues with the first
    /// node after it reaches the end of the node list. This is documented only for groups without
    /// preferred owners (KB 299631).
    preferred_list_wraps: bool = true;
    /// Whether a group without preferred owners moves to a random node when its owner fails. Server
    /// 2003 does this unless DisableGroupPreferredOwnerRandomization is set (KB 299631).
    ///
    /// The model picks the node by a hash of the cluster, the group and the group's moves.
    random_owner_on_node_failure: bool = from(W2k3, 0);
    /// The Windows error code returned for requests on a group that is moving.
    moving_error: u32 =
        if from(W2k3, 0) { errors::GROUP_MOVING.0 } else { errors::GROUP_NOT_AVAILABLE.0 };
    /// Whether a resource monitor's death leaves no event log entry (Q242386, before SP6).
    monitor_death_silent: bool = !from(Nt40, 6);

    /// The delay from a change of a checkpointed key to the start of its save. Not published.
    checkpoint_save_delay: SimDuration = SimDuration::from_millis(500);
    /// Whether a registry checkpoint file is replaced atomically. If `false`, the file is
    /// overwritten in place, and a power cut can leave it partly written.
    ///
    /// The behaviour of NT 4.0 is not published. Q216064 describes such damage to the files of the
    /// cluster hive.
    checkpoint_atomic: bool = from(W2k, 0);
    /// Whether a checkpoint file with a wrong checksum is rejected. NT 4.0 loads whatever it can
    /// read.
    checkpoint_checked: bool = from(W2k, 0);
    /// Whether a resource's registry keys are saved when it fails or is terminated, as they are
    /// when it goes offline. Microsoft does not document this; the default assumes not.
    checkpoint_save_on_failure: bool = false;

    /// Whether WINS and DHCP are resource types (Q174956).
    clusters_wins_and_dhcp: bool = from(W2k, 0);
    /// Whether a failed link fails an adapter's IP Address resources (Q257925).
    detects_link_failure: bool = from(W2k, 0);

    /// The bugs to inject, to show that the invariants catch them.
    injected_bugs: ClusterInjectedBugs = ClusterInjectedBugs::default();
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
}

impl ClusterProfile {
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
        (self.version > ClusterVersion::Nt40).then_some(SimDuration::from_secs(60))
    }

    /// Returns the maximum amount of storage that a registry hive can leak when checkpoints are
    /// restored over key names of a different length (Q189061). Returns `None` from NT 4.0 SP4 on,
    /// which fixed the leak.
    pub fn storage_lost_max(&self) -> Option<u64> {
        ((self.version, self.service_pack) < (ClusterVersion::Nt40, 4)).then_some(STORAGE_LOST_MAX)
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
