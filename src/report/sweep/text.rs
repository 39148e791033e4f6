//! The terminal summary of a sweep: the verdict, the result of each setting, the failures and how
//! to reproduce them, the metrics that differ, and the output files.

use super::advice::{missing, replay_command, why_command};
use super::json::tally;
use super::page::facts;
use super::stats::{ComparedMetric, Statistic, compared_metrics, is_detail, without_occurrence};
use super::{losses, reach};
use crate::format::{duration, grouped, pluralize, sorted_by_key, value};
use crate::impact::table as wrapped_table;
use crate::limits::{Limits, fit, select};
use crate::summary::{
    DONE, Paint, Style, SummaryExtras, WIDTH_MIN, files, heading, labelled, more, table_line,
    verdict_paint, verdict_word,
};
use winstorm_base::text::{Column, column_widths, columns, hanging, one_line, table_row, wrap};
use winstorm_scenario::metrics::definition::{Better, Prominence};
use winstorm_scenario::metrics::sweep::{INTERNAL_EXPECTATION, Sweep};

/// Maximum number of failure kinds printed. The output files list all of them.
const FAILURES_MAX: usize = 12;
/// Maximum number of entries printed in each of the two coverage lists.
const REACHED_MAX: usize = 16;
/// The maximum number of lines of metrics to print. The limit is exceeded if necessary to show at
/// least `METRICS_MIN` metrics.
const LINES_MAX: usize = 42;
const METRICS_MIN: usize = 4;
/// The maximum number of metrics by which the short summary compares settings.
const COMPARED_MAX: usize = 4;
/// Minimum width of the name column, in terminal columns.
const NAME_COLUMN_MIN: usize = 16;
/// Width at which the name of a setting is truncated, in terminal columns.
const NAME_MAX: usize = 40;

/// Renders the terminal summary of a sweep. The text ends with a newline.
pub fn sweep_text(sweep: &Sweep, extras: &SummaryExtras, style: Style) -> String {
    let style = Style { width: style.width.max(WIDTH_MIN), ..style };
    let key = if extras.verbose { Vec::new() } else { key_metrics(sweep) };
    fit(extras.verbose, |limits| render(sweep, extras, &key, limits, style))
}

