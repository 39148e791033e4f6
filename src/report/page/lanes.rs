//! Draws the timeline lanes of a report page, with faults, steps and failures marked above them.

use crate::format::{clock, escape, grouped};
use crate::html::Html;
use winstorm_scenario::metrics::{EventOrigin, LaneTone, RunResult, TimeLane};

/// The maximum number of bars on the page, divided equally among the lanes. If a lane has more
/// changes than its share, the remainder is drawn as a single bar whose label says how many changes
/// were omitted.
const BARS_MAX: usize = 8_000;
/// The maximum number of faults that are marked above the lanes. The same limit applies separately
/// to steps.
const MARKS_MAX: usize = 500;
const FAULT_ROWS: usize = 6;
/// The maximum number of bars that a lane's accessible label describes.
const DESCRIBED_MAX: usize = 12;

/// The CSS class and the legend text of each tone.
const TONES: [(LaneTone, &str, &str); 7] = [
    (LaneTone::Off, "off", "off, or without an owner"),
    (LaneTone::Booting, "booting", "starting or stopping"),
    (LaneTone::On, "on", "running"),
    (LaneTone::Serving, "serving", "serving"),
    (LaneTone::FailedOver, "failed-over", "failed over"),
    (LaneTone::Diverged, "diverged", "databases differ"),
    (LaneTone::Troubled, "in-trouble", "lookups fail, or another problem"),
];

pub(super) fn lanes(page: &mut Html, result: &RunResult, hosts: usize) {
    let end = result.sim_time.as_secs_f64().max(1e-9);
    page.heading("Hosts over time");
    let legend =
        TONES.map(|(_, class, text)| format!("<span class=\"chip {class}\">{text}</span>"));
    page.markup(&format!("<p>{}</p>", legend.join(" ")));
    page.markup(include_str!("lanes.html").trim_end());
    page.markup(
        "<div id=\"lanes\" class=\"wide\" tabindex=\"0\" role=\"group\" aria-label=\"lanes\"><div>",
    );
    page.markup("<div class=\"lane\" aria-hidden=\"true\"><b></b><div id=\"axis\"></div></div>");
    for (name, marks) in marks(result, end).into_iter().filter(|(_, marks)| !marks.is_empty()) {
        page.markup(&format!("<div class=\"lane\"><b>{name}</b><div>{marks}</div></div>"));
    }
    result.lanes.iter().for_each(|one| page.markup(&lane(one, end, BARS_MAX / result.lanes.len())));
    page.markup("</div></div>");
    let drawn = result.lanes.iter().filter(|lane| lane.host.is_some()).count();
    let rest = "hosts are not shown. Lanes are drawn for servers, for hosts that a fault hit, and for \
                the first few hosts of each group";
    page.more(hosts, drawn, rest);
    result.activity.omissions.iter().for_each(|omission| page.paragraph("soft", omission));
    page.more(result.faults.len(), MARKS_MAX, "faults are not shown");
}

/// Returns the HTML attributes that position an element at its time span.
fn placed(class: &str, (from, until): (f64, f64), end: f64, description: &str) -> String {
    let (left, width, title) =
        (from / end * 100.0, (until - from) / end * 100.0, escape(description));
    format!(
        "class=\"{class}\" style=\"left:{left:.4}%;width:{width:.4}%\" data-at=\"{from}\" \
         title=\"{}: {title}\"",
        clock(from)
    )
}

fn marks(result: &RunResult, end: f64) -> Vec<(&'static str, String)> {
    let mark = |class, span, description: &str| {
        format!("<a href=\"#messages\" {}></a>", placed(class, span, end, description))
    };
    let mut rows = vec![(f64::MIN, String::new()); FAULT_ROWS];
    for fault in result.faults.iter().take(MARKS_MAX) {
        let (span, title) = ((fault.from, fault.until), fault.title());
        match rows.iter_mut().find(|(free_from, _)| *free_from <= fault.from) {
            Some((free_from, row)) => {
                *free_from = fault.until;
                let (place, title) = (placed("hit", span, end, &title), escape(&title));
                *row += &format!("<a href=\"#messages\" {place}><span>{title}</span></a>");
            }
            None => rows[FAULT_ROWS - 1].1 += &mark("hit", (fault.from, fault.from), &title),
        }
    }
    let at = |seconds: f64| (seconds, seconds);
    let steps =
        result.notable.iter().filter(|moment| moment.by == EventOrigin::Step).take(MARKS_MAX);
    let steps = steps.map(|step| mark("step", at(step.at.as_secs_f64()), &step.what));
    let failures = result.expectations.iter().filter_map(|one| {
        Some(mark("broken", at(one.violation.as_ref()?.at.as_secs_f64()), &one.title()))
    });
    let faults =
        rows.into_iter().enumerate().map(|(n, (_, row))| (if n == 0 { "faults" } else { "" }, row));
    let others = [("failures", failures.collect()), ("steps", steps.collect())];
    others.into_iter().chain(faults).collect()
}

fn lane(lane: &TimeLane, end: f64, bars_max: usize) -> String {
    let ends = lane.spans.iter().skip(1).map(|span| span.0.as_secs_f64()).chain([end]);
    let bar = |class, span, text: &str| {
        format!("<i {}><span>{}</span></i>", placed(class, span, end, text), escape(text))
    };
    let mut bars = String::new();
    for ((from, tone, description), until) in lane.spans.iter().zip(ends).take(bars_max) {
        let (_, class, _) = *TONES.iter().find(|it| it.0 == *tone).expect("every tone has a class");
        bars += &bar(class, (from.as_secs_f64(), until), description);
    }
    if let Some((from, ..)) = lane.spans.get(bars_max) {
        let more = grouped((lane.spans.len() - bars_max) as u64);
        let text = format!("{more} more changes are not shown");
        bars += &bar("", (from.as_secs_f64(), end), &text);
    }
    let spans = lane.spans.iter().take(DESCRIBED_MAX);
    let summary = spans.map(|(from, _, text)| format!("from {} {text}", clock(from.as_secs_f64())));
    let (name, summary) = (escape(&lane.name), escape(&Vec::from_iter(summary).join("; ")));
    let (host, label) = match lane.host {
        Some(host) => {
            (format!(" data-host=\"{}\"", host.0), format!("<a href=\"#messages\">{name}</a>"))
        }
        None => (String::new(), name.clone()),
    };
    format!(
        "<div class=\"lane\"{host}><b title=\"{name}\">{label}</b><div role=\"img\" \
         aria-label=\"{name}: {summary}\">{bars}</div></div>"
    )
}
