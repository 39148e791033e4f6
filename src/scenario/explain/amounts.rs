//! Times, odds, sizes and numbers as an explained plan says them.

use crate::limits::{Amount, CountRange, Figure, Limit, LimitValue};
use crate::types::DurationRange;
use crate::values::SIZES;
use winstorm_base::figures::so_many;
use winstorm_base::{Odds, SimDuration, SimTime};

pub fn span(from: SimTime, until: SimTime) -> String {
    format!("{}..{}", clock(from), clock(until))
}

/// A moment, without seconds and parts of seconds that are none.
pub fn clock(at: SimTime) -> String {
    let text = at.to_string();
    let text = text.strip_suffix(".000").unwrap_or(&text);
    // `09:00:00` has two colons; only then is the last field that of seconds.
    text.strip_suffix(":00").unwrap_or(text).to_string()
}

/// A length of time, all of it: `1h 5min 30s`.
pub fn time(d: SimDuration) -> String {
    d.exactly()
}

/// A fixed or drawn length of time.
pub fn drawn(range: DurationRange) -> String {
    between(range.ends())
}

/// The same by its ends.
pub fn between((low, high): (SimDuration, SimDuration)) -> String {
    if low == high { time(low) } else { format!("{}..{}", time(low), time(high)) }
}

/// Odds, as a percentage where that is exact to two places.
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

pub fn amount(amount: Amount) -> String {
    match amount {
        Amount::Count(0) => "no".to_string(),
        Amount::Count(n) => format!("at most {n}"),
        Amount::Share(share) => format!("at most {} of", odds(share)),
    }
}

/// Bytes, in the largest unit that divides them.
pub fn size(bytes: u64) -> String {
    let unit = SIZES.into_iter().find(|(_, size)| bytes > 0 && bytes.is_multiple_of(*size));
    unit.map_or("0B".to_string(), |(unit, size)| format!("{}{unit}", bytes / size))
}

/// Nanoseconds with their sign.
pub fn signed(ns: i64) -> String {
    let sign = if ns < 0 { '-' } else { '+' };
    format!("{sign}{}", time(SimDuration(ns.unsigned_abs())))
}

/// Parts per billion, as ppm.
pub fn ppm(ppb: i64) -> String {
    let (sign, parts) = (if ppb < 0 { '-' } else { '+' }, ppb.unsigned_abs());
    let text = format!("{}.{:03}", parts / 1000, parts % 1000);
    format!("{sign}{}ppm", text.trim_end_matches('0').trim_end_matches('.'))
}

/// `1 host`, `2 hosts`, `2 addresses`.
pub fn plural(count: usize, word: &str) -> String {
    so_many(count as u64, word)
}

/// `at least 2`.
pub fn count_range(within: &CountRange) -> String {
    match (within.at_least, within.at_most) {
        (Some(low), Some(high)) if low == high => format!("exactly {low}"),
        (Some(low), Some(high)) => format!("{low} to {high}"),
        (Some(low), None) => format!("at least {low}"),
        (None, Some(high)) => format!("at most {high}"),
        (None, None) => "any number of".to_string(),
    }
}

/// What is wanted of a measure.
pub fn measure(name: &str, figure: Figure, limit: &Limit) -> String {
    let value = |v: LimitValue| match v {
        LimitValue::Duration(d) => time(d),
        LimitValue::Count(n) => n.to_string(),
        LimitValue::Share(o) => odds(o),
    };
    let figure = format!("{figure:?}").to_lowercase();
    format!("{figure} of {name} is {}", limit.in_words(" and ", value))
}

/// `at least 2 nodes`.
pub fn limits(within: CountRange, what: &str) -> String {
    match (within.at_least, within.at_most) {
        (None, Some(0)) => format!("no {what}"),
        (_, Some(1)) | (Some(1), None) => format!("{} {what}", count_range(&within)),
        _ => format!("{} {what}s", count_range(&within)),
    }
}