/// Renders the summary within `limits`. `key` holds the metrics of the short summary.
fn render(
    sweep: &Sweep,
    extras: &SummaryExtras,
    key: &[ComparedMetric],
    limits: Limits,
    style: Style,
) -> String {
    let mut out = String::new();
    let verdict = sweep.outcome();
    let word = match sweep.is_impact_only() {
        true => DONE.into(),
        false => style.paint(verdict_paint(verdict), verdict_word(verdict)),
    };
    let title = style.paint(Paint::Strong, &one_line(&sweep.title));
    out.push_str(&format!("{word}  {title}\n"));
    let wall = extras.wall_s.map(|s| format!(" in {}", duration(s))).unwrap_or_default();
    out.push_str(&format!("      {}\n", hanging(&(facts(sweep) + &wall), 6, style.width)));
    for line in missing(sweep).iter().flat_map(|text| wrap(text.split(' '), " ", style.width - 6)) {
        out.push_str(&format!("      {}\n", style.paint(Paint::Open, &line)));
    }
    // Commands are never wrapped, because a wrapped command cannot be pasted.
    for line in &extras.resume_commands {
        out.push_str(&format!("      {line}\n"));
    }
    if has_identical_runs(sweep) {
        let text = "Every seed gave the same run. To vary it, use a range for `boot`, or `between` in a fault.";
        out.push_str(&format!(
            "      {}\n",
            style.paint(Paint::Open, &hanging(text, 6, style.width))
        ));
    }
    let impacts = sweep.impacts();
    let ranks = setting_ranks(sweep, key.first());
    let is_compared = sweep.combinations.len() > 1;
    if !sweep.is_impact_only() {
        match (limits.verbose, is_compared) {
            (true, _) => settings(&mut out, sweep, limits, style),
            (false, true) => comparison(&mut out, sweep, key, &ranks, limits, style),
            (false, false) => {
                let [passed, failed, inconclusive] = tally(sweep, 0);
                let (failed, inconclusive) = (grouped(failed), grouped(inconclusive));
                let mut counts = format!(
                    "{} passed, {failed} failed, {inconclusive} inconclusive",
                    pluralize(passed, "run")
                );
                if sweep.combinations.iter().any(|it| it.values.len() + it.overrides.len() > 0) {
                    counts += &format!(" with {}", one_line(&super::stats::label(sweep, 0)));
                }
                out.push_str(&format!("      {}\n", hanging(&counts, 6, style.width)));
            }
        }
        if sweep.expectations.is_empty() && !sweep.rows.is_empty() {
            let text = "The scenario has no expectations, so a pass means only that it ran.";
            heading(&mut out, &hanging(text, 0, style.width), style);
        }
    }
    failures(&mut out, sweep, &ranks, limits, style);
    always_inconclusive(&mut out, sweep, limits, style);
    if limits.verbose {
        // An impact analysis shows its metrics on the report page only.
        if impacts.is_empty() {
            loss_comparison(&mut out, sweep, limits, style);
            all_metrics(&mut out, sweep, limits, style);
            coverage(&mut out, sweep, style);
        }
    } else {
        if !is_compared {
            metric_table(&mut out, sweep, key, limits.metrics, "", style);
        }
        let unused = reach::families_never_injected(sweep);
        if !unused.is_empty() {
            let text = format!("Warning: no run injected these faults: {}", unused.join(", "));
            out += &format!("\n{}\n", style.paint(Paint::Open, &hanging(&text, 2, style.width)));
        }
    }
    crate::impact::text(&mut out, &impacts, limits, style);
    if !extras.files.is_empty() || !limits.verbose {
        out.push('\n');
    }
    files(&mut out, &extras.files, limits, style);
    if !limits.verbose {
        labelled(&mut out, "hint ", "add --verbose for the full summary", style);
    }
    out
}

/// Returns whether each setting ran with several seeds, all of which gave the same digest.
fn has_identical_runs(sweep: &Sweep) -> bool {
    (0..sweep.combinations.len()).map(|c| sweep.rows_of(c)).all(|rows| {
        rows.len() > 1 && rows.iter().all(|row| row.digest == rows[0].digest && !row.panicked())
    })
}

/// Returns the median of `metric` under the setting `c`, negated if necessary so that higher is
/// worse.
fn badness(sweep: &Sweep, metric: Option<&ComparedMetric>, c: usize) -> Option<f64> {
    let median = metric?.spread(sweep, c)?.median;
    Some(if metric?.better == Better::More { -median } else { median })
}

/// Returns the rank of each setting. Settings with more failed or inconclusive runs come first, and
/// then those with a worse median of `metric`.
fn setting_ranks(sweep: &Sweep, metric: Option<&ComparedMetric>) -> Vec<usize> {
    let key = |c| (c, tally(sweep, c), badness(sweep, metric, c).unwrap_or(f64::INFINITY));
    let mut all = Vec::from_iter((0..sweep.combinations.len()).map(key));
    all.sort_by(|a, b| b.1[1..].cmp(&a.1[1..]).then(b.2.total_cmp(&a.2)));
    sorted_by_key(0..all.len(), |&rank| all[rank].0)
}

