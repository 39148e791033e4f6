//! Simulated resource DLLs: the entry points that the resource monitor calls, and the results they
//! report.
//!
//! | type | online | offline |
//! | --- | --- | --- |
//! | IP Address | probes for the address with ARP, then takes it | releases it |
//! | Network Name | registers the name through the NetBT of its addresses, and in DNS | releases it |
//! | Generic Service, Generic Application | starts a service or program on the host | stops or kills it |
//! | WINS, DHCP | starts the server, with its database on a shared disk and an address of the group | stops or kills it |
//! | File Share | checks for its folder's disk (event 1068), then a short delay | a short delay |
//! | Availability Group | has SQL Server make its replica the primary | a short delay |
//! | Time Service | a short delay | a short delay |
//!
//! The cluster service implements disks and the witness itself. Poll results are reported only when they
//! change, so an idle DLL costs nothing to simulate.

mod address;
mod availability;
mod host_record;
mod name;
mod program;

pub(crate) use availability::RecordWrites;

use super::events::ClusterProtocolEvent;
use super::service::{ClusterHost, ScheduledWork};
use crate::machines::config::{ResourceConfig, ResourceKind, dependency_closure};
use crate::machines::io::{ClusterInput, FailureCause, ResourceCall, ResourceEvent};
use crate::machines::wire::{GroupId, ResourceId};
use std::sync::Arc;
use winstorm_base::SimDuration;
use winstorm_registry::KeyPath;
use winstorm_registry::services::{dhcp, wins};
use winstorm_sim::net::InterfaceId;
use winstorm_sim::{HostContext, HostNotice, StopKind};
use winstorm_wire::NetbiosName;

/// The Windows error codes by which the investigator tells the failures of resources apart.
pub(crate) mod codes {
    pub(crate) const PATH_NOT_FOUND: u32 = 3;
    pub(crate) const DUPLICATE_NAME: u32 = 52;
    pub(crate) const MODULE_NOT_FOUND: u32 = 126;
    pub(crate) const SERVICE_NOT_ACTIVE: u32 = 1062;
    pub(crate) const PROCESS_ABORTED: u32 = 1067;
    pub(crate) const NO_SYSTEM_RESOURCES: u32 = 1450;
    pub(crate) const TIMEOUT: u32 = 1460;
    pub(crate) const RESOURCE_NOT_FOUND: u32 = 5007;
    pub(crate) const INVALID_NETWORK: u32 = 5054;
    pub(crate) const ADDRESS_IN_USE: u32 = 5057;
    // SQL Server's own error numbers.
    pub(crate) const LEASE_EXPIRED: u32 = 19407;
    pub(crate) const GROUP_NOT_STARTED: u32 = 41131;
    pub(crate) const NOT_SYNCHRONIZED: u32 = 41142;
}

/// The time that a resource takes to go online or offline if it does not run a program. The real
/// value is undocumented ("a moment").
const TRANSITION_DELAY: SimDuration = SimDuration::from_millis(200);
/// The time from the first ARP probe for an address to its use. Windows TCP/IP sends three probes,
/// one second apart (Q168567: "several times").
const ARP_PROBES: SimDuration = SimDuration::from_secs(2);

/// `ERROR_MOD_NOT_FOUND`: the resource DLL cannot be found.
const NO_MODULE: ResourceFailure =
    ResourceFailure::with(codes::MODULE_NOT_FOUND, FailureCause::DllNotLoaded);
/// The `ERROR_PATH_NOT_FOUND` failure of a file share whose folder is on a disk that is not
/// available (event 1068).
///
/// The disk is checked only when the share is created. The share does not notice what happens to
/// the disk later (Q174940).
const NO_FOLDER: ResourceFailure =
    ResourceFailure::with(codes::PATH_NOT_FOUND, FailureCause::ShareNotMade);
/// The failure of an application that a fault has crashed, or keeps from starting.
const ABORTED: ResourceFailure = ResourceFailure::number(codes::PROCESS_ABORTED);
/// The registry key whose `SystemRoot` value names a node's Windows folder.
const CURRENT_VERSION: &str = r"Software\Microsoft\Windows NT\CurrentVersion";

/// The lifecycle phase of one resource in its DLL.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
enum DllPhase {
    #[default]
    Stopped,
    Starting,
    Running,
    Stopping,
}

