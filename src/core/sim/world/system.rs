//! The installed system of a host: a registry on a local disk, additional adapters, and programs.
//!
//! The registry's hives are stored on the host's disk. A change marks its hive dirty, and the whole
//! hive is written some time later; unwritten changes are lost in a crash. Programs are defined by
//! the scenario. They take time to start and stop, require and write registry values, and may
//! crash.

use super::pending_steps::PendingProgramSteps;
use crate::disk::{Disk, DiskParams, LazyContent};
use crate::net::{InterfaceId, SubnetId};
use crate::shared::{Flush, Initiator};
use std::any::Any;
use std::net::Ipv4Addr;
use std::sync::Arc;
use winstorm_base::{Odds, SimDuration, SimTime, SuspendedRngStream, sorted_by_key};
use winstorm_registry::{
    Checks, HiveFile, HiveId, KeyPath, LAZY_FLUSH, Registry, Value, names_equal,
};

/// The configuration of an additional adapter of a host.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct AdapterSpec {
    /// The subnet that the adapter is connected to.
    pub subnet: SubnetId,
    /// The adapter's address on that subnet.
    pub address: Ipv4Addr,
    /// Whether the host's services are bound to the adapter.
    ///
    /// NetBT registers the address of a bound adapter, and sends and receives queries on that
    /// adapter's subnet.
    pub bound: bool,
}

/// The configuration of a host's installed system, apart from its network services.
#[derive(Clone, Debug, Default)]
pub struct SystemSpec {
    /// The adapters other than the primary one.
    pub interfaces: Vec<AdapterSpec>,
    /// The registry contents before the first boot.
    pub registry: Registry,
    /// The scenario-defined services and programs.
    pub programs: Vec<ProgramSpec>,
    /// The local disk, unless the host has one already.
    pub disk: DiskParams,
}

/// The behavior of a scenario-defined Windows service or program.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ProgramSpec {
    /// The name in the service control manager, or the file name of an ordinary program.
    pub name: String,
    /// Whether the program starts when its host boots.
    pub automatic: bool,
    /// The minimum and maximum time from starting to being ready.
    pub starts_in: (SimDuration, SimDuration),
    /// The minimum and maximum time from a stop request to exiting.
    pub stops_in: (SimDuration, SimDuration),
    /// The probability that a start fails.
    pub start_fails: Odds,
    /// The mean running time until a crash; `None` if the program never crashes.
    pub crashes_every: Option<SimDuration>,
    /// The registry values that must exist for the program to start.
    ///
    /// Each entry holds the key, the name of the value and the required data. If the data is
    /// `None`, any data is accepted.
    pub needs: Vec<(KeyPath, String, Option<Value>)>,
    /// The registry values that the program writes while running.
    pub writes: Vec<ProgramWrite>,
    /// The files on shared disks that the program writes while running.
    pub files: Vec<ProgramFile>,
    /// The registry keys that the program keeps open while running.
    pub keeps_open: Vec<KeyPath>,
    /// Whether the program leaves its keys open when it stops (Q316772).
    pub leaks_handles: bool,
    /// The name of a service-managed hive that the program writes to, if any. When this is set, the
    /// keys in `writes` are relative to that hive.
    pub hive: Option<&'static str>,
}

/// A file that a program writes repeatedly.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ProgramFile {
    /// The full path, including the drive letter of a shared disk.
    pub path: String,
    /// The minimum and maximum interval between writes.
    pub every: (SimDuration, SimDuration),
    /// How writes reach the disk: immediately (write-through), or after some time in the node's
    /// cache (write-behind).
    pub flush: Flush,
}

/// A registry value that a program writes repeatedly.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ProgramWrite {
    /// The key, which is created if it does not exist.
    pub key: KeyPath,
    /// The name of the registry value to write in `key`.
    pub value: String,
    /// The data to write; `None` increments the number currently stored.
    pub data: Option<Value>,
    /// The minimum and maximum interval between writes.
    pub every: (SimDuration, SimDuration),
}

/// The run state of a program.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub enum ProgramState {
    /// Not running.
    #[default]
    Stopped,
    /// Started, but not yet ready.
    Starting,
    /// Ready and performing its writes.
    Running,
    /// Asked to stop, but not yet exited.
    Stopping,
}

/// An installed program and its run-time state.
#[derive(Clone, Debug)]
pub(crate) struct Program {
    pub(crate) spec: ProgramSpec,
    /// The full path of the key of each of the program's writes, or `None` if the key from the
    /// scenario is too deep once it is placed below the program's hive.
    pub(crate) written_keys: Vec<Option<KeyPath>>,
    pub(crate) state: ProgramState,
    /// A counter that increases whenever the program's state changes. A scheduled action is ignored
    /// if the counter has changed since it was scheduled.
    pub(crate) generation: u32,
    pub(crate) rng: SuspendedRngStream,
}

