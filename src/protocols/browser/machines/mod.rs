//! TODO

pub mod datagram;
pub(crate) mod describe;
mod endpoint;
pub mod fetch;
pub(crate) mod host;
pub(crate) mod injected_bugs;
pub(crate) mod io;
pub(crate) mod list;
pub(crate) mod profile;
#[cfg(test)]
mod tests;
pub(crate) mod topics;
pub mod wire;
