//! The `full_disk` fault: existing data can be overwritten, but nothing can grow.

use super::*;

const FULL: &str = "full disk";

pub(super) const FULL_DISK: Word<Fault> = word(
    key("full_disk", Hosts, "Disks accept no write that needs more room."),
    "Log files have eaten the last free space: a database that has to grow stops until somebody makes room.",
    |build, entry| {
        let hosts = build.target(&entry.node)?;
        let says = format!("the disk of {} is full", build.words().target(&hosts));
        let fault = Fault::at_each(hosts.clone(), says, |host, begins, stage| {
            if stage.hold(host, FULL, 0, begins) {
                stage.world.set_disk_full(host.id(), begins, stage.sched);
            }
        });
        build.idle_if(move |build| idle_disks(&hosts, build));
        Some(fault)
    },
);
