//! Writes simulated packets as a pcapng capture that Wireshark can open.
//!
//! The simulator moves only datagrams and stream bytes. This module adds the Ethernet, IPv4, UDP
//! and TCP headers that a real network would show, with correct checksums. Hardware addresses are
//! derived from IPv4 addresses, so a packet shows that of its final receiver rather than of the
//! next router. The output depends only on the packets: identical runs produce identical files on
//! every computer.

use pcap_file::pcapng::PcapNgWriter;
use pcap_file::pcapng::blocks::enhanced_packet::EnhancedPacketBlock;
use pcap_file::pcapng::blocks::interface_description::{
    InterfaceDescriptionBlock, InterfaceDescriptionOption,
};
use pcap_file::{DataLink, Endianness, PcapError};
use std::borrow::Cow;
use std::io;
use std::io::Write;
use std::net::Ipv4Addr;
use std::time::Duration;
use thiserror::Error;
use winstorm_base::SimTime;
use winstorm_sim::net::{PacketHeader, TcpSegment, Transport};

/// The maximum TCP payload per segment, as on Ethernet. Longer payloads are split.
pub const SEGMENT_LEN_MAX: usize = 1460;
/// The longest UDP payload IPv4 can carry.
pub const DATAGRAM_LEN_MAX: usize = 65_535 - IP_LEN - UDP_LEN;

const ETHERNET_LEN: usize = 14;
const IP_LEN: usize = 20;
const UDP_LEN: usize = 8;
const TCP_LEN: usize = 20;
const PROTOCOL_TCP: u8 = 6;
const PROTOCOL_UDP: u8 = 17;
const DONT_FRAGMENT: u16 = 0x4000;

/// Writes a pcapng capture. `W` should be buffered, because every packet causes several small
/// writes.
pub struct CaptureWriter<W: Write> {
    writer: PcapNgWriter<W>,
    interfaces: u32,
    /// The calendar time at the start of the run, in seconds since 1970.
    epoch_unix_s: u64,
    /// The buffer for the current frame, kept to reuse its allocation.
    frame: Vec<u8>,
}

/// The identifier of a subnet or link in a capture.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct CaptureInterface(u32);

/// A packet as it appeared on a subnet or link.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct CapturedPacket<'a> {
    /// The addresses and the UDP or TCP header. A segment longer than [`SEGMENT_LEN_MAX`] is split
    /// into several with the same timestamp.
    pub header: PacketHeader,
    /// Whether every host on the subnet receives the packet. A packet to 255.255.255.255 always
    /// counts as a broadcast.
    pub broadcast: bool,
    /// The identification field of the IPv4 header.
    pub ip_id: u16,
    /// The UDP or TCP payload.
    pub payload: &'a [u8],
}

/// An error in writing a capture.
#[derive(Debug, Error)]
pub enum CaptureError {
    /// The file could not be written.
    #[error("cannot write the capture: {0}")]
    Write(#[from] io::Error),
    /// The datagram does not fit in an IPv4 packet.
    #[error("a datagram of {len} bytes, IPv4 carries at most {DATAGRAM_LEN_MAX}")]
    TooLong {
        /// The length of the payload, in bytes.
        len: usize,
    },
    /// The interface belongs to another capture.
    #[error("interface {0} was never added to this capture")]
    UnknownInterface(u32),
}

impl<W: Write> CaptureWriter<W> {
    /// Starts the capture of a run that begins at `epoch_unix_s`, in seconds since 1970.
    ///
    /// # Errors
    ///
    /// Returns [`CaptureError::Write`] if the file header cannot be written.
    pub fn new(out: W, epoch_unix_s: u64) -> Result<CaptureWriter<W>, CaptureError> {
        let writer = PcapNgWriter::with_endianness(out, Endianness::Little).map_err(write_error)?;
        Ok(CaptureWriter { writer, interfaces: 0, epoch_unix_s, frame: Vec::new() })
    }

    /// Adds a subnet or link as an interface with nanosecond timestamps.
    ///
    /// # Errors
    ///
    /// Returns [`CaptureError::Write`] if the interface description cannot be written.
    pub fn interface(&mut self, name: &str) -> Result<CaptureInterface, CaptureError> {
        let options = vec![
            InterfaceDescriptionOption::IfName(Cow::Borrowed(name)),
            InterfaceDescriptionOption::IfTsResol(9),
        ];
        let block = InterfaceDescriptionBlock { linktype: DataLink::ETHERNET, snaplen: 0, options };
        self.writer.write_pcapng_block(block).map_err(write_error)?;
        let id = CaptureInterface(self.interfaces);
        self.interfaces += 1;
        Ok(id)
    }

