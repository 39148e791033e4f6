//! Tests of the DHCP machines: bytes, the server alone, and all three machines on one bench.

mod bench;
mod client;
mod config;
mod messages;
mod power_cut;
mod relay;
mod server;
mod story;
