//! Reads a recording entry by entry. Arbitrary bytes yield an entry or an error, never a panic.

use super::*;
use std::io::Read;
use std::net::SocketAddrV4;
use std::ops::Range;
use winstorm_base::{BinaryFormatError, ByteReader, WallTime};
use winstorm_netbios::wins::StreamId;

const BAD_LENGTH: &str = "invalid length";

/// An entry in a recording.
#[derive(Debug)]
pub(crate) enum RecordingEntry<'a> {
    /// A recorded input.
    Input {
        /// The number of the input, starting at 1.
        number: u64,
        /// The monotonic time and wall time at which the host received the input.
        now: Now,
        input: HostInput<'a>,
        /// The low 32 bits of the host's digest after this input.
        digest: u32,
    },
    /// The end of a complete recording.
    End(RecordingTrailer),
    /// The recording is truncated.
    CutOff,
}

/// A recording in memory.
#[derive(Debug)]
pub struct Recording {
    pub header: RecordingHeader,
    bytes: Vec<u8>,
    store: Range<usize>,
    journal: Range<usize>,
    at: usize,
    cursor: RecordingCursor,
}

/// The reason why an entry could not be parsed.
enum BadEntry {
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
    /// Reads a recording into memory and verifies its header and initial database.
    ///
    /// # Errors
    ///
    /// Returns a [`RecordingError`] if the file cannot be read, is not a recording of this format,
    /// or is damaged.
    pub fn read(path: &Path) -> Result<Recording, RecordingError> {
        let mut file = std::fs::File::open(path)?;
        let mut bytes = Vec::new();
        // Check the magic before reading the rest, because some other kind of file may be endless.
        (&file).take(MAGIC.len() as u64).read_to_end(&mut bytes)?;
        if bytes == MAGIC {
            file.read_to_end(&mut bytes)?;
        }
        let rest = bytes.strip_prefix(MAGIC).ok_or(RecordingError::NotARecording)?;
        match rest.first() {
            Some(&FORMAT) => {}
            Some(&other) => return Err(RecordingError::OtherFormat(other)),
            None => return Err(RecordingError::NotARecording),
        }

        let damaged = |at: usize, why| RecordingError::Damaged { input: 0, at: at as u64, why };
        let short = |_: BadEntry| damaged(bytes.len(), "the header is truncated");
        let mut reader = ByteReader::new(&bytes);
        let length = reader.take(MAGIC.len() + 1).and_then(|_| reader.u32()).map_err(short)?;
        if length > HEADER_MAX {
            return Err(damaged(reader.position(), "the header is too large"));
        }
        let header: RecordingHeader =
            serde_json::from_slice(reader.take(length as usize).map_err(short)?)
                .map_err(|_| damaged(reader.position(), "the header cannot be parsed"))?;

        let mut content = |digest: u64| {
            let length = reader.u64().map_err(short)?.try_into().unwrap_or(usize::MAX);
            let start = reader.position();
            if digest_of(reader.take(length).map_err(short)?) != digest {
                return Err(damaged(start, "the initial database snapshot was modified"));
            }
            Ok(start..reader.position())
        };
        let store = content(header.store)?;
        let journal = content(header.journal)?;
        let at = reader.position();
        let cursor = RecordingCursor::default();
        Ok(Recording { header, bytes, store, journal, at, cursor })
    }

    /// Returns the database file as it was when the recording started.
    pub fn store(&self) -> &[u8] {
        &self.bytes[self.store.clone()]
    }

    /// Returns the journal as it was when the recording started.
    pub fn journal(&self) -> &[u8] {
        &self.bytes[self.journal.clone()]
    }

    /// Returns the number of bytes not yet read.
    #[cfg(test)]
    pub(crate) fn bytes_left(&self) -> usize {
        self.bytes.len() - self.at
    }

    /// Reads the next entry.
    ///
    /// # Errors
    ///
    /// Returns [`RecordingError::Damaged`] if this entry or an earlier one is corrupt.
    pub(crate) fn next_entry(&mut self) -> Result<RecordingEntry<'_>, RecordingError> {
        let input = self.cursor.inputs + 1;
        let at = self.at as u64;
        let is_complete = self.has_trailer();
        self.entry().or_else(|error| match error {
            BadEntry::Short if is_complete => {
                Err(RecordingError::Damaged { input, at, why: BAD_LENGTH })
            }
            BadEntry::Short => Ok(RecordingEntry::CutOff),
            BadEntry::Damaged(why) => Err(RecordingError::Damaged { input, at, why }),
        })
    }

    /// Returns the number of inputs read so far and the time of the last one.
    pub fn progress(&self) -> (u64, SimTime) {
        (self.cursor.inputs, self.cursor.time)
    }

    /// Returns whether the unread bytes end with a trailer, so that the file is not truncated.
    ///
    /// The trailer's checksum depends on all entries before it, so the trailer is recognized by its
    /// first byte and by a number of inputs that the unread bytes could hold.
    fn has_trailer(&self) -> bool {
        let unread = &self.bytes[self.at..];
        let Some([END, fields @ ..]) = unread.last_chunk::<TRAILER_LEN>() else { return false };
        let possible = self.cursor.inputs..self.cursor.inputs + unread.len() as u64;
        fields.first_chunk().is_some_and(|&inputs| possible.contains(&u64::from_le_bytes(inputs)))
    }

    fn entry(&mut self) -> Result<RecordingEntry<'_>, BadEntry> {
        let bytes = &self.bytes[self.at..];
        let cursor = &mut self.cursor;
        let changed = BadEntry::Damaged("checksum mismatch");
        let r = &mut ByteReader::<BadEntry>::new(bytes);
        let kind = r.u8()?;
        if kind == END {
            let end = RecordingTrailer {
                inputs: r.u64()?,
                digest: r.u64()?,
                store_len: r.u64()?,
                store: r.u64()?,
            };
            let is_sound = cursor.check(&bytes[..r.position()]) == r.u32()?;
            return if is_sound { Ok(RecordingEntry::End(end)) } else { Err(changed) };
        }

        cursor.time = SimTime(cursor.time.0.saturating_add(varint(r)?));
        if kind & WALL_CHANGED != 0 {
            cursor.offset = cursor.offset.wrapping_add(unzigzag(varint(r)?));
        }
        let input = input(kind & !WALL_CHANGED, r)?;
        let entry = &bytes[..r.position()];
        let check = r.u32()?;
        let digest = r.u32()?;
        if cursor.check(entry) != check {
            return Err(changed);
        }
        self.at += r.position();
        cursor.inputs += 1;
        let wall = WallTime(cursor.time.0.wrapping_add(cursor.offset as u64));
        let now = Now { time: cursor.time, wall };
        Ok(RecordingEntry::Input { number: cursor.inputs, now, input, digest })
    }
}

fn input<'a>(kind: u8, r: &mut ByteReader<'a, BadEntry>) -> Result<HostInput<'a>, BadEntry> {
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
fn length_prefixed<'a>(r: &mut ByteReader<'a, BadEntry>) -> Result<&'a [u8], BadEntry> {
    let length = varint(r)?;
    if length > INPUT_MAX { Err(BadEntry::Damaged(BAD_LENGTH)) } else { r.take(length as usize) }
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
