//! Browser metrics: who is master, the quality of the lists, the causes of elections, and the
//! traffic sent.

pub(crate) mod requests;

use super::catalogue::{
    BY_CAUSE, BYTES, COMPLETENESS, COMPLETENESS_ON, CONTESTED, ELECTIONS, FAILED_FETCHES,
    FETCH_BYTES, FRAMES, LISTING_TIME, STALE_TIME, STALENESS, STALENESS_ON, VACANT, VACANT_ON,
    VIOLATIONS,
};
use super::census::{BrowserCensus, ElectorateState};
use super::describe::describe_electorate;
use super::gauge::ShareGauge;
use super::invariants;
use super::propagation::{ChangeKind, Delay};
use super::recorder::BrowserHistory;
use crate::host::events::Electorate;
use crate::keys::plan::BrowsingHosts;
use winstorm_base::{SimTime, SortedSet, keyword_of, sort_by_key};
use winstorm_scenario::metrics::catalogue::{YES_OR_NO, role_series_name};
use winstorm_scenario::metrics::definition::MetricDefinition;
use winstorm_scenario::metrics::distribution::Distribution;
use winstorm_scenario::metrics::{
    Caption, Disturbance, Heading, Headline, LaneTone, ListUpdate, Metric, Readings, Recovery,
    Subject, TimeLane, ValueAxis,
};
use winstorm_scenario::{Plan, View};

pub(crate) const CHARTS: [Caption; 3] = [
    Caption {
        id: "list-completeness",
        title: "Browse list completeness",
        axis: ValueAxis::Quantity("of running servers listed"),
    },
    Caption {
        id: "list-staleness",
        title: "Browse list staleness",
        axis: ValueAxis::Quantity("of listed servers no longer running"),
    },
    Caption {
        id: "master-browsers",
        title: "Master browsers",
        axis: ValueAxis::Role { kind: "subnet", role: "master browser" },
    },
];

/// Adds the metrics, charts and outages of a run that ended at `end`.
pub(crate) fn measure(end: SimTime, view: &View<'_>, out: &mut Readings) {
    let Some(history) = view.history::<BrowserHistory>() else { return };
    let plan = view.plan;
    let mut all = Vec::from_iter(&history.census.electorates);
    // A client may have called an election on a subnet where the domain has no hosts.
    all.retain(|electorate| electorate.mastership.has_had_members());
    all.retain(|state| {
        if state.has_external_browser {
            out.warnings.push(format!(
                "masters and browse lists of {} are not measured, because an external program \
                 is a browser there",
                describe_electorate(plan, &state.electorate)
            ));
        }
        !state.has_external_browser
    });
    sort_by_key(&mut all, |electorate| &electorate.electorate);
    draw(plan, &all, out);
    for ElectorateState { electorate, mastership, .. } in &all {
        let of = describe_electorate(plan, electorate);
        out.interrupted(format!("No master browser for {of}"), mastership.vacant.0.clone(), end);
        let contested = mastership.contested.0.clone();
        out.interrupted(format!("Several master browsers for {of}"), contested, end);
    }
    headlines(&history.census, end, plan, out);
    overall(history, &all, end, view, out.under(Heading::NAMES));
    let mut workgroups = Vec::from_iter(all.iter().map(|state| state.electorate.group));
    workgroups.retain(|group| !history.census.domains.contains(group));
    if SortedSet::from_iter(&workgroups).len() < workgroups.len() {
        let label = format!("{} (each subnet of a workgroup by itself)", COMPLETENESS.title);
        out.labels.insert(COMPLETENESS.name.into(), label);
    }
    for cause in history.elections.keys() {
        let label = format!("Browser elections by cause ({})", cause.replace('-', " "));
        out.labels.insert(BY_CAUSE.named(&[cause]), label);
    }
    traffic(history, out.under(Heading::NETWORK));
    for on_subnet in all.chunk_by(|a, b| a.electorate.subnet == b.electorate.subnet) {
        let name = &plan.subnets[on_subnet[0].electorate.subnet.index()].name;
        let metrics = [&COMPLETENESS_ON, &STALENESS_ON, &VACANT_ON];
        electorate_metrics(metrics, &[name], on_subnet, end, out.under(Heading::NETWORK));
    }
}

