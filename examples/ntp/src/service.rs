//! Runs the state machine on a simulated host.

use crate::machine::{Config, Node, Output, PORT};
use std::net::SocketAddrV4;
use winstorm::machine::{Machine, Now, Outbox, SimTime, WallTime};
use winstorm::sim::{
    Cloner, CpuWork, HostContext, PacketHeader, ProtocolEvent, Received, Service, StopKind,
};

/// The event that a client emits when it has learned the time.
#[derive(Clone, Debug)]
pub(crate) struct Synchronized(pub WallTime);

impl ProtocolEvent for Synchronized {}

#[derive(Clone, Debug)]
pub(crate) struct TimeService {
    pub config: Config,
    /// The state in memory; `None` while the host is down.
    node: Option<Node>,
    /// Whether the reference clock works. The clock is hardware, so its state survives a reboot.
    pub has_reference: bool,
}

impl TimeService {
    pub(crate) fn new(config: Config) -> TimeService {
        TimeService { config, node: None, has_reference: true }
    }

    /// Calls the state machine and performs its outputs.
    fn drive(
        &mut self,
        cx: &mut HostContext<'_>,
        call: impl FnOnce(&mut Node, Now, &mut Outbox<Output>),
    ) {
        // A datagram can arrive before the service has started.
        let Some(node) = &mut self.node else { return };
        let mut out = Outbox::default();
        node.has_reference = self.has_reference;
        call(node, cx.now(), &mut out);
        for output in out.items {
            match output {
                Output::Send(to, packet) => {
                    let (interface, _, from) = cx.adapter_toward(to);
                    let (from, to) = (SocketAddrV4::new(from, PORT), SocketAddrV4::new(to, PORT));
                    cx.send(interface, &PacketHeader::udp(from, to), &packet);
                }
                Output::Synchronized(time) => cx.emit_event(Synchronized(time)),
            }
        }
    }
}

impl Service for TimeService {
    fn try_clone(&self, _: &mut Cloner) -> Option<Box<dyn Service>> {
        Some(Box::new(self.clone()))
    }

    fn listens_on(&self, port: u16) -> bool {
        port == PORT
    }

    fn on_datagram(&mut self, packet: &Received<'_>, cx: &mut HostContext<'_>) -> Option<CpuWork> {
        self.drive(cx, |node, now, out| node.handle((*packet.from.ip(), packet.bytes), now, out));
        None
    }

    fn next_deadline(&self) -> Option<SimTime> {
        self.node.as_ref()?.next_deadline()
    }

    fn on_deadline(&mut self, cx: &mut HostContext<'_>) {
        self.drive(cx, Node::on_deadline);
    }

    fn boot(&mut self, cx: &mut HostContext<'_>) {
        self.node = Some(Node::new(self.config, cx.time()));
    }

    fn on_host_down(&mut self, _: StopKind, _: &mut HostContext<'_>) {
        self.node = None;
    }
}
