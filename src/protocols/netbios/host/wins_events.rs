//! The events that a simulated WINS service emits to observers, and fingerprints of its database.

use crate::machines::wins::record_bytes::EncodedRecord;
use crate::machines::wins::{
    NameKind, NameRecord, NameTable, Observation, RecordState, StoreOp, WinsEvent, WinsOutput,
    WinsVersion,
};
use std::net::Ipv4Addr;
use winstorm_base::{Digest, Outbox};
use winstorm_sim::{LogEntry, ProtocolEvent};
use winstorm_wire::NetbiosName;

/// An event emitted by the WINS service.
#[derive(Copy, Clone, PartialEq, Debug)]
pub enum WinsProtocolEvent {
    /// The service has started and its database is open.
    Up,
    /// The service has stopped.
    Down,
    /// The server's state machine has reported an observation.
    Observed(Observation),
    /// A record with this name, in any scope, may have changed.
    Record {
        name: NetbiosName,
        /// Whether no such record existed before.
        is_new: bool,
    },
    /// The database has changed in a way that clients can see. The value is its new fingerprint.
    Changed(DatabaseFingerprint),
    /// A commit became durable.
    Committed,
}

/// The event emitted when an operator edits the records or the partners of a server.
#[derive(Debug)]
pub struct DatabaseEdited;

impl ProtocolEvent for DatabaseEdited {}

impl ProtocolEvent for WinsProtocolEvent {
    fn is_routine(&self) -> bool {
        match self {
            Self::Observed(seen) => !matches!(seen, Observation::CaughtUp { .. }),
            Self::Changed(_) | Self::Committed => true,
            Self::Record { .. } | Self::Up | Self::Down => false,
        }
    }
}

/// Returns the event log entries that WINS can write. If an event ID has different meanings in
/// different versions, the NT 4.0 meaning is used.
pub(crate) fn events() -> Vec<LogEntry> {
    let mut all: Vec<LogEntry> = Vec::new();
    for version in [WinsVersion::Nt40, WinsVersion::Nt351, WinsVersion::Nt35, WinsVersion::W2k3] {
        let taken: Vec<u16> = all.iter().map(|entry| entry.id).collect();
        for event in WinsEvent::ALL.iter().filter(|event| event.is_modelled()) {
            let id = event.number(version).filter(|id| !taken.contains(id));
            all.extend(id.map(|id| LogEntry::new(id, event.message())));
        }
    }
    all
}

/// A record as a client would see it, reduced to a fingerprint.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(crate) enum RecordView {
    /// The server answers queries for the record, which is active or a released normal group. The
    /// value is a hash of the record's name, kind and addresses.
    Active(u64),
    /// The holder has released the name.
    Released,
    /// The record is absent or a tombstone.
    Gone,
}

impl RecordView {
    /// Returns a hash of the server's answer to a query, which is 0 for a negative answer.
    pub(crate) fn answer(self) -> u64 {
        match self {
            RecordView::Active(print) => print,
            RecordView::Released | RecordView::Gone => 0,
        }
    }

    /// Returns `record` as a client would see it.
    pub(crate) fn of(record: &NameRecord) -> RecordView {
        let name = &record.name;
        let scope = record.scope.as_bytes();
        RecordView::new(
            record.state,
            record.kind,
            fingerprint(name, scope, record.kind, record.addresses()),
        )
    }

    /// Returns the record with the stored form `bytes` as a client would see it.
    fn of_encoded(bytes: &[u8]) -> RecordView {
        let record = EncodedRecord::parse(bytes).expect("the server has encoded the record");
        let addresses = record.members().map(|member| member.address);
        RecordView::new(
            record.state,
            record.kind,
            fingerprint(&record.name, record.scope, record.kind, addresses),
        )
    }

    fn new(state: RecordState, kind: NameKind, fingerprint: u64) -> RecordView {
        match state {
            // A server answers for a normal group in every state.
            _ if kind == NameKind::Group => RecordView::Active(fingerprint),
            RecordState::Released => RecordView::Released,
            RecordState::Tombstone => RecordView::Gone,
            RecordState::Active => RecordView::Active(fingerprint),
        }
    }
}

/// The fingerprint of a whole database.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
pub struct DatabaseFingerprint {
    /// The XOR of the hashes of all positive answers that the server would give.
    pub answers: u64,
    /// The number of active and released records.
    pub names: u64,
}

