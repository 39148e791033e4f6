//! Scenario steps that act directly on a cluster's services, files and disks, bypassing the cluster
//! API.

use super::checkpointed_key;
use crate::host::admin::{ClusterWorld, ClusteredHost, at_service};
use crate::host::current::service;
use crate::host::events::ExitReason;
use crate::host::service::ClusterHost;
use crate::host::site::{ClusterSite, Clusters};
use crate::host::storage::own_path;
use crate::keys::describe::{describe_disks, describe_resource};
use crate::keys::grammar::{SelectorKeys, StartSwitch};
use crate::keys::keywords::ANY_CLUSTER;
use crate::keys::lowering::features::require_server_cluster;
use crate::keys::lowering::refs::{cluster_named, disk_named, one_cluster, resource_named};
use crate::keys::lowering::{signature_in, start_switches};
use crate::keys::plan::{ClusterPlanExt, ClusterRef};
use crate::machines::io::CLUSDB;
use crate::machines::node::ClusterNode;
use crate::machines::quorum;
use crate::machines::wire::{DiskId, ResourceId};
use winstorm_base::SimDuration;
use winstorm_language::diagnose::{Diagnostic, nearest};
use winstorm_language::document::{Entry, Item, Span, Table};
use winstorm_language::grammar::Kind::*;
use winstorm_language::grammar::{Kind, key};
use winstorm_language::parameters::keyword_enum;
use winstorm_language::{Keys, Spanned};
use winstorm_registry::KeyPath;
use winstorm_scenario::{
    ActionContext, DurationRange, HostTarget, Keyword, PlanBuilder, Selection, Step, amounts,
    keyword, table_keyword, unavailable_reason,
};
use winstorm_sim::shared::{BusChangeError, SharedBus, SharedDiskSpec, Signature};
use winstorm_sim::{HostId, HostState, StopKind, World};

