//! The `crash`, `power_cut`, `reboot` and `wipe` faults: hosts go down, and boot again when the
//! fault ends.

use super::sites::with_parts_of;
use crate::lower::PlanBuilder;
use crate::plan::fault::Fault;
use crate::plugin::keyword::{Keyword, keyword};
use crate::runtime::action_context::ActionContext;
use crate::runtime::occurrence::{Occurrence, Undo};
use crate::world::site::SitePlan;
use crate::world::target::{HostTarget, Selection};
use winstorm_base::{SimDuration, keyword_of};
use winstorm_language::Keys;
use winstorm_language::document::{Entry, Item, text_node};
use winstorm_language::grammar::{Kind, key};
use winstorm_language::parameters::keyword_enum;
use winstorm_sim::StopKind;
use winstorm_sim::disk::PendingWrites;

pub(super) const CRASH: Keyword<Fault> = keyword(
    key(
        "crash",
        Kind::Hosts,
        "Crashes the operating system; the disk keeps all writes that it has accepted.",
    ),
    "A server shows a blue screen, or hangs until it is reset. It does not release its names, so \
     they stay registered until they expire or are challenged.",
    |builder, entry| outage(builder, entry, StopKind::Crash, ["crashes", "crash"]),
);

#[derive(Keys)]
#[keys(table = "a power cut")]
struct PowerCutKeys<'a> {
    /// The hosts that lose power.
    #[key(required, kind = Hosts)]
    on: Option<&'a Item>,
    /// What happens to all the disk writes that are not yet durable. A write of a single sector
    /// cannot be torn, and is kept or lost at random. Default: each write is lost, kept or torn at
    /// random.
    writes: Option<UnflushedWrites>,
}

/// The keywords for [`PendingWrites`], whose crate does not know the scenario language.
#[derive(Copy, Clone, PartialEq)]
enum UnflushedWrites {
    Lost,
    Kept,
    Torn,
}

keyword_enum! { UnflushedWrites {
    "lost" => Lost,
    "kept" => Kept,
    "torn" => Torn,
} }

pub(super) const POWER_CUT: Keyword<Fault> = keyword(
    key(
        "power_cut",
        Kind::Either(CUT_SYNTAXES),
        "Cuts the power; each unflushed disk write is lost, kept or torn. With `site NAME`, the \
         subnets, routers, links and shared disks of that site fail too.",
    ),
    "The power fails, or the plug is pulled. Each write that the disk had not finished may be \
     lost, complete or partly written.",
    |builder, entry| outage(builder, entry, StopKind::PowerCut, ["loses power", "lose power"]),
);

const CUT_SYNTAXES: &[Kind] = &[Kind::Hosts, Kind::Table(PowerCutKeys::SPEC)];

pub(super) const REBOOT: Keyword<Fault> = keyword(
    key("reboot", Kind::Hosts, "Shuts hosts down cleanly and restarts them."),
    "An update requires a restart. Services stop in order, names are released, and the computer \
     starts again a minute later.",
    |builder, entry| outage(builder, entry, StopKind::ShutDown, ["reboots", "reboot"]),
);

pub(super) const WIPE: Keyword<Fault> = keyword(
    key("wipe", Kind::Hosts, "Cuts the power and erases the disk."),
    "A computer is replaced or reinstalled. It has the same name and IP address, but an empty \
     disk.",
    |builder, entry| {
        let predicate =
            ["loses power and all data on its disk", "lose power and all data on their disks"];
        outage(builder, entry, StopKind::Wipe, predicate)
    },
);

/// The default time that a host stays down during a reboot. This covers the power-on self-test and
/// loading the system. The host's normal boot time follows it.
const REBOOT_TAKES: SimDuration = SimDuration::from_secs(60);

