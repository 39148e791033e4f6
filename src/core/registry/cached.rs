//! A number that is computed when it is first needed.

use std::sync::atomic::{AtomicU64, Ordering};

/// The complement of a cached result, or zero if there is none. `u64::MAX` is thus never cached.
#[derive(Default)]
pub(super) struct Cached(AtomicU64);

impl Cached {
    /// Returns the cached result, calling `compute` if there is none.
    #[inline]
    pub(super) fn get_or(&self, compute: impl FnOnce() -> u64) -> u64 {
        let mut stored = self.0.load(Ordering::Relaxed);
        if stored == 0 {
            stored = !compute();
            self.0.store(stored, Ordering::Relaxed);
        }
        !stored
    }
}

impl Clone for Cached {
    #[inline]
    fn clone(&self) -> Cached {
        Cached(AtomicU64::new(self.0.load(Ordering::Relaxed)))
    }
}
