//! Shared storage: a SCSI bus that connects the nodes of a cluster to disks, with a file system on
//! each disk.
//!
//! The model is plain data with no callbacks. Every call takes effect immediately and returns a
//! [`BusAnswer`] with the result and the time at which the calling program receives it; the caller
//! schedules that delivery. Unsolicited events (a reset, a lost write, an invariant violation) are
//! kept for [`SharedBus::take_events`]. Caches are written back before the next call. To have
//! that done on time, arm a timer for [`SharedBus::next_deadline`].
//!
//! | layer | module | guarantee |
//! | --- | --- | --- |
//! | reservations, resets | `reserve` | at most one holder; other nodes get a reservation conflict |
//! | cables, power, boots, media | `faults`, `nodes` | one timed call starts a fault and another ends it |
//! | volumes: mount, check, dismount | `volume` | programs see a volume only while their node holds the disk |
//! | files and the node's write cache | `files` | an acknowledged write is on the platter, unless it is write-behind |
//!
//! Disks are identified by signature, never by position (Q243195). Each platter is a [`Disk`]. When
//! a node crashes, its writes that were not yet durable are kept, dropped or torn, and the platter
//! survives.
//!
//! **Two writers.** For every write that reaches the platter, the bus checks that its node was the
//! last to mount the volume. If not, the write overwrites another node's data and
//! [`BusViolation::TwoWriters`] is reported. Reservations prevent this, except under the quirks of NT
//! 4.0 (Q289863).
//!
//! Not modelled: individual bus transfers, queue tags, more than one volume per disk, and
//! persistent reservations (Windows Server 2008).

mod faults;
mod files;
mod nodes;
mod params;
mod reserve;
mod types;
mod volume;

#[cfg(test)]
pub(crate) mod tests;

pub use faults::{BusFault, DiskDefect, MediaError};
pub use files::FileChange;
pub use params::{BusParams, BusQuirks};
pub use types::{
    BootReport, BusAnswer, BusEvent, BusViolation, Chkdsk, FileError, Flush, Initiator, MountError,
    MountPhase, MountRule, Mounted, ResetScope, ScsiError, Signature,
};

use super::disk::{Disk, DiskParams};
use crate::cloning::{Cloner, Handle};
use volume::{Mount, Volume};
use winstorm_base::SimTime;

/// The result of a file or volume operation, and the time at which the program receives it.
type FileAnswer<T = ()> = BusAnswer<T, FileError>;

/// A SCSI bus with its attached nodes and disks.
#[derive(Clone, Debug, Default)]
pub struct SharedBus {
    params: BusParams,
    nodes: Vec<BusNode>,
    disks: Vec<SharedDisk>,
    /// The time until which a reset keeps the bus unresponsive.
    busy_until: SimTime,
    /// The number of resets so far.
    resets: u64,
    /// Whether an end of the cable has no terminator.
    unterminated: bool,
    /// A lower bound on the time of the next background work.
    next_due: SimTime,
    events: Vec<BusEvent>,
}

/// The configuration of a disk on a shared bus.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct SharedDiskSpec {
    /// The signature that identifies the disk.
    pub signature: Signature,
    /// The disk's latencies and capacity.
    pub platter: DiskParams,
    /// Whether the disk has a volume with a file system.
    pub formatted: bool,
    /// Whether the disk driver treats the volume as raw, that is, as having no recognised file
    /// system (Q247065).
    pub raw: bool,
}

/// The reason why a fault or a change to the hardware of a bus cannot be applied.
#[derive(Copy, Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum BusChangeError {
    /// Another disk on the bus already has this signature.
    #[error("two disks have the signature {0}")]
    SignatureTaken(Signature),
    /// The disk to be changed is not on the bus.
    #[error("no disk has this signature")]
    NoSuchDisk,
    /// The node to be changed is not attached to the bus.
    #[error("no such node")]
    NoSuchNode,
    /// The file to be damaged does not exist, or ends before the sector.
    #[error("no such sector")]
    NoSuchSector,
}

#[derive(Clone, Debug)]
struct BusNode {
    state: BusNodeState,
    powered: bool,
    /// Whether the node's adapter provides the bus's electrical termination. Such termination works
    /// only while the node has power (Q169414).
    terminates: bool,
    cable: bool,
}

#[derive(Copy, Clone, PartialEq, Eq, Debug)]
enum BusNodeState {
    Up,
    Paused,
    Down,
}

impl Handle for SharedBus {
    fn rebind(&mut self, cloner: &mut Cloner) {
        for disk in &mut self.disks {
            disk.platter.rebind(cloner);
        }
    }
}

#[derive(Clone, Debug)]
struct SharedDisk {
    signature: Signature,
    platter: Disk,
    cable: bool,
    failed: bool,
    reserved_by: Option<Initiator>,
    volume: Volume,
    /// The node that mounted the volume most recently. Any writes still pending on the disk are
    /// attributed to this node.
    last_mounter: Option<Initiator>,
    /// Each node's state for this disk, indexed by initiator.
    slots: Vec<NodeDiskState>,
}

