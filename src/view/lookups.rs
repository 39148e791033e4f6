//! Finds which hosts lose which names, in one run or between two runs.
//!
//! Each host draws its lookups from its own random stream, so an added fault leaves their start times
//! alone. Two runs can therefore be compared lookup by lookup.

use crate::client::Answer;
use serde::Serialize;
use ts_rs::TS;
use winstorm_base::{SimTime, SortedMap, SortedSet, sort_by_key};
use winstorm_report::data::micros;
use winstorm_scenario::metrics::lookups::Harm;
use winstorm_scenario::metrics::{ExpectationResult, RunResult, Violation};
use winstorm_scenario::{Describer, FailedLookup, Plan, describe_hosts};
use winstorm_sim::HostId;
use winstorm_wire::NetbiosName;

/// The number of rows with one effect above which the hosts of each scenario entry share a row.
const EXACT_ROWS_MAX: usize = 16;
/// The maximum number of names that a row lists.
const NAMES_MAX: usize = 50;

/// The lookups of a run.
pub(crate) struct Lookups<'a> {
    plan: &'a Plan,
    /// Every lookup, with the time at which it ended.
    log: &'a [(SimTime, FailedLookup)],
    /// The indices in `log` for each host name, sorted by the name looked up and then by start time.
    by_host: SortedMap<&'a str, Vec<usize>>,
    /// The names that hosts still lacked when the run ended, for which the map marks those hosts.
    still_lost: SortedSet<(HostId, NetbiosName)>,
}

/// The lookups of some names by some hosts that went wrong in the same way.
#[derive(Serialize, TS)]
pub(crate) struct LookupRow {
    effect: Harm,
    who: String,
    hosts: usize,
    names: Vec<String>,
    name_count: usize,
    /// The number of affected pairs of a host and a name.
    pairs: usize,
    /// The number of those pairs that are still affected when the run ends.
    unrecovered: usize,
    lookups: usize,
    /// The start of the first lookup in microseconds.
    from: u64,
    last: Lookup,
}

/// Identifies a lookup by its client, its end in microseconds and its name.
#[derive(Serialize, TS)]
struct Lookup {
    host: u32,
    at: u64,
    name: String,
}

/// The lookups of some names by some hosts that have one effect.
#[derive(Default)]
struct Row {
    hosts: SortedSet<HostId>,
    names: SortedSet<String>,
    lookups: Vec<usize>,
    /// The number of affected pairs of a host and a name.
    pairs: usize,
    /// The number of those pairs that are still affected when the run ends.
    unrecovered: usize,
}

/// How badly a lookup went, from best to worst.
#[derive(PartialEq, PartialOrd)]
enum Severity {
    Unharmed,
    Slow,
    Failed,
}

impl<'a> Lookups<'a> {
    /// Returns `None` if the run had too many lookups to record.
    pub(crate) fn of(plan: &'a Plan, result: &'a RunResult) -> Option<Lookups<'a>> {
        let log = result.activity.lookup_log.as_deref()?;
        let mut indices_by_host = vec![Vec::new(); plan.hosts.len()];
        for (index, (_, lookup)) in log.iter().enumerate() {
            indices_by_host[lookup.client.index()].push(index);
        }
        for indices in &mut indices_by_host {
            sort_by_key(indices, |&index| {
                let (_, lookup) = &log[index];
                (lookup.name, lookup.started)
            });
        }
        let host_names = plan.hosts.iter().map(|host| &*host.name);
        let by_host =
            host_names.zip(indices_by_host).filter(|(_, indices)| !indices.is_empty()).collect();

