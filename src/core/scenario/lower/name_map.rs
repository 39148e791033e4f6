//! A map from names to values that is cheap enough to hold the names of a million hosts.

use winstorm_base::{HashIndex, NameHash, sorted_by_key};

/// A map with string keys. All keys share one allocation, and are found by their hashes.
pub struct NameMap<V> {
    /// All keys, concatenated in the order of insertion.
    text: String,
    /// The end of each key in `text`, with the key's value.
    entries: Vec<(usize, V)>,
    index: HashIndex,
}

impl<V> NameMap<V> {
    /// Returns the value of `name`, if the map has one.
    pub fn get(&self, name: &str) -> Option<&V> {
        Some(&self.entries[self.find(self.hash(name), name)?].1)
    }

    /// Returns `true` if the map has a value for `name`.
    pub fn contains_key(&self, name: &str) -> bool {
        self.get(name).is_some()
    }

    /// Returns all names in ascending order. Every call sorts them.
    pub fn keys(&self) -> impl Iterator<Item = &str> {
        sorted_by_key((0..self.entries.len()).map(|slot| self.key(slot)), |name| *name).into_iter()
    }

    /// Returns the value of `name`, first inserting `value` if the map has none.
    pub(super) fn or_insert(&mut self, name: &str, value: V) -> &mut V {
        let hash = self.hash(name);
        let slot = self.find(hash, name).unwrap_or_else(|| {
            self.index.insert(hash, self.entries.len() as u32);
            self.text.push_str(name);
            self.entries.push((self.text.len(), value));
            self.entries.len() - 1
        });
        &mut self.entries[slot].1
    }

    fn hash(&self, name: &str) -> NameHash {
        let (mut block, (head, rest)) = ([0; 16], name.as_bytes().split_at(name.len().min(16)));
        block[..head.len()].copy_from_slice(head);
        self.index.hash(&block, rest)
    }

    fn find(&self, hash: NameHash, name: &str) -> Option<usize> {
        Some(self.index.find(hash, |slot| self.key(slot as usize) == name)? as usize)
    }

    fn key(&self, slot: usize) -> &str {
        let start = slot.checked_sub(1).map_or(0, |previous| self.entries[previous].0);
        &self.text[start..self.entries[slot].0]
    }
}

impl<V> Default for NameMap<V> {
    fn default() -> Self {
        NameMap { text: String::new(), entries: Vec::new(), index: HashIndex::default() }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_keeps_its_first_value() {
        let names = ["b", "", "a\0", "a", "sixteen-letters-2", "sixteen-letters-1", "ü"];
        let mut map = NameMap::default();
        for (value, name) in names.iter().chain(&names).enumerate() {
            assert_eq!(*map.or_insert(name, value), value % names.len());
        }
        assert_eq!((map.get("a"), map.get("sixteen-letters-")), (Some(&3), None));
        assert!(map.keys().is_sorted() && map.keys().count() == names.len());
    }
}
