//! Removes hosts from a scenario, together with the references to them.
//!
//! A host that lists a server behaves differently without that server, so removing such a reference
//! changes a configuration. A value that is kept *for* a host, such as its reserved address, and a
//! reference to a host that is not a server, affect only the removed host.

use super::candidate::Candidate;
use crate::studies::scenario_text::layout::inline;
use crate::studies::scenario_text::node::{NodeForm, ScenarioNode};
use crate::studies::servers::serving_hosts;
use std::cmp::Reverse;
use std::net::Ipv4Addr;
use std::sync::Arc;
use winstorm_base::{SortedMap, SortedSet, sorted_by_key};
use winstorm_language::expand::{expand, matches};
use winstorm_language::grammar::Kind;
use winstorm_language::tables::{HostKeys, ScenarioKeys};
use winstorm_language::values::{address, address_range};
use winstorm_scenario::Plan;

/// Returns a candidate that removes the hosts named in `gone` from the scenario of `plan`.
pub(super) fn without_hosts(
    description: String,
    plan: &Arc<Plan>,
    gone: SortedSet<String>,
) -> Candidate {
    let plan = plan.clone();
    let all = gone.clone();
    let neutral = Candidate::neutral(description, move |scenario| {
        remove_definitions(scenario, &plan, &gone);
        let servers = servers(&plan);
        let clients = gone.iter().filter(|name| !servers.contains(name.as_str()));
        remove_references(scenario, &clients.cloned().collect());
    });
    Candidate { change: Box::new(move |scenario| remove_references(scenario, &all)), ..neutral }
}

/// Removes the hosts named in `gone`, and the references to them, from the scenario of `plan`.
pub(super) fn remove_hosts(scenario: &mut ScenarioNode, plan: &Plan, gone: &SortedSet<String>) {
    remove_definitions(scenario, plan, gone);
    remove_references(scenario, gone);
}

/// Returns the names of the hosts that other hosts can be configured to use: servers, cluster
/// nodes, relays and external programs.
pub(super) fn servers(plan: &Plan) -> SortedSet<&str> {
    let programs = plan.host_refs().filter(|&host| plan.runs_program(host));
    serving_hosts(plan).into_iter().chain(programs).map(|host| plan.name_of(host)).collect()
}

/// Returns the [`bare_name`] of each computer of `plan` that no host has any longer. `is_gone`
/// receives the name of a host in the scenario.
pub(super) fn removed_names(plan: &Plan, is_gone: impl Fn(&str) -> bool) -> SortedSet<String> {
    let hosts = &plan.hosts[..plan.host_count()];
    let mut names = SortedSet::from_iter(hosts.iter().map(|host| bare_name(&host.computer)));
    for host in hosts.iter().filter(|host| !is_gone(&host.name)) {
        names.remove(&bare_name(&host.computer));
    }
    names
}

/// Returns `files` for a name such as `FILES#20` or `files.corp.example`.
pub(super) fn bare_name(name: &str) -> String {
    name.trim_matches('"').split(['#', '<', '.']).next().unwrap_or_default().to_lowercase()
}

/// Returns the names that `item` maps to addresses, or none if `item` is no mapping. `container` is
/// the kind of the list or table that holds `item`.
pub(super) fn mapped_names(container: Kind, item: &ScenarioNode) -> Vec<&str> {
    let is_address = |text: &str| address(text).is_ok();
    match (container, &item.form) {
        // files = "10.1.0.7"
        (Kind::Named(..), NodeForm::Text(_) | NodeForm::List)
            if item.values().iter().all(|value| value.text().is_some_and(is_address)) =>
        {
            vec![&item.key]
        }
        // "10.1.0.7 files files.example # comment"
        (Kind::List(_), NodeForm::Text(line)) => {
            let mut words = line.split_whitespace().take_while(|word| !word.starts_with('#'));
            if words.next().is_some_and(is_address) { words.collect() } else { Vec::new() }
        }
        // { name = "FILES", addresses = ["10.1.0.7"] }
        (Kind::List(_), NodeForm::Table) => {
            let mut values = item.children.iter().flat_map(ScenarioNode::values);
            if !values.any(|value| matches!(value.kind, Kind::Address | Kind::HostOrAddress)) {
                return Vec::new();
            }
            let names = item.children.iter().filter(|setting| matches!(setting.kind, Kind::Name));
            names.filter_map(ScenarioNode::text).collect()
        }
        _ => Vec::new(),
    }
}

pub(super) fn names_in(template: &str) -> Vec<String> {
    expand(template).into_iter().flatten().map(|made| made.name).collect()
}

