//! Time series as stored in a sweep's rows: [`CELLS`] + 1 samples over the whole run, and as many
//! again around a fault that would span only a few cells.

use winstorm_base::{SimDuration, SortedMap, sorted_by_key};
use winstorm_scenario::metrics::FaultSpan;
use winstorm_scenario::metrics::RunResult;
use winstorm_scenario::metrics::Series;
use winstorm_scenario::metrics::distribution::sort_samples;
use winstorm_scenario::metrics::lookups::ALL_SITES_LINE;

/// The number of intervals into which a time series is divided for sampling. A sampled series has
/// `CELLS + 1` points.
pub const CELLS: usize = 240;
/// The maximum number of series kept per run. A scenario may have one series per host.
const LINES_MAX: usize = 24;
/// The charts that show the effect of a fault, and are drawn a second time as a close-up.
const CLOSE_UP_CHARTS: [&str; 2] = ["resolution", "names-known"];
/// The maximum length of a close-up chart, as a fraction of the run. Only periods up to this length
/// need a close-up, because they are hard to see in a chart of the whole run.
const CLOSE_UP_FRACTION_MAX: f64 = 1.0 / 5.0;
/// The tolerance for comparing times, in seconds. It exceeds the rounding error of summed
/// fractions.
const TIME_EPSILON: f64 = 1e-6;

/// A time series sampled at equal intervals. Missing values are NaN.
#[derive(Clone, Debug)]
pub struct SampledSeries {
    /// The ID of the chart that the series belongs to.
    pub chart: String,
    /// The series' name in the chart's legend.
    pub line: String,
    /// The unit of the values.
    pub unit: String,
    /// The time of the first sample, in seconds since the start of the run.
    pub from: f64,
    /// The time of the last sample, in seconds since the start of the run.
    pub until: f64,
    /// [`CELLS`] + 1 values.
    pub values: Vec<f32>,
}

impl PartialEq for SampledSeries {
    fn eq(&self, other: &SampledSeries) -> bool {
        let bits = |s: &SampledSeries| s.values.iter().map(|v| v.to_bits()).collect::<Vec<_>>();
        (&self.chart, &self.line, &self.unit) == (&other.chart, &other.line, &other.unit)
            && (self.from, self.until) == (other.from, other.until)
            && bits(self) == bits(other)
    }
}

impl SampledSeries {
    /// Returns `true` if the series covers exactly the given interval, in seconds.
    pub fn has_span(&self, (from, until): (f64, f64)) -> bool {
        (self.from - from).abs() < TIME_EPSILON && (self.until - until).abs() < TIME_EPSILON
    }

    /// Returns the time of the sample at index `cell`, in seconds since the start of the run.
    pub fn at(&self, cell: usize) -> f64 {
        self.from + (self.until - self.from) * cell as f64 / CELLS as f64
    }

    /// Returns the times of all samples.
    pub fn times(&self) -> Vec<f64> {
        (0..CELLS + 1).map(|cell| self.at(cell)).collect()
    }
}

/// Samples the time series of `run`, whose planned length is `duration`. The close-ups cover the first
/// fault, which all runs of a sweep have in common, and the one of the worst incident.
pub fn sampled_series(run: &RunResult, duration: SimDuration) -> Vec<SampledSeries> {
    let faults = [0, run.account.close_up].map(|index| run.faults.get(index).cloned());
    sample(&run.charts.series, &Vec::from_iter(faults.into_iter().flatten()), duration)
}

/// Samples time series at equal intervals. `duration` is the length of the run.
///
/// A series that shows the effect of faults is also sampled more finely around each of `faults`,
/// for close-up charts.
pub fn sample(
    series: &[Series],
    faults: &[FaultSpan],
    duration: SimDuration,
) -> Vec<SampledSeries> {
    let finite = |series: &&Series| series.points.iter().any(|(_, value)| value.is_finite());
    let end = duration.as_secs_f64();
    let one = |s: &Series| {
        let mut kept = vec![between(s, (0.0, end))];
        for span in faults.iter().filter_map(|fault| close_up(&s.chart, fault, end)) {
            if !kept.iter().any(|known| known.has_span(span)) {
                kept.push(between(s, span));
            }
        }
        kept
    };
    let lines_by_chart = SortedMap::counted(series.iter().map(|own| &own.chart));
    // The series of many servers or sites must not crowd out those that a sweep draws.
    let siblings =
        |own: &Series| if own.line == ALL_SITES_LINE { 0 } else { lines_by_chart[&own.chart] };
    let mut kept =
        sorted_by_key(series.iter().filter(finite).enumerate(), |(_, own)| siblings(own));
    kept.truncate(LINES_MAX);
    sorted_by_key(kept, |&(index, _)| index).into_iter().flat_map(|(_, own)| one(own)).collect()
}

