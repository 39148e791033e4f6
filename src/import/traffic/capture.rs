//! Reads pcap and pcapng files in a single pass through a fixed-size buffer.
//!
//! Packets are read raw, because the library rejects truncated packets and treats all timestamps as
//! nanoseconds (see `findings/pcap-file-misreads-plain-captures.sh`).

use super::packet::{FrameSkipReason, read_frame};
use pcap_file::pcap::PcapReader;
use pcap_file::pcapng::PcapNgReader;
use pcap_file::pcapng::blocks::interface_description::{
    InterfaceDescriptionBlock, InterfaceDescriptionOption,
};
use pcap_file::pcapng::blocks::{
    ENHANCED_PACKET_BLOCK, INTERFACE_DESCRIPTION_BLOCK, PACKET_BLOCK, SECTION_HEADER_BLOCK,
    SIMPLE_PACKET_BLOCK,
};
use pcap_file::{DataLink, Endianness, PcapError, TsResolution};
use std::io::{self, ErrorKind, Read};
use thiserror::Error;
use winstorm_base::{SortedMap, WallTime};
use winstorm_wire::SniffedPacket;

const PCAPNG_MAGIC: &[u8] = b"\n\r\r\n";
/// The pcap magic numbers for microsecond and nanosecond timestamps. Either byte order may occur.
const PCAP_MAGICS: [u32; 2] = [0xA1B2_C3D4, 0xA1B2_3C4D];
/// The maximum total size, in bytes, of the interface descriptions in one pcapng section.
///
/// The limit bounds memory use, because the pcapng library keeps every description. Real
/// descriptions take a few hundred bytes.
const INTERFACE_BYTES_MAX: usize = 1 << 20;
const SECOND: u64 = 1_000_000_000;

