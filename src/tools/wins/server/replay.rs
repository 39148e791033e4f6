//! `winstorm-wins admin replay`: replays a recording made by `winstorm-wins serve`.

use crate::files::ensure_new_database;
use clap::Args;
use std::fs::File;
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use winstorm_console::{Exit, PathArgument, ensure_distinct, print, report_fatal};
use winstorm_wins_common::record::Recording;
use winstorm_wins_common::replay::{ReplayReport, ReplayVerdict, replay};

const VERSION: &str = env!("CARGO_PKG_VERSION");

#[derive(Args, Debug)]
pub(crate) struct ReplayArguments {
    /// A recording from `winstorm-wins serve --record`.
    #[arg(value_name = "FILE")]
    file: PathBuf,
    /// Save the final state of the database to this new file.
    #[arg(long, value_name = "FILE")]
    store: Option<PathBuf>,
}

pub(crate) fn main(arguments: &ReplayArguments) -> Result<Exit, Exit> {
    if let Some(path) = &arguments.store {
        ensure_distinct(&[
            PathArgument::read("the recording", &arguments.file),
            PathArgument::written("--store", path),
        ])?;
        ensure_new_database(path)?;
    }
    let parse_error = |error| usage_error!("{}: {error}", arguments.file.display());
    let recording = Recording::read(&arguments.file).map_err(parse_error)?;
    let made_by = recording.header.program.clone();
    let replayed = replay(recording).map_err(parse_error)?;
    if made_by != VERSION {
        noteln!(
            "note: winstorm {made_by} made this recording; this is version {VERSION}, which may \
             respond differently"
        );
    }
    if replayed.other_config {
        noteln!("note: this version derives a different configuration from the recorded settings");
    }
    // Print the result even if the database cannot be saved.
    let kept =
        arguments.store.as_deref().map_or(Ok(()), |path| save_database(path, &replayed.store));
    print(&describe_replay(&replayed))?;
    kept.map_err(report_fatal)?;
    Ok(match replayed.verdict {
        ReplayVerdict::Same | ReplayVerdict::CutOff => Exit::Success,
        ReplayVerdict::Differs(_) | ReplayVerdict::OtherStore { .. } => Exit::NotDeterministic,
    })
}

/// Writes the database to a new file, and removes the file if writing fails.
fn save_database(path: &Path, bytes: &[u8]) -> Result<(), String> {
    let why = |error: io::Error| format!("{}: {error}", path.display());
    let mut file = File::create_new(path).map_err(why)?;
    file.write_all(bytes).map_err(|error| {
        // Remove the partial file so that a retry can use the same name.
        let _ = std::fs::remove_file(path);
        why(error)
    })
}

fn describe_replay(replayed: &ReplayReport) -> String {
    let ReplayReport { inputs, sent, time, digest, .. } = replayed;
    let what = format!("{inputs} inputs over {time}, {sent} datagrams sent, digest {digest:016x}");
    match &replayed.verdict {
        ReplayVerdict::Same => {
            format!("the responses and the database match the recording: {what}\n")
        }
        ReplayVerdict::CutOff => {
            format!("the responses match, but the recording is truncated: {what}\n")
        }
        ReplayVerdict::Differs(difference) => {
            format!("MISMATCH: the first difference is after {difference}\n  {what}\n")
        }
        ReplayVerdict::OtherStore { recorded, replayed } => format!(
            "DATABASE MISMATCH: the recorded digest is {recorded:016x}, but the replay produced \
             {replayed:016x}\n  {what}\n"
        ),
    }
}
