//! Resource DLLs as simulated code: what the resource monitor calls, and what it is told.
//!
//! | type | online | offline |
//! | --- | --- | --- |
//! | IP Address | asks by ARP whether anybody has the address, then takes it | gives it up |
//! | Network Name | registers the name through the NetBT of its addresses | releases it |
//! | Generic Service, Generic Application | starts a service or program of the host | stops it, or kills it |
//! | WINS, DHCP | the same, with its database on a shared disk and an address of the group | the same |
//! | File Share | looks for its folder's disk (event 1068), takes a moment | takes a moment |
//! | Time Service | takes a moment | takes a moment |
//!
//! Physical Disk is the cluster service's own. A DLL that has nothing new to tell costs nothing: outcomes of
//! polls are told when they change.

mod address;
mod name;
mod program;

use super::service::{ClusterHost, Due};
use crate::model::news::ClusterNews;
use crate::{
    ClusterInput, FailureCause, ResourceCall, ResourceConfig, ResourceEvent, ResourceId,
    ResourceKind,
};
use std::sync::Arc;
use winstorm_base::SimDuration;
use winstorm_registry::KeyPath;
use winstorm_registry::services::{dhcp, wins};
use winstorm_sim::Desk;
use winstorm_sim::net::InterfaceId;

/// What types without a program behind them take to come online or go offline. Not documented; "a moment".
const MOMENT: SimDuration = SimDuration::from_millis(200);
/// From the first ARP request for an own address to its use: three requests, a second apart, as TCP/IP of
/// Windows asks (Q168567: "several times").
const ARP_PROBES: SimDuration = SimDuration::from_secs(2);

/// ERROR_MOD_NOT_FOUND.
const NO_MODULE: ResourceFailure = ResourceFailure::with(126, FailureCause::DllNotLoaded);
/// ERROR_PATH_NOT_FOUND: the disk of a share's folder must be there when the share is made (event 1068); what
/// becomes of the disk later it does not see (Q174940).
const NO_FOLDER: ResourceFailure = ResourceFailure::with(3, FailureCause::ShareNotMade);
/// Where a node says in which folder its Windows is: the key, the value, and what it is if it is not there.
const SYSTEM_ROOT: (&str, &str, &str) =
    (r"Software\Microsoft\Windows NT\CurrentVersion", "SystemRoot", r"C:\WINNT");

/// What a DLL is doing with one resource.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
enum DllPhase {
    #[default]
    Stopped,
    Starting,
    Running,
    Stopping,
}

/// The code of one resource on one node.
#[derive(Debug)]
pub(super) struct Dll {
    phase: DllPhase,
    /// Counts calls: what was planned since an earlier one is void.
    call: u32,
    code: Code,
    /// What the database said of the resource when it was last brought online: new properties count from
    /// the next start (SDK: private properties).
    pub(super) config: ResourceConfig,
}

/// What kind of code it is.
#[derive(Debug)]
enum Code {
    /// Nothing but time.
    Moment,
    Address(AddressCode),
    Name,
    Share,
    /// A service or program of the host, if it has one of that name.
    Program {
        /// Its name.
        name: Arc<str>,
        /// Whether its end is seen at once (a process), or by the next poll (a service).
        watched: bool,
    },
}

/// What the code of an IP Address resource has.
#[derive(Copy, Clone, Debug, Default)]
struct AddressCode {
    /// Its place on the network, once it had one.
    interface: Option<InterfaceId>,
    /// Whether it has the address now.
    attached: bool,
    /// Whether it can have names of its own.
    has_names: bool,
}

/// Why a resource failed.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
struct ResourceFailure {
    /// The system's number, or 0 if there is none.
    error: u32,
    /// What has an entry of its own in the event log.
    cause: Option<FailureCause>,
}

impl ResourceFailure {
    /// One that has no entry of its own.
    const fn number(error: u32) -> ResourceFailure {
        ResourceFailure { error, cause: None }
    }

    const fn with(error: u32, cause: FailureCause) -> ResourceFailure {
        ResourceFailure { error, cause: Some(cause) }
    }
}

impl Dll {
    pub(super) fn new(config: ResourceConfig) -> Dll {
        let code = Code::of(&config.kind);
        Dll { phase: DllPhase::Stopped, call: 0, code, config }
    }

    /// Takes what the database says now. An address keeps its place on the network.
    fn reread(&mut self, config: ResourceConfig) {
        if config == self.config {
            return;
        }
        let code = Code::of(&config.kind);
        if !matches!((&self.code, &code), (Code::Address(_), Code::Address(_))) {
            self.code = code;
        }
        self.config = config;
    }

