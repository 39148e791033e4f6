//! The registrations of each entry, and which of them each server holds.
//!
//! An entry's *right answer* is its newest registration that a server still holds. It is "none" once the
//! owner has tombstoned or deleted that registration, and any answer is right while it is released.

use super::entries::{Answer, EntryId, EntryKind, Stored};
use crate::machines::wins::{Owner, RecordState, VersionId};
use winstorm_base::SortedMap;
use winstorm_scenario::metrics::distribution::WaitEnd;

/// The number of a registration, counted from 1.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Default, Debug)]
pub(super) struct RegistrationId(u32);

/// The registrations of a run.
#[derive(Clone)]
pub(super) struct Registrations {
    all: Vec<Registration>,
    /// The newest registration of each entry, from which [`Registration::older`] leads to the others.
    newest: Vec<RegistrationId>,
    /// The holding of each server for each entry. A server holds nothing of the entries beyond the end.
    holdings: Vec<Vec<Holding>>,
    /// The highest version among the registrations of each owner, not counting removals.
    highest_versions: SortedMap<Owner, VersionId>,
}

/// An answer that was registered with a server, or the *removal* of the next older one.
#[derive(Copy, Clone)]
pub(super) struct Registration {
    /// [`Answer::NONE`] for a removal.
    pub(super) answer: Answer,
    pub(super) owner: Owner,
    /// The owner's first version with this answer. A mere renumbering is no registration.
    pub(super) version: VersionId,
    older: RegistrationId,
    /// The number of servers that hold it.
    holders: u16,
    release: Option<Release>,
    /// Whether a server has ever refused it, or has held it without answering although it was not released.
    /// The other registrations need no search among the disputes, and all their holders are right.
    pub(super) is_irregular: bool,
}

/// The way in which a registration was released.
#[derive(Copy, Clone, PartialEq, Eq)]
enum Release {
    /// The owner's record is all that shows it.
    OnOwner,
    /// The owner has sent the tombstone of a normal group, for which servers still answer.
    Replicated,
}

/// The right answer of an entry.
#[derive(Copy, Clone, PartialEq, Eq)]
pub(super) struct Right {
    pub(super) answer: Answer,
    /// `None` if the entry has never been registered, or all its registrations are lost.
    pub(super) registration: Option<RegistrationId>,
}

/// A record that a server has written or loaded.
#[derive(Copy, Clone)]
pub(super) struct Write {
    pub(super) server: usize,
    /// The server's address.
    pub(super) own: Owner,
    /// `None` if the server has no such record.
    pub(super) stored: Option<Stored>,
    pub(super) cause: Cause,
    /// Whether the server has just given the record a version.
    pub(super) is_new_version: bool,
}

/// The reason why a server's record may have changed.
#[derive(Copy, Clone, PartialEq, Eq)]
pub(super) enum Cause {
    /// The server has started or has had its disks replaced, and lacks whatever it has lost.
    Load,
    /// The holder has registered the entry.
    Registration,
    /// The holder has released the entry.
    Release,
    /// Replication, maintenance or an administrator.
    Other,
}

/// The effect of a [`Write`] on its server.
#[derive(Copy, Clone)]
pub(super) struct Effect {
    /// The server's answer before the write.
    pub(super) before: Answer,
    /// The registration that the server held before, if it now holds another or none.
    pub(super) given_up: Option<RegistrationId>,
    /// The way in which the write ends any wait. Only replication, with its verifications and conflicts,
    /// fulfills one.
    pub(super) end: WaitEnd,
}

/// A registration that a server holds, or none. One word, because a run has one for each server and entry.
#[derive(Copy, Clone, PartialEq, Eq, Default)]
struct Holding(u32);

impl RegistrationId {
    const NONE: RegistrationId = RegistrationId(0);

    fn get(self) -> Option<RegistrationId> {
        (self != RegistrationId::NONE).then_some(self)
    }
}

