//! Counts lookups and differing database records over time, for the lanes and the overview chart.
//! Only runs that record lanes do this work.

use std::cmp::Reverse;
use std::net::Ipv4Addr;
use winstorm_base::figures::{grouped, pluralize};
use winstorm_base::{SimDuration, SimTime, SortedMap, SortedSet, sorted_by_key};
use winstorm_scenario::Plan;
use winstorm_scenario::metrics::lookups::{Lookup, LookupCounts, LookupResult};
use winstorm_scenario::metrics::{Activity, LaneTone, Tally, TimeLane};
use winstorm_sim::HostId;

/// The largest number of hosts for which databases are compared record by record. The comparison
/// keeps a hash of every record of every server.
const COMPARED_HOSTS_MAX: usize = 50_000;

/// Adds one event to `tally`, at the time `at` rounded down to a multiple of `grain`.
pub(super) fn count(tally: &mut Tally, at: SimTime, grain: SimDuration) {
    let at = SimTime(at.0 - at.0 % grain.0).as_secs_f64();
    match tally.last_mut() {
        Some(last) if last.0 == at => last.1 += 1,
        _ => tally.push((at, 1)),
    }
}

/// Adds a lookup to the tallies of `activity`.
pub(super) fn count_lookup(activity: &mut Activity, lookup: &Lookup, grain: SimDuration) {
    count(&mut activity.lookups, lookup.ended, grain);
    if lookup.answer == LookupResult::Right {
        count(&mut activity.correct, lookup.ended, grain);
    }
    if lookup.harm().is_none() {
        count(&mut activity.prompt, lookup.ended, grain);
    }
}

/// Returns a lane for each subnet on which lookups failed, most failures first.
pub(super) fn subnet_lanes(plan: &Plan, counts: &LookupCounts) -> Vec<TimeLane> {
    let mut lanes = Vec::new();
    for (site, subnet) in plan.subnets.iter().enumerate() {
        let mut lane = TimeLane::new(format!("lookups in {}", subnet.name), None);
        let mut total_failed = 0;
        for alike in counts.windows_of(site).chunk_by(|a, b| (a.failed > 0) == (b.failed > 0)) {
            let failed = alike.iter().map(|window| window.failed).sum();
            let all = alike.iter().map(|window| window.all).sum();
            let text = format!("{} of {} failed", grouped(failed), pluralize(all, "lookup"));
            let tone = if failed > 0 { LaneTone::Troubled } else { LaneTone::On };
            lane.set(alike[0].start, tone, &text);
            total_failed += failed;
        }
        if total_failed > 0 {
            lanes.push((Reverse(total_failed), lane));
        }
    }
    sorted_by_key(lanes, |&(failed, _)| failed).into_iter().map(|(_, lane)| lane).collect()
}

/// Compares replicated databases record by record.
#[derive(Default)]
pub(super) struct Databases {
    is_enabled: bool,
    /// Each database that has been opened.
    all: Vec<Database>,
    /// For each key, the value in each database. A missing value is 0.
    records: SortedMap<u64, Vec<u64>>,
    /// The number of records that differ among all databases.
    differing: u64,
    /// The number of records that differ among the open databases of each group.
    differing_in: SortedMap<Ipv4Addr, u64>,
    has_changed: bool,
    points: Vec<(f64, f64)>,
}

struct Database {
    address: Ipv4Addr,
    partners: Vec<Ipv4Addr>,
    /// The replication group, which consists of the databases that replicate with each other,
    /// directly or not, and is identified by one of them. `None` for a database without partners.
    group: Option<Ipv4Addr>,
    /// The host that has the database open now.
    host: Option<HostId>,
}

impl Databases {
    pub(super) fn new(plan: &Plan) -> Databases {
        Databases { is_enabled: plan.hosts.len() <= COMPARED_HOSTS_MAX, ..Databases::default() }
    }

    /// Replaces the records of the database at `address`, which `host` has opened.
    pub(super) fn open(
        &mut self,
        host: HostId,
        address: Ipv4Addr,
        records: &mut dyn Iterator<Item = (u64, u64)>,
    ) {
        let known = self.all.iter().position(|it| it.address == address);
        let column = known.unwrap_or(self.all.len());
        let new = Database { address, partners: Vec::new(), group: None, host: None };
        self.all.extend(known.is_none().then_some(new));
        if !self.is_enabled {
            return;
        }
        self.all[column].host = Some(host);
        let width = self.all.len();
        for row in self.records.values_mut() {
            row.resize(width, 0);
            row[column] = 0;
        }
        for (key, value) in records {
            self.records.entry(key).or_insert_with(|| vec![0; width])[column] ^= value;
        }
        self.recount();
    }

    pub(super) fn close(&mut self, host: HostId) {
        if let Some(column) = self.column_of(host) {
            self.all[column].host = None;
            self.recount();
        }
    }

    pub(super) fn set_partners(&mut self, host: HostId, partners: Vec<Ipv4Addr>) {
        if let Some(column) = self.column_of(host).filter(|&it| self.all[it].partners != partners) {
            self.all[column].partners = partners;
            self.recount();
        }
    }

