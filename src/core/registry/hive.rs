//! Hives: the parts of a registry that are each stored in their own file.
//!
//! A hive is a direct subkey of HKEY_LOCAL_MACHINE (`System`, `Software`, `Cluster`) and its
//! subtree. A change marks the hive dirty. The simulator writes the result of [`Registry::flush`]
//! some time after the first change, and loads the bytes on disk when the host boots. Unflushed
//! changes are lost in a crash. Keys outside all hives are never written.

use super::error::RegistryError;
use super::format::{self, Checks, HiveImage, HiveState, ImageError, LoadOutcome};
use super::key::RegKey;
use super::path::{KeyPath, names_equal};
use super::save_restore::check_depth;
use super::tree::Registry;
use std::sync::Arc;
use winstorm_base::SimDuration;

/// The delay from the first change until Windows automatically flushes a dirty hive.
pub const LAZY_FLUSH: SimDuration = SimDuration::from_secs(5);
/// The maximum number of hives in a registry. The limit is higher than the number of hives on any
/// real host of the simulated era.
const HIVES_MAX: usize = 32;

/// The identifier of a mounted hive.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct HiveId(u8);

/// A snapshot of a hive's file or of a saved key, which is serialised only when its bytes are read.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct HiveFile {
    name: Box<str>,
    key: Arc<RegKey>,
    state: HiveState,
}

impl HiveFile {
    /// Returns the length of the file in bytes.
    #[expect(clippy::len_without_is_empty, reason = "the header is always there")]
    pub fn len(&self) -> u64 {
        format::encoded_len(&self.name, &self.key)
    }

    /// Serialises the file to the bytes that [`Registry::flush`] or [`Registry::save`] would have
    /// returned when the snapshot was taken.
    pub fn bytes(&self) -> Vec<u8> {
        format::encode(&self.name, &self.key, self.state)
            .expect("the size was checked when the snapshot was taken")
    }

    /// Returns a registry that has only the saved key, directly below its root, and no hives.
    pub fn to_registry(&self) -> Registry {
        let mut registry = Registry::new();
        registry.root.put_key(&self.name, Arc::clone(&self.key));
        registry
    }

    pub(super) fn new(name: &str, key: Arc<RegKey>, state: HiveState) -> Result<Self, ImageError> {
        let file = HiveFile { name: name.into(), key, state };
        u32::try_from(file.len()).map_err(|_| ImageError::TooLarge)?;
        Ok(file)
    }
}

#[derive(Clone, PartialEq, Eq, Debug)]
struct Hive {
    path: KeyPath,
    mounted: bool,
    dirty: bool,
    state: HiveState,
}

/// The hives of a registry. An unloaded hive keeps its index in case it is mounted again.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(super) struct Hives {
    all: Vec<Hive>,
    /// The hives that have become dirty since the last call to `Registry::take_dirtied`.
    dirtied: Vec<HiveId>,
}

impl Hives {
    fn index_of(&self, path: &KeyPath) -> Option<usize> {
        self.all.iter().position(|hive| hive.mounted && path.is_within(&hive.path))
    }

    fn index_of_name(&self, name: &str) -> Option<usize> {
        self.all.iter().position(|hive| hive.mounted && names_equal(hive.path.as_str(), name))
    }

    /// Marks the hive that contains `path` as dirty.
    pub(super) fn touch(&mut self, path: &KeyPath) {
        if let Some(at) = self.index_of(path) {
            self.mark_dirty(at);
        }
    }

    fn mark_dirty(&mut self, at: usize) {
        if !self.all[at].dirty {
            self.all[at].dirty = true;
            self.dirtied.retain(|id| usize::from(id.0) != at);
            self.dirtied.push(HiveId(at as u8));
        }
    }

    fn mark_clean(&mut self, id: HiveId) -> &mut Hive {
        self.dirtied.retain(|other| *other != id);
        let hive = &mut self.all[usize::from(id.0)];
        hive.dirty = false;
        hive
    }

