//! The `clock_drift` fault: a clock runs fast or slow.

use crate::observation::serving::ClockChanged;
use crate::plan::fault::Fault;
use crate::plugin::keyword::{Keyword, table_keyword};
use crate::wording::amounts;
use std::ops::RangeInclusive;
use winstorm_base::Scheduler;
use winstorm_language::document::Item;
use winstorm_language::grammar::{Kind, key};
use winstorm_language::{Keys, Spanned};

#[derive(Keys)]
#[keys(table = "a clock drift")]
struct ClockDriftKeys<'a> {
    /// The hosts whose clocks drift.
    #[key(required, kind = Hosts)]
    on: Option<&'a Item>,
    /// The rate at which the clocks gain time, such as `+200ppm`.
    #[key(required, kind = Drift)]
    by: Spanned<'a, Option<RangeInclusive<i64>>>,
}

pub(super) const CLOCK_DRIFT: Keyword<Fault> = table_keyword(
    key(
        "clock_drift",
        Kind::Table(ClockDriftKeys::SPEC),
        "Makes the clocks and timers of hosts run fast or slow.",
    ),
    "A computer has an inaccurate oscillator, or a virtual machine misses clock ticks. The clock \
     is correct today but minutes off in a month.",
    |builder, table| {
        let keys = ClockDriftKeys::read(table);
        let hosts = builder.target(keys.on?);
        // The drift is in parts per billion.
        let (low, high) = keys.by.value.clone()?.into_inner();
        if low != high {
            builder.report_error(
                keys.by.span(),
                "the drift of a fault must be a single value, not a range",
            );
        }
        let hosts = hosts?;
        builder.warn_if_never_on("fault", hosts.hosts.clone());
        let who = builder.describer().target(&hosts);
        let description = format!("the clock of {who} drifts by {}", amounts::ppm(low));
        Some(Fault::for_each_host(hosts, description, move |host, begins, context| {
            context.world.clock_drift(host, if begins { low } else { -low }, context.sched);
            context.world.events.emit(context.sched.now(), host, ClockChanged);
        }))
    },
);