/// The state of one resource's DLL on one node.
#[derive(Clone, Debug)]
pub(super) struct Dll {
    phase: DllPhase,
    /// The sequence number of the latest call into the DLL, used to recognize and discard work
    /// scheduled by earlier calls.
    call: u32,
    code: DllBehavior,
    /// The configuration that the resource had when it was last brought online. Later changes to
    /// its private properties take effect only at the next start, as the SDK documents.
    pub(crate) config: ResourceConfig,
}

/// The simulated behaviour of a resource type.
#[derive(Clone, Debug)]
enum DllBehavior {
    /// The resource goes online or offline after a short delay and does nothing else.
    Delay,
    /// Holds an IP address. The field is the network interface created for the address, or `None`
    /// if this node has never held the address.
    Address(Option<InterfaceId>),
    Name,
    Share,
    AvailabilityGroup,
    /// Runs the host's service or program of this name, if there is one.
    Program {
        /// The name of the service or program.
        name: Arc<str>,
        /// Whether the program's exit is noticed immediately. This is `true` for a process and
        /// `false` for a service, whose exit is noticed at the next poll.
        watched: bool,
    },
}

/// The address of an IP Address resource, while this node holds it.
#[derive(Copy, Clone, Debug)]
pub(crate) struct HeldAddress {
    interface: InterfaceId,
    /// Whether NetBIOS names can be registered on the address.
    has_names: bool,
}

/// Something by which the running resources are looked up.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Topic {
    /// The group that a resource belongs to.
    Group(GroupId),
    /// A name that a resource registers.
    Name(NetbiosName),
    /// The service or program that a resource runs; see [`Topic::program`].
    Program(String),
}

impl Topic {
    /// Returns the topic of a service or program. Two names have the same topic if they refer to
    /// the [same program](winstorm_sim::same_program).
    fn program(name: &str) -> Topic {
        let mut name = name.to_ascii_lowercase();
        name.truncate(name.strip_suffix(".exe").unwrap_or(&name).len());
        Topic::Program(name)
    }
}

/// The reason why a resource failed.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
struct ResourceFailure {
    /// The Windows error code, or 0 if there is none.
    error: u32,
    /// The cause of the failure, or `None` if the cause has no event log entry of its own.
    cause: Option<FailureCause>,
}

impl ResourceFailure {
    /// Creates a failure that has no event log entry of its own.
    const fn number(error: u32) -> ResourceFailure {
        ResourceFailure { error, cause: None }
    }

    const fn with(error: u32, cause: FailureCause) -> ResourceFailure {
        ResourceFailure { error, cause: Some(cause) }
    }
}

impl Dll {
    pub(crate) fn new(config: ResourceConfig) -> Dll {
        let code = DllBehavior::of(&config.kind);
        Dll { phase: DllPhase::Stopped, call: 0, code, config }
    }

    /// Replaces the resource's configuration with `config`, its current configuration in the
    /// cluster database. An IP Address resource keeps its network interface.
    fn reread(&mut self, config: ResourceConfig) {
        let code = DllBehavior::of(&config.kind);
        if !matches!((&self.code, &code), (DllBehavior::Address(_), DllBehavior::Address(_))) {
            self.code = code;
        }
        self.config = config;
    }

    /// Returns `true` if the resource's code is running.
    pub(crate) fn runs(&self) -> bool {
        self.phase != DllPhase::Stopped
    }
}

impl DllBehavior {
    fn of(kind: &ResourceKind) -> DllBehavior {
        let service = |name: &str| DllBehavior::Program { name: name.into(), watched: false };
        match kind {
            ResourceKind::IpAddress { .. } => DllBehavior::Address(None),
            ResourceKind::NetworkName { .. } => DllBehavior::Name,
            ResourceKind::GenericApplication { command_line, .. } => DllBehavior::Program {
                name: program::file_name(command_line).into(),
                watched: true,
            },
            ResourceKind::PhysicalDisk { .. }
            | ResourceKind::TimeService
            | ResourceKind::Witness(_) => DllBehavior::Delay,
            ResourceKind::FileShare { .. } => DllBehavior::Share,
            ResourceKind::AvailabilityGroup(_) => DllBehavior::AvailabilityGroup,
            ResourceKind::GenericService { service: name, .. } => service(name),
            ResourceKind::Wins { .. } => service(wins::SERVICE),
            ResourceKind::Dhcp { .. } => service(dhcp::SERVICE),
        }
    }
}

