//! The location of the quorum's files, and the operations in flight on them.
//!
//! A quorum disk is a single location. In a majority node set every node keeps a replica, and the
//! coordinator writes to all of them and reads the newest from a majority; any two majorities share
//! a node. Each replica of a file carries an epoch, which each new coordinator increments, and a
//! version within that epoch. The highest version of the highest epoch is the newest (US6401120).
//! If the replicas that answer a read disagree, the newest copy is written back before it is
//! returned. It may come from an unfinished write, which a later majority could otherwise miss.
//!
//! ```text
//! replica = "WSQR" epoch:u64 version:u64 crc32:u32 content      (little endian)
//! ```
//!
//! Limitation: a replica that missed a deletion keeps the file, which reappears if that replica is
//! in the majority that is read. Registry checkpoint files are then deleted again. A node
//! that joins receives the epoch, but receives each other file only when it is next written or
//! written back.

use super::log::LOG;
use crate::context::Context;
use crate::{FileLocation, FileOperation, FileResult, NodeId, NodeSet, Part, Ticket};
use std::cmp::Ordering;
use winstorm_base::{LittleEndian, SortedMap, SortedSet};

/// The component that requested a file operation and is to receive the result.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(super) enum FilePurpose {
    Journal,
    Opening,
    File(FileRequester),
    Nothing,
}

/// The requester of a file operation.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(super) enum FileRequester {
    /// This node, with its request number.
    Local(u32),
    /// Another node, with its request number.
    Remote(NodeId, u32),
}

/// The path of the file that holds the epoch of a majority node set.
const EPOCH: &str = r"MSCS\epoch";

/// The highest ticket number for the volume's file requests. Higher numbers are reserved for the
/// lock requests that [`super::votes`] sends.
pub(super) const TICKETS_MAX: u32 = 0x7FFF_FFFF;

const MAGIC: [u8; 4] = *b"WSQR";

/// The quorum's files and the operations in flight on them.
#[derive(Debug, Default)]
pub(super) struct QuorumVolume {
    places: Vec<FileLocation>,
    replicas: Option<Replicas>,
    /// The number of the latest request sent.
    count: u32,
    /// The operation that each request belongs to, by ticket number.
    tickets: SortedMap<u32, u32>,
    operations: SortedMap<u32, Operation>,
}

/// The state kept by the node that coordinates the replicated quorum files in a majority node set
/// cluster.
#[derive(Debug, Default)]
struct Replicas {
    /// The epoch number that this node uses as coordinator, or `None` until a majority of the
    /// replicas has stored the number.
    epoch: Option<u64>,
    version: u64,
    /// The contents of the quorum log as last read or written. The contents are kept in memory
    /// because every write replaces a replica's whole file.
    log: Vec<u8>,
    /// The file operations that are postponed until a majority of the nodes has stored the
    /// coordinator's epoch.
    waiting: Vec<(FilePurpose, String, FileOperation)>,
}

#[derive(Debug)]
struct Operation {
    purpose: Purpose,
    is_log: bool,
    /// The number of answers still outstanding.
    outstanding: usize,
    needed: usize,
    succeeded: usize,
    full: bool,
    /// The number of locations that answered a read with the newest copy.
    newest_copies: usize,
    /// The path of the file being read, unless a later operation has changed the file.
    read_path: Option<String>,
    answer: Consensus,
}

/// The result of a file operation on the quorum. The quorum's files may be stored in several
/// locations, and this value combines the answers of those that succeeded.
#[derive(Debug)]
enum Consensus {
    Done,
    /// The newest copy of the file read so far, or `None` if no copy has been found.
    Content(Option<Replica>),
    Names(SortedSet<String>),
}

/// One copy of a file.
#[derive(Debug)]
struct Replica {
    epoch: u64,
    version: u64,
    content: Vec<u8>,
}

