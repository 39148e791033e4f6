//! Dispatches entries to the readers of their keywords, whichever plugin registered them.

use super::PlanBuilder;
use crate::plugin::keyword::{Keyword, KeywordReader, KeywordSelector};
use winstorm_language::document::{Entry, Table, Toml, write_value};

impl PlanBuilder<'_> {
    /// Finds the first entry of `table` whose key is a keyword, and reads that entry. `of` selects
    /// which category of keywords to look for.
    pub(super) fn read_first_keyword<T>(
        &mut self,
        table: &Table,
        of: KeywordSelector<T>,
    ) -> Option<T> {
        let (entry, keyword) =
            table.entries.iter().find_map(|entry| Some((entry, self.find_keyword(entry, of)?)))?;
        if matches!(entry.node.value, Toml::Switch(false)) {
            let message = format!("`{}` cannot be `false`", entry.key);
            self.out.refuse_literal(entry.node.span, message, "write `true`, or remove the key");
            return None;
        }
        self.read_keyword(keyword, entry)
    }

    pub(super) fn find_keyword<T>(
        &self,
        entry: &Entry,
        of: KeywordSelector<T>,
    ) -> Option<&'static Keyword<T>> {
        self.plugins.keywords(of).find(|keyword| keyword.key.name == entry.key)
    }

    pub(super) fn read_keyword<T>(&mut self, keyword: &Keyword<T>, entry: &Entry) -> Option<T> {
        // The lowered value holds closures, which cannot be compared, so hash the source instead.
        self.source_digest
            .fold_bytes(format!("{} = {}", entry.key, write_value(&entry.node)).as_bytes());
        match keyword.read {
            KeywordReader::Entry(read) => read(self, entry),
            KeywordReader::Table(read) => read(self, entry.node.table()?),
        }
    }
}
