//! Builds a world from a plan, and performs the faults, steps and workloads in it.

pub(crate) mod agenda;
mod branch;
pub(crate) mod driver;
pub(crate) mod early_end;
pub(crate) mod simulation;
pub(crate) mod stall;
pub(crate) mod triggers;
pub(crate) mod world_builder;
pub(crate) mod observers;