/// Returns the metrics of the short summary, most important first. A distribution is represented by
/// its worst value in each run.
fn key_metrics(sweep: &Sweep) -> Vec<ComparedMetric> {
    if sweep.rows.iter().any(|row| row.impact.is_some()) {
        return Vec::new();
    }
    let settings = || 0..sweep.combinations.len();
    let is_expected = |metric: &ComparedMetric| {
        sweep.expected_metrics.iter().any(|name| without_occurrence(name) == metric.key)
    };
    let is_nonzero = |metric: &ComparedMetric| {
        settings().flat_map(|c| metric.values(sweep, c)).any(|v| v != 0.0)
    };
    let mut all = compared_metrics(sweep);
    all.retain(|metric| {
        metric.statistic != Statistic::Median
            && match sweep.catalogue.prominence(&metric.key) {
                Prominence::Headline => true,
                Prominence::Cost if is_nonzero(metric) => true,
                _ => is_expected(metric),
            }
    });
    let mut all = sorted_by_key(all, |metric| {
        // Settings are best compared by metrics whose medians differ by more than a tenth.
        let medians = || settings().filter_map(|c| Some(metric.spread(sweep, c)?.median));
        let differs = medians().fold(f64::INFINITY, f64::min) < 0.9 * medians().fold(0.0, f64::max);
        // The metrics of the whole run include what its faults cost.
        (!differs, !is_expected(metric), metric.key.starts_with("fault."))
    });
    if sweep.combinations.len() > 1 {
        // Omit a column that would repeat an earlier one. Two zeros are separate findings.
        let mut seen = Vec::new();
        all.retain(|metric| {
            let values =
                Vec::from_iter(settings().map(|c| Vec::from_iter(metric.values(sweep, c))));
            let column = (metric.unit.clone(), values);
            let is_new = !seen.contains(&column) || !is_nonzero(metric);
            seen.push(column);
            is_new
        });
    }
    all
}

/// Appends the table of the short summary that compares settings by their verdicts and by the
/// medians of the first few `metrics`. If there are too many settings, the table keeps the first,
/// the best and the worst by the first metric, and then those with the lowest `ranks`.
fn comparison(
    out: &mut String,
    sweep: &Sweep,
    metrics: &[ComparedMetric],
    ranks: &[usize],
    limits: Limits,
    style: Style,
) {
    let all = Vec::from_iter(0..sweep.combinations.len());
    let medians = all.iter().filter_map(|&c| Some((c, badness(sweep, metrics.first(), c)?)));
    let mut medians = Vec::from_iter(medians);
    medians.sort_by(|a, b| a.1.total_cmp(&b.1));
    let extremes = [medians.first(), medians.last()].map(|it| it.map_or(0, |it| it.0));
    let metrics = &metrics[..metrics.len().min(COMPARED_MAX).min(limits.metrics / 2)];
    let shown = select(&all, limits.settings, |c| (c > 0 && !extremes.contains(&c), ranks[c]));
    let has_inconclusive = all.iter().any(|&c| tally(sweep, c)[2] > 0);
    let verdicts = &["passed", "failed", "inconclusive"][..2 + usize::from(has_inconclusive)];
    let titles = Vec::from_iter(metrics.iter().map(|metric| metric.name.as_str()));
    let row = |&c: &usize| {
        let counts = tally(sweep, c).into_iter().take(verdicts.len()).map(grouped);
        let medians = metrics.iter().map(|metric| {
            let Some(spread) = metric.spread(sweep, c) else { return "-".to_string() };
            // A flawless median would hide a loss in fewer than half of the runs.
            let flawless = if metric.better == Better::More { 100.0 } else { 0.0 };
            let worst = spread.worst.filter(|&it| spread.median == flawless && it != flawless);
            let worst = worst.map(|it| format!("worst {}", value(it, &metric.unit)));
            let notes = Vec::from_iter(worst.into_iter().chain(metric.partial_coverage(sweep, c)));
            match value(spread.median, &metric.unit) {
                median if notes.is_empty() => median,
                median => format!("{median} ({})", notes.join(", ")),
            }
        });
        [setting_label(sweep, c)].into_iter().chain(counts).chain(medians).collect()
    };
    let title =
        if metrics.is_empty() { "runs by setting" } else { "runs and median metrics by setting" };
    heading(out, title, style);
    let head = [&["setting"], verdicts, &titles].concat().into_iter().map(String::from).collect();
    let rows = [head].into_iter().chain(shown.iter().map(row)).collect();
    numbered_table(out, rows, 1 + verdicts.len(), style);
    let failing = all.iter().filter(|&c| tally(sweep, *c)[1] > 0 && !shown.contains(c)).count();
    more(out, all.len(), shown.len(), &format!(", of which {failing} had failures"));
}

