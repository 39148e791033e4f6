//! What losses, delays and duplicates have in common: packets fare worse on some links, on some subnets, or
//! on their way to and from some hosts.

use super::*;
use crate::base::ActorId;
use crate::net::{Impairment, RuleScope};
use crate::scenario::diagnose::{Mistake, nearest};
use crate::scenario::document::Table;
use crate::scenario::{LinkRef, SubnetRef};

/// Which datagrams a fault touches.
enum Scope {
    /// Those that cross these links.
    Links(Vec<LinkRef>),
    /// Those sent inside these subnets.
    Subnets(Vec<SubnetRef>),
    /// Those sent or received by these hosts.
    Hosts(Vec<HostRef>),
}

/// Datagrams fare worse on whatever the key `on` of an entry names: `how`, and what is said of which of them.
pub(super) fn impaired(
    build: &mut Build<'_>,
    entry: &Entry,
    how: impl Fn(&Table) -> Option<(Impairment, String, String)>,
) -> Option<Fault> {
    let table = entry.node.table()?;
    let on = scope(build, table.get("on")?);
    let (how, what, fate) = how(table)?;
    let on = on?;
    let says = format!("{what} on {} {fate}", on.says(&build.words()));
    let links = if let Scope::Links(links) = &on { links.clone() } else { Vec::new() };
    let fault = Fault::new(says, move |hit, stage| {
        for scope in on.rules() {
            hit.rule("", RuleEffect::Impair { scope, how }, stage);
        }
        Undo::NOTHING
    });
    build.idle_if(move |build| if links.is_empty() { None } else { build.idle_links(&links) });
    Some(fault)
}

/// Links, subnets or hosts; all of one sort.
fn scope(build: &mut Build<'_>, node: &Node) -> Option<Scope> {
    let names: Vec<&str> = node.items().iter().filter_map(Node::text).collect();
    let link = |n: &&str| build.plan.links.iter().any(|l| l.name == **n);
    if !names.is_empty() && names.iter().all(link) {
        return Some(Scope::Links(build.links_named(node)));
    }
    let subnets: Vec<_> = names.iter().filter_map(|n| build.subnet_named(n)).collect();
    if !names.is_empty() && subnets.len() == names.len() {
        return Some(Scope::Subnets(subnets));
    }
    if let Some(text) = names.iter().find(|n| link(n) || build.subnet_named(n).is_some()) {
        let message = format!("`{text}` and the others are not of one sort");
        build.out.add(Mistake::new(node.span, message).hint("write one fault each"));
        return None;
    }
    // A word that is nothing at all: hosts, links and subnets are all worth suggesting.
    let known = |n: &str| build.hosts_by_name.contains_key(n) || n.contains(['*', '{', ' ']);
    let unknown =
        names.iter().find(|n| !known(n) && !["hosts", "clients", "wins-servers"].contains(n));
    if let Some(text) = unknown {
        let things = build.things.keys().map(String::as_str);
        let mistake = Mistake::new(node.span, format!("unknown link, subnet or host `{text}`"));
        build.out.add(mistake.suggest(nearest(text, things)));
        return None;
    }
    let hosts = build.host_set(node);
    (!hosts.is_empty()).then_some(Scope::Hosts(hosts))
}

impl Scope {
    fn says(&self, words: &Words<'_>) -> String {
        match self {
            Scope::Links(links) => words.links(links),
            Scope::Subnets(subnets) => {
                subnets.iter().map(|s| words.subnet(*s)).collect::<Vec<_>>().join(" and ")
            }
            Scope::Hosts(hosts) => format!("their way to and from {}", words.hosts(hosts)),
        }
    }

    fn rules(&self) -> Vec<RuleScope> {
        match self {
            Scope::Links(links) => links.iter().map(|l| RuleScope::Link(l.id())).collect(),
            Scope::Subnets(subnets) => subnets.iter().map(|s| RuleScope::Subnet(s.id())).collect(),
            Scope::Hosts(hosts) => hosts.iter().map(|h| RuleScope::Host(ActorId(h.0))).collect(),
        }
    }
}
