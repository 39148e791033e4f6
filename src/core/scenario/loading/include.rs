//! The top-level key `include`, which builds a scenario on other files.
//!
//! The files are merged into one document whose spans still point into the original files. Tables
//! merge key by key, the arrays in [`APPENDED`] are concatenated, and any other value of the
//! including file replaces the included one. A host template that contains a template of an earlier
//! file takes its place and inherits its keys.
//!
//! Included files are merged depth first in the order listed, and the including file last. A file
//! counts only where it is first included. Each file is normalized before it is merged, and the
//! limits on expansion are checked before every merge, because merging expands host templates.

use super::expansion_limits::check_expansion;
use super::normalize::Normalizer;
use crate::plugin::list::Plugins;
use std::path::PathBuf;
use winstorm_language::diagnose::{Diagnostic, Diagnostics};
use winstorm_language::document::{self, Entry, Item, Span, Table, Toml};
use winstorm_language::expand::{PrefixIndex, covers, expand, may_overlap, size};
use winstorm_language::paths::split_path;
use winstorm_language::sources::Sources;
use winstorm_language::tables::{HostKeys, ScenarioKeys, SubnetKeys};
use winstorm_language::templates::enclosing_template;
use winstorm_language::vary::{REMOVE, pin};

/// The top-level arrays to which an including file adds entries.
const APPENDED: [&str; 5] = [
    ScenarioKeys::FAULT,
    ScenarioKeys::STEP,
    ScenarioKeys::EXPECT,
    ScenarioKeys::PROBE,
    ScenarioKeys::PLUGINS,
];
/// The tables whose entries may be a plain string, each with the key that the string stands for.
const SHORTHANDS: [(&str, &str); 2] =
    [(ScenarioKeys::SUBNET, SubnetKeys::NETWORK), ("domain", "name")];
/// The maximum number of files that one scenario may include, directly or indirectly.
const FILES_MAX: usize = 64;

/// The reason given for a path that leads out of the scenario's folder.
pub(crate) const OUTSIDE: &str = "the file must be in the scenario's folder or below it";

/// Reads an included file, given its path relative to the scenario's folder. Returns a path that is
/// the same for all names of the file, and the file's text.
pub(crate) type ReadIncluded<'a> = dyn Fn(&str) -> Result<(PathBuf, String), String> + 'a;

/// Reads a scenario and the files that it includes.
pub(crate) struct Includer<'a> {
    plugins: &'a Plugins,
    read: &'a ReadIncluded<'a>,
    out: &'a mut Diagnostics,
    /// The files that are being read, outermost first.
    open: Vec<String>,
    /// The canonical paths of the files that have been included.
    seen: Vec<PathBuf>,
    /// Whether a syntax error or an unreadable file has left a gap in the document.
    pub has_gaps: bool,
    /// The first syntax error of each file that has one.
    pub syntax_errors: Vec<Span>,
}