/// Returns the names of the hosts that an entry expands to.
pub(super) fn hosts_of(entry: &ScenarioNode) -> Vec<String> {
    let count = entry.get(HostKeys::COUNT).and_then(|count| inline(count).parse().ok());
    names_in(&entry.key).into_iter().take(count.unwrap_or(usize::MAX)).collect()
}

pub(super) fn can_name_hosts(node: &ScenarioNode) -> bool {
    matches!(node.kind, Kind::Hosts | Kind::HostOrAddress | Kind::Ref(_) | Kind::Refs(_))
}

/// Removes the hosts named in `gone`, the values that are kept for them, and their names from the
/// lists of workloads.
fn remove_definitions(scenario: &mut ScenarioNode, plan: &Plan, gone: &SortedSet<String>) {
    let left = |names: &[String]| {
        Vec::from_iter(names.iter().filter(|name| !gone.contains(*name)).cloned())
    };
    if let Some(hosts) = scenario.get_mut(ScenarioKeys::HOST) {
        let mut widths = Vec::new();
        hosts.children.retain_mut(|entry| {
            let before = hosts_of(entry);
            let names = left(&before);
            if let Some(addresses) = entry.get_mut(HostKeys::ADDRESS) {
                remove_addresses(addresses, &before, gone);
            }
            widths.extend((!names.is_empty()).then_some(before.len()));
            entry.key = template_of(&entry.key, &names, inline(entry).contains("{n}"));
            entry.unset(&[HostKeys::COUNT]);
            !names.is_empty()
        });
        merge_equal_entries(&mut hosts.children, &widths);
        detach_mappings(hosts, plan, gone);
    }

    // Starting at the sections leaves out the table of hosts itself.
    for section in &mut scenario.children {
        section.retain_items(&mut |container, entry| {
            if !matches!(container, Kind::Named(ScenarioKeys::HOST, _)) {
                return true;
            }
            let before = if entry.key.contains('*') {
                let names = plan.hosts.iter().map(|host| &host.name);
                names.filter(|name| matches(&entry.key, name)).cloned().collect()
            } else {
                names_in(&entry.key)
            };
            let names = left(&before);
            remove_addresses(entry, &before, gone);
            entry.key = template_of(&entry.key, &names, inline(entry).contains("{n}"));
            !names.is_empty()
        });
    }

    let Some(workloads) = scenario.get_mut(ScenarioKeys::WORKLOAD) else { return };
    let removed = removed_names(plan, |host| gone.contains(host));
    let is_removed = |item: &ScenarioNode| {
        // Without a suffix, the item is a reference to a host.
        item.text().is_some_and(|name| name.contains('#') && removed.contains(&bare_name(name)))
    };
    workloads.change_all(&mut |list| {
        if can_name_hosts(list) && !list.children.iter().all(is_removed) {
            list.children.retain(|item| !is_removed(item));
        }
    });
}

/// Merges each override that has come to cover all the remaining hosts of its template into that
/// template. `widths` has the number of hosts that each of the `entries` used to have.
fn merge_equal_entries(entries: &mut Vec<ScenarioNode>, widths: &[usize]) {
    let mut widest_of = SortedMap::new();
    let mut merged = SortedSet::new();
    for index in sorted_by_key(0..entries.len(), |&index| Reverse(widths[index])) {
        let widest = *widest_of.entry(names_in(&entries[index].key)).or_insert(index);
        if widest != index {
            let narrower = entries[index].clone();
            apply_override(&mut entries[widest], narrower);
            merged.insert(index);
        }
    }
    for &index in merged.iter().rev() {
        entries.remove(index);
    }
}

fn apply_override(table: &mut ScenarioNode, overrides: ScenarioNode) {
    for value in overrides.children {
        match table.get_mut(&value.key) {
            Some(own) if own.form == NodeForm::Table && value.form == NodeForm::Table => {
                apply_override(own, value)
            }
            Some(own) => *own = value,
            None => table.children.push(value),
        }
    }
}

/// Makes the mappings below `node` give the address of each host in `gone` instead of its name, so
/// that they answer as before.
fn detach_mappings(node: &mut ScenarioNode, plan: &Plan, gone: &SortedSet<String>) {
    let mut detach = |value: &mut ScenarioNode| {
        if matches!(value.kind, Kind::HostOrAddress)
            && let Some(name) = value.text().filter(|name| gone.contains(*name))
            && let Some(host) = plan.host(name)
        {
            value.form = NodeForm::Text(plan.hosts[host.index()].address.to_string());
        }
    };
    node.change_all(&mut |container| {
        for item in &mut container.children {
            if !mapped_names(container.kind, item).is_empty() {
                item.change_all(&mut detach);
            }
        }
    });
}

