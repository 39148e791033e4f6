//! A browse list: servers or domains sorted by name, each with its source and expiry time.

use super::fetch::ServerEntry;
use crate::wire::browse::{ServerType, to_netbios_name};
use std::cmp::Ordering;
use std::net::Ipv4Addr;
use winstorm_base::SimTime;
use winstorm_wire::{NetbiosName, Suffix};

/// Names that were added (`true`) or removed (`false`).
pub(super) type ListChanges = Vec<(NetbiosName, bool)>;

/// The source of a browse list entry.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum EntrySource {
    /// Announcements on this subnet.
    Subnet,
    /// A list fetched from a higher-ranking browser. A backup browser fetches from the local
    /// master, and a local master fetches from the domain master.
    Upstream,
    /// The list of the local master at this address. Used only on the domain master.
    LocalMaster(Ipv4Addr),
    /// The `<1B>` names registered in WINS.
    Wins,
}

/// A server or domain in a browse list.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct BrowseEntry {
    /// The server or domain name, with suffix `<00>`.
    pub name: NetbiosName,
    /// The services that the server offers.
    pub server_type: ServerType,
    /// The source of the entry.
    pub from: EntrySource,
    /// The time at which the entry is removed.
    pub expires: SimTime,
    os_version: [u8; 2],
    /// The comment, boxed twice to keep the pointer thin: most entries have none, and a run has
    /// millions of entries.
    comment: Option<Box<Box<[u8]>>>,
}

impl BrowseEntry {
    #[inline]
    pub(super) fn new(entry: ServerEntry<'_>, from: EntrySource, expires: SimTime) -> BrowseEntry {
        BrowseEntry {
            name: to_netbios_name(entry.name, Suffix::WORKSTATION),
            server_type: entry.server_type.without(ServerType::LOCAL_LIST_ONLY),
            from,
            expires,
            os_version: entry.os_version,
            comment: (!entry.comment.is_empty()).then(|| Box::new(entry.comment.into())),
        }
    }

    /// Returns the entry in the form that is sent to clients.
    #[inline]
    pub(crate) fn as_server_entry(&self) -> ServerEntry<'_> {
        ServerEntry {
            name: self.name.base(),
            os_version: self.os_version,
            server_type: self.server_type,
            comment: self.comment.as_deref().map_or(&[], |comment| comment),
        }
    }

    pub(crate) fn is_potential_browser(&self) -> bool {
        self.server_type.contains(ServerType::POTENTIAL_BROWSER)
    }

    /// Returns `true` if the entry came from an announcement on this subnet.
    pub fn is_local(&self) -> bool {
        self.from == EntrySource::Subnet
    }
}

/// A list of servers or domains.
///
/// The entries are kept in one sorted vector, because whole lists are merged and served far more
/// often than single names are added.
#[derive(Clone, Debug, Default)]
pub struct BrowseList {
    entries: Vec<BrowseEntry>,
    /// The number of entries that were announced on this subnet.
    local: u32,
    /// The time at which the list is next checked for expired entries. No entry expires earlier.
    /// Refreshing an entry leaves this time unchanged; it is recomputed by the check.
    sweep_at: Option<SimTime>,
}

impl BrowseList {
    /// Returns the entries, sorted by name.
    pub fn entries(&self) -> &[BrowseEntry] {
        &self.entries
    }

    /// Returns the entry for `name`, ignoring the suffix.
    pub fn get(&self, name: NetbiosName) -> Option<&BrowseEntry> {
        self.search(name).ok().map(|index| &self.entries[index])
    }

    fn search(&self, name: NetbiosName) -> Result<usize, usize> {
        let name = name.with_suffix(Suffix::WORKSTATION);
        self.entries.binary_search_by(|entry| entry.name.cmp(&name))
    }

    /// Returns the entries from the name `first` onwards, or all entries if `first` is empty.
    pub(super) fn beginning_at(&self, first: &[u8]) -> &[BrowseEntry] {
        let (Ok(index) | Err(index)) = self.search(to_netbios_name(first, Suffix::WORKSTATION));
        &self.entries[if first.is_empty() { 0 } else { index }..]
    }

    /// Returns the number of entries that were announced on this subnet.
    pub(super) fn local_count(&self) -> u32 {
        self.local
    }