    /// Writes a packet seen on `interface` at `time`.
    ///
    /// # Errors
    ///
    /// Returns an error if the interface is unknown, a datagram exceeds [`DATAGRAM_LEN_MAX`], or
    /// the write fails.
    pub fn frame(
        &mut self,
        interface: CaptureInterface,
        time: SimTime,
        packet: &CapturedPacket<'_>,
    ) -> Result<(), CaptureError> {
        if interface.0 >= self.interfaces {
            return Err(CaptureError::UnknownInterface(interface.0));
        }
        let (len, is_datagram) = (packet.payload.len(), packet.header.transport == Transport::Udp);
        if is_datagram && len > DATAGRAM_LEN_MAX {
            return Err(CaptureError::TooLong { len });
        }
        let timestamp = Duration::from_secs(self.epoch_unix_s) + Duration::from_nanos(time.nanos());
        let mut write = |packet: CapturedPacket<'_>| {
            self.frame.clear();
            push_frame(&packet, &mut self.frame);
            let block = EnhancedPacketBlock {
                interface_id: interface.0,
                timestamp,
                original_len: self.frame.len() as u32,
                data: Cow::Borrowed(&self.frame),
                options: Vec::new(),
            };
            self.writer.write_pcapng_block(block).map(drop).map_err(write_error)
        };
        if is_datagram { write(*packet) } else { segments(packet).try_for_each(write) }
    }

    /// Flushes and returns the underlying writer.
    ///
    /// # Errors
    ///
    /// Returns [`CaptureError::Write`] if flushing fails.
    pub fn finish(self) -> Result<W, CaptureError> {
        let mut out = self.writer.into_inner();
        out.flush()?;
        Ok(out)
    }
}

fn write_error(error: PcapError) -> CaptureError {
    CaptureError::Write(match error {
        PcapError::IoError(error) => error,
        other => io::Error::other(other),
    })
}

/// Returns the hardware address for an IPv4 address: a locally administered one, or the group
/// address of a broadcast or multicast (RFC 1112 6.4).
fn hardware_address(address: Ipv4Addr, broadcast: bool) -> [u8; 6] {
    let [a, b, c, d] = address.octets();
    if broadcast || address.is_broadcast() {
        [0xFF; 6]
    } else if address.is_multicast() {
        [0x01, 0x00, 0x5E, b & 0x7F, c, d]
    } else {
        [0x02, 0x00, a, b, c, d]
    }
}

/// Splits a segment into pieces that fit an Ethernet frame. The first piece keeps SYN, and the last
/// keeps PSH and FIN.
fn segments<'a>(packet: &CapturedPacket<'a>) -> impl Iterator<Item = CapturedPacket<'a>> + use<'a> {
    let packet = *packet;
    let count = packet.payload.len().div_ceil(SEGMENT_LEN_MAX).max(1);
    (0..count).map(move |i| {
        let start = i * SEGMENT_LEN_MAX;
        let end = packet.payload.len().min(start + SEGMENT_LEN_MAX);
        let mut piece = CapturedPacket { payload: &packet.payload[start..end], ..packet };
        piece.ip_id = packet.ip_id.wrapping_add(i as u16);
        if let Transport::Tcp(TcpSegment { sequence, flags, .. }) = &mut piece.header.transport {
            *sequence = sequence.wrapping_add(start as u32);
            if i > 0 {
                *flags &= !TcpSegment::SYN;
            }
            if i + 1 < count {
                *flags &= !(TcpSegment::PSH | TcpSegment::FIN);
            }
        }
        piece
    })
}

