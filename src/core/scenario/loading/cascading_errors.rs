//! Suppresses cascading errors, so that each root cause is reported once.
//!
//! A name whose definition has an error stays defined, but nothing can be checked against it.
//! Errors in items that refer to it, or that depend on it ([`Basis`]), are therefore dropped until
//! the root cause is fixed. An undefined name is always an error, and is reported once with all its
//! locations.
//!
//! The filter first builds an `Outline`, which maps the location of an error to its entity and
//! table. It then visits the errors once, in the order in which they were reported. Each error is
//! judged by the earlier errors only, and then marks its entity and that entity's dependents as
//! broken. A root cause must therefore be reported before its consequences.
//!
//! References are guessed from the strings in the document, not resolved. A wrong guess hides an
//! error until another is fixed, or shows one too many. Structural errors are always kept.

use crate::lower::{ReadFile, default_label, default_step_label, lower};
use crate::metrics::values::slug;
use crate::plan::scenario_plan::Plan;
use crate::plugin::list::Plugins;
use crate::plugin::setup::{EntityKind, Setup};
use std::ops::RangeInclusive;
use winstorm_base::{SortedMap, SortedSet, sort_by_key};
use winstorm_language::check::meant_key;
use winstorm_language::diagnose::{Basis, Diagnostic, Diagnostics, nearest};
use winstorm_language::document::{Entry, Item, Span, Table, Toml};
use winstorm_language::expand::matches;
use winstorm_language::grammar::{Kind, Spec, Vocabulary};
use winstorm_language::tables::{HostKeys, ScenarioKeys};
use winstorm_language::vary::{Axis, axes};

/// The top-level keys of the core language that define entities.
const ENTITY_TABLES: [(&str, EntityKind); 8] = [
    (ScenarioKeys::SUBNET, EntityKind::Subnet),
    (ScenarioKeys::ROUTER, EntityKind::Router),
    (ScenarioKeys::LINK, EntityKind::Link),
    (ScenarioKeys::HOST, EntityKind::Host),
    (ScenarioKeys::WORKLOAD, EntityKind::Workload),
    (ScenarioKeys::FAULT, EntityKind::Action),
    (ScenarioKeys::STEP, EntityKind::Action),
    (ScenarioKeys::EXPECT, EntityKind::Expectation),
];

/// Something that a scenario defines, such as a subnet, a host or a fault.
struct Entity<'a> {
    kind: EntityKind,
    /// The index of the enclosing entity, if any.
    parent: Option<usize>,
    /// The names by which other parts of the file can refer to the entity.
    names: Vec<String>,
    /// The strings in the entity's own table, excluding nested tables. Any of them may refer to
    /// another entity.
    references: Vec<&'a str>,
    state: EntityState,
}

/// How the errors visited so far affect an entity. The state only ever moves down this list.
#[derive(Copy, Clone, PartialEq)]
enum EntityState {
    Intact,
    /// The entity or one of its parts has an error.
    HasError,
    /// The entity depends on a broken entity, or is defined under a misspelled top-level key. It
    /// may have errors of its own as well.
    HasBrokenDependency,
}

/// The position of a key in the scenario document. The slots of one table are adjacent in order.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord)]
struct TableSlot {
    /// The index in [`Outline::tables`].
    table: usize,
    /// The index of the key within the table, or `None` for the table as a whole.
    key: Option<usize>,
}

impl TableSlot {
    /// Returns the slot of `table` as a whole, which precedes the slots of its keys.
    fn whole(table: usize) -> TableSlot {
        TableSlot { table, key: None }
    }
}

/// A key or value in the scenario document, together with the entity and table that contain it.
struct Token<'a> {
    span: Span,
    /// The index in [`Outline::entities`] of the innermost entity around the token.
    entity: Option<usize>,
    /// The key, or the value if it is a string.
    text: Option<&'a str>,
    slot: TableSlot,
    /// If the token is a key whose value is a table, the index of that table.
    value_table: Option<usize>,
}

/// A table of the document, or a wrapper around one entity.
struct OutlineTable<'a> {
    /// The strings in the table itself, excluding nested tables.
    strings: Vec<&'a str>,
    /// The position of the table within its enclosing table, if it has one.
    parent: Option<TableSlot>,
}

