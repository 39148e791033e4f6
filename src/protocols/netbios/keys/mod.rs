//! TODO

pub mod nbt;
pub mod setup;
pub mod wins;
