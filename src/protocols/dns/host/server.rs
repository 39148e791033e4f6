//! The DNS server of a simulated host. Its zones survive everything except the loss of the disk.

use crate::machines::cache::AnswerCache;
use crate::machines::name::DnsName;
use crate::machines::ports::PORT;
use crate::machines::server::{DnsServer, DnsServerConfig, DnsServerEvent, DnsServerOutput};
use std::any::Any;
use std::net::SocketAddrV4;
use winstorm_base::{Machine, Outbox, RngStream, SimTime, SpareOutbox};
use winstorm_netbios::host::nbt_events::AnswersChanged;
use winstorm_sim::cpu::CpuWork;
use winstorm_sim::net::PacketHeader;
use winstorm_sim::{
    Cloner, Handle, HostContext, HostEventKind, ProtocolEvent, Received, Service, ServiceProcess,
    StopKind,
};
use winstorm_wire::CodePage;

/// The name of the DNS server in the service control manager.
pub(crate) const SERVICE: &str = "DNS";

/// A DNS server event for the history, with the name it concerns.
#[derive(Clone, Debug)]
pub(crate) struct DnsProtocolEvent(pub DnsName, pub DnsServerEvent);

impl ProtocolEvent for DnsProtocolEvent {}

#[derive(Clone, Debug)]
pub(crate) struct DnsService {
    installed: DnsServerConfig,
    pub machine: DnsServer,
    runs: bool,
}

impl DnsService {
    pub(crate) fn new(config: DnsServerConfig, rng: RngStream) -> DnsService {
        DnsService { machine: DnsServer::new(config.clone(), rng), installed: config, runs: false }
    }

    /// Forgets all cached answers.
    pub(crate) fn flush_cache(&mut self, cx: &mut HostContext<'_>) {
        self.machine.cache = AnswerCache::default();
        cx.emit_event(AnswersChanged::Server);
    }

    /// Replaces the server with a new one, which continues the random stream.
    fn reinstall(&mut self, config: DnsServerConfig) {
        self.machine = DnsServer::new(config, self.machine.rng.clone());
    }
}

/// Carries out the DNS server's outputs. `asked` is the request being handled, if any. The reply to
/// that request is sent from the same address that the request was sent to.
fn apply_outputs(
    out: Box<Outbox<DnsServerOutput>>,
    asked: Option<&Received<'_>>,
    code_page: CodePage,
    cx: &mut HostContext<'_>,
) {
    for output in &out.items {
        match *output {
            DnsServerOutput::Send(to, bytes) => {
                let (interface, _, own) = cx.adapter_toward(*to.ip());
                let from = asked
                    .filter(|request| request.from == to)
                    .map_or(SocketAddrV4::new(own, PORT), |request| request.to);
                cx.send(interface, &PacketHeader::udp(from, to), out.bytes(bytes));
            }
            DnsServerOutput::Observe(ref name, event) => {
                cx.emit_event(DnsProtocolEvent(name.clone(), event));
                if matches!(event, DnsServerEvent::Updated | DnsServerEvent::Replicated)
                    && let Some(name) = name.workstation_name(code_page)
                {
                    cx.emit_event(AnswersChanged::Name(name));
                }
            }
            DnsServerOutput::LimitReached(limit) => cx.emit(HostEventKind::LimitReached(limit)),
        }
    }
    cx.shared::<SpareOutbox<_>>().put_back(out);
}

impl Service for DnsService {
    fn try_clone(&self, cloner: &mut Cloner) -> Option<Box<dyn Service>> {
        let mut copy = self.clone();
        copy.machine.rng.rebind(cloner);
        Some(Box::new(copy))
    }

    fn listens_on(&self, port: u16) -> bool {
        port == PORT && self.runs
    }

    fn process(&self) -> Option<ServiceProcess> {
        Some(ServiceProcess { name: SERVICE, runs: self.runs })
    }

    fn crash(&mut self, cx: &mut HostContext<'_>) {
        self.on_host_down(StopKind::Crash, cx);
    }

    fn restart(&mut self, cx: &mut HostContext<'_>) {
        self.boot(cx);
    }

    fn on_datagram(
        &mut self,
        received: &Received<'_>,
        cx: &mut HostContext<'_>,
    ) -> Option<CpuWork> {
        let mut out = cx.take_outbox();
        self.machine.handle((received.from, received.bytes), cx.now(), &mut out);
        apply_outputs(out, Some(received), self.machine.config.code_page, cx);
        None
    }

    fn next_deadline(&self) -> Option<SimTime> {
        if self.runs { self.machine.next_deadline() } else { None }
    }

    fn on_deadline(&mut self, cx: &mut HostContext<'_>) {
        let mut out = cx.take_outbox();
        self.machine.on_deadline(cx.now(), &mut out);
        apply_outputs(out, None, self.machine.config.code_page, cx);
    }

    fn boot(&mut self, cx: &mut HostContext<'_>) {
        self.runs = true;
        cx.emit_event(AnswersChanged::Server);
        self.on_deadline(cx);
    }

    fn save_image(&self) -> Option<Box<dyn Any + Send + Sync>> {
        Some(Box::new(self.machine.config.clone()))
    }

    fn restore_image(&mut self, image: &dyn Any) {
        let config = image.downcast_ref::<DnsServerConfig>();
        self.reinstall(config.expect("the image is that of this service").clone());
    }

    fn on_host_down(&mut self, how: StopKind, _: &mut HostContext<'_>) {
        self.runs = false;
        match how {
            StopKind::Wipe => self.reinstall(self.installed.clone()),
            StopKind::ShutDown | StopKind::Crash | StopKind::PowerCut => self.machine.restart(),
        }
    }
}
