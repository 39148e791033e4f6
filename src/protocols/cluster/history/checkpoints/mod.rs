//! TODO

pub(super) mod tracker;
mod lineage;
pub(crate) mod parts;
pub(super) mod listed;

