//! Ports 138 and 139 of a simulated host: connects [`BrowserHost`] to the simulated network and to
//! the host's NetBT.

use super::descriptions::log_entry;
use super::events::{
    AdapterEvent, BrowseRequestEvent, BrowserId, BrowserStatus, Electorate, EventKind,
    ForeignRequest,
};
use super::plan::BrowserPlan;
use super::registry::configured;
use super::sessions::SessionStreams;
use super::sniffing::Sniffing;
use crate::fetch::{SESSION_PORT, SessionEvent};
use crate::host::RunningSettings;
use crate::wire::browse::{FrameKind, peek_frame};
use crate::wire::datagram::PORT;
use crate::{
    BrowseFailure, BrowseList, BrowserConfig, BrowserHost, BrowserInput, BrowserObservation,
    BrowserOutput, BrowserRole, DomainRole, ElectionCause, ListKind,
};
use std::any::Any;
use std::net::SocketAddrV4;
use std::sync::Arc;
use winstorm_base::{
    Machine, Now, Outbox, SimTime, SortedSet, SpareOutbox, SuspendedRngStream, prefetch_all,
};
use winstorm_registry::KeyPath;
use winstorm_sim::cpu::CpuWork;
use winstorm_sim::net::{PacketHeader, StreamEvent, SubnetId, TcpStreamId};
use winstorm_sim::{
    Adapter, HostContext, HostEventKind, HostId, HostNotice, HostState, LogEntry, Received,
    Service, ServiceProcess, StopKind, Subscription, World,
};
use winstorm_wire::name_notices::{
    NetbiosSwitched, PrimaryController, VirtualNameChange, VirtualNameStatus,
};
use winstorm_wire::{NetbiosName, Suffix};

/// The name of the Computer Browser service in the service control manager.
pub(super) const SERVICE: &str = "Browser";

#[derive(Debug)]
pub(super) struct BrowserService {
    plan: Arc<BrowserPlan>,
    /// The host's name in the scenario.
    name: Box<str>,
    /// The host's NetBIOS computer name.
    computer: NetbiosName,
    /// The domain role, kept here because a promotion survives a restart.
    role: DomainRole,
    /// The number of times that the service has started. Each start has its own random stream.
    starts: u32,
    /// The state machine, present while the host is on and has an address.
    machine: Option<BrowserHost>,
    /// The settings to continue with, while the host runs without an address or without NetBIOS.
    suspended: Option<Box<RunningSettings>>,
    /// Whether a fault has crashed the browser, and nothing has started the browser since.
    has_crashed: bool,
    adapters: Vec<BoundAdapter>,
    streams: SessionStreams,
    virtual_addresses: Vec<VirtualAddress>,
}

/// A cluster address that the host holds.
#[derive(Debug)]
struct VirtualAddress {
    number: u16,
    subnet: SubnetId,
    /// The network names that are online at the address, with suffix `<00>`.
    names: Vec<NetbiosName>,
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
    host: HostId,
    world: &World,
) -> impl Iterator<Item = &BrowserStatus> {
    let service = world.host(host).service::<BrowserService>();
    service.into_iter().flat_map(|it| &it.adapters).filter_map(|adapter| adapter.status.as_ref())
}

/// Returns the current status of one browser.
pub(super) fn browser_status((host, adapter): BrowserId, world: &World) -> Option<&BrowserStatus> {
    let service = world.host(host).service::<BrowserService>()?;
    service.adapters.get(usize::from(adapter))?.status.as_ref()
}

/// Returns the state machine of `host`, or `None` if it is not running.
pub(super) fn machine_of(host: HostId, world: &World) -> Option<&BrowserHost> {
    world.host(host).service::<BrowserService>()?.machine.as_ref()
}

/// Returns a browser's server list, or `None` if the browser is not a master.
pub(super) fn list_as_master(id: BrowserId, world: &World) -> Option<&BrowseList> {
    browser_status(id, world).filter(|status| status.is_master())?;
    world.host(id.0).service::<BrowserService>()?.machine.as_ref()?.list(id.1, ListKind::Servers)
}

