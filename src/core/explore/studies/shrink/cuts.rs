//! Reductions that remove expectations, faults, steps, hosts, subnets and keys.
//!
//! Large pieces are tried first: everything, then halves, then quarters, as in delta debugging
//! (Zeller and Hildebrandt 2002).

use super::candidate::{BACKGROUND_LOSS_LABEL, Candidate, Counterexample, PropertyKind};
use super::hosts::{bare_name, can_name_hosts, hosts_of, remove_hosts, servers, without_hosts};
use super::times::action_paths;
use crate::studies::scenario_text::layout::inline;
use crate::studies::scenario_text::node::{NodeForm, NodePath, ScenarioNode};
use winstorm_base::{SortedMap, SortedSet};
use winstorm_language::tables::{ExpectKeys, FaultKeys, HostKeys, ScenarioKeys};
use winstorm_scenario::metrics::signature::role_of;

/// The maximum number of pieces into which the shrinker splits a list when it tries to remove one
/// piece at a time. If a failure needs thousands of items, removing a single one is not worth the
/// runs.
const PIECES_MAX: usize = 128;
/// The largest number of hosts that a scenario may have for the shrinker to try replacing one host
/// with another.
const MERGED_MAX: usize = 16;
/// The number of hosts from which the shrinker starts with a sample of them.
const SAMPLED_MIN: usize = 64;

/// Returns the whole list, then its halves, its quarters, and so on.
fn pieces<T: Clone>(all: &[T]) -> Vec<Vec<T>> {
    let mut pieces = Vec::new();
    let mut size = all.len();
    while size > 0 && all.len() / size <= PIECES_MAX {
        pieces.extend(all.chunks(size).map(<[T]>::to_vec));
        if size == 1 {
            break;
        }
        size = size.div_ceil(2);
    }
    pieces
}

/// Describes the removal of `count` items, starting with `first`.
fn without_some(first: &str, count: usize) -> String {
    match count {
        1 => format!("remove {first}"),
        _ => format!("remove {first} and {} more", count - 1),
    }
}

/// Returns a candidate that removes the nodes at `paths`, of which there must be at least one.
fn without(scenario: &ScenarioNode, paths: Vec<NodePath>) -> Candidate {
    let first = match (scenario.at(&paths[0]), &paths[0][..]) {
        (item, [list @ .., _]) if item.key.is_empty() => {
            format!("{} {}", scenario.name_of(list), inline(item))
        }
        (_, path) => scenario.name_of(path),
    };
    Candidate::new(without_some(&first, paths.len()), move |scenario| _ = scenario.cut(&paths))
}

fn without_pieces(scenario: &ScenarioNode, paths: &[NodePath]) -> Vec<Candidate> {
    pieces(paths).into_iter().map(|piece| without(scenario, piece)).collect()
}

fn entries_of(scenario: &ScenarioNode, key: &str) -> Vec<NodePath> {
    let each = |list| (0..scenario.children_of(key).len()).map(move |at| vec![list, at]);
    scenario.index_of(key).into_iter().flat_map(each).collect()
}

/// Returns candidates that remove probes, and expectations other than the one that failed.
pub(super) fn fewer_observers(best: &Counterexample) -> Vec<Candidate> {
    without_pieces(&best.scenario, &observer_paths(best))
}

fn observer_paths(best: &Counterexample) -> Vec<NodePath> {
    let mut paths = entries_of(&best.scenario, ScenarioKeys::EXPECT);
    paths.retain(|path| best.plan.expects[path[1]].title() != best.fingerprint.name);
    paths.extend(entries_of(&best.scenario, ScenarioKeys::PROBE));
    // `lookups_min` would make a smaller scenario fail just for being small. Removing it only
    // weakens an expectation.
    paths.extend(best.scenario.paths(|node| node.key == ExpectKeys::LOOKUPS_MIN));
    paths
}

pub(super) fn fewer_workloads(best: &Counterexample) -> Vec<Candidate> {
    without_pieces(&best.scenario, &entries_of(&best.scenario, ScenarioKeys::WORKLOAD))
}

pub(super) fn fewer_actions(best: &Counterexample) -> Vec<Candidate> {
    without_pieces(&best.scenario, &action_paths(&best.scenario))
}

/// Returns candidates that remove all faults and steps, half of them, or a quarter of them.
/// Removing single entries is left until the scenario is smaller and its runs are cheap.
pub(super) fn far_fewer_actions(best: &Counterexample) -> Vec<Candidate> {
    const WHOLE_HALVES_AND_QUARTERS: usize = 1 + 2 + 4;
    fewer_actions(best).into_iter().take(WHOLE_HALVES_AND_QUARTERS).collect()
}

