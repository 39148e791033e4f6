//! Cluster faults, which affect network adapters, the shared bus and its disks, resource monitors
//! and applications.

use super::describe::{describe_disks, describe_resource};
use super::keywords::ANY_CLUSTER;
use super::lowering::features::require_version;
use super::lowering::refs::{
    all_named, cluster_named, disk_named, network_named, node_target, resource_named,
};
use super::plan::{ClusterPlanExt, ClusterRef};
use crate::host::admin::{ClusterWorld, ClusteredHost};
use crate::host::current::{owner_host_of, state_of};
use crate::host::resources::can_crash;
use crate::host::service::ClusterHost;
use crate::machines::config::ResourceKind;
use crate::machines::io::{ResourceEvent, ResourceState};
use crate::machines::profile::ClusterVersion;
use crate::machines::wire::DiskId;
use winstorm_base::{ActorId, Odds, SortedMap};
use winstorm_language::Keys;
use winstorm_language::document::{Entry, Item};
use winstorm_language::grammar::Kind::*;
use winstorm_language::grammar::{Kind, key};
use winstorm_language::parameters::keyword_enum;
use winstorm_scenario::{
    ActionContext, DiskImpairment, Fault, HostTarget, Keyword, Occurrence, PlanBuilder, Selection,
    SiteFailure, SitePlan, Undo, keyword, off_already,
};
use winstorm_sim::HostState;
use winstorm_sim::net::{Impairment, RuleEffect, RuleScope};
use winstorm_sim::shared::{BusFault, Initiator, MediaError, Signature};