/// Returns the lists of one kind that `host` keeps: one for each adapter on which it is a master or
/// backup.
pub(super) fn lists(
    host: HostId,
    kind: ListKind,
    world: &World,
) -> impl Iterator<Item = &BrowseList> {
    world.host(host).service::<BrowserService>().into_iter().flat_map(move |service| {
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
            suspended: None,
            has_crashed: false,
            adapters: Vec::new(),
            streams: SessionStreams::default(),
            virtual_addresses: Vec::new(),
        }
    }

    /// Starts a user's browse request for `domain`, or for the host's own domain if `None`.
    pub(super) fn browse(
        &mut self,
        request: u32,
        domain: Option<NetbiosName>,
        cx: &mut HostContext<'_>,
    ) {
        cx.emit_event(BrowseRequestEvent::Started(request));
        if let Some(domain) = domain.filter(|&domain| domain != self.plan.config.domain) {
            cx.emit_event(ForeignRequest(domain));
        }
        if self.machine.is_none() {
            cx.emit_event(BrowseRequestEvent::Finished(request, Err(BrowseFailure::NotReady)));
        }
        let domain = domain.unwrap_or(self.plan.config.domain);
        self.handle_input(BrowserInput::Browse { request, domain }, cx);
    }

    /// Starts the browser and rereads the registry, as `net start browser` does.
    pub(super) fn start(&mut self, cx: &mut HostContext<'_>) {
        let config = configured(&self.plan, cx.registry());
        self.has_crashed = false;
        if let Some(settings) = &mut self.suspended {
            (settings.config, settings.runs) = (config.clone(), true);
        }
        self.handle_input(BrowserInput::Configure(config), cx);
        self.handle_input(BrowserInput::Runs(true), cx);
    }

    pub(super) fn handle_input(&mut self, input: BrowserInput<'_>, cx: &mut HostContext<'_>) {
        self.drive(cx, |machine, now, out| machine.handle(input, now, out));
    }

    /// Passes the network names that are online on this host to the browser of each adapter.
    fn announce_virtual_names(&mut self, is_graceful: bool, cx: &mut HostContext<'_>) {
        for adapter in 0..self.adapters.len() as u8 {
            let subnet = self.adapters[usize::from(adapter)].at.1;
            let addresses = self.virtual_addresses.iter().filter(|it| it.subnet == subnet);
            let names = SortedSet::from_iter(addresses.flat_map(|it| it.names.iter().copied()));
            let names = &Vec::from_iter(names);
            self.handle_input(BrowserInput::VirtualNames { adapter, names, is_graceful }, cx);
        }
    }

    fn drive(
        &mut self,
        cx: &mut HostContext<'_>,
        act: impl FnOnce(&mut BrowserHost, Now, &mut Outbox<BrowserOutput>),
    ) {
        // The host is off, has no address yet, or has NetBIOS switched off.
        let Some(machine) = &mut self.machine else { return };
        let mut out = cx.take_outbox();
        act(machine, cx.now(), &mut out);
        let mut items = std::mem::take(&mut out.items);
        items.drain(..).for_each(|output| self.apply(output, &out, cx));
        out.items = items;
        cx.shared::<SpareOutbox<_>>().put_back(out);
        for adapter in 0..self.adapters.len() {
            if self.adapters[adapter].status.is_some() {
                self.emit_status(adapter as u8, cx);
            }
        }
        while let Some(stream) = self.streams.broken.pop() {
            self.handle_input(BrowserInput::Stream(stream, SessionEvent::Closed), cx);
        }
    }

    fn apply(
        &mut self,
        output: BrowserOutput,
        out: &Outbox<BrowserOutput>,
        cx: &mut HostContext<'_>,
    ) {
        let at = |adapter: u8| self.adapters[usize::from(adapter)].at;
        match output {
            BrowserOutput::Send { adapter, to, bytes } => {
                let (interface, on, address) = at(adapter);
                let to = to.unwrap_or_else(|| SocketAddrV4::new(cx.broadcast_of(on), PORT));
                let header = PacketHeader::udp(SocketAddrV4::new(address, PORT), to);
                cx.send(interface, &header, out.bytes(bytes));
            }
            BrowserOutput::Connect { stream, adapter, to } => {
                self.streams.connect(stream, at(adapter).2, to, cx);
            }
            BrowserOutput::StreamSend { stream, bytes } => {
                self.streams.send(stream, out.bytes(bytes), cx)
            }
            BrowserOutput::StreamClose { stream } => self.streams.close(stream, cx),
            BrowserOutput::Call(call) => cx.notify(call),
            // Two adapters on one subnet share one subscription, so restore the topics that the
            // other still needs.
            BrowserOutput::Listen { adapter, topic, on } => {
                listen(at(adapter).1, topic, on, cx);
                if !on && self.adapters.len() > 1 {
                    self.set_subscriptions(true, cx);
                }
            }
            BrowserOutput::Sniff { adapter, on } => {
                let bound = &mut self.adapters[usize::from(adapter)];
                bound.sniffing.is_wanted = on;
                bound.sniffing.count(0, bound.at.1, cx);
            }
            BrowserOutput::Browsed { request, servers } => {
                cx.emit_event(BrowseRequestEvent::Finished(request, servers));
            }
            BrowserOutput::Observed(adapter, seen) => self.observed(adapter, seen, cx),
        }
    }

    fn observed(&mut self, adapter: u8, seen: BrowserObservation, cx: &mut HostContext<'_>) {
        use BrowserObservation::*;
        let domain = self.plan.config.domain;
        let event = match seen {
            Role(_) => return self.emit_status(adapter, cx),
            Event(event, name) => {
                return cx.emit(HostEventKind::Logged(LogEntry { name, ..log_entry(event) }));
            }
            Contest(step) => EventKind::Contest(domain, step),
            NoDomainMaster => EventKind::NoDomainMaster,
            Election(cause) => EventKind::Election(domain, cause),
            ForeignElection(of) => EventKind::Election(of, ElectionCause::ClientUnanswered),
            Listed(kind, changes) => EventKind::Listed(kind, changes),
            Fetched(from, outcome) => EventKind::Fetched(from, outcome),
            Announced(name, period) => EventKind::Announced(name, period),
            Sent(kind, bytes) => EventKind::Sent(kind, bytes),
        };
        cx.emit_event(AdapterEvent(adapter, event));
    }

    /// Emits the status of an adapter's browser if it has changed, followed by its current server
    /// list.
    fn emit_status(&mut self, adapter: u8, cx: &mut HostContext<'_>) {
        let machine = self.machine.as_ref().expect("only a running browser has a status");
        let BoundAdapter { at: (interface, subnet, _), status: reported, .. } =
            &mut self.adapters[usize::from(adapter)];
        let (config, scope) = (machine.config(), machine.scope().clone());
        let status = BrowserStatus {
            electorate: Electorate {
                subnet: *subnet,
                group: config.domain,
                scope,
                unrouted: cx.unrouted_network(*interface),
            },
            interface: *interface,
            role: machine.role(adapter),
            is_domain_master: machine.is_domain_master(),
            is_visible: !config.profile.hidden,
            virtual_names: machine.virtual_names(adapter).to_vec(),
        };
        if reported.as_ref() == Some(&status) {
            return;
        }
        let mut emit = |event| cx.emit_event(AdapterEvent(adapter, event));
        if reported.replace(status.clone()).is_some_and(|old| old.electorate != status.electorate) {
            emit(EventKind::Status(None));
        }
        let list = machine.list(adapter, ListKind::Servers).filter(|_| status.keeps_list());
        emit(EventKind::Status(Some(status)));
        if let Some(list) = list {
            let all = list.entries().map(|entry| (entry.name, true));
            emit(EventKind::Listed(ListKind::Servers, all.collect()));
        }
    }

    /// Emits an event if a master browser has received an election frame or another master's
    /// announcement.
    ///
    /// The event lets the single-master invariant see which frames arrived, even if the browser
    /// ignored them.
    fn emit_rival_frame(&self, adapter: u8, received: &Received<'_>, cx: &mut HostContext<'_>) {
        if self.adapters[usize::from(adapter)].status.as_ref().is_some_and(BrowserStatus::is_master)
            && let Some(kind) = peek_frame(received.bytes).map(|(_, frame)| frame.kind())
            && matches!(kind, FrameKind::LocalMasterAnnouncement | FrameKind::RequestElection)
        {
            let event = EventKind::Received(kind, *received.from.ip());
            cx.emit_event(AdapterEvent(adapter, event));
        }
    }

    /// Subscribes the host to all topics of the state machine, or unsubscribes it from all if
    /// `open` is `false`.
    fn set_subscriptions(&self, open: bool, cx: &mut HostContext<'_>) {
        let Some(machine) = &self.machine else { return };
        for (adapter, bound) in (0..).zip(&self.adapters) {
            machine.topics(adapter).for_each(|topic| listen(bound.at.1, topic, open, cx));
            bound.sniffing.apply(open, bound.at.1, cx);
        }
    }
}

