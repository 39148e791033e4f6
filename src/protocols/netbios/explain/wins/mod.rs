//! TODO

pub(crate) mod formatter;
pub(crate) mod packets;
pub(crate) mod state;
