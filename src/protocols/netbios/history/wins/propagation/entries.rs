//! The things that have an answer of their own, and what a record says about each.
//!
//! An *entry* is a name in its scope, or one member of a list such as `<1C>`. Members count separately,
//! because they register with different servers, and no full list has them all.

use crate::machines::wins::{NameKind, NameRecord, Owner, RecordState, VersionId};
use std::net::Ipv4Addr;
use winstorm_base::{Digest, NameInterner, SortedMap};
use winstorm_wire::{CodePage, NetbiosName, ScopeId};

/// The number of an entry. Entries are numbered from 0, in order of their appearance.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) struct EntryId(u32);

/// The entries of a run.
#[derive(Clone, Default)]
pub(super) struct Entries {
    names: NameInterner,
    /// The entry of each name without a scope, by the name's number.
    plain: Vec<EntryId>,
    /// The further entries of the few names that have any, by the name's plain entry.
    further: SortedMap<EntryId, Vec<FurtherEntry>>,
    /// The number of the name of each entry.
    name_numbers: Vec<u32>,
}

/// A name in a scope, or a member of a list.
#[derive(Clone)]
pub(super) struct FurtherEntry {
    pub(super) id: EntryId,
    pub(super) scope: ScopeId,
    pub(super) member: Option<Ipv4Addr>,
}

/// The addresses with which a server answers a query for an entry.
///
/// It is one word, because a run keeps two for each registration: the address if there is one, and
/// otherwise a hash. The two lowest values are no host's addresses.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(super) struct Answer(u32);

/// The part of a server's record that concerns one entry.
#[derive(Copy, Clone)]
pub(super) struct Stored {
    /// The answer while the record is active, or [`Answer::NONE`] if the record does not have the entry.
    pub(super) answer: Answer,
    pub(super) kind: EntryKind,
    pub(super) state: RecordState,
    pub(super) is_static: bool,
    /// The owner of the record.
    pub(super) owner: Owner,
    /// The server with which the entry was registered. It differs from `owner` only for a member.
    pub(super) registrar: Owner,
    pub(super) version: VersionId,
}

#[derive(Copy, Clone, PartialEq, Eq)]
pub(super) enum EntryKind {
    Unique,
    Multihomed,
    /// A normal group, for which a server answers in every state.
    Group,
    Member,
}

impl EntryId {
    pub(super) fn index(self) -> usize {
        self.0 as usize
    }
}

impl Entries {
    /// Returns all entries.
    pub(super) fn all(&self) -> impl Iterator<Item = EntryId> + use<> {
        (0..self.name_numbers.len() as u32).map(EntryId)
    }

    /// Returns the number of entries.
    pub(super) fn len(&self) -> usize {
        self.name_numbers.len()
    }

    /// Returns the names of all entries, each once.
    pub(super) fn names(&self) -> impl Iterator<Item = NetbiosName> {
        self.names.names().iter().map(|&bytes| NetbiosName::from_bytes(bytes))
    }

    /// Returns the entry of `name` without a scope, which every name has.
    #[inline]
    pub(super) fn plain(&mut self, name: NetbiosName) -> EntryId {
        let number = self.names.intern(name.as_bytes());
        if number == self.plain.len() {
            let id = self.add(number as u32);
            self.plain.push(id);
        }
        self.plain[number]
    }

    /// Returns the other entries of the name that has the entry `plain`.
    #[inline]
    pub(super) fn further(&self, plain: EntryId) -> &[FurtherEntry] {
        self.further.get(&plain).map_or(&[], Vec::as_slice)
    }

    /// Adds the entries of `record` that are new. `plain` is that of the record's name.
    #[inline]
    pub(super) fn include(&mut self, plain: EntryId, record: &NameRecord) {
        if record.kind == NameKind::InternetGroup {
            for address in record.addresses() {
                self.include_further(plain, &record.scope, Some(address));
            }
        } else if !record.scope.is_none() {
            self.include_further(plain, &record.scope, None);
        }
    }

    /// Returns the name of `entry` with its scope, such as `CORP<1C>`.
    pub(super) fn name_of(&self, entry: EntryId, page: CodePage) -> String {
        let (name, scope) = self.key_of(entry);
        let name = name.to_string_in(page);
        if scope.is_none() { name } else { format!("{name}.{}", scope.text_in(page)) }
    }

