//! What administrators and programs wish, as changes of the hive, or as the Windows error that refuses it.

use super::layout;
use super::layout::checkpoint_name;
use super::read::{list, number};
use crate::wire::errors;
use crate::{
    ClusterConfig, ClusterError, Database, DbChange, DbData, GroupConfig, GroupId, NodeId,
    ResourceConfig, ResourceId,
};
use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use winstorm_registry::{KeyPath, RegKey};

/// Where the highest number stands that a deleted group or resource had. Windows needs none: its GUIDs are
/// new each time.
const LAST_NUMBER: &str = "LastNumber";

impl Database {
    /// A new group, without resources, and its number.
    pub fn create_group(&self, group: &GroupConfig) -> (GroupId, Vec<DbChange>) {
        let last = self.groups().last().map(|(id, _)| id.0);
        let id = GroupId(self.unused("Groups", last));
        (id, layout::group_keys(self.instance(), id, group))
    }

    /// A new resource, offline, and its number.
    ///
    /// # Errors
    /// 5013: there is no such group. 5002: a dependency is none of its group (Q171791).
    pub fn create_resource(
        &self,
        resource: &ResourceConfig,
        config: &ClusterConfig,
    ) -> Result<(ResourceId, Vec<DbChange>), ClusterError> {
        let mut created = self.create_resources(std::slice::from_ref(resource), config)?;
        Ok(created.remove(0))
    }

    /// New resources, offline, and their numbers. The changes of each take those before it as made: whoever
    /// proposes them, in this order, need not wait until one is applied before it proposes the next.
    ///
    /// # Errors
    /// 5013: there is no such group. 5002: a dependency is none of its group (Q171791).
    pub fn create_resources(
        &self,
        resources: &[ResourceConfig],
        config: &ClusterConfig,
    ) -> Result<Vec<(ResourceId, Vec<DbChange>)>, ClusterError> {
        let mut contains: BTreeMap<GroupId, Vec<String>> = BTreeMap::new();
        let last = self.resources(config).last().map(|(id, _)| id.0);
        let first = self.unused("Resources", last);
        let mut created = Vec::with_capacity(resources.len());
        for (number, resource) in (first..).zip(resources) {
            if let Entry::Vacant(entry) = contains.entry(resource.group) {
                let group = self.group_key(resource.group).ok_or(errors::GROUP_NOT_FOUND)?;
                entry.insert(list(group, "Contains").map(Into::into).collect());
            }
            let inside = contains.get_mut(&resource.group).expect("put there a moment ago");
            let known = |on: &ResourceId| inside.contains(&self.resource_guid(*on));
            if !resource.depends_on.iter().all(known) {
                return Err(errors::DEPENDENCY_NOT_FOUND);
            }
            let id = ResourceId(number);
            let mut changes = layout::resource_keys(config, self.instance(), id, resource);
            changes.push(self.set_resource(id, "PersistentState", DbData::Number(0)));
            inside.push(self.resource_guid(id));
            let inside = DbData::Texts(inside.clone());
            changes.push(self.set_group(resource.group, "Contains", inside));
            created.push((id, changes));
        }
        Ok(created)
    }

    /// Removes a resource with everything about it.
    ///
    /// # Errors
    /// 5007: there is none. 5020: it is the quorum. 5001: others depend on it.
    pub fn delete_resource(&self, resource: ResourceId) -> Result<Vec<DbChange>, ClusterError> {
        self.resource_key(resource).ok_or(errors::RESOURCE_NOT_FOUND)?;
        if self.quorum_resource() == Some(resource) {
            return Err(errors::QUORUM_RESOURCE);
        }
        let guid = self.resource_guid(resource);
        let others = self.key("Resources").into_iter().flat_map(RegKey::keys);
        let mut dependencies = others.flat_map(|(_, key)| list(key, "Dependencies"));
        if dependencies.any(|on| on.eq_ignore_ascii_case(&guid)) {
            return Err(errors::HAS_DEPENDENTS);
        }
        let mut changes = vec![DbChange::DeleteKey(format!("Resources\\{guid}"))];
        changes.extend(self.retire("Resources", resource.0));
        for (name, group) in self.key("Groups").into_iter().flat_map(RegKey::keys) {
            changes.extend(without(&format!("Groups\\{name}"), group, "Contains", &guid));
        }
        Ok(changes)
    }

    /// Removes a group.
    ///
    /// # Errors
    /// 5013: there is none. 145: it has resources.
    pub fn delete_group(&self, group: GroupId) -> Result<Vec<DbChange>, ClusterError> {
        let key = self.group_key(group).ok_or(errors::GROUP_NOT_FOUND)?;
        if list(key, "Contains").next().is_some() {
            return Err(errors::NOT_EMPTY);
        }
        let mut changes = vec![DbChange::DeleteKey(format!("Groups\\{}", self.group_guid(group)))];
        changes.extend(self.retire("Groups", group.0));
        Ok(changes)
    }

    /// The first number that none below this key has or had, if `last` is the highest there.
    fn unused(&self, above: &str, last: Option<u16>) -> u16 {
        let retired = self.key(above).and_then(|key| number(key, LAST_NUMBER));
        let retired = retired.and_then(|number| u16::try_from(number).ok());
        last.max(retired).map_or(0, |last| last + 1)
    }

