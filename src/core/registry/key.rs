//! A registry key and its subtree.
//!
//! Values and subkeys are sorted by name, so keys with the same content compare equal and traversal
//! is in name order. A key's name is stored in its parent. Subkeys are shared copy-on-write, for
//! example between a registry and its file, so copying a subtree is cheap regardless of its size.

use super::name_map::{NameMap, Sum};
use super::path::KeyPath;
use super::security::SecurityDescriptor;
use super::value::Value;
use std::sync::Arc;
use winstorm_base::Digest;

/// A registry key: its values, its subkeys and its own security descriptor, if any.
///
/// Equality compares content and is case-sensitive for names.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct RegKey {
    pub(super) values: NameMap<Value>,
    pub(super) keys: NameMap<Arc<RegKey>>,
    security: Option<Box<SecurityDescriptor>>,
}

impl RegKey {
    /// Returns the values, sorted by name.
    pub fn values(&self) -> impl Iterator<Item = (&str, &Value)> {
        self.values.iter()
    }

    /// Returns the subkeys, sorted by name.
    pub fn keys(&self) -> impl Iterator<Item = (&str, &RegKey)> {
        self.keys.iter().map(|(name, key)| (name, &**key))
    }

    /// Returns the value called `name`. The empty name refers to the default value.
    pub fn value(&self, name: &str) -> Option<&Value> {
        self.values.get(name)
    }

    /// Returns the direct subkey called `name`.
    #[inline]
    pub fn key(&self, name: &str) -> Option<&RegKey> {
        self.keys.get(name).map(|key| &**key)
    }

    /// Returns the descendant at `path`, relative to this key.
    pub fn descend(&self, path: &KeyPath) -> Option<&RegKey> {
        path.names().try_fold(self, |key, name| key.key(name))
    }

    /// Returns the descendant at `path` in its shared form, or `None` if it is missing or `path` is
    /// the root.
    ///
    /// A clone of the result is a snapshot of the subtree. While the clone exists, a change to the
    /// subtree gives the descendant a new address, so [`Arc::ptr_eq`] shows that nothing changed.
    pub fn shared(&self, path: &KeyPath) -> Option<&Arc<RegKey>> {
        let mut names = path.names();
        let first = self.keys.get(names.next()?)?;
        names.try_fold(first, |key, name| key.keys.get(name))
    }

