//! The `slow_disk` and `full_disk` faults, for the local disks of hosts and for shared disks.

use crate::lower::PlanBuilder;
use crate::plan::fault::Fault;
use crate::plugin::keyword::{Keyword, keyword, table_keyword};
use crate::runtime::impairments::DiskImpairment;
use crate::runtime::occurrence::Undo;
use crate::world::target::HostTarget;
use winstorm_language::Keys;
use winstorm_language::document::{Item, Span};
use winstorm_language::grammar::{Kind, key};

const FULL: &str = "full disk";

/// The disks of either fault. `full_disk` has no other keys.
#[derive(Keys)]
#[keys(table = "a full disk")]
struct AffectedDiskKeys<'a> {
    /// The hosts whose local disks are affected. Specify either `on` or `disk`. Default: none.
    #[key(kind = Hosts)]
    on: Option<&'a Item>,
    /// The shared disks that are affected. Specify either `on` or `disk`. Default: none.
    #[key(kind = Refs("disk"))]
    disk: Option<&'a Item>,
}

#[derive(Keys)]
#[keys(table = "a slow disk")]
struct SlowDiskKeys<'a> {
    #[key(flatten)]
    disks: AffectedDiskKeys<'a>,
    /// The factor by which disk operations are slowed down. If several faults overlap, the largest
    /// factor applies.
    #[key(required, range = 2..=100_000)]
    factor: Option<u32>,
}

pub(super) const SLOW_DISK: Keyword<Fault> = table_keyword(
    key(
        "slow_disk",
        Kind::Table(SlowDiskKeys::SPEC),
        "Makes every read and write on a local or shared disk take longer.",
    ),
    "A backup is running, a RAID array is rebuilding, or the disk is failing. Every write is many \
     times slower, and so is every response that waits for a write. When the fault ends, the rest \
     of an operation is done at normal speed.",
    |builder, table| {
        let keys = SlowDiskKeys::read(table);
        let impairment = DiskImpairment::Slow { factor: keys.factor? };
        on_disks(builder, &keys.disks, table.start(), impairment)
    },
);

pub(super) const FULL_DISK: Keyword<Fault> = keyword(
    key(
        "full_disk",
        Kind::Either(FULL_KINDS),
        "Makes every write fail that needs more space on a local or shared disk.",
    ),
    "Log files have used up the free space. A database that needs to grow stops working until an \
     administrator frees some space.",
    |builder, entry| match entry.node.table() {
        Some(table) => {
            on_disks(builder, &AffectedDiskKeys::read(table), entry.node.span, DiskImpairment::Full)
        }
        None => fill_by_name(builder, &entry.node),
    },
);

const FULL_KINDS: &[Kind] = &[Kind::Hosts, Kind::Refs("disk"), Kind::Table(AffectedDiskKeys::SPEC)];

fn on_disks(
    builder: &mut PlanBuilder<'_>,
    keys: &AffectedDiskKeys<'_>,
    span: Span,
    impairment: DiskImpairment,
) -> Option<Fault> {
    match (keys.on, keys.disk) {
        (Some(hosts), None) => on_local_disks(builder, hosts, impairment),
        (None, Some(disks)) => on_shared_disks(builder, disks, impairment),
        _ => {
            let hint = "write `on` for local disks, or `disk` for the shared disks of a cluster";
            builder.out.refuse(span, "this fault needs either `on` or `disk`", hint);
            None
        }
    }
}

/// Reads the short form of `full_disk`, whose first name shows whether it lists hosts or disks.
fn fill_by_name(builder: &mut PlanBuilder<'_>, names: &Item) -> Option<Fault> {
    let first = names.items().first().and_then(Item::text).unwrap_or_default().trim();
    if !builder.shared_disks.contains(first) {
        return on_local_disks(builder, names, DiskImpairment::Full);
    }
    if builder.plan.host(first).is_some() {
        let hint = format!("write {{ on = \"{first}\" }} or {{ disk = \"{first}\" }}");
        builder.out.refuse(names.span, format!("`{first}` is both a host and a shared disk"), hint);
        return None;
    }
    on_shared_disks(builder, names, DiskImpairment::Full)
}

fn on_shared_disks(
    builder: &mut PlanBuilder<'_>,
    disks: &Item,
    impairment: DiskImpairment,
) -> Option<Fault> {
    for setup in builder.plan.plugins.clone().setups() {
        if let Some(fault) = setup.shared_disk_fault(builder, disks, impairment) {
            return fault.ok();
        }
    }
    builder.report_error(disks.span, "the scenario has no shared disks");
    None
}

fn on_local_disks(
    builder: &mut PlanBuilder<'_>,
    hosts: &Item,
    impairment: DiskImpairment,
) -> Option<Fault> {
    let hosts = builder.target(hosts)?;
    let description = format!("the disk of {} {impairment}", builder.describer().target(&hosts));
    let fault = Fault::new(description, move |hit, context| {
        for host in hit.hosts.clone() {
            if let Some(disk) = context.world.host(host).disk() {
                hit.impairs_disk(disk, impairment, context.now());
            }
        }
        if let DiskImpairment::Slow { .. } = impairment {
            return Undo::NOTHING;
        }
        hit.for_each_host(context, |host, begins, context| {
            if context.hold(host, FULL, 0, begins) {
                context.world.set_disk_full(host, begins, context.sched);
            }
        })
    });
    let fault = Fault { hosts: Some(hosts.clone()), ..fault };
    builder.warn_no_effect_if(move |builder| unused_disk_warning(&hosts, builder));
    Some(fault)
}

/// Returns the message and hint of a warning that a disk fault has no effect, because none of
/// `hosts` ever writes to disk. Returns `None` if any of the hosts does write to disk.
fn unused_disk_warning(
    hosts: &HostTarget,
    builder: &PlanBuilder<'_>,
) -> Option<(String, &'static str)> {
    if let Some(&host) = hosts.hosts.iter().find(|&&host| builder.plan.runs_program(host)) {
        let name = builder.plan.name_of(host);
        let message = format!("this fault has no effect on the external program of `{name}`");
        return Some((
            message,
            "the files of a program are affected only by `power_cut`, `wipe` and `restore`",
        ));
    }
    let is_idle =
        |host| !builder.plan.has_registry(host) && !builder.plan.hosts[host.index()].has_server;
    hosts.hosts.iter().copied().all(is_idle).then(|| {
        let message =
            "this fault has no effect because these hosts never write to a disk".to_string();
        (message, "choose a server, or a host with a `registry` or a `service`")
    })
}
