//! The cluster database: the hive mounted at `HKLM\Cluster`, and its typed view.
//!
//! Every member has a full copy, which changes only through global updates. Each update is applied
//! atomically. A copy is serialized as a saved registry key, so a node's registry can load it
//! directly, and equal copies have equal bytes.
//!
//! | key | values |
//! | --- | --- |
//! | (the hive) | ClusterName, ClusterInstanceID, Sequence |
//! | `Nodes\<number>` | NodeName |
//! | `Networks\<GUID>` | Name, Role |
//! | `NetworkInterfaces\<GUID>` | Node, Network, Address |
//! | `Groups\<GUID>` | Name, Contains, PersistentState, PreferredOwners, failover and failback properties |
//! | `Resources\<GUID>` | Name, Type, Dependencies, PossibleOwners, PersistentState, SeparateMonitor, timers |
//! | `Resources\<GUID>\Parameters` | private properties |
//! | `Resources\<GUID>\RegSync` | checkpointed keys: eight digits, path below HKLM |
//! | `ResourceTypes\<type>` | DllName, poll intervals |
//! | `Quorum` | Type, Resource, Path, MaxQuorumLogSize |
//! | `Checkpoints\<GUID>` | the saved keys of a resource, in a failover cluster |
//!
//! The names come from Q243195, Q184880, KB 299631 and the SDK pages on common properties. GUIDs
//! are derived from the cluster's original name and a number, so a scenario always produces the
//! same keys.

mod availability;
mod change;
mod guid;
mod index;
mod layout;
mod read;
#[cfg(test)]
mod tests;
mod voting;

use super::config::ClusterConfig;
use super::votes::Electorate;
use super::wire::{DbChange, DbData, DynamicVotes, PaxosTag, QuorumRecord, ResourceId, Wire};
pub(crate) use availability::set_failover_target;
use index::Index;
pub(crate) use layout::{affects_configuration, set_value};
use std::sync::{Arc, OnceLock};
use winstorm_registry::{
    Caller, Checks, HiveFile, KeyPath, RegKey, Registry, RegistryError, RestoreOptions, Value,
    names_equal,
};

/// The process and account under which the service saves and loads hives.
const CALLER: Caller<'static> = Caller { process: "clussvc.exe", account: "SYSTEM" };
/// The key below HKLM at which the hive is mounted.
const HIVE: &str = "Cluster";
/// The name of the value that stores the last update's sequence number in a saved hive.
const SEQUENCE: &str = "Sequence";

/// The name of the value that stores the [`QuorumRecord`] in a saved hive.
const PAXOS_TAG: &str = "PaxosTag";

/// The name of the value, in the key of a node, that is 1 while the node of a failover cluster is paused.
const PAUSED: &str = "Paused";

/// The key under which a failover cluster stores the contents of its registry checkpoints.
const CHECKPOINTS: &str = "Checkpoints";

/// A registry key that follows a resource from node to node, as the database lists it.
#[derive(Clone, PartialEq, Debug)]
pub struct RegistryCheckpoint {
    pub resource: ResourceId,
    /// The number of the checkpoint within its resource, which also names its file.
    pub number: u32,
    pub key: KeyPath,
}

impl RegistryCheckpoint {
    /// Returns the resource and the number, which together identify the checkpoint.
    pub(crate) fn id(&self) -> (ResourceId, u32) {
        (self.resource, self.number)
    }
}

/// A node's copy of the cluster database.
#[derive(Clone, Debug)]
pub struct Database {
    /// The sequence number of the last global update applied.
    pub sequence: u64,
    /// The paxos tag and the votes. A server cluster leaves them at their defaults.
    pub quorum: QuorumRecord,
    hive: Registry,
    writer: HiveWriter,
    /// The index of `hive`, which is built on demand and dropped when the configuration changes.
    index: OnceLock<Arc<Index>>,
}

impl Default for Database {
    fn default() -> Database {
        let mut database = Database::with_hive(Registry::new());
        database.hive.create(&database.writer.root).expect("the path of the hive is valid");
        database
    }
}

impl PartialEq for Database {
    fn eq(&self, other: &Database) -> bool {
        self.sequence == other.sequence && self.quorum == other.quorum && self.hive == other.hive
    }
}

impl Database {
    /// Creates the database as Setup leaves it.
    pub fn initial(config: &ClusterConfig) -> Database {
        let mut database = Database::default();
        let changes = layout::initial(config);
        database.apply(&changes).expect("the initial keys and values are valid");
        if config.is_failover_cluster() {
            let weights = Electorate::initial(config).weights;
            let votes =
                DynamicVotes { current: weights, target: weights, is_witness_failed: false };
            database.quorum = QuorumRecord { tag: PaxosTag::default(), votes };
        }
        database
    }

    /// Returns what [`Database::all_checkpoints`] returns for the initial database.
    pub(crate) fn initial_checkpoints(config: &ClusterConfig) -> Vec<RegistryCheckpoint> {
        let mut all = Vec::new();
        for (id, resource) in (0..).map(ResourceId).zip(&config.resources) {
            for (number, key) in (1..).zip(&resource.checkpoints) {
                if let Ok(key) = KeyPath::parse(key) {
                    all.push(RegistryCheckpoint { resource: id, number, key });
                }
            }
        }
        all
    }

