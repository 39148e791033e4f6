//! The Computer Browser service (MS-BRWS), and the datagrams to names that it speaks through.

pub mod datagram;
pub mod world;
