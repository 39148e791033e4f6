//! The text of browser events ([`trace`]) and [`packets`], the [`state`] tables, and the [`causes`] of
//! wrong roles and lists.

pub(crate) mod causes;
pub(crate) mod packets;
pub(crate) mod resilience;
pub(crate) mod state;
pub(crate) mod trace;
