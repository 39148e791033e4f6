//! Packets: a slab of 128-byte slots, reused last in, first out.
//!
//! A slot holds headers, place and the first bytes of the payload; a name service message fits whole. A
//! longer payload lies in a spill buffer, reused the same way. In steady state nothing is allocated.

use super::stream::TcpSegment;
use super::topology::InterfaceId;
use std::cell::Cell;
use std::net::{Ipv4Addr, SocketAddrV4};
use winstorm_base::{hash_bytes, prefetch, reserve_in_large_pages};

/// The longest payload: what an Ethernet frame holds besides IPv4 and UDP headers. Fragments are not
/// simulated; no NetBIOS name service message needs them (RFC 1002 4.2.1.1 stops at 576 bytes).
pub const PAYLOAD_MAX: usize = 1472;

/// The time to live NT 4.0 and later put in a packet (`DefaultTTL`; NT 3.5x used 32).
pub const TTL_DEFAULT: u8 = 128;

/// Payload bytes a slot holds itself: enough for a 68-byte registration.
pub(super) const INLINE: usize = 72;

/// A packet inside the network. Valid until released.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct PacketHandle(pub u32);

/// What is above IPv4.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Transport {
    /// A datagram.
    Udp,
    /// A segment of a stream.
    Tcp(TcpSegment),
}

/// IPv4 and transport header as values.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct PacketHeader {
    /// From.
    pub source: SocketAddrV4,
    /// To. 255.255.255.255 and the subnet's own broadcast address reach all of the sender's subnet.
    pub destination: SocketAddrV4,
    /// Routers it may still pass.
    pub ttl: u8,
    /// Datagram or segment.
    pub transport: Transport,
}

/// A packet as the world sees it.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct PacketView<'a> {
    /// Its headers.
    pub header: PacketHeader,
    /// Its bytes above UDP or TCP.
    pub payload: &'a [u8],
    /// The interface that sent it.
    pub from: InterfaceId,
}

impl PacketHeader {
    /// A datagram's header.
    pub const fn udp(source: SocketAddrV4, destination: SocketAddrV4) -> PacketHeader {
        PacketHeader { source, destination, ttl: TTL_DEFAULT, transport: Transport::Udp }
    }

    /// A segment's header.
    pub const fn tcp(
        source: SocketAddrV4,
        destination: SocketAddrV4,
        segment: TcpSegment,
    ) -> PacketHeader {
        PacketHeader { source, destination, ttl: TTL_DEFAULT, transport: Transport::Tcp(segment) }
    }

    /// Whether this is the port of its service: the lower of its two.
    pub fn has_port(&self, port: u16) -> bool {
        self.source.port().min(self.destination.port()) == port
    }

    /// Bytes of IPv4 and UDP or TCP headers, without options.
    pub const fn header_bytes(&self) -> usize {
        match self.transport {
            Transport::Udp => 28,
            Transport::Tcp(_) => 40,
        }
    }
}

/// Where a packet on a medium is going; `target` is the index of that.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
pub(super) enum Going {
    /// The slot is free.
    #[default]
    Nowhere,
    Interface,
    Router,
    /// To all of a subnet.
    Subnet,
    /// The same, already forwarded by a router.
    SubnetRelayed,
    /// To a router, which shall forward it as a broadcast.
    Relay,
}

/// One slot. The first cache line holds all that forwarding needs.
#[derive(Clone, Debug, Default)]
#[repr(C, align(64))]
pub(super) struct PacketSlot {
    source: u32,
    pub(super) destination: u32,
    source_port: u16,
    destination_port: u16,
    length: u16,
    pub(super) ttl: u8,
    pub(super) going: Going,
    /// Index of what it is going to.
    pub(super) target: u32,
    /// The medium it is on, and that medium's epoch when it was sent.
    pub(super) medium: u32,
    pub(super) epoch: u32,
    /// The subnet of the destination.
    pub(super) subnet: u32,
    pub(super) from: InterfaceId,
    /// Spill buffer plus one, zero for none.
    spill: u32,
    segment: Option<TcpSegment>,
    /// In words, with zeros behind the payload.
    inline: [[u8; 8]; INLINE / 8],
}

const _: () = assert!(size_of::<PacketSlot>() == 128);

impl PacketSlot {
    /// IPv4 length of the packet in bytes.
    #[inline]
    pub(super) fn wire_bytes(&self) -> u32 {
        u32::from(self.length) + if self.segment.is_some() { 40 } else { 28 }
    }

