//! Timing parameters and documented quirks of a shared bus.

use winstorm_base::SimDuration;

/// The timing and quirks of a bus and its disks.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct BusParams {
    /// The duration of a command that transfers no data: reserve, release or test unit ready.
    pub command: SimDuration,
    /// How long an adapter waits for a target that does not answer (SCSI-2: 250 ms).
    pub selection_timeout: SimDuration,
    /// How long the bus is unresponsive after a reset.
    pub reset: SimDuration,
    /// The time that a reset takes for each affected disk, in addition to `reset`. This models the
    /// long stalls of NT 4.0 before service pack 5 (Q234544).
    pub reset_per_disk: SimDuration,
    /// The time for which a write stays in a node's cache before it is written to the disk.
    ///
    /// No source gives this time. The real cache manager wakes every second and writes part of its
    /// data.
    pub lazy_write: SimDuration,
    /// The time from when the driver allows access to a disk until the volume is mounted and has a
    /// drive letter (steps 4 and 5 of KB 309186). Any volume check takes additional time.
    ///
    /// No source gives this time, so the default is an estimate.
    pub mount: SimDuration,
    /// The part of a volume check's duration that does not depend on the size of the disk.
    ///
    /// No source gives this time, so the default is an estimate.
    pub check: SimDuration,
    /// The time that a volume check takes for each GiB of disk capacity, in addition to `check`.
    /// The capacity is rounded up to whole GiB.
    ///
    /// No source gives this time, so the default is an estimate.
    pub check_per_gib: SimDuration,
    /// Whether a mount recovers from a node's crash by replaying the file system log, so that no
    /// check is needed.
    pub recovers_by_log: bool,
    /// The name of the folder that holds the cluster's quorum files.
    ///
    /// An unreadable file in this folder or in the root folder makes the next mount check the
    /// volume (Q174617).
    pub quorum_folder: String,
    /// The documented defects to simulate.
    pub quirks: BusQuirks,
}

/// Documented defects of the shared bus and its drivers. All are off by default.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct BusQuirks {
    /// Whether a node that encounters another node's reservation breaks the reservation with a
    /// reset and writes anyway (Q289863, NT 4.0).
    ///
    /// Two nodes can write to the same disk only if this quirk or `stale_mounts_go_on` is enabled.
    pub loser_breaks_reservation: bool,
    /// Whether a node keeps using a volume even though another node has reset the bus and mounted
    /// the volume in the meantime. This is part of the defect described in Q289863.
    ///
    /// Without this quirk, the driver notices the other node's mount at its first command after the
    /// reset. No article describes how corrected drivers detect this.
    pub stale_mounts_go_on: bool,
    /// Whether the host adapter's BIOS resets the bus whenever its node boots (Q174795).
    pub bios_resets_bus: bool,
    /// The number of boots after which a node permanently loses access to a disk, or `None` to
    /// disable this quirk. Only boots during which another node has the disk reserved are counted.
    ///
    /// The defect affects NT 4.0 before service pack 4. Q195636 gives the number only as "several".
    pub array_lost_after_boots: Option<u32>,
    /// The maximum number of disks that a node can use, or `None` for no limit. Any further disks
    /// on the bus are invisible.
    ///
    /// Q256326 gives a limit of 26.
    pub disks_max: Option<usize>,
    /// Whether a node fails to dismount volumes that have no recognized file system. Writes that
    /// are cached for such a volume are then lost (Q247065, NT 4.0 service pack 6).
    pub raw_not_dismounted: bool,
}

impl Default for BusParams {
    fn default() -> BusParams {
        BusParams {
            command: SimDuration::from_millis(1),
            selection_timeout: SimDuration::from_millis(250),
            reset: SimDuration::from_millis(250),
            reset_per_disk: SimDuration::ZERO,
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