    pub(super) fn set(&mut self, host: HostId, key: u64, value: u64) {
        let Some(column) = self.column_of(host) else { return };
        let row = self.records.entry(key).or_insert_with(|| vec![0; self.all.len()]);
        let group = self.all[column].group;
        let count = |row: &[u64]| [differs(row.iter()), differs_in(row, &self.all, group)];
        let before = count(row);
        row[column] = value;
        let after = count(row);
        self.differing = self.differing + after[0] - before[0];
        if let Some(own) = group.and_then(|it| self.differing_in.get_mut(&it)) {
            *own = *own + after[1] - before[1];
        }
        self.has_changed |= before != after;
    }

    /// Records the current count. If anything has changed since the last call, returns the hosts of the
    /// groups whose open databases differ.
    pub(super) fn settle(&mut self, at: SimTime, grain: SimDuration) -> Option<SortedSet<HostId>> {
        std::mem::take(&mut self.has_changed).then(|| {
            let at = at.as_secs_f64();
            let close = self.points.pop_if(|last| at - last.0 < grain.as_secs_f64());
            self.points.push((close.map_or(at, |last| last.0), self.differing as f64));
            let is_diverged =
                |it: &&Database| it.group.is_some_and(|group| self.differing_in[&group] > 0);
            self.all.iter().filter(is_diverged).filter_map(|it| it.host).collect()
        })
    }

    /// Stores the number of differing records over time in `activity`, if there are at least two
    /// databases.
    pub(super) fn finish(self, activity: &mut Activity) {
        match (self.all.len(), self.is_enabled) {
            (..2, _) => {}
            (_, true) => activity.differing_records = self.points,
            (_, false) => activity.omissions.push(format!(
                "Differences between databases are not shown, because the scenario has more than \
                 {} hosts.",
                grouped(COMPARED_HOSTS_MAX as u64)
            )),
        }
    }

    fn column_of(&self, host: HostId) -> Option<usize> {
        self.all.iter().position(|it| it.host == Some(host))
    }

    fn regroup(&mut self) {
        let mut groups = SortedMap::new();
        for pair in self.all.iter().flat_map(|it| it.partners.iter().map(|&to| [it.address, to])) {
            let [kept, merged] = pair.map(|address| *groups.entry(address).or_insert(address));
            if kept != merged {
                groups.values_mut().filter(|it| **it == merged).for_each(|it| *it = kept);
            }
        }
        self.all.iter_mut().for_each(|it| it.group = groups.get(&it.address).copied());
    }

    fn recount(&mut self) {
        self.regroup();
        let rows = || self.records.values();
        self.differing = rows().map(|row| differs(row.iter())).sum();
        let groups = SortedSet::from_iter(self.all.iter().filter_map(|it| it.group));
        let count =
            |&group| (group, rows().map(|row| differs_in(row, &self.all, Some(group))).sum());
        self.differing_in = groups.iter().map(count).collect();
        self.has_changed = true;
    }
}

/// Returns 1 if `values` are not all equal, and 0 otherwise.
fn differs<'a>(mut values: impl Iterator<Item = &'a u64>) -> u64 {
    let first = values.next();
    u64::from(values.any(|value| Some(value) != first))
}

/// Like [`differs`], for the values in `row` of the open databases of `group`.
fn differs_in(row: &[u64], databases: &[Database], group: Option<Ipv4Addr>) -> u64 {
    differs(
        row.iter()
            .zip(databases)
            .filter(|(_, it)| it.group == group && it.host.is_some())
            .map(|it| it.0),
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Opens two databases that differ in one record, stops one, and brings the other in line.
    fn compare(is_enabled: bool) -> (Vec<Option<bool>>, Activity) {
        let [first, second] = [1, 2].map(Ipv4Addr::from_bits);
        let mut databases = Databases { is_enabled, ..Databases::default() };
        let grain = SimDuration::from_secs(1);
        let at = |secs| SimTime::ZERO + SimDuration::from_secs(secs);
        databases.open(HostId(0), first, &mut [(1, 10), (2, 20)].into_iter());
        databases.open(HostId(1), second, &mut [(1, 10)].into_iter());
        databases.set_partners(HostId(1), vec![first]);
        let mut diverged = vec![databases.settle(at(1), grain)];
        databases.close(HostId(0));
        diverged.push(databases.settle(at(2), grain));
        databases.set(HostId(1), 2, 20);
        diverged.push(databases.settle(at(3), grain));
        let mut activity = Activity::default();
        databases.finish(&mut activity);
        (diverged.into_iter().map(|it| it.map(|hosts| !hosts.is_empty())).collect(), activity)
    }

    #[test]
    fn a_stopped_database_counts_in_the_records_but_not_in_the_lanes() {
        let (diverged, activity) = compare(true);
        assert_eq!(diverged, [Some(true), Some(false), Some(false)]);
        assert_eq!(activity.differing_records, [(1.0, 1.0), (2.0, 1.0), (3.0, 0.0)]);
        assert!(activity.omissions.is_empty());
    }

    #[test]
    fn a_skipped_comparison_is_reported() {
        let (diverged, activity) = compare(false);
        assert!(diverged == [None; 3] && activity.differing_records.is_empty());
        assert!(activity.omissions[0].contains("more than 50,000 hosts"));
    }
}
