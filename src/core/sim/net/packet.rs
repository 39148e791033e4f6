//! Packet storage: a slab of 128-byte slots that are reused in LIFO order.
//!
//! A slot holds the headers, the packet's location and a short payload; a name service message fits
//! entirely. Longer payloads go into spill buffers, which are reused in the same way. Nothing is
//! allocated in the steady state.

use super::topology::InterfaceId;
use std::cell::Cell;
use std::net::{Ipv4Addr, SocketAddrV4};
use winstorm_base::{hash_bytes, prefetch, reserve_in_large_pages};

/// Maximum payload in bytes: what an Ethernet frame holds after the IPv4 and UDP headers.
///
/// IP fragmentation is not simulated; no NetBIOS name service message needs it (RFC 1002 4.2.1.1
/// sets a limit of 576 bytes).
pub const PAYLOAD_MAX: usize = winstorm_wire::UDP_PAYLOAD_MAX;

/// The default time to live of NT 4.0 and later (`DefaultTTL`; NT 3.5x used 32).
pub const TTL_DEFAULT: u8 = 128;

/// The maximum number of payload bytes that a packet slot stores directly, without a separate
/// buffer. A 68-byte name registration fits.
pub(super) const INLINE: usize = 72;

/// A handle to a packet in the network, valid until the packet is released.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct PacketHandle(pub u32);

/// The transport protocol of a packet.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
pub enum Transport {
    /// A UDP datagram.
    #[default]
    Udp,
    /// A TCP segment, with its header fields.
    Tcp(TcpSegment),
    /// An ICMP error that a TCP segment could not be delivered (RFC 792). The packet's source is the
    /// destination of that segment.
    HostUnreachable {
        /// The address of the router or host that reports the error.
        reporter: Ipv4Addr,
        /// The sequence number of the segment.
        sequence: u32,
    },
}

/// A TCP header without ports and options.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct TcpSegment {
    /// The sequence number of the segment's first byte.
    pub sequence: u32,
    /// The next byte expected, if [`TcpSegment::ACK`] is set.
    pub acknowledgement: u32,
    /// The control bits: a combination of FIN, SYN, RST, PSH and ACK.
    pub flags: u8,
    /// The receive window: the number of bytes that the segment's sender can accept.
    pub window: u16,
}

impl TcpSegment {
    /// The flag that marks the end of the sender's data.
    pub const FIN: u8 = 0x01;
    /// The flag that opens a stream.
    pub const SYN: u8 = 0x02;
    /// The flag that resets a stream.
    pub const RST: u8 = 0x04;
    /// The flag that asks the receiver to pass on buffered data.
    pub const PSH: u8 = 0x08;
    /// The flag that marks the acknowledgement number as valid.
    pub const ACK: u8 = 0x10;

    /// Returns `true` if `flag` is set.
    pub const fn has(&self, flag: u8) -> bool {
        self.flags & flag != 0
    }
}

impl Transport {
    /// Returns the size in bytes of the IPv4 header and of this protocol's header, without options.
    #[inline]
    const fn header_bytes(self) -> u32 {
        match self {
            Transport::Udp => 28,
            Transport::Tcp(_) => 40,
            // The error quotes the segment's IPv4 and TCP headers.
            Transport::HostUnreachable { .. } => 68,
        }
    }
}

/// The IPv4 and transport header fields of a packet.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct PacketHeader {
    /// The source address and port.
    pub source: SocketAddrV4,
    /// The destination address and port. Both 255.255.255.255 and the subnet's broadcast address
    /// reach the sender's whole subnet.
    pub destination: SocketAddrV4,
    /// The time to live, which each router decrements.
    pub ttl: u8,
    /// The protocol within the IPv4 packet.
    pub transport: Transport,
}

/// A borrowed view of a delivered packet.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct PacketView<'a> {
    /// The IPv4 and transport header fields.
    pub header: PacketHeader,
    /// The UDP or TCP payload.
    pub payload: &'a [u8],
}

impl PacketHeader {
    /// Creates the header of a UDP datagram with the default time to live.
    pub const fn udp(source: SocketAddrV4, destination: SocketAddrV4) -> PacketHeader {
        PacketHeader { source, destination, ttl: TTL_DEFAULT, transport: Transport::Udp }
    }

