//! The `Registry` type: reading, writing, enumerating, watching and open handles.
//!
//! Every change passes through this module, which signals watches and marks hives dirty. When no
//! watch exists, the only overhead is a check of an empty table.

use super::error::RegistryError;
use super::hive::Hives;
use super::ids::{HandleId, WatchId};
use super::key::RegKey;
use super::path::KeyPath;
use super::security::{Rights, SecurityDescriptor};
use super::value::{Value, check_value_name};
use super::watch::{WatchFilter, Watches};
use winstorm_base::{SortedMap, SortedSet};

#[derive(Clone, PartialEq, Eq, Debug)]
struct Handle {
    path: KeyPath,
    process: Box<str>,
    /// Whether the handle's key has been deleted. Such a handle cannot be used, and no longer
    /// prevents a restore or the loading or unloading of a hive.
    deleted: bool,
}

/// A host's registry: the tree under HKEY_LOCAL_MACHINE, with its watches and handles.
///
/// Equality includes the watches and handles. To compare only the trees, use [`Registry::key`] or
/// [`Registry::digest`].
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Registry {
    pub(super) root: RegKey,
    pub(super) hives: Hives,
    watches: Watches,
    handles: SortedMap<HandleId, Handle>,
    handles_by_path: SortedSet<(KeyPath, HandleId)>,
    handles_by_process: SortedSet<(Box<str>, HandleId)>,
    last_handle: u64,
}

impl Registry {
    /// Creates an empty registry. No hives are mounted, so nothing written to the registry is
    /// persisted.
    pub fn new() -> Registry {
        Registry::default()
    }

    /// Returns HKEY_LOCAL_MACHINE, the key that all paths are relative to.
    #[inline]
    pub fn root(&self) -> &RegKey {
        &self.root
    }

    /// Returns the key at `path`, if it exists.
    pub fn key(&self, path: &KeyPath) -> Option<&RegKey> {
        self.root.descend(path)
    }

    /// Returns the key at `path`, or a `KeyNotFound` error.
    pub(super) fn existing(&self, path: &KeyPath) -> Result<&RegKey, RegistryError> {
        self.key(path).ok_or_else(|| RegistryError::KeyNotFound(path.clone()))
    }

    /// Returns `true` if a key exists at `path`.
    pub fn exists(&self, path: &KeyPath) -> bool {
        self.key(path).is_some()
    }

    /// Returns the value called `name` in the key at `path`. The empty name refers to the default
    /// value.
    pub fn get(&self, path: &KeyPath, name: &str) -> Option<&Value> {
        self.key(path)?.value(name)
    }

    /// Returns the digest of the subtree at `path`, excluding the key's own name. A missing key has
    /// the digest of an empty key.
    pub fn digest(&self, path: &KeyPath) -> u64 {
        self.key(path).map_or_else(|| RegKey::default().digest(), RegKey::digest)
    }

    /// Creates the key at `path` and any missing ancestors. Returns `true` if the key is new.
    ///
    /// # Errors
    ///
    /// Currently never fails.
    pub fn create(&mut self, path: &KeyPath) -> Result<bool, RegistryError> {
        let (_, missing) = self.create_missing(path);
        self.report_created(path, missing);
        Ok(missing > 0)
    }

    /// Creates the missing keys along `path`. Returns the key at `path` and the number of new keys.
    pub(super) fn create_missing(&mut self, path: &KeyPath) -> (&mut RegKey, usize) {
        path.names().fold((&mut self.root, 0), |(key, missing), name| {
            let (below, was_there) = key.key_or_new(name);
            (below, missing + usize::from(!was_there))
        })
    }

    /// Informs the hive and the watches that the last `created` keys of `path` are new.
    fn report_created(&mut self, path: &KeyPath, created: usize) {
        if created == 0 {
            return;
        }
        self.hives.touch(path);
        if !self.watches.is_empty() {
            for parent in std::iter::successors(path.parent(), KeyPath::parent).take(created) {
                self.watches.changed(&parent, WatchFilter::NAME);
            }
        }
    }

    /// Sets a value, creating its key if necessary, like RegCreateKeyEx followed by RegSetValueEx.
    ///
    /// Watches are signalled even if the value is unchanged, but the hive becomes dirty only if
    /// something changed.
    ///
    /// # Errors
    ///
    /// Fails if `path` is the root, or if the value's name or data is invalid.
    pub fn set(&mut self, path: &KeyPath, name: &str, value: Value) -> Result<(), RegistryError> {
        Registry::check_set(path, name, &value)?;
        let (key, created) = self.create_missing(path);
        let is_changed = key.put_value(name, value.canonical());
        self.report_created(path, created);
        if is_changed {
            self.hives.touch(path);
        }
        self.watches.changed(path, WatchFilter::VALUE);
        Ok(())
    }

