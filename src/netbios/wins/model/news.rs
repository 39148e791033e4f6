//! What the WINS service of a simulated host tells those who watch.

use crate::wins::{
    NameKind, NameRecord, NameTable, Observation, RecordState, StoreOp, WinsEvent, WinsOutput,
    WinsVersion,
};
use std::collections::BTreeMap;
use winstorm_base::{Outbox, hash_bytes};
use winstorm_sim::{LogEntry, News};
use winstorm_wire::NetbiosName;

/// What happened to the service.
#[derive(Copy, Clone, PartialEq, Debug)]
pub enum WinsNews {
    /// It runs: its database is open.
    Up,
    /// It has stopped.
    Down,
    /// Its machine tells something.
    Observed(Observation),
    /// A record of this name, in whatever scope, may have changed.
    Record {
        /// Its name.
        name: NetbiosName,
        /// Whether it has taken the place of none.
        is_new: bool,
    },
    /// What it would tell clients has changed by this much.
    Changed(DatabasePrint),
    /// A commit became durable.
    Committed,
}

impl News for WinsNews {}

/// What it can log. Where versions differ in what a number means, NT 4.0 says it.
pub(super) fn events() -> Vec<LogEntry> {
    let mut all: Vec<LogEntry> = Vec::new();
    for version in [WinsVersion::Nt40, WinsVersion::Nt351, WinsVersion::Nt35, WinsVersion::W2k3] {
        let taken: Vec<u16> = all.iter().map(|entry| entry.id).collect();
        for event in WinsEvent::ALL.iter().filter(|event| event.is_modelled()) {
            let id = event.number(version).filter(|id| !taken.contains(id));
            all.extend(id.map(|id| LogEntry::new(id, event.words())));
        }
    }
    all
}

/// A record as a client would see it.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum RecordLook {
    /// It would be answered; the number stands for name, kind and addresses.
    Active(u64),
    /// Its own server has released it, and partners cannot know (MS-WINSRA 3.2.5.1): the number is what
    /// it was while active.
    Released(u64),
    /// Nobody would be told of it.
    Gone,
}

impl RecordLook {
    /// The number of the record as partners see it.
    pub fn print(self) -> Option<u64> {
        match self {
            RecordLook::Active(print) | RecordLook::Released(print) => Some(print),
            RecordLook::Gone => None,
        }
    }

    /// How this record looks.
    pub fn of(record: Option<&NameRecord>) -> RecordLook {
        let Some(record) = record else { return RecordLook::Gone };
        match record.state {
            RecordState::Released => RecordLook::Released(fingerprint(record)),
            RecordState::Tombstone => RecordLook::Gone,
            RecordState::Active => RecordLook::Active(fingerprint(record)),
        }
    }
}

/// A whole database from outside, or the difference of two.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
pub struct DatabasePrint {
    /// The exclusive or of the numbers of its records.
    pub print: u64,
    /// How many have one.
    pub active: i64,
}

impl DatabasePrint {
    /// That of a table.
    pub fn of(table: &NameTable) -> DatabasePrint {
        let mut all = DatabasePrint::default();
        table
            .unsorted()
            .for_each(|record| all.replace(None, RecordLook::of(Some(&record)).print()));
        all
    }

    fn replace(&mut self, old: Option<u64>, new: Option<u64>) {
        self.print ^= old.unwrap_or(0) ^ new.unwrap_or(0);
        self.active += i64::from(new.is_some()) - i64::from(old.is_some());
    }
}

/// Follows how a database looks, by what its server says of each change: looking the records up again would
/// cost as much as storing them.
#[derive(Debug, Default)]
pub struct PrintFollower {
    /// The record that is about to change.
    before: Option<RecordLook>,
    /// By their numbers, released records that partners know with another one, or not at all.
    known_as: BTreeMap<u64, Option<u64>>,
    difference: DatabasePrint,
}

impl PrintFollower {
    /// Takes the [`WinsOutput::Undo`] of a change, and then the [`WinsOutput::Store`] that makes it.
    pub fn follow(&mut self, op: &StoreOp, out: &Outbox<WinsOutput>) {
        let look = match *op {
            StoreOp::Put { record } => {
                RecordLook::of(NameRecord::decode(out.bytes(record)).ok().as_ref())
            }
            StoreOp::Delete { .. } => RecordLook::Gone,
            _ => return,
        };
        let old = match self.before.take() {
            None => return self.before = Some(look),
            Some(RecordLook::Released(print)) => {
                self.known_as.remove(&print).unwrap_or(Some(print))
            }
            Some(before) => before.print(),
        };
        match look {
            RecordLook::Released(print) if old == Some(print) => {}
            RecordLook::Released(print) => _ = self.known_as.insert(print, old),
            _ => self.difference.replace(old, look.print()),
        }
    }

    /// What has changed since this was last asked, if anything.
    pub fn take_difference(&mut self) -> Option<DatabasePrint> {
        Some(std::mem::take(&mut self.difference)).filter(|it| *it != DatabasePrint::default())
    }
}

/// A number for name, kind and addresses together, so mixed that the exclusive or of many records tells
/// any two databases apart.
fn fingerprint(record: &NameRecord) -> u64 {
    // Members are combined without regard to order: it differs between servers (Q167365).
    let addresses = match record.kind {
        NameKind::Group => 0,
        _ => record.addresses().fold(0u64, |sum, a| sum.wrapping_add(hash_bytes(&a.octets()))),
    };
    let mut bytes = [0u8; 40];
    bytes[..16].copy_from_slice(record.name.as_bytes());
    bytes[16..24].copy_from_slice(&hash_bytes(record.scope.as_bytes()).to_le_bytes());
    bytes[24..32].copy_from_slice(&(record.kind as u64).to_le_bytes());
    bytes[32..].copy_from_slice(&addresses.to_le_bytes());
    hash_bytes(&bytes)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::wins::{Member, Origin, Owner, VersionId};
    use std::net::Ipv4Addr;
    use winstorm_base::WallTime;

    fn look(name: &str, last: u8) -> u64 {
        let address = Ipv4Addr::new(10, 0, 0, last);
        let owner = Owner(Ipv4Addr::new(10, 0, 0, 1));
        let name = name.parse().expect("a name");
        let stamp = WallTime::NEVER;
        let record = NameRecord {
            name,
            scope: Default::default(),
            kind: NameKind::Unique,
            state: RecordState::Active,
            origin: Origin::Dynamic,
            owner,
            version: VersionId(1),
            members: [Member { address, owner, stamp }].into_iter().collect(),
            stamp,
            node_type: Default::default(),
        };
        match RecordLook::of(Some(&record)) {
            RecordLook::Active(look) => look,
            other => panic!("{other:?}"),
        }
    }

    #[test]
    fn names_that_swap_or_share_their_addresses_do_not_cancel_out() {
        assert_ne!(look("A", 5) ^ look("B", 6), look("A", 6) ^ look("B", 5));
        assert_ne!(look("A", 5) ^ look("B", 5), look("A", 6) ^ look("B", 6));
    }
}