    /// Imports the keys below `HKLM\Cluster` from another registry, such as an export.
    ///
    /// The keys and values that identify this cluster are not changed; see `Database::is_protected`.
    pub fn import(&mut self, other: &Registry) {
        self.index.take();
        let mut open = vec![self.writer.root.clone()];
        while let Some(path) = open.pop() {
            let Some(key) = other.key(&path) else { continue };
            let below =
                path.as_str().strip_prefix(HIVE).unwrap_or_default().trim_start_matches('\\');
            if Database::is_protected(below, None) {
                continue;
            }
            // Errors are ignored because the paths, names and data come from a valid registry.
            let _ = self.hive.create(&path);
            for (name, value) in
                key.values().filter(|(name, _)| !Database::is_protected(below, Some(name)))
            {
                let _ = self.hive.set(&path, name, value.clone());
            }
            open.extend(key.keys().filter_map(|(name, _)| path.join(name).ok()));
        }
    }

    /// Returns `true` if an import must leave a key or value unchanged. `key` is relative to
    /// `HKLM\Cluster`, and `value` is a value name, or `None` to ask about the key itself.
    ///
    /// The cluster's identity, its nodes and the location of its quorum are protected.
    fn is_protected(key: &str, value: Option<&str>) -> bool {
        let is_any = |names: &[&str]| {
            value.is_some_and(|value| names.iter().any(|name| names_equal(name, value)))
        };
        let top = key.split('\\').next().unwrap_or_default();
        match top {
            "" => is_any(&["ClusterName", "ClusterInstanceID", SEQUENCE, PAXOS_TAG]),
            _ if names_equal(top, "Quorum") => is_any(&["Type", "Resource", "Path"]),
            _ => names_equal(top, "Nodes"),
        }
    }

    /// Loads a hive from CLUSDB, a checkpoint or a sponsor's copy.
    ///
    /// # Errors
    ///
    /// Returns an error if the bytes are not a cluster hive or are damaged.
    pub fn load(bytes: &[u8]) -> Result<Database, RegistryError> {
        Database::load_with(bytes, Checks::All)
    }

    /// Loads a hive, verifying its integrity as far as `checks` specifies. With fewer checks, a
    /// partly written file loads successfully and yields the contents that precede the damage
    /// (Q216064).
    ///
    /// # Errors
    ///
    /// Returns an error if the bytes are not a cluster hive, or have damage that `checks` detects.
    pub(crate) fn load_with(bytes: &[u8], checks: Checks) -> Result<Database, RegistryError> {
        let mut database = Database::default();
        let how = RestoreOptions { checks, ..RestoreOptions::new(CALLER) };
        database.hive.restore(&database.writer.root, bytes, &how)?;
        Ok(database.with_saved_version())
    }

    /// Returns what [`Database::load`] returns for the bytes of a [`Database::snapshot`].
    pub(crate) fn from_snapshot(file: &HiveFile) -> Database {
        Database::with_hive(file.to_registry()).with_saved_version()
    }

    fn with_hive(hive: Registry) -> Database {
        Database {
            sequence: 0,
            quorum: QuorumRecord::default(),
            hive,
            writer: HiveWriter::default(),
            index: OnceLock::new(),
        }
    }

    /// Moves the sequence number and the quorum record out of a hive that has just been loaded.
    fn with_saved_version(mut self) -> Database {
        if let Some(Value::Binary(number)) = self.root().value(SEQUENCE)
            && let Ok(number) = <[u8; 8]>::try_from(&number[..])
        {
            self.sequence = u64::from_le_bytes(number);
            self.hive.delete_value(&self.writer.root, SEQUENCE).expect("the value exists");
        }
        if let Some(Value::Binary(bytes)) = self.root().value(PAXOS_TAG)
            && let Ok(record) = QuorumRecord::decode(bytes)
        {
            self.quorum = record;
            self.hive.delete_value(&self.writer.root, PAXOS_TAG).expect("the value exists");
        }
        self
    }

    /// Serializes the hive, including the sequence number.
    pub fn save(&self) -> Vec<u8> {
        self.snapshot().bytes()
    }

    /// Returns the hive, including the sequence number, as a file that is serialized only if its
    /// bytes are read. Most copies that a node writes are replaced without being read.
    pub(crate) fn snapshot(&self) -> HiveFile {
        let mut hive = self.hive.clone();
        let number = Value::binary(&self.sequence.to_le_bytes());
        hive.set(&self.writer.root, SEQUENCE, number).expect("a value of eight bytes");
        if self.quorum != QuorumRecord::default() {
            let record = Value::binary(&self.quorum.to_bytes());
            hive.set(&self.writer.root, PAXOS_TAG, record).expect("the record is small");
        }
        hive.save_file(&self.writer.root, CALLER).expect("the hive exists and is smaller than 4 GB")
    }

    /// Returns a digest of all keys and values, excluding the sequence number.
    pub fn digest(&self) -> u64 {
        self.root().digest()
    }