        let open = result.activity.lost_names.iter().filter(|loss| loss.until.is_none());
        let still_lost = open.map(|loss| (loss.client, loss.name)).collect();
        Some(Lookups { plan, log, by_host, still_lost })
    }

    /// Returns the rows of all the lookups that failed or were slow.
    pub(crate) fn problems(&self) -> Vec<LookupRow> {
        self.rows(&|_| true)
    }

    /// Returns the rows of the lookups that have a new problem since the run `before`.
    pub(crate) fn lost_since(&self, before: &Lookups<'_>) -> Vec<LookupRow> {
        self.rows(&|index| {
            let all = self.same_pair_in(before, index);
            // If the lookup has no counterpart, the lookups before and after that time stand in for it.
            let next = all.partition_point(|&other| before.started(other) < self.started(index));
            let same = match equal_range(all, self.started(index), |other| before.started(other)) {
                [] => &all[next.saturating_sub(1)..all.len().min(next + 1)],
                same => same,
            };
            same.iter().all(|&other| {
                before.effect(other) != self.effect(index)
                    && before.severity(other) <= self.severity(index)
            })
        })
    }

    /// Returns the rows of the lookups that fare better in the run `after`.
    pub(crate) fn regained_in(&self, after: &Lookups<'_>) -> Vec<LookupRow> {
        self.rows(&|index| {
            // A lookup without a counterpart shows nothing, because the host may have stopped asking.
            let same = equal_range(self.same_pair_in(after, index), self.started(index), |other| {
                after.started(other)
            });
            !same.is_empty()
                && same.iter().all(|&other| after.severity(other) < self.severity(index))
        })
    }

    /// Returns the lookups in `run` that have the same host and name as this run's lookup `index`.
    fn same_pair_in<'r>(&self, run: &'r Lookups<'_>, index: usize) -> &'r [usize] {
        let lookup = self.lookup(index);
        let Some(of_host) = run.by_host.get(self.plan.name_of(lookup.client)) else { return &[] };
        equal_range(of_host, lookup.name, |other| run.lookup(other).name)
    }

    fn lookup(&self, index: usize) -> &FailedLookup {
        let (_, lookup) = &self.log[index];
        lookup
    }

    fn started(&self, index: usize) -> SimTime {
        self.lookup(index).started
    }

    fn effect(&self, index: usize) -> Option<Harm> {
        effect_of(&self.log[index])
    }

    fn severity(&self, index: usize) -> Severity {
        match self.effect(index) {
            None => Severity::Unharmed,
            Some(Harm::Slow) => Severity::Slow,
            Some(_) => Severity::Failed,
        }
    }

    /// Groups the failed and slow lookups that `is_listed` accepts, by effect, hosts and names.
    fn rows(&self, is_listed: &dyn Fn(usize) -> bool) -> Vec<LookupRow> {
        let mut all = Vec::new();
        for (effect, hosts) in self.rows_by_effect_and_host(is_listed) {
            let mut rows = merge(&hosts, &|_, row| row.names.iter().map(String::as_str).collect());
            if rows.len() > EXACT_ROWS_MAX {
                rows = merge(&hosts, &|host, _| vec![&self.plan.group_of(host).template]);
            }
            sort_by_key(&mut rows, |row| std::cmp::Reverse((row.unrecovered, row.pairs)));
            all.extend(rows.iter().map(|row| self.describe(effect, row)));
        }
        all
    }

    /// Collects the lookups that `is_listed` accepts into one row for each effect and host.
    fn rows_by_effect_and_host(
        &self,
        is_listed: &dyn Fn(usize) -> bool,
    ) -> SortedMap<Harm, SortedMap<HostId, Row>> {
        let mut by_effect: SortedMap<Harm, SortedMap<HostId, Row>> = SortedMap::new();
        let is_same_name = |&a: &usize, &b: &usize| self.lookup(a).name == self.lookup(b).name;
        // Each chunk holds the lookups of one pair of a host and a name.
        for pair in self.by_host.values().flat_map(|indices| indices.chunk_by(is_same_name)) {
            let &FailedLookup { client, name, .. } = self.lookup(pair[0]);
            let last = pair[pair.len() - 1];
            let mut counted_effects = SortedSet::new();
            for &index in pair {
                let Some(effect) = self.effect(index) else { continue };
                if !is_listed(index) {
                    continue;
                }
                let row = by_effect.entry(effect).or_default().entry(client).or_default();
                row.lookups.push(index);
                if counted_effects.insert(effect) {
                    row.names.insert(name_text(name, self.plan));
                    row.pairs += 1;
                    let is_unrecovered = if effect.is_failure() {
                        self.still_lost.contains(&(client, name))
                    } else {
                        self.severity(last) >= self.severity(index)
                    };
                    row.unrecovered += usize::from(is_unrecovered);
                }
            }
        }
        by_effect
    }

    fn describe(&self, effect: Harm, row: &Row) -> LookupRow {
        let lookups = row.lookups.iter().map(|&index| &self.log[index]);
        let (until, last) =
            lookups.clone().max_by_key(|(ended, _)| *ended).expect("a row has a lookup");
        let hosts = Vec::from_iter(row.hosts.iter().copied());
        let entry = &self.plan.group_of(hosts[0]).template;
        let is_in_entry = |host: &HostId| self.plan.group_of(*host).template == *entry;
        let is_large_part_of_entry = hosts.len() > Describer::LISTED
            && hosts.iter().all(is_in_entry)
            && hosts.len() < self.plan.host_refs().filter(is_in_entry).count();
        let who = if is_large_part_of_entry {
            format!("{} of {entry}", hosts.len())
        } else {
            describe_hosts(self.plan, &hosts)
        };
        let from = lookups.map(|(_, lookup)| lookup.started).min().expect("a row has a lookup");
        LookupRow {
            effect,
            who,
            hosts: row.hosts.len(),
            names: row.names.iter().take(NAMES_MAX).cloned().collect(),
            name_count: row.names.len(),
            pairs: row.pairs,
            unrecovered: row.unrecovered,
            lookups: row.lookups.len(),
            from: micros(from),
            last: Lookup {
                host: last.client.0,
                at: micros(*until),
                name: name_text(last.name, self.plan),
            },
        }
    }
}

