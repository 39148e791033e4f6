//! TODO

pub mod keywords;
pub mod plan;
pub mod resolver_config;
pub(crate) mod setup;
pub(crate) mod steps;
pub mod zones;
