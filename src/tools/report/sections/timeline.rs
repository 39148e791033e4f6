//! The timeline of a run: faults, steps and notable events, one per line, in chronological order.
//! The text file, the page, the summary and the JSON all use these entries.

use super::wording::brief;
use crate::format::{clock, date, duration, grouped, pluralize, sorted_by_key};
use serde::Serialize;
use std::cmp::Reverse;
use winstorm_base::keyword_of;
use winstorm_base::text::one_line;
use winstorm_scenario::metrics::cost::Interruptions;
use winstorm_scenario::metrics::distribution::Period;
use winstorm_scenario::metrics::faults::{NOT_RECOVERED, RECOVERY_TIME, UNCONFIRMED};
use winstorm_scenario::metrics::{EventOrigin, FaultSpan, Metric, PacketsHit, RunResult};

/// The maximum number of interrupted services that are named for one fault.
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

/// Formats the cost of a fault with these `occurrences`, with all its `metrics`.
pub(crate) fn fault_figures(
    result: &RunResult,
    occurrences: &[&FaultSpan],
    metrics: &[&Metric],
) -> Vec<String> {
    let is_shown =
        |metric: &Metric| metric.max > 0.0 || NOT_RECOVERED.parts(&metric.name).is_none();
    describe_cost(result, occurrences, metrics, is_shown)
}

/// Formats the cost of a fault with these `occurrences`: the interruptions that it caused, those of its
/// `metrics` that `is_shown` accepts, and its packet count.
pub(crate) fn describe_cost(
    result: &RunResult,
    occurrences: &[&FaultSpan],
    metrics: &[&Metric],
    is_shown: impl Fn(&Metric) -> bool,
) -> Vec<String> {
    let unfinished = |time| format!("not reached by the end (at least {})", duration(time));
    let mut figures = describe_interruptions(result, &|all| {
        all.caused_by_any(occurrences.iter().copied(), &result.faults)
    });
    let end = if occurrences.len() > 1 { "last end" } else { "end" };
    for metric in metrics.iter().filter(|metric| is_shown(metric)) {
        let definition = result.catalogue.find(&metric.name);
        let recovery = result.recoveries.iter().find(|own| own.metric.name == metric.name);
        let figure = match definition {
            Some(known) if metric.is_lower_bound && !known.each => unfinished(metric.max),
            _ if metric.max == 0.0 || metric.n == 0 => brief(metric),
            Some(known) if *known == RECOVERY_TIME => brief(metric) + " from the fault's start",
            _ if recovery.is_some_and(|recovery| recovery.is_mostly_boot) => {
                format!("{} from the fault's {end}, mostly while a server boots", brief(metric))
            }
            _ if recovery.is_some() => format!("{} from the fault's {end}", brief(metric)),
            _ => brief(metric),
        };
        let title = definition.map_or(&*metric.name, |known| known.title);
        // That the cause is inferred is said once, below.
        let is_inferred =
            result.metric_caveats.get(&metric.name).is_some_and(|caveat| caveat == UNCONFIRMED);
        let caveat = if is_inferred {
            String::new()
        } else {
            crate::format::caveat_mark(result, &metric.name)
        };
        figures.push(format!("{title}{caveat}: {figure}"));
    }
    let affected =
        |hit: PacketsHit| format!("Packets {}: {}", keyword_of(hit.how), grouped(hit.count));
    let hits = occurrences.iter().filter_map(|fault| fault.packets);
    figures.extend(hits.reduce(|a, b| PacketsHit { count: a.count + b.count, ..a }).map(affected));
    let has_others = result.faults.len() > occurrences.len();
    if has_others && occurrences.iter().any(|fault| fault.is_shared) {
        figures.push("Shared with other faults".into());
    }
    if occurrences.iter().any(|fault| fault.is_inferred) {
        figures.push("Cause inferred from timing".into());
    }
    figures
}

/// Returns the number of other faults that overlap `fault`.
pub(crate) fn overlapping_faults(result: &RunResult, fault: &FaultSpan) -> u64 {
    let overlaps = |other: &&FaultSpan| other.from < fault.until && fault.from < other.until;
    let others = result.faults.iter().filter(overlaps).filter(|other| !std::ptr::eq(*other, fault));
    others.filter(|other| !other.had_no_effect).count() as u64
}

/// Describes the interruptions of the services that were down longest during `fault`, longest first.
pub(crate) fn interruptions(result: &RunResult, fault: &FaultSpan) -> Vec<String> {
    describe_interruptions(result, &|all| all.caused_by(fault, &result.faults))
}

/// Like [`interruptions`], for the periods that `select` returns of each service.
pub(crate) fn describe_interruptions(
    result: &RunResult,
    select: &dyn Fn(&Interruptions) -> Vec<Period>,
) -> Vec<String> {
    let mut services = Vec::new();
    for service in &result.interruptions {
        let periods = select(service);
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
        services.push((length, format!("{}: {text}", one_line(&service.title))));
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
    let end = result.sim_time.as_secs_f64();
    let mut all = Vec::with_capacity(result.faults.len() * 2 + result.notable.len());
    for fault in &result.faults {
        let entry = |at, what| TimelineEntry {
            at,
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
        if fault.until < end {
            all.push(entry(fault.until, fault.end_text() + &figures));
        }
    }
    all.extend(result.notable.iter().map(|event| TimelineEntry {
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
    if result.notable_left_out > 0 {
        let more = grouped(result.notable_left_out);
        out.push_str(&format!("and {more} more host events (use --trace)\n"));
    }
    out
}