/// The repair step keywords, most commonly used first.
pub(crate) const STEPS: &[Keyword<Step>] = &[
    keyword(
        key(
            "stop_cluster_service",
            Hosts,
            "Stops the cluster service gracefully on the given nodes.",
        ),
        "An administrator runs `net stop clussvc`. The node hands over its groups and leaves the \
         cluster.",
        |builder, entry| {
            let (_, nodes) = nodes_of(builder, &entry.node)?;
            let all = (nodes.selection == Selection::All).then(|| nodes.hosts.clone());
            let step =
                at_services(builder, nodes, "is stopped", why_not_running, |host, context| {
                    at_service(context.world, host, context.sched, ClusterHost::stop_service);
                });
            let Some(hosts) = all else { return Some(step) };
            Some(step.with_removal_check(move |world| !hosts.iter().any(|host| runs(*host, world))))
        },
    ),
    keyword(
        key(
            "start_cluster_service",
            Either(START_KINDS),
            "Starts the cluster service on the given nodes.",
        ),
        "An administrator runs `net start clussvc`, possibly with a switch that repairs the \
         quorum (KB 258078).",
        |builder, entry| start_service(builder, &entry.node),
    ),
    keyword(
        key("kill_cluster_service", Hosts, "Kills the cluster service process on the given nodes."),
        "The cluster service crashes, or an administrator ends it in Task Manager. The node does \
         not hand over its groups.",
        |builder, entry| {
            let (_, nodes) = nodes_of(builder, &entry.node)?;
            Some(at_services(builder, nodes, "is killed", why_not_running, |host, context| {
                at_service(context.world, host, context.sched, |service, cx| {
                    service.kill(ExitReason::Killed, cx)
                });
            }))
        },
    ),
    keyword(
        key(
            "hang_cluster_service",
            Either(HANG_KINDS),
            "Makes the cluster service hang on the given nodes.",
        ),
        "The cluster service is deadlocked. Its drivers keep sending heartbeats and renewing disk \
         reservations, so the other nodes detect no failure and do not take over (Q257901).",
        hang_service,
    ),
    keyword(
        key(
            "change_password",
            Either(ANY_CLUSTER),
            "Changes the password of the cluster service account.",
        ),
        "The password of the cluster service account is changed in the domain. A node whose \
         service restarts afterward can no longer join the running nodes (Q317232).",
        |builder, entry| {
            let node = &entry.node;
            let cluster = cluster_named(builder, Some(node), node.span)?;
            let name = &builder.plan.cluster(cluster).name;
            let description = format!("the password of the service account of {name} is changed");
            Some(Step::new(description, move |context| {
                let site = &mut context.world.shared_mut::<Clusters>().0[cluster.index()];
                site.account = site.account.wrapping_add(1);
            }))
        },
    ),
    keyword(
        key(
            "delete_file",
            Table(FileKeys::SPEC),
            "Deletes a cluster file, such as the quorum log.",
        ),
        "An administrator or a virus scanner removes files from the quorum disk.",
        delete_file,
    ),
    keyword(
        key(
            "damage_file",
            Table(FileKeys::SPEC),
            "Damages a cluster file, such as the quorum log.",
        ),
        "A bad sector, or a power cut in the middle of a write, leaves a file with corrupt \
         contents.",
        damage_file,
    ),
    keyword(
        key("replace_disk", Ref("disk"), "Replaces a shared disk with a new, empty disk."),
        "A failed shared disk is replaced. The cluster identifies disks by their signatures, so \
         it does not recognize the new disk (Q243195).",
        |builder, entry| {
            let (cluster, disk) = disk_named(builder, &entry.node)?;
            let name = describe_disks(builder, cluster, &[disk]);
            let description = format!("{name} is replaced with a new disk");
            let place = usize::from(disk.0);
            Some(Step::new(description, move |context| {
                let site = cluster.index();
                let spec = context.world.clusters()[site].spec().disks.get(place).copied();
                let replace = |bus: &mut SharedBus, now| {
                    let old = bus.signatures().nth(place);
                    let (old, spec) = old.zip(spec).ok_or(BusChangeError::NoSuchDisk)?;
                    let signature = Signature(old.0.wrapping_add(SIGNATURE_STEP));
                    bus.replace_disk(old, SharedDiskSpec { signature, ..spec }, now)
                };
                if let Err(error) = context.world.with_bus(site, replace, context.sched) {
                    context.note(format!("no effect: {error}"));
                }
            }))
        },
    ),
    table_keyword(
        key("set_signature", Table(SignatureKeys::SPEC), "Changes the signature of a shared disk."),
        "An administrator writes the old signature to the new disk with dumpcfg, so that the \
         cluster recognizes the disk.",
        set_signature,
    ),
    crate::keys::sql_server::STOP_SQL_SERVER,
    crate::keys::sql_server::START_SQL_SERVER,
];

/// The difference between the signatures of a new disk and the one that it replaces.
const SIGNATURE_STEP: u32 = 0x5A5A_0000;
/// The forms that the value of `start_cluster_service` can take: a table of options, or just the
/// nodes.
const START_KINDS: &[Kind] = &[Table(StartKeys::SPEC), Hosts];
const HANG_KINDS: &[Kind] = &[Table(HangKeys::SPEC), Hosts];

/// Hangs or resumes the cluster service of `host`.
fn set_hung(host: HostId, hung: bool, context: &mut ActionContext<'_>) {
    context.world.with(host, context.sched, |node: &mut ClusterHost, cx| node.hang(hung, cx));
}

fn runs(host: HostId, world: &World) -> bool {
    service(host, world).is_some()
}

/// Returns the reason why a host's cluster service cannot be acted on, or `None` if it is running.
fn why_not_running(host: HostId, world: &World) -> Option<&'static str> {
    match unavailable_reason(host, world) {
        None if !runs(host, world) => Some("is not running the cluster service"),
        reason => reason,
    }
}

/// Reads the target nodes of a step, which must all belong to one cluster.
fn nodes_of(builder: &mut PlanBuilder<'_>, node: &Item) -> Option<(ClusterRef, HostTarget)> {
    let target = builder.step_hosts(node)?;
    let cluster = one_cluster(builder, &target, node.span)?;
    Some((cluster, target))
}

