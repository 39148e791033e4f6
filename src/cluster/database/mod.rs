//! The cluster database: the hive behind `HKLM\Cluster`, and its typed view.
//!
//! Every member has a whole copy; it changes only by global updates, each applied all or not at all. The
//! bytes of a copy are those of a saved registry key, so a node's registry can load them as they are; equal
//! copies have equal bytes.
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
//! Sources: Q243195, Q184880, KB 299631 and the SDK's pages of common properties for names; GUIDs are made
//! from the cluster's first name and a number, so that the same scenario has the same keys.

mod change;
mod guid;
mod layout;
mod read;
#[cfg(test)]
mod tests;

use crate::{ClusterConfig, DbChange, DbData};
pub(super) use layout::is_about_setup;
use winstorm_registry::{
    Caller, Checks, KeyPath, RegKey, Registry, RegistryError, Restore, Value, is_name,
};

/// The service's own process and account, by which it saves and loads hives.
const CALLER: Caller<'static> = Caller { process: "clussvc.exe", account: "SYSTEM" };
/// Where the hive is mounted.
const HIVE: &str = "Cluster";
/// The value that keeps the number of the last update in saved bytes.
const SEQUENCE: &str = "Sequence";

/// A node's copy of the cluster database.
#[derive(Clone, PartialEq, Debug)]
pub struct Database {
    /// The number of the last global update applied to it.
    pub sequence: u64,
    hive: Registry,
}

impl Default for Database {
    fn default() -> Database {
        let mut hive = Registry::new();
        hive.create(&hive_path()).expect("the path of the hive is a good one");
        Database { sequence: 0, hive }
    }
}

impl Database {
    /// As setup left it.
    pub fn initial(config: &ClusterConfig) -> Database {
        let mut database = Database::default();
        let changes = layout::initial(config);
        database.apply(&changes).expect("setup makes keys and sets values that a registry takes");
        database
    }

    /// Takes in what stands below `HKLM\Cluster` in another registry, such as that of an export. What makes
    /// this cluster the one it is stays ([`Database::keeps`]).
    pub fn take_in(&mut self, other: &Registry) {
        let mut open = vec![hive_path()];
        while let Some(path) = open.pop() {
            let Some(key) = other.key(&path) else { continue };
            let below =
                path.as_str().strip_prefix(HIVE).unwrap_or_default().trim_start_matches('\\');
            if Database::keeps(below, None) {
                continue;
            }
            // Paths, names and data come from a registry.
            let _ = self.hive.create(&path);
            for (name, value) in
                key.values().filter(|(name, _)| !Database::keeps(below, Some(name)))
            {
                let _ = self.hive.set(&path, name, value.clone());
            }
            open.extend(key.keys().filter_map(|(name, _)| path.join(name).ok()));
        }
    }

    /// Whether a key below `HKLM\Cluster`, or one of its values, says which cluster this is, which nodes it
    /// has and where its quorum is: no import changes that.
    pub fn keeps(key: &str, value: Option<&str>) -> bool {
        let is_any = |names: &[&str]| {
            value.is_some_and(|value| names.iter().any(|name| is_name(name, value)))
        };
        let top = key.split('\\').next().unwrap_or_default();
        match top {
            "" => is_any(&["ClusterName", "ClusterInstanceID", SEQUENCE]),
            _ if is_name(top, "Quorum") => is_any(&["Type", "Resource", "Path"]),
            _ => is_name(top, "Nodes"),
        }
    }

    /// Reads a hive: CLUSDB, a checkpoint of it, or a sponsor's copy.
    ///
    /// # Errors
    /// The bytes are no cluster hive, or a damaged one.
    pub fn load(bytes: &[u8]) -> Result<Database, RegistryError> {
        Database::load_with(bytes, Checks::All)
    }

    /// Reads a hive as a version does that insists on less: torn bytes give what came before the tear
    /// (Q216064).
    ///
    /// # Errors
    /// The bytes are no cluster hive, or a damaged one.
    pub fn load_with(bytes: &[u8], checks: Checks) -> Result<Database, RegistryError> {
        let mut database = Database { sequence: 0, hive: Registry::new() };
        let how = Restore { checks, ..Restore::by(CALLER) };
        database.hive.restore(&hive_path(), bytes, &how)?;
        if let Some(Value::Binary(number)) = database.root().value(SEQUENCE)
            && let Ok(number) = <[u8; 8]>::try_from(&number[..])
        {
            database.sequence = u64::from_le_bytes(number);
            database.hive.delete_value(&hive_path(), SEQUENCE)?;
        }
        Ok(database)
    }

    /// The hive's bytes.
    pub fn save(&self) -> Vec<u8> {
        let mut hive = self.hive.clone();
        let number = Value::binary(&self.sequence.to_le_bytes());
        hive.set(&hive_path(), SEQUENCE, number).expect("a value of eight bytes");
        hive.save(&hive_path(), CALLER).expect("the hive is there and below 4 GB")
    }

    /// A digest of all keys and values; the number of the last update is not in it.
    pub fn digest(&self) -> u64 {
        self.root().digest()
    }

    /// Applies the changes of one update, all or none.
    ///
    /// # Errors
    /// A key or value to remove does not exist, or a path, a name or data are none that a registry takes.
    pub fn apply(&mut self, changes: &[DbChange]) -> Result<(), RegistryError> {
        match changes {
            // A registry that refuses one is as it was.
            [change] => change_hive(&mut self.hive, change),
            _ => self.changed(changes).map(|hive| self.hive = hive),
        }
    }

    /// Whether [`Database::apply`] would take these changes; the database is left as it was.
    ///
    /// # Errors
    /// The same as those of [`Database::apply`].
    pub fn accepts(&self, changes: &[DbChange]) -> Result<(), RegistryError> {
        self.changed(changes).map(drop)
    }

    /// A copy of the hive with these changes. It shares all keys that are not on the way to one.
    fn changed(&self, changes: &[DbChange]) -> Result<Registry, RegistryError> {
        let mut hive = self.hive.clone();
        changes.iter().try_for_each(|change| change_hive(&mut hive, change))?;
        Ok(hive)
    }

    /// The hive's own key.
    fn root(&self) -> &RegKey {
        self.hive.key(&hive_path()).expect("the hive is never without its key")
    }

    /// A key of the hive.
    fn key(&self, path: &str) -> Option<&RegKey> {
        path.split('\\').try_fold(self.root(), |key, name| key.key(name))
    }
}

/// Changes the cluster hive in a registry.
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
    KeyPath::parse(HIVE).expect("a good path")
}

/// A path of the hive; the empty one is the hive's own key.
fn below_hive(path: &str) -> Result<KeyPath, RegistryError> {
    match path {
        "" => Ok(hive_path()),
        _ => Ok(hive_path().join(path)?),
    }
}

impl From<&Value> for DbData {
    /// Data of a registry; those of kinds that the cluster database does not use become bytes.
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
