//! Generates `report.html`: the whole run on one page that works offline and follows the system's
//! light or dark theme. The map, the lanes and the message diagram are drawn by the components in
//! `src/web`, which `winstorm view` uses too.

pub mod data;
mod lanes;
mod map;
mod messages;

use super::causes;
use super::chart::{Placement, RenderedChart};
use super::command::{failure_command, replay_command};
use super::format::{
    clock, date, duration, escape, grouped, metric_label_in, pluralize, title_of, value,
};
use super::html::{Html, Markup, td};
use super::summary::{fault_time, missing, verdict_key, verdict_word};
use super::timeline::fault_figures;
use super::{Chart, timeline};
use winstorm_base::SimTime;
use winstorm_scenario::Plan;
use winstorm_scenario::metrics::{Excerpt, Explanation, Metric, Reason, RunResult};

/// The maximum number of timeline rows shown on the page. The file `timeline.txt` contains all
/// rows.
const ENTRIES_MAX: usize = 500;

/// The maximum number of bytes of the scenario text that are shown.
const TEXT_MAX: usize = 200_000;

/// The maximum number of state changes in all lanes together.
const SPANS_MAX: usize = 8_000;

const NEEDS_SCRIPT: &str = "<noscript><p>This diagram needs JavaScript. <code>--trace</code> writes \
                            the same information as text.</p></noscript>";

/// Renders the report page with `charts` embedded. If `plan` is given, the page also shows the
/// lanes, messages and scenario text.
pub fn page(result: &RunResult, plan: Option<&Plan>, charts: &[Chart]) -> String {
    page_with(result, plan, &Vec::from_iter(charts.iter().map(Chart::render)))
}

