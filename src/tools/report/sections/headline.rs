//! States the headline figures of a run.

use super::blame;
use super::wording::{brief, maximum};
use crate::format::{caveat_mark, clock, duration, grouped, metric_title_in, pluralize};
use serde::Serialize;
use ts_rs::TS;
use winstorm_scenario::metrics::account::Incident;
use winstorm_scenario::metrics::{Headline, Metric, RunResult, Subject};

/// The title of the figure with which the report on a storm opens.
pub const STORM_TITLE: &str = "Time until every host can be found";

/// A headline figure, as text.
#[derive(Serialize, TS)]
pub(crate) struct Figure {
    title: String,
    value: String,
    /// Words that follow the value, such as `after the fault ended`.
    remark: Option<String>,
}

/// Returns the headline of the storm, if the run has one.
pub(crate) fn of_storm(result: &RunResult) -> Option<&Headline> {
    result.account.headlines.iter().find(|headline| headline.subject == Subject::Storm)
}

/// Returns a figure for each headline of the run's account.
pub(crate) fn figures(result: &RunResult) -> Vec<Figure> {
    result.account.headlines.iter().map(|headline| figure(result, headline)).collect()
}

/// Returns a line such as `Failover time: 4.5 s` for each of the [`figures`].
pub(crate) fn lines(result: &RunResult) -> Vec<String> {
    let line = |Figure { title, value, remark }| match remark {
        Some(remark) => format!("{title}: {value} {remark}"),
        None => format!("{title}: {value}"),
    };
    figures(result).into_iter().map(line).collect()
}

/// Returns what the figure of a storm counts, which its title leaves open.
pub(crate) fn explanation(result: &RunResult) -> Option<String> {
    if result.account.subject() == Some(Subject::Overload) {
        return Some("The overload counts until its last wave of requests is worked off.".into());
    }
    let storm = of_storm(result)?;
    let opening = if result.account.headlines.len() > 1 {
        "The time until a host can be found counts"
    } else {
        "Counted for each host"
    };
    Some(format!(
        "{opening} from the end of its boot until its own server has stored its computer name; \
         median {}.",
        median(result.metric(&storm.metric)?)
    ))
}

/// Names the server and the subnet that gave a figure of the browse lists its value.
fn slowest_list(result: &RunResult, metric: &Metric) -> Option<String> {
    let update = result.charts.list_updates.iter().find(|update| update.metric == metric.name)?;
    let (subnet, delay) = update.subnets.last()?;
    let (_, until) = update.period;
    let outcome = match (delay, until, update.is_start) {
        (Some(_), ..) if metric.is_lower_bound => format!("until {subnet} had no list left"),
        (Some(_), ..) => format!("last on {subnet}"),
        (None, Some(_), true) => "until it stopped".into(),
        (None, Some(_), false) => "until it returned".into(),
        (None, None, true) => format!("still missing on {subnet}"),
        (None, None, false) => format!("still listed on {subnet}"),
    };
    Some(format!("({}, {outcome})", update.server))
}

/// Returns the value and the remark of an overload, which is the longest unless it follows a fault.
fn overload(result: &RunResult, headline: &Headline, metric: &Metric) -> (String, Option<String>) {
    let period = headline.period.expect("an overload has a period");
    let length = result.length_of(&period).as_secs_f64();
    // A distribution keeps whole microseconds.
    if length + 1e-6 < metric.max {
        let bound = if period.1.is_none() { "at least " } else { "" };
        let remark = format!("(an earlier overload lasted {})", duration(metric.max));
        return (format!("{bound}{}", duration(length)), Some(remark));
    }
    let start = clock(period.0.as_secs_f64().floor());
    let remark = match metric.n {
        1 => format!("(from {start})"),
        count => format!("(from {start}; longest of {})", pluralize(count, "overload")),
    };
    (maximum(metric), Some(remark))
}

fn median(metric: &Metric) -> String {
    format!("{}{}", if metric.is_lower_bound { "at least " } else { "" }, duration(metric.p50))
}

