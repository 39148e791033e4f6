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
        "The number of packets that were lost in transit, for any reason. A broadcast counts for each host \
         that misses it. Pings and ARP count too, although they are not in `net.packets`.";
    BUSIEST_LINK = "net.busiest_link", "Traffic on the busiest link", "bytes", Neither, has_link,
        "The `link.LINK.bytes` of the link that carried the most for its `bandwidth`. Links without one \
         count only if the others are idle. A run names the link, and the share of its bandwidth that \
         the busier direction used on average.";
    LINK_BYTES = "link.LINK.bytes", "Traffic on link {LINK}", "bytes", Neither, has_link,
        "The size of the IP packets that crossed the link, in both directions. A duplicate counts. A \
         packet that was lost on the link, found its queue full, or was in it when it failed, does not.";
}
