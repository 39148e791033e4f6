//! Lowers the dependencies of a resource: an "and" of items, each of which may be an "or" of resources.

use super::draft::{Draft, DraftResource};
use super::features::require_version;
use super::groups::{CLUSTER_NAME, cluster_ip_key};
use crate::machines::profile::ClusterVersion;
use crate::machines::wire::{GroupId, ResourceId};
use winstorm_base::SortedSet;
use winstorm_language::diagnose::Diagnostic;
use winstorm_language::document::{Item, Span};
use winstorm_scenario::PlanBuilder;

/// The dependencies for a [`ResourceConfig`](crate::ResourceConfig).
#[derive(Default)]
pub(super) struct Dependencies {
    pub depends_on: Vec<ResourceId>,
    pub or_groups: Vec<Vec<ResourceId>>,
    /// Whether some were left out because of an error, which has been reported.
    pub has_errors: bool,
}

impl Dependencies {
    fn require_one_of(&mut self, alternatives: Vec<ResourceId>) {
        self.depends_on.extend(&alternatives);
        if alternatives.len() > 1 {
            self.or_groups.push(alternatives);
        }
    }
}

/// Reads a resource's dependencies, which must be distinct and in its own group.
pub(super) fn read_dependencies(
    builder: &mut PlanBuilder<'_>,
    draft: &Draft<'_>,
    id: ResourceId,
    depends_on: &[Item],
) -> Dependencies {
    let resource = &draft.resources[usize::from(id.0)];
    let mut dependencies = Dependencies::default();
    let mut seen = SortedSet::new();
    for item in depends_on {
        let names = names_in(builder, draft, resource, item);
        let mut alternatives = Vec::new();
        for name in &names {
            match find_in_same_group(draft, resource, name) {
                None => report_unknown_dependency(builder, draft, resource, name, item.span),
                Some(found) if found == id => {
                    builder.report_error(item.span, format!("`{name}` cannot depend on itself"));
                }
                Some(found) if seen.insert(found) => alternatives.push(found),
                Some(_) => builder.report_error(item.span, "this resource is listed twice"),
            }
        }
        dependencies.has_errors |= names.is_empty() || alternatives.len() < names.len();
        dependencies.require_one_of(alternatives);
    }
    dependencies
}

/// Returns the dependencies of a resource that the setup program creates: the cluster's name depends
/// on one of its addresses.
pub(super) fn setup_dependencies(
    builder: &mut PlanBuilder<'_>,
    draft: &Draft<'_>,
    id: ResourceId,
) -> Dependencies {
    let mut dependencies = Dependencies::default();
    if draft.resources[usize::from(id.0)].key != CLUSTER_NAME {
        return dependencies;
    }
    if let Some(second) = draft.keys.address.get(1)
        && !draft.config().is_failover_cluster()
    {
        let hint = "several addresses need Server 2008 R2 or later";
        builder.out.refuse(second.span, "this cluster can have only one `address`", hint);
    }
    let keys = (0..draft.keys.address.len()).map(cluster_ip_key);
    dependencies
        .require_one_of(keys.filter_map(|key| draft.resource_in(GroupId(0), &key)).collect());
    dependencies
}

/// Returns the names in an item such as `a`, `a or b` or `([a] or [b])`, or none after an error.
fn names_in<'a>(
    builder: &mut PlanBuilder<'_>,
    draft: &Draft<'_>,
    resource: &DraftResource<'_>,
    item: &'a Item,
) -> Vec<&'a str> {
    let Some(text) = item.text() else { return Vec::new() };
    // The name of a resource may look like an expression.
    if find_in_same_group(draft, resource, text).is_some() {
        return vec![text];
    }
    if split_at_operator(text, " and ").len() > 1 {
        let hint = r#"all items are required; write ["disk", "ip-east or ip-west"]"#;
        builder.out.refuse(item.span, "an item of `depends_on` cannot contain `and`", hint);
        return Vec::new();
    }
    let operands = split_at_operator(strip_enclosing(text, '(', ')'), " or ");
    if operands.len() > 1 {
        let version = draft.config().profile.version;
        require_version(builder, item.span, "or", ClusterVersion::W2008R2, version);
    }
    operands.into_iter().map(|operand| strip_enclosing(operand, '[', ']')).collect()
}

/// Splits `text` at each `operator` that is outside square brackets, ignoring case.
fn split_at_operator<'a>(text: &'a str, operator: &str) -> Vec<&'a str> {
    let mut operands = Vec::new();
    let mut start = 0;
    for (index, _) in text.to_ascii_lowercase().match_indices(operator) {
        let operand = &text[start..index];
        if operand.matches('[').count() == operand.matches(']').count() {
            operands.push(operand);
            start = index + operator.len();
        }
    }
    operands.push(&text[start..]);
    operands
}

fn strip_enclosing(text: &str, open: char, close: char) -> &str {
    let text = text.trim();
    text.strip_prefix(open).and_then(|rest| rest.strip_suffix(close)).unwrap_or(text)
}

/// Looks up `name`, written as `key` or `group/key`, in the group of `resource`. If both readings
/// match a resource, the one with the lower ID wins.
fn find_in_same_group(
    draft: &Draft<'_>,
    resource: &DraftResource<'_>,
    name: &str,
) -> Option<ResourceId> {
    let plain = draft.resource_in(resource.group, name);
    let qualified = match name.split_once('/') {
        Some((group, key)) if group == group_key_of(draft, resource) => {
            draft.resource_in(resource.group, key)
        }
        _ => None,
    };
    plain.into_iter().chain(qualified).min()
}

/// Reports that the dependency `name` of `resource` is in another group, or does not exist.
fn report_unknown_dependency(
    builder: &mut PlanBuilder<'_>,
    draft: &Draft<'_>,
    resource: &DraftResource<'_>,
    name: &str,
    span: Span,
) {
    let group = group_key_of(draft, resource);
    let elsewhere = draft.resources.iter().find(|other| {
        other.key == name || name.split_once('/') == Some((group_key_of(draft, other), &other.key))
    });
    if let Some(other) = elsewhere {
        let other_group = group_key_of(draft, other);
        let message = format!("`{name}` is in group `{other_group}`, not in `{group}`");
        let hint = "a resource can depend only on resources in its own group (Q171791)";
        builder.out.refuse(span, message, hint);
        return;
    }

    let in_group = draft.resources_of(resource.group).iter();
    let known =
        Vec::from_iter(in_group.map(|other| &other.key).filter(|key| **key != resource.key));
    let diagnostic = Diagnostic::new(span, format!("group `{group}` has no resource `{name}`"));
    let if_none = "the group has no other resources";
    builder.out.add(diagnostic.suggest_or(name, "resources in the group", &known, if_none));
}

/// Returns the scenario key of the group that contains `resource`.
fn group_key_of<'a>(draft: &'a Draft<'_>, resource: &DraftResource<'_>) -> &'a str {
    &draft.groups[usize::from(resource.group.0)].key
}
