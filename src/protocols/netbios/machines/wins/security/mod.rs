//! The defenses of a server on a real network.

mod full_lists;
pub(crate) mod guard;
pub(crate) mod hardening;
pub(crate) mod policy;
