//! One root mistake, one message.
//!
//! A name that has a mistake of its own stays known, but nobody can say any more what fits it. So whatever
//! refers to such a thing, or depends on what it stands on ([`Basis`]), is not asked further: it is asked
//! again once the root is mended. A name that nothing in the file has is a mistake whatever else is wrong;
//! it is told once, with all the places where it stands.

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
    /// The thing in which it is.
    inside: Option<usize>,
    /// What other parts of the file can call it.
    names: Vec<String>,
    /// The texts that stand in its own table, not in those below.
    stands_on: Vec<&'a str>,
    /// Whether it has a mistake, or stands on something that has.
    broken: bool,
    /// Whether it stands on something that has one.
    shaken: bool,
}

/// A key of a table; none stands for the table itself.
type TableSlot = (usize, Option<usize>);

/// A key or value.
struct Token<'a> {
    span: Span,
    thing: Option<usize>,
    text: Option<&'a str>,
    slot: TableSlot,
    /// The table that is its value.
    below: Option<usize>,
}

#[derive(Default)]
struct Outline<'a> {
    setups: Vec<&'static dyn Setup>,
    things: Vec<Thing<'a>>,
    places: Vec<Token<'a>>,
    /// The texts of each table without those of the tables in it, and where it stands.
    tables: Vec<(Vec<&'a str>, Option<TableSlot>)>,
    /// Keys with a mistake.
    faulty: BTreeSet<TableSlot>,
    /// Keys of the language below which stand things with names, such as a host's services.
    with_parts: Vec<&'static str>,
    /// Those below which other things are named by keys, such as the subnets of a host's adapters.
    with_references: Vec<&'static str>,
}

/// Turns a document into a plan, and tells each mistake of it once. Complete only if none was added.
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

/// Takes out the mistakes that follow from others. The first `shapes` are of single keys and values: each of
/// them is a root.
fn drop_followers(plugins: &Plugins, root: &Table, shapes: usize, out: &mut Mistakes) {
    if out.len() < 2 || out.len() == shapes {
        return;
    }
    let mut file = Outline::read(plugins, root);
    // Names that nothing has, with the places where they stand.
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
            // What stands below a misspelt `host` is hosts all the same.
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

    /// Finds the keys of a thing whose own keys are names.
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

    /// Something with a name, and everything in it.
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
        // What a table lacks is told at its name.
        let table = entry.node.table().map(|_| (self.tables.len(), None));
        let (span, thing, text) = (entry.key_span, Some(thing), Some(&*entry.key));
        self.places.push(Token { span, thing, text, slot: table.unwrap_or(slot), below: None });
        self.walk(&entry.node, thing, slot);
    }

    /// A table of one key around something with a name: its neighbours do not concern it.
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

    /// Whether a key of a thing, perhaps misspelt, has a table of things with names.
    fn has_parts(&self, thing: usize, key: &str) -> bool {
        matches!(self.things[thing].sort, Sort::Host | Sort::Joined | Sort::Part)
            && nearest(key, self.with_parts.iter().copied()).is_some()
    }

    /// The key or value at which a mistake points, or in which it does.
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
            // What is called so nowhere is a mistake in itself.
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

    /// Whether another key of a table around this one has a mistake, or a table lacks one.
    fn is_beside_a_mistake(&self, slot: TableSlot) -> bool {
        std::iter::successors(Some(slot), |(table, _)| self.tables[*table].1).any(|(table, key)| {
            self.faulty.range((table, None)..(table + 1, None)).any(|(_, other)| *other != key)
        })
    }

    /// A thing and those in which it is, from the inside out.
    fn outwards(&self, thing: Option<usize>) -> impl Iterator<Item = usize> {
        std::iter::successors(thing, |&thing| self.things[thing].inside)
    }

    /// Whether a text means something broken, other than the thing in which it stands.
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

    /// Something has a mistake here, and nothing certain can be said of what stands on it.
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
    /// Whether a text of the file may mean this thing, alone or among others.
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
        // `one of wins-*`, `owner-of files`, `heal of the cut`, `mars/files/disk`.
        let rest = text.rsplit_once(" of ").or(text.split_once(' ')).map(|(_, rest)| rest);
        let dotted = || self.names.iter().any(|name| has_part(text, &slug(name)));
        called(text)
            || rest.is_some_and(called)
            || rest.unwrap_or(text).split('/').any(called)
            || text.contains('.') && dotted()
    }
}

/// What has to be a name in a text: all of it, or behind a protocol's word for a role only whose role it is.
fn names_in<'a>(setups: &[&dyn Setup], text: &'a str) -> Vec<&'a str> {
    match text.split_once(" of ") {
        Some((role, of)) if setups.iter().any(|setup| setup.may_mean(role, Sort::Host)) => {
            of.split(" on ").collect()
        }
        _ => vec![text],
    }
}

/// What a fault or step may be called: by its label, even one that is not written as such.
fn labels(vocabulary: &Vocabulary, kind: &str, table: &Table) -> Vec<String> {
    let made = if kind == "step" { made_step_label(table) } else { made_label(vocabulary, table) };
    let is_label = |key: &str| nearest(key, ["label", "name", "title"].into_iter()).is_some();
    let said = table.entries.iter().filter(|entry| is_label(&entry.key));
    said.filter_map(|entry| entry.node.text().map(str::to_string)).chain([made]).collect()
}

/// Whether a word, perhaps a pattern, can stand for a name, perhaps a template.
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

/// Whether a dotted name, such as that of a measure, has this part.
fn has_part(text: &str, part: &str) -> bool {
    let mut at = text.match_indices(part);
    let ends = |i: usize| i == text.len() || text[i..].starts_with('.');
    !part.is_empty()
        && at.any(|(i, _)| (i == 0 || text[..i].ends_with('.')) && ends(i + part.len()))
}
