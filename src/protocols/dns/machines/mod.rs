//! The state machines of DNS: the resolver ([`client`]) and the [`server`], with their [`cache`] and
//! [`message`] format.

pub(crate) mod cache;
pub(crate) mod client;
pub(crate) mod message;
pub(crate) mod name;
pub(crate) mod ports;
pub(crate) mod server;