/// Returns the name of the service or program that a resource of this type runs.
pub(crate) fn program_of(kind: &ResourceKind) -> Option<Arc<str>> {
    match DllBehavior::of(kind) {
        DllBehavior::Program { name, .. } => Some(name),
        _ => None,
    }
}

/// Returns `true` if a resource of this type stands for an application, which can crash.
pub(crate) fn can_crash(kind: &ResourceKind) -> bool {
    use DllBehavior::{AvailabilityGroup, Program, Share};
    matches!(DllBehavior::of(kind), Program { .. } | AvailabilityGroup | Share)
}

impl ClusterHost {
    /// Rereads a resource's configuration from the database. A resource created during the run gets
    /// its DLL state here.
    fn reread_resource(&mut self, resource: ResourceId) {
        let Some(service) = &self.machine else { return };
        // A service that has just halted has only its database left.
        let stored = || service.database().resource_config(resource, &self.spec.config);
        let config = service.resource(resource).cloned().or_else(stored);
        // The resource may have been deleted.
        let Some(config) = config else { return };
        let place = usize::from(resource.0);
        let is_new = self.dlls.get(place).is_none_or(|dll| dll.config.group != config.group);
        while self.dlls.len() <= place {
            // Skipped IDs belong to resources that were never started on this node.
            let group = config.group;
            let nothing = ResourceConfig::new("", ResourceKind::TimeService, group, Vec::new());
            self.dlls.push(Dll::new(nothing));
        }
        if config != self.dlls[place].config {
            // The resource's topics depend on its configuration.
            let phase = self.set_phase(resource, DllPhase::Stopped);
            self.dlls[place].reread(config);
            self.set_phase(resource, phase);
        }
        if is_new {
            self.recount_online();
        }
    }

    /// Sets the phase of a resource's DLL and returns the previous one.
    fn set_phase(&mut self, resource: ResourceId, phase: DllPhase) -> DllPhase {
        let index = usize::from(resource.0);
        let previous = std::mem::replace(&mut self.dlls[index].phase, phase);
        let dll = &self.dlls[index];
        if dll.runs() == (previous == DllPhase::Stopped) {
            let names = self.names_of(resource).into_iter().map(Topic::Name);
            let program = match &dll.code {
                DllBehavior::Program { name, .. } => Some(Topic::program(name)),
                _ => None,
            };
            for topic in names.chain(program).chain([Topic::Group(dll.config.group)]) {
                if dll.runs() {
                    self.running.insert((topic, resource));
                } else {
                    self.running.remove(&(topic, resource));
                }
            }
        }
        previous
    }

    /// Returns the resources of a topic whose code is running, in ID order.
    pub(super) fn running_with(&self, topic: Topic) -> impl Iterator<Item = ResourceId> {
        let range = (topic.clone(), ResourceId(0))..=(topic, ResourceId(u16::MAX));
        self.running.range(range).map(|(_, resource)| *resource)
    }

    /// Returns `true` if the resource monitor can find the DLL for a resource's type.
    ///
    /// A DLL registered by its bare file name is always found. A DLL registered by its full path is
    /// found only if that path is the same on this node as on the node where the type was installed
    /// (Q176522).
    fn dll_loads(&self, resource: ResourceId, cx: &HostContext<'_>) -> bool {
        let (Some(service), Some(dll)) = (&self.machine, self.dll(resource)) else { return true };
        let Some(file) = service.database().dll_of_type(&dll.config.kind) else { return true };
        let Some((folder, _)) = file.rsplit_once('\\') else { return true };
        let key = KeyPath::parse(CURRENT_VERSION).expect("the constant is a valid path");
        let root = cx.registry().and_then(|registry| registry.get(&key, "SystemRoot")?.as_text());
        let root = root.unwrap_or(r"C:\WINNT").to_lowercase();
        folder.to_lowercase().starts_with(&root)
    }

    fn dll(&self, resource: ResourceId) -> Option<&Dll> {
        self.dlls.get(usize::from(resource.0))
    }

    fn phase(&self, resource: ResourceId) -> DllPhase {
        self.dll(resource).map_or(DllPhase::Stopped, |dll| dll.phase)
    }

