//! Resolves names in a scenario to a cluster's groups, resources, disks and nodes, and to dynamic
//! targets such as a group's owner.
//!
//! An unambiguous name needs no prefix. Otherwise it is qualified with its group or cluster:
//! `files/disk`, `mars/files/disk`.

use super::node_of;
use crate::host::current::{is_owned, owner_now};
use crate::keys::describe::{describe_group, describe_quorum_of};
use crate::keys::facts::OwnerlessGroup;
use crate::keys::plan::{ClusterPlan, ClusterPlanExt, ClusterRef, group_key};
use crate::machines::wire::{DiskId, GroupId, NetworkId, NodeId, ResourceId};
use std::sync::Arc;
use winstorm_language::diagnose::{Basis, Diagnostic, listed, nearest};
use winstorm_language::document::{Item, Span, text_node};
use winstorm_scenario::{
    DynamicTarget, HostTarget, KeywordMatch, PlanBuilder, Reported, Selection,
};
use winstorm_sim::HostId;

/// The maximum number of names listed in a diagnostic.
const LISTED: usize = 24;

/// A function that returns the name of a cluster's object of one kind, given the object's index.
/// Returns `None` after the last object.
type NameOf = fn(&ClusterPlan, usize) -> Option<&str>;

/// A function that tests whether a text is a second name of the object with the given index.
type IsAlias = fn(&ClusterPlan, usize, &str) -> bool;

/// The result of looking up a named object, such as a group or a disk: the object with the cluster
/// that contains it, or `None` if the lookup failed and an error has been reported.
type InCluster<T> = Option<(ClusterRef, T)>;

/// Resolves the cluster that a value names. `true` or an absent value selects the only cluster.
pub(crate) fn cluster_named(
    builder: &mut PlanBuilder<'_>,
    node: Option<&Item>,
    span: Span,
) -> Option<ClusterRef> {
    let names = Vec::from_iter(builder.plan.clusters().iter().map(|own| own.name.clone()));
    if let Some(node) = node.filter(|node| node.text().is_some()) {
        let none = "the scenario has no cluster; add [cluster.NAME]";
        return builder.one_of(node, "cluster", &names, none).map(ClusterRef);
    }
    let diagnostic = match names.len() {
        0 => Diagnostic::new(span, "the scenario has no cluster"),
        1 => return Some(ClusterRef(0)),
        _ => Diagnostic::new(span, "the scenario has more than one cluster")
            .hint("specify the cluster by name"),
    };
    let diagnostic = diagnostic.note(format!("clusters: {}", names.join(", ")));
    builder.out.add(diagnostic.based_on(Basis::Scenario));
    None
}

/// Resolves a name to the index of exactly one object of a kind, searching all clusters.
fn resolve_object(
    builder: &mut PlanBuilder<'_>,
    what: &str,
    node: &Item,
    name_of: NameOf,
    is_alias: IsAlias,
) -> InCluster<usize> {
    let text = node.text()?.trim();
    let span = node.span;
    let mut found = Vec::new();
    let mut known = Vec::new();
    for (place, cluster) in builder.plan.clusters().iter().enumerate() {
        let inside = text.strip_prefix(cluster.name.as_str());
        let inside = inside.and_then(|rest| rest.strip_prefix('/'));
        for index in 0.. {
            let Some(name) = name_of(cluster, index) else { break };
            let refers = |text: &str| name == text || is_alias(cluster, index, text);
            if refers(text) || inside.is_some_and(refers) {
                found.push((ClusterRef(place as u32), index));
            }
            known.push(name);
        }
    }
    if found.len() == 1 {
        return found.pop();
    }
    let near = nearest(text, known.iter().copied());
    let diagnostic = if found.is_empty() {
        Diagnostic::new(span, format!("unknown {what} `{text}`")).suggest(near)
    } else {
        Diagnostic::new(span, format!("`{text}` is ambiguous: it matches {} {what}s", found.len()))
            .hint("prefix the name with its cluster or group, as in NAME/NAME")
    };
    // The subnet exists but is not a cluster network, so the error lies in the cluster's
    // definition.
    let diagnostic = if what == "network" && builder.subnet_named(text).is_some() {
        diagnostic.based_on(Basis::Scenario)
    } else {
        diagnostic
    };
    let note = if known.is_empty() {
        format!("no cluster in the scenario has a {what}")
    } else {
        format!("{what}s: {}", listed(near, known.iter().copied(), LISTED))
    };
    builder.out.add(diagnostic.note(note));
    None
}

