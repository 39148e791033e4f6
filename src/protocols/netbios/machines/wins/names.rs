//! The name table, which indexes records by name, by (owner, version) and by timestamp, and holds
//! the owner-version map.
//!
//! There is no change log. The records that a partner lacks are a range of (owner, version), and
//! the expired records are a range of timestamps, so the cost of both queries is proportional to
//! their result (MS-WINSRA 3.3.5.2).
//!
//! Records are stored in numbered slots, and the three indexes hold slot numbers. A record with one
//! address takes 80 bytes in its slot, or 16 if tables share it, and 35 to 45 bytes in the indexes.
//! A memory test checks these figures. The index of timestamps is built only when a record may have
//! expired, which never happens in most simulations.
//!
//! The indexes always agree with the records, and deleting records never lowers an owner's maximum
//! version.

mod pool;
mod slots;
mod sorted;

pub use pool::RecordPool;

use super::record::{NameRecord, Owner, RecordState, VersionId};
use pool::SharedRecords;
use slots::RecordSlots;
use sorted::SortedIndex;
use std::borrow::Cow;
use std::cmp::Ordering;
use std::ops::RangeInclusive;
use std::sync::OnceLock;
use winstorm_base::{HashIndex, NameHash, SortedMap, SortedSet, WallTime};
use winstorm_wire::{NetbiosName, ScopeId, Suffix};

/// Every record a WINS server knows.
#[derive(Clone, Debug, Default)]
pub struct NameTable {
    slots: RecordSlots,
    free: Vec<u32>,
    by_name: HashIndex,
    /// The index of records by expiry time. Static records never expire and are not included.
    by_stamp: OnceLock<SortedIndex<IndexKey>>,
    /// The earliest expiry time that any record of the table has ever had.
    earliest_stamp: Option<WallTime>,
    /// Every known owner, which includes the owners of all records.
    owners: SortedMap<Owner, OwnerEntry>,
    /// The keys of the records that have a scope, which are rare.
    scoped: SortedSet<(NetbiosName, ScopeId)>,
    /// The slots of the `<1B>` records.
    domain_masters: SortedMap<(NetbiosName, ScopeId), u32>,
}

/// The highest version, the version index and the record counts of one owner.
#[derive(Clone, Debug, Default)]
struct OwnerEntry {
    maximum: VersionId,
    by_version: SortedIndex<IndexKey>,
    /// The number of the owner's records in each [`RecordState`].
    by_state: [u32; 3],
}

/// A 12-byte index key that sorts by a version or timestamp, and then by slot. The key also serves
/// as the cursor of [`NameTable::expired`].
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
#[repr(Rust, packed(4))]
pub struct IndexKey {
    value: u64,
    slot: u32,
}

impl IndexKey {
    fn of_version(record: &NameRecord, slot: u32) -> IndexKey {
        IndexKey { value: record.version.0, slot }
    }

    /// Returns `None` for a record that never expires.
    fn of_stamp(record: &NameRecord, slot: u32) -> Option<IndexKey> {
        (record.stamp != WallTime::NEVER).then_some(IndexKey { value: record.stamp.0, slot })
    }
}

impl Ord for IndexKey {
    /// Compares both fields as one integer, so that a binary search needs no branches.
    #[inline]
    fn cmp(&self, other: &IndexKey) -> Ordering {
        let number = |key: &IndexKey| u128::from(key.value) << 64 | u128::from(key.slot);
        number(self).cmp(&number(other))
    }
}

impl PartialOrd for IndexKey {
    #[inline]
    fn partial_cmp(&self, other: &IndexKey) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl NameTable {
    /// Creates an empty table with a keyed name hash, so that clients cannot choose colliding
    /// names. The table behaves identically for every key.
    pub(crate) fn keyed(key: u64) -> NameTable {
        NameTable { by_name: HashIndex::with_key(key), ..NameTable::default() }
    }

    /// Converts a new table into one that stores its records in `pool`, shared with other tables.
    ///
    /// # Panics
    ///
    /// Panics if the table has ever held a record.
    pub fn sharing(self, pool: &RecordPool) -> NameTable {
        assert!(self.is_empty() && self.free.is_empty(), "only an unused table can share a pool");
        NameTable { slots: RecordSlots::Shared(Vec::new(), SharedRecords::new(pool)), ..self }
    }

    /// Returns the number of records.
    pub fn len(&self) -> usize {
        self.by_name.len()
    }

    /// Returns the number of records in `state`, without reading the records.
    pub fn count_in(&self, state: RecordState) -> usize {
        self.owners.values().map(|entry| entry.by_state[state as usize] as usize).sum()
    }

    /// Returns the number of records of `owner` in `state`, without reading the records.
    pub fn count_of(&self, owner: Owner, state: RecordState) -> usize {
        self.owners.get(&owner).map_or(0, |entry| entry.by_state[state as usize] as usize)
    }

    /// Returns whether the table has no records.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Returns the record for `name` in `scope`.
    #[inline]
    pub fn get(&self, name: &NetbiosName, scope: &ScopeId) -> Option<Cow<'_, NameRecord>> {
        Some(self.slots.get(self.slot(name, scope)?))
    }

