//! `winstorm-wins admin replay`: replays a recording made by `winstorm-wins serve`.

use crate::files::ensure_new_database;
use clap::Args;
use std::path::{Path, PathBuf};
use winstorm_base::Build;
use winstorm_console::{Exit, PathArgument, ensure_distinct, output_failure, print};
use winstorm_files::{Destination, Replace};
use winstorm_wins_common::build;
use winstorm_wins_common::record::{Recording, RecordingError};
use winstorm_wins_common::replay::{ReplayReport, ReplayVerdict, replay};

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
    let replayed = replay(recording);
    if made_by != build() {
        check_other_build(&arguments.file, &made_by, &replayed)?;
        noteln!("note: winstorm-wins {made_by} made this recording; this is {}", build());
    }
    let replayed = replayed.map_err(parse_error)?;
    // Print the result even if the database cannot be saved.
    let kept = arguments
        .store
        .as_deref()
        .map_or(Ok(()), |path| Destination::new(path, Replace::Nothing).write(&replayed.store));
    let (text, exit) = describe_replay(&replayed, made_by == build());
    print(&text)?;
    kept.map_err(output_failure)?;
    Ok(exit)
}

/// Fails if this build does not behave like the build `made_by`, which made the recording at `path`.
/// That is neither damage nor a lack of determinism.
fn check_other_build(
    path: &Path,
    made_by: &Build,
    replayed: &Result<ReplayReport, RecordingError>,
) -> Result<(), Exit> {
    let why = match replayed {
        Ok(ReplayReport { verdict: ReplayVerdict::Differs(difference), .. }) => {
            format!("behaves differently after {difference}")
        }
        Err(RecordingError::Settings(why)) => format!("does not accept its settings: {why}"),
        Err(RecordingError::Store(_)) => "cannot start from its database".to_string(),
        _ => return Ok(()),
    };
    Err(usage_error!(
        "{}: winstorm-wins {made_by} made this recording, and an exact replay needs that build. \
         This is {}, which {why}.\nRun the same command with that build, or read the recorded \
         packets with `winstorm audit`.",
        path.display(),
        build()
    ))
}

/// Returns the text and the exit code for a replay.
fn describe_replay(replayed: &ReplayReport, is_same_build: bool) -> (String, Exit) {
    let ReplayReport { inputs, sent, time, digest, .. } = replayed;
    let what = format!("{inputs} inputs over {time}, {sent} datagrams sent, digest {digest:016x}");
    let success = |verdict: &str| (format!("{verdict}: {what}\n"), Exit::Success);
    let mismatch = |verdict: String| (format!("{verdict}\n  {what}\n"), Exit::NotDeterministic);
    match &replayed.verdict {
        ReplayVerdict::Same => success("the responses and the database match the recording"),
        ReplayVerdict::CutOff => success("the responses match, but the recording is truncated"),
        // The digest of the outputs covers every change of a record, so only the layout differs.
        ReplayVerdict::OtherStore { .. } if !is_same_build => {
            success("the responses and the records match the recording")
        }
        ReplayVerdict::Differs(difference) => {
            mismatch(format!("MISMATCH: the first difference is after {difference}"))
        }
        ReplayVerdict::OtherStore { recorded, replayed } => mismatch(format!(
            "DATABASE MISMATCH: the recorded digest is {recorded:016x}, but the replay produced \
             {replayed:016x}"
        )),
    }
}
