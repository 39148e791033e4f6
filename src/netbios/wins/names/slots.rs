//! Record storage for a name table: private numbered slots, or a pool shared by all servers in a
//! simulation.
//!
//! A replica differs from its original only in its time stamp. Servers that share a [`RecordPool`]
//! therefore store only a pointer and a time stamp per record: 16 bytes instead of 80.
//!
//! Guarantee: a table returns exactly what was stored in it, regardless of what other tables do.
//! The two kinds of storage differ only in memory use.

use crate::wins::members::Members;
use crate::wins::record::{Member, NameRecord, Owner, VersionId};
use std::borrow::Cow;
use std::sync::{Arc, Mutex, PoisonError, Weak};
use winstorm_base::{SortedMap, WallTime, prefetch_at};
use winstorm_wire::{NetbiosName, ScopeId};

/// The number of slots allocated together. Allocating in chunks lets the table grow by at most 80
/// KB at a time, without moving its existing records.
const SLOTS_PER_CHUNK: usize = 1024;
/// The number of an owner's consecutive versions that the pool stores side by side in one row.
/// Replicas arrive in version order, so successive lookups tend to use the same row.
const VERSIONS_PER_ROW: usize = 128;

/// A pool of records, keyed by owner and version, shared by all tables that hold a clone of it.
#[derive(Clone, Debug, Default)]
pub struct RecordPool(Arc<Mutex<PooledRecords>>);

/// An owner, and a version divided by [`VERSIONS_PER_ROW`].
type RowKey = (Owner, u64);

#[derive(Debug, Default)]
struct PooledRecords {
    rows: Vec<(RowKey, Box<[Weak<NameRecord>; VERSIONS_PER_ROW]>)>,
    /// The index of each row in `rows`.
    indexes: SortedMap<RowKey, usize>,
    /// The index of the row that was used last, which is tried first.
    latest: usize,
    /// The number of rows that remained after unused records were last removed from the pool.
    kept: usize,
}

/// A name record that is shared between the name tables of several servers, together with its
/// expiry time in one of those tables.
#[derive(Clone, Debug)]
pub(super) struct SharedRecord {
    record: Arc<NameRecord>,
    /// The record's expiry time in this table.
    ///
    /// If the shared `record` has a different time stamp, this value replaces both that time stamp
    /// and the time stamp of the record's only member.
    stamp: WallTime,
}

/// The slots of one table.
#[derive(Clone, Debug)]
pub(super) enum RecordSlots {
    Plain(Vec<Vec<Option<NameRecord>>>),
    Shared(Vec<Vec<Option<SharedRecord>>>, RecordPool),
}

impl Default for RecordSlots {
    fn default() -> RecordSlots {
        RecordSlots::Plain(Vec::new())
    }
}

impl RecordSlots {
    /// Returns `true` if `slot` exists and holds a record.
    pub(super) fn is_occupied(&self, slot: usize) -> bool {
        let (chunk, index) = (slot / SLOTS_PER_CHUNK, slot % SLOTS_PER_CHUNK);
        match self {
            RecordSlots::Plain(all) => {
                all.get(chunk).and_then(|it| it.get(index)).is_some_and(Option::is_some)
            }
            RecordSlots::Shared(all, _) => {
                all.get(chunk).and_then(|it| it.get(index)).is_some_and(Option::is_some)
            }
        }
    }

