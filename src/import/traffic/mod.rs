//! Summarizes packet captures of a real network.
//!
//! [`read_capture`] streams the packets of a file. A [`TrafficDigest`] consumes them, or those of a
//! recording, and produces a [`SeenTraffic`]. The supported protocols are UDP 137 and 138, DHCP,
//! DNS, LLMNR, mDNS and TCP 42, all over IPv4.
//!
//! Memory use grows with the number of hosts and names, up to fixed bounds, and never with the
//! number of packets. Anything left out is reported in [`SeenTraffic::notes`]. IPv6, IP fragments,
//! DNS over TCP and tunnels are not supported.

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

pub use capture::{CaptureReadError, CaptureSummary, has_capture_magic, read_capture};
pub use digest::TrafficDigest;
pub use flow::TcpFlow;
pub use packet::FrameSkipReason;
pub use recent::DuplicateFilter;
pub use seen::{
    NoiseRule, SeenAnnouncement, SeenAnswers, SeenFile, SeenHost, SeenLease, SeenName, SeenPartner,
    SeenQuestion, SeenRecord, SeenServer, SeenTraffic,
};
pub(crate) use seen::{is_host_name, short_name};
pub use system::SeenSystem;
