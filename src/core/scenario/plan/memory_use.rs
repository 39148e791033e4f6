//! The unit in which plugins state their share of the memory of a run.

/// A number of similar items that a run holds in memory at the same time.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct MemoryUse {
    /// The name of the items in the plural, such as `WINS records`.
    pub what: &'static str,
    /// The number of items.
    pub count: u64,
    /// The approximate size of one item in bytes.
    pub bytes_each: u64,
}

impl MemoryUse {
    /// Creates the entry for `count` items of `bytes_each` bytes.
    pub fn new(what: &'static str, count: u64, bytes_each: u64) -> MemoryUse {
        MemoryUse { what, count, bytes_each }
    }

    /// Returns the size of all the items in bytes.
    pub fn bytes(self) -> u64 {
        self.count.saturating_mul(self.bytes_each)
    }
}