fn listen(on: SubnetId, topic: NetbiosName, wants: bool, cx: &mut HostContext<'_>) {
    let subscription = if wants { Subscription::Member } else { Subscription::Unsubscribed };
    cx.listen(on, PORT, *topic.as_bytes(), subscription);
}

impl Service for BrowserService {
    fn listens_on(&self, port: u16) -> bool {
        port == PORT
    }

    fn process(&self) -> Option<ServiceProcess> {
        let runs = self.machine.as_ref().is_some_and(|it| it.role(0) != BrowserRole::NonBrowser);
        Some(ServiceProcess { name: SERVICE, runs })
    }

    fn crash(&mut self, cx: &mut HostContext<'_>) {
        self.has_crashed = true;
        self.handle_input(BrowserInput::Crash, cx);
    }

    fn restart(&mut self, cx: &mut HostContext<'_>) {
        if self.has_crashed {
            self.start(cx);
        }
    }

    fn on_datagram(
        &mut self,
        received: &Received<'_>,
        cx: &mut HostContext<'_>,
    ) -> Option<CpuWork> {
        let Received { broadcast, bytes, to, .. } = *received;
        for adapter in 0..self.adapters.len() as u8 {
            let (interface, _, address) = self.adapters[usize::from(adapter)].at;
            let arrives =
                if broadcast { cx.reaches(received, interface) } else { address == *to.ip() };
            if arrives {
                self.emit_rival_frame(adapter, received, cx);
                self.handle_input(BrowserInput::Datagram { adapter, broadcast, bytes }, cx);
            }
        }
        None
    }

