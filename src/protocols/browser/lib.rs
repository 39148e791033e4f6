//! The Computer Browser service (MS-BRWS) and the NetBIOS datagram service that it uses.
//!
//! | part | purpose |
//! | --- | --- |
//! | [`BrowserHost`] | everything one host does on ports 138 and 139, in scenarios and on real sockets |
//! | `endpoint` | the browser of one adapter: announcements, elections, roles, list exchanges and user requests |
//! | [`BrowserProfile`] | differences between versions, and configurable settings |
//! | [`datagram`] | mailslot messages addressed by NetBIOS name |
//! | [`fetch`] | the SMB1 client and server that transfer browse lists |
//!
//! NetBT owns the names; the browser requests name operations through its outputs.
//!
//! Guarantees: no input causes a panic; every table that peers can fill is bounded; each user
//! request is answered once; a host that is not a browser wakes only to announce itself.
//!
//! Not modelled: transports other than TCP/IP, and a browser that fetches another domain's list for
//! its client.
//!
//! This crate is internal to winstorm and promises no stability.

// Some helpers of the state machines are used only by the plugin.
#![cfg_attr(not(feature = "model"), allow(dead_code, unused_imports))]

pub mod datagram;
mod describe;
mod endpoint;
pub mod fetch;
mod host;
mod injected_bugs;
mod io;
mod list;
#[cfg(feature = "model")]
pub mod model;
mod profile;
mod topics;
pub mod wire;

pub use describe::{describe_election_cause, describe_election_step};
pub use host::BrowserHost;
pub(crate) use injected_bugs::InjectedBug;
pub use io::{
    BrowseFailure, BrowserEvent, BrowserInput, BrowserObservation, BrowserOutput, BrowserRole,
    ElectionCause, ElectionGround, ElectionStep, ListKind,
};
pub use list::{BrowseEntries, BrowseEntry, BrowseList, EntrySource};
pub use profile::{BrowserConfig, BrowserProfile, BrowserVersion, DomainRole, MaintainServerList};
pub use topics::topic_of;

#[cfg(test)]
mod tests;