    /// A hash of the headers. Its products do not wait for each other.
    #[inline(always)]
    fn hash_headers(&self) -> u64 {
        let addresses = u64::from(self.source) << 32 | u64::from(self.destination);
        let ports = u64::from(self.source_port) << 48 | u64::from(self.destination_port) << 32;
        let (mut rest, mut tcp) = (u64::from(self.ttl) << 16 | u64::from(self.length), 0);
        if let Some(s) = self.segment {
            rest |= 1 << 31;
            tcp = u64::from(s.sequence) << 32 | u64::from(s.acknowledgement);
            tcp ^= (u64::from(s.window) << 8 | u64::from(s.flags)).rotate_left(40);
        }
        addresses.wrapping_mul(0xA076_1D64_78BD_642F)
            ^ (ports | rest).wrapping_mul(0xE703_7ED1_A0B4_28DB).rotate_left(21)
            ^ tcp.wrapping_mul(0x8EBC_6AF0_9C88_C6E3).rotate_left(42)
    }

    /// A hash of the payload that it holds itself. Each 16 bytes are multiplied with keys of their place, and
    /// no product waits for another.
    #[inline(always)]
    fn hash_inline(&self) -> u64 {
        const STEP: u64 = 0x9E37_79B9_7F4A_7C15;
        let word = |at: usize| self.inline.get(at).map_or(0, |word| u64::from_le_bytes(*word));
        let mut sum = (u64::from(self.length) + 1).wrapping_mul(STEP);
        let mut key = 0xA076_1D64_78BD_642F_u64;
        for pair in 0..INLINE.div_ceil(16) {
            if 16 * pair < usize::from(self.length) {
                let second = word(2 * pair + 1) ^ key.rotate_left(32) ^ STEP;
                let product = u128::from(word(2 * pair) ^ key) * u128::from(second);
                sum = sum.wrapping_add(product as u64 ^ ((product >> 64) as u64).rotate_left(17));
            }
            key = key.wrapping_add(STEP);
        }
        sum
    }
}

/// All packets.
#[derive(Clone, Default, Debug)]
pub(super) struct Packets {
    slots: Vec<PacketSlot>,
    free: Vec<u32>,
    #[allow(clippy::vec_box, reason = "growing must not copy every buffer")]
    spills: Vec<Box<[u8; PAYLOAD_MAX]>>,
    free_spills: Vec<u32>,
}

impl Packets {
    /// Stores a packet; the payload is at most [`PAYLOAD_MAX`] long.
    #[inline]
    pub(super) fn insert(
        &mut self,
        header: &PacketHeader,
        payload: &[u8],
        from: InterfaceId,
    ) -> u32 {
        let index = self.free.pop().unwrap_or_else(|| self.grow());
        let spill = if payload.len() > INLINE { self.spill(payload) } else { 0 };
        let slot = &mut self.slots[index as usize];
        slot.source = u32::from(*header.source.ip());
        slot.destination = u32::from(*header.destination.ip());
        slot.source_port = header.source.port();
        slot.destination_port = header.destination.port();
        slot.length = payload.len() as u16;
        slot.ttl = header.ttl;
        slot.from = from;
        slot.spill = spill;
        slot.segment = match header.transport {
            Transport::Udp => None,
            Transport::Tcp(segment) => Some(segment),
        };
        if spill == 0 {
            slot.inline = [[0; 8]; INLINE / 8];
            slot.inline.as_flattened_mut()[..payload.len()].copy_from_slice(payload);
        }
        index
    }

    /// A second packet just like this one.
    pub(super) fn duplicate(&mut self, index: u32) -> u32 {
        let copy = self.free.pop().unwrap_or_else(|| self.grow());
        let mut slot = self.slots[index as usize].clone();
        if slot.spill != 0 {
            let bytes = *self.spills[slot.spill as usize - 1];
            slot.spill = self.spill(&bytes[..usize::from(slot.length)]);
        }
        self.slots[copy as usize] = slot;
        copy
    }

    /// Gives the slot back.
    #[inline]
    pub(super) fn remove(&mut self, index: u32) {
        let slot = &mut self.slots[index as usize];
        assert!(slot.going != Going::Nowhere, "packet {index} released twice");
        slot.going = Going::Nowhere;
        if slot.spill != 0 {
            self.free_spills.push(slot.spill - 1);
        }
        self.free.push(index);
    }

    /// Touches both cache lines of a slot.
    #[inline(always)]
    pub(super) fn prefetch(&self, index: u32) {
        if let Some(slot) = self.slots.get(index as usize) {
            prefetch(slot);
            prefetch(&slot.inline[1]);
        }
    }

    #[inline]
    pub(super) fn slot(&self, index: u32) -> &PacketSlot {
        &self.slots[index as usize]
    }

