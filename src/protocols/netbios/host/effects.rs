//! Carries out the effects of the NetBT client and the WINS server in the simulation.

use super::nbt_events::{EVENTS, NbtProtocolEvent};
use super::ports;
use super::wins::WinsPart;
use super::wins_events::WinsProtocolEvent;
use crate::machines::nameserver::{Effects, RecordTransition, Scratch};
use crate::machines::nbt::{NameState, NbtOutput};
use crate::machines::wins::{
    BackupReason, Observation, StoreOp, StreamEnd, StreamId, WinsInput, WinsOutput,
};
use std::net::{Ipv4Addr, SocketAddrV4};
use winstorm_base::Outbox;
use winstorm_sim::net::{InterfaceId, PacketHeader};
use winstorm_sim::{Adapter, HostContext, HostEventKind, LogEntry};
use winstorm_wire::name_notices::{VirtualNameChange, VirtualNameStatus};
use winstorm_wire::name_service::PORT;

/// The `Effects` implementation for one address of a simulated host.
pub(super) struct SimulatedEffects<'a, 'd> {
    pub(super) cx: &'a mut HostContext<'d>,
    /// The additional address that these effects act for, given as its number and its interface.
    /// `None` stands for the host's own address.
    pub(super) extra_address: Option<(u16, InterfaceId)>,
    /// The WINS service, if it runs at this address. A fault can move a cluster's address away from
    /// a running server, whose effects are then dropped.
    pub(crate) wins: Option<&'a mut WinsPart>,
    /// Whether NetBT has finished releasing its names.
    pub(crate) stopped: bool,
}

impl SimulatedEffects<'_, '_> {
    /// Returns the adapter to send from. When acting for an additional address, this is the adapter
    /// of that address. When acting for the host itself, `choose` selects one of the host's
    /// adapters.
    #[inline]
    fn outgoing_adapter(&self, choose: impl FnOnce(&HostContext<'_>) -> Adapter) -> Adapter {
        self.extra_address.map_or_else(|| choose(self.cx), |(_, at)| self.cx.adapter_of(at))
    }

    /// Returns the adapter that has the address `from`.
    fn adapter_with_address(&self, from: Ipv4Addr) -> Adapter {
        self.outgoing_adapter(|cx| {
            cx.adapters().find(|(.., own)| *own == from).unwrap_or(cx.adapter())
        })
    }

    fn send_from(&mut self, (interface, _, from): Adapter, to: SocketAddrV4, bytes: &[u8]) {
        self.cx.send(interface, &PacketHeader::udp(SocketAddrV4::new(from, PORT), to), bytes);
    }
}

impl Effects for SimulatedEffects<'_, '_> {
    #[inline]
    fn scratch(&mut self) -> &mut Scratch {
        self.cx.shared()
    }

    fn netbt(&mut self, output: &NbtOutput, out: &Outbox<NbtOutput>) {
        match *output {
            NbtOutput::Send { to, bytes } => {
                let adapter = self.outgoing_adapter(|cx| cx.adapter_toward(*to.ip()));
                self.send_from(adapter, to, out.bytes(bytes));
            }
            NbtOutput::SendFrom { from, to, bytes } => {
                self.send_from(self.adapter_with_address(from), to, out.bytes(bytes))
            }
            NbtOutput::Broadcast { from, bytes } => {
                let adapter @ (_, subnet, _) = self.adapter_with_address(from);
                let to = SocketAddrV4::new(self.cx.broadcast_of(subnet), PORT);
                self.send_from(adapter, to, out.bytes(bytes));
            }
            NbtOutput::Resolved { request, resolution, started, source } => {
                let addresses = self.cx.store_addresses(resolution.addresses(out));
                let way = source.outcome(resolution);
                self.cx.emit_event(NbtProtocolEvent::Resolved { request, started, addresses, way });
            }
            NbtOutput::Reply(ref reply) => self.cx.notify(*reply.clone()),
            NbtOutput::NameState { name, kind, state, adapter } => {
                let listens = state != NameState::Released;
                match self.extra_address {
                    Some((number, interface)) => {
                        let (_, on, _) = self.cx.adapter_of(interface);
                        ports::listen(self.cx, on, &name, kind, listens);
                        let state = match state {
                            NameState::Registering => VirtualNameStatus::Registering,
                            NameState::Registered { .. } => VirtualNameStatus::Held,
                            NameState::Conflict => VirtualNameStatus::Refused,
                            NameState::Released => VirtualNameStatus::Released,
                        };
                        self.cx.notify(VirtualNameChange { number, name, state });
                    }
                    // The host subscribed when it began to register the name. Only a host with a
                    // system part has other addresses, whose names could end that subscription.
                    None if matches!(state, NameState::Registered { .. })
                        && self.cx.system().is_none() => {}
                    None => {
                        for place in 0.. {
                            let Some((_, on, _)) = self.cx.adapters().nth(place) else { break };
                            if adapter.is_none_or(|only| usize::from(only) == place) {
                                ports::listen(self.cx, on, &name, kind, listens);
                            }
                        }
                    }
                }
                self.cx.emit_event(NbtProtocolEvent::Name(name, state));
            }
            NbtOutput::ServerSwitched { from, to } => {
                self.cx.emit_event(NbtProtocolEvent::ServerSwitched { from, to });
            }
            // The client of a cluster's address is not the host's own, and is not measured.
            NbtOutput::ServerSilent { .. }
            | NbtOutput::Waiting { .. }
            | NbtOutput::ServerResponded(_)
                if self.extra_address.is_some() => {}
            NbtOutput::ServerSilent { server, request, is_repeated } => {
                self.cx.emit_event(NbtProtocolEvent::ServerSilent { server, request, is_repeated });
            }
            NbtOutput::Waiting { wait, until } => {
                self.cx.emit_event(NbtProtocolEvent::Waiting { wait, until });
            }
            NbtOutput::ServerResponded(server) => {
                self.cx.emit_event(NbtProtocolEvent::ServerResponded(server));
            }
            NbtOutput::Event { id, name, from } => {
                let entry = EVENTS.into_iter().find(|entry| entry.id == id);
                let entry = entry.expect("EVENTS lists every event that NetBT logs");
                let entry = LogEntry { name: Some(name), peer: Some(from), is_rare: true, ..entry };
                self.cx.emit(HostEventKind::Logged(entry));
            }
            NbtOutput::LimitReached(limit) => self.cx.emit(HostEventKind::LimitReached(limit)),
            NbtOutput::Stopped => self.stopped = self.extra_address.is_none(),
        }
    }

