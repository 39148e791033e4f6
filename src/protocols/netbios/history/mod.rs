//! TODO

pub mod nbt;
pub(crate) mod wins;
