//! The timeline of a run: faults, steps and notable events, one per line, in chronological order.
//! The text file, the page, the summary and the JSON all use these entries.

use super::blame::{self, FaultFigure};
use super::wording::brief;
use crate::format::{clock, date, duration, grouped, pluralize, sorted_by_key};
use serde::Serialize;
use std::cmp::Reverse;
use winstorm_base::text::one_line;
use winstorm_base::{SimTime, keyword_of};
use winstorm_scenario::metrics::{
    EventOrigin, FaultSpan, Focus, HarmKind, Metric, PacketsHit, RunResult,
};

/// The maximum number of interrupted services that are named for one period.
const INTERRUPTIONS_MAX: usize = 3;

/// An entry of the timeline.
#[derive(Clone, PartialEq, Debug, Serialize)]
pub(crate) struct TimelineEntry {
    /// Seconds since the start of the run.
    #[serde(rename = "at_s")]
    pub(crate) at: f64,
    /// The host, link or fault concerned.
    pub(crate) who: String,
    /// The description of the event.
    pub(crate) what: String,
    /// Whether the entry is the start or end of a fault.
    pub(crate) fault: bool,
    /// Whether the entry is an action of an operator or user.
    pub(crate) step: bool,
}

/// Formats what is known of a fault with these `occurrences`: the harm with which it is charged, its
/// `metrics`, and its packet count.
pub(crate) fn fault_figures<'a>(
    result: &RunResult,
    occurrences: &[&FaultSpan],
    metrics: impl Iterator<Item = &'a Metric>,
) -> Vec<FaultFigure> {
    let unfinished = |time| format!("not reached by the end (at least {})", duration(time));
    let name = &occurrences[0].name;
    let mut figures = blame::charges(result, name);
    let end = if occurrences.len() > 1 { "its last end" } else { "the fault's end" };
    for metric in metrics {
        let definition = result.catalogue.find(&metric.name);
        let recovery = result.measured.recoveries.iter().find(|own| own.metric.name == metric.name);
        let figure = match definition {
            _ if let Some(what) = result.measured.unfulfilled.get(&metric.name) => {
                format!("at least {} because {what}", duration(metric.max))
            }
            _ if metric.is_lower_bound
                && recovery.is_some_and(|recovery| recovery.period.1.is_some()) =>
            {
                format!("{} from {end}, then cut short", brief(metric))
            }
            Some(known) if metric.is_lower_bound && !known.each => unfinished(metric.max),
            _ if metric.max == 0.0 || metric.n == 0 => brief(metric),
            _ if recovery.is_some_and(|recovery| recovery.is_mostly_boot) => {
                format!("{} from {end}, mostly while a server boots", brief(metric))
            }
            _ if recovery.is_some() => format!("{} from {end}", brief(metric)),
            _ => brief(metric),
        };
        let title = definition.map_or(&*metric.name, |known| known.title);
        let caveat = crate::format::caveat_mark(result, &metric.name);
        let incident = result.account.incidents.iter().find(|own| own.title == metric.name);
        let remark = incident.map(|incident| blame::remark(incident, name)).unwrap_or_default();
        // A headline has the remark too, unless the fault is charged.
        let says_more = recovery.is_some_and(|recovery| recovery.is_mostly_boot)
            || !remark.is_empty() && incident.is_some_and(|incident| incident.charges(name));
        let metric = (!says_more).then(|| metric.name.clone());
        figures.push(FaultFigure { text: format!("{title}{caveat}: {figure}{remark}"), metric });
    }
    let affected =
        |hit: PacketsHit| format!("Packets {}: {}", keyword_of(hit.how), grouped(hit.count));
    let hits = occurrences.iter().filter_map(|fault| fault.packets);
    let all = hits.reduce(|a, b| PacketsHit { count: a.count + b.count, ..a });
    figures.extend(all.map(|hit| FaultFigure { text: affected(hit), metric: None }));
    figures
}

