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
//!
//! The names come from Q243195, Q184880, KB 299631 and the SDK pages on common properties. GUIDs
//! are derived from the cluster's original name and a number, so a scenario always produces the
//! same keys.

mod change;
mod guid;
mod layout;
mod read;
#[cfg(test)]
mod tests;

use crate::{ClusterConfig, DbChange, DbData};
pub(super) use layout::{affects_configuration, set_value};
use winstorm_registry::{
    Caller, Checks, KeyPath, RegKey, Registry, RegistryError, RestoreOptions, Value, names_equal,
};

/// The process and account under which the service saves and loads hives.
const CALLER: Caller<'static> = Caller { process: "clussvc.exe", account: "SYSTEM" };
/// The key below HKLM at which the hive is mounted.
const HIVE: &str = "Cluster";
/// The name of the value that stores the last update's sequence number in a saved hive.
const SEQUENCE: &str = "Sequence";

/// A node's copy of the cluster database.
#[derive(Clone, PartialEq, Debug)]
pub struct Database {
    /// The sequence number of the last global update applied.
    pub sequence: u64,
    hive: Registry,
}

impl Default for Database {
    fn default() -> Database {
        let mut hive = Registry::new();
        hive.create(&hive_path()).expect("the path of the hive is valid");
        Database { sequence: 0, hive }
    }
}

impl Database {
    /// Creates the database as Setup leaves it.
    pub fn initial(config: &ClusterConfig) -> Database {
        let mut database = Database::default();
        let changes = layout::initial(config);
        database.apply(&changes).expect("the initial keys and values are valid");
        database
    }

    /// Imports the keys below `HKLM\Cluster` from another registry, such as an export.
    ///
    /// The keys and values that identify this cluster are not changed; see `Database::is_protected`.
    pub fn import(&mut self, other: &Registry) {
        let mut open = vec![hive_path()];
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
            "" => is_any(&["ClusterName", "ClusterInstanceID", SEQUENCE]),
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
        let mut database = Database { sequence: 0, hive: Registry::new() };
        let how = RestoreOptions { checks, ..RestoreOptions::new(CALLER) };
        database.hive.restore(&hive_path(), bytes, &how)?;
        if let Some(Value::Binary(number)) = database.root().value(SEQUENCE)
            && let Ok(number) = <[u8; 8]>::try_from(&number[..])
        {
            database.sequence = u64::from_le_bytes(number);
            database.hive.delete_value(&hive_path(), SEQUENCE)?;
        }
        Ok(database)
    }

    /// Serializes the hive, including the sequence number.
    pub fn save(&self) -> Vec<u8> {
        let mut hive = self.hive.clone();
        let number = Value::binary(&self.sequence.to_le_bytes());
        hive.set(&hive_path(), SEQUENCE, number).expect("a value of eight bytes");
        hive.save(&hive_path(), CALLER).expect("the hive exists and is smaller than 4 GB")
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
        match changes {
            // A registry is unchanged if it rejects a single change, so no copy is needed.
            [change] => change_hive(&mut self.hive, change),
            _ => self.changed(changes).map(|hive| self.hive = hive),
        }
    }

    /// Checks whether [`Database::apply`] would accept these changes, without applying them.
    ///
    /// # Errors
    ///
    /// Returns the error that [`Database::apply`] would return.
    pub fn accepts(&self, changes: &[DbChange]) -> Result<(), RegistryError> {
        self.changed(changes).map(drop)
    }

    /// Returns a copy of the hive with these changes applied. Keys that are not on the path to a
    /// change are shared.
    fn changed(&self, changes: &[DbChange]) -> Result<Registry, RegistryError> {
        let mut hive = self.hive.clone();
        changes.iter().try_for_each(|change| change_hive(&mut hive, change))?;
        Ok(hive)
    }

    /// Returns the root key of the hive.
    fn root(&self) -> &RegKey {
        self.hive.key(&hive_path()).expect("the root key of the hive is never deleted")
    }

    /// Returns the subkeys of the key at `path`, with their names.
    fn subkeys(&self, path: &str) -> impl Iterator<Item = (&str, &RegKey)> {
        self.key(path).into_iter().flat_map(RegKey::keys)
    }

    /// Returns the key at `path` below the hive's root.
    fn key(&self, path: &str) -> Option<&RegKey> {
        path.split('\\').try_fold(self.root(), |key, name| key.key(name))
    }
}

/// Applies one change to the cluster hive in `registry`.
pub(super) fn change_hive(registry: &mut Registry, change: &DbChange) -> Result<(), RegistryError> {
    match change {
        DbChange::CreateKey(key) => registry.create(&below_hive(key)?).map(drop),
        DbChange::DeleteKey(key) => registry.delete_tree(&hive_path().join(key)?),
        DbChange::SetValue { key, name, data } => {
            registry.set(&below_hive(key)?, name, data.into())
        }
        DbChange::DeleteValue { key, name } => {
            registry.delete_value(&below_hive(key)?, name).map(drop)
        }
    }
}

fn hive_path() -> KeyPath {
    KeyPath::parse(HIVE).expect("the path of the hive is valid")
}

/// Returns the full path of a key in the hive. An empty `path` means the hive's root.
fn below_hive(path: &str) -> Result<KeyPath, RegistryError> {
    match path {
        "" => Ok(hive_path()),
        _ => Ok(hive_path().join(path)?),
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
