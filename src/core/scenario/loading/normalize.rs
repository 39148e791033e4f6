//! Rewrites alternative spellings in a document to the form that the rest of the loader reads.
//!
//! Keywords get their canonical letter case, a single string becomes an array where an array is
//! expected, and ranges in `vary` become arrays of values. The grammar guides the rewriting.

use crate::plugin::list::Plugins;
use winstorm_language::diagnose::Diagnostics;
use winstorm_language::document::{Item, Table, Toml, bare_value, override_value, write_value};
use winstorm_language::grammar::{Kind, Spec};
use winstorm_language::paths::split_path;
use winstorm_language::tables::{GuessKeys, ImpactKeys, KbKeys, ScenarioKeys};
use winstorm_language::values::{address, address_range};
use winstorm_language::vary_ranges::expand_ranges;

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

/// Normalizes documents, and reports the ranges in `vary` that are not valid.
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

    /// Returns the position to which a dotted path leads.
    fn position_of(&self, path: &str) -> Position {
        let mut position = Position::root();
        for (key, _) in split_path(0, path) {
            position = self.below(&position, &key);
        }
        position
    }

    /// Normalizes a table whose keys are paths. `are_axes` is `true` for the `vary` table itself.
    fn paths(&mut self, table: &mut Table, are_axes: bool) {
        let mut expanded = 0;
        for entry in &mut table.entries {
            let position = self.position_of(&entry.key);
            if !are_axes {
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
        let position = self.position_of(path);
        let mut value = override_value(0, 0, text);
        value.relocate(item.span);
        let before = write_value(&value);
        self.value(&mut value, &position);
        let text = if write_value(&value) == before { text.into() } else { bare_value(&value) };
        item.value = Toml::Text(format!("{path}={text}"));
    }

    fn table(&mut self, table: &mut Table, position: &Position) {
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
            let mut items = vec![node.clone()];
            // No weekday has a comma in it, so `Sat, Sun` can only be two.
            if let Some(text) = node.text().filter(|_| position.keys.ends_with(&["off_on"])) {
                let day = |day: &str| Item { value: Toml::Text(day.trim().into()), ..node.clone() };
                items = text.split(',').map(day).collect();
            }
            node.value = Toml::List(items);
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
            (Toml::Text(text), [Kind::Keyword(words)]) if !words.contains(&text.as_str()) => {
                let node_type = NODE_TYPES.iter().find(|(long, _)| long.eq_ignore_ascii_case(text));
                let meant = match node_type {
                    Some(&(_, keyword)) if position.keys.ends_with(&["node_type"]) => keyword,
                    _ if position.keys.ends_with(&["off_on"]) => {
                        weekday_of(text, words).unwrap_or(text)
                    }
                    _ => text.as_str(),
                };
                if let Some(word) = words.iter().find(|word| word.eq_ignore_ascii_case(meant)) {
                    *text = (*word).to_string();
                }
            }
            _ => {}
        }
    }

    /// Returns the position of the value of `key` in the table at `position`.
    fn below(&self, position: &Position, key: &str) -> Position {
        match position.tables().find_map(|spec| spec.find(self.plugins.vocabulary(), key)) {
            Some(key) => Position::new([key.kind], &[&position.keys[..], &[key.name]].concat()),
            None => position.element(),
        }
    }
}

/// Returns the one of `weekdays` that `text` abbreviates or makes plural, as `Sat` and `Sundays` do.
fn weekday_of<'a>(text: &str, weekdays: &[&'a str]) -> Option<&'a str> {
    let text = text.trim().trim_end_matches('.').to_ascii_lowercase();
    let is_meant = |weekday: &&str| format!("{}s", weekday.to_ascii_lowercase()).starts_with(&text);
    // Two letters tell all weekdays apart.
    weekdays.iter().copied().find(is_meant).filter(|_| text.len() >= 2)
}
