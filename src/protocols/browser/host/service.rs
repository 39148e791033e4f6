//! Ports 138 and 139 of a simulated host: connects [`BrowserHost`] to the simulated network and to
//! the host's NetBT.
//!
//! Every input and deadline goes through `drive`, which carries out the machine's outputs and then
//! emits any change of status. The census of browsers is built from those events, so each status
//! that was emitted must be withdrawn when its adapter goes away.
//!
//! The machine and `adapters` are created together in `boot` and dropped together in
//! `on_host_down`; the machine's adapter numbers are indices into `adapters`. Both also run
//! while the host stays on, if it loses its address or NetBIOS. `suspended` bridges such a gap, so
//! a setting that can change meanwhile must be written there as well as sent to the machine.

use super::events::{
    AdapterEvent, BrowseRequestEvent, BrowserId, BrowserStatus, Electorate, EventKind,
    ForeignRequest, log_entry,
};
use super::registry::{BrowserPlan, configured};
use super::sessions::SessionStreams;
use super::sniffing::Sniffing;
use crate::machines::fetch::{SESSION_PORT, SessionEvent};
use crate::machines::host::{BrowserHost, RunningSettings};
use crate::machines::io::{
    BrowseFailure, BrowserInput, BrowserObservation, BrowserOutput, BrowserRole, ElectionCause,
    ListKind,
};
use crate::machines::list::BrowseList;
use crate::machines::profile::{BrowserConfig, DomainRole};
use crate::machines::wire::browse::{FrameKind, peek_frame};
use crate::machines::wire::datagram::PORT;
use std::any::Any;
use std::net::{Ipv4Addr, SocketAddrV4};
use std::sync::Arc;
use winstorm_base::{
    Machine, Now, Outbox, SimTime, SortedSet, SpareOutbox, SuspendedRngStream, prefetch_all,
};
use winstorm_registry::KeyPath;
use winstorm_sim::cpu::CpuWork;
use winstorm_sim::net::{InterfaceId, PacketHeader, StreamEvent, SubnetId, TcpStreamId};
use winstorm_sim::{
    Cloner, Handle, HostContext, HostEventKind, HostId, HostNotice, HostState, LogEntry, Received,
    Service, ServiceProcess, StopKind, Subscription, World,
};
use winstorm_wire::name_calls::NameReply;
use winstorm_wire::name_notices::{
    NetbiosSwitched, PrimaryController, VirtualNameChange, VirtualNameStatus,
};
use winstorm_wire::{NetbiosName, Suffix};

/// The name of the Computer Browser service in the service control manager.
pub(crate) const SERVICE: &str = "Browser";

