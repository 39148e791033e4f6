//! The parts of DNS that matter for short names: how a host resolves one, and how a server supports
//! that.
//!
//! [`Resolver`] is the part of a host that programs query. It tries the hosts file, DNS with its
//! suffixes, LLMNR, mDNS and NetBIOS in the order of its Windows version, answers link-local
//! queries, and registers its host. It does not implement NetBIOS, but requests NetBIOS lookups
//! through an output.
//!
//! [`DnsServer`] supports zones, dynamic update, forwarders, the GlobalNames zone and WINS lookup
//! records. Both are sans-IO state machines; `docs/protocols/dns.md` lists the sources.
//!
//! No packet causes a panic.
//!
//! Each folder uses only those before it:
//!
//! | folder | contents |
//! | --- | --- |
//! | `machines` | the resolver and the server |
//! | `host` | their services on simulated hosts |
//! | `keys` | scenario keys and steps, and the plan that is read from them |
//! | `history` | what happened in a run, and the metrics that follow from it |
//! | `explain` | traces, state tables and causes |
//! | `plugin` | the declaration of all these to the simulator |
//!
//! Only `machines` is compiled without the feature `simulator`.
//!
//! This crate is internal to winstorm and promises no stability.

// Some accessors of the state machines are used only by the plugin.
#![cfg_attr(not(feature = "simulator"), allow(dead_code))]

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

pub use machines::client::{
    CallerKind, NameSource, PreferredServer, QueryStep, Resolver, ResolverConfig, ResolverInput,
    ResolverOutput, ResolverProfile, RetrySchedule, Servers, SourceOrder,
};
pub use machines::message::{DnsAnswer, DnsBody, DnsMessage, DnsStatus};
pub use machines::name::{BadDnsName, CONTROLLERS, DnsName};
pub use machines::ports::{CLIENT_PORT, LLMNR_PORT, MDNS_PORT, PORT};
pub use machines::server::{
    DnsServer, DnsServerConfig, DnsServerEvent, DnsServerOutput, DnsSoftware, RecordOrder,
    UpdateRefusal, WinsLookup, Zone, ZoneData, ZoneList,
};
#[cfg(feature = "simulator")]
pub use plugin::plugin;
