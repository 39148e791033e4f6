//! Stateless encoding and decoding of wire formats.
//!
//! Decoding never panics and is lossless: a decoded value encodes to the same bytes. Unknown codes
//! are preserved.
//!
//! Each module uses only those before it:
//!
//! | module | contents |
//! | --- | --- |
//! | `address`, `captured` | IPv4 addresses, and packets as a capture holds them |
//! | `code_page`, `name`, `name_syntax` | NetBIOS names, their characters and their text syntax |
//! | `name_service` | the messages of the name service on UDP port 137 |
//! | `name_calls`, `name_notices` | what the services of one host tell each other about names |
//!
//! This crate is internal to winstorm and promises no stability.

mod address;
mod captured;
mod code_page;
pub mod name;
pub mod name_calls;
pub mod name_notices;
pub mod name_service;
mod name_syntax;

pub use address::is_host_address;
pub use captured::SniffedPacket;
pub use code_page::{CodePage, UnknownCodePage};
pub use name::{NameError, NetbiosName, ScopeId, Suffix, first_level};
pub use name_syntax::ParsedName;

/// The most bytes that a UDP datagram carries in one Ethernet frame: 1,500 less the IPv4 and UDP
/// headers. The simulated network does not fragment, so senders must keep to this limit.
pub const UDP_PAYLOAD_MAX: usize = 1472;

/// The checksum of this crate's sources, for [`winstorm_base::Build`].
pub const SOURCES: u32 = winstorm_base::source_checksum!();
