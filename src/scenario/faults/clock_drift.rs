//! The `clock_drift` fault: a clock runs fast or slow.

use super::*;
use crate::serving::ClockChanged;
use winstorm_base::Scheduler;

pub(super) const CLOCK_DRIFT: Keyword<Fault> = table_keyword(
    key("clock_drift", Table(&DRIFT), "Makes the clocks and timers of hosts run fast or slow."),
    "A computer has an inaccurate oscillator, or a virtual machine misses clock ticks. The clock \
     is correct today but minutes off in a month.",
    |builder, table| {
        let hosts = builder.target(table.get("on")?);
        // The drift is in parts per billion.
        let (low, high) = table.parse("by", values::drift_range)?;
        if low != high {
            builder.report_error(
                table.span("by"),
                "the drift of a fault must be a single value, not a range",
            );
        }
        builder.warn_if_never_on("fault", hosts.as_ref()?.hosts.clone());
        let who = builder.describer().target(hosts.as_ref()?);
        let description = format!("the clock of {who} drifts by {}", amounts::ppm(low));
        Some(Fault::for_each_host(hosts?, description, move |host, begins, context| {
            context.world.clock_drift(host, if begins { low } else { -low }, context.sched);
            context.world.events.emit(context.sched.now(), host, ClockChanged);
        }))
    },
);

static DRIFT: Spec = spec(
    "a clock drift",
    &[
        required_key("on", Hosts, "The hosts whose clocks drift."),
        required_key("by", Drift, "The rate at which the clocks gain time, such as `+200ppm`."),
    ],
);
