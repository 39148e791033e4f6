//! Host entries that override keys for some members of a template.
//!
//! With `[host."client-{1..20}"]`, the entries `[host.client-7]` and `[host."client-{5..9}"]`
//! define no hosts of their own. Each is merged onto the smallest entry that contains all its
//! names.

use super::plan_builder::HostEntry;
use crate::plugin::list::Plugins;
use winstorm_language::document::{Entry, Table, Toml};
use winstorm_language::tables::HostKeys;
use winstorm_language::templates::TemplateIndex;

/// Resolves the inheritance between the entries of `hosts`.
pub(super) fn host_entries<'a>(plugins: &Plugins, hosts: &'a Table) -> Vec<HostEntry<'a>> {
    let templates = TemplateIndex::of(hosts);
    let parents = Vec::from_iter(hosts.entries.iter().map(|entry| templates.enclosing(&entry.key)));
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

/// Returns the keys of the entry `index`, merged onto those of the templates that enclose it.
fn inherited(plugins: &Plugins, hosts: &Table, parents: &[Option<usize>], index: usize) -> Table {
    let own = hosts.entries[index].node.keys();
    let Some(parent) = parents[index] else { return own.clone() };
    let mut table = inherited(plugins, hosts, parents, parent);
    override_keys(plugins, &mut table, own.clone());
    table
}

/// Merges the keys `own` of an override onto `table`, those of its template.
pub(crate) fn override_keys(plugins: &Plugins, table: &mut Table, own: Table) {
    // A member's way of getting an address replaces the template's.
    let obtains_address = |host: &Table| plugins.describe_entry(host).obtains_address;
    if obtains_address(&own) {
        table.remove(HostKeys::ADDRESS);
    } else if own.get(HostKeys::ADDRESS).is_some() {
        table.entries.retain(|entry| !obtains_address(&Table { entries: vec![entry.clone()] }));
    }
    table.merge(own);
}
