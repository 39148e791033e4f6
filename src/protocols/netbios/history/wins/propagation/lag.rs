//! The replication lag: the distribution of the servers' waits for changes.

use super::entries::EntryId;
use crate::history::wins::recorder::ServerHistory;
use crate::machines::wins::Owner;
use std::ops::Range;
use winstorm_base::{SimDuration, SimTime, SortedMap};
use winstorm_scenario::metrics::catalogue::REPLICATION_LAG;
use winstorm_scenario::metrics::definition::metrics;
use winstorm_scenario::metrics::distribution::{Distribution, WaitEnd};
use winstorm_scenario::metrics::{Heading, Headline, Readings, Subject};

metrics! {
    LAG = each "replication.lag", "Replication lag", "s", Less, has_two_servers, Headline,
        "The time from each change of a name's right answer, or its loss on a server, until each WINS \
         server that this left wrong held that answer or a later one. A new version with the same \
         addresses is no change. A wait that a release, a later change or the end of the run cuts \
         short counts with its length. A dispute ends the wait; see `replication.dispute_time`. A new \
         server waits from its first start.";
}

/// The waits that have ended.
#[derive(Clone, Default, Debug)]
pub(crate) struct ReplicationLag {
    /// The distribution for each pair of servers.
    of_pairs: Vec<Distribution>,
    /// The index in `of_pairs` of each pair, by the owner of the answer and the waiting server.
    pairs: SortedMap<(Owner, usize), usize>,
    /// The entry of `pairs` that was used last. Entries are never removed or changed.
    latest_pair: Option<((Owner, usize), usize)>,
    all: Distribution,
    /// The longest wait. Among equal ones, it is one that was fulfilled.
    pub(super) longest: Option<LagWait>,
    /// Whether any wait was fulfilled.
    pub(super) has_arrival: bool,
}

/// The wait of a server for one change.
#[derive(Clone, Debug)]
pub(crate) struct LagWait {
    pub(crate) server: usize,
    pub(crate) entry: EntryId,
    pub(crate) period: Range<SimTime>,
    pub(crate) end: WaitEnd,
}

impl LagWait {
    fn length(&self) -> SimDuration {
        self.period.end.since(self.period.start)
    }

    fn rank(&self) -> (SimDuration, bool) {
        (self.length(), self.end == WaitEnd::Fulfilled)
    }
}

impl ReplicationLag {
    /// Adds the metric, and a histogram for each pair of `servers`.
    pub(super) fn report(&self, servers: &[ServerHistory], out: &mut Readings) {
        if let Some(metric) = LAG.summarize(&[], &self.all) {
            out.headlines.push(Headline::new(Subject::Lag, metric.name.clone()));
            out.under(Heading::NAMES).push(metric);
        }
        let names =
            SortedMap::from_iter(servers.iter().map(|server| (server.address, &server.name)));
        for (&(owner, server), &index) in &self.pairs {
            let owner = names.get(&owner.0).map_or(owner.to_string(), ToString::to_string);
            let line = format!("{owner} to {}", servers[server].name);
            out.histograms.extend(self.of_pairs[index].histogram(REPLICATION_LAG.id, &line));
        }
    }

    /// Records `wait` for an answer of `owner`.
    #[inline]
    pub(super) fn record(&mut self, owner: Owner, wait: LagWait) {
        self.between(owner, wait.server).record_wait(wait.length(), wait.end);
        self.all.record_wait(wait.length(), wait.end);
        self.has_arrival |= wait.end == WaitEnd::Fulfilled;
        if self.longest.as_ref().is_none_or(|longest| longest.rank() < wait.rank()) {
            self.longest = Some(wait);
        }
    }

    fn between(&mut self, owner: Owner, server: usize) -> &mut Distribution {
        let key = (owner, server);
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
}