/// The run-time state of a host's installed system: registry, disk, programs and additional
/// adapters.
#[derive(Clone, Debug)]
pub struct SystemPart {
    pub(crate) interfaces: Vec<InterfaceId>,
    /// The subset of `interfaces` to which services are bound.
    pub(crate) bound: Vec<InterfaceId>,
    pub(crate) hives: StoredRegistry,
    pub(crate) programs: Vec<Program>,
    /// The indices of `programs`, sorted by [`program_key`].
    programs_by_name: Vec<usize>,
    /// The scheduled steps of the programs.
    pub(crate) waiting: PendingProgramSteps,
    /// The number of the shared bus that the host is attached to, and the host's initiator ID on
    /// it.
    pub(crate) bus: Option<(usize, Initiator)>,
}

/// A registry together with its hive files on disk.
#[derive(Clone, Debug)]
pub(crate) struct StoredRegistry {
    pub(crate) registry: Registry,
    pub(crate) disk: Disk,
    /// Names of the hives that have files.
    pub(crate) names: Vec<String>,
    /// The names of the hives that a service has taken over. The service stores these hives itself,
    /// so they have no file on the system disk.
    kept_elsewhere: Vec<String>,
    /// The hive files as they were after setup, used to reinstall the system.
    installed: Vec<(String, Arc<HiveFile>)>,
    /// The time of the next flush of dirty hives, or `SimTime::MAX` if none is scheduled.
    pub(crate) flush_at: SimTime,
}

impl SystemPart {
    pub(crate) fn new(
        spec: SystemSpec,
        interfaces: Vec<InterfaceId>,
        disk: Disk,
        host: &str,
    ) -> SystemPart {
        let program = |spec: ProgramSpec| Program {
            rng: SuspendedRngStream::new(&format!("host/{host}/program/{}", spec.name)),
            written_keys: spec
                .writes
                .iter()
                .map(|write| full_path(spec.hive, &write.key))
                .collect(),
            spec,
            state: ProgramState::Stopped,
            generation: 0,
        };
        let bound = spec.interfaces.iter().zip(&interfaces).filter(|(adapter, _)| adapter.bound);
        SystemPart {
            bound: bound.map(|(_, &interface)| interface).collect(),
            interfaces,
            hives: StoredRegistry::new(spec.registry, disk),
            programs_by_name: sorted_by_key(0..spec.programs.len(), |&p| {
                Vec::from_iter(program_key(&spec.programs[p].name))
            }),
            programs: spec.programs.into_iter().map(program).collect(),
            waiting: PendingProgramSteps::default(),
            bus: None,
        }
    }

    /// Returns the in-memory registry, as the host's programs currently see it.
    pub fn registry(&self) -> &Registry {
        &self.hives.registry
    }

    /// Returns the registry as stored on disk, which is what the next boot will load.
    pub fn stored_registry(&self) -> Registry {
        self.hives.stored()
    }

    /// Returns the host's local disk, which holds the hives.
    pub fn disk(&self) -> &Disk {
        &self.hives.disk
    }

    /// Returns the name and state of each program, in installation order.
    pub fn programs(&self) -> impl Iterator<Item = (&str, ProgramState)> {
        self.programs.iter().map(|program| (program.spec.name.as_str(), program.state))
    }

    /// Applies `write` to the registry during setup, and flushes it so that the first boot finds it
    /// on disk.
    pub(crate) fn set_up(&mut self, write: impl FnOnce(&mut Registry)) {
        write(&mut self.hives.registry);
        self.hives.flush(SimTime::ZERO);
        self.hives.remember_installed();
    }

    pub(crate) fn program(&self, name: &str) -> Option<usize> {
        let name_of = |p: usize| &self.programs[p].spec.name;
        let is_before = |&p: &usize| program_key(name_of(p)).lt(program_key(name));
        let first = self.programs_by_name.get(self.programs_by_name.partition_point(is_before));
        first.copied().filter(|&p| same_program(name_of(p), name))
    }
}

/// Returns `true` if two names refer to the same program, ignoring case and an `.exe` suffix.
pub fn same_program(a: &str, b: &str) -> bool {
    without_exe(a).eq_ignore_ascii_case(without_exe(b))
}

/// Returns the bytes that all names of a program have in common.
fn program_key(name: &str) -> impl Iterator<Item = u8> {
    without_exe(name).bytes().map(|byte| byte.to_ascii_lowercase())
}

fn without_exe(name: &str) -> &str {
    match name.split_at_checked(name.len().saturating_sub(".exe".len())) {
        Some((bare, end)) if end.eq_ignore_ascii_case(".exe") => bare,
        _ => name,
    }
}

/// Returns the path of `key`, which is relative to `hive` if there is one.
fn full_path(hive: Option<&str>, key: &KeyPath) -> Option<KeyPath> {
    match hive {
        Some(hive) => KeyPath::parse(hive).and_then(|hive| hive.join(key.as_str())).ok(),
        None => Some(key.clone()),
    }
}

/// Returns the path of the file that stores the hive `name`.
fn hive_file(name: &str) -> String {
    ["config/", name].concat()
}

