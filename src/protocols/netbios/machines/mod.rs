//! The state machines: the client ([`nbt`]), the server ([`wins`]), and the host that runs both on port
//! 137 ([`nameserver`]). [`wire`] has the formats of replication, partner discovery and LMHOSTS files.

pub mod nameserver;
pub mod nbt;
pub mod wins;
pub mod wire;