/// Returns candidates that keep only a sample of a large scenario's hosts, smallest sample first.
///
/// A sample has the servers, the hosts that the failure names, and the first few hosts of each
/// role. Trying all samples costs about one run of the whole scenario, whereas accepting the first
/// candidate of any other reduction costs a dozen.
pub(super) fn sampled_hosts(best: &Counterexample) -> Vec<Candidate> {
    let hosts = &best.plan.hosts[..best.plan.host_count()];
    let mut candidates = Vec::new();
    if hosts.len() < SAMPLED_MIN {
        return candidates;
    }
    let mut needed = servers(&best.plan);
    let (_, failure) = best.failure();
    if let Some(violation) = &failure.violation {
        needed.extend(violation.host_names.iter().map(String::as_str));
        let objects = SortedSet::from_iter(violation.objects.iter().map(|name| bare_name(name)));
        let owners = hosts.iter().filter(|host| objects.contains(&bare_name(&host.computer)));
        needed.extend(owners.map(|host| &*host.name));
    }

    for per_role in (0..hosts.len().ilog2()).map(|power| 1 << power) {
        let mut seen: SortedMap<&str, usize> = SortedMap::new();
        let mut gone = SortedSet::new();
        for host in hosts {
            let rank = seen.entry(role_of(&host.name)).or_default();
            *rank += 1;
            if *rank > per_role && !needed.contains(&*host.name) {
                gone.insert(host.name.clone());
            }
        }
        if gone.len() < hosts.len() / 2 {
            break;
        }
        let description = format!("keep a sample of {} hosts", hosts.len() - gone.len());
        // No server is removed, so the removal has only its neutral part.
        let removal = without_hosts(String::new(), &best.plan, gone).neutral_change;
        // The other expectations would fail for lack of their hosts and lookups.
        let observers = observer_paths(best);
        candidates.push(Candidate::neutral(description, move |scenario| {
            scenario.cut(&observers);
            removal(scenario);
        }));
    }
    candidates
}

/// Returns candidates that remove hosts. The last hosts are removed first, so that the remaining
/// hosts keep their automatically assigned addresses.
pub(super) fn fewer_hosts(best: &Counterexample) -> Vec<Candidate> {
    let entries = best.scenario.children_of(ScenarioKeys::HOST);
    let names = Vec::from_iter(entries.iter().flat_map(hosts_of).rev());
    let candidate = |piece: Vec<String>| {
        let description = without_some(&format!("host {}", piece[0]), piece.len());
        without_hosts(description, &best.plan, SortedSet::from_iter(piece))
    };
    pieces(&names).into_iter().skip(1).map(candidate).collect()
}

/// Returns candidates that each remove one host and redirect all references to it to another host
/// with the same services. For example, a scenario with two servers may be reduced to one.
pub(super) fn merged_hosts(best: &Counterexample) -> Vec<Candidate> {
    let mut hosts = Vec::new();
    for entry in best.scenario.children_of(ScenarioKeys::HOST) {
        hosts.extend(hosts_of(entry).into_iter().map(|name| (name, entry)));
    }
    if hosts.len() > MERGED_MAX {
        return Vec::new();
    }

    let mut all = Vec::new();
    for (gone, entry) in hosts.iter().rev() {
        if references_to(&best.scenario, gone).is_empty() {
            continue;
        }
        let services = || entry.children.iter().filter(|part| part.form == NodeForm::Table);
        let can_stand_in =
            |other: &ScenarioNode| services().all(|service| other.get(&service.key).is_some());
        let substitute = hosts.iter().find(|(name, other)| name != gone && can_stand_in(other));
        let Some((substitute, _)) = substitute else { continue };

        let gone = gone.clone();
        let plan = best.plan.clone();
        let substitute = substitute.clone();
        all.push(Candidate::new(format!("replace {gone} with {substitute}"), move |scenario| {
            for path in references_to(scenario, &gone) {
                scenario.at_mut(&path).form = NodeForm::Text(substitute.clone());
            }
            remove_hosts(scenario, &plan, &SortedSet::from([gone.clone()]));
        }));
    }
    all
}

fn references_to(scenario: &ScenarioNode, host: &str) -> Vec<NodePath> {
    let paths = scenario.paths(|node| can_name_hosts(node) && node.text() == Some(host));
    paths.into_iter().filter(|path| scenario.section(path) != ScenarioKeys::EXPECT).collect()
}

