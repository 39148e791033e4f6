//! The report on a run: the verdict, the headline figures, the expectations, the cost of each fault and
//! the metrics. The short summary, the full summary and the page differ only in their [`Limits`], and in
//! the pictures that a page adds.
//!
//! [`document`] fixes the order of the sections, [`selection`] decides which items each one lists, and the
//! other functions here word them. A section that stays empty is not rendered, so a function may start
//! one without knowing whether it has content.

use super::blame::FaultFigure;
use super::selection::{self, ShownFaults, ShownMetrics, is_headline};
use super::timeline::{self, fault_figures};
use super::wording::{brief, count_verdicts, fault_time, mark, maximum, time};
use super::{blame, causes, caveats, clients, disputes, headline, impact, waits};
use crate::document::{Column, Document, Figure, Row, Text, TextKind, row};
use crate::format::{clock, duration, grouped, metric_label_in, pluralize, title_of, value};
use crate::limits::{Limits, fit, lines_shown};
use crate::style::{Paint, Style};
use std::path::PathBuf;
use winstorm_results::command::{failure_command, replay_command};
use winstorm_scenario::metrics::{ExpectationResult, FaultSpan, Metric, RunResult, Verdict};

/// Information for the summary that is not part of the result.
#[derive(Clone, Default, Debug)]
pub struct SummaryExtras {
    /// The wall time of the run, in seconds.
    pub wall_s: Option<f64>,
    /// The files that were written, if any.
    pub files: Vec<PathBuf>,
    /// The commands that execute the missing runs of a sweep.
    pub resume_commands: Vec<String>,
    /// Whether to print the full summary instead of the short one, which has about 30 lines.
    pub verbose: bool,
    /// Whether to write Markdown instead of text for a terminal.
    pub is_markdown: bool,
    /// The metrics that the report on a sweep is about, by name, by title, or by a prefix followed by `*`.
    /// If there are none, the report chooses the most important ones.
    pub metrics: Vec<String>,
}

impl SummaryExtras {
    pub(crate) fn render(&self, document: &Document, style: Style) -> String {
        if self.is_markdown { document.markdown() } else { document.terminal(style) }
    }

    /// Returns text such as ` in 3 s`, or nothing if the wall time is not known.
    pub(crate) fn in_wall_time(&self) -> String {
        self.wall_s.map(|seconds| format!(" in {}", duration(seconds))).unwrap_or_default()
    }
}

/// The pictures that a page shows among the sections of the summary.
#[derive(Default)]
pub(crate) struct Figures<'a> {
    /// The charts that follow the headline figures.
    pub lead: Vec<Figure<'a>>,
    /// The bar of the waits.
    pub waits: Vec<Figure<'a>>,
}

/// Returns the summary of a run, with a trailing newline.
pub fn text(result: &RunResult, extras: &SummaryExtras, style: Style) -> String {
    let document = fit(extras.verbose, style, |limits| {
        let mut out = document(result, extras, &Figures::default(), limits);
        footer(&mut out, result, extras);
        out
    });
    extras.render(&document, style)
}

/// Returns only the part of a run's summary that says what breaks.
pub fn impact_text(result: &RunResult, verbose: bool, style: Style) -> String {
    let impacts = result.impacts();
    let document = fit(verbose, style, |limits| {
        let mut out = Document::new(None, "", Vec::new());
        impact::health(&mut out, &impacts);
        impact::sections(&mut out, &impacts, limits);
        out
    });
    document.terminal_body(style)
}

