//! The event log entries that DHCP clients and servers write.

use winstorm_sim::LogEntry;

/// The client's entry when no server responds (Q244978).
pub(super) const NO_SERVER: LogEntry = entry(1003, "no DHCP server responded");
/// The client's entry when it receives a DHCPNAK (Q163055).
pub(super) const WAS_REFUSED: LogEntry = entry(1006, "a DHCP server refused the lease");
/// The event log entry that a client writes when another host is using its leased address
/// (Q162396).
pub(super) const IN_USE: LogEntry = entry(1008, "another host is using the leased address");
/// The server's entry when it sends a DHCPNAK (Q163055).
pub(super) const HAS_REFUSED: LogEntry = entry(1011, "the DHCP server refused a client's request");
/// The server's entry when a scope is 80% full (Q165006).
pub(super) const NEARLY_FULL: LogEntry = entry(1020, "a DHCP scope is 80% full");

pub(crate) fn all() -> Vec<LogEntry> {
    vec![NO_SERVER, WAS_REFUSED, IN_USE, HAS_REFUSED, NEARLY_FULL]
}

const fn entry(id: u16, words: &'static str) -> LogEntry {
    LogEntry { is_reported: true, ..LogEntry::new(id, words) }
}