    pub(super) fn sweep_at(&self) -> Option<SimTime> {
        self.sweep_at
    }

    /// Inserts or replaces `entry`. A new name is dropped if the list already has `limit` entries.
    pub(super) fn put(&mut self, entry: BrowseEntry, limit: u32) -> ListChanges {
        let (name, index) = (entry.name, self.search(entry.name));
        if index.is_err() && self.entries.len() >= limit as usize {
            return Vec::new();
        }
        self.count(entry.is_local(), entry.expires);
        match index {
            Ok(index) => {
                self.local -=
                    u32::from(std::mem::replace(&mut self.entries[index], entry).is_local());
                Vec::new()
            }
            Err(index) => {
                self.entries.insert(index, entry);
                vec![(name, true)]
            }
        }
    }

    pub(super) fn remove(&mut self, name: NetbiosName) -> ListChanges {
        let Ok(index) = self.search(name) else { return Vec::new() };
        self.local -= u32::from(self.entries.remove(index).is_local());
        vec![(name, false)]
    }

    /// Retains the entries for which `keeps` returns `true`. The closure may modify them.
    pub(super) fn retain(
        &mut self,
        mut keeps: impl FnMut(&mut BrowseEntry) -> bool,
    ) -> ListChanges {
        let gone = self.entries.extract_if(.., |entry| !keeps(entry));
        let changes = gone.map(|entry| (entry.name, false)).collect();
        self.recount();
        changes
    }

    /// Merges a fetched list into this one.
    ///
    /// Entries announced on this subnet are not overwritten. Entries whose source is `replaces` are
    /// removed if the fetched list lacks them.
    pub(super) fn merge(
        &mut self,
        mut fetched: Vec<BrowseEntry>,
        replaces: Option<EntrySource>,
        limit: u32,
    ) -> ListChanges {
        if !fetched.is_sorted_by(|a, b| a.name < b.name) {
            fetched.sort_by_key(|entry| entry.name);
            fetched.dedup_by_key(|entry| entry.name);
        }
        let (mut fetched, mut new) = (fetched.into_iter(), Vec::new());
        let mut changes = self.retain(|own| {
            while let Some(next) = fetched.as_slice().first() {
                match next.name.cmp(&own.name) {
                    Ordering::Less => new.extend(fetched.next()),
                    Ordering::Equal => {
                        if let Some(entry) = fetched.next().filter(|_| !own.is_local()) {
                            *own = entry;
                        }
                        return true;
                    }
                    Ordering::Greater => break,
                }
            }
            Some(own.from) != replaces
        });
        new.extend(fetched);
        new.truncate((limit as usize).saturating_sub(self.entries.len()));
        if !new.is_empty() {
            changes.extend(new.iter().map(|entry| (entry.name, true)));
            self.entries.reserve_exact(new.len());
            self.entries.append(&mut new);
            // Two sorted runs: the stable sort merges them in one pass.
            self.entries.sort_by_key(|entry| entry.name);
            self.recount();
        }
        changes
    }

    /// Replaces the contents with a copy of `other` and returns the changes.
    pub(super) fn copy_from(&mut self, other: &BrowseList) -> ListChanges {
        let only_in = |a: &BrowseList, b: &BrowseList, is_new| {
            // Both lists are sorted, so one pass over each finds the differences.
            let mut others = b.entries.iter().map(|entry| entry.name).peekable();
            let missing = a.entries.iter().filter(|entry| {
                while others.next_if(|&other| other < entry.name).is_some() {}
                others.next_if_eq(&entry.name).is_none()
            });
            Vec::from_iter(missing.map(|entry| (entry.name, is_new)))
        };
        let changes = [only_in(self, other, false), only_in(other, self, true)].concat();
        self.clone_from(other);
        changes
    }

    fn count(&mut self, is_local: bool, expires: SimTime) {
        self.local += u32::from(is_local);
        if expires < self.sweep_at.unwrap_or(SimTime::MAX) {
            self.sweep_at = Some(expires);
        }
    }

    fn recount(&mut self) {
        (self.local, self.sweep_at) = (0, None);
        for index in 0..self.entries.len() {
            self.count(self.entries[index].is_local(), self.entries[index].expires);
        }
    }
}
