//! Ports 138 and 139 of a simulated host: connects [`BrowserHost`] to the simulated network and to
//! the host's NetBT.

use super::news::{
    BrowseRequestEvent, BrowserEventKind, BrowserId, BrowserProtocolEvent, BrowserStatus,
    Electorate,
};
use super::overhearing::Sniffing;
use super::plan::BrowserPlan;
use super::registry::configured;
use super::sessions::SessionStreams;
use super::telling::log_entry;
use crate::fetch::{SESSION_PORT, SessionEvent};
use crate::wire::browse::{FrameKind, peek_frame, to_netbios_name};
use crate::wire::datagram::PORT;
use crate::{
    BrowseFailure, BrowseList, BrowserConfig, BrowserHost, BrowserInput, BrowserObservation,
    BrowserOutput, DomainRole, ElectionCause, ListKind,
};
use std::net::SocketAddrV4;
use std::sync::Arc;
use winstorm_base::{Machine, Now, Outbox, SimTime, SpareOutbox, SuspendedRngStream};
use winstorm_registry::KeyPath;
use winstorm_scenario::HostRef;
use winstorm_sim::cpu::CpuWork;
use winstorm_sim::net::{PacketHeader, StreamEvent, SubnetId, TcpStreamId};
use winstorm_sim::{
    Adapter, HostContext, HostEventKind, HostNotice, HostState, LogEntry, Received, Service,
    StopKind, Subscription, World,
};
use winstorm_wire::{NetbiosName, Suffix};

#[derive(Debug)]
pub(super) struct BrowserService {
    plan: Arc<BrowserPlan>,
    /// The host's name in the scenario.
    name: Box<str>,
    /// The host's NetBIOS computer name.
    computer: NetbiosName,
    /// The domain role, kept here because a promotion survives a restart.
    role: DomainRole,
    starts: u32,
    /// The state machine, present while the host is on and has an address.
    machine: Option<BrowserHost>,
    adapters: Vec<BoundAdapter>,
    streams: SessionStreams,
}

/// An adapter that the state machine is bound to.
#[derive(Debug)]
struct BoundAdapter {
    at: Adapter,
    sniffing: Sniffing,
    /// The status last reported, or `None` before the adapter's browser has started.
    status: Option<BrowserStatus>,
}

/// Returns the current status of the browser on each adapter of `host`.
pub(super) fn browser_statuses(
    host: HostRef,
    world: &World,
) -> impl Iterator<Item = &BrowserStatus> {
    let service = world.host(host.id()).service::<BrowserService>();
    service.into_iter().flat_map(|it| &it.adapters).filter_map(|adapter| adapter.status.as_ref())
}

/// Returns the current status of one browser.
pub(super) fn browser_status((host, adapter): BrowserId, world: &World) -> Option<&BrowserStatus> {
    world
        .host(host)
        .service::<BrowserService>()?
        .adapters
        .get(usize::from(adapter))?
        .status
        .as_ref()
}

/// Returns a browser's server list, or `None` if the browser is not a master.
pub(super) fn list_as_master(id: BrowserId, world: &World) -> Option<&BrowseList> {
    browser_status(id, world).filter(|post| post.is_master())?;
    world.host(id.0).service::<BrowserService>()?.machine.as_ref()?.list(id.1, ListKind::Servers)
}

/// Returns the lists of one kind that `host` keeps: one for each adapter on which it is a master or
/// backup.
pub(super) fn lists(
    host: HostRef,
    kind: ListKind,
    world: &World,
) -> impl Iterator<Item = &BrowseList> {
    world.host(host.id()).service::<BrowserService>().into_iter().flat_map(move |service| {
        let keeps = |it: &BoundAdapter| it.status.as_ref().is_some_and(BrowserStatus::keeps_list);
        let keeping = (0..).zip(&service.adapters).filter(move |(_, it)| keeps(it));
        keeping.filter_map(move |(adapter, _)| service.machine.as_ref()?.list(adapter, kind))
    })
}

impl BrowserService {
    pub(super) fn new(plan: Arc<BrowserPlan>, name: &str, computer: NetbiosName) -> BrowserService {
        BrowserService {
            role: plan.role,
            plan,
            name: name.into(),
            computer,
            starts: 0,
            machine: None,
            adapters: Vec::new(),
            streams: SessionStreams::default(),
        }
    }

