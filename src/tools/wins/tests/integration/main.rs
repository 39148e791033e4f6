//! Tests of the `winstorm-wins` program.
//!
//! The tests run concurrently in one process, so each has its own ports, loopback addresses and
//! directories.

#![cfg_attr(not(target_os = "linux"), allow(dead_code))]

mod command_line;
mod daemon;
#[cfg(target_os = "linux")]
mod database_files;
#[cfg(target_os = "linux")]
mod file_safety;
#[cfg(target_os = "linux")]
mod recordings;
mod serve;
#[cfg(target_os = "linux")]
mod stored;
mod support;
#[cfg(target_os = "linux")]
mod with_winstorm;
