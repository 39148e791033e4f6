//! Service parameters in the registry, under their documented names.
//!
//! Readers return plain structs in which each field holds the registry value, or `None` if the
//! value is absent. Defaults, ranges and interpretation are left to the service. An unusable value
//! is treated as absent, as a real service falls back to its default, and is reported as a
//! [`ParameterDiagnostic`]. Writers update the registry to match a struct, leaving matching and
//! unknown values untouched.

pub mod browser;
pub mod dhcp;
mod generic;
pub mod netbt;
mod profile;
mod unread;
pub mod wins;

pub use generic::{SERVICES, ServiceEntry, StartType};
pub use profile::{Bounded, Conversion, Encoding, Milliseconds, Plain, ProfileValue, Seconds};
pub use unread::{ServiceKey, UnreadEntry};

use crate::error::RegistryError;
use crate::path::KeyPath;
use crate::tree::Registry;
use crate::value::{REG_EXPAND_SZ, REG_MULTI_SZ, REG_SZ, Value};
use std::fmt;
use std::str::FromStr;
use thiserror::Error;

/// Settings read from the registry, with diagnostics for anything that was unusable.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ParsedSettings<T> {
    /// The service's settings, without any values that are listed in `diagnostics`.
    pub settings: T,
    /// Values and keys that could not be used.
    pub diagnostics: Vec<ParameterDiagnostic>,
}

/// The text that `ParameterDiagnostic::expected` holds when the key of a replication partner is not
/// named after an IP address.
pub const ADDRESS_KEY: &str = "a key whose name is an IP address";

/// A report that a service cannot use one of its registry entries.
///
/// The entry is either a value with unsuitable data, or a subkey whose name should be an IP address
/// but is not.
#[derive(Clone, PartialEq, Eq, Debug, Error)]
#[error("`{name}` of key `{path}` is {found}; expected {expected}")]
pub struct ParameterDiagnostic {
    /// The key that contains the value or subkey.
    pub path: KeyPath,
    /// The name of the value or subkey.
    pub name: String,
    /// A description of the data that the service expects.
    pub expected: &'static str,
    /// A description of the data that was found.
    pub found: String,
}

/// A time of day, written `hh:mm:ss`.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct TimeOfDay {
    seconds: u32,
}

impl TimeOfDay {
    /// Creates a time from seconds since midnight, or returns `None` if `seconds` is a day or more.
    pub fn from_seconds(seconds: u32) -> Option<TimeOfDay> {
        (seconds < 86_400).then_some(TimeOfDay { seconds })
    }

    /// Returns the seconds since midnight.
    pub fn seconds(self) -> u32 {
        self.seconds
    }
}

impl FromStr for TimeOfDay {
    /// A description of the expected format.
    type Err = &'static str;
    fn from_str(text: &str) -> Result<TimeOfDay, &'static str> {
        const EXPECTED: &str = "a time of day such as 02:00:00";
        let mut seconds = 0;
        let mut parts = text.split(':');
        for limit in [24, 60, 60] {
            let part = parts.next().ok_or(EXPECTED)?;
            let is_number = matches!(part.len(), 1 | 2) && part.bytes().all(|b| b.is_ascii_digit());
            let number: u32 = part.parse().map_err(|_| EXPECTED)?;
            if !is_number || number >= limit {
                return Err(EXPECTED);
            }
            seconds = seconds * 60 + number;
        }
        if parts.next().is_some() { Err(EXPECTED) } else { Ok(TimeOfDay { seconds }) }
    }
}

impl fmt::Display for TimeOfDay {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (minutes, seconds) = (self.seconds / 60, self.seconds % 60);
        write!(f, "{:02}:{:02}:{seconds:02}", minutes / 60, minutes % 60)
    }
}

/// A type that can be converted to and from a registry value.
pub trait Parameter: Sized {
    /// Converts `value`, or returns a description of the expected data.
    fn from_value(value: &Value) -> Result<Self, &'static str>;
    /// Returns the registry value that holds this data.
    fn to_value(&self) -> Value;
}

impl Parameter for u32 {
    fn from_value(value: &Value) -> Result<u32, &'static str> {
        value.as_dword().ok_or("a REG_DWORD")
    }
    fn to_value(&self) -> Value {
        Value::Dword(*self)
    }
}

/// Any non-zero number is `true`.
impl Parameter for bool {
    fn from_value(value: &Value) -> Result<bool, &'static str> {
        value.as_dword().map(|number| number != 0).ok_or("a REG_DWORD")
    }
    fn to_value(&self) -> Value {
        Value::Dword(u32::from(*self))
    }
}

/// A string is read up to its first terminator, or its end. One with `%` is written as a `REG_EXPAND_SZ`.
impl Parameter for String {
    fn from_value(value: &Value) -> Result<String, &'static str> {
        match value.kind() {
            REG_SZ | REG_EXPAND_SZ => Ok(value.raw_text().split('\0').take(1).collect()),
            _ => Err("a REG_SZ or REG_EXPAND_SZ"),
        }
    }
    fn to_value(&self) -> Value {
        if self.contains('%') { Value::expand_sz(self) } else { Value::sz(self) }
    }
}

/// A list is read up to its first empty string, or its end.
impl Parameter for Vec<String> {
    fn from_value(value: &Value) -> Result<Vec<String>, &'static str> {
        let text =
            (value.kind() == REG_MULTI_SZ).then(|| value.raw_text()).ok_or("a REG_MULTI_SZ")?;
        Ok(text.split('\0').take_while(|one| !one.is_empty()).map(String::from).collect())
    }
    fn to_value(&self) -> Value {
        Value::multi_sz(self.iter().filter(|text| !text.is_empty()))
    }
}

