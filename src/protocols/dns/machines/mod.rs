//! TODO

pub(crate) mod cache;
pub(crate) mod client;
pub(crate) mod message;
pub(crate) mod name;
pub(crate) mod server;
