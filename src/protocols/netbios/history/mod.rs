//! What the NetBT clients (`nbt`) and the WINS servers (`wins`) did in a run.

pub mod nbt;
pub(crate) mod phases;
pub(crate) mod wins;
