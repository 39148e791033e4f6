//! The on-disk format of the quorum log, which holds the changes since a checkpoint of the cluster
//! hive.
//!
//! The file starts with a magic number, followed by records that each have a length, a sequence
//! number and a checksum. A record reaches the disk before its change is applied anywhere, so a
//! power cut can tear only the last record, which was never confirmed and is discarded. A bad
//! record is treated as corruption if valid records follow it, or if it is complete but its bytes
//! have changed.
//!
//! ```text
//! file    = "WSQL" version:u32 record*
//! record  = mark:u16 kind:u8 length:u32 epoch:u64 sequence:u64 crc32:u32 body[length]     (little endian)
//! ```
//!
//! The epoch is that of the membership in which the record was written. The first record after a
//! regroup carries the new epoch, so a node that missed the regroup can see that others continued
//! without it.
//!
//! The layout is winstorm's own, because the product's was never published. Q217147 describes the
//! contents. US6449734 states that two records can have the same number, and that the later one
//! counts.

use crate::machines::wire::NodeId;
use std::ops::Range;
use thiserror::Error;
use winstorm_base::LittleEndian;

/// The size of the file header in bytes.
pub(super) const HEADER: usize = 8;

/// The size of a record header in bytes.
const RECORD_HEADER: usize = 27;
/// The position of the body's length in a record's header.
const LENGTH_FIELD: Range<usize> = 3..7;
/// The position of the checksum in a record's header.
const CHECKSUM_FIELD: Range<usize> = 23..RECORD_HEADER;

/// The number of bytes in a change record that precede the change itself.
pub(super) const CHANGE_HEADER: usize = RECORD_HEADER + 8;

/// The number of bytes that a disk writes atomically.
const SECTOR: usize = 512;

const MAGIC: [u8; 4] = *b"WSQL";
const VERSION: u32 = 3;
const MARK: u16 = 0xA55C;

/// The contents of a log record.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) enum LogRecord {
    /// Changes to the database.
    Change {
        /// The position of this change among the changes since the last checkpoint. If a change was
        /// logged but never applied, the next change reuses its number.
        number: u64,
        /// The changes in their wire encoding.
        body: Vec<u8>,
    },
    /// The hive was saved in its state as of this record's sequence number.
    Checkpoint(LogCheckpoint),
    /// Marks the point at which the logging of changes was turned off because every node was up.
    Off,
    /// The given node owns the quorum from this point in the log onwards.
    ///
    /// The record's sequence number is that of the last update the node had applied. If an earlier
    /// log record holds a change with a higher number, that change was never applied.
    Owner(NodeId),
    /// The quorum resource is new, and its first checkpoint is still being written.
    New,
    /// A regroup has removed nodes from the membership.
    Regroup,
}

/// A log record with its epoch and sequence number.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct SequencedRecord {
    /// The membership epoch of the node that wrote the record.
    pub epoch: u64,
    /// The sequence number of the global update that the record belongs to or follows.
    pub sequence: u64,
    pub record: LogRecord,
}

/// The contents of a checkpoint record.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(super) struct LogCheckpoint {
    /// The number in the checkpoint's file name.
    pub number: u32,
    /// The quorum owner that wrote the checkpoint.
    pub owner: NodeId,
    /// Whether changes are logged from here on.
    pub logging: bool,
    /// The checksum of the checkpoint file, from NT 4.0 SP5 on.
    pub checksum: Option<u32>,
}

/// A parsed quorum log.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(super) struct Log {
    pub records: Vec<SequencedRecord>,
    /// The offset in bytes of the end of the last valid record.
    pub length: usize,
    /// Whether a torn record was discarded at the end.
    pub torn: bool,
}

/// An error from parsing a quorum log.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Error)]
pub(super) enum LogError {
    /// The file does not start with a quorum log header.
    #[error("the file is not a quorum log")]
    NoLog,
    /// The record at this byte offset is corrupt in a way that a power cut cannot explain.
    #[error("the record at offset {0} is damaged")]
    Damaged(usize),
}

/// The checkpoint and changes to recover from a log.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(super) struct Replay {
    /// The last checkpoint.
    pub checkpoint: Option<LogCheckpoint>,
    /// The sequence number of the last update that `checkpoint` contains.
    pub checkpoint_sequence: u64,
    /// The changes after the checkpoint, in order.
    pub changes: Vec<LoggedChange>,
    /// Whether logging was still on at the end of the log.
    pub logging: bool,
    /// The sequence number up to which the log is known to be complete.
    pub tail: u64,
    /// The latest epoch in which a record was written.
    pub epoch: u64,
    /// The quorum owner that wrote the last record, unless the log is new.
    pub owner: Option<NodeId>,
}

