//! Finds the settings of a loaded scenario by their paths, as `--set` writes them.

use crate::metrics::Origin;
use crate::source::scenario_source::ScenarioSource;
use winstorm_language::document::{Item, Span, Toml};
use winstorm_language::paths::{find, find_written, keys_of, path_of};
use winstorm_language::tables::ScenarioKeys;
use winstorm_language::templates::TemplateIndex;

impl ScenarioSource {
    /// Returns the value that the scenario gives the key at `path`, or `None` if it gives none. A
    /// host inherits the keys of its template.
    pub fn get(&self, path: &str) -> Option<&Item> {
        self.find(path).map(|(_, item)| item)
    }

    /// Returns the override that removes the key at `path`, or `None` if the scenario does not set
    /// the key. An inherited key is removed from the template.
    pub fn removal_of(&self, path: &str) -> Option<String> {
        let (keys, _) = find_written(&self.written, &keys_of(path))?;
        Some(path_of(&keys) + "=")
    }

    /// Returns the path at which the scenario sets the key at `path`: that of a template, if a host
    /// inherits the key.
    pub fn defining_path(&self, path: &str) -> Option<String> {
        let (keys, _) = self.find(path)?;
        Some(path_of(&keys))
    }

    /// Returns the key of the innermost `host` entry that covers the host `name`.
    pub fn entry_of_host(&self, name: &str) -> Option<String> {
        self.find(&path_of(&[ScenarioKeys::HOST.into(), name.into()]))?.0.pop()
    }

    /// Returns the `path=value` overrides with which the scenario was loaded.
    pub fn overrides(&self) -> &[String] {
        &self.texts.sources.overrides
    }

    /// Returns the path and value of every key that holds neither a table nor a list of tables, in
    /// file order.
    pub fn settings(&self) -> Vec<(Vec<String>, &Item)> {
        // Items go onto the stack in reverse, so that they come off in file order.
        let entries = self.root().entries.iter().rev();
        let mut pending =
            Vec::from_iter(entries.map(|entry| (vec![entry.key.clone()], &entry.node)));
        let mut found = Vec::new();
        while let Some((path, item)) = pending.pop() {
            let child = |key: String, item| ([&path[..], &[key]].concat(), item);
            if let Some(table) = item.table() {
                for entry in table.entries.iter().rev() {
                    pending.push(child(entry.key.clone(), &entry.node));
                }
            } else if item.items().iter().any(|element| element.table().is_some()) {
                for (index, element) in item.items().iter().enumerate().rev() {
                    pending.push(child((index + 1).to_string(), element));
                }
            } else {
                found.push((path, item));
            }
        }
        found
    }

    /// Returns the keys of the path under which the scenario sets `path`, and the value.
    fn find(&self, path: &str) -> Option<(Vec<String>, &Item)> {
        let keys = keys_of(path);
        let index = || TemplateIndex::of(self.root().inner(ScenarioKeys::HOST));
        let hosts = (keys[0] == ScenarioKeys::HOST).then(|| self.templates.get_or_init(index));
        // A template that was written out is only in the written document.
        find(self.root(), &keys, hosts).or_else(|| find(&self.written, &keys, None))
    }

    /// Returns the place at which the scenario sets the key at `path`, or `None` if it does not. The
    /// place is the command line if an option has changed any part of the value.
    pub fn origin_of(&self, path: &str) -> Option<Origin> {
        let item = self.get(path)?;
        Some(if self.is_overridden(item) { Origin::CommandLine } else { self.place_of(item.span) })
    }

    pub(crate) fn place_of(&self, span: Span) -> Origin {
        self.texts.sources.file(span.source).map_or(Origin::CommandLine, |file| Origin::File {
            file: file.path.clone(),
            line: self.texts.line_of(span) as u32,
        })
    }

    fn is_overridden(&self, item: &Item) -> bool {
        self.texts.sources.file(item.span.source).is_none()
            || match &item.value {
                Toml::List(items) => items.iter().any(|item| self.is_overridden(item)),
                Toml::Table(table) => {
                    table.entries.iter().any(|entry| self.is_overridden(&entry.node))
                }
                _ => false,
            }
    }
}