    /// Queues a resource event for the service.
    pub(crate) fn report_to_service(&mut self, resource: ResourceId, event: ResourceEvent) {
        self.answers.push_back(ClusterInput::Resource { resource, event });
    }

    /// Tells the cluster service whether its next `LooksAlive` and `IsAlive` polls of a resource
    /// will succeed.
    fn report_health(&mut self, resource: ResourceId, is_healthy: bool) {
        let event = ResourceEvent::Health { looks_alive: is_healthy, is_alive: is_healthy };
        self.report_to_service(resource, event);
    }

    /// Calls an entry point of a resource's DLL, as the resource monitor does.
    pub(crate) fn call(
        &mut self,
        resource: ResourceId,
        call: ResourceCall,
        cx: &mut HostContext<'_>,
    ) {
        if call == ResourceCall::Online {
            self.reread_resource(resource);
            if !self.dll_loads(resource, cx) {
                return self.failed(resource, NO_MODULE, cx);
            }
            if self.broken.contains(&resource) {
                return self.failed(resource, ABORTED, cx);
            }
        }
        let Some(dll) = self.dlls.get_mut(usize::from(resource.0)) else {
            // The resource has never run on this node.
            return match call {
                ResourceCall::Online => self.report_to_service(resource, ResourceEvent::Failed),
                ResourceCall::Offline => self.report_to_service(resource, ResourceEvent::Offline),
                ResourceCall::Terminate => {}
            };
        };
        dll.call += 1;
        let code = dll.code.clone();
        match call {
            ResourceCall::Online => {
                self.set_phase(resource, DllPhase::Starting);
                self.exited.remove(&resource);
                cx.emit_event(ClusterProtocolEvent::ResourceRuns { resource, runs: true });
                match code {
                    DllBehavior::Delay => self.done_after(resource, TRANSITION_DELAY, cx),
                    DllBehavior::Address(_) => self.done_after(resource, ARP_PROBES, cx),
                    DllBehavior::Name => self.name_online(resource, cx),
                    DllBehavior::Share => self.share_online(resource, cx),
                    DllBehavior::AvailabilityGroup => self.promote(resource, cx),
                    DllBehavior::Program { name, .. } => self.program_online(resource, name, cx),
                }
            }
            ResourceCall::Offline => {
                self.set_phase(resource, DllPhase::Stopping);
                match code {
                    DllBehavior::Delay | DllBehavior::Address(_) | DllBehavior::Share => {
                        self.done_after(resource, TRANSITION_DELAY, cx);
                    }
                    DllBehavior::AvailabilityGroup => {
                        self.announce_planned_failover(resource, cx);
                        self.demote(resource, cx);
                        self.done_after(resource, TRANSITION_DELAY, cx);
                    }
                    DllBehavior::Name => self.name_offline(resource, cx),
                    DllBehavior::Program { name, .. } => self.program_offline(resource, name, cx),
                }
            }
            ResourceCall::Terminate => self.end_resource(resource, cx),
        }
    }

    fn share_online(&mut self, resource: ResourceId, cx: &mut HostContext<'_>) {
        let config = self.dll(resource).map(|dll| &dll.config.kind);
        let Some(ResourceKind::FileShare { path, .. }) = config else {
            unreachable!("only a file share has the behavior of one")
        };
        match cx.shared_file(path) {
            Some((None, _)) => self.failed(resource, NO_FOLDER, cx),
            // The folder is on a local disk, or on a shared disk that is mounted here.
            None | Some((Some(_), _)) => self.done_after(resource, TRANSITION_DELAY, cx),
        }
    }

    /// Schedules the pending online or offline call of `resource` to complete after the delay
    /// `time`. The completion is ignored if the resource receives another call in the meantime.
    fn done_after(&mut self, resource: ResourceId, time: SimDuration, cx: &HostContext<'_>) {
        let dll = &self.dlls[usize::from(resource.0)];
        let call = dll.call;
        let online = dll.phase == DllPhase::Starting;
        self.later(cx.sim_time() + time, ScheduledWork::Step { resource, call, online }, cx);
    }

    /// Finishes bringing `resource` online or taking it offline. Does nothing if `call` is no
    /// longer the most recent call to the resource.
    pub(super) fn complete_call(
        &mut self,
        resource: ResourceId,
        call: u32,
        online: bool,
        cx: &mut HostContext<'_>,
    ) {
        match self.dll(resource).filter(|dll| dll.call == call).map(|dll| &dll.code) {
            None => {}
            Some(DllBehavior::Address(_)) if online => self.take_address(resource, cx),
            Some(DllBehavior::Name) if online => self.finish_name_online(resource, cx),
            Some(_) if online => self.finish_online(resource),
            Some(_) => self.finish_offline(resource, cx),
        }
    }

