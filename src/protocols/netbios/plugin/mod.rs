//! Declares the plugins for NetBT clients, for WINS servers, and for the port that they share.

pub(crate) mod names;
pub(crate) mod nbt;
pub(crate) mod wins;
