//! Reads the capture files of Microsoft Network Monitor 2 and 3 (format versions 2.0 to 2.3).
//!
//! The table that locates the frames is at the end of the file, so the file is read into memory
//! whole. The layout is described under "Capture File Format" in the help of Network Monitor 3.4.

use super::capture::FrameSink;
use super::packet::FrameSkipReason;
use chrono::NaiveDate;
use pcap_file::DataLink;
use winstorm_base::WallTime;

pub(super) const MAGIC: &[u8] = b"GMBU";
/// The number of bytes that are read of a file, twice as many as Network Monitor writes.
pub(super) const BYTES_MAX: u64 = 1 << 30;
/// The offset of the first frame.
const HEADER_LEN: usize = 128;
const FRAME_HEADER_LEN: usize = 16;
/// The start of 1970 as a FILETIME, which counts units of 100 ns since 1601.
const FILETIME_OF_1970: u64 = 116_444_736_000_000_000;

pub(super) struct NetmonFile<'a> {
    bytes: &'a [u8],
    /// The length of the metadata after each frame, which grows with the format version.
    trailer_len: usize,
    medium: u16,
    /// The local time at which the capture began.
    start: WallTime,
    /// The offset of the frame table, and its length in bytes.
    table: (usize, usize),
}

impl<'a> NetmonFile<'a> {
    /// Parses the file header. Returns `None` if it is truncated or of an unknown version.
    pub(super) fn new(bytes: &'a [u8]) -> Option<NetmonFile<'a>> {
        let header = bytes.get(..HEADER_LEN).filter(|header| header[5] == 2)?;
        let field = |n: usize| u16::from_le_bytes([header[2 * n], header[2 * n + 1]]);
        let [year, month, _, day, hour, minute, second, milli] =
            std::array::from_fn(|n| u32::from(field(4 + n)));
        let start = NaiveDate::from_ymd_opt(year.cast_signed(), month, day)
            .and_then(|date| date.and_hms_milli_opt(hour, minute, second, milli))
            .and_then(|time| u64::try_from(time.and_utc().timestamp_nanos_opt()?).ok());
        Some(NetmonFile {
            bytes,
            trailer_len: *[0, 2, 6, 15].get(usize::from(header[4]))?,
            medium: field(3),
            start: WallTime(start.unwrap_or(0)),
            table: (size_at(header, 24)?, size_at(header, 28)?),
        })
    }

    /// Passes every frame to `sink`. Returns `false` if the file is truncated or damaged.
    pub(super) fn read(&self, sink: &mut FrameSink<'_>) -> bool {
        let (table_at, table_len) = self.table;
        let table = self.bytes.get(table_at..).and_then(|rest| rest.get(..table_len));
        let Some(table) = table.filter(|_| table_at >= HEADER_LEN) else {
            // The table is lost, but frames normally follow each other without gaps.
            let mut at = HEADER_LEN;
            while let Some(end) = self.frame(at, sink).filter(|end| *end != table_at) {
                at = end;
            }
            return false;
        };
        let offsets = table.chunks(4).map(|entry| size_at(entry, 0));
        offsets.map(|at| self.frame(at?, sink)).filter(Option::is_none).count() == 0
    }

    /// Passes the frame at offset `at` to `sink`, and returns the offset of its end.
    fn frame(&self, at: usize, sink: &mut FrameSink<'_>) -> Option<usize> {
        let (header, rest) = self.bytes.get(at..)?.split_at_checked(FRAME_HEADER_LEN)?;
        let (frame, rest) = rest.split_at_checked(size_at(header, 12)?)?;
        let trailer = rest.get(..self.trailer_len)?;
        let nanos = i64::from_le_bytes(*header.first_chunk()?).saturating_mul(1000);
        let filetime =
            trailer.get(6..).and_then(|bytes| Some(u64::from_le_bytes(*bytes.first_chunk()?)));
        let utc = filetime.and_then(|ticks| ticks.checked_sub(FILETIME_OF_1970)?.checked_mul(100));
        let time = WallTime(utc.unwrap_or(self.start.0.saturating_add_signed(nanos)));
        match trailer.first_chunk().map_or(self.medium, |bytes| u16::from_le_bytes(*bytes)) {
            1 => sink.frame(time, DataLink::ETHERNET, frame),
            // Tunnel interfaces, mobile broadband and raw IP.
            7..=9 => sink.frame(time, DataLink::RAW, frame),
            medium @ 0xE000..=0xEFFF => sink.frame(time, u32::from(medium & 0xFFF).into(), frame),
            // Descriptions of the adapters and the capture filter, which are not traffic.
            0xFFFB.. => {}
            medium => sink.skip(FrameSkipReason::Medium(medium)),
        }
        Some(at + FRAME_HEADER_LEN + frame.len() + self.trailer_len)
    }
}

fn size_at(bytes: &[u8], at: usize) -> Option<usize> {
    Some(u32::from_le_bytes(*bytes.get(at..)?.first_chunk()?) as usize)
}
