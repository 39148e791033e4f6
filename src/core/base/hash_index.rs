//! A hash index from names to slot numbers, using open addressing with eight bytes per entry.
//!
//! An entry holds 32 bits of the hash and the slot number plus one; zero marks an empty bucket.
//! Collisions are resolved by linear probing: a search ends at the first empty bucket, and a
//! removal shifts later entries back instead of leaving a tombstone. The hash is keyed, so an
//! attacker who chooses names cannot force collisions.
//!
//! The key affects only performance. The order of entries never appears in any output.

use super::{prefetch, reserve_in_large_pages};

/// Number of buckets in the smallest table.
const BUCKETS_MIN: usize = 8;

/// A hash table from name hashes to slot numbers. The caller stores the names and compares them.
#[derive(Clone, Debug, Default)]
pub struct HashIndex {
    buckets: Vec<u64>,
    len: usize,
    key: u64,
}

/// The hash of a name, as computed by [`HashIndex::hash`].
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct NameHash(u32);

const MULTIPLIER: u64 = 0x9E37_79B9_7F4A_7C15;

#[inline]
fn fold(a: u64, b: u64) -> u64 {
    let product = u128::from(a) * u128::from(b);
    product as u64 ^ (product >> 64) as u64
}

impl HashIndex {
    /// Creates an empty table whose hash function is keyed with `key`.
    pub fn with_key(key: u64) -> HashIndex {
        HashIndex { key, ..HashIndex::default() }
    }

    /// Returns the number of entries.
    #[inline]
    pub fn len(&self) -> usize {
        self.len
    }

    /// Returns `true` if the table has no entries.
    pub fn is_empty(&self) -> bool {
        self.len == 0
    }

    /// Hashes `name` together with `more`.
    ///
    /// `more` holds any additional bytes that are part of the name's identity, and is usually
    /// empty.
    #[inline]
    pub fn hash(&self, name: &[u8; 16], more: &[u8]) -> NameHash {
        let [low, high] = *name.as_chunks::<8>().0 else {
            unreachable!("16 bytes are two chunks of 8")
        };
        let mixed = fold(u64::from_le_bytes(low) ^ self.key, u64::from_le_bytes(high) ^ MULTIPLIER);
        let mut mixed = fold(mixed ^ self.key.rotate_left(32), MULTIPLIER);
        for &byte in more {
            mixed = fold(mixed ^ u64::from(byte), MULTIPLIER);
        }
        NameHash((mixed >> 32) as u32)
    }

    /// Returns the bucket at which probing for `hash` starts.
    #[inline]
    fn home_bucket(&self, hash: u32) -> usize {
        // Use the high bits of the hash; `buckets.len()` is a power of two up to 2^32.
        ((u64::from(hash) * self.buckets.len() as u64) >> 32) as usize
    }

    /// Returns the index of the bucket that holds a matching entry. An entry matches if it has this
    /// hash and `matches` returns `true` for its slot number.
    #[inline]
    fn find_bucket(&self, hash: NameHash, mut matches: impl FnMut(u32) -> bool) -> Option<usize> {
        if self.buckets.is_empty() {
            return None;
        }
        let mask = self.buckets.len() - 1;
        let mut at = self.home_bucket(hash.0);
        loop {
            let entry = self.buckets[at];
            if entry == 0 {
                return None;
            }
            if (entry >> 32) as u32 == hash.0 && matches(entry as u32 - 1) {
                return Some(at);
            }
            at = (at + 1) & mask;
        }
    }

    /// Looks up the slot number of a name by its hash.
    ///
    /// Different names can have the same hash, so `matches` is called with each candidate slot and
    /// must return `true` if that slot holds the wanted name.
    #[inline]
    pub fn find(&self, hash: NameHash, matches: impl FnMut(u32) -> bool) -> Option<u32> {
        self.find_bucket(hash, matches).map(|at| self.buckets[at] as u32 - 1)
    }

    /// Prefetches the bucket for `hash` into the CPU cache ahead of a lookup.
    #[inline]
    pub fn prefetch(&self, hash: NameHash) {
        self.buckets.get(self.home_bucket(hash.0)).into_iter().for_each(prefetch);
    }

    /// Inserts `slot`, which must not already be in the table.
    pub fn insert(&mut self, hash: NameHash, slot: u32) {
        // Keep the load factor at most 3/4, so that searches stay within a cache line or two.
        if (self.len + 1) * 4 > self.buckets.len() * 3 {
            self.grow();
        }
        self.len += 1;
        self.insert_entry(u64::from(hash.0) << 32 | (u64::from(slot) + 1));
    }

    /// Stores `entry` in the first empty bucket, searching from the bucket that the entry's hash
    /// selects.
    fn insert_entry(&mut self, entry: u64) {
        let mask = self.buckets.len() - 1;
        let mut at = self.home_bucket((entry >> 32) as u32);
        while self.buckets[at] != 0 {
            at = (at + 1) & mask;
        }
        self.buckets[at] = entry;
    }

