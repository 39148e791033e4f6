//! Formats times, probabilities, sizes and counts for `check --expand`.

use crate::world::types::DurationRange;
use winstorm_base::figures::pluralize;
use winstorm_base::{Odds, SimDuration, SimTime};
use winstorm_language::limits::{Amount, CountRange};
use winstorm_language::values::SIZES;

/// Formats a period of the run, such as `09:00..17:00`.
pub fn span(from: SimTime, until: SimTime) -> String {
    format!("{}..{}", clock(from), clock(until))
}

/// Returns ` from A to B` for the period of a verdict, or nothing if the period is the whole of a
/// run that ends at `end`.
pub fn during((from, until): (SimTime, SimTime), end: SimTime) -> String {
    if from == SimTime::ZERO && until >= end {
        return String::new();
    }
    format!(" from {from:#} to {until:#}")
}

/// Formats a time, omitting seconds and fractions that are zero.
pub fn clock(at: SimTime) -> String {
    let text = format!("{at:#}");
    text.strip_suffix(":00").unwrap_or(&text).to_string()
}

/// Formats a duration without rounding, such as `1 h 5 min 30 s`.
pub fn time(d: SimDuration) -> String {
    let exact = d.to_exact_string();
    let parts = exact.split(' ').map(winstorm_base::parse::split_unit);
    Vec::from_iter(parts.map(|(number, unit)| format!("{number} {}", unit.replace('u', "µ"))))
        .join(" ")
}

/// Formats a fixed duration or a range of durations.
pub fn drawn(range: DurationRange) -> String {
    between(range.bounds())
}

/// Formats the range from `low` to `high`, or a single duration if they are equal.
pub fn between((low, high): (SimDuration, SimDuration)) -> String {
    if low == high { time(low) } else { format!("{} to {}", time(low), time(high)) }
}

/// Formats a probability as a percentage if that is exact to two decimals, and as a ratio
/// otherwise.
pub fn odds(odds: Odds) -> String {
    let (up, down) = (u64::from(odds.numerator), u64::from(odds.denominator).max(1));
    if up * 10_000 % down != 0 {
        return format!("{up}/{down}");
    }
    let hundredths = up * 10_000 / down;
    match (hundredths / 100, hundredths % 100) {
        (whole, 0) => format!("{whole}%"),
        (whole, part) => format!("{}%", format!("{whole}.{part:02}").trim_end_matches('0')),
    }
}

/// Formats an upper limit as the words that precede a noun, such as `no` or `at most 5% of`.
pub fn amount(amount: Amount) -> String {
    match amount {
        Amount::Count(0) => "no".to_string(),
        Amount::Count(n) => format!("at most {n}"),
        Amount::Share(share) => format!("at most {} of", odds(share)),
    }
}

/// Formats a byte count in the largest unit that divides it.
pub fn size(bytes: u64) -> String {
    let unit = SIZES.into_iter().find(|(_, size)| bytes > 0 && bytes.is_multiple_of(*size));
    unit.map_or("0B".to_string(), |(unit, size)| format!("{}{unit}", bytes / size))
}

/// Formats nanoseconds as a duration with an explicit sign.
pub fn signed(ns: i64) -> String {
    let sign = if ns < 0 { '-' } else { '+' };
    format!("{sign}{}", time(SimDuration(ns.unsigned_abs())))
}

/// Formats parts per billion as ppm.
pub fn ppm(ppb: i64) -> String {
    let sign = if ppb < 0 { '-' } else { '+' };
    let parts = ppb.unsigned_abs();
    let text = format!("{}.{:03}", parts / 1000, parts % 1000);
    format!("{sign}{}ppm", text.trim_end_matches('0').trim_end_matches('.'))
}

/// Formats a count with its noun: `1 host`, `2 hosts`, `2 addresses`.
pub fn plural(count: usize, word: &str) -> String {
    pluralize(count as u64, word)
}

/// Formats a range of counts, such as `at least 2`.
pub fn count_range(within: &CountRange) -> String {
    match (within.at_least, within.at_most) {
        (Some(low), Some(high)) if low == high => format!("exactly {low}"),
        (Some(low), Some(high)) => format!("{low} to {high}"),
        (Some(low), None) => format!("at least {low}"),
        (None, Some(high)) => format!("at most {high}"),
        (None, None) => "any number of".to_string(),
    }
}

/// Formats a range of counts with its noun, such as `at least 2 nodes`.
pub fn limits(within: CountRange, what: &str) -> String {
    match (within.at_least, within.at_most) {
        (None, Some(0)) => format!("no {what}"),
        (_, Some(1)) | (Some(1), None) => format!("{} {what}", count_range(&within)),
        _ => format!("{} {what}s", count_range(&within)),
    }
}