/// Like [`page`], for charts that are already rendered.
pub(super) fn page_with(
    result: &RunResult,
    plan: Option<&Plan>,
    charts: &[RenderedChart<'_>],
) -> String {
    let RunResult { scenario, seed, digest, .. } = result;
    let begins = match result.epoch_unix_s {
        0 => String::new(),
        epoch => format!(" from {}", date(epoch / 86_400)),
    };
    let (time, events) =
        (duration(result.sim_time.as_secs_f64()), pluralize(result.events, "event"));
    let facts = format!(
        "{scenario} · seed {seed} · {time} simulated{begins} · {events} · digest {digest:016x}"
    );
    let verdict = Some(result.verdict()).filter(|_| !result.is_impact_only());
    let mut page = Html::begin(verdict, title_of(result), &facts, missing(result));
    result.swarm.iter().for_each(|swarm| page.paragraph("soft", &swarm.describe()));
    result.programs.iter().for_each(|program| page.paragraph("soft", &program.to_string()));
    result.warnings.iter().for_each(|warning| page.paragraph("soft", warning));
    result.why.iter().for_each(|why| cause(&mut page, result, why));
    page.links_here();
    page.charts("Overview", charts, Placement::Lead);
    super::impact::section(&mut page, &result.impacts());
    expectations(&mut page, result);
    if let Some(plan) = plan {
        about(&mut page, plan);
        page.heading("Network");
        page.markup("<div id=\"map\"></div><noscript>");
        page.figures(charts, Placement::Network);
        page.markup("</noscript>");
        page.heading("Hosts over time");
        page.markup(&format!("<div id=\"lanes\"></div>{NEEDS_SCRIPT}"));
    }
    faults(&mut page, result);
    plan.iter().for_each(|plan| messages_section(&mut page, result, plan));
    page.charts("Charts", charts, Placement::Charts);
    metrics_section(&mut page, result);
    timeline_section(&mut page, result);
    page.heading("Reproduce this run");
    page.markup(&format!(
        "<p>The same scenario, overrides and seed produce the same run on any computer, with \
         the digest <code>{digest:016x}</code>.</p>\n<pre>{}</pre>",
        escape(&replay_command(result))
    ));
    if let Some(why) = &result.why {
        page.paragraph(
            "",
            "These commands list all causes of the failure, compare this run with the most similar \
             passing run, find when the failure became inevitable, and minimize the scenario:",
        );
        let verbs = ["why", "diff", "when", "shrink"];
        page.lines(&verbs.map(|verb| failure_command(verb, result, &why.failure)).join("\n"));
    }
    if let Some(plan) = plan {
        page.heading("Scenario file");
        page.lines(&plan.text[..plan.text.floor_char_boundary(TEXT_MAX)]);
        page.more(plan.text.len(), TEXT_MAX, "bytes are in the scenario file");
        page.markup(concat!("<style>", include_str!("../generated/report.css"), "</style>"));
        page.markup(concat!("<script>\n", include_str!("../generated/report.js"), "</script>"));
    }
    page.end()
}

/// Appends the place of the message diagram, and the data from which the script draws.
fn messages_section(page: &mut Html, result: &RunResult, plan: &Plan) {
    let end = SimTime::ZERO + result.sim_time;
    let last = Excerpt { from: end, until: end, rows: Vec::new() };
    let excerpts = result.excerpts.iter().chain(result.why.iter().flat_map(|why| &why.excerpts));
    let (messages, first_gap) = data::messages(excerpts.chain([&last]).collect(), plan);
    page.heading("Messages");
    page.markup(&format!("<div id=\"diagram\"></div>{NEEDS_SCRIPT}"));
    if let Some(from) = first_gap.map(|from| from.since(SimTime::ZERO).secs()) {
        let stretch = format!("{from}s..{}s", (from + 60).min(result.sim_time.secs()));
        page.markup(&format!(
            "<p class=\"soft\">This run is large, so messages were recorded only at its start and \
             around faults, steps and the first failure. To see any other period, run <code>{} \
             --messages {stretch} --out DIR</code></p>",
            escape(&replay_command(result))
        ));
    }
    let all = serde_json::json!([data::picture(result, plan, SPANS_MAX), messages]).to_string();
    // Escape `<`, so that no text can close the script element.
    let all = all.replace('<', "\\u003c");
    page.markup(&format!("<script id=\"data\" type=\"application/json\">{all}</script>"));
}

/// Returns a link to the given time in the message diagram.
fn link(seconds: f64, more: &str, text: &str) -> String {
    format!("<a href=\"#messages\" data-at=\"{seconds}\"{more}>{}</a>", escape(text))
}

/// Returns a table cell with a time that links to the message diagram.
fn time_cell(seconds: f64, more: &str, text: &str) -> Markup {
    Markup(format!("<td class=\"t\">{}</td>", link(seconds, more, text)))
}

fn cause(page: &mut Html, result: &RunResult, why: &Explanation) {
    let row = |it: &Reason| {
        let time = time_cell(it.at.as_secs_f64(), "", &it.at.to_string());
        time + td("t", &it.who) + td("", &it.description)
    };
    let (title, detail) = (escape(&why.failure.title()), escape(&why.failure.describe()));
    page.markup(&format!(
        "<section class=\"card\" id=\"cause\"><b class=\"fail\">{title}</b>: {detail}"
    ));
    if let Some(statement) = causes::missing_mechanism(why) {
        page.paragraph("soft", statement);
    }
    for cause in &why.findings.causes {
        let (code, summary) = (escape(cause.code), escape(&cause.summary));
        page.markup(&format!("<p data-cause=\"{code}\"><b>{summary}</b></p>"));
    }
    let details = causes::details(why, usize::MAX);
    if !details.is_empty() {
        page.table(&[], details.iter().map(|(label, text)| td("t", label) + td("", text)));
    }
    if let Some((effect, options)) = causes::fix_lines(result, why) {
        page.paragraph("", &effect);
        page.lines(&options);
    }
    page.markup("<h3>Most relevant events, latest first</h3>");
    page.table(&[], why.brief.iter().map(row));
    why.warnings.iter().for_each(|warning| page.paragraph("soft", warning));
    page.markup("<details><summary>Show the full chain of causes</summary>");
    page.table(&[], why.chain.iter().map(row));
    page.markup("</details></section><br>");
}

/// Appends the description from the opening comment of the scenario file.
fn about(page: &mut Html, plan: &Plan) {
    page.heading("About this scenario");
    page.paragraph(
        "soft",
        "This page reports one run of a network simulated by winstorm. The seed determines every \
         random choice in the run.",
    );
    for lines in plan.opening_comment.split(String::is_empty).filter(|lines| !lines.is_empty()) {
        if lines.iter().any(|line| line.starts_with([' ', '-'])) {
            page.lines(&lines.join("\n"));
            continue;
        }
        // Text between backticks is code.
        let mark = |(n, it): (usize, &str)| {
            if n % 2 == 1 { format!("<code>{it}</code>") } else { it.into() }
        };
        let text: String = escape(&lines.join(" ")).split('`').enumerate().map(mark).collect();
        page.markup(&format!("<p>{text}</p>"));
    }
}

fn expectations(page: &mut Html, result: &RunResult) {
    page.heading("Expectations");
    if result.expectations.is_empty() {
        return page.paragraph(
            "",
            "The scenario has no expectations, so the verdict means only that the run completed.",
        );
    }
    let rows = result.expectations.iter().map(|e| {
        let class = format!("t verdict {}", verdict_key(e.verdict));
        let there =
            e.violation.iter().map(|it| format!(" {}", link(it.at.as_secs_f64(), "", "messages")));
        let detail =
            Markup(format!("<td>{}{}</td>", escape(&e.describe()), there.collect::<String>()));
        td(&class, verdict_word(e.verdict)) + td("", e.title()) + detail
    });
    page.table(&[], rows);
}

fn faults(page: &mut Html, result: &RunResult) {
    if result.faults.is_empty() {
        return;
    }
    page.heading("Faults and their impact");
    if result.faults.len() > 1 {
        page.paragraph(
            "soft",
            "Each row counts the problems during a fault and the lookups that failed in the hour \
             after it, whatever their cause. Two faults can therefore show the same damage.",
        );
    }
    let rows = result.faults.iter().zip(result.fault_metrics()).take(ENTRIES_MAX).map(
        |(fault, metrics)| {
            let figures = fault_figures(result, fault, &metrics).join(" · ");
            let data =
                format!(" data-until=\"{}\" data-hit=\"{}\"", fault.until, escape(&fault.hit));
            let time = time_cell(fault.from, &data, &fault_time(fault, result));
            time + td("", fault.title()) + td("", figures)
        },
    );
    page.long_list(rows);
    page.more(result.faults.len(), ENTRIES_MAX, "faults are listed in timeline.txt");
}

fn metrics_section(page: &mut Html, result: &RunResult) {
    if result.metrics.is_empty() {
        return;
    }
    page.heading("Metrics");
    let row = |m: &Metric| {
        td("", metric_label_in(result, &m.name)) + Markup::from_iter(cells(m).map(|it| td("n", it)))
    };
    let head = ["metric", "#values", "#min", "#median", "#p90", "#p99", "#max"];
    page.table(&head, result.metrics.iter().map(row));
}

fn cells(m: &Metric) -> [String; 6] {
    let figure = |v: f64| if m.n == 0 { "-".to_string() } else { value(v, &m.unit) };
    let [min, p50, p90, p99] = if m.n == 1 {
        [const { String::new() }; 4] // A single value has no distribution.
    } else {
        [m.min, m.p50, m.p90, m.p99].map(figure)
    };
    [
        grouped(m.n),
        min,
        p50,
        p90,
        p99,
        if m.n == 0 { "-".into() } else { super::summary::maximum(m) },
    ]
}

fn timeline_section(page: &mut Html, result: &RunResult) {
    let entries = timeline::entries(result);
    if entries.is_empty() {
        return;
    }
    page.heading("Timeline");
    let rows = entries.iter().take(ENTRIES_MAX).map(|e| {
        let class = match (e.fault, e.step) {
            (true, _) => "t fail",
            (_, true) => "t open",
            _ => "t",
        };
        time_cell(e.at, "", &clock(e.at)) + td(class, &e.who) + td("", &e.what)
    });
    page.long_list(rows);
    page.more(entries.len(), ENTRIES_MAX, "events are listed in timeline.txt");
    page.more(result.notable_left_out as usize, 0, "events are shown only by --trace");
}
