//! Integer time types. `SimTime` and `SimDuration` count nanoseconds in a `u64`; `WallTime` is a
//! reading of a host's own clock.
//!
//! A run starts at `SimTime::ZERO`, which scenario files call 00:00 on the first day. 2^64
//! nanoseconds are 584 years; addition saturates at that limit instead of wrapping.

use serde::{Deserialize, Serialize};
use std::fmt;
use std::ops::{Add, AddAssign, Div, Mul, Sub};

/// A point in simulated time: nanoseconds since the start of the run.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Default, Serialize)]
pub struct SimTime(pub u64);

/// A length of simulated time in nanoseconds.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Default, Serialize, Deserialize)]
pub struct SimDuration(pub u64);

/// A reading of a host's wall clock: nanoseconds since 1970 (UTC), including the host's clock skew.
///
/// Timestamps in a WINS database are wall times, so changing the clock shifts the expiry of every
/// record (Q246568). Retry intervals use [`SimTime`] instead.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Default)]
pub struct WallTime(pub u64);

impl SimTime {
    /// The start of the run.
    pub const ZERO: SimTime = SimTime(0);
    /// A time later than every event.
    pub const MAX: SimTime = SimTime(u64::MAX);

    /// Returns the number of nanoseconds since the start of the run.
    pub const fn nanos(self) -> u64 {
        self.0
    }

    /// Returns the time elapsed from `earlier` to `self`, or zero if `earlier` is later.
    pub const fn since(self, earlier: SimTime) -> SimDuration {
        SimDuration(self.0.saturating_sub(earlier.0))
    }

    /// Returns the time `length` before `self`, or the start of the run if that is later.
    pub const fn saturating_sub(self, length: SimDuration) -> SimTime {
        SimTime(self.0.saturating_sub(length.0))
    }

    /// Returns the seconds since the start of the run. Use only for charts and text, never for
    /// simulation decisions.
    pub fn as_secs_f64(self) -> f64 {
        self.0 as f64 / 1e9
    }
}

impl SimDuration {
    /// A duration of zero.
    pub const ZERO: SimDuration = SimDuration(0);
    /// A duration longer than any run.
    pub const MAX: SimDuration = SimDuration(u64::MAX);

    /// Creates a duration of `n` nanoseconds.
    pub const fn from_nanos(n: u64) -> SimDuration {
        SimDuration(n)
    }
    /// Creates a duration of `n` microseconds, saturating on overflow.
    pub const fn from_micros(n: u64) -> SimDuration {
        SimDuration(n.saturating_mul(1_000))
    }
    /// Creates a duration of `n` milliseconds, saturating on overflow.
    pub const fn from_millis(n: u64) -> SimDuration {
        SimDuration(n.saturating_mul(1_000_000))
    }
    /// Creates a duration of `n` seconds, saturating on overflow.
    pub const fn from_secs(n: u64) -> SimDuration {
        SimDuration(n.saturating_mul(1_000_000_000))
    }
    /// Creates a duration of `n` minutes, saturating on overflow.
    pub const fn from_mins(n: u64) -> SimDuration {
        SimDuration::from_secs(n.saturating_mul(60))
    }
    /// Creates a duration of `n` hours, saturating on overflow.
    pub const fn from_hours(n: u64) -> SimDuration {
        SimDuration::from_secs(n.saturating_mul(3600))
    }
    /// Creates a duration of `n` days, saturating on overflow.
    pub const fn from_days(n: u64) -> SimDuration {
        SimDuration::from_hours(n.saturating_mul(24))
    }
    /// Returns the total number of nanoseconds.
    pub const fn nanos(self) -> u64 {
        self.0
    }
    /// Returns the number of whole seconds, rounded down.
    pub const fn secs(self) -> u64 {
        self.0 / 1_000_000_000
    }
    /// Returns the duration in seconds. Use only for charts and text, never for simulation
    /// decisions.
    pub fn as_secs_f64(self) -> f64 {
        self.0 as f64 / 1e9
    }
    /// Returns `true` if the duration is zero.
    pub const fn is_zero(self) -> bool {
        self.0 == 0
    }
    /// Returns `self - other`, or zero if `other` is longer.
    pub const fn saturating_sub(self, other: SimDuration) -> SimDuration {
        SimDuration(self.0.saturating_sub(other.0))
    }
}

impl WallTime {
    /// Returns the number of whole seconds since 1970.
    pub const fn secs(self) -> u64 {
        self.0 / 1_000_000_000
    }
    /// A timestamp that never expires, used for static records.
    pub const NEVER: WallTime = WallTime(u64::MAX);
}

impl Add<SimDuration> for SimTime {
    type Output = SimTime;
    fn add(self, d: SimDuration) -> SimTime {
        SimTime(self.0.saturating_add(d.0))
    }
}
impl Add<SimDuration> for WallTime {
    type Output = WallTime;
    fn add(self, d: SimDuration) -> WallTime {
        WallTime(self.0.saturating_add(d.0))
    }
}
impl Add for SimDuration {
    type Output = SimDuration;
    fn add(self, d: SimDuration) -> SimDuration {
        SimDuration(self.0.saturating_add(d.0))
    }
}
impl AddAssign<SimDuration> for SimTime {
    fn add_assign(&mut self, d: SimDuration) {
        *self = *self + d;
    }
}
impl AddAssign for SimDuration {
    fn add_assign(&mut self, d: SimDuration) {
        *self = *self + d;
    }
}
impl Sub for SimDuration {
    type Output = SimDuration;
    fn sub(self, d: SimDuration) -> SimDuration {
        self.saturating_sub(d)
    }
}
impl Mul<u64> for SimDuration {
    type Output = SimDuration;
    fn mul(self, n: u64) -> SimDuration {
        SimDuration(self.0.saturating_mul(n))
    }
}
impl Div<u64> for SimDuration {
    type Output = SimDuration;
    fn div(self, n: u64) -> SimDuration {
        SimDuration(self.0 / n)
    }
}

