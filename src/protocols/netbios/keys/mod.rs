//! What a scenario can say about NetBT clients ([`nbt`]) and WINS servers ([`wins`]). Both form one
//! service of a host, so [`setup`] reads and installs them together.

pub mod assignments;
pub mod host;
pub mod nbt;
pub mod servers;
pub mod setup;
pub mod wins;