fn figure(result: &RunResult, headline: &Headline) -> Figure {
    let metric = result.metric(&headline.metric).expect("a headline names a recorded metric");
    let title = match headline.subject {
        Subject::Storm => STORM_TITLE.to_string(),
        _ => metric_title_in(result, &metric.name),
    };
    let incident = result.account.incident_of(headline);
    let recovery = result.measured.recoveries.iter().find(|own| own.metric.name == metric.name);
    let longest = maximum(metric);
    let who = super::clients::who_was_out(result, &metric.name);
    let spread =
        |noun| format!("(longest of {}; median {})", pluralize(metric.n, noun), median(metric));
    let unfulfilled = result.measured.unfulfilled.get(&metric.name);
    let (value, remark) = match headline.subject {
        Subject::Availability if who.is_some() && metric.n > 1 => {
            (longest, who.map(|who| format!("{who} {}", spread("outage"))))
        }
        Subject::Availability if who.is_some() => (longest, who),
        Subject::Storm => (longest, None),
        Subject::Lag if let Some(what) = unfulfilled => (longest, Some(format!("because {what}"))),
        Subject::Lag => (longest, Some(spread("wait"))),
        Subject::Overload => overload(result, headline, metric),
        Subject::Browsing => (longest, slowest_list(result, metric)),
        Subject::Convergence if let Some(what) = unfulfilled => {
            (longest, Some(format!("because {what}")))
        }
        Subject::Convergence if metric.is_lower_bound => {
            let end = match recovery.and_then(|recovery| recovery.period.1) {
                Some(until) => {
                    format!("when the wait was cut short at {}", clock(until.as_secs_f64().floor()))
                }
                None => "by the end of the run".into(),
            };
            ("not reached".into(), Some(format!("{end} ({longest})")))
        }
        // The catch-up of a replica has a period of its own, which need not follow a fault.
        Subject::Convergence if headline.period.is_some() => (longest, None),
        Subject::Convergence => (longest, Some("after the fault ended".into())),
        Subject::Failover if metric.unit != "s" => {
            let (from, until) = headline.period.expect("failed lookups have a period");
            let part =
                incident.map(|own| own.amount.value()).filter(|&part| part < metric.max as u64);
            let part = part.map_or(String::new(), |part| format!("{} of them ", grouped(part)));
            let until = until.map_or("the end".into(), |until| clock(until.as_secs_f64()));
            (longest, Some(format!("({part}from {} to {until})", clock(from.as_secs_f64()))))
        }
        Subject::Failover if metric.n > 2 => (longest, Some(spread("failover"))),
        // Lost data has a value for each failover, and is no period of the run.
        Subject::Availability if metric.n > 2 && headline.period.is_none() => {
            (longest, Some(spread("failover")))
        }
        Subject::Availability if metric.n > 2 => (longest, Some(spread("outage"))),
        Subject::Failover | Subject::Availability => (brief(metric), None),
    };
    // The answer comes first, and its caveat last.
    let mut remark = remark.unwrap_or_default();
    let is_charged_part = |part: &Incident| part.title == metric.name && part.is_charged();
    match (incident, recovery) {
        (Some(incident), Some(own)) if !incident.charges(&own.fault) => {
            remark += &blame::remark(incident, &own.fault);
        }
        // A count sums up its incidents, so the largest says nothing about the others.
        _ if metric.unit != "s" && result.account.incidents.iter().any(is_charged_part) => {}
        // A planned storm and the start of a server are not mistaken for the work of a fault.
        (Some(incident), None) if headline.subject <= Subject::Convergence => {
            remark.extend(blame::without_faults(result, incident).map(|text| format!(" ({text})")));
        }
        _ => {}
    }
    remark += &caveat_mark(result, &metric.name);
    let remark = (!remark.is_empty()).then(|| remark.trim_start().to_string());
    Figure { title, value, remark }
}