    /// Checks the arguments of [`Registry::set`], whose success does not depend on the registry.
    ///
    /// # Errors
    ///
    /// Returns the error that [`Registry::set`] would return.
    pub fn check_set(path: &KeyPath, name: &str, value: &Value) -> Result<(), RegistryError> {
        if path.is_root() {
            return Err(RegistryError::RootIsFixed);
        }
        let invalid = |error| RegistryError::Value { path: path.clone(), name: name.into(), error };
        check_value_name(name).and_then(|()| value.check()).map_err(invalid)
    }

    fn key_mut(&mut self, path: &KeyPath) -> Result<&mut RegKey, RegistryError> {
        self.root.descend_mut(path).ok_or_else(|| RegistryError::KeyNotFound(path.clone()))
    }

    /// Deletes a value and returns its data.
    ///
    /// # Errors
    ///
    /// Fails if the key or the value does not exist.
    pub fn delete_value(&mut self, path: &KeyPath, name: &str) -> Result<Value, RegistryError> {
        let missing = || RegistryError::ValueNotFound { path: path.clone(), name: name.into() };
        let value = self.key_mut(path)?.values.remove(name).ok_or_else(missing)?;
        self.hives.touch(path);
        self.watches.changed(path, WatchFilter::VALUE);
        Ok(value)
    }

    /// Deletes a key and its subtree, invalidating the handles and signalling the watches inside
    /// it.
    ///
    /// # Errors
    ///
    /// Fails if `path` is the root or does not exist.
    pub fn delete_tree(&mut self, path: &KeyPath) -> Result<(), RegistryError> {
        let Some(above) = path.parent() else { return Err(RegistryError::RootIsFixed) };
        let key = self.root.descend_mut(&above);
        if !key.is_some_and(|key| key.take_key(path.name())) {
            return Err(RegistryError::KeyNotFound(path.clone()));
        }
        self.hives.touch(path);
        self.invalidate_handles(path);
        self.watches.deleted(path);
        self.watches.changed(&above, WatchFilter::NAME);
        Ok(())
    }

    /// Returns a key's effective security descriptor, whether its own or inherited. `None` means
    /// that all access is allowed.
    ///
    /// For a key that does not exist, returns the effective descriptor of its deepest existing
    /// ancestor.
    pub fn security(&self, path: &KeyPath) -> Option<&SecurityDescriptor> {
        let mut key = &self.root;
        let mut security = key.security();
        for name in path.names() {
            let Some(below) = key.key(name) else { break };
            key = below;
            security = key.security().or(security);
        }
        security
    }

    /// Sets a key's own security descriptor, or removes it if `security` is `None`.
    ///
    /// # Errors
    ///
    /// Fails if `path` is the root or does not exist, or if the descriptor is invalid.
    pub fn set_security(
        &mut self,
        path: &KeyPath,
        security: Option<SecurityDescriptor>,
    ) -> Result<(), RegistryError> {
        if path.is_root() {
            return Err(RegistryError::RootIsFixed);
        }
        if security.as_ref().is_some_and(|security| !security.is_valid()) {
            return Err(RegistryError::BadSecurity(path.clone()));
        }
        let key = self.key_mut(path)?;
        if key.security() != security.as_ref() {
            key.set_security(security);
            self.hives.touch(path);
        }
        self.watches.changed(path, WatchFilter::SECURITY | WatchFilter::ATTRIBUTES);
        Ok(())
    }

    /// Returns `true` if `account` has `rights` on the key at `path`.
    pub fn allows(&self, path: &KeyPath, account: &str, rights: Rights) -> bool {
        self.security(path).is_none_or(|security| security.allows(account, rights))
    }

    /// Starts watching the key at `path` for changes. The watch is signalled only once, by the
    /// first change that matches `filter`.
    ///
    /// If `subtree` is set, changes to all descendants count. Otherwise only changes to the key
    /// itself count, including the creation or deletion of a direct subkey.
    ///
    /// # Errors
    ///
    /// Fails if the key does not exist.
    pub fn watch(
        &mut self,
        path: &KeyPath,
        subtree: bool,
        filter: WatchFilter,
    ) -> Result<WatchId, RegistryError> {
        self.existing(path)?;
        Ok(self.watches.add(path, subtree, filter))
    }

