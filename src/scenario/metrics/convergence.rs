//! Convergence metrics: whether the servers' databases agree, since when, and how long each change
//! took to replicate.
//!
//! Each server has a running fingerprint of the answers it would give to clients: the XOR of a hash
//! of (name, kind, addresses) over its active records. Two databases agree when their fingerprints
//! do, which costs one comparison per change. A record that its owner has merely released keeps its
//! previous hash. Released records are invisible to partners by design (MS-WINSRA 3.2.5.1), so they
//! do not count as disagreement. A server that is stopped or paused keeps its fingerprint, so its
//! database diverges when the others change.

use super::Readings;
use super::definition::metrics;
use super::distribution::{Distribution, Period};
use super::faults::CONVERGENCE_TIME;
use super::values::Metric;
use std::net::Ipv4Addr;
use std::ops::RangeInclusive;
use winstorm_base::{SimDuration, SimTime, SortedMap};

metrics! {
    LAG = each "replication.lag", "Replication lag", "s", Less, has_two_servers, Headline,
        "The time from when a server gave a record a new version until another server stored that \
         version. If the version never reached a server that replicates with the first, the time \
         until the run ended, even if one of the servers was down. Versions that were replaced in \
         the meantime are excluded, unless their owner was down at the end.";
    DISAGREE_TOTAL = "databases.total_divergence_time", "Total database divergence time",
        "s", Less, has_two_servers, Cost,
        "The total time during which the databases of the servers differed. The database of a \
         stopped or paused server counts too.";
    DISAGREE_TIME = each "databases.divergence_time", "Database divergence time",
        "s", Less, has_two_servers,
        "The length of each period in which the databases of the servers differed.";
    AGREE_SINCE = latest "databases.agree_since", "Time until final database agreement",
        "s", Less, has_two_servers,
        "The time from the start of the run until the databases reached the agreement that lasted \
         to the end of the run. If they differed at the end, the length of the run.";
}

/// The number of consecutive version IDs whose times of assignment share one allocation.
const VERSIONS_PER_ROW: u64 = 128;

/// A summary of one server's database.
#[derive(Clone, Debug, Default)]
struct ServerView {
    name: String,
    has_started: bool,
    /// Whether the service is started on a host that is not paused.
    up: bool,
    fingerprint: u64,
    active: i64,
    points: Vec<(f64, f64)>,
    /// The entry of [`Convergence::rows`] that the server used last. A server assigns and pulls
    /// versions in order, so it is likely to use the entry again.
    latest_row: Option<((u32, u64), usize)>,
}

/// Tracks database changes to compute agreement and replication lag.
#[derive(Clone, Default, Debug)]
pub struct Convergence {
    servers: Vec<ServerView>,
    /// The time resolution of the chart. Changes that are closer together than this are drawn as
    /// one point.
    grain: SimDuration,
    /// The time at which each WINS server assigned each version ID, in rows of `VERSIONS_PER_ROW`
    /// consecutive versions.
    #[expect(clippy::vec_box, reason = "growing the list must not copy or double the rows")]
    assigned: Vec<Box<[SimTime; VERSIONS_PER_ROW as usize]>>,
    /// The index in `assigned` of each row, by the server's address and the row number.
    rows: SortedMap<(u32, u64), usize>,
    /// The distribution of replication lag for each pair of servers.
    lag: Vec<Distribution>,
    /// The index in `lag` of each pair, by the address of the record's owner and the index of the
    /// receiving server.
    pairs: SortedMap<(u32, usize), usize>,
    /// The entry of `pairs` that was used last. Entries of `rows` and `pairs` are never removed or
    /// changed.
    latest_pair: Option<((u32, usize), usize)>,
    lag_all: Distribution,
    /// Whether the databases of the servers that have started currently differ.
    disagree: bool,
    /// The time at which `disagree` last changed.
    since: SimTime,
    disagreements: Distribution,
    disagreed_for: SimDuration,
    /// The times at which "all servers are up and agree" became true or false.
    transitions: Vec<(SimTime, bool)>,
}

