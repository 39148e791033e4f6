//! The remote name cache, which keeps answers for ten minutes (Q236901).
//!
//! Entries are removed only when the cache is purged or when an insertion finds them expired or
//! needs room, so the cache has no deadline of its own. Negative answers are not cached.

use std::net::Ipv4Addr;
use winstorm_base::SimTime;
use winstorm_wire::NetbiosName;

/// Maximum number of addresses in an answer, which is as many as WINS stores for a name.
pub const ADDRESSES_MAX: usize = 25;

/// A cached answer to a name query.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct CacheEntry {
    pub name: NetbiosName,
    pub expires: SimTime,
    pub group: bool,
    /// Whether the answer came from a broadcast query.
    pub by_broadcast: bool,
    pub first: Ipv4Addr,
    /// The addresses after the first. Empty for most names.
    pub more: Box<[Ipv4Addr]>,
}

impl CacheEntry {
    /// Creates an entry for a unique name with one address and no expiry.
    pub(super) fn new(name: NetbiosName, first: Ipv4Addr) -> CacheEntry {
        let expires = SimTime::MAX;
        let more = Box::default();
        CacheEntry { name, expires, group: false, by_broadcast: false, first, more }
    }
}

/// Cached answers, sorted by name.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(super) struct Cache {
    entries: Vec<CacheEntry>,
}

impl Cache {
    /// Prefetches the first `count` entries.
    pub(super) fn prefetch(&self, count: usize) {
        winstorm_base::prefetch_all(&self.entries[..self.entries.len().min(count)]);
    }

    /// Returns the entry for `name`, unless it has expired.
    pub(super) fn get(&self, name: &NetbiosName, now: SimTime) -> Option<&CacheEntry> {
        let index = self.entries.binary_search_by(|entry| entry.name.cmp(name)).ok()?;
        Some(&self.entries[index]).filter(|entry| now < entry.expires)
    }

    /// Inserts an answer. If the cache already has `capacity` entries, evicts the one that would
    /// expire first.
    pub(super) fn put(&mut self, entry: CacheEntry, capacity: u16, now: SimTime) {
        self.entries.retain(|held| now < held.expires);
        match self.entries.binary_search_by(|held| held.name.cmp(&entry.name)) {
            Ok(index) => self.entries[index] = entry,
            Err(_) if capacity == 0 => {}
            Err(mut index) => {
                if self.entries.len() >= usize::from(capacity) {
                    let oldest = (0..self.entries.len()).min_by_key(|&i| self.entries[i].expires);
                    let oldest = oldest.expect("a full cache is not empty");
                    self.entries.remove(oldest);
                    index -= usize::from(oldest < index);
                }
                self.entries.insert(index, entry);
            }
        }
    }

    /// Removes the entry for `name`.
    pub(super) fn forget(&mut self, name: &NetbiosName) {
        self.entries.retain(|entry| entry.name != *name);
    }

    /// Removes all entries and frees their memory.
    pub(crate) fn purge(&mut self) {
        self.entries = Vec::new();
    }

    /// Returns all entries, including expired ones.
    pub(super) fn entries(&self) -> &[CacheEntry] {
        &self.entries
    }

    /// Returns the heap memory used, in bytes.
    #[cfg(test)]
    pub(crate) fn heap_bytes(&self) -> usize {
        let more = |entry: &CacheEntry| size_of_val(&*entry.more);
        self.entries.capacity() * size_of::<CacheEntry>()
            + self.entries.iter().map(more).sum::<usize>()
    }
}
