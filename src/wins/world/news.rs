//! What the WINS service of a simulated host tells those who watch.

use crate::base::hash_bytes;
use crate::sim::{LogEntry, News};
use crate::wins::{
    NameKind, NameRecord, NameTable, Observation, RecordState, WinsEvent, WinsVersion,
};
use crate::wire::NetbiosName;

/// What happened to the service.
#[derive(Copy, Clone, PartialEq, Debug)]
pub enum WinsNews {
    /// It runs: its database is open.
    Up,
    /// It has stopped.
    Down,
    /// Its machine tells something.
    Observed(Observation),
    /// A record looks like this from outside, which may be different from before.
    Record(NetbiosName, RecordLook),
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
    /// How the records of a name look, those of all scopes as one.
    pub fn of_name(table: &NameTable, name: NetbiosName) -> RecordLook {
        let plain = RecordLook::of(table.get(&name, &Default::default()));
        let scoped =
            table.in_scopes(name).filter_map(|record| RecordLook::of(Some(record)).print());
        scoped.fold(plain, |all, print| RecordLook::Active(all.print().unwrap_or(0) ^ print))
    }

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
    use crate::base::WallTime;
    use crate::wins::{Member, Origin, Owner, VersionId};
    use std::net::Ipv4Addr;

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
