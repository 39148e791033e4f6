//! `winstorm serve`: runs a WINS server for real clients.

use super::serve_config::WinsArguments;
use crate::cli::exit::{Exit, print, report_fatal, report_invalid_input};
use crate::cli::files::{PathArgument, ensure_distinct, ensure_new_database};
use clap::{Args, Subcommand};
use std::fmt::Display;
use std::fs;
use std::io::Read;
use std::net::Ipv4Addr;
use std::path::Path;
use winstorm_netbios::wins::{SalvageReport, identify, is_database, salvage};
use winstorm_serve::{
    LiveOptions, ServeError, StoreFile, backup_generations, backup_temp_path, check_options,
    drop_privileges, flush_log, has_recording_magic, journal_path, serve, start_log,
};

#[derive(Args, Debug)]
#[command(after_help = "This command is available on Linux only.")]
pub(crate) struct ServeArguments {
    #[command(subcommand)]
    service: ServedProtocol,
}

#[derive(Subcommand, Debug)]
enum ServedProtocol {
    /// Run a WINS server, with name service on UDP port 137 and replication on TCP port 42.
    Wins(WinsArguments),
}

pub(crate) fn main(arguments: &ServeArguments) -> Result<Exit, Exit> {
    let ServedProtocol::Wins(arguments) = &arguments.service;
    let exit = wins(arguments);
    flush_log();
    exit
}

fn cannot_log(error: std::io::Error) -> Exit {
    report_fatal(format_args!("cannot start the log thread: {error}"))
}

fn wins(arguments: &WinsArguments) -> Result<Exit, Exit> {
    let options = &arguments.load().map_err(report_invalid_input)?;
    start_log(options.log, options.quiet, options.verbose).map_err(cannot_log)?;
    check_files(options)?;
    if arguments.check_config {
        check_options(options).map_err(|error| usage_error!("{error}"))?;
        return print("The configuration is valid.\n").map(|()| Exit::Success);
    }
    if let Some(target) = &options.salvage {
        serve_exit_code(drop_privileges(options))?;
        let adopted = options.settings.adopt.then_some(options.settings.listen);
        return salvage_database(&options.store, target, adopted);
    }
    let arguments = arguments.clone();
    serve_exit_code(serve(options, Box::new(move || arguments.load())))
}

fn serve_exit_code(served: Result<(), ServeError>) -> Result<Exit, Exit> {
    match served {
        Ok(()) => Ok(Exit::Success),
        Err(error) if error.is_usage_error() => Err(usage_error!("{error}")),
        Err(error) => Err(report_fatal(error)),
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
    files.extend(arguments.salvage.iter().map(|path| PathArgument::written("--salvage", path)));
    files.extend(arguments.statics.iter().map(|path| PathArgument::read("--static", path)));
    files.extend(arguments.on_change.iter().map(|path| PathArgument::read("--on-change", path)));
    ensure_distinct(&files)?;
    if let Some(target) = &arguments.salvage {
        return ensure_new_database(target);
    }
    if let Some(backup) = &arguments.backup {
        let own = (!arguments.settings.adopt).then_some(arguments.settings.listen);
        for generation in backup_generations(backup) {
            ensure_backup_replaceable(&generation, &backup_temp_path(backup), own)?;
        }
    }
    arguments.record.as_deref().map_or(Ok(()), ensure_recording_replaceable)
}

/// Copies the intact records of a damaged database to `target`. The original is not modified.
fn salvage_database(store: &Path, target: &Path, address: Option<Ipv4Addr>) -> Result<Exit, Exit> {
    let at = |path: &Path, why: &dyn Display| report_fatal(format!("{}: {why}", path.display()));
    let file = StoreFile::open_existing(store).map_err(|error| at(store, &error))?;
    let beside = journal_path(store);
    let journal = StoreFile::read_or_empty(&beside).map_err(|error| at(&beside, &error))?;
    let new = StoreFile::create_new(target).map_err(|error| at(target, &error))?;
    let saved = salvage(&file, &journal, new, address).map_err(|error| {
        // The partial file is useless, and a retry needs the same name.
        let _ = fs::remove_file(target);
        let exit = at(store, &error);
        if error.is_foreign() { Exit::InvalidInput } else { exit }
    })?;
    let SalvageReport { recovered, from_old_pages, lost, lost_commits, .. } = saved;
    // The contents of a missing commit are unknown, so the count may only be a lower bound.
    let lost = match lost {
        Some(lost) if lost_commits == Some(0) => format!("{lost} lost"),
        Some(lost @ 1..) => format!("at least {lost} lost"),
        _ => "an unknown number lost".to_string(),
    };
    let commits = match lost_commits {
        Some(commits) => format!("{commits} commits missing"),
        None => "later commits may be missing".to_string(),
    };
    let text = format!(
        "{recovered} records recovered into {}; {lost}, {from_old_pages} possibly out of date, \
         {commits}{}\n",
        target.display(),
        if saved.counter_jumped {
            "; the version counter was advanced to avoid reusing version IDs"
        } else {
            ""
        },
    );
    print(&text).map(|()| Exit::Success)
}

/// Fails if a recording at `path` would replace anything other than an older recording.
fn ensure_recording_replaceable(path: &Path) -> Result<(), Exit> {
    ensure_replaceable("--record", path, "recording", has_recording_magic)
}

/// Fails if writing a backup to `path` would replace anything other than an older backup of the
/// same server. In particular, a server's live database is never replaced, although its format is
/// much like that of a backup.
///
/// `own` is the server's address, or `None` if the address has changed. `beside` is the temporary
/// file to which the backup is written first.
fn ensure_backup_replaceable(
    path: &Path,
    beside: &Path,
    own: Option<Ipv4Addr>,
) -> Result<(), Exit> {
    let may_be_partial =
        |start: &[u8]| start.starts_with(b"redb") || start.iter().all(|&byte| byte == 0);
    let is_ours = |start: &[u8]| {
        // A backup that is damaged beyond recognition must not prevent the use of an older one.
        if may_be_partial(start) && backup_generations(path)[1].exists() {
            return true;
        }
        StoreFile::read_only(path).is_ok_and(|file| is_database(&file).unwrap_or(false))
    };
    ensure_replaceable("--backup", path, "WINS database", is_ours)?;
    let found = StoreFile::read_only(path).ok().and_then(|file| identify(&file).ok().flatten());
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
    ensure_replaceable("--backup", beside, "WINS database", may_be_partial)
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
