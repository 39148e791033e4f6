//! The container of a key's values or subkeys: a map from case-insensitive names, in name order.
//!
//! A key is copied, compared, hashed and saved after almost every change. The entries of a large
//! key are therefore stored in chunks, which copies share until one of them changes, and which
//! cache what is computed from them. These operations then skip the chunks that did not change.

use super::cached::Cached;
use super::path::cmp_names;
use std::cmp::Ordering;
use std::sync::{Arc, OnceLock};
use std::{fmt, iter, mem, ptr};

/// The maximum number of entries in a chunk.
const CHUNK_MAX: usize = 32;

/// The depth below a saved key down to which encoded entries are cached. Each level stores another
/// copy of the bytes.
const CACHED_DEPTH_MAX: u16 = 1;

#[derive(Clone)]
struct Entry<T> {
    name: Arc<str>,
    item: T,
}

/// The index of a chunk and the index of an entry within it.
pub(super) type Position = (usize, usize);

/// A quantity that is summed over the entries of a map.
#[derive(Copy, Clone)]
pub(super) enum Sum {
    Digest,
    EncodedLen,
    Keys,
    SecurityDescriptors,
}

/// A map whose names preserve their case and are compared without it.
#[derive(Clone)]
pub(super) struct NameMap<T> {
    /// All chunks but the last. None of them is empty.
    shared: Vec<Arc<Chunk<T>>>,
    /// The last chunk, which is stored inline because most keys have no other.
    last: Chunk<T>,
}

#[derive(Clone)]
struct Chunk<T> {
    entries: Vec<Entry<T>>,
    /// The sums over `entries`, indexed by [`Sum`].
    sums: [Cached; 4],
    encoded: OnceLock<Encoded>,
}

/// The output of [`NameMap::encode`] for the entries of a chunk.
#[derive(Clone)]
struct Encoded {
    /// The depth for which `bytes` is valid.
    depth: u16,
    bytes: Arc<[u8]>,
}

impl<T> Chunk<T> {
    fn new(entries: Vec<Entry<T>>) -> Chunk<T> {
        Chunk { entries, sums: Default::default(), encoded: OnceLock::new() }
    }
}

impl<T: Clone> NameMap<T> {
    pub(super) fn iter(&self) -> impl Iterator<Item = (&str, &T)> {
        self.chunks().flat_map(|chunk| &chunk.entries).map(|entry| (&*entry.name, &entry.item))
    }

    #[inline]
    pub(super) fn get(&self, name: &str) -> Option<&T> {
        self.find(name).ok().map(|position| self.at(position))
    }

    /// Returns the position of `name`, or as an error the position at which to insert it.
    pub(super) fn find(&self, name: &str) -> Result<Position, Position> {
        // Most keys are small, and most names are looked up in their original case.
        if self.shared.is_empty() {
            let first = name.as_bytes().first();
            for (index, Entry { name: own, .. }) in self.last.entries.iter().enumerate() {
                if own.len() == name.len() && own.as_bytes().first() == first && **own == *name {
                    return Ok((0, index));
                }
            }
        }
        self.search(name)
    }

    #[inline(never)]
    fn search(&self, name: &str) -> Result<Position, Position> {
        let order = |entry: &Entry<T>| cmp_names(&entry.name, name);
        let is_before =
            |chunk: &Arc<Chunk<T>>| chunk.entries.last().is_some_and(|last| order(last).is_lt());
        let chunk = self.shared.partition_point(is_before);
        let entries = &self.chunk(chunk).entries;
        // Unlike the standard binary search, this one stops at a match, which saves comparisons.
        let mut low = 0;
        let mut high = entries.len();
        while low < high {
            let middle = low.midpoint(high);
            match order(&entries[middle]) {
                Ordering::Less => low = middle + 1,
                Ordering::Greater => high = middle,
                Ordering::Equal => return Ok((chunk, middle)),
            }
        }
        Err((chunk, low))
    }

    /// Returns the position after the last entry, if `name` sorts after all names in the map.
    pub(super) fn end_for(&self, name: &str) -> Option<Position> {
        let last = self.last.entries.last().or_else(|| self.shared.last()?.entries.last());
        let is_last = last.is_none_or(|last| cmp_names(&last.name, name).is_lt());
        is_last.then_some((self.shared.len(), self.last.entries.len()))
    }