/// Builds a step that runs `act` on the cluster service of each target node. `why_not` returns the
/// reason why the step has no effect on a node, or `None` if it has an effect.
fn at_services(
    builder: &PlanBuilder<'_>,
    nodes: HostTarget,
    how: &str,
    why_not: impl Fn(HostId, &World) -> Option<&'static str> + Copy + Send + Sync + 'static,
    act: impl Fn(HostId, &mut ActionContext<'_>) + Send + Sync + 'static,
) -> Step {
    let description =
        format!("the cluster service on {} {how}", builder.describer().target(&nodes));
    Step::new(description, move |context| {
        let hosts = context.targets(&nodes);
        context.note_no_effect(&hosts, why_not);
        for host in hosts {
            act(host, context);
        }
    })
}

#[derive(Keys)]
#[keys(table = "a cluster service start")]
struct StartKeys<'a> {
    /// The hosts to act on. Cluster nodes can also be selected as `quorum-owner`, `owner-of GROUP`,
    /// `both-nodes` or `all but owner-of GROUP`.
    #[key(required, kind = Hosts)]
    on: Option<&'a Item>,
    /// The command-line switches with which the service starts (KB 258078). Default: none.
    switches: Spanned<'a, Vec<StartSwitch>>,
    /// The nodes on which quorum is forced. A node that finds a running cluster
    /// joins it and counts its voters instead. Default: none.
    #[key(kind = Hosts)]
    force_quorum: Option<&'a Item>,
}

fn start_service(builder: &mut PlanBuilder<'_>, node: &Item) -> Option<Step> {
    let keys = StartKeys::read(node.keys());
    let on = if node.table().is_some() { keys.on? } else { node };
    let (cluster, nodes) = nodes_of(builder, on)?;
    let plan = builder.plan.cluster(cluster).clone();
    let switches = start_switches(builder, &plan, &keys.switches, keys.force_quorum);
    let with = crate::keys::describe::start_switches(&switches);
    let how = if with.is_empty() { "is started".into() } else { format!("is started with {with}") };
    // Windows has usually restarted the service by the time that an administrator reaches for a switch.
    let restarts_waiting = plan.config.is_failover_cluster() && !with.is_empty();
    let must_restart = move |host, world: &World| {
        restarts_waiting
            && crate::host::current::service(host, world)
                .is_some_and(|service| !service.is_member())
    };
    let why_not = move |host, world: &World| match unavailable_reason(host, world) {
        None if runs(host, world) && !must_restart(host, world) => {
            Some("is already running the cluster service")
        }
        reason => reason,
    };
    let step = at_services(builder, nodes, &how, why_not, move |host, context| {
        let must_restart = must_restart(host, context.world);
        at_service(context.world, host, context.sched, |service, cx| {
            if must_restart {
                service.kill(ExitReason::Killed, cx);
            }
            service.start_with(switches, cx)
        });
    });
    Some(step)
}

#[derive(Keys)]
#[keys(table = "a hung cluster service")]
struct HangKeys<'a> {
    /// The hosts to act on. Cluster nodes can also be selected as `quorum-owner`, `owner-of GROUP`,
    /// `both-nodes` or `all but owner-of GROUP`.
    #[key(required, kind = Hosts)]
    on: Option<&'a Item>,
    /// How long the service hangs. Default: until the service is killed.
    lasts: Option<DurationRange>,
}

fn hang_service(builder: &mut PlanBuilder<'_>, entry: &Entry) -> Option<Step> {
    let keys = HangKeys::read(entry.node.keys());
    let on = if entry.node.table().is_some() { keys.on? } else { &entry.node };
    let (_, nodes) = nodes_of(builder, on)?;
    let lasts = keys.lasts;
    let how = match lasts {
        Some(range) => format!("hangs for {}", amounts::drawn(range)),
        None => "hangs indefinitely".into(),
    };
    Some(at_services(builder, nodes, &how, why_not_running, move |host, context| {
        set_hung(host, true, context);
        watch_hang(host, context);
        if let Some(DurationRange { low, high }) = lasts {
            let at = context.now() + context.rng("lasts").duration(low, high);
            context.defer(at, host, move |context| set_hung(host, false, context));
        }
    }))
}

