//! Metrics for the effect of each fault on lookups.
//!
//! `LABEL` is the fault's label, in lowercase with dashes. For a recurring fault, the number of the
//! occurrence is appended. Anything that happens while several faults are active counts toward each
//! of them.

use super::definition::metrics;

metrics! {
    DETECTION_TIME = each "fault.LABEL.detection_time", "s", Less, hits_server,
        "From the beginning of the fault until a client turned from the server that it hit to another one.";
    UNRESOLVED_TIME = each "fault.LABEL.unresolved_time", "s", Less, has_lookups,
        "For how long a client could not resolve a name (see `name.unresolved_time`), each time that began \
         during the fault, whatever else was wrong then.";
    RECOVERY_TIME = latest "fault.LABEL.recovery_time", "s", Less, has_lookups,
        "From the beginning of the fault until the last client resolved again what it had lost during it, which \
         shows when it asks, or until the run ended.";
    NOT_RECOVERED = latest "fault.LABEL.not_recovered", "pairs", Less, has_lookups,
        "Clients and names that began to fail together during the fault, and still did when the run ended.";
    FAILED_LOOKUPS = "fault.LABEL.failed_lookups", "lookups", Less, has_lookups,
        "Lookups that failed during the fault, or within an hour after it and before it came again, whatever \
         else was wrong then.";
    STALE_ANSWERS = "fault.LABEL.stale_answers", "answers", Less, has_lookups,
        "Answers with an address that led to no live holder, counted like `fault.LABEL.failed_lookups`.";
    CONVERGENCE_TIME = latest "fault.LABEL.convergence_time", "s", Less, heals_with_two_servers,
        "From the end of the fault until all WINS databases agreed.";
    PACKETS_SENT = "fault.LABEL.packets_sent", "packets", Neither, always,
        "Packets that subnets and links carried while the fault lasted.";
    FAMILY = "swarm.FAMILY.faults", "1", Neither, always,
        "How often a fault of this family has struck in the seed of a swarm.";
    WITHHELD = "swarm.withheld", "1", Neither, withholds_faults, "Faults that a budget of the swarm has withheld.";
    BEYOND = "swarm.beyond_budget", "1", Neither, may_exceed_budget,
        "1 if faults went beyond a budget of the swarm, so that only safety was judged.";
}
