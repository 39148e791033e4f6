//! What differs between versions of the cluster service, as values: timers, limits, switches, and the
//! documented faults ("quirks") under their article's number.
//!
//! A profile starts as the row of a version and service pack; every field can then be set alone. Where the
//! sources disagree, or the value is not published, the field says which value was taken.

use crate::wire::errors;
use winstorm_base::{SimDuration, profile};
use winstorm_registry::STORAGE_LOST_MAX;

/// A release of the cluster service.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum ClusterVersion {
    /// MSCS 1.0 on Windows NT 4.0 Enterprise Edition.
    Nt40,
    /// Windows 2000 Advanced and Datacenter Server.
    W2k,
    /// Windows Server 2003.
    W2k3,
}

/// What happens at start when the quorum log is missing or damaged.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum BadLog {
    /// It is rebuilt from the node's own copy without a word (NT 4.0).
    Rebuild,
    /// The service does not start: events 1019 and 1148 (Windows 2000, KB 257905).
    Refuse,
}

/// What lets a partition live when members were lost (for clusters with a quorum resource).
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Survival {
    /// The one whose node wins the quorum (KB 309186): what was sold.
    QuorumOwner,
    /// The majority of the previous members; the quorum decides only between two (FTCS-28 1998): for studies
    /// of larger clusters.
    PreviousMajority,
}

