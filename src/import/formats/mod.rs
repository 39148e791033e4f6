//! Parsers that read user-supplied files into [facts](super::facts). `docs/formats.md` lists the
//! formats.
//!
//! The format is detected from the content. Every line becomes a fact or a warning, unless it is
//! empty, a comment or the frame of a table. Where no layout is documented, lines are recognized by
//! their shape (bracketed suffixes, addresses), which works in every language.

mod browse_dat;
mod console;
mod detect;
mod dhcp_expression;
mod dhcp_leases;
mod dhcp_options;
mod dhcp_policy;
mod dhcp_xml;
mod dhcpd;
mod dnsmasq;
mod dnsmasq_dns;
mod fields;
mod ipconfig;
mod kea;
mod ldb;
mod lines;
mod lmhosts;
mod netsh;
mod netsh_dhcp;
mod netsh_show;
mod netsh_wins;
mod smb_conf;
mod tdb;
mod udhcpd;
mod wins_dat;
mod winsdmp;
mod zone;

pub use detect::{FormatError, read};
