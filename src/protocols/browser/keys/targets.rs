//! Selects browsers by their current role, as in `master-browser`, `backup-browsers of east` and
//! `domain-master of corp`, and reads the subnet and domain that a keyword applies to.

use super::plan::{BrowserPlanExt, ElectorateFilter, ExternalBrowser};
use crate::host::events::BrowserStatus;
use crate::host::service::browser_statuses;
use crate::machines::io::BrowserRole;
use std::sync::Arc;
use winstorm_language::Keys;
use winstorm_language::document::{Item, Span, Toml, text_node};
use winstorm_netbios::keys::nbt::client_config::read_domain;
use winstorm_netbios::keys::nbt::plan::NbtPlanExt;
use winstorm_scenario::{
    DynamicTarget, HostTarget, KeywordMatch, PlanBuilder, Reported, Selection,
};
use winstorm_sim::{HostId, World};
use winstorm_wire::{NetbiosName, Suffix};

/// A selector with which a scenario picks browsers by their current role.
pub(crate) struct RoleSelector {
    pub keyword: &'static str,
    /// The description of the selected browsers in reports.
    description: &'static str,
    has_role: fn(&BrowserStatus) -> bool,
}

pub(crate) const ROLES: [RoleSelector; 3] = [
    RoleSelector {
        keyword: "master-browser",
        description: "the current master browser",
        has_role: BrowserStatus::is_master,
    },
    RoleSelector {
        keyword: "backup-browsers",
        description: "every current backup browser",
        has_role: |status| status.role == BrowserRole::Backup,
    },
    RoleSelector {
        keyword: "domain-master",
        description: "the current domain master browser",
        has_role: |status| status.is_domain_master,
    },
];

const INSTALL: &str = "add `browser = true`";

/// Resolves a role selector such as `master-browser of east` to a dynamic host target.
pub(super) fn by_role(
    builder: &mut PlanBuilder<'_>,
    text: &str,
    span: Span,
) -> KeywordMatch<HostTarget> {
    let (word, of) = text.trim().split_once(" of ").unwrap_or((text.trim(), ""));
    if builder.hosts_by_name.contains_key(text) {
        return None;
    }
    let RoleSelector { description, has_role, .. } =
        ROLES.into_iter().find(|role| role.keyword == word)?;
    let Some(filter) = parse_filter(builder, of, span) else { return Some(Err(Reported)) };

    let hosts = Vec::from_iter(builder.plan.browsers());
    let matches = move |host: HostId, world: &World| {
        browser_statuses(host, world)
            .any(|status| has_role(status) && filter.matches(&status.electorate))
    };
    let all = hosts.clone();
    let target = DynamicTarget {
        description: format!("{description}{}", filter.describe(&builder.plan)),
        matches: Box::new(matches),
        is_settled: Box::new(move |world| all.iter().any(|&host| matches(host, world))),
        vacancy: None,
    };
    Some(Ok(HostTarget { hosts, selection: Selection::Dynamic(Arc::new(target)) }))
}

/// Parses a filter that is empty, `SUBNET`, `DOMAIN` or `DOMAIN on SUBNET`.
fn parse_filter(builder: &mut PlanBuilder<'_>, text: &str, span: Span) -> Option<ElectorateFilter> {
    let is_domain = builder.plan.domains().iter().any(|domain| domain.name == text);
    let is_domain = is_domain && builder.subnet_named(text).is_none();
    let (domain, subnet) =
        text.split_once(" on ").unwrap_or(if is_domain { (text, "") } else { ("", text) });
    let node = |name: &str| (!name.is_empty()).then(|| text_node(name, span));
    let domain = node(domain);
    let subnet = node(subnet);
    read_filter(builder, &FilterKeys { subnet: subnet.as_ref(), domain: domain.as_ref() }, span)
}

#[derive(Keys)]
#[keys(table = "a browse list filter")]
pub(crate) struct FilterKeys<'a> {
    /// The subnet whose browsers are checked. Default: every subnet.
    #[key(kind = Ref("subnet"))]
    subnet: Option<&'a Item>,
    /// The domain or workgroup to check. Default: every domain and workgroup.
    #[key(kind = Ref("domain"))]
    domain: Option<&'a Item>,
}

