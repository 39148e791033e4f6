//! Summarizes packet captures of a real network.
//!
//! [`read_capture`] streams the packets of a file. A [`TrafficDigest`] consumes them, or those of a
//! recording, and produces a [`SeenTraffic`]. The supported protocols are UDP 137 and 138, DHCP,
//! DNS, LLMNR, mDNS and TCP 42, all over IPv4.
//!
//! Memory use grows with the number of hosts and names, up to fixed bounds, and never with the
//! number of packets. Anything relevant that was not read is reported in [`SeenTraffic::notes`].

mod capture;
mod digest;
mod dns;
mod dns_evidence;
mod flow;
mod leases;
mod netbios;
mod netmon;
mod noise;
mod packet;
mod recent;
mod replication;
mod seen;
mod system;
mod tables;
mod unread;

pub use capture::{
    CaptureReadError, CaptureSummary, capture_fingerprint, capture_start, has_capture_magic,
    read_capture,
};
pub use digest::TrafficDigest;
pub use flow::TcpFlow;
pub use packet::FrameSkipReason;
pub use recent::DuplicateFilter;
pub use seen::{
    NoiseRule, SeenAnnouncement, SeenAnswers, SeenFile, SeenHost, SeenLease, SeenName, SeenPartner,
    SeenQuestion, SeenRecord, SeenRemark, SeenServer, SeenTraffic,
};
pub(crate) use seen::{is_host_name, short_name};
pub use system::SeenSystem;
