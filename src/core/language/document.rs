//! A TOML document that keeps the source location of every key and value, in file order.

use super::diagnose::{Diagnostic, Diagnostics};
use std::ops::Range;
use toml::Spanned;
use toml::de::{DeTable, DeValue};
use toml_writer::{ToTomlKey, ToTomlValue, TomlKeyBuilder, TomlStringBuilder};
use winstorm_base::parse::ParseError;
use winstorm_base::{SortedMap, sort_by_key};

pub use super::sources::Span;

/// A TOML value with its source location.
#[derive(Clone, Debug)]
pub struct Item {
    /// The location of the value.
    pub span: Span,
    /// The parsed value.
    pub value: Toml,
}

/// A TOML value. Floats and dates are represented only by the name of their type.
#[derive(Clone, Debug)]
pub enum Toml {
    /// A TOML string.
    Text(String),
    /// An integer, or `None` if it does not fit in an `i64`.
    Integer(Option<i64>),
    /// A float or a date, which the language does not support. Holds the type's name for error
    /// messages.
    Other(&'static str),
    /// A TOML boolean.
    Switch(bool),
    /// A TOML array.
    List(Vec<Item>),
    /// A standard or inline TOML table.
    Table(Table),
}

/// A TOML table that preserves the order of its entries.
#[derive(Clone, Debug, Default)]
pub struct Table {
    /// The entries in file order.
    pub entries: Vec<Entry>,
}

/// A key-value pair of a [`Table`].
#[derive(Clone, Debug)]
pub struct Entry {
    /// The key, without quotes.
    pub key: String,
    /// The location of the key.
    pub key_span: Span,
    /// The value, with its location.
    pub node: Item,
}

static EMPTY: Table = Table { entries: Vec::new() };

impl Default for &Table {
    fn default() -> Self {
        &EMPTY
    }
}

impl Item {
    /// Returns the value as a table, or an empty table if it has another type.
    pub fn keys(&self) -> &Table {
        self.table().unwrap_or(&EMPTY)
    }
    /// Returns the value of `key` if this item is a table. Otherwise, returns the item itself,
    /// because a plain value is shorthand for `{ key = value }`.
    pub fn or_key(&self, key: &str) -> Option<&Item> {
        self.table().map_or(Some(self), |table| table.get(key))
    }
    /// Parses the value with `read`. Returns `None` if the value is not a string or is invalid.
    pub fn parse<T>(&self, read: impl Fn(&str) -> Result<T, ParseError>) -> Option<T> {
        read(self.text()?).ok()
    }
    /// Returns the value as a string, if it is one.
    pub fn text(&self) -> Option<&str> {
        if let Toml::Text(text) = &self.value { Some(text) } else { None }
    }
    /// Returns the location that diagnostics about the whole item point to: its first key, if any.
    pub fn start(&self) -> Span {
        self.keys().entries.first().map_or(self.span, |entry| entry.key_span)
    }
    /// Returns the value as a table, if it is one.
    pub fn table(&self) -> Option<&Table> {
        if let Toml::Table(table) = &self.value { Some(table) } else { None }
    }
    /// Returns the items of a list, or any other value as a one-element slice.
    pub fn items(&self) -> &[Item] {
        if let Toml::List(items) = &self.value { items } else { std::slice::from_ref(self) }
    }
    /// Like [`Item::items`], but mutable.
    pub fn items_mut(&mut self) -> &mut [Item] {
        match self {
            Item { value: Toml::List(items), .. } => items,
            single => std::slice::from_mut(single),
        }
    }
    /// Sets the location of the value, and of all keys and values in it, to `span`.
    pub fn relocate(&mut self, span: Span) {
        self.span = span;
        match &mut self.value {
            Toml::List(items) => {
                for item in items {
                    item.relocate(span);
                }
            }
            Toml::Table(table) => {
                for entry in &mut table.entries {
                    entry.key_span = span;
                    entry.node.relocate(span);
                }
            }
            _ => {}
        }
    }
    /// Returns whether `test` accepts any string in the value, including the keys of its tables.
    pub fn any_text(&self, test: &mut dyn FnMut(&str) -> bool) -> bool {
        match &self.value {
            Toml::Text(text) => test(text),
            Toml::List(items) => items.iter().any(|item| item.any_text(test)),
            Toml::Table(table) => {
                table.entries.iter().any(|entry| test(&entry.key) || entry.node.any_text(test))
            }
            _ => false,
        }
    }
    /// Returns the name of the value's type for messages, such as "an array".
    pub fn type_name(&self) -> &'static str {
        match &self.value {
            Toml::Text(_) => "a string",
            Toml::Integer(_) => "an integer",
            Toml::Other(name) => name,
            Toml::Switch(_) => "a boolean",
            Toml::List(_) => "an array",
            Toml::Table(_) => "a table",
        }
    }
}

/// Parses a file's text. Syntax errors are added to `diagnostics`, and whatever could be recovered
/// is returned.
pub fn parse(text: &str, diagnostics: &mut Diagnostics) -> Table {
    parse_source(0, text, diagnostics)
}