impl Convergence {
    /// Creates a tracker for the named servers, which all start out as not running. `grain` is the
    /// time resolution of charts: changes closer together than this are merged into one point.
    pub fn new(servers: Vec<String>, grain: SimDuration) -> Convergence {
        let view = |name| ServerView { name, ..ServerView::default() };
        let servers = servers.into_iter().map(view).collect();
        Convergence { servers, grain, ..Convergence::default() }
    }

    /// Records that a server has started with a database that has this fingerprint and this number
    /// of active records.
    pub fn server_started(&mut self, server: usize, fingerprint: u64, active: i64, now: SimTime) {
        let view = &mut self.servers[server];
        (view.has_started, view.fingerprint, view.active) = (true, fingerprint, active);
        self.set_running(server, true, now);
    }

    /// Records that a server has resumed (`true`), or has stopped or been paused (`false`).
    pub fn set_running(&mut self, server: usize, is_running: bool, now: SimTime) {
        self.servers[server].up = is_running;
        self.changed(server, now);
    }

    /// Records a change to a server's records. `difference` is the XOR of their old and new hashes,
    /// and `active` is the change in the number of active records.
    pub fn record_changed(&mut self, server: usize, difference: u64, active: i64, now: SimTime) {
        let view = &mut self.servers[server];
        view.fingerprint ^= difference;
        view.active += active;
        self.changed(server, now);
    }

    /// Records that `server`, whose address is `owner`, has assigned a new version ID to a record.
    pub fn version_assigned(&mut self, server: usize, owner: Ipv4Addr, version: u64, now: SimTime) {
        let row = self.find_row(server, owner, version).unwrap_or_else(|| {
            self.rows.insert((owner.to_bits(), version / VERSIONS_PER_ROW), self.assigned.len());
            self.assigned.push(Box::new([SimTime::MAX; _]));
            self.assigned.len() - 1
        });
        self.assigned[row][(version % VERSIONS_PER_ROW) as usize] = now;
    }

    /// Records the replication lag of a record version, which is the time from its assignment by
    /// `owner` until `now`.
    pub fn replica_applied(&mut self, server: usize, owner: Ipv4Addr, version: u64, now: SimTime) {
        let row = self.find_row(server, owner, version);
        let at = row.map(|row| self.assigned[row][(version % VERSIONS_PER_ROW) as usize]);
        // A version that was not assigned in this run, such as an imported one, has no lag.
        let Some(at) = at.filter(|&at| at != SimTime::MAX) else { return };
        self.lag_between(owner, server).record_duration(now.since(at));
        self.lag_all.record_duration(now.since(at));
    }

    /// Returns the index in `assigned` of the row with `version`, which `server` has reported.
    fn find_row(&mut self, server: usize, owner: Ipv4Addr, version: u64) -> Option<usize> {
        let key = (owner.to_bits(), version / VERSIONS_PER_ROW);
        let latest = &mut self.servers[server].latest_row;
        if latest.is_none_or(|(known, _)| known != key) {
            *latest = self.rows.get(&key).map(|&row| (key, row));
        }
        latest.map(|(_, row)| row)
    }

    fn lag_between(&mut self, owner: Ipv4Addr, server: usize) -> &mut Distribution {
        let key = (owner.to_bits(), server);
        let index = match self.latest_pair {
            Some((latest, index)) if latest == key => index,
            _ => *self.pairs.entry(key).or_insert_with(|| {
                self.lag.push(Distribution::default());
                self.lag.len() - 1
            }),
        };
        self.latest_pair = Some((key, index));
        &mut self.lag[index]
    }

