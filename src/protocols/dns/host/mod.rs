//! The resolver ([`client`]) and the DNS [`server`] as services of simulated hosts.

pub(crate) mod client;
mod dry_run;
pub(crate) mod server;
