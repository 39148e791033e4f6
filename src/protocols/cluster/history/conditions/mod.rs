//! The scenario conditions that can be asserted about clusters.
//!
//! Each entry of [`CONDITIONS`] reads its keys while the scenario loads, and returns a
//! [`Condition`] whose closures run during the simulation. Most use [`on_state`], which evaluates a
//! predicate again only after the events that [`may_change_state`] accepts. A predicate that reads
//! other state needs its own filter, like that of [`checkpoint_condition`]. The [`Subject`] of a
//! condition tells the investigator what to explain if the condition fails.

pub(super) mod intervals;
pub(crate) mod replicas;

use super::questions::{ClusterCheck, Subject};
use super::recorder::observed;
use crate::host::admin::{ClusterWorld, ClusteredHost};
use crate::host::current::{
    self, GroupState, at_owner, crashed_resource, group_serves, group_state, is_service_exit,
    member_service, name_of, nodes_that_are_up, owner_host_of, owner_impediment, resource,
    serves_on, state_of,
};
use crate::host::events::ClusterProtocolEvent;
use crate::host::service::ClusterHost;
use crate::host::site::ClusterSite;
use crate::host::storage::own_path;
use crate::keys::describe::{describe_group, describe_resource, describe_votes, node_names};
use crate::keys::grammar::SelectorKeys;
use crate::keys::keywords::ANY_CLUSTER;
use crate::keys::lowering::features::require_version;
use crate::keys::lowering::refs::{
    all_named, cluster_named, group_named, node_target, read_member, resource_named,
};
use crate::keys::lowering::{node_list, node_of};
use crate::keys::plan::{ClusterPlanExt, ClusterRef};
use crate::keys::steps::checkpointed_key;
use crate::machines::io::{ClusterObservation, ResourceState};
use crate::machines::profile::ClusterVersion;
use crate::machines::wire::{GroupId, NodeId, ResourceId, Weights};
use intervals::{
    DowntimeKeys, LostChangesKeys, downtime, lost_changes, no_violation, violation_condition,
};
use winstorm_base::{SortedSet, try_map};
use winstorm_language::document::{Entry, Item, Span, Table};
use winstorm_language::grammar::Kind::*;
use winstorm_language::grammar::{Kind, key};
use winstorm_language::{Keys, Spanned, values};
use winstorm_registry::{Caller, EVERYONE, KeyPath};
use winstorm_scenario::observation::serving::Hung;
use winstorm_scenario::{
    Condition, CountRange, DependsOnHistory, Keyword, Offenders, PlanBuilder, View, WorldPlan,
    amounts, hosts_by_name, keyword, table_keyword,
};
use winstorm_sim::{Host, HostEventKind, HostId, HostState, World};