/// The structure of a document: its entities, and which entity each key and value belongs to.
#[derive(Default)]
struct Outline<'a> {
    setups: Vec<&'static dyn Setup>,
    entities: Vec<Entity<'a>>,
    /// The keys and values, sorted by location once the outline is complete.
    tokens: Vec<Token<'a>>,
    tables: Vec<OutlineTable<'a>>,
    /// The keys that have a structural error or an undefined name.
    faulty: SortedSet<TableSlot>,
    /// The scenario keys whose value is a table that defines further named entities, such as the
    /// key for a host's services.
    with_parts: Vec<&'static str>,
    /// The scenario keys whose value is a table keyed by the names of other entities. For example,
    /// a host's adapters are keyed by subnet name.
    with_references: Vec<&'static str>,
}

/// Converts a parsed scenario document to a plan, adding any errors to `out`. Errors that merely
/// follow from another error are omitted.
///
/// The plan is complete only if no error was added.
pub(crate) fn plan_of(
    plugins: &Plugins,
    root: &Table,
    opening_comment: Vec<String>,
    out: &mut Diagnostics,
    read_file: &ReadFile<'_>,
) -> Plan {
    let structural = out.len();
    let mut plan = lower(plugins, root, opening_comment, out, read_file);
    plan.vary = axes(plugins.vocabulary(), root, out).iter().map(Axis::plan).collect();
    drop_cascading_errors(plugins, root, structural, out);
    plan
}

/// Removes from `out` the errors that merely follow from other errors.
///
/// `structural` is the number of errors at the start of `out` that were found by validating the
/// document's structure. These errors are always kept.
fn drop_cascading_errors(
    plugins: &Plugins,
    root: &Table,
    structural: usize,
    out: &mut Diagnostics,
) {
    if out.len() < 2 || out.len() == structural {
        return;
    }
    let mut outline = Outline::read(plugins, root);
    // Undefined names, each with the locations where it is used.
    let mut undefined: SortedMap<&str, Vec<Span>> = SortedMap::new();
    // Any further error at the location of a malformed value is a consequence.
    let mut malformed_values = SortedSet::new();
    let mut visited = 0;
    out.retain(|diagnostic| {
        visited += 1;
        let is_structural = visited <= structural;
        if diagnostic.basis == Basis::Value {
            malformed_values.insert(diagnostic.span);
        } else if malformed_values.contains(&diagnostic.span) {
            return is_structural;
        }

        let Some(token) = outline.token_at(diagnostic.span) else { return true };
        let mut keep = is_structural || !outline.is_cascading(diagnostic, token);
        let Token { text, slot, entity, .. } = outline.tokens[token];
        let is_unknown_name = diagnostic.basis == Basis::Name;
        if keep
            && !is_structural
            && is_unknown_name
            && let Some(name) = text
        {
            let spans = undefined.entry(name).or_default();
            spans.push(diagnostic.span);
            // The first error stays, and is given the other locations below.
            keep = spans.len() == 1;
        }

        // Later errors may follow from this one, even if it is dropped.
        for enclosing in Vec::from_iter(outline.self_and_ancestors(entity)) {
            outline.mark_broken(enclosing);
        }
        if is_structural || is_unknown_name {
            outline.faulty.insert(slot);
        }
        keep
    });
    for spans in undefined.values() {
        out.repeat(spans);
    }
}

