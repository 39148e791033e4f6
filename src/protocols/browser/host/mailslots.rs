//! The program that writes to its mailslot on other hosts and reads its own. It has one datagram
//! service per adapter.

use crate::machines::datagram::{
    DatagramDiscarded, DatagramInput, DatagramNotSent, DatagramOutput, DatagramProfile,
    DatagramRoute, DatagramService, NameHolders,
};
use crate::machines::wire::datagram::{DatagramFlags, PORT, peek_destination};
use crate::machines::wire::mailslot::{MailslotStyle, MailslotWrite};
use std::any::Any;
use std::net::{Ipv4Addr, SocketAddrV4};
use winstorm_base::{Machine, Outbox, SimTime};
use winstorm_netbios::nbt::NbtProfile;
use winstorm_sim::cpu::CpuWork;
use winstorm_sim::net::{InterfaceId, PacketHeader, SubnetId};
use winstorm_sim::{
    Addressees, Cloner, HostContext, ProtocolEvent, Received, Service, StopKind, Subscription,
    Topic,
};
use winstorm_wire::name_calls::{NameCall, NameReply};
use winstorm_wire::name_notices::NetbiosSwitched;
use winstorm_wire::name_service::NodeType;
use winstorm_wire::{NetbiosName, ScopeId, Suffix};

/// The name of the mailslot that the simulated program reads and writes. The name shares a datagram
/// with the message, so it is kept short enough to leave room for the 424-byte message that Windows
/// documents as the maximum.
const MAILSLOT: &[u8] = b"\\MAILSLOT\\NOTICE";
/// The broadcast topic to which every mailslot program subscribes. A single topic covers all
/// destination names, because only the first fragment of a datagram contains the name.
const TOPIC: Topic = *b"\0mailslot reader";
/// The first request ID that the mailslot program uses for NetBT lookups. Each adapter uses this ID
/// plus the adapter's index.
///
/// The value is high so that it cannot collide with the request IDs of a browser on the same host.
const FIRST_REQUEST: u32 = u32::MAX - u8::MAX as u32;

#[derive(Clone, Debug)]
pub(crate) struct MailslotProgram {
    computer: NetbiosName,
    profile: DatagramProfile,
    /// The NetBT scope and node type that the endpoints were created with.
    settings: Option<NbtSettings>,
    endpoints: Vec<Endpoint>,
    /// The message just received, held while NetBT checks that this host owns the destination name.
    arrived: Option<DatagramEvent>,
}

#[derive(Clone, PartialEq, Debug)]
struct NbtSettings {
    scope: ScopeId,
    node_type: NodeType,
}

/// An adapter with its datagram service.
#[derive(Clone, Debug)]
struct Endpoint {
    interface: InterfaceId,
    subnet: SubnetId,
    address: Ipv4Addr,
    service: DatagramService,
}

/// Returns the hosts that should receive a broadcast to port 138, or `None` if the packet is not
/// for the mailslot program.
///
/// A packet is for the program if it writes to the program's mailslot. Fragments are also accepted,
/// because their mailslot cannot be determined.
pub(crate) fn addressees(payload: &[u8]) -> Option<Addressees> {
    let write = peek_destination(payload).and_then(|(_, data)| MailslotWrite::decode(data).ok());
    write.is_none_or(|write| write.name == MAILSLOT).then_some(Addressees::All(TOPIC))
}

impl MailslotProgram {
    pub(crate) fn new(computer: NetbiosName, nbt: &NbtProfile) -> MailslotProgram {
        let profile = DatagramProfile {
            trusts_broadcast_answers: nbt.trusts_broadcast_answers,
            sends_to_one_member: nbt.sends_to_one_member,
            ..DatagramProfile::default()
        };
        let computer = computer.with_suffix(Suffix::WORKSTATION);
        MailslotProgram { computer, profile, settings: None, endpoints: Vec::new(), arrived: None }
    }

