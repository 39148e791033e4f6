//! Reads capture files, which may be compressed with gzip. Files in pcap and pcapng format are read
//! in a single pass through a fixed-size buffer.
//!
//! Packets are read raw, because the library would stop at a wrong length or a malformed option
//! that does not affect the packet's data.

use super::netmon::{self, NetmonFile};
use super::packet::{FrameSkipReason, read_frame};
use super::recent::key_of;
use flate2::read::MultiGzDecoder;
use pcap_file::pcap::{PcapReadError, PcapReader, PcapTsResolution};
use pcap_file::pcapng::blocks::{
    ENHANCED_PACKET_BLOCK, INTERFACE_DESCRIPTION_BLOCK, PACKET_BLOCK, SECTION_HEADER_BLOCK,
    SIMPLE_PACKET_BLOCK,
};
use pcap_file::pcapng::{
    BlockContentParseError, OptionParseError, PcapNgReadError, PcapNgReader, StateUpdateError,
};
use pcap_file::{DataLink, Endianness};
use std::io::{self, ErrorKind, Read};
use thiserror::Error;
use winstorm_base::{Digest, SortedMap, WallTime};
use winstorm_wire::SniffedPacket;

const GZIP_MAGIC: &[u8] = b"\x1F\x8B";
const PCAPNG_MAGIC: &[u8] = b"\n\r\r\n";
/// The pcap magic numbers for microsecond and nanosecond timestamps. Either byte order may occur.
const PCAP_MAGICS: [u32; 2] = [0xA1B2_C3D4, 0xA1B2_3C4D];
/// The maximum total size, in bytes, of the interface descriptions in one pcapng section.
///
/// The limit bounds memory use, because the pcapng library keeps every description. Real
/// descriptions take a few hundred bytes.
const INTERFACE_BYTES_MAX: usize = 1 << 20;
/// The number of bytes in which [`capture_start`] looks for the first packet.
const START_BYTES: u64 = 1 << 18;
const SECOND: u64 = 1_000_000_000;
/// The error for corrupt data, which is also how the gzip decoder reports it.
const DAMAGED: ErrorKind = ErrorKind::InvalidInput;

/// An error that makes a whole capture file unusable.
#[derive(Debug, Error)]
pub enum CaptureReadError {
    /// Reading the file failed.
    #[error("{0}")]
    Io(#[from] io::Error),
    /// The file is empty.
    #[error("the file is empty")]
    Empty,
    /// The file is a zip or zstd archive, or a gzip file that does not directly contain a capture.
    #[error("the file is compressed; extract it first")]
    Compressed,
    /// The file is in no supported format.
    #[error(
        "the file is not in pcap, pcapng or Network Monitor format; convert .etl files with \
         `etl2pcapng` or `pktmon etl2pcap`, and other captures with `editcap -T ether IN OUT`"
    )]
    Foreign,
    /// The file is truncated or damaged before its first packet.
    #[error("the capture's header is truncated or corrupt")]
    Header,
}

/// The statistics from reading a capture.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct CaptureSummary {
    /// The number of complete frames of any protocol.
    pub packets: u64,
    /// The number of skipped frames, by reason.
    pub skipped: SortedMap<FrameSkipReason, u64>,
    /// Whether the file is truncated or damaged after the last complete frame.
    pub is_broken: bool,
}

/// Returns `true` if `start` is the beginning of a capture. To recognize a capture that is
/// compressed with gzip, `start` should hold the first 4 KiB of the file.
pub fn has_capture_magic(start: &[u8]) -> bool {
    is_plain_capture(start)
        || magic_of(&mut MultiGzDecoder::new(start)).is_ok_and(|magic| is_plain_capture(&magic))
}

/// Returns the time of the first UDP or TCP packet of a capture, if one is near its beginning.
pub fn capture_start(file: &mut dyn Read) -> Option<WallTime> {
    let mut start = None;
    read_capture(&mut file.take(START_BYTES), &mut |packet| _ = start.get_or_insert(packet.time))
        .ok()?;
    start
}

