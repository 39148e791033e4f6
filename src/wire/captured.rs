//! A UDP datagram or TCP segment as a capture file or a recording holds it.

use std::borrow::Cow;
use std::net::SocketAddrV4;
use winstorm_base::WallTime;

/// A datagram or a segment.
#[derive(Clone, Debug)]
pub struct Captured<'a> {
    /// Its place in the file from 1, as Wireshark counts.
    pub number: u64,
    /// By the clock of whoever captured.
    pub time: WallTime,
    /// A hash of its VLAN tags and its sender's hardware address; 0 where the link shows none.
    pub station: u64,
    /// Whether the link sent it to everybody.
    pub to_all: bool,
    /// The identification in the IP header.
    pub ip_id: u16,
    /// Its sender.
    pub from: SocketAddrV4,
    /// Its destination.
    pub to: SocketAddrV4,
    /// Of TCP: the sequence number, and SYN.
    pub tcp: Option<(u32, bool)>,
    /// Whether the capture has less of it than the wire had.
    pub is_cut: bool,
    /// What stands behind the UDP or TCP header.
    pub payload: Cow<'a, [u8]>,
}

impl<'a> Captured<'a> {
    /// A datagram that is known without its headers.
    pub fn datagram(
        number: u64,
        time: WallTime,
        from: SocketAddrV4,
        to: SocketAddrV4,
        payload: &'a [u8],
    ) -> Self {
        let (ip_id, payload) = (number as u16, payload.into());
        Captured {
            number,
            time,
            station: 0,
            to_all: false,
            ip_id,
            from,
            to,
            tcp: None,
            is_cut: false,
            payload,
        }
    }

    /// Whether it comes from this port or goes to it.
    pub fn has_port(&self, port: u16) -> bool {
        self.from.port() == port || self.to.port() == port
    }
}
