//! Host entries that override keys for some members of a template.
//!
//! With `[host."client-{1..20}"]`, the entries `[host.client-7]` and `[host."client-{5..9}"]`
//! define no hosts of their own. Each is merged onto the smallest entry that contains all its
//! names.

use super::plan_builder::HostEntry;
use crate::document::{Entry, Table, Toml};
use crate::expand::{PrefixIndex, covers, expand, expand_first, may_overlap, size};
use crate::plugins::Plugins;

/// The templates among the entries of a `host` table.
pub(crate) struct HostTemplates<'a> {
    entries: &'a [Entry],
    /// The number of names of each entry, or `None` if the entry is not a valid template.
    sizes: Vec<Option<usize>>,
    index: PrefixIndex,
}

impl<'a> HostTemplates<'a> {
    pub(crate) fn of(hosts: &'a Table) -> Self {
        let keys = || hosts.entries.iter().map(|entry| entry.key.as_str());
        let sizes = Vec::from_iter(keys().map(|key| key.find('{').and_then(|_| size(key))));
        let index = PrefixIndex::new(&mut keys().enumerate().filter(|it| sizes[it.0].is_some()));
        HostTemplates { entries: &hosts.entries, sizes, index }
    }

    /// Returns the entry index of the smallest template that has all the names of `key` and more.
    /// A plain name also belongs to a template that has no other name.
    pub(crate) fn enclosing(&self, key: &str) -> Option<usize> {
        let size_min = size(key)? + usize::from(key.contains('{'));
        let names = std::cell::LazyCell::new(|| expand(key).unwrap_or_default());
        // One name narrows the search more than the text before the first brace does.
        let first = expand_first(key, 1).ok().and_then(|mut names| names.pop());
        let candidates = self.index.candidates(first.as_ref().map_or(key, |it| &it.name));
        let larger = candidates.into_iter().filter_map(|index| {
            let size = self.sizes[index].filter(|size| *size >= size_min)?;
            let other = &self.entries[index].key;
            let encloses =
                may_overlap(other, key) && names.iter().all(|it| covers(other, &it.name));
            encloses.then_some((size, index))
        });
        larger.min().map(|(_, index)| index)
    }
}

/// Returns [`HostTemplates::enclosing`] for a single key.
pub(crate) fn enclosing_template(hosts: &Table, key: &str) -> Option<usize> {
    HostTemplates::of(hosts).enclosing(key)
}

/// Resolves the inheritance between the entries of `hosts`.
pub(super) fn host_entries<'a>(plugins: &Plugins, hosts: &'a Table) -> Vec<HostEntry<'a>> {
    let templates = HostTemplates::of(hosts);
    let parents = Vec::from_iter(hosts.entries.iter().map(|it| templates.enclosing(&it.key)));
    let entry = |(index, entry): (usize, &'a Entry)| {
        let merged = parents[index].map(|_| {
            let mut merged = entry.clone();
            merged.node.value = Toml::Table(inherited(plugins, hosts, &parents, index));
            merged
        });
        HostEntry { own: entry.node.keys(), parent: parents[index], merged }
    };
    hosts.entries.iter().enumerate().map(entry).collect()
}

fn inherited(plugins: &Plugins, hosts: &Table, parents: &[Option<usize>], index: usize) -> Table {
    let own = hosts.entries[index].node.keys();
    let Some(parent) = parents[index] else { return own.clone() };
    let mut table = inherited(plugins, hosts, parents, parent);
    // A member's way of getting an address replaces the template's.
    let obtains_address = |host: &Table| plugins.setups().any(|setup| setup.obtains_address(host));
    if obtains_address(own) {
        table.remove("address");
    } else if own.get("address").is_some() {
        table.entries.retain(|entry| !obtains_address(&Table { entries: vec![entry.clone()] }));
    }
    table.merge(own.clone());
    table
}
