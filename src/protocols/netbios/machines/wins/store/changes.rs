//! Buffers for changes that are collected and then written to the database together.

use crate::machines::wins::io::StoreOp;
use crate::machines::wins::record::{NameRecord, Owner, VersionId};
use crate::machines::wins::{RecordBytesError, Schedule, WinsOutput};
use winstorm_base::{BigEndian, Outbox, SortedMap};

/// The buffer capacity in bytes that is retained between commits, enough for a few thousand
/// changes.
const BUFFER_CAPACITY_KEPT: usize = 256 << 10;

/// Changes in arrival order, appended to a single buffer and deduplicated when they are written.
///
/// Most requests produce a change, and one commit covers many requests. A request therefore pays
/// only for copying a record, and the commit pays for sorting.
#[derive(Clone, Debug, Default)]
pub(super) struct ChangeBuffer {
    /// The changes, in the journal's encoding.
    bytes: Vec<u8>,
    changes: usize,
}

/// A deduplicated set of database changes. A later change to the same record, the same owner or the
/// version reservation replaces the earlier change.
#[derive(Clone, Debug, Default)]
pub(super) struct Changes {
    /// The body of each changed record by key, or `None` for a deleted record.
    pub records: SortedMap<Box<[u8]>, Option<Box<[u8]>>>,
    /// The highest version of each changed owner, or `None` for a removed owner.
    pub owners: SortedMap<Owner, Option<VersionId>>,
    /// The end of the most recent block of version IDs that this server reserved for its own
    /// records, or `None` if the reservation is unchanged.
    pub reserved: Option<VersionId>,
    /// The latest schedule, or `None` if it is unchanged.
    pub schedule: Option<Schedule>,
}

/// The first byte of a change in the journal.
#[derive(Copy, Clone)]
enum Tag {
    Put = 1,
    Delete = 2,
    Maximum = 3,
    Forget = 4,
    Reserve = 5,
    Schedule = 6,
}

impl ChangeBuffer {
    /// Returns the number of changes, including those that a later one supersedes.
    pub(super) fn len(&self) -> usize {
        self.changes
    }

    /// Appends `op`, whose bytes are in `out`.
    pub(super) fn push(&mut self, op: &StoreOp, out: &Outbox<WinsOutput>) {
        self.changes += 1;
        let buf = &mut self.bytes;
        match *op {
            StoreOp::Put { record } => {
                let bytes = out.bytes(record);
                let key = NameRecord::key_len(bytes);
                assert!(key.is_some(), "a record to be stored begins with its key");
                push_record(Tag::Put, &[bytes], buf);
            }
            StoreOp::Delete { key } => push_record(Tag::Delete, &[out.bytes(key)], buf),
            StoreOp::OwnerMaximum { owner, version } => push_owner(owner, Some(version), buf),
            StoreOp::ForgetOwner { owner } => push_owner(owner, None, buf),
            StoreOp::ReserveVersions { upto } => push_reserve(upto, buf),
            StoreOp::Schedule(schedule) => push_schedule(schedule, buf),
        }
    }

    /// Applies the buffered changes on top of `changes` and empties the buffer.
    pub(super) fn drain_into(&mut self, changes: &mut Changes) {
        changes.decode(&self.bytes).expect("the buffer is in the journal's encoding");
        self.bytes.clear();
        // Release the capacity that a burst of requests left behind.
        self.bytes.shrink_to(BUFFER_CAPACITY_KEPT);
        self.changes = 0;
    }
}

fn push_record(tag: Tag, parts: &[&[u8]], buf: &mut Vec<u8>) {
    let len: usize = parts.iter().map(|part| part.len()).sum();
    buf.push(tag as u8);
    buf.extend_from_slice(&(len as u16).to_be_bytes());
    for part in parts {
        buf.extend_from_slice(part);
    }
}

fn push_owner(owner: Owner, maximum: Option<VersionId>, buf: &mut Vec<u8>) {
    buf.push(if maximum.is_some() { Tag::Maximum } else { Tag::Forget } as u8);
    buf.extend_from_slice(&owner.0.octets());
    if let Some(maximum) = maximum {
        buf.extend_from_slice(&maximum.0.to_be_bytes());
    }
}

fn push_reserve(upto: VersionId, buf: &mut Vec<u8>) {
    buf.push(Tag::Reserve as u8);
    buf.extend_from_slice(&upto.0.to_be_bytes());
}

fn push_schedule(schedule: Schedule, buf: &mut Vec<u8>) {
    buf.push(Tag::Schedule as u8);
    buf.extend(schedule.numbers().into_iter().flat_map(u64::to_be_bytes));
}

impl Changes {
    pub(super) fn is_empty(&self) -> bool {
        self.len() == 0
    }

    pub(super) fn len(&self) -> usize {
        let others = usize::from(self.reserved.is_some()) + usize::from(self.schedule.is_some());
        self.records.len() + self.owners.len() + others
    }

    fn put(&mut self, bytes: &[u8]) -> Result<(), RecordBytesError> {
        let key_len = NameRecord::key_len(bytes).ok_or(RecordBytesError::Truncated)?;
        let (key, body) = bytes.split_at(key_len);
        self.records.insert(key.into(), Some(body.into()));
        Ok(())
    }

    /// Applies `later` on top of these changes, leaving `later` empty.
    pub(super) fn append(&mut self, later: &mut Changes) {
        self.records.extend(std::mem::take(&mut later.records));
        self.owners.extend(std::mem::take(&mut later.owners));
        self.reserved = later.reserved.take().or(self.reserved);
        self.schedule = later.schedule.take().or(self.schedule);
    }

    /// Appends the changes to `buf` in the journal's encoding.
    ///
    /// Each change is a tag followed either by a 2-byte length and a record or key, or by numbers.
    /// All numbers are big-endian.
    pub(super) fn encode(&self, buf: &mut Vec<u8>) {
        for (key, body) in &self.records {
            let tag = if body.is_some() { Tag::Put } else { Tag::Delete };
            push_record(tag, &[key, body.as_deref().unwrap_or_default()], buf);
        }
        for (owner, maximum) in &self.owners {
            push_owner(*owner, *maximum, buf);
        }
        if let Some(reserved) = self.reserved {
            push_reserve(reserved, buf);
        }
        if let Some(schedule) = self.schedule {
            push_schedule(schedule, buf);
        }
    }

    /// Adds the changes that [`Changes::encode`] wrote. Returns `None` if the bytes are malformed.
    pub(super) fn decode(&mut self, bytes: &[u8]) -> Option<()> {
        let mut reader = BigEndian::new(bytes);
        while let Ok(tag) = reader.u8() {
            match tag {
                1 | 2 => {
                    let len = reader.u16().ok()?;
                    let record = reader.take(usize::from(len)).ok()?;
                    match tag {
                        1 => self.put(record).ok()?,
                        _ => drop(self.records.insert(record.into(), None)),
                    }
                }
                3 | 4 => {
                    let owner = Owner(reader.ipv4().ok()?);
                    let maximum = match tag {
                        3 => Some(VersionId(reader.u64().ok()?)),
                        _ => None,
                    };
                    self.owners.insert(owner, maximum);
                }
                5 => self.reserved = Some(VersionId(reader.u64().ok()?)),
                6 => {
                    let numbers = [reader.u64().ok()?, reader.u64().ok()?, reader.u64().ok()?];
                    self.schedule = Some(Schedule::from_numbers(numbers));
                }
                _ => return None,
            }
        }
        Some(())
    }
}
