//! What a scenario can say about browsers and datagrams, and the plan that is read from it.

mod checks;
pub mod keywords;
pub(crate) mod mailslots;
mod memory;
pub(crate) mod plan;
pub(crate) mod setup;
pub(crate) mod steps;
pub(crate) mod targets;
