//! The `clock_jump` fault (Q246568). The jump is instantaneous; if the fault has a duration, the
//! jump is reversed at its end.

use super::*;

pub(super) const CLOCK_JUMP: Keyword<Fault> = table_keyword(
    key("clock_jump", Table(&JUMP), "Clocks jump."),
    "Somebody sets the clock by hand, or its battery was empty: what is counted in hours and days \
     is due at once, or not for a long time.",
    |builder, table| {
        let hosts = builder.target(table.get("hosts")?);
        let by = table.parse("by", values::signed)?;
        let who = builder.describer().target(hosts.as_ref()?);
        let description = format!("the clock of {who} jumps by {}", amounts::signed(by));
        let fault = Fault::for_each_host(hosts?, description, move |host, begins, context| {
            context.world.clock_jump(host.id(), if begins { by } else { -by }, context.sched);
        });
        Some(fault.instantaneous())
    },
);

static JUMP: Spec = spec(
    "a clock jump",
    &[
        required_key("hosts", Hosts, "Whose clocks."),
        required_key("by", Signed, "How far: +2h, -30min."),
    ],
);
