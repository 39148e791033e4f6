//! Resolves the NetBIOS names that a scenario refers to, and warns about names that are never held.

use super::lookups::{LOOKUPS, LookupsKeys};
use super::possible_holders::NameHoldersExt;
use crate::host::nbt_events::LookupTarget;
use winstorm_base::{SortedMap, SortedSet};
use winstorm_language::Keys;
use winstorm_language::diagnose::{Diagnostic, nearest};
use winstorm_language::document::{Item, Span};
use winstorm_language::tables::{ScenarioKeys, WorkloadKeys};
use winstorm_scenario::PlanBuilder;
use winstorm_sim::HostId;
use winstorm_wire::{NetbiosName, Suffix};

/// A reference to a name in the scenario file, recorded while the file is read.
#[derive(Debug)]
struct NameReference {
    name: NetbiosName,
    span: Span,
    /// `true` if the scenario looks the name up; `false` if it only checks which hosts hold the
    /// name.
    is_looked_up: bool,
}

/// The key for the name that a step, probe or condition refers to.
#[derive(Keys)]
pub(crate) struct QueriedNameKeys<'a> {
    /// The name of a host, or a NetBIOS name with its suffix.
    #[key(required, kind = Text)]
    pub name: Option<&'a Item>,
}

impl QueriedNameKeys<'_> {
    /// Returns the name to look up, or `None` if the key is missing or invalid.
    pub(crate) fn resolve(&self, builder: &mut PlanBuilder<'_>) -> Option<LookupTarget> {
        lookup_target(builder, self.name?)
    }
}

/// Resolves `text` to the names to look up. `text` is either a NetBIOS name such as `CORP#1C`, or a
/// host selector. A host selector yields the `<20>` name of each selected host.
pub(crate) fn lookup_targets(
    builder: &mut PlanBuilder<'_>,
    text: &str,
    span: Span,
) -> Vec<LookupTarget> {
    let targets = targets_of(builder, text, span);
    for target in targets.iter().filter(|target| target.resource.is_none()) {
        let reference = NameReference { name: target.name, span, is_looked_up: true };
        builder.plan.parts.of_mut().push(reference);
    }
    targets
}

/// Parses the scenario value `node` as a single NetBIOS name, for a condition that checks which
/// hosts have registered the name.
pub(crate) fn held_name(builder: &mut PlanBuilder<'_>, node: &Item) -> Option<NetbiosName> {
    let targets = targets_of(builder, node.text()?, node.span);
    let target = only_one(builder, targets, node.span)?;
    if target.resource.is_none() {
        let wanted = NameReference { name: target.name, span: node.span, is_looked_up: false };
        builder.plan.parts.of_mut().push(wanted);
    }
    Some(target.name)
}

/// Warns about names that are never held. Such a name is usually a typo and makes every expectation
/// about it vacuous. A name that was observed in a real network is not a typo.
pub(crate) fn warn_unheld_names(builder: &mut PlanBuilder<'_>) {
    let observed = observed_names(builder);
    let mut looked_up = SortedMap::new();
    let mut counted = SortedMap::new();
    for NameReference { name, span, is_looked_up } in std::mem::take(builder.plan.parts.of_mut()) {
        let places = if is_looked_up { &mut looked_up } else { &mut counted };
        if !observed.contains(&span) {
            places.entry(name).or_insert(span);
        }
    }
    warn_of_counted_names(builder, &counted);
    warn_of_looked_up_names(builder, &looked_up);
}

/// Warns about unheld names whose owners a condition counts. `places` has each first mention.
fn warn_of_counted_names(builder: &mut PlanBuilder<'_>, places: &SortedMap<NetbiosName, Span>) {
    let holders = builder.plan.holders(&places.keys().copied().collect());
    for (name, _) in holders.into_iter().filter(|(_, who)| who.is_never_held()) {
        let near = nearest_held_name(&name, &builder.plan.held_names());
        let warning = never_owned(places[&name], &[name]).suggest(near.as_deref());
        builder.out.warn(warning.note("the number of its owners cannot be checked"));
    }
}

/// Warns about unheld names that hosts look up. `places` has each first mention.
fn warn_of_looked_up_names(builder: &mut PlanBuilder<'_>, places: &SortedMap<NetbiosName, Span>) {
    let holders = builder.plan.holders(&places.keys().copied().collect());
    let unheld = holders.into_iter().filter(|(_, who)| who.is_never_held());
    let in_order = SortedSet::from_iter(unheld.map(|(name, _)| (places[&name], name)));
    let held = if in_order.is_empty() { SortedSet::new() } else { builder.plan.held_names() };
    // Adjacent names in a list that have no near match share one warning.
    let mut lists: Vec<(Span, Vec<NetbiosName>)> = Vec::new();
    for (span, name) in in_order {
        if let Some(near) = nearest_held_name(&name, &held) {
            let warning = never_owned(span, &[name]).suggest(Some(&near));
            builder.out.warn(warning.note("every lookup of this name will fail"));
            continue;
        }
        match lists.last_mut() {
            Some((list, names)) if builder.out.are_neighbours(*list, span) => {
                list.end = span.end;
                names.push(name);
            }
            _ => lists.push((span, vec![name])),
        }
    }
    for (span, names) in lists {
        let first = names[0];
        let these_names = if names.len() == 1 { "this name" } else { "these names" };
        let warning =
            never_owned(span, &names).note(format!("every lookup of {these_names} will fail"));
        builder.out.warn(match first.suffix() {
            Suffix::DOMAIN_CONTROLLERS => warning.hint(
                "a host with `nbt.role = \"pdc\"` or `\"bdc\"` registers this name for its \
                     domain; for the static internet group of Q140064, write `kind = \
                     \"domain-name\"` in the mapping or use the profile `nt351`",
            ),
            Suffix::DOMAIN_MASTER => {
                warning.hint("a host with `nbt.role = \"pdc\"` registers this name for its domain")
            }
            _ => warning,
        });
    }
}

