//! Translates requests from administrators and programs into hive changes, or into the Windows
//! error that rejects them.

use super::layout::{self, checkpoint_name, set_value};
use super::read::{list, number};
use super::{CHECKPOINTS, Database, PAUSED, guid};
use crate::machines::config::{ClusterConfig, ResourceConfig};
use crate::machines::wire::{
    ClusterError, DbChange, DbData, DbRequest, GroupId, NodeId, ResourceId, errors,
};
use std::sync::Arc;
use winstorm_base::{SortedMap, SortedSet};

use winstorm_registry::{KeyPath, RegKey, names_equal};

/// The name of the registry value that stores the highest ID of any deleted group or resource, so
/// that IDs are not reused. Windows has no such value, because it generates a new GUID for every
/// object.
pub(super) const LAST_NUMBER: &str = "LastNumber";

impl Database {
    /// Returns the changes that carry out `request` on the current database.
    ///
    /// # Errors
    ///
    /// Returns the Windows error that refuses the request.
    pub(crate) fn changes_for(
        &self,
        request: &DbRequest,
        config: &ClusterConfig,
    ) -> Result<Vec<DbChange>, ClusterError> {
        let parse = |key: &str| KeyPath::parse(key).map_err(|_| errors::INVALID_PARAMETER);
        match request {
            DbRequest::DeleteResource(resource) => self.delete_resource(*resource),
            DbRequest::AddCheckpoint { resource, number, key } => {
                self.add_checkpoint(*resource, *number, &parse(key)?)
            }
            DbRequest::DeleteCheckpoint { resource, key } => {
                self.delete_checkpoint(*resource, &parse(key)?)
            }
            DbRequest::EvictNode(node)
                if self.nodes() == crate::machines::wire::NodeSet::only(*node) =>
            {
                Err(errors::LAST_NODE)
            }
            DbRequest::EvictNode(node) => self.evict(*node),
            DbRequest::SaveCheckpoint { file, bytes } => self.save_checkpoint(file, bytes.clone()),
            DbRequest::SetNodeWeight { nodes, .. } if !self.nodes().is_superset(*nodes) => {
                Err(errors::NODE_NOT_FOUND)
            }
            DbRequest::SetNodeWeight { nodes, may_vote } => {
                Ok(super::voting::set_weights(*nodes, *may_vote))
            }
            DbRequest::SetWitness(witness) => Ok(self.set_witness(*witness, config)),
            &DbRequest::SetReplica { resource, node, is_synchronous, is_automatic } => {
                let stored =
                    self.resource_config(resource, config).ok_or(errors::RESOURCE_NOT_FOUND)?;
                let group = stored.availability_group().ok_or(errors::INVALID_FUNCTION)?;
                let changed = group.with_modes(node, is_synchronous, is_automatic);
                Ok(self.set_modes(resource, &changed.ok_or(errors::INVALID_FUNCTION)?))
            }
        }
    }

    /// Returns the change that records whether `node` is paused, or `None` if it has been evicted.
    pub(crate) fn set_paused(&self, node: NodeId, is_paused: bool) -> Option<DbChange> {
        let key = format!("Nodes\\{}", node.0);
        let data = DbData::Number(is_paused.into());
        self.nodes().contains(node).then(|| set_value(&key, PAUSED, data))
    }

