//! What a scenario can say about resolvers, DNS servers and zones, and the plan that is read from it.

pub mod keywords;
pub mod plan;
pub mod resolver_config;
pub(crate) mod setup;
pub(crate) mod steps;
pub mod zones;
