//! Writes simulated packets as a pcapng capture that Wireshark can open.
//!
//! The simulator moves only datagrams and stream bytes. This module adds the Ethernet, IPv4, UDP
//! and TCP headers that a real network would show, with correct checksums. The output depends only
//! on the packets: identical runs produce identical files on every computer.

use etherparse::icmpv4::DestUnreachableHeader;
use etherparse::{Icmpv4Type, IpHeaders, Ipv4Header, PacketBuilder, TcpHeader, UdpHeader};
use pcap_file::pcapng::blocks::enhanced_packet::{EnhancedPacketBlock, EnhancedPacketOption};
use pcap_file::pcapng::blocks::interface_description::{
    InterfaceDescriptionBlock, InterfaceDescriptionOption, InterfaceTsResolution,
};
use pcap_file::pcapng::blocks::opt_common::CommonOption;
use pcap_file::pcapng::{PcapNgWriteError, PcapNgWriter};
use pcap_file::{DataLink, Endianness};
use std::borrow::Cow;
use std::io::{self, Write};
use std::net::Ipv4Addr;
use std::time::Duration;
use thiserror::Error;
use winstorm_base::SimTime;
use winstorm_sim::net::{DropCause, PacketHeader, TTL_DEFAULT, TcpSegment, Transport};

/// The maximum TCP payload per segment, as on Ethernet. Longer payloads are split.
pub const SEGMENT_LEN_MAX: usize = 1460;
/// The longest UDP payload IPv4 can carry.
pub(crate) const DATAGRAM_LEN_MAX: usize = 65_535 - Ipv4Header::MIN_LEN - UdpHeader::LEN;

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
    /// The Ethernet source address: that of the sending host, or of the forwarding router.
    pub sender: [u8; 6],
    /// The Ethernet address of the next hop, or `None` for a broadcast or multicast.
    pub receiver: Option<[u8; 6]>,
    /// The identification field of the IPv4 header.
    pub ip_id: u16,
    /// The UDP or TCP payload.
    pub payload: &'a [u8],
    /// Why the packet did not cross this interface, if it did not. The reason becomes its comment.
    pub dropped: Option<DropCause>,
}

