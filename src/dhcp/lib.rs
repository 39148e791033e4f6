//! DHCP (RFC 2131, 2132): how hosts get their addresses, and learn of their WINS servers.
//!
//! Three machines that know each other only as bytes: [`DhcpServer`] with its lease file, [`DhcpClient`] with
//! the habits of the Windows versions, and [`RelayAgent`] between subnets. `docs/dhcp.md` says what is
//! modelled, from which sources, and what is not.
//!
//! Promised: an address has one holder at a time as far as the server can know; a client hears of its lease
//! when the lease is on the disk; no bytes whatever make a machine panic. Not done: authorisation in Active
//! Directory, classes of options, BOOTP, updates of DNS, DHCPv6.

mod client;
mod client_id;
mod destination;
mod message;
#[cfg(feature = "model")]
pub mod model;
mod options;
mod planted;
mod relay;
mod server;

pub use client::{
    ClientInput, ClientOutput, ClientProfile, DhcpClient, HOST_NAME_MAX, Lease, LeaseOptions, Lost,
    Obtained, SharedOptions,
};
pub use client_id::ClientId;
pub use destination::Destination;
pub use dhcproto::v4::{MessageType, OptionCode};
pub use message::{
    CLIENT_PORT, DamagedMessage, DhcpMessage, HardwareAddress, MESSAGE_MIN, SERVER_PORT,
};
pub use options::{DamagedOption, Options};
pub use planted::{DhcpClientMistake, DhcpServerMistake};
pub use relay::{RelayAgent, RelayConfig, RelayInput, RelayOutput};
pub use server::{
    AddressRange, ConfigError, DhcpConfig, DhcpProfile, DhcpServer, Holder, LeaseFile, OptionPlace,
    Refusal, Reservation, ScopeConfig, ScopeSubnet, ServerEvent, ServerInput, ServerOutput,
    StoredLease,
};

#[cfg(test)]
mod unit_tests;
