//! The argument, result and event types of the shared bus.

use std::fmt;
use winstorm_base::SimTime;

/// The ID of a node on the bus, assigned in order of attachment.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Initiator(pub u8);

/// The 32-bit number written on a disk, by which a cluster identifies it regardless of its position
/// (Q243195).
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Signature(pub u32);

/// The result of a bus call, and the time at which the calling program receives it.
///
/// The call has already taken effect on the bus. The caller is responsible for delaying the result
/// until `at`.
#[must_use]
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct BusAnswer<T, E = ScsiError> {
    /// The time at which the response arrives.
    pub at: SimTime,
    /// The outcome of the call.
    pub result: Result<T, E>,
}

/// The reason why a SCSI command failed.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug, thiserror::Error)]
pub enum ScsiError {
    /// Another node has reserved the disk.
    #[error("reservation conflict")]
    Conflict,
    /// No disk with this signature is visible to the node (event 1034).
    #[error("no disk has this signature")]
    NoSuchDisk,
    /// The bus is not terminated or the node's cable is unplugged, so no disk responds.
    #[error("the shared bus is down")]
    BusDown,
    /// The disk responds with errors.
    #[error("the disk has failed")]
    Failed,
    /// The calling node has already stopped.
    #[error("the node is down")]
    NodeDown,
}

/// The reason why an operation on a file or volume failed.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug, thiserror::Error)]
pub enum FileError {
    /// The volume is not online on this node.
    #[error("the volume is not mounted on this node")]
    NotMounted,
    /// The node has just found that another node holds the disk or that the disk is unreachable.
    /// The volume is no longer mounted.
    #[error("access to the volume was lost: {0}")]
    Lost(ScsiError),
    /// The file does not exist. An empty file counts as missing.
    #[error("no such file")]
    NotFound,
    /// The disk has no space for the write.
    #[error("the disk is full")]
    Full,
    /// A sector of the file cannot be read.
    #[error("a sector cannot be read")]
    Damaged,
}

/// The reason why a volume did not come online.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug, thiserror::Error)]
pub enum MountError {
    /// The disk does not answer, or another node holds it.
    #[error("{0}")]
    Scsi(ScsiError),
    /// The node has not reserved the disk, so its driver blocks access (step 4 of KB 309186).
    #[error("the disk is not reserved")]
    NotReserved,
    /// The disk is new and has no file system (event 1035).
    #[error("the disk has no file system")]
    NotFormatted,
    /// The check did not leave the volume clean, and the mount rule rejects a dirty volume (event
    /// 1066).
    #[error("chkdsk ended with status {0:?}")]
    CheckFailed(Chkdsk),
    /// The volume is already mounted, or being mounted, on this node.
    #[error("the volume is already mounted")]
    Already,
    /// The mount was cancelled before it finished, because this node lost the disk or abandoned the
    /// mount.
    #[error("the mount was canceled")]
    GivenUp,
    /// The mount or check has not finished yet.
    #[error("the mount or disk check has not finished yet")]
    NotYet,
}

/// The exit status of `chkdsk`. The numbers are those in the cluster log (Q265533).
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Chkdsk {
    /// 0: nothing to repair.
    Clean,
    /// 1: major errors, repaired.
    MajorFixed,
    /// 2: minor errors, repaired.
    MinorFixed,
    /// 3: the check could not complete.
    Incomplete,
    /// Exit status 3221225786: the check was terminated before it finished.
    Aborted,
}

/// The policy for mounting a volume that needs a check (SDK: `SkipChkdsk`, `ConditionalMount`).
///
/// | skip | conditional | behavior |
/// |---|---|---|
/// | no | yes | check, and mount only if the volume is then clean (the default) |
/// | no | no | check, and mount regardless of the result |
/// | yes | either | mount without a check |
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct MountRule {
    /// Whether to mount without running a check (`SkipChkdsk`).
    pub skip_chkdsk: bool,
    /// Whether to refuse the mount if the check does not leave the volume clean
    /// (`ConditionalMount`).
    pub conditional_mount: bool,
}