    fn get(&self, id: HiveId) -> Result<&Hive, RegistryError> {
        let hive = self.all.get(usize::from(id.0)).filter(|hive| hive.mounted);
        hive.ok_or_else(|| RegistryError::NoSuchHive(format!("#{}", id.0)))
    }

    /// Returns an error if `path` is in a hive that is marked as corrupt.
    pub(super) fn check_not_corrupt(&self, path: &KeyPath) -> Result<(), RegistryError> {
        let corrupt = self.index_of(path).map(|at| &self.all[at]).filter(|hive| hive.state.corrupt);
        corrupt.map_or(Ok(()), |hive| Err(RegistryError::HiveCorrupt(hive.path.to_string())))
    }

    /// Records that a restore leaked `bytes` of storage in the hive that contains `path` (Q189061).
    ///
    /// If the hive has now leaked more than `max` bytes in total, the hive is marked as corrupt and
    /// an error is returned. The mark survives a reload.
    pub(super) fn lose_storage(
        &mut self,
        path: &KeyPath,
        bytes: u64,
        max: u64,
    ) -> Result<(), RegistryError> {
        let Some(at) = self.index_of(path) else { return Ok(()) };
        self.mark_dirty(at);
        let hive = &mut self.all[at];
        hive.state.lost = hive.state.lost.saturating_add(bytes);
        hive.state.corrupt |= hive.state.lost > max;
        self.check_not_corrupt(path)
    }
}

impl Registry {
    /// Creates a registry with empty, clean `System` and `Software` hives.
    pub fn with_hives() -> Registry {
        let mut registry = Registry::new();
        for name in ["System", "Software"] {
            registry.mount(name).expect("an empty registry can mount any valid name");
        }
        registry
    }

    /// Mounts a hive as the top-level key `name`.
    ///
    /// If that key already exists, its contents become part of the hive, and the hive is marked
    /// dirty.
    ///
    /// # Errors
    ///
    /// Fails if `name` is not a single valid key name, the hive is already mounted, or there are
    /// too many hives.
    pub fn mount(&mut self, name: &str) -> Result<HiveId, RegistryError> {
        let path = KeyPath::parse(name)?;
        let known = self.hives.all.iter().position(|hive| hive.path == path);
        let at = known.unwrap_or(self.hives.all.len());
        if path.depth() != 1 || self.hive(name).is_some() || at >= HIVES_MAX {
            return Err(RegistryError::CannotMount(name.to_string()));
        }
        let is_new = self.create_missing(&path).1 > 0;
        let hive = Hive { path, mounted: true, dirty: false, state: HiveState::default() };
        match self.hives.all.get_mut(at) {
            Some(place) => *place = hive,
            None => self.hives.all.push(hive),
        }
        if !is_new {
            self.hives.mark_dirty(at);
        }
        Ok(HiveId(at as u8))
    }

    /// Returns the hive mounted under `name`, if any.
    pub fn hive(&self, name: &str) -> Option<HiveId> {
        self.hives.index_of_name(name).map(|at| HiveId(at as u8))
    }

    /// Returns the names of the keys directly below the root that are not mounted as hives.
    pub fn unmounted_keys(&self) -> Vec<&str> {
        let mut names = Vec::new();
        self.root.keys().for_each(|(name, _)| {
            // This runs after every change, and most keys are spelled like their hives.
            let is_hive = |hive: &Hive| hive.mounted && hive.path.as_str() == name;
            if !self.hives.all.iter().any(is_hive) && self.hive(name).is_none() {
                names.push(name);
            }
        });
        names
    }

    /// Returns the mounted hives in the order in which they were first mounted.
    pub fn mounted(&self) -> impl Iterator<Item = HiveId> {
        let all = self.hives.all.iter().enumerate();
        all.filter(|(_, hive)| hive.mounted).map(|(at, _)| HiveId(at as u8))
    }

