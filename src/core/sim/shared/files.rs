//! Files on a shared disk, and the write cache of the node that has it mounted.
//!
//! Files are identified by their full path, compared byte by byte. An empty file does not exist. A
//! node's programs can read their writes back immediately. A write-through operation is durable at
//! the time of its response; if the node crashes before that, the rules of
//! [`Disk`](crate::disk::Disk) apply.
//!
//! | call | state after a crash |
//! | --- | --- |
//! | `write` with [`FileChange::Replace`] | the old file or the new one |
//! | any other `write`, `write_at` | any mixture of old and new sectors |
//! | `append` | the old file plus any part of the new data |
//! | `delete` | no file |
//!
//! Write-behind data waits in the node's cache. If the node loses the disk, the data is lost
//! (event 26) or, under the quirk of Q289863, written anyway. See [`BusQuirks`](super::BusQuirks).

use super::volume::CachedWrite;
use super::{
    BusAnswer, BusEvent, BusViolation, FileAnswer, FileError, Flush, Initiator, MountPhase,
    ScsiError, SharedBus, Signature,
};
use crate::disk::{Disk, DiskLease};
use redb::StorageBackend;
use std::io;
use winstorm_base::SimTime;

/// A way of writing to a file.
#[derive(Copy, Clone, Debug)]
pub enum FileChange<'a> {
    /// Replaces or creates the whole file atomically.
    Replace(&'a [u8]),
    /// Overwrites the whole file in place.
    Overwrite(&'a [u8]),
    /// Writes at the given offset.
    At(u64, &'a [u8]),
}

impl SharedBus {
    /// Reads a whole file, including the writes still in the node's cache.
    pub fn read(
        &mut self,
        node: Initiator,
        disk: Signature,
        file: &str,
        now: SimTime,
    ) -> FileAnswer<Vec<u8>> {
        self.operate(node, disk, now, |bus, i| {
            if bus.disks[i].volume.unreadable.contains_key(file) {
                return Err(FileError::Damaged);
            }
            let platter = &bus.disks[i].platter;
            let read = platter.read_file(file).map_err(to_file_error)?.unwrap_or_default();
            let at = platter.submit(now).unwrap_or(now);
            let bytes = with_cached(read, &bus.mount_mut(i, node).cache, file);
            if bytes.is_empty() { Err(FileError::NotFound) } else { Ok((at, bytes)) }
        })
    }

    /// Lists the names of the files that begin with `prefix`, in sorted order.
    pub fn list(
        &mut self,
        node: Initiator,
        disk: Signature,
        prefix: &str,
        now: SimTime,
    ) -> FileAnswer<Vec<String>> {
        self.operate(node, disk, now, |bus, i| {
            let mut names = bus.disks[i].platter.names(prefix);
            let cached = bus.mount_mut(i, node).cache.iter().map(|write| &write.file);
            names.extend(cached.filter(|name| name.starts_with(prefix)).cloned());
            names.sort();
            names.dedup();
            Ok((bus.disks[i].platter.occupy(now, bus.params.command), names))
        })
    }

    /// Writes `bytes` at `offset`, extending the file if necessary.
    pub fn write_at(
        &mut self,
        node: Initiator,
        disk: Signature,
        file: &str,
        (offset, bytes): (u64, &[u8]),
        flush: Flush,
        now: SimTime,
    ) -> FileAnswer {
        match flush {
            Flush::Through => self.write(node, disk, file, FileChange::At(offset, bytes), now),
            Flush::Behind => self.write_behind(node, disk, file, Some(offset), bytes, now),
        }
    }

    /// Appends bytes to a file, creating it if necessary.
    pub fn append(
        &mut self,
        node: Initiator,
        disk: Signature,
        file: &str,
        bytes: &[u8],
        flush: Flush,
        now: SimTime,
    ) -> FileAnswer {
        if flush == Flush::Behind {
            return self.write_behind(node, disk, file, None, bytes, now);
        }
        self.operate(node, disk, now, |bus, i| {
            bus.drain(i, node, now)?;
            let end = bus.disks[i].platter.len_of(file);
            Ok((bus.apply_write(i, node, file, FileChange::At(end, bytes), now)?, ()))
        })
    }

    /// Deletes a file immediately and durably.
    pub fn delete(
        &mut self,
        node: Initiator,
        disk: Signature,
        file: &str,
        now: SimTime,
    ) -> FileAnswer {
        self.operate(node, disk, now, |bus, i| {
            bus.drain(i, node, now)?;
            if bus.disks[i].platter.len_of(file) == 0 {
                return Err(FileError::NotFound);
            }
            bus.check_single_writer(i, node);
            bus.disks[i].volume.unreadable.remove(file);
            bus.disks[i].platter.remove_file(file);
            Ok((bus.disks[i].platter.occupy(now, bus.params.command), ()))
        })
    }

    /// Writes the node's cached data to the disk.
    #[cfg(test)]
    pub(crate) fn flush(&mut self, node: Initiator, disk: Signature, now: SimTime) -> FileAnswer {
        self.operate(node, disk, now, |bus, i| Ok((bus.write_cache(i, node, now)?, ())))
    }

    /// Returns a lease for direct disk access by a program with its own file format, such as the
    /// WINS database. The lease is valid until the node dismounts the volume, loses the disk or
    /// stops.
    ///
    /// # Errors
    ///
    /// Fails if the node does not have the volume online, or has lost it to another node.
    pub fn lease(
        &mut self,
        node: Initiator,
        disk: Signature,
        now: SimTime,
    ) -> Result<DiskLease, FileError> {
        let i = self.begin_file_operation(node, disk, now)?;
        // Writes under a lease bypass the two-writer check, so only the last node to mount the
        // volume may have one.
        let own = self.disks[i].last_mounter == Some(node);
        own.then(|| self.disks[i].platter.lease()).ok_or(FileError::Lost(ScsiError::Conflict))
    }

    /// Returns the disk's index if the volume is online on `node` and the node may access the disk.
    fn begin_file_operation(
        &mut self,
        node: Initiator,
        disk: Signature,
        now: SimTime,
    ) -> Result<usize, FileError> {
        self.on_deadline(now);
        let i = self.index(disk).ok_or(FileError::NotMounted)?;
        if self.phase_at(i, node, now) != MountPhase::Online {
            return Err(FileError::NotMounted);
        }
        self.access(i, node, now).map_err(FileError::Lost)?;
        Ok(i)
    }

    /// Checks that `node` may access the disk at index `i`. If access is refused, the node loses
    /// its mount of the volume.
    ///
    /// There is one exception, the `loser_breaks_reservation` quirk (Q289863). With this quirk, a
    /// node that is refused because of another node's reservation breaks that reservation and gains
    /// access.
    pub(super) fn access(
        &mut self,
        i: usize,
        node: Initiator,
        now: SimTime,
    ) -> Result<(), ScsiError> {
        match self.admit(i, node) {
            Err(ScsiError::Conflict) if self.params.quirks.loser_breaks_reservation => {
                self.disks[i].reserved_by = None;
                self.disks[i].platter.stall(now + self.params.reset);
                self.record_reset(node, 1);
                Ok(())
            }
            Err(why) => {
                self.lose_mount(i, node, now);
                Err(why)
            }
            Ok(()) => Ok(()),
        }
    }

    /// Runs a file operation if the node has access, and computes the time of its response.
    fn operate<T>(
        &mut self,
        node: Initiator,
        disk: Signature,
        now: SimTime,
        operate: impl FnOnce(&mut SharedBus, usize) -> Result<(SimTime, T), FileError>,
    ) -> FileAnswer<T> {
        let result = self.begin_file_operation(node, disk, now).and_then(|i| operate(self, i));
        let at = match result {
            Ok((at, _)) => at.max(self.busy_until).max(now),
            Err(FileError::Lost(why)) => self.answer_at(Some(why), now),
            // The node's own file system answers without using the bus.
            Err(FileError::NotMounted) => now,
            Err(_) => self.answer_at(None, now),
        };
        BusAnswer { at, result: result.map(|(_, value)| value) }
    }

    /// Makes `change` to `file`, bypassing the node's cache.
    pub fn write(
        &mut self,
        node: Initiator,
        disk: Signature,
        file: &str,
        change: FileChange<'_>,
        now: SimTime,
    ) -> FileAnswer {
        self.operate(node, disk, now, |bus, i| {
            // Flush the cache first, to preserve the order of writes.
            bus.drain(i, node, now)?;
            Ok((bus.apply_write(i, node, file, change, now)?, ()))
        })
    }

    fn write_behind(
        &mut self,
        node: Initiator,
        disk: Signature,
        file: &str,
        offset: Option<u64>,
        bytes: &[u8],
        now: SimTime,
    ) -> FileAnswer {
        self.operate(node, disk, now, |bus, i| {
            let write_at = now + bus.params.lazy_write;
            let platter = bus.disks[i].platter.clone();
            let mount = bus.mount_mut(i, node);
            let old = mount.cached_len(file, platter.len_of(file));
            let offset = offset.unwrap_or(old);
            let new = old.max(offset + bytes.len() as u64);
            let waiting: usize = mount.cache.iter().map(|write| write.bytes.len()).sum();
            // Count all cached bytes as growth. This can overestimate the space needed, but rarely
            // by enough to matter.
            if new > old && !platter.has_room(new - old + waiting as u64) {
                return Err(FileError::Full);
            }
            if mount.cache.is_empty() {
                mount.write_at = write_at;
            }
            mount.cache.push(CachedWrite { file: file.to_owned(), offset, bytes: bytes.to_vec() });
            bus.next_due = bus.next_due.min(write_at);
            Ok((now, ()))
        })
    }

    /// Writes the node's cached data to the disk at index `i`, in preparation for another
    /// operation.
    ///
    /// Fails only if the node has lost the volume. Other write errors are ignored.
    pub(super) fn drain(
        &mut self,
        i: usize,
        node: Initiator,
        now: SimTime,
    ) -> Result<(), FileError> {
        match self.write_cache(i, node, now) {
            Err(why @ FileError::Lost(_)) => Err(why),
            _ => Ok(()),
        }
    }

    /// Writes all cached data to the disk. Data that cannot be written is lost (event 26).
    pub(super) fn write_cache(
        &mut self,
        i: usize,
        node: Initiator,
        now: SimTime,
    ) -> Result<SimTime, FileError> {
        if self.slot(i, node).mount.as_ref().is_none_or(|mount| mount.cache.is_empty()) {
            return Ok(now);
        }
        self.access(i, node, now).map_err(FileError::Lost)?;
        let mut outcome = Ok(now);
        for write in std::mem::take(&mut self.mount_mut(i, node).cache) {
            let change = FileChange::At(write.offset, &write.bytes);
            match self.apply_write(i, node, &write.file, change, now) {
                Ok(at) => outcome = outcome.map(|_| at),
                Err(why) => {
                    self.lost_write(node, write.file, write.bytes.len());
                    outcome = Err(why);
                }
            }
        }
        outcome
    }

    /// Applies a write by `node` to the disk at index `i`, and returns the time at which the write
    /// completes.
    ///
    /// If another node has mounted the volume more recently, the write still takes place, but
    /// damages the volume and is reported as a violation.
    fn apply_write(
        &mut self,
        i: usize,
        node: Initiator,
        file: &str,
        change: FileChange<'_>,
        now: SimTime,
    ) -> Result<SimTime, FileError> {
        let own = self.check_single_writer(i, node);
        let disk = &mut self.disks[i];
        if matches!(change, FileChange::Replace(_) | FileChange::Overwrite(_)) {
            disk.volume.unreadable.remove(file);
        }
        if own {
            write_synced(&disk.platter, file, change).map_err(to_file_error)?;
            return Ok(disk.platter.submit(now).unwrap_or(now));
        }
        match change {
            FileChange::Replace(bytes) | FileChange::Overwrite(bytes) => {
                disk.platter.write_raw(file, 0, bytes)
            }
            FileChange::At(offset, bytes) => disk.platter.write_raw(file, offset, bytes),
        }
        Ok(disk.platter.occupy(now, self.params.command))
    }

    /// Returns `true` if `node` may safely write to the disk at index `i`, because no other node
    /// has mounted the volume more recently.
    ///
    /// Otherwise marks the volume as damaged, emits `BusViolation::TwoWriters` and returns `false`.
    fn check_single_writer(&mut self, i: usize, node: Initiator) -> bool {
        let disk = &mut self.disks[i];
        let Some(owner) = disk.last_mounter.filter(|&owner| owner != node) else { return true };
        disk.volume.record_second_writer();
        let violation = BusViolation::TwoWriters { disk: disk.signature, nodes: [owner, node] };
        self.events.push(BusEvent::Violated(violation));
        false
    }
}

impl super::volume::Mount {
    /// Returns the file's length as the node's programs see it, including cached writes.
    fn cached_len(&self, file: &str, on_disk: u64) -> u64 {
        let writes = self.cache.iter().filter(|write| write.file == file);
        writes.map(|write| write.offset + write.bytes.len() as u64).fold(on_disk, u64::max)
    }
}

/// Overlays the cached writes to `file` on the bytes read from the platter.
fn with_cached(mut bytes: Vec<u8>, cache: &[CachedWrite], file: &str) -> Vec<u8> {
    for write in cache.iter().filter(|write| write.file == file) {
        let (start, end) = (write.offset as usize, write.offset as usize + write.bytes.len());
        bytes.resize(bytes.len().max(end), 0);
        bytes[start..end].copy_from_slice(&write.bytes);
    }
    bytes
}

/// Applies `change` to the file `name` and syncs the file.
fn write_synced(platter: &Disk, name: &str, change: FileChange<'_>) -> io::Result<()> {
    let file = platter.open(name);
    match change {
        FileChange::Replace(bytes) => return platter.replace_file(name, bytes),
        FileChange::Overwrite(bytes) => {
            file.write(0, bytes)?;
            if platter.len_of(name) > bytes.len() as u64 {
                file.set_len(bytes.len() as u64)?;
            }
        }
        FileChange::At(offset, bytes) => file.write(offset, bytes)?,
    }
    Ok(file.sync_data()?)
}

fn to_file_error(error: io::Error) -> FileError {
    match error.kind() {
        io::ErrorKind::StorageFull => FileError::Full,
        _ => FileError::Lost(ScsiError::Failed),
    }
}
