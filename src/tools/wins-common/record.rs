//! The recording format: every input of a host with its time and the packets that it caused, plus
//! digests that show whether a replay behaved identically.
//!
//! ```text
//! file     "WINSTORM-SERVE" LF format(1)  length(4) header as JSON  check(4)
//!          length(8) database file at the start  length(8) journal file at the start
//! input    kind(1) time since the last input(varint)  [change of wall - time(zigzag varint)]
//!          length(varint) payload  length(varint) outputs  check(4)  digest(4)
//! payload  datagram: address(4) port(2) length(varint) bytes    stream opened: stream(4) address(4)
//!          stream data: stream(4) length(varint) bytes          other stream events: stream(4)
//!          static mappings: length(varint) text                 durable: 1 checkpoint | 2 next(1)
//!          reloaded settings or mapping: length(varint) bytes
//!          operator action: length(varint) JSON                 others: none
//! output   kind(1), then a datagram, an opened stream or stream data as above, or a closed stream(4)
//! end      0xFF inputs(8) digest(8) length(8) and digest(8) of the database file at the end, check(4)
//! ```
//!
//! Numbers are little-endian. `check` is a running digest of the header and all entries, so
//! corruption is detected at the entry where it occurs. `digest` covers everything that the host
//! has done. Bit 7 of `kind` indicates that the wall clock was changed. If a recording is
//! truncated, its complete entries remain valid.
//!
//! Every build can read the packets that another build has recorded in the same format. A build may
//! therefore change its settings and the inputs that are no packets, but any other change needs a
//! new format version, and a migration in the module `earlier`.
//!
//! A separate thread writes the entries. If the disk fails or falls behind, the recording ends.

mod earlier;
mod output;
mod reader;

pub(crate) use earlier::{migrate_settings, restore_profile};
pub use output::HostOutput;
pub use reader::Recording;
pub(crate) use reader::{RecordedInput, RecordingEntry};

use super::input::HostInput;
use super::settings::Settings;
use earlier::OLDEST_FORMAT;
use redb::StorageBackend;
use serde::{Deserialize, Serialize};
use std::fs::File;
use std::io::{self, Write};
use std::net::Ipv4Addr;
use std::path::{Path, PathBuf};
use std::sync::mpsc::{Receiver, SyncSender, sync_channel};
use std::time::Duration;
use thiserror::Error;
use winstorm_base::{Build, Digest, NAMED_BYTES_MAX, Now, SimTime};
use winstorm_netbios::wins::{StoreError, StreamEnd};
use winstorm_wire::CodePage;

const MAGIC: &[u8; 15] = b"WINSTORM-SERVE\n";
/// The format version that is written.
const FORMAT: u8 = 4;
/// Number of bytes buffered in memory before they are written.
const BUFFER_BYTES: usize = 256 << 10;
/// Chunk size for reading a whole file.
const CHUNK_BYTES: usize = 1 << 16;
/// Maximum number of buffers that wait for the disk.
const QUEUE_MAX: usize = 64;
/// Maximum time to wait for the disk when a recording is closed.
const CLOSE_MAX: Duration = Duration::from_secs(10);
/// Maximum header length, in bytes, that a recording may declare.
const HEADER_MAX: u32 = 1 << 20;
/// The maximum length in bytes of the payload or the outputs of one input. It leaves room for the
/// longest input, which is a file of static mappings.
const PART_MAX: u64 = 2 * NAMED_BYTES_MAX;
/// The length in bytes of the entry that ends a complete recording.
const TRAILER_LEN: usize = 1 + 4 * 8 + 4;

/// The reasons for the end of a stream. A recording holds the position in this list.
const STREAM_ENDS: [StreamEnd; 5] = [
    StreamEnd::Refused,
    StreamEnd::TimedOut,
    StreamEnd::ByPeer,
    StreamEnd::TooSlow,
    StreamEnd::Local,
];

const WALL_CHANGED: u8 = 0x80;
const START: u8 = 1;
const STOP: u8 = 2;
const DATAGRAM: u8 = 3;
const STREAM_OPENED: u8 = 4;
const STREAM_CONNECTED: u8 = 5;
const STREAM_DATA: u8 = 7;
const STREAM_CLOSED: u8 = 8;
const DEADLINE: u8 = 9;
const COMMIT: u8 = 10;
const DURABLE: u8 = 11;
const STATICS: u8 = 12;
const BACKUP_DONE: u8 = 13;
const BACKUP_FAILED: u8 = 14;
const BOOT: u8 = 15;
const OPERATOR: u8 = 16;
const SETTINGS: u8 = 20;
const MAPPING: u8 = 21;
const END: u8 = 0xFF;

