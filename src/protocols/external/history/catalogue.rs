//! The definitions of the metrics of programs.

use winstorm_scenario::metrics::definition::metrics;
use winstorm_scenario::{FaultPlan, Plan};

metrics! {
    FAILURES = "program.failures", "Program failures", "1", Less, has_programs, Cost,
        "The number of external programs that ended the run, for example by crashing or hanging.";
    SENT = "program.packets", "Packets sent by programs", "packets", Neither, has_programs, Headline,
        "The number of UDP datagrams and TCP segments that hosts with external programs sent.";
    UNDELIVERED = "program.undelivered", "Packets without a receiver", "packets", Less, has_programs, Headline,
        "The number of unicast datagrams from or to external programs that went to an address without a \
         host or to a port without a socket, overflowed a socket, or were too large. Packets that a \
         fault drops are counted in `net.dropped` instead.";
}

fn has_programs(plan: &Plan, _: &[&FaultPlan]) -> Option<&'static str> {
    (!plan.has_programs()).then_some("no host has a `program`")
}
