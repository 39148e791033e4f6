//! Packet sockets (packet(7)), as far as a DHCP server needs them.
//!
//! The simulated network carries datagrams, not frames, and delivers them by port. A packet socket
//! must therefore select one UDP port with its filter. Received datagrams are wrapped in Ethernet,
//! IPv4 and UDP headers here, and sent frames are unwrapped. Any other use ends the run.
//!
//! As with every simulated socket, the process holds only a Unix socket. It needs no privilege, and
//! its frames cannot reach a real interface.

use super::call::{Answer, Call, SUCCESS, refusal, to_bytes, unsupported};
use super::interfaces::Interface;
use super::sockets::{Datagram, Output, Protocol, Socket, SocketId, Sockets};
use crate::host::linux::network::send_datagram;
use crate::host::linux::supervision::Failure;
use etherparse::{LinkSlice, NetSlice, PacketBuilder, SlicedPacket, TransportSlice};
use libc::{
    BPF_ABS, BPF_B, BPF_H, BPF_IND, BPF_JEQ, BPF_JMP, BPF_JSET, BPF_LD, BPF_LDX, BPF_MSH, BPF_RET,
    ETH_HLEN, ETH_P_ALL, ETH_P_IP, PACKET_AUXDATA, SOL_PACKET, SOL_SOCKET,
};
use nix::errno::Errno;
use std::net::{Ipv4Addr, SocketAddrV4};
use winstorm_sim::HostContext;
use winstorm_sim::net::Station;

const BROADCAST: [u8; 6] = [0xFF; 6];
/// The source of every received frame, because the simulated network does not report the last hop.
const UNKNOWN_SENDER: [u8; 6] = [0; 6];
const TIME_TO_LIVE: u8 = 64;

/// The state of a packet socket.
#[derive(Copy, Clone, PartialEq)]
pub(super) struct PacketSocket {
    /// `ETH_P_ALL`, `ETH_P_IP`, or 0 for a socket that only sends.
    ether_type: u16,
    /// The index of the interface to which the socket is bound, or `None` for all interfaces.
    interface: Option<u32>,
    /// The UDP destination port that the filter selects, once a filter is attached.
    port: Option<u16>,
}

/// A UDP datagram that a program has sent in an Ethernet frame.
pub(super) struct Frame {
    receiver: [u8; 6],
    datagram: Datagram,
}

impl PacketSocket {
    /// Creates the state for `socket(AF_PACKET, kind, protocol)`.
    pub(super) fn new(kind: i32, protocol: i32) -> Answer<PacketSocket> {
        if kind != libc::SOCK_RAW {
            return unsupported("opened a packet socket of a type other than SOCK_RAW");
        }
        let ether_type = supported_type(u16::from_be(protocol as u16))?;
        Ok(PacketSocket { ether_type, interface: None, port: None })
    }

    /// Returns the UDP port whose datagrams the socket receives, if any.
    pub(super) fn port(self) -> Option<u16> {
        if self.ether_type == 0 { None } else { self.port }
    }

    /// Returns the `sockaddr_ll` for `getsockname`.
    pub(super) fn name(self, sockets: &Sockets) -> Vec<u8> {
        let interface = self.interface.and_then(|index| sockets.interface(index));
        let hardware = interface.map(|interface| interface.hardware).unwrap_or_default();
        link_address(self.ether_type, self.interface.unwrap_or(0), libc::PACKET_HOST, hardware)
    }

    /// Returns the state after a `bind` to the `sockaddr_ll` in `address`.
    pub(super) fn bound_to(mut self, address: &[u8], sockets: &Sockets) -> Answer<PacketSocket> {
        let Some(&[_, _, high, low, a, b, c, d]) = address.first_chunk() else {
            return Err(Errno::EINVAL.into());
        };
        // A protocol of 0 keeps the one that the socket was created with.
        if [high, low] != [0, 0] {
            self.ether_type = supported_type(u16::from_be_bytes([high, low]))?;
        }
        self.interface = match u32::from_le_bytes([a, b, c, d]) {
            0 => None,
            index if index == Interface::LOOPBACK.index => {
                return unsupported("used a packet socket on the loopback interface");
            }
            index => Some(sockets.interface(index).ok_or(Errno::ENODEV)?.index),
        };
        Ok(self)
    }
}

