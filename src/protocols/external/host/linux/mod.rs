//! Runs programs on Linux on x86-64. This module is an edge of the simulator: it starts processes,
//! uses real files, and limits real time.

#![expect(
    clippy::disallowed_methods,
    clippy::disallowed_types,
    reason = "this is the edge of the program"
)]

mod file_times;
mod folder;
mod installation;
mod json_lines;
mod network;
mod seccomp;
mod service;
mod supervision;
mod trace;

pub(crate) use installation::{find_domain, find_executable, version};
pub(crate) use service::{install, written_files};

pub(crate) const IS_SUPPORTED: bool = true;