#[derive(Debug)]
enum Purpose {
    ReadEpoch,
    WriteEpoch(u64),
    Caller(FilePurpose),
    /// A write of the content that a read has found. The caller receives that content afterwards.
    WriteBack(FilePurpose, Vec<u8>),
}

impl QuorumVolume {
    /// Returns `true` if the files are reachable from this node.
    pub(super) fn is_open(&self) -> bool {
        !self.places.is_empty()
    }

    /// Opens the volume at a single location.
    pub(super) fn open(&mut self, place: FileLocation) {
        self.places = vec![place];
    }

    /// Opens the volume as the coordinator of the replicas on `nodes`.
    pub(crate) fn open_replicas(&mut self, nodes: NodeSet, cx: &mut Context<'_>) {
        self.places = nodes.iter().map(FileLocation::Replica).collect();
        self.replicas = Some(Replicas::default());
        self.send(Purpose::ReadEpoch, EPOCH, FileOperation::Read, cx);
    }

    /// Writes the coordinator's epoch to the replicas again, because a node has joined.
    ///
    /// The node may have missed the epoch or lost its disk. If the epoch were left on less than a
    /// majority, the next coordinator could reuse it, and older files would then count as newer.
    pub(super) fn repeat_epoch(&mut self, cx: &mut Context<'_>) {
        if let Some(epoch) = self.replicas.as_ref().and_then(|replicas| replicas.epoch) {
            let work = FileOperation::Replace(epoch.to_le_bytes().to_vec());
            self.begin(FilePurpose::Nothing, EPOCH, work, cx);
        }
    }

    /// Closes the volume and abandons all unfinished operations, returning their purposes.
    pub(super) fn close(&mut self) -> Vec<FilePurpose> {
        self.places.clear();
        self.tickets.clear();
        let waiting = self.replicas.take().map_or(Vec::new(), |replicas| replicas.waiting);
        let waiting = waiting.into_iter().map(|(purpose, ..)| purpose);
        let operations = std::mem::take(&mut self.operations).into_values();
        let open = operations.filter_map(|operation| match operation.purpose {
            Purpose::Caller(purpose) | Purpose::WriteBack(purpose, _) => Some(purpose),
            Purpose::ReadEpoch | Purpose::WriteEpoch(_) => None,
        });
        open.chain(waiting).collect()
    }

    /// Starts a file operation. Does nothing if the volume is not open.
    pub(super) fn begin(
        &mut self,
        purpose: FilePurpose,
        path: &str,
        work: FileOperation,
        cx: &mut Context<'_>,
    ) {
        match &mut self.replicas {
            Some(replicas) if replicas.epoch.is_none() => {
                replicas.waiting.push((purpose, path.to_owned(), work));
            }
            _ if self.places.is_empty() => {}
            _ => self.send(Purpose::Caller(purpose), path, work, cx),
        }
    }

    fn send(&mut self, purpose: Purpose, path: &str, work: FileOperation, cx: &mut Context<'_>) {
        let is_log = path.eq_ignore_ascii_case(LOG);
        let replica = self.replicas.as_mut().and_then(|replicas| replicas.write(is_log, &work));
        let work = replica.map_or(work, FileOperation::Replace);
        let answer = match work {
            FileOperation::Read => Consensus::Content(None),
            FileOperation::List => Consensus::Names(SortedSet::new()),
            _ => Consensus::Done,
        };
        if matches!(answer, Consensus::Done) {
            // A write-back must not undo this change. `path` may be a folder that is being deleted.
            let is_changed = |read: &mut String| {
                read.get(..path.len()).is_some_and(|start| start.eq_ignore_ascii_case(path))
            };
            self.operations.values_mut().for_each(|it| drop(it.read_path.take_if(is_changed)));
        }
        let read_path = matches!(work, FileOperation::Read).then(|| path.to_owned());
        let (outstanding, needed) = (self.places.len(), self.places.len() / 2 + 1);
        let number = self.count.wrapping_add(1) & TICKETS_MAX;
        let operation = Operation {
            purpose,
            is_log,
            outstanding,
            needed,
            succeeded: 0,
            full: false,
            newest_copies: 0,
            read_path,
            answer,
        };
        self.operations.insert(number, operation);
        for &place in &self.places {
            self.count = self.count.wrapping_add(1) & TICKETS_MAX;
            self.tickets.insert(self.count, number);
            let ticket = Ticket { part: Part::Quorum, number: self.count };
            cx.file(ticket, place, path.to_owned(), work.clone());
        }
    }