impl Frame {
    /// Puts the datagram on the simulated network.
    pub(super) fn send(self, cx: &mut HostContext<'_>) {
        let Datagram { from, mut to, interface, payload } = self.datagram;
        // A DHCP server addresses a frame to a client that does not have its IP address yet. The
        // simulated network has no link layer, so such a client receives a broadcast instead.
        let holder = cx.station_at(*to.ip()).map(Station::hardware_address);
        let reaches_holder = interface.is_on_link(*to.ip()) && holder == Some(self.receiver);
        if !reaches_holder && *to.ip() != interface.broadcast() {
            to.set_ip(Ipv4Addr::BROADCAST);
        }
        send_datagram(from, to, &payload, cx);
    }
}

impl Sockets {
    /// Queues a datagram from the network on the packet sockets that select it. Returns whether
    /// there are any.
    pub(super) fn deliver_frame(&mut self, datagram: &Datagram, is_broadcast: bool) -> bool {
        let Datagram { from, to, interface, .. } = *datagram;
        let mut receivers = Vec::new();
        for (id, packet) in self.packet_sockets() {
            let is_on_interface = packet.interface.is_none_or(|index| index == interface.index);
            if is_on_interface && packet.port() == Some(to.port()) {
                receivers.push(id);
            }
        }
        for &id in &receivers {
            let receiver = if is_broadcast { BROADCAST } else { interface.hardware };
            let mut payload = Vec::new();
            PacketBuilder::ethernet2(UNKNOWN_SENDER, receiver)
                .ipv4(from.ip().octets(), to.ip().octets(), TIME_TO_LIVE)
                .udp(from.port(), to.port())
                .write(&mut payload, &datagram.payload)
                .expect("a datagram fits into an IP packet");
            self.enqueue(id, Datagram { from, to, interface, payload });
        }
        !receivers.is_empty()
    }

    /// Sends the Ethernet frame `bytes` on the interface to which `packet` is bound.
    pub(super) fn send_frame(&mut self, packet: PacketSocket, bytes: &[u8]) -> Result<(), Failure> {
        let Some(interface) = packet.interface.and_then(|index| self.interface(index)) else {
            return Err(refusal("sent a frame without choosing an interface"));
        };
        let Ok(SlicedPacket {
            link: Some(LinkSlice::Ethernet2(ethernet)),
            net: Some(NetSlice::Ipv4(ip)),
            transport: Some(TransportSlice::Udp(udp)),
            ..
        }) = SlicedPacket::from_ethernet(bytes)
        else {
            return Err(refusal("sent a frame other than a whole UDP datagram over IPv4"));
        };
        let from = SocketAddrV4::new(ip.header().source_addr(), udp.source_port());
        let to = SocketAddrV4::new(ip.header().destination_addr(), udp.destination_port());
        if i32::from(ethernet.ether_type().0) != ETH_P_IP {
            return Err(refusal("sent a frame with a VLAN or MACsec tag"));
        } else if *from.ip() != interface.address {
            return Err(refusal(&format!("sent a frame from the foreign address {}", from.ip())));
        }
        let datagram = Datagram { from, to, interface, payload: udp.payload().into() };
        self.outputs.push(Output::Frame(Frame { receiver: ethernet.destination(), datagram }));
        Ok(())
    }

    /// Fails if a packet socket would receive all traffic while the program waits.
    pub(super) fn check_filters(&self) -> Result<(), Failure> {
        if self.packet_sockets().any(|(_, packet)| packet.ether_type != 0 && packet.port.is_none())
        {
            return Err(refusal("listened on a packet socket without a filter"));
        }
        Ok(())
    }

    /// Returns the packet sockets that are open.
    pub(super) fn packet_sockets(&self) -> impl Iterator<Item = (SocketId, PacketSocket)> {
        self.all.iter().filter_map(|(&id, socket)| match socket.protocol {
            Protocol::Packet(packet) if socket.end.is_some() => Some((id, packet)),
            _ => None,
        })
    }

    fn interface(&self, index: u32) -> Option<Interface> {
        self.interfaces.iter().find(|interface| interface.index == index).copied()
    }
}

