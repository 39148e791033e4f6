//! Lowers a cluster's groups and their placement policies, including the group that the setup
//! program creates.

use super::draft::{Draft, DraftGroup, DraftResource};
use super::{node_list, node_of};
use crate::keys::grammar::{GroupKeys, ResourceKeys};
use crate::keys::plan::{CLUSTER_GROUP_KEY, CLUSTER_GROUP_NAME};
use crate::machines::config::{FIRST_OWNER_WAIT, Failback, GroupConfig, WITNESS};
use crate::machines::resource_type::ResourceType;
use crate::machines::wire::{GroupId, NodeId, ResourceId};
use winstorm_base::{SimDuration, SortedMap, unique_in_order};
use winstorm_language::diagnose::{Basis, Diagnostic, nearest};
use winstorm_language::document::{Entry, Item};
use winstorm_language::{Keys, Spanned, values};
use winstorm_scenario::metrics::definition::slug;
use winstorm_scenario::{Boot, PlanBuilder};

/// The maximum number of groups in one cluster, and also the maximum number of resources. The limit
/// is far above that of any real product, and small enough for the 16-bit IDs.
const OBJECTS_MAX: usize = 20_000;
/// The keys of the resources that the setup program creates in the Cluster Group.
const CLUSTER_IP: &str = "cluster-ip";
pub(super) const CLUSTER_NAME: &str = "cluster-name";

/// Collects the names of all groups and resources, and reads the groups' settings.
pub(super) fn cluster_groups(builder: &mut PlanBuilder<'_>, draft: &mut Draft<'_>) {
    let entries = &draft.keys.group.entries;
    let keys = GroupKeys::read(draft.keys.group.inner(CLUSTER_GROUP_KEY));
    draft.groups.push(DraftGroup { key: CLUSTER_GROUP_KEY.to_string(), keys });
    let mut by_slug = SortedMap::from([(CLUSTER_GROUP_KEY.to_string(), CLUSTER_GROUP_NAME)]);
    for entry in entries.iter().filter(|entry| entry.key != CLUSTER_GROUP_KEY) {
        if draft.groups.len() >= OBJECTS_MAX {
            let message = format!("a cluster can have at most {OBJECTS_MAX} groups");
            builder.report_error(entry.key_span, message);
            break;
        }
        let keys = GroupKeys::read(entry.node.keys());
        if let Some(twin) = by_slug.insert(slug(&entry.key), &entry.key) {
            let message = format!("this name conflicts with the existing group `{twin}`");
            let hint = format!(
                "both groups would appear as `{}` in metric names; choose another name",
                slug(twin)
            );
            builder.out.refuse(entry.key_span, message, hint);
        }
        draft.groups.push(DraftGroup { key: entry.key.clone(), keys });
    }
    add_setup_resources(draft);
    for place in 0..draft.groups.len() {
        let group = GroupId(place as u16);
        for entry in &draft.groups[place].keys.resource.entries {
            add_resource(builder, draft, group, entry);
        }
        let config = group_config(builder, draft, place);
        draft.plan.config.groups.push(config);
        let clients = draft.groups[place].keys.clients.map(|hosts| builder.host_set(hosts));
        draft.plan.listed_clients.push(clients.unwrap_or_default());
        let missing = draft.keys.not_simulated.iter().chain(draft.groups[place].keys.not_simulated);
        let missing = missing.filter_map(Item::text).map(String::from);
        draft.plan.not_simulated.push(unique_in_order(missing));
    }
}

fn add_resource<'d>(
    builder: &mut PlanBuilder<'_>,
    draft: &mut Draft<'d>,
    group: GroupId,
    entry: &'d Entry,
) {
    let Some(table) = entry.node.table() else { return };
    if draft.resources.len() >= OBJECTS_MAX {
        builder.report_error(
            entry.key_span,
            format!("a cluster can have at most {OBJECTS_MAX} resources"),
        );
    } else if entry.key.contains(['{', '}']) {
        let message = "name templates with braces are supported only for hosts";
        let hint = "give each resource its own name";
        let note =
            "to create many shares at once, use a step with create_shares = { group, count, path }";
        builder.out.add(Diagnostic::new(entry.key_span, message).hint(hint).note(note));
    } else if draft.resource_in(group, &entry.key).is_some() {
        let message = format!(
            "the name `{}` is reserved for a resource that cluster setup creates",
            entry.key
        );
        builder.out.refuse(entry.key_span, message, "choose another name");
    } else {
        draft.add_resource(DraftResource {
            key: entry.key.clone(),
            group,
            span: entry.key_span,
            table: Some(table),
            known: true,
        });
    }
}

fn group_config(builder: &mut PlanBuilder<'_>, draft: &Draft<'_>, place: usize) -> GroupConfig {
    let group = &draft.groups[place];
    let name = if group.key == CLUSTER_GROUP_KEY { CLUSTER_GROUP_NAME } else { &group.key };
    let keys = &group.keys;
    let preferred_owners = match keys.preferred {
        Some(nodes) => node_list(builder, &draft.plan, nodes),
        None => Vec::new(),
    };
    let failback = read_failback(builder, &keys.failback);
    if failback != Failback::Prevent && preferred_owners.is_empty() {
        let diagnostic = Diagnostic::new(
            keys.failback.span(),
            format!("group `{name}` has `failback` but no preferred owner"),
        );
        let diagnostic =
            diagnostic.hint("add `preferred`; the group fails back to the first node in that list");
        builder.out.add(diagnostic.based_on(Basis::Around));
    }
    GroupConfig {
        name: name.to_string(),
        preferred_owners,
        starts_on: keys.starts_on.and_then(|item| read_first_owner(builder, draft, item)),
        failover_threshold: Some(
            keys.failover_threshold.unwrap_or(draft.config().default_failover_threshold()),
        ),
        failover_period: keys.failover_period,
        failback,
        online_at_start: keys.online_at_start,
    }
}

