//! The write-ahead journal: the commits made since the database file was last written.
//!
//! A commit is a single frame, written and synced once regardless of where its records lie in the
//! database's tree. This makes strict commits cheap. Each frame starts at a multiple of 512 bytes,
//! so it never shares a sector with an older frame:
//!
//! ```text
//! 0   4 magic   4 length of the changes   8 sequence   8 last reserved version   4 checksum (CRC-32)
//! 28  the changes, as `changes` encodes them
//! ```
//!
//! The checksum covers everything except itself. Sequence numbers increase by one per commit and
//! are never reused, so a frame's age does not depend on its position, and space is reused once the
//! database holds its contents. The file grows in large zero-filled steps, because a sync is much
//! cheaper if the file's length is unchanged.
//!
//! The first sector holds no frame. It stays when the journal is closed, so it tells that a lost
//! database existed, and which backups are its own:
//!
//! ```text
//! 0    "WSJ" and the digit of the format, then the label of the database's ID
//! 500  8 length of the file while it is open   4 checksum of that length (CRC-32)
//! ```
//!
//! Format 2 lacks the length. Its frames are the same, so opening such a journal migrates it.
//!
//! Guarantee: a frame that is missing between two others is detected, and so is a file that was cut off
//! (in format 2, only within a step). A damaged *last* frame cannot be distinguished from one that a
//! power cut tore before it was acknowledged.

use super::changes::Changes;
use super::error::{StoreError, damaged};
use super::tables::{Meta, id_label};
use crate::machines::wins::record::VersionId;
use redb::StorageBackend;
use std::collections::VecDeque;
use winstorm_base::figures::pluralize;
use winstorm_base::{BigEndian, SortedMap};

/// The size of a disk sector in bytes. Frames start at multiples of it.
const SECTOR: usize = 512;
/// The offset of the first frame.
const FRAMES_START: u64 = SECTOR as u64;
const HEADER: usize = 28;
const FRAME_MAGIC: [u8; 4] = *b"WSJ2";
/// The start of a journal, before the digit of its format.
const FILE_MAGIC: &[u8] = b"WSJ";
/// The format that is written.
pub(super) const JOURNAL_FORMAT: u8 = 3;
/// The oldest format that is read.
pub(super) const OLDEST_JOURNAL_FORMAT: u8 = 2;
/// The offset of the file's length in the first sector.
const LENGTH_AT: usize = SECTOR - 12;

/// A valid frame.
#[derive(Copy, Clone, Debug)]
struct JournalFrame {
    at: u64,
    /// The length in bytes, including the header but not the padding.
    len: usize,
    reserved: VersionId,
}

impl JournalFrame {
    /// Returns the byte range of the frame, including the padding up to the next sector.
    fn sectors(&self) -> std::ops::Range<u64> {
        self.at..self.at + self.len.next_multiple_of(SECTOR) as u64
    }
}

/// The bytes of a journal file and the valid frames in it, by sequence number.
#[derive(Debug, Default)]
pub(super) struct JournalContents {
    bytes: Vec<u8>,
    frames: SortedMap<u64, JournalFrame>,
}

/// A contiguous range of the file that holds frames not yet in the database.
#[derive(Debug)]
struct JournalSegment {
    start: u64,
    end: u64,
    /// The sequence number of the last frame in the segment.
    last: u64,
}

/// An open journal.
#[derive(Debug)]
pub(super) struct StoreJournal {
    backend: Box<dyn StorageBackend>,
    len: u64,
    /// The length that the first sector states, or `None` if that sector is out of date.
    stated_len: Option<u64>,
    /// The ID of the database.
    id: Option<u64>,
    /// The number of bytes by which the file grows.
    step: u64,
    /// The sequence number of the last frame written.
    last: u64,
    segments: VecDeque<JournalSegment>,
    /// Whether the next frame starts a new segment.
    cut: bool,
    /// The byte range of the most recently written frame. That range is not overwritten until a
    /// later frame is durable, so an open journal always contains at least one frame.
    last_frame: std::ops::Range<u64>,
    buf: Vec<u8>,
}

