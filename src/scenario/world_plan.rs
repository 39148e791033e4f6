//! The part of a plan that a world is built from: its network, its hosts, and what protocols add to them.
//! Faults and steps act with it at hand, and it knows none of them.
//!
//! What hosts of one entry of the file share sits once in a [`GroupPlan`]; a [`HostPlan`] holds only
//! what is its own, so that a hundred thousand hosts stay affordable.

use super::later::LaterWindows;
use super::registry_file::RegistryFile;
use super::types::{DurationRange, GroupRef, HostRef, WorkloadRef};
use std::any::Any;
use std::fmt::Debug;
use std::net::Ipv4Addr;
use winstorm_base::{Prefix, SimDuration, SimTime};
use winstorm_sim::cpu::CpuConfig;
use winstorm_sim::disk::DiskParams;
use winstorm_sim::net::{MediumConfig, RouterConfig, RouterId, SubnetId, TcpConfig};
use winstorm_sim::{AdapterSpec, HardwareSpec, ProgramSpec};

/// What there is before anything happens.
#[derive(Default, Debug)]
pub struct WorldPlan {
    /// Broadcast domains.
    pub subnets: Vec<SubnetPlan>,
    /// Routers, the ones implied by links included.
    pub routers: Vec<RouterPlan>,
    /// Point-to-point links between routers.
    pub links: Vec<LinkPlan>,
    /// One per `[host.…]` entry of the file: what its hosts share. Hosts that are set apart have one each.
    pub groups: Vec<GroupPlan>,
    /// Every host.
    pub hosts: Vec<HostPlan>,
    /// What protocols plan. Each reads its own, and gives it names in its folder.
    pub parts: Parts,
}

/// Lists, one of each type.
#[derive(Default, Debug)]
pub struct Parts(Vec<Box<dyn PlanPart>>);

/// What a protocol can plan.
pub trait PlanPart: Any + Debug + Send + Sync {}
impl<T: Any + Debug + Send + Sync> PlanPart for T {}

impl Parts {
    /// All of one type.
    pub fn of<T: PlanPart>(&self) -> &[T] {
        let found = self.0.iter().find_map(|list| <dyn Any>::downcast_ref::<Vec<T>>(&**list));
        found.map_or(&[], Vec::as_slice)
    }

    /// The same, to be changed.
    pub fn of_mut<T: PlanPart>(&mut self) -> &mut Vec<T> {
        if !self.0.iter().any(|list| <dyn Any>::is::<Vec<T>>(&**list)) {
            self.0.push(Box::new(Vec::<T>::new()));
        }
        let found = self.0.iter_mut().find_map(|list| <dyn Any>::downcast_mut(&mut **list));
        found.expect("it was there, or has been made above")
    }
}

/// A broadcast domain.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct SubnetPlan {
    /// Its name.
    pub name: String,
    /// Its addresses.
    pub prefix: Prefix,
    /// How datagrams fare inside it.
    pub medium: MediumConfig,
}

/// A router.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct RouterPlan {
    /// Its name.
    pub name: String,
    /// The subnets it stands on, and its address there. Links are listed in [`WorldPlan::links`].
    pub attached: Vec<(SubnetId, Ipv4Addr)>,
    /// Which broadcasts it passes on: none unless it is told so.
    pub config: RouterConfig,
    /// Whether the file names it, or a link between two subnets implied it.
    pub implied: bool,
}

/// A point-to-point link between two routers.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct LinkPlan {
    /// Its name.
    pub name: String,
    /// The routers at its two ends, in the order of the file.
    pub ends: [RouterId; 2],
    /// How datagrams fare in each direction.
    pub medium: MediumConfig,
}

/// Which system a host behaves like.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum HostProfile {
    /// Windows NT 3.5 with this service pack (0 to 3).
    Nt35 {
        /// Number of the service pack.
        sp: u8,
    },
    /// Windows NT 3.51 with this service pack (0 to 5).
    Nt351 {
        /// Number of the service pack.
        sp: u8,
    },
    /// Windows NT 4.0 with this service pack (0 to 6; 6 stands for 6a).
    Nt40 {
        /// Number of the service pack.
        sp: u8,
    },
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
    /// Windows from Vista and Server 2008 on.
    Later(&'static LaterWindows),
}

