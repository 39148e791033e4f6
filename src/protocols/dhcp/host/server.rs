//! The DHCP server service of a simulated host: the server state machine, with its lease file on
//! the host's disk.
//!
//! As a cluster resource, the server runs on the node that owns its group and keeps the file on the
//! shared disk. Changed options follow it in its checkpointed registry key (KB 816913).

use super::addressing::{SERVERS, open_ports, send};
use super::events;
use super::relay::RelayHosts;
use crate::machines::message::SERVER_PORT;
use crate::machines::options::Options;
use crate::machines::server::{
    DhcpConfig, DhcpServer, LeaseFile, ScopeSubnet, ServerEvent, ServerInput, ServerOutput,
};
use redb::StorageBackend;
use std::any::Any;
use std::collections::VecDeque;
use std::io;
use winstorm_base::{Machine, Outbox, SimTime, SpareOutbox, TimerPhase};
use winstorm_registry::services::dhcp::{CONFIGURATION_W2K, PARAMETERS, SERVICE};
use winstorm_registry::{KeyPath, Value};
use winstorm_scenario::{InstalledService, WorldPlan};
use winstorm_sim::cpu::CpuWork;
use winstorm_sim::disk::Drive;
use winstorm_sim::kernel::Kernel;
use winstorm_sim::{
    Adapter, Cloner, Handle, Host, HostContext, HostEventKind, HostId, HostNotice, ProtocolEvent,
    Received, Service, ServicePlacement, ServiceProcess, StopKind, Subscription, World,
};

/// The path of the lease file on the host's local disk.
const FILE: &str = "dhcp/dhcp.mdb";

/// Returns the registry key in which a clustered DHCP server stores the options that an
/// administrator has changed. The key has one value per option code. This layout is specific to
/// winstorm.
fn options_key() -> KeyPath {
    KeyPath::parse(&format!(r"{CONFIGURATION_W2K}\GlobalOptions")).expect("it is a path")
}

/// Returns a service definition that installs a DHCP server with the configuration `config` on a
/// host.
pub(crate) fn install_server(
    description: String,
    config: DhcpConfig,
    is_clustered: bool,
) -> InstalledService {
    let install = move |plan: &WorldPlan, host: HostId, world: &mut World, sched: &mut Kernel| {
        open_ports(world);
        let name = format!("host/{}/dhcp-server", plan.hosts[host.index()].name);
        world.add_hardware(host, plan.group_of(host).hardware(), &name, sched);
        let config = config.clone();
        let writes = VecDeque::new();
        let service = ServerService {
            config,
            is_clustered,
            timer_phase: TimerPhase::ZERO,
            place: None,
            server: None,
            writes,
            broken: false,
        };
        world.add_service(host, Box::new(service));
    };
    let process_name = Some(SERVICE);
    InstalledService {
        is_server: true,
        process_name,
        ..InstalledService::new(description, install)
    }
}

/// An event that reports that a DHCP server cannot start, because its lease file is unreadable.
#[derive(Clone, Debug)]
pub(crate) struct ServerStartFailed;

/// An event that reports that a DHCP server has read its lease file and is running.
#[derive(Clone, Debug)]
pub(crate) struct LeasesRead;

impl ProtocolEvent for LeasesRead {}
impl ProtocolEvent for ServerEvent {}
impl ProtocolEvent for ServerStartFailed {}

#[derive(Clone, Debug)]
pub(crate) struct ServerService {
    pub(crate) config: DhcpConfig,
    pub(crate) is_clustered: bool,
    /// The timer phase for the first start since the host booted.
    timer_phase: TimerPhase,
    /// The address and shared disk that the cluster has assigned to a clustered server.
    place: Option<ServicePlacement>,
    server: Option<DhcpServer>,
    /// The disk writes in progress. Each entry holds the time at which the write completes and the
    /// ticket by which the server identifies the write.
    writes: VecDeque<(SimTime, u64)>,
    /// Whether a write has failed. Nothing may then be appended until the file has been rewritten.
    broken: bool,
}

impl ServerService {
    /// Changes options for one scope, or for all if `scope` is `None`. Returns `true` on success.
    ///
    /// A clustered server accepts changes only on the node where it is running.
    pub(crate) fn set_options(
        &mut self,
        options: &Options,
        scope: Option<ScopeSubnet>,
        cx: &mut HostContext<'_>,
    ) -> bool {
        if self.is_clustered {
            let Some(registry) = self.server.as_ref().and(cx.registry_mut()) else {
                return false;
            };
            for (code, value) in options.iter() {
                let set =
                    registry.set(&options_key(), &u8::from(code).to_string(), Value::binary(value));
                assert!(set.is_ok(), "a value has room for any option");
            }
            cx.registry_changed();
            let config = self.current_config(cx);
            return self.server.as_mut().is_none_or(|server| server.configure(config).is_ok());
        }
        self.config.change_options(options, scope);
        if let Some(server) = &mut self.server {
            server.change_options(options, scope);
        }
        true
    }

