//! The database on disk: commits, backups, restores and copies.

#[cfg(unix)]
pub(crate) mod backups;
#[cfg(unix)]
pub(crate) mod commit;
pub(crate) mod copy;
#[cfg(unix)]
pub(crate) mod disk;
pub(crate) mod restore;
#[cfg(unix)]
pub(crate) mod static_files;
pub(crate) mod store_file;
