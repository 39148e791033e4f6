//! Compares what each setting costs the clients that look up names: one table and one chart of the
//! three loss metrics (see [`winstorm_scenario::metrics::losses`]). Both are produced for every
//! sweep that compares settings and recorded these metrics.

use super::charts::panel;
use super::titles::empty_chart;
use crate::charts::chart::Chart;
use crate::document::{Column, Document, row};
use winstorm_explore::studies::results::axis_label;
use winstorm_explore::studies::results::sweep::Sweep;
use winstorm_results::statistics::{ComparedMetric, EVERY_SETTING, label};

/// The most settings for which the chart is drawn.
const SETTINGS_MAX: usize = 8;
/// The loss metrics, as (name, explanation).
const LOSSES: [(&str, &str); 3] = [
    ("loss.unresolved_time", "summed over all clients"),
    ("loss.stale_answers", "addresses that led to no running owner"),
    ("loss.lost_registrations", "names of running hosts on no server"),
];

/// Returns whether `name` is one of the loss metrics.
pub(crate) fn is_loss(name: &str) -> bool {
    LOSSES.iter().any(|(loss, ..)| *loss == name)
}

/// Returns the loss metrics that the sweep recorded, each with its explanation. Returns an empty
/// list if the sweep has fewer than two combinations of settings to compare.
fn loss_metrics<'a>(
    sweep: &Sweep,
    metrics: &'a [ComparedMetric],
) -> Vec<(&'a ComparedMetric, &'static str)> {
    if sweep.combinations.len() < 2 {
        return Vec::new();
    }
    let find = |name| metrics.iter().find(|metric| metric.key == name);
    LOSSES.iter().filter_map(|&(name, what)| Some((find(name)?, what))).collect()
}

/// Appends the table that compares losses between settings, unless the sweep has only one setting or
/// recorded no loss metric.
pub(super) fn section(out: &mut Document, sweep: &Sweep, metrics: &[ComparedMetric]) {
    let metrics = loss_metrics(sweep, metrics);
    if metrics.is_empty() {
        return;
    }
    let first = match sweep.axes.as_slice() {
        [axis] => axis_label(axis, &sweep.axes).to_string(),
        _ => "setting".to_string(),
    };
    let head = [first].into_iter().chain(metrics.iter().map(|(s, _)| s.name.clone()));
    let is_alike = !metrics.iter().any(|(metric, _)| metric.depends_on_setting());
    let row = |c: usize| {
        let cells = metrics.iter().map(|(metric, _)| match metric.spread(c) {
            None => "-".to_string(),
            Some(s) => {
                let [low, middle, high] =
                    [s.p10, s.median, s.p90].map(|v| metric.describe_briefly(v));
                format!("{middle} ({low} to {high})")
            }
        });
        let name = if is_alike { EVERY_SETTING.to_string() } else { label(sweep, c) };
        row![name].and(cells)
    };
    let count = if is_alike { 1 } else { sweep.combinations.len() };
    out.section_with("losses", "median over the runs (10th to 90th percentile)");
    out.table(head.map(|title| Column::text(&title)).collect(), (0..count).map(row).collect());
}

/// Returns the chart that compares losses between settings, with a panel per loss metric. Returns
/// `None` if no loss metric was recorded, or if the sweep has only one setting or too many to draw,
/// or if the losses are the same under all settings.
pub(super) fn chart(sweep: &Sweep, metrics: &[ComparedMetric]) -> Option<Chart> {
    let metrics = loss_metrics(sweep, metrics);
    let count = sweep.combinations.len();
    if count > SETTINGS_MAX || !metrics.iter().any(|(metric, _)| metric.depends_on_setting()) {
        return None;
    }
    let panels = metrics.iter().map(|(metric, _)| panel(sweep, metric)).collect();
    let notes = metrics.iter().map(|(metric, what)| format!("{}: {what}", metric.name)).collect();
    Some(Chart { panels, notes, ..empty_chart(sweep, "losses", "Impact on clients".into()) })
}
