//! Extracts the UDP or TCP payload from a frame, looking through VLAN tags and common tunnels.
//!
//! A frame that cannot be read is reported only if it may carry name resolution traffic, so that
//! ordinary unrelated traffic causes no warning. Checksums are ignored, because those of the
//! capturing host are often wrong.

use super::dns::{LLMNR_PORT, MDNS_PORT};
use etherparse::{EtherType, IpNumber, LaxIpSlice, TcpSlice, UdpSlice};
use pcap_file::DataLink;
use std::net::SocketAddrV4;
use winstorm_base::{WallTime, hash_bytes};
use winstorm_browser::wire::datagram;
use winstorm_dhcp::SERVER_PORT as DHCP_PORT;
use winstorm_netbios::wire::replication;
use winstorm_wire::{SniffedPacket, name_service};

pub(super) const DNS_PORT: u16 = winstorm_dns::PORT;
/// The UDP ports that are analyzed. A packet is classified by the first port in the list that it
/// uses.
///
/// Port 137 must precede port 53, because DNS servers send their WINS queries from port 53
/// (Q160828).
pub(super) const UDP_PORTS: [u16; 6] =
    [name_service::PORT, datagram::PORT, DHCP_PORT, DNS_PORT, LLMNR_PORT, MDNS_PORT];
/// `LINKTYPE_LINUX_SLL2`, which `tcpdump -i any` writes and the library does not name.
const COOKED_2: u32 = 276;
/// The maximum number of nested tags and network headers in a frame.
const DEPTH_MAX: u8 = 16;
/// The number of bytes of an unknown protocol that are searched for an inner IPv4 header.
const SEARCHED_BYTES: usize = 160;

/// The reason why a possibly relevant frame was skipped.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum FrameSkipReason {
    /// The link type, numbered as at tcpdump.org, is not supported.
    Link(u16),
    /// The media type of a Network Monitor frame is not supported.
    Medium(u16),
    /// The frame ends before its port numbers.
    Headless,
    /// The frame is the first fragment of a NetBIOS or DHCP datagram.
    Fragment,
    /// The frame carries name resolution traffic in an unsupported encapsulation.
    Tunnel,
    /// The frame belongs to an encrypted tunnel.
    Encrypted,
    /// The frame carries DNS over TCP, over IPv6 or in fragments.
    OtherDns,
}

/// A packet, `None` for a frame that is irrelevant, or the reason why the frame was skipped.
type FrameResult<'a> = Result<Option<SniffedPacket<'a>>, FrameSkipReason>;

/// Parses a frame. Returns `Ok(None)` for a frame of another protocol.
pub(super) fn read_frame(
    number: u64,
    time: WallTime,
    link: DataLink,
    frame: &[u8],
) -> FrameResult<'_> {
    let mut reader = FrameReader { number, time, station: 0, is_link_broadcast: false, depth: 0 };
    match link {
        DataLink::ETHERNET => reader.ethernet(frame),
        DataLink::LINUX_SLL => reader.network(word(frame, 14)?, after(frame, 16)?),
        DataLink::RAW | DataLink::IPV4 | DataLink::IPV6 => reader.ip(frame),
        DataLink::NULL | DataLink::LOOP => reader.ip(after(frame, 4)?),
        other if u32::from(other) == COOKED_2 => reader.network(word(frame, 0)?, after(frame, 20)?),
        other => Err(FrameSkipReason::Link(u32::from(other) as u16)),
    }
}

/// The state that is carried from the outer headers of a frame to the inner ones.
struct FrameReader {
    number: u64,
    time: WallTime,
    station: u64,
    is_link_broadcast: bool,
    depth: u8,
}

