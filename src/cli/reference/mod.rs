//! The commands that describe winstorm itself.

pub(crate) mod help;
pub(crate) mod metrics;
pub(crate) mod schema;