    /// Returns the values that differ in `new`, in name order, each with its data in `new` if it
    /// exists there. If `new` is a modified copy of this key, most unchanged values are not visited.
    pub fn changed_values<'a>(
        &'a self,
        new: &'a RegKey,
    ) -> impl Iterator<Item = (&'a str, Option<&'a Value>)> {
        let pairs = self.values.unshared(&new.values);
        pairs.filter_map(|(name, old, new)| (old != new).then_some((name, new)))
    }

    /// Returns the subkeys that this key does not share with `new`, in name order, each as it is in
    /// this key and in `new`. All subkeys that differ are among them.
    pub fn unshared_keys<'a>(
        &'a self,
        new: &'a RegKey,
    ) -> impl Iterator<Item = (&'a str, Option<&'a RegKey>, Option<&'a RegKey>)> {
        self.keys.unshared(&new.keys).filter_map(|(name, old, new)| {
            let is_shared = old.map(Arc::as_ptr) == new.map(Arc::as_ptr);
            (!is_shared).then(|| (name, old.map(|key| &**key), new.map(|key| &**key)))
        })
    }

    /// Returns the key's own security descriptor, if it has one.
    pub fn security(&self) -> Option<&SecurityDescriptor> {
        self.security.as_deref()
    }

    /// Returns the number of keys in the subtree, including this one.
    pub fn count(&self) -> usize {
        1 + self.keys.sum(Sum::Keys, |_, key| key.count() as u64) as usize
    }

    /// Returns the number of descendants that have their own security descriptor.
    pub(super) fn descriptors_below(&self) -> u64 {
        self.keys.sum(Sum::SecurityDescriptors, |_, key| {
            u64::from(key.security.is_some()) + key.descriptors_below()
        })
    }

    /// Returns the depth of the deepest descendant, or 0 if there are no subkeys.
    pub(super) fn depth_below(&self) -> usize {
        self.keys().map(|(_, key)| 1 + key.depth_below()).max().unwrap_or(0)
    }

    /// Returns a digest of the whole subtree, including the case of names. Equal keys have equal
    /// digests. Only the parts that changed since the last call are hashed again.
    pub fn digest(&self) -> u64 {
        let mut digest = Digest::default();
        digest.fold(self.security().map_or(0, |security| 1 + security.grants().len() as u64));
        for (account, rights) in self.security.iter().flat_map(|security| security.grants()) {
            digest.fold_bytes(account.as_bytes());
            digest.fold(u64::from(rights.bits()));
        }
        digest.fold(self.values.sum(Sum::Digest, |name, value| entry_digest(name, value.digest())));
        digest.fold(self.keys.sum(Sum::Digest, |name, key| entry_digest(name, key.digest())));
        digest.value()
    }

    pub(super) fn descend_mut(&mut self, path: &KeyPath) -> Option<&mut RegKey> {
        path.names().try_fold(self, |key, name| {
            let at = key.keys.find(name).ok()?;
            Some(Arc::make_mut(key.keys.at_mut(at)))
        })
    }

    /// Returns the subkey called `name`, creating the subkey if necessary. The accompanying flag is
    /// `true` if the subkey already existed.
    #[inline]
    pub(super) fn key_or_new(&mut self, name: &str) -> (&mut RegKey, bool) {
        let place = self.keys.find(name);
        let at = place.unwrap_or_else(|at| self.keys.insert(at, name, Arc::default()));
        (Arc::make_mut(self.keys.at_mut(at)), place.is_ok())
    }

    /// Inserts or replaces the subkey called `name`. If the subkey exists with different
    /// capitalisation, the existing spelling is kept.
    pub(super) fn put_key(&mut self, name: &str, key: Arc<RegKey>) {
        match self.keys.find(name) {
            Ok(at) => *self.keys.at_mut(at) = key,
            Err(at) => _ = self.keys.insert(at, name, key),
        }
    }

    /// Removes a subkey. Returns `true` if it existed.
    pub(super) fn take_key(&mut self, name: &str) -> bool {
        self.keys.remove(name).is_some()
    }

    /// Sets the value called `name`. Returns `true` if the value is new or its data changed.
    ///
    /// If the value exists with different capitalisation, the existing spelling is kept.
    pub(super) fn put_value(&mut self, name: &str, value: Value) -> bool {
        match self.values.find(name) {
            Ok(at) if *self.values.at(at) == value => return false,
            Ok(at) => *self.values.at_mut(at) = value,
            Err(at) => _ = self.values.insert(at, name, value),
        }
        true
    }

    pub(super) fn set_security(&mut self, security: Option<SecurityDescriptor>) {
        self.security = security.map(Box::new);
    }
}

/// Returns the digest of a value or subkey, given the digest of its content.
fn entry_digest(name: &str, content: u64) -> u64 {
    let mut digest = Digest::default();
    digest.fold(content);
    digest.fold_bytes(name.as_bytes());
    // The results are summed, so every input bit must have reached every output bit.
    digest.fold(0);
    digest.value()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Rights;

    #[test]
    fn the_digest_sees_everything() {
        let mut key = RegKey::default();
        let mut seen = vec![key.digest()];
        key.put_value("A", Value::Dword(1));
        seen.push(key.digest());
        key.put_value("A", Value::binary(&[1, 0, 0, 0]));
        seen.push(key.digest());
        key.key_or_new("B");
        seen.push(key.digest());
        key.set_security(Some(SecurityDescriptor::default()));
        seen.push(key.digest());
        key.set_security(Some(SecurityDescriptor::from_grants([("x", Rights::READ)])));
        seen.push(key.digest());
        key.key_or_new("B").0.key_or_new("C");
        seen.push(key.digest());
        // Use the same names in a different tree shape.
        key.take_key("B");
        key.key_or_new("B");
        key.key_or_new("C");
        seen.push(key.digest());
        assert_eq!(winstorm_base::SortedSet::from_iter(&seen).len(), seen.len());
        assert_eq!(key.clone().digest(), key.digest());
    }

    #[test]
    fn overwriting_keeps_the_original_case() {
        let mut key = RegKey::default();
        assert!(key.put_value("DbFileNm", Value::sz("a")));
        assert!(key.put_value("DBFILENM", Value::sz("b")));
        assert!(!key.put_value("dbfilenm", Value::sz("b")));
        assert_eq!(key.values().map(|(name, _)| name).collect::<Vec<_>>(), ["DbFileNm"]);
        assert_eq!(key.value("dbFileNm"), Some(&Value::sz("b")));
    }
}
