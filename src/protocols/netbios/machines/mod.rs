//! TODO

pub mod nameserver;
pub mod nbt;
pub mod wins;
pub mod wire;
