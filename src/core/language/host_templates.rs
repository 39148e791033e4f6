//! Finds the template in a `host` table to which a name or a smaller template belongs.

use crate::document::Table;
use crate::expand::{PrefixIndex, covers, expand, expand_first, may_overlap, size};

/// An index of the templates among the entries of a `host` table.
#[derive(Clone)]
pub struct HostTemplates {
    keys: Vec<String>,
    index: PrefixIndex,
}

impl HostTemplates {
    /// Builds the index of the `host` table `hosts`.
    pub fn of(hosts: &Table) -> Self {
        let keys = Vec::from_iter(hosts.entries.iter().map(|entry| entry.key.clone()));
        let all = keys.iter().map(String::as_str).enumerate();
        let index = PrefixIndex::new(&mut all.filter(|(_, key)| key.contains('{')));
        HostTemplates { keys, index }
    }

    /// Returns the entry index of the smallest template that has all the names of `key` and more.
    /// A plain name also belongs to a template that has no other name.
    pub fn enclosing(&self, key: &str) -> Option<usize> {
        // One name narrows the search more than the text before the first brace does.
        let first = expand_first(key, 1).ok().and_then(|mut names| names.pop());
        let candidates = self.index.candidates(first.as_ref().map_or(key, |first| &first.name));
        smallest_enclosing(
            &mut candidates.into_iter().map(|index| (index, &*self.keys[index])),
            key,
        )
    }
}

/// Returns [`HostTemplates::enclosing`] for a single key, without building the index.
pub fn enclosing_template(hosts: &Table, key: &str) -> Option<usize> {
    smallest_enclosing(&mut hosts.entries.iter().map(|entry| &*entry.key).enumerate(), key)
}

/// Returns the index of the smallest template among `keys` that encloses `key`. Of templates of
/// equal size, the one with the lowest index is chosen.
fn smallest_enclosing(keys: &mut dyn Iterator<Item = (usize, &str)>, key: &str) -> Option<usize> {
    let size_min = size(key)? + usize::from(key.contains('{'));
    let names = std::cell::LazyCell::new(|| expand(key).unwrap_or_default());
    let templates = keys.filter(|(_, other)| other.contains('{') && may_overlap(other, key));
    let larger = templates.filter_map(|(index, other)| {
        let size = size(other).filter(|size| *size >= size_min)?;
        names.iter().all(|member| covers(other, &member.name)).then_some((size, index))
    });
    larger.min().map(|(_, index)| index)
}
