//! Reductions that remove what only the removed hosts needed: the mappings of their names, and
//! their subnets.
//!
//! These entries are part of the configuration of other hosts, but affect none of them. They are
//! recognized by their kinds in the grammar, whichever protocol defines them.

use super::candidate::{Candidate, Counterexample};
use super::hosts::{bare_name, mapped_names, names_in, removed_names};
use crate::studies::scenario_text::node::{NodeForm, ScenarioNode};
use winstorm_base::SortedSet;
use winstorm_language::grammar::Kind;
use winstorm_language::tables::ScenarioKeys;
use winstorm_scenario::Plan;

/// Returns a candidate that removes the mappings from names to addresses, for the names of removed
/// hosts that the scenario mentions nowhere else.
///
/// This is not part of removing a host, because a failure may need a large number of mappings.
pub(super) fn fewer_mappings(best: &Counterexample) -> Vec<Candidate> {
    let remaining = SortedSet::from_iter(best.plan.hosts.iter().map(|host| &*host.name));
    let mut unused = removed_names(&best.original, |host| !remaining.contains(host));
    for section in &best.scenario.children {
        // These sections mention names only in prose.
        if ![ScenarioKeys::TITLE, ScenarioKeys::IMPACT].contains(&&*section.key) {
            discard_mentioned(section, &mut unused);
        }
    }
    vec![Candidate::neutral("remove the mappings of removed hosts", move |scenario| {
        let Some(hosts) = scenario.get_mut(ScenarioKeys::HOST) else { return };
        hosts.retain_items(&mut |container, item| {
            let names = mapped_names(container, item);
            names.is_empty() || !names.iter().all(|name| unused.contains(&bare_name(name)))
        });
    })]
}

/// Returns a candidate that removes the subnets that carry no traffic, with the entries about them.
pub(super) fn fewer_empty_subnets(best: &Counterexample) -> Vec<Candidate> {
    let gone = unused_subnets(&best.plan);
    vec![Candidate::neutral("remove the subnets without hosts", move |scenario| {
        scenario.retain_items(&mut |container, item| match container {
            Kind::Named(ScenarioKeys::SUBNET, _) => !gone.contains(&item.key),
            Kind::List(_) if item.form == NodeForm::Table => {
                !item.children.iter().any(|setting| names_only(setting, &gone))
            }
            Kind::List(_) | Kind::Refs(_) => !names_only(item, &gone),
            _ => true,
        });
    })]
}

/// Removes from `names` those that occur in `node`, other than in a mapping.
fn discard_mentioned(node: &ScenarioNode, names: &mut SortedSet<String>) {
    if let Some(text) = node.text() {
        for text in names_in(text).iter().map(String::as_str).chain([text]) {
            for word in text.split([' ', '\t', '\n', '\\', '/', '=', ',']) {
                names.remove(&bare_name(word));
            }
        }
    }
    for child in &node.children {
        if mapped_names(node.kind, child).is_empty() {
            discard_mentioned(child, names);
        }
    }
}

/// Returns the names of the subnets that have no host and do not connect two routers.
fn unused_subnets(plan: &Plan) -> SortedSet<String> {
    let mut is_used = vec![false; plan.subnets.len()];
    for (subnet, _) in plan.hosts[..plan.host_count()].iter().flat_map(|host| host.adapters()) {
        is_used[subnet.index()] = true;
    }
    let mut has_router = vec![false; plan.subnets.len()];
    for (subnet, _) in plan.routers.iter().flat_map(|router| &router.attached) {
        is_used[subnet.index()] |= has_router[subnet.index()];
        has_router[subnet.index()] = true;
    }
    let unused = plan.subnets.iter().zip(is_used).filter(|(_, is_used)| !is_used);
    unused.map(|(subnet, _)| subnet.name.clone()).collect()
}

/// Returns whether `node` refers to one or more of `subnets`, and to nothing else.
fn names_only(node: &ScenarioNode, subnets: &SortedSet<String>) -> bool {
    let is_one = |value: &ScenarioNode| {
        matches!(value.kind, Kind::Ref(ScenarioKeys::SUBNET) | Kind::Refs(ScenarioKeys::SUBNET))
            && value.text().is_some_and(|name| subnets.contains(name))
    };
    !node.values().is_empty() && node.values().iter().all(is_one)
}
