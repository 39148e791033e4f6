//! NetBIOS name resolution (RFC 1001, RFC 1002) and the Windows Internet Name Service (WINS).
//!
//! [`nbt`] is the NetBIOS over TCP/IP client, [`wins`] the server with its database and replication,
//! and [`nameserver`] the host that runs both on port 137. [`wire`] holds the formats of
//! replication, partner discovery and LMHOSTS files.
//!
//! The state machines use no sockets or clocks, so the simulator and `winstorm-wins serve` run the same
//! code. No packet causes a panic. Only the `model` modules, which the feature of that name enables,
//! depend on the simulator.
//!
//! This crate is internal to winstorm and promises no stability.

// Some helpers of the state machines are used only by the plugin.
#![cfg_attr(not(feature = "simulator"), allow(dead_code, unused_imports))]

#[cfg(feature = "simulator")]
mod explain;
#[cfg(feature = "simulator")]
pub mod history;
#[cfg(feature = "simulator")]
pub mod host;
#[cfg(feature = "simulator")]
pub mod keys;
mod machines;
#[cfg(feature = "simulator")]
mod plugin;

pub use machines::{nameserver, nbt, wins, wire};
#[cfg(feature = "simulator")]
pub use plugin::{names::names_plugin, nbt::nbt_plugin, wins::wins_plugin};