impl<'a> Outline<'a> {
    fn read(plugins: &Plugins, root: &'a Table) -> Outline<'a> {
        let vocabulary = plugins.vocabulary();
        let mut outline = Outline { setups: plugins.setups().collect(), ..Outline::default() };
        for key in ScenarioKeys::SPEC.all_keys(vocabulary) {
            if let Kind::Named(_, Kind::Table(spec)) = key.kind {
                outline.collect_named_keys(vocabulary, spec);
            }
        }

        for entry in &root.entries {
            // The entries under a misspelled `host` key are still treated as hosts.
            let key = ScenarioKeys::SPEC.find(vocabulary, &entry.key).map(|key| key.name);
            let key = key.or_else(|| meant_key(vocabulary, &entry.key, ScenarioKeys::SPEC));
            let kind = key.and_then(|key| entity_kind_of(plugins, key));
            let first_added = outline.entities.len();
            outline.add_top_level_entry(vocabulary, entry, kind);
            let is_misspelled = key != Some(&*entry.key);
            if is_misspelled {
                for entity in first_added..outline.entities.len() {
                    outline.mark_dependent_broken(entity);
                }
            }
        }

        // `token_at` uses a binary search.
        sort_by_key(&mut outline.tokens, |token| (token.span.source, token.span.start));
        outline
    }

    /// Adds a top-level entry. `kind` is the kind of the entities that it defines, if any.
    fn add_top_level_entry(
        &mut self,
        vocabulary: &Vocabulary,
        entry: &'a Entry,
        kind: Option<EntityKind>,
    ) {
        match (&entry.node.value, kind) {
            (Toml::Table(named), Some(kind)) => {
                for entry in &named.entries {
                    self.add_named_entity(kind, entry, None, None);
                }
            }
            (Toml::List(items), Some(kind)) => {
                for node in items {
                    let names = node.table().map(|table| labels(vocabulary, &entry.key, table));
                    let entity = self.add_entity(kind, names.unwrap_or_default(), node, None);
                    let slot = self.add_wrapper_table(None);
                    self.walk(node, Some(entity), slot);
                }
            }
            _ => {
                let span = entry.key_span;
                let slot = self.add_wrapper_table(None);
                self.tokens.push(Token { span, entity: None, text: None, slot, value_table: None });
                self.walk(&entry.node, None, slot);
            }
        }
    }

    /// Finds the scenario keys in `spec` whose value is a table indexed by name.
    ///
    /// A key is added to `with_parts` if each name introduces a nested table, and to
    /// `with_references` otherwise.
    fn collect_named_keys(&mut self, vocabulary: &Vocabulary, spec: &Spec) {
        for key in spec.all_keys(vocabulary) {
            match key.kind {
                Kind::Named(_, Kind::Table(part)) => {
                    self.with_parts.push(key.name);
                    self.collect_named_keys(vocabulary, part);
                }
                Kind::Named(..) | Kind::Either([Kind::Named(..), ..]) => {
                    self.with_references.push(key.name)
                }
                _ => {}
            }
        }
    }

    /// Adds a named entity and everything nested in it.
    fn add_named_entity(
        &mut self,
        kind: EntityKind,
        entry: &'a Entry,
        parent: Option<usize>,
        slot: Option<TableSlot>,
    ) {
        let mut names = vec![entry.key.clone()];
        let others =
            [HostKeys::COMPUTER, "name", HostKeys::ADDRESS].map(|key| entry.node.keys().text(key));
        names.extend(others.into_iter().flatten().map(str::to_string));
        let entity = self.add_entity(kind, names, &entry.node, parent);
        let slot = self.add_wrapper_table(slot);
        // Missing keys are reported at the table's name. `walk` gives the table the next index.
        let is_table = entry.node.table().is_some();
        self.tokens.push(Token {
            span: entry.key_span,
            entity: Some(entity),
            text: Some(&entry.key),
            slot: if is_table { TableSlot::whole(self.tables.len()) } else { slot },
            value_table: None,
        });
        self.walk(&entry.node, Some(entity), slot);
    }

    /// Wraps one entity in a synthetic table of its own, and returns the entity's position in that
    /// table.
    ///
    /// An error can suppress other errors in the same table. The wrapper keeps an error in one
    /// entity from suppressing errors in its siblings.
    fn add_wrapper_table(&mut self, parent: Option<TableSlot>) -> TableSlot {
        self.tables.push(OutlineTable { strings: Vec::new(), parent });
        TableSlot { table: self.tables.len() - 1, key: Some(0) }
    }

    /// Adds the entity that `node` defines, without its tokens, and returns the entity's index.
    fn add_entity(
        &mut self,
        kind: EntityKind,
        names: Vec<String>,
        node: &'a Item,
        parent: Option<usize>,
    ) -> usize {
        let mut references = Vec::new();
        for entry in &node.keys().entries {
            references.extend(entry.node.items().iter().filter_map(Item::text));
            if let Some(inner) = entry.node.table()
                && self.with_references.contains(&&*entry.key)
            {
                references.extend(inner.entries.iter().map(|entry| &*entry.key));
            }
        }
        self.entities.push(Entity { kind, parent, names, references, state: EntityState::Intact });
        self.entities.len() - 1
    }

    /// Adds the tokens of the value `node` at `slot`, and of everything nested in it.
    fn walk(&mut self, node: &'a Item, entity: Option<usize>, slot: TableSlot) {
        self.tokens.push(Token {
            span: node.span,
            entity,
            text: node.text(),
            slot,
            value_table: None,
        });
        match &node.value {
            Toml::Text(text) => self.tables[slot.table].strings.push(text),
            Toml::List(items) => {
                for node in items {
                    self.walk(node, entity, slot);
                }
            }
            Toml::Table(inner) => {
                let table = self.tables.len();
                self.tables.push(OutlineTable { strings: Vec::new(), parent: Some(slot) });
                for (key, entry) in inner.entries.iter().enumerate() {
                    self.walk_entry(entry, entity, TableSlot { table, key: Some(key) });
                }
            }
            _ => {}
        }
    }

    /// Adds the tokens of the key at `slot` and of its value.
    fn walk_entry(&mut self, entry: &'a Entry, entity: Option<usize>, slot: TableSlot) {
        let token =
            Token { span: entry.key_span, entity, text: Some(&entry.key), slot, value_table: None };
        let has_parts = entity.is_some_and(|entity| self.has_parts(entity, &entry.key));
        if has_parts && let Some(parts) = entry.node.table() {
            self.tokens.push(token);
            for part in &parts.entries {
                self.add_named_entity(EntityKind::Part, part, entity, Some(slot));
            }
        } else {
            // If the value is a table, `walk` gives it the next index.
            let value_table = entry.node.table().map(|_| self.tables.len());
            self.tokens.push(Token { value_table, ..token });
            self.walk(&entry.node, entity, slot);
        }
    }

    /// Returns `true` if the value of `key` in the entity at index `entity` is a table that defines
    /// further named entities. A slightly misspelled `key` is recognised too.
    fn has_parts(&self, entity: usize, key: &str) -> bool {
        use EntityKind::{Host, HostComposite, Part};
        matches!(self.entities[entity].kind, Host | HostComposite | Part)
            && nearest(key, self.with_parts.iter().copied()).is_some()
    }

    /// Returns the index of the key or value that `span` points at or into.
    fn token_at(&self, span: Span) -> Option<usize> {
        let start = (span.source, span.start);
        let after =
            self.tokens.partition_point(|token| (token.span.source, token.span.start) <= start);
        let last = after.checked_sub(1).filter(|&at| self.tokens[at].span.source == span.source)?;
        // The copies of a template's entry have their tokens at the same places.
        let is_copy = |&at: &usize| self.tokens[at].span.start == self.tokens[last].span.start;
        let mut copies = (0..=last).rev().take_while(is_copy);
        copies.find(|&at| self.tokens[at].span.member == span.member).or(Some(last))
    }

    /// Returns whether `diagnostic`, which points at `token`, may follow from an earlier error.
    fn is_cascading(&self, diagnostic: &Diagnostic, token: usize) -> bool {
        let Token { entity, text, slot, value_table, .. } = &self.tokens[token];
        let names_broken = |text: &&str| self.refers_to_broken(text, *entity);
        let has_broken_basis = match diagnostic.basis {
            // An undefined name is a root error, unless it may refer to a broken entity.
            Basis::Name => {
                return text
                    .is_some_and(|text| names_in(&self.setups, text).iter().any(names_broken));
            }
            Basis::Literal => return false,
            Basis::Scenario => self.is_any_broken(EntityKind::Host..=EntityKind::Workload),
            Basis::Faults => self.is_any_broken(EntityKind::Action..=EntityKind::Action),
            Basis::Network => self.is_any_broken(EntityKind::Subnet..=EntityKind::Link),
            Basis::Around => self.has_broken_dependency(*entity) || self.has_sibling_error(*slot),
            Basis::Nearby | Basis::Value => false,
        };

        // These errors also depend on whatever the neighbouring strings refer to.
        let table_names_broken = |table: usize| self.tables[table].strings.iter().any(names_broken);
        has_broken_basis
            || table_names_broken(slot.table)
            || value_table.is_some_and(table_names_broken)
    }

    fn is_any_broken(&self, kinds: RangeInclusive<EntityKind>) -> bool {
        self.entities.iter().any(|entity| entity.is_broken() && kinds.contains(&entity.kind))
    }

    /// Returns `true` if `entity` or an entity around it depends on a broken entity.
    fn has_broken_dependency(&self, entity: Option<usize>) -> bool {
        self.self_and_ancestors(entity)
            .any(|index| self.entities[index].state == EntityState::HasBrokenDependency)
    }

    /// Returns `true` if any table that encloses `slot` has an error that is unrelated to `slot`.
    /// Such an error is either in another key or is a missing required key.
    fn has_sibling_error(&self, slot: TableSlot) -> bool {
        let mut slots = std::iter::successors(Some(slot), |slot| self.tables[slot.table].parent);
        slots.any(|TableSlot { table, key }| {
            let same_table = TableSlot::whole(table)..TableSlot::whole(table + 1);
            self.faulty.range(same_table).any(|other| other.key != key)
        })
    }

    /// Returns an entity and its ancestors, innermost first.
    fn self_and_ancestors(&self, entity: Option<usize>) -> impl Iterator<Item = usize> {
        std::iter::successors(entity, |&entity| self.entities[entity].parent)
    }

    /// Returns `true` if `text` may refer to an entity that has an error or depends on an entity
    /// with an error.
    ///
    /// `referrer` is the entity in which `text` appears. That entity and the entities that enclose
    /// it are not considered.
    fn refers_to_broken(&self, text: &str, referrer: Option<usize>) -> bool {
        let encloses_text =
            |index: usize| self.self_and_ancestors(referrer).any(|outer| outer == index);
        self.entities.iter().enumerate().any(|(index, entity)| {
            let has_broken_parent = entity
                .parent
                .is_some_and(|parent| !encloses_text(parent) && self.entities[parent].is_broken());
            (entity.is_broken() || has_broken_parent)
                && !encloses_text(index)
                && entity.may_be_named_by(&self.setups, text)
        })
    }

    /// Marks `entity` as having an error, and with it every entity that depends on `entity`.
    fn mark_broken(&mut self, entity: usize) {
        if !self.entities[entity].is_broken() {
            self.entities[entity].state = EntityState::HasError;
            self.propagate_from(entity);
        }
    }

    /// Marks `entity`, and every entity that depends on it, as having a broken dependency.
    fn mark_dependent_broken(&mut self, entity: usize) {
        let was_broken = self.entities[entity].is_broken();
        self.entities[entity].state = EntityState::HasBrokenDependency;
        if !was_broken {
            self.propagate_from(entity);
        }
    }

    /// Marks the dependents of the entity `cause`. Call this only when `cause` stops being intact,
    /// so that the recursion ends even if parts refer to each other.
    fn propagate_from(&mut self, cause: usize) {
        let mut dependents = Vec::new();
        for (index, entity) in self.entities.iter().enumerate() {
            if index != cause
                && entity.state != EntityState::HasBrokenDependency
                && entity.may_depend_on(&self.setups, &self.entities[cause])
            {
                dependents.push(index);
            }
        }
        for dependent in dependents {
            self.mark_dependent_broken(dependent);
        }
    }
}

impl Entity<'_> {
    fn is_broken(&self) -> bool {
        self.state != EntityState::Intact
    }

