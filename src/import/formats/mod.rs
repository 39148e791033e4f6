//! Parsers that read user-supplied files into [facts](super::facts). `docs/formats.md` lists the
//! formats.
//!
//! The format is detected from the content. Every line becomes a fact or a warning, unless it is
//! empty, a comment or the frame of a table. Where no layout is documented, lines are recognized by
//! their shape (bracketed suffixes, addresses), which works in every language.

mod adapter_csv;
mod adapters;
mod browse_dat;
mod collector;
mod console;
mod detect;
mod dhcp_expression;
mod dhcp_failover;
mod dhcp_leases;
mod dhcp_options;
mod dhcp_policy;
mod dhcp_xml;
mod dhcpd;
mod dns_records;
mod dnsmasq;
mod dnsmasq_dns;
mod evidence;
mod fields;
mod host_files;
mod ipconfig;
mod kea;
mod kea_keys;
mod keywords;
mod ldb;
mod lines;
mod listing;
mod lmhosts;
mod mentions;
mod named_conf;
mod nbtstat;
mod netsh;
mod netsh_dhcp;
mod netsh_show;
mod netsh_wins;
mod quote;
mod routers;
mod samba_dns;
mod smb_conf;
mod smb_server;
mod table;
mod tdb;
mod terminal;
mod translations;
mod udhcpd;
mod unknown;
mod wins_dat;
mod winsdmp;
mod zone;

pub use collector::COLLECTOR;
pub use detect::{EXPORT_LEN_MAX, FormatError, read, text_formats};
pub(crate) use dhcp_options::DNSMASQ_NAMES;
pub(crate) use routers::join::{join_files, with_joined_files};
pub use unknown::read_or_describe;
