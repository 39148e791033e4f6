//! The cluster service on a simulated node: a [`ClusterNode`] connected to the node's network,
//! registry and disks, together with the code of its resources.
//!
//! The service's process can start and end many times while the node runs. The state of the node's
//! drivers and of the service control manager outlives it.
//!
//! A change must keep these rules:
//!
//! - The machine is not called while its outputs are carried out. Replies wait in `answers`, so an
//!   entry point that delivers an input or queues a reply must call `drain` afterwards.
//! - Whatever must not outlive the process is reset in `on_process_exit`, through which every stop,
//!   halt and crash passes.
//! - `due` and `resumed_at` are in simulation time, and the deadlines are on the host's clock.
//! - Two fields are caches. Call `update_next_due` after changing `due`. Keep `online_counts` right
//!   with `set_state`, or with `recount_online` after changing the configurations in `dlls`.

use super::events::{ClusterProtocolEvent, ENDED_WITH_ERROR, ExitReason};
use super::key_watches::KeyWatches;
use super::resources::{Dll, HeldAddress, RecordWrites, Topic};
use super::shares::ShareSession;
use super::site::{ClusterSite, ClusterSpec, Clusters};
use super::sql_server::SqlNotice;
use super::storage::own_path;
use crate::machines::availability::ClusterCall;
use crate::machines::config::ResourceConfig;
use crate::machines::database::HiveWriter;
use crate::machines::io::{
    CLUSDB, ClusterInput, ClusterOutput, Control, HaltReason, ResourceState, ShareHost,
    StartSwitches, StoredHive, Ticket,
};
use crate::machines::node::{ClusterNode, PORT};
use crate::machines::wire::errors::CALL_FAILED;
use crate::machines::wire::{DbChange, DiskId, GroupId, NetworkId, NodeId, NodeSet, ResourceId};
use std::any::Any;
use std::collections::VecDeque;
use std::net::Ipv4Addr;
use std::sync::Arc;
use winstorm_base::{
    Machine, SimDuration, SimTime, SortedMap, SortedSet, SpareOutbox, SuspendedRngStream,
    TimerPhase, earliest,
};
use winstorm_registry::{KeyPath, names_equal};
use winstorm_scenario::observation::serving::Hung;
use winstorm_sim::cpu::CpuWork;
use winstorm_sim::net::{InterfaceId, StreamEvent, TcpStreamId};
use winstorm_sim::{
    Cloner, HostContext, HostEventKind, HostNotice, HostState, Received, Service, ServiceProcess,
    StopKind,
};
use winstorm_wire::NetbiosName;
use winstorm_wire::name_notices::{HostRecordFailed, VirtualNameChange, VirtualNameStatus};

/// The name of the cluster service in the service control manager.
pub(crate) const SERVICE: &str = "ClusSvc";
/// The name of the registry hive that holds the cluster database.
pub(crate) const CLUSTER_KEY: &str = "Cluster";
/// The request ID used for cluster database changes made by cluster-aware programs on the node. The
/// value keeps them apart from administrators' requests, which the scenario driver numbers.
pub(super) const OWN_REQUEST: u32 = u32::MAX;
/// The extra time that a host shutdown allows the cluster service beyond the profile's
/// `shutdown_budget`. After that, the shutdown continues even if the service has not stopped.
const STOP_GRACE: SimDuration = SimDuration::from_secs(10);

/// A node's adapter on a network and its configured address, or `None` if the node has no adapter
/// there.
pub(super) type Card = Option<(InterfaceId, Ipv4Addr)>;

