//! The numeric axes of charts. The ticks of an axis are plain numbers, and its title names their unit.

use super::ticks::{self, Tick};
use crate::format::seconds_per;
use winstorm_results::labels::capitalize;

/// The unit of a size that a scenario sets. Its multiples are powers of 1,024, as in the scenario.
pub(crate) const BINARY_BYTES: &str = "B";

/// An axis. Its ends and the positions of its ticks are in the unit of the data.
#[derive(Clone, Debug, Default)]
pub(crate) struct Axis {
    /// The name of the quantity, without its unit.
    pub name: String,
    pub unit: Unit,
    pub from: f64,
    pub until: f64,
    pub is_log: bool,
    pub ticks: Vec<Tick>,
}

/// The unit in which an axis is labeled.
#[derive(Clone, Debug, Default)]
pub(crate) struct Unit {
    /// The symbol, or an empty string for a plain number.
    pub symbol: String,
    /// The size in the unit of the data, such as 60 for minutes if the data are seconds.
    pub size: f64,
}

impl Unit {
    /// Returns the largest multiple of `unit` whose size `fits`, or else `unit` itself.
    pub(crate) fn largest(unit: &str, fits: impl Fn(f64) -> bool) -> Unit {
        let multiples: &[(&str, f64)] = match unit {
            "s" => &[("h", 3600.0), ("min", 60.0), ("s", 1.0), ("ms", 1e-3), ("µs", 1e-6)],
            "bytes" => &[("GB", 1e9), ("MB", 1e6), ("kB", 1e3)],
            BINARY_BYTES => &[("MiB", 1_048_576.0), ("KiB", 1024.0)],
            "bit/s" => &[("Gbit/s", 1e9), ("Mbit/s", 1e6), ("kbit/s", 1e3)],
            _ => &[],
        };
        let own = (if unit == "1" { "" } else { unit }, 1.0);
        let (symbol, size) = multiples.iter().copied().find(|&(_, size)| fits(size)).unwrap_or(own);
        Unit { symbol: symbol.into(), size }
    }

    fn reaching(value: f64, unit: &str) -> Unit {
        // Fractions of a minute or an hour are hard to read, so a short axis uses the next smaller unit.
        Unit::largest(unit, |size| {
            value >= if unit == "s" && size > 1.0 { 5.0 * size } else { size }
        })
    }

    /// Returns `name` with this unit, as in `Pull interval (min)`. What is counted is not named twice.
    pub(crate) fn after(&self, name: &str) -> String {
        let is_repeated = self.symbol.len() > 3 && name.to_lowercase().contains(&self.symbol);
        if self.symbol.is_empty() || is_repeated {
            name.into()
        } else {
            format!("{name} ({})", self.symbol)
        }
    }
}

impl Axis {
    /// Returns an axis from zero that includes all finite `values`. An axis of percentages reaches 100.
    pub(crate) fn from_zero(name: &str, unit: &str, values: &[f64]) -> Axis {
        let max = extremes(values).1.max(if unit == "%" { 100.0 } else { 0.0 });
        let shown = Unit::reaching(max, unit);
        let (top, ticks) = ticks::value(max / shown.size, "1", are_counts(values, unit));
        Axis::scaled(name, shown, (0.0, top, ticks))
    }

    /// Returns an axis that includes all finite `values`. It leaves out zero if they lie far from it, and is
    /// logarithmic if they differ by orders of magnitude.
    pub(crate) fn around(name: &str, unit: &str, values: &[f64]) -> Axis {
        const LOG_FROM_RATIO: f64 = 100.0;
        let (min, max) = extremes(values);
        if min > 0.0 && max / min >= LOG_FROM_RATIO {
            return Axis::logarithmic(name, unit, values);
        }
        let shown = Unit::reaching(max.max(-min), unit);
        let span = ticks::span(min / shown.size, max / shown.size, unit, are_counts(values, unit));
        Axis::scaled(name, shown, span)
    }

    /// Returns a logarithmic axis that includes the positive `values`. Others are drawn at its left end.
    pub(crate) fn logarithmic(name: &str, unit: &str, values: &[f64]) -> Axis {
        let (min, max) = extremes(&Vec::from_iter(values.iter().copied().filter(|&v| v > 0.0)));
        let (min, max) = if max > 0.0 { (min, max) } else { (1.0, 1.0) };
        // The unit suits the middle of the axis, so that neither end needs many digits.
        let shown = Unit::largest(unit, |size| (min * max).sqrt() >= size);
        let span = ticks::log(min / shown.size, max / shown.size);
        Axis { is_log: true, ..Axis::scaled(name, shown, span) }
    }

    /// Returns an axis of clock times, whose data are seconds, with at most `count` intervals.
    pub(crate) fn clock(from: f64, until: f64, count: usize) -> Axis {
        let (ticks, format) = ticks::clock(from, until, count);
        let unit = Unit { symbol: format.into(), size: 1.0 };
        Axis { name: "Simulated time".into(), unit, from, until, is_log: false, ticks }
    }

    pub(crate) fn title(&self) -> String {
        let scale = if self.is_log { ", logarithmic scale" } else { "" };
        self.unit.after(&self.name) + scale
    }

    /// Creates a linear axis from ends and ticks that are given in `unit`.
    fn scaled(name: &str, unit: Unit, (from, until, ticks): (f64, f64, Vec<Tick>)) -> Axis {
        let ticks = ticks.into_iter().map(|(at, label)| (at * unit.size, label)).collect();
        let (from, until) = (from * unit.size, until * unit.size);
        Axis { name: capitalize(name), unit, from, until, is_log: false, ticks }
    }
}

/// Returns the lowest and the highest finite value, or zeros if there is none.
fn extremes(values: &[f64]) -> (f64, f64) {
    let finite = || values.iter().copied().filter(|value| value.is_finite());
    (finite().reduce(f64::min).unwrap_or(0.0), finite().reduce(f64::max).unwrap_or(0.0))
}

fn are_counts(values: &[f64], unit: &str) -> bool {
    seconds_per(unit).is_none() && values.iter().all(|value| value.is_nan() || value.fract() == 0.0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_title_has_the_unit_and_the_ticks_are_plain_numbers() {
        let shown = |axis: Axis| {
            let labels = Vec::from_iter(axis.ticks.iter().map(|(_, label)| &**label));
            format!("{}: {}", axis.title(), labels.join(" "))
        };
        let axes = [
            Axis::from_zero("lag", "s", &[1700.0, f64::NAN]),
            Axis::from_zero("lag", "s", &[0.04]),
            Axis::from_zero("lag", "s", &[]),
            Axis::from_zero("traffic", "bytes", &[23e6]),
            Axis::from_zero("failed lookups", "lookups", &[2.0]),
            Axis::from_zero("backlog", "changes", &[2.0]),
            Axis::from_zero("share", "%", &[3.0]),
            Axis::around("difference", "s", &[-700.0, 20.0]),
            Axis::around("lookup time", "s", &[0.002, 40.0]),
        ];
        insta::assert_snapshot!(axes.map(shown).join("\n"), @r"
        Lag (min): 0 10 20 30
        Lag (ms): 0 10 20 30 40
        Lag (s): 0 0.2 0.4 0.6 0.8 1
        Traffic (MB): 0 5 10 15 20 25
        Failed lookups: 0 1 2
        Backlog (changes): 0 1 2
        Share (%): 0 20 40 60 80 100
        Difference (min): -15 -10 -5 0 5 10 15
        Lookup time (ms), logarithmic scale: 1 10 100 1,000 10,000 100,000
        ");
    }
}
