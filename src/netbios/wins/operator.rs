//! Administrator operations on records, which bypass the rules of registration and replication
//! (RAIW 3.1.4).

use super::core::Core;
use super::io::{EventSubject, PutRecord, WinsOutput};
use super::members::MEMBERS_MAX;
use super::record::{Member, NameRecord, Origin, Owner, RecordState, VersionId};
use winstorm_base::{Now, Outbox, WallTime};
use winstorm_wire::{NetbiosName, ScopeId};

impl Core {
    /// Deletes every record of an owner and removes the owner. The deletion does not replicate, so
    /// a partner that has the records sends them again (Q177140).
    pub(super) fn delete_owner(&mut self, owner: Owner, out: &mut Outbox<WinsOutput>) {
        let all = VersionId::ZERO..=VersionId(u64::MAX);
        let records = self.names.of_owner(owner, all);
        let names: Vec<(NetbiosName, ScopeId)> =
            records.map(|record| (record.name, record.scope.clone())).collect();
        for (name, scope) in names {
            self.delete(&name, &scope, out);
        }
        if owner != self.own {
            self.forget_owner(owner, out);
        }
    }

    /// Inserts a record that an administrator supplied into the database. If the administrator gave
    /// no version ID, the server assigns one. Does nothing if no version ID is available to assign.
    pub(super) fn put_record(&mut self, put: PutRecord, now: Now, out: &mut Outbox<WinsOutput>) {
        let owner = put.owner.map_or(self.own, Owner);
        let Some(version) = put.version.or_else(|| self.assign_version(put.name, out)) else {
            return;
        };
        if owner == self.own {
            self.repair_counter(version, EventSubject::SERVER, out);
        }
        let stamp = stamp_of(self, &put, owner, now);
        let registrar = put.member_owner.map_or(owner, Owner);
        let member = |&address| Member { address, owner: registrar, stamp };
        let record = NameRecord {
            name: put.name,
            scope: put.scope,
            kind: put.kind,
            state: put.state,
            origin: if put.is_static { Origin::Static } else { Origin::Dynamic },
            node_type: Default::default(),
            owner,
            version,
            stamp,
            members: put.addresses.iter().take(MEMBERS_MAX).map(member).collect(),
        };
        self.put(record, out);
    }
}

/// Returns the expiry time for a record that an operator inserts. The lifetime starts at `now` and
/// depends on the record's state and owner. Static records never expire.
fn stamp_of(core: &Core, put: &PutRecord, owner: Owner, now: Now) -> WallTime {
    let profile = &core.profile;
    let own = owner == core.own;
    match put.state {
        _ if put.is_static => WallTime::NEVER,
        RecordState::Active if own => now.wall + profile.renewal_interval,
        RecordState::Active => now.wall + profile.verification_interval,
        RecordState::Released => now.wall + profile.extinction_interval,
        RecordState::Tombstone if own => now.wall + profile.extinction_timeout,
        RecordState::Tombstone => now.wall + profile.replica_tombstone_life(),
    }
}