    /// Starts a user's browse request for `domain`, or for the host's own domain if `None`.
    pub(super) fn browse(
        &mut self,
        request: u32,
        domain: Option<NetbiosName>,
        desk: &mut HostContext<'_>,
    ) {
        desk.emit_event(BrowseRequestEvent::Started(request));
        if self.machine.is_none() {
            desk.emit_event(BrowseRequestEvent::Finished(request, Err(BrowseFailure::NotReady)));
        }
        let domain = domain.unwrap_or(self.plan.config.domain);
        self.handle_input(BrowserInput::Browse { request, domain }, desk);
    }

    /// Starts the browser and rereads the registry, as `net start browser` does.
    pub(super) fn start(&mut self, desk: &mut HostContext<'_>) {
        self.handle_input(BrowserInput::Configure(configured(&self.plan, desk.registry())), desk);
        self.handle_input(BrowserInput::Runs(true), desk);
    }

    pub(super) fn handle_input(&mut self, input: BrowserInput<'_>, desk: &mut HostContext<'_>) {
        self.drive(desk, |machine, now, out| machine.handle(input, now, out));
    }

    fn drive(
        &mut self,
        desk: &mut HostContext<'_>,
        act: impl FnOnce(&mut BrowserHost, Now, &mut Outbox<BrowserOutput>),
    ) {
        let Some(machine) = &mut self.machine else { return };
        let mut out = desk.shared::<SpareOutbox<_>>().take();
        act(machine, desk.now(), &mut out);
        let mut items = std::mem::take(&mut out.items);
        items.drain(..).for_each(|output| self.carry_out(output, &out, desk));
        out.items = items;
        desk.shared::<SpareOutbox<_>>().put_back(out);
        for adapter in 0..self.adapters.len() {
            if self.adapters[adapter].status.is_some() {
                self.emit_status(adapter as u8, desk);
            }
        }
        while let Some(stream) = self.streams.broken.pop() {
            self.handle_input(BrowserInput::Stream(stream, SessionEvent::Closed), desk);
        }
    }

    fn carry_out(
        &mut self,
        output: BrowserOutput,
        out: &Outbox<BrowserOutput>,
        desk: &mut HostContext<'_>,
    ) {
        let at = |adapter: u8| self.adapters[usize::from(adapter)].at;
        match output {
            BrowserOutput::Send { adapter, to, bytes } => {
                let (interface, on, address) = at(adapter);
                let to = to.unwrap_or_else(|| SocketAddrV4::new(desk.broadcast_of(on), PORT));
                let header = PacketHeader::udp(SocketAddrV4::new(address, PORT), to);
                desk.send(interface, &header, out.bytes(bytes));
            }
            BrowserOutput::Connect { stream, adapter, to } => {
                self.streams.connect(stream, at(adapter).2, to, desk);
            }
            BrowserOutput::StreamSend { stream, bytes } => {
                self.streams.send(stream, out.bytes(bytes), desk)
            }
            BrowserOutput::StreamClose { stream } => self.streams.close(stream, desk),
            BrowserOutput::Call(call) => desk.notify(HostNotice::NameCall(call)),
            // Two adapters on one subnet share one subscription, so restore the topics that the
            // other still needs.
            BrowserOutput::Listen { adapter, topic, on } => {
                listen(at(adapter).1, topic, on, desk);
                if !on && self.adapters.len() > 1 {
                    self.set_subscriptions(true, desk);
                }
            }
            BrowserOutput::Sniff { adapter, on } => {
                let bound = &mut self.adapters[usize::from(adapter)];
                bound.sniffing.is_wanted = on;
                bound.sniffing.count(0, bound.at.1, desk);
            }
            BrowserOutput::Browsed { request, servers } => {
                let shown = servers.map(|list| {
                    list.iter()
                        .map(|entry| to_netbios_name(entry.name, Suffix::WORKSTATION))
                        .collect()
                });
                desk.emit_event(BrowseRequestEvent::Finished(request, shown));
            }
            BrowserOutput::Observed(adapter, seen) => self.observed(adapter, seen, desk),
        }
    }

