//! Faults of the shared bus: cables, terminators, disks and media.

use super::volume::VolumeDamage;
use super::{BusChangeError, Initiator, SharedBus, SharedDisk, SharedDiskSpec, Signature};
use crate::disk::SECTOR_BYTES;
use winstorm_base::SimTime;
#[cfg(test)]
use {crate::disk::DiskLoss, winstorm_base::RngStream};

/// The start or end of a fault on a shared bus.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum BusFault {
    /// A node's storage cable is unplugged or reconnected.
    ///
    /// This is not a valid failover test (Q197047): if the node's adapter terminates the bus, the
    /// bus goes down for all nodes.
    NodeCable {
        /// The node whose cable is affected.
        node: Initiator,
        /// `true` to unplug the cable, `false` to reconnect it.
        out: bool,
    },
    /// A disk's cable is unplugged or reconnected. The disk keeps its power and its reservation.
    DiskCable {
        /// The disk whose cable is affected.
        disk: Signature,
        /// `true` to unplug the cable, `false` to reconnect it.
        out: bool,
    },
    /// The path between one node and one disk is cut or restored. A reservation stays in place.
    Path {
        /// The node at one end of the path.
        node: Initiator,
        /// The disk at the other end.
        disk: Signature,
        /// `true` to cut the path, `false` to restore it.
        out: bool,
    },
    /// The bus loses a terminator, or gets it back.
    Termination {
        /// `true` to remove the terminator, `false` to restore it.
        missing: bool,
    },
    /// A disk fails for all nodes, or recovers.
    DiskFailed {
        /// The signature of the affected disk.
        disk: Signature,
        /// `true` to fail the disk, `false` to repair it.
        failed: bool,
    },
    /// A disk becomes full, so that no file can grow, or has space again.
    DiskFull {
        /// The signature of the affected disk.
        disk: Signature,
        /// `true` to make the disk full, `false` to free space again.
        full: bool,
    },
    /// A disk's medium is damaged.
    Media {
        /// The signature of the affected disk.
        disk: Signature,
        /// The kind of damage.
        error: MediaError,
    },
}

/// Damage on a medium.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum MediaError {
    /// The volume is marked dirty, but `chkdsk` finds no damage.
    Dirty,
    /// Minor file system damage; `chkdsk` exits with status 2.
    Minor,
    /// Major file system damage; `chkdsk` exits with status 1.
    Major,
    /// Damage that keeps `chkdsk` from completing; it exits with status 3.
    Severe,
    /// A sector of a file becomes unreadable; `chkdsk` replaces it with an empty one.
    Unreadable {
        /// The path of the damaged file.
        file: String,
        /// The file offset of any byte in the damaged sector.
        offset: u64,
    },
    /// A sector of a file is silently corrupted.
    Changed {
        /// The path of the damaged file.
        file: String,
        /// The file offset of any byte in the damaged sector.
        offset: u64,
    },
}

/// A reason why a node cannot use a shared disk.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum DiskDefect {
    /// No disk has the expected signature.
    Missing,
    /// The cable of the node or of the disk is unplugged.
    Disconnected,
    /// The disk has failed.
    Failed,
    /// The disk has no free space.
    Full,
}

impl DiskDefect {
    /// Returns a verb phrase to follow the disk's name, such as "is full".
    pub const fn description(self) -> &'static str {
        match self {
            DiskDefect::Missing => "was replaced or has another signature",
            DiskDefect::Disconnected => "is disconnected from the node",
            DiskDefect::Failed => "has failed",
            DiskDefect::Full => "is full",
        }
    }
}

impl SharedBus {
    /// Returns the fault that currently keeps `node` from using `disk`, if there is one.
    pub fn defect(&self, node: Initiator, disk: Signature) -> Option<DiskDefect> {
        let Some(disk) = self.disks.iter().find(|known| known.signature == disk) else {
            return Some(DiskDefect::Missing);
        };
        let node = usize::from(node.0);
        if !disk.cable || !self.nodes[node].cable || disk.slots[node].is_cut_off {
            Some(DiskDefect::Disconnected)
        } else if disk.failed {
            Some(DiskDefect::Failed)
        } else {
            disk.platter.is_full().then_some(DiskDefect::Full)
        }
    }

    /// Injects or repairs a fault.
    ///
    /// # Errors
    ///
    /// Fails if the disk, the node or the file sector to be damaged does not exist.
    pub fn fault(&mut self, fault: &BusFault, now: SimTime) -> Result<(), BusChangeError> {
        self.on_deadline(now);
        match *fault {
            BusFault::NodeCable { node, out } => {
                let node = self.nodes.get_mut(usize::from(node.0));
                node.ok_or(BusChangeError::NoSuchNode)?.cable = !out;
            }
            BusFault::DiskCable { disk, out } => self.disk_mut(disk)?.cable = !out,
            BusFault::Path { node, disk, out } => {
                let slot = self.disk_mut(disk)?.slots.get_mut(usize::from(node.0));
                slot.ok_or(BusChangeError::NoSuchNode)?.is_cut_off = out;
            }
            BusFault::Termination { missing } => self.unterminated = missing,
            BusFault::DiskFailed { disk, failed } => {
                let disk = self.disk_mut(disk)?;
                disk.failed = failed;
                disk.platter.set_failed(failed);
            }
            BusFault::DiskFull { disk, full } => self.disk_mut(disk)?.platter.set_full(full),
            BusFault::Media { disk, ref error } => self.disk_mut(disk)?.apply_media_error(error)?,
        }
        self.bus_changed();
        Ok(())
    }