/// The cluster fault keywords, most commonly used first.
pub(crate) const FAULTS: &[Keyword<Fault>] = &[
    keyword(
        key(
            "cut_network",
            Either(CUT_KINDS),
            "Disconnects the nodes' adapters on a cluster network, in one or both directions.",
        ),
        "A network cable is unplugged, or a switch port fails. Some adapters fail in only one \
         direction: they send but do not receive, or the reverse.",
        |builder, entry| cut_network(builder, &entry.node),
    ),
    keyword(
        key(
            "bus_reset",
            Either(ANY_CLUSTER),
            "Resets the shared bus, which clears every disk reservation.",
        ),
        "A SCSI adapter resets the shared bus after an error. All disk reservations are cleared, \
         and each owner must reserve its disks again before another node does.",
        |builder, entry| {
            let cluster = cluster_named(builder, Some(&entry.node), entry.key_span)?;
            warn_without_disks(builder, cluster);
            let site = cluster.index();
            let description = format!("the bus of {} is reset", builder.plan.clusters()[site].name);
            let fault = Fault::new(description, move |_, context| {
                let mut hosts = context.world.clusters()[site].spec().hosts.iter();
                let up = hosts.position(|&host| context.world.host(host).state() == HostState::On);
                if let Some(node) = up {
                    context.world.reset_bus_by_fault(site, Initiator(node as u8), context.sched);
                }
                Undo::NOTHING
            });
            Some(fault.instantaneous())
        },
    ),
    keyword(
        key("cable_pulled", Hosts, "Disconnects nodes from the shared disks."),
        "The cable between a node and the shared disks comes loose. The node keeps running but \
         cannot access any shared disk.",
        |builder, entry| {
            let (cluster, nodes) = node_target(builder, &entry.node)?;
            warn_without_disks(builder, cluster);
            let who = builder.describer().clause(&nodes, ["is", "are"]);
            let description = format!("{who} disconnected from the shared disks");
            let fault = Fault::new(description, move |hit, context| {
                pull_cables(cluster, hit, true, context);
                Undo::by(move |hit, context| {
                    if off_already(&hit.hosts, context.world).is_none() {
                        // The node was powered on during the fault, so the fault had an effect.
                        hit.no_effect_reason = None;
                    }
                    pull_cables(cluster, hit, false, context);
                })
            });
            let fault = Fault { hosts: Some(nodes), ..fault }.needs_power();
            Some(fault.with_facts(vec![PullsDiskCable]))
        },
    ),
    keyword(
        key("disk_failed", Refs("disk"), "Makes shared disks fail for every node."),
        "A shared disk, or the whole disk array, fails, and no node can access it.",
        |builder, entry| {
            disks(builder, &entry.node, FAILS, None, |disk, failed| {
                Some(BusFault::DiskFailed { disk, failed })
            })
        },
    ),
    keyword(
        key(
            "dirty_volume",
            Refs("disk"),
            "Marks volumes as dirty, so that the next mount runs chkdsk.",
        ),
        "A volume was not dismounted cleanly. The next node that mounts it runs chkdsk first, \
         which can take hours, and the group stays unavailable until then.",
        |builder, entry| {
            let fault = disks(builder, &entry.node, "is marked dirty", None, |disk, is_active| {
                is_active.then_some(BusFault::Media { disk, error: MediaError::Dirty })
            })?;
            let description = format!("the volume of {}", fault.description);
            Some(Fault { description, ..fault }.instantaneous())
        },
    ),
    keyword(
        key("monitor_dies", Ref("resource"), "Crashes the resource monitor that hosts a resource."),
        "The process that monitors cluster resources (resrcmon.exe) crashes, and the programs \
         that it started end with it.",
        |builder, entry| {
            let (cluster, id) = resource_named(builder, &entry.node)?;
            let resource = describe_resource(builder, cluster, id);
            let description = format!("the resource monitor of {resource} crashes");
            let fault = Fault::new(description, move |hit, context| {
                let site = &context.world.clusters()[cluster.index()];
                if let Some(host) = owner_host_of(id, site, context.world) {
                    context.world.with(host, context.sched, |node: &mut ClusterHost, cx| {
                        node.kill_monitor(id, cx)
                    });
                    hit.hosts.push(host);
                } else {
                    hit.no_effect_reason = Some("no node owns the resource");
                }
                Undo::NOTHING
            });
            Some(fault.instantaneous())
        },
    ),
    super::sql_server::SQL_SERVER_HANGS,
    keyword(
        key(
            "health_check_hangs",
            Ref("resource"),
            "Makes the next health check of a resource hang.",
        ),
        "A resource waits forever for a server or a driver. After `deadlock_timeout`, a failover cluster \
         ends the host process (rhs.exe), with all other resources in it.",
        health_check_hangs,
    ),
    keyword(
        key(
            "application_crash",
            Ref("resource"),
            "Crashes the application of a resource on the node that has it.",
        ),
        "A clustered program, service or share ends unexpectedly. The restart policy of its resource \
         decides what follows.",
        |builder, entry| application_fault(builder, &entry.node, false),
    ),
    keyword(
        key(
            "application_broken",
            Ref("resource"),
            "Crashes the application of a resource, and makes every start on the same node fail at once.",
        ),
        "An update has damaged the installation on one node. The other nodes can still run the \
         application.",
        |builder, entry| application_fault(builder, &entry.node, true),
    ),
];

/// The value of `cut_network`: a table, or a network name alone.
const CUT_KINDS: &[Kind] = &[Table(CutKeys::SPEC), Ref("network")];

/// The name of the counter that tracks how many active faults have disconnected a host's adapter.
/// The adapter is reconnected only when the last of these faults ends.
const ADAPTER: &str = "adapter";

#[derive(Keys)]
#[keys(table = "a network cut")]
struct CutKeys<'a> {
    /// The cluster network to cut.
    #[key(required, kind = Ref("network"))]
    network: Option<&'a Item>,
    /// The nodes whose adapters are disconnected. Default: all nodes.
    #[key(kind = Hosts)]
    nodes: Option<&'a Item>,
    /// The direction in which packets are dropped, as seen from the node. With `in` or `out`, the adapter is
    /// deaf or mute, but keeps its link.
    #[key(default = "both")]
    way: Direction,
}

