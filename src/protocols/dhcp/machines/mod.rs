//! The state machines of DHCP: [`client`], [`server`] and [`relay`] agent, with their [`message`] format.

pub(crate) mod client;
pub(crate) mod client_id;
pub(crate) mod destination;
pub(crate) mod injected_bugs;
pub(crate) mod message;
pub(crate) mod options;
pub(crate) mod relay;
pub(crate) mod server;
#[cfg(test)]
mod tests;
