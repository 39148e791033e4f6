//! The terminal summary of a run: the verdict, the expectations, the cost of each fault, the key
//! metrics, the output files, and the command to replay it. The short and the full summary have the
//! same sections, with different [`Limits`].
//!
//! Lines fit the width of [`Style`], and columns are aligned. Without color the text has no
//! control characters, so it is the same in a pipe, a file and a test.

use super::command::{failure_command, replay_command};
use super::format::{clock, duration, metric_label_in, pluralize, seconds_per, title_of, value};
use super::limits::{Limits, fit, lines_shown, select};
pub use super::style::Style;
pub(super) use super::style::{Paint, WIDTH_MIN, reasons};
use super::timeline::{self, describe_cost, fault_figures};
use std::cmp::Reverse;
use std::path::PathBuf;
use winstorm_base::escape_controls;
use winstorm_base::text::{column_widths, columns, hanging, one_line, wrap};
use winstorm_scenario::metrics::cost::FaultCost;
use winstorm_scenario::metrics::definition::{Better, MetricDefinition, Prominence};
use winstorm_scenario::metrics::faults::{
    FAILED_LOOKUPS, NOT_RECOVERED, RECOVERY_TIME, STALE_ANSWERS,
};
use winstorm_scenario::metrics::lookups;
use winstorm_scenario::metrics::{
    Catalogue, ExpectationResult, FaultSpan, Metric, Rank, RunResult, Verdict,
};

/// The maximum width of the name column. A longer name of an expectation or metric moves its values
/// to the next line instead of widening the column.
const NAME_COLUMN_MAX: usize = 44;
const NAME_COLUMN_MIN: usize = 12;

/// The word shown instead of a verdict when a scenario only asks for the impact of a change.
pub(super) const DONE: &str = "DONE";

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
}

/// Returns the summary of a run, with a trailing newline.
pub fn text(result: &RunResult, extras: &SummaryExtras, style: Style) -> String {
    let style = Style { width: style.width.max(WIDTH_MIN), ..style };
    fit(extras.verbose, |limits| render(result, extras, limits, style))
}

/// Returns only the part of a run's summary that says what breaks.
pub fn impact_text(result: &RunResult, verbose: bool, style: Style) -> String {
    let style = Style { width: style.width.max(WIDTH_MIN), ..style };
    fit(verbose, |limits| {
        let (mut out, impacts) = (String::new(), result.impacts());
        super::impact::health(&mut out, &impacts, style);
        super::impact::text(&mut out, &impacts, limits, style);
        out
    })
}

fn render(result: &RunResult, extras: &SummaryExtras, limits: Limits, style: Style) -> String {
    let (mut out, impacts) = (headline(result, extras, style), result.impacts());
    super::impact::health(&mut out, &impacts, style);
    if let Some(missing) = missing(result) {
        out.push_str(&format!("      {}\n", style.paint(Paint::Open, &missing)));
    }
    if let Some(swarm) = &result.swarm {
        out.push_str(&format!("      {}\n", hanging(&swarm.describe(), 6, style.width)));
    }
    out.extend(
        result
            .programs
            .iter()
            .map(|it| format!("      {}\n", hanging(&it.to_string(), 6, style.width))),
    );
    expectations(&mut out, result, limits, style);
    if let Some(why) = &result.why {
        let title = hanging(&format!("why: {}", why.failure.title()), 5, style.width);
        heading(&mut out, &title, style);
        super::causes::text(&mut out, why, false, style);
        super::causes::fix(&mut out, result, why, style);
    }
    if !result.warnings.is_empty() {
        heading(&mut out, "warnings", style);
        out.extend(result.warnings.iter().map(|it| format!("  {}\n", hanging(it, 4, style.width))));
    }
    faults(&mut out, result, limits, style);
    steps(&mut out, result, limits, style);
    match (result.is_impact_only(), limits.verbose) {
        (true, _) => {}
        (false, true) => all_metrics(&mut out, result, limits, style),
        (false, false) => key_metrics(&mut out, result, limits, style),
    }
    super::impact::text(&mut out, &impacts, limits, style);
    out.push('\n');
    files(&mut out, &extras.files, limits, style);
    if !limits.verbose {
        let report =
            if extras.files.is_empty() { ", or --out DIR for a report with charts" } else { "" };
        let failures = result.expectations.iter().filter(|it| it.verdict == Verdict::Fail).count();
        let others = match result.why.is_some() && failures > 1 {
            true => "; `why --failure TEXT` explains another failure",
            false => "",
        };
        let hint = format!("add --verbose for the full summary{report}{others}");
        labelled(&mut out, "hint ", &hanging(&hint, 7, style.width), style);
    }
    if let Some(why) = &result.why {
        labelled(&mut out, "cause", &failure_command("why", result, &why.failure), style);
    }
    labelled(&mut out, "rerun", &replay_command(result), style);
    out
}

