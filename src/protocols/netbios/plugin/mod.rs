//! TODO

pub(crate) mod names;
pub(crate) mod nbt;
pub(crate) mod wins;
