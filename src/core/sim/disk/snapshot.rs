//! Copies of the whole contents of a disk.

use super::{Disk, FileImage};
use winstorm_base::SortedMap;

/// The files of a disk at one instant. The copy shares its pages with the disk.
#[derive(Clone)]
pub(crate) struct DiskSnapshot {
    files: Vec<FileImage>,
    names: SortedMap<String, usize>,
}

impl Disk {
    /// Returns a copy of the files, including the writes that are not yet durable.
    pub(crate) fn snapshot(&self) -> DiskSnapshot {
        let state = self.state();
        DiskSnapshot { files: state.files.clone(), names: state.names.clone() }
    }

    /// Durably replaces all files with those of `snapshot`, and invalidates the open handles.
    pub(crate) fn restore(&self, snapshot: &DiskSnapshot) {
        let mut state = self.state();
        DiskSnapshot { files: state.files, names: state.names } = snapshot.clone();
        state.journal.clear();
        state.generation += 1;
    }
}