/// The cluster condition keywords, most commonly used first.
pub(crate) const CONDITIONS: &[Keyword<Condition>] = &[
    keyword(
        key("group_online", Either(ONLINE), ONLINE_DOC),
        "The application that users need is available on one of the nodes.",
        |builder, entry| group_is_online(builder, &entry.node),
    ),
    table_keyword(
        key("group_owner", Table(GroupOwnerKeys::SPEC), "The given node owns the given group."),
        "Cluster Administrator shows this node as the owner of the group.",
        group_owner,
    ),
    table_keyword(
        key("resource_state", Table(ResourceStateKeys::SPEC), "A resource is in the given state."),
        "Cluster Administrator shows this state in the \"State\" column. A resource stays online if \
         its clients cannot reach it; `group_online` tests that too.",
        resource_state,
    ),
    replicas::REPLICA_STATE,
    table_keyword(
        key(
            "resources_online",
            Table(ResourcesOnlineKeys::SPEC),
            "The number of online resources in a group is within the given limits.",
        ),
        "A large group, such as a file server with a thousand shares, comes online gradually. \
         This condition checks how far it has progressed.",
        resources_online,
    ),
    keyword(
        key("one_owner", Either(ANY_CLUSTER), "No group is owned by two nodes at once."),
        "Two computers must never both believe that they own the same disk, because they would \
         corrupt its data.",
        one_owner,
    ),
    keyword(
        key("cluster_formed", Either(ANY_CLUSTER), "A node has formed the cluster."),
        "At least one node is running and has the quorum, so the cluster exists.",
        cluster_formed,
    ),
    keyword(
        key(
            "nodes_up",
            Table(NodesUpKeys::SPEC),
            "The given nodes, or the given number of nodes, are up in a cluster.",
        ),
        "Cluster Administrator shows these nodes without a red cross.",
        |builder, entry| nodes_up(builder, entry.node.table()?, entry.key_span),
    ),
    table_keyword(
        key(
            "votes",
            Table(VotesKeys::SPEC),
            "A failover cluster is running, and exactly these nodes have a vote.",
        ),
        "`Get-ClusterNode` shows a `DynamicWeight` of 1 for these nodes.",
        votes,
    ),
    table_keyword(
        key("checkpoint_equals", Table(CheckpointEqualsKeys::SPEC), CHECKPOINT_DOC),
        "If the owner failed now, another node would start the program with the same settings.",
        checkpoint_condition,
    ),
    keyword(
        key(
            "lost_changes",
            Table(LostChangesKeys::SPEC),
            "The number of lost changes to checkpointed registry keys is within the given limits.",
        ),
        "A setting was changed, but no node has the change after a failover.",
        |builder, entry| lost_changes(builder, entry.node.table()?, entry.key_span),
    ),
    table_keyword(
        key(
            "downtime",
            Table(DowntimeKeys::SPEC),
            "The longest downtime of a group is within the given limits.",
        ),
        "This is the longest continuous time for which users could not use the application.",
        downtime,
    ),
    keyword(
        key(
            "no_violation",
            Either(ANY_CLUSTER),
            "No cluster invariant is violated during the period.",
        ),
        "Whichever components fail, the cluster keeps its safety guarantees.",
        |builder, entry| {
            let cluster = cluster_named(builder, Some(&entry.node), entry.key_span)?;
            Some(no_violation(builder, cluster, Vec::new()))
        },
    ),
    keyword(
        key(
            "violation_only",
            Either(VIOLATION_ONLY),
            "No cluster invariant is violated, except as a result of the listed known Windows \
             bugs.",
        ),
        "The Windows version has a known bug, and nothing else goes wrong.",
        violation_only,
    ),
    keyword(
        key("violation_seen", Either(SEEN), SEEN_DOC),
        "The known bug occurs as its Knowledge Base article describes.",
        violation_seen,
    ),
];

const ONLINE_DOC: &str = "The given groups are online: each has resources, and all of those \
     resources are online on a node that is neither paused nor unreachable.";
const CHECKPOINT_DOC: &str =
    "The saved registry checkpoints of a resource match the registry of its owner.";
const SEEN_DOC: &str = "A known Windows bug, such as Q289863, has caused an invariant violation.";
/// The forms that the value of `group_online` may take: a table, or just the names of groups.
const ONLINE: &[Kind] = &[Table(GroupOnlineKeys::SPEC), Refs("group")];
/// The value of `violation_only`: a list of articles, or a table that also names the cluster.
const VIOLATION_ONLY: &[Kind] = &[List(&Text), Table(ViolationOnlyKeys::SPEC)];
/// The value of `violation_seen`: an article, or a table that also names the cluster.
const SEEN: &[Kind] = &[Text, Table(ViolationSeenKeys::SPEC)];

