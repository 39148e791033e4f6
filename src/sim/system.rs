//! What hosts have on which something is installed: a registry on a disk of their own, further adapters,
//! services and programs.
//!
//! The registry's hives live on the host's disk. A change makes its hive dirty, and the hive is written as a
//! whole some time later; what was not written is lost in a crash. Programs are what a scenario invents:
//! they take time to start and stop, need and write values, may crash.

use super::disk::{Disk, DiskParams, LazyContent};
use super::shared::{Flush, Initiator};
use super::waiting::WaitingList;
use crate::net::{InterfaceId, SubnetId};
use std::any::Any;
use std::net::Ipv4Addr;
use std::sync::Arc;
use winstorm_base::{Odds, RestingStream, SimDuration, SimTime};
use winstorm_registry::{Checks, HiveFile, KeyPath, LAZY_FLUSH, Registry, Value, is_name};

/// The folder of the hives' files.
const HIVE_FOLDER: &str = "config/";

/// An adapter of a host beside its first.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct AdapterSpec {
    /// Where it is connected.
    pub subnet: SubnetId,
    /// Its address there.
    pub address: Ipv4Addr,
    /// Whether the host's services are bound to it: NetBT then registers its address, and hears and asks its
    /// subnet.
    pub bound: bool,
}

/// What is installed on a host beside services that hear the network.
#[derive(Clone, Debug, Default)]
pub struct SystemSpec {
    /// Its adapters beside the first.
    pub interfaces: Vec<AdapterSpec>,
    /// What its registry holds before the first boot.
    pub registry: Registry,
    /// Its services and programs.
    pub programs: Vec<ProgramSpec>,
    /// Its own disk.
    pub disk: DiskParams,
}

/// A service or program.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ProgramSpec {
    /// Its name at the service control manager; of a program, its file's name.
    pub name: String,
    /// Whether it starts when its host boots.
    pub automatic: bool,
    /// From its start to being ready: the shortest and the longest.
    pub starts_in: (SimDuration, SimDuration),
    /// From the order to stop to its end.
    pub stops_in: (SimDuration, SimDuration),
    /// How often a start fails.
    pub start_fails: Odds,
    /// Mean time it runs until it crashes; `None` for never.
    pub crashes_every: Option<SimDuration>,
    /// Values that must be in the registry for it to start: key, name, data if it matters.
    pub needs: Vec<(KeyPath, String, Option<Value>)>,
    /// What it writes while it runs.
    pub writes: Vec<ProgramWrite>,
    /// Files of shared disks it writes while it runs.
    pub files: Vec<ProgramFile>,
    /// Keys it keeps open while it runs.
    pub keeps_open: Vec<KeyPath>,
    /// Whether it leaves them open when it stops (Q316772).
    pub leaks_handles: bool,
    /// The hive it writes to, if that is one which a service of the host keeps: the keys are below it.
    pub hive: Option<&'static str>,
}

/// A file a program writes again and again.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ProgramFile {
    /// Its whole path, with the letter of a shared disk.
    pub path: String,
    /// From one write to the next.
    pub every: (SimDuration, SimDuration),
    /// Whether it is written through, or behind: then it waits in the node's cache for a while.
    pub flush: Flush,
}

/// A value a program writes again and again.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ProgramWrite {
    /// The key, made if it is not there.
    pub key: KeyPath,
    /// The value's name.
    pub value: String,
    /// Its data; `None` for a number that is one more than what the program found there.
    pub data: Option<Value>,
    /// From one write to the next.
    pub every: (SimDuration, SimDuration),
}

/// What a program is doing.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub enum ProgramState {
    /// Nothing.
    #[default]
    Stopped,
    /// It starts.
    Starting,
    /// It runs.
    Running,
    /// It stops.
    Stopping,
}

/// A program as installed.
#[derive(Debug)]
pub(super) struct Program {
    pub(super) spec: ProgramSpec,
    pub(super) state: ProgramState,
    /// Counts starts and ends: what was planned for an earlier life is void.
    pub(super) life: u32,
    pub(super) chance: RestingStream,
}