    #[inline]
    pub(super) fn slot_mut(&mut self, index: u32) -> &mut PacketSlot {
        &mut self.slots[index as usize]
    }

    #[inline]
    pub(super) fn header(&self, index: u32) -> PacketHeader {
        let slot = &self.slots[index as usize];
        PacketHeader {
            source: SocketAddrV4::new(Ipv4Addr::from(slot.source), slot.source_port),
            destination: SocketAddrV4::new(Ipv4Addr::from(slot.destination), slot.destination_port),
            ttl: slot.ttl,
            transport: slot.segment.map_or(Transport::Udp, Transport::Tcp),
        }
    }

    #[inline]
    pub(super) fn payload(&self, index: u32) -> &[u8] {
        let slot = &self.slots[index as usize];
        let length = usize::from(slot.length);
        match slot.spill {
            0 => &slot.inline.as_flattened()[..length],
            spill => &self.spills[spill as usize - 1][..length],
        }
    }

    /// A hash of headers and payload, for the digest.
    #[inline(always)]
    pub(super) fn content(&self, index: u32) -> u64 {
        let slot = &self.slots[index as usize];
        slot.hash_headers().wrapping_add(match slot.spill {
            0 => slot.hash_inline(),
            _ => hash_bytes(self.payload(index)),
        })
    }

    /// Packets in the network now.
    pub(super) fn live(&self) -> usize {
        self.slots.len() - self.free.len()
    }

    /// Bytes all slots and spill buffers occupy.
    pub(super) fn bytes(&self) -> usize {
        self.slots.capacity() * size_of::<PacketSlot>()
            + (self.free.capacity() + self.free_spills.capacity()) * size_of::<u32>()
            + self.spills.len() * PAYLOAD_MAX
    }

    #[cold]
    fn grow(&mut self) -> u32 {
        let index = self.slots.len() as u32;
        assert!(index < 1 << 30, "more than 2^30 packets in flight");
        if self.slots.len() == self.slots.capacity() {
            reserve_in_large_pages(&mut self.slots, (index as usize).max(4));
        }
        self.slots.push(PacketSlot::default());
        index
    }

    fn spill(&mut self, payload: &[u8]) -> u32 {
        let index = self.free_spills.pop().unwrap_or_else(|| {
            self.spills.push(Box::new([0; PAYLOAD_MAX]));
            self.spills.len() as u32 - 1
        });
        self.spills[index as usize][..payload.len()].copy_from_slice(payload);
        index + 1
    }
}

/// The packets that were last announced as upcoming; at first, slot zero. In cells, because a hint is given
/// through a shared reference.
#[derive(Default, Debug)]
pub(super) struct Announced {
    last: [Cell<u32>; 16],
    count: Cell<usize>,
}

impl Announced {
    /// Notes a packet, and returns those of 6 and 11 announcements ago: the event loop announces 16 events
    /// ahead, which leaves each of three dependent reads a third of the time.
    #[inline(always)]
    pub(super) fn shift(&self, index: u32) -> [u32; 2] {
        let count = self.count.replace(self.count.get().wrapping_add(1));
        let ago = |turns: usize| &self.last[count.wrapping_sub(turns) % self.last.len()];
        ago(0).set(index);
        [ago(6).get(), ago(11).get()]
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn header() -> PacketHeader {
        let at = |port| SocketAddrV4::new(Ipv4Addr::new(10, 0, 0, port as u8), port);
        let segment = TcpSegment { sequence: 1, acknowledgement: 2, flags: 3, window: 4 };
        PacketHeader::tcp(at(1), at(2), segment)
    }

    #[test]
    fn headers_and_payloads_of_every_length_come_back() {
        let mut packets = Packets::default();
        for length in [0, 1, INLINE, INLINE + 1, 576, PAYLOAD_MAX] {
            let payload: Vec<u8> = (0..length).map(|i| i as u8).collect();
            let index = packets.insert(&header(), &payload, InterfaceId(9));
            packets.slot_mut(index).going = Going::Interface;
            let copy = packets.duplicate(index);
            packets.remove(index);
            assert_eq!(packets.payload(copy), payload);
            assert_eq!(packets.header(copy), header());
            packets.remove(copy);
        }
        assert_eq!(packets.live(), 0);
        assert_eq!((packets.slots.len(), packets.spills.len()), (2, 2), "slots are reused");
    }

    #[test]
    #[should_panic(expected = "released twice")]
    fn a_packet_is_released_once() {
        let mut packets = Packets::default();
        let index = packets.insert(&header(), b"x", InterfaceId(0));
        packets.slot_mut(index).going = Going::Interface;
        packets.remove(index);
        packets.remove(index);
    }
}