fn push_frame(packet: &CapturedPacket<'_>, out: &mut Vec<u8>) {
    let (from, to) = (packet.header.source, packet.header.destination);
    out.extend_from_slice(&hardware_address(*to.ip(), packet.broadcast));
    out.extend_from_slice(&hardware_address(*from.ip(), false));
    out.extend_from_slice(&0x0800_u16.to_be_bytes());
    let (protocol, header_len, fragment) = match packet.header.transport {
        Transport::Udp => (PROTOCOL_UDP, UDP_LEN, 0),
        Transport::Tcp(_) => (PROTOCOL_TCP, TCP_LEN, DONT_FRAGMENT),
    };
    let transport_len = header_len + packet.payload.len();
    push_ip_header(packet, protocol, transport_len, fragment, out);
    push_transport(packet, transport_len as u16, out);
    out.extend_from_slice(packet.payload);

    // Both checksums cover a pseudo header and the whole datagram or segment (RFC 768, RFC 9293 3.1).
    let at = ETHERNET_LEN + IP_LEN;
    let mut sum = InternetChecksum::default();
    sum.add(&from.ip().octets());
    sum.add(&to.ip().octets());
    sum.add(&[0, protocol]);
    sum.add(&(transport_len as u16).to_be_bytes());
    sum.add(&out[at..]);
    let (checksum_at, checksum) = match (packet.header.transport, sum.checksum()) {
        // In UDP, zero means that there is no checksum.
        (Transport::Udp, 0) => (at + 6, 0xFFFF),
        (Transport::Udp, checksum) => (at + 6, checksum),
        (Transport::Tcp(_), checksum) => (at + 16, checksum),
    };
    out[checksum_at..checksum_at + 2].copy_from_slice(&checksum.to_be_bytes());
}

/// Appends an IPv4 header (RFC 791 3.1).
fn push_ip_header(
    packet: &CapturedPacket<'_>,
    protocol: u8,
    transport_len: usize,
    fragment: u16,
    out: &mut Vec<u8>,
) {
    let mut header = [0; IP_LEN];
    header[0] = 0x45;
    header[2..4].copy_from_slice(&((IP_LEN + transport_len) as u16).to_be_bytes());
    header[4..6].copy_from_slice(&packet.ip_id.to_be_bytes());
    header[6..8].copy_from_slice(&fragment.to_be_bytes());
    header[8] = packet.header.ttl;
    header[9] = protocol;
    header[12..16].copy_from_slice(&packet.header.source.ip().octets());
    header[16..20].copy_from_slice(&packet.header.destination.ip().octets());
    let mut sum = InternetChecksum::default();
    sum.add(&header);
    header[10..12].copy_from_slice(&sum.checksum().to_be_bytes());
    out.extend_from_slice(&header);
}

/// Appends the transport header with a checksum of zero.
fn push_transport(packet: &CapturedPacket<'_>, transport_len: u16, out: &mut Vec<u8>) {
    out.extend_from_slice(&packet.header.source.port().to_be_bytes());
    out.extend_from_slice(&packet.header.destination.port().to_be_bytes());
    match packet.header.transport {
        Transport::Udp => {
            out.extend_from_slice(&transport_len.to_be_bytes());
            out.extend_from_slice(&[0, 0]);
        }
        Transport::Tcp(TcpSegment { sequence, acknowledgement, flags, window }) => {
            out.extend_from_slice(&sequence.to_be_bytes());
            out.extend_from_slice(&acknowledgement.to_be_bytes());
            out.extend_from_slice(&[(TCP_LEN as u8 / 4) << 4, flags]);
            out.extend_from_slice(&window.to_be_bytes());
            out.extend_from_slice(&[0, 0, 0, 0]);
        }
    }
}

/// An accumulator for the Internet checksum (RFC 1071). Pieces are added in order, and all but the
/// last must have an even length.
#[derive(Default)]
struct InternetChecksum(u64);

impl InternetChecksum {
    fn add(&mut self, bytes: &[u8]) {
        let (words, odd) = bytes.as_chunks::<2>();
        for word in words {
            self.0 += u64::from(u16::from_be_bytes(*word));
        }
        if let [last] = odd {
            self.0 += u64::from(*last) << 8;
        }
    }

    fn checksum(&self) -> u16 {
        let mut sum = self.0;
        while sum > 0xFFFF {
            sum = (sum & 0xFFFF) + (sum >> 16);
        }
        !(sum as u16)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::net::SocketAddrV4;

    fn datagram(payload: &[u8]) -> CapturedPacket<'_> {
        CapturedPacket {
            header: PacketHeader {
                source: SocketAddrV4::new(Ipv4Addr::new(10, 1, 0, 7), 137),
                destination: SocketAddrV4::new(Ipv4Addr::new(10, 1, 0, 2), 137),
                ttl: 128,
                transport: Transport::Udp,
            },
            broadcast: false,
            ip_id: 1,
            payload,
        }
    }