/// Resolves a filter, and reports an error at `span` if it cannot select simulated browsers.
pub(crate) fn read_filter(
    builder: &mut PlanBuilder<'_>,
    keys: &FilterKeys<'_>,
    span: Span,
) -> Option<ElectorateFilter> {
    // Resolve both names before giving up, so that both errors are reported.
    let group = keys.domain.map(|node| group(builder, node).ok_or(Reported)).transpose();
    let subnet = keys.subnet.map(|node| builder.subnet(node).ok_or(Reported)).transpose();
    let (Ok(group), Ok(subnet)) = (group, subnet) else { return None };
    let plan = &builder.plan;
    if plan.parts.of().iter().any(|&ExternalBrowser(on)| subnet.is_none_or(|own| own == on)) {
        let message = "winstorm cannot see the role and the browse list of an external program";
        builder.out.refuse(
            span,
            message,
            "select another subnet, or use `program_logged` or a lookup of the 1D name",
        );
        return None;
    }
    // The subnet is not checked, because hosts may move there during the run.
    if !plan.browsers().any(|host| group.is_none_or(|group| plan.workgroup_of(host) == group)) {
        let of = ElectorateFilter { group, subnet: None }.describe(plan);
        builder.out.refuse(span, format!("no host{of} runs the browser service"), INSTALL);
        return None;
    }
    Some(ElectorateFilter { group, subnet })
}

/// Returns the NetBIOS name of the domain or workgroup that `node` refers to.
pub(crate) fn group(builder: &mut PlanBuilder<'_>, node: &Item) -> Option<NetbiosName> {
    read_domain(builder, node).map(|domain| builder.plan.workgroup_named(Some(domain)))
}

/// Reads a set of hosts given by name or by role. All must run the browser service.
pub(crate) fn browsers_in(builder: &mut PlanBuilder<'_>, node: &Item) -> Option<HostTarget> {
    let target = builder.step_hosts(node)?;
    have_service(builder, &target.hosts, node.span).then_some(target)
}

/// Reads a non-empty set of hosts given by name. All must run the browser service.
pub(crate) fn named_browsers(builder: &mut PlanBuilder<'_>, node: &Item) -> Option<Vec<HostId>> {
    let hosts = builder.host_set(node);
    (have_service(builder, &hosts, node.span) && !hosts.is_empty()).then_some(hosts)
}

/// Reads a non-empty set of servers that can appear in browse lists: hosts that run the browser
/// service, and network names of clusters. Returns their names and a description of the set.
pub(crate) fn listed_servers(
    builder: &mut PlanBuilder<'_>,
    node: &Item,
) -> Option<(Vec<NetbiosName>, String)> {
    let mut names = Vec::new();
    let mut others = Vec::new();
    for item in node.items() {
        let text = item.text().filter(|text| !builder.hosts_by_name.contains_key(text));
        let page = builder.plan.code_page;
        let name = text.and_then(|text| NetbiosName::new_in(text, Suffix::WORKSTATION, page).ok());
        match name.and_then(|name| builder.plan.virtual_server_named(&name)) {
            Some(server) => {
                let address = builder.plan.virtual_servers()[server.index()].address;
                let clusters = builder.plan.failover_sets().iter();
                let nodes = clusters.filter(|cluster| cluster.addresses.contains(&address));
                let nodes = Vec::from_iter(nodes.flat_map(|cluster| cluster.hosts.iter().copied()));
                if !have_service(builder, &nodes, item.span) {
                    return None;
                }
                names.extend(name);
            }
            None => others.push(item.clone()),
        }
    }

    let mut phrases = Vec::from_iter(names.iter().map(|name| name.text()));
    if names.is_empty() || !others.is_empty() {
        let rest = Item { span: node.span, value: Toml::List(others) };
        let hosts = builder.host_set(if names.is_empty() { node } else { &rest });
        // An external program may announce itself, although it has no simulated service.
        let mut simulated = hosts.clone();
        simulated.retain(|&host| !builder.plan.runs_program(host));
        if !have_service(builder, &simulated, node.span) || hosts.is_empty() {
            return None;
        }
        phrases.push(builder.describer().hosts(&hosts));
        names.extend(hosts.iter().map(|&host| builder.plan.listed_as(host)));
    }
    Some((names, phrases.join(", ")))
}

fn have_service(builder: &mut PlanBuilder<'_>, hosts: &[HostId], span: Span) -> bool {
    let without = hosts.iter().find(|&&host| builder.plan.browser_of(host).is_none());
    if let Some(&host) = without {
        let message = format!("`{}` does not take part in browsing", builder.plan.name_of(host));
        builder.out.refuse(span, message, INSTALL);
    }
    without.is_none()
}
