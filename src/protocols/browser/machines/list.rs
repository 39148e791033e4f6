//! A browse list: servers or domains sorted by name, each with its source and expiry time.
//!
//! Every method that changes a list must keep these invariants:
//!
//! - `local` and `fetched` are sorted by name, every name has the suffix `<00>`, and no name occurs
//!   twice. An announcement displaces a fetched entry, but never the reverse.
//! - `promotable` is exact, `fetched_expiry` is exact or `None`, and `sweep_at` is never too late.
//!   `recount` restores all three, provided that an outdated `fetched_expiry` has been cleared.
//! - Every name that is added or removed is returned in the `ListChanges`, by which observers
//!   follow the list.

use super::fetch::FetchedList;
use super::wire::browse::{PaddedName, ServerType, to_netbios_name};
use super::wire::smb::rap::ServerEntry;
use std::iter::Peekable;
use std::net::Ipv4Addr;
use winstorm_base::{SimTime, earliest, prefetch, sort_by_key};
use winstorm_wire::{NetbiosName, Suffix};

/// Names that were added (`true`) or removed (`false`).
pub(super) type ListChanges = Vec<(NetbiosName, bool)>;

/// The treatment, in a merge, of earlier entries from the same source that the fetched list lacks.
#[derive(Copy, Clone)]
pub(super) enum Unlisted {
    Keep,
    Remove,
}

/// The result of the first pass of a merge.
struct Renewal {
    /// For each index of `BrowseList::fetched`, whether the fetched list has that entry.
    is_listed: Vec<bool>,
    /// The number of `true` values in `is_listed`.
    renewed: usize,
    /// The other entries of the fetched list, in its order and possibly with repeated names.
    unknown: Vec<BrowseEntry>,
}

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
    /// The length of the name's base, which would otherwise be searched for in every transfer.
    name_len: u8,
    os_version: [u8; 2],
    /// The comment, boxed twice to keep the pointer thin: most entries have none, and a run has
    /// millions of entries.
    comment: Option<Box<Box<[u8]>>>,
}

impl BrowseEntry {
    #[inline]
    pub(super) fn new(entry: ServerEntry<'_>, from: EntrySource, expires: SimTime) -> BrowseEntry {
        let name = entry.name.name(Suffix::WORKSTATION);
        BrowseEntry {
            name,
            name_len: name.base().len() as u8,
            server_type: entry.server_type.without(ServerType::LOCAL_LIST_ONLY),
            from,
            expires,
            os_version: entry.os_version,
            comment: (!entry.comment.is_empty()).then(|| Box::new(entry.comment.into())),
        }
    }

    /// Overwrites this entry with a fetched entry of the same name.
    #[inline]
    fn update(&mut self, entry: ServerEntry<'_>, from: EntrySource, expires: SimTime) {
        self.server_type = entry.server_type.without(ServerType::LOCAL_LIST_ONLY);
        self.from = from;
        self.expires = expires;
        self.os_version = entry.os_version;
        let may_differ = self.comment.is_some() || !entry.comment.is_empty();
        if may_differ && self.as_server_entry().comment != entry.comment {
            *self = BrowseEntry::new(entry, from, expires);
        }
    }

    /// Returns the entry in the form that is sent to clients.
    #[inline]
    pub(crate) fn as_server_entry(&self) -> ServerEntry<'_> {
        ServerEntry {
            name: self.padded_name(),
            os_version: self.os_version,
            server_type: self.server_type,
            comment: self.comment.as_deref().map_or(&[], |comment| comment),
        }
    }

    #[inline]
    fn padded_name(&self) -> PaddedName {
        PaddedName::prefix_of(self.name, self.name_len)
    }

    pub(crate) fn is_potential_browser(&self) -> bool {
        self.server_type.contains(ServerType::POTENTIAL_BROWSER)
    }

    /// Returns `true` if the server is a potential browser that is neither backup nor master.
    fn is_promotable(&self) -> bool {
        let active = ServerType::BACKUP_BROWSER | ServerType::MASTER_BROWSER;
        self.is_potential_browser() && !self.server_type.intersects(active)
    }

    /// Returns `true` if the entry came from an announcement on this subnet.
    pub fn is_local(&self) -> bool {
        self.from == EntrySource::Subnet
    }
}

/// A list of servers or domains.
///
/// Announcements change single entries, whereas fetched entries are merged and served in bulk and
/// are far more numerous in a large domain. The two kinds are therefore kept in separate sorted
/// vectors, so that the cost of an announcement does not depend on the other subnets.
#[derive(Clone, Debug, Default)]
pub struct BrowseList {
    /// The entries that were announced on this subnet.
    local: Vec<BrowseEntry>,
    /// The number of promotable entries in `local`.
    promotable: u32,
    /// All other entries. No name is in both vectors.
    fetched: Vec<BrowseEntry>,
    /// The earliest expiry time in `fetched`, or `None` if it has to be searched for.
    fetched_expiry: Option<SimTime>,
    /// The time at which the list is next checked for expired entries. No entry expires earlier.
    /// Refreshing an entry leaves this time unchanged; it is recomputed by the check.
    sweep_at: Option<SimTime>,
}