    /// Returns the record in `slot`, which must be occupied.
    #[inline]
    pub(super) fn get(&self, slot: u32) -> Cow<'_, NameRecord> {
        match self {
            RecordSlots::Plain(all) => Cow::Borrowed(filled(all, slot)),
            RecordSlots::Shared(all, _) => filled(all, slot).get(),
        }
    }

    /// Returns the record in `slot` without copying it. If the record is shared between tables, its
    /// time stamps may be those of another server, so do not rely on them.
    #[inline]
    pub(super) fn unstamped(&self, slot: u32) -> &NameRecord {
        match self {
            RecordSlots::Plain(all) => filled(all, slot),
            RecordSlots::Shared(all, _) => &filled(all, slot).record,
        }
    }

    /// Returns `true` if `slot` holds the record for `name` in `scope`.
    #[inline]
    pub(super) fn is_named(&self, slot: u32, name: &NetbiosName, scope: &ScopeId) -> bool {
        let record = self.unstamped(slot);
        record.name == *name && record.scope == *scope
    }

    /// Hints that `slot` will be read soon. Only shared records, which are scattered across the
    /// heap, are prefetched.
    #[inline]
    pub(super) fn prefetch(&self, slot: u32) {
        if let RecordSlots::Shared(all, _) = self {
            prefetch_record(Arc::as_ptr(&filled(all, slot).record));
        }
    }

    /// Stores `new` in `slot`, or empties the slot if `new` is `None`, and returns the previous
    /// content. `slot` must be an existing slot or the one just past the end.
    #[inline]
    pub(super) fn replace(&mut self, slot: u32, new: Option<NameRecord>) -> Option<NameRecord> {
        match self {
            RecordSlots::Plain(all) => std::mem::replace(slot_mut(all, slot), new),
            RecordSlots::Shared(all, pool) => {
                let place = slot_mut(all, slot);
                if let (Some(stored), Some(new)) = (place.as_mut(), &new)
                    && can_share(&stored.record, new)
                {
                    let old = stored.get().into_owned();
                    stored.stamp = new.stamp;
                    return Some(old);
                }
                // Drop the old record first: if only this table held it, its entry in the pool
                // becomes free.
                let old = place.take().map(|old| old.get().into_owned());
                *place = new.map(|new| pool.share(new));
                old
            }
        }
    }
}

/// Prefetches both cache lines that a record and its reference counts occupy.
#[inline]
fn prefetch_record(record: *const NameRecord) {
    let first = record.cast::<u8>().wrapping_sub(2 * size_of::<usize>());
    prefetch_at(first);
    prefetch_at(record.cast::<u8>().wrapping_add(size_of::<NameRecord>() - 1));
}

#[inline]
fn filled<T>(all: &[Vec<Option<T>>], slot: u32) -> &T {
    all[slot as usize / SLOTS_PER_CHUNK][slot as usize % SLOTS_PER_CHUNK]
        .as_ref()
        .expect("an indexed slot is filled")
}

#[inline]
fn slot_mut<T>(all: &mut Vec<Vec<Option<T>>>, slot: u32) -> &mut Option<T> {
    let (chunk, at) = (slot as usize / SLOTS_PER_CHUNK, slot as usize % SLOTS_PER_CHUNK);
    if chunk == all.len() {
        // The first chunk grows on demand, because most servers in a simulation hold few names.
        all.push(Vec::with_capacity(if chunk == 0 { 0 } else { SLOTS_PER_CHUNK }));
    }
    if at == all[chunk].len() {
        all[chunk].push(None);
    }
    &mut all[chunk][at]
}

impl SharedRecord {
    #[inline]
    fn get(&self) -> Cow<'_, NameRecord> {
        let (record, stamp) = (&*self.record, self.stamp);
        if record.stamp == stamp {
            return Cow::Borrowed(record);
        }
        let members = match record.members[..] {
            [] => Members::none(),
            [member] => Members::one(Member { stamp, ..member }),
            _ => unreachable!("a record with several members is not shared"),
        };
        Cow::Owned(NameRecord { scope: record.scope.clone(), stamp, members, ..*record })
    }
}

/// Returns `true` if a [`SharedRecord`] with `shared` and the time stamp of `record` yields `record`.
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

impl RecordPool {
    /// Converts `record` to a shared record, so that identical records can use one allocation.
    ///
    /// If the pool already holds a record that differs only in its time stamp, that allocation is
    /// reused. A record with several members always gets its own allocation.
    fn share(&self, record: NameRecord) -> SharedRecord {
        let stamp = record.stamp;
        // Member lists are rare but often queried, and restamping one would allocate on every
        // lookup.
        if record.members.len() > 1 {
            return SharedRecord { record: Arc::new(record), stamp };
        }
        // A panic elsewhere cannot leave the pool inconsistent, so poisoning is ignored.
        let mut pool = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let pooled = pool.entry_mut(record.owner, record.version);
        match pooled.upgrade() {
            Some(known) if can_share(&known, &record) => SharedRecord { record: known, stamp },
            Some(_) => SharedRecord { record: Arc::new(record), stamp },
            None => {
                let record = Arc::new(record);
                *pooled = Arc::downgrade(&record);
                SharedRecord { record, stamp }
            }
        }
    }
}

