//! The key `program` ([`keywords`]), the configurations of known programs ([`presets`]), the hooks that read
//! and install programs ([`setup`]), and queries on the resulting [`plan`].

pub(crate) mod keywords;
pub(crate) mod plan;
mod presets;
pub(crate) mod setup;
