//! What the programs of a run did ([`recorder`], [`evidence`]), and the [`metrics`], [`conditions`] and
//! [`invariants`] that judge it.

pub(crate) mod catalogue;
pub(crate) mod conditions;
pub(crate) mod evidence;
pub(crate) mod invariants;
pub(crate) mod metrics;
pub(crate) mod recorder;
