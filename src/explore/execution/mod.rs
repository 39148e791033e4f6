//! Builds a world from a plan, and performs the faults, steps and workloads in it.

pub(crate) mod driver;
pub(crate) mod faults;
pub(crate) mod firing;
pub(crate) mod rehearsal;
pub(crate) mod stall;
pub(crate) mod swarm;
pub(crate) mod world_builder;
