//! The timeline of a run: faults, steps and notable events, one per line, in chronological order.
//! The text file, the page, the summary and the JSON all use these entries.

use super::format::{clock, date, grouped, pluralize};
use super::summary::brief;
use serde::Serialize;
use winstorm_base::SortedMap;
use winstorm_scenario::metrics::{EventOrigin, FaultSpan, Metric, RunResult};

/// An entry of the timeline.
#[derive(Clone, PartialEq, Debug, Serialize)]
pub(super) struct TimelineEntry {
    /// Seconds since the start of the run.
    #[serde(rename = "at_s")]
    pub(super) at: f64,
    /// The host, link or fault concerned.
    pub(super) who: String,
    /// The description of the event.
    pub(super) what: String,
    /// Whether the entry is the start or end of a fault.
    pub(super) fault: bool,
    /// Whether the entry is an action of an operator or user.
    pub(super) step: bool,
}

/// Returns the metrics of each fault occurrence in `result.faults`. Each occurrence of a repeating
/// fault is measured separately.
pub(super) fn fault_metrics(result: &RunResult) -> Vec<Vec<&Metric>> {
    let mut by_label: SortedMap<&str, Vec<&Metric>> = SortedMap::new();
    for metric in &result.metrics {
        if let Some((label, _)) =
            metric.name.strip_prefix("fault.").and_then(|it| it.rsplit_once('.'))
        {
            by_label.entry(label).or_default().push(metric);
        }
    }
    let mut occurrences: SortedMap<String, usize> = SortedMap::new();
    let of = |fault: &FaultSpan| {
        let slug = fault.slug();
        let nth = *occurrences.entry(slug.clone()).and_modify(|n| *n += 1).or_insert(1);
        let numbered = by_label.remove(format!("{slug}.{nth}").as_str());
        numbered.or_else(|| by_label.remove(slug.as_str())).unwrap_or_default()
    };
    result.faults.iter().map(of).collect()
}

/// Formats all metrics and the packet count of the fault occurrence `result.faults[place]`.
pub(super) fn fault_figures(result: &RunResult, place: usize) -> Vec<String> {
    let mut metrics = fault_metrics(result).swap_remove(place);
    metrics.retain(|metric| metric.max > 0.0 || !metric.name.ends_with(".not_recovered"));
    describe_cost(result, &result.faults[place], &metrics)
}

/// Formats `metrics`, which belong to `fault`, followed by the fault's packet count.
pub(super) fn describe_cost(
    result: &RunResult,
    fault: &FaultSpan,
    metrics: &[&Metric],
) -> Vec<String> {
    let figure = |metric: &&Metric| {
        let title = result.catalogue.find(&metric.name).map_or(&*metric.name, |it| it.title);
        format!("{title}: {}", brief(metric))
    };
    metrics.iter().map(figure).chain(packets(fault)).collect()
}

/// Describes how many packets a fault dropped, delayed or duplicated, as in `12 packets dropped`.
fn packets(fault: &FaultSpan) -> Option<String> {
    fault.packets.map(|hit| format!("{} {}", pluralize(hit.count, "packet"), hit.how))
}

/// Returns the faults and notable events in chronological order. Simultaneous entries keep the
/// order of the run, with faults first.
pub(super) fn entries(result: &RunResult) -> Vec<TimelineEntry> {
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
    all.extend(result.notable.iter().map(|e| TimelineEntry {
        at: e.at.as_secs_f64(),
        who: e.who.clone(),
        what: e.what.clone(),
        fault: false,
        step: e.by == EventOrigin::Step,
    }));
    all.sort_by(|a, b| a.at.total_cmp(&b.at));
    all
}

/// Formats the timeline as text, in columns for the time, actor and description.
pub fn timeline(result: &RunResult) -> String {
    let all = entries(result);
    let times: Vec<String> = all.iter().map(|e| clock(e.at)).collect();
    let time_column = times.iter().map(|t| t.chars().count()).max().unwrap_or(0);
    let who_column = all.iter().map(|e| e.who.chars().count()).max().unwrap_or(0).min(24);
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
