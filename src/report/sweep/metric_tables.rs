//! The tables of metrics in the terminal summary of a sweep.

use super::losses;
use super::stats::{ComparedMetric, EVERY_SETTING, is_detail};
use crate::impact::table as wrapped_table;
use crate::limits::Limits;
use crate::summary::{Style, heading, more, table_line};
use winstorm_base::text::{Column, column_widths, columns, hanging, one_line, table_row};
use winstorm_scenario::metrics::sweep::Sweep;

/// The maximum number of lines of metrics to print. The limit is exceeded if necessary to show at
/// least `METRICS_MIN` metrics.
const LINES_MAX: usize = 42;
const METRICS_MIN: usize = 4;
/// Minimum width of the name column, in terminal columns.
const NAME_COLUMN_MIN: usize = 16;
/// Width at which the name of a setting is truncated, in terminal columns.
const NAME_MAX: usize = 40;

pub(super) fn setting_label(sweep: &Sweep, combination: usize) -> String {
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
pub(super) fn table(out: &mut String, rows: Vec<Vec<String>>, style: Style) {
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

/// Appends a table that compares the losses under each setting.
pub(super) fn loss_comparison(
    out: &mut String,
    sweep: &Sweep,
    metrics: &[ComparedMetric],
    limits: Limits,
    style: Style,
) {
    let Some((head, mut rows)) = losses::table(sweep, metrics) else { return };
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
pub(super) fn all_metrics(
    out: &mut String,
    sweep: &Sweep,
    metrics: &[ComparedMetric],
    limits: Limits,
    style: Style,
) {
    let compared = sweep.combinations.len() > 1;
    let shown_above = |s: &ComparedMetric| compared && losses::is_loss(&s.key);
    let matters = |s: &ComparedMetric| !is_detail(&sweep.catalogue, &s.key) && !shown_above(s);
    let (constant, differing): (Vec<ComparedMetric>, Vec<ComparedMetric>) =
        metrics.iter().filter(|it| matters(it)).cloned().partition(|s| s.is_constant());
    // If no metric differs between runs, show the constant ones instead.
    let all = if differing.is_empty() { constant } else { differing };
    let each = if compared { sweep.combinations.len() + 1 } else { 1 };
    if sweep.combinations.len() <= limits.settings {
        let most = (LINES_MAX / each).max(METRICS_MIN);
        metric_table(out, sweep, &all, most, true, style);
    }
}

/// Appends the spread over the seeds of the first `most` of `all` metrics. Only the full summary
/// (`verbose`) has a row for each setting; in the short one, the first setting stands for all.
pub(super) fn metric_table(
    out: &mut String,
    sweep: &Sweep,
    all: &[ComparedMetric],
    most: usize,
    verbose: bool,
    style: Style,
) {
    if all.is_empty() {
        return;
    }
    let by_setting = verbose && sweep.combinations.len() > 1;
    let head = ["metrics over all seeds", "median", "95 % CI", "p10", "p90", "worst"];
    let mut rows = vec![head.map(String::from).to_vec()];
    let mut has_interval = false;
    let row_of = |cells: &[String]| {
        Vec::from_iter((0..head.len()).map(|n| cells.get(n).cloned().unwrap_or_default()))
    };
    let mut shown = Vec::from_iter(all);
    if by_setting && all.len() > most {
        // Metrics that no setting changes must not crowd out those that the sweep compares.
        shown.sort_by_cached_key(|metric| !metric.depends_on_setting());
    }
    for metric in shown.into_iter().take(most) {
        let count = if by_setting { metric.distinct_settings(sweep).len() } else { 1 };
        rows.extend(by_setting.then(|| row_of(std::slice::from_ref(&metric.name))));
        for c in 0..count {
            let mut label = match (by_setting, count) {
                (false, _) => metric.name.clone(),
                (true, 1) => format!("  {EVERY_SETTING}"),
                (true, _) => format!("  {}", setting_label(sweep, c)),
            };
            let Some(s) = metric.spread(c) else {
                rows.push(row_of(&[label, "not measured".into()]));
                continue;
            };
            let notes =
                metric.partial_coverage(sweep, c).into_iter().chain(s.describe_unfinished());
            label.extend(notes.map(|note| format!(", {note}")));
            let [p10, p90, worst] = [Some(s.p10), Some(s.p90), s.worst]
                .map(|v| v.map_or("-".into(), |v| metric.describe_briefly(v)));
            rows.push(vec![
                label,
                metric.describe(s.median),
                metric.describe_interval(&s),
                p10,
                p90,
                worst,
            ]);
            has_interval |= s.interval.is_ok();
            if let Some(difference) = metric.difference(c).filter(|it| it.interval.is_ok()) {
                let [median, interval] = metric.describe_difference(&difference);
                rows.push(row_of(&["    paired difference".into(), median, interval]));
            }
        }
    }
    let remove = |rows: &mut [Vec<String>], title: &str| {
        if let Some(column) = rows[0].iter().position(|it| it == title) {
            rows.iter_mut().for_each(|row| drop(row.remove(column)));
        }
    };
    if (0..sweep.combinations.len()).all(|c| sweep.rows_of(c).len() <= 1) {
        rows.iter_mut().for_each(|row| row.truncate(2));
        rows[0] = vec!["metrics".into(), "value".into()];
    } else if !has_interval {
        remove(&mut rows, "95 % CI");
    }
    // The short summary keeps each metric on one line if it can.
    if !verbose && column_widths(&rows).iter().map(|width| width + 2).sum::<usize>() > style.width {
        ["p10", "p90"].iter().for_each(|title| remove(&mut rows, title));
    }
    for titles in [&["p10", "p90"][..], &["worst"], &["95 % CI"]] {
        if !has_room(&rows, style) {
            titles.iter().for_each(|title| remove(&mut rows, title));
        }
    }
    table(out, rows, style);
    more(out, all.len(), most, if verbose { " in the output files" } else { "" });
}

/// Appends the confidence intervals of the median of `metric` under `settings`, and of its
/// difference from the first setting. Appends nothing if there is no interval.
pub(super) fn intervals(
    out: &mut String,
    sweep: &Sweep,
    metric: &ComparedMetric,
    settings: &[usize],
    style: Style,
) {
    let spreads = Vec::from_iter(settings.iter().map(|&c| metric.spread(c)));
    if spreads.iter().flatten().all(|spread| spread.interval.is_err()) {
        return;
    }
    let row = |(&c, spread): (&usize, &Option<_>)| {
        let median =
            spread.as_ref().map_or("not measured".into(), |it| metric.describe_interval(it));
        let difference = metric.difference(c).map(|it| {
            let [_, interval] = metric.describe_difference(&it);
            interval
        });
        vec![setting_label(sweep, c), median, difference.unwrap_or_default()]
    };
    let mut title = format!("95 % confidence intervals (CI): {}", metric.name);
    if settings.len() < sweep.combinations.len() {
        title += &format!(", {} of {} settings", settings.len(), sweep.combinations.len());
    }
    heading(out, &hanging(&title, 0, style.width), style);
    let rows = settings.iter().zip(&spreads).map(row).collect();
    wrapped_table(out, &["setting", "median", "paired difference from the first"], rows, style);
}
