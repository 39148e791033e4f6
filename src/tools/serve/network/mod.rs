//! The sockets and streams of a live server.

pub(crate) mod effects;
pub(crate) mod flood;
pub(crate) mod listeners;
pub(crate) mod port_watch;
pub(crate) mod sockets;
pub(crate) mod streams;