fn one_owner(builder: &mut PlanBuilder<'_>, entry: &Entry) -> Option<Condition> {
    let cluster = cluster_named(builder, Some(&entry.node), entry.key_span)?;
    let description = format!("no group of {} has two owners", builder.plan.cluster(cluster).name);
    let holds = |site: &ClusterSite, world: &World| contested(site, world).is_none();
    let describe = |site: &ClusterSite, view: &View<'_>| {
        let (group, owners) = contested(site, view.world)?;
        let name = &site.spec().config.groups[usize::from(group.0)].name;
        Some(format!("{name} is owned by {}", hosts_by_name(view.plan, &owners)))
    };
    let condition = on_state(builder, cluster, Subject::OneOwner, description, holds, describe);
    Some(condition.only_while(move |view| observed(cluster, view).membership.was_formed))
}

fn cluster_formed(builder: &mut PlanBuilder<'_>, entry: &Entry) -> Option<Condition> {
    let cluster = cluster_named(builder, Some(&entry.node), entry.key_span)?;
    let description = format!("cluster {} is formed", builder.plan.cluster(cluster).name);
    let subject = Subject::Members(Vec::new(), CountRange { at_least: Some(1), at_most: None });
    let holds = |site: &ClusterSite, world: &World| nodes_that_are_up(site, world).next().is_some();
    let condition = on_state(builder, cluster, subject, description, holds, |_, _| None);
    // List no hosts, because this condition is meaningful even for nodes that never started.
    Some(Condition { about: Vec::new(), ..condition })
}

#[derive(Keys)]
#[keys(table = "a group owner condition")]
struct GroupOwnerKeys<'a> {
    /// The cluster group to check.
    #[key(required, kind = Ref("group"))]
    group: Option<&'a Item>,
    /// The node that must own the group.
    #[key(required, kind = Ref("host"))]
    node: Option<&'a Item>,
}

fn group_owner(builder: &mut PlanBuilder<'_>, table: &Table) -> Option<Condition> {
    let keys = GroupOwnerKeys::read(table);
    let (cluster, group) = group_named(builder, keys.group?)?;
    let node = read_member(builder, cluster, keys.node?)?;
    let owner = node_names(builder, cluster, &[node]);
    let description = format!("{owner} owns {}", describe_group(builder, cluster, group));
    let holds = move |site: &ClusterSite, world: &World| {
        site.owner(group) == Some(node)
            && site.host(node).is_some_and(|host| world.host(host).state() != HostState::Paused)
    };
    let describe = move |site: &ClusterSite, view: &View<'_>| {
        let state = owner_impediment(group, site, view.world);
        let state = state.map_or(String::new(), |state| format!(", which is {state}"));
        Some(format!("the owner is {}{state}", node_name(site, site.owner(group), view)))
    };
    Some(on_state(builder, cluster, Subject::Owner(group, node), description, holds, describe))
}

#[derive(Keys)]
#[keys(table = "a resource state condition")]
struct ResourceStateKeys<'a> {
    /// The cluster resource to check.
    #[key(required, kind = Ref("resource"))]
    resource: Option<&'a Item>,
    /// The state that the resource must be in.
    #[key(required)]
    state: Option<ResourceState>,
}

fn resource_state(builder: &mut PlanBuilder<'_>, table: &Table) -> Option<Condition> {
    let keys = ResourceStateKeys::read(table);
    let (cluster, id) = resource_named(builder, keys.resource?)?;
    let wanted = keys.state?;
    let name = describe_resource(builder, cluster, id);
    let description = format!("{name} is {}", describe_state(wanted));
    let holds = move |site: &ClusterSite, world: &World| {
        shown_state(id, site, world).unwrap_or(ResourceState::Offline) == wanted
    };
    let describe = move |site: &ClusterSite, view: &View<'_>| {
        let name = name_of(id, site, view.world);
        Some(match (resource(id, site, view.world), shown_state(id, site, view.world)) {
            (None, _) => format!("{name} has been deleted"),
            (Some(_), None) => format!("the owner of {name} is paused"),
            (Some(_), Some(state)) => format!("{name} is {}", describe_state(state)),
        })
    };
    Some(on_state(builder, cluster, Subject::State(id, wanted), description, holds, describe))
}