impl Call<'_> {
    /// Applies the part of `setsockopt` that is special to a packet socket.
    pub(super) fn set_packet_option(&mut self, id: SocketId, mut packet: PacketSocket) -> Answer {
        let [_, level, name, value, ..] = self.arguments;
        match (level as i32, name as i32) {
            (SOL_SOCKET, libc::SO_ATTACH_FILTER) => {
                let [count, address] = self.read_words(value)?;
                let length = u64::from(count as u16) * size_of::<libc::sock_filter>() as u64;
                packet.port = filtered_port(&self.read(address, length)?);
                if packet.port.is_none() {
                    return unsupported("attached a packet filter other than that of ISC DHCP");
                }
            }
            (SOL_SOCKET, libc::SO_DETACH_FILTER) => packet.port = None,
            (SOL_SOCKET, _) | (SOL_PACKET, PACKET_AUXDATA) => {}
            (SOL_PACKET, name) => return unsupported(&format!("set the SOL_PACKET option {name}")),
            _ => return Err(Errno::ENOPROTOOPT.into()),
        }
        self.system.sockets.get(id).protocol = Protocol::Packet(packet);
        SUCCESS
    }
}

/// Returns the `sockaddr_ll` that describes the sender of a received frame.
pub(super) fn frame_sender(frame: &[u8], interface: Interface) -> Vec<u8> {
    let is_broadcast = frame.starts_with(&BROADCAST);
    let kind = if is_broadcast { libc::PACKET_BROADCAST } else { libc::PACKET_HOST };
    link_address(ETH_P_IP as u16, interface.index, kind, UNKNOWN_SENDER)
}

/// Returns the `PACKET_AUXDATA` control message for a received frame, if `socket` asks for it.
pub(super) fn auxiliary_data(frame: &[u8], socket: &Socket) -> Option<Vec<u8>> {
    const LENGTH: usize = size_of::<libc::cmsghdr>() + size_of::<libc::tpacket_auxdata>();
    if !socket.is_on(SOL_PACKET, PACKET_AUXDATA) {
        return None;
    }
    let header = to_bytes(&[LENGTH as u64, SOL_PACKET as u64 | (PACKET_AUXDATA as u64) << 32]);
    let length = frame.len() as u32;
    let header_offsets = (ETH_HLEN as u32) << 16;
    let vlan = 0;
    let data = [libc::TP_STATUS_USER, length, length, header_offsets, vlan];
    Some([header, data.map(u32::to_le_bytes).concat()].concat())
}

fn supported_type(ether_type: u16) -> Answer<u16> {
    match ether_type.into() {
        0 | ETH_P_ALL | ETH_P_IP => Ok(ether_type),
        _ => unsupported(&format!("used a packet socket for the EtherType {ether_type:#06x}")),
    }
}

/// Encodes a `sockaddr_ll`.
fn link_address(ether_type: u16, interface: u32, kind: u8, hardware: [u8; 6]) -> Vec<u8> {
    [
        &(libc::AF_PACKET as u16).to_le_bytes()[..],
        &ether_type.to_be_bytes(),
        &interface.to_le_bytes(),
        &libc::ARPHRD_ETHER.to_le_bytes(),
        &[kind, hardware.len() as u8],
        &hardware,
    ]
    .concat()
}

/// Returns the port if `filter` is the classic BPF program for `ip and udp dst port PORT` that
/// accepts whole frames.
fn filtered_port(filter: &[u8]) -> Option<u16> {
    /// The offset of the operand of the instruction that compares the port.
    const PORT_AT: usize = 8 * size_of::<libc::sock_filter>() + 4;
    let port = u16::from_le_bytes(*filter.get(PORT_AT..)?.first_chunk()?);
    let instruction = |code: u32, operand: u32, [if_true, if_false]: [u64; 2]| {
        u64::from(code) | if_true << 16 | if_false << 24 | u64::from(operand) << 32
    };
    let expected = [
        instruction(BPF_LD | BPF_H | BPF_ABS, 12, [0, 0]), // the EtherType
        instruction(BPF_JMP | BPF_JEQ, ETH_P_IP as u32, [0, 8]),
        instruction(BPF_LD | BPF_B | BPF_ABS, 23, [0, 0]), // the IP protocol
        instruction(BPF_JMP | BPF_JEQ, libc::IPPROTO_UDP as u32, [0, 6]),
        instruction(BPF_LD | BPF_H | BPF_ABS, 20, [0, 0]), // the fragment offset
        instruction(BPF_JMP | BPF_JSET, 0x1FFF, [4, 0]),
        instruction(BPF_LDX | BPF_B | BPF_MSH, 14, [0, 0]), // the length of the IP header
        instruction(BPF_LD | BPF_H | BPF_IND, 16, [0, 0]),  // the destination port
        instruction(BPF_JMP | BPF_JEQ, port.into(), [0, 1]),
        instruction(BPF_RET, u32::MAX, [0, 0]),
        instruction(BPF_RET, 0, [0, 0]),
    ];
    (filter == to_bytes(&expected)).then_some(port)
}