    /// Sends a message to the holders of the name `to`.
    pub(crate) fn send(&mut self, to: NetbiosName, message: &[u8], cx: &mut HostContext<'_>) {
        let write = MailslotWrite::new(MailslotStyle::NtProgram, MAILSLOT, message);
        let from = self.computer;
        let route = DatagramRoute::Resolve;
        for index in 0..self.endpoints.len() {
            self.feed(index, DatagramInput::Send { from, to, route, write }, cx);
        }
    }

    fn open(&mut self, settings: NbtSettings, cx: &mut HostContext<'_>) {
        self.close(cx);
        let profile = DatagramProfile {
            flags: DatagramFlags::for_node_type(settings.node_type),
            ..self.profile
        };
        for (interface, subnet, address) in Vec::from_iter(cx.adapters()) {
            cx.listen(subnet, PORT, TOPIC, Subscription::Member);
            let service = DatagramService::new(profile, address, settings.scope.clone(), 1);
            self.endpoints.push(Endpoint { interface, subnet, address, service });
        }
        self.settings = Some(settings);
    }

    fn close(&mut self, cx: &mut HostContext<'_>) {
        self.settings = None;
        for Endpoint { subnet, .. } in self.endpoints.drain(..) {
            cx.listen(subnet, PORT, TOPIC, Subscription::Unsubscribed);
        }
    }

    fn feed(&mut self, index: usize, input: DatagramInput<'_>, cx: &mut HostContext<'_>) {
        // A lookup may finish after NetBIOS was switched off.
        let Some(Endpoint { service, .. }) = self.endpoints.get_mut(index) else { return };
        let mut out = Outbox::default();
        service.handle(input, cx.now(), &mut out);
        self.apply_outputs(index, &out, cx);
    }

    fn apply_outputs(
        &mut self,
        index: usize,
        out: &Outbox<DatagramOutput>,
        cx: &mut HostContext<'_>,
    ) {
        let Endpoint { interface, subnet, address, .. } = self.endpoints[index];
        let adapter = index as u8;
        let header = |to| PacketHeader::udp(SocketAddrV4::new(address, PORT), to);
        for output in &out.items {
            match *output {
                DatagramOutput::Broadcast { bytes } => {
                    let to = SocketAddrV4::new(cx.broadcast_of(subnet), PORT);
                    cx.send(interface, &header(to), out.bytes(bytes));
                }
                DatagramOutput::Send { to, bytes }
                    if cx.adapter_toward(*to.ip()).0 == interface =>
                {
                    cx.send(interface, &header(to), out.bytes(bytes));
                }
                DatagramOutput::NotSent { to, why } if index == 0 => {
                    cx.emit_event(DatagramEvent::NotSent(to, why));
                }
                // Every adapter broadcasts, but unicasts and failure reports happen once per host.
                DatagramOutput::Send { .. } | DatagramOutput::NotSent { .. } => {}
                DatagramOutput::Resolve { name } => {
                    let request = FIRST_REQUEST + u32::from(adapter);
                    cx.notify(NameCall::Resolve { request, name, adapter });
                }
                DatagramOutput::Delivered(message) => {
                    let from = message.from;
                    let to = message.to;
                    let bytes = out.bytes(message.data).len();
                    self.arrived = Some(DatagramEvent::Received { from, to, bytes });
                    cx.notify(NameCall::Holds { name: to, adapter });
                }
                DatagramOutput::Discarded(why) => cx.emit_event(DatagramEvent::Discarded(why)),
            }
        }
    }
}

impl Service for MailslotProgram {
    fn try_clone(&self, _: &mut Cloner) -> Option<Box<dyn Service>> {
        Some(Box::new(self.clone()))
    }

    fn listens_on(&self, port: u16) -> bool {
        port == PORT
    }

    fn accepts_datagram(&self, port: u16, payload: &[u8]) -> bool {
        self.listens_on(port) && addressees(payload).is_some()
    }