    fn observed(&mut self, adapter: u8, seen: BrowserObservation, desk: &mut HostContext<'_>) {
        let news = match seen {
            BrowserObservation::Role(_) => return self.emit_status(adapter, desk),
            BrowserObservation::Event(event, name) => {
                return desk.emit(HostEventKind::Logged(LogEntry { name, ..log_entry(event) }));
            }
            BrowserObservation::Contest(turn) => {
                BrowserEventKind::Contest(self.plan.config.domain, turn)
            }
            BrowserObservation::NoDomainMaster => BrowserEventKind::NoDomainMaster,
            BrowserObservation::Election(cause) => {
                BrowserEventKind::Election(self.plan.config.domain, cause)
            }
            BrowserObservation::ForeignElection(of) => {
                BrowserEventKind::Election(of, ElectionCause::ClientUnanswered)
            }
            BrowserObservation::Listed(kind, changes) => BrowserEventKind::Listed(kind, changes),
            BrowserObservation::Fetched(from, outcome) => BrowserEventKind::Fetched(from, outcome),
            BrowserObservation::Announced(name, period) => {
                BrowserEventKind::Announced(name, period)
            }
            BrowserObservation::Sent(kind, bytes) => BrowserEventKind::Sent(kind, bytes),
        };
        desk.emit_event(BrowserProtocolEvent(adapter, news));
    }

    /// Emits the status of an adapter's browser if it has changed, followed by its current server
    /// list.
    fn emit_status(&mut self, adapter: u8, desk: &mut HostContext<'_>) {
        let Some(machine) = &self.machine else { return };
        let BoundAdapter { at: (interface, subnet, _), status: told, .. } =
            &mut self.adapters[usize::from(adapter)];
        let (config, scope) = (machine.config(), machine.scope().clone());
        let post = BrowserStatus {
            electorate: Electorate { subnet: *subnet, group: config.domain, scope },
            interface: *interface,
            role: machine.role(adapter),
            is_domain_master: machine.is_domain_master(),
            is_visible: !config.profile.hidden,
        };
        if told.as_ref() == Some(&post) {
            return;
        }
        let mut tell = |news| desk.emit_event(BrowserProtocolEvent(adapter, news));
        if told.replace(post.clone()).is_some_and(|old| old.electorate != post.electorate) {
            tell(BrowserEventKind::Status(None));
        }
        let list = machine.list(adapter, ListKind::Servers).filter(|_| post.keeps_list());
        tell(BrowserEventKind::Status(Some(post)));
        if let Some(list) = list {
            let all = list.entries().iter().map(|entry| (entry.name, true));
            tell(BrowserEventKind::Listed(ListKind::Servers, all.collect()));
        }
    }

    /// Reports a rival's frame to the single-master invariant, which depends on what arrives rather
    /// than on how the state machine reacts.
    fn emit_rival_frame(&self, adapter: u8, heard: &Received<'_>, desk: &mut HostContext<'_>) {
        if self.adapters[usize::from(adapter)].status.as_ref().is_some_and(BrowserStatus::is_master)
            && let Some(kind) = peek_frame(heard.bytes).map(|(_, frame)| frame.kind())
            && matches!(kind, FrameKind::LocalMasterAnnouncement | FrameKind::RequestElection)
        {
            desk.emit_event(BrowserProtocolEvent(
                adapter,
                BrowserEventKind::Received(kind, *heard.from.ip()),
            ));
        }
    }

    /// Subscribes the host to all topics of the state machine, or unsubscribes it from all if
    /// `open` is `false`.
    fn set_subscriptions(&self, open: bool, desk: &mut HostContext<'_>) {
        let Some(machine) = &self.machine else { return };
        for (adapter, bound) in (0..).zip(&self.adapters) {
            machine.topics(adapter).for_each(|topic| listen(bound.at.1, topic, open, desk));
            bound.sniffing.apply(open, bound.at.1, desk);
        }
    }
}

fn listen(on: SubnetId, topic: NetbiosName, wants: bool, desk: &mut HostContext<'_>) {
    desk.listen(
        on,
        PORT,
        *topic.as_bytes(),
        if wants { Subscription::Member } else { Subscription::Unsubscribed },
    );
}

impl Service for BrowserService {
    fn listens_on(&self, port: u16) -> bool {
        port == PORT
    }

    fn on_datagram(&mut self, heard: &Received<'_>, desk: &mut HostContext<'_>) -> Option<CpuWork> {
        let Received { broadcast, bytes, .. } = *heard;
        for adapter in 0..self.adapters.len() as u8 {
            let (interface, _, address) = self.adapters[usize::from(adapter)].at;
            let arrives =
                if broadcast { desk.reaches(heard, interface) } else { address == *heard.to.ip() };
            if arrives {
                self.emit_rival_frame(adapter, heard, desk);
                self.handle_input(BrowserInput::Datagram { adapter, broadcast, bytes }, desk);
            }
        }
        None
    }

