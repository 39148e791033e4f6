//! A value that remembers where it was written.

use crate::document::{Entry, Item, Span, Table};

/// The value of a key, with the locations that a diagnostic about it can point to.
#[derive(Copy, Clone, Debug)]
pub struct Spanned<'a, T> {
    /// The value, as a field of the type `T` would have it.
    pub value: T,
    /// The name of the key.
    pub name: &'static str,
    /// The key and its value as they are written, or `None` if the table lacks the key.
    pub entry: Option<&'a Entry>,
}

impl<'a, T> Spanned<'a, T> {
    /// Adds the location of the key `name` in `table` to `value`.
    pub fn new(table: &'a Table, name: &'static str, value: T) -> Self {
        Spanned { value, name, entry: table.entry(name) }
    }

    /// Returns `true` if the table has the key, even if its value is invalid.
    pub fn is_present(&self) -> bool {
        self.entry.is_some()
    }

    /// Returns the value as it is written, if the table has the key.
    pub fn item(&self) -> Option<&'a Item> {
        Some(&self.entry?.node)
    }

    /// Returns the location of the key itself, if the table has it.
    pub fn key_span(&self) -> Option<Span> {
        Some(self.entry?.key_span)
    }

    /// Returns the location of the value, or the start of the file if the table lacks the key.
    pub fn span(&self) -> Span {
        self.span_or(Span::default())
    }

    /// Returns the location of the value, or `other` if the table lacks the key.
    pub fn span_or(&self, other: Span) -> Span {
        match self.entry {
            Some(entry) => entry.node.span,
            None => other,
        }
    }
}