/// Describes the part of an interrupted run that was not simulated, or returns `None` for a
/// complete run.
pub(super) fn missing(result: &RunResult) -> Option<String> {
    let missing = result.missing.as_secs_f64();
    let (at, rest) = (clock(result.sim_time.as_secs_f64()), duration(missing));
    (missing > 0.0)
        .then(|| format!("interrupted at {at}: the results do not cover the remaining {rest}"))
}

fn headline(result: &RunResult, extras: &SummaryExtras, style: Style) -> String {
    let verdict = result.verdict();
    let wall = extras.wall_s.map(|s| format!(" in {}", duration(s))).unwrap_or_default();
    let facts = [
        format!("seed {}", result.seed),
        format!("{} simulated{wall}", duration(result.sim_time.as_secs_f64())),
        format!("digest {:016x}", result.digest),
    ];
    let title = one_line(title_of(result));
    let (paint, word) = match result.is_impact_only() {
        true => (Paint::Strong, DONE),
        false => (verdict_paint(verdict), verdict_word(verdict)),
    };
    let mut line = format!("{}  {}", style.paint(paint, word), style.paint(Paint::Strong, &title));
    let mut used = columns(word) + 2 + columns(&title);
    for fact in facts {
        let wide = columns(&fact) + 3;
        if used + wide > style.width {
            line.push_str("\n      ");
            used = 6;
        } else {
            line.push_str(" · ");
        }
        line.push_str(&fact);
        used += wide;
    }
    line + "\n"
}

/// Returns a verdict in uppercase, for the headline and wherever it must stand out.
pub(super) fn verdict_word(verdict: Verdict) -> &'static str {
    match verdict {
        Verdict::Pass => "PASS",
        Verdict::Fail => "FAIL",
        Verdict::Inconclusive => "INCONCLUSIVE",
    }
}

/// Returns a verdict as it is written in tables and JSON.
pub(super) fn verdict_name(verdict: Verdict) -> &'static str {
    match verdict {
        Verdict::Pass => "pass",
        Verdict::Fail => "fail",
        Verdict::Inconclusive => "inconclusive",
    }
}

/// Returns the CSS class of a verdict.
pub(super) fn verdict_key(verdict: Verdict) -> &'static str {
    match verdict {
        Verdict::Pass => "pass",
        Verdict::Fail => "fail",
        Verdict::Inconclusive => "inconclusive",
    }
}

pub(super) fn verdict_paint(verdict: Verdict) -> Paint {
    match verdict {
        Verdict::Pass => Paint::Good,
        Verdict::Fail => Paint::Bad,
        Verdict::Inconclusive => Paint::Open,
    }
}

pub(super) fn heading(out: &mut String, title: &str, style: Style) {
    out.push_str(&format!("\n{}\n", style.paint(Paint::Dim, title)));
}

/// Appends a line of `text` after a dimmed `label`.
pub(super) fn labelled(out: &mut String, label: &str, text: &str, style: Style) {
    out.push_str(&format!("{}  {text}\n", style.paint(Paint::Dim, label)));
}

/// Appends a line of a table without its trailing spaces. The heading is dimmed.
pub(super) fn table_line(out: &mut String, line: &str, is_heading: bool, style: Style) {
    let style = Style { colour: style.colour && is_heading, ..style };
    out.extend([&style.paint(Paint::Dim, line.trim_end()), "\n"]);
}

/// Appends a line such as `and 3 more` if a list shows only `shown` of its `all` items. The text
/// `rest` is added to the end of that line.
pub(super) fn more(out: &mut String, all: usize, shown: usize, rest: &str) {
    if all > shown {
        out.push_str(&format!("  and {} more{rest}\n", all - shown));
    }
}

