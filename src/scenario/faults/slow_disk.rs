//! The `slow_disk` fault: disk operations take longer by a factor. If several such faults overlap,
//! the largest factor applies.

use super::*;
use crate::table_keyword;

const SLOW: &str = "slow disk";

pub(super) const SLOW_DISK: Keyword<Fault> = table_keyword(
    key("slow_disk", Table(&SLOWER), "Disk operations take longer."),
    "A backup runs, an array rebuilds itself, or the disk is about to die: every write takes many times as long, \
     and so does every answer that waits for it.",
    |build, table| {
        let hosts = build.target(table.get("hosts")?);
        let factor = u32::try_from(table.count("factor")?).ok()?;
        let hosts = hosts?;
        let says = format!(
            "the disk of {} takes {factor} times as long",
            build.describer().target(&hosts)
        );
        let fault = Fault::for_each_host(hosts.clone(), says, move |host, begins, stage| {
            stage.hold(host, SLOW, factor, begins);
            if let Some(server) = stage.world.host(host.id()).hardware() {
                server.disk().set_slow(stage.held(host, SLOW).next_back().unwrap_or(1));
            }
        });
        build.warn_no_effect_if(move |build| unused_disk_warning(&hosts, build));
        Some(fault)
    },
);

static SLOWER: Spec = spec(
    "a slow disk",
    &[
        required_key("hosts", Hosts, "Whose disks."),
        required_key("factor", Number(2, 100_000), "How many times as long."),
    ],
);
