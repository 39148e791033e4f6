//! Support for shared disks: leases, and the operations that a bus performs on a disk.
//!
//! A [`DiskLease`] entitles one node to use a disk on a shared bus while that node has it mounted.
//! Files opened under a lease behave like local files until the lease ends. After that, every call
//! on them fails, regardless of which node now owns the disk.

use super::{Disk, DiskChange, DiskFile, DiskState};
use crate::cloning::{Cloner, Handle};
use std::io;
use winstorm_base::{SimDuration, SimTime};

/// A node's right to use a shared disk. Clones refer to the same lease.
#[derive(Clone, Debug)]
pub struct DiskLease {
    disk: Disk,
    number: u32,
}

impl Handle for DiskLease {
    fn rebind(&mut self, cloner: &mut Cloner) {
        self.disk.rebind(cloner);
    }
}

impl DiskLease {
    /// Opens a file under this lease, creating it empty if it does not exist. Calls on the file
    /// fail once the lease has ended.
    pub fn open(&self, name: &str) -> DiskFile {
        DiskFile { lease: Some(self.number), ..self.disk.open(name) }
    }

    /// Queues the disk's new operations on the device and returns their completion time; see
    /// [`Disk::submit`].
    ///
    /// Returns `None` if there are no new operations or if the lease has ended.
    pub fn submit(&self, now: SimTime) -> Option<SimTime> {
        if self.is_valid() { self.disk.submit(now) } else { None }
    }

    /// Returns `true` unless the lease has been released or the node has lost the disk.
    pub fn is_valid(&self) -> bool {
        self.disk.state().leases.contains(&self.number)
    }

    /// Releases the lease after its program has stopped. Open files become invalid, but written
    /// data is kept.
    pub fn release(&self) {
        self.disk.state().leases.retain(|&lease| lease != self.number);
    }
}

/// The location of a service's file: on the host's local disk, or on a shared disk while the host
/// owns it.
#[derive(Copy, Clone, Debug)]
pub enum Drive<'a> {
    /// The host's local disk and the file's path on it.
    Own(&'a Disk, &'a str),
    /// A lease on a shared disk and the file's path on it.
    Shared(&'a DiskLease, &'a str),
}

impl Drive<'_> {
    /// Opens the file, creating it empty if there is none.
    pub fn open(self) -> DiskFile {
        match self {
            Drive::Own(disk, file) => disk.open(file),
            Drive::Shared(lease, file) => lease.open(file),
        }
    }

    /// Atomically replaces the file's content with [`Disk::replace_file`].
    ///
    /// # Errors
    ///
    /// Fails if the disk is full, has failed or has stopped, or if the lease has ended.
    pub fn replace(self, bytes: &[u8]) -> io::Result<()> {
        match self {
            Drive::Own(disk, file) => disk.replace_file(file, bytes),
            Drive::Shared(lease, file) if lease.is_valid() => lease.disk.replace_file(file, bytes),
            Drive::Shared(..) => Err(io::ErrorKind::NotFound.into()),
        }
    }

    /// Queues the disk's new operations on the device and returns their completion time; see
    /// [`Disk::submit`].
    ///
    /// Returns `None` if there are no new operations, or if the drive is a shared disk whose lease
    /// has ended.
    pub fn submit(self, now: SimTime) -> Option<SimTime> {
        match self {
            Drive::Own(disk, _) => disk.submit(now),
            Drive::Shared(lease, _) => lease.submit(now),
        }
    }

    /// Frees the disk's undo information for all writes that are durable at `now`; see
    /// [`Disk::settle`].
    pub fn settle(self, now: SimTime) {
        let (Drive::Own(disk, _) | Drive::Shared(DiskLease { disk, .. }, _)) = self;
        disk.settle(now);
    }

    /// Closes the service's files after it has stopped. Written data is kept.
    pub fn close(self) {
        match self {
            Drive::Own(disk, _) => disk.program_stopped(),
            Drive::Shared(lease, _) => lease.release(),
        }
    }
}

