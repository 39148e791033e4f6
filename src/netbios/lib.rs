//! The NetBIOS over TCP/IP client, the WINS server, and the host that runs both on port 137.

pub mod nameserver;
pub mod nbt;
pub mod wins;
pub mod wire;
