//! An ordered map and set that compile to a fraction of the code of the standard B-trees.
//!
//! Runs must not depend on hash order, so the workspace has ordered maps of some 300 different
//! types. The compiler generates the whole B-tree algorithm for each type, which would make up
//! almost a third of all machine code, by the sizes of the symbols that `nm -CS` lists. The types
//! here have the same interface and iteration order, but store their entries in short sorted vectors.

use serde::{Serialize, Serializer};
use std::borrow::Borrow;
use std::iter::{self, Flatten};
use std::ops::{Bound, Index, RangeBounds};
use std::{fmt, mem, slice, vec};

/// The most entries in a chunk, which bounds the number that an insertion or removal moves.
const CHUNK_MAX: usize = 64;

/// The number of entries at which a shrinking chunk releases memory.
const CHUNK_SPARSE: usize = 4;

/// The index of a chunk and the index of an entry within it.
type Position = (usize, usize);

/// An ordered map whose methods behave like those of [`BTreeMap`](std::collections::BTreeMap).
///
/// Lookups take logarithmic time. An insertion or removal moves at most 64 entries. When it splits
/// or empties a chunk of entries, it also moves the handles of the following chunks, a cost that is
/// small up to millions of entries.
#[derive(Clone)]
pub struct SortedMap<K, V> {
    earlier: Option<Box<EarlierChunks<K, V>>>,
    /// The last chunk of entries in key order, which is empty only if the map is. It is stored
    /// apart because most maps have no other.
    last: Vec<(K, V)>,
}

/// The chunks of a map other than the last.
#[derive(Clone)]
struct EarlierChunks<K, V> {
    /// The entries in key order. No chunk is empty.
    chunks: Vec<Vec<(K, V)>>,
    /// The number of entries in `chunks`.
    len: usize,
}

impl<K, V> SortedMap<K, V> {
    pub const fn new() -> Self {
        Self { earlier: None, last: Vec::new() }
    }

    pub fn len(&self) -> usize {
        self.earlier.as_ref().map_or(0, |earlier| earlier.len) + self.last.len()
    }

    pub fn is_empty(&self) -> bool {
        self.last.is_empty()
    }

    pub fn clear(&mut self) {
        *self = Self::new();
    }

