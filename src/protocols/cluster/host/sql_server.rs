//! The SQL Server service on a simulated node: a [`SqlServer`] connected to TCP, the node's disk and its
//! cluster service. The two services talk through notices.

use super::admin::{ClusterWorld, ClusteredHost};
use super::events::{ClusterProtocolEvent, SqlServerChange};
use super::service::ClusterHost;
use super::site::ClusterSpec;
use super::storage::own_path;
use crate::machines::availability::{
    AvailabilityGroup, ClusterCall, Context, Disconnection, Environment, Log, ResourceReport,
    SqlOutput, SqlServer, TICK,
};
use crate::machines::io::CLUSDB;
use crate::machines::node::ClusterNode;
use crate::machines::wire::{
    DecodeResult, ENDPOINT_PORT, NodeId, NodeSet, ReplicaBatch, ResourceId, frame, take_frame,
};
use std::any::Any;
use std::net::{Ipv4Addr, SocketAddrV4};
use std::sync::Arc;
use winstorm_base::{SimDuration, SimTime, SortedMap};
use winstorm_sim::net::{RetransmissionLimit, StreamEvent, TcpConfig, TcpStreamId};
use winstorm_sim::{
    Cloner, Host, HostContext, HostNotice, HostState, Service, ServiceProcess, StopKind,
    same_program,
};

/// The name of the default instance in the service control manager.
pub(crate) const SQL_SERVICE: &str = "MSSQLSERVER";

/// The connections between replicas try again every second, and leave it to the session timeout to give up.
/// Chosen for this model. A round trip of over a second repeats each message, which has only a few bytes.
const ENDPOINT_TCP: TcpConfig = TcpConfig {
    initial_rto: TICK,
    rto_max: TICK,
    connect_retransmissions: u16::MAX as u32,
    linear_connect_retransmissions: u16::MAX as u32,
    retransmission_limit: RetransmissionLimit::Count(u16::MAX as u32),
    refused_retry: SimDuration::ZERO,
    delayed_ack: SimDuration::ZERO,
    ..TcpConfig::W2K
};

/// The notice by which SQL Server reports on an availability group to the cluster service.
pub(super) struct SqlNotice(pub ResourceId, pub ResourceReport);

/// The SQL Server service of a node that has replicas.
#[derive(Clone, Debug)]
pub(crate) struct SqlHost {
    /// The cluster's index in the world.
    site: usize,
    node: NodeId,
    spec: Arc<ClusterSpec>,
    pub machine: SqlServer,
    members: NodeSet,
    has_crashed: bool,
    /// The connections, of which there is at most one to and one from each partner.
    streams: SortedMap<TcpStreamId, Stream>,
    /// The events of the connections during a hang, apart from those that have come and gone.
    held_back: Vec<(TcpStreamId, StreamEvent)>,
}

#[derive(Clone, Debug)]
struct Stream {
    direction: Direction,
    /// The start of a frame that is not yet complete.
    received: Vec<u8>,
}

#[derive(Copy, Clone, PartialEq, Eq, Debug)]
enum Direction {
    To(NodeId),
    From(Ipv4Addr),
}

/// Returns the SQL Server of `host`, whether or not it runs, if the host has replicas.
pub(crate) fn sql_server(host: &Host) -> Option<&SqlServer> {
    Some(&host.service::<SqlHost>()?.machine)
}

impl SqlHost {
    pub(super) fn new(site: usize, node: NodeId, spec: Arc<ClusterSpec>) -> SqlHost {
        SqlHost {
            site,
            node,
            spec,
            machine: SqlServer::new(node, SortedMap::new()),
            members: NodeSet::EMPTY,
            has_crashed: false,
            streams: SortedMap::new(),
            held_back: Vec::new(),
        }
    }

    /// Starts or stops the service for an administrator.
    pub(crate) fn control(&mut self, runs: bool, cx: &mut HostContext<'_>) {
        self.has_crashed = false;
        match (runs, self.follows_program()) {
            (true, true) => cx.notify(HostNotice::Run(SQL_SERVICE.into(), None)),
            (true, false) => self.start(cx),
            (false, _) => {
                self.end(SqlServerChange::Stopped, cx);
                cx.notify(HostNotice::Halt(SQL_SERVICE.into(), StopKind::ShutDown));
            }
        }
    }

