//! The zones and configurations of DNS servers.

pub(crate) mod dns_records;
pub(crate) mod dnsmasq_dns;
pub(crate) mod named_conf;
pub(crate) mod samba_dns;
pub(crate) mod zone;
