//! The `slow_disk` fault: disk operations take longer by a factor. If several such faults overlap,
//! the largest factor applies.

use super::*;

const SLOW: &str = "slow disk";

pub(super) const SLOW_DISK: Keyword<Fault> = table_keyword(
    key("slow_disk", Table(&SLOWER), "Makes every disk operation take longer."),
    "A backup is running, a RAID array is rebuilding, or the disk is failing. Every write is many \
     times slower, and so is every response that waits for a write.",
    |builder, table| {
        let hosts = builder.target(table.get("hosts")?);
        let factor = u32::try_from(table.count("factor")?).ok()?;
        let hosts = hosts?;
        let who = builder.describer().target(&hosts);
        let description = format!("the disk of {who} is {factor} times slower");
        let fault =
            Fault::for_each_host(hosts.clone(), description, move |host, begins, context| {
                context.hold(host, SLOW, factor, begins);
                if let Some(server) = context.world.host(host).hardware() {
                    server.disk().set_slow(context.held(host, SLOW).next_back().unwrap_or(1));
                }
            });
        builder.warn_no_effect_if(move |builder| unused_disk_warning(&hosts, builder));
        Some(fault)
    },
);

static SLOWER: Spec = spec(
    "a slow disk",
    &[
        required_key("hosts", Hosts, "The hosts whose disks are slow."),
        required_key(
            "factor",
            Number(2, 100_000),
            "The factor by which disk operations are slowed down.",
        ),
    ],
);
