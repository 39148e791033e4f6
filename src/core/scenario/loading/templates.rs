//! Turns the document that a user wrote into the one that is checked and lowered: replaces the
//! placeholders, and writes out the templates whose members differ.
//!
//! The result is what the user could have written by hand, so both give the same runs. A template
//! of subnets, routers, links or workloads becomes an entry for each member. A host template can
//! have a million members, so it becomes an entry for each value of its first pair of braces, and
//! only if its keys need that: `pc-{1..3}-{1..500}` becomes `pc-1-{1..500}` and two more.
//!
//! Overrides are applied to the written document, so that they reach every member whatever the
//! values of `let` become.

use super::cascading_errors::plan_of;
use super::expansion_limits::{check_expansion, memory_of, too_much_text};
use super::normalize::Normalizer;
use crate::lower::{ReadFile, count_too_high, override_keys};
use crate::plan::scenario_plan::Plan;
use crate::plugin::list::Plugins;
use std::borrow::Cow;
use std::cmp::Reverse;
use std::net::Ipv4Addr;
use winstorm_base::{SortedMap, sort_by_key};
use winstorm_language::Keys;
use winstorm_language::diagnose::{Diagnostic, Diagnostics};
use winstorm_language::document::{Entry, Item, Span, Table, Toml};
use winstorm_language::expand::{self, TEXT_BYTES_MAX, covers, expand_first, size};
use winstorm_language::paths::spell_out_subnet;
use winstorm_language::placeholders::{
    Definitions, MEMBER_NAMES, Member, PlaceholderError, is_name, mentions,
};
use winstorm_language::tables::{HostKeys, ScenarioKeys, plugin_keys};
use winstorm_language::templates::{TEMPLATE_TABLES, TemplateIndex};
use winstorm_language::values::address;

/// The maximum number of entries that the templates of a scenario are written out as.
const COPIES_MAX: usize = 10_000;
/// The top-level keys whose strings are definitions, changes to the written document, or quotations from
/// imported files.
const KEPT_AS_WRITTEN: [&str; 5] = [
    ScenarioKeys::DEFINITIONS,
    ScenarioKeys::IMPACT,
    ScenarioKeys::VARY,
    ScenarioKeys::SMALL,
    ScenarioKeys::KB,
];
/// Keeps `{n}` for the code that reads the key, which then replaces it by itself.
const UNCHANGED: Member<'_> = Member { n: "{n}", previous: "{previous}", next: "{next}" };

/// A document without placeholders that is within the limits on expansion.
pub(crate) struct Expanded<'a> {
    /// The document, which is borrowed if there was nothing to replace.
    pub root: Cow<'a, Table>,
    /// The value of `n` for each [`Span::member`] from 1.
    members: Vec<String>,
}

impl<'a> Expanded<'a> {
    /// Expands the normalized document `written`, or adds errors to `out` and returns `None`.
    pub(crate) fn of(plugins: &Plugins, written: &'a Table, out: &mut Diagnostics) -> Option<Self> {
        let mut expanded = Expanded { root: Cow::Borrowed(written), members: Vec::new() };
        let errors = out.len();
        if written.entries.iter().any(needs_expansion) {
            check_definitions(written, out);
            let definitions = Definitions::of(written);
            let mut expander =
                Expander { plugins, definitions, members: Vec::new(), bytes: 0, out };
            let mut root = expander.document(written);
            expanded.members = expander.members;
            Normalizer { plugins, out }.document(&mut root);
            expanded.root = Cow::Owned(root);
        }
        if out.len() == errors {
            match check_expansion(plugins, &expanded.root) {
                Ok(()) => return Some(expanded),
                Err(error) => out.add(error),
            }
        }
        expanded.name_members(out);
        None
    }

    /// Converts the document to a plan, which is complete only if `out` has no errors afterwards.
    pub(crate) fn plan(
        &self,
        plugins: &Plugins,
        opening_comment: Vec<String>,
        out: &mut Diagnostics,
        read_file: &ReadFile<'_>,
    ) -> Plan {
        let plan = plan_of(plugins, &self.root, opening_comment, out, read_file);
        self.name_members(out);
        plan
    }

    /// Returns the document, unless it is the written one.
    pub(crate) fn into_changed(self) -> Option<Table> {
        if let Cow::Owned(root) = self.root { Some(root) } else { None }
    }

    /// Reports what is wrong in a template only for the first member that has the error.
    pub(crate) fn name_members(&self, out: &mut Diagnostics) {
        out.name_members(&self.members);
    }
}