/// Returns the warning about a list of `names`. It quotes them, so that it is not mistaken for the
/// warning about another list.
fn never_owned(span: Span, names: &[NetbiosName]) -> Diagnostic {
    let first = scenario_syntax(&names[0]);
    let last = scenario_syntax(&names[names.len() - 1]);
    let what = match names.len() {
        1 => format!("`{first}`"),
        2 => format!("`{first}` or `{last}`"),
        count => format!("any of the {count} names `{first}` to `{last}`"),
    };
    Diagnostic::new(span, format!("no host in this scenario ever owns {what}"))
}

/// Returns the locations of the names in the workloads that were observed in a real network.
fn observed_names(builder: &PlanBuilder<'_>) -> SortedSet<Span> {
    let mut spans = SortedSet::new();
    let workloads = builder.named(ScenarioKeys::WORKLOAD);
    for entry in workloads {
        let workload = entry.node.keys();
        let is_observed = workload.get(WorkloadKeys::OBSERVED_IN).is_some();
        if is_observed {
            let keys = LookupsKeys::read(workload.inner(LOOKUPS.name));
            spans.extend(keys.names.value.iter().map(|name| name.span));
        }
    }
    spans
}

fn targets_of(builder: &mut PlanBuilder<'_>, text: &str, span: Span) -> Vec<LookupTarget> {
    // Text with a suffix is a NetBIOS name, not a host.
    if text.contains(['#', '<']) {
        return match NetbiosName::parse_in(text, builder.plan.code_page) {
            Ok(name) => vec![target_of(builder, name)],
            Err(error) => {
                builder.report_error(span, error.to_string());
                Vec::new()
            }
        };
    }
    if let Ok(name) = NetbiosName::new_in(text, Suffix::SERVER, builder.plan.code_page)
        && let resource @ Some(_) = builder.plan.virtual_server_named(&name)
    {
        return vec![LookupTarget { name, host: None, resource }];
    }
    if !builder.means_hosts(text) {
        let near = nearest(text, builder.hosts_by_name.keys());
        let diagnostic =
            Diagnostic::new(span, format!("the scenario has no host named `{text}`")).suggest(near);
        let name = text.to_uppercase();
        let note =
            format!("to use a NetBIOS name that is not a host, add its suffix: \"{name}#20\"");
        builder.out.add(diagnostic.note(note));
        return Vec::new();
    }
    // `select` has reported any error.
    let hosts = builder.select(text, span).unwrap_or_default();
    let target = |host: HostId| {
        let computer = &builder.plan.hosts[host.index()].computer;
        let name = NetbiosName::new_in(computer, Suffix::SERVER, builder.plan.code_page).ok()?;
        Some(LookupTarget { name, host: Some(host), resource: None })
    };
    hosts.into_iter().filter_map(target).collect()
}

/// Resolves `node` to exactly one lookup target.
pub fn lookup_target(builder: &mut PlanBuilder<'_>, node: &Item) -> Option<LookupTarget> {
    let targets = lookup_targets(builder, node.text()?, node.span);
    only_one(builder, targets, node.span)
}

fn only_one(
    builder: &mut PlanBuilder<'_>,
    targets: Vec<LookupTarget>,
    span: Span,
) -> Option<LookupTarget> {
    if targets.len() > 1 {
        builder.report_error(span, "expected one name, but this matches several");
    }
    targets.into_iter().next()
}

fn target_of(builder: &PlanBuilder<'_>, name: NetbiosName) -> LookupTarget {
    if name.suffix().is_domain_suffix() {
        return LookupTarget { name, host: None, resource: None };
    }
    let text = name.text_in(builder.plan.code_page);
    let host = builder.hosts_by_computer.get(&text).copied();
    let resource = if host.is_none() { builder.plan.virtual_server_named(&name) } else { None };
    LookupTarget { name, host, resource }
}

/// Returns the held name of which `name` is most likely a misspelling.
pub(crate) fn nearest_held_name(
    name: &NetbiosName,
    held: &SortedSet<NetbiosName>,
) -> Option<String> {
    // Domain suffixes each have a distinct purpose, so they match only names with the same suffix.
    let is_special = |name: &NetbiosName| name.suffix().is_domain_suffix();
    let is_alike = |other: &&NetbiosName| {
        other.suffix() == name.suffix() || !is_special(other) && !is_special(name)
    };
    let alike: Vec<String> = held.iter().filter(is_alike).map(scenario_syntax).collect();
    nearest(&scenario_syntax(name), alike.iter().map(String::as_str)).map(String::from)
}

/// Formats a NetBIOS name in scenario file syntax.
fn scenario_syntax(name: &NetbiosName) -> String {
    format!("{}#{:02X}", name.text(), name.suffix().0)
}