/// Returns the sections that the summaries and the page of a run have in common. Only a page has `figures`.
pub(crate) fn document(
    result: &RunResult,
    extras: &SummaryExtras,
    figures: &Figures<'_>,
    limits: Limits,
) -> Document {
    let facts = vec![
        format!("seed {}", result.seed),
        format!("{} simulated{}", duration(result.sim_time.as_secs_f64()), extras.in_wall_time()),
        format!("digest {:016x} (the same whenever this run is repeated)", result.digest),
    ];
    let impacts = result.impacts();

    // The opening has no heading, so all of it must be added before the first section begins.
    let mut out = Document::new(result.stated_verdict(), title_of(result), facts);
    for line in headline::lines(result) {
        out.headline(line);
    }
    if let Some(explanation) = headline::explanation(result) {
        out.paragraph(explanation);
    }
    // Whatever limits the headline figures follows them at once, before a chart can push it out of sight.
    caveats::paragraphs(&mut out, &result.doubts.caveats, limits.verbose);
    impact::health(&mut out, &impacts);
    interruption_warning(&mut out, result);
    out.figures(&figures.lead);
    if let Some(swarm) = &result.swarm {
        out.paragraph(swarm.describe());
    }
    for program in &result.programs {
        out.paragraph(program.to_string());
    }

    // The outcome comes before the course of the run. The clients' outages break down the headline, and
    // the causes refer to a failure in the list of expectations.
    clients::section(&mut out, result, limits);
    expectations(&mut out, result, limits);
    failure_causes(&mut out, result, limits);
    if limits.is_page {
        if let Some(path) = result.critical_path() {
            let causes = result.why.as_ref().map_or(&[][..], |why| &why.findings.causes);
            waits::section(&mut out, path, causes, &figures.waits, limits.verbose);
        }
        if let Some(why) = &result.why {
            causes::relevant_events(&mut out, why);
        }
    }
    out.section("warnings");
    for warning in &result.warnings {
        out.paragraph(warning);
    }
    disputes::section(&mut out, result, limits);

    // Faults come before metrics, because the metrics leave out what is shown with a fault.
    storms(&mut out, result, limits);
    let stated = faults(&mut out, result, limits);
    steps(&mut out, result, limits);
    out.fold(true);
    if selection::has_metrics(result, limits) {
        if limits.verbose {
            all_metrics(&mut out, result, limits);
        } else {
            key_metrics(&mut out, result, &stated, limits);
        }
    }
    out.fold(false);
    impact::sections(&mut out, &impacts, limits);
    out
}

fn interruption_warning(out: &mut Document, result: &RunResult) {
    if result.missing.is_zero() {
        return;
    }
    let at = clock(result.sim_time.as_secs_f64());
    let rest = duration(result.missing.as_secs_f64());
    let warning = format!("interrupted at {at}: the results do not cover the remaining {rest}");
    out.paragraph(Paint::Open.text(warning));
}

fn failure_causes(out: &mut Document, result: &RunResult, limits: Limits) {
    let Some(why) = &result.why else { return };
    out.section_with("why", &why.failure.title());
    if let Some(needed) = blame::needed_briefly(result, why) {
        out.paragraph(needed);
    }
    causes::describe(out, why, limits.is_page);
    causes::fix(out, result, why, limits.verbose);
}

/// Appends the files that were written, and the commands with which to go on.
fn footer(out: &mut Document, result: &RunResult, extras: &SummaryExtras) {
    out.gap();
    files(out, extras);
    if !extras.verbose {
        let mut hint = String::from("add --verbose for the full summary");
        if extras.files.is_empty() {
            hint += ", or --out DIR for a report with charts";
        }
        let failures =
            result.expectations.iter().filter(|expectation| expectation.verdict == Verdict::Fail);
        if result.why.is_some() && failures.count() > 1 {
            hint += "; `why --failure TEXT` explains another failure";
        }
        out.labelled("hint", hint);
    }
    if let Some(why) = &result.why {
        out.labelled("cause", Text::code(failure_command("why", result, &why.failure)));
    }
    out.labelled("rerun", Text::code(replay_command(result)));
}

fn expectations(out: &mut Document, result: &RunResult, limits: Limits) {
    let expectations = &result.expectations;
    if expectations.is_empty() {
        return;
    }
    if limits.verbose {
        out.section("expectations");
    } else {
        let verdicts = Vec::from_iter(expectations.iter().map(|expectation| expectation.verdict));
        out.section_with("expectations", &count_verdicts(&verdicts));
    }
    // Omitted passes need no line, because the heading counts them.
    let mut rows = Vec::new();
    for (index, expectation) in selection::expectations(result, limits).into_iter().enumerate() {
        let has_room = index < limits.failures || expectation.verdict == Verdict::Pass;
        rows.push(expectation_row(
            result,
            expectation,
            has_room && selection::has_detail(expectation, limits),
        ));
    }
    out.list(rows);
}