    /// Returns the name and the scope under which servers store `entry`.
    pub(super) fn key_of(&self, entry: EntryId) -> (NetbiosName, ScopeId) {
        let number = self.name_numbers[entry.index()] as usize;
        let scope = self.as_further(entry).map_or(ScopeId::none(), |further| further.scope.clone());
        (NetbiosName::from_bytes(self.names.names()[number]), scope)
    }

    /// Returns the address of `entry` if it is a member of a list.
    pub(super) fn member_of(&self, entry: EntryId) -> Option<Ipv4Addr> {
        self.as_further(entry)?.member
    }

    /// Returns the other members of the list of which `entry` is a member, if it is one.
    #[inline]
    pub(super) fn fellow_members(&self, entry: EntryId) -> Vec<EntryId> {
        let Some(own) = self.as_further(entry).filter(|own| own.member.is_some()) else {
            return Vec::new();
        };
        let all = self.further(self.plain_of(entry)).iter();
        let members = all.filter(|other| other.member.is_some() && other.scope == own.scope);
        members.map(|other| other.id).filter(|&other| other != entry).collect()
    }

    #[inline]
    fn plain_of(&self, entry: EntryId) -> EntryId {
        self.plain[self.name_numbers[entry.index()] as usize]
    }

    #[inline]
    fn as_further(&self, entry: EntryId) -> Option<&FurtherEntry> {
        let plain = self.plain_of(entry);
        if plain == entry {
            return None;
        }
        self.further(plain).iter().find(|further| further.id == entry)
    }

    fn include_further(&mut self, plain: EntryId, scope: &ScopeId, member: Option<Ipv4Addr>) {
        let mut known = self.further(plain).iter();
        if !known.any(|further| further.member == member && further.scope == *scope) {
            let id = self.add(self.name_numbers[plain.index()]);
            let further = FurtherEntry { id, scope: scope.clone(), member };
            self.further.entry(plain).or_default().push(further);
        }
    }

    fn add(&mut self, name_number: u32) -> EntryId {
        let id = EntryId(self.len().try_into().expect("no memory holds so many entries"));
        self.name_numbers.push(name_number);
        id
    }
}

impl Answer {
    /// A negative answer.
    pub(super) const NONE: Answer = Answer(0);
    /// The right answer of a released entry, for which every answer will do.
    pub(super) const ANY: Answer = Answer(1);

    /// Returns `true` if a server that answers `held` is right while `self` is the right answer.
    #[inline]
    pub(super) fn accepts(self, held: Answer) -> bool {
        self == held || self == Answer::ANY
    }

    fn of_address(address: Ipv4Addr) -> Answer {
        Answer(address.to_bits().max(2))
    }

    /// Returns the answer of a record with a single holder. The order of the addresses differs between
    /// servers (Q167365), and does not count.
    #[inline]
    fn of_holder(record: &NameRecord) -> Answer {
        if let [only] = record.members[..] {
            return Answer::of_address(only.address);
        }
        let mut sum: u32 = 0;
        for address in record.addresses() {
            let mut digest = Digest::default();
            digest.fold(address.to_bits().into());
            sum = sum.wrapping_add((digest.value() >> 32) as u32);
        }
        Answer::of_address(sum.into())
    }
}

impl Stored {
    /// Returns what `record` says about its name as a whole, or about `member`.
    #[inline]
    pub(super) fn of(record: &NameRecord, member: Option<Ipv4Addr>) -> Stored {
        let mut registrar = record.owner;
        let (kind, answer) = match (member, record.kind) {
            (None, NameKind::Unique) => (EntryKind::Unique, Answer::of_holder(record)),
            (None, NameKind::Multihomed) => (EntryKind::Multihomed, Answer::of_holder(record)),
            (None, NameKind::Group) => (EntryKind::Group, Answer::of_address(Ipv4Addr::BROADCAST)),
            (None, NameKind::InternetGroup) => (EntryKind::Unique, Answer::NONE),
            (Some(address), NameKind::InternetGroup) => match record.members.find(address) {
                Some(member) => {
                    registrar = member.owner;
                    (EntryKind::Member, Answer::of_address(address))
                }
                None => (EntryKind::Member, Answer::NONE),
            },
            (Some(_), _) => (EntryKind::Member, Answer::NONE),
        };
        Stored {
            answer,
            kind,
            state: record.state,
            is_static: record.is_static(),
            owner: record.owner,
            registrar,
            version: record.version,
        }
    }
}
