//! A two-level sorted set of small keys: chunks of a few hundred keys, plus the first key of each
//! chunk.
//!
//! A million keys take little more memory than their own size, because chunks that are filled in
//! ascending order, as with versions and time stamps, stay full. An insertion moves at most one
//! chunk's keys, and occasionally the list of chunks.

/// The maximum number of keys in a chunk.
///
/// The value is large enough to keep the list of chunks short (4,000 chunks for a million keys). It
/// is also small enough that shifting half a chunk during an insertion costs less than the cache
/// misses of searching for the position.
const CHUNK_KEYS: usize = 256;
/// The number of keys below which a chunk is merged with the next chunk. The merge happens only if
/// the result is at most half full.
const CHUNK_KEYS_MIN: usize = CHUNK_KEYS / 4;

/// A sorted set of keys, stored in chunks.
#[derive(Clone, Debug)]
pub(super) struct SortedIndex<K> {
    /// The first key of each chunk, parallel to `chunks`.
    firsts: Vec<K>,
    /// The chunks in ascending order. Each is sorted and non-empty.
    chunks: Vec<Vec<K>>,
    /// The index of the chunk of the last insertion, which is usually where the next key goes.
    latest: usize,
}

impl<K> Default for SortedIndex<K> {
    fn default() -> Self {
        SortedIndex::new()
    }
}

impl<K> SortedIndex<K> {
    pub(super) const fn new() -> Self {
        SortedIndex { firsts: Vec::new(), chunks: Vec::new(), latest: 0 }
    }
}

impl<K: Copy + Ord> SortedIndex<K> {
    /// Returns the index of the only chunk that could contain `key`.
    fn chunk_of(&self, key: &K) -> usize {
        self.firsts.partition_point(|first| first <= key).saturating_sub(1)
    }

    /// Removes the key `old` and inserts the key `new`, unless they are equal.
    #[inline]
    pub(super) fn replace(&mut self, old: Option<K>, new: Option<K>) {
        if old != new {
            if let Some(key) = old {
                self.remove(&key);
            }
            if let Some(key) = new {
                self.insert(key);
            }
        }
    }

    /// Inserts `key`. Does nothing if it is already present.
    #[inline]
    fn insert(&mut self, key: K) {
        match self.chunks.last_mut() {
            Some(last) if last.len() < CHUNK_KEYS && last.last() < Some(&key) => last.push(key),
            _ => self.search_and_insert(key),
        }
    }

    fn search_and_insert(&mut self, key: K) {
        if self.chunks.is_empty() {
            return self.add_chunk(0, vec![key]);
        }
        let begins = |index: usize| self.firsts.get(index).is_some_and(|first| *first <= key);
        if !begins(self.latest) || begins(self.latest + 1) {
            self.latest = self.chunk_of(&key);
        }
        let index = self.latest;
        let chunk = &mut self.chunks[index];
        let found =
            if chunk.last() < Some(&key) { Err(chunk.len()) } else { chunk.binary_search(&key) };
        let Err(at) = found else { return };
        if at == CHUNK_KEYS {
            // Start a new chunk instead of splitting, so that ascending insertions leave full
            // chunks. A new last chunk is likely to fill up as well.
            let mut keys =
                Vec::with_capacity(if index + 1 == self.chunks.len() { CHUNK_KEYS } else { 1 });
            keys.push(key);
            return self.add_chunk(index + 1, keys);
        }
        // Split at the insertion point, so that an ascending run followed by other keys also leaves
        // full chunks. For example, one owner's versions are followed by the next owner's.
        let upper = (chunk.len() == CHUNK_KEYS).then(|| chunk.split_off(at.max(CHUNK_KEYS / 2)));
        chunk.insert(at, key);
        self.firsts[index] = chunk[0];
        if let Some(upper) = upper {
            self.add_chunk(index + 1, upper);
        }
    }

    fn add_chunk(&mut self, index: usize, keys: Vec<K>) {
        self.firsts.insert(index, keys[0]);
        self.chunks.insert(index, keys);
    }