/// Returns a value that is equal for two files with the same packets, whatever their formats, or
/// `None` if the file is unusable.
pub fn capture_fingerprint(file: &mut dyn Read) -> Option<(u64, CaptureSummary)> {
    let mut digest = Digest::default();
    let summary = read_capture(file, &mut |packet| {
        digest.fold(packet.time.0 / 1000);
        digest.fold(key_of(&[packet.from, packet.to], packet.ip_id, &packet.payload));
    });
    Some((digest.value(), summary.ok()?))
}

/// Calls `each` for every UDP datagram and TCP segment of a capture, in file order.
///
/// # Errors
///
/// See [`CaptureReadError`]. Truncation after the header is not an error; it is reported in
/// [`CaptureSummary`].
pub fn read_capture(
    file: &mut dyn Read,
    each: &mut dyn FnMut(SniffedPacket<'_>),
) -> Result<CaptureSummary, CaptureReadError> {
    let start = magic_of(file)?;
    let mut sink = FrameSink { each, summary: CaptureSummary::default() };
    let mut file = start.chain(file);
    let is_whole = if start.starts_with(GZIP_MAGIC) {
        let mut file = MultiGzDecoder::new(file);
        let start = magic_of(&mut file).ok().filter(|magic| is_plain_capture(magic));
        let start = start.ok_or(CaptureReadError::Compressed)?;
        read_plain(&start, &mut start.chain(file), &mut sink)?
    } else {
        read_plain(&start, &mut file, &mut sink)?
    };
    Ok(CaptureSummary { is_broken: !is_whole, ..sink.summary })
}

/// Counts the frames of a file and passes on the packets in them.
pub(super) struct FrameSink<'a> {
    each: &'a mut dyn FnMut(SniffedPacket<'_>),
    summary: CaptureSummary,
}

impl FrameSink<'_> {
    pub(super) fn frame(&mut self, time: WallTime, link: DataLink, bytes: &[u8]) {
        match read_frame(self.summary.packets + 1, time, link, bytes) {
            Ok(packet) => {
                self.summary.packets += 1;
                if let Some(packet) = packet {
                    (self.each)(packet);
                }
            }
            Err(why) => self.skip(why),
        }
    }

    pub(super) fn skip(&mut self, why: FrameSkipReason) {
        self.summary.packets += 1;
        *self.summary.skipped.entry(why).or_default() += 1;
    }
}

fn magic_of(file: &mut dyn Read) -> io::Result<Vec<u8>> {
    let mut start = Vec::new();
    file.take(4).read_to_end(&mut start).map(|_| start)
}

fn is_plain_capture(start: &[u8]) -> bool {
    let mut magics =
        PCAP_MAGICS.iter().flat_map(|magic| [magic.to_le_bytes(), magic.to_be_bytes()]);
    [PCAPNG_MAGIC, netmon::MAGIC].iter().any(|magic| start.starts_with(magic))
        || magics.any(|magic| start.starts_with(&magic))
}

/// Reads an uncompressed capture that begins with `magic`. Returns `false` if it is truncated or
/// damaged.
fn read_plain(
    magic: &[u8],
    file: &mut dyn Read,
    sink: &mut FrameSink<'_>,
) -> Result<bool, CaptureReadError> {
    let read = match magic {
        PCAPNG_MAGIC => pcapng(PcapNgReader::new(file).or(Err(CaptureReadError::Header))?, sink),
        netmon::MAGIC => {
            let mut bytes = Vec::new();
            let read = file.take(netmon::BYTES_MAX).read_to_end(&mut bytes);
            if !NetmonFile::new(&bytes).ok_or(CaptureReadError::Header)?.read(sink) {
                return Ok(false);
            }
            read.map(drop)
        }
        _ if is_plain_capture(magic) => {
            pcap(PcapReader::new(file).or(Err(CaptureReadError::Header))?, sink)
        }
        [] => return Err(CaptureReadError::Empty),
        b"PK\x03\x04" | b"\x28\xB5\x2F\xFD" => return Err(CaptureReadError::Compressed),
        _ => return Err(CaptureReadError::Foreign),
    };
    match read {
        Err(error) if !matches!(error.kind(), ErrorKind::UnexpectedEof | DAMAGED) => {
            Err(error.into())
        }
        read => Ok(read.is_ok()),
    }
}

