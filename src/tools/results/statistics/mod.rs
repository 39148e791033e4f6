//! The figures and verdicts that follow from the runs of a study. Nothing here accesses files.

mod combine;
mod gate;
mod highlights;
mod intervals;
mod metrics;
mod regressions;
mod search;
mod selection;
mod threshold;

pub use combine::{are_parts, compare_sweeps, plain_combination, side_by_side, whole_run};
pub use gate::SurvivalGate;
pub use highlights::{Outlier, most_sensitive, outliers};
pub use intervals::{
    Bounds, Interval, MEDIAN_VALUES_MIN, NoInterval, Rate, Sample, ascending, quantile,
};
pub use metrics::{
    ComparedMetric, Difference, EVERY_SETTING, Spread, Statistic, VerdictCounts, compared_metrics,
    failure_rate, failure_rate_difference, has_identical_runs, informative_metrics, is_detail,
    label, rate, tally,
};
pub use regressions::{ChangedExpectation, changed_expectations, judge_frequency, judge_tables};
pub use search::{OutcomeKind, PointCounts, ReproductionFile, SearchReport};
pub use selection::{headline_keys, is_measured, is_selected, key_metrics, printed_name};
pub use threshold::Threshold;
