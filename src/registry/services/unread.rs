//! Detection of registry entries that a service never reads: misspelt names, and valid names in the
//! wrong key.
//!
//! The registry accepts such values, so their author may wrongly believe that they take effect.

use super::super::key::RegKey;
use super::super::path::{KeyPath, names_equal};
use super::super::tree::Registry;
use super::generic::SERVICES;

/// A wildcard for the list of value names in a `ServiceKey`.
///
/// With this list, every value in the key counts as read by the service or the service controller.
/// The exception is a value that the service is known to read from a different key.
pub(super) const ANY: &[&str] = &["*"];

/// Subkeys that Windows itself maintains under a service's key.
const WINDOWS_SUBKEYS: [&str; 6] =
    ["Enum", "Linkage", "Performance", "Security", "Setup", "TriggerInfo"];

/// The schema of a registry key that a service reads.
#[derive(Debug)]
pub struct ServiceKey {
    /// The key's name, or a placeholder in angle brackets that matches any name.
    pub name: &'static str,
    /// The names of the values that the service reads in this key. The names are given as several
    /// lists, which are treated as one.
    pub values: &'static [&'static [&'static str]],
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

impl ServiceKey {
    /// Returns the entries under this service's key that the service does not read, in registry
    /// order.
    pub fn unread(&'static self, registry: &Registry) -> Vec<UnreadEntry> {
        let mut found = Vec::new();
        let services = KeyPath::parse(SERVICES).expect("a constant of this program");
        let path = services.child(self.name);
        if let Some(key) = registry.key(&path) {
            self.walk(key, &path, self, &mut found);
        }
        found
    }

    fn walk(
        &'static self,
        key: &RegKey,
        path: &KeyPath,
        whole: &ServiceKey,
        found: &mut Vec<UnreadEntry>,
    ) {
        let any = self.values.contains(&ANY);
        let known: Vec<&str> = self.values.iter().flat_map(|names| names.iter().copied()).collect();
        for (name, _) in
            key.values().filter(|(name, _)| !known.iter().any(|k| names_equal(k, name)))
        {
            let belongs_in = whole.key_for_value(name, "");
            if !any || belongs_in.is_some() {
                let (path, value, known) = (path.clone(), Some(name.to_string()), known.clone());
                found.push(UnreadEntry { path, value, known, belongs_in });
            }
        }
        for (name, below) in key.keys() {
            let is_it =
                |place: &&ServiceKey| place.name.starts_with('<') || names_equal(place.name, name);
            let path = path.child(name);
            match self.keys.iter().find(is_it) {
                Some(place) => place.walk(below, &path, whole, found),
                None if WINDOWS_SUBKEYS.iter().any(|known| names_equal(known, name)) => {}
                None => {
                    let known = self.keys.iter().map(|place| place.name).collect();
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
        let here = self.values.iter().flat_map(|names| names.iter());
        let below = self.keys.iter().rev();
        let below = below.filter_map(|place| {
            let path = match above {
                "" => place.name.to_string(),
                above => format!("{above}\\{}", place.name),
            };
            place.key_for_value(value, &path)
        });
        let here = here.copied().any(|known| names_equal(known, value)).then(|| above.to_string());
        here.or_else(|| below.into_iter().next())
    }
}