impl DatabaseFingerprint {
    /// Computes the fingerprint of `table`.
    pub(crate) fn of(table: &NameTable) -> DatabaseFingerprint {
        let mut all = DatabaseFingerprint::default();
        // In the order of the index, each record of a large table would miss the processor's cache.
        for record in (0..table.slot_count()).filter_map(|slot| table.in_slot(slot)) {
            all.replace(RecordView::Gone, RecordView::of(&record));
        }
        all
    }

    fn replace(&mut self, old: RecordView, new: RecordView) {
        self.answers ^= old.answer() ^ new.answer();
        self.names += u64::from(new != RecordView::Gone);
        self.names -= u64::from(old != RecordView::Gone);
    }
}

/// Keeps a database's fingerprint up to date by following the write operations that its server
/// emits.
///
/// The tracker reads records from the operations, because looking each one up in the database would
/// cost as much as storing it.
#[derive(Clone, Debug, Default)]
pub(crate) struct FingerprintTracker {
    /// The state of the record that is about to be written, as it was before the write.
    before: Option<RecordView>,
    current: DatabaseFingerprint,
    /// The fingerprint that observers know.
    reported: DatabaseFingerprint,
}

impl FingerprintTracker {
    /// Creates the tracker of a server that starts with the records in `table`.
    pub(crate) fn new(table: &NameTable) -> FingerprintTracker {
        let current = DatabaseFingerprint::of(table);
        FingerprintTracker { before: None, current, reported: current }
    }

    /// Processes a store operation. For each change, call this with the [`WinsOutput::Undo`]
    /// operation and then with the [`WinsOutput::Store`] operation.
    pub(crate) fn follow(&mut self, op: &StoreOp, out: &Outbox<WinsOutput>) {
        let view = match *op {
            StoreOp::Put { record } => RecordView::of_encoded(out.bytes(record)),
            StoreOp::Delete { .. } => RecordView::Gone,
            _ => return,
        };
        match self.before.take() {
            None => self.before = Some(view),
            Some(before) => self.current.replace(before, view),
        }
    }

    pub(crate) fn current(&self) -> DatabaseFingerprint {
        self.current
    }

    /// Returns the fingerprint if it has changed since the last call.
    #[inline]
    pub(crate) fn take_change(&mut self) -> Option<DatabaseFingerprint> {
        (std::mem::replace(&mut self.reported, self.current) != self.current)
            .then_some(self.current)
    }
}

/// Hashes the name, scope, kind and addresses of a record, mixing them well enough that the XOR
/// over many records distinguishes databases.
#[inline]
fn fingerprint(
    name: &NetbiosName,
    scope: &[u8],
    kind: NameKind,
    addresses: impl Iterator<Item = Ipv4Addr>,
) -> u64 {
    let name = u128::from_le_bytes(*name.as_bytes());
    let mut digest = Digest::default();
    digest.fold(name as u64);
    digest.fold((name >> 64) as u64);
    digest.fold(kind as u64);
    if !scope.is_empty() {
        digest.fold_bytes(scope);
    }
    if kind != NameKind::Group {
        let with_address = |address: Ipv4Addr| {
            let mut digest = digest;
            digest.fold(address.to_bits().into());
            digest.value()
        };
        // Combine members regardless of order, which differs between servers (Q167365).
        let sum = addresses.map(with_address).fold(0, u64::wrapping_add);
        digest.fold(sum);
    }
    digest.value()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::machines::wins::tests::{host, unique_record};

    fn print(name: &str, n: u8) -> u64 {
        let mut record = unique_record(name, 1);
        record.members[0].address = host(n);
        let RecordView::Active(print) = RecordView::of(&record) else { panic!("{record:?}") };
        print
    }

    #[test]
    fn a_record_and_its_stored_form_have_the_same_view() {
        let mut record = unique_record("A", 1);
        record.scope = winstorm_wire::ScopeId::new(b"lab").expect("a valid scope");
        record
            .members
            .push(crate::machines::wins::Member { address: host(9), ..record.members[0] });
        for state in [RecordState::Active, RecordState::Released, RecordState::Tombstone] {
            let (record, mut bytes) = (NameRecord { state, ..record.clone() }, Vec::new());
            record.encode(&mut bytes);
            assert_eq!(RecordView::of_encoded(&bytes), RecordView::of(&record));
        }
    }

    #[test]
    fn names_that_swap_or_share_their_addresses_do_not_cancel_out() {
        assert_ne!(print("A", 5) ^ print("B", 6), print("A", 6) ^ print("B", 5));
        assert_ne!(print("A", 5) ^ print("B", 5), print("A", 6) ^ print("B", 6));
    }
}