impl Holding {
    const NOTHING: Holding = Holding(0);
    /// Marks a released record, for which the server gives a negative answer.
    const SILENT: u32 = 1 << 31;

    fn answering(registration: RegistrationId) -> Holding {
        Holding(registration.0)
    }

    fn silent(registration: RegistrationId) -> Holding {
        Holding(registration.0 | Holding::SILENT)
    }

    fn is_silent(self) -> bool {
        self.0 & Holding::SILENT != 0
    }

    fn registration(self) -> Option<RegistrationId> {
        RegistrationId(self.0 & !Holding::SILENT).get()
    }
}

impl std::ops::Index<RegistrationId> for Registrations {
    type Output = Registration;

    #[inline]
    fn index(&self, id: RegistrationId) -> &Registration {
        &self.all[id.0 as usize - 1]
    }
}

impl std::ops::IndexMut<RegistrationId> for Registrations {
    #[inline]
    fn index_mut(&mut self, id: RegistrationId) -> &mut Registration {
        &mut self.all[id.0 as usize - 1]
    }
}

impl Registration {
    /// Returns the number of servers that hold the registration.
    pub(super) fn holders(&self) -> usize {
        self.holders.into()
    }
}

impl Registrations {
    pub(super) fn new(server_count: usize) -> Registrations {
        Registrations {
            all: Vec::new(),
            newest: Vec::new(),
            holdings: vec![Vec::new(); server_count],
            highest_versions: SortedMap::new(),
        }
    }

    /// Returns the right answer of `entry`.
    #[inline]
    pub(super) fn right(&self, entry: EntryId) -> Right {
        for (id, registration) in self.of(entry) {
            if registration.release.is_some() {
                return Right { answer: Answer::ANY, registration: Some(id) };
            }
            if registration.holders > 0 || registration.answer == Answer::NONE {
                return Right { answer: registration.answer, registration: Some(id) };
            }
        }
        Right { answer: Answer::NONE, registration: None }
    }

    /// Returns the answer that `server` holds for `entry`, whether or not the server runs.
    #[inline]
    pub(super) fn answer(&self, server: usize, entry: EntryId) -> Answer {
        self.answer_of(self.holding(server, entry))
    }

    /// Returns the registrations and removals of `entry`, the newest first.
    #[inline]
    pub(super) fn of(
        &self,
        entry: EntryId,
    ) -> impl Iterator<Item = (RegistrationId, &Registration)> {
        let newest = self.newest.get(entry.index()).and_then(|id| id.get());
        let ids = std::iter::successors(newest, |&id| self[id].older.get());
        ids.map(|id| (id, &self[id]))
    }

    /// Records `write` for `entry`.
    #[inline]
    pub(super) fn store(&mut self, entry: EntryId, write: &Write) -> Effect {
        let before = self.holding(write.server, entry);
        let mut end = match write.cause {
            Cause::Other => WaitEnd::Fulfilled,
            Cause::Load | Cause::Registration | Cause::Release => WaitEnd::CutShort,
        };
        let after = match write.stored.filter(|stored| is_held(stored, write.own)) {
            Some(stored) => self.hold(entry, before, &stored, write, &mut end),
            None => {
                self.lose(entry, before, write, &mut end);
                self.removal_in(entry, before, write)
            }
        };
        let mut given_up = None;
        if before.registration() != after.registration() {
            given_up = before.registration();
            if let Some(id) = given_up {
                self[id].holders -= 1;
                // Only the owner's record shows a release, and the replicas are still active.
                let has_lost_release = write.cause == Cause::Load
                    && self[id].owner == write.own
                    && self[id].release == Some(Release::OnOwner);
                if (before.is_silent() || has_lost_release)
                    && write.stored.is_none_or(|own| own.kind != EntryKind::Member)
                {
                    self[id].release = None;
                }
            }
            if let Some(id) = after.registration() {
                self[id].holders = self[id].holders.strict_add(1);
            }
        }
        if before != after {
            let holdings = &mut self.holdings[write.server];
            if holdings.len() <= entry.index() {
                holdings.resize(self.newest.len(), Holding::NOTHING);
            }
            holdings[entry.index()] = after;
        }
        Effect { before: self.answer_of(before), given_up, end }
    }

