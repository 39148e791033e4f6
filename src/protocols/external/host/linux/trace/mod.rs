//! Runs an unmodified program on simulated time and simulated sockets.
//!
//! A seccomp filter stops the program at every system call that is not known to be harmless, and
//! winstorm answers or refuses the call through `ptrace`; `dispatch` lists them all. Only one process
//! runs at a time, and simulated time is stopped while it runs.
//!
//! A call that would block is tried without blocking. If it cannot complete, the process stays
//! stopped until its deadline, or until something else happens on its host; it then repeats the call.

mod affinity;
mod call;
mod dispatch;
mod file_calls;
mod interfaces;
mod launch;
mod lock_calls;
mod packet_sockets;
mod paths;
mod process_calls;
mod scheduler;
mod signal_calls;
mod socket_calls;
mod socket_options;
mod sockets;
mod status_calls;
mod system;
mod tdb_locks;
mod time_calls;
mod tracee;
mod transfer_calls;
mod unix_calls;
mod vdso;

pub(super) use interfaces::Interface;
pub(super) use sockets::Datagram;
pub(super) use system::System;
