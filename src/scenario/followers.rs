//! Suppresses cascading errors, so that each root cause is reported once.
//!
//! A name whose definition has an error stays defined, but nothing can be checked against it.
//! Errors in items that refer to it, or that depend on it ([`Basis`]), are therefore dropped until
//! the root cause is fixed. An undefined name is always an error, and is reported once with all its
//! locations.

use super::check::meant_key;
use super::diagnose::{Basis, Mistake, Mistakes, nearest};
use super::document::{Entry, Item, Span, Table, Toml};
use super::expand::matches;
use super::grammar::{Kind, Spec};
use super::language::SCENARIO;
use super::lower::{ReadFile, lower, made_label, made_step_label};
use super::plan::Plan;
use super::setup::{Setup, Sort};
use super::vary::{Axis, axes};
use crate::grammar::Vocabulary;
use crate::metrics::definition::slug;
use crate::plugins::Plugins;
use std::collections::{BTreeMap, BTreeSet};

const SORTS: [(&str, Sort); 8] = [
    ("subnet", Sort::Subnet),
    ("router", Sort::Router),
    ("link", Sort::Link),
    ("host", Sort::Host),
    ("workload", Sort::Workload),
    ("fault", Sort::Happening),
    ("step", Sort::Happening),
    ("expect", Sort::Expectation),
];

struct Thing<'a> {
    sort: Sort,
    /// The index of the enclosing entity, if any.
    inside: Option<usize>,
    /// The names by which other parts of the file can refer to the entity.
    names: Vec<String>,
    /// The strings in the entity's own table, excluding nested tables. Any of them may refer to
    /// another entity.
    stands_on: Vec<&'a str>,
    /// Whether the entity has an error, or depends on one that does.
    broken: bool,
    /// Whether the entity depends on one that has an error.
    shaken: bool,
}

/// A table's index and the index of a key in it. `None` denotes the table itself.
type TableSlot = (usize, Option<usize>);

/// A key or value of the document, with its position in the outline.
struct Token<'a> {
    span: Span,
    thing: Option<usize>,
    text: Option<&'a str>,
    slot: TableSlot,
    /// The index of the table that is this key's value, if any.
    below: Option<usize>,
}

#[derive(Default)]
struct Outline<'a> {
    setups: Vec<&'static dyn Setup>,
    things: Vec<Thing<'a>>,
    places: Vec<Token<'a>>,
    /// For each table, its strings (excluding those of nested tables) and its slot in the enclosing
    /// table.
    tables: Vec<(Vec<&'a str>, Option<TableSlot>)>,
    /// The keys that have an error.
    faulty: BTreeSet<TableSlot>,
    /// The language's keys whose values define named entities, such as a host's services.
    with_parts: Vec<&'static str>,
    /// The language's keys whose values refer to other entities by key, such as the subnets of a
    /// host's adapters.
    with_references: Vec<&'static str>,
}

/// Lowers a document to a plan, reporting each root error once. The plan is complete only if no
/// error was added.
pub fn plan_of(
    plugins: &Plugins,
    root: &Table,
    story: Vec<String>,
    out: &mut Mistakes,
    read_file: &ReadFile<'_>,
) -> Plan {
    let shapes = out.len();
    let mut plan = lower(plugins, root, story, out, read_file);
    plan.vary = axes(plugins.vocabulary(), root, out).iter().map(Axis::plan).collect();
    drop_followers(plugins, root, shapes, out);
    plan
}

/// Removes the errors that are consequences of others. The first `shapes` errors come from
/// structural validation and are always kept.
fn drop_followers(plugins: &Plugins, root: &Table, shapes: usize, out: &mut Mistakes) {
    if out.len() < 2 || out.len() == shapes {
        return;
    }
    let mut file = Outline::read(plugins, root);
    // Undefined names, each with the locations where it is used.
    let mut nobodys: BTreeMap<&str, Vec<Span>> = BTreeMap::new();
    let mut unfit = BTreeSet::new();
    let mut at = 0;
    out.retain(|mistake| {
        if mistake.basis == Basis::Value {
            unfit.insert(mistake.span);
        } else if unfit.contains(&mistake.span) {
            at += 1;
            return at <= shapes;
        }
        let place = file.place(mistake.span);
        at += 1;
        let mut stays = at <= shapes || !place.is_some_and(|place| file.follows(mistake, place));
        let text = place.and_then(|place| file.places[place].text);
        if let (true, Basis::Name, Some(text)) = (stays && at > shapes, mistake.basis, text) {
            let places = nobodys.entry(text).or_default();
            places.push(mistake.span);
            stays = places.len() == 1;
        }
        if let Some(place) = place {
            file.breaks(place);
            if at <= shapes || mistake.basis == Basis::Name {
                file.faulty.insert(file.places[place].slot);
            }
        }
        stays
    });
    nobodys.values().for_each(|places| out.repeat(places));
}

