//! Filters the system calls of a program. See seccomp(2).
//!
//! A filter is installed before the executable is loaded, is inherited by all children, and cannot
//! be removed.

use libc::{BPF_ABS, BPF_JEQ, BPF_JGT, BPF_JMP, BPF_LD, BPF_RET, c_long, sock_filter};
use nix::errno::Errno;
use std::os::unix::process::CommandExt;
use std::process::Command;

const AUDIT_ARCH_X86_64: u32 = 0xC000_003E;

/// Applies `action`, a `SECCOMP_RET_*` value, to `calls` and to all call numbers above `allowed_max`.
/// A process that uses the 32-bit interface is killed.
#[expect(unsafe_code, reason = "the filter must be installed between `fork` and `exec`")]
pub(super) fn intercept(command: &mut Command, calls: &[c_long], allowed_max: u32, action: u32) {
    let mut filter = filter(calls, allowed_max, action);
    // SAFETY: The closure only makes system calls. Its only pointer refers to `program`, which
    // outlives the call.
    unsafe {
        command.pre_exec(move || {
            let program =
                libc::sock_fprog { len: filter.len() as u16, filter: filter.as_mut_ptr() };
            Errno::result(libc::prctl(libc::PR_SET_NO_NEW_PRIVS, 1usize, 0usize, 0usize, 0usize))?;
            let mode = libc::SECCOMP_MODE_FILTER as c_long;
            Errno::result(libc::prctl(libc::PR_SET_SECCOMP, mode, &raw const program))?;
            Ok(())
        });
    }
}

fn filter(calls: &[c_long], allowed_max: u32, action: u32) -> Vec<sock_filter> {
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
        instruction(BPF_JMP | BPF_JGT, allowed_max, calls.len() + 1),
    ];
    for (index, &call) in calls.iter().enumerate() {
        filter.push(instruction(BPF_JMP | BPF_JEQ, call as u32, calls.len() - index));
    }
    filter.extend([libc::SECCOMP_RET_ALLOW, action].map(|it| instruction(BPF_RET, it, 0)));
    filter
}
