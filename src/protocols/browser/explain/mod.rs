//! TODO

pub(crate) mod causes;
pub(crate) mod descriptions;
pub(crate) mod packets;
pub(crate) mod state;
pub(crate) mod tracing;