fn pcap(mut reader: PcapReader<impl Read>, sink: &mut FrameSink<'_>) -> io::Result<()> {
    let header = reader.header();
    let tick = if header.ts_resolution == PcapTsResolution::NanoSecond { 1 } else { 1000 };
    // The upper 16 bits describe frame check sequences.
    let link = DataLink::from(u32::from(header.datalink) & 0xFFFF);
    while let Some(packet) = reader.next_raw_packet() {
        let packet = packet.map_err(|error| match error {
            PcapReadError::Io(error) => error,
            _ => DAMAGED.into(),
        })?;
        let time = u64::from(packet.ts_sec) * SECOND + u64::from(packet.ts_frac) * tick;
        sink.frame(WallTime(time), link, &packet.data);
    }
    Ok(())
}

fn pcapng(mut reader: PcapNgReader<impl Read>, sink: &mut FrameSink<'_>) -> io::Result<()> {
    let mut described = 0;
    let mut time = WallTime(0);
    while let Some(block) = reader.next_raw_block() {
        let (block, state) = block.map_err(|error| match error {
            PcapNgReadError::Io(error) => error,
            PcapNgReadError::StateUpdate(StateUpdateError::BlockConversion(block))
                if let BlockContentParseError::Option(option) = &*block.source
                    && let OptionParseError::InvalidEntry { name: "IfTsResol", .. } = option =>
            {
                io::Error::other("timestamps finer than a nanosecond are not supported")
            }
            _ => DAMAGED.into(),
        })?;
        match block.type_ {
            SECTION_HEADER_BLOCK => described = 0,
            INTERFACE_DESCRIPTION_BLOCK => {
                described += block.body.len();
                if described > INTERFACE_BYTES_MAX {
                    return Err(DAMAGED.into());
                }
            }
            ENHANCED_PACKET_BLOCK | PACKET_BLOCK | SIMPLE_PACKET_BLOCK => {
                let (id, ticks, bytes) =
                    packet_block(block.type_, &block.body, state.endianness()).ok_or(DAMAGED)?;
                let interface = state.interfaces().get(id as usize).ok_or(DAMAGED)?;
                if let Some([high, low]) = ticks {
                    let since_1970 = state.decode_timestamp(id, high, low).or(Err(DAMAGED))?;
                    time = WallTime(since_1970.as_nanos().try_into().unwrap_or(u64::MAX));
                }
                sink.frame(time, interface.linktype, bytes);
            }
            _ => {}
        }
    }
    Ok(())
}

/// Parses a packet block into its interface ID, the two words of its timestamp, and its frame
/// (draft-ietf-opsawg-pcapng 4.3, 4.4 and appendix A).
fn packet_block(
    kind: u32,
    body: &[u8],
    order: Endianness,
) -> Option<(u32, Option<[u32; 2]>, &[u8])> {
    let read = if order.is_big() { u32::from_be_bytes } else { u32::from_le_bytes };
    let word = |n: usize| Some(read(*body.get(4 * n..)?.first_chunk()?));
    let interface = match kind {
        SIMPLE_PACKET_BLOCK => return Some((0, None, body.get(4..)?)),
        PACKET_BLOCK if order.is_big() => word(0)? >> 16,
        PACKET_BLOCK => word(0)? & 0xFFFF,
        _ => word(0)?,
    };
    Some((interface, Some([word(1)?, word(2)?]), body.get(20..)?.get(..word(3)? as usize)?))
}
