//! The `pause` fault: a host freezes, and later resumes where it stopped.

use super::*;

const PAUSED: &str = "paused";

pub(super) const PAUSE: Keyword<Fault> = keyword(
    key("pause", Hosts, "The host stands still."),
    "A virtual machine is snapshotted or moved to other hardware, or a server swaps so hard that \
     it answers nobody. It knows nothing of it afterwards; others may have turned away meanwhile.",
    |builder, entry| {
        let hosts = builder.target(&entry.node)?;
        let description = format!("{} stands still", builder.describer().target(&hosts));
        let fault = Fault::for_each_host(hosts, description, |host, begins, context| {
            if context.hold(host, PAUSED, 0, begins) {
                match begins {
                    true => context.world.pause(host.id(), context.sched),
                    false => context.world.resume(host.id(), context.sched),
                }
            }
        });
        Some(fault.needs_power())
    },
);