/// Work scheduled for a later time.
#[derive(Clone, Debug)]
pub(crate) enum ScheduledWork {
    /// A disk has completed a request, and this reply is to be delivered to the cluster service.
    Answer(ClusterInput<'static>),
    /// A volume mount is ready to be completed.
    Mounted(Ticket, DiskId),
    /// A resource DLL finishes bringing the resource online (if `online` is set) or taking it
    /// offline. `call` is the sequence number of the DLL call that started the work. The work is
    /// ignored if the DLL has been called again since.
    Step { resource: ResourceId, call: u32, online: bool },
}

/// The cluster service on a node.
#[derive(Clone, Debug)]
pub struct ClusterHost {
    /// The cluster's index in the world.
    site: usize,
    pub(crate) node: NodeId,
    pub(crate) spec: Arc<ClusterSpec>,
    /// The adapters of all nodes, indexed by node and then by network.
    pub(super) cards: Arc<[Vec<Card>]>,
    /// The protocol's state machine, which exists exactly while the process runs.
    pub(crate) machine: Option<Box<ClusterNode>>,
    pub(crate) out: SpareOutbox<ClusterOutput>,
    /// Whether the service is hung, in which case only its drivers run.
    pub(crate) hung: bool,
    /// The time at which the cluster driver ends the hung service of a failover cluster.
    hang_limit: Option<SimTime>,
    /// The simulation time at which the driver stops the host instead, in the versions that do so.
    pub(crate) bug_check_at: Option<SimTime>,
    /// The networks on which the service counts this node's interface as failed.
    pub(crate) failed_interfaces: SortedSet<NetworkId>,
    /// Whether a fault has crashed the service, and nothing has started the service since.
    has_crashed: bool,
    resumed_at: Option<SimTime>,
    /// The time of the service's next start.
    start_at: Option<SimTime>,
    /// The timer phase for the first start since the host booted.
    timer_phase: TimerPhase,
    /// The switches for the next start, if they differ from those of the specification.
    switches: Option<StartSwitches>,
    /// Whether an administrator has asked the running service to stop.
    is_stop_requested: bool,
    /// The time at which a shutdown continues without waiting for the service.
    stop_by: Option<SimTime>,

    /// The administrators' requests that the service has yet to answer.
    pub(super) open_requests: SortedSet<u32>,
    /// Inputs to deliver to the service once it has finished handling the current one.
    pub(crate) answers: VecDeque<ClusterInput<'static>>,
    /// Scheduled work, ordered by simulation time and then by insertion. Disks do not follow the host's
    /// clock, whose rate can change while they work.
    pub(crate) due: VecDeque<(SimTime, ScheduledWork)>,
    /// The time at which the first of `due` is expected, on the host's clock.
    next_due: Option<SimTime>,
    /// The connections to the quorum shares of other nodes, and to the witness.
    pub(crate) sessions: SortedMap<ShareHost, ShareSession>,
    pub(crate) watches: KeyWatches,
    pub(crate) record_writes: RecordWrites,
    pub(super) hive_writer: HiveWriter,
    /// The code of each resource, indexed by resource.
    pub(super) dlls: Vec<Dll>,
    /// The resources whose code is running, under each of their topics.
    pub(crate) running: SortedSet<(Topic, ResourceId)>,
    /// The resources whose service has exited since it was last started. The cluster service
    /// notices this only at its next poll.
    pub(super) exited: SortedSet<ResourceId>,
    /// The resources that a fault keeps from starting on this node.
    pub(crate) broken: SortedSet<ResourceId>,
    /// The cluster addresses that this node holds, keyed by their IP Address resources.
    pub(crate) addresses: SortedMap<ResourceId, HeldAddress>,
    /// The status of each NetBIOS name on the cluster's virtual addresses, keyed by the ID of the
    /// IP Address resource and the name.
    pub(crate) names: SortedMap<(u16, NetbiosName), VirtualNameStatus>,
    /// The state of each resource, as last reported by the service.
    states: Vec<ResourceState>,
    /// The number of online resources in each group, according to `states` and `dlls`.
    online_counts: SortedMap<GroupId, usize>,
    rng: SuspendedRngStream,
}

/// Construction and accessors for observers.
impl ClusterHost {
    pub(crate) fn new(
        site: usize,
        node: NodeId,
        spec: Arc<ClusterSpec>,
        cards: Arc<[Vec<Card>]>,
    ) -> ClusterHost {
        let config = &spec.config;
        ClusterHost {
            site,
            node,
            cards,
            machine: None,
            out: SpareOutbox::default(),
            hung: false,
            hang_limit: None,
            bug_check_at: None,
            failed_interfaces: SortedSet::new(),
            has_crashed: false,
            resumed_at: None,
            start_at: None,
            timer_phase: TimerPhase::ZERO,
            switches: None,
            is_stop_requested: false,
            stop_by: None,

            open_requests: SortedSet::new(),
            answers: VecDeque::new(),
            due: VecDeque::new(),
            next_due: None,
            sessions: SortedMap::new(),
            watches: KeyWatches::default(),
            record_writes: RecordWrites::default(),
            hive_writer: HiveWriter::default(),
            dlls: config.resources.iter().cloned().map(Dll::new).collect(),
            running: SortedSet::new(),
            exited: SortedSet::new(),
            broken: SortedSet::new(),
            addresses: SortedMap::new(),
            names: SortedMap::new(),
            states: vec![ResourceState::Offline; config.resources.len()],
            online_counts: SortedMap::new(),
            rng: SuspendedRngStream::new(&format!("cluster/{}/node/{}", config.name, node.0)),
            spec,
        }
    }

