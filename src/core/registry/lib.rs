//! A host's registry: keys, typed values, change notification, save and restore, hives and `.reg`
//! files.
//!
//! The registry is plain data, with no clock, disk or threads. Callers poll it for signalled
//! watches ([`Registry::take_signals`]) and newly dirty hives ([`Registry::take_dirtied`]). The
//! simulator decides when a hive's bytes reach the disk and what remains after a crash.
//!
//! A failed operation leaves the tree unchanged. Equal trees save to equal bytes. Corrupt bytes and
//! text are reported as errors.
//!
//! Not modelled: symbolic links (`CurrentControlSet` is an ordinary key), volatile keys, key
//! classes and timestamps, and access checks on individual reads and writes.
//!
//! The files at the top level are the registry itself, and use no folder.
//! Each folder uses only those before it:
//!
//! | folder | contents |
//! | --- | --- |
//! | `reg_text` | `.reg` files, as the registry editors read and write them |
//! | `services` | the parameters of services, under their documented names |
//!
//! This crate is internal to winstorm and promises no stability.

mod cached;
mod error;
mod format;
mod hive;
mod ids;
mod key;
mod name_map;
mod path;
mod reg_text;
mod save_restore;
mod security;
pub mod services;
mod tree;
mod value;
mod watch;

pub use error::RegistryError;
pub use format::{Checks, ImageError, LoadOutcome};
pub use hive::{HiveFile, HiveId, LAZY_FLUSH};
pub use ids::{HandleId, WatchId};
pub use key::RegKey;
pub use path::{
    DEPTH_MAX, HKEY_LOCAL_MACHINE, KEY_NAME_MAX, KeyPath, PathError, cmp_names, names_equal,
};
pub use reg_text::{
    ExportError, REG_ERRORS_MAX, REG_LINES_MAX, RegDialect, RegFile, RegParseError,
    RegParseErrorKind, SkippedSections, reg_file_text, without_skipped_sections,
};
pub use save_restore::{Caller, RestoreOptions, STORAGE_LOST_MAX};
pub use security::{ACCOUNT_MAX, EVERYONE, GRANTS_MAX, Rights, SecurityDescriptor};
pub use tree::Registry;
pub use value::{
    REG_BINARY, REG_DWORD, REG_EXPAND_SZ, REG_MULTI_SZ, REG_NONE, REG_QWORD, REG_SZ,
    VALUE_DATA_MAX, VALUE_NAME_MAX, Value, ValueError,
};
pub use watch::WatchFilter;

/// The checksum of this crate's sources, for [`winstorm_base::Build`].
pub const SOURCES: u32 = winstorm_base::source_checksum!();

#[cfg(test)]
mod tests;