/// Stops `host` with bug check 0x9E when its cluster service has hung for too long, and restarts it. The step
/// does this for the cluster driver, because a service cannot stop its own host.
fn watch_hang(host: HostId, context: &mut ActionContext<'_>) {
    /// The time for the memory dump and the self-test. It is assumed to be that of the `reboot` fault.
    const RESTART_TAKES: SimDuration = SimDuration::from_secs(60);
    /// The interval at which a paused host is checked. Its driver acts only when it runs again.
    const PAUSE_POLL: SimDuration = SimDuration::from_secs(1);

    let (now, node) = (context.now(), context.world.host(host));
    let Some(due) = node.cluster().and_then(|service| service.bug_check_at) else { return };
    if now < due || node.state() == HostState::Paused {
        let next = if now < due { due } else { now + PAUSE_POLL };
        return context.defer(next, host, move |context| watch_hang(host, context));
    }
    context.keep_down(host);
    context.world.kill(host, StopKind::Crash, context.sched);
    context.defer(now + RESTART_TAKES, host, move |context| context.release_down(host));
}

#[derive(Keys)]
#[keys(table = "a signature change")]
struct SignatureKeys<'a> {
    /// The shared disk whose signature is changed.
    #[key(required, kind = Ref("disk"))]
    disk: Option<&'a Item>,
    /// The new signature, as eight hexadecimal digits.
    #[key(required, kind = Text)]
    signature: Option<&'a Item>,
}

fn set_signature(builder: &mut PlanBuilder<'_>, table: &Table) -> Option<Step> {
    let keys = SignatureKeys::read(table);
    let (cluster, disk) = disk_named(builder, keys.disk?)?;
    let signature = signature_in(builder, keys.signature?)?;
    let whose = describe_disks(builder, cluster, &[disk]);
    let description = format!("{whose} gets the signature {signature:08X}");
    Some(Step::new(description, move |context| {
        let sign = |bus: &mut SharedBus, now| {
            let old = bus.signatures().nth(usize::from(disk.0))?;
            bus.set_signature(old, Signature(signature), now).ok()
        };
        if context.world.with_bus(cluster.index(), sign, context.sched).is_none() {
            context.note("no effect: another disk has that signature");
        }
    }))
}

/// A function that receives a file's contents and returns the new contents. Returning `None`
/// removes the contents entirely.
type FileEdit = fn(Vec<u8>) -> Option<Vec<u8>>;

/// A function that finds the files that a step modifies. It returns the index of the shared disk
/// that holds the files, and their paths on that disk.
type FileLocator = Box<dyn Fn(&ClusterSite, &World) -> Option<(usize, Vec<String>)> + Send + Sync>;

#[derive(Keys)]
#[keys(table = "a cluster file")]
struct FileKeys<'a> {
    /// The file to change: `quorum-log`, `hive-checkpoint`, `checkpoint`, `clusdb`, or a path such
    /// as `Q:\MSCS\x`.
    #[key(required, kind = Text)]
    file: Option<&'a Item>,
    #[key(flatten)]
    selector: SelectorKeys<'a>,
    /// The resource whose checkpoint is changed. Required if `file` is `checkpoint`. Default: none.
    #[key(kind = Ref("resource"))]
    resource: Option<&'a Item>,
    /// The registry key whose checkpoint is changed, if `file` is `checkpoint`. Default: all
    /// checkpointed keys of the resource.
    #[key(kind = Text)]
    key: Option<&'a Item>,
    /// The nodes whose copy is changed, if `file` is `clusdb`. Default: all nodes.
    #[key(kind = Hosts)]
    on: Option<&'a Item>,
    /// How `damage_file` damages the file. An empty file is treated as missing.
    #[key(default = "damage")]
    how: Spanned<'a, Damage>,
}

/// The number of bytes that [`Damage::Corrupt`] inverts, starting in the middle of the file.
const CORRUPTED_BYTES: usize = 16;

/// The way in which `damage_file` changes a file.
#[derive(Copy, Clone, PartialEq)]
enum Damage {
    Corrupt,
    Truncate,
    Empty,
}

keyword_enum! { Damage {
    "damage" => Corrupt,
    "truncate" => Truncate,
    "empty" => Empty,
} }