impl<'a> Includer<'a> {
    /// Creates an includer for the scenario file called `name`.
    pub(crate) fn new(
        plugins: &'a Plugins,
        name: String,
        read: &'a ReadIncluded<'a>,
        out: &'a mut Diagnostics,
    ) -> Includer<'a> {
        Includer {
            plugins,
            read,
            out,
            open: vec![name],
            seen: Vec::new(),
            has_gaps: false,
            syntax_errors: Vec::new(),
        }
    }

    /// Parses the text of source number `source`, and merges it onto the files that it includes.
    /// Sets `has_gaps` and returns an empty table if a merge would exceed the limits on expansion.
    pub(crate) fn document(&mut self, source: u32, text: &str) -> Table {
        let mut root = self.parse(source, text);
        let Some(include) = root.remove(ScenarioKeys::INCLUDE) else { return root };
        if !self.is_within_limits(&root) {
            return Table::default();
        }
        let mut merged = Table::default();
        for item in include.node.items() {
            match self.included(item) {
                Ok(table) if self.is_within_limits(&table) => {
                    merge_files(&mut merged, table, self.out);
                    if !self.is_within_limits(&merged) {
                        return Table::default();
                    }
                }
                Ok(_) => return Table::default(),
                Err(error) => {
                    self.has_gaps = true;
                    self.out.add(error);
                }
            }
        }
        // `kb` describes what one particular file demonstrates.
        merged.remove(ScenarioKeys::KB);
        merge_files(&mut merged, root, self.out);
        merged
    }

    /// Parses and normalizes one file, and reports its syntax errors.
    fn parse(&mut self, source: u32, text: &str) -> Table {
        let mut diagnostics = Diagnostics::default();
        let mut root = document::parse_source(source, text, &mut diagnostics);
        let mut errors = diagnostics.sorted().into_iter().cloned();
        if let Some(first) = errors.next() {
            self.has_gaps = true;
            self.syntax_errors.push(first.span);
            self.out
                .add(first.note("the keys and values in the rest of the file were not checked"));
        }
        for error in errors {
            self.out.add(error);
        }
        Normalizer { plugins: self.plugins, out: self.out }.document(&mut root);
        root
    }

    /// Checks the limits on expansion, because merging files expands their host templates.
    fn is_within_limits(&mut self, table: &Table) -> bool {
        let Err(error) = check_expansion(self.plugins, table) else { return true };
        self.has_gaps = true;
        self.out.add(error);
        false
    }

    /// Reads the file that `item`, an element of `include`, names. A file that has already been
    /// included gives an empty table.
    fn included(&mut self, item: &Item) -> Result<Table, Diagnostic> {
        let Some(name) = item.text() else {
            let message = format!("expected a file name for `include`, found {}", item.type_name());
            return Err(Diagnostic::new(item.span, message));
        };
        let error =
            |why: &str| Diagnostic::new(item.span, format!("cannot include `{name}`")).hint(why);
        let path =
            confined(self.out.sources.folder_of(item.span), name).ok_or_else(|| error(OUTSIDE))?;
        // An open file can also be in `seen`, so a cycle must be detected first.
        if let Some(first) = self.open.iter().position(|open| *open == path) {
            let cycle = format!("the cycle is {} -> {path}", self.open[first..].join(" -> "));
            return Err(error("the file includes itself").note(cycle));
        }
        let (canonical, text) = (self.read)(&path).map_err(|why| error(&why))?;
        if self.seen.contains(&canonical) {
            return Ok(Table::default());
        }
        if self.seen.len() == FILES_MAX {
            return Err(error(&format!("a scenario can include at most {FILES_MAX} files")));
        }
        self.seen.push(canonical);
        let text = document::with_unix_lines(&text);
        let source = self.out.sources.include(&path, &text);
        self.open.push(path);
        let table = self.document(source, &text);
        self.open.pop();
        Ok(table)
    }
}