    /// Creates the header of a TCP segment with the default time to live.
    pub const fn tcp(
        source: SocketAddrV4,
        destination: SocketAddrV4,
        segment: TcpSegment,
    ) -> PacketHeader {
        PacketHeader { source, destination, ttl: TTL_DEFAULT, transport: Transport::Tcp(segment) }
    }

    /// Returns `true` if `port` is the packet's service port, taken to be the lower of its source
    /// and destination ports.
    pub fn has_port(&self, port: u16) -> bool {
        self.source.port().min(self.destination.port()) == port
    }

    /// Returns the size in bytes of the IPv4 header and the UDP or TCP header, without options.
    pub const fn header_bytes(&self) -> usize {
        self.transport.header_bytes() as usize
    }
}

/// The kind of receiver at the end of a packet's current hop. The slot's `target` field holds the
/// receiver's index.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
pub(super) enum HopTarget {
    /// The slot is free.
    #[default]
    Nowhere,
    Interface,
    Router,
    /// A broadcast to all hosts on a subnet.
    Subnet,
    /// A broadcast to all hosts on a subnet, which a router has forwarded from another subnet. Such
    /// a broadcast is not forwarded again.
    SubnetRelayed,
    /// A router that is to forward the packet as a broadcast.
    Relay,
    /// A copy of a broadcast for a single host, which a fault on that host has delayed or
    /// duplicated.
    Listener,
}

/// The storage for one packet. The first cache line holds everything needed for forwarding.
#[derive(Clone, Debug, Default)]
#[repr(C, align(64))]
pub(super) struct PacketSlot {
    source: u32,
    pub(super) destination: u32,
    source_port: u16,
    destination_port: u16,
    length: u16,
    pub(super) ttl: u8,
    pub(super) target_kind: HopTarget,
    /// The index of the interface, router or subnet at the end of the current hop.
    pub(super) target: u32,
    /// The index of the medium that carries the packet.
    pub(super) medium: u32,
    /// The value of the medium's outage counter when the packet was put on the medium. If the
    /// counter has changed by the time of arrival, the medium went down and the packet is lost.
    pub(super) epoch: u32,
    /// The subnet of the destination.
    pub(super) subnet: u32,
    pub(super) from: InterfaceId,
    /// The index plus one of the separate buffer that holds a long payload, or zero if the payload
    /// is stored in `inline`.
    spill: u32,
    transport: Transport,
    /// The inline payload as 8-byte words, padded with zeros.
    inline: [[u8; 8]; INLINE / 8],
}

const _: () = assert!(size_of::<PacketSlot>() == 128);

impl PacketSlot {
    /// Returns the IPv4 total length of the packet in bytes.
    #[inline]
    pub(super) fn wire_bytes(&self) -> u32 {
        u32::from(self.length) + self.transport.header_bytes()
    }

    /// Hashes the headers. The multiplications are independent, so the CPU can overlap them.
    #[inline(always)]
    fn hash_headers(&self) -> u64 {
        let addresses = u64::from(self.source) << 32 | u64::from(self.destination);
        let ports = u64::from(self.source_port) << 48 | u64::from(self.destination_port) << 32;
        let mut rest = u64::from(self.ttl) << 16 | u64::from(self.length);
        let mut tcp = 0;
        if let Transport::Tcp(s) = self.transport {
            rest |= 1 << 31;
            tcp = u64::from(s.sequence) << 32 | u64::from(s.acknowledgement);
            tcp ^= (u64::from(s.window) << 8 | u64::from(s.flags)).rotate_left(40);
        }
        addresses.wrapping_mul(0xA076_1D64_78BD_642F)
            ^ (ports | rest).wrapping_mul(0xE703_7ED1_A0B4_28DB).rotate_left(21)
            ^ tcp.wrapping_mul(0x8EBC_6AF0_9C88_C6E3).rotate_left(42)
    }