    /// Removes `key`. Does nothing if it is absent.
    fn remove(&mut self, key: &K) {
        let index = self.chunk_of(key);
        let Some(chunk) = self.chunks.get_mut(index) else { return };
        let Ok(at) = chunk.binary_search(key) else { return };
        chunk.remove(at);
        match chunk.first() {
            Some(&first) => self.firsts[index] = first,
            None => {
                self.firsts.remove(index);
                self.chunks.remove(index);
                return;
            }
        }
        let len = chunk.len();
        let next = self.chunks.get(index + 1).map_or(CHUNK_KEYS, Vec::len);
        if len < CHUNK_KEYS_MIN && len + next <= CHUNK_KEYS / 2 {
            let next = self.chunks.remove(index + 1);
            self.firsts.remove(index + 1);
            self.chunks[index].extend_from_slice(&next);
        }
    }

    /// Returns the keys in `low..=high`, in ascending order.
    pub(super) fn range(&self, low: K, high: K) -> impl DoubleEndedIterator<Item = K> + '_ {
        let first = self.chunk_of(&low);
        let last = if low <= high { self.chunk_of(&high) + 1 } else { first };
        let chunks = self.chunks.get(first..last.min(self.chunks.len())).unwrap_or_default();
        chunks.iter().flat_map(move |chunk| {
            let begin = chunk.partition_point(|key| *key < low);
            let end = chunk.partition_point(|key| *key <= high);
            chunk[begin..end].iter().copied()
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;
    use winstorm_base::SortedSet;

    fn check(index: &SortedIndex<u32>, model: &SortedSet<u32>) {
        assert!(index.range(0, u32::MAX).eq(model.iter().copied()));
        assert!(index.chunks.iter().all(|chunk| !chunk.is_empty() && chunk.len() <= CHUNK_KEYS));
        assert!(index.firsts.iter().eq(index.chunks.iter().map(|chunk| &chunk[0])));
    }

    proptest! {
        #[test]
        fn behaves_as_a_sorted_set(
            runs in prop::collection::vec((any::<bool>(), 0..3000u32, 1..700u32, 1..4u32), 1..20),
            low in 0..4000u32,
            span in 0..4000u32,
        ) {
            let (mut index, mut model) = (SortedIndex::default(), SortedSet::new());
            for (add, from, count, step) in runs {
                // Insert ascending, descending and scattered runs.
                for n in 0..count {
                    let key = match step {
                        1 => from + n,
                        2 => from + count - n,
                        _ => (from + n * 769) % 4000,
                    };
                    if add {
                        index.insert(key);
                        model.insert(key);
                    } else {
                        index.remove(&key);
                        model.remove(&key);
                    }
                }
                check(&index, &model);
            }
            let high = low + span;
            prop_assert!(index.range(low, high).eq(model.range(low..=high).copied()));
            prop_assert!(index.range(low, high).rev().eq(model.range(low..=high).rev().copied()));
        }
    }

    #[test]
    fn keys_in_order_leave_full_chunks() {
        let mut index = SortedIndex::default();
        (0..100_000u32).for_each(|key| index.insert(key));
        assert_eq!(index.chunks.len(), 100_000usize.div_ceil(CHUNK_KEYS));
        assert_eq!(index.range(5, 4).count(), 0);
    }

    #[test]
    fn runs_that_grow_in_turn_leave_full_chunks_too() {
        let mut index = SortedIndex::default();
        (0..80_000u32).for_each(|n| index.insert((n % 8, n)));
        assert!(index.chunks.len() <= 80_000 / CHUNK_KEYS + 3 * 8, "{}", index.chunks.len());
    }

    #[test]
    fn a_set_that_empties_gives_its_chunks_back() {
        let mut index = SortedIndex::default();
        (0..100_000u32).for_each(|key| index.insert(key.wrapping_mul(0x9E37_79B1)));
        (0..99_900u32).for_each(|key| index.remove(&key.wrapping_mul(0x9E37_79B1)));
        assert!(index.chunks.len() <= 20, "{} chunks for 100 keys", index.chunks.len());
    }
}
