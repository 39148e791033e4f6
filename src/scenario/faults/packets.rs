//! The code shared by the loss, delay and duplicate faults: packets are impaired on some links, on
//! some subnets, or to and from some hosts.

use super::*;
use crate::diagnose::{Diagnostic, nearest};
use crate::document::Table;
use winstorm_base::{ActorId, Odds};
use winstorm_sim::net::{Impairment, RuleScope};

/// Creates a fault that impairs datagrams on the links, subnets or hosts named by the key `on`.
///
/// `how` holds the impairment and two phrases for the fault's description. The first phrase names
/// the affected datagrams, such as "5% of datagrams". The second says what happens to them, such as
/// "are lost".
pub(super) fn impaired(
    builder: &mut PlanBuilder<'_>,
    table: &Table,
    how: Option<(Impairment, String, String)>,
) -> Option<Fault> {
    let (scopes, on) = scopes(builder, table.get("on")?)?;
    let (how, what, fate) = how?;
    Some(Fault::new(format!("{what} on {on} {fate}"), move |hit, context| {
        scopes.iter().for_each(|&scope| {
            hit.add_rule("", RuleEffect::Impair { scope, impairment: how }, context)
        });
        Undo::NOTHING
    }))
}

/// Creates a fault that affects datagrams at random, with the probability given by the key `odds`
/// in `table`. `how` builds the impairment, and `fate` describes it in words.
pub(super) fn by_odds(
    builder: &mut PlanBuilder<'_>,
    table: &Table,
    how: fn(Odds) -> Impairment,
    fate: &str,
) -> Option<Fault> {
    let some = |odds| (how(odds), format!("{} of datagrams", amounts::odds(odds)), fate.into());
    impaired(builder, table, table.parse("odds", values::odds).map(some))
}

/// Reads the places where a fault impairs packets. `node` must list only links, only subnets or
/// only hosts. Returns a rule scope for each place, and a description of the whole list.
fn scopes(builder: &mut PlanBuilder<'_>, node: &Item) -> Option<(Vec<RuleScope>, String)> {
    let names: Vec<&str> = node.items().iter().filter_map(Item::text).collect();
    let link = |n: &&str| builder.plan.links.iter().any(|l| l.name == **n);
    if !names.is_empty() && names.iter().all(link) {
        let (links, description) = builder.target_links(node);
        return Some((links.into_iter().map(RuleScope::Link).collect(), description));
    }
    let subnets: Vec<_> = names.iter().filter_map(|n| builder.subnet_named(n)).collect();
    if !names.is_empty() && subnets.len() == names.len() {
        let description =
            Vec::from_iter(subnets.iter().map(|s| builder.describer().subnet(*s))).join(" and ");
        return Some((subnets.into_iter().map(RuleScope::Subnet).collect(), description));
    }
    if let Some(text) = names.iter().find(|n| link(n) || builder.subnet_named(n).is_some()) {
        let message = format!("`{text}` and the others are not of one sort");
        builder.out.refuse(node.span, message, "write one fault each");
        return None;
    }
    // The name matches nothing, so suggest from hosts, links and subnets alike.
    if let Some(text) = names.iter().find(|name| !builder.means_hosts(name)) {
        let things = builder.entity_kinds.keys().map(String::as_str);
        let diagnostic =
            Diagnostic::new(node.span, format!("unknown link, subnet or host `{text}`"));
        builder.out.add(diagnostic.suggest(nearest(text, things)));
        return None;
    }
    let hosts = builder.host_set(node);
    let description = format!("their way to and from {}", builder.describer().hosts(&hosts));
    (!hosts.is_empty())
        .then(|| (hosts.iter().map(|h| RuleScope::Host(ActorId(h.0))).collect(), description))
}
