//! Administrator operations on records, which bypass the rules of registration and replication
//! (RAIW 3.1.4).

use super::core::Ctx;
use super::io::{EventSubject, Observation, PutRecord};
use super::members::MEMBERS_MAX;
use super::record::{Member, NameRecord, Origin, Owner, RecordState, VersionId};
use winstorm_base::WallTime;

impl Ctx<'_> {
    /// Deletes every record of an owner and removes the owner. The deletion does not replicate, so
    /// a partner that has the records sends them again (Q177140).
    pub(super) fn delete_owner(&mut self, owner: Owner) {
        let records = self.core.names.of_owner(owner, VersionId::ALL);
        let names: Vec<_> = records.map(|record| (record.name, record.scope.clone())).collect();
        for (name, scope) in names {
            self.core.delete(&name, &scope, self.out);
        }
        if owner != self.core.own {
            self.core.forget_owner(owner, self.out);
        }
    }

    /// Performs [`super::OperatorAction::RestoreRecord`].
    pub(super) fn restore_record(&mut self, mut record: NameRecord) {
        let owner = record.owner;
        if self.core.refuses_to_store(record.name, &record.scope, owner.address(), self.out) {
            return;
        }
        if owner != self.core.own {
            let known = self.core.names.maximum(owner);
            self.overwrite(record);
            self.core.names.set_maximum(owner, known);
        } else if let Some(version) = self.core.assign_version(record.name, self.out) {
            record.version = version;
            self.core.put(record, self.out);
        }
    }

    /// Performs [`super::OperatorAction::RaiseVersion`].
    pub(super) fn raise_version(&mut self, owner: Owner, version: VersionId) {
        if owner == self.core.own {
            self.core.repair_counter(version, EventSubject::SERVER, self.out);
        } else {
            self.core.note_maximum(owner, version, self.out);
        }
    }

    /// Inserts a record that an administrator supplied into the database. If the administrator gave
    /// no version ID, the server assigns one. Does nothing if no version ID is available to assign.
    pub(super) fn put_record(&mut self, put: PutRecord) {
        let owner = put.owner.map_or(self.core.own, Owner);
        if self.core.refuses_to_store(put.name, &put.scope, owner.address(), self.out) {
            return;
        }
        let version = put.version.or_else(|| self.core.assign_version(put.name, self.out));
        let Some(version) = version else { return };
        if owner == self.core.own {
            self.core.repair_counter(version, EventSubject::SERVER, self.out);
        }
        let profile = &self.core.profile;
        let wall = self.now.wall;
        let is_own = owner == self.core.own;
        let stamp = match put.state {
            _ if put.is_static => WallTime::NEVER,
            RecordState::Active if is_own => wall + profile.renewal_interval,
            RecordState::Active => wall + profile.verification_interval,
            RecordState::Released => wall + profile.extinction_interval,
            RecordState::Tombstone if is_own => wall + profile.extinction_timeout,
            RecordState::Tombstone => wall + profile.replica_tombstone_life(),
        };
        let registrar = put.member_owner.map_or(owner, Owner);
        let member = |&address| Member::new(address, registrar, stamp);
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
        self.overwrite(record);
    }

    /// Stores `record` and reports the change, which may involve no new version or state.
    fn overwrite(&mut self, record: NameRecord) {
        let name = record.name;
        self.core.put(record, self.out);
        self.core.observe(Observation::Overwritten { name }, self.out);
    }
}
