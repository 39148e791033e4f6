//! DNS, as far as short names live on it: how a host finds one, and what a server can do for it.
//!
//! [`Resolver`] is the part of a host that programs ask. It goes through the hosts file, DNS with its
//! suffixes, LLMNR, mDNS and NetBIOS in the order of its version, answers neighbours, and registers its host.
//! NetBIOS is somebody else's: the resolver asks for it by an output. [`DnsServer`] has zones, dynamic
//! update, forwarders, the GlobalNames zone and WINS look-up records. Both are sans-IO machines;
//! `docs/dns.md` has the sources.

mod cache;
mod client;
mod message;
#[cfg(feature = "model")]
pub mod model;
mod name;
mod server;

pub use client::{
    AskingProgram, NameSource, Resolver, ResolverConfig, ResolverInput, ResolverOutput,
    ResolverProfile, RetrySchedule, SourceOrder,
};
pub use message::{DnsAnswer, DnsBody, DnsMessage, DnsStatus};
pub use name::{BadDnsName, CONTROLLERS, DnsName};
pub use server::{
    DnsServer, DnsServerConfig, DnsServerEvent, DnsServerOutput, WinsLookup, Zone, ZoneData,
};

/// Where servers listen (RFC 1035 4.2).
pub const PORT: u16 = 53;
/// Where hosts answer LLMNR (RFC 4795 2).
pub const LLMNR_PORT: u16 = 5355;
/// Where they answer mDNS (RFC 6762 3).
pub const MDNS_PORT: u16 = 5353;
/// From where resolvers ask. Real ones take any dynamic port.
pub const CLIENT_PORT: u16 = 49153;
