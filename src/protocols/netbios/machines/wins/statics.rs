//! Static mappings that an administrator enters or imports, and manual tombstoning.
//!
//! A mapping creates one record for each suffix of its type. Each record has its own version and
//! replicates like any other. A mapping is entered or refused as a whole. While no version is
//! available, mappings wait in a queue.

use super::core::Ctx;
use super::io::{EventSubject, Observation, WinsOutput};
use super::lmhosts::{LmhostsEntry, parse_lmhosts};
use super::mapping::{StaticError, StaticMapping};
use super::members::Members;
use super::record::{Member, MemberSource, NameKind, NameRecord, Origin, RecordState, VersionId};
use super::requests::registration::{GROUP_ADDRESS, list_full, remove_expired_members};
use super::security::policy::ChangeSource;
use super::server::WinsServer;
use std::borrow::Cow;
use std::net::Ipv4Addr;
use winstorm_base::{Now, Outbox, SortedMap, SortedSet, WallTime};
use winstorm_wire::name_service::NodeType;
use winstorm_wire::{NetbiosName, ScopeId, Suffix};

impl WinsServer {
    /// Enters queued static mappings into the database. Stops at the first mapping that needs more
    /// version IDs than are available.
    pub(super) fn enter_statics(&mut self, now: Now, out: &mut Outbox<WinsOutput>) {
        while let Some(mapping) = self.statics.front() {
            let names = mapping.names(self.core.profile.version).count() as u64;
            if self.core.versions_available() < names {
                return;
            }
            let mapping = self.statics.pop_front().expect("the queue has a front element");
            let ctx = &mut Ctx { core: &mut self.core, now, out };
            if let Err(error) = ctx.enter_static(&mapping) {
                self.core.observe(Observation::StaticRefused { error }, out);
            }
            self.core.reserve_versions(out);
        }
    }

    /// Returns the static records that this server owns, as shown in the list of static mappings
    /// (Q139541). Static records of other owners appear only in the database.
    #[cfg(test)]
    pub(crate) fn static_records(&self) -> impl Iterator<Item = Cow<'_, NameRecord>> + '_ {
        let own = self.core.own;
        self.core.names.iter().filter(move |record| record.owner == own && record.is_static())
    }

    /// Reads an LMHOSTS file and queues its mappings. Lines that are skipped are logged.
    pub(super) fn import_lmhosts(&mut self, text: &[u8], out: &mut Outbox<WinsOutput>) {
        let (entries, skips) = match parse_lmhosts(text, self.code_page) {
            Ok(parsed) => parsed,
            Err(error) => {
                let line = error.line;
                return self.core.observe(Observation::LmhostsLine { line, fatal: true }, out);
            }
        };
        for skip in skips {
            self.core.log(skip.event(), out);
            self.core.observe(Observation::LmhostsLine { line: skip.line(), fatal: false }, out);
        }
        let mappings = mappings_from_lmhosts(&entries).into_iter();
        self.statics.extend(mappings.flat_map(StaticMapping::split_to_fit));
    }
}

