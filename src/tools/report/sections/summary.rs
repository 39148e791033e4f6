//! The report on a run: the verdict, the headline figures, the expectations, the cost of each fault and
//! the metrics. The short summary, the full summary and the page differ only in their [`Limits`], and in
//! the pictures that a page adds.
//!
//! [`document`] fixes the order of the sections. A section that stays empty is not rendered, so a
//! function may start one without knowing whether it has content. A list that is cut must say how
//! many items it omits.

use super::timeline::{self, describe_cost, fault_figures};
use super::{causes, caveats, clients, headline, impact};
use crate::charts::chart::{Placement, RenderedChart};
use crate::command::{failure_command, replay_command};
use crate::document::{Column, Document, Row, Text, TextKind, row};
use crate::format::{
    clock, duration, grouped, metric_label_in, pluralize, seconds_per, title_of, value,
};
use crate::limits::{Limits, fit, lines_shown, select};
use crate::style::{Paint, Style, verdict_name, verdict_paint};
use std::cmp::Reverse;
use std::path::PathBuf;
use winstorm_scenario::metrics::cost::FaultCost;
use winstorm_scenario::metrics::definition::{Better, MetricDefinition, Prominence};
use winstorm_scenario::metrics::faults::{
    FAILED_LOOKUPS, FAILOVER, FAILOVER_TIME, NOT_RECOVERED, RECOVERY_TIME, STALE_ANSWERS,
};
use winstorm_scenario::metrics::{
    Catalogue, ExpectationResult, FaultSpan, Metric, Rank, RunResult, Subject, Verdict, lookups,
};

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

