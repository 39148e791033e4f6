//! Generates `report.html`: the whole run on one page that works offline and follows the system's
//! light or dark theme. The map, the lanes and the message diagram are drawn by the components in
//! `src/tools/web`, which `winstorm view` uses too.

pub mod data;
mod lanes;
mod messages;
mod opening;

use super::document::{Document, Text, row};
use super::format::{date, escape, pluralize};
use super::limits::PAGE;
use super::style::Paint;
use super::{Chart, sections::timeline};
use crate::charts::chart::{Placement, RenderedChart, figures};
use crate::sections::summary::{self, SummaryExtras};
use crate::sections::{causes, diagnosis};
use winstorm_base::SimTime;
use winstorm_results::command::{command_line, failure_command, replay_command};
use winstorm_results::json::compact;
use winstorm_scenario::Plan;
use winstorm_scenario::metrics::{Excerpt, RunResult};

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
pub(crate) fn page_with(
    result: &RunResult,
    plan: Option<&Plan>,
    charts: &[RenderedChart<'_>],
) -> String {
    let [lead, waits] = [Placement::Lead, Placement::Waits].map(|place| figures(charts, place));
    let extras = SummaryExtras::default();
    let mut page = summary::document(result, &extras, &summary::Figures { lead, waits }, PAGE);
    if let Some(plan) = plan {
        about(&mut page, plan);
        page.section("network");
        page.markup("<div id=\"map\"></div><noscript>");
        page.figures(&figures(charts, Placement::Network));
        page.markup("</noscript>");
        page.section("hosts over time");
        page.markup(&format!("<div id=\"lanes\"></div>{NEEDS_SCRIPT}"));
        messages_section(&mut page, result, plan);
    }
    timeline_section(&mut page, result);
    reproduction(&mut page, result);
    page.fold(true);
    page.section("more charts");
    page.figures(&figures(charts, Placement::Charts));
    if let Some(why) = &result.why {
        page.section("the full chain of causes");
        causes::events(&mut page, &why.chain);
    }
    if let Some(plan) = plan {
        page.section("scenario file");
        page.lines(&plan.text[..plan.text.floor_char_boundary(TEXT_MAX)]);
        page.more(plan.text.len(), TEXT_MAX, " bytes in the scenario file");
        page.gap();
        page.markup(concat!("<style>", include_str!("../generated/report.css"), "</style>"));
        page.markup(concat!("<script>\n", include_str!("../generated/report.js"), "</script>"));
    }
    page.html()
}

fn reproduction(page: &mut Document, result: &RunResult) {
    page.section("reproduce this run");
    page.paragraph(format!(
        "With winstorm {}, the same scenario, overrides and seed give the same {} on any computer. \
         This command repeats the run in the folder of this page, and checks its digest:",
        result.build,
        pluralize(result.events, "event")
    ));
    page.paragraph(Text::code(command_line("run", &[".".into()])));
    page.paragraph("These commands use the original scenario file:");
    page.labelled("rerun", Text::code(replay_command(result)));
    if let Some(why) = &result.why {
        page.labelled("cause", Text::code(failure_command("why", result, &why.failure)));
        diagnosis::further_commands(page, result, &why.failure);
    }
}

/// Appends the place of the message diagram, and the data from which the script draws.
fn messages_section(page: &mut Document, result: &RunResult, plan: &Plan) {
    let end = SimTime::ZERO + result.sim_time;
    let last = Excerpt { from: end, until: end, rows: Vec::new() };
    let excerpts =
        result.charts.excerpts.iter().chain(result.why.iter().flat_map(|why| &why.excerpts));
    let (messages, first_gap) = data::messages(excerpts.chain([&last]).collect(), plan);
    page.section("messages");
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
    let picture = data::picture(result, plan, SPANS_MAX, None);
    let all = compact(&(picture, messages));
    // Escape `<`, so that no text can close the script element.
    let all = all.replace('<', "\\u003c");
    page.markup(&format!("<script id=\"data\" type=\"application/json\">{all}</script>"));
}

/// Appends the description from the opening comment of the scenario file.
fn about(page: &mut Document, plan: &Plan) {
    page.section("about this scenario");
    page.paragraph(Paint::Dim.text(
        "This page reports one run of a network simulated by winstorm. The seed determines every \
         random choice in the run.",
    ));
    for lines in plan.opening_comment.split(String::is_empty).filter(|lines| !lines.is_empty()) {
        if lines.iter().any(|line| line.starts_with([' ', '-'])) {
            page.lines(&lines.join("\n"));
            continue;
        }
        // Text between backticks is code.
        let mark = |(index, part): (usize, &str)| {
            if index % 2 == 1 { format!("<code>{part}</code>") } else { part.into() }
        };
        let text: String = escape(&lines.join(" ")).split('`').enumerate().map(mark).collect();
        page.markup(&format!("<p>{text}</p>"));
    }
}

fn timeline_section(page: &mut Document, result: &RunResult) {
    let entries = timeline::entries(result);
    page.section("timeline");
    if result.epoch_unix_s > 0 && !entries.is_empty() {
        page.paragraph(
            Paint::Dim.text(format!("The run starts on {}.", date(result.epoch_unix_s / 86_400))),
        );
    }
    for entry in entries.iter().take(ENTRIES_MAX) {
        let who = match (entry.fault, entry.step) {
            (true, _) => Paint::Bad.text(&entry.who),
            (_, true) => Paint::Open.text(&entry.who),
            _ => Text::from(&entry.who),
        };
        page.item(row![crate::sections::wording::time(entry.at), who, &entry.what]);
    }
    page.more(entries.len(), ENTRIES_MAX, " events in timeline.txt");
    page.more(result.timeline.notable_left_out as usize, 0, " events that only --trace shows");
}
