//! TODO

pub(crate) mod availability;
pub(crate) mod checkpoint;
mod checkpoint_slots;
pub(crate) mod config;
mod context;
pub(crate) mod database;
mod disks;
mod election;
pub(crate) mod events;
mod failover;
mod global_update;
pub(crate) mod io;
pub(crate) mod membership;
pub(crate) mod node;
pub(crate) mod profile;
pub(crate) mod quorum;
pub(crate) mod resource_type;
#[cfg(test)]
pub(crate) mod tests;
pub(crate) mod votes;
pub mod wire;
pub(crate) mod witness;