    #[inline]
    pub fn iter(&self) -> Iter<'_, K, V> {
        Iter { map: self, front: (0, 0), back: self.end() }
    }

    pub fn iter_mut(&mut self) -> IterMut<'_, K, V> {
        self.entries_mut(0).map(|(key, value)| (&*key, value))
    }

    pub fn keys(&self) -> Keys<'_, K, V> {
        Keys(self.iter())
    }

    #[inline]
    pub fn values(&self) -> impl DoubleEndedIterator<Item = &V> + Clone {
        self.iter().map(|(_, value)| value)
    }

    pub fn values_mut(&mut self) -> impl DoubleEndedIterator<Item = &mut V> {
        self.entries_mut(0).map(|(_, value)| value)
    }

    pub fn into_keys(self) -> impl DoubleEndedIterator<Item = K> {
        self.into_iter().map(|(key, _)| key)
    }

    pub fn into_values(self) -> impl DoubleEndedIterator<Item = V> {
        self.into_iter().map(|(_, value)| value)
    }

    #[inline]
    pub fn first_key_value(&self) -> Option<(&K, &V)> {
        self.chunk(0).first().map(|(key, value)| (key, value))
    }

    pub fn last_key_value(&self) -> Option<(&K, &V)> {
        self.last.last().map(|(key, value)| (key, value))
    }

    pub fn first_entry(&mut self) -> Option<OccupiedEntry<'_, K, V>> {
        if self.is_empty() { None } else { Some(OccupiedEntry { map: self, position: (0, 0) }) }
    }

    pub fn pop_first(&mut self) -> Option<(K, V)> {
        Some(self.first_entry()?.remove_entry())
    }

    pub fn retain(&mut self, mut keep: impl FnMut(&K, &mut V) -> bool) {
        let mut len = 0;
        for index in 0..=self.earlier().len() {
            let chunk = self.chunk_mut(index);
            chunk.retain_mut(|(key, value)| keep(key, value));
            len += chunk.len();
            if chunk.len() <= CHUNK_SPARSE {
                chunk.shrink_to(2 * CHUNK_SPARSE);
            }
        }
        if let Some(earlier) = &mut self.earlier {
            earlier.chunks.retain(|chunk| !chunk.is_empty());
            earlier.len = len - self.last.len();
        }
        self.refill_last();
    }

    /// Prefetches the entries if there are at most `count`. Affects only performance.
    #[inline]
    pub fn prefetch(&self, count: usize) {
        if self.earlier.is_none() && self.last.len() <= count {
            crate::prefetch::prefetch_all(&self.last[..]);
        }
    }

    #[inline]
    fn earlier(&self) -> &[Vec<(K, V)>] {
        match &self.earlier {
            Some(earlier) => &earlier.chunks,
            None => &[],
        }
    }

    #[inline]
    fn chunk(&self, chunk: usize) -> &[(K, V)] {
        self.earlier().get(chunk).unwrap_or(&self.last)
    }

    #[inline]
    fn chunk_mut(&mut self, chunk: usize) -> &mut Vec<(K, V)> {
        match &mut self.earlier {
            Some(earlier) => earlier.chunks.get_mut(chunk).unwrap_or(&mut self.last),
            None => &mut self.last,
        }
    }

    /// Returns the entries from the start of the chunk `first` to the end of the map.
    fn entries_mut(&mut self, first: usize) -> EntriesMut<'_, K, V> {
        let earlier = match &mut self.earlier {
            Some(earlier) => &mut earlier.chunks[first..],
            None => &mut [],
        };
        earlier.iter_mut().flatten().chain(&mut self.last)
    }

    #[inline]
    fn at(&self, (chunk, index): Position) -> &(K, V) {
        &self.chunk(chunk)[index]
    }

    #[inline]
    fn at_mut(&mut self, (chunk, index): Position) -> &mut (K, V) {
        &mut self.chunk_mut(chunk)[index]
    }

    /// Returns the position after the last entry.
    #[inline]
    fn end(&self) -> Position {
        (self.earlier().len(), self.last.len())
    }

    fn insert_at(&mut self, (mut chunk, mut index): Position, entry: (K, V)) -> &mut V {
        if self.chunk(chunk).len() == CHUNK_MAX {
            // Keys often arrive in ascending order, which then leaves the chunks full.
            let split = if index == CHUNK_MAX { CHUNK_MAX } else { CHUNK_MAX / 2 };
            let upper = self.chunk_mut(chunk).split_off(split);
            let lower = mem::replace(self.chunk_mut(chunk), upper);
            if self.earlier.is_none() {
                self.earlier = Some(Box::new(EarlierChunks { chunks: Vec::new(), len: 0 }));
            }
            let earlier = self.earlier.as_mut().expect("the list was just created");
            earlier.len += if chunk == earlier.chunks.len() { split } else { 0 };
            earlier.chunks.insert(chunk, lower);
            if index >= split {
                (chunk, index) = (chunk + 1, index - split);
            }
        }
        if let Some(earlier) = &mut self.earlier {
            earlier.len += usize::from(chunk < earlier.chunks.len());
        }
        let entries = self.chunk_mut(chunk);
        entries.insert(index, entry);
        &mut entries[index].1
    }

    fn remove_at(&mut self, (chunk, index): Position) -> (K, V) {
        let entries = self.chunk_mut(chunk);
        let entry = entries.remove(index);
        // Chunks are never merged, so a sparse one must not keep its full capacity.
        if entries.len() == CHUNK_SPARSE {
            entries.shrink_to(2 * CHUNK_SPARSE);
        }
        match &mut self.earlier {
            Some(earlier) if chunk < earlier.chunks.len() => {
                earlier.len -= 1;
                if earlier.chunks[chunk].is_empty() {
                    earlier.chunks.remove(chunk);
                }
            }
            Some(_) => self.refill_last(),
            None => {}
        }
        entry
    }

    /// Replaces the last chunk with the one before it, if the last is empty.
    fn refill_last(&mut self) {
        if self.last.is_empty()
            && let Some(earlier) = &mut self.earlier
            && let Some(chunk) = earlier.chunks.pop()
        {
            earlier.len -= chunk.len();
            self.last = chunk;
        }
    }
}