impl JournalContents {
    /// Reads the whole journal without modifying it.
    ///
    /// # Errors
    ///
    /// Returns an error if the file cannot be read or has an unknown format.
    pub(super) fn read(backend: &impl StorageBackend) -> Result<JournalContents, StoreError> {
        let len = backend.len()?;
        let mut found = JournalContents { bytes: vec![0; len as usize], frames: SortedMap::new() };
        backend.read(0, &mut found.bytes)?;
        if let Some(format) = found.format()
            && !(OLDEST_JOURNAL_FORMAT..=JOURNAL_FORMAT).contains(&format)
        {
            return Err(StoreError::OtherJournalFormat { found: format });
        }
        let mut at = 0;
        while at + HEADER <= found.bytes.len() {
            let Some((sequence, frame)) = parse(&found.bytes, at) else {
                at += SECTOR;
                continue;
            };
            found.frames.insert(sequence, frame);
            at += frame.len.next_multiple_of(SECTOR);
        }
        Ok(found)
    }

    /// Returns the format that the first sector states.
    fn format(&self) -> Option<u8> {
        let digit = self.bytes.strip_prefix(FILE_MAGIC)?.first()?;
        digit.is_ascii_digit().then(|| digit - b'0')
    }

    /// Returns `true` if the file is not a journal. A journal starts with its format or with zeros.
    pub(super) fn is_foreign(&self) -> bool {
        self.frames.is_empty()
            && self.format().is_none()
            && self.bytes.iter().take(FRAME_MAGIC.len()).any(|&byte| byte != 0)
    }

    /// Returns `true` if an open journal that grows by `step` bytes cannot have this length.
    pub(super) fn is_truncated(&self, step: u64) -> bool {
        self.is_shortened() || !(self.bytes.len() as u64).is_multiple_of(step)
    }

    /// Returns `true` if the file is shorter than its first sector states. So is a closed journal.
    pub(super) fn is_shortened(&self) -> bool {
        let Some(field) = self.bytes.get(LENGTH_AT..SECTOR) else { return false };
        let stated = u64::from_be_bytes(*field.first_chunk().expect("the field starts with it"));
        // The checksum fails in format 2, and if a power cut has torn the sector.
        field == length_field(stated) && (self.bytes.len() as u64) < stated
    }

    /// Returns the highest sequence number, or `None` if there are no frames.
    pub(super) fn last(&self) -> Option<u64> {
        self.frames.last_key_value().map(|(&sequence, _)| sequence)
    }

    /// Returns the highest version ID that any frame in the journal reserves, including old frames.
    pub(super) fn reserved(&self) -> VersionId {
        self.frames.values().map(|frame| frame.reserved).max().unwrap_or_default()
    }

    /// Combines the changes of all frames whose sequence number is greater than `base`. Returns
    /// those changes and the sequence number of the last such frame, or `base` if there is none.
    ///
    /// # Errors
    ///
    /// Returns an error if a frame is missing or cannot be decoded.
    pub(super) fn after(&self, base: u64) -> Result<(Changes, u64), StoreError> {
        let mut changes = Changes::default();
        let mut last = base;
        for (&sequence, frame) in self.frames.range(base.saturating_add(1)..) {
            if sequence != last + 1 {
                let missing = pluralize(sequence - last - 1, "commit");
                return Err(damaged(format!("its journal lacks {missing} after commit {last}")));
            }
            self.decode(frame, &mut changes)?;
            last = sequence;
        }
        Ok((changes, last))
    }

    /// Combines the changes of the frames after `base`, and skips those that are missing or cannot be
    /// decoded.
    pub(super) fn readable_after(&self, base: u64) -> Changes {
        let mut all = Changes::default();
        for (_, frame) in self.frames.range(base.saturating_add(1)..) {
            let mut changes = Changes::default();
            if self.decode(frame, &mut changes).is_ok() {
                all.append(&mut changes);
            }
        }
        all
    }

