//! The paths that mean something else on a simulated host: those in `/etc`, `/proc` and `/sys`.

use super::call::{Answer, Call, Outcome};
use data_encoding::HEXLOWER;
use nix::errno::Errno;
use std::ffi::OsString;
use std::fs;
use std::os::unix::ffi::{OsStrExt, OsStringExt};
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

/// Returns whether `path` can mean another file to each process, as `/proc/self/exe` does.
pub(super) fn is_alias(path: &Path) -> bool {
    ["/dev/fd", "/dev/stdin", "/proc"].iter().any(|top| path.starts_with(top))
}

impl Call<'_> {
    /// Returns the path in the argument at `index`.
    pub(super) fn path_argument(&self, index: usize) -> PathBuf {
        OsString::from_vec(self.process.tracee.read_string(self.arguments[index])).into()
    }

    /// Returns the call's arguments. If the host has a file of its own for `path`, which is the
    /// argument at `index`, that file takes its place.
    pub(super) fn with_own_path(&mut self, index: usize, path: &Path) -> Answer<[u64; 6]> {
        let mut arguments = self.arguments;
        if let Some(own) = self.own_path(path)? {
            arguments[index] = self.stage_path(&own)?;
        }
        Ok(arguments)
    }

    pub(super) fn pass_on_with_own_path(&mut self, index: usize) -> Answer {
        let arguments = self.with_own_path(index, &self.path_argument(index))?;
        self.pass_on_with(arguments)
    }

    /// Handles `readlink` and `readlinkat`, whose path is the argument at `index`.
    pub(super) fn read_link(&mut self, index: usize) -> Answer {
        if self.path_argument(index) != Path::new("/proc/self") {
            return self.pass_on_with_own_path(index);
        }
        let buffer = [self.arguments[index + 1], self.arguments[index + 2]];
        let length = self.scatter(&[buffer], self.process.id.to_string().as_bytes())?;
        Ok(Outcome::Return(length as i64))
    }

    /// Returns the real path of the file that the process calls `path`, or `None` if there is none.
    /// The process looks it up itself, because symbolic links depend on its root directory.
    pub(super) fn resolve(&mut self, path: &Path) -> Answer<Option<PathBuf>> {
        let arguments = [self.stage_path(path)?, libc::O_PATH as u64];
        let opened = self.process.tracee.execute(libc::SYS_open, &arguments)?;
        let Ok(descriptor) = u64::try_from(opened) else { return Ok(None) };
        let real = fs::read_link(self.path_of(descriptor))?;
        self.execute(libc::SYS_close, &[descriptor])?;
        Ok(Some(real))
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

    fn own_path(&mut self, path: &Path) -> Answer<Option<PathBuf>> {
        let is_special = ["/etc", "/proc", "/sys"].iter().any(|top| path.starts_with(top));
        if !is_special || self.has_changed_root() {
            return Ok(None);
        } else if path.starts_with("/etc") {
            return Ok(self.folder.replacement(path));
        } else if let Some(text) = self.kernel_file(path) {
            let name = path.file_name().expect("the paths of kernel files end in a name");
            return Ok(Some(self.folder.write_kernel_file(name, &text)?));
        }
        let mut own = None;
        let mut is_harmless = CONSTANT_FILES.iter().any(|file| path == Path::new(file));
        let mut parts = path.strip_prefix("/proc").unwrap_or(path).iter();
        let first = parts.next().and_then(|part| part.to_str()).unwrap_or_default();
        if let Ok(id) = first.parse() {
            // A path that began at a descriptor has the real ID.
            let real = self.system.real_id(self.system.simulated_id(id)).ok_or(Errno::ENOENT)?;
            own = Some(Path::new("/proc").join(real.to_string()).join(parts.as_path()));
        }
        if own.is_some() || ["self", "thread-self"].contains(&first) {
            is_harmless = PROCESS_FILES.iter().any(|file| parts.as_path().starts_with(file));
        }
        if !is_harmless && matches!(self.number, libc::SYS_open | libc::SYS_openat) {
            let shown = match own {
                Some(_) => Path::new("/proc/PID").join(parts.as_path()),
                None => path.into(),
            };
            return self.deny(&format!("opened {}", shown.display()), Errno::ENOENT);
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
