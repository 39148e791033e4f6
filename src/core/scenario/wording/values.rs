//! Describes registry values.

use winstorm_registry::Value;

/// Returns the display name of a registry value. A key's default value has an empty name.
pub fn value_name(name: &str) -> &str {
    if name.is_empty() { "the default value" } else { name }
}

/// Formats the data of a registry value as a scenario would write it.
pub fn data_of(data: &Value) -> String {
    match data {
        Value::Dword(n) => n.to_string(),
        Value::Sz(text) | Value::ExpandSz(text) => format!("{text:?}"),
        Value::MultiSz(list) => format!("{list:?}"),
        Value::None(bytes) | Value::Binary(bytes) => {
            let hex: Vec<String> = bytes.iter().map(|b| format!("{b:02x}")).collect();
            format!("hex {}", hex.join(" "))
        }
        Value::Other { kind, data } => format!("{} bytes of type {kind}", data.len()),
    }
}
