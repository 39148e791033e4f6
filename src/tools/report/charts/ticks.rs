//! Chooses the positions and labels of axis ticks.

use crate::format::{duration, number, seconds_per, unique_in_order};

const MINUTE: f64 = 60.0;
const HOUR: f64 = 3600.0;
const DAY: f64 = 86_400.0;

/// The conventional intervals between the ticks of a time axis. Each entry is a unit, in seconds,
/// and the multiples of that unit that may be used. Intervals longer than any listed here are
/// multiples of a day.
const TIME_STEPS: [(f64, &[f64]); 4] = [
    (1.0, &[1.0, 2.0, 5.0, 10.0, 15.0, 30.0]),
    (MINUTE, &[1.0, 2.0, 5.0, 10.0, 15.0, 30.0]),
    (HOUR, &[1.0, 2.0, 3.0, 4.0, 6.0, 12.0]),
    (DAY, &[1.0, 2.0, 5.0, 10.0, 30.0]),
];

/// An axis tick: (value, label).
pub(crate) type Tick = (f64, String);

/// Returns the smallest value of 1, 2 or 5 times a power of ten that is at least `rough`.
fn round_up(rough: f64) -> f64 {
    let power = 10f64.powf(rough.log10().floor());
    let steps = [1.0, 2.0, 5.0, 10.0];
    // Allow for rounding errors: 0.3 / 3 is not quite 0.1.
    power * steps.into_iter().find(|s| s * power >= rough * 0.999_999).unwrap_or(10.0)
}

fn time_step(rough: f64) -> f64 {
    if rough <= 0.5 {
        return round_up(rough);
    }
    let mut steps = TIME_STEPS.iter().flat_map(|(unit, all)| all.iter().map(move |n| n * unit));
    steps.find(|&s| s >= rough * 0.999_999).unwrap_or_else(|| round_up(rough / DAY) * DAY)
}

/// Returns a round interval that divides `length` into about five steps.
fn step_over(length: f64, unit: &str, whole: bool) -> f64 {
    match seconds_per(unit) {
        Some(scale) => time_step(length * scale / 5.0) / scale,
        None if whole => round_up(length / 5.0).max(1.0),
        None => round_up(length / 5.0),
    }
}

/// Returns the multiples of `step` in `from..=until`.
fn multiples(from: f64, until: f64, step: f64) -> Vec<f64> {
    let first = (from / step - 1e-6).ceil() as i64;
    let last = (until / step + 1e-6).floor() as i64;
    (first..=last).map(|i| i as f64 * step).collect()
}

/// Returns the ticks of a clock axis from `from` to `until` seconds, with at most `count`
/// intervals. Labels look like `09:00`, `24:00`, or `day 3` at the midnights of a long run.
pub(crate) fn clock(from: f64, until: f64, count: usize) -> Vec<Tick> {
    let step = time_step((until - from).max(1e-9) / count.max(1) as f64);
    multiples(from, until, step).into_iter().map(|t| (t, clock_label(t, step, until))).collect()
}

fn clock_label(t: f64, step: f64, until: f64) -> String {
    if step < 1.0 {
        return duration(t);
    }
    let whole = t.round() as u64;
    let (days, rest) = (whole / 86_400, whole % 86_400);
    if until > DAY + 1.0 && rest == 0 {
        return format!("day {}", days + 1);
    }
    let hours = if until > DAY + 1.0 { rest / 3600 } else { whole / 3600 };
    let minutes = rest / 60 % 60;
    if step < MINUTE {
        format!("{hours:02}:{minutes:02}:{:02}", rest % 60)
    } else {
        format!("{hours:02}:{minutes:02}")
    }
}

/// Returns the top of a vertical axis that includes `max`, and its ticks from zero. `whole`
/// restricts the ticks to integers.
pub(crate) fn value(max: f64, unit: &str, whole: bool) -> (f64, Vec<Tick>) {
    if unit == "%" && max <= 100.0 {
        return (100.0, (0..=5).map(|i| (f64::from(i) * 20.0, format!("{} %", i * 20))).collect());
    }
    let max = if max > 0.0 && max.is_finite() { max } else { 1.0 };
    let step = step_over(max, unit, whole);
    let top = (max / step - 1e-6).ceil() * step;
    let label = |v: f64| match seconds_per(unit) {
        Some(scale) => duration(v * scale),
        None if unit == "%" => format!("{} %", number(v)),
        None => number(v),
    };
    (top, multiples(0.0, top, step).into_iter().map(|v| (v, label(v))).collect())
}

