//! Declarative parameter lists for profiles. Each line gives a field, whose name is also its key,
//! with its value type and help text.
//!
//! The key's specification and its setter are generated from that line. A value type or numeric
//! range that the field cannot hold is a compile error, and so is a list that omits a field of its
//! profile.

use super::defaults::{ProfileDefault, ToScenarioValue};
use super::document::{Item, Table, Toml};
use super::grammar::{Key, Kind, key};
use super::limits::LimitValue;
use super::parameters::EnumKind;
use super::values;
use winstorm_base::{DurationRange, SimDuration};

/// The parameters of a profile that a table can set one by one.
pub struct Parameters<P: 'static> {
    /// The keys of the parameters.
    pub keys: &'static [Key],
    /// The setter for each key, in the same order.
    pub setters: &'static [fn(&mut P, &Item) -> Option<()>],
}

impl<P> Parameters<P> {
    /// Returns `profile` with the parameters in `table` applied.
    pub fn read(&self, table: Option<&Table>, mut profile: P) -> P {
        for entry in table.iter().flat_map(|table| &table.entries) {
            self.set(&mut profile, &entry.key, &entry.node);
        }
        profile
    }

    /// Sets the parameter `key` from `node`. Returns `false` if the key is unknown or the value is
    /// invalid.
    pub fn set(&self, profile: &mut P, key: &str, node: &Item) -> bool {
        let place = self.keys.iter().position(|known| known.name == key);
        place.is_some_and(|place| self.setters[place](profile, node).is_some())
    }
}

/// A type that a parameter can have.
pub trait Setting: Sized {
    /// The syntax of the type's values in a scenario.
    const WRITTEN: ValueSyntax;
    /// Reads a value. Returns `None` if it is invalid, which structural validation has already
    /// reported.
    fn read(node: &Item) -> Option<Self>;
}

/// The syntax of a parameter type's values.
pub enum ValueSyntax {
    /// A boolean.
    Switch,
    /// A duration.
    Time,
    /// An integer up to the given maximum.
    Number(u64),
    /// A value with a fixed syntax, which the given `Kind` describes. Parameters of such a type
    /// need not declare their syntax.
    Only(Kind),
}

/// Reads `node` into the part of `profile` selected by `place`. Returns `None` if the value is
/// invalid.
pub fn put<P, T: Setting>(profile: &mut P, node: &Item, place: fn(&mut P) -> &mut T) -> Option<()> {
    T::read(node).map(|value| *place(profile) = value)
}

/// Creates the scenario key for a parameter of type `T`.
///
/// The slice `kind` has one element, the kind of value that the key accepts. Pass an empty slice if
/// `T` can be written in only one way.
///
/// # Panics
///
/// Panics with the message `error` if `T` cannot hold all values of `kind`. In a constant, this is
/// a compile error.
pub const fn row<P, T: Setting>(
    (name, error): (&'static str, &'static str),
    kind: &[Kind],
    doc: &'static str,
    _place: fn(&mut P) -> &mut T,
) -> Key {
    let kind = match (T::WRITTEN, kind) {
        (ValueSyntax::Switch, [Kind::Switch]) => Kind::Switch,
        (ValueSyntax::Only(kind), []) => kind,
        (ValueSyntax::Time, [kind @ (Kind::Duration | Kind::Interval)]) => *kind,
        (ValueSyntax::Number(most), [kind @ Kind::Number(_, high)]) if *high <= most => *kind,
        (ValueSyntax::Number(most), [Kind::Size]) if most >= u32::MAX as u64 => Kind::Size,
        _ => panic!("{}", error),
    };
    key(name, kind, doc)
}

impl Setting for bool {
    const WRITTEN: ValueSyntax = ValueSyntax::Switch;
    fn read(node: &Item) -> Option<bool> {
        if let Toml::Switch(on) = node.value { Some(on) } else { None }
    }
}

impl Setting for SimDuration {
    const WRITTEN: ValueSyntax = ValueSyntax::Time;
    fn read(node: &Item) -> Option<SimDuration> {
        node.parse(values::duration)
    }
}

/// An optional parameter is `Some` whenever its key is present.
impl<T: Setting> Setting for Option<T> {
    const WRITTEN: ValueSyntax = T::WRITTEN;
    fn read(node: &Item) -> Option<Self> {
        T::read(node).map(Some)
    }
}

impl Setting for DurationRange {
    const WRITTEN: ValueSyntax = ValueSyntax::Only(Kind::Range);
    fn read(node: &Item) -> Option<DurationRange> {
        node.parse(values::range)
    }
}

impl Setting for String {
    const WRITTEN: ValueSyntax = ValueSyntax::Only(Kind::Text);
    fn read(node: &Item) -> Option<String> {
        node.text().map(str::to_string)
    }
}