/// The JSON header of a recording.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct RecordingHeader {
    /// The build that made the recording.
    pub program: Build,
    /// The address of the recorded server.
    pub listen: Ipv4Addr,
    /// The code page of its names.
    pub code_page: CodePage,
    /// All its settings, as its build defines them.
    settings: serde_json::Value,
    /// Digest of the database file at the start.
    store: u64,
    /// Digest of the journal at the start.
    journal: u64,
}

impl RecordingHeader {
    /// Returns the settings of the recorded server, as far as this build has them.
    ///
    /// # Errors
    ///
    /// Returns [`RecordingError::Settings`] if this build cannot parse one of them.
    pub fn settings(&self) -> Result<Settings, RecordingError> {
        migrate_settings(&self.settings).map_err(RecordingError::settings)
    }
}

/// The last entry of a complete recording.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(crate) struct RecordingTrailer {
    /// The number of recorded inputs.
    pub inputs: u64,
    /// A digest of all outputs that the host produced during the recording.
    pub digest: u64,
    /// Length of the final database file in bytes.
    pub store_len: u64,
    /// Digest of the final database file.
    pub store: u64,
}

/// An error from reading or replaying a recording.
#[derive(Debug, Error)]
pub enum RecordingError {
    /// The file could not be read.
    #[error("{0}")]
    Io(#[from] io::Error),
    /// The file is not a recording.
    #[error("the file is not a `winstorm-wins serve` recording")]
    NotARecording,
    /// The recording has an unsupported format version.
    #[error(
        "the recording has format version {0}, but this program reads versions {OLDEST_FORMAT} to \
         {FORMAT}; use the release of winstorm that made it"
    )]
    OtherFormat(u8),
    /// The recording is corrupt.
    #[error("the recording is damaged at input {input} (byte {at} of the file): {why}")]
    Damaged {
        /// The number of the damaged input, starting at 1; 0 denotes the header.
        input: u64,
        /// The byte offset in the file.
        at: u64,
        /// A description of the damage.
        why: &'static str,
    },
    /// The recorded settings are invalid.
    #[error("invalid settings in the recording: {0}")]
    Settings(String),
    /// The recorded database cannot be opened.
    #[error("cannot open the database in the recording: {0}")]
    Store(#[from] StoreError),
}

impl RecordingError {
    pub(crate) fn settings(error: impl std::fmt::Display) -> RecordingError {
        RecordingError::Settings(error.to_string())
    }
}

/// Returns `true` if `start` is the beginning of a recording of any format version.
pub fn has_recording_magic(start: &[u8]) -> bool {
    start.starts_with(MAGIC)
}

/// Returns the length and the digest of a database file.
///
/// # Errors
///
/// Returns an error if the file cannot be read.
pub fn file_digest(file: &impl StorageBackend) -> io::Result<(u64, u64)> {
    let mut digest = Digest::default();
    let mut chunk = vec![0; CHUNK_BYTES];
    let length = file.len()?;
    for at in (0..length).step_by(CHUNK_BYTES) {
        // Always read full chunks, because the digest depends on the chunk boundaries.
        let piece = &mut chunk[..(length - at).min(CHUNK_BYTES as u64) as usize];
        file.read(at, piece)?;
        digest.fold_bytes(piece);
    }
    Ok((length, digest.value()))
}

/// Returns the digest that a file containing `bytes` would have.
pub(crate) fn digest_of(bytes: &[u8]) -> u64 {
    let mut digest = Digest::default();
    for chunk in bytes.chunks(CHUNK_BYTES) {
        digest.fold_bytes(chunk);
    }
    digest.value()
}

/// The running state of a recording, kept by both the writer and the reader.
#[derive(Copy, Clone, Debug, Default)]
struct RecordingCursor {
    check: Digest,
    inputs: u64,
    time: SimTime,
    /// Wall time minus monotonic time, in nanoseconds.
    offset: i64,
}

impl RecordingCursor {
    /// Adds `entry` to the running checksum and returns the new value.
    #[inline]
    fn check(&mut self, entry: &[u8]) -> u32 {
        self.check.fold_bytes(entry);
        self.check.value() as u32
    }
}

/// Writes a recording.
#[derive(Debug)]
pub struct Recorder {
    pub path: PathBuf,
    /// The queue of the writer thread, or `None` once the recording has ended.
    queue: Option<SyncSender<Vec<u8>>>,
    /// Receives the result of the writer thread when it ends.
    written: Receiver<io::Result<()>>,
    buffer: Vec<u8>,
    /// The payload of the input that is being recorded. Kept for reuse.
    payload: Vec<u8>,
    /// The outputs of the input that the host is processing.
    outputs: Vec<u8>,
    cursor: RecordingCursor,
    /// The error that ended the recording. Later inputs are not written.
    pub failed: Option<io::Error>,
}