/// Reads `starts_on`, and warns if the cluster may have started the group by the time that node joins.
fn read_first_owner(
    builder: &mut PlanBuilder<'_>,
    draft: &Draft<'_>,
    item: &Item,
) -> Option<NodeId> {
    let node = read_node(builder, draft, item)?;
    let host = &builder.plan.hosts[draft.plan.host(node).index()];
    if let Boot::Between { low, .. } = host.boot
        && draft.plan.first_boot(&builder.plan).is_some_and(|first| low >= first + FIRST_OWNER_WAIT)
    {
        let message =
            format!("`{}` boots late, and a group waits only {FIRST_OWNER_WAIT} for it", host.name);
        builder.out.warn(Diagnostic::new(item.span, message));
    }
    Some(node)
}

/// Reads the name of one of the cluster's nodes.
pub(super) fn read_node(
    builder: &mut PlanBuilder<'_>,
    draft: &Draft<'_>,
    item: &Item,
) -> Option<NodeId> {
    let host = builder.host(item)?;
    node_of(builder, &draft.plan, host, item.span)
}

/// Parses a failback policy: `never`, `immediate`, or a window between two full hours.
fn read_failback(builder: &mut PlanBuilder<'_>, policy: &Spanned<'_, String>) -> Failback {
    let text = policy.value.trim();
    let hour = |text: &str| {
        let at = values::time_of_day(text).ok()?;
        let hour_nanos = SimDuration::from_hours(1).nanos();
        at.0.is_multiple_of(hour_nanos).then_some((at.0 / hour_nanos) as u8)
    };
    let hours = text.split_once('-').and_then(|(start, end)| Some((hour(start)?, hour(end)?)));
    match (text, hours) {
        ("never", _) => return Failback::Prevent,
        ("immediate", _) => return Failback::Immediate,
        (_, Some((start, end))) if start != end => return Failback::Window { start, end },
        _ => {}
    }
    if !text.is_empty() {
        let diagnostic =
            Diagnostic::new(policy.span(), format!("`{text}` is not a valid failback setting"));
        let near = nearest(text, ["never", "immediate"].into_iter());
        let help = "write \"never\", \"immediate\", or a window between two different full hours, such \
             as \"22:00-06:00\"";
        builder.out.add(diagnostic.suggest(near).help(help));
    }
    Failback::Prevent
}

/// Adds the resources that Cluster Setup creates in the Cluster Group. The quorum disk is added
/// unless the scenario already puts it in a group. The cluster's IP address and network name are
/// added if the scenario gives the cluster an address.
fn add_setup_resources(draft: &mut Draft<'_>) {
    let quorum = draft.keys.quorum.value.unwrap_or_default();
    let disk = draft.disk(quorum);
    let mut resources = draft.groups.iter().flat_map(|group| &group.keys.resource.entries);
    let is_in_a_group = resources.any(|entry| {
        let resource = ResourceKeys::read(entry.node.keys());
        let disk = resource.properties.disk.and_then(|disk| disk.text()).unwrap_or(&entry.key);
        resource.r#type.value == Some(ResourceType::PhysicalDisk) && disk == quorum
    });
    let mut keys = Vec::new();
    if draft.config().is_failover_cluster() {
        keys.extend(draft.witness.map(|_| WITNESS.to_string()));
    } else if disk.is_some() && !is_in_a_group {
        keys.push(quorum.to_string());
    }
    if !draft.keys.address.is_empty() {
        keys.extend((0..draft.keys.address.len()).map(cluster_ip_key));
        keys.push(CLUSTER_NAME.to_string());
    }
    for key in keys {
        draft.add_resource(DraftResource {
            key,
            group: GroupId(0),
            span: draft.span,
            table: None,
            known: true,
        });
    }
}

/// Returns the key of the resource for the cluster's address at `index`: `cluster-ip`, `cluster-ip-2`, ...
pub(super) fn cluster_ip_key(index: usize) -> String {
    match index {
        0 => CLUSTER_IP.to_string(),
        _ => format!("{CLUSTER_IP}-{}", index + 1),
    }
}

impl Draft<'_> {
    /// Returns a resource's unique name. This is its key in the scenario file, or `GROUP/KEY` if
    /// resources in several groups have the same key.
    pub(super) fn full_name(&self, id: ResourceId) -> String {
        let own = &self.resources[usize::from(id.0)];
        let range = (own.key.clone(), GroupId(0))..=(own.key.clone(), GroupId(u16::MAX));
        if self.by_key.range(range).any(|(_, other)| *other != id) {
            format!("{}/{}", self.groups[usize::from(own.group.0)].key, own.key)
        } else {
            own.key.clone()
        }
    }
}
