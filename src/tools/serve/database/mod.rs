//! The database on disk: commits, backups, restores, copies and the files of recordings.

#[cfg(unix)]
pub(crate) mod backups;
#[cfg(unix)]
pub(crate) mod commit;
pub(crate) mod copy;
#[cfg(unix)]
pub(crate) mod disk;
#[cfg(unix)]
pub(crate) mod location;
#[cfg(unix)]
pub(crate) mod recordings;
pub(crate) mod restore;
#[cfg(unix)]
pub(crate) mod static_files;
pub(crate) mod store_file;