/// A change to replay.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct LoggedChange {
    /// The sequence number of the global update.
    pub sequence: u64,
    /// The position among the changes since the checkpoint.
    number: u64,
    pub body: Vec<u8>,
}

/// Returns the file header of a log.
pub(super) fn header() -> Vec<u8> {
    [MAGIC, VERSION.to_le_bytes()].concat()
}

/// Appends an encoded record to `out`.
pub(super) fn put(epoch: u64, sequence: u64, record: &LogRecord, out: &mut Vec<u8>) {
    let start = out.len();
    out.extend_from_slice(&MARK.to_le_bytes());
    out.push(kind(record));
    out.extend_from_slice(&[0; 4]);
    out.extend_from_slice(&epoch.to_le_bytes());
    out.extend_from_slice(&sequence.to_le_bytes());
    out.extend_from_slice(&[0; 4]);
    match record {
        LogRecord::Change { number, body } => {
            out.extend_from_slice(&number.to_le_bytes());
            out.extend_from_slice(body);
        }
        LogRecord::Checkpoint(checkpoint) => {
            out.extend_from_slice(&checkpoint.number.to_le_bytes());
            out.push(u8::from(checkpoint.logging) | u8::from(checkpoint.checksum.is_some()) << 1);
            out.extend_from_slice(&checkpoint.checksum.unwrap_or(0).to_le_bytes());
            out.push(checkpoint.owner.0);
        }
        LogRecord::Owner(node) => out.push(node.0),
        LogRecord::Off | LogRecord::New | LogRecord::Regroup => {}
    }

    // The length and the checksum are known only now.
    let written = &mut out[start..];
    let length = (written.len() - RECORD_HEADER) as u32;
    written[LENGTH_FIELD].copy_from_slice(&length.to_le_bytes());
    let sum = checksum(written);
    written[CHECKSUM_FIELD].copy_from_slice(&sum.to_le_bytes());
}

/// Parses a log.
///
/// # Errors
///
/// Fails if `bytes` is not a quorum log, or is corrupt other than by a torn last record.
pub(super) fn read(bytes: &[u8]) -> Result<Log, LogError> {
    if !bytes.starts_with(&header()) {
        return Err(LogError::NoLog);
    }
    let mut log = Log { length: HEADER, ..Log::default() };
    while log.length < bytes.len() {
        let Some((entry, length)) = read_record(&bytes[log.length..]) else {
            let behind = log.length + 1..bytes.len();
            let more = behind.into_iter().any(|at| read_record(&bytes[at..]).is_some());
            if more || !is_torn(bytes, log.length) {
                return Err(LogError::Damaged(log.length));
            }
            log.torn = true;
            break;
        };
        log.records.push(entry);
        log.length += length;
    }
    // A log is always created together with its first record.
    if log.records.is_empty() { Err(LogError::Damaged(HEADER)) } else { Ok(log) }
}

/// Returns `true` if the last record, at offset `start`, was torn by a power cut: it is truncated,
/// or one of its sectors was never written. Otherwise the record was corrupted after it was
/// written.
fn is_torn(bytes: &[u8], start: usize) -> bool {
    let record = &bytes[start..];
    let Some(head) = record.get(..RECORD_HEADER) else { return true };
    let length = u32::from_le_bytes([head[3], head[4], head[5], head[6]]) as usize;
    let is_short = head[..2] == MARK.to_le_bytes() && record.len() < RECORD_HEADER + length;
    let sectors = (start / SECTOR)..=(bytes.len() - 1) / SECTOR;
    let unwritten = |sector: usize| {
        let end = bytes.len().min((sector + 1) * SECTOR);
        bytes[start.max(sector * SECTOR)..end].iter().all(|byte| *byte == 0)
    };
    is_short || sectors.into_iter().any(unwritten)
}

