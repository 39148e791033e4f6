//! A UDP datagram or TCP segment as a capture file or a recording holds it.

use std::borrow::Cow;
use std::net::SocketAddrV4;
use winstorm_base::WallTime;

/// A captured UDP datagram or TCP segment.
#[derive(Clone, Debug)]
pub struct SniffedPacket<'a> {
    /// The packet's 1-based position in the file, as in Wireshark.
    pub number: u64,
    /// The capture time, by the capturing host's clock.
    pub time: WallTime,
    /// A hash of the VLAN tags and the sender's hardware address, or 0 if the link type has
    /// neither.
    pub station: u64,
    /// Whether the frame was a link-layer broadcast.
    pub is_link_broadcast: bool,
    /// The identification field of the IP header.
    pub ip_id: u16,
    /// The source address and port.
    pub from: SocketAddrV4,
    /// The destination address and port.
    pub to: SocketAddrV4,
    /// The sequence number and SYN flag of a TCP segment. `None` for UDP.
    pub tcp: Option<(u32, bool)>,
    /// Whether the capture truncated the packet.
    pub is_truncated: bool,
    /// The bytes after the UDP or TCP header.
    pub payload: Cow<'a, [u8]>,
}

impl<'a> SniffedPacket<'a> {
    /// Creates a datagram whose link and IP headers are not available.
    pub fn datagram(
        number: u64,
        time: WallTime,
        from: SocketAddrV4,
        to: SocketAddrV4,
        payload: &'a [u8],
    ) -> Self {
        let (ip_id, payload) = (number as u16, payload.into());
        SniffedPacket {
            number,
            time,
            station: 0,
            is_link_broadcast: false,
            ip_id,
            from,
            to,
            tcp: None,
            is_truncated: false,
            payload,
        }
    }

    /// Returns `true` if `port` is the source or the destination port.
    pub fn has_port(&self, port: u16) -> bool {
        self.from.port() == port || self.to.port() == port
    }
}