    /// Remembers the highest number that was deleted, so that nobody gets it again: other nodes, and whoever
    /// watches, may still mean the old one by it.
    fn retire(&self, above: &str, gone: u16) -> Option<DbChange> {
        let retired = self.key(above).and_then(|key| number(key, LAST_NUMBER));
        let data = DbData::Number(gone.into());
        let is_higher = retired.is_none_or(|retired| retired < gone.into());
        is_higher.then(|| DbChange::SetValue { key: above.into(), name: LAST_NUMBER.into(), data })
    }

    /// Sets a common property of a resource.
    pub fn set_resource(&self, resource: ResourceId, name: &str, data: DbData) -> DbChange {
        let key = format!("Resources\\{}", self.resource_guid(resource));
        DbChange::SetValue { key, name: name.into(), data }
    }

    /// Sets a private property of a resource.
    pub fn set_parameter(&self, resource: ResourceId, name: &str, data: DbData) -> DbChange {
        let key = format!("Resources\\{}\\Parameters", self.resource_guid(resource));
        DbChange::SetValue { key, name: name.into(), data }
    }

    /// Sets a common property of a group.
    pub fn set_group(&self, group: GroupId, name: &str, data: DbData) -> DbChange {
        let key = format!("Groups\\{}", self.group_guid(group));
        DbChange::SetValue { key, name: name.into(), data }
    }

    /// Adds a key to a resource's checkpoints, and says under which number.
    ///
    /// # Errors
    /// 5007: there is no such resource. 183: the key is there already.
    pub fn add_checkpoint(
        &self,
        resource: ResourceId,
        key: &KeyPath,
    ) -> Result<(u32, Vec<DbChange>), ClusterError> {
        self.resource_key(resource).ok_or(errors::RESOURCE_NOT_FOUND)?;
        let there = self.checkpoints(resource);
        if there.iter().any(|(_, other)| other == key) {
            return Err(errors::ALREADY_EXISTS);
        }
        let free = |number: &u32| there.iter().all(|(taken, _)| taken != number);
        let number = (1..).find(free).expect("a list is shorter than all numbers");
        let change = DbChange::SetValue {
            key: format!("Resources\\{}\\RegSync", self.resource_guid(resource)),
            name: checkpoint_name(number),
            data: DbData::Text(key.as_str().into()),
        };
        Ok((number, vec![change]))
    }

    /// Takes a key off a resource's checkpoints, and says which number it had.
    ///
    /// # Errors
    /// 5007: there is no such resource. 2: the key is not on its list.
    pub fn delete_checkpoint(
        &self,
        resource: ResourceId,
        key: &KeyPath,
    ) -> Result<(u32, Vec<DbChange>), ClusterError> {
        self.resource_key(resource).ok_or(errors::RESOURCE_NOT_FOUND)?;
        let there = self.checkpoints(resource);
        let found = there.iter().find(|(_, other)| other == key).ok_or(errors::FILE_NOT_FOUND)?;
        let change = DbChange::DeleteValue {
            key: format!("Resources\\{}\\RegSync", self.resource_guid(resource)),
            name: checkpoint_name(found.0),
        };
        Ok((found.0, vec![change]))
    }

    /// SetClusterQuorumResource: the largest size of the quorum log, in bytes.
    pub fn set_quorum_log_max(&self, bytes: u32) -> Vec<DbChange> {
        vec![DbChange::SetValue {
            key: "Quorum".into(),
            name: "MaxQuorumLogSize".into(),
            data: DbData::Number(bytes),
        }]
    }

    /// Evicts a node: it goes from the list of nodes and from every list of owners (Q225092).
    ///
    /// # Errors
    /// 5042: there is no such node.
    pub fn evict(&self, node: NodeId) -> Result<Vec<DbChange>, ClusterError> {
        if !self.nodes().contains(node) {
            return Err(errors::NODE_NOT_FOUND);
        }
        let number = node.0.to_string();
        let mut changes = vec![DbChange::DeleteKey(format!("Nodes\\{number}"))];
        for (name, key) in self.key("NetworkInterfaces").into_iter().flat_map(RegKey::keys) {
            if key.value("Node").and_then(|value| value.as_text()) == Some(&number) {
                changes.push(DbChange::DeleteKey(format!("NetworkInterfaces\\{name}")));
            }
        }
        let lists = [("Groups", "PreferredOwners"), ("Resources", "PossibleOwners")];
        for (above, value) in lists {
            for (name, key) in self.key(above).into_iter().flat_map(RegKey::keys) {
                // A resource that only this node could run is left to nobody; an empty list would say
                // everybody.
                if above == "Resources" && list(key, value).eq([number.as_str()]) {
                    continue;
                }
                changes.extend(without(&format!("{above}\\{name}"), key, value, &number));
            }
        }
        Ok(changes)
    }
}

/// The change that takes an entry off a list, if it is on it.
fn without(path: &str, key: &RegKey, name: &str, entry: &str) -> Option<DbChange> {
    let is = |other: &&str| other.eq_ignore_ascii_case(entry);
    list(key, name).find(is)?;
    let rest = list(key, name).filter(|other| !is(other)).map(Into::into).collect();
    Some(DbChange::SetValue { key: path.into(), name: name.into(), data: DbData::Texts(rest) })
}
