//! The `clock_jump` fault (Q246568). The jump is instantaneous; if the fault has a duration, the
//! jump is reversed at its end.

use crate::observation::serving::ClockChanged;
use crate::plan::fault::Fault;
use crate::plugin::keyword::{Keyword, table_keyword};
use crate::wording::amounts;
use winstorm_base::Scheduler;
use winstorm_language::Keys;
use winstorm_language::document::Item;
use winstorm_language::grammar::{Kind, key};

#[derive(Keys)]
#[keys(table = "a clock jump")]
struct ClockJumpKeys<'a> {
    /// The hosts whose clocks jump.
    #[key(required, kind = Hosts)]
    on: Option<&'a Item>,
    /// The size and direction of the jump, such as `+2h` or `-30min`.
    #[key(required)]
    by: Option<i64>,
}

pub(super) const CLOCK_JUMP: Keyword<Fault> = table_keyword(
    key(
        "clock_jump",
        Kind::Table(ClockJumpKeys::SPEC),
        "Sets the clocks of hosts forward or back.",
    ),
    "An administrator sets the clock manually, or the clock battery is dead. Records and \
     leases then expire immediately or much too late.",
    |builder, table| {
        let keys = ClockJumpKeys::read(table);
        let hosts = builder.target(keys.on?)?;
        let by = keys.by?;
        let who = builder.describer().target(&hosts);
        let description = format!("the clock of {who} jumps by {}", amounts::signed(by));
        let candidates = hosts.hosts.clone();
        let fact = crate::plan::facts::SetsClocks(candidates.clone());
        builder.warn_no_effect_if(move |builder| {
            let mut services = candidates.iter().flat_map(|&host| builder.plan.services_of(host));
            let message = "this fault has no effect because nothing on these hosts reads the date";
            let hint = "a jump moves no timer; use `clock_drift` for that";
            services.all(|service| !service.reads_date).then(|| (message.into(), hint))
        });
        let fault = Fault::for_each_host(hosts, description, move |host, begins, context| {
            context.world.clock_jump(host, if begins { by } else { -by }, context.sched);
            context.world.events.emit(context.sched.now(), host, ClockChanged);
        });
        Some(fault.instantaneous().with_facts(vec![fact]))
    },
);
