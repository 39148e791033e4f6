//! Finds the template in a table such as `host` to which a name or a smaller template belongs.

use crate::document::Table;
use crate::expand::{PrefixIndex, covers, expand, expand_first, may_overlap, size};
use crate::placeholders::Definitions;
use crate::tables::ScenarioKeys;

/// The top-level tables whose entries may be templates.
pub const TEMPLATE_TABLES: [&str; 5] = [
    ScenarioKeys::SUBNET,
    ScenarioKeys::ROUTER,
    ScenarioKeys::LINK,
    ScenarioKeys::HOST,
    ScenarioKeys::WORKLOAD,
];

/// An index of the templates among the entries of one of the [`TEMPLATE_TABLES`].
#[derive(Clone)]
pub struct TemplateIndex {
    keys: Vec<String>,
    index: PrefixIndex,
}

impl TemplateIndex {
    /// Builds the index of `table`, whose names have no placeholders.
    pub fn of(table: &Table) -> Self {
        Self::of_keys(Vec::from_iter(table.entries.iter().map(|entry| entry.key.clone())))
    }

    /// Builds the index of the top-level table `section` of a document as it is written.
    pub fn of_written(root: &Table, section: &str) -> Self {
        let definitions = Definitions::of(root);
        let entries = root.inner(section).entries.iter();
        Self::of_keys(entries.map(|entry| definitions.name_or_same(&entry.key)).collect())
    }

    /// Returns `entry` and the indices of the templates around it, from the innermost.
    pub fn lineage(&self, entry: Option<usize>) -> impl Iterator<Item = usize> {
        std::iter::successors(entry, |&inner| self.enclosing(&self.keys[inner]))
    }

    fn of_keys(keys: Vec<String>) -> Self {
        let all = keys.iter().map(String::as_str).enumerate();
        let index = PrefixIndex::new(&mut all.filter(|(_, key)| key.contains('{')));
        TemplateIndex { keys, index }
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

/// Returns [`TemplateIndex::enclosing`] for a single key, without building the index.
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