/// An error that makes a whole capture file unusable.
#[derive(Debug, Error)]
pub enum CaptureReadError {
    /// Reading the file failed.
    #[error("{0}")]
    Io(#[from] io::Error),
    /// The file is empty.
    #[error("the file is empty")]
    Empty,
    /// The file is compressed.
    #[error("the file is compressed; extract it first")]
    Compressed,
    /// The file is neither pcap nor pcapng.
    #[error(
        "the file is not in pcap or pcapng format; convert Network Monitor and other captures \
         with `editcap -F pcapng`, and .etl files with `pktmon etl2pcap` or `etl2pcapng`"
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

/// Returns `true` if `start` is the beginning of a pcap or pcapng file.
pub fn has_capture_magic(start: &[u8]) -> bool {
    let mut magics = PCAP_MAGICS.iter().flat_map(|it| [it.to_le_bytes(), it.to_be_bytes()]);
    start.starts_with(PCAPNG_MAGIC) || magics.any(|magic| start.starts_with(&magic))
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
    let mut start = Vec::new();
    file.take(4).read_to_end(&mut start)?;
    let (file, mut end) = (start.chain(file), CaptureSummary::default());
    let frame = |time, link, bytes: &[u8]| {
        end.packets += 1;
        match read_frame(end.packets, time, link, bytes) {
            Ok(Some(packet)) => each(packet),
            Ok(None) => {}
            Err(why) => *end.skipped.entry(why).or_default() += 1,
        }
    };
    let read = match &start[..] {
        PCAPNG_MAGIC => pcapng(PcapNgReader::new(file).or(Err(CaptureReadError::Header))?, frame),
        start if has_capture_magic(start) => {
            pcap(PcapReader::new(file).or(Err(CaptureReadError::Header))?, frame)
        }
        [] => return Err(CaptureReadError::Empty),
        [0x1F, 0x8B, ..] | b"PK\x03\x04" | b"\x28\xB5\x2F\xFD" => {
            return Err(CaptureReadError::Compressed);
        }
        _ => return Err(CaptureReadError::Foreign),
    };
    match read {
        Err(PcapError::IoError(error)) if error.kind() != ErrorKind::UnexpectedEof => {
            Err(error.into())
        }
        read => Ok(CaptureSummary { is_broken: read.is_err(), ..end }),
    }
}

fn pcap(
    mut reader: PcapReader<impl Read>,
    mut frame: impl FnMut(WallTime, DataLink, &[u8]),
) -> Result<(), PcapError> {
    let header = reader.header();
    let tick = if header.ts_resolution == TsResolution::NanoSecond { 1 } else { 1000 };
    // The upper 16 bits describe frame check sequences.
    let link = DataLink::from(u32::from(header.datalink) & 0xFFFF);
    while let Some(packet) = reader.next_raw_packet().transpose()? {
        let time = u64::from(packet.ts_sec) * SECOND + u64::from(packet.ts_frac) * tick;
        frame(WallTime(time), link, &packet.data);
    }
    Ok(())
}

fn pcapng(
    mut reader: PcapNgReader<impl Read>,
    mut frame: impl FnMut(WallTime, DataLink, &[u8]),
) -> Result<(), PcapError> {
    let (mut interfaces, mut described, mut time) = (Vec::new(), 0, WallTime(0));
    loop {
        let order = reader.section().endianness;
        let Some(block) = reader.next_raw_block().transpose()? else { return Ok(()) };
        match block.type_ {
            SECTION_HEADER_BLOCK => (interfaces, described) = (Vec::new(), 0),
            INTERFACE_DESCRIPTION_BLOCK => {
                described += block.body.len();
                if described > INTERFACE_BYTES_MAX {
                    return Err(PcapError::InvalidField("interfaces"));
                }
                interfaces.extend(reader.interfaces().last().map(SniffedInterface::new));
            }
            ENHANCED_PACKET_BLOCK | PACKET_BLOCK | SIMPLE_PACKET_BLOCK => {
                let (id, ticks, bytes) = packet_block(block.type_, &block.body, order)
                    .ok_or(PcapError::IncompleteBuffer)?;
                let interface =
                    interfaces.get(id as usize).ok_or(PcapError::InvalidInterfaceId(id))?;
                time = ticks.map_or(time, |ticks| interface.time(ticks));
                frame(time, interface.link, bytes);
            }
            _ => {}
        }
    }
}

/// Parses a packet block into its interface ID, timestamp in ticks and frame
/// (draft-ietf-opsawg-pcapng 4.3, 4.4 and appendix A).
fn packet_block(kind: u32, body: &[u8], order: Endianness) -> Option<(u32, Option<u64>, &[u8])> {
    let read = if order.is_big() { u32::from_be_bytes } else { u32::from_le_bytes };
    let word = |n: usize| Some(read(*body.get(4 * n..)?.first_chunk()?));
    let interface = match kind {
        SIMPLE_PACKET_BLOCK => return Some((0, None, body.get(4..)?)),
        PACKET_BLOCK if order.is_big() => word(0)? >> 16,
        PACKET_BLOCK => word(0)? & 0xFFFF,
        _ => word(0)?,
    };
    let ticks = u64::from(word(1)?) << 32 | u64::from(word(2)?);
    Some((interface, Some(ticks), body.get(20..)?.get(..word(3)? as usize)?))
}

struct SniffedInterface {
    link: DataLink,
    ticks_per_second: u128,
    offset_s: i64,
}

impl SniffedInterface {
    fn new(block: &InterfaceDescriptionBlock<'_>) -> SniffedInterface {
        let (mut ticks_per_second, mut offset_s) = (1_000_000, 0);
        for option in &block.options {
            match *option {
                InterfaceDescriptionOption::IfTsResol(power) => {
                    let base: u128 = if power & 0x80 == 0 { 10 } else { 2 };
                    ticks_per_second = base.saturating_pow((power & 0x7F).into());
                }
                InterfaceDescriptionOption::IfTsOffset(offset) => offset_s = offset.cast_signed(),
                _ => {}
            }
        }
        SniffedInterface { link: block.linktype, ticks_per_second, offset_s }
    }

    fn time(&self, ticks: u64) -> WallTime {
        let nanos = u128::from(ticks) * u128::from(SECOND) / self.ticks_per_second;
        let offset = self.offset_s.saturating_mul(SECOND.cast_signed());
        WallTime(u64::try_from(nanos).unwrap_or(u64::MAX).saturating_add_signed(offset))
    }
}