/// Operations used by the shared bus.
impl Disk {
    /// Grants a new lease on the disk.
    pub(crate) fn lease(&self) -> DiskLease {
        let mut state = self.state();
        state.last_lease += 1;
        let number = state.last_lease;
        state.leases.push(number);
        DiskLease { disk: self.clone(), number }
    }

    /// Ends every lease and discards the writes not yet submitted to the device. Returns the number
    /// of bytes discarded.
    pub(crate) fn end_leases(&self) -> usize {
        let mut state = self.state();
        state.leases.clear();
        state.drop_unsubmitted()
    }

    /// Sets whether the bus is unresponsive, which makes all calls under a lease fail.
    pub(crate) fn set_unreachable(&self, unreachable: bool) {
        self.state().unreachable = unreachable;
    }

    /// Keeps the device from starting new operations before `until`, as during a bus reset.
    pub(crate) fn stall(&self, until: SimTime) {
        let mut state = self.state();
        state.busy_until = state.busy_until.max(until);
    }

    /// Returns the time at which the device queue becomes empty.
    pub(crate) fn busy_until(&self) -> SimTime {
        self.state().busy_until
    }

    /// Keeps the device busy for `time` after its queued work, starting no earlier than `now`.
    /// Returns the completion time.
    pub(crate) fn occupy(&self, now: SimTime, time: SimDuration) -> SimTime {
        self.state().occupy(now, time)
    }

    /// Returns the sorted names of all non-empty files that begin with `prefix`.
    pub fn names(&self, prefix: &str) -> Vec<String> {
        let state = self.state();
        let from = state.names.range(prefix.to_owned()..);
        from.take_while(|(name, _)| name.starts_with(prefix))
            .filter(|&(_, &file)| state.files[file].len > 0)
            .map(|(name, _)| name.clone())
            .collect()
    }

    /// Returns the length of a file in bytes, or zero if it does not exist.
    pub(crate) fn len_of(&self, name: &str) -> u64 {
        let state = self.state();
        state.names.get(name).map_or(0, |&file| state.files[file].len)
    }

    /// Returns `true` if there is space for `bytes` more bytes.
    pub(crate) fn has_room(&self, bytes: u64) -> bool {
        self.state().has_room(bytes)
    }

    /// Returns a file's content, including pending writes, without charging read time. The result
    /// is empty if the file does not exist.
    pub fn peek(&self, name: &str) -> Vec<u8> {
        let state = self.state();
        state.names.get(name).map_or(Vec::new(), |&file| state.files[file].to_vec())
    }

    /// Simulates a stray write by storing `bytes` directly on the disk. The write bypasses the
    /// device queue, takes no time and is durable immediately.
    pub(crate) fn write_raw(&self, name: &str, offset: u64, bytes: &[u8]) {
        let mut state = self.state();
        let file = state.file(name);
        let image = &mut state.files[file];
        image.set_len(image.len.max(offset + bytes.len() as u64));
        image.write(offset, bytes);
    }

    /// Returns the maximum total size of all files, in bytes.
    pub(crate) fn capacity(&self) -> u64 {
        self.state().params.capacity
    }
}

impl DiskState {
    /// Checks that a file opened under `lease` may still be used. Fails if the lease has ended or
    /// the disk's bus is unresponsive.
    ///
    /// `lease` is `None` for a file on a local disk, and the check then always succeeds.
    pub(super) fn check_lease(&mut self, lease: Option<u32>) -> io::Result<()> {
        let Some(lease) = lease else { return Ok(()) };
        if !self.leases.contains(&lease) {
            return self
                .refuse(io::ErrorKind::BrokenPipe, "the node has lost access to the shared disk");
        }
        if self.unreachable {
            return self
                .refuse(io::ErrorKind::Other, "the bus of the shared disk is not responding");
        }
        Ok(())
    }

    fn drop_unsubmitted(&mut self) -> usize {
        let mut dropped = 0;
        while let Some(mut op) = self.journal.pop_back_if(|op| op.times.is_none()) {
            op.undo(&mut self.files);
            dropped += match &op.change {
                DiskChange::Write { new, .. } => new.len(),
                DiskChange::Replace { new, .. } => new.len as usize,
                _ => 0,
            };
        }
        dropped
    }
}
