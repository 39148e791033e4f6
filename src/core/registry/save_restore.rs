//! Saving and restoring subtrees, the basis of registry checkpoints.
//!
//! A save captures a whole subtree with its security descriptors. A restore replaces the key's
//! values, descriptor and subkeys, and does not signal watches. A restore fails while another
//! process has a key in the subtree open (Q316772), and both operations fail if the account lacks
//! the required rights (Q192493).

use super::error::RegistryError;
use super::format::{self, Checks, HiveState, LoadOutcome};
use super::hive::HiveFile;
use super::key::RegKey;
use super::path::{DEPTH_MAX, KeyPath, PathError};
use super::security::{Rights, SecurityDescriptor};
use super::tree::Registry;

/// The number of bytes that a hive may leak before it is marked as corrupt.
///
/// A hive leaks storage when a saved key is restored over a key whose name has a different length
/// (Q189061). The article gives no figure; this value is winstorm's own.
pub const STORAGE_LOST_MAX: u64 = 1 << 20;

/// The process and account that perform a save or restore.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct Caller<'a> {
    /// The calling process, whose own open handles do not block a restore.
    pub process: &'a str,
    /// The account whose rights are checked.
    pub account: &'a str,
}

/// Options for [`Registry::restore`].
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct RestoreOptions<'a> {
    pub caller: Caller<'a>,
    /// How strictly the saved bytes are validated.
    pub checks: Checks,
    /// The number of bytes that a hive may leak before it is marked as corrupt, or `None` if
    /// restores do not leak.
    ///
    /// The leak is a bug in NT 4.0 before SP4 (Q189061). Storage leaks when the name of the target
    /// key differs in length from the name of the saved key.
    pub storage_lost_max: Option<u64>,
}

impl<'a> RestoreOptions<'a> {
    /// Creates options with all checks enabled and none of the documented bugs.
    pub const fn new(caller: Caller<'a>) -> RestoreOptions<'a> {
        RestoreOptions { caller, checks: Checks::All, storage_lost_max: None }
    }
}

impl Registry {
    /// Serialises the subtree at `path`.
    ///
    /// # Errors
    ///
    /// Fails if `path` is the root or does not exist, the account lacks `Rights::READ` on any key
    /// in the subtree, the hive is corrupt, or the subtree is too large.
    pub fn save(&self, path: &KeyPath, caller: Caller<'_>) -> Result<Vec<u8>, RegistryError> {
        Ok(self.save_file(path, caller)?.bytes())
    }

    /// Returns a snapshot of the subtree at `path`, which shares its keys with the registry.
    ///
    /// # Errors
    ///
    /// Fails in the same cases as [`Registry::save`].
    pub fn save_file(&self, path: &KeyPath, caller: Caller<'_>) -> Result<HiveFile, RegistryError> {
        if path.is_root() {
            return Err(RegistryError::RootIsFixed);
        }
        let key = self.root.shared(path).ok_or_else(|| RegistryError::KeyNotFound(path.clone()))?;
        self.check_rights(path, caller, Rights::READ)?;
        self.hives.check_not_corrupt(path)?;
        Ok(HiveFile::new(path.name(), key.clone(), HiveState::default())?)
    }

    /// Replaces the subtree at `path` with saved bytes, regardless of the saved key's name. Creates
    /// the key if it is missing.
    ///
    /// # Errors
    ///
    /// Fails if `path` is the root, the account lacks [`Rights::WRITE`] on any replaced key,
    /// another process has a key in the subtree open, the hive is or becomes corrupt, or the saved
    /// data is invalid or nested too deeply.
    pub fn restore(
        &mut self,
        path: &KeyPath,
        bytes: &[u8],
        options: &RestoreOptions<'_>,
    ) -> Result<LoadOutcome, RegistryError> {
        if path.is_root() {
            return Err(RegistryError::RootIsFixed);
        }
        self.check_rights(path, options.caller, Rights::WRITE)?;
        self.check_no_open_handles(path, Some(options.caller.process))?;
        self.hives.check_not_corrupt(path)?;
        let image = format::decode(bytes, options.checks)?;
        check_depth(path, &image.key)?;
        let other_length = image.name.chars().count() != path.name().chars().count();
        if let Some(max) = options.storage_lost_max
            && other_length
        {
            let lost = (bytes.len() - format::HEADER_LEN) as u64;
            self.hives.lose_storage(path, lost, max)?;
        }
        let (target, _) = self.create_missing(path);
        if *target != image.key {
            *target = image.key;
            self.hives.touch(path);
        }
        self.invalidate_handles(path);
        Ok(LoadOutcome { complete: image.complete })
    }

    /// Checks that `caller` has `rights` on the key at `path` and on all its descendants.
    fn check_rights(
        &self,
        path: &KeyPath,
        caller: Caller,
        rights: Rights,
    ) -> Result<(), RegistryError> {
        let may = |security: &SecurityDescriptor| security.allows(caller.account, rights);
        let denied = if self.allows(path, caller.account, rights) {
            self.key(path).and_then(|key| first_denied_key(key, &|| path.clone(), &may))
        } else {
            Some(path.clone())
        };
        let error = |path| RegistryError::AccessDenied { path, account: caller.account.into() };
        denied.map_or(Ok(()), |path| Err(error(path)))
    }
}

/// Returns the path of the first descendant of `key` that denies access.
///
/// A key denies access if it has its own security descriptor and `may` returns `false` for that
/// descriptor. `path` supplies the path of `key` on demand.
fn first_denied_key(
    key: &RegKey,
    path: &dyn Fn() -> KeyPath,
    may: &impl Fn(&SecurityDescriptor) -> bool,
) -> Option<KeyPath> {
    if key.descriptors_below() == 0 {
        return None;
    }
    key.keys().find_map(|(name, key)| {
        if key.security().is_some_and(|security| !may(security)) {
            return Some(path().child(name));
        }
        // Build the path lazily, only for the key that denies access.
        first_denied_key(key, &|| path().child(name), may)
    })
}

/// Checks that placing `key` at `path` does not exceed the depth limit.
pub(super) fn check_depth(path: &KeyPath, key: &RegKey) -> Result<(), PathError> {
    let actual = path.depth() + key.depth_below();
    if actual > DEPTH_MAX { Err(PathError::TooDeep { actual }) } else { Ok(()) }
}
