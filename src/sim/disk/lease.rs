//! What a disk needs to be shared: leases, and what a bus does to it.
//!
//! A [`DiskLease`] is the right of one node to use a disk that stands on a shared bus while that node has it
//! mounted. Files opened under it answer like those of a host's own disk until the lease ends; from then on
//! every call through them fails, whoever holds the disk now.

use super::{Disk, DiskChange, DiskFile, DiskState};
use std::io;
use winstorm_base::{SimDuration, SimTime};

/// A node's right to a shared disk. Clones share it.
#[derive(Clone, Debug)]
pub struct DiskLease {
    disk: Disk,
    number: u32,
}

impl DiskLease {
    /// Opens a file under this lease, creating it empty if there is none of that name. Calls through it fail
    /// when the lease has ended.
    pub fn open(&self, name: &str) -> DiskFile {
        let mut file = self.disk.open(name);
        file.lease = Some(self.number);
        file
    }

    /// As [`Disk::submit`]; `None` also when the lease has ended.
    pub fn submit(&self, now: SimTime) -> Option<SimTime> {
        if self.is_valid() { self.disk.submit(now) } else { None }
    }

    /// Whether calls may succeed: neither has the program given it up, nor the node lost the disk.
    pub fn is_valid(&self) -> bool {
        self.disk.state().leases.0.contains(&self.number)
    }

    /// The program that held it has stopped: its files are closed, what it wrote stays.
    pub fn give_up(&self) {
        self.disk.state().leases.0.retain(|&lease| lease != self.number);
    }
}

/// Where a service keeps its file: on the disk of its host, or on a shared one while the host has that.
#[derive(Copy, Clone, Debug)]
pub enum Drive<'a> {
    /// The host's own disk, and the file there.
    Own(&'a Disk, &'a str),
    /// A shared one.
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

    /// As [`Disk::replace_file`].
    ///
    /// # Errors
    /// Also when the lease has ended.
    pub fn replace(self, bytes: &[u8]) -> io::Result<()> {
        match self {
            Drive::Own(disk, file) => disk.replace_file(file, bytes),
            Drive::Shared(lease, file) if lease.is_valid() => lease.disk.replace_file(file, bytes),
            Drive::Shared(..) => Err(io::ErrorKind::NotFound.into()),
        }
    }

    /// As [`Disk::submit`].
    pub fn submit(self, now: SimTime) -> Option<SimTime> {
        match self {
            Drive::Own(disk, _) => disk.submit(now),
            Drive::Shared(lease, _) => lease.submit(now),
        }
    }

    /// As [`Disk::settle`].
    pub fn settle(self, now: SimTime) {
        let (Drive::Own(disk, _) | Drive::Shared(DiskLease { disk, .. }, _)) = self;
        disk.settle(now);
    }

    /// The service has stopped: its files are closed, what it wrote stays.
    pub fn close(self) {
        match self {
            Drive::Own(disk, _) => disk.program_stopped(),
            Drive::Shared(lease, _) => lease.give_up(),
        }
    }
}

/// For the shared bus.
impl Disk {
    /// A new lease.
    pub(crate) fn lease(&self) -> DiskLease {
        let mut state = self.state();
        state.leases.1 += 1;
        let number = state.leases.1;
        state.leases.0.push(number);
        DiskLease { disk: self.clone(), number }
    }

    /// Ends every lease. What programs wrote and never handed to the device is gone: returns how many bytes
    /// that were.
    pub(crate) fn end_leases(&self) -> usize {
        let mut state = self.state();
        state.leases.0.clear();
        state.drop_unsubmitted()
    }

    /// Calls under leases fail from now on (or no longer): the bus does not answer.
    pub(crate) fn set_unreachable(&self, unreachable: bool) {
        self.state().unreachable = unreachable;
    }

    /// The device begins nothing before `until`: its bus is being reset.
    pub(crate) fn stall(&self, until: SimTime) {
        let mut state = self.state();
        state.busy_until = state.busy_until.max(until);
    }

    /// When the device will have done everything it was given.
    pub(crate) fn busy_until(&self) -> SimTime {
        self.state().busy_until
    }

    /// The device is busy for so long from `now`, or from when it is done. Returns until when.
    pub(crate) fn occupy(&self, now: SimTime, time: SimDuration) -> SimTime {
        let mut state = self.state();
        state.busy_until = state.busy_until.max(now) + time * state.slow_factor;
        state.busy_until
    }

    /// The names of all files that are not empty and begin with `prefix`, in order.
    pub fn names(&self, prefix: &str) -> Vec<String> {
        let state = self.state();
        let from = state.names.range(prefix.to_owned()..);
        from.take_while(|(name, _)| name.starts_with(prefix))
            .filter(|&(_, &file)| state.files[file].len > 0)
            .map(|(name, _)| name.clone())
            .collect()
    }

    /// The length of a file, zero if there is none.
    pub(crate) fn len_of(&self, name: &str) -> u64 {
        let state = self.state();
        state.names.get(name).map_or(0, |&file| state.files[file].len)
    }

    /// Whether the files may grow by so much.
    pub(crate) fn has_room(&self, bytes: u64) -> bool {
        self.state().has_room(bytes)
    }

    /// The bytes as they lie on the platter and in its queue, without the cost of reading; empty if there is
    /// no such file.
    pub(crate) fn look(&self, name: &str) -> Vec<u8> {
        let state = self.state();
        let Some(&file) = state.names.get(name) else { return Vec::new() };
        let mut bytes = vec![0; state.files[file].len as usize];
        state.files[file].read(0, &mut bytes);
        bytes
    }

    /// Bytes that come to lie on the platter at once, past every queue and journal: a write that nobody
    /// expected.
    pub(crate) fn strike(&self, name: &str, offset: u64, bytes: &[u8]) {
        let mut state = self.state();
        let file = state.file(name);
        let image = &mut state.files[file];
        let end = offset + bytes.len() as u64;
        if end > image.len {
            image.set_len(end);
        }
        image.write(offset, bytes);
    }

    /// The bytes every file together may reach.
    pub(crate) fn capacity(&self) -> u64 {
        self.state().params.capacity
    }
}

impl DiskState {
    /// Whether a handle opened under this lease may be used.
    pub(super) fn leased(&mut self, lease: Option<u32>) -> io::Result<()> {
        let Some(lease) = lease else { return Ok(()) };
        if !self.leases.0.contains(&lease) {
            return self.refuse(io::ErrorKind::BrokenPipe, "the node has lost the shared disk");
        }
        if self.unreachable {
            return self.refuse(io::ErrorKind::Other, "the bus of the shared disk does not answer");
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