    fn on_sniffed(&mut self, heard: &Received<'_>, desk: &mut HostContext<'_>) {
        for adapter in 0..self.adapters.len() {
            let bound = &mut self.adapters[adapter];
            if desk.reaches(heard, bound.at.0) {
                bound.sniffing.count(1, bound.at.1, desk);
                self.handle_input(BrowserInput::Woken(adapter as u8), desk);
            }
        }
    }

    fn on_stream_event(
        &mut self,
        id: TcpStreamId,
        event: &StreamEvent,
        desk: &mut HostContext<'_>,
    ) {
        let (stream, event) = self.streams.translate_event(id, event, desk);
        self.handle_input(BrowserInput::Stream(stream, event), desk);
    }

    fn next_deadline(&self) -> Option<SimTime> {
        let rests = self.adapters.iter().filter_map(|it| it.sniffing.suppressed_until());
        rests.chain(self.machine.as_ref()?.next_deadline()).min()
    }

    fn on_deadline(&mut self, desk: &mut HostContext<'_>) {
        for bound in self.adapters.iter_mut().filter(|it| it.sniffing.is_wanted) {
            bound.sniffing.count(0, bound.at.1, desk);
        }
        self.drive(desk, BrowserHost::on_deadline);
    }

    fn boot(&mut self, desk: &mut HostContext<'_>) {
        self.starts += 1;
        let chance =
            SuspendedRngStream::new(&format!("host/{}/browser/{}", self.name, self.starts));
        let bound = desk.adapters().map(|at| BoundAdapter {
            at,
            sniffing: Sniffing::default(),
            status: None,
        });
        self.adapters = bound.take(u8::MAX.into()).collect();
        self.adapters.shrink_to_fit();
        let addresses = Vec::from_iter(self.adapters.iter().map(|adapter| adapter.at.2));
        let (config, chance) =
            (configured(&self.plan, desk.registry()), (desk.rng_factory(), chance));
        self.machine = Some(BrowserHost::new(config, self.computer, self.role, &addresses, chance));
        desk.accept_streams(SESSION_PORT);
        self.handle_input(BrowserInput::Boot, desk);
    }

    fn stop(&mut self, desk: &mut HostContext<'_>) -> bool {
        self.handle_input(BrowserInput::ShutDown, desk);
        true
    }

    fn on_host_down(&mut self, _how: StopKind, desk: &mut HostContext<'_>) {
        self.set_subscriptions(false, desk);
        for (adapter, _) in (0..).zip(self.adapters.drain(..)).filter(|(_, it)| it.status.is_some())
        {
            desk.emit_event(BrowserProtocolEvent(adapter, BrowserEventKind::Status(None)));
        }
        (self.machine, self.streams) = Default::default();
        desk.end_work();
    }

    fn moved(&mut self, _from: SubnetId, desk: &mut HostContext<'_>) {
        if desk.host_state() == HostState::On {
            self.resumed(desk);
        }
    }

    /// Rebinds the first adapter if the host was moved while it was paused.
    fn resumed(&mut self, desk: &mut HostContext<'_>) {
        if self.adapters.first().is_some_and(|first| first.at != desk.adapter()) {
            self.set_subscriptions(false, desk);
            self.adapters[0].at = desk.adapter();
            self.set_subscriptions(true, desk);
            self.handle_input(BrowserInput::Moved(desk.adapter().2), desk);
        }
    }

    /// Applies MasterPeriodicity, the only value that takes effect without a restart (Q134985).
    fn registry_changed(&mut self, _key: Option<&KeyPath>, desk: &mut HostContext<'_>) {
        let Some(machine) = &self.machine else { return };
        let period = configured(&self.plan, desk.registry()).profile.master_periodicity;
        if period != machine.config().profile.master_periodicity {
            let mut config = BrowserConfig::clone(machine.config());
            config.profile.master_periodicity = period;
            self.handle_input(BrowserInput::Configure(Arc::new(config)), desk);
        }
    }

    fn notice(&mut self, notice: &HostNotice, desk: &mut HostContext<'_>) {
        match *notice {
            HostNotice::NameReply(ref reply) => self.handle_input(BrowserInput::Name(reply), desk),
            HostNotice::Netbios(true) => self.boot(desk),
            HostNotice::Netbios(false) => self.on_host_down(StopKind::ShutDown, desk),
            HostNotice::PrimaryController(is) => {
                self.role =
                    if is { DomainRole::PrimaryController } else { DomainRole::BackupController };
                self.handle_input(BrowserInput::PrimaryController(is), desk);
            }
            _ => {}
        }
    }
}