    fn on_sniffed(&mut self, received: &Received<'_>, cx: &mut HostContext<'_>) {
        for adapter in 0..self.adapters.len() {
            let bound = &mut self.adapters[adapter];
            if cx.reaches(received, bound.at.0) {
                bound.sniffing.count(1, bound.at.1, cx);
                self.handle_input(BrowserInput::Woken(adapter as u8), cx);
            }
        }
    }

    fn on_stream_event(&mut self, id: TcpStreamId, event: &StreamEvent, cx: &mut HostContext<'_>) {
        let (stream, event) = self.streams.translate_event(id, event, cx);
        self.handle_input(BrowserInput::Stream(stream, event), cx);
    }

    fn prefetch(&self) {
        prefetch_all(&self.adapters[..]);
        self.machine.iter().for_each(BrowserHost::prefetch);
    }

    fn next_deadline(&self) -> Option<SimTime> {
        let suppressed = self.adapters.iter().filter_map(|it| it.sniffing.suppressed_until());
        suppressed.chain(self.machine.as_ref()?.next_deadline()).min()
    }

    fn on_deadline(&mut self, cx: &mut HostContext<'_>) {
        for bound in self.adapters.iter_mut().filter(|it| it.sniffing.is_wanted) {
            bound.sniffing.count(0, bound.at.1, cx);
        }
        self.drive(cx, BrowserHost::on_deadline);
    }

    fn boot(&mut self, cx: &mut HostContext<'_>) {
        self.starts += 1;
        let rng = SuspendedRngStream::new(&format!("host/{}/browser/{}", self.name, self.starts));
        let bind = |at| BoundAdapter { at, sniffing: Sniffing::default(), status: None };
        self.adapters = cx.adapters().map(bind).take(u8::MAX.into()).collect();
        self.adapters.shrink_to_fit();
        let addresses = Vec::from_iter(self.adapters.iter().map(|adapter| adapter.at.2));
        let (config, rng) =
            (configured(&self.plan, cx.registry()), (cx.rng_factory().clone(), rng));
        let mut machine = BrowserHost::new(config, self.computer, self.role, &addresses, rng);
        if let Some(settings) = self.suspended.take() {
            machine.restore(*settings);
        }
        self.machine = Some(machine);
        cx.accept_streams(SESSION_PORT);
        self.handle_input(BrowserInput::Boot, cx);
    }