/// Appends a table whose headings, the first of `rows`, stay on one line. If the table is too wide,
/// the headings after the first `fixed` are replaced by numbers, which a legend explains. If the
/// table is still too wide, the widest numbered columns other than the first are dropped.
fn numbered_table(out: &mut String, mut rows: Vec<Vec<String>>, fixed: usize, style: Style) {
    let fits = |rows: &[Vec<String>]| {
        column_widths(rows).iter().map(|width| width + 2).sum::<usize>() <= style.width
    };
    let mut legend = Vec::new();
    if !fits(&rows) {
        legend = rows[0].split_off(fixed);
        rows[0].extend((1..=legend.len()).map(|number| format!("[{number}]")));
        while !fits(&rows)
            && let widths = column_widths(&rows)
            && let Some(widest) = (fixed + 1..widths.len()).max_by_key(|&n| widths[n])
        {
            legend.remove(widest - fixed);
            rows[0].pop();
            rows[1..].iter_mut().for_each(|row| drop(row.remove(widest)));
        }
        (1..).zip(&mut legend).for_each(|(n, title)| title.insert_str(0, &format!("[{n}] ")));
    }
    let head = rows.remove(0);
    wrapped_table(out, &Vec::from_iter(head.iter().map(String::as_str)), rows, style);
    for line in wrap(legend.iter().map(String::as_str), " · ", style.width - 2) {
        table_line(out, &format!("  {}", hanging(&line, 2, style.width)), true, style);
    }
}

fn setting_label(sweep: &Sweep, combination: usize) -> String {
    let name = one_line(&super::stats::label(sweep, combination));
    match columns(&name) > NAME_MAX {
        true => name.chars().take(NAME_MAX - 1).chain(['…']).collect(),
        false => name,
    }
}

/// Returns whether a table fits the terminal when its name column has the minimum width. The first
/// of `rows` is the heading.
fn has_room(rows: &[Vec<String>], style: Style) -> bool {
    let figures: usize = column_widths(rows)[1..].iter().map(|width| width + 2).sum();
    columns(&rows[0][0]).max(NAME_COLUMN_MIN) + 2 + figures <= style.width
}

/// Appends a table with the first column left-aligned and the others right-aligned. The first of
/// `rows` is the heading. A name that is too long gets a line of its own.
fn table(out: &mut String, rows: Vec<Vec<String>>, style: Style) {
    let widths = column_widths(&rows);
    let figures: usize = widths[1..].iter().map(|width| width + 2).sum();
    let least = columns(&rows[0][0]).max(NAME_COLUMN_MIN);
    let names = widths[0].min(style.width.saturating_sub(figures + 2)).max(least);
    let mut layout = Vec::from_iter(widths.into_iter().map(Column::Right));
    layout[0] = Column::Left(names + 2);
    out.push('\n');
    for (n, mut row) in rows.into_iter().enumerate() {
        if n > 0 {
            row[0].insert_str(0, "  ");
        }
        if columns(&row[0]) > names + 2 {
            *out += &(std::mem::take(&mut row[0]) + "\n");
            if row.iter().all(String::is_empty) {
                continue;
            }
        }
        table_line(out, &table_row(&layout, &row), n == 0, style);
    }
}

