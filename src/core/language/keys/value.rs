//! The Rust types that the value of a key can have.

use crate::document::{Item, Table, Toml};
use crate::grammar::Kind;
use crate::limits::{Amount, LimitValue};
use crate::parameters::EnumKind;
use crate::values;
use std::net::Ipv4Addr;
use std::ops::RangeInclusive;
use winstorm_base::{DurationRange, Odds, Prefix, SimDuration, SimTime};

/// A type that can be read from the value of a key.
pub trait Value<'a>: Sized {
    /// The kind of a key of this type, unless the key declares another one.
    const KIND: Kind;

    /// Reads `item`, the value of a key of the given `kind`. Returns `None` if the value is
    /// invalid, which the checker reports.
    fn from_item(item: &'a Item, kind: &Kind) -> Option<Self>;
}

impl<'a> Value<'a> for &'a Item {
    const KIND: Kind = Kind::Any;

    fn from_item(item: &'a Item, _: &Kind) -> Option<Self> {
        Some(item)
    }
}

/// A single value counts as a list of one item.
impl<'a> Value<'a> for &'a [Item] {
    const KIND: Kind = Kind::Any;

    fn from_item(item: &'a Item, _: &Kind) -> Option<Self> {
        Some(item.items())
    }
}

/// A table whose keys are names that the user chooses, or one that is read later.
impl<'a> Value<'a> for &'a Table {
    const KIND: Kind = Kind::Named("name", &Kind::Any);

    fn from_item(item: &'a Item, _: &Kind) -> Option<Self> {
        item.table()
    }
}

impl<'a> Value<'a> for &'a str {
    const KIND: Kind = Kind::Text;

    fn from_item(item: &'a Item, _: &Kind) -> Option<Self> {
        item.text()
    }
}

impl Value<'_> for String {
    const KIND: Kind = Kind::Text;

    fn from_item(item: &Item, _: &Kind) -> Option<Self> {
        item.text().map(String::from)
    }
}

impl Value<'_> for bool {
    const KIND: Kind = Kind::Switch;

    fn from_item(item: &Item, _: &Kind) -> Option<Self> {
        if let Toml::Switch(is_on) = item.value { Some(is_on) } else { None }
    }
}

impl<'a, T: Value<'a>> Value<'a> for Option<T> {
    const KIND: Kind = T::KIND;

    fn from_item(item: &'a Item, kind: &Kind) -> Option<Self> {
        T::from_item(item, kind).map(Some)
    }
}

/// A single value counts as a list of one item. Invalid items are left out.
impl<'a, T: Value<'a>> Value<'a> for Vec<T> {
    const KIND: Kind = Kind::List(&T::KIND);

    fn from_item(item: &'a Item, kind: &Kind) -> Option<Self> {
        let kind = match alternative(&Self::KIND, kind) {
            Kind::List(inner) => inner,
            single => single,
        };
        let mut list = Vec::new();
        for item in item.items() {
            if let Some(value) = T::from_item(item, kind) {
                list.push(value);
            }
        }
        Some(list)
    }
}

impl<T: EnumKind> Value<'_> for T {
    const KIND: Kind = Kind::Keyword(T::NAMES);

    fn from_item(item: &Item, _: &Kind) -> Option<Self> {
        Some(T::VALUES[position_of(item, T::NAMES)?])
    }
}

impl Value<'_> for SimDuration {
    const KIND: Kind = Kind::Duration;

    fn from_item(item: &Item, kind: &Kind) -> Option<Self> {
        match alternative(&Self::KIND, kind) {
            Kind::Interval => item.parse(values::interval),
            Kind::TimeOfDay => item.parse(values::time_of_day),
            _ => item.parse(values::duration),
        }
    }
}

