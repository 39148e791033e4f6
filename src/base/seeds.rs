//! The number of seeds and cases that randomized tests use.

use std::ops::Range;

/// Lower bound for the reduced seed count; small enough for unoptimised builds, which run ten times
/// slower.
const SEEDS_MIN: u64 = 10;

/// Returns the seeds for a sweep: `0..all` in an optimised build (as in CI), otherwise an eighth of them.
pub fn seeds(all: u64) -> Range<u64> {
    if cfg!(debug_assertions) { 0..(all / 8).max(SEEDS_MIN).min(all) } else { 0..all }
}

/// Returns the number of cases for a property test, reduced in the same way as [`seeds`].
pub fn cases(all: u32) -> u32 {
    seeds(all.into()).end as u32
}
