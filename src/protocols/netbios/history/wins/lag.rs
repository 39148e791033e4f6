//! Replication lag: the time that each version of a record took to reach each other server.

use super::recorder::ServerHistory;
use crate::keys::wins::current::{running_wins_at, wins_at};
use crate::keys::wins::plan::WinsPlanExt;
use crate::machines::wins::{Owner, RecordState, VersionId};
use std::net::Ipv4Addr;
use std::ops::RangeInclusive;
use winstorm_base::{SimTime, SortedMap};
use winstorm_scenario::metrics::definition::metrics;
use winstorm_scenario::metrics::distribution::Distribution;
use winstorm_scenario::metrics::{Heading, Readings};
use winstorm_scenario::{Plan, Recording};
use winstorm_sim::HostId;

metrics! {
    LAG = each "replication.lag", "Replication lag", "s", Less, has_two_servers, Headline,
        "The time from when a server gave a record a new version until another server stored that \
         version. If the version never reached a server that replicates with the first, the time \
         until the run ended, even if one of the servers was down. Versions that were replaced in \
         the meantime are excluded, unless their owner was down at the end.";
}

/// The number of consecutive version IDs whose times of assignment share one allocation.
const VERSIONS_PER_ROW: u64 = 128;

/// The address of a server, as a number, and the number of a row of its versions.
type RowKey = (u32, u64);

/// The times at which versions were assigned, and the lags of their replicas. Servers are
/// identified by their indexes.
#[derive(Clone, Default, Debug)]
pub(super) struct ReplicationLag {
    /// The time at which each WINS server assigned each version ID, in rows of `VERSIONS_PER_ROW`
    /// consecutive versions.
    #[expect(clippy::vec_box, reason = "growing the list must not copy or double the rows")]
    assigned: Vec<Box<[SimTime; VERSIONS_PER_ROW as usize]>>,
    /// The index in `assigned` of each row, by the server's address and the row number.
    rows: SortedMap<RowKey, usize>,
    /// The entry of `rows` that each server used last. A server assigns and pulls versions in
    /// order, so it is likely to use the entry again.
    latest_rows: Vec<Option<(RowKey, usize)>>,
    /// The distribution of replication lag for each pair of servers.
    of_pairs: Vec<Distribution>,
    /// The index in `of_pairs` of each pair, by the address of the record's owner and the index of the
    /// receiving server.
    pairs: SortedMap<(u32, usize), usize>,
    /// The entry of `pairs` that was used last. Entries of `rows` and `pairs` are never removed or
    /// changed.
    latest_pair: Option<((u32, usize), usize)>,
    all: Distribution,
}

impl ReplicationLag {
    pub(crate) fn new(server_count: usize) -> ReplicationLag {
        ReplicationLag { latest_rows: vec![None; server_count], ..ReplicationLag::default() }
    }

    /// Adds the metric, and a histogram for each pair of `servers`.
    pub(crate) fn metrics(&self, servers: &[ServerHistory], out: &mut Readings) {
        if servers.len() > 1 {
            out.under(Heading::NAMES).extend(LAG.summarize(&[], &self.all));
        }
        let names =
            SortedMap::from_iter(servers.iter().map(|server| (server.address, &server.name)));
        for (&(owner, server), &index) in &self.pairs {
            let owner = Ipv4Addr::from(owner);
            let owner = names.get(&owner).map_or(owner.to_string(), ToString::to_string);
            let line = format!("{owner} to {}", servers[server].name);
            out.histograms.extend(self.of_pairs[index].histogram("replication-lag", &line));
        }
    }

    /// Records that `server`, whose address is `owner`, has assigned a new version ID to a record.
    pub(super) fn version_assigned(
        &mut self,
        server: usize,
        owner: Ipv4Addr,
        version: u64,
        now: SimTime,
    ) {
        let row = self.find_row(server, owner, version).unwrap_or_else(|| {
            self.rows.insert((owner.to_bits(), version / VERSIONS_PER_ROW), self.assigned.len());
            self.assigned.push(Box::new([SimTime::MAX; _]));
            self.assigned.len() - 1
        });
        self.assigned[row][(version % VERSIONS_PER_ROW) as usize] = now;
    }

    /// Records the replication lag of a record version, which is the time from its assignment by
    /// `owner` until `now`.
    pub(super) fn replica_applied(
        &mut self,
        server: usize,
        owner: Ipv4Addr,
        version: u64,
        now: SimTime,
    ) {
        let row = self.find_row(server, owner, version);
        let at = row.map(|row| self.assigned[row][(version % VERSIONS_PER_ROW) as usize]);
        // A version that was not assigned in this run, such as an imported one, has no lag.
        let Some(at) = at.filter(|&at| at != SimTime::MAX) else { return };
        self.lag_between(owner, server).record_duration(now.since(at));
        self.all.record_duration(now.since(at));
    }

