//! Codecs for browser frames and for the datagram, mailslot, session and SMB layers that carry them.

pub mod browse;
pub mod datagram;
pub mod mailslot;
pub mod session;
pub mod smb;
