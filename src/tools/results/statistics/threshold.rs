//! The limit for the change of a metric, as `winstorm compare --fail-if` takes it.

use super::intervals::{Bounds, ascending, quantile};
use std::str::FromStr;
use winstorm_language::values::quantity;
use winstorm_scenario::metrics::Verdict;

const SYNTAX: &str = "expected a metric and a signed change, such as 'failover.time>+10%', 'failover.time>+2s' or \
                      'lookup.success<-1%'";

/// A change of a metric beyond which a comparison fails, such as `failover.time>+10%`.
#[derive(Clone, Debug)]
pub struct Threshold {
    /// The metric, in any form that `--metric` accepts.
    pub metric: String,
    /// The threshold as it was written.
    pub text: String,
    /// Whether values above the limit fail, rather than values below it.
    pub is_upper: bool,
    /// The signed change from the base value to the limit.
    change: f64,
    unit: ChangeUnit,
}

#[derive(Copy, Clone, PartialEq, Eq, Debug)]
enum ChangeUnit {
    PercentOfBase,
    Seconds,
    OfMetric,
}

/// A level that a larger share of the new runs exceeds than of the base's runs.
pub(super) struct Exceedance {
    pub level: f64,
    /// The numbers of runs beyond the level, in the base and on the new side.
    pub runs: [usize; 2],
}

impl FromStr for Threshold {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Threshold, &'static str> {
        let (metric, change) = text.split_once(['>', '<']).ok_or(SYNTAX)?;
        // Without a sign, `>10s` would read as a limit for the value itself.
        let amount = change.trim().strip_prefix(['+', '-']).ok_or(SYNTAX)?;
        let (size, unit) = match (quantity(amount.trim_end_matches('%')), amount.ends_with('%')) {
            (Some((low, high, _)), _) if low != high || low < 0.0 => return Err(SYNTAX),
            (Some((size, _, "1")), true) => (size, ChangeUnit::PercentOfBase),
            (Some((size, _, "1")), false) => (size, ChangeUnit::OfMetric),
            (Some((size, _, "s")), false) => (size, ChangeUnit::Seconds),
            _ => return Err(SYNTAX),
        };
        Ok(Threshold {
            metric: metric.trim().into(),
            text: text.into(),
            is_upper: text[metric.len()..].starts_with('>'),
            change: if change.trim().starts_with('-') { -size } else { size },
            unit,
        })
    }
}

impl Threshold {
    /// Returns whether the change can be applied to a metric in `unit`.
    pub fn fits(&self, unit: &str) -> bool {
        self.unit != ChangeUnit::Seconds || unit == "s"
    }

    /// Judges the change from `base` to `new`. The verdict is inconclusive if a lower bound leaves it open.
    pub fn judge(&self, base: Bounds, new: Bounds) -> Verdict {
        let limit = |base: f64| match self.unit {
            ChangeUnit::PercentOfBase => base * (1.0 + self.change / 100.0),
            ChangeUnit::Seconds | ChangeUnit::OfMetric => base + self.change,
        };
        let limit = Bounds { low: limit(base.low), high: limit(base.high) };
        let excess = if self.is_upper { new.minus(limit) } else { limit.minus(new) };
        if excess.low > 0.0 {
            Verdict::Fail
        } else if excess.high <= 0.0 {
            Verdict::Pass
        } else {
            Verdict::Inconclusive
        }
    }

    /// Compares the whole distributions of two non-empty sets of values, one from each run.
    ///
    /// For every value of the base, the share of new runs that exceed it by more than the allowed change
    /// must not be larger than the share of the base's runs that exceed it at all. This is first-order
    /// stochastic dominance with a tolerance. Returns the level that violates this most, if any does.
    pub(super) fn exceedance(&self, sides: [Vec<f64>; 2]) -> Option<Exceedance> {
        // With this sign, higher is always worse.
        let sign = if self.is_upper { 1.0 } else { -1.0 };
        let [base, new] = sides.map(|side| ascending(side.iter().map(|value| sign * value)));
        let beyond = |side: &[f64], level| side.len() - side.partition_point(|&own| own <= level);
        let median = quantile(&base, 500).abs();
        // A threshold that demands an improvement does so only of the median.
        let change = (sign * self.change).max(0.0);

        let mut worst = None;
        let mut largest_rise = 0;
        for &value in base.iter().filter(|value| value.is_finite()) {
            let tolerance = match self.unit {
                ChangeUnit::PercentOfBase if value == 0.0 || change == 0.0 => 0.0,
                // A percentage of the luckiest runs' values would be exceeded by mere noise.
                ChangeUnit::PercentOfBase => value.abs().max(median) * change / 100.0,
                ChangeUnit::Seconds | ChangeUnit::OfMetric => change,
            };
            let level = value + tolerance;
            let after = beyond(&new, level);
            let rise = (after * base.len()).saturating_sub(beyond(&base, value) * new.len());
            if rise > largest_rise {
                largest_rise = rise;
                worst =
                    Some(Exceedance { level: sign * level, runs: [beyond(&base, level), after] });
            }
        }
        worst
    }

    /// Returns whether the number of incidents per run may go from `base` to `new`. A percentage applies
    /// to this number too. An absolute change concerns only their length, and allows no further ones.
    pub(super) fn allows_incidents(&self, base: f64, new: f64) -> bool {
        let percent =
            if self.unit == ChangeUnit::PercentOfBase { self.change.max(0.0) } else { 0.0 };
        !self.is_upper || new <= base * (1.0 + percent / 100.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use Verdict::{Fail, Inconclusive, Pass};

    #[test]
    fn a_lower_bound_never_passes_an_upper_limit() {
        let (exact, at_least) = (Bounds::exact, |low| Bounds { low, high: f64::INFINITY });
        for (text, base, new, verdict) in [
            ("m>+10%", exact(10.0), exact(11.0), Pass),
            ("m>+10%", exact(10.0), exact(11.1), Fail),
            ("m>+200%", exact(0.0), exact(1.0), Fail),
            ("m > +1min", exact(10.0), exact(69.0), Pass),
            ("m<-1", exact(100.0), exact(98.0), Fail),
            ("m>+10%", exact(10.0), at_least(5.0), Inconclusive),
            ("m>+10%", exact(10.0), at_least(12.0), Fail),
            ("m>+10%", at_least(10.0), exact(5.0), Pass),
            ("m>+10%", at_least(10.0), at_least(10.0), Inconclusive),
        ] {
            assert_eq!(
                text.parse::<Threshold>().unwrap().judge(base, new),
                verdict,
                "{text} {new:?}"
            );
        }
        for text in ["m", "m>10%", "m>+", "m>+-1", "m>+1s%", "m>+1..2", "m>+nan"] {
            assert!(text.parse::<Threshold>().is_err(), "{text}");
        }
    }
}