impl<'a> Outline<'a> {
    fn read(plugins: &Plugins, root: &'a Table) -> Outline<'a> {
        let mut file = Outline { setups: plugins.setups().collect(), ..Outline::default() };
        for key in SCENARIO.all_keys(plugins.vocabulary()) {
            if let Kind::Named(_, Kind::Table(spec)) = key.kind {
                file.learn(plugins, spec);
            }
        }
        for entry in &root.entries {
            // The entries under a misspelled `host` key are still treated as hosts.
            let key = match SCENARIO.find(plugins.vocabulary(), &entry.key) {
                Some(key) => Some(key.name),
                None => meant_key(plugins.vocabulary(), &entry.key, &SCENARIO),
            };
            let sort = SORTS.iter().find(|(name, _)| Some(*name) == key).map(|(_, sort)| *sort);
            let sort = sort.or_else(|| plugins.setups().find_map(|setup| setup.sort_of(key?)));
            let from = file.things.len();
            match (&entry.node.value, sort) {
                (Toml::Table(named), Some(sort)) => {
                    named.entries.iter().for_each(|entry| file.named(sort, entry, None, None));
                }
                (Toml::List(items), Some(sort)) => {
                    for node in items {
                        let names = node.table().map_or(Vec::new(), |table| {
                            labels(plugins.vocabulary(), &entry.key, table)
                        });
                        let (thing, slot) = (file.thing(sort, names, node, None), file.shell(None));
                        file.walk(node, Some(thing), slot);
                    }
                }
                _ => {
                    let (span, slot) = (entry.key_span, file.shell(None));
                    file.places.push(Token { span, thing: None, text: None, slot, below: None });
                    file.walk(&entry.node, None, slot);
                }
            }
            if key != Some(&*entry.key) {
                (from..file.things.len()).for_each(|thing| file.shake(thing));
            }
        }
        file.places.sort_by_key(|place| (place.span.source, place.span.start));
        file
    }

    /// Records the keys of `spec` whose values are tables keyed by names.
    fn learn(&mut self, plugins: &Plugins, spec: &Spec) {
        for key in spec.all_keys(plugins.vocabulary()) {
            match key.kind {
                Kind::Named(_, Kind::Table(part)) => {
                    self.with_parts.push(key.name);
                    self.learn(plugins, part);
                }
                Kind::Named(..) | Kind::Either([Kind::Named(..), ..]) => {
                    self.with_references.push(key.name)
                }
                _ => {}
            }
        }
    }

    /// Adds a named entity and everything nested in it.
    fn named(
        &mut self,
        sort: Sort,
        entry: &'a Entry,
        inside: Option<usize>,
        slot: Option<TableSlot>,
    ) {
        let mut names = vec![entry.key.clone()];
        let others = ["computer", "name", "address"].map(|key| entry.node.keys().text(key));
        names.extend(others.into_iter().flatten().map(str::to_string));
        let thing = self.thing(sort, names, &entry.node, inside);
        let slot = self.shell(slot);
        // Missing keys are reported at the table's name.
        let table = entry.node.table().map(|_| (self.tables.len(), None));
        let (span, thing, text) = (entry.key_span, Some(thing), Some(&*entry.key));
        self.places.push(Token { span, thing, text, slot: table.unwrap_or(slot), below: None });
        self.walk(&entry.node, thing, slot);
    }

    /// Adds a synthetic one-key table around an entity, so that errors in its siblings do not
    /// affect it.
    fn shell(&mut self, around: Option<TableSlot>) -> TableSlot {
        self.tables.push((Vec::new(), around));
        (self.tables.len() - 1, Some(0))
    }

    fn thing(
        &mut self,
        sort: Sort,
        names: Vec<String>,
        node: &'a Item,
        inside: Option<usize>,
    ) -> usize {
        let mut stands_on = Vec::new();
        for entry in node.table().map_or(&[][..], |table| &table.entries) {
            stands_on.extend(entry.node.items().iter().filter_map(Item::text));
            if let Some(inner) = entry.node.table()
                && self.with_references.contains(&&*entry.key)
            {
                stands_on.extend(inner.entries.iter().map(|entry| &*entry.key));
            }
        }
        self.things.push(Thing { sort, inside, names, stands_on, broken: false, shaken: false });
        self.things.len() - 1
    }

    fn walk(&mut self, node: &'a Item, thing: Option<usize>, slot: TableSlot) {
        self.places.push(Token { span: node.span, thing, text: node.text(), slot, below: None });
        match &node.value {
            Toml::Text(text) => self.tables[slot.0].0.push(text),
            Toml::List(items) => items.iter().for_each(|node| self.walk(node, thing, slot)),
            Toml::Table(inner) => {
                let table = self.tables.len();
                self.tables.push((Vec::new(), Some(slot)));
                for (key, entry) in inner.entries.iter().enumerate() {
                    let slot = (table, Some(key));
                    let has_parts = thing.is_some_and(|thing| self.has_parts(thing, &entry.key));
                    let parts = entry.node.table().filter(|_| has_parts);
                    let below = entry.node.table().filter(|_| parts.is_none());
                    let (text, below) = (Some(&*entry.key), below.map(|_| self.tables.len()));
                    self.places.push(Token { span: entry.key_span, thing, text, slot, below });
                    match parts {
                        Some(parts) => {
                            for entry in &parts.entries {
                                self.named(Sort::Part, entry, thing, Some(slot));
                            }
                        }
                        None => self.walk(&entry.node, thing, slot),
                    }
                }
            }
            _ => {}
        }
    }

    /// Returns `true` if an entity's `key`, possibly misspelled, holds a table of named entities.
    fn has_parts(&self, thing: usize, key: &str) -> bool {
        matches!(self.things[thing].sort, Sort::Host | Sort::Joined | Sort::Part)
            && nearest(key, self.with_parts.iter().copied()).is_some()
    }

    /// Returns the index of the key or value that `span` points at or into.
    fn place(&self, span: Span) -> Option<usize> {
        let start = (span.source, span.start);
        let after =
            self.places.partition_point(|place| (place.span.source, place.span.start) <= start);
        after.checked_sub(1).filter(|&at| self.places[at].span.source == span.source)
    }

    fn follows(&self, mistake: &Mistake, place: usize) -> bool {
        let Token { thing, text, slot: (table, _), below, .. } = &self.places[place];
        let broken = |sorts: std::ops::RangeInclusive<Sort>| {
            self.things.iter().any(|other| other.broken && sorts.contains(&other.sort))
        };
        let leans = |text: &&str| self.leans(text, *thing);
        match mistake.basis {
            // An undefined name is a root error, unless it may refer to a broken entity.
            Basis::Name => {
                return text.is_some_and(|text| names_in(&self.setups, text).iter().any(leans));
            }
            Basis::Scenario if broken(Sort::Host..=Sort::Workload) => return true,
            Basis::Faults if broken(Sort::Happening..=Sort::Happening) => return true,
            Basis::Network if broken(Sort::Subnet..=Sort::Link) => return true,
            _ => {}
        }
        let around = || {
            self.outwards(*thing).any(|thing| self.things[thing].shaken)
                || self.is_beside_a_mistake(self.places[place].slot)
        };
        let texts = |table: usize| self.tables[table].0.iter();
        mistake.basis == Basis::Around && around()
            || texts(*table).any(leans)
            || below.is_some_and(|table| texts(table).any(leans))
    }

    /// Returns `true` if an enclosing table has an error in another key, or lacks a required key.
    fn is_beside_a_mistake(&self, slot: TableSlot) -> bool {
        std::iter::successors(Some(slot), |(table, _)| self.tables[*table].1).any(|(table, key)| {
            self.faulty.range((table, None)..(table + 1, None)).any(|(_, other)| *other != key)
        })
    }

    /// Returns an entity and its ancestors, innermost first.
    fn outwards(&self, thing: Option<usize>) -> impl Iterator<Item = usize> {
        std::iter::successors(thing, |&thing| self.things[thing].inside)
    }

    /// Returns `true` if `text` may refer to a broken entity other than `own` and its ancestors.
    fn leans(&self, text: &str, own: Option<usize>) -> bool {
        let is_around = |thing: usize| self.outwards(own).any(|outer| outer == thing);
        let is_broken = |thing: &Thing<'_>| {
            let outer = thing.inside.filter(|&outer| !is_around(outer));
            thing.broken || outer.is_some_and(|outer| self.things[outer].broken)
        };
        let mut all = self.things.iter().enumerate();
        all.any(|(i, thing)| {
            is_broken(thing) && !is_around(i) && thing.is_meant(&self.setups, text)
        })
    }

