//! The browser [`service`] and the program that uses [`mailslots`] on simulated hosts, and their
//! [`events`].

pub(crate) mod events;
pub(crate) mod mailslots;
pub(crate) mod ports;
pub(crate) mod registry;
pub(crate) mod service;
mod sessions;
mod sniffing;
