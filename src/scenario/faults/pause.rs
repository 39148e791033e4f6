//! The `pause` fault: a host freezes, and later resumes where it stopped.

use super::*;

const PAUSED: &str = "paused";

pub(super) const PAUSE: Keyword<Fault> = keyword(
    key("pause", Hosts, "Pauses hosts, which later resume with their state intact."),
    "A virtual machine is snapshotted or migrated, or a server swaps so heavily that it stops \
     responding. The computer is unaware of the pause, but its peers may have timed out in the \
     meantime.",
    |builder, entry| {
        let hosts = builder.target(&entry.node)?;
        let description = builder.describer().clause(&hosts, ["is paused", "are paused"]);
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