impl<K: Ord, V> SortedMap<K, V> {
    pub fn get<Q: Ord + ?Sized>(&self, key: &Q) -> Option<&V>
    where
        K: Borrow<Q>,
    {
        Some(&self.at(self.find(key).ok()?).1)
    }

    pub fn get_mut<Q: Ord + ?Sized>(&mut self, key: &Q) -> Option<&mut V>
    where
        K: Borrow<Q>,
    {
        Some(&mut self.at_mut(self.find(key).ok()?).1)
    }

    pub fn contains_key<Q: Ord + ?Sized>(&self, key: &Q) -> bool
    where
        K: Borrow<Q>,
    {
        self.find(key).is_ok()
    }

    pub fn remove<Q: Ord + ?Sized>(&mut self, key: &Q) -> Option<V>
    where
        K: Borrow<Q>,
    {
        let position = self.find(key).ok()?;
        Some(self.remove_at(position).1)
    }

    /// Sets the value of `key`, and returns the value that it had.
    pub fn insert(&mut self, key: K, value: V) -> Option<V> {
        match self.find(&key) {
            Ok(position) => return Some(mem::replace(&mut self.at_mut(position).1, value)),
            Err(position) => self.insert_at(position, (key, value)),
        };
        None
    }

    pub fn entry(&mut self, key: K) -> Entry<'_, K, V> {
        match self.find(&key) {
            Ok(position) => Entry::Occupied(OccupiedEntry { map: self, position }),
            Err(position) => Entry::Vacant(VacantEntry { map: self, position, key }),
        }
    }

    /// Returns the entries whose keys are in `range`. An inverted range has no entries.
    pub fn range<Q: Ord + ?Sized>(&self, range: impl RangeBounds<Q>) -> Iter<'_, K, V>
    where
        K: Borrow<Q>,
    {
        let before = |key| self.find(key).unwrap_or_else(|position| position);
        let after = |key| self.find(key).map_or_else(|at| at, |(chunk, index)| (chunk, index + 1));
        let front = match range.start_bound() {
            Bound::Included(key) => before(key),
            Bound::Excluded(key) => after(key),
            Bound::Unbounded => (0, 0),
        };
        let back = match range.end_bound() {
            Bound::Included(key) => after(key),
            Bound::Excluded(key) => before(key),
            Bound::Unbounded => self.end(),
        };
        Iter { map: self, front, back }
    }

    /// Returns the entries whose keys are in `range`, with mutable values.
    pub fn range_mut(&mut self, range: impl RangeBounds<K>) -> impl Iterator<Item = (&K, &mut V)> {
        let (chunk, index) = self.range((range.start_bound(), Bound::Unbounded)).front;
        let rest = self.entries_mut(chunk).skip(index);
        rest.map_while(move |(key, value)| range.contains(key).then_some((&*key, value)))
    }

    /// Removes and returns the entries in `range` that `is_wanted` selects, as the iterator
    /// advances.
    pub fn extract_if(
        &mut self,
        range: impl RangeBounds<K>,
        mut is_wanted: impl FnMut(&K, &mut V) -> bool,
    ) -> impl Iterator<Item = (K, V)> {
        let (mut chunk, mut index) = self.range((range.start_bound(), Bound::Unbounded)).front;
        iter::from_fn(move || {
            while (chunk, index) < self.end() {
                match self.chunk_mut(chunk).get_mut(index) {
                    None => (chunk, index) = (chunk + 1, 0),
                    Some((key, _)) if !range.contains(key) => return None,
                    Some((key, value)) => {
                        if is_wanted(key, value) {
                            return Some(self.remove_at((chunk, index)));
                        }
                        index += 1;
                    }
                }
            }
            None
        })
    }

    /// Returns the position of `key`, or as an error the position at which to insert it.
    fn find<Q: Ord + ?Sized>(&self, key: &Q) -> Result<Position, Position>
    where
        K: Borrow<Q>,
    {
        // A key above all others belongs to the last chunk, which therefore needs no comparison.
        let chunk = match self.earlier() {
            [] => 0,
            earlier => earlier.partition_point(|chunk| chunk[chunk.len() - 1].0.borrow() < key),
        };
        match self.chunk(chunk).binary_search_by(|entry| entry.0.borrow().cmp(key)) {
            Ok(index) => Ok((chunk, index)),
            Err(index) => Err((chunk, index)),
        }
    }
}