    /// Hashes the payload that is stored in the slot itself.
    ///
    /// Each 16-byte block is mixed with a key that depends on the block's position, and the results
    /// are added. No block depends on the result for another block.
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

/// The slab that stores all packets.
#[derive(Clone, Default, Debug)]
pub(super) struct Packets {
    slots: Vec<PacketSlot>,
    free: Vec<u32>,
    #[allow(clippy::vec_box, reason = "growing must not copy every buffer")]
    spills: Vec<Box<[u8; PAYLOAD_MAX]>>,
    free_spills: Vec<u32>,
}

impl Packets {
    /// Stores a packet and returns its slot index. The payload must not exceed [`PAYLOAD_MAX`].
    #[inline(always)]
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
        slot.transport = header.transport;
        if spill == 0 {
            slot.inline = [[0; 8]; INLINE / 8];
            slot.inline.as_flattened_mut()[..payload.len()].copy_from_slice(payload);
        }
        index
    }

    /// Copies a packet and returns the slot index of the copy.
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

    /// Frees the packet in slot `index`, including the separate buffer of a long payload.
    #[inline]
    pub(super) fn remove(&mut self, index: u32) {
        let slot = &mut self.slots[index as usize];
        assert!(slot.target_kind != HopTarget::Nowhere, "packet {index} released twice");
        slot.target_kind = HopTarget::Nowhere;
        if slot.spill != 0 {
            self.free_spills.push(slot.spill - 1);
        }
        self.free.push(index);
    }

    /// Prefetches both cache lines of a slot.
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
            transport: slot.transport,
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

    pub(super) fn payload_mut(&mut self, index: u32) -> &mut [u8] {
        let slot = &mut self.slots[index as usize];
        let length = usize::from(slot.length);
        match slot.spill {
            0 => &mut slot.inline.as_flattened_mut()[..length],
            spill => &mut self.spills[spill as usize - 1][..length],
        }
    }

    /// Copies the payload to the start of `buffer`, and returns that part of the buffer.
    #[inline]
    pub(super) fn copy_payload<'a>(
        &self,
        index: u32,
        buffer: &'a mut [u8; PAYLOAD_MAX],
    ) -> &'a [u8] {
        let slot = &self.slots[index as usize];
        let length = usize::from(slot.length);
        match slot.spill {
            // A copy of fixed length needs no function call.
            0 => buffer[..INLINE].copy_from_slice(slot.inline.as_flattened()),
            spill => buffer[..length].copy_from_slice(&self.spills[spill as usize - 1][..length]),
        }
        &buffer[..length]
    }

    /// Returns a hash of the headers and payload for the run's digest.
    #[inline(always)]
    pub(super) fn content_hash(&self, index: u32) -> u64 {
        let slot = &self.slots[index as usize];
        slot.hash_headers().wrapping_add(match slot.spill {
            0 => slot.hash_inline(),
            _ => hash_bytes(self.payload(index)),
        })
    }

    /// Returns the number of packets currently stored.
    pub(super) fn live(&self) -> usize {
        self.slots.len() - self.free.len()
    }

    /// Returns the memory used by slots and spill buffers, in bytes.
    pub(super) fn memory_bytes(&self) -> usize {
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

/// A ring buffer with the slot indices of the most recently prefetched packets. Every entry is
/// initially zero.
///
/// The entries are `Cell`s because prefetching has only a shared reference to the network.
#[derive(Clone, Default, Debug)]
pub(super) struct PrefetchHistory {
    last: [Cell<u32>; 16],
    count: Cell<usize>,
}

impl PrefetchHistory {
    /// Records a newly prefetched packet slot, and returns the slots recorded 6 and 11 calls
    /// earlier.
    ///
    /// Delivering a packet reads the packet, then its address entry, then its interface.
    /// Prefetching begins 16 events ahead, so these distances give each of the three reads about a
    /// third of that time.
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
    fn headers_and_payloads_of_every_length_round_trip() {
        let mut packets = Packets::default();
        for length in [0, 1, INLINE, INLINE + 1, 576, PAYLOAD_MAX] {
            let payload: Vec<u8> = (0..length).map(|i| i as u8).collect();
            let index = packets.insert(&header(), &payload, InterfaceId(9));
            packets.slot_mut(index).target_kind = HopTarget::Interface;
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
        packets.slot_mut(index).target_kind = HopTarget::Interface;
        packets.remove(index);
        packets.remove(index);
    }
}
