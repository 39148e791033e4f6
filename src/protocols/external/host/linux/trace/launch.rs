//! Starts a process under `ptrace` and a seccomp filter.
//!
//! Without a tracer, the intercepted calls fail, so no process ever gets a real socket.

#![expect(unsafe_code, reason = "tracing must be requested between `fork` and `exec`")]

use super::call::to_bytes;
use super::tracee::Tracee;
use crate::host::linux::seccomp::{Action, Filter};
use crate::host::linux::supervision::spawn;
use libc::c_long;
use nix::errno::Errno;
use std::io;
use std::os::unix::process::CommandExt;
use std::process::Command;

/// Starts `command`. The process has not run any code yet, and must not run without [`confine`].
pub(super) fn launch(mut command: Command) -> io::Result<Tracee> {
    let prepare = || {
        // SAFETY: None of these calls takes a pointer.
        unsafe {
            // This covers the time until `PTRACE_O_EXITKILL` is set.
            Errno::result(libc::prctl(libc::PR_SET_PDEATHSIG, libc::SIGKILL as c_long))?;
            Errno::result(libc::prctl(libc::PR_SET_NO_NEW_PRIVS, 1usize, 0usize, 0usize, 0usize))?;
            Errno::result(libc::setsid())?;
            // Containers may forbid this. Few programs depend on their own addresses.
            libc::personality(libc::ADDR_NO_RANDOMIZE as _);
            Errno::result(libc::ptrace(libc::PTRACE_TRACEME, 0, 0usize, 0usize))?;
        }
        Ok(())
    };
    // SAFETY: The closure only makes system calls, and does not allocate.
    unsafe { command.pre_exec(prepare) };
    let child = spawn(&mut command).map_err(|error| match error.raw_os_error() {
        Some(libc::EPERM) => {
            io::Error::other("this system forbids ptrace, or a debugger is using it")
        }
        _ => error,
    })?;
    Tracee::new(child.id() as i32)
}

/// Makes a new process stop at each call for which `filter` has no rule, and whenever it reads the
/// time stamp counter.
///
/// The process installs the filter before its first call. Before `exec`, it could not report that
/// `exec` has failed, because the filter also stops `write`.
pub(super) fn confine(tracee: &mut Tracee, filter: Filter) -> io::Result<()> {
    tracee.run_to_first_call()?;
    tracee.execute(libc::SYS_prctl, &[libc::PR_SET_TSC as u64, libc::PR_TSC_SIGSEGV as u64])?;
    let code = filter.encode(Action::Trace);
    let header = tracee.scratch();
    let start = tracee.scratch() - code.len() as u64;
    tracee.write(start, &code)?;
    tracee
        .write(header, &to_bytes(&[(code.len() / size_of::<libc::sock_filter>()) as u64, start]))?;
    let arguments = [libc::PR_SET_SECCOMP as u64, libc::SECCOMP_MODE_FILTER.into(), header];
    match tracee.execute(libc::SYS_prctl, &arguments)? {
        0 => tracee.rewind(),
        error => Err(io::Error::from_raw_os_error(-error as i32)),
    }
}
