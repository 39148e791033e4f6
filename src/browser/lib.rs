//! The Computer Browser service (MS-BRWS), and the datagrams to names that it speaks through.
//!
//! | part | does |
//! | --- | --- |
//! | [`BrowserHost`] | all of one host behind ports 138 and 139, for scenarios and real sockets alike |
//! | `endpoint` | the browser of one adapter: announcements, elections, roles, exchanges, a user's requests |
//! | [`BrowserProfile`] | what differs between versions, and what can be set |
//! | [`datagram`] | messages to mailslots, by name |
//! | [`fetch`] | lists over SMB1, as client and as server |
//!
//! Names are NetBT's, which is asked for them by outputs. Promised: no bytes make it panic; what others can
//! fill is bounded; a user's request is answered once; a host that is no browser wakes only to announce
//! itself. Not done: other transports than TCP/IP, and a browser that fetches a foreign domain's list for its
//! client.

pub mod datagram;
mod describe;
mod endpoint;
pub mod fetch;
mod host;
mod io;
mod list;
#[cfg(feature = "model")]
pub mod model;
mod planted;
mod profile;
mod topics;
pub mod wire;

pub use describe::{cause_in_words, turn_in_words};
pub use host::BrowserHost;
pub use io::{
    BrowseFailure, BrowserEvent, BrowserInput, BrowserObservation, BrowserOutput, BrowserRole,
    ElectionCause, ElectionGround, ElectionTurn, ListKind,
};
pub use list::{BrowseEntry, BrowseList, KnownFrom};
pub use planted::BrowserMistake;
pub use profile::{BrowserConfig, BrowserProfile, BrowserVersion, DomainRole, MaintainServerList};
pub use topics::topic_of;

#[cfg(test)]
mod unit_tests;