/// An iterator over the entries of a [`BrowseList`], sorted by name.
#[derive(Clone, Debug)]
pub struct BrowseEntries<'a> {
    /// The next entries, which are adjacent in one of the list's two vectors.
    run: &'a [BrowseEntry],
    /// The entries of each vector that follow `run`.
    rest: [&'a [BrowseEntry]; 2],
}

impl<'a> BrowseEntries<'a> {
    /// Returns an iterator that merges two sorted slices, which have no name in common.
    fn new([one, other]: [&'a [BrowseEntry]; 2]) -> BrowseEntries<'a> {
        let (leading, trailing) = match (one, other) {
            ([], run) | (run, []) => return BrowseEntries { run, rest: [&[]; 2] },
            _ if other[0].name < one[0].name => (other, one),
            _ => (one, other),
        };
        // A common name would make the run empty, and so end the iteration early.
        let len = leading.partition_point(|entry| entry.name < trailing[0].name);
        let (run, after_run) = leading.split_at(len);
        BrowseEntries { run, rest: [after_run, trailing] }
    }
}

impl<'a> Iterator for BrowseEntries<'a> {
    type Item = &'a BrowseEntry;

    #[inline]
    fn next(&mut self) -> Option<&'a BrowseEntry> {
        if self.run.is_empty() {
            *self = BrowseEntries::new(self.rest);
        }
        self.run.split_off_first()
    }

    #[inline]
    fn size_hint(&self) -> (usize, Option<usize>) {
        let len = self.run.len() + self.rest[0].len() + self.rest[1].len();
        (len, Some(len))
    }
}

impl ExactSizeIterator for BrowseEntries<'_> {}

/// An iterator over entries in the form that is sent to clients. Unlike [`Iterator::map`], it is
/// inlined into the encoder's loop.
pub(super) struct ServerEntries<'a>(pub(super) BrowseEntries<'a>);

impl<'a> Iterator for ServerEntries<'a> {
    type Item = ServerEntry<'a>;

    #[inline]
    fn next(&mut self) -> Option<ServerEntry<'a>> {
        Some(self.0.next()?.as_server_entry())
    }

    fn size_hint(&self) -> (usize, Option<usize>) {
        self.0.size_hint()
    }
}

