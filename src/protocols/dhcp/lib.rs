//! DHCP (RFC 2131, RFC 2132), through which hosts obtain their addresses and learn their WINS
//! servers.
//!
//! Three state machines communicate only through bytes: [`DhcpServer`] with its lease file,
//! [`DhcpClient`] with the behavior of each Windows version, and [`RelayAgent`] between subnets.
//! `docs/protocols/dhcp.md` and `docs/reference/appendix.md` list what is modeled, from which sources, and what is not.
//!
//! Guarantees: as far as the server can know, an address has one holder at a time. A lease is
//! acknowledged only once it is on disk. No input makes a state machine panic.
//!
//! Not implemented: authorization in Active Directory, option classes, BOOTP, DNS updates and
//! DHCPv6.
//!
//! This crate is internal to winstorm and promises no stability.

// Some helpers of the state machines are used only by the plugin.
#![cfg_attr(not(feature = "model"), allow(dead_code, unused_imports))]

mod client;
mod client_id;
mod destination;
mod injected_bugs;
mod message;
#[cfg(feature = "model")]
pub mod model;
mod options;
mod relay;
mod server;

pub use client::{
    ClientInput, ClientOutput, ClientProfile, DhcpClient, HOST_NAME_MAX, Lease, LeaseOptions,
    LeaseOrigin, LossReason, SharedOptions,
};
pub use client_id::ClientId;
pub use destination::Destination;
pub use dhcproto::v4::{MessageType, OptionCode};
pub use injected_bugs::{DhcpClientInjectedBug, DhcpServerInjectedBug};
pub use message::{
    CLIENT_PORT, DhcpMessage, HardwareAddress, MESSAGE_MIN, MessageError, SERVER_PORT,
};
pub use options::{OptionError, Options};
pub use relay::{RelayAgent, RelayConfig, RelayInput, RelayOutput};
pub use server::{
    AddressRange, ConfigError, DhcpConfig, DhcpProfile, DhcpServer, Holder, LeaseFile, OptionLevel,
    Refusal, Reservation, ScopeConfig, ScopeSubnet, ServerEvent, ServerInput, ServerOutput,
    StoredLease,
};

#[cfg(test)]
mod tests;
