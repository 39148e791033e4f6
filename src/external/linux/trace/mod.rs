//! Runs an unmodified program on simulated time and simulated sockets.
//!
//! A seccomp filter stops the program at each system call that involves time, randomness, process
//! IDs, waiting or the network, and winstorm answers the call through `ptrace`. All other calls go
//! to the kernel. Only one process runs at a time, and simulated time is stopped while it runs.
//!
//! A call that would block is tried without blocking. If it cannot complete, the process stays
//! stopped until its deadline, or until something else happens on its host; it then repeats the call.

mod affinity;
mod call;
mod dispatch;
mod file_calls;
mod interfaces;
mod launch;
mod process_calls;
mod scheduler;
mod socket_calls;
mod sockets;
mod system;
mod time_calls;
mod tracee;
mod vdso;

pub(super) use interfaces::Interface;
pub(super) use sockets::Datagram;
pub(super) use system::System;
