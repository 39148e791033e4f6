//! The configurations and lease files of DHCP servers.

pub(crate) mod dhcpd;
mod dhcpd_blocks;
pub(crate) mod dnsmasq;
pub(crate) mod expression;
pub(crate) mod failover;
pub(crate) mod kea;
pub(crate) mod kea_keys;
pub(crate) mod leases;
pub(crate) mod netsh_dhcp;
pub(crate) mod options;
pub(crate) mod policy;
pub(crate) mod udhcpd;
pub(crate) mod windows_xml;
