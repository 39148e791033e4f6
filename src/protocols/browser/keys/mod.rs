//! TODO

mod checks;
pub mod keywords;
pub(crate) mod mailslots;
mod memory;
pub(crate) mod plan;
pub(crate) mod registry;
pub(crate) mod setup;
pub(crate) mod steps;
pub(crate) mod targets;