impl FrameReader {
    fn ethernet<'a>(&mut self, frame: &'a [u8]) -> FrameResult<'a> {
        let kind = word(frame, 12)?;
        let payload = after(frame, 14)?;
        self.station = hash_bytes(&frame[6..12]);
        self.is_link_broadcast = frame[..6] == [0xFF; 6];
        match self.network(kind, payload)? {
            // pktmon labels the bare IP packets of some components as Ethernet.
            None if is_relevant_ip(frame) => self.ip(frame),
            packet => Ok(packet),
        }
    }

    /// Reads the payload of the protocol with the EtherType `kind`.
    fn network<'a>(&mut self, kind: u16, bytes: &'a [u8]) -> FrameResult<'a> {
        const BRIDGED_ETHERNET: EtherType = EtherType(0x6558);
        self.depth += 1;
        match EtherType(kind) {
            _ if self.depth > DEPTH_MAX => Err(FrameSkipReason::Tunnel),
            EtherType::IPV4 | EtherType::IPV6 => self.ip(bytes),
            EtherType::VLAN_TAGGED_FRAME
            | EtherType::PROVIDER_BRIDGING
            | EtherType::VLAN_DOUBLE_TAGGED_FRAME => {
                self.station = self.station.rotate_left(12) ^ u64::from(word(bytes, 0)? & 0xFFF);
                self.network(word(bytes, 2)?, after(bytes, 4)?)
            }
            BRIDGED_ETHERNET => self.ethernet(bytes),
            EtherType::MACSEC => Err(FrameSkipReason::Encrypted),
            _ => unknown(bytes),
        }
    }

    fn ip<'a>(&mut self, bytes: &'a [u8]) -> FrameResult<'a> {
        let Ok((ip, None)) = LaxIpSlice::from_slice(bytes) else {
            return Err(FrameSkipReason::Headless);
        };
        let payload = ip.payload().payload;
        match (&ip, ip.payload().ip_number) {
            // The first fragment, which has the port numbers, stands for the whole datagram.
            (LaxIpSlice::Ipv4(ipv4), _) if ipv4.header().fragments_offset().value() > 0 => Ok(None),
            (LaxIpSlice::Ipv6(_), _) if ip.payload().fragmented => unknown(payload),
            (_, IpNumber::UDP | IpNumber::TCP) => self.transport(&ip),
            (_, IpNumber::IPV4 | IpNumber::IPV6) => self.network(EtherType::IPV4.0, payload),
            (_, IpNumber::GRE) => self.gre(payload),
            (_, IpNumber::ENCAPSULATING_SECURITY_PAYLOAD) => Err(FrameSkipReason::Encrypted),
            // An ICMP error quotes a packet without carrying it.
            (_, IpNumber::ICMP | IpNumber::IPV6_ICMP) => Ok(None),
            _ => unknown(payload),
        }
    }

    /// Reads a GRE packet (RFC 2784, RFC 2890), which may carry ERSPAN (draft-foschiano-erspan).
    fn gre<'a>(&mut self, bytes: &'a [u8]) -> FrameResult<'a> {
        const HAS_SEQUENCE: u16 = 0x1000;
        /// The flags for a checksum, a key and a sequence number, each of which adds four bytes.
        const OPTIONAL_FIELDS: u16 = 0x8000 | 0x2000 | HAS_SEQUENCE;
        const ERSPAN_1_OR_2: u16 = 0x88BE;
        const ERSPAN_3: u16 = 0x22EB;
        const PPTP: u16 = 0x880B;
        let flags = word(bytes, 0)?;
        let kind = word(bytes, 2)?;
        let payload = after(bytes, 4 + 4 * (flags & OPTIONAL_FIELDS).count_ones() as usize)?;
        match kind {
            ERSPAN_1_OR_2 if flags & HAS_SEQUENCE == 0 => self.ethernet(payload),
            ERSPAN_1_OR_2 => self.ethernet(after(payload, 8)?),
            ERSPAN_3 => {
                let options = word(payload, 10)?;
                let has_subheader = options & 1 == 1;
                let is_ethernet = options & 0x7C00 == 0;
                let inner = after(payload, if has_subheader { 20 } else { 12 })?;
                if is_ethernet {
                    self.ethernet(inner)
                } else {
                    self.network(EtherType::IPV4.0, inner)
                }
            }
            PPTP => Err(FrameSkipReason::Encrypted),
            _ => self.network(kind, payload),
        }
    }

    fn transport<'a>(&mut self, ip: &LaxIpSlice<'a>) -> FrameResult<'a> {
        let bytes = ip.payload().payload;
        let is_tcp = ip.payload().ip_number == IpNumber::TCP;
        let ports = [word(bytes, 0)?, word(bytes, 2)?];
        let port = analyzed_port(is_tcp, ports);
        let parsed = if is_tcp {
            TcpSlice::from_slice(bytes)
                .ok()
                .map(|tcp| (Some((tcp.sequence_number(), tcp.syn())), tcp.payload()))
        } else {
            UdpSlice::from_slice_lax(bytes).ok().map(|udp| (None, udp.payload()))
        };
        let Some((tcp, payload)) = parsed else {
            return if port.is_some() { Err(FrameSkipReason::Headless) } else { Ok(None) };
        };
        if port.is_none() && !is_tcp {
            // VXLAN (RFC 7348 section 5), on its standard port and on Linux's default port.
            if let (4789 | 8472, [0x08 | 0x88, ..]) = (ports[1], payload) {
                return self.ethernet(after(payload, 8)?);
            } else if ports.iter().any(|port| is_encrypted(*port, payload)) {
                return Err(FrameSkipReason::Encrypted);
            }
            unknown(payload)?;
        }
        let header = match (ip, port) {
            (LaxIpSlice::Ipv4(ipv4), _)
                if !(ip.payload().fragmented || is_tcp && port == Some(DNS_PORT)) =>
            {
                ipv4.header()
            }
            (_, Some(DNS_PORT)) if !payload.is_empty() => return Err(FrameSkipReason::OtherDns),
            (_, None | Some(DNS_PORT | LLMNR_PORT | MDNS_PORT)) => return Ok(None),
            (LaxIpSlice::Ipv4(_), _) => return Err(FrameSkipReason::Fragment),
            (LaxIpSlice::Ipv6(_), _) => return Ok(None),
        };
        Ok(Some(SniffedPacket {
            number: self.number,
            time: self.time,
            station: self.station,
            is_link_broadcast: self.is_link_broadcast,
            ip_id: header.identification(),
            from: SocketAddrV4::new(header.source_addr(), ports[0]),
            to: SocketAddrV4::new(header.destination_addr(), ports[1]),
            tcp,
            is_truncated: ip.payload().incomplete,
            payload: payload.into(),
        }))
    }
}