impl HostProfile {
    /// Why it cannot run a service that came with Microsoft's servers; `None` if it
    /// is one of those.
    pub fn lacks(self, service: &str) -> Option<String> {
        use HostProfile::*;
        match self {
            Nt35 { .. } | Nt351 { .. } | Nt40 { .. } | W2k | W2k3 => None,
            Later(later) if later.is_server() => None,
            Wfw | W95 | W98 | Xp | Later(_) => Some(format!("{self} has no {service}")),
            Samba => {
                Some(format!("no {service} is modelled for Samba: put it on a Windows server"))
            }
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

/// What the hosts of one entry of the file share.
#[derive(Clone, PartialEq, Debug)]
pub struct GroupPlan {
    /// The entry's name as written: `desk-{1..200}`.
    pub template: String,
    /// The name without its numbers, for legends: `desk`.
    pub label: String,
    /// The version they behave like.
    pub profile: HostProfile,
    /// Their clocks.
    pub clock: ClockPlan,
    /// Their processors.
    pub cpu: CpuConfig,
    /// Their disks.
    pub disk: DiskParams,
    /// How long a restart takes from power-on to the first packet.
    pub boot_takes: DurationRange,
    /// Whether it is one host that is set up by itself, and explained by the protocol that wants it so.
    pub is_apart: bool,
    /// Whether they are among the `clients`: a protocol says so of those who use its servers.
    pub are_clients: bool,
    /// What is in their registries before the first boot, in this order.
    pub registry: Vec<RegistryFile>,
    /// Services and programs that a scenario invents.
    pub programs: Vec<ProgramSpec>,
}

impl GroupPlan {
    /// From power-on to the first packet, unless the file says otherwise.
    pub const BOOT_TAKES: DurationRange = DurationRange::fixed(SimDuration::from_secs(30));

    /// The processor of a host whose entry says nothing about it. Its room for waiting work is that of a
    /// WINS server (Q154410).
    pub const CPU: CpuConfig = CpuConfig {
        registration: SimDuration::from_millis(1),
        release: SimDuration::from_millis(1),
        query: SimDuration::from_micros(300),
        replication: SimDuration::from_micros(500),
        name_changes_max: 25_000,
        queries_max: 25_000,
    };

    /// What a server of this kind works on.
    pub fn hardware(&self) -> HardwareSpec {
        let tcp = match self.profile {
            HostProfile::W2k | HostProfile::W2k3 | HostProfile::Xp | HostProfile::Later(_) => {
                TcpConfig::W2K
            }
            _ => TcpConfig::NT40,
        };
        HardwareSpec { cpu: self.cpu, disk: self.disk, tcp }
    }
}

/// One host.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct HostPlan {
    /// Its name in the scenario.
    pub name: String,
    /// Its NetBIOS computer name without suffix, in capitals, 1 to 15 bytes; none if it is a router's.
    pub computer: String,
    /// The entry it comes from.
    pub group: GroupRef,
    /// Where it stands.
    pub subnet: SubnetId,
    /// Its address there.
    pub address: Ipv4Addr,
    /// Its other adapters, such as one on the interconnect of a cluster.
    pub interfaces: Vec<AdapterSpec>,
    /// When it is switched on first.
    pub boot: Boot,
    /// Whether a protocol's server works on its processor and disk.
    pub has_server: bool,
    /// Whether a protocol keeps something in its registry.
    pub needs_registry: bool,
}

/// When a host is switched on first.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Boot {
    /// At a time drawn from `low` to `high`, both included.
    Between {
        /// The earliest.
        low: SimTime,
        /// The latest.
        high: SimTime,
    },
    /// By this boot storm.
    ByWorkload(WorkloadRef),
    /// Not before a step switches it on.
    Off,
}

/// A host's own clock.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
pub struct ClockPlan {
    /// How far it is ahead of true time at the start, in nanoseconds: drawn from the first to the second.
    pub offset_ns: (i64, i64),
    /// How much it gains, in parts per billion: drawn from the first to the second.
    pub drift_ppb: (i64, i64),
}

impl WorldPlan {
    /// The host with this name.
    pub fn host(&self, name: &str) -> Option<HostRef> {
        self.hosts.iter().position(|h| h.name == name).map(|i| HostRef(i as u32))
    }

    /// What a host is called.
    pub fn name_of(&self, host: HostRef) -> &str {
        &self.hosts[host.index()].name
    }

    /// What a host shares with the others of its entry.
    pub fn group_of(&self, host: HostRef) -> &GroupPlan {
        &self.groups[self.hosts[host.index()].group.index()]
    }

    /// Every host, in order.
    pub fn host_refs(&self) -> impl Iterator<Item = HostRef> + use<> {
        (0..self.hosts.len() as u32).map(HostRef)
    }

    /// The hosts of each group, after the first of them.
    pub fn by_group(&self) -> impl Iterator<Item = (HostRef, &[HostPlan])> {
        self.hosts.chunk_by(|a, b| a.group == b.group).scan(0, |next, hosts| {
            let first = std::mem::replace(next, *next + hosts.len() as u32);
            Some((HostRef(first), hosts))
        })
    }

    /// What a protocol has planned for the group of a host.
    pub fn part_of_group<T: PlanPart>(&self, host: HostRef) -> Option<&T> {
        self.parts.of::<Option<T>>().get(self.hosts[host.index()].group.index())?.as_ref()
    }

    /// Plans it.
    pub fn set_part_of_group<T: PlanPart>(&mut self, host: HostRef, part: T) {
        let all = self.parts.of_mut();
        all.resize_with(self.groups.len(), || None);
        all[self.hosts[host.index()].group.index()] = Some(part);
    }

    /// Whether a host has something installed, and so a registry.
    pub fn has_registry(&self, host: HostRef) -> bool {
        let (own, group) = (&self.hosts[host.index()], self.group_of(host));
        let plain = group.registry.is_empty() && group.programs.is_empty();
        !plain || !own.interfaces.is_empty() || own.needs_registry
    }

    /// How many hosts there are; what runs on a router is a part of that.
    pub fn host_count(&self) -> usize {
        self.hosts.iter().filter(|host| !host.computer.is_empty()).count()
    }
}

impl HostPlan {
    /// All its adapters, the first one first: where each is connected, and its address there.
    pub fn adapters(&self) -> impl Iterator<Item = (SubnetId, Ipv4Addr)> {
        let more = self.interfaces.iter().map(|adapter| (adapter.subnet, adapter.address));
        std::iter::once((self.subnet, self.address)).chain(more)
    }

    /// Its address on a subnet, if it stands there.
    pub fn address_on(&self, subnet: SubnetId) -> Option<Ipv4Addr> {
        self.adapters().find(|(on, _)| *on == subnet).map(|(_, address)| address)
    }

    /// Whether one of its adapters has an address.
    pub fn has(&self, address: Ipv4Addr) -> bool {
        self.adapters().any(|(_, own)| own == address)
    }
}
