//! The facts about a database that would otherwise take a search of the whole hive each time.

use super::guid;
use super::read::{checkpoints_in, list};
use crate::{Database, GroupId, ResourceId};
use winstorm_base::{sort_by_key, sorted_by_key};
use winstorm_registry::KeyPath;

/// An index of one state of the cluster's configuration.
#[derive(Debug)]
pub(super) struct Index {
    /// Each resource with the first group that contains it, sorted by resource.
    pub groups: Vec<(ResourceId, GroupId)>,
    /// The resource, file number and key of every checkpoint, sorted by resource and number.
    pub checkpoints: Vec<(ResourceId, u32, KeyPath)>,
    /// The same checkpoints, sorted by the digest of their path.
    pub checkpoints_by_key: Vec<(ResourceId, u32, KeyPath)>,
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
        sort_by_key(&mut groups, |it| it.0);
        groups.dedup_by_key(|it| it.0);

        let mut checkpoints = Vec::new();
        for (name, key) in database.subkeys("Resources") {
            for (number, path) in checkpoints_in(key) {
                checkpoints.extend(guid::resource(instance, name).map(|id| (id, number, path)));
            }
        }
        sort_by_key(&mut checkpoints, |it| (it.0, it.1));
        let checkpoints_by_key = sorted_by_key(checkpoints.clone(), |it| it.2.digest());
        Index { groups, checkpoints, checkpoints_by_key }
    }
}