/// The place of one key in a [`SortedMap`].
pub enum Entry<'a, K, V> {
    Occupied(OccupiedEntry<'a, K, V>),
    Vacant(VacantEntry<'a, K, V>),
}

impl<'a, K, V> Entry<'a, K, V> {
    pub fn and_modify(mut self, modify: impl FnOnce(&mut V)) -> Self {
        if let Self::Occupied(entry) = &mut self {
            modify(entry.get_mut());
        }
        self
    }

    pub fn or_insert_with(self, value: impl FnOnce() -> V) -> &'a mut V {
        match self {
            Self::Occupied(entry) => entry.into_mut(),
            Self::Vacant(entry) => entry.insert(value()),
        }
    }

    pub fn or_insert(self, value: V) -> &'a mut V {
        self.or_insert_with(|| value)
    }

    pub fn or_default(self) -> &'a mut V
    where
        V: Default,
    {
        self.or_insert_with(V::default)
    }
}

/// The place of a key that has a value.
pub struct OccupiedEntry<'a, K, V> {
    map: &'a mut SortedMap<K, V>,
    position: Position,
}

impl<'a, K, V> OccupiedEntry<'a, K, V> {
    pub fn key(&self) -> &K {
        &self.map.at(self.position).0
    }

    pub fn get_mut(&mut self) -> &mut V {
        &mut self.map.at_mut(self.position).1
    }

    pub fn into_mut(self) -> &'a mut V {
        &mut self.map.at_mut(self.position).1
    }

    pub fn remove(self) -> V {
        self.remove_entry().1
    }

    pub fn remove_entry(self) -> (K, V) {
        self.map.remove_at(self.position)
    }
}

/// The place of a key that has no value.
pub struct VacantEntry<'a, K, V> {
    map: &'a mut SortedMap<K, V>,
    position: Position,
    key: K,
}

impl<'a, K, V> VacantEntry<'a, K, V> {
    pub fn insert(self, value: V) -> &'a mut V {
        self.map.insert_at(self.position, (self.key, value))
    }
}

/// An iterator over the entries of a [`SortedMap`], in key order.
pub struct Iter<'a, K, V> {
    map: &'a SortedMap<K, V>,
    front: Position,
    /// The position after the last remaining entry.
    back: Position,
}

impl<K, V> Clone for Iter<'_, K, V> {
    fn clone(&self) -> Self {
        Self { ..*self }
    }
}

impl<'a, K, V> Iterator for Iter<'a, K, V> {
    type Item = (&'a K, &'a V);

    fn next(&mut self) -> Option<Self::Item> {
        while self.front < self.back {
            let (chunk, index) = self.front;
            if let Some((key, value)) = self.map.chunk(chunk).get(index) {
                self.front = (chunk, index + 1);
                return Some((key, value));
            }
            self.front = (chunk + 1, 0);
        }
        None
    }
}

impl<K, V> DoubleEndedIterator for Iter<'_, K, V> {
    fn next_back(&mut self) -> Option<Self::Item> {
        while self.front < self.back {
            let (chunk, index) = self.back;
            if index > 0 {
                self.back = (chunk, index - 1);
                let (key, value) = self.map.at(self.back);
                return Some((key, value));
            }
            self.back = (chunk - 1, self.map.chunk(chunk - 1).len());
        }
        None
    }
}

/// An iterator over the keys of a [`SortedMap`] or the members of a [`SortedSet`], in order.
pub struct Keys<'a, K, V>(Iter<'a, K, V>);

impl<K, V> Clone for Keys<'_, K, V> {
    fn clone(&self) -> Self {
        Self(self.0.clone())
    }
}

