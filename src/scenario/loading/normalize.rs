//! Rewrites alternative spellings in a document to the form that the rest of the loader reads.
//!
//! Keys and metrics of version 0.2 get their current names, with a warning. Keywords get their
//! canonical letter case, a single string becomes an array where an array is expected, and ranges
//! in `vary` become arrays of values. The grammar guides the rewriting, so a host that happens to
//! be called `law` keeps its name.

use crate::metrics::renamed::current_name;
use crate::plugin::list::Plugins;
use winstorm_language::diagnose::{Diagnostic, Diagnostics};
use winstorm_language::document::{
    Item, Span, Table, Toml, bare_value, override_value, write_value,
};
use winstorm_language::grammar::{Kind, Spec};
use winstorm_language::paths::split_path;
use winstorm_language::tables::{GuessKeys, ImpactKeys, KbKeys, ScenarioKeys};
use winstorm_language::values::{address, address_range};
use winstorm_language::vary::REMOVE;
use winstorm_language::vary_ranges::expand_ranges;

/// The lists whose entries name their target with `on`.
const ACTIONS: &[&str] = &[ScenarioKeys::FAULT, ScenarioKeys::STEP, ScenarioKeys::PROBE];
const ANYWHERE: &[&str] = &[];

/// The keys of earlier versions, their current names, and the top-level keys below which they were
/// renamed. There, a row applies in every table that has the new key and not the old one.
const RENAMED_KEYS: [(&str, &str, &[&str]); 14] = [
    ("host", "on", ACTIONS),
    ("hosts", "on", ACTIONS),
    ("server", "on", ACTIONS),
    ("disk_slow", "slow_disk", ANYWHERE),
    ("disk_full", "full_disk", ANYWHERE),
    ("measure", "metric", ANYWHERE),
    ("rules_hold", "invariants_hold", ANYWHERE),
    ("planted", "injected_bugs", ANYWHERE),
    ("law", "distribution", ANYWHERE),
    ("roll_call_delay", "announcement_request_delay", ANYWHERE),
    ("draft_after", "promote_after", ANYWHERE),
    ("typed_servers_make_h", "static_servers_make_h", ANYWHERE),
    ("statics_to_strangers", "statics_to_non_partners", ANYWHERE),
    ("netbios", "enable_netbios", ANYWHERE),
];

/// The old and the new name of the set of alternatives that selects a bug in the shipped swarms.
const RENAMED_AXIS: (&str, &str) = ("planted", "bug");

/// The NetBIOS node types as `ipconfig /all` prints them, and their keywords.
const NODE_TYPES: [(&str, &str); 4] =
    [("Broadcast", "B"), ("Peer-Peer", "P"), ("Mixed", "M"), ("Hybrid", "H")];

/// The kinds of value that the grammar expects at one position of a document.
#[derive(Default)]
struct Position {
    /// The accepted kinds, without `Kind::Either`. Empty if the position is unknown.
    kinds: Vec<Kind>,
    /// The keys of the grammar that lead to the position.
    keys: Vec<&'static str>,
}

impl Position {
    fn root() -> Position {
        Position::new([Kind::Table(ScenarioKeys::SPEC)], &[])
    }

    fn new(kinds: impl IntoIterator<Item = Kind>, keys: &[&'static str]) -> Position {
        let alternatives = |kind| match kind {
            Kind::Either(kinds) => Position::new(kinds.iter().copied(), keys).kinds,
            kind => vec![kind],
        };
        Position { kinds: kinds.into_iter().flat_map(alternatives).collect(), keys: keys.to_vec() }
    }

    fn tables(&self) -> impl Iterator<Item = &'static Spec> {
        self.kinds.iter().filter_map(|kind| match kind {
            Kind::Table(spec) => Some(*spec),
            _ => None,
        })
    }

    /// Returns the position of an array's items or of the values in a table of named entries.
    fn element(&self) -> Position {
        let kinds = self.kinds.iter().filter_map(|kind| match kind {
            Kind::List(item) | Kind::Named(_, item) => Some(**item),
            _ => None,
        });
        Position::new(kinds, &self.keys)
    }
}

/// Normalizes documents and paths, and reports the old names that it finds.
pub(crate) struct Normalizer<'a> {
    pub plugins: &'a Plugins,
    pub out: &'a mut Diagnostics,
}

