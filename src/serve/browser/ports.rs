//! The browser's sockets, and the NetBT effects that use them.

use crate::sockets;
use mio::net::UdpSocket;
use mio::{Interest, Registry, Token};
use std::io;
use std::net::{Ipv4Addr, SocketAddr, SocketAddrV4};
use winstorm_base::Outbox;
use winstorm_netbios::nameserver::{Effects, RecordTransition, Scratch};
use winstorm_netbios::nbt::{NameState, NbtOutput};
use winstorm_netbios::wins::{Observation, StoreOp, StreamId, WinsOutput};
use winstorm_wire::Suffix;
use winstorm_wire::name_calls::NameReply;

/// Maximum number of datagrams read from one socket before other work is done.
const BATCH_MAX: usize = 256;
/// Size of the receive buffer, which exceeds that of any NetBT packet.
const DATAGRAM_MAX: usize = 4096;

/// A UDP port on one subnet. It needs two sockets, because a socket bound to a unicast address
/// receives no broadcasts.
pub(super) struct SubnetPort {
    own: (SocketAddrV4, UdpSocket),
    all: (SocketAddrV4, UdpSocket),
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
        at: SocketAddrV4,
        broadcast: Ipv4Addr,
        (registry, token): (&Registry, Token),
    ) -> io::Result<SubnetPort> {
        let everybody = SocketAddrV4::new(broadcast, at.port());
        let (mut own, mut all) = (sockets::udp(at, true)?, sockets::udp(everybody, false)?);
        own.set_broadcast(true)?;
        registry.register(&mut own, token, Interest::READABLE)?;
        registry.register(&mut all, token, Interest::READABLE)?;
        Ok(SubnetPort { own: (at, own), all: (everybody, all) })
    }

    /// Sends `bytes` to `to`, or broadcasts them if `to` is `None`. A datagram that the OS rejects
    /// is lost, as on any network.
    pub(super) fn send(&self, to: Option<SocketAddrV4>, bytes: &[u8]) {
        let to = to.unwrap_or(self.all.0);
        if let Err(error) = self.own.1.send_to(bytes, to.into()) {
            tracing::debug!("cannot send to {to}: {error}");
        }
    }

    /// Calls `hear` with the sender, the broadcast flag and the payload of each received datagram,
    /// except this host's own broadcasts. Returns `true` if more datagrams may be waiting.
    pub(super) fn receive(&self, mut hear: impl FnMut(SocketAddrV4, bool, &[u8])) -> bool {
        let (mut buffer, mut has_more) = ([0; DATAGRAM_MAX], false);
        for (socket, broadcast) in [(&self.own.1, false), (&self.all.1, true)] {
            for count in 1..=BATCH_MAX {
                let Ok((len, SocketAddr::V4(from))) = socket.recv_from(&mut buffer) else { break };
                has_more |= count == BATCH_MAX;
                if !broadcast || from != self.own.0 {
                    hear(from, broadcast, &buffer[..len]);
                }
            }
        }
        has_more
    }
}

impl NameEffects<'_> {
    pub(super) fn new(port: &SubnetPort) -> NameEffects<'_> {
        NameEffects {
            port,
            scratch: Scratch::default(),
            replies: Vec::new(),
            has_stopped: false,
            name_is_taken: false,
        }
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

    // The remaining effects belong to a WINS server, which does not run here.
    fn connect(&mut self, _: StreamId, _: SocketAddrV4) {}
    fn stream_send(&mut self, _: StreamId, _: &[u8]) {}
    fn stream_close(&mut self, _: StreamId) {}
    fn store(&mut self, _: &StoreOp, _: &Outbox<WinsOutput>, _: Option<RecordTransition>) {}
    fn observe(&mut self, _: &Observation) {}
}
