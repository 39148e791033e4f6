//! What clients and servers write to the event log.

use winstorm_sim::LogEntry;

/// Q244978.
pub(super) const NO_SERVER: LogEntry = entry(1003, "no DHCP server answered");
/// Q163055.
pub(super) const WAS_REFUSED: LogEntry = entry(1006, "a DHCP server refused the lease");
/// Q162396.
pub(super) const IN_USE: LogEntry = entry(1008, "somebody else uses the leased address");
/// Q163055.
pub(super) const HAS_REFUSED: LogEntry = entry(1011, "the DHCP server refused a client");
/// Q165006.
pub(super) const NEARLY_FULL: LogEntry = entry(1020, "a DHCP scope is four fifths full");

pub(super) fn all() -> Vec<LogEntry> {
    vec![NO_SERVER, WAS_REFUSED, IN_USE, HAS_REFUSED, NEARLY_FULL]
}

const fn entry(id: u16, words: &'static str) -> LogEntry {
    LogEntry { is_told: true, ..LogEntry::new(id, words) }
}
