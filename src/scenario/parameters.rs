//! Single parameters of a profile: one line for each says the field, which is the key too, what its value is
//! and what it means.
//!
//! The row in the table of keys and the setter come from that line. A kind that the field's type cannot hold,
//! and a number beyond it, do not compile; neither does a list that forgets a field of its profile.

use super::document::{Entry, Item, Table, Toml, write_value};
use super::grammar::{Key, Kind, key};
use super::limits::{Figure, LimitValue};
use super::types::Changed;
use super::values;
use crate::base::{DurationRange, SimDuration};

/// The parameters of a profile that a table can set one by one.
pub struct Parameters<P: 'static> {
    /// Their keys.
    pub keys: &'static [Key],
    /// What sets each of them, in the same order.
    pub setters: &'static [fn(&mut P, &Item) -> Option<()>],
}

impl<P> Parameters<P> {
    /// What a table makes of the usual values.
    pub fn read(&self, table: Option<&Table>, usual: P) -> P {
        let mut profile = usual;
        for entry in table.iter().flat_map(|table| &table.entries) {
            self.set(&mut profile, &entry.key, &entry.node);
        }
        profile
    }

    /// Sets what a key stands for. Returns whether it is one of these, with a value that can be read.
    pub fn set(&self, profile: &mut P, key: &str, node: &Item) -> bool {
        let place = self.keys.iter().position(|known| known.name == key);
        place.is_some_and(|place| self.setters[place](profile, node).is_some())
    }
}

/// A type that a parameter can have.
pub trait Setting: Sized {
    /// How its values are written.
    const WRITTEN: Written;
    /// The value, unless the check of shapes has already complained about it.
    fn read(node: &Item) -> Option<Self>;
}

/// How the values of a type are written.
pub enum Written {
    /// As true or false.
    Switch,
    /// As lengths of time.
    Time,
    /// As whole numbers up to this.
    Number(u64),
    /// In one way only, which a line of a list need not say.
    Only(Kind),
}

/// Sets a field, or a part of one, to the value that is read.
pub fn put<P, T: Setting>(profile: &mut P, node: &Item, place: fn(&mut P) -> &mut T) -> Option<()> {
    let value = T::read(node)?;
    *place(profile) = value;
    Some(())
}

/// The row of a parameter of type `T`; `kind` is empty where the type says it all. `unfit` is what the
/// compiler says if they do not go together.
pub const fn row<P, T: Setting>(
    (name, unfit): (&'static str, &'static str),
    kind: &[Kind],
    doc: &'static str,
    _place: fn(&mut P) -> &mut T,
) -> Key {
    let kind = match (T::WRITTEN, kind) {
        (Written::Switch, [Kind::Switch]) => Kind::Switch,
        (Written::Only(kind), []) => kind,
        (Written::Time, [kind @ (Kind::Duration | Kind::Interval)]) => *kind,
        (Written::Number(most), [kind @ Kind::Number(_, high)]) if *high <= most => *kind,
        (Written::Number(most), [Kind::Size]) if most >= u32::MAX as u64 => Kind::Size,
        _ => panic!("{}", unfit),
    };
    key(name, kind, doc)
}

impl Setting for bool {
    const WRITTEN: Written = Written::Switch;
    fn read(node: &Item) -> Option<bool> {
        if let Toml::Switch(on) = node.value { Some(on) } else { None }
    }
}

impl Setting for SimDuration {
    const WRITTEN: Written = Written::Time;
    fn read(node: &Item) -> Option<SimDuration> {
        values::duration(node.text()?).ok()
    }
}

/// What is there unless nothing is said.
impl<T: Setting> Setting for Option<T> {
    const WRITTEN: Written = T::WRITTEN;
    fn read(node: &Item) -> Option<Self> {
        T::read(node).map(Some)
    }
}

impl Setting for DurationRange {
    const WRITTEN: Written = Written::Only(Kind::Range);
    fn read(node: &Item) -> Option<DurationRange> {
        values::range(node.text()?).ok()
    }
}

impl Setting for String {
    const WRITTEN: Written = Written::Only(Kind::Text);
    fn read(node: &Item) -> Option<String> {
        node.text().map(str::to_string)
    }
}

impl Setting for LimitValue {
    const WRITTEN: Written = Written::Only(Kind::Limit);
    fn read(node: &Item) -> Option<LimitValue> {
        node.text().map_or_else(|| u64::read(node).map(Self::Count), |t| values::limit(t).ok())
    }
}

/// Whole numbers, and sizes where they have room for them.
macro_rules! numbers {
    ($($type:ty)*) => { $(
        impl Setting for $type {
            const WRITTEN: Written = Written::Number(<$type>::MAX as u64);
            fn read(node: &Item) -> Option<$type> {
                let number = match &node.value {
                    Toml::Integer(number) => u64::try_from((*number)?).ok()?,
                    _ => values::size(node.text()?).ok()?,
                };
                Some(<$type>::try_from(number).unwrap_or(<$type>::MAX))
            }
        }
    )* };
}
numbers!(u8 u16 u32 u64 usize);