/// What a host has on which something is installed.
#[derive(Debug)]
pub struct SystemPart {
    pub(super) interfaces: Vec<InterfaceId>,
    /// Those of them to which services are bound.
    pub(super) bound: Vec<InterfaceId>,
    pub(super) hives: StoredRegistry,
    pub(super) programs: Vec<Program>,
    /// What the host waits for beyond its machines' deadlines.
    pub(super) waiting: WaitingList,
    pub(super) disk_chance: RestingStream,
    /// The shared bus that it is on, and as which.
    pub(super) bus: Option<(usize, Initiator)>,
}

/// A registry, and its files on a disk.
#[derive(Debug)]
pub struct StoredRegistry {
    pub(super) registry: Registry,
    pub(super) disk: Disk,
    /// Names of the hives that have files.
    names: Vec<String>,
    /// Names of those that somebody else keeps, elsewhere.
    kept_elsewhere: Vec<String>,
    /// The files as they were when the host was set up, for who sets it up again.
    installed: Vec<(String, Arc<HiveFile>)>,
    /// When dirty hives are written.
    pub(super) flush_at: SimTime,
}

impl SystemPart {
    pub(super) fn new(spec: SystemSpec, interfaces: Vec<InterfaceId>, host: &str) -> SystemPart {
        let program = |spec: ProgramSpec| Program {
            chance: RestingStream::new(&format!("host/{host}/program/{}", spec.name)),
            spec,
            state: ProgramState::Stopped,
            life: 0,
        };
        let bound = spec.interfaces.iter().zip(&interfaces).filter(|(adapter, _)| adapter.bound);
        SystemPart {
            bound: bound.map(|(_, &interface)| interface).collect(),
            interfaces,
            hives: StoredRegistry::new(spec.registry, Disk::new(spec.disk)),
            programs: spec.programs.into_iter().map(program).collect(),
            waiting: WaitingList::default(),
            disk_chance: RestingStream::new(&format!("host/{host}/system-disk")),
            bus: None,
        }
    }

    /// The registry: what programs of the host read now.
    pub fn registry(&self) -> &Registry {
        &self.hives.registry
    }

    /// The registry as the disk has it: what the next boot will find.
    pub fn lasting_registry(&self) -> Registry {
        self.hives.stored()
    }

    /// The disk with the hives, and the folders that the host shares.
    pub fn disk(&self) -> &Disk {
        &self.hives.disk
    }

    /// Its services and programs with their states, in order.
    pub fn programs(&self) -> impl Iterator<Item = (&str, ProgramState)> {
        self.programs.iter().map(|program| (program.spec.name.as_str(), program.state))
    }

    /// Somebody sets the host up: what is written is on the disk at the first boot.
    pub(super) fn set_up(&mut self, write: impl FnOnce(&mut Registry)) {
        write(&mut self.hives.registry);
        self.hives.flush(SimTime::ZERO);
        self.hives.remember_installed();
    }

    pub(super) fn program(&self, name: &str) -> Option<usize> {
        self.programs.iter().position(|program| same_program(&program.spec.name, name))
    }
}

/// Whether two names are those of one program: `Notes` and `notes.exe` are.
pub fn same_program(a: &str, b: &str) -> bool {
    fn bare(name: &str) -> &str {
        let end = name.len().saturating_sub(".exe".len());
        match name.split_at_checked(end) {
            Some((bare, end)) if end.eq_ignore_ascii_case(".exe") => bare,
            _ => name,
        }
    }
    bare(a).eq_ignore_ascii_case(bare(b))
}

impl LazyContent for HiveFile {
    fn size(&self) -> u64 {
        self.len()
    }

    fn bytes(&self) -> Vec<u8> {
        self.bytes()
    }
}

impl StoredRegistry {
    fn new(registry: Registry, disk: Disk) -> StoredRegistry {
        let hive_name = |id| registry.mount_point(id).map(|path| path.as_str().to_owned());
        let names = registry.mounted().filter_map(|id| hive_name(id).ok()).collect();
        let (kept_elsewhere, flush_at) = (Vec::new(), SimTime::MAX);
        let installed = Vec::new();
        let mut hives =
            StoredRegistry { registry, disk, names, kept_elsewhere, installed, flush_at };
        hives.take_in_new_roots();
        for id in hives.registry.mounted().collect::<Vec<_>>() {
            // A disk that cannot hold the registry of an installed system holds no system.
            let _ = hives.write(id);
        }
        hives.disk.submit(SimTime::ZERO);
        hives.registry.take_dirtied();
        hives.remember_installed();
        hives
    }

