//! The interface through which a protocol extends the language and the simulation.

pub(crate) mod approximation;
pub(crate) mod conflicts;
pub(crate) mod hooks;
pub(crate) mod keyword;
pub(crate) mod list;
pub(crate) mod resilience;
pub(crate) mod setup;
