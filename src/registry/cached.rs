//! A number that is computed when it is first needed.

use std::sync::atomic::{AtomicU64, Ordering};

/// A cached result. Zero means that the result is not known, so a result of zero is not cached.
#[derive(Default)]
pub(super) struct Cached(AtomicU64);

impl Cached {
    /// Returns the cached result, calling `compute` if there is none.
    pub(super) fn get_or(&self, compute: impl FnOnce() -> u64) -> u64 {
        let mut result = self.0.load(Ordering::Relaxed);
        if result == 0 {
            result = compute();
            self.0.store(result, Ordering::Relaxed);
        }
        result
    }
}

impl Clone for Cached {
    #[inline]
    fn clone(&self) -> Cached {
        Cached(AtomicU64::new(self.0.load(Ordering::Relaxed)))
    }
}
