//! Metrics for the outcomes of users' browse requests.

use crate::BrowseFailure;
use crate::model::events::BrowseRequestEvent;
use crate::model::plan::BrowsingHosts;
use winstorm_base::{SimTime, SortedMap, SortedSet};
use winstorm_scenario::metrics::Metric;
use winstorm_scenario::metrics::definition::metrics;
use winstorm_scenario::metrics::distribution::Distribution;
use winstorm_scenario::{FaultPlan, Plan};
use winstorm_sim::HostId;
use winstorm_wire::NetbiosName;

metrics! {
    SUCCESS = latest "browse.success", "Browse requests that got a list",
        "%", More, has_requests, Headline,
        "The percentage of requests for a browse list that returned a list, even an outdated or \
         incomplete one.";
    TIME = each "browse.time", "Time to get a browse list", "s", Less, has_requests,
        "The time from a request for a browse list until the list or an error was shown.";
    REQUESTS = "browse.requests", "Browse requests", "1", Neither, has_requests,
        "The number of completed requests for a browse list.";
}

fn has_requests(plan: &Plan, _: &[&FaultPlan]) -> Option<&'static str> {
    let why = "no host requests a browse list; add a `browse` step or a `browsing` workload";
    plan.facts::<BrowsingHosts>().next().is_none().then_some(why)
}

/// The servers whose presence in browse results a condition checks.
pub(in crate::model) struct ExpectedServers(pub Vec<NetbiosName>);

#[derive(Default)]
pub(in crate::model) struct BrowseRequests {
    /// The server names that the scenario's conditions look for in browse results. Only these names
    /// are stored from each result, because thousands of hosts can each see thousands of names.
    looked_for: SortedSet<NetbiosName>,
    open: SortedMap<(HostId, u32), SimTime>,
    /// The result of each host's latest browse request. A successful result contains only the
    /// server names that are also in `looked_for`.
    pub latest: SortedMap<HostId, Result<SortedSet<NetbiosName>, BrowseFailure>>,
    times: Distribution,
    ended: u64,
    succeeded: u64,
}

impl BrowseRequests {
    pub(super) fn new(plan: &Plan) -> BrowseRequests {
        let facts = plan.expects.iter().chain(&plan.awaited).flat_map(|it| it.condition.facts.of());
        let looked_for = facts.flat_map(|ExpectedServers(names)| names).copied().collect();
        BrowseRequests { looked_for, ..BrowseRequests::default() }
    }

    pub(super) fn on_event(&mut self, at: SimTime, host: HostId, event: &BrowseRequestEvent) {
        match event {
            BrowseRequestEvent::Started(request) => _ = self.open.insert((host, *request), at),
            BrowseRequestEvent::Finished(request, outcome) => {
                self.times.record_since(self.open.remove(&(host, *request)), at);
                self.ended += 1;
                self.succeeded += u64::from(outcome.is_ok());
                let kept = outcome.as_ref().map(|shown| match self.looked_for.is_empty() {
                    true => SortedSet::new(),
                    false => shown.names().filter(|name| self.looked_for.contains(name)).collect(),
                });
                self.latest.insert(host, kept.map_err(|why| *why));
            }
        }
    }

    pub(super) fn metrics(&self, out: &mut Vec<Metric>) {
        let share = (self.ended > 0).then(|| self.succeeded as f64 * 100.0 / self.ended as f64);
        out.extend(share.map(|share| SUCCESS.count(&[], share)));
        out.extend(TIME.summarize(&[], &self.times));
        out.push(REQUESTS.count(&[], self.ended as f64));
    }
}
