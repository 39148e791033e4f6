//! Reads a recording entry by entry. Arbitrary bytes yield an entry or an error, never a panic.

use super::*;
use std::io::Read;
use std::net::SocketAddrV4;
use winstorm_base::{BinaryFormatError, ByteReader, WallTime};
use winstorm_netbios::wins::StreamId;

const BAD_LENGTH: &str = "invalid length";
const BAD_CHECKSUM: &str = "checksum mismatch";

/// An entry in a recording.
#[derive(Debug)]
pub(crate) enum RecordingEntry<'a> {
    Input(RecordedInput<'a>),
    /// The end of a complete recording.
    End(RecordingTrailer),
    /// The recording is truncated.
    CutOff,
}

/// An input of the recorded host, and what came of it.
#[derive(Debug)]
pub(crate) struct RecordedInput<'a> {
    /// The number of the input, starting at 1.
    pub number: u64,
    /// The monotonic time and wall time at which the host received the input.
    pub now: Now,
    /// `None` if only the build that made the recording knows the input.
    pub input: Option<HostInput<'a>>,
    /// What the host sent. Empty if [`Recording::has_earlier_format`].
    pub outputs: Vec<HostOutput<'a>>,
    /// The low 32 bits of the host's digest after this input.
    pub digest: u32,
}

/// An open recording. Its entries are read as they are needed, because it has no size limit.
#[derive(Debug)]
pub struct Recording {
    pub header: RecordingHeader,
    format: u8,
    store: Vec<u8>,
    journal: Vec<u8>,
    source: Source,
    cursor: RecordingCursor,
}

/// A file with a window of its bytes in memory.
#[derive(Debug)]
struct Source {
    file: File,
    window: Vec<u8>,
    /// The number of bytes at the start of `window` that have been consumed.
    used: usize,
    /// The offset of `window` in the file.
    offset: u64,
}

/// The reason why an entry could not be parsed.
pub(super) enum BadEntry {
    /// The recording ends before the entry does.
    Short,
    Damaged(&'static str),
}

impl BinaryFormatError for BadEntry {
    const BIG_ENDIAN: bool = false;
    fn truncated(_: usize) -> BadEntry {
        BadEntry::Short
    }
}

impl Recording {
    /// Opens a recording and verifies its header and initial database.
    ///
    /// # Errors
    ///
    /// Returns a [`RecordingError`] if the file cannot be read, is not a recording of a known
    /// format, or is damaged.
    pub fn read(path: &Path) -> Result<Recording, RecordingError> {
        let mut source = Source { file: File::open(path)?, window: Vec::new(), used: 0, offset: 0 };
        source.read_more()?;
        if !has_recording_magic(source.unread()) {
            return Err(RecordingError::NotARecording);
        }
        let [.., format] = source.take_array::<{ MAGIC.len() + 1 }>()?;
        if !(OLDEST_FORMAT..=FORMAT).contains(&format) {
            return Err(RecordingError::OtherFormat(format));
        }

        let length = u32::from_le_bytes(source.take_array()?);
        if length > HEADER_MAX {
            return Err(source.damaged_header("the header is too large"));
        }
        let json = source.take(length.into())?;
        let mut cursor = RecordingCursor::default();
        let header = if format < FORMAT {
            earlier::header(format, &json)
        } else if u32::from_le_bytes(source.take_array()?) == cursor.check(&json) {
            serde_json::from_slice(&json)
        } else {
            return Err(source.damaged_header(BAD_CHECKSUM));
        };
        let header = header.map_err(|_| source.damaged_header("the header cannot be parsed"))?;

        let mut content = |digest: u64| {
            let length = u64::from_le_bytes(source.take_array()?);
            let bytes = source.take(length)?;
            if digest_of(&bytes) != digest {
                return Err(source.damaged_header("the initial database snapshot was modified"));
            }
            Ok(bytes)
        };
        let store = content(header.store)?;
        let journal = content(header.journal)?;
        Ok(Recording { header, format, store, journal, source, cursor })
    }

