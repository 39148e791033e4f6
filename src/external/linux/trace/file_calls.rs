//! The system calls that open, read and flush files, and those that supply random bytes.

use super::call::{Answer, Buffer, COPY_BYTES_MAX, Call, Outcome, SUCCESS, to_bytes, total_length};
use super::system::Wait;
use std::ffi::OsStr;
use std::fs::{self, File};
use std::ops::Range;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::{FileTypeExt, MetadataExt};
use std::path::Path;

/// The device numbers of `/dev/random` and `/dev/urandom`.
const RANDOM_DEVICES: [u64; 2] = [libc::makedev(1, 8), libc::makedev(1, 9)];

/// The paths of standard output, and those of standard error.
const OUTPUT_PATHS: [[&str; 3]; 2] = [
    ["/dev/stdout", "/dev/fd/1", "/proc/self/fd/1"],
    ["/dev/stderr", "/dev/fd/2", "/proc/self/fd/2"],
];

impl Call<'_> {
    /// Handles `open` and `openat`, whose path is the argument at `index`.
    pub(super) fn open(&mut self, index: usize) -> Answer {
        let (address, flags) = (self.arguments[index], self.arguments[index + 1] as i32);
        let path = self.process.tracee.read_string(address);
        let is_synchronous = flags & libc::O_DSYNC != 0;
        if let Some(descriptor) =
            OUTPUT_PATHS.iter().position(|all| all.iter().any(|it| it.as_bytes() == path))
        {
            // Opening the output file again could truncate it.
            return Ok(Outcome::Return(
                self.execute(libc::SYS_dup, &[descriptor as u64 + 1])? as i64
            ));
        }
        let address = match self.folder.replacement(Path::new(OsStr::from_bytes(&path))) {
            Some(own) => self.stage(&[own.as_os_str().as_bytes(), &[0]].concat())?,
            None if is_synchronous => address,
            None => return Ok(Outcome::PassOn),
        };
        let result = self.execute_with(index, address)?;
        if is_synchronous && result >= 0 && self.metadata(result as u64)?.is_file() {
            self.folder.write_through(File::open(self.path_of(result as u64))?)?;
        }
        Ok(Outcome::Return(result))
    }

    pub(super) fn read_into(&mut self, buffers: Vec<Buffer>) -> Answer {
        let file = self.metadata(self.arguments[0])?;
        if file.file_type().is_char_device() && RANDOM_DEVICES.contains(&file.rdev()) {
            self.fill_randomly(&buffers)
        } else if file.is_file() && file.len() > 0 {
            // Some kernels describe event descriptors, which can block, as empty files.
            Ok(Outcome::PassOn)
        } else {
            self.receive(&buffers, 0, &|_, _| SUCCESS)
        }
    }

    /// Passes the call on once the descriptor in its first argument is readable, so that the kernel
    /// does not block. `flags` are the `MSG_` flags of the call.
    pub(super) fn pass_on_when_readable(&mut self, flags: u64, timeout: Option<u64>) -> Answer {
        if self.may_block(flags) {
            let request = u64::from(self.arguments[0] as u32) | (libc::POLLIN as u64) << 32;
            if self.execute(libc::SYS_poll, &[self.stage(&to_bytes(&[request]))?, 1, 0])? == 0 {
                return self.wait_for_input(timeout);
            }
        }
        Ok(Outcome::PassOn)
    }

    pub(super) fn wait_for_input(&mut self, timeout: Option<u64>) -> Answer {
        let wait = Wait {
            deadline: self.deadline(timeout),
            restarts: timeout.is_none(),
            ..Wait::INDEFINITE
        };
        self.wait(wait, (-libc::EAGAIN).into())
    }

    pub(super) fn fill_randomly(&mut self, buffers: &[Buffer]) -> Answer {
        let length = total_length(buffers).min(COPY_BYTES_MAX);
        let bytes = self.system.random_bytes(length as usize);
        Ok(Outcome::Return(self.scatter(buffers, &bytes)? as i64))
    }

    /// Handles `fsync`. The real file is temporary, so only the simulated disk is updated.
    pub(super) fn flush_file(&mut self) -> Answer {
        self.folder.flush(Some(self.metadata(self.arguments[0])?.ino()))?;
        SUCCESS
    }

    /// Handles `msync`.
    pub(super) fn flush_mapping(&mut self) -> Answer {
        let ([address, _, flags, ..], pid) = (self.arguments, self.process.tracee.pid);
        let file_of = |range: &Range<u64>| {
            let link = range
                .contains(&address)
                .then(|| format!("/proc/{pid}/map_files/{:x}-{:x}", range.start, range.end))?;
            Some((range.clone(), fs::read_link(link).and_then(fs::metadata).ok()?.ino()))
        };
        let search = || {
            fs::read_to_string(format!("/proc/{pid}/maps")).ok()?.lines().find_map(|line| {
                let mut bounds =
                    line.split(['-', ' ']).map_while(|it| u64::from_str_radix(it, 16).ok());
                file_of(&(bounds.next()?..bounds.next()?))
            })
        };
        if flags as i32 & libc::MS_SYNC != 0
            && let Some((range, inode)) = file_of(&self.process.flushed_mapping).or_else(search)
        {
            self.process.flushed_mapping = range;
            self.folder.flush(Some(inode))?;
        }
        SUCCESS
    }

    pub(super) fn flush_all(&mut self) -> Answer {
        self.folder.flush(None)?;
        SUCCESS
    }
}
