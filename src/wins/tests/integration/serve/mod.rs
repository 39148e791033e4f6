//! Tests of `winstorm serve` and `winstorm net` on real sockets.

mod client_commands;
#[cfg(target_os = "linux")]
mod loopback;
#[cfg(target_os = "linux")]
mod loopback_safety;
#[cfg(target_os = "linux")]
mod takeover;