fn delete_file(builder: &mut PlanBuilder<'_>, entry: &Entry) -> Option<Step> {
    let keys = FileKeys::read(entry.node.table()?);
    if let Some(how) = keys.how.item() {
        builder.report_error(how.span, "`how` does not apply to `delete_file`");
    }
    change_file(builder, &keys, entry.key_span, "is deleted", |_| None)
}

fn damage_file(builder: &mut PlanBuilder<'_>, entry: &Entry) -> Option<Step> {
    let keys = FileKeys::read(entry.node.table()?);
    match keys.how.value {
        Damage::Truncate => change_file(
            builder,
            &keys,
            entry.key_span,
            "is truncated to half its size",
            |mut bytes| {
                bytes.truncate(bytes.len() / 2);
                Some(bytes)
            },
        ),
        Damage::Empty => change_file(builder, &keys, entry.key_span, "is emptied", |_| None),
        Damage::Corrupt => {
            change_file(builder, &keys, entry.key_span, "is damaged", |mut bytes| {
                let middle = bytes.len() / 2;
                let end = (middle + CORRUPTED_BYTES).min(bytes.len());
                for byte in &mut bytes[middle..end] {
                    *byte = !*byte;
                }
                Some(bytes)
            })
        }
    }
}

/// Builds a step that applies `edit` to the file that `keys` names. `is` ends the step's
/// description, as in "is deleted".
fn change_file(
    builder: &mut PlanBuilder<'_>,
    keys: &FileKeys<'_>,
    span: Span,
    is: &str,
    edit: FileEdit,
) -> Option<Step> {
    let node = keys.file?;
    let text = node.text()?;
    if text == "checkpoint" {
        return change_checkpoint(builder, keys, node.span, is, edit);
    }

    let nodes = match keys.on {
        Some(on) if text == "clusdb" => Some(nodes_of(builder, on)?),
        _ => None,
    };
    let cluster = match &nodes {
        Some((cluster, _)) => *cluster,
        None => cluster_named(builder, keys.selector.cluster, span)?,
    };
    if ["quorum-log", "hive-checkpoint"].contains(&text) {
        require_quorum_files(builder, cluster, text, node.span);
    }
    let plan = builder.plan.cluster(cluster);
    let name = &plan.name;
    let (description, find): (String, FileLocator) = match text {
        "quorum-log" => {
            let log = vec![quorum::LOG.to_string()];
            let find =
                move |site: &ClusterSite, _: &World| Some((quorum_disk_index(site)?, log.clone()));
            (format!("the quorum log of {name}"), Box::new(find))
        }
        "hive-checkpoint" => {
            let find = |site: &ClusterSite, world: &World| {
                let place = quorum_disk_index(site)?;
                let disk = site.bus(world).signatures().nth(place)?;
                let names = site.bus(world).file_names(disk, "MSCS\\chk");
                Some((place, names.into_iter().max().into_iter().collect()))
            };
            (format!("the newest hive checkpoint of {name}"), Box::new(find))
        }
        "clusdb" => {
            let all = || HostTarget { hosts: plan.hosts.clone(), selection: Selection::All };
            let nodes = nodes.map_or_else(all, |(_, nodes)| nodes);
            let description = format!("CLUSDB on {} {is}", builder.describer().target(&nodes));
            return Some(Step::new(description, move |context| {
                for host in context.targets(&nodes) {
                    rewrite_clusdb(host, edit, context);
                }
            }));
        }
        path => {
            let letter = path.chars().next().unwrap_or(' ').to_ascii_uppercase();
            let disk = plan.config.disks.iter().position(|disk| disk.letter == letter);
            let (Some(disk), Some((_, path))) = (disk, path.split_once(":\\")) else {
                builder.out.add(unknown_file(text, node.span));
                return None;
            };
            let paths = vec![path.to_string()];
            let whose = describe_disks(builder, cluster, &[DiskId(disk as u16)]);
            (format!("{path} on {whose}"), Box::new(move |_, _| Some((disk, paths.clone()))))
        }
    };
    Some(tamper(cluster, format!("{description} {is}"), find, edit))
}

