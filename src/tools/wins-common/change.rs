//! The recorded form of an operator action. Every change that an administrator makes is encoded,
//! recorded and then decoded again, so a replay performs exactly the same action.

use clap::ValueEnum;
use serde::{Deserialize, Serialize};
use std::net::Ipv4Addr;
use winstorm_netbios::wins::{
    MemberSource, NameRecord, OperatorAction, Owner, PutRecord, RecordState, StaticMapping,
    StaticType, VersionId,
};
use winstorm_wire::{NetbiosName, ScopeId};

/// An [`OperatorAction`] that can be stored as JSON. Recordings depend on the names of the variants
/// and fields.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Change {
    AddStatic {
        key: Key,
        kind: MappingType,
        exact: bool,
        addresses: Vec<Ipv4Addr>,
    },
    AddDynamic {
        key: Key,
        kind: MappingType,
        addresses: Vec<Ipv4Addr>,
    },
    Delete(Key),
    Tombstone(Key),
    DeleteOwner(Ipv4Addr),
    /// Restores a record that was encoded by [`NameRecord::encode`].
    Restore(Vec<u8>),
    RaiseVersion {
        owner: Ipv4Addr,
        version: u64,
    },
    Pull(Option<Ipv4Addr>),
    Push {
        partner: Option<Ipv4Addr>,
        propagate: bool,
    },
    Scavenge {
        force: bool,
    },
    Check,
    Backup,
}

/// The bytes of a name and its scope.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Key([u8; 16], Vec<u8>);

/// The external form of a [`StaticType`].
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default, ValueEnum, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum MappingType {
    /// A computer with one address (suffixes 00, 03 and 20).
    #[default]
    Unique,
    /// A computer with several addresses (suffixes 00, 03 and 20).
    Multihomed,
    /// A normal group (suffix 1E).
    Group,
    /// The controllers of a domain (suffix 1C).
    Domain,
    /// A group with a list of members (suffixes 00, 03 and 20).
    InternetGroup,
}

impl From<MappingType> for StaticType {
    fn from(kind: MappingType) -> StaticType {
        match kind {
            MappingType::Unique => StaticType::Unique,
            MappingType::Multihomed => StaticType::Multihomed,
            MappingType::Group => StaticType::Group,
            MappingType::Domain => StaticType::DomainName,
            MappingType::InternetGroup => StaticType::InternetGroup,
        }
    }
}

impl Change {
    pub fn restore(record: &NameRecord) -> Change {
        let mut bytes = Vec::new();
        record.encode(&mut bytes);
        Change::Restore(bytes)
    }

    pub fn encode(&self) -> Vec<u8> {
        serde_json::to_vec(self).expect("a change has only string keys")
    }

    /// Decodes the result of [`Change::encode`]. Returns `None` if `bytes` is invalid.
    pub(crate) fn decode(bytes: &[u8]) -> Option<OperatorAction> {
        Some(match serde_json::from_slice(bytes).ok()? {
            Change::AddStatic { key, kind, exact, addresses } => {
                let ((name, scope), kind) = (key.parts()?, kind.into());
                let source = MemberSource::Administrator;
                let mapping = StaticMapping { name, scope, kind, exact, addresses, source };
                OperatorAction::AddStatic(mapping)
            }
            Change::AddDynamic { key, kind, addresses } => {
                let (name, scope) = key.parts()?;
                OperatorAction::PutRecord(PutRecord {
                    name,
                    scope,
                    kind: StaticType::from(kind).kind(),
                    state: RecordState::Active,
                    is_static: false,
                    owner: None,
                    version: None,
                    addresses,
                    member_owner: None,
                })
            }
            Change::Delete(key) => {
                let (name, scope) = key.parts()?;
                OperatorAction::DeleteRecord { name, scope }
            }
            Change::Tombstone(key) => {
                let (name, scope) = key.parts()?;
                OperatorAction::TombstoneRecord { name, scope }
            }
            Change::DeleteOwner(owner) => OperatorAction::DeleteOwner { owner },
            Change::Restore(record) => {
                OperatorAction::RestoreRecord(Box::new(NameRecord::decode(&record).ok()?))
            }
            Change::RaiseVersion { owner, version } => {
                OperatorAction::RaiseVersion { owner: Owner(owner), version: VersionId(version) }
            }
            Change::Pull(partner) => OperatorAction::PullNow { partner },
            Change::Push { partner, propagate } => OperatorAction::PushNow { partner, propagate },
            Change::Scavenge { force } => OperatorAction::Scavenge { force },
            Change::Check => OperatorAction::CheckConsistency,
            Change::Backup => OperatorAction::Backup,
        })
    }
}

impl Key {
    pub fn new(name: &NetbiosName, scope: &ScopeId) -> Key {
        Key(*name.as_bytes(), scope.as_bytes().to_vec())
    }

    fn parts(&self) -> Option<(NetbiosName, ScopeId)> {
        let Key(name, scope) = self;
        Some((NetbiosName::from_bytes(*name), ScopeId::replicated(scope).ok()?))
    }
}
