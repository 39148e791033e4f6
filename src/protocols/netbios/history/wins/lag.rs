//! Replication lag: the time that each version of a record took to reach each other server.

use super::convergence::Convergence;
use super::recorder::ServerHistory;
use crate::keys::servers::WinsPlanExt;
use crate::keys::wins::current::{running_wins_at, wins_at};
use crate::machines::wins::Owner;
use std::net::Ipv4Addr;
use std::ops::Range;
use winstorm_base::{SimDuration, SimTime, SortedMap};
use winstorm_scenario::metrics::catalogue::REPLICATION_LAG;
use winstorm_scenario::metrics::definition::metrics;
use winstorm_scenario::metrics::distribution::Distribution;
use winstorm_scenario::metrics::{Heading, Headline, Readings, Subject};
use winstorm_scenario::{Plan, Recording};
use winstorm_sim::HostId;

metrics! {
    LAG = each "replication.lag", "Replication lag", "s", Less, has_two_servers, Headline,
        "The time from when a server gave a record a new version until another server stored that \
         version. If neither the version nor a later one reached a server that replicates with the \
         first, the time until the run ended, even if one of the servers was down. A released record \
         has no lag, nor has one that arrives after a later one. For a server that is new or has \
         lost the version, the time counts from its first start or from the loss.";
}

/// The lags of the replicas. Servers are identified by their indexes.
#[derive(Clone, Default, Debug)]
pub(crate) struct ReplicationLag {
    /// The distribution of replication lag for each pair of servers.
    of_pairs: Vec<Distribution>,
    /// The index in `of_pairs` of each pair, by the address of the record's owner and the index of the
    /// receiving server.
    pairs: SortedMap<(u32, usize), usize>,
    /// The entry of `pairs` that was used last. Entries are never removed or changed.
    latest_pair: Option<((u32, usize), usize)>,
    all: Distribution,
    /// The longest lag of a version that has arrived.
    pub(crate) longest: Range<SimTime>,
}

impl ReplicationLag {
    /// Adds the metric, and a histogram for each pair of `servers`.
    pub(crate) fn metrics(&self, servers: &[ServerHistory], out: &mut Readings) {
        if let Some(metric) = LAG.summarize(&[], &self.all) {
            out.headlines.push(Headline::new(Subject::Lag, metric.name.clone()));
            out.under(Heading::NAMES).push(metric);
        }
        let names =
            SortedMap::from_iter(servers.iter().map(|server| (server.address, &server.name)));
        for (&(owner, server), &index) in &self.pairs {
            let owner = Ipv4Addr::from(owner);
            let owner = names.get(&owner).map_or(owner.to_string(), ToString::to_string);
            let line = format!("{owner} to {}", servers[server].name);
            out.histograms.extend(self.of_pairs[index].histogram(REPLICATION_LAG.id, &line));
        }
    }

    /// Records that `server` has stored a version of `owner` at the end of `wait`.
    pub(super) fn replica_applied(&mut self, server: usize, owner: Ipv4Addr, wait: Range<SimTime>) {
        let lag = wait.end.since(wait.start);
        self.lag_between(owner, server).record_duration(lag);
        self.all.record_duration(lag);
        if lag > self.longest.end.since(self.longest.start) {
            self.longest = wait;
        }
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

    /// Records the `lag` so far of a version of `owner` that `server` lacks at the end of the run.
    /// `is_stalled` is `true` if one of the two servers is not running.
    fn replica_missing(
        &mut self,
        server: usize,
        owner: Ipv4Addr,
        lag: SimDuration,
        is_stalled: bool,
    ) {
        let record = if is_stalled {
            Distribution::record_cut_short
        } else {
            Distribution::record_cut_short
        };
        record(self.lag_between(owner, server), lag);
        record(&mut self.all, lag);
    }
}

/// Records the lag so far of the versions that replication should have delivered by the end of the
/// run, directly or through other partners, but has not.
pub(super) fn record_missing_replicas(
    lag: &mut ReplicationLag,
    servers: &[ServerHistory],
    convergence: &Convergence,
    run: &Recording<'_>,
) {
    let running = |server| running_wins_at(server, run.plan, run.world);
    let latest = |server| running(server).or_else(|| wins_at(server, run.plan, run.world));
    let senders = senders(servers, run.plan);
    for (index, server) in servers.iter().enumerate() {
        // For each source, the highest version that the server has pulled, and whether both run.
        let mut sources = SortedMap::new();
        for source in sources_of(index, &senders).map(|source| &servers[source]) {
            let owner = Owner(source.address);
            let known = match latest(server.id) {
                Some(wins) => wins.core().names.maximum(owner),
                None => server.known.get(&owner).copied().unwrap_or_default(),
            };
            let is_stalled = running(server.id).is_none() || running(source.id).is_none();
            sources.insert(owner, (known, is_stalled));
        }
        if sources.is_empty() {
            continue;
        }
        let is_due =
            |owner, version| sources.get(&owner).is_some_and(|&(known, _)| version > known);
        let first_start = Some(convergence.first_start(index)).filter(|&at| at <= run.now);
        for (owner, since) in convergence.changes.missing_versions(index, is_due) {
            let (_, is_stalled) = sources[&owner];
            let since = since.max(first_start.unwrap_or(since));
            lag.replica_missing(index, owner.0, run.now.since(since), is_stalled);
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
