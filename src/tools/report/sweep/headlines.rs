//! The sentences with which the report on a sweep opens.

use super::text::describe_median;
use winstorm_explore::studies::results::sweep::Sweep;
use winstorm_results::statistics::{ComparedMetric, headline_keys, label};

/// A sentence that says how a metric depends on the setting.
pub(super) struct Headline {
    pub text: String,
    /// The settings with the lowest and the highest median.
    pub extremes: [usize; 2],
}

/// Returns the sentences with which the report opens: one for each of the `key` metrics that is a
/// headline figure, or one for the first that was `chosen`.
pub(crate) fn headlines(sweep: &Sweep, key: &[ComparedMetric], chosen: &[String]) -> Vec<Headline> {
    let keys = headline_keys(sweep);
    let figures = key.iter().filter(|metric| !chosen.is_empty() || keys.contains(&metric.key));
    // With random faults, each run may open with the figure of another fault.
    let most_of_a_run = sweep.rows.iter().map(|row| row.headlines.len()).max().unwrap_or(0);
    let count = if chosen.is_empty() { most_of_a_run } else { 1 };
    let mut headlines = Vec::new();
    for metric in figures.take(count) {
        headlines.extend(headline(sweep, metric));
    }
    headlines
}

fn headline(sweep: &Sweep, metric: &ComparedMetric) -> Option<Headline> {
    let settings = sweep.combinations.len();
    let mut medians =
        Vec::from_iter((0..settings).filter_map(|c| Some((c, metric.spread(c)?.median))));
    medians.sort_by(|(_, a), (_, b)| a.high.total_cmp(&b.high).then(a.low.total_cmp(&b.low)));
    let (&(lowest, _), &(highest, _)) = (medians.first()?, medians.last()?);
    let [low, high] = [lowest, highest].map(|c| describe_median(sweep, metric, c));
    let range = if settings == 1 {
        low
    } else if low != high {
        format!("between {low} ({}) and {high} ({})", label(sweep, lowest), label(sweep, highest))
    } else if medians.len() == settings {
        format!("{low} with every setting")
    } else {
        format!("{low} with {}", label(sweep, lowest))
    };
    let statistic = if sweep.rows.len() > settings { ", median over the seeds" } else { "" };
    Some(Headline {
        text: format!("{}{statistic}: {range}", metric.name),
        extremes: [lowest, highest],
    })
}