fn expectation_row(result: &RunResult, expectation: &ExpectationResult, is_detailed: bool) -> Row {
    let mut title = Text::from(expectation.title());
    if let Some(violation) = &expectation.violation {
        title.kind = TextKind::Time(violation.at.as_secs_f64());
    }
    let detail = Some(caveats::describe(expectation, &result.doubts.caveats))
        .filter(|detail| is_detailed && !detail.is_empty());
    row![mark(expectation.verdict), title].and(detail)
}

fn storms(out: &mut Document, result: &RunResult, limits: Limits) {
    // The short summary lists the storms only to explain a headline figure.
    if !limits.verbose && headline::of_storm(result).is_none() {
        return;
    }
    out.section("storms");
    for storm in result.timeline.storms.iter().take(limits.faults) {
        let hosts = pluralize(storm.hosts as u64, "host");
        let within = duration(storm.within.as_secs_f64());
        out.item(row![
            time(storm.from.as_secs_f64()),
            format!("{}: {hosts} powered on within {within}", storm.name)
        ]);
    }
    out.more(result.timeline.storms.len(), limits.faults, "");
}

/// Appends the faults, and returns the names of the metrics whose values their rows state.
fn faults(out: &mut Document, result: &RunResult, limits: Limits) -> Vec<String> {
    let mut stated = Vec::new();
    let metrics = result.fault_metrics();
    let ShownFaults { shown, omitted, are_costliest } = selection::faults(result, &metrics, limits);
    out.section(if are_costliest { "costliest faults" } else { "faults" });
    let rows = shown.iter().map(|occurrences| {
        let spans = Vec::from_iter(occurrences.iter().map(|&index| &result.faults[index]));
        let own = metrics[occurrences[0]].iter().copied();
        let own = own.filter(|metric| limits.verbose || selection::is_key_metric(result, metric));
        let mut figures = fault_figures(result, &spans, own);
        // Among several faults, a row must tell to which one a figure belongs.
        if !limits.verbose && shown.len() + omitted.len() == 1 {
            refer_to_opening(result, &spans[0].name, &mut figures);
        }
        stated.extend(figures.iter().filter_map(|own| own.metric.clone()));
        fault_row(result, &spans, figures)
    });
    out.list(rows.collect());

    let ineffective =
        omitted.iter().filter(|own| own.iter().all(|&index| result.faults[index].had_no_effect));
    let rest = match ineffective.count() {
        0 => String::new(),
        count => format!(", of which {count} had no effect"),
    };
    out.more(shown.len() + omitted.len(), shown.len(), &rest);
    blame::omission(out, result);
    stated
}

/// Replaces the `figures` of `fault` that the headlines or the table of clients state, by one reference.
fn refer_to_opening(result: &RunResult, fault: &str, figures: &mut Vec<FaultFigure>) {
    let worst = result.account.headlines.iter().filter_map(|own| result.account.incident_of(own));
    let alike = |title| result.account.incidents.iter().filter(move |own| &own.title == title);
    let charged = Vec::from_iter(worst.flat_map(|of| alike(&of.title)).map(|of| of.charges(fault)));
    let is_stated = |name: &String| {
        is_headline(result, name)
            || result.measured.clients.iter().any(|kind| kind.outage_metric == *name)
    };
    // If the fault caused only some of the harm in the headlines, its row must say which.
    if !(charged.contains(&true) && charged.contains(&false)) {
        figures.retain(|own| !own.metric.as_ref().is_some_and(is_stated));
        let text = "Caused the harm in the headline".into();
        figures.splice(..0, charged.contains(&true).then_some(FaultFigure { text, metric: None }));
    }
}

/// Returns the row of a fault with these `occurrences`.
fn fault_row(result: &RunResult, occurrences: &[&FaultSpan], figures: Vec<FaultFigure>) -> Row {
    let figures = Vec::from_iter(figures.into_iter().map(|figure| figure.text));
    let fault = blame::whole_fault(occurrences.iter().copied());
    let mut title = fault.title();
    if occurrences.len() > 1 {
        title += &format!(", {}", pluralize(occurrences.len() as u64, "time"));
    }
    // The link needs only one dropped message, and a storm can hit a million hosts.
    const LINKED_HOSTS_MAX: usize = 64;
    let hosts = fault.hosts.iter().take(LINKED_HOSTS_MAX).map(|host| host.0).collect();
    // A fault without effect has dropped nothing, so its period for the link is empty.
    let (from, until) = fault.seconds();
    let until = if fault.had_no_effect { from } else { until };
    let period = TextKind::Fault { from, until, hosts };
    row![Text::of_kind(period, fault_time(&fault, result)), title].with_notes(figures)
}