    /// Whether code of the resource runs.
    pub(super) fn runs(&self) -> bool {
        self.phase != DllPhase::Stopped
    }
}

impl Code {
    fn of(kind: &ResourceKind) -> Code {
        let service = |name: &str| Code::Program { name: name.into(), watched: false };
        match kind {
            ResourceKind::IpAddress { .. } => Code::Address(AddressCode::default()),
            ResourceKind::NetworkName { .. } => Code::Name,
            ResourceKind::GenericApplication { command_line, .. } => {
                Code::Program { name: program::file_name(command_line).into(), watched: true }
            }
            ResourceKind::PhysicalDisk { .. } | ResourceKind::TimeService => Code::Moment,
            ResourceKind::FileShare { .. } => Code::Share,
            ResourceKind::GenericService { service: name, .. } => service(name),
            ResourceKind::Wins { .. } => service(wins::SERVICE),
            ResourceKind::Dhcp { .. } => service(dhcp::SERVICE),
        }
    }
}

impl ClusterHost {
    /// Reads what the database says of a resource: one that was created while the cluster runs gets its
    /// code here.
    fn reread_resource(&mut self, resource: ResourceId) {
        let service = self.machine.as_ref();
        let config =
            service.and_then(|s| s.database().resource_config(resource, &self.spec.config));
        let Some(config) = config else { return };
        let place = usize::from(resource.0);
        while self.dlls.len() <= place {
            // Numbers that were skipped belong to resources that were never started here.
            let group = config.group;
            let nothing = ResourceConfig::new("", ResourceKind::TimeService, group, Vec::new());
            self.dlls.push(Dll::new(nothing));
        }
        self.dlls[place].reread(config);
    }

    /// Whether the resource monitor finds the DLL of a resource's type. A bare file name is found wherever
    /// the system folder is; a path is one, on this node as on that where the type was installed (Q176522).
    fn dll_loads(&self, resource: ResourceId, desk: &Desk<'_>) -> bool {
        let (Some(service), Some(dll)) = (&self.machine, self.dll(resource)) else { return true };
        let Some(file) = service.database().dll_of_type(&dll.config.kind) else { return true };
        let Some((folder, _)) = file.rsplit_once('\\') else { return true };
        let root = KeyPath::parse(SYSTEM_ROOT.0).ok();
        let root = root.and_then(|key| desk.registry()?.get(&key, SYSTEM_ROOT.1)?.as_text());
        let root = root.unwrap_or(SYSTEM_ROOT.2).to_lowercase();
        folder.to_lowercase().starts_with(&root)
    }

    fn dll(&self, resource: ResourceId) -> Option<&Dll> {
        self.dlls.get(usize::from(resource.0))
    }

    fn phase(&self, resource: ResourceId) -> DllPhase {
        self.dll(resource).map_or(DllPhase::Stopped, |dll| dll.phase)
    }

    /// Tells the service something about a resource.
    pub(super) fn tell_service(&mut self, resource: ResourceId, event: ResourceEvent) {
        self.answers.push_back(ClusterInput::Resource { resource, event });
    }

    /// Tells the service what the next polls find.
    fn tell_health(&mut self, resource: ResourceId, well: bool) {
        self.tell_service(resource, ResourceEvent::Health { looks_alive: well, is_alive: well });
    }

    /// The resource monitor calls an entry point.
    pub(super) fn call(&mut self, resource: ResourceId, call: ResourceCall, desk: &mut Desk<'_>) {
        if call == ResourceCall::Online {
            self.reread_resource(resource);
            if !self.dll_loads(resource, desk) {
                return self.failed(resource, NO_MODULE, desk);
            }
        }
        let Some(dll) = self.dlls.get_mut(usize::from(resource.0)) else {
            // Nothing of it ever ran here.
            return match call {
                ResourceCall::Online => self.tell_service(resource, ResourceEvent::Failed),
                ResourceCall::Offline => self.tell_service(resource, ResourceEvent::Offline),
                ResourceCall::Terminate => {}
            };
        };
        dll.call += 1;
        match call {
            ResourceCall::Online => {
                dll.phase = DllPhase::Starting;
                desk.tell_news(ClusterNews::ResourceRuns { resource, runs: true });
                match &dll.code {
                    Code::Moment => self.done_after(resource, MOMENT, desk),
                    Code::Address(_) => self.done_after(resource, ARP_PROBES, desk),
                    Code::Name => self.name_online(resource, desk),
                    Code::Share => self.share_online(resource, desk),
                    Code::Program { name, .. } => {
                        let name = name.clone();
                        self.program_online(resource, name, desk);
                    }
                }
            }
            ResourceCall::Offline => {
                dll.phase = DllPhase::Stopping;
                match &dll.code {
                    Code::Moment | Code::Address(_) | Code::Share => {
                        self.done_after(resource, MOMENT, desk);
                    }
                    Code::Name => self.name_offline(resource, desk),
                    Code::Program { name, .. } => {
                        let name = name.clone();
                        self.program_offline(resource, name, desk);
                    }
                }
            }
            ResourceCall::Terminate => self.end_resource(resource, desk),
        }
    }

