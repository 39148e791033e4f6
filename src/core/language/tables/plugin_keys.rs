//! The names of keys that a plugin declares, and that crates below that plugin look for.
//!
//! Those crates cannot use the plugin's own constants. Each plugin therefore asserts at compile
//! time that its key has the name given here.

/// The key that installs an external program.
pub const PROGRAM: &str = "program";
/// The key that installs a DNS server.
pub const DNS_SERVER: &str = "dns_server";
/// The keys that give a host further names. Their plugin replaces `{n}` in them for each host.
pub const HOST_NAMES: [&str; 3] = ["names", "user", "group_names"];
/// The step that creates file shares, in whose strings `{n}` is the number of the share.
pub const CREATE_SHARES: &str = "create_shares";
