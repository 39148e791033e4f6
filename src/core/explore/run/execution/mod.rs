//! Builds a world from a plan, performs the faults, steps and workloads in it, and passes its events
//! to the observers.

pub(crate) mod agenda;
mod branch;
pub(crate) mod driver;
pub(crate) mod early_end;
pub(crate) mod observers;
pub(crate) mod simulation;
pub(crate) mod stall;
pub(crate) mod triggers;
pub(crate) mod world_builder;