/// Returns the state of a resource as its owner has it, whether or not clients can reach that. Returns `None`
/// if the owner is paused, and so can show no state.
fn shown_state(id: ResourceId, site: &ClusterSite, world: &World) -> Option<ResourceState> {
    match owner_host_of(id, site, world) {
        Some(host) if world.host(host).state() == HostState::Paused => None,
        owner => Some(owner.and(state_of(id, site, world)).unwrap_or(ResourceState::Offline)),
    }
}

#[derive(Keys)]
#[keys(table = "an online resource count")]
struct ResourcesOnlineKeys<'a> {
    /// The group whose resources are counted, including resources that are created during the run.
    #[key(required, kind = Ref("group"))]
    group: Option<&'a Item>,
    /// The smallest count that satisfies the condition. Default: no minimum.
    #[key(range = 0..=65_535)]
    at_least: Spanned<'a, Option<u64>>,
    /// The largest count that satisfies the condition. Default: no maximum.
    #[key(range = 0..=65_535)]
    at_most: Spanned<'a, Option<u64>>,
}

fn resources_online(builder: &mut PlanBuilder<'_>, table: &Table) -> Option<Condition> {
    let keys = ResourcesOnlineKeys::read(table);
    let range = builder.count_range(keys.at_least, keys.at_most, Some(table.start()));
    let (cluster, group) = group_named(builder, keys.group?)?;
    let count = move |site: &ClusterSite, world: &World| match at_owner(group, site, world) {
        Some(owner) if !matches!(group_state(group, site, world), GroupState::Paused(_)) => {
            owner.online_in(group) as u64
        }
        _ => 0,
    };
    let limits = amounts::limits(range, "resource");
    let description = format!("{} has {limits} online", describe_group(builder, cluster, group));
    let holds = move |site: &ClusterSite, world: &World| range.holds(count(site, world));
    let describe = move |site: &ClusterSite, view: &View<'_>| {
        Some(format!("{} online", count(site, view.world)))
    };
    Some(on_state(builder, cluster, Subject::Resources(group, range), description, holds, describe))
}

#[derive(Keys)]
#[keys(table = "a checkpoint condition")]
struct CheckpointEqualsKeys<'a> {
    /// The cluster resource to check.
    #[key(required, kind = Ref("resource"))]
    resource: Option<&'a Item>,
    /// The checkpointed registry key to compare. Default: every checkpointed key of the resource.
    #[key(kind = Text)]
    key: Option<&'a Item>,
}

fn checkpoint_condition(builder: &mut PlanBuilder<'_>, table: &Table) -> Option<Condition> {
    let keys = CheckpointEqualsKeys::read(table);
    let (cluster, id) = resource_named(builder, keys.resource?)?;
    let key = checkpointed_key(builder, cluster, id, keys.key)?;
    let what = key.as_ref().map_or("every checkpointed key".into(), |key| format!("`{key}`"));
    let whose = describe_resource(builder, cluster, id);
    let description = format!("{what} of {whose} is saved and matches the owner's registry");
    let about = builder.plan.cluster(cluster).hosts.clone();
    let concerns = |what: &HostEventKind| {
        let key = matches!(what.protocol_event(), Some(ClusterProtocolEvent::Key { .. }));
        key || what.moves_roles()
            || matches!(what, HostEventKind::Registry | HostEventKind::Up | HostEventKind::Down(_))
    };
    let holds = move |view: &View<'_>| {
        let site = &view.world.clusters()[cluster.index()];
        Some(checkpoint_equals(site, id, key.as_deref(), view.world).unwrap_or(false))
    };
    let subject = Subject::Checkpoint(id);
    let condition = Condition::level(description, about, concerns, holds, |_| None);
    let condition = condition.with_objects(subject.objects(builder.plan.cluster(cluster)));
    Some(condition.with_fact(ClusterCheck(cluster, subject)).with_fact(DependsOnHistory))
}