    /// Returns `true` if this entity may refer to `other`. An entity depends only on entities of
    /// earlier kinds, except that parts can depend on each other.
    fn may_depend_on(&self, setups: &[&dyn Setup], other: &Entity<'_>) -> bool {
        let are_parts = self.kind == EntityKind::Part && other.kind == EntityKind::Part;
        (self.kind > other.kind || are_parts)
            && self.references.iter().any(|text| other.may_be_named_by(setups, text))
    }

    /// Returns `true` if `text` may refer to this entity, either directly or as one of a set of
    /// entities, such as `hosts` or `wins-*`.
    fn may_be_named_by(&self, setups: &[&dyn Setup], text: &str) -> bool {
        let text = text.trim();
        match text {
            "hosts" | "clients" => {
                return matches!(self.kind, EntityKind::Host | EntityKind::HostComposite);
            }
            "heal" => return self.kind == EntityKind::Action,
            _ => {}
        }
        if setups.iter().any(|setup| setup.may_refer_to(text, self.kind)) {
            return true;
        }
        let is_called = |word: &str| self.names.iter().any(|name| may_mean(word, name));
        // Handle forms such as `one of wins-*`, `owner-of files`, `heal of the cut` and
        // `mars/files/disk`.
        let rest = text.rsplit_once(" of ").or(text.split_once(' ')).map(|(_, rest)| rest);
        let is_in_dotted_name = || self.names.iter().any(|name| has_part(text, &slug(name)));
        is_called(text)
            || rest.is_some_and(is_called)
            || rest.unwrap_or(text).split('/').any(is_called)
            || (text.contains('.') && is_in_dotted_name())
    }
}

