//! The system calls that describe files. Their times, inode numbers and free space are simulated.

use super::call::{Answer, Call, Outcome, to_bytes};
use super::vdso::timespec;
use libc::{dirent64, stat, statfs};
use std::mem::offset_of;
use std::os::unix::fs::MetadataExt;
use winstorm_base::WallTime;

/// The size of every file system, half of which is free.
const DISK_BYTES: u64 = 64 << 30;
const BLOCK_BYTES: u64 = 4096;

impl Call<'_> {
    /// Handles a call of the `stat` family whose path is the argument at `index`.
    pub(super) fn path_status(&mut self, index: usize) -> Answer {
        let arguments = self.with_own_path(index, &self.path_argument(index))?;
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
        let (total, free) = (DISK_BYTES / BLOCK_BYTES, DISK_BYTES / BLOCK_BYTES / 2);
        // The fields from `f_bsize` to `f_fsid`. There are as many inodes as blocks.
        let fields = [BLOCK_BYTES, total, free, free, total, free, 0];
        self.write(self.arguments[1] + offset_of!(statfs, f_bsize) as u64, &to_bytes(&fields))
    }

    /// Handles `getdents` and `getdents64`, whose entries both begin with the inode number.
    pub(super) fn directory_entries(&mut self) -> Answer {
        let [descriptor, start, ..] = self.arguments;
        let length = self.execute_unchanged()?;
        let device = self.metadata(descriptor)?.dev();
        let mut entries = self.read(start, length)?;
        let mut offset = 0;
        while let Some(entry) = entries.get_mut(offset..offset + offset_of!(dirent64, d_type)) {
            let (inode, rest) = entry.split_first_chunk_mut().expect("an entry has an inode");
            *inode = self.folder.simulated_inode(device, u64::from_le_bytes(*inode)).to_le_bytes();
            offset += usize::from(u16::from_le_bytes(*rest.last_chunk().expect("and a length")));
        }
        self.write(start, &entries)?;
        Ok(Outcome::Return(length as i64))
    }
}
