//! Selects browsers by their current role, as in `master-browser`, `backup-browsers of east` and
//! `domain-master of corp`, and reads the subnet and domain that a keyword applies to.

use super::news::BrowserStatus;
use super::plan::{BrowserPlanExt, ElectorateFilter};
use super::service::browser_statuses;
use crate::BrowserRole;
use std::sync::Arc;
use winstorm_netbios::nbt::model::plan::NbtPlanExt;
use winstorm_netbios::nbt::model::reading::read_domain;
use winstorm_scenario::document::{Item, Span, Table, text_node};
use winstorm_scenario::{DynamicTarget, HostRef, HostTarget, KeywordMatch, PlanBuilder, Selection};
use winstorm_sim::World;
use winstorm_wire::NetbiosName;

/// The role selectors: keyword, description and predicate.
pub(super) const ROLES: [(&str, &str, fn(&BrowserStatus) -> bool); 3] = [
    ("master-browser", "whoever is master browser", BrowserStatus::is_master),
    ("backup-browsers", "whoever is backup browser", |post| post.role == BrowserRole::Backup),
    ("domain-master", "whoever is domain master browser", |post| post.is_domain_master),
];

const INSTALL: &str = "add `browser = true`";

/// Resolves a role selector such as `master-browser of east` to a dynamic host target.
pub(super) fn by_role(
    build: &mut PlanBuilder<'_>,
    text: &str,
    span: Span,
) -> KeywordMatch<HostTarget> {
    let (word, of) = text.trim().split_once(" of ").unwrap_or((text.trim(), ""));
    let is_host = build.hosts_by_name.contains_key(text);
    let (_, who, is_it) = ROLES.into_iter().find(|role| role.0 == word && !is_host)?;
    let Some(place) = parse_filter(build, of, span) else { return Some(None) };
    let hosts = Vec::from_iter(build.plan.browsers());
    let is_meant = move |host: HostRef, world: &World| {
        browser_statuses(host, world).any(|post| is_it(post) && place.matches(&post.electorate))
    };
    let all = hosts.clone();
    let whoever = DynamicTarget {
        description: format!("{who}{}", place.describe(&build.plan)),
        matches: Box::new(is_meant),
        is_settled: Box::new(move |world| all.iter().any(|&host| is_meant(host, world))),
    };
    Some(Some(HostTarget { hosts, selection: Selection::Dynamic(Arc::new(whoever)) }))
}

/// Parses a filter that is empty, `SUBNET`, `DOMAIN` or `DOMAIN on SUBNET`.
fn parse_filter(build: &mut PlanBuilder<'_>, text: &str, span: Span) -> Option<ElectorateFilter> {
    let is_domain = build.plan.domains().iter().any(|domain| domain.name == text);
    let is_domain = is_domain && build.subnet_named(text).is_none();
    let names = text.split_once(" on ").unwrap_or(if is_domain { (text, "") } else { ("", text) });
    let node = |name: &str| (!name.is_empty()).then(|| text_node(name, span));
    build_filter(build, node(names.0).as_ref(), node(names.1).as_ref(), span)
}

/// Reads a filter from the `domain` and `subnet` keys of `table`.
pub(super) fn read_filter(
    build: &mut PlanBuilder<'_>,
    table: &Table,
    span: Span,
) -> Option<ElectorateFilter> {
    build_filter(build, table.get("domain"), table.get("subnet"), span)
}

fn build_filter(
    build: &mut PlanBuilder<'_>,
    domain: Option<&Item>,
    subnet: Option<&Item>,
    span: Span,
) -> Option<ElectorateFilter> {
    let group = domain.map_or(Some(None), |node| group(build, node).map(Some));
    let subnet = subnet.map_or(Some(None), |node| build.subnet(node).map(Some));
    let (group, subnet, plan) = (group?, subnet?, &build.plan);
    // The subnet is not checked, because hosts may move there during the run.
    if !plan.browsers().any(|host| group.is_none_or(|group| plan.workgroup_of(host) == group)) {
        let of = ElectorateFilter { group, subnet: None }.describe(plan);
        build.out.refuse(span, format!("no host{of} runs the browser service"), INSTALL);
        return None;
    }
    Some(ElectorateFilter { group, subnet })
}

/// Returns the NetBIOS name of the domain or workgroup that `node` refers to.
pub(super) fn group(build: &mut PlanBuilder<'_>, node: &Item) -> Option<NetbiosName> {
    read_domain(build, node).map(|domain| build.plan.workgroup_named(Some(domain)))
}

/// Reads a set of hosts given by name or by role. All must run the browser service.
pub(super) fn browsers_in(build: &mut PlanBuilder<'_>, node: &Item) -> Option<HostTarget> {
    let target = build.step_hosts(node)?;
    have_service(build, &target.hosts, node.span).then_some(target)
}

/// Reads a non-empty set of hosts given by name. All must run the browser service.
pub(super) fn named_browsers(build: &mut PlanBuilder<'_>, node: &Item) -> Option<Vec<HostRef>> {
    let hosts = build.host_set(node);
    (have_service(build, &hosts, node.span) && !hosts.is_empty()).then_some(hosts)
}

fn have_service(build: &mut PlanBuilder<'_>, hosts: &[HostRef], span: Span) -> bool {
    let without = hosts.iter().find(|&&host| build.plan.browser_of(host).is_none());
    if let Some(&host) = without {
        let message = format!("`{}` takes no part in browsing", build.plan.name_of(host));
        build.out.refuse(span, message, INSTALL);
    }
    without.is_none()
}