impl Recorder {
    /// Starts a recording in the empty `file`, which messages call `path`. `store` and `journal` are
    /// the contents of the database's files before it was opened.
    ///
    /// # Errors
    ///
    /// Returns an error if the file cannot be written.
    pub fn start(
        mut file: File,
        path: &Path,
        settings: &Settings,
        store: &[u8],
        journal: &[u8],
    ) -> io::Result<Recorder> {
        let header = serde_json::to_vec(&RecordingHeader {
            program: crate::build(),
            listen: settings.listen,
            code_page: settings.code_page,
            settings: serde_json::to_value(settings)?,
            store: digest_of(store),
            journal: digest_of(journal),
        })?;
        let mut cursor = RecordingCursor::default();
        file.write_all(MAGIC)?;
        file.write_all(&[FORMAT])?;
        file.write_all(&(header.len() as u32).to_le_bytes())?;
        file.write_all(&header)?;
        file.write_all(&cursor.check(&header).to_le_bytes())?;
        for content in [store, journal] {
            file.write_all(&(content.len() as u64).to_le_bytes())?;
            file.write_all(content)?;
        }
        sync(&file)?;
        let (queue, buffers) = sync_channel::<Vec<u8>>(QUEUE_MAX);
        let (result, written) = sync_channel(1);
        std::thread::Builder::new().name("recording".into()).spawn(move || {
            let outcome = buffers.iter().try_for_each(|bytes| file.write_all(&bytes));
            let _ = result.send(outcome.and_then(|()| sync(&file)));
        })?;
        Ok(Recorder {
            path: path.into(),
            queue: Some(queue),
            written,
            buffer: Vec::new(),
            payload: Vec::new(),
            outputs: Vec::new(),
            cursor,
            failed: None,
        })
    }

    /// Records an output of the input that the host is processing. [`Recorder::input`] must follow.
    #[inline]
    pub fn output(&mut self, output: HostOutput<'_>) {
        output.encode(&mut self.outputs);
    }

    /// Records an input that the host has processed, with the digest of everything the host has
    /// done so far.
    #[inline]
    pub fn input(&mut self, input: &HostInput<'_>, now: Now, digest: u64) {
        if self.outputs.len() as u64 > PART_MAX {
            self.end_early(io::Error::other("one input caused too many packets"));
        }
        let Recorder { buffer, payload, outputs, cursor, .. } = self;
        let begin = buffer.len();
        let offset = now.wall.0.wrapping_sub(now.time.0) as i64;
        let changed = if offset == cursor.offset { 0 } else { WALL_CHANGED };
        buffer.push(kind(input).0 | changed);
        push_varint(now.time.since(cursor.time).0, buffer);
        if changed != 0 {
            push_varint(zigzag(offset.wrapping_sub(cursor.offset)), buffer);
        }
        push_payload(input, payload);
        for part in [payload, outputs] {
            push_bytes(part, buffer);
            part.clear();
        }
        cursor.time = now.time;
        cursor.offset = offset;
        cursor.inputs += 1;
        buffer.extend(cursor.check(&buffer[begin..]).to_le_bytes());
        buffer.extend((digest as u32).to_le_bytes());
        if buffer.len() >= BUFFER_BYTES {
            self.flush();
        }
    }

    /// Passes the buffered entries to the writer thread without blocking. Sets `failed` if a write
    /// has failed or the queue is full.
    pub fn flush(&mut self) {
        let bytes = std::mem::take(&mut self.buffer);
        let Some(queue) = &self.queue else { return };
        let refused = !bytes.is_empty() && queue.try_send(bytes).is_err();
        self.failed = self.written.try_recv().ok().and_then(Result::err);
        if refused || self.failed.is_some() {
            self.failed.get_or_insert_with(disk_too_slow);
            self.queue = None;
        }
    }

    /// Ends the recording after the entries so far, unless it has already ended.
    fn end_early(&mut self, error: io::Error) {
        self.flush();
        if self.queue.take().is_some() {
            self.failed = Some(error);
        }
    }

    /// Writes the remaining entries and waits up to `CLOSE_MAX` for them to become durable.
    fn close(&mut self) -> io::Result<()> {
        self.flush();
        if self.queue.take().is_none() {
            return self.failed.take().map_or(Ok(()), Err);
        }
        self.written.recv_timeout(CLOSE_MAX).unwrap_or_else(|_| Err(disk_too_slow()))
    }