/// Extracts the checkpoint and changes to recover from `log`. `keeps_earlier` injects a bug that
/// keeps the earlier of two records with the same number.
pub(super) fn replay(log: Log, keeps_earlier: bool) -> Replay {
    let mut replay = Replay::default();
    for SequencedRecord { epoch, sequence, record } in log.records {
        replay.epoch = replay.epoch.max(epoch);
        match record {
            LogRecord::Checkpoint(checkpoint) => {
                replay.changes.clear();
                (replay.checkpoint, replay.checkpoint_sequence) = (Some(checkpoint), sequence);
                replay.logging = checkpoint.logging;
                replay.owner = Some(checkpoint.owner);
                replay.tail = sequence;
            }
            LogRecord::Change { number, .. }
                if keeps_earlier && replay.changes.iter().any(|change| change.number == number) => {
            }
            LogRecord::Change { number, body } => {
                replay.undo(|last| last.number >= number || last.sequence >= sequence);
                replay.changes.push(LoggedChange { sequence, number, body });
                replay.tail = sequence;
            }
            LogRecord::Owner(owner) => {
                replay.owner = Some(owner);
                if !keeps_earlier {
                    replay.undo(|last| last.sequence > sequence);
                }
                replay.tail = sequence;
            }
            LogRecord::Off => replay.logging = false,
            LogRecord::New | LogRecord::Regroup => {}
        }
    }
    replay
}

impl Replay {
    /// Finds the last change logged at or before `sequence`, and returns its change number, or 0 if
    /// there is none.
    ///
    /// A change number is separate from the log's sequence number, and restarts after each
    /// checkpoint.
    pub(super) fn applied(&self, sequence: u64) -> u64 {
        let applied = self.changes.iter().filter(|change| change.sequence <= sequence);
        applied.map(|change| change.number).max().unwrap_or(0)
    }

    /// Discards changes from the end for as long as `never_applied` holds for the last one.
    fn undo(&mut self, never_applied: impl Fn(&LoggedChange) -> bool) {
        while self.changes.last().is_some_and(&never_applied) {
            self.changes.pop();
        }
    }
}

/// Returns the path of a checkpoint file. The number is hexadecimal, as in the one published
/// example, `chkBC1.tmp`.
pub(super) fn checkpoint_name(number: u32) -> String {
    format!(r"MSCS\chk{number:03X}.tmp")
}

/// Parses the number from a checkpoint file's path. Returns `None` for any other file.
pub(super) fn checkpoint_number(path: &str) -> Option<u32> {
    let name = path.rsplit('\\').next()?.to_ascii_lowercase();
    let digits = name.strip_prefix("chk")?.strip_suffix(".tmp")?;
    let is_hex = !digits.is_empty() && digits.bytes().all(|b| b.is_ascii_hexdigit());
    if is_hex { u32::from_str_radix(digits, 16).ok() } else { None }
}

fn kind(record: &LogRecord) -> u8 {
    match record {
        LogRecord::Change { .. } => 1,
        LogRecord::Checkpoint(_) => 2,
        LogRecord::Off => 3,
        LogRecord::Owner(_) => 4,
        LogRecord::New => 5,
        LogRecord::Regroup => 6,
    }
}

/// Computes the CRC-32 of a whole record, skipping its checksum field.
fn checksum(record: &[u8]) -> u32 {
    let mut sum = crc32fast::Hasher::new();
    sum.update(&record[..CHECKSUM_FIELD.start]);
    sum.update(&record[RECORD_HEADER..]);
    sum.finalize()
}

/// Parses the record at the start of `bytes`, and returns it with its length. Returns `None` if it
/// is invalid.
fn read_record(bytes: &[u8]) -> Option<(SequencedRecord, usize)> {
    let mut head = LittleEndian::new(bytes.strip_prefix(&MARK.to_le_bytes())?);
    let kind = head.u8().ok()?;
    let length = head.u32().ok()? as usize;
    let epoch = head.u64().ok()?;
    let sequence = head.u64().ok()?;
    let sum = head.u32().ok()?;
    let mut body = LittleEndian::new(head.take(length).ok()?);
    let whole = &bytes[..RECORD_HEADER + length];
    if checksum(whole) != sum {
        return None;
    }

    let record = match kind {
        1 => LogRecord::Change { number: body.u64().ok()?, body: body.rest().to_vec() },
        2 => {
            let number = body.u32().ok()?;
            let flags = body.u8().ok().filter(|flags| *flags < 4)?;
            // The field is present even if the flag says that there is no checksum.
            let checksum = (flags & 2 != 0).then_some(body.u32().ok()?);
            let owner = NodeId(body.u8().ok()?);
            LogRecord::Checkpoint(LogCheckpoint {
                number,
                owner,
                logging: flags & 1 != 0,
                checksum,
            })
        }
        3 => LogRecord::Off,
        4 => LogRecord::Owner(NodeId(body.u8().ok()?)),
        5 => LogRecord::New,
        6 => LogRecord::Regroup,
        _ => return None,
    };
    (body.remaining() == 0).then_some((SequencedRecord { epoch, sequence, record }, whole.len()))
}

/// The path of the quorum log.
pub(crate) const LOG: &str = r"MSCS\quolog.log";
