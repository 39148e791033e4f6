//! What happened to the programs of a run ([`recorder`]), and the [`metrics`] that follow from it.

pub(crate) mod metrics;
pub(crate) mod recorder;
