//! The part of a plan from which a world is built: the network, the hosts, and the additions of
//! protocols. Faults and steps use this part, but it does not refer to them.
//!
//! Settings shared by the hosts of one file entry are stored once, in a [`GroupPlan`]. A
//! [`HostPlan`] holds only per-host data, so that a hundred thousand hosts remain affordable.

use super::failure_domain::FailureDomains;
use super::later_windows::LaterWindows;
use super::registry_file::RegistryFile;
use super::service_description::{NameServer, ServiceDescription};
use super::site::SitePlan;
use super::types::{DurationRange, GroupRef, WorkloadRef};
use std::any::{Any, TypeId};
use std::fmt::Debug;
use std::net::Ipv4Addr;
use winstorm_base::{Prefix, RngFactory, SimDuration, SimTime, SortedMap, TimerPhase};
use winstorm_sim::cpu::CpuConfig;
use winstorm_sim::disk::DiskParams;
use winstorm_sim::net::{MediumConfig, RouterConfig, RouterId, SubnetId, TcpConfig};
use winstorm_sim::{AdapterSpec, HardwareSpec, HostId, ProgramSpec};
use winstorm_wire::CodePage;

/// The initial network and hosts of a scenario.
#[derive(Default, Debug)]
pub struct WorldPlan {
    /// The code page in which the scenario's names are written.
    pub code_page: CodePage,
    /// The subnets, each of which is a broadcast domain.
    pub subnets: Vec<SubnetPlan>,
    /// The routers, including those implied by links.
    pub routers: Vec<RouterPlan>,
    /// Point-to-point links between routers.
    pub links: Vec<LinkPlan>,
    /// The settings shared by the hosts of each `[host.…]` entry. An individually configured host
    /// has its own group.
    pub groups: Vec<GroupPlan>,
    /// All hosts, indexed by `HostId`.
    pub hosts: Vec<HostPlan>,
    /// The servers that hold a database of NetBIOS names.
    pub name_servers: Vec<NameServer>,
    /// The services that hosts do not share with their groups; see [`WorldPlan::services_of`].
    pub(crate) individual_services: SortedMap<HostId, Vec<ServiceDescription>>,
    /// The switches, power supplies and sites that the scenario gives its hosts.
    pub failure_domains: FailureDomains,
    /// The sites with all their parts, in the order of their names.
    pub sites: Vec<SitePlan>,
    /// Protocol-specific data. Each protocol reads only its own types, and defines its own
    /// accessors.
    pub parts: Parts,
}

/// The protocol-specific data of a plan. Values are looked up by their Rust type, and each type can
/// have several values.
#[derive(Default)]
pub struct Parts(Vec<(TypeId, Box<dyn PlanPart>)>);

// The plan digest hashes this text, so it omits the type IDs, which differ between builds.
impl Debug for Parts {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let parts = Vec::from_iter(self.0.iter().map(|(_, part)| part));
        f.debug_tuple("Parts").field(&parts).finish()
    }
}

/// Protocol-specific data that can be stored in a plan.
pub trait PlanPart: Any + Debug + Send + Sync {}
impl<T: Any + Debug + Send + Sync> PlanPart for T {}

impl Parts {
    /// Returns all values of type `T`.
    pub fn of<T: PlanPart>(&self) -> &[T] {
        // Comparing the stored ID saves a virtual call per list; workloads get here on every lookup.
        let found = self.0.iter().find(|(of, _)| *of == TypeId::of::<T>());
        let list = found.and_then(|(_, list)| <dyn Any>::downcast_ref::<Vec<T>>(&**list));
        list.map_or(&[], Vec::as_slice)
    }

    /// Returns the list of values of type `T` for modification, creating it if necessary.
    pub fn of_mut<T: PlanPart>(&mut self) -> &mut Vec<T> {
        if !self.0.iter().any(|(of, _)| *of == TypeId::of::<T>()) {
            self.0.push((TypeId::of::<T>(), Box::new(Vec::<T>::new())));
        }
        let found = self.0.iter_mut().find_map(|(_, list)| <dyn Any>::downcast_mut(&mut **list));
        found.expect("the list exists or was just added")
    }
}

