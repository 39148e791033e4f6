//! Extracts the UDP or TCP payload from an IPv4 frame.
//!
//! Checksums are ignored, because those of the capturing host are often wrong.

use etherparse::{EtherType, IpNumber, LaxNetSlice, LaxSlicedPacket, TransportSlice};
use pcap_file::DataLink;
use std::net::SocketAddrV4;
use winstorm_base::{WallTime, hash_bytes};
use winstorm_wire::SniffedPacket;

pub(super) const DNS_PORT: u16 = winstorm_dns::PORT;
/// `LINKTYPE_LINUX_SLL2`, which `tcpdump -i any` writes and the library does not name.
const COOKED_2: u32 = 276;

/// The reason why a possibly relevant frame was skipped.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum FrameSkipReason {
    /// The link type, numbered as at tcpdump.org, is not supported.
    Link(u16),
    /// The frame ends before its port numbers.
    Headless,
    /// The frame is a fragment of a UDP datagram.
    Fragment,
    /// The frame carries DNS over TCP or IPv6. Only DNS over UDP and IPv4 is supported.
    OtherDns,
}

/// Parses a frame. Returns `Ok(None)` for a frame of another protocol.
pub(super) fn read_frame<'a>(
    number: u64,
    time: WallTime,
    link: DataLink,
    frame: &'a [u8],
) -> Result<Option<SniffedPacket<'a>>, FrameSkipReason> {
    let sliced = slice(link, frame)?;
    let (from, to, tcp, payload) = match &sliced.transport {
        Some(TransportSlice::Udp(udp)) => {
            (udp.source_port(), udp.destination_port(), None, udp.payload())
        }
        Some(TransportSlice::Tcp(tcp)) => {
            let place = Some((tcp.sequence_number(), tcp.syn()));
            (tcp.source_port(), tcp.destination_port(), place, tcp.payload())
        }
        _ if sliced.stop_err.is_some() => return Err(FrameSkipReason::Headless),
        _ if sliced
            .ip_payload()
            .is_some_and(|ip| ip.fragmented && ip.ip_number == IpNumber::UDP) =>
        {
            return Err(FrameSkipReason::Fragment);
        }
        _ => return Ok(None),
    };
    let is_dns = from == DNS_PORT || to == DNS_PORT;
    let ip = match &sliced.net {
        Some(LaxNetSlice::Ipv4(ip)) if !is_dns || tcp.is_none() => ip,
        _ if is_dns => return Err(FrameSkipReason::OtherDns),
        _ => return Ok(None),
    };
    let ethernet = frame.first_chunk::<12>().filter(|_| link == DataLink::ETHERNET);
    let tags = sliced.vlan_ids().iter().fold(0, |tags, id| tags << 12 | u64::from(id.value()));
    Ok(Some(SniffedPacket {
        number,
        time,
        station: ethernet.map_or(0, |addresses| hash_bytes(&addresses[6..])) ^ tags,
        is_link_broadcast: ethernet.is_some_and(|addresses| addresses[..6] == [0xFF; 6]),
        ip_id: ip.header().identification(),
        from: SocketAddrV4::new(ip.header().source_addr(), from),
        to: SocketAddrV4::new(ip.header().destination_addr(), to),
        tcp,
        is_truncated: ip.payload().incomplete,
        payload: payload.into(),
    }))
}

fn slice(link: DataLink, frame: &[u8]) -> Result<LaxSlicedPacket<'_>, FrameSkipReason> {
    let cooked = |type_at: usize, length: usize| {
        let (header, rest) = frame.split_at_checked(length)?;
        let kind = EtherType(u16::from_be_bytes([header[type_at], header[type_at + 1]]));
        Some(LaxSlicedPacket::from_ether_type(kind, rest))
    };
    let bare = |at: usize| LaxSlicedPacket::from_ip(frame.get(at..)?).ok();
    let sliced = match link {
        DataLink::ETHERNET => LaxSlicedPacket::from_ethernet(frame).ok(),
        DataLink::LINUX_SLL => cooked(14, 16),
        DataLink::RAW | DataLink::IPV4 => bare(0),
        DataLink::NULL | DataLink::LOOP => bare(4),
        other if u32::from(other) == COOKED_2 => cooked(0, 20),
        other => return Err(FrameSkipReason::Link(u32::from(other) as u16)),
    };
    sliced.ok_or(FrameSkipReason::Headless)
}