    /// Applies the changes of one update atomically.
    ///
    /// # Errors
    ///
    /// Returns an error if a key or value to be removed does not exist, or if a path, name or value
    /// is invalid in a registry.
    pub fn apply(&mut self, changes: &[DbChange]) -> Result<(), RegistryError> {
        if self.index.get().is_some()
            && changes.iter().any(affects_configuration)
            && self.property_changes(changes).is_none()
        {
            self.index.take();
        }
        match changes {
            // A registry is unchanged if it rejects a single change, so no copy is needed.
            [change] => self.writer.apply(&mut self.hive, change),
            _ => self.changed(changes).map(|hive| self.hive = hive),
        }
    }

    /// Checks whether [`Database::apply`] would accept these changes, without applying them.
    ///
    /// # Errors
    ///
    /// Returns the error that [`Database::apply`] would return.
    pub fn accepts(&self, changes: &[DbChange]) -> Result<(), RegistryError> {
        for change in changes {
            // Only whether a value can be set does not depend on the contents of the hive.
            let DbChange::SetValue { key, name, data } = change else {
                return self.changed(changes).map(drop);
            };
            Registry::check_set(&self.writer.path(key)?, name, &data.into())?;
        }
        Ok(())
    }

    /// Returns a copy of the hive with these changes applied. Keys that are not on the path to a
    /// change are shared.
    fn changed(&self, changes: &[DbChange]) -> Result<Registry, RegistryError> {
        let mut hive = self.hive.clone();
        let mut writer = self.writer.clone();
        changes.iter().try_for_each(|change| writer.apply(&mut hive, change))?;
        Ok(hive)
    }

    fn index(&self) -> &Index {
        self.index.get_or_init(|| Arc::new(Index::new(self)))
    }

    /// Returns the root key of the hive.
    fn root(&self) -> &RegKey {
        self.hive.root().key(HIVE).expect("the root key of the hive is never deleted")
    }

    /// Returns the subkeys of the top-level key `name`, with their names.
    fn subkeys(&self, name: &str) -> impl Iterator<Item = (&str, &RegKey)> {
        self.key(name).into_iter().flat_map(RegKey::keys)
    }

    /// Returns the key `name` directly below the hive's root.
    fn key(&self, name: &str) -> Option<&RegKey> {
        self.root().key(name)
    }
}

/// Applies changes to the cluster hive of a registry.
#[derive(Clone, Debug)]
pub(crate) struct HiveWriter {
    root: KeyPath,
    /// The path of the key that was last changed. The next change is usually to the same key.
    last: KeyPath,
}

impl Default for HiveWriter {
    fn default() -> HiveWriter {
        let root = KeyPath::parse(HIVE).expect("the path of the hive is valid");
        HiveWriter { last: root.clone(), root }
    }
}

impl HiveWriter {
    /// Applies one change to the cluster hive in `registry`.
    pub(crate) fn apply(
        &mut self,
        registry: &mut Registry,
        change: &DbChange,
    ) -> Result<(), RegistryError> {
        match change {
            DbChange::CreateKey(key) => registry.create(self.visit(key)?).map(drop),
            DbChange::DeleteKey(key) => registry.delete_tree(&self.root.join(key)?),
            DbChange::SetValue { key, name, data } => {
                registry.set(self.visit(key)?, name, data.into())
            }
            DbChange::DeleteValue { key, name } => {
                registry.delete_value(self.visit(key)?, name).map(drop)
            }
        }
    }

    /// Returns the full path of a key in the hive. An empty `key` means the hive's root.
    fn path(&self, key: &str) -> Result<KeyPath, RegistryError> {
        match key {
            "" => Ok(self.root.clone()),
            _ if self.is_last(key) => Ok(self.last.clone()),
            _ => Ok(self.root.join(key)?),
        }
    }

    /// Returns the same path as [`HiveWriter::path`], and remembers it.
    fn visit(&mut self, key: &str) -> Result<&KeyPath, RegistryError> {
        if !self.is_last(key) {
            self.last = self.path(key)?;
        }
        Ok(&self.last)
    }

    #[inline]
    fn is_last(&self, key: &str) -> bool {
        self.last.as_str().get(HIVE.len() + 1..) == Some(key)
    }
}

impl From<&Value> for DbData {
    /// Converts a registry value. Types that the cluster database does not use become raw bytes.
    fn from(value: &Value) -> DbData {
        match value {
            Value::Dword(number) => DbData::Number(*number),
            Value::Sz(text) | Value::ExpandSz(text) => DbData::Text(text.to_string()),
            Value::MultiSz(list) => DbData::Texts(list.iter().map(|t| t.to_string()).collect()),
            other => DbData::Bytes(other.data()),
        }
    }
}

impl From<&DbData> for Value {
    fn from(data: &DbData) -> Value {
        match data {
            DbData::Text(text) => Value::sz(text),
            DbData::Number(number) => Value::Dword(*number),
            DbData::Texts(texts) => Value::multi_sz(texts),
            DbData::Bytes(bytes) => Value::binary(bytes),
        }
    }
}