    fn send(&mut self, to: SocketAddrV4, bytes: &[u8]) {
        let Some(wins) = &self.wins else { return };
        self.send_from(self.outgoing_adapter(|cx| wins.reply_adapter(to, cx)), to, bytes);
    }

    fn multicast(&mut self, to: SocketAddrV4, ttl: u8, bytes: &[u8]) {
        // Simulated routers do not support multicast, so the packet is broadcast on the local
        // subnet.
        let (interface, subnet, address) = self.outgoing_adapter(|cx| cx.adapter());
        let broadcast = SocketAddrV4::new(self.cx.broadcast_of(subnet), to.port());
        let header = PacketHeader::udp(SocketAddrV4::new(address, to.port()), broadcast);
        self.cx.send(interface, &PacketHeader { ttl, ..header }, bytes);
    }

    fn store(&mut self, op: &StoreOp, out: &Outbox<WinsOutput>, _: Option<RecordTransition>) {
        if let Some(wins) = &mut self.wins {
            wins.store.apply(op, out);
            wins.fingerprint.follow(op, out);
        }
    }

    fn undo(&mut self, op: &StoreOp, out: &Outbox<WinsOutput>) {
        if let Some(wins) = &mut self.wins {
            wins.store.note_undo(op, out);
            wins.fingerprint.follow(op, out);
        }
    }

    fn observe(&mut self, observation: &Observation) {
        if let Some(wins) = &mut self.wins {
            wins.observed(observation, self.cx);
        }
        self.cx.emit_event(WinsProtocolEvent::Observed(*observation));
    }

    fn connect(&mut self, stream: StreamId, to: SocketAddrV4) {
        let Some(wins) = &mut self.wins else { return };
        let local = match self.extra_address {
            Some((_, interface)) => {
                let (_, _, address) = self.cx.adapter_of(interface);
                address
            }
            None => wins.pulls_from(*to.ip(), self.cx),
        };
        match self.cx.connect(local, to) {
            Some(opened) => drop(wins.outgoing.insert(stream, opened)),
            None => {
                wins.follow_ups.push(WinsInput::StreamClosed { stream, reason: StreamEnd::Local })
            }
        }
    }

    fn stream_send(&mut self, stream: StreamId, bytes: &[u8]) {
        let Some(wins) = &mut self.wins else { return };
        let Some(tcp) = wins.tcp_id(stream) else { return };
        if !self.cx.stream_send(tcp, bytes) {
            // The peer has closed the stream, and the event has yet to be delivered.
            wins.outgoing.remove(&stream);
            wins.follow_ups.push(WinsInput::StreamClosed { stream, reason: StreamEnd::ByPeer });
        }
    }

    fn stream_close(&mut self, stream: StreamId) {
        let Some(wins) = &mut self.wins else { return };
        if let Some(tcp) = wins.tcp_id(stream) {
            wins.outgoing.remove(&stream);
            self.cx.stream_close(tcp);
        }
    }

    fn process_records(&mut self, count: u32) {
        self.cx.process_records(count);
    }

    fn backup(&mut self, reason: BackupReason) {
        if reason != BackupReason::AtStop
            && let Some(wins) = &mut self.wins
        {
            // Backups take no simulated time.
            wins.follow_ups.push(WinsInput::BackupDone { ok: true });
        }
    }

    fn queue_full(&mut self) {
        self.cx.emit(HostEventKind::QueueFull);
    }
}