profile! {
    /// Values of one version.
    struct ClusterProfile;

    /// The row of this release and service pack.
    fn new(version: ClusterVersion, service_pack: u8) {
        use ClusterVersion::*;
        let from = |first: ClusterVersion, pack: u8| (version, service_pack) >= (first, pack);
    }

    /// The version.
    version: ClusterVersion = version;
    /// Its service pack.
    service_pack: u8 = service_pack;
    /// Nodes it supports; larger clusters are studies.
    nodes_max: u8 = match version { Nt40 => 2, W2k => 4, W2k3 => 8 };

    /// Time between two heartbeats of an interface (KB 892422).
    heartbeat: SimDuration = SimDuration::from_millis(1200);
    /// Heartbeats missed until an interface is suspect: event 1123.
    interface_lost_after: u32 = 2;
    /// Heartbeats missed on every interface until a node counts as dead.
    /// NT 4.0: one silent check interval of 2.4 s, found after 2.4 to 3.6 s. Remembered, not published.
    node_lost_after: u32 = if version == Nt40 { 2 } else { 6 };
    /// The clock tick of the regroup (FTCS-28 1998; 300 ms not published for these versions).
    regroup_tick: SimDuration = SimDuration::from_millis(300);
    /// Longest stay in the opening stages of a regroup. Published for 2008: 5 s.
    regroup_stage_timeout: SimDuration = SimDuration::from_secs(5);

    /// A node that says nothing for so long during a regroup makes it begin again. Not published.
    regroup_silence: SimDuration = SimDuration::from_secs(3);
    /// Which partition survives.
    survival: Survival = Survival::QuorumOwner;

    /// A joiner asks all nodes for a cluster this often. Not published.
    join_probe: SimDuration = SimDuration::from_secs(1);
    /// If none has answered after this time there is no cluster to join. Not published.
    join_wait: SimDuration = SimDuration::from_secs(6);
    /// Longest stay in one step of a join, and longest wait for a cluster that is busy. Not published.
    join_timeout: SimDuration = SimDuration::from_secs(30);
    /// Attempts to join before the service gives up. Not published.
    join_tries: u32 = 5;
    /// Whether a sponsor compares the joiner's account token with the one of its own start (Q317232).
    sponsor_keeps_token: bool = !from(W2k3, 0);
    /// Quirk Q238009: after a join through a node has failed, that node takes the joiner never again, until
    /// its own service is restarted.
    stale_sponsor: bool = !from(Nt40, 6);

    /// A reliable message between nodes is sent again after this time, which doubles. Not published.
    rpc_retransmit: SimDuration = SimDuration::from_millis(250);
    /// Longest time until it is sent again.
    rpc_retransmit_max: SimDuration = SimDuration::from_secs(2);
    /// An acknowledgement waits so long for a message to ride on.
    rpc_ack_delay: SimDuration = SimDuration::from_millis(20);

    /// How often a service tries to join, and then to form, before it gives up with event 1009. That a
    /// node which loses the arbitration while it starts tries to join the winner is not published.
    start_tries: u32 = 3;

    /// How often the owner of a disk renews its reservation (KB 309186).
    reservation_renewal: SimDuration = SimDuration::from_secs(3);
    /// A challenger waits so long between its bus reset and its reservation (KB 309186).
    challenge_wait: SimDuration = SimDuration::from_secs(7);
    /// Shortest time that an arbitration takes for every node, the quorum's owner included, so that all
    /// have decided before anyone takes data disks. Zero is the unsafe way of NT 4.0 (Q289863).
    arbitration_min: SimDuration = SimDuration::from_secs(if from(W2k, 1) { 7 } else { 0 });
    /// Longest time of an arbitration.
    arbitration_max: SimDuration = SimDuration::from_secs(20);
    /// A challenger whose wait was disturbed by another challenger's bus reset waits anew: that reset took
    /// the reservation of an owner that may live. Not published; with two nodes it cannot come about.
    challenger_minds_resets: bool = from(W2k, 0);
    /// Whoever takes over a data disk waits so long between breaking a dead owner's reservation and making
    /// its own; longer than a renewal, a live owner keeps the disk. Not published. NT 4.0 takes it at once.
    data_disk_wait: SimDuration = SimDuration::from_secs(if from(W2k, 0) { 4 } else { 0 });
    /// A node that meets another's reservation on a data disk it thinks its own breaks it and goes on
    /// (Q289863).
    loser_breaks_reservation: bool = version == Nt40;
    /// A node that forms takes the quorum without waiting for a defender: with a dead interconnect it takes
    /// it from a running cluster (Q248663, mended after service pack 6).
    booting_node_takes_quorum: bool = version == Nt40;
    /// A node that could not renew for as long as a challenger waits gives up the disk even if it is free
    /// again: somebody may have had it meanwhile. Events say that an owner paused so long loses (Windows
    /// 2000 event help); how it learns that is not published.
    late_renewal_is_loss: bool = from(W2k, 0);
    /// One bus reset for each disk to take over, instead of one for all (Q234544, before SP5).
    reset_for_each_disk: bool = !from(Nt40, 5);
    /// The owner of the quorum does not wait for a challenge by a node that announced its shutdown
    /// (KB 309186).
    trusts_announced_shutdown: bool = from(W2k3, 0);
    /// An owner of the quorum none of whose networks for clients works yields to a challenger (KB 286342;
    /// details not published: it leaves the reservation alone for the longest arbitration, and takes it back
    /// if nobody wanted it). It learns that somebody did when it next would renew: so long at most, less the
    /// winner's regroup, both may run what needs no disk.
    isolated_owner_yields: bool = from(W2k3, 0);

    /// Size of the quorum log from which on it is reset (Q225081).
    quorum_log_max: u32 = 64 * 1024;
    /// Time between two checkpoints of the cluster hive; zero for none (NT 4.0 before SP5).
    hive_checkpoint_interval: SimDuration = SimDuration::from_hours(if from(Nt40, 5) { 4 } else { 0 });
    /// Whether the log holds a checksum of its checkpoint, and checks it.
    checkpoint_checksum: bool = from(Nt40, 5);
    /// A missing or damaged quorum log.
    /// KB 258078: later builds make a new log by themselves; the checkpoint must exist before 2003 SP1.
    bad_log: BadLog = if version == W2k { BadLog::Refuse } else { BadLog::Rebuild };
    /// A missing or damaged checkpoint of the hive, where it is checked.
    bad_checkpoint: BadLog = if from(W2k, 0) && !from(W2k3, 1) { BadLog::Refuse } else { BadLog::Rebuild };
    /// A quorum resource with no file of the cluster at all is a new one: the node's own copy is used
    /// (Q217147, Q243195). Otherwise its log is missing.
    empty_quorum_is_new: bool = true;
    /// Checkpoint and log replace the node's own copy even where that is newer (Q216064). Otherwise the newer
    /// one is used: no version did that.
    log_always_wins: bool = true;
    /// Whether log and checkpoint are replaced as a whole; otherwise they are overwritten in place, and a
    /// power cut can tear them.
    quorum_files_atomic: bool = from(W2k, 0);
    /// A checkpoint whenever a node goes down. Otherwise only when that turns logging on: the duplicate
    /// numbers of US6449734 cannot come about with the first.
    checkpoint_at_every_node_down: bool = false;
    /// A checkpoint when the service stops on the node that holds the quorum (Q238173; for versions after
    /// NT 4.0 not published).
    checkpoint_at_shutdown: bool = true;
    /// That checkpoint ignores errors of the registry and leaves a damaged file (Q238173, before SP6).
    shutdown_checkpoint_unchecked: bool = !from(Nt40, 6);
    /// When the log is full, the change that did not fit is not in the new one (Q225081, Q257897: what is
    /// lost was not published; the articles name Windows 2000 too).
    full_log_drops_change: bool = version == Nt40;
    /// The periodic checkpoint reports a missing one each time, event 1015 (Q233349, SP5).
    false_checkpoint_report: bool = version == Nt40 && service_pack == 5;

    /// From a change of the database to its writing into the node's own copy, CLUSDB: a background thread
    /// flushes it (Q262832 shows the thread; its period is not published).
    database_flush: SimDuration = SimDuration::from_secs(5);
    /// Whether CLUSDB is replaced as a whole; otherwise a power cut can tear it (Q216064).
    database_atomic: bool = from(W2k, 0);

    /// Time between two cheap polls of a resource.
    looks_alive: SimDuration = SimDuration::from_secs(5);
    /// Time between two thorough polls.
    is_alive: SimDuration = SimDuration::from_secs(60);
    /// Longest silence of a resource that goes online or offline.
    pending_timeout: SimDuration = SimDuration::from_secs(180);
    /// Restarts tolerated within the period; the next failure affects the group.
    restart_threshold: u32 = 3;
    /// That period.
    restart_period: SimDuration = SimDuration::from_secs(900);
    /// Pause before a restart.
    restart_delay: SimDuration = SimDuration::from_millis(500);
    /// A failed resource is tried again after this time; zero for never.
    retry_period: SimDuration = SimDuration::from_hours(1);
    /// Time all resources get at an orderly shutdown (Q252974).
    shutdown_budget: SimDuration = SimDuration::from_secs(if from(W2k, 2) { 15 } else { 9 });
    /// A generic service that does not stop within this time while the system shuts down is killed; zero for
    /// never (Q252974, fixed builds).
    service_kill: SimDuration = SimDuration::from_secs(if from(W2k, 2) { 3 } else { 0 });
    /// Resources a node can monitor.
    resources_max: u32 = if from(Nt40, 4) { 1674 } else { 930 };
    /// More are refused (error 5076). Otherwise they flap (Q277550).
    resources_max_enforced: bool = from(W2k, 0);
    /// The restart threshold counts failures, the last of which leads to the failover (Q260527). Otherwise it
    /// counts the restarts that are tolerated (SDK).
    threshold_counts_failures: bool = false;
    /// When a group has failed over too often all of it goes offline, not only the resource that failed (2003
    /// only; only an excerpt of the page could be read).
    failover_threshold_takes_group_offline: bool = from(W2k3, 0);
    /// A failed resource's group goes from the last node of its list to the first. Stated for groups without
    /// preferred owners only (KB 299631).
    preferred_list_wraps: bool = true;
    /// When a node dies its groups without preferred owners go to random nodes (KB 299631, 2003; switched
    /// off by DisableGroupPreferredOwnerRandomization). Here: by a hash of cluster, group and its moves.
    random_owner_on_node_failure: bool = from(W2k3, 0);
    /// The Windows error of requests about a group that is moving.
    moving_error: u32 = if from(W2k3, 0) { errors::GROUP_MOVING.0 } else { errors::GROUP_NOT_AVAILABLE.0 };
    /// A monitor that dies leaves no entry in the event log (Q242386, before SP6).
    monitor_death_silent: bool = !from(Nt40, 6);

    /// From the change of a checkpointed key to the beginning of its save. Not published.
    checkpoint_save_delay: SimDuration = SimDuration::from_millis(500);
    /// Whether a checkpoint file is replaced as a whole; otherwise it is overwritten in place, and a power
    /// cut can tear it (NT 4.0: not published, see Q216064 for the hive's own files).
    checkpoint_atomic: bool = from(W2k, 0);
    /// Whether a checkpoint file whose checksum is wrong is refused. NT 4.0 loads what it can read of it.
    checkpoint_checked: bool = from(W2k, 0);
    /// Whether the keys of a resource that failed or was terminated are saved too. Not documented; the
    /// pessimistic reading, no, matches a crash.
    checkpoint_save_on_failure: bool = false;

    /// Whether WINS and DHCP are resource types (Q174956).
    clusters_wins_and_dhcp: bool = from(W2k, 0);
    /// Whether a failed link fails an adapter's IP Address resources (Q257925).
    detects_link_failure: bool = from(W2k, 0);

    /// Mistakes to plant, so that the invariants can be seen to catch them.
    planted: Planted = Planted::default();
}

