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
        | (Table(_), Table(_))
        | (Switch, Switch)
        | (Range, Range)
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

/// Returns whether `default`, which is TOML, has the type, the range and the unit of `kind`.
///
/// The parsers of values cannot run at compile time. A default with a unit must therefore be one
/// integer and one unit, and other strings are parsed only when the key is read.
pub const fn accepts_default(kind: &Kind, default: &str) -> bool {
    match (kind, default.as_bytes()) {
        (Either([first, rest @ ..]), _) => {
            accepts_default(first, default) || accepts_default(&Either(rest), default)
        }
        (Switch, b"true" | b"false") | (Amount | Limit, [b'0'..=b'9', ..]) => true,
        (Number(low, high), _) => match u64::from_str_radix(default, 10) {
            Ok(number) => *low <= number && number <= *high,
            Err(_) => false,
        },
        (_, [b'"', text @ .., b'"']) => match kind {
            Switch | Either(_) | List(_) | Table(_) | Named(..) => false,
            Keyword(words) => contains(words, text),
            Interval if matches!(text, [b'0', ..]) => false,
            Duration | Interval | Range | Signed | SignedRange => {
                has_unit(text, &["ns", "us", "ms", "s", "min", "h", "d"])
            }
            Size => has_unit(text, &["B", "KB", "MB", "GB"]),
            Odds => has_unit(text, &["%"]),
            Drift => has_unit(text, &["ppm"]),
            _ => true,
        },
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

/// Joins lists that have `N` keys in all.
///
/// # Panics
///
/// Panics if two keys have the same name.
pub const fn concat<const N: usize>(mut parts: &[&[Key]]) -> [Key; N] {
    let mut keys = [key("", Any, ""); N];
    let mut names = [""; N];
    let mut length = 0;
    while let [part, later_parts @ ..] = parts {
        let mut part = *part;
        while let [key, later_keys @ ..] = part {
            assert!(!contains(&names, key.name.as_bytes()), "two keys have the same name");
            keys[length] = *key;
            names[length] = key.name;
            length += 1;
            part = later_keys;
        }
        parts = later_parts;
    }
    keys
}

const fn has_unit(text: &[u8], units: &[&str]) -> bool {
    match text {
        [b'0'..=b'9', rest @ ..] => contains(units, rest) || has_unit(rest, units),
        _ => false,
    }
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