pub(crate) fn group_named(builder: &mut PlanBuilder<'_>, node: &Item) -> InCluster<GroupId> {
    let name_of: NameOf = |cluster, index| Some(group_key(&cluster.config.groups.get(index)?.name));
    let is_alias: IsAlias = |cluster, index, text| cluster.config.groups[index].name == text;
    let (cluster, index) = resolve_object(builder, "group", node, name_of, is_alias)?;
    Some((cluster, GroupId(index as u16)))
}

pub(crate) fn resource_named(builder: &mut PlanBuilder<'_>, node: &Item) -> InCluster<ResourceId> {
    let name_of: NameOf = |cluster, index| Some(&cluster.config.resources.get(index)?.name);
    let is_alias: IsAlias = |cluster, index, text| {
        let resource = &cluster.config.resources[index];
        let group = group_key(&cluster.config.groups[usize::from(resource.group.0)].name);
        let key = text.strip_prefix(group).and_then(|rest| rest.strip_prefix('/'));
        key.is_some() && key == resource.name.rsplit('/').next()
    };
    let (cluster, index) = resolve_object(builder, "resource", node, name_of, is_alias)?;
    Some((cluster, ResourceId(index as u16)))
}

pub(crate) fn disk_named(builder: &mut PlanBuilder<'_>, node: &Item) -> InCluster<DiskId> {
    let name_of: NameOf = |cluster, index| Some(&cluster.config.disks.get(index)?.name);
    let (cluster, index) = resolve_object(builder, "disk", node, name_of, |_, _, _| false)?;
    Some((cluster, DiskId(index as u16)))
}

pub(crate) fn network_named(builder: &mut PlanBuilder<'_>, node: &Item) -> InCluster<NetworkId> {
    let name_of: NameOf = |cluster, index| Some(&cluster.config.networks.get(index)?.name);
    let (cluster, index) = resolve_object(builder, "network", node, name_of, |_, _, _| false)?;
    Some((cluster, NetworkId(index as u8)))
}