/// Returns the recovery of the browse lists from each of `faults` that has one.
pub(crate) fn after_faults(
    faults: &[Disturbance<'_>],
    end: SimTime,
    draws_charts: bool,
    view: &View<'_>,
) -> Vec<Recovery> {
    let Some(history) = view.history::<BrowserHistory>() else { return Vec::new() };
    let all = history.census.recoveries(faults, end, draws_charts, view);
    all.into_iter().map(|(recovery, _)| recovery).collect()
}

/// Adds the times that starts and stops of servers took to reach every list.
fn headlines(census: &BrowserCensus, end: SimTime, plan: &Plan, out: &mut Readings) {
    let all = census.delays(end);
    for (kind, definition) in [(ChangeKind::Start, &LISTING_TIME), (ChangeKind::Stop, &STALE_TIME)]
    {
        let delays = &all[kind as usize];
        let Some(Delay { server, period, ref electorates, .. }) = delays.longest else { continue };
        out.under(Heading::NAMES).extend(definition.summarize(&[], &delays.times));
        let metric = definition.named(&[]);
        let subject = Subject::Browsing;
        out.headlines.push(Headline { subject, metric: metric.clone(), period: Some(period) });

        let (from, _) = period;
        let mut subnets = Vec::new();
        for &(index, caught_up) in electorates {
            let subnet = &plan.subnets[census.electorates[index].electorate.subnet.index()];
            subnets.push((subnet.name.clone(), caught_up.map(|at| at.since(from))));
        }
        let server = census.names[server].text();
        let is_start = kind == ChangeKind::Start;
        out.list_updates.push(ListUpdate { metric, server, is_start, period, subnets });
    }
}

fn overall(
    history: &BrowserHistory,
    all: &[&ElectorateState],
    end: SimTime,
    view: &View<'_>,
    out: &mut Vec<Metric>,
) {
    if view.plan.facts::<BrowsingHosts>().next().is_some() {
        requests::add(&history.requests, end, out);
    }
    electorate_metrics([&COMPLETENESS, &STALENESS, &VACANT], &[], all, end, out);
    let mut contests = Distribution::default();
    for state in all {
        state.mastership.measure_contests(end, &mut contests);
    }
    out.extend(CONTESTED.summarize(&[], &contests));
    out.push(ELECTIONS.count(&[], history.elections.values().sum::<u64>() as f64));
    out.extend(history.elections.iter().map(|(cause, n)| BY_CAUSE.count(&[cause], *n as f64)));
    out.push(FAILED_FETCHES.count(&[], history.fetches.failures as f64));
    let violations = invariants::SET.invariants.iter().map(|&one| view.invariants.count(one));
    out.push(VIOLATIONS.count(&[], violations.sum::<usize>() as f64));
}

fn traffic(history: &BrowserHistory, out: &mut Vec<Metric>) {
    out.push(FETCH_BYTES.count(&[], history.fetches.bytes as f64));
    for (&kind, sent) in &history.traffic {
        out.push(FRAMES.count(&[keyword_of(kind)], sent.frames as f64));
    }
    for (&kind, sent) in &history.traffic {
        out.push(BYTES.count(&[keyword_of(kind)], sent.bytes as f64));
    }
}

/// Adds the series of the browser charts.
fn draw(plan: &Plan, all: &[&ElectorateState], out: &mut Readings) {
    let [completeness, staleness, masters] = CHARTS.map(|caption| caption.id);
    let is_shared = all.windows(2).any(|two| two[0].electorate.subnet == two[1].electorate.subnet);
    let name = |electorate: &Electorate| {
        if is_shared {
            describe_electorate(plan, electorate)
        } else {
            plan.subnets[electorate.subnet.index()].name.clone()
        }
    };
    for state in all {
        let line = name(&state.electorate);
        let lists = &state.lists;
        out.steps(completeness, &line, "%", lists.completeness.points.clone());
        out.steps(staleness, &line, "%", lists.staleness.points.clone());
    }
    for state in all {
        let terms = state.mastership.terms.iter();
        let terms = terms.map(|(host, terms)| (plan.name_of(*host), terms));
        out.lanes.extend(master_lane(
            &name(&state.electorate),
            terms.clone().map(|(who, terms)| (who, terms.points())),
        ));
        let held = terms.map(|(who, intervals)| (Some(who), intervals));
        for (who, intervals) in held.chain([(None, &state.mastership.vacant)]) {
            let line = role_series_name(&name(&state.electorate), who);
            out.steps(masters, &line, YES_OR_NO, intervals.points());
        }
    }
}

/// Returns a lane that shows the master browsers of `subnet`, or `None` if it never had one. `terms`
/// has a boolean series for each host that was a master browser.
fn master_lane<'a>(
    subnet: &str,
    terms: impl Iterator<Item = (&'a str, Vec<(f64, f64)>)>,
) -> Option<TimeLane> {
    let mut changes = Vec::new();
    for (who, points) in terms {
        for (seconds, value) in points {
            let at = SimTime((seconds * 1e9).round() as u64);
            let is_master = value > 0.0;
            changes.push((at, who, is_master));
        }
    }

    let mut lane = TimeLane::new(format!("subnet \"{subnet}\""), None);
    let mut masters = Vec::new();
    for (at, who, is_master) in winstorm_base::sorted_by_key(changes, |&(at, ..)| at) {
        masters.retain(|&other| other != who);
        if is_master {
            masters.push(who);
        }
        if masters.is_empty() {
            lane.set(at, LaneTone::Off, "no master browser");
        } else {
            let text = format!("master browser: {}", masters.join(" and "));
            lane.set(at, LaneTone::Serving, text.as_str());
        }
    }
    (!lane.spans.is_empty()).then_some(lane)
}

fn electorate_metrics(
    [completeness, staleness, vacant]: [&MetricDefinition; 3],
    parts: &[&str],
    all: &[&ElectorateState],
    end: SimTime,
    out: &mut Vec<Metric>,
) {
    let complete = ShareGauge::mean(all.iter().map(|state| &state.lists.completeness), end);
    out.extend(complete.map(|share| completeness.count(parts, share)));
    let stale = ShareGauge::mean(all.iter().map(|state| &state.lists.staleness), end);
    out.extend(stale.map(|share| staleness.count(parts, share)));
    let mut times = Distribution::default();
    for state in all {
        state.mastership.measure_vacancies(end, &mut times);
    }
    out.extend(vacant.summarize(parts, &times));
}
