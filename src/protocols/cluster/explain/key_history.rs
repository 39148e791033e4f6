//! Reads a checkpointed key in the nodes' registries and in its checkpoint files, for the history of
//! the key and for the state tables. Reading does not affect the run.
//!
//! A file changes when a write is issued, and changes back if a power cut loses that write. Access
//! rights and subkeys without values are not shown.

use super::exports::CALLER;
use crate::history::checkpoints::parts::{PartContent, differences};
use crate::host::admin::ClusterWorld;
use crate::host::current::{member_service, name_of, stored_database};
use crate::host::site::ClusterSite;
use crate::host::storage::own_path;
use crate::keys::describe::display_name;
use crate::keys::facts::checkpointed_keys;
use crate::keys::plan::{ClusterPlan, ClusterPlanExt, ClusterRef};
use crate::machines::config::QuorumKind;
use crate::machines::database::Database;
use std::cell::RefCell;
use std::sync::Arc;
use winstorm_base::SortedMap;
use winstorm_registry::{Checks, KeyPath, RegKey, Registry, RestoreOptions};
use winstorm_scenario::metrics::{NameChange, NameEntries, PlaceUpdate};
use winstorm_scenario::{HostView, NameReader, Plan, data_of};
use winstorm_sim::HostState;

/// Returns a reader of the key `text`, or `None` if no cluster checkpoints that key.
pub(crate) fn name_reader(plan: &Plan, text: &str) -> Option<NameReader> {
    let key = KeyPath::parse(text).ok().map(|key| key.in_current_control_set().unwrap_or(key))?;
    let mut readers = Vec::new();
    for cluster in (0..plan.clusters().len() as u32).map(ClusterRef) {
        if checkpointed_keys(plan, cluster).contains(&key) {
            readers.push(RefCell::new(KeyReader::new(plan, cluster, &key)));
        }
    }
    if readers.is_empty() {
        return None;
    }
    Some(Box::new(move |view, out| {
        for reader in &readers {
            reader.borrow_mut().read(view, out);
        }
    }))
}

/// Returns the display name of the holder of the checkpoint files that a node uses: the quorum disk
/// if there is one, or else the node itself.
pub(super) fn file_holder(view: &HostView<'_>, cluster: &ClusterPlan) -> String {
    match cluster.config.quorum_disk() {
        Some(_) => display_name(view.plan, cluster, "quorum disk".into()),
        None => view.plan.name_of(view.me).into(),
    }
}

/// Returns the bytes of `file` at the node's [`file_holder`], which are empty if it is missing.
pub(super) fn file_bytes(view: &HostView<'_>, site: &ClusterSite, file: &str) -> Vec<u8> {
    let bytes = match site.spec().config.quorum_disk() {
        Some(disk) => {
            // Look up the current signature, which may have changed since setup.
            let bus = site.bus(view.world);
            bus.signatures().nth(usize::from(disk.0)).map(|disk| bus.file_bytes(disk, file))
        }
        None if site.spec().config.is_failover_cluster() => stored_database(view.me, view.world)
            .and_then(|database| Some(database.saved_checkpoint(file)?.to_vec())),
        None => view.host().system().map(|system| system.disk().peek(&own_path(file))),
    };
    bytes.unwrap_or_default()
}

/// Decodes the checkpoint file of `key`. The error is `missing` or `damaged`.
pub(super) fn decode(key: &KeyPath, bytes: &[u8]) -> Result<RegKey, &'static str> {
    if bytes.is_empty() {
        return Err("missing");
    }
    let mut registry = Registry::new();
    let how = RestoreOptions { checks: Checks::All, ..RestoreOptions::new(CALLER) };
    registry
        .restore(key, bytes, &how)
        .ok()
        .and_then(|_| registry.key(key).cloned())
        .ok_or("damaged")
}

/// The latest readings of one key in one cluster. Only a reading that differs is decoded.
struct KeyReader {
    cluster: ClusterRef,
    key: KeyPath,
    /// The sequence number of the database from which `files` was taken.
    sequence: Option<u64>,
    /// The key's checkpoint files, one for each resource that lists the key.
    files: Vec<CheckpointFile>,
    /// The key in each node's registry.
    registries: Vec<RegistryReading>,
    /// The bytes of `files` on each node or, at index 0, on the quorum disk. `None` until read.
    contents: Vec<Option<Vec<Vec<u8>>>>,
}

#[derive(PartialEq)]
struct CheckpointFile {
    resource: String,
    path: String,
}