/// Returns a candidate that simplifies name templates with a single host, such as `client-{7}` to
/// `client-7`. A template is left unchanged if its entry refers to the host's number as `{n}`.
pub(super) fn plainer_names(best: &Counterexample) -> Vec<Candidate> {
    let plan = best.plan.clone();
    vec![Candidate::neutral("simplify host names", move |scenario| {
        remove_hosts(scenario, &plan, &SortedSet::new())
    })]
}

/// Returns candidates that each remove a subnet and move its hosts to the first remaining one.
pub(super) fn fewer_subnets(best: &Counterexample) -> Vec<Candidate> {
    let subnets = best.scenario.children_of(ScenarioKeys::SUBNET);
    let mut candidates = Vec::new();
    for path in entries_of(&best.scenario, ScenarioKeys::SUBNET).into_iter().rev() {
        let from = subnets[path[1]].key.clone();
        let Some(remaining) = subnets.iter().find(|other| other.key != from) else { continue };
        let to = remaining.key.clone();
        let description = format!("remove subnet {from} and move its hosts to {to}");
        candidates.push(Candidate::new(description, move |scenario| {
            move_hosts(scenario, &from, &to);
            scenario.cut(&[&path]);
        }));
    }
    candidates
}

/// Moves the hosts of the subnet `from` to the subnet `to`.
fn move_hosts(scenario: &mut ScenarioNode, from: &str, to: &str) {
    let Some(hosts) = scenario.get_mut(ScenarioKeys::HOST) else { return };
    for host in &mut hosts.children {
        if let Some(subnet) = host.get_mut(HostKeys::ON)
            && subnet.text() == Some(from)
        {
            subnet.form = NodeForm::Text(to.to_string());
        }
    }
}

/// Returns candidates that each remove one table, such as a service or link.
pub(super) fn fewer_tables(best: &Counterexample) -> Vec<Candidate> {
    without_each(best, |node| node.form == NodeForm::Table)
}

/// Returns candidates that each remove one list item, or one key so that its default applies.
pub(super) fn fewer_keys(best: &Counterexample) -> Vec<Candidate> {
    without_each(best, |node| node.form != NodeForm::Table)
}

fn without_each(best: &Counterexample, wanted: fn(&ScenarioNode) -> bool) -> Vec<Candidate> {
    let scenario = &best.scenario;
    let may_go = |path: &NodePath| match (scenario.section(path), &*scenario.at(path).key) {
        (ScenarioKeys::EXPECT | ScenarioKeys::SWARM, _) => false,
        (ScenarioKeys::CODE_PAGE | ScenarioKeys::PLUGINS, _) => false,
        // Whole hosts, faults and steps have reductions of their own.
        (ScenarioKeys::HOST | ScenarioKeys::FAULT | ScenarioKeys::STEP, _) if path.len() <= 2 => {
            false
        }
        (ScenarioKeys::FAULT, FaultKeys::LABEL) => {
            !inline(scenario.at(path)).contains(BACKGROUND_LOSS_LABEL)
        }
        (ScenarioKeys::HOST, HostKeys::COUNT)
        | (ScenarioKeys::FAULT, FaultKeys::AT | FaultKeys::FAMILY) => false,
        (ScenarioKeys::FAULT | ScenarioKeys::WORKLOAD, FaultKeys::LASTS | FaultKeys::UNTIL) => {
            best.property == PropertyKind::Invariant
        }
        _ => true,
    };
    let paths = scenario.paths(|node| !node.is_required && wanted(node));
    paths.into_iter().filter(may_go).map(|path| without(scenario, vec![path])).collect()
}

/// Returns candidates that remove lines from multi-line strings.
pub(super) fn shorter_texts(best: &Counterexample) -> Vec<Candidate> {
    let mut all = Vec::new();
    let paths = best.scenario.paths(|node| node.text().is_some_and(|text| text.contains('\n')));
    for path in paths.into_iter().filter(|path| best.scenario.section(path) != ScenarioKeys::EXPECT)
    {
        let text = best.scenario.at(&path).text().expect("the path leads to a text");
        for piece in pieces(&Vec::from_iter(0..text.lines().count())).into_iter().skip(1) {
            let lines = text.split_inclusive('\n').enumerate();
            let lines = lines.filter(|(number, _)| piece.binary_search(number).is_err());
            let rest = NodeForm::Text(lines.map(|(_, line)| line).collect());
            let first = format!("line {} of {}", piece[0] + 1, best.scenario.name_of(&path));
            let description = without_some(&first, piece.len());
            let path = path.clone();
            all.push(Candidate::new(description, move |scenario| {
                scenario.at_mut(&path).form = rest.clone()
            }));
        }
    }
    all
}