/// The direction of the packets that a cut drops, as seen from the node.
#[derive(Copy, Clone, PartialEq)]
enum Direction {
    Both,
    Out,
    In,
}

keyword_enum! { Direction {
    "both" => Both,
    "out" => Out,
    "in" => In,
} }

fn cut_network(builder: &mut PlanBuilder<'_>, node: &Item) -> Option<Fault> {
    let keys = CutKeys::read(node.keys());
    let name = if node.table().is_some() { keys.network? } else { node };
    let (cluster, network) = network_named(builder, name)?;
    let nodes = match keys.nodes {
        Some(node) => {
            let (other, nodes) = node_target(builder, node)?;
            if other != cluster {
                builder.report_error(node.span, "these nodes belong to another cluster");
            }
            nodes
        }
        None => {
            let plan = builder.plan.cluster(cluster);
            let mut hosts = Vec::new();
            for (&host, node) in plan.hosts.iter().zip(&plan.config.nodes) {
                if node.addresses.get(usize::from(network.0)).is_some_and(Option::is_some) {
                    hosts.push(host);
                }
            }
            HostTarget { hosts, selection: Selection::All }
        }
    };
    let (is, scope): (_, Option<fn(ActorId, _) -> RuleScope>) = match keys.way {
        Direction::Out => ("can receive but not send", Some(RuleScope::Sent)),
        Direction::In => ("can send but not receive", Some(RuleScope::Received)),
        Direction::Both => ("cannot send or receive", None),
    };
    let plan = builder.plan.cluster(cluster);
    let name = &plan.config.networks[usize::from(network.0)].name;
    let description = format!("{} {is} on network {name}", builder.describer().target(&nodes));
    let fault = Fault::new(description, move |hit, context| {
        let subnet =
            context.world.clusters()[cluster.index()].spec().subnets[usize::from(network.0)];
        let Some(scope) = scope else {
            hit.unplugs_from = Some(subnet);
            hit.silences_hosts(context.world);
            return hit.for_each_host(context, move |host, begins, context| {
                if context.hold(host, ADAPTER, u32::from(network.0), begins) {
                    context.world.with(host, context.sched, |node: &mut ClusterHost, cx| {
                        node.set_adapter(network, !begins, cx)
                    });
                }
            });
        };
        let how = Impairment::Loss(Odds { numerator: 1, denominator: 1 });
        for host in hit.hosts.clone() {
            let effect =
                RuleEffect::Impair { scope: scope(ActorId(host.0), subnet), impairment: how };
            hit.add_rule(&format!("/{}", host.0), effect, context);
        }
        Undo::NOTHING
    });
    Some(Fault { hosts: Some(nodes), ..fault })
}

fn health_check_hangs(builder: &mut PlanBuilder<'_>, entry: &Entry) -> Option<Fault> {
    let (cluster, id) = resource_named(builder, &entry.node)?;
    let version = builder.plan.cluster(cluster).config.profile.version;
    require_version(builder, entry.key_span, &entry.key, ClusterVersion::W2008R2, version);
    if matches!(builder.plan.cluster(cluster).kind(id), ResourceKind::PhysicalDisk { .. }) {
        let message = "the health check of a disk is not simulated";
        builder.out.refuse(entry.node.span, message, "use `slow_disk` or `disk_failed`");
    }
    let description =
        format!("the health check of {} hangs", describe_resource(builder, cluster, id));
    let fault = Fault::new(description, move |hit, context| {
        let site = &context.world.clusters()[cluster.index()];
        if let Some(host) = owner_host_of(id, site, context.world)
            && state_of(id, site, context.world) == Some(ResourceState::Online)
            && context.world.host(host).state() == HostState::On
        {
            context.world.with(host, context.sched, |node: &mut ClusterHost, cx| {
                node.report_to_service(id, ResourceEvent::HealthCheckHangs);
                node.drain(cx);
            });
            hit.hosts.push(host);
        } else {
            hit.no_effect_reason = Some("the resource is not online");
        }
        Undo::NOTHING
    });
    Some(fault.instantaneous())
}

