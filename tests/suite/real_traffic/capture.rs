//! From a pcap or pcapng file to what UDP and TCP over IPv4 carry in it.
//!
//! Checksums are not looked at: those of the capturing host are often wrong. Ethernet with or without VLAN
//! tags and Linux's cooked header are read; another link is an error.

use etherparse::{EtherType, LaxNetSlice, LaxSlicedPacket, TransportSlice};
use pcap_file::pcap::PcapReader;
use pcap_file::pcapng::blocks::interface_description::InterfaceDescriptionOption;
use pcap_file::pcapng::{Block, PcapNgReader};
use pcap_file::{DataLink, TsResolution};
use std::collections::BTreeMap;
use std::error::Error;
use std::net::SocketAddrV4;
use std::path::Path;
use std::time::Duration;

const PCAPNG_MAGIC: &[u8] = b"\n\r\r\n";

/// A datagram or a segment.
#[derive(Clone, Debug)]
pub struct Captured {
    /// Its place in the file from 1, as Wireshark counts.
    pub number: usize,
    /// Since 1970.
    pub time: Duration,
    pub ip_id: u16,
    pub from: SocketAddrV4,
    pub to: SocketAddrV4,
    /// Of TCP: the sequence number, and SYN.
    pub tcp: Option<(u32, bool)>,
    /// Whether the capture has less of it than the wire had.
    pub is_cut: bool,
    pub payload: Vec<u8>,
}

/// One direction of a connection.
#[derive(Default)]
pub struct Flow {
    /// The sequence number of its first byte.
    first: Option<u32>,
    given: usize,
    /// Segments behind a gap, by their place in the stream.
    early: BTreeMap<usize, Vec<u8>>,
}

type Frames = Vec<(Duration, DataLink, Vec<u8>)>;

/// Everything of a file, in its order.
pub fn read(path: &Path) -> Result<Vec<Captured>, Box<dyn Error>> {
    let file = std::fs::read(path)?;
    let frames = if file.starts_with(PCAPNG_MAGIC) { pcapng(&file)? } else { pcap(&file)? };
    let mut all = Vec::new();
    for (number, (time, link, bytes)) in (1..).zip(frames) {
        let sliced = match link {
            DataLink::ETHERNET => LaxSlicedPacket::from_ethernet(&bytes).ok(),
            DataLink::LINUX_SLL => bytes.split_first_chunk::<16>().map(|(&[.., a, b], rest)| {
                LaxSlicedPacket::from_ether_type(EtherType(u16::from_be_bytes([a, b])), rest)
            }),
            other => return Err(format!("packet {number}: {other:?} is not read").into()),
        };
        all.extend(sliced.and_then(|sliced| carried(number, time, sliced)));
    }
    Ok(all)
}

impl Captured {
    pub fn has_port(&self, port: u16) -> bool {
        self.from.port() == port || self.to.port() == port
    }
}

impl Flow {
    /// The bytes with which the stream goes on after this segment: each once, and in order.
    pub fn add(&mut self, (sequence, syn): (u32, bool), payload: &[u8]) -> Vec<u8> {
        let sequence = sequence.wrapping_add(syn.into());
        if syn && self.first != Some(sequence) {
            *self = Flow::default();
        }
        let at = sequence.wrapping_sub(*self.first.get_or_insert(sequence)) as usize;
        if payload.len() > self.early.get(&at).map_or(0, Vec::len) {
            self.early.insert(at, payload.to_vec());
        }
        let mut next = Vec::new();
        while let Some(entry) = self.early.first_entry().filter(|entry| *entry.key() <= self.given)
        {
            let (at, bytes) = entry.remove_entry();
            next.extend(bytes.iter().skip(self.given - at));
            self.given = self.given.max(at + bytes.len());
        }
        next
    }

    pub fn has_gap(&self) -> bool {
        !self.early.is_empty()
    }
}

fn pcap(file: &[u8]) -> Result<Frames, Box<dyn Error>> {
    let (mut reader, mut frames) = (PcapReader::new(file)?, Vec::new());
    let header = reader.header();
    let tick = if header.ts_resolution == TsResolution::NanoSecond { 1 } else { 1000 };
    // Raw, since the library refuses packets that were cut: findings/pcap-file-misreads-plain-captures.sh.
    while let Some(packet) = reader.next_raw_packet().transpose()? {
        let time = Duration::new(packet.ts_sec.into(), packet.ts_frac.saturating_mul(tick));
        frames.push((time, header.datalink, packet.data.into_owned()));
    }
    Ok(frames)
}

fn pcapng(file: &[u8]) -> Result<Frames, Box<dyn Error>> {
    let (mut reader, mut frames) = (PcapNgReader::new(file)?, Vec::new());
    while let Some(block) = reader.next_block().transpose()? {
        let Block::EnhancedPacket(packet) = block.into_owned() else { continue };
        let interface = reader.packet_interface(&packet).ok_or("a packet of no interface")?;
        // The library takes all ticks for nanoseconds: see the same finding.
        let digits = interface.options.iter().find_map(|option| match option {
            InterfaceDescriptionOption::IfTsResol(digits) => Some(u32::from(*digits)),
            _ => None,
        });
        let lacking = 9u32.checked_sub(digits.unwrap_or(6)).ok_or("times in an unusual unit")?;
        let time = packet.timestamp.saturating_mul(10u32.pow(lacking));
        frames.push((time, interface.linktype, packet.data.into_owned()));
    }
    Ok(frames)
}

fn carried(number: usize, time: Duration, sliced: LaxSlicedPacket<'_>) -> Option<Captured> {
    let LaxNetSlice::Ipv4(ip) = sliced.net? else { return None };
    let (from, to, tcp, payload) = match sliced.transport? {
        TransportSlice::Udp(udp) => {
            (udp.source_port(), udp.destination_port(), None, udp.payload())
        }
        TransportSlice::Tcp(tcp) => {
            let place = Some((tcp.sequence_number(), tcp.syn()));
            (tcp.source_port(), tcp.destination_port(), place, tcp.payload())
        }
        _ => return None,
    };
    let from = SocketAddrV4::new(ip.header().source_addr(), from);
    let to = SocketAddrV4::new(ip.header().destination_addr(), to);
    let (is_cut, payload) = (ip.payload().incomplete, payload.to_vec());
    Some(Captured {
        number,
        time,
        ip_id: ip.header().identification(),
        from,
        to,
        tcp,
        is_cut,
        payload,
    })
}

#[test]
fn a_stream_is_put_together_from_segments_in_any_order() {
    let mut flow = Flow::default();
    flow.add((u32::MAX - 1, true), b"");
    assert!(flow.add((2, false), b"def").is_empty() && flow.has_gap());
    assert_eq!(flow.add((u32::MAX, false), b"abcd"), b"abcdef");
    assert_eq!(flow.add((4, false), b"fg"), b"g");
    assert!(flow.add((0, false), b"b").is_empty() && !flow.has_gap());
}