#[derive(Keys)]
#[keys(table = "a list of allowed violations")]
struct ViolationOnlyKeys<'a> {
    #[key(flatten)]
    selector: SelectorKeys<'a>,
    /// The known Windows bugs that may cause violations, as article numbers such as Q289863.
    #[key(required, kind = List(&Text))]
    only: Option<&'a Item>,
}

fn violation_only(builder: &mut PlanBuilder<'_>, entry: &Entry) -> Option<Condition> {
    let keys = ViolationOnlyKeys::read(entry.node.keys());
    let list = if entry.node.table().is_some() { keys.only? } else { &entry.node };
    let names: Vec<Option<String>> =
        list.items().iter().map(|item| parse_article(builder, item)).collect();
    let cluster = cluster_named(builder, keys.selector.cluster, entry.key_span)?;
    let except: Option<Vec<String>> = names.into_iter().collect();
    Some(no_violation(builder, cluster, except?))
}

#[derive(Keys)]
#[keys(table = "an expected violation")]
struct ViolationSeenKeys<'a> {
    #[key(flatten)]
    selector: SelectorKeys<'a>,
    /// The known Windows bug that must cause the violation, as an article number such as Q289863.
    #[key(required, kind = Text)]
    by: Option<&'a Item>,
}

fn violation_seen(builder: &mut PlanBuilder<'_>, entry: &Entry) -> Option<Condition> {
    let keys = ViolationSeenKeys::read(entry.node.keys());
    let article = if entry.node.table().is_some() { keys.by? } else { &entry.node };
    let quirk = parse_article(builder, article)?;
    let cluster = cluster_named(builder, keys.selector.cluster, entry.key_span)?;
    let name = &builder.plan.cluster(cluster).name;
    let description = format!("{quirk} causes an invariant violation in cluster {name}");
    Some(violation_condition(builder, cluster, description, vec![quirk], true))
}

/// Builds a condition on the current state of a cluster. `holds` evaluates the condition, and
/// `describe` words the observed state.
pub(super) fn on_state(
    builder: &PlanBuilder<'_>,
    cluster: ClusterRef,
    subject: Subject,
    description: String,
    holds: impl Fn(&ClusterSite, &World) -> bool + Send + Sync + 'static,
    describe: impl Fn(&ClusterSite, &View<'_>) -> Option<String> + Send + Sync + 'static,
) -> Condition {
    let about = builder.plan.cluster(cluster).hosts.clone();
    let site = cluster.index();
    let holds = move |view: &View<'_>| Some(holds(&view.world.clusters()[site], view.world));
    let describe = move |view: &View<'_>| describe(&view.world.clusters()[site], view);
    let mut condition = Condition::level(description, about, may_change_state, holds, describe);
    condition.objects = subject.objects(builder.plan.cluster(cluster));
    // A fault can change these for good, so a search must not expect them to recover.
    if matches!(subject, Subject::Online(_, Some(_)) | Subject::Owner(..) | Subject::State(..)) {
        condition = condition.with_fact(DependsOnHistory);
    }
    condition.with_fact(ClusterCheck(cluster, subject))
}

/// Returns `true` if `event` may change the outcome of a condition that [`on_state`] built.
fn may_change_state(event: &HostEventKind) -> bool {
    use ClusterObservation::{Applied, Committed};
    use ClusterProtocolEvent::{Down, Observed, Replica, Up};
    match event.protocol_event() {
        Some(Observed(Applied { is_routine, .. } | Committed { is_routine, .. })) => !is_routine,
        Some(Up | Down(_) | Observed(_) | Replica { .. }) => true,
        Some(_) => is_service_exit(event),
        None => {
            event.moves_roles()
                || is_service_exit(event)
                || event.protocol_event::<Hung>().is_some()
                || matches!(event, HostEventKind::Up | HostEventKind::Down(_))
        }
    }
}

/// Parses the number of the Knowledge Base article that documents a fault.
fn parse_article(builder: &mut PlanBuilder<'_>, item: &Item) -> Option<String> {
    let text = item.text()?;
    if !values::is_article(text) {
        let message = format!("`{text}` is not a Knowledge Base article number");
        builder.out.refuse(item.span, message, "write an article number such as \"Q289863\"");
        return None;
    }
    Some(text.to_string())
}

fn node_name<'a>(site: &ClusterSite, node: Option<NodeId>, view: &View<'a>) -> &'a str {
    let host = node.and_then(|node| site.host(node));
    host.map_or("none", |host| view.plan.hosts[host.0 as usize].name.as_str())
}

