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

pub use machines::describe::{describe_election_cause, describe_election_step};
pub use machines::host::BrowserHost;
pub(crate) use machines::injected_bugs::InjectedBug;
pub use machines::io::{
    BrowseFailure, BrowserEvent, BrowserInput, BrowserObservation, BrowserOutput, BrowserRole,
    ElectionCause, ElectionGround, ElectionStep, ListKind,
};
pub use machines::list::{BrowseEntries, BrowseEntry, BrowseList, EntrySource};
pub use machines::profile::{
    BrowserConfig, BrowserProfile, BrowserVersion, DomainRole, MaintainServerList,
};
pub use machines::topics::topic_of;
pub use machines::{datagram, fetch, wire};
#[cfg(feature = "simulator")]
pub use plugin::{mailslots::mailslots_plugin, plugin};
