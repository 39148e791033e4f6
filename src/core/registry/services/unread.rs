//! Detection of registry entries that a service never reads: misspelt names, and valid names in the
//! wrong key.
//!
//! The registry accepts such values, so their author may wrongly believe that they take effect.

use super::{SERVICES, constant_path};
use crate::key::RegKey;
use crate::path::{KeyPath, names_equal};
use crate::tree::Registry;

/// A wildcard for the list of value names in a `ServiceKey`.
///
/// With this list, every value in the key counts as read by the service or the service controller.
/// The exception is a value that the service is known to read from a different key.
pub(super) const ANY: &[&str] = &["*"];

/// Subkeys that Windows itself maintains under a service's key.
const WINDOWS_SUBKEYS: [&str; 6] =
    ["Enum", "Linkage", "Performance", "Security", "Setup", "TriggerInfo"];

type ValueNames = &'static [&'static [&'static str]];

/// The schema of a registry key that a service reads.
#[derive(Debug)]
pub struct ServiceKey {
    /// The key's name, or a placeholder in angle brackets that matches any name.
    pub name: &'static str,
    /// The names of the values that the service reads in this key. The names are given as several
    /// lists, which are treated as one.
    pub values: ValueNames,
    /// The subkeys that the service reads.
    pub keys: &'static [ServiceKey],
}

/// A value, or a whole subtree, that the service does not read.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct UnreadEntry {
    /// The path of the key that the service ignores, or of the key that contains the ignored value.
    pub path: KeyPath,
    /// The value's name, or `None` if the whole key is unread.
    pub value: Option<String>,
    /// The names that the service does read in the same place: value names if the entry is a value,
    /// or subkey names if the entry is a key.
    pub known: Vec<&'static str>,
    /// The key where the misplaced value would take effect, as a path relative to the service's
    /// key. `None` if the service does not read a value of this name anywhere.
    pub belongs_in: Option<String>,
}

/// Describes a key in which a service reads `values` and the subkeys `keys`.
pub(super) const fn key(
    name: &'static str,
    values: ValueNames,
    keys: &'static [ServiceKey],
) -> ServiceKey {
    ServiceKey { name, values, keys }
}

impl ServiceKey {
    /// Returns the entries under this service's key that the service does not read, in registry
    /// order.
    pub fn unread(&self, registry: &Registry) -> Vec<UnreadEntry> {
        let mut found = Vec::new();
        let path = constant_path(SERVICES).child(self.name);
        if let Some(key) = registry.key(&path) {
            self.walk(key, &path, self, &mut found);
        }
        found
    }

    /// Appends the unread entries in and below `key` to `found`. `root` describes the service's
    /// key.
    fn walk(&self, key: &RegKey, path: &KeyPath, root: &Self, found: &mut Vec<UnreadEntry>) {
        let any = self.values.contains(&ANY);
        let known = self.values.concat();
        let is_known = |name| known.iter().any(|known| names_equal(known, name));
        for (name, _) in key.values().filter(|(name, _)| !is_known(name)) {
            let belongs_in = root.key_for_value(name, "");
            if !any || belongs_in.is_some() {
                let (path, value, known) = (path.clone(), Some(name.to_string()), known.clone());
                found.push(UnreadEntry { path, value, known, belongs_in });
            }
        }
        for (name, below) in key.keys() {
            let matches = |sub: &&Self| sub.name.starts_with('<') || names_equal(sub.name, name);
            let path = path.child(name);
            match self.keys.iter().find(matches) {
                Some(subkey) => subkey.walk(below, &path, root, found),
                None if WINDOWS_SUBKEYS.iter().any(|known| names_equal(known, name)) => {}
                None => {
                    let known = self.keys.iter().map(|subkey| subkey.name).collect();
                    found.push(UnreadEntry { path, value: None, known, belongs_in: None });
                }
            }
        }
    }

    /// Searches this key and its subkeys for the one in which the service reads `value`, and
    /// returns its path. `above` is the path of this key relative to the service's key.
    ///
    /// If several sibling keys match, the last is chosen. For WINS, this is the key of a
    /// replication partner.
    fn key_for_value(&self, value: &str, above: &str) -> Option<String> {
        if self.values.concat().iter().any(|known| names_equal(known, value)) {
            return Some(above.to_string());
        }
        let separator = if above.is_empty() { "" } else { "\\" };
        let path_of = |subkey: &Self| format!("{above}{separator}{}", subkey.name);
        self.keys.iter().rev().find_map(|subkey| subkey.key_for_value(value, &path_of(subkey)))
    }
}
