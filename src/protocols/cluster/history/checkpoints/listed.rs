//! The checkpoints that a cluster's database lists, indexed by checkpoint and by registry key.

use crate::machines::database::RegistryCheckpoint;
use crate::machines::wire::ResourceId;
use std::cmp::Ordering;
use winstorm_base::{SortedMap, sorted_by_key};
use winstorm_registry::{KeyPath, RegKey, cmp_names};

/// The number of keys up to which examining each is cheaper than searching for the changed ones.
pub(super) const FEW_KEYS: usize = 8;

/// Identifies a checkpoint by its resource and its number within that resource.
pub(crate) type CheckpointId = (ResourceId, u32);

/// An immutable list of checkpoints.
#[derive(Clone, Debug, Default)]
pub(super) struct ListedKeys {
    by_id: SortedMap<CheckpointId, KeyPath>,
    /// The digest of each checkpoint's path with the checkpoint, sorted.
    by_digest: Vec<(u64, CheckpointId)>,
    /// The distinct keys, sorted.
    keys: Vec<KeyPath>,
}

impl ListedKeys {
    pub(crate) fn new(checkpoints: &[RegistryCheckpoint]) -> ListedKeys {
        let all = checkpoints.iter().map(|checkpoint| (checkpoint.id(), checkpoint.key.clone()));
        let by_id = SortedMap::from_iter(all);
        let by_digest =
            sorted_by_key(by_id.iter().map(|(id, key)| (key.digest(), *id)), |&(digest, _)| digest);
        let mut keys = sorted_by_key(by_id.values().cloned(), KeyPath::clone);
        keys.dedup();
        ListedKeys { by_id, by_digest, keys }
    }

    pub(crate) fn get(&self, id: &CheckpointId) -> Option<&KeyPath> {
        self.by_id.get(id)
    }

    /// Returns the resource of each checkpoint.
    pub(crate) fn resources(&self) -> impl Iterator<Item = ResourceId> {
        self.by_id.keys().map(|id| id.0)
    }

    /// Returns the checkpoints of the key whose path has this digest, in ascending order.
    pub(super) fn ids_of(&self, digest: u64) -> impl Iterator<Item = CheckpointId> {
        let first = self.by_digest.partition_point(|&(own, _)| own < digest);
        self.by_digest[first..]
            .iter()
            .take_while(move |&&(own, _)| own == digest)
            .map(|&(_, id)| id)
    }

    /// Returns the distinct keys, sorted.
    pub(crate) fn keys(&self) -> &[KeyPath] {
        &self.keys
    }

    pub(crate) fn contains(&self, key: &KeyPath) -> bool {
        self.keys.binary_search(key).is_ok()
    }

    /// Returns the keys at, above or below `path`.
    pub(super) fn overlapping(&self, path: &KeyPath) -> impl Iterator<Item = &KeyPath> {
        let following = &self.keys[self.keys.partition_point(|key| key <= path)..];
        path.enclosing(&self.keys).chain(following.iter().take_while(|key| key.is_within(path)))
    }
}

/// Calls `visit` for a subset of the sorted `keys` that includes all those whose subtree differs
/// between `old` and `new`. These are two versions of the key that the first `depth` names of all
/// `keys` lead to.
pub(super) fn visit_changed(
    keys: &[KeyPath],
    depth: usize,
    (old, new): (Option<&RegKey>, Option<&RegKey>),
    visit: &mut dyn FnMut(&KeyPath),
) {
    let (Some(old), Some(new), true) = (old, new, keys.len() > FEW_KEYS) else {
        return keys.iter().for_each(visit);
    };
    if keys[0].depth() == depth {
        visit(&keys[0]);
    }
    for (name, old, new) in old.unshared_keys(new) {
        let order = |key: &KeyPath| {
            key.names().nth(depth).map_or(Ordering::Less, |own| cmp_names(own, name))
        };
        let rest = &keys[keys.partition_point(|key| order(key).is_lt())..];
        let below = &rest[..rest.partition_point(|key| order(key).is_eq())];
        visit_changed(below, depth + 1, (old, new), visit);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::machines::tests::devices::path;
    use proptest::prelude::*;
    use winstorm_registry::{Registry, Value};

    const PATH: &str = r"[aB](\\[a-cA]{1,2}){0,2}";

    fn list(paths: impl Iterator<Item = String>) -> ListedKeys {
        ListedKeys::new(&Vec::from_iter(paths.zip(0..).map(|(text, number)| RegistryCheckpoint {
            resource: ResourceId(0),
            number,
            key: path(&text),
        })))
    }

    fn visited(listed: &ListedKeys, old: &Registry, new: &Registry) -> Vec<KeyPath> {
        let (mut found, roots) = (Vec::new(), (Some(old.root()), Some(new.root())));
        visit_changed(listed.keys(), 0, roots, &mut |key| found.push(key.clone()));
        found
    }

    #[test]
    fn unchanged_keys_are_not_visited() {
        let listed = list((0..200).map(|n| format!(r"Software\App{n}")));
        let mut old = Registry::new();
        listed.keys().iter().for_each(|key| _ = old.create(key));
        let (mut new, key) = (old.clone(), path(r"Software\App77"));
        new.set(&key, "Count", Value::Dword(1)).unwrap();
        assert_eq!(visited(&listed, &old, &new), [key]);
    }

    proptest! {
        #[test]
        fn searches_agree_with_a_scan(
            keys in prop::collection::vec(PATH, 0..80),
            changes in prop::collection::vec((PATH, 0..8u32), 0..40),
        ) {
            let (listed, mut new) = (list(keys.into_iter()), Registry::new());
            for (at, data) in changes {
                let (old, at) = (new.clone(), path(&at));
                _ = if data == 0 { new.delete_tree(&at) } else { new.set(&at, "", Value::Dword(data)) };
                let found = visited(&listed, &old, &new);
                let all = listed.keys().iter();
                prop_assert!(all.clone().all(|key| old.key(key) == new.key(key) || found.contains(key)));
                let overlapping = all.filter(|key| key.is_within(&at) || at.is_within(key));
                prop_assert!(listed.overlapping(&at).eq(overlapping));
            }
        }
    }
}
