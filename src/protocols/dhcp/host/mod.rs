//! The DHCP [`client`], [`server`] and [`relay`] agent as services of simulated hosts.

pub(crate) mod addressing;
pub(crate) mod client;
pub(crate) mod events;
pub(crate) mod relay;
pub(crate) mod server;
