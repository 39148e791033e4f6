//! Parsers for the configurations of routers, firewalls and VPN servers.
//!
//! Each parser splits its file into [sections](sections::Section), and passes the settings that
//! concern name resolution to a [router](router::Router). The module [`unread`] accounts for the
//! settings that no parser reads.

pub(super) mod cisco;
pub(super) mod fortigate;
pub(super) mod join;
pub(super) mod mikrotik;
pub(super) mod openvpn;
pub(super) mod openwrt;
mod opnsense_dnsmasq;
pub(super) mod pfsense;
mod pfsense_dns;
mod router;
mod sections;
mod unread;
