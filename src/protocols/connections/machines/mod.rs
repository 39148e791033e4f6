//! TODO

pub(crate) mod behavior;
pub(crate) mod client;
pub(crate) mod presets;
