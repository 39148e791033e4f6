//! The name table, which indexes records by name, by (owner, version) and by timestamp, and holds
//! the owner-version map.
//!
//! There is no change log. The records that a partner lacks are a range of (owner, version), and
//! the expired records are a range of timestamps, so the cost of both queries is proportional to
//! their result (MS-WINSRA 3.3.5.2).
//!
//! Records are stored in numbered slots, and the three indexes hold slot numbers. A record with one
//! address takes 80 bytes in its slot, or 16 if tables share it, and 40 to 50 bytes in the indexes.
//! A memory test checks these figures.
//!
//! The indexes always agree with the records, and deleting records never lowers an owner's maximum
//! version.

mod slots;
mod sorted;

pub use self::slots::RecordPool;

use self::slots::RecordSlots;
use self::sorted::SortedIndex;
use super::record::{NameRecord, Owner, RecordState, VersionId};
use std::borrow::Cow;
use std::ops::RangeInclusive;
use winstorm_base::{HashIndex, NameHash, SortedMap, SortedSet, WallTime};
use winstorm_wire::{NetbiosName, ScopeId, Suffix};

/// Every record a WINS server knows.
#[derive(Clone, Debug, Default)]
pub struct NameTable {
    slots: RecordSlots,
    free: Vec<u32>,
    by_name: HashIndex,
    by_version: SortedIndex<VersionKey>,
    /// The index of records by expiry time. Static records never expire and are not included.
    by_stamp: SortedIndex<StampKey>,
    maxima: SortedMap<Owner, VersionId>,
    /// The keys of the records that have a scope, which are rare.
    scoped: SortedSet<(NetbiosName, ScopeId)>,
    /// The slots of the `<1B>` records.
    domain_masters: SortedMap<(NetbiosName, ScopeId), u32>,
    /// The number of records in each [`RecordState`].
    by_state: [u32; 3],
}

/// A 16-byte index key that sorts by owner, version and slot.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
struct VersionKey {
    owner: Owner,
    version: (u32, u32),
    slot: u32,
}

/// A 12-byte index key that sorts by timestamp and slot. The key also serves as the cursor of
/// [`NameTable::expired`].
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct StampKey {
    stamp: (u32, u32),
    slot: u32,
}

/// Splits `n` into its high and low 32 bits. The pair sorts in the same order as `n`, but does not
/// need eight-byte alignment.
const fn halves(n: u64) -> (u32, u32) {
    ((n >> 32) as u32, n as u32)
}

impl VersionKey {
    fn new(owner: Owner, version: VersionId, slot: u32) -> VersionKey {
        VersionKey { owner, version: halves(version.0), slot }
    }
}

impl StampKey {
    fn new(stamp: WallTime, slot: u32) -> StampKey {
        StampKey { stamp: halves(stamp.0), slot }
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
        NameTable { slots: RecordSlots::Shared(Vec::new(), pool.clone()), ..self }
    }

    /// Returns the number of records.
    pub fn len(&self) -> usize {
        self.by_name.len()
    }

    /// Returns the number of records in `state`, in constant time.
    pub fn count_in(&self, state: RecordState) -> usize {
        self.by_state[state as usize] as usize
    }

