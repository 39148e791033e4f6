//! `winstorm serve`: runs a WINS server or a browser for real clients.

use super::exit::{Exit, print, report_fatal};
use super::files::{
    PathArgument, ensure_backup_replaceable, ensure_distinct, ensure_new_database,
    ensure_recording_replaceable,
};
use clap::{Args, Subcommand};
use std::fmt::Display;
use std::net::Ipv4Addr;
use std::path::Path;
use winstorm_netbios::wins::{SalvageReport, salvage};
use winstorm_serve::{
    BrowserOptions, LiveOptions, ServeError, StoreFile, backup_generations, backup_temp_path,
    journal_path, serve, serve_browser, start_log,
};

#[derive(Args, Debug)]
pub(super) struct ServeArguments {
    #[command(subcommand)]
    service: ServedProtocol,
}

#[derive(Subcommand, Debug)]
enum ServedProtocol {
    /// Serve NetBIOS names over UDP port 137 and replicate over TCP port 42.
    Wins(Box<LiveOptions>),
    /// Stand in browser elections and keep the browse list of a subnet, on ports 137 to 139.
    Browser(BrowserOptions),
}

pub(super) fn main(arguments: &ServeArguments) -> Result<Exit, Exit> {
    match &arguments.service {
        ServedProtocol::Wins(options) => wins(options),
        ServedProtocol::Browser(options) => {
            start_log(options.log, options.quiet, options.verbose);
            serve_exit_code(serve_browser(options))
        }
    }
}

fn wins(options: &LiveOptions) -> Result<Exit, Exit> {
    start_log(options.log, options.quiet, options.verbose);
    check_files(options)?;
    if let Some(target) = &options.salvage {
        let adopted = options.settings.adopt.then_some(options.settings.listen);
        return salvage_database(&options.store, target, adopted);
    }
    serve_exit_code(serve(options))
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
        files.extend(backup_generations(backup).map(|it| PathArgument::written("--backup", &it)));
        files.push(PathArgument::written("a part of --backup", &part));
    }
    files.extend(arguments.record.iter().map(|path| PathArgument::written("--record", path)));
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
        let _ = std::fs::remove_file(target);
        let exit = at(store, &error);
        if error.is_foreign() { Exit::InvalidInput } else { exit }
    })?;
    let SalvageReport { recovered, from_old_pages, lost, lost_commits, .. } = saved;
    // The contents of a missing commit are unknown, so the count may only be a lower bound.
    let lost = match lost {
        Some(lost) if lost_commits == Some(0) => format!("{lost} are lost"),
        Some(lost @ 1..) => format!("at least {lost} are lost"),
        _ => "how many are lost cannot be known".to_string(),
    };
    let commits = match lost_commits {
        Some(commits) => format!("{commits} commits are missing"),
        None => "later commits may be missing".to_string(),
    };
    let text = format!(
        "{recovered} records are in {}; {lost}, {from_old_pages} may be older than what was lost, \
         {commits}{}\n",
        target.display(),
        if saved.counter_jumped { "; the version counter was raised far" } else { "" },
    );
    print(&text).map(|()| Exit::Success)
}