    /// Returns the time at which the recorded server started, or `None` if no input can be read.
    pub fn start_time(mut self) -> Option<WallTime> {
        match self.next_entry() {
            Ok(RecordingEntry::Input(first)) => Some(first.now.wall),
            _ => None,
        }
    }

    /// Returns `true` if the recording is known to hold nothing that came from a client, a peer or
    /// an administrator.
    pub fn is_idle(mut self) -> bool {
        loop {
            match self.next_entry() {
                Ok(RecordingEntry::End(_) | RecordingEntry::CutOff) => return true,
                Ok(RecordingEntry::Input(entry)) if entry.input.is_some_and(is_routine) => {}
                _ => return false,
            }
        }
    }

    /// Returns whether the recording has an earlier format, whose entries lack what the host sent.
    pub(crate) fn has_earlier_format(&self) -> bool {
        self.format < FORMAT
    }

    /// Returns the database file as it was when the recording started.
    pub(crate) fn store(&self) -> &[u8] {
        &self.store
    }

    /// Returns the journal as it was when the recording started.
    pub(crate) fn journal(&self) -> &[u8] {
        &self.journal
    }

    /// Returns the offset of the next entry in the file.
    pub(crate) fn position(&self) -> u64 {
        self.source.position()
    }

    /// Reads the next entry.
    ///
    /// # Errors
    ///
    /// Returns [`RecordingError::Damaged`] if this entry or an earlier one is corrupt.
    pub(crate) fn next_entry(&mut self) -> Result<RecordingEntry<'_>, RecordingError> {
        let input = self.cursor.inputs + 1;
        let at = self.position();
        let damaged = |why| RecordingError::Damaged { input, at, why };
        // This only finds out whether the window holds the entry, which may then be borrowed.
        while let Err(BadEntry::Short) = entry(self.format, self.source.unread(), self.cursor) {
            if !self.source.read_more()? {
                let is_complete = self.has_trailer();
                return if is_complete {
                    Err(damaged(BAD_LENGTH))
                } else {
                    Ok(RecordingEntry::CutOff)
                };
            }
        }
        let Source { window, used, .. } = &mut self.source;
        match entry(self.format, &window[*used..], self.cursor) {
            Ok(ParsedEntry { entry, length, cursor }) => {
                *used += length;
                self.cursor = cursor;
                Ok(entry)
            }
            Err(BadEntry::Damaged(why)) => Err(damaged(why)),
            Err(BadEntry::Short) => unreachable!("the window holds the entry"),
        }
    }

    /// Returns the number of inputs read so far and the time of the last one.
    pub(crate) fn progress(&self) -> (u64, SimTime) {
        (self.cursor.inputs, self.cursor.time)
    }

    /// Returns whether the unread bytes end with a trailer, so that the file is not truncated. The
    /// window must reach to the end of the file.
    ///
    /// The trailer's checksum depends on all entries before it, so the trailer is recognized by its
    /// first byte and by a number of inputs that the unread bytes could hold.
    fn has_trailer(&self) -> bool {
        let unread = self.source.unread();
        let Some([END, fields @ ..]) = unread.last_chunk::<TRAILER_LEN>() else { return false };
        let possible = self.cursor.inputs..self.cursor.inputs + unread.len() as u64;
        fields.first_chunk().is_some_and(|&inputs| possible.contains(&u64::from_le_bytes(inputs)))
    }
}

impl Source {
    fn unread(&self) -> &[u8] {
        &self.window[self.used..]
    }

    fn position(&self) -> u64 {
        self.offset + self.used as u64
    }

    /// Extends the window. Returns `false` at the end of the file.
    fn read_more(&mut self) -> io::Result<bool> {
        self.offset = self.position();
        self.window.drain(..std::mem::take(&mut self.used));
        // Doubling keeps the number of attempts to parse a long entry small.
        let more = self.window.len().max(CHUNK_BYTES) as u64;
        Ok((&self.file).take(more).read_to_end(&mut self.window)? > 0)
    }