    /// What the disk holds now is what the host gets whenever it is set up.
    fn remember_installed(&mut self) {
        let file = |name: &String| {
            let file: Arc<dyn Any + Send + Sync> =
                self.disk.read_content(&format!("{HIVE_FOLDER}{name}")).ok()??;
            Some((name.clone(), file.downcast().ok()?))
        };
        self.installed = self.names.iter().filter_map(file).collect();
    }

    /// The disk was replaced, and the system is set up again as it first was.
    pub(super) fn install_again(&mut self, now: SimTime) {
        self.names.clear();
        for (name, file) in &self.installed {
            if !self.kept_elsewhere.iter().any(|own| is_name(own, name)) {
                self.names.push(name.clone());
                // As with the first installation.
                let _ = self.disk.replace_content(&format!("{HIVE_FOLDER}{name}"), file.clone());
            }
        }
        self.disk.submit(now);
    }

    /// Every key right below HKEY_LOCAL_MACHINE is the root of a hive, also one that is made while the host
    /// runs; only so does it outlast a boot.
    fn take_in_new_roots(&mut self) {
        let is_new = |name: &str| {
            let elsewhere = self.kept_elsewhere.iter().any(|own| is_name(own, name));
            !elsewhere && self.registry.hive(name).is_none()
        };
        let keys = self.registry.key(&KeyPath::root()).into_iter().flat_map(|root| root.keys());
        let new: Vec<String> =
            keys.filter(|(name, _)| is_new(name)).map(|(name, _)| name.to_string()).collect();
        for name in new {
            // The loader of scenarios lets no more keys through than there can be hives.
            if self.registry.mount(&name).is_ok() {
                self.names.push(name);
            }
        }
    }

    /// From now on this hive is somebody else's: it has no file among those of the system.
    pub(super) fn forget(&mut self, name: &str) {
        self.kept_elsewhere.push(name.to_string());
        if let Some(id) = self.registry.hive(name) {
            // Nobody has opened a key before the first boot.
            let _ = self.registry.unload(id);
            self.names.retain(|known| !is_name(known, name));
        }
    }

    fn write(&mut self, id: winstorm_registry::HiveId) -> Option<()> {
        let name = self.registry.mount_point(id).ok()?.as_str().to_owned();
        if !self.names.contains(&name) {
            return None;
        }
        let file = Arc::new(self.registry.flush_file(id).ok()?);
        if self.disk.replace_content(&format!("{HIVE_FOLDER}{name}"), file).is_err() {
            self.registry.soil(id).ok()?;
        }
        Some(())
    }

    /// Writes every dirty hive that has a file.
    pub(super) fn flush(&mut self, now: SimTime) {
        self.flush_at = SimTime::MAX;
        self.take_in_new_roots();
        for id in self.registry.mounted().collect::<Vec<_>>() {
            if self.registry.is_dirty(id) {
                self.write(id);
            }
        }
        self.registry.take_dirtied();
        self.disk.submit(now);
    }

    /// Something was changed: plans a write of what became dirty.
    pub(super) fn changed(&mut self, now: SimTime) {
        self.take_in_new_roots();
        if self.registry.has_dirtied() {
            self.registry.take_dirtied();
            self.flush_at = self.flush_at.min(now + LAZY_FLUSH);
        }
    }

    /// The system starts: the registry is what the disk holds.
    pub(super) fn load(&mut self) {
        self.registry = self.stored();
        self.flush_at = SimTime::MAX;
    }

    fn stored(&self) -> Registry {
        let mut registry = Registry::new();
        for name in &self.names {
            let Ok(id) = registry.mount(name) else { continue };
            let path = format!("{HIVE_FOLDER}{name}");
            if let Ok(Some(content)) = self.disk.read_content(&path)
                && let Some(file) = (&*content as &dyn Any).downcast_ref::<HiveFile>()
            {
                let _ = registry.load_file(id, file);
            } else if let Ok(Some(bytes)) = self.disk.read_file(&path) {
                // A damaged hive leaves the key empty: what stands in it is then missing.
                let _ = registry.load(id, &bytes, Checks::All);
            }
        }
        registry.take_dirtied();
        registry
    }
}
