//! The registry values that set the fields of a service's profile, and their encodings.
//!
//! A field declares its value with `#[key(registry = ...)]`; see `Profile` in `winstorm-language`.

use super::Parameter;
use crate::value::Value;
use std::ops::RangeInclusive;
use winstorm_base::SimDuration;

/// A registry value that sets a field of the profile `P`.
pub struct ProfileValue<P> {
    /// The name of the field, which is also its scenario key if it has one.
    pub key: &'static str,
    /// The path of the registry key that holds the value.
    pub path: &'static str,
    /// The name of the value.
    pub name: &'static str,
    /// The conversion, or `None` if the service's own code converts the value.
    pub conversion: Option<Conversion<P>>,
}

impl<P> ProfileValue<P> {
    /// Returns the one of `values` that has the given `name` in the registry key at `path`.
    pub fn find<'a>(values: &'a [Self], path: &str, name: &str) -> Option<&'a Self> {
        values.iter().find(|value| value.name == name && value.path == path)
    }
}

/// The functions that move data between a registry value and a field of the profile `P`.
pub struct Conversion<P> {
    /// Sets the field; see [`Encoding::load`].
    pub load: fn(&mut P, &Value) -> Result<(), String>,
    /// Returns the field as registry data; see [`Encoding::store`].
    pub store: fn(&P) -> Option<Value>,
    /// Copies the field from another profile.
    pub copy: fn(&mut P, &P),
}

/// A way to represent a `Field` of a profile as registry `Data`.
///
/// A function like [`decode`](Self::decode) is the encoding of a value that is never written.
pub trait Encoding<Field, Data: Parameter> {
    /// Returns the meaning of `data`, or a hint for the user if `data` is not allowed.
    fn decode(&self, data: Data) -> Result<Field, String>;

    /// Returns the data for `field`, or `None` if `field` cannot be written.
    fn encode(&self, field: &Field) -> Option<Data>;

    /// Sets `field` from `value`.
    ///
    /// # Errors
    ///
    /// Returns a hint for the user, and leaves `field` unchanged, if `value` has the wrong type or
    /// is not allowed.
    fn load(&self, field: &mut Field, value: &Value) -> Result<(), String> {
        let data = Data::from_value(value).map_err(|expected| format!("write {expected}"))?;
        *field = self.decode(data)?;
        Ok(())
    }

    /// Returns the registry value for `field`, or `None` if `field` cannot be written.
    fn store(&self, field: &Field) -> Option<Value> {
        Some(self.encode(field)?.to_value())
    }
}

impl<Field, Data: Parameter, F: Fn(Data) -> Result<Field, String>> Encoding<Field, Data> for F {
    fn decode(&self, data: Data) -> Result<Field, String> {
        self(data)
    }

    fn encode(&self, _: &Field) -> Option<Data> {
        None
    }
}

/// The encoding of a switch, a number or a text as itself.
pub struct Plain;

impl<T: Parameter + Clone> Encoding<T, T> for Plain {
    fn decode(&self, data: T) -> Result<T, String> {
        Ok(data)
    }

    fn encode(&self, field: &T) -> Option<T> {
        Some(field.clone())
    }
}

/// Numbers above 255 are read as 255.
impl Encoding<u8, u32> for Plain {
    fn decode(&self, data: u32) -> Result<u8, String> {
        Ok(u8::try_from(data).unwrap_or(u8::MAX))
    }

    fn encode(&self, field: &u8) -> Option<u32> {
        Some(u32::from(*field))
    }
}

impl Encoding<u64, u32> for Plain {
    fn decode(&self, data: u32) -> Result<u64, String> {
        Ok(data.into())
    }

    fn encode(&self, field: &u64) -> Option<u32> {
        u32::try_from(*field).ok()
    }
}

/// The encoding of a duration as a number of seconds, rounded down.
pub struct Seconds;

impl Encoding<SimDuration, u32> for Seconds {
    fn decode(&self, data: u32) -> Result<SimDuration, String> {
        Ok(SimDuration::from_secs(data.into()))
    }

    fn encode(&self, field: &SimDuration) -> Option<u32> {
        u32::try_from(field.secs()).ok()
    }
}

/// The encoding of a duration as a number of milliseconds, rounded down.
pub struct Milliseconds;

impl Encoding<SimDuration, u32> for Milliseconds {
    fn decode(&self, data: u32) -> Result<SimDuration, String> {
        Ok(SimDuration::from_millis(data.into()))
    }

    fn encode(&self, field: &SimDuration) -> Option<u32> {
        u32::try_from(field.nanos() / 1_000_000).ok()
    }
}

/// An encoding that refuses numbers outside a range.
pub struct Bounded<E> {
    /// The numbers that the registry value may have.
    pub range: RangeInclusive<u32>,
    /// The meaning of those numbers.
    pub unit: E,
}

impl<Field, E: Encoding<Field, u32>> Encoding<Field, u32> for Bounded<E> {
    fn decode(&self, data: u32) -> Result<Field, String> {
        let range = &self.range;
        if !range.contains(&data) {
            return Err(format!(
                "{data} is outside the range {} to {}",
                range.start(),
                range.end()
            ));
        }
        self.unit.decode(data)
    }

    fn encode(&self, field: &Field) -> Option<u32> {
        self.unit.encode(field).filter(|data| self.range.contains(data))
    }
}
