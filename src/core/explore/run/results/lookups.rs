//! Finds which hosts lose which names, in one run or between two runs.
//!
//! Each host draws its lookups from its own random stream, so an added fault leaves their start times
//! alone. Two runs can therefore be compared lookup by lookup.

use winstorm_base::{SimTime, SortedMap, SortedSet, sort_by_key};
use winstorm_scenario::metrics::RunResult;
use winstorm_scenario::metrics::lookups::Harm;
use winstorm_scenario::{FailedLookup, Plan};
use winstorm_sim::HostId;
use winstorm_wire::NetbiosName;

/// The number of rows with one effect above which the hosts of each scenario entry share a row.
const EXACT_ROWS_MAX: usize = 16;

/// The lookups of a run.
pub struct Lookups<'a> {
    plan: &'a Plan,
    /// Every lookup, with the time at which it ended.
    log: &'a [(SimTime, FailedLookup)],
    /// The indices in `log` for each host name, sorted by the name looked up and then by start time.
    by_host: SortedMap<&'a str, Vec<usize>>,
    /// The names that hosts still lacked when the run ended, for which the map marks those hosts.
    still_lost: SortedSet<(HostId, NetbiosName)>,
}

/// The lookups of some names by some hosts that went wrong in the same way.
pub struct HarmedLookups {
    /// The kind of failure.
    pub effect: Harm,
    /// The clients, in ascending order. There is at least one.
    pub hosts: Vec<HostId>,
    /// The names as [`name_text`] gives them, in ascending order.
    pub names: Vec<String>,
    /// The number of affected pairs of a host and a name.
    pub pairs: usize,
    /// The number of those pairs that are still affected when the run ends.
    pub unrecovered: usize,
    /// The number of lookups.
    pub count: usize,
    /// The start of the first lookup.
    pub from: SimTime,
    /// The end of `last`.
    pub until: SimTime,
    /// The lookup that ended last.
    pub last: FailedLookup,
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
    /// Indexes the lookups of a run. Returns `None` if the run had too many lookups to record.
    pub fn of(plan: &'a Plan, result: &'a RunResult) -> Option<Lookups<'a>> {
        let log = result.charts.activity.lookup_log.as_deref()?;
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

        let open = result.charts.activity.lost_names.iter().filter(|loss| loss.until.is_none());
        let still_lost = open.map(|loss| (loss.client, loss.name)).collect();
        Some(Lookups { plan, log, by_host, still_lost })
    }

    /// Returns the plan of the run.
    pub fn plan(&self) -> &'a Plan {
        self.plan
    }

    /// Returns all the lookups that failed or were slow.
    pub fn problems(&self) -> Vec<HarmedLookups> {
        self.rows(&|_| true)
    }

    /// Returns the lookups that have a new problem since the run `before`.
    pub fn lost_since(&self, before: &Lookups<'_>) -> Vec<HarmedLookups> {
        self.rows(&|index| self.is_lost_since(before, index))
    }

    /// Like [`Lookups::lost_since`], but only for the lookups whose name and harm `counts` accepts.
    pub(crate) fn lost_since_where(
        &self,
        before: &Lookups<'_>,
        counts: impl Fn(NetbiosName, Option<Harm>) -> bool,
    ) -> Vec<HarmedLookups> {
        self.rows(&|index| {
            counts(self.lookup(index).name, self.effect(index)) && self.is_lost_since(before, index)
        })
    }

    fn is_lost_since(&self, before: &Lookups<'_>, index: usize) -> bool {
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
    }

    /// Returns the lookups that fare better in the run `after`.
    pub fn regained_in(&self, after: &Lookups<'_>) -> Vec<HarmedLookups> {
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
    fn rows(&self, is_listed: &dyn Fn(usize) -> bool) -> Vec<HarmedLookups> {
        let mut all = Vec::new();
        for (effect, hosts) in self.rows_by_effect_and_host(is_listed) {
            let mut rows = merge(&hosts, &|_, row| row.names.iter().map(String::as_str).collect());
            if rows.len() > EXACT_ROWS_MAX {
                rows = merge(&hosts, &|host, _| vec![&self.plan.group_of(host).template]);
            }
            sort_by_key(&mut rows, |row| std::cmp::Reverse((row.unrecovered, row.pairs)));
            all.extend(rows.iter().map(|row| self.sum_up(effect, row)));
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

    fn sum_up(&self, effect: Harm, row: &Row) -> HarmedLookups {
        let lookups = row.lookups.iter().map(|&index| &self.log[index]);
        let (until, last) =
            lookups.clone().max_by_key(|(ended, _)| *ended).expect("a row has a lookup");
        let from = lookups.map(|(_, lookup)| lookup.started).min().expect("a row has a lookup");
        HarmedLookups {
            effect,
            hosts: row.hosts.iter().copied().collect(),
            names: row.names.iter().cloned().collect(),
            pairs: row.pairs,
            unrecovered: row.unrecovered,
            count: row.lookups.len(),
            from,
            until: *until,
            last: last.clone(),
        }
    }
}

/// Returns what went wrong with an entry of the log of lookups, if anything.
pub fn effect_of((ended, lookup): &(SimTime, FailedLookup)) -> Option<Harm> {
    Harm::of(lookup.result, ended.since(lookup.started))
}

/// Returns `name` as text, decoded with the scenario's code page.
pub fn name_text(name: NetbiosName, plan: &Plan) -> String {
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