/// An error in writing a capture.
#[derive(Debug, Error)]
pub enum CaptureError {
    /// The file could not be written.
    #[error("cannot write the capture: {0}")]
    Write(#[from] io::Error),
    /// The datagram does not fit in an IPv4 packet.
    #[error("a datagram of {len} bytes exceeds the IPv4 limit of {DATAGRAM_LEN_MAX} bytes")]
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
            InterfaceDescriptionOption::IfTsResol(InterfaceTsResolution::NANO),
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
    /// Returns an error if the interface is unknown, a datagram exceeds `DATAGRAM_LEN_MAX`, or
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
                options: Vec::from_iter(packet.dropped.map(|cause| {
                    let comment = CommonOption::Comment(format!("dropped: {cause}").into());
                    EnhancedPacketOption::Common(comment)
                })),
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

fn write_error(error: PcapNgWriteError) -> CaptureError {
    CaptureError::Write(match error {
        PcapNgWriteError::Io(error) => error,
        other => io::Error::other(other),
    })
}

/// Returns the Ethernet destination of a packet that has no single receiver: the group address for
/// a multicast `address` (RFC 1112 6.4), and otherwise the broadcast address.
fn group_address(address: Ipv4Addr) -> [u8; 6] {
    let [_, b, c, d] = address.octets();
    if address.is_multicast() { [0x01, 0x00, 0x5E, b & 0x7F, c, d] } else { [0xFF; 6] }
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

/// Appends the Ethernet frame of a packet whose payload fits in one IPv4 packet.
fn push_frame(packet: &CapturedPacket<'_>, out: &mut Vec<u8>) {
    let PacketHeader { source: from, destination: to, ttl, transport } = packet.header;
    let source = match transport {
        Transport::HostUnreachable { reporter, .. } => reporter,
        Transport::Udp | Transport::Tcp(_) => *from.ip(),
    };
    let ip = Ipv4Header {
        identification: packet.ip_id,
        dont_fragment: transport != Transport::Udp,
        time_to_live: ttl,
        source: source.octets(),
        destination: to.ip().octets(),
        ..Ipv4Header::default()
    };
    let receiver = packet.receiver.unwrap_or_else(|| group_address(*to.ip()));
    let frame = PacketBuilder::ethernet2(packet.sender, receiver)
        .ip(IpHeaders::Ipv4(ip, Default::default()));
    let written = match transport {
        Transport::Udp => frame.udp(from.port(), to.port()).write(out, packet.payload),
        Transport::Tcp(TcpSegment { sequence, acknowledgement, flags, window }) => {
            let tcp = TcpHeader {
                acknowledgment_number: acknowledgement,
                fin: flags & TcpSegment::FIN != 0,
                syn: flags & TcpSegment::SYN != 0,
                rst: flags & TcpSegment::RST != 0,
                psh: flags & TcpSegment::PSH != 0,
                ack: flags & TcpSegment::ACK != 0,
                ..TcpHeader::new(from.port(), to.port(), sequence, window)
            };
            frame.tcp_header(tcp).write(out, packet.payload)
        }
        Transport::HostUnreachable { sequence, .. } => {
            // The error quotes the headers of the segment, which went the other way.
            let mut request = Vec::new();
            let quoted = PacketBuilder::ipv4(to.ip().octets(), from.ip().octets(), TTL_DEFAULT)
                .tcp(to.port(), from.port(), sequence, 0);
            quoted.write(&mut request, &[]).expect("an empty segment fits");
            let error = Icmpv4Type::DestinationUnreachable(DestUnreachableHeader::Host);
            frame.icmpv4(error).write(out, &request)
        }
    };
    written.expect("the caller limits the length of the payload");
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::net::SocketAddrV4;

    fn datagram(payload: &[u8]) -> CapturedPacket<'_> {
        let [source, destination] =
            [7, 2].map(|host| SocketAddrV4::new([10, 1, 0, host].into(), 137));
        let header = PacketHeader { source, destination, ttl: 128, transport: Transport::Udp };
        let (sender, receiver) = ([2, 0, 10, 1, 0, 7], Some([2, 0, 10, 1, 0, 2]));
        CapturedPacket { header, sender, receiver, ip_id: 1, payload, dropped: None }
    }

    fn segment(payload: &[u8]) -> CapturedPacket<'_> {
        let flags = TcpSegment::SYN | TcpSegment::PSH | TcpSegment::FIN;
        let segment = TcpSegment { sequence: u32::MAX, acknowledgement: 9, flags, window: 17 };
        let transport = Transport::Tcp(segment);
        let header = PacketHeader { transport, ..datagram(payload).header };
        CapturedPacket { header, ip_id: u16::MAX, ..datagram(payload) }
    }

    #[test]
    fn frames_have_the_expected_headers_and_checksums() {
        let udp = "4500001d00010000801126c50a0100070a01000200890089000972bf78";
        let tcp =
            "45000029ffff40008006e6c40a0100070a01000200890089ffffffff00000009500b001122a2000078";
        for (packet, expected) in [(datagram(b"x"), udp), (segment(b"x"), tcp)] {
            let mut frame = Vec::new();
            push_frame(&packet, &mut frame);
            let hex = frame.iter().map(|byte| format!("{byte:02x}")).collect::<Vec<_>>().concat();
            assert_eq!(hex, format!("02000a01000202000a0100070800{expected}"));
        }
    }

    #[test]
    fn broadcasts_and_multicasts_go_to_group_addresses() {
        assert_eq!(group_address(Ipv4Addr::new(10, 1, 0, 255)), [0xFF; 6]);
        assert_eq!(group_address(Ipv4Addr::new(224, 0, 1, 24)), [1, 0, 0x5E, 0, 1, 24]);
    }

    #[test]
    fn a_long_segment_is_cut_and_keeps_its_flags_at_the_ends() {
        let payload = vec![7; 2 * SEGMENT_LEN_MAX + 1];
        let pieces: Vec<(u32, u8, u16, usize)> = segments(&segment(&payload))
            .map(|piece| match piece.header.transport {
                Transport::Tcp(TcpSegment { sequence, flags, .. }) => {
                    (sequence, flags, piece.ip_id, piece.payload.len())
                }
                _ => unreachable!("a segment stays one"),
            })
            .collect();
        let expected = [(u32::MAX, 0x02, u16::MAX, 1460), (1459, 0, 0, 1460), (2919, 0x09, 1, 1)];
        assert_eq!(pieces, expected);
        assert_eq!(segments(&segment(&[])).collect::<Vec<_>>(), [segment(&[])]);
    }

    #[test]
    fn unknown_interfaces_and_oversized_datagrams_are_errors() {
        let mut capture = CaptureWriter::new(Vec::new(), 0).expect("writing to memory cannot fail");
        let unknown = CaptureInterface(0);
        let error =
            capture.frame(unknown, SimTime::ZERO, &datagram(b"x")).expect_err("no interface");
        assert_eq!(error.to_string(), "interface 0 was never added to this capture");
        let lan = capture.interface("lan").expect("writing to memory cannot fail");
        let long = vec![0; DATAGRAM_LEN_MAX + 1];
        let error = capture.frame(lan, SimTime::ZERO, &datagram(&long)).expect_err("too long");
        assert_eq!(
            error.to_string(),
            "a datagram of 65508 bytes exceeds the IPv4 limit of 65507 bytes"
        );
        assert!(capture.frame(lan, SimTime::ZERO, &datagram(&long[1..])).is_ok());
    }

    #[test]
    fn a_failed_write_is_an_error() {
        let error = CaptureWriter::new(&mut [0u8; 0][..], 0).err().expect("nothing fits");
        assert!(matches!(error, CaptureError::Write(e) if e.kind() == io::ErrorKind::WriteZero));
    }
}
