//! What a plan was loaded from, kept so that a diagnosis can locate a setting and try another value.

use super::diagnose::Diagnostics;
use super::document::{Item, Table};
use super::lower::enclosing_template;
use super::paths::split_path;
use crate::metrics::Origin;
use std::iter::successors;
use winstorm_base::SortedMap;

/// The document, texts and files from which a plan was built.
#[derive(Clone, Default, Debug)]
pub struct ScenarioSource {
    /// The document, with includes merged and overrides applied.
    pub(crate) root: Table,
    /// An empty collection of diagnostics that knows the texts of `root`.
    pub(crate) texts: Diagnostics,
    /// The overrides that select a combination of a sweep.
    pub(crate) picks: Vec<String>,
    /// The contents of the files that the scenario refers to.
    pub(crate) files: SortedMap<String, Vec<u8>>,
}

impl ScenarioSource {
    /// Returns the value that the scenario gives the key at `path`, or `None` if it gives none. A
    /// host inherits the keys of its template.
    pub fn get(&self, path: &str) -> Option<&Item> {
        let keys = Vec::from_iter(split_path(0, path).into_iter().map(|(key, _)| key));
        let (top, rest) = keys.split_first()?;
        if top == "host"
            && let Some((name, rest)) = rest.split_first()
        {
            let hosts = self.root.inner("host");
            let parent = |key: &&str| Some(&*hosts.entries[enclosing_template(hosts, key)?].key);
            return successors(Some(&**name), parent).find_map(|key| below(hosts.get(key)?, rest));
        }
        below(self.root.get(top)?, rest)
    }

    /// Returns the place at which the scenario sets the key at `path`, or `None` if it does not.
    pub fn origin_of(&self, path: &str) -> Option<Origin> {
        let span = self.get(path)?.span;
        Some(self.texts.sources.file(span.source).map_or(Origin::CommandLine, |file| {
            Origin::File { file: file.path.clone(), line: self.texts.line_of(span) as u32 }
        }))
    }
}

/// Follows `path` through the tables and lists in `item`.
fn below<'a>(item: &'a Item, path: &[String]) -> Option<&'a Item> {
    path.iter().try_fold(item, |item, key| match item.table() {
        Some(table) => table.get(key),
        None => {
            let index = super::paths::entry_of(item.items(), key, item.span).ok()?;
            item.items().get(index)
        }
    })
}
