//! Tests of `winstorm serve` and `winstorm net` on real sockets.

mod client_commands;
mod loopback;
mod loopback_safety;
mod takeover;