    fn stop(&mut self, cx: &mut HostContext<'_>) -> bool {
        self.handle_input(BrowserInput::ShutDown, cx);
        true
    }

    fn on_host_down(&mut self, _how: StopKind, cx: &mut HostContext<'_>) {
        self.set_subscriptions(false, cx);
        for (adapter, _) in (0..).zip(self.adapters.drain(..)).filter(|(_, it)| it.status.is_some())
        {
            cx.emit_event(AdapterEvent(adapter, EventKind::Status(None)));
        }
        if cx.host_state() == HostState::Off {
            (self.suspended, self.has_crashed) = (None, false);
        } else if let Some(machine) = &self.machine {
            self.suspended = Some(Box::new(machine.running_settings()));
        }
        (self.machine, self.streams, self.virtual_addresses) = Default::default();
        cx.end_work();
    }

    fn moved(&mut self, _from: SubnetId, cx: &mut HostContext<'_>) {
        if cx.host_state() == HostState::On {
            self.resumed(cx);
        }
    }

    /// Rebinds the first adapter if the host was moved while it was paused.
    fn resumed(&mut self, cx: &mut HostContext<'_>) {
        if self.adapters.first().is_some_and(|first| first.at != cx.adapter()) {
            self.set_subscriptions(false, cx);
            self.adapters[0].at = cx.adapter();
            self.set_subscriptions(true, cx);
            self.handle_input(BrowserInput::Moved(cx.adapter().2), cx);
        }
    }

    /// Applies MasterPeriodicity, the only value that takes effect without a restart (Q134985).
    fn registry_changed(&mut self, _key: Option<&KeyPath>, cx: &mut HostContext<'_>) {
        let Some(machine) = &self.machine else { return };
        let period = configured(&self.plan, cx.registry()).profile.master_periodicity;
        if period != machine.config().profile.master_periodicity {
            let mut config = BrowserConfig::clone(machine.config());
            config.profile.master_periodicity = period;
            self.handle_input(BrowserInput::Configure(Arc::new(config)), cx);
        }
    }

    fn notice(&mut self, notice: &dyn Any, cx: &mut HostContext<'_>) {
        if let Some(reply) = notice.downcast_ref() {
            self.handle_input(BrowserInput::Name(reply), cx);
        } else if let Some(&NetbiosSwitched(is_on)) = notice.downcast_ref() {
            if is_on { self.boot(cx) } else { self.on_host_down(StopKind::ShutDown, cx) }
        } else if let Some(&PrimaryController(is_primary)) = notice.downcast_ref() {
            self.role = DomainRole::controller(is_primary);
            self.suspended.iter_mut().for_each(|settings| settings.was_promoted = is_primary);
            self.handle_input(BrowserInput::PrimaryController(is_primary), cx);
        } else if let Some(&VirtualNameChange { number, name, state }) = notice.downcast_ref()
            && name.suffix() == Suffix::SERVER
            && let Some(address) = self.virtual_addresses.iter_mut().find(|it| it.number == number)
        {
            let name = name.with_suffix(Suffix::WORKSTATION);
            address.names.retain(|&own| own != name);
            address.names.extend((state == VirtualNameStatus::Held).then_some(name));
            self.announce_virtual_names(state == VirtualNameStatus::Released, cx);
        } else if let Some(&HostNotice::AddressUp { number, interface, .. }) = notice.downcast_ref()
        {
            let subnet = cx.adapter_of(interface).1;
            self.virtual_addresses.push(VirtualAddress { number, subnet, names: Vec::new() });
        } else if let Some(&HostNotice::AddressDown { number, .. }) = notice.downcast_ref() {
            // Another node may already announce the names, so they are dropped silently.
            self.virtual_addresses.retain(|it| it.number != number);
            self.announce_virtual_names(false, cx);
        }
    }
}
