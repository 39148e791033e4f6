//! Compares packets with tshark's dissectors and with real traffic.
//!
//! The golden bytes of cluster messages are here too, because they are the seeds of the fuzzer.

mod captures;
pub(crate) mod cluster_golden;
mod cluster_properties;
mod link_load;
mod real_traffic;
mod scenario_captures;
