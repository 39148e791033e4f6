//! The paths that mean something else on a simulated host: those in `/etc`, `/proc` and `/sys`.

use super::call::{Answer, Call, Outcome};
use data_encoding::HEXLOWER;
use nix::errno::Errno;
use nix::fcntl::{AT_FDCWD, OFlag, OpenHow, ResolveFlag, openat2};
use std::ffi::OsString;
use std::fs::{self, File, Metadata};
use std::os::fd::AsRawFd;
use std::os::unix::ffi::{OsStrExt, OsStringExt};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

/// The entries of `/proc/PID` that contain no real time, process ID or network.
const PROCESS_FILES: &[&str] = &[
    "attr",
    "auxv",
    "cmdline",
    "comm",
    "cwd",
    "environ",
    "exe",
    "fd",
    "limits",
    "loginuid",
    "maps",
    "mountinfo",
    "mounts",
    "oom_score_adj",
    "root",
];

/// The entries of `/proc` that libraries read when they start, and that do not change.
const CONSTANT_FILES: &[&str] = &[
    "/proc/filesystems",
    "/proc/mounts",
    "/proc/sys/crypto/fips_enabled",
    "/proc/sys/kernel/cap_last_cap",
    "/proc/sys/kernel/core_pattern",
    "/proc/sys/kernel/ngroups_max",
    "/proc/sys/vm/overcommit_memory",
];

/// The file to which a path leads.
pub(super) struct Target {
    /// The path on the real machine, without symbolic links.
    pub path: PathBuf,
    pub file: Metadata,
}

/// Returns whether `path` can mean another file to each process, as `/proc/self/exe` does.
pub(super) fn is_alias(path: &Path) -> bool {
    ["/dev/fd", "/dev/stdin", "/proc"].iter().any(|top| path.starts_with(top))
}

