//! The `full_disk` fault: existing data can be overwritten, but nothing can grow.

use super::*;

const FULL: &str = "full disk";

pub(super) const FULL_DISK: Keyword<Fault> = keyword(
    key("full_disk", Hosts, "Makes every disk write that needs more space fail."),
    "Log files have used up the free space. A database that needs to grow stops working until an \
     administrator frees some space.",
    |builder, entry| {
        let hosts = builder.target(&entry.node)?;
        let description = format!("the disk of {} is full", builder.describer().target(&hosts));
        let fault = Fault::for_each_host(hosts.clone(), description, |host, begins, context| {
            if context.hold(host, FULL, 0, begins) {
                context.world.set_disk_full(host, begins, context.sched);
            }
        });
        builder.warn_no_effect_if(move |builder| unused_disk_warning(&hosts, builder));
        Some(fault)
    },
);