fn word(bytes: &[u8], at: usize) -> Result<u16, FrameSkipReason> {
    let pair = after(bytes, at)?.first_chunk().ok_or(FrameSkipReason::Headless)?;
    Ok(u16::from_be_bytes(*pair))
}

fn after(bytes: &[u8], length: usize) -> Result<&[u8], FrameSkipReason> {
    bytes.get(length..).ok_or(FrameSkipReason::Headless)
}

/// Returns the port by which a packet between `ports` is classified, if the packet is relevant.
fn analyzed_port(is_tcp: bool, ports: [u16; 2]) -> Option<u16> {
    let analyzed: &[u16] = if is_tcp { &[replication::PORT, DNS_PORT] } else { &UDP_PORTS };
    analyzed.iter().copied().find(|port| ports.contains(port))
}

/// Returns `true` if a datagram on `port` is a data packet of IPsec (RFC 3948 section 2.1),
/// WireGuard or OpenVPN.
fn is_encrypted(port: u16, payload: &[u8]) -> bool {
    match (port, payload) {
        (4500, [0, 0, 0, 0, ..] | [_]) => false,
        (4500, _) | (51820, [4, 0, 0, 0, ..]) => true,
        (1194, [first, ..]) => matches!(first >> 3, 6 | 9),
        _ => false,
    }
}

/// Handles the payload of an unsupported protocol, which is an error only if a relevant IPv4 packet
/// begins somewhere in it. The search detects any unencrypted tunnel, whatever its header.
fn unknown(bytes: &[u8]) -> FrameResult<'static> {
    let mut starts = 0..bytes.len().min(SEARCHED_BYTES);
    if starts.any(|at| is_relevant_ip(&bytes[at..])) {
        Err(FrameSkipReason::Tunnel)
    } else {
        Ok(None)
    }
}

/// Returns `true` if `bytes` begin like an IPv4 packet without options for an analyzed port.
fn is_relevant_ip(bytes: &[u8]) -> bool {
    let Some(&[0x45, _, _, _, _, _, 0 | 0x20 | 0x40, 0, _, protocol @ (6 | 17), .., a, b, c, d]) =
        bytes.first_chunk::<24>()
    else {
        return false;
    };
    analyzed_port(protocol == 6, [[a, b], [c, d]].map(u16::from_be_bytes)).is_some()
}