impl Parameter for TimeOfDay {
    fn from_value(value: &Value) -> Result<TimeOfDay, &'static str> {
        String::from_value(value).or(Err("a REG_SZ"))?.parse()
    }
    fn to_value(&self) -> Value {
        Value::sz(&self.to_string())
    }
}

/// A reader of typed parameters that collects diagnostics for unusable values.
struct SettingsReader<'a> {
    registry: &'a Registry,
    diagnostics: Vec<ParameterDiagnostic>,
}

impl<'a> SettingsReader<'a> {
    fn new(registry: &'a Registry) -> SettingsReader<'a> {
        SettingsReader { registry, diagnostics: Vec::new() }
    }

    fn get<T: Parameter>(&mut self, path: &KeyPath, name: &str) -> Option<T> {
        self.convert(path, name, self.registry.get(path, name))
    }

    /// Converts the value `name` of the key at `path`, which the caller has looked up.
    fn convert<T: Parameter>(
        &mut self,
        path: &KeyPath,
        name: &str,
        value: Option<&Value>,
    ) -> Option<T> {
        let value = value?;
        let report = |expected| self.report(path, name, expected, describe_value(value));
        T::from_value(value).map_err(report).ok()
    }

    fn report(&mut self, path: &KeyPath, name: &str, expected: &'static str, found: String) {
        let (path, name) = (path.clone(), name.to_string());
        self.diagnostics.push(ParameterDiagnostic { path, name, expected, found });
    }

    fn finish<T>(self, settings: T) -> ParsedSettings<T> {
        ParsedSettings { settings, diagnostics: self.diagnostics }
    }
}

/// Returns the path for one of the constants of this module.
fn constant_path(text: &str) -> KeyPath {
    KeyPath::parse(text).expect("the path constants are valid")
}

/// Returns the paths of the subkeys of `path`, which need not exist.
fn subkeys(registry: &Registry, path: &KeyPath) -> Vec<KeyPath> {
    let keys = registry.key(path).into_iter().flat_map(|key| key.keys());
    keys.map(|(name, _)| path.child(name)).collect()
}

/// Describes `value` for use in a diagnostic.
fn describe_value(value: &Value) -> String {
    match value {
        Value::Sz(text) | Value::ExpandSz(text) => format!("the string `{text}`"),
        Value::Dword(number) => format!("the number {number}"),
        other => format!("{} bytes of type {}", other.data_len(), other.kind()),
    }
}

/// Creates the key at `path`, and sets each listed value, or deletes it if its data is `None`.
/// Values that already match are not written.
fn put_all(
    registry: &mut Registry,
    path: &KeyPath,
    values: &[(&str, Option<Value>)],
) -> Result<(), RegistryError> {
    registry.create(path)?;
    let key = registry.existing(path)?;
    let differing = values.iter().filter(|(name, wanted)| key.value(name) != wanted.as_ref());
    for (name, wanted) in Vec::from_iter(differing) {
        match wanted {
            Some(wanted) => registry.set(path, name, wanted.clone())?,
            None => _ = registry.delete_value(path, name)?,
        }
    }
    Ok(())
}

/// Defines a struct whose optional fields correspond to the values of one key, with methods to read
/// and write them.
///
/// The value names become associated constants.
macro_rules! parameters {
    (
        $(#[$meta:meta])*
        $type:ident {
            $( $(#[$field_meta:meta])* $field:ident: $kind:ty = $constant:ident $name:literal; )*
        }
    ) => {
        $(#[$meta])*
        #[derive(Clone, PartialEq, Eq, Debug, Default)]
        pub struct $type {
            $( $(#[$field_meta])* pub $field: Option<$kind>, )*
        }

        impl $type {
            /// The registry names of all fields.
            pub const NAMES: &'static [&'static str] = &[$($name),*];

            $(
                #[doc = concat!("The value's name: `", $name, "`.")]
                pub const $constant: &'static str = $name;
            )*

            #[allow(dead_code, reason = "some keys are only written")]
            fn read_with(
                reader: &mut $crate::services::SettingsReader<'_>,
                path: &$crate::KeyPath,
            ) -> Self {
                let Some(key) = reader.registry.key(path) else { return Self::default() };
                Self { $( $field: reader.convert(path, $name, key.value($name)), )* }
            }

            /// Returns the value `name`, if it is one of [`Self::NAMES`] and is present.
            #[inline]
            pub fn get(&self, name: &str) -> Option<$crate::Value> {
                use $crate::services::Parameter;
                match name {
                    $( $name => Some(self.$field.as_ref()?.to_value()), )*
                    _ => None,
                }
            }

            /// Sets the value `name`, if it is one of [`Self::NAMES`]. Unusable data clears it.
            #[inline]
            pub fn set(&mut self, name: &str, value: &$crate::Value) {
                use $crate::services::Parameter;
                match name {
                    $( $name => self.$field = Parameter::from_value(value).ok(), )*
                    _ => {}
                }
            }

            /// Fills the missing values from `other`.
            pub fn or(self, other: Self) -> Self {
                Self { $( $field: self.$field.or(other.$field), )* }
            }

            /// Returns these settings with every field cleared that is unset in `other`.
            pub fn only(self, other: &Self) -> Self {
                Self { $( $field: self.$field.filter(|_| other.$field.is_some()), )* }
            }

            /// Updates the key at `path` to match these values, creating the key if necessary.
            ///
            /// # Errors
            ///
            /// Fails if the registry rejects a value.
            pub fn write(
                &self,
                registry: &mut $crate::Registry,
                path: &$crate::KeyPath,
            ) -> Result<(), $crate::RegistryError> {
                use $crate::services::{Parameter, put_all};
                let values = [$( ($name, self.$field.as_ref().map(Parameter::to_value)) ),*];
                put_all(registry, path, &values)
            }
        }
    };
}
use parameters;
