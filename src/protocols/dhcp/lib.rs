//! DHCP (RFC 2131, RFC 2132), through which hosts obtain their addresses and learn their WINS
//! servers.
//!
//! Three state machines communicate only through bytes: [`DhcpServer`] with its lease file,
//! [`DhcpClient`] with the behavior of each Windows version, and [`RelayAgent`] between subnets.
//! `docs/protocols/dhcp.md` and `docs/reference/appendix.md` list what is modeled, from which sources, and
//! what is not.
//!
//! Guarantees: as far as the server can know, an address has one holder at a time. A lease is
//! acknowledged only once it is on disk. No input makes a state machine panic.
//!
//! Not implemented: authorization in Active Directory, option classes, BOOTP, DNS updates and
//! DHCPv6.
//!
//! Each folder uses only those before it:
//!
//! | folder | contents |
//! | --- | --- |
//! | `machines` | the client, the server and the relay agent |
//! | `host` | their services on simulated hosts and routers |
//! | `keys` | scenario keys and steps, and the checks of the plan |
//! | `history` | what happened in a run, and the metrics and invariants that judge it |
//! | `explain` | traces, state tables and causes |
//! | `plugin` | the declaration of all these to the simulator |
//!
//! Only `machines` is compiled without the feature `simulator`.
//!
//! This crate is internal to winstorm and promises no stability.

// Some helpers of the state machines are used only by the plugin.
#![cfg_attr(not(feature = "simulator"), allow(dead_code, unused_imports))]

#[cfg(feature = "simulator")]
mod explain;
#[cfg(feature = "simulator")]
mod history;
#[cfg(feature = "simulator")]
mod host;
#[cfg(feature = "simulator")]
pub mod keys;
mod machines;
#[cfg(feature = "simulator")]
mod plugin;

pub use dhcproto::v4::{MessageType, OptionCode};
pub use machines::client::{
    ClientInput, ClientOutput, ClientProfile, DhcpClient, HOST_NAME_MAX, Lease, LeaseOptions,
    LeaseOrigin, LossReason, SharedOptions,
};
pub use machines::client_id::ClientId;
pub use machines::destination::Destination;
pub use machines::injected_bugs::{DhcpClientInjectedBug, DhcpServerInjectedBug};
pub use machines::message::{
    CLIENT_PORT, DhcpMessage, HardwareAddress, MESSAGE_MIN, MessageError, SERVER_PORT,
};
pub use machines::options::{OptionError, Options};
pub use machines::relay::{RelayAgent, RelayConfig, RelayInput, RelayOutput};
pub use machines::server::{
    AddressRange, ConfigError, DhcpConfig, DhcpProfile, DhcpServer, Holder, LeaseFile, OptionLevel,
    Refusal, Reservation, ScopeConfig, ScopeSubnet, ServerEvent, ServerInput, ServerOutput,
    StoredLease,
};
#[cfg(feature = "simulator")]
pub use plugin::plugin;
