//! Starts a process under `ptrace` and a seccomp filter.
//!
//! Without a tracer, the intercepted calls fail, so no process ever gets a real socket.

#![expect(unsafe_code, reason = "tracing must be requested between `fork` and `exec`")]

use super::tracee::Tracee;
use crate::linux::seccomp::intercept;
use crate::linux::supervision::spawn;
use libc::c_long;
use nix::errno::Errno;
use std::io;
use std::os::unix::process::CommandExt;
use std::process::Command;

/// The highest call number that has been reviewed. Higher numbers, including those of the x32
/// interface, are intercepted.
const KNOWN_CALL_MAX: u32 = 452;

/// Starts `command`, which then stops at each of `calls`. The process has not run any code yet.
pub(super) fn launch(mut command: Command, calls: &[c_long]) -> io::Result<Tracee> {
    let prepare = || {
        // SAFETY: None of these calls takes a pointer.
        unsafe {
            // This covers the time until `PTRACE_O_EXITKILL` is set.
            Errno::result(libc::prctl(libc::PR_SET_PDEATHSIG, libc::SIGKILL as c_long))?;
            Errno::result(libc::setsid())?;
            // Containers may forbid this. Few programs depend on their own addresses.
            libc::personality(libc::ADDR_NO_RANDOMIZE as _);
            Errno::result(libc::ptrace(libc::PTRACE_TRACEME, 0, 0usize, 0usize))?;
        }
        Ok(())
    };
    // SAFETY: The closure only makes system calls, and does not allocate.
    unsafe { command.pre_exec(prepare) };
    intercept(&mut command, calls, KNOWN_CALL_MAX, libc::SECCOMP_RET_TRACE);
    let child = spawn(&mut command).map_err(|error| match error.raw_os_error() {
        Some(libc::EPERM) => {
            io::Error::other("this system forbids ptrace, or a debugger is using it")
        }
        _ => error,
    })?;
    Tracee::new(child.id() as i32)
}