impl Normalizer<'_> {
    /// Normalizes a whole document. Doing so again changes nothing.
    pub(crate) fn document(&mut self, root: &mut Table) {
        self.table(root, &Position::root());
        for entry in &mut root.entries {
            match (entry.key.as_str(), &mut entry.node.value) {
                (ScenarioKeys::VARY, Toml::Table(axes)) => self.paths(axes, true),
                (ScenarioKeys::SMALL, Toml::Table(changes)) => self.paths(changes, false),
                (ScenarioKeys::IMPACT, Toml::Table(impact)) => self.guesses(impact),
                (ScenarioKeys::KB, Toml::Table(kb)) => self.kb_overrides(kb),
                _ => {}
            }
        }
    }

    /// Normalizes the alternatives of each guess in the `impact` table.
    fn guesses(&mut self, impact: &mut Table) {
        let guesses = impact.entries.iter_mut().filter(|entry| entry.key == ImpactKeys::GUESS);
        for guess in guesses.flat_map(|entry| entry.node.items_mut()) {
            if let Toml::Table(guess) = &mut guess.value
                && let Some(alternatives) = guess.inner_mut(GuessKeys::ALTERNATIVES)
            {
                self.alternatives(alternatives);
            }
        }
    }

    /// Normalizes the overrides that the `kb` table lists.
    fn kb_overrides(&mut self, kb: &mut Table) {
        for list in &mut kb.entries {
            if list.key == KbKeys::CURE || list.key == KbKeys::HARM {
                for item in list.node.items_mut() {
                    self.assignment(item);
                }
            }
        }
    }

    /// Returns the current spelling of the path of a `--set` or `--vary` option for `root`.
    pub(crate) fn option_path(&mut self, root: &Table, path: &str, span: Span) -> String {
        let ((old, new), axes) = (RENAMED_AXIS, root.inner(ScenarioKeys::VARY));
        let is_axis = path.strip_prefix("vary.").unwrap_or(path) == old;
        if is_axis && axes.get(old).is_none() && axes.get(new).is_some() {
            self.warn_renamed(span, old, new);
            return path.replace(old, new);
        }
        self.current_path(path, span)
    }

    /// Returns the current spelling of a dotted path.
    fn current_path(&mut self, path: &str, span: Span) -> String {
        let (current, _) = self.path(path, span);
        current
    }

    /// Returns the current spelling of a dotted path, and the position to which the path leads.
    fn path(&mut self, path: &str, span: Span) -> (String, Position) {
        let mut position = Position::root();
        let mut parts = Vec::new();
        for (key, place) in split_path(0, path) {
            let new = self.renamed(&position, &key, span);
            position = self.below(&position, new.unwrap_or(&key));
            parts.push(new.unwrap_or(&path[place.start as usize..place.end as usize]));
        }
        (parts.join("."), position)
    }

    /// Normalizes a table whose keys are paths. `are_axes` is `true` for the `vary` table itself.
    fn paths(&mut self, table: &mut Table, are_axes: bool) {
        self.rename_keys(table, |this, key, span| Some(this.current_path(key, span)));
        let mut expanded = 0;
        for entry in &mut table.entries {
            let (_, position) = self.path(&entry.key, entry.key_span);
            if !are_axes && entry.key == REMOVE {
                for item in entry.node.items_mut() {
                    if let Toml::Text(path) = &mut item.value {
                        *path = self.current_path(path, item.span);
                    }
                }
            } else if !are_axes {
                self.value(&mut entry.node, &position);
            } else if let Toml::Table(alternatives) = &mut entry.node.value {
                self.alternatives(alternatives);
            } else {
                expand_ranges(&mut entry.node, &position.kinds, &mut expanded, self.out);
                if let Toml::List(values) = &mut entry.node.value {
                    for value in values {
                        self.value(value, &position);
                    }
                }
            }
        }
    }

    /// Normalizes a table of named alternatives.
    fn alternatives(&mut self, alternatives: &mut Table) {
        for alternative in &mut alternatives.entries {
            if let Toml::Table(changes) = &mut alternative.node.value {
                self.paths(changes, false);
            }
        }
    }

    /// Normalizes a string of the form `path=value`.
    fn assignment(&mut self, item: &mut Item) {
        let Some((path, text)) = item.text().and_then(|text| text.split_once('=')) else { return };
        let (path, position) = self.path(path, item.span);
        let mut value = override_value(0, 0, text);
        value.relocate(item.span);
        let before = write_value(&value);
        self.value(&mut value, &position);
        let text = if write_value(&value) == before { text.into() } else { bare_value(&value) };
        item.value = Toml::Text(format!("{path}={text}"));
    }

    fn table(&mut self, table: &mut Table, position: &Position) {
        self.rename_keys(table, |this, key, span| Some(this.renamed(position, key, span)?.into()));
        for entry in &mut table.entries {
            self.value(&mut entry.node, &self.below(position, &entry.key));
        }
    }

    fn value(&mut self, node: &mut Item, position: &Position) {
        // A single string stands for an array of one item.
        let is_item = node.text().is_some_and(|text| match position.kinds[..] {
            [Kind::List(item)] => !matches!(item, Kind::Table(_) | Kind::List(_)),
            [Kind::Address, Kind::List(_)] => {
                address(text).is_err() && address_range(text).is_some()
            }
            _ => false,
        });
        if is_item {
            node.value = Toml::List(vec![node.clone()]);
        }

        match (&mut node.value, &position.kinds[..]) {
            (_, []) => {}
            (Toml::Table(table), _) => self.table(table, position),
            (Toml::List(items), _) => {
                let element = position.element();
                for item in items {
                    self.value(item, &element);
                }
            }
            (Toml::Text(name), _) if position.keys.ends_with(&["metric", "name"]) => {
                let is_current = self.plugins.catalogue().find(name).is_some();
                if !is_current && let Some(new) = current_name(name) {
                    self.warn_renamed(node.span, name, &new);
                    *name = new;
                }
            }
            (Toml::Text(text), [Kind::Keyword(words)]) if !words.contains(&text.as_str()) => {
                let node_type = NODE_TYPES.iter().find(|(long, _)| long.eq_ignore_ascii_case(text));
                let meant = match node_type {
                    Some(&(_, keyword)) if position.keys.ends_with(&["node_type"]) => keyword,
                    _ => text.as_str(),
                };
                if let Some(word) = words.iter().find(|word| word.eq_ignore_ascii_case(meant)) {
                    *text = (*word).to_string();
                }
            }
            _ => {}
        }
    }

    /// Replaces each key of `table` by what `rename` returns for it. If the table already has the
    /// new key, reports an error and drops the old entry.
    fn rename_keys(
        &mut self,
        table: &mut Table,
        rename: impl Fn(&mut Self, &str, Span) -> Option<String>,
    ) {
        for index in (0..table.entries.len()).rev() {
            let old = &table.entries[index].key;
            let span = table.entries[index].key_span;
            let Some(new) = rename(self, old, span).filter(|new| new != old) else { continue };
            if table.get(&new).is_some() {
                let message = format!("`{old}` is the old name of `{new}`, and both are given");
                self.out.refuse(span, message, format!("remove `{old}`"));
                table.entries.remove(index);
            } else {
                table.entries[index].key = new;
            }
        }
    }

    /// Returns the current name of `key` and warns, if `key` is an old name at `position`.
    fn renamed(&mut self, position: &Position, key: &str, span: Span) -> Option<&'static str> {
        let (old, new, below) = RENAMED_KEYS.into_iter().find(|(old, ..)| *old == key)?;
        if below != ANYWHERE && !below.contains(position.keys.first()?) {
            return None;
        }
        let has =
            |key| position.tables().any(|spec| spec.find(self.plugins.vocabulary(), key).is_some());
        if !has(new) || has(old) {
            return None;
        }
        self.warn_renamed(span, old, new);
        Some(new)
    }

    /// Returns the position of the value of `key` in the table at `position`.
    fn below(&self, position: &Position, key: &str) -> Position {
        match position.tables().find_map(|spec| spec.find(self.plugins.vocabulary(), key)) {
            Some(key) => Position::new([key.kind], &[&position.keys[..], &[key.name]].concat()),
            None => position.element(),
        }
    }

    fn warn_renamed(&mut self, span: Span, old: &str, new: &str) {
        let warning = Diagnostic::new(span, format!("`{old}` has been renamed to `{new}`"));
        self.out.warn(warning.hint(format!("write `{new}`")));
    }
}
