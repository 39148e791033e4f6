//! Starts a process under `ptrace` and a seccomp filter. See seccomp(2).
//!
//! The filter is installed before the executable is loaded, is inherited by all children, and cannot
//! be removed. Without a tracer, the intercepted calls fail, so no process ever gets a real socket.

#![expect(unsafe_code, reason = "the filter must be installed between `fork` and `exec`")]

use super::tracee::Tracee;
use crate::linux::supervision::spawn;
use libc::{BPF_ABS, BPF_JEQ, BPF_JGT, BPF_JMP, BPF_LD, BPF_RET, c_long, sock_filter};
use nix::errno::Errno;
use std::io;
use std::os::unix::process::CommandExt;
use std::process::Command;

const AUDIT_ARCH_X86_64: u32 = 0xC000_003E;
/// The highest call number that has been reviewed. Higher numbers, including those of the x32
/// interface, are intercepted.
const KNOWN_CALL_MAX: u32 = 452;

/// Starts `command`, which then stops at each of `calls`. The process has not run any code yet.
pub(super) fn launch(mut command: Command, calls: &[c_long]) -> io::Result<Tracee> {
    let mut filter = filter(calls);
    let prepare = move || {
        let program = libc::sock_fprog { len: filter.len() as u16, filter: filter.as_mut_ptr() };
        // SAFETY: The only pointer refers to `program`, which outlives the call.
        unsafe {
            // This covers the time until `PTRACE_O_EXITKILL` is set.
            Errno::result(libc::prctl(libc::PR_SET_PDEATHSIG, libc::SIGKILL as c_long))?;
            Errno::result(libc::setsid())?;
            // Containers may forbid this. Few programs depend on their own addresses.
            libc::personality(libc::ADDR_NO_RANDOMIZE as _);
            Errno::result(libc::ptrace(libc::PTRACE_TRACEME, 0, 0usize, 0usize))?;
            Errno::result(libc::prctl(libc::PR_SET_NO_NEW_PRIVS, 1usize, 0usize, 0usize, 0usize))?;
            let mode = libc::SECCOMP_MODE_FILTER as c_long;
            Errno::result(libc::prctl(libc::PR_SET_SECCOMP, mode, &raw const program))?;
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

fn filter(calls: &[c_long]) -> Vec<sock_filter> {
    let instruction = |code: u32, k: u32, skipped: usize| {
        let jt = skipped.try_into().expect("fewer than 255 calls are intercepted");
        sock_filter { code: code as u16, jt, jf: 0, k }
    };
    let load = |offset: usize| instruction(BPF_LD | BPF_ABS, offset as u32, 0);
    let mut filter = vec![
        load(std::mem::offset_of!(libc::seccomp_data, arch)),
        instruction(BPF_JMP | BPF_JEQ, AUDIT_ARCH_X86_64, 1),
        instruction(BPF_RET, libc::SECCOMP_RET_KILL_PROCESS, 0),
        load(std::mem::offset_of!(libc::seccomp_data, nr)),
        instruction(BPF_JMP | BPF_JGT, KNOWN_CALL_MAX, calls.len() + 1),
    ];
    for (index, &call) in calls.iter().enumerate() {
        filter.push(instruction(BPF_JMP | BPF_JEQ, call as u32, calls.len() - index));
    }
    filter.extend(
        [libc::SECCOMP_RET_ALLOW, libc::SECCOMP_RET_TRACE].map(|it| instruction(BPF_RET, it, 0)),
    );
    filter
}