#[derive(Clone, PartialEq, Eq)]
enum RegistryReading {
    HostDown,
    Missing,
    /// A snapshot of the key. An unchanged key is compared by its address alone.
    Key(Arc<RegKey>),
}

impl KeyReader {
    fn new(plan: &Plan, cluster: ClusterRef, key: &KeyPath) -> KeyReader {
        let nodes = plan.cluster(cluster).hosts.len();
        KeyReader {
            cluster,
            key: key.clone(),
            sequence: None,
            files: Vec::new(),
            registries: vec![RegistryReading::HostDown; nodes],
            contents: vec![None; nodes],
        }
    }

    fn read(&mut self, view: &HostView<'_>, out: &mut NameEntries) {
        let site = &view.world.clusters()[self.cluster.index()];
        let Some(node) = site.spec().hosts.iter().position(|&host| host == view.me) else {
            return;
        };
        self.read_registry(node, view, out);
        self.list_files(view, site);
        self.read_files(node, view, site, out);
    }

    fn read_registry(&mut self, node: usize, view: &HostView<'_>, out: &mut NameEntries) {
        // A host loads its registry at the end of its boot.
        let is_loaded = !matches!(view.host().state(), HostState::Off | HostState::Booting);
        let now = match view.host().system() {
            Some(system) if is_loaded => {
                let key = system.registry().root().shared(&self.key).cloned();
                key.map_or(RegistryReading::Missing, RegistryReading::Key)
            }
            _ => RegistryReading::HostDown,
        };
        if now != self.registries[node] {
            let entries = match &now {
                RegistryReading::HostDown => None,
                RegistryReading::Missing => Some(note("the key is missing")),
                RegistryReading::Key(key) => Some(values(key)),
            };
            let holder = view.plan.name_of(view.me).into();
            out.updates.push(PlaceUpdate { holder, place: "registry", entries });
        }
        self.registries[node] = now;
    }

    /// Updates the list of files from a member's database. The list is kept while no member is up.
    fn list_files(&mut self, view: &HostView<'_>, site: &ClusterSite) {
        let database = match member_service(site, view.world) {
            Some(member) if Some(member.database().sequence) != self.sequence => member.database(),
            None if self.sequence.is_none() => &Database::initial(&site.spec().config),
            _ => return,
        };
        self.sequence = Some(database.sequence);
        let listed = database.checkpoints_of_key(self.key.digest()).iter();
        let files = Vec::from_iter(listed.map(|checkpoint| CheckpointFile {
            resource: name_of(checkpoint.resource, site, view.world),
            path: database.checkpoint_file(checkpoint.resource, checkpoint.number),
        }));
        if files != self.files {
            self.files = files;
            self.contents.fill(None);
        }
    }

    fn read_files(
        &mut self,
        node: usize,
        view: &HostView<'_>,
        site: &ClusterSite,
        out: &mut NameEntries,
    ) {
        let is_shared = matches!(site.spec().config.quorum, QuorumKind::Disk(_));
        let known = &mut self.contents[if is_shared { 0 } else { node }];
        let now = self.files.iter().map(|file| file_bytes(view, site, &file.path));
        if known.as_ref().is_some_and(|known| now.clone().zip(known).all(|(new, old)| new == *old))
        {
            return;
        }
        let mut entries = SortedMap::new();
        for (file, bytes) in self.files.iter().zip(known.insert(now.collect())) {
            let content = decode(&self.key, bytes).map(|key| values(&key));
            for (name, state) in content.unwrap_or_else(|why| note(&format!("the file is {why}"))) {
                let name = if self.files.len() > 1 {
                    format!("{name} of {}", file.resource)
                } else {
                    name
                };
                entries.insert(name, state);
            }
        }
        let holder = file_holder(view, view.plan.cluster(self.cluster));
        out.updates.push(PlaceUpdate { holder, place: "checkpoint", entries: Some(entries) });
    }
}

/// Returns the data of each value in the subtree of `key`, by the value's path below `key`.
fn values(key: &RegKey) -> SortedMap<String, String> {
    let mut parts = Vec::new();
    differences(None, Some(key), &KeyPath::root(), &mut parts);
    let values = SortedMap::from_iter(parts.iter().filter_map(|(path, content)| match content {
        PartContent::Value(value) => Some((path.name(), data_of(value))),
        _ => None,
    }));
    if values.is_empty() { note("the key has no values") } else { values }
}

/// Returns a single entry that says why there are no values.
fn note(state: &str) -> SortedMap<String, String> {
    SortedMap::from_iter([(NameChange::NOTE.into(), state.into())])
}
