//! The cost of an outage to clients, as three metrics for comparing designs.
//!
//! *Unresolved time.* A failed lookup counts from its start until the end of the client's next
//! answered lookup of any name, so each lookup represents the time until the next. With
//! exponentially distributed intervals, the average over many clients equals the time during which
//! lookups would have failed, however rare they are. A slow correct answer counts for its whole
//! duration. Time is counted only once when a client's lookups overlap, and counting stops when the
//! client goes down. If the client never asks again, it stops when its lookups would have succeeded.
//!
//! *Lost registrations* are counted by the history of the NetBT clients.

use super::definition::metrics;
use super::lookups::{Lookup, LookupResult, NOTICEABLE};
use super::values::Metric;
use std::ops::Range;
use winstorm_base::{SimDuration, SimTime};

metrics! {
    UNRESOLVED_TIME = "loss.unresolved_time", "Total slow or failed lookup time",
        "s", Less, has_lookups, Cost,
        "The time for which the lookups of a client were slow or failed, summed over all clients. \
         A period lasts from the start of a failed lookup until the client's next answered lookup \
         of any name or, if it never asks again, until a lookup would have succeeded. If that depends on \
         chance, the figure is a lower bound. A lookup that was answered after more than 1 s counts \
         with its whole duration. Overlapping periods of one client count once.";
    STALE_ANSWERS = "loss.stale_answers", "Stale or wrong answers", "answers", Less, has_lookups,
        "The number of answers whose address did not lead to a running owner of the name. This is \
         the sum of stale and wrong answers.";
    LOST_REGISTRATIONS = "loss.lost_registrations", "Computer names not in WINS for over 1 min",
        "names", Less, has_server, Cost,
        "The number of server names of running hosts that were missing from every running WINS \
         server for more than a minute. While no server is running and none has lost its disk, \
         only the names that no server had accepted are missing.";
}

/// How long a counted period is remembered, in case a lookup that began before it ends later. This
/// bounds the memory, and is far longer than all the timeouts of a lookup together.
const OVERLAP_MAX: SimDuration = SimDuration::from_secs(600);

/// The time from which a lookup that has failed would succeed.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Recovery {
    /// It would succeed from this time on.
    Certain(SimTime),
    /// It would fail until this time, and may or may not succeed afterward.
    Possible(SimTime),
}

impl Recovery {
    /// Returns the time until which the lookup is known to fail.
    pub fn at(self) -> SimTime {
        let (Recovery::Certain(at) | Recovery::Possible(at)) = self;
        at
    }

    /// Returns the recovery of two lookups together.
    pub fn and(self, other: Recovery) -> Recovery {
        match (self, other) {
            (Recovery::Certain(one), Recovery::Certain(other)) => Recovery::Certain(one.max(other)),
            _ => Recovery::Possible(self.at().max(other.at())),
        }
    }
}

/// The unresolved-time state of one client.
#[derive(Clone, Default, Debug)]
struct Client {
    /// The earliest start of a failed lookup since the last answer, if any.
    failing: Option<SimTime>,
    /// The time from which all the lookups that have failed would succeed, if that is known.
    regained: Option<Recovery>,
    /// The recent periods that have been counted. They are disjoint and in order.
    counted: Vec<Range<SimTime>>,
}

impl Client {
    /// Returns the part of `period` that has not been counted. No counted period may end later.
    fn uncounted(&self, period: &Range<SimTime>) -> SimDuration {
        let mut overlap = SimDuration::ZERO;
        for counted in &self.counted {
            overlap += counted.end.since(counted.start.max(period.start));
        }
        period.end.since(period.start) - overlap
    }

    /// Marks `period` as counted, and returns the part of it that is new.
    fn count(&mut self, mut period: Range<SimTime>) -> SimDuration {
        let new = self.uncounted(&period);
        while let Some(overlapping) = self.counted.pop_if(|last| last.end >= period.start) {
            period.start = period.start.min(overlapping.start);
        }
        self.counted.retain(|earlier| period.end.since(earlier.end) <= OVERLAP_MAX);
        self.counted.push(period);
        new
    }
}

/// A running total, over all clients, of the time during which their name lookups were failing.
#[derive(Clone, Debug, Default)]
pub struct Losses {
    /// The clients by host index, up to the last one that has had a slow or failed lookup.
    clients: Vec<Client>,
    unresolved: SimDuration,
    /// Whether `unresolved` has a period that may have been longer.
    is_lower_bound: bool,
}

impl Losses {
    /// Records a completed lookup. Lookups must be recorded in the order in which they end.
    pub fn record_lookup(&mut self, lookup: &Lookup) {
        let slow = lookup.duration() > NOTICEABLE;
        match lookup.answer {
            LookupResult::Failed => {
                let client = self.client_mut(lookup.client);
                client.regained = None;
                let since = client.failing.get_or_insert(lookup.started);
                *since = lookup.started.min(*since);
            }
            LookupResult::Right | LookupResult::Stale | LookupResult::Wrong => {
                let client = self.clients.get_mut(lookup.client as usize);
                let failing = client.and_then(|client| client.failing.take());
                if let Some(since) = failing.into_iter().chain(slow.then_some(lookup.started)).min()
                {
                    self.count(lookup.client, since, lookup.ended);
                }
            }
            LookupResult::Ghost | LookupResult::RightlyAbsent | LookupResult::ClientDown => {}
        }
    }

