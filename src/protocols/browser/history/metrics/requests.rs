//! Metrics for the outcomes of users' browse requests.

use crate::history::requests::BrowseRequests;
use crate::keys::plan::BrowsingHosts;
use winstorm_base::SimTime;
use winstorm_scenario::metrics::Metric;
use winstorm_scenario::metrics::definition::metrics;
use winstorm_scenario::{FaultPlan, Plan};

metrics! {
    SUCCESS = latest "browse.success", "Browse requests that got a list",
        "%", More, has_requests, Headline,
        "The percentage of requests for a browse list that returned a list, even an outdated or \
         incomplete one.";
    TIME = each "browse.time", "Time to get a browse list", "s", Less, has_requests,
        "The time from a request for a browse list until the list or an error was shown. The wait \
         is cut short if the host goes down or the run ends first.";
    REQUESTS = "browse.requests", "Browse requests", "1", Neither, has_requests,
        "The number of completed requests for a browse list.";
}

fn has_requests(plan: &Plan, _: &[&FaultPlan]) -> Option<&'static str> {
    let why = "no host requests a browse list; add a `browse` step or a `browsing` workload";
    plan.facts::<BrowsingHosts>().next().is_none().then_some(why)
}

pub(super) fn add(requests: &BrowseRequests, end: SimTime, out: &mut Vec<Metric>) {
    if requests.ended > 0 {
        out.push(SUCCESS.count(&[], requests.succeeded as f64 * 100.0 / requests.ended as f64));
    }
    out.extend(TIME.summarize(&[], &requests.times(end)));
    out.push(REQUESTS.count(&[], requests.ended as f64));
}
