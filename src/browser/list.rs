//! A browse list: servers or domains in the order of their names, each with where it is known from and until
//! when.

use super::fetch::ServerEntry;
use crate::wire::browse::{ServerType, name_of};
use std::net::Ipv4Addr;
use winstorm_base::SimTime;
use winstorm_wire::{NetbiosName, Suffix};

/// Names that are new (true), or gone.
pub(super) type ListChanges = Vec<(NetbiosName, bool)>;

/// Where an entry is known from.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum KnownFrom {
    /// Announcements on this subnet.
    Subnet,
    /// The list of the master, or for a master that of the domain master.
    Above,
    /// For the domain master, the list of this local master.
    LocalMaster(Ipv4Addr),
    /// The 1B names of WINS.
    Wins,
}

/// A server or a domain.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct BrowseEntry {
    /// With suffix 00.
    pub name: NetbiosName,
    /// What it serves.
    pub server_type: ServerType,
    /// Where it is known from.
    pub from: KnownFrom,
    /// When it is dropped.
    pub expires: SimTime,
    os_version: [u8; 2],
    /// Behind a thin pointer: most have none, and a run has millions of entries.
    comment: Option<Box<Box<[u8]>>>,
}

impl BrowseEntry {
    #[inline]
    pub(super) fn new(said: ServerEntry<'_>, from: KnownFrom, expires: SimTime) -> BrowseEntry {
        BrowseEntry {
            name: name_of(said.name, Suffix::WORKSTATION),
            server_type: said.server_type.without(ServerType::LOCAL_LIST_ONLY),
            from,
            expires,
            os_version: said.os_version,
            comment: (!said.comment.is_empty()).then(|| Box::new(said.comment.into())),
        }
    }

    /// As it is handed out.
    #[inline]
    pub fn said(&self) -> ServerEntry<'_> {
        ServerEntry {
            name: self.name.base(),
            os_version: self.os_version,
            server_type: self.server_type,
            comment: self.comment.as_deref().map_or(&[], |comment| comment),
        }
    }

    /// Whether it was heard on this subnet.
    pub fn is_local(&self) -> bool {
        self.from == KnownFrom::Subnet
    }
}

/// A list. One sorted run, because whole lists are merged and handed out far more often than names come.
#[derive(Clone, Debug, Default)]
pub struct BrowseList {
    entries: Vec<BrowseEntry>,
    local: u32,
    /// Nothing expires before this. Refreshes do not move it: a sweep that finds nothing does.
    sweep_at: Option<SimTime>,
}

impl BrowseList {
    /// In the order of their names.
    pub fn entries(&self) -> &[BrowseEntry] {
        &self.entries
    }

    /// The entry of a name, whatever its suffix.
    pub fn get(&self, name: NetbiosName) -> Option<&BrowseEntry> {
        self.place(name).ok().map(|place| &self.entries[place])
    }

    fn place(&self, name: NetbiosName) -> Result<usize, usize> {
        let name = name.with_suffix(Suffix::WORKSTATION);
        self.entries.binary_search_by(|entry| entry.name.cmp(&name))
    }

    /// Those from this name on; all, for no name.
    pub(super) fn beginning_at(&self, first: &[u8]) -> &[BrowseEntry] {
        let (Ok(place) | Err(place)) = self.place(name_of(first, Suffix::WORKSTATION));
        &self.entries[if first.is_empty() { 0 } else { place }..]
    }

    /// How many were heard on this subnet.
    pub(super) fn local(&self) -> u32 {
        self.local
    }

    pub(super) fn sweep_at(&self) -> Option<SimTime> {
        self.sweep_at
    }

    /// Takes an announcement, unless it would be one more than `most`.
    pub(super) fn put(&mut self, entry: BrowseEntry, most: u32) -> ListChanges {
        let (name, place) = (entry.name, self.place(entry.name));
        if place.is_err() && self.entries.len() >= most as usize {
            return Vec::new();
        }
        self.count(entry.is_local(), entry.expires);
        match place {
            Ok(place) => {
                self.local -=
                    u32::from(std::mem::replace(&mut self.entries[place], entry).is_local());
                Vec::new()
            }
            Err(place) => {
                self.entries.insert(place, entry);
                vec![(name, true)]
            }
        }
    }

    pub(super) fn remove(&mut self, name: NetbiosName) -> ListChanges {
        let Ok(place) = self.place(name) else { return Vec::new() };
        self.local -= u32::from(self.entries.remove(place).is_local());
        vec![(name, false)]
    }

    /// Keeps those of which `keeps` says so, as it leaves them.
    pub(super) fn retain(
        &mut self,
        mut keeps: impl FnMut(&mut BrowseEntry) -> bool,
    ) -> ListChanges {
        let gone = self.entries.extract_if(.., |entry| !keeps(entry));
        let changes = gone.map(|entry| (entry.name, false)).collect();
        self.recount();
        changes
    }

    /// Takes a fetched list. What was heard on the subnet stays as it is; what was known from `replaces` and
    /// is not in the new list goes.
    pub(super) fn merge(
        &mut self,
        mut fetched: Vec<BrowseEntry>,
        replaces: Option<KnownFrom>,
        most: u32,
    ) -> ListChanges {
        if !fetched.is_sorted_by(|a, b| a.name < b.name) {
            fetched.sort_by_key(|entry| entry.name);
            fetched.dedup_by_key(|entry| entry.name);
        }
        let (mut fetched, mut new) = (fetched.into_iter().peekable(), Vec::new());
        let mut changes = self.retain(|own| {
            new.extend(std::iter::from_fn(|| fetched.next_if(|entry| entry.name < own.name)));
            match fetched.next_if(|entry| entry.name == own.name) {
                Some(entry) if !own.is_local() => *own = entry,
                Some(_) => {}
                None => return Some(own.from) != replaces,
            }
            true
        });
        new.extend(fetched);
        new.truncate((most as usize).saturating_sub(self.entries.len()));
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

    /// Becomes a copy of another.
    pub(super) fn copy(&mut self, of: &BrowseList) -> ListChanges {
        let only_in = |a: &BrowseList, b: &BrowseList, is_new| {
            Vec::from_iter(
                a.entries
                    .iter()
                    .filter(|entry| b.get(entry.name).is_none())
                    .map(|entry| (entry.name, is_new)),
            )
        };
        let changes = [only_in(self, of, false), only_in(of, self, true)].concat();
        self.clone_from(of);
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
        for place in 0..self.entries.len() {
            self.count(self.entries[place].is_local(), self.entries[place].expires);
        }
    }
}
