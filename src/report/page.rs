//! `report.html`: the whole run on one page that opens offline, without script, light or dark as the reader's
//! system is.

use super::Chart;
use super::command::again;
use super::format::{called_in, clock, date, duration, escape, grouped, so_many, title_of, value};
use super::html::{Html, td};
use super::summary::{fault_time, missing, verdict_key, verdict_word};
use super::timeline::{self, fault_figures};
use crate::measure::{Measure, RunResult};

/// More rows of the timeline than this are in `timeline.txt`.
const ENTRIES_MAX: usize = 500;

/// The page. `charts` are drawn into it.
pub fn page(result: &RunResult, charts: &[Chart]) -> String {
    let RunResult { scenario, seed, digest, .. } = result;
    let begins = match result.epoch_unix_s {
        0 => String::new(),
        epoch => format!(" from {}", date(epoch / 86_400)),
    };
    let (time, events) = (duration(result.sim_time.as_secs_f64()), so_many(result.events, "event"));
    let facts = format!(
        "{scenario} · seed {seed} · {time} simulated{begins} · {events} · digest {digest:016x}"
    );
    let mut page = Html::begin(result.verdict(), title_of(result), &facts, missing(result));
    expectations(&mut page, result);
    faults(&mut page, result);
    page.charts(charts);
    measures(&mut page, result);
    story(&mut page, result);
    page.heading("Run it again");
    page.markup(&format!(
        "<p>The same scenario, overrides and seed give the same history on any machine: the digest must \
         read <code>{digest:016x}</code>.</p>\n<pre>{}</pre>", escape(&again(result))));
    page.end()
}

fn expectations(page: &mut Html, result: &RunResult) {
    page.heading("Expectations");
    if result.expectations.is_empty() {
        return page.paragraph("", "None in this scenario: the verdict says only that it ran.");
    }
    let rows = result.expectations.iter().map(|e| {
        let class = format!("t verdict {}", verdict_key(e.verdict));
        [td(&class, verdict_word(e.verdict)), td("", e.title()), td("", &e.detail)]
    });
    page.table(&[], rows);
}

fn faults(page: &mut Html, result: &RunResult) {
    if result.faults.is_empty() {
        return;
    }
    page.heading("Faults");
    let rows = result.faults.iter().take(ENTRIES_MAX).enumerate().map(|(i, fault)| {
        let figures = fault_figures(result, i).join(" · ");
        [td("t", fault_time(fault, result)), td("", fault.title()), td("", figures)]
    });
    page.table(&[], rows);
    page.more(result.faults.len(), ENTRIES_MAX, "in timeline.txt");
}

fn measures(page: &mut Html, result: &RunResult) {
    if result.measures.is_empty() {
        return;
    }
    page.heading("Measures");
    let row = |m: &Measure| {
        [td("", called_in(result, &m.name)), cells(m).map(|cell| td("n", cell)).concat()]
    };
    let head = ["measure", "#values", "#min", "#median", "#p90", "#p99", "#max"];
    page.table(&head, result.measures.iter().map(row));
}

fn cells(m: &Measure) -> [String; 6] {
    let figure = |v: f64| if m.n == 0 { "-".to_string() } else { value(v, &m.unit) };
    let [min, p50, p90, p99] = if m.n == 1 {
        [const { String::new() }; 4] // one value has no distribution
    } else {
        [m.min, m.p50, m.p90, m.p99].map(figure)
    };
    [grouped(m.n), min, p50, p90, p99, figure(m.max)]
}

fn story(page: &mut Html, result: &RunResult) {
    let entries = timeline::entries(result);
    if entries.is_empty() {
        return;
    }
    page.heading("What happened");
    let rows = entries.iter().take(ENTRIES_MAX).map(|e| {
        let class = match (e.fault, e.step) {
            (true, _) => "fail",
            (_, true) => "open",
            _ => "",
        };
        [td("t", clock(e.at)), td(class, &e.who), td("", &e.what)]
    });
    page.table(&[], rows);
    page.more(entries.len(), ENTRIES_MAX, "in timeline.txt");
    page.more(result.notable_left_out as usize, 0, "moments, which --trace has");
}