/// Like [`change_file`], for the files of a resource's registry checkpoints.
fn change_checkpoint(
    builder: &mut PlanBuilder<'_>,
    keys: &FileKeys<'_>,
    span: Span,
    is: &str,
    edit: FileEdit,
) -> Option<Step> {
    let Some(of) = keys.resource else {
        builder.out.refuse(span, "`checkpoint` requires a resource", "add `resource`");
        return None;
    };
    let (cluster, resource) = resource_named(builder, of)?;
    require_quorum_files(builder, cluster, "checkpoint", span);
    let key = checkpointed_key(builder, cluster, resource, keys.key)?;

    let which = key.as_ref().map_or("every key".to_string(), |key| format!("`{key}`"));
    let whose = describe_resource(builder, cluster, resource);
    let description = format!("the checkpoint of {which} of {whose} {is}");
    let find: FileLocator = Box::new(move |site, world| {
        Some((quorum_disk_index(site)?, checkpoints(resource, key.as_deref(), site, world)))
    });
    Some(tamper(cluster, description, find, edit))
}

fn require_quorum_files(
    builder: &mut PlanBuilder<'_>,
    cluster: ClusterRef,
    file: &str,
    span: Span,
) {
    let version = builder.plan.cluster(cluster).config.profile.version;
    require_server_cluster(
        builder,
        span,
        file,
        "everything is stored in each node's `clusdb`",
        version,
    );
}

fn unknown_file(text: &str, span: Span) -> Diagnostic {
    let known = ["quorum-log", "hive-checkpoint", "checkpoint", "clusdb"];
    let near = nearest(text, known.into_iter());
    let known = known.join(", ");
    let message = format!("`{text}` is not a cluster file");
    let help = format!("write {known}, or a path on a shared disk such as Q:\\MSCS\\quolog.log");
    Diagnostic::new(span, message).suggest(near).help(help)
}

/// Edits a node's local copy of the cluster database.
fn rewrite_clusdb(host: HostId, edit: FileEdit, context: &ActionContext<'_>) {
    let system = context.world.host(host).system().expect("a cluster node has a system");
    let disk = system.disk();
    let path = own_path(CLUSDB);
    match edit(disk.read_file(&path).ok().flatten().unwrap_or_default()) {
        // A full or failed disk rejects this write like any other.
        Some(bytes) => _ = disk.replace_file(&path, &bytes),
        None => disk.remove_file(&path),
    }
    disk.submit(context.now());
}

/// Builds a step that edits files on a shared disk.
fn tamper(cluster: ClusterRef, description: String, find: FileLocator, edit: FileEdit) -> Step {
    Step::new(description, move |context| {
        let site = &context.world.clusters()[cluster.index()];
        let (place, paths) = find(site, context.world).unwrap_or_default();
        if paths.is_empty() {
            context.note("no effect: no shared disk has the file");
        }
        let rewrite = |bus: &mut SharedBus, _| {
            // A cluster with a local quorum or a majority node set may have no shared disk.
            let Some(disk) = bus.signatures().nth(place) else { return };
            for path in paths {
                bus.tamper(disk, &path, edit);
            }
        };
        context.world.with_bus(cluster.index(), rewrite, context.sched);
    })
}

/// Returns the index of the quorum disk on the bus.
fn quorum_disk_index(site: &ClusterSite) -> Option<usize> {
    site.spec().config.quorum_disk().map(|disk| usize::from(disk.0))
}

/// Returns the paths of a resource's registry checkpoint files. If `key` is given, only the file
/// for that registry key is returned.
fn checkpoints(
    resource: ResourceId,
    key: Option<&str>,
    site: &ClusterSite,
    world: &World,
) -> Vec<String> {
    // Any node's database will do, because checkpoint numbers and names are the same in all of
    // them.
    let database = site.spec().hosts.iter().find_map(|&host| service(host, world));
    let Some(database) = database.map(ClusterNode::database) else { return Vec::new() };
    let wanted = key.and_then(|key| KeyPath::parse(key).ok());
    let all = database.checkpoints(resource).into_iter();
    all.filter(|(_, key)| wanted.as_ref().is_none_or(|wanted| wanted == key))
        .map(|(number, _)| database.checkpoint_file(resource, number))
        .collect()
}
