//! The browser's sockets, and the NetBT effects that use them.

use super::PORTS;
use crate::sockets;
use mio::net::UdpSocket;
use mio::{Interest, Registry};
use std::io;
use std::net::{Ipv4Addr, SocketAddr, SocketAddrV4};
use winstorm_base::Outbox;
use winstorm_netbios::nameserver::{Effects, Scratch};
use winstorm_netbios::nbt::{NameState, NbtOutput};
use winstorm_wire::Suffix;
use winstorm_wire::name_calls::NameReply;

/// Maximum number of datagrams read from one socket before other work is done.
const BATCH_MAX: usize = 256;
/// Size of the receive buffer, which exceeds that of any NetBT packet.
const DATAGRAM_MAX: usize = 4096;

/// A UDP port on one subnet. It needs two sockets, because a socket bound to a unicast address
/// receives no broadcasts.
pub(super) struct SubnetPort {
    address: SocketAddrV4,
    unicast: UdpSocket,
    broadcast_address: SocketAddrV4,
    broadcast: UdpSocket,
}

/// Sends NetBT's packets and collects the results that the rest of the host needs.
pub(super) struct NameEffects<'a> {
    port: &'a SubnetPort,
    scratch: Scratch,
    pub(super) replies: Vec<NameReply>,
    pub(super) has_stopped: bool,
    pub(super) name_is_taken: bool,
}

impl SubnetPort {
    pub(super) fn open(
        address: SocketAddrV4,
        broadcast: Ipv4Addr,
        registry: &Registry,
    ) -> io::Result<SubnetPort> {
        let broadcast_address = SocketAddrV4::new(broadcast, address.port());
        let mut unicast = sockets::udp(address, true)?;
        let mut broadcast = sockets::udp(broadcast_address, false)?;
        unicast.set_broadcast(true)?;
        registry.register(&mut unicast, PORTS, Interest::READABLE)?;
        registry.register(&mut broadcast, PORTS, Interest::READABLE)?;
        Ok(SubnetPort { address, unicast, broadcast_address, broadcast })
    }

    /// Sends `bytes` to `to`, or broadcasts them if `to` is `None`. A datagram that the OS rejects
    /// is lost, as on any network.
    pub(super) fn send(&self, to: Option<SocketAddrV4>, bytes: &[u8]) {
        let to = to.unwrap_or(self.broadcast_address);
        if let Err(error) = self.unicast.send_to(bytes, to.into()) {
            tracing::debug!("cannot send to {to}: {error}");
        }
    }

    /// Calls `handle` with the sender, the broadcast flag and the payload of each datagram, except
    /// this host's own broadcasts. Returns `true` if more datagrams may be waiting.
    pub(super) fn receive(&self, mut handle: impl FnMut(SocketAddrV4, bool, &[u8])) -> bool {
        let (mut buffer, mut has_more) = ([0; DATAGRAM_MAX], false);
        for (socket, broadcast) in [(&self.unicast, false), (&self.broadcast, true)] {
            for count in 1..=BATCH_MAX {
                let Ok((len, SocketAddr::V4(from))) = socket.recv_from(&mut buffer) else { break };
                has_more |= count == BATCH_MAX;
                if !broadcast || from != self.address {
                    handle(from, broadcast, &buffer[..len]);
                }
            }
        }
        has_more
    }
}

impl NameEffects<'_> {
    pub(super) fn new(port: &SubnetPort) -> NameEffects<'_> {
        let (scratch, replies) = Default::default();
        NameEffects { port, scratch, replies, has_stopped: false, name_is_taken: false }
    }
}

impl Effects for NameEffects<'_> {
    fn scratch(&mut self) -> &mut Scratch {
        &mut self.scratch
    }

    fn send(&mut self, to: SocketAddrV4, bytes: &[u8]) {
        self.port.send(Some(to), bytes);
    }

    fn netbt(&mut self, output: &NbtOutput, out: &Outbox<NbtOutput>) {
        match *output {
            NbtOutput::Send { to, bytes, .. } => self.send(to, out.bytes(bytes)),
            NbtOutput::Broadcast { bytes, .. } => self.port.send(None, out.bytes(bytes)),
            NbtOutput::Reply(ref reply) => self.replies.push(NameReply::clone(reply)),
            NbtOutput::NameState { name, state: NameState::Conflict, .. }
                if name.suffix() == Suffix::SERVER =>
            {
                self.name_is_taken = true;
            }
            NbtOutput::Stopped => self.has_stopped = true,
            _ => {}
        }
    }
}
