//! The files that people can hand over, read into [facts](super::facts). `docs/formats.md` lists them.
//!
//! The format is told by the content. Every line becomes a fact or a remark, unless it is empty, a comment
//! or the frame around a table. Where no layout is documented, lines are read by their shape (suffixes in
//! brackets, addresses), which holds in every language.

mod browse_dat;
mod console;
mod detect;
mod dhcp_options;
mod dhcp_xml;
mod dhcpd;
mod dnsmasq;
mod fields;
mod ipconfig;
mod ldb;
mod lines;
mod lmhosts;
mod netsh;
mod netsh_dhcp;
mod netsh_show;
mod netsh_wins;
mod smb_conf;
mod tdb;
mod wins_dat;
mod winsdmp;
mod zone;

pub use detect::{Unreadable, read};