impl<'a, K, V> Iterator for Keys<'a, K, V> {
    type Item = &'a K;

    fn next(&mut self) -> Option<&'a K> {
        Some(self.0.next()?.0)
    }
}

impl<K, V> DoubleEndedIterator for Keys<'_, K, V> {
    fn next_back(&mut self) -> Option<Self::Item> {
        Some(self.0.next_back()?.0)
    }
}

/// An iterator over the keys and mutable values of a [`SortedMap`], in key order.
pub type IterMut<'a, K, V> =
    iter::Map<EntriesMut<'a, K, V>, fn(&'a mut (K, V)) -> (&'a K, &'a mut V)>;

type EntriesMut<'a, K, V> =
    iter::Chain<Flatten<slice::IterMut<'a, Vec<(K, V)>>>, slice::IterMut<'a, (K, V)>>;

impl<K, V> IntoIterator for SortedMap<K, V> {
    type Item = (K, V);
    type IntoIter = vec::IntoIter<(K, V)>;

    fn into_iter(mut self) -> Self::IntoIter {
        if self.earlier.is_none() {
            return self.last.into_iter();
        }
        let mut all = Vec::with_capacity(self.len());
        for chunk in 0..=self.earlier().len() {
            all.append(self.chunk_mut(chunk));
        }
        all.into_iter()
    }
}

impl<'a, K, V> IntoIterator for &'a SortedMap<K, V> {
    type Item = (&'a K, &'a V);
    type IntoIter = Iter<'a, K, V>;

    fn into_iter(self) -> Self::IntoIter {
        self.iter()
    }
}

impl<'a, K, V> IntoIterator for &'a mut SortedMap<K, V> {
    type Item = (&'a K, &'a mut V);
    type IntoIter = IterMut<'a, K, V>;

    fn into_iter(self) -> Self::IntoIter {
        self.iter_mut()
    }
}

impl<K: Ord, V> Extend<(K, V)> for SortedMap<K, V> {
    fn extend<I: IntoIterator<Item = (K, V)>>(&mut self, entries: I) {
        for (key, value) in entries {
            self.insert(key, value);
        }
    }
}

impl<K: Ord, V> SortedMap<K, Vec<V>> {
    /// Groups the values of `pairs` by their keys. The values of each key keep their order.
    pub fn grouped(pairs: impl IntoIterator<Item = (K, V)>) -> Self {
        let mut groups = Self::new();
        for (key, value) in pairs {
            groups.entry(key).or_default().push(value);
        }
        groups
    }
}

impl<K: Ord> SortedMap<K, usize> {
    /// Counts how often each of `keys` occurs.
    pub fn counted(keys: impl IntoIterator<Item = K>) -> Self {
        let mut counts = Self::new();
        for key in keys {
            *counts.entry(key).or_default() += 1;
        }
        counts
    }
}

impl<K: Ord, V> FromIterator<(K, V)> for SortedMap<K, V> {
    fn from_iter<I: IntoIterator<Item = (K, V)>>(entries: I) -> Self {
        let mut map = Self::new();
        for entry in entries {
            // Of several equal keys, the standard map also keeps the last one.
            match map.find(&entry.0) {
                Ok(position) => *map.at_mut(position) = entry,
                Err(position) => _ = map.insert_at(position, entry),
            }
        }
        map
    }
}

impl<K: Ord, V, const N: usize> From<[(K, V); N]> for SortedMap<K, V> {
    fn from(entries: [(K, V); N]) -> Self {
        Self::from_iter(entries)
    }
}

impl<K: Ord + Borrow<Q>, Q: Ord + ?Sized, V> Index<&Q> for SortedMap<K, V> {
    type Output = V;

    #[track_caller]
    fn index(&self, key: &Q) -> &V {
        self.get(key).expect("the map contains the key")
    }
}

impl<K, V> Default for SortedMap<K, V> {
    fn default() -> Self {
        Self::new()
    }
}

impl<K: PartialEq, V: PartialEq> PartialEq for SortedMap<K, V> {
    fn eq(&self, other: &Self) -> bool {
        self.len() == other.len() && self.iter().eq(other)
    }
}