/// A broadcast domain.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct SubnetPlan {
    /// The name of the subnet in the scenario.
    pub name: String,
    /// The network address and prefix length.
    pub prefix: Prefix,
    /// The delay, loss and bandwidth within the subnet.
    pub medium: MediumConfig,
    /// The treatment of addresses that move or are offline.
    pub arp: winstorm_sim::net::ArpConfig,
    /// The sites of the subnet: none if they are unknown, and several if it is stretched.
    pub sites: Vec<String>,
    /// Whether a cluster group that names no clients is assumed to have some on this subnet.
    pub assumed_clients: bool,
}

/// A router between subnets and links.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct RouterPlan {
    /// The name of the router in the scenario.
    pub name: String,
    /// The attached subnets, each with the router's address on it. Links are listed in
    /// [`WorldPlan::links`].
    pub attached: Vec<(SubnetId, Ipv4Addr)>,
    /// The router's treatment of broadcasts and of ARP.
    pub config: RouterConfig,
    /// Whether the router is implied by a link between two subnets, rather than declared in the
    /// file.
    pub implied: bool,
    /// The site of the router, if it is known.
    pub site: Option<String>,
}

/// A point-to-point link between two routers.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct LinkPlan {
    /// The name of the link in the scenario.
    pub name: String,
    /// The routers at the two ends, in file order.
    pub ends: [RouterId; 2],
    /// The site of each end, if it is known.
    pub sites: [Option<String>; 2],
    /// The delay, loss and bandwidth in each direction.
    pub medium: MediumConfig,
}

/// The operating system that a host emulates.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum HostProfile {
    /// Windows NT 3.5 with the service pack `sp` (0 to 3).
    Nt35 { sp: u8 },
    /// Windows NT 3.51 with the service pack `sp` (0 to 5).
    Nt351 { sp: u8 },
    /// Windows NT 4.0 with the service pack `sp` (0 to 6; 6 stands for 6a).
    Nt40 { sp: u8 },
    /// Windows 2000.
    W2k,
    /// Windows Server 2003.
    W2k3,
    /// Windows 95.
    W95,
    /// Windows for Workgroups 3.11 with TCP/IP-32.
    Wfw,
    /// Windows 98.
    W98,
    /// Windows XP.
    Xp,
    /// Samba 4.17 on Linux.
    Samba,
    /// Windows Vista, Server 2008 or later.
    Later(&'static LaterWindows),
}

impl HostProfile {
    /// Returns the reason why this operating system cannot run `service`, or `None` if it can.
    /// `service` is the name of a component that ships only with Microsoft's server editions.
    pub fn why_unsupported(self, service: &str) -> Option<String> {
        use HostProfile::*;
        match self {
            Nt35 { .. } | Nt351 { .. } | Nt40 { .. } | W2k | W2k3 => None,
            Later(later) if later.is_server() => None,
            Wfw | W95 | W98 | Xp | Later(_) => Some(format!("{self} has no {service}")),
            Samba => Some(format!("Samba's {service} is not simulated; use a Windows server")),
        }
    }
}

impl std::fmt::Display for HostProfile {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let (name, sp) = match *self {
            HostProfile::Nt35 { sp } => ("NT 3.5", sp),
            HostProfile::Nt351 { sp } => ("NT 3.51", sp),
            HostProfile::Nt40 { sp } => ("NT 4.0", sp),
            HostProfile::W2k => ("Windows 2000", 0),
            HostProfile::W2k3 => ("Server 2003", 0),
            HostProfile::W95 => ("Windows 95", 0),
            HostProfile::Wfw => ("Windows for Workgroups", 0),
            HostProfile::W98 => ("Windows 98", 0),
            HostProfile::Xp => ("Windows XP", 0),
            HostProfile::Samba => ("Samba", 0),
            HostProfile::Later(later) => (later.title, 0),
        };
        if sp == 0 { f.write_str(name) } else { write!(f, "{name} SP{sp}") }
    }
}