/// The key under which the active faults that keep a resource from starting on a host are counted.
const BROKEN: &str = "application broken";

fn application_fault(
    builder: &mut PlanBuilder<'_>,
    item: &Item,
    prevents_start: bool,
) -> Option<Fault> {
    let (cluster, id) = resource_named(builder, item)?;
    let name = describe_resource(builder, cluster, id);
    if !can_crash(builder.plan.cluster(cluster).kind(id)) {
        let hint = "use the step `fail_resource`";
        builder.out.refuse(item.span, format!("{name} is not an application"), hint);
    }
    let sequel = if prevents_start { " and cannot start on its node" } else { "" };
    let fault = Fault::new(format!("{name} crashes{sequel}"), move |hit, context| {
        let site = &context.world.clusters()[cluster.index()];
        let Some(host) = owner_host_of(id, site, context.world) else {
            hit.no_effect_reason = Some("no node owns the resource");
            return Undo::NOTHING;
        };
        hit.hosts.push(host);
        let mut undo = Undo::NOTHING;
        if prevents_start {
            undo = hit.for_each_host(context, move |host, begins, context| {
                if context.hold(host, BROKEN, u32::from(id.0), begins) {
                    context.world.with(host, context.sched, |node: &mut ClusterHost, _| {
                        if begins { node.broken.insert(id) } else { node.broken.remove(&id) }
                    });
                }
            });
        }
        let owner = context.world.host(host);
        if owner.state() == HostState::On && owner.cluster().is_some_and(|node| node.runs(id)) {
            context.world.with(host, context.sched, |node: &mut ClusterHost, cx| {
                node.crash_application(id, cx)
            });
        } else if !prevents_start {
            hit.no_effect_reason = Some("where the application is not running");
        }
        undo
    });
    Some(if prevents_start { fault } else { fault.instantaneous() })
}

/// The key under which active faults that pull a host's cable to the shared disks are counted. The
/// cable is reconnected only when the last overlapping fault ends.
const CABLE: &str = "cable";

fn pull_cables(cluster: ClusterRef, hit: &Occurrence, out: bool, context: &mut ActionContext<'_>) {
    for host in &hit.hosts {
        if !context.hold(*host, CABLE, 0, out) {
            continue;
        }
        let hosts = &context.world.clusters()[cluster.index()].spec().hosts;
        if let Some(node) = hosts.iter().position(|node| *node == *host) {
            let fault = BusFault::NodeCable { node: Initiator(node as u8), out };
            context.world.bus_fault(cluster.index(), &fault, context.sched);
        }
    }
}

/// Records in the plan that a fault acts on this shared disk.
#[derive(PartialEq, Eq)]
pub(crate) struct AffectedDisk(pub ClusterRef, pub DiskId);

/// Records in the plan that a fault disconnects the nodes that it hits from the shared disks.
pub(crate) struct PullsDiskCable;

fn warn_without_disks(builder: &mut PlanBuilder<'_>, cluster: ClusterRef) {
    builder.warn_no_effect_if(move |builder| {
        let plan = builder.plan.cluster(cluster);
        let message = format!("this fault has no effect: `{}` has no shared disks", plan.name);
        plan.disks.is_empty().then_some((message, "use `slow_disk` or `full_disk` for local disks"))
    });
}

/// Builds a `slow_disk` or `full_disk` fault for the shared disks that `node` names.
pub(super) fn impair_disks(
    builder: &mut PlanBuilder<'_>,
    node: &Item,
    impairment: DiskImpairment,
) -> Option<Fault> {
    let fills = impairment == DiskImpairment::Full;
    disks(builder, node, &impairment.to_string(), Some(impairment), move |disk, full| {
        fills.then_some(BusFault::DiskFull { disk, full })
    })
}

