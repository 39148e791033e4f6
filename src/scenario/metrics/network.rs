//! Metrics for network traffic and event log entries.

use super::definition::metrics;

metrics! {
    EVENTS = "events.ID", "1", Neither, always,
        "Entries with this number in the event logs of all hosts.";
    PACKETS = "net.packets", "packets", Neither, always,
        "Packets handed to subnets and links: one that crosses a router counts on each of them.";
    BYTES = "net.bytes", "bytes", Neither, always,
        "Bytes of those packets.";
    DROPPED = "net.dropped", "packets", Neither, always,
        "Packets that were lost on the way, for whatever reason.";
}
