//! Parsers for the configurations of routers, firewalls and VPN servers.
//!
//! Each parser splits its file into [sections](sections::Section), and passes the settings that
//! concern name resolution to a [router](router::Router). A setting that no parser reads is
//! reported as not understood if it mentions WINS, and is only counted otherwise.

pub(super) mod cisco;
pub(super) mod fortigate;
pub(super) mod mikrotik;
pub(super) mod openvpn;
pub(super) mod openwrt;
pub(super) mod pfsense;
mod router;
mod sections;
