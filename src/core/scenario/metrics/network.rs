//! Metrics for network traffic and event log entries.

use super::definition::metrics;

metrics! {
    EVENTS = "events.ID", "Event {ID}", "1", Neither, always,
        "The number of entries with this event ID in the event logs of all hosts.";
    PACKETS = "net.packets", "Packets sent", "packets", Neither, always,
        "The number of packets sent on subnets and links. A routed packet counts once on each \
         subnet and link that it crosses.";
    BYTES = "net.bytes", "Network traffic", "bytes", Neither, always,
        "The total size of the packets counted in `net.packets`.";
    DROPPED = "net.dropped", "Packets dropped", "packets", Neither, always,
        "The number of packets that were lost in transit, for any reason.";
}
