//! The sockets and streams of a live server.

#[cfg(unix)]
pub(crate) mod effects;
#[cfg(unix)]
pub(crate) mod flood;
#[cfg(unix)]
pub(crate) mod listeners;
pub(crate) mod sessions;
pub(crate) mod sockets;
pub(crate) mod streams;