    /// Marks the entities that enclose a token as broken, together with everything that depends on
    /// them.
    fn breaks(&mut self, place: usize) {
        Vec::from_iter(self.outwards(self.places[place].thing))
            .into_iter()
            .for_each(|t| self.spread(t));
    }

    fn spread(&mut self, thing: usize) {
        if std::mem::replace(&mut self.things[thing].broken, true) {
            return;
        }
        let root = &self.things[thing];
        let stands = |other: &Thing<'_>| {
            !other.shaken
                && (other.sort > root.sort || other.sort == Sort::Part && root.sort == Sort::Part)
                && other.stands_on.iter().any(|text| root.is_meant(&self.setups, text))
        };
        let all = self.things.iter().enumerate();
        let found = all.filter(|(i, other)| *i != thing && stands(other)).map(|(i, _)| i);
        found.collect::<Vec<_>>().into_iter().for_each(|other| self.shake(other));
    }

    fn shake(&mut self, thing: usize) {
        self.things[thing].shaken = true;
        self.spread(thing);
    }
}

impl Thing<'_> {
    /// Returns `true` if `text` may refer to this entity, alone or among others.
    fn is_meant(&self, setups: &[&dyn Setup], text: &str) -> bool {
        let text = text.trim();
        match text {
            "hosts" | "clients" => {
                return matches!(self.sort, Sort::Host | Sort::Joined);
            }
            "heal" => return self.sort == Sort::Happening,
            _ => {}
        }
        if setups.iter().any(|setup| setup.may_mean(text, self.sort)) {
            return true;
        }
        let called = |word: &str| self.names.iter().any(|name| may_mean(word, name));
        // Handle forms such as `one of wins-*`, `owner-of files`, `heal of the cut` and
        // `mars/files/disk`.
        let rest = text.rsplit_once(" of ").or(text.split_once(' ')).map(|(_, rest)| rest);
        let dotted = || self.names.iter().any(|name| has_part(text, &slug(name)));
        called(text)
            || rest.is_some_and(called)
            || rest.unwrap_or(text).split('/').any(called)
            || text.contains('.') && dotted()
    }
}