impl Setting for LimitValue {
    const WRITTEN: ValueSyntax = ValueSyntax::Only(Kind::Limit);
    fn read(node: &Item) -> Option<LimitValue> {
        node.text().map_or_else(|| u64::read(node).map(Self::Count), |t| values::limit(t).ok())
    }
}

/// Implements `Setting` for integer types. A type that is wide enough also accepts a size such as
/// `64KB`.
macro_rules! numbers {
    ($($type:ty)*) => { $(
        impl Setting for $type {
            const WRITTEN: ValueSyntax = ValueSyntax::Number(<$type>::MAX as u64);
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

impl<T: EnumKind> Setting for T {
    const WRITTEN: ValueSyntax = ValueSyntax::Only(T::KIND);
    fn read(node: &Item) -> Option<T> {
        T::NAMES.iter().position(|word| Some(*word) == node.text()).map(|place| T::VALUES[place])
    }
}

/// A type that can be an element of a list-valued setting.
pub trait ListItem: Sized {
    /// The kind of scenario value that represents a list of this type.
    const LIST: Kind;
    /// Reads one item of the list; returns `None` if it is not valid.
    fn read_item(node: &Item) -> Option<Self>;
}

impl<T: EnumKind> ListItem for T {
    const LIST: Kind = Kind::List(&T::KIND);
    fn read_item(node: &Item) -> Option<T> {
        T::read(node)
    }
}

impl ListItem for u8 {
    const LIST: Kind = Kind::List(&Kind::Number(1, 255));
    fn read_item(node: &Item) -> Option<u8> {
        u8::read(node)
    }
}

impl<T: ListItem> Setting for Vec<T> {
    const WRITTEN: ValueSyntax = ValueSyntax::Only(T::LIST);
    fn read(node: &Item) -> Option<Vec<T>> {
        node.items().iter().map(T::read_item).collect()
    }
}

impl Table {
    /// Returns the value of `key`, or `None` if it is absent or invalid.
    pub fn value<T: Setting>(&self, key: &str) -> Option<T> {
        T::read(self.get(key)?)
    }
}

/// Declares the scenario keys that set the fields of a profile.
///
/// The `profiles` line gives a `Vec` of named profiles, starting with the default one. The reference
/// and the schema take each key's default from these profiles.
///
/// Each line has the form `field: Kind, "help text";`. Omit `Kind` if the field's type accepts only
/// one kind of value.
///
/// The `within` block declares keys that set part of a field, in the form
/// `key = |profile| place, Kind, "help text";`. The `without` block lists every field that has no
/// key, together with the reason.
#[doc(hidden)]
#[macro_export]
macro_rules! __parameters {
    (
        profiles: $profiles:expr;
        $profile:ident { $( $field:ident $(: $kind:expr)?, $doc:literal; )* }
        $( within { $( $key:ident = |$whole:ident| $place:expr, $part:expr, $meaning:literal; )* } )?
        without { $( $($other:ident)+ : $why:literal; )* }
    ) => {{
        use $crate::parameters::{Parameters, put, row};
        use $crate::{parameters::describe_default, grammar::Key};
        fn profiles() -> Vec<(&'static str, $profile)> {
            $profiles
        }
        macro_rules! name {
            ($name:ident) => {
                (stringify!($name), concat!("`", stringify!($name), "` is too narrow for its kind"))
            };
        }
        // This exhaustive pattern fails to compile if the list omits a field.
        const _: fn($profile) = |$profile { $($field: _,)* $($($other: _,)+)* }| ();
        Parameters {
            keys: &[
                $( Key {
                    default: Some(|key| describe_default(key, profiles(), |p| &mut p.$field)),
                    ..row(name!($field), &[$($kind)?], $doc, |p: &mut $profile| &mut p.$field)
                }, )*
                $($( Key {
                    default: Some(|key| describe_default(key, profiles(), |$whole| $place)),
                    ..row(name!($key), &[$part], $meaning, |$whole: &mut $profile| $place)
                }, )*)?
            ],
            setters: &[
                $( |profile, node| put(profile, node, |p: &mut $profile| &mut p.$field), )*
                $($( |profile, node| put(profile, node, |$whole: &mut $profile| $place), )*)?
            ],
        }
    }};
}

/// Returns the default of the parameter that `place` selects.
pub fn describe_default<P, T: ToScenarioValue>(
    key: &Key,
    profiles: Vec<(&'static str, P)>,
    place: fn(&mut P) -> &mut T,
) -> ProfileDefault {
    let mut default = ProfileDefault::default();
    for (name, mut profile) in profiles {
        default.add(name, place(&mut profile).to_scenario_value(&key.kind));
    }
    default
}

#[doc(inline)]
pub use __parameters as parameters;