/// Returns the summary of a run, with a trailing newline.
pub fn text(result: &RunResult, extras: &SummaryExtras, style: Style) -> String {
    let document = fit(extras.verbose, style, |limits| {
        let mut out = document(result, extras, &[], limits);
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

/// Returns the sections that the summaries and the page of a run have in common.
pub(crate) fn document(
    result: &RunResult,
    extras: &SummaryExtras,
    charts: &[RenderedChart<'_>],
    limits: Limits,
) -> Document {
    let facts = vec![
        format!("seed {}", result.seed),
        format!("{} simulated{}", duration(result.sim_time.as_secs_f64()), extras.in_wall_time()),
        format!("digest {:016x} (the same whenever this run is repeated)", result.digest),
    ];
    let impacts = result.impacts();

    let mut out = Document::new(result.stated_verdict(), title_of(result), facts);
    for line in headline::lines(result) {
        out.headline(line);
    }
    if let Some(explanation) = headline::explanation(result) {
        out.paragraph(explanation);
    }
    caveats::paragraphs(&mut out, &result.caveats, limits.verbose);
    impact::health(&mut out, &impacts);
    interruption_warning(&mut out, result);
    out.charts(charts, Placement::Lead);
    if let Some(swarm) = &result.swarm {
        out.paragraph(swarm.describe());
    }
    for program in &result.programs {
        out.paragraph(program.to_string());
    }

    clients::section(&mut out, result, limits);
    expectations(&mut out, result, limits);
    failure_causes(&mut out, result, limits);
    out.section("warnings");
    for warning in &result.warnings {
        out.paragraph(warning);
    }

    storms(&mut out, result, limits);
    faults(&mut out, result, limits);
    steps(&mut out, result, limits);
    out.fold(true);
    if limits.is_page || !result.is_impact_only() {
        if limits.verbose {
            all_metrics(&mut out, result, limits);
        } else {
            key_metrics(&mut out, result, limits);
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
    causes::describe(out, why, limits.is_page);
    causes::fix(out, result, why, limits.verbose);
    if limits.is_page {
        causes::relevant_events(out, why);
    }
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
        if limits.verbose || !result.is_impact_only() {
            out.section("expectations");
            out.paragraph("The scenario has no expectations, so it cannot pass.");
        }
        return;
    }
    let passed =
        expectations.iter().filter(|expectation| expectation.verdict == Verdict::Pass).count();
    let problems = expectations.len() - passed;
    let mut shown = Vec::from_iter(expectations);
    if limits.verbose {
        out.section("expectations");
    } else {
        let verdicts = Vec::from_iter(expectations.iter().map(|expectation| expectation.verdict));
        out.section_with("expectations", &count_verdicts(&verdicts));
        // The earliest failure comes first, because it is the one that the summary explains.
        let first = result.first_failure();
        winstorm_base::sort_by_key(&mut shown, |expectation| {
            (Some(*expectation) != first, Reverse(expectation.verdict))
        });
        // Passes are sorted last, and are listed either all or not at all.
        if passed > limits.passed || problems > limits.failures {
            shown.truncate(problems.min(limits.failures));
        }
    }
    out.list(
        shown.iter().map(|expectation| expectation_row(result, expectation, limits)).collect(),
    );
    out.more(problems, shown.len(), " that did not pass");
}

fn expectation_row(result: &RunResult, expectation: &ExpectationResult, limits: Limits) -> Row {
    let mut title = Text::from(expectation.title());
    if let Some(violation) = &expectation.violation {
        title.kind = TextKind::Time(violation.at.as_secs_f64());
    }
    let is_detailed =
        limits.verbose || expectation.verdict != Verdict::Pass || expectation.has_caveat();
    let detail = Some(caveats::describe(expectation, &result.caveats))
        .filter(|detail| is_detailed && !detail.is_empty());
    row![mark(expectation.verdict), title].and(detail)
}

/// Returns text such as `1 failed, 3 passed`.
pub(crate) fn count_verdicts(verdicts: &[Verdict]) -> String {
    let mut counts = Vec::new();
    for (verdict, word) in [
        (Verdict::Fail, "failed"),
        (Verdict::Inconclusive, "inconclusive"),
        (Verdict::Pass, "passed"),
    ] {
        let count = verdicts.iter().filter(|&&other| other == verdict).count();
        if count > 0 {
            counts.push(format!("{count} {word}"));
        }
    }
    counts.join(", ")
}

/// Returns a verdict for a list, in which only failures stand out.
pub(crate) fn mark(verdict: Verdict) -> Text {
    if verdict == Verdict::Fail {
        verdict.into()
    } else {
        verdict_paint(verdict).text(verdict_name(verdict))
    }
}

/// Returns whether the short summary shows `metric`.
pub(crate) fn is_key_metric(result: &RunResult, metric: &Metric) -> bool {
    let is_failover_time =
        metric.name == FAILOVER.name || FAILOVER_TIME.parts(&metric.name).is_some();
    let is_prominent = match result.catalogue.prominence(&metric.name) {
        // The downtimes of a cluster are its failover times, and also name the groups.
        Prominence::Headline if is_failover_time => result.subject() != Some(Subject::Availability),
        Prominence::Headline => true,
        Prominence::Unfinished => metric.is_lower_bound,
        Prominence::Cost => metric.max > 0.0 || metric.is_lower_bound,
        _ => false,
    };
    is_prominent || result.expected_metrics.contains(&metric.name)
}

/// Returns whether `metric` is a key metric of the run as a whole, and not of one fault.
fn is_key_run_metric(result: &RunResult, metric: &Metric) -> bool {
    !metric.name.starts_with("fault.") && is_key_metric(result, metric)
}

fn is_headline(result: &RunResult, metric: &Metric) -> bool {
    result.headlines.iter().any(|headline| headline.metric == metric.name)
}

fn storms(out: &mut Document, result: &RunResult, limits: Limits) {
    if !limits.verbose && headline::of_storm(result).is_none() {
        return;
    }
    out.section("storms");
    for storm in result.storms.iter().take(limits.faults) {
        let hosts = pluralize(storm.hosts as u64, "host");
        let within = duration(storm.within.as_secs_f64());
        out.item(row![
            time(storm.from.as_secs_f64()),
            format!("{}: {hosts} powered on within {within}", storm.name)
        ]);
    }
    out.more(result.storms.len(), limits.faults, "");
}

/// Appends the faults in the order of the run. If there are too many, the short summary keeps the
/// costliest, and the full summary the first. Both keep those that a headline figure names.
fn faults(out: &mut Document, result: &RunResult, limits: Limits) {
    let total = result.faults.len();
    let metrics = result.fault_metrics();
    let ranking = result.faults_by_cost();
    let is_ranked =
        !limits.verbose && ranking.first().is_some_and(|(_, cost)| *cost > FaultCost::default());
    let mut shown = if limits.verbose {
        Vec::from_iter(0..total.min(limits.faults))
    } else {
        ranking.iter().take(limits.faults).map(|&(index, _)| index).collect()
    };
    // Of two faults that both did harm, neither is left out.
    if let [_, (second, cost)] = ranking[..]
        && cost != FaultCost::default()
        && !shown.contains(&second)
    {
        shown.push(second);
    }
    for (index, own) in metrics.iter().enumerate() {
        if own.iter().any(|metric| is_headline(result, metric)) && !shown.contains(&index) {
            shown.push(index);
        }
    }
    shown.sort_unstable();

    let title = if is_ranked && total > shown.len() { "costliest faults" } else { "faults" };
    out.section(title);
    let rows = shown
        .iter()
        .map(|&index| fault_row(result, &result.faults[index], &metrics[index], limits));
    out.list(rows.collect());

    let ineffective =
        (0..total).filter(|index| result.faults[*index].had_no_effect && !shown.contains(index));
    let rest = match ineffective.count() {
        0 => String::new(),
        count => format!(", of which {count} had no effect"),
    };
    out.more(total, shown.len(), &rest);
}

fn fault_row(result: &RunResult, fault: &FaultSpan, metrics: &[&Metric], limits: Limits) -> Row {
    let figures = if limits.verbose {
        fault_figures(result, fault, metrics)
    } else {
        key_fault_figures(result, fault, metrics)
    };
    let period = TextKind::Fault { from: fault.from, until: fault.until, hit: fault.hit.clone() };
    row![Text::of_kind(period, fault_time(fault, result)), fault.title()].with_notes(figures)
}

/// Formats the cost of `fault` with those of its `metrics` that the short summary shows.
fn key_fault_figures(result: &RunResult, fault: &FaultSpan, metrics: &[&Metric]) -> Vec<String> {
    let is_nonzero = |definition: &MetricDefinition| {
        metrics.iter().any(|metric| metric.max > 0.0 && definition.parts(&metric.name).is_some())
    };
    // If lookups were only slow, the recovery time would read like the length of an outage.
    let has_failures =
        [&FAILED_LOOKUPS, &STALE_ANSWERS, &NOT_RECOVERED].into_iter().any(is_nonzero);
    describe_cost(result, fault, metrics, |metric| {
        let is_recovery_time = RECOVERY_TIME.parts(&metric.name).is_some();
        let is_key = is_key_metric(result, metric) && (has_failures || !is_recovery_time);
        is_key || result.expected_metrics.contains(&metric.name)
    })
}

/// Appends the steps of the run and their outcomes.
fn steps(out: &mut Document, result: &RunResult, limits: Limits) {
    let steps = Vec::from_iter(timeline::entries(result).into_iter().filter(|entry| entry.step));
    let shown = lines_shown(steps.len(), limits.steps);
    if shown == 0 && !steps.is_empty() {
        return out.section_with("steps", &format!("{} not shown", grouped(steps.len() as u64)));
    }
    out.section("steps");
    out.list(steps[..shown].iter().map(|step| row![time(step.at), &step.what]).collect());
    out.more(steps.len(), shown, "");
}

/// Returns the cell for the time `seconds`.
pub(crate) fn time(seconds: f64) -> Text {
    Text::of_kind(TextKind::Time(seconds), clock(seconds))
}

/// Formats the time of a fault as `09:00:00 to 09:30:00`, `09:00:00 to the end`, or a single time
/// if it was instantaneous.
pub(crate) fn fault_time(fault: &FaultSpan, result: &RunResult) -> String {
    let from = clock(fault.from);
    if fault.until <= fault.from {
        from
    } else if fault.until >= result.sim_time.as_secs_f64() {
        format!("{from} to the end")
    } else {
        format!("{from} to {}", clock(fault.until))
    }
}

/// Formats a metric briefly: its one or two values, or their median and maximum.
pub(crate) fn brief(metric: &Metric) -> String {
    if metric.n == 0 {
        return "not measured".to_string();
    }
    let max = maximum(metric);
    if is_single(metric) {
        return max;
    }
    let min = value(metric.min, &metric.unit);
    if min == value(metric.max, &metric.unit) {
        format!("{max} ({} times)", grouped(metric.n))
    } else if metric.n == 2 && metric.is_lower_bound {
        // Either value may be the unfinished one.
        format!("at least {min} and {max}")
    } else if metric.n == 2 {
        format!("{min} and {max}")
    } else {
        let median = value(metric.p50, &metric.unit);
        format!("median {median}, max {max} ({})", pluralize(metric.n, "value"))
    }
}

/// Formats the largest value of a metric, with "at least" if it is a lower bound.
pub(crate) fn maximum(metric: &Metric) -> String {
    format!(
        "{}{}",
        if metric.is_lower_bound { "at least " } else { "" },
        value(metric.max, &metric.unit)
    )
}

/// Returns whether a single number fully describes a metric.
pub(crate) fn is_single(metric: &Metric) -> bool {
    metric.n <= 1 || (metric.min == metric.max && seconds_per(&metric.unit).is_none())
}

/// Selects at most `limit` metrics for the full summary, and returns them in their original order.
///
/// If there are too many, metrics whose value is zero are dropped first, followed by those of single faults
/// and those that the catalogue ranks as details. Within each group, later metrics are dropped first.
fn most_informative<'a>(
    catalogue: &Catalogue,
    rows: &[&'a Metric],
    limit: usize,
) -> Vec<&'a Metric> {
    select(rows, limit, |metric| {
        // A zero is informative for a metric where more is better.
        let is_more_better =
            || catalogue.find(&metric.name).is_some_and(|known| known.better == Better::More);
        let is_plain_zero = metric.max == 0.0 && !is_more_better();
        let is_detail = matches!(catalogue.rank(&metric.name), Rank::Detail(_));
        (is_plain_zero, metric.name.starts_with("fault."), is_detail)
    })
}

/// Appends the metrics of the short summary. If there are too many, a success rate below 100 % is
/// kept first, then counts of harm (such as lost changes), then the other costs, and then the metrics
/// that an expectation names.
fn key_metrics(out: &mut Document, result: &RunResult, limits: Limits) {
    let is_key =
        |metric: &&Metric| is_key_run_metric(result, metric) && !is_headline(result, metric);
    let rows = Vec::from_iter(result.metrics.iter().filter(is_key));
    let shown = select(&rows, lines_shown(rows.len(), limits.metrics), |metric| {
        let is_shortfall = metric.name == lookups::SUCCESS.name && metric.max < 100.0;
        let is_cost =
            metric.max > 0.0 && result.catalogue.prominence(&metric.name) == Prominence::Cost;
        let is_count = is_cost && seconds_per(&metric.unit).is_none();
        let is_expected = result.expected_metrics.contains(&metric.name);
        let importance = (is_shortfall, is_count, is_cost, is_expected);
        (Reverse(importance), result.catalogue.rank(&metric.name))
    });

    out.section(if result.faults.is_empty() { "metrics" } else { "metrics of the whole run" });
    list_briefly(out, result, &shown);
    out.more(rows.len(), shown.len(), "");
}

/// Appends the metrics of the full summary, except those that are shown with their fault.
fn all_metrics(out: &mut Document, result: &RunResult, limits: Limits) {
    let with_faults =
        Vec::from_iter(result.fault_metrics().into_iter().take(limits.faults).flatten());
    let mut rows = Vec::from_iter(&result.metrics);
    rows.retain(|metric| with_faults.iter().all(|other| other.name != metric.name));
    let informative = most_informative(&result.catalogue, &rows, limits.metrics);
    // The full summary must not lack a metric that the short one has.
    let (numbers, distributions): (Vec<&Metric>, Vec<&Metric>) = rows
        .iter()
        .copied()
        .filter(|metric| informative.contains(metric) || is_key_run_metric(result, metric))
        .partition(|metric| is_single(metric));

    out.section("metrics");
    list_briefly(out, result, &numbers);
    // Without distributions, the line on omitted metrics must stay in the section above.
    if !distributions.is_empty() {
        out.section("distributions");
        distribution_table(out, result, &distributions);
    }
    out.more(rows.len(), numbers.len() + distributions.len(), " in the files that --out writes");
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn zeros_and_then_details_are_dropped_and_the_order_is_kept() {
        let catalogue = Catalogue::default();
        let row = |name, value| catalogue.find(name).expect("a metric").count(&[], value);
        let first = [row("lookup.stale", 0.0), row("net.bytes", 9.0), row("lookup.success", 0.0)];
        let other = row("lookup.count", 1.0);
        for too_many in 0..3 {
            let others = std::iter::repeat_n(&other, 8 - first.len() + too_many);
            let rows: Vec<&Metric> = first.iter().chain(others).collect();
            assert_eq!(most_informative(&catalogue, &rows, 8), rows[too_many..]);
        }
    }
}