/// See [`Setup::fail_site`](winstorm_scenario::Setup::fail_site).
pub(super) fn fail_disks_with_site(
    site: &SitePlan,
    failure: SiteFailure,
    begins: bool,
    context: &mut ActionContext<'_>,
) {
    let plan = context.plan;
    for (id, cluster) in (0..).map(ClusterRef).zip(plan.clusters()) {
        for index in 0..cluster.disks.len() {
            let Some(own_site) = cluster.site_of_disk(index, plan) else { continue };
            let is_inside = *own_site == site.name;
            let disk = DiskId(index as u16);
            match failure {
                SiteFailure::PowerCut if is_inside => {
                    let fault = |disk, failed| Some(BusFault::DiskFailed { disk, failed });
                    change_disk(id, disk, FAILS, begins, context, fault);
                }
                SiteFailure::PowerCut => {}
                SiteFailure::CutOff => {
                    for (node, &host) in (0..).map(Initiator).zip(&cluster.hosts) {
                        if site.has_host(host) != is_inside {
                            let effect = format!("is cut off from {}", plan.name_of(host));
                            let fault = |disk, out| Some(BusFault::Path { node, disk, out });
                            change_disk(id, disk, &effect, begins, context, fault);
                        }
                    }
                }
            }
        }
    }
}

/// The effect of `disk_failed`, and of a power cut in the site of a disk.
const FAILS: &str = "fails";

/// The number of active faults of shared disks, by cluster index, disk and effect.
#[derive(Clone, Default)]
struct ActiveDiskFaults(SortedMap<(usize, DiskId, String), u32>);

/// Builds a fault that affects shared disks of one cluster. `effect` completes its description.
///
/// Faults with the same effect may overlap. Whenever one begins or ends, `fault` is told whether any is
/// active, and returns the change to apply to the disk.
fn disks(
    builder: &mut PlanBuilder<'_>,
    node: &Item,
    effect: &str,
    impairment: Option<DiskImpairment>,
    fault: impl Fn(Signature, bool) -> Option<BusFault> + Copy + Send + Sync + 'static,
) -> Option<Fault> {
    let (cluster, disks) = all_named(builder, "disk", node, disk_named)?;
    let description = format!("{} {effect}", describe_disks(builder, cluster, &disks));
    let effect = effect.to_string();
    let affected = disks.iter().map(|&disk| AffectedDisk(cluster, disk)).collect();
    let built = Fault::new(description, move |hit, context| {
        let disks = disks.clone();
        let effect = effect.clone();
        if let Some(impairment) = impairment {
            for disk in &disks {
                let platter =
                    context.world.bus(cluster.index()).platters().nth(usize::from(disk.0));
                hit.impairs_disk(
                    platter.expect("each disk is on the bus").0,
                    impairment,
                    context.now(),
                );
            }
        }

        let set_all = move |begins, context: &mut ActionContext<'_>| {
            for disk in &disks {
                change_disk(cluster, *disk, &effect, begins, context, fault);
            }
        };
        set_all(true, context);
        Undo::by(move |_, context| set_all(false, context))
    });
    Some(built.with_facts(affected))
}

/// Counts the start or end of a fault with this `effect`, and applies the change that `fault` returns when it
/// is told whether any such fault is active.
fn change_disk(
    cluster: ClusterRef,
    disk: DiskId,
    effect: &str,
    begins: bool,
    context: &mut ActionContext<'_>,
    fault: impl Fn(Signature, bool) -> Option<BusFault>,
) {
    let all = &mut context.world.shared_mut::<ActiveDiskFaults>().0;
    let active = all.entry((cluster.index(), disk, effect.into())).or_default();
    *active = if begins { *active + 1 } else { *active - 1 };
    let is_active = *active > 0;
    // Look up the current signature, which may have changed since setup.
    let signature = context.world.bus(cluster.index()).signatures().nth(usize::from(disk.0));
    if let Some(fault) = signature.and_then(|disk| fault(disk, is_active)) {
        context.world.bus_fault(cluster.index(), &fault, context.sched);
    }
}