/// The settings shared by the hosts of one file entry.
#[derive(Clone, PartialEq, Debug)]
pub struct GroupPlan {
    /// The name of the entry as written, such as `client-{1..200}`.
    pub template: String,
    /// The name that describes exactly these hosts: the only host's name, the template, or a part
    /// of the template such as `client-1..client-6`.
    pub name: String,
    /// The name without its number range, for chart legends, such as `client`.
    pub label: String,
    /// The operating system that the hosts emulate.
    pub profile: HostProfile,
    /// The offset and drift of each host's clock.
    pub clock: ClockPlan,
    /// The processing times and queue limits of each host's processor.
    pub cpu: CpuConfig,
    /// The times in `cpu` whose default depends on the server, as far as the scenario gives them.
    pub given_times: GivenTimes,
    /// The latencies and capacity of each host's disk.
    pub disk: DiskParams,
    /// The time from power-on to the first packet.
    pub boot_takes: DurationRange,
    /// The phase of the periodic timers at the first boot, if the scenario specifies it.
    pub timer_phase: Option<TimerPhase>,
    /// Whether the group consists of a single host with its own protocol configuration. If so, that
    /// protocol describes the host in the output of `check --expand`.
    pub is_individual: bool,
    /// Whether the host selector `clients` includes these hosts. A protocol sets this flag for
    /// hosts that run its client and not its server.
    pub are_clients: bool,
    /// Whether these hosts are configured with the address of a name server, to which they send
    /// requests of their own accord.
    pub use_servers: bool,
    /// The files imported into each host's registry before the first boot, in order.
    pub registry: Vec<RegistryFile>,
    /// The services and programs that the scenario defines for these hosts.
    pub programs: Vec<ProgramSpec>,
    /// The built-in services that all these hosts have; see [`WorldPlan::services_of`].
    pub(crate) services: Vec<ServiceDescription>,
}

/// The processing times that a scenario gives for a host. `None` stands for the default.
#[derive(Copy, Clone, PartialEq, Eq, Default, Debug)]
pub struct GivenTimes {
    /// The time of a name registration.
    pub registration: Option<SimDuration>,
    /// The time of a refresh that changes only a time stamp.
    pub refresh: Option<SimDuration>,
    /// The time of a name query.
    pub query: Option<SimDuration>,
}

impl GivenTimes {
    /// Returns the time of a refresh on a host that needs `registration` for a registration.
    ///
    /// No figure is published. At the cost of a registration, the refreshes that burst handling causes keep
    /// a server of 10,000 computers overloaded for good, although the source of its speed calls it adequate.
    /// Computers that start in one instant return in waves, of which only those get a full lifetime that are
    /// answered before they ask again. A twelfth ends these waves within two hours, with some margin.
    pub(crate) fn refresh_for(self, registration: SimDuration) -> SimDuration {
        self.refresh.unwrap_or(registration / 12)
    }
}

impl GroupPlan {
    /// Returns the processor, disk and TCP parameters for a server in this group.
    pub fn hardware(&self) -> HardwareSpec {
        use HostProfile::{Later, Nt35, Nt40, Nt351, Samba, W2k, W2k3, W95, W98, Wfw, Xp};
        let tcp = match self.profile {
            Nt35 { .. } | Nt351 { .. } | Nt40 { .. } | Wfw | W95 | W98 => TcpConfig::NT40,
            W2k => TcpConfig::W2K,
            Xp | W2k3 | Later(_) => TcpConfig::XP,
            Samba => TcpConfig::LINUX,
        };
        HardwareSpec { cpu: self.cpu, disk: self.disk, tcp }
    }
}

/// The settings of a single host that it does not share with its group.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct HostPlan {
    /// The name of the host in the scenario.
    pub name: String,
    /// The NetBIOS computer name: uppercase, 1 to 15 bytes, without a suffix. Empty if the host is
    /// part of a router.
    pub computer: String,
    /// The group that the host belongs to. A group consists of the hosts defined by one entry in
    /// the scenario file.
    pub group: GroupRef,
    /// The subnet of the primary adapter.
    pub subnet: SubnetId,
    /// The address of the primary adapter.
    pub address: Ipv4Addr,
    /// Additional adapters, such as one on a cluster interconnect.
    pub interfaces: Vec<AdapterSpec>,
    /// When the host is first powered on.
    pub boot: Boot,
    /// Whether a protocol's server uses the host's processor and disk.
    pub has_server: bool,
    /// Whether a simulated service keeps data in the host's registry or on its disk, as a WINS server,
    /// a cluster node and a witness do. Such a host also counts as a server (`is_server`).
    pub needs_registry: bool,
    /// Whether the host obtains its address at run time, and so may be without one.
    pub obtains_address: bool,
}