/// If `node` gives one address to each of `hosts`, removes the addresses of those in `gone`. The
/// node is either the first of consecutive addresses, or a list of addresses and ranges.
fn remove_addresses(node: &mut ScenarioNode, hosts: &[String], gone: &SortedSet<String>) {
    let is_list = node.form == NodeForm::List;
    let mut addresses = Vec::new();
    for value in node.values() {
        let Some((first, last)) = value.text().and_then(address_range) else { return };
        let last = if is_list { last } else { Ipv4Addr::BROADCAST };
        addresses.extend((first..=last).take(hosts.len()));
    }
    let kept = hosts.iter().zip(addresses).filter(|(host, _)| !gone.contains(*host));
    let kept = Vec::from_iter(kept.map(|(_, address)| address));

    let runs = Vec::from_iter(kept.chunk_by(|a, b| a.to_bits().wrapping_add(1) == b.to_bits()));
    if let ([run], false) = (&runs[..], is_list) {
        node.form = NodeForm::Text(run[0].to_string());
        return;
    }
    node.form = NodeForm::List;
    node.children.clear();
    for run in runs {
        let text = match run {
            [first, .., last] => format!("{first}..{last}"),
            _ => run[0].to_string(),
        };
        node.children.push(ScenarioNode::new(
            &node.vocabulary,
            "",
            NodeForm::Text(text),
            Kind::Text,
        ));
    }
}

/// Removes the references to the hosts named in `gone`.
fn remove_references(scenario: &mut ScenarioNode, gone: &SortedSet<String>) {
    // A selector may precede the name: `one of client-{1..9}`.
    let stays = |text: &String| text.rsplit(' ').next().is_some_and(|name| !gone.contains(name));
    let left = |names: Vec<String>| Vec::from_iter(names.into_iter().filter(stays));
    let is_gone = |node: &ScenarioNode| {
        can_name_hosts(node) && node.text().is_some_and(|text| left(names_in(text)).is_empty())
    };
    scenario.change_all(&mut |node| {
        if can_name_hosts(node)
            && let Some(text) = node.text()
        {
            node.form = NodeForm::Text(template_of(text, &left(names_in(text)), false));
        } else if node.form == NodeForm::List && !node.children.iter().all(is_gone) {
            node.children.retain(|item| !is_gone(item));
        }
    });

    // Without its hosts, an expectation would apply to every host. Leave it for the loader to
    // reject.
    let mut dangling = scenario.paths(is_gone);
    dangling.retain(|path| scenario.section(path) != ScenarioKeys::EXPECT);
    scenario.cut(&dangling);
}

/// Returns a name template that expands to `names`, which must be a subset of the names that
/// `template` expands to.
///
/// A single name is returned without braces, unless `uses_number` says that the entry refers to the
/// host's number as `{n}`.
fn template_of(template: &str, names: &[String], uses_number: bool) -> String {
    let Some((before, _)) = template.split_once('{') else { return template.to_string() };
    let Some((_, after)) = template.rsplit_once('}') else { return template.to_string() };
    let words =
        Vec::from_iter(names.iter().map(|name| &name[before.len()..name.len() - after.len()]));
    let with = |inner: String| format!("{before}{{{inner}}}{after}");
    match words[..] {
        [_] if !uses_number => names[0].clone(),
        _ if names.is_empty() || names == names_in(template) => template.to_string(),
        _ => {
            let number = |word: &str| word.parse::<u64>().ok();
            let is_next = |a: &&str, b: &&str| number(a).is_some_and(|a| number(b) == Some(a + 1));
            let runs = words.chunk_by(is_next).map(|run| match run {
                [first, .., last] => format!("{first}..{last}"),
                _ => run.concat(),
            });
            let short = with(Vec::from_iter(runs).join(","));
            if names == names_in(&short) { short } else { with(words.join(",")) }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_template_expands_to_the_remaining_names() {
        let of =
            |template, names, uses_number| template_of(template, &names_in(names), uses_number);
        assert_eq!(of("pc-{01..20}", "pc-{03,04,05}", false), "pc-{03..05}");
        assert_eq!(of("pc-{1..20}", "pc-{3,7}", false), "pc-{3,7}");
        assert_eq!(of("pc-{1..20}", "pc-{1,2,3,7,9,10}", false), "pc-{1..3,7,9..10}");
        assert_eq!(of("pc-{1..20}", "pc-3", false), "pc-3");
        assert_eq!(of("pc-{1..20}", "pc-3", true), "pc-{3}");
        assert_eq!(of("{n,s}-{1..2}x", "{n,s}-2x", false), "{n-2,s-2}x");
    }
}
