//! The words for amounts, hosts and registry values that all descriptions share.

pub mod amounts;
pub(crate) mod describer;
pub(crate) mod values;