/// The units of a second or more, from the largest down, with their lengths in nanoseconds.
const LARGE_UNITS: [(u64, &str); 4] = [
    (86_400_000_000_000, "d"),
    (3_600_000_000_000, "h"),
    (60_000_000_000, "min"),
    (1_000_000_000, "s"),
];

/// Expresses less than a minute in the largest unit that fits. Returns the number, with at most
/// `decimals_max` decimals, and the unit.
fn below_minute(nanos: u64, decimals_max: usize) -> (String, &'static str) {
    let (size, digits, unit) = match nanos {
        0 | 1_000_000_000.. => (1_000_000_000, 9, "s"),
        1_000_000.. => (1_000_000, 6, "ms"),
        1_000.. => (1_000, 3, "us"),
        _ => (1, 0, "ns"),
    };
    let fraction = format!("{:0digits$}", nanos % size);
    let fraction = fraction[..decimals_max.min(digits)].trim_end_matches('0');
    let point = if fraction.is_empty() { "" } else { "." };
    (format!("{}{point}{fraction}", nanos / size), unit)
}

impl SimDuration {
    /// Formats the duration with full precision in the syntax of scenarios and options, such as
    /// `1h 5min 30.25s`.
    ///
    /// The [`Display`](fmt::Display) output is shorter and may lose precision.
    pub fn to_exact_string(self) -> String {
        let mut rest = self.0;
        let mut parts = Vec::new();
        for &(size, unit) in &LARGE_UNITS[..3] {
            if rest >= size {
                parts.push(format!("{}{unit}", rest / size));
                rest %= size;
            }
        }
        if rest > 0 || parts.is_empty() {
            let (number, unit) = below_minute(rest, 9);
            parts.push(number + unit);
        }
        parts.join(" ")
    }
}

impl fmt::Display for SimTime {
    /// Formats the time as `09:00:41.220`, or with a day count (`2d 09:00:41.220`) from the second
    /// day on. The alternate form, `{:#}`, is for sentences: it omits milliseconds that are zero.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let millis = self.0 / 1_000_000;
        let (days, millis) = (millis / 86_400_000, millis % 86_400_000);
        let (hours, millis) = (millis / 3_600_000, millis % 3_600_000);
        let (mins, millis) = (millis / 60_000, millis % 60_000);
        if days > 0 {
            write!(f, "{days}d ")?;
        }
        let (secs, millis) = (millis / 1000, millis % 1000);
        write!(f, "{hours:02}:{mins:02}:{secs:02}")?;
        if f.alternate() && millis == 0 { Ok(()) } else { write!(f, ".{millis:03}") }
    }
}

impl fmt::Display for SimDuration {
    /// Formats the two most significant units: `30 min`, `4.5 s`, `2 h 15 min`, `750 ms`, `20 µs`.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Some(i) = LARGE_UNITS[..3].iter().position(|&(size, _)| self.0 >= size) else {
            let (number, unit) = below_minute(self.0, 3);
            return write!(f, "{number} {}", unit.replace('u', "µ"));
        };
        let ((size, unit), (small, small_unit)) = (LARGE_UNITS[i], LARGE_UNITS[i + 1]);
        let rest = self.0 % size / small;
        write!(f, "{} {unit}", self.0 / size)?;
        if rest > 0 { write!(f, " {rest} {small_unit}") } else { Ok(()) }
    }
}

crate::debug_as_display!(SimTime);
crate::debug_as_display!(SimDuration);
impl fmt::Debug for WallTime {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "wall {}", SimTime(self.0))
    }
}

/// An inclusive range from which a random duration is drawn on each use. Equal bounds give a fixed
/// duration.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
pub struct DurationRange {
    /// The inclusive lower bound.
    pub low: SimDuration,
    /// The inclusive upper bound.
    pub high: SimDuration,
}

impl DurationRange {
    /// Creates a range that contains only `d`.
    pub const fn fixed(d: SimDuration) -> DurationRange {
        DurationRange { low: d, high: d }
    }
    /// Returns `(low, high)`.
    pub const fn bounds(self) -> (SimDuration, SimDuration) {
        (self.low, self.high)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times_and_durations_are_human_readable() {
        assert_eq!(SimTime(9 * 3_600_000_000_000 + 220_000_000).to_string(), "09:00:00.220");
        assert_eq!((SimTime::ZERO + SimDuration::from_days(2)).to_string(), "2d 00:00:00.000");
        assert_eq!(SimDuration::from_millis(4500).to_string(), "4.5 s");
        assert_eq!(SimDuration::from_mins(135).to_string(), "2 h 15 min");
        assert_eq!(SimDuration::from_millis(750).to_string(), "750 ms");
        assert_eq!(SimDuration::from_micros(7).to_string(), "7 µs");
    }

    #[test]
    fn addition_saturates() {
        assert_eq!(SimTime::MAX + SimDuration::from_secs(1), SimTime::MAX);
        assert_eq!(SimTime(5).since(SimTime(9)), SimDuration::ZERO);
    }
}
