//! TODO

pub(crate) mod causes;
pub(crate) mod exports;
pub(crate) mod key_history;
pub(crate) mod packets;
pub(crate) mod resilience;
pub(crate) mod state;
pub(crate) mod topology;
pub(crate) mod trace;
