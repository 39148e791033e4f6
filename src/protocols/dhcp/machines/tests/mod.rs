//! Tests of DHCP: the wire format, the server alone, and all three state machines together.

mod bench;
mod client;
mod config;
mod messages;
mod power_cut;
mod random_runs;
mod relay;
mod server;
