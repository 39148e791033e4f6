//! The parts of a registry key, their contents, and the differences between two versions of a key.

use winstorm_registry::{KeyPath, RegKey, SecurityDescriptor, Value};
use winstorm_scenario::data_of;

/// The maximum number of characters shown of a value's data.
const DATA_MAX: usize = 60;

/// The location of one part of a checkpointed registry key, relative to that key. A part is a
/// value, a key's access rights, or the existence of a key.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) struct PartPath {
    pub(crate) key: KeyPath,
    pub(crate) part: KeyPart,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum KeyPart {
    /// The existence of the key itself.
    Key,
    Rights,
    Value(String),
}

/// The content found at a [`PartPath`].
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum PartContent {
    Nothing,
    Key,
    Rights(Option<SecurityDescriptor>),
    Value(Value),
}

impl PartPath {
    /// Returns the part's display name, relative to the checkpointed key.
    pub(crate) fn name(&self) -> String {
        let key = self.key.as_str();
        match &self.part {
            KeyPart::Key if key.is_empty() => "the key".to_string(),
            KeyPart::Key => key.to_string(),
            KeyPart::Rights if key.is_empty() => "the key's permissions".to_string(),
            KeyPart::Rights => format!("the permissions on {key}"),
            KeyPart::Value(name) => {
                let name = if name.is_empty() { "the default value" } else { name };
                if key.is_empty() { name.to_string() } else { format!("{key}\\{name}") }
            }
        }
    }

    pub(super) fn is_key_itself(&self) -> bool {
        self.part == KeyPart::Key && self.key.as_str().is_empty()
    }

    /// Returns the name under which messages refer to this value, subkey or set of access rights.
    /// The name includes `key`, the path of the checkpointed key that contains the item.
    pub(super) fn full_name(&self, key: &KeyPath) -> String {
        match &self.part {
            KeyPart::Value(_) => format!("{} in {key}", self.name()),
            _ => {
                let below = self.key.as_str();
                let below = if below.is_empty() { String::new() } else { format!("\\{below}") };
                let whose = if self.part == KeyPart::Key { "" } else { "the permissions on " };
                format!("{whose}{key}{below}")
            }
        }
    }

    pub(crate) fn text(&self, is: &PartContent) -> String {
        match is {
            PartContent::Value(value) => format!("{} = {}", self.name(), display_value(value)),
            PartContent::Nothing if self.is_key_itself() => "key deleted".to_string(),
            PartContent::Nothing => format!("{} deleted", self.name()),
            PartContent::Key if self.is_key_itself() => "key created".to_string(),
            PartContent::Key => format!("{} created", self.name()),
            PartContent::Rights(_) => format!("{} changed", self.name()),
        }
    }
}

/// Formats a value's data for a message, truncating long data.
pub(super) fn display_value(value: &Value) -> String {
    let text = data_of(value);
    match text.char_indices().nth(DATA_MAX) {
        Some((end, _)) => format!("{}..", &text[..end]),
        None => text,
    }
}

pub(super) fn content_at(key: Option<&RegKey>, place: &PartPath) -> PartContent {
    let Some(key) = key.and_then(|key| key.descend(&place.key)) else {
        return PartContent::Nothing;
    };
    match &place.part {
        KeyPart::Key => PartContent::Key,
        KeyPart::Rights => PartContent::Rights(key.security().cloned()),
        KeyPart::Value(name) => {
            key.value(name).map_or(PartContent::Nothing, |value| PartContent::Value(value.clone()))
        }
    }
}

/// Appends to `out` the parts in which `new` differs from `old`, with their new contents. A deleted
/// key counts as one difference, whatever it contained.
pub(crate) fn differences(
    old: Option<&RegKey>,
    new: Option<&RegKey>,
    below: &KeyPath,
    out: &mut Vec<(PartPath, PartContent)>,
) {
    let mut add = |part, content| out.push((PartPath { key: below.clone(), part }, content));
    let Some(new) = new else {
        if old.is_some() {
            add(KeyPart::Key, PartContent::Nothing);
        }
        return;
    };
    if old.is_none() {
        add(KeyPart::Key, PartContent::Key);
    }
    let nothing = RegKey::default();
    let old = old.unwrap_or(&nothing);
    if old.security() != new.security() {
        add(KeyPart::Rights, PartContent::Rights(new.security().cloned()));
    }
    // Deletions are listed after the other differences of their kind.
    let mut deleted = Vec::new();
    for (name, value) in old.changed_values(new) {
        match value {
            Some(value) => add(KeyPart::Value(name.into()), PartContent::Value(value.clone())),
            None => deleted.push(name),
        }
    }
    for name in deleted {
        add(KeyPart::Value(name.into()), PartContent::Nothing);
    }
    let (present, deleted): (Vec<_>, Vec<_>) =
        old.unshared_keys(new).partition(|(_, _, new)| new.is_some());
    for (name, old, new) in present.into_iter().chain(deleted) {
        // Only a hive that was restored from a damaged file can hold an invalid name.
        if let Ok(key) = below.join(name) {
            differences(old, new, &key, out);
        }
    }
}