fn settings(out: &mut String, sweep: &Sweep, limits: Limits, style: Style) {
    let head = ["setting", "runs", "passed", "failed", "inconclusive"];
    let mut rows = vec![head.map(String::from).to_vec()];
    for c in 0..sweep.combinations.len().min(limits.settings) {
        let [passed, failed, inconclusive] = tally(sweep, c);
        let counts = [passed + failed + inconclusive, passed, failed, inconclusive].map(grouped);
        rows.push([setting_label(sweep, c)].into_iter().chain(counts).collect());
    }
    table(out, rows, style);
    more(out, sweep.combinations.len(), limits.settings, "");
}

/// Appends the kinds of failure. If there are too many, those of the settings with the lowest
/// `ranks` are kept.
fn failures(out: &mut String, sweep: &Sweep, ranks: &[usize], limits: Limits, style: Style) {
    // Internal errors come first, so that they are never omitted.
    let groups = sorted_by_key(sweep.failure_groups(), |g| g.expectation != INTERNAL_EXPECTATION);
    let most = limits.failures.min(FAILURES_MAX);
    if groups.is_empty() {
        return;
    }
    heading(out, "failures", style);
    let shown = select(&Vec::from_iter(&groups), most, |g| {
        (g.expectation != INTERNAL_EXPECTATION, ranks[g.combination as usize])
    });
    for g in &shown {
        let label = setting_label(sweep, g.combination as usize);
        let of = if sweep.axes.is_empty() { String::new() } else { format!("{label}: ") };
        let what = format!(
            "{of}{} · {} of {} ({}), first with seed {}",
            one_line(&g.expectation),
            grouped(g.count),
            pluralize(g.runs, "run"),
            value(g.share(), "%"),
            g.first_seed
        );
        finding(out, (Paint::Bad, "FAIL"), [&what, g.cause.as_ref().unwrap_or(&g.detail)], style);
        let command = replay_command(sweep, g.combination as usize, g.first_seed);
        out.push_str(&format!("  rerun  {command}\n"));
    }
    if let Some(first) =
        shown.iter().copied().chain(&groups).find(|group| group.expectation != INTERNAL_EXPECTATION)
    {
        out.push_str(&format!("  cause  {}\n", why_command(sweep, first)));
    }
    if groups.len() > most {
        let more = pluralize((groups.len() - most) as u64, "more kind");
        out.push_str(&format!("  and {more} of failure\n"));
    }
}

/// Appends one finding to the summary. The first line has the verdict and `texts[0]`, which names
/// what was checked. The next line has `texts[1]`, which describes what was observed.
fn finding(out: &mut String, (paint, verdict): (Paint, &str), texts: [&str; 2], style: Style) {
    let indent = verdict.len() + 4;
    let [what, seen] = texts.map(|text| hanging(text, indent, style.width));
    out.push_str(&format!("  {}  {what}\n{:indent$}{seen}\n", style.paint(paint, verdict), ""));
}

/// Lists the expectations that were inconclusive in every run of a setting, with the reasons.
fn always_inconclusive(out: &mut String, sweep: &Sweep, limits: Limits, style: Style) {
    let open = sweep.always_inconclusive();
    if open.is_empty() {
        return;
    }
    let most = limits.failures.min(FAILURES_MAX);
    heading(out, "inconclusive in every run", style);
    for (id, setting, why) in open.iter().take(most) {
        let of = setting.as_ref().map(|it| one_line(it) + ": ").unwrap_or_default();
        let what = of + &sweep.expectations[*id as usize];
        finding(out, (Paint::Open, "inconclusive"), [&what, why], style);
    }
    more(out, open.len(), most, "");
}

fn coverage(out: &mut String, sweep: &Sweep, style: Style) {
    let titles = ["coverage (number of runs)", "not covered by any run"];
    for (title, all) in titles.into_iter().zip(reach::describe_coverage(sweep)) {
        if !all.is_empty() && !sweep.rows.is_empty() {
            heading(out, title, style);
            let items = all.iter().take(REACHED_MAX).map(String::as_str);
            for line in wrap(items, " · ", style.width - 2) {
                out.push_str(&format!("  {}\n", hanging(&line, 2, style.width)));
            }
            more(out, all.len(), REACHED_MAX, " in the output files");
        }
    }
}