    /// Checks changes that their requester may have derived from an earlier state of the database, and
    /// returns the changes to apply.
    ///
    /// # Errors
    ///
    /// Returns error 5007 if they refer to a resource that does not exist, 5010 if they create one whose
    /// name is taken, 5 if they would add or remove a node, and 87 if the registry rejects them.
    pub(crate) fn validate(
        &self,
        changes: Arc<[DbChange]>,
    ) -> Result<Arc<[DbChange]>, ClusterError> {
        // The changes that create a resource begin with its key.
        if let Some(DbChange::CreateKey(key)) = changes.first()
            && let Some(id) = key
                .strip_prefix("Resources\\")
                .and_then(|name| guid::resource(self.instance(), name))
        {
            return self.redo_creation(id, &changes);
        }
        for change in changes.iter() {
            let (DbChange::CreateKey(key)
            | DbChange::DeleteKey(key)
            | DbChange::SetValue { key, .. }
            | DbChange::DeleteValue { key, .. }) = change;
            let mut names = key.split('\\').filter(|name| !name.is_empty());
            let top = names.next().unwrap_or_default();
            let object = names.next();
            let is_missing =
                || object.is_some_and(|name| self.key(top).and_then(|all| all.key(name)).is_none());
            let deletes_object = matches!(change, DbChange::DeleteKey(_)) && names.next().is_none();
            if names_equal(top, "Nodes") && (deletes_object || is_missing()) {
                return Err(errors::ACCESS_DENIED);
            }
            let is_resource =
                || object.and_then(|name| guid::resource(self.instance(), name)).is_some();
            if names_equal(top, "Resources") && is_missing() && is_resource() {
                return Err(errors::RESOURCE_NOT_FOUND);
            }
        }
        self.accepts(&changes).map_err(|_| errors::INVALID_PARAMETER)?;
        Ok(changes)
    }

    /// Adapts `changes`, which create the resource `proposed`, to the resources that have been created or
    /// deleted since [`Database::create_resources`] returned them.
    fn redo_creation(
        &self,
        proposed: ResourceId,
        changes: &[DbChange],
    ) -> Result<Arc<[DbChange]>, ClusterError> {
        let (old, new) = (self.resource_guid(proposed), self.resource_guid(self.next_resource()));
        let mut changes = changes.to_vec();
        for change in &mut changes {
            if let DbChange::CreateKey(key) | DbChange::SetValue { key, .. } = change {
                *key = key.replace(&old, &new);
            }
            let DbChange::SetValue { key, name, data } = change else { continue };
            match (name.as_str(), data) {
                ("Name", DbData::Text(own)) if key.ends_with(&new) => {
                    let mut taken = self
                        .subkeys("Resources")
                        .filter_map(|(_, other)| other.value("Name")?.as_text());
                    if taken.any(|other| names_equal(other, own)) {
                        return Err(errors::OBJECT_EXISTS);
                    }
                }
                ("Dependencies", DbData::Texts(guids)) => {
                    let exists = |guid: &String| {
                        self.key("Resources").is_some_and(|all| all.key(guid).is_some())
                    };
                    if !guids.iter().all(exists) {
                        return Err(errors::DEPENDENCY_NOT_FOUND);
                    }
                }
                ("Contains", DbData::Texts(guids)) => {
                    let group =
                        key.strip_prefix("Groups\\").and_then(|guid| self.key("Groups")?.key(guid));
                    *guids = list(group.ok_or(errors::GROUP_NOT_FOUND)?, "Contains")
                        .map(Into::into)
                        .collect();
                    guids.push(new.clone());
                }
                _ => {}
            }
        }
        self.accepts(&changes).map_err(|_| errors::INVALID_PARAMETER)?;
        Ok(changes.into())
    }

    /// Returns the ID that the next new resource gets.
    fn next_resource(&self) -> ResourceId {
        let used =
            self.subkeys("Resources").filter_map(|(name, _)| guid::resource(self.instance(), name));
        ResourceId(self.next_unused_number("Resources", used.max().map(|id| id.0)))
    }

    /// Returns the ID of a new, empty group and the changes that create it.
    #[cfg(test)]
    pub(crate) fn create_group(
        &self,
        group: &crate::machines::config::GroupConfig,
    ) -> (GroupId, Vec<DbChange>) {
        let last = self.groups().last().map(|(id, _)| id.0);
        let id = GroupId(self.next_unused_number("Groups", last));
        (id, layout::group_keys(self.instance(), id, group))
    }