    fn decode(&self, frame: &JournalFrame, changes: &mut Changes) -> Result<(), StoreError> {
        let start = frame.at as usize;
        let payload = &self.bytes[start + HEADER..start + frame.len];
        changes
            .decode(payload)
            .ok_or_else(|| damaged("its journal contains an unknown kind of change"))
    }
}

/// Parses the frame at offset `at`. Returns its sequence number and position, or `None` if there is
/// no valid frame.
fn parse(bytes: &[u8], at: usize) -> Option<(u64, JournalFrame)> {
    let bytes = &bytes[at..];
    let mut head = BigEndian::new(bytes);
    if head.array() != Ok(FRAME_MAGIC) {
        return None;
    }
    let payload = head.u32().ok()? as usize;
    let len = HEADER + payload;
    // There is no length limit other than the file's, since a frame is as long as its commit. The
    // checksum detects a damaged length.
    if len > bytes.len() {
        return None;
    }
    let sequence = head.u64().ok()?;
    let reserved = VersionId(head.u64().ok()?);
    let crc = head.u32().ok()?;
    (crc == checksum(&bytes[..len]))
        .then_some((sequence, JournalFrame { at: at as u64, len, reserved }))
}

fn checksum(frame: &[u8]) -> u32 {
    let mut hasher = crc32fast::Hasher::new();
    hasher.update(&frame[..HEADER - 4]);
    hasher.update(&frame[HEADER..]);
    hasher.finalize()
}

/// Returns the first sector of a journal of `len` bytes, for the database with this `id`.
fn first_sector(id: Option<u64>, len: u64) -> Vec<u8> {
    let mut sector = FILE_MAGIC.to_vec();
    sector.push(b'0' + JOURNAL_FORMAT);
    sector.extend(id.map(id_label).unwrap_or_default().bytes());
    sector.resize(LENGTH_AT, 0);
    sector.extend(length_field(len));
    sector
}

fn length_field(len: u64) -> Vec<u8> {
    let bytes = len.to_be_bytes();
    [&bytes[..], &crc32fast::hash(&bytes).to_be_bytes()].concat()
}

impl StoreJournal {
    /// Opens the journal for writing, and durably writes an empty frame that counts as a commit.
    ///
    /// `meta` is that of the database file. The journal file grows in multiples of `step` bytes.
    pub(super) fn begin(
        backend: Box<dyn StorageBackend>,
        found: &JournalContents,
        meta: &Meta,
        step: u64,
    ) -> Result<StoreJournal, StoreError> {
        let len = backend.len()?;
        // The last frame stays until the new one is durable.
        let kept = found.frames.last_key_value().map(|(_, frame)| frame);
        let last_frame = kept.map_or(FRAMES_START..FRAMES_START, JournalFrame::sectors);
        let mut journal = StoreJournal {
            backend,
            len,
            stated_len: found.bytes.starts_with(&first_sector(meta.id, len)).then_some(len),
            id: meta.id,
            step,
            last: meta.sequence,
            segments: VecDeque::new(),
            cut: false,
            last_frame,
            buf: Vec::new(),
        };
        journal.append(&Changes::default(), meta.reserved)?;
        Ok(journal)
    }

    /// Returns the sequence number of the last frame.
    pub(super) fn last(&self) -> u64 {
        self.last
    }

    /// Returns the size in bytes of the frames whose changes are not in the database file yet.
    pub(super) fn used(&self) -> u64 {
        self.segments.iter().map(|segment| segment.end - segment.start).sum()
    }

