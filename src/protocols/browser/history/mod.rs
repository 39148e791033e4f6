//! What the browsers and their clients did in a run ([`recorder`]), and the [`metrics`], [`conditions`]
//! and [`invariants`] that judge it. The datagrams that steps send have a history of their own
//! ([`mailslots`]).

pub(crate) mod absences;
pub(crate) mod catalogue;
pub(crate) mod census;
pub(crate) mod conditions;
pub(crate) mod describe;
pub(crate) mod details;
mod fetches;
pub(crate) mod frames;
pub(crate) mod gauge;
pub(crate) mod invariants;
mod lists;
pub(crate) mod mailslots;
mod masters;
pub(crate) mod metrics;
pub(crate) mod propagation;
pub(crate) mod questions;
pub(crate) mod recorder;
pub(crate) mod requests;
mod sparse;
