//! How things are at a moment, as tables of texts.

/// What a table is called, and its columns behind the first, which is the host.
pub type StateHead = (&'static str, &'static [&'static str]);

/// One kind of thing that hosts have: records, leases, queues.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct StateTable {
    /// Its title and columns.
    pub head: StateHead,
    /// Each with its host first.
    pub rows: Vec<Vec<String>>,
}

/// The tables that have any rows.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct StateTables {
    /// In the order in which they were begun.
    pub tables: Vec<StateTable>,
    /// Whose rows come next.
    pub host: String,
}

impl StateTables {
    /// Adds a row.
    pub fn row(&mut self, head: StateHead, cells: &[&dyn ToString]) {
        debug_assert_eq!(head.1.len(), cells.len(), "{}", head.0);
        let row = [self.host.clone()]
            .into_iter()
            .chain(cells.iter().map(|cell| cell.to_string()))
            .collect();
        match self.tables.iter_mut().find(|table| table.head.0 == head.0) {
            Some(table) => table.rows.push(row),
            None => self.tables.push(StateTable { head, rows: vec![row] }),
        }
    }
}
