//! The tables of metrics in the report on a sweep.

use super::losses;
use super::text::describe_median;
use crate::document::{Column, Document, Row, row};
use crate::limits::Limits;
use crate::style::Paint;
use winstorm_base::text::{columns, one_line};
use winstorm_explore::studies::results::sweep::Sweep;
use winstorm_results::statistics::{ComparedMetric, is_detail, label};

/// The maximum number of lines of metrics to print. The limit is exceeded if necessary to show at
/// least `METRICS_MIN` metrics.
const LINES_MAX: usize = 42;
const METRICS_MIN: usize = 4;
/// Width at which the name of a setting is truncated, in terminal columns.
const NAME_MAX: usize = 44;

pub(super) fn setting_label(sweep: &Sweep, combination: usize, limits: Limits) -> String {
    let name = one_line(&label(sweep, combination));
    // With several axes, the end of the name may be all that tells two settings apart.
    if limits.is_page || sweep.axes.len() > 1 || columns(&name) <= NAME_MAX {
        name
    } else {
        name.chars().take(NAME_MAX - 1).chain(['…']).collect()
    }
}

/// Appends the metrics of the full summary or the page.
pub(super) fn all_metrics(
    out: &mut Document,
    sweep: &Sweep,
    metrics: &[ComparedMetric],
    limits: Limits,
) {
    let is_compared = sweep.combinations.len() > 1;
    let is_shown = |metric: &&ComparedMetric| {
        let is_shown_above = is_compared && losses::is_loss(&metric.key);
        limits.is_page || !is_detail(&sweep.catalogue, &metric.key) && !is_shown_above
    };
    let (constant, differing): (Vec<_>, Vec<_>) =
        metrics.iter().filter(is_shown).cloned().partition(ComparedMetric::is_constant);
    let lines_each = if is_compared { sweep.combinations.len() + 1 } else { 1 };
    let most = if limits.is_page { usize::MAX } else { (LINES_MAX / lines_each).max(METRICS_MIN) };
    out.section("metrics");
    // If no metric differs between runs, show the constant ones instead.
    metric_table(
        out,
        sweep,
        if differing.is_empty() { &constant } else { &differing },
        most,
        is_compared,
    );
    if limits.is_page && !differing.is_empty() {
        same_everywhere(out, sweep, "Identical in all runs", &Vec::from_iter(&constant));
        out.paragraph(Paint::Dim.text("CI is the 95 % confidence interval of the median. A paired difference compares the runs with those of \
             the first setting on the same seeds. A run is unfinished if it ended before the measured \
             period did, so that its value is only a lower bound."));
    }
}

/// Appends one line with the values of `metrics`, which no setting changes.
pub(super) fn same_everywhere(
    out: &mut Document,
    sweep: &Sweep,
    title: &str,
    metrics: &[&ComparedMetric],
) {
    if !metrics.is_empty() {
        let figures = metrics
            .iter()
            .map(|metric| format!("{} = {}", metric.name, describe_median(sweep, metric, 0)));
        out.paragraph(format!("{title}: {}.", Vec::from_iter(figures).join("; ")));
    }
}

/// Appends the spread over the seeds of the first `most` of `all` metrics. Unless the table is
/// `by_setting`, the first setting stands for all.
pub(super) fn metric_table(
    out: &mut Document,
    sweep: &Sweep,
    all: &[ComparedMetric],
    most: usize,
    by_setting: bool,
) {
    let mut shown = Vec::from_iter(all);
    // Metrics that no setting changes must not crowd out those that the sweep compares.
    shown.sort_by_cached_key(|metric| by_setting && !metric.depends_on_setting());
    shown.truncate(most);
    let settings = || 0..sweep.combinations.len();
    let mut spreads = shown.iter().flat_map(|metric| settings().filter_map(|c| metric.spread(c)));
    let has_intervals = spreads.any(|spread| spread.interval.is_ok());
    let mut rows = Vec::new();
    for metric in shown {
        if !by_setting {
            rows.push(spread_row(sweep, metric, 0, metric.name.clone(), has_intervals));
            continue;
        }
        rows.push(row![Paint::Strong.text(&metric.name)]);
        for (c, label) in metric.distinct_settings(sweep) {
            rows.push(Row { depth: 1, ..spread_row(sweep, metric, c, label, has_intervals) });
            if let Some(difference) = metric.difference(c).filter(|difference| difference.n > 1) {
                rows.push(Row {
                    depth: 2,
                    ..row!["paired difference"].and(metric.describe_difference(&difference))
                });
            }
        }
    }
    if settings().all(|c| sweep.rows_of(c).len() <= 1) {
        for row in &mut rows {
            row.cells.truncate(2);
        }
        out.table(Column::all(&["metrics"], &["value"]), rows);
    } else {
        let columns = vec![
            Column::text("metrics over all seeds"),
            Column::number("median"),
            Column::optional("95 % CI", 2),
            Column::optional("p10", 0),
            Column::optional("p90", 0),
            Column::optional("worst", 1),
        ];
        out.table(columns, rows);
    }
    out.more(all.len(), most, "");
}

fn spread_row(
    sweep: &Sweep,
    metric: &ComparedMetric,
    c: usize,
    mut label: String,
    has_intervals: bool,
) -> Row {
    let Some(spread) = metric.spread(c) else { return row![label, "not measured"] };
    let notes = metric.partial_coverage(sweep, c).into_iter().chain(spread.describe_unfinished());
    label.extend(notes.map(|note| format!(", {note}")));
    let interval = if has_intervals { metric.describe_interval(&spread) } else { String::new() };
    let figures = [Some(spread.p10), Some(spread.p90), spread.worst]
        .map(|figure| figure.map_or("-".into(), |figure| metric.describe_briefly(figure)));
    row![label, metric.describe(spread.median), interval].and(figures)
}

/// Appends the confidence intervals of the median of `metric` under `settings`, and of its
/// difference from the first setting. Appends nothing if there is no interval.
pub(super) fn intervals(
    out: &mut Document,
    sweep: &Sweep,
    metric: &ComparedMetric,
    settings: &[usize],
    limits: Limits,
) {
    if settings.iter().filter_map(|&c| metric.spread(c)).all(|spread| spread.interval.is_err()) {
        return;
    }
    let row = |&c: &usize| {
        let median = metric
            .spread(c)
            .map_or("not measured".into(), |spread| metric.describe_interval(&spread));
        let difference =
            metric.difference(c).map(|difference| metric.describe_difference(&difference));
        row![setting_label(sweep, c, limits), median].and(difference.map(|[_, interval]| interval))
    };
    let mut remark = metric.name.clone();
    if settings.len() < sweep.combinations.len() {
        remark += &format!(", {} of {} settings", settings.len(), sweep.combinations.len());
    }
    out.section_with("95 % confidence intervals (CI)", &remark);
    out.table(
        Column::all(
            &[
                "setting",
                "the median lies within",
                "difference from the first setting, seed by seed",
            ],
            &[],
        ),
        settings.iter().map(row).collect(),
    );
}