fn describe_state(state: ResourceState) -> &'static str {
    match state {
        ResourceState::Offline => "offline",
        ResourceState::OnlinePending => "online pending",
        ResourceState::Online => "online",
        ResourceState::OfflinePending => "offline pending",
        ResourceState::Failed => "failed",
    }
}

#[derive(Keys)]
#[keys(table = "a group online condition")]
struct GroupOnlineKeys<'a> {
    /// The groups that must be online.
    #[key(required, kind = Refs("group"))]
    group: Option<&'a Item>,
    /// The node on which the groups must be online. Default: any node.
    #[key(kind = Ref("host"))]
    on: Option<&'a Item>,
}

fn group_is_online(builder: &mut PlanBuilder<'_>, node: &Item) -> Option<Condition> {
    let keys = GroupOnlineKeys::read(node.keys());
    let list = if node.table().is_some() { keys.group? } else { node };
    let (cluster, groups) = all_named(builder, "group", list, group_named)?;
    let on = try_map(keys.on, |node| read_member(builder, cluster, node))?;
    let names = Vec::from_iter(groups.iter().map(|group| describe_group(builder, cluster, *group)));
    let where_to =
        on.map_or(String::new(), |on| format!(" on {}", node_names(builder, cluster, &[on])));
    let verb = if names.len() == 1 { "is" } else { "are" };
    let description = format!("{} {verb} online{where_to}", names.join(", "));
    let serves = move |group: GroupId, site: &ClusterSite, world: &World| match on {
        Some(node) => serves_on(group, node, site, world),
        None => group_serves(group, site, world),
    };
    let subject = Subject::Online(groups.clone(), on);
    let wanted = SortedSet::from_iter(groups.iter().copied());
    let holds = move |site: &ClusterSite, world: &World| {
        // The group that last changed and the one that starts last are most likely offline.
        let latest = site.changes.last().filter(|group| wanted.len() > 1 && wanted.contains(group));
        latest.iter().chain(wanted.iter().rev()).all(|group| serves(*group, site, world))
    };
    Some(on_state(builder, cluster, subject, description, holds, move |site, view| {
        let offender = groups.iter().find(|group| !serves(**group, site, view.world));
        describe_group_state(*offender.or(groups.first())?, site, view)
    }))
}

/// Says where a group is online, or why it is not.
fn describe_group_state(group: GroupId, site: &ClusterSite, view: &View<'_>) -> Option<String> {
    let name = site.spec().config.groups.get(usize::from(group.0))?.name.as_str();
    let state = group_state(group, site, view.world);
    let owner = node_name(site, state.owner(), view);
    if state.server().is_some() {
        return Some(format!("{name} is online on {owner}"));
    }
    if let Some(state) = state.impediment() {
        return Some(format!("{name} is owned by {owner}, which is {state}"));
    }
    if let Some(id) = crashed_resource(group, site, view.world) {
        return Some(format!(
            "the service of {} has exited on {owner}",
            name_of(id, site, view.world)
        ));
    }
    let service = at_owner(group, site, view.world).and_then(ClusterHost::service);
    let is_empty = service.is_some_and(|service| service.resources_of(group).next().is_none());
    Some(match state.owner() {
        _ if is_empty => format!("{name} has no resources, so it counts as offline"),
        None => format!("{name} is not online and has no owner"),
        Some(_) => format!("{name} is not online; its owner is {owner}"),
    })
}