/// Appends a table that compares the losses under each setting.
fn loss_comparison(out: &mut String, sweep: &Sweep, limits: Limits, style: Style) {
    let Some((head, mut rows)) = losses::table(sweep) else { return };
    if rows.len() > limits.settings {
        return;
    }
    let mut title = "losses: median over the runs (10th to 90th percentile)";
    let figures: usize = column_widths(&rows)[1..].iter().map(|width| width + 2).sum();
    if NAME_COLUMN_MIN + figures > style.width {
        let cells = rows.iter_mut().flat_map(|row| &mut row[1..]);
        cells.for_each(|cell| cell.truncate(cell.find(" (").unwrap_or(cell.len())));
        title = "losses: median over the runs";
    }
    heading(out, title, style);
    wrapped_table(out, &Vec::from_iter(head.iter().map(String::as_str)), rows, style);
}

/// Appends the metrics of the full summary.
fn all_metrics(out: &mut String, sweep: &Sweep, limits: Limits, style: Style) {
    let compared = sweep.combinations.len() > 1;
    let shown_above = |s: &ComparedMetric| compared && losses::is_loss(&s.key);
    let matters = |s: &ComparedMetric| !is_detail(&sweep.catalogue, &s.key) && !shown_above(s);
    let (constant, differing): (Vec<ComparedMetric>, Vec<ComparedMetric>) =
        compared_metrics(sweep).into_iter().filter(matters).partition(|s| s.is_constant(sweep));
    // If no metric differs between runs, show the constant ones instead.
    let all = if differing.is_empty() { constant } else { differing };
    let each = if compared { sweep.combinations.len() + 1 } else { 1 };
    if sweep.combinations.len() <= limits.settings {
        let most = (LINES_MAX / each).max(METRICS_MIN);
        metric_table(out, sweep, &all, most, " in the output files", style);
    }
}

/// Appends the spread over the seeds of the first `most` of `all` metrics. `rest` says where the
/// other metrics are.
fn metric_table(
    out: &mut String,
    sweep: &Sweep,
    all: &[ComparedMetric],
    most: usize,
    rest: &str,
    style: Style,
) {
    if all.is_empty() {
        return;
    }
    let compared = sweep.combinations.len() > 1;
    let head = ["metrics over all seeds", "median", "p10", "p90", "worst"];
    let mut rows = vec![head.map(String::from).to_vec()];
    for metric in all.iter().take(most) {
        if compared {
            rows.push([metric.name.as_str(), "", "", "", ""].map(String::from).to_vec());
        }
        for c in 0..sweep.combinations.len() {
            let figures = match metric.spread(sweep, c) {
                None => ["-"; 4].map(String::from),
                Some(s) => [Some(s.median), Some(s.p10), Some(s.p90), s.worst]
                    .map(|v| value(v.unwrap_or(f64::NAN), &metric.unit)),
            };
            let mut label = match compared {
                true => format!("  {}", setting_label(sweep, c)),
                false => metric.name.clone(),
            };
            label.extend(metric.partial_coverage(sweep, c).map(|runs| format!(", {runs}")));
            rows.push([label].into_iter().chain(figures).collect());
        }
    }
    if (0..sweep.combinations.len()).all(|c| sweep.rows_of(c).len() <= 1) {
        rows.iter_mut().for_each(|row| row.truncate(2));
        rows[0] = vec!["metrics".into(), "value".into()];
    } else if !has_room(&rows, style) {
        rows.iter_mut().for_each(|row| drop(row.drain(2..4)));
    }
    table(out, rows, style);
    more(out, all.len(), most, rest);
}