/// When a host is first powered on.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Boot {
    /// The scenario does not say. The host comes up at 00:00, but stands for one that has been
    /// running for a long time. See [`WorldPlan::timer_phase`].
    Unspecified,
    /// At a time drawn from `low..=high`.
    Between {
        /// The earliest boot time.
        low: SimTime,
        /// The latest boot time.
        high: SimTime,
    },
    /// The host boots at a time chosen by the given workload, a boot storm or a routine.
    ByWorkload(WorkloadRef),
    /// Only when a step boots the host.
    Off,
}

/// The error of a host's clock relative to true time.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
pub struct ClockPlan {
    /// The range (low, high) from which the initial offset is drawn, in nanoseconds. A positive
    /// offset is ahead of true time.
    pub offset_ns: (i64, i64),
    /// The range (low, high) from which the drift is drawn, in parts per billion. A positive drift
    /// runs fast.
    pub drift_ppb: (i64, i64),
}

/// Marks a group of hosts that runs an external program instead of simulated services.
#[derive(Debug)]
pub struct RunsProgram;

impl WorldPlan {
    /// Returns the host called `name`, if any.
    pub fn host(&self, name: &str) -> Option<HostId> {
        self.hosts.iter().position(|h| h.name == name).map(|i| HostId(i as u32))
    }

    /// Returns the name of `host` in the scenario.
    pub fn name_of(&self, host: HostId) -> &str {
        &self.hosts[host.index()].name
    }

    /// Sets the processing times of the group of `host`, except those that the scenario gives.
    pub fn set_default_times(
        &mut self,
        host: HostId,
        registration: SimDuration,
        query: SimDuration,
    ) {
        let group = &mut self.groups[self.hosts[host.index()].group.index()];
        group.cpu.registration = group.given_times.registration.unwrap_or(registration);
        group.cpu.refresh = group.given_times.refresh_for(group.cpu.registration);
        group.cpu.query = group.given_times.query.unwrap_or(query);
    }

    /// Returns the settings that `host` shares with the other hosts of its entry.
    pub fn group_of(&self, host: HostId) -> &GroupPlan {
        &self.groups[self.hosts[host.index()].group.index()]
    }

    /// Returns an iterator over all hosts, in order.
    pub fn host_refs(&self) -> impl Iterator<Item = HostId> + use<> {
        (0..self.hosts.len() as u32).map(HostId)
    }

    /// Returns an iterator over the host groups. Each item holds the reference to the group's first
    /// host and the plans of all hosts in the group.
    pub fn by_group(&self) -> impl Iterator<Item = (HostId, &[HostPlan])> {
        let mut next = 0;
        // The hosts of a group are adjacent, so a search finds its end without visiting them.
        std::iter::from_fn(move || {
            let first = HostId(next as u32);
            let rest = &self.hosts[next..];
            let group = rest.first()?.group;
            let count = rest.partition_point(|host| host.group == group);
            next += count;
            Some((first, &rest[..count]))
        })
    }

    /// Returns the sum of `count` over all hosts. `count` is called only for the first host of each
    /// group, which stands for the others.
    pub fn sum_over_hosts(&self, count: impl Fn(HostId) -> u64) -> u64 {
        self.by_group().map(|(first, hosts)| count(first) * hosts.len() as u64).sum()
    }

    /// Returns the protocol-specific data of type `T` for the group of `host`, if any.
    pub fn part_of_group<T: PlanPart>(&self, host: HostId) -> Option<&T> {
        // If no group has such data, reading the host would only cost a cache miss.
        let all = Some(self.parts.of::<Option<T>>()).filter(|all| !all.is_empty())?;
        all.get(self.hosts[host.index()].group.index())?.as_ref()
    }

    /// Sets the protocol-specific data of type `T` for the group of `host`.
    pub fn set_part_of_group<T: PlanPart>(&mut self, host: HostId, part: T) {
        let all = self.parts.of_mut();
        all.resize_with(self.groups.len(), || None);
        all[self.hosts[host.index()].group.index()] = Some(part);
    }

