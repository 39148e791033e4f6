//! The WINS server as a sans-IO state machine. Its inputs are bytes and deadlines; its outputs are
//! datagrams, stream data, store operations and observations.
//!
//! Sources: RFC 1001 and 1002 for the name service, MS-WINSRA for replication, and Microsoft's
//! Knowledge Base for versions, timers and bugs. Code that follows one of them cites it. A record
//! is active, released or a tombstone ([`RecordState`]). Every difference between versions is a
//! value in [`WinsProfile`].
//!
//! # Guarantees
//!
//! - A version ID is never reused, even after a power cut.
//! - No record is removed before its interval has elapsed.
//! - Invalid input is ignored or answered, and never causes a panic.
//!
//! # Not implemented
//!
//! Node status, which the host answers from its own name table, and administration by RPC.

mod core;
mod counters;
mod events;
mod injected_bugs;
mod io;
mod lmhosts;
mod maintenance;
mod mapping;
mod masters;
mod members;
mod names;
mod operator;
mod partners;
pub(crate) mod profile;
mod record;
pub(crate) mod record_bytes;
pub mod replication;
mod requests;
mod security;
mod server;
mod statics;
mod store;
mod versions;

pub use super::wire::lmhosts::{LMHOSTS_LINES_MAX, LmhostsError, LmhostsErrorKind, LmhostsSkip};
pub use core::{ChallengeOutcome, Core, OwnChanges, ReleaseDemand, ReplicaChallenge};
pub use counters::{Counters, KindCounts, LastTimes, OutcomeCounts};
pub use events::WinsEvent;
pub(crate) use injected_bugs::WinsInjectedBug;
pub use io::{
    BackupReason, EventSubject, Observation, OperatorAction, PullKind, PutRecord, RequestKind,
    StoreOp, StreamEnd, StreamId, WinsInput, WinsOutput,
};
pub use lmhosts::{LmhostsEntry, LmhostsWarning, lmhosts_warnings, parse_lmhosts};
pub use maintenance::schedule::Schedule;
pub use mapping::{StaticError, StaticMapping, StaticType};
pub use members::{MEMBERS_MAX, Members};
pub use names::{NameTable, RecordPool};
pub(crate) use partners::{Listing, PeerRequest, admits_peer, owner_wanted};
pub use partners::{PULL_INTERVAL, Partner, PullPartner, PushPartner, ReplicationScope};
pub(crate) use profile::MulticastSettings;
pub use profile::{
    BackupSettings, CommitMode, GroupMask, ProfileError, UPDATE_COUNT, WinsProfile, WinsVersion,
};
pub use record::{
    Member, MemberSource, NameKind, NameRecord, Origin, Owner, RecordState, VersionId,
    is_host_address,
};
pub use record_bytes::RecordBytesError;
pub(crate) use requests::burst::OVERLOAD_PAUSE_MAX;
pub use requests::burst::{Admission, BurstGate};
pub(crate) use security::hardening::LOOPBACK_PORT;
pub use security::policy::{AccessList, ChangeSource, PeerAccess, Policy, Refusal};
pub use server::{LoadedStore, WinsConfig, WinsServer};
pub use statics::mappings_from_lmhosts;
pub use store::{
    Backup, CommitSummary, Overlay, RestoreSummary, StoreCheckpoint, StoreError, StoreIdentity,
    StoreOptions, VERSION_JUMP, WinsStore, find_id, identify, last_commit, restore, verify_backup,
};
pub use versions::VERSION_RESERVE;

#[cfg(test)]
pub(crate) mod tests;