    /// Handles the answer from one location to a file request.
    ///
    /// Returns the purpose and result of each operation that has finished as a result. An operation
    /// finishes once a majority of the locations has succeeded or can no longer succeed.
    pub(super) fn ended(
        &mut self,
        ticket: Ticket,
        result: FileResult,
        cx: &mut Context<'_>,
    ) -> Vec<(FilePurpose, FileResult)> {
        // An answer can arrive after the volume was closed or a majority had answered.
        let Some(number) = self.tickets.remove(&ticket.number) else { return Vec::new() };
        let is_set = self.replicas.is_some();
        let Some(operation) = self.operations.get_mut(&number) else { return Vec::new() };
        operation.answered(result, is_set);
        if operation.succeeded < operation.needed
            && operation.succeeded + operation.outstanding >= operation.needed
        {
            return Vec::new();
        }
        let operation = self.operations.remove(&number).expect("the operation was found above");
        let outcome = if operation.succeeded >= operation.needed {
            match operation.answer {
                Consensus::Done => FileResult::Done,
                Consensus::Content(newest) => FileResult::Content(newest.map(|copy| copy.content)),
                Consensus::Names(names) => FileResult::Names(names.into_iter().collect()),
            }
        } else if operation.full {
            FileResult::Full
        } else {
            FileResult::Failed
        };
        if let (Some(replicas), true) = (&mut self.replicas, operation.is_log)
            && let FileResult::Content(Some(bytes)) = &outcome
        {
            replicas.log.clone_from(bytes);
        }
        let stale_path = operation.read_path.filter(|_| operation.newest_copies < operation.needed);
        match (operation.purpose, outcome, stale_path) {
            (Purpose::Caller(purpose), FileResult::Content(Some(bytes)), Some(path)) => {
                let work = FileOperation::Replace(bytes.clone());
                self.send(Purpose::WriteBack(purpose, bytes), &path, work, cx);
                Vec::new()
            }
            // Full disks do not prevent a read.
            (Purpose::WriteBack(purpose, bytes), FileResult::Done | FileResult::Full, _) => {
                vec![(purpose, FileResult::Content(Some(bytes)))]
            }
            (Purpose::Caller(purpose) | Purpose::WriteBack(purpose, _), outcome, _) => {
                vec![(purpose, outcome)]
            }
            (internal, outcome, _) => self.epoch_ended(&internal, outcome, cx),
        }
    }

    /// Continues incrementing the coordinator's stored epoch number after a read or write of that
    /// number has completed.
    ///
    /// A successful read starts the write of the next number. A successful write starts the file
    /// operations that were waiting for the new epoch. If the read or the write fails, the waiting
    /// operations are returned, each with the error.
    fn epoch_ended(
        &mut self,
        purpose: &Purpose,
        outcome: FileResult,
        cx: &mut Context<'_>,
    ) -> Vec<(FilePurpose, FileResult)> {
        let replicas = self.replicas.as_mut().expect("only a majority node set has an epoch");
        match (purpose, outcome) {
            (Purpose::ReadEpoch, FileResult::Content(bytes)) => {
                let known = bytes.and_then(|bytes| bytes.try_into().ok()).map(u64::from_le_bytes);
                let epoch = known.unwrap_or(0).saturating_add(1);
                let work = FileOperation::Replace(epoch.to_le_bytes().to_vec());
                self.send(Purpose::WriteEpoch(epoch), EPOCH, work, cx);
                Vec::new()
            }
            (Purpose::WriteEpoch(epoch), FileResult::Done) => {
                replicas.epoch = Some(*epoch);
                for (purpose, path, work) in std::mem::take(&mut replicas.waiting) {
                    self.begin(purpose, &path, work, cx);
                }
                Vec::new()
            }
            (_, outcome) => {
                let waiting = std::mem::take(&mut replicas.waiting);
                waiting.into_iter().map(|(purpose, ..)| (purpose, outcome.clone())).collect()
            }
        }
    }
}