    /// Consumes `length` bytes of the part before the first entry.
    fn take(&mut self, length: u64) -> Result<Vec<u8>, RecordingError> {
        while (self.unread().len() as u64) < length {
            if !self.read_more()? {
                self.used = self.window.len();
                return Err(self.damaged_header("the header is truncated"));
            }
        }
        let bytes = self.unread()[..length as usize].to_vec();
        self.used += bytes.len();
        Ok(bytes)
    }

    fn take_array<const N: usize>(&mut self) -> Result<[u8; N], RecordingError> {
        Ok(self.take(N as u64)?.try_into().expect("as many bytes as were asked for"))
    }

    fn damaged_header(&self, why: &'static str) -> RecordingError {
        RecordingError::Damaged { input: 0, at: self.position(), why }
    }
}

/// Returns `true` for the inputs that a server gets even if nobody uses it or answers it.
fn is_routine(input: HostInput<'_>) -> bool {
    use HostInput::*;
    let is_partner_attempt = matches!(input, StreamConnected { .. } | StreamClosed { .. });
    is_partner_attempt || matches!(input, Start | Boot | Stop | Deadline | Commit | Durable { .. })
}

/// An entry with its length in bytes, and the cursor after it.
struct ParsedEntry<'a> {
    entry: RecordingEntry<'a>,
    length: usize,
    cursor: RecordingCursor,
}

/// Parses the entry at the start of `bytes`.
fn entry(
    format: u8,
    bytes: &[u8],
    mut cursor: RecordingCursor,
) -> Result<ParsedEntry<'_>, BadEntry> {
    let r = &mut ByteReader::<BadEntry>::new(bytes);
    let first = r.u8()?;
    if first == END {
        let end = RecordingTrailer {
            inputs: r.u64()?,
            digest: r.u64()?,
            store_len: r.u64()?,
            store: r.u64()?,
        };
        if cursor.check(&bytes[..r.position()]) != r.u32()? {
            return Err(BadEntry::Damaged(BAD_CHECKSUM));
        }
        return Ok(ParsedEntry { entry: RecordingEntry::End(end), length: r.position(), cursor });
    }

    cursor.time = SimTime(cursor.time.0.saturating_add(varint(r)?));
    if first & WALL_CHANGED != 0 {
        cursor.offset = cursor.offset.wrapping_add(unzigzag(varint(r)?));
    }
    let kind = first & !WALL_CHANGED;
    let (input, outputs) = if format < FORMAT {
        (Some(earlier::payload(format, kind, r)?), &[][..])
    } else {
        // If the checksum is right, a payload that cannot be parsed is that of another build.
        let input = input(kind, &mut ByteReader::new(length_prefixed(r)?)).ok();
        (input, length_prefixed(r)?)
    };
    if cursor.check(&bytes[..r.position()]) != r.u32()? {
        return Err(BadEntry::Damaged(BAD_CHECKSUM));
    }
    let digest = r.u32()?;
    let outputs =
        HostOutput::decode_all(outputs).map_err(|_| BadEntry::Damaged("invalid outputs"))?;
    cursor.inputs += 1;
    let wall = WallTime(cursor.time.0.wrapping_add(cursor.offset as u64));
    let now = Now { time: cursor.time, wall };
    let input = RecordedInput { number: cursor.inputs, now, input, outputs, digest };
    Ok(ParsedEntry { entry: RecordingEntry::Input(input), length: r.position(), cursor })
}

