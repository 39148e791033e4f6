//! Metrics that are measured from or during a fault.
//!
//! `LABEL` is the fault's label, in lowercase with dashes. A fault that repeats is one fault, and its
//! metrics cover all its occurrences. No metric charges a fault with harm; see [`super::account`].

use super::definition::metrics;

metrics! {
    FAILOVER = each incident "failover.time", "Failover time", "s", Less, can_fail_over, Headline,
        "The time for which a client waited until another server took over from one that had \
         failed. For WINS, it lasts from the client's first unanswered request until another \
         server answered. For a cluster, it is an outage of a group that clients use, until it served \
         on another node. The wait is cut short if the failed server returns first, the client goes \
         down or the run ends. A client with a single server has none.";
    DETECTION_TIME = each "fault.LABEL.detection_time", "Detection time", "s", Less, hits_server,
        "The time from the start of the fault until a client switched from the affected server to \
         another server. If no client switched, the end of the fault or the run cuts the wait \
         short. This includes the time until the client next needs the server, unlike \
         `failover.time`.";
    CONVERGENCE_TIME = latest "fault.LABEL.convergence_time", "Convergence time",
        "s", Less, disturbs_replication, Cost,
        "The time from the last end of the fault until all WINS servers ran, and each held for every \
         name an answer that was right at that end or later. Names that were disputed when the fault \
         began are ignored, and later changes count in `replication.lag`. It is a lower bound if a \
         release, a later change or the end of the run cut the longest wait short. Every fault that \
         stops a server or lies between two has this figure. For a fault that never ends, the time \
         for which it has held up replication.";
    PACKETS_SENT = "fault.LABEL.packets_sent", "Packets sent", "packets", Neither, always,
        "The number of packets that subnets and links carried while the fault lasted.";
    UNFIRED = "trigger.unfired", "Faults and steps whose trigger never fired", "1", Less, has_triggers, Cost,
        "The number of faults and steps that did not occur because the event that they wait for did \
         not occur in time.";
    FAMILY = "swarm.FAMILY.faults", "Injected {FAMILY} faults", "1", Neither, always,
        "The number of faults of this family that the swarm injected in the run.";
    WITHHELD = "swarm.withheld", "Faults withheld by the budget", "1", Neither, withholds_faults,
        "The number of faults that were not injected because they would have exceeded a fault \
         budget of the swarm.";
    BEYOND = "swarm.beyond_budget", "Fault budget exceeded", "1", Neither, may_exceed_budget, Cost,
        "1 if the faults exceeded a fault budget of the swarm, so that only safety properties \
         were checked; otherwise 0.";
}