/// Removes a byte order mark and converts CRLF to LF, so that neither affects the plan.
pub fn with_unix_lines(text: &str) -> String {
    text.strip_prefix('\u{feff}').unwrap_or(text).replace("\r\n", "\n")
}

/// Like [`parse`], for the text of source number `source`.
pub fn parse_source(source: u32, text: &str, diagnostics: &mut Diagnostics) -> Table {
    let (table, errors) = DeTable::parse_recoverable(text);
    for error in errors {
        let range = error.span().unwrap_or(0..0);
        let span = span_of(source, range);
        let message = error.message().lines().next().unwrap_or("syntax error").to_string();
        let special =
            text.get(span.start as usize..).is_some_and(|rest| rest.starts_with(['{', '*']));
        diagnostics.add(match message.as_str() {
            "duplicate key" => {
                Diagnostic::new(span, "this key is defined twice").hint("merge the two definitions")
            }
            _ if message.starts_with("string values must be quoted") => {
                Diagnostic::new(span, "strings must be quoted")
                    .hint("write \"office\" or \"1h\", with quotes")
            }
            _ if special => Diagnostic::new(span, "a name that contains `{` or `*` must be quoted")
                .hint("write [host.\"client-{1..20}\"]"),
            _ => Diagnostic::new(span, format!("invalid TOML: {message}")),
        });
    }
    convert_table(&|range| span_of(source, range), table.get_ref())
}

/// Formats a value for an override, omitting the quotes of a string if that does not change its
/// meaning.
pub fn bare_value(node: &Item) -> String {
    match &node.value {
        Toml::Text(text)
            if matches!(&override_value(0, 0, text).value, Toml::Text(same) if same == text)
                && !text.is_empty()
                && !text.contains([',', '"', '[', '{']) =>
        {
            text.clone()
        }
        _ => write_value(node),
    }
}

/// Formats a value as single-line TOML.
pub fn write_value(node: &Item) -> String {
    match &node.value {
        Toml::Text(text) => basic_string(text),
        Toml::Integer(Some(n)) => n.to_string(),
        Toml::Integer(None) => "?".to_string(),
        Toml::Other(name) => (*name).to_string(),
        Toml::Switch(on) => on.to_string(),
        Toml::List(items) => {
            format!("[{}]", Vec::from_iter(items.iter().map(write_value)).join(", "))
        }
        Toml::Table(table) => {
            let entry = |e: &Entry| format!("{} = {}", basic_string(&e.key), write_value(&e.node));
            format!("{{ {} }}", Vec::from_iter(table.entries.iter().map(entry)).join(", "))
        }
    }
}

/// Formats a TOML key, quoting it if necessary.
pub fn quoted_key(key: &str) -> String {
    TomlKeyBuilder::new(key).as_unquoted().map_or_else(|| quoted(key), |bare| bare.to_toml_key())
}

/// Returns `true` if `text` can be written as a single-quoted TOML literal string.
pub fn is_literal(text: &str) -> bool {
    !text.contains(|c: char| c == '\'' || c.is_control())
}

/// Formats `text` as a single-line TOML string, in single quotes if that avoids escapes.
pub fn quoted(text: &str) -> String {
    match TomlStringBuilder::new(text).as_literal() {
        Some(literal) if text.contains(['\\', '"']) && is_literal(text) => literal.to_toml_value(),
        _ => basic_string(text),
    }
}

/// Formats `items` as a TOML array of strings.
pub fn quoted_list(items: impl IntoIterator<Item = impl ToString>) -> String {
    let items = Vec::from_iter(items.into_iter().map(|item| quoted(&item.to_string())));
    format!("[{}]", items.join(", "))
}

/// Formats `text` as a TOML string in double quotes.
fn basic_string(text: &str) -> String {
    TomlStringBuilder::new(text).as_basic().to_toml_value()
}

/// Parses the value of override number `n`, which starts at byte `offset` of that override.
pub fn override_value(n: u32, offset: usize, value: &str) -> Item {
    let whole = span_of(n, offset..offset + value.len());
    // A bare word is a string, so `--set link.wan.delay=30ms` needs no quotes.
    let place = |range: Range<usize>| span_of(n, offset + range.start..offset + range.end);
    let parsed = DeValue::parse(value).ok().map(|parsed| convert(&place, &parsed).value);
    let parsed = parsed.filter(|parsed| !matches!(parsed, Toml::Other(_)));
    Item { span: whole, value: parsed.unwrap_or_else(|| Toml::Text(value.to_string())) }
}

/// Returns the span of a byte range in override number `source`, or in the file if `source` is 0.
pub fn span_of(source: u32, range: Range<usize>) -> Span {
    let clip = |n: usize| u32::try_from(n).unwrap_or(u32::MAX);
    Span { source, start: clip(range.start), end: clip(range.end), member: 0 }
}

