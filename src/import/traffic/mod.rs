//! From captures of a living network to what was seen in it.
//!
//! [`read_capture`] streams the packets of a file; a [`TrafficDigest`] takes them, or those of a recording,
//! and ends in [`SeenTraffic`]. Read are UDP 137 and 138, DHCP, DNS, LLMNR, mDNS and TCP 42, over IPv4.
//!
//! Promised: memory grows with hosts and names, never with packets, and up to the bounds in `tables.rs`;
//! whatever is left out is told in [`SeenTraffic::notes`]. Not done: IPv6, IP fragments, DNS over TCP,
//! tunnels.

mod capture;
mod digest;
mod dns;
mod dns_evidence;
mod flow;
mod leases;
mod netbios;
mod noise;
mod packet;
mod recent;
mod replication;
mod seen;
mod system;
mod tables;

pub use capture::{CaptureEnd, UnreadCapture, capture_begins, read_capture};
pub use digest::TrafficDigest;
pub use flow::TcpFlow;
pub use packet::UnreadFrame;
pub use recent::Duplicates;
pub use seen::{
    NoiseRule, SeenAnnouncement, SeenAnswers, SeenFile, SeenHost, SeenLease, SeenName, SeenPartner,
    SeenQuestion, SeenRecord, SeenServer, SeenTraffic, is_host_name, short_name,
};
pub use system::SeenSystem;