/// Appends the steps of the run and their outcomes.
fn steps(out: &mut Document, result: &RunResult, limits: Limits) {
    let steps = Vec::from_iter(timeline::entries(result).into_iter().filter(|entry| entry.step));
    let count = lines_shown(steps.len(), limits.steps);
    let mut rows = Vec::new();
    let mut edits = 0;
    for (index, step) in steps.iter().enumerate() {
        // The steps of one instant share a note, below the last of them.
        let is_last = steps.get(index + 1).is_none_or(|next| next.at != step.at);
        let lost = blame::lost_edits(result, step.at);
        // An edit that was lost is news, and gets the room of a fault.
        let is_news = !lost.is_empty() && edits < limits.faults;
        if index < count || is_news {
            edits += usize::from(is_news && is_last);
            rows.push(row![time(step.at), &step.what].with_notes(if is_last {
                lost
            } else {
                Vec::new()
            }));
        }
    }
    let shown = rows.len();
    if shown == 0 && !steps.is_empty() {
        return out.section_with("steps", &format!("{} not shown", grouped(steps.len() as u64)));
    }
    out.section("steps");
    out.list(rows);
    out.more(steps.len(), shown, "");
}

/// Appends the metrics of the short summary, except those that are `stated` with a fault.
fn key_metrics(out: &mut Document, result: &RunResult, stated: &[String], limits: Limits) {
    let ShownMetrics { shown, total } = selection::key_metrics(result, stated, limits);
    out.section(if result.faults.is_empty() { "metrics" } else { "metrics of the whole run" });
    list_briefly(out, result, &shown);
    out.more(total, shown.len(), "");
}

/// Appends the metrics of the full summary.
fn all_metrics(out: &mut Document, result: &RunResult, limits: Limits) {
    let ShownMetrics { shown, total } = selection::all_metrics(result, limits);
    let (numbers, distributions): (Vec<&Metric>, Vec<&Metric>) =
        shown.iter().partition(|metric| selection::is_single(metric));

    out.section("metrics");
    list_briefly(out, result, &numbers);
    // Without distributions, the line on omitted metrics must stay in the section above.
    if !distributions.is_empty() {
        out.section("distributions");
        distribution_table(out, result, &distributions);
    }
    out.more(total, shown.len(), " in the files that --out writes");
}

fn list_briefly(out: &mut Document, result: &RunResult, metrics: &[&Metric]) {
    let rows =
        metrics.iter().map(|metric| row![metric_label_in(result, &metric.name), brief(metric)]);
    out.list(rows.collect());
}

fn distribution_table(out: &mut Document, result: &RunResult, metrics: &[&Metric]) {
    // A narrow terminal drops the optional column with the lowest number first.
    let columns = vec![
        Column::text("metric"),
        Column::optional("min", 0),
        Column::number("median"),
        Column::optional("p90", 1),
        Column::optional("p99", 2),
        Column::number("max"),
        Column::number("count"),
    ];
    let row = |metric: &&Metric| {
        let quantiles = [metric.min, metric.p50, metric.p90, metric.p99]
            .map(|figure| value(figure, &metric.unit));
        row![metric_label_in(result, &metric.name)]
            .and(quantiles)
            .and([maximum(metric), grouped(metric.n)])
    };
    out.table(columns, metrics.iter().map(row).collect());
}

/// Appends a line that names the report, and counts the other files that were written.
pub(crate) fn files(out: &mut Document, extras: &SummaryExtras) {
    let Some(report) = extras.files.iter().find(|file| file.ends_with("report.html")) else {
        return;
    };
    let mut text = report.display().to_string();
    if extras.files.len() > 1 {
        text += &format!(" and {}", pluralize(extras.files.len() as u64 - 1, "more file"));
    }
    out.labelled("files", Text::code(text));
}