/// Resolves `name` against `folder`, and returns the path relative to the scenario's folder.
/// Returns `None` if `name` is absolute or leaves the scenario's folder.
pub(crate) fn confined(folder: &str, name: &str) -> Option<String> {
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
fn merge_files(base: &mut Table, mut later: Table, out: &mut Diagnostics) {
    // Templates come first, because extending one renames it in the paths of `vary`.
    let old_hosts = base.inner(ScenarioKeys::HOST).entries.iter().map(|entry| entry.key.as_str());
    let old_hosts = PrefixIndex::new(&mut old_hosts.enumerate());
    let new_hosts = later.inner(ScenarioKeys::HOST).entries.iter().map(|entry| &entry.key);
    let overlapping = new_hosts.filter(|key| !old_hosts.candidates(key).is_empty());
    for key in Vec::from_iter(overlapping.cloned()) {
        if let Err(error) = extend_template(base, &mut later, &key) {
            out.add(error);
        }
    }

    // Like `--set`, a value in the later file stops its path from varying.
    let axes = &base.inner(ScenarioKeys::VARY).entries;
    for path in Vec::from_iter(axes.iter().map(|axis| axis.key.clone())) {
        if has_path(&later, &path) {
            pin(base, &path);
        }
    }

    for entry in later.entries {
        merge_entry(base, entry);
    }
}

/// Returns `true` if `root` has a value at the dotted `path`.
fn has_path(root: &Table, path: &str) -> bool {
    let mut table = root;
    for (key, _) in split_path(0, path) {
        let Some(item) = table.get(&key) else { return false };
        table = item.keys();
    }
    true
}

/// Returns `true` if the keys of the top-level table `key` are paths into the scenario.
fn holds_paths(key: &str) -> bool {
    key == ScenarioKeys::VARY || key == ScenarioKeys::SMALL
}

/// Merges one top-level entry of a later file into `base`.
fn merge_entry(base: &mut Table, mut entry: Entry) {
    let key = entry.key.as_str();
    let old = base.entries.iter_mut().find(|old| old.key == key).map(|old| &mut old.node.value);
    match (old, &mut entry.node.value) {
        (Some(Toml::List(old)), Toml::List(new)) if APPENDED.contains(&key) => {
            old.append(new);
            return;
        }
        (Some(Toml::Table(old)), Toml::Table(new)) if holds_paths(key) => {
            // An entry of these tables is replaced as a whole instead of being merged.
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

/// Handles the host entry `key` of `later` if it is a template that contains hosts of `base`.
/// Left alone, their entries would count as overrides of the template, and the earlier file would
/// win.
///
/// # Errors
///
/// Fails if the template adds hosts, and `base` has no single template for them to inherit from.
fn extend_template(base: &mut Table, later: &mut Table, key: &str) -> Result<(), Diagnostic> {
    let (old, new) = (base.inner(ScenarioKeys::HOST), later.inner(ScenarioKeys::HOST));
    if !key.contains('{') || old.get(key).is_some() {
        return Ok(());
    }
    let Some(host_count) = size(key) else { return Ok(()) };
    if !is_outermost(old, key) || !is_outermost(new, key) {
        return Ok(());
    }

    let contained = contained_entries(old, key, host_count);
    let span = new.key_span(key).unwrap_or_default();
    match &contained[..] {
        [] => {}
        [template] if template.contains('{') => replace_template(base, template, key, span),
        // The keys of the new template are merged into each entry that it contains.
        several => {
            let (Some(old), Some(new)) =
                (base.inner_mut(ScenarioKeys::HOST), later.inner_mut(ScenarioKeys::HOST))
            else {
                return Ok(());
            };
            let entry = new.remove(key).expect("`key` is a key of the later file");
            let old_host_count: usize = several.iter().filter_map(|old_key| size(old_key)).sum();
            if old_host_count < host_count {
                let message = format!("`{key}` contains both new hosts and hosts of another file");
                let hint = "give the new hosts a table of their own";
                let note = format!("the other file defines `{}`", several.join("`, `"));
                return Err(Diagnostic::new(span, message).hint(hint).note(note));
            }
            let copies = several.iter().map(|key| Entry { key: key.clone(), ..entry.clone() });
            old.merge(Table { entries: copies.collect() });
        }
    }
    Ok(())
}

/// Returns `true` if no template in `hosts` encloses the entry `key`.
fn is_outermost(hosts: &Table, key: &str) -> bool {
    enclosing_template(hosts, key).is_none()
}

/// Returns the keys of the outermost entries of `hosts` that define only hosts of `template`, which
/// has `host_count` hosts.
fn contained_entries(hosts: &Table, template: &str, host_count: usize) -> Vec<String> {
    let mut contained = Vec::new();
    for Entry { key, node, .. } in &hosts.entries {
        // An entry without `on` defines no hosts, and is meant as an override.
        if node.keys().get(HostKeys::ON).is_none() {
            continue;
        }
        // These tests rule out an entry without expanding it.
        if size(key).is_some_and(|size| size > host_count) || !may_overlap(key, template) {
            continue;
        }
        let Ok(members) = expand(key) else { continue };
        if members.iter().all(|host| covers(template, &host.name)) && is_outermost(hosts, key) {
            contained.push(key.clone());
        }
    }
    contained
}

/// Renames the template `old` of `base` to `new`, which is written at `span`. The new template
/// thus takes the place of the old one, and inherits its keys when the files are merged.
fn replace_template(base: &mut Table, old: &str, new: &str, span: Span) {
    let Some(hosts) = base.inner_mut(ScenarioKeys::HOST) else { return };
    for entry in hosts.entries.iter_mut().filter(|entry| entry.key == old) {
        entry.key = new.to_string();
        entry.key_span = span;
        if let Toml::Table(keys) = &mut entry.node.value {
            // The old count would exclude the added hosts.
            keys.remove(HostKeys::COUNT);
        }
    }
    for entry in &mut base.entries {
        if holds_paths(&entry.key) {
            rename_host(&mut entry.node, old, new);
        }
    }
}

/// Replaces the host entry `old` by `new` in the paths of a `vary` or `small` table.
fn rename_host(node: &mut Item, old: &str, new: &str) {
    let rename = |path: &mut String| {
        if let [(top, _), (name, _), ..] = &split_path(0, path)[..]
            && top == ScenarioKeys::HOST
            && name == old
        {
            *path = path.replacen(old, new, 1);
        }
    };
    let Toml::Table(table) = &mut node.value else { return };
    for entry in &mut table.entries {
        rename(&mut entry.key);
        rename_host(&mut entry.node, old, new);
        if entry.key != REMOVE {
            continue;
        }
        for item in entry.node.items_mut() {
            if let Toml::Text(path) = &mut item.value {
                rename(path);
            }
        }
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
    sources: &Sources,
    was_read: &dyn Fn(&str) -> bool,
) {
    match &mut node.value {
        Toml::List(items) => {
            for item in items {
                rebase_file_names(item, sources, was_read);
            }
        }
        Toml::Table(table) => {
            for entry in &mut table.entries {
                rebase_file_names(&mut entry.node, sources, was_read);
            }
        }
        Toml::Text(text) => {
            let path = sources.resolve(node.span, text);
            if path != *text && was_read(&path) {
                *text = path;
            }
        }
        _ => {}
    }
}