/// Returns the interval of a close-up, from shortly before `fault` until a while after it, in
/// seconds.
///
/// Returns `None` if the chart does not show the effect of faults, or if the fault is long enough
/// to see without a close-up.
pub fn close_up(chart: &str, fault: &FaultSpan, end: f64) -> Option<(f64, f64)> {
    if !CLOSE_UP_CHARTS.contains(&chart) {
        return None;
    }
    let (began, ended) = fault.seconds();
    let long = (ended - began).max(end / 400.0);
    let from = (began - long / 3.0).max(0.0);
    let until = (ended + long).min(end);
    (until - from <= end * CLOSE_UP_FRACTION_MAX).then_some((from, until))
}

fn between(series: &Series, (from, until): (f64, f64)) -> SampledSeries {
    let (chart, line, unit) = (series.chart.clone(), series.line.clone(), series.unit.clone());
    let mut sampled = SampledSeries { chart, line, unit, from, until, values: Vec::new() };
    let moments = sampled.times();
    sampled.values = if series.steps {
        steps(&series.points, &moments)
    } else {
        windows(&series.points, &moments)
    };
    sampled
}

/// Returns the value of a step series at each of the ascending `moments`, or NaN before its first
/// point.
fn steps(points: &[(f64, f64)], moments: &[f64]) -> Vec<f32> {
    let mut later = points;
    let mut value = f32::NAN;
    let value_at = |&at: &f64| {
        if later.first().is_some_and(|p| p.0 <= at + TIME_EPSILON) {
            let passed = 1 + later[1..].partition_point(|p| p.0 <= at + TIME_EPSILON);
            (value, later) = (later[passed - 1].1 as f32, &later[passed..]);
        }
        value
    };
    moments.iter().map(value_at).collect()
}

/// Samples a series in which each point holds the value for the time window that ends at that
/// point. Returns the value at each of `moments`, or NaN if the series has no window covering that
/// time.
fn windows(points: &[(f64, f64)], moments: &[f64]) -> Vec<f32> {
    let mut gaps: Vec<f64> = points.windows(2).map(|w| w[1].0 - w[0].0).collect();
    sort_samples(&mut gaps);
    let usual = gaps.get(gaps.len().saturating_sub(1) / 2).copied().unwrap_or(f64::INFINITY);
    let value = |&at: &f64| match points.get(points.partition_point(|p| p.0 <= at + TIME_EPSILON)) {
        Some(&(end, value)) if end - at <= usual + TIME_EPSILON => value as f32,
        _ => f32::NAN,
    };
    moments.iter().map(value).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn series(chart: &str, steps: bool, points: Vec<(f64, f64)>) -> Series {
        Series { chart: chart.into(), line: "l".into(), unit: "%".into(), steps, points }
    }

    #[test]
    fn many_servers_leave_room_for_a_series_of_the_whole_network() {
        let mut all = vec![series("of each server", true, vec![(0.0, 1.0)]); 2 * LINES_MAX];
        all.push(series("of all", true, vec![(0.0, 1.0)]));
        let kept = sample(&all, &[], SimDuration::from_secs(240));
        assert_eq!((kept.len(), &*kept[LINES_MAX - 1].chart), (LINES_MAX, "of all"));
    }

    #[test]
    fn what_holds_is_sampled_and_a_missing_window_stays_missing() {
        let duration = SimDuration::from_secs(240);
        let of = |steps, points| sample(&[series("c", steps, points)], &[], duration).remove(0);
        let held = of(true, vec![(10.0, 1.0), (20.5, 2.0)]);
        assert!(held.values[9].is_nan() && held.values.len() == CELLS + 1);
        assert_eq!((held.values[10], held.values[20], held.values[21]), (1.0, 1.0, 2.0));
        let windows = of(false, vec![(60.0, 5.0), (120.0, 6.0), (240.0, 7.0)]);
        assert_eq!((windows.values[1], windows.values[61], windows.values[200]), (5.0, 6.0, 7.0));
        assert!(windows.values[150].is_nan(), "no window ended at 180");
        assert_eq!((windows.values[59], windows.values[60]), (5.0, 6.0), "a window begins at 60");
    }

    #[test]
    fn around_a_short_fault_the_moments_lie_closer_together() {
        let duration = SimDuration::from_secs(86_400);
        let at = |secs| winstorm_base::SimTime::ZERO + SimDuration::from_secs(secs);
        let outage = FaultSpan { from: at(32_400), until: at(34_200), ..FaultSpan::default() };
        let known =
            series("names-known", true, vec![(0.0, 800.0), (32_400.0, 0.0), (34_230.0, 850.0)]);
        let lines = sample(&[known], &[outage], duration);
        let [whole, close] = &lines[..] else { panic!("{lines:?}") };
        assert!(whole.has_span((0.0, 86_400.0)) && !close.has_span((0.0, 86_400.0)));
        let back =
            |s: &SampledSeries| (1..=CELLS).find(|&i| s.values[i - 1] == 0.0 && s.values[i] > 0.0);
        let back = [whole, close].map(|s| s.at(back(s).expect("it comes back")));
        assert_eq!(back[0], 34_560.0, "the next of 240 moments of a day");
        assert!((34_230.0..34_250.0).contains(&back[1]), "{back:?}");
    }
}
