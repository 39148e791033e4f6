//! The system calls that open, read and flush files, and those that supply random bytes.

use super::call::{Answer, Buffer, COPY_BYTES_MAX, Call, Outcome, SUCCESS, total_length};
use super::paths::Target;
use super::system::Wait;
use super::time_calls::Timeout;
use nix::errno::Errno;
use std::fs::{self, File, Metadata};
use std::ops::Range;
use std::os::unix::fs::{FileTypeExt, MetadataExt};
use std::path::Path;

/// The device numbers of `/dev/random` and `/dev/urandom`.
const RANDOM_DEVICES: [u64; 2] = [libc::makedev(1, 8), libc::makedev(1, 9)];

/// The paths of standard output, and those of standard error.
const OUTPUT_PATHS: [[&str; 3]; 2] = [
    ["/dev/stdout", "/dev/fd/1", "/proc/self/fd/1"],
    ["/dev/stderr", "/dev/fd/2", "/proc/self/fd/2"],
];

/// `/dev/null`, `/dev/zero`, `/dev/full`, and `/dev/tty`, which never opens because a program has no
/// terminal.
const CONSTANT_DEVICES: [u64; 4] =
    [libc::makedev(1, 3), libc::makedev(1, 5), libc::makedev(1, 7), libc::makedev(5, 0)];