    /// Records that a client has shut down or crashed, which ends its unresolved time.
    pub fn client_down(&mut self, client: u32, now: SimTime) {
        let Some(state) = self.clients.get_mut(client as usize) else { return };
        let recovery = state.regained.unwrap_or(Recovery::Certain(now));
        if let Some(since) = state.failing.take() {
            self.is_lower_bound |= matches!(recovery, Recovery::Possible(_));
            self.count(client, since, recovery.at());
        }
    }

    /// Records the `recovery` of all the lookups of a client that have failed.
    pub fn regain(&mut self, client: u32, recovery: Recovery) {
        let client = self.client_mut(client);
        let counted_until = client.counted.last().map_or(SimTime::ZERO, |last| last.end);
        client.regained =
            client.failing.map(|since| recovery.and(Recovery::Certain(since.max(counted_until))));
    }

    fn count(&mut self, client: u32, since: SimTime, until: SimTime) {
        let new = self.client_mut(client).count(since..until);
        self.unresolved += new;
    }

    fn client_mut(&mut self, client: u32) -> &mut Client {
        self.clients.resize(self.clients.len().max(client as usize + 1), Client::default());
        &mut self.clients[client as usize]
    }

    /// Returns the metrics for unresolved time and stale answers. Ongoing failures are counted up
    /// to `end`. `stale` is the number of answers that led to no running holder.
    pub fn metrics(&self, end: SimTime, stale: u64) -> [Metric; 2] {
        let open = self.clients.iter().filter_map(|client| {
            Some(client.uncounted(&(client.failing?..client.regained.map_or(end, Recovery::at))))
        });
        let unresolved = open.fold(self.unresolved, |sum, more| sum + more);
        let mut failing = self.clients.iter().filter(|client| client.failing.is_some());
        let is_open = self.is_lower_bound
            || failing.any(|client| !matches!(client.regained, Some(Recovery::Certain(_))));
        [UNRESOLVED_TIME.time(&[], unresolved, is_open), STALE_ANSWERS.count(&[], stale as f64)]
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(secs: u64) -> SimTime {
        SimTime::ZERO + SimDuration::from_secs(secs)
    }

    fn record(losses: &mut Losses, (from, to): (u64, u64), answer: LookupResult) {
        let (started, ended) = (at(from), at(to));
        let lookup = Lookup { client: 1, site: 0, target: 7, started, ended, answer };
        losses.record_lookup(&lookup);
    }

    fn unresolved(losses: &Losses, end: u64) -> f64 {
        let out = losses.metrics(at(end), 0);
        out.iter().find(|m| m.name == "loss.unresolved_time").expect("the metric is recorded").max
    }

    #[test]
    fn a_client_without_names_counts_until_its_next_answer_and_once() {
        let mut losses = Losses::default();
        record(&mut losses, (0, 0), LookupResult::Right);
        assert_eq!(unresolved(&losses, 5), 0.0);
        record(&mut losses, (10, 15), LookupResult::Failed);
        record(&mut losses, (12, 16), LookupResult::Failed);
        assert_eq!(unresolved(&losses, 20), 10.0, "it lasts at the end");
        record(&mut losses, (20, 21), LookupResult::RightlyAbsent);
        record(&mut losses, (30, 40), LookupResult::Stale);
        assert_eq!(unresolved(&losses, 100), 30.0);
        record(&mut losses, (35, 42), LookupResult::Right);
        assert_eq!(unresolved(&losses, 100), 32.0, "a slow answer, in part counted before");
        record(&mut losses, (50, 50), LookupResult::Failed);
        losses.client_down(1, at(60));
        assert_eq!(unresolved(&losses, 100), 42.0);
    }

    #[test]
    fn a_lookup_that_ends_last_counts_from_its_own_start() {
        for inner in [LookupResult::Failed, LookupResult::Right] {
            for outer in [LookupResult::Failed, LookupResult::Right] {
                let mut losses = Losses::default();
                record(&mut losses, (7, 9), inner);
                record(&mut losses, (10, 12), inner);
                record(&mut losses, (5, 15), outer);
                assert_eq!(unresolved(&losses, 15), 10.0, "{inner:?} within {outer:?}");
            }
        }
    }

    /// Checks that the average unresolved time equals the length of the outage, however rare the
    /// lookups are.
    #[test]
    fn rare_lookups_estimate_an_outage_without_bias() {
        let mut rng = winstorm_base::RngFactory::new(1).stream("losses");
        let (clients, outage) = (4000u32, at(10_000)..at(10_100));
        let mut losses = Losses::default();
        for client in 0..clients {
            let mut now = SimTime::ZERO;
            while now < at(20_000) {
                now += rng.exponential(SimDuration::from_secs(300));
                let answer =
                    if outage.contains(&now) { LookupResult::Failed } else { LookupResult::Right };
                let lookup =
                    Lookup { client, site: 0, target: 7, started: now, ended: now, answer };
                losses.record_lookup(&lookup);
            }
        }
        let each = unresolved(&losses, 20_000) / f64::from(clients);
        assert!((92.0..108.0).contains(&each), "{each} seconds for each of them");
    }
}
