//! Bytes to values and back, without state.
//!
//! Decoding never panics and loses nothing: what decodes encodes to the same bytes. Unknown codes are kept.

mod address;
pub mod browse;
pub mod cluster;
mod code_page;
pub mod datagram;
pub mod discovery;
pub mod lmhosts;
pub mod mailslot;
mod name;
pub mod name_calls;
pub mod name_service;
pub mod replication;
pub mod session;
pub mod smb;
mod written_name;

pub use address::is_a_host;
pub use code_page::{CodePage, NoSuchPage};
pub use name::{NameError, NetbiosName, ScopeId, Suffix};
pub use written_name::WrittenName;
