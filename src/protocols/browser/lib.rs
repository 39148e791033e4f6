//! The Computer Browser service (MS-BRWS) and the NetBIOS datagram service that it uses.
//!
//! NetBT owns the names; the browser requests name operations through its outputs.
//!
//! Guarantees: no input causes a panic; each user request is answered once; a host that is not a
//! browser wakes only to announce itself.
//!
//! Not modelled: transports other than TCP/IP, and a browser that fetches another domain's list for
//! its client.
//!
//! Each folder uses only those before it:
//!
//! | folder | contents |
//! | --- | --- |
//! | `machines` | [`BrowserHost`]: elections, roles, lists and datagrams |
//! | `host` | ports 138 and 139 of a simulated host, and its registry settings |
//! | `keys` | scenario keys, steps and workloads, and the plan that is read from them |
//! | `history` | what happened in a run, and the metrics, conditions and invariants that judge it |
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

pub use machines::describe::{describe_election_cause, describe_election_step};
pub use machines::host::BrowserHost;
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
