//! Observing the writes to a disk, and choosing what a fault does to those that are not durable.

use super::{Disk, DiskChange, DiskState, SECTOR_BYTES};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use winstorm_base::SimTime;

/// The effect of a power cut on the writes that are not yet durable.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum PendingWrites {
    /// Every write is lost.
    Lost,
    /// Every write that the device has begun is kept.
    Kept,
    /// Every write of several sectors that the device has begun is torn. Each smaller write is
    /// kept or lost at random.
    Torn,
}

/// The operations up to and including one sync, or the operations that follow the last sync of a
/// submission.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct DiskWrite {
    /// The path of the file that the last operation concerns.
    pub file: String,
    /// The start and end of the last operation, which is normally the sync. A fault within this
    /// interval finds all the writes issued, and none of them durable.
    pub ends_during: (SimTime, SimTime),
    /// The start and end of each operation after which a fault leaves the write incomplete, because a
    /// later operation other than the sync has not begun.
    pub incomplete_during: Vec<(SimTime, SimTime)>,
    /// The number of bytes written in place. A file that is replaced as a whole counts as zero.
    pub bytes: usize,
    /// Whether a power cut can leave only a part of the data on the disk.
    pub can_tear: bool,
}

/// The disk on which a write occurred.
#[derive(Copy, Clone, Debug)]
pub(crate) enum DiskPlace {
    /// A local disk of the host with this index.
    Local(usize),
    /// The shared disk with the second index, on the bus with the first.
    Shared(usize, usize),
}

/// A list to which any number of disks append their writes. Clones refer to the same list.
#[derive(Clone, Default, Debug)]
pub(crate) struct WriteLog(Arc<Mutex<Vec<(DiskPlace, DiskWrite)>>>);

impl WriteLog {
    pub(crate) fn entries(&self) -> MutexGuard<'_, Vec<(DiskPlace, DiskWrite)>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Disk {
    /// Appends every write that is submitted from now on to `log`, or stops doing so.
    pub(crate) fn watch(&self, place: DiskPlace, log: Option<&WriteLog>) {
        self.state().watcher = log.map(|log| (place, log.clone()));
    }

    /// Sets what a fault does to the pending writes. With `None`, it decides at random.
    pub(crate) fn set_pending_writes(&self, outcome: Option<PendingWrites>) {
        self.state().pending_writes = outcome;
    }
}

impl DiskState {
    /// Logs the operations of the journal from the index `first` on, which have just been submitted.
    #[cold]
    pub(super) fn log_writes(&self, first: usize) {
        let Some((place, log)) = &self.watcher else { return };
        let mut bytes = 0;
        let mut sectors = 0;
        let mut changes = Vec::new();
        for (index, op) in self.journal.iter().enumerate().skip(first) {
            let written = match &op.change {
                DiskChange::Write { new, .. } => new.len(),
                DiskChange::Mark { len, .. } => *len,
                _ => 0,
            };
            bytes += written;
            sectors += written.div_ceil(SECTOR_BYTES);
            let is_sync = matches!(op.change, DiskChange::Sync);
            let times = op.times.expect("the operation has been submitted");
            if !is_sync {
                changes.push(times);
            }
            if is_sync || index + 1 == self.journal.len() {
                changes.pop();
                let named = self.names.iter().find(|(_, file)| **file == op.file);
                let write = DiskWrite {
                    file: named.map(|(name, _)| name.clone()).unwrap_or_default(),
                    ends_during: times,
                    incomplete_during: std::mem::take(&mut changes),
                    bytes: std::mem::take(&mut bytes),
                    can_tear: std::mem::take(&mut sectors) > 1,
                };
                log.entries().push((*place, write));
            }
        }
    }
}