/// Returns the kind of the entities that the top-level key `key` defines, if it defines any.
fn entity_kind_of(plugins: &Plugins, key: &str) -> Option<EntityKind> {
    match ENTITY_TABLES.iter().find(|(name, _)| *name == key) {
        Some(&(_, kind)) => Some(kind),
        None => plugins.setups().find_map(|setup| setup.entity_kind_of(key)),
    }
}

/// Returns the parts of `text` that must be the names of entities.
///
/// For text of the form `ROLE of A` or `ROLE of A on B`, where `ROLE` is a role that a protocol
/// defines, the parts are `A` and `B`. Any other text is a single name.
fn names_in<'a>(setups: &[&dyn Setup], text: &'a str) -> Vec<&'a str> {
    let is_role = |word| setups.iter().any(|setup| setup.may_refer_to(word, EntityKind::Host));
    match text.split_once(" of ") {
        Some((role, names)) if is_role(role) => names.split(" on ").collect(),
        _ => vec![text],
    }
}

/// Returns the labels by which other parts of the scenario may refer to the fault or step in
/// `table`.
///
/// The result includes any explicit label, even under a misspelled key, and the default label that
/// is derived from the table's contents.
fn labels(vocabulary: &Vocabulary, top_level_key: &str, table: &Table) -> Vec<String> {
    let derived = if top_level_key == ScenarioKeys::STEP {
        default_step_label(table)
    } else {
        default_label(vocabulary, table)
    };
    let is_label = |key: &str| nearest(key, ["label", "name", "title"].into_iter()).is_some();
    let written = table.entries.iter().filter(|entry| is_label(&entry.key));
    written.filter_map(|entry| entry.node.text().map(str::to_string)).chain([derived]).collect()
}