    /// Hangs or resumes the process, if it runs.
    pub(crate) fn hang(&mut self, is_hung: bool, cx: &mut HostContext<'_>) {
        if !self.machine.runs() || self.machine.is_hung() == is_hung {
            return;
        }
        cx.emit_event(ClusterProtocolEvent::SqlServer(if is_hung {
            SqlServerChange::Hung
        } else {
            SqlServerChange::Running
        }));
        self.run(cx, |machine, context| machine.hang(is_hung, context));
        if cx.host_state() != HostState::Paused {
            self.catch_up(cx);
        }
    }

    /// Does what has become due during a pause or a hang.
    fn catch_up(&mut self, cx: &mut HostContext<'_>) {
        // A primary whose lease has expired must not serve for even an instant.
        if self.next_deadline().is_some() {
            self.on_deadline(cx);
        }
        for (stream, event) in std::mem::take(&mut self.held_back) {
            self.on_stream_event(stream, &event, cx);
        }
    }

    /// Returns `true` if the scenario defines the service too, and so says how it starts and when it crashes.
    fn follows_program(&self) -> bool {
        self.spec.with_sql_program.contains(self.node)
    }

    fn start(&mut self, cx: &mut HostContext<'_>) {
        if !self.machine.runs() {
            self.has_crashed = false;
            self.machine.start(cx.time());
            cx.accept_streams(ENDPOINT_PORT);
            cx.emit_event(ClusterProtocolEvent::SqlServer(SqlServerChange::Running));
        }
    }

    /// Ends the process. Its connections are reset, unless the host has stopped.
    fn end(&mut self, how: SqlServerChange, cx: &mut HostContext<'_>) {
        if !self.machine.runs() {
            return;
        }
        for stream in Vec::from_iter(self.streams.keys().copied()) {
            self.abort(stream, cx);
        }
        self.held_back.clear();
        cx.end_work();
        cx.emit_event(ClusterProtocolEvent::SqlServer(how));
        self.run(cx, SqlServer::stop);
    }

    /// Passes an input to the machine, and carries out its outputs.
    fn run<R>(
        &mut self,
        cx: &mut HostContext<'_>,
        input: impl FnOnce(&mut SqlServer, &mut Context<'_>) -> R,
    ) -> R {
        let mut outputs = Vec::new();
        let context = &mut Context {
            now: cx.time(),
            members: self.members,
            profile: &self.spec.config.profile,
            env: &mut Node { site: self.site, me: self.node, spec: &self.spec, cx },
            out: &mut outputs,
        };
        let result = input(&mut self.machine, context);
        for output in outputs {
            match output {
                SqlOutput::Connect(peer) => {
                    let to = endpoint_of(peer, &self.spec, cx);
                    let (.., local) = cx.adapter_toward(to);
                    // Without a free socket, the attempt times out.
                    if let Some(stream) =
                        cx.connect_with(ENDPOINT_TCP, local, SocketAddrV4::new(to, ENDPOINT_PORT))
                    {
                        self.add_stream(stream, Direction::To(peer), cx);
                    }
                }
                SqlOutput::Abort(peer) => {
                    if let Some(stream) = self.stream(Direction::To(peer)) {
                        self.abort(stream, cx);
                    }
                }
                SqlOutput::Send(peer, batch) => {
                    if let Some(stream) = self.stream(Direction::To(peer)) {
                        cx.stream_send(stream, &frame(&batch));
                    }
                }
                SqlOutput::Diagnose => self.prepare_health_report(cx),
                SqlOutput::Report(resource, report) => cx.notify(SqlNotice(resource, report)),
                SqlOutput::Observe(resource, event) => {
                    cx.emit_event(ClusterProtocolEvent::Replica { resource, event })
                }
            }
        }
        result
    }

    /// Reads one page from the node's disk, which stands for the work of `sp_server_diagnostics`.
    fn prepare_health_report(&mut self, cx: &mut HostContext<'_>) {
        let now = cx.sim_time();
        let disk = cx.system().expect("a cluster node has a system").disk();
        if disk.open(&own_path(CLUSDB)).charge_page_io(1, 0).is_ok() {
            let done = disk.submit(now).unwrap_or(now);
            self.machine.expect_report(cx.deadline_at(done));
        }
    }

    fn stream(&self, direction: Direction) -> Option<TcpStreamId> {
        self.streams.iter().find(|(_, stream)| stream.direction == direction).map(|(&id, _)| id)
    }

    /// Adds a connection in place of an earlier one, which the partner has given up.
    fn add_stream(&mut self, stream: TcpStreamId, direction: Direction, cx: &mut HostContext<'_>) {
        if let Some(earlier) = self.stream(direction) {
            self.abort(earlier, cx);
        }
        self.streams.insert(stream, Stream { direction, received: Vec::new() });
    }

    fn abort(&mut self, stream: TcpStreamId, cx: &mut HostContext<'_>) {
        self.streams.remove(&stream);
        if cx.own_host().is_running() {
            cx.stream_abort(stream);
        }
    }

    fn receive(
        &mut self,
        id: TcpStreamId,
        bytes: &[u8],
        cx: &mut HostContext<'_>,
    ) -> DecodeResult<()> {
        let stream = self.streams.get_mut(&id).expect("the caller has found it");
        stream.received.extend_from_slice(bytes);
        match stream.direction {
            Direction::To(peer) => {
                if let Some(replies) = take_frame(&mut stream.received)? {
                    self.run(cx, |machine, context| machine.on_replies(peer, replies, context));
                }
            }
            Direction::From(_) => {
                if let Some(batch) = take_frame::<ReplicaBatch>(&mut stream.received)? {
                    let replies = self.run(cx, |machine, context| machine.on_batch(batch, context));
                    cx.stream_send(id, &frame(&replies));
                }
            }
        }
        Ok(())
    }
}

impl Service for SqlHost {
    fn try_clone(&self, _: &mut Cloner) -> Option<Box<dyn Service>> {
        Some(Box::new(self.clone()))
    }