impl Ctx<'_> {
    /// Enters all names of `mapping`, or none of them. The caller must ensure that a version ID is
    /// available for each name.
    fn enter_static(&mut self, mapping: &StaticMapping) -> Result<(), StaticError> {
        let (low, high) = mapping.kind.address_count();
        let count = mapping.addresses.len().min(usize::from(u16::MAX)) as u16;
        if !(u16::from(low)..=u16::from(high)).contains(&count) {
            return Err(StaticError::AddressCount { name: mapping.name, count, low, high });
        }
        self.core.source = ChangeSource::Administrator;
        let wanted = mapping.kind.kind();
        let version = self.core.profile.version;
        for name in mapping.names(version) {
            if !self.core.may_store(&name, &mapping.scope) {
                return Err(StaticError::NotReplicable { name });
            }
            // An active record of another type makes the entry fail (Q146053); an inactive one does
            // not.
            if let Some(stored) = self.core.names.get(&name, &mapping.scope)
                && stored.effective_state(self.core.own, self.now.wall) == RecordState::Active
                && stored.kind != wanted
            {
                let stored = stored.kind;
                return Err(StaticError::TypeConflict { name, stored, wanted });
            }
        }
        for name in mapping.names(version) {
            let version = self.core.assign_version(name, self.out).expect("a version is available");
            let record = self.static_record(name, mapping, version);
            self.core.put(record, self.out);
        }
        Ok(())
    }

    /// Builds the record for one name of `mapping`. For types with a member list, existing members
    /// are kept.
    fn static_record(
        &mut self,
        name: NetbiosName,
        mapping: &StaticMapping,
        version: VersionId,
    ) -> NameRecord {
        let own = self.core.own;
        let kind = mapping.kind.kind();
        let stored = self.core.names.get(&name, &mapping.scope);
        // An address that an administrator has entered stays theirs when a file lists it too.
        let mut entered = Members::none();
        if let Some(stored) = &stored
            && stored.is_static()
            && stored.is_active()
        {
            entered = stored.members.clone();
            entered.retain(|member| member.source == MemberSource::Administrator);
        }
        let mut members = Members::none();
        if let Some(stored) = stored
            && kind.has_member_list()
            && stored.effective_state(own, self.now.wall) == RecordState::Active
        {
            let mut stored = stored.into_owned();
            remove_expired_members(&mut stored, own, self.now.wall);
            members = stored.members;
            // A single static member makes the whole `<1C>` or multihomed list static (Q146052).
            // The dynamic members of a user-defined group continue to age.
            if kind == NameKind::Multihomed || name.suffix() == Suffix::DOMAIN_CONTROLLERS {
                for member in members.iter_mut() {
                    if member.stamp != WallTime::NEVER && self.core.has_policy() {
                        member.source = MemberSource::Pinned;
                    }
                    member.stamp = WallTime::NEVER;
                }
            }
        }
        let group = [GROUP_ADDRESS];
        let addresses = if kind == NameKind::Group { &group[..] } else { &mapping.addresses };
        for &address in addresses {
            members.remove(address);
            while members.len() >= self.core.profile.members_max.max(1) {
                let about = EventSubject::name(name, address);
                self.log_about(list_full(kind), about);
                members.evict_for_local(own, |_| false);
            }
            let source = entered.find(address).map_or(mapping.source, |member| member.source);
            members.push(Member { address, owner: own, stamp: WallTime::NEVER, source });
        }
        NameRecord {
            name,
            scope: mapping.scope.clone(),
            kind,
            state: RecordState::Active,
            origin: Origin::Static,
            node_type: NodeType::B,
            owner: own,
            version,
            stamp: WallTime::NEVER,
            members,
        }
    }

    /// Removes `address` from a static record. The record stays static for the remaining members
    /// (Q146052), and is deleted if none remain. Nothing changes if the record needs a new version
    /// ID and none is available.
    pub(super) fn delete_static_member(
        &mut self,
        name: &NetbiosName,
        scope: &ScopeId,
        address: Ipv4Addr,
    ) -> Result<(), StaticError> {
        let stored = self.core.names.get(name, scope);
        let found = stored.filter(|record| record.is_static() && record.has_address(address));
        let name = *name;
        let Some(mut record) = found.map(Cow::into_owned) else {
            return Err(StaticError::NoSuchMember { name, address });
        };
        if record.kind == NameKind::Multihomed && self.core.profile.static_members_stay {
            return Err(StaticError::NotOneByOne { name });
        }
        if record.members.len() <= 1 {
            self.core.delete(&name, scope, self.out);
            return Ok(());
        }
        let Some(version) = self.core.assign_version(name, self.out) else { return Ok(()) };
        record.members.remove(address);
        record.owner = self.core.own;
        record.version = version;
        self.core.put(record, self.out);
        Ok(())
    }

    /// Turns a record into a locally owned tombstone with a new version, so that all partners
    /// delete it (Q184693).
    ///
    /// Does nothing if there is no such record or no version ID is available.
    pub(super) fn tombstone(&mut self, name: &NetbiosName, scope: &ScopeId) {
        let stored = self.core.names.get(name, scope);
        let Some(mut record) = stored.map(Cow::into_owned) else { return };
        let Some(version) = self.core.assign_version(*name, self.out) else { return };
        record.state = RecordState::Tombstone;
        record.origin = Origin::Dynamic;
        record.owner = self.core.own;
        record.version = version;
        record.stamp = self.now.wall + self.core.profile.extinction_timeout;
        self.core.put(record, self.out);
        self.observe(Observation::Tombstoned { name: *name, owner: self.core.own, version });
    }
}

/// Converts LMHOSTS entries to static mappings.
///
/// The lines of one multihomed host or group are merged into one mapping, with addresses in file
/// order.
pub fn mappings_from_lmhosts(entries: &[LmhostsEntry]) -> Vec<StaticMapping> {
    let mut list: Vec<StaticMapping> = Vec::new();
    let mut places = SortedMap::new();
    for entry in entries {
        let joins = entry.kind.kind().has_member_list();
        let place = *places.entry((entry.name, entry.kind, entry.exact)).or_insert(list.len());
        let Some(known) = list.get_mut(place) else {
            let mapping = StaticMapping::new(entry.name, entry.kind, vec![entry.address]);
            list.push(StaticMapping { exact: entry.exact, ..mapping });
            continue;
        };
        // If a unique name occurs twice, the last line wins (Q142061).
        if !joins {
            known.addresses.clear();
        }
        known.addresses.push(entry.address);
    }
    // An address that is listed twice keeps its last position.
    for addresses in list
        .iter_mut()
        .map(|mapping| &mut mapping.addresses)
        .filter(|addresses| addresses.len() > 1)
    {
        let mut seen = SortedSet::new();
        addresses.reverse();
        addresses.retain(|&address| seen.insert(address));
        addresses.reverse();
    }
    list
}
