//! The `clock_jump` fault (Q246568). The jump is instantaneous; if the fault has a duration, the
//! jump is reversed at its end.

use super::*;
use crate::table_word;

pub(super) const CLOCK_JUMP: Word<Fault> = table_word(
    key("clock_jump", Table(&JUMP), "Clocks jump."),
    "Somebody sets the clock by hand, or its battery was empty: what is counted in hours and days is due at once, \
     or not for a long time.",
    |build, table| {
        let hosts = build.target(table.get("hosts")?);
        let by = table.parse("by", values::signed)?;
        let who = build.words().target(hosts.as_ref()?);
        let says = format!("the clock of {who} jumps by {}", amounts::signed(by));
        let fault = Fault::at_each(hosts?, says, move |host, begins, stage| {
            stage.world.clock_jump(host.id(), if begins { by } else { -by }, stage.sched);
        });
        Some(fault.over_at_once())
    },
);

static JUMP: Spec = spec(
    "a clock jump",
    &[must("hosts", Hosts, "Whose clocks."), must("by", Signed, "How far: +2h, -30min.")],
);
