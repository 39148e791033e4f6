//! Host entries that override keys for some members of a template.
//!
//! With `[host."client-{1..20}"]`, the entries `[host.client-7]` and `[host."client-{5..9}"]`
//! define no hosts of their own. Each is merged onto the smallest entry that contains all its
//! names.

use super::plan_builder::HostEntry;
use crate::document::{Entry, Table, Toml};
use crate::expand::{PrefixIndex, covers, expand, expand_first, may_overlap, size};
use crate::plugins::Plugins;

/// An index of the templates among the entries of a `host` table.
#[derive(Clone)]
pub(crate) struct HostTemplates {
    keys: Vec<String>,
    index: PrefixIndex,
}

impl HostTemplates {
    pub(crate) fn of(hosts: &Table) -> Self {
        let keys = Vec::from_iter(hosts.entries.iter().map(|entry| entry.key.clone()));
        let all = keys.iter().map(String::as_str).enumerate();
        HostTemplates { index: PrefixIndex::new(&mut all.filter(|it| it.1.contains('{'))), keys }
    }

    /// Returns the entry index of the smallest template that has all the names of `key` and more.
    /// A plain name also belongs to a template that has no other name.
    pub(crate) fn enclosing(&self, key: &str) -> Option<usize> {
        // One name narrows the search more than the text before the first brace does.
        let first = expand_first(key, 1).ok().and_then(|mut names| names.pop());
        let candidates = self.index.candidates(first.as_ref().map_or(key, |it| &it.name));
        smallest_enclosing(&mut candidates.into_iter().map(|it| (it, &*self.keys[it])), key)
    }
}

/// Returns [`HostTemplates::enclosing`] for a single key, without building the index.
pub(crate) fn enclosing_template(hosts: &Table, key: &str) -> Option<usize> {
    smallest_enclosing(&mut hosts.entries.iter().map(|it| &*it.key).enumerate(), key)
}

fn smallest_enclosing(keys: &mut dyn Iterator<Item = (usize, &str)>, key: &str) -> Option<usize> {
    let size_min = size(key)? + usize::from(key.contains('{'));
    let names = std::cell::LazyCell::new(|| expand(key).unwrap_or_default());
    let templates = keys.filter(|(_, other)| other.contains('{') && may_overlap(other, key));
    let larger = templates.filter_map(|(index, other)| {
        let size = size(other).filter(|size| *size >= size_min)?;
        names.iter().all(|it| covers(other, &it.name)).then_some((size, index))
    });
    larger.min().map(|(_, index)| index)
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
