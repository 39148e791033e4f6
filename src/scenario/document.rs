//! A TOML document with places: every key and value knows where it stands, in the order of the file.

use super::diagnose::{Mistake, Mistakes};
use super::values::Unfit;
use std::ops::Range;
use toml::Spanned;
use toml::de::{DeTable, DeValue};

pub use super::types::Span;

/// A value and where it stands.
#[derive(Clone, Debug)]
pub struct Item {
    /// Where.
    pub span: Span,
    /// What.
    pub value: Toml,
}

/// A TOML value. Numbers stay text where that is all anybody needs.
#[derive(Clone, Debug)]
pub enum Toml {
    /// A string.
    Text(String),
    /// An integer, if it fits 64 bits.
    Integer(Option<i64>),
    /// A float or a date: no part of the language, kept to say so.
    Other(&'static str),
    /// A switch.
    Switch(bool),
    /// A list.
    List(Vec<Item>),
    /// A table.
    Table(Table),
}

/// A table, entries in the order of the file.
#[derive(Clone, Debug, Default)]
pub struct Table {
    /// Its entries.
    pub entries: Vec<Entry>,
}

/// One entry of a table.
#[derive(Clone, Debug)]
pub struct Entry {
    /// Its key.
    pub key: String,
    /// Where the key stands.
    pub key_span: Span,
    /// Its value.
    pub node: Item,
}

static EMPTY: Table = Table { entries: Vec::new() };

impl Item {
    /// The table; an empty one for any other value.
    pub fn keys(&self) -> &Table {
        self.table().unwrap_or(&EMPTY)
    }
    /// The value of the one key that may also stand alone, in place of its table.
    pub fn or_key(&self, key: &str) -> Option<&Item> {
        self.table().map_or(Some(self), |table| table.get(key))
    }
    /// The text, if it is one.
    pub fn text(&self) -> Option<&str> {
        if let Toml::Text(text) = &self.value { Some(text) } else { None }
    }
    /// The table, if it is one.
    pub fn table(&self) -> Option<&Table> {
        if let Toml::Table(table) = &self.value { Some(table) } else { None }
    }
    /// The list, or the one value as a list of one.
    pub fn items(&self) -> &[Item] {
        if let Toml::List(items) = &self.value { items } else { std::slice::from_ref(self) }
    }
    /// What it is, in words.
    pub fn type_name(&self) -> &'static str {
        match &self.value {
            Toml::Text(_) => "a text",
            Toml::Integer(_) => "a number",
            Toml::Other(name) => name,
            Toml::Switch(_) => "a switch (true or false)",
            Toml::List(_) => "a list",
            Toml::Table(_) => "a table",
        }
    }
}

/// Reads a file's text. Mistakes of TOML itself go to `mistakes`; what could be read comes back.
pub fn parse(text: &str, mistakes: &mut Mistakes) -> Table {
    let (table, errors) = DeTable::parse_recoverable(text);
    for error in errors {
        let range = error.span().unwrap_or(0..0);
        let span = span_of(0, range);
        let message = error.message().lines().next().unwrap_or("not TOML").to_string();
        let special =
            text.get(span.start as usize..).is_some_and(|rest| rest.starts_with(['{', '*']));
        mistakes.add(match message.as_str() {
            "duplicate key" => Mistake::new(span, "this is given twice")
                .hint("a key and a [table] stand once in a file: put both together"),
            _ if message.starts_with("string values must be quoted") => {
                Mistake::new(span, "a text stands in quotes")
                    .hint("write it as \"office\" or \"1h\"")
            }
            _ if special => Mistake::new(span, "a name with such characters stands in quotes")
                .hint("write [host.\"desk-{1..20}\"]"),
            _ => Mistake::new(span, format!("this is not TOML: {message}")),
        });
    }
    convert_table(&|range| span_of(0, range), table.get_ref())
}

/// A value as an override writes it: a text without its quotes where that means the same.
pub fn bare_value(node: &Item) -> String {
    match &node.value {
        Toml::Text(text)
            if matches!(&override_value(0, 0, text).value, Toml::Text(same) if same == text)
                && !text.contains([',', '"', '[', '{']) =>
        {
            text.clone()
        }
        _ => write_value(node),
    }
}

/// How a value is written in TOML, on one line.
pub fn write_value(node: &Item) -> String {
    match &node.value {
        Toml::Text(text) => format!("{:?}", text),
        Toml::Integer(Some(n)) => n.to_string(),
        Toml::Integer(None) => "?".to_string(),
        Toml::Other(name) => (*name).to_string(),
        Toml::Switch(on) => on.to_string(),
        Toml::List(items) => {
            let items: Vec<String> = items.iter().map(write_value).collect();
            format!("[{}]", items.join(", "))
        }
        Toml::Table(table) => {
            let entries: Vec<String> = table
                .entries
                .iter()
                .map(|e| format!("{:?} = {}", e.key, write_value(&e.node)))
                .collect();
            format!("{{ {} }}", entries.join(", "))
        }
    }
}

/// A key as TOML writes it.
pub fn quoted_key(key: &str) -> String {
    let is_bare = key.chars().all(|c| c.is_ascii_alphanumeric() || "-_".contains(c));
    if is_bare && !key.is_empty() { key.to_string() } else { quoted(key) }
}

/// Whether a text can stand between apostrophes.
pub fn is_literal(text: &str) -> bool {
    !text.contains(|c: char| c == '\'' || c.is_control())
}

