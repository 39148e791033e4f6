//! TODO

pub(crate) mod keywords;
pub(crate) mod plan;
mod presets;
pub(crate) mod setup;