/// Returns a group that more than one live node owns, together with those nodes.
fn contested(site: &ClusterSite, world: &World) -> Option<(GroupId, Vec<HostId>)> {
    let is_live = |host: &Host| {
        host.state() == HostState::On && host.cluster().is_some_and(ClusterHost::is_awake)
    };
    site.contested.iter().find_map(|&group| {
        let hosts = site.claimants[usize::from(group.0)].iter().filter_map(|node| site.host(node));
        let live = hosts.filter(|&id| is_live(world.host(id)));
        let owners = Vec::from_iter(live);
        (owners.len() > 1).then_some((group, owners))
    })
}

#[derive(Keys)]
#[keys(table = "a nodes up condition")]
struct NodesUpKeys<'a> {
    #[key(flatten)]
    selector: SelectorKeys<'a>,
    /// The nodes that must be up; other nodes may be up too. Default: no particular nodes.
    #[key(kind = Hosts)]
    nodes: Option<&'a Item>,
    /// The smallest count that satisfies the condition. Default: no minimum.
    #[key(range = 0..=64)]
    at_least: Spanned<'a, Option<u64>>,
    /// The largest count that satisfies the condition. Default: no maximum.
    #[key(range = 0..=64)]
    at_most: Spanned<'a, Option<u64>>,
}

fn nodes_up(builder: &mut PlanBuilder<'_>, table: &Table, span: Span) -> Option<Condition> {
    let keys = NodesUpKeys::read(table);
    let nodes = keys.nodes;
    let range = builder.count_range(keys.at_least, keys.at_most, None);
    if nodes.is_none() && range.is_open() {
        let hint = "add `nodes`, `at_least` or `at_most`";
        builder.out.refuse(
            span,
            "this condition specifies neither nodes nor a number of nodes",
            hint,
        );
    }
    let (cluster, nodes) = match nodes {
        Some(node) => {
            let (cluster, target) = node_target(builder, node)?;
            let plan = builder.plan.cluster(cluster).clone();
            let ids =
                target.hosts.iter().filter_map(|host| node_of(builder, &plan, *host, node.span));
            (cluster, ids.collect::<Vec<NodeId>>())
        }
        None => (cluster_named(builder, keys.selector.cluster, span)?, Vec::new()),
    };
    let plan = builder.plan.cluster(cluster);
    let who = if nodes.is_empty() {
        amounts::limits(range, "node")
    } else {
        node_names(builder, cluster, &nodes)
    };
    let description = format!("cluster {} has {who} up", plan.name);
    let subject = Subject::Members(nodes.clone(), range);
    let wanted = nodes.clone();
    let candidates =
        if nodes.is_empty() { plan.config.node_ids().collect() } else { nodes.clone() };
    let missing = move |view: &View<'_>| {
        let site = &view.world.clusters()[cluster.index()];
        let up = Vec::from_iter(nodes_that_are_up(site, view.world));
        let down = candidates.iter().filter(|node| !up.contains(node));
        Offenders::hosts(down.filter_map(|&node| site.host(node)))
    };
    let holds = move |site: &ClusterSite, world: &World| {
        let up: Vec<NodeId> = nodes_that_are_up(site, world).collect();
        nodes.iter().all(|node| up.contains(node)) && range.holds(up.len() as u64)
    };
    let condition = on_state(builder, cluster, subject, description, holds, move |site, view| {
        Some(describe_nodes(&wanted, range, site, view))
    });
    Some(Condition { about: Vec::new(), ..condition.with_offenders(missing) })
}

#[derive(Keys)]
#[keys(table = "a set of votes")]
struct VotesKeys<'a> {
    /// The nodes that have a vote.
    #[key(required, kind = Hosts)]
    nodes: Option<&'a Item>,
    /// Whether the witness has a vote.
    #[key(default = false)]
    witness: bool,
}