impl<K: Eq, V: Eq> Eq for SortedMap<K, V> {}

impl<K: fmt::Debug, V: fmt::Debug> fmt::Debug for SortedMap<K, V> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_map().entries(self).finish()
    }
}

impl<K: Serialize, V: Serialize> Serialize for SortedMap<K, V> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_map(self)
    }
}

/// An ordered set whose methods behave like those of [`BTreeSet`](std::collections::BTreeSet), at
/// the costs stated for [`SortedMap`].
#[derive(Clone, PartialEq, Eq)]
pub struct SortedSet<T>(SortedMap<T, ()>);

impl<T> SortedSet<T> {
    pub const fn new() -> Self {
        Self(SortedMap::new())
    }

    pub fn len(&self) -> usize {
        self.0.len()
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub fn clear(&mut self) {
        self.0.clear();
    }

    pub fn iter(&self) -> Keys<'_, T, ()> {
        self.0.keys()
    }

    #[inline]
    pub fn first(&self) -> Option<&T> {
        Some(self.0.first_key_value()?.0)
    }

    pub fn last(&self) -> Option<&T> {
        self.iter().next_back()
    }

    pub fn pop_first(&mut self) -> Option<T> {
        Some(self.0.pop_first()?.0)
    }

    pub fn retain(&mut self, mut keep: impl FnMut(&T) -> bool) {
        self.0.retain(|member, ()| keep(member));
    }
}

impl<T: Ord> SortedSet<T> {
    /// Adds `member`, and returns `true` if it was not in the set before.
    pub fn insert(&mut self, member: T) -> bool {
        self.0.insert(member, ()).is_none()
    }

    /// Removes `member`, and returns `true` if it was in the set.
    pub fn remove<Q: Ord + ?Sized>(&mut self, member: &Q) -> bool
    where
        T: Borrow<Q>,
    {
        self.0.remove(member).is_some()
    }

    pub fn contains<Q: Ord + ?Sized>(&self, member: &Q) -> bool
    where
        T: Borrow<Q>,
    {
        self.0.contains_key(member)
    }

    /// Returns the member that equals `member`.
    pub fn get<Q: Ord + ?Sized>(&self, member: &Q) -> Option<&T>
    where
        T: Borrow<Q>,
    {
        Some(&self.0.at(self.0.find(member).ok()?).0)
    }

    /// Returns the members that are in `range`. An inverted range has no members.
    pub fn range(&self, range: impl RangeBounds<T>) -> Keys<'_, T, ()> {
        Keys(self.0.range(range))
    }
}

impl<T> IntoIterator for SortedSet<T> {
    type Item = T;
    type IntoIter = iter::Map<vec::IntoIter<(T, ())>, fn((T, ())) -> T>;

    fn into_iter(self) -> Self::IntoIter {
        self.0.into_iter().map(|(member, ())| member)
    }
}

impl<'a, T> IntoIterator for &'a SortedSet<T> {
    type Item = &'a T;
    type IntoIter = Keys<'a, T, ()>;

    fn into_iter(self) -> Self::IntoIter {
        self.iter()
    }
}

impl<T: Ord> Extend<T> for SortedSet<T> {
    fn extend<I: IntoIterator<Item = T>>(&mut self, members: I) {
        for member in members {
            self.insert(member);
        }
    }
}

impl<'a, T: Ord + Copy> Extend<&'a T> for SortedSet<T> {
    fn extend<I: IntoIterator<Item = &'a T>>(&mut self, members: I) {
        self.extend(members.into_iter().copied());
    }
}

impl<T: Ord> FromIterator<T> for SortedSet<T> {
    fn from_iter<I: IntoIterator<Item = T>>(members: I) -> Self {
        Self(members.into_iter().map(|member| (member, ())).collect())
    }
}

impl<T: Ord, const N: usize> From<[T; N]> for SortedSet<T> {
    fn from(members: [T; N]) -> Self {
        Self::from_iter(members)
    }
}

impl<T> Default for SortedSet<T> {
    fn default() -> Self {
        Self::new()
    }
}