    /// Returns the slot number of the record for `name` in `scope`. A record keeps its slot until
    /// it is removed.
    #[inline]
    pub(super) fn slot(&self, name: &NetbiosName, scope: &ScopeId) -> Option<u32> {
        self.by_name.find(self.hash(name, scope), |slot| self.slots.is_named(slot, name, scope))
    }

    /// Returns all records with their slot numbers, in arbitrary order.
    pub(super) fn with_slots(&self) -> impl Iterator<Item = (u32, Cow<'_, NameRecord>)> + '_ {
        self.by_name.slots().map(|slot| (slot, self.slots.get(slot)))
    }

    /// Returns the records for `name` in all non-empty scopes.
    pub(crate) fn in_scopes(&self, name: NetbiosName) -> impl Iterator<Item = Cow<'_, NameRecord>> {
        let keys =
            self.scoped.range((name, ScopeId::none())..).take_while(move |key| key.0 == name);
        keys.filter_map(|(name, scope)| self.get(name, scope))
    }

    /// Returns the `<1B>` records in name order, in any state.
    pub(super) fn domain_masters(&self) -> impl Iterator<Item = Cow<'_, NameRecord>> {
        self.domain_masters.values().map(|&slot| self.slots.get(slot))
    }

    /// Stores `record` and returns the record that it replaced. Also raises the owner's maximum
    /// version.
    pub fn put(&mut self, record: NameRecord) -> Option<NameRecord> {
        let hash = self.hash(&record.name, &record.scope);
        let found =
            self.by_name.find(hash, |s| self.slots.is_named(s, &record.name, &record.scope));
        let slot = found.unwrap_or_else(|| {
            let slot = self.free.pop().unwrap_or(self.by_name.len() as u32);
            self.by_name.insert(hash, slot);
            if !record.scope.is_none() {
                self.scoped.insert((record.name, record.scope.clone()));
            }
            if record.name.suffix() == Suffix::DOMAIN_MASTER {
                self.domain_masters.insert((record.name, record.scope.clone()), slot);
            }
            slot
        });
        let owner = record.owner;
        let version = IndexKey::of_version(&record, slot);
        let state = record.state;
        let stamp = IndexKey::of_stamp(&record, slot);
        self.earliest_stamp = Some(record.stamp.min(self.earliest_stamp.unwrap_or(record.stamp)));
        let old = self.slots.replace(slot, Some(record));
        if let Some(index) = self.by_stamp.get_mut() {
            index.replace(old.as_ref().and_then(|old| IndexKey::of_stamp(old, slot)), stamp);
        }
        let mut entry = self.owners.entry(owner).or_default();
        let mut old_version = None;
        match &old {
            Some(old) if old.owner == owner => {
                entry.by_state[old.state as usize] -= 1;
                old_version = Some(IndexKey::of_version(old, slot));
            }
            Some(old) => {
                self.remove_from_owner(old, slot);
                entry = self.owners.entry(owner).or_default();
            }
            None => {}
        }
        entry.maximum = entry.maximum.max(VersionId(version.value));
        entry.by_state[state as usize] += 1;
        entry.by_version.replace(old_version, Some(version));
        old
    }

    /// Removes and returns the record for `name` in `scope`. The owner's maximum version is
    /// unchanged.
    pub fn remove(&mut self, name: &NetbiosName, scope: &ScopeId) -> Option<NameRecord> {
        let hash = self.hash(name, scope);
        let slot = self.by_name.remove(hash, |slot| self.slots.is_named(slot, name, scope))?;
        let old = self.slots.replace(slot, None).expect("an indexed slot is filled");
        if let Some(index) = self.by_stamp.get_mut() {
            index.replace(IndexKey::of_stamp(&old, slot), None);
        }
        self.remove_from_owner(&old, slot);
        self.free.push(slot);
        let key = (*name, scope.clone());
        self.scoped.remove(&key);
        self.domain_masters.remove(&key);
        Some(old)
    }

    /// Returns all records in name order. Each call sorts the whole table, so avoid it on the
    /// request path.
    pub fn iter(&self) -> impl Iterator<Item = Cow<'_, NameRecord>> + '_ {
        let mut all =
            Vec::from_iter(self.by_name.slots().map(|slot| (self.slots.unstamped(slot), slot)));
        all.sort_unstable_by_key(|&(record, _)| (record.name, &record.scope));
        all.into_iter().map(|(_, slot)| self.slots.get(slot))
    }

    /// Returns all records in arbitrary order.
    pub(crate) fn unsorted(&self) -> impl Iterator<Item = Cow<'_, NameRecord>> + '_ {
        self.by_name.slots().map(|slot| self.slots.get(slot))
    }

    /// Returns the number of slots, occupied or free. The number never decreases.
    pub fn slot_count(&self) -> usize {
        self.len() + self.free.len()
    }

    /// Returns the record in `slot`, if any.
    ///
    /// A record keeps its slot until it is deleted. A scan of the slots therefore visits every
    /// lasting record exactly once, even if the table changes during the scan.
    pub fn in_slot(&self, slot: usize) -> Option<Cow<'_, NameRecord>> {
        self.slots.is_occupied(slot).then(|| self.slots.get(slot as u32))
    }

    /// Hints that `name` will be looked up soon.
    #[inline]
    pub fn prefetch(&self, name: &NetbiosName, scope: &ScopeId) {
        self.by_name.prefetch(self.hash(name, scope));
    }

    /// Returns the records of `owner` in the given version range, in any state, in ascending order.
    pub fn of_owner(
        &self,
        owner: Owner,
        versions: RangeInclusive<VersionId>,
    ) -> impl DoubleEndedIterator<Item = Cow<'_, NameRecord>> + '_ {
        self.slots_of(owner, versions).map(|slot| self.slots.get(slot))
    }

    /// Returns the same records as [`NameTable::of_owner`] without copying any. Their timestamps
    /// may be those of another server.
    pub(super) fn of_owner_unstamped(
        &self,
        owner: Owner,
        versions: RangeInclusive<VersionId>,
    ) -> impl Iterator<Item = &NameRecord> {
        self.slots_of(owner, versions).map(|slot| self.slots.unstamped(slot))
    }

    fn slots_of(
        &self,
        owner: Owner,
        versions: RangeInclusive<VersionId>,
    ) -> impl DoubleEndedIterator<Item = u32> {
        static EMPTY: SortedIndex<IndexKey> = SortedIndex::new();
        let index = self.owners.get(&owner).map_or(&EMPTY, |entry| &entry.by_version);
        let low = IndexKey { value: versions.start().0, slot: 0 };
        let high = IndexKey { value: versions.end().0, slot: u32::MAX };
        index.range(low, high).map(|key| key.slot)
    }

    /// Returns the records that have expired by the time `wall`, oldest first.
    ///
    /// Each record comes with a cursor. To resume an earlier iteration, pass the last cursor that
    /// it returned as `after`.
    pub fn expired(
        &self,
        after: Option<IndexKey>,
        wall: WallTime,
    ) -> impl Iterator<Item = (IndexKey, Cow<'_, NameRecord>)> + '_ {
        let first = IndexKey { value: 0, slot: 0 };
        let first = after.map_or(first, |key| IndexKey { slot: key.slot + 1, ..key });
        let last = IndexKey { value: wall.0, slot: u32::MAX };
        let index = self.earliest_stamp.filter(|&stamp| stamp <= wall).map(|_| self.stamp_index());
        let range = index.into_iter().flat_map(move |index| index.range(first, last));
        range.map(|key| (key, self.slots.get(key.slot)))
    }

    /// Builds the index of timestamps now, so that [`NameTable::expired`] never has to.
    pub(super) fn index_stamps(&self) {
        self.stamp_index();
    }

    fn stamp_index(&self) -> &SortedIndex<IndexKey> {
        self.by_stamp.get_or_init(|| {
            let key = |slot| IndexKey::of_stamp(&*self.in_slot(slot)?, slot as u32);
            let mut keys = Vec::from_iter((0..self.slot_count()).filter_map(key));
            keys.sort_unstable();
            let mut index = SortedIndex::new();
            for key in keys {
                index.replace(None, Some(key));
            }
            index
        })
    }

    /// Returns the highest version seen from `owner`, or zero if the owner is unknown.
    pub fn maximum(&self, owner: Owner) -> VersionId {
        self.owners.get(&owner).map_or(VersionId::ZERO, |entry| entry.maximum)
    }

    /// Raises the highest version seen from `owner` to `version`. An unknown owner is added.
    pub(crate) fn raise_maximum(&mut self, owner: Owner, version: VersionId) {
        let maximum = &mut self.owners.entry(owner).or_default().maximum;
        *maximum = version.max(*maximum);
    }

    /// Sets the highest version seen from `owner`, even to a lower value.
    pub(crate) fn set_maximum(&mut self, owner: Owner, version: VersionId) {
        self.owners.entry(owner).or_default().maximum = version;
    }

    /// Sets the highest known version of each owner to the value given in `maxima`, or to zero if
    /// the owner is not listed there. The entry for `own`, this server, is left unchanged.
    pub(crate) fn set_maxima(&mut self, own: Owner, maxima: &[(Owner, VersionId)]) {
        for (&owner, entry) in &mut self.owners {
            if owner != own {
                entry.maximum = VersionId::ZERO;
            }
        }
        for &(owner, version) in maxima.iter().filter(|&&(owner, _)| owner != own) {
            self.set_maximum(owner, version);
        }
    }

    /// Returns the owner-version map: every known owner with its maximum version, in address order.
    pub fn owners(&self) -> impl Iterator<Item = (Owner, VersionId)> + '_ {
        self.owners.iter().map(|(&owner, entry)| (owner, entry.maximum))
    }

    /// Drops an owner from the map, if it has no records left. Returns whether it was dropped.
    pub(crate) fn forget_owner(&mut self, owner: Owner) -> bool {
        let used = self.owners.get(&owner).is_some_and(|entry| entry.by_state != [0; 3]);
        !used && self.owners.remove(&owner).is_some()
    }

    #[inline]
    fn hash(&self, name: &NetbiosName, scope: &ScopeId) -> NameHash {
        self.by_name.hash(name.as_bytes(), scope.as_bytes())
    }

    /// Removes `old`, which was in `slot`, from the index and the counts of its owner.
    fn remove_from_owner(&mut self, old: &NameRecord, slot: u32) {
        let entry = self.owners.get_mut(&old.owner).expect("the owner of a record is known");
        entry.by_state[old.state as usize] -= 1;
        entry.by_version.replace(Some(IndexKey::of_version(old, slot)), None);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::machines::wins::tests::{host, unique_record};
    use proptest::prelude::*;

    const STATES: [RecordState; 3] =
        [RecordState::Active, RecordState::Released, RecordState::Tombstone];

    proptest! {
        /// The index of timestamps is first needed at a random step, or never.
        #[test]
        fn indexes_and_counts_agree_with_a_scan(steps in prop::collection::vec(
            (0..8u8, 1..3u8, 0..20u64, 0..4usize, 10..60u64, 0..25u64),
            1..60,
        )) {
            let mut table = NameTable::default();
            for (name, owner, version, state, stamp, wall) in steps {
                let mut record = unique_record(&format!("PC{name}"), version);
                (record.owner, record.stamp) = (Owner(host(owner)), WallTime(stamp));
                match STATES.get(state) {
                    Some(&state) => table.put(NameRecord { state, ..record }),
                    None => table.remove(&record.name, &record.scope),
                };
                let mut all = Vec::from_iter(table.with_slots());
                all.sort_by_key(|(slot, record)| (record.stamp, *slot));
                let due = all.iter().map(|entry| entry.1.clone()).filter(|record| record.stamp.0 <= wall);
                prop_assert!(table.expired(None, WallTime(wall)).map(|entry| entry.1).eq(due));
                all.sort_by_key(|(slot, record)| (record.version, *slot));
                for owner in [1, 2].map(|n| Owner(host(n))) {
                    let records = all.iter().map(|(_, record)| record.clone());
                    let owned = records.filter(|record| record.owner == owner);
                    prop_assert!(table.of_owner(owner, VersionId::ALL).eq(owned.clone()));
                    for state in STATES {
                        let count = owned.clone().filter(|record| record.state == state).count();
                        prop_assert_eq!(table.count_of(owner, state), count);
                    }
                }
            }
        }
    }

    #[test]
    fn timestamps_are_not_indexed_until_a_record_may_have_expired() {
        let mut table = NameTable::default();
        table.put(NameRecord { stamp: WallTime(10), ..unique_record("PC", 1) });
        assert!(table.expired(None, WallTime(9)).count() == 0 && table.by_stamp.get().is_none());
        assert_eq!(table.expired(None, WallTime(10)).count(), 1);
    }

    #[test]
    fn the_index_of_domain_masters_agrees_with_the_table() {
        let mut table = NameTable::default();
        for n in 0..200u8 {
            let mut record = unique_record(&format!("D{}", n % 11), n.into());
            record.name = record.name.with_suffix(Suffix(0x1B + n % 2));
            if n % 3 == 0 {
                record.scope = ScopeId::new(b"lab").expect("a valid scope");
            }
            if n % 5 == 0 {
                table.remove(&record.name, &record.scope);
            } else {
                table.put(record);
            }
            let scanned =
                table.iter().filter(|record| record.name.suffix() == Suffix::DOMAIN_MASTER);
            assert!(table.domain_masters().eq(scanned));
        }
    }
}