fn votes(builder: &mut PlanBuilder<'_>, table: &Table) -> Option<Condition> {
    let keys = VotesKeys::read(table);
    let item = keys.nodes?;
    let (cluster, _) = node_target(builder, item)?;
    let plan = builder.plan.cluster(cluster).clone();
    require_version(
        builder,
        item.span,
        "votes",
        ClusterVersion::W2008R2,
        plan.config.profile.version,
    );
    let wanted = Weights {
        nodes: node_list(builder, &plan, item).into_iter().collect(),
        witness: keys.witness,
    };

    let describe = move |weights, world: &WorldPlan| {
        let plan = world.cluster(cluster);
        format!(
            "cluster {} has {}",
            plan.name,
            describe_votes(weights, None, &|node| world.name_of(plan.host(node)))
        )
    };
    let current = |site: &ClusterSite, world: &World| {
        Some(member_service(site, world)?.database().quorum.votes.current)
    };
    let holds = move |site: &ClusterSite, world: &World| current(site, world) == Some(wanted);
    Some(on_state(
        builder,
        cluster,
        Subject::Votes,
        describe(wanted, &builder.plan),
        holds,
        move |site, view| {
            Some(
                current(site, view.world)
                    .map_or("no node is up".into(), |weights| describe(weights, view.plan)),
            )
        },
    ))
}

/// Names the `wanted` nodes that are down or, if there are none, all nodes that are up.
fn describe_nodes(
    wanted: &[NodeId],
    range: CountRange,
    site: &ClusterSite,
    view: &View<'_>,
) -> String {
    let up = Vec::from_iter(nodes_that_are_up(site, view.world));
    let down = Vec::from_iter(wanted.iter().copied().filter(|node| !up.contains(node)));
    // A range that admits any large count can fail only by its minimum.
    let is_too_few = down.is_empty() && !range.holds(up.len() as u64) && range.holds(u64::MAX);
    let only = if is_too_few { "only " } else { "" };
    let (nodes, state) = if down.is_empty() { (up, "up") } else { (down, "down") };
    let hosts = Vec::from_iter(nodes.into_iter().filter_map(|node| site.host(node)));
    match hosts.len() {
        0 => "no node is up".to_string(),
        1 => format!("{only}{} is {state}", hosts_by_name(view.plan, &hosts)),
        _ => format!("{only}{} are {state}", hosts_by_name(view.plan, &hosts)),
    }
}

/// Returns whether a resource's checkpoint files match the registry keys on the node that owns the
/// resource. If `key` is given, only that key is compared.
///
/// Returns `None` if there is nothing to compare.
fn checkpoint_equals(
    site: &ClusterSite,
    id: ResourceId,
    key: Option<&str>,
    world: &World,
) -> Option<bool> {
    let host = world.host(owner_host_of(id, site, world)?);
    let service = host.cluster()?.service()?;
    let system = host.system()?;
    let database = service.database();
    let wanted = key.and_then(|key| KeyPath::parse(key).ok());
    let checkpoints = database.checkpoints(id);
    let mut compared = checkpoints
        .iter()
        .filter(|(_, key)| wanted.as_ref().is_none_or(|wanted| wanted == key))
        .peekable();
    let caller = Caller { process: "", account: EVERYONE };
    compared.peek()?;
    Some(compared.all(|(number, key)| {
        let file = database.checkpoint_file(id, *number);
        system.registry().save(key, caller).is_ok_and(|bytes| {
            if service.config().is_failover_cluster() {
                database.saved_checkpoint(&file) == Some(&bytes)
            } else {
                is_stored(site, &file, &bytes, world)
            }
        })
    }))
}

/// Returns `true` if the quorum resource holds `file` with the content `bytes`.
fn is_stored(site: &ClusterSite, file: &str, bytes: &[u8], world: &World) -> bool {
    let spec = site.spec();
    if let Some(disk) = spec.quorum_signature() {
        return site.bus(world).file_bytes(disk, file) == bytes;
    }
    let copies = current::nodes_whose_disk(site, world, |disk| disk.peek(&own_path(file)) == bytes);
    current::votes(site, world).is_majority(copies)
}
