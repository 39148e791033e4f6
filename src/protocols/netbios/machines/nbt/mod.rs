//! The NetBT client, which registers, defends, refreshes, releases and resolves NetBIOS names over
//! UDP port 137.
//!
//! Sources: RFC 1001 15, RFC 1002 4.2 and 5.1, MS-NBTE, and the Knowledge Base articles cited next
//! to the code they govern.
//!
//! # States and deadlines
//!
//! A name is registering, registered, in conflict or released. A query is at a server, waiting,
//! broadcast or in LMHOSTS. The client uses either its configured primary server or another one.
//! There is one timer for each name, query and node status request, and one for the return to the
//! primary.
//!
//! # Guarantees
//!
//! - Every lookup is answered exactly once.
//! - Every accepted response matches a request that is outstanding at the responding server.
//! - An idle client has at most one deadline and a fixed size.
//! - A broadcast for a name that the client does not hold leaves it unchanged.
//!
//! # Not implemented
//!
//! HOSTS and DNS steps, per-adapter servers and conflicts (except for `<1D>` names), redirects, and
//! the end-node challenge (RFC 1002 4.2.7), whose response is treated as a grant.

mod address_selection;
mod cache;
mod calls;
mod carried;
mod client;
mod defend;
mod identity;
mod injected_bugs;
mod lmhosts;
mod name_table;
mod pending;
mod profile;
mod proxy;
mod query;
mod receive;
mod refresh;
mod register;
mod release;
mod resolve;
mod retry;
mod servers;
mod status;
mod tags;
mod timers;
mod types;

pub use address_selection::OwnSubnet;
pub(crate) use address_selection::choose_address;
pub use cache::ADDRESSES_MAX;
pub(crate) use carried::CarriedState;
pub use client::NbtClient;
pub use identity::{Identity, NamedService, Role};
pub use injected_bugs::NbtInjectedBug;
pub use lmhosts::{Lmhosts, LmhostsFile, LmhostsLineError};
pub use profile::{NbtProfile, ReturnRule};
pub use retry::{NameDaemon, RetryPolicy, RetryTimer};
pub use types::{
    AnswerSource, ClientWait, NameState, NameUse, NbtConfig, NbtInput, NbtOutput, OwnedName,
    Registrar, Resolution,
};

#[cfg(test)]
mod tests;
