//! The means by which faults, steps and workloads change a running world.

pub(crate) mod action_context;
pub(crate) mod drawn;
pub(crate) mod impairments;
pub(crate) mod occurrence;
