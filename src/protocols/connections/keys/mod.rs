//! TODO

pub(crate) mod keywords;
pub(crate) mod plan;
pub(crate) mod setup;
