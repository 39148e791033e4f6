//! An example plugin for winstorm: a small time service after SNTP (RFC 4330).
//!
//! `machine` is the protocol, which knows no simulator. `service` runs it on a simulated host, and
//! `plugin` adds a host key and a fault to the scenario language. `history` records what clients
//! learn, and derives a metric, an invariant and an explanation for `winstorm why` from that.

mod history;
mod machine;
mod plugin;
mod service;

pub use plugin::NTP;
