//! Filters the system calls of a program. See seccomp(2).
//!
//! A filter is installed before the first call of the program, is inherited by all children, and cannot
//! be removed.

use libc::{BPF_ABS, BPF_JEQ, BPF_JMP, BPF_LD, BPF_RET, c_int, c_long, seccomp_data, sock_filter};
use nix::errno::Errno;
use std::mem::offset_of;
use std::os::unix::process::CommandExt;
use std::process::Command;

const AUDIT_ARCH_X86_64: u32 = 0xC000_003E;

/// A filter's decision on a call.
#[derive(Copy, Clone)]
#[repr(u32)]
pub(super) enum Action {
    /// The kernel executes the call.
    Allow = libc::SECCOMP_RET_ALLOW,
    /// The call returns 0 and has no effect.
    Skip = libc::SECCOMP_RET_ERRNO,
    /// The process stops, and its tracer handles the call.
    Trace = libc::SECCOMP_RET_TRACE,
    Kill = libc::SECCOMP_RET_KILL_PROCESS,
}

/// A list of rules, of which the first that matches a call applies.
pub(super) struct Filter(Vec<sock_filter>);

impl Filter {
    /// Creates a filter that kills a process if it uses the 32-bit interface.
    pub(super) fn new() -> Filter {
        Filter(vec![
            load(offset_of!(seccomp_data, arch)),
            sock_filter { jt: 1, ..skip_unless(AUDIT_ARCH_X86_64, 0) },
            decide(Action::Kill),
            load(offset_of!(seccomp_data, nr)),
        ])
    }

    /// Applies `action` to `calls`.
    pub(super) fn add_calls(&mut self, calls: &[c_long], action: Action) {
        for &call in calls {
            self.0.extend([skip_unless(call as u32, 1), decide(action)]);
        }
    }

    /// Applies `action` to `call` if its second argument is one of `operations`.
    pub(super) fn add_operations(&mut self, call: c_long, operations: &[c_int], action: Action) {
        let mut rule = vec![load(offset_of!(seccomp_data, args) + size_of::<u64>())];
        for &operation in operations {
            rule.extend([skip_unless(operation as u32, 1), decide(action)]);
        }
        rule.push(load(offset_of!(seccomp_data, nr)));
        self.0.push(skip_unless(call as u32, rule.len().try_into().expect("a rule is short")));
        self.0.extend(rule);
    }

    /// Returns the filter as an array of `sock_filter`. `default` applies to the calls that match no rule.
    pub(super) fn encode(mut self, default: Action) -> Vec<u8> {
        self.0.push(decide(default));
        let mut bytes = Vec::new();
        for sock_filter { code, jt, jf, k } in self.0 {
            bytes.extend([&code.to_le_bytes()[..], &[jt, jf], &k.to_le_bytes()].concat());
        }
        bytes
    }

    /// Makes `command` start with this filter. `default` applies to the calls that match no rule.
    #[expect(unsafe_code, reason = "the filter must be installed between `fork` and `exec`")]
    pub(super) fn install(mut self, command: &mut Command, default: Action) {
        self.0.push(decide(default));
        // SAFETY: The closure only makes system calls. Its only pointer refers to `program`, which
        // outlives the call.
        unsafe {
            command.pre_exec(move || {
                let program =
                    libc::sock_fprog { len: self.0.len() as u16, filter: self.0.as_mut_ptr() };
                Errno::result(libc::prctl(
                    libc::PR_SET_NO_NEW_PRIVS,
                    1usize,
                    0usize,
                    0usize,
                    0usize,
                ))?;
                let mode = libc::SECCOMP_MODE_FILTER as c_long;
                Errno::result(libc::prctl(libc::PR_SET_SECCOMP, mode, &raw const program))?;
                Ok(())
            });
        }
    }
}

fn load(offset: usize) -> sock_filter {
    sock_filter { code: (BPF_LD | BPF_ABS) as u16, jt: 0, jf: 0, k: offset as u32 }
}

/// Skips `count` instructions unless the value that was loaded last equals `value`.
fn skip_unless(value: u32, count: u8) -> sock_filter {
    sock_filter { code: (BPF_JMP | BPF_JEQ) as u16, jt: 0, jf: count, k: value }
}

fn decide(action: Action) -> sock_filter {
    sock_filter { code: BPF_RET as u16, jt: 0, jf: 0, k: action as u32 }
}
