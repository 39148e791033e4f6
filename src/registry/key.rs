//! A registry key and its subtree.
//!
//! Values and subkeys are stored in vectors sorted by name, so keys with the same content compare
//! equal and traversal is in name order. A key's name is stored in its parent. Subkeys are shared
//! copy-on-write, for example between a registry and its file, so copying a subtree is cheap
//! regardless of its size.

use super::path::{KeyPath, cmp_names};
use super::security::SecurityDescriptor;
use super::value::Value;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use winstorm_base::Digest;

/// A registry key: its values, its subkeys and its own security descriptor, if any.
///
/// Equality compares content and is case-sensitive for names.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct RegKey {
    values: Vec<(Box<str>, Value)>,
    keys: Vec<(Box<str>, Arc<RegKey>)>,
    security: Option<Box<SecurityDescriptor>>,
    cached_len: CachedLen,
}

/// The cached encoded length of a key's subtree, or 0 if not yet computed. Ignored in comparisons.
#[derive(Default, Debug)]
struct CachedLen(AtomicU64);

impl Clone for CachedLen {
    fn clone(&self) -> CachedLen {
        CachedLen(AtomicU64::new(self.0.load(Ordering::Relaxed)))
    }
}

impl PartialEq for CachedLen {
    fn eq(&self, _: &CachedLen) -> bool {
        true
    }
}

impl Eq for CachedLen {}

impl RegKey {
    /// Returns the values, sorted by name.
    pub fn values(&self) -> impl DoubleEndedIterator<Item = (&str, &Value)> + ExactSizeIterator {
        self.values.iter().map(|(name, value)| (&**name, value))
    }

    /// Returns the subkeys, sorted by name.
    pub fn keys(&self) -> impl DoubleEndedIterator<Item = (&str, &RegKey)> + ExactSizeIterator {
        self.keys.iter().map(|(name, key)| (&**name, &**key))
    }

    /// Returns the value called `name`. The empty name refers to the default value.
    pub fn value(&self, name: &str) -> Option<&Value> {
        self.search_values(name).ok().map(|at| &self.values[at].1)
    }

    /// Returns the direct subkey called `name`.
    pub fn key(&self, name: &str) -> Option<&RegKey> {
        self.search_keys(name).ok().map(|at| &*self.keys[at].1)
    }

    /// Returns a shared reference to the direct subkey called `name`.
    pub(super) fn shared_key(&self, name: &str) -> Option<Arc<RegKey>> {
        self.search_keys(name).ok().map(|at| Arc::clone(&self.keys[at].1))
    }

    /// Returns the cached encoded length of this key's subtree, calling `compute` to compute the
    /// length if necessary.
    ///
    /// The result stays cached until the key changes. `compute` must not return 0, which marks an
    /// empty cache.
    pub(super) fn cached_len_with(&self, compute: impl FnOnce(&RegKey) -> u64) -> u64 {
        match self.cached_len.0.load(Ordering::Relaxed) {
            0 => {
                let found = compute(self);
                self.cached_len.0.store(found, Ordering::Relaxed);
                found
            }
            known => known,
        }
    }

    /// Returns the descendant at `path`, relative to this key.
    pub fn descend(&self, path: &KeyPath) -> Option<&RegKey> {
        path.names().try_fold(self, |key, name| key.key(name))
    }

    /// Returns the key's own security descriptor, if it has one.
    pub fn security(&self) -> Option<&SecurityDescriptor> {
        self.security.as_deref()
    }

    /// Returns the number of keys in the subtree, including this one.
    pub fn count(&self) -> usize {
        1 + self.keys.iter().map(|(_, key)| key.count()).sum::<usize>()
    }

    /// Returns the depth of the deepest descendant, or 0 if there are no subkeys.
    pub(super) fn depth_below(&self) -> usize {
        self.keys.iter().map(|(_, key)| 1 + key.depth_below()).max().unwrap_or(0)
    }

    /// Returns a digest of the whole subtree, including the case of names. Equal keys have equal
    /// digests.
    pub fn digest(&self) -> u64 {
        let mut digest = Digest::default();
        self.fold_into(&mut digest);
        digest.value()
    }

    fn fold_into(&self, digest: &mut Digest) {
        digest.fold(self.security().map_or(0, |security| 1 + security.grants().len() as u64));
        for (account, rights) in self.security.iter().flat_map(|security| security.grants()) {
            digest.fold_bytes(account.as_bytes());
            digest.fold(u64::from(rights.bits()));
        }
        digest.fold(self.values.len() as u64);
        for (name, value) in &self.values {
            digest.fold_bytes(name.as_bytes());
            digest.fold(u64::from(value.kind()));
            digest.fold_bytes(&value.data());
        }
        digest.fold(self.keys.len() as u64);
        for (name, key) in &self.keys {
            digest.fold_bytes(name.as_bytes());
            key.fold_into(digest);
        }
    }

    fn search_values(&self, name: &str) -> Result<usize, usize> {
        self.values.binary_search_by(|(other, _)| cmp_names(other, name))
    }

    fn search_keys(&self, name: &str) -> Result<usize, usize> {
        self.keys.binary_search_by(|(other, _)| cmp_names(other, name))
    }

    pub(super) fn descend_mut(&mut self, path: &KeyPath) -> Option<&mut RegKey> {
        path.names().try_fold(self, |key, name| {
            let at = key.search_keys(name).ok()?;
            key.cached_len = CachedLen::default();
            Some(Arc::make_mut(&mut key.keys[at].1))
        })
    }

    /// Returns the subkey called `name`, creating the subkey if necessary. The accompanying flag is
    /// `true` if the subkey already existed.
    pub(super) fn key_or_new(&mut self, name: &str) -> (&mut RegKey, bool) {
        self.cached_len = CachedLen::default();
        let place = self.search_keys(name);
        let at = place.unwrap_or_else(|at| {
            self.keys.insert(at, (name.into(), Arc::default()));
            at
        });
        (Arc::make_mut(&mut self.keys[at].1), place.is_ok())
    }

    /// Inserts or replaces the subkey called `name`. If the subkey exists with different
    /// capitalisation, the existing spelling is kept.
    pub(super) fn put_key(&mut self, name: &str, key: impl Into<Arc<RegKey>>) {
        self.cached_len = CachedLen::default();
        match self.search_keys(name) {
            Ok(at) => self.keys[at].1 = key.into(),
            Err(at) => self.keys.insert(at, (name.into(), key.into())),
        }
    }

    /// Removes a subkey. Returns `true` if it existed.
    pub(super) fn take_key(&mut self, name: &str) -> bool {
        self.cached_len = CachedLen::default();
        self.search_keys(name).map(|at| self.keys.remove(at)).is_ok()
    }

    /// Sets the value called `name`. Returns `true` if the value is new or its data changed.
    ///
    /// If the value exists with different capitalisation, the existing spelling is kept.
    pub(super) fn put_value(&mut self, name: &str, value: Value) -> bool {
        self.cached_len = CachedLen::default();
        match self.search_values(name) {
            Ok(at) if self.values[at].1 == value => return false,
            Ok(at) => self.values[at].1 = value,
            Err(at) => self.values.insert(at, (name.into(), value)),
        }
        true
    }

    pub(super) fn take_value(&mut self, name: &str) -> Option<Value> {
        self.cached_len = CachedLen::default();
        self.search_values(name).ok().map(|at| self.values.remove(at).1)
    }

    pub(super) fn set_security(&mut self, security: Option<SecurityDescriptor>) {
        self.cached_len = CachedLen::default();
        self.security = security.map(Box::new);
    }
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
