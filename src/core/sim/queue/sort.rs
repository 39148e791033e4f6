//! A counting sort for the keys of a bucket.
//!
//! Times within a bucket are usually spread evenly. Distributing the keys by their high bits into
//! somewhat more bins than there are keys puts nearly all of them in order, without comparisons
//! that the processor could mispredict.

/// The minimum number of keys for which the counting sort is used. For fewer keys, a comparison
/// sort is just as fast.
const KEYS_MIN: usize = 24;
/// The maximum number of keys for which the counting sort is used. For more keys, the bins would
/// not fit in the CPU cache.
const KEYS_MAX: usize = 1 << 14;
/// The maximum number of keys that may fall into one bin of the counting sort.
///
/// The keys within a bin are ordered by an insertion sort, which takes quadratic time. If any bin
/// has more keys, a comparison sort is used instead.
const CLUMP_MAX: u16 = 32;

/// Scratch buffers for sorting, reused across buckets.
#[derive(Clone, Default, Debug)]
pub(crate) struct KeySorter {
    bins: Vec<u16>,
    dealt: Vec<u64>,
}

impl KeySorter {
    /// Sorts keys that are all below 2^`bits`; `bits` is at least 32.
    pub(super) fn sort(&mut self, keys: &mut [u64], bits: u32) {
        if !(KEYS_MIN..=KEYS_MAX).contains(&keys.len()) {
            return keys.sort_unstable();
        }
        let bin_bits = keys.len().ilog2() + 2;
        let bin_of = |key: u64| (key >> (bits - bin_bits)) as usize;
        self.bins.clear();
        self.bins.resize(1 << bin_bits, 0);
        let bins = &mut self.bins[..];
        for &key in keys.iter() {
            bins[bin_of(key)] += 1;
        }
        if bins.iter().fold(0, |most, &count| most.max(count)) > CLUMP_MAX {
            return keys.sort_unstable();
        }
        let mut before = 0;
        for bin in bins.iter_mut() {
            before += std::mem::replace(bin, before);
        }
        self.dealt.clear();
        self.dealt.extend_from_slice(keys);
        for &key in &self.dealt {
            let bin = &mut bins[bin_of(key)];
            keys[usize::from(*bin)] = key;
            *bin += 1;
        }
        sort_by_insertion(keys);
    }

    /// Returns the bytes allocated.
    pub(super) fn bytes(&self) -> usize {
        self.bins.capacity() * size_of::<u16>() + self.dealt.capacity() * size_of::<u64>()
    }
}

/// Sorts keys that are nearly in order. Moving a key by one position, the most common case, takes
/// no branch.
fn sort_by_insertion(keys: &mut [u64]) {
    let mut greatest = keys[0];
    for next in 1..keys.len() {
        let key = keys[next].min(greatest);
        greatest = keys[next].max(greatest);
        let mut at = next - 1;
        while at > 0 && keys[at - 1] > key {
            keys[at] = keys[at - 1];
            at -= 1;
        }
        keys[at] = key;
    }
    keys[keys.len() - 1] = greatest;
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    proptest! {
        #[test]
        fn keys_are_sorted_however_they_clump(
            drawn in prop::collection::vec(any::<u64>(), 0..600),
            bits in 32u32..=64,
            unused in 0u32..12,
        ) {
            let mut keys: Vec<u64> = drawn.iter().map(|key| key >> (64 - bits + unused)).collect();
            let mut expected = keys.clone();
            expected.sort_unstable();
            KeySorter::default().sort(&mut keys, bits);
            prop_assert_eq!(keys, expected);
        }
    }
}