    /// Removes a watch and any pending signal from it.
    ///
    /// # Errors
    ///
    /// Returns [`RegistryError::NoSuchWatch`] if the watch does not exist.
    pub fn unwatch(&mut self, id: WatchId) -> Result<(), RegistryError> {
        self.watches.remove(id)
    }

    /// Returns `true` if the next matching change would signal the watch.
    pub fn is_armed(&self, id: WatchId) -> bool {
        self.watches.is_armed(id)
    }

    /// Returns `true` if [`Registry::take_signals`] would return any watches.
    #[inline]
    pub fn has_signals(&self) -> bool {
        self.watches.has_signals()
    }

    /// Drains the signalled watches, in the order in which they fired. Each appears once, however
    /// many changes occurred.
    pub fn take_signals(&mut self) -> Vec<WatchId> {
        self.watches.take_signals()
    }

    /// Opens a key on behalf of `process`, which holds it until it closes the handle or exits.
    ///
    /// # Errors
    ///
    /// Fails if the key does not exist.
    pub fn open(&mut self, path: &KeyPath, process: &str) -> Result<HandleId, RegistryError> {
        self.existing(path)?;
        self.last_handle += 1;
        let id = HandleId(self.last_handle);
        let handle = Handle { path: path.clone(), process: process.into(), deleted: false };
        self.handles.insert(id, handle);
        self.handles_by_path.insert((path.clone(), id));
        self.handles_by_process.insert((process.into(), id));
        Ok(id)
    }

    /// Returns the path of the key that a handle refers to.
    ///
    /// # Errors
    ///
    /// Fails if the handle is not open or its key has been deleted.
    #[cfg(test)]
    pub(crate) fn handle_path(&self, id: HandleId) -> Result<&KeyPath, RegistryError> {
        match self.handles.get(&id) {
            None => Err(RegistryError::NoSuchHandle(id)),
            Some(handle) if handle.deleted => Err(RegistryError::KeyDeleted(handle.path.clone())),
            Some(handle) => Ok(&handle.path),
        }
    }

    /// Closes a handle.
    ///
    /// # Errors
    ///
    /// Returns [`RegistryError::NoSuchHandle`] if the handle is not open.
    pub fn close(&mut self, id: HandleId) -> Result<(), RegistryError> {
        let handle = self.handles.remove(&id).ok_or(RegistryError::NoSuchHandle(id))?;
        self.handles_by_path.remove(&(handle.path, id));
        self.handles_by_process.remove(&(handle.process, id));
        Ok(())
    }

    /// Closes all handles of a process that has exited, and returns their number.
    pub fn close_all(&mut self, process: &str) -> usize {
        let following = self.handles_by_process.range((process.into(), HandleId(0))..);
        let ids = Vec::from_iter(following.map_while(|(of, id)| (&**of == process).then_some(*id)));
        for &id in &ids {
            self.close(id).expect("only open handles are indexed");
        }
        ids.len()
    }

    /// Returns the number of open handles.
    #[cfg(test)]
    pub(crate) fn open_count(&self) -> usize {
        self.handles.len()
    }

    /// Returns an error if any process other than `except` has a key open in the subtree at `path`.
    pub(super) fn check_no_open_handles(
        &self,
        path: &KeyPath,
        except: Option<&str>,
    ) -> Result<(), RegistryError> {
        let holds = |id: &HandleId| {
            let handle = &self.handles[id];
            !handle.deleted && Some(&*handle.process) != except
        };
        let Some(first) = self.handles_within(path).into_iter().filter(holds).min() else {
            return Ok(());
        };
        let Handle { path, process, .. } = &self.handles[&first];
        Err(RegistryError::HandleOpen { path: path.clone(), process: process.to_string() })
    }

    /// Invalidates the handles in the subtree at `path` whose keys no longer exist.
    pub(super) fn invalidate_handles(&mut self, path: &KeyPath) {
        for id in self.handles_within(path) {
            let handle = self.handles.get_mut(&id).expect("only open handles are indexed");
            handle.deleted |= self.root.descend(&handle.path).is_none();
        }
    }

    /// Returns the open handles in the subtree at `path`.
    fn handles_within(&self, path: &KeyPath) -> Vec<HandleId> {
        let following = self.handles_by_path.range((path.clone(), HandleId(0))..);
        following.map_while(|(key, id)| key.is_within(path).then_some(*id)).collect()
    }
}