/// A text as TOML writes it.
pub fn quoted(text: &str) -> String {
    match text.contains(['\\', '"']) && is_literal(text) {
        true => format!("'{text}'"),
        // A string of JSON is one of TOML, but for the one control character that JSON lets stand.
        false => serde_json::Value::from(text).to_string().replace('\x7f', "\\u007f"),
    }
}

/// The value of an override, which begins at `offset` of the n-th.
pub fn override_value(n: u32, offset: usize, value: &str) -> Item {
    let whole = span_of(n, offset..offset + value.len());
    // A bare word is a text: --set link.wan.delay=30ms needs no quotes.
    let place = |range: Range<usize>| span_of(n, offset + range.start..offset + range.end);
    let parsed = DeValue::parse(value).ok().map(|parsed| convert(&place, &parsed).value);
    let parsed = parsed.filter(|parsed| !matches!(parsed, Toml::Other(_)));
    Item { span: whole, value: parsed.unwrap_or_else(|| Toml::Text(value.to_string())) }
}

/// A stretch of the n-th override, or of the file for 0.
pub fn span_of(source: u32, range: Range<usize>) -> Span {
    let clip = |n: usize| u32::try_from(n).unwrap_or(u32::MAX);
    Span { source, start: clip(range.start), end: clip(range.end) }
}

fn convert(place: &dyn Fn(Range<usize>) -> Span, read: &Spanned<DeValue<'_>>) -> Item {
    let value = match read.get_ref() {
        DeValue::String(text) => Toml::Text(text.to_string()),
        DeValue::Integer(n) => {
            let digits = n.as_str().replace('_', "");
            Toml::Integer(i64::from_str_radix(&digits, n.radix()).ok())
        }
        DeValue::Float(_) => Toml::Other("a decimal number"),
        DeValue::Boolean(on) => Toml::Switch(*on),
        DeValue::Datetime(_) => Toml::Other("a date"),
        DeValue::Array(items) => Toml::List(items.iter().map(|i| convert(place, i)).collect()),
        DeValue::Table(table) => Toml::Table(convert_table(place, table)),
    };
    Item { span: place(read.span()), value }
}

fn convert_table(place: &dyn Fn(Range<usize>) -> Span, table: &DeTable<'_>) -> Table {
    let mut entries: Vec<Entry> = table
        .iter()
        .map(|(key, value)| Entry {
            key: key.get_ref().to_string(),
            key_span: place(key.span()),
            node: convert(place, value),
        })
        .collect();
    entries.sort_by_key(|e| e.key_span.start);
    Table { entries }
}

impl Table {
    /// Where a key of this table stands.
    pub fn key_span(&self, key: &str) -> Option<Span> {
        self.entries.iter().find(|entry| entry.key == key).map(|entry| entry.key_span)
    }
    /// The table below a key; an empty one if there is none.
    pub fn inner(&self, key: &str) -> &Table {
        self.get(key).map_or(&EMPTY, Item::keys)
    }
    /// Where the value of a key stands.
    pub fn span(&self, key: &str) -> Span {
        self.span_or(key, Span::default())
    }
    /// The same, or another place if it is not there.
    pub fn span_or(&self, key: &str, other: Span) -> Span {
        self.get(key).map_or(other, |node| node.span)
    }
    /// Where to point when all of it is meant: at its first key.
    pub fn start(&self) -> Span {
        self.entries.first().map(|entry| entry.key_span).unwrap_or_default()
    }
    /// The value of a key, to be changed; if it is not there, it comes at `span` as `new`.
    pub(super) fn or_insert(&mut self, key: &str, span: Span, new: Toml) -> &mut Item {
        let place = self.entries.iter().position(|entry| entry.key == key).unwrap_or_else(|| {
            let node = Item { span, value: new };
            self.entries.push(Entry { key: key.to_string(), key_span: span, node });
            self.entries.len() - 1
        });
        &mut self.entries[place].node
    }
    /// Whether a switch is on that is off by default.
    pub fn is_on(&self, key: &str) -> bool {
        self.switch(key) == Some(true)
    }
    /// The value of a key.
    pub fn get(&self, key: &str) -> Option<&Item> {
        self.entries.iter().find(|e| e.key == key).map(|e| &e.node)
    }
    /// A text turned into a value; absent if it is not there or not valid.
    pub fn parse<T>(&self, key: &str, read: impl Fn(&str) -> Result<T, Unfit>) -> Option<T> {
        read(self.get(key)?.text()?).ok()
    }
    /// What is read of a key that may be missing. The outer `None`: it has a mistake.
    pub fn optional<T>(
        &self,
        key: &str,
        read: impl FnOnce(&Item) -> Option<T>,
    ) -> Option<Option<T>> {
        self.get(key).map_or(Some(None), |node| read(node).map(Some))
    }
    /// A whole number.
    pub fn count(&self, key: &str) -> Option<u64> {
        match self.get(key)?.value {
            Toml::Integer(Some(n)) => u64::try_from(n).ok(),
            _ => None,
        }
    }
    /// A switch.
    pub fn switch(&self, key: &str) -> Option<bool> {
        match self.get(key)?.value {
            Toml::Switch(on) => Some(on),
            _ => None,
        }
    }
    /// A text.
    pub fn text(&self, key: &str) -> Option<&str> {
        self.get(key)?.text()
    }
    /// The items of a list, or the one value; nothing if it is not there.
    pub fn items(&self, key: &str) -> &[Item] {
        self.get(key).map_or(&[], Item::items)
    }
}

/// A node that is not in the file but stands for a part of one that is.
pub fn text_node(text: &str, span: Span) -> Item {
    Item { span, value: Toml::Text(text.to_string()) }
}