    /// Returns the configuration, including options that were changed on any cluster node.
    fn current_config(&self, cx: &HostContext<'_>) -> DhcpConfig {
        let mut config = self.config.clone();
        let mut changed = Options::default();
        let key = match cx.registry() {
            Some(registry) if self.is_clustered => registry.key(&options_key()),
            _ => None,
        };
        for (name, value) in key.iter().flat_map(|key| key.values()) {
            if let Ok(code) = name.parse::<u8>() {
                changed.set(code.into(), &value.data());
            }
        }
        config.change_options(&changed, None);
        config
    }

    /// Returns the drive that holds the lease file.
    fn drive<'a>(&'a self, cx: &'a HostContext<'_>) -> io::Result<Drive<'a>> {
        cx.drive(self.place.as_ref(), FILE).ok_or(io::ErrorKind::NotFound.into())
    }

    fn submit(&self, cx: &HostContext<'_>) -> SimTime {
        let done = self.drive(cx).ok().and_then(|drive| drive.submit(cx.sim_time()));
        done.map_or(cx.time(), |done| cx.deadline_at(done))
    }

    fn read(&self, cx: &HostContext<'_>) -> io::Result<Vec<u8>> {
        let file = self.drive(cx)?.open();
        let mut bytes = vec![0; file.len()? as usize];
        file.read(0, &mut bytes)?;
        Ok(bytes)
    }

    fn start(&mut self, cx: &mut HostContext<'_>) {
        if self.server.is_some() || self.is_clustered && self.place.is_none() {
            return;
        }
        let timer_phase = std::mem::take(&mut self.timer_phase);
        let Ok(bytes) = self.read(cx) else { return cx.emit_event(ServerStartFailed) };
        let server = DhcpServer::new(self.current_config(cx), LeaseFile::open(&bytes), cx.now());
        self.server = server.ok();
        // A clustered server that finds leases has moved here, so its timers follow the failover.
        if let Some(server) = self.server.as_mut()
            && bytes.is_empty()
        {
            server.set_timer_phase(timer_phase);
        }
        self.broken = false;
        self.writes = VecDeque::new();
        self.listen(Subscription::Exclusive, cx);
        cx.emit_event(LeasesRead);
    }

    /// Returns the adapters on which the server listens: its virtual address if clustered, or else
    /// all of the host's.
    fn adapters(&self, cx: &HostContext<'_>) -> Vec<Adapter> {
        match &self.place {
            Some(place) => vec![cx.adapter_of(place.interface)],
            None => cx.adapters().collect(),
        }
    }

    fn listen(&self, how: Subscription, cx: &mut HostContext<'_>) {
        for (_, on, _) in self.adapters(cx) {
            cx.listen(on, SERVER_PORT, SERVERS, how);
        }
    }

    fn handle_input(&mut self, input: ServerInput<'_>, cx: &mut HostContext<'_>) {
        let now = cx.now();
        let Some(server) = &mut self.server else { return };
        let mut out = cx.take_outbox();
        server.handle(input, now, &mut out);
        self.outputs(out, cx);
    }

    fn outputs(&mut self, out: Box<Outbox<ServerOutput>>, cx: &mut HostContext<'_>) {
        let mut answered = Vec::new();
        let mut failed = Vec::new();
        for item in &out.items {
            match *item {
                ServerOutput::Send { interface, to, bytes } => {
                    send(interface, to, out.bytes(bytes), cx);
                }
                ServerOutput::Probe { address, .. } => {
                    if cx.is_arp_answered(address) {
                        answered.push(address);
                    }
                }
                ServerOutput::Write { bytes, ticket } => {
                    if !self.broken && self.append(out.bytes(bytes), cx).is_ok() {
                        self.writes.push_back((self.submit(cx), ticket))
                    } else {
                        failed.push(ticket)
                    }
                }
                ServerOutput::Replace { bytes, ticket } => {
                    self.broken =
                        self.drive(cx).and_then(|drive| drive.replace(out.bytes(bytes))).is_err();
                    if self.broken {
                        failed.push(ticket)
                    } else {
                        self.writes.push_back((self.submit(cx), ticket))
                    }
                }
                ServerOutput::Observe(event) => {
                    cx.emit_event(event);
                    cx.emit(HostEventKind::Logged(match event {
                        ServerEvent::Refused { .. } => events::HAS_REFUSED,
                        ServerEvent::NearlyFull { .. } => events::NEARLY_FULL,
                        _ => continue,
                    }));
                }
            }
        }
        cx.shared::<SpareOutbox<_>>().put_back(out);
        for address in answered {
            self.handle_input(ServerInput::ProbeAnswered { address }, cx);
        }
        for ticket in failed {
            self.broken = true;
            self.handle_input(ServerInput::WriteFailed { ticket }, cx);
        }
    }

    fn append(&self, bytes: &[u8], cx: &HostContext<'_>) -> io::Result<()> {
        let file = self.drive(cx)?.open();
        let end = file.len()?;
        file.set_len(end + bytes.len() as u64)?;
        file.write(end, bytes)?;
        Ok(file.sync_data()?)
    }

    fn end(&mut self, cx: &mut HostContext<'_>) {
        // A relay agent on the same host has the port, and keeps its subscription.
        let host = cx.host();
        if self.server.take().is_some() && !cx.shared::<RelayHosts>().0.contains(&host) {
            self.listen(Subscription::Unsubscribed, cx);
        }
        self.writes.clear();
    }
}

