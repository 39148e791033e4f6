//! The [`keywords`] for workloads of connections, the [`plan`] that is read from them, and its installation
//! in a world ([`setup`]).

pub(crate) mod keywords;
pub(crate) mod plan;
pub(crate) mod setup;