/// Returns the parts of `text` that must be names: the whole text or, after a protocol's role
/// keyword, only the subjects of that role.
fn names_in<'a>(setups: &[&dyn Setup], text: &'a str) -> Vec<&'a str> {
    match text.split_once(" of ") {
        Some((role, of)) if setups.iter().any(|setup| setup.may_mean(role, Sort::Host)) => {
            of.split(" on ").collect()
        }
        _ => vec![text],
    }
}

/// Returns the labels by which a fault or step may be referred to, including those under a
/// misspelled key and the derived label.
fn labels(vocabulary: &Vocabulary, kind: &str, table: &Table) -> Vec<String> {
    let made = if kind == "step" { made_step_label(table) } else { made_label(vocabulary, table) };
    let is_label = |key: &str| nearest(key, ["label", "name", "title"].into_iter()).is_some();
    let said = table.entries.iter().filter(|entry| is_label(&entry.key));
    said.filter_map(|entry| entry.node.text().map(str::to_string)).chain([made]).collect()
}

/// Returns `true` if `word`, which may be a pattern, could match `name`, which may be a template.
fn may_mean(word: &str, name: &str) -> bool {
    let fixed = |text: &str| text.find(['*', '{']).map(|at| text[..at].to_lowercase());
    let plain = word.split_once('#').map_or(word, |(base, _)| base).to_lowercase();
    match (fixed(word), fixed(name)) {
        (None, None) => plain == name.to_lowercase(),
        (Some(_), None) if !word.contains('{') => matches(word, name),
        (Some(word), None) => name.to_lowercase().starts_with(&word),
        (None, Some(name)) => plain.starts_with(&name),
        (Some(word), Some(name)) => word.starts_with(&name) || name.starts_with(&word),
    }
}

/// Returns `true` if a dotted name, such as a metric's, has the component `part`.
fn has_part(text: &str, part: &str) -> bool {
    let mut at = text.match_indices(part);
    let ends = |i: usize| i == text.len() || text[i..].starts_with('.');
    !part.is_empty()
        && at.any(|(i, _)| (i == 0 || text[..i].ends_with('.')) && ends(i + part.len()))
}
