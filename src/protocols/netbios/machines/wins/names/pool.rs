//! The pool in which all servers of a simulation store their records.
//!
//! A replica differs from its original only in its time stamp, so one copy serves all servers. The
//! pool stores an owner's consecutive versions side by side in a *row*, and each cell of a row is
//! written once. Pulls read and store records in version order, so they access memory sequentially,
//! and lock the pool once per row. A row is freed when no table uses any of its records.

use crate::machines::wins::members::Members;
use crate::machines::wins::record::{Member, NameRecord, Owner};
use std::borrow::Cow;
use std::num::NonZeroU8;
use std::sync::{Arc, Mutex, OnceLock, PoisonError, Weak};
use winstorm_base::{SortedMap, WallTime};

/// The number of versions in a row. Longer rows would waste more memory, because a single record
/// keeps its whole row allocated.
const VERSIONS_PER_ROW: u64 = 32;

type Row = [OnceLock<NameRecord>];
/// An owner, and a version divided by [`VERSIONS_PER_ROW`].
type RowKey = (Owner, u64);

/// A pool of records, keyed by owner and version, shared by all tables that hold a clone of it.
#[derive(Clone, Debug, Default)]
pub struct RecordPool(Arc<Mutex<PooledRows>>);

#[derive(Debug, Default)]
struct PooledRows {
    rows: SortedMap<RowKey, Weak<Row>>,
    /// The number of rows that remained after unused rows were last removed from the pool.
    kept: usize,
}

/// The records that one table has in a [`RecordPool`].
#[derive(Clone, Debug)]
pub(super) struct SharedRecords {
    pool: RecordPool,
    /// The rows that the table uses. A row may appear more than once.
    rows: Vec<Option<UsedRow>>,
    /// The indexes of the empty entries in `rows`.
    free: Vec<u32>,
    /// The key and the index in `rows` of the row that was last taken from the pool.
    latest: Option<(RowKey, u32)>,
}

#[derive(Clone, Debug)]
struct UsedRow {
    cells: Arc<Row>,
    /// The number of handles that refer to this entry, plus one if it is the latest row.
    users: u32,
}

/// A 16-byte reference to a record in [`SharedRecords`].
#[derive(Clone, Debug)]
pub(super) struct RecordHandle {
    row: u32,
    /// The position in the row, counted from 1 so that an optional handle is no larger.
    cell: NonZeroU8,
    /// The record's expiry time in this table.
    stamp: WallTime,
}

impl SharedRecords {
    pub(super) fn new(pool: &RecordPool) -> SharedRecords {
        SharedRecords { pool: pool.clone(), rows: Vec::new(), free: Vec::new(), latest: None }
    }

    /// Returns the record as it was stored.
    #[inline]
    pub(super) fn get(&self, handle: &RecordHandle) -> Cow<'_, NameRecord> {
        match self.unstamped(handle) {
            record if record.stamp == handle.stamp => Cow::Borrowed(record),
            record => Cow::Owned(restamped(record, handle.stamp)),
        }
    }

    /// Returns the record without copying it. Its time stamps may be those of another table.
    #[inline]
    pub(super) fn unstamped(&self, handle: &RecordHandle) -> &NameRecord {
        let cell = &self.cells(handle.row)[usize::from(handle.cell.get() - 1)];
        cell.get().expect("a handle refers to a filled cell")
    }

    /// Stores `record`. If the pool holds a record that differs only in its time stamp, that record
    /// is used instead.
    #[inline]
    pub(super) fn insert(&mut self, record: NameRecord) -> RecordHandle {
        let stamp = record.stamp;
        // Member lists are rare but often queried, and restamping one would allocate on every
        // lookup.
        if record.members.len() > 1 {
            return self.insert_private(record);
        }
        let key = (record.owner, record.version.0 / VERSIONS_PER_ROW);
        let row = match self.latest {
            Some((latest, row)) if latest == key => row,
            _ => self.take_row(key),
        };
        let place = (record.version.0 % VERSIONS_PER_ROW) as u8;
        let cell = &self.cells(row)[usize::from(place)];
        let rejected = match cell.get() {
            Some(known) => (!can_share(known, &record)).then_some(record),
            None => cell.set(record).err(),
        };
        if let Some(record) = rejected {
            return self.insert_private(record);
        }
        self.row_mut(row).users += 1;
        RecordHandle { row, cell: NonZeroU8::MIN.saturating_add(place), stamp }
    }

    /// Replaces the record of `handle` with `new`, and returns the old record.
    pub(super) fn replace(&mut self, handle: &mut RecordHandle, new: NameRecord) -> NameRecord {
        if can_share(self.unstamped(handle), &new) {
            let old = self.get(handle).into_owned();
            handle.stamp = new.stamp;
            return old;
        }
        let old = std::mem::replace(handle, self.insert(new));
        self.remove(old)
    }

    /// Removes and returns a record.
    pub(super) fn remove(&mut self, handle: RecordHandle) -> NameRecord {
        let record = self.get(&handle).into_owned();
        self.release(handle.row);
        record
    }

    /// Stores `record` in a row of its own, which is not in the pool.
    fn insert_private(&mut self, record: NameRecord) -> RecordHandle {
        let stamp = record.stamp;
        let row = self.add_row(Arc::new([OnceLock::from(record)]));
        RecordHandle { row, cell: NonZeroU8::MIN, stamp }
    }

    /// Makes the pool's row with `key` the latest row, and returns its index.
    fn take_row(&mut self, key: RowKey) -> u32 {
        let row = self.add_row(self.pool.row(key));
        if let Some((_, previous)) = self.latest.replace((key, row)) {
            self.release(previous);
        }
        row
    }

    /// Adds a row with one user, and returns its index.
    fn add_row(&mut self, cells: Arc<Row>) -> u32 {
        let row = self.free.pop().unwrap_or_else(|| {
            self.rows.push(None);
            self.rows.len() as u32 - 1
        });
        self.rows[row as usize] = Some(UsedRow { cells, users: 1 });
        row
    }

    fn release(&mut self, row: u32) {
        let used = self.row_mut(row);
        used.users -= 1;
        if used.users == 0 {
            self.rows[row as usize] = None;
            self.free.push(row);
        }
    }

    #[inline]
    fn cells(&self, row: u32) -> &Row {
        &self.rows[row as usize].as_ref().expect("a row with users is kept").cells
    }

    #[inline]
    fn row_mut(&mut self, row: u32) -> &mut UsedRow {
        self.rows[row as usize].as_mut().expect("a row with users is kept")
    }
}