    fn finish_online(&mut self, resource: ResourceId) {
        self.set_phase(resource, DllPhase::Running);
        self.report_to_service(resource, ResourceEvent::Online);
    }

    fn finish_offline(&mut self, resource: ResourceId, cx: &mut HostContext<'_>) {
        self.end_resource(resource, cx);
        self.report_to_service(resource, ResourceEvent::Offline);
    }

    /// Fails a resource that could not be brought online or that detected its own failure.
    fn failed(&mut self, resource: ResourceId, why: ResourceFailure, cx: &mut HostContext<'_>) {
        cx.emit_event(ClusterProtocolEvent::ResourceError { resource, error: why.error });
        self.end_resource(resource, cx);
        let event = why.cause.map_or(ResourceEvent::Failed, ResourceEvent::FailedFor);
        self.report_to_service(resource, event);
    }

    /// Stops a resource immediately, and removes its address, name or program from this node.
    fn end_resource(&mut self, resource: ResourceId, cx: &mut HostContext<'_>) {
        let index = usize::from(resource.0);
        self.dlls[index].call += 1;
        if self.set_phase(resource, DllPhase::Stopped) == DllPhase::Stopped {
            return;
        }
        match &self.dlls[index].code {
            DllBehavior::Delay | DllBehavior::Share => {}
            DllBehavior::AvailabilityGroup => self.demote(resource, cx),
            DllBehavior::Address(_) => self.drop_address(resource, cx),
            DllBehavior::Name => self.drop_name(resource, cx),
            DllBehavior::Program { name, .. } => {
                cx.notify(HostNotice::Halt(name.clone(), StopKind::Crash))
            }
        }
        cx.emit_event(ClusterProtocolEvent::ResourceRuns { resource, runs: false });
    }

    /// Returns `resource` and all of its transitive dependencies.
    pub(crate) fn dependency_closure(&self, resource: ResourceId) -> Vec<ResourceId> {
        dependency_closure(resource, &self.dlls, |dll| &dll.config)
    }

    /// Crashes the application of a running resource. The end of a process is noticed at once, and that
    /// of a service or share at the next poll.
    pub(crate) fn crash_application(&mut self, resource: ResourceId, cx: &mut HostContext<'_>) {
        let Dll { code, phase, .. } = &self.dlls[usize::from(resource.0)];
        let is_polled =
            matches!(code, DllBehavior::Program { watched: false, .. } | DllBehavior::Share);
        self.exited.insert(resource);
        self.record_change(resource, cx);
        if is_polled && *phase == DllPhase::Running {
            if let DllBehavior::Program { name, .. } = code {
                cx.notify(HostNotice::Halt(name.clone(), StopKind::Crash));
            }
            cx.emit_event(ClusterProtocolEvent::ResourceError { resource, error: ABORTED.error });
            self.report_health(resource, false);
        } else {
            self.failed(resource, ABORTED, cx);
        }
        self.drain(cx);
    }

    /// Kills the resource monitor that hosts `resource`, along with all code in it.
    pub(crate) fn kill_monitor(&mut self, resource: ResourceId, cx: &mut HostContext<'_>) {
        // The witness gets no calls here, so only the service knows its state and properties.
        let witness = self.spec.config.witness_resource();
        if let Some(witness) = witness {
            self.reread_resource(witness);
        }
        let is_hosted = |&id: &ResourceId| self.runs(id) || Some(id) == witness;
        let separate = |id| self.dll(id).is_some_and(|dll| dll.config.separate_monitor);
        let all = (0..self.dlls.len() as u16).map(ResourceId).filter(is_hosted);
        let dead: Vec<ResourceId> = if separate(resource) {
            all.filter(|&id| id == resource).collect()
        } else {
            all.filter(|&id| !separate(id)).collect()
        };
        for &resource in &dead {
            self.call(resource, ResourceCall::Terminate, cx);
        }
        for resource in dead {
            self.report_to_service(resource, ResourceEvent::MonitorDied);
        }
        self.drain(cx);
    }
}
