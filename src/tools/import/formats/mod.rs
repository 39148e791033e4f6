//! Parsers that read user-supplied files into [facts](super::facts). `docs/reference/formats.md` lists the
//! formats.
//!
//! The format is detected from the content. Every line becomes a fact or a warning, unless it is
//! empty, a comment or the frame of a table. Where no layout is documented, lines are recognized by
//! their shape (bracketed suffixes, addresses), which works in every language.

mod clients;
mod cluster;
mod collector;
mod detect;
mod dhcp;
mod dns;
mod evidence;
mod netsh;
mod routers;
mod samba;
mod text;
mod unknown;
mod wins;

pub use cluster::CLUSTER_COLLECTOR;
pub(crate) use cluster::CUT_OFF;
pub use collector::COLLECTOR;
pub use detect::{EXPORT_LEN_MAX, FormatError, read, text_formats};
pub(crate) use dhcp::options::DNSMASQ_NAMES;
pub(crate) use routers::join::{join_files, with_joined_files};
pub(crate) use text::fields::addresses_in;
pub(crate) use text::lines::LineIssue;
pub use unknown::read_or_describe;