    /// Returns the ID of a new, offline resource and the changes that create it.
    ///
    /// # Errors
    ///
    /// Returns error 5013 if the group does not exist, or 5002 if a dependency is not in the same
    /// group (Q171791).
    #[cfg(test)]
    pub(crate) fn create_resource(
        &self,
        resource: &ResourceConfig,
        config: &ClusterConfig,
    ) -> Result<(ResourceId, Vec<DbChange>), ClusterError> {
        let mut created = self.create_resources(std::slice::from_ref(resource), config)?;
        Ok(created.remove(0))
    }

    /// Prepares the creation of several offline resources. Returns the ID of each new resource with
    /// the database changes that create it.
    ///
    /// The changes must be proposed in the order returned, but there is no need to wait for one to
    /// be applied before proposing the next.
    ///
    /// # Errors
    ///
    /// Returns error 5013 if a group does not exist, or 5002 if a dependency is not in the same
    /// group (Q171791).
    pub(crate) fn create_resources(
        &self,
        resources: &[ResourceConfig],
        config: &ClusterConfig,
    ) -> Result<Vec<(ResourceId, Vec<DbChange>)>, ClusterError> {
        let mut contains: SortedMap<GroupId, Vec<String>> = SortedMap::new();
        let first = self.next_resource().0;
        let mut created = Vec::with_capacity(resources.len());
        for (number, resource) in (first..).zip(resources) {
            let group = self.group_key(resource.group).ok_or(errors::GROUP_NOT_FOUND)?;
            let stored = || list(group, "Contains").map(Into::into).collect();
            let inside = contains.entry(resource.group).or_insert_with(stored);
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

    /// Returns the changes that delete a resource and all references to it.
    ///
    /// # Errors
    ///
    /// Returns error 5007 if the resource does not exist, 5020 if it is the quorum resource, or
    /// 5001 if other resources depend on it.
    pub fn delete_resource(&self, resource: ResourceId) -> Result<Vec<DbChange>, ClusterError> {
        self.resource_key(resource).ok_or(errors::RESOURCE_NOT_FOUND)?;
        if self.quorum_resource() == Some(resource) {
            return Err(errors::QUORUM_RESOURCE);
        }
        let guid = self.resource_guid(resource);
        let mut dependencies =
            self.subkeys("Resources").flat_map(|(_, key)| list(key, "Dependencies"));
        if dependencies.any(|on| on.eq_ignore_ascii_case(&guid)) {
            return Err(errors::HAS_DEPENDENTS);
        }
        Ok(self.remove_resource(resource))
    }

    /// Returns the changes that delete an existing resource, even if others depend on it.
    pub(super) fn remove_resource(&self, resource: ResourceId) -> Vec<DbChange> {
        let guid = self.resource_guid(resource);
        let mut changes = vec![DbChange::DeleteKey(format!("Resources\\{guid}"))];
        changes.extend(self.retire("Resources", resource.0));
        if self.key(CHECKPOINTS).is_some_and(|saved| saved.key(&guid).is_some()) {
            changes.push(DbChange::DeleteKey(format!("{CHECKPOINTS}\\{guid}")));
        }
        for (name, group) in self.subkeys("Groups") {
            changes.extend(remove_from_list(&format!("Groups\\{name}"), group, "Contains", &guid));
        }
        changes
    }

    /// Returns the changes that delete a group.
    ///
    /// # Errors
    ///
    /// Returns error 5013 if the group does not exist, or 145 if it still contains resources.
    #[cfg(test)]
    pub(crate) fn delete_group(&self, group: GroupId) -> Result<Vec<DbChange>, ClusterError> {
        let key = self.group_key(group).ok_or(errors::GROUP_NOT_FOUND)?;
        if list(key, "Contains").next().is_some() {
            return Err(errors::NOT_EMPTY);
        }
        let mut changes = vec![DbChange::DeleteKey(format!("Groups\\{}", self.group_guid(group)))];
        changes.extend(self.retire("Groups", group.0));
        Ok(changes)
    }

    /// Returns the ID for a new group or resource below the key `above` (`Groups` or `Resources`).
    /// The ID is greater than `last`, the highest ID in use, and greater than every deleted ID.
    fn next_unused_number(&self, above: &str, last: Option<u16>) -> u16 {
        let retired = self.key(above).and_then(|key| number(key, LAST_NUMBER));
        let retired = retired.and_then(|number| u16::try_from(number).ok());
        last.max(retired).map_or(0, |last| last + 1)
    }

    /// Returns the change that marks the ID `gone` as deleted, so that it is never reused. Other
    /// nodes and observers may still associate the ID with the deleted object.
    ///
    /// The registry key `above` stores only the highest deleted ID. Returns `None` if that ID is
    /// already at least `gone`.
    fn retire(&self, above: &str, gone: u16) -> Option<DbChange> {
        let retired = self.key(above).and_then(|key| number(key, LAST_NUMBER));
        let data = DbData::Number(gone.into());
        let is_higher = retired.is_none_or(|retired| retired < gone.into());
        is_higher.then(|| set_value(above, LAST_NUMBER, data))
    }

    /// Returns the change that sets a common property of a resource.
    pub(crate) fn set_resource(&self, resource: ResourceId, name: &str, data: DbData) -> DbChange {
        set_value(&format!("Resources\\{}", self.resource_guid(resource)), name, data)
    }

    /// Returns the change that sets a private property of a resource.
    pub(crate) fn set_parameter(&self, resource: ResourceId, name: &str, data: DbData) -> DbChange {
        set_value(&format!("Resources\\{}\\Parameters", self.resource_guid(resource)), name, data)
    }

    /// Returns the change that sets a common property of a group.
    pub(crate) fn set_group(&self, group: GroupId, name: &str, data: DbData) -> DbChange {
        set_value(&format!("Groups\\{}", self.group_guid(group)), name, data)
    }

    /// Returns the lowest number that no checkpoint of `resource` has. `pending` lists the numbers of
    /// those that are still being added.
    pub fn free_checkpoint_number(&self, resource: ResourceId, pending: &[u32]) -> u32 {
        let listed = self.checkpoints(resource).into_iter().map(|(number, _)| number);
        let taken = SortedSet::from_iter(listed.chain(pending.iter().copied()));
        (1..).find(|number| !taken.contains(number)).expect("some number is unused")
    }

    /// Returns the changes that list `key` as the checkpoint `number` of `resource`.
    ///
    /// # Errors
    ///
    /// Returns error 5007 if the resource does not exist, or 183 if its list has the key or number.
    pub fn add_checkpoint(
        &self,
        resource: ResourceId,
        number: u32,
        key: &KeyPath,
    ) -> Result<Vec<DbChange>, ClusterError> {
        self.resource_key(resource).ok_or(errors::RESOURCE_NOT_FOUND)?;
        if self.checkpoints(resource).iter().any(|(taken, other)| *taken == number || other == key)
        {
            return Err(errors::ALREADY_EXISTS);
        }
        let data = DbData::Text(key.as_str().into());
        Ok(vec![set_value(&self.reg_sync_path(resource), &checkpoint_name(number), data)])
    }

    /// Returns the changes that remove `key` from the resource's checkpoints.
    ///
    /// # Errors
    ///
    /// Returns error 5007 if the resource does not exist, or 2 if the key is not in its list.
    pub(crate) fn delete_checkpoint(
        &self,
        resource: ResourceId,
        key: &KeyPath,
    ) -> Result<Vec<DbChange>, ClusterError> {
        self.resource_key(resource).ok_or(errors::RESOURCE_NOT_FOUND)?;
        let listed = self.checkpoints(resource);
        let (number, _) =
            listed.iter().find(|(_, other)| other == key).ok_or(errors::FILE_NOT_FOUND)?;
        let name = checkpoint_name(*number);
        let mut changes = vec![DbChange::DeleteValue { key: self.reg_sync_path(resource), name }];
        let file = self.checkpoint_file(resource, *number);
        if self.saved_checkpoint(&file).is_some() {
            let SavedValue { key, name } = SavedValue::of(&file);
            changes.push(DbChange::DeleteValue { key, name });
        }
        Ok(changes)
    }

    /// Returns the changes that store `bytes` as the contents of the checkpoint `file`.
    ///
    /// # Errors
    ///
    /// Returns error 2 if the checkpoint is not listed, or 112 if the contents are too large for a value.
    pub(crate) fn save_checkpoint(
        &self,
        file: &str,
        bytes: Vec<u8>,
    ) -> Result<Vec<DbChange>, ClusterError> {
        let resource = file.split('\\').find_map(|name| guid::resource(self.instance(), name));
        let resource = resource.ok_or(errors::FILE_NOT_FOUND)?;
        if !self
            .checkpoints(resource)
            .iter()
            .any(|(number, _)| self.checkpoint_file(resource, *number) == file)
        {
            return Err(errors::FILE_NOT_FOUND);
        }
        let SavedValue { key, name } = SavedValue::of(file);
        let changes = vec![DbChange::SetValue { key, name, data: DbData::Bytes(bytes) }];
        self.accepts(&changes).map_err(|_| errors::DISK_FULL)?;
        Ok(changes)
    }

    /// Returns the path of the key that lists a resource's checkpoints.
    fn reg_sync_path(&self, resource: ResourceId) -> String {
        format!("Resources\\{}\\RegSync", self.resource_guid(resource))
    }

    /// Returns the changes that evict a node, removing it from the node list and from the owner
    /// lists (Q225092).
    ///
    /// # Errors
    ///
    /// Returns error 5042 if the node does not exist.
    pub(crate) fn evict(&self, node: NodeId) -> Result<Vec<DbChange>, ClusterError> {
        if !self.nodes().contains(node) {
            return Err(errors::NODE_NOT_FOUND);
        }
        let number = node.0.to_string();
        let mut changes = vec![DbChange::DeleteKey(format!("Nodes\\{number}"))];
        for (name, key) in self.subkeys("NetworkInterfaces") {
            if key.value("Node").and_then(|value| value.as_text()) == Some(&number) {
                changes.push(DbChange::DeleteKey(format!("NetworkInterfaces\\{name}")));
            }
        }
        let lists = [("Groups", "PreferredOwners"), ("Resources", "PossibleOwners")];
        for (above, value) in lists {
            for (name, key) in self.subkeys(above) {
                // If only the evicted node could run the resource, keep the entry so that no node
                // can. An empty list would mean all nodes.
                if above == "Resources" && list(key, value).eq([number.as_str()]) {
                    continue;
                }
                changes.extend(remove_from_list(&format!("{above}\\{name}"), key, value, &number));
            }
        }
        Ok(changes)
    }
}

/// The value in which a failover cluster keeps what a server cluster keeps in a checkpoint file.
struct SavedValue {
    key: String,
    name: String,
}

impl SavedValue {
    fn of(file: &str) -> SavedValue {
        let (folder, name) =
            file.rsplit_once('\\').expect("a checkpoint file is in its resource's folder");
        SavedValue { key: folder.replacen("MSCS", CHECKPOINTS, 1), name: name.into() }
    }
}

/// Returns the change that removes `entry` from a list value, or `None` if the list does not
/// contain it.
fn remove_from_list(path: &str, key: &RegKey, name: &str, entry: &str) -> Option<DbChange> {
    let is = |other: &&str| other.eq_ignore_ascii_case(entry);
    list(key, name).find(is)?;
    let rest = list(key, name).filter(|other| !is(other)).map(Into::into).collect();
    Some(set_value(path, name, DbData::Texts(rest)))
}