/// Returns the ends and ticks of an axis that includes `min..=max`. The axis starts at zero, unless
/// the values are clustered far from it.
pub(crate) fn span(min: f64, max: f64, unit: &str, whole: bool) -> (f64, f64, Vec<Tick>) {
    if min < 0.0 {
        // Negative values are differences, so make the axis symmetric about zero.
        let (top, right) = value(max.max(-min), unit, whole);
        let left = right.iter().skip(1).rev().map(|(at, label)| (-at, format!("-{label}")));
        return (-top, top, left.chain(right.clone()).collect());
    }
    if min > 0.0 && max - min < max * 0.3 && max.is_finite() {
        let (low, high, ticks) = near(min, max, unit, whole);
        let distinct = unique_in_order(ticks.iter().map(|(_, label)| label.as_str()));
        // Identical labels would mislead, and mean that the values do not differ significantly.
        if distinct.len() == ticks.len() {
            return (low, high, ticks);
        }
    }
    let (top, ticks) = value(if unit == "%" { max.max(20.0) } else { max }, unit, whole);
    (0.0, top, ticks)
}

/// Returns the ends and ticks of an axis that fits closely around `min..=max`.
fn near(min: f64, max: f64, unit: &str, whole: bool) -> (f64, f64, Vec<Tick>) {
    let room = if max > min { (max - min) * 1.1 } else { max * 0.1 };
    let scale = seconds_per(unit);
    let step = step_over(room, unit, whole);
    let mut low = ((min / step + 1e-6).floor() * step).max(0.0);
    let mut high = (max / step - 1e-6).ceil() * step;
    if unit == "%" && max <= 100.0 {
        high = high.min(100.0);
    } else if high - low < step * 1.5 {
        high += step;
    }
    if high - low < step * 1.5 {
        low = (low - step).max(0.0);
    }
    let decimals = (-step.log10().floor()).clamp(0.0, 6.0) as usize;
    let label = |v: f64| match scale {
        Some(scale) => duration(v * scale),
        None if unit == "%" => format!("{v:.decimals$} %"),
        None if step < 1.0 => format!("{v:.decimals$}"),
        None => number(v),
    };
    (low, high, multiples(low, high, step).into_iter().map(|v| (v, label(v))).collect())
}

/// Returns the ends and ticks of a logarithmic axis that includes `min..=max`, both positive.
///
/// Ticks are at 1, 2 and 5 times powers of ten if there is room, and at powers of ten otherwise.
/// Time axes use conventional durations.
pub(crate) fn log(min: f64, max: f64, unit: &str) -> (f64, f64, Vec<Tick>) {
    const ROOM: usize = 12;
    let scale = seconds_per(unit);
    let (low, high) = (min * scale.unwrap_or(1.0), max * scale.unwrap_or(1.0));
    let fits = |all: &[f64]| {
        let from = all.iter().rposition(|&v| v <= low * 1.000_001).unwrap_or(0);
        let until = all.iter().position(|&v| v >= high * 0.999_999).unwrap_or(all.len() - 1);
        let until = until.max((from + 1).min(all.len() - 1));
        (from, until)
    };

    let mut all = log_candidates(true, scale.is_some());
    let (mut first, mut last) = fits(&all);
    if last - first >= ROOM {
        all = log_candidates(false, scale.is_some());
        (first, last) = fits(&all);
    }

    let back = |v: f64| v / scale.unwrap_or(1.0);
    let label = |v: f64| if scale.is_some() { duration(v) } else { number(v) };
    let every = (last - first) / ROOM + 1;
    let ticks = (first..=last).step_by(every).map(|i| (back(all[i]), label(all[i]))).collect();
    (back(all[first]), back(all[last]), ticks)
}

