//! Port 137 of a simulated host: a `NameHost` with a simulated processor, disk and network.
//!
//! A host has one instance for its own addresses and one for each additional cluster address,
//! because on Windows each such address has its own NetBT. The WINS server, if any, runs with the
//! first instance, or with the one at the address of its cluster.

pub mod dry_run;
mod effects;
pub(crate) mod inspection;
pub mod nbt_events;
pub mod operations;
mod ports;
mod service;
mod store;
mod switching;
mod table_store;
mod wins;
pub mod wins_events;

pub use operations::{install_clustered_wins, install_names};
pub use ports::open_ports;
pub(crate) use service::{LeaseOptions, NetbiosNameService, ScopesInUse};
pub use store::SimulatedStore;