impl<T: fmt::Debug> fmt::Debug for SortedSet<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_set().entries(self).finish()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;
    use std::collections::BTreeMap;

    fn bound() -> impl Strategy<Value = Bound<u16>> {
        let key = || 0..600_u16;
        prop_oneof![
            key().prop_map(Bound::Included),
            key().prop_map(Bound::Excluded),
            Just(Bound::Unbounded)
        ]
    }

    /// Applies one expression to both maps, and asserts that the results are equal.
    macro_rules! agree {
        ($ours:ident, $model:ident, |$map:ident| $result:expr) => {
            assert_eq!(
                {
                    let $map = &mut $ours;
                    $result
                },
                {
                    let $map = &mut $model;
                    $result
                }
            )
        };
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(winstorm_test_size::cases(512)))]
        #[test]
        fn the_map_behaves_like_a_b_tree(
            steps in prop::collection::vec((0..10, 0..600_u16, bound(), bound()), 0..60),
        ) {
            let (mut ours, mut model) = (SortedMap::new(), BTreeMap::new());
            for (step, key, start, end) in steps {
                // The standard map panics on an inverted range.
                let range = match (start, end) {
                    (
                        Bound::Included(a) | Bound::Excluded(a),
                        Bound::Included(b) | Bound::Excluded(b),
                    ) if a >= b => (Bound::Included(b), Bound::Included(a)),
                    range => range,
                };
                let many = (key..key + 200).step_by(1 + usize::from(key % 3)).map(|new_key| (new_key, key));
                match step {
                    0 => agree!(ours, model, |map| map.extend(many.clone())),
                    1 => agree!(ours, model, |map| map.extend(many.clone().rev())),
                    2 => agree!(ours, model, |map| map.insert(key, 1)),
                    3 => agree!(ours, model, |map| map.remove(&key)),
                    4 => agree!(ours, model, |map| {
                        *map.entry(key).and_modify(|n| *n += 1).or_default()
                    }),
                    5 => agree!(ours, model, |map| {
                        Vec::from_iter((0..key % 100).map(|_| map.pop_first()))
                    }),
                    6 => agree!(ours, model, |map| map.retain(|stored_key, _| stored_key / 100 != key / 100)),
                    7 => agree!(ours, model, |map| {
                        let is_wanted = |stored_key: &u16, _: &mut u16| stored_key % 128 >= key % 8;
                        Vec::from_iter(map.extract_if(range, is_wanted).take(key.into()))
                    }),
                    8 => agree!(ours, model, |map| {
                        map.range_mut(range).for_each(|(_, n)| *n += 1)
                    }),
                    _ => agree!(ours, model, |map| {
                        let mut entries = map.range(range).map(|(&key, _)| key);
                        let ends = Vec::from_iter(entries.by_ref().rev().take(key.into()));
                        (ends, Vec::from_iter(entries))
                    }),
                }
                agree!(ours, model, |map| (map.len(), map.get(&key), map.last_key_value()));
                assert!(ours.iter().eq(&model));
                assert!(ours.earlier().iter().all(|chunk| (1..=CHUNK_MAX).contains(&chunk.len())));
                assert!(ours.last.len() <= CHUNK_MAX && ours.is_empty() == model.is_empty());
            }
            agree!(ours, model, |map| format!("{map:?}"));
            assert!(ours.into_iter().eq(model));
        }
    }

    #[test]
    fn ascending_keys_fill_their_chunks_and_sparse_chunks_release_memory() {
        let mut set = SortedSet::from_iter(0..100 * CHUNK_MAX);
        assert_eq!(set.0.end(), (99, CHUNK_MAX));
        let half = set.len() / 2;
        (0..half).filter(|n| n % CHUNK_MAX > 0).for_each(|n| assert!(set.remove(&n)));
        assert!(set.0.earlier()[0].capacity() <= 2 * CHUNK_SPARSE);
        set.retain(|n| n % CHUNK_MAX == 0);
        assert!(set.0.earlier().iter().all(|chunk| chunk.capacity() <= 2 * CHUNK_SPARSE));
    }
}