    /// Writes `changes` durably as one frame.
    pub(super) fn append(
        &mut self,
        changes: &Changes,
        reserved: VersionId,
    ) -> Result<(), StoreError> {
        let mut buf = std::mem::take(&mut self.buf);
        buf.clear();
        buf.resize(HEADER, 0);
        changes.encode(&mut buf);
        let len = buf.len();
        let sequence = self.last + 1;
        buf[..4].copy_from_slice(&FRAME_MAGIC);
        let payload = u32::try_from(len - HEADER);
        let payload =
            payload.map_err(|_| StoreError::Io("more than 4 GiB in one commit".into()))?;
        buf[4..8].copy_from_slice(&payload.to_be_bytes());
        buf[8..16].copy_from_slice(&sequence.to_be_bytes());
        buf[16..24].copy_from_slice(&reserved.0.to_be_bytes());
        let crc = checksum(&buf);
        buf[24..28].copy_from_slice(&crc.to_be_bytes());
        buf.resize(len.next_multiple_of(SECTOR), 0);
        let at = self.choose_offset(buf.len() as u64);
        assert!(at.is_multiple_of(SECTOR as u64), "a frame starts at a sector boundary");
        let written = self.write(at, &buf);
        self.buf = buf;
        written?;
        // This comes second, because the file must never be shorter than it states, and because a
        // torn sector in a file without frames would look foreign.
        if self.stated_len != Some(self.len) {
            self.write(0, &first_sector(self.id, self.len))?;
            self.stated_len = Some(self.len);
        }
        self.last = sequence;
        self.last_frame = at..at + len.next_multiple_of(SECTOR) as u64;
        match self.segments.back_mut() {
            Some(segment) if segment.end == at && !self.cut => {
                (segment.end, segment.last) = (self.last_frame.end, sequence)
            }
            _ => {
                let segment =
                    JournalSegment { start: at, end: self.last_frame.end, last: sequence };
                self.segments.push_back(segment);
                self.cut = false;
            }
        }
        Ok(())
    }

    fn write(&mut self, at: u64, frame: &[u8]) -> std::io::Result<()> {
        let end = at + frame.len() as u64;
        if end > self.len || !self.len.is_multiple_of(self.step) {
            let len = end.max(self.len).next_multiple_of(self.step);
            // Write zeros rather than leave a hole, so that the blocks are allocated before a frame
            // needs them.
            let zeros = vec![0; (len - self.len) as usize];
            self.backend.set_len(len)?;
            self.backend.write(self.len, &zeros)?;
            self.len = len;
        }
        self.backend.write(at, frame)?;
        Ok(self.backend.sync_data()?)
    }

    /// Returns the offset for a frame of `size` bytes: after the last frame, or at the start of the
    /// file if that is free again.
    fn choose_offset(&self, size: u64) -> u64 {
        let behind = self.last_frame.end;
        let in_use = self.segments.iter().map(|segment| segment.start..segment.end);
        let in_use: Vec<_> = in_use.chain([self.last_frame.clone()]).collect();
        let free = |at: u64| in_use.iter().all(|used| at + size <= used.start || at >= used.end);
        // Prefer the start of the file only if no segment is in use or the file would otherwise
        // have to grow.
        let candidates = if self.segments.is_empty() || behind + size > self.len {
            [FRAMES_START, behind]
        } else {
            [behind, FRAMES_START]
        };
        let end = in_use.iter().map(|used| used.end).max().unwrap_or(FRAMES_START);
        candidates.into_iter().find(|&at| free(at)).unwrap_or(end)
    }

    /// Frees the journal segments whose commits all have sequence numbers up to `sequence`. The
    /// database file must already contain these commits.
    pub(super) fn free(&mut self, sequence: u64) {
        self.segments.retain(|segment| segment.last > sequence);
    }

    /// Ends the current journal segment, so that later frames go into a new one and the old segment
    /// can be freed separately. Returns the sequence number of the last frame written.
    pub(super) fn cut(&mut self) -> u64 {
        self.cut = true;
        self.last
    }

    /// Removes all frames. The database must already hold every commit.
    pub(super) fn close(self) -> Result<(), StoreError> {
        self.backend.set_len(FRAMES_START)?;
        self.backend.sync_data()?;
        Ok(())
    }
}
