//! Sorting and deduplication for code in which speed does not matter.

use crate::sorted_map::SortedSet;
use std::cmp::Ordering;
use std::mem;

/// Sorts `items` in ascending order of `key`. The sort is stable, and computes each key once.
///
/// Prefer this function to `slice::sort_by_key` where speed does not matter. The standard sort is
/// compiled again for every call site, whereas all callers of this function share one copy.
pub fn sort_by_key<T, K: Ord>(items: &mut [T], mut key: impl FnMut(&T) -> K) {
    let mut keys = Vec::with_capacity(items.len());
    for item in &*items {
        keys.push(key(item));
    }
    sort_indices(keys.len(), &|a, b| keys[a].cmp(&keys[b]), &mut |a, b| items.swap(a, b));
}

/// Returns `items` in the order that [`sort_by_key`] gives them.
pub fn sorted_by_key<T, K: Ord>(
    items: impl IntoIterator<Item = T>,
    key: impl FnMut(&T) -> K,
) -> Vec<T> {
    let mut items = Vec::from_iter(items);
    sort_by_key(&mut items, key);
    items
}

/// Sorts `len` items by swapping them. `compare` takes the indices that the items had at first.
fn sort_indices(
    len: usize,
    compare: &dyn Fn(usize, usize) -> Ordering,
    swap: &mut dyn FnMut(usize, usize),
) {
    let mut sources = Vec::from_iter(0..len);
    sources.sort_by(|&a, &b| compare(a, b));
    // Follow each cycle of the permutation once, marking its places as done.
    for start in 0..len {
        let mut place = start;
        while sources[place] != start {
            let source = mem::replace(&mut sources[place], place);
            swap(place, source);
            place = source;
        }
        sources[place] = place;
    }
}

/// Returns the distinct items, in order of first appearance.
pub fn unique_in_order<T: Ord + Clone>(items: impl Iterator<Item = T>) -> Vec<T> {
    let mut seen = SortedSet::new();
    items.filter(|item| seen.insert(item.clone())).collect()
}

#[cfg(test)]
mod tests {
    proptest::proptest! {
        #[test]
        fn the_shared_sort_agrees_with_the_standard_stable_sort(mut items: Vec<u8>) {
            let sorted = super::sorted_by_key(items.clone(), |item| item % 16);
            items.sort_by_key(|item| item % 16);
            assert_eq!(sorted, items);
        }
    }
}