impl Replicas {
    /// Encodes the new contents of a file after the operation `work`, in the form that each replica
    /// stores. Returns `None` if `work` is not a write.
    fn write(&mut self, is_log: bool, work: &FileOperation) -> Option<Vec<u8>> {
        let content = match work {
            FileOperation::Replace(bytes) | FileOperation::Overwrite(bytes) => bytes.clone(),
            FileOperation::Append(bytes) => [&self.log[..], bytes].concat(),
            _ => return None,
        };
        if is_log {
            self.log.clone_from(&content);
        }
        self.version += 1;
        // There is no epoch yet while the epoch file itself is written, so use the file's content
        // for the comparison.
        let epoch =
            self.epoch.unwrap_or_else(|| content[..].try_into().map_or(0, u64::from_le_bytes));
        let mut out = MAGIC.to_vec();
        out.extend_from_slice(&epoch.to_le_bytes());
        out.extend_from_slice(&self.version.to_le_bytes());
        out.extend_from_slice(&checksum(epoch, self.version, &content).to_le_bytes());
        out.extend_from_slice(&content);
        Some(out)
    }
}

impl Operation {
    /// Records the answer from one location.
    fn answered(&mut self, result: FileResult, is_replica: bool) {
        self.outstanding -= 1;
        let is_good = match (&mut self.answer, result) {
            (Consensus::Done, FileResult::Done) => true,
            (Consensus::Content(_), FileResult::Content(None)) => true,
            (Consensus::Content(newest), FileResult::Content(Some(bytes))) => {
                let read = match is_replica {
                    true => read_replica(&bytes),
                    false => Some(Replica { epoch: 0, version: 0, content: bytes }),
                };
                let is_readable = read.is_some();
                let order = |copy: &Replica| (copy.epoch, copy.version);
                match read.as_ref().map(order).cmp(&newest.as_ref().map(order)) {
                    Ordering::Greater => (*newest, self.newest_copies) = (read, 1),
                    Ordering::Equal => self.newest_copies += 1,
                    Ordering::Less => {}
                }
                is_readable
            }
            (Consensus::Names(all), FileResult::Names(names)) => {
                all.extend(names);
                true
            }
            (_, FileResult::Full) => {
                self.full = true;
                false
            }
            _ => false,
        };
        self.succeeded += usize::from(is_good);
    }
}

fn checksum(epoch: u64, version: u64, content: &[u8]) -> u32 {
    let mut sum = crc32fast::Hasher::new();
    sum.update(&epoch.to_le_bytes());
    sum.update(&version.to_le_bytes());
    sum.update(content);
    sum.finalize()
}

/// Returns the file content in a stored replica, or `None` if the replica is invalid.
#[cfg(feature = "model")]
pub(crate) fn replica_content(bytes: &[u8]) -> Option<Vec<u8>> {
    read_replica(bytes).map(|replica| replica.content)
}

/// Parses a stored replica. Returns `None` if it is invalid.
fn read_replica(bytes: &[u8]) -> Option<Replica> {
    let mut reader = LittleEndian::new(bytes.strip_prefix(&MAGIC)?);
    let (epoch, version) = (reader.u64().ok()?, reader.u64().ok()?);
    let (sum, content) = (reader.u32().ok()?, reader.rest());
    let is_good = sum == checksum(epoch, version, content);
    is_good.then(|| Replica { epoch, version, content: content.to_vec() })
}
