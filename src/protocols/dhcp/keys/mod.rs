//! TODO

pub mod keywords;
pub mod origins;
pub mod server;
pub(crate) mod setup;
pub mod software;