/// Returns `true` if the reference `word` could refer to an entity called `name`.
///
/// `word` may contain a `*` wildcard, and either argument may contain a placeholder in braces.
/// Where an exact match cannot be determined, only the text before the first wildcard or
/// placeholder is compared.
fn may_mean(word: &str, name: &str) -> bool {
    let fixed_prefix = |text: &str| text.find(['*', '{']).map(|at| text[..at].to_lowercase());
    let without_suffix = word.split_once('#').map_or(word, |(base, _)| base).to_lowercase();
    match (fixed_prefix(word), fixed_prefix(name)) {
        (None, None) => without_suffix == name.to_lowercase(),
        (Some(_), None) if !word.contains('{') => matches(word, name),
        (Some(word), None) => name.to_lowercase().starts_with(&word),
        (None, Some(name)) => without_suffix.starts_with(&name),
        (Some(word), Some(name)) => word.starts_with(&name) || name.starts_with(&word),
    }
}

/// Returns `true` if a dotted name, such as a metric's, has the component `part`.
fn has_part(text: &str, part: &str) -> bool {
    if part.is_empty() {
        return false;
    }
    text.match_indices(part).any(|(start, _)| {
        let before = &text[..start];
        let after = &text[start + part.len()..];
        (before.is_empty() || before.ends_with('.')) && (after.is_empty() || after.starts_with('.'))
    })
}