pub(super) fn input<'a>(
    kind: u8,
    r: &mut ByteReader<'a, BadEntry>,
) -> Result<HostInput<'a>, BadEntry> {
    Ok(match kind {
        START => HostInput::Start,
        STOP => HostInput::Stop,
        OPERATOR => HostInput::Operator { change: length_prefixed(r)? },
        DEADLINE => HostInput::Deadline,
        COMMIT => HostInput::Commit,
        DURABLE => {
            let flags = r.u8()?;
            HostInput::Durable { checkpoint: flags & 1 != 0, next: flags & 2 != 0 }
        }
        DATAGRAM => {
            let from = SocketAddrV4::new(r.ipv4()?, r.u16()?);
            HostInput::Datagram { from, bytes: length_prefixed(r)? }
        }
        STREAM_OPENED => HostInput::StreamOpened { stream: StreamId(r.u32()?), peer: r.ipv4()? },
        STREAM_CONNECTED => HostInput::StreamConnected { stream: StreamId(r.u32()?) },
        STREAM_CLOSED => {
            let stream = StreamId(r.u32()?);
            let reason = STREAM_ENDS.get(usize::from(r.u8()?));
            let &reason = reason.ok_or(BadEntry::Damaged("unknown end of a connection"))?;
            HostInput::StreamClosed { stream, reason }
        }
        STREAM_DATA => {
            HostInput::StreamData { stream: StreamId(r.u32()?), bytes: length_prefixed(r)? }
        }
        BACKUP_DONE => HostInput::BackupDone { ok: true },
        BACKUP_FAILED => HostInput::BackupDone { ok: false },
        BOOT => HostInput::Boot,
        STATICS => HostInput::Statics { text: length_prefixed(r)? },
        SETTINGS => HostInput::Settings { json: length_prefixed(r)? },
        MAPPING => HostInput::Mapping { bytes: length_prefixed(r)? },
        _ => return Err(BadEntry::Damaged("unknown input type")),
    })
}

/// Reads a length-prefixed byte string.
pub(super) fn length_prefixed<'a>(r: &mut ByteReader<'a, BadEntry>) -> Result<&'a [u8], BadEntry> {
    let length = varint(r)?;
    if length > PART_MAX { Err(BadEntry::Damaged(BAD_LENGTH)) } else { r.take(length as usize) }
}

/// Reads an unsigned LEB128 number: seven bits in each byte, the lowest first.
fn varint(r: &mut ByteReader<'_, BadEntry>) -> Result<u64, BadEntry> {
    let mut number = 0;
    for shift in (0..64).step_by(7) {
        let byte = r.u8()?;
        number |= u64::from(byte & 0x7F) << shift;
        if byte & 0x80 == 0 {
            break;
        }
    }
    Ok(number)
}

/// Decodes a zigzag-encoded number, whose lowest bit is the sign.
fn unzigzag(number: u64) -> i64 {
    (number >> 1) as i64 ^ -((number & 1) as i64)
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::net::Ipv4Addr;

    #[test]
    fn numbers_survive() {
        for number in [0, 1, 127, 128, 300, u64::from(u32::MAX), u64::MAX] {
            let mut bytes = Vec::new();
            push_varint(number, &mut bytes);
            assert_eq!(varint(&mut ByteReader::new(&bytes)).ok(), Some(number));
        }
        for number in [0, 1, -1, i64::MAX, i64::MIN] {
            assert_eq!(unzigzag(zigzag(number)), number);
        }
    }

    #[test]
    fn every_input_survives() {
        let stream = StreamId(7 | 1 << 31);
        let from = SocketAddrV4::new(Ipv4Addr::new(10, 1, 2, 3), 1137);
        let inputs = [
            HostInput::Start,
            HostInput::Boot,
            HostInput::Stop,
            HostInput::Datagram { from, bytes: &[1, 2, 3] },
            HostInput::StreamOpened { stream, peer: *from.ip() },
            HostInput::StreamConnected { stream },
            HostInput::StreamClosed { stream, reason: StreamEnd::Refused },
            HostInput::StreamData { stream, bytes: &[] },
            HostInput::StreamClosed { stream, reason: StreamEnd::Local },
            HostInput::Deadline,
            HostInput::Commit,
            HostInput::Durable { checkpoint: false, next: true },
            HostInput::Durable { checkpoint: true, next: false },
            HostInput::BackupDone { ok: true },
            HostInput::BackupDone { ok: false },
            HostInput::Statics { text: b"10.0.0.1 A" },
            HostInput::Settings { json: b"{}" },
            HostInput::Mapping { bytes: &[1, 2, 3] },
        ];
        for before in inputs {
            let mut payload = Vec::new();
            push_payload(&before, &mut payload);
            assert_eq!(input(kind(&before).0, &mut ByteReader::new(&payload)).ok(), Some(before));
        }
    }
}
