//! The number of seeds and cases that randomized tests use.

use std::ops::Range;

/// The minimum number of seeds to which an unoptimised build reduces a randomized test. The number
/// is small because such builds run ten times slower.
const SEEDS_MIN: u64 = 10;

/// Returns the seeds that a randomized test should run with.
///
/// An optimised build, as used in CI, gets `0..all`. An unoptimised build gets an eighth of that
/// range.
pub fn seeds(all: u64) -> Range<u64> {
    if cfg!(debug_assertions) { 0..(all / 8).max(SEEDS_MIN).min(all) } else { 0..all }
}

/// Returns the number of cases for a property test, reduced in the same way as [`seeds`].
pub fn cases(all: u32) -> u32 {
    seeds(all.into()).end as u32
}
