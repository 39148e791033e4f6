//! Sorting and deduplication for code outside the event loop.

use crate::SortedSet;
use std::cmp::Ordering;

/// Returns `items` in ascending order of `key`. The sort is stable, and computes each key once.
///
/// Prefer this function to `slice::sort_by_key` where speed does not matter. The standard sort is
/// compiled again for every call site, whereas all callers of this function share one copy.
pub fn sorted_by_key<T, K: Ord>(
    items: impl IntoIterator<Item = T>,
    key: impl FnMut(&T) -> K,
) -> Vec<T> {
    let mut items: Vec<Option<T>> = items.into_iter().map(Some).collect();
    let keys: Vec<K> = items.iter().flatten().map(key).collect();
    let order = sorted_indices(keys.len(), &|a, b| keys[a].cmp(&keys[b]));
    order.into_iter().map(|index| items[index].take().expect("each index occurs once")).collect()
}

fn sorted_indices(len: usize, compare: &dyn Fn(usize, usize) -> Ordering) -> Vec<usize> {
    let mut order = Vec::from_iter(0..len);
    order.sort_by(|&a, &b| compare(a, b));
    order
}

/// Returns the distinct items, in order of first appearance.
pub fn unique_in_order<T: Ord + Clone>(items: impl Iterator<Item = T>) -> Vec<T> {
    let mut seen = SortedSet::new();
    items.filter(|item| seen.insert(item.clone())).collect()
}