    fn share_online(&mut self, resource: ResourceId, desk: &mut Desk<'_>) {
        let config = self.dll(resource).map(|dll| &dll.config.kind);
        let Some(ResourceKind::FileShare { path, .. }) = config else { return };
        match desk.shared_file(path) {
            Some((None, _)) => self.failed(resource, NO_FOLDER, desk),
            // On a disk of the node's own, or on one that is mounted here.
            None | Some((Some(_), _)) => self.done_after(resource, MOMENT, desk),
        }
    }

    /// What a call asks for is done after this time, unless another call comes before.
    fn done_after(&mut self, resource: ResourceId, time: SimDuration, desk: &Desk<'_>) {
        let Some(dll) = self.dll(resource) else { return };
        let (call, online) = (dll.call, dll.phase == DllPhase::Starting);
        self.later(desk.time() + time, Due::Step { resource, call, online });
    }

    /// That time has come.
    pub(super) fn step(
        &mut self,
        resource: ResourceId,
        call: u32,
        online: bool,
        desk: &mut Desk<'_>,
    ) {
        match self.dll(resource).filter(|dll| dll.call == call).map(|dll| &dll.code) {
            None => {}
            Some(Code::Address(_)) if online => self.take_address(resource, desk),
            Some(_) if online => self.is_online(resource),
            Some(_) => self.is_offline(resource, desk),
        }
    }

    fn is_online(&mut self, resource: ResourceId) {
        if let Some(dll) = self.dlls.get_mut(usize::from(resource.0)) {
            dll.phase = DllPhase::Running;
            self.tell_service(resource, ResourceEvent::Online);
        }
    }

    fn is_offline(&mut self, resource: ResourceId, desk: &mut Desk<'_>) {
        self.end_resource(resource, desk);
        self.tell_service(resource, ResourceEvent::Offline);
    }

    /// It could not be brought online, or its own code found that it failed.
    fn failed(&mut self, resource: ResourceId, why: ResourceFailure, desk: &mut Desk<'_>) {
        desk.tell_news(ClusterNews::ResourceError { resource, error: why.error });
        self.end_resource(resource, desk);
        let event = why.cause.map_or(ResourceEvent::Failed, ResourceEvent::FailedFor);
        self.tell_service(resource, event);
    }

    /// Nothing of it is left on this node.
    fn end_resource(&mut self, resource: ResourceId, desk: &mut Desk<'_>) {
        let Some(dll) = self.dlls.get_mut(usize::from(resource.0)) else { return };
        dll.call += 1;
        if std::mem::take(&mut dll.phase) == DllPhase::Stopped {
            return;
        }
        match &dll.code {
            Code::Moment | Code::Share => {}
            Code::Address(_) => self.drop_address(resource, desk),
            Code::Name => self.drop_name(resource, desk),
            Code::Program { name, .. } => program::kill(name, desk),
        }
        desk.tell_news(ClusterNews::ResourceRuns { resource, runs: false });
    }

    /// A resource and all it depends on.
    fn below(&self, resource: ResourceId) -> Vec<ResourceId> {
        let (mut seen, mut next) = (vec![false; self.dlls.len()], vec![resource]);
        let mut below = Vec::new();
        while let Some(at) = next.pop() {
            let Some(dll) = self.dll(at) else { continue };
            if !std::mem::replace(&mut seen[usize::from(at.0)], true) {
                below.push(at);
                next.extend(&dll.config.depends_on);
            }
        }
        below
    }
}

/// The resource monitors.
impl ClusterHost {
    /// The monitor that a resource runs in dies, and all code in it.
    pub(super) fn kill_monitor(&mut self, resource: ResourceId, desk: &mut Desk<'_>) {
        let separate = |r| self.dll(r).is_some_and(|dll| dll.config.separate_monitor);
        let all = (0..self.dlls.len() as u16).map(ResourceId).filter(|&r| self.runs(r));
        let dead: Vec<ResourceId> = match separate(resource) {
            true => all.filter(|&r| r == resource).collect(),
            false => all.filter(|&r| !separate(r)).collect(),
        };
        for &resource in &dead {
            self.call(resource, ResourceCall::Terminate, desk);
        }
        dead.into_iter().for_each(|r| self.tell_service(r, ResourceEvent::MonitorDied));
        self.drain(desk);
    }
}