    fn grow(&mut self) {
        let len = (self.buckets.len() * 2).max(BUCKETS_MIN);
        let old = std::mem::take(&mut self.buckets);
        reserve_in_large_pages(&mut self.buckets, len);
        self.buckets.resize(len, 0);
        old.into_iter().filter(|&entry| entry != 0).for_each(|entry| self.insert_entry(entry));
    }

    /// Removes a name from the table and returns its slot number, or `None` if the name is not
    /// present.
    ///
    /// `matches` is called with each slot that has this hash and must return `true` if that slot
    /// holds the wanted name.
    pub fn remove(&mut self, hash: NameHash, matches: impl FnMut(u32) -> bool) -> Option<u32> {
        let mut gap = self.find_bucket(hash, matches)?;
        let slot = self.buckets[gap] as u32 - 1;
        self.len -= 1;
        let mask = self.buckets.len() - 1;
        let mut at = (gap + 1) & mask;
        while let entry @ 1.. = self.buckets[at] {
            // Move an entry into the gap if the gap lies between its home bucket and its current
            // bucket.
            let home = self.home_bucket((entry >> 32) as u32);
            if (at.wrapping_sub(home) & mask) >= (at.wrapping_sub(gap) & mask) {
                self.buckets[gap] = entry;
                gap = at;
            }
            at = (at + 1) & mask;
        }
        self.buckets[gap] = 0;
        Some(slot)
    }

    /// Returns all slots in arbitrary order.
    pub fn slots(&self) -> impl Iterator<Item = u32> + '_ {
        self.buckets.iter().filter(|&&entry| entry != 0).map(|&entry| entry as u32 - 1)
    }
}

/// An interner that numbers names from 0 in order of first use, so that per-name data can be kept
/// in a `Vec`. Names are never removed.
#[derive(Clone, Debug, Default)]
pub struct NameInterner {
    index: HashIndex,
    names: Vec<[u8; 16]>,
}

impl NameInterner {
    /// Returns the number of `name`, or `None` if it has not been interned.
    #[inline]
    pub fn find(&self, name: &[u8; 16]) -> Option<usize> {
        let matches = |number: u32| self.names[number as usize] == *name;
        self.index.find(self.index.hash(name, &[]), matches).map(|number| number as usize)
    }

    /// Returns the number of `name`, assigning the next free number if the name is new.
    #[inline]
    pub fn intern(&mut self, name: &[u8; 16]) -> usize {
        self.find(name).unwrap_or_else(|| {
            self.index.insert(self.index.hash(name, &[]), self.names.len() as u32);
            self.names.push(*name);
            self.names.len() - 1
        })
    }

    /// Returns all interned names, indexed by number.
    pub fn names(&self) -> &[[u8; 16]] {
        &self.names
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::SortedMap;
    use proptest::prelude::*;

    proptest! {
        /// Checks that the index behaves like a map. Many slots are given the same hash, to cause
        /// long probe sequences that wrap around the end of the table.
        #[test]
        fn behaves_as_a_map(steps in prop::collection::vec((any::<bool>(), 0..60u32), 1..400)) {
            let mut index = HashIndex::default();
            let mut model = SortedMap::new();
            let hash = |slot: u32| NameHash(match slot % 3 {
                0 => u32::MAX,
                1 => u32::MAX - slot,
                _ => slot.wrapping_mul(0x9E37_79B9),
            });
            for (add, slot) in steps {
                if add && model.insert(slot, hash(slot)).is_none() {
                    index.insert(hash(slot), slot);
                } else if !add {
                    let removed = index.remove(hash(slot), |s| s == slot);
                    prop_assert_eq!(removed, model.remove(&slot).map(|_| slot));
                }
                prop_assert_eq!(index.len(), model.len());
                for slot in 0..60 {
                    let found = index.find(hash(slot), |s| s == slot);
                    prop_assert_eq!(found, model.contains_key(&slot).then_some(slot));
                }
                let mut slots: Vec<u32> = index.slots().collect();
                slots.sort_unstable();
                prop_assert!(slots.iter().eq(model.keys()));
            }
        }
    }

    #[test]
    fn names_spread_evenly_and_the_key_matters() {
        let (mut a, b) = (HashIndex::with_key(1), HashIndex::with_key(2));
        for n in 0..100_000u32 {
            let name: [u8; 16] = format!("CLIENT-{n:<9}").as_bytes().try_into().unwrap();
            a.insert(a.hash(&name, &[]), n);
            assert_ne!((n, a.hash(&name, &[])), (n, b.hash(&name, &[])));
        }
        let longest = a.buckets.split(|&entry| entry == 0).map(<[u64]>::len).max().unwrap();
        assert!(longest < 200, "a run of {longest} entries");
    }
}