fn log_candidates(fine: bool, time: bool) -> Vec<f64> {
    let decades = |from: i32, until: i32| {
        let steps: &[f64] = if fine { &[1.0, 2.0, 5.0] } else { &[1.0] };
        (from..until).flat_map(move |e| steps.iter().map(move |s| s * 10f64.powi(e)))
    };
    if !time {
        return decades(-12, 16).collect();
    }
    let mut all: Vec<f64> = decades(-9, 1).collect();
    if fine {
        all.extend([10.0, 20.0, 30.0]);
        all.extend([1.0, 2.0, 5.0, 10.0, 20.0, 30.0].map(|m| m * MINUTE));
        all.extend([1.0, 2.0, 5.0, 12.0].map(|h| h * HOUR));
        all.extend([1.0, 2.0, 5.0, 10.0, 20.0, 50.0, 100.0, 1000.0].map(|d| d * DAY));
    } else {
        all.extend([10.0, MINUTE, 10.0 * MINUTE, HOUR, 10.0 * HOUR]);
        all.extend([2.0, 10.0, 100.0, 1000.0].map(|d| d * DAY));
    }
    all
}

#[cfg(test)]
mod tests {
    use super::*;

    fn labels(ticks: &[Tick]) -> Vec<&str> {
        ticks.iter().map(|(_, label)| label.as_str()).collect()
    }

    #[test]
    fn a_day_has_marks_every_two_hours_and_ends_at_24() {
        let ticks = clock(0.0, DAY, 12);
        assert_eq!(ticks.len(), 13);
        assert_eq!(labels(&ticks)[..3], ["00:00", "02:00", "04:00"]);
        assert_eq!(labels(&ticks)[12], "24:00");
    }

    #[test]
    fn clock_marks_suit_short_and_long_runs() {
        assert_eq!(
            labels(&clock(0.0, 30.0, 6)),
            ["00:00:00", "00:00:05", "00:00:10", "00:00:15", "00:00:20", "00:00:25", "00:00:30"]
        );
        assert_eq!(
            labels(&clock(31_800.0, 34_200.0, 8)),
            ["08:50", "08:55", "09:00", "09:05", "09:10", "09:15", "09:20", "09:25", "09:30"]
        );
        assert_eq!(
            labels(&clock(0.0, 3.0 * DAY, 6)),
            ["day 1", "12:00", "day 2", "12:00", "day 3", "12:00", "day 4"]
        );
    }

    #[test]
    fn value_axes_start_at_zero_and_hold_the_largest() {
        assert_eq!(value(99.9, "%", false).0, 100.0);
        let (top, ticks) = value(1234.0, "records", true);
        assert_eq!(top, 1500.0);
        assert_eq!(labels(&ticks), ["0", "500", "1,000", "1,500"]);
        assert_eq!(value(0.0, "1", true).0, 1.0);
        assert_eq!(labels(&value(95.0, "s", false).1)[..3], ["0 s", "30 s", "1 min"]);
        assert_eq!(value(f64::NAN, "1", true).0, 1.0);
    }

    #[test]
    fn a_strip_axis_zooms_in_on_clustered_values() {
        let (low, high, ticks) = span(99.82, 99.97, "%", false);
        assert!(low <= 99.82 && high >= 99.97 && low > 99.0 && high <= 100.0, "{low} {high}");
        assert!((3..=8).contains(&ticks.len()), "{ticks:?}");
        assert_eq!(unique_in_order(labels(&ticks).into_iter()).len(), ticks.len(), "{ticks:?}");
        assert_eq!(span(3.0, 90.0, "s", false).0, 0.0);
        for (min, max, unit) in
            [(5.0, 5.0, "s"), (0.0, 0.0, "1"), (100.0, 100.0, "%"), (41.0, 42.0, "1")]
        {
            let (low, high, ticks) = span(min, max, unit, true);
            assert!(low < high && low <= min && high >= max, "{min} {max} {ticks:?}");
            assert!(ticks.len() > 1, "{min} {max} {ticks:?}");
        }
    }

    #[test]
    fn log_axes_cover_their_range_with_conventional_durations() {
        for (min, max) in [(0.001, 0.002), (0.02, 1900.0), (1e-6, 1e6), (5.0, 5.0)] {
            let (low, high, ticks) = log(min, max, "s");
            assert!(low <= min && high >= max && low < high, "{low} {high}");
            assert!((2..=14).contains(&ticks.len()), "{ticks:?}");
        }
        assert_eq!(
            labels(&log(60.0, 1900.0, "s").2),
            ["1 min", "2 min", "5 min", "10 min", "20 min", "30 min", "1 h"]
        );
    }
}