impl Service for ServerService {
    fn try_clone(&self, cloner: &mut Cloner) -> Option<Box<dyn Service>> {
        let mut copy = self.clone();
        copy.place.rebind(cloner);
        Some(Box::new(copy))
    }

    fn listens_on(&self, port: u16) -> bool {
        port == SERVER_PORT
    }

    fn has_service_name(&self, name: &str) -> bool {
        self.is_clustered && name == SERVICE
    }

    fn process(&self) -> Option<ServiceProcess> {
        Some(ServiceProcess { name: SERVICE, runs: self.server.is_some() })
    }

    fn crash(&mut self, cx: &mut HostContext<'_>) {
        self.end(cx);
        cx.end_work();
        if self.is_clustered {
            cx.notify(HostNotice::NotRunning(SERVICE.into()));
        }
    }

    fn restart(&mut self, cx: &mut HostContext<'_>) {
        if !self.is_clustered {
            self.start(cx);
        }
    }

    fn on_datagram(
        &mut self,
        received: &Received<'_>,
        cx: &mut HostContext<'_>,
    ) -> Option<CpuWork> {
        let host = cx.host();
        if cx.shared::<RelayHosts>().0.contains(&host) {
            return None;
        }
        // Unicast messages, such as those from relay agents, queue for the processor.
        let waits = !received.broadcast && self.server.is_some();
        if !waits {
            self.on_served(received, cx);
        }
        waits.then_some(CpuWork::Other)
    }

    fn on_served(&mut self, received: &Received<'_>, cx: &mut HostContext<'_>) {
        let all = self.adapters(cx);
        let asked = if !received.broadcast {
            all.iter().find(|(.., address)| address == received.to.ip()).or(all.first()).copied()
        } else if all.len() > 1 {
            cx.receiving_adapter(received)
        } else {
            cx.reaches_host(received).then_some(all[0])
        };
        let Some((.., interface)) = asked else { return };
        let broadcast = received.broadcast;
        let bytes = received.bytes;
        self.handle_input(ServerInput::Datagram { interface, broadcast, bytes }, cx);
    }

    fn next_deadline(&self) -> Option<SimTime> {
        let machine = self.server.as_ref().and_then(|server| server.next_deadline());
        machine.into_iter().chain(self.writes.front().map(|(at, _)| *at)).min()
    }

    fn on_deadline(&mut self, cx: &mut HostContext<'_>) {
        while let Some((_, ticket)) = self.writes.pop_front_if(|(at, _)| *at <= cx.time()) {
            self.handle_input(ServerInput::Durable { ticket }, cx);
        }
        let now = cx.now();
        let Some(server) = &mut self.server else { return };
        let mut out = cx.take_outbox();
        server.on_deadline(now, &mut out);
        self.outputs(out, cx);
    }

    fn set_up(&mut self, cx: &mut HostContext<'_>) {
        if self.is_clustered {
            // A key must exist to be monitored for checkpointing.
            for key in KeyPath::parse(PARAMETERS).into_iter().chain([options_key()]) {
                cx.set_up_registry(|registry| _ = registry.create(&key));
            }
        }
    }

    fn boot(&mut self, cx: &mut HostContext<'_>) {
        self.timer_phase = cx.timer_phase();
        self.start(cx);
    }

    fn on_host_down(&mut self, _: StopKind, cx: &mut HostContext<'_>) {
        self.end(cx);
        self.place = None;
    }

    fn notice(&mut self, notice: &dyn Any, cx: &mut HostContext<'_>) {
        match notice.downcast_ref() {
            Some(HostNotice::Run(name, Some(place))) if self.has_service_name(name) => {
                self.place = Some(place.clone());
                self.start(cx);
                let runs = self.server.is_some();
                let event = if runs { HostNotice::Running } else { HostNotice::NotRunning };
                cx.notify(event(name.clone()));
            }
            Some(HostNotice::Halt(name, how)) if self.has_service_name(name) => {
                self.end(cx);
                if let Some(place) = self.place.take() {
                    place.lease.release();
                }
                if *how == StopKind::ShutDown {
                    cx.notify(HostNotice::NotRunning(name.clone()));
                }
            }
            _ => {}
        }
    }
}

/// Returns the DHCP server on `host`, or `None` if it is not running.
pub(crate) fn server_of(host: &Host) -> Option<&DhcpServer> {
    host.service::<ServerService>()?.server.as_ref()
}