    /// Returns the path at which a hive is mounted.
    ///
    /// # Errors
    ///
    /// Returns [`RegistryError::NoSuchHive`] if the hive is not mounted.
    pub fn mount_point(&self, id: HiveId) -> Result<&KeyPath, RegistryError> {
        self.hives.get(id).map(|hive| &hive.path)
    }

    /// Returns `true` if the hive has unflushed changes.
    pub fn is_dirty(&self, id: HiveId) -> bool {
        self.hives.get(id).is_ok_and(|hive| hive.dirty)
    }

    /// Returns the hives that have become dirty since the last call. The caller should write each
    /// of these hives to disk after a delay of [`LAZY_FLUSH`].
    pub fn take_dirtied(&mut self) -> Vec<HiveId> {
        std::mem::take(&mut self.hives.dirtied)
    }

    /// Returns `true` if [`Registry::take_dirtied`] would return any hives.
    pub fn has_dirtied(&self) -> bool {
        !self.hives.dirtied.is_empty()
    }

    /// Returns the bytes of the hive's file and marks the hive clean.
    ///
    /// # Errors
    ///
    /// Fails if the hive is not mounted or is too large to be saved.
    pub fn flush(&mut self, id: HiveId) -> Result<Vec<u8>, RegistryError> {
        Ok(self.flush_file(id)?.bytes())
    }

    /// Returns a snapshot of the hive's file and marks the hive clean.
    ///
    /// The snapshot shares unchanged keys with the registry, so the cost is proportional to the
    /// changes since the last flush.
    ///
    /// # Errors
    ///
    /// Fails if the hive is not mounted or is too large to be saved.
    pub fn flush_file(&mut self, id: HiveId) -> Result<HiveFile, RegistryError> {
        let file = self.snapshot(id)?;
        self.hives.mark_clean(id);
        Ok(file)
    }

    fn snapshot(&self, id: HiveId) -> Result<HiveFile, RegistryError> {
        let hive = self.hives.get(id)?;
        // A program may have deleted the hive's top key, which leaves the hive empty.
        let key = self.root.shared(&hive.path).cloned().unwrap_or_default();
        Ok(HiveFile::new(hive.path.as_str(), key, hive.state)?)
    }

    /// Replaces a hive with a snapshot, as [`Registry::load`] does with serialised bytes.
    ///
    /// # Errors
    ///
    /// Fails if the hive is not mounted, a handle is open inside it, or the snapshot is marked as
    /// corrupt.
    pub fn load_file(&mut self, id: HiveId, file: &HiveFile) -> Result<(), RegistryError> {
        let path = self.path_if_unused(id)?;
        if file.state.corrupt {
            return Err(RegistryError::HiveCorrupt(path.to_string()));
        }
        self.root.put_key(path.as_str(), Arc::clone(&file.key));
        self.hives.mark_clean(id).state = file.state;
        Ok(())
    }

    /// Returns the path of a mounted hive, or an error if any process has a key open in the hive.
    fn path_if_unused(&self, id: HiveId) -> Result<KeyPath, RegistryError> {
        let path = self.mount_point(id)?;
        self.check_no_open_handles(path, None).map(|()| path.clone())
    }

    /// Returns the bytes of the hive's file without marking the hive clean.
    ///
    /// # Errors
    ///
    /// Fails if the hive is not mounted or is too large to be saved.
    #[cfg(test)]
    pub(crate) fn image(&self, id: HiveId) -> Result<Vec<u8>, RegistryError> {
        Ok(self.snapshot(id)?.bytes())
    }

    /// Marks a hive dirty again after its bytes failed to reach the disk.
    ///
    /// # Errors
    ///
    /// Returns [`RegistryError::NoSuchHive`] if the hive is not mounted.
    pub fn mark_dirty(&mut self, id: HiveId) -> Result<(), RegistryError> {
        self.hives.get(id)?;
        self.hives.mark_dirty(usize::from(id.0));
        Ok(())
    }