fn expectations(out: &mut String, result: &RunResult, limits: Limits, style: Style) {
    let all = &result.expectations;
    if all.is_empty() {
        if limits.verbose || !result.is_impact_only() {
            heading(out, "expectations", style);
            let text = "The scenario has no expectations, so the verdict means only that it ran.";
            out.push_str(&format!("  {}\n", hanging(text, 2, style.width)));
        }
        return;
    }
    let count = |verdict| all.iter().filter(|e| e.verdict == verdict).count();
    let passed = count(Verdict::Pass);
    let mut shown = Vec::from_iter(all);
    let mut problems = 0;
    if limits.verbose {
        heading(out, "expectations", style);
    } else {
        let counts = [
            (Verdict::Fail, "failed"),
            (Verdict::Inconclusive, "inconclusive"),
            (Verdict::Pass, "passed"),
        ];
        let counts = counts.iter().filter(|(verdict, _)| count(*verdict) > 0);
        let counts =
            Vec::from_iter(counts.map(|(verdict, word)| format!("{} {word}", count(*verdict))));
        heading(out, &format!("expectations: {}", counts.join(", ")), style);
        problems = all.len() - passed;
        // The earliest failure comes first, because it is the one that the summary explains.
        let first = result.first_failure();
        winstorm_base::sort_by_key(&mut shown, |e| (Some(*e) != first, Reverse(e.verdict)));
        if passed > limits.passed || problems > limits.failures {
            shown.truncate(problems.min(limits.failures));
        }
    }
    let marks = shown.iter().map(|e| mark(e.verdict).len()).max().unwrap_or(0);
    let is_detailed =
        |e: &ExpectationResult| limits.verbose || e.verdict != Verdict::Pass || e.has_caveat();
    let names = shown.iter().filter(|e| is_detailed(e)).map(|e| columns(&one_line(&e.title())));
    let names = names.filter(|&n| n <= NAME_COLUMN_MAX).max().unwrap_or(0);
    let indent = 2 + marks + 2;
    let beside = indent + names + 2;
    for e in &shown {
        let name = one_line(&e.title());
        let detail = if is_detailed(e) { one_line(&e.describe()) } else { String::new() };
        let verdict = style.paint(verdict_paint(e.verdict), mark(e.verdict));
        let gap = " ".repeat(marks - mark(e.verdict).len());
        out.push_str(&format!("  {verdict}{gap}  {}", hanging(&name, indent, style.width)));
        let (gap, column) = match names.checked_sub(columns(&name)) {
            _ if detail.is_empty() => (String::new(), 0),
            Some(short) if beside + 30 <= style.width => (" ".repeat(short + 2), beside),
            _ => (format!("\n{:indent$}  ", ""), indent + 2),
        };
        out.push_str(&format!("{gap}{}\n", hanging(&detail, column, style.width)));
    }
    more(out, problems, shown.len(), " that did not pass");
}

fn mark(verdict: Verdict) -> &'static str {
    if verdict == Verdict::Fail { "FAIL" } else { verdict_name(verdict) }
}

/// Returns whether the short summary shows `metric`.
fn is_key_metric(result: &RunResult, metric: &Metric) -> bool {
    match result.catalogue.prominence(&metric.name) {
        Prominence::Headline => true,
        Prominence::Cost if metric.max > 0.0 || metric.is_lower_bound => true,
        _ => result.expected_metrics.contains(&metric.name),
    }
}

