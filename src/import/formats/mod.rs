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
mod dhcp_options;
mod dhcp_xml;
mod dhcpd;
mod dns_records;
mod dnsmasq;
mod fields;
mod ipconfig;
mod ldb;
mod lines;
mod listing;
mod lmhosts;
mod nbtstat;
mod netsh;
mod netsh_dhcp;
mod netsh_show;
mod netsh_wins;
mod smb_conf;
mod table;
mod tdb;
mod translations;
mod wins_dat;
mod winsdmp;
mod zone;

pub use collector::COLLECTOR;
pub use detect::{FormatError, read};
