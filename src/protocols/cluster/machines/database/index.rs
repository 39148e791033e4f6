//! The facts about a database that would otherwise take a search of the whole hive each time.

use super::read::{checkpoints_in, list};
use super::{Database, RegistryCheckpoint, guid};
use crate::machines::wire::{GroupId, ResourceId};
use winstorm_base::{sort_by_key, sorted_by_key};

/// An index of one state of the cluster's configuration.
#[derive(Debug)]
pub(super) struct Index {
    /// Each resource with the first group that contains it, sorted by resource.
    pub groups: Vec<(ResourceId, GroupId)>,
    /// Every checkpoint, sorted by resource and number.
    pub checkpoints: Vec<RegistryCheckpoint>,
    /// The same checkpoints, sorted by the digest of their path.
    pub checkpoints_by_key: Vec<RegistryCheckpoint>,
}

impl Index {
    pub(super) fn new(database: &Database) -> Index {
        let instance = database.instance();
        let mut groups = Vec::new();
        for (name, key) in database.subkeys("Groups") {
            let Some(group) = guid::group(instance, name) else { continue };
            for name in list(key, "Contains") {
                groups.extend(guid::resource(instance, name).map(|resource| (resource, group)));
            }
        }
        sort_by_key(&mut groups, |(resource, _)| *resource);
        groups.dedup_by_key(|(resource, _)| *resource);

        let mut checkpoints = Vec::new();
        for (name, key) in database.subkeys("Resources") {
            for (number, path) in checkpoints_in(key) {
                if let Some(resource) = guid::resource(instance, name) {
                    checkpoints.push(RegistryCheckpoint { resource, number, key: path });
                }
            }
        }
        sort_by_key(&mut checkpoints, RegistryCheckpoint::id);
        let checkpoints_by_key =
            sorted_by_key(checkpoints.clone(), |checkpoint| checkpoint.key.digest());
        Index { groups, checkpoints, checkpoints_by_key }
    }
}