    fn on_datagram(
        &mut self,
        received: &Received<'_>,
        cx: &mut HostContext<'_>,
    ) -> Option<CpuWork> {
        let address = if received.broadcast {
            let (_, _, address) = cx.receiving_adapter(received)?;
            address
        } else {
            *received.to.ip()
        };
        let index = self.endpoints.iter().position(|endpoint| endpoint.address == address)?;
        self.feed(index, DatagramInput::Packet { bytes: received.bytes, holds: &|_| true }, cx);
        None
    }

    fn next_deadline(&self) -> Option<SimTime> {
        self.endpoints.iter().filter_map(|endpoint| endpoint.service.next_deadline()).min()
    }

    fn on_deadline(&mut self, cx: &mut HostContext<'_>) {
        for index in 0..self.endpoints.len() {
            let mut out = Outbox::default();
            self.endpoints[index].service.on_deadline(cx.now(), &mut out);
            self.apply_outputs(index, &out, cx);
        }
    }

    fn boot(&mut self, cx: &mut HostContext<'_>) {
        cx.notify(NameCall::Settings);
    }

    fn on_host_down(&mut self, _: StopKind, cx: &mut HostContext<'_>) {
        self.close(cx);
    }

    fn moved(&mut self, _: SubnetId, cx: &mut HostContext<'_>) {
        if let Some(settings) = self.settings.take() {
            self.open(settings, cx);
        }
    }

    fn notice(&mut self, notice: &dyn Any, cx: &mut HostContext<'_>) {
        match notice.downcast_ref() {
            Some(NetbiosSwitched(true)) => return self.boot(cx),
            Some(NetbiosSwitched(false)) => return self.close(cx),
            None => {}
        }
        let Some(reply) = notice.downcast_ref::<NameReply>() else { return };
        match *reply {
            NameReply::Settings { ref scope, node_type, .. } => {
                let settings = NbtSettings { scope: scope.clone(), node_type };
                if self.settings.as_ref() != Some(&settings) {
                    self.open(settings, cx);
                }
            }
            NameReply::Resolved { request, name, ref addresses, group, by_broadcast } => {
                // Lower IDs belong to other services of the host.
                let Some(index) = request.checked_sub(FIRST_REQUEST) else { return };
                let holders = NameHolders { addresses, is_group: group, by_broadcast };
                self.feed(index as usize, DatagramInput::Resolved { name, holders }, cx);
            }
            NameReply::Holds { name, held } => {
                let is_for_host = held || name == NetbiosName::ANY;
                if let Some(event) = self.arrived.take()
                    && is_for_host
                {
                    cx.emit_event(event);
                }
            }
            _ => {}
        }
    }
}

/// A datagram event on a host.
#[derive(Copy, Clone, Debug)]
pub(crate) enum DatagramEvent {
    Received { from: NetbiosName, to: NetbiosName, bytes: usize },
    NotSent(NetbiosName, DatagramNotSent),
    Discarded(DatagramDiscarded),
}

impl DatagramEvent {
    /// Describes the event as a phrase whose subject is the host.
    pub(crate) fn description(self) -> String {
        match self {
            DatagramEvent::Received { from, to, bytes } => {
                let from = from.text();
                let to = describe_destination(to);
                format!("receives {bytes} bytes that {from} sent to {to}")
            }
            DatagramEvent::NotSent(to, why) => {
                format!("cannot send its datagram to {}: {why}", describe_destination(to))
            }
            DatagramEvent::Discarded(why) => {
                format!("discards a received datagram: {why}")
            }
        }
    }
}

impl ProtocolEvent for DatagramEvent {}

/// Formats a destination name, with `*` for the wildcard.
pub(crate) fn describe_destination(to: NetbiosName) -> String {
    if to == NetbiosName::ANY { "*".into() } else { to.to_string() }
}