impl Call<'_> {
    /// Returns the path in the argument at `index`.
    pub(super) fn path_argument(&self, index: usize) -> PathBuf {
        OsString::from_vec(self.process.tracee.read_string(self.arguments[index])).into()
    }

    /// Returns the call's arguments. If the host has a file of its own for the path in the argument
    /// at `index`, that file takes its place.
    pub(super) fn with_own_path(&mut self, index: usize) -> Answer<[u64; 6]> {
        let own = self.own_path(&self.path_argument(index))?;
        self.with_path(index, own)
    }

    /// Returns the call's arguments, with `path`, if any, in place of the one at `index`.
    pub(super) fn with_path(&self, index: usize, path: Option<PathBuf>) -> Answer<[u64; 6]> {
        let mut arguments = self.arguments;
        if let Some(path) = path {
            arguments[index] = self.stage_path(&path)?;
        }
        Ok(arguments)
    }

    pub(super) fn pass_on_with_own_path(&mut self, index: usize) -> Answer {
        let arguments = self.with_own_path(index)?;
        self.pass_on_with(arguments)
    }

    /// Handles `readlink` and `readlinkat`, whose path is the argument at `index`.
    pub(super) fn read_link(&mut self, index: usize) -> Answer {
        let Some(text) = self.simulated_link(index)? else {
            return self.pass_on_with_own_path(index);
        };
        let buffer = [self.arguments[index + 1], self.arguments[index + 2]];
        Ok(Outcome::Return(self.scatter(&[buffer], text.as_bytes())? as i64))
    }

    /// Returns the text of the link in the argument at `index`, if it has a process ID or an inode.
    fn simulated_link(&mut self, index: usize) -> Answer<Option<String>> {
        let path = self.absolute(self.base_of(index), &self.path_argument(index));
        let id = self.process.id;
        if path == Path::new("/proc/self") {
            return Ok(Some(id.to_string()));
        } else if path == Path::new("/proc/thread-self") {
            return Ok(Some(format!("{id}/task/{id}")));
        } else if !is_alias(&path) || !path.parent().is_some_and(|folder| folder.ends_with("fd")) {
            return Ok(None);
        }
        let path = self.own_path(&path)?.unwrap_or(path);
        let Some(Target { path, file }) = self.resolve(libc::AT_FDCWD, &path, 0)? else {
            return Ok(None);
        };
        let text = path.to_string_lossy();
        let Some(kind) = text.strip_suffix(&format!(":[{}]", file.ino())) else { return Ok(None) };
        Ok(Some(format!("{kind}:[{}]", self.folder.simulated_inode(file.dev(), file.ino()))))
    }

    /// Returns the descriptor at which a relative path in the argument at `index` starts.
    pub(super) fn base_of(&self, index: usize) -> i32 {
        if index == 0 { libc::AT_FDCWD } else { self.arguments[0] as i32 }
    }

    /// Makes the process look up `path`, and returns the file that it finds, if any. A relative path
    /// starts at the descriptor `base`. `flags` is `O_NOFOLLOW` or 0. A file whose path is too long
    /// for this counts as not found.
    pub(super) fn resolve(&mut self, base: i32, path: &Path, flags: i32) -> Answer<Option<Target>> {
        let Ok(address) = self.stage_path(path) else { return Ok(None) };
        let arguments = [base as u64, address, (libc::O_PATH | flags) as u64];
        let opened = self.process.tracee.execute(libc::SYS_openat, &arguments)?;
        let Ok(descriptor) = u64::try_from(opened) else { return Ok(None) };
        let file = self.metadata(descriptor)?;
        let path = fs::read_link(self.path_of(descriptor));
        self.execute(libc::SYS_close, &[descriptor])?;
        Ok(path.ok().map(|path| Target { path, file }))
    }

    /// Like [`Call::resolve`], but saves the stops of the process if `path` means the same to winstorm.
    pub(super) fn find(&mut self, base: i32, path: &Path, flags: i32) -> Answer<Option<Target>> {
        let absolute = self.absolute(base, path);
        if absolute.is_absolute() && !is_alias(&absolute) && !self.has_changed_root() {
            // Magic links, such as those in `/proc/self/fd`, would lead to winstorm's own files.
            let how = OpenHow::new()
                .flags(OFlag::from_bits_retain(libc::O_PATH | libc::O_CLOEXEC | flags))
                .resolve(ResolveFlag::RESOLVE_NO_MAGICLINKS);
            if let Ok(handle) = openat2(AT_FDCWD, &absolute, how) {
                let real = fs::read_link(format!("/proc/self/fd/{}", handle.as_raw_fd()));
                if let Some(real) = real.ok().filter(|real| !is_alias(real)) {
                    return Ok(Some(Target { path: real, file: File::from(handle).metadata()? }));
                }
            } else if absolute.symlink_metadata().is_err() {
                return Ok(None);
            }
        }
        self.resolve(base, path, flags)
    }

    /// Returns `path` as an absolute one. A relative path starts at the descriptor `base`.
    pub(super) fn absolute(&self, base: i32, path: &Path) -> PathBuf {
        if path.is_absolute() {
            return path.into();
        }
        let link = self.process.tracee.locate(base, Path::new(""));
        fs::read_link(link.components().as_path()).unwrap_or_default().join(path)
    }

    fn stage_path(&self, path: &Path) -> Answer<u64> {
        self.stage(&[path.as_os_str().as_bytes(), &[0]].concat())
    }

    /// Returns the file that the host has in place of the absolute `path`, if any. Refuses to open a
    /// file of the kernel that would reveal the real machine.
    pub(super) fn own_path(&mut self, path: &Path) -> Answer<Option<PathBuf>> {
        let is_special = ["/etc", "/proc", "/sys"].iter().any(|top| path.starts_with(top));
        if !is_special || self.has_changed_root() {
            return Ok(None);
        } else if path.starts_with("/etc") {
            return Ok(self.folder.replacement(path));
        } else if let Some(text) = self.kernel_file(path) {
            let name = path.file_name().expect("the paths of kernel files end in a name");
            return Ok(Some(self.folder.write_kernel_file(name, &text)?));
        }
        let mut is_harmless = CONSTANT_FILES.iter().any(|file| path == Path::new(file));
        let mut parts = path.strip_prefix("/proc").unwrap_or(path).iter();
        let first = parts.next().and_then(|part| part.to_str()).unwrap_or_default();
        let process = match first.parse() {
            // A path that began at a descriptor has the real ID.
            Ok(id) => Some(self.system.real_id(self.system.simulated_id(id)).ok_or(Errno::ENOENT)?),
            Err(_) => ["self", "thread-self"].contains(&first).then_some(self.process.tracee.pid),
        };
        let mut own = None;
        if let Some(real) = process {
            // A process has only one thread, so `task/ID` has the same files again.
            if parts.as_path().parent().is_some_and(|folder| folder.starts_with("task")) {
                parts.nth(1);
            }
            own = Some(Path::new("/proc").join(real.to_string()).join(parts.as_path()));
            is_harmless = PROCESS_FILES.iter().any(|file| parts.as_path().starts_with(file));
        }
        if !is_harmless && matches!(self.number, libc::SYS_open | libc::SYS_openat) {
            let shown = match own {
                Some(_) => Path::new("/proc/PID").join(parts.as_path()),
                None => path.into(),
            };
            return self.deny(&format!("opened {}", shown.display()), Errno::ENOENT);
        }
        // `/proc/self` itself must remain a symbolic link.
        if path.ends_with("self") || path.ends_with("thread-self") {
            return Ok(None);
        }
        Ok(own)
    }

    /// Returns whether the process has called `chroot`, after which its paths are all its own.
    fn has_changed_root(&self) -> bool {
        let root = fs::read_link(format!("/proc/{}/root", self.process.tracee.pid));
        root.is_ok_and(|root| root != Path::new("/"))
    }

    /// Returns the text of `path`, if it is a simulated file of the kernel; see proc(5).
    fn kernel_file(&mut self, path: &Path) -> Option<String> {
        let system = &mut *self.system;
        Some(match path.to_str()? {
            "/proc/uptime" => {
                let hundredths = system.now.time.0 / 10_000_000;
                let seconds = format!("{}.{:02}", hundredths / 100, hundredths % 100);
                format!("{seconds} {seconds}\n")
            }
            "/proc/loadavg" => format!("0.00 0.00 0.00 1/1 {}\n", system.next_id - 1),
            "/proc/sys/kernel/hostname" => format!("{}\n", system.host_name),
            "/proc/sys/kernel/random/uuid" => {
                let groups =
                    [4, 2, 2, 2, 6].map(|size| HEXLOWER.encode(&system.random_bytes(size)));
                groups.join("-") + "\n"
            }
            "/sys/devices/system/cpu/online" | "/sys/devices/system/cpu/possible" => "0\n".into(),
            _ => return None,
        })
    }
}
