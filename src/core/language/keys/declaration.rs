//! The functions that check and assemble the declarations of keys at compile time.
//!
//! They recurse over slices, because a `const fn` cannot use iterators.

use crate::grammar::Kind::{self, *};
use crate::grammar::{Key, key};

/// Returns whether a type whose own kind is `natural` can hold values of the kind `declared`.
///
/// Of several alternatives, one is enough: the reader finds the others in the written value.
pub const fn can_hold(natural: &Kind, declared: &Kind) -> bool {
    match (natural, declared) {
        (Any, _) | (Either(_), Either(_)) => true,
        (_, Either([first, rest @ ..])) => {
            can_hold(natural, first) || can_hold(natural, &Either(rest))
        }
        (List(natural), List(declared)) => can_hold(natural, declared),
        (List(Text), Hosts | Refs(_)) => true,
        (Number(_, widest), Number(low, high)) => *low <= *high && *high <= *widest,
        (Number(_, widest), Size) => *widest >= u32::MAX as u64,
        (Table(natural), Table(declared)) => {
            is_equal(natural.what.as_bytes(), declared.what.as_bytes())
        }
        (Keyword(_), Keyword([])) => true,
        (Keyword(words), Keyword([first, rest @ ..])) => {
            contains(words, first.as_bytes()) && can_hold(natural, &Keyword(rest))
        }
        (Number(_, u64::MAX), Bandwidth | Calendar)
        | (
            Text,
            Text | Verbatim | Keyword(_) | Name | BareName | Ref(_) | HostOrAddress | Moment,
        )
        | (Named(..), Named(..) | Table(_) | Vary | Any)
        | (Duration, Duration | Interval | TimeOfDay)
        | (SignedRange, SignedRange | Drift)
        | (Switch, Switch)
        | (Range, Range | TimeOfDayRange)
        | (Signed, Signed)
        | (Time, Time)
        | (TimeRange, TimeRange)
        | (Odds, Odds)
        | (Amount, Amount)
        | (Limit, Limit)
        | (Address, Address)
        | (Cidr, Cidr) => true,
        _ => false,
    }
}

/// The largest number in a default with a unit. The longest duration has this many days.
const QUANTITY_MAX: u64 = 36_525;

/// Returns whether `default`, which is TOML, is sure to be a value of `kind` that a type of the
/// kind `natural` can read.
///
/// The parsers of values cannot run at compile time, so only their simplest forms are accepted.
pub const fn accepts_default(natural: &Kind, kind: &Kind, default: &str) -> bool {
    match (kind, default.as_bytes()) {
        // The reader uses the first alternative that the type can hold.
        (Either([first, ..]), _) if can_hold(natural, first) => {
            accepts_default(natural, first, default)
        }
        (Either([_, rest @ ..]), _) => accepts_default(natural, &Either(rest), default),
        (Switch, b"true" | b"false") | (Amount | Limit, [b'0'..=b'9', ..]) => true,
        (Number(low, high), digits) => is_quantity(digits, *low, *high, &[""]),
        (_, [b'"', text @ .., b'"']) => accepts_text(kind, text),
        _ => false,
    }
}

const fn accepts_text(kind: &Kind, text: &[u8]) -> bool {
    const TIME_UNITS: &[&str] = &["ns", "us", "ms", "s", "min", "h", "d"];
    match (kind, text) {
        (Text | Verbatim, _) => true,
        (Keyword(words), _) => contains(words, text),
        // An interval is at least 1 ms.
        (Interval, _) => is_quantity(text, 1, QUANTITY_MAX, &["ms", "s", "min", "h", "d"]),
        (Duration | Range | Signed | SignedRange | Time, _) => {
            is_quantity(text, 0, QUANTITY_MAX, TIME_UNITS)
        }
        (Size, _) => is_quantity(text, 1, QUANTITY_MAX, &["B", "KB", "MB", "GB"]),
        (Odds, _) => is_quantity(text, 0, 100, &["%"]),
        (Drift, _) => is_quantity(text, 0, QUANTITY_MAX, &["ppm"]),
        (Calendar, [year @ .., b'-', month_tens, month, b'-', day_tens, day]) => {
            is_quantity(year, 1980, 2100, &[""])
                && is_quantity(&[*month_tens, *month], 1, 12, &[""])
                // Every month has these days.
                && is_quantity(&[*day_tens, *day], 1, 28, &[""])
        }
        _ => false,
    }
}

/// Returns the number of keys in `parts`.
pub const fn total_length(parts: &[&[Key]]) -> usize {
    match parts {
        [] => 0,
        [first, rest @ ..] => first.len() + total_length(rest),
    }
}

/// Returns whether no key of `parts[index]` has the name of a key in an earlier part.
pub const fn has_new_names(parts: &[&[Key]], index: usize) -> bool {
    let (mut earlier, _) = parts.split_at(index);
    while let [part, rest @ ..] = earlier {
        let mut own = parts[index];
        while let [key, later_keys @ ..] = own {
            if has_key(part, key.name) {
                return false;
            }
            own = later_keys;
        }
        earlier = rest;
    }
    true
}

/// Joins lists that have `N` keys in all.
pub const fn concat<const N: usize>(mut parts: &[&[Key]]) -> [Key; N] {
    let mut keys = [key("", Any, ""); N];
    let mut length = 0;
    while let [part, later_parts @ ..] = parts {
        let mut part = *part;
        while let [key, later_keys @ ..] = part {
            keys[length] = *key;
            length += 1;
            part = later_keys;
        }
        parts = later_parts;
    }
    keys
}

const fn has_key(mut keys: &[Key], name: &str) -> bool {
    while let [key, rest @ ..] = keys {
        if is_equal(key.name.as_bytes(), name.as_bytes()) {
            return true;
        }
        keys = rest;
    }
    false
}

/// Returns whether `text` is an integer from `low` to `high`, followed by one of `units`.
const fn is_quantity(text: &[u8], low: u64, high: u64, units: &[&str]) -> bool {
    let mut number: u64 = 0;
    let mut unit = text;
    while let [digit @ b'0'..=b'9', rest @ ..] = unit {
        number = number.saturating_mul(10).saturating_add((*digit - b'0') as u64);
        unit = rest;
    }
    unit.len() < text.len() && low <= number && number <= high && contains(units, unit)
}

const fn contains(mut words: &[&str], text: &[u8]) -> bool {
    while let [word, rest @ ..] = words {
        if word.len() == text.len() && is_equal(word.as_bytes(), text) {
            return true;
        }
        words = rest;
    }
    false
}

const fn is_equal(left: &[u8], right: &[u8]) -> bool {
    match (left, right) {
        ([], []) => true,
        ([first, left @ ..], [other, right @ ..]) => *first == *other && is_equal(left, right),
        _ => false,
    }
}