    /// Returns the cluster service, or `None` if it is not running.
    pub fn service(&self) -> Option<&ClusterNode> {
        self.machine.as_deref()
    }

    /// Returns `true` if the service is running and not hung.
    pub(crate) fn is_awake(&self) -> bool {
        self.machine.is_some() && !self.hung
    }

    /// Returns the time at which the service last resumed from a hang or a host pause. Until it
    /// learns what happened in the meantime, the service acts on stale state.
    pub(crate) fn resumed_at(&self) -> Option<SimTime> {
        self.resumed_at
    }

    /// Returns a resource's state, as last reported by this node's service.
    pub fn state(&self, resource: ResourceId) -> ResourceState {
        self.states.get(usize::from(resource.0)).copied().unwrap_or_default()
    }

    /// Returns the number of resources of `group` that this node's service last reported as online.
    pub(crate) fn online_in(&self, group: GroupId) -> usize {
        self.online_counts.get(&group).copied().unwrap_or(0)
    }

    /// Counts the resources that are reported as online, for each group that has any.
    fn count_online(&self) -> SortedMap<GroupId, usize> {
        let mut counts = SortedMap::new();
        for (dll, &state) in self.dlls.iter().zip(&self.states) {
            if state == ResourceState::Online {
                *counts.entry(dll.config.group).or_default() += 1;
            }
        }
        counts
    }

    /// Counts the online resources again, after `dlls` has grown or changed its configurations.
    pub(super) fn recount_online(&mut self) {
        self.online_counts = self.count_online();
    }

    /// Records the state that the service has reported for a resource.
    pub(super) fn set_state(&mut self, resource: ResourceId, state: ResourceState) {
        let index = usize::from(resource.0);
        if index >= self.states.len() {
            self.states.resize(index + 1, ResourceState::Offline);
        }
        let was_online = std::mem::replace(&mut self.states[index], state) == ResourceState::Online;
        if let Some(dll) = self.dlls.get(index) {
            let count = self.online_counts.entry(dll.config.group).or_default();
            *count = *count + usize::from(state == ResourceState::Online) - usize::from(was_online);
        }
    }

    /// Returns a resource of `group` that is reported as online although its service has exited.
    pub(crate) fn crashed_in(&self, group: GroupId) -> Option<ResourceId> {
        self.crashed().find(|&(_, of)| of == group).map(|(resource, _)| resource)
    }

    /// Returns the resources that are reported as online although their services have exited, each
    /// with its group.
    pub(crate) fn crashed(&self) -> impl Iterator<Item = (ResourceId, GroupId)> {
        let crashed = self.exited.iter().filter(|&&id| self.state(id) == ResourceState::Online);
        crashed.map(|&id| (id, self.dlls[usize::from(id.0)].config.group))
    }

