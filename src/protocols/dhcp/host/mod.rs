//! TODO

pub(crate) mod addressing;
pub(crate) mod client;
pub(crate) mod events;
pub(crate) mod relay;
pub(crate) mod server;