    /// Records the lag so far of the `versions` of `owner` that `server` lacks at the `end` of the
    /// run. `is_stalled` is `true` if one of the two servers is not running.
    pub fn replicas_missing(
        &mut self,
        server: usize,
        (owner, versions): (Ipv4Addr, RangeInclusive<u64>),
        is_stalled: bool,
        end: SimTime,
    ) {
        let key = |version: &u64| (owner.to_bits(), version / VERSIONS_PER_ROW);
        let record =
            if is_stalled { Distribution::record_open } else { Distribution::record_pending };
        let mut times = Vec::new();
        for (&(_, row), &index) in self.rows.range(key(versions.start())..=key(versions.end())) {
            let first = row * VERSIONS_PER_ROW;
            let last = (versions.end() - first).min(VERSIONS_PER_ROW - 1);
            let places = versions.start().saturating_sub(first)..=last;
            times.extend(places.map(|place| self.assigned[index][place as usize]));
        }
        for at in times.into_iter().filter(|&at| at != SimTime::MAX) {
            record(self.lag_between(owner, server), end.since(at));
            record(&mut self.lag_all, end.since(at));
        }
    }

    /// Returns `true` if the given servers (all, if the list is empty) are up and their databases
    /// agree.
    pub fn agree(&self, servers: &[usize]) -> bool {
        let Some(first) = self.servers.get(servers.first().map_or(0, |&it| it)) else {
            return true;
        };
        let agrees = |view: &ServerView| view.up && view.fingerprint == first.fingerprint;
        match servers {
            [] => self.servers.iter().all(agrees),
            _ => servers.iter().all(|&server| agrees(&self.servers[server])),
        }
    }

    /// Returns the earliest time at or after `from` at which all servers were up and agreed, if
    /// any.
    fn first_agreement(&self, from: SimTime) -> Option<SimTime> {
        let before = self.transitions.partition_point(|&(at, _)| at <= from);
        if before > 0 && self.transitions[before - 1].1 {
            return Some(from);
        }
        self.transitions[before..].iter().find(|(_, agree)| *agree).map(|&(at, _)| at)
    }

    /// Returns the convergence time of the fault with this label, in a run that lasted until `end`.
    ///
    /// Returns `None` for a single server, and for a fault that never ended but leaves the servers
    /// in agreement.
    pub fn after_fault(&self, label: &str, (from, until): Period, end: SimTime) -> Option<Metric> {
        if self.servers.len() < 2 {
            return None;
        }
        let (since, agreed) = match (until, self.transitions.last()) {
            (Some(until), _) => (until, self.first_agreement(until)),
            (None, Some((_, true))) => return None,
            (None, last) => (last.map_or(from, |last| last.0.max(from)), None),
        };
        Some(CONVERGENCE_TIME.time(&[label], agreed.unwrap_or(end).since(since), agreed.is_none()))
    }

    /// Returns `true` if the databases of all servers that have ever started agree.
    fn databases_agree(&self) -> bool {
        let mut prints = self.servers.iter().filter(|v| v.has_started).map(|v| v.fingerprint);
        prints.next().is_none_or(|first| prints.all(|p| p == first))
    }

    /// Appends the metrics to `out` at the end of the run, closing any ongoing period of
    /// disagreement. Appends nothing for fewer than two servers.
    pub fn metrics(&mut self, end: SimTime, out: &mut Vec<Metric>) {
        if self.servers.len() < 2 {
            return;
        }
        let (is_open, mut total, mut agreed) = (self.disagree, self.disagreed_for, self.since);
        if is_open {
            self.disagreements.record_open(end.since(self.since));
            (total, agreed) = (total + end.since(self.since), end);
        }
        out.extend(LAG.summarize(&[], &self.lag_all));
        out.push(DISAGREE_TOTAL.time(&[], total, is_open));
        out.extend(DISAGREE_TIME.summarize(&[], &self.disagreements));
        out.push(AGREE_SINCE.time(&[], agreed.since(SimTime::ZERO), is_open));
    }

    /// Adds the charts of records per server and of lag per pair of servers. `name_of` maps an
    /// owner's address to its name.
    pub fn charts(&self, end: SimTime, name_of: &dyn Fn(Ipv4Addr) -> String, out: &mut Readings) {
        for view in &self.servers {
            let mut points = view.points.clone();
            if let Some(&(_, last)) = points.last() {
                points.push((end.as_secs_f64(), last));
            }
            out.steps("names-known", &view.name, "names", points);
        }
        for (&(owner, server), &index) in &self.pairs {
            let line = format!("{} to {}", name_of(owner.into()), self.servers[server].name);
            out.histograms.extend(self.lag[index].histogram("replication-lag", &line));
        }
    }