    /// Returns the holding of a server that has the entry in its record `stored`.
    #[inline]
    fn hold(
        &mut self,
        entry: EntryId,
        before: Holding,
        stored: &Stored,
        write: &Write,
        end: &mut WaitEnd,
    ) -> Holding {
        if let Some(id) = before.registration()
            && self.has_lost_address(id, stored, write)
        {
            // A multihomed host releases one address at a time, and none of that replicates.
            self[id].release = Some(Release::OnOwner);
            *end = WaitEnd::CutShort;
            let is_active = stored.state == RecordState::Active;
            return if is_active { Holding::answering(id) } else { Holding::silent(id) };
        }
        if stored.state != RecordState::Active {
            // The tombstone of a normal group has a new version, but is no registration.
            let same = before.registration().filter(|&id| self[id].answer == stored.answer);
            let id = same.unwrap_or_else(|| self.identify(entry, stored, write));
            if stored.owner == write.own && self[id].owner == write.own {
                let is_tombstone = stored.state == RecordState::Tombstone;
                self[id].release =
                    Some(if is_tombstone { Release::Replicated } else { Release::OnOwner });
                *end = WaitEnd::CutShort;
            } else if stored.kind != EntryKind::Group {
                // A list expires on its owner together with the members of other servers.
                self[id].is_irregular = true;
            }
            let is_group = stored.kind == EntryKind::Group;
            return if is_group { Holding::answering(id) } else { Holding::silent(id) };
        }
        if stored.registrar != write.own {
            return Holding::answering(self.identify(entry, stored, write));
        }

        let is_new = write.is_new_version && self.is_registration(entry, before, stored, write);
        // A record that its holder has defended is the result of a conflict.
        if is_new && self.answer_of(before) != stored.answer {
            *end = WaitEnd::CutShort;
        }
        let id = if is_new {
            let same = self.made_again(entry, stored);
            same.unwrap_or_else(|| {
                self.add(entry, stored.answer, write.own, stored.version, Place::Newest)
            })
        } else {
            self.identify(entry, stored, write)
        };
        if is_new || write.cause == Cause::Registration {
            // The host may have returned to a server that still has its record.
            self.unlink(entry, id);
            self.link(entry, id, Place::Newest);
        }
        // A released member comes back with the lists of the partners, which know of no release.
        if stored.kind != EntryKind::Member || write.cause != Cause::Other {
            self[id].release = None;
        }
        Holding::answering(id)
    }

    /// Returns the registration that no server could tell from `stored`. An owner that has lost its database
    /// may give a name the same version and addresses again.
    fn made_again(&self, entry: EntryId, stored: &Stored) -> Option<RegistrationId> {
        // A normal group has a registration for each of its hosts, which are too many to search every time.
        if stored.kind == EntryKind::Member
            || stored.version > *self.highest_versions.get(&stored.owner)?
        {
            return None;
        }
        let record = (stored.owner, stored.version, stored.answer);
        self.of(entry)
            .find(|(_, known)| (known.owner, known.version, known.answer) == record)
            .map(|(id, _)| id)
    }

    /// Returns whether `stored` is the owner's record of the registration `id`, from which it has removed an
    /// address without a new version.
    #[inline]
    fn has_lost_address(&self, id: RegistrationId, stored: &Stored, write: &Write) -> bool {
        stored.kind == EntryKind::Multihomed
            && !write.is_new_version
            && [stored.owner, self[id].owner] == [write.own; 2]
            && stored.version >= self[id].version
            && stored.answer != self[id].answer
            && self[id].answer != Answer::NONE
    }

