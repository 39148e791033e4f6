//! Chooses the positions and labels of axis ticks.

use crate::format::{duration, number, seconds_per};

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
/// intervals. Labels look like `09:00`, `24:00`, or `day 3` at the midnights of a long run. Also returns
/// their format, which is empty if each label has its own unit.
pub(crate) fn clock(from: f64, until: f64, count: usize) -> (Vec<Tick>, &'static str) {
    let step = time_step((until - from).max(1e-9) / count.max(1) as f64);
    let ticks = multiples(from, until, step).into_iter().map(|t| (t, clock_label(t, step, until)));
    let format = if step < MINUTE { "h:min:s" } else { "h:min" };
    (ticks.collect(), if step < 1.0 { "" } else { format })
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

/// Formats the position of a tick with all its digits.
pub(crate) fn plain(value: f64) -> String {
    // Nine decimals keep every digit of a setting, and drop rounding errors.
    let value = (value * 1e9).round() / 1e9;
    if value.fract() == 0.0 { number(value) } else { value.to_string() }
}

/// Returns the ends and ticks of an axis that includes `min..=max`. The axis starts at zero, unless
/// the values are clustered far from it. The labels are plain numbers.
pub(crate) fn span(min: f64, max: f64, unit: &str, whole: bool) -> (f64, f64, Vec<Tick>) {
    if min < 0.0 {
        // Negative values are differences, so make the axis symmetric about zero.
        let (top, right) = value(max.max(-min), "1", whole);
        let left = right.iter().skip(1).rev().map(|(at, label)| (-at, format!("-{label}")));
        return (-top, top, left.chain(right.clone()).collect());
    }
    if min > 0.0 && max - min < max * 0.3 {
        return near(min, max, unit, whole);
    }
    let (top, ticks) = value(if unit == "%" { max.max(100.0) } else { max }, "1", whole);
    (0.0, top, ticks)
}

/// Returns the ends and ticks of an axis that fits closely around `min..=max`.
fn near(min: f64, max: f64, unit: &str, whole: bool) -> (f64, f64, Vec<Tick>) {
    // A closer view would need long labels, and make much of a negligible difference.
    let room = if max > min { ((max - min) * 1.1).max(max / 1000.0) } else { max * 0.1 };
    let step = step_over(room, "1", whole);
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
    (low, high, multiples(low, high, step).into_iter().map(|v| (v, plain(v))).collect())
}

/// Returns the ends and ticks of a logarithmic axis that includes `min..=max`, both positive.
///
/// Ticks are at 1, 2 and 5 times powers of ten if there is room, and at powers of ten otherwise.
pub(crate) fn log(min: f64, max: f64) -> (f64, f64, Vec<Tick>) {
    let factors: &[f64] = if max / min < 1000.0 { &[1.0, 2.0, 5.0] } else { &[1.0] };
    let all = Vec::from_iter((-9..16).flat_map(|e| factors.iter().map(move |f| f * 10f64.powi(e))));
    let first = all.iter().rposition(|&v| v <= min * 1.000_001).unwrap_or(0).min(all.len() - 2);
    let last = all.iter().position(|&v| v >= max * 0.999_999).unwrap_or(all.len() - 1);
    let shown = &all[first..=last.max(first + 1)];
    (shown[0], shown[shown.len() - 1], shown.iter().map(|&v| (v, plain(v))).collect())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::format::unique_in_order;

    fn labels(ticks: &[Tick]) -> Vec<&str> {
        ticks.iter().map(|(_, label)| label.as_str()).collect()
    }

    #[test]
    fn a_day_has_marks_every_two_hours_and_ends_at_24() {
        let (ticks, format) = clock(0.0, DAY, 12);
        assert_eq!(format, "h:min");
        assert_eq!(ticks.len(), 13);
        assert_eq!(labels(&ticks)[..3], ["00:00", "02:00", "04:00"]);
        assert_eq!(labels(&ticks)[12], "24:00");
    }

    #[test]
    fn clock_marks_suit_short_and_long_runs() {
        assert_eq!(
            labels(&clock(0.0, 30.0, 6).0),
            ["00:00:00", "00:00:05", "00:00:10", "00:00:15", "00:00:20", "00:00:25", "00:00:30"]
        );
        assert_eq!(
            labels(&clock(31_800.0, 34_200.0, 8).0),
            ["08:50", "08:55", "09:00", "09:05", "09:10", "09:15", "09:20", "09:25", "09:30"]
        );
        assert_eq!(
            labels(&clock(0.0, 3.0 * DAY, 6).0),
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
    fn log_axes_cover_their_range() {
        for (min, max) in [(0.001, 0.002), (0.02, 1900.0), (1e-6, 1e6), (5.0, 5.0)] {
            let (low, high, ticks) = log(min, max);
            assert!(low <= min && high >= max && low < high, "{low} {high}");
            assert!((2..=14).contains(&ticks.len()), "{ticks:?}");
        }
        assert_eq!(labels(&log(1.0, 32.0).2), ["1", "2", "5", "10", "20", "50"]);
    }
}
