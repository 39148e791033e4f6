//! Serializes values as JSON with a fixed order of keys.

use serde::{Serialize, Serializer};

/// A JSON object whose keys keep their order.
pub struct OrderedObject<T>(pub Vec<(String, T)>);

impl<T: Serialize> Serialize for OrderedObject<T> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_map(self.0.iter().map(|(key, value)| (key, value)))
    }
}

/// Serializes `value` on one line, without a trailing newline.
pub fn compact(value: &impl Serialize) -> String {
    serde_json::to_string(value).expect("plain data with string keys")
}

/// Serializes `value` with indentation and a trailing newline.
pub fn indented(value: &impl Serialize) -> String {
    serde_json::to_string_pretty(value).expect("plain data with string keys") + "\n"
}