fn convert(place: &dyn Fn(Range<usize>) -> Span, read: &Spanned<DeValue<'_>>) -> Item {
    let value = match read.get_ref() {
        DeValue::String(text) => Toml::Text(text.to_string()),
        DeValue::Integer(n) => {
            let digits = n.as_str().replace('_', "");
            Toml::Integer(i64::from_str_radix(&digits, n.radix()).ok())
        }
        DeValue::Float(_) => Toml::Other("a float"),
        DeValue::Boolean(on) => Toml::Switch(*on),
        DeValue::Datetime(_) => Toml::Other("a date or time without quotes"),
        DeValue::Array(items) => Toml::List(items.iter().map(|i| convert(place, i)).collect()),
        DeValue::Table(table) => Toml::Table(convert_table(place, table)),
    };
    Item { span: place(read.span()), value }
}

fn convert_table(place: &dyn Fn(Range<usize>) -> Span, table: &DeTable<'_>) -> Table {
    let mut entries = Vec::from_iter(table.iter().map(|(key, value)| Entry {
        key: key.get_ref().to_string(),
        key_span: place(key.span()),
        node: convert(place, value),
    }));
    sort_by_key(&mut entries, |e| e.key_span.start);
    Table { entries }
}

impl Table {
    /// Returns `key` with its value, if it is present.
    pub fn entry(&self, key: &str) -> Option<&Entry> {
        self.entries.iter().find(|entry| entry.key == key)
    }
    /// Returns the location of `key` itself, if it is present.
    pub fn key_span(&self, key: &str) -> Option<Span> {
        self.entries.iter().find(|entry| entry.key == key).map(|entry| entry.key_span)
    }
    /// Returns the nested table at `key`, or an empty table if there is none.
    pub fn inner(&self, key: &str) -> &Table {
        self.get(key).map_or(&EMPTY, Item::keys)
    }
    /// Returns the nested table at `key` mutably, if there is one.
    pub fn inner_mut(&mut self, key: &str) -> Option<&mut Table> {
        let entry = self.entries.iter_mut().find(|entry| entry.key == key)?;
        if let Toml::Table(table) = &mut entry.node.value { Some(table) } else { None }
    }
    /// Returns the location of the value of `key`, or the default span if it is absent.
    pub fn span(&self, key: &str) -> Span {
        self.span_or(key, Span::default())
    }
    /// Returns the location of the value of `key`, or `other` if it is absent.
    pub fn span_or(&self, key: &str, other: Span) -> Span {
        self.get(key).map_or(other, |node| node.span)
    }
    /// Returns the location of the first key, which diagnostics about the whole table point to.
    pub fn start(&self) -> Span {
        self.entries.first().map(|entry| entry.key_span).unwrap_or_default()
    }
    /// Returns the value of `key` mutably, first inserting `new` at `span` if the key is absent.
    pub fn or_insert(&mut self, key: &str, span: Span, new: Toml) -> &mut Item {
        let place = self.entries.iter().position(|entry| entry.key == key).unwrap_or_else(|| {
            let node = Item { span, value: new };
            self.entries.push(Entry { key: key.to_string(), key_span: span, node });
            self.entries.len() - 1
        });
        &mut self.entries[place].node
    }
    /// Removes the entry `key` and returns it.
    pub fn remove(&mut self, key: &str) -> Option<Entry> {
        let index = self.entries.iter().position(|entry| entry.key == key)?;
        Some(self.entries.remove(index))
    }
    /// Merges `later` into this table. Nested tables are merged, and other values are replaced.
    pub fn merge(&mut self, later: Table) {
        let places =
            SortedMap::from_iter(self.entries.iter().map(|entry| entry.key.as_str()).zip(0..));
        let places =
            Vec::from_iter(later.entries.iter().map(|entry| places.get(&*entry.key).copied()));
        for (entry, place) in later.entries.into_iter().zip(places) {
            let Some(old) = place.map(|place: usize| &mut self.entries[place]) else {
                self.entries.push(entry);
                continue;
            };
            match (&mut old.node.value, entry.node.value) {
                (Toml::Table(old), Toml::Table(new)) => old.merge(new),
                // `wins = true` is shorthand for an empty table.
                (Toml::Table(_), Toml::Switch(true)) => {}
                (_, value) => {
                    (old.key_span, old.node) =
                        (entry.key_span, Item { span: entry.node.span, value });
                }
            }
        }
    }
    /// Returns the value of `key`, if it is present.
    pub fn get(&self, key: &str) -> Option<&Item> {
        self.entries.iter().find(|e| e.key == key).map(|e| &e.node)
    }
    /// Returns the value of `key` if it is a string.
    pub fn text(&self, key: &str) -> Option<&str> {
        self.get(key)?.text()
    }
    /// Returns the items of the list at `key`. A single value counts as one item, and an absent key
    /// as none.
    pub fn items(&self, key: &str) -> &[Item] {
        self.get(key).map_or(&[], Item::items)
    }
}

/// Creates a synthetic string node that represents part of a value in the file.
pub fn text_node(text: &str, span: Span) -> Item {
    Item { span, value: Toml::Text(text.to_string()) }
}