    fn process(&self) -> Option<ServiceProcess> {
        Some(ServiceProcess { name: SQL_SERVICE, runs: self.machine.runs() })
    }

    fn is_hung(&self) -> bool {
        self.machine.is_hung()
    }

    fn crash(&mut self, cx: &mut HostContext<'_>) {
        self.end(SqlServerChange::Crashed, cx);
        self.has_crashed = true;
    }

    fn restart(&mut self, cx: &mut HostContext<'_>) {
        if self.has_crashed {
            self.boot(cx);
        }
    }

    fn on_stream_event(
        &mut self,
        stream: TcpStreamId,
        event: &StreamEvent,
        cx: &mut HostContext<'_>,
    ) {
        if self.machine.is_hung() {
            if event.is_last() && !self.streams.contains_key(&stream) {
                self.held_back.retain(|&(earlier, _)| earlier != stream);
            } else {
                self.held_back.push((stream, event.clone()));
            }
            return;
        }
        if let StreamEvent::Opened(from, _) = event {
            return self.add_stream(stream, Direction::From(*from.ip()), cx);
        }
        let Some(direction) = self.streams.get(&stream).map(|own| own.direction) else { return };
        let why = match (event, direction) {
            (StreamEvent::Connected, Direction::To(peer)) => {
                return self.run(cx, |machine, context| machine.on_connected(peer, context));
            }
            (StreamEvent::Data(bytes), _) if self.receive(stream, bytes, cx).is_ok() => return,
            (StreamEvent::TimedOut | StreamEvent::Unreachable, _) => Disconnection::TimedOut,
            _ => Disconnection::Closed,
        };
        self.abort(stream, cx);
        if let Direction::To(peer) = direction {
            self.run(cx, |machine, context| machine.on_closed(peer, why, context));
        }
    }

    fn next_deadline(&self) -> Option<SimTime> {
        self.machine.next_deadline()
    }

    fn on_deadline(&mut self, cx: &mut HostContext<'_>) {
        self.run(cx, SqlServer::on_deadline);
    }

    fn boot(&mut self, cx: &mut HostContext<'_>) {
        if !self.follows_program() {
            self.start(cx);
        }
    }

    fn stop(&mut self, cx: &mut HostContext<'_>) -> bool {
        self.end(SqlServerChange::HostStopped, cx);
        true
    }

    fn on_host_down(&mut self, how: StopKind, cx: &mut HostContext<'_>) {
        self.end(SqlServerChange::HostStopped, cx);
        let logs = if how == StopKind::Wipe { SortedMap::new() } else { self.machine.logs() };
        self.machine = SqlServer::new(self.node, logs);
        (self.members, self.has_crashed) = (NodeSet::EMPTY, false);
    }