impl BrowseList {
    /// Returns the entries, sorted by name.
    pub fn entries(&self) -> BrowseEntries<'_> {
        BrowseEntries::new([&self.local, &self.fetched])
    }

    /// Returns the number of entries.
    pub fn len(&self) -> usize {
        self.local.len() + self.fetched.len()
    }

    /// Returns `true` if the list has no entries.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Returns the entry for `name`, ignoring the suffix.
    pub fn get(&self, name: NetbiosName) -> Option<&BrowseEntry> {
        let mut parts = [&self.local, &self.fetched].into_iter();
        parts.find_map(|part| Some(&part[search(part, name).ok()?]))
    }

    /// Returns the entries from the name `first` onwards, or all entries if `first` is empty. With
    /// `only_local`, returns only those that were announced on this subnet.
    pub(super) fn beginning_at(&self, first: &[u8], only_local: bool) -> BrowseEntries<'_> {
        let name = to_netbios_name(first, Suffix::WORKSTATION);
        let fetched = if only_local { &[] } else { &self.fetched[..] };
        BrowseEntries::new([&self.local[..], fetched].map(|part| {
            let (Ok(index) | Err(index)) = search(part, name);
            &part[if first.is_empty() { 0 } else { index }..]
        }))
    }

    /// Returns the number of entries that were announced on this subnet.
    pub(super) fn local_count(&self) -> u32 {
        self.local.len() as u32
    }

    /// Returns the potential browser on this subnet that is most likely to be alive, ignoring those
    /// that already are backup or master.
    pub(super) fn best_to_promote(&self) -> Option<NetbiosName> {
        let candidates = self.local.iter().filter(|entry| entry.is_promotable());
        #[cfg(test)]
        assert_eq!(candidates.clone().count(), self.promotable as usize);
        // A master that lacks a backup asks after every announcement, even if there is no candidate.
        let candidates = candidates.take(self.promotable as usize);
        candidates.max_by_key(|entry| entry.expires).map(|entry| entry.name)
    }

    pub(super) fn sweep_at(&self) -> Option<SimTime> {
        self.sweep_at
    }

    /// Inserts or replaces an announced entry.
    pub(super) fn put(&mut self, entry: BrowseEntry) -> ListChanges {
        assert!(entry.is_local());
        let name = entry.name;
        let expires = entry.expires;
        let mut changes = Vec::new();
        let is_promotable = entry.is_promotable();
        match search(&self.local, name) {
            Ok(index) => {
                let old = std::mem::replace(&mut self.local[index], entry);
                self.promotable -= u32::from(old.is_promotable());
            }
            Err(index) => {
                // A name that moves from `fetched` to `local` is no change.
                if !self.remove_fetched(name) {
                    changes.push((name, true));
                }
                self.local.insert(index, entry);
            }
        }
        self.promotable += u32::from(is_promotable);
        self.sweep_at = earliest(&[self.sweep_at, Some(expires)]);
        changes
    }

    pub(super) fn remove(&mut self, name: NetbiosName) -> ListChanges {
        match search(&self.local, name) {
            Ok(index) => self.promotable -= u32::from(self.local.remove(index).is_promotable()),
            Err(_) if self.remove_fetched(name) => {}
            Err(_) => return Vec::new(),
        }
        vec![(name, false)]
    }

    /// Removes all entries.
    pub(super) fn clear(&mut self) -> ListChanges {
        std::mem::take(self).entries().map(|entry| (entry.name, false)).collect()
    }

    /// Marks every entry as fetched from upstream, so that the next fetch replaces it.
    pub(super) fn mark_as_upstream(&mut self) {
        insert_sorted(&mut self.fetched, std::mem::take(&mut self.local));
        for entry in &mut self.fetched {
            entry.from = EntrySource::Upstream;
        }
        self.fetched_expiry = None;
        self.recount();
    }

    /// Removes the entries that expire at or before `now`.
    pub(super) fn expire(&mut self, now: SimTime) -> ListChanges {
        let mut changes = Vec::new();
        let mut sweep = |part: &mut Vec<BrowseEntry>| {
            let gone = part.extract_if(.., |entry| entry.expires <= now);
            changes.extend(gone.map(|entry| (entry.name, false)));
        };
        sweep(&mut self.local);
        if self.fetched_expiry.is_none_or(|first| first <= now) {
            sweep(&mut self.fetched);
            self.fetched_expiry = None;
        }
        self.recount();
        sort_by_key(&mut changes, |&(name, _)| name);
        changes
    }

    /// Merges a list that was fetched `from` another browser into this one.
    ///
    /// Entries announced on this subnet are not overwritten.
    pub(super) fn merge(
        &mut self,
        list: &FetchedList,
        from: EntrySource,
        expires: SimTime,
        unlisted: Unlisted,
    ) -> ListChanges {
        let Renewal { is_listed, renewed, unknown } = self.renew(list, from, expires);
        let replaces = matches!(unlisted, Unlisted::Remove);
        // The earliest expiry is tracked on the way, which saves `recount` a pass over `fetched`.
        let mut first_expiry = if renewed > 0 { expires } else { SimTime::MAX };
        let mut changes = Vec::new();
        if renewed < self.fetched.len() {
            let mut is_listed = is_listed.into_iter();
            self.fetched.retain(|old| {
                let is_replaced = is_listed.next() == Some(false) && replaces && old.from == from;
                if is_replaced {
                    changes.push((old.name, false));
                } else {
                    first_expiry = first_expiry.min(old.expires);
                }
                !is_replaced
            });
        }
        let new = self.admissible(unknown);
        if !new.is_empty() {
            changes.extend(new.iter().map(|entry| (entry.name, true)));
            insert_sorted(&mut self.fetched, new);
            first_expiry = first_expiry.min(expires);
        }
        self.fetched_expiry = Some(first_expiry);
        self.recount();
        changes
    }

    /// Updates the entries of `fetched` that `list` has, without adding or removing any.
    #[inline]
    fn renew(&mut self, list: &FetchedList, from: EntrySource, expires: SimTime) -> Renewal {
        let mut is_listed = vec![false; self.fetched.len()];
        // The index at which the next entry is expected.
        let mut next = 0;
        let mut renewed = 0;
        let mut unknown = Vec::new();
        // Iterator adapters would not be inlined, and this loop is the hottest of a large domain.
        for part in &list.parts {
            for position in 0..part.len() {
                let entry = part.get(position);
                // The list is usually sorted and much like the previous one, so that most entries
                // are found without converting or searching for their names.
                let place = match self.fetched.get(next) {
                    Some(old) if old.padded_name() == entry.name => Ok(next),
                    _ => search_near(&self.fetched, next, entry.name.name(Suffix::WORKSTATION)),
                };
                match place {
                    // The first entry with a name counts.
                    Ok(index) if is_listed[index] => {}
                    Ok(index) => {
                        self.fetched[index].update(entry, from, expires);
                        is_listed[index] = true;
                        next = index + 1;
                        renewed += 1;
                    }
                    Err(index) => {
                        unknown.push(BrowseEntry::new(entry, from, expires));
                        next = index;
                    }
                }
            }
        }
        Renewal { is_listed, renewed, unknown }
    }

    /// Sorts `new`, and drops repeated names and local names.
    fn admissible(&self, mut new: Vec<BrowseEntry>) -> Vec<BrowseEntry> {
        if !new.is_sorted_by(|a, b| a.name < b.name) {
            sort_by_key(&mut new, |entry| entry.name);
            new.dedup_by_key(|entry| entry.name);
        }
        let mut local = self.local.iter().map(|entry| entry.name).peekable();
        new.retain(|entry| !skip_past(&mut local, entry.name));
        new
    }

    /// Replaces the contents with a copy of `other` and returns the changes.
    pub(super) fn copy_from(&mut self, other: &BrowseList) -> ListChanges {
        let only_in = |list: &BrowseList, excluded: &BrowseList, is_new| {
            let mut others = excluded.entries().map(|entry| entry.name).peekable();
            let missing = list.entries().filter(|entry| !skip_past(&mut others, entry.name));
            Vec::from_iter(missing.map(|entry| (entry.name, is_new)))
        };
        let changes = [only_in(self, other, false), only_in(other, self, true)].concat();
        self.clone_from(other);
        changes
    }

    /// Removes the fetched entry for `name`. Returns `false` if there is none.
    fn remove_fetched(&mut self, name: NetbiosName) -> bool {
        let Ok(index) = search(&self.fetched, name) else { return false };
        self.fetched.remove(index);
        self.fetched_expiry = None;
        true
    }

    /// Recomputes `promotable` and `sweep_at` after a change of many entries.
    fn recount(&mut self) {
        self.promotable = self.local.iter().filter(|entry| entry.is_promotable()).count() as u32;
        let fetched = *self.fetched_expiry.get_or_insert_with(|| first_expiry(&self.fetched));
        #[cfg(test)]
        assert_eq!(fetched, first_expiry(&self.fetched));
        self.sweep_at = earliest(&[Some(fetched), Some(first_expiry(&self.local))]);
    }
}

