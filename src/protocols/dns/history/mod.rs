//! What the DNS servers and resolvers did in a run ([`recorder`]), and the [`metrics`] that follow from
//! it.

pub(crate) mod catalogue;
pub(crate) mod metrics;
pub(crate) mod recorder;