    fn segment(payload: &[u8]) -> CapturedPacket<'_> {
        let flags = TcpSegment::SYN | TcpSegment::PSH | TcpSegment::FIN;
        let transport = Transport::Tcp(TcpSegment {
            sequence: u32::MAX,
            acknowledgement: 9,
            flags,
            window: 17,
        });
        let header = PacketHeader { transport, ..datagram(payload).header };
        CapturedPacket { header, ip_id: u16::MAX, ..datagram(payload) }
    }

    #[test]
    fn the_checksum_of_a_known_header_is_right() {
        // 192.168.0.1 to 192.168.0.199, UDP, 115 bytes: the checksum is B861.
        let header = [
            0x45, 0x00, 0x00, 0x73, 0x00, 0x00, 0x40, 0x00, 0x40, 0x11, 0x00, 0x00, 0xC0, 0xA8,
            0x00, 0x01, 0xC0, 0xA8, 0x00, 0xC7,
        ];
        let mut sum = InternetChecksum::default();
        sum.add(&header);
        assert_eq!(sum.checksum(), 0xB861);
    }

    #[test]
    fn hardware_addresses_follow_from_the_network_address() {
        let host = Ipv4Addr::new(10, 1, 0, 7);
        assert_eq!(hardware_address(host, false), [2, 0, 10, 1, 0, 7]);
        assert_eq!(hardware_address(Ipv4Addr::new(10, 1, 0, 255), true), [0xFF; 6]);
        assert_eq!(hardware_address(Ipv4Addr::BROADCAST, false), [0xFF; 6]);
        let wins_group = Ipv4Addr::new(224, 0, 1, 24);
        assert_eq!(hardware_address(wins_group, false), [1, 0, 0x5E, 0, 1, 24]);
    }

    #[test]
    fn a_long_segment_is_cut_and_keeps_its_flags_at_the_ends() {
        let payload = vec![7; 2 * SEGMENT_LEN_MAX + 1];
        let pieces: Vec<(u32, u8, u16, usize)> = segments(&segment(&payload))
            .map(|piece| match piece.header.transport {
                Transport::Tcp(TcpSegment { sequence, flags, .. }) => {
                    (sequence, flags, piece.ip_id, piece.payload.len())
                }
                Transport::Udp => unreachable!("a segment stays one"),
            })
            .collect();
        assert_eq!(
            pieces,
            [(u32::MAX, 0x02, u16::MAX, 1460), (1459, 0, 0, 1460), (2919, 0x09, 1, 1)]
        );
        assert_eq!(segments(&segment(&[])).collect::<Vec<_>>(), [segment(&[])]);
    }

    #[test]
    fn what_cannot_be_written_is_an_error() {
        let mut capture = CaptureWriter::new(Vec::new(), 0).expect("memory takes everything");
        let stranger = CaptureInterface(0);
        let error =
            capture.frame(stranger, SimTime::ZERO, &datagram(b"x")).expect_err("no interface");
        assert_eq!(error.to_string(), "interface 0 was never added to this capture");
        let lan = capture.interface("lan").expect("memory takes everything");
        let long = vec![0; DATAGRAM_LEN_MAX + 1];
        let error = capture.frame(lan, SimTime::ZERO, &datagram(&long)).expect_err("too long");
        assert_eq!(error.to_string(), "a datagram of 65508 bytes, IPv4 carries at most 65507");
        assert!(capture.frame(lan, SimTime::ZERO, &datagram(&long[1..])).is_ok());
    }

    #[test]
    fn a_full_disk_is_an_error() {
        struct Full;
        impl Write for Full {
            fn write(&mut self, _: &[u8]) -> io::Result<usize> {
                Err(io::ErrorKind::StorageFull.into())
            }
            fn flush(&mut self) -> io::Result<()> {
                Ok(())
            }
        }
        let error = CaptureWriter::new(Full, 0).err().expect("nothing fits");
        assert!(matches!(error, CaptureError::Write(e) if e.kind() == io::ErrorKind::StorageFull));
    }
}
