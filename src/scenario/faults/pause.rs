//! The `pause` fault: a host freezes, and later resumes where it stopped.

use super::*;

const PAUSED: &str = "paused";

pub(super) const PAUSE: Keyword<Fault> = keyword(
    key("pause", Hosts, "The host stands still."),
    "A virtual machine is snapshotted or moved to other hardware, or a server swaps so hard that it answers \
     nobody. It knows nothing of it afterwards; others may have turned away meanwhile.",
    |build, entry| {
        let hosts = build.target(&entry.node)?;
        let says = format!("{} stands still", build.describer().target(&hosts));
        let fault = Fault::for_each_host(hosts, says, |host, begins, stage| {
            match stage.hold(host, PAUSED, 0, begins) {
                true if begins => stage.world.pause(host.id(), stage.sched),
                true => stage.world.resume(host.id(), stage.sched),
                false => {}
            }
        });
        Some(fault.needs_power())
    },
);
