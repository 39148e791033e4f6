//! TODO

pub(crate) mod causes;
pub(crate) mod nbt;
pub(crate) mod wins;
