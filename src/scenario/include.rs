//! The top-level key `include`, which builds a scenario on other files.
//!
//! The files are merged into one document whose spans still point into the original files. Tables
//! merge key by key, the arrays in [`APPENDED`] are concatenated, and any other value of the
//! including file replaces the included one.

use crate::diagnose::{Diagnostic, Diagnostics};
use crate::document::{self, Entry, Item, Table, Toml};
use crate::normalize::Normalizer;
use crate::plugins::Plugins;

/// The key that names the included files.
pub(crate) const INCLUDE: &str = "include";
/// The top-level arrays to which an including file adds entries.
const APPENDED: [&str; 5] = ["fault", "step", "expect", "probe", "plugins"];
/// The tables whose entries may be a plain string, each with the key that the string stands for.
const SHORTHANDS: [(&str, &str); 2] = [("subnet", "network"), ("domain", "name")];
/// The maximum number of files that one scenario may include, directly or indirectly.
const FILES_MAX: usize = 64;

/// The reason given for a path that leads out of the scenario's folder.
pub(crate) const OUTSIDE: &str = "included files must be in the scenario's folder or below it";

/// Reads a scenario and the files that it includes.
pub(crate) struct Includer<'a> {
    pub plugins: &'a Plugins,
    /// Reads a file, given its path relative to the scenario's folder.
    pub read: &'a dyn Fn(&str) -> Result<String, String>,
    pub out: &'a mut Diagnostics,
    /// The files that are being read, outermost first.
    pub open: Vec<String>,
    /// Whether a syntax error or an unreadable file has left a gap in the document.
    pub has_gaps: bool,
}

impl Includer<'_> {
    /// Parses the text of source number `source`, and merges it onto the files that it includes.
    pub(crate) fn document(&mut self, source: u32, text: &str) -> Table {
        let before = self.out.len();
        let mut own = document::parse_source(source, text, self.out);
        self.has_gaps |= self.out.len() > before;
        Normalizer { plugins: self.plugins, out: self.out }.document(&mut own);
        let Some(include) = own.remove(INCLUDE) else { return own };
        let mut merged = Table::default();
        for item in include.node.items() {
            match self.included(item) {
                Ok(table) => merge_files(&mut merged, table),
                Err(error) => {
                    self.has_gaps = true;
                    self.out.add(error);
                }
            }
        }
        // `kb` describes what one particular file demonstrates.
        merged.remove("kb");
        merge_files(&mut merged, own);
        merged
    }

    fn included(&mut self, item: &Item) -> Result<Table, Diagnostic> {
        let Some(name) = item.text() else {
            let message = format!("expected a file name for `include`, found {}", item.type_name());
            return Err(Diagnostic::new(item.span, message));
        };
        let error =
            |why: &str| Diagnostic::new(item.span, format!("cannot include `{name}`")).hint(why);
        let path = confined(self.out.folder_of(item.span), name).ok_or_else(|| error(OUTSIDE))?;
        if let Some(first) = self.open.iter().position(|open| *open == path) {
            let cycle = format!("the cycle is {} -> {path}", self.open[first..].join(" -> "));
            return Err(error("the file includes itself").note(cycle));
        }
        if self.out.included().any(|(other, _)| other == path) {
            return Ok(Table::default());
        }
        if self.out.included().count() == FILES_MAX {
            return Err(error(&format!("a scenario can include at most {FILES_MAX} files")));
        }
        let text = document::with_unix_lines(&(self.read)(&path).map_err(|why| error(&why))?);
        let source = self.out.include(&path, &text);
        self.open.push(path);
        let table = self.document(source, &text);
        self.open.pop();
        Ok(table)
    }
}

/// Resolves `name` against `folder`, and returns the path relative to the scenario's folder.
/// Returns `None` if `name` is absolute or leaves the scenario's folder.
fn confined(folder: &str, name: &str) -> Option<String> {
    if name.starts_with(['/', '\\']) || name.contains(':') {
        return None;
    }
    let mut parts = Vec::new();
    for part in folder.split('/').chain(name.split(['/', '\\'])) {
        match part {
            "" | "." => {}
            ".." => drop(parts.pop()?),
            part => parts.push(part),
        }
    }
    Some(parts.join("/"))
}

/// Merges the top-level table of a later file into `base`.
fn merge_files(base: &mut Table, later: Table) {
    for mut entry in later.entries {
        let key = entry.key.as_str();
        let old = base.entries.iter_mut().find(|old| old.key == key).map(|old| &mut old.node.value);
        match (old, &mut entry.node.value) {
            (Some(Toml::List(old)), Toml::List(new)) if APPENDED.contains(&key) => {
                old.append(new);
                continue;
            }
            (Some(Toml::Table(old)), Toml::Table(new)) if key == "vary" || key == "small" => {
                old.entries.retain(|old| new.get(&old.key).is_none());
            }
            (Some(Toml::Table(old)), Toml::Table(new)) => {
                if let Some((_, inner)) = SHORTHANDS.iter().find(|(table, _)| *table == key) {
                    spell_out(old, new, inner);
                    spell_out(new, old, inner);
                }
            }
            _ => {}
        }
        base.merge(Table { entries: vec![entry] });
    }
}

/// Rewrites each string in `table` as `{ key = string }` if `other` has a table of the same name.
fn spell_out(table: &mut Table, other: &Table, key: &str) {
    for entry in &mut table.entries {
        if entry.node.text().is_some() && other.get(&entry.key).and_then(Item::table).is_some() {
            let inner = Entry { key: key.to_string(), ..entry.clone() };
            entry.node.value = Toml::Table(Table { entries: vec![inner] });
        }
    }
}

/// Makes the file names from included files relative to the scenario's folder, so that the document
/// keeps its meaning when it is written out as one file. `was_read` identifies the file names.
pub(crate) fn rebase_file_names(
    node: &mut Item,
    sources: &Diagnostics,
    was_read: &dyn Fn(&str) -> bool,
) {
    let rebase = |item| rebase_file_names(item, sources, was_read);
    match &mut node.value {
        Toml::List(items) => items.iter_mut().for_each(rebase),
        Toml::Table(table) => table.entries.iter_mut().map(|it| &mut it.node).for_each(rebase),
        Toml::Text(text) => {
            let path = sources.resolve(node.span, text);
            if path != *text && was_read(&path) {
                *text = path;
            }
        }
        _ => {}
    }
}