    /// Removes the part of type `T` from the group of `host`, if the group has one.
    pub fn remove_part_of_group<T: PlanPart>(&mut self, host: HostId) {
        if self.part_of_group::<T>(host).is_some() {
            self.parts.of_mut::<Option<T>>()[self.hosts[host.index()].group.index()] = None;
        }
    }

    /// Returns whether `host` runs an external program.
    pub fn runs_program(&self, host: HostId) -> bool {
        self.part_of_group::<RunsProgram>(host).is_some()
    }

    /// Returns the name of the operating system of `host`, such as `Windows XP`.
    pub fn system_of(&self, host: HostId) -> String {
        if self.runs_program(host) {
            "Linux".into()
        } else {
            self.group_of(host).profile.to_string()
        }
    }

    /// Returns whether any host runs an external program.
    pub fn has_programs(&self) -> bool {
        !self.parts.of::<Option<RunsProgram>>().is_empty()
    }

    /// Returns whether `host` has anything installed that requires a registry.
    pub fn has_registry(&self, host: HostId) -> bool {
        let own = &self.hosts[host.index()];
        let group = self.group_of(host);
        let plain = group.registry.is_empty() && group.programs.is_empty();
        !plain || !own.interfaces.is_empty() || own.needs_registry
    }

    /// Returns the number of hosts, excluding those that are part of a router.
    pub fn host_count(&self) -> usize {
        // The hosts that run the services of routers come last.
        self.hosts.partition_point(|host| !host.computer.is_empty())
    }

    /// Returns `true` if `host` is a server or cluster node with neither a boot time nor a timer
    /// phase, so that each seed draws its phase.
    pub fn has_random_timer_phase(&self, host: HostId) -> bool {
        let own = &self.hosts[host.index()];
        own.boot == Boot::Unspecified
            && is_server(own)
            && !self.runs_program(host)
            && self.group_of(host).timer_phase.is_none()
    }

    /// Returns the phase of the periodic timers of `host` at its first boot, in the run with these
    /// `streams`. Returns `None` if the timers follow the boot.
    pub fn timer_phase(&self, host: HostId, streams: &RngFactory) -> Option<TimerPhase> {
        if !self.has_random_timer_phase(host) {
            return self.group_of(host).timer_phase;
        }
        let path = format!("host/{}/timer-phase", self.hosts[host.index()].name);
        Some(TimerPhase::random(&mut streams.stream(&path)))
    }
}

impl HostPlan {
    /// Creates a host that boots at the start of the run, and has no computer name or services.
    pub(crate) fn new(name: String, group: GroupRef, subnet: SubnetId, address: Ipv4Addr) -> Self {
        let (computer, interfaces, has_server, needs_registry, obtains_address) =
            Default::default();
        HostPlan {
            name,
            computer,
            group,
            subnet,
            address,
            interfaces,
            boot: Boot::Unspecified,
            obtains_address,
            has_server,
            needs_registry,
        }
    }

    /// Returns the subnet and address of each adapter, starting with the primary one.
    pub fn adapters(&self) -> impl Iterator<Item = (SubnetId, Ipv4Addr)> {
        let more = self.interfaces.iter().map(|adapter| (adapter.subnet, adapter.address));
        std::iter::once((self.subnet, self.address)).chain(more)
    }

    /// Returns the host's address on `subnet`, or `None` if it is not attached to it.
    pub fn address_on(&self, subnet: SubnetId) -> Option<Ipv4Addr> {
        self.adapters().find(|(on, _)| *on == subnet).map(|(_, address)| address)
    }

    /// Returns whether any of the host's adapters has `address`.
    pub fn has_address(&self, address: Ipv4Addr) -> bool {
        self.adapters().any(|(_, own)| own == address)
    }
}

/// Returns `true` if `host` runs a simulated or external server, or is a cluster node or witness.
///
/// Such a host is never counted as a client, and its timers can have a phase.
pub fn is_server(host: &HostPlan) -> bool {
    // A node or witness need not have a server that uses its processor, but it always stores data.
    host.has_server || host.needs_registry
}
