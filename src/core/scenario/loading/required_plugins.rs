//! The top-level key `plugins`, which names the plugins that a scenario needs.

use crate::plugin::conflicts::vocabulary_of;
use crate::plugin::list::Plugins;
use winstorm_language::Keys;
use winstorm_language::diagnose::{Diagnostic, Diagnostics, nearest};
use winstorm_language::document::{Item, Span, Table, Toml, quoted};
use winstorm_language::grammar::{Kind, Spec, Vocabulary};
use winstorm_language::tables::ScenarioKeys;

/// Checks the scenario's `plugins` key, and warns about third-party plugins that are used but not
/// listed.
///
/// # Errors
///
/// Returns one error for each listed plugin that the program lacks. No other errors are included,
/// because every key of a missing plugin would also be reported as unknown.
pub(crate) fn check_required_plugins(
    plugins: &Plugins,
    root: &Table,
    out: &mut Diagnostics,
) -> Result<(), Diagnostics> {
    let listed =
        ScenarioKeys::read(root).plugins.iter().filter_map(|item| Some((item.text()?, item.span)));
    let known = Vec::from_iter(plugins.iter().map(|plugin| plugin.name));
    let mut missing = out.emptied();
    for (name, span) in listed.clone().filter(|(name, _)| !known.contains(name)) {
        let message =
            format!("the scenario needs the plugin `{name}`, which this program does not include");
        let error = Diagnostic::new(span, message).suggest(nearest(name, known.iter().copied()));
        missing.add(error.note(format!("available plugins: {}", known.join(", "))));
    }
    if !missing.is_empty() {
        return Err(missing);
    }
    for plugin in plugins.third_party() {
        if listed.clone().any(|(name, _)| name == plugin.name) {
            continue;
        }
        let search = KeySearch { all: plugins.vocabulary(), wanted: &vocabulary_of(&[plugin]) };
        if let Some((key, span)) = search.in_table(root, ScenarioKeys::SPEC) {
            let name = plugin.name;
            let message = format!("`{key}` belongs to the plugin `{name}`, which is not listed");
            let hint = format!("add {} to `plugins` at the top of the file", quoted(name));
            out.warn(Diagnostic::new(span, message).hint(hint));
        }
    }
    Ok(())
}

/// A search through a scenario document for the first key that belongs to a given plugin.
struct KeySearch<'a> {
    all: &'a Vocabulary,
    wanted: &'a Vocabulary,
}

impl KeySearch<'_> {
    fn in_table(&self, table: &Table, spec: &Spec) -> Option<(&'static str, Span)> {
        table.entries.iter().find_map(|entry| {
            match self.wanted.added_to(spec).find(|key| key.name == entry.key) {
                Some(key) => Some((key.name, entry.key_span)),
                None => self.in_item(&entry.node, &spec.find(self.all, &entry.key)?.kind),
            }
        })
    }

    fn in_item(&self, item: &Item, kind: &Kind) -> Option<(&'static str, Span)> {
        match (kind, &item.value) {
            (Kind::Table(spec), Toml::Table(table)) => self.in_table(table, spec),
            (Kind::Named(_, kind), Toml::Table(table)) => {
                table.entries.iter().find_map(|entry| self.in_item(&entry.node, kind))
            }
            (Kind::List(kind), _) => item.items().iter().find_map(|item| self.in_item(item, kind)),
            (Kind::Either(kinds), _) => kinds.iter().find_map(|kind| self.in_item(item, kind)),
            _ => None,
        }
    }
}
