//! Implements `--user`, and keeps the server's files private.
//!
//! The server changes its effective user before it touches any file. It returns to root only to
//! bind its ports, and then gives up root permanently. The two steps are separate because
//! `--take-over` writes a database long before the ports can be bound.

use super::options::{LiveOptions, ServeError};
use super::platform::{mode, set_mode};
use crate::database::backups::backup_generations;
use crate::database::store_file::{backup_temp_path, journal_path};
use nix::sys::stat::{Mode, umask};
use nix::unistd::{Uid, User, geteuid, getuid, seteuid, setgid, setgroups, setuid};
use std::fs;
use std::path::{Path, PathBuf};
use winstorm_console::folder_of;

/// The most permissive mode that a file of the server may have.
const FILE_MODE_MAX: u32 = 0o640;

/// Looks up the user that `--user` names, by name or by number.
pub(crate) fn find_user(options: &LiveOptions) -> Result<Option<User>, ServeError> {
    let Some(name) = &options.user else { return Ok(None) };
    let found = match name.parse() {
        Ok(number) => User::from_uid(Uid::from_raw(number)),
        Err(_) => User::from_name(name),
    };
    // Some name service modules, such as winbind's, report an unknown user as an error (getpwnam(3)).
    let found = found.or_else(|error| match error {
        nix::Error::ENOENT | nix::Error::ESRCH => Ok(None),
        _ => Err(error),
    });
    let user = found.map_err(|error| ServeError::System("cannot look up --user", error.into()))?;
    let unknown = || ServeError::Settings(vec![format!("--user {name}: no such user")]);
    user.map(Some).ok_or_else(unknown)
}

/// Makes new files private, drops the supplementary groups, and changes the group and the effective
/// user. [`as_root`] still works afterward.
pub(crate) fn lower(options: &LiveOptions) -> Result<(), ServeError> {
    let private = Mode::S_IWGRP | Mode::S_IRWXO;
    umask(umask(private) | private);
    let Some(user) = find_user(options)? else { return Ok(()) };
    if getuid().is_root() {
        let changed =
            setgroups(&[]).and_then(|()| setgid(user.gid)).and_then(|()| seteuid(user.uid));
        changed.map_err(cannot_switch)
    } else if getuid() == user.uid {
        Ok(())
    } else {
        let why = format!("--user {}: only root can switch to another user", user.name);
        Err(ServeError::Settings(vec![why]))
    }
}

/// Runs `bind` with the privileges that the process had at its start. Call this only between
/// [`lower`] and [`give_up_root`].
pub(crate) fn as_root<T>(bind: impl FnOnce() -> T) -> T {
    let user = geteuid();
    let raised = getuid().is_root() && !user.is_root() && seteuid(getuid()).is_ok();
    let result = bind();
    if raised {
        seteuid(user).expect("root can return to the user that it has already been");
    }
    result
}

/// Makes the change of user by [`lower`] permanent, which also clears all capabilities.
pub(crate) fn give_up_root(options: &LiveOptions) -> Result<(), ServeError> {
    if options.user.is_none() {
        return Ok(());
    }
    let user = geteuid();
    // Only root's `setuid` changes the real and the saved user ID too.
    seteuid(getuid()).and_then(|()| setuid(user)).map_err(cannot_switch)
}

/// Removes excess permissions from the server's existing files, and logs each change.
///
/// Call this only after the database has been opened, so that a mistyped path cannot change the
/// mode of another program's file.
pub(crate) fn restrict_files(options: &LiveOptions) {
    let mut files = vec![options.store.clone(), journal_path(&options.store)];
    files.extend(options.record.clone());
    files.extend(set_aside(&options.store));
    if let Some(backup) = &options.backup {
        files.extend(backup_generations(backup));
        files.push(backup_temp_path(backup));
        files.extend(set_aside(backup));
    }
    for file in files {
        let Some(found) = fs::metadata(&file).ok().filter(fs::Metadata::is_file) else { continue };
        let old = mode(&found);
        let new = old & FILE_MODE_MAX;
        let path = file.display();
        if new != old {
            match set_mode(&file, new) {
                Ok(()) => tracing::info!("changed the mode of {path} from {old:04o} to {new:04o}"),
                Err(error) => tracing::warn!("cannot change the mode {old:04o} of {path}: {error}"),
            }
        }
    }
}

/// Returns the damaged or unidentified copies of `file` that the server has renamed.
fn set_aside(file: &Path) -> impl Iterator<Item = PathBuf> {
    let prefix = format!("{}.", file.file_name().unwrap_or_default().display());
    let is_copy = move |name: &str| {
        let rest = name.strip_prefix(&prefix).unwrap_or_default();
        rest.split(['.', '-']).any(|word| word == "damaged" || word == "old")
    };
    let entries = fs::read_dir(folder_of(file)).into_iter().flatten().flatten();
    let files = entries.filter(|entry| entry.file_type().is_ok_and(|kind| kind.is_file()));
    files
        .filter(move |entry| is_copy(&entry.file_name().to_string_lossy()))
        .map(|entry| entry.path())
}

fn cannot_switch(error: nix::Error) -> ServeError {
    ServeError::System("cannot switch to --user", error.into())
}
