//! The text of a WINS server's events ([`trace`]) and replication [`packets`], and its [`state`] tables.

pub(crate) mod packets;
pub(crate) mod resilience;
pub(crate) mod state;
pub(crate) mod trace;
