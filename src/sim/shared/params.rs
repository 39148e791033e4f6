//! Timing parameters and documented quirks of a shared bus.

use winstorm_base::SimDuration;

/// The number of cached bytes per node and disk above which the cache is flushed immediately. The
/// real cache manager's limit depends on memory; this one bounds the simulator's memory use.
pub(crate) const CACHE_BYTES_MAX: usize = 4 << 20;

/// The maximum number of events buffered for [`super::SharedBus::take_events`]. Further events are
/// only counted until the buffer is drained.
pub const EVENTS_MAX: usize = 4096;

/// The timing and quirks of a bus and its disks.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct BusParams {
    /// The duration of a command that transfers no data: reserve, release or test unit ready.
    pub command: SimDuration,
    /// How long an adapter waits for a target that does not answer (SCSI-2: 250 ms).
    pub selection_timeout: SimDuration,
    /// How long the bus is unresponsive after a reset.
    pub reset: SimDuration,
    /// The additional reset time per disk, which models the long stalls of NT 4.0 before service
    /// pack 5 (Q234544).
    pub reset_per_disk: SimDuration,
    /// The interval at which a node's driver renews a reservation (KB 309186: 3 s).
    pub renewal: SimDuration,
    /// How long a write stays in a node's cache before it is written back. Not documented; the real
    /// cache manager wakes every second and writes part of its data.
    pub lazy_write: SimDuration,
    /// The time from unblocking the disk until the volume is mounted and has a drive letter,
    /// excluding any check (steps 4 and 5 of KB 309186). Not documented.
    pub mount: SimDuration,
    /// The fixed part of the duration of a volume check. Not documented.
    pub check: SimDuration,
    /// The additional check time per GiB of disk capacity, rounded up. Not documented.
    pub check_per_gib: SimDuration,
    /// Whether a mount recovers from a node's crash by replaying the file system log, so that no
    /// check is needed.
    pub recovers_by_log: bool,
    /// The quorum folder. A damaged file there or in the root folder makes the next mount check the
    /// volume (Q174617).
    pub quorum_folder: String,
    /// The documented defects to simulate.
    pub quirks: BusQuirks,
}

/// Documented defects of the shared bus and its drivers. All are off by default.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct BusQuirks {
    /// Whether a node that encounters another node's reservation breaks it with a reset and writes
    /// anyway (Q289863, NT 4.0). Only the quirks of Q289863 let two nodes write to one disk.
    pub loser_breaks_reservation: bool,
    /// Whether a node keeps using a volume after a reset although another node has mounted it in
    /// the meantime.
    ///
    /// Without this quirk, the driver checks for that at its first command after another node's
    /// reset. This is part of the behavior in Q289863; no article describes how later drivers
    /// detect it.
    pub stale_mounts_go_on: bool,
    /// Whether the host adapter's BIOS resets the bus whenever its node boots (Q174795).
    pub bios_resets_bus: bool,
    /// The number of boots with a reservation conflict after which a node loses the disk
    /// permanently (Q195636, NT 4.0 before service pack 4: "several"). `None` disables the quirk.
    pub array_lost_after_boots: Option<u32>,
    /// The maximum number of usable disks (Q256326: 26); disks at later positions are invisible.
    /// `None` means no limit.
    pub disks_max: Option<usize>,
    /// Whether volumes without a recognized file system are not dismounted, so that their cached
    /// writes are lost (Q247065, NT 4.0 service pack 6).
    pub raw_not_dismounted: bool,
}

impl Default for BusParams {
    fn default() -> BusParams {
        BusParams {
            command: SimDuration::from_millis(1),
            selection_timeout: SimDuration::from_millis(250),
            reset: SimDuration::from_millis(250),
            reset_per_disk: SimDuration::ZERO,
            renewal: SimDuration::from_secs(3),
            lazy_write: SimDuration::from_secs(2),
            mount: SimDuration::from_millis(500),
            check: SimDuration::from_secs(5),
            check_per_gib: SimDuration::from_secs(20),
            recovers_by_log: false,
            quorum_folder: "MSCS".to_owned(),
            quirks: BusQuirks::default(),
        }
    }
}

impl BusParams {
    /// Returns the duration of a check on a disk of `capacity` bytes.
    pub fn check_time(&self, capacity: u64) -> SimDuration {
        self.check + self.check_per_gib * capacity.div_ceil(1 << 30)
    }
}
