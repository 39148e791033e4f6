//! What a registry says where a service does not look: misspelt names, and right ones in the wrong key.
//!
//! Nothing is wrong with such a value for the registry, which keeps it. Who wrote it believes that it counts.

use super::super::key::RegKey;
use super::super::path::{KeyPath, is_name};
use super::super::tree::Registry;
use super::generic::SERVICES;

/// Of a key's values: the service or the service controller reads whatever is there, unless it belongs
/// elsewhere.
pub const ANY: &[&str] = &["*"];

/// Keys that Windows itself keeps below that of a service.
const OF_WINDOWS: [&str; 6] =
    ["Enum", "Linkage", "Performance", "Security", "Setup", "TriggerInfo"];

/// A key that a service reads.
#[derive(Debug)]
pub struct ServiceKey {
    /// Its name; in `<>` what it stands for, where every name will do.
    pub name: &'static str,
    /// The names of the values that are read there.
    pub values: &'static [&'static [&'static str]],
    /// The keys that are read below it.
    pub keys: &'static [ServiceKey],
}

/// A value, or a key with all in it, that the service does not read.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Unread {
    /// The key.
    pub path: KeyPath,
    /// The value; none if nothing of the key is read.
    pub value: Option<String>,
    /// What is read there instead.
    pub known: Vec<&'static str>,
    /// The key, below that of the service, where a value of this name is read.
    pub belongs_in: Option<String>,
}

impl ServiceKey {
    /// All that `registry` has below the key of this service and the service does not read, in its order.
    pub fn unread(&'static self, registry: &Registry) -> Vec<Unread> {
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
        found: &mut Vec<Unread>,
    ) {
        let any = self.values.contains(&ANY);
        let known: Vec<&str> = self.values.iter().flat_map(|names| names.iter().copied()).collect();
        for (name, _) in key.values().filter(|(name, _)| !known.iter().any(|k| is_name(k, name))) {
            let belongs_in = whole.place_of(name, "");
            if !any || belongs_in.is_some() {
                let (path, value, known) = (path.clone(), Some(name.to_string()), known.clone());
                found.push(Unread { path, value, known, belongs_in });
            }
        }
        for (name, below) in key.keys() {
            let is_it =
                |place: &&ServiceKey| place.name.starts_with('<') || is_name(place.name, name);
            let path = path.child(name);
            match self.keys.iter().find(is_it) {
                Some(place) => place.walk(below, &path, whole, found),
                None if OF_WINDOWS.iter().any(|known| is_name(known, name)) => {}
                None => {
                    let known = self.keys.iter().map(|place| place.name).collect();
                    found.push(Unread { path, value: None, known, belongs_in: None });
                }
            }
        }
    }

    /// Where a value of this name is read; of several keys in the last, which is that of a partner.
    fn place_of(&self, value: &str, above: &str) -> Option<String> {
        let here = self.values.iter().flat_map(|names| names.iter());
        let below = self.keys.iter().rev();
        let below = below.filter_map(|place| {
            let path = match above {
                "" => place.name.to_string(),
                above => format!("{above}\\{}", place.name),
            };
            place.place_of(value, &path)
        });
        let here = here.copied().any(|known| is_name(known, value)).then(|| above.to_string());
        here.or_else(|| below.into_iter().next())
    }
}