fn faults(out: &mut String, result: &RunResult, limits: Limits, style: Style) {
    let (all, metrics) = (result.faults.len(), result.fault_metrics());
    let ranking = result.faults_by_cost();
    let is_ranked =
        !limits.verbose && ranking.first().is_some_and(|it| it.1 > FaultCost::default());
    let mut shown = match limits.verbose {
        true => Vec::from_iter(0..all.min(limits.faults)),
        false => ranking.iter().take(limits.faults).map(|&(index, _)| index).collect(),
    };
    shown.sort_unstable();
    let row = |&index: &usize| {
        let (fault, metrics) = (&result.faults[index], &metrics[index]);
        let is_nonzero = |definition: &MetricDefinition| {
            metrics.iter().any(|it| it.max > 0.0 && definition.parts(&it.name).is_some())
        };
        // If lookups were only slow, the recovery time would read like the length of an outage.
        let has_failures =
            [&FAILED_LOOKUPS, &STALE_ANSWERS, &NOT_RECOVERED].into_iter().any(is_nonzero);
        let is_shown = |metric: &Metric| {
            is_key_metric(result, metric)
                && (has_failures || RECOVERY_TIME.parts(&metric.name).is_none())
                || result.expected_metrics.contains(&metric.name)
        };
        let figures = match limits.verbose {
            true => fault_figures(result, fault, metrics),
            false => describe_cost(result, fault, metrics, is_shown),
        };
        (fault_time(fault, result), fault.title(), figures)
    };
    let title = if is_ranked && all > shown.len() { "costliest faults" } else { "faults" };
    timed(out, title, shown.iter().map(row).collect(), style);
    let ineffective = (0..all).filter(|i| result.faults[*i].had_no_effect && !shown.contains(i));
    let rest = match ineffective.count() {
        0 => String::new(),
        count => format!(", of which {count} had no effect"),
    };
    more(out, all, shown.len(), &rest);
}

/// Appends the steps of the run and their outcomes.
fn steps(out: &mut String, result: &RunResult, limits: Limits, style: Style) {
    let steps: Vec<_> = timeline::entries(result).into_iter().filter(|entry| entry.step).collect();
    match &steps[..] {
        [only] if limits.steps == 0 => {
            let text = hanging(&format!("{}  {}", clock(only.at), only.what), 6, style.width);
            out.push('\n');
            labelled(out, "step", &text, style);
        }
        [_, _, ..] if limits.steps == 0 => {
            heading(out, &format!("{} not shown", pluralize(steps.len() as u64, "step")), style);
        }
        _ => {
            let shown = lines_shown(steps.len(), limits.steps);
            let rows = steps[..shown].iter().map(|s| (clock(s.at), s.what.clone(), Vec::new()));
            timed(out, "steps", rows.collect(), style);
            more(out, steps.len(), shown, "");
        }
    }
}

/// Appends a section of (time, description, numbers) rows, with the numbers under the description.
/// Appends nothing if there are no rows.
fn timed(out: &mut String, title: &str, rows: Vec<(String, String, Vec<String>)>, style: Style) {
    let Some(column) = rows.iter().map(|(time, ..)| columns(time)).max() else { return };
    heading(out, title, style);
    for (time, what, figures) in rows {
        out.push_str(&format!("  {time:column$}  {}\n", hanging(&what, column + 4, style.width)));
        for line in wrap(figures.iter().map(String::as_str), " · ", style.width - column - 4) {
            out.push_str(&format!(
                "  {:column$}  {}\n",
                "",
                hanging(&line, column + 4, style.width)
            ));
        }
    }
}

/// Formats the time of a fault as `09:00:00 to 09:30:00`, `09:00:00 to the end`, or a single time
/// if it was instantaneous.
pub(super) fn fault_time(fault: &FaultSpan, result: &RunResult) -> String {
    match clock(fault.from) {
        from if fault.until <= fault.from => from,
        from if fault.until >= result.sim_time.as_secs_f64() => format!("{from} to the end"),
        from => format!("{from} to {}", clock(fault.until)),
    }
}

/// Formats a metric briefly: its one or two values, or their median and maximum.
pub(super) fn brief(m: &Metric) -> String {
    match maximum(m) {
        _ if m.n == 0 => "not measured".to_string(),
        max if is_single(m) => max,
        max if value(m.max, &m.unit) == value(m.min, &m.unit) => {
            format!("{max} ({} times)", super::format::grouped(m.n))
        }
        // Either value may be the unfinished one.
        max if m.n == 2 && m.is_lower_bound => {
            format!("at least {} and {max}", value(m.min, &m.unit))
        }
        max if m.n == 2 => format!("{} and {max}", value(m.min, &m.unit)),
        max => {
            let (median, count) = (value(m.p50, &m.unit), pluralize(m.n, "value"));
            format!("median {median}, max {max} ({count})")
        }
    }
}

