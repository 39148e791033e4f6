//! Presents a recorded server's traffic as a capture at its network adapter would show it, on the
//! standard ports.

use super::input::HostInput;
use super::record::HostOutput;
use std::net::{Ipv4Addr, SocketAddrV4};
use winstorm_base::{SortedMap, WallTime};
use winstorm_netbios::wins::StreamId;
use winstorm_netbios::wire::replication;
use winstorm_wire::{SniffedPacket, name_service};

/// The lowest of the TCP port numbers that are made up for peers. A recording does not store the
/// peers' real TCP ports.
const PEER_PORTS: u16 = 0x8000;

pub(super) struct RecordingTap<'a> {
    each: &'a mut dyn FnMut(&SniffedPacket<'_>),
    server: Ipv4Addr,
    time: WallTime,
    packets: u64,
    /// The state of each open TCP stream, as `(peer address, [next inbound sequence number, next
    /// outbound sequence number])`.
    streams: SortedMap<StreamId, (SocketAddrV4, [u32; 2])>,
}

impl<'a> RecordingTap<'a> {
    pub(crate) fn new(server: Ipv4Addr, each: &'a mut dyn FnMut(&SniffedPacket<'_>)) -> Self {
        RecordingTap { each, server, time: WallTime(0), packets: 0, streams: SortedMap::new() }
    }

    /// Reports what the server received at `time`. Inputs that this build does not know are no packets.
    pub(crate) fn input(&mut self, input: Option<HostInput<'_>>, time: WallTime) {
        self.time = time;
        match input {
            Some(HostInput::Datagram { from, bytes }) => self.packet(from, false, None, bytes),
            Some(HostInput::StreamOpened { stream, peer }) => self.open(stream, peer),
            Some(HostInput::StreamData { stream, bytes }) => self.segment(stream, false, bytes),
            Some(HostInput::StreamClosed { stream, .. }) => self.close(stream),
            _ => {}
        }
    }

    /// Reports what the server sent because of the latest input.
    pub(crate) fn output(&mut self, output: HostOutput<'_>) {
        match output {
            HostOutput::Datagram { to, bytes } => self.packet(to, true, None, bytes),
            HostOutput::Connect { stream, peer } => self.open(stream, peer),
            HostOutput::StreamData { stream, bytes } => self.segment(stream, true, bytes),
            HostOutput::Close { stream } => self.close(stream),
        }
    }

    fn open(&mut self, stream: StreamId, peer: Ipv4Addr) {
        let peer = SocketAddrV4::new(peer, PEER_PORTS | self.packets as u16);
        // Another recording can have the same port. As in TCP, the clock gives the first sequence
        // number, so that its connection is not taken for a retransmission of this one.
        let first = self.time.0 as u32;
        self.streams.insert(stream, (peer, [first.wrapping_add(1); 2]));
        for is_sent in [false, true] {
            self.packet(peer, is_sent, Some((first, true)), &[]);
        }
    }

    fn close(&mut self, stream: StreamId) {
        self.streams.remove(&stream);
    }

    fn segment(&mut self, stream: StreamId, is_sent: bool, bytes: &[u8]) {
        let Some(&mut (peer, ref mut next)) = self.streams.get_mut(&stream) else { return };
        let sequence = next[usize::from(is_sent)];
        next[usize::from(is_sent)] = sequence.wrapping_add(bytes.len() as u32);
        self.packet(peer, is_sent, Some((sequence, false)), bytes);
    }

    /// Reports a packet to or from `peer`. For a TCP segment, `tcp` holds the sequence number and
    /// the SYN flag.
    fn packet(
        &mut self,
        peer: SocketAddrV4,
        is_sent: bool,
        tcp: Option<(u32, bool)>,
        bytes: &[u8],
    ) {
        let own =
            SocketAddrV4::new(self.server, tcp.map_or(name_service::PORT, |_| replication::PORT));
        let (from, to) = if is_sent { (own, peer) } else { (peer, own) };
        self.packets += 1;
        let packet = SniffedPacket::datagram(self.packets, self.time, from, to, bytes);
        (self.each)(&SniffedPacket { tcp, ..packet });
    }
}