fn hive_name(registry: &Registry, id: HiveId) -> String {
    registry.mount_point(id).expect("the hive is mounted").as_str().to_owned()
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
        let names = registry.mounted().map(|id| hive_name(&registry, id)).collect();
        let kept_elsewhere = Vec::new();
        let installed = Vec::new();
        let flush_at = SimTime::MAX;
        let mut hives = Self { registry, disk, names, kept_elsewhere, installed, flush_at };
        hives.mount_new_roots();
        for id in hives.registry.mounted().collect::<Vec<_>>() {
            hives.write(id);
        }
        hives.disk.submit(SimTime::ZERO);
        hives.registry.take_dirtied();
        hives.remember_installed();
        hives
    }

    /// Makes the hive files durable, and records them as the state that a reinstallation restores.
    fn remember_installed(&mut self) {
        self.disk.make_durable();
        let file = |name: &String| {
            let file: Arc<dyn Any + Send + Sync> =
                self.disk.read_content(&hive_file(name)).ok()??;
            Some((name.clone(), file.downcast().ok()?))
        };
        self.installed = self.names.iter().filter_map(file).collect();
    }

    /// Restores the original hive files after the disk has been replaced.
    pub(crate) fn reinstall(&mut self, now: SimTime) {
        self.names.clear();
        // A fault that keeps the disk full leaves room for the system itself.
        let is_full = self.disk.is_full();
        self.disk.set_full(false);
        for (name, file) in &self.installed {
            if !self.kept_elsewhere.iter().any(|own| names_equal(own, name)) {
                self.names.push(name.clone());
                // Errors are ignored, as in the first installation.
                let _ = self.disk.replace_content(&hive_file(name), file.clone());
            }
        }
        self.disk.set_full(is_full);
        self.disk.submit(now);
        self.disk.make_durable();
    }

    /// Mounts a hive for each new key directly below `HKEY_LOCAL_MACHINE`, so that keys created at
    /// run time also survive a reboot.
    fn mount_new_roots(&mut self) {
        let mut new = self.registry.unmounted_keys();
        if new.is_empty() {
            return;
        }
        new.retain(|name| !self.kept_elsewhere.iter().any(|own| names_equal(own, name)));
        for name in Vec::from_iter(new.into_iter().map(String::from)) {
            // The scenario loader rejects more root keys than there can be hives.
            if self.registry.mount(&name).is_ok() {
                self.names.push(name);
            }
        }
    }

    /// Makes a service responsible for storing the hive `name`. The hive is unloaded, and the
    /// system no longer saves it to a file.
    pub(crate) fn hand_over_hive(&mut self, name: &str) {
        self.kept_elsewhere.push(name.to_string());
        if let Some(id) = self.registry.hive(name) {
            // Unloading fails only if the service itself holds a key of the hive open.
            let _ = self.registry.unload(id);
            self.names.retain(|known| !names_equal(known, name));
        }
    }

    /// Writes a mounted hive to its file, if it has one. The hive stays dirty if it is too large
    /// for the file format or for the disk.
    fn write(&mut self, id: HiveId) {
        let name = hive_name(&self.registry, id);
        if self.names.contains(&name)
            && let Ok(file) = self.registry.flush_file(id)
            && self.disk.replace_content(&hive_file(&name), Arc::new(file)).is_err()
        {
            self.registry.mark_dirty(id).expect("the hive is mounted");
        }
    }

    /// Writes every dirty hive that has a file.
    pub(crate) fn flush(&mut self, now: SimTime) {
        self.flush_at = SimTime::MAX;
        self.mount_new_roots();
        for id in self.registry.mounted().collect::<Vec<_>>() {
            if self.registry.is_dirty(id) {
                self.write(id);
            }
        }
        self.registry.take_dirtied();
        self.disk.submit(now);
    }

    /// Schedules a lazy flush if any hive has become dirty.
    pub(crate) fn changed(&mut self, now: SimTime) {
        self.mount_new_roots();
        if self.registry.has_dirtied() {
            self.registry.take_dirtied();
            self.flush_at = self.flush_at.min(now + LAZY_FLUSH);
        }
    }

    /// Replaces the in-memory registry with the contents of the disk, as at boot.
    pub(crate) fn load(&mut self) {
        self.registry = self.stored();
        self.flush_at = SimTime::MAX;
    }

    fn stored(&self) -> Registry {
        let mut registry = Registry::new();
        for name in &self.names {
            // A name is listed twice if a service has unloaded the hive and created its key again.
            let Ok(id) = registry.mount(name) else { continue };
            let path = hive_file(name);
            if let Ok(Some(content)) = self.disk.read_content(&path)
                && let Some(file) = (&*content as &dyn Any).downcast_ref::<HiveFile>()
            {
                // A hive that is marked as corrupt stays empty.
                let _ = registry.load_file(id, file);
            } else if let Ok(Some(bytes)) = self.disk.read_file(&path) {
                // A damaged hive leaves its root key empty, so all its contents are missing.
                let _ = registry.load(id, &bytes, Checks::All);
            }
        }
        registry.take_dirtied();
        registry
    }
}