    #[inline]
    pub(super) fn at(&self, (chunk, index): Position) -> &T {
        &self.chunk(chunk).entries[index].item
    }

    #[inline]
    pub(super) fn at_mut(&mut self, (chunk, index): Position) -> &mut T {
        &mut self.entries_mut(chunk)[index].item
    }

    /// Inserts an entry at the position that was found for its name, and returns its position.
    pub(super) fn insert(&mut self, (chunk, index): Position, name: &str, item: T) -> Position {
        const HALF: usize = CHUNK_MAX / 2;
        let entries = self.entries_mut(chunk);
        entries.insert(index, Entry { name: name.into(), item });
        if entries.len() <= CHUNK_MAX {
            return (chunk, index);
        }

        // The upper half stays in place, because the full chunk may be `self.last`.
        let upper = entries.split_off(HALF);
        let lower = mem::replace(entries, upper);
        self.shared.insert(chunk, Arc::new(Chunk::new(lower)));
        if index < HALF { (chunk, index) } else { (chunk + 1, index - HALF) }
    }

    pub(super) fn remove(&mut self, name: &str) -> Option<T> {
        let (chunk, index) = self.find(name).ok()?;
        let Entry { item, .. } = self.entries_mut(chunk).remove(index);
        if self.shared.get(chunk).is_some_and(|chunk| chunk.entries.is_empty()) {
            self.shared.remove(chunk);
        }
        Some(item)
    }

    /// Returns the wrapping sum of `term` over all entries. Every call for the same `sum` must pass
    /// the same function, because the result is cached.
    pub(super) fn sum(&self, sum: Sum, term: fn(&str, &T) -> u64) -> u64 {
        let mut total = 0u64;
        for chunk in self.chunks() {
            let terms = chunk.entries.iter().map(|entry| term(&entry.name, &entry.item));
            let part = chunk.sums[sum as usize].get_or(|| terms.fold(0, u64::wrapping_add));
            total = total.wrapping_add(part);
        }
        total
    }

    /// Appends to `out` what `put` appends for each entry of a key that is `depth` levels below the
    /// saved key. Every call must pass the same function, because the result is cached.
    pub(super) fn encode(
        &self,
        out: &mut Vec<u8>,
        depth: u16,
        put: fn(&mut Vec<u8>, u16, &str, &T),
    ) {
        for chunk in self.chunks() {
            if let Some(cached) = chunk.encoded.get()
                && cached.depth == depth
            {
                out.extend_from_slice(&cached.bytes);
                continue;
            }
            let start = out.len();
            for entry in &chunk.entries {
                put(out, depth, &entry.name, &entry.item);
            }
            if depth <= CACHED_DEPTH_MAX && out.len() > start {
                chunk.encoded.get_or_init(|| Encoded { depth, bytes: out[start..].into() });
            }
        }
    }

    /// Returns the entries of this map and of `new`, paired by name and in name order, except those
    /// in chunks that the maps share. A name that both maps have is spelled as in `new`.
    pub(super) fn unshared<'a>(
        &'a self,
        new: &'a NameMap<T>,
    ) -> impl Iterator<Item = (&'a str, Option<&'a T>, Option<&'a T>)> {
        let mut old_chunks = self.chunks();
        let mut new_chunks = new.chunks();
        let (mut old, mut new): (&[Entry<T>], &[Entry<T>]) = (&[], &[]);
        iter::from_fn(move || {
            let order = loop {
                if old.is_empty() {
                    old = old_chunks.next().map_or(&[], |chunk| &chunk.entries);
                }
                if new.is_empty() {
                    new = new_chunks.next().map_or(&[], |chunk| &chunk.entries);
                }
                match (old.first(), new.first()) {
                    (_, None) => break Ordering::Less,
                    (None, _) => break Ordering::Greater,
                    // Both maps are at a chunk that they share.
                    _ if ptr::eq(old, new) => (old, new) = (&[], &[]),
                    (Some(a), Some(b)) => break cmp_names(&a.name, &b.name),
                }
            };
            let before = if order.is_le() { old.split_off_first() } else { None };
            let after = if order.is_ge() { new.split_off_first() } else { None };
            let name = &*after.or(before)?.name;
            Some((name, before.map(|entry| &entry.item), after.map(|entry| &entry.item)))
        })
    }

    fn chunks(&self) -> impl Iterator<Item = &Chunk<T>> {
        (0..self.shared.len() + 1).map(|index| self.chunk(index))
    }

    #[inline]
    fn chunk(&self, index: usize) -> &Chunk<T> {
        self.shared.get(index).map_or(&self.last, |chunk| chunk)
    }

    /// Returns the entries of a chunk and clears its caches. Every change passes through here.
    #[inline]
    fn entries_mut(&mut self, index: usize) -> &mut Vec<Entry<T>> {
        let chunk = self.shared.get_mut(index).map_or(&mut self.last, Arc::make_mut);
        chunk.sums = Default::default();
        chunk.encoded.take();
        &mut chunk.entries
    }
}