#[derive(Clone, Debug)]
pub(crate) struct BrowserService {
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
#[derive(Clone, Debug)]
struct VirtualAddress {
    /// The number by which notices refer to the address.
    number: u16,
    subnet: SubnetId,
    /// The network names that are online at the address, with suffix `<00>`.
    names: Vec<NetbiosName>,
}

/// An adapter that the state machine is bound to.
#[derive(Clone, Debug)]
struct BoundAdapter {
    interface: InterfaceId,
    subnet: SubnetId,
    address: Ipv4Addr,
    sniffing: Sniffing,
    /// The status last reported, or `None` before the adapter's browser has started.
    status: Option<BrowserStatus>,
}

/// Returns the current status of the browser on each adapter of `host`.
pub(crate) fn browser_statuses(
    host: HostId,
    world: &World,
) -> impl Iterator<Item = &BrowserStatus> {
    let service = world.host(host).service::<BrowserService>();
    service
        .into_iter()
        .flat_map(|service| &service.adapters)
        .filter_map(|adapter| adapter.status.as_ref())
}

/// Returns the current status of one browser.
pub(crate) fn browser_status((host, adapter): BrowserId, world: &World) -> Option<&BrowserStatus> {
    let service = world.host(host).service::<BrowserService>()?;
    service.adapters.get(usize::from(adapter))?.status.as_ref()
}

/// Returns the state machine of `host`, or `None` if it is not running.
pub(crate) fn machine_of(host: HostId, world: &World) -> Option<&BrowserHost> {
    world.host(host).service::<BrowserService>()?.machine.as_ref()
}

/// Returns a browser's server list, or `None` if the browser is not a master.
pub(crate) fn list_as_master(id: BrowserId, world: &World) -> Option<&BrowseList> {
    if !browser_status(id, world)?.is_master() {
        return None;
    }
    let (host, adapter) = id;
    machine_of(host, world)?.list(adapter, ListKind::Servers)
}

/// Returns the lists of one kind that `host` keeps: one for each adapter on which it is a master or
/// backup.
pub(crate) fn lists(
    host: HostId,
    kind: ListKind,
    world: &World,
) -> impl Iterator<Item = &BrowseList> {
    world.host(host).service::<BrowserService>().into_iter().flat_map(move |service| {
        let keeps =
            |bound: &BoundAdapter| bound.status.as_ref().is_some_and(BrowserStatus::keeps_list);
        let keeping = (0..).zip(&service.adapters).filter(move |(_, bound)| keeps(bound));
        keeping.filter_map(move |(adapter, _)| service.machine.as_ref()?.list(adapter, kind))
    })
}

impl BrowserService {
    pub(crate) fn new(plan: Arc<BrowserPlan>, name: &str, computer: NetbiosName) -> BrowserService {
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
    pub(crate) fn browse(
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
    pub(crate) fn start(&mut self, cx: &mut HostContext<'_>) {
        let config = configured(&self.plan, cx.registry());
        self.has_crashed = false;
        if let Some(settings) = &mut self.suspended {
            settings.config = config.clone();
            settings.runs = true;
        }
        self.handle_input(BrowserInput::Configure(config), cx);
        self.handle_input(BrowserInput::Runs(true), cx);
    }

    pub(crate) fn handle_input(&mut self, input: BrowserInput<'_>, cx: &mut HostContext<'_>) {
        self.drive(cx, |machine, now, out| machine.handle(input, now, out));
    }

    /// Tracks a cluster's network name, which is announced while its `<20>` name is held.
    fn on_virtual_name_change(&mut self, change: &VirtualNameChange, cx: &mut HostContext<'_>) {
        let &VirtualNameChange { number, name, state } = change;
        if name.suffix() != Suffix::SERVER {
            return;
        }
        let mut addresses = self.virtual_addresses.iter_mut();
        let Some(address) = addresses.find(|address| address.number == number) else { return };
        let name = name.with_suffix(Suffix::WORKSTATION);
        address.names.retain(|&online| online != name);
        if state == VirtualNameStatus::Held {
            address.names.push(name);
        }
        let is_graceful = state == VirtualNameStatus::Released;
        self.announce_virtual_names(is_graceful, cx);
    }

    /// Passes the network names that are online on this host to the browser of each adapter.
    /// Unless `is_graceful`, the names that have gone are dropped without an announcement.
    fn announce_virtual_names(&mut self, is_graceful: bool, cx: &mut HostContext<'_>) {
        for adapter in 0..self.adapters.len() as u8 {
            let subnet = self.adapters[usize::from(adapter)].subnet;
            let addresses =
                self.virtual_addresses.iter().filter(|address| address.subnet == subnet);
            let names =
                SortedSet::from_iter(addresses.flat_map(|address| address.names.iter().copied()));
            let names = &Vec::from_iter(names);
            self.handle_input(BrowserInput::VirtualNames { adapter, names, is_graceful }, cx);
        }
    }

    /// Calls `act` on the state machine, carries out its outputs and reports any change of status.
    fn drive(
        &mut self,
        cx: &mut HostContext<'_>,
        act: impl FnOnce(&mut BrowserHost, Now, &mut Outbox<BrowserOutput>),
    ) {
        // The host is off, has no address yet, or has NetBIOS switched off.
        let Some(machine) = &mut self.machine else { return };
        let mut out = cx.take_outbox();
        act(machine, cx.now(), &mut out);

        // The outputs refer to bytes in `out`. The emptied vector goes back for its capacity.
        let mut items = std::mem::take(&mut out.items);
        for output in items.drain(..) {
            self.apply(output, &out, cx);
        }
        out.items = items;
        cx.shared::<SpareOutbox<_>>().put_back(out);

        // An adapter's first status is emitted only when its browser reports a role.
        for adapter in 0..self.adapters.len() {
            if self.adapters[adapter].status.is_some() {
                self.emit_status(adapter as u8, cx);
            }
        }
        // This calls `drive` again, so it comes after all outputs have been carried out.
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
        let bound = |adapter: u8| &self.adapters[usize::from(adapter)];
        match output {
            BrowserOutput::Send { adapter, to, bytes } => {
                let BoundAdapter { interface, subnet, address, .. } = *bound(adapter);
                let to = to.unwrap_or_else(|| SocketAddrV4::new(cx.broadcast_of(subnet), PORT));
                let header = PacketHeader::udp(SocketAddrV4::new(address, PORT), to);
                cx.send(interface, &header, out.bytes(bytes));
            }
            BrowserOutput::Connect { stream, adapter, to } => {
                self.streams.connect(stream, bound(adapter).address, to, cx);
            }
            BrowserOutput::StreamSend { stream, bytes } => {
                self.streams.send(stream, out.bytes(bytes), cx)
            }
            BrowserOutput::StreamClose { stream } => self.streams.close(stream, cx),
            BrowserOutput::Call(call) => cx.notify(call),
            // Two adapters on one subnet share one subscription, so restore the topics that the
            // other still needs.
            BrowserOutput::Listen { adapter, topic, on } => {
                listen(bound(adapter).subnet, topic, on, cx);
                if !on && self.adapters.len() > 1 {
                    self.subscribe_all(cx);
                }
            }
            BrowserOutput::Sniff { adapter, on } => {
                let bound = &mut self.adapters[usize::from(adapter)];
                bound.sniffing.is_wanted = on;
                bound.sniffing.count(0, bound.subnet, cx);
            }
            BrowserOutput::Browsed { request, servers } => {
                cx.emit_event(BrowseRequestEvent::Finished(request, servers));
            }
            BrowserOutput::Observed(adapter, observation) => {
                self.observed(adapter, observation, cx)
            }
        }
    }

    fn observed(&mut self, adapter: u8, observation: BrowserObservation, cx: &mut HostContext<'_>) {
        use BrowserObservation::*;
        let domain = self.plan.config.domain;
        let event = match observation {
            Role(_) => return self.emit_status(adapter, cx),
            Event(event, name) => {
                return cx.emit(HostEventKind::Logged(LogEntry { name, ..log_entry(event) }));
            }
            Contest(step) => EventKind::Contest(domain, step),
            NoDomainMaster => EventKind::NoDomainMaster,
            Election(cause) => EventKind::Election(domain, cause),
            ForeignElection(foreign) => {
                EventKind::Election(foreign, ElectionCause::ClientUnanswered)
            }
            Listed(kind, changes) => EventKind::Listed(kind, changes),
            Fetched(from, outcome) => EventKind::Fetched(from, outcome),
            Truncated { from, kind, last } => EventKind::Truncated { from, kind, last },
            Announced(name, period) => EventKind::Announced(name, period),
            Sent(kind, bytes) => EventKind::Sent(kind, bytes),
        };
        cx.emit_event(AdapterEvent(adapter, event));
    }

    /// Emits the status of an adapter's browser if it has changed, followed by its current server
    /// list.
    fn emit_status(&mut self, adapter: u8, cx: &mut HostContext<'_>) {
        let machine = self.machine.as_ref().expect("only a running browser has a status");
        let BoundAdapter { interface, subnet, status: reported, .. } =
            &mut self.adapters[usize::from(adapter)];
        let config = machine.config();
        let scope = machine.scope().clone();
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
        // The census requires a browser to leave one electorate before it joins another.
        if reported.replace(status.clone()).is_some_and(|old| old.electorate != status.electorate) {
            emit(EventKind::Status(None));
        }
        let keeps_list = status.keeps_list();
        emit(EventKind::Status(Some(status)));
        if keeps_list && let Some(list) = machine.list(adapter, ListKind::Servers) {
            let added = list.entries().map(|entry| (entry.name, true));
            emit(EventKind::Listed(ListKind::Servers, added.collect()));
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

    fn subscribe_all(&self, cx: &mut HostContext<'_>) {
        self.set_subscriptions(true, cx);
    }

    fn unsubscribe_all(&self, cx: &mut HostContext<'_>) {
        self.set_subscriptions(false, cx);
    }

    /// Subscribes the host to all topics of the state machine, or unsubscribes it from all if
    /// `open` is `false`.
    fn set_subscriptions(&self, open: bool, cx: &mut HostContext<'_>) {
        let Some(machine) = &self.machine else { return };
        for (adapter, bound) in (0..).zip(&self.adapters) {
            for topic in machine.topics(adapter) {
                listen(bound.subnet, topic, open, cx);
            }
            bound.sniffing.apply(open, bound.subnet, cx);
        }
    }
}

fn listen(on: SubnetId, topic: NetbiosName, wants: bool, cx: &mut HostContext<'_>) {
    let subscription = if wants { Subscription::Member } else { Subscription::Unsubscribed };
    cx.listen(on, PORT, *topic.as_bytes(), subscription);
}

impl Service for BrowserService {
    fn try_clone(&self, cloner: &mut Cloner) -> Option<Box<dyn Service>> {
        let mut copy = self.clone();
        if let Some(machine) = &mut copy.machine {
            machine.rng_factory_mut().rebind(cloner);
        }
        Some(Box::new(copy))
    }

    fn listens_on(&self, port: u16) -> bool {
        port == PORT
    }

    fn process(&self) -> Option<ServiceProcess> {
        let runs =
            self.machine.as_ref().is_some_and(|machine| machine.role(0) != BrowserRole::NonBrowser);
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
            let BoundAdapter { interface, address, .. } = self.adapters[usize::from(adapter)];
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
            if cx.reaches(received, bound.interface) {
                bound.sniffing.count(1, bound.subnet, cx);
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
        if let Some(machine) = &self.machine {
            machine.prefetch();
        }
    }

    fn next_deadline(&self) -> Option<SimTime> {
        let suppressed = self.adapters.iter().filter_map(|bound| bound.sniffing.suppressed_until());
        suppressed.chain(self.machine.as_ref()?.next_deadline()).min()
    }

    fn on_deadline(&mut self, cx: &mut HostContext<'_>) {
        // Counting no wake-up resumes sniffing if the second in which it was suppressed is over.
        for bound in self.adapters.iter_mut().filter(|bound| bound.sniffing.is_wanted) {
            bound.sniffing.count(0, bound.subnet, cx);
        }
        self.drive(cx, BrowserHost::on_deadline);
    }

    fn boot(&mut self, cx: &mut HostContext<'_>) {
        self.starts += 1;
        let rng = SuspendedRngStream::new(&format!("host/{}/browser/{}", self.name, self.starts));
        let bind = |(interface, subnet, address)| BoundAdapter {
            interface,
            subnet,
            address,
            sniffing: Sniffing::default(),
            status: None,
        };
        // The number of adapters must fit into a `u8`.
        self.adapters = cx.adapters().map(bind).take(u8::MAX.into()).collect();
        self.adapters.shrink_to_fit();

        let addresses = Vec::from_iter(self.adapters.iter().map(|adapter| adapter.address));
        let config = configured(&self.plan, cx.registry());
        let rng = (cx.rng_factory().clone(), rng);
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
        // The machine and the adapters are still needed to name the subscriptions.
        self.unsubscribe_all(cx);
        for (adapter, bound) in (0..).zip(self.adapters.drain(..)) {
            if bound.status.is_some() {
                cx.emit_event(AdapterEvent(adapter, EventKind::Status(None)));
            }
        }

        if cx.host_state() == HostState::Off {
            self.suspended = None;
            self.has_crashed = false;
        } else if let Some(machine) = &self.machine {
            self.suspended = Some(Box::new(machine.running_settings()));
        }
        self.machine = None;
        self.streams = SessionStreams::default();
        self.virtual_addresses = Vec::new();
        cx.end_work();
    }

    fn moved(&mut self, _from: SubnetId, cx: &mut HostContext<'_>) {
        if cx.host_state() == HostState::On {
            self.resumed(cx);
        }
    }

    /// Rebinds the first adapter if the host was moved while it was paused.
    fn resumed(&mut self, cx: &mut HostContext<'_>) {
        let Some(first) = self.adapters.first() else { return };
        if (first.interface, first.subnet, first.address) == cx.adapter() {
            return;
        }

        self.unsubscribe_all(cx);
        let first = &mut self.adapters[0];
        (first.interface, first.subnet, first.address) = cx.adapter();
        self.subscribe_all(cx);
        self.handle_input(BrowserInput::Moved(self.adapters[0].address), cx);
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
        if let Some(reply) = notice.downcast_ref::<NameReply>() {
            self.handle_input(BrowserInput::Name(reply), cx);
        } else if let Some(&NetbiosSwitched(is_on)) = notice.downcast_ref() {
            if is_on { self.boot(cx) } else { self.on_host_down(StopKind::ShutDown, cx) }
        } else if let Some(&PrimaryController(is_primary)) = notice.downcast_ref() {
            self.role = DomainRole::controller(is_primary);
            if let Some(settings) = &mut self.suspended {
                settings.was_promoted = is_primary;
            }
            self.handle_input(BrowserInput::PrimaryController(is_primary), cx);
        } else if let Some(change) = notice.downcast_ref::<VirtualNameChange>() {
            self.on_virtual_name_change(change, cx);
        } else if let Some(&HostNotice::AddressUp { number, interface, .. }) = notice.downcast_ref()
        {
            let (_, subnet, _) = cx.adapter_of(interface);
            self.virtual_addresses.push(VirtualAddress { number, subnet, names: Vec::new() });
        } else if let Some(&HostNotice::AddressDown { number, .. }) = notice.downcast_ref() {
            // Another node may already announce the names, so they are dropped silently.
            self.virtual_addresses.retain(|address| address.number != number);
            self.announce_virtual_names(false, cx);
        }
    }
}
