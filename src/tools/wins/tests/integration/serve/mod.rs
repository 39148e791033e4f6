//! Tests of the server and the client commands on real sockets.

mod client_commands;
#[cfg(target_os = "linux")]
mod loopback;
#[cfg(target_os = "linux")]
mod loopback_safety;
#[cfg(target_os = "linux")]
mod recovery;
#[cfg(target_os = "linux")]
mod takeover;