/// Describes the interruptions of services in the period of `focus`, the longest first.
pub(crate) fn interruptions(result: &RunResult, focus: &Focus) -> Vec<String> {
    let mut services = Vec::new();
    for log in &result.measured.harm {
        let is_service = matches!(log.kind, HarmKind::Downtime | HarmKind::Interruption);
        let periods = Vec::from_iter(log.periods.iter().filter(|&&(from, until)| {
            is_service && from <= focus.until && until.is_none_or(|until| focus.event.from < until)
        }));
        let Some(longest) = periods.iter().max_by_key(|period| result.length_of(period)) else {
            continue;
        };
        let length = result.length_of(longest);
        if length.is_zero() {
            continue;
        }
        let mut text = duration(length.as_secs_f64());
        let (_, until) = longest;
        if until.is_none() {
            text = format!("until the end (at least {text})");
        }
        if periods.len() > 1 {
            text = format!("{} times, longest {text}", grouped(periods.len() as u64));
        }
        services.push((length, format!("{}: {text}", one_line(&log.title))));
    }

    let longest_first = sorted_by_key(services, |&(length, _)| Reverse(length));
    let mut lines = Vec::from_iter(longest_first.into_iter().map(|(_, line)| line));
    if lines.len() > INTERRUPTIONS_MAX {
        let others = grouped((lines.len() - INTERRUPTIONS_MAX) as u64);
        lines.truncate(INTERRUPTIONS_MAX);
        lines.push(format!("Other services interrupted: {others}"));
    }
    lines
}

/// Describes how many packets a fault dropped, delayed or duplicated, as in `12 packets dropped`.
fn packets(fault: &FaultSpan) -> Option<String> {
    fault.packets.map(|hit| format!("{} {}", pluralize(hit.count, "packet"), keyword_of(hit.how)))
}

/// Returns the faults and notable events in chronological order. Simultaneous entries keep the
/// order of the run, with faults first.
pub(crate) fn entries(result: &RunResult) -> Vec<TimelineEntry> {
    let mut all = Vec::with_capacity(result.faults.len() * 2 + result.timeline.notable.len());
    for fault in &result.faults {
        let entry = |at: SimTime, what| TimelineEntry {
            at: at.as_secs_f64(),
            who: "fault".to_string(),
            what,
            fault: true,
            step: false,
        };
        let figures = packets(fault).map_or(String::new(), |text| format!(", {text}"));
        if fault.until <= fault.from {
            let what = if fault.has_default_name { fault.start_text() } else { fault.title() };
            all.push(entry(fault.from, what));
            continue;
        }
        all.push(entry(fault.from, fault.start_text()));
        if fault.until < result.end() {
            all.push(entry(fault.until, fault.end_text() + &figures));
        }
    }
    all.extend(result.timeline.notable.iter().map(|event| TimelineEntry {
        at: event.at.as_secs_f64(),
        who: event.who.clone(),
        what: event.what.clone(),
        fault: false,
        step: event.by == EventOrigin::Step,
    }));
    all.sort_by(|a, b| a.at.total_cmp(&b.at));
    all
}

/// Formats the timeline as text, in columns for the time, actor and description.
pub fn timeline(result: &RunResult) -> String {
    let all = entries(result);
    let times: Vec<String> = all.iter().map(|entry| clock(entry.at)).collect();
    let time_column = times.iter().map(|time| time.chars().count()).max().unwrap_or(0);
    let who_column = all.iter().map(|entry| entry.who.chars().count()).max().unwrap_or(0).min(24);
    let mut out = String::new();
    let day_of = |at: f64| (result.epoch_unix_s as f64 + at) as u64 / 86_400;
    let mut day = None;
    for (entry, time) in all.iter().zip(&times) {
        // Start each day with its date, in the calendar that host clocks and captures also use.
        if result.epoch_unix_s > 0 && day.replace(day_of(entry.at)) != Some(day_of(entry.at)) {
            out.extend([&date(day_of(entry.at)), "\n"]);
        }
        let line = format!("{time:<time_column$}  {:<who_column$}  {}", entry.who, entry.what);
        out.extend([line.replace(char::is_control, " ").trim_end(), "\n"]);
    }
    if result.timeline.notable_left_out > 0 {
        let more = grouped(result.timeline.notable_left_out);
        out.push_str(&format!("and {more} more host events (use --trace)\n"));
    }
    out
}
