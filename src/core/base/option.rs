//! Conversions of optional values.

/// Applies the fallible `convert` to `value`, if there is one.
///
/// Returns `None` if `convert` fails, and `Some(None)` if there is no value. With `?`, an absent
/// value therefore stays absent, while an invalid one ends the caller.
pub fn try_map<T, U>(value: Option<T>, convert: impl FnOnce(T) -> Option<U>) -> Option<Option<U>> {
    value.map_or(Some(None), |value| convert(value).map(Some))
}