    /// Returns the index in `assigned` of the row with `version`, which `server` has reported.
    fn find_row(&mut self, server: usize, owner: Ipv4Addr, version: u64) -> Option<usize> {
        let key = (owner.to_bits(), version / VERSIONS_PER_ROW);
        let latest = &mut self.latest_rows[server];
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
                self.of_pairs.push(Distribution::default());
                self.of_pairs.len() - 1
            }),
        };
        self.latest_pair = Some((key, index));
        &mut self.of_pairs[index]
    }

    /// Records the lag so far of the `versions` of `owner` that `server` lacks at the `end` of the
    /// run. `is_stalled` is `true` if one of the two servers is not running.
    fn replicas_missing(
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
            record(&mut self.all, end.since(at));
        }
    }
}

/// Records the lag so far of the versions that replication should have delivered by the end of the
/// run, directly or through other partners, but has not.
pub(super) fn record_missing_replicas(
    lag: &mut ReplicationLag,
    servers: &[ServerHistory],
    run: &Recording<'_>,
) {
    let running = |server| running_wins_at(server, run.plan, run.world);
    let latest = |server| running(server).or_else(|| wins_at(server, run.plan, run.world));
    let senders = senders(servers, run.plan);
    for (index, server) in servers.iter().enumerate() {
        for source in sources_of(index, &senders).map(|source| &servers[source]) {
            let owner = Owner(source.address);
            let known = match latest(server.id) {
                Some(wins) => wins.core().names.maximum(owner),
                None => server.known.get(&owner).copied().unwrap_or_default(),
            };
            let is_stalled = running(server.id).is_none() || running(source.id).is_none();
            let mut lacks =
                |versions| lag.replicas_missing(index, (owner.0, versions), is_stalled, run.now);
            let Some(wins) = latest(source.id) else {
                lacks(known.next().0..=u64::MAX);
                continue;
            };
            for record in wins.core().names.of_owner(owner, known.next()..=VersionId(u64::MAX)) {
                if record.state != RecordState::Released && !record.is_empty_group() {
                    lacks(record.version.0..=record.version.0);
                }
            }
        }
    }
}

/// Returns for each server the indexes of the servers that it pulls from or that notify it.
fn senders(servers: &[ServerHistory], plan: &Plan) -> Vec<Vec<usize>> {
    let index_of = |id: HostId| servers.binary_search_by_key(&id, |server| server.id).ok();
    let mut senders = vec![Vec::new(); servers.len()];
    for (index, server) in servers.iter().enumerate() {
        let wins = plan.wins_of(server.id).expect("a server has a configuration");
        senders[index].extend(wins.pull_from.iter().filter_map(|pull| index_of(pull.host)));
        for to in wins.push_to.iter().filter_map(|push| index_of(push.host)) {
            senders[to].push(index);
        }
    }
    senders
}

/// Returns the servers whose records reach `server`, directly or through other partners. Servers
/// are given by their index, and `senders` comes from [`senders`].
fn sources_of(server: usize, senders: &[Vec<usize>]) -> impl Iterator<Item = usize> {
    let mut is_found = vec![false; senders.len()];
    let mut next = vec![server];
    let mut missing = senders.len() - 1;
    is_found[server] = true;
    while missing > 0
        && let Some(to) = next.pop()
    {
        for &from in &senders[to] {
            if !std::mem::replace(&mut is_found[from], true) {
                next.push(from);
                missing -= 1;
            }
        }
    }
    (0..senders.len()).filter(move |&from| is_found[from] && from != server)
}

#[cfg(test)]
mod tests {
    use super::*;
    use winstorm_base::SimDuration;

    fn at(secs: u64) -> SimTime {
        SimTime::ZERO + SimDuration::from_secs(secs)
    }

    #[test]
    fn lag_is_recorded_for_the_right_version_and_pair() {
        let mut lags = ReplicationLag::new(2);
        let [a, b] = [1, 2].map(|n| Ipv4Addr::new(10, 0, 0, n));
        lags.replica_applied(1, a, 1, at(0));
        for version in 1..300 {
            lags.version_assigned(0, a, version, at(version));
            lags.version_assigned(1, b, version, at(2 * version));
        }
        lags.replica_applied(1, a, 1, at(1000));
        lags.replica_applied(1, a, 200, at(1000));
        lags.replica_applied(0, b, 200, at(1000));
        lags.replicas_missing(0, (b, 250..=u64::MAX), false, at(1000));
        let summary = |lag: &Distribution| {
            LAG.summarize(&[], lag).map(|all| (all.n, all.min.round(), all.max.round()))
        };
        let all = Vec::from_iter(lags.of_pairs.iter().filter_map(summary));
        assert_eq!(all, [(2, 800.0, 999.0), (51, 402.0, 600.0)]);
    }
}
