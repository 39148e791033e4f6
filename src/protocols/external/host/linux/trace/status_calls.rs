//! The system calls that describe files. Their times, inode numbers, order and free space are simulated.

use super::call::{Answer, Call, Outcome, to_bytes};
use super::tracee::SCRATCH_BYTES;
use super::vdso::timespec;
use libc::{dirent64, stat, statfs};
use nix::errno::Errno;
use std::ffi::{CStr, OsStr, OsString};
use std::mem::offset_of;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::MetadataExt;
use winstorm_base::{SortedMap, WallTime, hash_bytes};

/// The size of every file system, half of which is free.
const DISK_BYTES: u64 = 64 << 30;
const BLOCK_BYTES: u64 = 4096;
/// The number of positions in a directory. Some file systems cannot seek beyond 31 bits.
const POSITION_COUNT: u64 = 1 << 30;

impl Call<'_> {
    /// Handles a call of the `stat` family whose path is the argument at `index`.
    pub(super) fn path_status(&mut self, index: usize) -> Answer {
        let arguments = self.with_own_path(index)?;
        self.status(arguments, arguments[index + 1])
    }

    /// Executes the call with `arguments`, and corrects the `stat` that it stores at `result`.
    pub(super) fn status(&mut self, arguments: [u64; 6], result: u64) -> Answer {
        const DEVICE: usize = offset_of!(stat, st_dev) / 8;
        const INODE: usize = offset_of!(stat, st_ino) / 8;
        const ACCESSED: usize = offset_of!(stat, st_atime) / 8;
        const MODIFIED: usize = offset_of!(stat, st_mtime) / 8;
        const CHANGED: usize = offset_of!(stat, st_ctime) / 8;

        self.execute(self.number, &arguments)?;
        let mut words: [u64; size_of::<stat>() / 8] = self.read_words(result)?;
        let mut time = [words[MODIFIED], words[MODIFIED + 1]];
        let nanos = time[0].saturating_mul(1_000_000_000).saturating_add(time[1]);
        if self.folder.times.is_real(words[INODE], WallTime(nanos)) {
            // A file in the host's folder gets this time at the end of the turn.
            self.system.has_modified_files = true;
            time = timespec(self.folder.times.substitute(words[INODE], self.system.now.wall).0);
        }
        for field in [ACCESSED, MODIFIED, CHANGED] {
            words[field..field + 2].copy_from_slice(&time);
        }
        words[INODE] = self.folder.simulated_inode(words[DEVICE], words[INODE]);
        self.write(result, &to_bytes(&words))
    }

    /// Handles `statfs` and `fstatfs`.
    pub(super) fn file_system_status(&mut self) -> Answer {
        self.execute_unchanged()?;
        let total = DISK_BYTES / BLOCK_BYTES;
        let free = DISK_BYTES / BLOCK_BYTES / 2;
        // The fields from `f_bsize` to `f_fsid`. There are as many inodes as blocks.
        let fields = [BLOCK_BYTES, total, free, free, total, free, 0];
        self.write(self.arguments[1] + offset_of!(statfs, f_bsize) as u64, &to_bytes(&fields))
    }

    /// Handles `getdents64`.
    ///
    /// The kernel's order depends on the real file system. Here, as on ext4, the position of an entry
    /// is a hash of its name, so it stays the same while other entries come and go.
    pub(super) fn directory_entries(&mut self) -> Answer {
        let [descriptor, start, room, ..] = self.arguments;
        let folder = self.metadata(descriptor)?;
        if !folder.is_dir() {
            return Err(Errno::ENOTDIR.into());
        }
        let mut next = self.execute(libc::SYS_lseek, &[descriptor, 0, libc::SEEK_CUR as u64])?;
        // POSIX lets a reader miss the changes made since it began, so one listing serves all calls.
        let is_current =
            |kept: &Listing| next > 0 && kept.device == folder.dev() && kept.inode == folder.ino();
        let listing = match self.process.listing.take().filter(is_current) {
            Some(kept) => kept,
            None => {
                let entries = self.list(descriptor)?;
                self.execute(libc::SYS_lseek, &[descriptor, next, libc::SEEK_SET as u64])?;
                Listing { device: folder.dev(), inode: folder.ino(), entries }
            }
        };
        let mut bytes = Vec::new();
        for (position, group) in listing.entries.range(next..) {
            // Entries with the same position must be returned together.
            let mut records = Vec::new();
            for (name, entry) in group {
                let inode = self.folder.simulated_inode(folder.dev(), entry.inode);
                let length = record_length(name.as_bytes());
                let end = records.len() + length;
                records.extend(to_bytes(&[inode, position + 1]));
                records.extend((length as u16).to_le_bytes());
                records.push(entry.kind);
                records.extend(name.as_bytes());
                records.resize(end, 0);
            }
            if bytes.len() + records.len() <= room as u32 as usize {
                bytes.extend(records);
                next = position + 1;
            } else if bytes.is_empty() {
                return Err(Errno::EINVAL.into());
            } else {
                break;
            }
        }
        self.process.listing = Some(listing);
        self.write(start, &bytes)?;
        self.execute(libc::SYS_lseek, &[descriptor, next, libc::SEEK_SET as u64])?;
        Ok(Outcome::Return(bytes.len() as i64))
    }

    /// Reads a whole directory, which moves the position of `descriptor`.
    ///
    /// The process does the reading, because winstorm may lack the permission to open the directory.
    fn list(&mut self, descriptor: u64) -> Answer<Entries> {
        let buffer = self.process.tracee.scratch();
        let mut entries = Entries::new();
        self.execute(libc::SYS_lseek, &[descriptor, 0, libc::SEEK_SET as u64])?;
        loop {
            let filled =
                self.execute(libc::SYS_getdents64, &[descriptor, buffer, SCRATCH_BYTES as u64])?;
            if filled == 0 {
                return Ok(entries);
            }
            let bytes = self.read(buffer, filled)?;
            let mut record = &bytes[..];
            while let Some(&inode) = record.first_chunk() {
                let name = CStr::from_bytes_until_nul(&record[offset_of!(dirent64, d_name)..]);
                let name = name.expect("the kernel terminates each name").to_bytes();
                let entry = DirectoryEntry {
                    inode: u64::from_le_bytes(inode),
                    kind: record[offset_of!(dirent64, d_type)],
                };
                entries
                    .entry(position_of(name))
                    .or_default()
                    .insert(OsStr::from_bytes(name).into(), entry);
                record = &record[record_length(name)..];
            }
        }
    }
}

/// Returns the length of the `dirent64` for the entry `name`.
fn record_length(name: &[u8]) -> usize {
    (offset_of!(dirent64, d_name) + name.len() + 1).next_multiple_of(8)
}

/// The contents of the directory that a process is reading.
pub(super) struct Listing {
    device: u64,
    inode: u64,
    entries: Entries,
}

/// The entries of a directory, by position and name.
type Entries = SortedMap<u64, SortedMap<OsString, DirectoryEntry>>;

struct DirectoryEntry {
    inode: u64,
    /// The value of `d_type`.
    kind: u8,
}

/// Returns the position of the entry `name` in its directory.
fn position_of(name: &[u8]) -> u64 {
    // Programs expect the descriptors in `/proc/self/fd` in ascending order.
    let number = String::from_utf8_lossy(name).parse::<u16>().map(u64::from);
    match name {
        b"." => 0,
        b".." => 1,
        _ => 2 + number.unwrap_or(hash_bytes(name) % POSITION_COUNT),
    }
}