impl<T> Default for NameMap<T> {
    fn default() -> NameMap<T> {
        NameMap { shared: Vec::new(), last: Chunk::new(Vec::new()) }
    }
}

impl<T: Clone + PartialEq> PartialEq for NameMap<T> {
    fn eq(&self, other: &NameMap<T>) -> bool {
        self.iter().eq(other.iter())
    }
}

impl<T: Clone + Eq> Eq for NameMap<T> {}

impl<T: Clone + fmt::Debug> fmt::Debug for NameMap<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list().entries(self.iter()).finish()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;
    use winstorm_base::SortedMap;

    fn put(map: &mut NameMap<u64>, name: &str, item: u64) {
        let position = map.find(name).unwrap_or_else(|free| map.insert(free, name, 0));
        *map.at_mut(position) = item;
    }

    #[test]
    fn a_change_to_a_copy_affects_few_entries() {
        let mut old = NameMap::default();
        (0..2000).for_each(|n| put(&mut old, &n.to_string(), 1));
        assert_eq!(old.sum(Sum::Digest, |_, item| *item), 2000);
        let mut new = old.clone();
        put(&mut new, "1000", 2);
        assert!(old.unshared(&new).count() <= 2 * CHUNK_MAX);
        // The terms that are computed again contribute nothing here.
        assert!(new.sum(Sum::Digest, |_, _| 0) >= 2000 - CHUNK_MAX as u64);
    }

    proptest! {
        #[test]
        fn a_map_behaves_like_its_model(
            rounds in prop::collection::vec(prop::collection::vec((0..150u8, 0..4u64), 0..120), 1..5),
        ) {
            let (mut map, mut model) = (NameMap::default(), SortedMap::new());
            for changes in rounds {
                let (old_map, old_model) = (map.clone(), model.clone());
                for (number, item) in changes {
                    let name = format!("{number:03}");
                    if item == 0 {
                        for name in (number..number + 20).map(|n| format!("{n:03}")) {
                            prop_assert_eq!(map.remove(&name), model.remove(&name));
                        }
                    } else {
                        put(&mut map, &name, item);
                        model.insert(name, item);
                    }
                }
                prop_assert!(map.iter().eq(model.iter().map(|(name, item)| (&**name, item))));
                prop_assert_eq!(map.sum(Sum::Digest, |_, item| *item), model.values().sum::<u64>());
                for depth in [0, 1, 0] {
                    let mut bytes = Vec::new();
                    map.encode(&mut bytes, depth, |out, depth, _, item| out.push(*item as u8 + depth as u8));
                    let expected = model.values().map(|item| *item as u8 + depth as u8);
                    prop_assert_eq!(bytes, Vec::from_iter(expected));
                }
                let names = (0..150).map(|number| format!("{number:03}"));
                let expected = names.filter(|name| old_model.get(name) != model.get(name));
                let found = old_map.unshared(&map).filter(|(_, old, new)| old != new);
                let found = found.map(|(name, ..)| name);
                prop_assert_eq!(Vec::from_iter(found), Vec::from_iter(expected));
            }
        }
    }
}
