//! Metrics for the effect of each fault on lookups.
//!
//! `LABEL` is the fault's label, in lowercase with dashes. A fault that repeats is one fault, and its
//! metrics cover all its occurrences. Each fault is charged with the damage that it may have caused.
//! Damage that has several possible causes counts toward each of them, and is marked as shared.

use super::definition::metrics;

/// The caveat of the harm to lookups that is charged to an [inferred](super::FaultSpan::is_inferred) cause.
/// It replaces any other caveat of those metrics.
pub const UNCONFIRMED: &str = "cause inferred from timing";

metrics! {
    FAILOVER = each incident "failover.time", "Failover time", "s", Less, can_fail_over, Headline,
        "The time for which a client waited until another server took over from one that had \
         failed. For WINS, it lasts from the client's first unanswered request until another \
         server answered. For a cluster, it is an outage of a group that ended on another node. If \
         no server took over, the time until the run ended. A client with a single server has none.";
    FAILOVER_TIME = each incident "fault.LABEL.failover_time", "Failover time",
        "s", Less, can_fail_over, Headline,
        "The values of `failover.time` that the fault caused.";
    DETECTION_TIME = each "fault.LABEL.detection_time", "Detection time", "s", Less, hits_server,
        "The time from the start of the fault until a client switched from the affected server to \
         another server. If the server stayed down and no client switched, the time until the run \
         ended. This includes the time until the client next needs the server, unlike \
         `fault.LABEL.failover_time`.";
    RECOVERY_TIME = latest incident "fault.LABEL.recovery_time", "Time until lookups were normal",
        "s", Less, has_lookups, Cost,
        "The recovery time: the time from the start of the fault until the last lookup that failed or \
         took more than 1 s because of it. After a failure, the time goes on until one of the \
         affected clients got a correct answer, or until the run ended. For a fault that repeats, the \
         longest such time.";
    NOT_RECOVERED = latest "fault.LABEL.not_recovered", "Client-name pairs not recovered",
        "pairs", Less, has_lookups, Cost,
        "The number of pairs of a client and a name whose lookups failed because of the fault \
         and still failed when the run ended.";
    FAILED_LOOKUPS = "fault.LABEL.failed_lookups", "Failed lookups",
        "lookups", Less, has_lookups, Headline,
        "The number of lookups that failed because of the fault, while it lasted or before the \
         client recovered. Lookups of a name whose owner was down count in `lookup.absent` instead.";
    MISSED_LOOKUPS = "fault.LABEL.missed_lookups", "Lookups missed by stopped clients",
        "lookups", Less, has_lookups, Cost,
        "The number of lookups that clients could not start or finish because the fault had \
         stopped or paused them.";
    STALE_ANSWERS = "fault.LABEL.stale_answers", "Stale or wrong answers",
        "answers", Less, has_lookups, Cost,
        "The number of answers whose address did not lead to a running owner of the name, \
         attributed in the same way as `fault.LABEL.failed_lookups`.";
    CONVERGENCE_TIME = latest "fault.LABEL.convergence_time", "Convergence time",
        "s", Less, disturbs_replication, Cost,
        "The time from the last end of the fault until every WINS server ran and had each change that \
         was made before that end, or a later version of it. A name that two servers claim counts \
         until they agree on it. A change stops counting when it is released, destroyed or loses a \
         conflict. Later changes count in `replication.lag`. Every fault that stops a server or lies \
         between two has this figure; after a harmless one, it is the ordinary lag. For a fault that \
         holds up replication until the run ends, the time for which it has done so.";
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