    fn save_image(&self) -> Option<Box<dyn Any + Send + Sync>> {
        Some(Box::new(self.machine.logs()))
    }

    fn restore_image(&mut self, image: &dyn Any) {
        let logs: &SortedMap<ResourceId, Log> =
            image.downcast_ref().expect("this service has saved the image");
        self.machine = SqlServer::new(self.node, logs.clone());
    }

    fn resumed(&mut self, cx: &mut HostContext<'_>) {
        self.catch_up(cx);
    }

    fn notice(&mut self, notice: &dyn Any, cx: &mut HostContext<'_>) {
        if let Some(&call) = notice.downcast_ref() {
            if let ClusterCall::Members(members) = call {
                self.members = members;
            }
            self.run(cx, |machine, context| machine.on_call(call, context));
        } else if self.follows_program() {
            match notice.downcast_ref() {
                Some(HostNotice::Running(name)) if same_program(name, SQL_SERVICE) => {
                    self.start(cx)
                }
                Some(HostNotice::NotRunning(name)) if same_program(name, SQL_SERVICE) => {
                    self.crash(cx)
                }
                _ => {}
            }
        }
    }
}

/// Returns the address of the endpoint of `node`. The nodes use their primary addresses, without resolving
/// names.
fn endpoint_of(node: NodeId, spec: &ClusterSpec, cx: &HostContext<'_>) -> Ipv4Addr {
    cx.world().host(spec.hosts[usize::from(node.0) - 1]).address()
}

/// The node on which a SQL Server runs.
struct Node<'a, 'w> {
    site: usize,
    me: NodeId,
    spec: &'a ClusterSpec,
    cx: &'a mut HostContext<'w>,
}

impl Node<'_, '_> {
    fn cluster_service(&self) -> Option<&ClusterNode> {
        self.cx.own_host().cluster()?.service()
    }
}

impl Environment for Node<'_, '_> {
    fn group(&self, resource: ResourceId) -> Option<AvailabilityGroup> {
        self.cluster_service()?.resource(resource)?.availability_group().copied()
    }

    fn is_cluster_awake(&self) -> bool {
        self.cx.own_host().cluster().is_some_and(ClusterHost::is_awake)
    }

    fn has_writers(&self, resource: ResourceId) -> bool {
        let world = self.cx.world();
        let access = &world.clusters()[self.site].access;
        let group = self.spec.config.resources[usize::from(resource.0)].group;
        let set = access.client_set(group);
        if !set.is_assumed() {
            return access.cohorts(group).iter().any(|cohort| {
                let mut hosts = cohort.clients.iter().filter_map(|&own| set.clients[own].host());
                access.reaches(cohort, self.me, world)
                    && hosts.any(|host| world.host(host).is_running())
            });
        }
        if access.was_calm {
            return true;
        }
        // A group without named clients is assumed to have writers beside its primary.
        let adapters = access.adapters.iter();
        let mut own = adapters.filter(|own| own.node == self.me && own.carries_clients).peekable();
        // Only a fault of the whole subnet or host separates an adapter from itself.
        let is_dead = |end| world.net.is_severed(end, end, self.cx.sim_time());
        own.peek().is_none() || own.any(|own| !own.is_unplugged(world) && !is_dead(own.endpoint()))
    }

    fn is_out_of_contention(&self, resource: ResourceId, node: NodeId) -> bool {
        let world = self.cx.world();
        let site = &world.clusters()[self.site];
        let group =
            self.cluster_service().and_then(|service| Some(service.resource(resource)?.group));
        let host = world.host(site.host(node).expect("a replica is on a node"));
        let is_member = host.is_running()
            && host.cluster().and_then(ClusterHost::service).is_some_and(ClusterNode::is_member);
        group.and_then(|group| site.owner(group)) == Some(self.me)
            && site.latest_primaries.get(&resource) == Some(&self.me)
            && (!is_member || site.access.sides.outvoted.contains(node))
    }

    fn reserve(&mut self, peer: NodeId, bits: u64, is_urgent: bool) -> u64 {
        self.cx.reserve_bulk(endpoint_of(peer, self.spec, self.cx), bits, is_urgent)
    }
}
