//! TODO

pub(crate) mod events;
pub(crate) mod mailslots;
pub(crate) mod ports;
pub(crate) mod service;
mod sessions;
mod sniffing;
