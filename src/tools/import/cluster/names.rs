//! Matches the names in different listings, and turns names into keys of the scenario.

use crate::facts::{CUT_MARK, ClusterObject, Export, ObjectKind, ObjectName, PropertyValue};
use winstorm_base::{SortedMap, SortedSet};
use winstorm_language::values::slug;

/// The maximum length of a computer's name.
const COMPUTER_NAME_LEN: usize = 15;

/// The spellings of the names of each kind of object, by [`ObjectName::key`] without a cut mark.
type Spellings = SortedMap<(ObjectKind, String), ObjectName>;

/// Gives each object the same name in all listings. A name that is cut off is completed if the other
/// listings leave only one choice.
pub(crate) fn unify_names(exports: &mut [Export]) {
    let mut spellings = Spellings::new();
    for_each_name(exports, |kind, name| {
        let known = spellings.entry((kind, stem(name))).or_insert_with(|| name.clone());
        // A longer spelling has a cut mark, or a space where a line was wrapped.
        if name.0.len() < known.0.len() {
            *known = name.clone();
        }
    });
    for_each_name(exports, |kind, name| {
        let kinds = match kind {
            ObjectKind::GroupOrResource => vec![ObjectKind::Group, ObjectKind::Resource, kind],
            _ => vec![kind],
        };
        if let Some(spelling) = kinds.iter().find_map(|&kind| full_name(name, kind, &spellings)) {
            *name = spelling.clone();
        }
    });
}

fn full_name<'a>(
    name: &ObjectName,
    kind: ObjectKind,
    spellings: &'a Spellings,
) -> Option<&'a ObjectName> {
    let start = stem(name);
    if !name.is_cut() {
        return spellings.get(&(kind, start));
    }
    // In sorted order, each candidate must continue the one before it. Only cut names can be continued.
    let mut longest: Option<&ObjectName> = None;
    for ((other_kind, other_stem), other) in spellings.range((kind, start.clone())..) {
        if *other_kind != kind || !other_stem.starts_with(&start) {
            break;
        }
        let continues =
            |shorter: &ObjectName| shorter.is_cut() && other_stem.starts_with(&stem(shorter));
        if !longest.is_none_or(continues) {
            return None;
        }
        longest = Some(other);
    }
    longest
}

fn stem(name: &ObjectName) -> String {
    let key = name.key();
    key.strip_suffix(CUT_MARK).unwrap_or(&key).into()
}

fn for_each_name(exports: &mut [Export], mut visit: impl FnMut(ObjectKind, &mut ObjectName)) {
    for listing in exports.iter_mut().flat_map(|export| &mut export.cluster) {
        for ClusterObject { name, facts, .. } in &mut listing.objects {
            let is_replica = listing.kind == ObjectKind::Replica;
            visit(if is_replica { ObjectKind::Node } else { listing.kind }, name);
            for fact in facts {
                let Some(kind) = fact.property.refers_to() else { continue };
                let names = match &mut fact.value {
                    PropertyValue::Names(names) => Vec::from_iter(names),
                    PropertyValue::Dependencies(names) => names.iter_mut().flatten().collect(),
                    _ => Vec::new(),
                };
                for name in names {
                    visit(kind, name);
                }
            }
        }
    }
}

/// Hands out keys that differ from each other.
#[derive(Default)]
pub(super) struct Keys(SortedSet<String>);

impl Keys {
    /// Returns a key in lower case with dashes for `name`, or for `fallback` if `name` has no letters.
    pub(super) fn key(&mut self, name: &str, fallback: &str) -> String {
        let key = slug(name);
        self.unique(if key.is_empty() { fallback } else { &key }, usize::MAX)
    }

    /// Like [`Keys::key`], but the key is also a valid name for a computer.
    pub(super) fn computer(&mut self, name: &str, fallback: &str) -> String {
        let key = name
            .to_ascii_lowercase()
            .replace(|c: char| !c.is_ascii_alphanumeric() && c != '_', "-");
        let key = key.trim_matches('-');
        self.unique(if key.is_empty() { fallback } else { key }, COMPUTER_NAME_LEN)
    }

    fn unique(&mut self, wanted: &str, len_max: usize) -> String {
        let mut suffix = String::new();
        for number in 2.. {
            let key = String::from_iter(wanted.chars().take(len_max - suffix.len())) + &suffix;
            if self.0.insert(key.clone()) {
                return key;
            }
            suffix = format!("-{number}");
        }
        unreachable!("the numbers outlast the keys")
    }
}