impl Value<'_> for DurationRange {
    const KIND: Kind = Kind::Range;

    fn from_item(item: &Item, kind: &Kind) -> Option<Self> {
        match alternative(&Self::KIND, kind) {
            Kind::TimeOfDayRange => item.parse(values::time_of_day_range),
            _ => item.parse(values::range),
        }
    }
}

impl Value<'_> for RangeInclusive<SimTime> {
    const KIND: Kind = Kind::TimeRange;

    fn from_item(item: &Item, _: &Kind) -> Option<Self> {
        let (first, last) = item.parse(values::time_range)?;
        Some(first..=last)
    }
}

/// Signed durations in nanoseconds, or drifts in parts per billion.
impl Value<'_> for RangeInclusive<i64> {
    const KIND: Kind = Kind::SignedRange;

    fn from_item(item: &Item, kind: &Kind) -> Option<Self> {
        let (low, high) = match alternative(&Self::KIND, kind) {
            Kind::Drift => item.parse(values::drift_range)?,
            _ => item.parse(values::signed_range)?,
        };
        Some(low..=high)
    }
}

impl Value<'_> for Amount {
    const KIND: Kind = Kind::Amount;

    fn from_item(item: &Item, kind: &Kind) -> Option<Self> {
        unsigned(item, kind).map(Amount::Count).or(item.parse(values::amount))
    }
}

impl Value<'_> for LimitValue {
    const KIND: Kind = Kind::Limit;

    fn from_item(item: &Item, kind: &Kind) -> Option<Self> {
        unsigned(item, kind).map(LimitValue::Count).or(item.parse(values::limit))
    }
}

/// Implements [`Value`] for types that are written in one way only.
macro_rules! parsed_values {
    ($($type:ty: $kind:ident, $parser:path;)*) => {$(
        impl Value<'_> for $type {
            const KIND: Kind = Kind::$kind;

            fn from_item(item: &Item, _: &Kind) -> Option<Self> {
                item.parse($parser)
            }
        }
    )*};
}
parsed_values! {
    SimTime: Time, values::time;
    i64: Signed, values::signed;
    Odds: Odds, values::odds;
    Ipv4Addr: Address, values::address;
    Prefix: Cidr, values::cidr;
}

macro_rules! unsigned_values {
    ($($type:ty)*) => {$(
        /// A number outside the key's range is moved to the nearest bound, so that reading can go
        /// on after the checker's error.
        impl Value<'_> for $type {
            const KIND: Kind = Kind::Number(0, <$type>::MAX as u64);

            fn from_item(item: &Item, kind: &Kind) -> Option<Self> {
                let number = unsigned(item, alternative(&Self::KIND, kind))?;
                Some(<$type>::try_from(number).unwrap_or(<$type>::MAX))
            }
        }
    )*};
}
unsigned_values!(u8 u16 u32 u64 usize);

/// Reads a count, a size in bytes, a bandwidth in bits per second, or a date in seconds since 1970.
fn unsigned(item: &Item, kind: &Kind) -> Option<u64> {
    match (kind, &item.value) {
        (Kind::Size, _) => item.parse(values::size),
        (Kind::Bandwidth, _) => item.parse(values::bandwidth),
        (Kind::Calendar, _) => item.parse(values::calendar),
        (&Kind::Number(low, high), &Toml::Integer(number)) => {
            Some(u64::try_from(number?).ok()?.clamp(low, high))
        }
        (_, &Toml::Integer(number)) => u64::try_from(number?).ok(),
        _ => None,
    }
}

fn position_of(item: &Item, words: &[&str]) -> Option<usize> {
    let text = item.text()?;
    words.iter().position(|word| *word == text)
}

/// Returns `declared`, or the first of its alternatives that a type of the kind `natural` can hold.
fn alternative<'k>(natural: &Kind, declared: &'k Kind) -> &'k Kind {
    let Kind::Either(kinds) = declared else { return declared };
    kinds.iter().find(|kind| super::declaration::can_hold(natural, kind)).unwrap_or(declared)
}