impl Call<'_> {
    /// Handles `open` and `openat`, whose path is the argument at `index`.
    pub(super) fn open(&mut self, index: usize) -> Answer {
        let path = self.path_argument(index);
        let flags = self.arguments[index + 1] as i32;
        for (descriptor, names) in (1..).zip(OUTPUT_PATHS) {
            if names.iter().any(|name| path == Path::new(name)) {
                // Opening the output file again could truncate it.
                return Ok(Outcome::Return(self.execute(libc::SYS_dup, &[descriptor])? as i64));
            }
        }
        let base = self.base_of(index);
        let absolute = self.absolute(base, &path);
        let mut own = self.own_path(&absolute)?;
        let target = self.find(base, own.as_ref().unwrap_or(&path), flags & libc::O_NOFOLLOW)?;
        if let Some(Target { path: real, file }) = &target {
            let never_waits = libc::O_NONBLOCK | libc::O_RDWR | libc::O_PATH | libc::O_DIRECTORY;
            // The path of an anonymous pipe, which opens at once, is like `pipe:[7]`.
            if file.file_type().is_fifo() && real.is_absolute() && flags & never_waits == 0 {
                self.arguments = self.with_path(index, own)?;
                return self.open_named_pipe(index + 1, file);
            } else if is_real_device(file) {
                return self.deny(&format!("opened the device {}", path.display()), Errno::ENOENT);
            } else if *real != absolute {
                // A symbolic link or `..` may have led into `/etc`, `/proc` or `/sys`.
                own = self.own_path(real)?.or(own);
            }
        }
        if own.is_none() && flags & libc::O_ACCMODE != libc::O_RDONLY {
            let parent = Path::new(".").join(&path).with_file_name(".");
            match target {
                // A file without a name, such as that of `memfd_create`, is private.
                Some(Target { path, file }) if file.is_file() && file.nlink() > 0 => {
                    self.warn_if_shared(path.parent().unwrap_or(&path));
                }
                None if flags & libc::O_CREAT != 0 => {
                    if let Some(folder) = self.find(base, &parent, 0)? {
                        self.warn_if_shared(&folder.path);
                    }
                }
                _ => {}
            }
        }
        self.system.has_modified_files |= flags & (libc::O_CREAT | libc::O_TRUNC) != 0;
        let arguments = self.with_path(index, own)?;
        if flags & libc::O_DSYNC == 0 {
            return self.pass_on_with(arguments);
        }
        let descriptor = self.execute(self.number, &arguments)?;
        if self.metadata(descriptor)?.is_file() {
            self.folder.write_through(File::open(self.path_of(descriptor))?)?;
        }
        Ok(Outcome::Return(descriptor as i64))
    }

    /// Handles `creat` as the equivalent `open`.
    pub(super) fn create(&mut self) -> Answer {
        let [path, mode, ..] = self.arguments;
        let flags = libc::O_CREAT | libc::O_WRONLY | libc::O_TRUNC;
        (self.number, self.arguments) = (libc::SYS_open, [path, flags as u64, mode, 0, 0, 0]);
        self.open(0)
    }

    /// Warns if `folder`, in which the process is about to write, belongs to the real machine.
    fn warn_if_shared(&mut self, folder: &Path) {
        if !folder.starts_with(self.folder.root()) && !folder.starts_with("/proc") {
            self.warn(format!(
                "opened a file in {} for writing; that folder is real, so all hosts and runs share \
                 it, and faults do not affect it",
                folder.display()
            ));
        }
    }

    /// Opens one end of `pipe`, and waits until the other end is open too; see fifo(7). The flags
    /// are the argument at `index`.
    fn open_named_pipe(&mut self, index: usize, pipe: &Metadata) -> Answer {
        let flags = self.arguments[index];
        let is_reader = flags as i32 & libc::O_WRONLY == 0;
        // A signal may have interrupted the wait for another pipe.
        let unfinished = self.process.unfinished_open.take().filter(|&descriptor| {
            is_reader && self.metadata(descriptor).is_ok_and(|file| file.ino() == pipe.ino())
        });
        let descriptor = match unfinished {
            Some(descriptor) => descriptor,
            None => match self.execute_with(index, flags | libc::O_NONBLOCK as u64)? {
                error if error == i64::from(-libc::ENXIO) => return self.wait(Wait::INDEFINITE, 0),
                error @ ..0 => return Err(Errno::from_raw(-error as i32).into()),
                descriptor => descriptor as u64,
            },
        };
        if is_reader && !self.is_ready(descriptor, libc::POLLIN)? {
            // An empty pipe reads as ended if it has no writer.
            let arguments = [descriptor, self.process.tracee.scratch(), 1];
            if self.process.tracee.execute(libc::SYS_read, &arguments)? == 0 {
                self.process.unfinished_open = Some(descriptor);
                return self.wait(Wait::INDEFINITE, 0);
            }
        }
        self.set_blocking(descriptor, true)?;
        Ok(Outcome::Return(descriptor as i64))
    }

    /// Passes on a call that changes the modification time of a file or folder.
    pub(super) fn modify_file(&mut self) -> Answer {
        self.system.has_modified_files = true;
        Ok(Outcome::PassOn)
    }

    pub(super) fn read_into(&mut self, buffers: Vec<Buffer>) -> Answer {
        let file = self.metadata(self.arguments[0])?;
        if is_random_device(&file) {
            self.fill_randomly(&buffers)
        } else if file.is_file() && file.len() > 0 {
            // Some kernels describe event descriptors, which can block, as empty files.
            Ok(Outcome::PassOn)
        } else if self.is_signal_descriptor() {
            self.read_signals(buffers.first().copied().unwrap_or_default())
        } else {
            self.receive(&buffers, 0, &|_, _| SUCCESS)
        }
    }

    /// Handles `pread` and `preadv`, which never wait.
    pub(super) fn read_at_offset(&mut self, buffers: &[Buffer]) -> Answer {
        if is_random_device(&self.metadata(self.arguments[0])?) {
            self.fill_randomly(buffers)
        } else {
            Ok(Outcome::PassOn)
        }
    }

    /// Passes the call on once the descriptor in its first argument is readable, so that the kernel
    /// does not block. `flags` are the `MSG_` flags of the call.
    pub(super) fn pass_on_when_readable(&mut self, flags: u64) -> Answer {
        if self.may_block(flags) && !self.is_ready(self.arguments[0], libc::POLLIN)? {
            return self.wait_for_input();
        }
        Ok(Outcome::PassOn)
    }

    pub(super) fn wait_for_input(&mut self) -> Answer {
        let wait = self.wait_on_descriptor(libc::SO_RCVTIMEO)?;
        self.wait(wait, (-libc::EAGAIN).into())
    }

    /// Returns a wait for the descriptor in the first argument. For a socket, the wait ends after the
    /// time in `option`, which is `SO_RCVTIMEO` or `SO_SNDTIMEO`.
    pub(super) fn wait_on_descriptor(&mut self, option: i32) -> Answer<Wait> {
        if let Some(wait) = self.repeated {
            return Ok(wait);
        }
        let timeout = match self.kernel_option(option)? {
            Some(address) => self.read_timeout(address, Timeout::Timeval)?,
            None => None,
        };
        Ok(self.wait_with_timeout(timeout.filter(|&nanos| nanos > 0)))
    }

    pub(super) fn fill_randomly(&mut self, buffers: &[Buffer]) -> Answer {
        let length = total_length(buffers).min(COPY_BYTES_MAX);
        let bytes = self.system.random_bytes(length as usize);
        Ok(Outcome::Return(self.scatter(buffers, &bytes)? as i64))
    }

    /// Handles `fsync`. The real file is temporary, so only the simulated disk is updated.
    pub(super) fn flush_file(&mut self) -> Answer {
        self.flush(Some(self.metadata(self.arguments[0])?.ino()))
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
        let search = || file_of(&self.process.tracee.mapping_at(address)?.addresses);
        if flags as i32 & libc::MS_SYNC != 0
            && let Some((range, inode)) = file_of(&self.process.flushed_mapping).or_else(search)
        {
            self.process.flushed_mapping = range;
            self.flush(Some(inode))?;
        }
        SUCCESS
    }

    /// Makes the file with the inode `only` durable, or else all files.
    pub(super) fn flush(&mut self, only: Option<u64>) -> Answer {
        // The modification times become durable too.
        self.system.update_file_times(self.folder)?;
        self.folder.flush(only)?;
        SUCCESS
    }
}

/// Returns whether `file` is a device that could block, or reveal the real machine.
fn is_real_device(file: &Metadata) -> bool {
    let is_harmless = is_random_device(file) || CONSTANT_DEVICES.contains(&file.rdev());
    file.file_type().is_block_device() || file.file_type().is_char_device() && !is_harmless
}

fn is_random_device(file: &Metadata) -> bool {
    file.file_type().is_char_device() && RANDOM_DEVICES.contains(&file.rdev())
}