    /// Returns a resource's configuration as of its last start on this node. Property changes take
    /// effect at the next start.
    pub(crate) fn config_at_start(&self, resource: ResourceId) -> Option<&ResourceConfig> {
        self.dlls.get(usize::from(resource.0)).map(|dll| &dll.config)
    }

    /// Returns the first resource of `group` whose code is running on this node.
    pub(crate) fn running_resource_of(&self, group: GroupId) -> Option<ResourceId> {
        self.running_with(Topic::Group(group)).next()
    }

    /// Returns `true` if a resource's code is running on this node.
    pub fn runs(&self, resource: ResourceId) -> bool {
        self.dlls.get(usize::from(resource.0)).is_some_and(Dll::runs)
    }
}

/// Access to the node's hardware and shared state.
impl ClusterHost {
    /// Returns the state that the cluster's nodes share.
    pub(crate) fn site<'a>(&self, cx: &'a mut HostContext<'_>) -> &'a mut ClusterSite {
        &mut cx.shared::<Clusters>().0[self.site]
    }

    /// Returns the adapters of `node`, indexed by network.
    #[inline]
    pub(super) fn cards_of(&self, node: NodeId) -> &[Card] {
        let cards = usize::from(node.0).checked_sub(1).and_then(|index| self.cards.get(index));
        cards.map_or(&[], Vec::as_slice)
    }

    /// Returns this node's adapter on `network`.
    #[inline]
    pub(super) fn card(&self, network: NetworkId) -> Card {
        self.cards_of(self.node).get(usize::from(network.0)).copied().flatten()
    }

    /// Schedules work for the simulation time `at`. It is dropped if the service ends first.
    #[inline]
    pub(crate) fn later(&mut self, at: SimTime, work: ScheduledWork, cx: &HostContext<'_>) {
        if self.due.back().is_none_or(|(last, _)| *last <= at) {
            self.due.push_back((at, work));
        } else {
            self.due.insert(self.due.partition_point(|(other, _)| *other <= at), (at, work));
        }
        self.update_next_due(cx);
    }

    #[inline]
    fn update_next_due(&mut self, cx: &HostContext<'_>) {
        self.next_due = self.due.front().map(|&(at, _)| cx.deadline_at(at));
    }

    /// Fails or repairs this node's adapter on `network`.
    pub(crate) fn set_adapter(
        &mut self,
        network: NetworkId,
        works: bool,
        cx: &mut HostContext<'_>,
    ) {
        let Some((card, _)) = self.card(network) else { return };
        let has_booted = !matches!(cx.host_state(), HostState::Off | HostState::Booting);
        cx.set_unplugged(card, !works);
        if self.spec.config.profile.detects_link_failure && has_booted {
            self.answers.push_back(ClusterInput::Interface { network, works });
        }
        self.addresses_follow_adapter(network, works, cx);
        self.drain(cx);
    }
}

/// The lifecycle of the service's process.
impl ClusterHost {
    /// Starts the cluster service with the given switches, unless it is running.
    pub(crate) fn start_with(&mut self, switches: StartSwitches, cx: &mut HostContext<'_>) {
        if self.machine.is_none() {
            self.switches = Some(switches);
            self.start(cx);
        }
    }

    /// Starts the process, unless it is running or all of the node's adapters are down.
    fn start(&mut self, cx: &mut HostContext<'_>) {
        self.start_at = None;
        if self.machine.is_some() {
            return;
        }
        let mut has_working_adapter = false;
        let mut failed_networks = Vec::new();
        for (index, card) in self.cards_of(self.node).iter().enumerate() {
            let Some((interface, _)) = *card else { continue };
            if cx.is_up(interface) {
                has_working_adapter = true;
            } else {
                failed_networks.push(NetworkId(index as u8));
            }
        }
        if !has_working_adapter && !failed_networks.is_empty() {
            // RPC has nothing to listen on (Q171450).
            self.switches = None;

            cx.emit(HostEventKind::Logged(ENDED_WITH_ERROR));
            return self.restart_later(cx);
        }
        self.is_stop_requested = false;
        let switches = self.switches.take().unwrap_or(self.spec.switches);
        let switches = StartSwitches { account: self.site(cx).account, ..switches };
        let mut machine = Box::new(ClusterNode::new(self.spec.config.clone(), self.node));
        machine.set_timer_phase(std::mem::take(&mut self.timer_phase));
        machine.set_placement_seed(self.site(cx).placement_seed);
        machine.set_new_cluster(self.site(cx).is_new);
        self.machine = Some(machine);
        (self.hung, self.has_crashed) = (false, false);
        cx.emit_event(ClusterProtocolEvent::Up);
        self.start_machine(switches, cx);
        if self.spec.config.profile.detects_link_failure {
            for network in failed_networks {
                self.answers.push_back(ClusterInput::Interface { network, works: false });
            }
        }
        self.drain(cx);
    }

