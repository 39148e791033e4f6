//! `winstorm-wins serve`: runs a WINS server for real clients.

pub(crate) use super::serve_config::ServeArguments;

use super::recovery;
use std::fs;
use std::io::Read;
use std::net::Ipv4Addr;
use std::path::Path;
use winstorm_base::escape_controls;
use winstorm_console::{
    Exit, PathArgument, ensure_distinct, print, report_fatal, report_invalid_input,
};
use winstorm_netbios::wins::{StoreError, find_id, identify};
use winstorm_serve::{
    LiveOptions, ServeError, StoreFile, backup_generations, backup_temp_path, check_options,
    flush_log, journal_path, queue_message, serve, start_log,
};
use winstorm_wins_common::record::has_recording_magic;

pub(crate) fn main(arguments: &ServeArguments) -> Result<Exit, Exit> {
    let options = &arguments.load().map_err(report_invalid_input)?;
    check_files(options)?;
    start_log(options.log, options.quiet, options.verbose)
        .map_err(|error| report_fatal(format_args!("cannot start the log thread: {error}")))?;
    let outcome = if arguments.check_config {
        check_options(options)
    } else {
        let arguments = arguments.clone();
        serve(options, Box::new(move || arguments.load()))
    };
    if let Err(error) = &outcome {
        log_error(error, options);
    }
    flush_log();
    match outcome {
        Ok(()) if arguments.check_config => {
            print("The configuration is valid.\n").map(|()| Exit::Success)
        }
        Ok(()) => Ok(Exit::Success),
        Err(error) if arguments.check_config || error.is_usage_error() => Err(Exit::InvalidInput),
        Err(_) => Err(Exit::Fault),
    }
}

/// Writes `error` through the log's queue, so that the program can exit even if nothing reads its log.
fn log_error(error: &ServeError, options: &LiveOptions) {
    let mut text = format!("error: {error}\n");
    if let ServeError::Damaged(..) = error {
        text += &recovery::advice(options);
    }
    let is_queued = queue_message(&escape_controls(&text));
    if !is_queued {
        note!("{text}");
    }
}

/// Checks that no file is used for two purposes and that no file written by another program would
/// be replaced.
fn check_files(arguments: &LiveOptions) -> Result<(), Exit> {
    let mut files = vec![
        PathArgument::written("--store", &arguments.store),
        PathArgument::written("the journal of --store", &journal_path(&arguments.store)),
    ];
    if let Some(backup) = &arguments.backup {
        let part = backup_temp_path(backup);
        files.extend(
            backup_generations(backup).map(|path| PathArgument::written("--backup", &path)),
        );
        files.push(PathArgument::written("the temporary file of --backup", &part));
    }
    files.extend(arguments.record.iter().map(|path| PathArgument::written("--record", path)));
    files.extend(arguments.control.iter().map(|path| PathArgument::written("--control", path)));
    files.extend(arguments.statics.iter().map(|path| PathArgument::read("--static", path)));
    files.extend(arguments.on_change.iter().map(|path| PathArgument::read("--on-change", path)));
    ensure_distinct(&files)?;
    if let Some(backup) = &arguments.backup {
        let own = (!arguments.settings.adopt).then_some(arguments.settings.listen);
        for generation in backup_generations(backup) {
            ensure_backup_replaceable(&generation, backup, own)?;
        }
    }
    arguments.record.as_deref().map_or(Ok(()), ensure_recording_replaceable)
}

/// Fails if a recording at `path` would replace anything other than an older recording.
fn ensure_recording_replaceable(path: &Path) -> Result<(), Exit> {
    ensure_replaceable("--record", path, "recording", has_recording_magic)
}

/// Fails if writing a backup to `path` would replace anything other than an older backup of the
/// same server. In particular, a server's live database is never replaced, although its format is
/// much like that of a backup.
///
/// `own` is the server's address, or `None` if the address has changed. `path` is one of the
/// generations of `backup`.
fn ensure_backup_replaceable(
    path: &Path,
    backup: &Path,
    own: Option<Ipv4Addr>,
) -> Result<(), Exit> {
    let may_be_partial =
        |start: &[u8]| start.starts_with(b"redb") || start.iter().all(|&byte| byte == 0);
    let file = StoreFile::read_only(path);
    let identity = file.as_ref().ok().map(identify);
    let has_other_generations =
        backup_generations(backup).iter().any(|other| other != path && other.exists());
    let is_ours = |start: &[u8]| match identity {
        Some(Ok(Some(_)) | Err(StoreError::OtherFormat { .. })) => true,
        // A damaged backup must not keep the server from starting. It is renamed, never replaced.
        Some(Ok(None)) if may_be_partial(start) => true,
        _ if may_be_partial(start) && has_other_generations => true,
        // A recording contains a database, and so its ID.
        _ if has_recording_magic(start) => false,
        _ => file.as_ref().is_ok_and(|file| matches!(find_id(file), Ok(Some(_)))),
    };
    ensure_replaceable("--backup", path, "WINS database", is_ours)?;
    let found = identity.and_then(Result::ok).flatten();
    let other =
        found.and_then(|found| found.address).filter(|&other| own.is_some_and(|own| own != other));
    let is_used = match found {
        Some(found) => !found.is_backup,
        // The file is damaged. Only a live database has a journal.
        None => journal_path(path).exists(),
    };
    let refuse = |why: &str| {
        usage_error!("--backup: {} {why}, so it will not be overwritten", path.display())
    };
    if is_used {
        return Err(refuse("is a server's live database rather than a backup"));
    } else if let Some(other) = other {
        return Err(refuse(&format!("is a backup of the WINS server {other}")));
    }
    // An interrupted backup may have left an incomplete file.
    ensure_replaceable("--backup", &backup_temp_path(backup), "WINS database", may_be_partial)
}

fn ensure_replaceable(
    option: &str,
    path: &Path,
    what: &str,
    is_ours: impl Fn(&[u8]) -> bool,
) -> Result<(), Exit> {
    let mut start = Vec::new();
    let is_file = fs::metadata(path).is_ok_and(|found| found.is_file() && found.len() > 0);
    // An unreadable file is not known to be ours, so it is not replaced.
    let mut read = || fs::File::open(path)?.take(64).read_to_end(&mut start);
    if !is_file || (read().is_ok() && is_ours(&start)) {
        return Ok(());
    }
    Err(usage_error!(
        "{option}: {} is not a winstorm {what}, so it will not be overwritten",
        path.display()
    ))
}