/// Formats the largest value of a metric, with "at least" if it is a lower bound.
pub(super) fn maximum(m: &Metric) -> String {
    format!("{}{}", if m.is_lower_bound { "at least " } else { "" }, value(m.max, &m.unit))
}

/// Returns whether a single number fully describes a metric.
pub(super) fn is_single(m: &Metric) -> bool {
    m.n <= 1 || (m.min == m.max && seconds_per(&m.unit).is_none())
}

/// Selects at most `limit` metrics for the full summary, and returns them in their original order.
///
/// If there are too many, metrics whose value is zero are dropped first, followed by metrics that
/// the catalogue ranks as details. Within each group, later metrics are dropped first.
fn most_informative<'a>(
    catalogue: &Catalogue,
    rows: &[&'a Metric],
    limit: usize,
) -> Vec<&'a Metric> {
    select(rows, limit, |m| {
        // A zero is informative for a metric where more is better.
        let is_wanted = || catalogue.find(&m.name).is_some_and(|it| it.better == Better::More);
        (m.max == 0.0 && !is_wanted(), matches!(catalogue.rank(&m.name), Rank::Detail(_)))
    })
}

/// Appends the metrics of the short summary. If there are too many, a success rate below 100 % is
/// kept first, then counts of harm (such as lost changes), then the other costs, and then the metrics
/// that an expectation names.
fn key_metrics(out: &mut String, result: &RunResult, limits: Limits, style: Style) {
    let is_key = |m: &&Metric| !m.name.starts_with("fault.") && is_key_metric(result, m);
    let rows = Vec::from_iter(result.metrics.iter().filter(is_key));
    let shown = select(&rows, lines_shown(rows.len(), limits.metrics), |m| {
        let is_shortfall = m.name == lookups::SUCCESS.name && m.max < 100.0;
        let is_cost = m.max > 0.0 && result.catalogue.prominence(&m.name) == Prominence::Cost;
        let is_count = is_cost && seconds_per(&m.unit).is_none();
        let is_expected = result.expected_metrics.contains(&m.name);
        (!is_shortfall, !is_count, !is_cost, !is_expected, result.catalogue.rank(&m.name))
    });
    let titles = shown.iter().map(|m| columns(&metric_label_in(result, &m.name)));
    let Some(longest) = titles.max() else { return };
    let figures = shown.iter().map(|m| columns(&brief(m))).max().unwrap_or(0);
    let column = name_column_width(longest.min(NAME_COLUMN_MAX), figures + 2, style);
    let title = if result.faults.is_empty() { "metrics" } else { "metrics of the whole run" };
    heading(out, title, style);
    for m in &shown {
        out.push_str(&format!("  {}  {}\n", name_cell(result, &m.name, column), brief(m)));
    }
    more(out, rows.len(), shown.len(), "");
}

/// Appends the metrics of the full summary, except those that are shown with their fault.
fn all_metrics(out: &mut String, result: &RunResult, limits: Limits, style: Style) {
    let with_faults =
        Vec::from_iter(result.fault_metrics().into_iter().take(limits.faults).flatten());
    let is_free = |m: &&Metric| !with_faults.iter().any(|other| other.name == m.name);
    let rows: Vec<&Metric> = result.metrics.iter().filter(is_free).collect();
    let informative = most_informative(&result.catalogue, &rows, limits.metrics);
    // The full summary must not lack a metric that the short one has.
    let is_key = |m: &Metric| !m.name.starts_with("fault.") && is_key_metric(result, m);
    let shown =
        Vec::from_iter(rows.iter().copied().filter(|m| informative.contains(m) || is_key(m)));
    let (single, spread): (Vec<&Metric>, Vec<&Metric>) =
        shown.iter().copied().partition(|m| is_single(m));
    let longest =
        shown.iter().map(|m| columns(&metric_label_in(result, &m.name))).max().unwrap_or(0);
    let name_column = longest.clamp(NAME_COLUMN_MIN, NAME_COLUMN_MAX);
    if !single.is_empty() {
        heading(out, "metrics", style);
        let figure = |m: &&Metric| if m.n == 0 { "-".into() } else { maximum(m) };
        let figures: Vec<String> = single.iter().map(figure).collect();
        let column = figures.iter().map(|f| columns(f)).max().unwrap_or(0);
        let name_column = name_column_width(name_column, column + 2, style);
        for (m, figure) in single.iter().zip(&figures) {
            let name = name_cell(result, &m.name, name_column);
            out.push_str(&format!("  {name}  {figure:>column$}\n"));
        }
    }
    if !spread.is_empty() {
        distributions(out, result, &spread, name_column, style);
    }
    more(out, rows.len(), shown.len(), " in the files that --out writes");
}

