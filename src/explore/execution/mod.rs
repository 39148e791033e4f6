//! Builds a world from a plan and acts on it. No other part of this crate changes a world.

pub(crate) mod driver;
pub(crate) mod faults;
pub(crate) mod firing;
pub(crate) mod rehearsal;
pub(crate) mod stall;
pub(crate) mod swarm;
pub(crate) mod world_builder;
