//! NetBIOS name resolution (RFC 1001, RFC 1002) and the Windows Internet Name Service (WINS).
//!
//! The state machines use no sockets or clocks, so the simulator and `winstorm-wins serve` run the same
//! code. No packet causes a panic.
//!
//! Each folder uses only those before it:
//!
//! | folder | contents |
//! | --- | --- |
//! | `machines` | the client ([`nbt`]), the server ([`wins`]), and the host that runs both ([`nameserver`]) |
//! | `host` | port 137 of a simulated host, with the server's processor queue and disk |
//! | `keys` | scenario keys, steps and workloads, and the plan that is read from them |
//! | `history` | what happened in a run, and the metrics, conditions and invariants that judge it |
//! | `explain` | traces, state tables and causes |
//! | `plugin` | the declaration of all these to the simulator |
//!
//! Only `machines` is compiled without the feature `simulator`.
//!
//! The database is kept by redb 5.0.1, on whose disk accesses the digests of some runs depend.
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

/// The checksum of this crate's sources, for [`winstorm_base::Build`].
pub const SOURCES: u32 = winstorm_base::source_checksum!();
