//! Carries out the effects of the NetBT client and the WINS server in the simulation.

use super::ports;
use super::wins::WinsPart;
use crate::nameserver::{Effects, Scratch, Turned};
use crate::nbt::model::{EVENTS, NbtNews};
use crate::nbt::{NameState, NbtOutput};
use crate::wins::model::WinsNews;
use crate::wins::{BackupReason, Observation, StoreOp, StreamId, WinsInput, WinsOutput};
use std::net::{Ipv4Addr, SocketAddrV4};
use winstorm_base::Outbox;
use winstorm_sim::net::{InterfaceId, PacketHeader};
use winstorm_sim::{Adapter, Desk, HostNotice, LogEntry, NameIs, What};
use winstorm_wire::name_service::PORT;

/// The `Effects` implementation for one address of a simulated host.
pub(super) struct Acting<'a, 'd> {
    pub(super) desk: &'a mut Desk<'d>,
    /// The number and interface of an additional address, or `None` for the host's own.
    pub(super) further: Option<(u16, InterfaceId)>,
    /// The WINS service, if it runs at this address.
    pub(super) wins: Option<&'a mut WinsPart>,
    pub(super) after: After,
}

/// The actions to perform after the state machines have returned.
#[derive(Default)]
pub(super) struct After {
    /// The immediate results of the server's requests, to be passed back to it.
    pub(super) inputs: Vec<WinsInput<'static>>,
    /// Whether the server has crashed.
    pub(super) failed: bool,
    /// Whether NetBT has finished releasing its names.
    pub(super) stopped: bool,
}

impl Acting<'_, '_> {
    /// Returns the adapter to send from. An additional address has only one; otherwise `choose`
    /// selects one of the host's own.
    #[inline]
    fn way(&self, choose: impl FnOnce(&Desk<'_>) -> Adapter) -> Adapter {
        self.further.map_or_else(|| choose(self.desk), |(_, at)| self.desk.place_of(at))
    }

    /// Returns the adapter that has the address `from`.
    fn way_from(&self, from: Ipv4Addr) -> Adapter {
        self.way(|desk| desk.adapters().find(|(.., own)| *own == from).unwrap_or(desk.adapter()))
    }

    fn send_from(&mut self, way: Adapter, to: SocketAddrV4, bytes: &[u8]) {
        let header = PacketHeader::udp(SocketAddrV4::new(way.2, PORT), to);
        self.desk.send(way.0, &header, bytes);
    }
}

impl Effects for Acting<'_, '_> {
    #[inline]
    fn scratch(&mut self) -> &mut Scratch {
        self.desk.shared()
    }

    fn netbt(&mut self, output: &NbtOutput, out: &Outbox<NbtOutput>) {
        match *output {
            NbtOutput::Send { to, bytes } => {
                self.send_from(self.way(|desk| desk.way_to(*to.ip())), to, out.bytes(bytes));
            }
            NbtOutput::SendFrom { from, to, bytes } => {
                self.send_from(self.way_from(from), to, out.bytes(bytes))
            }
            NbtOutput::Broadcast { from, bytes } => {
                let way = self.way_from(from);
                let to = SocketAddrV4::new(self.desk.broadcast_of(way.1), PORT);
                self.send_from(way, to, out.bytes(bytes));
            }
            NbtOutput::Resolved { request, resolution, started, source, .. } => {
                let addresses = self.desk.keep_addresses(resolution.addresses(out));
                self.desk.tell_news(NbtNews::Resolved {
                    request,
                    started,
                    addresses,
                    way: source.way(resolution),
                });
            }
            NbtOutput::Reply(ref reply) => self.desk.notify(HostNotice::NameReply(*reply.clone())),
            NbtOutput::NameState { name, kind, state, adapter } => {
                let listens = state != NameState::Released;
                match self.further {
                    Some((number, interface)) => {
                        let on = self.desk.place_of(interface).1;
                        ports::listen(self.desk, on, &name, kind, listens);
                        let state = match state {
                            NameState::Registering => NameIs::Asked,
                            NameState::Registered { .. } => NameIs::Held,
                            NameState::Conflict => NameIs::Refused,
                            NameState::Released => NameIs::Gone,
                        };
                        self.desk.notify(HostNotice::NameIs { number, name, state });
                    }
                    None => {
                        for place in 0.. {
                            let Some((_, on, _)) = self.desk.adapters().nth(place) else { break };
                            if adapter.is_none_or(|only| usize::from(only) == place) {
                                ports::listen(self.desk, on, &name, kind, listens);
                            }
                        }
                    }
                }
                self.desk.tell_news(NbtNews::Name(name, state));
            }
            NbtOutput::ServerSwitched { from, to } => {
                self.desk.tell_news(NbtNews::ServerSwitched { from, to });
            }
            NbtOutput::Event { id, name, from } => {
                let entry = EVENTS.into_iter().find(|entry| entry.id == id);
                let (name, peer, entry) = (Some(name), Some(from), entry.expect("all are listed"));
                self.desk.tell(What::Logged(LogEntry { name, peer, is_rare: true, ..entry }));
            }
            NbtOutput::Stopped => self.after.stopped = self.further.is_none(),
        }
    }