    /// Returns whether the owner's new version `stored` registers the entry, and does not merely renumber,
    /// defend or merge it.
    fn is_registration(
        &self,
        entry: EntryId,
        before: Holding,
        stored: &Stored,
        write: &Write,
    ) -> bool {
        let is_same =
            |&id: &RegistrationId| (self[id].answer, self[id].owner) == (stored.answer, write.own);
        match before.registration().filter(is_same) {
            // One write is reported more than once.
            Some(id) if self[id].version == stored.version && !before.is_silent() => false,
            // A member has no version of its own, so nothing new spreads if it is right already.
            Some(id)
                if stored.kind == EntryKind::Member
                    && self.right(entry)
                        == Right { answer: stored.answer, registration: Some(id) } =>
            {
                false
            }
            _ if write.cause == Cause::Registration => true,
            // A list gets a new version for the sake of any member, and in every merge.
            _ if stored.kind == EntryKind::Member && !stored.is_static => false,
            Some(_) => before.is_silent() || self.right(entry).answer == Answer::NONE,
            None => true,
        }
    }

    /// Records that a server which held `before` no longer has the entry.
    fn lose(&mut self, entry: EntryId, before: Holding, write: &Write, end: &mut WaitEnd) {
        let Some(id) = before.registration().filter(|_| write.cause != Cause::Load) else {
            return;
        };
        let held = self[id];
        if held.answer == Answer::NONE {
            return;
        }
        let is_owner = held.owner == write.own;
        let Some(stored) = write.stored else {
            // The tombstone of a normal group counts as a release, and so does its expiry.
            let is_expired_group = held.release.is_some() && !before.is_silent();
            if is_owner && !is_expired_group {
                // A deletion has no version, so no record can stand for it.
                self.remove(entry, id, write.own, VersionId(u64::MAX));
                *end = WaitEnd::CutShort;
            }
            return;
        };
        let is_tombstone = stored.state == RecordState::Tombstone;
        if stored.owner != write.own {
            // Nothing else tells of a removal by an owner that is not simulated.
            let is_later = stored.owner == held.owner && stored.version > held.version;
            if is_tombstone && is_later && held.release.is_none() {
                self.remove(entry, id, stored.owner, stored.version);
            }
            return;
        }
        let is_member = stored.kind == EntryKind::Member;
        // An expired list starts anew with the first member that returns, and the others stay released.
        let is_dropped = write.is_new_version && !before.is_silent();
        if !is_member || is_owner && (is_tombstone || is_dropped) {
            self.remove(entry, id, write.own, stored.version);
        } else if is_owner || write.cause == Cause::Release {
            self[id].release = Some(Release::OnOwner);
        } else {
            // Only its own server can remove a member. This one has merely lost it.
            return;
        }
        *end = WaitEnd::CutShort;
    }

    /// Returns the holding of a server whose record does not have the entry. A tombstone, or a list without
    /// a member, carries the removal of that, which the server has thus been sent.
    fn removal_in(&self, entry: EntryId, before: Holding, write: &Write) -> Holding {
        let Some(stored) = write.stored else { return Holding::NOTHING };
        let mut removals = self.of(entry).filter(|(_, known)| known.answer == Answer::NONE);
        let is_carried = |&(id, known): &(RegistrationId, &Registration)| {
            known.owner == stored.owner && known.version <= stored.version
                // A merge gives the list another owner.
                || stored.kind == EntryKind::Member && before.registration() == Some(id)
        };
        removals.find(is_carried).map_or(Holding::NOTHING, |(id, _)| Holding::answering(id))
    }

    /// Records that `owner` has tombstoned or deleted the registration `id`, unless that is known.
    fn remove(&mut self, entry: EntryId, id: RegistrationId, owner: Owner, version: VersionId) {
        let newer = self.of(entry).take_while(|&(other, _)| other != id).last();
        if newer.is_none_or(|(_, newer)| newer.answer != Answer::NONE) {
            self.add(entry, Answer::NONE, owner, version, Place::Before(id));
        }
    }

