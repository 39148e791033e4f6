//! The cache of remote names: answers of the last ten minutes (Q236901).
//!
//! Entries leave when another comes and they have expired or room is needed, or when the cache is purged, so
//! the cache has no deadline of its own. No negative answers are kept.

use std::net::Ipv4Addr;
use winstorm_base::SimTime;
use winstorm_wire::NetbiosName;

/// Addresses an answer can hold: what WINS keeps for a name.
pub const ADDRESSES_MAX: usize = 25;

/// A remembered answer.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct CacheEntry {
    pub name: NetbiosName,
    pub expires: SimTime,
    pub group: bool,
    /// The subnet gave it.
    pub by_broadcast: bool,
    pub first: Ipv4Addr,
    /// The addresses behind the first; most names have one.
    pub more: Box<[Ipv4Addr]>,
}

impl CacheEntry {
    /// A unique name at one address, without end.
    pub fn new(name: NetbiosName, first: Ipv4Addr) -> CacheEntry {
        CacheEntry {
            name,
            expires: SimTime::MAX,
            group: false,
            by_broadcast: false,
            first,
            more: Box::default(),
        }
    }
}

/// Remembered answers in order of their names.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(super) struct Cache {
    entries: Vec<CacheEntry>,
}

impl Cache {
    /// The entry for `name`, unless it has expired.
    pub fn get(&self, name: &NetbiosName, now: SimTime) -> Option<&CacheEntry> {
        let index = self.entries.binary_search_by(|entry| entry.name.cmp(name)).ok()?;
        Some(&self.entries[index]).filter(|entry| now < entry.expires)
    }

    /// Remembers an answer, in place of the one that would expire first if `capacity` are there.
    pub fn put(&mut self, entry: CacheEntry, capacity: u16, now: SimTime) {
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

    /// Forgets one name.
    pub fn forget(&mut self, name: &NetbiosName) {
        self.entries.retain(|entry| entry.name != *name);
    }

    /// Forgets everything, and gives the memory back.
    pub fn purge(&mut self) {
        self.entries = Vec::new();
    }

    /// Expired ones included.
    pub fn entries(&self) -> &[CacheEntry] {
        &self.entries
    }

    /// Heap memory in bytes.
    pub fn heap_bytes(&self) -> usize {
        let more = |entry: &CacheEntry| size_of_val(&*entry.more);
        self.entries.capacity() * size_of::<CacheEntry>()
            + self.entries.iter().map(more).sum::<usize>()
    }
}
