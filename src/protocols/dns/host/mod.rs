//! The resolver ([`client`]) and the DNS [`server`] as services of simulated hosts.

pub(crate) mod client;
pub(crate) mod server;