    fn changed(&mut self, server: usize, now: SimTime) {
        let view = &mut self.servers[server];
        // NaN leaves a gap in the chart while the server is down.
        let value = if view.up { view.active as f64 } else { f64::NAN };
        let at = now.as_secs_f64();
        match view.points.last_mut() {
            Some(last) if at - last.0 < self.grain.as_secs_f64() && view.up && view.active != 0 => {
                last.1 = value;
            }
            _ => view.points.push((at, value)),
        }
        let all = self.agree(&[]);
        if self.transitions.last().map_or(all, |&(_, last)| last != all) {
            self.transitions.push((now, all));
        }
        if self.databases_agree() == self.disagree {
            self.toggle_agreement(now);
        }
    }

    /// Switches between agreement and disagreement, recording the length of a disagreement that
    /// ends.
    fn toggle_agreement(&mut self, now: SimTime) {
        if self.disagree {
            self.disagreements.record_duration(now.since(self.since));
            self.disagreed_for += now.since(self.since);
        }
        (self.disagree, self.since) = (!self.disagree, now);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(secs: u64) -> SimTime {
        SimTime::ZERO + SimDuration::from_secs(secs)
    }

    #[test]
    fn lag_is_recorded_for_the_right_version_and_pair() {
        let mut c = Convergence::new(vec!["a".into(), "b".into()], SimDuration::from_secs(1));
        let [a, b] = [1, 2].map(|n| Ipv4Addr::new(10, 0, 0, n));
        c.replica_applied(1, a, 1, at(0));
        for version in 1..300 {
            c.version_assigned(0, a, version, at(version));
            c.version_assigned(1, b, version, at(2 * version));
        }
        c.replica_applied(1, a, 1, at(1000));
        c.replica_applied(1, a, 200, at(1000));
        c.replica_applied(0, b, 200, at(1000));
        c.replicas_missing(0, (b, 250..=u64::MAX), false, at(1000));
        let summary = |lag: &Distribution| {
            lag.summary().map(|it| (it.count, it.figures[0].round(), it.figures[4].round()))
        };
        let all = Vec::from_iter(c.lag.iter().filter_map(summary));
        assert_eq!(all, [(2, 800.0, 999.0), (51, 402.0, 600.0)]);
    }

    #[test]
    fn agreement_follows_the_records_of_servers_that_are_up() {
        let mut c = Convergence::new(vec!["a".into(), "b".into()], SimDuration::from_secs(1));
        c.server_started(0, 0, 0, at(0));
        c.server_started(1, 0, 0, at(0));
        assert!(c.agree(&[]));
        c.record_changed(0, 0xF00D, 1, at(10));
        assert!(!c.agree(&[]) && c.agree(&[1]));
        c.version_assigned(0, Ipv4Addr::new(10, 0, 0, 1), 7, at(10));
        c.replica_applied(1, Ipv4Addr::new(10, 0, 0, 1), 7, at(40));
        c.record_changed(1, 0xF00D, 1, at(40));
        assert_eq!((c.disagree, c.since), (false, at(40)));
        c.record_changed(1, 1, 0, at(50));
        c.set_running(1, false, at(60));
        assert_eq!((c.disagree, c.since), (true, at(50)), "stopping a server ends no divergence");
        assert!(!c.agree(&[]));
        assert_eq!(c.first_agreement(at(20)), Some(at(40)));
        assert_eq!(c.first_agreement(at(45)), Some(at(45)));
        assert_eq!(c.first_agreement(at(55)), None);
        let mut m = Vec::new();
        c.metrics(at(100), &mut m);
        let find = |name: &str| m.iter().find(|m| m.name == name).unwrap();
        assert_eq!(find("replication.lag").max.round(), 30.0);
        assert_eq!(find("databases.total_divergence_time").max.round(), 80.0);
    }
}