impl PooledRecords {
    fn entry_mut(&mut self, owner: Owner, version: VersionId) -> &mut Weak<NameRecord> {
        let key = (owner, version.0 / VERSIONS_PER_ROW as u64);
        if self.rows.get(self.latest).is_none_or(|row| row.0 != key) {
            self.latest = self.find_or_add_row(key);
        }
        let row = &mut self.rows[self.latest].1;
        let at = (version.0 % VERSIONS_PER_ROW as u64) as usize;
        row.get(at + 8).into_iter().for_each(|soon| prefetch_record(soon.as_ptr()));
        &mut row[at]
    }

    fn find_or_add_row(&mut self, key: RowKey) -> usize {
        if self.rows.len() > 2 * self.kept {
            self.sweep();
        }
        *self.indexes.entry(key).or_insert_with(|| {
            self.rows.push((key, Box::new([const { Weak::new() }; VERSIONS_PER_ROW])));
            self.rows.len() - 1
        })
    }

    /// Removes the records that no table refers to any more.
    fn sweep(&mut self) {
        self.rows.retain_mut(|(_, row)| {
            row.iter_mut().filter(|it| it.strong_count() == 0).for_each(|it| *it = Weak::new());
            row.iter().any(|it| it.strong_count() > 0)
        });
        self.kept = self.rows.len();
        self.indexes.clear();
        for (index, row) in self.rows.iter().enumerate() {
            self.indexes.insert(row.0, index);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::wins::tests::{host, unique_record};
    use crate::wins::{NameKind, NameTable};
    use proptest::prelude::*;

    fn record(name: u8, version: u64, stamp: u64, members: &[(u8, u64)]) -> NameRecord {
        let base = unique_record(&format!("PC{name}"), version);
        let owner = base.owner;
        let member =
            |&(n, stamp): &(u8, u64)| Member { address: host(n), owner, stamp: WallTime(stamp) };
        let members = members.iter().map(member).collect();
        NameRecord { kind: NameKind::Multihomed, stamp: WallTime(stamp), members, ..base }
    }

    proptest! {
        /// Tables that share a record pool hold the same records as tables that do not. The test
        /// uses only a few names, versions and time stamps, so that nearly identical records often
        /// meet in the pool.
        #[test]
        fn tables_that_share_hold_what_plain_ones_hold(steps in prop::collection::vec(
            (0..3usize, 0..2u8, 0..3u64, 0..3u64, prop::collection::vec((0..2u8, 1..3u64), 0..3)),
            1..100,
        )) {
            let pool = RecordPool::default();
            let mut pairs =
                [(); 3].map(|()| [NameTable::default(), NameTable::default().sharing(&pool)]);
            for (server, name, version, stamp, members) in steps {
                let new = record(name, version * 40, stamp, &members);
                let [plain, shared] = pairs[server].each_mut().map(|table| match stamp {
                    0 => table.remove(&new.name, &new.scope),
                    _ => table.put(new.clone()),
                });
                prop_assert_eq!(plain, shared);
                for [plain, shared] in &pairs {
                    prop_assert!(plain.iter().eq(shared.iter()));
                    prop_assert!(plain.expired(None, WallTime(1)).eq(shared.expired(None, WallTime(1))));
                }
            }
        }
    }

    #[test]
    fn replicas_share_one_record_and_unused_records_are_removed() {
        let pool = RecordPool::default();
        for version in 0..10_000 {
            let [original, replica] =
                [5, 9].map(|at| pool.share(record(1, version, at, &[(1, at)])));
            assert!(Arc::ptr_eq(&original.record, &replica.record));
        }
        assert!(pool.0.lock().expect("no panic").rows.len() <= 3);
    }
}