    /// Starts the new machine from the node's own copy of the cluster database.
    fn start_machine(&mut self, switches: StartSwitches, cx: &mut HostContext<'_>) {
        let disk = cx.system().expect("a cluster node has a system").disk();
        // A missing or unreadable file is for the service to handle.
        let path = own_path(CLUSDB);
        let content = disk.read_content(&path).ok().flatten();
        let snapshot = content.as_deref().and_then(|content| (content as &dyn Any).downcast_ref());
        let bytes = if snapshot.is_some() { None } else { disk.read_file(&path).ok().flatten() };
        let hive = snapshot.map(StoredHive::Snapshot).or(bytes.as_deref().map(StoredHive::Bytes));
        self.input(ClusterInput::Start { hive, switches }, cx);
    }

    /// Stops the cluster service gracefully.
    pub(crate) fn stop_service(&mut self, cx: &mut HostContext<'_>) {
        self.start_at = None;
        self.is_stop_requested = true;
        cx.emit_event(ClusterProtocolEvent::StopRequested);
        self.input(ClusterInput::Stop { shutting_down: false }, cx);
        self.drain(cx);
    }

    /// Kills the service's process. The service control manager may restart it.
    pub(crate) fn kill(&mut self, why: ExitReason, cx: &mut HostContext<'_>) {
        if self.machine.is_some() {
            self.input(ClusterInput::Killed, cx);
            self.on_process_exit(why, cx);
            self.restart_later(cx);
        }
    }

    /// Hangs or resumes the service. Only its drivers run during a hang.
    pub(crate) fn hang(&mut self, hung: bool, cx: &mut HostContext<'_>) {
        if self.hung == hung {
            return;
        }
        let Some(machine) = &mut self.machine else { return };
        machine.hang(hung);
        self.hung = hung;
        let config = &self.spec.config;
        let stops_host = config.profile.hang_stops_host();
        self.bug_check_at =
            (hung && stops_host).then(|| cx.sim_time() + config.profile.clus_svc_hang_timeout);
        self.hang_limit = (hung && config.is_failover_cluster() && !stops_host)
            .then(|| cx.time() + config.profile.clus_svc_hang_timeout);
        cx.emit_event(Hung(hung));
        if !hung {
            self.resumed_at = Some(cx.sim_time());
            if cx.host_state() == HostState::On {
                self.drain(cx);
                self.on_deadline(cx);
            }
        }
    }

    /// Delivers a control request. Returns `false` if the service is stopped or hung.
    pub(super) fn send_control(
        &mut self,
        request: u32,
        control: &Control,
        cx: &mut HostContext<'_>,
    ) -> bool {
        let awake = self.is_awake();
        if awake {
            self.open_requests.insert(request);
            self.input(ClusterInput::Control { request, control }, cx);
            self.drain(cx);
        }
        awake
    }

    /// Schedules a restart, if the host is on and its Windows version restarts the service.
    fn restart_later(&mut self, cx: &HostContext<'_>) {
        if cx.host_state() == HostState::On {
            self.start_at = self.spec.restarts_after.map(|after| cx.time() + after);
        }
    }