    /// Returns the registration from which `stored` descends, and adds one if the run has seen none.
    #[inline]
    fn identify(&mut self, entry: EntryId, stored: &Stored, write: &Write) -> RegistrationId {
        // A list has the versions of its last owner, which say nothing about the members of others.
        let has_own_version = stored.owner == stored.registrar;
        let mut alike = None;
        let mut has_later_version = false;
        let mut has_owner = false;
        for (id, known) in self.of(entry).filter(|(_, known)| known.owner == stored.registrar) {
            if known.answer == stored.answer {
                if stored.kind == EntryKind::Member
                    || !has_own_version
                    || known.version <= stored.version
                {
                    return id;
                }
                // An owner that has lost its database counts its versions anew.
                alike.get_or_insert(id);
            }
            has_later_version |= has_own_version && known.version >= stored.version;
            has_owner = true;
        }
        if let Some(id) = alike {
            return id;
        }
        // The record comes from outside the run, or a conflict has joined it from two registrations.
        let is_imported_replica =
            write.cause == Cause::Load && stored.registrar != write.own && !has_owner;
        let is_old =
            has_later_version || is_imported_replica || stored.state != RecordState::Active;
        let place = if is_old { Place::Oldest } else { Place::Newest };
        let version = if has_own_version { stored.version } else { VersionId::ZERO };
        self.add(entry, stored.answer, stored.registrar, version, place)
    }

    fn add(
        &mut self,
        entry: EntryId,
        answer: Answer,
        owner: Owner,
        version: VersionId,
        place: Place,
    ) -> RegistrationId {
        if answer != Answer::NONE {
            let highest = self.highest_versions.entry(owner).or_insert(version);
            *highest = version.max(*highest);
        }
        self.all.push(Registration {
            answer,
            owner,
            version,
            older: RegistrationId::NONE,
            holders: 0,
            release: None,
            is_irregular: false,
        });
        assert!(self.all.len() < Holding::SILENT as usize, "no memory holds so many registrations");
        let id = RegistrationId(self.all.len() as u32);
        if self.newest.len() <= entry.index() {
            self.newest.resize(entry.index() + 1, RegistrationId::NONE);
        }
        self.link(entry, id, place);
        id
    }

    fn link(&mut self, entry: EntryId, id: RegistrationId, place: Place) {
        let older = match place {
            Place::Newest => self.newest[entry.index()],
            Place::Before(older) => older,
            Place::Oldest => RegistrationId::NONE,
        };
        *self.link_to(entry, older) = id;
        self[id].older = older;
    }

    fn unlink(&mut self, entry: EntryId, id: RegistrationId) {
        *self.link_to(entry, id) = self[id].older;
    }

    /// Returns the place that leads to `target` among the registrations of `entry`.
    fn link_to(&mut self, entry: EntryId, target: RegistrationId) -> &mut RegistrationId {
        let newer = self.of(entry).take_while(|&(id, _)| id != target).last().map(|(id, _)| id);
        match newer {
            Some(newer) => &mut self[newer].older,
            None => &mut self.newest[entry.index()],
        }
    }

    #[inline]
    fn holding(&self, server: usize, entry: EntryId) -> Holding {
        self.holdings[server].get(entry.index()).copied().unwrap_or(Holding::NOTHING)
    }

    #[inline]
    fn answer_of(&self, holding: Holding) -> Answer {
        match holding.registration() {
            Some(id) if !holding.is_silent() => self[id].answer,
            _ => Answer::NONE,
        }
    }
}

/// A place among the registrations of an entry.
#[derive(Copy, Clone)]
enum Place {
    Newest,
    /// Just newer than this one.
    Before(RegistrationId),
    Oldest,
}

/// Returns whether the server `own` holds a registration in `stored`.
#[inline]
fn is_held(stored: &Stored, own: Owner) -> bool {
    let has_entry = stored.answer != Answer::NONE;
    has_entry
        && match stored.state {
            _ if stored.kind == EntryKind::Group => true,
            RecordState::Active => true,
            RecordState::Released => stored.owner == own,
            RecordState::Tombstone => false,
        }
}