    /// Replaces `disk` with a new disk, which may have the same signature. The old disk and its
    /// reservation are discarded.
    ///
    /// # Errors
    ///
    /// Fails if `disk` does not exist, or if another disk has the new signature.
    pub fn replace_disk(
        &mut self,
        disk: Signature,
        spec: SharedDiskSpec,
        now: SimTime,
    ) -> Result<(), BusChangeError> {
        self.on_deadline(now);
        let i = self.index_for_new_signature(disk, spec.signature)?;
        self.lose_all_mounts(i, now);
        self.disks[i] = SharedDisk::new(spec, self.nodes.len());
        self.bus_changed();
        Ok(())
    }

    /// Changes a disk's signature, either by accident or as an administrator does to make a new
    /// disk stand in for an old one (Q243195).
    ///
    /// # Errors
    ///
    /// Fails if `disk` does not exist, or if another disk has the new signature.
    pub fn set_signature(
        &mut self,
        disk: Signature,
        signature: Signature,
        now: SimTime,
    ) -> Result<(), BusChangeError> {
        self.on_deadline(now);
        let i = self.index_for_new_signature(disk, signature)?;
        self.disks[i].signature = signature;
        Ok(())
    }

    /// Modifies a file directly on the disk, bypassing all nodes.
    ///
    /// `change` receives the current content and returns the new content; `None` or empty content
    /// deletes the file. Does nothing if the disk does not exist.
    pub fn tamper(
        &mut self,
        disk: Signature,
        file: &str,
        change: impl FnOnce(Vec<u8>) -> Option<Vec<u8>>,
    ) {
        if let Ok(SharedDisk { platter, .. }) = self.disk_mut(disk) {
            let changed = change(platter.peek(file));
            platter.remove_file(file);
            if let Some(bytes) = changed.filter(|bytes| !bytes.is_empty()) {
                platter.write_raw(file, 0, &bytes);
            }
        }
    }

    /// Returns the sorted names of the files on `disk` that begin with `prefix`, without charging
    /// read time.
    pub fn file_names(&self, disk: Signature, prefix: &str) -> Vec<String> {
        self.index(disk).map_or(Vec::new(), |i| self.disks[i].platter.names(prefix))
    }

    /// Returns a file's content on the disk, without charging read time. The result is empty if the
    /// file does not exist.
    pub fn file_bytes(&self, disk: Signature, file: &str) -> Vec<u8> {
        self.index(disk).map_or(Vec::new(), |i| self.disks[i].platter.peek(file))
    }

    /// Creates a file system on an unformatted disk. Does nothing if the disk does not exist.
    #[cfg(test)]
    pub(crate) fn format(&mut self, disk: Signature) {
        if let Ok(disk) = self.disk_mut(disk) {
            disk.volume = super::volume::Volume::new(true, disk.volume.raw);
        }
    }

    /// Power-cycles the disk enclosure. All reservations are cleared, writes in flight are kept,
    /// dropped or torn, and nodes lose their mounted volumes.
    #[cfg(test)]
    pub(crate) fn enclosure_power_cut(&mut self, now: SimTime, rng: &mut RngStream) {
        self.on_deadline(now);
        for i in 0..self.disks.len() {
            self.lose_all_mounts(i, now);
            let disk = &mut self.disks[i];
            if let Some(node) = disk.last_mounter {
                disk.volume.record_node_loss(node, now);
            }
            disk.reserved_by = None;
            disk.platter.apply_loss(DiskLoss::PowerCut, now, rng);
            disk.platter.stall(self.busy_until);
        }
        self.bus_changed();
    }

    fn disk_mut(&mut self, disk: Signature) -> Result<&mut SharedDisk, BusChangeError> {
        self.disks
            .iter_mut()
            .find(|known| known.signature == disk)
            .ok_or(BusChangeError::NoSuchDisk)
    }

    /// Returns the index of `disk`, after checking that no other disk has the signature `new`.
    fn index_for_new_signature(
        &self,
        disk: Signature,
        new: Signature,
    ) -> Result<usize, BusChangeError> {
        let i = self.index(disk).ok_or(BusChangeError::NoSuchDisk)?;
        let is_taken = new != disk && self.index(new).is_some();
        if is_taken { Err(BusChangeError::SignatureTaken(new)) } else { Ok(i) }
    }

    fn lose_all_mounts(&mut self, i: usize, now: SimTime) {
        (0..self.nodes.len()).for_each(|n| self.lose_mount(i, Initiator(n as u8), now));
    }
}

impl SharedDisk {
    fn apply_media_error(&mut self, error: &MediaError) -> Result<(), BusChangeError> {
        let volume = &mut self.volume;
        match error {
            MediaError::Dirty => volume.dirty = true,
            MediaError::Minor => volume.damage = volume.damage.max(VolumeDamage::Minor),
            MediaError::Major => volume.damage = volume.damage.max(VolumeDamage::Major),
            MediaError::Severe => volume.damage = VolumeDamage::Severe,
            MediaError::Unreadable { file, offset } | MediaError::Changed { file, offset } => {
                let sector = offset - offset % SECTOR_BYTES as u64;
                let bytes = self.platter.peek(file);
                let from = bytes.get(sector as usize..).filter(|from| !from.is_empty());
                let from = from.ok_or(BusChangeError::NoSuchSector)?;
                if let MediaError::Unreadable { .. } = error {
                    volume.unreadable.insert(file.clone(), sector);
                } else {
                    let changed: Vec<u8> = from.iter().take(SECTOR_BYTES).map(|b| !b).collect();
                    self.platter.write_raw(file, sector, &changed);
                }
            }
        }
        Ok(())
    }
}