/// The mount state of a volume on one node.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum MountPhase {
    /// Not mounted on this node.
    Offline,
    /// Being mounted.
    Mounting,
    /// Being checked by `chkdsk`.
    Checking,
    /// The check or mount is over; [`super::SharedBus::finish_mount`] has not been called yet.
    Mounted,
    /// Available to the node's programs.
    Online,
}

/// The outcome of a successful mount.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct Mounted {
    /// The result of the check, or `None` if no check ran.
    pub check: Option<Chkdsk>,
    /// Whether the volume still needs a check.
    pub dirty: bool,
}

/// Whether a write waits for the disk.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Flush {
    /// Write-through: the call completes when the data is on the platter.
    Through,
    /// Write-behind: the call completes immediately. The node's cache writes the data within
    /// [`super::BusParams::lazy_write`], provided that the node still has the disk.
    Behind,
}

/// The disks affected by a reset.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum ResetScope {
    /// Every disk on the bus.
    Bus,
    /// Only the disk with this signature. The Storport driver sends such target resets (KB 309186).
    Target(Signature),
}

/// The side effects of a node's boot on the bus.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct BootReport {
    /// Whether the adapter's BIOS reset the bus (Q174795).
    pub reset: bool,
    /// The disks that the node lost permanently after too many reservation conflicts at boot
    /// (Q195636).
    pub arrays_lost: Vec<Signature>,
}

/// An observable event on a shared bus.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum BusEvent {
    /// The bus or a disk was reset.
    Reset {
        /// The node that sent the reset.
        by: Initiator,
        /// The number of reservations that the reset cleared.
        dropped: u32,
    },
    /// Event 26, "lost delayed write": data that had been acknowledged to a program never reached
    /// the disk.
    LostDelayedWrite {
        /// The node whose cache held the data.
        node: Initiator,
        /// The path of the file whose data was lost. The path is empty for data that was written
        /// through a `DiskLease`, such as a database.
        file: String,
        /// The number of bytes lost.
        bytes: u32,
    },
    /// A volume check finished or was aborted.
    Checked {
        /// The node that ran the check.
        node: Initiator,
        /// The exit status of the check.
        status: Chkdsk,
    },
    /// An invariant of the bus was violated.
    Violated(BusViolation),
}

/// A violation of an invariant of the shared bus.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum BusViolation {
    /// A node wrote to a disk that another node had mounted more recently.
    TwoWriters {
        /// The disk that was written to.
        disk: Signature,
        /// The node that mounted the disk last, followed by the node that wrote.
        nodes: [Initiator; 2],
    },
}

impl<T, E> BusAnswer<T, E> {
    /// Maps a successful result with `change`, keeping the response time.
    pub fn map<U>(self, change: impl FnOnce(T) -> U) -> BusAnswer<U, E> {
        BusAnswer { at: self.at, result: self.result.map(change) }
    }
}

impl Chkdsk {
    /// Returns the exit status as it appears in the cluster log.
    pub fn code(self) -> u32 {
        match self {
            Chkdsk::Clean => 0,
            Chkdsk::MajorFixed => 1,
            Chkdsk::MinorFixed => 2,
            Chkdsk::Incomplete => 3,
            Chkdsk::Aborted => 3_221_225_786,
        }
    }

    /// Returns `true` if the volume is clean after a check with this result.
    pub fn leaves_clean(self) -> bool {
        matches!(self, Chkdsk::Clean | Chkdsk::MajorFixed | Chkdsk::MinorFixed)
    }
}

impl Default for MountRule {
    fn default() -> MountRule {
        MountRule { skip_chkdsk: false, conditional_mount: true }
    }
}

impl fmt::Display for Signature {
    /// Formats the signature as eight hexadecimal digits, as event 1034 does.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:08X}", self.0)
    }
}

winstorm_base::debug_as_display!(Signature);
