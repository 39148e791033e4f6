//! TODO

pub(crate) mod causes;
pub(crate) mod packets;
pub(crate) mod resilience;