/// A type whose values are written as words.
pub trait Worded: Copy + PartialEq + 'static {
    /// The words.
    const WORDS: &'static [&'static str];
    /// What each of them stands for.
    const VALUES: &'static [Self];
    /// What a key takes that has one.
    const KIND: Kind = Kind::Word(Self::WORDS);
}

impl<T: Worded> Setting for T {
    const WRITTEN: Written = Written::Only(T::KIND);
    fn read(node: &Item) -> Option<T> {
        T::WORDS.iter().position(|word| Some(*word) == node.text()).map(|place| T::VALUES[place])
    }
}

/// Any number of words.
impl<T: Worded> Setting for Vec<T> {
    const WRITTEN: Written = Written::Only(Kind::List(&T::KIND));
    fn read(node: &Item) -> Option<Vec<T>> {
        node.items().iter().map(T::read).collect()
    }
}

/// The word for a value.
pub fn word_of<T: Worded>(value: T) -> &'static str {
    T::VALUES.iter().position(|known| *known == value).map_or("?", |place| T::WORDS[place])
}

impl Table {
    /// The value of a key; absent if it is not there or not valid.
    pub(crate) fn value<T: Setting>(&self, key: &str) -> Option<T> {
        T::read(self.get(key)?)
    }
}

/// Lets an enum be written as words, each of which stands for a variant.
macro_rules! words {
    ($type:ident { $($word:literal => $variant:ident),* $(,)? }) => {
        impl $crate::scenario::parameters::Worded for $type {
            const WORDS: &'static [&'static str] = &[$($word),*];
            const VALUES: &'static [$type] = &[$($type::$variant),*];
        }
    };
}
pub(crate) use words;

words! { Figure { "count" => Count, "min" => Min, "p50" => P50, "p90" => P90, "p99" => P99, "max" => Max } }

/// The list of a profile's parameters.
///
/// A line is `field: Kind, "what it means";`, without the kind where the type has only one. Below `within`
/// stand keys for parts of a field, `key = |profile| place, Kind, "what it means";`, and below `without` all
/// fields that have no key of their own, each with the reason.
macro_rules! parameters {
    (
        $profile:ident { $( $field:ident $(: $kind:expr)?, $doc:literal; )* }
        $( within { $( $key:ident = |$whole:ident| $place:expr, $part:expr, $meaning:literal; )* } )?
        without { $( $($other:ident)+ : $why:literal; )* }
    ) => {{
        use $crate::scenario::parameters::{Parameters, put, row};
        macro_rules! name {
            ($name:ident) => {
                (stringify!($name), concat!("`", stringify!($name), "` cannot hold all of this kind"))
            };
        }
        // A field that is nowhere in the list is missing in this pattern.
        const _: fn($profile) = |$profile { $($field: _,)* $($($other: _,)+)* }| ();
        Parameters {
            keys: &[
                $( row(name!($field), &[$($kind)?], $doc, |p: &mut $profile| &mut p.$field), )*
                $($( row(name!($key), &[$part], $meaning, |$whole: &mut $profile| $place), )*)?
            ],
            setters: &[
                $( |profile, node| put(profile, node, |p: &mut $profile| &mut p.$field), )*
                $($( |profile, node| put(profile, node, |$whole: &mut $profile| $place), )*)?
            ],
        }
    }};
}
pub(crate) use parameters;

/// Sets all parameters of a profile that a table names. Those that were something else come back.
pub fn set_parameters<P: Clone + PartialEq>(
    parameters: &Parameters<P>,
    profile: &mut P,
    table: &Table,
) -> Vec<Changed> {
    let mut changed = Vec::new();
    for Entry { key, node, .. } in &table.entries {
        let before = profile.clone();
        if parameters.set(profile, key, node) && *profile != before {
            let value = node.text().map_or_else(|| write_value(node), str::to_string);
            changed.push(Changed { key: key.clone(), value });
        }
    }
    changed
}

#[cfg(test)]
mod tests {
    use super::*;

    fn fits<T: Setting>(kind: Kind) -> bool {
        std::panic::catch_unwind(|| row::<T, T>(("key", ""), &[kind], "", |own| own)).is_ok()
    }

    // What panics here does not compile in a list.
    #[test]
    fn a_kind_must_fit_the_type_of_its_field() {
        assert!(fits::<u8>(Kind::Number(1, 255)) && !fits::<u8>(Kind::Number(1, 256)));
        assert!(fits::<u32>(Kind::Size) && !fits::<u16>(Kind::Size));
        assert!(fits::<bool>(Kind::Switch) && !fits::<bool>(Kind::Number(0, 1)));
        assert!(fits::<SimDuration>(Kind::Interval) && !fits::<SimDuration>(Kind::Size));
        assert!(fits::<Option<SimDuration>>(Kind::Duration));
        assert!(!fits::<Option<SimDuration>>(Kind::Switch));
    }
}
