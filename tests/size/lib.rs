//! Chooses the sizes of tests: the number of seeds, hosts and scenarios that they try.
//!
//! The environment variable `WINSTORM_TEST_SIZE` is `small`, which is the default, or `full`. It is
//! read when the tests run, so both sizes share one build, in any profile.

use std::ops::Range;

const VARIABLE: &str = "WINSTORM_TEST_SIZE";

/// A small test tries one in this many seeds or items.
const REDUCTION: usize = 8;

/// A small test keeps at least this many of its seeds.
const SEEDS_MIN: u64 = 10;

/// Returns `true` if the tests run at full size.
///
/// # Panics
///
/// Panics if the setting is neither `small` nor `full`, as do all functions of this crate.
#[allow(clippy::disallowed_methods, reason = "the setting comes from the environment")]
pub fn is_full_size() -> bool {
    let setting = std::env::var_os(VARIABLE).unwrap_or_default();
    means_full(&setting.to_string_lossy())
}

/// Returns `full` or `small`, according to the setting.
pub fn sized<T>(full: T, small: T) -> T {
    if is_full_size() { full } else { small }
}

/// Returns all `items` at full size, and otherwise every eighth.
pub fn sample<T>(items: impl IntoIterator<Item = T>) -> Vec<T> {
    items.into_iter().step_by(sized(1, REDUCTION)).collect()
}

/// Returns the seeds `0..all` at full size, and otherwise the first eighth, but at least ten.
pub fn seeds(all: u64) -> Range<u64> {
    let reduced = (all / REDUCTION as u64).max(SEEDS_MIN).min(all);
    0..sized(all, reduced)
}

/// Returns the number of cases for a property test, reduced in the same way as [`seeds`].
pub fn cases(all: u32) -> u32 {
    seeds(all.into()).end as u32
}

fn means_full(setting: &str) -> bool {
    match setting {
        "" | "small" => false,
        "full" => true,
        other => panic!("{VARIABLE} is `{other}`, but must be `small` or `full`"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tests_are_small_by_default() {
        assert_eq!(["", "small", "full"].map(means_full), [false, false, true]);
    }

    #[test]
    #[should_panic(expected = "must be `small` or `full`")]
    fn a_misspelled_size_is_refused() {
        means_full("ful");
    }
}