fn distributions(
    out: &mut String,
    result: &RunResult,
    rows: &[&Metric],
    name_column: usize,
    style: Style,
) {
    let mut table = vec![["median", "p90", "p99", "max", "count"].map(String::from)];
    table.extend(rows.iter().map(|m| {
        let [p50, p90, p99] = [m.p50, m.p90, m.p99].map(|v| value(v, &m.unit));
        [p50, p90, p99, maximum(m), super::format::grouped(m.n)]
    }));
    let mut shown = Vec::from_iter(column_widths(&table).into_iter().enumerate());
    let wide = |shown: &[(usize, usize)]| shown.iter().map(|(_, wide)| wide + 2).sum::<usize>();
    // If space is short, drop the 90th percentile first, then the 99th.
    while 2 + name_column + wide(&shown) > style.width && shown.len() > 3 {
        shown.remove(1);
    }
    let name_column = name_column_width(name_column, wide(&shown), style);
    out.push('\n');
    for (i, row) in table.iter().enumerate() {
        let mut line = match i {
            0 => format!("{:1$}", "distributions", name_column + 2),
            _ => format!("  {}", name_cell(result, &rows[i - 1].name, name_column)),
        };
        for &(column, wide) in &shown {
            line.push_str(&format!("  {:>wide$}", row[column]));
        }
        table_line(out, &line, i == 0, style);
    }
}

/// Returns the width of the name column. The preferred width `names` is reduced if necessary to
/// leave `figures` columns for the numbers.
fn name_column_width(names: usize, figures: usize, style: Style) -> usize {
    names.min(style.width.saturating_sub(figures + 2)).max(NAME_COLUMN_MIN)
}

/// Pads a metric's name to `column`. A longer name gets its own line.
fn name_cell(result: &RunResult, name: &str, column: usize) -> String {
    let name = metric_label_in(result, &one_line(name));
    match columns(&name) > column {
        true => format!("{name}\n  {:column$}", ""),
        false => format!("{name:column$}"),
    }
}

/// Appends the list of written files, with one line per folder, such as `out/  report.html,
/// summary.json, metrics.parquet`. A long line is wrapped between file names. The short summary
/// names only the report.
pub(super) fn files(out: &mut String, files: &[PathBuf], limits: Limits, style: Style) {
    if let Some(report) = files.iter().find(|file| file.ends_with("report.html"))
        && !limits.verbose
    {
        let (report, others) = (report.display().to_string(), files.len() as u64 - 1);
        let others = if others > 0 {
            format!(" and {}", pluralize(others, "more file"))
        } else {
            String::new()
        };
        return labelled(out, "files", &format!("{}{others}", escape_controls(&report)), style);
    }
    let mut folders: Vec<(String, Vec<String>)> = Vec::new();
    for file in files {
        let folder = file.parent().map(|p| p.display().to_string()).unwrap_or_default();
        let folder = escape_controls(&folder).into_owned();
        let folder = if folder.is_empty() { ".".to_string() } else { folder };
        let name = file.file_name().map(|n| n.to_string_lossy().into_owned()).unwrap_or_default();
        match folders.iter_mut().find(|(f, _)| *f == folder) {
            Some((_, names)) => names.push(name),
            None => folders.push((folder, vec![name])),
        }
    }
    for (i, (folder, names)) in folders.iter().enumerate() {
        let label = if i == 0 { "files" } else { "     " };
        let indent = 7 + columns(folder) + 3;
        let names = match names.len() {
            ..=6 => hanging(&names.join(", "), indent, style.width.max(indent + 30)),
            many if names[0].ends_with(".html") => {
                format!("{} and {} more files", names[0], many - 1)
            }
            many => format!("{many} files"),
        };
        labelled(out, label, &format!("{folder}{}  {names}", std::path::MAIN_SEPARATOR), style);
    }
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
