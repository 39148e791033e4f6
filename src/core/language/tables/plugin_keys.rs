//! The names of host keys that a plugin declares, and that crates below that plugin look for.
//!
//! Those crates cannot use the plugin's own constants. Each plugin therefore asserts at compile
//! time that its key has the name given here.

/// The key that installs an external program.
pub const PROGRAM: &str = "program";
/// The key that installs a DNS server.
pub const DNS_SERVER: &str = "dns_server";