/// Looks up each name in `list` with the function `one`, and checks that all the objects belong to
/// the same cluster. `what` names the kind of object in error messages.
pub(crate) fn all_named<T>(
    builder: &mut PlanBuilder<'_>,
    what: &str,
    list: &Item,
    one: fn(&mut PlanBuilder<'_>, &Item) -> InCluster<T>,
) -> InCluster<Vec<T>> {
    let mut found = None;
    for item in list.items() {
        let (cluster, object) = one(builder, item)?;
        let (first, all) = found.get_or_insert((cluster, Vec::new()));
        if *first != cluster {
            builder
                .report_error(item.span, format!("these {what}s belong to more than one cluster"));
            return None;
        }
        all.push(object);
    }
    if found.is_none() {
        builder.report_error(list.span, format!("at least one {what} is required"));
    }
    found
}

/// Resolves a host name to a node of any cluster.
pub(crate) fn node_named(builder: &mut PlanBuilder<'_>, node: &Item) -> InCluster<NodeId> {
    let host = builder.host(node)?;
    node_anywhere(builder, host, node.span)
}

/// Finds the cluster that has `host` as a node, or reports an error.
fn node_anywhere(builder: &mut PlanBuilder<'_>, host: HostId, span: Span) -> InCluster<NodeId> {
    for (place, cluster) in builder.plan.clusters().iter().enumerate() {
        if let Some(at) = cluster.hosts.iter().position(|own| *own == host) {
            return Some((ClusterRef(place as u32), NodeId(at as u8 + 1)));
        }
    }
    let name = builder.plan.hosts[host.index()].name.clone();
    let diagnostic = Diagnostic::new(span, format!("host `{name}` is not a cluster node"));
    builder.out.add(diagnostic.based_on(Basis::Scenario));
    None
}

/// Resolves nodes of one cluster, given by name or as a dynamic target.
pub(crate) fn node_target(builder: &mut PlanBuilder<'_>, node: &Item) -> InCluster<HostTarget> {
    let target = builder.target(node)?;
    let cluster = one_cluster(builder, &target, node.span)?;
    Some((cluster, target))
}

/// Returns the cluster that all hosts of `target` are nodes of, or reports an error.
pub(crate) fn one_cluster(
    builder: &mut PlanBuilder<'_>,
    target: &HostTarget,
    span: Span,
) -> Option<ClusterRef> {
    let mut cluster = None;
    for &host in &target.hosts {
        let (own, _) = node_anywhere(builder, host, span)?;
        if cluster.is_some_and(|other| other != own) {
            builder.report_error(span, "these nodes belong to more than one cluster");
            return None;
        }
        cluster = Some(own);
    }
    cluster
}

/// Resolves a host name to a node of `cluster`.
pub(crate) fn read_member(
    builder: &mut PlanBuilder<'_>,
    cluster: ClusterRef,
    node: &Item,
) -> Option<NodeId> {
    let host = builder.host(node)?;
    let plan = builder.plan.cluster(cluster).clone();
    node_of(builder, &plan, host, node.span)
}

/// Parses a host selector that refers to cluster nodes by role, such as `quorum-owner`,
/// `owner-of files` or `both-nodes`. The prefix `all but` before an owner selects every node except
/// that owner. Returns `None` if `text` is not such a selector.
pub(crate) fn dynamic_node_target(
    builder: &mut PlanBuilder<'_>,
    text: &str,
    span: Span,
) -> KeywordMatch<HostTarget> {
    let text = text.trim();
    let word = text.strip_prefix("all but ").map_or(text, str::trim);
    let others = word != text;
    if let Some(rest) = word.strip_prefix("owner-of ").or(word.strip_prefix("owner of ")) {
        let group = group_named(builder, &text_node(rest, span));
        let owner =
            group.and_then(|(cluster, id)| owner_target(builder, cluster, Some(id), others));
        return Some(owner.ok_or(Reported));
    }
    let all = ["both-nodes", "all-nodes"].iter().find_map(|word| text.strip_prefix(word));
    let named = match all.or(word.strip_prefix("quorum-owner"))? {
        "" => None,
        rest => Some(text_node(rest.trim().strip_prefix("of ")?.trim(), span)),
    };
    let cluster = cluster_named(builder, named.as_ref(), span);
    let target = cluster.and_then(|cluster| match all {
        Some(_) => among(builder, cluster, Selection::All),
        None => owner_target(builder, cluster, None, others),
    });
    Some(target.ok_or(Reported))
}

/// Builds a target that selects the node that currently owns `group`, or the quorum owner if
/// `group` is `None`. If `others` is `true`, the target selects every node except that owner.
fn owner_target(
    builder: &PlanBuilder<'_>,
    cluster: ClusterRef,
    group: Option<GroupId>,
    others: bool,
) -> Option<HostTarget> {
    let site = cluster.index();
    let owned = match group {
        Some(id) => describe_group(builder, cluster, id),
        None => describe_quorum_of(builder, cluster),
    };
    let who = DynamicTarget {
        description: format!("{}the owner of {owned}", if others { "all nodes but " } else { "" }),
        matches: Box::new(move |host, world| {
            (owner_now(site, group, world) == Some(host)) != others
        }),
        is_settled: Box::new(move |world| is_owned(site, group, world)),
        vacancy: group.map(|group| Box::new(OwnerlessGroup { cluster, group }) as _),
    };
    among(builder, cluster, Selection::Dynamic(Arc::new(who)))
}

/// Builds a target that selects among the nodes of a cluster. Returns `None` if it has no nodes.
fn among(builder: &PlanBuilder<'_>, of: ClusterRef, selection: Selection) -> Option<HostTarget> {
    let hosts = builder.plan.cluster(of).hosts.clone();
    (!hosts.is_empty()).then_some(HostTarget { hosts, selection })
}