/// Searches for `name`, ignoring its suffix. The result is that of [`slice::binary_search`].
fn search(entries: &[BrowseEntry], name: NetbiosName) -> Result<usize, usize> {
    let name = name.with_suffix(Suffix::WORKSTATION);
    // A list has rarely stayed in the cache, so both candidates for the next probe are prefetched.
    let mut first = 0;
    let mut len = entries.len();
    // The last entry that is not above `name`, if there is one, stays in `first..first + len`.
    while len > 1 {
        let half = len / 2;
        let middle = first + half;
        len -= half;
        prefetch(&entries[first + len / 2].name);
        prefetch(&entries[middle + len / 2].name);
        first = std::hint::select_unpredictable(entries[middle].name <= name, middle, first);
    }
    match entries.get(first) {
        Some(entry) if entry.name == name => Ok(first),
        other => Err(first + usize::from(other.is_some_and(|entry| entry.name < name))),
    }
}

/// Searches like [`search`], but first checks whether `name` belongs just before the index `near`.
fn search_near(entries: &[BrowseEntry], near: usize, name: NetbiosName) -> Result<usize, usize> {
    let (before, after) = entries.split_at(near);
    let is_between = before.last().is_none_or(|entry| entry.name < name)
        && after.first().is_none_or(|entry| name < entry.name);
    if is_between { Err(near) } else { search(entries, name) }
}

fn first_expiry(entries: &[BrowseEntry]) -> SimTime {
    entries.iter().fold(SimTime::MAX, |first, entry| first.min(entry.expires))
}

/// Advances the sorted `names` past `name`. Returns `true` if `name` was among them.
fn skip_past(names: &mut Peekable<impl Iterator<Item = NetbiosName>>, name: NetbiosName) -> bool {
    while names.next_if(|&other| other < name).is_some() {}
    names.next_if_eq(&name).is_some()
}

/// Merges `new` into `entries`. Both are sorted by name, and have no name in common.
fn insert_sorted(entries: &mut Vec<BrowseEntry>, new: Vec<BrowseEntry>) {
    let mut unmoved = entries.len();
    // The copies only make room. The merge runs backwards, so that no entry is moved twice.
    entries.reserve_exact(new.len());
    entries.extend_from_slice(&new);
    // `before` new entries sort before `entry`, so an old one above it moves up by `before + 1`.
    for (before, entry) in new.into_iter().enumerate().rev() {
        while unmoved > 0 && entries[unmoved - 1].name > entry.name {
            entries.swap(unmoved - 1, unmoved + before);
            unmoved -= 1;
        }
        entries[unmoved + before] = entry;
    }
}
