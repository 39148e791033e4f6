//! The `clock_drift` fault: a clock runs fast or slow.

use super::*;

pub(super) const CLOCK_DRIFT: Keyword<Fault> = table_keyword(
    key("clock_drift", Table(&DRIFT), "Clocks run fast or slow."),
    "A cheap quartz, or a virtual machine that misses ticks of its clock: right today, minutes \
     off in a month.",
    |builder, table| {
        let hosts = builder.target(table.get("hosts")?);
        // The drift is in parts per billion.
        let (low, high) = table.parse("by", values::drift_range)?;
        if low != high {
            builder.report_error(table.span("by"), "a fault's drift is one value, not a range");
        }
        let who = builder.describer().target(hosts.as_ref()?);
        let description = format!("the clock of {who} gains {}", amounts::ppm(low));
        Some(Fault::for_each_host(hosts?, description, move |host, begins, context| {
            context.world.clock_drift(host.id(), if begins { low } else { -low }, context.sched);
        }))
    },
);

static DRIFT: Spec = spec(
    "a clock drift",
    &[
        required_key("hosts", Hosts, "Whose clocks."),
        required_key("by", Drift, "How much they gain: +200ppm."),
    ],
);
