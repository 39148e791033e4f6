//! Lowers a cluster's groups and their placement policies, including the group that the setup
//! program creates.

use super::draft::{CLUSTER_GROUP, Draft, DraftGroup, DraftResource};
use crate::model::lowering::node_list;
use crate::{Failback, GroupConfig, GroupId, ResourceId};
use winstorm_base::SortedMap;
use winstorm_scenario::diagnose::{Basis, Diagnostic, nearest};
use winstorm_scenario::document::{Entry, Item};
use winstorm_scenario::metrics::definition::slug;
use winstorm_scenario::{PlanBuilder, values};

/// The maximum number of groups in one cluster, and also the maximum number of resources. The limit
/// is far above that of any real product, and small enough for the 16-bit IDs.
const OBJECTS_MAX: usize = 20_000;
/// The keys of the resources that the setup program creates in the Cluster Group.
pub(super) const CLUSTER_IP: &str = "cluster-ip";
pub(super) const CLUSTER_NAME: &str = "cluster-name";

/// Collects the names of all groups and resources, and reads the groups' settings.
pub(super) fn cluster_groups(builder: &mut PlanBuilder<'_>, draft: &mut Draft<'_>) {
    let entries = &draft.table.inner("group").entries;
    let table = draft.table.inner("group").inner(CLUSTER_GROUP.0);
    draft.groups.push(DraftGroup { key: CLUSTER_GROUP.0.to_string(), table });
    let mut by_slug = SortedMap::from([(CLUSTER_GROUP.0.to_string(), CLUSTER_GROUP.1)]);
    for entry in entries.iter().filter(|e| e.key != CLUSTER_GROUP.0) {
        if draft.groups.len() >= OBJECTS_MAX {
            let message = format!("a cluster can have at most {OBJECTS_MAX} groups");
            builder.report_error(entry.key_span, message);
            break;
        }
        let table = entry.node.keys();
        if let Some(twin) = by_slug.insert(slug(&entry.key), &entry.key) {
            let message = format!("this name conflicts with the existing group `{twin}`");
            let hint = format!(
                "both groups would appear as `{}` in metric names; choose another name",
                slug(twin)
            );
            builder.out.refuse(entry.key_span, message, hint);
        }
        draft.groups.push(DraftGroup { key: entry.key.clone(), table });
    }
    add_setup_resources(draft);
    for place in 0..draft.groups.len() {
        let (group, table) = (GroupId(place as u16), draft.groups[place].table);
        for entry in &table.inner("resource").entries {
            add_resource(builder, draft, group, entry);
        }
        let config = group_config(builder, draft, place);
        draft.plan.config.groups.push(config);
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
        let (key, span, table) = (entry.key.clone(), entry.key_span, Some(table));
        draft.add_resource(DraftResource { key, group, span, table, known: true });
    }
}

fn group_config(builder: &mut PlanBuilder<'_>, draft: &Draft<'_>, place: usize) -> GroupConfig {
    let group = &draft.groups[place];
    let name = if group.key == CLUSTER_GROUP.0 { CLUSTER_GROUP.1 } else { &group.key };
    let table = group.table;
    let preferred = table.get("preferred").map(|n| node_list(builder, &draft.plan, n));
    let preferred_owners = preferred.unwrap_or_default();
    let failback = table.get("failback").map_or(Failback::Prevent, |n| read_failback(builder, n));
    if failback != Failback::Prevent && preferred_owners.is_empty() {
        let diagnostic = Diagnostic::new(
            table.span("failback"),
            format!("group `{name}` has `failback` but no preferred owner"),
        );
        let diagnostic =
            diagnostic.hint("add `preferred`; the group fails back to the first node in that list");
        builder.out.add(diagnostic.based_on(Basis::Around));
    }
    let threshold = table.count("failover_threshold").and_then(|n| u32::try_from(n).ok());
    let period = table.parse("failover_period", values::interval);
    let default = GroupConfig::new(name);
    GroupConfig {
        preferred_owners,
        failover_threshold: threshold.or(default.failover_threshold),
        failover_period: period.unwrap_or(default.failover_period),
        failback,
        online_at_start: table.switch("online_at_start").unwrap_or(default.online_at_start),
        ..default
    }
}

/// Parses a failback policy: `never`, `immediate`, or a window between two full hours.
fn read_failback(builder: &mut PlanBuilder<'_>, node: &Item) -> Failback {
    let text = node.text().unwrap_or_default().trim();
    let hour = |text: &str| {
        let at = values::time_of_day(text).ok()?;
        (at.0 % 3_600_000_000_000 == 0).then_some((at.0 / 3_600_000_000_000) as u8)
    };
    let hours = text.split_once('-').and_then(|(a, b)| Some((hour(a)?, hour(b)?)));
    match (text, hours) {
        ("never", _) => return Failback::Prevent,
        ("immediate", _) => return Failback::Immediate,
        (_, Some((start, end))) if start != end => return Failback::Window { start, end },
        _ => {}
    }
    if !text.is_empty() {
        let diagnostic =
            Diagnostic::new(node.span, format!("`{text}` is not a valid failback setting"));
        let near = nearest(text, ["never", "immediate"].into_iter());
        let note = "write \"never\", \"immediate\", or a window between two different full hours, such \
             as \"22:00-06:00\"";
        builder.out.add(diagnostic.suggest(near).note(note));
    }
    Failback::Prevent
}

/// Adds the resources that Cluster Setup creates in the Cluster Group. The quorum disk is added
/// unless the scenario already puts it in a group. The cluster's IP address and network name are
/// added if the scenario gives the cluster an address.
fn add_setup_resources(draft: &mut Draft<'_>) {
    let quorum = draft.table.text("quorum").unwrap_or_default();
    let disk = draft.disk(quorum);
    let mut resources = draft.groups.iter().flat_map(|g| &g.table.inner("resource").entries);
    let has_it = resources.any(|entry| {
        let table = entry.node.keys();
        table.text("type") == Some("physical-disk")
            && table.text("disk").unwrap_or(&entry.key) == quorum
    });
    let mut keys = Vec::new();
    if disk.is_some() && !has_it {
        keys.push(quorum);
    }
    if draft.table.get("address").is_some() {
        keys.extend([CLUSTER_IP, CLUSTER_NAME]);
    }
    for key in keys {
        let (key, group, span) = (key.to_string(), GroupId(0), draft.span);
        draft.add_resource(DraftResource { key, group, span, table: None, known: true });
    }
}

impl Draft<'_> {
    /// Returns a resource's unique name. This is its key in the scenario file, or `GROUP/KEY` if
    /// resources in several groups have the same key.
    pub(super) fn full_name(&self, id: ResourceId) -> String {
        let own = &self.resources[usize::from(id.0)];
        let range = (own.key.clone(), GroupId(0))..=(own.key.clone(), GroupId(u16::MAX));
        match self.by_key.range(range).any(|(_, other)| *other != id) {
            true => format!("{}/{}", self.groups[usize::from(own.group.0)].key, own.key),
            false => own.key.clone(),
        }
    }
}
