//! The `full_disk` fault: existing data can be overwritten, but nothing can grow.

use super::*;

const FULL: &str = "full disk";

pub(super) const FULL_DISK: Keyword<Fault> = keyword(
    key("full_disk", Hosts, "Disks accept no write that needs more room."),
    "Log files have eaten the last free space: a database that has to grow stops until somebody makes room.",
    |build, entry| {
        let hosts = build.target(&entry.node)?;
        let says = format!("the disk of {} is full", build.describer().target(&hosts));
        let fault = Fault::for_each_host(hosts.clone(), says, |host, begins, stage| {
            if stage.hold(host, FULL, 0, begins) {
                stage.world.set_disk_full(host.id(), begins, stage.sched);
            }
        });
        build.warn_no_effect_if(move |build| unused_disk_warning(&hosts, build));
        Some(fault)
    },
);