/// Returns `false` if the top-level `entry` certainly stays as it is.
fn needs_expansion(entry: &Entry) -> bool {
    let has_templates = entry.key != ScenarioKeys::HOST
        && TEMPLATE_TABLES.contains(&&*entry.key)
        && entry.node.keys().entries.iter().any(|entry| entry.key.contains(['{', '}']));
    has_templates
        || entry.key == ScenarioKeys::DEFINITIONS
        || Definitions::default().depends_on_member(&entry.node)
}

/// Reports the names in `let` that nothing can refer to, or does.
fn check_definitions(written: &Table, out: &mut Diagnostics) {
    for Entry { key: name, key_span, .. } in &written.inner(ScenarioKeys::DEFINITIONS).entries {
        let is_used_in = |entry: &Entry| entry.node.any_text(&mut |text| mentions(text, name));
        if !is_name(name) || MEMBER_NAMES.contains(&&**name) {
            let hint = "use letters, digits and `_`; `n`, `previous` and `next` are taken";
            out.refuse(*key_span, format!("`{name}` cannot be defined"), hint);
        } else if !written.entries.iter().any(is_used_in) {
            let warning = Diagnostic::new(*key_span, format!("`{name}` has no effect"));
            out.warn(warning.hint(format!("no string contains {{{name}}}")));
        }
    }
}

struct Expander<'a> {
    plugins: &'a Plugins,
    definitions: Definitions,
    /// The value of `n` in each copy of an entry so far.
    members: Vec<String>,
    /// The approximate size of the copies and replaced strings so far.
    bytes: usize,
    out: &'a mut Diagnostics,
}

/// The surroundings of a string.
#[derive(Copy, Clone, Default)]
struct Context<'a> {
    member: Option<Member<'a>>,
    /// The value for [`Span::member`].
    number: u32,
    /// The names just beyond the ends of a host template that no host has.
    missing_neighbors: &'a [String],
    is_in_array: bool,
}

/// A template that is being written out.
struct Template<'a> {
    /// The top-level key of the table that has the template.
    section: &'a str,
    /// The values of the first pair of braces in the name.
    values: Vec<String>,
    missing_neighbors: Vec<String>,
    /// The entries written so far, and for each the index in `values`.
    copies: Table,
    indices: Vec<usize>,
}

