//! The NetBT client: claims, defends, refreshes, releases and resolves NetBIOS names over UDP port 137.
//!
//! Specification: RFC 1001 15 and RFC 1002 4.2, 5.1; MS-NBTE; the Knowledge Base articles named beside the
//! lines they govern. States: a name is being registered, registered, in conflict or released; a query is
//! at a server, waiting, broadcast or in LMHOSTS; the client uses its configured primary or another server.
//! Deadlines: one timer a name, one a query, one a node status request, one for the way back to the primary.
//!
//! Promised: every look-up is answered exactly once, every answer belongs to a request that is
//! outstanding at the server that gives it, an idle client has at most one deadline and a fixed size,
//! and a broadcast for a name the client does not hold leaves it as it was.
//! Not done: HOSTS and DNS steps, servers and conflicts per adapter (but for 1D names), the challenge a
//! client makes itself (RFC 1002 4.2.7: such an answer counts as a grant), redirects.

mod cache;
mod calls;
mod choice;
mod client;
mod defend;
mod errands;
mod identity;
mod lmhosts;
#[cfg(feature = "model")]
pub mod model;
mod name_table;
mod patience;
mod planted;
mod profile;
mod proxy;
mod query;
mod receive;
mod refresh;
mod register;
mod release;
mod resolve;
mod servers;
mod status;
mod types;

pub use cache::ADDRESSES_MAX;
pub use choice::{OwnSubnet, choose_address};
pub use client::{NAMES_MAX, NbtClient};
pub use identity::{Identity, NamedService, Role, StartupName};
pub use lmhosts::{Lmhosts, LmhostsFile, LmhostsFlaw};
pub use patience::NameDaemon;
pub use planted::NbtMistake;
pub use profile::{NbtProfile, ReturnRule};
pub use resolve::QUERIES_MAX;
pub use types::{
    Answered, NameState, NameUse, NbtConfig, NbtInput, NbtOutput, OwnedName, Registrar, Resolution,
};

#[cfg(test)]
mod tests;
