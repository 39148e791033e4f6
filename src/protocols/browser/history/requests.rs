//! The browse requests of users, and their results.

use super::describe::describe_browse_outcome;
use crate::host::events::BrowseRequestEvent;
use crate::machines::fetch::FetchedList;
use crate::machines::io::BrowseFailure;
use winstorm_base::{SimTime, SortedMap, SortedSet};
use winstorm_scenario::metrics::distribution::Distribution;
use winstorm_scenario::{Plan, Recording};
use winstorm_sim::HostId;
use winstorm_wire::NetbiosName;

/// The servers whose presence in browse results a condition checks.
pub(crate) struct ExpectedServers(pub Vec<NetbiosName>);

#[derive(Clone, Default)]
pub(crate) struct BrowseRequests {
    /// The server names that the scenario's conditions look for in browse results. Only these names
    /// are stored from each result, because thousands of hosts can each see thousands of names.
    pub(super) looked_for: SortedSet<NetbiosName>,
    open: SortedMap<(HostId, u32), SimTime>,
    /// The result of each host's latest browse request.
    pub latest: SortedMap<HostId, BrowseResult>,
    times: Distribution,
    pub ended: u64,
    pub succeeded: u64,
}

#[derive(Clone)]
pub(crate) struct BrowseResult {
    /// The time at which the request finished.
    pub at: SimTime,
    /// The servers in the list that conditions look for, or the reason for the failure.
    pub shown: Result<SortedSet<NetbiosName>, BrowseFailure>,
    /// The number of servers in the whole list.
    pub length: usize,
}

impl BrowseRequests {
    pub(super) fn new(plan: &Plan) -> BrowseRequests {
        let facts =
            plan.expects.iter().chain(&plan.awaited).flat_map(|expect| expect.condition.facts.of());
        let looked_for = facts.flat_map(|ExpectedServers(names)| names).copied().collect();
        BrowseRequests { looked_for, ..BrowseRequests::default() }
    }

    pub(super) fn record(
        &mut self,
        host: HostId,
        event: &BrowseRequestEvent,
        run: &mut Recording<'_>,
    ) {
        let at = run.now;
        match event {
            BrowseRequestEvent::Started(request) => _ = self.open.insert((host, *request), at),
            BrowseRequestEvent::Finished(request, outcome) => {
                self.times.record_since(self.open.remove(&(host, *request)), at);
                self.ended += 1;
                self.succeeded += u64::from(outcome.is_ok());
                let shown =
                    outcome.as_ref().map(|list| self.looked_for_in(list)).map_err(|why| *why);
                let length = outcome.as_ref().map_or(0, FetchedList::len);
                self.latest.insert(host, BrowseResult { at, shown, length });
                let who = run.name_of(host);
                let text = || Some(format!("{who} {}", describe_browse_outcome(outcome)));
                run.request_completed(*request, &text);
            }
        }
    }

    /// Cuts the requests of `host` short, because it has gone down.
    pub(super) fn on_host_down(&mut self, host: HostId, now: SimTime) {
        for (_, since) in self.open.extract_if((host, 0)..=(host, u32::MAX), |_, _| true) {
            self.times.record_cut_short(now.since(since));
        }
    }

    /// Returns the durations of the requests in a run that ended at `end`.
    pub(super) fn times(&self, end: SimTime) -> Distribution {
        let mut times = self.times.clone();
        for &since in self.open.values() {
            times.record_cut_short(end.since(since));
        }
        times
    }

    fn looked_for_in(&self, list: &FetchedList) -> SortedSet<NetbiosName> {
        // Decoding a long list is expensive.
        if self.looked_for.is_empty() {
            return SortedSet::new();
        }
        list.names().filter(|name| self.looked_for.contains(name)).collect()
    }
}
