//! The error type of registry operations.

use super::format::ImageError;
use super::ids::{HandleId, WatchId};
use super::path::{KeyPath, PathError};
use super::value::ValueError;
use thiserror::Error;

/// An error from a registry operation. The tree is unchanged after any error.
#[derive(Clone, PartialEq, Eq, Debug, Error)]
pub enum RegistryError {
    /// The key path is malformed.
    #[error(transparent)]
    Path(#[from] PathError),
    /// The key does not exist (ERROR_FILE_NOT_FOUND).
    #[error("key `{0}` does not exist")]
    KeyNotFound(KeyPath),
    /// The value does not exist (ERROR_FILE_NOT_FOUND).
    #[error("key `{path}` has no value `{name}`")]
    ValueNotFound { path: KeyPath, name: String },
    /// The operation is not allowed on the root key, HKEY_LOCAL_MACHINE. The root cannot hold
    /// values or a security descriptor, and cannot be deleted, saved or restored.
    #[error("HKEY_LOCAL_MACHINE itself cannot be changed")]
    RootIsFixed,
    /// A value's name or data is invalid.
    #[error("value `{name}` of key `{path}`: {error}")]
    Value { path: KeyPath, name: String, error: ValueError },
    /// A security descriptor has too many entries or an invalid account name.
    #[error("the security descriptor of key `{0}` has too many entries or an invalid account name")]
    BadSecurity(KeyPath),
    /// The account lacks rights (ERROR_ACCESS_DENIED, Q192493).
    #[error("`{account}` is denied access to key `{path}`")]
    AccessDenied {
        /// The key that denied access, which may be a descendant of the requested key.
        path: KeyPath,
        account: String,
    },
    /// Another process has a key of the subtree open (Q316772).
    #[error("key `{path}` is held open by `{process}`")]
    HandleOpen {
        /// The path of the key that the other process has open.
        path: KeyPath,
        /// The process that holds the handle.
        process: String,
    },
    /// The handle was closed, or never opened.
    #[error("handle {} is not open", .0.0)]
    NoSuchHandle(HandleId),
    /// The key was deleted while the handle was open (ERROR_KEY_DELETED).
    #[error("key `{0}` was deleted while it was open")]
    KeyDeleted(KeyPath),
    /// The watch was removed, or never existed.
    #[error("watch {} does not exist", .0.0)]
    NoSuchWatch(WatchId),
    /// The specified hive is not mounted.
    #[error("hive `{0}` is not mounted")]
    NoSuchHive(String),
    /// A hive is already mounted under this name, or too many hives are mounted.
    #[error("hive `{0}` cannot be mounted: it is already mounted, or too many hives are mounted")]
    CannotMount(String),
    /// The hive is marked as corrupt (Q189061).
    #[error("hive `{0}` is corrupt")]
    HiveCorrupt(String),
    /// A saved key or hive file is invalid.
    #[error(transparent)]
    Image(#[from] ImageError),
}