/// Creates a fault that stops the hosts named by `entry`. `how` is the kind of stop, such as a
/// crash or a power cut. `predicate` is the phrase that follows the host names in the fault's
/// description, in the singular and the plural.
fn outage(
    builder: &mut PlanBuilder<'_>,
    entry: &Entry,
    how: StopKind,
    predicate: [&str; 2],
) -> Option<Fault> {
    // Only `power_cut` has a long form. The short form is the value of `on`.
    let keys = match entry.node.table() {
        Some(table) => PowerCutKeys::read(table),
        None => PowerCutKeys { on: Some(&entry.node), writes: None },
    };
    let on = keys.on?;
    let mut sites = Vec::new();
    let hosts = if how == StopKind::PowerCut {
        hosts_and_sites(builder, on, &mut sites)?
    } else {
        builder.target(on)?
    };
    let names =
        Vec::from_iter(sites.iter().map(|site| format!("site {}", site.name))).join(" and ");
    let mut description = builder.describer().clause(&hosts, predicate);
    if sites.len() == on.items().len() {
        description = format!("{names} {}", predicate[usize::from(sites.len() > 1)]);
    } else if !sites.is_empty() {
        description += &format!(", with all of {names}");
    }
    let mut writes = None;
    if let Some(fate) = keys.writes {
        description += &format!(", and unflushed writes are {}", keyword_of(fate));
        writes = Some(match fate {
            UnflushedWrites::Lost => PendingWrites::Lost,
            UnflushedWrites::Kept => PendingWrites::Kept,
            UnflushedWrites::Torn => PendingWrites::Torn,
        });
    }
    let fault = Fault::new(description, move |hit, context| {
        for &host in &hit.hosts {
            context.world.set_pending_writes(host, writes);
        }
        let undo = stop_hosts(hit, how, context);
        for &host in &hit.hosts {
            context.world.set_pending_writes(host, None);
        }
        undo
    });
    let default_duration = (how == StopKind::ShutDown).then_some(REBOOT_TAKES);
    let target = (!hosts.hosts.is_empty()).then_some(hosts);
    let mut fault = Fault { hosts: target, default_duration, ..fault };
    // Even while its hosts are off, a disk can be lost, and a site can lose its other parts.
    if how != StopKind::Wipe && sites.is_empty() {
        fault = fault.needs_power();
    }
    for site in sites {
        fault = with_parts_of(site, fault, builder);
    }
    Some(fault)
}

/// Reads the hosts of a power cut, and appends to `sites` those that `on` names as a whole.
fn hosts_and_sites(
    builder: &mut PlanBuilder<'_>,
    on: &Item,
    sites: &mut Vec<SitePlan>,
) -> Option<HostTarget> {
    let site_in = |item: &Item| {
        let name = item.text()?.trim().strip_prefix("site ")?;
        Some(text_node(name.trim(), item.span))
    };
    if on.items().iter().all(|item| site_in(item).is_none()) {
        return builder.target(on);
    }
    let mut hosts = Vec::new();
    for item in on.items() {
        if let Some(name) = site_in(item) {
            let site = builder.site(&name)?;
            hosts.extend(&site.hosts);
            sites.push(site);
            continue;
        }
        let target = builder.target(item)?;
        if target.selection != Selection::All {
            let message = "a role or a random selection cannot be combined with a site";
            builder.report_error(item.span, message);
        }
        hosts.extend(target.hosts);
    }
    hosts.sort();
    hosts.dedup();
    Some(HostTarget { hosts, selection: Selection::All })
}

/// Stops the hosts of the occurrence `hit`, and keeps them off until the occurrence ends.
pub(super) fn stop_hosts(
    hit: &mut Occurrence,
    how: StopKind,
    context: &mut ActionContext<'_>,
) -> Undo {
    hit.silences_hosts(context.world);
    (hit.prevents_boot, hit.stops_hosts) = (true, true);
    for &host in &hit.hosts {
        match hit.until {
            Some(_) => context.keep_down(host),
            None => context.keep_down_indefinitely(host),
        }
        context.stop_by_fault(host, how);
    }
    Undo::by(|hit, context| {
        for &host in &hit.hosts {
            context.release_down(host);
        }
    })
}