/// Mistakes that no version made. Each is caught by an invariant; a sweep measures how soon.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
pub struct Planted {
    /// The watcher is armed again only after the save is done: changes in between are missed.
    pub late_rearm: bool,
    /// Keys are restored after the resource has been started.
    pub restore_after_online: bool,
    /// Of two log records with one sequence number, replay keeps the earlier.
    pub keeps_earlier_record: bool,
    /// A challenger waits less than the defender's renewal.
    pub hasty_challenger: bool,
    /// When the locker dies, the next locker does not finish its update.
    pub no_locker_succession: bool,
}

impl ClusterProfile {
    /// When Windows starts a cluster service again that ended by itself: after a minute, as setup configures
    /// the service control manager from Windows 2000 on.
    pub fn service_restarts_after(&self) -> Option<SimDuration> {
        (self.version > ClusterVersion::Nt40).then_some(SimDuration::from_secs(60))
    }

    /// What a hive can lose to restores over names of another length; mended with NT 4.0 SP4 (Q189061).
    pub fn storage_lost_max(&self) -> Option<u64> {
        ((self.version, self.service_pack) < (ClusterVersion::Nt40, 4)).then_some(STORAGE_LOST_MAX)
    }

    /// Windows NT 4.0 Enterprise Edition with this service pack, 3 to 6.
    pub fn nt40(service_pack: u8) -> ClusterProfile {
        ClusterProfile::new(ClusterVersion::Nt40, service_pack)
    }

    /// Windows 2000 Advanced and Datacenter Server with this service pack.
    pub fn w2k(service_pack: u8) -> ClusterProfile {
        ClusterProfile::new(ClusterVersion::W2k, service_pack)
    }

    /// Windows Server 2003 with this service pack.
    pub fn w2k3(service_pack: u8) -> ClusterProfile {
        ClusterProfile::new(ClusterVersion::W2k3, service_pack)
    }
}
