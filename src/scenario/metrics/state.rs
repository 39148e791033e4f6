//! Snapshots of host state, as tables of text.

/// A table's title and its column headings, excluding the first column, which is always the host.
pub type StateTableHeader = (&'static str, &'static [&'static str]);

/// A table of one kind of host state, such as records, leases or queues.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct StateTable {
    /// The table's title and column headings.
    pub head: StateTableHeader,
    /// The rows, each starting with the host's name.
    pub rows: Vec<Vec<String>>,
}

/// A collection of non-empty state tables, built row by row.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct StateTables {
    /// The tables, in order of creation.
    pub tables: Vec<StateTable>,
    /// The name of the host to which new rows are attributed.
    pub host: String,
}

impl StateTables {
    /// Adds a row for the current host to the table `head`, creating the table if necessary.
    ///
    /// # Panics
    ///
    /// Panics unless there is one cell for each column heading.
    pub fn row(&mut self, head: StateTableHeader, cells: &[&dyn ToString]) {
        assert_eq!(head.1.len(), cells.len(), "{}", head.0);
        let cells = cells.iter().map(|cell| cell.to_string());
        let row = [self.host.clone()].into_iter().chain(cells).collect();
        match self.tables.iter_mut().find(|table| table.head.0 == head.0) {
            Some(table) => table.rows.push(row),
            None => self.tables.push(StateTable { head, rows: vec![row] }),
        }
    }
}