    /// Ends the recording and returns the number of recorded inputs.
    ///
    /// The closing entry stores the run's `digest`, and the length (`store_len`) and digest
    /// (`store`) of the final database.
    ///
    /// # Errors
    ///
    /// Returns an error if any part of the recording could not be written.
    pub fn finish(mut self, digest: u64, store_len: u64, store: u64) -> io::Result<u64> {
        let begin = self.buffer.len();
        self.buffer.push(END);
        for number in [self.cursor.inputs, digest, store_len, store] {
            self.buffer.extend_from_slice(&number.to_le_bytes());
        }
        self.buffer.extend(self.cursor.check(&self.buffer[begin..]).to_le_bytes());
        self.close().map(|()| self.cursor.inputs)
    }
}

impl Drop for Recorder {
    /// Saves the last inputs of a server that stops because of an error or a panic.
    fn drop(&mut self) {
        let _ = self.close();
    }
}

/// Makes `file` durable, unless it is a pipe or a device, which cannot be synced.
fn sync(file: &File) -> io::Result<()> {
    if file.metadata()?.is_file() { file.sync_all() } else { Ok(()) }
}

fn disk_too_slow() -> io::Error {
    io::Error::new(io::ErrorKind::TimedOut, "the disk is too slow")
}

/// Returns the `kind` byte of an input and a short description of it.
#[inline]
pub(super) fn kind(input: &HostInput<'_>) -> (u8, &'static str) {
    match input {
        HostInput::Start => (START, "server start"),
        HostInput::Boot => (BOOT, "registration of the host's own names"),
        HostInput::Stop => (STOP, "server stop"),
        HostInput::Datagram { .. } => (DATAGRAM, "a datagram"),
        HostInput::StreamOpened { .. } => (STREAM_OPENED, "an incoming connection"),
        HostInput::StreamConnected { .. } => (STREAM_CONNECTED, "a connection to a partner"),
        HostInput::StreamData { .. } => (STREAM_DATA, "data on a connection"),
        HostInput::StreamClosed { .. } => (STREAM_CLOSED, "a closed connection"),
        HostInput::Operator { .. } => (OPERATOR, "an administrator's command"),
        HostInput::Deadline => (DEADLINE, "a timer"),
        HostInput::Commit => (COMMIT, "the start of a commit"),
        HostInput::Durable { .. } => (DURABLE, "the end of a commit"),
        HostInput::BackupDone { ok: true } => (BACKUP_DONE, "the end of a backup"),
        HostInput::BackupDone { ok: false } => (BACKUP_FAILED, "the end of a backup"),
        HostInput::Statics { .. } => (STATICS, "an import of static mappings"),
        HostInput::Settings { .. } => (SETTINGS, "reloaded settings"),
        HostInput::Mapping { .. } => (MAPPING, "a reloaded static mapping"),
    }
}

#[inline]
fn push_payload(input: &HostInput<'_>, out: &mut Vec<u8>) {
    match *input {
        HostInput::Datagram { from, bytes } => {
            out.extend_from_slice(&from.ip().octets());
            out.extend_from_slice(&from.port().to_le_bytes());
            push_bytes(bytes, out);
        }
        HostInput::StreamOpened { stream, peer } => {
            out.extend_from_slice(&stream.0.to_le_bytes());
            out.extend_from_slice(&peer.octets());
        }
        HostInput::StreamData { stream, bytes } => {
            out.extend_from_slice(&stream.0.to_le_bytes());
            push_bytes(bytes, out);
        }
        HostInput::Operator { change } => push_bytes(change, out),
        HostInput::StreamConnected { stream } => out.extend_from_slice(&stream.0.to_le_bytes()),
        HostInput::StreamClosed { stream, reason } => {
            out.extend_from_slice(&stream.0.to_le_bytes());
            let code = STREAM_ENDS.iter().position(|&known| known == reason);
            out.push(code.expect("every reason has a code") as u8);
        }
        HostInput::Statics { text } => push_bytes(text, out),
        HostInput::Settings { json: bytes } | HostInput::Mapping { bytes } => {
            push_bytes(bytes, out)
        }
        HostInput::Durable { checkpoint, next } => {
            out.push(u8::from(checkpoint) | u8::from(next) << 1);
        }
        HostInput::Start
        | HostInput::Boot
        | HostInput::Stop
        | HostInput::Deadline
        | HostInput::Commit
        | HostInput::BackupDone { .. } => {}
    }
}

#[inline]
fn push_bytes(bytes: &[u8], out: &mut Vec<u8>) {
    push_varint(bytes.len() as u64, out);
    out.extend_from_slice(bytes);
}

#[inline]
fn push_varint(mut number: u64, out: &mut Vec<u8>) {
    while number >= 0x80 {
        out.push(number as u8 | 0x80);
        number >>= 7;
    }
    out.push(number as u8);
}

fn zigzag(number: i64) -> u64 {
    ((number << 1) ^ (number >> 63)) as u64
}

#[cfg(test)]
mod tests;
