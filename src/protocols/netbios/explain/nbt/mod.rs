//! The text of a NetBT client's events ([`trace`]) and [`packets`], and its [`state`] tables.

pub(crate) mod packets;
pub(crate) mod resilience;
mod sparse_lookups;
pub(crate) mod state;
pub(crate) mod trace;