/// Returns the failed or slow lookup of `name` by `host` that ended at the microsecond `at`, as a
/// failure that can be diagnosed.
pub(crate) fn as_failure(
    plan: &Plan,
    result: &RunResult,
    host: HostId,
    at: u64,
    name: &str,
) -> Answer<ExpectationResult> {
    let log =
        result.activity.lookup_log.as_ref().ok_or("the run has too many lookups to record them")?;
    let mut matching = log.iter().filter(|(ended, lookup)| {
        lookup.client == host && micros(*ended) == at && name_text(lookup.name, plan) == name
    });
    let ((ended, lookup), effect) = matching
        .find_map(|entry| Some((entry, effect_of(entry)?)))
        .ok_or("the run has no such failed lookup")?;
    let outcome = match effect {
        Harm::Failed => "failed",
        Harm::WrongAddress => "returned a stale or wrong address",
        Harm::OwnerDown => "was for a host that is down",
        Harm::Slow => "was slow",
        Harm::ClientDown => "did not finish because the client is down",
    };
    let title = format!("the lookup of {name} by {} {outcome}", plan.name_of(host));
    let mut violation = Violation::at(*ended, title.clone()).with_lookup(lookup.clone());
    violation.host_names.push(plan.name_of(host).into());
    let detail = format!("it began at {} and took {}", lookup.started, ended.since(lookup.started));
    Ok(ExpectationResult { detail, ..ExpectationResult::of_invariant(title, violation) })
}

/// Returns sentences about what the lookups of a run cannot show.
pub(crate) fn caveats(plan: &Plan, result: &RunResult) -> Vec<String> {
    let mut caveats = Vec::new();
    match result.activity.lookup_log.as_deref() {
        None => caveats.push("Not measured: the run has too many lookups to record them."),
        Some([]) => caveats.push("Not measured: no workload or step looks up a name in this run."),
        Some(_) if is_lossy(plan) => caveats.push(
            "The network loses packets at random, so a few lookups are slow or fail by chance.",
        ),
        Some(_) => {}
    }
    if are_estimated(plan) {
        caveats.push("The scenario estimates which hosts look up which names.");
    }
    if !plan.impact_guesses.is_empty() {
        caveats.push("Some settings are guesses, and other values for them were not tried.");
    }

    let warnings = plan.impact_caveats.iter().map(|caveat| format!("Warning: {caveat}."));
    let unread = plan.impact_unread.iter().map(|unread| format!("Not checked: {}.", unread.what));
    caveats.into_iter().map(String::from).chain(warnings).chain(unread).collect()
}

/// Returns whether a link or subnet of `plan` loses packets at random.
fn is_lossy(plan: &Plan) -> bool {
    plan.links.iter().any(|link| link.medium.loss.numerator > 0)
        || plan.subnets.iter().any(|subnet| subnet.medium.loss.numerator > 0)
}

/// Returns whether a workload of `plan` is a guess at which hosts look up which names.
pub(crate) fn are_estimated(plan: &Plan) -> bool {
    plan.workloads.iter().any(|workload| workload.is_estimated)
}

fn effect_of((ended, lookup): &(SimTime, FailedLookup)) -> Option<Harm> {
    Harm::of(lookup.result, ended.since(lookup.started))
}

/// Returns `name` as text, decoded with the scenario's code page.
pub(crate) fn name_text(name: NetbiosName, plan: &Plan) -> String {
    let mut name = name.to_string();
    plan.code_page.decode_escapes(&mut name);
    name
}

/// Returns the part of `sorted` whose `key` is `wanted`.
fn equal_range<K: Ord>(sorted: &[usize], wanted: K, key: impl Fn(usize) -> K) -> &[usize] {
    let rest = &sorted[sorted.partition_point(|&index| key(index) < wanted)..];
    &rest[..rest.partition_point(|&index| key(index) == wanted)]
}

/// Merges the rows of the hosts that have the same `key`.
fn merge<'a>(
    hosts: &'a SortedMap<HostId, Row>,
    key: &dyn Fn(HostId, &'a Row) -> Vec<&'a str>,
) -> Vec<Row> {
    let mut merged: SortedMap<Vec<&str>, Row> = SortedMap::new();
    for (&host, row) in hosts {
        let sum = merged.entry(key(host, row)).or_default();
        sum.hosts.insert(host);
        sum.names.extend(row.names.iter().cloned());
        sum.lookups.extend(&row.lookups);
        sum.pairs += row.pairs;
        sum.unrecovered += row.unrecovered;
    }
    merged.into_values().collect()
}