    fn send(&mut self, to: SocketAddrV4, bytes: &[u8]) {
        let Some(wins) = &self.wins else { return };
        self.send_from(self.way(|desk| wins.way_to(to, desk)), to, bytes);
    }

    fn multicast(&mut self, to: SocketAddrV4, ttl: u8, bytes: &[u8]) {
        // Simulated routers do not support multicast, so the packet is broadcast on the local
        // subnet.
        let way = self.way(|desk| desk.adapter());
        let everybody = SocketAddrV4::new(self.desk.broadcast_of(way.1), to.port());
        let header = PacketHeader::udp(SocketAddrV4::new(way.2, to.port()), everybody);
        self.desk.send(way.0, &PacketHeader { ttl, ..header }, bytes);
    }

    fn store(&mut self, op: &StoreOp, out: &Outbox<WinsOutput>, _: Option<Turned>) {
        if let Some(wins) = &mut self.wins {
            wins.store.apply(op, out);
            wins.prints.follow(op, out);
        }
    }

    fn undo(&mut self, op: &StoreOp, out: &Outbox<WinsOutput>) {
        if let Some(wins) = &mut self.wins {
            wins.store.note_undo(op, out);
            wins.prints.follow(op, out);
        }
    }

    fn observe(&mut self, observation: &Observation) {
        if let Some(wins) = &mut self.wins {
            wins.observed(observation, self.desk);
        }
        self.desk.tell_news(WinsNews::Observed(*observation));
    }

    fn connect(&mut self, stream: StreamId, to: SocketAddrV4) {
        let Some(wins) = &mut self.wins else { return };
        let local = match self.further {
            Some((_, interface)) => self.desk.place_of(interface).2,
            None => wins.pulls_from(*to.ip(), self.desk),
        };
        match self.desk.connect(local, to) {
            Some(opened) => drop(wins.outgoing.insert(stream, opened)),
            None => self.after.inputs.push(WinsInput::StreamRefused { stream }),
        }
    }

    fn stream_send(&mut self, stream: StreamId, bytes: &[u8]) {
        let Some(wins) = &mut self.wins else { return };
        let Some(tcp) = wins.tcp_number(stream) else { return };
        if !self.desk.stream_send(tcp, bytes) {
            // The peer has gone or accepts no more data, so treat the stream as closed.
            wins.outgoing.remove(&stream);
            self.after.inputs.push(WinsInput::StreamClosed { stream });
        }
    }

    fn stream_close(&mut self, stream: StreamId) {
        let Some(wins) = &mut self.wins else { return };
        if let Some(tcp) = wins.tcp_number(stream) {
            wins.outgoing.remove(&stream);
            self.desk.stream_close(tcp);
        }
    }

    fn backup(&mut self, reason: BackupReason) {
        if reason != BackupReason::AtStop {
            // Backups take no simulated time.
            self.after.inputs.push(WinsInput::BackupDone { ok: true });
        }
    }

    fn failed(&mut self) {
        self.after.failed = true;
    }

    fn queue_full(&mut self) {
        self.desk.tell(What::QueueFull);
    }
}