    /// Replaces a hive with the contents of its file and marks it clean. Watches are not signalled.
    ///
    /// # Errors
    ///
    /// Fails if the hive is not mounted, any process has a handle open inside it, or the file is
    /// invalid, marked as corrupt or nested too deeply.
    pub fn load(
        &mut self,
        id: HiveId,
        bytes: &[u8],
        checks: Checks,
    ) -> Result<LoadOutcome, RegistryError> {
        let path = self.path_if_unused(id)?;
        let HiveImage { name, key, hive: state, complete } = format::decode(bytes, checks)?;
        check_depth(&path, &key)?;
        self.load_file(id, &HiveFile { name, key: key.into(), state })?;
        Ok(LoadOutcome { complete })
    }

    /// Removes a hive and its keys from the registry, discarding unflushed changes.
    ///
    /// # Errors
    ///
    /// Fails if the hive is not mounted or any process has a handle open inside it.
    pub fn unload(&mut self, id: HiveId) -> Result<(), RegistryError> {
        let path = self.path_if_unused(id)?;
        self.root.take_key(path.as_str());
        self.hives.mark_clean(id).mounted = false;
        self.invalidate_handles(&path);
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Value;
    use crate::name_map::Sum;
    use crate::tests::path;

    /// Checks that a flush does not serialize unchanged keys again. Otherwise, every update of a
    /// counter could rewrite 30 MB of imported keys in the same hive.
    #[test]
    fn a_flush_shares_all_that_did_not_change() {
        let mut registry = Registry::with_hives();
        for n in 0..2000 {
            let key = path(&format!(r"Software\Classes\{n}"));
            registry.set(&key, "a", Value::Dword(n)).expect("set");
        }
        let id = registry.hive("Software").expect("it is mounted");
        let mut last = registry.flush_file(id).expect("a file");
        for count in 0..3 {
            registry.set(&path(r"Software\App"), "count", Value::Dword(count)).expect("set");
            let file = registry.flush_file(id).expect("a file");
            let classes =
                |file: &HiveFile| file.key.shared(&path("Classes")).cloned().expect("it is there");
            assert!(Arc::ptr_eq(&classes(&last), &classes(&file)));
            assert_ne!(last, file);
            // Only the lengths on the path to the change are recomputed.
            classes(&file).keys.sum(Sum::EncodedLen, |_, _| panic!("its length is known"));
            last = file;
        }
        assert_eq!(last.len(), last.bytes().len() as u64);
        assert_eq!(last.bytes(), registry.image(id).expect("bytes"));
        let mut other = Registry::with_hives();
        let other_id = other.hive("Software").expect("it is mounted");
        other.load_file(other_id, &last).expect("loaded");
        assert_eq!(other.key(&path("Software")), registry.key(&path("Software")));
    }

    #[test]
    fn the_length_of_a_file_follows_every_change() {
        let key = path(r"Software\App\Deep");
        let mut registry = Registry::with_hives();
        let id = registry.hive("Software").expect("it is mounted");
        let check_len = |registry: &mut Registry| {
            let file = registry.flush_file(id).expect("a file");
            assert_eq!(file.len(), file.bytes().len() as u64);
        };
        check_len(&mut registry);
        registry.set(&key, "text", Value::sz("äöü")).expect("set");
        check_len(&mut registry);
        registry.set(&key, "text", Value::multi_sz(["a", "bc"])).expect("set");
        check_len(&mut registry);
        let all = crate::SecurityDescriptor::from_grants([("SYSTEM", crate::Rights::READ)]);
        registry.set_security(&key, Some(all)).expect("set");
        check_len(&mut registry);
        registry.delete_value(&key, "text").expect("deleted");
        check_len(&mut registry);
        registry.delete_tree(&key).expect("deleted");
        check_len(&mut registry);
    }
}
