//! An example plugin for winstorm: a small time service after SNTP (RFC 4330).
//!
//! `machine` is the protocol, which knows no simulator. `service` runs it on a simulated host, and
//! `plugin` adds a host key, a fault, a metric and an invariant to the scenario language.
//! `investigator` tells `winstorm why` the path by which a client should have learned the time.

mod investigator;
mod machine;
mod plugin;
mod service;

pub use plugin::NTP;