    /// Cleans up after the cluster service has ended. `why` is the reason for a halt, or `None` for
    /// a graceful stop. If the host is shutting down, the shutdown continues; otherwise a halted
    /// service may be restarted later.
    pub(super) fn on_stopped(&mut self, why: Option<HaltReason>, cx: &mut HostContext<'_>) {
        let stop =
            if self.is_stop_requested { ExitReason::Stopped } else { ExitReason::HostStopped };
        self.on_process_exit(why.map_or(stop, ExitReason::Halted), cx);
        if self.stop_by.take().is_some() {
            cx.stopped();
        } else if why.is_some() && !self.is_stop_requested {
            // The nodes that give way to another cluster must not form their own again.
            if why == Some(HaltReason::NewerCluster) {
                self.switches =
                    Some(StartSwitches { prevent_quorum: true, ..StartSwitches::default() });
            }

            self.restart_later(cx);
        }
    }

    /// Cleans up after the process has ended: terminates its resources and takes away its disks and
    /// addresses.
    fn on_process_exit(&mut self, why: ExitReason, cx: &mut HostContext<'_>) {
        if self.machine.take().is_none() {
            return;
        }
        self.hung = false;
        (self.hang_limit, self.bug_check_at) = (None, None);
        self.failed_interfaces.clear();
        self.answers.clear();
        self.due.clear();
        self.next_due = None;
        for session in std::mem::take(&mut self.sessions).into_values() {
            session.close(cx);
        }
        // An error in a count lasts until now, so this checks all of the service's changes.
        let mut counted = std::mem::take(&mut self.online_counts);
        counted.retain(|_, count| *count > 0);
        assert_eq!(counted, self.count_online());
        self.states.fill(ResourceState::Offline);
        if let Some(registry) = cx.registry_mut() {
            self.watches.clear(registry);
        }
        self.end_all_resources(cx);
        if self.spec.config.is_failover_cluster() {
            cx.notify(ClusterCall::Members(NodeSet::EMPTY));
        }
        cx.on_bus(|bus, me, now| {
            for disk in &self.spec.disks {
                bus.abandon_mount(me, disk.signature, now);
            }
        });
        let me = self.node;
        let site = self.site(cx);
        for group in 0..site.owners.len() as u16 {
            site.set_claim(GroupId(group), me, false);
        }
        cx.emit_event(ClusterProtocolEvent::Down(why));
        while let Some(request) = self.open_requests.pop_first() {
            cx.emit_event(ClusterProtocolEvent::Answer { request, error: Some(CALL_FAILED.0) });
        }
    }
}

impl Service for ClusterHost {
    fn try_clone(&self, _: &mut Cloner) -> Option<Box<dyn Service>> {
        Some(Box::new(self.clone()))
    }

    fn listens_on(&self, port: u16) -> bool {
        port == PORT
    }

    fn process(&self) -> Option<ServiceProcess> {
        Some(ServiceProcess { name: SERVICE, runs: self.machine.is_some() })
    }

    fn is_hung(&self) -> bool {
        self.hung
    }

    fn crash(&mut self, cx: &mut HostContext<'_>) {
        self.kill(ExitReason::Crashed, cx);
        self.has_crashed = true;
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
        let (from, to) = (*received.from.ip(), *received.to.ip());
        let is_destination = |card: &Card| card.is_some_and(|(_, address)| address == to);
        if let Some(network) = self.cards_of(self.node).iter().position(is_destination) {
            let network = NetworkId(network as u8);
            self.input(ClusterInput::Datagram { network, from, bytes: received.bytes }, cx);
            self.drain(cx);
        }
        None
    }

    fn on_stream_event(
        &mut self,
        stream: TcpStreamId,
        event: &StreamEvent,
        cx: &mut HostContext<'_>,
    ) {
        self.on_session_event(stream, event, cx);
        self.drain(cx);
    }

    fn next_deadline(&self) -> Option<SimTime> {
        let machine = self.machine.as_ref().and_then(|machine| machine.next_deadline());
        let sessions = if self.sessions.is_empty() {
            None
        } else {
            self.sessions.values().filter_map(ShareSession::deadline).min()
        };
        earliest(&[machine, self.next_due, sessions, self.start_at, self.stop_by, self.hang_limit])
    }