impl RecordPool {
    /// Returns the row with `key`, which is new if no table uses it.
    fn row(&self, key: RowKey) -> Arc<Row> {
        // A panic elsewhere cannot leave the pool inconsistent, so poisoning is ignored.
        let mut pool = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(row) = pool.rows.get(&key).and_then(Weak::upgrade) {
            return row;
        }
        if pool.rows.len() > 2 * pool.kept {
            pool.rows.retain(|_, row| row.strong_count() > 0);
            pool.kept = pool.rows.len();
        }
        let row = Arc::from_iter((0..VERSIONS_PER_ROW).map(|_| OnceLock::new()));
        pool.rows.insert(key, Arc::downgrade(&row));
        row
    }
}

/// Returns `record` with `stamp` in place of its own time stamp and that of its only member.
#[inline]
fn restamped(record: &NameRecord, stamp: WallTime) -> NameRecord {
    let members = match record.members[..] {
        [] => Members::none(),
        [member] => Members::one(Member { stamp, ..member }),
        _ => unreachable!("a record with several members is not shared"),
    };
    NameRecord { scope: record.scope.clone(), stamp, members, ..*record }
}

/// Returns `true` if a handle to `shared` with the time stamp of `record` yields `record`.
#[inline]
fn can_share(shared: &NameRecord, record: &NameRecord) -> bool {
    // No field is omitted, so that a new one cannot be forgotten here.
    let NameRecord {
        name,
        ref scope,
        kind,
        state,
        origin,
        node_type,
        owner,
        version,
        stamp,
        ref members,
    } = *shared;
    let has_members = match (&members[..], &record.members[..]) {
        ([], []) => true,
        ([old], [new]) if stamp == record.stamp => old == new,
        ([old], [new]) => Member { stamp: record.stamp, ..*old } == *new,
        _ => false,
    };
    has_members
        && (owner, version, name, scope)
            == (record.owner, record.version, record.name, &record.scope)
        && (kind, state, origin, node_type)
            == (record.kind, record.state, record.origin, record.node_type)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::machines::wins::tests::unique_record;

    #[test]
    fn replicas_share_one_record_and_unused_rows_are_freed() {
        let pool = RecordPool::default();
        let mut tables = [(); 2].map(|()| SharedRecords::new(&pool));
        for version in 0..10_000 {
            let record = unique_record("PC", version);
            let replica = tables[1].insert(restamped(&record, WallTime(9)));
            let original = tables[0].insert(restamped(&record, WallTime(5)));
            assert!(std::ptr::eq(tables[0].unstamped(&original), tables[1].unstamped(&replica)));
            assert_eq!(tables[0].remove(original).stamp, WallTime(5));
            assert_eq!(tables[1].remove(replica).stamp, WallTime(9));
        }
        assert!(pool.0.lock().expect("no panic").rows.len() <= 3);
        assert!(tables.iter().all(|table| table.rows.len() <= 2));
        assert_eq!(size_of::<Option<RecordHandle>>(), 16);
    }
}
