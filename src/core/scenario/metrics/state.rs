//! Snapshots of host state as text: tables of all state, and the entries for a single name.

use winstorm_base::{SimTime, SortedMap};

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
        let (title, headings) = head;
        assert_eq!(headings.len(), cells.len(), "{title}");
        let cells = cells.iter().map(|cell| cell.to_string());
        let row = [self.host.clone()].into_iter().chain(cells).collect();
        match self.tables.iter_mut().find(|StateTable { head: (known, _), .. }| *known == title) {
            Some(table) => table.rows.push(row),
            None => self.tables.push(StateTable { head, rows: vec![row] }),
        }
    }
}

/// The entry for a name in one table or cache of a host.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct NameEntry {
    /// The table or cache, such as `DNS cache`.
    pub place: &'static str,
    /// The name as that table spells it. Together with `place`, it identifies the entry on its
    /// host.
    pub name: String,
    /// The content of the entry. Every change of this text is a line of the name's history, so the
    /// text must not depend on the current time.
    pub state: String,
    /// The time at which the entry lapses without any event, as a cached answer does.
    pub expires: Option<SimTime>,
    /// Whether `place` is a cache.
    pub is_cached: bool,
}

/// The entries that a host has for one name.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct NameEntries {
    /// The entries. Those that have expired are ignored.
    pub entries: Vec<NameEntry>,
    /// The places that cannot be read because their service is not running. An entry that vanishes
    /// from such a place is reported as unavailable, and not as removed.
    pub stopped: Vec<&'static str>,
    /// For a server whose records should equal those of its peers: what such servers are called,
    /// in the plural, and the answer that this one has for each name.
    pub replica: Option<(&'static str, SortedMap<String, String>)>,
    /// The places whose content has changed since the reader last reported them. This is an
    /// alternative to `entries` for places that are costly to read or that outlast the host.
    pub updates: Vec<PlaceUpdate>,
}

/// The whole content of a place, which is valid until the next update of that place.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct PlaceUpdate {
    /// The name of the host or shared disk that holds the place; see [`NameChange::host`].
    pub holder: String,
    /// The place, such as `registry`.
    pub place: &'static str,
    /// The [state](NameEntry::state) of each entry by its name, or `None` if the holder is down.
    pub entries: Option<SortedMap<String, String>>,
}

impl NameEntries {
    /// Adds an entry; see [`NameEntry`] for the meaning of the arguments.
    pub fn add(
        &mut self,
        place: &'static str,
        name: impl ToString,
        state: String,
        expires: Option<SimTime>,
    ) {
        let name = name.to_string();
        self.entries.push(NameEntry { place, name, state, expires, is_cached: false });
    }

    /// Like [`NameEntries::add`], for a `place` that is a cache.
    pub fn add_cached(
        &mut self,
        place: &'static str,
        name: impl ToString,
        state: String,
        expires: Option<SimTime>,
    ) {
        let name = name.to_string();
        self.entries.push(NameEntry { place, name, state, expires, is_cached: true });
    }
}

/// A change to an entry, which is a line in the history of a name.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct NameChange {
    /// The time of the change.
    pub at: SimTime,
    /// The name of the host or shared disk on which the entry changed.
    pub host: String,
    /// The kind of change.
    pub kind: NameChangeKind,
    /// The entry after the change or, if the entry has ended, before it.
    pub entry: NameEntry,
}

impl NameChange {
    /// The name of an entry that is only a note on why a place has no other entries.
    pub const NOTE: &str = "(note)";

    /// Returns `true` if a note has ended because entries have appeared. These have changes of
    /// their own, so a list of changes leaves this one out.
    pub fn is_end_of_note(&self) -> bool {
        self.kind == NameChangeKind::Removed && self.entry.name == NameChange::NOTE
    }
}

/// The way in which an entry for a name changed.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum NameChangeKind {
    /// The entry appeared, or its content changed.
    Set,
    /// The entry was deleted.
    Removed,
    /// The entry reached its expiry time.
    Expired,
    /// The host stopped.
    HostDown,
    /// The service that keeps the entry stopped.
    ServiceStopped,
}