impl Expander<'_> {
    fn document(&mut self, written: &Table) -> Table {
        let mut root = written.clone();
        for Entry { key, node, .. } in &mut root.entries {
            match &mut node.value {
                _ if KEPT_AS_WRITTEN.contains(&&**key) => {}
                Toml::Table(table) if TEMPLATE_TABLES.contains(&&**key) => {
                    *table = self.section(key, std::mem::take(table));
                }
                _ => drop(self.fill(node, Context::default())),
            }
        }
        root
    }

    /// Expands the entries of `written`, which is the top-level table `section`.
    fn section(&mut self, section: &str, written: Table) -> Table {
        let table = self.with_filled_names(section, written);
        let index = TemplateIndex::of(&table);
        // Each entry that defines members, with the entries that override some of them.
        let mut families = SortedMap::<usize, Vec<&Entry>>::new();
        let mut outermost = Vec::new();
        for (position, entry) in table.entries.iter().enumerate() {
            outermost.push(index.lineage(Some(position)).last().unwrap_or(position));
            families.entry(outermost[position]).or_default().push(entry);
        }
        families.retain(|&template, family| {
            table.entries[template].key.contains('{')
                && (section != ScenarioKeys::HOST || family.iter().any(|host| self.differs(host)))
        });

        let mut expanded = Table::default();
        for (position, entry) in table.entries.iter().enumerate() {
            let template = outermost[position];
            match families.get(&template) {
                None => {
                    let member = table.entries[template].key.contains('{').then_some(UNCHANGED);
                    let mut entry = entry.clone();
                    self.fill(&mut entry.node, Context { member, ..Context::default() });
                    expanded.entries.push(entry);
                }
                Some(family) if position == template => {
                    let mut overrides = family.clone();
                    overrides.retain(|other| other.key != entry.key);
                    expanded.entries.extend(self.write_out(section, &table, entry, overrides));
                }
                Some(_) => {}
            }
        }
        expanded
    }

    /// Replaces the placeholders in the names of the entries, and leaves out those without members.
    fn with_filled_names(&mut self, section: &str, written: Table) -> Table {
        let mut table = Table::default();
        let mut positions = SortedMap::new();
        for mut entry in written.entries {
            let is_computed = matches!(self.definitions.fill_name(&entry.key), Ok(Cow::Owned(_)));
            match self.definitions.fill_name(&entry.key) {
                Ok(name) => entry.key = name.into_owned(),
                Err(PlaceholderError::EmptyRange(_)) => continue,
                Err(error) => {
                    self.refuse(entry.key_span, &error);
                    continue;
                }
            }
            if let Err(error) = expand_first(&entry.key, 1) {
                let message = format!("invalid template `{}`", entry.key);
                self.out.refuse(entry.key_span, message, error.why);
                continue;
            }
            // For three sites, `wins-{1..3}` overrides all of `wins-{1..sites}`, wherever it stands.
            let own = (table.entries.len(), is_computed);
            let (position, was_computed) = *positions.entry(entry.key.clone()).or_insert(own);
            let Some(earlier) = table.entries.get_mut(position) else {
                table.entries.push(entry);
                continue;
            };
            if is_computed && !was_computed {
                std::mem::swap(earlier, &mut entry);
            }
            self.merge(section, &mut earlier.node, entry.node);
        }
        table
    }

    /// Returns whether the members of the entry `host` need entries of their own.
    fn differs(&self, host: &Entry) -> bool {
        host.node.keys().entries.iter().any(|Entry { key, node, .. }| {
            if key == HostKeys::COMPUTER || plugin_keys::HOST_NAMES.contains(&&**key) {
                node.any_text(&mut |text| self.definitions.needs_member(&text.replace("{n}", "")))
            } else {
                self.definitions.depends_on_member(node)
            }
        })
    }

    /// Returns the entries that replace the template `entry` of `table` and its `overrides`.
    fn write_out(
        &mut self,
        section: &str,
        table: &Table,
        entry: &Entry,
        mut overrides: Vec<&Entry>,
    ) -> Vec<Entry> {
        let mut entry = entry.clone();
        let is_host = section == ScenarioKeys::HOST;
        let all = size(&entry.key).expect("the template is valid");
        let mut left = if is_host { self.take_count(&mut entry, all) } else { all };
        let (prefix, mut values, suffix) = split_first_braces(&entry.key).expect("it has braces");
        let per_value = all / values.len();
        values.truncate(left.div_ceil(per_value));
        let mut missing_neighbors = Vec::new();
        for (end, step) in [(values.first(), -1), (values.last(), 1)] {
            if let Some(Ok(end)) = end.map(|end| end.parse::<u32>()) {
                missing_neighbors.push(format!("{prefix}{}{suffix}", i64::from(end) + step));
            }
        }
        let others = || table.entries.iter().filter(|other| other.key != entry.key);
        missing_neighbors.retain(|name| is_host && !others().any(|other| covers(&other.key, name)));
        let (copies, indices) = Default::default();
        let mut template = Template { section, values, missing_neighbors, copies, indices };

        for index in 0..template.values.len() {
            let key = format!("{prefix}{}{suffix}", template.values[index]);
            for key in if is_host { vec![key] } else { names_of(&key) } {
                let Some(mut copy) = self.copy(&template, &entry, key, index, index * per_value)
                else {
                    return Vec::new();
                };
                if let (true, Toml::Table(keys)) = (left < per_value, &mut copy.node.value) {
                    keys.or_insert(
                        HostKeys::COUNT,
                        copy.key_span,
                        Toml::Integer(Some(left as i64)),
                    );
                }
                template.copies.entries.push(copy);
                template.indices.push(index);
            }
            left = left.saturating_sub(per_value);
        }
        // The innermost override is applied last, and wins.
        sort_by_key(&mut overrides, |other| Reverse(size(&other.key)));
        self.apply_overrides(&mut template, &overrides);
        template.copies.entries
    }

    /// Removes a `count` that limits the whole template `entry`, which has `all` hosts, and returns the
    /// number of hosts to create. A `count` that depends on `n` limits each copy, and stays.
    fn take_count(&mut self, entry: &mut Entry, all: usize) -> usize {
        let Toml::Table(keys) = &mut entry.node.value else { return all };
        if let Some(written) = keys.entries.iter_mut().find(|entry| entry.key == HostKeys::COUNT)
            && !self.definitions.depends_on_member(&written.node)
        {
            self.fill(&mut written.node, Context::default());
        }
        // The checker reports an invalid `count`.
        let Some(count) = HostKeys::read(keys).count.value else { return all };
        if count > all {
            self.out.add(count_too_high(&entry.key, all, keys.span(HostKeys::COUNT)));
        }
        keys.remove(HostKeys::COUNT);
        count.min(all)
    }

    /// Cuts each of `overrides` into pieces that lie within one copy of `template`. A piece is merged into
    /// an entry that has the same name, and otherwise becomes an override of the copy.
    fn apply_overrides(&mut self, template: &mut Template<'_>, overrides: &[&Entry]) {
        let copies = TemplateIndex::of(&template.copies);
        let names = template.copies.entries.iter().map(|entry| entry.key.clone());
        let mut positions = SortedMap::from_iter(names.zip(0..));
        for entry in overrides {
            let mut pending = vec![entry.key.clone()];
            let mut done = 0;
            while let Some(key) = pending.pop() {
                let same = positions.get(&key).copied();
                let Some(within) = same.or_else(|| copies.enclosing(&key)) else {
                    if let Some((prefix, values, suffix)) = split_first_braces(&key) {
                        pending.extend(values.iter().rev().map(|n| format!("{prefix}{n}{suffix}")));
                    }
                    continue;
                };
                let index = template.indices[within];
                let Some(piece) = self.copy(template, entry, key, index, done) else { return };
                done += size(&piece.key).unwrap_or(0);
                if let Some(same) = same {
                    self.merge(
                        template.section,
                        &mut template.copies.entries[same].node,
                        piece.node,
                    );
                } else {
                    positions.insert(piece.key.clone(), template.indices.len());
                    template.copies.entries.push(piece);
                    template.indices.push(index);
                }
            }
            if done == 0 {
                let warning =
                    Diagnostic::new(entry.key_span, format!("`{}` has no effect", entry.key));
                self.out.warn(warning.hint("the template's `count` excludes these hosts"));
            }
        }
    }

    /// Returns a copy of `entry` called `key`, for the value at `index` in `template`. `before` is the
    /// number of the entry's members in earlier copies. Returns `None` at a limit.
    fn copy(
        &mut self,
        template: &Template<'_>,
        entry: &Entry,
        key: String,
        index: usize,
        before: usize,
    ) -> Option<Entry> {
        let values = &template.values;
        let at = |offset: usize| &*values[(index + offset) % values.len()];
        self.members.push(at(0).into());
        if self.members.len() == COPIES_MAX + 1 {
            let message = format!("templates can have at most {COPIES_MAX} members that differ");
            let hint = "for many hosts at few sites, write \"pc-{1..10}-{1..5000}\"";
            self.out.refuse(entry.key_span, message, hint);
        }
        if self.members.len() > COPIES_MAX {
            return None;
        }
        self.spend(memory_of(&entry.node) + key.len(), entry.key_span)?;
        let context = Context {
            member: Some(Member { n: at(0), previous: at(values.len() - 1), next: at(1) }),
            number: self.members.len() as u32,
            missing_neighbors: &template.missing_neighbors,
            is_in_array: false,
        };
        let mut node = entry.node.clone();
        if let (ScenarioKeys::HOST, Toml::Table(keys)) = (template.section, &mut node.value) {
            for Entry { key, node, .. } in &mut keys.entries {
                if key == HostKeys::ADDRESS || key == HostKeys::ALSO_ON {
                    self.skip_addresses(node, key == HostKeys::ADDRESS, before);
                }
            }
        }
        self.fill(&mut node, context);
        Some(Entry { key, key_span: Span { member: context.number, ..entry.key_span }, node })
    }

    /// Advances the fixed addresses in `node` by `hosts`, because a template's hosts get consecutive ones.
    fn skip_addresses(&mut self, node: &mut Item, is_address: bool, hosts: usize) {
        if self.definitions.depends_on_member(node) && node.table().is_none() {
            return;
        }
        match &mut node.value {
            Toml::Table(by_subnet) => {
                for entry in &mut by_subnet.entries {
                    if !self.definitions.needs_member(&entry.key) {
                        self.skip_addresses(&mut entry.node, true, hosts);
                    }
                }
            }
            Toml::List(_) if is_address => {
                let message = "members that differ cannot share an array of addresses";
                self.out.refuse(node.span, message, "write one address, such as \"10.{n}.0.10\"");
            }
            Toml::Text(text) if is_address => {
                let first = self.definitions.fill(text, None).ok();
                if let Some(first) = first.and_then(|first| address(&first).ok()) {
                    *text =
                        Ipv4Addr::from(first.to_bits().saturating_add(hosts as u32)).to_string();
                }
            }
            _ => {}
        }
    }

    /// Replaces the placeholders in `node`. Returns `false` if it stands for nothing, in which case the
    /// array around it leaves it out.
    fn fill(&mut self, node: &mut Item, context: Context<'_>) -> bool {
        node.span.member = context.number;
        match &mut node.value {
            Toml::List(items) => {
                items.retain_mut(|item| self.fill(item, Context { is_in_array: true, ..context }));
                true
            }
            Toml::Table(table) => {
                let mut exists = true;
                for Entry { key, key_span, node } in &mut table.entries {
                    key_span.member = context.number;
                    self.fill_text(key, *key_span, Context { is_in_array: false, ..context });
                    if key == plugin_keys::CREATE_SHARES {
                        self.fill(node, Context { member: Some(UNCHANGED), ..context });
                    } else {
                        exists &= self.fill(node, context);
                    }
                }
                exists
            }
            Toml::Text(text) => {
                // `count = "{sites}"` is a number, but `on = "{n}"` is a name.
                let inner = text.strip_prefix('{').and_then(|text| text.strip_suffix('}'));
                let may_be_number = inner
                    .is_some_and(|inner| !inner.contains('{') && !MEMBER_NAMES.contains(&inner));
                let exists = self.fill_text(text, node.span, context);
                if let (true, Ok(number)) = (may_be_number, text.parse()) {
                    node.value = Toml::Integer(Some(number));
                }
                exists
            }
            _ => true,
        }
    }

    /// Like [`Expander::fill`], for the key or string `text` at `span`.
    fn fill_text(&mut self, text: &mut String, span: Span, context: Context<'_>) -> bool {
        if self.bytes > TEXT_BYTES_MAX {
            return true;
        }
        match self.definitions.fill(text, context.member) {
            Ok(Cow::Borrowed(_)) => {}
            Ok(Cow::Owned(filled)) => {
                self.spend(filled.len(), span);
                *text = filled;
                return !(context.is_in_array && context.missing_neighbors.contains(text));
            }
            Err(PlaceholderError::EmptyRange(_)) if context.is_in_array => return false,
            // A script or a configuration file may have a `{n}` of its own.
            Err(PlaceholderError::OutsideTemplate(_)) if text.contains('\n') => {}
            Err(error) => self.refuse(span, &error),
        }
        true
    }

    /// Counts `bytes` toward the limit on text. Returns `None` beyond it.
    fn spend(&mut self, bytes: usize, span: Span) -> Option<()> {
        let was_within = self.bytes <= TEXT_BYTES_MAX;
        self.bytes = self.bytes.saturating_add(bytes);
        if was_within && self.bytes > TEXT_BYTES_MAX {
            self.out.add(too_much_text(span));
        }
        (self.bytes <= TEXT_BYTES_MAX).then_some(())
    }

    fn refuse(&mut self, span: Span, error: &PlaceholderError) {
        let mut diagnostic = Diagnostic::new(span, error.to_string());
        if matches!(error, PlaceholderError::OutsideTemplate(_)) {
            diagnostic = diagnostic.hint("this is not in an entry such as [link.\"wan-{1..6}\"]");
        }
        self.out.add(diagnostic);
    }

    /// Applies the override `own` to the entry `base` of the top-level table `section`.
    fn merge(&self, section: &str, base: &mut Item, mut own: Item) {
        if section == ScenarioKeys::SUBNET {
            spell_out_subnet(base);
            spell_out_subnet(&mut own);
        }
        match (&mut base.value, own.value) {
            (Toml::Table(keys), Toml::Table(own)) => override_keys(self.plugins, keys, own),
            (_, value) => *base = Item { span: own.span, value },
        }
    }
}

/// Splits the valid template `key` into the text before its first pair of braces, the values in
/// them, and the text after them. Returns `None` for a plain name.
fn split_first_braces(key: &str) -> Option<(&str, Vec<String>, &str)> {
    let (open, close) = (key.find('{')?, key.find('}')?);
    Some((&key[..open], names_of(&key[open..=close]), &key[close + 1..]))
}

fn names_of(template: &str) -> Vec<String> {
    let members = expand::expand(template).expect("the template is valid");
    members.into_iter().map(|member| member.name).collect()
}