    /// Returns whether the table has no records.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Returns the record for `name` in `scope`.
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
        self.raise_maximum(record.owner, record.version);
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
        let new_keys = IndexKeys::of(slot, &record);
        self.by_state[record.state as usize] += 1;
        let old = self.slots.replace(slot, Some(record));
        if let Some(old) = &old {
            self.by_state[old.state as usize] -= 1;
        }
        self.reindex(
            old.as_ref().map(|old| IndexKeys::of(slot, old)).unwrap_or_default(),
            new_keys,
        );
        old
    }

    /// Removes and returns the record for `name` in `scope`. The owner's maximum version is
    /// unchanged.
    pub fn remove(&mut self, name: &NetbiosName, scope: &ScopeId) -> Option<NameRecord> {
        let hash = self.hash(name, scope);
        let slot = self.by_name.remove(hash, |slot| self.slots.is_named(slot, name, scope))?;
        let old = self.slots.replace(slot, None).expect("an indexed slot is filled");
        self.reindex(IndexKeys::of(slot, &old), IndexKeys::default());
        self.by_state[old.state as usize] -= 1;
        self.free.push(slot);
        let key = (*name, scope.clone());
        self.scoped.remove(&key);
        self.domain_masters.remove(&key);
        Some(old)
    }

    /// Returns all records in name order. Each call sorts the whole table, so avoid it on the
    /// request path.
    pub fn iter(&self) -> impl Iterator<Item = Cow<'_, NameRecord>> + '_ {
        let mut all: Vec<u32> = self.by_name.slots().collect();
        let key = |slot: u32| {
            let record = self.slots.unstamped(slot);
            (&record.name, &record.scope)
        };
        all.sort_unstable_by(|&a, &b| key(a).cmp(&key(b)));
        all.into_iter().map(|slot| self.slots.get(slot))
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
    pub fn prefetch(&self, name: &NetbiosName, scope: &ScopeId) {
        self.by_name.prefetch(self.hash(name, scope));
    }

    /// Returns the records of `owner` in the given version range, in any state, in ascending order.
    pub fn of_owner(
        &self,
        owner: Owner,
        versions: RangeInclusive<VersionId>,
    ) -> impl DoubleEndedIterator<Item = Cow<'_, NameRecord>> + '_ {
        let low = VersionKey::new(owner, *versions.start(), 0);
        let high = VersionKey::new(owner, *versions.end(), u32::MAX);
        self.by_version.range_slices(low, high).flat_map(|keys| {
            keys.iter().for_each(|key| self.slots.prefetch(key.slot));
            keys.iter().map(|key| self.slots.get(key.slot))
        })
    }

    /// Returns the records that have expired by the time `wall`, oldest first.
    ///
    /// Each record comes with a cursor. To resume an earlier iteration, pass the last cursor that
    /// it returned as `after`.
    pub fn expired(
        &self,
        after: Option<StampKey>,
        wall: WallTime,
    ) -> impl Iterator<Item = (StampKey, Cow<'_, NameRecord>)> + '_ {
        let first = StampKey::new(WallTime(0), 0);
        let first = after.map_or(first, |key| StampKey { slot: key.slot + 1, ..key });
        let range = self.by_stamp.range(first, StampKey::new(wall, u32::MAX));
        range.map(|key| (key, self.slots.get(key.slot)))
    }

    /// Returns the highest version seen from `owner`, or zero if the owner is unknown.
    pub fn maximum(&self, owner: Owner) -> VersionId {
        self.maxima.get(&owner).copied().unwrap_or_default()
    }

    /// Raises the highest version seen from `owner` to `version`. An unknown owner is added.
    pub(crate) fn raise_maximum(&mut self, owner: Owner, version: VersionId) {
        let maximum = self.maxima.entry(owner).or_default();
        *maximum = version.max(*maximum);
    }

    /// Sets the highest version seen from `owner`, even to a lower value.
    pub(crate) fn set_maximum(&mut self, owner: Owner, version: VersionId) {
        self.maxima.insert(owner, version);
    }

    /// Sets the highest known version of each owner to the value given in `maxima`, or to zero if
    /// the owner is not listed there. The entry for `own`, this server, is left unchanged.
    pub(crate) fn set_maxima(&mut self, own: Owner, maxima: &[(Owner, VersionId)]) {
        for (&owner, maximum) in &mut self.maxima {
            if owner != own {
                *maximum = VersionId::ZERO;
            }
        }
        self.maxima.extend(maxima.iter().copied().filter(|&(owner, _)| owner != own));
    }

    /// Returns the owner-version map: every known owner with its maximum version, in address order.
    pub fn owners(&self) -> impl Iterator<Item = (Owner, VersionId)> + '_ {
        self.maxima.iter().map(|(&owner, &version)| (owner, version))
    }

    /// Drops an owner from the map, if it has no records left. Returns whether it was dropped.
    pub(crate) fn forget_owner(&mut self, owner: Owner) -> bool {
        let used = self.of_owner(owner, VersionId::ALL).next().is_some();
        !used && self.maxima.remove(&owner).is_some()
    }

    fn hash(&self, name: &NetbiosName, scope: &ScopeId) -> NameHash {
        self.by_name.hash(name.as_bytes(), scope.as_bytes())
    }

    /// Replaces a slot's `old` index entries with the `new` ones.
    fn reindex(&mut self, old: IndexKeys, new: IndexKeys) {
        self.by_version.replace(old.version, new.version);
        self.by_stamp.replace(old.stamp, new.stamp);
    }
}

/// The entries of a slot in the sorted indexes. An empty slot has none, and a record that never
/// expires has no timestamp key.
#[derive(Default)]
struct IndexKeys {
    version: Option<VersionKey>,
    stamp: Option<StampKey>,
}

impl IndexKeys {
    fn of(slot: u32, record: &NameRecord) -> IndexKeys {
        let stamp = (record.stamp != WallTime::NEVER).then(|| StampKey::new(record.stamp, slot));
        IndexKeys { version: Some(VersionKey::new(record.owner, record.version, slot)), stamp }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::wins::tests::unique_record;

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
            let scanned = table.iter().filter(|it| it.name.suffix() == Suffix::DOMAIN_MASTER);
            assert!(table.domain_masters().eq(scanned));
        }
    }
}