    fn on_deadline(&mut self, cx: &mut HostContext<'_>) {
        let now = cx.now();
        let is_due = |at: Option<SimTime>| at.is_some_and(|at| at <= now.time);
        while let Some((_, work)) = self.due.pop_front_if(|(at, _)| *at <= cx.sim_time()) {
            self.on_due(work, cx);
            self.drain(cx);
        }
        self.update_next_due(cx);
        if !self.sessions.is_empty() {
            self.time_out_sessions(cx);
            self.drain(cx);
        }
        if is_due(self.hang_limit) {
            self.kill(ExitReason::HangTimedOut, cx);
        }
        if is_due(self.start_at) {
            self.start(cx);
        }
        if let Some(machine) = &mut self.machine
            && is_due(machine.next_deadline())
        {
            let mut out = self.out.take();
            machine.on_deadline(now, &mut out);
            self.outputs(out, cx);
            self.drain(cx);
        }
        if is_due(self.stop_by) {
            self.on_stopped(None, cx);
        }
    }

    fn boot(&mut self, cx: &mut HostContext<'_>) {
        let (low, high) = self.spec.starts_after;
        let mut rng = cx.rng_factory().resume(self.rng);
        self.start_at = Some(cx.time() + rng.duration(low, high));
        self.rng = rng.suspend();
        self.timer_phase = cx.timer_phase();
        self.switches = None;
    }

    fn stop(&mut self, cx: &mut HostContext<'_>) -> bool {
        self.start_at = None;
        self.input(ClusterInput::Stop { shutting_down: true }, cx);
        self.drain(cx);
        let budget = self.spec.config.profile.shutdown_budget + STOP_GRACE;
        self.stop_by = self.machine.as_ref().map(|_| cx.time() + budget);
        self.machine.is_none()
    }

    fn on_host_down(&mut self, how: StopKind, cx: &mut HostContext<'_>) {
        let is_bug_check =
            how == StopKind::Crash && self.bug_check_at.is_some_and(|at| at <= cx.sim_time());
        let why = if is_bug_check { ExitReason::HangTimedOut } else { ExitReason::HostStopped };
        self.on_process_exit(why, cx);
        (self.start_at, self.stop_by, self.has_crashed) = (None, None, false);
    }

    fn resumed(&mut self, cx: &mut HostContext<'_>) {
        self.resumed_at = Some(cx.sim_time());
    }

    fn registry_changed(&mut self, key: Option<&KeyPath>, cx: &mut HostContext<'_>) {
        self.emit_key_changes(key, cx);
        self.take_signals(cx);
        self.drain(cx);
    }

    fn notice(&mut self, notice: &dyn Any, cx: &mut HostContext<'_>) {
        if let Some(&VirtualNameChange { number, name, state }) = notice.downcast_ref() {
            self.on_name_state(number, name, state, cx);
        } else if let Some(&HostRecordFailed(name)) = notice.downcast_ref() {
            self.on_host_record_failed(name);
        } else if let Some(&SqlNotice(resource, report)) = notice.downcast_ref() {
            self.on_sql_report(resource, report, cx);
        }
        match notice.downcast_ref() {
            Some(HostNotice::Running(name)) => self.on_program_state(name, true, cx),
            Some(HostNotice::NotRunning(name)) => self.on_program_state(name, false, cx),
            Some(HostNotice::Write { key, name, data }) => {
                let (hive, key) = key.as_str().split_once('\\').unwrap_or((key.as_str(), ""));
                // A cluster-aware program's write becomes a change to the cluster database.
                if names_equal(hive, CLUSTER_KEY) {
                    let change = DbChange::SetValue {
                        key: key.into(),
                        name: name.clone(),
                        data: data.into(),
                    };
                    let control = &Control::ChangeDatabase(Arc::new([change]));
                    self.input(ClusterInput::Control { request: OWN_REQUEST, control }, cx);
                }
            }
            _ => {}
        }
        self.drain(cx);
    }
}