/// A node's state for one disk.
#[derive(Clone, Debug, Default)]
struct NodeDiskState {
    mount: Option<Mount>,
    /// The number of boots at which the node found the disk reserved by another node.
    boot_conflicts: u32,
    /// Whether the node has permanently lost the disk (Q195636).
    lost: bool,
    /// Whether the path between the node and the disk is cut.
    is_cut_off: bool,
    /// The value of the bus's `resets` counter at the node's most recent reset while that path was whole.
    last_reset: u64,
}

impl SharedDiskSpec {
    /// Returns the configuration of a formatted disk with default parameters.
    pub fn new(signature: Signature) -> SharedDiskSpec {
        SharedDiskSpec { signature, platter: DiskParams::default(), formatted: true, raw: false }
    }
}

impl SharedBus {
    /// Creates a bus with no nodes or disks.
    pub fn new(params: BusParams) -> SharedBus {
        SharedBus { params, ..SharedBus::default() }
    }

    /// Attaches a powered-on node.
    ///
    /// If `terminates` is `true`, the node's adapter terminates the bus, but only while it has
    /// power (Q169414). Pass `false` if the bus has separate terminators.
    pub fn add_node(&mut self, terminates: bool) -> Initiator {
        self.nodes.push(BusNode {
            state: BusNodeState::Up,
            powered: true,
            terminates,
            cable: true,
        });
        self.disks.iter_mut().for_each(|disk| disk.slots.push(NodeDiskState::default()));
        Initiator((self.nodes.len() - 1) as u8)
    }

    /// Attaches a disk at the next position.
    ///
    /// # Errors
    ///
    /// Returns [`BusChangeError::SignatureTaken`] if another disk has the same signature.
    pub fn add_disk(&mut self, spec: SharedDiskSpec) -> Result<(), BusChangeError> {
        if self.index(spec.signature).is_some() {
            return Err(BusChangeError::SignatureTaken(spec.signature));
        }
        self.disks.push(SharedDisk::new(spec, self.nodes.len()));
        Ok(())
    }

    /// Returns the signatures of the disks in order of position.
    pub fn signatures(&self) -> impl Iterator<Item = Signature> + '_ {
        self.disks.iter().map(|disk| disk.signature)
    }

    /// Removes and returns the events recorded since the last call, in order.
    #[inline]
    pub fn take_events(&mut self) -> Vec<BusEvent> {
        std::mem::take(&mut self.events)
    }

    /// Returns the time at which a node's cache is next written to disk, if any.
    #[inline]
    pub fn next_deadline(&self) -> Option<SimTime> {
        if self.next_due == SimTime::MAX {
            #[cfg(test)]
            assert_eq!(self.first_due(), None);
            return None;
        }
        self.first_due().map(|(at, ..)| at)
    }

    /// Writes back the caches that are due by `now`.
    #[inline]
    pub fn on_deadline(&mut self, now: SimTime) {
        if now >= self.next_due {
            self.catch_up(now);
        }
    }

    fn catch_up(&mut self, now: SimTime) {
        while let Some((at, n, i)) = self.first_due().filter(|&(at, ..)| at <= now) {
            // No program waits for the result; lost data is reported as an event.
            let _ = self.write_cache(i, Initiator(n as u8), at);
        }
        self.next_due = self.first_due().map_or(SimTime::MAX, |(at, ..)| at);
    }

    /// Finds the earliest pending cache write-back. Returns its time, the index of the node and
    /// the index of the disk.
    fn first_due(&self) -> Option<(SimTime, usize, usize)> {
        let mut first = None;
        for (i, disk) in self.disks.iter().enumerate() {
            for (n, slot) in disk.slots.iter().enumerate() {
                if let Some(at) = slot.mount.as_ref().and_then(Mount::cache_due)
                    && self.nodes[n].state == BusNodeState::Up
                    && first.is_none_or(|first| (at, n, i) < first)
                {
                    first = Some((at, n, i));
                }
            }
        }
        first
    }

    #[inline]
    fn index(&self, signature: Signature) -> Option<usize> {
        self.disks.iter().position(|disk| disk.signature == signature)
    }

    /// Returns the mount of a node that has just been granted access to the disk at index `i`.
    fn mount_mut(&mut self, i: usize, node: Initiator) -> &mut Mount {
        self.slot(i, node).mount.as_mut().expect("a node keeps its mount while it has access")
    }

    #[inline]
    fn slot(&mut self, i: usize, node: Initiator) -> &mut NodeDiskState {
        &mut self.disks[i].slots[usize::from(node.0)]
    }
}

impl SharedDisk {
    fn new(spec: SharedDiskSpec, nodes: usize) -> SharedDisk {
        SharedDisk {
            signature: spec.signature,
            platter: Disk::new(spec.platter),
            cable: true,
            failed: false,
            reserved_by: None,
            volume: Volume::new(spec.formatted, spec.raw),
            last_mounter: None,
            slots: (0..nodes).map(|_| NodeDiskState::default()).collect(),
        }
    }
}
