//! The parts of a host, and its interface to the services that run on it.

pub(crate) mod context;
pub(crate) mod event;
pub(crate) mod hardware;
pub(crate) mod host;
pub(crate) mod image;
pub(crate) mod lifecycle;
pub(crate) mod pending_steps;
pub(crate) mod programs;
pub(crate) mod service;
pub(crate) mod service_control;
pub(crate) mod sockets;
pub(crate) mod state;
pub(crate) mod system;
pub(crate) mod system_world;
pub(crate) mod tcp_streams;
